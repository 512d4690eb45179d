/*
 * A new cluster is made in an empty directory, and takes or refuses settings. Callbacks tell of
 * changes. The cases are one story and run in order.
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
#include "base/file_sys.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/load_sys.h"
#include "pgctl/datadir/files_dir_sys.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/monitor/drift/rights_uv.h"
#include "pgctl/local/service/check_uv.h"
#include "pgctl/os/proc_sys.h"
#include "tests/lib/found.h"
#include "tests/lib/query.h"

STORY(set_up_nodes);

/* A server that has just gone has the number 0, which to kill() is the daemon and its group. */
TEST(test_who_is_not_there_is_not_signalled)
{
    assert_false(proc_signal(0, 0));
    assert_false(proc_signal(-1, 0));
    assert_true(proc_signal(getpid(), 0));
}

TEST(test_an_empty_directory_is_seen_as_empty)
{
    WAIT_FOR(a, a->has_facts && a->facts.guard_ok && a->facts.run == PG_RUN_STOPPED);
    WAIT_FOR(a, a->facts.data == PG_DATA_EMPTY);
    assert_int_equal(a->facts.system_identifier, 0);
    assert_int_equal(a->facts.record.data_dir_id, 0);
    assert_false(a->facts.crashed);
}

TEST(test_nothing_can_be_started_in_an_empty_directory)
{
    const struct pg_action action = new_action(PG_ACTION_START_STANDBY);

    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    assert_string_equal(a->done.text, "the data directory is empty: nothing to start");
}

TEST(test_a_failed_initdb_leaves_no_password_behind)
{
    const struct pg_action action = new_action(PG_ACTION_INITDB);
    const struct node **options = &a->file.conf.bootstrap.initdb;
    const struct node *right = *options;
    struct node *wrong = tree_list(&a->file.tree);

    tree_append(wrong, tree_string(&a->file.tree, "no-such-option"));
    *options = wrong;
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    assert_non_null(strstr(a->done.text, "could not create the data directory"));
    assert_false(has_file(a, "pg/data.pgpass.initdb"));
    *options = right;
}

static void change_first_line(const char *line)
{
    conf_unload(&a->file);
    first_line = line;
    load_settings(a, false);
    reload_settings(a);
}

/* With it the cluster would have a data directory, and never a server. */
TEST(test_a_new_cluster_is_not_made_with_wrong_access_lines)
{
    const struct pg_action action = new_action(PG_ACTION_INITDB);
    const char *right = first_line;

    change_first_line("hots replication repl 127.0.0.1/32 trust");
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    assert_non_null(strstr(a->done.text, "would not start: invalid connection type \"hots\""));
    WAIT_FOR(a, a->facts.data == PG_DATA_PARTIAL);
    change_first_line(right);
}

TEST(test_initdb_makes_a_directory_with_a_record)
{
    /* As a settings file for another version has it. */
    configure(
        a, "{\"postgresql\": {\"parameters\": {\"wal_keep_segments\": 8, \"no_such_name\": 1,"
           " \"checkpoint_timeout\": 15}, \"pg_hba\": [\"host all scram-sha-256\"]}}");
    a->file.conf.bootstrap.limit_logical_messages = true;
    do_simple(a, PG_ACTION_INITDB, 0);
    assert_false(file_has(a, "postgresql.conf", "no_such_name"));
    assert_false(file_has(a, "postgresql.conf", "checkpoint_timeout"));
    assert_false(file_has(a, "pg_hba.conf", "host all scram-sha-256"));
    configure(a, "{}");
    assert_int_equal(a->facts.data, PG_DATA_VALID);
    assert_int_not_equal(a->facts.record.data_dir_id, 0);
    assert_int_equal(a->facts.record.marker_epoch, 0);
    assert_true(a->facts.system_identifier != 0);
    assert_true(file_has(a, "postgresql.conf", "postgresql.base.conf"));
    assert_true(file_has(a, "pg_hba.conf", "host replication repl"));
    assert_false(has_file(a, "raft/partial"));
}

TEST(test_a_second_initdb_is_refused)
{
    const struct pg_action action = new_action(PG_ACTION_INITDB);

    assert_int_equal(run_action(a, &action), PG_RESULT_REFUSED);
    assert_int_equal(a->facts.data, PG_DATA_VALID);
}

