/*
 * Lease rounds as messages: what lease.c decides, applied to the log view and the facts of
 * this node.
 */
#include "base/assert.h"
#include "base/attr.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/ha_impl.h"
#include "ha/member/member.h"

/* For an immediate stop to get through, and for a hand-over: then the rounds end, and the others
 * may suspect. */
#define PLANNED_STOP_MS 10000

/* The first rounds of a daemon may leave before its connections stand. A primary answers no health
 * check with 200 until one is completed, so they do not wait for their tenth of ttl. The holder
 * remembers twice as many, so a slow answer still counts. */
#define FIRST_ROUNDS    (LEASE_ROUNDS_MAX / 2)
#define FIRST_ROUNDS_MS 50

/* What this node's log says about the grant that a round names. */
static struct lease_log look_up(const struct ha *ha, const struct ha_round *round)
{
    const struct cluster_grant *last = &ha->cluster.last;
    struct lease_log log = {
        .epoch = ha_log_epoch(ha),
        .ttl_max_ms = cluster_ttl_max(&ha->cluster),
        /* A store that was emptied gets the log from its beginning, with memberships that mean the
         * store before: what that one pledged it does not know yet. */
        .position_checked =
            ha->raft.position_checked && ha->raft.member && !ha_must_ask_members(ha),
    };

    if (last->epoch == round->epoch && last->grant_term == round->grant_term &&
        last->grant_index == round->grant_index && last->grant_index <= ha->log.durable_index) {
        log.holds_grant = true;
        log.is_at_once = last->fenced || last->proven;
        log.goes_on = cluster_goes_on(&ha->cluster);
        log.holds_serving = last->served && ha->log.serving_index <= ha->log.durable_index;
    }
    ASSERT(log.epoch >= last->epoch && log.ttl_max_ms > 0);
    for (uint32_t i = 0; i < ha->log.tail_count; i++) {
        const struct ha_tail_entry *entry = &ha->log.tail[i];
        const bool on_disk = entry->index <= ha->log.durable_index;

        log.ttl_max_ms = u64_max(log.ttl_max_ms, entry->ttl_ms);
        if (entry->epoch != round->epoch || !on_disk) {
            continue;
        }
        if ((entry->kind == COMMAND_GRANT || entry->kind == COMMAND_HANDOVER) &&
            entry->term == round->grant_term && entry->index == round->grant_index) {
            log.holds_grant = true;
            log.is_at_once = entry->is_at_once;
        }
        if (entry->kind == COMMAND_SERVING) {
            log.holds_serving = true;
        }
    }
    return log;
}

static enum lease_verdict judge(
    struct ha *ha, uint64_t node, const struct ha_round *round, uint64_t ttl_ms)
{
    const struct lease_log log = look_up(ha, round);
    const enum lease_verdict verdict =
        lease_voter_judge(&ha->voter, &log, node, round->epoch, ttl_ms, ha->now_ms);

    if (verdict != LEASE_ANSWER) {
        ha_note(ha, HA_NOTE_ROUND_REFUSED, round->epoch, node, "%s", lease_verdict_name(verdict));
    }
    return verdict;
}

static void see_completed(struct ha *ha, uint64_t start_id, uint64_t completed_number)
{
    if (start_id != ha->rounds.seen_start_id) {
        ha->rounds.seen_start_id = start_id;
        ha->rounds.seen_number = 0;
    }
    if (completed_number > ha->rounds.seen_number) {
        ha->rounds.seen_number = completed_number;
        ha->rounds.seen_ms = ha->now_ms;
    }
}

void rounds_receive(struct ha *ha, const struct ha_message *message)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct ha_round *round = &message->round;

    if (round->epoch == 0) {
        return;
    }
    if (message->from == last->node) {
        ha->rounds.heard_ms = ha->now_ms;
    }
    if (round->epoch == last->epoch && message->from == last->node &&
        round->grant_index == last->grant_index) {
        see_completed(ha, round->start_id, message->completed_number);
    }
    if (judge(ha, message->from, round, message->ttl_ms) == LEASE_ANSWER) {
        struct ha_message *answer = ha_message_new(ha, HA_MESSAGE_ANSWER, message->from);

        answer->round = *round;
        answer->served = look_up(ha, round).holds_serving;
    } else if (ha_log_epoch(ha) > round->epoch) {
        status_tell(ha, message->from); /* It may not know that its time is over. */
    }
}

/* A witness that begins to run PostgreSQL may be the next grantee as soon as another node has
 * applied the entry about it. So it counts from when this entry is in the log, applied or not. */
