/* Which former primary may lose its diverged commits. The cluster is that of tests/lib/ha_lab.h. */
#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define OLD 1

static struct lab *lab;

static void set_replicas_away(bool are_away)
{
    lab_node(lab, 2)->pg.gets_no_wal = lab_node(lab, 3)->pg.gets_no_wal = are_away;
}

static void begin(enum ha_sync_mode mode)
{
    lab = lab_new(3);
    lab->dynamic.sync_mode = mode;
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.maximum_sync_lag_bytes = UINT64_MAX;
    lab->write_bytes = 100;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 8000);
    assert_int_equal(lab_primary(lab), OLD);
}

static void fail_over_after(uint64_t away_ms)
{
    const struct command failover = {
        .kind = COMMAND_REQUEST_SET,
        .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = 7, .to = 2},
    };

    set_replicas_away(true);
    lab_run(lab, away_ms);
    lab_power_off(lab, OLD);
    set_replicas_away(false);
    lab_run(lab, 6000);
    if (!lab_somebody_serves(lab)) {
        lab_ask(lab, 2, &failover);
    }
    lab_until(lab, lab_all_is_well, 20000);
    lab_run(lab, 8000);
}

static bool is_rebuilding(const struct lab *any)
{
    const enum pg_action_kind kind = any->nodes[OLD - 1].pg.action.kind;

    return kind == PG_ACTION_REWIND || kind == PG_ACTION_CLONE;
}

static const struct pg_action *await_rebuild(void)
{
    lab_power_on(lab, OLD);
    lab_until(lab, is_rebuilding, 20000);
    return &lab_node(lab, OLD)->pg.action;
}

TEST(test_its_rewind_keeps_commits_also_after_later_epochs)
{
    begin(HA_SYNC_QUORUM);
    fail_over_after(8000);
    lab_switchover(lab, 2, 2, 3, 8);
    lab_run(lab, 15000);
    assert_int_equal(lab_primary(lab), 3);
    assert_true(await_rebuild()->keeps_commits);
}

TEST(test_so_does_a_clone_in_place_of_the_rewind)
{
    begin(HA_SYNC_QUORUM);
    fail_over_after(8000);
    lab_node(lab, OLD)->pg.refuses_rewind = true;
    assert_int_equal(await_rebuild()->kind, PG_ACTION_REWIND);
    for (int i = 0; i < 2000 && lab_node(lab, OLD)->pg.action.kind != PG_ACTION_CLONE; i++) {
        lab_step(lab);
    }
    assert_int_equal(lab_node(lab, OLD)->pg.action.kind, PG_ACTION_CLONE);
    assert_true(lab_node(lab, OLD)->pg.action.keeps_commits);
}

TEST(test_an_ordinary_failover_and_an_asynchronous_one_keep_nothing)
{
    begin(HA_SYNC_QUORUM);
    fail_over_after(100);
    assert_false(await_rebuild()->keeps_commits);

    begin(HA_SYNC_OFF);
    fail_over_after(8000);
    assert_false(await_rebuild()->keeps_commits);
}

TEST(test_commits_that_the_replicas_have_got_since_do_not_count)
{
    begin(HA_SYNC_QUORUM);
    set_replicas_away(true);
    lab_run(lab, 8000);
    lab_postgres_dies(lab, OLD);
    set_replicas_away(false);
    lab_run(lab, 20000);
    assert_int_equal(lab_primary(lab), OLD);
    fail_over_after(100);
    assert_false(await_rebuild()->keeps_commits);
}
