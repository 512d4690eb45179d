/*
 * tests/sim/old_reads.h - a replaced primary answers no query once its successor commits.
 */
#ifndef PGBATON_TESTS_SIM_OLD_READS_H
#define PGBATON_TESTS_SIM_OLD_READS_H

#include "tests/sim/world.h"

/* Call this for each commit that `node` acknowledges as the primary of `epoch`. */
void check_no_old_reads(struct sim_node *node, uint64_t epoch);

#endif
