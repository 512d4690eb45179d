/*
 * Servers with more sessions than the loop looks at itself, and work that is slow but gets on. Node
 * a is the primary, and b its standby. The cases are one story and run in order.
 */
#include "tests/lib/local_lab.h"

/* pgctl.h has an enum with the name of a struct of libpq. */
#define pg_result pq_result
#include <libpq-fe.h>
#undef pg_result
#include <signal.h>
#include <stdio.h>

#include "base/time.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/sessions_uv.h"

#define CROWD (CHILDREN_FEW + 10)

#define COUNT_CROWD "SELECT count(*) FROM pg_stat_activity WHERE usename = 'tenant'"

static PGconn *crowd[CROWD];
static pid_t pids[CROWD];

static void disperse(void)
{
    for (size_t i = 0; i < CROWD; i++) {
        PQfinish(crowd[i]);
        crowd[i] = NULL;
    }
}

static void gather(struct node_under_test *node)
{
    char conninfo[128];

    disperse();
    (void)snprintf(
        conninfo, sizeof conninfo,
        "host=127.0.0.1 port=%u user=tenant password=secret dbname=postgres", (unsigned)node->port);
    for (size_t i = 0; i < CROWD; i++) {
        crowd[i] = PQconnectdb(conninfo);
        assert_int_equal(PQstatus(crowd[i]), CONNECTION_OK);
        pids[i] = PQbackendPID(crowd[i]);
    }
}

TEST(test_the_loop_leaves_the_census_of_a_crowd_to_a_thread)
{
    uint64_t since_ms;

    gather(b);
    since_ms = clock_boot_ms();
    assert_null(children_census(b->local, since_ms));
    WAIT_FOR(b, children_census(b->local, since_ms) != NULL);
    assert_true(children_census(b->local, since_ms)->session_count >= CROWD);
    assert_int_equal(children_find(b->local, "walreceiver", NULL), child(b, "walreceiver"));
}

TEST(test_a_cut_waits_for_the_receiver_in_a_crowd)
{
    const struct pg_action cut = new_action(PG_ACTION_CUT);
    const pid_t receiver = child(b, "walreceiver");
    uint64_t began_ms;

    assert_int_equal(kill(receiver, SIGSTOP), 0);
    local_start(b->local, &cut);
    began_ms = clock_boot_ms();
    WAIT_FOR(b, time_since(clock_boot_ms(), began_ms) >= 500);
    assert_int_not_equal(b->done.id, cut.id);
    assert_int_equal(kill(receiver, SIGCONT), 0);
    WAIT_FOR(b, b->done.id == cut.id);
    assert_int_equal(b->done.result, PG_RESULT_OK);
    assert_int_equal(proc_find_child(postmaster(b), "walreceiver", NULL), 0);
}

TEST(test_a_crowd_that_is_in_the_way_is_ended_and_others_stay)
{
    const struct obstacle obstacle = {.what = "a test", .holds_change = true};

    WAIT_FOR(b, sessions_end(b->local, &pids[1], CROWD - 1, &obstacle));
    WAIT_SQL(b, COUNT_CROWD, "1");
    assert_true(proc_signal(pids[0], 0));
}

/* The daemon gives a session three seconds, but only while no other one ends. */
TEST(test_a_stop_waits_while_sessions_keep_ending)
{
    const struct pg_action stop = new_action(PG_ACTION_STOP);
    const size_t slow = 9;

    gather(a);
    for (size_t i = 0; i < slow; i++) {
        assert_int_equal(kill(pids[i], SIGSTOP), 0);
    }
    local_start(a->local, &stop);
    for (size_t i = slow; i-- > 0;) {
        const uint64_t began_ms = clock_boot_ms();

        WAIT_FOR(a, time_since(clock_boot_ms(), began_ms) >= 500);
        (void)kill(pids[i], SIGCONT); /* It is gone only if this test fails. */
    }
    WAIT_FOR(a, a->done.id == stop.id);
    assert_int_equal(count_in_log("a session does not exit"), 0);
    assert_true(a->facts.shut_down_cleanly);
}

/* set_up() has made the marker of this epoch slower than any small query may be. */
TEST(test_a_promotion_waits_for_a_marker_that_is_slow)
{
    do_simple(b, PG_ACTION_PROMOTE, 7);
    assert_true(b->facts.writable);
}

TEST(test_a_stop_does_not_wait_for_a_crowd_that_does_not_end)
{
    gather(b);
    for (size_t i = 0; i < CROWD; i++) {
        assert_int_equal(kill(pids[i], SIGSTOP), 0);
    }
    do_stop(b, PG_STOP_FAST);
    assert_int_equal(count_in_log("a session does not exit"), 1);
    disperse();
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
    sql(a,
        "CREATE ROLE tenant LOGIN PASSWORD 'secret';"
        " UPDATE pg_proc SET proname = 'emit' WHERE proname = 'pg_logical_emit_message';"
        " CREATE FUNCTION pg_catalog.pg_logical_emit_message(bool, text, text) RETURNS pg_lsn"
        " LANGUAGE sql AS $$ SELECT pg_catalog.pg_sleep(3.5) WHERE $3 = 'epoch=7';"
        " SELECT pg_catalog.emit($1, $2, $3) $$",
        NULL, 0);
    make_standby();
}

STORY(set_up);
