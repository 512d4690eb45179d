/*
 * Synchronous commits: for which standbys the primary waits, and which node has all that was
 * acknowledged. The rules' numbers are those of docs/dev/architecture.md.
 *
 * The replicated state lists every rule by which a commit may have been acknowledged (cluster.h). A
 * node may become primary if nothing that any of these rules has let through can be missing on it.
 * A rule is changed in this order: the new one is decided beside the old one, then PostgreSQL
 * follows the new one, then its standbys get everything that was written before, and only then the
 * old one goes.
 */
#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "base/words.h"
#include "findings/older.h"
#include "ha/crowd.h"
#include "ha/ha_impl.h"
#include "ha/sync_proof.h"
#include "pgctl/standby_name.h"

#define LOST_MS   1000 /* A standby that lost its stream may have it back by then. */
#define HANG_MS   3000 /* A disk that is busy goes on by then. */
#define JOIN_MS   5000 /* The standbys of a new primary have to find it first. */
#define AIM_MS    3000 /* A standby has told by then that it has what was written before. */
#define SILENT_MS 2000 /* Two statuses have not come. */
#define TRAIL_MS  4000 /* A standby that is as fast as the others has been level by then. */
#define FLIGHT_MS 500  /* WAL of this age may still be on its way to a healthy standby. */

/* One that joins makes commits wait for it. It may not lack more than this. */
#define JOIN_LAG_BYTES (UINT64_C(16) << 20)

/* Where the WAL of a node ends. */
struct end {
    uint64_t marker_epoch;
    struct pg_position at;
};

/* --- Which standbys. --- */

static bool has_standby(const struct cluster_sync *rule, uint64_t node)
{
    for (uint32_t i = 0; rule != NULL && i < rule->count; i++) {
        if (rule->standbys[i].node == node) {
            return true;
        }
    }
    return false;
}

bool sync_streams(const struct ha *ha, const struct ha_status *status)
{
    return status->run == PG_RUN_UP && status->in_recovery && status->streaming &&
           status->follows_epoch == ha->cluster.epoch && status->marker_epoch == ha->cluster.epoch;
}

static bool trails(const struct ha *ha, uint64_t node, uint64_t for_ms)
{
    const struct ha_peer *peer = ha_peer(ha, node);

    return peer->trailing_ms != 0 && time_since(ha->now_ms, peer->trailing_ms) >= for_ms;
}

/* It is, or was a moment ago, one of those that are waited for; or it has come near enough. */
static bool keeps_up(const struct ha *ha, const struct ha_status *status, uint64_t node)
{
    const uint64_t primary_lsn = ha_told_lsn(ha, ha->cluster.last.node, ha->cluster.epoch);
    const uint64_t lacks = primary_lsn - u64_min(primary_lsn, status->position.lsn);
    const uint64_t lag = ha->aim.lsn - u64_min(ha->aim.lsn, status->position.lsn);
    const bool hangs = time_since(ha->now_ms, ha_gained_ms(ha, node)) >= HANG_MS;

    if (has_standby(cluster_newest_sync(&ha->cluster), node)) {
        const uint64_t begun_ms = u64_max(ha->log.phase_since_ms, ha->led_since_ms);

        return time_since(ha->now_ms, u64_max(begun_ms, ha->suspension.thawed_ms)) < JOIN_MS ||
               (!hangs && time_since(ha->now_ms, ha_streamed_ms(ha, node)) < LOST_MS &&
                lag <= ha->dynamic.maximum_sync_lag_bytes && !trails(ha, node, TRAIL_MS));
    }
    return sync_streams(ha, status) && !hangs && lacks <= JOIN_LAG_BYTES &&
           lag <= ha->dynamic.maximum_sync_lag_bytes && !trails(ha, node, 0);
}

static bool is_in_allowed_site(const struct ha *ha, uint64_t node, uint64_t primary)
{
    return sites_allow(ha->dynamic.cross_site, ha_site(ha, primary), ha_site(ha, node));
}

/* `serves`: the primary runs. Else it is about to start, and whoever can follow it will. `any`: a
 * tag nosync does not matter, if the node is in no cascade, so that a primary sees how far it is.
 */
static bool can_be_waited_for(
    const struct ha *ha, uint64_t node, uint64_t primary, bool serves, bool any)
{
    const struct cluster_member *member = cluster_find(&ha->cluster, node);
    const struct ha_status *status = ha_fresh_status(ha, node);

    if (node == primary || member == NULL || member->witness ||
        !is_in_allowed_site(ha, node, primary) || status == NULL ||
        (status->nosync && !(any && status->upstream == ha->cluster.last.node)) ||
        status->leaving || status->data != PG_DATA_VALID || status->member.data_dir_id == 0 ||
        status->system_identifier != ha->cluster.system_identifier) {
        return false;
    }
    /* PostgreSQL would take the word of the other one, which may be a node of another site. */
    if (serves) {
        return keeps_up(ha, status, node) && !pg_has_twins(&ha->facts, member->name);
    }
    /* While its replay is paused, a standby does not connect to another primary. */
    return status->run == PG_RUN_UP && status->in_recovery && !status->replay_paused;
}

static bool never_takes_over(const struct ha_status *status)
{
    return status->nofailover || status->watchdog_failed;
}

static bool replays_long(const struct ha_status *status)
{
    return replay_left_ms(status) >= REPLAY_LONG_MS;
}

