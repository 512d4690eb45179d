/*
 * A new cluster that begins with a restored backup: recovered to its target, and not beyond it.
 */
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "conf/load_sys.h"
#include "pgctl/local/local_uv.h"
#include "pgctl/os/subprogram_sys.h"
#include "pgctl/record.h"
#include "tests/lib/postgres.h"
#include "tests/lib/query.h"
#include "tests/lib/test.h"

#define PATIENCE_MS 60000
#define LEASE_MS    UINT64_C(600000)

/* The server whose backup is restored, with its archive, and the backup. */
static struct postgres source;
static struct postgres backup;
static char archive[TEST_PATH_SIZE];

/* The node that restores it. */
static struct {
    char dir[TEST_PATH_SIZE];
    char data[TEST_PATH_SIZE];
    uint16_t port;
    uv_loop_t loop;
    uv_timer_t heartbeat; /* So that waiting looks at its deadline. */
    struct conf_file file;
    struct conf_effective *effective;
    struct local *local;
    const char *restore_command; /* Of replicas; NULL: none. */
    struct pg_facts facts;
    struct pg_action_done done;
    bool closed;
} node;

static void write_log(enum log_level level, const char *message)
{
    (void)fprintf(stderr, "%s: %s\n", log_level_name(level), message);
}

PRINTF(1, 2) static void shell(const char *format, ...)
{
    char command[TEST_PATH_SIZE * 3];
    va_list args;
    int length;

    va_start(args, format);
    length = vsnprintf(command, sizeof command, format, args);
    va_end(args);
    assert_true(length > 0 && (size_t)length < sizeof command);
    assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c): fixed words. */
}

static void make_backup(void)
{
    char line[TEST_PATH_SIZE + 64];
    char segment[64];

    log_set_sink(write_log);
    postgres_create(&source);
    test_path(archive, source.dir, "archive");
    shell("install -d -o postgres %s", archive);
    postgres_configure(&source, "archive_mode = on");
    (void)snprintf(line, sizeof line, "archive_command = 'cp %%p %.200s/%%f'", archive);
    postgres_configure(&source, line);
    postgres_start(&source, true);
    postgres_sql(&source, "CREATE TABLE t AS SELECT 1 AS i");
    postgres_clone(&backup, &source);
    shell("rm %s/standby.signal; : > %s/postgresql.auto.conf", backup.data, backup.data);
    shell("chmod 755 %s", backup.data); /* As many are. */
    postgres_sql(&source, "INSERT INTO t VALUES (2)");
    postgres_sql(&source, "SELECT pg_create_restore_point('target')");
    postgres_sql(&source, "INSERT INTO t VALUES (3)");
    query_run(source.port, "SELECT pg_walfile_name(pg_switch_wal())", segment, sizeof segment);
    shell("until test -e %s/%s; do sleep 0.1; done", archive, segment);
}

static void remove_backup(void)
{
    postgres_destroy(&backup);
    postgres_destroy(&source);
}

AROUND_ALL_TESTS(make_backup, remove_backup);

/* --- The node. --- */

static void on_facts(void *owner, const struct pg_facts *facts)
{
    (void)owner;
    node.facts = *facts;
}

static void on_done(void *owner, const struct pg_action_done *done)
{
    (void)owner;
    node.done = *done;
}

static void on_closed(void *owner)
{
    (void)owner;
    node.closed = true;
}

static void on_heartbeat(uv_timer_t *timer)
{
    (void)timer;
}