/* The settings name a role that is not there at first, as after a restored backup. */
TEST(test_a_writable_start_ends_with_the_marker)
{
    struct pg_action start = new_action(PG_ACTION_START_PRIMARY);

    change_superuser(a, "stranger");
    start.epoch = 1;
    local_start(a->local, &start);
    WAIT_FOR(a, strstr(a->facts.progress, "role \"stranger\" does not exist") != NULL);
    sql(a, "CREATE ROLE stranger SUPERUSER LOGIN", NULL, 0);
    WAIT_FOR(a, a->done.id == start.id);
    assert_int_equal(a->done.result, PG_RESULT_OK);
    assert_int_equal(a->facts.run, PG_RUN_UP);
    assert_true(a->facts.writable);
    assert_int_equal(a->facts.start_epoch, 1);
    assert_int_equal(a->facts.guard_epoch, 1);
    assert_int_equal(a->facts.record.marker_epoch, 1);
    assert_int_equal(a->done.position.timeline, 1);
    assert_int_equal(a->done.position.lsn, a->facts.marker_lsn);
    assert_true(file_has(a, "pgbaton.record", "marker_epoch: 1"));
    assert_sql(a, "SHOW restart_after_crash", "off");
    change_superuser(a, "postgres");
    sql(a, "DROP ROLE stranger", NULL, 0);
}

/* The lab has set it: the daemon's own locale is that of a cluster that is given none. */
TEST(test_a_new_cluster_sorts_as_the_environment_says)
{
    assert_sql(a, "SELECT datcollate FROM pg_database WHERE datname = 'postgres'", "C.UTF-8");
    assert_sql(a, "SELECT datctype FROM pg_database WHERE datname = 'template1'", "C.UTF-8");
}

/* Of 1 GB they would end every server that reads them. Since 16 PostgreSQL has its own limit. */
TEST(test_not_everybody_may_write_messages_into_the_wal_with_the_limit)
{
    static const char *const databases[] = {"postgres", "template1", "copy"};
    char cell[8];

    sql(a, "CREATE DATABASE copy TEMPLATE template0", NULL, 0);
    for (size_t i = 0; i < ARRAY_SIZE(databases); i++) {
        query_run_in(
            databases[i], a->port,
            "SELECT bool_or(has_function_privilege('public', oid, 'execute'))"
            " FROM pg_proc WHERE prosrc LIKE 'pg_logical_emit_message%'",
            cell, sizeof cell);
        assert_string_equal(cell, TEST_POSTGRES_MAJOR < 16 ? "f" : "t");
    }
    sql(a, "DROP DATABASE copy", NULL, 0);
    assert_int_equal(count_in_log("any user who can log in can crash all servers"), 0);
}

TEST(test_that_everybody_may_write_such_messages_is_told)
{
    const int warnings = TEST_POSTGRES_MAJOR < 16 ? 1 : 0;

    sql(a,
        "CREATE FUNCTION pg_catalog.pg_logical_emit_message(boolean, text, name) RETURNS pg_lsn"
        " LANGUAGE sql AS 'SELECT NULL::pg_lsn'",
        NULL, 0);
    log_text[0] = '\0';
    a->file.conf.bootstrap.limit_logical_messages = true;
    a->local->rights->checked = false;
    sql(a,
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'pgbaton'",
        NULL, 0);
    WAIT_SQL(
        a,
        "SELECT count(*) > 0 FROM pg_stat_activity WHERE application_name = 'pgbaton'"
        " AND usename = 'postgres'",
        "t");
    WAIT_FOR(a, a->facts.sql_ok);
    WAIT_FOR(a, count_in_log("any user who can log in can crash all servers") == warnings);
    sql(a, "DROP FUNCTION pg_logical_emit_message(boolean, text, name)", NULL, 0);
}

