/*
 * pgctl/guard/cgroup_sys.h - a cgroup only for PostgreSQL, so that one write kills or freezes all
 * its processes.
 *
 * It is made below the cgroup (v2) of the guard. For this the guard must run as root or in a
 * delegated unit, and the kernel must have cgroup.kill (5.14). The new cgroup sets no limits. The
 * limits of the cgroups above it still apply.
 */
#ifndef PGBATON_PGCTL_GUARD_CGROUP_SYS_H
#define PGBATON_PGCTL_GUARD_CGROUP_SYS_H

#include <limits.h>
#include <stdbool.h>

#include "base/attr.h"

struct cgroup {
    int procs_fd; /* -1 if there is no such cgroup. */
    int kill_fd;
    int freeze_fd; /* -1 if it cannot be frozen. */
    char path[PATH_MAX];
};

/* Makes the cgroup if this is possible. Before that it kills what is frozen in the cgroups of
 * guards that are gone: frozen backends never notice that their postmaster has died. */
void cgroup_open(struct cgroup *cgroup);

bool cgroup_usable(const struct cgroup *cgroup);

/*
 * Moves the calling process into the cgroup. This is a child that is about to become the
 * postmaster. If it cannot be moved, the result is false and errno is set. The sweep over all
 * processes then still finds it.
 */
MUST_CHECK bool cgroup_enter(const struct cgroup *cgroup);

/* Kills all processes in the cgroup, even frozen ones and those that are born meanwhile. */
void cgroup_kill(const struct cgroup *cgroup);

/*
 * Freezes or thaws all processes in the cgroup. After a freeze none of them runs its own code; only
 * system calls that are under way finish. The function does not wait for those, because a disk may
 * hang. A failure is logged.
 */
MUST_CHECK bool cgroup_freeze(const struct cgroup *cgroup, bool frozen);

/* Removes the cgroup, which must be empty. */
void cgroup_close(struct cgroup *cgroup);

#endif
