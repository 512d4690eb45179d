/*
 * facts_pq.c: the status query on a real primary with a real standby, and its reader on rows
 * made up here.
 */
#include "pgctl/sql/facts_pq.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "pgctl/sql/sql_uv.h"
#include "tests/lib/postgres.h"
#include "tests/lib/test.h"

#define DEADLINE_MS 60000

/* A connection that asks for the facts again and again. */
struct watcher {
    struct sql *sql;
    struct facts_pq memory;
    struct pg_facts facts;
    uint32_t connected;
    uint32_t answers;
    uint32_t closed;
    char cell[64]; /* The first one of the last answer to ask(). */
};

static struct postgres primary;
static struct postgres standby;
static struct postgres follower; /* Of the standby. */
static uv_loop_t loop;

/* --- On a real server --- */

static void note_connected(void *owner)
{
    ((struct watcher *)owner)->connected++;
    uv_stop(&loop);
}

static void note_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    (void)owner;
    fail_msg("failure %d: %s", (int)failure, err->text);
}

static void note_closed(void *owner)
{
    ((struct watcher *)owner)->closed++;
    uv_stop(&loop);
}

static const struct sql_events events = {
    .connected = note_connected, .failed = note_failed, .closed = note_closed};

static void note_facts(void *owner, const struct sql_result *result)
{
    struct watcher *watcher = owner;
    struct err err;

    if (result->failure != SQL_FAILURE_NONE) {
        fail_msg("%s", result->text);
    }
    test_ok(facts_pq_read(&watcher->memory, result, &watcher->facts, &err), &err);
    watcher->answers++;
    uv_stop(&loop);
}

static void note_roles(void *owner, const struct sql_result *result)
{
    struct watcher *watcher = owner;

    assert_int_equal(result->failure, SQL_FAILURE_NONE);
    facts_pq_read_roles(&watcher->memory, result, &watcher->facts);
    watcher->answers++;
    uv_stop(&loop);
}

static void note_settings(void *owner, const struct sql_result *result)
{
    struct watcher *watcher = owner;
    struct err err;

    if (result->failure != SQL_FAILURE_NONE) {
        fail_msg("%s", result->text);
    }
    test_ok(facts_pq_read_settings(&watcher->memory, result, &watcher->facts, &err), &err);
    watcher->answers++;
    uv_stop(&loop);
}

static void run_until(const uint32_t *counter, uint32_t want)
{
    const uint64_t deadline_ms = clock_boot_ms() + DEADLINE_MS;

    while (*counter < want) {
        assert_true(clock_boot_ms() < deadline_ms);
        (void)uv_run(&loop, UV_RUN_DEFAULT);
    }
}

static void watch_as(
    struct watcher *watcher, const struct postgres *postgres, const char *user,
    const char *database)
{
    const struct session session = {
        .server_major = TEST_POSTGRES_MAJOR,
        .is_superuser = text_equal(user, "postgres"),
        .statement_timeout_ms = DEADLINE_MS,
    };
    const struct sql_setting list[] = {
        {"host",   postgres->dir      },
        {"port",   postgres->port_text},
        {"user",   user               },
        {"dbname", database           },
    };
    const struct sql_settings settings = {
        .settings = list,
        .setting_count = ARRAY_SIZE(list),
        .connect_timeout_ms = DEADLINE_MS,
        .session = &session};
    struct err err;

    *watcher = (struct watcher){.sql = NULL};
    test_ok(sql_open(&watcher->sql, &loop, &settings, &events, watcher, &err), &err);
    run_until(&watcher->connected, 1);
}

static void watch(struct watcher *watcher, const struct postgres *postgres)
{
    watch_as(watcher, postgres, "postgres", "postgres");
}

static const char *wanted = ""; /* What the command line would have now. */

static void look(struct watcher *watcher)
{
    char buffer[FACTS_PQ_SETTINGS_SIZE];
    struct text text;
    struct err err;

    test_ok(
        sql_query(
            watcher->sql, facts_pq_query(&watcher->memory), DEADLINE_MS, note_facts, watcher, &err),
        &err);
    run_until(&watcher->answers, watcher->answers + 1);
    test_ok(
        sql_query(watcher->sql, facts_pq_roles_query(), DEADLINE_MS, note_roles, watcher, &err),
        &err);
    run_until(&watcher->answers, watcher->answers + 1);
    if (facts_pq_wants_settings(&watcher->memory)) {
        text_init(&text, buffer, sizeof buffer);
        facts_pq_settings_query(wanted, &text);
        test_ok(sql_query(watcher->sql, buffer, DEADLINE_MS, note_settings, watcher, &err), &err);
        run_until(&watcher->answers, watcher->answers + 1);
    }
}

