/*
 * True time and what is due next. Each turn one thing happens; then everything that must always
 * hold is looked at.
 */
#include "tests/sim/world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "tests/lib/chance.h"
#include "tests/sim/lone_commits.h"
#include "tests/sim/old_reads.h"

#define COPY_EVERY_US (7 * SECOND)

/* --- Clocks --- */

static uint64_t clock_us(const struct sim_node *node)
{
    const struct sim_clock *clock = &node->clock;
    const int64_t span = clock->stands ? 0 : (int64_t)(node->world->now_us - clock->from_us);

    return clock->local_us + (uint64_t)(span + span * clock->ppm / 1000000);
}

uint64_t clock_ms(const struct sim_node *node)
{
    return clock_us(node) / 1000;
}

uint64_t clock_when_us(const struct sim_node *node, uint64_t ms)
{
    const struct sim_clock *clock = &node->clock;
    const uint64_t now_us = node->world->now_us;
    int64_t ahead;

    if (ms > TIME_NEVER / 2000) {
        return TIME_NEVER;
    }
    if (ms * 1000 <= clock_us(node)) {
        return now_us;
    }
    ahead = (int64_t)(ms * 1000 - clock->local_us);
    return u64_max(
        clock->from_us + (uint64_t)(ahead * 1000000 / (1000000 + clock->ppm)) + 1, now_us);
}

void clock_set_drift(struct sim_node *node, int32_t ppm)
{
    node->clock.local_us = clock_us(node);
    node->clock.from_us = node->world->now_us;
    node->clock.ppm = ppm;
}

void clock_stop(struct sim_node *node)
{
    clock_set_drift(node, node->clock.ppm);
    node->clock.stands = true;
    node->clock.stopped_us = node->world->now_us;
}

/* Often, but not always, the hypervisor sets the wall clock. */
static void clock_go_on(struct sim_node *node)
{
    struct world *world = node->world;
    const uint64_t stood_us = world->now_us - node->clock.stopped_us;
    const struct deadline *guard = &node->pg.guard;
    uint64_t lease_ms = cluster_ttl_max(ha_cluster(node->ha)); /* Of a round that was under way. */

    for (uint32_t i = 0; i < world->node_count; i++) {
        /* It waits for them by its own clock. */
        node->answered_us[i] += node->answered_us[i] > node->clock.stopped_us ? stood_us : 0;
    }
    node->clock.from_us = world->now_us;
    node->clock.stands = false;
    if (prng_chance(&world->prng, 50)) {
        sim_set_wall_clock(node, node->wall_ms + stood_us / 1000);
    }
    node->woke_us = world->now_us;
    /* A store that was emptied does not know with which ttl the guard was given its lease. */
    if (guard->armed_epoch != 0) {
        lease_ms = u64_max(lease_ms, time_since(guard->armed.end_ms, clock_ms(node)));
    }
    node->misled_us = world->now_us + lease_ms * 1020; /* With what a slow clock adds. */
}

bool sim_is_misled(const struct sim_node *node)
{
    return node->clock.stands || node->world->now_us < node->misled_us;
}

/* --- Making one --- */

struct sim_node *sim_find(struct world *world, uint64_t id)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        if (world->nodes[i].id == id) {
            return &world->nodes[i];
        }
    }
    return NULL;
}

static int32_t draw_drift(struct world *world)
{
    return (int32_t)prng_between(&world->prng, 0, 2 * (uint64_t)world->swarm.drift_ppm) -
           (int32_t)world->swarm.drift_ppm;
}

static void make_node(struct world *world, uint32_t number)
{
    struct sim_node *node = &world->nodes[number];

    node->world = world;
    node->number = number;
    node->witness = (world->swarm.witness_mask >> number & 1) != 0;
    (void)snprintf(node->name, sizeof node->name, "%c%u", node->witness ? 'w' : 'n', number);
    text_print(node->address, sizeof node->address, "%s:7000", node->name);
    node->clock = (struct sim_clock){
        .from_us = world->now_us,
        .local_us = prng_between(&world->prng, 1, 1000) * SECOND,
    };
    node->clock.ppm = draw_drift(world); /* Behind the other draw, whatever the compiler likes. */
    node_init(node);
    node->start_us = prng_between(&world->prng, 0, SECOND / 2);
    if ((world->swarm.late_mask >> number & 1) != 0) {
        node->start_us = prng_between(&world->prng, 3, 15) * SECOND;
    }
}

