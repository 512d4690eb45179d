/*
 * How the daemon ends in order: another node takes over what this one has, the primary releases it,
 * and PostgreSQL stops.
 */
#include "ha/leave.h"

#include "base/number.h"
#include "base/time.h"
#include "ha/member/member.h"

#define PATIENCE_MS 20000
#define LEADER_MS   2000
#define HANDOVER_MS 3000 /* PostgreSQL is stopped, and nobody takes over. */
#define RELEASE_MS  5000
#define LINGER_MS   3000 /* A playbook or a UPS has told all nodes to stop by then. */

/* For a primary that is being stopped too: its checkpoint, and then its stop. */
#define SHUTDOWN_MS (HA_PREPARE_STOP_MS + 60000)

/* `timeout`, and the first process of a container, may deliver one signal twice. */
#define ECHO_MS 100

void leave_ask(struct ha *ha)
{
    if (!ha->leaving) {
        ha->leaving = true;
        ha->leaving_ms = ha->now_ms;
        ha_note(ha, HA_NOTE_LEAVING, ha->cluster.epoch, ha->self, "stop requested");
    }
    ha->leaves_at_once = ha->leaves_at_once || time_since(ha->now_ms, ha->leaving_ms) >= ECHO_MS;
}

bool leave_lingers(const struct ha *ha)
{
    return ha->leaving && time_since(ha->now_ms, ha->leaving_ms) < LINGER_MS &&
           ha_knows_all_voters(ha);
}

/* Its successor would be alone. If that one were stopped a moment later, no other node would have
 * its last WAL. Nor does it stop while votes move, because then the next start needs one state. */
bool leave_serves_on(const struct ha *ha)
{
    const uint32_t members = ha_count_whole(ha);
    uint32_t staying = 0;

    if (!leave_lingers(ha)) {
        return false;
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];

        staying += ha_votes_when_whole(ha, member) && ha_stays(ha, member->id);
    }
    return (staying * 2 <= members && ha_some_server_stays(ha, ha->self)) ||
           (ha_count_voters(ha) > 1 && ha_count_voters(ha) < members);
}

bool leave_keeps_streaming(const struct ha *ha)
{
    return ha->leave.asked_ms != 0 && !ha->leave.may_go && ha->facts.run == PG_RUN_UP;
}

static bool has_handed_over(const struct ha *ha)
{
    return !ha_is_granted(ha) || ha->cluster.last.standby;
}

static bool takes_too_long(const struct ha *ha)
{
    const bool is_prepared = ha->action.kind == PG_ACTION_PREPARE_STOP ||
                             ha->action.kind == PG_ACTION_CALL_OFF || hold_is_asked(ha) ||
                             logins_precede_stop(ha);

    return time_since(ha->now_ms, u64_max(ha->leaving_ms, ha->leave.held_ms)) >
           PATIENCE_MS + (is_prepared ? HA_PREPARE_STOP_MS : 0);
}

/* True if this node and the voters that it hears are a majority, and it is not the only one. A
 * daemon that has just started hears a leader before it has got any status. */
static bool hears_other_voters(const struct ha *ha)
{
    uint32_t heard = 0;
    bool hears_another = false;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];

        if (member->voter && ha_is_connected(ha, member->id)) {
            heard++;
            hears_another = hears_another || member->id != ha->self;
        }
    }
    return (hears_another && heard * 2 > ha_count_voters(ha)) ||
           (ha->raft.leader_id != 0 && ha->raft.leader_id != ha->self);
}

static bool is_shut_down(const struct ha *ha)
{
    return ha->cluster.phase == CLUSTER_REVOKED && !ha_some_server_stays(ha, ha->self) &&
           cluster_was_shut_down(&ha->cluster);
}

/* The only voter has handed over, and its successor gets its vote from it. */
static bool owes_vote(const struct ha *ha)
{
    const uint64_t grantee = cluster_grantee(&ha->cluster);

    return ha_is_alone(ha) && grantee != 0 && grantee != ha->self && ha_is_connected(ha, grantee);
}

/* Leadership is worth a moment: without a leader nothing is decided for an election time. */
static bool leads_others(const struct ha *ha)
{
    return ha->raft.leader && ha_count_voters(ha) > 1 && !is_shut_down(ha) &&
           time_since(ha->now_ms, u64_max(ha->leaving_ms, ha->facts.stopped_since_ms)) < LEADER_MS;
}

/* Clients wait on this node for the next primary, and only this daemon lets them go on. */
static bool keeps_clients_waiting(const struct ha *ha)
{
    return ha->hold.since_ms != 0 || logins_need_daemon(ha);
}