#define WAIT_FOR(condition)                                                        \
    do {                                                                           \
        const uint64_t until_ms = clock_boot_ms() + PATIENCE_MS;                   \
        while (!(condition)) {                                                     \
            if (clock_boot_ms() > until_ms) {                                      \
                fail_msg("waited in vain for %s: %s", #condition, node.done.text); \
            }                                                                      \
            (void)uv_run(&node.loop, UV_RUN_ONCE);                                 \
        }                                                                          \
    } while (0)

static void load_settings(void)
{
    static const char *const no_environment[] = {NULL};
    static struct problems problems;
    char path[TEST_PATH_SIZE];
    char text[4096];
    char recovery[TEST_PATH_SIZE + 64] = "";
    struct err err;
    int length;

    if (node.restore_command != NULL) {
        (void)snprintf(
            recovery, sizeof recovery, "  recovery_conf: {restore_command: '%.250s'}\n",
            node.restore_command);
    }
    length = snprintf(
        text, sizeof text,
        "scope: restored\n"
        "name: n1\n"
        "restapi: {listen: '127.0.0.1:18008', connect_address: '127.0.0.1:18008'}\n"
        "raft: {self_addr: '127.0.0.1:12380', data_dir: %s/raft, password: 8c2f51d07be94a36}\n"
        "bootstrap:\n"
        "  method: restore\n"
        "  restore:\n"
        "    command: cp -a %s/. %s\n"
        "    no_params: true\n"
        "    recovery_conf: {restore_command: 'cp %s/%%f %%p', recovery_target_name: target,"
        " recovery_target_timeline: latest}\n"
        "postgresql:\n"
        "  listen: 127.0.0.1:%u\n"
        "  connect_address: 127.0.0.1:%u\n"
        "  data_dir: %s\n"
        "  authentication:\n"
        "    superuser: {username: postgres, password: secret}\n"
        "    replication: {username: repl, password: secret}\n"
        "  parameters: {archive_mode: 'off', unix_socket_directories: '%s'}\n"
        "  create_replica_methods: [basebackup, restore]\n"
        "  restore: {command: 'cp -a %s/. %s', no_leader: true, no_params: true}\n"
        "%s",
        node.dir, backup.data, node.data, archive, (unsigned)node.port, (unsigned)node.port,
        node.data, node.dir, backup.data, node.data, recovery);

    assert_true(length > 0 && (size_t)length < sizeof text);
    test_path(path, node.dir, "pgbaton.yaml");
    test_ok(file_replace(path, text, (size_t)length, 0600, &err), &err);
    problems_init(&problems);
    if (conf_load(&node.file, path, no_environment, CONF_CHECK_START, &problems) != STATUS_OK) {
        fail_msg("%s", problems.items[0].text);
    }
    test_ok(
        conf_effective_create(&node.file.conf, "{}", 2, &problems, &node.effective, &err), &err);
}

static void open_node(void)
{
    static const struct local_events events = {
        .facts = on_facts, .done = on_done, .closed = on_closed};
    char guard[TEST_PATH_SIZE];
    struct err err;

    assert_non_null(getenv("PGBATON_BUILD"));
    (void)snprintf(guard, sizeof guard, "%s/pgbaton-guard", getenv("PGBATON_BUILD"));
    load_settings();
    test_ok(
        local_open(
            &node.local, &node.loop, &node.file.conf, node.effective, guard, &events, &node, &err),
        &err);
    local_watch_closely(node.local, true);
    WAIT_FOR(node.facts.guard_ok && node.facts.run == PG_RUN_STOPPED);
}

static void set_up(void)
{
    char raft[TEST_PATH_SIZE];
    struct err err;

    memset(&node, 0, sizeof node);
    assert_int_equal(uv_loop_init(&node.loop), 0);
    assert_int_equal(uv_timer_init(&node.loop, &node.heartbeat), 0);
    assert_int_equal(uv_timer_start(&node.heartbeat, on_heartbeat, 100, 100), 0);
    test_dir_make(node.dir);
    assert_int_equal(chmod(node.dir, 0777), 0); /* PostgreSQL's socket is there. */
    test_path(node.data, node.dir, "data");
    test_path(raft, node.dir, "raft");
    test_ok(file_make_dirs(raft, 0755, &err), &err);
    node.port = postgres_free_port();
}

static enum pg_result run_action(struct pg_action action)
{
    static uint64_t id;

    action.id = ++id;
    action.fence_at_ms = clock_boot_ms() + LEASE_MS - 1000;
    action.deadline_ms = clock_boot_ms() + LEASE_MS;
    local_start(node.local, &action);
    WAIT_FOR(node.done.id == action.id);
    return node.done.result;
}

static void do_action(struct pg_action action)
{
    if (run_action(action) != PG_RESULT_OK) {
        fail_msg("%s: %s", pg_action_name(action.kind), node.done.text);
    }
}

/* The guard outlives its daemon on purpose; its number is known to its socket. */
static void end_guard(void)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct ucred peer = {0};
    socklen_t size = sizeof peer;
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    (void)snprintf(address.sun_path, sizeof address.sun_path, "%.90s/raft/guard.sock", node.dir);
    if (connect(fd, (const struct sockaddr *)&address, sizeof address) == 0 &&
        getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.pid > 0) {
        (void)kill(peer.pid, SIGTERM);
    }
    (void)close(fd);
}

