/*
 * A majority always has a way. Nodes of a calm cluster are stopped, killed and started in any
 * order, and some stay off to the end. Whenever a majority of the members runs, and one of them is
 * the last primary, somebody must serve. Without the last primary one `failover` must be enough.
 *
 * And while the operator answers truly and follows `list`, no acknowledged commit is lost that a
 * running node has.
 *
 * A node dies only when the votes are at rest, because the design names a price for other deaths.
 */
#include <stdio.h>
#include <string.h>

#include "base/number.h"
#include "ha/ha_impl.h"
#include "ha/member/member.h"
#include "ha/report/view.h"
#include "tests/lib/chance.h"
#include "tests/sim/world.h"

#define OFF_US      (3600 * SECOND)
#define SERVE_US    (60 * SECOND)
#define REST_US     (15 * SECOND)
#define SHUTDOWN_US (5 * SECOND / 2) /* The promise is for three seconds, on clocks that drift. */
#define LATE_US     (10 * SECOND)
#define LOOK_US     (SECOND / 4)
#define STEPS_MAX   8

static uint32_t find_running(const struct world *world)
{
    uint32_t nodes = 0;

    for (uint32_t i = 0; i < world->node_count; i++) {
        nodes |= (world->nodes[i].up ? 1U : 0U) << i;
    }
    return nodes;
}

static uint32_t find_off(const struct world *world)
{
    return ((1U << world->node_count) - 1) & ~find_running(world);
}

static bool is_majority(const struct world *world, uint32_t nodes)
{
    return 2 * (uint32_t)__builtin_popcount(nodes) > world->node_count;
}

static struct sim_node *draw(struct world *world, uint32_t nodes)
{
    uint32_t number;

    do {
        number = (uint32_t)prng_between(&world->prng, 0, world->node_count - 1);
    } while ((nodes >> number & 1) == 0);
    return &world->nodes[number];
}

static struct sim_node *find_last_primary(struct world *world)
{
    return &world->nodes[__builtin_ctz(world->epochs[world->armed_place].armed)];
}

static void start(struct sim_node *node)
{
    struct world *world = node->world;

    node->power_us = world->now_us;
    node->start_us = world->now_us;
    world_run_to(world, world->now_us + prng_between(&world->prng, 1, SECOND));
}

/* Rule 40: all vote if a majority runs. Otherwise only the primary does, if it serves. */
static bool are_votes_at_rest(const struct world *world, const struct sim_node *primary)
{
    const struct raft_config *config = raft_config(primary->raft);
    const uint32_t wanted = is_majority(world, find_running(world)) ? world->node_count : 1;

    return raft_config_voter_count(config) == wanted && raft_is_voter(primary->raft) &&
           raft_commit_index(primary->raft) >= config->index;
}

static bool await_service(struct world *world, uint64_t span_us)
{
    const uint64_t end_us = world->now_us + span_us;

    for (; world->now_us < end_us; world_run_to(world, world->now_us + LOOK_US)) {
        const struct sim_node *primary = orderly_find_serving(world);

        if (primary != NULL && are_votes_at_rest(world, primary)) {
            return true;
        }
    }
    return false;
}

static void demand_service(struct world *world, const char *why)
{
    if (!await_service(world, SERVE_US)) {
        sim_fail(
            world, NULL, "MAJORITY: %s, and %s", why,
            orderly_find_serving(world) == NULL ? "nobody serves" : "the votes are in no state");
    }
}

/* The operator has seen that the machines of the others are off. */
static void switch_others_off(struct world *world)
{
    for (uint32_t i = 0; i < world->node_count; i++) {
        if (!world->nodes[i].up) {
            node_power_off(&world->nodes[i], OFF_US);
        }
    }
}

/* The node that `list` on this one names for the command; NULL: it names none, or says to wait.
 * `is_wait_vain`: the operator has read in a log that a node will never tell its end of WAL. */
static struct sim_node *read_list(const struct sim_node *node, bool is_failover, bool is_wait_vain)
{
    static struct ha_view view;
    char words[HA_WHY_SIZE];
    bool waits;

    ha_view(node->ha, clock_ms(node), &view);
    waits = strstr(view.problem, "so wait for that") != NULL &&
            !(is_wait_vain && strstr(view.problem, "unless its log says") != NULL);
    trace(node->world, node, "*** list: %s", view.problem);
    for (uint32_t i = 0; i < node->world->node_count; i++) {
        struct sim_node *named = &node->world->nodes[i];

        if (named->up && !waits) {
            (void)snprintf(
                words, sizeof words,
                is_failover ? "failover --candidate %s`" : "recover` on \"%s\"",
                named->ha->settings.member.name);
            if (strstr(view.problem, words) != NULL) {
                return named;
            }
        }
    }
    return NULL;
}

