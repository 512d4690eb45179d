/*
 * What this node tells the others about itself, and what it remembers of them.
 */
#include "base/assert.h"
#include "base/attr.h"
#include "base/name.h"
#include "base/number.h"
#include "base/revision.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"
#include "ha/member/member.h"
#include "ha/report/forecast.h"
#include "ha/state/status_fields.h"
#include "ha/wal_loss.h"

#define STATUS_EVERY_MS 1000
#define STATUS_GAP_MS   5 /* Two changes within it travel in one status. */

static enum ha_member_state member_state(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    /* In a pause people stop PostgreSQL as they like, and nobody can tell that from a crash. */
    const bool is_paused = ha->dynamic.pause;
    const bool is_custom = ha->settings.custom_bootstrap;

    if (facts->freeze.is_frozen) {
        return HA_STATE_SUSPENDED;
    }
    /* With valid data it was cloned meanwhile. */
    if (postgres_initdb_failed(ha) && facts->data != PG_DATA_VALID) {
        return is_custom ? HA_STATE_CUSTOM_BOOTSTRAP_FAILED : HA_STATE_INITDB_FAILED;
    }
    /* Even while its server still stops for that. */
    if (supply_is_being_cloned(ha) || (ha->reinit.wanted && facts->run != PG_RUN_STOPPED)) {
        return HA_STATE_CREATING_REPLICA;
    }
    switch (ha->action.kind) {
    case PG_ACTION_INITDB:
        return is_custom ? HA_STATE_CUSTOM_BOOTSTRAP : HA_STATE_INITDB;
    case PG_ACTION_CLONE:
        return HA_STATE_CREATING_REPLICA;
    case PG_ACTION_NONE:
    case PG_ACTION_START_STANDBY:
    case PG_ACTION_START_PRIMARY:
    case PG_ACTION_PROMOTE:
    case PG_ACTION_FOLLOW:
    case PG_ACTION_CUT:
    case PG_ACTION_PREPARE_STOP:
    case PG_ACTION_CALL_OFF:
    case PG_ACTION_STOP:
    case PG_ACTION_REWIND:
    case PG_ACTION_FETCH:
    case PG_ACTION_COMPARE:
    case PG_ACTION_RELOAD:
    case PG_ACTION_BOOTSTRAP_SQL:
    case PG_ACTION_FREE:
    case PG_ACTION_TAKE_BACK:
        break;
    }
    if (ha->restart.wanted && facts->run != PG_RUN_UP) {
        return HA_STATE_RESTARTING;
    }
    switch (facts->run) {
    case PG_RUN_UP:
        return HA_STATE_RUNNING;
    case PG_RUN_STARTING:
        return HA_STATE_STARTING;
    case PG_RUN_STOPPING:
        return HA_STATE_STOPPING;
    case PG_RUN_DYING:
        return is_paused ? HA_STATE_STOPPING : HA_STATE_CRASHED;
    case PG_RUN_UNKNOWN:
    case PG_RUN_STOPPED:
        break;
    }
    /* After the first failure it is started again at once, and the leader waits for that. */
    if (ha->actions.failures > 1 && (ha->actions.failed_kind == PG_ACTION_START_STANDBY ||
                                     ha->actions.failed_kind == PG_ACTION_START_PRIMARY)) {
        return HA_STATE_START_FAILED;
    }
    /* Somebody may have shut it down in order. */
    return facts->crashed && !facts->shut_down_cleanly && !is_paused ? HA_STATE_CRASHED
                                                                     : HA_STATE_STOPPED;
}

