/*
 * cli/adopt/patroni_sys.h - the Patroni that runs on this machine: what it was started with, and
 * its service.
 */
#ifndef PGBATON_CLI_PATRONI_SYS_H
#define PGBATON_CLI_PATRONI_SYS_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/status.h"
#include "cli/kit/place_sys.h"

struct patroni {
    pid_t pid;                     /* 0: no process was found, and the rest is this command's. */
    const char *const *variables;  /* In the form of `environ`. They live until the process ends. */
    char dir[PLACE_PATH_SIZE];     /* Relative paths begin here. */
    char file[PLACE_PATH_SIZE];    /* Its file or directory of settings; "": it has none. */
    char service[PLACE_PATH_SIZE]; /* Such as patroni@15-main.service. */
};

/*
 * Finds the process that was started with `file`, or any Patroni if `file` is NULL. Only processes
 * of root and of `user` count, because their variables become settings. If `file` is NULL, it fails
 * unless there is exactly one.
 */
MUST_CHECK enum status patroni_find(
    const char *file, const struct place_user *user, struct patroni *patroni, struct err *err);

/* Fails if systemd could not stop this Patroni, or would stop PostgreSQL with it. */
MUST_CHECK enum status patroni_check_service(const struct patroni *patroni, struct err *err);

/* Stops the service, also for the next start of the machine, and sees that the process has ended.
 */
MUST_CHECK enum status patroni_stop(const struct patroni *patroni, struct err *err);

#endif
