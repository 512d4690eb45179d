/*
 * A grantee that does not serve yet: when it gives its grant up.
 *
 * A crash recovery or the replay before a promotion may take an hour. To end it and begin again
 * never makes it shorter. So after primary_start_timeout it is given up only if it stands still, or
 * if another node is ready.
 *
 * A start in place that was only chosen as the quicker way (in_place.c) has less time. If that
 * estimate was wrong, it gives way as soon as a standby with all WAL is ready.
 *
 * A promotion whose replay hangs gives way at once, but only to a node that is ready and lacks no
 * acknowledged commit. The leader still needs its own proof for that node.
 */
#include "base/number.h"
#include "base/time.h"
#include "ha/member/member.h"
#include "ha/sync_proof.h"
#include "ha/wal_loss.h"

/* A promotion wakes replay, even if somebody has stopped it with a signal. */
#define WAKE_MS 3000

/* A standby that replays gets ready while this node goes on, so we lose nothing by waiting. One
 * that is held gets no further before its promotion. */
static bool is_ready(const struct ha *ha, const struct choose_candidate *candidate)
{
    return candidate->replay_ms < REPLAY_LONG_MS ||
           (ha_known_status(ha, candidate->node)->replay_held &&
            candidate->replay_ms < ha_time_to_prepare(ha));
}

/* The node that would be chosen if this one gave up now; NULL: there is none. */
static const struct choose_candidate *find_next(const struct ha *ha, struct choose_input *input)
{
    uint64_t node;

    candidates_foresee(ha, input);
    node = choose_primary(input);
    for (uint32_t i = 0; i < input->count; i++) {
        if (input->candidates[i].node == node) {
            return &input->candidates[i];
        }
    }
    return NULL;
}

static bool another_is_ready(const struct ha *ha)
{
    struct choose_input input;
    const struct choose_candidate *next = find_next(ha, &input);

    return next != NULL && (next->node == input.named || is_ready(ha, next));
}

/* A server that has ended would begin its work again, perhaps for ever. */
static bool stands_still(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const uint64_t moved_ms = u64_max(facts->worked_ms, ha->pace.moved_ms);
    const bool starts =
        ha->action.kind == PG_ACTION_START_PRIMARY || ha->action.kind == PG_ACTION_START_STANDBY;

    return !(starts || facts->run == PG_RUN_STARTING || facts->run == PG_RUN_UP) ||
           time_since(ha->now_ms, moved_ms) > ha_time_to_prepare(ha);
}

/* Before the server starts, the daemon reads its WAL. */
static bool recovers(const struct ha *ha)
{
    return ha->facts.run == PG_RUN_STOPPED
               ? ha->action.kind == PG_ACTION_START_PRIMARY
               : ha->facts.run == PG_RUN_STARTING && ha->facts.writable_start;
}

void overdue_note_start(struct ha *ha)
{
    const struct ha_stopped *stopped = &ha->stopped;

    if (stopped->epoch == ha->cluster.served.epoch && stopped->end_final && !stopped->planned &&
        stopped->stay == HA_STAY_NO_REASON && !ha->facts.shut_down_cleanly &&
        request_named(ha) != ha->self) {
        ha->grant.race_epoch = ha->cluster.epoch;
    }
}

static bool has_lost_race(const struct ha *ha, uint64_t granted_for_ms)
{
    struct choose_input input;
    const struct choose_candidate *next;

    if (ha->grant.race_epoch != ha->cluster.epoch || !recovers(ha) || ha->dynamic.pause ||
        granted_for_ms <= 2 * leader_recovery_ms(&ha->stopped)) {
        return false;
    }
    next = find_next(ha, &input);
    return next != NULL && next->replay_ms < REPLAY_LONG_MS && !next->lacks_slots &&
           choose_lag(&input, next) == 0;
}

/* The received WAL may end in a part of a record, which its writer drops when it recovers. */
static bool has_all_own_wal(const struct ha *ha, const struct choose_candidate *other)
{
    const struct ha_status *status = ha_known_status(ha, other->node);
    const bool is_writer = other->node == ha->cluster.served.node &&
                           status->member.data_dir_id == ha->cluster.served.data_dir_id;

    return !status->restored && !status->lost_wal && !wal_loss_divides_from_served(ha, status) &&
           other->marker_epoch == postgres_marker(ha) &&
           other->position.lsn >= (is_writer ? ha->pace.whole_lsn : ha->facts.position.lsn);
}

/* The rule of this grant may list only this node, so no other one is proven before it has stopped.
 * But the proof of this grant holds for each node that has the same WAL. */
static bool has_everything(
    const struct ha *ha, const struct choose_input *input, const struct choose_candidate *other)
{
    const enum choose_why_not why_not = choose_judge(input, other);
    const bool all_have_waited = input->covered && !sync_some_commit_alone(ha);

    if (why_not == CHOOSE_UNPROVEN) {
        return ha->cluster.last.cover != CLUSTER_COVER_NONE && has_all_own_wal(ha, other);
    }
    return why_not == CHOOSE_ELIGIBLE && (all_have_waited || has_all_own_wal(ha, other));
}

static bool hangs_beside_ready_node(const struct ha *ha, uint64_t granted_for_ms)
{
    struct choose_input input;

    if (!replay_hangs(&ha->pace) || granted_for_ms < WAKE_MS) {
        return false;
    }
    candidates_foresee(ha, &input);
    for (uint32_t i = 0; i < input.count; i++) {
        const struct choose_candidate *other = &input.candidates[i];

        if (other->pledged && !other->failed && !other->replay_hangs && is_ready(ha, other) &&
            !ha_known_status(ha, other->node)->may_have_more && has_everything(ha, &input, other)) {
            return true;
        }
    }
    return false;
}

/* Otherwise the recovery would go on until the fence, and the next primary would wait for that. */
static void give_up(struct ha *ha, const char *why)
{
    postgres_give_up_grant(ha, ha->cluster.epoch, why);
    if (recovers(ha) || replay_hangs(&ha->pace)) {
        action_stop_server(ha, PG_STOP_KILL, why);
    }
}

void overdue_give_way(struct ha *ha, const char *why)
{
    if (another_is_ready(ha)) {
        give_up(ha, why);
    }
}

bool overdue_gives_up(struct ha *ha)
{
    const uint64_t granted_for_ms = time_since(ha->now_ms, ha->log.granted_ms);
    /* A restart may have been given another time; see local.c. */
    const bool is_late = granted_for_ms > ha_time_to_prepare(ha) &&
                         !(ha->restart.wanted && ha->restart.timeout_ms != 0) &&
                         !postgres_needs_bootstrap(ha);

    if (hangs_beside_ready_node(ha, granted_for_ms)) {
        give_up(ha, "it has stopped replaying WAL, and another node with all commits is ready");
    } else if (!is_late && has_lost_race(ha, granted_for_ms)) {
        give_up(ha, "its recovery is slow, and a replica with all WAL is ready");
        /* If it has written anything by now, the leader is to wait for its pledge. */
        ha->grant.tries_again = true;
    } else if (is_late && stands_still(ha)) {
        give_up(ha, "it did not become writable in time, and makes no progress");
    } else if (is_late) {
        overdue_give_way(ha, "it did not become writable in time, and another node is ready");
    }
    return ha->grant.failed_epoch == ha->cluster.epoch;
}
