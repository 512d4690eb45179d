/*
 * pgbouncer_uv.c with a real PgBouncer before a real PostgreSQL.
 */
#include "pgctl/pgbouncer/pgbouncer_uv.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "conf/tree.h"
#include "pgctl/os/subprogram_sys.h"
#include "tests/lib/postgres.h"
#include "tests/lib/query.h"

#define DEADLINE_MS 60000

static struct postgres server;
static uv_loop_t loop;
static uv_timer_t ticks; /* So that a condition is looked at again soon. */
static uint16_t port;    /* Of PgBouncer. */
static pid_t pooler;     /* 0: it does not run. */
static char databases[TEST_PATH_SIZE];
static char memory[4096];
static struct conf_pgbouncer conf;
static struct pgbouncer *pgbouncer;

static void on_tick(uv_timer_t *timer)
{
    (void)timer;
}

static void write_text(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static bool listens(void)
{
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const struct sockaddr_in address = {
        .sin_family = AF_INET,
        .sin_port = htons(port),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
    };
    const int rc = connect(fd, (const struct sockaddr *)&address, sizeof address);

    assert_int_not_equal(fd, -1);
    (void)close(fd);
    return rc == 0;
}

static void start_pooler(void)
{
    const uint64_t since_ms = clock_boot_ms();
    char settings[TEST_PATH_SIZE];
    char log[TEST_PATH_SIZE];
    char program[] = "/usr/sbin/pgbouncer";
    char *const argv[] = {program, settings, NULL};

    test_path(settings, server.dir, "pgbouncer.ini");
    test_path(log, server.dir, "log");
    pooler = postgres_start_program(log, argv);
    while (!listens()) {
        assert_true(clock_boot_ms() - since_ms < DEADLINE_MS);
        (void)usleep(10000);
    }
}

static void stop_pooler(void)
{
    assert_int_equal(kill(pooler, SIGKILL), 0);
    assert_int_equal(waitpid(pooler, NULL, 0), pooler);
    pooler = 0;
}

static void create_all(void)
{
    char settings[TEST_PATH_SIZE];
    char users[TEST_PATH_SIZE];
    char text[1024];

    postgres_create(&server);
    postgres_start(&server, true);
    port = postgres_free_port();
    test_path(databases, server.dir, "databases.ini");
    test_path(settings, server.dir, "pgbouncer.ini");
    test_path(users, server.dir, "users");
    write_text(databases, "");
    write_text(users, "\"postgres\" \"secret\"\n");
    (void)snprintf(
        text, sizeof text,
        "%%include %s\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = %u\n"
        "unix_socket_dir = %s\nauth_type = trust\nauth_file = %s\npool_mode = transaction\n"
        "server_login_retry = 1\n",
        databases, (unsigned)port, server.dir, users);
    write_text(settings, text);
    start_pooler();
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_timer_init(&loop, &ticks), 0);
}

static void destroy_all(void)
{
    uv_close((uv_handle_t *)&ticks, NULL);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    stop_pooler();
    postgres_destroy(&server);
}

AROUND_ALL_TESTS(create_all, destroy_all);

static void open_one(void)
{
    struct tree tree;
    struct node *hosts;
    struct node *map;

    tree_init(&tree, memory, sizeof memory);
    hosts = tree_list(&tree);
    tree_append(hosts, tree_string(&tree, server.dir));
    map = tree_map(&tree);
    tree_put(&tree, map, "*", tree_string(&tree, "pool_size=5"));
    tree_put(&tree, map, "my db", tree_string(&tree, "")); /* No file of PgBouncer can name it. */
    conf = (struct conf_pgbouncer){
        .hosts = hosts,
        .port = port,
        .username = "pgbouncer",
        .databases_file = databases,
        .databases = map,
    };
    assert_int_equal(uv_timer_start(&ticks, on_tick, 10, 10), 0);
    pgbouncer = pgbouncer_open(&loop, &conf);
    pgbouncer_lead_to(pgbouncer, "127.0.0.1", server.port);
}

static void close_it(void)
{
    assert_int_equal(uv_timer_stop(&ticks), 0);
    pgbouncer_close(pgbouncer);
    pgbouncer = NULL;
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0); /* It ends by itself. */
}

static void close_one(void)
{
    if (pgbouncer != NULL) {
        close_it();
    }
}

AROUND_EACH_TEST(open_one, close_one);

static void run_once(uint64_t since_ms, const char *words)
{
    if (clock_boot_ms() - since_ms > DEADLINE_MS) {
        fail_msg("not in time: %s", words);
    }
    (void)uv_run(&loop, UV_RUN_ONCE);
}

