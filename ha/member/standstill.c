/*
 * A hypervisor can pause a whole machine. Its clocks stand still meanwhile, and so does its lease:
 * by its own clock a primary that wakes may serve on, although another node has been granted the
 * next epoch. No clock inside the machine can tell. Two other things can:
 *
 * - What the others say. A node that refuses a round because its log has a newer epoch sends its
 *   status along (rounds.c). If that node follows a newer primary, or is one, our lease is over.
 * - The wall clock, which most hypervisors set after a pause, and the boot clock, which nobody
 * sets. If the first one jumps ahead of the second, a pause is possible. Then the lease is in doubt
 *   until a round is completed that was sent after the jump. Somebody may also have set a clock
 *   that was wrong: a primary that reaches its voters completes a round in a moment, and nothing
 *   has happened. If the guard has frozen the server for the jump, suspension.c decides.
 */
#include "base/number.h"
#include "base/time.h"
#include "ha/member/member.h"

#define JUMP_LEAST_MS \
    100 /* Less is jitter between the readings of two clocks, or costs no lease. */

void standstill_watch_clocks(struct ha *ha)
{
    const int64_t ahead_ms = (int64_t)(ha->wall_ms - ha->now_ms);
    const int64_t jump_ms = ahead_ms - ha->vm_pause.wall_ahead_ms;
    const int64_t least_ms = (int64_t)u64_max(ha_ttl(ha) / 10, JUMP_LEAST_MS);
    const bool is_first = !ha->vm_pause.clocks_compared;

    ha->vm_pause.clocks_compared = true;
    ha->vm_pause.wall_ahead_ms = ahead_ms;
    /* Without a lease, an answer that waited in the socket could still give one. */
    if (is_first || jump_ms < least_ms || ha->holder.epoch == 0) {
        return;
    }
    ha->vm_pause.doubt_ms = ha->now_ms;
    ha->holder.next_send_ms = ha->now_ms;
    ha_note(
        ha, HA_NOTE_LEASE_IN_DOUBT, ha->holder.epoch, ha->self,
        "the wall clock jumped ahead by %llu ms: the clock was set, or this machine was paused",
        (unsigned long long)jump_ms);
}

bool standstill_is_in_doubt(const struct ha *ha)
{
    return ha->vm_pause.doubt_ms != 0 && ha->holder.completed_sent_ms < ha->vm_pause.doubt_ms;
}

/* Another node is primary of a newer epoch, or follows one. Its own log must have that epoch: a
 * data directory may remember epochs of a cluster that is no more. */
static bool has_newer_primary(const struct ha *ha, uint64_t epoch)
{
    for (uint32_t i = 0; i < ha->peer_count; i++) {
        const struct ha_status *status = &ha->peers[i].status;
        /* A daemon that was restarted is not ready before it has applied its log. */
        const uint64_t own = u64_max(status->ready_epoch, status->writable_epoch);
        const uint64_t known = u64_max(own, status->follows_epoch);

        if (ha->peers[i].id != ha->self && known > epoch && known <= status->log_epoch) {
            return true;
        }
    }
    return false;
}

const char *standstill_why_stop(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const struct cluster_grant *last = &ha->cluster.last;

    if (!facts->writable_start || facts->run == PG_RUN_STOPPED) {
        return NULL;
    }
    /* Without a pause, its wait has seen to it that our lease ends at about this moment. */
    if (cluster_grantee(&ha->cluster) != 0 && last->node != ha->self &&
        last->epoch > facts->start_epoch && facts->start_epoch != 0) {
        return "another node was chosen as the primary";
    }
    if (has_newer_primary(ha, u64_max(facts->start_epoch, ha->grant.ready_epoch))) {
        return "another node has become the primary";
    }
    if (standstill_is_in_doubt(ha) && !facts->freeze.is_frozen && !pause_stands(ha) &&
        facts->start_epoch == ha->holder.epoch &&
        time_since(ha->now_ms, ha->vm_pause.doubt_ms) >= ha_ttl(ha) / 5) {
        return "the clock jumped, and no majority has confirmed the lease since";
    }
    return NULL;
}
