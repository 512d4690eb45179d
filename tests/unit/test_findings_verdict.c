/* The verdict from the side of the clients, and the one choice that depends on it. */
#include "findings/alter_system.h"
#include "tests/lib/ha_lab.h"

#include <string.h>

#include "base/bytes.h"
#include "base/text.h"
#include "ha/ha_impl.h"
#include "tests/lib/found.h"

#define MB (UINT64_C(1) << 20)

static struct lab *lab;
static struct ha_view view;

static void set_up(void)
{
    lab = lab_new(3);
    lab_until(lab, lab_all_is_well, 10000);
    lab->write_bytes = 0; /* The replicas have the same WAL. */
    lab_run(lab, 2000);
}

AROUND_EACH_TEST(set_up, NULL);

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

static struct findings *reported(uint64_t id)
{
    return &lab_node(lab, id)->pg.facts.findings;
}

static void set_accepted(const char *lines)
{
    struct ha_dynamic *dynamic = &lab_node(lab, 3)->ha->dynamic;

    text_copy_cut(dynamic->accepted, sizeof dynamic->accepted, lines);
}

/* The codes of a member, and the verdict, as a replica sees them. */
static void expect(uint64_t id, const char *codes, enum verdict_level level)
{
    lab_run(lab, 1500);
    ha_view(lab_node(lab, 3)->ha, lab->now_ms, &view);
    assert_string_equal(found_codes(&view.members[id - 1].findings), codes);
    assert_int_equal(view.verdict.level, level);
}

static bool says(uint64_t id, const char *words)
{
    return strstr(view.members[id - 1].problem, words) != NULL;
}

static enum finding_level level_of(uint64_t id, enum finding_code code)
{
    struct finding one;

    assert_true(findings_find(&view.members[id - 1].findings, code, &one));
    return one.level;
}

static bool another_serves(const struct lab *all)
{
    return lab_somebody_serves(all) && lab_primary(all) != 1;
}

TEST(test_a_replica_that_does_not_find_the_last_backup_is_named)
{
    struct pg_backups *replica = &lab_node(lab, 2)->pg.facts.backups;

    lab_node(lab, 1)->pg.facts.backups.last_wall_ms = 5000000;
    replica->looked_wall_ms = 5060000; /* NFS may not have shown it yet. */
    expect(2, "", VERDICT_OK);
    replica->looked_wall_ms = 5600000;
    expect(2, "backup_repository_differs", VERDICT_WARNING);
    replica->last_wall_ms = 5000000;
    expect(2, "", VERDICT_OK);
}

static struct pg_repository *repository_of(uint64_t id, uint32_t number)
{
    return &lab_node(lab, id)->pg.facts.backups.repositories[number - 1];
}

static void add_repository(uint64_t id, uint32_t number)
{
    repository_of(id, 1)->flags = PG_REPOSITORY_EXISTS;
    *repository_of(id, number) =
        (struct pg_repository){.flags = PG_REPOSITORY_EXISTS, .last_wall_ms = 5000000};
}

TEST(test_a_replica_without_the_second_repository_comes_last)
{
    add_repository(1, 2);
    add_repository(3, 2);
    expect(2, "", VERDICT_OK); /* Its own daemon warns of that. */
    assert_int_equal(view.forecast.successor, 3);
    add_repository(2, 3);
    expect(2, "backup_repository_differs", VERDICT_WARNING);
    assert_true(says(2, "of n1 in repo2"));
    *repository_of(3, 2) = (struct pg_repository){.flags = 0};
    lab_run(lab, 1500);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 20000);
}

TEST(test_a_second_repository_that_was_away_is_not_called_another_one)
{
    add_repository(1, 2);
    add_repository(2, 2);
    repository_of(2, 2)->last_wall_ms = 4000000;
    repository_of(2, 2)->looked_wall_ms = 5600000;
    expect(2, "backup_repository_differs", VERDICT_WARNING);
    repository_of(2, 2)->flags |= PG_REPOSITORY_FAILS;
    expect(2, "", VERDICT_OK);
}

