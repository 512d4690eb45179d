/*
 * Standbys that get no further, and promotions past what holds them up. At first node b is the
 * primary, and a a standby that is stopped. The cases are one story and run in order.
 */
#include "tests/lib/local_lab.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/format/history.h"
#include "pgctl/format/wal.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/scan/measure_uv.h"
#include "pgctl/os/proc_sys.h"
#include "tests/lib/found.h"
#include "tests/lib/query.h"

/* A user's pause stays, and ends for a promotion. To resume this one would end the server. */
TEST(test_replay_that_a_lower_parameter_blocks_needs_a_restart)
{
    struct pg_action promote = new_action(PG_ACTION_PROMOTE);

    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
    sql(a, "SELECT pg_wal_replay_pause()", NULL, 0);
    WAIT_FOR(a, a->facts.replay_paused);
    configure(b, "{\"postgresql\": {\"parameters\": {\"max_connections\": 110}}}");
    do_stop(b, PG_STOP_FAST);
    do_simple(b, PG_ACTION_START_PRIMARY, 20);
    assert_false(a->facts.replay_blocked);
    sql(a, "SELECT pg_wal_replay_resume()", NULL, 0);
    WAIT_FOR(a, a->facts.replay_blocked);
    promote.epoch = 21;
    assert_int_equal(run_action(a, &promote), PG_RESULT_FAILED);
    assert_non_null(strstr(a->done.text, "max_connections"));
    assert_int_equal(a->facts.run, PG_RUN_UP);
    do_stop(a, PG_STOP_FAST);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    WAIT_FOR(a, a->facts.run == PG_RUN_UP && a->facts.sql_ok);
    assert_true(shows(a, "max_connections", "110"));
    assert_false(a->facts.replay_paused);
    do_stop(a, PG_STOP_FAST);
}

/* The first bytes of the segment with which the primary's timeline begins, and its history. */
static void receive_part_of_timeline(bool has_first_page)
{
    static const struct wal_shape shape = {.segment_bytes = 16777216, .page_bytes = 8192};
    static char bytes[16777216 + 1];
    char history[WAL_SEGMENT_NAME_SIZE + 16];
    char name[WAL_SEGMENT_NAME_SIZE + 16] = "pg_wal/";
    char path[TEST_PATH_SIZE];
    uint64_t begin;
    size_t kept;
    struct stat owner;
    struct err err;

    (void)snprintf(
        history, sizeof history, "pg_wal/%08X.history", (unsigned)b->facts.position.timeline);
    test_path(path, b->data, history);
    memset(bytes, 0, sizeof bytes);
    test_ok(file_read(path, bytes, sizeof bytes, NULL, &err), &err);
    begin = history_begin(bytes);
    test_path(path, a->data, history);
    test_ok(file_replace(path, bytes, strlen(bytes), 0644, &err), &err);
    assert_int_equal(stat(a->data, &owner), 0);
    assert_int_equal(chown(path, owner.st_uid, owner.st_gid), 0);
    wal_segment_print(b->facts.position.timeline, begin, shape, &name[strlen(name)]);
    test_path(path, b->data, name);
    test_ok(file_read(path, bytes, sizeof bytes, NULL, &err), &err);
    kept = has_first_page ? (size_t)(begin % shape.segment_bytes / 8192 * 8192) : 0;
    memset(&bytes[kept], 0, sizeof bytes - kept);
    test_path(path, a->data, name);
    test_ok(file_replace(path, bytes, shape.segment_bytes, 0600, &err), &err);
    assert_int_equal(chown(path, owner.st_uid, owner.st_gid), 0);
}

/*
 * The receiver was killed when it had just begun with the timeline of a new primary. PostgreSQL
 * reads that segment first, and then ended at each start.
 */