/* True if the daemon has done all that it has to do for its PostgreSQL. */
static bool wind_down(struct ha *ha)
{
    const bool handed_over = has_handed_over(ha);
    const bool too_long = takes_too_long(ha);

    if (ha->settings.witness || !ha->facts_known) {
        return true;
    }
    if (ha->action.kind != PG_ACTION_NONE && !too_long) {
        return false;
    }
    if (pause_stands(ha)) { /* PostgreSQL goes on without us. */
        return handed_over || ha->facts.run != PG_RUN_UP || pause_is_free(ha) || too_long;
    }
    if (ha->facts.run == PG_RUN_STOPPED) {
        return ha->raft.member_count <= 1 ||
               time_since(ha->now_ms, ha->facts.stopped_since_ms) >= HANDOVER_MS ||
               ((handed_over || ha->cluster.phase == CLUSTER_NONE) && !leads_others(ha) &&
                !keeps_clients_waiting(ha));
    }
    if ((handed_over || too_long) && ha->action.kind != PG_ACTION_STOP &&
        ha->update->action == NULL) {
        if (!handed_over && ha->cluster.phase == CLUSTER_GRANTED) {
            postgres_give_up_grant(ha, ha->cluster.epoch, "its daemon is being stopped");
        }
        action_start(
            ha, (struct pg_action){.kind = PG_ACTION_STOP, .stop = PG_STOP_FAST},
            "the daemon is being stopped");
    }
    return false;
}

/* True if another node serves, or is about to. A learner asks too, because it may be getting its
 * vote at this moment. In a pause the primary needs no majority. */
static bool may_be_released(const struct ha *ha)
{
    const struct ha_status *leader = ha_fresh_status(ha, ha->raft.leader_id);
    const bool nobody_can = ha->cluster.phase == CLUSTER_REVOKED && leader != NULL &&
                            leader->no_grant_reason[0] != '\0';

    return ha->raft.member && ha->cluster.phase != CLUSTER_NONE && !nobody_can &&
           !pause_stands(ha) && ha_knows_all_voters(ha) && !is_shut_down(ha) &&
           (hears_other_voters(ha) || owes_vote(ha));
}

/* A primary that leaves too needs this vote until it has stopped. */
static bool is_held(const struct ha *ha)
{
    const uint64_t primary = cluster_grantee(&ha->cluster);

    return leave_lingers(ha) ||
           (primary != ha->self && ha_is_connected(ha, primary) && !ha_stays(ha, primary) &&
            time_since(ha->now_ms, ha->leave.asked_ms) < SHUTDOWN_MS);
}

/* A node that takes over needs this vote until it serves, so that time does not count. On slow
 * disks the leadership and the votes move for seconds, so each of these steps counts as progress.
 */
static bool waits_in_vain(const struct ha *ha)
{
    const uint64_t since_ms =
        u64_max(ha->leave.held_ms, u64_max(ha->log.phase_since_ms, ha->log.raft_entry_ms));

    return time_since(ha->now_ms, ha->leave.held_ms) >= PATIENCE_MS ||
           (ha->cluster.phase != CLUSTER_GRANTED && time_since(ha->now_ms, since_ms) >= RELEASE_MS);
}

void leave_plan(struct ha *ha)
{
    struct ha_leave *leave = &ha->leave;

    if (!has_handed_over(ha) && !wind_down(ha)) {
        *leave = (struct ha_leave){.asked_ms = 0};
        return;
    }
    if (leave->asked_ms == 0 || (!leave->may_go && is_held(ha))) {
        leave->asked_ms = leave->asked_ms == 0 ? ha->now_ms : leave->asked_ms;
        leave->held_ms = ha->now_ms;
    }
    if (!leave->may_go && !may_be_released(ha)) {
        leave->may_go = true;
    } else if (!leave->may_go && waits_in_vain(ha)) {
        ha_note(
            ha, HA_NOTE_LEAVING, ha->cluster.epoch, ha->self,
            "no primary released this node in time, so it keeps its vote while it is down");
        leave->may_go = true;
    }
    /* Its next daemon is to know whether it has a vote. */
    ha->update->left = leave->may_go && wind_down(ha) &&
                       (ha->log.durable_index >= ha->log.appended_index || waits_in_vain(ha));
}

void leave_take_release(struct ha *ha, const struct ha_message *message)
{
    if (ha->leave.asked_ms == 0 || ha->leave.may_go ||
        message->round.start_id != ha->settings.start_id) {
        return;
    }
    ha->leave.may_go = true;
    ha_note(
        ha, HA_NOTE_LEAVING, ha->cluster.epoch, message->from,
        "\"%s\" has a majority without this node", ha_name(ha, message->from));
}