static void end_watch(struct watcher *watcher)
{
    sql_close(watcher->sql);
    run_until(&watcher->closed, 1);
}

/* Looks until `holds` says so. */
static void look_until(struct watcher *watcher, bool (*holds)(const struct pg_facts *facts))
{
    const uint64_t deadline_ms = clock_boot_ms() + DEADLINE_MS;

    do {
        assert_true(clock_boot_ms() < deadline_ms);
        look(watcher);
    } while (!holds(&watcher->facts));
}

static bool has_streaming_replica(const struct pg_facts *facts)
{
    return facts->replica_count == 1 && text_equal(facts->replicas[0].state, "streaming");
}

TEST(test_a_primary_tells_where_its_wal_ends_and_who_streams)
{
    const uint64_t now_ms = clock_wall_ms();
    struct watcher watcher;
    const struct pg_facts *facts = &watcher.facts;

    watch(&watcher, &primary);
    look_until(&watcher, has_streaming_replica);
    assert_true(facts->sql_ok);
    assert_false(facts->in_recovery);
    assert_int_equal(facts->position.timeline, 1);
    assert_true(facts->position.lsn > 0x1000000);
    assert_int_equal(facts->received_lsn, 0);
    assert_int_equal(facts->replayed_lsn, 0);
    assert_int_equal(facts->replayed_wall_ms, 0);
    assert_false(facts->replay_paused);
    assert_false(facts->receiver_running);
    assert_string_equal(facts->receiver_state, "");
    assert_int_equal(facts->server_version / 10000, TEST_POSTGRES_MAJOR);
    assert_in_range(facts->postmaster_start_wall_ms, now_ms - 120000, now_ms);
    assert_string_equal(facts->replicas[0].application_name, "walreceiver");
    assert_string_equal(facts->replicas[0].user_name, "postgres");
    assert_string_equal(facts->replicas[0].client_address, ""); /* It comes by the socket. */
    assert_string_equal(facts->replicas[0].sync_state, "async");
    assert_int_equal(watcher.memory.receiver_pid, 0);
    assert_false(watcher.memory.conninfo_in_effect);
    end_watch(&watcher);
}

static bool has_replayed(const struct pg_facts *facts)
{
    return facts->replayed_wall_ms != 0 && facts->received_lsn == facts->replayed_lsn &&
           text_equal(facts->receiver_state, "streaming");
}

TEST(test_a_standby_tells_what_it_received_and_replayed)
{
    const uint64_t now_ms = clock_wall_ms();
    struct watcher watcher;
    const struct pg_facts *facts = &watcher.facts;

    postgres_sql(&primary, "CREATE TABLE IF NOT EXISTS t (a int)");
    watch(&watcher, &standby);
    look_until(&watcher, has_replayed);
    assert_true(facts->in_recovery);
    assert_int_equal(facts->position.timeline, 1);
    assert_int_equal(facts->position.lsn, facts->replayed_lsn);
    assert_in_range((uint64_t)facts->replayed_wall_ms, now_ms - 120000, clock_wall_ms());
    assert_true(facts->receiver_running);
    assert_int_equal(kill(watcher.memory.receiver_pid, 0), 0);
    assert_true(watcher.memory.conninfo_in_effect);
    assert_false(facts->restores_wal);
    assert_int_equal(facts->replica_count, 0);
    end_watch(&watcher);
}

static bool is_paused_behind(const struct pg_facts *facts)
{
    return facts->replay_paused && facts->received_lsn > facts->replayed_lsn;
}

TEST(test_a_paused_standby_is_as_far_as_it_has_received)
{
    struct watcher watcher;

    postgres_sql(&standby, "SELECT pg_wal_replay_pause()");
    postgres_sql(&primary, "CREATE TABLE paused (a int); DROP TABLE paused");
    watch(&watcher, &standby);
    look_until(&watcher, is_paused_behind);
    assert_int_equal(watcher.facts.position.lsn, watcher.facts.received_lsn);
    postgres_sql(&standby, "SELECT pg_wal_replay_resume()");
    end_watch(&watcher);
}

