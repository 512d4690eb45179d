#include "tests/lib/test.h"

#include <string.h>

#include "api/http/fair.h"

static struct fair fair;
static struct fair_place places[FAIR_PLACES_MAX + FAIR_SPARE];

static struct ip v4(uint32_t number)
{
    struct ip address = {
        {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 10}
    };

    address.bytes[13] = (uint8_t)(number >> 16);
    address.bytes[14] = (uint8_t)(number >> 8);
    address.bytes[15] = (uint8_t)number;
    return address;
}

static void set_up(void)
{
    memset(places, 0, sizeof places);
    fair_init(&fair, 100);
}

AROUND_EACH_TEST(set_up, NULL);

/* Connection `which` from `address`; the one that had to go for it has left. */
static struct fair_place *enter(uint32_t which, struct ip address)
{
    struct fair_place *superfluous = fair_enter(&fair, &places[which], &address);

    if (superfluous != NULL) {
        fair_leave(&fair, superfluous);
    }
    return superfluous;
}

TEST(test_each_caller_has_its_turn)
{
    for (uint32_t i = 0; i < 10; i++) {
        assert_null(enter(i, v4(i < 8 ? 1 : i))); /* Eight of one caller, two of others. */
        fair_ready(&fair, &places[i]);
        fair_ready(&fair, &places[i]); /* Said twice is said once. */
    }
    assert_ptr_equal(fair_next(&fair), &places[0]);
    assert_ptr_equal(fair_next(&fair), &places[8]);
    assert_ptr_equal(fair_next(&fair), &places[9]);
    fair_ready(&fair, &places[9]);
    assert_ptr_equal(fair_next(&fair), &places[1]);
    assert_ptr_equal(fair_next(&fair), &places[9]);
    for (uint32_t i = 2; i < 8; i++) {
        assert_true(fair_has_ready(&fair));
        assert_ptr_equal(fair_next(&fair), &places[i]);
    }
    assert_false(fair_has_ready(&fair));
    assert_null(fair_next(&fair));
}

TEST(test_the_caller_with_the_most_connections_loses_its_oldest)
{
    for (uint32_t i = 0; i < 100; i++) {
        assert_null(enter(i, v4(i % 10 == 0 ? 1 : 2))); /* 10 and 90. */
    }
    fair_renew(&fair, &places[1]);
    assert_ptr_equal(enter(100, v4(3)), &places[2]);
    assert_ptr_equal(enter(101, v4(2)), &places[3]);
    fair_leave(&fair, &places[0]);
    assert_null(enter(102, v4(2))); /* There is room again. */
}

TEST(test_callers_with_few_connections_lose_none_for_having_the_most)
{
    /* A load balancer makes some checks at a time, among many callers that have one each. */
    for (uint32_t i = 0; i < 90; i++) {
        assert_null(enter(i, v4(100 + i)));
    }
    for (uint32_t i = 90; i < 100; i++) {
        assert_null(enter(i, v4(1)));
    }
    for (uint32_t i = 0; i < 90; i++) {
        assert_ptr_equal(enter(100 + i, v4(1000 + i)), &places[i]);
    }
}

TEST(test_one_caller_has_its_own_limit)
{
    fair_init(&fair, FAIR_PLACES_MAX);
    for (uint32_t i = 0; i < FAIR_CALLER_MAX; i++) {
        assert_null(enter(i, v4(1)));
    }
    assert_ptr_equal(enter(FAIR_CALLER_MAX, v4(1)), &places[0]);
    assert_null(enter(FAIR_CALLER_MAX + 1, v4(2)));
}

/* But the neighbours of this node are many machines, and one may be the load balancer. */
TEST(test_whoever_has_one_ipv6_address_has_its_network)
{
    const struct ip near = {
        {0xfd, 2, [15] = 1}
    };
    struct ip address = {
        {0xfd, 1}
    };
    struct ip caller;

    fair_init(&fair, FAIR_PLACES_MAX);
    for (uint32_t i = 0; i < FAIR_CALLER_MAX; i++) {
        address.bytes[15] = (uint8_t)i;
        address.bytes[8] = (uint8_t)(i >> 8);
        assert_null(enter(i, fair_caller_of(&address, &near)));
    }
    assert_ptr_equal(enter(FAIR_CALLER_MAX, fair_caller_of(&address, &near)), &places[0]);
    address.bytes[7] = 1; /* Another network. */
    assert_null(enter(FAIR_CALLER_MAX + 1, fair_caller_of(&address, &near)));
    address.bytes[7] = 0;
    caller = fair_caller_of(&address, &address);
    assert_memory_equal(&caller, &address, sizeof caller);
}

/* Everything at random: each connection that is ready has its turn, and nothing is lost. */
TEST(test_nothing_is_lost)
{
    static bool ready[200];
    uint32_t seed = 1;

    for (uint32_t i = 0; i < 100000; i++) {
        uint32_t which;
        struct fair_place *place;

        seed = seed * 1664525u + 1013904223u;
        which = (seed >> 16) % ARRAY_SIZE(ready);
        place = &places[which];
        if (place->caller == NULL) {
            const struct fair_place *gone = enter(which, v4(which % 7 == 0 ? which : which % 7));

            if (gone != NULL) {
                ready[gone - places] = false;
            }
        } else if (i % 5 == 0) {
            fair_leave(&fair, place);
            ready[which] = false;
        } else if (i % 5 == 1) {
            place = fair_next(&fair);
            assert_true(place == NULL || ready[place - places]);
            ready[place == NULL ? 0 : place - places] = false;
        } else {
            fair_ready(&fair, place);
            ready[which] = true;
        }
        assert_true(fair.count <= 100);
    }
    for (const struct fair_place *place = fair_next(&fair); place != NULL;
         place = fair_next(&fair)) {
        assert_true(ready[place - places]);
        ready[place - places] = false;
    }
    for (size_t i = 0; i < ARRAY_SIZE(ready); i++) {
        assert_false(ready[i]);
    }
}
