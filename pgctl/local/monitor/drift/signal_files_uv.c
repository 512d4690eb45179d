#include "pgctl/local/monitor/drift/signal_files_uv.h"

#include <inttypes.h>

#include "base/log.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/monitor/replication/sync_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/record.h"

struct signals {
    bool running;
    uint32_t history_copied; /* See files_keep_history(). */
};
LOCAL_STATE(signals);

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

    local->signals->running = false;
    if (args->unprotected) {
        log_warning("standby.signal was missing from the data directory of the primary. That file "
                    "keeps a manual start from creating a second primary");
        local->unprotected = true; /* Somebody may have done so meanwhile. */
    }
    if (args->is_missing && job->status == STATUS_OK) {
        log_warning(
            RECORD_FILE_NAME
            " was removed from the data directory. A failover needs it, so it is recreated");
    }
    local->signals->history_copied = args->history.copied;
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

    /* A promotion needs the name that is blocked, and removes the file of a standby. */
    if (local->signals->running || !watch_is_managed(local) ||
        !(facts->in_recovery || facts->writable) || promote_is_under_way(local) ||
        watch_is_recovered_by_hand(local)) {
        return;
    }
    local->signals->running = true;
    job = job_new(local, work_keep_signals, after_keep_signals);
    args = job_args(job, sizeof *args);
    args->protects = !facts->in_recovery;
    args->leaves_open = local->is_free;
    args->pid = (pid_t)local->status.server_pid;
    job->record = local->record;
    args->history = (struct files_history){
        .timeline = facts->position.timeline, .copied = local->signals->history_copied};
    job_submit(job);
}
