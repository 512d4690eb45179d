/*
 * tests/sim/sites.h - worlds whose nodes are in sites.
 */
#ifndef PGBATON_TESTS_SIM_SITES_H
#define PGBATON_TESTS_SIM_SITES_H

#include "tests/sim/world.h"

/* Whether commits should wait for a standby, by synchronous_cross_site. */
enum sim_wish {
    SIM_WISH_NEVER,
    SIM_WISH_TO_FILL,
    SIM_WISH_FIRST,
    SIM_WISH_IN_TURN,
};

void sim_sites_draw(struct swarm *swarm, uint64_t seed);

/* "" for a node without a site. */
const char *sim_site_name(const struct sim_node *node);

/* True if the loss of the site of one takes the other too. */
bool sim_is_beside(const struct sim_node *a, const struct sim_node *b);

/* Both hit the whole site of this node. */
void sim_site_power_off(struct sim_node *node, uint64_t span_us);
void sim_site_cut_off(struct sim_node *node, uint64_t span_us);

enum sim_wish sim_site_wish(
    enum sites_mode mode, const struct sim_node *primary, const struct sim_node *standby);

/* The synchronous_cross_site of this world, but `any` if commits of some primary would hang for
 * good with it. */
enum sites_mode sim_cross_site(const struct world *world, bool strict);

#endif
