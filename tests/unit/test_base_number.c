#include "base/number.h"

#include "tests/lib/test.h"

TEST(test_min_and_max)
{
    assert_int_equal(u64_min(1, 2), 1);
    assert_int_equal(u64_min(2, 1), 1);
    assert_int_equal(u64_max(1, 2), 2);
    assert_int_equal(u64_max(2, UINT64_MAX), UINT64_MAX);
}
