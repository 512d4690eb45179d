#include "daemon/balancers.h"

#include "tests/lib/test.h"

#define STOP_MS 100000 /* The answer is "no" from here on. */

static void ask(struct balancers *balancers, uint8_t host, uint64_t now_ms)
{
    const struct ip address = ip_of_v4((const uint8_t[]){10, 0, 0, host});

    balancers_note(balancers, &address, now_ms < STOP_MS, now_ms);
}

TEST(test_without_a_balancer_a_stop_does_not_wait)
{
    struct balancers balancers = {.overflowed_ms = 0};

    assert_true(balancers_know(&balancers, STOP_MS, STOP_MS));
    ask(&balancers, 1, STOP_MS - BALANCERS_KNOWN_MS);
    assert_false(balancers_watch(&balancers, STOP_MS));
    assert_true(balancers_know(&balancers, STOP_MS, STOP_MS));
}

TEST(test_a_stop_waits_until_each_balancer_has_heard_of_it)
{
    struct balancers balancers = {.overflowed_ms = 0};

    ask(&balancers, 1, STOP_MS - 30);
    ask(&balancers, 2, STOP_MS - 10);
    ask(&balancers, 1, STOP_MS + 5);
    assert_false(balancers_know(&balancers, STOP_MS, STOP_MS + 190));
    ask(&balancers, 2, STOP_MS + 190);
    ask(&balancers, 2, STOP_MS + 195);
    assert_false(balancers_know(&balancers, STOP_MS, STOP_MS + 190 + BALANCERS_ACT_MS - 1));
    assert_true(balancers_know(&balancers, STOP_MS, STOP_MS + 190 + BALANCERS_ACT_MS));
}

TEST(test_balancers_that_share_an_address_get_a_least_time)
{
    struct balancers balancers = {.overflowed_ms = 0};

    ask(&balancers, 1, STOP_MS + 1);
    assert_false(balancers_know(&balancers, STOP_MS, STOP_MS + BALANCERS_LEAST_MS - 1));
    assert_true(balancers_know(&balancers, STOP_MS, STOP_MS + BALANCERS_LEAST_MS));
}

TEST(test_more_balancers_than_places_get_the_longest_time)
{
    struct balancers balancers = {.overflowed_ms = 0};

    for (uint8_t host = 0; host <= BALANCERS_MAX; host++) {
        ask(&balancers, host, STOP_MS + 1);
    }
    assert_false(balancers_know(&balancers, STOP_MS, STOP_MS + BALANCERS_MOST_MS - 1));
    assert_true(balancers_know(&balancers, STOP_MS, STOP_MS + BALANCERS_MOST_MS));
}
