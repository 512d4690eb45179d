/*
 * tests/sim/hung_replay.h - replicas that receive WAL and do not replay it.
 */
#ifndef PGBATON_TESTS_SIM_HUNG_REPLAY_H
#define PGBATON_TESTS_SIM_HUNG_REPLAY_H

#include "tests/sim/world.h"

/* Begins with a whole cluster, in which `primary` serves. */
void sim_hung_replay_check(struct sim_node *primary);

#endif
