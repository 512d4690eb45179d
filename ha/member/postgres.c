/*
 * Actions of this node's PostgreSQL: one in flight, its result, and what the facts mean for
 * the reports to the leader. What should be done next is decided in grantee.c and standby.c.
 */

#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/member/member.h"
#include "ha/wal_loss.h"
#include "pgctl/record.h"
#include "pgfiles/position.h"

#define RETRY_FIRST_MS      500
#define RETRY_MOST_MS       10000
#define MEASURE_PATIENCE_MS 2000
#define LAST_WORDS_MS       2000 /* A new daemon connects, and sends its status at least once. */
#define FOREIGN_SILENT_MS   3000

/* A node that failed a grant rests before it is tried again. It rests longer each time, but not
 * longer than REST_MOST_MS, because there may be no other node. */
#define REST_FIRST_MS 5000
#define REST_MOST_MS  10000

/* For this time, and for the waits of the voters, the other nodes are chosen before it. The next
 * choice may take that long. */
#define FAILED_MS 60000

bool action_may_start(const struct ha *ha)
{
    return (ha->action.kind == PG_ACTION_NONE || ha->action.kind == PG_ACTION_PREPARE_STOP) &&
           ha->update->action == NULL && ha->now_ms >= ha->actions.retry_ms &&
           !ha->facts.freeze.is_frozen;
}

/* What the last primary has told of the slots that it never made; nothing if we have not heard. */
static struct pg_unmade_slots find_unmade_slots(const struct ha *ha)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);
    const struct ha_status *status = served == NULL ? NULL : ha_known_status(ha, served->node);

    return status != NULL && status->marker_epoch >= served->epoch
               ? status->unmade_slots
               : (struct pg_unmade_slots){.names_crc = 0};
}

/* A primary of 0.8.0 leaves the record of pgctl/format/inheritance.h as it has found it. */
static bool has_stale_parameters(const struct ha *ha)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);
    const struct ha_status *status = served == NULL ? NULL : ha_known_status(ha, served->node);

    return status != NULL && !status->clients.records_parameters;
}

void action_start(struct ha *ha, struct pg_action action, const char *why)
{
    ASSERT(ha->update->action == NULL && action.kind != PG_ACTION_NONE);
    ASSERT(
        ha->action.kind == PG_ACTION_NONE || ha->action.kind == PG_ACTION_PREPARE_STOP ||
        action.kind == PG_ACTION_STOP);
    if (action.kind == PG_ACTION_STOP && ha->facts.run == PG_RUN_DYING) {
        action.stop = PG_STOP_KILL; /* There is no postmaster that would end the others. */
    }
    if (action.kind == PG_ACTION_STOP && action.stop == PG_STOP_FAST && replay_hangs(&ha->pace)) {
        action.stop = PG_STOP_IMMEDIATE; /* A fast shutdown would wait for replay for ever. */
    }
    if (action.kind == PG_ACTION_PROMOTE) {
        action.unmade_slots = find_unmade_slots(ha);
        action.inherits = !has_stale_parameters(ha);
    }
    action.id = ++ha->actions.last_id;
    ha->action = action;
    ha->actions.since_ms = ha->now_ms;
    ha->update->action = &ha->action;
    ha_note(
        ha, HA_NOTE_ACTION, action.epoch, action.upstream.node, "%s: %s",
        pg_action_name(action.kind), why);
}

void action_stop_server(struct ha *ha, enum pg_stop how, const char *why)
{
    if (ha->action.kind != PG_ACTION_STOP && ha->update->action == NULL) {
        action_start(
            ha, (struct pg_action){.kind = PG_ACTION_STOP, .epoch = ha->cluster.epoch, .stop = how},
            why);
    }
}

/* Refused: what is in the directory speaks against it. A source that was not reached, or a disk
 * that is full, is only a failure. */
