/*
 * Servers end, cleanly or not, and come back; some starts fail. At first node b is the primary, and
 * a its standby. The cases are one story and run in order.
 */
#include "tests/lib/local_lab.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text.h"
#include "pgctl/format/tail.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/monitor/replication/checkpoint_uv.h"
#include "pgctl/local/scan/measure_uv.h"
#include "pgctl/os/proc_sys.h"
#include "tests/lib/found.h"
#include "tests/lib/query.h"

#define COUNT_OWN_SLEEPERS \
    "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND usename = user"

static void remove_programs(const struct node_under_test *node)
{
    char path[TEST_PATH_SIZE];

    test_path(path, node->dir, "bin");
    assert_int_equal(unlink(path), 0);
}

TEST(test_a_clean_stop_is_received_to_its_last_byte)
{
    sql(b, "INSERT INTO t SELECT generate_series(1, 5000)", NULL, 0);
    do_stop(b, PG_STOP_FAST);
    WAIT_FOR(a, a->facts.received_lsn >= b->done.position.lsn);
    assert_int_equal(a->facts.received_lsn, b->done.position.lsn);
    assert_int_equal(b->done.position.timeline, 2);
}

/* The machine may lose power between the promotion and the first commit. PostgreSQL has not seen
 * the signal yet, so that it is the action that has written the record. */
static void promote_after_its_record(void)
{
    struct pg_action promote = new_action(PG_ACTION_PROMOTE);

    promote.epoch = promote.marker_epoch = 3;
    assert_int_equal(kill(postmaster(a), SIGSTOP), 0);
    local_start(a->local, &promote);
    WAIT_FOR(a, file_has(a, "pgbaton.record", "marker_epoch: 3"));
    assert_int_equal(kill(postmaster(a), SIGCONT), 0);
    WAIT_FOR(a, a->done.id == promote.id);
    assert_int_equal(a->done.result, PG_RESULT_OK);
}

TEST(test_an_old_primary_that_stopped_in_time_needs_no_rewind)
{
    pid_t checkpointer;

    do_simple(a, PG_ACTION_CUT, 0);
    checkpointer = child(a, "checkpointer");
    assert_int_equal(kill(checkpointer, SIGSTOP), 0);
    promote_after_its_record();
    assert_int_equal(a->done.position.timeline, 3);
    /* The next daemon sees to the checkpoint. */
    close_node(a);
    open_node(a);
    WAIT_FOR(a, a->has_facts && a->facts.writable && a->local->checkpoint->sql != NULL);
    assert_int_equal(kill(checkpointer, SIGCONT), 0);
    do_simple(b, PG_ACTION_START_STANDBY, 0);
    do_towards(b, PG_ACTION_FOLLOW, a);
    WAIT_FOR(b, text_equal(b->facts.receiver_state, "streaming"));
    /* The first commit of epoch 3 has come: the record says so. */
    WAIT_FOR(b, b->facts.record.marker_epoch == 3);
    assert_true(file_has(b, "pgbaton.record", "marker_epoch: 3"));
}

TEST(test_a_crash_is_seen_and_the_end_of_wal_found)
{
    uint64_t lsn;

    sql(a, "INSERT INTO t SELECT generate_series(1, 20000)", NULL, 0);
    lsn = sql_lsn(a, "SELECT pg_current_wal_flush_lsn()");
    /* The search for the end begins here. The next test finds the same end from the checkpoint. */
    WAIT_FOR(a, a->facts.position.lsn >= lsn);
    WAIT_FOR(b, b->facts.received_lsn >= lsn);
    assert_true(proc_signal(postmaster(a), SIGKILL));
    WAIT_FOR(a, a->facts.run == PG_RUN_STOPPED && a->facts.wal_end.lsn != 0);
    assert_true(a->facts.crashed);
    assert_true(a->facts.ended_from_outside);
    assert_false(a->facts.shut_down_cleanly);
    assert_true(a->facts.was_primary);
    assert_int_equal(a->facts.wal_end.timeline, 3);
    assert_true(a->facts.wal_end.lsn >= lsn);
    assert_true(a->facts.redo_bytes > 0);
    assert_true(b->facts.received_lsn <= a->facts.wal_end.lsn);
    assert_true(a->local->measure->least_lsn >= lsn); /* It has not read all WAL. */
}

