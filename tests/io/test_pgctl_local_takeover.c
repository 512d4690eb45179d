/*
 * Somebody else starts a server, or removes the files that keep him from it. Node b is the primary,
 * and a a fresh clone of it. The cases are one story and run in order.
 */
#include "tests/lib/local_lab.h"

#include <signal.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/text.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/os/proc_sys.h"

static void start_by_hand(struct node_under_test *node)
{
    WAIT_FOR(node, !file_has(node, "postgresql.auto.conf", "wal_level"));
    assert_int_equal(pg_ctl(node, "start"), 0);
}

TEST(test_a_server_that_ran_before_is_taken_over)
{
    /* Started by somebody else, and not under the guard. */
    close_node(a);
    end_guard(a);
    start_by_hand(a);
    open_node(a);
    WAIT_FOR(a, a->has_facts && a->facts.run == PG_RUN_UP && a->facts.sql_ok);
    assert_true(a->facts.in_recovery);
    reload_for_role(a, "replica");
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
    do_stop(a, PG_STOP_FAST);
}

/* Two cannot run on one directory, so it stands in the way of any start of ours. */
TEST(test_a_server_that_somebody_starts_beside_us_is_taken_over)
{
    const struct pg_action start = new_action(PG_ACTION_START_STANDBY);

    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_stop(a, PG_STOP_FAST);
    start_by_hand(a);
    /* It listens where ours would, and is not taken for it. */
    expect_ok(a, &start);
    assert_false(a->facts.foreign);
    do_stop(a, PG_STOP_FAST);
    start_by_hand(a);
    WAIT_FOR(a, a->facts.run == PG_RUN_UP && a->facts.sql_ok);
    assert_true(a->facts.in_recovery);
    assert_true(a->facts.foreign);
    do_stop(a, PG_STOP_FAST);
    /* A service that starts it whenever it ends must not be quicker again. */
    assert_int_not_equal(pg_ctl(a, "start"), 0);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    assert_false(a->facts.foreign);
    WAIT_FOR(a, !file_has(a, "postgresql.auto.conf", "wal_level"));
    do_stop(a, PG_STOP_FAST);
}

TEST(test_a_standby_is_not_started_writable)
{
    struct pg_action action = new_action(PG_ACTION_START_PRIMARY);

    action.epoch = 99;
    assert_int_equal(a->facts.run, PG_RUN_STOPPED);
    assert_int_equal(run_action(a, &action), PG_RESULT_REFUSED);
}

TEST(test_the_guards_death_is_the_servers_and_counts_as_a_crash)
{
    assert_int_equal(b->facts.run, PG_RUN_UP);
    signal_guard(b, SIGKILL);
    WAIT_FOR(b, b->facts.guard_ok && b->facts.run == PG_RUN_STOPPED && b->facts.wal_end.lsn != 0);
    assert_true(b->facts.crashed);
    assert_false(b->facts.shut_down_cleanly);
}

/*
 * As `pg_ctl restart` does: with our own command line, which overrides what keeps others out, and
 * before standby.signal is back. While that server lives nobody may hear that ours is gone, or
 * another node would become the primary beside it.
 */
TEST(test_a_server_that_takes_the_place_of_one_that_starts_is_seen_at_once)
{
    struct pg_action start = new_action(PG_ACTION_START_PRIMARY);

    start.epoch = 7;
    local_start(b->local, &start);
    WAIT_FOR(b, b->facts.run == PG_RUN_STARTING && proc_signal(postmaster(b), SIGKILL));
    b->was_gone = false;
    while (pg_ctl(b, "-o --wal_level=replica start") != 0) {
        assert_true(clock_boot_ms() < start.deadline_ms); /* What is left of ours holds it up. */
    }
    WAIT_FOR(b, b->done.id == start.id);
    assert_int_equal(b->done.result, PG_RESULT_FAILED);
    WAIT_FOR(b, b->facts.run == PG_RUN_UP && b->facts.sql_ok);
    assert_false(b->facts.in_recovery);
    assert_true(b->facts.foreign);
    assert_false(b->was_gone);
    do_stop(b, PG_STOP_FAST);
    do_simple(b, PG_ACTION_START_PRIMARY, 8);
    do_stop(b, PG_STOP_FAST);
}

