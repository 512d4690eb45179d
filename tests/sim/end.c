/*
 * When the faults have stopped: within a bounded time there is one primary, everybody streams
 * from it and votes, and an operator can move it.
 */
#include <stdio.h>
#include <string.h>

#include "base/time.h"
#include "ha/member/member.h"
#include "ha/report/view.h"
#include "tests/lib/chance.h"
#include "tests/sim/forecast.h"
#include "tests/sim/hung_replay.h"
#include "tests/sim/replay.h"
#include "tests/sim/verdict.h"
#include "tests/sim/world.h"

#define RECOVERY_US     (150 * SECOND)
#define HELP_EVERY_US   (20 * SECOND)
#define SWITCHOVER_US   (40 * SECOND)
#define COMMITS_US      (20 * SECOND)
#define LAG_RECORDS     200
#define SHORT_CHANCE    50
#define FORECAST_CHANCE 50
#define HUNG_CHANCE     15
#define REPLAY_CHANCE   25
#define MAJORITY_CHANCE 60
#define ALONE_CHANCE    20 /* Percent. */

static struct sim_node *find_serving(struct world *world)
{
    struct sim_node *found = NULL;

    for (uint32_t i = 0; i < world->node_count; i++) {
        struct sim_node *node = &world->nodes[i];
        struct ha_health health;

        if (!sim_is_awake(node) || node->ended) {
            continue;
        }
        ha_health(node->ha, clock_ms(node), &health);
        if (health.primary) {
            found = node;
        }
    }
    return found;
}

static uint64_t tagged_node(const struct sim_node *node)
{
    const uint32_t number = node->world->swarm.replicatefrom[node->number];

    return number == 0 ? 0 : node->world->nodes[number - 1].id;
}

/* NULL if the node is as it should be. */
static const char *what_is_wrong(const struct sim_node *node, const struct sim_node *primary)
{
    const struct pg_model *pg = &node->pg;

    if (!sim_is_awake(node) || node->ended) {
        return "is not up";
    }
    if (!raft_is_voter(node->raft)) {
        return "is no voter";
    }
    if (raft_leader(node->raft) == 0) {
        return "knows no leader";
    }
    if (ha_cluster(node->ha)->epoch != ha_cluster(primary->ha)->epoch) {
        return "is behind in the log";
    }
    if (node->witness || node == primary) {
        return NULL;
    }
    if (!pg->streaming) {
        return "does not stream";
    }
    if (pg->upstream.node != primary->id && pg->upstream.node != tagged_node(node)) {
        return "streams from neither the primary nor the node of its tag";
    }
    if (pg->replayed + LAG_RECORDS < primary->pg.wal.count) {
        return "does not keep up";
    }
    if (!pg_model_same_history(pg, &primary->pg)) {
        return "has another history than the primary";
    }
    return node->ha->facts.record.marker_epoch == primary->ha->cluster.epoch
               ? NULL
               : "has not seen the first commit of the epoch";
}

static const char *whole_is_wrong(struct world *world, const struct sim_node **who)
{
    const struct sim_node *primary = find_serving(world);

    *who = NULL;
    if (primary == NULL) {
        return "nobody serves";
    }
    for (uint32_t i = 0; i < world->node_count; i++) {
        const char *wrong = what_is_wrong(&world->nodes[i], primary);

        if (wrong != NULL) {
            *who = &world->nodes[i];
            return wrong;
        }
    }
    return NULL;
}

/* Nobody but an operator replaces the primary of a paused cluster. */
static uint64_t lost_in_pause(const struct sim_node *node)
{
    const struct cluster *cluster = ha_cluster(node->ha);

    return cluster->pause_index != 0 && cluster->phase == CLUSTER_SERVING ? cluster->last.node : 0;
}

/* As its daemon tells the operator. */
static bool is_forked(const struct sim_node *node)
{
    return node->pg.record.forked ||
           (sim_is_awake(node) && !node->ended && datadir_has(node->ha, FLAW_REWIND_ONLY));
}

/* The last data may have WAL of their own, because a rewind was broken off, say. The daemon leaves
 * it to an operator to go on with them. */
static void use_fork(struct world *world)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        struct sim_node *node = &world->nodes[i];

        if (node->pg.data == PG_DATA_VALID && is_forked(node) && !node->strange) {
            trace(world, node, "its operator removes the record");
            pg_model_remove_record(&node->pg);
            return;
        }
    }
}

