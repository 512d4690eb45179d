#include "base/sparse.h"

#include <string.h>

#include "tests/lib/test.h"

#define BYTES 10000

TEST(test_each_byte_is_cleared_and_copied_and_no_other)
{
    static const size_t places[] = {0, 1, 4095, 4096, 4097, 8191, 8192, BYTES - 1};
    static const char zeros[BYTES];
    static char source[BYTES + 1];
    static char target[BYTES + 1];

    source[BYTES] = 's';
    target[BYTES] = 't';
    for (size_t i = 0; i < ARRAY_SIZE(places); i++) {
        source[places[i]] = 'x';
        sparse_copy(target, source, BYTES);
        assert_memory_equal(target, source, BYTES);
        sparse_clear(source, BYTES);
        assert_memory_equal(source, zeros, BYTES);
    }
    memset(source, 'x', BYTES);
    sparse_clear(source, BYTES);
    assert_memory_equal(source, zeros, BYTES);
    assert_int_equal(source[BYTES], 's');
    assert_int_equal(target[BYTES], 't');
}
