/*
 * An outage of all links costs no epoch, and a lost primary is not taken for one.
 */
#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define TTL_MS  UINT64_C(2000)
#define PRIMARY 1

static struct lab *lab;

/* The primary has served for so long that three missed rounds are enough (rule 26). */
static void start(uint64_t phase_ms)
{
    lab = lab_new(3);
    lab->dynamic.sync_mode = HA_SYNC_QUORUM;
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.retry_timeout_ms = 10000;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run_long(lab, 30 * TTL_MS);
    lab_run(lab, TTL_MS + phase_ms);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

static void cut_all(uint64_t span_ms)
{
    for (uint64_t id = 1; id <= 3; id++) {
        lab_node(lab, id)->cut = true;
    }
    lab_run(lab, span_ms);
    lab_node(lab, 2)->cut = lab_node(lab, 3)->cut = false;
}

static bool is_revoked(const struct lab *self)
{
    return lab_cluster(self)->epoch > 1;
}

/* The replicas find each other first, and elect a leader. */
TEST(test_a_short_outage_of_all_links_changes_no_epoch)
{
    static const uint64_t spans_ms[][2] = {
        {500,  450},
        {1000, 200}
    };

    for (uint64_t i = 0; i < 6; i++) {
        start(i / 2 * 70);
        cut_all(spans_ms[i % 2][0]);
        lab_run(lab, spans_ms[i % 2][1]);
        assert_in_range(lab->leader, 2, 3);
        lab_node(lab, PRIMARY)->cut = false;
        lab_run(lab, 2 * TTL_MS);
        assert_false(is_revoked(lab));
        assert_int_equal(lab_primary(lab), PRIMARY);
    }
}

TEST(test_silence_counts_from_the_end_of_an_outage)
{
    start(0);
    cut_all(1000);
    assert_false(rounds_suspect(lab_node(lab, 2)->ha));
    lab_run(lab, TTL_MS / 4);
    assert_false(rounds_suspect(lab_node(lab, 2)->ha));
    lab_until(lab, is_revoked, 2 * TTL_MS);
}

TEST(test_after_an_outage_the_leader_waits_for_a_primary_that_may_be_suspended)
{
    start(0);
    lab_node(lab, PRIMARY)->pg.facts.freeze.possible = true;
    lab_run(lab, TTL_MS);
    cut_all(3000);
    lab_run(lab, 1900);
    assert_false(is_revoked(lab));
    lab_until(lab, is_revoked, 200);
}

TEST(test_a_lost_primary_is_revoked_after_three_missed_rounds)
{
    for (uint64_t phase_ms = 0; phase_ms < TTL_MS / 5; phase_ms += 70) {
        start(phase_ms);
        lab_power_off(lab, PRIMARY);
        lab_until(lab, is_revoked, TTL_MS * 3 / 10 + 50);
    }
}

TEST(test_a_long_election_is_no_outage)
{
    start(0);
    lab_node(lab, PRIMARY)->pg.facts.freeze.possible = true;
    lab_run(lab, TTL_MS);
    lab_power_off(lab, PRIMARY);
    lab->log_stalled = true;
    lab_run(lab, 3 * TTL_MS);
    lab->log_stalled = false;
    lab_until(lab, is_revoked, 50);
}

/* Each time the replicas hear each other for less than the primary has to answer. */
TEST(test_links_that_keep_failing_keep_no_lost_primary)
{
    start(0);
    lab_power_off(lab, PRIMARY);
    for (int i = 0; i < 12 && !is_revoked(lab); i++) {
        cut_all(TTL_MS / 2 + 100);
        lab_run(lab, TTL_MS / 4);
    }
    assert_true(is_revoked(lab));
}

/* In the outage the primary still leads and has its lease, so it could decide another rule. */
TEST(test_commits_still_wait_for_standbys_that_stop_streaming_in_an_outage)
{
    for (int is_outage = 0; is_outage <= 1; is_outage++) {
        start(0);
        for (uint64_t id = 2; id <= 3; id++) {
            lab_node(lab, id)->pg.gets_no_wal = true;
            lab_node(lab, id)->deaf = is_outage == 1;
        }
        lab_run(lab, TTL_MS * 7 / 10);
        assert_true(lab_node(lab, PRIMARY)->pg.facts.writable);
        assert_int_equal(lab_node(lab, PRIMARY)->pg.sync.wanted, is_outage);
    }
}