TEST(test_bootstrap_makes_roles_and_runs_the_command)
{
    do_simple(a, PG_ACTION_BOOTSTRAP_SQL, 0);
    assert_sql(a, "SELECT rolreplication FROM pg_roles WHERE rolname = 'repl'", "t");
    assert_sql(a, "SELECT rolcreatedb FROM pg_roles WHERE rolname = 'app'", "t");
    assert_sql(a, "SELECT rolvaliduntil > now() FROM pg_roles WHERE rolname = 'app'", "t");
    /* The daemon's own role may be among the users; it keeps what it needs. */
    assert_sql(
        a, "SELECT rolreplication AND rolcreaterole FROM pg_roles WHERE rolname = 'repl'", "t");
    assert_int_equal(count_in_log("bootstrap.users.repl.password is ignored"), 1);
    assert_sql(a, "SELECT rolcanlogin FROM pg_roles WHERE rolname = 'app'", "t");
    assert_sql(a, "SELECT rolcanlogin FROM pg_roles WHERE rolname = 'staff'", "f");
    assert_sql(a, "SELECT pg_has_role('app', 'staff', 'member')", "t");
    assert_sql(a, "SELECT pg_has_role('repl', 'staff', 'member with admin option')", "t");
    assert_true(has_file(a, "post_bootstrap"));
    do_simple(a, PG_ACTION_BOOTSTRAP_SQL, 0); /* A second time alters the same roles. */
}

/* With a standby that is not there every write would hang. */
TEST(test_alter_system_does_not_override_the_daemon)
{
    sql(a, "ALTER SYSTEM SET synchronous_standby_names = '*'", NULL, 0);
    sql(a, "ALTER SYSTEM SET hba_file = '/nowhere'", NULL, 0);
    reload_with(a, "{\"postgresql\": {\"parameters\": {\"data_directory\": \"/nowhere\"}}}");
    assert_false(file_has(a, "postgresql.auto.conf", "synchronous_standby_names"));
    assert_false(file_has(a, "postgresql.auto.conf", "hba_file"));
    assert_false(file_has(a, "postgresql.conf", "/nowhere"));
    assert_sql(a, "SHOW synchronous_standby_names", "");
    reload_with(a, "{}");
}

