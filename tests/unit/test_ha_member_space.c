/* A replica whose disk is full is cloned in place of its files, and each guard against that. */
#include <string.h>

#include "ha/ha_impl.h"
#include "ha/member/member.h"
#include "tests/lib/found.h"
#include "tests/lib/ha_lab.h"

#define MB        (UINT64_C(1) << 20)
#define MINUTE_MS UINT64_C(60000)
#define PRIMARY   1

static struct lab *lab;

static struct lab_pg *pg(uint64_t id)
{
    return &lab_node(lab, id)->pg;
}

static struct pg_facts *facts(uint64_t id)
{
    return &pg(id)->facts;
}

static void settle(void)
{
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 6000);
    lab->write_bytes = 0;
    lab_run(lab, 1000);
    assert_int_equal(lab_primary(lab), PRIMARY);
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        pg(id)->clone_count = 0;
    }
    facts(PRIMARY)->space.size.data_bytes = 1000 * MB;
}

static void begin(uint32_t count)
{
    lab = lab_new(count);
    settle();
}

static void set_up(void)
{
    begin(3);
}

AROUND_EACH_TEST(set_up, NULL);

/* Its WAL receiver fails, and the server runs on. The primary's data just fit. */
static void fill(uint64_t id)
{
    pg(id)->gets_no_wal = true;
    facts(id)->space = (struct pg_space){
        .is_full = true,
        .is_low = true,
        .room = {1100 * MB, UINT64_MAX, .has_tablespace_beside_data = true},
    };
}

static void make_room(uint64_t id)
{
    pg(id)->gets_no_wal = pg(id)->machine_at_fault = false;
    facts(id)->space = (struct pg_space){.is_full = false};
}

static uint32_t clones(uint64_t id)
{
    return pg(id)->clone_count;
}

/* A clone frees the space. At each moment the cluster has two nodes with their files. */
static void live(uint64_t span_ms)
{
    for (uint64_t passed_ms = 0; passed_ms < span_ms; passed_ms += 100) {
        uint32_t cloning = 0;

        lab_run_long(lab, 100);
        for (uint64_t id = 1; id <= lab->node_count; id++) {
            if (pg(id)->action.kind == PG_ACTION_CLONE) {
                assert_true(pg(id)->action.has_spare_copies);
                cloning++;
            } else if (clones(id) > 0 && facts(id)->space.is_full) {
                make_room(id);
            }
        }
        assert_in_range(cloning, 0, 1);
    }
}

static void assert_kept(uint64_t id, const char *words)
{
    struct ha_view view;
    struct finding one;

    live(7 * MINUTE_MS);
    assert_int_equal(clones(id), 0);
    ha_view(lab_node(lab, id)->ha, lab->now_ms, &view);
    assert_true(findings_find(&view.members[id - 1].findings, FINDING_CLONE_HELD_BACK, &one));
    assert_non_null(strstr(one.text, words));
}

static void assert_cloned_soon(uint64_t id)
{
    live(MINUTE_MS);
    assert_int_equal(clones(id), 1);
}

TEST(test_it_is_cloned_after_five_minutes)
{
    fill(2);
    live(5 * MINUTE_MS - 1000);
    assert_int_equal(clones(2), 0);
    assert_cloned_soon(2);
    assert_true(lab_all_is_well(lab));
}

TEST(test_so_is_one_whose_replay_dies)
{
    fill(2);
    pg(2)->machine_at_fault = true;
    lab_postgres_dies(lab, 2);
    live(5 * MINUTE_MS - 1000);
    assert_int_equal(clones(2), 0);
    assert_cloned_soon(2);
}

TEST(test_two_with_the_same_wal_go_one_after_the_other)
{
    fill(2);
    fill(3);
    live(6 * MINUTE_MS);
    assert_int_equal(clones(2) + clones(3), 2);
    assert_true(lab_all_is_well(lab));
}

