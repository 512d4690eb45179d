/*
 * Daemons that are stopped in order. Among the faults any set of them is, and stays down for a
 * while. When all is well, one set after the other is, and then the promise is checked: no server
 * loses its lease, no commit is lost, and a node that is left serves.
 */
#include "ha/report/view.h"
#include "tests/lib/chance.h"
#include "tests/sim/world.h"

#define KEPT_DOWN_US (3600 * SECOND)
#define STOP_US      (60 * SECOND) /* Beside the checkpoints and the stops of PostgreSQL. */

static bool is_chosen(uint32_t nodes, uint32_t number)
{
    return (nodes >> number & 1) != 0;
}

static void ask_to_leave(struct sim_node *node, uint64_t down_us)
{
    if (!sim_is_awake(node) || node->ended) {
        return;
    }
    trace(node->world, node, "is stopped in order");
    node->kept_down_us = down_us;
    engine_feed(
        node->engine, node_time(node),
        (struct ha_event){
            .kind = HA_EVENT_LOCAL, .local = &(struct ha_local){.kind = HA_LOCAL_LEAVE}});
}

/* If the only voter loses its store, people have to run `recover`. */
bool orderly_may_stop(const struct world *world)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        if (world->nodes[i].rotten) {
            return false;
        }
    }
    return true;
}

void orderly_stop_some(struct world *world)
{
    const uint32_t nodes = (uint32_t)prng_next(&world->prng);

    for (uint32_t i = 0; i < world->node_count && orderly_may_stop(world); i++) {
        if (is_chosen(nodes, i)) {
            ask_to_leave(
                &world->nodes[i], prng_between(&world->prng, 1, 3 * world->swarm.fault_span_us));
        }
    }
}

/* --- When all is well --- */

static bool is_any_up(const struct world *world, uint32_t nodes)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        if (is_chosen(nodes, i) && world->nodes[i].up) {
            return true;
        }
    }
    return false;
}

const struct sim_node *orderly_find_serving(const struct world *world)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *node = &world->nodes[i];
        struct ha_health health = {.primary = false};

        if (sim_is_awake(node) && !node->ended) {
            ha_health(node->ha, clock_ms(node), &health);
        }
        if (health.primary) {
            return node;
        }
    }
    return NULL;
}

/* Pauses of no time, of a part of a release or a hand-over, and of more than all of that. */
static void wait_a_while(struct world *world)
{
    static const uint64_t most_us[] = {1, SECOND / 50, SECOND / 2, 4 * SECOND};

    world_run_to(
        world,
        world->now_us + prng_between(&world->prng, 0, most_us[prng_between(&world->prng, 0, 3)]));
}

static uint32_t draw_one(struct world *world, uint32_t nodes)
{
    uint32_t number = (uint32_t)prng_between(&world->prng, 0, world->node_count - 1);

    while (!is_chosen(nodes, number)) {
        number = (number + 1) % world->node_count;
    }
    return number;
}

void orderly_stop_all_of(struct world *world, uint32_t nodes, uint64_t within_us)
{
    const struct pg_model_weather *pg = &world->swarm.pg;
    const uint64_t most_us =
        STOP_US + (uint64_t)world->node_count * (pg->checkpoint_ms + pg->stop_ms) * 2000;
    uint64_t end_us;

    for (uint32_t left = nodes; left != 0;) {
        const uint32_t number = draw_one(world, left);

        left &= ~(1U << number);
        ask_to_leave(&world->nodes[number], KEPT_DOWN_US);
        if (within_us == 0) {
            wait_a_while(world);
        } else {
            world_run_to(
                world,
                world->now_us + prng_between(&world->prng, 0, within_us / (world->node_count - 1)));
        }
    }
    end_us = world->now_us + most_us;
    while (is_any_up(world, nodes)) {
        if (world->now_us >= end_us) {
            sim_fail(world, NULL, "ORDERLY STOP: not over within %.0f s", (double)most_us / 1e6);
        }
        world_run_to(world, world->now_us + SECOND / 10);
    }
}

/* Seconds of loss or delay may keep a node from being heard, or from hearing its release. */
bool orderly_is_network_good(const struct world *world)
{
    return world->swarm.loss == 0 && world->swarm.delay_max_us * 100 <= world->swarm.ttl_ms * 1000;
}

void orderly_see_fenced(const struct sim_node *node)
{
    CHECK(node, !node->world->stops_in_order, "ORDERLY STOP: the primary has lost its lease");
}

static void check_primary_stays(struct world *world, const struct sim_node *primary, uint64_t epoch)
{
    world_run_to(world, world->now_us + 2 * world->swarm.ttl_ms * 1000);
    CHECK(
        primary, orderly_find_serving(world) == primary && ha_cluster(primary->ha)->epoch == epoch,
        "ORDERLY STOP: only other nodes have left, and it does not serve on");
}

static void start_again(struct world *world, uint32_t nodes)
{
    while (nodes != 0) {
        const uint32_t number = draw_one(world, nodes);
        struct sim_node *node = &world->nodes[number];

        nodes &= ~(1U << number);
        node->start_us = world->now_us;
        wait_a_while(world);
    }
}

void orderly_check(struct world *world)
{
    const uint32_t all = (1U << world->node_count) - 1;
    const uint32_t nodes =
        prng_chance(&world->prng, 30) ? all : (uint32_t)prng_between(&world->prng, 1, all);
    const struct sim_node *primary;
    uint64_t epoch;
    uint64_t lost;

    /* Older leases end, so that rule 23 lets the membership change. */
    world_run_to(world, world->now_us + 2 * world->swarm.ttl_ms * 1000);
    primary = orderly_find_serving(world);
    if (primary == NULL || !orderly_is_network_good(world) || ha_is_moving(primary->ha) ||
        primary->dynamic.pause || !orderly_may_stop(world)) {
        return;
    }
    epoch = ha_cluster(primary->ha)->epoch;
    lost = world->lost;
    trace(world, NULL, "*** orderly stops");
    world->stops_in_order = true;
    orderly_stop_all_of(world, nodes, 0);
    if (!is_chosen(nodes, primary->number)) {
        check_primary_stays(world, primary, epoch);
    }
    world->stops_in_order = false;
    CHECK(primary, world->lost == lost, "ORDERLY STOP: commits are lost");
    start_again(world, nodes);
}
