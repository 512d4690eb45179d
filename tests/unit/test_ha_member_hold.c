/*
 * Each node has a PgBouncer. In a planned change of the primary its clients wait, and nobody waits
 * for ever, whatever goes wrong. The cluster around it is that of tests/lib/ha_lab.h.
 */
#include "ha/ha.h"

#include <string.h>

#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define PRIMARY     1
#define CANDIDATE   2
#define OTHER       3
#define SWITCHOVER  7
#define PATIENCE_MS 5000
#define HOLD_MS     60000 /* No client waits longer. */

static struct lab *lab;

static void set_up(void)
{
    lab = lab_new(3);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_node(lab, id)->settings.has_pooler = true;
        lab_node(lab, id)->settings.hold_patience_ms = PATIENCE_MS;
        lab_daemon_starts(lab, id);
    }
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 4000);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

AROUND_EACH_TEST(set_up, NULL);

static uint32_t count_waiting(const struct lab *any)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < any->node_count; i++) {
        count += any->nodes[i].pooler.clients_wait ? 1 : 0;
    }
    return count;
}

static bool all_wait(const struct lab *any)
{
    return count_waiting(any) == any->node_count;
}

static bool nobody_waits(const struct lab *any)
{
    return count_waiting(any) == 0;
}

static bool is_stopping(const struct lab *any)
{
    return any->nodes[PRIMARY - 1].pg.facts.run != PG_RUN_UP;
}

static bool next_epoch_serves(const struct lab *any)
{
    return lab_somebody_serves(any) && lab_cluster(any)->epoch == 2;
}

/* Clients reach a primary at every moment, or wait. */
static void assert_no_client_has_an_error_until(lab_condition condition, uint64_t within_ms)
{
    const uint64_t end_ms = lab->now_ms + within_ms;

    while (!condition(lab)) {
        assert_true(lab->now_ms < end_ms);
        lab_step(lab);
        assert_true(all_wait(lab) || lab_somebody_serves(lab));
    }
    lab_until(lab, nobody_waits, 200);
}

TEST(test_clients_wait_during_a_switchover)
{
    lab_node(lab, OTHER)->pooler.transaction_ms = 1000;
    lab_switchover(lab, OTHER, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, all_wait, 1000);
    lab_run(lab, 900);
    assert_int_equal(lab_primary(lab), PRIMARY); /* It serves the last transactions. */
    assert_no_client_has_an_error_until(next_epoch_serves, 1000);
    assert_int_equal(lab_primary(lab), CANDIDATE);
}

TEST(test_clients_wait_during_a_restart_in_place)
{
    lab_local(lab, PRIMARY, HA_LOCAL_RESTART, 9);
    assert_no_client_has_an_error_until(next_epoch_serves, 2000);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

static bool has_left(const struct lab *any)
{
    return any->nodes[PRIMARY - 1].left;
}

TEST(test_clients_of_a_daemon_that_leaves_wait_for_the_next_primary)
{
    lab_local(lab, PRIMARY, HA_LOCAL_LEAVE, 0);
    assert_no_client_has_an_error_until(has_left, 3000);
    assert_int_not_equal(lab_primary(lab), PRIMARY);
    assert_int_not_equal(lab_primary(lab), 0);
}

TEST(test_a_transaction_without_end_holds_up_a_switchover_for_a_moment)
{
    lab_node(lab, OTHER)->pooler.transaction_ms = UINT64_MAX;
    lab_switchover(lab, OTHER, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, all_wait, 1000);
    lab_run(lab, PATIENCE_MS - 100);
    assert_int_equal(lab_primary(lab), PRIMARY);
    lab_until(lab, next_epoch_serves, 1000);
    lab_until(lab, nobody_waits, 200);
}

TEST(test_a_node_that_is_down_holds_up_nothing)
{
    lab_power_off(lab, OTHER);
    lab_run(lab, 2000);
    lab_switchover(lab, CANDIDATE, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, next_epoch_serves, 1500);
}

TEST(test_clients_go_on_when_the_switchover_does_not_happen)
{
    lab_node(lab, PRIMARY)->pooler.transaction_ms = 3000;
    lab_switchover(lab, OTHER, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, all_wait, 1000);
    lab_node(lab, CANDIDATE)->cut = true;
    lab_until(lab, nobody_waits, 5000);
    lab_run(lab, 2000);
    assert_int_equal(lab_primary(lab), PRIMARY);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
}

TEST(test_clients_go_on_after_the_daemon_of_the_primary_has_died)
{
    lab_node(lab, PRIMARY)->pooler.transaction_ms = 3000;
    lab_local(lab, PRIMARY, HA_LOCAL_RESTART, 9);
    lab_until(lab, all_wait, 1000);
    lab_daemon_dies(lab, PRIMARY);
    lab_run(lab, 200);
    lab_daemon_starts(lab, PRIMARY); /* It knows nothing of the restart. */
    lab_until(lab, nobody_waits, 1500);
    lab_until(lab, lab_somebody_serves, 500);
    assert_int_equal(lab_primary(lab), PRIMARY);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
}

/* PgBouncer holds them back for ever, and nobody else may tell it to let them go. */
TEST(test_people_read_that_clients_wait_where_the_daemon_has_died)
{
    static struct ha_view view;

    lab_node(lab, PRIMARY)->pooler.transaction_ms = 1000;
    lab_switchover(lab, OTHER, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, all_wait, 1000);
    lab_run(lab, 100);
    lab_daemon_dies(lab, OTHER);
    lab_until(lab, next_epoch_serves, 3000);
    lab_run(lab, 3000);
    ha_view(lab_node(lab, CANDIDATE)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.members[OTHER - 1].problem, "pgbouncer -c RESUME"));
    lab_daemon_starts(lab, OTHER);
    lab_until(lab, nobody_waits, 3000);
    lab_daemon_dies(lab, OTHER);
    lab_run(lab, 3000);
    ha_view(lab_node(lab, CANDIDATE)->ha, lab->now_ms, &view);
    assert_string_equal(
        view.members[OTHER - 1].problem,
        "its daemon is not reachable: start it, or fix the network");
}

