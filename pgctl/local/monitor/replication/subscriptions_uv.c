/*
 * pg_subscription is shared, so the session of the watch finds them all. ALTER SUBSCRIPTION needs a
 * session in the database of the subscription. They are changed one at a time, in the order of
 * their OIDs, so that one that fails does not hold up the others.
 */
#include "pgctl/local/monitor/replication/subscriptions_uv.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/act.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/service/connect_uv.h"

/* A disabled subscription is in no hurry. An enabled one sets role_commits_alone. */
#define EVERY_MS       15000
#define RETRY_AFTER_MS 30000

#define IS_OFF "subsynccommit ~* '^(off|false|no|0)$'"

/* A name may grow when it is converted to UTF-8. */
#define NAME_SIZE (4 * PG_NAME_SIZE)

struct subscriptions {
    uint64_t asked_ms;  /* 0: the next question is due. */
    uint64_t failed_ms; /* When a change last failed; 0: none has. */
    uint32_t oid;       /* Of the last subscription of this round; 0: a round begins. */
    uint32_t failed_oid;
    char name[NAME_SIZE];
    char database[PG_NAME_SIZE];
    struct sql *sql; /* Not NULL while a subscription is being changed. */
};
LOCAL_STATE(subscriptions);

static bool is_wanted(const struct local *local)
{
    return local->facts.writable && local->dynamic.synchronous_mode != CONF_SYNC_OFF &&
           !local->dynamic.pause;
}

static void end_visit(struct local *local)
{
    connect_close(&local->subscriptions->sql);
    local->subscriptions->asked_ms = 0;
}

static void fail(struct local *local, const char *why)
{
    struct subscriptions *subscriptions = local->subscriptions;

    log_warning(
        "could not set synchronous_commit = on for a subscription in the database \"%s\", and will "
        "try again: %s",
        subscriptions->database, why);
    subscriptions->failed_ms = clock_boot_ms();
    subscriptions->failed_oid = subscriptions->oid;
    end_visit(local);
}

static void on_altered(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure != SQL_FAILURE_NONE) {
        fail(local, result->text);
        return;
    }
    act_log(
        "settings",
        "subscription \"%s\" in the database \"%s\": changed synchronous_commit from off to on, so "
        "that a failover loses none of its rows; set it to local to prevent this change",
        local->subscriptions->name, local->subscriptions->database);
    end_visit(local);
}

static void on_name(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct subscriptions *subscriptions = local->subscriptions;
    char query[2 * NAME_SIZE + 128];
    struct text text;
    struct err err;

    if (result->failure != SQL_FAILURE_NONE) {
        fail(local, result->text);
        return;
    }
    if (result->row_count == 0 || !is_wanted(local)) {
        end_visit(local); /* Somebody has changed it or the cluster during the login. */
        return;
    }
    text_copy_cut(subscriptions->name, sizeof subscriptions->name, sql_cell(result, 0, 0));
    text_init(&text, query, sizeof query);
    text_add(&text, "SET LOCAL lock_timeout = '1s'; ALTER SUBSCRIPTION ");
    sql_add_identifier(&text, subscriptions->name);
    text_add(&text, " SET (synchronous_commit = on)");
    ASSERT(!text_overflowed(&text));
    if (sql_query(subscriptions->sql, query, 2 * LOCAL_QUERY_MS, on_altered, local, &err) !=
        STATUS_OK) {
        fail(local, err.text);
    }
}

static void on_connected(void *owner)
{
    (void)owner; /* The query waits already. */
}

static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    (void)failure;
    fail(owner, err->text);
}

static void visit(struct local *local)
{
    static const struct sql_events events = {on_connected, on_failed, connect_on_closed};
    struct subscriptions *subscriptions = local->subscriptions;
    const struct connect_limits limits = {
        .connect_ms = LOCAL_QUERY_MS,
        .statement_ms = LOCAL_QUERY_MS,
        .is_like_client = true,
        .database = subscriptions->database,
    };
    char query[256];
    struct err err;

    sql_print(
        query, sizeof query,
        "SELECT subname FROM pg_subscription WHERE oid = '%" PRIu32 "' AND " IS_OFF,
        subscriptions->oid);
    if (connect_here(local, limits, &events, &subscriptions->sql, &err) != STATUS_OK ||
        sql_query(subscriptions->sql, query, 2 * LOCAL_QUERY_MS, on_name, local, &err) !=
            STATUS_OK) {
        fail(local, err.text);
    }
}

static void on_next(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct subscriptions *subscriptions = local->subscriptions;

    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("the subscriptions are asked for again: %s", result->text);
        return;
    }
    if (subscriptions->sql != NULL) {
        return;
    }
    if (result->row_count == 0) {
        /* After a failure the search stays behind that subscription, where new ones appear. */
        const bool rests = subscriptions->failed_ms != 0 &&
                           time_since(clock_boot_ms(), subscriptions->failed_ms) < RETRY_AFTER_MS;

        subscriptions->oid = rests ? subscriptions->failed_oid : 0;
        return;
    }
    subscriptions->oid = (uint32_t)strtoul(sql_cell(result, 0, 0), NULL, 10);
    text_copy_cut(subscriptions->database, sizeof subscriptions->database, sql_cell(result, 0, 1));
    visit(local);
}

void subscriptions_watch(struct local *local)
{
    struct subscriptions *subscriptions = local->subscriptions;
    const uint64_t every_ms = local->up.memory.role_commits_alone ? LOCAL_TICK_MS / 2 : EVERY_MS;
    char query[384];

    if (!is_wanted(local) || subscriptions->sql != NULL ||
        (subscriptions->asked_ms != 0 &&
         time_since(clock_boot_ms(), subscriptions->asked_ms) < every_ms) ||
        problem_is_accepted(local, FINDING_SOME_COMMITS_ASYNC, "")) {
        return;
    }
    sql_print(
        query, sizeof query,
        "SET LOCAL lock_timeout = '100ms'; SELECT s.oid, datname FROM pg_subscription s"
        " JOIN pg_database d ON d.oid = subdbid WHERE s.oid > '%" PRIu32 "' AND " IS_OFF
        " ORDER BY s.oid LIMIT 1",
        subscriptions->oid);
    subscriptions->asked_ms = watch_ask(local, query, on_next) ? clock_boot_ms() : 0;
}

void subscriptions_forget(struct local *local)
{
    connect_close(&local->subscriptions->sql);
    *local->subscriptions = (struct subscriptions){.oid = 0};
}
