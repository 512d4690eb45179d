/*
 * Two calls of pgBackRest that write one WAL file share a temporary name, so each holds a lock on
 * that file. archive_command takes the same lock with flock(1).
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "pgctl/os/subprogram_sys.h"

#define GRACE_SECONDS 1
#define REST_SECONDS  9

static void on_alarm(int number)
{
    (void)number;
}

static bool await_lock(int fd, unsigned seconds)
{
    const struct sigaction interrupts = {.sa_handler = on_alarm};
    bool is_locked;

    (void)sigaction(SIGALRM, &interrupts, NULL); /* It fails only for wrong arguments. */
    (void)alarm(seconds);
    is_locked = flock(fd, LOCK_EX) == 0;
    (void)alarm(0);
    return is_locked;
}

static void kill_each(const char *pids)
{
    char *end;

    for (long pid = strtol(pids, &end, 10); pid > 1; pid = strtol(end, &end, 10)) {
        (void)kill((pid_t)pid, SIGKILL); /* If it survives, the wait for its lock fails. */
    }
}

int subprogram_locked(const char *data_dir, char *const args[])
{
    const char *file = args[0];
    bool is_locked;
    int fd;

    if (chdir(data_dir) == -1 || (fd = open(file, O_RDONLY)) == -1) { /* The program inherits it. */
        subprogram_complain("open", file);
        return 1;
    }
    is_locked = await_lock(fd, GRACE_SECONDS);
    if (!is_locked && errno == EINTR) {
        kill_each(args[1]);
        is_locked = await_lock(fd, REST_SECONDS);
    }
    if (!is_locked && errno == EINTR) {
        return SUBPROGRAM_STAYS_LOCKED;
    }
    if (is_locked) {
        (void)execvp(args[2], &args[2]);
    }
    subprogram_complain(is_locked ? "start" : "lock", is_locked ? args[2] : file);
    return 1;
}
