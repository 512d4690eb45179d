/*
 * A new daemon finds the servers as they were, and logs in whatever stands in its way. Node b is
 * the primary, and a its standby. The cases are one story and run in order.
 */
#include "tests/lib/local_lab.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "conf/load_sys.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/monitor/health/libraries_uv.h"
#include "pgctl/local/monitor/health/probe_uv.h"
#include "pgctl/local/service/priority_uv.h"
#include "pgctl/os/priority_sys.h"
#include "tests/lib/found.h"
#include "tests/lib/query.h"

#define EVERYBODY                                                                          \
    "{\"postgresql\": {\"pg_hba\": [\"local all all trust\", \"host all all all trust\", " \
    "\"host replication all all trust\"]}}"

TEST(test_a_new_daemon_finds_the_server_as_it_was)
{
    const uint64_t start_id = b->facts.start_id;
    char pid[32];

    sql(b, "SELECT pg_backend_pid() FROM pg_stat_activity LIMIT 1", pid, sizeof pid);
    close_node(b);
    open_node(b);
    WAIT_FOR(b, b->has_facts && b->facts.run == PG_RUN_UP && b->facts.sql_ok);
    assert_int_equal(b->facts.start_id, start_id);
    assert_int_equal(b->facts.guard_epoch, 2);
    assert_true(b->facts.writable);
    assert_int_equal(b->facts.start_epoch, 2);
    WAIT_FOR(b, b->facts.record.marker_epoch == 2);
}

TEST(test_a_new_daemon_keeps_the_settings_of_the_servers_role)
{
    reload_for_role(b, "primary");
    WAIT_FOR(b, shows(b, "test.role", "primary"));
}

/* The server logs the connection string whenever it changes. */
TEST(test_the_password_of_a_key_is_only_in_the_password_file)
{
    assert_true(file_has(a, "../data.pgpass", "[pgbaton-replication]\nsslpassword=phrase\n"));
    assert_false(file_has(a, "postgresql.conf", "phrase"));
}

TEST(test_a_new_daemon_leaves_the_stream_alone)
{
    const pid_t receiver = child(a, "walreceiver");

    close_node(a);
    open_node(a);
    WAIT_FOR(
        a, a->has_facts && a->facts.sql_ok && text_equal(a->facts.receiver_state, "streaming"));
    do_towards(a, PG_ACTION_FOLLOW, b);
    reload_for_role(a, "replica");
    sql(a, "CHECKPOINT", NULL, 0);
    assert_int_equal(child(a, "walreceiver"), receiver);
}

static bool goes_first(pid_t pid)
{
    return getpriority(PRIO_PROCESS, (id_t)pid) < 0;
}

TEST(test_a_server_goes_first_only_for_a_moment_even_if_its_daemon_ends)
{
    const pid_t pids[] = {postmaster(a), child(a, "startup"), child(a, "walreceiver")};
    const int own = getpriority(PRIO_PROCESS, 0);

    priority_raise_own();
    for (int ends = 0; ends <= 1; ends++) {
        for (size_t i = 0; i < ARRAY_SIZE(pids); i++) { /* The tests may run under nice. */
            assert_int_equal(setpriority(PRIO_PROCESS, (id_t)pids[i], 0), 0);
        }
        local_raise_priority(a->local);
        WAIT_FOR(a, goes_first(pids[0]) && goes_first(pids[1]) && goes_first(pids[2]));
        assert_false(goes_first(child(a, "checkpointer")));
        if (ends) {
            close_node(a);
            assert_false(goes_first(pids[0]));
            assert_true(priority_raise(pids[0])); /* As if the daemon had been killed. */
            open_node(a);
        }
        WAIT_FOR(a, !goes_first(pids[0]) && !goes_first(pids[1]) && !goes_first(pids[2]));
    }
    assert_true(priority_restore(getpid()));
    assert_int_equal(setpriority(PRIO_PROCESS, 0, own), 0);
    WAIT_FOR(a, a->has_facts && a->facts.sql_ok);
    do_towards(a, PG_ACTION_FOLLOW, b);
}