TEST(test_a_segment_that_was_received_in_part_does_not_end_a_standby)
{
    for (uint32_t i = 0; i < 2; i++) {
        do_simple(a, PG_ACTION_START_STANDBY, 0);
        do_towards(a, PG_ACTION_FOLLOW, b);
        WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
        do_stop(a, PG_STOP_KILL);
        sql(b, "INSERT INTO t SELECT generate_series(1, 1000)", NULL, 0);
        do_stop(b, PG_STOP_FAST);
        do_simple(b, PG_ACTION_START_STANDBY, 0);
        WAIT_FOR(b, b->facts.run == PG_RUN_UP && b->facts.sql_ok);
        do_simple(b, PG_ACTION_PROMOTE, 21 + i);
        receive_part_of_timeline(i == 1);
        do_simple(a, PG_ACTION_START_STANDBY, 0);
        do_towards(a, PG_ACTION_FOLLOW, b);
        WAIT_FOR(a, a->facts.record.marker_epoch == 21 + i || a->facts.run == PG_RUN_STOPPED);
        assert_int_equal(a->facts.run, PG_RUN_UP);
        do_stop(a, PG_STOP_FAST);
    }
}

/* A client of this standby reads nothing, and a database is dropped. Replay waits until the session
 * has closed its files, which it does between two steps of its query. */
