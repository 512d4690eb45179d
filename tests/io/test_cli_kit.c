#include <fcntl.h>
#include <pty.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "cli/kit/await.h"
#include "cli/kit/operation_sys.h"
#include "cli/kit/rewrite.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/settings_file_sys.h"
#include "cli/kit/worker_sys.h"
#include "conf/tree_yaml.h"
#include "tests/lib/test.h"

static struct ctl *ctl;
static char dir[TEST_PATH_SIZE];
static char path[TEST_PATH_SIZE];
static struct err err;

static void assert_file(const char *expected)
{
    char text[256];

    test_ok(file_read(path, text, sizeof text, NULL, &err), &err);
    assert_string_equal(text, expected);
}

static void assert_rewritten(const char *before, const char *wanted, const char *after)
{
    struct node *root = NULL;
    char bytes[512];
    struct text out;

    text_init(&out, bytes, sizeof bytes);
    test_ok(tree_yaml_parse(&ctl->tree, wanted, strlen(wanted), NULL, &root, &err), &err);
    test_ok(rewrite_yaml(&ctl->tree, before, root, &out, &err), &err);
    assert_string_equal(bytes, after);
}

static void set_up(void)
{
    test_dir_make(dir);
    test_path(path, dir, "file");
    test_ok(ctl_create(&ctl, &err), &err);
}

static void tear_down(void)
{
    ctl_destroy(ctl);
    test_dir_remove(dir);
}

AROUND_ALL_TESTS(set_up, tear_down);

TEST(test_a_rewritten_text_keeps_its_comments_and_what_has_not_changed)
{
    assert_rewritten(
        "---\na: # x\n    b:   '1' # y\n    c: 2 # z\n\n# next\nd: [1]",
        "{a: {b: 1, c: 3, e: 4}, d: [1], f: 5}",
        "---\na: # x\n    b:   '1' # y\n    # z\n    c: 3\n    e: 4\n\n# next\nd: [1]\nf: 5\n");
    assert_rewritten("a:\n- 1 # x\n- 'no # secret'\nb: 2\n", "b: 2", "# x\nb: 2\n");
    assert_rewritten(
        "a: {b: 1}\nc: |\n  # text\n  d: 1\n", "{a: {b: 2}, c: \"# text\\nd: 1\\n\"}",
        "a:\n  b: 2\nc: |\n  # text\n  d: 1\n");
    assert_rewritten("a: &n 1\nb: *n # x\n", "{a: 2, b: 1}", "# x\na: 2\nb: 1\n");
    assert_rewritten("{\"a\": 1}", "a: 2", "a: 2\n");
}

TEST(test_settings_keep_their_mode_and_take_no_mistake)
{
    static const char before[] = "# mine\nname: n1\n";
    struct settings_file file;
    struct stat info;

    test_ok(file_replace(path, before, strlen(before), 0640, &err), &err);
    test_ok(settings_file_read(path, &ctl->tree, &file, &err), &err);
    ctl_put_text(ctl, file.root, "name", "a/b");
    assert_int_equal(settings_file_write(path, &file, &err), STATUS_INVALID);
    ctl_put_text(ctl, file.root, "name", "n2");
    test_ok(settings_file_try(path, &file, &err), &err);
    assert_file(before);
    test_ok(settings_file_write(path, &file, &err), &err);
    assert_file("# mine\nname: n2\n");
    assert_int_equal(stat(path, &info), 0);
    assert_int_equal(info.st_mode & 0777, 0640);
}

TEST(test_a_program_gets_all_its_arguments_and_a_time_limit)
{
    const char *argv[45] = {"sh", "-c", "echo $#; exit 3"};
    struct run run = {
        .argv = (const char *[]){"sleep", "1000", NULL},
            .limit_ms = 1
    };
    char output[16];

    for (size_t i = 3; i < ARRAY_SIZE(argv) - 1; i++) {
        argv[i] = "x";
    }
    assert_int_equal(run_program(argv, output, sizeof output), 3);
    assert_string_equal(output, "40\n");
    assert_int_equal(run_process(&run, &err), RUN_TIMED_OUT);
    run = (struct run){
        .argv = (const char *[]){"/no/such/program", NULL}
    };
    assert_int_equal(run_process(&run, &err), RUN_MISSING);
    run.dir = "/no/such/directory";
    assert_int_equal(run_process(&run, &err), RUN_FAILED);
    assert_non_null(strstr(err.text, run.dir));
}

static struct operation operation;
static const char *failing = "";

/* The file gets "+a" when the step a runs, and "-a" when it is undone. */
static int trace(void *job)
{
    const char word[] = {operation.is_undoing ? '-' : '+', operation_step(&operation)->name[0], 0};
    FILE *file = fopen(path, "ae");

    (void)job;
    assert_non_null(file);
    assert_true(fputs(word, file) >= 0);
    assert_int_equal(fclose(file), 0);
    return strstr(failing, word) != NULL ? CTL_FAILED : CTL_OK;
}

