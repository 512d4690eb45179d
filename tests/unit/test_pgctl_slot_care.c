#include "pgctl/slot_care.h"

#include "base/attr.h"
#include "tests/lib/test.h"

static uint64_t first_ms;
static struct slot_sight sight;

/* The primary looks again after this time, and writes its word. */
static enum slot_care look_after(uint64_t ms)
{
    sight.now_ms += ms;
    sight.written = slot_care_judge(&first_ms, &sight);
    return sight.written;
}

static void begin(enum slot_care written)
{
    first_ms = 0;
    sight = (struct slot_sight){.written = written, .now_ms = 1000, .needs_restart = true};
}

TEST(test_a_slot_is_new_for_a_minute_only_if_its_copy_needs_a_restart)
{
    begin(SLOT_CARE_LATE);
    assert_int_equal(look_after(0), SLOT_CARE_NEW);
    assert_int_equal(look_after(SLOT_CARE_NEW_MS - 1), SLOT_CARE_NEW);
    assert_int_equal(look_after(1), SLOT_CARE_COPIED);
    begin(SLOT_CARE_LATE);
    sight.needs_restart = false;
    assert_int_equal(look_after(0), SLOT_CARE_COPIED);
}

TEST(test_a_slot_stays_copied_for_as_long_as_it_exists)
{
    begin(SLOT_CARE_NEW); /* On a new primary. */
    assert_int_equal(look_after(0), SLOT_CARE_COPIED);
    assert_int_equal(look_after(UINT64_C(30) * 86400000), SLOT_CARE_COPIED);
}

TEST(test_only_a_slot_that_is_newer_than_a_switchover_is_late)
{
    begin(SLOT_CARE_LATE);
    assert_int_equal(look_after(0), SLOT_CARE_NEW);
    sight.is_change_seen = true;
    assert_int_equal(look_after(0), SLOT_CARE_NEW);
    sight.written = SLOT_CARE_LATE; /* It was dropped and created again. */
    assert_int_equal(look_after(1), SLOT_CARE_LATE);
    assert_int_equal(look_after(SLOT_CARE_NEW_MS), SLOT_CARE_LATE);
    sight.is_change_seen = false;
    assert_int_equal(look_after(1), SLOT_CARE_NEW);
}

TEST(test_a_slot_that_was_created_again_is_new)
{
    begin(SLOT_CARE_COPIED);
    assert_int_equal(look_after(0), SLOT_CARE_COPIED);
    sight.written = SLOT_CARE_LATE;
    assert_int_equal(look_after(SLOT_CARE_NEW_MS), SLOT_CARE_NEW);
}

TEST(test_no_copy_is_made_without_feedback_or_of_a_lost_slot)
{
    begin(SLOT_CARE_COPIED);
    sight.refuses_feedback = true;
    assert_int_equal(look_after(1), SLOT_CARE_NO_FEEDBACK);
    sight.refuses_feedback = false;
    assert_int_equal(look_after(1), SLOT_CARE_COPIED);
    sight.is_lost = true;
    assert_int_equal(look_after(1), SLOT_CARE_LOST);
}

TEST(test_slots_with_a_copy_get_room_first)
{
    enum slot_care cares[] = {
        SLOT_CARE_LOST, SLOT_CARE_NEW, SLOT_CARE_NONE, SLOT_CARE_LATE, SLOT_CARE_COPIED};
    const enum slot_care expected[] = {
        SLOT_CARE_NO_ROOM, SLOT_CARE_NEW, SLOT_CARE_NONE, SLOT_CARE_NO_ROOM, SLOT_CARE_COPIED};

    slot_care_fit(cares, ARRAY_SIZE(cares), 2);
    assert_memory_equal(cares, expected, sizeof expected);
}

TEST(test_each_slot_that_0_8_0_has_judged_is_copied)
{
    static const char *const words[] = {"new", "new_read", "idle", "read", "abandoned"};

    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        assert_int_equal(slot_care_read(words[i]), i < 2 ? SLOT_CARE_NEW : SLOT_CARE_COPIED);
    }
}

TEST(test_without_seeds_one_restart_in_ten_minutes_serves_all_slots)
{
    struct slot_restart restart = {.care = SLOT_CARE_NEW, .now_ms = 1000};

    assert_false(slot_care_is_worth_restart(&restart));
    restart.care = SLOT_CARE_COPIED;
    assert_true(slot_care_is_worth_restart(&restart));
    restart.loaded_ms = restart.now_ms;
    restart.now_ms += SLOT_CARE_RESTART_MS - 1;
    assert_false(slot_care_is_worth_restart(&restart));
    restart.now_ms++;
    assert_true(slot_care_is_worth_restart(&restart));
}

TEST(test_a_switchover_restarts_for_older_slots_and_only_it_does_with_seeds)
{
    struct slot_restart restart = {.care = SLOT_CARE_COPIED, .has_seed = true, .now_ms = 1000};

    assert_false(slot_care_is_worth_restart(&restart));
    restart.change_ms = restart.loaded_ms = restart.now_ms;
    assert_true(slot_care_is_worth_restart(&restart));
    restart.is_active = true;
    assert_false(slot_care_is_worth_restart(&restart));
    restart.now_ms += SLOT_CARE_SEED_MS;
    assert_true(slot_care_is_worth_restart(&restart));
    restart.has_seed = false;
    restart.care = SLOT_CARE_NEW;
    assert_true(slot_care_is_worth_restart(&restart));
    restart.care = SLOT_CARE_LATE;
    assert_false(slot_care_is_worth_restart(&restart));
}

TEST(test_each_word_is_read_back)
{
    for (uint32_t care = SLOT_CARE_LATE; care <= SLOT_CARE_NO_ROOM; care++) {
        assert_int_equal(slot_care_read(slot_care_word((enum slot_care)care)), care);
    }
    assert_int_equal(slot_care_read(NULL), SLOT_CARE_NONE);
    assert_int_equal(slot_care_read("of a later release"), SLOT_CARE_LATE);
}
