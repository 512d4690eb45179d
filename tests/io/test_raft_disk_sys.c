#include "raft/disk_sys.h"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "tests/lib/test.h"

static void do_nothing(void *argument)
{
    (void)argument;
}

static void end_by(void *argument)
{
    const int *number = argument;

    (void)signal(*number, SIG_DFL); /* Not a sanitizer's report. */
    (void)raise(*number);
}

static void end_with(void *argument)
{
    const int *code = argument;

    _exit(*code);
}

TEST(test_work_that_returns_is_well)
{
    struct err err;

    test_ok(disk_try_apart(do_nothing, NULL, &err), &err);
}

TEST(test_an_end_is_told_with_its_likely_cause)
{
    static const struct {
        int number;
        enum status status;
        const char *text;
    } cases[] = {
        {SIGBUS,  STATUS_CORRUPT, "read it was terminated by signal 7" },
        {SIGSEGV, STATUS_CORRUPT, "read it was terminated by signal 11"},
        {SIGABRT, STATUS_CORRUPT, "read it was terminated by signal 6" },
        {SIGXCPU, STATUS_CORRUPT, "read it was terminated by signal 24"},
        {SIGALRM, STATUS_TIMEOUT, "within 60 s; the disk may be slow"  },
        {SIGKILL, STATUS_IO,      "perhaps by the OOM killer: signal 9"},
        {SIGTERM, STATUS_IO,      "signal 15 (Terminated)"             },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        int number = cases[i].number;
        struct err err;

        assert_int_equal(disk_try_apart(end_by, &number, &err), cases[i].status);
        if (strstr(err.text, cases[i].text) == NULL) {
            fail_msg("signal %d: %s", number, err.text);
        }
    }
}

TEST(test_work_that_exits_met_something_damaged)
{
    struct err err;
    int code = 3;

    assert_int_equal(disk_try_apart(end_with, &code, &err), STATUS_CORRUPT);
    assert_non_null(strstr(err.text, "status 3"));
}

/* Exits with what is missing. */
static void look_for_bounds(void *argument)
{
    struct rlimit cpu = {0};
    struct rlimit core = {0};
    int death_signal = 0;

    (void)argument;
    if (alarm(0) == 0) {
        _exit(1);
    }
    if (getrlimit(RLIMIT_CPU, &cpu) == -1 || cpu.rlim_cur == RLIM_INFINITY) {
        _exit(2);
    }
    if (getrlimit(RLIMIT_CORE, &core) == -1 || core.rlim_cur != 0) {
        _exit(3);
    }
    if (prctl(PR_GET_PDEATHSIG, &death_signal) == -1 || death_signal != SIGKILL) {
        _exit(4);
    }
}

TEST(test_the_child_has_an_end_whatever_it_meets)
{
    struct err err;

    test_ok(disk_try_apart(look_for_bounds, NULL, &err), &err);
}

/* A process has nothing at its address 0, so reading its memory from there fails. */
TEST(test_a_file_that_cannot_be_read_to_its_end_is_told)
{
    struct err err;

    test_ok(disk_read_through("/proc/self", "status", &err), &err);
    assert_int_equal(disk_read_through("/proc/self", "mem", &err), STATUS_IO);
    assert_non_null(strstr(err.text, "could not read a file: Input/output error"));
    assert_int_equal(disk_read_through("/proc/self", "no such file", &err), STATUS_IO);
}

/* The volume is mounted only for this process. */
TEST(test_a_reserve_that_does_not_fit_leaves_room_for_others)
{
    char command[2 * TEST_PATH_SIZE];
    char path[TEST_PATH_SIZE];
    char dir[TEST_PATH_SIZE];
    uint64_t bytes = 0;
    struct err err;
    int fd;

    if (geteuid() != 0) {
        skip();
    }
    test_dir_make(dir);
    assert_int_equal(unshare(CLONE_NEWNS), 0);
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    (void)snprintf(
        command, sizeof command,
        "cd %s && mkfs.ext4 -q image 8M >/dev/null && mount -o loop image .", dir);
    assert_int_equal(system(command), 0);
    test_path(path, dir, "store");
    fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(write(fd, "data", 4), 4);
    assert_int_not_equal(disk_reserve(fd, UINT64_C(16) << 20, &err), STATUS_OK);
    assert_false(disk_is_full(fd));
    test_ok(disk_size(fd, &bytes, &err), &err);
    assert_int_equal(bytes, 4);
    assert_int_equal(close(fd), 0);
    assert_int_equal(umount(dir), 0);
    test_dir_remove(dir);
}
