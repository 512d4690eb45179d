/*
 * cli/setup/adopt.h - turns the settings of Patroni into those of a node here. Pure.
 */
#ifndef PGBATON_CLI_ADOPT_H
#define PGBATON_CLI_ADOPT_H

#include "base/status.h"
#include "conf/tree.h"

/*
 * The settings that all nodes share: `raft` with the password and the addresses of all members, and
 * `bootstrap.dcs` with the configuration that Patroni has in its store. `cluster` and `config` are
 * its answers to GET /cluster and GET /config. NULL if the tree is full.
 */
struct node *adopt_shared(
    struct tree *tree, const struct node *cluster, const struct node *config, const char *password);

/*
 * Makes the settings of one node out of its file for Patroni. `root` is a copy that the caller may
 * change. INVALID if they lack what the node needs.
 */
MUST_CHECK enum status adopt_settings(
    struct tree *tree, struct node *root, const struct node *shared, struct err *err);

#endif
