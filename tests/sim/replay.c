/*
 * All replicas replay slowly, and then the primary's server crashes. It has to start in place. Its
 * recovery is long, and may be given up only if the replicas catch up meanwhile.
 */
#include "tests/sim/replay.h"

#include <string.h>

#include "base/time.h"
#include "tests/lib/chance.h"

#define WRITE_US    (8 * SECOND)
#define DRAIN_US    (2 * SECOND)
#define GRANT_US    (5 * SECOND)
#define WATCH_US    (20 * SECOND) /* Longer than the shortest time that a grantee gets. */
#define RECOVERY_MS 40000
#define BEHIND      50 /* Records. A slow replica needs a second for each. */

static void slow_down(struct world *world, uint64_t until_ms)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        pg_model_slow_replay(&world->nodes[i].pg, until_ms);
    }
}

/* Each replica has all WAL and much to replay, and nothing else is under way. */
static bool is_set_up(const struct sim_node *primary)
{
    const struct world *world = primary->world;

    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *node = &world->nodes[i];

        if (!sim_is_awake(node) || node->ended || node->ha->action.kind != PG_ACTION_NONE ||
            node->ha->grant.failed_in_a_row > 0 ||
            node->ha->cluster.request.kind != CLUSTER_REQUEST_NONE ||
            node->ha->cluster.epoch != primary->ha->cluster.epoch) {
            return false;
        }
        if (node != primary && !node->witness &&
            (!node->pg.streaming || node->pg.wal.count != primary->pg.wal.count ||
             node->pg.replayed + BEHIND > node->pg.wal.count)) {
            return false;
        }
    }
    return pg_model_can_acknowledge(&primary->pg) && ha_is_mine(primary->ha) &&
           primary->dynamic.primary_start_timeout_ms > 0;
}

static bool recovers(const struct sim_node *node)
{
    return sim_is_awake(node) && node->pg.server == PG_MODEL_STARTING && node->pg.writable_start;
}

/* False if it does not start in place, because it has died too often, say. */
static bool crash(struct sim_node *primary)
{
    struct world *world = primary->world;
    const uint64_t end_us = world->now_us + GRANT_US;
    const uint64_t epoch = primary->ha->cluster.epoch;

    trace(world, primary, "*** crashes, and its replicas are behind in replay");
    pg_model_crash_server(&primary->pg, clock_ms(primary));
    primary->due_us = world->now_us;
    while (world->now_us < end_us && sim_is_awake(primary) && !recovers(primary)) {
        const struct cluster_grant *last = &primary->ha->cluster.last;

        CHECK(
            primary,
            last->epoch != epoch + 1 ||
                strstr(last->reason, "primary died; a standby has all WAL") == NULL,
            "REPLAY: %s takes over, although a start in place is quicker", last->name);
        world_run_one(world, end_us);
    }
    return recovers(primary) && primary->ha->cluster.epoch == epoch + 1;
}

static void watch_recovery(struct sim_node *primary, bool catch_up)
{
    struct world *world = primary->world;
    const uint64_t end_us = world->now_us + WATCH_US;
    const uint64_t start_id = primary->pg.start_id;
    /* In a synchronous mode the rules decide whether another node is ready. */
    const bool must_give_way = catch_up && primary->ha->stopped.end_final &&
                               primary->ha->stopped.stay == HA_STAY_NO_REASON &&
                               primary->ha->cluster.sync_count == 0;

    primary->pg.server_due_ms = clock_ms(primary) + RECOVERY_MS;
    if (catch_up) {
        slow_down(world, 0);
    }
    while (world->now_us < end_us && recovers(primary)) {
        world_run_one(world, end_us);
        CHECK(
            primary,
            catch_up || !sim_is_awake(primary) ||
                primary->ha->grant.failed_epoch != primary->ha->cluster.epoch ||
                (strstr(primary->ha->why_failed, "in time") == NULL &&
                 strstr(primary->ha->why_failed, "recovery is slow") == NULL),
            "REPLAY: gives up a recovery that makes progress, and no replica is ready");
    }
    CHECK(
        primary, !must_give_way || !recovers(primary) || primary->pg.start_id != start_id,
        "REPLAY: it still recovers, although a replica with all WAL has long been ready");
    coverage->cases[catch_up ? SIM_CASE_RECOVERY_LOSES : SIM_CASE_RECOVERY_LASTS]++;
    if (recovers(primary)) {
        primary->pg.server_due_ms = clock_ms(primary) + 1;
        primary->due_us = world->now_us;
    }
}

void sim_replay_check(struct sim_node *primary)
{
    struct world *world = primary->world;

    slow_down(world, TIME_NEVER);
    world_run_to(world, world->now_us + WRITE_US);
    world->next_client_us = TIME_NEVER;
    world_run_to(world, world->now_us + DRAIN_US);
    if (is_set_up(primary) && crash(primary)) {
        watch_recovery(primary, prng_chance(&world->prng, 50));
    }
    slow_down(world, 0);
    world->next_client_us = world->now_us;
}
