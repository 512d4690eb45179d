#include "base/time.h"

#include "tests/lib/test.h"

TEST(test_sums_end_at_never)
{
    assert_int_equal(time_add(5, 7), 12);
    assert_int_equal(time_add(TIME_NEVER, 0), TIME_NEVER);
    assert_int_equal(time_add(TIME_NEVER, 1), TIME_NEVER);
    assert_int_equal(time_add(TIME_NEVER - 1, 1), TIME_NEVER);
    assert_int_equal(time_add(TIME_NEVER - 1, 2), TIME_NEVER);
    assert_int_equal(time_add(1, TIME_NEVER), TIME_NEVER);
}

TEST(test_differences_begin_at_zero)
{
    assert_int_equal(time_since(12, 5), 7);
    assert_int_equal(time_since(5, 5), 0);
    assert_int_equal(time_since(5, 12), 0);
}

TEST(test_a_pause_doubles_with_each_failure_up_to_the_longest)
{
    assert_int_equal(time_pause(500, 0, 3000), 0);
    assert_int_equal(time_pause(500, 1, 3000), 500);
    assert_int_equal(time_pause(500, 2, 3000), 1000);
    assert_int_equal(time_pause(500, 3, 3000), 2000);
    assert_int_equal(time_pause(500, 4, 3000), 3000);
    assert_int_equal(time_pause(500, UINT64_MAX, 3000), 3000);
}

/*
 * What makes leases not overlap: seen from a clock that runs 1 % fast, the shortened span is over
 * before one of 1 % slow has counted the lengthened one. In hundredths, so that nothing is rounded.
 */
TEST(test_a_shortened_span_ends_before_a_lengthened_one_on_any_clock)
{
    for (uint64_t span_ms = 0; span_ms <= 20000; span_ms++) {
        const uint64_t shorter_ms = time_shorten(span_ms);
        const uint64_t longer_ms = time_lengthen(span_ms);

        assert_true(shorter_ms * 100 <= span_ms * 99);
        assert_true(shorter_ms * 100 + 100 > span_ms * 99);
        assert_true(longer_ms * 100 >= span_ms * 101);
        assert_true(longer_ms * 100 < span_ms * 101 + 100);
    }
}