static void *allocate(size_t size)
{
    void *memory = malloc(size);

    ASSERT(memory != NULL);
    return memory;
}

void world_config(const struct world *world, const struct ha_dynamic *dynamic, char *text)
{
    const int used = snprintf(
        text, SIM_CONFIG_BYTES, SIM_CONFIG_READ, (unsigned long long)dynamic->ttl_ms,
        (unsigned long long)world->swarm.maximum_lag_bytes,
        (unsigned long long)world->swarm.primary_start_timeout_ms,
        (unsigned long long)world->swarm.primary_stop_timeout_ms, dynamic->failsafe_mode ? 1U : 0U,
        world->swarm.use_pg_rewind ? 1U : 0U, (unsigned)dynamic->sync_mode,
        dynamic->pause ? 1U : 0U, dynamic->standby_cluster ? 1U : 0U, dynamic->sync_node_count,
        dynamic->sync_strict ? 1U : 0U);

    ASSERT(used > 0 && used < SIM_CONFIG_BYTES);
}

void world_found_remote(struct world *world, bool follows)
{
    const struct pg_model *from = follows ? &world->remote : NULL;

    for (uint32_t i = 0; i < world->node_count && !follows; i++) {
        const struct sim_node *node = &world->nodes[i];

        if (!node->witness && !node->strange && !node->pg.split && node->pg.data == PG_DATA_VALID &&
            (from == NULL || node->pg.wal.count > from->wal.count)) {
            from = &node->pg;
        }
    }
    if (from != NULL && from->wal.count > 0) {
        const uint64_t lacks = prng_chance(&world->prng, 50) ? 0 : prng_between(&world->prng, 1, 9);

        pg_model_found(&world->remote, from, from->wal.count - u64_min(lacks, from->wal.count - 1));
        trace(
            world, NULL, "another site is primary, timeline %u, %llu records",
            pg_model_timeline(&world->remote), (unsigned long long)world->remote.wal.count);
    }
}

struct world *world_create(uint64_t seed)
{
    struct world *world = calloc(1, sizeof *world);

    ASSERT(world != NULL);
    world->seed = seed;
    prng_init(&world->prng, seed);
    swarm_draw(&world->swarm, seed);
    world->config_text = allocate(CLUSTER_CONFIG_SIZE);
    world_config(
        world,
        &(struct ha_dynamic){
            .ttl_ms = world->swarm.ttl_ms,
            .failsafe_mode = world->swarm.failsafe_mode,
            .sync_mode = world->swarm.sync_mode,
            .sync_node_count = world->swarm.sync_node_count,
            .sync_strict = world->swarm.sync_strict,
            .standby_cluster = world->swarm.begins_as_standby,
        },
        world->first_config);
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        world->node_count++;
        make_node(world, i);
    }
    node_init_remote(world);
    for (uint32_t i = 0; i < world->node_count; i++) {
        for (uint32_t j = 0; j < world->node_count; j++) {
            ASSERT(i == j || world->nodes[i].id != world->nodes[j].id);
        }
    }
    return world;
}

/* --- What passes by itself --- */

static bool is_over(uint64_t *until_us, uint64_t now_us)
{
    if (*until_us == 0 || now_us < *until_us) {
        return false;
    }
    *until_us = 0;
    return true;
}