#if TEST_POSTGRES_MAJOR < 16 /* Later versions have no such parameter. */
/* A file of this name would promote a standby past the guard, as soon as anybody makes it. */
TEST(test_alter_system_gives_no_server_a_trigger_file)
{
    sql(a, "ALTER SYSTEM SET work_mem = '5MB'", NULL, 0);
    sql(a, "ALTER SYSTEM SET promote_trigger_file = '/tmp/x'", NULL, 0);
    sql(a, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(a, shows(a, "work_mem", "5MB"));
    assert_sql(a, "SHOW promote_trigger_file", "");
    sql(a, "ALTER SYSTEM RESET ALL", NULL, 0);
    reload_with(a, "{}");
}
#endif

TEST(test_parameters_that_postgresql_refuses_are_left_out)
{
    reload_with(
        a, "{\"postgresql\": {\"parameters\": {\"no_such_name\": 1, \"work_mem\": \"much\","
           " \"is_superuser\": \"on\", \"zero_damaged_pages\": \"on\", \"my.own\": \"x\","
           " \"log_destination\": \"syslog\", \"log_min_messages\": \"panic\"}}}");
    assert_false(file_has(a, "postgresql.conf", "no_such_name"));
    assert_false(file_has(a, "postgresql.conf", "work_mem"));
    assert_false(file_has(a, "postgresql.conf", "is_superuser"));
    assert_true(file_has(a, "postgresql.conf", "zero_damaged_pages = 'on'")); /* A developer's. */
    assert_true(file_has(a, "postgresql.conf", "my.own = 'x'"));
    assert_true(file_has(a, "postgresql.conf", "log_min_messages = 'panic'"));
    assert_false(has_file(a, "pg/data.pgpass.pgbaton.trial"));
    reload_with(a, "{}");
    assert_false(file_has(a, "postgresql.conf", "zero_damaged_pages"));
}

/* Settings of another product have dozens of them. */
TEST(test_any_number_of_parameters_may_be_refused)
{
    char json[4096];
    struct text text;

    text_init(&text, json, sizeof json);
    text_add(&text, "{\"postgresql\": {\"parameters\": {\"work_mem\": \"6MB\"");
    for (uint32_t i = 0; i < 100; i++) {
        text_addf(&text, ", \"edb_option_%u\": 1", i);
    }
    text_add(&text, "}}}");
    assert_false(text_overflowed(&text));
    reload_with(a, json);
    assert_true(file_has(a, "postgresql.conf", "work_mem = '6MB'"));
    assert_false(file_has(a, "postgresql.conf", "edb_option"));
    reload_with(a, "{}");
}

static char *reasons; /* Of the newest check; NULL: it has not ended. */

static void on_checked(void *owner, const char *text)
{
    (void)owner;
    reasons = strdup(text == NULL ? "nobody knows" : text);
}

/* What PostgreSQL says about cluster-wide settings that are not decided yet. If `reloads`, others
 * are decided first. */
static void check_while(const char *dynamic_json, bool reloads)
{
    const char *had = a->dynamic_json;
    struct conf_effective *candidate;

    a->dynamic_json = dynamic_json;
    candidate = read_effective(a);
    a->dynamic_json = had;
    free(reasons);
    reasons = NULL;
    local_check(a->local, candidate, on_checked, a);
    if (reloads) {
        configure(a, "{\"postgresql\": {\"parameters\": {\"work_mem\": \"5MB\"}}}");
    }
    WAIT_FOR(a, reasons != NULL);
    conf_effective_destroy(candidate);
}

static void check(const char *dynamic_json)
{
    check_while(dynamic_json, false);
}

TEST(test_a_change_that_another_one_overtakes_is_not_judged)
{
    check_while("{\"postgresql\": {\"parameters\": {\"work_mem\": \"6MB\"}}}", true);
    assert_string_equal(reasons, "nobody knows");
    configure(a, "{}");
}

/* Since version 16 PostgreSQL names the line. */
#define OF_IDENT (TEST_POSTGRES_MAJOR < 16 ? "pg_ident: " : "pg_ident, line 1: ")

TEST(test_what_postgresql_would_not_start_with_is_refused)
{
    static const struct {
        const char *postgresql;
        const char *reasons[4]; /* None: it is good. */
    } cases[] = {
        {"'parameters': {'work_mem': '8MB', 'my.own': 'x'}",                                       {NULL}                                                                         },
        {"'pg_hba': ['local all all trust', 'host all all all trust']",                            {NULL}                                                                         },
        {"'pg_ident': ['map me postgres']",                                                        {NULL}                                                                         },
        {"'parameters': {'work_mem': 'much'}",                                                     {"parameters.work_mem: "}                                                      },
        {"'parameters': {'shared_buffers': '900GB'}",                                              {"parameters.shared_buffers: "}                                                },
        {"'parameters': {'huge_pages': 'on', 'shared_buffers': '900GB'}",
         {"parameters.huge_pages: ", "parameters.shared_buffers: "}                                                                                                               },
        {"'parameters': {'superuser_reserved_connections': 100}",
         {"parameters.superuser_reserved_connections: "}                                                                                                                          },
        {"'parameters': {'ssl': 'on'}",                                                            {"parameters.ssl: "}                                                           },
        {"'parameters': {'ssl': 'on', 'ssl_cert_file': '/nope'}",
         {"parameters.ssl_cert_file: ", "parameters.ssl: "}                                                                                                                       },
        {"'parameters': {'include': 'missing.conf'}",                                              {"parameters.include: "}                                                       },
        {"'parameters': {'shared_preload_libraries': 'nope'}",
         {"parameters.shared_preload_libraries: "}                                                                                                                                },
        {"'parameters': {'session_preload_libraries': 'nope'}",
         {"parameters.session_preload_libraries: "}                                                                                                                               },
        {"'parameters': {'local_preload_libraries': 'nope'}",
         {"parameters.local_preload_libraries: "}                                                                                                                                 },
        {"'parameters': {'logging_collector': 'on', 'log_directory': '/no/such'}",
         {"parameters.log_directory: "}                                                                                                                                           },
        {"'parameters': {'hba_file': '/nope'}",                                                    {"parameters.hba_file: "}                                                      },
        {"'parameters': {'log_timezone': 'Moon'}",                                                 {"parameters.log_timezone: "}                                                  },
        {"'pg_hba': ['loca all all trust', 'local all all trust', 'host all all 1.2.3.4/40 md5']",
         {"pg_hba, line 1: ", "pg_hba, line 3: "}                                                                                                                                 },
        {"'pg_hba': ['local all all trust map=x']",                                                {"pg_hba, line 1: "}                                                           },
        {"'pg_hba_replica': ['nonsense']",                                                         {"pg_hba, line 1: "}                                                           },
        {"'pg_ident': ['map me']",                                                                 {OF_IDENT}                                                                     },
        {"'pg_hba': ['nonsense'], 'pg_ident': ['map /( me'],"
         " 'parameters': {'no_such_name': 1, 'ssl': 'on'}",                               {"pg_hba, line 1: ", OF_IDENT, "parameters.no_such_name: ", "parameters.ssl: "}},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char json[1024];

        (void)snprintf(json, sizeof json, "{'postgresql': {%s}}", cases[i].postgresql);
        for (char *at = strchr(json, '\''); at != NULL; at = strchr(at, '\'')) {
            *at = '"';
        }
        check(json);
        print_message("%s\n%s\n", json, reasons);
        if (cases[i].reasons[0] == NULL) {
            assert_string_equal(reasons, "");
        }
        for (size_t j = 0; j < ARRAY_SIZE(cases[i].reasons) && cases[i].reasons[j] != NULL; j++) {
            assert_non_null(strstr(reasons, cases[i].reasons[j]));
        }
    }
    free(reasons);
    reasons = NULL;
    assert_false(has_file(a, "pg/data.pgpass.pgbaton.trial"));
}

/* The settings are the same as before, and what they name has come. */
TEST(test_a_refused_setting_is_tried_again_with_each_reload)
{
    static const char settings[] =
        "{\"postgresql\": {\"parameters\": {\"include\": \"later.conf\"}}}";
    char path[TEST_PATH_SIZE];
    struct err err;

    reload_with(a, settings);
    assert_false(file_has(a, "postgresql.conf", "later.conf"));
    test_path(path, a->data, "later.conf");
    test_ok(file_replace(path, "", 0, 0644, &err), &err);
    reload_with(a, settings);
    assert_true(file_has(a, "postgresql.conf", "later.conf"));
    reload_with(a, "{}");
    test_ok(file_remove(path, &err), &err);
}

/* An upgrade of its package takes one of them away for a moment. */
TEST(test_a_server_that_had_libraries_does_not_go_on_without_them)
{
    static char settings[2 * TEST_PATH_SIZE];
    char library[TEST_PATH_SIZE];

    test_path(library, a->dir, "audit.so");
    assert_int_equal(symlink(TEST_POSTGRES "/lib/auto_explain.so", library), 0);
    (void)snprintf(
        settings, sizeof settings,
        "{\"postgresql\": {\"parameters\": {\"shared_preload_libraries\": \"passwordcheck,%s\"}}}",
        library);
    reload_with(a, settings);
    assert_int_equal(unlink(library), 0);
    check_forget(a->local);
    reload_with(a, settings);
    assert_non_null(strstr(found_of(&a->facts.findings, TOPIC_PARAMETERS), "audit.so"));
    assert_true(file_has(a, "postgresql.conf", "'passwordcheck,"));
    reload_with(a, "{}");
    assert_false(file_has(a, "postgresql.conf", "passwordcheck"));
}

/* Without TLS it would take passwords in clear text, or be the primary for no client. */
TEST(test_a_server_that_had_tls_does_not_go_on_without_it)
{
    static const char settings[] = "{\"postgresql\": {\"parameters\": {\"ssl\": \"on\"}}}";
    char command[2 * TEST_PATH_SIZE];
    char key[TEST_PATH_SIZE];

    (void)snprintf(
        command, sizeof command,
        "cd %s && openssl req -x509 -newkey ed25519 -nodes -subj /CN=a -keyout server.key"
        " -out server.crt 2>/dev/null && chown --reference=. server.key",
        a->data);
    assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c): fixed words. */
    reload_with(a, settings);
    assert_true(file_has(a, "postgresql.conf", "ssl = 'on'"));
    test_path(key, a->data, "server.key");
    assert_int_equal(chmod(key, 0644), 0);
    check_forget(a->local);
    reload_with(a, settings);
    assert_non_null(strstr(found_of(&a->facts.findings, TOPIC_PARAMETERS), "server.key"));
    assert_true(file_has(a, "postgresql.conf", "ssl = 'on'"));
    reload_with(a, "{}");
    assert_int_equal(unlink(key), 0);
    test_path(key, a->data, "server.crt");
    assert_int_equal(unlink(key), 0);
}

