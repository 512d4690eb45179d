/*
 * A primary that is frozen instead of killed: rules 37 to 39, who wins when the majority is back,
 * and that a healthy cluster sits out an outage of all links.
 */
#include "base/number.h"
#include "base/time.h"
#include "tests/lib/chance.h"
#include "tests/sim/world.h"

#define JUMP_LEAST_MS 600  /* More than a tenth of the longest lease, so every guard sees it. */
#define PATIENCE_MS   1000 /* No leader waits less for a node that it hears. */

#define RETRY_TIMEOUT_MS 10000
#define OUTAGE_LEAST_US  (3 * SECOND)
#define OUTAGE_MOST_US   (7 * SECOND)
#define RECONNECT_US     SECOND
#define RESUME_US        (4 * SECOND)

/* With randomness of its own, so that a world without a freezer is what it was without this. */
void sim_suspension_draw(struct swarm *swarm, uint64_t seed)
{
    struct prng prng;

    prng_init(&prng, seed ^ UINT64_C(0xf4ee2e));
    if (prng_chance(&prng, 40)) {
        return;
    }
    swarm->freezer_mask = prng_chance(&prng, 80) ? 31 : (uint32_t)prng_between(&prng, 1, 31);
    swarm->retry_timeout_ms =
        prng_chance(&prng, 70) ? RETRY_TIMEOUT_MS : 1500 * prng_between(&prng, 0, 2);
    swarm->pg.fail_freeze = prng_chance(&prng, 80) ? 0 : 10;
    swarm->fault_weight[SIM_FAULT_OUTAGE] = (uint32_t)prng_between(&prng, 0, 8);
    swarm->fault_weight[SIM_FAULT_WALL_CLOCK] += prng_chance(&prng, 70) ? 0 : 5;
}

/* The links come back one by one, within `spread_us` after the span. */
static void cut_all_links(struct world *world, uint64_t span_us, uint64_t spread_us)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        for (uint32_t j = 0; j < i; j++) {
            const uint64_t link_us = span_us + prng_between(&world->prng, 0, spread_us);

            net_block(world, i, j, link_us);
            net_block(world, j, i, link_us);
        }
    }
}

void sim_outage(struct world *world, uint64_t span_us)
{
    cut_all_links(world, span_us, RECONNECT_US);
}

void sim_set_wall_clock(struct sim_node *node, uint64_t wall_ms)
{
    if (wall_ms >= node->wall_ms + JUMP_LEAST_MS) {
        node->jumped_us = node->world->now_us;
    } else if (wall_ms < node->wall_ms) {
        node->jumped_us = 0; /* A guard that has not looked in between sees less, or nothing. */
    }
    node->wall_ms = wall_ms;
    pg_model_set_wall_clock(&node->pg, wall_ms);
}

void sim_suspension_see_frozen(struct sim_node *node, uint64_t epoch)
{
    node->frozen_us = node->world->now_us;
    node->frozen_epoch = epoch;
    if (!node->pg.guard.freeze.by_clock) {
        check_fenced(node, epoch); /* To freeze it without need is a demotion too. */
    }
}

/* A majority has answered a round that was sent after the freeze, and after the newest jump. */
static bool has_fresh_lease(const struct sim_node *node)
{
    const uint64_t since_us = u64_max(node->frozen_us, node->jumped_us);

    for (uint32_t i = 0; i < SIM_ROUNDS; i++) {
        const struct sim_round *round = &node->rounds[i];

        if (round->number != 0 && round->sent_us >= since_us && check_is_completed(node, round)) {
            return true;
        }
    }
    return false;
}

/* What lost nodes have granted in an earlier era is given up. */
static bool has_grant_between(const struct world *world, uint64_t old, uint64_t epoch)
{
    const uint64_t after = u64_max(old, cluster_era(epoch) * CLUSTER_ERA_EPOCHS);

    for (uint64_t i = sim_place(after) + 1; i < sim_place(epoch); i++) {
        if (world->epochs[i].kind != COMMAND_NONE) {
            return true;
        }
    }
    return false;
}

void sim_suspension_see_thawed(struct sim_node *node, uint64_t epoch)
{
    const struct world *world = node->world;

    CHECK(
        node, has_fresh_lease(node) && clock_ms(node) < node->pg.guard.armed.fence_ms,
        "rule 37: it is thawed without a round that was sent after the freeze");
    CHECK(
        node, node->told_gone < node->frozen_epoch,
        "rule 38: it is thawed, and its node has said that it is gone");
    CHECK(
        node,
        world->epochs[sim_place(epoch)].node == node->id &&
            !has_grant_between(world, node->frozen_epoch, epoch),
        "rule 39: it was frozen in epoch %llu, and is thawed in epoch %llu",
        (unsigned long long)node->frozen_epoch, (unsigned long long)epoch);
    coverage->thaws[epoch != node->frozen_epoch]++;
}

