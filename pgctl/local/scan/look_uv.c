/*
 * Facts from the data directory: its state, and the daemon's own record in it.
 */
#include "pgctl/local/scan/look_uv.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_old_sys.h"
#include "pgctl/datadir/files_own_sys.h"
#include "pgctl/datadir/files_places_sys.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/datadir/files_volume_sys.h"
#include "pgctl/format/history.h"
#include "pgctl/local/action/clone_uv.h"
#include "pgctl/local/action/promote_uv.h"
#include "pgctl/local/action/start_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/monitor/high_water_uv.h"
#include "pgctl/local/monitor/sync_uv.h"
#include "pgctl/local/scan/measure_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/watch_uv.h"
#include "pgctl/record.h"

/* The work on the data directory that is under way, and what it has found. */
struct look {
    bool running;
    bool places_failed; /* The places of its tablespaces could not be written down. */
    bool has_record;
    bool is_left_behind;     /* The record is to say so. */
    bool keeps_signals;      /* watch_keep_signals() is at work. */
    uint32_t origin_asked;   /* The timeline whose origin was read last, or is being read. */
    uint32_t history_copied; /* See files_keep_history(). */
    uint32_t record_jobs;    /* How many jobs write the record. */
};
LOCAL_STATE(look);

/* --- The record. --- */

static enum status work_write_record(struct job *job, struct err *err)
{
    return files_write_record(&job->files, &job->record, err);
}

void record_begin(struct job *job)
{
    struct local *local = job->local;

    job->writes_record = true;
    local->record = job->record;
    local->look->record_jobs++;
}

static void set_record(struct local *local, const struct pg_record *record)
{
    local->facts.record = *record;
    local->look->has_record = true;
    local_flush(local);
}

void record_written(struct local *local, const struct job *job)
{
    ASSERT(local->look->record_jobs > 0);
    local->look->record_jobs--;
    if (job->status == STATUS_OK) {
        set_record(local, &job->record);
    }
    if (local->look->record_jobs == 0) {
        local->record = local->facts.record; /* Nothing more is under way: this is what is there. */
    }
}

static void after_record(struct local *local, struct job *job)
{
    (void)local;
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
    }
}

static void write_record(struct local *local, const struct pg_record *record)
{
    struct job *job = job_new(local, work_write_record, after_record);

    job->record = *record;
    record_begin(job);
    job_submit(job);
}

/* A data directory that somebody else made, or whose record is damaged, gets one. */
static void adopt_directory(struct local *local, const struct files_look *look)
{
    const struct pg_record record = {.data_dir_id = clock_random_u64()};

    if (look->has_record) {
        log_warning(RECORD_FILE_NAME
                    " is damaged, so nobody knows whose WAL this data directory has; a "
                    "replica may have to be rebuilt with `pgbatonctl reinit`");
    }
    log_info("data directory gets a record, as %016llx", (unsigned long long)record.data_dir_id);
    write_record(local, &record);
}

void watch_note_epoch(struct local *local, struct pg_position end)
{
    struct pg_record record = local->record;
    const uint64_t epoch = record_epoch_at(&record, end);

    if (record.data_dir_id == 0 || record.partial || epoch == record.marker_epoch) {
        return;
    }
    record.marker_epoch = epoch;
    write_record(local, &record);
}

void watch_mark_forked(struct local *local, const char *why)
{
    struct pg_record record = local->record;

    if (record.data_dir_id == 0 || record.partial || record.forked || local->busy) {
        return;
    }
    log_error(
        "the data directory has WAL that no other node has, so this replica cannot follow: %s",
        why);
    record.forked = record.fork_has_data = true;
    write_record(local, &record);
}

void watch_renew_id(struct local *local, job_next *next)
{
    struct job *job = job_new(local, work_write_record, next);

    job->record = local->record;
    job->record.data_dir_id = clock_random_u64();
    log_info(
        "the data directory is a backup, which may lack commits; it gets the new id %016llx",
        (unsigned long long)job->record.data_dir_id);
    record_begin(job);
    job_submit_action(job);
}

void local_set_left_behind(struct local *local, bool is_left_behind)
{
    local->look->is_left_behind = is_left_behind;
}

void watch_mark_left_behind(struct local *local)
{
    struct pg_record record = local->record;

    if (local->look->is_left_behind && !local->busy && !record.left_behind &&
        record.data_dir_id != 0 && !record.partial) {
        record.left_behind = true;
        write_record(local, &record);
    }
}

