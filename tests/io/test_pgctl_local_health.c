/*
 * A primary that runs and does not serve: log-ins fail, its disk stands still, or a tenant holds it
 * up. The cases are one story and run in order.
 */
#include "tests/lib/local_lab.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock_sys.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/monitor/health/probe_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/os/proc_sys.h"
#include "tests/lib/found.h"
#include "tests/lib/query.h"

/* It lives, and time alone changes nothing: what does is seen within a second or two. */
TEST(test_a_refused_connection_is_tried_again_in_peace)
{
    /* As the server says it: others that try to log in have words of their own. */
    static const char refusal[] = "FATAL:  28000: role \"postgres\" is not permitted";
    uint64_t tried_ms;
    bool in_production;
    int refusals;
    int ends;

    sql(a, "CREATE ROLE boss SUPERUSER LOGIN", NULL, 0);
    log_text[0] = '\0';
    sql(a,
        "ALTER ROLE postgres NOLOGIN;"
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
        " WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()",
        NULL, 0);
    WAIT_FOR(a, count_in_log(refusal) == 1);
    tried_ms = a->local->watcher->tried_ms;
    assert_false(a->facts.sql_ok);
    assert_int_equal(a->facts.run, PG_RUN_UP);
    WAIT_FOR(a, a->facts.in_production);
    change_superuser(a, "boss");
    WAIT_FOR(a, a->facts.sql_ok);
    in_production = a->facts.in_production;
    tried_ms = a->local->watcher->tried_ms - tried_ms;
    /* Not the connection that was begun while the others were ended. */
    refusals = count_in_log(refusal);
    ends = count_in_log("the state of PostgreSQL is known again");
    query_run_as("boss", a->port, "ALTER ROLE postgres LOGIN", NULL, 0);
    change_superuser(a, "postgres");
    assert_false(in_production);
    assert_true(tried_ms >= LOCAL_TICK_MS);
    assert_int_equal(refusals, 1);
    assert_in_range(ends, 1, 2); /* The session may have been ended in the middle of a query. */
}

/* Our own session is open, and notices nothing of all this. */
TEST(test_a_server_that_serves_nobody_is_found)
{
    const pid_t pid = postmaster(a);
    char base[TEST_PATH_SIZE];
    char away[TEST_PATH_SIZE];

    test_path(base, a->data, "base");
    test_path(away, a->data, "away");
    assert_int_equal(rename(base, away), 0);
    WAIT_FOR(a, a->facts.unfit == PG_UNFIT_BROKEN);
    assert_non_null(strstr(a->facts.why_unfit, "\"base\""));
    assert_true(a->facts.sql_ok);
    assert_int_equal(rename(away, base), 0);
    WAIT_FOR(a, a->facts.unfit == PG_FIT);

    sql(a, "ALTER ROLE postgres NOLOGIN", NULL, 0);
    assert_int_equal(kill(pid, SIGSTOP), 0);
    WAIT_FOR(a, a->facts.unfit == PG_UNFIT_SILENT);
    assert_int_equal(kill(pid, SIGCONT), 0);
    WAIT_FOR(a, a->facts.unfit == PG_FIT);
    /* Said before a restart or a switchover fails because of it. */
    WAIT_FOR(
        a, strstr(
               found_of(&a->facts.findings, TOPIC_LOGIN),
               "\"postgres\" is not permitted to log in") != NULL);
    assert_true(a->facts.sql_ok);
    query_run_as("boss", a->port, "ALTER ROLE postgres LOGIN", NULL, 0);
    WAIT_FOR(a, found_of(&a->facts.findings, TOPIC_LOGIN)[0] == '\0');
}

static void wait_for_status_queries(const struct node_under_test *node, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t query_ms = node->local->query_ms;

        WAIT_FOR(node, node->local->query_ms != query_ms);
    }
}

/* The daemon makes no log-in and no commit, as if all connections were in use. */
static void hold_back_probes(void)
{
    WAIT_FOR(a, a->local->probe->sql == NULL);
    a->local->probe->ended_ms = clock_boot_ms() + PATIENCE_MS;
}

