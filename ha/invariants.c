/*
 * Statements that are true at the end of every step. They are about our own code only: nothing that
 * a peer, a disk or PostgreSQL has said is asserted here. The simulator checks them in every state
 * that it reaches. If one of them is false, the node stops at once, before it can do harm.
 */
#include "base/assert.h"
#include "base/time.h"
#include "ha/ha_impl.h"

static void check_log(const struct ha *ha)
{
    const struct cluster *cluster = &ha->cluster;

    ASSERT(ha->log.tail_count <= HA_TAIL_MAX);
    ASSERT(ha->log.tail_count == 0 || ha->log.tail[0].index > ha->log.applied_index);
    ASSERT(ha->log.phase_index <= ha->log.applied_index);
    ASSERT(ha->log.serving_index <= ha->log.applied_index);
    ASSERT(ha_log_epoch(ha) >= cluster->epoch);
    ASSERT(ha_ttl(ha) > 0 && ha_ttl(ha) <= cluster_ttl_max(cluster));

    /* Epochs only grow, and what is applied stays so. */
    ASSERT(cluster->epoch >= ha->before.epoch);
    ASSERT(cluster->last.epoch >= ha->before.last_epoch);
    ASSERT(ha->log.applied_index >= ha->before.applied_index);
    ASSERT(cluster->epoch > ha->before.epoch || cluster->phase >= ha->before.phase);
}

/* The lease of a holder is for a grant of its own that it has applied. */
static void check_lease(const struct ha *ha)
{
    const struct lease_holder *holder = &ha->holder;
    const struct cluster_grant *last = &ha->cluster.last;

    ASSERT(holder->start_id == ha->settings.start_id);
    ASSERT(holder->epoch <= last->epoch);
    ASSERT(holder->epoch == 0 || holder->epoch != last->epoch || last->node == ha->self);
    ASSERT(
        holder->epoch == 0 || holder->epoch != last->epoch ||
        (holder->grant_term == last->grant_term && holder->grant_index == last->grant_index));
    ASSERT(holder->epoch != 0 || holder->expires_ms == 0);
    ASSERT((holder->completed_number == 0) == (holder->expires_ms == 0));
    ASSERT(holder->completed_number <= holder->number);
    ASSERT(holder->completed_sent_ms <= ha->now_ms);
    ASSERT(!ha->rounds.lease_was_running || holder->expires_ms != 0);
    ASSERT(ha->voter.count <= CLUSTER_MEMBERS_MAX);
    ASSERT(ha->voter.start_ms <= ha->now_ms);
}

/* What this node has said of itself belongs to epochs that are in its log. */
static void check_reports(const struct ha *ha)
{
    const uint64_t epoch = ha->cluster.epoch;

    ASSERT(ha->pledged.epoch <= epoch); /* A pledge is never above the log. */
    ASSERT(ha->grant.ready_epoch <= ha->cluster.last.epoch);
    ASSERT(ha->stopped.epoch <= ha->cluster.last.epoch);
    ASSERT(!ha->stopped.end_final || ha->stopped.end.lsn != 0);
    ASSERT(ha->stopped.epoch == 0 || ha->stopped.epoch != epoch || ha->cluster.last.served);
    ASSERT(
        ha->done.followed_epoch <= epoch && ha->done.cut_epoch <= epoch &&
        ha->done.rewound_epoch <= epoch);
    ASSERT(ha->grant.failed_epoch <= epoch && ha->grant.refused_epoch <= epoch);
    ASSERT(
        (ha->grant.failed_in_a_row != 0) ==
        (ha->grant.failed_epoch != 0 || ha->grant.refused_epoch != 0));
    ASSERT(ha->grant.stopping_epoch <= ha->cluster.last.epoch && ha->done.prepared_epoch <= epoch);
    ASSERT(!ha->settings.witness || (ha->pledged.epoch == 0 && ha->grant.ready_epoch == 0));
    ASSERT(ha->pause.guarded_epoch <= ha->cluster.last.epoch);
    /* Rule 11: that a standby leader serves tells that nothing older runs. */
    ASSERT(
        !ha->cluster.last.standby || ha->cluster.phase != CLUSTER_GRANTED ||
        ha->grant.ready_epoch != epoch ||
        (ha->holder.epoch == epoch && ha->holder.completed_number != 0));
}

static bool makes_writable(const struct pg_action *action)
{
    return action->kind == PG_ACTION_START_PRIMARY || action->kind == PG_ACTION_PROMOTE;
}

