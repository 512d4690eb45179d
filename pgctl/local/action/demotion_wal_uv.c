/*
 * The last WAL of a primary whose cluster is demoted, and will follow only an archive.
 */
#include "pgctl/local/action/demotion_wal_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "pgctl/datadir/files_archive_sys.h"
#include "pgctl/local/archive/command_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/hosts_uv.h"

struct demotion_wal {
    char *command;
    char archived[WAL_SEGMENT_NAME_SIZE]; /* It runs for this file. */
};
LOCAL_STATE(demotion_wal);

static void find_waiting(struct local *local);

struct mark_args {
    char segment[WAL_SEGMENT_NAME_SIZE]; /* See files_find_unarchived(). */
};

static enum status work_mark(struct job *job, struct err *err)
{
    struct mark_args *args = job_args(job, sizeof *args);

    return files_mark_archived(&job->files, args->segment, err);
}

static void after_mark(struct local *local, struct job *job)
{
    (void)job;
    find_waiting(local);
}

/* People may correct the settings, and the next attempt takes the command from there. */
static void after_command(struct local *local, const struct run_result *result)
{
    char why[PG_TEXT_SIZE];
    struct job *job;
    struct mark_args *args;

    if (!run_succeeded(result)) {
        run_explain(result, why, sizeof why);
        local_fail(
            local,
            "archive_command is failing, so promoting the other cluster would lose commits: %s%s",
            strstr(local->demotion_wal->command, " --archive-async") == NULL
                ? ""
                : "move --archive-async from archive_command to pgbackrest.conf; ",
            why);
        return;
    }
    job = job_new(local, work_mark, after_mark);
    args = job_args(job, sizeof *args);
    memcpy(args->segment, local->demotion_wal->archived, sizeof args->segment);
    job_submit_action(job);
}

static void run_command(struct local *local)
{
    struct run_spec spec;

    archive_make_spec(
        local, local->demotion_wal->command, local->demotion_wal->archived, NULL, &spec);
    archive_forbid_async(&spec);
    step_run(local, &spec, after_command);
}

struct find_args {
    char segment[WAL_SEGMENT_NAME_SIZE]; /* See files_find_unarchived(). */
};

static enum status work_find(struct job *job, struct err *err)
{
    struct find_args *args = job_args(job, sizeof *args);

    return files_find_unarchived(&job->files, args->segment, err);
}

static void after_find(struct local *local, struct job *job)
{
    struct find_args *args = job_args(job, sizeof *args);

    memcpy(local->demotion_wal->archived, args->segment, sizeof local->demotion_wal->archived);
    if (local->demotion_wal->archived[0] != '\0') {
        run_command(local);
    } else {
        local->remote_next(local);
    }
}

static void find_waiting(struct local *local)
{
    const struct pg_position end = local->action.end;
    struct job *job = job_new(local, work_find, after_find);
    struct find_args *args = job_args(job, sizeof *args);

    wal_segment_print(end.timeline, end.lsn - 1, archive_shape(local), args->segment);
    job_submit_action(job);
}

/* `found` is the command of the server as it runs now. The settings may have another one for a
 * primary. */
static void take_command(struct local *local, const char *found)
{
    struct pgparams *pgparams = calloc(1, sizeof *pgparams);
    const size_t used = local->tree.used;
    const char *command;

    ASSERT(pgparams != NULL);
    local_conf_params(local, NULL, PGPARAMS_ROLE_PRIMARY, &local->refused, pgparams);
    command = pgparams_find(pgparams, "archive_command");
    free(local->demotion_wal->command);
    local->demotion_wal->command = strdup(command != NULL ? command : found);
    ASSERT(local->demotion_wal->command != NULL);
    free(pgparams);
    local->tree.used = used;
}

static void on_command(struct local *local, const struct sql_result *result)
{
    if (result->failure != SQL_FAILURE_NONE) {
        local_fail(local, "could not check whether the archive has all WAL: %s", result->text);
        return;
    }
    if (result->row_count == 0) {
        local->remote_next(local); /* This site archives nothing. */
        return;
    }
    /* A replica takes all WAL that it receives for archived. */
    if (local->action.demotion == PG_DEMOTION_TAKEN_OVER) {
        local_fail(
            local, "this cluster lost its primary during demote-cluster, so its last commits may "
                   "be missing from the archive: before you promote the other cluster, run "
                   "promote-cluster here, then demote-cluster again");
        return;
    }
    take_command(local, sql_cell(result, 0, 0));
    if (local->demotion_wal->command[0] == '\0') {
        local->remote_next(local); /* Only PostgreSQL can call an archive_library. */
    } else {
        find_waiting(local);
    }
}

/*
 * PostgreSQL does not archive the segment in which it stops, nor those that still wait when it is
 * killed. The other site would be promoted without their commits, and this one could never follow.
 * Nobody writes into the last segment again, because only a promotion ends a standby cluster.
 */
void demotion_wal_archive(struct local *local, local_step *next)
{
    if (local->action.demotion == PG_DEMOTION_NONE || remote_has_server(local) ||
        local->action.end.lsn == 0) {
        next(local);
        return;
    }
    local->remote_next = next;
    step_sql(
        local, local->watch,
        "SELECT pg_catalog.current_setting('archive_command')"
        " WHERE pg_catalog.current_setting('archive_mode') OPERATOR(pg_catalog.<>) 'off'",
        LOCAL_QUERY_MS, on_command);
}

void demotion_wal_free(struct local *local)
{
    free(local->demotion_wal->command);
}
