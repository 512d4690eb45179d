/*
 * tests/sim/lone_commits.h - commits that a synchronous cluster acknowledged without a replica.
 */
#ifndef PGBATON_TESTS_SIM_LONE_COMMITS_H
#define PGBATON_TESTS_SIM_LONE_COMMITS_H

#include "tests/sim/world.h"

/* Call this for each commit that the node acknowledges, if no failover may lose it unasked. */
void lone_commits_note(struct sim_node *node, struct sim_commit commit);

/* Call this between events. It fails the seed if the daemon replaces the only copy by itself. */
void lone_commits_watch(struct sim_node *node);

/* The operator runs `reinit` for a node that asks for it. It fails the seed if that node has never
 * had to commit alone. */
void lone_commits_give_up(struct sim_node *node);

#endif