/* It was granted an epoch before. So it gets no upstream any more, and is about to be promoted. */
TEST(test_a_new_daemon_tells_a_grantee_for_whom_commits_wait)
{
    close_node(a);
    open_node(a);
    WAIT_FOR(a, a->has_facts && a->facts.sql_ok);
    set_sync(a, wait_for_standby("b"), "\"b\"");
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
    do_towards(a, PG_ACTION_FOLLOW, b);
}

/* Another daemon, whose settings have this superuser. */
static void restart_daemon(struct node_under_test *node, const char *superuser, const char *json)
{
    close_node(node);
    conf_unload(&node->file);
    node->superuser = superuser;
    load_settings(node, false);
    open_node(node);
    configure(node, json);
}

#define TESTER_ONLY                                                                          \
    "{\"postgresql\": {\"pg_hba\": [\"local all all scram-sha-256\", \"host all tester all " \
    "trust\"]}}"

#define HOST_ONLY(method) "{\"postgresql\": {\"pg_hba\": [\"host all all 0.0.0.0/0 " method "\"]}}"

/* The session of the status query is older than the lines that refuse the next one. */
TEST(test_bootstrap_finds_a_way_past_new_access_lines)
{
    static const struct {
        const char *superuser;
        const char *json;
        int let_in; /* How often the daemon had to let itself in. */
    } cases[] = {
        {"postgres", HOST_ONLY("md5"),    0},
        {"dba",      HOST_ONLY("md5"),    0},
        {"dba",      HOST_ONLY("reject"), 1},
    };

    sql(b, "CREATE ROLE dba SUPERUSER LOGIN PASSWORD 'secret'", NULL, 0);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        change_superuser(b, cases[i].superuser);
        log_text[0] = '\0';
        reload_with(b, cases[i].json);
        do_simple(b, PG_ACTION_BOOTSTRAP_SQL, 0);
        assert_int_equal(count_in_log("added a first line to pg_hba.conf"), cases[i].let_in);
    }
    change_superuser(b, "postgres");
    reload_with(b, EVERYBODY);
}

/* As after ALTER ROLE ... PASSWORD, or with a pg_hba.conf that has no line for it. */
TEST(test_a_new_daemon_that_is_refused_lets_itself_in)
{
    static const struct {
        const char *superuser;
        const char *line;
    } cases[] = {
        {"postgres", "\nlocal \"postgres\" \"postgres\" peer\n"        },
        {"boss",     "\nlocal \"postgres\" \"boss\" peer map=pgbaton\n"},
    };
    const uint64_t start_id = b->facts.start_id;

    sql(b, "CREATE ROLE tester SUPERUSER LOGIN; ALTER ROLE postgres PASSWORD 'changed'", NULL, 0);
    reload_with(b, TESTER_ONLY);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_false(file_has(b, "pg_hba.conf", cases[i].line));
        restart_daemon(b, cases[i].superuser, TESTER_ONLY);
        WAIT_FOR(b, b->has_facts && b->facts.sql_ok);
        assert_true(file_has(b, "pg_hba.conf", cases[i].line));
        assert_int_equal(b->facts.start_id, start_id);
        assert_true(b->facts.writable);
    }
}

/* Nothing can let in a role that may not log in. The server is a primary all the same. */
TEST(test_a_server_without_a_session_is_known_by_its_files)
{
    query_run_as("tester", b->port, "ALTER ROLE postgres NOLOGIN", NULL, 0);
    restart_daemon(b, "postgres", TESTER_ONLY);
    WAIT_FOR(b, strstr(b->facts.progress, "\"postgres\" is not permitted to log in") != NULL);
    WAIT_FOR(b, b->facts.position.lsn != 0);
    assert_int_equal(b->facts.run, PG_RUN_UP);
    assert_false(b->facts.sql_ok);
    assert_false(b->facts.in_recovery);
    assert_true(b->facts.writable_start);
    assert_int_equal(b->facts.start_epoch, 2);
    do_simple(b, PG_ACTION_RELOAD, 0); /* What may help is written. */
    query_run_as("tester", b->port, "ALTER ROLE postgres LOGIN PASSWORD 'secret'", NULL, 0);
    WAIT_FOR(b, b->facts.sql_ok && b->facts.progress[0] == '\0');
}

