/*
 * A look has up to three steps: the server tells its command, pgBackRest tells the path, and a job
 * follows the links. The command of auto_backup needs only the first one.
 */
#include "pgctl/local/monitor/backup/push_path_uv.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "backup/pgbackrest/push_path.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"

#define EVERY_MS  30000
#define FAULTY_MS 5000 /* People wait for the end of the finding. */
#define HELP_MS   5000

struct push_look {
    uint64_t asked_ms;
    int64_t conf_wall_ms; /* The last reload of the server that a look has seen. */
    bool is_under_way;    /* pgBackRest or the job runs. */
    struct push_path path;
};
LOCAL_STATE(push_look);

/* REFUSED if the path leads elsewhere, or nowhere. */
static enum status work_compare(struct job *job, struct err *err)
{
    const struct push_path *path = job_args(job, sizeof *path);
    struct stat named;
    struct stat data;

    if (stat(job->files.data_dir, &data) != 0) {
        return ERR(err, IO, "%s: %s", job->files.data_dir, strerror(errno));
    }
    if (stat(path->dir, &named) != 0 || named.st_dev != data.st_dev ||
        named.st_ino != data.st_ino) {
        return STATUS_REFUSED;
    }
    return STATUS_OK;
}

static void after_compare(struct local *local, struct job *job)
{
    struct findings found = {0};
    struct finding finding;

    local->push_look->is_under_way = false;
    if (job->status == STATUS_REFUSED) {
        push_path_blame(&local->push_look->path, local->files.data_dir, &finding);
        findings_put(&found, &finding);
    } else if (job->status != STATUS_OK) {
        log_debug("pg1-path was not compared: %s", job->err.text);
        return;
    }
    if (watch_is_up(local) && !local->closing) {
        (void)problem_tell(local, TOPIC_ARCHIVE_PATH, &found);
    }
}

static void compare(struct local *local)
{
    if (text_equal(local->push_look->path.dir, local->files.data_dir)) {
        (void)problem_end(local, TOPIC_ARCHIVE_PATH);
        return;
    }
    local->push_look->is_under_way = true;
    job_submit_aside(JOB_NEW(local, work_compare, after_compare, local->push_look->path));
}

static void on_help(void *owner, const struct run_result *result)
{
    struct local *local = owner;

    local->push_look->is_under_way = false;
    if (!run_succeeded(result) || !push_path_answer(result->output, &local->push_look->path)) {
        log_debug("pgBackRest does not tell its pg1-path: %s", result->errors);
    } else if (!local->closing) {
        compare(local);
    }
    local_unhold(local);
}

static void ask_program(struct local *local, const struct backups_call *call)
{
    static const struct run_events events = {.done = on_help};
    const char *argv[BACKUPS_CALL_WORDS_MAX + 1];
    struct run_spec spec;

    local_script_spec(local, &spec);
    spec.limit_ms = HELP_MS;
    run_spec_arg(&spec, "env"); /* It also runs a user's wrapper that has no "#!". */
    backups_call_list(call, argv);
    for (uint32_t i = 0; i < call->count; i++) {
        run_spec_arg(&spec, "%s", argv[i]);
    }
    local->push_look->is_under_way = true;
    local_hold(local);
    (void)run_start(local->loop, &spec, &events, local);
}

static bool may_archive(const struct local *local)
{
    return local->facts.writable || !(local->conf->tags.nofailover || local->conf->tags.novote);
}

static void on_command(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct push_look *look = local->push_look;
    const char *command =
        node_text(tree_child_nocase(local->pg.parameters_primary, "archive_command"));
    struct backups_call call;

    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("archive_command is not known: %s", result->text);
        return;
    }
    if (look->is_under_way || local->closing) {
        return;
    }
    if (command == NULL || local->facts.writable) {
        command = sql_cell(result, 0, 0);
    }
    if (!may_archive(local) || !push_path_ask(command, &look->path, &call)) {
        (void)problem_end(local, TOPIC_ARCHIVE_PATH);
    } else if (look->path.is_in_command) {
        compare(local);
    } else {
        ask_program(local, &call);
    }
}

void push_path_watch(struct local *local)
{
    struct push_look *look = local->push_look;
    const uint64_t every_ms = problem_stands(local, TOPIC_ARCHIVE_PATH) ? FAULTY_MS : EVERY_MS;
    const bool is_due = look->conf_wall_ms != local->up.memory.conf_load_wall_ms ||
                        time_since(clock_boot_ms(), look->asked_ms) >= every_ms;

    if (is_due && !look->is_under_way &&
        watch_ask(local, "SELECT pg_catalog.current_setting('archive_command')", on_command)) {
        look->asked_ms = clock_boot_ms();
        look->conf_wall_ms = local->up.memory.conf_load_wall_ms;
    }
}

void push_path_forget(struct local *local)
{
    local->push_look->conf_wall_ms = 0;
    (void)problem_forget(local, TOPIC_ARCHIVE_PATH);
}
