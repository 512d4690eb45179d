/*
 * Which replicas take reads, and which one takes over last. The cluster is that of
 * tests/lib/ha_lab.h.
 */
#include "api/health.h"
#include "ha/ha_impl.h"
#include "ha/rules/choose.h"
#include "tests/lib/ha_lab.h"

static struct lab *lab;

static void begin(uint32_t count)
{
    lab = lab_new(count);
    lab_until(lab, lab_all_is_well, 20000);
    lab_run(lab, 2000);
    assert_int_equal(lab_primary(lab), 1);
}

static uint32_t ask(uint64_t id, const char *path, const char *allow_isolated)
{
    struct health_query query;
    struct ha_health health;

    health_query_init(&query, path);
    if (allow_isolated != NULL) {
        health_query_add(&query, "allow_isolated", allow_isolated);
    }
    ha_health(lab_node(lab, id)->ha, lab->now_ms, &health);
    return text_equal(path, "/readiness") ? health_readiness(&query, &health)
                                          : health_check(&query, &health, NULL);
}

static void expect_reads(uint64_t id, uint32_t code)
{
    assert_int_equal(ask(id, "/replica", NULL), code);
    assert_int_equal(ask(id, "/read-only", NULL), code);
}

/* --- Wrong rows. --- */

static void doubt(uint64_t id)
{
    lab_node(lab, id)->pg.facts.record.doubt = PG_DOUBT_NONE + 1;
    lab_node(lab, id)->pg.facts.record.doubt_id = 7;
    lab_run(lab, 2000);
}

static void damage(uint64_t id)
{
    findings_add(&lab_node(lab, id)->pg.facts.findings, FINDING_PAGES_DAMAGED, "shop", "");
    lab_run(lab, 2000);
}

static void accept_findings(const char *entries)
{
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        struct ha_dynamic *dynamic = &lab_node(lab, id)->ha->dynamic;

        text_copy_cut(dynamic->accepted, sizeof dynamic->accepted, entries);
    }
    lab_run(lab, 2000);
}

TEST(test_wrong_rows_end_reads_until_each_finding_is_accepted)
{
    begin(3);
    doubt(2);
    damage(2);
    expect_reads(2, 503);
    assert_int_equal(ask(2, "/async", NULL), 503);
    assert_int_equal(ask(2, "/replica", "true"), 503);
    assert_int_equal(ask(2, "/health", NULL), 200);
    expect_reads(3, 200);
    accept_findings("rows_in_doubt:7\npages_damaged@n3\n");
    expect_reads(2, 503);
    accept_findings("rows_in_doubt:7\npages_damaged@n2\n");
    expect_reads(2, 200);
}

TEST(test_a_replica_with_the_doubts_of_its_primary_takes_reads)
{
    begin(3);
    doubt(1);
    doubt(2);
    expect_reads(2, 200);
    assert_int_equal(ask(1, "/read-only", NULL), 200);
    accept_findings("rows_in_doubt@n1\n");
    expect_reads(2, 503);
}

TEST(test_wrong_rows_end_no_reads_while_a_member_cannot_tell_its_own)
{
    lab = lab_new(3);
    lab_node(lab, 3)->old_version = "0.7.0";
    lab_node(lab, 3)->old_level = CLUSTER_LEVEL_SAFE_DEFAULTS - 1;
    lab_until(lab, lab_all_is_well, 20000);
    doubt(2);
    expect_reads(2, 200);
}

static bool has_another_primary(const struct lab *any)
{
    return lab_primary(any) > 1;
}

TEST(test_a_replica_with_wrong_rows_takes_over_last)
{
    static void (*const faults[])(uint64_t) = {doubt, damage};

    for (size_t i = 0; i < ARRAY_SIZE(faults); i++) {
        begin(3);
        faults[i](2);
        lab_power_off(lab, 1);
        while (!has_another_primary(lab)) {
            assert_true(lab->now_ms < 10000000);
            expect_reads(2, 503);
            lab_step(lab);
        }
        assert_int_equal(lab_primary(lab), 3);
    }
}

TEST(test_wrong_rows_prevent_no_failover)
{
    begin(3);
    doubt(2);
    damage(3);
    lab_power_off(lab, 1);
    lab_until(lab, has_another_primary, 20000);
}

