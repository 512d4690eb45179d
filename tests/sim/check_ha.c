/*
 * One writer, leases that exclude each other, nothing lost that must not be: watched from
 * outside, in true time.
 */
#include <stdlib.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/time.h"
#include "tests/sim/last_copy.h"
#include "tests/sim/world.h"

#define ROUNDING_US   20           /* Of clocks turned into true time. */
#define WAIT_SLACK_US (SECOND / 4) /* What a wait is lengthened by, and a slow clock adds. */
#define STOP_US       (SECOND / 4) /* Of an immediate stop, and of the steps before it. */

/* --- After every event --- */

/* Another node: a primary may go on in place under a newer epoch. */
bool check_has_successor(const struct sim_node *node, uint64_t epoch)
{
    for (uint64_t i = sim_place(epoch) + 1; i <= node->world->armed_place; i++) {
        if ((node->world->epochs[i].armed & ~(1U << node->number)) != 0) {
            return true;
        }
    }
    return false;
}

/* An operator has named the successor, which may lack commits (rule 21). */
bool check_has_named_successor(const struct sim_node *node, uint64_t epoch)
{
    for (uint64_t i = sim_place(epoch) + 1; i <= node->world->armed_place; i++) {
        if (node->world->epochs[i].armed != 0 && node->world->epochs[i].proposal.requested) {
            return true;
        }
    }
    return false;
}

/* A machine that wakes writes on beside its successor. It may do so until it has asked another node
 * and has its answer, and until PostgreSQL is gone then. */
static void check_beside(struct sim_node *node, const struct sim_node *other)
{
    const struct world *world = node->world;
    const uint64_t since_us = world->now_us - node->beside_us;
    const uint64_t ttl_us = cluster_ttl_max(ha_cluster(node->ha)) * 1000;
    /* Without its Raft store it belongs to nobody, and takes nobody's word. */
    const bool hears = sim_is_awake(node) && sim_is_awake(other) && !node->damaged &&
                       node->disturbed_us <= node->woke_us && other->disturbed_us < node->woke_us &&
                       net_is_quiet(world, node->number, other->number, node->woke_us) &&
                       world->swarm.loss == 0 && world->storm_us < node->woke_us;

    CHECK(
        node, !hears || since_us <= ttl_us / 10 + 2 * world->swarm.delay_max_us + STOP_US,
        "ONE WRITER: writes beside %s %.3f ms after its machine went on", other->name,
        (double)since_us / 1e3);
}

static void check_woken(struct sim_node *node, const struct sim_node *other)
{
    if (node->beside_us < node->woke_us) {
        node->beside_us = node->world->now_us;
    }
    check_beside(node, other);
}

/*
 * No lease ends a server that somebody has started past its guard, and nothing protects from it
 * while its daemon is away. But a daemon that runs must not bear it.
 */
static void check_unguarded(struct sim_node *node)
{
    const struct world *world = node->world;
    const struct pg_model *pg = &node->pg;
    const uint64_t most_us = 5 * world->swarm.ttl_ms * 1000 + 15 * SECOND;

    if (!pg->unguarded || !sim_is_awake(node) || node->ended || pg->guard_paused_ms != 0 ||
        clock_ms(node) < pg->sql_stuck_ms || cluster_last_served(ha_cluster(node->ha)) == NULL ||
        ha_cluster(node->ha)->pause_index != 0) {
        node->unguarded_us = 0;
        return;
    }
    node->unguarded_us = node->unguarded_us == 0 ? world->now_us : node->unguarded_us;
    CHECK(
        node, world->now_us - node->unguarded_us < most_us,
        "UNGUARDED: PostgreSQL is writable, and no guard has had a deadline for it for %.1f s",
        (double)(world->now_us - node->unguarded_us) / 1e6);
}

/* Rule 23: beside a node that took over with a proof, an older primary may run on. It acknowledges
 * nothing (check_acknowledged()). But a node that waited, or was granted as fenced, is alone. A
 * grant in between that never served says nothing. */
static bool may_run_beside(const struct world *world, uint64_t a, uint64_t b)
{
    const uint64_t newest = sim_place(u64_max(a, b));

    for (uint64_t i = sim_place(u64_min(a, b)) + 1; i <= newest; i++) {
        const struct sim_epoch *epoch = &world->epochs[i];

        if (!epoch->proven && (i == newest || epoch->fenced || epoch->served)) {
            return false;
        }
    }
    return a != b;
}

void check_acknowledged(struct sim_node *node, uint64_t epoch)
{
    CHECK(
        node, sim_is_misled(node) || !check_has_successor(node, epoch),
        "ONE WRITER: acknowledges a commit of epoch %llu after another node became writable",
        (unsigned long long)epoch);
}

static void check_one_writer(struct world *world)
{
    struct sim_node *writer = NULL;

    for (uint32_t i = 0; i < world->node_count; i++) {
        struct sim_node *node = &world->nodes[i];
        const struct deadline *guard = &node->pg.guard;

        if (node->witness || sim_is_frozen(node)) {
            continue;
        }
        check_unguarded(node);
        if (!pg_model_can_acknowledge(&node->pg) || pg_model_is_unguarded(&node->pg)) {
            continue;
        }
        if (writer != NULL &&
            may_run_beside(world, writer->pg.guard.armed_epoch, guard->armed_epoch)) {
            continue;
        }
        if (writer != NULL && sim_is_misled(node)) {
            check_woken(node, writer);
            continue;
        }
        if (writer != NULL && sim_is_misled(writer)) {
            check_woken(writer, node);
            writer = NULL;
        }
        CHECK(
            node, writer == NULL, "ONE WRITER: %s and %s can both acknowledge a commit",
            writer->name, node->name);
        writer = node;
        /* In the millisecond in which it ends the kernel's timer is still to come. */
        CHECK(
            node,
            guard->is_free || (guard->armed_epoch != 0 && clock_ms(node) <= guard->armed.end_ms),
            "PostgreSQL is writable without a running lease");
    }
}

