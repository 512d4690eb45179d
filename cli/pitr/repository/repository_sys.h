/*
 * cli/pitr/repository/repository_sys.h - runs pgBackRest for the command line, as PostgreSQL's
 * user.
 *
 * Nothing here touches the repository itself, and each short command has a time limit. So a
 * repository that hangs gives an error.
 */
#ifndef PGBATON_CLI_PITR_REPOSITORY_REPOSITORY_SYS_H
#define PGBATON_CLI_PITR_REPOSITORY_REPOSITORY_SYS_H

#include "backup/pgbackrest/call.h"
#include "backup/pgbackrest/info_yaml.h"
#include "base/status.h"
#include "conf/conf.h"

struct repository {
    struct conf_backup backup;
    const struct node *environment; /* postgresql.environment; NULL: none. */
};

/* What the stanza has. After a success call backups_free(). */
MUST_CHECK enum status repository_read(
    const struct repository *repository, struct backups *backups, struct err *err);

/* Fails if this machine has no pgBackRest, or one that is too old for this major version of
 * PostgreSQL. It only warns if that is in doubt. */
MUST_CHECK enum status repository_check_program(
    const struct repository *repository, uint32_t major, struct err *err);

/* Fails if the repository is a directory that is missing, or that the user may not write to. */
MUST_CHECK enum status repository_check_directory(
    const struct repository *repository, struct err *err);

/* If `err` says that permission was denied, and the folders of the repository belong to another
 * uid, this adds both numbers and the remedy. */
void repository_explain_denial(const struct repository *repository, struct err *err);

/* How this machine gets pgBackRest, or a later one if `least` is not 0: "install ...". The text is
 * valid until the next call. */
const char *repository_advise_install(uint32_t least);

#define REPOSITORY_OPTION_SIZE 1024

/* The value that an option of `backup`, such as "repo-type", has for repo1; "" if it has none. */
MUST_CHECK enum status repository_read_option(
    const struct repository *repository, const char *name, char value[REPOSITORY_OPTION_SIZE],
    struct err *err);

/* True if the user has given a passphrase, and nothing is encrypted with it. */
bool repository_ignores_passphrase(const struct repository *repository);

/* Refuses options with which each backup would fail, and warns of an ignored passphrase. */
MUST_CHECK enum status repository_check_options(
    const struct repository *repository, struct err *err);

/* Fails if this is a further repository, and pgbackrest.conf does not have it. */
MUST_CHECK enum status repository_check_named(const struct repository *repository, struct err *err);

/* Prints what the user must do for each repository beside repo1. */
void repository_tell_of_others(const struct repository *repository);

/* 45 for version 2.45; see backups_read_version(). */
MUST_CHECK enum status repository_read_version(
    const struct repository *repository, uint32_t *version, struct err *err);

/* What a backup or an expiry must know of pgBackRest and its options. */
struct backups_program repository_read_program(const struct repository *repository);

/* Runs a short call. `output` may be NULL. Otherwise it gets the answer without pgBackRest's
 * warnings, and the caller frees that after a success. */
MUST_CHECK enum status repository_run(
    const struct repository *repository, const struct backups_call *call, char **output,
    struct err *err);

/* The same for a call that may be silent for RUN_SHORT_MS. */
MUST_CHECK enum status repository_run_slow(
    const struct repository *repository, const struct backups_call *call, char **output,
    struct err *err);

/* Runs a function as a short call: in a process of its own, as PostgreSQL's user, and with the time
 * limit. If the function fails, the status is REFUSED. */
typedef enum status repository_work(const void *argument, struct err *err);
MUST_CHECK enum status repository_do(
    const struct repository *repository, repository_work *work, const void *argument,
    struct err *err);

struct repository_reader {
    void (*take)(void *owner, const char *bytes, size_t count);
    void *owner;
    uint64_t standstill_ms; /* The call fails if it does nothing for this long; 0: never. */
    int *exit_code;         /* It gets the result of run_process(), unless it is NULL. */
};

/* Runs a call that may name each file of the repository, and hands its output on while it comes. */
MUST_CHECK enum status repository_stream(
    const struct repository *repository, const struct backups_call *call,
    const struct repository_reader *reader, struct err *err);

/* Runs a call without a time limit, and with the output of this process. `how` may add a password,
 * a variable and `gives_up`. Returns what run_process() does. */
struct run;
MUST_CHECK int repository_run_shown(
    const struct repository *repository, const struct backups_call *call, const struct run *how);

#endif
