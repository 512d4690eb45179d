#include "backup/overflow.h"

#include "tests/lib/test.h"

#define MB (UINT64_C(1) << 20)
#define GB (UINT64_C(1) << 30)

static struct overflow_facts facts;

/* The waiting WAL grows until there is a verdict, or until the disk is full. */
static struct overflow_verdict fill(uint64_t total_bytes, uint64_t bytes_per_second)
{
    struct overflow_pace pace = {0};
    struct overflow_verdict verdict = {.kind = OVERFLOW_NONE};

    facts.total_bytes = total_bytes;
    facts.room_bytes = total_bytes;
    while (verdict.kind == OVERFLOW_NONE && facts.room_bytes >= bytes_per_second) {
        facts.now_ms += 1000;
        facts.room_bytes -= bytes_per_second;
        facts.waiting_bytes += bytes_per_second;
        facts.kept_lsn = facts.waiting_lsn + facts.waiting_bytes - 128 * MB;
        verdict = overflow_judge(&pace, &facts);
    }
    return verdict;
}

static int reset(void **state)
{
    (void)state;
    facts = (struct overflow_facts){
        .allows_gap = true, .segment_bytes = 16 * MB, .waiting_lsn = GB, .slot_lsn = UINT64_MAX};
    return 0;
}

static void test_a_slow_backlog_uses_nearly_all_of_a_large_disk(void **state)
{
    (void)state;
    assert_int_equal(fill(1000 * GB, 16 * MB).kind, OVERFLOW_GIVE_UP);
    assert_in_range(facts.room_bytes, GB, 2 * GB);
}

static void test_a_quick_backlog_leaves_room_for_a_checkpoint(void **state)
{
    const struct overflow_verdict verdict = fill(1000 * GB, 256 * MB);

    (void)state;
    assert_int_equal(verdict.end_lsn, facts.kept_lsn);
    assert_in_range(facts.room_bytes, 14 * GB, 15 * GB);
}

static void test_no_batch_loses_wal_while_a_third_of_the_disk_is_free(void **state)
{
    (void)state;
    assert_int_equal(fill(3 * GB, 256 * MB).kind, OVERFLOW_GIVE_UP);
    assert_int_equal(facts.room_bytes, 768 * MB);
}

static void test_a_slot_that_keeps_the_wal_is_named(void **state)
{
    (void)state;
    facts.slot_lsn = facts.waiting_lsn + MB;
    assert_int_equal(fill(GB, 16 * MB).kind, OVERFLOW_HELD_BY_SLOT);
}

static void test_only_whole_segments_before_a_slot_are_given_up(void **state)
{
    (void)state;
    facts.slot_lsn = facts.waiting_lsn + 260 * MB;
    assert_int_equal(fill(GB, 16 * MB).end_lsn, GB + 256 * MB);
}

static void test_nothing_is_given_up_without_the_key(void **state)
{
    (void)state;
    facts.allows_gap = false;
    assert_int_equal(fill(GB, 16 * MB).kind, OVERFLOW_NOT_ALLOWED);
}

static void test_a_disk_that_tables_have_filled_gets_no_gap_for_a_few_segments(void **state)
{
    struct overflow_pace pace = {0};

    (void)state;
    facts.total_bytes = 100 * GB;
    facts.room_bytes = GB;
    facts.waiting_bytes = 64 * MB;
    facts.kept_lsn = 2 * GB;
    assert_int_equal(overflow_judge(&pace, &facts).kind, OVERFLOW_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_a_slow_backlog_uses_nearly_all_of_a_large_disk, reset),
        cmocka_unit_test_setup(test_a_quick_backlog_leaves_room_for_a_checkpoint, reset),
        cmocka_unit_test_setup(test_no_batch_loses_wal_while_a_third_of_the_disk_is_free, reset),
        cmocka_unit_test_setup(test_a_slot_that_keeps_the_wal_is_named, reset),
        cmocka_unit_test_setup(test_only_whole_segments_before_a_slot_are_given_up, reset),
        cmocka_unit_test_setup(test_nothing_is_given_up_without_the_key, reset),
        cmocka_unit_test_setup(
            test_a_disk_that_tables_have_filled_gets_no_gap_for_a_few_segments, reset),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