static bool has_no_receiver(const struct pg_facts *facts)
{
    return !facts->receiver_running;
}

/* Each process of the server reads the settings again in its own time. */
static void look_until_no_conninfo_is_in_effect(struct watcher *watcher)
{
    const uint64_t deadline_ms = clock_boot_ms() + DEADLINE_MS;

    while (watcher->memory.conninfo_in_effect) {
        assert_true(clock_boot_ms() < deadline_ms);
        look(watcher);
    }
}

/* --- Others who may log in --- */

static void note_done(void *owner, const struct sql_result *result)
{
    struct watcher *watcher = owner;

    if (result->failure != SQL_FAILURE_NONE) {
        fail_msg("%s", result->text);
    }
    text_copy_cut(
        watcher->cell, sizeof watcher->cell, result->row_count > 0 ? sql_cell(result, 0, 0) : "");
    watcher->answers++;
    uv_stop(&loop);
}

static const char *ask(struct watcher *watcher, const char *query)
{
    struct err err;

    test_ok(sql_query(watcher->sql, query, DEADLINE_MS, note_done, watcher, &err), &err);
    run_until(&watcher->answers, watcher->answers + 1);
    return watcher->cell;
}

static void ask_until(struct watcher *watcher, const char *query, const char *answer)
{
    const uint64_t deadline_ms = clock_boot_ms() + DEADLINE_MS;

    while (!text_equal(ask(watcher, query), answer)) {
        assert_true(clock_boot_ms() < deadline_ms);
    }
}

/* The status query runs every second. */
static void assert_log_has_no_queries(const struct postgres *server)
{
    static const char *const traces[] = {
        "parse tree", "plan:", "statement:", "duration:", "STATISTICS"};
    char path[TEST_PATH_SIZE];
    char *log = NULL;
    struct err err;

    test_path(path, server->dir, "log");
    test_ok(file_read_alloc(path, 4194304, &log, NULL, &err), &err);
    for (size_t i = 0; i < ARRAY_SIZE(traces); i++) {
        if (strstr(log, traces[i]) != NULL) {
            fail_msg("the server's log has \"%s\"", traces[i]);
        }
    }
    free(log);
}

TEST(test_no_trap_in_a_tenants_database_catches_our_queries)
{
    static const struct postgres *const servers[] = {&primary, &standby};
    struct watcher watcher;
    char *traps = NULL;
    struct err err;

    test_ok(file_read_alloc("tests/lib/traps.sql", 65536, &traps, NULL, &err), &err);
    postgres_sql(&primary, "CREATE DATABASE tenants");
    watch_as(&watcher, &primary, "postgres", "tenants");
    (void)ask(&watcher, traps);
    free(traps);
    ask_until(
        &watcher,
        "SELECT pg_catalog.count(*) FROM pg_catalog.pg_stat_get_wal_senders()"
        " WHERE replay_lsn OPERATOR(pg_catalog.=) pg_catalog.pg_current_wal_lsn()",
        "1");
    end_watch(&watcher);
    for (size_t i = 0; i < ARRAY_SIZE(servers); i++) {
        watch_as(&watcher, servers[i], "postgres", "tenants");
        look(&watcher);
        assert_true(watcher.facts.sql_ok);
        assert_string_equal(
            ask(&watcher, "SELECT pg_catalog.count(*) FROM pg_catalog.pg_proc"
                          " WHERE proname OPERATOR(pg_catalog.=) 'trap_event'"),
            "1");
        end_watch(&watcher);
        assert_log_has_no_queries(servers[i]);
    }
}

/* What a primary locks for itself alone its standbys lock, too, when they replay it. */
TEST(test_a_locked_view_holds_up_the_status_of_neither_primary_nor_standby)
{
    static const char locked[] = "SELECT pg_catalog.count(*) FROM pg_catalog.pg_lock_status()"
                                 " WHERE relation OPERATOR(pg_catalog.=)"
                                 " 'pg_catalog.pg_settings'::pg_catalog.regclass"
                                 " AND mode OPERATOR(pg_catalog.=) 'AccessExclusiveLock'";
    struct watcher tenant;
    struct watcher watcher;

    postgres_sql(&primary, "CREATE ROLE nobody LOGIN");
    watch_as(&tenant, &primary, "nobody", "postgres");
    (void)ask(&tenant, "BEGIN; LOCK TABLE pg_catalog.pg_settings");
    postgres_sql(&primary, "CREATE TABLE later (a int)"); /* Its commit sends what is before it. */
    watch(&watcher, &primary);
    look(&watcher);
    end_watch(&watcher);
    watch(&watcher, &standby);
    ask_until(&watcher, locked, "1");
    look(&watcher);
    end_watch(&watcher);
    end_watch(&tenant);
}

