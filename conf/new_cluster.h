/*
 * conf/new_cluster.h - the values that a new cluster stores in its first configuration. Pure.
 *
 * The default of a cluster-wide key cannot change, because two releases read the same stored
 * configuration during an upgrade. So a new cluster stores the safe value instead. A cluster is new
 * if `setup` creates it, or if none of its members has data. To add a value, add a row to the table
 * in new_cluster.c.
 */
#ifndef PGBATON_CONF_NEW_CLUSTER_H
#define PGBATON_CONF_NEW_CLUSTER_H

#include "conf/tree.h"

/*
 * Adds to the map `dcs` each value of a new cluster that the user has not chosen. `own` is the
 * section `postgresql` of the node's settings, or NULL. `has_authority` says that they have
 * tls.authority_secret. Returns true if it has added any. The caller checks tree_full().
 */
bool new_cluster_complete(
    struct tree *tree, struct node *dcs, const struct node *own, bool has_authority);

#endif
