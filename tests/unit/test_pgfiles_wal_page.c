#include "pgfiles/wal_page.h"

#include <string.h>

#include "tests/lib/test.h"

/* tests/io/test_pgfiles_control.c has the whole pages of real servers. */
TEST(test_a_page_was_begun_if_it_has_its_address_and_any_magic)
{
    const uint64_t words[2] = {0xFFFF, 0x3002000};
    uint8_t page[sizeof words];

    memcpy(page, words, sizeof page);
    assert_true(wal_page_was_begun(page, sizeof page, 0x3002000));
    assert_false(wal_page_was_begun(page, sizeof page - 1, 0x3002000));
    assert_false(wal_page_was_begun(page, sizeof page, 0x4002000));
    memset(page, 0, sizeof words[0]);
    assert_false(wal_page_was_begun(page, sizeof page, 0x3002000));
}