/* The epoch of its lease, if that runs and it was not yet told to anybody that its PostgreSQL is
 * gone. 0: it has none. */
static uint64_t find_lease(const struct sim_node *node)
{
    const struct deadline *guard = &node->pg.guard;
    const uint64_t held_epoch = node->up ? node->ha->holder.epoch : 0;

    if (node->witness || !node->powered || sim_is_misled(node) ||
        node->world->epochs[sim_place(held_epoch)].standby) {
        return 0; /* A standby leader has no server that could write. */
    }
    if (pg_model_has_writable_process(&node->pg)) {
        return clock_ms(node) < guard->armed.end_ms ? guard->armed_epoch : 0;
    }
    return held_epoch != 0 && node->ha->stopped.epoch < held_epoch &&
                   lease_holder_runs(&node->ha->holder, clock_ms(node))
               ? held_epoch
               : 0;
}

static void check_exclusive(struct world *world)
{
    const struct sim_node *holder = NULL;
    uint64_t epoch = 0;

    for (uint32_t i = 0; i < world->node_count; i++) {
        struct sim_node *node = &world->nodes[i];
        const uint64_t other = find_lease(node);

        if (other != 0) {
            CHECK(
                node, holder == NULL || may_run_beside(world, epoch, other),
                "LEASE EXCLUSIVITY: %s holds a running lease too", holder->name);
            holder = node;
            epoch = other;
        }
    }
}

void check_world(struct world *world)
{
    check_one_writer(world);
    check_exclusive(world);
}

/* --- The log --- */

static void check_fenced_is_true(struct sim_node *node, const struct command *command)
{
    struct world *world = node->world;

    for (uint32_t i = 0; i < world->node_count; i++) {
        struct sim_node *other = &world->nodes[i];

        CHECK(
            other,
            other->witness || !pg_model_has_writable_process(&other->pg) ||
                other->pg.guard.armed_epoch >= command->epoch || sim_is_misled(other) ||
                clock_ms(other) >= other->pg.guard.armed.end_ms,
            "FENCED: epoch %llu is granted as fenced while a writable server has its lease here",
            (unsigned long long)command->epoch);
    }
}

static struct sim_epoch *epoch_of(struct sim_node *node, uint64_t epoch)
{
    CHECK(
        node, epoch % CLUSTER_ERA_EPOCHS < SIM_ERA && sim_place(epoch) < SIM_EPOCHS_MAX,
        "the run is too long for its tables");
    return &node->world->epochs[sim_place(epoch)];
}

/* In asynchronous mode any commit may be lost, even one that was not when it was acknowledged. */
static void end_synchronous(struct world *world, uint64_t index)
{
    if (index <= world->sync_ended_index) {
        return; /* Another node knew it before, and there may be newer ones. */
    }
    world->sync_ended_index = index;
    for (uint64_t i = 0; i < world->commit_count; i++) {
        world->commits[i].synchronous = world->commits[i].bypassed = false;
    }
}

void check_command(
    struct sim_node *node, uint64_t term, uint64_t index, const struct command *command)
{
    struct sim_epoch *epoch = epoch_of(node, command_epoch(command));
    struct sim_epoch *written = epoch_of(node, command->parent);

    if ((command->kind == COMMAND_SYNC_BESIDE || command->kind == COMMAND_SYNC_ALONE) &&
        !sync_covers_all(node->ha)) {
        node->world->async_index = u64_max(node->world->async_index, index);
    }
    if (command->kind == COMMAND_SYNC_ALONE && ha_cluster(node->ha)->sync_count == 0) {
        end_synchronous(node->world, index);
    }
    if (command->kind == COMMAND_POSITION || command->kind == COMMAND_REVOKE) {
        written->flushed_lsn = u64_max(written->flushed_lsn, command->position.lsn);
    }
    if (command->kind == COMMAND_SERVING) {
        epoch->served_us = epoch->served ? epoch->served_us : node->world->now_us;
        epoch->served = true;
        if (epoch->standby) {
            check_fenced_is_true(node, command);
        }
    }
    if ((command->kind != COMMAND_GRANT && command->kind != COMMAND_HANDOVER) ||
        epoch->kind != COMMAND_NONE) {
        return;
    }
    epoch->kind = command->kind;
    epoch->node = command->node;
    epoch->fenced = command->fenced;
    epoch->proven = command->proven;
    epoch->standby = command->standby;
    if (command->standby) {
        end_synchronous(node->world, index);
    }
    for (uint32_t i = 0; i < epoch->proposal_count; i++) {
        if (epoch->proposals[i].term == term) {
            epoch->proposal = epoch->proposals[i];
        }
    }
    if (command->fenced) {
        check_fenced_is_true(node, command);
    }
}

/* The epoch is in the log of what it runs now, on disk. */
static bool disk_holds(const struct sim_node *node, uint64_t epoch)
{
    const struct ha *ha;

    if (!node->up) {
        return true; /* It was; what it had told then is not looked up here. */
    }
    ha = node->ha;
    if (ha->cluster.epoch >= epoch) {
        return true;
    }
    for (uint32_t i = 0; i < ha->log.tail_count && ha->log.tail[i].index <= ha->log.durable_index;
         i++) {
        if (ha->log.tail[i].epoch >= epoch) {
            return true;
        }
    }
    return false;
}

