/*
 * Node b is cloned from node a in many ways, then starts and follows it. The cases are one story
 * and run in order.
 */
#include "tests/lib/local_lab.h"
#include "tests/lib/postgres.h"

#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "pgctl/datadir/files_left_sys.h"
#include "pgctl/datadir/files_sys.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/monitor/drift/locales_uv.h"
#include "tests/lib/found.h"

static void make_for_postgres(const char *name, char path[TEST_PATH_SIZE])
{
    const struct passwd *user = getpwnam("postgres");

    test_path(path, folder, name);
    assert_int_equal(mkdir(path, 0700), 0);
    if (geteuid() == 0) {
        assert_non_null(user);
        assert_int_equal(chown(path, user->pw_uid, user->pw_gid), 0);
    }
}

/* The folder for the copy has files of another version, and WAL goes to another disk. */
TEST(test_a_clone_keeps_its_places_and_what_others_have_there)
{
    char source[TEST_PATH_SIZE];
    char target[TEST_PATH_SIZE];
    char other[TEST_PATH_SIZE];
    char wal[TEST_PATH_SIZE];
    char text[4 * TEST_PATH_SIZE];

    make_for_postgres("source", source);
    make_for_postgres("target", target);
    make_for_postgres("target/PG_14_202107181", other);
    make_for_postgres("wal", wal);
    (void)snprintf(text, sizeof text, "CREATE TABLESPACE elsewhere LOCATION '%s'", source);
    sql(a, text, NULL, 0);
    sql(a, "CREATE TABLE far (n int) TABLESPACE elsewhere", NULL, 0);
    WAIT_FOR(a, file_exists(a->local->files.places_path));
    test_path(text, folder, "unmounted");
    assert_int_equal(rename(source, text), 0);
    WAIT_FOR(a, a->facts.unfit == PG_UNFIT_BROKEN);
    assert_int_equal(rename(text, source), 0);
    WAIT_FOR(a, a->facts.unfit == PG_FIT);
    (void)snprintf(
        text, sizeof text,
        "{\"postgresql\": {\"basebackup\": [{\"tablespace-mapping\": \"%s=%s\"},"
        " {\"waldir\": \"%s\"}]}}",
        source, target, wal);
    configure(b, text);
    WAIT_FOR(b, b->has_facts && b->facts.data == PG_DATA_EMPTY && b->facts.guard_ok);
    do_towards(b, PG_ACTION_CLONE, a);
    (void)snprintf(
        text, sizeof text,
        "{\"postgresql\": {\"basebackup\": [{\"tablespace-mapping\": \"%s=%s\"}]}}", source,
        target);
    configure(b, text);
    do_towards(b, PG_ACTION_CLONE, a); /* Where its WAL was, the directory itself says. */
    configure(b, "{}");
    assert_int_equal(b->facts.data, PG_DATA_VALID);
    assert_true(file_exists(other));
    test_path(other, wal, "archive_status");
    assert_true(file_exists(other));
    sql(a, "DROP TABLE far", NULL, 0);
    sql(a, "DROP TABLESPACE elsewhere", NULL, 0);
}

/* As on a scratch disk. */
TEST(test_a_source_may_lack_a_tablespace_in_which_this_node_has_no_tables)
{
    const struct pg_action clone = towards(PG_ACTION_CLONE, a);
    char source[TEST_PATH_SIZE];
    char target[TEST_PATH_SIZE];
    char table[TEST_PATH_SIZE];
    char text[4 * TEST_PATH_SIZE];
    struct err err;

    make_for_postgres("scratch-a", source);
    make_for_postgres("scratch-b", target);
    (void)snprintf(text, sizeof text, "CREATE TABLESPACE scratch LOCATION '%s'", source);
    sql(a, text, NULL, 0);
    sql(a, "CREATE TABLE last (n int) TABLESPACE scratch", NULL, 0);
    sql(a, "SELECT pg_relation_filepath('last')", table, sizeof table);
    (void)snprintf(
        text, sizeof text,
        "{\"postgresql\": {\"basebackup\": [{\"tablespace-mapping\": \"%s=%s\"}]}}", source,
        target);
    configure(b, text);
    do_towards(b, PG_ACTION_CLONE, a);
    sql(a, "DROP TABLE last", NULL, 0);
    sql(a, "CHECKPOINT", NULL, 0);
    test_ok(file_remove_tree(source, &err), &err);
    make_for_postgres("scratch-a", source);
    WAIT_FOR(a, a->facts.lacked_tablespaces > PG_LACKS_NONE);

    assert_int_equal(run_action(b, &clone), PG_RESULT_FAILED);
    assert_non_null(strstr(b->done.text, "the source is missing the files"));
    remove_file(b, table); /* This fails if the clone has removed it. */
    do_towards(b, PG_ACTION_CLONE, a);

    configure(b, "{}");
    sql(a, "DROP TABLESPACE scratch", NULL, 0);
    WAIT_FOR(a, a->facts.lacked_tablespaces == PG_LACKS_NONE);
}

