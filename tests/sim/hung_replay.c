/*
 * The replay of all replicas hangs while they still receive WAL. Nothing may count on them. Then
 * the primary loses its power, one of them is chosen, and the primary returns. It has to serve
 * again long before primary_start_timeout. That no commit is lost is checked at every change.
 */
#include "tests/sim/hung_replay.h"

#include "ha/report/view.h"

#define HUNG_MS  (UINT64_C(1) << 40) /* An even time stops only replay, and not the disk. */
#define WRITE_US (2 * SECOND)
#define NOTED_US ((REPLAY_HANGS_MS + 5000) * SECOND / 1000)
#define LOST_US  (3600 * SECOND)
#define SERVE_US (40 * SECOND)

static bool is_replica(const struct sim_node *node, const struct sim_node *primary)
{
    return node != primary && !node->witness;
}

static void hang(const struct sim_node *primary, uint64_t until_ms)
{
    struct world *world = primary->world;

    for (uint32_t i = 0; i < world->node_count; i++) {
        if (is_replica(&world->nodes[i], primary)) {
            pg_model_stick_replay(&world->nodes[i].pg, until_ms);
        }
    }
}

/* Each replica has WAL that it does not replay, and nothing else is under way. A primary whose
 * store is damaged would not return as a member. */
static bool is_set_up(const struct sim_node *primary)
{
    const struct world *world = primary->world;

    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *node = &world->nodes[i];

        if (!sim_is_awake(node) || node->ended || node->damaged ||
            node->ha->action.kind != PG_ACTION_NONE || node->ha->grant.failed_in_a_row > 0 ||
            node->ha->cluster.request.kind != CLUSTER_REQUEST_NONE ||
            node->ha->cluster.epoch != primary->ha->cluster.epoch ||
            (is_replica(node, primary) &&
             (!node->pg.streaming || node->pg.replayed == node->pg.wal.count))) {
            return false;
        }
    }
    return pg_model_can_acknowledge(&primary->pg) && ha_is_mine(primary->ha);
}

static void check_forecast(struct sim_node *primary)
{
    struct forecast forecast;

    forecast_make(primary->ha, &forecast);
    CHECK(
        primary, forecast.successor == 0, "HUNG REPLAY: no replica replays, and it says \"%s\"",
        forecast.text);
}

static bool somebody_promotes(const struct world *world)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        if (sim_is_awake(&world->nodes[i]) &&
            world->nodes[i].ha->action.kind == PG_ACTION_PROMOTE) {
            return true;
        }
    }
    return false;
}

static void power_on(struct sim_node *node)
{
    node->power_us = node->start_us = node->due_us = node->world->now_us;
}

/* False if no replica is chosen, because the others are no majority, say. */
static bool lose(struct sim_node *primary)
{
    struct world *world = primary->world;
    const uint64_t end_us =
        world->now_us + 4 * cluster_ttl_max(&primary->ha->cluster) * 1000 + 10 * SECOND;

    trace(world, primary, "*** is lost, and the replay of its replicas hangs");
    node_power_off(primary, LOST_US);
    while (world->now_us < end_us && !somebody_promotes(world)) {
        world_run_one(world, end_us);
    }
    power_on(primary);
    return somebody_promotes(world);
}

/* A node that gave way, and whose files did not tell where its WAL ends, may have more than any
 * other. Its replay hangs again before it can tell, so only an operator can choose. */
static bool some_end_is_unknown(const struct sim_node *primary)
{
    const struct world *world = primary->world;

    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct ha *ha = world->nodes[i].ha;

        if (is_replica(&world->nodes[i], primary) && sim_is_awake(&world->nodes[i]) &&
            ha->stopped.epoch == ha->cluster.last.epoch && !ha->stopped.end_final) {
            return true;
        }
    }
    return false;
}

static void await_return(struct sim_node *primary, uint64_t ttl_ms)
{
    struct world *world = primary->world;
    const uint64_t end_us = world->now_us + SERVE_US + 4 * ttl_ms * 1000;

    while (world->now_us < end_us && primary->pg.server != PG_MODEL_WRITABLE) {
        world_run_one(world, end_us);
    }
    CHECK(
        primary, primary->pg.server == PG_MODEL_WRITABLE || some_end_is_unknown(primary),
        "HUNG REPLAY: it is back with all WAL, and a promotion that hangs does not give way");
    coverage->cases[SIM_CASE_HUNG_REPLAY]++;
}

void sim_hung_replay_check(struct sim_node *primary)
{
    struct world *world = primary->world;
    const uint64_t ttl_ms = cluster_ttl_max(&primary->ha->cluster);

    hang(primary, HUNG_MS);
    world_run_to(world, world->now_us + WRITE_US);
    if (is_set_up(primary)) {
        world_run_to(world, world->now_us + NOTED_US);
    }
    if (is_set_up(primary)) {
        check_forecast(primary);
        if (lose(primary)) {
            await_return(primary, ttl_ms);
        }
    }
    hang(primary, 0);
}