/* For its copies of logical slots; see ha/member/copies.c. */
static bool wants_restart(const struct ha *ha, const struct ha_status *status)
{
    return status->slots_wait && !request_holds_back(ha, status);
}

/* True if commits should rather wait for `a`. Total, so that every leader chooses the same. */
static bool is_better(const struct ha *ha, uint64_t a, uint64_t b, bool serves)
{
    const struct ha_status *one = ha_known_status(ha, a);
    const struct ha_status *other = ha_known_status(ha, b);
    const struct cluster_sync *newest = cluster_newest_sync(&ha->cluster);

    ASSERT(one != NULL && other != NULL && a != b);
    /* With a long ttl the status of a lost node counts as fresh for many seconds. */
    if ((ha_silent_ms(ha, a) >= SILENT_MS) != (ha_silent_ms(ha, b) >= SILENT_MS)) {
        return ha_silent_ms(ha, b) >= SILENT_MS;
    }
    /* One that never takes over only keeps the others from it, if it has what they lack. */
    if (never_takes_over(one) != never_takes_over(other)) {
        return never_takes_over(other);
    }
    /* One that hangs does not pledge, and would keep the commits of the next primary waiting. */
    if (ha->cluster.phase == CLUSTER_REVOKED && one->pledged_epoch != other->pledged_epoch) {
        return one->pledged_epoch > other->pledged_epoch;
    }
    /* It could not take over, and only it would be known to have all commits. */
    if (one->replay_hangs != other->replay_hangs) {
        return other->replay_hangs;
    }
    /* With synchronous_commit: remote_apply nothing would be acknowledged. */
    if (one->replay_paused != other->replay_paused) {
        return other->replay_paused;
    }
    /* It connects to a new primary only when it has replayed what it has. */
    if (!serves && replays_long(one) != replays_long(other)) {
        return replays_long(other);
    }
    /* It restarts only when commits do not need it. */
    if (serves && wants_restart(ha, one) != wants_restart(ha, other)) {
        return wants_restart(ha, other);
    }
    if (one->sync_priority != other->sync_priority) {
        return one->sync_priority > other->sync_priority;
    }
    if (has_standby(newest, a) != has_standby(newest, b)) {
        return has_standby(newest, a);
    }
    return a < b;
}

/* is_better() has the reasons. */
static bool would_hold_up_commits(const struct ha *ha, uint64_t node, bool serves)
{
    const struct ha_status *status = ha_known_status(ha, node);

    return ha_silent_ms(ha, node) >= SILENT_MS || status->replay_paused || status->replay_hangs ||
           (ha->cluster.phase == CLUSTER_REVOKED && status->pledged_epoch != ha->cluster.epoch) ||
           (!serves && replays_long(status));
}

/* The site counts before the tags, and within a site the order stays. But no site is worth a
 * replica that would keep the commits waiting. */
static void order_by_site(
    const struct ha *ha, uint64_t primary, bool serves, uint64_t *nodes, uint32_t count)
{
    const char *own = ha_site(ha, primary);
    uint64_t turns[CLUSTER_MEMBERS_MAX];

    for (uint32_t i = 0; i < count && ha->dynamic.cross_site != SITES_ANY && own[0] != '\0'; i++) {
        const uint64_t node = nodes[i];
        uint32_t place = 0;
        uint32_t at = i;
        uint64_t turn;

        for (uint32_t k = 0; k < i; k++) {
            place += sites_are_same(ha_site(ha, node), ha_site(ha, nodes[k]));
        }
        turn = would_hold_up_commits(ha, node, serves)
                   ? UINT64_MAX
                   : sites_turn(ha->dynamic.cross_site, own, ha_site(ha, node), place);
        for (; at > 0 && turn < turns[at - 1]; at--) {
            nodes[at] = nodes[at - 1];
            turns[at] = turns[at - 1];
        }
        nodes[at] = node;
        turns[at] = turn;
    }
}

/* The best first. */
static uint32_t find_standbys(
    const struct ha *ha, uint64_t primary, bool serves, bool any,
    uint64_t nodes[CLUSTER_MEMBERS_MAX])
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const uint64_t node = ha->cluster.members[i].id;
        uint32_t at = count;

        if (node == 0 || !can_be_waited_for(ha, node, primary, serves, any)) {
            continue;
        }
        for (; at > 0 && is_better(ha, node, nodes[at - 1], serves); at--) {
            nodes[at] = nodes[at - 1];
        }
        nodes[at] = node;
        count++;
    }
    order_by_site(ha, primary, serves, nodes, count);
    return count;
}

static bool is_among(const uint64_t *nodes, uint32_t count, uint64_t node)
{
    for (uint32_t i = 0; i < count; i++) {
        if (nodes[i] == node) {
            return true;
        }
    }
    return false;
}

/* A standby that is still connecting to a crowded primary stays, unless enough others stream. It is
 * not known which one gets in first, so they all do. Returns the new number of nodes. */
