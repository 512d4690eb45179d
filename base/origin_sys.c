#include "base/origin_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/assert.h"

#define VARIABLE "_PGBATON_ORIGIN" /* Without the first letter it would be a setting. */
#define OOM_FILE "/proc/self/oom_score_adj"

static void read_oom_score(char *score, size_t size)
{
    const int fd = open(OOM_FILE, O_RDONLY | O_CLOEXEC);
    const ssize_t count = fd == -1 ? 0 : read(fd, score, size - 1);

    score[count > 0 ? count : 0] = '\0';
    if (fd != -1) {
        (void)close(fd);
    }
}

void origin_read(struct origin *origin)
{
    const char *noted = getenv(VARIABLE);
    struct rlimit files = {0};

    (void)getrlimit(RLIMIT_NOFILE, &files); /* It fails only for a wrong name. */
    origin->policy = sched_getscheduler(0) & ~SCHED_RESET_ON_FORK;
    origin->nice = getpriority(PRIO_PROCESS, 0);
    origin->files = files.rlim_cur;
    origin->slack_ns = prctl(PR_GET_TIMERSLACK, 0, 0, 0, 0);
    read_oom_score(origin->oom_score, sizeof origin->oom_score);
    if (noted != NULL) {
        char *rest;

        origin->policy = (int)strtol(noted, &rest, 10);
        origin->nice = (int)strtol(rest, &rest, 10);
        origin->files = (rlim_t)strtoull(rest, &rest, 10);
    }
    if (origin->policy != SCHED_BATCH && origin->policy != SCHED_IDLE) {
        origin->policy = SCHED_OTHER;
    }
}

void origin_note(void)
{
    struct origin origin;
    char text[64];
    int rc;

    origin_read(&origin);
    (void)snprintf(
        text, sizeof text, "%d %d %llu", origin.policy, origin.nice,
        (unsigned long long)origin.files);
    rc = setenv(VARIABLE, text, 1);
    ASSERT(rc == 0); /* It fails only without memory. */
}

/* Where the file may not be written, nobody has changed it either. */
static bool restore_oom_score(const char *score)
{
    char now[16];
    bool is_set;
    int fd;

    read_oom_score(now, sizeof now);
    if (score[0] == '\0' || strcmp(now, score) == 0) {
        return true;
    }
    fd = open(OOM_FILE, O_WRONLY | O_CLOEXEC);
    is_set = fd != -1 && write(fd, score, strlen(score)) > 0;
    if (fd != -1) {
        (void)close(fd);
    }
    return is_set;
}

bool origin_restore(const struct origin *origin)
{
    const struct sched_param no_priority = {0};
    struct rlimit files = {0};
    int cause = 0;

    (void)unsetenv(VARIABLE); /* It fails only for a wrong name. */
    (void)getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = origin->files;
    cause = sched_setscheduler(0, origin->policy, &no_priority) == 0 ? cause : errno;
    cause = setpriority(PRIO_PROCESS, 0, origin->nice) == 0 ? cause : errno;
    cause = setrlimit(RLIMIT_NOFILE, &files) == 0 ? cause : errno;
    cause = restore_oom_score(origin->oom_score) ? cause : errno;
    if (origin->slack_ns > 0) {
        (void)prctl(
            PR_SET_TIMERSLACK, (unsigned long)origin->slack_ns, 0, 0, 0); /* Never refused. */
    }
    errno = cause;
    return cause == 0;
}
