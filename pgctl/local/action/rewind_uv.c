/*
 * pg_rewind: the directory goes back to where its WAL left the source's, and takes on the rest.
 *
 * The source is asked first: whether it is writable, of this cluster, and has had a checkpoint
 * since its promotion, without which pg_rewind takes its old timeline for the current one.
 *
 * The directory is marked as partial while pg_rewind writes: what it leaves half done must be
 * cloned. The mark is outside of the directory. The record in it is replaced by that of the source
 * early. The files of this node wait outside too, see files_own_sys.c.
 */
#include "pgctl/local/action/rewind_uv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_dir_sys.h"
#include "pgctl/datadir/files_own_sys.h"
#include "pgctl/datadir/files_rewound_sys.h"
#include "pgctl/datadir/files_tail_sys.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/format/history.h"
#include "pgctl/format/settings.h"
#include "pgctl/local/action/clone_uv.h"
#include "pgctl/local/action/lost_uv.h"
#include "pgctl/local/action/wal_compare_uv.h"
#include "pgctl/local/archive/command_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/scan/measure_uv.h"
#include "pgctl/local/service/check_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/record_uv.h"
#include "pgctl/local/slots/replica_slots_uv.h"
#include "pgctl/record.h"
#include "pgctl/version.h"

#define CHECKPOINT_WAIT_MS 120000
#define CHECKPOINT_POLL_MS 250
#define UNDO_AGAIN_MS      1000

/* The rewind that is under way. */
struct rewind {
    struct pg_record old_record; /* Before a rewind or clone. */
    bool recovered;              /* Recovery before it has written a checkpoint of its own. */
    uint32_t timeline;           /* That recovery has to end on this timeline. */
    bool writes;      /* pg_rewind has said what it will copy. It writes nothing before that. */
    bool has_rewound; /* It has ended well, and had something to do. */
    char failed[256]; /* Why it ended before. */
};
LOCAL_STATE(rewind);

/* --- Ways to fail. --- */

/* The directory has its mark already. */
static void give_up_for_clone(struct local *local, const char *why)
{
    local->facts.data = PG_DATA_PARTIAL;
    local_fail(local, "this node must be cloned instead: %s", why);
}

/* The machine or the source is against it and not the data: it works when there is room again, or a
 * free connection. */