static void note_refused_rewind(struct ha *ha, const struct pg_action_done *done)
{
    if (ha->done.no_rewind_epoch != ha->action.epoch) {
        ha->done.no_rewind_epoch = ha->action.epoch;
        ha->done.no_rewind_count = 0;
    }
    ha->done.no_rewind_count++;
    ha->done.no_rewind_ms = ha->now_ms;
    text_copy_cut(ha->done.why_no_rewind, sizeof ha->done.why_no_rewind, done->text);
    text_print(
        ha->why_failed, sizeof ha->why_failed, "%s; `pgbatonctl reinit` would rebuild the node",
        done->text);
}

static void fail(struct ha *ha, const struct pg_action_done *done)
{
    const uint64_t wait_ms = time_pause(RETRY_FIRST_MS, ha->actions.failures + 1, RETRY_MOST_MS);

    ha->actions.failures = ha->actions.failed_kind == done->kind ? ha->actions.failures + 1 : 1;
    ha->actions.failed_kind = done->kind;
    ha->actions.retry_ms = ha->now_ms + wait_ms;
    text_copy_cut(ha->why_failed, sizeof ha->why_failed, done->text);
    if (done->kind == PG_ACTION_REWIND && done->result == PG_RESULT_REFUSED) {
        note_refused_rewind(ha, done);
    }
    if (ha->restart.wanted &&
        (done->kind == PG_ACTION_START_STANDBY || done->kind == PG_ACTION_START_PRIMARY ||
         (done->kind == PG_ACTION_PREPARE_STOP && done->result == PG_RESULT_REFUSED))) {
        local_restart_failed(ha, done->text);
    }
    ha_note(
        ha, HA_NOTE_ACTION_FAILED, ha->action.epoch, ha->action.upstream.node, "%s: %s",
        pg_action_name(done->kind), done->text);
}

static void count_failure(struct ha *ha, const char *why)
{
    ASSERT(ha->grant.failed_epoch != 0 || ha->grant.refused_epoch != 0);
    ha->grant.failed_in_a_row++;
    ha->grant.failed_ms = ha->now_ms;
    ha->grant.tries_again = false;
    text_copy_cut(ha->why_failed, sizeof ha->why_failed, why);
}

void postgres_give_up_grant(struct ha *ha, uint64_t epoch, const char *why)
{
    ASSERT(epoch != 0 && epoch <= ha->cluster.epoch);
    ha->grant.failed_epoch = epoch;
    ha->actions.retry_ms = ha->now_ms; /* What comes next is another kind of action. */
    count_failure(ha, why);
}

void postgres_refuse_grant(struct ha *ha, uint64_t epoch, const char *why)
{
    ASSERT(ha_is_mine(ha) && epoch == ha->cluster.epoch && ha->grant.ready_epoch != epoch);
    ha->grant.refused_epoch = epoch;
    count_failure(ha, why);
    ha_note(ha, HA_NOTE_REFUSES_GRANT, epoch, ha->self, "%s", why);
}

uint64_t postgres_rest_left(const struct ha *ha)
{
    const uint64_t rest_ms = ha->grant.failed_in_a_row > 1 ? REST_MOST_MS : REST_FIRST_MS;

    return ha->grant.failed_in_a_row == 0
               ? 0
               : time_since(time_add(ha->grant.failed_ms, rest_ms), ha->now_ms);
}

void postgres_fill_standing(const struct ha *ha, struct ha_status *status)
{
    const struct pg_facts *facts = &ha->facts;

    status->member.witness = ha->settings.witness;
    status->data = datadir_has(ha, FLAW_REWIND_ONLY) ? PG_DATA_PARTIAL : facts->data;
    status->system_identifier = facts->system_identifier;
    status->marker_epoch = postgres_marker(ha);
    status->pledged_epoch = ha->pledged.epoch;
    status->leaving = ha->leaving;
    status->watchdog_failed = facts->watchdog_failed;
    status->rest_ms = postgres_rest_left(ha);
}

bool postgres_initdb_failed(const struct ha *ha)
{
    return ha->now_ms < ha->done.initdb_again_ms;
}

/*
 * The last primary died again while it started. It may have WAL that all others lack. So this is
 * no reason to prefer another node, until it has died too often.
 */
