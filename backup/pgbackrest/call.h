/*
 * backup/pgbackrest/call.h - the arguments of each call of pgBackRest. Pure.
 *
 * All that pgBackRest must know about a node stands in its arguments. So nobody writes its
 * configuration file, which is the user's and has the credentials. No shell reads these arguments.
 */
#ifndef PGBATON_BACKUP_PGBACKREST_CALL_H
#define PGBATON_BACKUP_PGBACKREST_CALL_H

#include "backup/pgbackrest/program.h"
#include "backup/repos.h"
#include "backup/retention.h"

#define BACKUP_PROGRAM "pgbackrest"

/* With these options pgBackRest logs only warnings and errors, whatever its file says. */
#define BACKUP_QUIET " --log-level-console=off --log-level-stderr=warn"

#define BACKUPS_CALL_WORDS_MAX 48
#define BACKUPS_CALL_SIZE      8192

/* A program and its arguments. It has no pointers, so it may be copied. */
struct backups_call {
    uint32_t count;
    uint32_t used;
    bool overflow;                 /* A word did not fit, so the call must not run. */
    char words[BACKUPS_CALL_SIZE]; /* Each ends with a NUL. */
};

/* --- The parts of a call --- */

/* Begins a call of any program. Blanks separate `words`, here and in backups_call_add_each(), so
 * they must not come from a user. */
void backups_call_init(struct backups_call *call, const char *words);
void backups_call_add_each(struct backups_call *call, const char *words);

/* Adds one word, which may have any characters. */
PRINTF(2, 3) void backups_call_add(struct backups_call *call, const char *format, ...);

/* Begins a call of pgBackRest for this stanza and repository. */
void backups_call_begin(struct backups_call *call, const struct conf_backup *conf);

/* Some commands take no --repo, and work on all repositories. This replaces each one in the set
 * with a folder in `scratch`. The call must not have the directory of such a repository. */
void backups_call_hide(struct backups_call *call, uint32_t set, const char *scratch);

/* Fills `argv` with pointers into `call`, and a NULL behind them. */
void backups_call_list(
    const struct backups_call *call, const char *argv[BACKUPS_CALL_WORDS_MAX + 1]);

/* --- Calls that read --- */

/* `info`, which lists all backups. */
void backups_call_info(struct backups_call *call, const struct conf_backup *conf);

/* Succeeds if pgBackRest's file has a repository with this number, and does not touch that one. */
void backups_call_has_repository(
    struct backups_call *call, const struct conf_backup *conf, uint32_t number);

/* Prints the names in a folder of the repository, one in each line. */
void backups_call_names(
    struct backups_call *call, const struct conf_backup *conf, const char *folder);

/* Lists one folder of the archive. "" is its top, and NULL is the whole archive. */
void backups_call_listing(
    struct backups_call *call, const struct conf_backup *conf, const struct backups *backups,
    const char *folder);

void backups_call_history(
    struct backups_call *call, const struct conf_backup *conf, const struct backups *backups,
    uint32_t timeline);

/* Prints the manifest of a backup, or the copy that pgBackRest takes if that is a bad file. */
void backups_call_manifest(
    struct backups_call *call, const struct conf_backup *conf, const char *label, bool is_copy);

/* Fetches a file of the archive to `path`. pgBackRest finds the database by `data_dir`. */
void backups_call_get_wal(
    struct backups_call *call, const struct conf_backup *conf, const char *data_dir,
    const char *name, const char *path);

void backups_call_verify(struct backups_call *call, const struct conf_backup *conf);

/* Restores a backup into `data_dir`, which must exist. It empties `spool_dir`, so that must not be
 * the primary's. */
struct backups_fetch {
    const char *label;
    const char *data_dir;
    const char *spool_dir;
    uint64_t processors;    /* Of this machine; 0: the user's process-max holds. */
    uint32_t database;      /* The OID of the only one that is not built in; 0: all. */
    bool excludes;          /* The caller adds --db-exclude. */
    bool is_oldest;         /* pgBackRest is older than BACKUPS_VERSION_EXCLUDES. */
    bool refuses_bad_pages; /* See backups_refuses_bad_pages(). */
};

void backups_call_restore(
    struct backups_call *call, const struct conf_backup *conf, const struct backups_fetch *fetch);

#define BACKUPS_BATCH_MAX    16
#define BACKUPS_SPOOL_FORMAT "%s/archive/%s/in" /* With `spool_dir` and the stanza. */

/* Begins a call that fetches segments into that directory, which must exist. Add their names in
 * order. It stops at one that is missing, and its exit status does not tell which have arrived. */
void backups_call_get_batch(
    struct backups_call *call, const struct conf_backup *conf, const struct backups_fetch *fetch);

/* --- Calls that write --- */

/* How pgBackRest finds PostgreSQL. It has no option for TCP, so PGHOST names the way. */
struct backups_server {
    const char *data_dir;
    unsigned port;
    const char *user;
    const char *database;
};

/* `command` is stanza-create or stanza-upgrade. */
void backups_call_stanza(
    struct backups_call *call, const struct conf_backup *conf, const struct backups_server *server,
    const char *command);

/* Makes an empty stanza in repo1 alone, without a server. `scratch` is an empty directory. */
void backups_call_mark(
    struct backups_call *call, const struct conf_backup *conf, const char *data_dir,
    const char *scratch);

/* Makes the stanza in this further repository alone, without a server. */
void backups_call_further_stanza(
    struct backups_call *call, const struct conf_backup *conf, const char *data_dir,
    const char *scratch);

/* Makes the stanza in each folder of backups_call_hide(), because stanza-upgrade needs one. */
void backups_call_stand_ins(
    struct backups_call *call, const char *stanza, const char *data_dir, const char *scratch);

/* Sends a file of pg_wal to this repository, and to no other. It runs in `data_dir`.
 * Its exit status is a failure in any case, so ask backups_find_refusal(). */
void backups_call_push(
    struct backups_call *call, const struct conf_backup *conf, const char *data_dir,
    const char *name);

/* A condition of SQL for `archiver_fails` below. */
#define BACKUPS_ARCHIVER_FAILS                                                              \
    "(SELECT coalesce(last_failed_time OPERATOR(pg_catalog.>) coalesce(last_archived_time," \
    " '-infinity'), false) FROM pg_catalog.pg_stat_archiver)"

struct backups_order {
    const struct backups_program *program;
    struct backups_server server;
    uint64_t processors;
    bool is_full;
    bool expires;        /* pgBackRest itself lets backups expire afterwards. */
    bool archiver_fails; /* Then a long wait for the backup's WAL would only hide the failure. */

    /* The annotations. Each of the last three may be 0. */
    uint32_t cluster;
    const char *node;
    const struct backups *notes; /* The new backup hands the notes of these on. */
    const char *reason;
    uint64_t tablespace_wall_ms;
};

void backups_call_backup(
    struct backups_call *call, const struct conf_backup *conf, const struct backups_order *order);

/* Stores both notes with a backup. There must be one. */
void backups_call_annotate(
    struct backups_call *call, const struct conf_backup *conf, const struct backups *backups);

/* Notes with this backup that it belongs to `cluster`. */
void backups_call_claim(
    struct backups_call *call, const struct conf_backup *conf, const struct backups_item *backup,
    uint32_t cluster);

void backups_call_expire(
    struct backups_call *call, const struct conf_backup *conf,
    const struct backups_program *program, const struct backups_expiry *expiry);

#endif
