#include "base/clock_sys.h"

#include <time.h>

#include "tests/lib/test.h"

TEST(test_the_boot_clock_is_the_kernels)
{
    struct timespec boot;
    uint64_t now_ms;

    assert_int_equal(clock_gettime(CLOCK_BOOTTIME, &boot), 0);
    now_ms = clock_boot_ms();
    assert_true(now_ms >= (uint64_t)boot.tv_sec * 1000);
    assert_true(now_ms < (uint64_t)boot.tv_sec * 1000 + 60000);
}

TEST(test_the_boot_clock_never_goes_back)
{
    uint64_t before_ms = clock_boot_ms();

    for (int i = 0; i < 10000; i++) {
        const uint64_t now_ms = clock_boot_ms();

        assert_true(now_ms >= before_ms);
        before_ms = now_ms;
    }
}

TEST(test_the_wall_clock_counts_from_1970)
{
    const uint64_t seconds = (uint64_t)time(NULL);
    const uint64_t now_ms = clock_wall_ms();

    /* time() may lag behind by a tick of the kernel. */
    assert_true(now_ms + 1000 > seconds * 1000);
    assert_true(now_ms < (seconds + 60) * 1000);
}

TEST(test_random_values_differ_in_every_bit)
{
    uint64_t ones = 0;
    uint64_t zeros = 0;

    for (int i = 0; i < 128; i++) {
        const uint64_t value = clock_random_u64();

        ones |= value;
        zeros |= ~value;
    }
    assert_int_equal(ones, UINT64_MAX);
    assert_int_equal(zeros, UINT64_MAX);
}