TEST(test_a_failed_restore_test_warns_until_a_later_one_passes_anywhere)
{
    around(2)->restore_test =
        (struct ha_restore_test){.failed_wall_ms = 2000, .refused_wall_ms = 4000};
    findings_add(&around(2)->findings, FINDING_BACKUP_TEST_FAILED, "then", "cause", "error");
    findings_add(&around(2)->findings, FINDING_BACKUP_TEST_REFUSED, "then", "cause", "error");
    around(1)->restore_test.passed_wall_ms = 1000;
    expect(2, "backup_test_failed backup_test_refused", VERDICT_WARNING);
    around(1)->restore_test.passed_wall_ms = 3000;
    expect(2, "backup_test_refused", VERDICT_OK);
    around(1)->restore_test.passed_wall_ms = 5000;
    expect(2, "", VERDICT_OK);
}

TEST(test_a_missing_or_other_vip_is_named)
{
    set_vip(1, "10.0.0.5, 10.0.0.6");
    expect(2, "", VERDICT_OK); /* The replicas are of an older version. */
    set_vip(2, "10.0.0.6, 10.0.0.5");
    expect(2, "", VERDICT_OK);
    assert_int_equal(view.forecast.successor, 2);
    set_vip(2, "10.0.0.6, 10.0.0.50");
    expect(2, "vip_differs", VERDICT_WARNING);
    assert_true(says(2, "no machine has that address after a failover to it"));
    assert_int_equal(view.forecast.successor, 3);
    set_vip(3, "");
    expect(3, "vip_differs", VERDICT_WARNING);
    assert_true(says(3, "it has no vip, but n1 has vip 10.0.0.5, 10.0.0.6"));
    assert_true(view.verdict.successor_is_flawed);
    assert_non_null(strstr(view.forecast.text, "But clients may then be refused"));
    set_vip(1, "");
    expect(1, "vip_differs", VERDICT_WRONG);
    assert_true(says(1, "no machine has that address now"));
}

TEST(test_another_site_and_a_replica_that_never_leads_need_no_vip)
{
    set_vip(1, "10.0.0.5");
    set_vip(2, "");
    set_vip(3, "10.9.0.5");
    lab_node(lab, 2)->ha->settings.nofailover = true;
    text_copy_cut(lab_node(lab, 3)->ha->settings.member.site, 8, "b");
    expect(2, "", VERDICT_OK);
}

TEST(test_a_flaw_decides_among_equals)
{
    expect(2, "", VERDICT_OK);
    assert_int_equal(view.forecast.successor, 2);
    findings_add(reported(2), FINDING_LOCALE_MISSING, "");
    expect(2, "locale_missing", VERDICT_WARNING);
    assert_int_equal(view.forecast.successor, 3);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 20000);
    assert_int_equal(lab_primary(lab), 3);
}

TEST(test_more_wal_counts_more_than_a_flaw)
{
    findings_add(&around(2)->findings, FINDING_SERVER_CERTIFICATE_EXPIRED);
    lab_node(lab, 3)->pg.stalled = true;
    lab->write_bytes = 10;
    expect(2, "server_certificate_expired", VERDICT_WARNING);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 20000);
    assert_int_equal(lab_primary(lab), 2);
}

TEST(test_connections_that_are_used_up_are_named)
{
    clients(1)->uses[PG_USE_CONNECTIONS] = (struct pg_use){"app", .used = 90, .limit = 97};
    expect(1, "connections_nearly_used_up", VERDICT_WARNING);
    clients(1)->uses[PG_USE_CONNECTIONS].used = 97;
    expect(1, "connections_used_up", VERDICT_WRONG);
    assert_true(says(1, "the role \"app\" uses the most"));
    clients(2)->uses[PG_USE_CONNECTIONS] = clients(1)->uses[PG_USE_CONNECTIONS];
    clients(1)->uses[PG_USE_CONNECTIONS] = (struct pg_use){.used = 0};
    expect(2, "connections_used_up", VERDICT_WARNING);
    assert_int_equal(view.forecast.successor, 2); /* That passes. */
}

TEST(test_a_closed_port_is_named_in_the_place_of_what_follows)
{
    around(2)->ports_closed = around(3)->ports_open = bit_of(1);
    expect(1, "port_closed_to_some", VERDICT_WARNING);
    assert_true(says(1, "but n2 cannot connect to port"));
    *around(3) = *around(2);
    findings_add(reported(1), FINDING_COMMITS_WAIT, "too few standbys get WAL", "repair them");
    expect(1, "commits_wait port_closed", VERDICT_WRONG);
    assert_true(text_starts_with(view.members[0].problem, "every commit waits"));
    assert_null(strstr(view.members[0].problem, "repair"));
    *reported(1) = (struct findings){0};
    findings_add(reported(1), FINDING_CONFIRMATION_FORGED);
    expect(1, "port_closed confirmation_forged", VERDICT_WRONG);
}