/* Ends the stream for good, so it comes last on this standby, before its promotion. */
static bool commits_alone(const struct pg_facts *facts)
{
    return facts->commits_alone;
}

static bool commits_with_others(const struct pg_facts *facts)
{
    return !facts->commits_alone;
}

/* To read all of it would take as long as its owner likes, so it counts as a lower one. */
static const char long_value[] =
    "DO $$BEGIN EXECUTE format("
    "'ALTER ROLE postgres SET application_name = %L', repeat('a', 300000)); END$$";

/* The daemon's own sessions always have a lower one. */
TEST(test_a_synchronous_commit_that_waits_for_no_standby_is_seen)
{
    static const struct {
        const char *set;
        const char *reset;
        bool is_alone;
    } cases[] = {
        {"ALTER ROLE postgres SET synchronous_commit = local",
         "ALTER ROLE postgres RESET synchronous_commit",                                                            true },
        {"ALTER DATABASE postgres SET synchronous_commit = FALSE",
         "ALTER DATABASE postgres RESET synchronous_commit",                                                        true },
        {"ALTER ROLE postgres SET synchronous_commit = remote_write",
         "ALTER ROLE postgres RESET synchronous_commit",                                                            false},
        {long_value,                                                  "ALTER ROLE postgres RESET application_name", true },
        {"ALTER SYSTEM SET synchronous_commit = off",                 "ALTER SYSTEM RESET synchronous_commit",
         true                                                                                                            },
    };
    struct watcher watcher;

    watch(&watcher, &primary);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        look_until(&watcher, commits_with_others);
        postgres_sql(&primary, cases[i].set);
        postgres_sql(&primary, "SELECT pg_reload_conf()");
        look_until(&watcher, cases[i].is_alone ? commits_alone : commits_with_others);
        postgres_sql(&primary, cases[i].reset);
        postgres_sql(&primary, "SELECT pg_reload_conf()");
    }
    look_until(&watcher, commits_with_others);
    end_watch(&watcher);
}

TEST(test_a_standby_without_upstream_keeps_position_and_timeline)
{
    struct watcher watcher;

    watch(&watcher, &standby);
    look_until(&watcher, has_replayed);
    postgres_sql(&standby, "ALTER SYSTEM SET primary_conninfo = ''");
    postgres_sql(&standby, "SELECT pg_reload_conf()");
    look_until(&watcher, has_no_receiver);
    assert_string_equal(watcher.facts.receiver_state, "");
    assert_int_equal(watcher.facts.position.timeline, 1);
    assert_true(watcher.facts.position.lsn > 0x1000000);
    look_until_no_conninfo_is_in_effect(&watcher);
    end_watch(&watcher);
}

static bool is_writable(const struct pg_facts *facts)
{
    return !facts->in_recovery;
}

TEST(test_a_promotion_shows_on_an_open_connection_with_the_new_timeline)
{
    struct watcher watcher;

    postgres_clone(&follower, &standby);
    postgres_start(&follower, true);
    watch(&watcher, &standby);
    look(&watcher);
    assert_true(watcher.facts.in_recovery);
    postgres_sql(&standby, "SELECT pg_promote(false)");
    look_until(&watcher, is_writable);
    assert_int_equal(watcher.facts.position.timeline, 2);
    assert_int_equal(watcher.facts.received_lsn, 0);
    end_watch(&watcher);
}

/* A primary may be lost a moment after its promotion. Who has its WAL must be known all the same.
 */
