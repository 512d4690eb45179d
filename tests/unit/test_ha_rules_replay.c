/*
 * The rate of replay, and the time that follows from it.
 */
#include "base/text.h"
#include "ha/rules/replay.h"
#include "tests/lib/test.h"

#define MB UINT64_C(1000000)

static struct replay_pace pace;
static struct pg_facts facts;
static uint64_t now_ms;

static void begin(void)
{
    pace = (struct replay_pace){.rate = 0};
    facts = (struct pg_facts){.run = PG_RUN_UP, .in_recovery = true, .replayed_lsn = MB};
    facts.position.lsn = MB;
    now_ms = 1000;
    replay_measure(&pace, &facts, now_ms);
}

/* In each second it receives and replays so many bytes. */
static void pass(uint32_t seconds, uint64_t received, uint64_t replayed)
{
    for (uint32_t i = 0; i < seconds; i++) {
        now_ms += 1000;
        facts.position.lsn += received;
        facts.replayed_lsn += replayed;
        replay_measure(&pace, &facts, now_ms);
    }
}

TEST(test_the_rate_is_measured_while_wal_waits)
{
    begin();
    pass(2, 10 * MB, 2 * MB);
    assert_int_equal(pace.rate, 2 * MB);
    pass(60, 10 * MB, MB / 2);
    assert_in_range(pace.rate, MB / 2, MB / 2 + MB / 100);
}

TEST(test_a_standby_that_keeps_up_is_not_taken_for_slow)
{
    begin();
    pass(1, 100, 0); /* Each look finds a little that has just come. */
    pass(30, 1000, 1000);
    assert_int_equal(pace.rate, 0);
    pass(3, 90 * MB, 90 * MB);
    pass(30, 1000, 1000);
    assert_int_equal(pace.rate, 90 * MB);
}

TEST(test_a_low_rate_is_forgotten_when_it_has_caught_up)
{
    begin();
    pass(5, 2000, 1000);
    assert_int_equal(pace.rate, 1000);
    pass(1, 0, 5000);
    assert_int_equal(pace.rate, 0);
}

TEST(test_time_in_which_replay_is_held_does_not_count)
{
    bool *const reasons[] = {&facts.replay_paused, &facts.replay_delayed, &facts.replay_conflicts};

    for (size_t i = 0; i < ARRAY_SIZE(reasons); i++) {
        begin();
        pass(3, 10 * MB, 2 * MB);
        *reasons[i] = true;
        pass(30, MB, 0);
        *reasons[i] = false;
        pass(2, MB, 2 * MB);
        assert_int_equal(pace.rate, 2 * MB);
    }
}

TEST(test_the_time_follows_from_the_rate_and_from_a_standstill)
{
    static struct ha_status status = {
        .run = PG_RUN_UP, .in_recovery = true, .position.lsn = 81 * MB, .replayed_lsn = MB};
    char sentence[80];
    struct text text;

    assert_int_equal(replay_left_ms(&status), 4000); /* An older version tells no rate. */
    status.replay_rate = 2 * MB;
    assert_int_equal(replay_left_ms(&status), 40000);
    status.replay_stood_ms = 5000;
    assert_int_equal(replay_left_ms(&status), 45000);
    status.in_recovery = false;
    assert_int_equal(replay_left_ms(&status), 0);
    text_init(&text, sentence, sizeof sentence);
    replay_describe(80 << 20, 600000, &text);
    assert_string_equal(sentence, "80 MB, which takes about 10 min");
}