static pid_t start_silent_client(const char *role)
{
    pid_t client;

    sql(b, "CREATE DATABASE dropped", NULL, 0);
    client = query_start(
        role, a->port,
        "DO $$ BEGIN PERFORM pg_sleep(600); EXCEPTION WHEN query_canceled THEN NULL; END $$;"
        " SELECT repeat('x', 100000000)");
    WAIT_SQL(
        a, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND query ~ '^DO'",
        "1");
    assert_int_equal(kill(client, SIGSTOP), 0);
    sql(a, "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query ~ '^DO'", NULL, 0);
    WAIT_SQL(a, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'ClientWrite'", "1");
    sql(b, "DROP DATABASE dropped", NULL, 0);
    WAIT_SQL(
        a, "SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'startup'",
        "ProcSignalBarrier");
    return client;
}

static void end_client(pid_t client)
{
    int result = 0;

    assert_int_equal(kill(client, SIGKILL), 0);
    WAIT_FOR(a, has_ended(client, &result));
}

TEST(test_replay_does_not_wait_for_ever_for_a_client_that_reads_nothing)
{
    pid_t client;
    uint64_t lsn;

    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
    client = start_silent_client("tenant");
    lsn = sql_lsn(b, "SELECT pg_current_wal_flush_lsn()");
    WAIT_FOR(a, a->facts.replayed_lsn >= lsn);
    end_client(client);
    do_stop(a, PG_STOP_FAST);
}

/* A machine that was paused writes beside its successor until this is done (seed 4238751). Its
 * postmaster may not help either (seed 7463012). */
static void kill_while_the_guard_is_stopped(void)
{
    const pid_t guard = (pid_t)guard_pid(b);
    const pid_t server = postmaster(b);
    const pid_t writer = proc_find_child(server, "walwriter", NULL);
    struct pg_action fast = new_action(PG_ACTION_STOP);
    struct pg_action stop = new_action(PG_ACTION_STOP);
    char dir[PATH_MAX];

    assert_true(b->facts.writable);
    assert_int_equal(kill(guard, SIGSTOP), 0);
    assert_true(proc_signal(server, SIGSTOP) && proc_signal(writer, SIGSTOP));
    fast.stop = PG_STOP_FAST;
    local_start(b->local, &fast);
    WAIT_FOR(b, b->facts.run == PG_RUN_STOPPING);
    stop.stop = PG_STOP_KILL;
    local_start(b->local, &stop);
    WAIT_FOR(b, !proc_read_link(server, "cwd", dir) && !proc_read_link(writer, "cwd", dir));
    assert_true(proc_is_stopped(guard)); /* Its timer has not ended it. */
    assert_int_equal(kill(guard, SIGCONT), 0);
    WAIT_FOR(b, b->done.id == stop.id);
    assert_int_equal(b->done.result, PG_RESULT_OK);
}

/* Else two servers could begin the same timeline, and pg_rewind would see no difference. */
TEST(test_a_promotion_skips_timelines_that_others_may_have_begun)
{
    const uint32_t served = b->facts.position.timeline;
    const struct files_timelines skipped = {.own = served, .served = served, .next = served + 2};
    struct pg_action promote;
    struct hidden hidden;
    struct err err;
    pid_t client;

    /* A promotion that came no further: PostgreSQL would not start with what it left. */
    test_ok(files_skip_timelines(&a->local->files, &skipped, &err), &err);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
    hidden = start_hidden(b, a);
    client = start_silent_client("postgres");
    do_simple(a, PG_ACTION_CUT, 0);
    sql(b, "INSERT INTO t SELECT generate_series(1, 1000)", NULL, 0);
    kill_while_the_guard_is_stopped();
    promote = new_action(PG_ACTION_PROMOTE);
    promote.epoch = 23;
    promote.timeline = served + 3;
    promote.served_timeline = served;
    promote.cluster = 0xabcdef01;
    promote_past(a, &promote, hidden);
    assert_int_equal(a->done.position.timeline, served + 3);
    end_client(client);
    do_towards(b, PG_ACTION_REWIND, a);
    do_simple(b, PG_ACTION_START_STANDBY, 0);
    do_towards(b, PG_ACTION_FOLLOW, a);
    WAIT_FOR(b, b->facts.record.marker_epoch == 23);
    WAIT_FOR(b, b->facts.origin.timeline == served + 3);
    assert_int_equal(b->facts.origin.cluster, promote.cluster);
    WAIT_FOR(b, text_equal(b->facts.receiver_state, "streaming"));
}

/* As if `node` had connected to a primary that was lost before it sent any WAL. */
static void leave_history(const struct node_under_test *node, uint32_t timeline)
{
    char lsn[PG_LSN_TEXT_SIZE];
    char path[TEST_PATH_SIZE];
    char name[32];
    char *before = NULL;
    char text[4096];
    struct err err;

    test_ok(files_read_history(&node->local->files, timeline - 1, &before, &err), &err);
    pg_lsn_print(node->facts.wal_end.lsn, lsn);
    (void)snprintf(text, sizeof text, "%s%u\t%s\tlost\n", before, timeline - 1, lsn);
    free(before);
    (void)snprintf(name, sizeof name, "pg_wal/%08X.history", timeline);
    test_path(path, node->data, name);
    test_ok(file_replace(path, text, strlen(text), 0644, &err), &err);
}

TEST(test_a_restart_ends_the_search_for_a_lost_timeline)
{
    const uint32_t served = a->facts.position.timeline;
    struct pg_action promote = new_action(PG_ACTION_PROMOTE);

    WAIT_FOR(a, sends_wal(a));
    do_stop(a, PG_STOP_FAST);
    WAIT_FOR(a, a->facts.wal_end.lsn != 0);
    WAIT_FOR(b, b->facts.received_lsn >= a->facts.wal_end.lsn);
    leave_history(a, served + 1);
    do_simple(b, PG_ACTION_CUT, 0);
    promote.epoch = 24;
    promote.timeline = served + 2;
    promote.served_timeline = served;
    expect_ok(b, &promote);
    assert_int_equal(b->done.position.timeline, served + 2);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, a->facts.record.marker_epoch == 24);
    do_stop(a, PG_STOP_FAST);
}

/* Else they would take the first new commits for old ones. */
TEST(test_a_promotion_skips_wal_that_subscribers_may_have_read)
{
    struct pg_action promote = new_action(PG_ACTION_PROMOTE);

    configure(
        b, "{\"slots\": {\"reader\": {\"type\": \"logical\", \"database\": \"postgres\","
           " \"plugin\": \"pgoutput\"}}}");
    do_stop(b, PG_STOP_FAST);
    do_simple(b, PG_ACTION_START_STANDBY, 0);
    WAIT_FOR(b, b->facts.sql_ok);
    promote.epoch = 25;
    promote.passed_lsn = b->facts.position.lsn + 3 * (UINT64_C(16) << 20);
    local_start(b->local, &promote);
    /* No client may write before that. The daemon stands still while this one asks. */
    WAIT_FOR(b, shows(b, "transaction_read_only", "off"));
    assert_true(sql_lsn(b, "SELECT pg_current_wal_lsn()") > promote.passed_lsn);
    WAIT_FOR(b, b->done.id == promote.id);
    assert_int_equal(b->done.result, PG_RESULT_OK);
    assert_true(b->done.position.lsn > promote.passed_lsn);
    /* Nobody knows here whether the old primary had the slot, and whether anybody used it. */
    WAIT_FOR(b, strstr(found_of(&b->facts.findings, TOPIC_SLOTS), "slot_lost_in_failover") != NULL);
    assert_false(file_has(b, "postgresql.conf", "default_transaction_read_only"));
    configure(b, "{}");
}

