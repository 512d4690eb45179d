/*
 * When a rewind or a clone that nobody has asked for has to wait. The cluster is that of
 * tests/lib/ha_lab.h.
 */
#include <string.h>

#include "ha/ha_impl.h"
#include "ha/member/member.h"
#include "ha/report/view.h"
#include "tests/lib/ha_lab.h"

#define NO_ROOM "no room for both"

static struct lab *lab;

/* Returns a replica, which has not been cloned since. */
static struct lab_node *begin(uint32_t count)
{
    lab = lab_new(count);
    lab->dynamic.clone_without_wal = true;
    lab_until(lab, lab_all_is_well, 20000);
    assert_int_not_equal(lab_primary(lab), count);
    lab->write_bytes = 100;
    lab_node(lab, count)->pg.clone_count = 0;
    return lab_node(lab, count);
}

static void lose_wal(struct lab_node *node)
{
    lab_power_off(lab, node->id);
    node->pg.wal_removed = true;
    lab_power_on(lab, node->id);
}

static void set_pause(bool pause)
{
    const char *config = pause ? "{\"pause\":true}" : "{}";

    lab->dynamic.pause = pause;
    lab_ask(
        lab, lab->leader,
        &(struct command){
            .kind = COMMAND_CONFIG_SET,
            .id = pause ? 1 : 2,
            .config = config,
            .config_size = (uint32_t)strlen(config),
            .config_version = lab_cluster(lab)->config_version,
        });
    lab_run(lab, 2000);
}

static void expect_clone(const struct lab_node *node, bool has_spare_copies, bool is_reinit)
{
    const uint64_t end_ms = lab->now_ms + 20000;

    while (node->pg.action.kind != PG_ACTION_CLONE) {
        assert_true(lab->now_ms < end_ms);
        lab_step(lab);
    }
    assert_int_equal(node->pg.action.has_spare_copies, has_spare_copies);
    assert_int_equal(node->pg.action.is_reinit, is_reinit);
}

static void expect_wait(const struct lab_node *node, const char *why)
{
    lab_run_long(lab, 120000);
    assert_int_equal(node->pg.clone_count, 0);
    assert_non_null(strstr(node->ha->why_failed, why));
}

TEST(test_without_room_a_replica_waits_for_two_other_copies)
{
    struct lab_node *node = begin(3);

    lab_node(lab, 2)->pg.gets_no_wal = true;
    lab_power_off(lab, 2);
    lab_power_on(lab, 2);
    lose_wal(node);
    text_copy_cut(node->pg.facts.why_not_kept, PG_TEXT_SIZE, NO_ROOM);
    expect_wait(node, NO_ROOM);
    assert_int_equal(node->pg.facts.run, PG_RUN_UP);
    lab_node(lab, 2)->pg.gets_no_wal = false;
    expect_clone(node, true, false);
}

TEST(test_without_room_the_second_of_two_waits_for_an_operator)
{
    struct lab_node *node = begin(2);

    lose_wal(node);
    text_copy_cut(node->pg.facts.why_not_kept, PG_TEXT_SIZE, NO_ROOM);
    expect_wait(node, NO_ROOM);
    lab_local(lab, node->id, HA_LOCAL_REINIT, 5);
    expect_clone(node, false, true);
}

TEST(test_a_replica_that_an_operator_restarts_in_a_pause_is_not_cloned)
{
    struct lab_node *node = begin(3);

    set_pause(true);
    node->pg.is_damaged = true;
    lab_local(lab, node->id, HA_LOCAL_RESTART, 5);
    lab_run_long(lab, 120000);
    assert_int_equal(node->pg.clone_count, 0);
    set_pause(false);
    expect_clone(node, true, false);
}

TEST(test_a_replica_that_turns_out_to_be_forked_in_a_pause_keeps_its_files)
{
    struct lab_node *node = begin(3);

    lab->dynamic.clone_diverged = true;
    set_pause(true);
    lab_daemon_dies(lab, node->id);
    node->pg.facts.record.forked = node->pg.facts.record.fork_has_data = true;
    lab_daemon_starts(lab, node->id);
    expect_wait(node, "while the cluster is paused");
    set_pause(false);
    lab_until(lab, lab_all_is_well, 20000);
    lab_run(lab, 5000);
    assert_int_equal(node->pg.clone_count, 1);
}

TEST(test_a_receiver_that_is_about_to_be_refused_brings_no_reads)
{
    struct lab_node *node = begin(3);
    struct ha_health health;

    node->pg.gets_no_wal = true;
    lab_power_off(lab, node->id);
    lab_power_on(lab, node->id);
    lab_run(lab, 4000);
    assert_int_equal(node->ha->facts.run, PG_RUN_UP);
    text_copy_cut(
        node->ha->facts.receiver_state, sizeof node->ha->facts.receiver_state, "streaming");
    ha_health(node->ha, lab->now_ms, &health);
    assert_true(health.cut_off);

    /* The first answer of a server may show both that receiver and the replay of its own WAL. */
    node->ha->supply.lsn = node->ha->facts.position.lsn - 1;
    supply_tick(node->ha);
    ha_health(node->ha, lab->now_ms, &health);
    assert_true(health.cut_off);

    node->pg.gets_no_wal = false;
    lab_until(lab, lab_all_is_well, 20000);
    lab_run(lab, 1000);
    ha_health(node->ha, lab->now_ms, &health);
    assert_false(health.cut_off);
}

TEST(test_a_replica_takes_no_reads_before_it_can_have_heard_the_primary)
{
    struct lab_node *node = begin(3);
    struct ha_health health;

    node->pg.gets_no_wal = true;
    lab_power_off(lab, node->id);
    lab_power_on(lab, node->id);
    lab_run(lab, 1500);
    assert_int_equal(node->ha->facts.run, PG_RUN_UP);
    node->ha->peer_count = 0; /* No status has come yet. */
    node->ha->supply.hungry_ms = 0;
    ha_health(node->ha, lab->now_ms, &health);
    assert_true(health.cut_off);
    ha_health(node->ha, lab->now_ms + 1000, &health);
    assert_false(health.cut_off);
}

TEST(test_reinit_ends_if_the_primary_has_a_damaged_page)
{
    const struct lab_node *node = begin(3);

    lab_node(lab, lab_primary(lab))->pg.has_damaged_page = true;
    lab_local(lab, node->id, HA_LOCAL_REINIT, 1);
    lab_run(lab, 5000);
    assert_int_equal(node->ha->reinit.damaged_node, lab_primary(lab));
    assert_int_equal(node->pg.clone_count, 0);
    assert_true(lab_all_is_well(lab));
}