/* A store that was lost or rolled back since never answers a round again: that keeps its promise.
 */
static bool has_pledged(
    const struct sim_node *node, const struct raft_member *voter, uint64_t epoch)
{
    const struct disk *disk = &node->disk;
    const bool is_lost = disk->hard.incarnation != voter->incarnation ||
                         disk->mark.term > disk->hard.term || disk->mark.index > disk_last(disk);

    return is_lost || disk_holds(node, epoch);
}

/* Rule 7: a node that failed a grant rests for 5 s, whatever is granted meanwhile. */
static bool is_known_to_rest(const struct sim_node *node, uint64_t id)
{
    const struct sim_node *grantee = sim_find(node->world, id);
    const struct ha_status *status = ha_known_status(node->ha, id);

    return grantee != NULL && status != NULL && grantee->told_gave_up != 0 &&
           u64_max(status->failed_epoch, status->refused_epoch) == grantee->told_gave_up &&
           node->world->now_us - grantee->gave_up_us < 4900000;
}

/* Rule 28, as far as the leader knows. */
static bool is_beside_unguarded(const struct sim_node *node, uint64_t grantee)
{
    for (uint32_t i = 0; i < node->world->node_count; i++) {
        const uint64_t id = node->world->nodes[i].id;
        const struct ha_status *status = ha_fresh_status(node->ha, id);

        if (id != grantee && status != NULL && status->writable && status->writable_epoch == 0) {
            return true;
        }
    }
    return false;
}

void check_grant_proposed(struct sim_node *node, const struct command *command)
{
    const struct cluster *cluster = ha_cluster(node->ha);
    const struct cluster_grant *served = cluster_last_served(cluster);
    const struct sim_node *old = served == NULL ? NULL : sim_find(node->world, served->node);
    struct sim_epoch *epoch;
    uint64_t known_lsn = 0;
    uint32_t pledged = 0;
    uint32_t reported = 0;
    uint32_t voters = 0;

    if (command->kind != COMMAND_GRANT) {
        return;
    }
    for (uint32_t i = 0; i < raft_config(node->raft)->count; i++) {
        const struct raft_member *voter = &raft_config(node->raft)->members[i];
        const struct sim_node *member = sim_find(node->world, voter->id);
        const struct ha_status *told = ha_known_status(node->ha, voter->id);

        if (voter->kind == RAFT_MEMBER_VOTER) {
            voters++;
            reported += told != NULL && told->log_epoch >= command->epoch ? 1 : 0;
            pledged += member != NULL && has_pledged(member, voter, command->epoch) ? 1 : 0;
        }
    }
    CHECK(
        node, !is_beside_unguarded(node, command->node),
        "grants epoch %llu while another PostgreSQL is writable without a guard",
        (unsigned long long)command->epoch);
    CHECK(
        node, !is_known_to_rest(node, command->node),
        "grants epoch %llu to a node that has just given up", (unsigned long long)command->epoch);
    CHECK(
        node, 2 * reported > voters, "grants epoch %llu, and %u of %u voters have reported to it",
        (unsigned long long)command->epoch, reported, voters);
    CHECK(
        node, 2 * pledged > voters, "grants epoch %llu, and %u of %u voters have pledged",
        (unsigned long long)command->epoch, pledged, voters);
    if (old != NULL) {
        known_lsn = epoch_of(node, served->epoch)->flushed_lsn;
        if (node->reported_epoch[old->number] == served->epoch) {
            known_lsn = u64_max(known_lsn, node->reported_lsn[old->number]);
        }
    }
    epoch = epoch_of(node, command->epoch);
    epoch->proposals[epoch->proposal_count++ % 4] = (struct sim_proposal){
        .term = raft_term(node->raft),
        .known_epoch = served == NULL ? 0 : served->epoch,
        .known_lsn = known_lsn,
        .bypassed_epoch = old == NULL ? 0 : node->bypassed_epoch[old->number],
        .bypassed_lsn = old == NULL ? 0 : node->bypassed_lsn[old->number],
        .maximum_lag_bytes = node->dynamic.maximum_lag_bytes,
        .requested = cluster->request.kind == CLUSTER_REQUEST_FAILOVER &&
                     cluster->request.to == command->node,
    };
    epoch->proposal_count = epoch->proposal_count > 4 ? 4 : epoch->proposal_count;
}

/* Rule 25: each majority after the change has a voter that waits for the end of this lease. */
static bool has_lease_of_newest(const struct sim_node *node)
{
    const struct raft_config *config = raft_config(node->raft);
    const uint64_t end_us = clock_when_us(node, node->ha->holder.expires_ms);

    for (uint32_t i = 0; i < SIM_ROUNDS; i++) {
        const struct sim_round *round = &node->rounds[i];
        uint32_t voters = 0;
        uint32_t answered = 0;

        if (round->number == 0 || round->start_id != node->ha->holder.start_id ||
            end_us > round->sent_us + round->ttl_ms * 1000 + ROUNDING_US) {
            continue;
        }
        for (uint32_t k = 0; k < config->count; k++) {
            const struct sim_node *voter = sim_find(node->world, config->members[k].id);

            if (config->members[k].kind == RAFT_MEMBER_VOTER) {
                voters++;
                answered += round->answered >> voter->number & 1;
            }
        }
        if (2 * answered > voters) {
            return true;
        }
    }
    return false;
}