static void until_held(void)
{
    const uint64_t since_ms = clock_boot_ms();

    while (!pgbouncer_is_held(pgbouncer)) {
        run_once(since_ms, "held");
    }
}

static pid_t begin(const char *query)
{
    return query_start("postgres", port, query);
}

static bool has_ended(pid_t client, int *status)
{
    return waitpid(client, status, WNOHANG) == client;
}

/* The loop runs meanwhile. Returns the status of the client. */
static int wait_for_end(pid_t client)
{
    const uint64_t since_ms = clock_boot_ms();
    int status = 0;

    while (!has_ended(client, &status)) {
        run_once(since_ms, "a client comes through");
    }
    return status;
}

static void until_succeeded(pid_t client)
{
    assert_int_equal(wait_for_end(client), 0);
}

static uint32_t count_sleepers(void)
{
    char cell[16];

    query_run(
        server.port,
        "SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%sleep(1000)%' AND pid <> "
        "pg_backend_pid()",
        cell, sizeof cell);
    return (uint32_t)(cell[0] - '0');
}

TEST(test_clients_are_led_to_the_primary)
{
    const uint64_t since_ms = clock_boot_ms();

    /* PgBouncer refuses every client until it has read the first database from its file. */
    while (wait_for_end(begin("SELECT 1")) != 0) {
        run_once(since_ms, "the first client comes through");
    }
    pgbouncer_lead_to(pgbouncer, "127.0.0.1", 1);
    pgbouncer_lead_to(pgbouncer, "127.0.0.1", server.port); /* The newest one counts. */
    until_succeeded(begin("SELECT 1"));
}

/* A transaction that does not end by itself. */
static pid_t begin_long(void)
{
    const uint64_t since_ms = clock_boot_ms();
    const uint32_t before = count_sleepers(); /* A backend sleeps on when its client is killed. */
    pid_t pid;

    until_succeeded(begin("SELECT 1"));
    pid = begin("SELECT pg_sleep(1000)");
    while (count_sleepers() <= before) {
        run_once(since_ms, "a transaction begins");
    }
    return pid;
}

TEST(test_clients_wait_after_their_transaction)
{
    pid_t waiting;
    pid_t working;
    int status = 0;

    working = begin_long();
    pgbouncer_hold(pgbouncer, true);
    for (uint32_t i = 0; i < 30; i++) {
        (void)uv_run(&loop, UV_RUN_ONCE);
        assert_false(pgbouncer_is_held(pgbouncer));
    }
    query_run(
        server.port,
        "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query LIKE '%sleep(1000)%' AND "
        "pid <> pg_backend_pid()",
        NULL, 0);
    until_held();
    assert_int_equal(waitpid(working, &status, 0), working);
    waiting = begin("SELECT 1");
    for (uint32_t i = 0; i < 30; i++) {
        (void)uv_run(&loop, UV_RUN_ONCE);
        assert_false(has_ended(waiting, &status));
    }
    pgbouncer_hold(pgbouncer, false);
    until_succeeded(waiting);
}

/* PgBouncer would take a login that it breaks off for a failed one, and refuse its next clients. */
TEST(test_a_pause_breaks_off_no_login)
{
    pid_t working;
    pid_t late;
    int status = 0;

    working = begin_long(); /* It has the only connection. */
    assert_int_equal(kill(server.pid, SIGSTOP), 0);
    late = begin("SELECT 1"); /* PgBouncer logs in for it. */
    for (uint32_t i = 0; i < 30; i++) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    pgbouncer_hold(pgbouncer, true);
    for (uint32_t i = 0; i < 30; i++) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_int_equal(kill(server.pid, SIGCONT), 0);
    assert_int_equal(kill(working, SIGKILL), 0);
    assert_int_equal(waitpid(working, &status, 0), working);
    until_held();
    pgbouncer_hold(pgbouncer, false);
    until_succeeded(begin("SELECT 1"));
    until_succeeded(late);
}

static uint32_t count_in_log(const char *words)
{
    static char log[1 << 20];
    char path[TEST_PATH_SIZE];
    uint32_t count = 0;
    struct err err;

    test_path(path, server.dir, "log");
    assert_int_equal(file_read(path, log, sizeof log, NULL, &err), STATUS_OK);
    for (const char *at = strstr(log, words); at != NULL; at = strstr(at + 1, words)) {
        count++;
    }
    return count;
}

