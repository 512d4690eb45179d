/*
 * The forecast for a whole site. Each test then cuts the power of that site, and the cluster has to
 * do what was said.
 */
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define PRIMARY 1

static struct lab *lab;

/* One letter for each node: "a" is the site dca, "A" a witness there, and "-" no site. */
static void place(const char *sites, enum ha_sync_mode mode)
{
    lab = lab_new((uint32_t)strlen(sites));
    lab->dynamic.sync_mode = mode;
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.maximum_sync_lag_bytes = UINT64_MAX;
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        struct cluster_member *member = &lab_node(lab, id)->settings.member;
        const char letter = sites[id - 1];

        lab_daemon_dies(lab, id);
        lab_node(lab, id)->settings.witness = letter >= 'A' && letter <= 'Z';
        member->witness = lab_node(lab, id)->settings.witness;
        if (letter != '-') {
            (void)snprintf(member->site, sizeof member->site, "dc%c", letter | ' ');
        }
        lab_node(lab, id)->settings.sync_priority = id == 2; /* Commits wait for n2. */
        lab_daemon_starts(lab, id);
    }
}

static void settle(void)
{
    lab_until(lab, lab_somebody_serves, 10000);
    lab_run_long(lab, 8000);
    lab->write_bytes = 0;
    lab_run(lab, 2000);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

static void start(const char *sites, enum ha_sync_mode mode)
{
    place(sites, mode);
    settle();
}

static const struct forecast *forecast_of(const char *site)
{
    static struct forecast forecast;

    forecast_for_site(lab_node(lab, PRIMARY)->ha, site, &forecast);
    return &forecast;
}

static const struct forecast_sites *all_sites(void)
{
    static struct forecast_sites sites;

    forecast_for_sites(lab_node(lab, PRIMARY)->ha, &sites);
    return &sites;
}

static void assert_comes_true(const char *site, enum forecast_state state, const char *text)
{
    const struct forecast *forecast = forecast_of(site);

    assert_string_equal(forecast->text, text);
    assert_int_equal(forecast->state, state);
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        if (lab_node(lab, id)->up && strcmp(lab_node(lab, id)->settings.member.site, site) == 0) {
            lab_power_off(lab, id);
        }
    }
    lab_run(lab, 6 * lab->dynamic.ttl_ms);
    assert_int_equal(lab_primary(lab), forecast->successor);
}

TEST(test_a_synchronous_replica_in_another_site_takes_over)
{
    start("ababC", HA_SYNC_ON);
    assert_true(forecast_of("dca")->synchronous);
    assert_false(all_sites()->sites[0].confirms_alone);
    assert_comes_true(
        "dca", FORECAST_OK, "If dca is lost now, n2 takes over, and no commit is lost.");
}

TEST(test_the_successor_is_not_the_neighbour_of_the_primary)
{
    start("aabbC", HA_SYNC_OFF);
    assert_comes_true(
        "dca", FORECAST_RISK,
        "If dca is lost now, n3 takes over. It is caught up now, but the last commits may be "
        "lost.");
}

TEST(test_nobody_takes_over_if_all_synchronous_replicas_are_lost_too)
{
    start("aabbC", HA_SYNC_ON);
    assert_true(all_sites()->sites[0].confirms_alone);
    assert_false(all_sites()->sites[1].confirms_alone);
    assert_non_null(strstr(forecast_of("dca")->help, "synchronous_cross_site"));
    assert_comes_true(
        "dca", FORECAST_NONE,
        "If dca is lost now, no node takes over: the primary and all its synchronous replicas are "
        "in that site, so n3 may be missing commits.");
}

TEST(test_in_quorum_mode_one_replica_beside_the_primary_is_too_many)
{
    start("aabbC", HA_SYNC_QUORUM);
    assert_comes_true(
        "dca", FORECAST_NONE,
        "If dca is lost now, no node takes over: the primary and enough replicas to confirm a "
        "commit are in that site, so n3 may be missing commits.");
}

TEST(test_a_site_with_most_votes_takes_the_cluster_with_it)
{
    start("aaabb", HA_SYNC_OFF);
    assert_non_null(strstr(forecast_of("dca")->help, "three sites"));
    assert_comes_true(
        "dca", FORECAST_NONE,
        "If dca is lost now, no node takes over: 2 of 5 votes are left, which is not a majority.");
    start("abb", HA_SYNC_OFF);
    assert_comes_true(
        "dcb", FORECAST_NONE,
        "If dcb is lost now, n1 stops being the primary, and no node takes over: 1 of 3 votes is "
        "left, which is not a majority.");
}

TEST(test_a_member_that_is_off_already_has_no_vote_to_give)
{
    start("aabbC", HA_SYNC_OFF);
    assert_string_equal(forecast_of("dcb")->text, "If dcb is lost now, n1 remains the primary.");
    lab_power_off(lab, 5);
    lab_run(lab, 2 * lab->dynamic.ttl_ms);
    assert_string_equal(
        forecast_of("dcc")->text,
        "No node in dcc is responding. Without them n1 remains the primary.");
    assert_non_null(strstr(forecast_of("dcb")->help, "start the nodes"));
    assert_comes_true(
        "dcb", FORECAST_NONE,
        "If dcb is lost now, n1 stops being the primary, and no node takes over: 2 of 5 votes are "
        "left, which is not a majority.");
}

