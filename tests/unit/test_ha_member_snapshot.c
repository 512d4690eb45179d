/*
 * Rule 45: when a former primary may go on. The cluster is that of tests/lib/ha_lab.h.
 */
#include <string.h>

#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define PAGE_LSN (UINT64_C(1) << 30)

static struct lab *lab;

/* Returns the primary. All nodes have its WAL, which ends at `lsn`. */
static struct lab_node *begin(uint64_t lsn)
{
    struct lab_node *primary;

    lab = lab_new(3);
    lab->dynamic.clone_diverged = false;
    lab->write_bytes = 0;
    lab_until(lab, lab_all_is_well, 20000);
    primary = lab_node(lab, lab_primary(lab));
    primary->pg.lsn = lsn;
    lab_run(lab, 2000);
    return primary;
}

static void replace(struct lab_node *old, uint64_t lost_bytes)
{
    old->pg.lsn -= lost_bytes;
    lab_power_off(lab, old->id);
    lab_until(lab, lab_all_is_well, 20000);
    lab_power_on(lab, old->id);
    lab_run(lab, 5000);
}

static bool offers_reads(const struct lab_node *node)
{
    struct ha_health health;

    ha_health(node->ha, lab->now_ms, &health);
    return health.replica;
}

TEST(test_a_writer_that_ends_before_its_successor_waits_for_reinit)
{
    struct lab_node *old = begin(PAGE_LSN + 400);

    old->pg.comparison = PG_RESULT_REFUSED;
    replace(old, 200);
    assert_int_equal(old->pg.facts.run, PG_RUN_STOPPED);
    assert_non_null(strstr(old->ha->why_failed, "it has less WAL than it had"));
    assert_null(strstr(old->ha->why_failed, "diverged"));
    lab_local(lab, old->id, HA_LOCAL_REINIT, 1);
    lab_until(lab, lab_all_is_well, 20000);
}

TEST(test_half_a_record_on_the_successor_costs_no_clone)
{
    struct lab_node *old = begin(PAGE_LSN);

    replace(old, 200);
    assert_true(lab_all_is_well(lab));
    assert_int_equal(old->pg.compare_count, 1);
    assert_int_equal(old->pg.clone_count, 0);
}

TEST(test_a_writer_waits_for_an_answer_and_follows_if_the_wal_is_gone)
{
    struct lab_node *old = begin(PAGE_LSN + 400);

    old->pg.comparison = PG_RESULT_FAILED;
    replace(old, 0);
    assert_int_equal(old->pg.facts.run, PG_RUN_STOPPED);
    old->pg.comparison = PG_RESULT_REFUSED;
    lab_until(lab, lab_all_is_well, 20000);
    assert_int_equal(old->pg.clone_count, 0);
}

static void crash_with_most_wal(struct lab_node *old, enum pg_result comparison)
{
    old->pg.comparison = comparison;
    old->pg.lsn += 200;
    lab_postgres_dies(lab, old->id);
    lab_run(lab, 15000);
    assert_int_equal(old->pg.compare_count, 1);
}

TEST(test_a_writer_with_more_but_other_wal_does_not_go_on)
{
    struct lab_node *old = begin(PAGE_LSN + 400);

    crash_with_most_wal(old, PG_RESULT_DIVERGED);
    assert_true(lab_somebody_serves(lab));
    assert_int_not_equal(lab_primary(lab), old->id);
    assert_int_equal(old->pg.facts.run, PG_RUN_STOPPED);
}

TEST(test_a_replica_that_does_not_answer_keeps_no_primary_down)
{
    struct lab_node *old = begin(PAGE_LSN + 400);

    crash_with_most_wal(old, PG_RESULT_FAILED);
    assert_int_equal(lab_primary(lab), old->id);
}

TEST(test_without_another_candidate_only_an_operator_promotes_it)
{
    struct lab_node *old = begin(PAGE_LSN + 400);
    uint64_t successor;
    uint32_t grants;

    old->pg.comparison = PG_RESULT_DIVERGED;
    replace(old, 0);
    assert_non_null(strstr(old->ha->why_failed, "its WAL diverged"));
    successor = lab_primary(lab);
    lab_node(lab, 1 + 2 + 3 - old->id - successor)->pg.facts.watchdog_failed = true;
    grants = lab_count(lab, COMMAND_GRANT);
    lab_power_off(lab, successor);
    lab_run(lab, 20000);
    assert_int_equal(lab_count(lab, COMMAND_GRANT), grants);
    assert_int_equal(old->pg.facts.run, PG_RUN_UP);
    assert_false(offers_reads(old));
    lab_ask(
        lab, old->id,
        &(struct command){
            .kind = COMMAND_REQUEST_SET,
            .request = {.id = 1, .kind = CLUSTER_REQUEST_FAILOVER, .to = old->id}
    });
    lab_until(lab, lab_somebody_serves, 20000);
    assert_int_equal(lab_primary(lab), old->id);
}

/* It comes back with `more_bytes` of WAL, when its successor is lost and no node can take over. */
static bool offers_reads_without_successor(bool hands_over, uint64_t more_bytes)
{
    struct lab_node *old = begin(PAGE_LSN + 400);
    uint64_t successor;

    if (hands_over) {
        (void)lab_stop(lab, (const char[]){(char)('0' + old->id), '\0'});
    }
    lab_power_off(lab, old->id);
    lab_until(lab, lab_all_is_well, 20000);
    successor = lab_primary(lab);
    lab_node(lab, successor)->pg.lsn += PAGE_LSN;
    lab_node(lab, 1 + 2 + 3 - old->id - successor)->pg.facts.watchdog_failed = true;
    lab_run(lab, 5000);
    lab_power_off(lab, successor);
    old->pg.lsn += more_bytes;
    old->pg.facts.wal_end.lsn = old->pg.lsn;
    old->pg.comparison = PG_RESULT_FAILED;
    lab_power_on(lab, old->id);
    lab_run(lab, 20000);
    assert_false(lab_somebody_serves(lab));
    assert_int_equal(old->pg.facts.run, PG_RUN_UP);
    return offers_reads(old);
}

TEST(test_only_wal_that_ends_at_the_handover_is_read_without_a_comparison)
{
    assert_false(offers_reads_without_successor(false, 0));
    assert_false(offers_reads_without_successor(true, 200));
    assert_true(offers_reads_without_successor(true, 0));
}