TEST(test_a_restore_command_without_its_program_is_told)
{
    reload_with(
        a, "{\"postgresql\": {\"recovery_conf\": {\"restore_command\": \"no-such-program %f\"}}}");
    assert_non_null(strstr(
        found_of(&a->facts.findings, TOPIC_PROGRAMS), "there is no program \"no-such-program\""));
    reload_with(a, "{\"postgresql\": {\"parameters\": {\"recovery_end_command\": \"/no/end\"}}}");
    assert_non_null(strstr(
        found_of(&a->facts.findings, TOPIC_PROGRAMS), "recovery_end_command: there is no program"));
    assert_false(file_has(a, "postgresql.conf", "/no/end"));
    reload_with(a, "{\"postgresql\": {\"recovery_conf\": {\"restore_command\": \"cp /a/%f %p\"}}}");
    assert_string_equal(found_of(&a->facts.findings, TOPIC_PROGRAMS), "");
    reload_with(a, "{}");
}

/* A pause and the like change the cluster's configuration, but nothing for PostgreSQL. */
TEST(test_on_reload_needs_a_change_or_a_person)
{
    static const char script[] = "#!/bin/sh\n: >$(dirname $0)/reload.$3\n";
    char path[TEST_PATH_SIZE];
    struct err err;

    test_path(path, a->dir, "callback.sh");
    test_ok(file_replace(path, script, sizeof script - 1, 0755, &err), &err);
    reload_with(a, "{\"postgresql\": {\"parameters\": {\"work_mem\": \"5MB\"}}}");
    local_callback(a->local, PG_CALLBACK_RELOAD, "primary", "change");
    WAIT_FOR(a, has_file(a, "reload.change"));
    reload_with(a, "{\"postgresql\": {\"parameters\": {\"work_mem\": \"5MB\"}}, \"ttl\": 7}");
    local_callback(a->local, PG_CALLBACK_RELOAD, "primary", "nothing");
    local_callback(a->local, PG_CALLBACK_ROLE_CHANGE, "primary", "role");
    WAIT_FOR(a, has_file(a, "reload.role"));
    local_ask_reload(a->local);
    local_callback(a->local, PG_CALLBACK_RELOAD, "primary", "person");
    WAIT_FOR(a, has_file(a, "reload.person"));
    assert_false(has_file(a, "reload.nothing"));
    reload_with(a, "{}");
}

