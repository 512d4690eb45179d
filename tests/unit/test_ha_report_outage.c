/* What the views say in an outage: no advice without evidence, and no promise of a primary that is
 * gone. */
#include "tests/lib/ha_lab.h"

#include <string.h>

#include "ha/ha_impl.h"
#include "ha/report/view.h"

#define TTL_MS  UINT64_C(2000)
#define PRIMARY 1

static struct lab *lab;

static void set_up(void)
{
    lab = lab_new(3);
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, TTL_MS);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

AROUND_EACH_TEST(set_up, NULL);

static const struct ha_view *view_of(uint64_t id)
{
    static struct ha_view view;

    ha_view(lab_node(lab, id)->ha, lab->now_ms, &view);
    return &view;
}

static void assert_says(const char *text, const char *part)
{
    if (strstr(text, part) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", text, part);
    }
}

static void assert_advises_no_failover(const char *text)
{
    assert_null(strstr(text, "nodes that are down"));
    assert_null(strstr(text, "--candidate"));
}

/* The leader has stepped down, and no other one is elected. */
static void lose_leader(void)
{
    lab->log_stalled = true;
    lab->leader = 0;
}

TEST(test_voters_that_wait_for_their_disks_are_not_said_to_be_down)
{
    lose_leader();
    lab->term++;
    lab_run(lab, 12000);
    for (uint64_t id = 1; id <= 3; id++) {
        assert_says(view_of(id)->problem, "their disks are too slow");
        assert_advises_no_failover(view_of(id)->problem);
        assert_int_equal(view_of(id)->forecast.state, FORECAST_NONE);
        assert_says(view_of(id)->forecast.text, "because of their disks");
    }
}

TEST(test_slow_disks_are_the_cause_even_if_a_minority_is_down)
{
    lab_power_off(lab, PRIMARY);
    lose_leader();
    lab->term++;
    lab_run(lab, 12000);
    assert_says(view_of(2)->problem, "their disks are too slow");
    assert_advises_no_failover(view_of(2)->problem);
}

TEST(test_no_cause_is_named_without_evidence)
{
    lose_leader();
    lab_run(lab, 12000);
    assert_says(view_of(2)->problem, "all nodes are running, but they have not elected a leader");
    assert_advises_no_failover(view_of(2)->problem);
    lab_power_off(lab, PRIMARY);
    lab_run(lab, 3 * TTL_MS);
    assert_says(view_of(2)->problem, "there is no quorum: start the nodes that are down");
}

TEST(test_a_primary_that_was_stopped_for_lack_of_a_quorum_has_no_forecast)
{
    const struct forecast *forecast = NULL;

    lab_power_off(lab, 2);
    lab_power_off(lab, 3);
    for (int i = 0; i < 10; i++) { /* It is frozen at first. */
        lab_run(lab, 2 * TTL_MS);
        forecast = &view_of(PRIMARY)->forecast;
        assert_int_equal(forecast->state, FORECAST_NO_PRIMARY);
        assert_says(forecast->text, "sees no primary. Writes have stopped");
        assert_says(forecast->text, "Start the nodes that are down");
    }
    assert_int_equal(lab_node(lab, PRIMARY)->pg.facts.run, PG_RUN_STOPPED);
    assert_int_equal(forecast->candidates[0].node, PRIMARY);
    assert_string_equal(forecast->candidates[0].text, "is stopped");
}

TEST(test_a_lost_primary_does_not_run_beside_its_successor)
{
    lab_power_off(lab, PRIMARY);
    lab_until(lab, lab_somebody_serves, 5 * TTL_MS);
    /* With this ttl its last status would stay fresh for 5 s. */
    lab_node(lab, 2)->ha->cluster.ttl_ms = 5000;
    assert_true(view_of(2)->members[0].heard_ago_ms < 5000);
    assert_false(view_of(2)->members[0].fresh);
    assert_true(view_of(2)->members[2].fresh);
}

TEST(test_the_old_primary_stays_visible_through_a_switchover)
{
    lab_switchover(lab, PRIMARY, PRIMARY, 2, 7);
    for (uint64_t end_ms = lab->now_ms + 2 * TTL_MS; lab->now_ms < end_ms; lab_step(lab)) {
        assert_true(view_of(3)->members[0].fresh);
    }
    assert_int_equal(lab_primary(lab), 2);
}
