/*
 * Monitors and actions share one session. On a slow server the queries of the monitors pile up.
 */
#include "tests/lib/local_lab.h"

#include "base/clock_sys.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/service/connect_uv.h"

static uint32_t answer_count;

static void count_answer(void *owner, const struct sql_result *result)
{
    (void)owner;
    answer_count += result->failure == SQL_FAILURE_NONE;
}

TEST(test_a_promotion_succeeds_however_many_queries_the_monitors_have_sent)
{
    uint32_t sent_count = 0;

    do_stop(a, PG_STOP_FAST);
    do_simple(b, PG_ACTION_CUT, 0);
    WAIT_FOR(b, b->facts.sql_ok && b->local->job_first == NULL);
    /* They are slow, so that the queue is still full at the action's first query. */
    while (watch_ask(b->local, sent_count == 0 ? "SELECT pg_sleep(0.5)" : "SELECT", count_answer)) {
        sent_count++;
    }
    do_simple(b, PG_ACTION_PROMOTE, 2);
    assert_true(sent_count > 0);
    assert_int_equal(answer_count, sent_count);
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
    make_standby();
}

STORY(set_up);