/* As if its daemon was killed: a program that goes on writing would destroy the next clone. */
TEST(test_a_new_daemon_ends_the_clone_of_the_one_before)
{
    const struct pg_action clone = towards(PG_ACTION_CLONE, a);
    struct files files = b->local->files;
    char text[256 + TEST_PATH_SIZE];
    struct err err;

    /* A process shows no environment while it loads a program, so the child here loads none. */
    (void)snprintf(
        text, sizeof text,
        "{\"postgresql\": {\"create_replica_methods\": [\"backup\"], \"backup\": {\"command\":"
        " \"cd %s; mkfifo silent; read line <silent & : >cloning; wait; false\"}}}",
        b->dir);
    configure(b, text);
    local_start(b->local, &clone);
    WAIT_FOR(b, has_file(b, "cloning"));
    files.daemon_id++;
    test_ok(files_clean_up(&files, &err), &err);
    WAIT_FOR(b, b->done.id == clone.id);
    assert_string_equal(b->done.text, "clone failed: terminated by signal 9");
    configure(b, "{}");
}

TEST(test_a_clone_is_a_directory_of_its_own_with_the_same_wal)
{
    sql(a, "CREATE TABLE t (n int)", NULL, 0);
    do_towards(b, PG_ACTION_CLONE, a);
    assert_int_equal(b->facts.data, PG_DATA_VALID);
    assert_int_equal(b->facts.system_identifier, a->facts.system_identifier);
    assert_int_equal(b->facts.record.marker_epoch, 1);
    assert_int_not_equal(b->facts.record.data_dir_id, 0);
    assert_int_not_equal(b->facts.record.data_dir_id, a->facts.record.data_dir_id);
    assert_false(has_file(b, "raft/partial"));
}

/* Root's home is closed to it, and libpq fails if it may not look there for a certificate. */
TEST(test_programs_and_the_server_have_the_home_of_their_user)
{
    const struct passwd *user = getpwnam("postgres");
    char text[TEST_PATH_SIZE + 200];
    char path[TEST_PATH_SIZE];
    char home[TEST_PATH_SIZE];
    struct err err;

    assert_non_null(user);
    (void)snprintf(home, sizeof home, "%.200s\n", user->pw_dir);
    test_path(path, folder, "source/home");
    (void)snprintf(
        text, sizeof text,
        "{\"postgresql\": {\"create_replica_methods\": [\"backup\", \"basebackup\"],"
        " \"backup\": {\"no_params\": true, \"command\": \"echo $HOME > %s; false\"}}}",
        path);
    configure(b, text);
    do_towards(b, PG_ACTION_CLONE, a);
    configure(b, "{}");
    test_ok(file_read(path, text, sizeof text, NULL, &err), &err);
    assert_string_equal(text, home);
    (void)snprintf(
        text, sizeof text, "COPY (SELECT 1) TO PROGRAM 'cat >/dev/null; echo $HOME > %s'", path);
    sql(a, text, NULL, 0);
    test_ok(file_read(path, text, sizeof text, NULL, &err), &err);
    assert_string_equal(text, home);
}

TEST(test_a_clone_may_leave_out_the_methods_of_the_settings)
{
    struct pg_action action = towards(PG_ACTION_CLONE, a);
    char path[TEST_PATH_SIZE];
    char text[4 * TEST_PATH_SIZE];
    struct err err;

    test_path(path, folder, "source/connstring");
    (void)snprintf(
        text, sizeof text,
        "{\"postgresql\": {\"create_replica_methods\": [\"backup\"],"
        " \"backup\": {\"command\": \"f() { echo $4 > %s; false; }; f\"}}}",
        path);
    configure(b, text);
    assert_int_equal(run_action(b, &action), PG_RESULT_FAILED);
    test_ok(file_read(path, text, sizeof text, NULL, &err), &err);
    /* Scripts cut the host out of it, or give it to psql. */
    assert_non_null(strstr(text, "--connstring=user="));
    assert_non_null(strstr(text, " host=127.0.0.1 port="));
    assert_non_null(strstr(text, " dbname=postgres "));
    action = towards(PG_ACTION_CLONE, a);
    action.basebackup_only = true;
    expect_ok(b, &action);
    assert_int_equal(b->facts.data, PG_DATA_VALID);
    configure(b, "{}");
}

