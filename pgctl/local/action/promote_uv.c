/*
 * Promotion, and the marker that begins an epoch in the WAL.
 *
 * Replay brought to its end, pre_promote, guard armed, then the file `promote` and SIGUSR1: pg_ctl
 * would look only every tenth of a second whether it is done. Files for the new role come last,
 * unless there is replay to be hurried along by them, an archive, which a promotion would ask for
 * more, or a recovery_end_command to be made harmless. An upstream that is still in them ends with
 * the promotion.
 */
#include "pgctl/local/action/promote_uv.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/path.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_archive_sys.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_tail_sys.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/format/history.h"
#include "pgctl/local/action/inherit_uv.h"
#include "pgctl/local/archive/command_uv.h"
#include "pgctl/local/archive/runner_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/health/held_uv.h"
#include "pgctl/local/monitor/health/keep_out_uv.h"
#include "pgctl/local/monitor/integrity/high_water_uv.h"
#include "pgctl/local/monitor/replication/checkpoint_uv.h"
#include "pgctl/local/monitor/replication/pause_uv.h"
#include "pgctl/local/monitor/replication/replay_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/priority_uv.h"
#include "pgctl/local/service/record_uv.h"
#include "pgctl/local/slots/logical_promote_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/sql/session.h"

#define ASK_MS         5   /* How often a server being promoted is asked. */
#define STANDSTILL_MS  200 /* Replay that does not move for this long has come to its end. */
#define REPLAY_POLL_MS 20
#define ROOM_MS        5000 /* How long a step is tried again while users have all locks. */
#define ARCHIVE_MS     60000
#define ARCHIVE_NEW_MS 2000 /* The same in the first ARCHIVE_MS after a promotion. */
#define GUARD_MS       5000 /* A guard that has not answered by then hangs. */

/* What a promotion and its aftermath wait for. */
struct promotion {
    uint64_t skipped_ms;   /* When skipped timelines were last looked at; 0: not yet. */
    uint64_t promised_lsn; /* Replay has to get here: to the last whole record that was received. */
};
LOCAL_STATE(promotion);

/* --- The marker. --- */

static void after_role_files(struct local *local, struct job *job)
{
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
        return;
    }
    local_signal_reload(local);
}

/* What was set to hurry replay along has done its work. Beside the next action. */
static void write_role_files(struct local *local)
{
    struct job *job;

    local->awaits.hurry = false;
    job = local_conf_job(local, after_role_files);
    job->settings.keep_signal = false;
    job->settings.signal = FILES_SIGNAL_PRIMARY;
    job_submit(job);
}

static void on_position(struct local *local, const struct sql_result *result)
{
    struct pg_position position = {0};

    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1) {
        local_fail(
            local, "could not read its WAL position after its first write as the primary: %s",
            result->text);
        return;
    }
    if (!pg_lsn_parse(sql_cell(result, 0, 0), &position.lsn) ||
        !wal_segment_timeline(sql_cell(result, 0, 1), &position.timeline)) {
        local_fail(
            local,
            "PostgreSQL reported no valid WAL position after its first write as the primary");
        return;
    }
    if (local->status.armed_epoch != local->action.epoch) {
        local_fail(
            local, "its guard was killed (pgbaton-guard, the process that fences PostgreSQL), and "
                   "it must not serve without fencing; the daemon starts a new guard");
        return;
    }
    local->facts.in_recovery = false;
    local->facts.writable = true;
    local->unprotected = false;
    local->facts.writable_start = true;
    local->facts.start_epoch = local->action.epoch;
    local->facts.marker_lsn = position.lsn;
    local->facts.position = position;
    local_raise_priority(local); /* The standbys come now. */
    write_role_files(local);
    local->slots_ms = local->logical->ended_ms = 0; /* The others' slots, at once. */
    local->promotion->skipped_ms = 0;
    local->logical->promoted_ms = clock_boot_ms();
    checkpoint_after_promotion(local);
    local_finish(local, PG_RESULT_OK, position, "%s", "");
}

/* Users of a standby may have taken all locks that there are. Then it is tried again. */
static bool lacks_locks(struct local *local, const struct sql_result *result)
{
    if (result->failure != SQL_FAILURE_FULL ||
        time_since(clock_boot_ms(), local->step_ms) >= ROOM_MS) {
        return false;
    }
    held_make_room(local);
    return true;
}

