/*
 * New logins wait while the primary changes, and never without a cause. The cluster around it is
 * that of tests/lib/ha_lab.h.
 */
#include "ha/ha.h"

#include "base/text.h"
#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define PRIMARY     1
#define CANDIDATE   2
#define OTHER       3
#define SWITCHOVER  7
#define PATIENCE_MS 5000
#define LOGIN_MS    100
#define NEVER_MS    600000
#define VIP         "10.0.0.50"

static struct lab *lab;

static void set_up(void)
{
    lab = lab_new(3);
    for (uint64_t id = 1; id <= 3; id++) {
        struct lab_node *node = lab_node(lab, id);

        node->settings.awaits_logins = node->settings.holds_logins = true;
        node->settings.has_pooler = true;
        node->settings.hold_patience_ms = PATIENCE_MS;
        node->login_ms = LOGIN_MS;
        lab_daemon_starts(lab, id);
    }
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 4000);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

AROUND_EACH_TEST(set_up, NULL);

static struct ha_waiting_logins waiting(const struct lab *any)
{
    struct ha_waiting_logins found;

    ha_waiting_logins(any->nodes[PRIMARY - 1].ha, &found);
    return found;
}

static bool pooler_waits(const struct lab *any)
{
    return waiting(any).ports[HA_PORT_POOLER].since_ms != 0;
}

static bool server_waits(const struct lab *any)
{
    return waiting(any).ports[HA_PORT_SERVER].since_ms != 0;
}

static bool nobody_waits(const struct lab *any)
{
    return !pooler_waits(any) && !server_waits(any);
}

static bool is_stopping(const struct lab *any)
{
    return any->nodes[PRIMARY - 1].pg.action.kind == PG_ACTION_STOP;
}

static bool next_epoch_serves(const struct lab *any)
{
    return lab_somebody_serves(any) && lab_cluster(any)->epoch == 2;
}

static bool ends_soon(void)
{
    struct ha_health health;

    ha_health(lab_node(lab, PRIMARY)->ha, lab->now_ms, &health);
    return health.ends_soon;
}

static void assert_no_login_is_refused_until(lab_condition condition, uint64_t within_ms)
{
    const uint64_t end_ms = lab->now_ms + within_ms;

    while (!condition(lab)) {
        assert_true(lab->now_ms < end_ms);
        lab_step(lab);
        assert_true((pooler_waits(lab) && server_waits(lab)) || lab_somebody_serves(lab));
    }
}

static void assert_nobody_waits_for(uint64_t span_ms)
{
    for (const uint64_t end_ms = lab->now_ms + span_ms; lab->now_ms < end_ms;) {
        assert_true(nobody_waits(lab));
        lab_step(lab);
    }
}

TEST(test_the_steps_of_a_switchover_come_in_their_order)
{
    lab_node(lab, OTHER)->pooler.transaction_ms = 1000;
    lab_switchover(lab, OTHER, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, pooler_waits, 1000);
    lab_run(lab, LOGIN_MS / 2);
    assert_false(lab_node(lab, PRIMARY)->pooler.clients_wait);

    lab_run(lab, 900); /* PostgreSQL's own port is open while PgBouncer's transactions end. */
    assert_true(lab_node(lab, PRIMARY)->pooler.clients_wait);
    assert_false(server_waits(lab) || ends_soon());

    lab_until(lab, server_waits, 500);
    lab_run(lab, LOGIN_MS / 2);
    assert_true(ends_soon());
    assert_int_equal(lab_primary(lab), PRIMARY);

    assert_no_login_is_refused_until(next_epoch_serves, 1000);
    lab_until(lab, nobody_waits, 100);
    assert_true(waiting(lab).have_left);
}

TEST(test_after_a_restart_the_logins_stay_on_the_node)
{
    lab_local(lab, PRIMARY, HA_LOCAL_RESTART, 9);
    assert_no_login_is_refused_until(next_epoch_serves, 2000);
    lab_until(lab, nobody_waits, 100);
    assert_false(waiting(lab).have_left || ends_soon());
}

