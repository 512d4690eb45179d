/*
 * tests/sim/last_copy.h - commits of which a snapshot has destroyed one copy, and a fault the
 * others.
 */
#ifndef PGBATON_TESTS_SIM_LAST_COPY_H
#define PGBATON_TESTS_SIM_LAST_COPY_H

#include "tests/sim/world.h"

/* Call this just before the node's WAL goes back to `lsn`. */
void last_copy_note_destroyed(const struct sim_node *node, uint64_t lsn);

/* May this new primary lack the commit? If so, the successors that have it must keep their files.
 */
bool last_copy_excuses(struct sim_node *grantee, struct sim_commit commit);

/* Call this between events. It fails the seed if the daemon replaces such files by itself. */
void last_copy_watch(struct sim_node *node);

/* Does `list` say of this node that it has commits which the primary has lost? */
bool last_copy_is_told(const struct sim_node *node);

#endif