/* The limits of a small query would give up a promotion because its disk is slow. So what flushes
 * WAL has as much time as the commit of a primary that serves. */
#define NO_STATEMENT_TIMEOUT "SET LOCAL statement_timeout = 0; "

static uint32_t flush_limit_ms(const struct local *local, uint32_t flushes)
{
    return (uint32_t)u64_max(
        (uint64_t)local->dynamic.primary_probe_timeout_ms, (uint64_t)flushes * LOCAL_QUERY_MS);
}

static void ask_marker(struct local *local);

static void on_marked(struct local *local, const struct sql_result *result)
{
    if (lacks_locks(local, result)) {
        step_poll(local, REPLAY_POLL_MS, ask_marker);
        return;
    }
    if (result->failure != SQL_FAILURE_NONE) {
        local_fail(local, "its first write as the primary failed: %s", result->text);
        return;
    }
    /* The control file shows the old timeline until a checkpoint; the file's name does not. */
    step_sql(
        local, local->watch,
        "SELECT pg_catalog.pg_current_wal_lsn(),"
        " pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn())",
        LOCAL_QUERY_MS, on_position);
}

/*
 * The marker must be on the disk, and only then do standbys get it. A commit sees to that, but it
 * needs a transaction ID. The end of a segment does the same without one. That is not the usual
 * way, because the first commits would wait until the whole segment is written and sent.
 * No standby is waited for, see session.c: they follow only when this has been written.
 */
static void emit_marker(struct local *local, bool commits, sql_next *next)
{
    char query[320];

    sql_print(
        query, sizeof query,
        commits ? NO_STATEMENT_TIMEOUT SESSION_COMMIT_MESSAGE("'epoch=%" PRIu64 "'")
                : NO_STATEMENT_TIMEOUT
            "SELECT pg_catalog.pg_switch_wal() FROM " SESSION_WRITE_WAL("epoch=%" PRIu64),
        local->action.epoch);
    step_sql(local, local->watch, query, flush_limit_ms(local, 1), next);
}

/* What makes this server refuse a commit is in the data, so every other node would refuse it too.
 * And the cure needs a primary, as VACUUM does at the stop before wraparound. */
static void on_committed(struct local *local, const struct sql_result *result)
{
    if (result->failure == SQL_FAILURE_STATEMENT) {
        log_warning("PostgreSQL refuses commits, but continues as the primary: %s", result->text);
        emit_marker(local, false, on_marked);
    } else {
        on_marked(local, result);
    }
}

static void ask_marker(struct local *local)
{
    emit_marker(local, true, on_committed);
}

static void send_marker(struct local *local, struct job *job)
{
    (void)job;
    local->step_ms = clock_boot_ms();
    ask_marker(local);
}

static enum status work_record(struct job *job, struct err *err)
{
    const enum status status = files_protect(&job->files, err);

    return status == STATUS_OK ? files_write_record(&job->files, &job->record, err) : status;
}

static void write_marker(struct local *local)
{
    struct job *job = job_new(local, work_record, send_marker);

    /* Before the commit: WAL with the marker beside a record without it would look too old. */
    job->record = local->record;
    if (job->record.data_dir_id == 0) {
        job->record.data_dir_id = clock_random_u64();
    }
    job->record.marker_epoch = local->action.epoch;
    job->record.follow_epoch = 0;
    job->record.follow_timeline = 0;
    job->record.follow_lsn = job->record.promised_lsn = 0;
    job->record.partial = false;
    job->record.restored = job->record.left_behind = false;
    record_begin(job);
    job_submit_action(job);
}

bool promote_hold_writes(struct local *local)
{
    local->awaits.holds_writes = logical_may_be_passed(local);
    return local->awaits.holds_writes;
}

/* These files open the directory to other starts, so it gets its protection first. */
static enum status work_release(struct job *job, struct err *err)
{
    const enum status status = files_protect(&job->files, err);

    return status == STATUS_OK ? files_write_settings(&job->files, &job->settings, err) : status;
}

static void after_release(struct local *local, struct job *job)
{
    (void)job;
    edits_reload(local);
    write_marker(local);
}

/* Before the marker, so that clients can write when the cluster tells them to. */
static void release_writes(struct local *local)
{
    struct job *job;

    if (!keep_out_end(local) && !local->awaits.holds_writes) {
        write_marker(local);
        return;
    }
    local->awaits.holds_writes = false;
    job = local_conf_job(local, after_release);
    job->work = work_release;
    job_submit_action(job);
}

