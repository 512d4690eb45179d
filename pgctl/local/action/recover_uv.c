/*
 * Point-in-time recovery of a restored backup, before a new cluster begins with it.
 *
 * A standby of ours has no restore_command and no target, and replays all WAL that is there. So
 * PostgreSQL first runs as the settings of the backup say: it ends recovery at the target, on a
 * timeline of its own, and then stops. Meanwhile it is a child of the daemon to which only its own
 * user can connect, and there is no cluster yet for which it could be a second primary.
 *
 * A backup for a replica is recovered in the same way, but to the end of the archive. It has to
 * stay a standby on the timeline of its WAL. So the target is one that no WAL has, and PostgreSQL
 * ends with an error when it has replayed everything.
 */
#include "pgctl/local/action/recover_uv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/log.h"
#include "base/text.h"
#include "pgctl/local/archive/command_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/scan/look_uv.h"
#include "pgctl/local/scan/measure_uv.h"
#include "pgctl/local/service/check_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/os/subprogram_sys.h"

#define NO_TARGET  "pgbaton: the end of the archive"
#define AT_THE_END "recovery ended before configured recovery target was reached"

/* The recovery of a restored backup. */
struct recovery {
    local_step *recovered;   /* The action's; called when a restored backup is recovered. */
    const struct node *conf; /* Of the settings, for this; NULL: the backup's own. */
    bool to_end;             /* To the end of the archive, see recover_all(). */
    bool backup_restores;    /* The files of the backup have a restore_command. */
};
LOCAL_STATE(recovery);

static const char *const targets[] = {"recovery_target",      "recovery_target_lsn",
                                      "recovery_target_name", "recovery_target_time",
                                      "recovery_target_xid",  "recovery_target_timeline"};

struct look_args {
    struct files_look look;
};

static enum status work_look(struct job *job, struct err *err)
{
    struct look_args *args = job_args(job, sizeof *args);

    (void)err;
    files_look_at(&job->files, &args->look);
    return STATUS_OK;
}

static void after_look(struct local *local, struct job *job)
{
    struct look_args *args = job_args(job, sizeof *args);

    watch_look_done(local, &args->look);
    local->up.control_mtime_ns = args->look.control_mtime_ns;
    local->awaits.measured = local->recovery->recovered;
    measure_start(local);
}

static bool has_recovered(const struct local *local, const struct run_result *result)
{
    return local->recovery->to_end ? strstr(result->errors, AT_THE_END) != NULL
                                   : run_succeeded(result);
}

static void after_recovery(struct local *local, const struct run_result *result)
{
    char why[PG_TEXT_SIZE - 40];

    local->facts.progress[0] = '\0';
    if (!has_recovered(local, result)) {
        run_explain(result, why, sizeof why);
        local_fail(local, "could not recover the backup: %s", why);
        return;
    }
    log_info("recovery of the restored backup is complete");
    local->control_known = false; /* The control file is another one. */
    local->facts.system_identifier = 0;
    check_forget(local); /* Files that it needs may have been missing. */
    job_submit_action(job_new(local, work_look, after_look));
}

/* Those of `settings`, and none of another source. PostgreSQL takes them one after the other, and
 * refuses an empty one behind one that is set. */
static void clear_targets(const struct node *settings, struct run_spec *spec)
{
    for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
        if (settings == NULL || tree_child(settings, targets[i]) == NULL) {
            run_spec_arg(
                spec, "--%s=%s", targets[i],
                text_equal(targets[i], "recovery_target_timeline") ? "latest" : "");
        }
    }
}

static void add_settings(const struct node *settings, struct run_spec *spec)
{
    clear_targets(settings, spec);
    for (const struct node *at = settings->first; at != NULL; at = at->next) {
        if (node_text(at) != NULL && !text_equal(at->key, "recovery_target_action") &&
            !text_equal(at->key, "standby_mode")) {
            run_spec_arg(spec, "--%s=%s", at->key, node_text(at));
        }
    }
}

/* The restore_command of the settings; without one that of the backup's files counts. */
static void add_archive(struct local *local, struct run_spec *spec)
{
    char *command = archive_find_restore(local);

    if (command != NULL || !local->recovery->backup_restores) {
        run_spec_arg(spec, "--restore_command=%s", command != NULL ? command : "false");
    }
    free(command);
}

static void run_server(struct local *local, struct job *job)
{
    static const char *const fixed[] = {
        "--recovery_target_action=promote",
        "--listen_addresses=",
        "--unix_socket_directories=.", /* The data directory. */
        "--ssl=off",
        "--hot_standby=off",   /* So nobody is let in before the end, nor is max_connections ... */
        "--wal_level=replica", /* ... compared. The directory may be closed by another value. */
        "--archive_mode=on",   /* The history of the new timeline waits for the archive of ... */
        "--archive_command=",  /* ... the new cluster. The old one's gets nothing. */
        "--autovacuum=off",
        "--logging_collector=off",
        "--log_destination=stderr",
        "--log_min_messages=warning", /* What it says is read here. */
        "--lc_messages=C",
    };
    struct run_spec spec;

    (void)job;
    log_info(
        "recovering the restored backup to %s; this may take a long time",
        local->recovery->to_end ? "the end of the archive" : "its target");
    text_copy_cut(
        local->facts.progress, sizeof local->facts.progress, "recovering the restored backup");
    local_flush(local);
    local_spec(local, &spec, 0);
    run_spec_env(&spec, "PGDATA=%s", local->files.data_dir);
    run_spec_arg(&spec, SUBPROGRAM_FILE);
    run_spec_arg(&spec, SUBPROGRAM_RECOVER);
    run_spec_arg(&spec, "%s", local->files.data_dir);
    local_program(local, local->pg.bin_name.postgres, "postgres", &spec);
    run_spec_arg(
        &spec, "--config_file=%s/%s.conf", local->files.config_dir, local->files.base_name);
    /* The backup's configuration may name those of the machine that it comes from. */
    run_spec_arg(&spec, "--data_directory=%s", local->files.data_dir);
    run_spec_arg(&spec, "--hba_file=%s/pg_hba.conf", local->files.config_dir);
    run_spec_arg(&spec, "--ident_file=%s/pg_ident.conf", local->files.config_dir);
    run_spec_arg(&spec, "--external_pid_file=");
    for (size_t i = 0; i < ARRAY_SIZE(fixed); i++) {
        run_spec_arg(&spec, "%s", fixed[i]);
    }
    if (local->recovery->to_end) {
        add_archive(local, &spec);
        clear_targets(NULL, &spec);
        run_spec_arg(&spec, "--recovery_target_name=%s", NO_TARGET);
    } else if (local->recovery->conf != NULL) {
        add_settings(local->recovery->conf, &spec);
    }
    step_run(local, &spec, after_recovery);
}

static enum status work_prepare(struct job *job, struct err *err)
{
    const enum status status = files_shut_dir(&job->files, err);

    return status == STATUS_OK ? files_prepare_recovery(&job->files, err) : status;
}

void recover_begin(struct local *local, const struct node *settings, local_step *next)
{
    local->recovery->to_end = false;
    local->recovery->conf = settings;
    local->recovery->recovered = next;
    job_submit_action(job_new(local, work_prepare, run_server));
}

void recover_all(struct local *local, bool restores, local_step *next)
{
    local->recovery->to_end = true;
    local->recovery->backup_restores = restores;
    local->recovery->recovered = next;
    job_submit_action(job_new(local, work_prepare, run_server));
}