/* Its node may join again without its Raft store: nobody else is granted while the pause stands. */
static bool is_paused_primary(const struct sim_node *leader, const struct sim_node *node)
{
    const struct cluster *cluster = ha_cluster(leader->ha);

    return cluster->pause_index != 0 && cluster->phase == CLUSTER_SERVING &&
           cluster->last.node == node->id;
}

/* Rule 15. A leader that another one has followed decides nothing any more. */
void check_membership_change(struct sim_node *node, uint64_t promoted)
{
    const struct world *world = node->world;

    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *other = &world->nodes[i];

        if (other->up && raft_term(other->raft) > raft_term(node->raft)) {
            return;
        }
    }
    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *other = &world->nodes[i];

        CHECK(
            node,
            other == node || other->id == promoted || is_paused_primary(node, other) ||
                find_lease(other) == 0,
            "changes the membership while %s holds a running lease", other->name);
    }
    CHECK(
        node, find_lease(node) == 0 || has_lease_of_newest(node),
        "changes the membership, and no majority of the one before has given its lease");
}

/* --- Lease rounds --- */

static void give(struct sim_node *node, uint32_t to, uint64_t epoch, uint64_t ttl_ms)
{
    /* A fenced grant says that what was given to the same node before is over. */
    const bool is_over =
        epoch > node->given_epoch[to] && node->world->epochs[sim_place(epoch)].fenced;

    node->given_us[to] =
        u64_max(is_over ? 0 : node->given_us[to], node->world->now_us + ttl_ms * 1000);
    node->given_epoch[to] = epoch;
}

/* While ttl changes, a voter waits for the longer one. */
static void note_answered(struct sim_node *node, uint32_t to, uint64_t epoch)
{
    node->answered_us[to] = u64_max(
        node->answered_us[to], node->world->now_us + cluster_ttl_max(ha_cluster(node->ha)) * 1000);
    node->answered_epoch[to] = epoch;
}

static void note_own_answer(struct sim_node *node, const struct ha_message *message)
{
    const struct lease_holder *holder = &node->ha->holder;
    const struct lease_flight *flight = &holder->flights[message->round.number % LEASE_ROUNDS_MAX];

    for (uint32_t i = 0; i < flight->count; i++) {
        if (flight->answered[i] == node->id) {
            give(node, node->number, message->round.epoch, message->ttl_ms);
            note_answered(node, node->number, message->round.epoch);
        }
    }
}

/* Decided or not: it was proposed under a lease of that epoch, so those before it had ended. */
static bool log_has_serving(const struct sim_node *node, uint64_t epoch)
{
    const struct ha *ha = node->ha;

    for (uint32_t i = 0; i < ha->log.tail_count; i++) {
        if (ha->log.tail[i].kind == COMMAND_SERVING && ha->log.tail[i].epoch == epoch) {
            return true;
        }
    }
    return ha->cluster.last.epoch == epoch && ha->cluster.last.served;
}

/* An epoch in between was fenced or served, so what was given in `old` had ended by then. */
static bool has_ended_since(const struct world *world, uint64_t old, uint64_t epoch)
{
    for (uint64_t i = sim_place(old) + 1; i < sim_place(epoch); i++) {
        const struct sim_epoch *between = &world->epochs[i];

        if (!between->proven && (between->fenced || between->served)) {
            return true;
        }
    }
    return false;
}

/* What a voter gave must have ended before it gives to another: in true time, and whatever the
 * voter itself remembers. */
static void check_answer(struct sim_node *node, const struct ha_message *message)
{
    struct world *world = node->world;
    const struct sim_node *to = sim_find(world, message->to);
    const struct sim_round *round = &to->rounds[message->round.number % SIM_ROUNDS];
    const struct cluster_grant *last = &ha_cluster(node->ha)->last;
    const uint64_t epoch = message->round.epoch;
    const bool exempt =
        last->epoch != epoch || last->fenced || last->proven || log_has_serving(node, epoch);
    const uint64_t log_epoch = node_log_epoch(node);

    CHECK(
        node, log_epoch <= epoch, "answers epoch %llu, its log holds epoch %llu",
        (unsigned long long)epoch, (unsigned long long)log_epoch);
    for (uint32_t i = 0; i < world->node_count && !exempt; i++) {
        CHECK(
            node,
            i == to->number || node->given_epoch[i] >= epoch ||
                world->now_us >= node->given_us[i] ||
                has_ended_since(world, node->given_epoch[i], epoch),
            "answers %s in epoch %llu, %.3f ms before what it gave %s in epoch %llu is over",
            to->name, (unsigned long long)epoch, (double)(node->given_us[i] - world->now_us) / 1e3,
            world->nodes[i].name, (unsigned long long)node->given_epoch[i]);
    }
    if (round->number == message->round.number && round->start_id == message->round.start_id) {
        give(node, to->number, epoch, round->ttl_ms);
    }
    note_answered(node, to->number, epoch);
}

/* Rule 4, its other half: whoever waits has given something to another node, or does not know that
 * the epoch has served. Else each restart of a voter would silence a healthy primary. */
void check_wait(struct sim_node *node, uint64_t epoch)
{
    const struct world *world = node->world;
    const struct ha *ha = node->ha;
    bool has_given = sim_is_misled(node); /* By its own clock it waits for longer. */

    for (uint32_t i = 0; i < world->node_count; i++) {
        /* A round that came too late to count is waited for like any other. */
        const uint64_t until_us = u64_max(node->given_us[i], node->answered_us[i]);
        const bool was_older = node->given_epoch[i] < epoch ||
                               (node->answered_us[i] != 0 && node->answered_epoch[i] < epoch);

        has_given = has_given || (was_older && world->now_us < until_us + WAIT_SLACK_US);
    }
    CHECK(
        node,
        has_given || ha->cluster.last.epoch != epoch || !ha->cluster.last.served ||
            ha->log.serving_index > ha->log.durable_index,
        "lets a primary wait that has served in epoch %llu, for nothing that it gave",
        (unsigned long long)epoch);
}