static void on_skipped(struct local *local, const struct sql_result *result)
{
    if (lacks_locks(local, result)) {
        step_poll(local, REPLAY_POLL_MS, action_write_marker);
    } else if (result->failure != SQL_FAILURE_NONE) {
        local_fail(
            local,
            "pg_switch_wal() failed (a new primary runs it so that logical subscribers miss none "
            "of its commits): %s",
            result->text);
    } else {
        release_writes(local);
    }
}

/* At once: clients may write already, or they wait for it. */
void action_write_marker(struct local *local)
{
    const uint32_t count = (uint32_t)u64_min(promote_count_skipped(local), PROMOTE_SKIPPED_MAX);
    char query[400];

    if (count == 0) {
        release_writes(local);
        return;
    }
    sql_print(
        query, sizeof query,
        NO_STATEMENT_TIMEOUT "SELECT pg_catalog.count(*) FROM (SELECT " SESSION_WRITE_WAL(
            "gap") ", pg_catalog.pg_switch_wal()"
                   " FROM pg_catalog.generate_series(1, %" PRIu32 ")) AS skipped",
        count);
    step_sql(local, local->watch, query, flush_limit_ms(local, count), on_skipped);
}

/* --- The archive. --- */

struct archive_args {
    struct wal_shape shape;
    struct files_timelines timelines;
    bool is_refused;  /* See files_archive_skipped(). */
    bool has_skipped; /* The history of the timeline before ours waits for the archiver. */
};

static enum status work_archive(struct job *job, struct err *err)
{
    struct archive_args *args = job_args(job, sizeof *args);
    char ready[FILES_PATH_SIZE + 64];
    enum status status;

    if (args->shape.segment_bytes != 0 &&
        files_restore_partial(&job->files, args->timelines.own, args->shape, err) != STATUS_OK) {
        log_warning("a replica that was offline may have to be cloned again: %s", err->text);
    }
    status = files_archive_skipped(&job->files, args->timelines.own, &args->is_refused, err);
    path_print(
        ready, sizeof ready, "%s/pg_wal/archive_status/%08" PRIX32 ".history.ready",
        job->files.data_dir, args->timelines.own - 1);
    args->has_skipped = file_exists(ready);
    return status;
}

static bool is_new_primary(const struct local *local)
{
    return local->logical->promoted_ms != 0 &&
           time_since(clock_boot_ms(), local->logical->promoted_ms) < ARCHIVE_MS;
}

static void after_archive(struct local *local, struct job *job)
{
    struct archive_args *args = job_args(job, sizeof *args);

    if (args->has_skipped && local->facts.writable) {
        /* A site that follows the archive finds the new timeline only behind the skipped ones. */
        archive_wake(local);
    }
    if (job->status != STATUS_OK) {
        log_warning("a timeline history file may be missing from the archive: %s", job->err.text);
    } else if (args->is_refused) {
        log_warning("archive_command failed for the history file of a timeline that no server "
                    "uses. If that file is not in the archive, take a new base backup");
    }
}

void promote_archive_skipped(struct local *local)
{
    const uint64_t now_ms = clock_boot_ms();
    struct job *job;
    struct archive_args *args;

    if (!local->facts.writable || (local->promotion->skipped_ms != 0 &&
                                   time_since(now_ms, local->promotion->skipped_ms) <
                                       (is_new_primary(local) ? ARCHIVE_NEW_MS : ARCHIVE_MS))) {
        return;
    }
    local->promotion->skipped_ms = now_ms;
    job = job_new(local, work_archive, after_archive);
    args = job_args(job, sizeof *args);
    args->timelines.own = local->facts.position.timeline;
    args->shape = (struct wal_shape){
        .segment_bytes = local->control.segment_bytes, .page_bytes = local->control.page_bytes};
    job_submit_aside(job);
}

/* --- 5. Waiting for the end of recovery. --- */

static void ask_recovery(struct local *local);

/*
 * PostgreSQL takes damaged WAL for the end of it, and is promoted all the same. But this node was
 * chosen for what it had received, and may have confirmed those commits. Nobody follows it before
 * its marker, so it ends here. It has written some WAL of its own by now, which must not pass for
 * what is missing. So its high-water mark is put out of reach, until it follows the next primary.
 * The promise stands in the record, because another daemon may have begun the promotion.
 */
