/*
 * Stops, and what comes before a planned one. Node b is the primary, and a a standby that is
 * stopped. The cases are one story and run in order.
 */
#include "tests/lib/local_lab.h"
#include "tests/lib/postgres.h"

#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/time.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/monitor/health/libraries_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/os/proc_sys.h"
#include "tests/lib/query.h"

/* Node a streams from b, with a receiver that hangs. */
static pid_t stop_receiver(void)
{
    pid_t receiver;

    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(b, sends_wal(b));
    receiver = child(a, "walreceiver");
    assert_int_equal(kill(receiver, SIGSTOP), 0);
    return receiver;
}

/* With much to send the WAL sender blocks, with little it waits for the last answer. */
static void stop_while_the_standby_hangs(const char *query, uint64_t next_epoch)
{
    const pid_t receiver = stop_receiver();
    uint64_t lsn;

    sql(b, query, NULL, 0);
    lsn = sql_lsn(b, "SELECT pg_current_wal_flush_lsn()");
    WAIT_FOR(b, b->facts.position.lsn >= lsn);
    do_stop(b, PG_STOP_FAST);
    assert_true(b->facts.shut_down_cleanly);
    assert_int_equal(b->done.position.lsn, b->facts.wal_end.lsn);
    assert_true(b->done.position.lsn > b->facts.control_end.lsn);
    assert_true(sql_lsn(a, "SELECT pg_last_wal_receive_lsn()") < b->done.position.lsn);
    assert_int_equal(kill(receiver, SIGCONT), 0);
    do_stop(a, PG_STOP_FAST);
    do_simple(b, PG_ACTION_START_PRIMARY, next_epoch);
}

static void set_pg_controldata(const char *program)
{
    b->effective->postgresql.bin_name.pg_controldata = program;
    local_configure(b->local, &b->file.conf, b->effective);
}

/* The first time, pg_controldata takes longer than the stop waits between two looks. */
TEST(test_a_fast_stop_does_not_wait_for_a_standby_that_hangs)
{
    static const char text[] =
        "#!/bin/sh\nsleep 0.3\nexec " TEST_POSTGRES "/bin/pg_controldata \"$1\"\n";
    char script[TEST_PATH_SIZE];
    struct err err;

    test_path(script, b->dir, "pg_controldata.sh");
    test_ok(file_replace(script, text, strlen(text), 0755, &err), &err);
    set_pg_controldata(script);
    log_text[0] = '\0';
    stop_while_the_standby_hangs("INSERT INTO t VALUES (1)", 11);
    set_pg_controldata(NULL);
    assert_int_equal(count_in_log("but hangs while sending"), 1);
    stop_while_the_standby_hangs("INSERT INTO t SELECT generate_series(1, 200000)", 12);
}

/* A receiver that has ended has written no more than before. */
static bool has_written_more(uint64_t *written)
{
    char cell[64];
    const uint64_t before = *written;

    sql(a, "SELECT written_lsn FROM pg_stat_wal_receiver", cell, sizeof cell);
    return pg_lsn_parse(cell, written) && *written > before;
}

/* Until it has a result, the function returns the time. */
static bool sees_unsent_wal(void)
{
    const uint32_t began_ms = (uint32_t)clock_boot_ms();
    const uint32_t hash = children_hash_stop(b->local);

    return hash != 0 && hash - began_ms > (uint32_t)clock_boot_ms() - began_ms;
}

/*
 * The halts together are longer than a standby may be silent, and each of them is much shorter:
 * this machine may be busy. One that is quick between two halts may have everything, and end the
 * stop, before the last of them.
 */
