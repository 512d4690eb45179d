/*
 * Some replicas fall behind or are switched off. When nothing moves any more, every node makes its
 * forecast. Then the primary or a whole site loses its power, and the cluster has to do what was
 * said.
 */
#include "tests/sim/forecast.h"

#include "base/number.h"
#include "base/time.h"
#include "ha/report/forecast.h"
#include "tests/lib/chance.h"
#include "tests/sim/sites.h"

#define LOST_US   (3600 * SECOND)
#define STUCK_MS  3600000
#define WRITE_US  (2 * SECOND)
#define STEADY_US (4 * SECOND) /* Longer than a primary waits for a standby that hangs. */
#define TRIES     4

#define STUCK_CHANCE 40 /* Percent, for each replica. */
#define OFF_CHANCE   15
#define SITE_CHANCE  70

/* The WAL that is on its way to the nodes of `stuck` does not arrive. */
static void run(struct world *world, uint32_t stuck, uint64_t span_us)
{
    const uint64_t end_us = world->now_us + span_us;

    while (world->now_us < end_us) {
        for (uint32_t i = 0; i < world->node_count; i++) {
            struct sim_node *node = &world->nodes[i];

            if ((stuck & (1U << i)) != 0 && node->pg.batch_due_ms != 0) {
                node->pg.batch_due_ms = clock_ms(node) + STUCK_MS;
                node->pg.batch_count = 0; /* A receiver that ends would take it. */
            }
        }
        world_run_one(world, end_us);
    }
}

static uint32_t disturb(struct sim_node *primary)
{
    struct world *world = primary->world;
    uint32_t stuck = 0;

    for (uint32_t i = 0; i < world->node_count; i++) {
        if (i != primary->number && prng_chance(&world->prng, STUCK_CHANCE)) {
            stuck |= 1U << i;
        } else if (i != primary->number && prng_chance(&world->prng, OFF_CHANCE)) {
            node_power_off(&world->nodes[i], LOST_US);
        }
    }
    return stuck;
}

static void restore(struct world *world)
{
    world->next_client_us = world->now_us;
    for (uint32_t i = 0; i < world->node_count; i++) {
        struct sim_node *node = &world->nodes[i];

        node->power_us = u64_min(node->power_us, world->now_us);
        node->start_us = u64_min(node->start_us, world->now_us + SECOND);
        node->pg.batch_due_ms = u64_min(node->pg.batch_due_ms, clock_ms(node) + 1);
        node->due_us = u64_min(node->due_us, world->now_us);
    }
}

static bool is_same(const struct forecast *a, const struct forecast *b)
{
    return a->state == b->state && a->primary == b->primary && a->successor == b->successor &&
           a->bytes_at_risk == b->bytes_at_risk && a->nodes_may_fail == b->nodes_may_fail;
}

/* The forecast is about this moment, so nothing may be under way that changes the next one. */
static bool is_at_rest(const struct sim_node *primary)
{
    const struct world *world = primary->world;

    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *node = &world->nodes[i];

        if (node->powered && (!sim_is_awake(node) || node->ha->action.kind != PG_ACTION_NONE ||
                              node->ha->log.tail_count > 0 || node->ha->grant.failed_in_a_row > 0 ||
                              node->ha->cluster.request.kind != CLUSTER_REQUEST_NONE)) {
            return false;
        }
    }
    return pg_model_can_acknowledge(&primary->pg) && ha_is_mine(primary->ha);
}

/* False if the cluster does not come to rest: its primary may have lost the majority. */
static bool await_forecast(struct sim_node *primary, uint32_t stuck, struct forecast *forecast)
{
    struct forecast before = {0};

    for (uint32_t i = 0; i < TRIES; i++) {
        run(primary->world, stuck, STEADY_US);
        if (!is_at_rest(primary)) {
            return false;
        }
        forecast_make(primary->ha, forecast);
        if (is_same(forecast, &before)) {
            return forecast->primary == primary->id;
        }
        before = *forecast;
    }
    return false;
}

static void check_all_agree(struct world *world, const struct forecast *forecast)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        struct sim_node *node = &world->nodes[i];
        struct forecast other;

        if (node->powered) {
            forecast_make(node->ha, &other);
            CHECK(
                node, is_same(&other, forecast), "FORECAST: it says \"%s\", and the primary \"%s\"",
                other.text, forecast->text);
        }
    }
}

