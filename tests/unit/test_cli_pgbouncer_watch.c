#include "cli/pgbouncer/watch.h"

#include "tests/lib/test.h"

#define NEVER UINT64_MAX
#define HOUR  3600000

static const struct watch_look writes = {.way = WATCH_WAY_WRITES};
static const struct watch_look stale = {.way = WATCH_WAY_READS, .leader = WATCH_LEADER_ELSEWHERE};

/* Shows the same look each second. Returns after how long the watcher wants this act. */
static uint64_t until(
    struct watch *watch, struct watch_look look, enum watch_act act, uint64_t begin_ms)
{
    for (uint64_t span_ms = 0; span_ms < HOUR; span_ms += 1000) {
        const enum watch_act wanted = watch_step(watch, &look, begin_ms + span_ms);

        if (wanted != WATCH_LEAVE) {
            assert_int_equal(wanted, act);
            return span_ms;
        }
    }
    return NEVER;
}

static uint64_t closes_after(enum watch_way way, enum watch_leader leader, bool has_daemon)
{
    const struct watch_look look = {.way = way, .leader = leader, .has_daemon = has_daemon};
    struct watch watch = {.has_served = true};

    return until(&watch, look, WATCH_CLOSE, 0);
}

TEST(test_a_way_that_misses_the_leader_closes_the_port_after_ten_seconds)
{
    for (int has_daemon = 0; has_daemon < 2; has_daemon++) {
        assert_int_equal(closes_after(WATCH_WAY_READS, WATCH_LEADER_ELSEWHERE, has_daemon), 10000);
        assert_int_equal(
            closes_after(WATCH_WAY_CROWDED, WATCH_LEADER_ELSEWHERE, has_daemon), 10000);
        assert_int_equal(closes_after(WATCH_WAY_UNREACHED, WATCH_LEADER_THERE, has_daemon), 10000);
        assert_int_equal(closes_after(WATCH_WAY_HANGS, WATCH_LEADER_THERE, has_daemon), 10000);
        assert_int_equal(closes_after(WATCH_WAY_READS, WATCH_LEADER_THERE, has_daemon), 10000);
    }
}

TEST(test_a_node_that_is_cut_off_closes_unless_its_server_writes)
{
    assert_int_equal(closes_after(WATCH_WAY_UNREACHED, WATCH_LEADER_UNKNOWN, true), 10000);
    assert_int_equal(closes_after(WATCH_WAY_CROWDED, WATCH_LEADER_UNKNOWN, true), 10000);
    assert_int_equal(closes_after(WATCH_WAY_WRITES, WATCH_LEADER_UNKNOWN, false), NEVER);
}

TEST(test_a_cause_that_all_nodes_share_closes_nothing)
{
    for (enum watch_way way = 0; way <= WATCH_WAY_REFUSED; way++) {
        assert_int_equal(closes_after(way, WATCH_LEADER_NONE, false), NEVER);
    }
    assert_int_equal(closes_after(WATCH_WAY_CROWDED, WATCH_LEADER_THERE, false), NEVER);
    assert_int_equal(closes_after(WATCH_WAY_REFUSED, WATCH_LEADER_THERE, true), NEVER);
}

TEST(test_a_time_out_closes_nothing_while_the_leader_gives_signs_of_life)
{
    for (int signs = 0; signs < 4; signs++) {
        struct watch_look look = {
            .way = WATCH_WAY_SILENT,
            .leader = WATCH_LEADER_THERE,
            .leader_answers = (signs & 1) != 0,
            .has_traffic = (signs & 2) != 0};

        assert_int_equal(
            until(&(struct watch){.has_served = true}, look, WATCH_CLOSE, 0),
            signs == 0 ? 10000 : NEVER);
        look.leader = WATCH_LEADER_ELSEWHERE;
        assert_int_equal(until(&(struct watch){.has_served = true}, look, WATCH_CLOSE, 0), 10000);
    }
}

TEST(test_a_refused_login_closes_the_port_if_no_daemon_will_mend_it)
{
    assert_int_equal(closes_after(WATCH_WAY_REFUSED, WATCH_LEADER_THERE, false), 10000);
}