TEST(test_a_replica_whose_port_is_closed_comes_last)
{
    around(1)->ports_closed = around(3)->ports_closed = bit_of(2);
    expect(2, "port_closed", VERDICT_WARNING);
    assert_true(says(2, "after a failover: open this port"));
    assert_int_equal(view.forecast.successor, 3);
}

TEST(test_commits_that_wait_for_a_paused_replica_name_it)
{
    lab_node(lab, 2)->pg.gets_no_wal = lab_node(lab, 2)->pg.facts.replay_paused = true;
    findings_add(reported(1), FINDING_COMMITS_WAIT, "too few standbys get WAL", "repair them");
    expect(1, "commits_wait paused_replica_awaited", VERDICT_WRONG);
    assert_true(says(1, "replay is paused on n2, so that replica cannot connect"));
    assert_null(strstr(view.members[0].problem, "repair"));
}

TEST(test_a_replica_without_a_library_of_the_settings_comes_last)
{
    findings_add(reported(2), FINDING_LIBRARY_REFUSED, "shared_preload_libraries", "no such file");
    expect(2, "library_refused", VERDICT_WARNING);
    assert_int_equal(view.forecast.successor, 3);
}

TEST(test_a_forgotten_slot_is_measured_by_its_disk)
{
    clients(1)->uses[PG_USE_SLOT] = (struct pg_use){"old", .used = 600 * MB};
    *around(1) = (struct ha_surroundings){.wal_size_bytes = 9000 * MB, .wal_free_bytes = 7000 * MB};
    expect(1, "", VERDICT_OK);
    around(1)->wal_free_bytes = 500 * MB;
    expect(1, "slot_forgotten", VERDICT_WARNING);
    assert_true(says(1, "slot \"old\" is inactive, and retains 600 MB"));
    *around(1) = (struct ha_surroundings){.wal_size_bytes = 5000 * MB, .wal_free_bytes = 4000 * MB};
    expect(1, "slot_forgotten", VERDICT_WARNING);
    *around(1) = (struct ha_surroundings){.wal_size_bytes = MB * MB, .wal_free_bytes = MB * MB};
    clients(1)->uses[PG_USE_SLOT].used = 10240 * MB;
    expect(1, "slot_forgotten", VERDICT_WARNING);
}

TEST(test_access_lines_are_compared_but_for_those_of_members)
{
    const char *host = lab_node(lab, 2)->ha->settings.member.pg_host;

    assert_string_not_equal(host, "");
    clients(1)->knows_access = clients(2)->knows_access = true;
    clients(1)->access[0] = (struct pg_access){.crc = 8, .host_crc = crc32c(0, host, strlen(host))};
    clients(1)->access_count = 1;
    expect(2, "", VERDICT_OK);
    clients(1)->access[0].host_crc++;
    expect(2, "hba_differs", VERDICT_WARNING);
    assert_true(says(2, "(0 here, 1 there)"));
    assert_int_equal(view.forecast.successor, 3);
}

TEST(test_one_problem_does_not_erase_another)
{
    lab_node(lab, 1)->pg.facts.fsync_off = true;
    findings_add(reported(1), FINDING_ARCHIVE_FAILS, "fails");
    expect(1, "archive_fails fsync_off", VERDICT_WARNING);
    assert_true(says(1, "archive_command fails") && says(1, "; and fsync is off"));
}

TEST(test_an_outage_is_wrong_only_on_the_primary)
{
    findings_add(reported(2), FINDING_PROCESSES_USED_UP);
    expect(2, "processes_used_up", VERDICT_WARNING);
    assert_int_equal(level_of(2, FINDING_PROCESSES_USED_UP), FINDING_WARNING);
    findings_add(reported(1), FINDING_PROCESSES_USED_UP);
    expect(1, "processes_used_up", VERDICT_WRONG);
    assert_int_equal(level_of(1, FINDING_PROCESSES_USED_UP), FINDING_WRONG);
}

