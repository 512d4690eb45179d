/*
 * cli/backup/promise_sys.h - what `backup` checks and shows of a stanza: its owner, its files and
 * the windows of restores.
 */
#ifndef PGBATON_CLI_BACKUP_PROMISE_SYS_H
#define PGBATON_CLI_BACKUP_PROMISE_SYS_H

#include "cli/ctl.h"
#include "cli/kit/repository/repository_sys.h"

/* REFUSED if the annotations of the backups name only other clusters. */
MUST_CHECK enum status promise_check_owner(
    struct ctl *ctl, const struct repository *repository, struct err *err);

/* Adds the options by which a new backup names this cluster and node, if pgBackRest has them. */
MUST_CHECK enum status promise_add_maker(
    struct ctl *ctl, const struct repository *repository, const char *node, struct text *out,
    struct err *err);

/* Prints the windows that the primary has found. Returns an exit status. */
int promise_show(struct ctl *ctl);

/* `backup verify`, as the owner of the primary's data directory. Returns an exit status. */
int promise_verify(struct ctl *ctl, const struct repository *repository, const char *data_dir);

#endif