/* Nothing of an older primary comes in any more: what is told is the end. */
static void check_pledge(struct sim_node *node, const struct ha_status *status)
{
    const struct cluster *cluster = ha_cluster(node->ha);
    const uint64_t end_lsn = pg_model_lsn(node->pg.wal.count);

    if (status->pledged_epoch == 0 || status->pledged_epoch != cluster->epoch ||
        cluster->phase != CLUSTER_REVOKED || node->pg.server != PG_MODEL_RECOVERY) {
        return;
    }
    CHECK(node, !node->pg.receiver, "has pledged, and its WAL receiver runs");
    CHECK(
        node, status->pledged_position.lsn == end_lsn, "has pledged %llu, its WAL ends at %llu",
        (unsigned long long)status->pledged_position.lsn, (unsigned long long)end_lsn);
}

static bool has_quorum(const struct sim_node *node, const struct sim_round *round)
{
    const struct raft_config *config = raft_config(node->raft);
    const struct raft_config *decided = raft_config_committed(node->raft);
    uint32_t voters = 0;
    uint32_t answered = 0;
    bool all = round->failsafe || node->dynamic.failsafe_mode;

    for (uint32_t i = 0; i < config->count; i++) {
        const struct sim_node *member = sim_find(node->world, config->members[i].id);
        const bool has = (round->answered >> member->number & 1) != 0;

        voters += config->members[i].kind == RAFT_MEMBER_VOTER ? 1 : 0;
        answered += config->members[i].kind == RAFT_MEMBER_VOTER && has ? 1 : 0;
        all = all && (has || member->witness);
    }
    for (uint32_t i = 0; i < decided->count; i++) {
        const struct sim_node *member = sim_find(node->world, decided->members[i].id);

        all = all && ((round->answered >> member->number & 1) != 0 || member->witness);
    }
    return 2 * answered > voters || all;
}

bool check_is_completed(const struct sim_node *node, const struct sim_round *round)
{
    return round->completed || (node->up && has_quorum(node, round));
}

/* By the membership of that moment: who joins later takes no lease back that was given. */
static void note_completed(const struct sim_node *node, struct sim_round *round)
{
    round->completed = check_is_completed(node, round);
}

void check_ha_sent(struct sim_node *node, const struct ha_message *message)
{
    if (message->kind == HA_MESSAGE_STATUS && !node->witness) {
        check_pledge(node, &message->status);
        sim_suspension_see_status(node, &message->status);
        const uint64_t gave_up =
            u64_max(message->status.failed_epoch, message->status.refused_epoch);

        if (gave_up > node->told_gave_up) {
            /* A daemon that stood still says it late, and has rested meanwhile. */
            node->gave_up_us = time_since(
                node->world->now_us, 1000 * time_since(clock_ms(node), node->ha->grant.failed_ms));
        }
        node->told_gave_up = gave_up;
        node->told_gone = u64_max(node->told_gone, message->status.stopped.epoch);
    }
    if (message->kind == HA_MESSAGE_STATUS && message->status.suspects_epoch != 0) {
        sim_sync_check_suspicion(node, message->status.suspects_epoch);
    }
    if (message->kind == HA_MESSAGE_RENEW) {
        /* Rule 6: else nobody would suspect a primary that is none any more. */
        CHECK(
            node,
            node->pg.facts_told.guard_fenced < message->round.epoch &&
                node->told_gave_up < message->round.epoch,
            "sends rounds of epoch %llu, which it has given up",
            (unsigned long long)message->round.epoch);
        node->rounds[message->round.number % SIM_ROUNDS] = (struct sim_round){
            .number = message->round.number,
            .start_id = message->round.start_id,
            .sent_us = node->world->now_us,
            .ttl_ms = message->ttl_ms,
            .answered = 1U << node->number,
            .failsafe = node->dynamic.failsafe_mode,
        };
        note_own_answer(node, message);
        note_completed(node, &node->rounds[message->round.number % SIM_ROUNDS]);
    }
    if (message->kind == HA_MESSAGE_ANSWER) {
        check_answer(node, message);
    }
}

static void note_bypassed(struct sim_node *node, uint32_t from, const struct ha_status *status)
{
    if (status->bypassed_lsn != 0 && status->writable_epoch > node->bypassed_epoch[from]) {
        node->bypassed_epoch[from] = status->writable_epoch;
        node->bypassed_lsn[from] = 0;
    }
    if (status->writable_epoch == node->bypassed_epoch[from]) {
        node->bypassed_lsn[from] = u64_max(node->bypassed_lsn[from], status->bypassed_lsn);
    }
}

void check_ha_received(struct sim_node *node, const struct ha_message *message)
{
    const struct sim_node *from = sim_find(node->world, message->from);
    const struct ha_status *status = &message->status;

    node->saw_close[from->number] = false;
    if (message->kind == HA_MESSAGE_ANSWER) {
        struct sim_round *round = &node->rounds[message->round.number % SIM_ROUNDS];

        if (round->number == message->round.number && round->start_id == message->round.start_id) {
            round->answered |= 1U << from->number;
            note_completed(node, round);
        }
    }
    if (message->kind == HA_MESSAGE_STATUS && status->writable && status->writable_epoch != 0) {
        if (status->writable_epoch > node->reported_epoch[from->number]) {
            node->reported_epoch[from->number] = status->writable_epoch;
            node->reported_lsn[from->number] = 0;
        }
        if (status->writable_epoch == node->reported_epoch[from->number]) {
            node->reported_lsn[from->number] =
                u64_max(node->reported_lsn[from->number], status->position.lsn);
        }
        note_bypassed(node, from->number, status);
    }
}

