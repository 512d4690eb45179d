/*
 * WAL that is not archived, belongs to another line or is gone. Node b is the primary, and a its
 * standby. The cases are one story and run in order.
 */
#include "tests/lib/local_lab.h"
#include "tests/lib/postgres.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "pgctl/format/wal.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/monitor/replication/missing_uv.h"
#include "pgctl/local/scan/measure_uv.h"
#include "tests/lib/found.h"

TEST(test_that_wal_is_not_archived_is_told)
{
    char path[TEST_PATH_SIZE];
    struct err err;

    assert_string_equal(found_of(&a->facts.findings, TOPIC_ARCHIVE), "");
    configure(
        a, "{\"postgresql\": {\"parameters\": {\"archive_mode\": \"always\","
           " \"archive_command\": \"no-such-archiver %p\"}}}");
    do_stop(a, PG_STOP_FAST);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    sql(b, "INSERT INTO t VALUES (1)", NULL, 0);
    sql(b, "SELECT pg_switch_wal()", NULL, 0);
    sql(b, "INSERT INTO t VALUES (1)", NULL, 0);
    WAIT_FOR(
        a,
        strstr(found_of(&a->facts.findings, TOPIC_ARCHIVE), "the program \"no-such-archiver\"") !=
            NULL);
    reload_with(
        a, "{\"postgresql\": {\"parameters\": {\"archive_mode\": \"always\","
           " \"archive_command\": \"false\"}}}");
    /* The postmaster starts the archiver again when a client wakes it, or after a minute. */
    WAIT_FOR(
        a, (sql(a, "SELECT 1", NULL, 0),
            strstr(found_of(&a->facts.findings, TOPIC_ARCHIVE), "archive_fails") != NULL));
    reload_with(
        a, "{\"postgresql\": {\"parameters\": {\"archive_mode\": \"always\","
           " \"archive_command\": \"true\"}}}");
    WAIT_FOR(a, found_of(&a->facts.findings, TOPIC_ARCHIVE)[0] == '\0');
    configure(a, "{\"postgresql\": {\"parameters\": {\"archive_mode\": \"on\"}}}");
    do_stop(a, PG_STOP_FAST);
    test_path(path, a->data, "pg_wal/archive_status/000000010000000000000001.ready");
    test_ok(file_replace(path, "", 0, 0600, &err), &err);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    WAIT_FOR(a, strstr(found_of(&a->facts.findings, TOPIC_ARCHIVE), "old_wal_waits") != NULL);
    do_towards(a, PG_ACTION_FOLLOW, b); /* That one tells of no backlog. */
    WAIT_FOR(a, strstr(found_of(&a->facts.findings, TOPIC_ARCHIVE), "take a new backup") != NULL);
    configure(a, "{}");
    do_stop(a, PG_STOP_FAST);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
}

/* Of a timeline on which this directory was once. Its history file went with a rewind. */
static void leave_old_segment(const struct node_under_test *node, uint32_t timeline)
{
    static const struct wal_shape shape = {.segment_bytes = 16777216, .page_bytes = 8192};
    const uint64_t lsn = UINT64_C(1) << 24;
    const uint64_t header[2] = {1, lsn};
    char name[WAL_SEGMENT_NAME_SIZE];
    char dir[TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];
    struct err err;

    wal_segment_print(timeline, lsn, shape, name);
    test_path(dir, node->data, "pg_wal");
    test_path(path, dir, name);
    test_ok(file_replace(path, (const char *)header, sizeof header, 0644, &err), &err);
}

TEST(test_wal_of_a_timeline_that_was_given_up_is_not_measured)
{
    struct pg_action rewind;
    uint64_t lsn;

    do_stop(a, PG_STOP_FAST);
    do_towards(a, PG_ACTION_CLONE, b);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    lsn = sql_lsn(b, "SELECT pg_current_wal_lsn()");
    WAIT_FOR(a, a->facts.received_lsn >= lsn); /* Not only on the timeline before. */
    leave_old_segment(a, b->facts.position.timeline + 1);
    do_stop(a, PG_STOP_FAST);
    assert_int_equal(a->facts.wal_end.timeline, b->facts.position.timeline);
    assert_true(a->facts.wal_end.lsn >= lsn);
    /* Nor does a rewind begin with a checkpoint that only this node would have. */
    rewind = towards(PG_ACTION_REWIND, b);
    assert_int_equal(run_action(a, &rewind), PG_RESULT_REFUSED);
    assert_int_equal(a->facts.wal_end.timeline, b->facts.position.timeline);
    assert_false(a->facts.record.forked);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
    do_stop(a, PG_STOP_FAST);
}