/* --- Who has begun the timeline. --- */

struct read_origin_args {
    struct pg_origin origin;
};

static enum status work_read_origin(struct job *job, struct err *err)
{
    struct read_origin_args *args = job_args(job, sizeof *args);
    const enum status status =
        files_read_history(&job->files, args->origin.timeline, &job->text, err);

    if (status == STATUS_OK) {
        args->origin.cluster = history_cluster(job->text);
    }
    return status;
}

static void after_read_origin(struct local *local, struct job *job)
{
    struct read_origin_args *args = job_args(job, sizeof *args);

    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
    } else if (args->origin.timeline == local->look->origin_asked) {
        local->facts.origin = args->origin;
        local_flush(local);
    }
}

void watch_read_origin(struct local *local)
{
    const uint32_t timeline = pg_facts_timeline(&local->facts);
    struct job *job;
    struct read_origin_args *args;

    if (timeline == local->look->origin_asked) {
        return;
    }
    local->look->origin_asked = timeline;
    local->facts.origin = (struct pg_origin){.timeline = 0};
    if (timeline != 0) {
        job = job_new(local, work_read_origin, after_read_origin);
        args = job_args(job, sizeof *args);
        args->origin.timeline = timeline;
        job_submit(job);
    }
}

/* --- Protection from a second primary. --- */

bool watch_is_managed(const struct local *local)
{
    return local->record.marker_epoch != 0 || local->record.follow_epoch != 0;
}

struct protect_args {
    struct files_look look;
};

static enum status work_protect(struct job *job, struct err *err)
{
    struct protect_args *args = job_args(job, sizeof *args);
    const enum status status = files_protect(&job->files, err);

    files_look_at(&job->files, &args->look);
    return status == STATUS_OK && !args->look.wants_recovery ? files_close(&job->files, false, err)
                                                             : status;
}

static void after_protect(struct local *local, struct job *job)
{
    (void)local;
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
    }
}

void watch_protect(struct local *local)
{
    job_submit(job_new(local, work_protect, after_protect));
}

/*
 * A start leaves the directory closed to others. It is opened again, so that an administrator who
 * looks for an error can start PostgreSQL by hand and see it. That PostgreSQL will be a standby.
 * While an action runs nothing is done, because the action may have prepared the next start.
 */
static void keep_protected(struct local *local, const struct files_look *look)
{
    const bool is_missing = look->signal == FILES_SIGNAL_NONE && watch_is_managed(local);
    /* What a restored backup says about its recovery is still needed. */
    const bool is_closed = look->is_closed && !look->wants_recovery;

    if (look->data == PG_DATA_VALID && !local->busy && !local->is_free &&
        !local->start.stays_closed && (is_closed || is_missing)) {
        watch_protect(local);
    }
}

struct keep_signals_args {
    pid_t pid;
    struct files_history history;
    bool protects;    /* Make sure that nobody else can write in the directory. */
    bool leaves_open; /* PostgreSQL is left to its users. */
    bool unprotected; /* files_protect() has failed; see `err`. */
    bool is_missing;  /* The file that the job keeps was missing. */
    bool cleaned;     /* See files_clean_auto(). */
};

/* After a stop somebody may start the server by hand. It must not find a recovery target then. */
static enum status keep_signals(struct job *job, struct err *err)
{
    struct keep_signals_args *args = job_args(job, sizeof *args);
    const enum status status = args->leaves_open
                                   ? files_clean_auto_in_pause(&job->files, &args->cleaned, err)
                                   : files_clean_auto(&job->files, &args->cleaned, err);

    if (status != STATUS_OK) {
        return status;
    }
    if (!args->protects) {
        return files_block_promotion(&job->files, err);
    }
    if (args->leaves_open) {
        return STATUS_OK;
    }
    args->unprotected = !files_is_protected(&job->files);
    return args->unprotected ? files_protect(&job->files, err) : STATUS_OK;
}

static enum status work_keep_signals(struct job *job, struct err *err)
{
    struct keep_signals_args *args = job_args(job, sizeof *args);
    enum status status = keep_signals(job, err);

    /* People are told to delete a record with one of these marks. */
    if (status == STATUS_OK && !job->record.forked && !job->record.left_behind) {
        status = files_keep_record(&job->files, args->pid, &job->record, &args->is_missing, err);
    }
    return status == STATUS_OK ? files_keep_history(&job->files, &args->history, err) : status;
}