static uint32_t add_crowded_out(
    const struct ha *ha, uint64_t primary, uint64_t nodes[CLUSTER_MEMBERS_MAX], uint32_t count)
{
    const struct cluster_sync *newest = cluster_newest_sync(&ha->cluster);

    if (newest == NULL || count >= ha->dynamic.sync_node_count || !crowd_was_seen(ha)) {
        return count;
    }
    for (uint32_t i = 0; i < newest->count; i++) {
        const uint64_t node = newest->standbys[i].node;

        if (!is_among(nodes, count, node) && can_be_waited_for(ha, node, primary, false, false) &&
            ha_silent_ms(ha, node) < SILENT_MS && crowd_may_keep_out(ha, node)) {
            nodes[count++] = node;
        }
    }
    return count;
}

/* In the order of their numbers, so that the same standbys are the same rule. */
static void add_standby(struct cluster_sync *rule, uint64_t node, uint64_t data_dir_id)
{
    uint32_t at = rule->count;

    ASSERT(rule->count < CLUSTER_MEMBERS_MAX);
    for (; at > 0 && rule->standbys[at - 1].node > node; at--) {
        rule->standbys[at] = rule->standbys[at - 1];
    }
    rule->standbys[at] = (struct cluster_standby){.node = node, .data_dir_id = data_dir_id};
    rule->count++;
}

/* synchronous_mode_strict: commits wait until one of them is there. */
static void wait_for_anybody(const struct ha *ha, uint64_t primary, struct cluster_sync *rule)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];

        if (member->id != 0 && member->id != primary && !member->witness &&
            is_in_allowed_site(ha, member->id, primary)) {
            add_standby(rule, member->id, member->data_dir_id);
        }
    }
    rule->wanted = 1;
}

/* Commits wait for nobody, and until a standby has them only the primary itself proves that nothing
 * is lost. */
static void wait_for_nobody(const struct ha *ha, uint64_t primary, struct cluster_sync *rule)
{
    const struct ha_status *status = ha_known_status(ha, primary);

    if (status != NULL && status->member.data_dir_id != 0) {
        add_standby(rule, primary, status->member.data_dir_id);
        rule->wanted = 1;
    }
}

/* A primary that is to follow another site may serve on for long, if that site does not answer. */
bool sync_is_wanted(const struct ha *ha)
{
    return ha->dynamic.sync_mode != HA_SYNC_OFF &&
           !(ha->dynamic.standby_cluster && ha->cluster.last.standby);
}

static void choose(const struct ha *ha, uint64_t primary, bool serves, struct cluster_sync *rule)
{
    const bool any = ha->dynamic.sync_mode == HA_SYNC_QUORUM;
    const uint32_t wanted = ha->dynamic.sync_node_count;
    uint64_t nodes[CLUSTER_MEMBERS_MAX];
    uint32_t count;

    memset(rule, 0, sizeof *rule);
    if (!sync_is_wanted(ha) || (ha->dynamic.standby_cluster && !serves)) {
        return;
    }
    count = find_standbys(ha, primary, serves, false, nodes);
    if (count == 0 && serves && ha->dynamic.sync_strict) {
        count = find_standbys(ha, primary, serves, true, nodes);
    }
    if (serves) {
        count = add_crowded_out(ha, primary, nodes, count);
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct ha_status *status = ha_known_status(ha, nodes[i]);
        const bool is_preferred =
            sites_prefer(ha->dynamic.cross_site, ha_site(ha, primary), status->member.site);
        /* While a member of a quorum restarts, no other one can prove that it has all commits. */
        const bool is_spare = never_takes_over(status) || status->replay_hangs ||
                              (serves && wants_restart(ha, status));

        if (i < wanted || (any && is_preferred && !is_spare)) {
            add_standby(rule, nodes[i], status->member.data_dir_id);
        }
    }
    rule->wanted = wanted < rule->count ? wanted : rule->count;
    if (rule->count == 0 && ha->dynamic.sync_strict) {
        wait_for_anybody(ha, primary, rule);
    } else if (rule->count == 0) {
        wait_for_nobody(ha, primary, rule);
    }
}

void sync_choose_for_grant(const struct ha *ha, uint64_t node, struct cluster_sync *rule)
{
    choose(ha, node, false, rule);
}

/* --- Changes, while the primary serves. --- */

/* A position that this primary had written when it began to follow the newest rule; 0: it does not
 * yet. */
static uint64_t find_effective_lsn(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    if (!sync_is_in_effect(ha) || !facts->writable || facts->start_epoch != ha->cluster.epoch) {
        return 0;
    }
    /* In effect since before its first commit. */
    return facts->sync_lsn != 0 ? facts->sync_lsn : facts->marker_lsn;
}

static bool has_passed_on(const struct ha *ha, const struct cluster_standby *standby, uint64_t lsn)
{
    const struct ha_status *status = ha_fresh_status(ha, standby->node);

    if (standby->node == ha->cluster.last.node) {
        return true; /* It has written it itself. */
    }
    return status != NULL && status->member.data_dir_id == standby->data_dir_id &&
           sync_streams(ha, status) && status->position.lsn >= lsn;
}

static bool standbys_have(const struct ha *ha, uint64_t lsn)
{
    const struct cluster_sync *newest = cluster_newest_sync(&ha->cluster);
    uint32_t count = 0;

    for (uint32_t i = 0; newest != NULL && i < newest->count; i++) {
        count += has_passed_on(ha, &newest->standbys[i], lsn);
    }
    return newest == NULL || count >= newest->wanted;
}

/* Rules 18, 22: the newest rule is in effect, and its standbys have what was written before. */
static bool is_in_force(const struct ha *ha)
{
    const uint64_t lsn = find_effective_lsn(ha);

    return lsn != 0 && standbys_have(ha, lsn);
}