TEST(test_a_database_that_is_gone_is_replaced)
{
    restart_daemon(b, "postgres", "{\"postgresql\": {\"database\": \"gone\"}}");
    WAIT_FOR(b, b->has_facts && b->facts.sql_ok);
    reload_with(b, EVERYBODY);
    WAIT_FOR(b, b->facts.sql_ok);
    reload_with(b, "{}");
}

/* The daemon keeps its session, and does not blame the libraries that new ones load. */
TEST(test_a_database_that_is_closed_is_replaced)
{
    sql(b, "CREATE DATABASE shut TEMPLATE template0", NULL, 0);
    restart_daemon(b, "postgres", "{\"postgresql\": {\"database\": \"shut\"}}");
    WAIT_FOR(b, b->has_facts && b->facts.sql_ok);
    sql(b, "ALTER DATABASE shut ALLOW_CONNECTIONS false", NULL, 0);
    assert_int_equal(b->local->start.template_ms, 0);
    sql(b, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(b, b->local->start.template_ms != 0);
    assert_string_equal(found_of(&b->facts.findings, TOPIC_LOGIN), "");
    sql(b, "DROP DATABASE shut WITH (FORCE)", NULL, 0);
    reload_with(b, "{}");
}

TEST(test_a_database_that_no_session_of_ours_can_use_is_replaced)
{
    static const char *const spoilers[] = {
        "encoding = pg_char_to_encoding('MULE_INTERNAL')", "datcollate = 'gone_XX'"};
    char query[200];

    for (size_t i = 0; i < ARRAY_SIZE(spoilers); i++) {
        sql(b, "CREATE DATABASE odd TEMPLATE template0", NULL, 0);
        (void)snprintf(
            query, sizeof query, "UPDATE pg_database SET %s WHERE datname = 'odd'", spoilers[i]);
        sql(b, query, NULL, 0);
        restart_daemon(b, "postgres", "{\"postgresql\": {\"database\": \"odd\"}}");
        WAIT_FOR(b, b->has_facts && b->facts.sql_ok);
        assert_int_not_equal(b->local->start.template_ms, 0);
        sql(b, "DROP DATABASE odd", NULL, 0);
    }
    reload_with(b, "{}");
}

TEST(test_a_database_that_is_open_again_is_used_even_if_template1_is_closed)
{
    sql(b, "CREATE DATABASE shut TEMPLATE template0 ALLOW_CONNECTIONS false", NULL, 0);
    sql(b, "ALTER DATABASE template1 ALLOW_CONNECTIONS false", NULL, 0);
    restart_daemon(b, "postgres", "{\"postgresql\": {\"database\": \"shut\"}}");
    WAIT_FOR(b, strstr(b->facts.progress, "\"template1\" is not currently accepting") != NULL);
    sql(b, "ALTER DATABASE shut ALLOW_CONNECTIONS true", NULL, 0);
    b->local->start.template_ms = 1; /* A minute has passed. */
    WAIT_FOR(b, b->facts.sql_ok);
    sql(b, "ALTER DATABASE template1 ALLOW_CONNECTIONS true", NULL, 0);
    sql(b, "DROP DATABASE shut WITH (FORCE)", NULL, 0);
    reload_with(b, "{}");
}

/* PostgreSQL copies template1 only while nobody is in it. */
TEST(test_a_database_can_be_made_while_that_of_the_settings_is_gone)
{
    int result = -1;
    pid_t child;

    restart_daemon(b, "postgres", "{\"postgresql\": {\"database\": \"gone\"}}");
    local_watch_closely(b->local, false);
    WAIT_FOR(b, b->has_facts && b->facts.sql_ok);
    assert_int_not_equal(b->local->start.template_ms, 0);
    child = query_start("postgres", b->port, "CREATE DATABASE made_meanwhile");
    WAIT_FOR(b, has_ended(child, &result));
    assert_int_equal(result, 0);
    assert_int_not_equal(b->local->start.template_ms, 0);
    assert_true(b->facts.sql_ok);
    sql(b, "DROP DATABASE made_meanwhile", NULL, 0);
    local_watch_closely(b->local, true);
    reload_with(b, "{}");
}

TEST(test_a_password_file_that_was_swept_away_is_written_again)
{
    char path[TEST_PATH_SIZE];
    struct err err;

    test_path(path, b->dir, "pg/data.pgpass");
    test_ok(file_remove(path, &err), &err);
    WAIT_FOR(b, file_exists(path));
}

/* A log-in of the superuser past the libraries. */
static void sql_without_libraries(const struct node_under_test *node, const char *query)
{
    char command[512];

    (void)snprintf(
        command, sizeof command,
        "PGPASSWORD=secret PGOPTIONS='-c session_preload_libraries=' psql -qX -h127.0.0.1 -p%u"
        " -Upostgres -c \"%s\" postgres",
        (unsigned)node->port, query);
    assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c): fixed words. */
}