static void fail_in_place(struct ha *ha, const struct pg_action_done *done)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);
    const uint64_t epoch = ha->action.epoch;

    postgres_give_up_grant(ha, epoch, done->text);
    if (done->result == PG_RESULT_FAILED && ha->cluster.last.epoch == epoch && served != NULL &&
        served->node == ha->self) {
        /* It is not to blame if `pg_ctl restart` was quicker. */
        const bool gives_way = !ha->facts.foreign && unfit_note_death(ha);

        ha->grant.tries_again = !gives_way && ha->dynamic.primary_start_timeout_ms > 0;
    }
}

/* It served since, or is to try again at once, or so much time has passed that things may have
 * changed. */
static void forgive_failures(struct ha *ha)
{
    const uint64_t epoch = ha->cluster.epoch;
    const bool has_served =
        ha->grant.ready_epoch > u64_max(ha->grant.failed_epoch, ha->grant.refused_epoch);

    if (ha->grant.failed_in_a_row != 0 && ha->grant.failed_epoch != epoch &&
        ha->grant.refused_epoch != epoch &&
        (has_served || ha->grant.tries_again ||
         time_since(ha->now_ms, ha->grant.failed_ms) >=
             FAILED_MS + 2 * cluster_ttl_max(&ha->cluster))) {
        ha->grant.failed_epoch = 0;
        ha->grant.refused_epoch = 0;
        ha->grant.failed_in_a_row = 0;
    }
    /* A fork may stream as if all were well. */
    if (ha->actions.failures == 0 && ha->grant.failed_in_a_row == 0 && ha->facts.run == PG_RUN_UP &&
        !ha->facts.record.forked &&
        (ha->standby.diverged_epoch == 0 || ha->standby.diverged_epoch != epoch) &&
        (ha->facts.writable || pg_is_streaming(&ha->facts))) {
        ha->why_failed[0] = '\0';
    }
}

/* This node made the cluster, and no epoch of it has served yet: roles and users are missing. */
bool postgres_needs_bootstrap(const struct ha *ha)
{
    return ha->cluster.init_node == ha->self && ha->done.bootstrapped_epoch == 0 &&
           cluster_last_served(&ha->cluster) == NULL;
}

static void became_writable(struct ha *ha, const struct pg_action_done *done)
{
    ASSERT(ha->action.epoch != 0 && ha->stopped.epoch != ha->action.epoch); /* Rule 14. */
    ha->grant.ready_at = done->position;
    ha->done.made_system_id = 0;
    if (postgres_needs_bootstrap(ha)) {
        return; /* Roles and users first; see grantee_plan(). */
    }
    ha->grant.ready_epoch = ha->action.epoch;
}

