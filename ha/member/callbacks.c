/*
 * When the scripts of the user hear of a start, a stop or another role.
 *
 * To them a freeze is a stop and a thaw is a start: a script that moves an address must give it up
 * before the successor takes it, and a frozen server may be killed much later.
 */
#include "ha/member/member.h"

enum ha_member_role member_role_now(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    if (ha->settings.witness) {
        return HA_ROLE_WITNESS;
    }
    if (facts->data == PG_DATA_EMPTY || facts->data == PG_DATA_UNKNOWN ||
        facts->data == PG_DATA_PARTIAL) {
        return HA_ROLE_UNINITIALIZED;
    }
    if (ha->action.kind == PG_ACTION_PROMOTE) {
        return HA_ROLE_PROMOTED;
    }
    if (facts->run == PG_RUN_UP && facts->writable_start && !facts->in_recovery) {
        return HA_ROLE_PRIMARY;
    }
    if (ha->cluster.last.standby && ha_is_granted(ha)) {
        return HA_ROLE_STANDBY_LEADER;
    }
    if (facts->run == PG_RUN_STOPPED && ha->cluster.last.node == ha->self) {
        return HA_ROLE_DEMOTED;
    }
    return HA_ROLE_REPLICA;
}

/*
 * A server that crashed is started again where it is, and its start is told; but whoever holds an
 * address must let it go when the grant goes to another node meanwhile.
 */
static bool is_stop_to_tell(const struct ha *ha)
{
    const bool stays =
        ha->facts.crashed && (ha_is_mine(ha) || ha->callbacks.role != HA_ROLE_PRIMARY);

    return ha->callbacks.start_id != 0 &&
           (ha->facts.freeze.is_frozen || (ha->facts.run == PG_RUN_STOPPED && !stays));
}

/* A restart is told as one event. Until it has stopped the server, that one may still be frozen. */
static bool is_within_restart(const struct ha *ha)
{
    return ha->restart.wanted && !ha->facts.freeze.is_frozen &&
           !(ha->facts.run == PG_RUN_UP && ha->facts.start_id == ha->restart.start_id);
}

void callbacks_tick(struct ha *ha)
{
    const enum ha_member_role role = member_role_now(ha);
    const bool up = ha->facts.run == PG_RUN_UP && ha->facts.sql_ok && !ha->facts.freeze.is_frozen;
    /* A primary that is taken over: by its role it is none before it is granted, and whoever
     * moves an address must not hear of a replica meanwhile. */
    const bool undecided =
        up && !ha->facts.in_recovery &&
        (!ha->facts.writable_start || (role == HA_ROLE_PROMOTED && ha->callbacks.start_id == 0));

    if (ha->update->callback != PG_CALLBACK_NONE || is_within_restart(ha) || undecided) {
        return;
    }
    if (is_stop_to_tell(ha)) {
        const bool is_demoted = ha->facts.crashed && ha->callbacks.role == HA_ROLE_PRIMARY;

        /* Nobody stopped a primary that crashed: what a script has to hear is that it is none. */
        ha->callbacks.start_id = 0;
        ha->update->callback = is_demoted ? PG_CALLBACK_ROLE_CHANGE : PG_CALLBACK_STOP;
        ha->update->callback_role = ha_role_name(is_demoted ? HA_ROLE_DEMOTED : ha->callbacks.role);
        return;
    }
    if (up && ha->callbacks.start_id != ha->facts.start_id) {
        const bool changed = ha->callbacks.role != HA_ROLE_UNINITIALIZED &&
                             ha->callbacks.role != role && ha->callbacks.role != HA_ROLE_DEMOTED;

        ha->callbacks.start_id = ha->facts.start_id;
        ha->update->callback = changed ? PG_CALLBACK_ROLE_CHANGE : PG_CALLBACK_START;
    } else if (
        up && ha->callbacks.role != role &&
        (role == HA_ROLE_PRIMARY || role == HA_ROLE_REPLICA || role == HA_ROLE_STANDBY_LEADER)) {
        ha->update->callback = PG_CALLBACK_ROLE_CHANGE;
    } else {
        return;
    }
    ha->callbacks.role = role;
    ha->update->callback_role = ha_role_name(role);
}
