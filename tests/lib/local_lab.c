#include "tests/lib/local_lab.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "conf/load_sys.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/os/subprogram_sys.h"
#include "pgctl/record.h"
#include "tests/lib/postgres.h"
#include "tests/lib/query.h"

/* A test with this lab takes the daemon's place, so it is started for the daemon's subprograms. The
 * C library calls this before main(), with the same arguments. */
__attribute__((constructor)) static void run_subprogram(int argc, char *argv[])
{
    subprogram_run_if_named(argc, argv);
}

uv_loop_t loop;
char folder[TEST_PATH_SIZE];
struct node_under_test nodes[NODES];
struct node_under_test *const a = &nodes[0];
struct node_under_test *const b = &nodes[1];
uint64_t next_id = 1;
char guard_program[TEST_PATH_SIZE];
char log_text[LOG_SIZE];
uint32_t refused_renewals;
bool has_strange_names;
const char *first_line = "host replication repl 127.0.0.1/32 trust";

static uv_timer_t heartbeat; /* So that waiting looks at its deadline. */

static void keep_log(enum log_level level, const char *message)
{
    const size_t used = strlen(log_text);

    (void)fprintf(stderr, "%s: %s\n", log_level_name(level), message);
    (void)snprintf(&log_text[used], sizeof log_text - used, "%s\n", message);
    if (strstr(message, "the guard refused \"renew\"") != NULL) {
        refused_renewals++;
    }
}

int count_in_log(const char *words)
{
    int count = 0;

    for (const char *at = strstr(log_text, words); at != NULL; at = strstr(at + 1, words)) {
        count++;
    }
    return count;
}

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

struct pg_action new_action(enum pg_action_kind kind)
{
    return (struct pg_action){
        .kind = kind,
        .id = next_id++,
        .fence_at_ms = clock_boot_ms() + LEASE_MS - 1000,
        .deadline_ms = clock_boot_ms() + LEASE_MS,
    };
}

enum pg_result run_action(struct node_under_test *node, const struct pg_action *action)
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

void expect_ok(struct node_under_test *node, const struct pg_action *action)
{
    if (run_action(node, action) != PG_RESULT_OK) {
        fail_msg("%s: %s: %s", node->name, pg_action_name(action->kind), node->done.text);
    }
}

void do_simple(struct node_under_test *node, enum pg_action_kind kind, uint64_t epoch)
{
    struct pg_action action = new_action(kind);

    action.epoch = epoch;
    expect_ok(node, &action);
}

void do_stop(struct node_under_test *node, enum pg_stop stop)
{
    struct pg_action action = new_action(PG_ACTION_STOP);

    action.stop = stop;
    expect_ok(node, &action);
}

struct pg_action towards(enum pg_action_kind kind, const struct node_under_test *source)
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

void do_towards(
    struct node_under_test *node, enum pg_action_kind kind, const struct node_under_test *source)
{
    const struct pg_action action = towards(kind, source);

    expect_ok(node, &action);
}

void sql(const struct node_under_test *node, const char *query, char *cell, size_t cell_size)
{
    query_run(node->port, query, cell, cell_size);
}

void assert_sql(const struct node_under_test *node, const char *query, const char *expected)
{
    char cell[128];

    sql(node, query, cell, sizeof cell);
    assert_string_equal(cell, expected);
}

bool shows(const struct node_under_test *node, const char *setting, const char *value)
{
    char query[128];
    char cell[128];

    (void)snprintf(query, sizeof query, "SHOW %s", setting);
    sql(node, query, cell, sizeof cell);
    return text_equal(cell, value);
}

uint64_t sql_lsn(const struct node_under_test *node, const char *query)
{
    char cell[64];
    uint64_t lsn = 0;

    sql(node, query, cell, sizeof cell);
    assert_true(pg_lsn_parse(cell, &lsn));
    return lsn;
}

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

void load_settings(struct node_under_test *node, bool refuses)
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

struct conf_effective *read_effective(struct node_under_test *node)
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

void reload_settings(struct node_under_test *node)
{
    struct conf_effective *old = node->effective;

    node->effective = read_effective(node);
    local_configure(node->local, &node->file.conf, node->effective);
    conf_effective_destroy(old);
}

