/* The verdict from the side of the clients, and the one choice that depends on it. */
#include "tests/lib/ha_lab.h"

#include <string.h>

#include "base/bytes.h"
#include "base/text.h"
#include "ha/ha_impl.h"

#define MB (UINT64_C(1) << 20)

static struct lab *lab;
static struct ha_view view;

static int set_up(void **state)
{
    (void)state;
    lab = lab_new(3);
    lab_until(lab, lab_all_is_well, 10000);
    lab->write_bytes = 0; /* The replicas have the same WAL. */
    lab_run(lab, 2000);
    return 0;
}

static struct pg_clients *clients(uint64_t id)
{
    return &lab_node(lab, id)->pg.facts.clients;
}

static struct ha_surroundings *around(uint64_t id)
{
    return &lab_node(lab, id)->ha->surroundings;
}

static uint32_t bit_of(uint64_t id)
{
    const struct cluster *cluster = &lab_node(lab, 1)->ha->cluster;

    return UINT32_C(1) << (cluster_find(cluster, id) - cluster->members);
}

static void set_vip(uint64_t id, const char *vip)
{
    clients(id)->knows_vip = true;
    text_copy_cut(clients(id)->vip, PG_VIP_SIZE, vip);
}

/* As a replica sees it. `words` is NULL if the member has no problem. */
static void expect(uint64_t id, const char *words, enum verdict_level level)
{
    const char *problem = view.members[id - 1].problem;

    lab_run(lab, 1500);
    ha_view(lab_node(lab, 3)->ha, lab->now_ms, &view);
    if (words == NULL ? problem[0] != '\0' : strstr(problem, words) == NULL) {
        fail_msg("n%u has the problem \"%s\"", (unsigned)id, problem);
    }
    assert_int_equal(view.verdict.level, level);
}

static bool another_serves(const struct lab *all)
{
    return lab_somebody_serves(all) && lab_primary(all) != 1;
}

static void test_a_missing_or_other_vip_is_named(void **state)
{
    (void)state;
    set_vip(1, "10.0.0.5, 10.0.0.6");
    expect(2, NULL, VERDICT_OK); /* The replicas are of an older version. */
    set_vip(2, "10.0.0.6, 10.0.0.5");
    expect(2, NULL, VERDICT_OK);
    assert_int_equal(view.forecast.successor, 2);
    set_vip(2, "10.0.0.6, 10.0.0.50");
    expect(2, "no machine has that address after a failover to it", VERDICT_WARNING);
    assert_int_equal(view.forecast.successor, 3);
    set_vip(3, "");
    expect(3, "it has no vip, and n1 has vip 10.0.0.5, 10.0.0.6", VERDICT_WARNING);
    assert_true(view.verdict.successor_is_flawed);
    assert_non_null(strstr(view.forecast.text, "But clients may then be kept out"));
    set_vip(1, "");
    expect(1, "no machine has that address now", VERDICT_WRONG);
}

static void test_another_site_and_a_replica_that_never_leads_need_no_vip(void **state)
{
    (void)state;
    set_vip(1, "10.0.0.5");
    set_vip(2, "");
    set_vip(3, "10.9.0.5");
    lab_node(lab, 2)->ha->settings.nofailover = true;
    text_copy_cut(lab_node(lab, 3)->ha->settings.member.site, 8, "b");
    expect(2, NULL, VERDICT_OK);
}

static void test_a_flaw_decides_among_equals(void **state)
{
    (void)state;
    expect(2, NULL, VERDICT_OK);
    assert_int_equal(view.forecast.successor, 2);
    text_copy_cut(lab_node(lab, 2)->pg.facts.problems[PG_PROBLEM_LOCALE], PG_TEXT_SIZE, "locale");
    expect(2, "locale", VERDICT_WARNING);
    assert_string_equal(view.members[1].problem, "locale"); /* It is said once. */
    assert_int_equal(view.forecast.successor, 3);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 20000);
    assert_int_equal(lab_primary(lab), 3);
}

static void test_more_wal_counts_more_than_a_flaw(void **state)
{
    (void)state;
    around(2)->certificate_expired = true;
    lab_node(lab, 3)->pg.stalled = true;
    lab->write_bytes = 10;
    expect(2, "certificate of its PostgreSQL has expired", VERDICT_WARNING);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 20000);
    assert_int_equal(lab_primary(lab), 2);
}

static void test_connections_that_are_used_up_are_named(void **state)
{
    (void)state;
    clients(1)->uses[PG_USE_CONNECTIONS] = (struct pg_use){"app", .used = 90, .limit = 97};
    expect(1, "will soon be refused", VERDICT_WARNING);
    clients(1)->uses[PG_USE_CONNECTIONS].used = 97;
    expect(1, "the role \"app\" has most of them", VERDICT_WRONG);
    clients(2)->uses[PG_USE_CONNECTIONS] = clients(1)->uses[PG_USE_CONNECTIONS];
    clients(1)->uses[PG_USE_CONNECTIONS] = (struct pg_use){.used = 0};
    expect(2, "new clients are refused", VERDICT_WARNING);
    assert_int_equal(view.forecast.successor, 2); /* That passes. */
}