/* A status may be a second old, and the position in it another one. So a standby is not measured
 * against what was written since. */
static void set_aim(struct ha *ha, uint64_t lsn)
{
    if (time_since(ha->now_ms, ha->aim.set_ms) >= AIM_MS) {
        ha->aim.lsn = ha->aim.next_lsn;
        ha->aim.next_lsn = lsn;
        ha->aim.set_ms = ha->now_ms;
    }
}

/* A standby whose disk or WAL receiver hangs still says that it streams, but it gets nothing. */
static void note_streams(struct ha *ha)
{
    const uint64_t primary_lsn = ha_told_lsn(ha, ha->cluster.last.node, ha->cluster.epoch);
    uint64_t best_lsn = 0;
    uint32_t count = 0;

    for (uint32_t i = 0; i < ha->peer_count; i++) {
        struct ha_peer *peer = &ha->peers[i];
        const uint64_t lsn = peer->status.position.lsn;

        if (ha_fresh_status(ha, peer->id) == NULL || !sync_streams(ha, &peer->status)) {
            continue;
        }
        if (lsn != peer->streamed_lsn || lsn >= primary_lsn) {
            peer->gained_ms = ha->now_ms;
        }
        peer->streamed_ms = ha->now_ms;
        peer->streamed_lsn = lsn;
        if (!peer->status.nosync) {
            best_lsn = u64_max(best_lsn, lsn);
            count++;
        }
    }
    /* A limit that no standby keeps would leave the commits on the primary alone. */
    set_aim(ha, count > 1 ? best_lsn : primary_lsn);
}

/* What the WAL sender of this primary says that the standby has; 0: it has no such sender. */
static uint64_t find_confirmed(const struct ha *ha, const struct ha_peer *peer)
{
    for (uint32_t i = 0; i < ha->facts.replica_count && ha->facts.writable; i++) {
        if (standby_name_is_of(ha->facts.replicas[i].application_name, ha_name(ha, peer->id))) {
            return ha->facts.replicas[i].flushed_lsn;
        }
    }
    return 0;
}

/* A slow standby that commits wait for holds the clients back, so it reaches every aim. But the
 * senders tell all positions at the same moment, and so they show that another one is faster. */
static void note_trailing(struct ha *ha)
{
    const uint64_t written = ha->aim.next_lsn - u64_min(ha->aim.next_lsn, ha->aim.lsn);
    const uint64_t most =
        u64_max(ha->dynamic.maximum_sync_lag_bytes, written / (AIM_MS / FLIGHT_MS));
    uint64_t best_lsn = 0;

    for (uint32_t i = 0; i < ha->peer_count; i++) {
        const struct ha_peer *peer = &ha->peers[i];

        if (ha_fresh_status(ha, peer->id) != NULL && !peer->status.nosync) {
            best_lsn = u64_max(best_lsn, find_confirmed(ha, peer));
        }
    }
    for (uint32_t i = 0; i < ha->peer_count; i++) {
        struct ha_peer *peer = &ha->peers[i];
        const uint64_t lsn = find_confirmed(ha, peer);

        if (lsn == 0 || best_lsn - u64_min(best_lsn, lsn) <= most) {
            peer->trailing_ms = 0;
        } else if (peer->trailing_ms == 0) {
            peer->trailing_ms = ha->now_ms;
        }
    }
}

/* When the primary dies its standbys stream no more, and that must not change the rule. Rule 25 is
 * not needed: it does not matter which voters have given the lease. */
static bool serves_here(const struct ha *ha)
{
    return ha_is_mine(ha) && ha->cluster.phase == CLUSTER_SERVING && !ha->cluster.last.standby &&
           lease_holder_runs(&ha->holder, ha->now_ms) && ha->facts.run == PG_RUN_UP &&
           !ha->facts.freeze.is_frozen;
}

/* If the fault may be the network of this node, the silence of its standbys says nothing about
 * them. A rule without them would wait in the log, and be decided when all is well again. */
static bool is_in_outage(const struct ha *ha)
{
    return rounds_misses_some(ha) || (ha->suspension.thawed_ms != 0 &&
                                      time_since(ha->now_ms, ha->suspension.thawed_ms) < SILENT_MS);
}

/* A daemon was just replaced, here or on a standby that commits wait for. The stream goes on
 * meanwhile, so a status that is still missing or empty says nothing against that standby. */
static bool awaits_first_word(const struct ha *ha)
{
    const struct cluster_sync *newest = cluster_newest_sync(&ha->cluster);

    for (uint32_t i = 0; newest != NULL && i < newest->count; i++) {
        const uint64_t node = newest->standbys[i].node;
        const struct ha_status *status = ha_known_status(ha, node);

        if (status == NULL && time_since(ha->now_ms, ha->start_ms) < SILENT_MS) {
            return true;
        }
        if (status != NULL && status->data == PG_DATA_UNKNOWN &&
            time_since(ha->now_ms, ha_streamed_ms(ha, node)) < LOST_MS) {
            return true;
        }
    }
    return false;
}

