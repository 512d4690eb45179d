/*
 * Clients that connect through PgBouncer see no error when the primary is stopped as planned.
 * Before the stop each node holds back the clients of the PgBouncer beside it: their transactions
 * end, and the next ones wait until a primary serves again.
 *
 * The primary asks for it in its status, and each node answers in its own. So a daemon that is
 * restarted in the middle knows at once what to do.
 *
 * With pgbouncer.hold_after_crash each node also holds them back by itself when the primary is
 * lost.
 */
#include "base/time.h"
#include "ha/member/member.h"

/* PgBouncer itself lets a client wait for 120 s by default. */
#define HOLD_MOST_MS 60000

bool hold_is_asked(const struct ha *ha)
{
    return ha->hold.asked_ms != 0 && ha->hold.asked_epoch == ha->cluster.epoch;
}

bool hold_ask(struct ha *ha)
{
    struct ha_hold *hold = &ha->hold;

    if (!hold_is_asked(ha)) {
        hold->asked_epoch = ha->cluster.epoch;
        hold->asked_ms = ha->now_ms;
    }
    if (time_since(ha->now_ms, hold->asked_ms) >= ha->settings.hold_patience_ms) {
        return true;
    }
    for (uint32_t i = 0; i < ha->peer_count; i++) {
        const struct ha_status *status = ha_fresh_status(ha, ha->peers[i].id);

        if (status != NULL && status->has_pooler && status->held != hold->asked_ms) {
            return false;
        }
    }
    return true;
}

void hold_withdraw(struct ha *ha)
{
    ha->hold.asked_ms = 0;
    if (logins_precede_stop(ha)) {
        logins_let_go(ha);
    }
}

void hold_done(struct ha *ha)
{
    ha->hold.is_done = ha->hold.since_ms != 0;
}

/*
 * A daemon that was just started may still read in its log who was the primary before. That one
 * speaks of a newer epoch, or does not say that it can write.
 */
const struct ha_status *hold_find_primary(const struct ha *ha)
{
    const uint64_t epoch = ha->cluster.epoch;
    const struct ha_status *status = ha_known_status(ha, cluster_grantee(&ha->cluster));

    return ha->cluster.phase == CLUSTER_SERVING && status != NULL && status->log_epoch <= epoch &&
                   status->ready_epoch == epoch
               ? status
               : NULL;
}

/*
 * Silence is no sign of a loss, because PostgreSQL serves on while its daemon restarts. The crash
 * of a child is one: the postmaster refuses all logins from then on, and may need seconds to end.
 */
static void watch_for_loss(struct ha *ha, const struct ha_status *primary)
{
    struct ha_hold *hold = &ha->hold;
    const bool has_ended =
        primary != NULL && (primary->is_crashing || primary->run == PG_RUN_STOPPING ||
                            primary->run == PG_RUN_DYING || primary->run == PG_RUN_STOPPED);

    if (primary != NULL && primary->run == PG_RUN_UP && !has_ended) {
        hold->had_primary = true;
        hold->lost_ms = 0;
    } else if (hold->had_primary && (has_ended || ha->cluster.phase != CLUSTER_SERVING)) {
        hold->had_primary = false;
        hold->lost_ms = ha->now_ms;
    }
    if (time_since(ha->now_ms, hold->lost_ms) >= ha->settings.hold_after_crash_ms) {
        hold->lost_ms = 0;
    }
}

void hold_tick(struct ha *ha)
{
    struct ha_hold *hold = &ha->hold;
    const struct ha_status *primary = hold_find_primary(ha);
    /* If the primary is lost, its grant is revoked by then. Otherwise this node is cut off. */
    const bool is_silent = ha->cluster.phase == CLUSTER_SERVING &&
                           ha_silent_ms(ha, cluster_grantee(&ha->cluster)) >= 2 * ha_ttl(ha);

    if (!ha->settings.has_pooler) {
        hold->since_ms = 0;
        return;
    }
    watch_for_loss(ha, primary);
    if (primary != NULL && primary->hold != 0 && primary->hold != hold->id) {
        hold->id = primary->hold;
        hold->since_ms = hold->since_ms == 0 ? ha->now_ms : hold->since_ms;
        hold->is_done = false;
    } else if (
        (primary != NULL && primary->hold == 0) || is_silent ||
        time_since(ha->now_ms, hold->since_ms) >= HOLD_MOST_MS) {
        hold->since_ms = 0;
    }
}

void ha_pooler(const struct ha *ha, struct ha_pooler *pooler)
{
    const struct ha_hold *hold = &ha->hold;

    *pooler = (struct ha_pooler){
        .holds = hold->since_ms != 0 || hold->lost_ms != 0,
        .is_after_crash = hold->lost_ms != 0,
        .is_awaited = hold->since_ms != 0 && !hold->is_done,
    };
    if (hold_find_primary(ha) != NULL) {
        pooler->primary = cluster_find(&ha->cluster, cluster_grantee(&ha->cluster));
    }
}

bool ha_primary_stops_soon(const struct ha *ha)
{
    const struct ha_status *primary = hold_find_primary(ha);

    /* The last word of a primary that is lost in the middle would stand for ever. */
    return primary != NULL && primary->hold != 0 && !ha_is_granted(ha) &&
           ha_fresh_status(ha, cluster_grantee(&ha->cluster)) != NULL;
}