static void ask_for_failover(struct sim_node *leader, uint64_t to)
{
    faults_ask(
        leader,
        &(struct command){
            .kind = COMMAND_REQUEST_SET, .request = {.kind = CLUSTER_REQUEST_FAILOVER, .to = to}
    });
}

/* Where nobody may be chosen because all lag too much, an operator has to say who. */
static void help(struct world *world)
{
    struct sim_node *best = NULL;
    struct sim_node *leader = NULL;
    uint64_t lost = 0;

    for (uint32_t i = 0; i < world->node_count; i++) {
        struct sim_node *node = &world->nodes[i];

        if (!sim_is_awake(node) || node->ended || !node->ha->raft.leader) {
            continue;
        }
        if (strstr(node->ha->leader.no_grant_reason, "lags more") != NULL ||
            strstr(node->ha->leader.no_grant_reason, "may be missing") != NULL ||
            lost_in_pause(node) != 0) {
            leader = node;
            lost = lost_in_pause(node);
        }
    }
    for (uint32_t i = 0; i < world->node_count; i++) {
        struct sim_node *node = &world->nodes[i];

        if (sim_is_awake(node) && !node->ended && node->id != lost && !node->witness &&
            node->pg.data == PG_DATA_VALID && !is_forked(node) &&
            (best == NULL || node->pg.wal.count > best->pg.wal.count)) {
            best = node;
        }
    }
    if (best == NULL) {
        use_fork(world);
    }
    if (lost != 0) {
        pg_model_crash_server(&sim_find(world, lost)->pg, clock_ms(sim_find(world, lost)));
    }
    if (leader != NULL && best != NULL) {
        ask_for_failover(leader, best->id);
    }
}

/* A standby cluster may have been promoted while its only copy was being made or rewound. */
static bool has_data(const struct world *world)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *node = &world->nodes[i];

        if (!node->witness && node->pg.data == PG_DATA_VALID && !node->pg.record.partial) {
            return true;
        }
    }
    return false;
}

/* A cluster that was promoted before its first copy has made a database of its own. */
static bool can_follow_remote(const struct sim_node *node)
{
    const struct pg_model *remote = &node->world->remote;
    const uint64_t own = node->up ? ha_cluster(node->ha)->system_identifier : 0;

    return remote->data == PG_DATA_VALID && (own == 0 || own == remote->system_identifier);
}

/* Nothing comes back by itself while the cluster is paused. */
void end_pause(struct world *world, bool keep_standby)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        struct sim_node *node = &world->nodes[i];
        struct ha_dynamic dynamic = node->dynamic;
        char text[SIM_CONFIG_BYTES];
        struct command command = {.kind = COMMAND_CONFIG_SET, .config = text};
        const bool standby = keep_standby && can_follow_remote(node) &&
                             (node->dynamic.standby_cluster || !has_data(world));

        if (!sim_is_awake(node) || node->ended || !node->ha->raft.leader ||
            (!node->dynamic.pause && node->dynamic.standby_cluster == standby)) {
            continue;
        }
        dynamic.pause = false;
        dynamic.standby_cluster = standby;
        world_config(world, &dynamic, text);
        command.config_size = (uint32_t)strlen(text);
        command.config_version = ha_cluster(node->ha)->config_version;
        faults_ask(node, &command);
    }
}

/* A standby leader that has all of the primary outside, and the others have all of it. */
static const char *standby_is_wrong(struct world *world, const struct sim_node **who)
{
    const struct sim_node *leader = NULL;

    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *node = &world->nodes[i];

        if (sim_is_awake(node) && !node->ended && node->ha->grant.ready_epoch != 0 &&
            ha_cluster(node->ha)->phase == CLUSTER_SERVING && ha_is_granted(node->ha)) {
            leader = node;
        }
    }
    *who = leader;
    if (leader == NULL || !ha_cluster(leader->ha)->last.standby) {
        return "there is no standby leader";
    }
    if (!leader->pg.streaming || !leader->pg.upstream.remote ||
        leader->pg.wal.count + LAG_RECORDS < world->remote.wal.count ||
        !pg_model_same_history(&leader->pg, &world->remote)) {
        return "does not have the WAL of the primary outside";
    }
    for (uint32_t i = 0; i < world->node_count; i++) {
        const char *wrong = what_is_wrong(&world->nodes[i], leader);

        if (wrong != NULL) {
            *who = &world->nodes[i];
            return wrong;
        }
    }
    return NULL;
}