/* Our own sessions load no libraries, and go on. */
TEST(test_a_library_that_is_not_there_locks_nobody_out)
{
    static const char *const settings[] = {
        "ALTER SYSTEM SET local_preload_libraries = 'nowhere'",
        "ALTER SYSTEM SET session_preload_libraries = 'nowhere'"};

    for (size_t i = 0; i < ARRAY_SIZE(settings); i++) {
        sql(b, settings[i], NULL, 0);
        sql_without_libraries(b, "SELECT pg_reload_conf()");
        WAIT_FOR(
            b, strstr(found_of(&b->facts.findings, TOPIC_ALTER_SYSTEM), "libraries_taken_back") !=
                   NULL);
        assert_true(file_has(b, "postgresql.auto.conf.refused", "nowhere"));
        WAIT_FOR(b, !b->local->libraries->took_back);
        assert_sql(b, "SHOW local_preload_libraries", "");
        assert_sql(b, "SHOW session_preload_libraries", "");
        /* It is told until somebody changes the settings. */
        assert_non_null(strstr(found_of(&b->facts.findings, TOPIC_ALTER_SYSTEM), "nowhere"));
        sql(b, "SELECT pg_reload_conf()", NULL, 0);
        WAIT_FOR(b, found_of(&b->facts.findings, TOPIC_ALTER_SYSTEM)[0] == '\0');
    }
    sql(b, "ALTER ROLE ALL SET session_preload_libraries = 'nowhere'", NULL, 0);
    sql_without_libraries(b, "SELECT pg_reload_conf()");
    WAIT_FOR(
        b,
        strstr(found_of(&b->facts.findings, TOPIC_LOGIN), "fix session_preload_libraries") != NULL);
    sql_without_libraries(b, "ALTER ROLE ALL RESET session_preload_libraries");
    sql_without_libraries(b, "SELECT pg_reload_conf()");
    WAIT_FOR(b, found_of(&b->facts.findings, TOPIC_LOGIN)[0] == '\0');
}

/* ALTER SYSTEM makes a library with an empty name of it. */
TEST(test_an_empty_list_of_libraries_locks_nobody_out_after_a_restart)
{
    sql(b, "ALTER SYSTEM SET session_preload_libraries = ''", NULL, 0);
    do_stop(b, PG_STOP_FAST);
    do_simple(b, PG_ACTION_START_PRIMARY, 98);
    WAIT_FOR(b, b->local->libraries->told_wall_ms != 0);
    assert_true(file_has(b, "postgresql.auto.conf.refused", "'\"\"'"));
    assert_sql(b, "SHOW session_preload_libraries", "");
    WAIT_FOR(b, sends_wal(b));
}