static void tear_down(void)
{
    do_action((struct pg_action){.kind = PG_ACTION_STOP, .stop = PG_STOP_KILL});
    end_guard();
    local_close(node.local);
    WAIT_FOR(node.closed);
    conf_effective_destroy(node.effective);
    conf_unload(&node.file);
    uv_close((uv_handle_t *)&node.heartbeat, NULL);
    (void)uv_run(&node.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&node.loop), 0);
    test_dir_remove(node.dir);
}

AROUND_EACH_TEST(set_up, tear_down);

static void assert_at_target(void)
{
    char cell[64];

    query_run(node.port, "SELECT string_agg(i::text, ' ' ORDER BY i) FROM t", cell, sizeof cell);
    assert_string_equal(cell, "1 2");
}

static bool has_file(const char *name)
{
    char path[TEST_PATH_SIZE];

    test_path(path, node.data, name);
    return file_exists(path);
}

/* --- Tests. --- */

TEST(test_a_method_of_the_settings_restores_a_backup_to_its_target)
{
    open_node();
    do_action((struct pg_action){.kind = PG_ACTION_INITDB});
    assert_true(node.facts.was_primary && node.facts.shut_down_cleanly);
    do_action((struct pg_action){.kind = PG_ACTION_START_PRIMARY, .epoch = 1});
    assert_int_equal(node.done.position.timeline, 2);
    do_action((struct pg_action){.kind = PG_ACTION_BOOTSTRAP_SQL});
    assert_at_target();
}

/* As pgBackRest leaves it: with recovery.signal, and the target in postgresql.auto.conf. The record
 * is that of the old cluster. */
TEST(test_a_backup_that_somebody_restored_is_recovered_to_its_target)
{
    char path[TEST_PATH_SIZE];
    char text[RECORD_TEXT_SIZE + TEST_PATH_SIZE];
    struct err err;

    shell("cp -a %s %s", backup.data, node.data);
    shell("cd %s; touch recovery.signal; chown postgres recovery.signal", node.data);
    /* Where the server was whose backup this is. */
    shell("echo \"data_directory = '%s'\" >> %s/postgresql.conf", source.data, node.data);
    (void)snprintf(
        text, sizeof text,
        "restore_command = 'cp %.200s/%%f \"%%p\"'\nrecovery_target_name = 'target'\n", archive);
    test_path(path, node.data, "postgresql.auto.conf");
    test_ok(file_replace(path, text, strlen(text), 0600, &err), &err);
    shell("chown postgres %s", path);
    test_path(path, node.data, RECORD_FILE_NAME);
    record_print(&(struct pg_record){.data_dir_id = 9, .marker_epoch = 5}, text);
    test_ok(file_replace(path, text, strlen(text), 0600, &err), &err);
    shell("chown postgres %s", path);
    open_node();
    WAIT_FOR(node.facts.data == PG_DATA_VALID && has_file("standby.signal"));
    do_action((struct pg_action){.kind = PG_ACTION_START_STANDBY, .recovers = true});
    WAIT_FOR(node.facts.run == PG_RUN_UP && node.facts.sql_ok);
    assert_true(node.facts.in_recovery);
    do_action((struct pg_action){.kind = PG_ACTION_PROMOTE, .epoch = 1});
    assert_true(node.done.position.timeline > 2); /* One from the recovery, one from this. */
    assert_at_target();
}

