/*
 * Two nodes' PostgreSQL, driven through pgctl/local/local_uv.h: each with its own guard, data
 * directory and port, on loopback. The tests are one story and run in order.
 */
#include "pgctl/local/local_uv.h"

#include <inttypes.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/load_sys.h"
#include "pgctl/datadir/files_dir_sys.h"
#include "pgctl/datadir/files_left_sys.h"
#include "pgctl/datadir/files_sys.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/format/history.h"
#include "pgctl/format/tail.h"
#include "pgctl/format/wal.h"
#include "pgctl/local/check_uv.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/measure_uv.h"
#include "pgctl/local/monitor/checkpoint_uv.h"
#include "pgctl/local/monitor/edits_uv.h"
#include "pgctl/local/monitor/libraries_uv.h"
#include "pgctl/local/monitor/locales_uv.h"
#include "pgctl/local/monitor/missing_uv.h"
#include "pgctl/local/monitor/probe_uv.h"
#include "pgctl/local/monitor/rights_uv.h"
#include "pgctl/local/monitor/sync_uv.h"
#include "pgctl/local/monitor/unconfirmed_uv.h"
#include "pgctl/local/priority_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/local/watch_uv.h"
#include "pgctl/os/priority_sys.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/os/run_uv.h"
#include "pgctl/record.h"
#include "tests/lib/postgres.h"
#include "tests/lib/query.h"
#include "tests/lib/test.h"

#define PATIENCE_MS 60000
#define LEASE_MS    UINT64_C(1800000)
#define NODES       2

#define COUNT_OWN_SLEEPERS \
    "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND usename = user"

struct node_under_test {
    const char *dynamic_json;
    struct conf_effective *effective;
    char name[8];
    char dir[TEST_PATH_SIZE];
    char data[TEST_PATH_SIZE];
    uint16_t port;
    const char *superuser; /* Of the settings, when they are read next. */
    struct conf_file file;
    struct local *local;
    struct pg_facts facts;
    bool has_facts;
    bool was_gone; /* Since a test has set this to false. */
    bool closed;
    uint32_t sent_bytes; /* Of its newest message to another daemon. */
    uint32_t done_count;
    struct pg_action_done done;      /* The newest. */
    struct pg_action_done cancelled; /* The newest that was cancelled. */
};

static uv_loop_t loop;
static char folder[TEST_PATH_SIZE];
static struct node_under_test nodes[NODES];
static struct node_under_test *const a = &nodes[0];
static struct node_under_test *const b = &nodes[1];
static uint64_t next_id = 1;
static char guard_program[TEST_PATH_SIZE];
static uv_timer_t heartbeat; /* So that waiting looks at its deadline. */

/* --- Log lines. --- */

static char log_text[65536];
static uint32_t refused_renewals;

static void keep_log(enum log_level level, const char *message)
{
    const size_t used = strlen(log_text);

    (void)fprintf(stderr, "%s: %s\n", log_level_name(level), message);
    (void)snprintf(&log_text[used], sizeof log_text - used, "%s\n", message);
    if (strstr(message, "the guard refused \"renew\"") != NULL) {
        refused_renewals++;
    }
}

static int count_in_log(const char *words)
{
    int count = 0;

    for (const char *at = strstr(log_text, words); at != NULL; at = strstr(at + 1, words)) {
        count++;
    }
    return count;
}

/* --- Events and waiting. --- */

static void on_facts(void *owner, const struct pg_facts *facts)
{
    struct node_under_test *node = owner;

    node->facts = *facts;
    node->has_facts = true;
    node->was_gone = node->was_gone || facts->run == PG_RUN_STOPPED;
}

static void on_done(void *owner, const struct pg_action_done *done)
{
    struct node_under_test *node = owner;

    if (done->result == PG_RESULT_CANCELLED) {
        node->cancelled = *done;
        return;
    }
    node->done = *done;
    node->done_count++;
}

static void on_closed(void *owner)
{
    struct node_under_test *node = owner;

    node->closed = true;
    node->local = NULL;
}

static void on_send(void *owner, uint64_t peer, const uint8_t *bytes, uint32_t size)
{
    struct node_under_test *node = owner;

    (void)peer;
    (void)bytes;
    node->sent_bytes = size;
}

static const struct local_events events = {
    .facts = on_facts, .done = on_done, .send = on_send, .closed = on_closed};

static void on_heartbeat(uv_timer_t *timer)
{
    (void)timer;
}

#define WAIT_FOR(node, condition)                                                                 \
    do {                                                                                          \
        const uint64_t until_ms = clock_boot_ms() + PATIENCE_MS;                                  \
        while (!(condition)) {                                                                    \
            if (clock_boot_ms() > until_ms) {                                                     \
                fail_msg(                                                                         \
                    "%s: waited in vain for %s; run=%s data=%s done=\"%s\"", (node)->name,        \
                    #condition, pg_run_name((node)->facts.run), pg_data_name((node)->facts.data), \
                    (node)->done.text);                                                           \
            }                                                                                     \
            (void)uv_run(&loop, UV_RUN_ONCE);                                                     \
        }                                                                                         \
    } while (0)

/* --- Actions. --- */

static struct pg_action new_action(enum pg_action_kind kind)
{
    return (struct pg_action){
        .kind = kind,
        .id = next_id++,
        .fence_at_ms = clock_boot_ms() + LEASE_MS - 1000,
        .deadline_ms = clock_boot_ms() + LEASE_MS,
    };
}

static enum pg_result run_action(struct node_under_test *node, const struct pg_action *action)
{
    const uint64_t began_ms = clock_boot_ms();

    local_start(node->local, action);
    WAIT_FOR(node, node->done.id == action->id);
    print_message(
        "    %s: %s %s after %" PRIu64 " ms %s\n", node->name, pg_action_name(action->kind),
        pg_result_name(node->done.result), clock_boot_ms() - began_ms, node->done.text);
    assert_int_equal(node->done.kind, action->kind);
    return node->done.result;
}

static void expect_ok(struct node_under_test *node, const struct pg_action *action)
{
    if (run_action(node, action) != PG_RESULT_OK) {
        fail_msg("%s: %s: %s", node->name, pg_action_name(action->kind), node->done.text);
    }
}

static void do_simple(struct node_under_test *node, enum pg_action_kind kind, uint64_t epoch)
{
    struct pg_action action = new_action(kind);

    action.epoch = epoch;
    expect_ok(node, &action);
}

static void do_stop(struct node_under_test *node, enum pg_stop stop)
{
    struct pg_action action = new_action(PG_ACTION_STOP);

    action.stop = stop;
    expect_ok(node, &action);
}

static struct pg_action towards(enum pg_action_kind kind, const struct node_under_test *source)
{
    struct pg_action action = new_action(kind);

    action.system_identifier = source->facts.system_identifier;
    action.upstream = (struct pg_upstream){
        .node = 1,
        .port = source->port,
        .epoch = source->facts.start_epoch,
        .timeline = source->facts.position.timeline,
        .marker_lsn = source->facts.marker_lsn,
    };
    text_copy_cut(action.upstream.name, sizeof action.upstream.name, source->name);
    text_copy_cut(action.upstream.host, sizeof action.upstream.host, "127.0.0.1");
    return action;
}

static void do_towards(
    struct node_under_test *node, enum pg_action_kind kind, const struct node_under_test *source)
{
    const struct pg_action action = towards(kind, source);

    expect_ok(node, &action);
}

/* --- SQL from outside. --- */

static void sql(const struct node_under_test *node, const char *query, char *cell, size_t cell_size)
{
    query_run(node->port, query, cell, cell_size);
}

static void assert_sql(const struct node_under_test *node, const char *query, const char *expected)
{
    char cell[128];

    sql(node, query, cell, sizeof cell);
    assert_string_equal(cell, expected);
}

static bool shows(const struct node_under_test *node, const char *setting, const char *value)
{
    char query[128];
    char cell[128];

    (void)snprintf(query, sizeof query, "SHOW %s", setting);
    sql(node, query, cell, sizeof cell);
    return text_equal(cell, value);
}

#define WAIT_SQL(node, query, expected)                                                       \
    do {                                                                                      \
        char found[64] = "";                                                                  \
        WAIT_FOR(node, (sql(node, query, found, sizeof found), text_equal(found, expected))); \
    } while (0)

static uint64_t sql_lsn(const struct node_under_test *node, const char *query)
{
    char cell[64];
    uint64_t lsn = 0;

    sql(node, query, cell, sizeof cell);
    assert_true(pg_lsn_parse(cell, &lsn));
    return lsn;
}

/* --- Set-up. --- */

static bool has_strange_names;
static const char *first_line = "host replication repl 127.0.0.1/32 trust"; /* Of pg_hba.conf. */

static void write_settings(const struct node_under_test *node, const char *path, bool refuses)
{
    char text[4096];
    struct err err;
    const int length = snprintf(
        text, sizeof text,
        "scope: story\n"
        "name: %s\n"
        "restapi: {listen: '127.0.0.1:18008', connect_address: '127.0.0.1:18008'}\n"
        "raft: {self_addr: '127.0.0.1:12380', data_dir: %s/raft, password: 8c2f51d07be94a36}\n"
        "bootstrap:\n"
        "  initdb: [{encoding: UTF8}, data-checksums, {auth: trust}]\n"
        "  pg_hba: ['%s']\n"
        "  users: {app: {password: 'it''s', options: [login, createdb, in role staff, "
        "\"valid until '2099-01-01'\"]}, staff: {options: [nologin, admin repl]}, "
        "repl: {password: another, options: [createrole]}}\n"
        "  post_bootstrap: 'echo > %s/post_bootstrap; test'\n"
        "postgresql:\n"
        "  listen: 127.0.0.1:%u\n"
        "  connect_address: 127.0.0.1:%u\n"
        "  data_dir: %s\n"
        "%s%s/bin\n" /* Without it the programs are found. */
        "  use_pg_rewind: true\n"
        "  pre_promote: %s\n"
        "  before_stop: 'test ! -x %s/before_stop.sh || exec %s/before_stop.sh'\n"
        "  callbacks: {on_role_change: &script '%s/callback.sh', on_reload: *script}\n"
        "  authentication:\n"
        "    superuser: {username: %s, password: secret}\n"
        "    replication: {username: repl, password: secret, sslpassword: phrase}\n"
        "  parameters_primary: {test.role: primary%s}\n"
        "  parameters_replica: {test.role: replica%s}\n"
        /* So that nobody but the tests writes WAL. */
        "  parameters: {unix_socket_directories: '%s', max_wal_size: 128MB, autovacuum: false}\n",
        node->name, node->dir, first_line, node->dir, (unsigned)node->port, (unsigned)node->port,
        node->data, node == a ? "  bin_dir: " : "  # ", node->dir, refuses ? "'false'" : "'true'",
        node->dir, node->dir, node->dir, node->superuser,
        has_strange_names ? ", no_primary_name: 1" : "",
        has_strange_names ? ", no_replica_name: 1" : "", node == b ? node->dir : "");

    assert_true(length > 0 && (size_t)length < sizeof text);
    test_ok(file_replace(path, text, (size_t)length, 0600, &err), &err);
}

static void load_settings(struct node_under_test *node, bool refuses)
{
    static const char *const no_environment[] = {NULL};
    static struct problems problems;
    char path[TEST_PATH_SIZE];

    test_path(path, node->dir, "pgbaton.yaml");
    write_settings(node, path, refuses);
    problems_init(&problems);
    if (conf_load(&node->file, path, no_environment, CONF_CHECK_START, &problems) != STATUS_OK) {
        fail_msg("%s", problems.items[0].text);
    }
}

/* The other node's slot, as the daemon would ask for it. */
static void set_slots(struct node_under_test *node)
{
    struct pg_slots slots = {.count = 1};

    pg_slot_name(node == a ? "b" : "a", slots.items[0].name, PG_NAME_SIZE);
    local_set_slots(node->local, &slots);
}

/* Reads the cluster-wide settings as they are now, with the node's own. */
static struct conf_effective *read_effective(struct node_under_test *node)
{
    static struct problems problems;
    struct conf_effective *effective;
    struct err err;

    problems_init(&problems);
    test_ok(
        conf_effective_create(
            &node->file.conf, node->dynamic_json, strlen(node->dynamic_json), &problems, &effective,
            &err),
        &err);
    return effective;
}

/* The node's own settings may be new. */
static void reload_settings(struct node_under_test *node)
{
    struct conf_effective *old = node->effective;

    node->effective = read_effective(node);
    local_configure(node->local, &node->file.conf, node->effective);
    conf_effective_destroy(old);
}

/* The session reads the new files before it answers a query that was sent before them. */
static void change_superuser(struct node_under_test *node, const char *name)
{
    conf_unload(&node->file);
    node->superuser = name;
    load_settings(node, false);
    reload_settings(node);
}

/* `dynamic_json` is a constant. */
static void configure(struct node_under_test *node, const char *dynamic_json)
{
    node->dynamic_json = dynamic_json;
    reload_settings(node);
}

static void open_node(struct node_under_test *node)
{
    struct err err;

    node->has_facts = false;
    node->closed = false;
    node->dynamic_json = "{}";
    node->effective = read_effective(node);
    test_ok(
        local_open(
            &node->local, &loop, &node->file.conf, node->effective, guard_program, &events, node,
            &err),
        &err);
    local_watch_closely(node->local, true);
    set_slots(node);
}

static void close_node(struct node_under_test *node)
{
    local_close(node->local);
    WAIT_FOR(node, node->closed);
    conf_effective_destroy(node->effective);
}

/* A link, so that a test can take them away. */
static void install_programs(const struct node_under_test *node)
{
    char path[TEST_PATH_SIZE];

    test_path(path, node->dir, "bin");
    assert_int_equal(symlink("/usr/lib/postgresql/15/bin", path), 0);
}

static void remove_programs(const struct node_under_test *node)
{
    char path[TEST_PATH_SIZE];

    test_path(path, node->dir, "bin");
    assert_int_equal(unlink(path), 0);
}

static void make_node(struct node_under_test *node, const char *name)
{
    char raft[TEST_PATH_SIZE];
    struct err err;

    text_copy_cut(node->name, sizeof node->name, name);
    test_path(node->dir, folder, name);
    test_path(node->data, node->dir, "pg/data");
    test_path(raft, node->dir, "raft");
    test_ok(file_make_dirs(raft, 0755, &err), &err);
    assert_int_equal(chmod(node->dir, 0777), 0); /* For scripts, which PostgreSQL's user runs. */
    node->port = postgres_free_port();
    node->superuser = "postgres";
    install_programs(node);
    load_settings(node, false);
    open_node(node);
}

static int set_up(void **state)
{
    const char *build = getenv("PGBATON_BUILD");

    (void)state;
    assert_non_null(build);
    (void)snprintf(guard_program, sizeof guard_program, "%s/pgbaton-guard", build);
    assert_true(file_exists(guard_program));
    log_set_sink(keep_log);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_timer_init(&loop, &heartbeat), 0);
    assert_int_equal(uv_timer_start(&heartbeat, on_heartbeat, 100, 100), 0);
    test_dir_make(folder);
    assert_int_equal(chmod(folder, 0755), 0);
    make_node(a, "a");
    make_node(b, "b");
    return 0;
}

/* The guard outlives its daemon on purpose; its number is known to its socket. */
static void signal_guard(const struct node_under_test *node, int signal_number)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct ucred peer = {0};
    socklen_t size = sizeof peer;
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    (void)snprintf(address.sun_path, sizeof address.sun_path, "%.90s/raft/guard.sock", node->dir);
    if (connect(fd, (const struct sockaddr *)&address, sizeof address) == 0 &&
        getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.pid > 0) {
        (void)kill(peer.pid, signal_number);
    }
    (void)close(fd);
}

static void end_guard(const struct node_under_test *node)
{
    signal_guard(node, SIGTERM);
}

