/*
 * The kinds of steps an action is made of. Each remembers the action's generation: what comes
 * back to another generation is dropped, after it was counted.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/local/local_impl_uv.h"

/* How long an action waits until PostgreSQL has read the line that lets the daemon in. */
#define LET_IN_MS      10000
#define LET_IN_POLL_MS 100

static void continue_cancelled(struct local *local)
{
    local_flush(local); /* Sees whether a waiting STOP can begin. */
}

/* --- Work on files. --- */

struct job *job_new(struct local *local, job_work *work, job_next *next)
{
    struct job *job = calloc(1, sizeof *job);

    ASSERT(job != NULL);
    job->request.data = job;
    job->local = local;
    job->work = work;
    job->next = next;
    job->files = local->files;
    job->mount_id = local->mount_id;
    job->settings.keep_signal = true;
    return job;
}

void *job_args(struct job *job, size_t bytes)
{
    if (job->args == NULL) {
        job->args = calloc(1, bytes);
        job->args_bytes = bytes;
    }
    ASSERT(job->args != NULL && job->args_bytes == bytes);
    return job->args;
}

static void job_free(struct job *job)
{
    free(job->settings.conf);
    free(job->settings.hba);
    free(job->settings.ident);
    free(job->settings.passfile);
    free(job->text);
    free(job->memory);
    free(job->args);
    free(job);
}

static void do_work(uv_work_t *request)
{
    struct job *job = request->data;

    job->status = job->work(job, &job->err);
}

static void after_work(uv_work_t *request, int uv_status);

static void start_first(struct local *local)
{
    struct job *job = local->job_first;
    int rc;

    if (job != NULL) {
        rc = uv_queue_work(local->loop, &job->request, do_work, after_work);
        ASSERT(rc == 0); /* It refuses only a missing work function. */
    }
}

static void after_work(uv_work_t *request, int uv_status)
{
    struct job *job = request->data;
    struct local *local = job->local;

    ASSERT(uv_status == 0); /* Jobs are never cancelled. */
    ASSERT(local->job_first == job);
    local->job_first = job->behind;
    start_first(local);
    if (job->writes_record) {
        record_written(local, job);
    }
    if (job->writes_conf && job->status == STATUS_OK) {
        edits_note_written(local, job->settings.conf);
    } else if (job->status == STATUS_FULL && (job->writes_conf || job->writes_record)) {
        held_free_disk(local);
    }
    if (job->generation != 0) {
        ASSERT(local->jobs_in_flight > 0);
        local->jobs_in_flight--;
    }
    if (job->generation != 0 && job->generation != local->generation) {
        continue_cancelled(local);
    } else if (job->generation != 0 && job->status != STATUS_OK && !job->may_fail) {
        local_fail(local, "%s", job->err.text);
    } else {
        job->next(local, job);
    }
    job_free(job);
    local_unhold(local);
}

void job_submit(struct job *job)
{
    struct local *local = job->local;

    local_hold(local);
    if (local->job_first == NULL) {
        local->job_first = local->job_last = job;
        start_first(local);
        return;
    }
    local->job_last->behind = job;
    local->job_last = job;
}

static void after_work_aside(uv_work_t *request, int uv_status)
{
    struct job *job = request->data;
    struct local *local = job->local;

    ASSERT(uv_status == 0);
    job->next(local, job);
    job_free(job);
    local_unhold(local);
}

void job_submit_aside(struct job *job)
{
    int rc;

    local_hold(job->local);
    rc = uv_queue_work(job->local->loop, &job->request, do_work, after_work_aside);
    ASSERT(rc == 0);
}

void job_submit_action(struct job *job)
{
    ASSERT(job->local->busy);
    job->generation = job->local->generation;
    job->local->jobs_in_flight++;
    job_submit(job);
}

enum status job_keep_error(struct job *job, struct err *err)
{
    (void)err;
    return job->err.status;
}

void step_files(struct local *local, struct job *job, const struct err *err)
{
    if (job->next != NULL) {
        job_submit_action(job);
        return;
    }
    job_free(job);
    local_fail(local, "%s", err->text);
}

/* --- Child programs. --- */