/* One action at a time, and a writable start only in the one case in which it is allowed. */
static void check_action(const struct ha *ha)
{
    const struct pg_action *action = &ha->action;
    const struct ha_update *update = ha->update;

    ASSERT(action->id <= ha->actions.last_id);
    ASSERT(action->kind == PG_ACTION_NONE || action->id == ha->actions.last_id);
    /* A stop may be for a server of an epoch that is still to be applied, after a start. */
    ASSERT(
        action->kind == PG_ACTION_NONE || action->kind == PG_ACTION_STOP ||
        action->epoch <= ha->cluster.epoch);
    ASSERT(action->kind == PG_ACTION_NONE || !ha->settings.witness);
    /* Rule 14: nothing is started under an epoch that was said to be gone. */
    ASSERT(!makes_writable(action) || action->epoch > ha->stopped.epoch);
    ASSERT(update->action == NULL || update->action == action);
    /* Files of a primary name its synchronous standbys. */
    ASSERT(
        update->action == NULL || ha->sync.id != 0 ||
        !(makes_writable(action) || action->kind == PG_ACTION_RELOAD));
    if (update->action != NULL && makes_writable(action)) {
        ASSERT(ha_is_mine(ha) && ha->cluster.phase == CLUSTER_GRANTED);
        ASSERT(!ha->cluster.last.standby);
        ASSERT(action->epoch == ha->cluster.epoch && action->epoch == ha->holder.epoch);
        ASSERT(lease_holder_runs(&ha->holder, ha->now_ms));
        ASSERT(ha->now_ms < action->fence_at_ms && action->fence_at_ms < action->deadline_ms);
        ASSERT(action->deadline_ms <= ha->holder.expires_ms);
    }
    /* Rule 27: what was said of this pause stays true. */
    ASSERT(update->action == NULL || action->kind != PG_ACTION_FREE || !pause_is_guarded(ha));
    if (update->action != NULL && action->kind == PG_ACTION_FOLLOW) {
        ASSERT(action->upstream.epoch == ha->cluster.epoch);
        ASSERT(action->upstream.remote == ha_is_granted(ha));
        ASSERT(!action->upstream.remote || ha->cluster.last.standby);
        ASSERT(
            action->upstream.remote ||
            action->upstream.is_standby ==
                (action->upstream.node != cluster_grantee(&ha->cluster)));
        ASSERT(action->upstream.node != ha->self);
        ASSERT(action->upstream.remote == (action->upstream.node == 0));
    }
}

/* What PostgreSQL was told of synchronous commits. */
static void check_sync(const struct ha *ha)
{
    const struct pg_sync *sync = &ha->sync;
    const struct ha_update *update = ha->update;

    ASSERT(sync->id >= ha->before.sync_id && sync->count <= CLUSTER_MEMBERS_MAX);
    ASSERT(!sync->holds || sync->count == 0); /* A name that no node has. */
    for (uint32_t i = 0; i < sync->count; i++) {
        ASSERT(sync->standbys[i].node != ha->self);
    }
    ASSERT(!update->sync_changed || update->sync.id == sync->id);
    /* Rule 17: the first commits of a new primary follow the rule of its grant. */
    ASSERT(
        update->action == NULL || update->action->kind != PG_ACTION_PROMOTE ||
        !ha->facts.in_recovery || cluster_newest_sync(&ha->cluster) == NULL ||
        sync_is_in_effect(ha));
}

static void check_proposal(const struct ha *ha, const struct command *command)
{
    const struct cluster *cluster = &ha->cluster;

    switch (command->kind) {
    case COMMAND_REVOKE:
        ASSERT(command->epoch == cluster_next_epoch(cluster) && cluster->phase != CLUSTER_REVOKED);
        return;
    case COMMAND_GRANT:
        ASSERT(command->epoch == cluster->epoch && cluster->phase == CLUSTER_REVOKED);
        ASSERT(command->node != 0);
        ASSERT(!command->proven || (!command->fenced && command->sync.wanted > 0)); /* Rule 24. */
        return;
    case COMMAND_SERVING:
        ASSERT(command->epoch == cluster->epoch && cluster->phase == CLUSTER_GRANTED);
        return;
    case COMMAND_HANDOVER:
        ASSERT(
            command->epoch == cluster_next_epoch(cluster) && command->from == cluster->last.node);
        ASSERT(cluster->last.served || cluster->last.fenced);      /* Rule 11. */
        ASSERT(command->fenced == cluster_older_is_over(cluster)); /* Rule 23. */
        ASSERT(command->fenced != command->proven);
        ASSERT(!command->proven || command->sync.wanted > 0); /* Rule 24. */
        return;
    case COMMAND_SYNC_BESIDE:
    case COMMAND_SYNC_ALONE:
        ASSERT(command->epoch == cluster->epoch && cluster->phase != CLUSTER_REVOKED);
        ASSERT(command->sync_version == cluster->sync_version); /* Rule 20. */
        return;
    case COMMAND_OVER:
        ASSERT(command->epoch == cluster->epoch && !cluster_older_is_over(cluster));
        return;
    case COMMAND_PAUSE:
    case COMMAND_RESUME:
        ASSERT(command->epoch == cluster->epoch && cluster->phase == CLUSTER_SERVING);
        ASSERT(command->pause == cluster->pause_index); /* Rule 27. */
        return;
    case COMMAND_NONE:
    case COMMAND_KINDS:
        UNREACHABLE();
    case COMMAND_MEMBER_SET:
    case COMMAND_MEMBER_REMOVE:
    case COMMAND_INIT:
    case COMMAND_REQUEST_SET:
    case COMMAND_REQUEST_CLEAR:
    case COMMAND_CONFIG_SET:
    case COMMAND_TTL_BESIDE:
    case COMMAND_TTL_ALONE:
    case COMMAND_POSITION:
    case COMMAND_RECOVERED:
        return;
    }
    UNREACHABLE();
}