static int tear_down(void **state)
{
    (void)state;
    for (size_t i = 0; i < NODES; i++) {
        struct node_under_test *node = &nodes[i];
        struct pg_action stop = new_action(PG_ACTION_STOP);

        stop.stop = PG_STOP_KILL;
        if (node->local != NULL) {
            local_start(node->local, &stop);
            WAIT_FOR(node, node->done.id == stop.id);
            end_guard(node);
            close_node(node);
        }
        conf_unload(&node->file);
    }
    uv_close((uv_handle_t *)&heartbeat, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    test_dir_remove(folder);
    return 0;
}

static bool has_file(const struct node_under_test *node, const char *name)
{
    char path[TEST_PATH_SIZE];
    struct stat info;

    test_path(path, node->dir, name);
    return lstat(path, &info) == 0; /* A link counts, wherever it leads. */
}

static bool file_has(const struct node_under_test *node, const char *name, const char *words)
{
    char path[TEST_PATH_SIZE];
    char *text = NULL;
    struct err err;
    bool found;

    test_path(path, node->data, name);
    test_ok(file_read_alloc(path, 1 << 20, &text, NULL, &err), &err);
    found = strstr(text, words) != NULL;
    free(text);
    return found;
}

static int pg_ctl(const struct node_under_test *node, const char *what)
{
    char command[TEST_PATH_SIZE * 3];

    (void)snprintf(
        command, sizeof command,
        "setpriv --reuid postgres --regid postgres --clear-groups"
        " /usr/lib/postgresql/15/bin/pg_ctl -s -w -D %s %s",
        node->data, what);
    return system(command); /* NOLINT(cert-env33-c): fixed words. */
}

static void start_by_hand(struct node_under_test *node)
{
    WAIT_FOR(node, !file_has(node, "postgresql.auto.conf", "wal_level"));
    assert_int_equal(pg_ctl(node, "start"), 0);
}

/* 0 where its file is not there, or not yet. */
static pid_t postmaster(const struct node_under_test *node)
{
    char path[TEST_PATH_SIZE];
    char text[512];
    struct err err;

    test_path(path, node->data, "postmaster.pid");
    return file_read(path, text, sizeof text, NULL, &err) == STATUS_OK
               ? (pid_t)strtol(text, NULL, 10)
               : 0;
}

static pid_t child(const struct node_under_test *node, const char *kind)
{
    const pid_t pid = proc_find_child(postmaster(node), kind, NULL);

    assert_true(pid > 0);
    return pid;
}

/* The files are for the role that the server has. */
static void reload_for_role(struct node_under_test *node, const char *role)
{
    char line[64];

    do_simple(node, PG_ACTION_RELOAD, 0);
    (void)snprintf(line, sizeof line, "test.role = '%s'", role);
    assert_true(file_has(node, "postgresql.conf", line));
}

/* --- The story. --- */

/* A server that has just gone has the number 0, which to kill() is the daemon and its group. */
static void test_who_is_not_there_is_not_signalled(void **state)
{
    (void)state;
    assert_false(proc_signal(0, 0));
    assert_false(proc_signal(-1, 0));
    assert_true(proc_signal(getpid(), 0));
}

static void test_an_empty_directory_is_seen_as_empty(void **state)
{
    (void)state;
    WAIT_FOR(a, a->has_facts && a->facts.guard_ok && a->facts.run == PG_RUN_STOPPED);
    WAIT_FOR(a, a->facts.data == PG_DATA_EMPTY);
    assert_int_equal(a->facts.system_identifier, 0);
    assert_int_equal(a->facts.record.data_dir_id, 0);
    assert_false(a->facts.crashed);
}

static void test_nothing_can_be_started_in_an_empty_directory(void **state)
{
    const struct pg_action action = new_action(PG_ACTION_START_STANDBY);

    (void)state;
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    assert_string_equal(a->done.text, "the data directory is empty: nothing to start");
}

static void test_a_failed_initdb_leaves_no_password_behind(void **state)
{
    const struct pg_action action = new_action(PG_ACTION_INITDB);
    const struct node **options = &a->file.conf.bootstrap.initdb;
    const struct node *right = *options;
    struct node *wrong = tree_list(&a->file.tree);

    (void)state;
    tree_append(wrong, tree_string(&a->file.tree, "no-such-option"));
    *options = wrong;
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    assert_non_null(strstr(a->done.text, "making the data directory failed"));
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
static void test_a_new_cluster_is_not_made_with_wrong_access_lines(void **state)
{
    const struct pg_action action = new_action(PG_ACTION_INITDB);
    const char *right = first_line;

    (void)state;
    change_first_line("hots replication repl 127.0.0.1/32 trust");
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    assert_non_null(strstr(a->done.text, "would not start: invalid connection type \"hots\""));
    WAIT_FOR(a, a->facts.data == PG_DATA_PARTIAL);
    change_first_line(right);
}

static void test_initdb_makes_a_directory_with_a_record(void **state)
{
    (void)state;
    /* As a settings file for another version has it. */
    configure(
        a, "{\"postgresql\": {\"parameters\": {\"wal_keep_segments\": 8, \"no_such_name\": 1,"
           " \"checkpoint_timeout\": 15}, \"pg_hba\": [\"host all scram-sha-256\"]}}");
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

/* main() has set it: the daemon's own locale is that of a cluster that is given none. */
static void test_a_new_cluster_sorts_as_the_environment_says(void **state)
{
    (void)state;
    assert_sql(a, "SELECT datcollate FROM pg_database WHERE datname = 'postgres'", "C.UTF-8");
    assert_sql(a, "SELECT datctype FROM pg_database WHERE datname = 'template1'", "C.UTF-8");
}

/* Of 1 GB they would end every server that reads them. */
static void test_not_everybody_may_write_messages_into_the_wal_of_a_new_cluster(void **state)
{
    static const char *const databases[] = {"postgres", "template1", "copy"};
    char cell[8];

    (void)state;
    sql(a, "CREATE DATABASE copy TEMPLATE template0", NULL, 0);
    for (size_t i = 0; i < ARRAY_SIZE(databases); i++) {
        query_run_in(
            databases[i], a->port,
            "SELECT bool_or(has_function_privilege('public', oid, 'execute'))"
            " FROM pg_proc WHERE proname = 'pg_logical_emit_message'",
            cell, sizeof cell);
        assert_string_equal(cell, "f");
    }
    sql(a, "DROP DATABASE copy", NULL, 0);
}

static void test_that_everybody_may_write_such_messages_is_told(void **state)
{
    (void)state;
    sql(a, "GRANT EXECUTE ON FUNCTION pg_logical_emit_message(boolean, text, text) TO PUBLIC", NULL,
        0);
    log_text[0] = '\0';
    a->local->rights->checked = false;
    sql(a,
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'pgbaton'",
        NULL, 0);
    WAIT_FOR(a, count_in_log("everybody who may log in can end all servers") == 1);
    sql(a, "REVOKE EXECUTE ON FUNCTION pg_logical_emit_message(boolean, text, text) FROM PUBLIC",
        NULL, 0);
}

static void test_a_second_initdb_is_refused(void **state)
{
    const struct pg_action action = new_action(PG_ACTION_INITDB);

    (void)state;
    assert_int_equal(run_action(a, &action), PG_RESULT_REFUSED);
    assert_int_equal(a->facts.data, PG_DATA_VALID);
}

/* The settings name a role that is not there at first, as after a restored backup. */
static void test_a_writable_start_ends_with_the_marker(void **state)
{
    struct pg_action start = new_action(PG_ACTION_START_PRIMARY);

    (void)state;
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

static void test_bootstrap_makes_roles_and_runs_the_command(void **state)
{
    (void)state;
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

static void reload_with(struct node_under_test *node, const char *dynamic_json)
{
    configure(node, dynamic_json);
    do_simple(node, PG_ACTION_RELOAD, 0);
}

#define EVERYBODY                                                                          \
    "{\"postgresql\": {\"pg_hba\": [\"local all all trust\", \"host all all all trust\", " \
    "\"host replication all all trust\"]}}"

/* With a standby that is not there every write would hang. */
static void test_alter_system_does_not_override_the_daemon(void **state)
{
    (void)state;
    sql(a, "ALTER SYSTEM SET synchronous_standby_names = '*'", NULL, 0);
    sql(a, "ALTER SYSTEM SET hba_file = '/nowhere'", NULL, 0);
    reload_with(a, "{\"postgresql\": {\"parameters\": {\"data_directory\": \"/nowhere\"}}}");
    assert_false(file_has(a, "postgresql.auto.conf", "synchronous_standby_names"));
    assert_false(file_has(a, "postgresql.auto.conf", "hba_file"));
    assert_false(file_has(a, "postgresql.conf", "/nowhere"));
    assert_sql(a, "SHOW synchronous_standby_names", "");
    reload_with(a, "{}");
}

/* A file of this name would promote a standby past the guard, as soon as anybody makes it. */
static void test_alter_system_gives_no_server_a_trigger_file(void **state)
{
    (void)state;
    sql(a, "ALTER SYSTEM SET work_mem = '5MB'", NULL, 0);
    sql(a, "ALTER SYSTEM SET promote_trigger_file = '/tmp/x'", NULL, 0);
    sql(a, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(a, shows(a, "work_mem", "5MB"));
    assert_sql(a, "SHOW promote_trigger_file", "");
    sql(a, "ALTER SYSTEM RESET ALL", NULL, 0);
    reload_with(a, "{}");
}

static void test_parameters_that_postgresql_refuses_are_left_out(void **state)
{
    (void)state;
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
static void test_any_number_of_parameters_may_be_refused(void **state)
{
    char json[4096];
    struct text text;

    (void)state;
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

static void test_a_change_that_another_one_overtakes_is_not_judged(void **state)
{
    (void)state;
    check_while("{\"postgresql\": {\"parameters\": {\"work_mem\": \"6MB\"}}}", true);
    assert_string_equal(reasons, "nobody knows");
    configure(a, "{}");
}

static void test_what_postgresql_would_not_start_with_is_refused(void **state)
{
    static const struct {
        const char *postgresql;
        const char *reasons[4]; /* None: it is good. */
    } cases[] = {
        {"'parameters': {'work_mem': '8MB', 'my.own': 'x'}",                                       {NULL}                                                                             },
        {"'pg_hba': ['local all all trust', 'host all all all trust']",                            {NULL}                                                                             },
        {"'pg_ident': ['map me postgres']",                                                        {NULL}                                                                             },
        {"'parameters': {'work_mem': 'much'}",                                                     {"parameters.work_mem: "}                                                          },
        {"'parameters': {'shared_buffers': '900GB'}",                                              {"parameters.shared_buffers: "}                                                    },
        {"'parameters': {'huge_pages': 'on', 'shared_buffers': '900GB'}",
         {"parameters.huge_pages: ", "parameters.shared_buffers: "}                                                                                                                   },
        {"'parameters': {'superuser_reserved_connections': 100}",
         {"parameters.superuser_reserved_connections: "}                                                                                                                              },
        {"'parameters': {'ssl': 'on'}",                                                            {"parameters.ssl: "}                                                               },
        {"'parameters': {'ssl': 'on', 'ssl_cert_file': '/nope'}",
         {"parameters.ssl_cert_file: ", "parameters.ssl: "}                                                                                                                           },
        {"'parameters': {'include': 'missing.conf'}",                                              {"parameters.include: "}                                                           },
        {"'parameters': {'shared_preload_libraries': 'nope'}",
         {"parameters.shared_preload_libraries: "}                                                                                                                                    },
        {"'parameters': {'session_preload_libraries': 'nope'}",
         {"parameters.session_preload_libraries: "}                                                                                                                                   },
        {"'parameters': {'local_preload_libraries': 'nope'}",
         {"parameters.local_preload_libraries: "}                                                                                                                                     },
        {"'parameters': {'logging_collector': 'on', 'log_directory': '/no/such'}",
         {"parameters.log_directory: "}                                                                                                                                               },
        {"'parameters': {'hba_file': '/nope'}",                                                    {"parameters.hba_file: "}                                                          },
        {"'parameters': {'log_timezone': 'Moon'}",                                                 {"parameters.log_timezone: "}                                                      },
        {"'pg_hba': ['loca all all trust', 'local all all trust', 'host all all 1.2.3.4/40 md5']",
         {"pg_hba, line 1: ", "pg_hba, line 3: "}                                                                                                                                     },
        {"'pg_hba': ['local all all trust map=x']",                                                {"pg_hba, line 1: "}                                                               },
        {"'pg_hba_replica': ['nonsense']",                                                         {"pg_hba, line 1: "}                                                               },
        {"'pg_ident': ['map me']",                                                                 {"pg_ident: "}                                                                     },
        {"'pg_hba': ['nonsense'], 'pg_ident': ['map /( me'],"
         " 'parameters': {'no_such_name': 1, 'ssl': 'on'}",                               {"pg_hba, line 1: ", "pg_ident: ", "parameters.no_such_name: ", "parameters.ssl: "}},
    };

    (void)state;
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
static void test_a_refused_setting_is_tried_again_with_each_reload(void **state)
{
    static const char settings[] =
        "{\"postgresql\": {\"parameters\": {\"include\": \"later.conf\"}}}";
    char path[TEST_PATH_SIZE];
    struct err err;

    (void)state;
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
static void test_a_server_that_had_libraries_does_not_go_on_without_them(void **state)
{
    static char settings[2 * TEST_PATH_SIZE];
    char library[TEST_PATH_SIZE];

    (void)state;
    test_path(library, a->dir, "audit.so");
    assert_int_equal(symlink("/usr/lib/postgresql/15/lib/auto_explain.so", library), 0);
    (void)snprintf(
        settings, sizeof settings,
        "{\"postgresql\": {\"parameters\": {\"shared_preload_libraries\": \"passwordcheck,%s\"}}}",
        library);
    reload_with(a, settings);
    assert_int_equal(unlink(library), 0);
    check_forget(a->local);
    reload_with(a, settings);
    assert_non_null(strstr(a->facts.problems[PG_PROBLEM_SETTINGS], "audit.so"));
    assert_true(file_has(a, "postgresql.conf", "'passwordcheck,"));
    reload_with(a, "{}");
    assert_false(file_has(a, "postgresql.conf", "passwordcheck"));
}

/* Without TLS it would take passwords in clear text, or be the primary for no client. */
static void test_a_server_that_had_tls_does_not_go_on_without_it(void **state)
{
    static const char settings[] = "{\"postgresql\": {\"parameters\": {\"ssl\": \"on\"}}}";
    char command[2 * TEST_PATH_SIZE];
    char key[TEST_PATH_SIZE];

    (void)state;
    (void)snprintf(
        command, sizeof command,
        "cd %s && openssl req -x509 -newkey ed25519 -nodes -subj /CN=a -keyout server.key"
        " -out server.crt 2>/dev/null && chown --reference=. server.key",
        a->data);
    assert_int_equal(system(command), 0);
    reload_with(a, settings);
    assert_true(file_has(a, "postgresql.conf", "ssl = 'on'"));
    test_path(key, a->data, "server.key");
    assert_int_equal(chmod(key, 0644), 0);
    check_forget(a->local);
    reload_with(a, settings);
    assert_non_null(strstr(a->facts.problems[PG_PROBLEM_SETTINGS], "server.key"));
    assert_true(file_has(a, "postgresql.conf", "ssl = 'on'"));
    reload_with(a, "{}");
    assert_int_equal(unlink(key), 0);
    test_path(key, a->data, "server.crt");
    assert_int_equal(unlink(key), 0);
}

static void test_a_restore_command_without_its_program_is_told(void **state)
{
    (void)state;
    reload_with(
        a, "{\"postgresql\": {\"recovery_conf\": {\"restore_command\": \"no-such-program %f\"}}}");
    assert_non_null(
        strstr(a->facts.problems[PG_PROBLEM_PROGRAM], "there is no program \"no-such-program\""));
    reload_with(a, "{\"postgresql\": {\"parameters\": {\"recovery_end_command\": \"/no/end\"}}}");
    assert_non_null(
        strstr(a->facts.problems[PG_PROBLEM_PROGRAM], "recovery_end_command: there is no program"));
    assert_false(file_has(a, "postgresql.conf", "/no/end"));
    reload_with(a, "{\"postgresql\": {\"recovery_conf\": {\"restore_command\": \"cp /a/%f %p\"}}}");
    assert_string_equal(a->facts.problems[PG_PROBLEM_PROGRAM], "");
    reload_with(a, "{}");
}

/* They may be right on the node where they were decided, and wrong here. */
static void test_refused_settings_that_were_decided_stay_as_they_were(void **state)
{
    (void)state;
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
    WAIT_FOR(a, strstr(a->facts.problems[PG_PROBLEM_SETTINGS], "pg_hba, line 1: ") != NULL);
    reload_with(a, "{}");
    assert_true(file_has(a, "pg_hba.conf", first_line)); /* As it was without any lines. */
    WAIT_FOR(a, a->facts.problems[PG_PROBLEM_SETTINGS][0] == '\0');
    WAIT_FOR(a, !a->facts.pending_restart);
}

static void test_a_changed_parameter_of_the_command_line_waits_for_a_restart(void **state)
{
    (void)state;
    WAIT_FOR(a, !a->facts.pending_restart);
    reload_with(a, "{\"postgresql\": {\"parameters\": {\"max_connections\": 150}}}");
    WAIT_FOR(a, a->facts.pending_restart);
    assert_string_equal(
        a->facts.pending_restart_reason,
        "{ \"max_connections\" : {\"old_value\" : \"100\", \"new_value\" : \"150\"} }");
    reload_with(a, "{}");
    WAIT_FOR(a, !a->facts.pending_restart);
}

static void test_our_defaults_give_way_to_settings(void **state)
{
    (void)state;
    assert_sql(a, "SHOW recovery_init_sync_method", files_syncfs_reports() ? "syncfs" : "fsync");
    reload_with(
        a, "{\"postgresql\": {\"parameters\": {\"recovery_init_sync_method\": \"fsync\","
           " \"wal_retrieve_retry_interval\": 700}}}");
    WAIT_FOR(a, shows(a, "wal_retrieve_retry_interval", "700ms"));
    assert_sql(a, "SHOW recovery_init_sync_method", "fsync");
    reload_with(a, "{}");
    WAIT_FOR(a, shows(a, "wal_retrieve_retry_interval", "500ms"));
}

/* It lives, and time alone changes nothing: what does is seen within a second or two. */
static void test_a_refused_connection_is_tried_again_in_peace(void **state)
{
    /* As the server says it: others that try to log in have words of their own. */
    static const char refusal[] = "FATAL:  28000: role \"postgres\" is not permitted";
    uint64_t tried_ms;
    bool in_production;
    int refusals;
    int ends;

    (void)state;
    sql(a, "CREATE ROLE boss SUPERUSER LOGIN", NULL, 0);
    log_text[0] = '\0';
    sql(a,
        "ALTER ROLE postgres NOLOGIN;"
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
        " WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()",
        NULL, 0);
    WAIT_FOR(a, count_in_log(refusal) == 1);
    tried_ms = a->local->watcher->tried_ms;
    assert_false(a->facts.sql_ok);
    assert_int_equal(a->facts.run, PG_RUN_UP);
    WAIT_FOR(a, a->facts.in_production);
    change_superuser(a, "boss");
    WAIT_FOR(a, a->facts.sql_ok);
    in_production = a->facts.in_production;
    tried_ms = a->local->watcher->tried_ms - tried_ms;
    /* Not the connection that was begun while the others were ended. */
    refusals = count_in_log(refusal);
    ends = count_in_log("the state of PostgreSQL is known again");
    query_run_as("boss", a->port, "ALTER ROLE postgres LOGIN", NULL, 0);
    change_superuser(a, "postgres");
    assert_false(in_production);
    assert_true(tried_ms >= LOCAL_TICK_MS);
    assert_int_equal(refusals, 1);
    assert_in_range(ends, 1, 2); /* The session may have been ended in the middle of a query. */
}

/* Our own session is open, and notices nothing of all this. */
static void test_a_server_that_serves_nobody_is_found(void **state)
{
    const pid_t pid = postmaster(a);
    char base[TEST_PATH_SIZE];
    char away[TEST_PATH_SIZE];

    (void)state;
    test_path(base, a->data, "base");
    test_path(away, a->data, "away");
    assert_int_equal(rename(base, away), 0);
    WAIT_FOR(a, a->facts.unfit == PG_UNFIT_BROKEN);
    assert_non_null(strstr(a->facts.why_unfit, "\"base\""));
    assert_true(a->facts.sql_ok);
    assert_int_equal(rename(away, base), 0);
    WAIT_FOR(a, a->facts.unfit == PG_FIT);

    sql(a, "ALTER ROLE postgres NOLOGIN", NULL, 0);
    assert_int_equal(kill(pid, SIGSTOP), 0);
    WAIT_FOR(a, a->facts.unfit == PG_UNFIT_SILENT);
    assert_int_equal(kill(pid, SIGCONT), 0);
    WAIT_FOR(a, a->facts.unfit == PG_FIT);
    /* Said before a restart or a switchover fails because of it. */
    WAIT_FOR(
        a, strstr(a->facts.problems[PG_PROBLEM_LOGIN], "\"postgres\" is not permitted to log in") !=
               NULL);
    assert_true(a->facts.sql_ok);
    query_run_as("boss", a->port, "ALTER ROLE postgres LOGIN", NULL, 0);
    WAIT_FOR(a, a->facts.problems[PG_PROBLEM_LOGIN][0] == '\0');
}

static bool has_ended(pid_t child, int *result)
{
    return waitpid(child, result, WNOHANG) == child;
}

static void wait_for_status_queries(const struct node_under_test *node, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t query_ms = node->local->query_ms;

        WAIT_FOR(node, node->local->query_ms != query_ms);
    }
}

/* An open transaction leaves such WAL, too. But then the WAL writer takes it in the end. */
static void test_wal_that_nobody_tries_to_flush_says_nothing_about_the_disk(void **state)
{
    char pid[16];

    (void)state;
    sql(a, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'", pid, sizeof pid);
    WAIT_SQL(
        a, "SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'walwriter'",
        "WalWriterMain");
    assert_int_equal(kill((pid_t)atoi(pid), SIGSTOP), 0);
    sql(a, "SET synchronous_commit = off; SELECT pg_logical_emit_message(true, 'test', 'late')",
        NULL, 0);
    WAIT_FOR(a, a->local->up.memory.wal_waits);
    wait_for_status_queries(a, 1);
    assert_int_equal(kill((pid_t)atoi(pid), SIGCONT), 0);
    assert_int_equal(a->facts.wal_stood_ms, 0);
}

/* With commit_delay a session sleeps most of the time, and keeps all others from the disk. */
static void test_wal_that_stands_still_is_noticed(void **state)
{
    static const char commits[] =
        "DO $$ BEGIN SET commit_siblings = 0; SET commit_delay = 100000; FOR i IN 1..6000 LOOP"
        " PERFORM pg_logical_emit_message(true, 'test', 'slow'); COMMIT; END LOOP; END $$";
    const pid_t clients[] = {
        query_start("postgres", a->port, commits), query_start("postgres", a->port, commits)};
    char pid[16] = "";
    int result = 0;

    (void)state;
    WAIT_SQL(a, "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'DO $$ BEGIN SET%'", "2");
    /* The daemon makes no log-in, as if all connections were in use. */
    WAIT_FOR(a, a->local->probe->sql == NULL);
    a->local->probe->ended_ms = clock_boot_ms() + PATIENCE_MS;
    for (uint32_t tries = 0; tries < 20 && a->facts.wal_stood_ms == 0; tries++) {
        sql(a,
            "SELECT pid FROM pg_stat_activity WHERE query LIKE 'DO $$ BEGIN SET%'"
            " ORDER BY wait_event IS NOT DISTINCT FROM 'WALWrite' LIMIT 1",
            pid, sizeof pid);
        assert_int_equal(kill((pid_t)atoi(pid), SIGSTOP), 0);
        wait_for_status_queries(a, 3);
        if (a->facts.wal_stood_ms == 0) {
            assert_int_equal(kill((pid_t)atoi(pid), SIGCONT), 0);
        }
    }
    assert_int_not_equal(a->facts.wal_stood_ms, 0);
    WAIT_FOR(a, a->facts.unfit == PG_UNFIT_SILENT);
    assert_string_equal(a->facts.why_unfit, "no WAL gets to its disk");
    assert_int_equal(kill((pid_t)atoi(pid), SIGCONT), 0);
    WAIT_FOR(a, a->facts.wal_stood_ms == 0 && a->facts.unfit == PG_FIT);
    a->local->probe->ended_ms = 0;
    sql(a,
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
        " WHERE query LIKE 'DO $$ BEGIN SET%'",
        NULL, 0);
    WAIT_FOR(a, has_ended(clients[0], &result));
    WAIT_FOR(a, has_ended(clients[1], &result));
}

/* Every user may wait for such a lock, and who logs in waits behind him. */
static void assert_that_waiting_for_it_is_ended(const char *table)
{
    char read[100];
    char wait[100];
    pid_t reader;
    pid_t waiter;
    pid_t other;
    int result = 0;

    (void)snprintf(read, sizeof read, "TABLE %s; SELECT pg_sleep(600)", table);
    (void)snprintf(
        wait, sizeof wait, "CREATE RULE r AS ON SELECT TO pg_catalog.%s DO NOTHING", table);
    reader = query_start("tenant", a->port, read);
    WAIT_SQL(a, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'", "1");
    waiter = query_start("tenant", a->port, wait);
    WAIT_FOR(a, a->local->up.memory.lock_waits);
    other = query_start("postgres", a->port, "SELECT 1");
    WAIT_FOR(a, has_ended(other, &result));
    assert_int_equal(result, 0);
    WAIT_FOR(a, has_ended(waiter, &result));
    assert_int_not_equal(result, 0);
    sql(a, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'tenant'", NULL,
        0);
    WAIT_FOR(a, has_ended(reader, &result));
}

static void test_a_tenant_who_waits_for_the_catalogue_keeps_nobody_from_logging_in(void **state)
{
    (void)state;
    sql(a, "CREATE ROLE tenant LOGIN PASSWORD 'secret'", NULL, 0);
    assert_that_waiting_for_it_is_ended("pg_database");
    assert_that_waiting_for_it_is_ended("pg_db_role_setting"); /* The daemon reads this one. */
}

static bool can_log_in(const struct node_under_test *node)
{
    const pid_t child = query_start("postgres", node->port, "SELECT 1");
    int result = 0;

    assert_int_equal(waitpid(child, &result, 0), child);
    return result == 0;
}

/* The daemon may have thrown him out before anybody else noticed him. */
static void keep_tenant(const struct node_under_test *node, pid_t *tenant)
{
    int result = 0;

    if (*tenant == 0 || has_ended(*tenant, &result)) {
        *tenant = query_start(
            "tenant", node->port,
            "DO $$ DECLARE i int := 0; BEGIN FOR tries IN 1..60000 LOOP"
            " BEGIN LOOP i := i + 1; PERFORM pg_advisory_lock(i); END LOOP;"
            " EXCEPTION WHEN out_of_memory THEN PERFORM pg_sleep(0.01); END; END LOOP; END $$");
    }
}

/* Returns the client, whose session keeps them, and takes those that others give back. */
static pid_t take_all_locks(const struct node_under_test *node)
{
    pid_t tenant = 0;

    WAIT_FOR(node, (keep_tenant(node, &tenant), !can_log_in(node)));
    return tenant;
}

static pid_t start_tenant_with_lock(const struct node_under_test *node, const char *then)
{
    char text[300];

    (void)snprintf(
        text, sizeof text,
        "CREATE OR REPLACE FUNCTION lock_it() RETURNS void SECURITY DEFINER LANGUAGE plpgsql"
        " AS $$ BEGIN LOCK TABLE pg_database; %s; END $$",
        then);
    sql(node, text, NULL, 0);
    return query_start("tenant", node->port, "SELECT lock_it()");
}

/* As VACUUM FULL does, for which the catalogue here is too small. */
static void test_a_long_lock_on_the_catalogue_ends_before_the_server_is_killed_for_it(void **state)
{
    pid_t locker;
    int result = 0;

    (void)state;
    locker = start_tenant_with_lock(a, "PERFORM pg_sleep(600)");
    /* The next log-in is due at once, until one does not come back. */
    WAIT_FOR(a, (a->local->probe->ended_ms = 0, a->local->probe->is_blocked));
    assert_int_equal(a->facts.unfit, PG_FIT);
    WAIT_FOR(a, has_ended(locker, &result));
    assert_int_not_equal(result, 0);
    WAIT_FOR(a, !a->local->probe->is_blocked);
}

static void test_a_tenant_who_takes_all_locks_is_thrown_out(void **state)
{
    pid_t tenant = take_all_locks(a);
    int result = 0;

    (void)state;
    /* The next log-in of the daemon is due at once, until one fails. */
    WAIT_FOR(
        a, a->facts.unfit == PG_UNFIT_BROKEN ||
               (keep_tenant(a, &tenant), a->local->probe->ended_ms = 0, false));
    WAIT_FOR(a, has_ended(tenant, &result));
    WAIT_FOR(a, a->facts.unfit == PG_FIT);
    assert_sql(a, "SELECT 1", "1");
}

static void test_so_is_a_worker_that_has_many_for_him(void **state)
{
    pid_t owner;
    pid_t tenant;
    int result = 0;

    (void)state;
    sql(a,
        "CREATE FUNCTION hoard() RETURNS void PARALLEL SAFE LANGUAGE plpgsql AS $$ BEGIN"
        " PERFORM pg_advisory_lock(-i) FROM generate_series(1, 8000) AS i;"
        " PERFORM pg_sleep(600); END $$",
        NULL, 0);
    owner = query_start(
        "tenant", a->port,
        "SELECT set_config(name, 'on', false) FROM pg_settings"
        " WHERE name IN ('force_parallel_mode', 'debug_parallel_query'); SELECT hoard()");
    WAIT_SQL(
        a, "SELECT backend_type FROM pg_stat_activity WHERE wait_event = 'PgSleep'",
        "parallel worker");
    tenant = take_all_locks(a);
    WAIT_FOR(
        a, has_ended(owner, &result) ||
               (keep_tenant(a, &tenant), a->local->probe->ended_ms = 0, false));
    WAIT_FOR(a, has_ended(tenant, &result) || (a->local->probe->ended_ms = 0, false));
    WAIT_FOR(a, a->facts.unfit == PG_FIT);
}

/* It would be too late when it is promoted, or started again as a standby. */
static void test_parameters_of_the_other_role_are_asked_about_too(void **state)
{
    (void)state;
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

static void test_a_query_that_new_settings_overtake_is_not_believed_for_long(void **state)
{
    uint64_t stopped_ms;
    char cell[16];
    pid_t session;

    (void)state;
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
static void test_a_clone_keeps_its_places_and_what_others_have_there(void **state)
{
    char source[TEST_PATH_SIZE];
    char target[TEST_PATH_SIZE];
    char other[TEST_PATH_SIZE];
    char wal[TEST_PATH_SIZE];
    char text[4 * TEST_PATH_SIZE];

    (void)state;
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

/* As if its daemon was killed: a program that goes on writing would destroy the next clone. */
static void test_a_new_daemon_ends_the_clone_of_the_one_before(void **state)
{
    const struct pg_action clone = towards(PG_ACTION_CLONE, a);
    struct files files = b->local->files;
    char text[256 + TEST_PATH_SIZE];
    struct err err;

    (void)state;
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
    assert_string_equal(b->done.text, "clone failed: ended by signal 9");
    configure(b, "{}");
}

static void test_a_clone_is_a_directory_of_its_own_with_the_same_wal(void **state)
{
    (void)state;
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
static void test_programs_and_the_server_have_the_home_of_their_user(void **state)
{
    const struct passwd *user = getpwnam("postgres");
    char text[TEST_PATH_SIZE + 200];
    char path[TEST_PATH_SIZE];
    char home[TEST_PATH_SIZE];
    struct err err;

    (void)state;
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

static void test_a_clone_may_leave_out_the_methods_of_the_settings(void **state)
{
    struct pg_action action = towards(PG_ACTION_CLONE, a);
    char path[TEST_PATH_SIZE];
    char text[4 * TEST_PATH_SIZE];
    struct err err;

    (void)state;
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
static void test_a_method_may_keep_the_data_and_gives_way_if_it_fails(void **state)
{
    char path[TEST_PATH_SIZE];
    char text[4 * TEST_PATH_SIZE];
    struct err err;

    (void)state;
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
static void test_a_backup_of_another_cluster_gives_way_to_the_next_method(void **state)
{
    char text[4 * TEST_PATH_SIZE];

    (void)state;
    (void)snprintf(
        text, sizeof text,
        "{\"postgresql\": {\"create_replica_methods\": [\"backup\", \"basebackup\"],"
        " \"backup\": {\"no_params\": true, \"command\":"
        " \"/usr/lib/postgresql/15/bin/initdb -N -D %s\"}}}",
        b->data);
    configure(b, text);
    do_towards(b, PG_ACTION_CLONE, a);
    configure(b, "{}");
    assert_int_equal(b->facts.system_identifier, a->facts.system_identifier);
}

/* The cluster was begun anew at a point in time. Its first epoch has the number of an old one. */
static void test_a_backup_from_before_the_newest_epoch_does_not_claim_its_wal(void **state)
{
    struct pg_action action = towards(PG_ACTION_CLONE, a);
    char text[4 * TEST_PATH_SIZE];

    (void)state;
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

static void test_a_clone_of_another_cluster_is_refused(void **state)
{
    struct pg_action action = towards(PG_ACTION_CLONE, a);

    (void)state;
    action.system_identifier++;
    assert_int_equal(run_action(b, &action), PG_RESULT_REFUSED);
    assert_int_equal(b->facts.data, PG_DATA_VALID);
}

static void test_a_standby_starts_without_upstream(void **state)
{
    (void)state;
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

static uint32_t guard_pid(const struct node_under_test *node)
{
    return node->local->status.guard_pid;
}

static void restart_under(struct node_under_test *node, const char *guard)
{
    text_copy_cut(node->local->guard_path, sizeof node->local->guard_path, guard);
    do_stop(node, PG_STOP_FAST);
    do_simple(node, PG_ACTION_START_STANDBY, 0);
    WAIT_FOR(node, node->facts.run == PG_RUN_UP && node->facts.sql_ok);
}

/* The guard outlives its daemon, and so an upgrade of its program. */
static void test_a_standby_starts_under_the_guard_that_is_installed(void **state)
{
    const uint32_t old = guard_pid(b);
    char path[TEST_PATH_SIZE];
    char command[3 * TEST_PATH_SIZE];

    (void)state;
    restart_under(b, guard_program);
    assert_int_equal(guard_pid(b), old);
    test_path(path, b->dir, "pgbaton-guard");
    (void)snprintf(command, sizeof command, "cp %s %s", guard_program, path);
    assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c): fixed words. */
    restart_under(b, path);
    assert_int_not_equal(guard_pid(b), old);
    restart_under(b, guard_program);
}

static void test_a_standby_follows_by_reload(void **state)
{
    const uint64_t start_id = b->facts.start_id;

    (void)state;
    do_towards(b, PG_ACTION_FOLLOW, a);
    sql(a, "INSERT INTO t VALUES (1)", NULL, 0);
    sql(a, "CREATE TABLE many AS SELECT generate_series(1, 50000) AS n", NULL, 0);
    WAIT_FOR(b, text_equal(b->facts.receiver_state, "streaming"));
    WAIT_FOR(a, a->facts.replica_count == 1);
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
static void test_the_primary_asks_in_seconds_whether_its_standby_is_there(void **state)
{
    (void)state;
    /* The kernel's list: the other end's port, "established", and a keepalive timer ("02") that is
     * due in less than 0x10000 hundredths of a second; by default it is two hours. */
    WAIT_SQL(
        a,
        "SELECT pg_read_file('/proc/net/tcp') ~ (':' || upper(lpad(to_hex(client_port), 4, '0'))"
        " || ' 01 [0-9A-F]+:[0-9A-F]+ 02:0000') FROM pg_stat_replication",
        "t");
}

static void test_a_tenant_who_takes_all_locks_of_a_standby_is_thrown_out(void **state)
{
    const pid_t tenant = take_all_locks(b);
    int result = 0;

    (void)state;
    /* All sessions look at this role again, and need a lock for that. The first ones may get it
     * while the tenant's statement ends. */
    WAIT_FOR(
        b,
        (sql(a, "ALTER ROLE postgres CONNECTION LIMIT 90", NULL, 0), has_ended(tenant, &result)));
    WAIT_FOR(b, b->facts.sql_ok);
    sql(a, "ALTER ROLE postgres CONNECTION LIMIT -1", NULL, 0);
}

static void test_another_clusters_primary_is_not_followed(void **state)
{
    struct pg_action action = towards(PG_ACTION_FOLLOW, a);

    (void)state;
    action.system_identifier++;
    assert_int_equal(run_action(b, &action), PG_RESULT_REFUSED);
}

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
static void set_sync(struct node_under_test *node, struct pg_sync sync, const char *names)
{
    sync.id = node->local->sync.id + 1;
    local_set_sync(node->local, &sync);
    WAIT_FOR(node, node->facts.sync_id == sync.id);
    assert_sql(node, "SHOW synchronous_standby_names", names);
}

static void test_commits_wait_for_the_standby_that_is_named(void **state)
{
    (void)state;
    set_sync(b, (struct pg_sync){.holds = true}, "\"not_primary\"");
    set_sync(a, (struct pg_sync){.wanted = 1, .count = 1, .standbys = {{.name = "b"}}}, "\"b\"");
    assert_true(a->facts.sync_lsn > a->facts.marker_lsn);
    WAIT_SQL(a, "SELECT sync_state FROM pg_stat_replication", "sync");
    sql(a, "SET synchronous_commit = on; CREATE TABLE synchronous ()", NULL, 0);
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
    set_sync(b, (struct pg_sync){.wanted = 0}, "");
}

static struct pg_sync wait_for_standby(const char *name)
{
    struct pg_sync sync = {.wanted = 1, .count = 1};

    text_copy_cut(sync.standbys[0].name, sizeof sync.standbys[0].name, name);
    return sync;
}

/* A grantee is promoted only when it has them, and it has to log in to see that. */
static void test_a_tenant_with_all_locks_does_not_keep_new_names_from_a_standby(void **state)
{
    const pid_t tenant = take_all_locks(b);
    int result = 0;

    (void)state;
    set_sync(b, wait_for_standby("a"), "\"a\"");
    WAIT_FOR(b, has_ended(tenant, &result));
    set_sync(b, (struct pg_sync){.wanted = 0}, "");
}

/* The session of the status query is older than these lines, and has come through the socket. */
static void append(const struct node_under_test *node, const char *name, const char *lines)
{
    char path[TEST_PATH_SIZE];
    FILE *file;

    test_path(path, node->data, name);
    file = fopen(path, "a");
    assert_non_null(file);
    assert_true(fputs(lines, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void test_names_that_somebody_sets_in_a_file_are_set_back(void **state)
{
    static const char *const words = "somebody has set synchronous_standby_names to ''";
    uint64_t bypassed_lsn;

    (void)state;
    set_sync(a, (struct pg_sync){.wanted = 1, .count = 1, .standbys = {{.name = "b"}}}, "\"b\"");
    log_text[0] = '\0';
    append(a, "postgresql.conf", "synchronous_standby_names = ''\n");
    sql(a, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(a, count_in_log(words) == 1 && a->facts.sync_id != 0);
    assert_int_equal(a->facts.bypassed_lsn, a->facts.sync_lsn);
    assert_sql(a, "SHOW synchronous_standby_names", "\"b\"");

    /* This file is read after all that the daemon writes. */
    WAIT_FOR(a, !a->local->edits->needs_reload && !a->local->edits->running);
    append(a, "late.conf", "synchronous_standby_names = ''\n");
    append(a, "postgresql.auto.conf", "include 'late.conf'\n");
    sql(a, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(a, count_in_log(words) == 2 && a->facts.sync_id != 0);
    assert_sql(a, "SHOW synchronous_standby_names", "\"b\"");
    assert_non_null(
        strstr(a->facts.problems[PG_PROBLEM_EDIT], "late.conf:1: only the daemon sets"));
    sql(a, "ALTER SYSTEM RESET ALL", NULL, 0);

    /* The daemon may remove this from the file before any session has shown it. */
    bypassed_lsn = a->facts.bypassed_lsn;
    sql(a, "ALTER SYSTEM SET synchronous_standby_names = ''", NULL, 0);
    WAIT_FOR(a, a->facts.bypassed_lsn > bypassed_lsn && a->facts.sync_id != 0);
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
    reload_with(a, "{}");
    WAIT_FOR(a, a->facts.problems[PG_PROBLEM_EDIT][0] == '\0');
}

/* The loop does not run meanwhile, so the daemon's session reads the files only at the end. */
static void test_names_that_the_session_of_the_daemon_never_sees_are_set_back(void **state)
{
    static const char priority[] = "SELECT max(sync_priority) FROM pg_stat_replication";
    const uint64_t end_ms = clock_boot_ms() + PATIENCE_MS;
    char answer[16] = "";

    (void)state;
    set_sync(a, wait_for_standby("b"), "\"b\"");
    WAIT_FOR(
        a, !a->local->edits->needs_reload && !a->local->edits->running &&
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

static void test_an_upstream_that_somebody_sets_in_a_file_is_set_back(void **state)
{
    (void)state;
    log_text[0] = '\0';
    /* The reload alone has to cause this, and not the question that comes every few seconds. */
    WAIT_FOR(b, !b->local->edits->needs_reload && !b->local->edits->running);
    b->local->edits->asked_ms = clock_boot_ms() + PATIENCE_MS;
    append(b, "postgresql.conf", "primary_conninfo = ''\n");
    sql(b, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(b, count_in_log("somebody has changed primary_conninfo") == 1);
    WAIT_FOR(b, text_equal(b->facts.receiver_state, "streaming"));
}

static void test_a_line_with_an_error_is_told_and_does_not_prevent_a_cut(void **state)
{
    (void)state;
    /* If the last reload of the daemon met these lines, they would be comments at once. */
    WAIT_FOR(b, !b->local->edits->needs_reload && !b->local->edits->running);
    append(b, "postgresql.base.conf", "work_mem = 64 MB\nwrok_mem = 64MB\n");
    WAIT_FOR(
        b, strstr(b->facts.problems[PG_PROBLEM_EDIT], "syntax error; correct this line") != NULL);
    assert_true(text_starts_with(b->facts.problems[PG_PROBLEM_EDIT], "postgresql.base.conf:"));
    assert_true(file_has(b, "postgresql.base.conf", "\nwork_mem = 64 MB\n"));
    do_simple(b, PG_ACTION_CUT, 0);
    assert_true(file_has(b, "postgresql.base.conf", "line: work_mem = 64 MB\n"));
    assert_true(file_has(b, "postgresql.base.conf", "line: wrok_mem = 64MB\n"));
    assert_non_null(strstr(b->facts.problems[PG_PROBLEM_EDIT], "the line is a comment now"));
    do_towards(b, PG_ACTION_FOLLOW, a);
    WAIT_FOR(b, text_equal(b->facts.receiver_state, "streaming"));
}

static void test_the_names_are_read_where_the_socket_is_closed_now(void **state)
{
    (void)state;
    reload_with(
        b, "{\"postgresql\": {\"pg_hba\": [\"host all all 127.0.0.1/32 trust\","
           " \"host replication all 127.0.0.1/32 trust\"]}}");
    set_sync(b, (struct pg_sync){.holds = true}, "\"not_primary\"");
    set_sync(b, (struct pg_sync){.wanted = 0}, "");
    reload_with(b, "{}");
}

/* The role for replication was dropped, say, and the commits are not to go on alone. */
static void test_that_every_commit_waits_is_told(void **state)
{
    struct pg_sync strict = wait_for_standby("c");
    int result = 0;
    pid_t client;
    pid_t sender;

    (void)state;
    strict.strict = true;
    set_sync(a, strict, "\"c\"");
    sql(b, "SELECT pg_wal_replay_pause()", NULL, 0);
    client = query_start(
        "postgres", a->port, "SET synchronous_commit = remote_apply; CREATE TABLE applied ()");
    WAIT_FOR(a, strstr(a->facts.progress, "every commit waits, because too few") != NULL);
    assert_non_null(strstr(a->facts.progress, "synchronous_mode_strict=false"));
    set_sync(a, wait_for_standby("b"), "\"b\"");
    WAIT_FOR(a, strstr(a->facts.progress, "wait for the replay on the synchronous") != NULL);
    sql(b, "SELECT pg_wal_replay_resume()", NULL, 0);
    WAIT_FOR(a, has_ended(client, &result));
    WAIT_FOR(a, a->facts.progress[0] == '\0');
    /* Somebody else who calls himself "b" would confirm commits, too. */
    sql(a, "ALTER ROLE repl RENAME TO stranger", NULL, 0);
    WAIT_FOR(a, strstr(a->facts.progress, "a stranger confirms") != NULL);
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

static void test_commits_that_did_not_wait_are_counted(void **state)
{
    static const char insert[] = "SET synchronous_commit = on; INSERT INTO alone DEFAULT VALUES";
    const uint64_t before = a->facts.unconfirmed_commits;
    const pid_t sender = child(a, "walsender");
    pid_t clients[2];
    int result = 0;

    (void)state;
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

/* Its last answer said that it streams. */
static void test_a_standby_that_does_not_answer_is_told(void **state)
{
    char cell[16];
    pid_t session;

    (void)state;
    sql(b, "SELECT pid FROM pg_stat_activity WHERE application_name = 'pgbaton'", cell,
        sizeof cell);
    session = (pid_t)strtol(cell, NULL, 10);
    assert_true(session > 0);
    assert_int_equal(kill(postmaster(b), SIGSTOP), 0); /* So there is no other session either. */
    assert_int_equal(kill(session, SIGSTOP), 0);
    WAIT_FOR(b, strstr(b->facts.progress, "does not answer") != NULL);
    assert_int_equal(kill(session, SIGCONT), 0);
    assert_int_equal(kill(postmaster(b), SIGCONT), 0);
    WAIT_FOR(b, b->facts.sql_ok && b->facts.progress[0] == '\0');
}

/* When it goes on, it may acknowledge by the names that it knows. */
static void test_a_wal_sender_that_hangs_keeps_the_old_names_in_effect(void **state)
{
    struct pg_sync sync = wait_for_standby("c");
    uint64_t shown_ms;
    char cell[16];
    pid_t sender;

    (void)state;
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

static void test_a_commit_that_waits_already_is_released_by_the_new_names(void **state)
{
    const pid_t writer = child(a, "background writer");
    int result = 0;
    pid_t client;

    (void)state;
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
static void test_commits_that_wait_are_released_even_if_they_have_all_connections(void **state)
{
    int result = -1;
    pid_t client;

    (void)state;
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

static bool waits_for_checkpoint(const struct node_under_test *node)
{
    char count[16];

    sql(node,
        "SELECT count(*) FROM pg_stat_activity WHERE query = 'CHECKPOINT' AND state = 'active'",
        count, sizeof count);
    return text_equal(count, "1");
}

/* Whether commits wait at all is a flag of the checkpointer, and it may have read the empty value.
 */
static void test_names_count_again_only_when_the_checkpointer_has_them(void **state)
{
    const pid_t checkpointer = child(a, "checkpointer");

    (void)state;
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
static void test_only_a_standby_that_holds_all_commits_needs_no_session_for_new_names(void **state)
{
    struct pg_sync sync = wait_for_standby("a");

    (void)state;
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

static void test_such_a_standby_has_the_new_names_only_when_it_has_taken_the_reload(void **state)
{
    (void)state;
    set_sync(b, (struct pg_sync){.holds = true}, "\"not_primary\"");
    append(b, "postgresql.base.conf", "temp_buffers = 9 MB\n");
    set_sync(b, wait_for_standby("a"), "\"a\"");
    assert_true(file_has(b, "postgresql.base.conf", "line: temp_buffers = 9 MB\n"));
    set_sync(b, (struct pg_sync){.wanted = 0}, "");
}

/* Somebody has started a copy of the machine. PostgreSQL takes its word for that of the standby. */
static void test_what_a_twin_of_a_standby_confirms_counts_as_bypassed(void **state)
{
    char conninfo[128];
    char dir[TEST_PATH_SIZE];
    uint64_t lsn;
    pid_t twin;
    int result;

    (void)state;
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
            "/usr/lib/postgresql/15/bin/pg_receivewal", "pg_receivewal", "--synchronous",
            "--no-loop", "-D", dir, "-d", conninfo, NULL);
        _exit(1);
    }
    WAIT_FOR(a, a->facts.bypassed_lsn >= lsn);
    assert_non_null(strstr(a->facts.progress, "a stranger confirms"));
    assert_int_equal(kill(twin, SIGKILL), 0);
    WAIT_FOR(a, has_ended(twin, &result));
    WAIT_FOR(a, a->facts.progress[0] == '\0');
    a->local->pg.use_slots = true;
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
}

static void test_the_nodes_of_a_synchronous_cluster_note_how_far_their_wal_reaches(void **state)
{
    struct files_look look;
    uint64_t lsn;

    (void)state;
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

static void test_a_primary_without_standbys_doubts_its_disk_until_it_has_written(void **state)
{
    char path[TEST_PATH_SIZE];

    (void)state;
    test_path(path, a->data, "pg_wal/pgbaton.try.new"); /* So the write fails. */
    assert_int_equal(mkdir(path, 0755), 0);
    set_sync(a, wait_for_standby("c"), "\"c\"");
    WAIT_FOR(a, a->local->sync_names->has_nobody && !a->local->sync_names->tries_disk);
    assert_true(a->facts.disk_in_doubt);
    assert_int_equal(rmdir(path), 0);
    WAIT_FOR(a, !a->facts.disk_in_doubt);
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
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

static void test_a_locale_of_a_database_that_this_machine_lacks_is_told(void **state)
{
    (void)state;
    sql(a, "UPDATE pg_database SET datctype = 'xx_YY.UTF-8' WHERE datname = 'template0'", NULL, 0);
    WAIT_FOR(b, (look_at_locales(b), b->facts.problems[PG_PROBLEM_LOCALE][0] != '\0'));
    assert_non_null(
        strstr(b->facts.problems[PG_PROBLEM_LOCALE], "lacks its locale \"xx_YY.UTF-8\"; install"));
    sql(a, "UPDATE pg_database SET datctype = datcollate WHERE datname = 'template0'", NULL, 0);
    WAIT_FOR(b, (look_at_locales(b), b->facts.problems[PG_PROBLEM_LOCALE][0] == '\0'));
}

static void test_an_archive_is_out_of_the_files_before_a_promotion(void **state)
{
    (void)state;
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
static void test_a_standby_says_why_it_gets_no_wal(void **state)
{
    (void)state;
    sql(a, "ALTER ROLE repl NOLOGIN", NULL, 0);
    sql(a, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication", NULL, 0);
    WAIT_FOR(b, strstr(b->facts.progress, "\"repl\" is not permitted to log in") != NULL);
    sql(a, "ALTER ROLE repl LOGIN", NULL, 0);
    WAIT_FOR(b, b->facts.progress[0] == '\0');
    WAIT_SQL(a, "SELECT count(*) FROM pg_stat_replication", "1");
}

static void test_cut_ends_the_stream_for_good(void **state)
{
    uint64_t lsn;

    (void)state;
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

static void test_a_standby_keeps_the_wal_that_a_member_lacks(void **state)
{
    const char *names = "SELECT string_agg(slot_name::text, ' ') FROM pg_replication_slots";
    const char *place = "SELECT restart_lsn FROM pg_replication_slots";
    const uint64_t replayed = sql_lsn(b, "SELECT pg_last_wal_replay_lsn()");
    char expected[PG_LSN_TEXT_SIZE];
    uint64_t first;
    uint64_t next;

    (void)state;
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

static void test_a_slot_is_kept_for_a_member_that_is_absent_but_not_for_ever(void **state)
{
    const char *count = "SELECT count(*) FROM pg_replication_slots";

    (void)state;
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

static void test_pre_promote_can_refuse(void **state)
{
    (void)state;
    promote_in_vain();
    assert_int_equal(b->facts.guard_epoch, 0);
    assert_sql(b, "SELECT pg_is_in_recovery()", "t");
    reload_for_role(b, "replica");
}

/* Even if a tenant has taken all locks of the standby, and no commit is possible. */
static void test_promotion_makes_a_new_timeline_and_the_marker(void **state)
{
    pid_t tenant;
    int result = 0;

    (void)state;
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
static void test_a_promotion_is_followed_by_a_quick_checkpoint(void **state)
{
    (void)state;
    WAIT_FOR(b, count_in_log("checkpoint done") == 1);
    assert_true(b->local->checkpoint->began_ms >= b->local->logical->promoted_ms + 500);
    assert_sql(b, "SELECT timeline_id FROM pg_control_checkpoint()", "2");
    set_sync(b, (struct pg_sync){.wanted = 0}, "");
}

static void test_an_epoch_that_is_over_is_refused_by_the_guard(void **state)
{
    struct pg_action action = new_action(PG_ACTION_START_PRIMARY);

    (void)state;
    do_stop(a, PG_STOP_FAST);
    action.epoch = 1;
    assert_int_equal(run_action(a, &action), PG_RESULT_REFUSED);
}

static void test_a_clean_stop_reports_the_end_of_wal(void **state)
{
    (void)state;
    assert_int_equal(a->facts.run, PG_RUN_STOPPED);
    assert_false(a->facts.crashed);
    assert_true(a->facts.shut_down_cleanly);
    assert_true(a->facts.was_primary);
    assert_int_equal(a->facts.wal_end.timeline, 1);
    assert_true(a->facts.wal_end.lsn > a->facts.control_end.lsn);
}

/* Its node may have said that it is gone. */
static void test_a_pause_does_not_leave_what_had_ended_to_users(void **state)
{
    struct pg_action action = new_action(PG_ACTION_FREE);

    (void)state;
    action.epoch = 1;
    action.pause = 9;
    assert_int_equal(run_action(a, &action), PG_RESULT_REFUSED);
    assert_string_equal(a->done.text, "the guard refused: PostgreSQL had ended before this pause");
}

static void pg_checksums(const struct node_under_test *node, const char *what)
{
    char command[TEST_PATH_SIZE * 3];

    (void)snprintf(
        command, sizeof command,
        "setpriv --reuid postgres --regid postgres --clear-groups"
        " /usr/lib/postgresql/15/bin/pg_checksums %s -D %s",
        what, node->data);
    assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c): fixed words. */
}

/* pg_rewind takes the control file of the source, and keeps pages that were written without them.
 */
static void test_a_node_without_checksums_is_not_rewound_from_one_with_them(void **state)
{
    struct pg_action rewind = towards(PG_ACTION_REWIND, b);

    (void)state;
    pg_checksums(a, "--disable");
    WAIT_FOR(a, !a->local->control.data_checksums);
    assert_int_equal(run_action(a, &rewind), PG_RESULT_REFUSED);
    assert_non_null(strstr(a->done.text, "data checksums are off here"));
    pg_checksums(a, "--enable");
    WAIT_FOR(a, a->local->control.data_checksums);
}

static void test_a_rewound_primary_follows_the_new_one(void **state)
{
    const uint64_t old_id = a->facts.record.data_dir_id;

    (void)state;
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
static void test_a_standby_that_runs_already_is_cut_off_from_its_upstream(void **state)
{
    (void)state;
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    assert_false(a->facts.receiver_running);
    WAIT_FOR(a, !a->facts.conninfo_set);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
}

static void put_record(const struct node_under_test *node, const struct pg_record *record)
{
    char text[RECORD_TEXT_SIZE];
    char path[TEST_PATH_SIZE];
    struct err err;

    record_print(record, text);
    test_path(path, node->data, "pgbaton.record");
    test_ok(file_replace(path, text, strlen(text), 0644, &err), &err);
}

/* The machine lost power after the first commit of the epoch was here, and before the record said
 * so. Commits may have been acknowledged because this standby has them. */
static void test_the_record_names_the_newest_epoch_in_the_wal_of_a_crash(void **state)
{
    struct pg_record record;
    uint64_t lsn;

    (void)state;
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

static void test_a_new_daemon_finds_the_server_as_it_was(void **state)
{
    const uint64_t start_id = b->facts.start_id;
    char pid[32];

    (void)state;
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

static void test_a_new_daemon_keeps_the_settings_of_the_servers_role(void **state)
{
    (void)state;
    reload_for_role(b, "primary");
    WAIT_FOR(b, shows(b, "test.role", "primary"));
}

/* The server logs the connection string whenever it changes. */
static void test_the_password_of_a_key_is_only_in_the_password_file(void **state)
{
    (void)state;
    assert_true(file_has(a, "../data.pgpass", "[pgbaton-replication]\nsslpassword=phrase\n"));
    assert_false(file_has(a, "postgresql.conf", "phrase"));
}

static void test_a_new_daemon_leaves_the_stream_alone(void **state)
{
    const pid_t receiver = child(a, "walreceiver");

    (void)state;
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

static void test_a_server_goes_first_only_for_a_moment_even_if_its_daemon_ends(void **state)
{
    const pid_t pids[] = {postmaster(a), child(a, "startup"), child(a, "walreceiver")};
    const int own = getpriority(PRIO_PROCESS, 0);

    (void)state;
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
static void test_a_new_daemon_tells_a_grantee_for_whom_commits_wait(void **state)
{
    (void)state;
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
static void test_bootstrap_finds_a_way_past_new_access_lines(void **state)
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

    (void)state;
    sql(b, "CREATE ROLE dba SUPERUSER LOGIN PASSWORD 'secret'", NULL, 0);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        change_superuser(b, cases[i].superuser);
        log_text[0] = '\0';
        reload_with(b, cases[i].json);
        do_simple(b, PG_ACTION_BOOTSTRAP_SQL, 0);
        assert_int_equal(count_in_log("pg_hba.conf got a first line"), cases[i].let_in);
    }
    change_superuser(b, "postgres");
    reload_with(b, EVERYBODY);
}

/* As after ALTER ROLE ... PASSWORD, or with a pg_hba.conf that has no line for it. */
static void test_a_new_daemon_that_is_refused_lets_itself_in(void **state)
{
    static const struct {
        const char *superuser;
        const char *line;
    } cases[] = {
        {"postgres", "\nlocal \"postgres\" \"postgres\" peer\n"        },
        {"boss",     "\nlocal \"postgres\" \"boss\" peer map=pgbaton\n"},
    };
    const uint64_t start_id = b->facts.start_id;

    (void)state;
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
static void test_a_server_without_a_session_is_known_by_its_files(void **state)
{
    (void)state;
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

static void test_a_database_that_is_gone_is_replaced(void **state)
{
    (void)state;
    restart_daemon(b, "postgres", "{\"postgresql\": {\"database\": \"gone\"}}");
    WAIT_FOR(b, b->has_facts && b->facts.sql_ok);
    reload_with(b, EVERYBODY);
    WAIT_FOR(b, b->facts.sql_ok);
    reload_with(b, "{}");
}

/* The daemon keeps its session, and does not blame the libraries that new ones load. */
static void test_a_database_that_is_closed_is_replaced(void **state)
{
    (void)state;
    sql(b, "CREATE DATABASE shut TEMPLATE template0", NULL, 0);
    restart_daemon(b, "postgres", "{\"postgresql\": {\"database\": \"shut\"}}");
    WAIT_FOR(b, b->has_facts && b->facts.sql_ok);
    sql(b, "ALTER DATABASE shut ALLOW_CONNECTIONS false", NULL, 0);
    assert_int_equal(b->local->start.template_ms, 0);
    sql(b, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(b, b->local->start.template_ms != 0);
    assert_string_equal(b->facts.problems[PG_PROBLEM_LOGIN], "");
    sql(b, "DROP DATABASE shut WITH (FORCE)", NULL, 0);
    reload_with(b, "{}");
}

static void test_a_database_that_no_session_of_ours_can_use_is_replaced(void **state)
{
    static const char *const spoilers[] = {
        "encoding = pg_char_to_encoding('MULE_INTERNAL')", "datcollate = 'gone_XX'"};
    char query[200];

    (void)state;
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

static void test_a_database_that_is_open_again_is_used_even_if_template1_is_closed(void **state)
{
    (void)state;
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
static void test_a_database_can_be_made_while_that_of_the_settings_is_gone(void **state)
{
    int result = -1;
    pid_t child;

    (void)state;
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

static void test_a_password_file_that_was_swept_away_is_written_again(void **state)
{
    char path[TEST_PATH_SIZE];
    struct err err;

    (void)state;
    test_path(path, b->dir, "pg/data.pgpass");
    test_ok(file_remove(path, &err), &err);
    WAIT_FOR(b, file_exists(path));
}

static void test_a_clean_stop_is_received_to_its_last_byte(void **state)
{
    (void)state;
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

static void test_an_old_primary_that_stopped_in_time_needs_no_rewind(void **state)
{
    pid_t checkpointer;

    (void)state;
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

static void remove_file(const struct node_under_test *node, const char *name)
{
    char path[TEST_PATH_SIZE];

    test_path(path, node->data, name);
    assert_int_equal(unlink(path), 0);
}

static void test_a_crash_is_seen_and_the_end_of_wal_found(void **state)
{
    uint64_t lsn;

    (void)state;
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

static void test_the_last_wal_is_given_only_while_the_files_end_there(void **state)
{
    const uint64_t system = a->facts.system_identifier;
    const struct pg_position end = a->facts.wal_end;
    const struct pg_position before = {.timeline = end.timeline, .lsn = end.lsn - 8};

    (void)state;
    assert_int_not_equal(ask_for_tail(a, system, end), 0);
    assert_int_equal(ask_for_tail(a, system, before), 0);
    assert_int_equal(ask_for_tail(a, system + 1, end), 0);
    assert_int_equal(ask_for_tail(b, system, b->facts.position), 0); /* Its server runs. */
}

static void test_the_end_of_wal_is_found_when_the_programs_are_back(void **state)
{
    const struct pg_position end = a->facts.wal_end;

    (void)state;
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

static void test_a_crashed_server_starts_again_in_place(void **state)
{
    (void)state;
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

static void test_a_restart_without_the_programs_is_refused(void **state)
{
    struct pg_action prepare = new_action(PG_ACTION_PREPARE_STOP);

    (void)state;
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

/* As one does whose query computes for hours in one step. */
static void halt_session(const struct node_under_test *node)
{
    char cell[16];

    sql(node, "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'", cell, sizeof cell);
    assert_true(strtol(cell, NULL, 10) > 0);
    assert_int_equal(kill((pid_t)strtol(cell, NULL, 10), SIGSTOP), 0);
}

/* PostgreSQL ends with it, and has replayed all when it is back. */
static void test_a_session_that_does_not_end_holds_up_a_promotion_once(void **state)
{
    const pid_t reader = start_reader();
    struct pg_action promote = new_action(PG_ACTION_PROMOTE);
    int result = 0;

    (void)state;
    halt_session(b);
    do_simple(b, PG_ACTION_CUT, 0);
    promote.epoch = 5;
    log_text[0] = '\0';
    assert_int_equal(run_action(b, &promote), PG_RESULT_FAILED);
    assert_int_equal(count_in_log("does not end, so it is killed"), 1);
    WAIT_FOR(b, b->facts.run == PG_RUN_STOPPED && has_ended(reader, &result));
    assert_false(b->facts.crashed);
    do_simple(b, PG_ACTION_START_STANDBY, 0);
    WAIT_FOR(b, strstr(b->facts.problems[PG_PROBLEM_LOGIN], "until it has caught up") != NULL);
    assert_true(b->facts.keeps_clients_out);
    do_towards(b, PG_ACTION_FOLLOW, a);
    WAIT_FOR(b, text_equal(b->facts.receiver_state, "streaming"));
    WAIT_FOR(b, b->facts.problems[PG_PROBLEM_LOGIN][0] == '\0');
    assert_sql(b, "SELECT 1", "1");
}

struct hidden {
    pid_t client;
    pid_t session;
};

/* A session that has read the table and notices nothing. SQL does not show its transaction. */
static struct hidden start_hidden(struct node_under_test *primary, struct node_under_test *standby)
{
    struct hidden hidden;
    char cell[16];
    uint64_t lsn;

    sql(primary,
        "DROP ROLE IF EXISTS hidden; CREATE ROLE hidden LOGIN SUPERUSER PASSWORD 'secret';"
        " ALTER ROLE hidden SET track_activities = off",
        NULL, 0);
    lsn = sql_lsn(primary, "SELECT pg_current_wal_flush_lsn()");
    WAIT_FOR(standby, standby->facts.replayed_lsn >= lsn);
    hidden.client = query_start("hidden", standby->port, "TABLE t LIMIT 1; SELECT pg_sleep(600)");
    WAIT_SQL(standby, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'", "1");
    sql(standby, "SELECT pid FROM pg_stat_activity WHERE usename = 'hidden'", cell, sizeof cell);
    hidden.session = (pid_t)strtol(cell, NULL, 10);
    assert_true(proc_signal(hidden.session, SIGSTOP));
    return hidden;
}

static void promote_past(
    struct node_under_test *node, const struct pg_action *promote, struct hidden hidden)
{
    int result = 0;

    log_text[0] = '\0';
    local_start(node->local, promote);
    WAIT_FOR(node, count_in_log("all clients are ended") > 0);
    assert_true(proc_signal(hidden.session, SIGCONT));
    WAIT_FOR(node, has_ended(hidden.client, &result));
    WAIT_FOR(node, node->done.id == promote->id);
    assert_int_equal(node->done.result, PG_RESULT_OK);
}

/* Even if users of the standby hold up its replay. */
static void test_a_crashed_primary_is_rewound(void **state)
{
    const struct hidden hidden = start_hidden(a, b);
    const pid_t reader = start_reader();
    struct pg_action promote;
    int result = 0;

    (void)state;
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
static void test_a_start_that_fails_is_followed_by_one_with_the_settings_of_before(void **state)
{
    const struct pg_action action = new_action(PG_ACTION_START_STANDBY);

    (void)state;
    do_stop(a, PG_STOP_FAST);
    log_text[0] = '\0';
    configure(
        a, "{\"postgresql\": {\"parameters\": {\"logging_collector\": \"on\","
           " \"log_filename\": \"/nowhere/at/all\"}}}");
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    assert_int_equal(count_in_log("PostgreSQL did not start with the new settings"), 1);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    assert_false(file_has(a, "postgresql.conf", "/nowhere/at/all"));
    WAIT_FOR(a, a->facts.sql_ok);
    assert_sql(a, "SHOW logging_collector", "off");
    assert_non_null(
        strstr(a->facts.problems[PG_PROBLEM_SETTINGS], "the settings of its last start"));
    local_ask_reload(a->local); /* What was missing may be there by now. */
    reload_settings(a);
    do_simple(a, PG_ACTION_RELOAD, 0);
    assert_true(file_has(a, "postgresql.conf", "/nowhere/at/all"));
    assert_string_equal(a->facts.problems[PG_PROBLEM_SETTINGS], "");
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
static void test_a_start_that_alter_system_prevents_is_followed_by_one_without(void **state)
{
    struct pg_action action = new_action(PG_ACTION_START_STANDBY);
    char path[TEST_PATH_SIZE];

    (void)state;
    sql(a, "ALTER SYSTEM SET work_mem = '5MB'", NULL, 0);
    do_stop(a, PG_STOP_FAST);
    assert_int_equal(chmod(a->data, 0777), 0); /* No server starts there before that is mended. */
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    await_copies(a);
    sql(a, "ALTER SYSTEM SET shared_preload_libraries = 'nowhere'", NULL, 0);
    do_stop(a, PG_STOP_FAST);
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    await_copies(a);
    assert_sql(a, "SHOW work_mem", "5MB");
    assert_non_null(
        strstr(a->facts.problems[PG_PROBLEM_ALTER_SYSTEM], "what ALTER SYSTEM set last"));
    assert_true(file_has(a, "postgresql.auto.conf.refused", "nowhere"));
    /* What was not the reason comes back. */
    sql(a, "ALTER SYSTEM SET work_mem = '6MB'", NULL, 0);
    do_stop(a, PG_STOP_FAST);
    test_path(path, a->data, "postmaster.pid");
    assert_int_equal(mkdir(path, 0700), 0);
    action = new_action(PG_ACTION_START_STANDBY);
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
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
    assert_string_equal(a->facts.problems[PG_PROBLEM_ALTER_SYSTEM], "");
    sql(a, "ALTER SYSTEM RESET ALL", NULL, 0);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
}

static void test_a_wrong_line_in_another_file_costs_nothing_that_alter_system_has_set(void **state)
{
    struct pg_action action = new_action(PG_ACTION_START_STANDBY);
    char path[TEST_PATH_SIZE];
    struct stat before;

    (void)state;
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

static void test_alter_system_gives_no_standby_a_recovery_target(void **state)
{
    (void)state;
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
static void test_a_library_that_is_not_there_locks_nobody_out(void **state)
{
    static const char *const settings[] = {
        "ALTER SYSTEM SET local_preload_libraries = 'nowhere'",
        "ALTER SYSTEM SET session_preload_libraries = 'nowhere'"};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(settings); i++) {
        sql(b, settings[i], NULL, 0);
        sql_without_libraries(b, "SELECT pg_reload_conf()");
        WAIT_FOR(
            b, strstr(b->facts.problems[PG_PROBLEM_ALTER_SYSTEM], "nobody could log in: ") != NULL);
        assert_true(file_has(b, "postgresql.auto.conf.refused", "nowhere"));
        WAIT_FOR(b, !b->local->libraries->took_back);
        assert_sql(b, "SHOW local_preload_libraries", "");
        assert_sql(b, "SHOW session_preload_libraries", "");
        /* It is told until somebody changes the settings. */
        assert_non_null(strstr(b->facts.problems[PG_PROBLEM_ALTER_SYSTEM], "nowhere"));
        sql(b, "SELECT pg_reload_conf()", NULL, 0);
        WAIT_FOR(b, b->facts.problems[PG_PROBLEM_ALTER_SYSTEM][0] == '\0');
    }
    sql(b, "ALTER ROLE ALL SET session_preload_libraries = 'nowhere'", NULL, 0);
    sql_without_libraries(b, "SELECT pg_reload_conf()");
    WAIT_FOR(
        b,
        strstr(b->facts.problems[PG_PROBLEM_LOGIN], "correct session_preload_libraries") != NULL);
    sql_without_libraries(b, "ALTER ROLE ALL RESET session_preload_libraries");
    sql_without_libraries(b, "SELECT pg_reload_conf()");
    WAIT_FOR(b, b->facts.problems[PG_PROBLEM_LOGIN][0] == '\0');
}

/* A dump of another cluster changes roles, too. The stream lasts, and there would be no other. */
static void test_a_replica_tells_that_its_next_stream_would_be_refused(void **state)
{
    (void)state;
    sql(b, "ALTER ROLE repl NOLOGIN", NULL, 0);
    sql(a, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(
        a, strstr(a->facts.problems[PG_PROBLEM_LOGIN], "a new stream would fail: role \"repl\"") !=
               NULL);
    assert_string_equal(a->facts.receiver_state, "streaming");
    assert_true(a->facts.stream_refused);
    sql(b, "ALTER ROLE repl LOGIN", NULL, 0);
    sql(a, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(a, a->facts.problems[PG_PROBLEM_LOGIN][0] == '\0');
    assert_false(a->facts.stream_refused);
}

static void test_the_end_of_a_stream_does_not_pass_for_a_login_that_succeeded(void **state)
{
    (void)state;
    sql(b, "ALTER ROLE repl NOLOGIN", NULL, 0);
    sql(a, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(a, a->facts.stream_refused);
    log_text[0] = '\0';
    sql(b, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication", NULL, 0);
    WAIT_FOR(a, !text_equal(a->facts.receiver_state, "streaming"));
    sql(a, "SELECT pg_reload_conf()", NULL, 0);
    WAIT_FOR(a, !a->facts.stream_refused);
    assert_int_equal(count_in_log("log-ins succeed again"), 0);
    sql(b, "ALTER ROLE repl LOGIN", NULL, 0);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
}

static void test_that_wal_is_not_archived_is_told(void **state)
{
    char path[TEST_PATH_SIZE];
    struct err err;

    (void)state;
    assert_string_equal(a->facts.problems[PG_PROBLEM_ARCHIVE], "");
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
        strstr(a->facts.problems[PG_PROBLEM_ARCHIVE], "the program \"no-such-archiver\"") != NULL);
    reload_with(
        a, "{\"postgresql\": {\"parameters\": {\"archive_mode\": \"always\","
           " \"archive_command\": \"false\"}}}");
    /* The postmaster starts the archiver again when a client wakes it, or after a minute. */
    WAIT_FOR(
        a, (sql(a, "SELECT 1", NULL, 0),
            strstr(a->facts.problems[PG_PROBLEM_ARCHIVE], "PostgreSQL's log says why") != NULL));
    reload_with(
        a, "{\"postgresql\": {\"parameters\": {\"archive_mode\": \"always\","
           " \"archive_command\": \"true\"}}}");
    WAIT_FOR(a, a->facts.problems[PG_PROBLEM_ARCHIVE][0] == '\0');
    configure(a, "{\"postgresql\": {\"parameters\": {\"archive_mode\": \"on\"}}}");
    do_stop(a, PG_STOP_FAST);
    test_path(path, a->data, "pg_wal/archive_status/000000010000000000000001.ready");
    test_ok(file_replace(path, "", 0, 0600, &err), &err);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    WAIT_FOR(
        a, strstr(a->facts.problems[PG_PROBLEM_ARCHIVE], "waits for the next primary") != NULL);
    do_towards(a, PG_ACTION_FOLLOW, b); /* That one tells of no backlog. */
    WAIT_FOR(a, strstr(a->facts.problems[PG_PROBLEM_ARCHIVE], "make a new backup") != NULL);
    configure(a, "{}");
    do_stop(a, PG_STOP_FAST);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
}

/* The checkpoint that would tell of the new timeline has not been made, and pg_rewind goes by it.
 */
static void test_a_standby_that_somebody_promoted_is_rewound(void **state)
{
    (void)state;
    sql(b, "INSERT INTO t SELECT generate_series(1, 1000)", NULL, 0);
    WAIT_FOR(a, a->facts.replayed_lsn >= sql_lsn(b, "SELECT pg_current_wal_lsn()"));
    WAIT_FOR(a, a->local->job_first == NULL);      /* None is about to make the file again. */
    assert_int_not_equal(pg_ctl(a, "promote"), 0); /* Only with force. */
    remove_file(a, "promote");
    assert_int_equal(pg_ctl(a, "promote"), 0);
    do_stop(a, PG_STOP_KILL);
    /* The recovery before the rewind has no setting that PostgreSQL refuses. */
    configure(a, "{\"postgresql\": {\"parameters\": {\"io_methot\": \"worker\"}}}");
    do_towards(a, PG_ACTION_REWIND, b);
    configure(a, "{}");
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
}

static void on_load_done(void *owner, const struct run_result *result)
{
    bool *ended = owner;

    (void)result;
    *ended = true;
}

/* pg_rewind has connected to its source when it sees that it cannot do its work. */
static void test_a_rewind_that_is_refused_leaves_the_database_whole(void **state)
{
    char path[TEST_PATH_SIZE];
    char hidden[TEST_PATH_SIZE];
    char name[64];
    struct pg_action rewind;

    (void)state;
    do_simple(a, PG_ACTION_CUT, 0);
    do_simple(a, PG_ACTION_PROMOTE, 6);
    sql(a, "INSERT INTO t SELECT generate_series(1, 1000)", NULL, 0);
    do_stop(a, PG_STOP_FAST);
    (void)snprintf(name, sizeof name, "pg_wal/%08X.history", a->done.position.timeline);
    test_path(path, a->data, name);
    test_path(hidden, a->dir, "history");
    assert_int_equal(rename(path, hidden), 0);
    rewind = towards(PG_ACTION_REWIND, b);
    assert_int_equal(run_action(a, &rewind), PG_RESULT_REFUSED);
    WAIT_FOR(a, a->facts.data == PG_DATA_VALID && !a->facts.record.partial);
    assert_int_equal(rename(hidden, path), 0);
}

static void set_pg_rewind(struct node_under_test *node, const char *program)
{
    node->effective->postgresql.bin_name.pg_rewind = program;
    local_configure(node->local, &node->file.conf, node->effective);
}

/* It is tried again, and does not count against the data. */
static void test_a_rewind_that_the_source_ends_has_only_failed(void **state)
{
    static const char *const commands[] = {
        "echo \"SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
        " WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()\" |"
        " PGPASSWORD=secret psql -h127.0.0.1 -p$PORT -Upostgres postgres",
        "echo 'connection to server at \"b\" failed: FATAL:  sorry, too many clients already' >&2",
    };
    char script[TEST_PATH_SIZE];

    (void)state;
    test_path(script, a->dir, "pg_rewind.sh");
    set_pg_rewind(a, script);
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        const struct pg_action rewind = towards(PG_ACTION_REWIND, b);
        char text[512];
        struct err err;

        (void)snprintf(
            text, sizeof text, "#!/bin/sh\nPORT=%u\n%s\nexit 1\n", (unsigned)b->port, commands[i]);
        test_ok(file_replace(script, text, strlen(text), 0755, &err), &err);
        assert_int_equal(run_action(a, &rewind), PG_RESULT_FAILED);
        WAIT_FOR(a, a->facts.data == PG_DATA_VALID && !a->facts.record.partial);
    }
    set_pg_rewind(a, NULL);
}

/* pg_rewind takes the files of the source, and the record is one of them. */
static void test_a_rewind_that_breaks_off_leaves_no_database(void **state)
{
    static const char *const commands[] = {
        ": >$DATA/pgbaton.record", "cp $SOURCE/pgbaton.record $DATA"};
    const struct pg_record record = a->local->record;
    char script[TEST_PATH_SIZE];

    (void)state;
    test_path(script, a->dir, "pg_rewind.sh");
    set_pg_rewind(a, script);
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        const struct pg_action rewind = towards(PG_ACTION_REWIND, b);
        struct files_look look;
        char text[4 * TEST_PATH_SIZE];
        struct err err;

        (void)snprintf(
            text, sizeof text,
            "#!/bin/sh\necho need to copy 9 MB >&2\nDATA=%s\nSOURCE=%s\n%s\nexit 1\n", a->data,
            b->data, commands[i]);
        test_ok(file_replace(script, text, strlen(text), 0755, &err), &err);
        assert_int_equal(run_action(a, &rewind), PG_RESULT_FAILED);
        files_look_at(&a->local->files, &look);
        assert_int_equal(look.data, PG_DATA_PARTIAL);
        /* It is whole after all, for the tests that follow. */
        test_ok(files_write_record(&a->local->files, &record, &err), &err);
        test_ok(files_clear_partial(&a->local->files, &err), &err);
        WAIT_FOR(a, a->facts.data == PG_DATA_VALID && !a->facts.record.partial);
    }
    set_pg_rewind(a, NULL);
}

/* The owner would start a server at once, and believe where its WAL ends. */
static void test_a_rewind_that_is_cancelled_leaves_no_database(void **state)
{
    static const char text[] = "#!/bin/sh\necho need to copy 9 MB >&2\nexec sleep 600\n";
    const struct pg_action rewind = towards(PG_ACTION_REWIND, b);
    struct pg_action stop = new_action(PG_ACTION_STOP);
    char script[TEST_PATH_SIZE];
    struct err err;

    (void)state;
    test_path(script, a->dir, "pg_rewind.sh");
    test_ok(file_replace(script, text, strlen(text), 0755, &err), &err);
    set_pg_rewind(a, script);
    local_start(a->local, &rewind);
    WAIT_FOR(a, strstr(a->facts.progress, "need to copy") != NULL);
    stop.stop = PG_STOP_IMMEDIATE;
    local_start(a->local, &stop);
    WAIT_FOR(a, a->cancelled.id == rewind.id);
    assert_int_equal(a->facts.data, PG_DATA_PARTIAL);
    WAIT_FOR(a, a->done.id == stop.id);
    test_ok(files_clear_partial(&a->local->files, &err), &err); /* For the tests that follow. */
    WAIT_FOR(a, a->facts.data == PG_DATA_VALID && !a->facts.record.partial);
    set_pg_rewind(a, NULL);
}

/*
 * What the source writes while pg_rewind works is needed for consistency, and only streaming
 * brings it: the standby is pointed at its upstream before it accepts connections.
 */
static void test_a_rewind_under_load_becomes_consistent_by_streaming(void **state)
{
    static const struct run_events load_events = {.done = on_load_done};
    static struct run_spec spec;
    bool ended = false;
    struct run *load;
    char script[TEST_PATH_SIZE];
    const char *words = "INSERT INTO t SELECT generate_series(1, 50);\n";
    struct err err;

    (void)state;
    test_path(script, folder, "load.sql");
    test_ok(file_replace(script, words, strlen(words), 0644, &err), &err);
    run_spec_init(&spec);
    run_spec_env(&spec, "PGPASSWORD=secret");
    run_spec_arg(&spec, "/usr/lib/postgresql/15/bin/pgbench");
    run_spec_arg(&spec, "-n");
    run_spec_arg(&spec, "-c2");
    run_spec_arg(&spec, "-T600");
    run_spec_arg(&spec, "-f%s", script);
    run_spec_arg(&spec, "-h127.0.0.1");
    run_spec_arg(&spec, "-p%u", (unsigned)b->port);
    run_spec_arg(&spec, "-Upostgres");
    run_spec_arg(&spec, "postgres");
    load = run_start(&loop, &spec, &load_events, &ended);
    WAIT_FOR(b, ended || b->facts.position.lsn > b->facts.marker_lsn + 1000000);
    assert_false(ended);
    configure(a, "{\"postgresql\": {\"parameters\": {\"restore_command\": \"false\"}}}");
    do_towards(a, PG_ACTION_REWIND, b); /* pg_rewind looks for the command in the files. */
    configure(a, "{}");
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
    assert_int_equal(a->facts.run, PG_RUN_UP);
    assert_int_equal(a->facts.record.marker_epoch, 5);
    assert_false(ended);
    run_kill(load);
    WAIT_FOR(b, ended);
}

static void test_a_stop_cancels_a_clone_and_leaves_it_partial(void **state)
{
    struct pg_action clone = towards(PG_ACTION_CLONE, b);
    struct pg_action stop = new_action(PG_ACTION_STOP);

    (void)state;
    clone.is_reinit = true; /* Any other clone brings the old files back. */
    do_stop(a, PG_STOP_IMMEDIATE);
    stop.stop = PG_STOP_IMMEDIATE;
    local_start(a->local, &clone);
    WAIT_FOR(a, a->facts.data == PG_DATA_PARTIAL);
    local_start(a->local, &stop);
    WAIT_FOR(a, a->done.id == stop.id);
    assert_int_equal(a->cancelled.id, clone.id);
    assert_int_equal(a->done.result, PG_RESULT_OK);
    WAIT_FOR(a, a->facts.data == PG_DATA_PARTIAL || a->facts.data == PG_DATA_EMPTY);
    do_towards(a, PG_ACTION_CLONE, b);
    assert_int_equal(a->facts.data, PG_DATA_VALID);
    assert_int_equal(a->facts.record.marker_epoch, 5);
}

static void test_a_rewind_that_cannot_reach_its_source_changes_nothing(void **state)
{
    struct pg_action action = towards(PG_ACTION_REWIND, b);
    const uint64_t id = a->facts.record.data_dir_id;

    (void)state;
    action.upstream.port = 1;
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    assert_true(text_starts_with(a->done.text, "could not connect"));
    WAIT_FOR(a, a->facts.data == PG_DATA_VALID);
    assert_int_equal(a->facts.record.data_dir_id, id);
    assert_false(a->facts.record.partial);
}

static void test_a_rewind_for_an_older_timeline_of_its_source_changes_nothing(void **state)
{
    struct pg_action action = towards(PG_ACTION_REWIND, b);
    const uint64_t id = a->facts.record.data_dir_id;

    (void)state;
    action.upstream.timeline--;
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    assert_true(text_starts_with(a->done.text, "the source was promoted again"));
    WAIT_FOR(a, a->facts.data == PG_DATA_VALID);
    assert_int_equal(a->facts.record.data_dir_id, id);
}

static void test_a_server_that_ran_before_is_taken_over(void **state)
{
    (void)state;
    /* Started by somebody else, and not under the guard. */
    close_node(a);
    end_guard(a);
    start_by_hand(a);
    open_node(a);
    WAIT_FOR(a, a->has_facts && a->facts.run == PG_RUN_UP && a->facts.sql_ok);
    assert_true(a->facts.in_recovery);
    reload_for_role(a, "replica");
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
    do_stop(a, PG_STOP_FAST);
}

/* Two cannot run on one directory, so it stands in the way of any start of ours. */
static void test_a_server_that_somebody_starts_beside_us_is_taken_over(void **state)
{
    const struct pg_action start = new_action(PG_ACTION_START_STANDBY);

    (void)state;
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_stop(a, PG_STOP_FAST);
    start_by_hand(a);
    /* It listens where ours would, and is not taken for it. */
    expect_ok(a, &start);
    assert_false(a->facts.foreign);
    do_stop(a, PG_STOP_FAST);
    start_by_hand(a);
    WAIT_FOR(a, a->facts.run == PG_RUN_UP && a->facts.sql_ok);
    assert_true(a->facts.in_recovery);
    assert_true(a->facts.foreign);
    do_stop(a, PG_STOP_FAST);
    /* A service that starts it whenever it ends must not be quicker again. */
    assert_int_not_equal(pg_ctl(a, "start"), 0);
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    assert_false(a->facts.foreign);
    WAIT_FOR(a, !file_has(a, "postgresql.auto.conf", "wal_level"));
    do_stop(a, PG_STOP_FAST);
}

static void test_the_guards_death_is_the_servers_and_counts_as_a_crash(void **state)
{
    (void)state;
    assert_int_equal(b->facts.run, PG_RUN_UP);
    signal_guard(b, SIGKILL);
    WAIT_FOR(b, b->facts.guard_ok && b->facts.run == PG_RUN_STOPPED && b->facts.wal_end.lsn != 0);
    assert_true(b->facts.crashed);
    assert_false(b->facts.shut_down_cleanly);
}

/*
 * As `pg_ctl restart` does: with our own command line, which overrides what keeps others out, and
 * before standby.signal is back. While that server lives nobody may hear that ours is gone, or
 * another node would become the primary beside it.
 */
static void test_a_server_that_takes_the_place_of_one_that_starts_is_seen_at_once(void **state)
{
    struct pg_action start = new_action(PG_ACTION_START_PRIMARY);

    (void)state;
    start.epoch = 7;
    local_start(b->local, &start);
    WAIT_FOR(b, b->facts.run == PG_RUN_STARTING && proc_signal(postmaster(b), SIGKILL));
    b->was_gone = false;
    while (pg_ctl(b, "-o --wal_level=replica start") != 0) {
        assert_true(clock_boot_ms() < start.deadline_ms); /* What is left of ours holds it up. */
    }
    WAIT_FOR(b, b->done.id == start.id);
    assert_int_equal(b->done.result, PG_RESULT_FAILED);
    WAIT_FOR(b, b->facts.run == PG_RUN_UP && b->facts.sql_ok);
    assert_false(b->facts.in_recovery);
    assert_true(b->facts.foreign);
    assert_false(b->was_gone);
    do_stop(b, PG_STOP_FAST);
    do_simple(b, PG_ACTION_START_PRIMARY, 8);
    do_stop(b, PG_STOP_FAST);
}

/* Somebody cleans up, and types `pg_ctl restart` at once, or a while later. */
static void test_a_primary_whose_signal_file_is_removed_is_watched(void **state)
{
    (void)state;
    do_simple(b, PG_ACTION_START_PRIMARY, 9);
    WAIT_FOR(b, b->local->job_first == NULL); /* The start has written all its files. */
    remove_file(b, "standby.signal");
    b->was_gone = false;
    assert_int_equal(pg_ctl(b, "-m fast restart"), 0);
    WAIT_FOR(b, b->facts.foreign && b->facts.run == PG_RUN_UP && b->facts.sql_ok);
    assert_false(b->facts.in_recovery);
    assert_false(b->was_gone); /* Or another node would have become the primary beside it. */
    do_stop(b, PG_STOP_FAST);

    do_simple(b, PG_ACTION_START_PRIMARY, 10);
    WAIT_FOR(b, b->local->job_first == NULL);
    remove_file(b, "standby.signal");
    WAIT_FOR(b, has_file(b, "pg/data/standby.signal"));
}

/* With a new one it would count as another data directory, which proves nothing in a failover. */
static void test_a_record_that_is_removed_while_the_server_runs_comes_back(void **state)
{
    const uint64_t id = b->facts.record.data_dir_id;

    (void)state;
    remove_file(b, "pgbaton.record");
    WAIT_FOR(b, has_file(b, "pg/data/pgbaton.record"));
    do_stop(b, PG_STOP_FAST);
    assert_int_equal(b->facts.record.data_dir_id, id);
}

/* The startup process has seen WAL. It stands still until the test has looked. */
static bool recovery_is_stopped(const struct node_under_test *node)
{
    char title[PROC_TITLE_SIZE];
    const pid_t startup = proc_find_child(postmaster(node), "startup", title);

    return startup != 0 && strstr(title, "recovering") != NULL && proc_signal(startup, SIGSTOP);
}

static void test_the_signal_file_is_back_while_a_primary_recovers(void **state)
{
    struct pg_action start = new_action(PG_ACTION_START_PRIMARY);

    (void)state;
    do_simple(b, PG_ACTION_START_PRIMARY, 11);
    sql(b, "CREATE TABLE long AS SELECT generate_series(1, 800000)", NULL, 0);
    do_stop(b, PG_STOP_KILL);
    start.epoch = 12;
    local_start(b->local, &start);
    WAIT_FOR(b, recovery_is_stopped(b));
    WAIT_FOR(b, has_file(b, "pg/data/standby.signal"));
    assert_int_not_equal(b->done.id, start.id);
    assert_true(proc_signal(proc_find_child(postmaster(b), "startup", NULL), SIGCONT));
    WAIT_FOR(b, b->done.id == start.id);
    assert_int_equal(b->done.result, PG_RESULT_OK);
    do_stop(b, PG_STOP_FAST);
}

static void test_a_primary_that_ran_before_is_taken_over_without_a_restart(void **state)
{
    char before[64];
    char path[TEST_PATH_SIZE];
    struct err err;

    (void)state;
    close_node(b);
    end_guard(b);
    test_path(path, b->data, "standby.signal"); /* Where no daemon was, there is none. */
    test_ok(file_remove(path, &err), &err);
    start_by_hand(b);
    sql(b, "SELECT pg_postmaster_start_time()", before, sizeof before);
    open_node(b);
    WAIT_FOR(b, b->has_facts && b->facts.run == PG_RUN_UP && b->facts.sql_ok);
    assert_false(b->facts.writable);
    reload_for_role(b, "primary");
    do_simple(b, PG_ACTION_START_PRIMARY, 9);
    assert_true(b->facts.writable);
    assert_int_equal(b->facts.guard_epoch, 9);
    assert_sql(b, "SELECT pg_postmaster_start_time()", before);
}

static void test_a_primary_that_is_granted_again_gets_the_next_marker_and_goes_on(void **state)
{
    char before[64];

    (void)state;
    sql(b, "SELECT pg_postmaster_start_time()", before, sizeof before);
    do_simple(b, PG_ACTION_PROMOTE, 10);
    assert_true(b->facts.writable);
    assert_int_equal(b->facts.start_epoch, 10);
    assert_int_equal(b->facts.guard_epoch, 10);
    assert_int_equal(b->facts.record.marker_epoch, 10);
    assert_int_equal(b->done.position.lsn, b->facts.marker_lsn);
    assert_sql(b, "SELECT pg_postmaster_start_time()", before);
}

static bool sends_to_standby(void)
{
    return b->facts.replica_count == 1 && text_equal(b->facts.replicas[0].state, "streaming");
}

/*
 * Node a streams from b, with a receiver that hangs. That one calls itself streaming before it has
 * asked for WAL, and a sender that was not asked yet is no sender in a stop.
 */
static pid_t stop_receiver(void)
{
    pid_t receiver;

    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(b, sends_to_standby());
    receiver = child(a, "walreceiver");
    assert_int_equal(kill(receiver, SIGSTOP), 0);
    return receiver;
}

/* With much to send the WAL sender blocks, with little it waits for the last answer. */
static void stop_while_the_standby_hangs(const char *query, uint64_t next_epoch)
{
    const pid_t receiver = stop_receiver();
    uint64_t lsn;

    sql(b, query, NULL, 0);
    lsn = sql_lsn(b, "SELECT pg_current_wal_flush_lsn()");
    WAIT_FOR(b, b->facts.position.lsn >= lsn);
    do_stop(b, PG_STOP_FAST);
    assert_true(b->facts.shut_down_cleanly);
    assert_int_equal(b->done.position.lsn, b->facts.wal_end.lsn);
    assert_true(b->done.position.lsn > b->facts.control_end.lsn);
    assert_true(sql_lsn(a, "SELECT pg_last_wal_receive_lsn()") < b->done.position.lsn);
    assert_int_equal(kill(receiver, SIGCONT), 0);
    do_stop(a, PG_STOP_FAST);
    do_simple(b, PG_ACTION_START_PRIMARY, next_epoch);
}

static void test_a_fast_stop_does_not_wait_for_a_standby_that_hangs(void **state)
{
    (void)state;
    stop_while_the_standby_hangs("INSERT INTO t VALUES (1)", 11);
    stop_while_the_standby_hangs("INSERT INTO t SELECT generate_series(1, 200000)", 12);
}

/* A receiver that has ended has written no more than before. */
static bool has_written_more(uint64_t *written)
{
    char cell[64];
    const uint64_t before = *written;

    sql(a, "SELECT written_lsn FROM pg_stat_wal_receiver", cell, sizeof cell);
    return pg_lsn_parse(cell, written) && *written > before;
}

/*
 * The halts together are longer than a standby may be silent, and each of them is much shorter:
 * this machine may be busy. One that is quick between two halts may have everything, and end the
 * stop, before the last of them.
 */
static void test_a_fast_stop_waits_for_a_standby_that_still_receives(void **state)
{
    const struct pg_action stop = new_action(PG_ACTION_STOP);
    const pid_t receiver = stop_receiver();
    uint64_t written = 0;

    (void)state;
    sql(b, "INSERT INTO t SELECT generate_series(1, 500000)", NULL, 0);
    (void)has_written_more(&written); /* The point to begin from. */
    local_start(b->local, &stop);
    for (int i = 0; i < 8 && b->done.id != stop.id; i++) {
        const uint64_t began_ms = clock_boot_ms();

        WAIT_FOR(a, time_since(clock_boot_ms(), began_ms) >= 150);
        (void)kill(receiver, SIGCONT); /* If it is still there. */
        WAIT_FOR(a, b->done.id == stop.id || has_written_more(&written));
        (void)kill(receiver, SIGSTOP);
    }
    (void)kill(receiver, SIGCONT);
    WAIT_FOR(b, b->done.id == stop.id);
    assert_int_equal(b->done.result, PG_RESULT_OK);
    assert_true(b->facts.shut_down_cleanly);
    WAIT_FOR(a, a->facts.received_lsn >= b->done.position.lsn);
    do_stop(a, PG_STOP_KILL);
}

static void test_a_fast_stop_does_not_wait_for_a_session_that_does_not_end(void **state)
{
    int result = 0;
    pid_t client;

    (void)state;
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    WAIT_FOR(a, a->facts.sql_ok);
    client = query_start("postgres", a->port, "SELECT pg_sleep(600)");
    WAIT_SQL(a, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'", "1");
    halt_session(a);
    do_stop(a, PG_STOP_FAST);
    WAIT_FOR(a, has_ended(client, &result));
}

/* Its checkpointer hangs, say. */
static void test_a_fast_stop_gives_way_to_an_immediate_one(void **state)
{
    const struct pg_action fast = new_action(PG_ACTION_STOP);
    struct pg_action immediate = new_action(PG_ACTION_STOP);
    uint64_t lsn;

    (void)state;
    immediate.stop = PG_STOP_IMMEDIATE;
    do_simple(b, PG_ACTION_START_PRIMARY, 13);
    sql(b, "INSERT INTO t VALUES (1)", NULL, 0);
    lsn = sql_lsn(b, "SELECT pg_current_wal_flush_lsn()");
    assert_int_equal(kill(child(b, "checkpointer"), SIGSTOP), 0);
    local_start(b->local, &fast);
    WAIT_FOR(b, b->facts.run == PG_RUN_STOPPING);
    expect_ok(b, &immediate);
    assert_int_equal(b->cancelled.id, fast.id);
    assert_false(b->facts.shut_down_cleanly);
    assert_false(b->facts.crashed);
    assert_true(b->done.position.lsn >= lsn);
    do_simple(b, PG_ACTION_START_PRIMARY, 14);
}

/* --- What comes before a planned stop. --- */

static void set_before_stop(const char *script)
{
    char path[TEST_PATH_SIZE];
    struct err err;

    test_path(path, b->dir, "before_stop.sh");
    test_ok(file_replace(path, script, strlen(script), 0755, &err), &err);
    test_path(path, b->dir, "before_stop.out");
    (void)unlink(path);
}

static void remove_before_stop(void)
{
    char path[TEST_PATH_SIZE];

    test_path(path, b->dir, "before_stop.sh");
    assert_int_equal(unlink(path), 0);
}

static void test_a_stop_is_prepared_while_the_server_serves(void **state)
{
    static const char writes[] = "#!/bin/sh\necho >$(dirname $0)/before_stop.out\n";
    struct pg_action stop = new_action(PG_ACTION_STOP);
    uint64_t lsn;
    uint64_t redo_lsn;

    (void)state;
    set_before_stop(writes);
    sql(b, "INSERT INTO t VALUES (1)", NULL, 0);
    lsn = sql_lsn(b, "SELECT pg_current_wal_flush_lsn()");
    do_simple(b, PG_ACTION_PREPARE_STOP, 14);
    assert_int_equal(b->facts.run, PG_RUN_UP);
    redo_lsn = sql_lsn(b, "SELECT redo_lsn FROM pg_control_checkpoint()");
    assert_true(redo_lsn >= lsn);
    assert_true(has_file(b, "before_stop.out"));
    set_before_stop(writes);
    stop.prepared = true;
    expect_ok(b, &stop);
    assert_false(has_file(b, "before_stop.out")); /* Once is enough. */
    do_simple(b, PG_ACTION_START_PRIMARY, 15);
    do_stop(b, PG_STOP_FAST);
    assert_true(has_file(b, "before_stop.out"));
    remove_before_stop();
    do_simple(b, PG_ACTION_START_PRIMARY, 16);
}

static void test_a_preparation_gives_way_to_whatever_comes(void **state)
{
    const struct pg_action prepare = new_action(PG_ACTION_PREPARE_STOP);
    const pid_t checkpointer = child(b, "checkpointer");

    (void)state;
    assert_int_equal(kill(checkpointer, SIGSTOP), 0);
    local_start(b->local, &prepare);
    WAIT_FOR(b, waits_for_checkpoint(b));
    do_simple(b, PG_ACTION_RELOAD, 16);
    assert_int_equal(b->cancelled.id, prepare.id);
    assert_int_equal(kill(checkpointer, SIGCONT), 0);
}

static void test_a_preparation_ends_with_the_server(void **state)
{
    static const char hangs[] = "#!/bin/sh\necho >$(dirname $0)/before_stop.out\nexec sleep 1000\n";
    struct pg_action prepare = new_action(PG_ACTION_PREPARE_STOP);

    (void)state;
    set_before_stop(hangs);
    local_start(b->local, &prepare);
    WAIT_FOR(b, has_file(b, "before_stop.out"));
    WAIT_FOR(b, strstr(b->facts.progress, "before_stop") != NULL); /* People read why it waits. */
    assert_int_equal(kill(postmaster(b), SIGKILL), 0);
    WAIT_FOR(b, b->done.id == prepare.id);
    assert_int_equal(b->done.result, PG_RESULT_FAILED);
    remove_before_stop();
    WAIT_FOR(b, b->facts.run == PG_RUN_STOPPED && b->facts.wal_end.lsn != 0);
    do_simple(b, PG_ACTION_START_PRIMARY, 17);
    prepare = new_action(PG_ACTION_PREPARE_STOP);
    assert_int_equal(kill(child(b, "checkpointer"), SIGSTOP), 0);
    local_start(b->local, &prepare);
    WAIT_FOR(b, waits_for_checkpoint(b));
    assert_int_equal(kill(postmaster(b), SIGKILL), 0);
    WAIT_FOR(b, b->done.id == prepare.id);
    WAIT_FOR(b, b->facts.run == PG_RUN_STOPPED && b->facts.wal_end.lsn != 0);
}

static void assert_restart_is_refused(const char *dynamic_json, const char *why)
{
    struct pg_action prepare = new_action(PG_ACTION_PREPARE_STOP);

    prepare.restarts = true;
    reload_with(b, dynamic_json);
    assert_int_equal(run_action(b, &prepare), PG_RESULT_REFUSED);
    assert_non_null(strstr(b->done.text, why));
}

/* A trial has none, so it does not find this. */
static void test_a_restart_that_the_slots_would_end_is_refused(void **state)
{
    (void)state;
    configure(
        b, "{\"postgresql\": {\"parameters\": {\"wal_level\": \"logical\","
           " \"track_activity_query_size\": \"2kB\"}}}");
    do_simple(b, PG_ACTION_START_PRIMARY, 18);
    sql(b,
        "SELECT pg_create_logical_replication_slot('slot' || n, 'pgoutput')"
        " FROM generate_series(1, 5) AS n",
        NULL, 0);
    assert_restart_is_refused("{}", "drop the logical slot \"slot1\", or keep wal_level: logical");
    assert_restart_is_refused(
        "{\"postgresql\": {\"parameters\": {\"wal_level\": \"logical\","
        " \"max_replication_slots\": 4}}}",
        "replication slots, and max_replication_slots is 4");
    sql(b, "SELECT pg_drop_replication_slot('slot' || n) FROM generate_series(1, 5) AS n", NULL, 0);
    reload_with(b, "{}");
}

/* ALTER SYSTEM takes all of this, and PostgreSQL says nothing before it starts. */
static void test_a_restart_that_alter_system_would_end_is_refused(void **state)
{
    struct pg_action prepare = new_action(PG_ACTION_PREPARE_STOP);

    (void)state;
    sql(b, "ALTER SYSTEM SET shared_preload_libraries = 'auto_explain,pg_prewarm'", NULL, 0);
    assert_restart_is_refused("{}", "could not access file \"auto_explain,pg_prewarm\"");
    sql(b, "ALTER SYSTEM SET shared_preload_libraries = auto_explain, pg_prewarm", NULL, 0);
    sql(b, "ALTER SYSTEM SET logging_collector = on", NULL, 0);
    sql(b, "ALTER SYSTEM SET log_directory = '/nowhere/log'", NULL, 0);
    assert_restart_is_refused("{}", "log_directory \"/nowhere/log\": No such file or directory");
    sql(b, "ALTER SYSTEM SET log_directory = 'made'", NULL, 0);
    if (proc_memory_bytes(true) == 0) {
        sql(b, "ALTER SYSTEM SET huge_pages = on", NULL, 0);
        assert_restart_is_refused("{}", "could not map anonymous shared memory");
        sql(b, "ALTER SYSTEM RESET huge_pages", NULL, 0);
    }
    prepare.restarts = true;
    expect_ok(b, &prepare);
    sql(b, "ALTER SYSTEM RESET ALL", NULL, 0);
}

/* The next primary would have the same roles, and its daemon could not log in. */
static void test_a_switchover_after_which_no_daemon_could_log_in_is_refused(void **state)
{
    struct pg_action prepare = new_action(PG_ACTION_PREPARE_STOP);

    (void)state;
    query_run_as("tester", b->port, "ALTER ROLE postgres NOLOGIN", NULL, 0);
    assert_int_equal(run_action(b, &prepare), PG_RESULT_FAILED);
    assert_non_null(strstr(b->done.text, "needs a superuser \"postgres\" with LOGIN"));
    query_run_as("tester", b->port, "ALTER ROLE postgres LOGIN", NULL, 0);
    do_simple(b, PG_ACTION_PREPARE_STOP, 0);
    query_run_as("tester", b->port, "ALTER ROLE postgres NOSUPERUSER", NULL, 0);
    WAIT_FOR(b, !b->facts.sql_ok);
    prepare = new_action(PG_ACTION_PREPARE_STOP);
    assert_int_equal(run_action(b, &prepare), PG_RESULT_REFUSED);
    assert_non_null(strstr(b->done.text, "\"postgres\" is no superuser"));
    query_run_as("tester", b->port, "ALTER ROLE postgres SUPERUSER", NULL, 0);
    WAIT_FOR(b, !b->local->libraries->locked_out);
    do_simple(b, PG_ACTION_PREPARE_STOP, 0);
}

/* PostgreSQL calls that an error until it is restarted. */
static void test_a_parameter_that_was_removed_refuses_no_restart(void **state)
{
    struct pg_action prepare = new_action(PG_ACTION_PREPARE_STOP);

    (void)state;
    assert_sql(
        b, "SELECT count(*) FROM pg_file_settings WHERE error ~ 'track_activity_query_size'", "1");
    prepare.restarts = true;
    expect_ok(b, &prepare);
}

/* Our own session would hold it up for ever. */
static void test_a_smart_shutdown_by_hand_is_told_and_made_a_fast_one(void **state)
{
    (void)state;
    assert_int_equal(kill(postmaster(b), SIGTERM), 0);
    WAIT_FOR(b, b->facts.unfit == PG_UNFIT_SHUTTING);
    assert_int_equal(b->facts.run, PG_RUN_UP);
    do_stop(b, PG_STOP_FAST);
    assert_true(b->facts.shut_down_cleanly);
    assert_int_equal(b->facts.unfit, PG_FIT);
    do_simple(b, PG_ACTION_START_PRIMARY, 19);
}

static void test_a_standby_is_not_started_writable(void **state)
{
    struct pg_action action = new_action(PG_ACTION_START_PRIMARY);

    (void)state;
    action.epoch = 99;
    assert_int_equal(a->facts.run, PG_RUN_STOPPED);
    assert_int_equal(run_action(a, &action), PG_RESULT_REFUSED);
}

/* --- Standbys that get no further. --- */

/* A user's pause stays, and ends for a promotion. To resume this one would end the server. */
static void test_replay_that_a_lower_parameter_blocks_needs_a_restart(void **state)
{
    struct pg_action promote = new_action(PG_ACTION_PROMOTE);

    (void)state;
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
static void test_a_segment_that_was_received_in_part_does_not_end_a_standby(void **state)
{
    (void)state;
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
    client = query_start(role, a->port, "SELECT repeat('x', 100000000), pg_sleep(1)");
    WAIT_SQL(
        a,
        "SELECT count(*) FROM pg_stat_activity"
        " WHERE wait_event = 'PgSleep' AND query LIKE 'SELECT repeat%'",
        "1");
    assert_int_equal(kill(client, SIGSTOP), 0);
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

static void test_replay_does_not_wait_for_ever_for_a_client_that_reads_nothing(void **state)
{
    pid_t client;
    uint64_t lsn;

    (void)state;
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
static void test_a_promotion_skips_timelines_that_others_may_have_begun(void **state)
{
    const uint32_t served = b->facts.position.timeline;
    const struct files_timelines skipped = {.own = served, .served = served, .next = served + 2};
    struct pg_action promote;
    struct hidden hidden;
    struct err err;
    pid_t client;

    (void)state;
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

static void test_a_restart_ends_the_search_for_a_lost_timeline(void **state)
{
    const uint32_t served = a->facts.position.timeline;
    struct pg_action promote = new_action(PG_ACTION_PROMOTE);

    (void)state;
    do_stop(a, PG_STOP_FAST);
    WAIT_FOR(a, a->facts.wal_end.lsn != 0);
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
static void test_a_promotion_skips_wal_that_subscribers_may_have_read(void **state)
{
    struct pg_action promote = new_action(PG_ACTION_PROMOTE);

    (void)state;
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
    WAIT_FOR(
        b,
        strstr(b->facts.problems[PG_PROBLEM_SLOTS], "if a subscriber used it, it lacks changes") !=
            NULL);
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

static void test_a_standby_that_lets_nobody_in_is_promoted_all_the_same(void **state)
{
    pid_t client;
    uint64_t lsn;
    int result = 0;

    (void)state;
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
    do_stop(b, PG_STOP_KILL);
    WAIT_FOR(b, has_ended(client, &result));
    do_simple(a, PG_ACTION_CUT, 0);
    assert_false(a->facts.sql_ok); /* Its end is not known yet. */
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
static void test_a_promotion_does_not_sleep_because_a_stream_has_failed_lately(void **state)
{
    const pid_t startup = child(b, "startup");
    struct pg_action promote = new_action(PG_ACTION_PROMOTE);
    uint64_t looked_ms;

    (void)state;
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

static void test_a_restore_command_that_ends_a_standby_is_left_out(void **state)
{
    struct pg_action start = new_action(PG_ACTION_START_STANDBY);

    (void)state;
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
    assert_non_null(strstr(a->facts.problems[PG_PROBLEM_PROGRAM], "it ends PostgreSQL"));
    do_stop(a, PG_STOP_FAST);
    configure(a, "{}");
}

static void test_an_observed_standby_says_why_it_ends(void **state)
{
    struct pg_action start = new_action(PG_ACTION_START_STANDBY);
    char path[TEST_PATH_SIZE];
    struct err err;

    (void)state;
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

static void test_wal_of_a_timeline_that_was_given_up_is_not_measured(void **state)
{
    struct pg_action rewind;
    uint64_t lsn;

    (void)state;
    do_towards(a, PG_ACTION_CLONE, b); /* The tests before have left it on another line. */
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
        " /usr/lib/postgresql/15/bin/postgres --single -D %s --wal_level=replica template1",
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
static void test_a_standby_that_somebody_made_writable_is_marked(void **state)
{
    (void)state;
    /* A look at the files half way would be followed by a second one, which marks them again. */
    WAIT_FOR(a, is_at_rest(a));
    write_as_primary(a);
    WAIT_FOR(a, a->facts.record.forked && is_at_rest(a));
    assert_true(file_has(a, "pgbaton.record", "forked: yes"));
}

/* However it came to this WAL. */
static void test_a_standby_that_is_ahead_of_its_primary_is_marked(void **state)
{
    (void)state;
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
static void test_a_standby_whose_wal_is_removed_says_so(void **state)
{
    (void)state;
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

static void test_wal_that_ends_with_its_segment_is_measured(void **state)
{
    uint64_t lsn;

    (void)state;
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

/* So it is with one that sends a long error message, which its client does not read. */
static void test_a_session_that_locks_the_catalogue_and_does_not_end_is_killed(void **state)
{
    pid_t locker;
    int result = 0;

    (void)state;
    do_simple(b, PG_ACTION_START_PRIMARY, 99);
    locker = start_tenant_with_lock(b, "COPY (SELECT) TO PROGRAM 'kill -STOP $PPID'");
    WAIT_FOR(b, (b->local->probe->ended_ms = 0, b->facts.run == PG_RUN_STOPPED));
    WAIT_FOR(b, has_ended(locker, &result));
}

static void test_a_callback_is_told_action_role_and_scope(void **state)
{
    static const char script[] = "#!/bin/sh\necho \"$@\" >$(dirname $0)/callback.out.new\n"
                                 "mv $(dirname $0)/callback.out.new $(dirname $0)/callback.out\n";
    char path[TEST_PATH_SIZE];
    char text[128];
    struct err err;

    (void)state;
    test_path(path, a->dir, "callback.sh");
    test_ok(file_replace(path, script, sizeof script - 1, 0755, &err), &err);
    local_callback(a->local, PG_CALLBACK_ROLE_CHANGE, "primary", "story");
    WAIT_FOR(a, has_file(a, "callback.out"));
    test_path(path, a->dir, "callback.out");
    test_ok(file_read(path, text, sizeof text, NULL, &err), &err);
    assert_string_equal(text, "on_role_change primary story\n");
}

/* A pause and the like change the cluster's configuration, but nothing for PostgreSQL. */
static void test_on_reload_needs_a_change_or_a_person(void **state)
{
    static const char script[] = "#!/bin/sh\n: >$(dirname $0)/reload.$3\n";
    char path[TEST_PATH_SIZE];
    struct err err;

    (void)state;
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

static void test_a_callback_that_runs_may_finish_when_the_daemon_ends(void **state)
{
    static const char script[] = "#!/bin/sh\ncd $(dirname $0) && touch callback.begun\n"
                                 "while [ ! -e callback.go ]; do sleep 0.02; done\n"
                                 "touch callback.finished\n";
    char path[TEST_PATH_SIZE];
    struct err err;

    (void)state;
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
}

/* After a failure the rest of the story would only wait for one deadline after the other. */
static void run_unless_broken(void **state)
{
    static bool is_broken;
    const struct CMUnitTest *test = *state;

    if (is_broken) {
        skip();
    }
    is_broken = true;
    test->test_func(state); /* It does not return if it fails. */
    is_broken = false;
}

int main(void)
{
    struct CMUnitTest story[] = {
        cmocka_unit_test(test_who_is_not_there_is_not_signalled),
        cmocka_unit_test(test_an_empty_directory_is_seen_as_empty),
        cmocka_unit_test(test_nothing_can_be_started_in_an_empty_directory),
        cmocka_unit_test(test_a_failed_initdb_leaves_no_password_behind),
        cmocka_unit_test(test_a_new_cluster_is_not_made_with_wrong_access_lines),
        cmocka_unit_test(test_initdb_makes_a_directory_with_a_record),
        cmocka_unit_test(test_a_second_initdb_is_refused),
        cmocka_unit_test(test_a_writable_start_ends_with_the_marker),
        cmocka_unit_test(test_a_new_cluster_sorts_as_the_environment_says),
        cmocka_unit_test(test_not_everybody_may_write_messages_into_the_wal_of_a_new_cluster),
        cmocka_unit_test(test_that_everybody_may_write_such_messages_is_told),
        cmocka_unit_test(test_bootstrap_makes_roles_and_runs_the_command),
        cmocka_unit_test(test_alter_system_does_not_override_the_daemon),
        cmocka_unit_test(test_alter_system_gives_no_server_a_trigger_file),
        cmocka_unit_test(test_parameters_that_postgresql_refuses_are_left_out),
        cmocka_unit_test(test_any_number_of_parameters_may_be_refused),
        cmocka_unit_test(test_a_change_that_another_one_overtakes_is_not_judged),
        cmocka_unit_test(test_what_postgresql_would_not_start_with_is_refused),
        cmocka_unit_test(test_a_refused_setting_is_tried_again_with_each_reload),
        cmocka_unit_test(test_a_server_that_had_libraries_does_not_go_on_without_them),
        cmocka_unit_test(test_a_server_that_had_tls_does_not_go_on_without_it),
        cmocka_unit_test(test_a_restore_command_without_its_program_is_told),
        cmocka_unit_test(test_on_reload_needs_a_change_or_a_person),
        cmocka_unit_test(test_refused_settings_that_were_decided_stay_as_they_were),
        cmocka_unit_test(test_a_changed_parameter_of_the_command_line_waits_for_a_restart),
        cmocka_unit_test(test_our_defaults_give_way_to_settings),
        cmocka_unit_test(test_a_refused_connection_is_tried_again_in_peace),
        cmocka_unit_test(test_a_server_that_serves_nobody_is_found),
        cmocka_unit_test(test_wal_that_nobody_tries_to_flush_says_nothing_about_the_disk),
        cmocka_unit_test(test_wal_that_stands_still_is_noticed),
        cmocka_unit_test(test_a_tenant_who_waits_for_the_catalogue_keeps_nobody_from_logging_in),
        cmocka_unit_test(test_a_long_lock_on_the_catalogue_ends_before_the_server_is_killed_for_it),
        cmocka_unit_test(test_a_tenant_who_takes_all_locks_is_thrown_out),
        cmocka_unit_test(test_so_is_a_worker_that_has_many_for_him),
        cmocka_unit_test(test_parameters_of_the_other_role_are_asked_about_too),
        cmocka_unit_test(test_a_query_that_new_settings_overtake_is_not_believed_for_long),
        cmocka_unit_test(test_a_clone_keeps_its_places_and_what_others_have_there),
        cmocka_unit_test(test_a_new_daemon_ends_the_clone_of_the_one_before),
        cmocka_unit_test(test_a_clone_is_a_directory_of_its_own_with_the_same_wal),
        cmocka_unit_test(test_programs_and_the_server_have_the_home_of_their_user),
        cmocka_unit_test(test_a_clone_may_leave_out_the_methods_of_the_settings),
        cmocka_unit_test(test_a_method_may_keep_the_data_and_gives_way_if_it_fails),
        cmocka_unit_test(test_a_backup_of_another_cluster_gives_way_to_the_next_method),
        cmocka_unit_test(test_a_backup_from_before_the_newest_epoch_does_not_claim_its_wal),
        cmocka_unit_test(test_a_clone_of_another_cluster_is_refused),
        cmocka_unit_test(test_a_standby_starts_without_upstream),
        cmocka_unit_test(test_a_standby_starts_under_the_guard_that_is_installed),
        cmocka_unit_test(test_a_standby_follows_by_reload),
        cmocka_unit_test(test_the_primary_asks_in_seconds_whether_its_standby_is_there),
        cmocka_unit_test(test_a_tenant_who_takes_all_locks_of_a_standby_is_thrown_out),
        cmocka_unit_test(test_another_clusters_primary_is_not_followed),
        cmocka_unit_test(test_commits_wait_for_the_standby_that_is_named),
        cmocka_unit_test(test_a_tenant_with_all_locks_does_not_keep_new_names_from_a_standby),
        cmocka_unit_test(test_a_standby_that_does_not_answer_is_told),
        cmocka_unit_test(test_names_that_somebody_sets_in_a_file_are_set_back),
        cmocka_unit_test(test_names_that_the_session_of_the_daemon_never_sees_are_set_back),
        cmocka_unit_test(test_an_upstream_that_somebody_sets_in_a_file_is_set_back),
        cmocka_unit_test(test_a_line_with_an_error_is_told_and_does_not_prevent_a_cut),
        cmocka_unit_test(test_the_names_are_read_where_the_socket_is_closed_now),
        cmocka_unit_test(test_that_every_commit_waits_is_told),
        cmocka_unit_test(test_commits_that_did_not_wait_are_counted),
        cmocka_unit_test(test_a_wal_sender_that_hangs_keeps_the_old_names_in_effect),
        cmocka_unit_test(test_a_commit_that_waits_already_is_released_by_the_new_names),
        cmocka_unit_test(test_commits_that_wait_are_released_even_if_they_have_all_connections),
        cmocka_unit_test(test_names_count_again_only_when_the_checkpointer_has_them),
        cmocka_unit_test(test_only_a_standby_that_holds_all_commits_needs_no_session_for_new_names),
        cmocka_unit_test(test_such_a_standby_has_the_new_names_only_when_it_has_taken_the_reload),
        cmocka_unit_test(test_what_a_twin_of_a_standby_confirms_counts_as_bypassed),
        cmocka_unit_test(test_the_nodes_of_a_synchronous_cluster_note_how_far_their_wal_reaches),
        cmocka_unit_test(test_a_primary_without_standbys_doubts_its_disk_until_it_has_written),
        cmocka_unit_test(test_a_locale_of_a_database_that_this_machine_lacks_is_told),
        cmocka_unit_test(test_an_archive_is_out_of_the_files_before_a_promotion),
        cmocka_unit_test(test_a_standby_says_why_it_gets_no_wal),
        cmocka_unit_test(test_cut_ends_the_stream_for_good),
        cmocka_unit_test(test_a_standby_keeps_the_wal_that_a_member_lacks),
        cmocka_unit_test(test_a_slot_is_kept_for_a_member_that_is_absent_but_not_for_ever),
        cmocka_unit_test(test_pre_promote_can_refuse),
        cmocka_unit_test(test_promotion_makes_a_new_timeline_and_the_marker),
        cmocka_unit_test(test_a_promotion_is_followed_by_a_quick_checkpoint),
        cmocka_unit_test(test_an_epoch_that_is_over_is_refused_by_the_guard),
        cmocka_unit_test(test_a_clean_stop_reports_the_end_of_wal),
        cmocka_unit_test(test_a_pause_does_not_leave_what_had_ended_to_users),
        cmocka_unit_test(test_a_node_without_checksums_is_not_rewound_from_one_with_them),
        cmocka_unit_test(test_a_rewound_primary_follows_the_new_one),
        cmocka_unit_test(test_a_standby_that_runs_already_is_cut_off_from_its_upstream),
        cmocka_unit_test(test_the_record_names_the_newest_epoch_in_the_wal_of_a_crash),
        cmocka_unit_test(test_a_new_daemon_finds_the_server_as_it_was),
        cmocka_unit_test(test_a_new_daemon_keeps_the_settings_of_the_servers_role),
        cmocka_unit_test(test_the_password_of_a_key_is_only_in_the_password_file),
        cmocka_unit_test(test_a_new_daemon_leaves_the_stream_alone),
        cmocka_unit_test(test_a_server_goes_first_only_for_a_moment_even_if_its_daemon_ends),
        cmocka_unit_test(test_a_new_daemon_tells_a_grantee_for_whom_commits_wait),
        cmocka_unit_test(test_bootstrap_finds_a_way_past_new_access_lines),
        cmocka_unit_test(test_a_new_daemon_that_is_refused_lets_itself_in),
        cmocka_unit_test(test_a_server_without_a_session_is_known_by_its_files),
        cmocka_unit_test(test_a_database_that_is_gone_is_replaced),
        cmocka_unit_test(test_a_database_that_is_closed_is_replaced),
        cmocka_unit_test(test_a_database_that_no_session_of_ours_can_use_is_replaced),
        cmocka_unit_test(test_a_database_that_is_open_again_is_used_even_if_template1_is_closed),
        cmocka_unit_test(test_a_database_can_be_made_while_that_of_the_settings_is_gone),
        cmocka_unit_test(test_a_password_file_that_was_swept_away_is_written_again),
        cmocka_unit_test(test_a_clean_stop_is_received_to_its_last_byte),
        cmocka_unit_test(test_an_old_primary_that_stopped_in_time_needs_no_rewind),
        cmocka_unit_test(test_a_crash_is_seen_and_the_end_of_wal_found),
        cmocka_unit_test(test_the_last_wal_is_given_only_while_the_files_end_there),
        cmocka_unit_test(test_the_end_of_wal_is_found_when_the_programs_are_back),
        cmocka_unit_test(test_a_crashed_server_starts_again_in_place),
        cmocka_unit_test(test_a_restart_without_the_programs_is_refused),
        cmocka_unit_test(test_a_session_that_does_not_end_holds_up_a_promotion_once),
        cmocka_unit_test(test_a_crashed_primary_is_rewound),
        cmocka_unit_test(test_a_start_that_fails_is_followed_by_one_with_the_settings_of_before),
        cmocka_unit_test(test_a_start_that_alter_system_prevents_is_followed_by_one_without),
        cmocka_unit_test(test_a_wrong_line_in_another_file_costs_nothing_that_alter_system_has_set),
        cmocka_unit_test(test_alter_system_gives_no_standby_a_recovery_target),
        cmocka_unit_test(test_a_library_that_is_not_there_locks_nobody_out),
        cmocka_unit_test(test_a_replica_tells_that_its_next_stream_would_be_refused),
        cmocka_unit_test(test_the_end_of_a_stream_does_not_pass_for_a_login_that_succeeded),
        cmocka_unit_test(test_that_wal_is_not_archived_is_told),
        cmocka_unit_test(test_a_standby_that_somebody_promoted_is_rewound),
        cmocka_unit_test(test_a_rewind_that_is_refused_leaves_the_database_whole),
        cmocka_unit_test(test_a_rewind_that_the_source_ends_has_only_failed),
        cmocka_unit_test(test_a_rewind_that_breaks_off_leaves_no_database),
        cmocka_unit_test(test_a_rewind_that_is_cancelled_leaves_no_database),
        cmocka_unit_test(test_a_rewind_under_load_becomes_consistent_by_streaming),
        cmocka_unit_test(test_a_stop_cancels_a_clone_and_leaves_it_partial),
        cmocka_unit_test(test_a_rewind_that_cannot_reach_its_source_changes_nothing),
        cmocka_unit_test(test_a_rewind_for_an_older_timeline_of_its_source_changes_nothing),
        cmocka_unit_test(test_a_server_that_ran_before_is_taken_over),
        cmocka_unit_test(test_a_server_that_somebody_starts_beside_us_is_taken_over),
        cmocka_unit_test(test_a_standby_is_not_started_writable),
        cmocka_unit_test(test_the_guards_death_is_the_servers_and_counts_as_a_crash),
        cmocka_unit_test(test_a_server_that_takes_the_place_of_one_that_starts_is_seen_at_once),
        cmocka_unit_test(test_a_primary_whose_signal_file_is_removed_is_watched),
        cmocka_unit_test(test_a_record_that_is_removed_while_the_server_runs_comes_back),
        cmocka_unit_test(test_the_signal_file_is_back_while_a_primary_recovers),
        cmocka_unit_test(test_a_primary_that_ran_before_is_taken_over_without_a_restart),
        cmocka_unit_test(test_a_primary_that_is_granted_again_gets_the_next_marker_and_goes_on),
        cmocka_unit_test(test_a_fast_stop_does_not_wait_for_a_standby_that_hangs),
        cmocka_unit_test(test_a_fast_stop_waits_for_a_standby_that_still_receives),
        cmocka_unit_test(test_a_fast_stop_does_not_wait_for_a_session_that_does_not_end),
        cmocka_unit_test(test_a_fast_stop_gives_way_to_an_immediate_one),
        cmocka_unit_test(test_a_stop_is_prepared_while_the_server_serves),
        cmocka_unit_test(test_a_preparation_gives_way_to_whatever_comes),
        cmocka_unit_test(test_a_preparation_ends_with_the_server),
        cmocka_unit_test(test_a_restart_that_the_slots_would_end_is_refused),
        cmocka_unit_test(test_a_restart_that_alter_system_would_end_is_refused),
        cmocka_unit_test(test_a_switchover_after_which_no_daemon_could_log_in_is_refused),
        cmocka_unit_test(test_a_parameter_that_was_removed_refuses_no_restart),
        cmocka_unit_test(test_a_smart_shutdown_by_hand_is_told_and_made_a_fast_one),
        cmocka_unit_test(test_replay_that_a_lower_parameter_blocks_needs_a_restart),
        cmocka_unit_test(test_a_segment_that_was_received_in_part_does_not_end_a_standby),
        cmocka_unit_test(test_replay_does_not_wait_for_ever_for_a_client_that_reads_nothing),
        cmocka_unit_test(test_a_promotion_skips_timelines_that_others_may_have_begun),
        cmocka_unit_test(test_a_restart_ends_the_search_for_a_lost_timeline),
        cmocka_unit_test(test_a_promotion_skips_wal_that_subscribers_may_have_read),
        cmocka_unit_test(test_a_standby_that_lets_nobody_in_is_promoted_all_the_same),
        cmocka_unit_test(test_a_promotion_does_not_sleep_because_a_stream_has_failed_lately),
        cmocka_unit_test(test_an_observed_standby_says_why_it_ends),
        cmocka_unit_test(test_a_restore_command_that_ends_a_standby_is_left_out),

        cmocka_unit_test(test_wal_of_a_timeline_that_was_given_up_is_not_measured),
        cmocka_unit_test(test_a_standby_that_somebody_made_writable_is_marked),
        cmocka_unit_test(test_a_standby_that_is_ahead_of_its_primary_is_marked),
        cmocka_unit_test(test_a_standby_whose_wal_is_removed_says_so),
        cmocka_unit_test(test_wal_that_ends_with_its_segment_is_measured),
        cmocka_unit_test(test_a_session_that_locks_the_catalogue_and_does_not_end_is_killed),
        cmocka_unit_test(test_a_callback_is_told_action_role_and_scope),
        cmocka_unit_test(test_a_callback_that_runs_may_finish_when_the_daemon_ends),
    };
    struct CMUnitTest tests[ARRAY_SIZE(story)];

    for (size_t i = 0; i < ARRAY_SIZE(story); i++) {
        tests[i] = story[i];
        tests[i].test_func = run_unless_broken;
        tests[i].initial_state = &story[i];
    }
    (void)setenv("LC_ALL", "C.UTF-8", 1);
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
