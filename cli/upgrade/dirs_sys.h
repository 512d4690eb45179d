/*
 * cli/upgrade/dirs_sys.h - the directories of both versions: data, configuration, WAL and the
 * version's folder in each tablespace.
 *
 * The new version gets one of its own for each that the old one has, on the same volume. So neither
 * version ever writes where the other one has files.
 */
#ifndef PGBATON_CLI_UPGRADE_DIRS_SYS_H
#define PGBATON_CLI_UPGRADE_DIRS_SYS_H

#include <stdio.h>

#include "base/status.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/moves.h"
#include "cli/upgrade/upgrade.h"
#include "conf/conf.h"

#define UPGRADE_REST(upgrade) DIRS_PATH("%s.rest", (upgrade)->new_data) /* See reuse_sys.h. */

/*
 * Finds the old directories, and names the new ones that `upgrade` does not have yet. `basebackup`
 * are the options of that method, or NULL.
 */
void dirs_find(
    const struct conf_postgresql *conf, const struct node *basebackup, struct upgrade *upgrade);

/* What becomes of each path. `moves` borrows from `upgrade`. */
void dirs_moves(const struct upgrade *upgrade, bool is_back, struct moves *moves);

/* The file postgresql.conf of the old or of the new version. */
void dirs_config_file(const struct upgrade *upgrade, bool is_new, char path[UPGRADE_FILE_SIZE]);

/* True if the old directory of the configuration may have files of others, too. */
bool dirs_config_is_shared(const struct upgrade *upgrade);

/* The other functions run as the owner of the data directory. */

/* INVALID if a new directory exists or cannot be made, or if it would depend on an old one. */
MUST_CHECK enum status dirs_check(const struct upgrade *upgrade, struct err *err);

/* Prints the new directories that exist, each in quotes, with commas between them. */
void dirs_print_new(const struct upgrade *upgrade, FILE *out);

MUST_CHECK enum status dirs_remove_new(const struct upgrade *upgrade, struct err *err);

/* Removes the old database, whose place a clone will take. */
MUST_CHECK enum status dirs_empty_old(const struct upgrade *upgrade, struct err *err);

/* Removes all of the old version. It refuses if the new one has files there. */
MUST_CHECK enum status dirs_remove_old(const struct upgrade *upgrade, struct err *err);

#endif
