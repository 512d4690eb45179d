/*
 * pgctl/os/subprogram_sys.h - small programs inside the daemon's own, which it starts as children.
 *
 * They are for work that waits, and that must have the user, the limit and the end of a child
 * program, or must outlive the daemon. The daemon starts the file from which it runs itself. So a
 * subprogram is always of the daemon's release, whatever has been installed since.
 */
#ifndef PGBATON_PGCTL_OS_SUBPROGRAM_SYS_H
#define PGBATON_PGCTL_OS_SUBPROGRAM_SYS_H

#include <stdbool.h>
#include <sys/types.h>

#define SUBPROGRAM_FILE "/proc/self/exe"

/*
 * SUBPROGRAM_FILE SUBPROGRAM_RECOVER <data directory> <postgres> <its arguments>
 *
 * Runs the server, and shuts it down as soon as it has ended its recovery. SIGTERM becomes an
 * immediate shutdown. The output and the exit code are those of the server.
 */
#define SUBPROGRAM_RECOVER "--subprogram=recover"

/*
 * SUBPROGRAM_FILE SUBPROGRAM_LIST_LOST <list> <pg_waldump> <its arguments>
 *
 * Writes the daemon's own messages in this WAL into the file <list>, and then all ends of
 * transactions. The exit code is 0 only if the file has all of those ends.
 */
#define SUBPROGRAM_LIST_LOST "--subprogram=list-lost"

/*
 * SUBPROGRAM_FILE SUBPROGRAM_RESUME <host> <port>
 *
 * Waits until the daemon has ended, and then sends RELOAD and RESUME to this PgBouncer. It logs in
 * with libpq's environment variables.
 */
#define SUBPROGRAM_RESUME "--subprogram=resume"

/*
 * SUBPROGRAM_FILE SUBPROGRAM_LOCKED <data directory> <file in it> <pids> <program> <its arguments>
 *
 * Becomes the program, in that directory and with an exclusive flock() on the file. If the lock is
 * still taken after a second, it kills the processes in <pids>, a list with spaces. After ten
 * seconds it exits with SUBPROGRAM_STAYS_LOCKED.
 */
#define SUBPROGRAM_LOCKED       "--subprogram=locked"
#define SUBPROGRAM_STAYS_LOCKED 199 /* pgBackRest has no such status. */

/* Runs the subprogram that the arguments name, and ends the process. It returns if they name none.
 * Each program that calls local_open() or pgbouncer_open() has to call this first. */
void subprogram_run_if_named(int argc, char *argv[]);

/* --- For the subprograms themselves. Each returns its exit code. --- */

int subprogram_recover(const char *data_dir, char *const server[]);
int subprogram_list_lost(const char *path, char *const dump[]);
int subprogram_resume(const char *host, char *const port[]);
int subprogram_locked(const char *data_dir, char *const args[]);

/* Waits until the daemon has closed the pipe of our standard output, as it does when it dies or
 * becomes a new program. Returns false, and says why, if it cannot wait. */
bool subprogram_await_daemon_end(void);

/* Starts a program in our process group. It gets `last_signal` if we end before it. One that cannot
 * be run says so, and ends with the code 127. Returns -1, and says why, if there is no process. */
pid_t subprogram_start_child(char *const args[], int out_fd, int err_fd, int last_signal);

/* The exit code in a status of waitpid(), or 128 + N if signal N ended the program. */
int subprogram_exit_code(int how);

/* Writes `could not <verb> "<name>": <errno in words>` to standard error. */
void subprogram_complain(const char *verb, const char *name);

#endif
