#include "ha/outage.h"

#include "base/number.h"
#include "base/time.h"
#include "ha/ha_impl.h"

/* TCP doubles its pause with each try, so one link may return later than another by as much as the
 * outage has lasted. After a long one the daemons connect anew, within half of this time. */
#define RECONNECT_MS 2000

bool outage_may_suspend(const struct ha *ha)
{
    return ha->dynamic.retry_timeout_ms != 0 && ha_knows_all_voters(ha);
}

static uint64_t find_round_ms(const struct ha *ha)
{
    return u64_max(ha->rounds.seen_ms, ha->start_ms);
}

/* Statuses are too rare to tell a short outage from a lost primary before that one is suspected. So
 * the nodes call each other from the first missed round until then. */
uint64_t outage_wake(const struct ha *ha)
{
    const uint64_t round_ms = find_round_ms(ha);
    const uint64_t call_ms =
        u64_max(round_ms + ha_ttl(ha) / 8, ha->outage.called_ms + ha_ttl(ha) / 16 + 1);

    return ha->cluster.phase == CLUSTER_SERVING && call_ms < round_ms + ha_ttl(ha) / 2 ? call_ms
                                                                                       : TIME_NEVER;
}

bool outage_take_call(struct ha *ha)
{
    if (ha->now_ms < outage_wake(ha)) {
        return false;
    }
    ha->outage.called_ms = ha->now_ms;
    return true;
}

/* For how long the present outage has lasted; 0: there is none. */
static uint64_t find_lasted_ms(const struct ha *ha)
{
    const uint64_t since_ms = u64_max(ha->outage.heard_ms, ha->start_ms);
    const uint64_t lasted_ms = time_since(ha->now_ms, since_ms);
    const uint64_t silent_before_ms = time_since(since_ms, find_round_ms(ha));
    const bool expects_calls = ha->cluster.phase == CLUSTER_SERVING &&
                               silent_before_ms < ha_ttl(ha) * 3 / 10 && ha_knows_all_voters(ha);

    /* The only voter needs to hear nobody. And links that fail again and again must not keep a
     * primary in its place that can no longer go on. */
    if (lasted_ms < ha_ttl(ha) / (expects_calls ? 5 : 2) ||
        (ha_count_voters(ha) == 1 && ha_is_voter(ha, ha->self)) ||
        silent_before_ms >= ha_ttl(ha) + ha->dynamic.retry_timeout_ms) {
        return 0;
    }
    return lasted_ms;
}

void outage_hear(struct ha *ha)
{
    const uint64_t lasted_ms = find_lasted_ms(ha);

    if (lasted_ms != 0) {
        ha->outage.over_ms = ha->now_ms;
        ha->outage.lasted_ms = lasted_ms;
    }
    ha->outage.heard_ms = ha->now_ms;
}

uint64_t outage_end_ms(const struct ha *ha)
{
    return find_lasted_ms(ha) != 0 ? ha->now_ms : ha->outage.over_ms;
}

/* Its lease may still run, or it may be suspended. */
static bool may_go_on(const struct ha *ha)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct ha_status *old = ha_known_status(ha, last->node);

    return last->served && !last->standby && (old == NULL || old->stopped.epoch != last->epoch) &&
           ((ha->cluster.phase == CLUSTER_SERVING && rounds_silent_ms(ha) < ha_ttl(ha)) ||
            (outage_may_suspend(ha) && (old == NULL || old->suspension.possible)));
}

bool outage_awaits_primary(const struct ha *ha)
{
    const uint64_t patience_ms = u64_min(2 * ha->outage.lasted_ms, RECONNECT_MS);

    return time_since(ha->now_ms, ha->outage.over_ms) < patience_ms && may_go_on(ha);
}
