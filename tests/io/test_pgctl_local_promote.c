/*
 * Node b is cut off from its primary a and promoted. Then a is stopped and follows it. The cases
 * are one story and run in order.
 */
#include "tests/lib/local_lab.h"
#include "tests/lib/postgres.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/text.h"
#include "conf/load_sys.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/monitor/replication/checkpoint_uv.h"
#include "pgctl/local/monitor/replication/sync_uv.h"
#include "pgctl/local/slots/logical_uv.h"

static void promote_in_vain(void)
{
    struct pg_action action = new_action(PG_ACTION_PROMOTE);

    action.epoch = 2;
    conf_unload(&b->file);
    load_settings(b, true);
    reload_settings(b);
    local_start(b->local, &action);
    local_renew(b->local, action.epoch, action.fence_at_ms, action.deadline_ms); /* Too early. */
    WAIT_FOR(b, b->done.id == action.id);
    assert_int_equal(refused_renewals, 0);
    assert_int_equal(b->done.result, PG_RESULT_REFUSED);
    assert_true(text_starts_with(b->done.text, "pre_promote refused"));
    conf_unload(&b->file);
    load_settings(b, false);
    reload_settings(b);
}

/* PostgreSQL asks it for more when it is promoted, and the old primary may have put more there. */
TEST(test_an_archive_is_out_of_the_files_before_a_promotion)
{
    configure(b, "{\"postgresql\": {\"recovery_conf\": {\"restore_command\": \"false\"}}}");
    do_towards(b, PG_ACTION_FOLLOW, a);
    WAIT_FOR(b, shows(b, "restore_command", "false"));
    promote_in_vain();
    assert_true(file_has(b, "postgresql.conf", "restore_command = ''"));
    WAIT_FOR(b, shows(b, "restore_command", ""));
    configure(b, "{}");
    do_towards(b, PG_ACTION_FOLLOW, a);
    WAIT_FOR(b, text_equal(b->facts.receiver_state, "streaming"));
}

