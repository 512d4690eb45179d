/*
 * Changes of the synchronous rule: daemons that die between their steps, and checks that the rule
 * follows the settings and the tags. A step lasts some milliseconds, so a fault at a random time
 * seldom hits it.
 */
#include "base/number.h"
#include "ha/member/member.h"
#include "tests/lib/chance.h"
#include "tests/sim/sites.h"
#include "tests/sim/world.h"

static bool names(const struct cluster_sync *rule, const struct sim_node *node)
{
    for (uint32_t i = 0; i < rule->count; i++) {
        if (rule->standbys[i].node == node->id) {
            return true;
        }
    }
    return false;
}

static bool is_nosync(const struct sim_node *node)
{
    const struct swarm *swarm = &node->world->swarm;

    return swarm->nosync[node->number] || (node->ha != NULL && cascade_is_wanted(node->ha));
}

/* --- Deaths between the steps --- */

void sim_sync_aim(struct world *world)
{
    world->aim.step = (enum sim_step)prng_between(&world->prng, SIM_STEP_NONE + 1, SIM_STEPS - 1);
    world->aim.node = NULL;
}

static void reach_step(struct sim_node *node, enum sim_step step)
{
    if (node->world->aim.step == step) {
        node->world->aim.node = node;
    }
}

void sim_sync_strike(struct world *world)
{
    struct sim_node *node = world->aim.node;
    const uint64_t ttl_us = world->swarm.ttl_ms * 1000;
    const uint64_t down_us =
        prng_between(&world->prng, 1, prng_chance(&world->prng, 50) ? ttl_us / 2 : 3 * ttl_us);

    world->aim.node = NULL;
    if (!sim_is_awake(node)) {
        return;
    }
    trace(world, node, "*** dies, and the new rule is %s", coverage_step_name(world->aim.step));
    coverage->deaths[world->aim.change][world->aim.step]++;
    if (world->aim.step == SIM_STEP_TOLD) {
        pg_model_reload_sync(&node->pg);
    }
    world->aim.step = SIM_STEP_NONE;
    if (prng_chance(&world->prng, 70)) {
        node_stop(node, down_us);
    } else {
        node_power_off(node, down_us);
    }
}

static enum sim_change find_change(const struct sim_node *primary, const struct cluster_sync *rule)
{
    const struct cluster_sync *old = cluster_newest_sync(ha_cluster(primary->ha));

    if (old == NULL || old->wanted == 0 || rule->wanted == 0) {
        return SIM_CHANGE_MODE;
    }
    if (rule->wanted != old->wanted) {
        return SIM_CHANGE_NUMBER;
    }
    if (names(old, primary) || rule->count > old->count) {
        return SIM_CHANGE_JOIN;
    }
    return names(rule, primary) || rule->count < old->count ? SIM_CHANGE_LEAVE : SIM_CHANGE_SWAP;
}

static bool is_synchronous_grant(const struct command *command)
{
    return (command->kind == COMMAND_GRANT || command->kind == COMMAND_HANDOVER) &&
           command->sync.wanted > 0;
}

void sim_sync_see_applied(struct sim_node *node, uint64_t index, const struct command *command)
{
    /* A daemon that was restarted applies old entries again. */
    if (cluster_grantee(ha_cluster(node->ha)) != node->id || index <= node->world->aim.index) {
        return;
    }
    node->world->aim.index = index;
    if (command->kind == COMMAND_SYNC_BESIDE || is_synchronous_grant(command)) {
        reach_step(node, SIM_STEP_BESIDE);
    } else if (command->kind == COMMAND_SYNC_ALONE) {
        reach_step(node, SIM_STEP_ALONE);
    }
}

void sim_sync_see_names(struct sim_node *node, enum sim_step step)
{
    const struct cluster *cluster = ha_cluster(node->ha);

    if (cluster_grantee(cluster) == node->id && cluster->sync_count > 1) {
        reach_step(node, step);
    }
}

/* --- The rule follows the settings and the tags --- */

static void check_standby(
    struct sim_node *leader, const struct cluster_sync *rule, const struct sim_node *standby)
{
    const struct ha_status *status = ha_fresh_status(leader->ha, standby->id);

    if (names(rule, standby)) {
        CHECK(
            leader, !leader->world->swarm.nosync[standby->number] || leader->dynamic.sync_strict,
            "lets commits wait for %s, which is tagged nosync", standby->name);
    } else if (status != NULL && status->streaming) {
        const uint64_t aim_lsn = leader->ha->aim.lsn;
        const uint64_t lag = aim_lsn - u64_min(aim_lsn, status->position.lsn);

        coverage->cases[SIM_CASE_NOSYNC] += leader->world->swarm.nosync[standby->number];
        coverage->cases[SIM_CASE_LAG] += lag > leader->dynamic.maximum_sync_lag_bytes;
    }
}