/* As pgBackRest is set up: the command finds the old files, and gets its own options only. */
TEST(test_a_method_may_keep_the_data_and_gives_way_if_it_fails)
{
    char path[TEST_PATH_SIZE];
    char text[4 * TEST_PATH_SIZE];
    struct err err;

    test_path(path, folder, "source/arguments");
    (void)snprintf(
        text, sizeof text,
        "{\"postgresql\": {\"create_replica_methods\": [\"backup\", \"basebackup\"],"
        " \"backup\": {\"keep_data\": true, \"no_params\": true, \"no_leader\": true,"
        " \"stanza\": \"main\", \"command\":"
        " \"f() { test -e %s/PG_VERSION && echo $* > %s; false; }; f\"}}}",
        b->data, path);
    configure(b, text);
    do_towards(b, PG_ACTION_CLONE, a);
    configure(b, "{}");
    test_ok(file_read(path, text, sizeof text, NULL, &err), &err);
    assert_string_equal(text, "--stanza=main\n");
}

/* The repository has the backup of another cluster, and the method succeeds. */
TEST(test_a_backup_of_another_cluster_gives_way_to_the_next_method)
{
    char text[4 * TEST_PATH_SIZE];

    (void)snprintf(
        text, sizeof text,
        "{\"postgresql\": {\"create_replica_methods\": [\"backup\", \"basebackup\"],"
        " \"backup\": {\"no_params\": true, \"command\":"
        " \"" TEST_POSTGRES "/bin/initdb -N -D %s\"}}}",
        b->data);
    configure(b, text);
    do_towards(b, PG_ACTION_CLONE, a);
    configure(b, "{}");
    assert_int_equal(b->facts.system_identifier, a->facts.system_identifier);
}

/* The cluster was begun anew at a point in time. Its first epoch has the number of an old one. */
TEST(test_a_backup_from_before_the_newest_epoch_does_not_claim_its_wal)
{
    struct pg_action action = towards(PG_ACTION_CLONE, a);
    char text[4 * TEST_PATH_SIZE];

    (void)snprintf(
        text, sizeof text,
        "{\"postgresql\": {\"create_replica_methods\": [\"backup\"], \"backup\": {\"no_params\":"
        " true, \"command\": \"cp -a %s.kept/. %s\"}}}",
        b->data, b->data);
    configure(b, text);
    (void)snprintf(text, sizeof text, "cp -a %s %s.kept", b->data, b->data);
    assert_int_equal(system(text), 0); /* NOLINT(cert-env33-c): fixed words. */
    expect_ok(b, &action);
    assert_int_equal(b->facts.record.marker_epoch, action.upstream.epoch);
    action = towards(PG_ACTION_CLONE, a);
    action.upstream.timeline++;
    expect_ok(b, &action);
    assert_int_equal(b->facts.record.marker_epoch, 0);
    configure(b, "{}");
    do_towards(b, PG_ACTION_CLONE, a);
}

TEST(test_a_clone_of_another_cluster_is_refused)
{
    struct pg_action action = towards(PG_ACTION_CLONE, a);

    action.system_identifier++;
    assert_int_equal(run_action(b, &action), PG_RESULT_REFUSED);
    assert_int_equal(b->facts.data, PG_DATA_VALID);
}

TEST(test_a_standby_starts_without_upstream)
{
    /* Less than its primary has would end replay: more is used, and a restart is pending. */
    configure(b, "{\"postgresql\": {\"parameters\": {\"max_connections\": 50}}}");
    do_simple(b, PG_ACTION_START_STANDBY, 0);
    WAIT_FOR(b, b->facts.run == PG_RUN_UP && b->facts.sql_ok);
    WAIT_FOR(b, b->facts.pending_restart);
    assert_non_null(strstr(b->facts.pending_restart_reason, "\"old_value\" : \"100\""));
    assert_non_null(strstr(b->facts.pending_restart_reason, "\"new_value\" : \"50\""));
    configure(b, "{}");
    assert_true(b->facts.in_recovery);
    assert_false(b->facts.conninfo_set);
    assert_false(b->facts.receiver_running);
    assert_int_equal(b->facts.guard_epoch, 0);
}

static void restart_under(struct node_under_test *node, const char *guard)
{
    text_copy_cut(node->local->guard_path, sizeof node->local->guard_path, guard);
    do_stop(node, PG_STOP_FAST);
    do_simple(node, PG_ACTION_START_STANDBY, 0);
    WAIT_FOR(node, node->facts.run == PG_RUN_UP && node->facts.sql_ok);
}