static void check_update(const struct ha *ha)
{
    const struct ha_update *update = ha->update;
    const bool changes_members = update->add_learner != 0 || update->promote_voter != 0 ||
                                 update->demote_voter != 0 || update->remove_member != 0;

    ASSERT(update->message_count <= HA_MESSAGES_MAX && update->reply_count <= HA_REPLIES_MAX);
    ASSERT(update->proposal_count <= HA_PROPOSALS_MAX);
    /* Only the leader decides. */
    ASSERT(ha->raft.leader || update->proposal_count == 0);
    ASSERT(ha->raft.leader || (update->transfer_to == 0 && !changes_members));
    ASSERT(update->transfer_to == 0 || update->transfer_to != ha->self);
    ASSERT(!changes_members || ha->raft.membership_settled);
    for (uint32_t i = 0; i < update->proposal_count; i++) {
        check_proposal(ha, &update->proposals[i]);
    }
    for (uint32_t i = 0; i < update->message_count; i++) {
        ASSERT(update->messages[i].from == ha->self && update->messages[i].to != ha->self);
    }
    if (update->renew) {
        ASSERT(update->guard_epoch == ha->holder.epoch && update->guard_epoch != 0);
        ASSERT(update->deadline_ms == ha->holder.expires_ms);
        ASSERT(update->fence_at_ms < update->deadline_ms);
    }
}

/* Spans are counted from moments that have been. */
static void check_times(const struct ha *ha)
{
    const uint64_t moments_ms[] = {
        ha->start_ms,
        ha->log.phase_since_ms,
        ha->log.granted_ms,
        ha->led_since_ms,
        ha->rounds.seen_ms,
        ha->rounds.heard_ms,
        ha->grant.failed_ms,
        ha->grant.stopping_ms,
        ha->done.prepared_ms,
        ha->leaving_ms,
        ha->leader.majority_ms,
        ha->leader.nobody_ms,
        ha->leader.handover_ms,
        ha->leader.regranted_ms,
        ha->upkeep.transfer_ms,
        ha->upkeep.membership_ms,
        ha->told.sent_ms,
        ha->leader.request_due_ms,
        ha->leader.bootstrap_ms,
        ha->actions.since_ms,
        ha->vm_pause.doubt_ms,
        ha->rounds.served_ms,
        ha->done.no_rewind_ms,
        ha->foreign_ms,
        ha->unguarded_ms,
        ha->unfit.died_ms[0],
        ha->unfit.died_ms[1],
        ha->restart.gone_ms,
        ha->upkeep.position_ms,
        ha->upkeep.ttl_seen_ms,
        ha->admission.refused_ms,
        ha->admission.not_admitted_ms,
        ha->slots_told_ms,
        ha->damage.steady_ms,
        ha->supply.hungry_ms,
        ha->supply.turn.wish_ms,
        ha->supply.turn.last_ms,
        ha->supply.copied_ms,
        ha->slot_restart.wish_ms,
        ha->slot_restart.last_ms,
        ha->update_restart.wish_ms,
        ha->update_restart.last_ms,
        ha->cascade.lost_ms,
        ha->cascade.starved_ms,
        ha->cascade.left_ms,
        ha->done.followed_ms,
        ha->aim.set_ms,
        ha->reinit.since_ms,
    };

    for (size_t i = 0; i < sizeof moments_ms / sizeof moments_ms[0]; i++) {
        ASSERT(moments_ms[i] <= ha->now_ms);
    }
    ASSERT(ha->peer_count <= CLUSTER_MEMBERS_MAX);
    for (uint32_t i = 0; i < ha->peer_count; i++) {
        ASSERT(ha->peers[i].heard_ms <= ha->now_ms && ha->peers[i].down_ms <= ha->now_ms);
        ASSERT(ha->peers[i].streamed_ms <= ha->now_ms && ha->peers[i].gained_ms <= ha->now_ms);
    }
}

void invariants_check(struct ha *ha)
{
    check_log(ha);
    check_lease(ha);
    check_reports(ha);
    check_action(ha);
    check_sync(ha);
    check_update(ha);
    check_times(ha);
    ha->before.epoch = ha->cluster.epoch;
    ha->before.last_epoch = ha->cluster.last.epoch;
    ha->before.phase = ha->cluster.phase;
    ha->before.applied_index = ha->log.applied_index;
    ha->before.sync_id = ha->sync.id;
}