void sync_tick(struct ha *ha)
{
    static const struct cluster_sync nobody = {.wanted = 0};
    const struct cluster *cluster = &ha->cluster;
    const struct cluster_sync *newest = cluster_newest_sync(cluster);
    struct command command = {.epoch = cluster->epoch, .sync_version = cluster->sync_version};

    ASSERT(ha->raft.leader);
    note_streams(ha);
    note_trailing(ha);
    if (!serves_here(ha) || is_in_outage(ha) || awaits_first_word(ha)) {
        return;
    }
    choose(ha, cluster->last.node, true, &command.sync);
    if (command.sync.wanted == 0 && !cluster_older_is_over(cluster)) {
        return; /* Rule 24. */
    }
    /* The standbys may be gone because our own disk has failed. Then they must be able to take
     * over. */
    if (ha->facts.disk_in_doubt && has_standby(&command.sync, ha->self)) {
        return;
    }
    if (!cluster_same_standbys(&command.sync, newest == NULL ? &nobody : newest)) {
        command.kind = COMMAND_SYNC_BESIDE;
        (void)leader_propose(ha, &command);
    } else if (cluster->sync_count > 1 && is_in_force(ha)) {
        command.kind = COMMAND_SYNC_ALONE;
        memset(&command.sync, 0, sizeof command.sync);
        (void)leader_propose(ha, &command);
    }
}

/* --- Who has everything (rules 10, 21). --- */

/*
 * Where the WAL of a node ends that gets nothing more of an older epoch. False if that is not
 * known, or if it is another data directory than the one that is meant. One that has lost WAL is
 * like another one: it may lack what it has acknowledged (rule 33).
 */
static bool find_end(const struct ha *ha, uint64_t node, uint64_t data_dir_id, struct end *end)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct ha_status *status = ha_fresh_status(ha, node);

    if (status == NULL || status->member.data_dir_id != data_dir_id || status->writable ||
        status->lost_wal) {
        return false;
    }
    end->at =
        status->pledged_epoch == ha->cluster.epoch ? status->pledged_position : status->stopped.end;
    /* While its server starts, the node does not know which epochs are in it. */
    end->marker_epoch = cluster_marker_at(&ha->cluster, status->marker_epoch, NULL, end->at);
    if (status->pledged_epoch == ha->cluster.epoch) {
        return true;
    }
    return node == last->node && status->log_epoch >= ha->cluster.epoch &&
           status->stopped.epoch == last->epoch && status->stopped.end_final;
}

/* The same as it would be known if the primary were lost now. */
static bool foresee_end(const struct ha *ha, uint64_t node, uint64_t data_dir_id, struct end *end)
{
    const struct ha_status *status = ha_fresh_status(ha, node);

    if (!candidates_foresee_end(ha, node, &end->at) || status->member.data_dir_id != data_dir_id ||
        status->lost_wal) {
        return false;
    }
    end->marker_epoch = cluster_marker_at(&ha->cluster, status->marker_epoch, NULL, end->at);
    return true;
}

typedef bool end_finder(const struct ha *ha, uint64_t node, uint64_t data_dir_id, struct end *end);

static bool is_behind(struct end a, struct end b)
{
    return a.marker_epoch != b.marker_epoch ? a.marker_epoch < b.marker_epoch : a.at.lsn < b.at.lsn;
}

/* What a primary accepts before it has written its marker is on a timeline of its own. */
static bool has_all_of(struct end a, struct end b)
{
    return !is_behind(a, b) && (a.marker_epoch != b.marker_epoch || a.at.timeline == b.at.timeline);
}

static bool is_of_grantee(const struct cluster_sync *rule, const struct cluster_grant *grant)
{
    return rule->owner == grant->node && rule->data_dir_id == grant->data_dir_id;
}

/*
 * The last primary that served satisfied all rules that are older than its grant, or an operator
 * has given up what it lacked. Nothing has been acknowledged by them since. So whatever has all
 * that this node had satisfies them too. It must have served: what an operator gave up for a node
 * that then failed is not lost. A rule of this node, or of a later grantee, may be newer.
 */
static bool was_proven(const struct ha *ha, const struct cluster_sync *rule, struct end end)
{
    for (uint32_t i = ha->cluster.history_count; i > 0; i--) {
        const struct cluster_grant *grant = &ha->cluster.history[i - 1];

        if (is_of_grantee(rule, grant)) {
            return false;
        }
        if (grant->served) {
            return !is_behind(end, (struct end){.marker_epoch = grant->parent, .at = grant->start});
        }
    }
    return false;
}

/* Somebody has put an old copy of its files back. So it may lack what it has acknowledged. */
static bool was_rolled_back(const struct ha *ha, uint64_t primary, struct end end)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);

    return (served != NULL && served->node == primary && end.marker_epoch < served->epoch) ||
           candidates_outrun(ha, primary, end.at);
}

/*
 * Somebody has changed synchronous_standby_names on the last primary. An empty value also ends the
 * wait of all earlier commits. So the standbys prove nothing about the WAL up to there.
 */
static bool lacks_bypassed(const struct ha *ha, struct end end)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);
    const struct ha_peer *primary = served == NULL ? NULL : ha_peer(ha, served->node);
    const struct cluster_grant *grant;
    struct end bypassed;

    if (primary == NULL || primary->bypassed_epoch == 0) {
        return false;
    }
    /* A primary that is granted again writes on under its old epoch until it has taken the new one.
     * At a standby this WAL counts for the new epoch, so it must do so here too. */
    grant = cluster_grant_of(&ha->cluster, primary->bypassed_epoch);
    bypassed.at = (struct pg_position){
        .timeline = grant == NULL ? 0 : grant->served_at.timeline, .lsn = primary->bypassed_lsn};
    bypassed.marker_epoch =
        cluster_marker_at(&ha->cluster, primary->bypassed_epoch, NULL, bypassed.at);
    return is_behind(end, bypassed);
}