/* Returns how many bytes of WAL the answer has. */
static uint32_t ask_for_tail(
    struct node_under_test *node, uint64_t system_identifier, struct pg_position end)
{
    const struct tail_message question = {
        .kind = TAIL_QUESTION,
        .system_identifier = system_identifier,
        .end = end,
        .from_lsn = end.lsn - 8,
    };
    uint8_t bytes[TAIL_HEADER_BYTES];

    node->sent_bytes = 0;
    tail_put_header(&question, bytes);
    local_receive(node->local, 7, bytes, sizeof bytes);
    WAIT_FOR(node, node->sent_bytes != 0);
    return node->sent_bytes - TAIL_HEADER_BYTES;
}

TEST(test_the_last_wal_is_given_only_while_the_files_end_there)
{
    const uint64_t system = a->facts.system_identifier;
    const struct pg_position end = a->facts.wal_end;
    const struct pg_position before = {.timeline = end.timeline, .lsn = end.lsn - 8};

    assert_int_not_equal(ask_for_tail(a, system, end), 0);
    assert_int_equal(ask_for_tail(a, system, before), 0);
    assert_int_equal(ask_for_tail(a, system + 1, end), 0);
    assert_int_equal(ask_for_tail(b, system, b->facts.position), 0); /* Its server runs. */
}

TEST(test_the_end_of_wal_is_found_when_the_programs_are_back)
{
    const struct pg_position end = a->facts.wal_end;

    close_node(a);
    remove_programs(a);
    log_text[0] = '\0';
    open_node(a);
    WAIT_FOR(a, count_in_log("pg_controldata did not find the end of WAL") == 1);
    assert_int_equal(a->facts.wal_end.lsn, 0);
    install_programs(a);
    WAIT_FOR(a, a->facts.wal_end.lsn == end.lsn);
    assert_int_equal(a->facts.wal_end.timeline, end.timeline);
}

TEST(test_a_crashed_server_starts_again_in_place)
{
    do_simple(a, PG_ACTION_START_PRIMARY, 4);
    assert_int_equal(a->done.position.timeline, 3);
    assert_true(a->facts.writable);
    assert_int_equal(a->facts.start_epoch, 4);
    assert_false(a->facts.crashed);
    /* Its receiver has found the server again by itself, and stays. */
    WAIT_FOR(b, text_equal(b->facts.receiver_state, "streaming"));
    do_towards(b, PG_ACTION_FOLLOW, a);
    WAIT_FOR(b, b->facts.record.marker_epoch == 4);
}

TEST(test_a_restart_without_the_programs_is_refused)
{
    struct pg_action prepare = new_action(PG_ACTION_PREPARE_STOP);

    prepare.restarts = true;
    remove_programs(a);
    (void)run_action(a, &prepare);
    install_programs(a);
    assert_int_equal(a->done.result, PG_RESULT_REFUSED);
    assert_non_null(strstr(a->done.text, "No such file"));
}

/* Replay on `b` waits for its end, for ever. */
static pid_t start_reader(void)
{
    const pid_t reader = query_start("postgres", b->port, "TABLE t; SELECT pg_sleep(600)");

    reload_with(b, "{\"postgresql\": {\"parameters\": {\"max_standby_streaming_delay\": -1}}}");
    WAIT_SQL(b, COUNT_OWN_SLEEPERS, "1");
    sql(a, "BEGIN; LOCK TABLE t; COMMIT", NULL, 0);
    WAIT_SQL(
        b, "SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'startup'", "relation");
    return reader;
}

