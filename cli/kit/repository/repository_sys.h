/*
 * cli/kit/repository/repository_sys.h - runs pgBackRest for the command line, as PostgreSQL's user.
 *
 * Nothing here touches the repository itself, and each short command has a time limit. So a
 * repository that hangs gives an error.
 */
#ifndef PGBATON_CLI_KIT_REPOSITORY_REPOSITORY_SYS_H
#define PGBATON_CLI_KIT_REPOSITORY_REPOSITORY_SYS_H

#include "base/status.h"
#include "conf/conf.h"
#include "pgctl/format/backups_yaml.h"

struct repository {
    struct conf_backup backup;
    const struct node *environment; /* postgresql.environment; NULL: none. */
};

/* What the stanza has. After a success call backups_free(). */
MUST_CHECK enum status repository_read(
    const struct repository *repository, struct backups *backups, struct err *err);

/* Fails if this machine has no pgBackRest, or one that is too old for this major version of
 * PostgreSQL. */
MUST_CHECK enum status repository_check_program(
    const struct repository *repository, uint32_t major, struct err *err);

/* Fails if the repository is a directory that is missing, or that the user may not write to. */
MUST_CHECK enum status repository_check_directory(
    const struct repository *repository, struct err *err);

/* Leaves the mark of this node, which shows the others that they have the same repository. */
MUST_CHECK enum status repository_mark(
    const struct repository *repository, const char *node, struct err *err);

/* The names of the nodes that have left a mark, one in each line. The caller frees the text. */
MUST_CHECK enum status repository_read_marks(
    const struct repository *repository, char **names, struct err *err);

/* Runs a line for the shell, without a time limit and with the output of this process. `password`
 * is PostgreSQL's, or NULL. True if it has succeeded. */
MUST_CHECK bool repository_run_shown(
    const struct repository *repository, const char *line, const char *password);

#endif
