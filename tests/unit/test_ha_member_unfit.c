/*
 * A primary that lives and cannot serve: how long that is borne, and what comes then. The cluster
 * around it is that of tests/lib/ha_lab.h; what is wrong with the server, the tests say.
 */
#include "ha/ha.h"

#include <string.h>

#include "base/text.h"
#include "ha/ha_impl.h"
#include "ha/member/member.h"
#include "tests/lib/ha_lab.h"

#define TTL_MS     2000
#define PRIMARY    1
#define TIMEOUT_MS 20000 /* primary_probe_timeout */
#define START_MS   60000 /* primary_start_timeout */
#define WHY        "its files are gone"

static struct lab *lab;

static void running_with(uint32_t nodes, uint64_t timeout_ms)
{
    lab = lab_new(nodes);
    lab->dynamic.primary_probe_timeout_ms = timeout_ms;
    lab->dynamic.primary_start_timeout_ms = START_MS;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

static void running(uint32_t nodes)
{
    running_with(nodes, TIMEOUT_MS);
}

static void set_fitness(uint64_t id, enum pg_unfit unfit)
{
    struct pg_facts *facts = &lab_node(lab, id)->pg.facts;

    facts->unfit = unfit;
    facts->unfit_since_ms = unfit == PG_FIT ? 0 : lab->now_ms;
    text_copy_cut(facts->why_unfit, sizeof facts->why_unfit, unfit == PG_FIT ? "" : WHY);
}

static uint64_t epoch(void)
{
    return lab_cluster(lab)->epoch;
}

static bool another_serves(const struct lab *any)
{
    return lab_somebody_serves(any) && lab_primary(any) != PRIMARY;
}

static bool next_epoch_serves(const struct lab *any)
{
    return lab_somebody_serves(any) && lab_cluster(any)->epoch > 1;
}

static void standbys_are(bool stalled, bool silent)
{
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        if (id != PRIMARY) {
            lab_node(lab, id)->pg.stalled = stalled;
            lab_node(lab, id)->pg.upstream = silent ? 0 : lab_node(lab, id)->pg.upstream;
        }
    }
}

static const char *reason(void)
{
    return lab_cluster(lab)->last.reason;
}

TEST(test_a_primary_that_cannot_serve_gives_way_in_time)
{
    static const struct {
        enum pg_unfit unfit;
        enum pg_lost lost;
        uint64_t after_ms;
    } cases[] = {
        {PG_UNFIT_SILENT, PG_LOST_NOTHING, TIMEOUT_MS},
        {PG_UNFIT_BROKEN, PG_LOST_NOTHING, TIMEOUT_MS},
        {PG_UNFIT_BROKEN, PG_LOST_FILES,   0         }, /* Nothing is to be waited for. */
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        running(3);
        set_fitness(PRIMARY, cases[i].unfit);
        if (cases[i].lost != PG_LOST_NOTHING) {
            lab->dynamic.clone_diverged = true;
            lab_node(lab, PRIMARY)->pg.facts.data = PG_DATA_BROKEN;
            lab_node(lab, PRIMARY)->pg.facts.lost = cases[i].lost;
        }
        if (cases[i].after_ms > 0) {
            lab_run(lab, cases[i].after_ms - 100);
            assert_int_equal(lab_primary(lab), PRIMARY);
            assert_int_equal(epoch(), 1);
        }
        lab_until(lab, another_serves, 1000);
        assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 1); /* So nothing is lost. */
        assert_non_null(strstr(reason(), WHY));
        lab_until(lab, lab_all_is_well, 5000);
    }
}

TEST(test_wal_that_stands_still_is_borne_for_the_whole_time)
{
    running(3);
    set_fitness(PRIMARY, PG_UNFIT_SILENT);
    lab_node(lab, PRIMARY)->pg.facts.wal_stood_ms = TIMEOUT_MS;
    lab_run(lab, TIMEOUT_MS - 100);
    assert_int_equal(epoch(), 1);
    lab_until(lab, another_serves, 1000);
}