TEST(test_a_fast_stop_waits_for_a_standby_that_still_receives)
{
    const struct pg_action stop = new_action(PG_ACTION_STOP);
    const pid_t receiver = stop_receiver();
    uint64_t written = 0;

    sql(b, "INSERT INTO t SELECT generate_series(1, 500000)", NULL, 0);
    WAIT_FOR(b, sees_unsent_wal());
    (void)has_written_more(&written); /* The point to begin from. */
    local_start(b->local, &stop);
    for (int i = 0; i < 8 && b->done.id != stop.id; i++) {
        const uint64_t began_ms = clock_boot_ms();

        WAIT_FOR(a, time_since(clock_boot_ms(), began_ms) >= 150);
        (void)kill(receiver, SIGCONT); /* If it is still there. */
        WAIT_FOR(a, b->done.id == stop.id || has_written_more(&written));
        (void)kill(receiver, SIGSTOP);
    }
    (void)kill(receiver, SIGCONT);
    WAIT_FOR(b, b->done.id == stop.id);
    assert_int_equal(b->done.result, PG_RESULT_OK);
    assert_true(b->facts.shut_down_cleanly);
    WAIT_FOR(a, a->facts.received_lsn >= b->done.position.lsn);
    do_stop(a, PG_STOP_KILL);
}