static void succeed(struct ha *ha, const struct pg_action_done *done)
{
    ha->actions.failures = 0;
    ha->actions.failed_kind = PG_ACTION_NONE;
    switch (done->kind) {
    case PG_ACTION_START_PRIMARY:
    case PG_ACTION_PROMOTE:
        became_writable(ha, done);
        return;
    case PG_ACTION_BOOTSTRAP_SQL:
        ha->done.bootstrapped_epoch = ha->action.epoch;
        ha->grant.ready_epoch = ha->action.epoch;
        return;
    case PG_ACTION_PREPARE_STOP:
        ha->done.prepared_epoch = ha->action.epoch;
        ha->done.prepared_ms = ha->now_ms;
        return;
    case PG_ACTION_FETCH:
    case PG_ACTION_COMPARE:
    case PG_ACTION_FREE:
    case PG_ACTION_TAKE_BACK:
    case PG_ACTION_CALL_OFF:
        return;
    case PG_ACTION_STOP:
        ha->done.was_stopped = true;
        /* Else the position is only the end that is sure, and there may be more behind it. */
        if (ha->facts.wal_end.lsn != 0) {
            ha->stopped.end = done->position;
            ha->stopped.end_final = done->position.lsn != 0;
        }
        return;
    case PG_ACTION_CLONE:
        ha->done.strayed_epoch = 0;
        ha->done.was_stopped = true; /* It is for us to start it. */
        supply_note_copy(ha);
        ha->reinit.wanted = false;
        ha->reinit.damaged_node = 0;
        damage_note_copy(ha);
        return;
    case PG_ACTION_INITDB:
        ha->done.initdb_again_ms = 0;
        ha->done.made_system_id = ha->facts.system_identifier;
        return;
    case PG_ACTION_NONE:
    case PG_ACTION_START_STANDBY:
    case PG_ACTION_CUT:
        ha->done.cut_epoch = ha->action.epoch;
        return;
    case PG_ACTION_REWIND:
        ha->done.strayed_epoch = 0;
        ha->done.was_stopped = true;
        ha->done.rewound_epoch = ha->action.epoch;
        damage_note_copy(ha);
        return;
    case PG_ACTION_FOLLOW:
        ha->done.strayed_epoch = ha->standby.diverged_epoch = 0;
        if (ha->action.upstream.unproven) {
            ha->done.rewound_epoch = 0; /* If the primary outside changes, another one may help. */
        }
        /* It may only read an archive from now on, so no stream would end an old reason. */
        if (ha->action.upstream.remote && !ha->done.followed.remote) {
            ha->why_failed[0] = '\0';
        }
        ha->standby.started_end.lsn = 0; /* Its timeline counts until the server has got WAL. */
        ha->done.followed_ms = ha->now_ms;
        ha->done.followed_epoch = ha->action.epoch;
        ha->done.followed = ha->action.upstream;
        return;
    case PG_ACTION_RELOAD:
        ha->update->callback = PG_CALLBACK_RELOAD;
        ha->update->callback_role = ha_role_name(ha->callbacks.role);
        return;
    }
    UNREACHABLE();
}

/* The server that it was to follow went on from another place. */
static void note_strayed(struct ha *ha, const struct pg_action_done *done)
{
    ASSERT(ha->action.kind == PG_ACTION_FOLLOW && ha->action.upstream.unproven);
    ha->done.strayed_epoch = ha->action.epoch;
    ha->done.strayed_lsn = done->position.lsn;
    ha->done.followed_epoch = 0;
    text_copy_cut(ha->why_failed, sizeof ha->why_failed, done->text);
}

/* No clone from there succeeds, and the old files may be the only sound ones. So `reinit` ends, and
 * they follow again. After a replica as the source the next try takes the primary. */
static void note_damaged_source(struct ha *ha, const struct pg_action_done *done)
{
    const struct pg_upstream *source = &ha->action.upstream;
    const struct cluster_member *member =
        source->node == 0 ? NULL : cluster_find(&ha->cluster, source->node);
    struct pg_action_done told = *done;

    text_print(
        told.text, sizeof told.text, "its source \"%s\" has a damaged page in %s", source->name,
        done->text);
    fail(ha, &told);
    if (member != NULL && member->id == cluster_grantee(&ha->cluster)) {
        ha->reinit =
            (struct ha_reinit){.damaged_node = member->id, .damaged_dir_id = member->data_dir_id};
        text_copy_cut(ha->reinit.damaged_file, sizeof ha->reinit.damaged_file, done->text);
    }
}

/* The lease is being kept for a planned stop, and no other action may begin under its epoch: what
 * a fast stop could not end has to go all the same. If this fails as well the rounds end, and the
 * guard fences. */
static void stop_harder(struct ha *ha, const struct pg_action *failed)
{
    if (failed->kind == PG_ACTION_STOP && failed->stop == PG_STOP_FAST &&
        ha->grant.stopping_epoch != 0 && ha->grant.stopping_epoch == failed->epoch) {
        action_start(
            ha,
            (struct pg_action){
                .kind = PG_ACTION_STOP, .epoch = failed->epoch, .stop = PG_STOP_IMMEDIATE},
            "the fast shutdown failed");
    }
}

