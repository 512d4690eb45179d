/*
 * An operator may fail over without the commits that the primary made alone. The former primary
 * then has their only copy, and only `reinit` may replace its files.
 */
#include "tests/sim/lone_commits.h"

#include <string.h>

#include "ha/ha_impl.h"

void lone_commits_note(struct sim_node *node, struct sim_commit commit)
{
    const struct cluster_sync *rule = cluster_newest_sync(ha_cluster(node->ha));

    if (node->pg.sync.wanted == 0 && rule->standbys[0].node == node->id) {
        node->lone_commit = commit;
        node->lone_async_index = node->world->async_index;
    }
}

/* The promise ends when a replica has the commit, and when the cluster becomes asynchronous. */
static bool is_promised(const struct sim_node *node)
{
    const struct world *world = node->world;

    for (uint32_t i = 0; i < world->node_count; i++) {
        if (i != node->number &&
            pg_model_contains(&world->nodes[i].pg, node->lone_commit.at, node->lone_commit.id)) {
            return false;
        }
    }
    return node->lone_async_index == world->async_index;
}

void lone_commits_watch(struct sim_node *node)
{
    const struct pg_model *pg = &node->pg;
    const struct pg_action *action = &pg->action;

    if (node->lone_commit.id == 0) {
        return;
    }
    if (!is_promised(node)) {
        node->lone_commit.id = 0;
    } else if (
        pg->record.partial || !pg_model_contains(pg, node->lone_commit.at, node->lone_commit.id)) {
        const bool rebuilds =
            pg->busy && (action->kind == PG_ACTION_REWIND || action->kind == PG_ACTION_CLONE);

        node->lone_commit.id = 0;
        /* A standby leader takes no `reinit`, and a restore discards commits on purpose. */
        CHECK(
            node,
            !rebuilds || action->is_reinit || action->shares_more ||
                ha_cluster(node->ha)->last.node == node->id,
            "LONE: gives up the only copy of a commit without `reinit`");
    }
}

void lone_commits_give_up(struct sim_node *node)
{
    CHECK(node, node->was_left_alone, "LONE: keeps its files, although it never committed alone");
    if (strstr(node->ha->why_failed, "reinit") != NULL) {
        coverage->cases[SIM_CASE_LONE_REINIT]++;
        faults_ask_local(node, HA_LOCAL_REINIT);
    }
}