static void fill_with_less_wal_first(uint64_t laggard, uint64_t other)
{
    fill(laggard);
    lab->write_bytes = 100;
    lab_run(lab, 1000);
    fill(other);
    lab_run(lab, 1000);
    lab->write_bytes = 0;
}

TEST(test_the_one_with_more_wal_waits_for_the_other)
{
    fill_with_less_wal_first(3, 2);
    facts(3)->has_apply_delay = true;
    assert_kept(2, "fewer than two other nodes");
    live(4 * MINUTE_MS); /* But not for ever. */
    assert_int_equal(clones(2), 1);
    assert_int_equal(clones(3), 0);
}

TEST(test_it_waits_for_ever_while_synchronous_commits_count_on_it)
{
    lab = lab_new(3);
    lab->dynamic.sync_mode = HA_SYNC_QUORUM;
    lab->dynamic.sync_strict = true;
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.maximum_sync_lag_bytes = UINT64_MAX;
    settle();
    fill_with_less_wal_first(3, 2);
    facts(3)->has_apply_delay = true;
    live(5 * MINUTE_MS);
    assert_true(sync_counts_on_data(lab_node(lab, 2)->ha));
    assert_kept(2, "fewer than two other nodes");
}

TEST(test_the_data_must_fit_with_a_tenth_to_spare)
{
    fill(2);
    facts(PRIMARY)->space.size.data_bytes += MB;
    assert_kept(2, "would not fit");
    facts(PRIMARY)->space.size.data_bytes -= MB; /* The DROP, long after. */
    assert_cloned_soon(2);
}

TEST(test_the_size_must_be_known)
{
    fill(2);
    facts(PRIMARY)->space.size.data_bytes = 0;
    assert_kept(2, "has not reported the size");
}

TEST(test_tablespaces_must_fit_too)
{
    fill(2);
    facts(PRIMARY)->space.size.tablespace_bytes = 100 * MB;
    assert_kept(2, "would not fit");
    facts(2)->space.room = (struct pg_clone_room){1100 * MB, .tablespace_bytes = 109 * MB};
    assert_kept(2, "would not fit");
    facts(2)->space.room.tablespace_bytes = 110 * MB;
    assert_cloned_soon(2);
}

TEST(test_a_cluster_of_two_keeps_its_files)
{
    begin(2);
    fill(2);
    assert_kept(2, "fewer than two other nodes");
}

TEST(test_a_node_that_is_off_is_no_copy)
{
    fill(2);
    fill(3);
    live(MINUTE_MS);
    lab_power_off(lab, 3);
    assert_kept(2, "fewer than two other nodes");
}

static void damage_pages(uint64_t id)
{
    findings_add(&facts(id)->findings, FINDING_PAGES_DAMAGED, "shop", "");
}

TEST(test_a_replica_with_damaged_pages_is_no_copy)
{
    fill(2);
    damage_pages(3);
    assert_kept(2, "fewer than two other nodes");
}

TEST(test_nor_is_a_full_one)
{
    fill(2);
    fill(3);
    facts(3)->has_apply_delay = true;
    damage_pages(3);
    assert_kept(2, "fewer than two other nodes");
}

TEST(test_nor_is_a_full_one_whose_files_end_its_server)
{
    fill(2);
    fill(3);
    facts(3)->has_apply_delay = facts(3)->files_at_fault = true;
    assert_kept(2, "fewer than two other nodes");
}

TEST(test_a_damaged_primary_is_not_cloned_even_with_two_other_copies)
{
    begin(4);
    fill(2);
    damage_pages(PRIMARY);
    assert_kept(2, "no primary with undamaged data");
}

TEST(test_a_delayed_replica_is_kept)
{
    fill(2);
    facts(2)->has_apply_delay = true;
    assert_kept(2, "delayed");
    facts(2)->has_apply_delay = false; /* A new daemon, whose server does not start. */
    facts(2)->space.files_have_delay = true;
    assert_kept(2, "delayed");
}

