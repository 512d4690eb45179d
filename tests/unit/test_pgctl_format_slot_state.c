#include "pgctl/format/slot_state.h"

#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "pgctl/format/slot_names.h"
#include "tests/lib/test.h"

/* Slot "x" of PostgreSQL 15, with plugin pgoutput. */
#define ZEROS_16 "00000000000000000000000000000000"
#define HEAD     "a11c05016d67a06b02000000b8000000"
#define NAME     "78000000000000000000000000000000" ZEROS_16 ZEROS_16 ZEROS_16
#define REST                                                           \
    "004000000000000000000000d6020000f8129201000000000000000000000000" \
    "3013920100000000000000000000000000"                               \
    "70676f7574707574"                                                 \
    "000000000000000000000000000000" ZEROS_16 ZEROS_16 ZEROS_16

TEST(test_the_file_of_a_slot_is_read)
{
    struct slot_state slot;

    assert_true(slot_state_read(HEAD NAME REST, "x", &slot));
    assert_int_equal(slot.size, 200);
    assert_int_equal(slot.restart_lsn, 0x19212F8);
    assert_int_equal(slot.bytes[0], 0xa1);
}

TEST(test_what_postgresql_would_not_start_with_is_refused)
{
    char text[] = HEAD NAME REST;
    char long_text[SLOT_STATE_SIZE * 2 + 3];
    struct slot_state slot;

    assert_false(slot_state_read(text, "y", &slot));
    assert_int_equal(slot.size, 0);
    assert_false(slot_state_read("", "x", &slot));
    assert_false(slot_state_read("a", "x", &slot));
    for (size_t i = 0; i < sizeof text - 1; i++) {
        const char was = text[i];

        text[i] = was == '0' ? '1' : '0';
        assert_false(slot_state_read(text, "x", &slot));
        text[i] = '\0'; /* The rest is missing. */
        assert_false(slot_state_read(text, "x", &slot));
        text[i] = was;
    }
    memset(long_text, '0', sizeof long_text);
    long_text[sizeof long_text - 1] = '\0';
    assert_false(slot_state_read(long_text, "x", &slot));
}

TEST(test_the_snapshot_may_be_missing_but_not_cut_off)
{
    static char long_text[SLOT_SNAPSHOT_SIZE * 2 + 3];
    struct slot_state slot;

    assert_true(slot_state_read(HEAD NAME REST, "x", &slot));
    assert_true(slot_state_add_snapshot(NULL, &slot));
    assert_int_equal(slot.snapshot_size, 0);
    assert_true(slot_state_add_snapshot("a1ff", &slot));
    assert_int_equal(slot.snapshot_size, 2);
    assert_int_equal(slot.snapshot[1], 0xff);
    memset(long_text, '0', sizeof long_text - 1);
    assert_false(slot_state_add_snapshot(long_text, &slot));
}

TEST(test_the_file_of_any_slot_is_summarized)
{
    struct slot_summary summary;
    struct slot_state slot;

    assert_true(slot_state_read(HEAD NAME REST, "x", &slot));
    assert_true(slot_state_summarize(slot.bytes, slot.size, &summary));
    assert_true(summary.is_logical && summary.is_persistent);
    assert_int_equal(summary.restart_lsn, 0x19212F8);
    slot.bytes[81] = 0; /* It has no database ... */
    slot.bytes[84] = 2; /* ... and is temporary. */
    assert_true(slot_state_summarize(slot.bytes, slot.size, &summary));
    assert_false(summary.is_logical || summary.is_persistent);
    assert_false(slot_state_summarize(slot.bytes, 100, &summary));
    assert_false(slot_state_summarize(&slot.bytes[1], slot.size - 1, &summary));
}

TEST(test_a_copy_keeps_failover_and_is_not_one_that_postgresql_keeps)
{
    struct slot_summary summary;
    struct slot_state slot;
    struct slot_state copy;
    uint32_t checksum;
    char hex[2 * SLOT_STATE_SIZE + 1];

    assert_true(slot_state_read(HEAD NAME REST, "x", &slot));
    assert_true(slot_state_summarize(slot.bytes, slot.size, &summary) && !summary.has_failover);
    slot.bytes[193] = slot.bytes[194] = 1; /* Version 17 has synced and failover there. */
    checksum = crc32c(0, &slot.bytes[8], slot.size - 8);
    memcpy(&slot.bytes[4], &checksum, sizeof checksum);
    for (int round = 0; round < 2; round++) { /* The second one checks the new checksum. */
        for (size_t i = 0; i < slot.size; i++) {
            (void)snprintf(&hex[2 * i], 3, "%02x", slot.bytes[i]);
        }
        assert_true(slot_state_read(hex, "x", &copy));
        assert_int_equal(copy.bytes[193], 0);
        slot = copy;
    }
    assert_true(slot_state_summarize(copy.bytes, copy.size, &summary) && summary.has_failover);
    copy.bytes[104] = 2; /* PostgreSQL has invalidated it, so no failover can lose it. */
    assert_true(slot_state_summarize(copy.bytes, copy.size, &summary));
    assert_int_equal(summary.restart_lsn, 0);
}

TEST(test_transactions_are_compared_across_their_last_number)
{
    assert_true(slot_xid_reaches(731, 731));
    assert_true(slot_xid_reaches(732, 731));
    assert_false(slot_xid_reaches(731, 732));
    assert_true(slot_xid_reaches(5, UINT32_MAX - 5));
    assert_false(slot_xid_reaches(UINT32_MAX - 5, 5));
}

TEST(test_a_physical_slot_is_made_in_the_layout_of_any_other)
{
    struct slot_state logical;
    struct slot_state physical;
    struct slot_layout layout;
    struct slot_summary summary;

    assert_true(slot_state_read(HEAD NAME REST, "x", &logical));
    assert_true(slot_state_read_layout(logical.bytes, logical.size, &layout));
    assert_true(slot_state_make_physical(layout, "cdc", &physical));
    assert_true(slot_state_read_layout(physical.bytes, physical.size, &layout));
    assert_true(layout.version == 2 && layout.size == logical.size);
    assert_true(slot_state_summarize(physical.bytes, physical.size, &summary));
    assert_true(!summary.is_logical && summary.is_persistent && summary.restart_lsn == 0);

    assert_false(slot_state_make_physical(layout, "../cdc", &physical));
    assert_false(slot_state_make_physical((struct slot_layout){2, 0}, "cdc", &physical));
    assert_false(slot_state_make_physical((struct slot_layout){2, 513}, "cdc", &physical));
    logical.bytes[100] ^= 1;
    assert_false(slot_state_read_layout(logical.bytes, logical.size, &layout));
}

TEST(test_a_set_of_names_takes_each_valid_name_once)
{
    static struct slot_names names;
    char bytes[32];
    struct text text;

    assert_true(slot_names_parse(&names, "\n a  b_2 a\n"));
    assert_false(slot_names_parse(&names, "../x it's " ZEROS_16 ZEROS_16 " c"));
    text_init(&text, bytes, sizeof bytes);
    slot_names_print(&names, &text);
    assert_string_equal(bytes, "a b_2 c");
}