static void test_a_closed_port_is_named_in_the_place_of_what_follows(void **state)
{
    (void)state;
    around(2)->ports_closed = around(3)->ports_open = bit_of(1);
    expect(1, "but n2 cannot connect to port", VERDICT_WARNING);
    *around(3) = *around(2);
    text_copy_cut(
        lab_node(lab, 1)->pg.facts.progress, PG_TEXT_SIZE, "every commit waits: repair them");
    expect(1, "no other node can connect to port", VERDICT_WRONG);
    assert_true(text_starts_with(view.members[0].problem, "every commit waits"));
    assert_null(strstr(view.members[0].problem, "repair"));
    text_copy_cut(lab_node(lab, 1)->pg.facts.progress, PG_TEXT_SIZE, "commits may be lost");
    expect(1, "commits may be lost; and its PostgreSQL runs, but no other node", VERDICT_WRONG);
}

static void test_a_replica_whose_port_is_closed_comes_last(void **state)
{
    (void)state;
    around(1)->ports_closed = around(3)->ports_closed = bit_of(2);
    expect(2, "after a failover: open this port", VERDICT_WARNING);
    assert_int_equal(view.forecast.successor, 3);
}

static void test_commits_that_wait_for_a_paused_replica_name_it(void **state)
{
    (void)state;
    lab_node(lab, 2)->pg.gets_no_wal = lab_node(lab, 2)->pg.facts.replay_paused = true;
    text_copy_cut(
        lab_node(lab, 1)->pg.facts.progress, PG_TEXT_SIZE, "every commit waits: repair them");
    expect(1, "n2 cannot connect while its replay is paused", VERDICT_WRONG);
    assert_null(strstr(view.members[0].problem, "repair"));
}

static void test_a_replica_without_a_library_of_the_settings_comes_last(void **state)
{
    (void)state;
    text_copy_cut(
        lab_node(lab, 2)->pg.facts.problems[PG_PROBLEM_SETTINGS], PG_TEXT_SIZE,
        "postgresql.parameters.shared_preload_libraries: PostgreSQL says: no such file");
    expect(2, "shared_preload_libraries", VERDICT_WARNING);
    assert_int_equal(view.forecast.successor, 3);
}

static void test_a_forgotten_slot_is_measured_by_its_disk(void **state)
{
    (void)state;
    clients(1)->uses[PG_USE_SLOT] = (struct pg_use){"old", .used = 600 * MB};
    *around(1) = (struct ha_surroundings){.wal_size_bytes = 9000 * MB, .wal_free_bytes = 7000 * MB};
    expect(1, NULL, VERDICT_OK);
    around(1)->wal_free_bytes = 500 * MB;
    expect(1, "slot \"old\" has no reader, and keeps 600 MB", VERDICT_WARNING);
    *around(1) = (struct ha_surroundings){.wal_size_bytes = 5000 * MB, .wal_free_bytes = 4000 * MB};
    expect(1, "slot \"old\"", VERDICT_WARNING);
    *around(1) = (struct ha_surroundings){.wal_size_bytes = MB * MB, .wal_free_bytes = MB * MB};
    clients(1)->uses[PG_USE_SLOT].used = 10240 * MB;
    expect(1, "slot \"old\"", VERDICT_WARNING);
}

static void test_access_lines_are_compared_but_for_those_of_members(void **state)
{
    const char *host = lab_node(lab, 2)->ha->settings.member.pg_host;

    (void)state;
    assert_string_not_equal(host, "");
    clients(1)->knows_access = clients(2)->knows_access = true;
    clients(1)->access[0] = (struct pg_access){.crc = 8, .host_crc = crc32c(0, host, strlen(host))};
    clients(1)->access_count = 1;
    expect(2, NULL, VERDICT_OK);
    clients(1)->access[0].host_crc++;
    expect(2, "(0 here, 1 there)", VERDICT_WARNING);
    assert_int_equal(view.forecast.successor, 3);
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_missing_or_other_vip_is_named),
        TEST(test_another_site_and_a_replica_that_never_leads_need_no_vip),
        TEST(test_a_flaw_decides_among_equals),
        TEST(test_more_wal_counts_more_than_a_flaw),
        TEST(test_connections_that_are_used_up_are_named),
        TEST(test_a_closed_port_is_named_in_the_place_of_what_follows),
        TEST(test_a_replica_whose_port_is_closed_comes_last),
        TEST(test_commits_that_wait_for_a_paused_replica_name_it),
        TEST(test_a_replica_without_a_library_of_the_settings_comes_last),
        TEST(test_a_forgotten_slot_is_measured_by_its_disk),
        TEST(test_access_lines_are_compared_but_for_those_of_members),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