void postgres_done(struct ha *ha, const struct pg_action_done *done)
{
    const struct pg_action ended = ha->action;

    if (done->id != ha->action.id) {
        return; /* Cancelled by one that took its place. */
    }
    ASSERT(done->kind == ha->action.kind && done->kind != PG_ACTION_NONE);
    if (done->kind == PG_ACTION_CLONE && supply_needs_copy(ha)) {
        supply_clone_ended(ha, done->result == PG_RESULT_OK);
    }
    if (done->kind == PG_ACTION_FREE || done->kind == PG_ACTION_TAKE_BACK) {
        pause_done(ha, done);
    }
    if (done->kind == PG_ACTION_FETCH) {
        ha->done.fetched_epoch = ended.epoch; /* If it has failed, the leader goes on without it. */
    } else if (done->kind == PG_ACTION_PREPARE_STOP && ha->facts.in_recovery) {
        local_trial_done(ha, done);
    } else if (
        done->kind == PG_ACTION_COMPARE ? snapshot_take_result(ha, done)
                                        : done->result == PG_RESULT_OK) {
        succeed(ha, done);
    } else if (done->result == PG_RESULT_DIVERGED) {
        note_strayed(ha, done);
    } else if (done->result == PG_RESULT_DAMAGED) {
        note_damaged_source(ha, done);
    } else {
        fail(ha, done);
        switch (done->kind) {
        case PG_ACTION_START_PRIMARY:
            fail_in_place(ha, done);
            break;
        case PG_ACTION_PROMOTE:
        case PG_ACTION_BOOTSTRAP_SQL:
            postgres_give_up_grant(ha, ha->action.epoch, done->text);
            break;
        case PG_ACTION_INITDB:
            ha->done.initdb_again_ms = time_add(ha->now_ms, RETRY_MOST_MS);
            break;
        case PG_ACTION_START_STANDBY:
            if (ha_is_mine(ha) &&
                (ha->cluster.phase == CLUSTER_GRANTED || ha->cluster.last.standby)) {
                postgres_give_up_grant(ha, ha->cluster.epoch, done->text);
            }
            break;
        case PG_ACTION_NONE:
        case PG_ACTION_FOLLOW:
        case PG_ACTION_CUT:
        case PG_ACTION_PREPARE_STOP:
        case PG_ACTION_CALL_OFF:
        case PG_ACTION_STOP:
        case PG_ACTION_CLONE:
        case PG_ACTION_REWIND:
        case PG_ACTION_FETCH:
        case PG_ACTION_COMPARE:
        case PG_ACTION_RELOAD:
        case PG_ACTION_FREE:
        case PG_ACTION_TAKE_BACK:
            break;
        }
    }
    ha->action.kind = PG_ACTION_NONE;
    if (done->result != PG_RESULT_OK) {
        stop_harder(ha, &ended);
    }
}

/*
 * "No process of a writable PostgreSQL of mine is left": true when none runs at all, or when
 * the one that runs is in recovery, since two cannot run on one data directory - unless the
 * guard was armed for it: then it is about to be promoted, by a daemon that died meanwhile
 * perhaps. It stays true for its epoch, because nothing is started writable again under it
 * (rule 14).
 */
static bool writable_is_gone(const struct pg_facts *facts)
{
    return facts->run == PG_RUN_STOPPED || (facts->run == PG_RUN_UP && facts->sql_ok &&
                                            facts->in_recovery && !facts->writable_start);
}

/* The files of a stopped server were looked at: where its WAL ends is known, or will not be. */
bool postgres_is_measured(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    return facts->control_end.lsn != 0 &&
           (facts->wal_end.lsn != 0 ||
            time_since(ha->now_ms, u64_max(facts->stopped_since_ms, ha->start_ms)) >=
                MEASURE_PATIENCE_MS);
}

struct pg_position postgres_position(const struct ha *ha)
{
    const struct pg_record *record = &ha->facts.record;
    const struct cluster_grant *grant = cluster_grant_of(&ha->cluster, record->marker_epoch);
    struct pg_position position = ha->facts.position;

