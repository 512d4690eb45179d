/*
 * pgctl/guard/server_sys.h - the postmaster. It is our child, or we adopted it from somebody else.
 *
 * A child starts as if the service had started it: with its limits, environment, priority and score
 * for the out-of-memory killer, and without the capabilities of the guard. It has the default
 * signal handlers, no blocked signals, memory that is not locked, only the descriptors 0 to 2, and
 * its own session. If the guard dies, the kernel kills the child.
 */
#ifndef PGBATON_PGCTL_GUARD_SERVER_SYS_H
#define PGBATON_PGCTL_GUARD_SERVER_SYS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/origin_sys.h"
#include "base/status.h"
#include "pgctl/guard/cgroup_sys.h"
#include "pgctl/guard_proto.h"

struct server {
    pid_t pid; /* 0 if there is no postmaster. */
    bool adopted;
    int pid_fd;   /* It becomes readable when an adopted postmaster is gone. Otherwise -1. */
    int start_fd; /* It becomes readable when the result of a start is known. Otherwise -1. */
    bool in_cgroup;
    uint64_t start_id;
    bool exit_known;
    int exit_status;
    uint64_t exit_ms;
    uint64_t exit_start_id;
    struct origin origin;
};

/* Call this before the guard changes its own priority. */
void server_init(struct server *server);

/* Forks a child. server_read_start() reports later whether the program could be started. */
MUST_CHECK enum status server_start(
    struct server *server, struct guard_start *start, const struct cgroup *cgroup, struct err *err);

/*
 * Call this when start_fd is readable. False if nothing is known yet. Otherwise start_fd is closed,
 * and `result` is STATUS_OK or `err` says which step failed. After a failure the child ends by
 * itself.
 */
bool server_read_start(struct server *server, enum status *result, struct err *err);

MUST_CHECK enum status server_adopt(struct server *server, pid_t pid, struct err *err);

/* Sends a signal only to the postmaster. It does nothing if there is none. */
void server_signal(const struct server *server, enum guard_stop_mode mode);

/* The result of server_reap(), which collects dead children. */
struct server_reaped {
    bool server_gone;
    bool by_signal;
    bool none_left; /* The guard has no child any more, and so no descendant. */
};

void server_reap(struct server *server, uint64_t now_ms, struct server_reaped *reaped);

/* Call this when pid_fd is readable. */
void server_adopted_gone(struct server *server);

#endif