static void on_run_done(void *owner, const struct run_result *result)
{
    struct local *local = owner;

    local->run = NULL;
    if (local->run_generation == local->generation) {
        local->run_next(local, result);
    } else {
        continue_cancelled(local);
    }
    local_unhold(local);
}

void step_tell(struct local *local, const char *what)
{
    text_copy_cut(local->facts.progress, sizeof local->facts.progress, what);
    local->facts.progress_ms = clock_boot_ms();
    local_flush(local);
}

/* What a program says about its progress is shown as it is. */
static void on_run_line(void *owner, const char *line)
{
    struct local *local = owner;

    if (local->run_generation != local->generation) {
        return;
    }
    if (strstr(line, "need to copy") != NULL) {
        local->rewind_writes = true;
    }
    step_tell(local, &line[strspn(line, " ")]);
}

static void start_run(
    struct local *local, struct run_spec *spec, const struct run_events *events, run_next *next)
{
    if (watch_makes_directory(local)) {
        run_spec_env(spec, FILES_WORK_MARK, local->files.data_dir);
        run_spec_env(spec, FILES_WORK_ID, local->files.daemon_id);
    }
    ASSERT(local->busy);
    ASSERT(local->run == NULL);
    local->run_generation = local->generation;
    local->run_next = next;
    local_hold(local);
    local->run = run_start(local->loop, spec, events, local);
}

void step_run(struct local *local, struct run_spec *spec, run_next *next)
{
    static const struct run_events events = {.done = on_run_done};

    start_run(local, spec, &events, next);
}

void step_run_line(struct local *local, struct run_spec *spec, run_next *next)
{
    static const struct run_events events = {.line = on_run_line, .done = on_run_done};

    start_run(local, spec, &events, next);
}

/* --- Queries. --- */

static void on_result(void *owner, const struct sql_result *result)
{
    struct ticket *ticket = owner;
    struct local *local = ticket->local;
    const bool wanted = ticket->generation == local->generation;

    ticket->generation = 0;
    ticket->sql = NULL;
    if (wanted) {
        ticket->next(local, result);
    }
}

static struct ticket *take_ticket(struct local *local)
{
    for (size_t i = 0; i < ARRAY_SIZE(local->tickets); i++) {
        if (local->tickets[i].generation == 0) {
            return &local->tickets[i];
        }
    }
    return NULL;
}

void step_sql(
    struct local *local, struct sql *sql, const char *text, uint32_t limit_ms, sql_next *next)
{
    struct ticket *ticket = take_ticket(local);
    struct err err;

    if (sql == NULL || ticket == NULL) {
        local_fail(local, "there is no connection to PostgreSQL");
        return;
    }
    *ticket =
        (struct ticket){.local = local, .sql = sql, .generation = local->generation, .next = next};
    if (sql_query(sql, text, limit_ms, on_result, ticket, &err) != STATUS_OK) {
        *ticket = (struct ticket){0};
        local_fail(local, "%s", err.text);
    }
}

void tickets_drop(struct local *local, const struct sql *sql)
{
    for (size_t i = 0; i < ARRAY_SIZE(local->tickets); i++) {
        if (local->tickets[i].sql == sql) {
            local->tickets[i] = (struct ticket){0};
        }
    }
}

/* --- The action's own connection. --- */

static void on_work_connected(void *owner)
{
    struct local *local = owner;
    local_step *next = local->work_next;

    local->work_next = NULL;
    if (next != NULL) {
        next(local);
    }
}

static void on_work_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    struct local *local = owner;
    const bool waits = local->work_next != NULL;

    (void)failure;
    local->work_next = NULL;
    if (waits && local->work_else != NULL) {
        log_warning("could not connect to \"%s\": %s", local->action.upstream.name, err->text);
        local->work_else(local);
    } else if (
        waits && local->action.kind == PG_ACTION_PREPARE_STOP && !local->action.upstream.remote) {
        local_fail(
            local, "could not follow \"%.20s\": %s", local->action.upstream.name,
            watch_words_of_server(err->text));
    } else if (waits) {
        /* There is little room, and the end of the words says what helps: "no encryption". */
        local_fail(local, "could not connect: %s", watch_words_of_server(err->text));
    }
}

