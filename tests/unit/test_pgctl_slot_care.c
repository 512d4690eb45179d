#include "pgctl/slot_care.h"

#include "base/attr.h"
#include "tests/lib/test.h"

#define PATIENCE_MS 1800000

static struct slot_watch watch;
static struct slot_sight sight;

/* The primary looks again after this time, and writes its word. */
static enum slot_care look_after(uint64_t ms)
{
    sight.now_ms += ms;
    sight.written = slot_care_judge(&watch, &sight);
    return sight.written;
}

static enum slot_care begin(enum slot_care written, bool is_active)
{
    watch = (struct slot_watch){.first_ms = 0};
    sight = (struct slot_sight){
        .written = written,
        .is_active = is_active,
        .confirmed_lsn = 0x100,
        .patience_ms = PATIENCE_MS};
    return look_after(1000);
}

static void test_a_slot_is_copied_after_a_minute(void **state)
{
    (void)state;
    assert_int_equal(begin(SLOT_CARE_UNJUDGED, false), SLOT_CARE_NEW);
    assert_int_equal(look_after(SLOT_CARE_NEW_MS - 1), SLOT_CARE_NEW);
    assert_int_equal(look_after(1), SLOT_CARE_IDLE);
    assert_int_equal(begin(SLOT_CARE_UNJUDGED, true), SLOT_CARE_NEW_READ);
    assert_int_equal(look_after(SLOT_CARE_NEW_MS), SLOT_CARE_READ);
}

static void test_a_switchover_hurries_only_a_slot_with_a_reader(void **state)
{
    (void)state;
    (void)begin(SLOT_CARE_UNJUDGED, false);
    sight.is_awaited = true;
    assert_int_equal(look_after(1), SLOT_CARE_NEW);
    sight.confirmed_lsn++; /* A consumer that polls. */
    assert_int_equal(look_after(1), SLOT_CARE_READ);
    sight.is_awaited = false;
    assert_int_equal(look_after(1), SLOT_CARE_READ);
}

static void test_a_slot_without_a_reader_is_left_out_until_one_comes(void **state)
{
    (void)state;
    assert_int_equal(begin(SLOT_CARE_READ, false), SLOT_CARE_READ); /* On a new primary. */
    assert_int_equal(look_after(SLOT_CARE_READER_MS), SLOT_CARE_IDLE);
    assert_int_equal(look_after(PATIENCE_MS - SLOT_CARE_READER_MS - 1), SLOT_CARE_IDLE);
    assert_int_equal(look_after(1), SLOT_CARE_ABANDONED);
    assert_int_equal(begin(SLOT_CARE_ABANDONED, false), SLOT_CARE_ABANDONED); /* A new daemon. */
    sight.is_active = true;
    assert_int_equal(look_after(1), SLOT_CARE_READ);
    sight.patience_ms = 0;
    assert_int_equal(look_after(PATIENCE_MS), SLOT_CARE_READ);
}

static void test_a_slot_that_was_created_again_is_new(void **state)
{
    (void)state;
    assert_int_equal(begin(SLOT_CARE_READ, false), SLOT_CARE_READ);
    sight.written = SLOT_CARE_UNJUDGED;
    sight.confirmed_lsn++;
    assert_int_equal(look_after(SLOT_CARE_NEW_MS), SLOT_CARE_NEW);
}

static void test_no_copy_is_made_without_feedback_or_of_a_lost_slot(void **state)
{
    (void)state;
    (void)begin(SLOT_CARE_READ, true);
    sight.refuses_feedback = true;
    assert_int_equal(look_after(1), SLOT_CARE_NO_FEEDBACK);
    sight.refuses_feedback = false;
    assert_int_equal(look_after(1), SLOT_CARE_READ);
    sight.is_lost = true;
    assert_int_equal(look_after(1), SLOT_CARE_LOST);
}

static void test_slots_with_a_reader_get_room_first(void **state)
{
    enum slot_care cares[] = {
        SLOT_CARE_ABANDONED, SLOT_CARE_IDLE, SLOT_CARE_NONE, SLOT_CARE_NEW, SLOT_CARE_READ};
    const enum slot_care expected[] = {
        SLOT_CARE_NO_ROOM, SLOT_CARE_IDLE, SLOT_CARE_NONE, SLOT_CARE_NO_ROOM, SLOT_CARE_READ};

    (void)state;
    slot_care_fit(cares, ARRAY_SIZE(cares), 2);
    assert_memory_equal(cares, expected, sizeof expected);
}

static void test_each_word_is_read_back(void **state)
{
    (void)state;
    for (uint32_t care = SLOT_CARE_UNJUDGED; care <= SLOT_CARE_NO_ROOM; care++) {
        assert_int_equal(slot_care_read(slot_care_word((enum slot_care)care)), care);
    }
    assert_int_equal(slot_care_read(NULL), SLOT_CARE_NONE);
    assert_int_equal(slot_care_read("of a later release"), SLOT_CARE_UNJUDGED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_slot_is_copied_after_a_minute),
        cmocka_unit_test(test_a_switchover_hurries_only_a_slot_with_a_reader),
        cmocka_unit_test(test_a_slot_without_a_reader_is_left_out_until_one_comes),
        cmocka_unit_test(test_a_slot_that_was_created_again_is_new),
        cmocka_unit_test(test_no_copy_is_made_without_feedback_or_of_a_lost_slot),
        cmocka_unit_test(test_slots_with_a_reader_get_room_first),
        cmocka_unit_test(test_each_word_is_read_back),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
