/* run_uv.c with real programs. */
#include "pgctl/os/run_uv.h"

#include <fcntl.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/text.h"
#include "tests/lib/test.h"

#define PATIENCE_MS 60000

struct outcome {
    bool done;
    struct run_result result;
    char output[RUN_OUTPUT_SIZE];
    char errors[RUN_OUTPUT_SIZE];
    char lines[256]; /* Each in brackets. */
};

static uv_loop_t loop;
static struct outcome outcome;

static void on_line(void *owner, const char *line)
{
    struct outcome *out = owner;
    const size_t length = strlen(out->lines);

    (void)snprintf(&out->lines[length], sizeof out->lines - length, "[%s]", line);
}

static void on_done(void *owner, const struct run_result *result)
{
    struct outcome *out = owner;

    assert_false(out->done);
    out->done = true;
    out->result = *result;
    text_copy_cut(out->output, sizeof out->output, result->output);
    text_copy_cut(out->errors, sizeof out->errors, result->errors);
    out->result.output = out->output;
    out->result.errors = out->errors;
}

static const struct run_events events = {.line = on_line, .done = on_done};

static void on_patience(uv_timer_t *timer)
{
    (void)timer;
    fail_msg("the program did not end");
}

/* Runs to the end; all handles are closed then, or the loop would go on. */
static void finish(struct run *run, bool kills)
{
    uv_timer_t patience;

    assert_int_equal(uv_timer_init(&loop, &patience), 0);
    assert_int_equal(uv_timer_start(&patience, on_patience, PATIENCE_MS, 0), 0);
    uv_unref((uv_handle_t *)&patience);
    assert_false(outcome.done); /* Never from within run_start(). */
    if (kills) {
        run_kill(run);
        run_kill(run); /* A second time changes nothing. */
    }
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    uv_close((uv_handle_t *)&patience, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_true(outcome.done);
}

static struct run *start(const struct run_spec *spec)
{
    memset(&outcome, 0, sizeof outcome);
    return run_start(&loop, spec, &events, &outcome);
}

static void run_shell(const char *command, uint64_t limit_ms, bool kills)
{
    static struct run_spec spec;

    run_spec_init(&spec);
    spec.limit_ms = limit_ms;
    run_spec_env(&spec, "RUN_TEST=from us");
    run_spec_shell(&spec, command);
    run_spec_arg(&spec, "%s", "it's $HOME");
    finish(start(&spec), kills);
}

static void open_loop(void)
{
    assert_int_equal(uv_loop_init(&loop), 0);
}

static void close_loop(void)
{
    assert_int_equal(uv_loop_close(&loop), 0);
}

AROUND_ALL_TESTS(open_loop, close_loop);

TEST(test_output_and_exit_code_come_back)
{
    run_shell("echo to out; echo to err >&2; exit 3 #", 0, false);
    assert_int_equal(outcome.result.exit_code, 3);
    assert_string_equal(outcome.output, "to out\n");
    assert_string_equal(outcome.errors, "to err\n");
    assert_false(run_succeeded(&outcome.result));
}

TEST(test_a_script_can_open_its_output_by_name)
{
    static const struct proc_user nobody = {.uid = 65534, .gid = 65534};
    static const char *const scripts[] = {
        "set -e; echo out >/dev/stdout; echo err >/dev/stderr; true",
        "set -e; echo out >>/dev/fd/1; echo err >>/dev/fd/2; true",
        "set -e; echo err | tee /dev/stderr | sed s/err/out/ >/proc/self/fd/1; true",
    };

    for (size_t i = 0; i < 2 * ARRAY_SIZE(scripts); i++) {
        struct run_spec spec;

        run_spec_init(&spec);
        spec.user = i % 2 == 1 && geteuid() == 0 ? &nobody : NULL;
        run_spec_shell(&spec, scripts[i / 2]);
        finish(start(&spec), false);
        assert_string_equal(outcome.errors, "err\n");
        assert_string_equal(outcome.output, "out\n");
        assert_int_equal(outcome.result.exit_code, 0);
    }
}

TEST(test_long_input_arrives_and_need_not_be_read)
{
    static const char *const cases[][2] = {
        {"wc -c #",     "1048575\n"},
        {"echo deaf #", "deaf\n"   }
    };
    static char input[1 << 20];
    static struct run_spec spec;

    memset(input, 'x', sizeof input - 1);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        run_spec_init(&spec);
        spec.input = input;
        run_spec_shell(&spec, cases[i][0]);
        finish(start(&spec), false);
        assert_string_equal(outcome.result.output, cases[i][1]);
    }
}