TEST(test_a_note_changes_no_verdict)
{
    struct finding note;

    finding_make(&note, FINDING_FSYNC_OFF);
    note.level = FINDING_NOTE;
    findings_put(reported(1), &note);
    expect(1, "fsync_off", VERDICT_OK);
    assert_string_equal(view.members[0].problem, "");
}

TEST(test_an_accepted_finding_is_a_note_and_still_ranks)
{
    findings_add(reported(2), FINDING_LIBRARY_REFUSED, "a:b", "no such file");
    set_accepted("library_refused@n1\nlibrary_refused:a\nfsync_off\n");
    expect(2, "library_refused", VERDICT_WARNING);
    set_accepted("\nlibrary_refused@n2:a:b\n");
    expect(2, "library_refused", VERDICT_OK);
    assert_int_equal(level_of(2, FINDING_LIBRARY_REFUSED), FINDING_NOTE);
    assert_int_equal(view.forecast.successor, 3);
    set_accepted("library_refused\nlibary\n");
    expect(2, "library_refused", VERDICT_OK);
    assert_string_equal(found_codes(&view.findings), "accepted_code_unknown");
    assert_string_equal(view.problem, "");
}

TEST(test_nobody_can_accept_that_nodes_are_down)
{
    set_accepted("daemon_unreachable\nno_quorum\n");
    lab_node(lab, 2)->pg.facts.fsync_off = true;
    expect(2, "fsync_off", VERDICT_WARNING);
    lab_power_off(lab, 2);
    lab_run(lab, 6000);
    expect(2, "daemon_unreachable", VERDICT_WARNING);
    assert_int_equal(level_of(2, FINDING_DAEMON_UNREACHABLE), FINDING_WRONG);
    lab_power_off(lab, 1);
    lab_run(lab, 20000);
    expect(1, "daemon_unreachable", VERDICT_WRONG);
    assert_string_equal(found_text(&view.findings), view.problem);
    assert_string_not_equal(view.problem, "");
}

TEST(test_a_full_list_does_not_change_the_rank)
{
    findings_add(reported(2), FINDING_LIBRARY_REFUSED, "shared_preload_libraries", "no such file");
    for (uint32_t i = 0; i < 100; i++) {
        findings_add(reported(2), FINDING_SLOT_NOT_MADE + i % 10, finding_number(i), "why");
    }
    lab_run(lab, 1500);
    ha_view(lab_node(lab, 3)->ha, lab->now_ms, &view);
    assert_false(findings_find(&view.members[1].findings, FINDING_LIBRARY_REFUSED, NULL));
    assert_true(findings_left_out(&view.members[1].findings) > 60);
    assert_int_equal(view.forecast.successor, 3);
}

TEST(test_a_detail_stays_on_its_node)
{
    struct finding one;

    finding_make(&one, FINDING_ARCHIVE_FAILS, "fails");
    text_copy_cut(one.detail, sizeof one.detail, "secret");
    findings_put(reported(2), &one);
    findings_put(reported(3), &one);
    expect(2, "archive_fails", VERDICT_WARNING);
    assert_null(strstr(view.members[1].status.findings.records, "secret"));
    assert_non_null(strstr(view.members[2].findings.records, "secret"));
    assert_false(says(3, "secret"));
}

TEST(test_a_replica_that_is_down_is_wrong_but_not_urgent)
{
    findings_add(reported(1), FINDING_LOCALE_MISSING, "");
    lab_power_off(lab, 2);
    lab_run(lab, 6000);
    expect(2, "daemon_unreachable", VERDICT_WRONG);
    assert_true(findings_have_trait(&view.members[0].findings, FINDING_URGENT));
    assert_false(findings_have_trait(&view.members[1].findings, FINDING_URGENT));
}

TEST(test_crashes_on_several_nodes_are_one_loop)
{
    clients(1)->crash_ms[0] = clients(2)->crash_ms[0] = lab->now_ms;
    expect(1, "", VERDICT_OK);
    clients(3)->crash_ms[0] = lab->now_ms;
    expect(1, "crash_loop", VERDICT_WARNING);
    lab_run(lab, 300000);
    expect(1, "", VERDICT_OK);
}

