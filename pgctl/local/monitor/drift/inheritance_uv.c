#include "pgctl/local/monitor/drift/inheritance_uv.h"

#include <stdlib.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/datadir/files_inheritance_sys.h"
#include "pgctl/format/inheritance.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/sql/session.h"

#define AGAIN_MS 2000 /* After a failure. */

struct inheritance {
    bool is_current; /* The last look has succeeded, or is under way. It began with these two. */
    int64_t conf_wall_ms;
    bool was_in_recovery;
    uint64_t failed_ms; /* 0: the last look has not failed. */
    bool is_working;    /* A job is under way. */
    char *auto_conf;    /* What it has read, until the queries have their answers; else NULL. */
    uint64_t hang_ups;  /* As in struct local, when those queries began. */
    local_step *next;   /* These two belong to inheritance_record_now(). */
    uint64_t step_ms;
};
LOCAL_STATE(inheritance);

/* `why` is NULL after a success. */
static void end_look(struct local *local, const char *why)
{
    struct inheritance *state = local->inheritance;

    if (why != NULL) {
        log_write(
            state->failed_ms == 0 ? LOG_WARNING : LOG_DEBUG, "could not %s: %s",
            state->was_in_recovery ? "remove the inherited values from postgresql.auto.conf"
                                   : "record the values of ALTER SYSTEM for the next primary",
            why);
        state->is_current = false;
    } else if (!state->was_in_recovery) {
        local->missed_parameters = 0;
    }
    state->failed_ms = why == NULL ? 0 : clock_boot_ms();
    free(state->auto_conf);
    state->auto_conf = NULL;
}

/* --- A primary. --- */

static void on_written(void *owner, const struct sql_result *result)
{
    if (result->failure == SQL_FAILURE_NONE) {
        log_info("recorded the values of ALTER SYSTEM that pass to the next primary");
    }
    end_look(owner, result->failure == SQL_FAILURE_NONE ? NULL : result->text);
}

/* No error, because the next status will try again. */
static void put_off(struct local *local)
{
    local->inheritance->is_current = false;
    free(local->inheritance->auto_conf);
    local->inheritance->auto_conf = NULL;
}

static bool may_write(const struct local *local)
{
    return !local->closing && local->facts.writable && local->watch_up &&
           (!local->busy || local->action.kind == PG_ACTION_PREPARE_STOP);
}

/* The message marks the transaction as the daemon's, so no report counts it as lost. */
static void write_record(struct local *local, const struct text *record)
{
    const size_t size = record->length + 512;
    char *query = malloc(size);
    struct text text;

    ASSERT(query != NULL);
    text_init(&text, query, size);
    text_add(&text, "SET LOCAL lock_timeout = '1s'; ALTER DATABASE template0");
    text_addf(&text, " SET " INHERITANCE_SETTING " = '%s'; ", record->data);
    text_add(&text, SESSION_COMMIT_MESSAGE("'parameters'"));
    ASSERT(!text_overflowed(&text));
    if (!may_write(local) || !watch_ask(local, query, on_written)) {
        put_off(local);
    }
    free(query);
}

static void on_record(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    const char *old;
    struct text record;
    char *bytes;

    if (local->inheritance->auto_conf == NULL) {
        return; /* That server is gone. */
    }
    if (result->failure != SQL_FAILURE_NONE) {
        end_look(local, result->text);
        return;
    }
    old = result->row_count == 0 ? "" : sql_cell(result, 0, 0);
    bytes = malloc(INHERITANCE_BYTES);
    ASSERT(bytes != NULL);
    text_init(&record, bytes, INHERITANCE_BYTES);
    inheritance_renew(local->inheritance->auto_conf, old, local->missed_parameters, &record);
    ASSERT(!text_overflowed(&record));
    if (text_equal(bytes, old)) {
        end_look(local, NULL);
    } else {
        write_record(local, &record);
    }
    free(bytes);
}

static enum status work_read(struct job *job, struct err *err)
{
    return files_read_auto_conf(&job->files, &job->text, err);
}

static void after_read(struct local *local, struct job *job)
{
    struct inheritance *state = local->inheritance;

    state->is_working = false;
    state->auto_conf = job->text;
    job->text = NULL;
    state->hang_ups = local->hang_ups;
    if (job->status != STATUS_OK) {
        end_look(local, job->err.text);
    } else if (!may_write(local) || !watch_ask(local, INHERITANCE_QUERY, on_record)) {
        put_off(local);
    }
}

/* --- A replica. --- */

static enum status work_give_up(struct job *job, struct err *err)
{
    uint32_t *changed = job_args(job, sizeof *changed);

    return files_inherit(&job->files, "", 0, changed, err);
}

static void after_give_up(struct local *local, struct job *job)
{
    const uint32_t *changed = job_args(job, sizeof *changed);
    char names[512];
    struct text text;

    local->inheritance->is_working = false;
    end_look(local, job->status == STATUS_OK ? NULL : job->err.text);
    if (job->status == STATUS_OK && *changed != 0 && !local->closing) {
        text_init(&text, names, sizeof names);
        inheritance_add_names(*changed, &text);
        log_info("this node is a replica, so it has its own values again: %s", names);
        local_signal_reload(local);
    }
}

/* --- When. --- */

static bool is_looking(struct local *local)
{
    struct inheritance *state = local->inheritance;

    if (state->auto_conf != NULL && state->hang_ups != local->hang_ups) {
        put_off(local); /* The answer will never come. */
    }
    return state->is_working || state->auto_conf != NULL;
}

static void look(struct local *local)
{
    struct inheritance *state = local->inheritance;

    state->is_current = state->is_working = true;
    state->conf_wall_ms = local->up.memory.conf_load_wall_ms;
    state->was_in_recovery = local->facts.in_recovery;
    job_submit(
        state->was_in_recovery ? job_new(local, work_give_up, after_give_up)
                               : job_new(local, work_read, after_read));
}

void inheritance_watch(struct local *local)
{
    const struct inheritance *state = local->inheritance;
    /* A standby without an upstream may be about to become the primary. */
    const bool has_role = local->facts.in_recovery ? local->following : local->facts.writable;

    if (is_looking(local) || !has_role || local->dynamic.pause || !watch_is_managed(local) ||
        (state->failed_ms != 0 && time_since(clock_boot_ms(), state->failed_ms) < AGAIN_MS)) {
        return;
    }
    if (!state->is_current || state->conf_wall_ms != local->up.memory.conf_load_wall_ms ||
        state->was_in_recovery != local->facts.in_recovery) {
        look(local);
    }
}

void inheritance_forget(struct local *local)
{
    put_off(local);
}

static void await_record(struct local *local)
{
    struct inheritance *state = local->inheritance;
    const bool was_looking = is_looking(local);

    if (!may_write(local) || time_since(clock_boot_ms(), state->step_ms) >= LOCAL_QUERY_MS ||
        (!was_looking && (state->is_current || state->failed_ms >= state->step_ms))) {
        state->next(local);
        return;
    }
    if (!was_looking) {
        look(local);
    }
    step_poll(local, LOCAL_POLL_MS, await_record);
}

void inheritance_record_now(struct local *local, local_step *next)
{
    local->inheritance->is_current = false; /* A look that is under way may have the old file. */
    local->inheritance->next = next;
    local->inheritance->step_ms = clock_boot_ms();
    await_record(local);
}
