/*
 * The words for states and roles. They are Patroni's, and scripts match them.
 */
#include "base/assert.h"
#include "ha/report/view.h"

const char *ha_state_name(enum ha_member_state state)
{
    switch (state) {
    case HA_STATE_INITDB:
        return "initializing new cluster";
    case HA_STATE_INITDB_FAILED:
        return "initdb failed";
    case HA_STATE_CUSTOM_BOOTSTRAP:
        return "running custom bootstrap script";
    case HA_STATE_CUSTOM_BOOTSTRAP_FAILED:
        return "custom bootstrap failed";
    case HA_STATE_CREATING_REPLICA:
        return "creating replica";
    case HA_STATE_RUNNING:
        return "running";
    case HA_STATE_STARTING:
        return "starting";
    case HA_STATE_CUSTOM_BOOTSTRAP_STARTING:
        return "starting after custom bootstrap";
    case HA_STATE_START_FAILED:
        return "start failed";
    case HA_STATE_RESTARTING:
        return "restarting";
    case HA_STATE_RESTART_FAILED:
        return "restart failed";
    case HA_STATE_STOPPING:
        return "stopping";
    case HA_STATE_STOPPED:
        return "stopped";
    case HA_STATE_STOP_FAILED:
        return "stop failed";
    case HA_STATE_CRASHED:
        return "crashed";
    case HA_STATE_SUSPENDED:
        return "suspended";
    case HA_STATE_UNKNOWN:
        return "unknown";
    }
    UNREACHABLE();
}

const char *ha_role_name(enum ha_member_role role)
{
    switch (role) {
    case HA_ROLE_UNINITIALIZED:
        return "uninitialized";
    case HA_ROLE_REPLICA:
        return "replica";
    case HA_ROLE_PROMOTED:
        return "promoted";
    case HA_ROLE_PRIMARY:
        return "primary";
    case HA_ROLE_DEMOTED:
        return "demoted";
    case HA_ROLE_WITNESS:
        return "witness";
    case HA_ROLE_STANDBY_LEADER:
        return "standby_leader";
    case HA_ROLE_UNKNOWN:
        return "unknown";
    }
    UNREACHABLE();
}
