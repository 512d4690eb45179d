/*
 * New logins wait while the primary changes, so that none of them is refused. They wait at the
 * floating address of this node, or in a load balancer that asks for it. daemon/hold_logins_uv.c
 * does that work, and this file says when.
 *
 * A planned stop goes through these steps, while the open sessions go on:
 *
 *   1. Logins at PgBouncer's port wait. One that came during the PAUSE would be lost with the
 *      address.
 *   2. The PgBouncers hold their clients back (hold.c). That can take seconds, so PostgreSQL's own
 *      port is still open.
 *   3. Logins at PostgreSQL's port wait, and those that are under way come to their end.
 *
 * After a crash both ports wait at once. A few logins go on as soon as the next primary has the
 * address, and a crowd lets its replicas go first (crowd.h). All of this is in the memory of one
 * daemon, and no other node depends on it.
 */
#include "base/time.h"
#include "ha/crowd.h"
#include "ha/member/member.h"

/* A stop goes on after this time, even if the daemon has not said that the logins wait. */
#define QUIET_MOST_MS UINT64_C(2500)

static bool serves(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    return ha->cluster.phase == CLUSTER_SERVING && ha_is_granted(ha) && facts->run == PG_RUN_UP &&
           facts->writable_start && facts->start_epoch == ha->cluster.epoch &&
           !facts->is_crashing && ha->grant.stopping_epoch != ha->cluster.epoch;
}

/* Without a successor or a restart in sight, a login that waits would only get its error later. */
static bool is_primary_in_sight(const struct ha *ha)
{
    if (ha_is_changing_kind(ha)) {
        return false;
    }
    return !ha->leaving || (!ha->leaves_at_once && ha->grant.successor_epoch == ha->cluster.epoch &&
                            ha->grant.successor != 0 && ha_stays(ha, ha->grant.successor));
}

static void hold_port(struct ha *ha, enum ha_port port)
{
    ha->logins.epoch = ha->cluster.epoch;
    if (ha->logins.since_ms[port] == 0) {
        ha->logins.since_ms[port] = ha->now_ms;
    }
}

bool logins_hold(struct ha *ha, enum ha_port port)
{
    const struct ha_logins *logins = &ha->logins;

    if (!ha->settings.awaits_logins || !is_primary_in_sight(ha)) {
        return true;
    }
    if (logins->epoch != ha->cluster.epoch) {
        logins_let_go(ha); /* What is left of an earlier loss. */
    }
    hold_port(ha, port);
    return logins->is_quiet[port] ||
           time_since(ha->now_ms, logins->since_ms[port]) >= QUIET_MOST_MS;
}

bool logins_precede_stop(const struct ha *ha)
{
    return ha->logins.since_ms[HA_PORT_POOLER] != 0 && ha->logins.lost_ms == 0;
}

bool logins_delay_stop(const struct ha *ha)
{
    return logins_precede_stop(ha) &&
           (ha->logins.since_ms[HA_PORT_SERVER] != 0 || !hold_is_asked(ha));
}

void logins_let_go(struct ha *ha)
{
    ha->logins = (struct ha_logins){.has_served = ha->logins.has_served};
}

void logins_quiet(struct ha *ha, enum ha_port port)
{
    ha->logins.is_quiet[port] = ha->logins.since_ms[port] != 0;
}

bool logins_need_daemon(const struct ha *ha)
{
    return ha->settings.holds_logins && ha->logins.lost_ms != 0;
}

bool logins_keep_balancers_off(const struct ha *ha)
{
    return ha->logins.since_ms[HA_PORT_SERVER] != 0 && ha->logins.epoch == ha->cluster.epoch;
}

/* A primary that has lost its lease sees no successor, and in a pause nobody starts one. */
static bool is_replaced_soon(const struct ha *ha)
{
    const bool is_asked = ha->grant.stopping_epoch == ha->cluster.epoch;
    const bool has_ended = ha->facts.run != PG_RUN_UP || ha->facts.is_crashing;

    return ha->settings.awaits_logins && is_primary_in_sight(ha) &&
           (is_asked || (has_ended && grantee_has_lease(ha) && !ha->dynamic.pause));
}

/* A login that went on before the next primary has the address would find nobody. */
static bool has_address(const struct ha_status *primary)
{
    return primary->clients.vip[0] == '\0' || primary->clients.vip_here[0] != '\0';
}

static void await_primary(struct ha *ha)
{
    const uint64_t node = cluster_grantee(&ha->cluster);
    const struct ha_status *primary = hold_find_primary(ha);
    const bool is_back = primary != NULL && has_address(primary) &&
                         (node == ha->self ? serves(ha) : primary->run == PG_RUN_UP);
    const bool yields = ha->logins.are_many && crowd_is_to_wait(ha, ha->now_ms);

    if ((is_back && !yields) || time_since(ha->now_ms, ha->logins.lost_ms) >= HA_LOGINS_WAIT_MS) {
        logins_let_go(ha);
        ha->logins.have_left = is_back && node != ha->self;
    }
}

/* The three steps before a stop take no longer than this. */
static uint64_t find_steps_ms(const struct ha *ha)
{
    return 2 * QUIET_MOST_MS + ha->settings.hold_patience_ms;
}

/* Something else keeps the stop from beginning, and meanwhile this primary can serve. */
static bool is_stop_overdue(const struct ha *ha)
{
    return time_since(ha->now_ms, ha->logins.since_ms[HA_PORT_POOLER]) >=
           find_steps_ms(ha) + QUIET_MOST_MS;
}

void logins_tick(struct ha *ha)
{
    struct ha_logins *logins = &ha->logins;
    const bool has_served = logins->has_served;

    logins->has_served = serves(ha);
    if (has_served && !logins->has_served && is_replaced_soon(ha)) {
        hold_port(ha, HA_PORT_POOLER);
        hold_port(ha, HA_PORT_SERVER);
        logins->lost_ms = ha->now_ms;
    } else if (logins->lost_ms != 0) {
        await_primary(ha);
    } else if (logins_precede_stop(ha) && (!logins->has_served || is_stop_overdue(ha))) {
        logins_let_go(ha);
    }
}

void ha_waiting_logins(const struct ha *ha, struct ha_waiting_logins *waiting)
{
    const struct ha_logins *logins = &ha->logins;
    const uint64_t steps_ms[HA_PORTS] = {
        [HA_PORT_POOLER] = find_steps_ms(ha),
        [HA_PORT_SERVER] = QUIET_MOST_MS,
    };

    *waiting = (struct ha_waiting_logins){.have_left = logins->have_left};
    for (uint32_t port = 0; port < HA_PORTS; port++) {
        waiting->ports[port] = (struct ha_waiting_port){
            .since_ms = logins->since_ms[port],
            .most_ms = HA_LOGINS_WAIT_MS + (logins->lost_ms == 0 ? steps_ms[port] : 0),
            .is_awaited =
                logins->since_ms[port] != 0 && logins->lost_ms == 0 && !logins->is_quiet[port],
        };
    }
}