TEST(test_no_start_timeout_is_a_shortcut_for_a_silent_primary)
{
    static const uint64_t timeouts_ms[] = {TIMEOUT_MS, 0};

    for (size_t i = 0; i < ARRAY_SIZE(timeouts_ms); i++) {
        lab = lab_new(1);
        lab->dynamic.primary_probe_timeout_ms = timeouts_ms[i];
        lab->dynamic.primary_start_timeout_ms = 0;
        lab_until(lab, lab_all_is_well, 10000);
        set_fitness(PRIMARY, PG_UNFIT_SILENT);
        lab_run(lab, TIMEOUT_MS - 100);
        assert_int_equal(lab_node(lab, PRIMARY)->pg.facts.unfit, PG_UNFIT_SILENT);
        lab_run(lab, 5000); /* Only its end makes it fit. */
        assert_int_equal(
            lab_node(lab, PRIMARY)->pg.facts.unfit, timeouts_ms[i] == 0 ? PG_UNFIT_SILENT : PG_FIT);
    }
}

static void freeze_volume(bool is_frozen)
{
    set_fitness(PRIMARY, is_frozen ? PG_UNFIT_SILENT : PG_FIT);
    lab_node(lab, PRIMARY)->pg.facts.waits_for_disk = is_frozen;
}

TEST(test_a_disk_that_comes_back_while_the_lease_runs_costs_nothing)
{
    running(3);
    freeze_volume(true);
    lab_run(lab, TIMEOUT_MS + TTL_MS / 4);
    assert_int_equal(lab_node(lab, PRIMARY)->pg.facts.run, PG_RUN_UP);
    freeze_volume(false);
    lab_run(lab, 3 * TTL_MS);
    assert_string_equal(lab_node(lab, PRIMARY)->ha->unfit.why, "");
    assert_int_equal(lab_primary(lab), PRIMARY);
    assert_int_equal(epoch(), 1);
}

TEST(test_the_only_server_is_not_killed_while_it_waits_for_its_disk)
{
    running(1);
    freeze_volume(true);
    lab_run(lab, 2 * START_MS);
    freeze_volume(false);
    lab_run(lab, 100);
    assert_int_equal(lab_primary(lab), PRIMARY);
    assert_int_equal(epoch(), 1);
}

TEST(test_a_disk_that_does_not_come_back_costs_the_lease)
{
    running(3);
    lab_node(lab, PRIMARY)->pg.hangs = true;
    freeze_volume(true);
    lab_run(lab, TIMEOUT_MS);
    assert_int_equal(epoch(), 1);
    lab_until(lab, another_serves, 3 * TTL_MS);
}

static bool primary_serves_again(const struct lab *any)
{
    return lab_all_is_well(any) && lab_primary(any) == PRIMARY;
}

static bool nobody_is_writable(const struct lab *any)
{
    return !any->nodes[PRIMARY - 1].pg.facts.writable;
}

/* Its guard ended it, because the other nodes were away. */
TEST(test_a_primary_that_lost_its_majority_again_and_again_is_as_good_as_before)
{
    running(3);
    lab->write_bytes = 100;
    for (int i = 0; i < 4; i++) {
        lab_power_off(lab, 2);
        lab_power_off(lab, 3);
        lab_until(lab, nobody_is_writable, 2 * TTL_MS);
        lab_power_on(lab, 2);
        lab_power_on(lab, 3);
        lab_until(lab, primary_serves_again, 20000);
        assert_int_equal(lab_node(lab, PRIMARY)->ha->unfit.epoch, 0);
    }
}

TEST(test_a_primary_that_serves_again_in_time_stays)
{
    running(3);
    for (int i = 0; i < 3; i++) {
        set_fitness(PRIMARY, i == 1 ? PG_UNFIT_BROKEN : PG_UNFIT_SILENT);
        lab_run(lab, TIMEOUT_MS - 100);
        set_fitness(PRIMARY, PG_FIT);
        lab_run(lab, 100);
    }
    assert_int_equal(epoch(), 1);
}