/* Rule 41: the newest primary was shut down, and this is all its WAL. */
static bool has_all_of_shutdown(const struct ha *ha, struct end end)
{
    const struct cluster *cluster = &ha->cluster;
    const struct end last = {
        .marker_epoch = cluster->last.epoch,
        .at = {.timeline = cluster->last.served_at.timeline, .lsn = cluster->flushed_lsn},
    };

    return cluster_was_shut_down(cluster) && cluster->last.served && has_all_of(end, last);
}

/* The members of the site `lost` tell nothing. */
static bool is_proven(
    const struct ha *ha, end_finder *find, const char *lost, const struct cluster_sync *rule,
    struct end end)
{
    struct end other;
    uint32_t count = 0;

    if (was_proven(ha, rule, end) ||
        (is_of_grantee(rule, &ha->cluster.last) && has_all_of_shutdown(ha, end))) {
        return true;
    }
    if (find(ha, rule->owner, rule->data_dir_id, &other) && has_all_of(end, other) &&
        !ha_is_lost_with(ha, lost, rule->owner) && !was_rolled_back(ha, rule->owner, other)) {
        return true; /* The primary itself had all that it acknowledged. */
    }
    for (uint32_t i = 0; i < rule->count; i++) {
        const struct cluster_standby *standby = &rule->standbys[i];

        if (!ha_is_lost_with(ha, lost, standby->node) &&
            find(ha, standby->node, standby->data_dir_id, &other)) {
            if (standby->node == rule->owner ? !has_all_of(end, other) : is_behind(end, other)) {
                return false;
            }
            count++;
        }
    }
    /* Any `wanted` of them include one of these. */
    return count + rule->wanted > rule->count && !lacks_bypassed(ha, end);
}

static bool has_everything(const struct ha *ha, end_finder *find, const char *lost, uint64_t node)
{
    const struct cluster *cluster = &ha->cluster;
    const struct ha_status *status = ha_fresh_status(ha, node);
    struct end end;

    if (status == NULL || !find(ha, node, status->member.data_dir_id, &end)) {
        return cluster->sync_count == 0;
    }
    for (uint32_t i = 0; i < cluster->sync_count; i++) {
        if (cluster->sync[i].wanted > 0 && !is_proven(ha, find, lost, &cluster->sync[i], end)) {
            return false;
        }
    }
    return true;
}

bool sync_has_everything(const struct ha *ha, uint64_t node)
{
    return has_everything(ha, find_end, NULL, node);
}

bool sync_would_have_everything(const struct ha *ha, uint64_t node)
{
    return has_everything(ha, foresee_end, NULL, node);
}

bool sync_has_everything_without(const struct ha *ha, const char *site, uint64_t node)
{
    return has_everything(ha, foresee_end, site, node);
}

/* A replica in a cascade turns to the primary when commits wait for it, as they do in strict mode
 * if no other one is left. It also does when the member in between is lost, or is the primary. */
static bool would_leave_cascade(
    const struct ha *ha, const char *site, uint64_t primary, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);

    if (node == primary || status == NULL || status->leaving || !status->streaming ||
        status->replay_paused || status->upstream == 0 ||
        status->upstream == ha->cluster.last.node || !is_in_allowed_site(ha, node, primary)) {
        return false;
    }
    /* With the tag nosync its priority is 0. */
    return ha->dynamic.sync_strict ||
           (status->sync_priority > 0 &&
            (status->upstream == primary || ha_is_lost_with(ha, site, status->upstream)));
}

bool sync_finds_standby_without(const struct ha *ha, const char *site, uint64_t primary)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const uint64_t node = ha->cluster.members[i].id;

        if (node != 0 && !ha_is_lost_with(ha, site, node) &&
            (can_be_waited_for(ha, node, primary, false, ha->dynamic.sync_strict) ||
             would_leave_cascade(ha, site, primary, node))) {
            return true;
        }
    }
    return false;
}

bool sync_some_commit_alone(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->peer_count; i++) {
        if (ha->peers[i].heard_ms != 0 && ha->peers[i].status.commits_alone) {
            return true;
        }
    }
    return false;
}

static void describe_rule(const struct ha *ha, const struct cluster_sync *rule, struct text *text)
{
    if (rule->wanted == 0 || has_standby(rule, rule->owner)) {
        text_add(text, "no replica");
        return;
    }
    if (rule->wanted > 1) {
        text_addf(text, "%u of ", rule->wanted);
    }
    for (uint32_t i = 0; i < rule->count; i++) {
        const char *between = rule->wanted > 1 ? ", " : " or ";

        text_addf(text, "%s%s", i == 0 ? "" : between, ha_name(ha, rule->standbys[i].node));
    }
}