/* The first one needs a proof, as a primary does, or the word of an operator. */
static void name_standby_leader(struct world *world)
{
    struct sim_node *leader = NULL;
    uint64_t pledged = 0;

    for (uint32_t i = 0; i < world->node_count; i++) {
        struct sim_node *node = &world->nodes[i];

        if (sim_is_awake(node) && !node->ended) {
            leader =
                strstr(node->ha->leader.no_grant_reason, "may be missing") != NULL ? node : leader;
            pledged = node->ha->pledged.epoch == ha_cluster(node->ha)->epoch ? node->id : pledged;
        }
    }
    if (leader != NULL && pledged != 0) {
        ask_for_failover(leader, pledged);
    }
}

/* If the faults have left a standby cluster, it works, and is promoted then. */
static void await_standby(struct world *world)
{
    const uint64_t end_us = world->now_us + RECOVERY_US;
    const struct sim_node *who = NULL;
    const char *wrong = "";
    uint64_t help_us = world->now_us + HELP_EVERY_US;

    while (wrong != NULL) {
        const struct sim_node *leader = NULL;

        if (world->now_us >= help_us) {
            name_standby_leader(world);
            help_us = world->now_us + HELP_EVERY_US;
        }
        end_pause(world, true);
        sim_snapshot_rebuild_kept(world);
        world_run_to(world, world->now_us + SECOND / 4);
        for (uint32_t i = 0; i < world->node_count; i++) {
            const struct sim_node *node = &world->nodes[i];

            leader = sim_is_awake(node) && !node->ended && node->ha->raft.leader ? node : leader;
        }
        if (leader != NULL && !leader->dynamic.standby_cluster && has_data(world)) {
            return;
        }
        wrong = standby_is_wrong(world, &who);
        if (wrong != NULL && world->now_us >= end_us) {
            sim_fail(
                world, who, "LIVENESS: %.0f s after the faults, in a standby cluster: %s",
                (double)RECOVERY_US / 1e6, wrong);
        }
    }
}

static void await_whole(struct world *world, const char *when)
{
    const uint64_t end_us = world->now_us + RECOVERY_US;
    uint64_t help_us = world->now_us + HELP_EVERY_US;
    const struct sim_node *who;
    const char *wrong = whole_is_wrong(world, &who);

    while (wrong != NULL && world->now_us < end_us) {
        sim_verdict_check(world);
        end_pause(world, false);
        alone_rebuild_diverged(world);
        sim_snapshot_rebuild_kept(world);
        world_run_to(world, world->now_us + SECOND / 4);
        if (world->now_us >= help_us) {
            help(world);
            help_us = world->now_us + HELP_EVERY_US;
        }
        wrong = whole_is_wrong(world, &who);
    }
    if (wrong != NULL) {
        sim_fail(world, who, "LIVENESS: %.0f s %s: %s", (double)RECOVERY_US / 1e6, when, wrong);
    }
}

static uint32_t count_standbys(const struct world *world)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < world->node_count; i++) {
        count += world->nodes[i].witness ? 0 : 1;
    }
    return count - 1;
}

/* Its answer comes after 20 s at the latest. What has been decided by then goes on. */
static uint32_t await_outcome(struct world *world, uint64_t id, uint64_t end_us)
{
    while (world->now_us < end_us) {
        bool pending = world->reply_id != id;

        for (uint32_t i = 0; i < world->node_count; i++) {
            const struct cluster *cluster = ha_cluster(world->nodes[i].ha);
            const struct cluster_outcome *outcome = cluster_outcome(cluster, id);

            if (outcome != NULL) {
                return outcome->code;
            }
            pending |= cluster->request.id == id;
        }
        if (!pending) {
            return world->reply_code;
        }
        world_run_to(world, world->now_us + SECOND / 10);
    }
    return 0;
}