TEST(test_only_more_wal_in_a_failover_outweighs_wrong_rows)
{
    const struct choose_candidate sound = {.node = 3, .position.lsn = 100, .replays_long = true};
    struct choose_input input = {
        .moment = CHOOSE_REVOKED,
        .count = 2,
        .candidates = {{.node = 2, .position.lsn = 100, .is_suspect = true, .priority = 9}, sound},
    };

    assert_true(choose_prefers(&input, &sound, 2));
    input.candidates[0].position.lsn++;
    assert_false(choose_prefers(&input, &sound, 2));
    input.moment = CHOOSE_SERVING;
    assert_true(choose_prefers(&input, &sound, 2));

    /* A node that would serve no client is no better. */
    input.candidates[1] = (struct choose_candidate){.node = 3, .position.lsn = 101, .flawed = true};
    assert_true(choose_prefers(&input, &input.candidates[0], 3));
}

TEST(test_a_diverged_replica_takes_no_reads_even_if_it_lacks_no_wal)
{
    struct lab_node *node;

    lab = lab_new(3);
    lab->dynamic.use_pg_rewind = lab->dynamic.clone_diverged = false;
    lab_until(lab, lab_all_is_well, 20000);
    node = lab_node(lab, 3);
    lab_daemon_dies(lab, 3);
    node->pg.facts.record.forked = node->pg.facts.record.fork_has_data = true;
    lab_daemon_starts(lab, 3);
    lab_run(lab, 5000);
    assert_int_equal(ask(3, "/health", NULL), 200);
    assert_int_equal(node->ha->supply.hungry_ms, 0);
    expect_reads(3, 503);
    lab_local(lab, 3, HA_LOCAL_REINIT, 5);
    lab_run(lab, 20000);
    expect_reads(3, 200);
}

/* --- Isolation. --- */

TEST(test_an_isolated_replica_takes_reads_for_30_seconds)
{
    begin(3);
    lab_node(lab, 3)->cut = true;
    lab_run(lab, 29000);
    expect_reads(3, 200);
    lab_run(lab, 4000);
    expect_reads(3, 503);
    assert_int_equal(ask(3, "/readiness", NULL), 503);
    assert_int_equal(ask(3, "/replica", "false"), 503);
    assert_int_equal(ask(3, "/replica", "true"), 200);
    assert_int_equal(ask(3, "/read-only", "true"), 200);
    expect_reads(2, 200);

    lab_daemon_dies(lab, 3);
    lab_daemon_starts(lab, 3);
    lab_run(lab, 3000);
    expect_reads(3, 503);
    assert_int_equal(ask(3, "/replica", "true"), 200);

    lab_node(lab, 3)->cut = false;
    lab_run(lab, 5000);
    expect_reads(3, 200);
}

TEST(test_a_former_primary_in_the_same_minority_does_not_help)
{
    begin(5);
    lab_node(lab, 1)->parted = lab_node(lab, 2)->parted = 1U << 3 | 1U << 4 | 1U << 5;
    lab_run(lab, 40000);
    expect_reads(2, 503);
}

TEST(test_a_majority_without_a_primary_is_not_isolated)
{
    begin(3);
    lab_node(lab, 2)->ha->settings.nofailover = lab_node(lab, 3)->ha->settings.nofailover = true;
    lab_power_off(lab, 1);
    lab_run(lab, 40000);
    assert_int_equal(lab_primary(lab), 0);
    expect_reads(2, 200);
}

TEST(test_a_replica_that_hears_only_its_primary_is_not_isolated)
{
    begin(5);
    lab_node(lab, 2)->parted = 1U << 3 | 1U << 4 | 1U << 5;
    lab_run(lab, 40000);
    expect_reads(2, 200);
}

TEST(test_a_replica_that_gets_only_wal_is_not_isolated)
{
    begin(3);
    lab->write_bytes = 100;
    lab_node(lab, 3)->misses_statuses = true;
    lab_run(lab, 40000);
    expect_reads(3, 200);
    lab->write_bytes = 0;
    lab_run(lab, 40000);
    expect_reads(3, 503);
}

/* --- Delay. --- */

TEST(test_a_delay_implies_noloadbalance_unless_the_tag_is_false)
{
    begin(3);
    lab_node(lab, 1)->pg.facts.has_apply_delay = lab_node(lab, 2)->pg.facts.has_apply_delay = true;
    lab_run(lab, 2000);
    expect_reads(2, 503);
    assert_int_equal(ask(2, "/replica", "true"), 503);
    assert_int_equal(ask(1, "/read-only", NULL), 200);
    lab_node(lab, 2)->ha->settings.balances_if_delayed = true;
    expect_reads(2, 200);
}
