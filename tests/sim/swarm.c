/*
 * How a world is made. Every seed leaves some faults out and has others often: what hides in the
 * crowd shows alone.
 */
#include "base/assert.h"
#include "tests/lib/chance.h"
#include "tests/sim/sites.h"
#include "tests/sim/world.h"

static uint64_t one_of(struct prng *prng, const uint64_t *values, uint32_t count)
{
    return values[prng_between(prng, 0, count - 1)];
}

#define ONE_OF(prng, ...)                        \
    one_of(                                      \
        (prng), (const uint64_t[]){__VA_ARGS__}, \
        (uint32_t)(sizeof((const uint64_t[]){__VA_ARGS__}) / sizeof(uint64_t)))

static void draw_nodes(struct swarm *swarm, struct prng *prng)
{
    static const uint32_t counts[] = {3, 3, 3, 3, 3, 3, 2, 4, 5, 5};

    swarm->node_count = counts[prng_between(prng, 0, 9)];
    if (swarm->node_count > 2 && prng_chance(prng, 30)) {
        swarm->witness_mask = 1U << prng_between(prng, 0, swarm->node_count - 1);
    }
    if (swarm->node_count > 2 && prng_chance(prng, 30)) {
        swarm->witness_mask |= 1U << prng_between(prng, 0, swarm->node_count - 1);
    }
    if (swarm->node_count > 4 && prng_chance(prng, 50)) {
        swarm->witness_mask |= 1U << prng_between(prng, 0, swarm->node_count - 1);
    }
    if (prng_chance(prng, 30)) {
        swarm->late_mask = 1U << prng_between(prng, 0, swarm->node_count - 1);
    }
}

static void draw_net(struct swarm *swarm, struct prng *prng)
{
    swarm->delay_min_us = ONE_OF(prng, 50, 100, 500, 2000);
    swarm->delay_max_us = swarm->delay_min_us + ONE_OF(prng, 100, 1000, 5000, 30000);
    swarm->loss = prng_chance(prng, 50) ? 0 : (uint32_t)prng_between(prng, 1, 5);
    swarm->twice = prng_chance(prng, 50) ? 0 : (uint32_t)prng_between(prng, 1, 5);
    swarm->disk_min_us = ONE_OF(prng, 100, 1000, 5000);
    swarm->disk_max_us = swarm->disk_min_us * ONE_OF(prng, 1, 2, 10);
}

static void draw_faults(struct swarm *swarm, struct prng *prng)
{
    for (uint32_t i = 0; i <= SIM_FAULT_REMOVE_MEMBER; i++) {
        swarm->fault_weight[i] = prng_chance(prng, 50) ? 0 : (uint32_t)ONE_OF(prng, 1, 1, 2, 5);
    }
    swarm->fault_every_us = ONE_OF(prng, 500, 1500, 1500, 4000) * 1000;
    swarm->fault_span_us = ONE_OF(prng, 1, 3, 6) * SECOND;
    swarm->faults_us = ONE_OF(prng, 20, 30, 60) * SECOND;
}

static uint32_t draw_percent(struct prng *prng, uint32_t most)
{
    return prng_chance(prng, 50) ? 0 : (uint32_t)prng_between(prng, 1, most);
}

static void draw_postgres(struct pg_model_weather *pg, struct prng *prng)
{
    pg->start_ms = (uint32_t)ONE_OF(prng, 100, 500, 2500);
    pg->promote_ms = (uint32_t)ONE_OF(prng, 20, 100, 800);
    pg->stop_ms = (uint32_t)ONE_OF(prng, 20, 200, 1500, 15000);
    pg->kill_ms = 15;
    pg->kill_margin_ms = 30;
    pg->copy_ms = (uint32_t)ONE_OF(prng, 200, 1000, 4000);
    pg->stream_ms = (uint32_t)ONE_OF(prng, 4, 10, 50, 200);
    pg->replay_records = (uint32_t)ONE_OF(prng, 2, 20, 1000);
    pg->fail_start = draw_percent(prng, 10);
    pg->fail_promote = draw_percent(prng, 20);
    pg->fail_copy = draw_percent(prng, 20);
    pg->fail_cut = draw_percent(prng, 20);
    pg->hang_stop = draw_percent(prng, 30);
    pg->no_end = draw_percent(prng, 20);
}

/* Some replicas stream from another one, and tags may lead in a circle. */
static void draw_tags(struct swarm *swarm, struct prng *prng)
{
    const bool cascades = prng_chance(prng, 30);

    for (uint32_t i = 0; i < swarm->node_count; i++) {
        if (cascades && prng_chance(prng, 60)) {
            swarm->replicatefrom[i] = (uint32_t)prng_between(prng, 1, swarm->node_count);
        }
    }
}

static void draw_sync(struct swarm *swarm, struct prng *prng)
{
    const bool has_tags = prng_chance(prng, 40);

    for (uint32_t i = 0; i < swarm->node_count && has_tags; i++) {
        swarm->nosync[i] = prng_chance(prng, 20);
        swarm->sync_priority[i] = (uint8_t)prng_between(prng, 1, 3);
    }
    swarm->maximum_sync_lag_bytes = ONE_OF(prng, 100, 5000, UINT64_MAX, UINT64_MAX);
    if (swarm->sync_mode == HA_SYNC_OFF) {
        return;
    }
    swarm->fault_weight[SIM_FAULT_SYNC_CONFIG] = (uint32_t)ONE_OF(prng, 0, 0, 5, 40);
    swarm->fault_weight[SIM_FAULT_SYNC_STEP] = (uint32_t)ONE_OF(prng, 0, 5, 40);
    /* Only a primary that has served for this long is suspected quickly (rule 26). */
    if (swarm->ttl_ms <= 2000 && prng_chance(prng, 15)) {
        swarm->steady_us = 30 * swarm->ttl_ms * 1000;
    }
}