/* The newest first. Commits may have been acknowledged by any of them. */
static void describe_rules(const struct ha *ha, struct text *text)
{
    const struct cluster_sync *newest = cluster_newest_sync(&ha->cluster);

    text_addf(text, "commits of %s waited for ", ha_name(ha, newest->owner));
    describe_rule(ha, newest, text);
    for (uint32_t i = ha->cluster.sync_count - 1; i > 0; i--) {
        text_add(text, ", and before that for ");
        describe_rule(ha, &ha->cluster.sync[i - 1], text);
    }
}

/* Then nothing is lost, even if some commits have waited for nobody. */
static bool has_all_of_last(const struct ha *ha, uint64_t node)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);
    const struct ha_status *status = ha_known_status(ha, node);
    struct end own;
    struct end last;

    return served != NULL && served->epoch == ha->cluster.last.epoch && status != NULL &&
           find_end(ha, node, status->member.data_dir_id, &own) &&
           (has_all_of_shutdown(ha, own) ||
            (find_end(ha, served->node, served->data_dir_id, &last) && has_all_of(own, last) &&
             !was_rolled_back(ha, served->node, last)));
}

enum cluster_cover sync_describe_proof(
    const struct ha *ha, uint64_t grantee, char *proof, size_t size)
{
    const struct cluster_sync *newest = cluster_newest_sync(&ha->cluster);
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);
    const struct ha_status *status = ha_known_status(ha, grantee);
    const char *between = "; WAL ends: ";
    enum cluster_cover cover = CLUSTER_COVER_ALL;
    char whole[HA_WHY_SIZE];
    char lsn[PG_LSN_TEXT_SIZE];
    struct text text;
    struct end end;

    proof[0] = '\0';
    text_init(&text, whole, sizeof whole);
    if (cluster_begins_era(&ha->cluster) && served != NULL && served->node != grantee &&
        !served->standby) {
        text_print(proof, size, WORDS_PROOF_NONE "what only \"%s\" had is lost", served->name);
        return CLUSTER_COVER_NONE;
    }
    if (newest == NULL) {
        return CLUSTER_COVER_UNTOLD;
    }
    /* One that still serves has all that it acknowledged. */
    if ((status == NULL || !status->writable) &&
        !((sync_covers_all(ha) || has_all_of_last(ha, grantee)) &&
          sync_has_everything(ha, grantee))) {
        text_add(&text, WORDS_PROOF_NONE);
        cover = CLUSTER_COVER_NONE;
    } else if (sync_some_commit_alone(ha)) {
        text_add(&text, WORDS_PROOF_IN_PART);
        cover = CLUSTER_COVER_PART;
    }
    describe_rules(ha, &text);
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];

        if (member->id != 0 && find_end(ha, member->id, member->data_dir_id, &end)) {
            pg_lsn_print(end.at.lsn, lsn);
            text_addf(&text, "%s%s %s", between, member->name, lsn);
            between = ", ";
        }
    }
    text_copy_short(proof, size, whole);
    return cover;
}

bool sync_proof_holds(const struct cluster_grant *grant)
{
    return grant->cover == CLUSTER_COVER_UNTOLD ? older_proof_holds(grant->proof)
                                                : grant->cover == CLUSTER_COVER_ALL;
}

/* Rule 44: the lost nodes may have decided rules that the log of a new era lacks. */
bool sync_may_be_proven(const struct ha *ha, const struct cluster_sync *rule)
{
    return sync_covers_all(ha) && !cluster_begins_era(&ha->cluster) && rule->wanted > 0 &&
           !ha->dynamic.strict_reads && !sync_some_commit_alone(ha) && ha_knows_all_voters(ha);
}

static bool commits_wait(const struct ha *ha)
{
    const struct cluster_sync *newest = cluster_newest_sync(&ha->cluster);

    return sync_covers_all(ha) && !has_standby(newest, newest->owner);
}

bool sync_standbys_prove(const struct ha *ha)
{
    return commits_wait(ha) && !sync_some_commit_alone(ha) && !ha->dynamic.strict_reads;
}

bool sync_covers_all(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->cluster.sync_count; i++) {
        if (ha->cluster.sync[i].wanted == 0) {
            return false;
        }
    }
    return ha->cluster.sync_count > 0;
}

/* --- What people and PostgreSQL are told. --- */

/* A node that an older rule does not name may lack commits until that rule is gone. */
bool sync_waits_for(const struct ha *ha, uint64_t node)
{
    const struct cluster *cluster = &ha->cluster;

    for (uint32_t i = 0; i < cluster->sync_count; i++) {
        if (!has_standby(&cluster->sync[i], node)) {
            return false;
        }
    }
    return cluster->sync_count > 0 && cluster->phase == CLUSTER_SERVING &&
           node != cluster->last.node;
}

bool sync_counts_on_data(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->cluster.sync_count; i++) {
        const struct cluster_sync *rule = &ha->cluster.sync[i];

        for (uint32_t k = 0; k < rule->count; k++) {
            if (rule->standbys[k].node == ha->self &&
                rule->standbys[k].data_dir_id == ha->facts.record.data_dir_id) {
                return true;
            }
        }
    }
    return false;
}

/* Acknowledged commits are on the primary only, so nobody else may take over by itself. */
bool sync_waits_for_nobody(const struct ha *ha)
{
    const struct cluster_sync *newest = cluster_newest_sync(&ha->cluster);

    return ha->cluster.phase == CLUSTER_SERVING && newest != NULL &&
           has_standby(newest, newest->owner);
}