TEST(test_it_stays_and_says_why_if_nobody_can_take_over)
{
    static const enum pg_unfit unfits[] = {PG_UNFIT_SILENT, PG_UNFIT_BROKEN};

    for (size_t i = 0; i < ARRAY_SIZE(unfits); i++) {
        running(3);
        standbys_are(true, false);
        lab_run(lab, 11000); /* Now they lack more than maximum_lag_on_failover. */
        set_fitness(PRIMARY, unfits[i]);
        lab_run(lab, START_MS - 100);
        assert_int_equal(epoch(), 1);
        assert_int_equal(lab_node(lab, PRIMARY)->pg.facts.run, PG_RUN_UP);
        assert_int_equal(lab_node(lab, PRIMARY)->noted[HA_NOTE_UNFIT], 1);
        assert_int_equal(lab_primary(lab), 0); /* A load balancer must not send clients there. */
        assert_string_equal(ha_known_status(lab_node(lab, 2)->ha, PRIMARY)->why_unfit, WHY);
        /* A new start helps one that hangs, and not one whose files are gone. */
        lab_run(lab, 5000);
        assert_int_equal(epoch(), unfits[i] == PG_UNFIT_SILENT ? 2 : 1);
        set_fitness(PRIMARY, PG_FIT);
        lab_run(lab, 100);
        assert_int_equal(lab_primary(lab), PRIMARY);
    }
}

TEST(test_a_primary_that_sends_nothing_any_more_is_replaced_all_the_same)
{
    running(3);
    standbys_are(true, true);
    set_fitness(PRIMARY, PG_UNFIT_SILENT);
    lab->write_bytes = 0;
    lab_run(lab, TIMEOUT_MS - 100);
    assert_int_equal(epoch(), 1);
    lab_until(lab, another_serves, 3 * TTL_MS);
}

TEST(test_a_server_that_cannot_be_killed_does_not_keep_the_lease)
{
    running(3);
    lab_node(lab, PRIMARY)->pg.hangs = true;
    set_fitness(PRIMARY, PG_UNFIT_SILENT);
    lab_run(lab, TIMEOUT_MS);
    lab_until(lab, another_serves, 3000 + 4 * TTL_MS);
}

TEST(test_nobody_waits_for_a_primary_whose_stop_never_ends)
{
    static const enum pg_run runs[] = {PG_RUN_STOPPING, PG_RUN_DYING};

    for (size_t i = 0; i < ARRAY_SIZE(runs); i++) {
        struct lab_pg *pg;

        running(3);
        pg = &lab_node(lab, PRIMARY)->pg;
        pg->stop_ms = 10 * START_MS;
        lab_switchover(lab, PRIMARY, PRIMARY, 2, 7);
        lab_until(lab, nobody_is_writable, 5000);
        pg->hangs = pg->outlives_fence = true;
        pg->facts.run = runs[i];
        lab_until(lab, another_serves, 40000 + 4 * TTL_MS);
        assert_int_equal(pg->facts.run, runs[i]);
    }
}

static bool second_is_promoted(const struct lab *any)
{
    return any->nodes[1].pg.action.kind == PG_ACTION_PROMOTE;
}

TEST(test_a_grantee_that_never_learns_that_it_serves_is_replaced_if_possible)
{
    for (int is_possible = 0; is_possible <= 1; is_possible++) {
        running(3);
        lab_switchover(lab, PRIMARY, PRIMARY, 2, 7);
        lab_until(lab, second_is_promoted, 5000);
        lab_node(lab, 2)->gets_no_log = true;
        lab_node(lab, 1)->pg.facts.watchdog_failed = is_possible == 0;
        lab_node(lab, 3)->pg.facts.watchdog_failed = is_possible == 0;
        lab_run(lab, 9000);
        assert_int_equal(epoch(), 2);
        assert_int_equal(lab_primary(lab), 0);
        lab_run(lab, 1000 + 3 * TTL_MS);
        assert_int_equal(lab_somebody_serves(lab), is_possible == 1);
        assert_int_equal(lab_node(lab, 2)->pg.facts.writable, is_possible == 0);
    }
}