static bool ends_too_early(struct local *local, const char *replayed_text)
{
    const uint64_t promised_lsn = local->record.promised_lsn;
    char whole[PG_LSN_TEXT_SIZE];
    uint64_t replayed = 0;

    /* 0: somebody has restarted it since, and runs it as a primary. */
    if (!pg_lsn_parse(replayed_text, &replayed) || replayed == 0 || replayed >= promised_lsn) {
        local->kept_lsn = replayed;
        return false;
    }
    (void)proc_signal((pid_t)local->status.server_pid, SIGQUIT); /* It may have ended already. */
    high_water_put_out_of_reach(local);
    pg_lsn_print(promised_lsn, whole);
    local_fail(
        local, "its WAL is damaged: replay ends at %s, but it had received WAL up to %s",
        replayed_text, whole);
    return true;
}

/* If the request comes while replay has just asked for another WAL receiver, replay first sleeps
 * for wal_retrieve_retry_interval. And somebody may have stopped it with a signal. */
static void wake_replay(const struct local *local)
{
    const pid_t startup = children_find(local, "startup", NULL);

    (void)proc_signal(startup, SIGHUP); /* It may be done. */
    (void)proc_signal(startup, SIGCONT);
}

static void finish_promotion(struct local *local)
{
    if (local->was_mute) {
        logical_settle(local, action_write_marker);
    } else {
        action_write_marker(local);
    }
}

static void on_recovery(struct local *local, const struct sql_result *result)
{
    if (lacks_locks(local, result)) {
        step_poll(local, REPLAY_POLL_MS, ask_recovery);
        return;
    }
    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1) {
        local_fail(local, "lost the connection to PostgreSQL during promotion: %s", result->text);
        return;
    }
    if (text_equal(sql_cell(result, 0, 0), "f")) {
        if (ends_too_early(local, sql_cell(result, 0, 1))) {
            return;
        }
        log_info(
            "promoted after %llu ms",
            (unsigned long long)time_since(clock_boot_ms(), local->step_ms));
        inherit_after_recovery(local, finish_promotion);
        return;
    }
    wake_replay(local);
    if (replay_unfreed_ms(local) >= STANDSTILL_MS) {
        replay_free(local, ask_recovery); /* There may have been more to replay. */
        return;
    }
    step_poll(local, ASK_MS, ask_recovery);
}

static void ask_recovery(struct local *local)
{
    if (watch_is_gone(local) || local->facts.run == PG_RUN_DYING) {
        local_fail(local, "PostgreSQL exited during promotion: " LOCAL_SEE_LOG);
        return;
    }
    if (local->facts.mute) {
        step_poll(local, ASK_MS, ask_recovery);
        return;
    }
    step_sql(
        local, local->watch,
        "SELECT pg_catalog.pg_is_in_recovery(),"
        " coalesce(pg_catalog.pg_last_wal_replay_lsn(), '0/0')",
        LOCAL_QUERY_MS, on_recovery);
}

/* --- 4. Armed, then promoted: never the other way round. --- */

struct promote_args {
    struct files_timelines timelines;
    struct pg_origin origin;
    enum archive_drops drops;
    bool writes_record;
};

static enum status work_promote(struct job *job, struct err *err)
{
    struct promote_args *args = job_args(job, sizeof *args);
    const uint64_t name = history_name(args->origin.cluster, clock_random_u64());
    enum status status = files_name_timeline(&job->files, args->timelines.own, name, err);

    if (status == STATUS_OK) {
        status = files_skip_timelines(&job->files, &args->timelines, err);
    }
    if (status == STATUS_OK && args->drops == ARCHIVE_DROPS_HISTORIES) {
        status = files_give_up_histories(&job->files, args->timelines.own, err);
    } else if (status == STATUS_OK && args->drops == ARCHIVE_DROPS_ALL) {
        status = files_give_up_archiving(&job->files, args->timelines.own, err);
    }
    if (status == STATUS_OK && args->writes_record) {
        status = files_write_record(&job->files, &job->record, err);
    }
    return status == STATUS_OK ? files_make_promote(&job->files, err) : status;
}

static void signal_promote(struct local *local, struct job *job)
{
    (void)job;
    local->step_ms = clock_boot_ms();
    replay_begin_promotion(local);
    local->unprotected = true;
    if (!proc_signal((pid_t)local->status.server_pid, SIGUSR1)) {
        local_fail(local, "PostgreSQL is no longer running");
        return;
    }
    local->start.checkpoint_due = true;
    step_poll(local, ASK_MS, ask_recovery);
}