    if (position.timeline == 0) {
        return position;
    }
    /* Without a receiver a standby goes by its control file, which names the timeline before
     * until its next restart point. */
    if (record->marker_epoch != 0 && record->marker_epoch == record->follow_epoch &&
        record->follow_timeline > position.timeline) {
        position.timeline = record->follow_timeline;
    }
    if (record->follow_timeline <= position.timeline &&
        cluster_is_namesake(&ha->cluster, 0, record->marker_epoch, position)) {
        return position;
    }
    if (grant != NULL && grant->served_at.timeline > position.timeline) {
        position.timeline = grant->served_at.timeline;
    }
    return position;
}

uint64_t postgres_marker(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const bool is_pledged =
        ha->pledged.epoch == ha->cluster.epoch && ha->cluster.phase != CLUSTER_SERVING;
    struct pg_position end = facts->run == PG_RUN_STOPPED ? facts->wal_end : postgres_position(ha);

    /* Its WAL has no marker any more, so no other node is on its line. */
    if (datadir_has(ha, FLAW_RESET)) {
        return 0;
    }
    if (end.lsn == 0 && is_pledged) {
        end = ha->pledged.position; /* A server that starts does not tell it yet. */
    }
    /* The record on disk says it a little later than the WAL does. */
    return cluster_marker_at(
        &ha->cluster, record_epoch_at(&facts->record, end), &facts->record, end);
}

bool postgres_has_had_more(const struct ha *ha, uint64_t end_lsn)
{
    const struct pg_high_water *mark = &ha->facts.high_water;

    return (mark->data_dir_id == ha->facts.record.data_dir_id &&
            end_lsn + WAL_HEADER_BYTES_MAX < mark->lsn) ||
           end_lsn + WAL_HEADER_BYTES_MAX < snapshot_sent_lsn(ha);
}

bool postgres_was_granted_here(const struct ha *ha, const struct cluster_grant *grant)
{
    /* A base backup has the record, and so the id, of the files from which it was made. A node that
     * has moved to another address has the files of a member that is gone. */
    return grant->data_dir_id == ha->facts.record.data_dir_id &&
           (grant->node == ha->self || cluster_find(&ha->cluster, grant->node) == NULL);
}

static void report_stopped(struct ha *ha)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct pg_facts *facts = &ha->facts;
    struct ha_stopped *stopped = &ha->stopped;
    /* Rule 14: while its own log, on its disk, does not hold that this epoch served or was revoked,
     * this node may start it again, after a power cut say, and must not have said "gone". */
    const bool is_over = (last->served || ha->cluster.phase == CLUSTER_REVOKED) &&
                         ha->log.phase_index <= ha->log.durable_index;

    /* In a pause users may start it again at any time, and a store that was emptied may not have
     * got the pause yet. And nothing ran writable under the grant of a standby cluster. */
    if (pause_stands(ha) || last->standby || !ha->raft.member || last->node != ha->self ||
        last->epoch == 0 || !is_over || !writable_is_gone(facts) ||
        ha->action.kind == PG_ACTION_PROMOTE || ha->action.kind == PG_ACTION_START_PRIMARY) {
        return;
    }
    if (stopped->epoch != last->epoch) {
        *stopped = (struct ha_stopped){
            .epoch = last->epoch,
            /* In a pause people may have stopped it, and then ask for its restart. */
            .planned = ha->grant.stopping_epoch == last->epoch ||
                       (ha->restart.wanted && ha->dynamic.pause),
            .restart = ha->restart.wanted,
            .fenced = facts->guard_fenced == last->epoch,
            .end = stopped->end_final && ha->grant.stopping_epoch == last->epoch
                       ? stopped->end
                       : (struct pg_position){.lsn = 0},
        };
        stopped->end_final = stopped->end.lsn != 0;
        /* That its guard ended it, because the other nodes were away, says nothing against it. */
        if (!stopped->planned && ha->grant.ready_epoch == last->epoch &&
            facts->guard_fenced < last->epoch && !stay_is_by_hand(ha)) {
            ha_note(
                ha, HA_NOTE_PG_DIED, last->epoch, ha->self,
                "none of its processes that could write is left");
            ha->unfit.died_epoch = last->epoch;
        }
    }
    ASSERT(stopped->epoch == last->epoch);
    ha->has_told_stop = ha->has_told_stop || ha_log_epoch(ha) == ha->cluster.epoch;
    if (stopped->stay == HA_STAY_NO_REASON) {
        stopped->stay = stay_find(ha);
    }
    /* A primary with a reason to stay does not give way for its crashes. The files tell of one. */
    if (ha->unfit.died_epoch == last->epoch &&
        (facts->run != PG_RUN_STOPPED || postgres_is_measured(ha))) {
        ha->unfit.died_epoch = 0;
        if (stopped->stay == HA_STAY_NO_REASON) {
            (void)unfit_note_death(ha);
        }
    }
    if (stopped->end_final || datadir_has(ha, FLAW_RESET)) {
        return;
    }
    if (facts->run == PG_RUN_STOPPED && facts->wal_end.lsn != 0) {
        stopped->end = facts->wal_end;
        stopped->redo_bytes = facts->redo_bytes;
        stopped->end_final = true;
    }
}