TEST(test_a_new_primary_that_hangs_before_a_standby_streams_is_ended_in_time)
{
    for (int wrote_much = 0; wrote_much <= 1; wrote_much++) {
        running(3);
        lab_switchover(lab, PRIMARY, PRIMARY, 2, 7);
        lab_until(lab, second_is_promoted, 5000);
        lab->write_bytes = wrote_much == 1 ? lab->write_bytes : 0;
        lab_node(lab, 1)->pg.gets_no_wal = lab_node(lab, 3)->pg.gets_no_wal = true;
        lab_until(lab, another_serves, 1000);
        set_fitness(2, PG_UNFIT_SILENT);
        lab_run(lab, TIMEOUT_MS + 2 * TTL_MS);
        assert_int_equal(lab_somebody_serves(lab), wrote_much == 0);
        assert_int_equal(epoch(), wrote_much == 0 ? 3 : 2);
    }
}

TEST(test_without_a_timeout_only_a_smart_shutdown_ends_it)
{
    running_with(3, 0);
    set_fitness(PRIMARY, PG_UNFIT_BROKEN);
    lab_run(lab, 10 * TIMEOUT_MS);
    assert_int_equal(epoch(), 1);
    set_fitness(PRIMARY, PG_UNFIT_SHUTTING);
    lab_until(lab, next_epoch_serves, 1000);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

TEST(test_a_smart_shutdown_of_the_only_server_is_a_restart)
{
    running(1);
    set_fitness(PRIMARY, PG_UNFIT_SHUTTING);
    lab_until(lab, next_epoch_serves, 10000);
    assert_int_equal(lab_primary(lab), PRIMARY);
    assert_int_equal(lab_count(lab, COMMAND_HANDOVER), 1);
}

TEST(test_a_smart_shutdown_of_a_standby_is_a_restart)
{
    uint64_t old_start;

    running(3);
    old_start = lab_node(lab, 2)->pg.facts.start_id;
    set_fitness(2, PG_UNFIT_SHUTTING);
    lab_run(lab, 100);
    lab_until(lab, lab_all_is_well, 5000);
    assert_int_not_equal(lab_node(lab, 2)->pg.facts.start_id, old_start);
    assert_int_equal(epoch(), 1);
}

TEST(test_a_standby_that_cannot_serve_does_not_take_over)
{
    running(3);
    set_fitness(2, PG_UNFIT_SILENT); /* One without its files would be stopped. */
    lab_run(lab, TIMEOUT_MS + 1000);
    lab_postgres_dies(lab, PRIMARY);
    lab_until(lab, another_serves, 1000);
    assert_int_equal(lab_primary(lab), 3);
}

static bool is_revoked(const struct lab *any)
{
    return lab_cluster(any)->phase == CLUSTER_REVOKED;
}

TEST(test_a_standby_that_has_just_lost_files_does_not_take_over)
{
    running(3);
    lab_power_off(lab, PRIMARY);
    lab_until(lab, is_revoked, 2 * TTL_MS);
    set_fitness(2, PG_UNFIT_BROKEN);
    lab_until(lab, another_serves, 3 * TTL_MS);
    assert_int_equal(lab_primary(lab), 3);
}

TEST(test_a_standby_whose_volume_is_gone_replays_nothing_more)
{
    for (int is_back = 0; is_back <= 1; is_back++) {
        struct lab_pg *pg;

        running(3);
        pg = &lab_node(lab, 2)->pg;
        if (is_back == 1) { /* Nobody looks at the files again while the server runs. */
            pg->facts.data = PG_DATA_BROKEN;
            pg->facts.lost = PG_LOST_DISK;
        } else {
            set_fitness(2, PG_UNFIT_BROKEN);
        }
        lab_step(lab);
        assert_int_equal(pg->action.kind, PG_ACTION_STOP);
        assert_int_equal(pg->action.stop, PG_STOP_IMMEDIATE);
    }
}

#define WHOLE      PG_LACKS_NONE
#define NO_SCRATCH (PG_LACKS_NONE | 2)
#define NO_ORDERS  (PG_LACKS_NONE | 4)

static void running_with_lacks(uint64_t first, uint64_t second, uint64_t third)
{
    const uint64_t lacks[] = {first, second, third};

    running(3);
    for (uint64_t id = 1; id <= 3; id++) {
        lab_node(lab, id)->pg.facts.lacked_tablespaces = lacks[id - 1];
        set_fitness(id, id == PRIMARY || lacks[id - 1] <= WHOLE ? PG_FIT : PG_UNFIT_LACKING);
    }
    lab_run(lab, TTL_MS);
}

/* An upgrade may be the first to notice it, and stops nothing. */
TEST(test_a_standby_that_lacks_a_tablespace_runs_on_and_is_not_chosen)
{
    for (uint64_t lacking = 2; lacking <= 3; lacking++) {
        struct ha_health health;

        running_with_lacks(
            NO_ORDERS, lacking == 2 ? NO_ORDERS : WHOLE, lacking == 3 ? NO_ORDERS : WHOLE);
        ha_health(lab_node(lab, lacking)->ha, lab_node(lab, lacking)->ha->now_ms, &health);
        assert_true(health.running);
        assert_false(health.replica);
        lab_power_off(lab, PRIMARY);
        lab_until(lab, another_serves, 3 * TTL_MS);
        assert_int_not_equal(lab_primary(lab), lacking);
    }
}

static struct ha_health health_of(uint64_t id)
{
    struct ha_health health;

    ha_health(lab_node(lab, id)->ha, lab_node(lab, id)->ha->now_ms, &health);
    return health;
}

TEST(test_a_refusal_that_follows_the_clients_moves_the_primary_once)
{
    uint64_t next;

    running(3);
    set_fitness(PRIMARY, PG_UNFIT_REFUSING);
    lab_run(lab, TIMEOUT_MS - 100);
    assert_int_equal(epoch(), 1);
    lab_until(lab, another_serves, 1000);
    lab_until(lab, lab_all_is_well, 5000);
    next = lab_primary(lab);
    lab_node(lab, PRIMARY)->ha->unfit.epoch = 0; /* As after a reboot. */
    set_fitness(next, PG_UNFIT_REFUSING);
    lab_run(lab, 2 * TIMEOUT_MS);
    assert_int_equal(epoch(), 2);
    assert_true(health_of(next).primary);

    /* A refusal that begins an hour later is another one. */
    lab_node(lab, next)->pg.facts.unfit_since_ms = lab->now_ms + 3600000;
    lab_node(lab, next)->ha->facts.unfit_since_ms = lab->now_ms + 3600000;
    assert_true(unfit_is_known(lab_node(lab, next)->ha, lab->now_ms + 3600001 + TIMEOUT_MS));
}

TEST(test_a_standby_that_lacks_no_more_than_the_primary_takes_over)
{
    static const uint64_t primaries[] = {NO_SCRATCH, NO_SCRATCH | NO_ORDERS, 0 /* An older one. */};

    for (size_t i = 0; i < ARRAY_SIZE(primaries); i++) {
        running_with_lacks(primaries[i], NO_SCRATCH, NO_SCRATCH);
        assert_true(health_of(2).replica && health_of(3).replica);
        lab_power_off(lab, PRIMARY);
        lab_until(lab, another_serves, 3 * TTL_MS);
    }
}

TEST(test_a_primary_without_its_temporary_tablespace_gives_way_to_a_whole_standby)
{
    running_with_lacks(NO_SCRATCH, NO_SCRATCH, NO_SCRATCH);
    set_fitness(PRIMARY, PG_UNFIT_LACKING);
    lab_run(lab, 2 * TIMEOUT_MS);
    assert_int_equal(epoch(), 1);
    assert_true(health_of(PRIMARY).primary);

    running_with_lacks(NO_SCRATCH, NO_SCRATCH, WHOLE);
    set_fitness(PRIMARY, PG_UNFIT_LACKING);
    lab_run(lab, TIMEOUT_MS - 100);
    assert_int_equal(epoch(), 1);
    assert_true(health_of(PRIMARY).primary);
    lab_until(lab, another_serves, 3 * TTL_MS);
    assert_int_equal(lab_primary(lab), 3);
}

TEST(test_only_an_operator_gives_up_a_tablespace_of_the_lost_primary)
{
    const struct command failover = {
        .kind = COMMAND_REQUEST_SET,
        .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = 7, .to = 3},
    };

    running_with_lacks(NO_SCRATCH, NO_ORDERS, NO_ORDERS);
    assert_false(health_of(2).replica);
    lab_power_off(lab, PRIMARY);
    lab_run(lab, 10 * TTL_MS);
    assert_false(lab_somebody_serves(lab));
    lab_ask(lab, 2, &failover);
    lab_until(lab, another_serves, 3 * TTL_MS);
    assert_int_equal(lab_primary(lab), 3);
}