static bool may_run_postgres(const struct ha *ha, uint64_t node)
{
    for (uint32_t i = 0; i < ha->log.tail_count; i++) {
        if (ha->log.tail[i].server == node) {
            return true;
        }
    }
    return !ha_is_witness(ha, node);
}

static void add_failsafe(const struct ha *ha, struct lease_members *members, uint64_t node)
{
    if (may_run_postgres(ha, node)) {
        ASSERT(members->failsafe_count < 2 * CLUSTER_MEMBERS_MAX);
        members->failsafe[members->failsafe_count++] = node;
    }
}

static struct lease_members lease_membership(const struct ha *ha)
{
    struct lease_members members = {.voter_count = 0};

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (ha->raft.members[i].voter) {
            members.voters[members.voter_count++] = ha->raft.members[i].id;
        }
    }
    if (ha->dynamic.failsafe_mode) {
        for (uint32_t i = 0; i < ha->raft.member_count; i++) {
            add_failsafe(ha, &members, ha->raft.members[i].id);
        }
        for (uint32_t i = 0; i < ha->raft.decided_count; i++) {
            add_failsafe(ha, &members, ha->raft.decided_ids[i]);
        }
    }
    return members;
}

/* While ttl gets shorter, the guard may have a lease of the daemon before this one that ends later
 * than ours. Nothing here tells which voters gave it. */
static bool may_have_longer_lease(const struct ha *ha)
{
    return ha->holder.expires_ms < time_add(ha->start_ms, time_shorten(ha->cluster.ttl_ms));
}

bool rounds_lease_stands(const struct ha *ha)
{
    const struct lease_members members = lease_membership(ha);

    return lease_holder_runs(&ha->holder, ha->now_ms) &&
           lease_holder_stands(&ha->holder, &members) && !may_have_longer_lease(ha);
}

/* PostgreSQL runs writable under the holder's epoch, or is just being started so. */
static bool guard_is_armed(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const bool starting =
        (ha->action.kind == PG_ACTION_START_PRIMARY || ha->action.kind == PG_ACTION_PROMOTE ||
         ha->action.kind == PG_ACTION_TAKE_BACK) &&
        ha->action.epoch == ha->holder.epoch;

    return starting || (!pause_is_free(ha) && facts->writable_start &&
                        facts->start_epoch == ha->holder.epoch && facts->run != PG_RUN_STOPPED);
}

static void take_answer(struct ha *ha, uint64_t node, const struct ha_round *round)
{
    const struct lease_members members = lease_membership(ha);

    ASSERT(members.voter_count <= ha->raft.member_count);
    if (!lease_holder_answer(&ha->holder, node, round, &members, ha->now_ms)) {
        return;
    }
    see_completed(ha, ha->holder.start_id, ha->holder.completed_number);
    if (!ha->rounds.lease_was_running && lease_holder_runs(&ha->holder, ha->now_ms)) {
        ha->rounds.lease_was_running = true;
        ha_note(
            ha, HA_NOTE_LEASE_TAKEN, ha->holder.epoch, ha->self, "round %llu",
            (unsigned long long)ha->holder.completed_number);
    }
    ASSERT(lease_holder_runs(&ha->holder, ha->now_ms)); /* A round that came too late is none. */
    /* A round from before the machine was paused says nothing about the lease now. */
    if (guard_is_armed(ha) && !standstill_is_in_doubt(ha)) {
        ha->update->renew = true;
        ha->update->guard_epoch = ha->holder.epoch;
        ha->update->deadline_ms = ha->holder.expires_ms;
        ha->update->fence_at_ms = ha->holder.expires_ms - rounds_kill_budget(ha);
    }
}

void rounds_answer(struct ha *ha, const struct ha_message *message)
{
    if (message->served && message->round.epoch >= ha->rounds.served_epoch) {
        ha->rounds.served_epoch = message->round.epoch;
        ha->rounds.served_ms = ha->now_ms;
    }
    take_answer(ha, message->from, &message->round);
}

/*
 * The grantee waits for what it answered itself, whoever else would answer it: with failsafe_mode
 * the lease before may run on that, and not on a majority (rule 16).
 */
static bool has_waited(const struct ha *ha)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct ha_round round = {
        .epoch = last->epoch,
        .grant_term = last->grant_term,
        .grant_index = last->grant_index,
    };
    const struct lease_log log = look_up(ha, &round);

    return !lease_must_wait(&ha->voter, &log, ha->self, last->epoch, ha->now_ms);
}