void postgres_facts(struct ha *ha, const struct pg_facts *facts)
{
    const bool first = !ha->facts_known;

    ha->facts_known = facts->data != PG_DATA_UNKNOWN && facts->run != PG_RUN_UNKNOWN &&
                      (facts->guard_ok || ha->settings.witness);
    if (facts->start_id != ha->facts.start_id) {
        ha->done.followed_epoch = 0; /* A standby starts without an upstream. */
        if (ha->action.kind == PG_ACTION_NONE) {
            ha->standby.started_end = (struct pg_position){.lsn = 0}; /* This start was not ours. */
        }
    }
    /* A restore that is called off may exchange the directories while a start is under way. */
    if (ha->facts.record.data_dir_id != 0 &&
        facts->record.data_dir_id != ha->facts.record.data_dir_id) {
        ha->standby.started_end = (struct pg_position){.lsn = 0};
        ha->standby.started_end_is_exact = false;
    }
    rounds_look(ha, facts);
    ha->facts = *facts;
    if (facts->is_backup) {
        ha->standby.backup_epoch = facts->record.marker_epoch;
    }
    ha->done.was_stopped = ha->done.was_stopped && facts->run != PG_RUN_UP;
    ha->was_primary = facts->data == PG_DATA_VALID && (facts->was_primary || ha->was_primary);
    if (first && ha->facts_known && facts->run == PG_RUN_UP) {
        ha_note(
            ha, HA_NOTE_ADOPTED, facts->start_epoch, ha->self, "%s",
            facts->writable_start ? "writable" : "standby");
    }
}

/* A grant, revocation or serving was applied: what belongs to older epochs is over. */
void postgres_applied(struct ha *ha)
{
    const struct cluster *cluster = &ha->cluster;

    if (ha->grant.stopping_epoch != 0 && ha->grant.stopping_epoch < cluster->last.epoch) {
        ha->grant.stopping_epoch = 0;
    }
    if (cluster->phase == CLUSTER_GRANTED) {
        ha->actions.retry_ms = ha->now_ms;
    }
}

static void check_system(struct ha *ha)
{
    const uint64_t ours = ha->cluster.system_identifier;
    const uint64_t theirs = ha->facts.system_identifier;

    if (ha->fatal_ms == 0 && ours != 0 && theirs != 0 && ha->facts.data == PG_DATA_VALID &&
        ours != theirs && ha->action.kind != PG_ACTION_INITDB &&
        !datadir_has(ha, FLAW_UNUSED_INITDB)) {
        ha_note(
            ha, HA_NOTE_WRONG_SYSTEM, 0, ha->self,
            "data directory has system identifier %llu, the cluster has %llu; nothing was touched",
            (unsigned long long)theirs, (unsigned long long)ours);
        ha->fatal_ms = ha->now_ms + LAST_WORDS_MS;
    }
    /* Meanwhile this node must not pass a health check, keep a lease, or gain a vote. */
    if (ha->fatal_ms > ha->now_ms &&
        (ha->facts.run != PG_RUN_STOPPED || cluster_grantee(&ha->cluster) == ha->self ||
         !ha_is_voter(ha, ha->self))) {
        ha->fatal_ms = ha->now_ms;
        ha->told.sent_ms = 0; /* The status is due in this step. */
    }
}