TEST(test_a_replay_that_is_paused_or_waits_for_a_query_is_kept)
{
    fill(2);
    facts(2)->replay_paused = true;
    assert_kept(2, "is paused, or blocked");
    facts(2)->replay_paused = false;
    facts(2)->replay_conflicts = true;
    assert_kept(2, "is paused, or blocked");
}

TEST(test_a_former_primary_is_kept)
{
    begin(4);
    lab_power_off(lab, PRIMARY);
    lab_run(lab, 10000);
    facts(lab_primary(lab))->space.size.data_bytes = 1000 * MB;
    lab_power_on(lab, PRIMARY);
    fill(PRIMARY);
    pg(PRIMARY)->start_deaths = UINT32_MAX;
    assert_kept(PRIMARY, "commits that the primary is missing");
}

/* Replica 2 has missed the change of the primary. The other nodes are copies enough. */
static void fill_and_replace_primary(void)
{
    begin(4);
    fill(2);
    lab->write_bytes = 100;
    lab_run(lab, 1000);
    lab->write_bytes = 0;
    lab_run(lab, 1000);
    lab_switchover(lab, PRIMARY, PRIMARY, 3, 1);
    lab_run(lab, 15000);
    assert_int_equal(lab_primary(lab), 3);
    assert_true(pg(2)->timeline < pg(3)->timeline);
    facts(3)->space.size.data_bytes = 1000 * MB;
}

TEST(test_one_that_has_not_reached_the_new_timeline_is_cloned)
{
    fill_and_replace_primary();
    pg(2)->stop_ms = 3000;
    live(5 * MINUTE_MS);
    assert_int_equal(clones(2), 1);
}

TEST(test_but_not_if_its_files_show_wal_behind_the_fork)
{
    fill_and_replace_primary();
    for (int i = 0; i < 40000 && pg(2)->action.kind != PG_ACTION_STOP; i++) {
        lab_step(lab);
    }
    assert_int_equal(pg(2)->action.kind, PG_ACTION_STOP);
    pg(2)->lsn = pg(3)->lsn + MB;
    lab_node(lab, 2)->ha->dynamic.use_pg_rewind = lab_node(lab, 2)->ha->dynamic.clone_diverged =
        false;
    assert_kept(2, "commits that the primary is missing");
}

static void set_everywhere(bool pause, bool clones_without_wal)
{
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        lab_node(lab, id)->ha->dynamic.pause = pause;
        lab_node(lab, id)->ha->dynamic.clone_without_wal = clones_without_wal;
    }
}

TEST(test_nothing_is_cloned_in_a_pause_or_against_the_setting)
{
    fill(2);
    set_everywhere(true, true);
    assert_kept(2, "the cluster is paused");
    set_everywhere(false, false);
    assert_kept(2, "remove_data_directory_on_missing_wal");
}

TEST(test_a_full_replica_that_keeps_up_is_left_alone)
{
    fill(2);
    live(4 * MINUTE_MS);
    pg(2)->gets_no_wal = false; /* It reuses segments. */
    live(3 * MINUTE_MS);
    assert_false(lab_node(lab, PRIMARY)->ha->slots.wants_size);
    pg(2)->gets_no_wal = true;
    live(4 * MINUTE_MS);
    assert_int_equal(clones(2), 0);
}

TEST(test_progress_begins_the_five_minutes_again)
{
    pg(PRIMARY)->lsn += 100 * MB;
    fill(2);
    live(4 * MINUTE_MS);
    pg(2)->lsn += 16 * MB;
    live(4 * MINUTE_MS);
    assert_int_equal(clones(2), 0);
    live(MINUTE_MS);
    assert_cloned_soon(2);
}

TEST(test_a_replay_that_is_at_work_is_not_stuck)
{
    fill(2);
    pg(2)->unreplayed_bytes = 1000;
    live(7 * MINUTE_MS);
    assert_int_equal(clones(2), 0);
}

