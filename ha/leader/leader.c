/*
 * What the Raft leader does for a change of primary. Every step is decided from the applied
 * state and the members' newest reports alone, so that any later leader goes on where this
 * one stopped; a step proposed twice is void the second time.
 */
#include "ha/leader/leader.h"
#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"

#define REPLAY_BYTES_PER_MS 20000 /* Of crash recovery on a slow disk: 20 MB/s. */
#define START_LEAST_MS      2000  /* Even if nothing is started in place. */

/*
 * As the replicated state has it: a member that is down has said it before. A node that has joined
 * and said nothing yet gets no vote before it does (upkeep.c). What is in use goes on, even if a
 * member has gone back to an older version: it does not understand the state either way.
 */
static bool all_have_level(const struct ha *ha, uint32_t needed)
{
    const bool is_in_use = needed <= cluster_level_in_use(&ha->cluster);

    for (uint32_t i = 0; i < ha->raft.member_count && !is_in_use; i++) {
        const struct ha_raft_member *one = &ha->raft.members[i];
        const struct cluster_member *member = cluster_find(&ha->cluster, one->id);

        if (member == NULL ? one->voter : member->level < needed) {
            return false;
        }
    }
    return true;
}

bool leader_all_know(const struct ha *ha, enum command_kind kind)
{
    return all_have_level(ha, command_level(kind));
}

bool leader_all_know_standby(const struct ha *ha)
{
    return all_have_level(ha, CLUSTER_LEVEL_STANDBY);
}

bool leader_propose(struct ha *ha, const struct command *command)
{
    const uint64_t key = command->epoch != 0 ? command->epoch : command->node;
    const uint64_t at_ms = ha->proposed[command->kind].at_ms;

    ASSERT(ha->raft.leader && ha_settled(ha));
    ASSERT(command->kind > COMMAND_NONE && command->kind < COMMAND_KINDS);
    if ((at_ms != 0 && ha->proposed[command->kind].key == key &&
         time_since(ha->now_ms, at_ms) < HA_PROPOSE_AGAIN_MS) ||
        ha->update->proposal_count == HA_PROPOSALS_MAX || !leader_all_know(ha, command->kind) ||
        (command->standby && !leader_all_know_standby(ha))) {
        return false;
    }
    ha->proposed[command->kind].key = key;
    ha->proposed[command->kind].at_ms = ha->now_ms;
    ha->proposals[ha->update->proposal_count] = *command;
    ha->proposals[ha->update->proposal_count].wall_ms = ha->wall_ms;
    ha->update->proposal_count++;
    return true;
}

void leader_say_no_grant(struct ha *ha, const char *reason)
{
    if (!text_equal(ha->no_grant_reason, reason)) {
        text_copy_cut(ha->no_grant_reason, sizeof ha->no_grant_reason, reason);
        if (reason[0] != '\0') {
            ha_note(ha, HA_NOTE_NO_CANDIDATE, ha->cluster.epoch, 0, "%s", reason);
        }
    }
}

void leader_revoke(struct ha *ha, const char *reason)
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
    text_copy_cut(command.reason, sizeof command.reason, reason);
    if (leader_propose(ha, &command) && ha->suspected_epoch != ha->cluster.epoch) {
        ha->suspected_epoch = ha->cluster.epoch;
        ha_note(ha, HA_NOTE_REVOKING, command.epoch, ha->cluster.last.node, "%s", reason);
    }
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

uint64_t leader_time_to_start(const struct ha *ha)
{
    return u64_max(ha->dynamic.primary_start_timeout_ms, START_LEAST_MS);
}

const char *leader_why_unfit(const struct ha *ha)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct ha_status *status = ha_known_status(ha, last->node);

    return last->epoch != 0 && status != NULL && status->unfit_epoch == last->epoch
               ? status->why_unfit
               : NULL;
}

static bool takes_too_long(const struct ha *ha, const struct ha_stopped *stopped)
{
    return stopped->epoch == ha->cluster.last.epoch && stopped->end_final &&
           stopped->redo_bytes / REPLAY_BYTES_PER_MS > leader_time_to_start(ha);
}

/* True if the settings allow a start on the same node, and its recovery fits into that time. */
static bool may_start_in_place(const struct ha *ha, const struct ha_stopped *stopped)
{
    return ha->dynamic.keeps_primary ||
           (ha->dynamic.primary_start_timeout_ms > 0 && !takes_too_long(ha, stopped));
}

static const char *describe_stay(enum ha_stay stay)
{
    static const char *const texts[] = {
#define X(code, text) [HA_STAY_##code] = (text),
        HA_STAY_MAP(X)
#undef X
    };

    ASSERT(stay <= HA_STAY_UNKNOWN);
    return stay == HA_STAY_NO_REASON ? NULL : texts[stay];
}

const char *leader_why_stay(const struct ha *ha, uint64_t successor)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct ha_status *old = ha_known_status(ha, last->node);

    /* Whoever has asked for another primary has chosen what that costs. */
    if (old == NULL || old->stopped.epoch != last->epoch || request_is_due(ha) ||
        !may_start_in_place(ha, &old->stopped)) {
        return NULL;
    }
    if (old->stopped.stay == HA_STAY_NO_REASON && successor != 0 &&
        ha_known_status(ha, successor)->slots_unready && leader_why_unfit(ha) == NULL) {
        return describe_stay(HA_STAY_SLOT);
    }
    return describe_stay(old->stopped.stay);
}

bool leader_hopeless_in_place(const struct ha *ha, const struct ha_stopped *stopped)
{
    struct choose_input input;

    if (ha->cluster.last.epoch == 0 || leader_why_stay(ha, 0) != NULL ||
        (leader_why_unfit(ha) == NULL && !takes_too_long(ha, stopped))) {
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