/* Stops the first of these processes, and lets it go on unless it has that wait event then. */
static bool stop_in(const char *processes, const char *event, pid_t *pid)
{
    char query[256];
    char cell[16];

    text_print(
        query, sizeof query,
        "SELECT pid FROM pg_stat_activity WHERE %s ORDER BY wait_event IS DISTINCT FROM %s LIMIT 1",
        processes, event);
    sql(a, query, cell, sizeof cell);
    *pid = (pid_t)strtol(cell, NULL, 10);
    assert_true(*pid > 0);
    assert_int_equal(kill(*pid, SIGSTOP), 0);
    WAIT_FOR(a, proc_is_stopped(*pid));
    text_print(
        query, sizeof query,
        "SELECT wait_event IS NOT DISTINCT FROM %s FROM pg_stat_activity WHERE pid = %ld", event,
        (long)*pid);
    sql(a, query, cell, sizeof cell);
    if (strcmp(cell, "t") == 0) {
        return true;
    }
    assert_int_equal(kill(*pid, SIGCONT), 0);
    return false;
}

/* An open transaction leaves such WAL, too. But then the WAL writer takes it in the end. */
TEST(test_wal_that_nobody_tries_to_flush_says_nothing_about_the_disk)
{
    pid_t pid = 0;

    hold_back_probes();
    WAIT_FOR(a, stop_in("backend_type = 'walwriter'", "'WalWriterMain'", &pid));
    sql(a, "SET synchronous_commit = off; SELECT pg_logical_emit_message(true, 'test', 'late')",
        NULL, 0);
    WAIT_FOR(a, a->local->up.memory.wal_waits);
    wait_for_status_queries(a, 1);
    assert_int_equal(kill(pid, SIGCONT), 0);
    a->local->probe->ended_ms = 0;
    assert_int_equal(a->facts.wal_stood_ms, 0);
}

/* With commit_delay a session sleeps most of the time, and keeps all others from the disk. */
TEST(test_wal_that_stands_still_is_noticed)
{
    static const char commits[] =
        "DO $$ BEGIN SET commit_siblings = 0; SET commit_delay = 100000; FOR i IN 1..6000 LOOP"
        " PERFORM pg_logical_emit_message(true, 'test', 'slow'); COMMIT; END LOOP; END $$";
    const pid_t clients[] = {
        query_start("postgres", a->port, commits), query_start("postgres", a->port, commits)};
    pid_t pid = 0;
    int result = 0;

    WAIT_SQL(a, "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'DO $$ BEGIN SET%'", "2");
    hold_back_probes();
    for (uint32_t tries = 0; tries < 20 && a->facts.unfit != PG_UNFIT_SILENT; tries++) {
        WAIT_FOR(a, stop_in("query LIKE 'DO $$ BEGIN SET%'", "NULL", &pid));
        wait_for_status_queries(a, 3);
        /* If the other session had the turn, the WAL stands only for a moment. */
        WAIT_FOR(a, a->facts.wal_stood_ms == 0 || a->facts.unfit == PG_UNFIT_SILENT);
        if (a->facts.unfit != PG_UNFIT_SILENT) {
            assert_int_equal(kill(pid, SIGCONT), 0);
        }
    }
    assert_int_not_equal(a->facts.wal_stood_ms, 0);
    assert_string_equal(a->facts.why_unfit, "no WAL is being written to its disk");
    assert_int_equal(kill(pid, SIGCONT), 0);
    WAIT_FOR(a, a->facts.wal_stood_ms == 0 && a->facts.unfit == PG_FIT);
    a->local->probe->ended_ms = 0;
    sql(a,
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
        " WHERE query LIKE 'DO $$ BEGIN SET%'",
        NULL, 0);
    WAIT_FOR(a, has_ended(clients[0], &result));
    WAIT_FOR(a, has_ended(clients[1], &result));
}

