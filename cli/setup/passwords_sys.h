/*
 * cli/setup/passwords_sys.h - removes the passwords of a node that is undone.
 */
#ifndef PGBATON_CLI_PASSWORDS_SYS_H
#define PGBATON_CLI_PASSWORDS_SYS_H

#include "cli/ctl.h"
#include "cli/kit/place_sys.h"

/* Removes the password files that the daemon has written with the settings `root`, and the key of
 * its certificate. */
MUST_CHECK enum status passwords_remove_files(
    const struct node *root, const char *store_dir, struct err *err);

/* Moves a file of settings to the new name `to`, without its passwords and its comments. Before
 * that it removes the password files that go with these settings. */
MUST_CHECK enum status passwords_move_settings(
    struct ctl *ctl, const char *path, const char *to, const struct place_user *user,
    struct err *err);

#endif
