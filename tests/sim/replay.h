/*
 * tests/sim/replay.h - a primary crashes while its replicas are behind in replay.
 */
#ifndef PGBATON_TESTS_SIM_REPLAY_H
#define PGBATON_TESTS_SIM_REPLAY_H

#include "tests/sim/world.h"

/* The cluster must be whole. Afterwards it needs some time to become whole again. */
void sim_replay_check(struct sim_node *primary);

#endif