TEST(test_a_refusing_primary_keeps_its_sessions_if_no_node_is_better)
{
    for (uint32_t nodes = 1; nodes <= 3; nodes += 2) {
        running(nodes);
        for (uint64_t id = 1; id <= nodes; id++) {
            set_fitness(id, PG_UNFIT_REFUSING);
        }
        lab_run(lab, START_MS + TIMEOUT_MS);
        assert_int_equal(epoch(), 1);
        assert_true(health_of(PRIMARY).primary);
    }
}

TEST(test_refusing_standbys_take_no_reads_and_stay_candidates)
{
    uint64_t start_id;

    running(3);
    start_id = lab_node(lab, 2)->pg.facts.start_id;
    set_fitness(2, PG_UNFIT_REFUSING);
    set_fitness(3, PG_UNFIT_REFUSING);
    lab_run(lab, TIMEOUT_MS - 100);
    assert_true(health_of(2).replica);
    lab_run(lab, TIMEOUT_MS);
    assert_false(health_of(2).replica);
    assert_int_equal(lab_node(lab, 2)->pg.facts.start_id, start_id);
    lab_power_off(lab, PRIMARY);
    lab_until(lab, another_serves, 3 * TTL_MS);
}

TEST(test_standbys_without_shared_memory_restart_one_after_the_other)
{
    uint64_t start_ids[4];

    running(3);
    for (uint64_t id = 2; id <= 3; id++) {
        set_fitness(id, PG_UNFIT_REFUSING);
        lab_node(lab, id)->pg.facts.lost_shared_memory = true;
        start_ids[id] = lab_node(lab, id)->pg.facts.start_id;
    }
    for (uint64_t end_ms = lab->now_ms + 2 * TIMEOUT_MS; lab->now_ms < end_ms;) {
        lab_step(lab);
        assert_true(health_of(2).streaming || health_of(3).streaming);
    }
    for (uint64_t id = 2; id <= 3; id++) {
        assert_int_not_equal(lab_node(lab, id)->pg.facts.start_id, start_ids[id]);
        assert_true(health_of(id).replica);
    }
    assert_int_equal(epoch(), 1);
}