/* Every user may wait for such a lock, and who logs in waits behind him. */
static void assert_that_waiting_for_it_is_ended(const char *table)
{
    char read[100];
    char wait[100];
    pid_t reader;
    pid_t waiter;
    pid_t other;
    int result = 0;

    (void)snprintf(read, sizeof read, "TABLE %s; SELECT pg_sleep(600)", table);
    (void)snprintf(
        wait, sizeof wait, "CREATE RULE r AS ON SELECT TO pg_catalog.%s DO NOTHING", table);
    reader = query_start("tenant", a->port, read);
    WAIT_SQL(a, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'", "1");
    waiter = query_start("tenant", a->port, wait);
    WAIT_FOR(a, a->local->up.memory.lock_waits);
    other = query_start("postgres", a->port, "SELECT 1");
    WAIT_FOR(a, has_ended(other, &result));
    assert_int_equal(result, 0);
    WAIT_FOR(a, has_ended(waiter, &result));
    assert_int_not_equal(result, 0);
    sql(a, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'tenant'", NULL,
        0);
    WAIT_FOR(a, has_ended(reader, &result));
}

TEST(test_a_tenant_who_waits_for_the_catalogue_keeps_nobody_from_logging_in)
{
    sql(a, "CREATE ROLE tenant LOGIN PASSWORD 'secret'", NULL, 0);
    assert_that_waiting_for_it_is_ended("pg_database");
    assert_that_waiting_for_it_is_ended("pg_db_role_setting"); /* The daemon reads this one. */
}

/* As VACUUM FULL does, for which the catalogue here is too small. */
TEST(test_a_long_lock_on_the_catalogue_ends_before_the_server_is_killed_for_it)
{
    pid_t locker;
    int result = 0;

    locker = start_tenant_with_lock(a, "PERFORM pg_sleep(600)");
    /* The next log-in is due at once, until one does not come back. */
    WAIT_FOR(a, (a->local->probe->ended_ms = 0, a->local->probe->is_blocked));
    assert_int_equal(a->facts.unfit, PG_FIT);
    WAIT_FOR(a, has_ended(locker, &result));
    assert_int_not_equal(result, 0);
    WAIT_FOR(a, !a->local->probe->is_blocked);
}

TEST(test_a_tenant_who_takes_all_locks_is_thrown_out)
{
    pid_t tenant = take_all_locks(a);
    int result = 0;

    /* The next log-in of the daemon is due at once, until one fails. */
    WAIT_FOR(
        a, a->facts.unfit == PG_UNFIT_BROKEN ||
               (keep_tenant(a, &tenant), a->local->probe->ended_ms = 0, false));
    WAIT_FOR(a, has_ended(tenant, &result));
    WAIT_FOR(a, a->facts.unfit == PG_FIT);
    assert_sql(a, "SELECT 1", "1");
}

TEST(test_so_is_a_worker_that_has_many_for_him)
{
    pid_t owner;
    pid_t tenant;
    int result = 0;

    sql(a,
        "CREATE FUNCTION hoard() RETURNS void PARALLEL SAFE LANGUAGE plpgsql AS $$ BEGIN"
        " PERFORM pg_advisory_lock(-i) FROM generate_series(1, 8000) AS i;"
        " PERFORM pg_sleep(600); END $$",
        NULL, 0);
    owner = query_start(
        "tenant", a->port,
        "SELECT set_config(name, 'on', false) FROM pg_settings"
        " WHERE name IN ('force_parallel_mode', 'debug_parallel_query'); SELECT hoard()");
    WAIT_SQL(
        a, "SELECT backend_type FROM pg_stat_activity WHERE wait_event = 'PgSleep'",
        "parallel worker");
    tenant = take_all_locks(a);
    WAIT_FOR(
        a, has_ended(owner, &result) ||
               (keep_tenant(a, &tenant), a->local->probe->ended_ms = 0, false));
    WAIT_FOR(a, has_ended(tenant, &result) || (a->local->probe->ended_ms = 0, false));
    WAIT_FOR(a, a->facts.unfit == PG_FIT);
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
}

STORY(set_up);