/* A transaction with more subtransactions than the WAL names. A standby that starts meanwhile has
 * to wait for its end. */
static pid_t start_subtransactions(void)
{
    const pid_t client = query_start(
        "postgres", b->port,
        "DO $$ BEGIN FOR i IN 1..70 LOOP BEGIN INSERT INTO t VALUES (0);"
        " EXCEPTION WHEN others THEN NULL; END; END LOOP; PERFORM pg_sleep(600); END $$");
    uint64_t lsn;

    WAIT_SQL(b, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'", "1");
    sql(b, "CHECKPOINT", NULL, 0);
    lsn = sql_lsn(b, "SELECT pg_current_wal_flush_lsn()");
    WAIT_FOR(a, a->facts.replayed_lsn >= lsn);
    sql(a, "CHECKPOINT", NULL, 0);
    return client;
}

TEST(test_a_standby_that_lets_nobody_in_is_promoted_all_the_same)
{
    pid_t client;
    uint64_t lsn;
    int result = 0;

    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
    client = start_subtransactions();
    do_stop(a, PG_STOP_FAST);
    assert_int_equal(kill(child(b, "background writer"), SIGSTOP), 0); /* It writes WAL. */
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    /* On an idle cluster no new WAL tells that it streams. */
    WAIT_FOR(a, a->facts.mute && text_equal(a->facts.receiver_state, "streaming"));
    assert_int_equal(a->facts.position.lsn, sql_lsn(b, "SELECT pg_current_wal_flush_lsn()"));
    sql(b, "SELECT pg_logical_emit_message(true, 'test', 'more')", NULL, 0);
    sql(b, "SELECT pg_switch_wal()", NULL, 0);
    lsn = sql_lsn(b, "SELECT pg_current_wal_flush_lsn()");
    WAIT_FOR(a, a->facts.mute && a->facts.sql_ok && a->facts.position.lsn >= lsn);
    assert_int_equal(a->facts.run, PG_RUN_UP);
    assert_true(a->facts.in_recovery);
    assert_string_equal(a->facts.receiver_state, "streaming");
    /* While it does not seem to be consistent, the control file is read again. */
    WAIT_FOR(a, !a->local->measure->running);
    a->local->control.min_recovery.lsn = UINT64_MAX;
    WAIT_FOR(a, a->local->control.min_recovery.lsn != UINT64_MAX);
    do_stop(b, PG_STOP_KILL);
    WAIT_FOR(b, has_ended(client, &result));
    do_simple(a, PG_ACTION_CUT, 0);
    assert_false(a->facts.sql_ok); /* Its end is not known yet. */
    WAIT_FOR(a, a->local->facts.sql_ok && a->local->facts.replay_idle);
    assert_int_equal(a->local->facts.run, PG_RUN_UP); /* In the same turn of the loop. */
    WAIT_FOR(a, a->facts.sql_ok && a->facts.replay_idle);
    assert_int_equal(a->facts.position.lsn, b->facts.wal_end.lsn);
    do_simple(a, PG_ACTION_PROMOTE, 26);
    WAIT_FOR(a, a->facts.sql_ok && !a->facts.in_recovery);
    assert_false(a->facts.mute);
    do_towards(b, PG_ACTION_REWIND, a);
    do_simple(b, PG_ACTION_START_STANDBY, 0);
    do_towards(b, PG_ACTION_FOLLOW, a);
    WAIT_FOR(b, b->facts.record.marker_epoch == 26);
    WAIT_FOR(b, text_equal(b->facts.receiver_state, "streaming"));
}

/* The postmaster stands still, so that the receiver which replay asks for does not come. */
TEST(test_a_promotion_does_not_sleep_because_a_stream_has_failed_lately)
{
    const pid_t startup = child(b, "startup");
    struct pg_action promote = new_action(PG_ACTION_PROMOTE);
    uint64_t looked_ms;

    sql(b, "ALTER SYSTEM SET wal_retrieve_retry_interval = '1h'", NULL, 0);
    sql(b, "SELECT pg_reload_conf()", NULL, 0);
    do_stop(a, PG_STOP_FAST);
    WAIT_SQL(
        b, "SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'startup'",
        "RecoveryRetrieveRetryInterval");
    assert_int_equal(kill(postmaster(b), SIGSTOP), 0);
    assert_int_equal(kill(startup, SIGHUP), 0);
    looked_ms = b->local->query_ms;
    WAIT_FOR(b, b->local->query_ms != looked_ms && proc_is_asleep(startup));
    promote.epoch = 27;
    local_start(b->local, &promote);
    WAIT_FOR(b, b->local->start.checkpoint_due);
    assert_int_equal(kill(startup, SIGUSR2), 0); /* As the postmaster would. */
    WAIT_FOR(b, !b->facts.in_recovery);
    assert_int_equal(kill(postmaster(b), SIGCONT), 0);
    WAIT_FOR(b, b->done.id == promote.id);
    assert_int_equal(b->done.result, PG_RESULT_OK);
    sql(b, "ALTER SYSTEM RESET wal_retrieve_retry_interval", NULL, 0);
}

TEST(test_an_observed_standby_says_why_it_ends)
{
    struct pg_action start = new_action(PG_ACTION_START_STANDBY);
    char path[TEST_PATH_SIZE];
    struct err err;

    start.observed = true;
    test_path(path, a->data, "pg_logical/replorigin_checkpoint");
    test_ok(file_replace(path, "damaged", 7, 0644, &err), &err);
    (void)run_action(a, &start); /* It may end a moment later. */
    WAIT_FOR(a, a->facts.why_ended[0] != '\0');
    assert_non_null(strstr(a->facts.why_ended, "replication checkpoint has wrong magic"));
    assert_true(a->facts.files_at_fault);
    assert_int_equal(unlink(path), 0);
    start.id = next_id++;
    expect_ok(a, &start);
    WAIT_FOR(a, a->facts.run == PG_RUN_UP && a->facts.observed);
    assert_false(a->facts.files_at_fault);
    do_stop(a, PG_STOP_FAST);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    assert_false(a->facts.observed);
    do_stop(a, PG_STOP_FAST);
}

TEST(test_a_restore_command_that_ends_a_standby_is_left_out)
{
    struct pg_action start = new_action(PG_ACTION_START_STANDBY);

    start.observed = true;
    configure(a, "{\"postgresql\": {\"parameters\": {\"restore_command\": \"env no-such %f\"}}}");
    expect_ok(a, &start);
    do_towards(a, PG_ACTION_FOLLOW, b);
    /* It streams first, and asks the archive when the stream ends. */
    WAIT_FOR(a, a->facts.restores_wal || a->facts.why_ended[0] != '\0');
    sql(b, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication", NULL, 0);
    WAIT_FOR(a, a->facts.why_ended[0] != '\0');
    assert_false(a->facts.files_at_fault);
    WAIT_FOR(a, a->facts.control_end.lsn != 0);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    assert_false(file_has(a, "postgresql.conf", "no-such"));
    assert_non_null(strstr(found_of(&a->facts.findings, TOPIC_PROGRAMS), "restore_ends_server"));
    do_stop(a, PG_STOP_FAST);
    configure(a, "{}");
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
    sql(a, "CREATE ROLE tenant LOGIN PASSWORD 'secret'", NULL, 0);
    make_standby();
    switch_over(19);
    do_stop(a, PG_STOP_FAST);
}

STORY(set_up);