/* PostgreSQL ends with it, and has replayed all when it is back. */
TEST(test_a_session_that_does_not_end_holds_up_a_promotion_once)
{
    const pid_t reader = start_reader();
    struct pg_action promote = new_action(PG_ACTION_PROMOTE);
    int result = 0;

    halt_session(b);
    do_simple(b, PG_ACTION_CUT, 0);
    promote.epoch = 5;
    log_text[0] = '\0';
    assert_int_equal(run_action(b, &promote), PG_RESULT_FAILED);
    assert_int_equal(count_in_log("does not exit; killing it"), 1);
    WAIT_FOR(b, b->facts.run == PG_RUN_STOPPED && has_ended(reader, &result));
    assert_false(b->facts.crashed);
    do_simple(b, PG_ACTION_START_STANDBY, 0);
    WAIT_FOR(b, strstr(found_of(&b->facts.findings, TOPIC_LOGIN), "clients_kept_out") != NULL);
    assert_true(b->facts.keeps_clients_out);
    do_towards(b, PG_ACTION_FOLLOW, a);
    WAIT_FOR(b, text_equal(b->facts.receiver_state, "streaming"));
    WAIT_FOR(b, found_of(&b->facts.findings, TOPIC_LOGIN)[0] == '\0');
    assert_sql(b, "SELECT 1", "1");
}

/* Even if users of the standby hold up its replay. */
TEST(test_a_crashed_primary_is_rewound)
{
    const struct hidden hidden = start_hidden(a, b);
    const pid_t reader = start_reader();
    struct pg_action promote;
    int result = 0;

    do_simple(b, PG_ACTION_CUT, 0);
    sql(a, "INSERT INTO t SELECT generate_series(1, 1000)", NULL, 0);
    promote = new_action(PG_ACTION_PROMOTE);
    promote.epoch = 5;
    promote_past(b, &promote, hidden);
    WAIT_FOR(b, has_ended(reader, &result));
    reload_with(b, "{}");
    do_stop(a, PG_STOP_KILL);
    do_towards(a, PG_ACTION_REWIND, b);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
    assert_int_equal(a->facts.record.marker_epoch, 5);
}

/* A trial does not look for the directory of the log. */
TEST(test_a_start_that_fails_is_followed_by_one_with_the_settings_of_before)
{
    const struct pg_action action = new_action(PG_ACTION_START_STANDBY);

    do_stop(a, PG_STOP_FAST);
    log_text[0] = '\0';
    configure(
        a, "{\"postgresql\": {\"parameters\": {\"logging_collector\": \"on\","
           " \"log_filename\": \"/nowhere/at/all\", \"timezone\": \"Asia/Tokyo\"}}}");
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    assert_int_equal(count_in_log("PostgreSQL did not start with the new settings"), 1);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    assert_false(file_has(a, "postgresql.conf", "/nowhere/at/all"));
    WAIT_FOR(a, a->facts.sql_ok);
    assert_sql(a, "SHOW logging_collector", "off");
    assert_sql(a, "SHOW timezone", "Asia/Tokyo");
    assert_non_null(strstr(found_of(&a->facts.findings, TOPIC_PARAMETERS), "settings_taken_back"));
    local_ask_reload(a->local); /* What was missing may be there by now. */
    reload_settings(a);
    do_simple(a, PG_ACTION_RELOAD, 0);
    assert_true(file_has(a, "postgresql.conf", "/nowhere/at/all"));
    assert_string_equal(found_of(&a->facts.findings, TOPIC_PARAMETERS), "");
    reload_with(a, "{}");
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
}

/* A server that has come up leaves copies of its settings. They are to be written before these are
 * changed. */
static void await_copies(struct node_under_test *node)
{
    WAIT_FOR(node, !node->local->comes_up && node->local->job_first == NULL);
}

