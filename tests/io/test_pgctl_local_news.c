/*
 * News that goes up through the layers, where a later tick would hide that it was not heard at
 * once. The cases are one story and run in order.
 */
#include "tests/lib/local_lab.h"

#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/monitor/health/probe_uv.h"
#include "pgctl/local/monitor/replication/mute_standby_uv.h"
#include "pgctl/local/monitor/replication/pause_uv.h"
#include "pgctl/local/scan/measure_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "tests/lib/query.h"

/* No tick looks at the directory of a server that runs. */
TEST(test_the_end_of_an_action_brings_a_look_at_the_directory)
{
    WAIT_FOR(a, a->facts.sql_ok && a->local->job_first == NULL);
    a->local->signal = FILES_SIGNAL_NONE;
    do_simple(a, PG_ACTION_NONE, 0);
    WAIT_FOR(a, a->local->signal != FILES_SIGNAL_NONE);
}

TEST(test_a_primary_forgets_why_it_could_not_be_cloned)
{
    WAIT_FOR(a, a->local->job_first == NULL);
    text_copy_cut(a->local->facts.why_not_kept, sizeof a->local->facts.why_not_kept, "no room");
    WAIT_FOR(a, a->local->facts.why_not_kept[0] == '\0');
}

/* Once for each status, because the daemon spares a role until it has read it. */
static void find_disk_full(uint64_t *query_ms)
{
    if (*query_ms != a->local->query_ms) {
        struct job *job = local_conf_job(a->local, NULL);

        *query_ms = a->local->query_ms;
        (void)ERR(&job->err, FULL, "No space left on device");
        job_submit(job);
    }
}

TEST(test_files_that_find_no_room_end_the_sessions_with_temporary_files)
{
    uint64_t query_ms = 0;
    int result = 0;
    pid_t tenant;

    sql(a, "CREATE ROLE tenant LOGIN PASSWORD 'secret'", NULL, 0);
    tenant = query_start(
        "tenant", a->port,
        "SET work_mem = '64kB'; SELECT pg_sleep(1) FROM generate_series(1, 100000)");
    WAIT_SQL(a, "SELECT count(*) FROM pg_ls_tmpdir()", "1");
    WAIT_FOR(a, has_ended(tenant, &result) || (find_disk_full(&query_ms), false));
    assert_int_equal(
        count_in_log("they block new settings (by filling the disk with temporary"), 1);
}

/* The monitor of paused replay would read it too, but seconds later. */
TEST(test_a_promotion_has_the_control_file_read_at_once_if_replay_is_paused)
{
    WAIT_FOR(b, !b->local->measure->running);
    pause_end(b->local, NULL);
    b->local->awaits.measured = NULL; /* No action would take the answer. */
    assert_true(b->local->measure->running);
}

TEST(test_a_clone_that_fails_ends_only_when_the_old_files_are_back)
{
    const struct pg_action clone = towards(PG_ACTION_CLONE, a);

    do_stop(b, PG_STOP_FAST);
    configure(b, "{\"postgresql\": {\"basebackup\": [\"no-such-option\"]}}");
    assert_int_equal(run_action(b, &clone), PG_RESULT_FAILED);
    assert_int_equal(b->facts.data, PG_DATA_VALID);
    assert_true(has_file(b, "pg/data/global/pg_control"));
    configure(b, "{}");
}

TEST(test_a_mute_standby_is_not_up_as_soon_as_its_position_is_forgotten)
{
    do_simple(b, PG_ACTION_START_STANDBY, 0);
    WAIT_FOR(b, b->facts.run == PG_RUN_UP && b->facts.sql_ok);
    b->local->up.was_up = false;
    b->local->facts.mute = true;
    mute_forget(b->local);
    assert_int_equal(b->local->facts.run, PG_RUN_STARTING);
}

TEST(test_a_locked_standby_is_not_up_as_soon_as_the_daemon_leaves_it)
{
    do_stop(b, PG_STOP_FAST);
    do_simple(b, PG_ACTION_START_STANDBY, 0);
    WAIT_FOR(b, b->facts.run == PG_RUN_UP && b->facts.sql_ok);
    b->local->up.is_locked = true;
    watch_leave_locked(b->local);
    assert_int_equal(b->local->facts.run, PG_RUN_STARTING);
}

/* During an action neither the end of the server nor a tick brings a look. */
TEST(test_the_files_that_have_covered_those_of_a_server_are_looked_at)
{
    WAIT_FOR(b, b->local->job_first == NULL);
    b->local->busy = true;
    b->local->signal = FILES_SIGNAL_NONE;
    watch_end_covered(b->local);
    WAIT_FOR(b, b->local->signal != FILES_SIGNAL_NONE);
    b->local->busy = false;
    WAIT_FOR(b, b->facts.run == PG_RUN_STOPPED);
}

/* The loop stands still while pg_ctl runs, so only the action itself can find this server. */
TEST(test_a_primary_that_is_started_just_before_a_pause_ends_is_found)
{
    struct pg_action action = new_action(PG_ACTION_FREE);

    action.epoch = action.pause = 1;
    expect_ok(a, &action);
    assert_int_equal(pg_ctl(a, "stop"), 0);
    WAIT_FOR(a, a->facts.run == PG_RUN_STOPPED && a->local->job_first == NULL);
    assert_int_equal(pg_ctl(a, "start"), 0);
    action.kind = PG_ACTION_TAKE_BACK;
    action.id = next_id++;
    action.fence_at_ms = action.deadline_ms = 0;
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    assert_string_equal(
        a->done.text,
        "PostgreSQL was started externally in the meantime; the daemon retries automatically");
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
    make_standby();
}

STORY(set_up);
