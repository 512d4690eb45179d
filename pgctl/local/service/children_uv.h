/*
 * pgctl/local/service/children_uv.h - the one way from the loop to the children of the postmaster.
 *
 * With a few children each answer is of this moment. With more, a thread looks at them, and the
 * answer is what its last look has found. That is about one tick old. So a caller that waits for a
 * process asks again, and one that must know that there is none uses children_census().
 */
#ifndef PGBATON_PGCTL_LOCAL_SERVICE_CHILDREN_UV_H
#define PGBATON_PGCTL_LOCAL_SERVICE_CHILDREN_UV_H

#include "pgctl/local/local_impl_uv.h"
#include "pgctl/os/census_sys.h"

/* The loop itself reads the titles of at most this many processes, or signals them. */
#define CHILDREN_FEW 64

/* Call this with each tick, and the other one when the server is gone. */
void children_tick(struct local *local);
void children_forget(struct local *local);

/* A census that has begun after `since_ms`; NULL if there is none yet, or only one that is some
 * seconds old. It is valid until the next call of a function of this file. */
const struct census *children_census(const struct local *local, uint64_t since_ms);

/* As proc_find_child(). */
pid_t children_find(const struct local *local, const char *kind, char title[PROC_TITLE_SIZE]);

/* Calls `visit` for every child of this kind. It may call no function of this file. */
typedef void children_visit(void *context, pid_t pid, const char *title);
void children_each(
    const struct local *local, const char *kind, children_visit *visit, void *context);

/* As proc_list_sessions(). Of many sessions it finds none, unless it or the function below was
 * called a little earlier. */
struct proc_sessions children_list_sessions(const struct local *local);
void children_want_sessions(const struct local *local);

/* Sends the signal to these sessions. If their titles may be old, a thread reads each one again. It
 * leaves out a session that does something else by now, unless `whatever_they_do`. */
void children_signal(
    const struct local *local, struct proc_sessions some, int signal_number, bool whatever_they_do);

/*
 * For a server that stops; call both several times a second. The first one sends SIGTERM to all
 * sessions, and returns the oldest one that was left at the call before. It returns 0 while their
 * number falls. The second one returns a number that changes while sessions end, or while the
 * clients of WAL senders receive what was sent to them.
 */
pid_t children_end_sessions(const struct local *local);
uint32_t children_hash_stop(const struct local *local);

#endif