void change_superuser(struct node_under_test *node, const char *name)
{
    conf_unload(&node->file);
    node->superuser = name;
    load_settings(node, false);
    reload_settings(node);
}

void configure(struct node_under_test *node, const char *dynamic_json)
{
    node->dynamic_json = dynamic_json;
    reload_settings(node);
}

void open_node(struct node_under_test *node)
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

void close_node(struct node_under_test *node)
{
    local_close(node->local);
    WAIT_FOR(node, node->closed);
    conf_effective_destroy(node->effective);
}

void install_programs(const struct node_under_test *node)
{
    char path[TEST_PATH_SIZE];

    test_path(path, node->dir, "bin");
    assert_int_equal(symlink(TEST_POSTGRES "/bin", path), 0);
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

void set_up_nodes(void)
{
    const char *build = getenv("PGBATON_BUILD");

    (void)setenv("LC_ALL", "C.UTF-8", 1);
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
}

void signal_guard(const struct node_under_test *node, int signal_number)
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

void end_guard(const struct node_under_test *node)
{
    signal_guard(node, SIGTERM);
}

void tear_down_nodes(void)
{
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
}

bool has_file(const struct node_under_test *node, const char *name)
{
    char path[TEST_PATH_SIZE];
    struct stat info;

    test_path(path, node->dir, name);
    return lstat(path, &info) == 0; /* A link counts, wherever it leads. */
}

bool file_has(const struct node_under_test *node, const char *name, const char *words)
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

int pg_ctl(const struct node_under_test *node, const char *what)
{
    char command[TEST_PATH_SIZE * 3];

    (void)snprintf(
        command, sizeof command,
        "setpriv --reuid postgres --regid postgres --clear-groups"
        " " TEST_POSTGRES "/bin/pg_ctl -s -w -D %s %s",
        node->data, what);
    return system(command); /* NOLINT(cert-env33-c): fixed words. */
}

pid_t postmaster(const struct node_under_test *node)
{
    char path[TEST_PATH_SIZE];
    char text[512];
    struct err err;

    test_path(path, node->data, "postmaster.pid");
    return file_read(path, text, sizeof text, NULL, &err) == STATUS_OK
               ? (pid_t)strtol(text, NULL, 10)
               : 0;
}

pid_t child(const struct node_under_test *node, const char *kind)
{
    const pid_t pid = proc_find_child(postmaster(node), kind, NULL);

    assert_true(pid > 0);
    return pid;
}

void reload_for_role(struct node_under_test *node, const char *role)
{
    char line[64];

    do_simple(node, PG_ACTION_RELOAD, 0);
    (void)snprintf(line, sizeof line, "test.role = '%s'", role);
    assert_true(file_has(node, "postgresql.conf", line));
}

void reload_with(struct node_under_test *node, const char *dynamic_json)
{
    configure(node, dynamic_json);
    do_simple(node, PG_ACTION_RELOAD, 0);
}

bool has_ended(pid_t child, int *result)
{
    return waitpid(child, result, WNOHANG) == child;
}

static bool can_log_in(const struct node_under_test *node)
{
    const pid_t child = query_start("postgres", node->port, "SELECT 1");
    int result = 0;

    assert_int_equal(waitpid(child, &result, 0), child);
    return result == 0;
}

void keep_tenant(const struct node_under_test *node, pid_t *tenant)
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

pid_t take_all_locks(const struct node_under_test *node)
{
    pid_t tenant = 0;

    WAIT_FOR(node, (keep_tenant(node, &tenant), !can_log_in(node)));
    return tenant;
}

pid_t start_tenant_with_lock(const struct node_under_test *node, const char *then)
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

uint32_t guard_pid(const struct node_under_test *node)
{
    return node->local->status.guard_pid;
}

void set_sync(struct node_under_test *node, struct pg_sync sync, const char *names)
{
    sync.id = node->local->sync.id + 1;
    local_set_sync(node->local, &sync);
    WAIT_FOR(node, node->facts.sync_id == sync.id);
    assert_sql(node, "SHOW synchronous_standby_names", names);
}

struct pg_sync wait_for_standby(const char *name)
{
    struct pg_sync sync = {.wanted = 1, .count = 1};

    text_copy_cut(sync.standbys[0].name, sizeof sync.standbys[0].name, name);
    return sync;
}

void append(const struct node_under_test *node, const char *name, const char *lines)
{
    char path[TEST_PATH_SIZE];
    FILE *file;

    test_path(path, node->data, name);
    file = fopen(path, "a");
    assert_non_null(file);
    assert_true(fputs(lines, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

bool waits_for_checkpoint(const struct node_under_test *node)
{
    char count[16];

    sql(node,
        "SELECT count(*) FROM pg_stat_activity WHERE query = 'CHECKPOINT' AND state = 'active'",
        count, sizeof count);
    return text_equal(count, "1");
}

void put_record(const struct node_under_test *node, const struct pg_record *record)
{
    char text[RECORD_TEXT_SIZE];
    char path[TEST_PATH_SIZE];
    struct err err;

    record_print(record, text);
    test_path(path, node->data, "pgbaton.record");
    test_ok(file_replace(path, text, strlen(text), 0644, &err), &err);
}

void remove_file(const struct node_under_test *node, const char *name)
{
    char path[TEST_PATH_SIZE];

    test_path(path, node->data, name);
    assert_int_equal(unlink(path), 0);
}

void halt_session(const struct node_under_test *node)
{
    char cell[16];

    sql(node, "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'", cell, sizeof cell);
    assert_true(strtol(cell, NULL, 10) > 0);
    assert_int_equal(kill((pid_t)strtol(cell, NULL, 10), SIGSTOP), 0);
}

struct hidden start_hidden(struct node_under_test *primary, struct node_under_test *standby)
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

void promote_past(
    struct node_under_test *node, const struct pg_action *promote, struct hidden hidden)
{
    int result = 0;

    log_text[0] = '\0';
    local_start(node->local, promote);
    WAIT_FOR(node, count_in_log("all clients are terminated") > 0);
    assert_true(proc_signal(hidden.session, SIGCONT));
    WAIT_FOR(node, has_ended(hidden.client, &result));
    WAIT_FOR(node, node->done.id == promote->id);
    assert_int_equal(node->done.result, PG_RESULT_OK);
}

void catch_up(struct node_under_test *standby, const struct node_under_test *primary)
{
    const uint64_t lsn = sql_lsn(primary, "SELECT pg_current_wal_flush_lsn()");

    WAIT_FOR(standby, standby->facts.replayed_lsn >= lsn);
}

bool sends_wal(const struct node_under_test *primary)
{
    return primary->facts.replica_count == 1 &&
           text_equal(primary->facts.replicas[0].state, "streaming");
}

static void follow(struct node_under_test *standby, struct node_under_test *primary)
{
    do_simple(standby, PG_ACTION_START_STANDBY, 0);
    do_towards(standby, PG_ACTION_FOLLOW, primary);
    WAIT_FOR(standby, text_equal(standby->facts.receiver_state, "streaming"));
    catch_up(standby, primary);
    WAIT_FOR(standby, standby->facts.record.marker_epoch == primary->facts.start_epoch);
    WAIT_FOR(primary, sends_wal(primary));
}

static void wait_until_empty(const struct node_under_test *node)
{
    WAIT_FOR(node, node->has_facts && node->facts.guard_ok && node->facts.run == PG_RUN_STOPPED);
    WAIT_FOR(node, node->facts.data == PG_DATA_EMPTY);
}

void make_primary(void)
{
    wait_until_empty(a);
    do_simple(a, PG_ACTION_INITDB, 0);
    do_simple(a, PG_ACTION_START_PRIMARY, 1);
    do_simple(a, PG_ACTION_BOOTSTRAP_SQL, 0);
}

void make_standby(void)
{
    sql(a, "CREATE TABLE t (n int)", NULL, 0);
    wait_until_empty(b);
    do_towards(b, PG_ACTION_CLONE, a);
    follow(b, a);
}

void switch_over(uint64_t epoch)
{
    do_stop(a, PG_STOP_FAST);
    WAIT_FOR(b, b->facts.received_lsn >= a->done.position.lsn);
    do_simple(b, PG_ACTION_CUT, 0);
    do_simple(b, PG_ACTION_PROMOTE, epoch);
    follow(a, b);
    sql(b, "CHECKPOINT", NULL, 0); /* So that its control file names the new timeline. */
    catch_up(a, b);
}