TEST(test_a_daemon_that_leaves_stays_until_the_next_primary_has_the_address)
{
    for (uint64_t id = CANDIDATE; id <= OTHER; id++) {
        text_copy_cut(lab_node(lab, id)->pg.facts.clients.vip, PG_VIP_SIZE, VIP);
    }
    lab_local(lab, PRIMARY, HA_LOCAL_LEAVE, 0);
    assert_no_login_is_refused_until(next_epoch_serves, 5000);
    lab_run(lab, 1500);
    assert_true(server_waits(lab) && !lab_node(lab, PRIMARY)->left);

    text_copy_cut(lab_node(lab, lab_primary(lab))->pg.facts.clients.vip_here, PG_VIP_SIZE, VIP);
    lab_until(lab, nobody_waits, 50);
    assert_true(waiting(lab).have_left);
    lab_run(lab, 200);
    assert_true(lab_node(lab, PRIMARY)->left);
}

TEST(test_a_shutdown_of_all_nodes_holds_no_login)
{
    for (uint64_t id = 1; id <= 3; id++) {
        lab_local(lab, id, HA_LOCAL_LEAVE, 0);
    }
    for (uint32_t i = 0; !lab_node(lab, PRIMARY)->left; i++) {
        assert_true(i < 10000 && nobody_waits(lab));
        lab_step(lab);
    }
}

TEST(test_logins_go_on_when_the_switchover_does_not_happen)
{
    lab_node(lab, PRIMARY)->pooler.transaction_ms = 4000;
    lab_switchover(lab, OTHER, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, pooler_waits, 1000);
    lab_node(lab, CANDIDATE)->cut = true;
    lab_until(lab, nobody_waits, 3000);
    assert_false(waiting(lab).have_left);
    assert_nobody_waits_for(2000);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

TEST(test_a_daemon_that_never_answers_holds_a_stop_up_only_for_seconds)
{
    lab_node(lab, PRIMARY)->login_ms = NEVER_MS;
    lab_switchover(lab, OTHER, PRIMARY, CANDIDATE, SWITCHOVER);
    assert_no_login_is_refused_until(next_epoch_serves, 6000);
}

TEST(test_a_candidate_that_lags_in_the_last_moment_calls_nothing_off)
{
    lab_node(lab, PRIMARY)->login_ms = 800;
    lab_switchover(lab, OTHER, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, server_waits, 2000);
    lab_node(lab, CANDIDATE)->pg.stalled = true;
    lab->write_bytes = 1 << 20;
    for (uint32_t i = 0; !is_stopping(lab); i++) {
        assert_true(i < 1000 && server_waits(lab));
        lab_step(lab);
    }
}

TEST(test_logins_wait_after_a_crash)
{
    lab_postgres_dies(lab, PRIMARY);
    lab_until(lab, server_waits, 20);
    assert_no_login_is_refused_until(next_epoch_serves, 3000);
    lab_until(lab, nobody_waits, 100);
}

TEST(test_logins_wait_while_the_postmaster_ends_the_other_processes)
{
    lab_node(lab, PRIMARY)->pg.facts.is_crashing = true;
    lab_until(lab, server_waits, 20);
    lab_run(lab, 1000);
    assert_true(server_waits(lab) && ends_soon());
}

TEST(test_no_login_waits_for_long_for_a_primary_that_does_not_come)
{
    lab_node(lab, CANDIDATE)->pg.promote_ms = NEVER_MS;
    lab_switchover(lab, OTHER, PRIMARY, CANDIDATE, SWITCHOVER);
    lab_until(lab, is_stopping, 2000);
    lab_run(lab, HA_LOGINS_WAIT_MS - 100);
    assert_true(server_waits(lab));
    lab_until(lab, nobody_waits, 200);
    assert_false(waiting(lab).have_left);
    assert_nobody_waits_for(5000);
}

TEST(test_a_primary_without_a_majority_holds_no_login)
{
    lab_node(lab, PRIMARY)->cut = true;
    assert_nobody_waits_for(6000);
    assert_int_not_equal(lab_primary(lab), PRIMARY);
}

TEST(test_a_restart_of_the_daemon_holds_no_login)
{
    lab_daemon_dies(lab, PRIMARY);
    lab_daemon_starts(lab, PRIMARY);
    assert_nobody_waits_for(3000);
}