static const struct operation_step *get_steps(const void *job)
{
    static const struct operation_step steps[] = {
        {"a",  trace, trace, OPERATION_CHECK, 0},
        {"b",  trace, trace, OPERATION_WORK,  0},
        {"c",  trace, trace, OPERATION_WORK,  1},
        {"d",  trace, trace, OPERATION_FINAL, 2},
        {NULL, NULL,  NULL,  OPERATION_FINAL, 0},
    };

    (void)job;
    return steps;
}

static void assert_run(
    int (*run)(struct operation *operation), const char *fails, int status, const char *expected)
{
    static const struct operation_kind kind = {.name = "trial", .steps = get_steps};

    failing = fails;
    test_ok(file_remove(path, &err), &err);
    operation_init(&operation, &kind, ctl, dir, NULL);
    test_ok(operation_recall(&operation, &err), &err);
    assert_int_equal(operation.is_recalled, run == operation_go_on || run == operation_undo);
    assert_int_equal(run(&operation), status);
    assert_file(expected);
}

TEST(test_an_operation_goes_back_after_a_failure_until_its_steps_are_final)
{
    assert_run(operation_begin, "+c", CTL_FAILED, "+a+b+c-c-b-a");
    assert_run(operation_begin, "+d", CTL_FAILED, "+a+b+c+d");
    assert_run(operation_go_on, "", CTL_OK, "+d");
    assert_run(operation_begin, "+c-b", CTL_FAILED, "+a+b+c-c-b");
    assert_run(operation_go_on, "", CTL_FAILED, "-b-a");
    assert_int_equal(setenv("PGBATONCTL_KILL_AT", "after:b", 1), 0);
    assert_run(operation_begin, "", CTL_FAILED, "+a+b");
    assert_run(operation_undo, "", CTL_OK, "-b-a");
    assert_run(operation_check, "", CTL_OK, "+a-a");
}

static int gate[2];

/* A worker is known by its lock on the log. This one stays until the gate closes. */
static void pose_as_worker(void)
{
    const struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    const int log = open(operation.log, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    char byte;

    (void)close(gate[0]);
    _exit(
        setsid() == -1 || fcntl(log, F_SETLK, &lock) != 0 || write(gate[1], "", 1) != 1 ||
        read(gate[1], &byte, 1) != 0);
}

TEST(test_a_second_operation_leaves_a_running_one_alone)
{
    int status;
    pid_t worker;
    char byte;

    assert_run(operation_check, "", CTL_OK, "+a-a");
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, gate), 0);
    worker = fork();
    if (worker == 0) {
        pose_as_worker();
    }
    (void)close(gate[1]);
    assert_int_equal(read(gate[0], &byte, 1), 1);
    assert_run(operation_begin, "", CTL_FAILED, "+a-a");
    (void)close(gate[0]);
    assert_int_equal(waitpid(worker, &status, 0), worker);
    assert_int_equal(status, 0);
}

#define NOTICE "continues even after Ctrl-C"

/* The work lasts until the gate closes. */
static int work_until_gate(void *argument)
{
    char byte;

    (void)argument;
    (void)puts("working");
    return read(gate[1], &byte, 1) == 0 ? CTL_OK : CTL_FAILED;
}

static void tell_nothing(void *argument)
{
    (void)argument;
}

/* Runs a worker whose command writes to ends[1]. Lets the work end when `awaited` was shown. */
static bool shows_notice(const int ends[2], uint64_t quiet_ms, const char *awaited)
{
    char said[1024] = "";
    size_t length = 0;
    ssize_t got;
    pid_t command;
    int status;

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, gate), 0);
    (void)fflush(NULL);
    command = fork();
    assert_true(command != -1);
    if (command == 0) {
        const struct worker worker = {path, work_until_gate, tell_nothing, NULL, quiet_ms};

        (void)close(gate[0]);
        _exit(dup2(ends[1], STDOUT_FILENO) == -1 ? CTL_FAILED : worker_run(&worker));
    }
    (void)close(ends[1]);
    (void)close(gate[1]);
    while ((got = read(ends[0], &said[length], sizeof said - 1 - length)) > 0) {
        length += (size_t)got;
        if (strstr(said, awaited) != NULL) {
            (void)shutdown(gate[0], SHUT_WR);
        }
    }
    (void)close(gate[0]);
    (void)close(ends[0]);
    assert_int_equal(waitpid(command, &status, 0), command);
    assert_int_equal(status, 0);
    assert_non_null(strstr(said, "working"));
    return strstr(said, NOTICE) != NULL;
}

TEST(test_a_terminal_is_told_of_the_worker_only_if_that_takes_long)
{
    int ends[2];

    assert_int_equal(openpty(&ends[0], &ends[1], NULL, NULL, NULL), 0);
    assert_false(shows_notice(ends, AWAIT_FOR_EVER, "working"));
    assert_int_equal(openpty(&ends[0], &ends[1], NULL, NULL, NULL), 0);
    assert_true(shows_notice(ends, 100, NOTICE));
    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    assert_true(shows_notice(ends, AWAIT_FOR_EVER, "working"));
}