/* The first grant after this epoch; NULL: no node knows one. */
static const struct cluster_grant *find_grant(const struct world *world, uint64_t epoch)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *node = &world->nodes[i];

        if (sim_is_awake(node) && node->ha->cluster.last.epoch > epoch) {
            return &node->ha->cluster.last;
        }
    }
    return NULL;
}

/* The nodes that are left hear each other, however long their election takes. */
static void check_no_outage(struct world *world, uint64_t lost_us)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *node = &world->nodes[i];

        CHECK(
            node,
            !sim_is_awake(node) || time_since(clock_ms(node), node->ha->outage.over_ms) * 1020 >=
                                       world->now_us - lost_us,
            "takes the loss of the primary for an outage of all links");
    }
}

/* The leader waits only a moment for the pledges beyond a majority, and no forecast knows disks. */
static bool may_pledge_late(const struct world *world, uint64_t id)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        if (world->nodes[i].id == id) {
            return (world->swarm.slow_disk_mask >> i & 1) != 0;
        }
    }
    return false;
}

/* `with_site`: all nodes of its site are lost with it. */
static void lose_primary(
    struct sim_node *primary, bool with_site, uint32_t stuck, const struct forecast *forecast)
{
    struct world *world = primary->world;
    const uint64_t epoch = primary->ha->cluster.epoch;
    const uint64_t end_lsn = pg_model_lsn(primary->pg.wal.count);
    const uint64_t end_us =
        world->now_us + 4 * cluster_ttl_max(&primary->ha->cluster) * 1000 + 10 * SECOND;
    const uint64_t lost_us = world->now_us;
    const struct cluster_grant *grant = NULL;

    trace(world, primary, "*** is lost, after the forecast: %s", forecast->text);
    node_power_off(primary, LOST_US);
    if (with_site) {
        sim_site_power_off(primary, LOST_US);
    }
    while (grant == NULL && world->now_us < end_us) {
        run(world, stuck, SECOND / 50);
        grant = find_grant(world, epoch);
    }
    if (grant != NULL && grant->node != forecast->successor &&
        may_pledge_late(world, forecast->successor)) {
        return;
    }
    CHECK(
        primary, (grant == NULL ? 0 : grant->node) == forecast->successor,
        "FORECAST: it was \"%s\", and %s took over", forecast->text,
        grant == NULL ? "no node" : grant->name);
    if (grant != NULL) {
        check_no_outage(world, lost_us);
    }
    /* That synchronous commits are not lost is checked at every change. */
    CHECK(
        primary,
        grant == NULL || forecast->synchronous ||
            end_lsn - grant->start.lsn == forecast->bytes_at_risk,
        "FORECAST: it was \"%s\", and %llu bytes were lost", forecast->text,
        (unsigned long long)(end_lsn - grant->start.lsn));
}

static void lose_site(struct sim_node *primary, struct sim_node *victim, uint32_t stuck)
{
    struct world *world = primary->world;
    struct forecast forecast;

    forecast_for_site(primary->ha, sim_site_name(victim), &forecast);
    coverage->cases[SIM_CASE_SITE_FORECAST]++;
    if (sim_is_beside(primary, victim)) {
        lose_primary(primary, true, stuck, &forecast);
        return;
    }
    trace(world, victim, "*** its site is lost, after the forecast: %s", forecast.text);
    sim_site_power_off(victim, LOST_US);
    run(world, stuck, 4 * cluster_ttl_max(&primary->ha->cluster) * 1000 + STEADY_US);
    CHECK(
        primary, pg_model_can_acknowledge(&primary->pg) == (forecast.successor == primary->id),
        "FORECAST: it was \"%s\", and the opposite has happened", forecast.text);
}

void sim_forecast_check(struct sim_node *primary)
{
    struct world *world = primary->world;
    const uint32_t stuck = disturb(primary);
    struct forecast forecast;

    run(world, stuck, prng_between(&world->prng, 0, WRITE_US));
    world->next_client_us = TIME_NEVER;
    if (await_forecast(primary, stuck, &forecast)) {
        struct sim_node *victim =
            prng_chance(&world->prng, 50)
                ? primary
                : &world->nodes[prng_between(&world->prng, 0, world->node_count - 1)];

        check_all_agree(world, &forecast);
        if (sim_site_name(victim)[0] != '\0' && prng_chance(&world->prng, SITE_CHANCE)) {
            lose_site(primary, victim, stuck);
        } else {
            lose_primary(primary, false, stuck, &forecast);
            coverage->forecasts[forecast.state]++;
        }
    }
    restore(world);
}
