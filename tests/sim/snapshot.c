/*
 * Rule 45: the primary returns to a snapshot.
 *
 * As a fault, it writes WAL of its own, and loses its power. Nobody sees the files of a machine
 * that is off. So they are changed only when another node has taken over, and the fault can aim
 * before the fork, at it, or behind it.
 *
 * In the trial with memory its server stays, and the jump of the wall clock freezes it. Only
 * PostgreSQL and the facts about it go back, so the node keeps its Raft log and its rounds.
 */
#include <string.h>

#include "base/number.h"
#include "base/time.h"
#include "ha/report/view.h"
#include "tests/lib/chance.h"
#include "tests/sim/last_copy.h"
#include "tests/sim/lone_commits.h"
#include "tests/sim/world.h"

#define LOST_RECORDS_MAX 40
#define WRITE_US         (2 * SECOND)
#define DRAIN_US         (3 * SECOND)
#define WATCH_US         (20 * SECOND)

void sim_snapshot_begin(struct sim_node *primary)
{
    if (primary == NULL || primary->pg.facts.marker_lsn == 0) {
        return;
    }
    primary->snapshot_lsn = primary->pg.facts.marker_lsn;
    node_power_off(primary, 4 * primary->world->swarm.ttl_ms * 1000);
}

static void return_to_snapshot(struct sim_node *node, const struct sim_node *successor)
{
    struct prng *prng = &node->world->prng;
    const struct cluster *cluster = ha_cluster(successor->ha);
    const struct cluster_grant *writer = cluster_parent_of(cluster, &cluster->last);
    const uint64_t fork_lsn = cluster->last.start.lsn;
    uint64_t lost;
    uint64_t own;

    if (writer == NULL || !writer->served || writer->epoch != node->pg.record.marker_epoch ||
        node->pg.data != PG_DATA_VALID || fork_lsn <= node->snapshot_lsn ||
        cluster->last.start.timeline != pg_model_timeline(&node->pg)) {
        return;
    }
    lost = u64_min((fork_lsn - node->snapshot_lsn) / PG_MODEL_RECORD_BYTES, LOST_RECORDS_MAX);
    lost = prng_between(prng, 1, lost);
    own = prng_chance(prng, 30) ? lost : prng_between(prng, 1, 2 * lost);
    trace(
        node->world, node, "had returned to a snapshot: %llu records are lost, %llu are its own",
        (unsigned long long)lost, (unsigned long long)own);
    last_copy_note_destroyed(node, fork_lsn - lost * PG_MODEL_RECORD_BYTES);
    pg_model_return_to_snapshot(&node->pg, fork_lsn - lost * PG_MODEL_RECORD_BYTES, own);
    node->snapshot_lsn = 0;
    node->world->has_returned = true;
    node->returned_dir_id = node->pg.record.data_dir_id;
    node->returned_epoch = cluster->epoch;
}

static void check_reads(const struct sim_node *node)
{
    struct ha_health health;

    if (!sim_is_awake(node) || node->ended || node->returned_dir_id == 0 ||
        node->returned_dir_id != node->pg.record.data_dir_id ||
        ha_cluster(node->ha)->last.epoch != node->returned_epoch) {
        return;
    }
    ha_health(node->ha, clock_ms(node), &health);
    CHECK(node, !health.replica, "rule 45: it offers reads of what it wrote after a snapshot");
}

void sim_snapshot_watch(struct sim_node *node)
{
    const struct sim_node *successor;

    last_copy_watch(node);
    if (node->powered) {
        node->snapshot_lsn = 0;
        check_reads(node);
        return;
    }
    successor = node->snapshot_lsn == 0 ? NULL : orderly_find_serving(node->world);
    if (successor != NULL) {
        return_to_snapshot(node, successor);
    }
}

void sim_snapshot_rebuild_kept(struct world *world)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        struct sim_node *node = &world->nodes[i];

        if (sim_is_awake(node) && !node->ended && !node->ha->reinit.wanted &&
            node->pg.record.kept_epoch != 0 &&
            node->pg.record.kept_epoch == node->pg.record.marker_epoch) {
            if (node->pg.record.is_kept_alone) {
                lone_commits_give_up(node);
                continue;
            }
            CHECK(node, world->has_returned, "rule 45: it keeps its files without a snapshot");
            if (last_copy_is_told(node)) {
                faults_ask_local(node, HA_LOCAL_REINIT);
            }
        }
    }
}

/* Each node knows where the primary's WAL ends, and each replica has all of it. */
static bool is_drained(const struct sim_node *primary, uint64_t epoch)
{
    const struct world *world = primary->world;
    const uint64_t count = primary->pg.wal.count;

    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *node = &world->nodes[i];

        if (!sim_is_awake(node) || node->ended || ha_log_epoch(node->ha) != epoch ||
            (node != primary && ha_told_lsn(node->ha, primary->id, epoch) != pg_model_lsn(count)) ||
            (!node->witness && node->pg.wal.count != count)) {
            return false;
        }
    }
    return pg_model_can_acknowledge(&primary->pg);
}

static bool is_revoked(const struct world *world)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *node = &world->nodes[i];

        if (sim_is_awake(node) && ha_cluster(node->ha)->phase == CLUSTER_REVOKED) {
            return true;
        }
    }
    return false;
}

static void heal_links(struct world *world)
{
    memset(world->blocked_us, 0, sizeof world->blocked_us);
    net_heal(world);
}

/* Its links stay cut until the next heal_links(). False if its server has not lasted so long. */
static bool freeze_until_revoked(struct sim_node *primary)
{
    struct world *world = primary->world;
    const uint64_t end_us = world->now_us + WATCH_US;

    for (uint32_t i = 0; i < world->node_count; i++) {
        if (i != primary->number) {
            net_block(world, i, primary->number, WATCH_US);
            net_block(world, primary->number, i, WATCH_US);
        }
    }
    sim_set_wall_clock(primary, primary->wall_ms + (WRITE_US + DRAIN_US) / 1000);
    primary->due_us = world->now_us;
    while (world->now_us < end_us && !is_revoked(world)) {
        world_run_one(world, end_us);
    }
    return is_revoked(world) && primary->pg.frozen;
}

static void return_with_memory(struct sim_node *primary, uint64_t count)
{
    struct world *world = primary->world;
    const uint64_t end_us = world->now_us + WATCH_US;

    trace(world, primary, "*** returns to a snapshot with memory");
    coverage->cases[SIM_CASE_SNAPSHOT_MEMORY]++;
    pg_model_return_with_memory(&primary->pg, count);
    world->has_returned = true;
    pg_model_tick(&primary->pg, clock_ms(primary));
    primary->due_us = world->now_us;
    heal_links(world);
    while (world->now_us < end_us && primary->pg.frozen) {
        world_run_one(world, end_us);
    }
    CHECK(
        primary, !pg_model_can_acknowledge(&primary->pg),
        "rule 45: it goes on with less WAL than it has reported");
}

void sim_snapshot_check_memory(struct sim_node *primary)
{
    struct world *world = primary->world;
    const uint64_t epoch = ha_cluster(primary->ha)->epoch;
    const uint64_t count = primary->pg.wal.count;

    world_run_to(world, world->now_us + WRITE_US);
    world->next_client_us = TIME_NEVER;
    world_run_to(world, world->now_us + DRAIN_US);
    if (primary->pg.wal.count > count && is_drained(primary, epoch) &&
        freeze_until_revoked(primary)) {
        return_with_memory(primary, count);
    }
    heal_links(world);
    world->next_client_us = world->now_us;
}
