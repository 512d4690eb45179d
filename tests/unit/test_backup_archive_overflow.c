/*
 * One node with a disk, a writer, an archiver and checkpoints. It lives in steps of a second.
 */
#include <string.h>

#include "backup/archive/state.h"
#include "base/number.h"
#include "tests/lib/test.h"

#define MB           (UINT64_C(1) << 20)
#define GB           (UINT64_C(1) << 30)
#define SEGMENT      (16 * MB)
#define KEEP_BYTES   (128 * MB)
#define SEGMENTS_MAX 100000
#define NO_SLOT      UINT64_MAX

static struct node_model {
    struct archive archive;
    struct archive_facts facts;
    uint64_t now_ms;

    uint64_t total_bytes;
    uint64_t table_bytes;
    uint64_t wal_per_second;
    uint64_t table_per_second;
    uint64_t archived_per_second;
    uint64_t checkpoint_seconds;
    uint64_t users_slot_lsn;
    uint64_t down_slot_lsn;

    enum mark {
        ABSENT,
        UNMARKED,
        READY,
    } segments[SEGMENTS_MAX];
    uint64_t archiver_bytes; /* Of the segment that it works on. */
    uint64_t redo_lsn;
    uint64_t checkpoint_end_ms;

    uint32_t checkpoint_count;
    uint64_t gap_room_bytes;  /* The room when WAL was first given up; 0: none was. */
    uint64_t move_room_bytes; /* The same for the first move of a slot. */
    bool was_warned;          /* A finding stood when WAL was first given up. */
    bool has_crashed;
    struct archive_topic told;
} node;

static uint64_t segment_count(void)
{
    return node.facts.position.lsn / SEGMENT + 1;
}

static uint64_t free_bytes(void)
{
    uint64_t used_bytes = node.table_bytes;

    for (uint64_t i = 0; i < segment_count(); i++) {
        used_bytes += node.segments[i] == ABSENT ? 0 : SEGMENT;
    }
    return node.total_bytes - u64_min(used_bytes, node.total_bytes);
}

static struct pg_position segment_at(uint64_t index)
{
    return (struct pg_position){.timeline = 1, .lsn = index * SEGMENT};
}

/* --- The runner --- */

static void measure(bool is_full, struct room_look *look)
{
    room_look_begin(
        look, SEGMENT, is_full ? node.redo_lsn : node.facts.position.lsn, is_full ? 0 : KEEP_BYTES);
    room_look_add_slot(look, "mine", node.users_slot_lsn, false);
    if (node.facts.has_full_member && !node.facts.misses_member) {
        room_look_add_full_slot(look, "n3", is_full ? NO_SLOT : node.down_slot_lsn);
    } else {
        room_look_add_slot(look, "n3", is_full ? NO_SLOT : node.down_slot_lsn, true);
    }
    room_look_set_volume(look, node.total_bytes, free_bytes());
    for (uint64_t i = 0; i < segment_count(); i++) {
        if (node.segments[i] != ABSENT) {
            room_look_add_segment(look, i * SEGMENT, node.segments[i] == READY);
        }
    }
}

static void give_up(uint64_t end_lsn, struct archive_result *result)
{
    uint64_t waiting_count = 0;

    if (node.gap_room_bytes == 0) {
        node.gap_room_bytes = free_bytes();
        node.was_warned = node.told.count > 0;
    }
    for (uint64_t i = 0; i < end_lsn / SEGMENT; i++) {
        if (node.segments[i] == READY && ++waiting_count > 1) {
            node.segments[i] = UNMARKED;
            result->file = segment_at(i);
        }
    }
}

static void remove_oldest(const struct archive_task *task, struct archive_result *result)
{
    for (uint64_t i = 0; i < task->end_lsn / SEGMENT && result->count < task->bytes / SEGMENT;
         i++) {
        result->file = node.segments[i] == READY ? segment_at(i) : result->file;
        result->count += node.segments[i] == ABSENT ? 0 : 1;
        node.segments[i] = ABSENT;
    }
}

static void run_task(const struct archive_task *task, struct archive_result *result)
{
    *result = (struct archive_result){.outcome = ARCHIVE_DONE};
    if (task->kind == ARCHIVE_GIVE_UP) {
        give_up(task->end_lsn, result);
    } else if (task->kind == ARCHIVE_REMOVE_OLDEST) {
        remove_oldest(task, result);
    } else if (task->kind == ARCHIVE_MOVE_SLOT) {
        assert_string_equal(task->slot, "n3");
        node.down_slot_lsn = task->end_lsn;
        node.move_room_bytes = node.move_room_bytes == 0 ? free_bytes() : node.move_room_bytes;
    } else {
        measure(task->kind == ARCHIVE_MEASURE_FULL, &result->room);
    }
}

