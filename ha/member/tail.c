/*
 * The tail of the WAL of a primary whose PostgreSQL has ended (decision 0033).
 *
 * If it dies under load, no standby has the last bytes. But the primary's daemon lives and can read
 * its files. So each standby fetches what it lacks from that daemon, once in an epoch, and the
 * leader waits for this. Then it hands over to a standby that has all WAL, and nobody waits for a
 * crash recovery.
 *
 * A primary that stops as planned sends all its WAL. A standby fetches then only if it still lacks
 * some a moment later, because its stream has broken. If that fails it tries again, because the
 * primary's node may leave, and nobody else has this WAL.
 *
 * For the protocol this is the rest of the stream: the same WAL of the same epoch, before any
 * pledge.
 */
#include "base/text.h"
#include "base/time.h"
#include "ha/member/member.h"
#include "ha/wal_loss.h"

/* Replay of more than this takes about as long as a start on the same node. */
#define TAIL_BYTES_MAX (UINT64_C(16) << 20)

/* After a planned stop. By then a standby knows what its stream has brought. */
#define STREAM_MS 300

#define AGAIN_MAX_MS 60000 /* The wait doubles with each try, up to this. */

/* The report of the primary that its WAL ends for good; NULL: there is none. */
static const struct ha_stopped *find_end(const struct ha *ha, const struct ha_status *primary)
{
    const struct ha_stopped *stopped = &primary->stopped;

    return stopped->epoch == ha->cluster.epoch && stopped->end_final ? stopped : NULL;
}

static bool is_ready(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    return ha->cluster.phase == CLUSTER_SERVING && facts->run == PG_RUN_UP && facts->sql_ok &&
           facts->in_recovery && !facts->mute && !facts->replay_paused && !facts->replay_delayed &&
           !ha->settings.nofailover && !facts->record.forked && !wal_loss_holds(ha) &&
           postgres_marker(ha) == ha->cluster.epoch;
}

static bool can_fetch(const struct ha *ha)
{
    const struct ha_status *primary;
    const struct ha_stopped *stopped;
    struct pg_position own;

    if (!is_ready(ha) || ha->cluster.last.node == ha->self) {
        return false;
    }
    primary = ha_fresh_status(ha, ha->cluster.last.node);
    stopped = primary == NULL ? NULL : find_end(ha, primary);
    if (stopped == NULL) {
        return primary != NULL; /* The leader may hear of the end before this node does. */
    }
    own = postgres_position(ha);
    return own.timeline == stopped->end.timeline && own.lsn < stopped->end.lsn &&
           stopped->end.lsn - own.lsn <= TAIL_BYTES_MAX;
}

/* The leader waits only for the first try. */
bool tail_may_fetch(const struct ha *ha)
{
    return ha->done.fetched_epoch != ha->cluster.epoch && can_fetch(ha);
}

static bool waits_for_stream(struct ha *ha)
{
    struct ha_lacking *lacking = &ha->lacking;

    if (lacking->epoch != ha->cluster.epoch) {
        *lacking = (struct ha_lacking){.epoch = ha->cluster.epoch, .since_ms = ha->now_ms};
    }
    return time_since(ha->now_ms, lacking->since_ms) <
           time_pause(STREAM_MS, lacking->tries + 1, AGAIN_MAX_MS);
}

bool tail_fetch(struct ha *ha)
{
    const uint64_t primary = ha->cluster.last.node;
    const struct ha_stopped *stopped =
        can_fetch(ha) ? find_end(ha, ha_fresh_status(ha, primary)) : NULL;
    struct pg_action action = {.kind = PG_ACTION_FETCH, .epoch = ha->cluster.epoch};

    if (stopped == NULL || (stopped->planned ? waits_for_stream(ha) : !tail_may_fetch(ha))) {
        return false;
    }
    ha->lacking.since_ms = ha->now_ms;
    ha->lacking.tries++;
    action.end = stopped->end;
    action.upstream.node = primary;
    text_copy_cut(action.upstream.name, sizeof action.upstream.name, ha_name(ha, primary));
    action_start(
        ha, action, "PostgreSQL on the primary exited, and this node is missing its last WAL");
    return true;
}
