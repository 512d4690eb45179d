/*
 * Synchronous commits, and what others do to their settings. Node a is the primary, and b its
 * standby. The cases are one story and run in order.
 */
#include "tests/lib/local_lab.h"
#include "tests/lib/postgres.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_sys.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/monitor/drift/edits_uv.h"
#include "pgctl/local/monitor/replication/sync_uv.h"
#include "pgctl/local/monitor/replication/unconfirmed_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "tests/lib/found.h"
#include "tests/lib/query.h"

TEST(test_commits_wait_for_the_standby_that_is_named)
{
    set_sync(b, (struct pg_sync){.holds = true}, "\"not_primary\"");
    set_sync(a, (struct pg_sync){.wanted = 1, .count = 1, .standbys = {{.name = "b"}}}, "\"b\"");
    assert_true(a->facts.sync_lsn > a->facts.marker_lsn);
    WAIT_SQL(a, "SELECT sync_state FROM pg_stat_replication", "sync");
    sql(a, "SET synchronous_commit = on; CREATE TABLE synchronous ()", NULL, 0);
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
    set_sync(b, (struct pg_sync){.wanted = 0}, "");
}

/* A grantee is promoted only when it has them, and it has to log in to see that. */
TEST(test_a_tenant_with_all_locks_does_not_keep_new_names_from_a_standby)
{
    const pid_t tenant = take_all_locks(b);
    int result = 0;

    set_sync(b, wait_for_standby("a"), "\"a\"");
    WAIT_FOR(b, has_ended(tenant, &result));
    set_sync(b, (struct pg_sync){.wanted = 0}, "");
}

/* Its last answer said that it streams. */
TEST(test_a_standby_that_does_not_answer_is_told)
{
    char cell[16];
    pid_t session;

    sql(b, "SELECT pid FROM pg_stat_activity WHERE application_name = 'pgbaton'", cell,
        sizeof cell);
    session = (pid_t)strtol(cell, NULL, 10);
    assert_true(session > 0);
    assert_int_equal(kill(postmaster(b), SIGSTOP), 0); /* So there is no other session either. */
    assert_int_equal(kill(session, SIGSTOP), 0);
    WAIT_FOR(b, strstr(b->facts.progress, "is not responding") != NULL);
    assert_int_equal(kill(session, SIGCONT), 0);
    assert_int_equal(kill(postmaster(b), SIGCONT), 0);
    WAIT_FOR(b, b->facts.sql_ok && b->facts.progress[0] == '\0');
}