/* The guard outlives its daemon, and so an upgrade of its program. */
TEST(test_a_standby_starts_under_the_guard_that_is_installed)
{
    const uint32_t old = guard_pid(b);
    char path[TEST_PATH_SIZE];
    char command[3 * TEST_PATH_SIZE];

    restart_under(b, guard_program);
    assert_int_equal(guard_pid(b), old);
    test_path(path, b->dir, "pgbaton-guard");
    (void)snprintf(command, sizeof command, "cp %s %s", guard_program, path);
    assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c): fixed words. */
    restart_under(b, path);
    assert_int_not_equal(guard_pid(b), old);
    restart_under(b, guard_program);
}

TEST(test_a_standby_follows_by_reload)
{
    const uint64_t start_id = b->facts.start_id;

    do_towards(b, PG_ACTION_FOLLOW, a);
    sql(a, "INSERT INTO t VALUES (1)", NULL, 0);
    sql(a, "CREATE TABLE many AS SELECT generate_series(1, 50000) AS n", NULL, 0);
    WAIT_FOR(b, text_equal(b->facts.receiver_state, "streaming"));
    WAIT_FOR(a, sends_wal(a));
    assert_string_equal(a->facts.replicas[0].application_name, "b");
    assert_int_equal(b->facts.start_id, start_id);
    assert_int_equal(b->facts.record.follow_epoch, 1);
    assert_true(b->facts.conninfo_set);
    assert_sql(a, "SELECT active FROM pg_replication_slots WHERE slot_name = 'b'", "t");
    {
        const uint64_t lsn = sql_lsn(a, "SELECT pg_current_wal_lsn()");

        WAIT_FOR(b, b->facts.replayed_lsn >= lsn);
    }
    assert_sql(b, "SELECT count(*) FROM t", "1");
}

/* What is left of a connection whose other end is gone could else hold the slot for hours. */
TEST(test_the_primary_asks_in_seconds_whether_its_standby_is_there)
{
    /* The kernel's list: the other end's port, "established", and a keepalive timer ("02") that is
     * due in less than 0x10000 hundredths of a second; by default it is two hours. */
    WAIT_SQL(
        a,
        "SELECT pg_read_file('/proc/net/tcp') ~ (':' || upper(lpad(to_hex(client_port), 4, '0'))"
        " || ' 01 [0-9A-F]+:[0-9A-F]+ 02:0000') FROM pg_stat_replication",
        "t");
}

TEST(test_a_tenant_who_takes_all_locks_of_a_standby_is_thrown_out)
{
    const pid_t tenant = take_all_locks(b);
    int result = 0;

    /* All sessions look at this role again, and need a lock for that. The first ones may get it
     * while the tenant's statement ends. */
    WAIT_FOR(
        b,
        (sql(a, "ALTER ROLE postgres CONNECTION LIMIT 90", NULL, 0), has_ended(tenant, &result)));
    WAIT_FOR(b, b->facts.sql_ok);
    sql(a, "ALTER ROLE postgres CONNECTION LIMIT -1", NULL, 0);
}

TEST(test_another_clusters_primary_is_not_followed)
{
    struct pg_action action = towards(PG_ACTION_FOLLOW, a);

    action.system_identifier++;
    assert_int_equal(run_action(b, &action), PG_RESULT_REFUSED);
}

/* By itself the daemon looks only twice a minute. */
static void look_at_locales(struct node_under_test *node)
{
    static uint64_t query_ms;

    if (watch_is_up(node->local) && query_ms != node->local->query_ms) {
        query_ms = node->local->query_ms;
        locales_watch(node->local);
    }
}

TEST(test_a_locale_of_a_database_that_this_machine_lacks_is_told)
{
    sql(a, "UPDATE pg_database SET datctype = 'xx_YY.UTF-8' WHERE datname = 'template0'", NULL, 0);
    WAIT_FOR(b, (look_at_locales(b), found_of(&b->facts.findings, TOPIC_LOCALE)[0] != '\0'));
    assert_non_null(strstr(
        found_of(&b->facts.findings, TOPIC_LOCALE),
        "is missing its locale \"xx_YY.UTF-8\"; install"));
    sql(a, "UPDATE pg_database SET datctype = datcollate WHERE datname = 'template0'", NULL, 0);
    WAIT_FOR(b, (look_at_locales(b), found_of(&b->facts.findings, TOPIC_LOCALE)[0] == '\0'));
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
    sql(a, "CREATE ROLE tenant LOGIN PASSWORD 'secret'", NULL, 0);
}

STORY(set_up);