static void after_keep_signals(struct local *local, struct job *job)
{
    struct keep_signals_args *args = job_args(job, sizeof *args);

    local->look->keeps_signals = false;
    if (args->unprotected) {
        log_warning(
            "standby.signal was missing in the data directory of the primary. It keeps others from "
            "starting a second primary there");
        local->unprotected = true; /* Somebody may have done so meanwhile. */
    }
    if (args->is_missing && job->status == STATUS_OK) {
        log_warning(
            RECORD_FILE_NAME
            " was removed from the data directory. A failover needs it, so it is written again");
    }
    local->look->history_copied = args->history.copied;
    if (args->history.is_restored) {
        log_warning(
            "%08" PRIX32 ".history in pg_wal was removed or emptied. Replicas need it, so it is "
            "restored. Do not remove files there",
            args->history.timeline);
    }
    if (args->cleaned) {
        log_warning(
            "ALTER SYSTEM has set parameters that only the daemon sets, and they are removed "
            "from postgresql.auto.conf. Put recovery_min_apply_delay or restore_command into "
            "postgresql.recovery_conf of the settings file, and synchronous_standby_names into "
            "postgresql.parameters, or use synchronous_mode");
        sync_suspect(local);
        local_signal_reload(local);
    }
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
    }
}

void watch_keep_signals(struct local *local)
{
    const struct pg_facts *facts = &local->facts;
    struct job *job;
    struct keep_signals_args *args;

    clone_watch(local);
    /* A promotion needs the name that is blocked, and removes the file of a standby. */
    if (local->look->keeps_signals || !watch_is_managed(local) ||
        !(facts->in_recovery || facts->writable) || promote_is_under_way(local) ||
        watch_is_recovered_by_hand(local)) {
        return;
    }
    local->look->keeps_signals = true;
    job = job_new(local, work_keep_signals, after_keep_signals);
    args = job_args(job, sizeof *args);
    args->protects = !facts->in_recovery;
    args->leaves_open = local->is_free;
    args->pid = (pid_t)local->status.server_pid;
    job->record = local->record;
    args->history = (struct files_history){
        .timeline = facts->position.timeline, .copied = local->look->history_copied};
    job_submit(job);
}

/* --- Other files in the place of those of a server that runs. --- */

struct end_covered_args {
    uint64_t start_wall_ms; /* Of the server. */
    bool is_spoilt;         /* See files_end_covered(). */
};

static enum status work_end_covered(struct job *job, struct err *err)
{
    struct end_covered_args *args = job_args(job, sizeof *args);

    return files_end_covered(&job->files, job->text, args->start_wall_ms, &args->is_spoilt, err);
}

static void after_end_covered(struct local *local, struct job *job)
{
    struct end_covered_args *args = job_args(job, sizeof *args);

    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
    }
    if (args->is_spoilt) {
        log_error(
            "global/pg_control of the database that has appeared is from the server that ran, "
            "so this one must not be started: `pgbatonctl reinit` replaces it");
    }
    local->control_known = false;
    local->up.control_mtime_ns = 0;
    watch_look(local);
}

void watch_end_covered(struct local *local)
{
    const pid_t server = (pid_t)local->status.server_pid;
    char used_dir[PATH_MAX];
    struct job *job;
    struct end_covered_args *args;

    if (!proc_read_link(server, "cwd", used_dir) || !proc_signal(server, SIGKILL)) {
        return;
    }
    log_error(
        "another database has appeared at \"%s\", by a mount or a copy; "
        "PostgreSQL would write into it, and is killed",
        local->files.data_dir);
    job = job_new(local, work_end_covered, after_end_covered);
    args = job_args(job, sizeof *args);
    job->text = strdup(used_dir);
    ASSERT(job->text != NULL);
    args->start_wall_ms = local->facts.postmaster_start_wall_ms; /* 0 counts as spoilt. */
    job_submit(job);
}

/* --- A look at the directory. --- */

/* The end of its WAL was found by a short search. A second one would read all WAL since the
 * checkpoint, while clients wait for the next primary. */
static bool has_just_died(const struct local *local)
{
    return local->measure->least_lsn != 0 && local->facts.wal_end.lsn != 0 &&
           time_since(clock_boot_ms(), local->facts.stopped_since_ms) < LOCAL_TICK_MS;
}

struct look_args {
    struct files_look look;
    pid_t pid;
};

static enum status work_look(struct job *job, struct err *err)
{
    struct look_args *args = job_args(job, sizeof *args);

    files_look_at(&job->files, &args->look);
    return args->look.data == PG_DATA_VALID ? files_keep_places(&job->files, err) : STATUS_OK;
}