TEST(test_a_start_that_is_at_work_is_not_ended)
{
    fill(2);
    live(MINUTE_MS);
    pg(2)->needs_wal = pg(2)->stalled = true;
    lab_postgres_dies(lab, 2);
    live(6 * MINUTE_MS);
    assert_int_equal(facts(2)->run, PG_RUN_STARTING);
    assert_int_equal(clones(2), 0);
}

TEST(test_a_volume_that_was_enlarged_needs_no_clone)
{
    fill(2);
    live(4 * MINUTE_MS);
    facts(2)->space.is_full = false; /* It cannot connect for another reason. */
    live(3 * MINUTE_MS);
    assert_int_equal(clones(2), 0);
}

TEST(test_a_copy_that_is_lost_during_the_stop_calls_the_clone_off)
{
    fill(2);
    pg(2)->stop_ms = 20000;
    live(5 * MINUTE_MS + 5000);
    assert_true(supply_is_being_cloned(lab_node(lab, 2)->ha));
    damage_pages(3);
    assert_kept(2, "fewer than two other nodes");
}

/* The primary has dropped their WAL, and the reserve has given them a little space. */
static void lose_wal(uint64_t id)
{
    pg(id)->gets_no_wal = facts(id)->space.is_full = false;
    pg(id)->wal_removed = true;
}

TEST(test_two_that_have_lost_their_wal_count_for_each_other)
{
    for (uint64_t id = 2; id <= 3; id++) {
        fill(id);
        lose_wal(id);
        text_copy_cut(facts(id)->why_not_kept, PG_TEXT_SIZE, "no room for both");
    }
    live(5 * MINUTE_MS - 1000);
    assert_int_equal(clones(2) + clones(3), 0);
    live(MINUTE_MS);
    assert_int_equal(clones(2) + clones(3), 2);
}

TEST(test_so_do_two_whose_restartpoints_have_freed_much)
{
    pg(PRIMARY)->lsn += 100 * MB;
    fill(2);
    fill(3);
    live(MINUTE_MS);
    for (uint64_t id = 2; id <= 3; id++) {
        lose_wal(id);
        pg(id)->lsn += 16 * MB;
        facts(id)->space.is_low = false;
        text_copy_cut(facts(id)->why_not_kept, PG_TEXT_SIZE, "no room for both");
    }
    live(6 * MINUTE_MS);
    assert_int_equal(clones(2) + clones(3), 2);
}

TEST(test_lost_wal_is_no_way_around_the_delay_or_the_size)
{
    fill(2);
    lose_wal(2);
    facts(2)->has_apply_delay = true;
    assert_kept(2, "delayed");
    facts(2)->has_apply_delay = false;
    facts(2)->space.room.data_bytes = 1000 * MB;
    assert_kept(2, "would not fit");
}

TEST(test_the_primary_learns_which_slot_is_of_a_full_member)
{
    const struct pg_slots *slots = &lab_node(lab, PRIMARY)->ha->slots;

    assert_false(slots->wants_size || slots->items[0].is_full);
    fill(2);
    live(2000);
    assert_true(slots->wants_size && slots->items[0].is_full && !slots->items[1].is_full);
    lab_daemon_dies(lab, 2);
    live(MINUTE_MS);
    assert_true(slots->items[0].is_full);
}

static const char *codes_of(uint64_t id, struct ha_view *view)
{
    ha_view(lab_node(lab, id)->ha, lab->now_ms, view);
    return found_codes(&view->members[id - 1].findings);
}

TEST(test_the_slot_of_a_member_is_not_called_forgotten)
{
    struct ha_view view;

    facts(PRIMARY)->clients.uses[PG_USE_SLOT] = (struct pg_use){"n2", .used = 20000 * MB};
    lab_run(lab, 1500);
    assert_string_equal(codes_of(PRIMARY, &view), "down_member_keeps_wal");
}

