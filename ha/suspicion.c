/*
 * When this node suspects the primary, and how long that one's lease may still run. Suspicion goes
 * by completed rounds, which the primary names in each round: a primary that is heard but hears
 * nothing is suspected too (rule 6).
 */
#include "base/attr.h"
#include "base/number.h"
#include "base/time.h"
#include "ha/ha_impl.h"

/* A primary that has served for this long has got over the rush at its start. */
#define STEADY_TTLS 30

/* The first look sees what came before it. */
#define IDLE_LOOKS 3

/* The disk of a grantee hangs if it has not written the grant so long after a majority has. */
#define WRITE_MS 5000

uint64_t rounds_silent_ms(const struct ha *ha)
{
    return time_since(ha->now_ms, u64_max(ha->rounds.seen_ms, ha->start_ms));
}

/* A grantee sends no round before the grant is on its own disk, which may be the slowest one. */
void rounds_hear_status(struct ha *ha, const struct ha_message *message)
{
    const struct cluster_grant *last = &ha->cluster.last;

    if (ha->cluster.phase == CLUSTER_GRANTED && message->from == last->node &&
        message->status.applied_index < last->grant_index &&
        message->status.log_index >= last->grant_index &&
        time_since(ha->now_ms, ha->log.granted_ms) < WRITE_MS) {
        ha->rounds.writing_ms = ha->now_ms;
    }
}

/* The part of the silence that neither the network of this node nor a slow disk explains. */
static uint64_t unexplained_ms(const struct ha *ha)
{
    return u64_min(
        rounds_silent_ms(ha),
        time_since(ha->now_ms, u64_max(outage_end_ms(ha), ha->rounds.writing_ms)));
}

/* The primary has missed some rounds, so PostgreSQL is looked at more often from now on. */
static uint64_t some_missed_ms(const struct ha *ha)
{
    return ha_ttl(ha) / 5;
}

bool rounds_misses_some(const struct ha *ha)
{
    return cluster_grantee(&ha->cluster) != 0 && rounds_silent_ms(ha) >= some_missed_ms(ha);
}

uint64_t rounds_soon(const struct ha *ha)
{
    return cluster_ttl_max(&ha->cluster) * 3 / 10;
}

/* A daemon that is restarted has ttl/2 from its end, which came at some time between two rounds. If
 * its PostgreSQL has ended too, nobody is to come back. */
static uint64_t late_ms(const struct ha *ha)
{
    const struct ha_peer *primary = ha_peer(ha, ha->cluster.last.node);
    const uint64_t ttl_ms = cluster_ttl_max(&ha->cluster);
    const uint64_t lived_ms = primary == NULL || ha->rounds.upstream_ended
                                  ? 0
                                  : time_since(primary->down_ms, ha->rounds.seen_ms);

    return ttl_ms / 2 + u64_min(lived_ms, ttl_ms / 10);
}

bool rounds_ceased(const struct ha *ha)
{
    return time_since(ha->now_ms, ha->rounds.heard_ms) >= rounds_soon(ha);
}

uint64_t rounds_next_doubt_ms(const struct ha *ha)
{
    const uint64_t spans_ms[] = {some_missed_ms(ha), rounds_soon(ha), late_ms(ha)};
    const uint64_t silent_ms = unexplained_ms(ha);

    for (size_t i = 0; cluster_grantee(&ha->cluster) != 0 && i < ARRAY_SIZE(spans_ms); i++) {
        if (silent_ms < spans_ms[i]) {
            return ha->now_ms + (spans_ms[i] - silent_ms);
        }
    }
    return TIME_NEVER;
}

void rounds_look(struct ha *ha, const struct pg_facts *facts)
{
    const bool gets_more = facts->received_lsn > ha->facts.received_lsn;
    const bool streamed = pg_is_streaming(&ha->facts);

    if (ha->rounds.looked_seen_ms != ha->rounds.seen_ms) {
        ha->rounds.upstream_ended = false;
    }
    if (streamed && !pg_is_streaming(facts)) {
        ha->rounds.upstream_ended = true;
    }
    /* What came before the first look may have come before the silence. */
    if (ha->rounds.looked_seen_ms != ha->rounds.seen_ms || gets_more) {
        ha->rounds.looked_seen_ms = ha->rounds.seen_ms;
        ha->rounds.idle_looks = 0;
    }
    ha->rounds.idle_looks += facts->looks != ha->facts.looks ? 1 : 0;
}

/*
 * Rule 26: with a proof a wrong suspicion costs little, so that three missed rounds are enough. Not
 * so if
 * - the epoch is young: a new primary gets all clients at once, misses some rounds, and would be
 *   replaced in its turn, for ever;
 * - only the daemon of the primary has closed its connections: it is restarted, and will be back;
 * - WAL still comes in: PostgreSQL lives, and only its daemon gets no processor.
 */
static bool may_suspect_soon(const struct ha *ha)
{
    const struct ha_peer *primary = ha_peer(ha, ha->cluster.last.node);

    return ha->cluster.phase == CLUSTER_SERVING && sync_standbys_prove(ha) &&
           time_since(ha->now_ms, ha->log.phase_since_ms) >= STEADY_TTLS * ha_ttl(ha) &&
           primary != NULL &&
           (primary->down_ms < ha->rounds.seen_ms || ha->rounds.upstream_ended) &&
           (ha->settings.witness || (ha->rounds.looked_seen_ms == ha->rounds.seen_ms &&
                                     ha->rounds.idle_looks >= IDLE_LOOKS));
}

bool rounds_suspect(const struct ha *ha)
{
    const uint64_t patience_ms = may_suspect_soon(ha) ? rounds_soon(ha) : late_ms(ha);

    return cluster_grantee(&ha->cluster) != 0 && unexplained_ms(ha) >= patience_ms;
}

uint64_t rounds_wait_left(const struct ha *ha)
{
    /* Node 0 is nobody's id: the wait for any node that was not answered before. */
    const uint64_t until_ms = lease_voter_wait_until(
        &ha->voter, 0, ha_log_epoch(ha), false, cluster_ttl_max(&ha->cluster));

    return time_since(until_ms, ha->now_ms);
}

uint64_t rounds_lease_left(const struct ha *ha)
{
    const uint64_t for_drift_ms = time_lengthen(ha_ttl(ha)) - time_shorten(ha_ttl(ha));

    return time_since(rounds_wait_left(ha), for_drift_ms);
}