/* Its only event: the struct local may have another connection by now. */
static const struct sql_events work_events = {
    .connected = on_work_connected,
    .failed = on_work_failed,
    .closed = connect_on_closed,
};

static void await_connection(
    struct local *local, enum status status, local_step *next, const char *why)
{
    if (status != STATUS_OK) {
        local_fail(local, "%s", why);
        return;
    }
    local->work_next = next;
    local->work_else = NULL;
}

void step_connect_there(struct local *local, const struct conf_user *user, local_step *next)
{
    struct err err;

    ASSERT(local->work == NULL);
    await_connection(
        local,
        connect_there(local, &local->action.upstream, user, &work_events, &local->work, &err), next,
        err.text);
}

static void disconnect(struct local *local)
{
    if (local->work != NULL) {
        tickets_drop(local, local->work);
        sql_close(local->work);
        local->work = NULL;
    }
}

void step_try_there(
    struct local *local, const struct conf_user *user, local_step *next, local_step *otherwise)
{
    struct err err;

    disconnect(local);
    if (connect_there(local, &local->action.upstream, user, &work_events, &local->work, &err) !=
        STATUS_OK) {
        log_warning("%s", err.text);
        otherwise(local);
        return;
    }
    local->work_next = next;
    local->work_else = otherwise;
}

/* --- The same, to the server of this node. --- */

static void on_here_connected(void *owner)
{
    connect_note_success(owner);
    on_work_connected(owner);
}

static void connect_again(struct local *local);

/*
 * The server may refuse a new session while it keeps that of the status query, which is older than
 * its access lines. Then the daemon lets itself in, and tries again until PostgreSQL has read them.
 */
static void on_here_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    struct local *local = owner;
    bool has_other;

    if (local->work_next != NULL) {
        has_other = connect_other_way(local, local->work, failure, err->text);
        if (has_other ||
            (local->let_in_ms != 0 && time_since(clock_boot_ms(), local->work_ms) < LET_IN_MS)) {
            step_poll(local, has_other ? 0 : LET_IN_POLL_MS, connect_again);
            return;
        }
    }
    on_work_failed(local, failure, err);
}

static const struct sql_events here_events = {
    .connected = on_here_connected,
    .failed = on_here_failed,
    .closed = connect_on_closed,
};

static void connect_again(struct local *local)
{
    const struct connect_limits limits = {.connect_ms = LOCAL_QUERY_MS};
    local_step *next = local->work_next;
    struct err err;

    disconnect(local);
    await_connection(
        local, connect_here(local, limits, &here_events, &local->work, &err), next, err.text);
}

void step_connect_here(struct local *local, local_step *next)
{
    ASSERT(local->work == NULL);
    local->work_ms = clock_boot_ms();
    local->work_next = next;
    connect_again(local);
}

/* --- The guard. --- */

void step_guard(struct local *local, uint32_t request, guard_next *next)
{
    if (request == 0) {
        local_fail(local, "the guard does not answer");
        return;
    }
    local->guard_request = request;
    local->guard_generation = local->generation;
    local->guard_next = next;
}

/* --- Waiting for a condition. --- */

static void on_poll(uv_timer_t *timer)
{
    struct local *local = timer->data;

    local->poll_check(local);
}

void step_poll(struct local *local, uint64_t every_ms, local_step *check)
{
    const int rc = uv_timer_start(&local->poll, on_poll, every_ms, 0);

    ASSERT(rc == 0); /* It refuses only a timer that is being closed. */
    local->poll_check = check;
}

void step_poll_now(struct local *local)
{
    if (uv_is_active((const uv_handle_t *)&local->poll)) {
        step_poll(local, 0, local->poll_check);
    }
}

/* --- The end. --- */

bool step_is_idle(const struct local *local)
{
    return local->run == NULL && local->jobs_in_flight == 0;
}

void step_cancel(struct local *local)
{
    local->generation++;
    local->measured = NULL;
    local->checked = NULL;
    local->tried = NULL;
    local->checkpointed = NULL;
    local->lost_next = NULL;
    local->guard_request = 0;
    local->work_next = NULL;
    (void)uv_timer_stop(&local->poll);
    if (local->run != NULL) {
        run_kill(local->run);
    }
    disconnect(local);
}
