/*
 * Rule 45: the primary returns to a snapshot, writes WAL of its own, and loses its power.
 *
 * Nobody sees the files of a machine that is off. So they are changed only when another node has
 * taken over, and the fault can aim before the fork, at it, or behind it.
 */
#include "base/number.h"
#include "ha/report/view.h"
#include "tests/lib/chance.h"
#include "tests/sim/world.h"

#define LOST_RECORDS_MAX 40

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
    pg_model_return_to_snapshot(&node->pg, fork_lsn - lost * PG_MODEL_RECORD_BYTES, own);
    node->snapshot_lsn = 0;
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
