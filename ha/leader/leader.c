/*
 * What the Raft leader does for a change of primary. Every step is decided from the applied
 * state and the members' newest reports alone, so that any later leader goes on where this
 * one stopped; a step proposed twice is void the second time.
 */
#include "ha/leader/leader.h"
#include "base/assert.h"
#include "base/text.h"

void leader_say_no_grant(struct ha *ha, const char *reason)
{
    if (!text_equal(ha->leader.no_grant_reason, reason)) {
        text_copy_cut(ha->leader.no_grant_reason, sizeof ha->leader.no_grant_reason, reason);
        if (reason[0] != '\0') {
            ha_note(ha, HA_NOTE_NO_CANDIDATE, ha->cluster.epoch, 0, "%s", reason);
        }
    }
}

/* `end`: of the WAL of a primary that was shut down; NULL: it was not. */
static void revoke(struct ha *ha, const char *reason, const struct pg_position *end)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);
    struct command command = {.kind = COMMAND_REVOKE, .epoch = cluster_next_epoch(&ha->cluster)};

    ASSERT(ha->cluster.phase != CLUSTER_REVOKED && reason[0] != '\0');
    if (ha->cluster.phase == CLUSTER_SERVING && ha->cluster.pause_index != 0 &&
        !pause_is_overruled(ha)) {
        return; /* Rule 27. */
    }
    if (served != NULL) {
        command.parent = served->epoch;
        command.position.lsn = ha_flushed_lsn(ha, served->node, served->epoch);
    }
    if (end != NULL) {
        command.fenced = true;
        command.position = *end;
    }
    text_copy_short(command.reason, sizeof command.reason, reason);
    if (leader_propose(ha, &command) && ha->leader.suspected_epoch != ha->cluster.epoch) {
        const struct ha_status *old = ha_known_status(ha, ha->cluster.last.node);
        const bool has_left = old != NULL && old->leaving && old->stopped.planned &&
                              old->stopped.epoch == ha->cluster.epoch;

        ha->leader.suspected_epoch = ha->cluster.epoch;
        ha_note(
            ha, has_left ? HA_NOTE_PRIMARY_LEFT : HA_NOTE_REVOKING, command.epoch,
            ha->cluster.last.node, "%s", reason);
    }
}

void leader_revoke(struct ha *ha, const char *reason)
{
    revoke(ha, reason, NULL);
}

void leader_record_shutdown(struct ha *ha, struct pg_position end)
{
    revoke(ha, "the primary's daemon was stopped", &end);
}

bool leader_stopped_as_planned(const struct ha *ha)
{
    const struct ha_status *grantee = ha_fresh_status(ha, ha->cluster.last.node);

    return grantee != NULL && grantee->stopped.epoch == ha->cluster.epoch &&
           grantee->stopped.planned;
}

/* A grantee that had a lease and nothing older beside it, or a proof. Else nobody knows what its
 * end is worth (rule 11). */
bool leader_may_hand_over(const struct ha *ha)
{
    const struct cluster_grant *last = &ha->cluster.last;

    return last->epoch == 0 || last->served || last->fenced;
}

bool leader_hopeless_in_place(const struct ha *ha, const struct ha_stopped *stopped)
{
    struct choose_input input;

    if (ha->cluster.last.epoch == 0 || leader_why_stay(ha, 0) != NULL ||
        (leader_why_unfit(ha) == NULL && !leader_start_takes_too_long(ha, stopped))) {
        return false;
    }
    candidates_find(ha, CHOOSE_STOPPED, &input);
    for (uint32_t i = 0; i < input.count; i++) {
        if (candidates_may_complete(&input, &input.candidates[i]) &&
            choose_lag(&input, &input.candidates[i]) <= ha->dynamic.maximum_lag_bytes) {
            return true;
        }
    }
    return false;
}

void leader_tick(struct ha *ha)
{
    if (ha_must_ask_members(ha)) {
        char reason[HA_WHY_SIZE];

        alone_explain_asking(ha, reason, sizeof reason);
        leader_say_no_grant(ha, reason);
    }
    if (!ha_settled(ha)) {
        return;
    }
    switch (ha->cluster.phase) {
    case CLUSTER_NONE:
        first_epoch_tick(ha);
        return;
    case CLUSTER_REVOKED:
        next_primary_tick(ha);
        return;
    case CLUSTER_GRANTED:
    case CLUSTER_SERVING:
        watch_primary_tick(ha);
        return;
    }
    UNREACHABLE();
}