static void begin_checkpoint(void)
{
    assert_false(node.facts.checkpoint_runs);
    node.facts.checkpoint_runs = true;
    node.checkpoint_count++;
    node.redo_lsn = node.facts.position.lsn;
    node.checkpoint_end_ms = node.now_ms + node.checkpoint_seconds * 1000;
}

/* The tasks of the other parts never end, as if the repository hung. */
static void step(enum archive_event_kind kind)
{
    static struct archive_update update;
    static struct archive_result result;
    struct archive_event event = {.kind = kind, .facts = &node.facts, .result = &result};

    for (bool goes_on = true; goes_on;) {
        goes_on = false;
        archive_step(&node.archive, &event, node.now_ms, &update);
        for (uint32_t i = 0; i < update.topic_count; i++) {
            const enum finding_topic topic = update.topics[i].topic;

            if (topic == TOPIC_OVERFLOW || topic == TOPIC_FULL_WAL) {
                node.told = update.topics[i];
            }
        }
        if (update.begins_checkpoint) {
            begin_checkpoint();
        }
        for (uint32_t i = 0; i < update.task_count; i++) {
            const struct archive_task *task = &update.tasks[i];

            if (task->lane == ARCHIVE_LANE_OVERFLOW || task->lane == ARCHIVE_LANE_FULL) {
                run_task(task, &result);
                event.kind = ARCHIVE_ENDED;
                event.lane = task->lane;
                goes_on = true;
            }
        }
    }
}

/* --- PostgreSQL --- */

static void write_for_a_second(void)
{
    const uint64_t first = segment_count() - 1;

    node.table_bytes += node.table_per_second;
    node.facts.position.lsn += node.wal_per_second;
    assert_true(segment_count() < SEGMENTS_MAX);
    for (uint64_t i = first; i < segment_count(); i++) {
        node.segments[i] = node.facts.is_primary && i + 1 < segment_count() ? READY : UNMARKED;
    }
    node.has_crashed = node.has_crashed || free_bytes() == 0;
}

static void archive_for_a_second(void)
{
    node.archiver_bytes += node.archived_per_second;
    for (uint64_t i = 0; i < segment_count() && node.archiver_bytes >= SEGMENT; i++) {
        if (node.segments[i] == READY) {
            node.segments[i] = UNMARKED;
            node.archiver_bytes -= SEGMENT;
        }
    }
    node.archiver_bytes %= SEGMENT;
}

static void remove_old_wal(void)
{
    const uint64_t kept_lsn = u64_min(
        u64_min(node.redo_lsn, node.facts.position.lsn - KEEP_BYTES),
        u64_min(node.users_slot_lsn, node.down_slot_lsn));

    for (uint64_t i = 0; i < kept_lsn / SEGMENT; i++) {
        node.segments[i] = node.segments[i] == READY ? READY : ABSENT;
    }
}

static void live(uint32_t seconds)
{
    for (uint32_t i = 0; i < seconds && !node.has_crashed; i++) {
        node.now_ms += 1000;
        write_for_a_second();
        archive_for_a_second();
        if (node.facts.checkpoint_runs && node.now_ms >= node.checkpoint_end_ms) {
            node.facts.checkpoint_runs = false;
            remove_old_wal();
        }
        step(ARCHIVE_STATUS);
    }
}

static void assert_told(enum finding_code code, const char *argument)
{
    assert_int_equal(node.told.count, 1);
    assert_int_equal(node.told.findings[0].code, code);
    assert_string_equal(node.told.findings[0].argument, argument);
}

/* 3 GB of 20 are free. */
static void reset(void)
{
    memset(&node, 0, sizeof node);
    node.facts = (struct archive_facts){
        .shape.segment_bytes = SEGMENT,
        .position = segment_at(64),
        .is_primary = true,
        .answers = true,
        .has_auto_backup = true,
        .allows_gap = true,
    };
    node.now_ms = 1000000;
    node.total_bytes = 20 * GB;
    node.table_bytes = 17 * GB;
    node.checkpoint_seconds = 2;
    node.users_slot_lsn = node.down_slot_lsn = NO_SLOT;
}

AROUND_EACH_TEST(reset, NULL);

