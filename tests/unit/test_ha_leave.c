/*
 * Daemons that are stopped in order: their release, the votes that the primary takes and returns,
 * and what people read meanwhile.
 */
#include <string.h>

#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define PRIMARY   1
#define SOON_MS   1500
#define LINGER_MS 3000

static struct lab *lab;

static void start_with(uint32_t count, enum ha_sync_mode mode, uint64_t ttl_ms)
{
    lab = lab_new(count);
    lab->dynamic.sync_mode = mode;
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.maximum_sync_lag_bytes = UINT64_MAX;
    lab->dynamic.ttl_ms = ttl_ms;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run_long(lab, 2 * ttl_ms);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

static void start(uint32_t count)
{
    start_with(count, HA_SYNC_OFF, 2000);
}

static uint64_t stop(const char *nodes)
{
    return lab_stop(lab, nodes);
}

/* A stop that costs the majority first waits for a shutdown of the others. */
static void stop_after_lingering(const char *nodes)
{
    assert_in_range(stop(nodes), LINGER_MS, LINGER_MS + SOON_MS);
}

static void assert_voters(const char *expected)
{
    char voters[LAB_NODES_MAX + 1] = "";

    for (uint64_t id = 1; id <= lab->node_count; id++) {
        if (!lab_node(lab, id)->is_learner) {
            voters[strlen(voters)] = (char)('0' + id);
        }
    }
    assert_string_equal(voters, expected);
}

static void assert_serves_on(uint64_t id)
{
    const uint64_t epoch = lab_cluster(lab)->epoch;

    lab_run_long(lab, 3 * lab->dynamic.ttl_ms);
    assert_int_equal(lab_primary(lab), id);
    assert_int_equal(lab_cluster(lab)->epoch, epoch);
}

static const struct ha_view *view_of(uint64_t id)
{
    static struct ha_view view;

    ha_view(lab_node(lab, id)->ha, lab->now_ms, &view);
    return &view;
}

TEST(test_the_first_stop_changes_nothing)
{
    start(3);
    assert_in_range(stop("3"), 0, SOON_MS);
    assert_voters("123");
    assert_serves_on(PRIMARY);
    assert_string_equal(view_of(PRIMARY)->members[0].problem, "");
}

TEST(test_the_forecast_does_not_count_on_a_voter_that_has_just_left)
{
    start(3);
    assert_int_not_equal(view_of(PRIMARY)->forecast.successor, 0);
    stop("3");
    assert_non_null(strstr(view_of(PRIMARY)->forecast.text, "no node takes over"));
}

TEST(test_the_primary_serves_alone_and_returns_the_votes)
{
    for (enum ha_sync_mode mode = HA_SYNC_OFF; mode <= HA_SYNC_QUORUM; mode++) {
        start_with(3, mode, 2000);
        stop("3");
        stop_after_lingering("2");
        assert_voters("1");
        assert_serves_on(PRIMARY);
        assert_non_null(strstr(view_of(PRIMARY)->members[0].problem, "it is running alone"));
        assert_null(strstr(view_of(PRIMARY)->members[0].problem, "fix"));
        assert_int_equal(lab_node(lab, PRIMARY)->pg.sync.wanted, 0);
        lab_daemon_starts(lab, 2);
        lab_daemon_starts(lab, 3);
        lab_until(lab, lab_all_is_well, 5000);
        assert_serves_on(PRIMARY);
        assert_voters("123");
        assert_null(strstr(view_of(PRIMARY)->members[0].problem, "it is running alone"));
    }
}

TEST(test_two_that_stop_together_are_not_both_the_first)
{
    start(3);
    stop_after_lingering("23");
    assert_voters("1");
    assert_serves_on(PRIMARY);
}

TEST(test_it_does_not_matter_why_a_voter_is_absent)
{
    start_with(3, HA_SYNC_OFF, 30000);
    lab_node(lab, 3)->cut = true;
    lab_run(lab, 3000);
    stop_after_lingering("2");
    assert_voters("1");
    assert_serves_on(PRIMARY);
}

TEST(test_all_votes_are_taken_when_a_stop_costs_the_majority)
{
    start(5);
    stop("45");
    assert_voters("12345");
    stop_after_lingering("3");
    assert_voters("1");
    assert_serves_on(PRIMARY);
    assert_non_null(
        strstr(view_of(PRIMARY)->members[0].problem, "until 3 of the 5 members are running"));
    assert_in_range(stop("2"), 0, SOON_MS);
    assert_voters("1");
    assert_serves_on(PRIMARY);
}

TEST(test_a_witness_waits_for_its_release)
{
    lab = lab_new(3);
    lab_daemon_dies(lab, 3);
    lab_node(lab, 3)->settings.witness = true;
    lab_daemon_starts(lab, 3);
    lab_until(lab, lab_somebody_serves, 10000);
    lab_run(lab, 4000);
    stop("2");
    stop_after_lingering("3");
    assert_voters("1");
    assert_serves_on(PRIMARY);
}

TEST(test_a_primary_that_hands_over_stays_until_its_successor_has_a_majority)
{
    start(3);
    stop("2");
    lab_node(lab, 3)->pg.promote_ms = 8000;
    stop("1");
    assert_voters("3");
    assert_serves_on(3);
}

TEST(test_a_voter_that_has_just_come_back_need_not_wait_for_a_long_round)
{
    start_with(3, HA_SYNC_OFF, 100000);
    stop("23");
    lab_run_long(lab, 10500); /* It misses a round. */
    lab_daemon_starts(lab, 2);
    lab_run(lab, 500);
    assert_voters("123");
    stop_after_lingering("2");
    assert_voters("1");
}

static bool second_has_a_vote(const struct lab *any)
{
    return !any->nodes[1].is_learner;
}

/* Rule 25: its lease was not given by a majority of the voters that it has now. */
TEST(test_no_vote_is_taken_before_a_new_voter_has_answered)
{
    start(3);
    stop("23");
    lab_run(lab, 1000);
    lab_node(lab, 2)->unnamed = true; /* So it answers no round. */
    lab_daemon_starts(lab, 2);
    lab_until(lab, second_has_a_vote, 1000);
    lab_node(lab, 2)->deaf = true;
    lab_node(lab, 2)->unnamed = false;
    lab_step(lab);
    lab_local(lab, 2, HA_LOCAL_LEAVE, 0);
    lab_run(lab, 1000);
    assert_true(ha_known_status(lab_node(lab, PRIMARY)->ha, 2)->awaits_release);
    assert_voters("12");
}

TEST(test_a_learner_that_leaves_gets_no_vote)
{
    start(3);
    stop("3");
    lab_local(lab, 2, HA_LOCAL_LEAVE, 0);
    lab_run(lab, LINGER_MS + 2000); /* Its daemon is slow to end. */
    assert_true(lab_node(lab, 2)->left);
    assert_voters("1");
}

TEST(test_a_node_that_is_not_released_ends_after_eight_seconds)
{
    start(3);
    lab->log_stalled = true;
    lab_step(lab);
    assert_in_range(stop("3"), LINGER_MS + 4900, LINGER_MS + 5000 + SOON_MS);
    assert_voters("123");
}

TEST(test_a_node_without_a_majority_does_not_wait)
{
    start(3);
    lab_power_off(lab, 1);
    lab_power_off(lab, 2);
    assert_in_range(stop("3"), 0, SOON_MS);
}

TEST(test_no_vote_is_taken_in_a_pause)
{
    start(3);
    lab->dynamic.pause = true;
    for (uint64_t id = 1; id <= 3; id++) {
        lab_node(lab, id)->ha->config_dirty = true;
    }
    lab_run(lab, 1000);
    assert_int_not_equal(lab_cluster(lab)->pause_index, 0);
    assert_in_range(stop("23"), 0, SOON_MS);
    assert_voters("123");
    assert_serves_on(PRIMARY);
}

TEST(test_a_member_that_is_too_old_gets_its_vote_back)
{
    start(3);
    (void)stop("2");
    (void)stop("3");
    assert_voters("1");
    for (uint64_t id = 2; id <= 3; id++) {
        lab_node(lab, id)->old_version = "0.6.0";
        lab_node(lab, id)->old_level = 7;
        lab_daemon_starts(lab, id);
    }
    lab_run(lab, 20000);
    assert_voters("123");
}

TEST(test_the_stored_level_of_a_lost_member_keeps_no_vote_from_being_taken)
{
    start(3);
    lab_node(lab, 3)->old_version = "0.1.0";
    lab_run(lab, 2000);
    lab_power_off(lab, 3);
    lab_run(lab, 10000);
    assert_int_equal(cluster_find(lab_cluster(lab), 3)->level, 0);
    (void)stop("2");
    assert_voters("1");
}

TEST(test_a_slow_primary_keeps_its_lease_while_all_nodes_stop)
{
    for (uint64_t leader = 1; leader <= 2; leader++) {
        start(3);
        lab_node(lab, PRIMARY)->pg.prepare_ms = 10000;
        lab->leader = leader;
        lab->term++;
        assert_in_range(stop("123"), 10000, 10000 + SOON_MS);
        assert_voters("123");
        assert_true(lab_node(lab, PRIMARY)->pg.facts.shut_down_cleanly);
    }
}

TEST(test_the_replicas_wait_for_the_last_primary)
{
    start(3);
    stop("23");
    assert_in_range(stop("1"), 0, SOON_MS);
    lab_daemon_starts(lab, 2);
    lab_run(lab, 10000);
    assert_non_null(strstr(view_of(2)->problem, "recover"));
    assert_false(view_of(2)->needs_failover);
    lab_daemon_starts(lab, 3);
    lab_run(lab, 10000);
    assert_int_equal(lab_primary(lab), 0);
    assert_non_null(strstr(view_of(2)->problem, "is waiting for the last primary \"n1\""));
    assert_non_null(strstr(view_of(2)->problem, "failover"));
    assert_true(view_of(2)->needs_failover);
    lab_daemon_starts(lab, PRIMARY);
    lab_until(lab, lab_all_is_well, 5000);
    assert_serves_on(PRIMARY);
    assert_voters("123");
    assert_string_equal(view_of(2)->problem, "");
}

/* A start as a standby would empty its unlogged tables. */
TEST(test_the_last_primary_starts_without_a_recovery)
{
    start_with(3, HA_SYNC_QUORUM, 2000);
    stop("23");
    stop("1");
    lab_daemon_starts(lab, PRIMARY);
    lab_daemon_starts(lab, 2);
    lab_until(lab, lab_somebody_serves, 5000);
    assert_int_equal(lab_node(lab, PRIMARY)->pg.timeline, 1);
    assert_false(lab_cluster(lab)->last.promotes);
}

TEST(test_the_last_primary_goes_before_a_replica_that_has_all_its_wal)
{
    start(3);
    lab->write_bytes = 0;
    stop("23");
    stop("1");
    lab_node(lab, 2)->pg.lsn = lab_node(lab, PRIMARY)->pg.lsn; /* As if it had fetched the rest. */
    lab_daemon_starts(lab, 2);
    lab_run(lab, 2000);
    lab_daemon_starts(lab, PRIMARY);
    lab_until(lab, lab_all_is_well, 5000);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

/* Rule 34: the replicas have more of this timeline. */
TEST(test_an_old_copy_of_the_last_primary_begins_a_new_timeline)
{
    struct lab_pg *pg;

    start(3);
    stop("23");
    stop("1");
    pg = &lab_node(lab, PRIMARY)->pg;
    pg->lsn -= 100000;
    pg->facts.wal_end.lsn = pg->facts.control_end.lsn = pg->lsn;
    lab_node(lab, PRIMARY)->settings.was_alone = true;
    lab_daemon_starts(lab, PRIMARY);
    lab_run(lab, 5000);
    assert_int_equal(lab_primary(lab), 0); /* Rule 41: only an operator chooses it. */
    lab_ask(
        lab, PRIMARY,
        &(struct command){
            .kind = COMMAND_REQUEST_SET,
            .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = 7, .to = PRIMARY},
    });
    lab_until(lab, lab_somebody_serves, 10000);
    assert_int_not_equal(pg->timeline, 1);
}

TEST(test_a_primary_that_leaves_gets_the_leadership_if_its_leader_leaves_too)
{
    start(3);
    lab_node(lab, PRIMARY)->pg.prepare_ms = 10000;
    lab_local(lab, PRIMARY, HA_LOCAL_LEAVE, 0);
    lab_run(lab, 100);
    lab->leader = 2;
    lab->term++;
    lab_run(lab, SOON_MS);
    assert_int_equal(lab->leader, 2);
    lab_local(lab, 2, HA_LOCAL_LEAVE, 0);
    lab_local(lab, 3, HA_LOCAL_LEAVE, 0);
    lab_run(lab, SOON_MS);
    assert_int_equal(lab->leader, PRIMARY);
}

/* A word is what happens to the nodes with its digits: - a stop in order, ! no power, + a start. */
static void play(const char *script)
{
    for (const char *word = script; *word != '\0'; word += strspn(word, " ")) {
        const size_t count = strcspn(word, " ") - 1;
        char nodes[LAB_NODES_MAX + 1] = "";

        memcpy(nodes, word + 1, count);
        if (*word == '-') {
            stop(nodes);
        }
        for (size_t i = 0; i < count && *word != '-'; i++) {
            (*word == '+' ? lab_power_on : lab_power_off)(lab, (uint64_t)(nodes[i] - '0'));
        }
        lab_run_long(lab, 15000);
        word += count + 1;
    }
}

/* Rules 40 to 42. */
TEST(test_who_serves_and_who_votes_after_stops_and_starts)
{
    static const struct {
        uint32_t count;
        const char *script;
        const char *serves; /* One of these; 0: nobody. */
        const char *voters;
    } cases[] = {
        {3, "-3 -1",          "2",   "2"    },
        {3, "-123 +1",        "0",   "123"  },
        {3, "-123 +12",       "1",   "123"  },
        {3, "-123 +23",       "23",  "123"  },
        {3, "-3 -12 +23",     "2",   "123"  },
        {3, "-3 -2 -1 +1",    "0",   "1"    },
        {3, "-3 -2 -1 +13",   "1",   "123"  },
        {3, "-3 -2 -1 +23",   "0",   "1"    },
        {3, "-3 -2 +2 !2 +3", "13",  "123"  },
        {3, "-123 +12 !2 +3", "13",  "123"  },
        {3, "-123 +12 !1 +3", "2",   "123"  },
        {5, "-3 -4 -5 -1",    "2",   "2"    },
        {5, "-2345 +2",       "1",   "1"    },
        {5, "-2345 +2 +3",    "1",   "12345"},
        {5, "-2345 -1 +12",   "0",   "1"    },
        {5, "-12345 +345",    "345", "12345"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        for (enum ha_sync_mode mode = HA_SYNC_OFF; mode <= HA_SYNC_QUORUM; mode++) {
            start_with(cases[i].count, mode, 2000);
            play(cases[i].script);
            if (strchr(cases[i].serves, (int)('0' + lab_primary(lab))) == NULL) {
                fail_msg("%s, mode %d: n%d serves", cases[i].script, mode, (int)lab_primary(lab));
            }
            assert_voters(cases[i].voters);
        }
    }
}

TEST(test_those_that_are_heard_get_their_votes_before_the_absent_ones)
{
    start(5);
    stop("2345");
    lab_daemon_starts(lab, 2);
    lab_daemon_starts(lab, 3);
    for (uint32_t i = 0; i < 300; i++) {
        lab_step(lab);
        assert_int_equal(lab->leader, PRIMARY);
        assert_true(
            (lab_node(lab, 4)->is_learner && lab_node(lab, 5)->is_learner) ||
            (!lab_node(lab, 2)->is_learner && !lab_node(lab, 3)->is_learner));
    }
    assert_voters("12345");
}

TEST(test_a_node_that_wants_no_vote_gets_none_when_the_votes_return)
{
    lab = lab_new(4);
    lab_daemon_dies(lab, 4);
    lab_node(lab, 4)->settings.novote = lab_node(lab, 4)->is_learner = true;
    lab_daemon_starts(lab, 4);
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 4000);
    play("-4 -3 -2 +2");
    assert_voters("123");
}

/* Rule 41. */
TEST(test_a_shutdown_takes_no_votes_and_leaves_all_wal_on_the_replicas)
{
    for (uint64_t late_ms = 0; late_ms <= 2500; late_ms += 1250) {
        start(3);
        lab_local(lab, 2, HA_LOCAL_LEAVE, 0);
        lab_local(lab, 3, HA_LOCAL_LEAVE, 0);
        lab_run(lab, late_ms);
        stop("123");
        assert_voters("123");
        assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 0);
        assert_true(lab_newest(lab, COMMAND_REVOKE)->command.fenced);
        assert_int_equal(
            lab_newest(lab, COMMAND_REVOKE)->command.position.lsn, lab_node(lab, PRIMARY)->pg.lsn);
        assert_true(
            lab_node(lab, 2)->pg.lsn == lab_node(lab, PRIMARY)->pg.lsn ||
            lab_node(lab, 3)->pg.lsn == lab_node(lab, PRIMARY)->pg.lsn);
    }
}

TEST(test_a_primary_whose_successor_would_be_alone_waits_for_a_shutdown)
{
    start(3);
    stop("3");
    lab_local(lab, PRIMARY, HA_LOCAL_LEAVE, 0);
    lab_run(lab, LINGER_MS - 500);
    assert_true(lab_node(lab, PRIMARY)->pg.facts.writable);
    stop("12");
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 0);
    assert_voters("123");
}

TEST(test_after_a_shutdown_no_node_is_chosen_that_lacks_some_wal)
{
    start(3);
    lab->write_bytes = 1; /* So the lag alone would allow it. */
    lab_node(lab, 2)->pg.stalled = lab_node(lab, 3)->pg.stalled = true;
    play("-123 +23");
    assert_int_equal(lab_primary(lab), 0);
    play("+1");
    assert_int_equal(lab_primary(lab), PRIMARY);
}

/* Nobody waits for a release any more. */
TEST(test_a_primary_that_has_taken_some_votes_takes_the_rest)
{
    start(5);
    for (uint64_t id = 3; id <= 5; id++) {
        lab_daemon_dies(lab, id);
        lab_node(lab, id)->is_learner = true;
    }
    assert_serves_on(PRIMARY);
    assert_voters("1");
}
