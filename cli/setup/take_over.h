/*
 * cli/setup/take_over.h - stops Patroni and starts the daemon, while PostgreSQL keeps running.
 *
 * The machines agree by Patroni's own pause. The one with the leader sets it when each node has
 * its settings, and each of the others waits for it. In a pause no Patroni touches PostgreSQL, so
 * it does not matter which one ends first. If the first Patroni cannot be stopped, the pause ends.
 */
#ifndef PGBATON_CLI_TAKE_OVER_H
#define PGBATON_CLI_TAKE_OVER_H

#include "cli/ctl.h"
#include "cli/setup/patroni_sys.h"

struct take_over {
    struct ctl *ctl; /* It speaks with Patroni. */
    const struct patroni *patroni;
    const char *name; /* Of this member. */
    const struct node
        *cluster; /* GET /cluster and GET /config, as the settings were made from them. */
    const struct node *config;
};

/* On the machine of the leader, and on each other one. They return an exit status. */
int take_over_first(const struct take_over *step);
int take_over_other(const struct take_over *step);

#endif