static void wake_node(struct sim_node *node)
{
    struct world *world = node->world;

    if (!node->powered && world->now_us >= node->power_us) {
        node->powered = true;
        node->disturbed_us = world->now_us;
        trace(world, node, "has power again");
        if (world->swarm.service && !node->witness && !world->calm) {
            pg_model_start_by_hand(&node->pg, false, clock_ms(node));
        }
    }
    if (is_over(&node->suspended_us, world->now_us) || is_over(&node->paused_us, world->now_us)) {
        node->disturbed_us = world->now_us;
        trace(world, node, "goes on");
    }
    if (node->clock.stands && node->suspended_us == 0) {
        clock_go_on(node);
    }
    (void)is_over(&node->disk_stuck_us, world->now_us);
    if (!node->up && !sim_is_frozen(node) && world->now_us >= node->start_us) {
        node_start(node);
    }
}

static bool disk_is_due(const struct sim_node *node)
{
    return node->up && !sim_is_frozen(node) && node->paused_us == 0 && node->disk.writes != NULL &&
           node->disk_stuck_us == 0 && node->world->now_us >= node->disk.writes->due;
}

static void run_node(struct sim_node *node)
{
    wake_node(node);
    node_tick(node);
    if (!disk_is_due(node) || node->ended) {
        return;
    }
    if (node->disk_fails) {
        trace(node->world, node, "a sync fails: the process ends without an answer");
        node_stop(node, SECOND);
        return;
    }
    node_finish_write(node);
    if (node->ended) {
        node_stop(node, SECOND / 10);
    }
}

static uint64_t node_due_us(const struct sim_node *node)
{
    uint64_t due_us = node_wake_us(node);

    if (!node->powered) {
        return node->power_us;
    }
    if (node->suspended_us != 0) {
        return node->suspended_us;
    }
    if (node->paused_us != 0) {
        due_us = u64_min(due_us, node->paused_us);
    }
    if (!node->up) {
        return u64_min(due_us, node->start_us);
    }
    if (node->disk_stuck_us != 0) {
        due_us = u64_min(due_us, node->disk_stuck_us);
    } else if (node->disk.writes != NULL && node->paused_us == 0) {
        due_us = u64_min(due_us, node->disk.writes->due);
    }
    return due_us;
}

/* --- Clients --- */

/* Nobody was waited for, and nobody takes over without this node's word. A daemon that was
 * restarted reads its log again, and may still be where it was synchronous. */
static bool is_kept_here(const struct sim_node *node, uint64_t epoch)
{
    return node->up && ha_applied_index(node->ha) >= node->world->async_index &&
           ha_cluster(node->ha)->last.epoch >= epoch && sync_covers_all(node->ha) &&
           cluster_newest_sync(ha_cluster(node->ha))->owner == node->id;
}

static void acknowledge(struct world *world, struct sim_node *node, struct sim_commit commit)
{
    if (world->commit_count == world->commit_space) {
        world->commit_space = world->commit_space == 0 ? 1024 : 2 * world->commit_space;
        world->commits = realloc(world->commits, world->commit_space * sizeof *world->commits);
        ASSERT(world->commits != NULL);
    }
    commit.synchronous = commit.synchronous && node->pg.sync.wanted > 0;
    world->acknowledged++;
    check_no_old_reads(node, commit.epoch);
    if (node->pg.bypassed) {
        if (check_has_successor(node, commit.epoch)) {
            world->lost++; /* The proof of the successor counted on the names. */
        } else {
            commit.bypassed = true;
            world->commits[world->commit_count++] = commit;
        }
        return;
    }
    check_acknowledged(node, commit.epoch);
    if (sim_is_misled(node) && check_has_successor(node, commit.epoch) &&
        (!commit.synchronous || check_has_named_successor(node, commit.epoch))) {
        world->lost++; /* Nothing inside a machine can prevent it at once. */
        return;
    }
    if (is_kept_here(node, commit.epoch)) {
        commit.synchronous = true;
        lone_commits_note(node, commit);
    }
    world->commits[world->commit_count++] = commit;
}

static bool still_waits(struct world *world, const struct sim_waiting *waiting)
{
    struct sim_node *node = &world->nodes[waiting->node];

    if (node->pg.start_id != waiting->start_id || !pg_model_can_acknowledge(&node->pg)) {
        return false; /* Nobody knows how it ended. */
    }
    if (sim_is_frozen(node) ||
        !pg_model_is_replicated(&node->pg, waiting->commit.at, waiting->commit.id)) {
        return true;
    }
    acknowledge(world, node, waiting->commit);
    return false;
}