/* As long as is borne, and then for what comes after it; see grantee.c. */
static bool stops_in_time(const struct ha *ha)
{
    const uint64_t over_ms = ha->facts.run == PG_RUN_STOPPED
                                 ? ha->facts.stopped_since_ms
                                 : time_add(ha->grant.stopping_ms, grantee_stop_patience(ha));

    return time_since(ha->now_ms, over_ms) < PLANNED_STOP_MS;
}

/*
 * From GRANT on, while preparing (the wait of the voters and the replay run side by side);
 * after SERVING only while PostgreSQL is writable, or stopped on purpose for the time that this and
 * a hand-over take. Else the others must be able to suspect this node.
 */
static bool may_send(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const uint64_t epoch = ha->cluster.epoch;

    if (!ha_is_granted(ha) || !ha->facts_known || ha->grant.refused_epoch == epoch ||
        ha->grant.failed_epoch == epoch || facts->guard_fenced >= epoch) {
        return false;
    }
    if (ha->cluster.phase == CLUSTER_GRANTED) {
        return has_waited(ha);
    }
    if (ha->cluster.last.standby) {
        return true; /* Whatever its PostgreSQL does, it goes on where it was. */
    }
    if (ha->grant.stopping_epoch == epoch) {
        return stops_in_time(ha);
    }
    if (unfit_lets_lease_end(ha)) {
        return false;
    }
    /* A server that takes no connections for a moment is still the writable one. */
    return facts->writable_start && facts->start_epoch == epoch && facts->run != PG_RUN_STOPPED &&
           facts->run != PG_RUN_DYING && !(facts->sql_ok && facts->in_recovery);
}

static void send_round(struct ha *ha)
{
    struct ha_message *message = ha_message_new(ha, HA_MESSAGE_RENEW, 0);

    ASSERT(ha_is_granted(ha) && ha->holder.epoch == ha->cluster.epoch);
    message->completed_number = ha->holder.completed_number;
    message->ttl_ms = ha_ttl(ha);
    lease_holder_send(&ha->holder, message->ttl_ms, ha->now_ms, &message->round);
    if (ha->cluster.phase == CLUSTER_SERVING && ha->holder.completed_number == 0 &&
        ha->holder.number < FIRST_ROUNDS) {
        ha->holder.next_send_ms = u64_min(ha->holder.next_send_ms, ha->now_ms + FIRST_ROUNDS_MS);
    }
    if (judge(ha, ha->self, &message->round, message->ttl_ms) == LEASE_ANSWER) {
        take_answer(ha, ha->self, &message->round);
    }
}

void rounds_tick(struct ha *ha)
{
    const struct cluster *cluster = &ha->cluster;

    if (ha->holder.epoch != 0 && ha->rounds.lease_was_running &&
        !lease_holder_runs(&ha->holder, ha->now_ms)) {
        ha->rounds.lease_was_running = false;
        /* In a pause the primary needs no lease. */
        if (ha->holder.epoch == cluster->epoch && ha->stopped.epoch != cluster->epoch &&
            !pause_stands(ha)) {
            ha_note(
                ha, HA_NOTE_LEASE_LOST, ha->holder.epoch, ha->self, "%s for %llu ms",
                unfit_lets_lease_end(ha) ? "its disk stalled, so it did not renew the lease"
                                         : "no majority responded",
                (unsigned long long)time_since(ha->now_ms, ha->holder.completed_sent_ms));
        }
    }
    if (ha->holder.epoch != 0 && cluster->epoch > ha->holder.epoch &&
        cluster->phase != CLUSTER_REVOKED) {
        lease_holder_drop(&ha->holder); /* Another grant; if it is ours again, a new lease. */
        ha->rounds.lease_was_running = false;
    }
    if (!may_send(ha)) {
        return;
    }
    if (ha->holder.epoch != cluster->epoch) {
        lease_holder_grant(&ha->holder, &cluster->last);
        ha->rounds.lease_was_running = false;
    }
    if (ha->now_ms >= ha->holder.next_send_ms) {
        send_round(ha);
    }
}

uint64_t rounds_wake(const struct ha *ha)
{
    if (ha->cluster.phase == CLUSTER_REVOKED && rounds_wait_left(ha) > 0) {
        const uint64_t lease_ms = rounds_lease_left(ha);

        /* First the pledge begins, and then the leader may grant. */
        return ha->now_ms + (lease_ms > 0 ? lease_ms : rounds_wait_left(ha));
    }
    if (!may_send(ha)) {
        return rounds_next_doubt_ms(ha);
    }
    return u64_max(ha->holder.next_send_ms, ha->now_ms + 1);
}