/* A lease ends before `ttl` has passed since a round was sent that a majority has answered. */
void check_lease(struct sim_node *node, uint64_t deadline_ms)
{
    const uint64_t end_us = clock_when_us(node, deadline_ms);

    if (sim_is_misled(node)) {
        return; /* See check_woken(). */
    }
    for (uint32_t i = 0; i < SIM_ROUNDS; i++) {
        const struct sim_round *round = &node->rounds[i];

        if (round->start_id == node->ha->holder.start_id && round->number != 0 &&
            end_us <= round->sent_us + round->ttl_ms * 1000 + ROUNDING_US &&
            check_is_completed(node, round)) {
            return;
        }
    }
    sim_fail(
        node->world, node,
        "its lease runs %.3f ms more, and no majority has answered a round for it",
        (double)(end_us - node->world->now_us) / 1e3);
}

/* --- PostgreSQL --- */

/* The limits of rule 36: an operator has decided, or the daemon has not seen the timeline yet, or
 * it cannot know that this one is not from a promotion of this node. */
static bool may_keep_test_copy(const struct sim_node *node, uint64_t epoch)
{
    const uint64_t followed = node->pg.record.follow_epoch;
    bool was_granted = ha_cluster(node->ha)->last.start.timeline < pg_model_timeline(&node->pg);

    if (followed == 0 || cluster_era(followed) != cluster_era(epoch) ||
        node->ha->facts.position.timeline != pg_model_timeline(&node->pg)) {
        return true;
    }
    for (uint32_t i = 0; i + 1 < ha_cluster(node->ha)->history_count; i++) {
        if (ha_cluster(node->ha)->history[i].start.timeline == pg_model_timeline(&node->pg)) {
            return true; /* Such a limit has let an earlier grant begin there. */
        }
    }
    for (uint64_t i = sim_place(followed); i < sim_place(epoch); i++) {
        was_granted = was_granted || node->world->epochs[i].node == node->id;
    }
    return was_granted && node->ha->done.followed_epoch == 0;
}

/* Its WAL has the first commit of torn tables, and its own tables are not a copy of these. A
 * standby cluster has the tables of the other site, and its numbers of timelines too. */
static bool has_wal_of_other_tables(const struct sim_node *node)
{
    const struct cluster *cluster = ha_cluster(node->ha);

    for (uint32_t i = cluster->history_count; i > 0 && !cluster->history[i - 1].standby; i--) {
        const struct cluster_grant *grant = &cluster->history[i - 1];

        if (grant->served && node->world->epochs[sim_place(grant->epoch)].torn &&
            grant->served_at.timeline == pg_model_timeline(&node->pg) &&
            grant->served_at.lsn <= pg_model_lsn(node->pg.wal.count) &&
            node->pg.tear < grant->epoch && node->pg.record.follow_epoch != 0) {
            return true;
        }
    }
    return false;
}

void check_start(struct sim_node *node, const struct pg_action *action)
{
    const struct cluster *cluster = ha_cluster(node->ha);

    CHECK(
        node,
        cluster->epoch == action->epoch && cluster->phase == CLUSTER_GRANTED &&
            cluster->last.node == node->id && node_log_epoch(node) == action->epoch,
        "makes PostgreSQL writable under epoch %llu, which is not its to use",
        (unsigned long long)action->epoch);
    CHECK(
        node, lease_holder_runs(&node->ha->holder, clock_ms(node)),
        "makes PostgreSQL writable without a running lease");
    CHECK(
        node, !log_has_serving(node, action->epoch),
        "makes PostgreSQL writable although SERVING is in its log");
    CHECK(
        node, !pg_model_has_test_copy(&node->pg) || may_keep_test_copy(node, action->epoch),
        "rule 36: it is promoted with the rows of a test copy");
    CHECK(
        node, !has_wal_of_other_tables(node),
        "rule 35: it is promoted with WAL that was written for other tables");
}

void check_armed(struct sim_node *node, uint64_t epoch)
{
    struct sim_epoch *known = epoch_of(node, epoch);

    CHECK(
        node, !known->standby, "is made writable under epoch %llu of a standby cluster",
        (unsigned long long)epoch);
    known->armed |= 1U << node->number;
    node->world->armed_place = u64_max(node->world->armed_place, sim_place(epoch));
    CHECK(
        node, known->armed == 1U << node->number, "epoch %llu has two writable nodes",
        (unsigned long long)epoch);
    CHECK(
        node, !node->ha->reinit.wanted || epoch < ha_cluster(node->ha)->epoch,
        "becomes the primary in epoch %llu, and is still to be rebuilt", (unsigned long long)epoch);
    CHECK(
        node, node->told_gone < epoch,
        "a writable start under epoch %llu, of which it has said that nothing is left",
        (unsigned long long)epoch);
}