TEST(test_a_pause_closes_nothing_unless_its_end_would_not_help)
{
    assert_int_equal(closes_after(WATCH_WAY_PAUSED, WATCH_LEADER_THERE, false), NEVER);
    assert_int_equal(closes_after(WATCH_WAY_PAUSED, WATCH_LEADER_UNKNOWN, true), 10000);
    assert_int_equal(closes_after(WATCH_WAY_PAUSED, WATCH_LEADER_ELSEWHERE, true), NEVER);
    assert_int_equal(closes_after(WATCH_WAY_PAUSED, WATCH_LEADER_ELSEWHERE, false), 10000);
}

TEST(test_a_pgbouncer_that_does_not_run_is_left_alone)
{
    assert_int_equal(closes_after(WATCH_WAY_UNKNOWN, WATCH_LEADER_ELSEWHERE, false), NEVER);
}

TEST(test_in_a_standby_cluster_only_the_present_leader_counts)
{
    struct watch_look look = {
        .way = WATCH_WAY_READS, .leader = WATCH_LEADER_THERE, .is_standby_cluster = true};
    struct watch watch = {.is_closed = true};

    assert_int_equal(until(&watch, look, WATCH_OPEN, 0), 0);
    watch.is_closed = false;
    assert_int_equal(until(&watch, look, WATCH_CLOSE, 0), NEVER);
    look.leader = WATCH_LEADER_ELSEWHERE;
    assert_int_equal(until(&watch, look, WATCH_CLOSE, HOUR), 10000);
}

TEST(test_after_an_outage_the_daemon_has_the_whole_time_to_lead_on)
{
    const struct watch_look outage = {.way = WATCH_WAY_UNREACHED, .leader = WATCH_LEADER_NONE};
    struct watch watch = {.has_served = true};

    assert_int_equal(watch_step(&watch, &stale, 0), WATCH_LEAVE);
    assert_int_equal(until(&watch, outage, WATCH_CLOSE, 0), NEVER);
    assert_int_equal(until(&watch, stale, WATCH_CLOSE, HOUR), 10000);
}

TEST(test_one_good_look_begins_the_time_anew)
{
    struct watch watch = {.has_served = true};

    for (uint64_t second = 1; second < 100; second++) {
        assert_int_equal(
            watch_step(&watch, second % 10 == 0 ? &writes : &stale, second * 1000), WATCH_LEAVE);
    }
}

TEST(test_a_machine_that_stood_still_looks_again)
{
    struct watch watch = {.has_served = true};

    assert_int_equal(watch_step(&watch, &stale, 0), WATCH_LEAVE);
    assert_int_equal(watch_step(&watch, &stale, HOUR), WATCH_LEAVE);
}

TEST(test_a_stale_file_at_a_boot_closes_the_port_sooner)
{
    const struct watch_look alone = {.way = WATCH_WAY_UNREACHED, .leader = WATCH_LEADER_UNKNOWN};

    assert_int_equal(until(&(struct watch){0}, stale, WATCH_CLOSE, 0), 2000);
    assert_int_equal(until(&(struct watch){0}, alone, WATCH_CLOSE, 0), 10000);
}

TEST(test_the_port_opens_as_soon_as_the_way_serves_and_no_sooner)
{
    struct watch watch = {.is_closed = true};

    for (enum watch_way way = WATCH_WAY_READS; way <= WATCH_WAY_REFUSED; way++) {
        const struct watch_look look = {.way = way, .leader = WATCH_LEADER_THERE};

        assert_int_equal(until(&watch, look, WATCH_OPEN, 0), NEVER);
    }
    assert_int_equal(until(&watch, writes, WATCH_OPEN, 0), 0);
}

TEST(test_an_act_that_has_failed_is_repeated)
{
    struct watch watch = {.has_served = true};

    assert_int_equal(until(&watch, stale, WATCH_CLOSE, 0), 10000);
    assert_int_equal(watch_step(&watch, &stale, 11000), WATCH_CLOSE);
}
