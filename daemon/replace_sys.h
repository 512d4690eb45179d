/*
 * daemon/replace_sys.h - the daemon becomes the program that is installed now, and keeps its pid.
 *
 * systemd takes the end of a daemon whose PostgreSQL runs on for a crash, and warns of each process
 * that is left. It does not notice an execve(). For all others that is the same as a kill and a
 * start: nothing is closed in order, and the new daemon knows only what is on the disk.
 */
#ifndef PGBATON_DAEMON_REPLACE_SYS_H
#define PGBATON_DAEMON_REPLACE_SYS_H

#include <stdbool.h>

#include "base/attr.h"

/*
 * Call this at the start, after origin_note() and before the process has threads or opens files. It
 * notes the arguments and the environment for the next daemon. If a daemon was replaced by this
 * one, it closes the files of that one, and leaves its listening sockets for kept_take().
 */
void replace_prepare(char *const argv[]);

/* Tells systemd since when this daemon runs. `restart-daemon` then knows that SIGUSR2 works. */
void replace_offer(void);

/* If the program cannot be run, the process ends with status 1, and systemd tries it. */
NORETURN void replace_now(void);

/* Collects the children of earlier daemons that have ended. True if others still run. */
bool replace_reap(void);

#endif