/* Else only PostgreSQL's log tells it. */
TEST(test_a_standby_says_why_it_gets_no_wal)
{
    sql(a, "ALTER ROLE repl NOLOGIN", NULL, 0);
    sql(a, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication", NULL, 0);
    WAIT_FOR(b, strstr(b->facts.progress, "\"repl\" is not permitted to log in") != NULL);
    sql(a, "ALTER ROLE repl LOGIN", NULL, 0);
    WAIT_FOR(b, b->facts.progress[0] == '\0');
    WAIT_SQL(a, "SELECT count(*) FROM pg_stat_replication", "1");
}

TEST(test_cut_ends_the_stream_for_good)
{
    uint64_t lsn;

    /* The hard case: replay is paused, then a reload alone does not end the receiver. */
    sql(b, "SELECT pg_wal_replay_pause()", NULL, 0);
    sql(b, "ALTER SYSTEM SET primary_conninfo = 'host=127.0.0.1 port=1'", NULL, 0);
    do_simple(b, PG_ACTION_CUT, 0);
    assert_false(b->facts.receiver_running);
    assert_false(b->facts.conninfo_set);
    assert_false(file_has(b, "postgresql.auto.conf", "primary_conninfo"));
    lsn = sql_lsn(b, "SELECT pg_last_wal_receive_lsn()");
    sql(a, "INSERT INTO t SELECT generate_series(1, 1000)", NULL, 0);
    sql(a, "SELECT pg_switch_wal()", NULL, 0);
    assert_int_equal(sql_lsn(b, "SELECT pg_last_wal_receive_lsn()"), lsn);
    assert_sql(b, "SELECT count(*) FROM pg_stat_wal_receiver", "0");
    assert_int_equal(b->done.position.lsn, lsn);
}

/* A member's slot on the standby `b`, as the daemon would ask for it. */
static void want_slot(const char *name, uint64_t lsn, uint64_t absent_ms)
{
    struct pg_slots slots = {.count = 1};

    text_copy_cut(slots.items[0].name, PG_NAME_SIZE, name);
    slots.items[0].lsn = lsn;
    slots.items[0].absent_ms = absent_ms;
    local_set_slots(b->local, &slots);
}

/* A member cannot stream without its slot, and a reload often follows the start of a primary. */
TEST(test_slots_are_made_right_after_an_action_that_came_between)
{
    const struct pg_slots slots = {
        .count = 4, .items = {{.name = "w"}, {.name = "x"}, {.name = "y"}, {.name = "z"}}
    };

    log_text[0] = '\0';
    local_set_slots(b->local, &slots);
    WAIT_FOR(b, count_in_log("replication slot created: w") == 1);
    b->local->slots_ms = UINT64_MAX; /* The regular look does not come. */
    b->local->busy = true;           /* A real reload may be over before the next slot is made. */
    WAIT_FOR(b, !b->local->slots_running);
    b->local->busy = false;
    WAIT_FOR(b, count_in_log("replication slot created: z") == 1);
}

/* On a slow disk a slot's own query may have ended the session, which others need too. */
TEST(test_slots_wait_for_the_regular_look_after_a_lost_session)
{
    const struct pg_slots slots = {
        .count = 4, .items = {{.name = "p"}, {.name = "q"}, {.name = "r"}, {.name = "s"}}
    };

    log_text[0] = '\0';
    local_set_slots(b->local, &slots);
    WAIT_FOR(b, count_in_log("replication slot created: p") == 1);
    b->local->watch_up = false;
    WAIT_FOR(b, !b->local->slots_running);
    b->local->watch_up = true;
    assert_int_not_equal(b->local->slots_ms, 0);
    WAIT_FOR(b, count_in_log("replication slot created: s") == 1);
}

TEST(test_a_standby_keeps_the_wal_that_a_member_lacks)
{
    const char *names = "SELECT string_agg(slot_name::text, ' ') FROM pg_replication_slots";
    const char *place = "SELECT restart_lsn FROM pg_replication_slots";
    const uint64_t replayed = sql_lsn(b, "SELECT pg_last_wal_replay_lsn()");
    char expected[PG_LSN_TEXT_SIZE];
    uint64_t first;
    uint64_t next;

    want_slot("c", 0, 0);
    WAIT_SQL(b, names, "c"); /* And the one from before is gone. */
    first = sql_lsn(b, place);
    assert_true(first != 0 && first < replayed);
    /* There is little between them if a restart point was made just now. */
    next = first + (replayed - first) / 2;

    /* Moved on to what the member has ... */
    pg_lsn_print(next, expected);
    want_slot("c", next, 0);
    WAIT_SQL(b, place, expected);

    /* ... never back, and never past what is here. */
    want_slot("c", first, 5000);
    want_slot("c", replayed + (UINT64_C(1) << 32), 0);
    pg_lsn_print(sql_lsn(b, "SELECT pg_last_wal_replay_lsn()"), expected);
    WAIT_SQL(b, place, expected);
}

TEST(test_a_slot_is_kept_for_a_member_that_is_absent_but_not_for_ever)
{
    const char *count = "SELECT count(*) FROM pg_replication_slots";

    want_slot("c", 0, 5000);
    WAIT_SQL(b, count, "1");
    configure(b, "{\"member_slots_ttl\": 1}");
    WAIT_SQL(b, count, "0");
    want_slot("c", 0, 0); /* It is back. */
    WAIT_SQL(b, count, "1");
    want_slot("a", 0, 0); /* And no member any more. */
    WAIT_SQL(b, "SELECT slot_name FROM pg_replication_slots", "a");
    configure(b, "{}");
}

TEST(test_pre_promote_can_refuse)
{
    promote_in_vain();
    assert_int_equal(b->facts.guard_epoch, 0);
    assert_sql(b, "SELECT pg_is_in_recovery()", "t");
    reload_for_role(b, "replica");
}

/* Even if a tenant has taken all locks of the standby, and no commit is possible. */
TEST(test_promotion_makes_a_new_timeline_and_the_marker)
{
    pid_t tenant;
    int result = 0;

    set_sync(b, wait_for_standby("a"), "\"a\"");
    assert_int_equal(b->local->sync_names->alone_lsn, 0); /* A promotion drops half a record. */
    tenant = take_all_locks(b);
    log_text[0] = '\0';
    /* There is no fence to be moved yet, and the guard would say so. */
    local_renew(b->local, 2, clock_boot_ms() + LEASE_MS - 1000, clock_boot_ms() + LEASE_MS);
    do_simple(b, PG_ACTION_PROMOTE, 2);
    assert_int_equal(count_in_log("the guard refused"), 0);
    assert_int_equal(b->done.position.timeline, 2);
    assert_true(b->facts.writable);
    assert_int_equal(b->facts.guard_epoch, 2);
    assert_int_equal(b->facts.record.marker_epoch, 2);
    assert_false(b->facts.in_recovery);
    WAIT_FOR(b, has_ended(tenant, &result));
    WAIT_FOR(b, shows(b, "test.role", "primary"));
    sql(b, "SET synchronous_commit = local; INSERT INTO t VALUES (2)", NULL, 0);
}

/* PostgreSQL's own would take a tenth of a second for each page of the table "many". The
 * synchronous standby may go first, but here it does not come. */
TEST(test_a_promotion_is_followed_by_a_quick_checkpoint)
{
    WAIT_FOR(b, count_in_log("checkpoint done") == 1);
    assert_true(b->local->checkpoint->began_ms >= b->local->logical->promoted_ms + 500);
    assert_sql(b, "SELECT timeline_id FROM pg_control_checkpoint()", "2");
    set_sync(b, (struct pg_sync){.wanted = 0}, "");
}

TEST(test_an_epoch_that_is_over_is_refused_by_the_guard)
{
    struct pg_action action = new_action(PG_ACTION_START_PRIMARY);

    do_stop(a, PG_STOP_FAST);
    action.epoch = 1;
    assert_int_equal(run_action(a, &action), PG_RESULT_REFUSED);
}

TEST(test_a_clean_stop_reports_the_end_of_wal)
{
    assert_int_equal(a->facts.run, PG_RUN_STOPPED);
    assert_false(a->facts.crashed);
    assert_true(a->facts.shut_down_cleanly);
    assert_true(a->facts.was_primary);
    assert_int_equal(a->facts.wal_end.timeline, 1);
    assert_true(a->facts.wal_end.lsn > a->facts.control_end.lsn);
}

/* Its node may have said that it is gone. */
TEST(test_a_pause_does_not_leave_what_had_ended_to_users)
{
    struct pg_action action = new_action(PG_ACTION_FREE);

    action.epoch = 1;
    action.pause = 9;
    assert_int_equal(run_action(a, &action), PG_RESULT_REFUSED);
    assert_string_equal(a->done.text, "the guard refused: PostgreSQL had exited before this pause");
}

static void pg_checksums(const struct node_under_test *node, const char *what)
{
    char command[TEST_PATH_SIZE * 3];

    (void)snprintf(
        command, sizeof command,
        "setpriv --reuid postgres --regid postgres --clear-groups"
        " " TEST_POSTGRES "/bin/pg_checksums %s -D %s",
        what, node->data);
    assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c): fixed words. */
}