static void lose_a_member(void)
{
    node.facts.misses_member = true;
    node.down_slot_lsn = node.facts.position.lsn;
    node.wal_per_second = 16 * MB;
}

/* --- A sound archive --- */

TEST(test_an_import_that_outruns_the_archiver_leaves_no_gap)
{
    for (uint32_t seconds = 2; seconds <= 15; seconds++) {
        reset();
        node.wal_per_second = node.table_per_second = 550 * MB / seconds;
        node.archived_per_second = 8 * MB;
        live(seconds);
        assert_told(FINDING_WAL_OUTRUNS_ARCHIVE, "");
        node.wal_per_second = node.table_per_second = 0;
        live(100);
        assert_string_equal(archive_gap(&node.archive), "");
        assert_int_equal(node.told.count, 0);
        assert_in_range(node.checkpoint_count, 1, 3);
    }
}

TEST(test_a_writer_that_never_stops_crashes_nothing_and_is_warned_first)
{
    for (uint64_t speed = 16 * MB; speed <= 128 * MB; speed *= 2) {
        for (uint64_t seconds = 1; seconds * speed <= GB; seconds *= 2) {
            reset();
            node.wal_per_second = speed;
            node.archived_per_second = speed / 4;
            node.checkpoint_seconds = seconds;
            live(600);
            assert_false(node.has_crashed);
            assert_true(node.was_warned);
            assert_in_range(node.gap_room_bytes, 1, 256 * MB + speed * (3 + 2 * seconds));
        }
    }
}

TEST(test_a_checkpoint_that_frees_enough_spares_the_gap)
{
    node.wal_per_second = 64 * MB;
    node.archived_per_second = 60 * MB;
    live(400);
    assert_false(node.has_crashed);
    assert_string_equal(archive_gap(&node.archive), "");
}

/* --- An archive that stands still --- */

TEST(test_a_slow_backlog_uses_nearly_all_of_a_large_disk)
{
    node.total_bytes = 1000 * GB;
    node.table_bytes = 990 * GB;
    node.wal_per_second = 16 * MB;
    live(600);
    assert_in_range(node.gap_room_bytes, 2 * GB - 32 * MB, 2 * GB);
}

TEST(test_a_quick_backlog_leaves_room_for_a_minute)
{
    node.total_bytes = 100 * GB;
    node.wal_per_second = 256 * MB;
    live(300);
    assert_in_range(node.gap_room_bytes, 14 * GB, 15 * GB);
}

TEST(test_no_batch_loses_wal_while_a_third_of_the_disk_is_free)
{
    node.total_bytes = 12 * GB;
    node.table_bytes = 0;
    node.wal_per_second = 256 * MB;
    live(60);
    assert_in_range(node.gap_room_bytes, 3 * GB, 4 * GB);
}

TEST(test_a_slot_that_keeps_the_wal_is_named)
{
    lose_a_member();
    node.users_slot_lsn = node.facts.position.lsn + MB;
    live(1000);
    assert_told(FINDING_SLOT_KEEPS_WAITING_WAL, "mine");
    assert_int_equal(node.gap_room_bytes + node.move_room_bytes, 0);
}

TEST(test_only_whole_segments_before_a_slot_are_given_up)
{
    node.users_slot_lsn = GB + 520 * MB;
    node.wal_per_second = 16 * MB;
    live(1000);
    assert_string_equal(archive_gap(&node.archive), "00000001000000000000005F");
}

TEST(test_nothing_is_given_up_without_the_key_or_in_a_pause)
{
    for (int is_paused = 0; is_paused <= 1; is_paused++) {
        reset();
        node.facts.allows_gap = node.facts.is_paused = is_paused;
        node.wal_per_second = 16 * MB;
        live(1000);
        assert_told(FINDING_ARCHIVE_FILLS_DISK, "");
        assert_int_equal(node.gap_room_bytes + node.checkpoint_count, 0);
    }
}

TEST(test_a_disk_that_tables_have_filled_gets_no_gap_for_a_few_segments)
{
    node.table_bytes = 18 * GB + 512 * MB;
    node.wal_per_second = MB;
    live(200);
    assert_int_equal(node.told.count + node.gap_room_bytes, 0);
}

/* --- A member that is down --- */

TEST(test_the_slot_of_a_member_that_is_down_goes_at_the_last_moment)
{
    lose_a_member();
    live(120);
    assert_told(FINDING_DOWN_MEMBER_KEEPS_WAL, "n3");
    assert_int_equal(node.move_room_bytes, 0);
    live(1000);
    assert_false(node.has_crashed);
    assert_in_range(node.move_room_bytes, 256 * MB, 400 * MB);
}