static void fill_postgres(const struct ha *ha, struct ha_status *status)
{
    const struct pg_facts *facts = &ha->facts;

    status->run = facts->run;
    status->is_crashing = facts->is_crashing;
    /* Rule 38: a frozen server answers no query, and it may write again. */
    status->writable = facts->freeze.is_frozen || unguarded_runs(ha) ||
                       (facts->run == PG_RUN_UP && !facts->in_recovery && facts->sql_ok);
    status->suspension = ha->suspension.report;
    status->writable_epoch = facts->writable_start ? facts->start_epoch : 0;
    status->in_recovery = facts->in_recovery;
    status->position = postgres_position(ha);
    if (status->position.lsn == 0) { /* Until the server tells it. */
        status->position = facts->run == PG_RUN_STOPPED ? facts->wal_end : ha->standby.started_end;
    }
    status->may_have_more = standby_may_have_more(ha, status->position.lsn);
    status->received_lsn = facts->received_lsn;
    status->replayed_lsn = facts->replayed_lsn;
    status->replayed_wall_ms = facts->replayed_wall_ms;
    status->receiver_running = facts->receiver_running;
    status->streaming = pg_is_streaming(facts);
    /* If it is blocked, the server is about to be started again, and nobody should resume it. */
    status->replay_paused = facts->replay_paused && !facts->replay_blocked;
    status->restores_wal = facts->restores_wal;
    status->nostream = ha->settings.nostream && facts->restores_wal;
    status->commits_alone = facts->commits_alone;
    status->bypassed_lsn = facts->bypassed_lsn;
    status->old_copy_wall_ms = facts->old_copy_wall_ms;
    status->wal_loss = facts->record.wal_loss;
    status->is_wal_unchecked = wal_loss_is_unchecked(ha);
    status->was_primary =
        ha->was_primary && ha->cluster.last.epoch == 0 && !datadir_has(ha, FLAW_RESET);
    status->follows_epoch = facts->conninfo_set ? facts->record.follow_epoch : 0;
    status->upstream =
        facts->conninfo_set && ha->done.followed_epoch != 0 ? ha->done.followed.node : 0;
    /* People read at once what is only borne for a while. */
    text_copy_cut(
        status->progress, sizeof status->progress,
        facts->progress[0] != '\0' || facts->unfit == PG_FIT ? facts->progress : facts->why_unfit);
    if (stall_holds_log(ha) && facts->run == PG_RUN_UP) {
        struct finding hang;

        /* Whatever else waits on this node may do so for this reason. */
        finding_make(&hang, FINDING_RAFT_DISK_HANGS);
        (void)finding_sentence(&hang, status->progress, sizeof status->progress);
    }
    status->progressed_ago_ms = time_since(ha->now_ms, facts->progress_ms);
    text_copy_cut(status->preparing, sizeof status->preparing, facts->preparing);
    status->shut_out = facts->run == PG_RUN_UP && !facts->sql_ok && !facts->freeze.is_frozen;
    status->restored = facts->record.restored;
    status->guard_rings = facts->guard_rings;
    status->server_version = facts->server_version;
    status->pending_restart = facts->pending_restart;
    status->reloading = ha->action.kind == PG_ACTION_RELOAD;
    text_copy_cut(
        status->pending_restart_reason, sizeof status->pending_restart_reason,
        facts->pending_restart_reason);
    text_copy_cut(
        status->permanent_slots, sizeof status->permanent_slots,
        facts->writable ? facts->permanent_slots : "");
    status->permanent_slot_count = facts->writable ? facts->permanent_slot_count : 0;
    status->unmade_slots = facts->unmade_slots;
    status->unarchived = facts->writable ? facts->unarchived : (struct pg_position){0};
    text_copy_cut(
        status->archive_gap, sizeof status->archive_gap, facts->writable ? facts->archive_gap : "");
    status->replay_stands = stall_holds_replay(ha);
    status->replay_hangs = replay_hangs(&ha->pace);
    status->replay_held = replay_is_held(facts);
    status->replay_rate = ha->pace.rate;
    status->replay_stood_ms = stall_replay_stood_ms(ha);
    status->slots_wait = copies_is_announced(ha);
    status->slots_unready = facts->slots_unready;
    status->slots_late = facts->slots_late;
    status->risked_slots = facts->risked_slots;
    status->slots_consumed = facts->writable && facts->slots_consumed;
    status->slots_spare_feedback = facts->failover_slots != 0 && !facts->slots_need_feedback;
    status->failover_slots = facts->failover_slots;
    status->backups = facts->backups;
    status->restore_test = ha->surroundings.restore_test;
    status->has_failover_slots = facts->has_failover_slots;
    status->stream_refused = facts->stream_refused;
    text_copy_cut(
        status->lone_slot, sizeof status->lone_slot, facts->writable ? facts->lone_slot : "");
}

/* A new port counts when the server has it. Until the daemon has seen its server, nothing changes.
 */