/* pg_rewind takes the control file of the source, and keeps pages that were written without them.
 */
TEST(test_a_node_without_checksums_is_not_rewound_from_one_with_them)
{
    struct pg_action rewind = towards(PG_ACTION_REWIND, b);

    pg_checksums(a, "--disable");
    WAIT_FOR(a, !a->local->control.data_checksums);
    assert_int_equal(run_action(a, &rewind), PG_RESULT_REFUSED);
    assert_non_null(strstr(a->done.text, "data checksums are disabled here"));
    pg_checksums(a, "--enable");
    WAIT_FOR(a, a->local->control.data_checksums);
}

TEST(test_a_rewound_primary_follows_the_new_one)
{
    const uint64_t old_id = a->facts.record.data_dir_id;

    do_towards(a, PG_ACTION_REWIND, b);
    assert_int_equal(a->facts.data, PG_DATA_VALID);
    assert_int_not_equal(a->facts.record.data_dir_id, old_id);
    assert_int_not_equal(a->facts.record.data_dir_id, b->facts.record.data_dir_id);
    assert_int_equal(a->facts.record.marker_epoch, 2);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
    {
        const uint64_t lsn = sql_lsn(b, "SELECT pg_current_wal_lsn()");

        WAIT_FOR(a, a->facts.replayed_lsn >= lsn);
    }
    assert_sql(a, "SELECT count(*) FROM t", "2");
}

/* Somebody has just started it. To pledge, a node must get nothing more of the old primary. */
TEST(test_a_standby_that_runs_already_is_cut_off_from_its_upstream)
{
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    assert_false(a->facts.receiver_running);
    WAIT_FOR(a, !a->facts.conninfo_set);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
}

/* The machine lost power after the first commit of the epoch was here, and before the record said
 * so. Commits may have been acknowledged because this standby has them. */
TEST(test_the_record_names_the_newest_epoch_in_the_wal_of_a_crash)
{
    struct pg_record record;
    uint64_t lsn;

    sql(b, "SELECT pg_logical_emit_message(true, 'test', 'more')", NULL, 0);
    lsn = sql_lsn(b, "SELECT pg_current_wal_lsn()");
    WAIT_FOR(a, a->facts.replayed_lsn >= lsn);
    do_stop(a, PG_STOP_KILL);
    WAIT_FOR(a, a->facts.wal_end.lsn != 0);
    assert_true(a->facts.control_end.lsn < a->facts.wal_end.lsn);
    record = a->facts.record;
    record.marker_epoch = 1;
    record.follow_lsn = a->facts.wal_end.lsn;
    close_node(a);
    put_record(a, &record);
    open_node(a);
    WAIT_FOR(a, a->has_facts && a->facts.record.marker_epoch == 2);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
    sql(a, "CREATE ROLE tenant LOGIN PASSWORD 'secret'", NULL, 0);
    make_standby();
    sql(a, "INSERT INTO t VALUES (1)", NULL, 0);
    sql(a, "CREATE TABLE many AS SELECT generate_series(1, 50000) AS n", NULL, 0);
    catch_up(b, a);
}

STORY(set_up);