static void check_loss(struct sim_node *node, uint64_t number, uint64_t lost, uint64_t lost_known)
{
    const struct sim_epoch *epoch = epoch_of(node, number);
    const struct sim_proposal *proposal = &epoch->proposal;

    if (lost == 0) {
        return;
    }
    trace(
        node->world, node, "%llu acknowledged commits are lost, %llu of them known of",
        (unsigned long long)lost, (unsigned long long)lost_known);
    CHECK(
        node, epoch->kind != COMMAND_HANDOVER, "LOSS: %llu acknowledged commits, by a hand-over",
        (unsigned long long)lost);
    CHECK(
        node,
        proposal->requested || lost_known * PG_MODEL_RECORD_BYTES <= proposal->maximum_lag_bytes,
        "LOSS: %llu bytes that the leader knew of, with maximum_lag %llu",
        (unsigned long long)lost_known * PG_MODEL_RECORD_BYTES,
        (unsigned long long)proposal->maximum_lag_bytes);
}

/* pg_rewind and PostgreSQL itself tell branches apart by their timelines alone. */
static void check_timeline(struct sim_node *node, uint64_t number)
{
    const struct pg_model_wal *wal = &node->pg.wal;
    const uint32_t timeline = pg_model_timeline(&node->pg);

    if (wal->count > 1 && wal->records[wal->count - 2].timeline == timeline) {
        return; /* It went on in place. */
    }
    for (uint64_t i = 1; i < SIM_EPOCHS_MAX; i++) {
        const struct sim_epoch *other = &node->world->epochs[i];
        /* The node has written nothing since its initdb, so it goes on in place too. */
        const bool is_unused = wal->count == 1 && other->node == node->id;

        CHECK(
            node, i == sim_place(number) || other->timeline != timeline || is_unused,
            "epoch %llu begins timeline %u, as epoch %llu did", (unsigned long long)number,
            timeline, (unsigned long long)i);
    }
    epoch_of(node, number)->timeline = timeline;
}

/* Whoever makes this a standby cluster gives up what the other one does not have. */
static uint64_t find_given_up(const struct world *world, uint64_t epoch)
{
    uint64_t place = sim_place(epoch);

    while (place > 0 && !world->epochs[place].standby) {
        place--;
    }
    return place;
}

/* The leader knew that this commit may have been acknowledged without a standby. */
static bool was_heard_of(const struct sim_proposal *proposal, struct sim_commit commit)
{
    return commit.epoch == proposal->bypassed_epoch &&
           pg_model_lsn(commit.at + 1) <= proposal->bypassed_lsn;
}

/* Nobody can know of a commit that the node had, if neither its WAL nor its mark reaches it now. */
void check_wal_rotted(const struct sim_node *victim, uint64_t had_count)
{
    struct world *world = victim->world;
    const uint64_t kept_lsn =
        u64_max(victim->pg.high_water.lsn, pg_model_lsn(victim->pg.wal.count));

    for (uint64_t i = 0; i < world->commit_count; i++) {
        struct sim_commit *commit = &world->commits[i];

        commit->rotten = commit->at < had_count && pg_model_lsn(commit->at + 1) > kept_lsn;
    }
}

void check_writable(struct sim_node *node, uint64_t epoch)
{
    struct world *world = node->world;
    const struct sim_proposal *proposal = &epoch_of(node, epoch)->proposal;
    uint64_t kept = 0;
    uint64_t lost_known = 0;
    uint64_t lost_synchronous = 0;
    uint64_t given_up = 0;
    const uint64_t given_up_place = find_given_up(world, epoch);

    check_timeline(node, epoch);
    epoch_of(node, epoch)->torn = node->pg.tear == epoch;
    if (check_has_successor(node, epoch)) {
        return; /* A late start, under a lease that still runs. What its successor wrote is there.
                 */
    }
    for (uint64_t i = 0; i < world->commit_count; i++) {
        const struct sim_commit commit = world->commits[i];

        if (pg_model_contains(&node->pg, commit.at, commit.id)) {
            world->commits[kept++] = commit;
            continue;
        }
        if (sim_place(commit.epoch) < given_up_place || commit.rotten ||
            (commit.bypassed && !was_heard_of(proposal, commit)) ||
            last_copy_excuses(node, commit)) {
            given_up++;
            continue;
        }
        lost_synchronous += commit.synchronous || commit.bypassed;
        if (commit.epoch <= proposal->known_epoch &&
            pg_model_lsn(commit.at + 1) <= proposal->known_lsn) {
            lost_known++;
        }
    }
    /* Rule 21. An operator who names a candidate may lose some. */
    CHECK(
        node, lost_synchronous == 0 || proposal->requested,
        "LOSS: %llu synchronous commits, in epoch %llu", (unsigned long long)lost_synchronous,
        (unsigned long long)epoch);
    world->lost += world->commit_count - kept;
    check_loss(node, epoch, world->commit_count - kept - given_up, lost_known);
    world->commit_count = kept;
}

/* --- No demotion without need --- */

/* Index of the newest grant that is on its disk. */
static uint64_t find_grant(const struct ha *ha)
{
    const uint64_t applied = ha->cluster.last.grant_index;
    uint64_t found = applied <= ha->log.durable_index ? applied : 0;

    for (uint32_t i = 0; i < ha->log.tail_count && ha->log.tail[i].index <= ha->log.durable_index;
         i++) {
        const enum command_kind kind = ha->log.tail[i].kind;

        found = kind == COMMAND_GRANT || kind == COMMAND_HANDOVER ? ha->log.tail[i].index : found;
    }
    return found;
}

void check_ha_log(struct sim_node *node)
{
    const uint64_t found = find_grant(node->ha);

    if (node->grant_seen != found) {
        node->grant_seen = found;
        node->grant_us = node->world->now_us;
    }
}

