/*
 * pgctl/local/core/step_uv.h - the kinds of steps of an action.
 */
#ifndef PGBATON_PGCTL_LOCAL_CORE_STEP_UV_H
#define PGBATON_PGCTL_LOCAL_CORE_STEP_UV_H

#include "pgctl/local/local_impl_uv.h"

typedef void run_next(struct local *local, const struct run_result *result);
typedef void sql_next(struct local *local, const struct sql_result *result);
/* Says what the action does now, in facts.progress. People read it if the step takes long. */
void step_tell(struct local *local, const char *what);

/* Starts the child program of the action. `next` is not called if the action was cancelled. */
void step_run(struct local *local, struct run_spec *spec, run_next *next);
void step_run_line(struct local *local, struct run_spec *spec, run_next *next);

/* Sends a query over a connection. If it cannot be sent, the action fails. */
void step_sql(
    struct local *local, struct sql *sql, const char *text, uint32_t limit_ms, sql_next *next);

/* Forgets the queries of a connection that is being closed. */
void tickets_drop(struct local *local, const struct sql *sql);

/*
 * Opens the action's own connection: to the server of this node as its superuser, or to the
 * action's upstream. A connection of the replication user takes replication commands, and no SQL.
 */
void step_connect_here(struct local *local, local_step *next);
void step_connect_there(struct local *local, const struct conf_user *user, local_step *next);
/* Closes the action's connection to the upstream and opens another one. If that fails, the action
 * continues with `otherwise`. */
void step_try_there(
    struct local *local, const struct conf_user *user, local_step *next, local_step *otherwise);

/* Waits for the answer to a request. `request` is 0 if the request could not be sent. */
void step_guard(struct local *local, uint32_t request, guard_next *next);

/* Calls `check` once, after this time. It looks whether the action can continue, and otherwise
 * polls again. */
void step_poll(struct local *local, uint64_t every_ms, local_step *check);

/* Has the check look again in the next turn of the loop, because something may have changed. */
void step_poll_now(struct local *local);

/* True if nothing that the action has started is still running. */
bool step_is_idle(const struct local *local);

/* Ends everything that the action has started. */
void step_cancel(struct local *local);

#endif
