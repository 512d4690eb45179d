/*
 * cli/upgrade/settings.h - changes the settings of a node at each step of an upgrade. Pure.
 *
 * `root` is the tree of its file. `upgrade` is NULL on a witness. `config` is the configuration of
 * the cluster, or NULL: only one node has it, so that no other one begins an empty cluster. The
 * result is false if the settings become too large.
 */
#ifndef PGBATON_CLI_UPGRADE_SETTINGS_H
#define PGBATON_CLI_UPGRADE_SETTINGS_H

#include "cli/kit/moves.h"
#include "cli/upgrade/upgrade.h"

#define UPGRADE_SETTINGS_METHOD "reuse" /* Our method among create_replica_methods. */

struct upgrade_settings {
    struct tree *tree;
    struct node *root;
    const struct upgrade *upgrade;
    struct moves moves;
};

/* For the new version. `reuse` is the command with which a replica keeps its tables, or NULL. */
MUST_CHECK bool upgrade_settings_leave(
    const struct upgrade_settings *settings, const struct node *config, const char *reuse);

/* For the old version again. `root` are the settings of before, and the moves lead back. */
MUST_CHECK bool upgrade_settings_return(
    const struct upgrade_settings *settings, const struct node *config);

/* For the time without the old version. `before` is the tree of the file before the upgrade. */
MUST_CHECK bool upgrade_settings_stay(
    const struct upgrade_settings *settings, const struct node *before);

/* True if the node makes replicas by the script of Debian's Patroni. That one takes the version
 * from the name of the cluster, so it is of no use after an upgrade. */
bool upgrade_settings_clone_by_name(const struct node *root);

#endif
