/*
 * backup/pgbackrest/program.h - what this machine's pgBackRest can do, how its file has set it up,
 * and how much room it has. Pure.
 *
 * Only pgBackRest knows all places that an option can come from, so its `help` is asked.
 */
#ifndef PGBATON_BACKUP_PGBACKREST_PROGRAM_H
#define PGBATON_BACKUP_PGBACKREST_PROGRAM_H

#include "backup/catalogue.h"

struct backups_call;

/* --- Versions. 45 stands for 2.45. --- */

#define BACKUPS_VERSION_EXCLUDES 34 /* `restore` has --db-exclude, and empties the spool. */
#define BACKUPS_VERSION_VERIFIES 41 /* It also annotates. */
#define BACKUPS_VERSION_FOR_HOST 55 /* A node can make a backup although there is a repo1-host. */
#define BACKUPS_VERSION_MAY_TRY  55 /* It may try existing backups of any later PostgreSQL. */
#define BACKUPS_VERSION_LATER    UINT32_MAX /* 3.0 and later. */

/* Reads the output of `version`; 0 if it has another form. */
uint32_t backups_read_version(const char *output);

/* The first version that works with this major version of PostgreSQL. If backups_knows_major() is
 * false, a later one may be needed. */
uint32_t backups_least_version(uint32_t major);
bool backups_knows_major(uint32_t major);

/* --- One option --- */

/* Asks for an option of a command, such as "repo-type" of "backup". */
void backups_call_option(
    struct backups_call *call, const struct conf_backup *conf, const char *command,
    const char *name);

/* These find a value in the answer, for repo1. It ends with its line. NULL: there is none. */
const char *backups_find_own_value(const char *help);
const char *backups_find_default_value(const char *help);

/* Takes the answer for an option that is off by default. */
bool backups_is_option_on(const char *help);

/* From 2.60 on, damaged pages make `restore` and `expire` fail by default. Ask for this option of
 * the command. Older versions refuse the question. */
#define BACKUPS_PAGE_ERROR "checksum-page-error"

/* Takes that answer. True if the call must turn the option off, because the user has not set it. */
bool backups_refuses_bad_pages(const char *help);

/* Succeeds only if this repository is a bucket, and does not touch it. */
void backups_call_is_bucket(struct backups_call *call, const struct conf_backup *conf);

/* --- All that a backup or an expiry needs to know --- */

/* What could not be read is 0, and then the backup itself says why. */
struct backups_program {
    bool annotates; /* It also verifies. */
    bool expires;   /* False if expire-auto is off, or if the options could not be read. */
    bool retains_by_days;
    uint64_t retention;         /* repo1-retention-full; 0: it is not set. */
    bool lacks_archive_timeout; /* The user has not set these two options. */
    bool lacks_process_max;
    bool refuses_bad_pages; /* Of `expire`; see backups_refuses_bad_pages(). */
    bool may_use_zstd;      /* The program has it, and the user has not chosen a compression. */
    uint64_t total_bytes;   /* Of the volume of auto_backup.directory; 0: not known. */
    uint64_t free_bytes;
};

enum backups_question {
    BACKUPS_ASK_VERSION,
    BACKUPS_ASK_OPTIONS,
    BACKUPS_ASK_RETENTION,
    BACKUPS_ASK_RETENTION_TYPE,
    BACKUPS_ASK_PAGE_ERROR,
    BACKUPS_ASK_ZSTD,
    BACKUPS_ASK_ROOM,
    BACKUPS_ASK_NOTHING,
};

/* Begin with zeros. Then ask and answer in turn, until no question is left. */
struct backups_inquiry {
    struct backups_program program;
    enum backups_question question;
    bool has_several_retentions; /* The list of all options then shows none of them. */
    bool lacks_compression;
    bool has_page_error;
};

/* Makes the next call. False if `program` is complete. */
MUST_CHECK bool backups_inquiry_ask(
    struct backups_inquiry *inquiry, const struct conf_backup *conf, struct backups_call *call);

/* Takes the standard output of that call, or NULL if it has failed. */
void backups_inquiry_answer(struct backups_inquiry *inquiry, const char *output);

#endif