TEST(test_another_c_library_and_a_missing_name_are_notes)
{
    *around(1) = (struct ha_surroundings){.libc = "glibc 2.36", .tls_names = "a, b"};
    expect(2, "", VERDICT_OK); /* It is of an older version. */
    *around(2) = (struct ha_surroundings){.libc = "glibc 2.36", .tls_names = "c, b, a"};
    expect(2, "", VERDICT_OK);
    assert_false(findings_find(&view.findings, FINDING_C_LIBRARIES_DIFFER, NULL));
    *around(2) = (struct ha_surroundings){.libc = "glibc 2.41", .tls_names = "a"};
    expect(2, "tls_names_differ", VERDICT_OK);
    assert_true(findings_find(&view.findings, FINDING_C_LIBRARIES_DIFFER, NULL));
}

TEST(test_another_c_library_comes_last_among_equals)
{
    *around(1) = *around(3) = (struct ha_surroundings){.libc = "glibc 2.36"};
    expect(2, "", VERDICT_OK);
    assert_int_equal(view.forecast.successor, 2); /* An older version does not tell its library. */
    *around(2) = (struct ha_surroundings){.libc = "glibc 2.41"};
    expect(2, "", VERDICT_OK);
    assert_int_equal(view.forecast.successor, 3);
    lab_power_off(lab, 1);
    lab_until(lab, another_serves, 20000);
    assert_int_equal(lab_primary(lab), 3);
}

TEST(test_a_flaw_counts_more_than_another_c_library)
{
    *around(1) = *around(2) = (struct ha_surroundings){.libc = "glibc 2.36"};
    *around(3) = (struct ha_surroundings){.libc = "glibc 2.41"};
    findings_add(reported(2), FINDING_LOCALE_MISSING, "");
    expect(3, "", VERDICT_WARNING);
    assert_int_equal(view.forecast.successor, 3);
    assert_false(view.verdict.successor_is_flawed);
}

TEST(test_access_lines_are_not_compared_while_a_change_spreads)
{
    *clients(1) = (struct pg_clients){.knows_access = true, .access_count = 1, .access_source = 5};
    *clients(2) = (struct pg_clients){.knows_access = true, .access_source = 3};
    clients(1)->access[0].crc = 8;
    expect(2, "", VERDICT_OK);
    clients(2)->access_source = 5;
    expect(2, "hba_differs", VERDICT_WARNING);
}

/* `zone` NULL: ALTER SYSTEM has set nothing. */
static void alter(uint64_t id, const char *zone, bool has_effect)
{
    struct altered_list list;

    altered_begin(&list, clients(id)->altered, PG_ALTERED_SIZE);
    if (zone != NULL) {
        altered_add(&list, "timezone", zone, has_effect);
    }
    altered_end(&list);
}

TEST(test_alter_system_is_named_only_where_it_makes_a_difference)
{
    alter(1, "CET", true);
    expect(1, "", VERDICT_OK); /* The replicas are of an older version. */
    alter(2, "CET", false);
    expect(1, "", VERDICT_OK);
    alter(2, "EET", true);
    expect(1, "parameter_differs", VERDICT_OK);
    expect(2, "parameter_differs", VERDICT_OK);
    alter(2, NULL, false);
    expect(1, "parameter_differs", VERDICT_OK);
    expect(2, "", VERDICT_OK);
    alter(1, "CET", false);
    expect(1, "", VERDICT_OK);
    alter(1, "CET", true);
    text_copy_cut(clients(2)->own_parameters, PG_OWN_PARAMETERS_SIZE, " log_timezone ");
    expect(1, "parameter_differs", VERDICT_OK);
    text_copy_cut(clients(2)->own_parameters, PG_OWN_PARAMETERS_SIZE, " geqo timezone ");
    expect(1, "", VERDICT_OK);
}

static void alter_many(uint64_t id, const char *last)
{
    struct altered_list list;

    altered_begin(&list, clients(id)->altered, PG_ALTERED_SIZE);
    for (uint32_t i = 0; i < 200; i++) {
        altered_add(&list, finding_number(i), "on", true);
    }
    altered_add(&list, "work_mem", last, true);
    altered_end(&list);
    assert_false(text_overflowed(&list.text));
}

TEST(test_parameters_that_do_not_fit_are_compared_as_one)
{
    alter_many(1, "4MB");
    alter_many(2, "4MB");
    expect(1, "", VERDICT_OK);
    alter_many(2, "8MB");
    expect(1, "more_parameters_differ", VERDICT_OK);
}
