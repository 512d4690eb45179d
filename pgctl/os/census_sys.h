/*
 * pgctl/os/census_sys.h - the children of a postmaster at one moment, by their kinds.
 */
#ifndef PGBATON_PGCTL_OS_CENSUS_SYS_H
#define PGBATON_PGCTL_OS_CENSUS_SYS_H

#include "pgctl/os/proc_sys.h"

struct census_child {
    pid_t pid;
    char title[PROC_TITLE_SIZE];
};

/* Both lists are on the heap, and have the oldest process first. */
struct census {
    pid_t parent;      /* 0: there is no census. */
    uint64_t begun_ms; /* It has seen nothing that is older. */
    uint32_t session_count;
    uint32_t other_count;
    pid_t *sessions;             /* The processes of clients, but for WAL senders. */
    struct census_child *others; /* PostgreSQL's own, WAL senders, and those without a title yet. */
};

/*
 * Replaces `census` by a new one. A session stays a session, so this does not read the titles of
 * those that the old one knows. False if there are more than `most` children: then it has read no
 * title, and the old census stays.
 */
bool census_take(struct census *census, pid_t parent, uint32_t most);

/* A copy for census_take() on another thread. It has only the sessions. */
struct census census_copy_sessions(const struct census *census);

void census_free(struct census *census);

/* As proc_find_child(). `census` may be NULL. */
pid_t census_find(const struct census *census, const char *kind, char title[PROC_TITLE_SIZE]);

#endif
