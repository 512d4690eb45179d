/*
 * cli/adopt/adopt.h - turns the settings of Patroni into those of a node here. Pure.
 */
#ifndef PGBATON_CLI_ADOPT_H
#define PGBATON_CLI_ADOPT_H

#include "base/name.h"
#include "base/status.h"
#include "conf/tree.h"

#define ADOPT_STORE_DIR "/var/lib/" PRODUCT_NAME

/* What the machine of the leader knows. */
struct adopt_source {
    const struct node *cluster; /* Patroni's answers to GET /cluster and GET /config. */
    const struct node *config;
    const char *password; /* For Raft. */
    const char *raft_port;
    const char *witness; /* Its host; NULL: there is none. */
};

/* REFUSED, with what helps, if the cluster could not go on as it does under Patroni. */
MUST_CHECK enum status adopt_check_cluster(const struct node *cluster, struct err *err);

/* REFUSED if Patroni has scheduled something, which ends with it. */
MUST_CHECK enum status adopt_check_schedules(const struct node *cluster, struct err *err);

/*
 * The settings that all nodes share: `raft` with the password and the addresses of all members, and
 * `bootstrap.dcs` with the configuration that Patroni has in its store. NULL if the tree is full.
 */
struct node *adopt_shared(struct tree *tree, const struct adopt_source *source);

/* Whether Patroni still has the same members, leader and configuration. A pause does not count. */
bool adopt_is_unchanged(
    struct tree *tree, const struct node *cluster, const struct node *config,
    const struct node *cluster_now, const struct node *config_now);

/*
 * Makes the settings of one node out of its file for Patroni. `root` is a copy that the caller may
 * change. INVALID if they lack what the node needs.
 */
MUST_CHECK enum status adopt_settings(
    struct tree *tree, struct node *root, const struct node *shared, struct err *err);

#endif