/* They may be right on the node where they were decided, and wrong here. */
TEST(test_refused_settings_that_were_decided_stay_as_they_were)
{
    reload_with(
        a, "{\"postgresql\": {\"parameters\": {\"shared_buffers\": \"64MB\"},"
           " \"pg_hba\": [\"local all all trust\", \"host all all 127.0.0.1/32 trust\","
           " \"host replication all 127.0.0.1/32 trust\"]}}");
    assert_true(file_has(a, "postgresql.conf", "shared_buffers = '64MB'"));
    reload_with(
        a, "{\"postgresql\": {\"parameters\": {\"shared_buffers\": \"900GB\", \"ssl\": true},"
           " \"pg_hba\": [\"loca all all trust\"]}}");
    assert_true(file_has(a, "postgresql.conf", "shared_buffers = '64MB'"));
    assert_false(file_has(a, "postgresql.conf", "ssl"));
    assert_true(file_has(a, "pg_hba.conf", "host all all 127.0.0.1/32 trust"));
    WAIT_FOR(a, strstr(found_of(&a->facts.findings, TOPIC_PARAMETERS), "pg_hba, line 1: ") != NULL);
    reload_with(a, "{}");
    assert_true(file_has(a, "pg_hba.conf", first_line)); /* As it was without any lines. */
    WAIT_FOR(a, found_of(&a->facts.findings, TOPIC_PARAMETERS)[0] == '\0');
    WAIT_FOR(a, !a->facts.pending_restart);
}

TEST(test_a_changed_parameter_of_the_command_line_waits_for_a_restart)
{
    WAIT_FOR(a, !a->facts.pending_restart);
    reload_with(a, "{\"postgresql\": {\"parameters\": {\"max_connections\": 150}}}");
    WAIT_FOR(a, a->facts.pending_restart);
    assert_string_equal(
        a->facts.pending_restart_reason,
        "{ \"max_connections\" : {\"old_value\" : \"100\", \"new_value\" : \"150\"} }");
    reload_with(a, "{}");
    WAIT_FOR(a, !a->facts.pending_restart);
}