static void on_armed(struct local *local, const struct guard_refused *refused)
{
    const uint64_t promised_lsn =
        local->last_replayed < local->promotion->promised_lsn ? local->promotion->promised_lsn : 0;
    struct job *job;
    struct promote_args *args;

    if (refused != NULL) {
        local_finish(
            local, PG_RESULT_REFUSED, (struct pg_position){0}, "the guard refused: %s",
            refused->text);
        return;
    }
    if (!local->facts.in_recovery) { /* It is writable already, and has its new deadline. */
        checkpoint_take_over(local);
        if (local->record.promised_lsn != 0) {
            local->step_ms = clock_boot_ms();
            ask_recovery(local);
        } else {
            action_write_marker(local);
        }
        return;
    }
    job = job_new(local, work_promote, signal_promote);
    args = job_args(job, sizeof *args);
    args->drops = archive_on_promoting(local);
    args->origin.cluster = local->action.cluster;
    args->timelines = (struct files_timelines){
        .own = local->facts.position.timeline,
        .served = local->action.served_timeline,
        .next = local->action.timeline,
    };
    /* If it dies before it has written its marker, nothing else tells which WAL it continued. */
    if (local->record.data_dir_id != 0 &&
        (local->action.marker_epoch > local->record.marker_epoch ||
         promised_lsn != local->record.promised_lsn)) {
        job->record = local->record;
        job->record.marker_epoch = u64_max(local->action.marker_epoch, local->record.marker_epoch);
        job->record.promised_lsn = promised_lsn;
        args->writes_record = true;
        record_begin(job);
    }
    job_submit_action(job);
}

/* The guard of a standby has no timer that would end it. If it wakes later and takes the deadline,
 * nobody promotes the server any more. */
static void await_armed(struct local *local)
{
    if (local->awaits.guard_request == 0) {
        return;
    }
    if (time_since(clock_boot_ms(), local->step_ms) < GUARD_MS) {
        step_poll(local, REPLAY_POLL_MS, await_armed);
    } else {
        local_fail(local, "its guard is not responding");
    }
}

static void arm(struct local *local)
{
    const struct guard_deadline deadline = {
        .fence_ms = local->action.fence_at_ms, .end_ms = local->action.deadline_ms};

    local->step_ms = clock_boot_ms();
    step_poll(local, REPLAY_POLL_MS, await_armed);
    step_guard(
        local, guard_client_promoted(&local->guard, local->action.epoch, deadline), on_armed);
}

/* --- 3. pre_promote. --- */

static void after_pre_promote(struct local *local, const struct run_result *result)
{
    char why[PG_TEXT_SIZE - 40];

    if (!run_succeeded(result)) {
        run_explain(result, why, sizeof why);
        local_finish(
            local, PG_RESULT_REFUSED, (struct pg_position){0},
            "pre_promote refused the promotion: %s", why);
        return;
    }
    inherit_in_recovery(local, arm);
}

static void run_pre_promote(struct local *local)
{
    struct run_spec spec;

    if (local->pg.pre_promote == NULL || local->pg.pre_promote[0] == '\0') {
        inherit_in_recovery(local, arm);
        return;
    }
    local_script_spec(local, &spec);
    run_spec_shell(&spec, local->pg.pre_promote);
    step_run(local, &spec, after_pre_promote);
}

/* --- 2. Replay. --- */

static void ask_replay(struct local *local);
static void write_hurry_files(struct local *local);

static void after_find_whole(struct local *local, struct job *job)
{
    if (job->status != STATUS_OK) {
        log_warning("could not read the last WAL that this node received: %s", job->err.text);
    }
    local->promotion->promised_lsn = replay_found_whole(job);
    ask_replay(local);
}

/* False if the files have to tell first. */
static bool find_promised(struct local *local, uint64_t received, uint64_t replayed)
{
    struct job *job;

    if (received == local->promised_for_lsn) {
        return true;
    }
    local->promised_for_lsn = received;
    job = replay_find_whole(
        local, received, replayed, &local->promotion->promised_lsn, after_find_whole);
    if (job != NULL) {
        job->may_fail = true;
        job_submit_action(job);
    }
    return job == NULL;
}