static void check_advice(struct sim_node *named, bool is_failover)
{
    struct ha_era era;

    CHECK(
        named, alone_find_lacking(named) == NULL,
        "ERA: `list` names this node, and it lacks a commit that a running node has");
    (void)ha_plan_era(named->ha, is_failover, &era); /* Its other refusals pass with time. */
    CHECK(named, !era.discards, "ERA: `list` names this node, and it answers: %s", era.why);
    coverage->cases[SIM_CASE_ERA_ADVISED]++;
}

/* An operator who names any node has to say so if that discards a whole epoch. */
static void check_choice(struct sim_node *node, bool is_failover)
{
    const struct sim_commit *lacking = alone_find_lacking(node);
    struct ha_era era;

    CHECK(
        node,
        ha_plan_era(node->ha, is_failover, &era) != NULL || era.discards || lacking == NULL ||
            lacking->epoch <= postgres_marker(node->ha),
        "ERA: would begin, although a running node has commits of a later epoch");
}

static bool begin_era(struct world *world, bool is_failover)
{
    struct sim_node *node = draw(world, find_running(world));
    struct sim_node *named = read_list(node, is_failover, false);

    switch_others_off(world);
    if (world->cluster_id != 0) {
        return false;
    }
    check_choice(node, is_failover);
    if (named != NULL) {
        check_advice(named, is_failover);
    }
    return alone_begin_era(
        named != NULL && prng_chance(&world->prng, 50) ? named : node, is_failover);
}

/* The old primary boots at any time, and its links come late. The checks of one writer watch it. */
static void fail_over(struct world *world)
{
    struct sim_node *old = find_last_primary(world);

    if (!begin_era(world, true)) {
        return;
    }
    coverage->cases[SIM_CASE_ERA_FAILOVER]++;
    world_run_to(world, world->now_us + prng_between(&world->prng, 0, 4 * SECOND));
    for (uint32_t i = 0; i < world->node_count; i++) {
        if (i != old->number) {
            net_block(world, i, old->number, LATE_US);
            net_block(world, old->number, i, LATE_US);
        }
    }
    start(old);
    world_run_to(world, world->now_us + LATE_US);
    demand_service(world, "an operator has asked for a failover");
}

/* Those that `recover` has heard stay members. The others need an empty store. */
static void await_kept(struct world *world, uint32_t kept)
{
    const uint64_t end_us = world->now_us + SERVE_US;
    const struct sim_node *primary = NULL;

    while (primary == NULL || raft_config_voter_count(raft_config(primary->raft)) <
                                  (uint32_t)__builtin_popcount(kept)) {
        if (world->now_us >= end_us) {
            sim_fail(world, NULL, "MAJORITY: the nodes that `recover` has heard do not go on");
        }
        world_run_to(world, world->now_us + LOOK_US);
        primary = orderly_find_serving(world);
    }
    for (uint32_t i = 0; i < world->node_count; i++) {
        alone_bring_back(&world->nodes[i]);
    }
}

/* The nodes that run are no majority. */
static void recover(struct world *world)
{
    if (begin_era(world, false)) {
        coverage->cases[SIM_CASE_ERA_KEEPS]++;
        await_kept(world, find_running(world));
    }
}

/* False if the candidate refuses. Otherwise only its own disk knows of the era. */
static bool begin_era_and_die(struct sim_node *candidate)
{
    struct world *world = candidate->world;
    const uint64_t old_id = raft_cluster_id(candidate->raft);
    struct ha_era era;

    if (world->cluster_id != 0 || ha_plan_era(candidate->ha, true, &era) != NULL) {
        return false;
    }
    switch_others_off(world);
    for (uint32_t i = 0; i < world->node_count; i++) {
        if (i != candidate->number) {
            net_block(world, i, candidate->number, LATE_US);
            net_block(world, candidate->number, i, LATE_US);
        }
    }
    if (!alone_begin_unseen(candidate, true)) {
        return false;
    }
    world->cluster_id = old_id;
    world_run_to(world, world->now_us + LATE_US / 2);
    CHECK(candidate, candidate->disk.hard.cluster_id != old_id, "ERA: is not on disk");
    node_power_off(candidate, OFF_US);
    world_run_to(world, world->now_us + LATE_US);
    return true;
}

/* The candidate of a failover dies, and the old primary is repaired and serves. Then the candidate
 * boots, and its era stops that primary. */