void sim_suspension_see_order(struct sim_node *node, const struct pg_order *order)
{
    const uint64_t frozen_epoch = node->pg.facts_told.start_epoch;

    if (order->kind == PG_ORDER_THAW) {
        check_lease(node, order->deadline_ms);
    }
    /* Otherwise a later grant would find it still there. */
    CHECK(
        node,
        order->kind == PG_ORDER_RELEASE || ha_cluster(node->ha)->last.epoch == frozen_epoch ||
            (ha_is_granted(node->ha) &&
             !has_grant_between(node->world, frozen_epoch, ha_cluster(node->ha)->epoch)),
        "rule 39: it holds the server of epoch %llu, which cannot go on any more",
        (unsigned long long)frozen_epoch);
}

void sim_suspension_see_status(struct sim_node *node, const struct ha_status *status)
{
    if (node->pg.frozen && node->ha->facts.freeze.is_frozen) {
        CHECK(
            node,
            status->writable && status->stopped.epoch < node->frozen_epoch &&
                status->pledged_epoch <= node->frozen_epoch,
            "rule 38: it does not report its frozen server as writable");
    }
}

/* The suspended primary is granted again, or the leader waits for its end. */
void sim_suspension_see_proposed(struct sim_node *node, const struct command *command)
{
    const struct ha *ha = node->ha;
    const struct ha_status *old = ha_fresh_status(ha, ha->cluster.last.node);

    if (command->kind != COMMAND_GRANT || command->node == ha->cluster.last.node || old == NULL ||
        old->suspension.state != HA_SUSPENSION_FROZEN) {
        return;
    }
    CHECK(
        node,
        candidates_judge_again(ha, old) != CHOOSE_ELIGIBLE ||
            time_since(ha->now_ms, ha->log.phase_since_ms) >= u64_min(PATIENCE_MS, ha_ttl(ha)),
        "grants another node while it hears the suspended primary");
}

/* No change of the primary is wanted or under way. */
static bool is_at_rest(const struct sim_node *primary)
{
    const struct ha *ha = primary->ha;

    return ha->suspension.is_held && ha->action.kind == PG_ACTION_NONE && !ha->restart.wanted &&
           ha->cluster.request.kind == CLUSTER_REQUEST_NONE && ha->cluster.pause_index == 0 &&
           ha->log.tail_count == 0 && !ha->dynamic.pause && !ha->dynamic.standby_cluster;
}

void sim_suspension_sit_out(struct sim_node *primary)
{
    struct world *world = primary->world;
    const uint64_t start_id = primary->pg.start_id;
    const uint64_t span_us = prng_between(&world->prng, OUTAGE_LEAST_US, OUTAGE_MOST_US);
    const bool had_standbys = primary->pg.sync.wanted > 0;
    const uint64_t end_us = world->now_us + span_us + RECONNECT_US + RESUME_US;

    if (world->swarm.retry_timeout_ms != RETRY_TIMEOUT_MS || !is_at_rest(primary)) {
        return;
    }
    world->swarm.pg.fail_freeze = 0;
    trace(world, NULL, "*** all links are down for %.3f s", (double)span_us / 1e6);
    sim_outage(world, span_us);
    while (world->now_us < end_us) {
        world_run_to(world, u64_min(world->now_us + SECOND / 20, net_heals_us(world)));
        net_heal(world);
        CHECK(
            primary, !had_standbys || primary->pg.sync.wanted > 0 || ha_ttl(primary->ha) > 2000,
            "after an outage of all links its commits wait for nobody");
    }
    CHECK(
        primary, primary->pg.start_id == start_id && pg_model_can_acknowledge(&primary->pg),
        "NEEDLESS DEMOTION: it has not survived an outage of all links");
}

void sim_suspension_sit_out_short(struct sim_node *primary)
{
    struct world *world = primary->world;
    const uint64_t epoch = ha_cluster(primary->ha)->epoch;
    const uint64_t ttl_us = ha_ttl(primary->ha) * 1000;
    const uint64_t span_us = prng_between(&world->prng, ttl_us / 4, ttl_us / 4 + SECOND);
    const uint64_t spread_us = u64_min(span_us, RECONNECT_US) * 2 / 3;
    const uint64_t end_us = world->now_us + span_us + spread_us + RESUME_US;

    if (world->swarm.retry_timeout_ms != RETRY_TIMEOUT_MS || !is_at_rest(primary)) {
        return;
    }
    world->swarm.pg.fail_freeze = 0;
    coverage->cases[SIM_CASE_SHORT_OUTAGE]++;
    trace(world, NULL, "*** all links are down for only %.3f s", (double)span_us / 1e6);
    cut_all_links(world, span_us, spread_us);
    while (world->now_us < end_us) {
        world_run_to(world, u64_min(world->now_us + SECOND / 20, net_heals_us(world)));
        net_heal(world);
    }
    CHECK(
        primary, ha_log_epoch(primary->ha) == epoch && pg_model_can_acknowledge(&primary->pg),
        "NEEDLESS DEMOTION: a short outage of all links has ended its epoch");
}
