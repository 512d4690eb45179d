/*
 * cli/kit/recovery/recovery_sys.h - fetches a backup, and recovers it to a target.
 *
 * The server's configuration is made from nothing, and takes only those parameters without which
 * the data cannot be read. So it archives nothing, runs no background workers, and names no file of
 * a node. All functions run as PostgreSQL's user, with its variables, and print their progress.
 */
#ifndef PGBATON_CLI_KIT_RECOVERY_RECOVERY_SYS_H
#define PGBATON_CLI_KIT_RECOVERY_RECOVERY_SYS_H

#include "base/when.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/server_sys.h"

enum recovery_use {
    RECOVERY_BESIDE, /* Tablespaces and WAL lie beside those of `live`, and end in RESTORE_NEW. */
    RECOVERY_COPY,   /* All files lie in `dir`, and the server also listens at 127.0.0.1. */
};

struct recovery_target {
    struct when when; /* With a date and a zone. */
    uint64_t wall_ms;
};

/* The plan has no pointers, so it can come from another process. */
struct recovery_plan {
    uint32_t line;     /* The timeline that the recovery follows. */
    uint32_t timeline; /* The one on which the cluster writes. */
    uint32_t highest;  /* That one, or a higher one that the archive has. */
    char label[40];    /* Of the backup. */
    uint64_t bytes;
};

struct recovery {
    struct conf_backup backup;
    struct recovery_target target;
    enum recovery_use use;
    const char *programs;
    const char *user; /* A superuser. */
    char dir[DIRS_PATH_SIZE];
    uint32_t port;
    const char *live;        /* The data directory that this machine has of the database, ... */
    const char *live_config; /* ... and its postgresql.conf. */
    struct recovery_plan plan;
};

/* Reads the option --to. */
MUST_CHECK enum status recovery_read_target(
    const char *typed, bool needs_zone, struct recovery_target *target, struct err *err);

/* Prints in the zone of the target, so that people can compare times. Returns `bytes`. */
const char *recovery_print_time(const struct recovery *recovery, uint64_t wall_ms, char *bytes);

/* The first free port from `port` on, or only this one. NOT_FOUND if there is none. */
MUST_CHECK enum status recovery_find_port(uint32_t *port, bool only_this, struct err *err);

/* Fills the plan, and changes nothing. Its `line` and `timeline` stay, unless they are 0. */
MUST_CHECK enum status recovery_plan(struct recovery *recovery, struct err *err);

/* Carries the plan out, in an empty or missing `dir`. Afterwards the server runs, on a timeline
 * above `highest`. A failure leaves nothing behind. */
MUST_CHECK enum status recovery_run(struct recovery *recovery, struct err *err);

/* Only starts the data that `dir` has, and waits for their new timeline. If the plan has no backup,
 * the server replays just its own WAL. */
MUST_CHECK enum status recovery_replay(const struct recovery *recovery, struct err *err);

/* Runs SQL on that server. Always call query_close() afterwards. */
MUST_CHECK enum status recovery_ask(
    const struct recovery *recovery, const char *database, const char *sql, struct query **query,
    struct err *err);

/* Stops the server, and removes its configuration. The new history waits for the next archiver. */
MUST_CHECK enum status recovery_end(const struct recovery *recovery, struct err *err);

/* Stops the server, removes its tablespaces and WAL, and empties `dir`. */
MUST_CHECK enum status recovery_discard(const struct recovery *recovery, struct err *err);

/* The path of a file in `dir`. It is valid until the next call. */
const char *recovery_path(const struct recovery *recovery, const char *name);

#endif