static uint16_t port_in_effect(const struct ha *ha)
{
    const struct cluster_member *known = cluster_find(&ha->cluster, ha->self);

    if (ha->facts.run == PG_RUN_UNKNOWN && known != NULL && !known->witness &&
        !ha->settings.witness) {
        return known->pg_port;
    }
    return ha->facts.former_port != 0 ? ha->facts.former_port : ha->settings.member.pg_port;
}

/* The switchover whose caller waits here however long it is prepared; 0: there is none. */
static uint64_t find_patient_request(const struct ha *ha)
{
    uint64_t id = 0;

    for (uint32_t i = 0; i < HA_ASKS_MAX; i++) {
        const struct ha_ask *ask = &ha->asks[i];

        /* A second caller, who is about to be refused, must not displace the first one. */
        if (ask->id != 0 && ask->command.is_patient &&
            (id == 0 || ask->id == ha->cluster.request.id)) {
            id = ask->id;
        }
    }
    return id;
}

bool status_takes_no_reads(const struct ha *ha)
{
    return ha->settings.noloadbalance ||
           (ha->facts.has_apply_delay && !ha->settings.balances_if_delayed);
}

void status_fill(const struct ha *ha, struct ha_status *status)
{
    const struct ha_settings *settings = &ha->settings;
    const uint32_t flaws = datadir_judge(ha, FLAWS_NO_END);

    *status = (struct ha_status){
        .start_id = settings->start_id,
        .start_wall_ms = settings->start_wall_ms,
        .member = settings->member,
        .applied_index = ha->log.applied_index,
        .position_checked = ha->raft.position_checked,
        .suspects_epoch = rounds_suspect(ha) ? ha->cluster.epoch : 0,
        .wait_left_ms = rounds_wait_left(ha),
        .pledged_position = ha->pledged.position,
        .lost_wal = (flaws & FLAWS_NO_END) != 0,
        .was_reset = (flaws & FLAW_RESET) != 0,
        .torn = (flaws & FLAW_LOST_WAL) != 0 && datadir_has(ha, FLAW_TEARABLE),
        .ready_epoch = ha->grant.ready_epoch,
        .ready_at = ha->grant.ready_at,
        .refused_epoch = ha->grant.refused_epoch,
        .stopped = ha->stopped,
        .guarded_epoch = ha->pause.guarded_epoch,
        .guarded_pause = ha->pause.guarded_pause,
        .left_alone = pause_stands(ha),
        .unfit_epoch = ha->unfit.epoch,
        .lacked_tablespaces = ha->facts.lacked_tablespaces,
        .disk_sync_ms = slow_disks_own_ms(ha),
        .novote = settings->novote,
        .nofailover = settings->nofailover,
        .failover_priority = settings->failover_priority,
        .noloadbalance = status_takes_no_reads(ha),
        .clonefrom = settings->clonefrom,
        .nosync =
            settings->nosync || settings->nostream || cascade_is_wanted(ha) || ha->reinit.wanted,
        .sync_priority = settings->sync_priority,
        .stores_lost = ha_majority_has_lost_its_stores(ha),
        .can_bootstrap = settings->can_bootstrap,
        .has_first_config = settings->initial_config != NULL,
        .has_kept_config = settings->kept_config != NULL,
        .is_kept_config_damaged = settings->is_kept_config_damaged,
        .awaits_release = ha->leave.asked_ms != 0 && !ha->leave.may_go,
        .lingers = leave_lingers(ha),
        .log_index = u64_max(ha->log.appended_index, ha->log.applied_index),
        .era_age_ms = era_age_ms(ha),
        .era_unserved = era_waits_unserved(ha),
        .heard_primary_ms = era_heard_primary_ms(ha),
        .awaited_voter = era_find_own_awaited(ha),
        /* A switchover does not wait for ever for what has failed once. */
        .stopping =
            (ha->action.kind == PG_ACTION_PREPARE_STOP &&
             (ha->actions.failed_kind != PG_ACTION_PREPARE_STOP || ha->facts.may_stop)) ||
            hold_is_asked(ha) || logins_precede_stop(ha) ||
            (ha->grant.stopping_epoch != 0 && ha->grant.stopping_epoch == ha->cluster.epoch),
        .successor = ha->grant.successor_epoch == ha->cluster.epoch ? ha->grant.successor : 0,
        .patient_request = find_patient_request(ha),
        .restart = ha->restart.scheduled,
        .hold = hold_is_asked(ha) ? ha->hold.asked_ms : 0,
        .has_pooler = settings->has_pooler,
        .held = ha->hold.is_done && ha->hold.since_ms != 0 ? ha->hold.id : 0,
        .failed_epoch = ha->grant.failed_epoch,
        .may_fetch = tail_may_fetch(ha),
        .wants_clone = supply_wishes(ha),
        .state = member_state(ha),
        .role = member_role_now(ha),
    };
    text_copy_cut(status->replicatefrom, sizeof status->replicatefrom, settings->replicatefrom);
    postgres_fill_standing(ha, status);
    status->member.id = ha->self;
    status->member.data_dir_id = ha->facts.record.data_dir_id;
    status->member.pg_port = port_in_effect(ha);
    status->member.level = CLUSTER_LEVEL;
    /* The pledge of a voter is what is on its disk, even if the others have decided more. */
    status->log_epoch = ha->cluster.epoch;
    if (ha->cluster.phase == CLUSTER_REVOKED && ha->log.phase_index > ha->log.durable_index) {
        status->log_epoch--;
    }
    for (uint32_t i = 0; i < ha->log.tail_count && ha->log.tail[i].index <= ha->log.durable_index;
         i++) {
        status->log_epoch = u64_max(status->log_epoch, ha->log.tail[i].epoch);
    }
    ASSERT(status->log_epoch <= ha_log_epoch(ha)); /* It is a promise. */
    ASSERT(status->pledged_epoch <= ha->cluster.epoch);
    fill_postgres(ha, status);
    text_copy_cut(status->why_unfit, sizeof status->why_unfit, ha->unfit.why);
    text_copy_cut(status->why_failed, sizeof status->why_failed, ha->why_failed);
    pause_report(ha, status);
    space_report(ha, status);
    text_copy_cut(
        status->no_grant_reason, sizeof status->no_grant_reason, ha->leader.no_grant_reason);
    text_copy_cut(status->tags, sizeof status->tags, settings->tags);
    text_copy_cut(status->version, sizeof status->version, PRODUCT_VERSION);
    forecast_tell(ha, status);
    collect_own(ha, false, &status->findings);
    collect_for_peers(ha, &status->findings, &status->clients);
}