/* Two deaths are mended in place where a standby lacks something, the third is not. */
TEST(test_after_the_third_death_another_node_goes_first)
{
    static const struct {
        uint64_t between_ms;
        bool gives_way;
    } cases[] = {
        {10000,  true },
        {200000, false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        running(3);
        for (int death = 1; death <= 3; death++) {
            lab_until(lab, lab_all_is_well, 10000);
            lab_run(lab, cases[i].between_ms);
            assert_int_equal(lab_primary(lab), PRIMARY);
            standbys_are(true, false);
            lab_run(lab, 500);
            lab_postgres_dies(lab, PRIMARY);
            lab_run(lab, 50);
            lab_until(lab, lab_somebody_serves, 4 * TTL_MS);
            standbys_are(false, false);
        }
        assert_int_equal(lab_primary(lab) != PRIMARY, cases[i].gives_way);
    }
}

TEST(test_what_holds_up_a_switchover_keeps_no_unfit_primary_in_its_place)
{
    for (int refused = 0; refused <= 1; refused++) {
        running(3);
        for (uint64_t id = 2; id <= 3; id++) {
            lab_node(lab, id)->pg.facts.slots_unready = true;
            lab_node(lab, id)->pg.facts.stream_refused = refused == 1;
        }
        set_fitness(PRIMARY, PG_UNFIT_BROKEN);
        lab_until(lab, another_serves, TIMEOUT_MS + 3 * TTL_MS);
    }
}

/* Somebody ran the new files by hand, and they are stopped again (seed 3921274). */
TEST(test_a_server_that_was_unfit_before_the_first_grant_gets_it)
{
    struct ha *ha;

    lab = lab_new(3);
    lab_step(lab);
    ha = lab_node(lab, PRIMARY)->ha;
    text_copy_cut(ha->unfit.why, sizeof ha->unfit.why, WHY);
    lab_until(lab, lab_all_is_well, 10000);
}