TEST(test_a_standby_that_lost_its_upstream_tells_the_timeline_of_its_wal)
{
    struct watcher watcher;

    watch(&watcher, &follower);
    postgres_sql(&standby, "CREATE TABLE on_the_new_timeline (a int)");
    ask_until(
        &watcher,
        "SELECT pg_catalog.count(*) FROM pg_catalog.pg_class"
        " WHERE relname OPERATOR(pg_catalog.=) 'on_the_new_timeline'",
        "1");
    postgres_sql(&follower, "ALTER SYSTEM SET primary_conninfo = ''");
    postgres_sql(&follower, "SELECT pg_reload_conf()");
    ask_until(
        &watcher,
        "SELECT pg_catalog.count(*) FROM pg_catalog.pg_stat_get_activity(NULL)"
        " WHERE backend_type OPERATOR(pg_catalog.=) 'walreceiver'",
        "0");
    look(&watcher);
    assert_int_equal(watcher.facts.position.timeline, 2);
    end_watch(&watcher);
}

static bool needs_restart(const struct pg_facts *facts)
{
    return facts->pending_restart;
}

static bool needs_no_restart(const struct pg_facts *facts)
{
    return !facts->pending_restart;
}

TEST(test_a_change_that_needs_a_restart_is_told_with_old_and_new_value)
{
    struct watcher watcher;
    char own[TEST_PATH_SIZE + 32];

    watch(&watcher, &primary);
    look(&watcher);
    assert_false(watcher.facts.pending_restart);
    assert_string_equal(watcher.facts.pending_restart_reason, "");

    /* Of a file that was made for another directory: the command line wins, after a restart too. */
    postgres_configure(&primary, "data_directory = '/var/lib/postgresql/15/main'");
    postgres_sql(&primary, "ALTER SYSTEM SET shared_buffers = 1024");
    postgres_sql(&primary, "ALTER SYSTEM SET max_connections = 77");
    postgres_sql(&primary, "ALTER SYSTEM SET logging_collector = on");
    postgres_sql(&primary, "ALTER SYSTEM SET unix_socket_permissions = '0700'");
    /* Our sessions have memory and files all the same. */
    postgres_sql(&primary, "ALTER SYSTEM SET work_mem = 64");
    postgres_sql(&primary, "ALTER SYSTEM SET temp_file_limit = 0");
    postgres_sql(&primary, "SELECT pg_reload_conf()");
    look_until(&watcher, needs_restart);
    assert_string_equal(
        watcher.facts.pending_restart_reason,
        "{ \"logging_collector\" : {\"old_value\" : \"off\", \"new_value\" : \"on\"}, "
        "\"max_connections\" : {\"old_value\" : \"100\", \"new_value\" : \"77\"}, "
        "\"shared_buffers\" : {\"old_value\" : \"4MB\", \"new_value\" : \"8192kB\"}, "
        "\"unix_socket_permissions\" : {\"old_value\" : \"0777\", \"new_value\" : \"0700\"} }");
    look(&watcher); /* Nothing was read again: what is known stays. */
    assert_true(watcher.facts.pending_restart);
    assert_true(watcher.facts.pending_restart_reason[0] == '{');

    /* PostgreSQL itself still says so of logging_collector, which no file sets any more. */
    (void)snprintf(own, sizeof own, "data_directory = '%s'", primary.data);
    postgres_configure(&primary, own);
    postgres_sql(&primary, "ALTER SYSTEM RESET ALL");
    postgres_sql(&primary, "SELECT pg_reload_conf()");
    look_until(&watcher, needs_no_restart);
    assert_string_equal(watcher.facts.pending_restart_reason, "");
    end_watch(&watcher);
}

static bool has_override(const struct pg_facts *facts)
{
    return facts->overridden[0] != '\0';
}

static bool has_no_override(const struct pg_facts *facts)
{
    return !has_override(facts);
}

/* The command line has it, and will have it after a restart too. */
TEST(test_what_alter_system_sets_in_vain_needs_no_restart)
{
    struct watcher watcher;

    wanted = ", ('max_connections', '100')";
    watch(&watcher, &primary);
    look(&watcher); /* From now on it asks for the settings only after the session has reloaded. */
    postgres_sql(&primary, "ALTER SYSTEM SET max_connections = 300");
    postgres_sql(&primary, "ALTER SYSTEM SET fsync = on");
    postgres_sql(&primary, "ALTER SYSTEM SET default_transaction_read_only = on");
    postgres_sql(&primary, "SELECT pg_reload_conf()");
    look_until(&watcher, has_override);
    assert_string_equal(watcher.facts.overridden, "max_connections");
    assert_false(watcher.facts.fsync_off);
    assert_true(watcher.facts.set_read_only);
    assert_false(watcher.facts.pending_restart);
    /* The session may have reloaded between the two queries. No longer, now that all is read. */
    look(&watcher);
    assert_false(facts_pq_wants_settings(&watcher.memory));
    postgres_sql(&primary, "ALTER SYSTEM RESET ALL");
    postgres_sql(&primary, "SELECT pg_reload_conf()");
    look_until(&watcher, has_no_override);
    assert_true(watcher.facts.fsync_off); /* As the file of these tests says. */
    assert_false(watcher.facts.set_read_only);
    wanted = "";
    end_watch(&watcher);
}