static struct ha_peer *peer_of(struct ha *ha, uint64_t node)
{
    struct ha_peer *oldest = &ha->peers[0];

    ASSERT(ha->peer_count <= CLUSTER_MEMBERS_MAX);
    for (uint32_t i = 0; i < ha->peer_count; i++) {
        if (ha->peers[i].id == node) {
            return &ha->peers[i];
        }
        if (ha->peers[i].heard_ms < oldest->heard_ms) {
            oldest = &ha->peers[i];
        }
    }
    if (ha->peer_count < CLUSTER_MEMBERS_MAX) {
        oldest = &ha->peers[ha->peer_count++];
    }
    *oldest = (struct ha_peer){.id = node};
    return oldest;
}

void status_peer_down(struct ha *ha, uint64_t node)
{
    peer_of(ha, node)->down_ms = ha->now_ms;
}

static void remember_lsn(struct ha_peer *peer, uint64_t epoch, uint64_t lsn)
{
    if (epoch > peer->told_epoch) {
        peer->told_epoch = epoch;
        peer->told_lsn = 0;
        peer->flushed_lsn = 0;
    }
    if (epoch == peer->told_epoch) {
        peer->told_lsn = u64_max(peer->told_lsn, lsn);
    }
}

/* What was written stays written, whatever comes later, and however late this comes. */
static void remember_position(struct ha_peer *peer, const struct ha_status *status)
{
    if (status->writable) {
        peer->writable_start_id = status->writable_epoch != 0 ? status->start_id : 0;
        remember_lsn(peer, status->writable_epoch, status->position.lsn);
        if (status->writable_epoch == peer->told_epoch &&
            status->position.lsn >= peer->flushed_lsn) {
            peer->flushed_lsn = status->position.lsn;
            peer->flushed_start_id = status->start_id;
        }
    }
    if (status->left_alone && status->run == PG_RUN_STOPPED) {
        peer->writable_start_id = 0; /* In a pause people may put other files there. */
    }
    if (status->bypassed_lsn != 0 && (status->writable_epoch == peer->bypassed_epoch
                                          ? status->bypassed_lsn > peer->bypassed_lsn
                                          : status->writable_epoch > peer->bypassed_epoch)) {
        peer->bypassed_epoch = status->writable_epoch;
        peer->bypassed_lsn = status->bypassed_lsn;
    }
    if (status->stopped.end_final) {
        remember_lsn(peer, status->stopped.epoch, status->stopped.end.lsn);
    }
}