/* One request may still be pending from before; then it is asked again. */
static void switch_over(struct world *world)
{
    /* Each of some tries has its checkpoint, and writing the rest may take the same again. The
     * second may fail because the first has left the lines apart. */
    const uint64_t most_us =
        SWITCHOVER_US +
        3 * (uint64_t)(world->swarm.pg.checkpoint_ms + world->swarm.pg.stop_ms) * 1000;
    const uint64_t end_us = world->now_us + most_us;

    while (world->now_us < end_us) {
        struct sim_node *primary = find_serving(world);
        const uint64_t id = world->next_ask_id + 1;
        const uint64_t lost = world->lost; /* By a try before: its primary may have failed. */

        if (primary == NULL) {
            world_run_to(world, world->now_us + SECOND / 4);
            continue;
        }
        faults_ask(
            primary, &(struct command){
                         .kind = COMMAND_REQUEST_SET,
                         .request = {.kind = CLUSTER_REQUEST_SWITCHOVER, .from = primary->id}
        });
        if (await_outcome(world, id, end_us) == 200) {
            if (world->lost != lost) {
                sim_fail(world, primary, "LOSS: by the switchover");
            }
            return;
        }
        end_pause(world, false); /* In a pause a node that is down may stay so. */
        world_run_to(world, world->now_us + SECOND);
    }
    sim_fail(world, NULL, "LIVENESS: no switchover within %.0f s", (double)most_us / 1e6);
}

/* A primary that is about to stop does not lead Raft, and only it could end the old rule. */
static bool has_old_rule(const struct sim_node *primary)
{
    return (ha_cluster(primary->ha)->sync_count > 1 || !sim_sync_fits_settings(primary)) &&
           primary->ha->action.kind != PG_ACTION_PREPARE_STOP;
}

/* No commit waits for a standby that does not come, and no old rule is left. */
static void await_commits(struct world *world)
{
    /* A switchover from before may be under way, with a primary that is slow to stop. */
    const uint64_t most_us =
        COMMITS_US + (uint64_t)(world->swarm.pg.checkpoint_ms + world->swarm.pg.stop_ms) * 2000;
    const uint64_t end_us = world->now_us + most_us;
    const uint64_t acknowledged = world->acknowledged;
    const struct sim_node *primary = find_serving(world);

    while (world->acknowledged == acknowledged || primary == NULL || has_old_rule(primary)) {
        if (world->now_us >= end_us) {
            sim_fail(
                world, primary, "LIVENESS: %.0f s after all is well %s", (double)most_us / 1e6,
                world->acknowledged == acknowledged ? "no commit is acknowledged"
                                                    : "an old synchronous rule still counts");
        }
        world_run_to(world, world->now_us + SECOND / 4);
        primary = find_serving(world);
    }
}

void end_check(struct world *world)
{
    /* What the last faults have begun comes to its end: a fence, say. */
    world_run_to(world, world->now_us + world->swarm.ttl_ms * 1000);
    if (world->swarm.standbys) {
        await_standby(world);
    }
    if (world->swarm.alone_early && count_standbys(world) > 0) {
        alone_check(world);
    }
    await_whole(world, "after the faults");
    coverage->cases[SIM_CASE_SLOW_DISK] += world->swarm.slow_disk_mask != 0;
    if (count_standbys(world) == 0) {
        return;
    }
    await_commits(world);
    if (find_serving(world)->pg.has_freezer) {
        if (prng_chance(&world->prng, SHORT_CHANCE)) {
            sim_suspension_sit_out_short(find_serving(world));
        } else {
            sim_suspension_sit_out(find_serving(world));
        }
        await_whole(world, "after the outage");
    }
    switch_over(world);
    await_whole(world, "after the switchover");
    await_commits(world);
    if (world->swarm.fault_weight[SIM_FAULT_ORDERLY] != 0) {
        if (prng_chance(&world->prng, MAJORITY_CHANCE)) {
            majority_check(world);
        } else {
            orderly_check(world);
        }
        await_whole(world, "after the orderly stops");
        await_commits(world);
    }
    if (!world->swarm.alone_early && prng_chance(&world->prng, ALONE_CHANCE)) {
        alone_check(world);
        await_whole(world, "after the lost nodes were back");
        await_commits(world);
    } else if (prng_chance(&world->prng, FORECAST_CHANCE)) {
        sim_forecast_check(find_serving(world));
        await_whole(world, "after the forecast");
    }
    if (prng_chance(&world->prng, REPLAY_CHANCE) && find_serving(world) != NULL) {
        sim_replay_check(find_serving(world));
        await_whole(world, "after the slow replay");
    }
    if (world->swarm.fault_weight[SIM_FAULT_SNAPSHOT] != 0 && find_serving(world) != NULL &&
        find_serving(world)->pg.has_freezer) {
        sim_snapshot_check_memory(find_serving(world));
        await_whole(world, "after the snapshot with memory");
    }
    if (prng_chance(&world->prng, HUNG_CHANCE) && find_serving(world) != NULL) {
        sim_hung_replay_check(find_serving(world));
        await_whole(world, "after the hung replay");
    }
}
