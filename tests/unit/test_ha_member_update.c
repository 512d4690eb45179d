/* When replicas restart because they cannot load their WAL receiver. */
#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

static struct lab *lab;
static uint64_t starts_before[4];

static void set_up(void)
{
    lab = lab_new(3);
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 5000);
    for (uint64_t id = 1; id <= 3; id++) {
        starts_before[id] = lab_node(lab, id)->pg.start_count;
    }
}

AROUND_EACH_TEST(set_up, NULL);

static uint64_t restarts(uint64_t id)
{
    return lab_node(lab, id)->pg.start_count - starts_before[id];
}

/* Neither replica streams in this time, and no restart helps. */
static void run_without_receivers(uint64_t seconds)
{
    for (uint64_t i = 0; i < seconds; i++) {
        for (uint64_t id = 2; id <= 3; id++) {
            struct lab_node *node = lab_node(lab, id);

            node->pg.gets_no_wal = true;
            node->pg.upstream = 0;
            node->pg.facts.installed_version = 150099;
            node->pg.facts.cannot_load_receiver = true;
        }
        lab_run(lab, 1000);
    }
}

TEST(test_replicas_restart_one_at_a_time_and_only_once)
{
    run_without_receivers(30);
    assert_int_equal(restarts(2), 1);
    assert_int_equal(restarts(3), 0);
    run_without_receivers(200);
    assert_int_equal(restarts(1), 0);
    assert_int_equal(restarts(2), 1);
    assert_int_equal(restarts(3), 1);
}

TEST(test_no_replica_restarts_without_a_primary)
{
    lab_power_off(lab, 1);
    lab_daemon_dies(lab, 3);
    lab_run(lab, 5000);
    run_without_receivers(30);
    assert_int_equal(restarts(2), 0);
}

TEST(test_a_replica_that_takes_over_ends_its_turn)
{
    lab->write_bytes = 0;
    lab_run(lab, 2000);
    run_without_receivers(5);
    assert_int_equal(restarts(2), 1);
    lab_power_off(lab, 1);
    lab_run(lab, 20000);
    assert_int_equal(lab_primary(lab), 2);
    assert_int_equal(restarts(3), 1);
}

TEST(test_no_replica_restarts_in_a_pause)
{
    static const char pause[] = "{\"pause\":true}";

    lab->dynamic.pause = true;
    lab_ask(
        lab, lab->leader,
        &(struct command){
            .kind = COMMAND_CONFIG_SET,
            .id = 100,
            .config = pause,
            .config_size = sizeof pause - 1,
            .config_version = lab_cluster(lab)->config_version,
        });
    lab_run(lab, 2000);
    run_without_receivers(30);
    assert_int_equal(restarts(2) + restarts(3), 0);
}
