#include "daemon/slow_turns.h"
#include "tests/lib/test.h"

#define BUSY "the loop was busy or not scheduled for "

TEST(test_a_slow_machine_gets_one_line_a_minute)
{
    struct turns turns = {0};
    char line[TURNS_LINE_SIZE];

    assert_false(turns_note(&turns, 50, 5000, 1000, line));
    assert_true(turns_note(&turns, 70, 5000, 1100, line));
    assert_string_equal(line, BUSY "70 ms");
    for (uint64_t now_ms = 1500; now_ms < 61000; now_ms += 500) {
        assert_false(turns_note(&turns, now_ms == 9000 ? 139 : 80, 5000, now_ms, line));
    }
    assert_true(turns_note(&turns, 0, 5000, 61000, line));
    assert_string_equal(line, BUSY "139 ms at most; further slow turns in the last minute: 119");
    assert_false(turns_note(&turns, 200, 5000, 62000, line));
    assert_true(turns_note(&turns, 0, 5000, 121000, line));
    assert_string_equal(line, BUSY "200 ms at most; further slow turns in the last minute: 1");

    /* After a calm minute the next one is news again. */
    assert_false(turns_note(&turns, 0, 5000, 181000, line));
    assert_true(turns_note(&turns, 51, 5000, 182000, line));
}

TEST(test_a_much_longer_turn_or_one_that_may_begin_a_failover_is_told_at_once)
{
    struct turns turns = {0};
    char line[TURNS_LINE_SIZE];

    assert_true(turns_note(&turns, 150, 2000, 1000, line));
    assert_true(turns_note(&turns, 300, 2000, 2000, line));
    assert_false(turns_note(&turns, 399, 2000, 3000, line));
    assert_true(turns_note(&turns, 400, 2000, 4000, line));
    assert_true(turns_note(&turns, 400, 2000, 5000, line));
    assert_string_equal(line, BUSY "400 ms");
}
