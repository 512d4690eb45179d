#include "pgctl/os/priority_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/log.h"
#include "base/origin_sys.h"
#include "base/text.h"

/* Together these two show who has raised a priority. So nobody has to remember it. */
#define RAISED_NICE   (-10) /* Ten times the share of an ordinary process, and no more than that. */
#define URGENT_NICE   (-20) /* Ninety times. */
#define RAISED_POLICY (SCHED_OTHER | SCHED_RESET_ON_FORK)

static const struct sched_param no_param;

static bool has(pid_t pid, int policy, int nice)
{
    return pid > 0 && sched_getscheduler(pid) == policy &&
           getpriority(PRIO_PROCESS, (id_t)pid) == nice;
}

/*
 * Outside of a cgroup the kernel shares the processors among sessions first, and each process of
 * PostgreSQL is a session. See "The autogroup feature" in sched(7). False: try again later.
 */
static bool change_session(pid_t pid, int from, int to)
{
    char path[64];
    char line[64] = "";
    char expected[24];
    bool is_done = true;
    int fd;

    (void)snprintf(path, sizeof path, "/proc/%ld/autogroup", (long)pid);
    (void)snprintf(expected, sizeof expected, " nice %d\n", from);
    fd = getsid(pid) == pid ? open(path, O_RDWR | O_CLOEXEC) : -1;
    if (fd == -1) {
        return true;
    }
    if (read(fd, line, sizeof line - 1) > 0 && text_ends_with(line, expected)) {
        is_done = dprintf(fd, "%d", to) > 0 || errno != EAGAIN;
    }
    (void)close(fd);
    return is_done;
}

/* False with errno. */
static bool go_first(pid_t pid, int nice)
{
    if (sched_setscheduler(pid, RAISED_POLICY, &no_param) == -1) {
        return false;
    }
    (void)change_session(pid, 0, nice); /* Later it would be too late. */
    /* This comes last, because priority_restore() on another thread goes by it. */
    return setpriority(PRIO_PROCESS, (id_t)pid, nice) == 0;
}

void priority_raise_own(void)
{
    struct origin origin;
    int nice;

    /* It stays ahead of a PostgreSQL that the service favours; the kernel stops at -20. The policy
     * comes second: without the right to go first, it would only cost our children their favour. */
    origin_read(&origin);
    nice = RAISED_NICE + (origin.nice < 0 ? origin.nice : 0);
    if (setpriority(PRIO_PROCESS, (id_t)gettid(), nice) == -1 || !go_first(gettid(), nice)) {
        log_info("could not raise the process priority: %s", strerror(errno));
    }
}

static bool is_own(pid_t pid)
{
    return has(pid, RAISED_POLICY, RAISED_NICE) || has(pid, RAISED_POLICY, URGENT_NICE);
}

void priority_raise_thread(void)
{
    /* It has the rights of the first thread. */
    if (is_own(getpid())) {
        (void)sched_setscheduler(0, RAISED_POLICY, &no_param);
        (void)setpriority(PRIO_PROCESS, (id_t)gettid(), getpriority(PRIO_PROCESS, (id_t)getpid()));
    }
}

bool priority_has_own(void)
{
    return is_own(gettid());
}

bool priority_set_urgent(bool is_urgent)
{
    const int nice = is_urgent ? URGENT_NICE : RAISED_NICE;

    if (!priority_has_own()) {
        return true;
    }
    (void)setpriority(PRIO_PROCESS, (id_t)gettid(), nice); /* RLIMIT_NICE may allow less. */
    return change_session(gettid(), is_urgent ? RAISED_NICE : URGENT_NICE, nice);
}

bool priority_raise(pid_t pid)
{
    /* Without the capability the policy could be set, but never be taken back. */
    return priority_has_own() && has(pid, SCHED_OTHER, 0) && go_first(pid, RAISED_NICE);
}

bool priority_restore(pid_t pid)
{
    if (!has(pid, RAISED_POLICY, RAISED_NICE)) {
        return true;
    }
    if (!change_session(pid, RAISED_NICE, 0)) {
        return false;
    }
    /* It may have ended meanwhile. */
    (void)setpriority(PRIO_PROCESS, (id_t)pid, 0);
    (void)sched_setscheduler(pid, SCHED_OTHER, &no_param);
    return true;
}