static void look_at_waiting(struct world *world)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < world->waiting_count; i++) {
        if (still_waits(world, &world->waiting[i])) {
            world->waiting[kept++] = world->waiting[i];
        }
    }
    world->waiting_count = kept;
}

static void commit(struct world *world)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        struct sim_node *node = &world->nodes[i];
        const struct deadline *guard = &node->pg.guard;
        struct sim_commit commit;
        uint64_t id;

        if (node->witness || sim_is_frozen(node)) {
            continue;
        }
        id = pg_model_commit(&node->pg);
        if (id == 0 || prng_chance(&world->prng, 3) || pg_model_is_unguarded(&node->pg)) {
            continue; /* Nobody there, or nobody heard that it was done, or it is nobody's promise.
                       */
        }
        commit = (struct sim_commit){
            .id = id,
            .at = node->pg.wal.count - 1,
            .epoch = guard->is_free ? guard->free_epoch : guard->armed_epoch};
        if (!node->pg.sync.holds && node->pg.sync.wanted == 0) {
            acknowledge(world, node, commit);
        } else if (world->waiting_count < SIM_WAITING_MAX) {
            commit.synchronous = true;
            world->waiting[world->waiting_count++] = (struct sim_waiting){
                .commit = commit, .node = node->number, .start_id = node->pg.start_id};
        }
    }
    (void)pg_model_commit(&world->remote);
    world->next_client_us =
        world->now_us + prng_between(&world->prng, 1, 2 * world->swarm.client_us);
}

/* What a store may be rolled back to: where it was some seconds ago. */
static void copy_disks(struct world *world)
{
    struct sim_node *node = &world->nodes[prng_between(&world->prng, 0, world->node_count - 1)];

    world->next_copy_us = world->now_us + COPY_EVERY_US;
    if (node->disk.hard.cluster_id != 0) {
        disk_copy(&node->old_disk, &node->disk);
    }
}

/* --- Turns --- */

static uint64_t find_due(struct world *world, uint64_t end_us)
{
    uint64_t due_us = u64_min(end_us, world->next_client_us);

    if (world->packet_count > 0) {
        due_us = u64_min(due_us, world->packets[0].due_us);
    }
    for (uint32_t i = 0; i < world->node_count; i++) {
        world->nodes[i].due_us = node_due_us(&world->nodes[i]);
        due_us = u64_min(due_us, world->nodes[i].due_us);
    }
    return u64_min(due_us, faults_wake_us(world));
}

void world_run_one(struct world *world, uint64_t end_us)
{
    world->now_us = u64_max(world->now_us, find_due(world, end_us));
    world->steps++;
    for (uint32_t i = 0; i < world->node_count; i++) {
        if (world->nodes[i].due_us <= world->now_us) {
            run_node(&world->nodes[i]);
        }
    }
    faults_tick(world);
    if (world->packet_count > 0 && world->packets[0].due_us <= world->now_us) {
        net_deliver(world);
    }
    look_at_waiting(world);
    if (world->now_us >= world->next_client_us) {
        commit(world);
    }
    if (world->now_us >= world->next_copy_us) {
        copy_disks(world);
    }
    check_world(world);
    for (uint32_t i = 0; i < world->node_count; i++) {
        coverage_observe(&world->nodes[i]);
        sim_snapshot_watch(&world->nodes[i]);
        lone_commits_watch(&world->nodes[i]);
    }
    if (world->aim.node != NULL) {
        sim_sync_strike(world);
    }
}

void world_run_to(struct world *world, uint64_t end_us)
{
    while (world->now_us < end_us) {
        world_run_one(world, end_us);
    }
}

void world_run_faults(struct world *world)
{
    const uint64_t begin_us = prng_between(&world->prng, 2, 12) * SECOND + world->swarm.steady_us;

    world->next_fault_us = begin_us;
    world_run_to(world, begin_us + world->swarm.faults_us);
    faults_end(world);
}
