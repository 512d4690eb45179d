/*
 * Sites: half of the worlds have them. Whole sites lose their power or their links, and the choices
 * of the leader are checked against the settings.
 */
#include "tests/sim/sites.h"

#include "tests/lib/chance.h"

#define SITES 3

void sim_sites_draw(struct swarm *swarm, uint64_t seed)
{
    struct prng prng;

    prng_init(&prng, seed ^ UINT64_C(0x5173));
    if (prng_chance(&prng, 50)) {
        return;
    }
    for (uint32_t i = 0; i < swarm->node_count; i++) {
        const bool is_witness = (swarm->witness_mask >> i & 1) != 0;

        /* Most often two sites have the data, and a third one a witness. */
        swarm->site[i] = prng_chance(&prng, 20) ? (uint8_t)prng_between(&prng, 0, SITES)
                         : is_witness           ? SITES
                                                : (uint8_t)prng_between(&prng, 1, SITES - 1);
    }
    swarm->cross_site = (enum sites_mode)prng_between(&prng, SITES_ANY, SITES_BALANCED);
    swarm->fault_weight[SIM_FAULT_SITE_OFF] = (uint32_t)prng_between(&prng, 0, 6);
    swarm->fault_weight[SIM_FAULT_SITE_CUT] = (uint32_t)prng_between(&prng, 0, 6);
}

static uint8_t site_of(const struct sim_node *node)
{
    return node->world->swarm.site[node->number];
}

const char *sim_site_name(const struct sim_node *node)
{
    static const char *const names[SITES + 1] = {"", "dc1", "dc2", "dc3"};

    return names[site_of(node)];
}

bool sim_is_beside(const struct sim_node *a, const struct sim_node *b)
{
    return a == b || (site_of(a) != 0 && site_of(a) == site_of(b));
}

void sim_site_power_off(struct sim_node *node, uint64_t span_us)
{
    struct world *world = node->world;

    for (uint32_t i = 0; i < world->node_count; i++) {
        if (world->nodes[i].powered && sim_is_beside(node, &world->nodes[i])) {
            node_power_off(&world->nodes[i], span_us + prng_between(&world->prng, 0, SECOND));
        }
    }
}

void sim_site_cut_off(struct sim_node *node, uint64_t span_us)
{
    struct world *world = node->world;

    for (uint32_t i = 0; i < world->node_count; i++) {
        for (uint32_t k = 0; k < world->node_count; k++) {
            if (sim_is_beside(node, &world->nodes[i]) != sim_is_beside(node, &world->nodes[k])) {
                net_block(world, i, k, span_us);
            }
        }
    }
}

/* This does not ask ha/rules/sites.h, so that a fault there shows. */
enum sim_wish sim_site_wish(
    enum sites_mode mode, const struct sim_node *primary, const struct sim_node *standby)
{
    const bool is_local = sim_is_beside(primary, standby);
    const bool is_remote = !is_local && site_of(standby) != 0;

    switch (site_of(primary) == 0 ? SITES_ANY : mode) {
    case SITES_LOCAL_ONLY:
        return is_local ? SIM_WISH_FIRST : SIM_WISH_NEVER;
    case SITES_REMOTE_ONLY:
        return is_remote ? SIM_WISH_FIRST : SIM_WISH_NEVER;
    case SITES_PREFER_LOCAL:
        return is_local ? SIM_WISH_FIRST : SIM_WISH_TO_FILL;
    case SITES_PREFER_REMOTE:
        return is_remote ? SIM_WISH_FIRST : SIM_WISH_TO_FILL;
    case SITES_BALANCED:
        return SIM_WISH_IN_TURN;
    case SITES_ANY:
        break;
    }
    return SIM_WISH_FIRST;
}

enum sites_mode sim_cross_site(const struct world *world, bool strict)
{
    const enum sites_mode mode = world->swarm.cross_site;

    for (uint32_t i = 0; i < world->swarm.node_count && strict; i++) {
        bool has_standby = (world->swarm.witness_mask >> i & 1) != 0;

        for (uint32_t k = 0; k < world->swarm.node_count; k++) {
            has_standby |=
                k != i && (world->swarm.witness_mask >> k & 1) == 0 &&
                sim_site_wish(mode, &world->nodes[i], &world->nodes[k]) != SIM_WISH_NEVER;
        }
        if (!has_standby) {
            return SITES_ANY;
        }
    }
    return mode;
}
