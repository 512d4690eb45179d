/*
 * tests/sim/forecast.h - holds the forecast against what then happens.
 */
#ifndef PGBATON_TESTS_SIM_FORECAST_H
#define PGBATON_TESTS_SIM_FORECAST_H

#include "tests/sim/world.h"

/* Call this while all is well. Afterwards the cluster needs some time to become whole again. */
void sim_forecast_check(struct sim_node *primary);

#endif