static bool has_vain_restore(const struct pg_facts *facts)
{
    return facts->vain_restore[0] != '\0';
}

static bool can_rewind(const struct pg_facts *facts)
{
    return !facts->cannot_rewind;
}

static bool cannot_rewind(const struct pg_facts *facts)
{
    return facts->cannot_rewind;
}

TEST(test_settings_that_harm_only_a_later_standby_are_told)
{
    char command[TEST_PATH_SIZE + 80];
    struct watcher watcher;

    watch(&watcher, &primary);
    look_until(&watcher, cannot_rewind); /* It has neither checksums nor wal_log_hints. */
    assert_false(has_vain_restore(&watcher.facts));
    (void)snprintf(
        command, sizeof command, "COPY (SELECT 'restore_command = ''true''') TO '%s/own.conf'",
        primary.data);
    postgres_sql(&primary, command);
    postgres_configure(&primary, "include 'own.conf'");
    postgres_configure(&primary, "restore_command = ''");
    postgres_sql(&primary, "ALTER SYSTEM SET full_page_writes = on");
    postgres_sql(&primary, "ALTER SYSTEM SET wal_log_hints = on"); /* A restart is asked for. */
    postgres_sql(&primary, "SELECT pg_reload_conf()");
    look_until(&watcher, can_rewind);
    look_until(&watcher, has_vain_restore);
    assert_string_equal(watcher.facts.vain_restore, "own.conf:1");
    postgres_sql(&primary, "ALTER SYSTEM SET full_page_writes = off");
    postgres_sql(&primary, "SELECT pg_reload_conf()");
    look_until(&watcher, cannot_rewind);
    postgres_sql(&primary, "ALTER SYSTEM RESET ALL");
    postgres_sql(&primary, "SELECT pg_reload_conf()");
    look_until(&watcher, needs_no_restart);
    end_watch(&watcher);
}

/* --- On rows made up here, in the order of the query's columns --- */

#define COLUMNS 30

static const char *const standby_row[COLUMNS] = {
    "t",
    NULL,
    "0/2000000",
    "0/3000000",
    "1700000000.123456",
    "t",
    "RecoveryApplyDelay",
    "7",
    NULL,
    "4711",
    "streaming",
    "150018",
    "1700000000",
    "1700000000.0019",
    "t",
    "t",
    NULL,
    "f",
    NULL,
    "f",
    "3",
    "t",
    NULL,
    NULL,
    NULL,
    NULL,
    NULL,
    NULL,
    NULL};

static struct sql_result result_of(const char *const cells[], uint32_t rows)
{
    return (struct sql_result){.row_count = rows, .column_count = COLUMNS, .cells = cells};
}

TEST(test_what_is_replayed_counts_when_less_is_received)
{
    const struct sql_result result = result_of(standby_row, 1);
    struct facts_pq memory = {0};
    struct pg_facts facts = {.replica_count = 3, .writable = true, .conninfo_set = true};
    struct err err;

    test_ok(facts_pq_read(&memory, &result, &facts, &err), &err);
    assert_int_equal(facts.position.lsn, 0x3000000);
    assert_int_equal(facts.position.timeline, 7);
    assert_int_equal(facts.received_lsn, 0x2000000);
    assert_int_equal(facts.replayed_wall_ms, 1700000000123);
    assert_int_equal(facts.postmaster_start_wall_ms, 1700000000000);
    assert_int_equal(memory.conf_load_wall_ms, 1700000000001);
    assert_int_equal(memory.receiver_pid, 4711);
    assert_true(facts.restores_wal);
    assert_true(facts.has_apply_delay);
    assert_int_equal(facts.replica_count, 0);
    /* Not ours to know. */
    assert_true(facts.writable);
    assert_true(facts.conninfo_set);
}

