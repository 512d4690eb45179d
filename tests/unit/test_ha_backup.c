/*
 * Nodes that have no data, while there is no primary that they could copy: what a backup does for
 * them. The cluster around them is that of tests/lib/ha_lab.h.
 */
#include "ha/ha.h"

#include <string.h>

#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define TTL_MS     2000
#define REQUEST_ID 7

static struct lab *lab;

static void set_up(void)
{
    lab = lab_new(3);
    lab->dynamic.clone_without_primary = true;
    for (uint32_t i = 0; i < lab->node_count; i++) {
        lab->nodes[i].settings.initial_dynamic = lab->dynamic;
    }
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
}

AROUND_EACH_TEST(set_up, NULL);

static void lose_data(uint64_t id)
{
    struct pg_facts *facts = &lab_node(lab, id)->pg.facts;

    facts->data = PG_DATA_EMPTY;
    facts->system_identifier = 0;
    facts->record = (struct pg_record){.data_dir_id = 0};
    facts->wal_end = facts->control_end = (struct pg_position){.lsn = 0};
}

/* Of all nodes. Their stores stay. */
static void lose_all_data(void)
{
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        lab_power_off(lab, id);
        lose_data(id);
    }
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        lab_power_on(lab, id);
    }
}

/* The archive has everything but the last `missing` bytes of the primary. */
static void archive(uint64_t missing)
{
    lab->archive = (struct pg_position){
        .timeline = lab_node(lab, 1)->pg.timeline,
        .lsn = lab_node(lab, 1)->pg.lsn - missing,
    };
}

static uint32_t restore_count(void)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < lab->node_count; i++) {
        count += lab->nodes[i].pg.restore_count;
    }
    return count;
}

/* How much the backup lacks nobody knows, and nobody has said that it may be lost. */
TEST(test_a_cluster_that_lost_all_data_goes_on_with_the_backup_that_an_operator_names)
{
    const struct command failover = {
        .kind = COMMAND_REQUEST_SET,
        .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = REQUEST_ID, .to = 2},
    };

    archive(1000);
    lose_all_data();
    lab_run(lab, 60000);
    assert_int_equal(restore_count(), 3);
    assert_int_equal(lab_primary(lab), 0);
    assert_non_null(strstr(
        lab_node(lab, lab->leader)->ha->leader.no_grant_reason, "run a failover with a candidate"));
    lab_ask(lab, 1, &failover);
    lab_until(lab, lab_all_is_well, 20000);
    assert_int_equal(lab_primary(lab), 2);
    assert_int_equal(restore_count(), 3); /* The others follow with what they have. */
}

/* A backup takes long, and a primary is there in a moment. */
TEST(test_a_node_without_data_waits_for_a_change_of_primary)
{
    archive(0);
    lab_power_off(lab, 3);
    lose_data(3);
    lab_power_off(lab, 1);
    lab_power_on(lab, 3);
    lab_until(lab, lab_all_is_well, 10000);
    assert_int_equal(restore_count(), 0);
    assert_int_equal(lab_node(lab, 3)->pg.clone_count, 2);
}

/* The old primary has all rows, and the restored node follows it. */
TEST(test_a_restored_node_follows_the_primary_that_comes_back)
{
    archive(5000000);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_power_off(lab, id);
    }
    lose_data(2);
    lose_data(3);
    lab_power_on(lab, 2);
    lab_power_on(lab, 3);
    lab_run(lab, 30000);
    assert_int_equal(restore_count(), 2);
    lab_power_on(lab, 1);
    lab_until(lab, lab_all_is_well, 20000);
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(lab_node(lab, 2)->pg.clone_count, 1); /* At the beginning. */
}

TEST(test_without_such_a_method_nothing_is_restored)
{
    archive(0);
    for (uint32_t i = 0; i < lab->node_count; i++) {
        lab->nodes[i].settings.initial_dynamic.clone_without_primary = false;
    }
    lab->dynamic.clone_without_primary = false;
    lose_all_data();
    lab_run(lab, 60000);
    assert_int_equal(restore_count(), 0);
}