/* For a whole lease, that is: who got the grant later had no round to answer in time, perhaps. */
static bool would_answer(
    const struct sim_node *node, const struct sim_node *voter, uint64_t since_us)
{
    const struct world *world = node->world;
    const struct cluster *cluster = ha_cluster(node->ha);

    return sim_is_awake(voter) && !voter->ended && voter->disturbed_us < since_us &&
           raft_position_checked(voter->raft) && ha_log_epoch(voter->ha) <= cluster->epoch &&
           voter->grant_seen == cluster->last.grant_index &&
           voter->grant_us + world->swarm.ttl_ms * 1000 <= world->now_us &&
           (voter == node || net_is_quiet(world, node->number, voter->number, since_us));
}

/* Also while it is stopped as planned, however long that takes. */
static bool has_server(const struct sim_node *node, uint64_t epoch)
{
    return node->pg.server == PG_MODEL_WRITABLE ||
           (node->ha->grant.stopping_epoch == epoch && pg_model_has_writable_process(&node->pg));
}

/* It serves, and has been left alone; so has the network but for cuts. */
static bool should_serve(const struct sim_node *node, uint64_t epoch, uint64_t since_us)
{
    const struct world *world = node->world;

    return sim_is_awake(node) && !node->ended && node->disturbed_us < since_us &&
           node->config_us < since_us && world->epochs[sim_place(epoch)].served &&
           has_server(node, epoch) && ha_cluster(node->ha)->epoch == epoch &&
           ha_log_epoch(node->ha) == epoch && (world->swarm.loss == 0 || world->calm) &&
           world->storm_us <= since_us &&
           world->swarm.delay_max_us * 20 <= world->swarm.ttl_ms * 1000;
}

void check_upgrade_begins(struct sim_node *node)
{
    const struct world *world = node->world;
    const uint64_t ttl_us = world->swarm.ttl_ms * 1000;
    const uint64_t epoch = ha_cluster(node->ha)->epoch;

    node->upgraded_epoch = 0;
    if (should_serve(node, epoch, time_since(world->now_us, 3 * ttl_us)) &&
        ha_ttl(node->ha) * 1000 == ttl_us && ttl_us >= 2 * SECOND &&
        world->swarm.delay_max_us * 50 <= ttl_us && ha_settled(node->ha)) {
        node->upgraded_us = world->now_us;
        node->upgraded_boot = node->boot;
        node->upgraded_epoch = epoch;
    }
}

/* Its daemon was back within ttl/2. What it says of itself does not count: it may know nothing.
 * While the disks are stuck no leader is elected, who would tell it what is decided. */
static void check_upgraded(struct sim_node *node, uint64_t epoch)
{
    const struct world *world = node->world;
    const uint64_t ttl_us = world->swarm.ttl_ms * 1000;
    const uint64_t since_us = time_since(node->upgraded_us, ttl_us);
    const struct raft_config *config = raft_config(node->raft);
    uint32_t voters = 0;
    uint32_t answering = 1;

    if (node->upgraded_epoch != epoch || node->boot != node->upgraded_boot + 1 ||
        world->now_us >= node->upgraded_us + ttl_us || !sim_is_awake(node) || node->ended ||
        node->damaged || node->disk_stuck_us != 0 ||
        node->disturbed_us > node->upgraded_us + ttl_us / 2 ||
        node->pg.server != PG_MODEL_WRITABLE || world->storm_us > since_us) {
        return;
    }
    for (uint32_t i = 0; i < config->count; i++) {
        const struct sim_node *voter = sim_find(node->world, config->members[i].id);

        if (voter != node && !voter->up && voter->disturbed_us > node->upgraded_us) {
            return; /* It was connected, and has ended just now. */
        }
        if (voter != node && voter->up &&
            !(sim_is_awake(voter) && voter->disk_stuck_us == 0 &&
              net_is_quiet(world, node->number, voter->number, since_us))) {
            return; /* It may be connected and say nothing: it is waited for. */
        }
        if (config->members[i].kind != RAFT_MEMBER_VOTER) {
            continue;
        }
        voters++;
        answering += voter != node && sim_is_awake(voter) && !voter->ended &&
                     voter->disturbed_us < since_us && raft_position_checked(voter->raft) &&
                     ha_settled(voter->ha) && ha_log_epoch(voter->ha) == epoch;
    }
    CHECK(
        node, 2 * answering <= voters,
        "NEEDLESS DEMOTION: its daemon was back within ttl/2, and %u of %u voters were well",
        answering, voters);
}

/* No demotion without need, whatever the log's disks do. */
void check_fenced(struct sim_node *node, uint64_t epoch)
{
    const struct world *world = node->world;
    const uint64_t since_us = time_since(world->now_us, 3 * world->swarm.ttl_ms * 1000);
    const struct raft_config *config;
    uint32_t voters = 0;
    uint32_t answering = 0;

    if (node->up) {
        check_upgraded(node, epoch);
    }
    /* A daemon that is being stopped does not wait for a thaw, even after a jump of its clock. */
    if (!should_serve(node, epoch, since_us) ||
        (node->ha->leaving && node->ha->facts.freeze.is_frozen)) {
        return;
    }
    config = raft_config(node->raft);
    for (uint32_t i = 0; i < config->count; i++) {
        const struct sim_node *voter = sim_find(node->world, config->members[i].id);

        if (config->members[i].kind == RAFT_MEMBER_VOTER) {
            voters++;
            answering += would_answer(node, voter, since_us) ? 1 : 0;
        }
    }
    CHECK(
        node, 2 * answering <= voters,
        "NEEDLESS DEMOTION: %u of %u voters could have answered all the time", answering, voters);
}