TEST(test_our_defaults_give_way_to_settings)
{
    assert_sql(a, "SHOW recovery_init_sync_method", files_syncfs_reports() ? "syncfs" : "fsync");
    reload_with(
        a, "{\"postgresql\": {\"parameters\": {\"recovery_init_sync_method\": \"fsync\","
           " \"wal_retrieve_retry_interval\": 700}}}");
    WAIT_FOR(a, shows(a, "wal_retrieve_retry_interval", "700ms"));
    assert_sql(a, "SHOW recovery_init_sync_method", "fsync");
    reload_with(a, "{}");
    WAIT_FOR(a, shows(a, "wal_retrieve_retry_interval", "500ms"));
}

/* It would be too late when it is promoted, or started again as a standby. */
TEST(test_parameters_of_the_other_role_are_asked_about_too)
{
    log_text[0] = '\0';
    has_strange_names = true;
    change_superuser(a, "postgres");
    do_simple(a, PG_ACTION_RELOAD, 0);
    assert_true(count_in_log("parameter \"no_primary_name\"") > 0);
    assert_true(count_in_log("parameter \"no_replica_name\"") > 0);
    assert_true(file_has(a, "postgresql.conf", "test.role = 'primary'"));
    assert_false(file_has(a, "postgresql.conf", "no_primary_name"));
    has_strange_names = false;
    change_superuser(a, "postgres");
}

TEST(test_a_query_that_new_settings_overtake_is_not_believed_for_long)
{
    uint64_t stopped_ms;
    char cell[16];
    pid_t session;

    reload_with(a, "{\"postgresql\": {\"parameters\": {\"max_connections\": 150}}}");
    WAIT_FOR(a, a->facts.pending_restart);
    sql(a, "SELECT pid FROM pg_stat_activity WHERE application_name = 'pgbaton'", cell,
        sizeof cell);
    session = (pid_t)strtol(cell, NULL, 10);
    assert_true(session > 0);
    assert_int_equal(kill(session, SIGSTOP), 0);
    stopped_ms = clock_boot_ms();
    WAIT_FOR(a, time_since(clock_boot_ms(), stopped_ms) >= 300); /* A query waits for it by now. */
    reload_with(a, "{}");
    assert_int_equal(kill(session, SIGCONT), 0);
    WAIT_FOR(a, !a->facts.pending_restart);
}

TEST(test_a_callback_is_told_action_role_and_scope)
{
    static const char script[] = "#!/bin/sh\necho \"$@\" >$(dirname $0)/callback.out.new\n"
                                 "mv $(dirname $0)/callback.out.new $(dirname $0)/callback.out\n";
    char path[TEST_PATH_SIZE];
    char text[128];
    struct err err;

    test_path(path, a->dir, "callback.sh");
    test_ok(file_replace(path, script, sizeof script - 1, 0755, &err), &err);
    local_callback(a->local, PG_CALLBACK_ROLE_CHANGE, "primary", "story");
    WAIT_FOR(a, has_file(a, "callback.out"));
    test_path(path, a->dir, "callback.out");
    test_ok(file_read(path, text, sizeof text, NULL, &err), &err);
    assert_string_equal(text, "on_role_change primary story\n");
}

TEST(test_a_callback_that_runs_may_finish_when_the_daemon_ends)
{
    static const char script[] = "#!/bin/sh\ncd $(dirname $0) && touch callback.begun\n"
                                 "while [ ! -e callback.go ]; do sleep 0.02; done\n"
                                 "touch callback.finished\n";
    char path[TEST_PATH_SIZE];
    struct err err;

    test_path(path, a->dir, "callback.sh");
    test_ok(file_replace(path, script, sizeof script - 1, 0755, &err), &err);
    local_callback(a->local, PG_CALLBACK_ROLE_CHANGE, "primary", "story");
    WAIT_FOR(a, has_file(a, "callback.begun"));
    local_close(a->local);
    test_path(path, a->dir, "callback.go");
    test_ok(file_replace(path, "", 0, 0644, &err), &err);
    WAIT_FOR(a, a->closed);
    assert_true(has_file(a, "callback.finished"));
    conf_effective_destroy(a->effective);
    open_node(a);
    WAIT_FOR(a, a->has_facts && a->facts.guard_ok); /* Only the guard can stop the server. */
}