/* ALTER SYSTEM takes what ends the next start, and the daemon does not see it before. */
TEST(test_a_start_that_alter_system_prevents_is_followed_by_one_without)
{
    struct pg_action action = new_action(PG_ACTION_START_STANDBY);
    char path[TEST_PATH_SIZE];

    sql(a, "ALTER SYSTEM SET work_mem = '5MB'", NULL, 0);
    do_stop(a, PG_STOP_FAST);
    assert_int_equal(chmod(a->data, 0777), 0); /* No server starts there before that is mended. */
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    await_copies(a);
    sql(a, "ALTER SYSTEM SET shared_preload_libraries = 'nowhere'", NULL, 0);
    do_stop(a, PG_STOP_FAST);
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    assert_true(file_has(a, "postgresql.auto.conf", "nowhere")); /* The cause may pass. */
    action = new_action(PG_ACTION_START_STANDBY);
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    await_copies(a);
    assert_sql(a, "SHOW work_mem", "5MB");
    assert_non_null(
        strstr(found_of(&a->facts.findings, TOPIC_ALTER_SYSTEM), "alter_system_taken_back"));
    assert_true(file_has(a, "postgresql.auto.conf.refused", "nowhere"));
    local_ask_reload(a->local);
    WAIT_FOR(a, found_of(&a->facts.findings, TOPIC_ALTER_SYSTEM)[0] == '\0');
    /* What was not the reason comes back. */
    sql(a, "ALTER SYSTEM SET work_mem = '6MB'", NULL, 0);
    do_stop(a, PG_STOP_FAST);
    test_path(path, a->data, "postmaster.pid");
    assert_int_equal(mkdir(path, 0700), 0);
    for (int i = 0; i < 2; i++) {
        action = new_action(PG_ACTION_START_STANDBY);
        assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    }
    assert_true(file_has(a, "postgresql.auto.conf", "5MB"));
    for (int i = 0; i < 2; i++) { /* It is not taken back again for the same reason. */
        action = new_action(PG_ACTION_START_STANDBY);
        action.observed = true;
        assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    }
    assert_int_equal(rmdir(path), 0);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    await_copies(a);
    WAIT_SQL(a, "SHOW work_mem", "6MB");
    assert_string_equal(found_of(&a->facts.findings, TOPIC_ALTER_SYSTEM), "");
    sql(a, "ALTER SYSTEM RESET ALL", NULL, 0);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
}

TEST(test_a_wrong_line_in_another_file_costs_nothing_that_alter_system_has_set)
{
    struct pg_action action = new_action(PG_ACTION_START_STANDBY);
    char path[TEST_PATH_SIZE];
    struct stat before;

    test_path(path, a->data, "postgresql.base.conf");
    await_copies(a);
    assert_int_equal(stat(path, &before), 0);
    sql(a, "ALTER SYSTEM SET work_mem = '7MB'", NULL, 0);
    do_stop(a, PG_STOP_FAST);
    append(a, "postgresql.base.conf", "no_such_parameter = 1\n");
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    assert_non_null(strstr(a->done.text, "no_such_parameter"));
    action = new_action(PG_ACTION_START_STANDBY);
    action.observed = true;
    assert_true(file_has(a, "postgresql.auto.conf", "7MB"));
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    WAIT_FOR(a, strstr(a->facts.why_ended, "postgresql.base.conf has changed") != NULL);
    assert_int_equal(truncate(path, before.st_size), 0);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, a->facts.sql_ok); /* A start may be done before the standby takes connections. */
    WAIT_SQL(a, "SHOW work_mem", "7MB");
    sql(a, "ALTER SYSTEM RESET ALL", NULL, 0);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
}

/* It would promote itself when it is consistent. */
static void set_recovery_target(void)
{
    sql(a, "ALTER SYSTEM SET recovery_target = 'immediate'", NULL, 0);
    sql(a, "ALTER SYSTEM SET recovery_target_action = 'promote'", NULL, 0);
}

TEST(test_alter_system_gives_no_standby_a_recovery_target)
{
    set_recovery_target();
    assert_int_equal(pg_ctl(a, "restart"), 0);
    assert_sql(a, "SHOW recovery_target", "");
    assert_sql(a, "SELECT pg_is_in_recovery()", "t");
    WAIT_FOR(a, a->facts.run == PG_RUN_UP && a->facts.sql_ok);
    WAIT_FOR(a, !file_has(a, "postgresql.auto.conf", "recovery_target"));
    /* The node may be stopped when somebody starts the server. */
    set_recovery_target();
    WAIT_FOR(a, !file_has(a, "postgresql.auto.conf", "recovery_target"));
    do_stop(a, PG_STOP_FAST);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
    make_standby();
    switch_over(2);
}

STORY(set_up);