TEST(test_replay_that_waits_for_a_cursor_is_seen_in_each_version)
{
    static const char *const waits[] = {"BufferPin", "BufferCleanup", "DataFileRead"};

    for (size_t i = 0; i < ARRAY_SIZE(waits); i++) {
        const char *cells[COLUMNS];
        const struct sql_result result = result_of(cells, 1);
        struct facts_pq memory = {0};
        struct pg_facts facts = {0};
        struct err err;

        memcpy(cells, standby_row, sizeof cells);
        cells[6] = waits[i];
        test_ok(facts_pq_read(&memory, &result, &facts, &err), &err);
        assert_int_equal(facts.replay_conflicts, i < 2);
    }
}

TEST(test_wal_that_is_not_on_disk_is_seen)
{
    static const struct {
        const char *flushed;
        const char *inserted;
        bool waits;
    } cases[] = {
        {"0/2000000", "0/2000000", false},
        {"0/2000000", "0/2000028", false}, /* Behind the header of a new segment. */
        {"0/2000000", "0/2000060", true },
        {"0/2000100", "0/2000060", false}, /* It was flushed between the two questions. */
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const char *cells[COLUMNS];
        const struct sql_result result = result_of(cells, 1);
        struct facts_pq memory = {0};
        struct pg_facts facts = {0};
        struct err err;

        memcpy(cells, standby_row, sizeof cells);
        cells[0] = "f";
        cells[1] = cases[i].flushed;
        cells[16] = cases[i].inserted;
        test_ok(facts_pq_read(&memory, &result, &facts, &err), &err);
        assert_int_equal(memory.wal_waits, cases[i].waits);
    }
}

TEST(test_wal_that_ends_with_a_page_may_end_in_a_part_of_a_record)
{
    const char *cells[COLUMNS] = {NULL};
    const struct sql_result result = result_of(cells, 1);
    struct facts_pq memory = {0};
    struct pg_facts facts = {0};
    struct err err;

    memcpy(cells, standby_row, sizeof cells);
    cells[2] = "0/4002000"; /* Received. */
    test_ok(facts_pq_read(&memory, &result, &facts, &err), &err);
    assert_int_equal(facts.whole_lsn, facts.replayed_lsn);
    cells[2] = "0/4002130";
    test_ok(facts_pq_read(&memory, &result, &facts, &err), &err);
    assert_int_equal(facts.whole_lsn, 0x4002130);
}

TEST(test_a_cell_that_makes_no_sense_changes_nothing)
{
    static const struct {
        uint32_t column;
        const char *cell;
    } cases[] = {
        {0,  NULL                      },
        {0,  "true"                    },
        {0,  ""                        },
        {2,  "0"                       },
        {2,  "0/2000000 "              },
        {3,  "x/1"                     },
        {4,  "-1.5"                    },
        {4,  "99999999999999999999"    },
        {4,  "1700000000.123 "         },
        {5,  NULL                      },
        {7,  "0"                       },
        {7,  "4294967296"              },
        {7,  ""                        },
        {7,  "7a"                      },
        {8,  "00000000000000000000000A"},
        {8,  "0000000A"                },
        {8,  "0000000A.history"        },
        {9,  "-4711"                   },
        {11, "120018"                  },
        {11, "15.18"                   },
        {12, "soon"                    },
        {13, "0"                       },
        {14, "yes"                     },
        {15, NULL                      },
        {16, "0/"                      },
        {17, NULL                      },
        {18, "f"                       },
        {19, NULL                      },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const char *cells[COLUMNS];
        const struct sql_result result = result_of(cells, 1);
        const struct facts_pq old_memory = {.receiver_pid = 1};
        const struct pg_facts old_facts = {.server_version = 1};
        struct facts_pq memory = old_memory;
        struct pg_facts facts = old_facts;
        struct err err;

        memcpy(cells, standby_row, sizeof cells);
        cells[cases[i].column] = cases[i].cell;
        assert_int_equal(facts_pq_read(&memory, &result, &facts, &err), STATUS_INVALID);
        assert_memory_equal(&memory, &old_memory, sizeof memory);
        assert_memory_equal(&facts, &old_facts, sizeof facts);
    }
}