static bool is_passing(const char *why)
{
    static const char *const causes[] = {
        "No space left on device", "Disk quota exceeded",    "Read-only file system",
        "Too many open files",     "Cannot allocate memory", "connection to server at",
        "could not connect",       "canceling statement",    "Resource temporarily unavailable",
    };

    for (size_t i = 0; i < ARRAY_SIZE(causes); i++) {
        if (strstr(why, causes[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* Nothing was lost, and if the data are the cause, the next try will end in the same way. */
static void refuse(struct local *local, const char *what, const char *why)
{
    const enum pg_result result = is_passing(why) ? PG_RESULT_FAILED : PG_RESULT_REFUSED;

    local_finish(local, result, (struct pg_position){0}, "%s: %s", what, why);
}

/* This session is older than pg_rewind. If it has ended, the source was restarted meanwhile, and
 * the data are not the cause. */
static void after_question(struct local *local, const struct sql_result *result)
{
    if (local->facts.no_rewind_epoch != 0) {
        local_fail(local, "this node must be cloned instead: %s", local->rewind->failed);
        return;
    }
    if (result->failure != SQL_FAILURE_NONE) {
        local_fail(local, "pg_rewind lost the connection to its source: %s", result->text);
        return;
    }
    refuse(local, "pg_rewind could not start", local->rewind->failed);
}

static void undo(struct local *local);

static enum status work_undo(struct job *job, struct err *err)
{
    const enum status status = files_clear_partial(&job->files, err);

    return status == STATUS_OK ? files_return_own(&job->files, err) : status;
}

/* While it is marked, it would be emptied and cloned. */
static void after_undo(struct local *local, struct job *job)
{
    if (job->status != STATUS_OK) {
        log_warning(
            "the data directory is intact, but is still marked as incomplete: %s", job->err.text);
        step_poll(local, UNDO_AGAIN_MS, undo);
        return;
    }
    local->rewind_has_marked = false;
    log_info("pg_rewind wrote nothing: %s", local->rewind->failed);
    step_sql(local, local->work, "SELECT 1", LOCAL_QUERY_MS, after_question);
}

static void undo(struct local *local)
{
    struct job *job = job_new(local, work_undo, after_undo);

    job->may_fail = true;
    job_submit_action(job);
}

/* --- 1. What only this node has. --- */

static void confirm_end(struct local *local)
{
    measure_confirm(local, step_next);
}

static void compare_wal(struct local *local)
{
    compare_before_rebuild(local, step_next);
}

static void keep_lost(struct local *local)
{
    lost_keep(local, step_next);
}

static void save_slots(struct local *local)
{
    replica_slots_save(local, step_next);
}

/* --- 2. The source's checkpoint. --- */

static void connect_to_source(struct local *local)
{
    step_tell(local, "it is waiting for a checkpoint on the primary before the rewind");
    local->step_ms = clock_boot_ms(); /* The steps before may have read much WAL. */
    step_connect_there(local, action_rewind_user(local), step_next);
}

static void ask_source(struct local *local);

/* Whether it was allowed or not: the control file tells. */
static void after_checkpoint(struct local *local, const struct sql_result *result)
{
    if (result->failure == SQL_FAILURE_NONE) {
        ask_source(local);
        return;
    }
    log_warning(
        "the source refused CHECKPOINT; waiting for its next regular one: %s", result->text);
    step_poll(local, CHECKPOINT_POLL_MS, ask_source);
}

/* The timeline that the source writes on; 0: it is in recovery. */
static uint32_t written_timeline(const struct sql_result *result)
{
    const char *segment = sql_cell(result, 0, 3);
    uint32_t timeline = 0;

    return segment != NULL && wal_segment_timeline(segment, &timeline) ? timeline : 0;
}

/* Whether its control file has the timeline that it writes on. */
static bool has_had_checkpoint(const struct sql_result *result)
{
    return strtoul(sql_cell(result, 0, 2), NULL, 10) == written_timeline(result);
}

/* The same node may be the primary of a newer epoch than this node knows. Nobody has judged these
 * files for that epoch: after a grant to torn tables they need a clone (rule 35). */
static bool is_on_later_timeline(const struct local *local, const struct sql_result *result)
{
    const struct pg_upstream *planned = &local->action.upstream;

    return !planned->remote && written_timeline(result) > planned->timeline;
}

static void on_source(struct local *local, const struct sql_result *result)
{
    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1) {
        local_fail(local, "could not query the source: %s", result->text);
        return;
    }
    if (!controldata_is_identifier(sql_cell(result, 0, 1), local->facts.system_identifier)) {
        local_finish(
            local, PG_RESULT_REFUSED, (struct pg_position){0},
            "the source has the system identifier of another cluster");
    } else if (!text_equal(sql_cell(result, 0, 0), "f")) {
        local_fail(local, "the source is in recovery");
    } else if (is_on_later_timeline(local, result)) {
        local_fail(local, "the source was promoted again since this rewind was planned");
    } else if (!local->control.data_checksums && text_equal(sql_cell(result, 0, 4), "on")) {
        /* It would take over that they are on, and not find them in the pages that it keeps. */
        refuse(local, "pg_rewind", "data checksums are disabled here, but enabled on the primary");
    } else if (has_had_checkpoint(result)) {
        local->remote_timeline = (uint32_t)strtoul(sql_cell(result, 0, 2), NULL, 10);
        step_next(local);
    } else if (time_since(clock_boot_ms(), local->step_ms) > CHECKPOINT_WAIT_MS) {
        local_fail(local, "the source has had no checkpoint since its promotion");
    } else if (local->attempt++ == 0) {
        step_sql(local, local->work, "CHECKPOINT", CHECKPOINT_WAIT_MS, after_checkpoint);
    } else {
        step_poll(local, CHECKPOINT_POLL_MS, ask_source);
    }
}

static void ask_source(struct local *local)
{
    step_sql(
        local, local->work,
        "SELECT pg_catalog.pg_is_in_recovery(),"
        " (SELECT system_identifier FROM pg_catalog.pg_control_system()),"
        " (SELECT timeline_id FROM pg_catalog.pg_control_checkpoint()),"
        " CASE WHEN NOT pg_catalog.pg_is_in_recovery()"
        " THEN pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()) END,"
        " pg_catalog.current_setting('data_checksums')",
        LOCAL_QUERY_MS, on_source);
}

/* --- 3. Whether pg_rewind can see where the WAL parts (rule 32). --- */

/* Where recovery without standby.signal ends: it takes up no timeline that the control file does
 * not name. */
static uint32_t own_timeline(const struct local *local)
{
    return (uint32_t)u64_max(local->control.timeline, local->control.min_recovery.timeline);
}

struct compare_args {
    struct files_timelines timelines;
    bool is_refused; /* See files_archive_skipped(). */
};

static enum status work_compare(struct job *job, struct err *err)
{
    struct compare_args *args = job_args(job, sizeof *args);
    char *ours = NULL;
    const enum status status = files_read_history(&job->files, args->timelines.own, &ours, err);

    args->is_refused =
        status == STATUS_OK &&
        history_has_twins(job->text, args->timelines.next, ours, args->timelines.own);
    free(ours);
    return status;
}

static void after_compare(struct local *local, struct job *job)
{
    struct compare_args *args = job_args(job, sizeof *args);

    if (args->is_refused) {
        refuse(local, "pg_rewind", "it cannot distinguish two timelines with the same number");
    } else {
        step_next(local);
    }
}

static void on_history(struct local *local, const struct sql_result *result)
{
    struct job *job;
    struct compare_args *args;

    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1) {
        /* pg_rewind reads this file in the same way. */
        text_copy_cut(local->rewind->failed, sizeof local->rewind->failed, result->text);
        step_sql(local, local->work, "SELECT 1", LOCAL_QUERY_MS, after_question);
        return;
    }
    job = job_new(local, work_compare, after_compare);
    args = job_args(job, sizeof *args);
    args->timelines.own = own_timeline(local);
    args->timelines.next = local->remote_timeline;
    job->text = strdup(sql_cell(result, 0, 0));
    ASSERT(job->text != NULL);
    job_submit_action(job);
}

static void compare_timelines(struct local *local)
{
    const uint32_t source_timeline = local->remote_timeline;
    char query[160];

    if (own_timeline(local) == source_timeline) {
        refuse(local, "pg_rewind", "it cannot detect differences within the same timeline");
    } else if (own_timeline(local) == 1 || source_timeline == 1) {
        step_next(local);
    } else {
        sql_print(
            query, sizeof query,
            "SELECT pg_catalog.encode("
            "pg_catalog.pg_read_binary_file('pg_wal/%08" PRIX32 ".history'), 'escape')",
            source_timeline);
        step_sql(local, local->work, query, LOCAL_QUERY_MS, on_history);
    }
}

/* --- 4. Recovery. --- */

static enum status work_spoil(struct job *job, struct err *err)
{
    return files_set_partial(&job->files, err);
}

static void after_spoil(struct local *local, struct job *job)
{
    (void)job;
    give_up_for_clone(local, "its WAL is damaged before its last promotion");
}

/*
 * Rule 35. measure_confirm() has read only the WAL of the last timeline. If an earlier one is
 * damaged, recovery ends there without an error. The tables keep the later changes, and pg_rewind
 * would not find them.
 */
static void after_control(struct local *local, const struct run_result *result)
{
    struct controldata control;
    struct err err;

    if (!run_succeeded(result) || controldata_warns(result->errors) ||
        controldata_parse(result->output, &control, &err) != STATUS_OK) {
        local_fail(
            local, "pg_controldata returned no usable output after the crash recovery that "
                   "precedes pg_rewind; the daemon will retry");
    } else if (control.timeline < local->rewind->timeline) {
        job_submit_action(job_new(local, work_spoil, after_spoil));
    } else {
        step_next(local);
    }
}

static void after_recovery(struct local *local, const struct run_result *result)
{
    struct run_spec spec;
    char why[256];

    if (run_succeeded(result)) {
        measure_control_spec(local, &spec);
        step_run(local, &spec, after_control);
        return;
    }
    run_explain(result, why, sizeof why);
    refuse(local, "the recovery before pg_rewind failed", why);
}

static void run_recovery(struct local *local, struct job *job)
{
    struct run_spec spec;

    (void)job;
    local_spec(local, &spec, 0);
    local_program(local, local->pg.bin_name.postgres, "postgres", &spec);
    run_spec_arg(&spec, "--single");
    run_spec_arg(&spec, "-D");
    run_spec_arg(&spec, "%s", local->files.data_dir);
    run_spec_arg(
        &spec, "--config_file=%s/%s.conf", local->files.config_dir, local->files.base_name);
    /* The directory is closed by another value. With less PostgreSQL refuses to start if there is a
     * logical slot. */
    run_spec_arg(&spec, "--wal_level=logical");
    /* Its checkpoints would remove WAL that pg_rewind reads, back to the last common checkpoint. */
    run_spec_arg(&spec, "--wal_keep_size=1TB");
    run_spec_arg(&spec, "template1");
    step_run(local, &spec, after_recovery);
}

static void begin_recovery(struct local *local, struct job *done)
{
    struct job *job;

    (void)done;
    job = local_conf_job(local, run_recovery);
    job->settings.keep_signal = false;
    job->settings.signal = FILES_SIGNAL_NONE;
    job->settings.closed = true;
    job_submit_action(job);
}

static enum status work_record(struct job *job, struct err *err)
{
    return files_write_record(&job->files, &job->record, err);
}

/*
 * pg_rewind decides by the control file whether there is anything to do. If the server was killed,
 * or stopped in recovery, the WAL may go further than this file says, and on another timeline. So
 * we first let PostgreSQL recover to the end of its WAL and write a checkpoint. After a crash
 * pg_rewind would do this itself. But single-user mode refuses standby.signal, and then the file
 * would be missing until pg_rewind ends.
 *
 * This checkpoint is WAL that no other server has. A primary that crashed may go on with it. A
 * standby must never stream again before it is rewound, and so its record says it first.
 */
static void recover(struct local *local)
{
    struct job *job;

    step_tell(local, "it is being rewound");
    if (local->control.state == CONTROL_STATE_SHUT_DOWN) {
        step_next(local);
        return;
    }
    local_stop_following(local);
    local->rewind->recovered = true;
    local->rewind->timeline = own_timeline(local);
    job = job_new(local, work_record, begin_recovery);
    job->record = local->record;
    job->record.forked = job->record.forked || !measure_was_primary(local);
    record_begin(job);
    job_submit_action(job);
}

/* --- 5. The files before pg_rewind. --- */

struct prepare_args {
    struct files_look look;
};

static enum status work_prepare(struct job *job, struct err *err)
{
    struct prepare_args *args = job_args(job, sizeof *args);
    enum status status = files_write_settings(&job->files, &job->settings, err);

    if (status == STATUS_OK) {
        status = files_empty_unlogged(&job->files, args->look.version, err);
    }
    if (status == STATUS_OK) {
        status = files_stash_own(&job->files, job->text, true, err);
    }
    if (status == STATUS_OK) {
        status = files_lend_own(&job->files, err);
    }
    return status == STATUS_OK ? files_set_partial(&job->files, err) : status;
}

static void after_prepare(struct local *local, struct job *job)
{
    (void)job;
    local->rewind_has_marked = true;
    step_next(local);
}

/* standby.signal is there again before pg_rewind begins to write. */
static void prepare(struct local *local)
{
    struct job *job;
    struct prepare_args *args;

    local_cut_off(local);
    local->rewind->old_record = local->record;
    local->rewind_restores = true; /* So the command is in the files, where pg_rewind looks. */
    job = local_conf_job(local, after_prepare);
    args = job_args(job, sizeof *args);
    local->rewind_restores =
        job->settings.conf != NULL && settings_has_value(job->settings.conf, "restore_command");
    job->work = work_prepare;
    job->text = clone_list_paths(local);
    args->look.version = local->data_version;
    job->settings.keep_signal = false;
    job->settings.signal = FILES_SIGNAL_STANDBY;
    job_submit_action(job);
}

struct check_args {
    struct wal_shape shape;
    struct pg_position record_at;
};

static enum status work_check(struct job *job, struct err *err)
{
    struct check_args *args = job_args(job, sizeof *args);

    return files_check_file_copies(&job->files, args->shape, args->record_at.lsn, err);
}

static void after_check(struct local *local, struct job *job)
{
    struct check_args *args = job_args(job, sizeof *args);
    const bool is_before = args->record_at.lsn != 0;

    if (job->status == STATUS_OK) {
        step_next(local);
    } else if (is_before) { /* The directory is still whole. */
        local->facts.no_rewind_epoch = job->status == STATUS_REFUSED ? local->action.epoch : 0;
        text_copy_cut(local->rewind->failed, sizeof local->rewind->failed, job->err.text);
        undo(local);
    } else {
        give_up_for_clone(local, job->err.text);
    }
}

/* Of our own WAL behind `from_lsn`, before pg_rewind. With 0: of the source's WAL, after it. */
static void check_file_copies(struct local *local, uint64_t from_lsn)
{
    struct job *job = job_new(local, work_check, after_check);
    struct check_args *args = job_args(job, sizeof *args);

    args->record_at.lsn = from_lsn;
    job->may_fail = true;
    args->shape = archive_shape(local);
    job_submit_action(job);
}

static void check_own_wal(struct local *local)
{
    if (local->action.shared_lsn != 0) {
        check_file_copies(local, local->action.shared_lsn);
    } else {
        step_next(local);
    }
}

/* --- 6. pg_rewind. --- */

static void after_rewind(struct local *local, const struct run_result *result)
{
    char *why = local->rewind->failed;

    if (run_succeeded(result)) {
        local->rewind->has_rewound = strstr(result->errors, "no rewind required") == NULL;
        step_next(local);
        return;
    }
    run_explain(result, why, sizeof local->rewind->failed);
    if (local->rewind->writes) {
        local->facts.data = PG_DATA_PARTIAL;
        local_fail(local, "pg_rewind failed: %s", why);
        return;
    }
    undo(local);
}

static bool is_forbidden(const char *option)
{
    static const char *const forbidden[] = {
        "target-pgdata", "source-pgdata",
        "source-server", "write-recovery-conf",
        "dry-run",       "restore-target-wal",
        "config-file",   "no-ensure-shutdown",
        "version",       "help",
        "progress",      "debug",
        "no-sync",
    };

    for (size_t i = 0; i < ARRAY_SIZE(forbidden); i++) {
        if (text_equal(option, forbidden[i])) {
            log_warning("option \"%s\" of rewind is ignored, because the daemon sets it", option);
            return true;
        }
    }
    return false;
}

static void on_line(struct local *local, const char *line)
{
    if (strstr(line, "need to copy") != NULL) {
        local->rewind->writes = true;
    }
    step_tell(local, line);
}

static void run_rewind(struct local *local)
{
    const struct pg_upstream *upstream = &local->action.upstream;
    const bool own_config_dir = !text_equal(local->files.config_dir, local->files.data_dir);
    const bool has_config_file = pg_rewind_has_config_file(local->data_version);
    const struct session session = {
        .server_major = local->data_version,
        .is_superuser = local_is_superuser(local, action_rewind_user(local))};
    struct run_spec spec;
    char conninfo[1024];
    char options[SESSION_OPTIONS_SIZE];
    struct text text;

    text_init(&text, conninfo, sizeof conninfo);
    local_conninfo_there(local, upstream, action_rewind_user(local), local_database(local), &text);
    text_add(&text, " connect_timeout=10");
    local_spec(local, &spec, 0);
    local_spec_login(local, &spec, action_rewind_user(local));
    text_init(&text, options, sizeof options);
    session_add_options(&session, &text);
    run_spec_env(&spec, "PGOPTIONS=%s", options);
    local_program(local, local->pg.bin_name.pg_rewind, "pg_rewind", &spec);
    run_spec_arg(&spec, "--target-pgdata=%s", local->files.data_dir);
    run_spec_arg(&spec, "--source-server=%s", conninfo);
    run_spec_arg(&spec, "--progress");
    action_leave_sync(&spec);
    /* It looks for restore_command in the data directory, or in the file that it is told. */
    if (local->rewind_restores && (!own_config_dir || has_config_file)) {
        run_spec_arg(&spec, "--restore-target-wal");
        archive_forbid_prefetch(&spec);
    }
    if (own_config_dir && has_config_file) {
        run_spec_arg(
            &spec, "--config-file=%s/%s.conf", local->files.config_dir, local->files.base_name);
    }
    action_add_options(local->pg.rewind, is_forbidden, ACTION_OPTIONS_PROGRAM, &spec);
    local->rewind->writes = false;
    step_run_line(local, &spec, on_line, after_rewind);
}

/* --- 7. Afterwards. --- */

static void check_new_wal(struct local *local)
{
    if (local->rewind->has_rewound) {
        check_file_copies(local, 0);
    } else {
        step_next(local);
    }
}

struct finish_args {
    struct files_look look;
    struct wal_shape shape;
    struct files_timelines timelines;
    bool fresh;      /* A new data_dir_id is to be drawn. */
    bool is_foreign; /* The source of a copy is of another cluster. */
};

/* The rewound directory has the source's WAL, so the source's record says what is in it. */
static enum status work_finish(struct job *job, struct err *err)
{
    struct finish_args *args = job_args(job, sizeof *args);
    struct pg_record *record = &job->record;           /* As it was before. */
    enum status status = files_sync(&job->files, err); /* Also what recovery before it wrote. */

    if (status != STATUS_OK) {
        return status;
    }
    if (args->fresh) {
        files_look_at(&job->files, &args->look);
        if (args->look.record.data_dir_id != 0 && !args->is_foreign) {
            if (record->doubt != PG_DOUBT_NONE) { /* A rewind keeps most pages. */
                record_add_doubt(
                    &args->look.record, record->doubt, record->doubt_id, record->doubt_oid);
            }
            *record = args->look.record;
        } else {
            /* The source has no record, or one with the epochs of another cluster. */
            record->marker_epoch = 0;
            record->forked = record->fork_has_data = false;
        }
        record->data_dir_id = clock_random_u64();
        record->follow_epoch = 0;
        status = files_clean_copied(&job->files, err);
        if (status == STATUS_OK) {
            status = files_end_at_forks(&job->files, args->shape, args->timelines.next, err);
        }
        if (status != STATUS_OK) {
            return status;
        }
    }
    status = files_write_settings(&job->files, &job->settings, err);
    if (status == STATUS_OK) {
        status = files_write_record(&job->files, record, err);
    }
    if (status == STATUS_OK) {
        status = files_clear_partial(&job->files, err);
    }
    if (status == STATUS_OK) {
        status = files_return_own(&job->files, err);
    }
    return status == STATUS_OK ? files_write_settings(&job->files, &job->settings, err) : status;
}

static void after_finish(struct local *local, struct job *job)
{
    struct finish_args *args = job_args(job, sizeof *args);

    if (args->fresh) {
        log_info(
            "data directory has a new identity, %016" PRIx64 ", with the WAL of epoch %" PRIu64,
            job->record.data_dir_id, job->record.marker_epoch);
    }
    step_next(local);
}

static void finish_rewind(struct local *local)
{
    const bool has_rewound = local->rewind->has_rewound;
    struct job *job;
    struct finish_args *args;

    local->rewind_restores = false;
    job = local_conf_job(local, after_finish);
    args = job_args(job, sizeof *args);
    job->work = work_finish;
    args->fresh = has_rewound;
    args->shape = archive_shape(local);
    args->timelines.next = local->remote_timeline;
    args->is_foreign = local->action.upstream.remote;
    job->record = local->rewind->old_record;
    /* The checkpoint of the recovery before it is still there, and nobody else has it. */
    job->record.forked = job->record.forked || (local->rewind->recovered && !has_rewound);
    job->settings.keep_signal = false;
    job->settings.signal = FILES_SIGNAL_STANDBY;
    job_submit_action(job);
}

/* --- The action. --- */

/* clang-format off */
static local_step *const steps[] = {
    confirm_end,
    compare_wal,
    keep_lost,
    save_slots,
    connect_to_source,
    ask_source,
    clone_check_source,
    compare_timelines,
    recover,
    prepare,
    check_own_wal,
    run_rewind,
    check_new_wal,
    finish_rewind,
    action_end_with_look,
};
/* clang-format on */

void action_rewind(struct local *local)
{
    local->rewind_restores = local->rewind->recovered = local->rewind_has_marked = false;
    local->facts.no_rewind_epoch = 0;
    if (!watch_is_gone(local)) {
        local_fail(local, "PostgreSQL is %s, cannot rewind", pg_run_name(local->facts.run));
        return;
    }
    if (local->facts.data != PG_DATA_VALID || !local->control_known) {
        local_fail(
            local, "the data directory is %s: nothing to rewind", pg_data_name(local->facts.data));
        return;
    }
    if (!local->control.data_checksums && !local->control.wal_log_hints) {
        refuse(local, "pg_rewind", "it requires data checksums or wal_log_hints");
        return;
    }
    if (check_holds_up(local, action_rewind)) {
        return; /* With a parameter that PostgreSQL refuses, the recovery would fail. */
    }
    step_begin(local, steps);
}
