/*
 * cli/output/topology.h - the members as a tree that shows from which member each one streams.
 * Pure.
 *
 * If a replica streams from another replica, the first is below the second in the tree. All others
 * are below the leader. If a member does not name its source, its tag `replicatefrom` counts.
 */
#ifndef PGBATON_CLI_TOPOLOGY_H
#define PGBATON_CLI_TOPOLOGY_H

#include <stdint.h>

#include "conf/tree.h"

/* This is far more than a cluster can have. Further members are left out. */
#define TOPOLOGY_MEMBERS_MAX 256

struct topology_place {
    const struct node *member;
    uint32_t level; /* 0: the leader. */
};

/* Sorts the members of a list by name, all at level 0. Returns how many there are. */
uint32_t topology_by_name(
    const struct node *members, struct topology_place places[TOPOLOGY_MEMBERS_MAX]);

/* Puts the same members into the order of the tree. Each member comes before those below it. */
uint32_t topology_by_tree(
    const struct node *members, struct topology_place places[TOPOLOGY_MEMBERS_MAX]);

#endif
