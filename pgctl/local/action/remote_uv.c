/*
 * The primary of another cluster, which the leader of a standby cluster follows.
 *
 * No grant of ours says which WAL that server has. So before a standby follows it, or follows a
 * standby of it, the server is asked for the history of its timeline.
 */
#include "pgctl/local/action/remote_uv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/format/history.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/hosts_uv.h"

#define WAL_MS 3000 /* A standby on a busy disk has written some WAL by then. */

static void ask_if_standby(struct local *local, sql_next *next)
{
    step_sql(local, local->work, remote_standby_question(local), LOCAL_QUERY_MS, next);
}

/* --- Whether its WAL goes on from ours. --- */

struct compare_args {
    struct pg_position record_at;
    struct files_timelines timelines;
    bool is_refused; /* See files_archive_skipped(). */
};

static enum status work_compare(struct job *job, struct err *err)
{
    struct compare_args *args = job_args(job, sizeof *args);
    const struct pg_position end = args->record_at;
    char *ours = NULL;
    uint64_t fork_lsn = 0;
    enum status status = files_read_history(&job->files, end.timeline, &ours, err);

    if (status == STATUS_OK) {
        args->is_refused =
            !history_continues(job->text, args->timelines.next, ours, end, &fork_lsn);
        args->record_at.lsn = fork_lsn;
    }
    free(ours);
    return status;
}

static void tell_diverged(struct local *local)
{
    const struct pg_position end = local->action.end;
    char ours[PG_LSN_TEXT_SIZE];
    char fork[PG_LSN_TEXT_SIZE];

    pg_lsn_print(end.lsn, ours);
    pg_lsn_print(local->remote_lsn, fork);
    local_finish(
        local, PG_RESULT_DIVERGED,
        (struct pg_position){.timeline = end.timeline, .lsn = local->remote_lsn},
        "its WAL ends at %s on timeline %" PRIu32 ", but \"%s\" has different WAL after %s", ours,
        end.timeline, local->action.upstream.name, fork);
}

static void on_read_only(struct local *local, const struct sql_result *result)
{
    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1) {
        local_fail(local, "could not query the upstream server: %s", result->text);
    } else if (text_equal(sql_cell(result, 0, 0), "on")) {
        local_fail(
            local, "%s is a standby with different WAL; trying the next host",
            local->action.upstream.host);
    } else {
        tell_diverged(local);
    }
}

/* The last primary has not brought all its WAL to the other site, so the demotion is not complete.
 */
static bool lacks_last_wal(const struct local *local, uint64_t its_lsn)
{
    const struct pg_action *action = &local->action;

    return action->demotion != PG_DEMOTION_NONE && local->remote_timeline == action->end.timeline &&
           its_lsn + WAL_HEADER_BYTES_MAX < action->end.lsn;
}

/* Of several hosts PostgreSQL follows the one that can write. A standby among them may not have
 * come to the newest timeline yet, so only the word of the primary counts. */
static void after_compare(struct local *local, struct job *job)
{
    struct compare_args *args = job_args(job, sizeof *args);
    const uint64_t its_lsn = local->remote_lsn;

    local->remote_lsn = args->record_at.lsn;
    if (!args->is_refused && lacks_last_wal(local, its_lsn)) {
        local_fail(
            local,
            "%s is missing the last %" PRIu64
            " bytes of this node's WAL, so promoting it would lose commits",
            local->action.upstream.host, local->action.end.lsn - its_lsn);
    } else if (!args->is_refused) {
        local->remote_next(local);
    } else if (
        local->action.upstream.remote && remote_has_server(local) &&
        remote_count_hosts(local) > 1) {
        ask_if_standby(local, on_read_only);
    } else {
        tell_diverged(local);
    }
}

/* `text` is borrowed. */
static void compare(struct local *local, uint32_t timeline, const char *text)
{
    struct job *job = job_new(local, work_compare, after_compare);
    struct compare_args *args = job_args(job, sizeof *args);

    args->record_at = local->action.end;
    args->timelines.next = timeline;
    job->text = strdup(text);
    ASSERT(job->text != NULL);
    job_submit_action(job);
}

static void on_history(struct local *local, const struct sql_result *result)
{
    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1 ||
        sql_cell(result, 0, 1) == NULL) {
        local_fail(
            local, "could not read the timeline history of the upstream server: %s", result->text);
        return;
    }
    compare(local, local->remote_timeline, sql_cell(result, 0, 1));
}