/* A process in the daemon's place, which starts the data directory and waits to be killed. */
static pid_t fork_daemon(void)
{
    const pid_t pid = fork();

    assert_true(pid != -1);
    if (pid == 0) {
        assert_int_equal(setenv("CMOCKA_TEST_ABORT", "1", 1), 0); /* It must run no other test. */
        assert_int_equal(uv_loop_fork(&node.loop), 0);
        open_node();
        WAIT_FOR(node.facts.data == PG_DATA_VALID);
        do_action((struct pg_action){.kind = PG_ACTION_START_STANDBY, .recovers = true});
        _exit(1);
    }
    return pid;
}

/* False if the server goes on. Then it is ended, so that a failed test leaves none behind. */
static bool await_end_of_server(void)
{
    const uint64_t until_ms = clock_boot_ms() + PATIENCE_MS;

    while (has_file("postmaster.pid") && clock_boot_ms() < until_ms) {
        (void)uv_run(&node.loop, UV_RUN_ONCE);
    }
    if (!has_file("postmaster.pid")) {
        return true;
    }
    shell("kill -QUIT $(head -n 1 %s/postmaster.pid)", node.data);
    return false;
}

/* The server promotes itself at its target, and no guard knows it. */
TEST(test_a_daemon_that_is_killed_during_the_recovery_leaves_no_server)
{
    bool has_ended;
    pid_t daemon;

    shell("cp -a %s %s", backup.data, node.data);
    shell(
        "cd %s; touch recovery.signal; chown postgres recovery.signal;"
        " echo \"restore_command = 'touch waits; while test -e gate; do sleep 0.1; done;"
        " cp %s/%%f %%p'\" >postgresql.auto.conf;"
        " echo \"recovery_target_name = 'target'\" >>postgresql.auto.conf; touch gate",
        node.data, archive);
    daemon = fork_daemon();
    WAIT_FOR(has_file("waits"));
    assert_int_equal(kill(daemon, SIGKILL), 0);
    assert_int_equal(waitpid(daemon, NULL, 0), daemon);
    assert_true(has_file("postmaster.pid"));
    shell("rm %s/gate", node.data);
    has_ended = await_end_of_server();
    open_node();
    assert_true(has_ended);
    assert_true(has_file("pg_wal/00000002.history")); /* It has come to its target. */
    WAIT_FOR(node.facts.data == PG_DATA_VALID && node.facts.shut_down_cleanly);
    do_action((struct pg_action){.kind = PG_ACTION_START_STANDBY});
    WAIT_FOR(node.facts.run == PG_RUN_UP && node.facts.sql_ok);
    assert_at_target();
}