TEST(test_that_slot_goes_on_a_primary_that_begins_without_room)
{
    lose_a_member();
    node.facts.allows_gap = false;
    live(60);
    node.wal_per_second = 0;
    node.table_bytes += free_bytes() - 1;
    memset(&node.archive, 0, sizeof node.archive);
    node.facts.allows_gap = true;
    live(2);
    assert_int_equal(node.move_room_bytes, 1);
}

TEST(test_that_slot_costs_a_sound_archive_nothing)
{
    lose_a_member();
    node.archived_per_second = 15 * MB;
    live(400);
    assert_false(node.has_crashed);
    assert_int_not_equal(node.move_room_bytes, 0);
    assert_string_equal(archive_gap(&node.archive), "");
}

TEST(test_that_slot_stays_without_the_key)
{
    lose_a_member();
    node.facts.allows_gap = false;
    live(1000);
    assert_told(FINDING_DOWN_MEMBER_KEEPS_WAL, "n3");
    assert_int_equal(node.move_room_bytes + node.checkpoint_count, 0);
}

static void fill_a_member(void)
{
    lose_a_member();
    node.archived_per_second = 100 * MB;
    node.facts.has_full_member = true;
    node.facts.misses_member = node.facts.has_auto_backup = node.facts.allows_gap = false;
}

TEST(test_the_slot_of_a_full_member_goes_even_without_backups)
{
    fill_a_member();
    live(120);
    assert_told(FINDING_DOWN_MEMBER_KEEPS_WAL, "n3");
    assert_int_equal(node.move_room_bytes, 0);
    live(1000);
    assert_false(node.has_crashed);
    assert_in_range(node.move_room_bytes, 256 * MB, 400 * MB);
}

TEST(test_a_slot_that_was_given_up_is_not_blamed_for_what_tables_take)
{
    fill_a_member();
    for (uint32_t i = 0; i < 1000 && node.move_room_bytes == 0; i++) {
        live(1);
    }
    assert_int_not_equal(node.move_room_bytes, 0);
    node.wal_per_second = 0;
    live(60);
    node.wal_per_second = MB;
    live(5);
    node.wal_per_second = 0;
    node.table_bytes += free_bytes();
    live(17);
    assert_int_equal(node.told.count, 0);
}

TEST(test_a_full_member_costs_no_wal_in_a_pause_or_of_others)
{
    fill_a_member();
    node.facts.is_paused = true;
    live(1000);
    assert_int_equal(node.move_room_bytes, 0);
    reset();
    fill_a_member();
    node.facts.misses_member = true; /* The slot is of a member that is only down. */
    node.archived_per_second = 0;
    live(1000);
    assert_int_equal(node.move_room_bytes + node.gap_room_bytes, 0);
}

TEST(test_that_slot_stays_if_tables_take_the_room)
{
    lose_a_member();
    node.wal_per_second = MB / 4;
    node.table_per_second = 16 * MB;
    live(1000);
    assert_int_equal(node.move_room_bytes, 0);
}

TEST(test_a_replica_lets_that_slot_go_while_its_restartpoint_has_time)
{
    lose_a_member();
    node.facts.is_primary = false;
    live(100);
    assert_in_range(node.move_room_bytes, GB, 2 * GB);
    assert_int_equal(node.checkpoint_count, 0);
}

/* --- A disk that is full already --- */

TEST(test_a_full_disk_loses_only_the_oldest_wal_and_only_with_the_key)
{
    node.facts.allows_gap = false;
    node.wal_per_second = 16 * MB;
    live(1000);
    node.facts.is_primary = node.facts.answers = false;
    node.facts.is_full = node.facts.has_settled_files = true;
    node.redo_lsn = node.facts.position.lsn - 64 * MB;
    step(ARCHIVE_SERVER_GONE);
    step(ARCHIVE_TICK);
    assert_told(FINDING_DISK_FULL_OF_WAL, "");
    assert_int_equal(free_bytes(), 0);

    node.facts.allows_gap = true;
    node.now_ms += 2000;
    step(ARCHIVE_TICK);
    assert_int_equal(node.told.count, 0);
    assert_int_equal(free_bytes(), 2 * GB);
    assert_string_equal(archive_gap(&node.archive), "0000000100000000000000BF");
}
