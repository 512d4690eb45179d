/*
 * cli/long_work.h - the index builds, migrations and long statements that a stop of the primary
 * would end. The commands name them, and with --defer they wait for them.
 */
#ifndef PGBATON_CLI_LONG_WORK_H
#define PGBATON_CLI_LONG_WORK_H

#include "cli/ctl.h"

#define LONG_WORK_POLL_MS 500
#define LONG_WORK_PURPOSE \
    "wait up to this long (30m, 2h) for index builds, migrations and long statements, or fail"

/* The option --defer. */
struct long_work_defer {
    const char *typed; /* NULL: it was not given, and nothing waits. */
    uint64_t limit_ms;
};

enum long_work_answer {
    LONG_WORK_NONE, /* There is none, or this member is not the primary. */
    LONG_WORK_RUNS, /* It runs, or that is not known at the moment. Waiting may help. */
};

/* Sets `limit_ms`. `scheduled` is the value of --scheduled, or NULL. If the call is wrong, it
 * prints the error and returns false. */
MUST_CHECK bool long_work_parse(struct long_work_defer *defer, const char *scheduled);

/* Prints a warning if this member of GET /cluster is the primary and has long work. With
 * `tells_doubt` it also says if that is not known. */
void long_work_warn(const struct node *member, bool tells_doubt);

/* Judges this member of GET /cluster, and adds the reason to `why` unless the answer is NONE. A
 * primary has NONE only by a look at its sessions that began after this call. That is slow. */
enum long_work_answer long_work_ask(struct ctl *ctl, const struct node *member, struct text *why);

/* Adds that the time of --defer is over, what still runs, and what helps. */
void long_work_add_timeout(const struct long_work_defer *defer, const char *why, struct text *out);

/* Waits until the member with this name has no long work, and returns an exit status. If the time
 * runs out, it prints the error. Without --defer it asks nothing. */
MUST_CHECK int long_work_await(
    struct ctl *ctl, const char *name, const struct long_work_defer *defer);

#endif
