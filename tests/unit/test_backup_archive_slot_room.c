#include "backup/archive/slot_room.h"

#include "tests/lib/test.h"

#define MB      (UINT64_C(1) << 20)
#define GB      (UINT64_C(1) << 30)
#define SEGMENT (16 * MB)
#define END_LSN (200 * GB)

static struct room_look look;
static struct slot_room_slot slots[4];
static struct slot_room_scene scene;
static struct slot_room room;
static struct slot_room_verdict verdict;

/* A primary on a volume of 100 GB. Its last moment comes at 256 MB. */
static void begin(void)
{
    room_look_begin(&look, SEGMENT, END_LSN, 128 * MB);
    look.cycle_bytes = GB;
    room = (struct slot_room){.most_room_bytes = 0};
    scene = (struct slot_room_scene){
        .look = &look, .slots = slots, .now_ms = 1000000, .is_primary = true, .is_allowed = true};
}

static struct slot_room_slot *add(enum slot_room_hold hold, uint64_t retained_bytes)
{
    slots[scene.count] = (struct slot_room_slot){
        .hold = hold,
        .restart_lsn = END_LSN - retained_bytes,
        .confirmed_lsn = hold == SLOT_ROOM_MAY_GO ? END_LSN - retained_bytes : 0,
    };
    return &slots[scene.count++];
}

static void judge(uint64_t free_bytes)
{
    room_look_set_volume(&look, 100 * GB, free_bytes);
    scene.now_ms += 1000;
    verdict = slot_room_judge(&room, &scene);
}

/* Returns a bit for each slot that is dropped when the space has slowly fallen to this. */
static uint32_t dropped_at(uint64_t free_bytes)
{
    uint32_t bits = 0;

    room.trend = (struct room_trend){.looked_ms = 0};
    judge(free_bytes + 1);
    assert_false(verdict.is_due && free_bytes >= SEGMENT);
    judge(free_bytes);
    for (uint32_t i = 0; i < scene.count; i++) {
        bits |= verdict.is_due && slot_room_is_chosen(&verdict, &slots[i]) ? 1U << i : 0;
    }
    return bits;
}

TEST(test_a_slot_goes_at_the_last_moment_after_a_warning)
{
    begin();
    add(SLOT_ROOM_MAY_GO, 50 * GB);
    assert_int_equal(dropped_at(40 * GB), 0);
    assert_true(verdict.is_calm && verdict.cut_lsn == 0);
    assert_int_equal(dropped_at(GB), 0);
    assert_true(slot_room_is_chosen(&verdict, &slots[0]) && verdict.wants_checkpoint);
    assert_int_equal(dropped_at(900 * MB), 0);
    assert_false(verdict.wants_checkpoint);
    assert_int_equal(dropped_at(250 * MB), 1);
}

TEST(test_quick_writes_and_a_slow_checkpoint_bring_the_moment_forward)
{
    uint64_t free_bytes = 20 * GB;

    begin();
    add(SLOT_ROOM_MAY_GO, 50 * GB);
    scene.checkpoint_ms = 10000;
    for (judge(free_bytes); !verdict.is_due; judge(free_bytes)) {
        assert_true(free_bytes > 2 * GB);
        free_bytes -= 100 * MB;
    }
    assert_true(free_bytes < 3 * GB);
}

TEST(test_nothing_goes_while_the_space_stays_or_if_it_is_forbidden_or_unknown)
{
    begin();
    add(SLOT_ROOM_MAY_GO, 50 * GB);
    judge(100 * MB);
    judge(100 * MB);
    assert_false(verdict.is_due);
    scene.is_allowed = false;
    assert_int_equal(dropped_at(0), 0);
    assert_true(verdict.cut_lsn == 0 && !verdict.wants_checkpoint);
    scene.is_allowed = true;
    room_look_set_volume(&look, 0, 0);
    assert_false(slot_room_judge(&room, &scene).is_due);
}

TEST(test_slots_at_about_the_same_position_go_together_and_a_younger_one_stays)
{
    begin();
    add(SLOT_ROOM_MAY_GO, 50 * GB);
    add(SLOT_ROOM_MAY_GO, 40 * GB);
    add(SLOT_ROOM_MAY_GO, 50 * GB - 100 * MB);
    assert_int_equal(dropped_at(200 * MB), 1 | 4);
}

TEST(test_a_slot_stays_if_something_else_retains_its_wal)
{
    begin();
    add(SLOT_ROOM_MAY_GO, 50 * GB);
    add(SLOT_ROOM_STAYS, 50 * GB - 100 * MB);
    assert_int_equal(dropped_at(200 * MB), 0);
    slots[1].hold = SLOT_ROOM_YIELDS;
    assert_int_equal(dropped_at(200 * MB), 1);
    look.next_lsn = END_LSN - 50 * GB;
    assert_int_equal(dropped_at(200 * MB), 0);
    scene.allows_gap = true;
    assert_int_equal(dropped_at(200 * MB), 1);
    look.kept_lsn = END_LSN - 50 * GB;
    assert_int_equal(dropped_at(200 * MB), 0);
}

TEST(test_a_disk_that_tables_fill_costs_no_slot)
{
    begin();
    add(SLOT_ROOM_MAY_GO, 300 * MB);
    assert_int_equal(dropped_at(0), 0);
    /* A prompt consumer retains this much under a heavy load. */
    add(SLOT_ROOM_MAY_GO, 2 * GB)->confirmed_lsn = END_LSN - MB;
    slots[1].moved_ms = scene.now_ms;
    assert_int_equal(dropped_at(100 * MB), 0);
    /* An open transaction holds its slot back, so it would retain more and more. */
    scene.now_ms += SLOT_ROOM_MOVING_MS;
    assert_int_equal(dropped_at(100 * MB), 2);
}

TEST(test_a_checkpoint_comes_first_if_it_frees_enough)
{
    begin();
    add(SLOT_ROOM_MAY_GO, 10 * GB);
    look.spent_bytes = GB;
    assert_int_equal(dropped_at(100 * MB), 0);
    assert_true(verdict.wants_checkpoint);
}

TEST(test_a_standby_leaves_space_for_a_cycle_and_only_if_that_doubles_it)
{
    begin();
    scene.is_primary = false;
    add(SLOT_ROOM_MAY_GO, 50 * GB);
    assert_int_equal(dropped_at(1300 * MB), 0);
    assert_false(verdict.wants_checkpoint);
    assert_int_equal(dropped_at(1200 * MB), 1);
    scene.count = 0;
    add(SLOT_ROOM_MAY_GO, 1200 * MB);
    assert_int_equal(dropped_at(1200 * MB), 0);
    assert_int_equal(dropped_at(1000 * MB), 1);
}