TEST(test_rows_of_another_query_are_refused)
{
    const struct {
        uint32_t rows;
        uint32_t columns;
    } cases[] = {
        {0, COLUMNS    },
        {1, COLUMNS - 1},
        {1, COLUMNS + 1},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct sql_result result = {
            .row_count = cases[i].rows, .column_count = cases[i].columns};
        struct facts_pq memory = {0};
        struct pg_facts facts = {0};
        struct err err;

        assert_int_equal(facts_pq_read(&memory, &result, &facts, &err), STATUS_INVALID);
    }
}

TEST(test_as_many_replicas_as_there_is_room_for_are_read)
{
    static char names[PG_REPLICAS_MAX][8];
    const char *cells[PG_REPLICAS_MAX * COLUMNS] = {NULL};
    const struct sql_result result = result_of(cells, PG_REPLICAS_MAX);
    struct facts_pq memory = {0};
    struct pg_facts facts = {0};
    struct err err;

    for (uint32_t i = 0; i < PG_REPLICAS_MAX; i++) {
        const char **row = &cells[i * COLUMNS];

        memcpy(row, standby_row, sizeof standby_row);
        (void)snprintf(names[i], sizeof names[i], "n%u", i);
        row[22] = names[i];
        row[24] = "10.0.0.1";
        row[27] = "2";
        row[28] = "0/3000000";
    }
    test_ok(facts_pq_read(&memory, &result, &facts, &err), &err);
    assert_int_equal(facts.replica_count, PG_REPLICAS_MAX);
    assert_string_equal(facts.replicas[0].application_name, "n0");
    assert_string_equal(facts.replicas[15].application_name, "n15");
    assert_string_equal(facts.replicas[15].client_address, "10.0.0.1");
    assert_int_equal(facts.replicas[15].sync_priority, 2);
    assert_int_equal(facts.replicas[15].flushed_lsn, 0x3000000);
    /* A bad cell is found in a later row, too. */
    cells[5 * COLUMNS + 27] = "many";
    assert_int_equal(facts_pq_read(&memory, &result, &facts, &err), STATUS_INVALID);
}

TEST(test_a_restart_is_pending_even_if_its_reason_is_too_long)
{
    char reason[sizeof((struct pg_facts *)NULL)->pending_restart_reason + 1];
    const char *cells[9] = {"1700000000.5", reason, NULL, NULL, "on", "f", "t", NULL, "f"};
    const struct sql_result result = {.row_count = 1, .column_count = 9, .cells = cells};
    struct facts_pq memory = {0};
    struct pg_facts facts = {0};
    struct err err;

    memset(reason, 'x', sizeof reason - 1);
    reason[sizeof reason - 1] = '\0';
    test_ok(facts_pq_read_settings(&memory, &result, &facts, &err), &err);
    assert_true(facts.pending_restart);
    assert_int_equal(facts.pending_restart_reason[0], '{');
    assert_int_equal(memory.settings_wall_ms, 1700000000500);
    /* Nothing waits any more. */
    cells[1] = NULL;
    test_ok(facts_pq_read_settings(&memory, &result, &facts, &err), &err);
    assert_false(facts.pending_restart);
    assert_string_equal(facts.pending_restart_reason, "");
    cells[0] = NULL;
    assert_int_equal(facts_pq_read_settings(&memory, &result, &facts, &err), STATUS_INVALID);
}

/* Then the next primary waits for the lease. */
TEST(test_an_option_for_synchronous_commits_counts_as_commits_that_do_not_wait)
{
    const char *cells[9] = {"1700000000.5", NULL, NULL, NULL, "on", "f", "t", NULL, "f"};
    const struct sql_result result = {.row_count = 1, .column_count = 9, .cells = cells};
    struct facts_pq memory = {0};
    struct pg_facts facts = {0};
    struct err err;

    test_ok(facts_pq_read_settings(&memory, &result, &facts, &err), &err);
    assert_false(facts.commits_alone);
    cells[8] = "t";
    test_ok(facts_pq_read_settings(&memory, &result, &facts, &err), &err);
    assert_true(facts.commits_alone);
}

/* --- The group --- */

static void set_up(void)
{
    assert_int_equal(uv_loop_init(&loop), 0);
    postgres_create(&primary);
    postgres_start(&primary, true);
    postgres_clone(&standby, &primary);
    postgres_start(&standby, true);
}

static void tear_down(void)
{
    postgres_destroy(&follower);
    postgres_destroy(&standby);
    postgres_destroy(&primary);
    assert_int_equal(uv_loop_close(&loop), 0);
}

AROUND_ALL_TESTS(set_up, tear_down);
