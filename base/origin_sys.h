/*
 * base/origin_sys.h - what the service was started with, as far as the daemon or the guard change
 * it for themselves. PostgreSQL gets it back. It inherits all the rest, such as the other limits.
 */
#ifndef PGBATON_BASE_ORIGIN_SYS_H
#define PGBATON_BASE_ORIGIN_SYS_H

#include <stdbool.h>
#include <sys/resource.h>

#include "base/attr.h"

struct origin {
    int policy; /* Never one of real time: with that, PostgreSQL could keep its guard from running.
                 */
    int nice;
    rlim_t files;       /* The soft limit. */
    int slack_ns;       /* Of timers. Real time sets it to 0. */
    char oom_score[16]; /* "": it is not known. */
};

/* The daemon calls this before it changes anything and before it has threads. A variable then
 * carries the values to the guard, and to the daemon itself if it starts over. */
void origin_note(void);

/* The values that were noted, and otherwise those that the calling process has now. */
void origin_read(struct origin *origin);

/* Gives them to the calling process, and removes the variable. False with errno if one of them is
 * refused; the others are set all the same. */
MUST_CHECK bool origin_restore(const struct origin *origin);

#endif
