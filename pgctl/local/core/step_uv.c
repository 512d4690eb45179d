/*
 * The kinds of steps an action is made of. Each remembers the action's generation: what comes
 * back to another generation is dropped, after it was counted.
 */
#include "pgctl/local/core/step_uv.h"
#include "base/text.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/wake_uv.h"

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
    step_line *on_line;
    uint64_t run_generation;
    local_step *poll_check;
    struct ticket tickets[SQL_QUEUE_MAX * 2];
};
LOCAL_STATE(steps);
LOCAL_STATE(reports);

static void continue_cancelled(struct local *local)
{
    local_flush(local); /* Sees whether a waiting STOP can begin. */
}

/* --- A table of steps. --- */

void step_begin(struct local *local, local_step *const steps[])
{
    local->awaits.steps = steps;
    step_next(local);
}

void step_next(struct local *local)
{
    local_step *const *step = local->awaits.steps;

    ASSERT(local->busy && step != NULL);
    local->awaits.steps++;
    (*step)(local);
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
    text_copy_short(local->facts.progress, sizeof local->facts.progress, what);
    local->facts.progress_ms = clock_boot_ms();
    local_flush(local);
}

void step_tell_preparing(struct local *local, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(local->facts.preparing, sizeof local->facts.preparing, format, args);
    va_end(args);
    local->facts.progress_ms = clock_boot_ms();
    local_flush(local);
}

static void on_run_line(void *owner, const char *line)
{
    struct local *local = owner;

    if (local->steps->run_generation == local->generation) {
        local->steps->on_line(local, &line[strspn(line, " ")]);
    }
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

void step_run_line(struct local *local, struct run_spec *spec, step_line *on_line, run_next *next)
{
    static const struct run_events events = {.line = on_run_line, .done = on_run_done};

    local->steps->on_line = on_line;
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

static void send_sql(
    struct local *local, struct sql *sql, const char *text, bool is_secret, uint32_t limit_ms,
    sql_next *next)
{
    struct ticket *ticket = take_ticket(local);
    struct err err;

    if (sql == NULL || ticket == NULL) {
        local_fail(local, "there is no connection to PostgreSQL");
        return;
    }
    *ticket =
        (struct ticket){.local = local, .sql = sql, .generation = local->generation, .next = next};
    if ((is_secret ? sql_query_secret : sql_query)(sql, text, limit_ms, on_result, ticket, &err) !=
        STATUS_OK) {
        *ticket = (struct ticket){0};
        local_fail(local, "%s", err.text);
    }
}

void step_sql(
    struct local *local, struct sql *sql, const char *text, uint32_t limit_ms, sql_next *next)
{
    send_sql(local, sql, text, false, limit_ms, next);
}

void step_sql_secret(
    struct local *local, struct sql *sql, const char *text, uint32_t limit_ms, sql_next *next)
{
    send_sql(local, sql, text, true, limit_ms, next);
}

void tickets_drop(struct local *local, const struct sql *sql)
{
    for (size_t i = 0; i < ARRAY_SIZE(local->steps->tickets); i++) {
        if (local->steps->tickets[i].sql == sql) {
            local->steps->tickets[i] = (struct ticket){0};
        }
    }
}

void step_disconnect(struct local *local)
{
    if (local->work != NULL) {
        tickets_drop(local, local->work);
        sql_close(local->work);
        local->work = NULL;
    }
}

/* --- The guard. --- */

void step_guard(struct local *local, uint32_t request, guard_next *next)
{
    if (request == 0) {
        local_fail(local, "the guard is not responding");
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
    local->facts.preparing[0] = '\0';
    local->facts.may_stop = false;
    (void)uv_timer_stop(&local->poll);
    if (local->run != NULL) {
        run_kill(local->run);
    }
    step_disconnect(local);
}

void step_report(
    struct local *local, const struct pg_action *action, enum pg_result result,
    struct pg_position position, const char *text)
{
    struct pg_action_done *done;

    ASSERT(local->reports->done_count < LOCAL_DONES_MAX);
    done = &local->reports->dones[local->reports->done_count++];
    *done = (struct pg_action_done){
        .id = action->id, .kind = action->kind, .result = result, .position = position};
    text_copy_cut(done->text, sizeof done->text, text);
    local_flush(local);
}

void local_finish(
    struct local *local, enum pg_result result, struct pg_position position, const char *format,
    ...)
{
    char text[PG_TEXT_SIZE];
    va_list args;

    ASSERT(local->busy);
    va_start(args, format);
    text_printv(text, sizeof text, format, args);
    va_end(args);
    if (result == PG_RESULT_OK) {
        log_info("action=\"%s\" done", pg_action_name(local->action.kind));
        if (local->action.kind == PG_ACTION_CLONE || local->action.kind == PG_ACTION_REWIND) {
            local->is_own_backup = true;
            local->facts.is_backup = false;
        }
        if (local->action.kind == PG_ACTION_PROMOTE || local->action.kind == PG_ACTION_FOLLOW) {
            free(local->rest_command); /* Our own WAL goes on elsewhere now. */
            local->rest_command = NULL;
        }
    } else {
        log_warning(
            "action=\"%s\" %s: %s", pg_action_name(local->action.kind), pg_result_name(result),
            text);
    }
    local->remote_turn += result == PG_RESULT_FAILED ? 1 : 0;
    step_cancel(local);
    local->busy = false;
    local->facts.progress[0] = '\0';
    step_report(local, &local->action, result, position, text);
    local_announce(local, NEWS_ACTION_ENDED);
    watch_soon(local);
}

void local_fail(struct local *local, const char *format, ...)
{
    char text[PG_TEXT_SIZE];
    va_list args;

    va_start(args, format);
    text_printv(text, sizeof text, format, args);
    va_end(args);
    local_finish(local, PG_RESULT_FAILED, (struct pg_position){0}, "%s", text);
}

void local_ok(struct local *local)
{
    local_finish(local, PG_RESULT_OK, (struct pg_position){0}, "%s", "");
}