/* Replay is over when it has all, or stands still and nothing holds it up. */
static void on_replay(struct local *local, const struct sql_result *result)
{
    const uint64_t now_ms = clock_boot_ms();
    uint64_t received = 0;
    uint64_t replayed = 0;

    watch_note_failure(local, result->failure);
    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1 ||
        !pg_lsn_parse(sql_cell(result, 0, 0), &received) ||
        !pg_lsn_parse(sql_cell(result, 0, 1), &replayed)) {
        local_fail(local, "could not read the state of replay: %s", result->text);
        return;
    }
    if (!find_promised(local, received, replayed)) {
        return;
    }
    if (replayed != local->last_replayed) {
        local->last_replayed = replayed;
        local->step_ms = now_ms;
        (void)snprintf(
            local->facts.progress, sizeof local->facts.progress, "replay, %" PRIu64 " kB to go",
            received > replayed ? (received - replayed) / 1024 : 0);
        local->facts.progress_ms = now_ms;
        local_flush(local);
    }
    if (text_equal(sql_cell(result, 0, 3), "t")) {
        local->last_replayed = 0; /* Its standstill counts from when it goes on. */
        pause_end(local, ask_replay);
    } else if (
        !local->awaits.hurry &&
        (local_note_end_command(local, sql_cell(result, 0, 5)) || replayed < received ||
         text_equal(sql_cell(result, 0, 2), "t") || promote_reads_rest(local) ||
         local->awaits.holds_writes || pgparams_primary_is_serializable(&local->pg))) {
        write_hurry_files(local);
    } else if (
        replayed < local->promotion->promised_lsn &&
        time_since(now_ms, local->step_ms) < STANDSTILL_MS) {
        step_poll(local, REPLAY_POLL_MS, ask_replay);
    } else if (replayed < received && text_equal(sql_cell(result, 0, 4), "t")) {
        local->step_ms = now_ms;
        replay_free(local, ask_replay);
    } else {
        logical_settle(local, run_pre_promote);
    }
}

static void ask_replay(struct local *local)
{
    step_sql(
        local, local->watch,
        "SELECT coalesce(pg_catalog.pg_last_wal_receive_lsn(), '0/0'),"
        " coalesce(pg_catalog.pg_last_wal_replay_lsn(), '0/0'),"
        " pg_catalog.current_setting('restore_command') OPERATOR(pg_catalog.<>) '',"
        " pg_catalog.pg_is_wal_replay_paused(), " REPLAY_IS_HELD_UP
        ", pg_catalog.current_setting('recovery_end_command')",
        LOCAL_QUERY_MS, on_replay);
}

/* --- 1. Where it is needed: the files of a primary, with nothing that holds up replay. --- */

static void after_hurry_files(struct local *local, struct job *job)
{
    (void)job;
    edits_reload(local);
    local->step_ms = clock_boot_ms();
    ask_replay(local);
}

static void write_hurry_files(struct local *local)
{
    local->awaits.hurry = true;
    job_submit_action(local_conf_job(local, after_hurry_files));
}

static void after_mute_files(struct local *local, struct job *job)
{
    (void)job;
    edits_reload(local);
    run_pre_promote(local);
}

/* It replays all that it has before it ends its recovery. */
static void promote_mute(struct local *local)
{
    local_stop_following(local);
    if (promote_hold_writes(local) || promote_reads_rest(local) ||
        pgparams_primary_is_serializable(&local->pg)) {
        job_submit_action(local_conf_job(local, after_mute_files));
    } else {
        run_pre_promote(local);
    }
}

void action_promote(struct local *local)
{
    local_raise_priority(local);
    local->promotion->promised_lsn = local->promised_for_lsn = local->kept_lsn = 0;
    local->was_mute = local->facts.mute;
    if (local->was_mute) {
        promote_mute(local);
        return;
    }
    if (!watch_is_up(local) || !local->facts.sql_ok) {
        local_fail(
            local, "PostgreSQL is not ready to be promoted: %s", pg_run_name(local->facts.run));
        return;
    }
    local_stop_following(local);
    local->last_replayed = 0;
    if (!local->facts.in_recovery) {
        /* The primary of the epoch before, granted again; or one found running at a take-over. */
        arm(local);
    } else {
        (void)promote_hold_writes(local);
        ask_replay(local); /* Most likely it has caught up, and nothing is to be written. */
    }
}