/* The daemon does not change this file, so only another node can help. */
TEST(test_a_library_in_a_file_of_the_node_makes_its_server_unfit)
{
    append(b, "postgresql.base.conf", "session_preload_libraries = 'nowhere'\n");
    sql_without_libraries(b, "SELECT pg_reload_conf()");
    WAIT_FOR(b, b->facts.unfit == PG_UNFIT_REFUSING);
    assert_non_null(strstr(b->facts.why_unfit, "nowhere"));
    append(b, "postgresql.base.conf", "session_preload_libraries = ''\n");
    sql_without_libraries(b, "SELECT pg_reload_conf()");
    WAIT_FOR(b, b->facts.unfit == PG_FIT);
}

/* A dump of another cluster changes roles, too. The stream lasts, and there would be no other. */
TEST(test_a_replica_tells_that_its_next_stream_would_be_refused)
{
    catch_up(a, b); /* Until then its sessions may still have to load the missing library. */
    sql(b, "ALTER ROLE repl NOLOGIN", NULL, 0);
    sql(a, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(
        a, strstr(
               found_of(&a->facts.findings, TOPIC_LOGIN),
               "a new replication connection would fail: role \"repl\"") != NULL);
    assert_string_equal(a->facts.receiver_state, "streaming");
    assert_true(a->facts.stream_refused);
    sql(b, "ALTER ROLE repl LOGIN", NULL, 0);
    sql(a, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(a, found_of(&a->facts.findings, TOPIC_LOGIN)[0] == '\0');
    assert_false(a->facts.stream_refused);
}

/* A firewall that limits connections would count them on top of those of the change. */
TEST(test_a_replica_tries_no_logins_at_a_primary_that_is_new_to_it)
{
    struct libraries *libraries = a->local->libraries;

    libraries->upstream_changed_ms = 0;
    a->local->upstream.node++;
    do_towards(a, PG_ACTION_FOLLOW, b);
    assert_int_not_equal(libraries->upstream_changed_ms, 0);
    libraries->upstream_changed_ms = UINT64_MAX; /* So a slow machine does not decide. */
    catch_up(a, b);
    sql(b, "ALTER ROLE repl NOLOGIN", NULL, 0);
    libraries_ask_soon(a->local);
    WAIT_FOR(a, libraries->asked_ms != 0 && libraries->sql == NULL);
    assert_false(a->facts.stream_refused);
    libraries->upstream_changed_ms = 1; /* That was long ago. */
    libraries_ask_soon(a->local);
    WAIT_FOR(a, a->facts.stream_refused);
    sql(b, "ALTER ROLE repl LOGIN", NULL, 0);
    WAIT_FOR(a, !a->facts.stream_refused);
}

TEST(test_the_end_of_a_stream_does_not_pass_for_a_login_that_succeeded)
{
    sql(b, "ALTER ROLE repl NOLOGIN", NULL, 0);
    sql(a, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(a, a->facts.stream_refused);
    log_text[0] = '\0';
    sql(b, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication", NULL, 0);
    WAIT_FOR(a, !text_equal(a->facts.receiver_state, "streaming"));
    sql(a, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(a, !a->facts.stream_refused);
    assert_int_equal(count_in_log("logins succeed again"), 0);
    sql(b, "ALTER ROLE repl LOGIN", NULL, 0);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
}

/* So it is with one that sends a long error message, which its client does not read. */
TEST(test_a_session_that_locks_the_catalogue_and_does_not_end_is_killed)
{
    pid_t locker;
    int result = 0;

    do_stop(b, PG_STOP_FAST);
    do_simple(b, PG_ACTION_START_PRIMARY, 99);
    locker = start_tenant_with_lock(b, "COPY (SELECT) TO PROGRAM 'kill -STOP $PPID'");
    WAIT_FOR(b, (b->local->probe->ended_ms = 0, b->facts.run == PG_RUN_STOPPED));
    WAIT_FOR(b, has_ended(locker, &result));
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
    sql(a, "CREATE ROLE tenant LOGIN PASSWORD 'secret'", NULL, 0);
    sql(a, "CREATE ROLE boss SUPERUSER LOGIN", NULL, 0);
    make_standby();
    switch_over(2);
}

STORY(set_up);