/* Somebody cleans up, and types `pg_ctl restart` at once, or a while later. */
TEST(test_a_primary_whose_signal_file_is_removed_is_watched)
{
    do_simple(b, PG_ACTION_START_PRIMARY, 9);
    WAIT_FOR(b, b->local->job_first == NULL); /* The start has written all its files. */
    remove_file(b, "standby.signal");
    b->was_gone = false;
    assert_int_equal(pg_ctl(b, "-m fast restart"), 0);
    WAIT_FOR(b, b->facts.foreign && b->facts.run == PG_RUN_UP && b->facts.sql_ok);
    assert_false(b->facts.in_recovery);
    assert_false(b->was_gone); /* Or another node would have become the primary beside it. */
    do_stop(b, PG_STOP_FAST);

    do_simple(b, PG_ACTION_START_PRIMARY, 10);
    WAIT_FOR(b, b->local->job_first == NULL);
    remove_file(b, "standby.signal");
    WAIT_FOR(b, has_file(b, "pg/data/standby.signal"));
}

/* With a new one it would count as another data directory, which proves nothing in a failover. */
TEST(test_a_record_that_is_removed_while_the_server_runs_comes_back)
{
    const uint64_t id = b->facts.record.data_dir_id;

    remove_file(b, "pgbaton.record");
    WAIT_FOR(b, has_file(b, "pg/data/pgbaton.record"));
    do_stop(b, PG_STOP_FAST);
    assert_int_equal(b->facts.record.data_dir_id, id);
}

/* The startup process has seen WAL. It stands still until the test has looked. */
static bool recovery_is_stopped(const struct node_under_test *node)
{
    char title[PROC_TITLE_SIZE];
    const pid_t startup = proc_find_child(postmaster(node), "startup", title);

    return startup != 0 && strstr(title, "recovering") != NULL && proc_signal(startup, SIGSTOP);
}

TEST(test_the_signal_file_is_back_while_a_primary_recovers)
{
    struct pg_action start = new_action(PG_ACTION_START_PRIMARY);

    do_simple(b, PG_ACTION_START_PRIMARY, 11);
    sql(b, "CREATE TABLE long AS SELECT generate_series(1, 800000)", NULL, 0);
    do_stop(b, PG_STOP_KILL);
    start.epoch = 12;
    local_start(b->local, &start);
    WAIT_FOR(b, recovery_is_stopped(b));
    WAIT_FOR(b, has_file(b, "pg/data/standby.signal"));
    assert_int_not_equal(b->done.id, start.id);
    assert_true(proc_signal(proc_find_child(postmaster(b), "startup", NULL), SIGCONT));
    WAIT_FOR(b, b->done.id == start.id);
    assert_int_equal(b->done.result, PG_RESULT_OK);
    do_stop(b, PG_STOP_FAST);
}

TEST(test_a_primary_that_ran_before_is_taken_over_without_a_restart)
{
    char before[64];
    char path[TEST_PATH_SIZE];
    struct err err;

    close_node(b);
    end_guard(b);
    test_path(path, b->data, "standby.signal"); /* Where no daemon was, there is none. */
    test_ok(file_remove(path, &err), &err);
    start_by_hand(b);
    sql(b, "SELECT pg_postmaster_start_time()", before, sizeof before);
    open_node(b);
    WAIT_FOR(b, b->has_facts && b->facts.run == PG_RUN_UP && b->facts.sql_ok);
    assert_false(b->facts.writable);
    reload_for_role(b, "primary");
    do_simple(b, PG_ACTION_START_PRIMARY, 9);
    assert_true(b->facts.writable);
    assert_int_equal(b->facts.guard_epoch, 9);
    assert_sql(b, "SELECT pg_postmaster_start_time()", before);
}

TEST(test_a_primary_that_is_granted_again_gets_the_next_marker_and_goes_on)
{
    char before[64];

    sql(b, "SELECT pg_postmaster_start_time()", before, sizeof before);
    do_simple(b, PG_ACTION_PROMOTE, 10);
    assert_true(b->facts.writable);
    assert_int_equal(b->facts.start_epoch, 10);
    assert_int_equal(b->facts.guard_epoch, 10);
    assert_int_equal(b->facts.record.marker_epoch, 10);
    assert_int_equal(b->done.position.lsn, b->facts.marker_lsn);
    assert_sql(b, "SELECT pg_postmaster_start_time()", before);
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
    make_standby();
    switch_over(5);
    do_stop(a, PG_STOP_FAST);
    do_towards(a, PG_ACTION_CLONE, b);
}

STORY(set_up);
