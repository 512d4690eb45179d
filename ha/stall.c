/*
 * What stands still on this node although it has work: the disk of the Raft log, or the replay of a
 * standby. Neither fails, so nothing else would tell people before a failover needs them. The
 * leader also watches the log of a new primary.
 */
#include "base/number.h"
#include "base/time.h"
#include "ha/ha_impl.h"

#define REPLAY_MS      3000  /* Then an equal node is the better primary. */
#define REPLAY_TOLD_MS 40000 /* Readers may hold it up for 30 s (max_standby_streaming_delay). */
#define LOG_MS         5000
#define GRANTEE_MS     10000

static void watch(struct ha_stall *stall, uint64_t done, bool has_work, uint64_t now_ms)
{
    if (!has_work || done != stall->done || stall->since_ms == 0) {
        *stall = (struct ha_stall){.done = done, .since_ms = has_work ? now_ms : 0};
    }
}

static void watch_grantee(struct ha *ha)
{
    const struct ha_status *grantee = ha_fresh_status(ha, ha->cluster.last.node);
    const bool lacks_serving = ha->raft.leader && ha->cluster.phase == CLUSTER_SERVING &&
                               grantee != NULL && grantee->applied_index < ha->log.serving_index;

    watch(
        &ha->grantee_stall, lacks_serving ? grantee->applied_index : 0, lacks_serving, ha->now_ms);
}

void stall_tick(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    /* It rightly waits for more WAL if the rest is only a part of a record. */
    const bool has_work = !facts->replay_idle || facts->whole_lsn > facts->replayed_lsn;
    const bool replays = facts->run == PG_RUN_UP && facts->sql_ok && facts->in_recovery &&
                         !facts->mute && has_work && facts->received_lsn > facts->replayed_lsn;

    replay_measure(&ha->pace, facts, ha->now_ms);
    watch(&ha->replay_stall, facts->replayed_lsn, replays, ha->now_ms);
    watch(
        &ha->log_stall, ha->log.durable_index, ha->log.appended_index > ha->log.durable_index,
        ha->now_ms);
    watch_grantee(ha);
}

bool stall_holds_grantee(const struct ha *ha)
{
    return time_has_lasted(ha->grantee_stall.since_ms, GRANTEE_MS, ha->now_ms);
}

bool stall_holds_replay(const struct ha *ha)
{
    return time_has_lasted(ha->replay_stall.since_ms, REPLAY_MS, ha->now_ms);
}

uint64_t stall_replay_stood_ms(const struct ha *ha)
{
    const uint64_t stood_ms =
        time_since(ha->now_ms, u64_max(ha->replay_stall.since_ms, ha->pace.held_ms));

    return stall_holds_replay(ha) && stood_ms >= REPLAY_MS ? stood_ms : 0;
}

bool stall_holds_log(const struct ha *ha)
{
    return time_has_lasted(ha->log_stall.since_ms, LOG_MS, ha->now_ms);
}

/* Replay that waits for WAL that it has is told elsewhere, with its own remedy (missing_uv.c). */
bool stall_holds_replay_for_long(const struct ha *ha)
{
    return replay_hangs(&ha->pace) ||
           (time_has_lasted(ha->replay_stall.since_ms, REPLAY_TOLD_MS, ha->now_ms) &&
            !ha->facts.replay_delayed && !ha->facts.replay_paused && !ha->facts.replay_idle);
}