static void interrupt_failover(struct world *world)
{
    struct sim_node *candidate = draw(world, find_running(world));
    const struct pg_facts *facts = &candidate->pg.facts;
    struct sim_node *named = candidate;
    uint64_t lost;

    if (!begin_era_and_die(candidate)) {
        return;
    }
    start(find_last_primary(world));
    demand_service(world, "a majority with the last primary runs, and knows of no era");
    world_run_to(world, world->now_us + prng_between(&world->prng, 1, LATE_US));
    start(candidate);
    world_run_to(world, world->now_us + REST_US + LATE_US);
    lost = world->lost;
    check_choice(candidate, true);
    for (uint32_t i = 0; i < world->node_count; i++) {
        if (world->nodes[i].up) {
            named = read_list(
                &world->nodes[i], false, facts->control_end.lsn != 0 && facts->wal_end.lsn == 0);
            CHECK(&world->nodes[i], named != NULL, "ERA: `list` names no node for `recover`");
            check_advice(named, false);
        }
    }
    CHECK(named, alone_begin_era(named, false), "ERA: refuses `recover`");
    coverage->cases[SIM_CASE_ERA_UNSERVED]++;
    await_kept(world, find_running(world));
    CHECK(named, world->lost == lost, "ERA: the advice of `list` has lost commits");
}

/* Rule 41. Afterwards any majority serves that has a node with all WAL, and loses nothing. */
static void shut_down(struct world *world)
{
    const uint64_t lost = world->lost;
    const uint32_t voters = raft_config_voter_count(raft_config(orderly_find_serving(world)->raft));
    const struct sim_node *last;
    bool has_all = false;

    world->stops_in_order = true;
    orderly_stop_all_of(world, find_running(world), SHUTDOWN_US);
    world->stops_in_order = false;
    last = find_last_primary(world);
    while (!is_majority(world, find_running(world))) {
        struct sim_node *node = draw(world, find_off(world));

        has_all = has_all ||
                  (!node->witness && node->pg.wal.count >= last->pg.wal.count &&
                   pg_model_same_history(&node->pg, &last->pg) && (voters > 1 || node == last));
        start(node);
    }
    if (has_all) {
        coverage->cases[SIM_CASE_SHUTDOWN]++;
        demand_service(world, "a majority with all WAL runs after a shutdown");
    } else {
        (void)await_service(world, REST_US);
    }
    CHECK(last, world->lost == lost, "MAJORITY: a shutdown has lost commits");
}

/* Rule 42. The primary goes last, with the only vote, and all others come back without it. */
static void lose_lone_primary(struct world *world)
{
    const uint32_t primary = 1U << orderly_find_serving(world)->number;

    while ((find_running(world) & ~primary) != 0) {
        orderly_stop_all_of(world, 1U << draw(world, find_running(world) & ~primary)->number, 0);
        world_run_to(world, world->now_us + 2 * world->swarm.ttl_ms * 1000);
    }
    orderly_stop_all_of(world, find_running(world), 0);
    while ((find_off(world) & ~primary) != 0) {
        start(draw(world, find_off(world) & ~primary));
    }
}

static void take_step(struct world *world)
{
    const uint32_t running = find_running(world);
    const uint64_t kind = prng_between(&world->prng, 0, 9);

    if (running == 0 || (kind < 3 && find_off(world) != 0)) {
        start(draw(world, find_off(world)));
    } else if (kind == 3 && orderly_find_serving(world) != NULL) {
        shut_down(world);
    } else if (kind == 6 && orderly_find_serving(world) != NULL) {
        lose_lone_primary(world);
    } else if (kind == 4 || kind == 5) {
        node_power_off(draw(world, running), OFF_US);
    } else {
        orderly_stop_all_of(world, 1U << draw(world, running)->number, 0);
    }
    world_run_to(world, world->now_us + 2 * world->swarm.ttl_ms * 1000);
}

/* False if an operator has begun an era. */
static bool ask_the_question(struct world *world)
{
    const uint32_t running = find_running(world);

    if (is_majority(world, running) && find_last_primary(world)->up) {
        demand_service(world, "a majority with the last primary runs");
    } else if (running != 0 && !await_service(world, REST_US) && prng_chance(&world->prng, 50)) {
        const uint64_t before = world->cluster_id;

        if (is_majority(world, running) && prng_chance(&world->prng, 30)) {
            interrupt_failover(world);
        } else if (is_majority(world, running)) {
            fail_over(world);
        } else if (__builtin_popcount(running) > 1) {
            recover(world);
        }
        return world->cluster_id == before;
    }
    return true;
}

void majority_check(struct world *world)
{
    const uint64_t steps = prng_between(&world->prng, 1, STEPS_MAX);
    const struct sim_node *primary;

    world_run_to(world, world->now_us + 2 * world->swarm.ttl_ms * 1000);
    primary = orderly_find_serving(world);
    if (primary == NULL || !orderly_is_network_good(world) || ha_is_moving(primary->ha) ||
        primary->dynamic.pause || !orderly_may_stop(world)) {
        return;
    }
    trace(world, NULL, "*** nodes come and go");
    for (uint64_t i = 0; i < steps; i++) {
        take_step(world);
        if (!ask_the_question(world)) {
            break;
        }
    }
    for (uint32_t off = find_off(world), i = 0; i < world->node_count; i++) {
        if ((off >> i & 1) != 0) {
            start(&world->nodes[i]);
        }
    }
}