TEST(test_arguments_and_environment_arrive_untouched)
{
    run_shell("printf '%s|%s' \"$RUN_TEST\"", 0, false);
    assert_true(run_succeeded(&outcome.result));
    assert_string_equal(outcome.output, "from us|it's $HOME");
}

TEST(test_our_own_settings_do_not_reach_programs)
{
    assert_int_equal(setenv("PATRONI_SECRET", "x", 1), 0);
    assert_int_equal(setenv("PGBATON_SECRET", "x", 1), 0);
    run_shell("env | grep -c _SECRET #", 0, false);
    assert_string_equal(outcome.output, "0\n");
}

TEST(test_the_daemons_capabilities_do_not_reach_programs)
{
    if (!test_lend_capability()) {
        skip();
    }
    run_shell("grep CapAmb /proc/self/status #", 0, false);
    assert_string_equal(outcome.output, "CapAmb:\t0000000000000000\n");
    /* The guard is to have them, whenever it is started. */
    assert_int_equal(prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_IS_SET, CAP_SYS_NICE, 0, 0), 1);
    assert_int_equal(prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0), 0);
}

/* Its user may read a key, or write to a tablespace, by one of them. */
TEST(test_a_program_of_another_user_has_all_groups_of_that_user_and_no_way_back)
{
    static const struct proc_user user = {
        .uid = 65534, .gid = 65534, .group_count = 2, .groups = {65534, 4711}
    };
    static struct run_spec spec;

    if (geteuid() != 0) {
        skip(); /* Only root can start one. */
    }
    run_spec_init(&spec);
    spec.user = &user;
    run_spec_shell(&spec, "id -G; grep ^[UG]id: /proc/self/status; true");
    finish(start(&spec), false);
    assert_string_equal(
        outcome.output, "65534 4711\n"
                        "Uid:\t65534\t65534\t65534\t65534\n"
                        "Gid:\t65534\t65534\t65534\t65534\n");
    assert_int_equal(geteuid(), 0);
}

TEST(test_lines_come_as_they_are_written)
{
    run_shell("printf 'a\\rb\\n\\nc' >&2 #", 0, false);
    assert_string_equal(outcome.lines, "[a][b]");
    assert_string_equal(outcome.errors, "a\rb\n\nc");
}

TEST(test_of_long_output_the_end_is_kept)
{
    run_shell("seq 1 200000 #", 0, false);
    assert_true(run_succeeded(&outcome.result));
    assert_int_equal(strlen(outcome.output), RUN_OUTPUT_SIZE - 1);
    assert_true(text_ends_with(outcome.output, "199999\n200000\n"));
}

TEST(test_a_program_that_takes_too_long_is_ended)
{
    uint64_t limit_ms = 100;
    char text[128];

    do { /* On a machine that is busy it may be ended before it has said anything. */
        assert_true(limit_ms < PATIENCE_MS);
        run_shell("echo waiting >&2; sleep 1000 #", limit_ms, false);
        assert_true(outcome.result.timed_out);
        limit_ms *= 4;
    } while (outcome.errors[0] == '\0');
    run_explain(&outcome.result, text, sizeof text);
    assert_string_equal(text, "it timed out; last output: waiting");
}

TEST(test_a_limit_on_standstill_spares_a_program_that_works)
{
    static struct run_spec spec;

    run_spec_init(&spec);
    spec.limit_ms = 1000;
    spec.limits_standstill = true;
    run_spec_shell(&spec, "for i in $(seq 15); do echo $i; sleep 0.1; done; exec sleep 1000 #");
    finish(start(&spec), false);
    assert_true(text_ends_with(outcome.output, "14\n15\n"));
    assert_true(outcome.result.timed_out);
}