/* A rewind or clone that did not end may have left files outside of the data directory. */
static enum status work_restore_and_look(struct job *job, struct err *err)
{
    struct look_args *args = job_args(job, sizeof *args);
    const struct files_look *look = &args->look;
    enum status status = files_put_back_old(&job->files, false, err);

    files_look_at(&job->files, &args->look);
    if (status == STATUS_OK && files_own_is_away(&job->files) && !look->server_runs &&
        (look->data == PG_DATA_VALID || look->lost == PG_LOST_FILES)) {
        status = files_return_own(&job->files, err);
        files_look_at(&job->files, &args->look);
    }
    return status == STATUS_OK && look->data == PG_DATA_VALID ? files_keep_places(&job->files, err)
                                                              : status;
}

void watch_note_places(struct local *local, const struct job *job)
{
    const bool failed = job->status != STATUS_OK;

    if (failed && !local->look->places_failed) {
        log_warning("a later clone may fail: %s", job->err.text);
    }
    local->look->places_failed = failed;
}

void watch_look_done(struct local *local, const struct files_look *look)
{
    struct pg_facts *facts = &local->facts;

    if (look->data == PG_DATA_BROKEN && facts->data != PG_DATA_BROKEN) {
        log_error("data directory \"%s\": %s", local->files.data_dir, look->broken);
    }
    local->mount_id = look->mount_id;
    facts->data = look->data;
    facts->lost = look->lost;
    text_copy_cut(facts->why_broken, sizeof facts->why_broken, look->broken);
    if (local->look->record_jobs == 0) {
        facts->record = local->record = look->record;
    }
    if (facts->high_water.data_dir_id == 0) {
        /* From now on our memory is newer. */
        high_water_take(local, look->high_water);
    }
    local->conninfo_in_files = look->conninfo_set;
    facts->conninfo_set =
        look->conninfo_set || (facts->run == PG_RUN_UP && local->up.memory.conninfo_in_effect);
    local->look->has_record = look->has_record && look->record.data_dir_id != 0;
    local->signal = look->signal;
    local->is_backup = look->is_backup;
    local->is_own_backup = local->is_own_backup && look->is_backup;
    facts->is_backup = look->is_backup && !local->is_own_backup;
    local->wants_recovery = look->wants_recovery;
    local_set_version(local, look->version);
    if (look->data != PG_DATA_VALID && look->data != PG_DATA_PARTIAL) {
        facts->system_identifier = 0;
        facts->control_end = facts->wal_end = (struct pg_position){0};
        facts->shut_down_cleanly = facts->was_primary = facts->is_minimal = facts->was_reset =
            false;
        local->control_known = false;
        local->up.control_mtime_ns = 0;
    } else if (look->control_mtime_ns != local->up.control_mtime_ns && !local->busy) {
        /* The control file also changes at each checkpoint of a server that runs. */
        if ((facts->run == PG_RUN_STOPPED && !has_just_died(local)) || !local->control_known) {
            local->up.control_mtime_ns = look->control_mtime_ns;
            measure_start(local);
        }
    }
    local_flush(local);
}

bool watch_makes_directory(const struct local *local)
{
    return local->busy &&
           (local->action.kind == PG_ACTION_INITDB || local->action.kind == PG_ACTION_CLONE ||
            local->action.kind == PG_ACTION_REWIND);
}

static void after_look(struct local *local, struct job *job)
{
    struct look_args *args = job_args(job, sizeof *args);

    local->look->running = false;
    watch_note_places(local, job);
    if (watch_makes_directory(local)) {
        return; /* It looks by itself when it is done. */
    }
    watch_look_done(local, &args->look);
    /* A look that began beside our own server may have seen that one. */
    if (args->look.server_runs && args->pid == 0 && watch_is_gone(local) && !local->busy) {
        watch_adopt(local);
    }
    if (args->look.data == PG_DATA_VALID && !local->look->has_record && !local->busy) {
        adopt_directory(local, &args->look);
    }
    keep_protected(local, &args->look);
    clone_note_look(local);
}

void watch_look(struct local *local)
{
    struct job *job;
    struct look_args *args;

    if (local->look->running || local->closing) {
        return;
    }
    local->look->running = true;
    job = job_new(
        local, watch_makes_directory(local) ? work_look : work_restore_and_look, after_look);
    args = job_args(job, sizeof *args);
    args->pid = (pid_t)local->status.server_pid;
    job_submit(job);
}