/* PgBouncer can crash if a RELOAD comes in the middle of its TLS handshake with the server. */
TEST(test_a_reload_waits_for_a_login)
{
    const uint64_t since_ms = clock_boot_ms();
    uint32_t connections;
    uint32_t reloads;
    uint64_t asked_ms;
    uint64_t waited_ms;
    pid_t working;
    pid_t late;

    pgbouncer_hold(pgbouncer, true); /* It closes the connections of earlier tests. */
    until_held();
    pgbouncer_hold(pgbouncer, false);
    working = begin_long(); /* It has the only connection. */
    connections = count_in_log("new connection to server");
    reloads = count_in_log("RELOAD command");
    assert_int_equal(kill(server.pid, SIGSTOP), 0);
    late = begin("SELECT 1");
    while (count_in_log("new connection to server") == connections) {
        run_once(since_ms, "PgBouncer logs in");
    }
    asked_ms = clock_boot_ms();
    pgbouncer_reload(pgbouncer);
    while (count_in_log("RELOAD command") == reloads) {
        run_once(since_ms, "the reload");
    }
    waited_ms = clock_boot_ms() - asked_ms;
    assert_int_equal(kill(server.pid, SIGCONT), 0);
    assert_int_equal(kill(working, SIGKILL), 0);
    assert_int_equal(waitpid(working, NULL, 0), working);
    until_succeeded(late);
    assert_true(waited_ms >= 3000); /* That login did not end, so it waited as long as it may. */
}

/* Nobody waits for its end any more. */
TEST(test_a_transaction_goes_on_after_a_pause_that_is_given_up)
{
    pid_t working;
    int status = 0;

    working = begin_long();
    pgbouncer_hold(pgbouncer, true);
    for (uint32_t i = 0; i < 30; i++) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    pgbouncer_hold(pgbouncer, false);
    until_succeeded(begin("SELECT 1"));
    assert_false(has_ended(working, &status));
    assert_int_equal(kill(working, SIGKILL), 0);
    assert_int_equal(waitpid(working, &status, 0), working);
}

/* Meanwhile it would refuse each new transaction of a pool whose last login has failed. */
TEST(test_after_a_crash_clients_wait_until_pgbouncer_may_log_in_again)
{
    uint64_t since_ms;

    until_succeeded(begin("SELECT 1"));
    since_ms = clock_boot_ms();
    pgbouncer_hold_at_once(pgbouncer);
    until_held();
    pgbouncer_hold(pgbouncer, false);
    while (pgbouncer_is_held(pgbouncer)) {
        run_once(since_ms, "clients are resumed");
    }
    assert_true(clock_boot_ms() - since_ms >= 100);
    until_succeeded(begin("SELECT 1"));
}

TEST(test_the_end_lets_clients_through)
{
    pgbouncer_hold(pgbouncer, true);
    until_held();
    close_it();
    query_run(port, "SELECT 1", NULL, 0);
}

/* Programs are started on another thread. */
static void until_child_runs(void)
{
    const uint64_t since_ms = clock_boot_ms();
    siginfo_t info;

    while (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == -1) {
        run_once(since_ms, "a child runs");
    }
}

TEST(test_clients_continue_if_the_daemon_is_killed_during_a_pause)
{
    pid_t daemon;
    int status = 0;

    close_it();
    daemon = fork();
    assert_int_not_equal(daemon, -1);
    if (daemon == 0) {
        if (uv_loop_fork(&loop) == 0) {
            open_one();
            pgbouncer_hold(pgbouncer, true);
            until_held();
            until_child_runs();
            (void)raise(SIGKILL);
        }
        _exit(1);
    }
    assert_int_equal(waitpid(daemon, &status, 0), daemon);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
    until_succeeded(begin("SELECT 1"));
}

/* The one before was killed, and PgBouncer is paused. */
TEST(test_the_next_daemon_lets_clients_through)
{
    char command[TEST_PATH_SIZE + 100];
    char log[TEST_PATH_SIZE];
    char shell[] = "/bin/sh";
    char option[] = "-c";
    char *const argv[] = {shell, option, command, NULL};
    int status = 0;

    close_it();
    (void)snprintf(
        command, sizeof command, "psql -h %s -p %u -U pgbouncer pgbouncer -c PAUSE", server.dir,
        (unsigned)port);
    test_path(log, server.dir, "log");
    assert_int_not_equal(waitpid(postgres_start_program(log, argv), &status, 0), -1);
    assert_int_equal(status, 0);
    open_one();
    until_succeeded(begin("SELECT 1"));
}

TEST(test_a_pgbouncer_that_is_gone_holds_up_nobody)
{
    stop_pooler();
    pgbouncer_hold(pgbouncer, true);
    until_held();
    pgbouncer_hold(pgbouncer, false);
    start_pooler();
    pgbouncer_hold(pgbouncer, true);
    until_held();
    close_it();
    query_run(port, "SELECT 1", NULL, 0);
}

int main(int argc, char *argv[])
{
    subprogram_run_if_named(argc, argv);
    return test_run_all();
}