/* Whoever opens a file with a lease waits for its holder, as for a disk that hangs. The kernel ends
 * that wait after 45 s. The script has no "#!", which is tested along the way. */
TEST(test_the_loop_does_not_wait_until_a_program_can_be_read)
{
    static const char script[] = "echo \"$1\"\n";
    static struct run_spec spec;
    const uint64_t until_ms = clock_boot_ms() + 40000;
    char dir[TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];
    struct run *run;
    struct err err;
    int fd;

    test_dir_make(dir);
    test_path(path, dir, "program");
    test_ok(file_replace(path, script, strlen(script), 0700, &err), &err);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    assert_true(signal(SIGIO, SIG_IGN) != SIG_ERR);
    assert_int_equal(fcntl(fd, F_SETLEASE, F_WRLCK), 0);
    run_spec_init(&spec);
    run_spec_arg(&spec, "%s", path);
    run_spec_arg(&spec, "at last");
    run = start(&spec);
    do {
        (void)uv_run(&loop, UV_RUN_NOWAIT);
        assert_true(clock_boot_ms() < until_ms);
    } while (fcntl(fd, F_GETLEASE) == F_WRLCK);
    assert_int_equal(fcntl(fd, F_SETLEASE, F_UNLCK), 0);
    assert_int_equal(close(fd), 0);
    finish(run, false);
    assert_string_equal(outcome.output, "at last\n");
    test_dir_remove(dir);
}

TEST(test_the_first_error_explains_a_failure)
{
    static const struct {
        const char *errors;
        const char *want;
    } cases[] = {
        {"",                                                             "exit code 1"            },
        {"one\ntwo \n\n",                                                "two"                    },
        {"LOG:  x\nFATAL:  a\nLOG:  database system is shut down\n",     "FATAL:  a"              },
        {"psql:x.sql:1: ERROR:  a\nHINT:  b\nERROR:  c\n",               "psql:x.sql:1: ERROR:  a"},
        {"1 %\r2 %\rpg_basebackup: error: a\npg_basebackup: removing\n", "pg_basebackup: error: a"},
        {"pg_rewind: fatal: a\n",                                        "pg_rewind: fatal: a"    },
        {"0 errors: fine\nno\n",                                         "no"                     },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct run_result result = {.exit_code = 1, .output = "", .errors = cases[i].errors};
        char text[128];

        run_explain(&result, text, sizeof text);
        assert_string_equal(text, cases[i].want);
    }
}

TEST(test_who_ignores_sigterm_is_killed_with_its_children)
{
    run_shell("trap '' TERM; (trap '' TERM; sleep 1000) & sleep 1000; sleep 1000 #", 0, true);
    assert_true(outcome.result.killed);
}

TEST(test_a_descendant_that_keeps_the_pipe_is_not_waited_for)
{
    pid_t left;

    run_shell("setsid sleep 1000 & echo $! #", 0, false);
    assert_true(run_succeeded(&outcome.result));
    left = (pid_t)strtol(outcome.output, NULL, 10);
    assert_true(left > 0);
    assert_int_equal(kill(left, SIGKILL), 0); /* It was still there. */
}

TEST(test_a_program_that_is_not_there_is_a_result_too)
{
    static struct run_spec spec;
    char text[128];

    run_spec_init(&spec);
    run_spec_arg(&spec, "/nowhere/to/be/found");
    finish(start(&spec), false);
    assert_int_equal(outcome.result.exit_code, 127);
    run_explain(&outcome.result, text, sizeof text);
    assert_string_equal(
        text, "could not start \"/nowhere/to/be/found\": no such file or directory");
}

TEST(test_a_command_line_that_does_not_fit_is_not_run_in_part)
{
    static struct run_spec spec;

    run_spec_init(&spec);
    run_spec_arg(&spec, "/bin/true");
    for (int i = 0; i < RUN_ARGS_MAX; i++) {
        run_spec_arg(&spec, "%d", i);
    }
    assert_true(spec.overflow);
    finish(start(&spec), false);
    assert_int_equal(outcome.result.exit_code, 127);
}