TEST(test_the_slot_of_a_full_member_is_not_blamed_for_wal_keep_size)
{
    struct ha_view view;

    lab_node(lab, PRIMARY)->ha->surroundings.wal_size_bytes = 800 * MB;
    facts(PRIMARY)->clients.uses[PG_USE_SLOT] = (struct pg_use){"n2", .used = 128 * MB};
    lab_run(lab, 1500);
    assert_string_equal(codes_of(PRIMARY, &view), "down_member_keeps_wal");
    fill(2);
    live(2000);
    assert_string_equal(codes_of(PRIMARY, &view), "");
}

TEST(test_no_worse_finding_hides_what_has_filled_the_disk)
{
    struct ha_view view;

    findings_add(
        &facts(PRIMARY)->findings, FINDING_DISK_NEARLY_FULL, "pg_wal", "; tables have grown");
    facts(PRIMARY)->wal_lacks_room = true;
    lab_run(lab, 1500);
    assert_non_null(strstr(codes_of(PRIMARY, &view), "wal_volume_nearly_full"));
    assert_non_null(strstr(view.members[0].problem, "tables have grown"));
    findings_add(&facts(PRIMARY)->findings, FINDING_DISK_FULL, "pg_wal");
    lab_run(lab, 1500);
    assert_non_null(strstr(codes_of(PRIMARY, &view), "disk_full"));
    assert_non_null(strstr(view.members[0].problem, "tables have grown"));
}

static void fill_and_lose_wal(uint64_t id)
{
    fill(id);
    lose_wal(id);
    text_copy_cut(facts(id)->why_not_kept, PG_TEXT_SIZE, "no room for both");
}

static bool says(uint64_t id, const char *words)
{
    struct ha_view view;

    ha_view(lab_node(lab, PRIMARY)->ha, lab->now_ms, &view);
    return strstr(view.members[id - 1].problem, words) != NULL;
}

TEST(test_one_that_waits_for_its_clone_says_when_it_comes)
{
    fill_and_lose_wal(2);
    fill_and_lose_wal(3);
    live(MINUTE_MS + 10000);
    assert_true(says(2, "will be cloned automatically in about 4 min"));
    assert_false(says(2, "no room") || says(2, "reinit"));
    live(3 * MINUTE_MS);
    assert_true(says(2, "will be cloned automatically in about 1 min"));
    assert_cloned_soon(2);
}

TEST(test_no_clone_is_promised_while_something_prevents_it)
{
    fill_and_lose_wal(2);
    fill_and_lose_wal(3);
    facts(PRIMARY)->space.size.data_bytes += MB;
    live(MINUTE_MS);
    assert_true(says(2, "not cloned automatically while the primary's data would not fit"));
    facts(PRIMARY)->space.size.data_bytes -= MB;
    damage_pages(3);
    live(5000);
    assert_true(says(2, "not cloned automatically while fewer than two") && says(2, "no room"));
    set_everywhere(true, true);
    live(5000);
    assert_false(says(2, "will be cloned") || says(3, "will be cloned"));
}

TEST(test_a_crash_for_lack_of_space_is_called_that)
{
    struct ha_view view;

    pg(2)->hangs = facts(2)->space.was_full_at_crash = true;
    lab_postgres_dies(lab, 2);
    lab_run(lab, 1500);
    assert_string_equal(codes_of(2, &view), "server_crashed");
    assert_non_null(strstr(view.members[1].problem, "it ran out of disk space"));
}

TEST(test_a_low_disk_and_a_near_wraparound_are_warnings)
{
    struct finding one;

    finding_make(&one, FINDING_DISK_LOW, "pg_wal", "90", "");
    assert_int_equal(one.level, FINDING_WARNING);
    finding_make(&one, FINDING_WRAPAROUND_NEAR, "shop", "");
    assert_int_equal(one.level, FINDING_WARNING);
    finding_make(&one, FINDING_PAGES_DAMAGED, "shop", "");
    assert_int_equal(one.level, FINDING_WARNING);
}