TEST(test_a_primary_that_has_all_votes_needs_no_other_site)
{
    start("abb", HA_SYNC_OFF);
    (void)lab_stop(lab, "3");
    (void)lab_stop(lab, "2");
    lab_run(lab, 2 * lab->dynamic.ttl_ms);
    assert_int_equal(forecast_of("dca")->state, FORECAST_NONE);
    assert_int_equal(all_sites()->votes, 3);
    assert_int_equal(all_sites()->sites[1].votes, 2);
    assert_comes_true(
        "dcb", FORECAST_OK, "No node in dcb is responding. Without them n1 remains the primary.");
}

TEST(test_commits_wait_in_strict_mode_if_no_replica_is_left)
{
    start("abC", HA_SYNC_ON);
    assert_comes_true(
        "dcb", FORECAST_OK,
        "If dcb is lost now, n1 remains the primary. Commits then continue without a synchronous "
        "replica.");
    place("abC", HA_SYNC_ON);
    lab->dynamic.sync_strict = true;
    settle();
    assert_false(forecast_of("dcc")->commits_wait);
    assert_true(forecast_of("dca")->commits_wait);
    assert_comes_true(
        "dcb", FORECAST_RISK,
        "If dcb is lost now, n1 remains the primary. But commits then block: no remaining replica "
        "can be synchronous, and synchronous_mode_strict is on.");
}

TEST(test_in_strict_mode_a_nosync_replica_keeps_the_commits_going)
{
    place("abc", HA_SYNC_ON);
    lab->dynamic.sync_strict = true;
    lab_node(lab, 3)->ha->settings.nosync = lab_node(lab, 3)->settings.nosync = true;
    settle();
    assert_comes_true(
        "dca", FORECAST_OK, "If dca is lost now, n2 takes over, and no commit is lost.");
    lab_run(lab, 8000);
    assert_true(lab_node(lab, 2)->ha->covered_epoch == lab_node(lab, 2)->ha->cluster.epoch);
}

/* n3 streams from n2, which is lost, or which takes over. */
TEST(test_a_replica_in_a_cascade_keeps_the_commits_going)
{
    for (int i = 0; i < 4; i++) {
        const char *site = i % 2 == 0 ? "dca" : "dcb";
        uint64_t primary;

        place("abc", HA_SYNC_ON);
        lab->dynamic.sync_strict = i < 2;
        lab_daemon_dies(lab, 3);
        text_copy_cut(
            lab_node(lab, 3)->settings.replicatefrom,
            sizeof lab_node(lab, 3)->settings.replicatefrom, "n2");
        lab_node(lab, 3)->settings.sync_priority = 1;
        lab_daemon_starts(lab, 3);
        settle();
        assert_int_equal(ha_fresh_status(lab_node(lab, PRIMARY)->ha, 3)->upstream, 2);
        primary = forecast_of(site)->successor;
        assert_comes_true(
            site, FORECAST_OK,
            i % 2 == 0 ? "If dca is lost now, n2 takes over, and no commit is lost."
                       : "If dcb is lost now, n1 remains the primary.");
        lab_run(lab, 8000);
        assert_true(sync_waits_for(lab_node(lab, primary)->ha, 3));
        assert_int_equal(ha_fresh_status(lab_node(lab, primary)->ha, 3)->upstream, primary);
    }
}

TEST(test_failsafe_mode_bears_the_loss_of_witnesses)
{
    place("aaBB", HA_SYNC_OFF);
    lab->dynamic.failsafe_mode = true;
    settle();
    assert_string_equal(
        forecast_of("dca")->text,
        "If dca is lost now, no node takes over: all nodes with PostgreSQL are in that site.");
    assert_comes_true(
        "dcb", FORECAST_OK,
        "If dcb is lost now, n1 remains the primary without a majority, because failsafe_mode is "
        "on.");
}

TEST(test_a_standby_cluster_loses_no_commit)
{
    place("abc", HA_SYNC_OFF);
    lab->dynamic.standby_cluster = true;
    lab_until(lab, lab_all_follow_outside, 10000);
    lab_run_long(lab, 4000);
    assert_string_equal(
        forecast_of("dcb")->text, "If dcb is lost now, n1 remains the standby leader.");
    assert_string_equal(
        forecast_of("dca")->text,
        "If dca is lost now, n2 takes over, and fetches any missing WAL from "
        "the cluster that it follows.");
    lab_power_off(lab, PRIMARY);
    lab_run(lab, 6 * lab->dynamic.ttl_ms);
    assert_int_equal(lab_standby_leader(lab), 2);
}

TEST(test_sites_are_listed_only_if_the_members_differ)
{
    start("---", HA_SYNC_OFF);
    assert_int_equal(all_sites()->count, 0);
    start("aaa", HA_SYNC_OFF);
    assert_int_equal(all_sites()->count, 0);
    start("b-a", HA_SYNC_OFF);
    assert_int_equal(all_sites()->count, 2);
    assert_string_equal(all_sites()->sites[0].name, "dca");
    assert_int_equal(all_sites()->sites[1].forecast.voters_left, 2);
}

TEST(test_no_node_is_said_to_take_over_without_a_majority)
{
    struct forecast forecast;

    start("---", HA_SYNC_OFF);
    lab_power_off(lab, 3);
    lab_run(lab, 2 * lab->dynamic.ttl_ms);
    forecast_make(lab_node(lab, 2)->ha, &forecast);
    assert_int_equal(forecast.state, FORECAST_NONE);
    assert_non_null(strstr(forecast.candidates[0].text, "without a majority"));
    lab_power_off(lab, PRIMARY);
    lab_run(lab, 2 * lab->dynamic.ttl_ms);
    forecast_make(lab_node(lab, 2)->ha, &forecast);
    assert_int_equal(forecast.state, FORECAST_NO_PRIMARY);
    assert_non_null(strstr(forecast.candidates[1].text, "without a majority"));
}
