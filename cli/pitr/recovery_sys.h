/*
 * cli/pitr/recovery_sys.h - fetches a backup, and recovers it to a target.
 *
 * The server's configuration is made from nothing, and takes only those parameters without which
 * the data cannot be read. So it archives nothing, runs no background workers, and names no file of
 * a node. All functions run as PostgreSQL's user, with its variables, and print their progress.
 */
#ifndef PGBATON_CLI_PITR_RECOVERY_SYS_H
#define PGBATON_CLI_PITR_RECOVERY_SYS_H

#include "backup/plan.h"
#include "base/when.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/server_sys.h"

/* Only the owner of the data can open the socket. */
#define RECOVERY_SOCKET_RULE "local all all trust\n"

enum recovery_use {
    RECOVERY_BESIDE, /* Tablespaces and WAL lie beside those of `live`, and end in RESTORE_NEW. */
    RECOVERY_COPY,   /* All files lie in `dir`, and the server also listens at 127.0.0.1. */
    RECOVERY_ALONE,  /* Tablespaces get the places that they had, which must be empty. */
};

struct recovery_target {
    enum backups_target_kind kind;
    struct when when; /* With a date and a zone. The other kinds have the present time. */
    uint64_t wall_ms;
    uint64_t wall_us; /* Only a time has this, ... */
    uint64_t lsn;     /* ... and only an LSN this. Each record that begins before it is replayed. */
};

/* The plan has no pointers, so it can come from another process. */
struct recovery_plan {
    uint32_t line;      /* The timeline that the recovery follows. */
    uint32_t timeline;  /* The one on which the cluster writes. */
    uint32_t highest;   /* That one, or a higher one that the archive has. */
    bool is_named;      /* The user has chosen the line, so it may be that of another cluster. */
    bool has_primary;   /* The caller has given `timeline`. */
    bool lacks_history; /* `line` is that of the backup, and nobody has its history. */
    enum recovery_pages {
        RECOVERY_PAGES_SOUND,
        RECOVERY_PAGES_AVOIDED, /* A newer backup with damaged pages is the last resort. */
        RECOVERY_PAGES_DAMAGED
    } pages;
    char label[40]; /* Of the backup. */
    uint32_t major;
    uint64_t bytes;
    uint64_t start_lsn;
    bool has_passed_over;   /* A newer backup cannot be read. */
    uint64_t first_wall_ms; /* The earliest time that the backup reaches. */
    uint64_t least_lsn;     /* A replay to the archive's end gets beyond this; 0: not known. */
    uint64_t written_lsn;   /* The primary's WAL reaches this far; 0: not known. */
    uint64_t closing_lsn;   /* The archive has the last segment of an abandoned line here; or 0. */
    uint64_t last_lsn;      /* Replay ends with this record; 0: the target decides. */

    /* Which databases are fetched. */
    enum recovery_part {
        RECOVERY_ALL,
        RECOVERY_ONE, /* The built-in ones, and `database_oid` unless that is 0. */
        RECOVERY_NONE /* Only the templates. */
    } part;
    uint32_t database_oid;
    uint64_t whole_bytes; /* What `bytes` would be for all. */
    bool serves_database; /* The caller has seen the recovery's `database` on the primary. */
};

struct recovery {
    struct conf_backup backup;
    struct recovery_target target;
    enum recovery_use use;
    bool is_trial; /* RECOVERY_ALONE ends before a CREATE TABLESPACE, whose place may be in use. */
    bool is_test;  /* It is for `backup test`, whose user cannot choose a target. */
    const char *programs;
    const char *user;     /* A superuser. */
    const char *database; /* RECOVERY_COPY needs only this one; NULL: all. */
    const char *hba;      /* The text of its pg_hba.conf; NULL: only RECOVERY_SOCKET_RULE. */
    char dir[DIRS_PATH_SIZE];
    uint32_t port;
    const char *live; /* The data directory that this machine has of the database, or NULL, */
    const char *live_config; /* and its postgresql.conf. */
    uint32_t cluster;        /* As in the annotation of a backup; 0: not known. */
    struct recovery_plan plan;
    struct controldata of_backup; /* RECOVERY_ALONE: the control file before the replay. */
};

/* Reads the option --to: a time, an LSN or "latest". */
MUST_CHECK enum status recovery_read_target(
    const char *typed, bool needs_zone, struct recovery_target *target, struct err *err);

/* Reads an option that takes only a time. That may be counted back from now, and is printed then.
 */
MUST_CHECK enum status recovery_read_time(
    const char *option, const char *typed, struct recovery_target *target, struct err *err);

/* Prints a time in both zones, and how long ago it was. */
void recovery_tell_target(const struct recovery *recovery);

/* Prints in the zone of the target, so that people can compare times. Returns `bytes`. */
const char *recovery_print_time(const struct recovery *recovery, uint64_t wall_us, char *bytes);

/* Fills the plan, and changes nothing. Its `line` and `timeline` may be given. If it has a backup
 * already, it gets an older one. Without `live` this needs no `programs`. */
MUST_CHECK enum status recovery_plan(struct recovery *recovery, struct err *err);

/* The WAL that restores can use, from the last backup before a time to the end of the archive. */
struct recovery_survey {
    char last_label[BACKUPS_LABEL_SIZE]; /* Of the newest backup of the line. */
    uint32_t count;
    struct recovery_span {
        uint64_t begin_lsn;
        uint64_t consistent_lsn; /* No recovery stops before it. */
        uint64_t end_lsn;
        bool has_gap; /* WAL is missing behind it. */
    } * spans;
};

/* Surveys the present or the named line from the target's time on. The plan gets that line and the
 * first backup. After a success the caller frees `spans`. */
MUST_CHECK enum status recovery_survey(
    struct recovery *recovery, struct recovery_survey *survey, struct err *err);

/* Takes the failure of the plan's backup in `err`. If a backup with damaged pages may get further,
 * this plans with that one. Otherwise the failure stays. */
MUST_CHECK enum status recovery_fall_back(struct recovery *recovery, struct err *err);

/* Carries the plan out, in an empty or missing `dir`. Afterwards the server runs, on a timeline
 * above `highest`, and replay has left no database invalid. A failure leaves nothing behind. */
MUST_CHECK enum status recovery_run(struct recovery *recovery, struct err *err);

/* Only starts the data that `dir` has, and waits for their new timeline. If the plan has no backup,
 * the server replays just its own WAL. */
MUST_CHECK enum status recovery_replay(const struct recovery *recovery, struct err *err);

/* Runs SQL on that server. Always call query_close() afterwards. */
MUST_CHECK enum status recovery_ask(
    const struct recovery *recovery, const char *database, const char *sql, struct query **query,
    struct err *err);

/* The same for statements with a password or its hash. */
MUST_CHECK enum status recovery_run_secret(
    const struct recovery *recovery, const char *database, const char *sql, struct err *err);

/* Stops the server, and removes its configuration. The new history waits for the next archiver.
 * RECOVERY_ALONE gets the backup's own configuration back, and must not repeat this call. */
MUST_CHECK enum status recovery_end(const struct recovery *recovery, struct err *err);

/* Stops the server, removes its tablespaces and WAL, and empties `dir`. RECOVERY_ALONE needs the
 * plan for that. */
MUST_CHECK enum status recovery_discard(const struct recovery *recovery, struct err *err);

/* The path of a file in `dir`. It is valid until the next call. */
const char *recovery_path(const struct recovery *recovery, const char *name);

#endif