/* False if the action has ended, because it is no server that could be followed. */
static bool is_same_cluster(struct local *local, const struct sql_result *result)
{
    char expected[24];

    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1 ||
        sql_cell(result, 0, 1) == NULL) {
        local_fail(local, "could not query the upstream server: %s", result->text);
        return false;
    }
    (void)snprintf(expected, sizeof expected, "%" PRIu64, local->facts.system_identifier);
    if (!text_equal(sql_cell(result, 0, 0), expected)) {
        local_finish(
            local, PG_RESULT_REFUSED, (struct pg_position){0},
            "\"%s\" has the system identifier of another cluster", local->action.upstream.name);
        return false;
    }
    return true;
}

/* 0: it has not told. */
static uint64_t read_end(const struct sql_result *result)
{
    const char *text = result->failure == SQL_FAILURE_NONE && result->row_count == 1
                           ? sql_cell(result, 0, 2)
                           : NULL;
    uint64_t lsn = 0;

    return text != NULL && pg_lsn_parse(text, &lsn) ? lsn : 0;
}

static void on_system(struct local *local, const struct sql_result *result)
{
    char question[40];

    if (!is_same_cluster(local, result)) {
        return;
    }
    local->remote_timeline = (uint32_t)strtoul(sql_cell(result, 0, 1), NULL, 10);
    local->remote_lsn = read_end(result);
    if (local->remote_timeline == 1) {
        compare(local, 1, "");
        return;
    }
    (void)snprintf(question, sizeof question, "TIMELINE_HISTORY %" PRIu32, local->remote_timeline);
    step_sql(local, local->work, question, LOCAL_QUERY_MS, on_history);
}

static void ask_system(struct local *local)
{
    step_sql(local, local->work, "IDENTIFY_SYSTEM", LOCAL_QUERY_MS, on_system);
}

void remote_ask(struct local *local, local_step *next)
{
    const struct pg_action *action = &local->action;

    /* An archive can be asked nothing. */
    if (!action->upstream.unproven || action->end.timeline == 0 ||
        (action->upstream.remote && !remote_has_server(local))) {
        next(local);
        return;
    }
    local->remote_next = next;
    step_connect_there(local, &local->pg.replication, ask_system);
}

/* --- Before a primary stops to follow it. --- */

static void on_first_answer(struct local *local, const struct sql_result *result)
{
    if (is_same_cluster(local, result)) {
        local->remote_timeline = (uint32_t)strtoul(sql_cell(result, 0, 1), NULL, 10);
        local->remote_lsn = read_end(result);
        local->remote_next(local);
    }
}

static void ask_first(struct local *local)
{
    step_sql(local, local->work, "IDENTIFY_SYSTEM", LOCAL_QUERY_MS, on_first_answer);
}

void remote_try(struct local *local, local_step *next)
{
    const struct pg_upstream *upstream = &local->action.upstream;
    /* A member may have other access lines when it is the primary. */
    const bool can_tell = upstream->remote
                              ? remote_has_server(local)
                              : upstream->node != 0 && local->pg.pg_hba_primary == NULL &&
                                    local->pg.pg_hba_replica == NULL;

    if (!can_tell) {
        next(local);
        return;
    }
    local->remote_next = next;
    step_connect_there(local, &local->pg.replication, ask_first);
}

/* --- A receiver that hangs still counts as streaming, and the stop would wait for it in vain. ---
 */

static void ask_end(struct local *local);

static void on_end(struct local *local, const struct sql_result *result)
{
    if (read_end(result) != local->remote_lsn) {
        local->remote_next(local);
    } else if (time_since(clock_boot_ms(), local->step_ms) < WAL_MS) {
        step_poll(local, LOCAL_POLL_MS, ask_end);
    } else if (local->action.upstream.remote) {
        local_fail(
            local,
            "%s is a standby that is not receiving WAL, so it would miss the last commits; run "
            "`list` there to see why",
            local->action.upstream.host);
    } else {
        local_fail(
            local, "\"%s\" is not receiving WAL: check its disk and its WAL receiver",
            local->action.upstream.name);
    }
}

static void ask_end(struct local *local)
{
    step_sql(local, local->work, "IDENTIFY_SYSTEM", LOCAL_QUERY_MS, on_end);
}

static void on_role(struct local *local, const struct sql_result *result)
{
    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1) {
        local_fail(local, "could not query the upstream server: %s", result->text);
    } else if (text_equal(sql_cell(result, 0, 0), "on")) {
        ask_end(local);
    } else {
        local->remote_next(local);
    }
}

/* Another site that is promoted already gets nothing from here any more. */
void remote_await_wal(struct local *local, local_step *next)
{
    const bool is_remote = local->action.upstream.remote;

    if (local->work == NULL || local->remote_lsn == 0 ||
        (is_remote && local->remote_timeline > local->facts.position.timeline)) {
        next(local);
        return;
    }
    local->remote_next = next;
    local->step_ms = clock_boot_ms();
    if (is_remote) {
        ask_if_standby(local, on_role);
    } else {
        ask_end(local);
    }
}