void swarm_draw(struct swarm *swarm, uint64_t seed)
{
    struct prng prng;

    *swarm = (struct swarm){.node_count = 0};
    prng_init(&prng, seed ^ UINT64_C(0x5eed));
    draw_nodes(swarm, &prng);
    draw_net(swarm, &prng);
    draw_faults(swarm, &prng);
    draw_postgres(&swarm->pg, &prng);
    swarm->ttl_ms = ONE_OF(&prng, 1000, 2000, 2000, 2000, 5000);
    swarm->maximum_lag_bytes = ONE_OF(&prng, 500, 5000, 1048576, 1048576);
    swarm->primary_start_timeout_ms = ONE_OF(&prng, 0, 3000, 300000);
    swarm->failsafe_mode = prng_chance(&prng, 40);
    swarm->use_pg_rewind = prng_chance(&prng, 70);
    swarm->heartbeat_ms = ONE_OF(&prng, 50, 100, 100);
    swarm->client_us = ONE_OF(&prng, 5, 20, 100) * 1000;
    swarm->drift_ppm = (uint32_t)ONE_OF(&prng, 0, 500, 10000);
    swarm->snapshot_entries = (uint32_t)ONE_OF(&prng, 40, 100, 256);
    swarm->primary_stop_timeout_ms = ONE_OF(&prng, 0, 0, 1000, 8000);
    swarm->pg.checkpoint_ms = (uint32_t)ONE_OF(&prng, 10, 1000, 15000, 60000);
    /* What came later is drawn last: so the seeds of before show what they showed. */
    swarm->fault_weight[SIM_FAULT_PG_BY_HAND] =
        prng_chance(&prng, 70) ? 0 : (uint32_t)ONE_OF(&prng, 1, 2);
    swarm->service = prng_chance(&prng, 10);
    swarm->fault_weight[SIM_FAULT_PG_UNFIT] =
        prng_chance(&prng, 70) ? 0 : (uint32_t)ONE_OF(&prng, 1, 3);
    swarm->primary_probe_timeout_ms = ONE_OF(&prng, 0, 200, 1000, 5000);
    swarm->fault_weight[SIM_FAULT_UPGRADE] =
        prng_chance(&prng, 50) ? 0 : (uint32_t)ONE_OF(&prng, 1, 2, 5);
    swarm->sync_mode =
        prng_chance(&prng, 50) ? HA_SYNC_OFF : (enum ha_sync_mode)prng_between(&prng, 1, 2);
    swarm->sync_strict = prng_chance(&prng, 20);
    swarm->strict_reads = prng_chance(&prng, 50);
    swarm->sync_node_count = (uint32_t)ONE_OF(&prng, 1, 1, 1, 2);
    swarm->pauses = prng_chance(&prng, 25);
    draw_tags(swarm, &prng);
    swarm->standbys = prng_chance(&prng, 20);
    swarm->begins_as_standby = swarm->standbys && prng_chance(&prng, 30);
    if (swarm->standbys) {
        swarm->fault_weight[SIM_FAULT_REMOTE] = (uint32_t)ONE_OF(&prng, 0, 1, 3);
        swarm->fault_weight[SIM_FAULT_CONFIG] = (uint32_t)ONE_OF(&prng, 2, 5);
    }
    swarm->pooler_mask = prng_chance(&prng, 70) ? 0 : (uint32_t)prng_between(&prng, 1, 31);
    swarm->transaction_ms = ONE_OF(&prng, 0, 100, 10000);
    swarm->alone_early = prng_chance(&prng, 10);
    if (swarm->sync_mode != HA_SYNC_OFF && prng_chance(&prng, 20)) {
        swarm->fault_weight[SIM_FAULT_PG_NO_NAMES] = (uint32_t)ONE_OF(&prng, 2, 5);
    }
    /* A primary that somebody starts by hand after it has lost WAL forks, and nothing shows it. */
    if (prng_chance(&prng, 30) && !swarm->service && !swarm->pauses &&
        swarm->fault_weight[SIM_FAULT_PG_BY_HAND] == 0) {
        swarm->fault_weight[SIM_FAULT_PG_WAL_ROTS] = 3;
    }
    draw_sync(swarm, &prng);
    /* No grant tells the timelines of a standby cluster. */
    if (prng_chance(&prng, 10) && !swarm->standbys) {
        swarm->fault_weight[SIM_FAULT_TEST_COPY] = 5;
    }
    swarm->keeps_primary = prng_chance(&prng, 25);
    sim_suspension_draw(swarm, seed);
    sim_sites_draw(swarm, seed);
    swarm->fault_weight[SIM_FAULT_ORDERLY] = (uint32_t)ONE_OF(&prng, 0, 0, 0, 3, 15);
    if (prng_chance(&prng, 10)) {
        swarm->slow_disk_mask =
            prng_chance(&prng, 50) ? 31 : 1U << prng_between(&prng, 0, swarm->node_count - 1);
        swarm->slow_sync_us = ONE_OF(&prng, 100, 150, 250, 400) * 1000;
    }
    /* What people start by hand follows without a comparison, and so does a standby cluster. */
    if (prng_chance(&prng, 40) && !swarm->standbys && !swarm->service && !swarm->pauses &&
        swarm->fault_weight[SIM_FAULT_PG_BY_HAND] == 0) {
        swarm->fault_weight[SIM_FAULT_SNAPSHOT] = 15;
    }
}