TEST(test_names_that_somebody_sets_in_a_file_are_set_back)
{
    static const char *const words = "synchronous_standby_names was set to ''";
    uint64_t bypassed_lsn;

    set_sync(a, (struct pg_sync){.wanted = 1, .count = 1, .standbys = {{.name = "b"}}}, "\"b\"");
    log_text[0] = '\0';
    append(a, "postgresql.conf", "synchronous_standby_names = ''\n");
    sql(a, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(a, count_in_log(words) == 1 && a->facts.sync_id != 0);
    assert_int_equal(a->facts.bypassed_lsn, a->facts.sync_lsn);
    assert_sql(a, "SHOW synchronous_standby_names", "\"b\"");

    /* This file is read after all that the daemon writes. */
    WAIT_FOR(a, !a->local->conf_files->needs_reload && !a->local->edits_running);
    append(a, "late.conf", "synchronous_standby_names = ''\n");
    append(a, "postgresql.auto.conf", "include 'late.conf'\n");
    sql(a, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(a, count_in_log(words) == 2 && a->facts.sync_id != 0);
    assert_sql(a, "SHOW synchronous_standby_names", "\"b\"");
    assert_non_null(
        strstr(found_of(&a->facts.findings, TOPIC_FILES), "late.conf:1: only the daemon sets"));
    sql(a, "ALTER SYSTEM RESET ALL", NULL, 0);

    /* The daemon may remove this from the file before any session has shown it. */
    bypassed_lsn = a->facts.bypassed_lsn;
    sql(a, "ALTER SYSTEM SET synchronous_standby_names = ''", NULL, 0);
    WAIT_FOR(a, a->facts.bypassed_lsn > bypassed_lsn && a->facts.sync_id != 0);
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
    reload_with(a, "{}");
    WAIT_FOR(a, found_of(&a->facts.findings, TOPIC_FILES)[0] == '\0');
}

/* The loop does not run meanwhile, so the daemon's session reads the files only at the end. */
TEST(test_names_that_the_session_of_the_daemon_never_sees_are_set_back)
{
    static const char priority[] = "SELECT max(sync_priority) FROM pg_stat_replication";
    const uint64_t end_ms = clock_boot_ms() + PATIENCE_MS;
    char answer[16] = "";

    set_sync(a, wait_for_standby("b"), "\"b\"");
    WAIT_FOR(
        a, !a->local->conf_files->needs_reload && !a->local->edits_running &&
               !a->local->watcher->query_running);
    append(a, "postgresql.conf", "synchronous_standby_names = ''\n");
    sql(a, "SELECT pg_reload_conf()", NULL, 0);
    while (!text_equal(answer, "0")) {
        assert_true(clock_boot_ms() < end_ms);
        sql(a, priority, answer, sizeof answer);
    }
    append(a, "postgresql.conf", "synchronous_standby_names = '\"b\"'\n");
    WAIT_FOR(a, shows(a, "synchronous_standby_names", "\"b\""));
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
}

TEST(test_an_upstream_that_somebody_sets_in_a_file_is_set_back)
{
    log_text[0] = '\0';
    /* The reload alone has to cause this, and not the question that comes every few seconds. */
    WAIT_FOR(b, !b->local->conf_files->needs_reload && !b->local->edits_running);
    b->local->edits->asked_ms = clock_boot_ms() + PATIENCE_MS;
    append(b, "postgresql.conf", "primary_conninfo = ''\n");
    sql(b, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(b, count_in_log("primary_conninfo was changed") == 1);
    WAIT_FOR(b, text_equal(b->facts.receiver_state, "streaming"));
}

TEST(test_a_line_with_an_error_is_told_and_does_not_prevent_a_cut)
{
    /* If the last reload of the daemon met these lines, they would be comments at once. */
    WAIT_FOR(b, !b->local->conf_files->needs_reload && !b->local->edits_running);
    append(b, "postgresql.base.conf", "work_mem = 64 MB\nwrok_mem = 64MB\n");
    WAIT_FOR(
        b, strstr(found_of(&b->facts.findings, TOPIC_FILES), "syntax error; correct this line") !=
               NULL);
    assert_true(text_starts_with(
        found_of(&b->facts.findings, TOPIC_FILES),
        "line_invalid: a setting is not in effect: postgresql.base.conf:"));
    assert_true(file_has(b, "postgresql.base.conf", "\nwork_mem = 64 MB\n"));
    do_simple(b, PG_ACTION_CUT, 0);
    assert_true(file_has(b, "postgresql.base.conf", "line: work_mem = 64 MB\n"));
    assert_true(file_has(b, "postgresql.base.conf", "line: wrok_mem = 64MB\n"));
    assert_non_null(strstr(found_of(&b->facts.findings, TOPIC_FILES), "line_commented_out"));
    do_towards(b, PG_ACTION_FOLLOW, a);
    WAIT_FOR(b, text_equal(b->facts.receiver_state, "streaming"));
}

/* The session of the status query is older than these lines, and has come through the socket. */
TEST(test_the_names_are_read_where_the_socket_is_closed_now)
{
    reload_with(
        b, "{\"postgresql\": {\"pg_hba\": [\"host all all 127.0.0.1/32 trust\","
           " \"host replication all 127.0.0.1/32 trust\"]}}");
    set_sync(b, (struct pg_sync){.holds = true}, "\"not_primary\"");
    set_sync(b, (struct pg_sync){.wanted = 0}, "");
    reload_with(b, "{}");
}

/* The role for replication was dropped, say, and the commits are not to go on alone. */
TEST(test_that_every_commit_waits_is_told)
{
    struct pg_sync strict = wait_for_standby("c");
    int result = 0;
    pid_t client;
    pid_t sender;

    strict.strict = true;
    set_sync(a, strict, "\"c\"");
    sql(b, "SELECT pg_wal_replay_pause()", NULL, 0);
    client = query_start(
        "postgres", a->port, "SET synchronous_commit = remote_apply; CREATE TABLE applied ()");
    WAIT_FOR(a, strstr(a->facts.progress, "every commit waits, because too few") != NULL);
    assert_non_null(strstr(a->facts.progress, "synchronous_mode_strict=false"));
    set_sync(a, wait_for_standby("b"), "\"b\"");
    WAIT_FOR(a, strstr(a->facts.progress, "waiting for replay on the synchronous") != NULL);
    sql(b, "SELECT pg_wal_replay_resume()", NULL, 0);
    WAIT_FOR(a, has_ended(client, &result));
    WAIT_FOR(a, a->facts.progress[0] == '\0');
    /* Somebody else who calls himself "b" would confirm commits, too. */
    sql(a, "ALTER ROLE repl RENAME TO stranger", NULL, 0);
    WAIT_FOR(a, strstr(a->facts.progress, "an unknown client confirms") != NULL);
    sql(a, "ALTER ROLE stranger RENAME TO repl", NULL, 0);
    WAIT_FOR(a, a->facts.progress[0] == '\0');
    /* One that hangs still counts as streaming. */
    sender = child(a, "walsender");
    assert_int_equal(kill(sender, SIGSTOP), 0);
    sql(a, "SET synchronous_commit = local; CREATE TABLE alone ()", NULL, 0);
    WAIT_FOR(a, strstr(a->facts.progress, "every commit waits, because too few") != NULL);
    assert_null(strstr(a->facts.progress, "strict")); /* It is off already. */
    assert_int_equal(kill(sender, SIGCONT), 0);
    WAIT_FOR(a, a->facts.progress[0] == '\0');
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
}

TEST(test_commits_that_did_not_wait_are_counted)
{
    static const char insert[] = "SET synchronous_commit = on; INSERT INTO alone DEFAULT VALUES";
    const uint64_t before = a->facts.unconfirmed_commits;
    const pid_t sender = child(a, "walsender");
    pid_t clients[2];
    int result = 0;

    set_sync(a, wait_for_standby("b"), "\"b\"");
    assert_int_equal(kill(sender, SIGSTOP), 0);
    clients[0] = query_start("postgres", a->port, insert);
    WAIT_FOR(a, a->local->unconfirmed->answers == 2);
    clients[1] = query_start("postgres", a->port, insert);
    WAIT_SQL(a, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'", "2");
    sql(a, "BEGIN; INSERT INTO alone DEFAULT VALUES; ROLLBACK", NULL, 0);
    sql(a, "SET synchronous_commit = local; INSERT INTO alone DEFAULT VALUES", NULL, 0);
    WAIT_FOR(a, a->facts.unconfirmed_commits == before + 1);
    sql(a, "SELECT pg_cancel_backend(min(pid)) FROM pg_stat_activity WHERE wait_event = 'SyncRep'",
        NULL, 0);
    WAIT_FOR(a, a->facts.unconfirmed_commits == before + 2);
    assert_int_equal(kill(sender, SIGCONT), 0);
    WAIT_FOR(a, has_ended(clients[0], &result));
    WAIT_FOR(a, has_ended(clients[1], &result));
    WAIT_FOR(a, a->local->unconfirmed->answers == 0);
    assert_int_equal(a->facts.unconfirmed_commits, before + 2);
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
}

/* When it goes on, it may acknowledge by the names that it knows. */
TEST(test_a_wal_sender_that_hangs_keeps_the_old_names_in_effect)
{
    struct pg_sync sync = wait_for_standby("c");
    uint64_t shown_ms;
    char cell[16];
    pid_t sender;

    set_sync(a, wait_for_standby("b"), "\"b\"");
    sql(a, "SELECT pid FROM pg_stat_replication", cell, sizeof cell);
    sender = (pid_t)strtol(cell, NULL, 10);
    assert_true(sender > 0);
    assert_int_equal(kill(sender, SIGSTOP), 0);
    sync.id = a->local->sync.id + 1;
    local_set_sync(a->local, &sync);
    WAIT_SQL(a, "SHOW synchronous_standby_names", "\"c\"");
    shown_ms = clock_boot_ms();
    WAIT_FOR(a, time_since(clock_boot_ms(), shown_ms) >= 300); /* It has been asked by now. */
    assert_int_not_equal(a->facts.sync_id, sync.id);
    WAIT_FOR(a, a->facts.sync_id == sync.id && kill(sender, 0) == -1); /* The daemon ends it. */
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
    WAIT_SQL(a, "SELECT state FROM pg_stat_replication", "streaming");
}

TEST(test_a_commit_that_waits_already_is_released_by_the_new_names)
{
    const pid_t writer = child(a, "background writer");
    int result = 0;
    pid_t client;

    /* So the standby answers only when it gets something, and the server writes nothing by itself.
     */
    assert_int_equal(kill(writer, SIGSTOP), 0);
    reload_with(b, "{\"postgresql\": {\"parameters\": {\"wal_receiver_status_interval\": 0}}}");
    set_sync(a, wait_for_standby("c"), "\"c\"");
    client = query_start("postgres", a->port, "SET synchronous_commit = on; CREATE TABLE late ()");
    WAIT_SQL(a, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'", "1");
    WAIT_SQL(a, "SELECT flush_lsn = pg_current_wal_flush_lsn() FROM pg_stat_replication", "t");
    set_sync(a, wait_for_standby("b"), "\"b\"");
    WAIT_FOR(a, has_ended(client, &result));
    assert_int_equal(result, 0);
    assert_int_equal(kill(writer, SIGCONT), 0);
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
    reload_with(b, "{}");
}

/* Clients that gave up and came again have all of them, each with a commit that waits. */
TEST(test_commits_that_wait_are_released_even_if_they_have_all_connections)
{
    int result = -1;
    pid_t client;

    set_sync(a, wait_for_standby("c"), "\"c\"");
    client = query_start("postgres", a->port, "SET synchronous_commit = on; CREATE TABLE crowd ()");
    WAIT_SQL(a, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'", "1");
    query_take_all(a->port);
    local_set_sync(a->local, &(struct pg_sync){.id = a->local->sync.id + 1});
    WAIT_FOR(a, has_ended(client, &result));
    assert_int_equal(result, 0);
    query_free_all();
    WAIT_FOR(a, a->facts.sync_id != 0);
}

/* Whether commits wait at all is a flag of the checkpointer, and it may have read the empty value.
 */
TEST(test_names_count_again_only_when_the_checkpointer_has_them)
{
    const pid_t checkpointer = child(a, "checkpointer");

    set_sync(a, wait_for_standby("b"), "\"b\"");
    assert_int_equal(kill(checkpointer, SIGSTOP), 0);
    sql(a, "ALTER SYSTEM SET synchronous_standby_names = ''", NULL, 0);
    WAIT_FOR(a, waits_for_checkpoint(a));
    assert_int_equal(a->facts.sync_id, 0);
    assert_int_equal(kill(checkpointer, SIGCONT), 0);
    WAIT_FOR(a, a->facts.sync_id != 0);
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
}

/* With any other names, its first commits as a primary could be acknowledged without a standby. */
TEST(test_only_a_standby_that_holds_all_commits_needs_no_session_for_new_names)
{
    struct pg_sync sync = wait_for_standby("a");

    /* Any other session of the daemon would end soon, and leave a connection free. */
    WAIT_SQL(b, "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pgbaton'", "1");
    query_take_all(b->port);
    sync.id = b->local->sync.id + 1;
    local_set_sync(b->local, &sync);
    WAIT_FOR(b, b->facts.sync_id == sync.id || b->local->sync_names->tries > 3);
    assert_int_not_equal(b->facts.sync_id, sync.id);
    query_free_all();
    WAIT_FOR(b, b->facts.sync_id == sync.id);

    set_sync(b, (struct pg_sync){.holds = true}, "\"not_primary\"");
    query_take_all(b->port);
    sync.id = b->local->sync.id + 1;
    local_set_sync(b->local, &sync);
    WAIT_FOR(b, b->facts.sync_id == sync.id);
    query_free_all();
    WAIT_FOR(b, !b->local->sync_names->writes && b->local->sync_names->sql == NULL);
    set_sync(b, (struct pg_sync){.wanted = 0}, "");
}

TEST(test_such_a_standby_has_the_new_names_only_when_it_has_taken_the_reload)
{
    set_sync(b, (struct pg_sync){.holds = true}, "\"not_primary\"");
    append(b, "postgresql.base.conf", "temp_buffers = 9 MB\n");
    set_sync(b, wait_for_standby("a"), "\"a\"");
    assert_true(file_has(b, "postgresql.base.conf", "line: temp_buffers = 9 MB\n"));
    set_sync(b, (struct pg_sync){.wanted = 0}, "");
}

/* Somebody has started a copy of the machine. PostgreSQL takes its word for that of the standby. */
TEST(test_what_a_twin_of_a_standby_confirms_counts_as_bypassed)
{
    char conninfo[128];
    char dir[TEST_PATH_SIZE];
    uint64_t lsn;
    pid_t twin;
    int result;

    set_sync(a, wait_for_standby("b"), "\"b\"");
    a->local->pg.use_slots = false; /* Otherwise it is also known by the slot that it lacks. */
    test_path(dir, folder, "twin");
    assert_int_equal(mkdir(dir, 0700), 0);
    (void)snprintf(
        conninfo, sizeof conninfo,
        "host=127.0.0.1 port=%u user=repl password=secret application_name=b", (unsigned)a->port);
    sql(a, "CREATE TABLE twin ()", NULL, 0);
    lsn = sql_lsn(a, "SELECT pg_current_wal_flush_lsn()");
    assert_true(a->facts.bypassed_lsn < lsn);
    twin = fork();
    if (twin == 0) {
        (void)execl(
            TEST_POSTGRES "/bin/pg_receivewal", "pg_receivewal", "--synchronous", "--no-loop", "-D",
            dir, "-d", conninfo, NULL);
        _exit(1);
    }
    WAIT_FOR(a, a->facts.bypassed_lsn >= lsn);
    assert_non_null(strstr(a->facts.progress, "an unknown client confirms"));
    assert_int_equal(kill(twin, SIGKILL), 0);
    WAIT_FOR(a, has_ended(twin, &result));
    WAIT_FOR(a, a->facts.progress[0] == '\0');
    a->local->pg.use_slots = true;
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
}

TEST(test_the_nodes_of_a_synchronous_cluster_note_how_far_their_wal_reaches)
{
    struct files_look look;
    uint64_t lsn;

    sql(a, "CREATE TABLE replayed ()", NULL, 0);
    lsn = sql_lsn(a, "SELECT pg_current_wal_flush_lsn()");
    for (size_t i = 0; i < NODES; i++) {
        struct node_under_test *node = &nodes[i];

        assert_int_equal(node->facts.high_water.lsn, 0);
        configure(node, "{\"synchronous_mode\": true}");
        WAIT_FOR(node, (files_look_at(&node->local->files, &look), look.high_water.lsn > 0));
        WAIT_FOR(node, node->facts.high_water.lsn >= lsn);
        assert_int_equal(look.high_water.data_dir_id, node->facts.record.data_dir_id);
        configure(node, "{}");
    }
}

TEST(test_a_primary_without_standbys_doubts_its_disk_until_it_has_written)
{
    char path[TEST_PATH_SIZE];

    test_path(path, a->data, "pg_wal/pgbaton.try.new"); /* So the write fails. */
    assert_int_equal(mkdir(path, 0755), 0);
    set_sync(a, wait_for_standby("c"), "\"c\"");
    WAIT_FOR(a, a->local->sync_names->has_nobody && !a->local->sync_names->tries_disk);
    assert_true(a->facts.disk_in_doubt);
    assert_int_equal(rmdir(path), 0);
    WAIT_FOR(a, !a->facts.disk_in_doubt);
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
    sql(a, "CREATE ROLE tenant LOGIN PASSWORD 'secret'", NULL, 0);
    make_standby();
}

STORY(set_up);