static void write_as_primary(const struct node_under_test *node)
{
    char command[TEST_PATH_SIZE * 3];

    (void)snprintf(
        command, sizeof command,
        "rm %s/standby.signal && echo 'SELECT pg_switch_wal()' |"
        " setpriv --reuid postgres --regid postgres --clear-groups"
        " " TEST_POSTGRES "/bin/postgres --single -D %s --wal_level=replica template1",
        node->data, node->data);
    assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c): fixed words. */
}

static bool is_at_rest(const struct node_under_test *node)
{
    return node->local->job_first == NULL && !node->local->measure->running;
}

static void forget_fork(const struct node_under_test *node)
{
    struct pg_record record = node->facts.record;

    record.forked = false;
    put_record(node, &record);
}

/* As soon as the primary has written as much, it would stream and lack all of that. */
TEST(test_a_standby_that_somebody_made_writable_is_marked)
{
    /* A look at the files half way would be followed by a second one, which marks them again. */
    WAIT_FOR(a, is_at_rest(a));
    write_as_primary(a);
    WAIT_FOR(a, a->facts.record.forked && is_at_rest(a));
    assert_true(file_has(a, "pgbaton.record", "forked: yes"));
}

/* However it came to this WAL. */
TEST(test_a_standby_that_is_ahead_of_its_primary_is_marked)
{
    forget_fork(a);
    WAIT_FOR(a, !a->facts.record.forked);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    log_text[0] = '\0';
    local_watch_closely(a->local, true); /* Not during a change of the primary. */
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, count_in_log("has less WAL than this replica") >= 1);
    assert_false(a->facts.record.forked);
    local_watch_closely(a->local, false);
    WAIT_FOR(a, a->facts.record.forked);
    do_stop(a, PG_STOP_FAST);
    do_towards(a, PG_ACTION_CLONE, b);
    assert_false(a->facts.record.forked);
}

/* It was away for long, and has no slot. */
TEST(test_a_standby_whose_wal_is_removed_says_so)
{
    WAIT_SQL(b, "SELECT count(*) FROM pg_replication_slots", "1");
    configure(
        b,
        "{\"postgresql\": {\"use_slots\": false, \"parameters\": {\"wal_keep_size\": \"16MB\"}}}");
    do_simple(b, PG_ACTION_RELOAD, 0);
    WAIT_SQL(b, "SELECT count(*) FROM pg_replication_slots", "0");
    for (uint32_t i = 0; i < 4; i++) {
        sql(b, "SELECT pg_logical_emit_message(false, 'test', 'more'), pg_switch_wal()", NULL, 0);
    }
    sql(b, "CHECKPOINT", NULL, 0);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    assert_false(a->facts.wal_missing);
    /* As if it had received a part of a huge record. That is no WAL of its own. */
    WAIT_FOR(a, a->local->missing->sql != NULL);
    a->local->missing->need.lsn += UINT64_C(1) << 30;
    WAIT_FOR(a, a->facts.wal_missing);
    assert_false(a->facts.record.forked);
    configure(b, "{}");
    do_simple(b, PG_ACTION_RELOAD, 0);
    do_stop(a, PG_STOP_FAST);
    assert_false(a->facts.wal_missing);
}

/* What a standby leaves that is killed before it has written to a segment it has made. */
static void make_empty_segments(const struct node_under_test *node, uint32_t timeline)
{
    static const struct wal_shape shape = {.segment_bytes = 16777216, .page_bytes = 8192};
    static const char zeroes[16384];

    for (uint64_t i = 1; i <= 40; i++) {
        char name[WAL_SEGMENT_NAME_SIZE];
        char dir[TEST_PATH_SIZE];
        char path[TEST_PATH_SIZE];
        struct err err;

        wal_segment_print(timeline, (UINT64_C(64) + i) << 24, shape, name);
        test_path(dir, node->data, "pg_wal");
        test_path(path, dir, name);
        test_ok(file_replace(path, zeroes, sizeof zeroes, 0644, &err), &err);
    }
}

TEST(test_wal_that_ends_with_its_segment_is_measured)
{
    uint64_t lsn;

    /* Nor is it searched for, or its shape, in segments that have none. */
    make_empty_segments(b, 250);
    sql(b, "CHECKPOINT", NULL, 0);
    sql(b, "INSERT INTO t VALUES (1)", NULL, 0);
    sql(b, "SELECT pg_switch_wal()", NULL, 0);
    lsn = sql_lsn(b, "SELECT pg_current_wal_flush_lsn()");
    do_stop(b, PG_STOP_KILL);
    assert_true(b->facts.wal_end.lsn >= lsn);
    /* The background writer may have logged its snapshot behind it, but not much more. */
    assert_true(b->facts.wal_end.lsn < lsn + 8192);
    assert_true(b->facts.wal_end.timeline < 250);
    assert_false(b->facts.crashed);
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
    make_standby();
    switch_over(2);
}

STORY(set_up);
