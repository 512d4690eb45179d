/*
 * A primary whose PostgreSQL has ended: when it starts again on its node, and when a standby with
 * all WAL takes over.
 */
#include <string.h>

#include "base/text.h"
#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define TTL_MS   UINT64_C(2000)
#define START_MS 60000
#define PRIMARY  1

static struct lab *lab;

static struct pg_facts *facts_of(uint64_t id)
{
    return &lab_node(lab, id)->pg.facts;
}

static void start(bool keeps_primary, uint64_t start_ms)
{
    lab = lab_new(3);
    lab->dynamic.keeps_primary = keeps_primary;
    lab->dynamic.primary_start_timeout_ms = start_ms;
    lab->dynamic.primary_probe_timeout_ms = 1000;
    lab->write_bytes = 0;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

static void add_slot(void)
{
    text_copy_cut(facts_of(PRIMARY)->uncopied_slot, PG_NAME_SIZE, "shop");
}

static uint64_t next_primary(void)
{
    lab_run(lab, 50);
    lab_until(lab, lab_all_is_well, 10000);
    return lab_primary(lab);
}

static void assert_stays_because(const char *why)
{
    assert_int_equal(next_primary(), PRIMARY);
    assert_non_null(strstr(lab_cluster(lab)->last.reason, why));
}

TEST(test_a_standby_takes_over_if_nothing_is_lost)
{
    start(false, START_MS);
    lab_postgres_dies(lab, PRIMARY);
    assert_int_not_equal(next_primary(), PRIMARY);
}

TEST(test_a_primary_with_a_slot_of_its_own_stays_after_every_crash)
{
    start(false, START_MS);
    add_slot();
    for (int crash = 0; crash < 4; crash++) {
        lab_postgres_dies(lab, PRIMARY);
        assert_stays_because("would lose a replication slot");
        lab_run(lab, TTL_MS);
    }
}

TEST(test_it_stays_if_no_standby_has_its_copy_of_a_slot)
{
    start(false, START_MS);
    facts_of(2)->slots_unready = facts_of(3)->slots_unready = true;
    lab_run(lab, TTL_MS);
    lab_postgres_dies(lab, PRIMARY);
    assert_stays_because("would lose a replication slot");
    facts_of(3)->slots_unready = false;
    lab_run(lab, TTL_MS);
    lab_postgres_dies(lab, PRIMARY);
    assert_int_equal(next_primary(), 3);
}

TEST(test_it_stays_if_wal_waits_for_the_archive)
{
    start(false, START_MS);
    facts_of(PRIMARY)->wal_waits = true;
    lab_postgres_dies(lab, PRIMARY);
    assert_stays_because("it has WAL that is not archived yet");
}

TEST(test_only_the_setting_goes_before_primary_start_timeout)
{
    for (int keeps = 0; keeps <= 1; keeps++) {
        for (uint64_t start_ms = 0; start_ms <= START_MS; start_ms += START_MS) {
            start(keeps == 1, start_ms);
            add_slot();
            facts_of(PRIMARY)->redo_bytes = UINT64_C(1) << 40;
            lab_postgres_dies(lab, PRIMARY);
            assert_int_equal(next_primary() == PRIMARY, keeps);
        }
    }
}

TEST(test_a_stop_by_hand_moves_nothing_however_often_it_comes)
{
    start(false, START_MS);
    for (int stop = 0; stop < 6; stop++) {
        if (stop % 3 == 0) {
            lab_shut_down_by_hand(lab, PRIMARY);
        } else if (stop % 3 == 1) {
            lab_restart_by_hand(lab, PRIMARY);
        } else {
            facts_of(PRIMARY)->unfit = PG_UNFIT_SHUTTING;
        }
        assert_stays_because("it was stopped manually");
        lab_run(lab, TTL_MS);
    }
    assert_int_equal(lab_node(lab, PRIMARY)->noted[HA_NOTE_PG_DIED], 0);
}

/* The server that pg_ctl starts may have the data directory first. */
TEST(test_a_start_that_fails_after_a_stop_by_hand_moves_nothing)
{
    start(false, START_MS);
    lab_node(lab, PRIMARY)->pg.start_deaths = 1;
    lab_postgres_dies(lab, PRIMARY);
    facts_of(PRIMARY)->stopped_by_hand = true;
    assert_int_equal(next_primary(), PRIMARY);
    assert_int_equal(lab_count(lab, COMMAND_REVOKE), 2);
}

TEST(test_a_primary_that_cannot_serve_or_start_does_not_stay)
{
    start(true, START_MS);
    add_slot();
    facts_of(PRIMARY)->unfit = PG_UNFIT_SILENT;
    facts_of(PRIMARY)->unfit_since_ms = lab->now_ms;
    text_copy_cut(facts_of(PRIMARY)->why_unfit, PG_TEXT_SIZE, "a log-in does not come back");
    lab_run(lab, 2 * TTL_MS);
    assert_int_not_equal(next_primary(), PRIMARY);

    start(true, START_MS);
    lab_node(lab, PRIMARY)->pg.start_deaths = 1000;
    lab_postgres_dies(lab, PRIMARY);
    lab_run(lab, 50);
    lab_until(lab, lab_somebody_serves, 30000);
    assert_int_not_equal(lab_primary(lab), PRIMARY);
}

TEST(test_a_switchover_moves_a_primary_that_would_stay)
{
    start(true, START_MS);
    add_slot();
    lab_switchover(lab, PRIMARY, PRIMARY, 2, 7);
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(lab_primary(lab), 2);
}

static bool is_revoked(const struct lab *any)
{
    return lab_cluster(any)->phase == CLUSTER_REVOKED;
}

/* It has no more WAL than the others, and otherwise they would go first. */
TEST(test_after_a_revocation_it_goes_first_for_its_slot)
{
    for (int has_slot = 0; has_slot <= 1; has_slot++) {
        start(false, START_MS);
        if (has_slot == 1) {
            add_slot();
        }
        lab_node(lab, PRIMARY)->cut = true;
        lab_until(lab, is_revoked, TTL_MS);
        lab_postgres_dies(lab, PRIMARY);
        lab_run(lab, 50);
        lab_node(lab, PRIMARY)->cut = false;
        assert_int_equal(next_primary() == PRIMARY, has_slot);
    }
}
