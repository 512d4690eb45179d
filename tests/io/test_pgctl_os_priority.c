#include "pgctl/os/priority_sys.h"

#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "tests/lib/test.h"

TEST(test_the_daemon_goes_first_and_what_it_starts_does_not)
{
    int status;
    pid_t pid;

    if (geteuid() != 0) {
        skip();
    }
    assert_int_equal(setpriority(PRIO_PROCESS, 0, 0), 0);
    priority_raise_own();
    assert_true(getpriority(PRIO_PROCESS, 0) < 0);
    pid = fork();
    assert_int_not_equal(pid, -1);
    if (pid == 0) {
        _exit(getpriority(PRIO_PROCESS, 0) == 0 ? 0 : 1);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

static void *read_nice(void *nice)
{
    priority_raise_thread();
    *(int *)nice = getpriority(PRIO_PROCESS, (id_t)gettid());
    return NULL;
}

TEST(test_threads_share_the_priority_of_the_daemon_even_while_it_is_urgent)
{
    if (geteuid() != 0) {
        skip();
    }
    for (int wanted = -20; wanted <= -10; wanted += 10) {
        pthread_t thread;
        int nice = 0;

        assert_true(priority_set_urgent(wanted == -20));
        assert_true(priority_has_own());
        assert_int_equal(pthread_create(&thread, NULL, read_nice, &nice), 0);
        assert_int_equal(pthread_join(thread, NULL), 0);
        assert_int_equal(nice, wanted);
    }
}

/* Like a process of PostgreSQL. It ends with this program. */
static pid_t start_session(void)
{
    const pid_t pid = fork();

    assert_int_not_equal(pid, -1);
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)setsid();
        _exit(raise(SIGSTOP));
    }
    assert_int_equal(waitpid(pid, NULL, WUNTRACED), pid);
    return pid;
}

static void assert_session(pid_t pid, const char *nice)
{
    char path[64];
    char line[64];
    struct err err;

    (void)snprintf(path, sizeof path, "/proc/%ld/autogroup", (long)pid);
    if (file_exists(path)) { /* Not every kernel has it. */
        test_ok(file_read(path, line, sizeof line, NULL, &err), &err);
        assert_true(text_ends_with(line, nice));
    }
}

TEST(test_a_process_is_raised_and_restored_with_its_session)
{
    const pid_t pid = start_session();

    if (geteuid() != 0) {
        skip();
    }
    assert_true(priority_raise(pid));
    assert_true(getpriority(PRIO_PROCESS, (id_t)pid) < 0);
    assert_int_equal(sched_getscheduler(pid), SCHED_OTHER | SCHED_RESET_ON_FORK);
    assert_session(pid, " -10\n");
    assert_true(priority_restore(pid));
    assert_int_equal(getpriority(PRIO_PROCESS, (id_t)pid), 0);
    assert_int_equal(sched_getscheduler(pid), SCHED_OTHER);
    assert_session(pid, " 0\n");
}

TEST(test_a_priority_that_somebody_else_has_set_stays)
{
    const pid_t pid = start_session();

    if (geteuid() != 0) {
        skip();
    }
    for (int nice = -10; nice <= 10; nice += 20) {
        assert_int_equal(setpriority(PRIO_PROCESS, (id_t)pid, nice), 0);
        assert_false(priority_raise(pid));
        assert_true(priority_restore(pid));
        assert_int_equal(getpriority(PRIO_PROCESS, (id_t)pid), nice);
    }
    assert_true(priority_restore(0)); /* To the kernel that is we. */
    assert_true(getpriority(PRIO_PROCESS, 0) < 0);
}