/* Nothing but another copy helps, and its PostgreSQL accepts no connection that could tell. */
TEST(test_a_backup_that_lacks_removed_wal_says_so)
{
    struct pg_action follow = {.kind = PG_ACTION_FOLLOW};

    postgres_sql(&source, "CREATE ROLE repl LOGIN REPLICATION PASSWORD 'secret'");
    for (uint32_t i = 0; i < 4; i++) {
        postgres_sql(&source, "SELECT pg_logical_emit_message(false, 'test', 'more')");
        postgres_sql(&source, "SELECT pg_switch_wal()");
    }
    postgres_sql(&source, "CHECKPOINT");
    shell("cp -a %s %s; rm %s/pg_wal/0*", backup.data, node.data, node.data);
    open_node();
    WAIT_FOR(node.facts.data == PG_DATA_VALID);
    do_action((struct pg_action){.kind = PG_ACTION_START_STANDBY});
    follow.upstream =
        (struct pg_upstream){.node = 2, .port = source.port, .epoch = 1, .timeline = 1};
    text_copy_cut(follow.upstream.name, sizeof follow.upstream.name, "source");
    text_copy_cut(follow.upstream.host, sizeof follow.upstream.host, "127.0.0.1");
    do_action(follow);
    assert_int_equal(node.facts.run, PG_RUN_STARTING);
    WAIT_FOR(node.facts.wal_missing);
    assert_int_equal(node.facts.run, PG_RUN_STARTING);
}

/* --- Without a primary. --- */

static struct pg_action clone_alone(void)
{
    /* The grant that served last, and its first commit, which the backup has. */
    return (struct pg_action){
        .kind = PG_ACTION_CLONE,
        .upstream = {.epoch = 3, .timeline = 1, .marker_lsn = 1},
    };
}

/* Not only to the end of the backup, and not on a timeline of its own. */
TEST(test_a_replica_is_made_from_a_backup_and_the_archive)
{
    char command[TEST_PATH_SIZE + 16];
    char cell[64];

    (void)snprintf(command, sizeof command, "cp %s/%%f %%p", archive);
    node.restore_command = command;
    open_node();
    do_action(clone_alone());
    assert_int_equal(node.facts.data, PG_DATA_VALID);
    assert_false(node.facts.was_primary);
    assert_true(node.facts.record.restored);
    assert_int_equal(node.facts.record.marker_epoch, 3); /* It has the WAL of that grant. */
    do_action((struct pg_action){.kind = PG_ACTION_START_STANDBY});
    WAIT_FOR(node.facts.run == PG_RUN_UP && node.facts.sql_ok && node.facts.replay_idle);
    assert_true(node.facts.in_recovery);
    assert_int_equal(node.facts.position.timeline, 1);
    query_run(node.port, "SELECT string_agg(i::text, ' ' ORDER BY i) FROM t", cell, sizeof cell);
    assert_string_equal(cell, "1 2 3");
    do_action((struct pg_action){.kind = PG_ACTION_PROMOTE, .epoch = 4});
    assert_false(node.facts.record.restored);
}

/* Else the daemon would end because of the one, and wait for ever with the other. */
TEST(test_a_backup_that_cannot_be_used_is_not_taken_for_data)
{
    struct pg_action action = clone_alone();
    enum pg_result result;

    open_node();
    action.system_identifier = 1;
    assert_int_equal(run_action(action), PG_RESULT_FAILED);
    assert_non_null(strstr(node.done.text, "but the cluster has 1"));
    assert_int_equal(node.facts.data, PG_DATA_PARTIAL);
    /* Its WAL ends behind the record of the checkpoint, of which the label tells. */
    shell(
        "cd %s; cp -a pg_wal %s/kept; set -- $(sed -n 's/^CHECKPOINT LOCATION: "
        ".*\\(......\\)$/0x\\1/p'"
        " backup_label); head -c $(($1 + 120)) %s/kept/000000010000000000000002 >"
        " pg_wal/000000010000000000000002; truncate -s 16M pg_wal/000000010000000000000002",
        backup.data, node.dir, node.dir);
    action.system_identifier = 0;
    result = run_action(action);
    shell("cd %s; rm -r pg_wal; cp -a %s/kept pg_wal", backup.data, node.dir);
    assert_int_equal(result, PG_RESULT_FAILED);
    assert_non_null(strstr(node.done.text, "the backup needs WAL that the archive does not have"));
    assert_int_equal(node.facts.data, PG_DATA_PARTIAL);
}

int main(int argc, char *argv[])
{
    subprogram_run_if_named(argc, argv);
    return test_run_all();
}
