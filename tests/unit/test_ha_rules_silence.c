#include "ha/rules/silence.h"

#include "tests/lib/test.h"

TEST(test_the_longest_silence_is_kept_for_a_day)
{
    struct silence silence = {0};

    assert_int_equal(silence_longest_ms(&silence, 0, 2000), 200);
    silence_note(&silence, 5 * SILENCE_HOUR_MS, 900, 2000);
    silence_note(&silence, 5 * SILENCE_HOUR_MS + 1, 100, 2000);
    silence_note(&silence, 9 * SILENCE_HOUR_MS, 500, 2000);
    assert_int_equal(silence_longest_ms(&silence, 29 * SILENCE_HOUR_MS - 1, 2000), 900);
    assert_int_equal(silence_longest_ms(&silence, 29 * SILENCE_HOUR_MS, 2000), 500);
    silence_note(&silence, 29 * SILENCE_HOUR_MS, 300, 2000); /* It takes the place of the first. */
    assert_int_equal(silence_longest_ms(&silence, 33 * SILENCE_HOUR_MS, 2000), 300);
}

TEST(test_the_slow_rounds_of_an_earlier_ttl_are_no_silence)
{
    struct silence silence = {0};

    silence_note(&silence, 1000, 3050, 30000);
    assert_int_equal(silence_longest_ms(&silence, 2000, 30000), 3050);
    assert_int_equal(silence_longest_ms(&silence, 2000, 2000), 250);
}