/*
 * The node that went on alone serves already. In a pause no lease would ever end this server, and
 * somebody may have started it by hand.
 */
static bool belongs_to_no_cluster(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    return ha->raft.retired && facts->run != PG_RUN_STOPPED &&
           (facts->writable_start || unguarded_runs(ha));
}

/* By our own clock its lease may run, see standstill.c. A milder stop that is under way may wait
 * for a script or for the guard, and clients write meanwhile. */
static void end_overtaken(struct ha *ha)
{
    const char *why = belongs_to_no_cluster(ha) ? "the cluster continued without this node, which "
                                                  "is no longer a member and must not accept writes"
                                                : standstill_why_stop(ha);
    const bool is_killed = ha->action.kind == PG_ACTION_STOP && ha->action.stop == PG_STOP_KILL;

    if (why != NULL && !is_killed && ha->update->action == NULL) {
        action_start(
            ha,
            (struct pg_action){
                .kind = PG_ACTION_STOP, .epoch = ha->facts.start_epoch, .stop = PG_STOP_KILL},
            why);
    }
}

/*
 * Somebody else has started PostgreSQL on our files, with `pg_ctl restart` or as a service. The
 * files make it a standby. But it is not a child of the guard, so nothing is sure to end it in time
 * if it is promoted later. We stop it, and then start our own.
 */
static bool replaces_foreign(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const bool runs = facts->run == PG_RUN_STARTING || facts->run == PG_RUN_UP;
    const bool writes = (facts->sql_ok && !facts->in_recovery) || unguarded_runs(ha);

    if (!facts->foreign || !runs || writes || ha->cluster.phase == CLUSTER_NONE ||
        pause_keeps_foreign(ha)) {
        ha->foreign_ms = 0;
        return false;
    }
    ha->foreign_ms = ha->foreign_ms == 0 ? ha->now_ms : ha->foreign_ms;
    /* Before it answers it may be the primary, which was taken over and has outlived its guard. */
    if (action_may_start(ha) &&
        (facts->sql_ok || time_since(ha->now_ms, ha->foreign_ms) >= FOREIGN_SILENT_MS)) {
        action_start(
            ha,
            (struct pg_action){
                .kind = PG_ACTION_STOP, .epoch = ha->cluster.epoch, .stop = PG_STOP_FAST},
            "it was started outside of pgbaton");
    }
    return true;
}

static void plan(struct ha *ha)
{
    if (pause_plan(ha) || replaces_foreign(ha)) {
        return;
    }
    if (ha_is_mine(ha)) {
        grantee_plan(ha);
    } else if (ha->facts.unfit == PG_UNFIT_SHUTTING && action_may_start(ha)) {
        action_stop_server(ha, PG_STOP_FAST, ha->facts.why_unfit);
    } else if (!ha->leaving || leave_keeps_streaming(ha)) {
        standby_plan(ha);
    }
}

void postgres_tick(struct ha *ha)
{
    if (!ha->facts_known && !ha->leaving) {
        return;
    }
    check_system(ha);
    if (ha->fatal_ms != 0 || ha->settings.witness) {
        if (ha->leaving) {
            leave_plan(ha);
        }
        return;
    }
    forgive_failures(ha);
    unfit_tick(ha);
    stay_watch(ha);
    report_stopped(ha);
    local_tick(ha);
    sync_tell(ha);
    end_overtaken(ha);
    unguarded_tick(ha);
    wal_loss_tick(ha);
    damage_tick(ha);
    supply_tick(ha);
    copies_tick(ha);
    update_tick(ha);
    cascade_tick(ha);
    plan(ha);
    if (ha->leaving) {
        leave_plan(ha);
    }
    local_plan_reload(ha);
    slots_tick(ha);
    callbacks_tick(ha);
}
