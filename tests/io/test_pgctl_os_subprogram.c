/*
 * The daemon's subprograms, with scripts in the place of postgres and pg_waldump.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "pgctl/format/lost.h"
#include "pgctl/os/spawn_sys.h"
#include "pgctl/os/subprogram_sys.h"
#include "tests/lib/test.h"

#define PATIENCE_MS 60000

/* `say STATE` writes postmaster.pid. The exit code tells which signal has come. */
#define SERVER                                                            \
    "say() { printf '%s\\n' $$ . 1700000000 5432 . '' '1 1' \"$1\" >new;" \
    " mv new postmaster.pid; }; trap 'exit 12' INT; trap 'touch quit; exit 13' QUIT; "
#define SERVE "for i in $(seq 600); do sleep 0.1; done"

static char dir[TEST_PATH_SIZE];
static const struct proc_user *user; /* Who runs the subprogram; NULL: we do. */

static void set_up(void)
{
    user = NULL;
    test_dir_make(dir);
    assert_int_equal(chdir(dir), 0);
}

static void tear_down(void)
{
    test_dir_remove(dir);
    assert_int_equal(chdir("/"), 0);
}

AROUND_EACH_TEST(set_up, tear_down);

static void put(const char *name, const char *text)
{
    char path[TEST_PATH_SIZE];
    struct err err;

    test_path(path, dir, name);
    test_ok(file_replace(path, text, strlen(text), 0700, &err), &err);
}

/* The program is a script without "#!", as a wrapper may be. NULL: it is missing. */
static pid_t start(const char *option, const char *path, const char *script)
{
    char *args[] = {strdup(SUBPROGRAM_FILE), strdup(option),  strdup(path),
                    strdup("./program"),     strdup("first"), NULL};
    const struct spawn spawn = {
        .args = args,
        .env = environ,
        .user = user,
        .out_fd = STDOUT_FILENO,
        .err_fd = STDERR_FILENO};
    pid_t pid = 0;

    if (script != NULL) {
        put("program", script);
    }
    assert_int_equal(spawn_start(&spawn, &pid), 0);
    for (size_t i = 0; args[i] != NULL; i++) {
        free(args[i]);
    }
    return pid;
}

static int finish(pid_t pid)
{
    spawn_await(pid);
    return spawn_reap(pid);
}

static void await_file(const char *name)
{
    const uint64_t until_ms = clock_boot_ms() + PATIENCE_MS;

    while (!file_exists(name)) {
        assert_true(clock_boot_ms() < until_ms);
        (void)usleep(10000);
    }
}

/* --- A recovery. --- */

static int recover(const char *script)
{
    return finish(start(SUBPROGRAM_RECOVER, dir, script));
}

TEST(test_a_server_that_is_ready_gets_a_fast_shutdown)
{
    assert_int_equal(recover(SERVER "say 'ready   '; " SERVE), 12);
}

TEST(test_neither_a_stale_file_nor_a_standby_ends_the_recovery)
{
    put("postmaster.pid", "1\n.\n1600000000\n5432\n.\n\n1 1\nready   \n");
    assert_int_equal(recover(SERVER "sleep 0.5; say 'standby '; sleep 0.5; exit 7"), 7);
}

TEST(test_the_signal_reaches_the_server_behind_a_wrapper)
{
    put("server", SERVER "say 'ready   '; " SERVE);
    assert_int_equal(recover("sh ./server; exit $(($? + 10))"), 22);
}

TEST(test_a_cancelled_recovery_gets_an_immediate_shutdown)
{
    const pid_t pid = start(SUBPROGRAM_RECOVER, dir, SERVER "say starting; " SERVE);

    await_file("postmaster.pid");
    assert_int_equal(kill(pid, SIGTERM), 0);
    assert_int_equal(finish(pid), 13);
}

/* As after a build by root with a umask of 077. */
TEST(test_another_user_runs_it_even_if_only_root_may_run_the_daemon)
{
    static const struct proc_user nobody = {.uid = 65534, .gid = 65534};
    struct stat before;
    int code;

    if (geteuid() != 0) {
        skip();
    }
    put("program", "exit $(($(id -u) == 65534 ? 7 : 8))");
    assert_int_equal(chmod("program", 0755) + chmod(dir, 0755), 0);
    assert_int_equal(stat(SUBPROGRAM_FILE, &before) + chmod(SUBPROGRAM_FILE, 0700), 0);
    user = &nobody;
    code = recover(NULL);
    assert_int_equal(chmod(SUBPROGRAM_FILE, before.st_mode), 0);
    assert_int_equal(code, 7);
}

TEST(test_the_server_ends_if_its_watcher_is_killed)
{
    const pid_t pid = start(SUBPROGRAM_RECOVER, dir, SERVER "say starting; " SERVE);

    await_file("postmaster.pid");
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(finish(pid), 128 + SIGKILL);
    await_file("quit");
}

TEST(test_a_missing_program_is_a_failure)
{
    assert_int_equal(recover(NULL), 127);
    assert_int_equal(finish(start(SUBPROGRAM_LIST_LOST, "list", NULL)), 1);
}

/* --- A list of lost transactions. --- */

static int list(const char *path, const char *messages, const char *transactions)
{
    char script[1024];

    (void)snprintf(
        script, sizeof script,
        "own='%s'; case $* in\n"
        "'--rmgr=LogicalMessage first') %s;;\n"
        "'--rmgr=Transaction first') %s;;\n"
        "esac\n",
        LOST_OWN_MESSAGE, messages, transactions);
    return finish(start(SUBPROGRAM_LIST_LOST, path, script));
}

static void assert_list(const char *expected)
{
    char text[1024];
    struct err err;

    test_ok(file_read("list", text, sizeof text, NULL, &err), &err);
    assert_string_equal(text, expected);
}

TEST(test_messages_are_cut_before_the_daemons_own_are_chosen)
{
    char expected[512];

    assert_int_equal(
        list(
            "list", "echo other; printf '%100000s\\n%-100000s\\n%s' \"$own\" \"$own\" \"$own\"",
            "echo commit; exit 1"),
        0);
    (void)snprintf(
        expected, sizeof expected, "%-300s\n%s\ncommit\n", LOST_OWN_MESSAGE, LOST_OWN_MESSAGE);
    assert_list(expected);
}

TEST(test_a_long_list_is_whole)
{
    struct stat info;

    assert_int_equal(list("list", "true", "seq 1000000 1499999"), 0);
    assert_int_equal(stat("list", &info), 0);
    assert_int_equal(info.st_size, 500000 * 8);
}

TEST(test_messages_that_fail_or_hang_do_not_cost_the_transactions)
{
    assert_int_equal(list("list", "exit 2", "echo commit"), 0);
    assert_list("commit\n");
    assert_int_equal(list("list", "echo \"$own\"; sleep 17; echo \"$own\"", "echo commit"), 0);
    assert_list(LOST_OWN_MESSAGE "\ncommit\n");
}

TEST(test_a_list_that_is_not_whole_is_a_failure)
{
    assert_int_equal(list("list", "true", "echo commit; kill -KILL $$"), 1);
    assert_list("commit\n");
    assert_int_equal(list("list", "true", "exit 2"), 1);
    assert_int_equal(list("/dev/full", "true", "echo commit"), 1);
    assert_int_equal(list("missing/list", "true", "echo commit"), 1);
}

int main(int argc, char *argv[])
{
    subprogram_run_if_named(argc, argv);
    return test_run_all();
}
