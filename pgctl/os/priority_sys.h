/*
 * pgctl/os/priority_sys.h - who has the processor before the sessions of PostgreSQL.
 */
#ifndef PGBATON_PGCTL_PRIORITY_SYS_H
#define PGBATON_PGCTL_PRIORITY_SYS_H

#include <stdbool.h>
#include <sys/types.h>

/*
 * Lets the calling thread have the processor before ordinary processes, so that it renews the lease
 * while all sessions of PostgreSQL begin or end at once. What it starts in a new session has the
 * usual priority. Without CAP_SYS_NICE it only logs that.
 */
void priority_raise_own(void);

/* True if that has succeeded. */
bool priority_has_own(void);

/* The calling thread gets the priority that the first thread has taken. The two share locks, such
 * as that of the heap, and the first one would else wait until this one has a processor. */
void priority_raise_thread(void);

/* Gives a thread that has it the highest ordinary priority, or takes that back. With two thousand
 * processes that all want to run, it would else get a hundredth of a processor. False: call it
 * again in a tenth of a second. */
bool priority_set_urgent(bool is_urgent);

/*
 * Raises another process as priority_raise_own() does. False if nothing has changed: the calling
 * thread has no such priority itself, `pid` is 0 or gone, or the process does not have the usual
 * priority.
 */
bool priority_raise(pid_t pid);

/*
 * Undoes priority_raise(), even that of an earlier daemon, and leaves other processes as they are.
 * False: call it again in a tenth of a second, because the kernel limits the rate of such changes.
 */
bool priority_restore(pid_t pid);

#endif