/*
 * An older one says nothing new: what its pledges and reports say stays true, what it says of the
 * server does not. That of an earlier start is known by the wall clock of the starts; it may have
 * been set back between them, so a start that is heard no more stands in nobody's way.
 */
static bool was_overtaken(
    const struct ha *ha, const struct ha_peer *peer, const struct ha_status *status)
{
    if (peer->heard_ms == 0) {
        return false;
    }
    if (peer->status.start_id == status->start_id) {
        return status->number <= peer->status.number;
    }
    return status->start_wall_ms < peer->status.start_wall_ms &&
           ha_fresh_status(ha, peer->id) != NULL;
}

/* Only the data directory of this moment is older than the copy. A daemon that has just started
 * cannot know that of its own. A primary of 0.7.0 reports a loss of WAL only in this way. */
static void note_old_copy(struct ha *ha, const struct ha_message *message)
{
    const struct ha_peer *peer = peer_of(ha, message->from);
    const uint64_t wall_ms = message->status.old_copy_wall_ms;

    if (message->status.wal_loss.wall_ms != 0) {
        return;
    }
    if (wall_ms != 0 && peer->heard_ms != 0 && wall_ms != peer->status.old_copy_wall_ms &&
        message->from == cluster_grantee(&ha->cluster) && message->from != ha->self) {
        ha->standby.forked_dir_id = ha->facts.record.data_dir_id;
    }
}

void status_receive(struct ha *ha, const struct ha_message *message)
{
    struct ha_peer *peer = peer_of(ha, message->from);
    const struct ha_status *status = &message->status;

    remember_position(peer, status);
    if (was_overtaken(ha, peer, status)) {
        return;
    }
    note_old_copy(ha, message);
    if (product_is_too_old(status->version) && !text_equal(status->version, peer->status.version)) {
        ha_note(
            ha, HA_NOTE_TOO_OLD, 0, message->from,
            "\"%s\" runs " PRODUCT_NAME " %s, but this node requires " PRODUCT_PREVIOUS_VERSION
            " or later on every member; stop its service, and start it with " PRODUCT_VERSION,
            status->member.name, status->version);
    }
    peer->heard_ms = ha->now_ms;
    peer->status = *status;
    peer->status.member.id = message->from;
}

void status_tell(struct ha *ha, uint64_t node)
{
    struct ha_message *message = ha_message_new(ha, HA_MESSAGE_STATUS, node);

    status_fill(ha, &message->status);
    message->status.number = ++ha->told.number;
}

void status_tick(struct ha *ha)
{
    struct ha_peer *own = peer_of(ha, ha->self);
    const uint64_t age_ms = time_since(ha->now_ms, ha->told.sent_ms);
    struct ha_status status;

    status_fill(ha, &status);
    own->heard_ms = ha->now_ms;
    own->status = status;
    remember_position(own, &status);
    ha->told.wake_ms = TIME_NEVER;
    if (ha->told.sent_ms != 0 && age_ms < u64_min(STATUS_EVERY_MS, u64_max(ha_ttl(ha) / 5, 1))) {
        if (!status_is_news(
                &ha->told.status, &status,
                ha_is_moving(ha) || ha->grant.stopping_epoch == ha->cluster.epoch)) {
            return;
        }
        if (age_ms < STATUS_GAP_MS) {
            ha->told.wake_ms = ha->told.sent_ms + STATUS_GAP_MS;
            return;
        }
    }
    status.number = ++ha->told.number;
    ASSERT(own->id == ha->self);
    own->status.number = status.number;
    ha->told.status = status;
    ha->told.sent_ms = ha->now_ms;
    ha_message_new(ha, HA_MESSAGE_STATUS, 0)->status = status;
}