static void check_rule(
    struct sim_node *leader, const struct cluster_sync *rule, struct sim_node *primary)
{
    primary->was_left_alone = primary->was_left_alone || names(rule, primary);
    CHECK(
        leader, !leader->dynamic.sync_strict || !names(rule, primary),
        "lets commits wait for nobody, with synchronous_mode_strict");
    for (uint32_t i = 0; i < leader->world->node_count && rule->wanted > 0; i++) {
        if (i != primary->number) {
            const struct sim_node *standby = &leader->world->nodes[i];

            check_standby(leader, rule, standby);
            CHECK(
                leader,
                !names(rule, standby) ||
                    sim_site_wish(leader->dynamic.cross_site, primary, standby) != SIM_WISH_NEVER,
                "lets commits wait for %s, against synchronous_cross_site", standby->name);
        }
    }
}

void sim_sync_see_proposed(struct sim_node *node, const struct command *command)
{
    if (command->kind == COMMAND_SYNC_BESIDE) {
        check_rule(node, &command->sync, node);
        node->world->aim.change = find_change(node, &command->sync);
        reach_step(node, SIM_STEP_PROPOSED);
    } else if (is_synchronous_grant(command)) {
        check_rule(node, &command->sync, sim_find(node->world, command->node));
        node->world->aim.change = SIM_CHANGE_GRANT;
        reach_step(node, SIM_STEP_PROPOSED);
    } else if (command->kind == COMMAND_SYNC_ALONE) {
        reach_step(node, SIM_STEP_ALONE_PROPOSED);
    }
}

static enum sim_wish find_wish(const struct sim_node *primary, const struct sim_node *node)
{
    return node == primary || node->witness || is_nosync(node)
               ? SIM_WISH_NEVER
               : sim_site_wish(primary->dynamic.cross_site, primary, node);
}

/* The site counts first, and then the priority. If the sites take turns, it counts within each. */
static bool is_passed_over(
    const struct sim_node *primary, const struct cluster_sync *rule, const struct sim_node *other)
{
    const struct world *world = primary->world;
    const enum sim_wish wish = find_wish(primary, other);
    const uint8_t *priorities = world->swarm.sync_priority;

    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *named = &world->nodes[i];
        const enum sim_wish its = find_wish(primary, named);
        const bool compete = wish == SIM_WISH_IN_TURN ? sim_is_beside(named, other) : its == wish;

        if (!names(rule, named) || its == SIM_WISH_NEVER) {
            continue;
        }
        coverage->cases[SIM_CASE_PRIORITY] += compete && priorities[other->number] < priorities[i];
        coverage->cases[SIM_CASE_CROSS_SITE] += its > wish;
        if (compete ? priorities[other->number] > priorities[i] : wish > its) {
            return true;
        }
    }
    return false;
}

bool sim_sync_fits_settings(const struct sim_node *primary)
{
    const struct world *world = primary->world;
    const struct ha_dynamic *dynamic = &primary->dynamic;
    const struct cluster_sync *rule = cluster_newest_sync(ha_cluster(primary->ha));
    uint32_t count = 0;
    uint32_t preferred = 0;

    if (rule == NULL || dynamic->sync_mode == HA_SYNC_OFF) {
        return rule == NULL && dynamic->sync_mode == HA_SYNC_OFF;
    }
    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *node = &world->nodes[i];
        const enum sim_wish wish = find_wish(primary, node);

        if (wish != SIM_WISH_NEVER && !names(rule, node) && is_passed_over(primary, rule, node)) {
            return false;
        }
        count += wish != SIM_WISH_NEVER;
        preferred += wish >= SIM_WISH_FIRST;
    }
    if (count == 0) {
        return names(rule, primary) != dynamic->sync_strict;
    }
    return !names(rule, primary) && rule->wanted == u64_min(count, dynamic->sync_node_count) &&
           rule->count ==
               u64_max(dynamic->sync_mode == HA_SYNC_QUORUM ? preferred : 0, rule->wanted) &&
           primary->pg.sync.wanted == rule->wanted;
}

/* --- Rule 26 --- */

void sim_sync_check_suspicion(struct sim_node *node, uint64_t epoch)
{
    const struct world *world = node->world;
    const struct cluster *cluster = ha_cluster(node->ha);
    const struct sim_node *primary = sim_find(node->world, cluster->last.node);
    const uint64_t served_us = world->epochs[sim_place(epoch)].served_us;
    const uint64_t ttl_ms = cluster_ttl_max(cluster);
    const uint64_t silent_ms = rounds_silent_ms(node->ha);

    if (silent_ms >= ttl_ms / 2) {
        return;
    }
    coverage->cases[SIM_CASE_QUICK]++;
    CHECK(
        node, silent_ms >= ttl_ms * 3 / 10 && cluster->sync_count > 0 && !world->swarm.strict_reads,
        "rule 26: suspects the primary after %llu ms", (unsigned long long)silent_ms);
    /* Its clock may be 1 % too fast. */
    CHECK(
        node, served_us != 0 && world->now_us - served_us >= 30 * ha_ttl(node->ha) * 990,
        "rule 26: is quick to suspect a primary that has not served for 30 ttl");
    CHECK(node, !node->gets_wal, "rule 26: is quick to suspect a primary that sends WAL");
    CHECK(
        node,
        !node->saw_close[primary->number] || world->now_us - node->no_stream_us < ttl_ms * 1000,
        "rule 26: is quick to suspect a primary of which only the daemon has ended");
}