TEST(test_clients_wait_through_a_failover_that_comes_between)
{
    lab_switchover(lab, OTHER, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, is_stopping, 1000);
    lab_power_off(lab, PRIMARY);
    while (!lab_somebody_serves(lab)) {
        assert_true(lab_node(lab, CANDIDATE)->pooler.clients_wait);
        assert_true(lab_node(lab, OTHER)->pooler.clients_wait);
        lab_step(lab);
    }
    lab_run(lab, 200);
    assert_false(lab_node(lab, CANDIDATE)->pooler.clients_wait);
    assert_false(lab_node(lab, OTHER)->pooler.clients_wait);
}

static uint64_t led_to(uint64_t id)
{
    struct ha_pooler pooler;

    ha_pooler(lab_node(lab, id)->ha, &pooler);
    return pooler.primary == NULL ? 0 : pooler.primary->id;
}

/* While it gets the log again, each primary of before seems to serve. */
TEST(test_a_daemon_that_starts_leads_nobody_to_an_old_primary)
{
    const uint64_t daemons[] = {PRIMARY, OTHER};

    assert_int_equal(led_to(OTHER), PRIMARY);
    lab_switchover(lab, OTHER, PRIMARY, CANDIDATE, SWITCHOVER);
    assert_no_client_has_an_error_until(next_epoch_serves, 1500);
    for (size_t i = 0; i < ARRAY_SIZE(daemons); i++) {
        lab_daemon_dies(lab, daemons[i]);
        lab_run(lab, 100);
        lab_node(lab, daemons[i])->applies_slowly = true;
        lab_daemon_starts(lab, daemons[i]);
        while (led_to(daemons[i]) == 0) {
            lab_step(lab);
        }
        assert_int_equal(led_to(daemons[i]), CANDIDATE);
    }
}

TEST(test_nobody_waits_for_ever_for_a_primary_that_does_not_come)
{
    lab_node(lab, CANDIDATE)->pg.promote_ms = 10 * HOLD_MS;
    lab_switchover(lab, OTHER, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, all_wait, 1000);
    lab_run(lab, HOLD_MS - 1000);
    assert_true(all_wait(lab));
    lab_run(lab, 1100);
    for (uint32_t i = 0; i < 1000; i++) {
        assert_int_equal(lab_primary(lab), 0);
        assert_true(nobody_waits(lab));
        lab_step(lab);
    }
}

static void hold_after_crash(uint64_t id)
{
    lab_node(lab, id)->settings.hold_after_crash_ms = PATIENCE_MS;
    lab_daemon_starts(lab, id);
    lab_run(lab, 4000);
    assert_true(nobody_waits(lab));
}

static bool only_other_waits(const struct lab *any)
{
    return count_waiting(any) == 1 && any->nodes[OTHER - 1].pooler.clients_wait;
}

TEST(test_only_with_the_key_clients_wait_after_a_crash)
{
    hold_after_crash(OTHER);
    lab_postgres_dies(lab, PRIMARY);
    lab_until(lab, only_other_waits, 100);
    lab_until(lab, next_epoch_serves, PATIENCE_MS / 2);
    lab_until(lab, nobody_waits, 200);
}

TEST(test_clients_wait_while_the_postmaster_outlives_its_crashed_child)
{
    hold_after_crash(OTHER);
    lab_node(lab, PRIMARY)->pg.facts.is_crashing = true;
    lab_until(lab, only_other_waits, 100);
    lab_postgres_dies(lab, PRIMARY);
    lab_node(lab, PRIMARY)->pg.facts.is_crashing = false;
    assert_true(only_other_waits(lab));
    lab_until(lab, next_epoch_serves, PATIENCE_MS / 2);
    lab_until(lab, nobody_waits, 200);
}

TEST(test_the_wait_after_a_crash_is_bounded)
{
    hold_after_crash(OTHER);
    lab_node(lab, CANDIDATE)->pg.promote_ms = 10 * HOLD_MS;
    lab_node(lab, OTHER)->pg.promote_ms = 10 * HOLD_MS;
    lab_power_off(lab, PRIMARY);
    lab_until(lab, only_other_waits, 10000);
    lab_run(lab, PATIENCE_MS - 500);
    assert_true(only_other_waits(lab));
    lab_run(lab, 1000);
    for (uint32_t i = 0; i < 1000; i++) {
        assert_true(nobody_waits(lab));
        lab_step(lab);
    }
}

TEST(test_a_restart_of_the_primarys_daemon_is_no_crash)
{
    hold_after_crash(OTHER);
    lab_daemon_dies(lab, PRIMARY);
    lab_run(lab, 100);
    lab_daemon_starts(lab, PRIMARY);
    for (uint32_t i = 0; i < 1000; i++) {
        assert_true(nobody_waits(lab));
        lab_step(lab);
    }
}