bool sync_is_kept_from_all(const struct ha *ha)
{
    bool some_streams = false;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;
        const struct ha_status *status = ha_fresh_status(ha, node);

        if (status != NULL && sync_streams(ha, status)) {
            if (is_in_allowed_site(ha, node, ha->cluster.last.node)) {
                return false;
            }
            some_streams = true;
        }
    }
    return some_streams && sync_is_wanted(ha) &&
           (ha->dynamic.sync_strict || sync_waits_for_nobody(ha));
}

bool sync_is_quorum(const struct ha *ha)
{
    const struct cluster_sync *newest = cluster_newest_sync(&ha->cluster);

    return newest != NULL &&
           (newest->wanted < newest->count || ha->dynamic.sync_mode == HA_SYNC_QUORUM);
}

static bool was_followed(const struct ha *ha)
{
    const uint64_t grantee = cluster_grantee(&ha->cluster);

    return grantee != 0 && grantee != ha->self && ha->facts.run == PG_RUN_UP && ha->facts.sql_ok &&
           !ha->facts.in_recovery;
}

static void find_own(const struct ha *ha, struct pg_sync *sync)
{
    const struct cluster_sync *newest = cluster_newest_sync(&ha->cluster);

    memset(sync, 0, sizeof *sync);
    /* A standby that is promoted has the next rule before its first commit. And a primary that
     * another one has followed acknowledges nothing any more. */
    sync->holds = newest != NULL ? newest->owner != ha->self : was_followed(ha);
    if (newest == NULL || sync->holds || has_standby(newest, ha->self)) {
        return;
    }
    sync->wanted = newest->wanted;
    sync->any = sync_is_quorum(ha);
    sync->strict = ha->dynamic.sync_strict;
    for (uint32_t i = 0; i < ha->cluster.sync_count; i++) {
        const struct cluster_sync *older = &ha->cluster.sync[i];

        sync->begins = sync->begins || older->wanted == 0 || has_standby(older, ha->self);
    }
    for (uint32_t i = 0; i < newest->count; i++) {
        struct pg_standby *standby = &sync->standbys[sync->count++];

        standby->node = newest->standbys[i].node;
        text_copy_cut(standby->name, sizeof standby->name, ha_name(ha, standby->node));
    }
}

static bool is_same(const struct pg_sync *a, const struct pg_sync *b)
{
    bool same = a->holds == b->holds && a->any == b->any && a->strict == b->strict &&
                a->wanted == b->wanted && a->count == b->count;

    for (uint32_t i = 0; i < a->count && same; i++) {
        same = a->standbys[i].node == b->standbys[i].node &&
               text_equal(a->standbys[i].name, b->standbys[i].name);
    }
    return same;
}

/*
 * A daemon that was restarted reads its log anew, and perhaps from the beginning, if its store was
 * lost. Meanwhile a server that it finds writable follows the newest rule, and must go on with it.
 */
static bool may_tell(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const struct ha_status *leader = ha_fresh_status(ha, ha->raft.leader_id);
    /* A standby that is being promoted writes in a moment. */
    const bool writes = facts->run != PG_RUN_STOPPED &&
                        (facts->writable_start || !(facts->sql_ok && facts->in_recovery));

    /* An empty store knows no rules yet, and no settings with which the files could be written. */
    if (!ha->raft.member && facts->record.marker_epoch != 0) {
        return false;
    }
    return ha_settled(ha) && (ha->sync.id != 0 || !writes ||
                              (leader != NULL && leader->applied_index <= ha->log.applied_index &&
                               facts->start_epoch <= ha->cluster.epoch));
}

/* Only a grant that its own server has begun since this daemon started. */
static bool was_started_again(const struct ha *ha)
{
    const struct cluster *cluster = &ha->cluster;
    const struct cluster_grant *last = &cluster->last;
    const struct cluster_grant *before =
        cluster->history_count < 2 ? NULL : &cluster->history[cluster->history_count - 2];

    /* A primary that was not stopped gets a grant that is neither fenced nor proven. */
    return before != NULL && before->node == last->node && (last->fenced || last->proven) &&
           ha->grant.ready_epoch == cluster->epoch && ha->grant.ready_at.lsn != 0;
}

/* After a crash PostgreSQL shows commits that were not acknowledged, because no standby had them.
 * Whoever reads them would miss them after the next failover. */
bool sync_keeps_clients_off(const struct ha *ha, uint64_t now_ms)
{
    return commits_wait(ha) && ha->covered_epoch != ha->cluster.epoch && was_started_again(ha) &&
           time_since(now_ms, ha->log.phase_since_ms) < JOIN_MS;
}

void sync_tell(struct ha *ha)
{
    struct pg_sync sync;

    if (ha_is_granted(ha) && ha->grant.ready_epoch == ha->cluster.epoch &&
        standbys_have(ha, ha->grant.ready_at.lsn)) {
        ha->covered_epoch = ha->cluster.epoch;
    }
    if (!may_tell(ha)) {
        return;
    }
    find_own(ha, &sync);
    if (ha->sync.id == 0 || !is_same(&sync, &ha->sync)) {
        sync.id = ha->sync.id + 1;
        ha->sync = sync;
        ha->update->sync_changed = true;
        ha->update->sync = sync;
    }
}

bool sync_is_in_effect(const struct ha *ha)
{
    return ha->sync.id != 0 && ha->facts.sync_id == ha->sync.id;
}
