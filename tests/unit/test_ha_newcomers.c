/*
 * Nodes without data: which one makes a new cluster, when one joins, and which server it copies.
 * The cluster around them is that of tests/lib/ha_lab.h.
 */
#include "ha/ha.h"

#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define PRIMARY  1
#define SOURCE   2
#define NEWCOMER 3

TEST(test_a_node_without_its_required_watchdog_runs_no_initdb)
{
    struct lab *lab = lab_new(3);

    lab_node(lab, 1)->pg.facts.watchdog_failed = true;
    lab_until(lab, lab_somebody_serves, 10000);
    assert_int_equal(lab_newest(lab, COMMAND_INIT)->command.node, 2);
}

static bool has_data(const struct lab *lab)
{
    return lab->nodes[0].pg.facts.data == PG_DATA_VALID;
}

TEST(test_a_majority_begins_a_cluster_from_a_backup)
{
    struct lab *lab = lab_new(3);

    lab_power_off(lab, 3);
    lab_until(lab, has_data, 10000);
    /* Unlike what initdb leaves, a backup is not the directory of a primary that was stopped. */
    lab_node(lab, 1)->pg.facts.was_primary = false;
    lab_node(lab, 1)->ha->was_primary = false;
    lab_until(lab, lab_somebody_serves, 10000);
    assert_int_equal(lab_primary(lab), 1);
}

static bool newcomer_clones(const struct lab *lab)
{
    return lab->nodes[NEWCOMER - 1].pg.action.kind == PG_ACTION_CLONE;
}

TEST(test_a_new_node_waits_a_moment_for_a_replica_with_clonefrom)
{
    static const struct {
        uint64_t unheard_ms;
        uint64_t source;
    } cases[] = {
        {1000,  SOURCE },
        {60000, PRIMARY},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct lab *lab = lab_new(3);
        struct lab_node *newcomer = lab_node(lab, NEWCOMER);

        lab_node(lab, SOURCE)->ha->settings.clonefrom = true;
        lab_until(lab, lab_all_is_well, 10000);
        lab_power_off(lab, NEWCOMER);
        newcomer->pg.facts =
            (struct pg_facts){.data = PG_DATA_EMPTY, .run = PG_RUN_STOPPED, .guard_ok = true};
        newcomer->parted = UINT32_C(1) << SOURCE;
        lab_power_on(lab, NEWCOMER);
        for (uint64_t ms = 0; ms < 5000 && !newcomer_clones(lab); ms += LAB_STEP_MS) {
            newcomer->parted = ms < cases[i].unheard_ms ? newcomer->parted : 0;
            lab_step(lab);
        }
        assert_true(newcomer_clones(lab));
        assert_int_equal(newcomer->pg.action.upstream.node, cases[i].source);
    }
}

static bool visitor_has_joined(const struct lab *lab)
{
    return lab->visitor_joined;
}

static bool primary_has_left(const struct lab *lab)
{
    return lab->nodes[PRIMARY - 1].left;
}

TEST(test_without_a_primary_a_node_joins_at_once_if_the_last_one_has_said_goodbye)
{
    struct lab *lab = lab_new(3);

    lab->dynamic.ttl_ms = 30000;
    lab->dynamic.failsafe_mode = true;
    lab_until(lab, lab_all_is_well, 60000);
    lab_node(lab, 2)->ha->settings.nofailover = lab_node(lab, 3)->ha->settings.nofailover = true;
    lab_run_long(lab, 60000);
    assert_int_equal(lab_cluster(lab)->ttl_ms, 30000);
    lab_local(lab, PRIMARY, HA_LOCAL_LEAVE, 0);
    lab_until(lab, primary_has_left, 30000);
    lab_daemon_dies(lab, PRIMARY);
    lab->visitor = (struct ha_stranger){.id = 9, .empty = true};
    lab_until(lab, visitor_has_joined, 5000);
}