TEST(test_a_fast_stop_does_not_wait_for_a_session_that_does_not_end)
{
    int result = 0;
    pid_t client;

    do_simple(a, PG_ACTION_START_STANDBY, 0);
    WAIT_FOR(a, a->facts.sql_ok);
    client = query_start("postgres", a->port, "SELECT pg_sleep(600)");
    WAIT_SQL(a, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'", "1");
    halt_session(a);
    do_stop(a, PG_STOP_FAST);
    WAIT_FOR(a, has_ended(client, &result));
}

/* Its checkpointer hangs, say. */
TEST(test_a_fast_stop_gives_way_to_an_immediate_one)
{
    const struct pg_action fast = new_action(PG_ACTION_STOP);
    struct pg_action immediate = new_action(PG_ACTION_STOP);
    uint64_t lsn;

    immediate.stop = PG_STOP_IMMEDIATE;
    do_simple(b, PG_ACTION_START_PRIMARY, 13);
    sql(b, "INSERT INTO t VALUES (1)", NULL, 0);
    lsn = sql_lsn(b, "SELECT pg_current_wal_flush_lsn()");
    assert_int_equal(kill(child(b, "checkpointer"), SIGSTOP), 0);
    local_start(b->local, &fast);
    WAIT_FOR(b, b->facts.run == PG_RUN_STOPPING);
    expect_ok(b, &immediate);
    assert_int_equal(b->cancelled.id, fast.id);
    assert_false(b->facts.shut_down_cleanly);
    assert_false(b->facts.crashed);
    assert_true(b->done.position.lsn >= lsn);
    do_simple(b, PG_ACTION_START_PRIMARY, 14);
}

static void set_before_stop(const char *script)
{
    char path[TEST_PATH_SIZE];
    struct err err;

    test_path(path, b->dir, "before_stop.sh");
    test_ok(file_replace(path, script, strlen(script), 0755, &err), &err);
    test_path(path, b->dir, "before_stop.out");
    (void)unlink(path);
}

static void remove_before_stop(void)
{
    char path[TEST_PATH_SIZE];

    test_path(path, b->dir, "before_stop.sh");
    assert_int_equal(unlink(path), 0);
}

TEST(test_a_stop_is_prepared_while_the_server_serves)
{
    static const char writes[] = "#!/bin/sh\necho >$(dirname $0)/before_stop.out\n";
    struct pg_action stop = new_action(PG_ACTION_STOP);
    uint64_t lsn;
    uint64_t redo_lsn;

    set_before_stop(writes);
    sql(b, "INSERT INTO t VALUES (1)", NULL, 0);
    lsn = sql_lsn(b, "SELECT pg_current_wal_flush_lsn()");
    do_simple(b, PG_ACTION_PREPARE_STOP, 14);
    assert_int_equal(b->facts.run, PG_RUN_UP);
    redo_lsn = sql_lsn(b, "SELECT redo_lsn FROM pg_control_checkpoint()");
    assert_true(redo_lsn >= lsn);
    assert_true(has_file(b, "before_stop.out"));
    set_before_stop(writes);
    stop.prepared = true;
    expect_ok(b, &stop);
    assert_false(has_file(b, "before_stop.out")); /* Once is enough. */
    do_simple(b, PG_ACTION_START_PRIMARY, 15);
    do_stop(b, PG_STOP_FAST);
    assert_true(has_file(b, "before_stop.out"));
    remove_before_stop();
    do_simple(b, PG_ACTION_START_PRIMARY, 16);
}

TEST(test_a_preparation_gives_way_to_whatever_comes)
{
    const struct pg_action prepare = new_action(PG_ACTION_PREPARE_STOP);
    const pid_t checkpointer = child(b, "checkpointer");

    assert_int_equal(kill(checkpointer, SIGSTOP), 0);
    local_start(b->local, &prepare);
    WAIT_FOR(b, waits_for_checkpoint(b));
    do_simple(b, PG_ACTION_RELOAD, 16);
    assert_int_equal(b->cancelled.id, prepare.id);
    assert_int_equal(kill(checkpointer, SIGCONT), 0);
}

TEST(test_a_preparation_ends_with_the_server)
{
    static const char hangs[] = "#!/bin/sh\necho >$(dirname $0)/before_stop.out\nexec sleep 1000\n";
    struct pg_action prepare = new_action(PG_ACTION_PREPARE_STOP);

    set_before_stop(hangs);
    local_start(b->local, &prepare);
    WAIT_FOR(b, has_file(b, "before_stop.out"));
    WAIT_FOR(b, strstr(b->facts.progress, "before_stop") != NULL); /* People read why it waits. */
    assert_int_equal(kill(postmaster(b), SIGKILL), 0);
    WAIT_FOR(b, b->done.id == prepare.id);
    assert_int_equal(b->done.result, PG_RESULT_FAILED);
    remove_before_stop();
    WAIT_FOR(b, b->facts.run == PG_RUN_STOPPED && b->facts.wal_end.lsn != 0);
    do_simple(b, PG_ACTION_START_PRIMARY, 17);
    prepare = new_action(PG_ACTION_PREPARE_STOP);
    assert_int_equal(kill(child(b, "checkpointer"), SIGSTOP), 0);
    local_start(b->local, &prepare);
    WAIT_FOR(b, waits_for_checkpoint(b));
    assert_int_equal(kill(postmaster(b), SIGKILL), 0);
    WAIT_FOR(b, b->done.id == prepare.id);
    WAIT_FOR(b, b->facts.run == PG_RUN_STOPPED && b->facts.wal_end.lsn != 0);
}

static void assert_restart_is_refused(const char *dynamic_json, const char *why)
{
    struct pg_action prepare = new_action(PG_ACTION_PREPARE_STOP);

    prepare.restarts = true;
    reload_with(b, dynamic_json);
    assert_int_equal(run_action(b, &prepare), PG_RESULT_REFUSED);
    assert_non_null(strstr(b->done.text, why));
}

/* A trial has none, so it does not find this. */
TEST(test_a_restart_that_the_slots_would_end_is_refused)
{
    configure(
        b, "{\"postgresql\": {\"parameters\": {\"wal_level\": \"logical\","
           " \"track_activity_query_size\": \"2kB\"}}}");
    do_simple(b, PG_ACTION_START_PRIMARY, 18);
    sql(b,
        "SELECT pg_create_logical_replication_slot('slot' || n, 'pgoutput')"
        " FROM generate_series(1, 5) AS n",
        NULL, 0);
    assert_restart_is_refused("{}", "drop the logical slot \"slot1\", or keep wal_level: logical");
    assert_restart_is_refused(
        "{\"postgresql\": {\"parameters\": {\"wal_level\": \"logical\","
        " \"max_replication_slots\": 4}}}",
        "replication slots, and max_replication_slots is 4");
    sql(b, "SELECT pg_drop_replication_slot('slot' || n) FROM generate_series(1, 5) AS n", NULL, 0);
    reload_with(b, "{}");
}

/* ALTER SYSTEM takes all of this, and PostgreSQL says nothing before it starts. */
TEST(test_a_restart_that_alter_system_would_end_is_refused)
{
    struct pg_action prepare = new_action(PG_ACTION_PREPARE_STOP);

    sql(b, "ALTER SYSTEM SET shared_preload_libraries = 'auto_explain,pg_prewarm'", NULL, 0);
    assert_restart_is_refused("{}", "could not access file \"auto_explain,pg_prewarm\"");
    sql(b, "ALTER SYSTEM SET shared_preload_libraries = auto_explain, pg_prewarm", NULL, 0);
    sql(b, "ALTER SYSTEM SET logging_collector = on", NULL, 0);
    sql(b, "ALTER SYSTEM SET log_directory = '/nowhere/log'", NULL, 0);
    assert_restart_is_refused("{}", "log_directory \"/nowhere/log\": No such file or directory");
    sql(b, "ALTER SYSTEM SET log_directory = 'made'", NULL, 0);
    if (proc_memory_bytes(true) == 0) {
        sql(b, "ALTER SYSTEM SET huge_pages = on", NULL, 0);
        assert_restart_is_refused("{}", "could not map anonymous shared memory");
        sql(b, "ALTER SYSTEM RESET huge_pages", NULL, 0);
    }
    prepare.restarts = true;
    expect_ok(b, &prepare);
    sql(b, "ALTER SYSTEM RESET ALL", NULL, 0);
}

/* The next primary would have the same roles, and its daemon could not log in. */
TEST(test_a_switchover_after_which_no_daemon_could_log_in_is_refused)
{
    struct pg_action prepare = new_action(PG_ACTION_PREPARE_STOP);

    query_run_as("tester", b->port, "ALTER ROLE postgres NOLOGIN", NULL, 0);
    assert_int_equal(run_action(b, &prepare), PG_RESULT_FAILED);
    assert_non_null(strstr(b->done.text, "needs a superuser \"postgres\" with LOGIN"));
    query_run_as("tester", b->port, "ALTER ROLE postgres LOGIN", NULL, 0);
    do_simple(b, PG_ACTION_PREPARE_STOP, 0);
    /* Since version 16, ALTER ROLE refuses this for the role that initdb has made. */
    query_run_as(
        "tester", b->port, "UPDATE pg_authid SET rolsuper = false WHERE rolname = 'postgres'", NULL,
        0);
    WAIT_FOR(b, !b->facts.sql_ok);
    prepare = new_action(PG_ACTION_PREPARE_STOP);
    assert_int_equal(run_action(b, &prepare), PG_RESULT_REFUSED);
    assert_non_null(strstr(b->done.text, "\"postgres\" is not a superuser"));
    query_run_as("tester", b->port, "ALTER ROLE postgres SUPERUSER", NULL, 0);
    WAIT_FOR(b, !b->local->libraries->locked_out);
    do_simple(b, PG_ACTION_PREPARE_STOP, 0);
}

/* PostgreSQL calls that an error until it is restarted. */
TEST(test_a_parameter_that_was_removed_refuses_no_restart)
{
    struct pg_action prepare = new_action(PG_ACTION_PREPARE_STOP);

    assert_sql(
        b, "SELECT count(*) FROM pg_file_settings WHERE error ~ 'track_activity_query_size'", "1");
    prepare.restarts = true;
    expect_ok(b, &prepare);
}

/* Our own session would hold it up for ever. */
TEST(test_a_smart_shutdown_by_hand_is_told_and_made_a_fast_one)
{
    assert_int_equal(kill(postmaster(b), SIGTERM), 0);
    WAIT_FOR(b, b->facts.unfit == PG_UNFIT_SHUTTING);
    assert_int_equal(b->facts.run, PG_RUN_UP);
    do_stop(b, PG_STOP_FAST);
    assert_true(b->facts.shut_down_cleanly);
    assert_int_equal(b->facts.unfit, PG_FIT);
    do_simple(b, PG_ACTION_START_PRIMARY, 19);
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
    sql(a, "CREATE ROLE tester SUPERUSER LOGIN", NULL, 0);
    make_standby();
    switch_over(10);
    do_stop(a, PG_STOP_FAST);
}

STORY(set_up);
