/*
 * cli/restore/serving_primary_sys.h - speaks with the primary of the cluster.
 *
 * All functions but the first two run as the owner of the data directory.
 */
#ifndef PGBATON_CLI_RESTORE_SERVING_PRIMARY_SYS_H
#define PGBATON_CLI_RESTORE_SERVING_PRIMARY_SYS_H

#include "cli/restore/restore.h"

/*
 * Runs a step in a process of its own, as the owner of the data directory and with the variables of
 * the server. What it changes in the facts and the plan is seen here. Prints what fails, and
 * returns an exit status.
 */
typedef enum status serving_step(struct restore *restore, struct err *err);
int serving_as_owner(struct restore *restore, serving_step *step);

/* Waits while the primary archives the WAL of earlier timelines, whose lack looks like a gap. */
void serving_await_backlog(const struct restore *restore);

/* The timeline on which the primary writes. */
MUST_CHECK enum status serving_ask_timeline(
    const struct restore *restore, uint32_t *timeline, struct err *err);

/* Calls `visit` for each of its databases, and for none if it does not answer. */
typedef void serving_visitor(void *owner, uint32_t oid, const char *name);
void serving_each_database(const struct restore *restore, serving_visitor *visit, void *owner);

/* Logs in to one of its databases, and runs `sql` unless that is NULL. Each statement of the
 * session has a few seconds. Always call query_close() afterwards. */
MUST_CHECK enum status serving_ask_catalog(
    const struct restore *restore, const char *database, const char *sql, struct query **query,
    struct err *err);

/* Prints what becomes of its logical slots and its subscriptions. */
MUST_CHECK enum status serving_tell_slots(const struct restore *restore, struct err *err);

/*
 * Makes a commit, and waits until the archive has it. A recovery to a time ends only at a later
 * commit. Sets the plan's `written_lsn`. If the primary or its archiver fails, this says so, and
 * returns false. Replay finds out by itself whether it reaches a time or an LSN.
 */
bool serving_archive(struct restore *restore);

/* Fills `facts.roles`. */
MUST_CHECK enum status serving_ask_roles(struct restore *restore, struct err *err);

/* The last look at the primary. REFUSED if it has another timeline than the plan. Sets
 * `facts.left_wall_ms`, `subscribed` and `most_slots`, and archives the WAL up to then. */
MUST_CHECK enum status serving_leave(struct restore *restore, struct err *err);

/* Stops the server of this directory, if one runs. */
MUST_CHECK enum status serving_stop(
    const struct restore *restore, const char *dir, struct err *err);

#endif
