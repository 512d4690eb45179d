#include "base/limit.h"

#include "tests/lib/test.h"

TEST(test_a_key_is_silent_until_its_time_is_over)
{
    struct limit limit = {.span_ms = 100};

    assert_true(limit_allows(&limit, 7, 1000));
    assert_false(limit_allows(&limit, 7, 1000));
    assert_false(limit_allows(&limit, 7, 1099));
    assert_true(limit_allows(&limit, 8, 1099));
    assert_true(limit_allows(&limit, 7, 1100));
    assert_false(limit_allows(&limit, 7, 1101));
}

TEST(test_more_keys_than_places_are_silent)
{
    struct limit limit = {.span_ms = 100};

    for (uint64_t key = 0; key < LIMIT_KEYS_MAX; key++) {
        assert_true(limit_allows(&limit, key, 50));
    }
    assert_false(limit_allows(&limit, 1000, 50));
    assert_false(limit_allows(&limit, 0, 149));
    assert_true(limit_allows(&limit, 1000, 150));
}
