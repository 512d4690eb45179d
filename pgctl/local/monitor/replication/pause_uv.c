/*
 * Why replay is paused: a user has asked for it, or PostgreSQL itself stands still.
 *
 * From version 14 on a standby pauses replay when it learns that its primary has a higher
 * max_connections, say, than it has itself. It cannot be promoted then, and if replay is resumed,
 * the server ends. Only a start with the higher value helps. The control file knows what the
 * primary has, and the server knows what it has itself.
 */
#include "pgctl/local/monitor/replication/pause_uv.h"

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/connect_uv.h"

#define LOOK_EVERY_MS 5000 /* A user's pause may become one of PostgreSQL's. */
#define QUERY_BYTES   640

/* A replay that is paused. */
struct replay_pause {
    uint64_t paused_ms;  /* Replay is paused, and we looked for the cause then; 0: it runs. */
    local_step *resumed; /* The action's; called when replay is no longer paused. */
};
LOCAL_STATE(replay_pause);

static void write_query(const struct controldata *control, char query[static QUERY_BYTES])
{
    struct text text;

    text_init(&text, query, QUERY_BYTES);
    text_addf(
        &text,
        "SELECT pg_catalog.bool_or(pg_catalog.current_setting(name)::pg_catalog.int8"
        " OPERATOR(pg_catalog.<) needed) FROM (VALUES ('max_connections', %u::pg_catalog.int8),"
        " ('max_worker_processes', %u), ('max_wal_senders', %u),"
        " ('max_prepared_transactions', %u), ('max_locks_per_transaction', %u))"
        " AS parameter (name, needed)",
        control->max_connections, control->max_worker_processes, control->max_wal_senders,
        control->max_prepared_transactions, control->max_locks_per_transaction);
    ASSERT(!text_overflowed(&text));
}

static bool says_blocked(const struct sql_result *result)
{
    const char *cell = result->failure == SQL_FAILURE_NONE && result->row_count == 1
                           ? sql_cell(result, 0, 0)
                           : NULL;

    return cell != NULL && text_equal(cell, "t");
}

static void note_cause(struct local *local, bool is_blocked)
{
    if (is_blocked && !local->facts.replay_blocked) {
        log_warning(
            "replay is paused, because a parameter such as max_connections is lower here than on "
            "the primary: this server needs a restart");
    }
    local->facts.replay_blocked = is_blocked;
    local_flush(local);
}

/* --- Beside actions. --- */

static void on_cause(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure == SQL_FAILURE_NONE) { /* Else it is asked again. */
        note_cause(local, local->facts.replay_paused && says_blocked(result));
    }
}

void pause_control_is_read(struct local *local)
{
    char query[QUERY_BYTES];

    if (!local->control_known || !local->facts.replay_paused || !watch_is_up(local)) {
        return;
    }
    write_query(&local->control, query);
    (void)watch_ask(local, query, on_cause);
}

void pause_watch(struct local *local)
{
    const uint64_t now_ms = clock_boot_ms();

    if (!local->facts.replay_paused) {
        local->facts.replay_blocked = false;
        local->replay_pause->paused_ms = 0;
    } else if (
        local->replay_pause->paused_ms == 0 ||
        time_since(now_ms, local->replay_pause->paused_ms) >= LOOK_EVERY_MS) {
        local->replay_pause->paused_ms = now_ms;
        local_announce(local, NEWS_WAL_END_WANTED); /* Ends in pause_control_is_read(). */
    }
}

/* --- Before a promotion. --- */

static void on_resumed(struct local *local, const struct sql_result *result)
{
    local_step *resumed = local->replay_pause->resumed;

    if (result->failure != SQL_FAILURE_NONE) {
        local_fail(local, "could not resume replay: %s", result->text);
        return;
    }
    local->replay_pause->resumed = NULL;
    resumed(local);
}

static void on_cause_of_action(struct local *local, const struct sql_result *result)
{
    if (result->failure != SQL_FAILURE_NONE) {
        local_fail(local, "could not find out why replay is paused: %s", result->text);
    } else if (says_blocked(result)) {
        note_cause(local, true);
        local_fail(
            local,
            "replay is paused, because a parameter such as max_connections is lower here than "
            "on the last primary: this server needs a restart");
    } else {
        step_sql(
            local, local->watch, "SELECT pg_catalog.pg_wal_replay_resume()", LOCAL_QUERY_MS,
            on_resumed);
    }
}

static void ask_cause(struct local *local)
{
    char query[QUERY_BYTES];

    if (!local->control_known) {
        local_fail(
            local,
            "replay is paused, and the daemon cannot tell whether it is safe to resume, because "
            "pg_controldata returned no result: check that this program works on that node");
        return;
    }
    write_query(&local->control, query);
    step_sql(local, local->watch, query, LOCAL_QUERY_MS, on_cause_of_action);
}

void pause_end(struct local *local, local_step *next)
{
    local->replay_pause->resumed = next;
    local->awaits.measured = ask_cause;
    local_announce(local, NEWS_WAL_END_WANTED);
}

void pause_forget(struct local *local)
{
    local->replay_pause->paused_ms = 0;
}
