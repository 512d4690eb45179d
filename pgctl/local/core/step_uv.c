/*
 * The kinds of steps an action is made of. Each remembers the action's generation: what comes
 * back to another generation is dropped, after it was counted.
 */
#include "pgctl/local/core/step_uv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/local/scan/look_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/watch_uv.h"

/* How long an action waits until PostgreSQL has read the line that lets the daemon in. */
#define LET_IN_MS      10000
#define LET_IN_POLL_MS 100

/* A running query, and the function that gets its result. */
struct ticket {
    struct local *local;
    struct sql *sql;
    uint64_t generation; /* 0: free. */
    sql_next *next;
};

/* The steps that are under way. */
struct steps {
    run_next *run_next;
    uint64_t run_generation;
    local_step *poll_check;
    uint64_t work_ms;      /* Since when the connection is tried. */
    local_step *work_else; /* Called if there is no connection; NULL: the action fails. */
    struct ticket tickets[SQL_QUEUE_MAX * 2];
};
LOCAL_STATE(steps);

static void continue_cancelled(struct local *local)
{
    local_flush(local); /* Sees whether a waiting STOP can begin. */
}

/* --- Child programs. --- */

static void on_run_done(void *owner, const struct run_result *result)
{
    struct local *local = owner;

    local->run = NULL;
    if (local->steps->run_generation == local->generation) {
        local->steps->run_next(local, result);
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

    if (local->steps->run_generation != local->generation) {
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
    local->steps->run_generation = local->generation;
    local->steps->run_next = next;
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
    for (size_t i = 0; i < ARRAY_SIZE(local->steps->tickets); i++) {
        if (local->steps->tickets[i].generation == 0) {
            return &local->steps->tickets[i];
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
    for (size_t i = 0; i < ARRAY_SIZE(local->steps->tickets); i++) {
        if (local->steps->tickets[i].sql == sql) {
            local->steps->tickets[i] = (struct ticket){0};
        }
    }
}

/* --- The action's own connection. --- */

static void on_work_connected(void *owner)
{
    struct local *local = owner;
    local_step *next = local->awaits.work_next;

    local->awaits.work_next = NULL;
    if (next != NULL) {
        next(local);
    }
}

static void on_work_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    struct local *local = owner;
    const bool waits = local->awaits.work_next != NULL;

    local->awaits.work_next = NULL;
    if (waits && local->steps->work_else != NULL) {
        log_warning("could not connect to \"%s\": %s", local->action.upstream.name, err->text);
        local->steps->work_else(local);
    } else if (
        waits && local->action.kind == PG_ACTION_PREPARE_STOP && !local->action.upstream.remote) {
        local_fail(
            local, "could not follow \"%.20s\": %s", local->action.upstream.name,
            watch_words_of_server(err->text));
    } else if (
        waits && local->action.kind == PG_ACTION_REWIND &&
        (failure == SQL_FAILURE_AUTH || failure == SQL_FAILURE_DATABASE)) {
        /* The source has answered, and every later try gets the same answer. */
        local_finish(
            local, PG_RESULT_REFUSED, (struct pg_position){0}, "pg_rewind may not log in: %s",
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
    local->awaits.work_next = next;
    local->steps->work_else = NULL;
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
    local->awaits.work_next = next;
    local->steps->work_else = otherwise;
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

    if (local->awaits.work_next != NULL) {
        has_other = connect_other_way(local, local->work, failure, err->text);
        if (has_other || (local->start.let_in_ms != 0 &&
                          time_since(clock_boot_ms(), local->steps->work_ms) < LET_IN_MS)) {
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
    local_step *next = local->awaits.work_next;
    struct err err;

    disconnect(local);
    await_connection(
        local, connect_here(local, limits, &here_events, &local->work, &err), next, err.text);
}

void step_connect_here(struct local *local, local_step *next)
{
    ASSERT(local->work == NULL);
    local->steps->work_ms = clock_boot_ms();
    local->awaits.work_next = next;
    connect_again(local);
}

/* --- The guard. --- */

void step_guard(struct local *local, uint32_t request, guard_next *next)
{
    if (request == 0) {
        local_fail(local, "the guard does not answer");
        return;
    }
    local->awaits.guard_request = request;
    local->guard_generation = local->generation;
    local->guard_next = next;
}

/* --- Waiting for a condition. --- */

static void on_poll(uv_timer_t *timer)
{
    struct local *local = timer->data;

    local->steps->poll_check(local);
}

void step_poll(struct local *local, uint64_t every_ms, local_step *check)
{
    const int rc = uv_timer_start(&local->poll, on_poll, every_ms, 0);

    ASSERT(rc == 0); /* It refuses only a timer that is being closed. */
    local->steps->poll_check = check;
}

void step_poll_now(struct local *local)
{
    if (uv_is_active((const uv_handle_t *)&local->poll)) {
        step_poll(local, 0, local->steps->poll_check);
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
    local->awaits = (struct local_awaits){.measured = NULL};
    (void)uv_timer_stop(&local->poll);
    if (local->run != NULL) {
        run_kill(local->run);
    }
    disconnect(local);
}
