/*
 * Which differences between two pages of WAL show another history.
 */
#include <string.h>

#include "base/bytes.h"
#include "pgctl/format/wal_compare.h"
#include "tests/lib/test.h"

#define PAGE_BYTES 8192
#define FIRST      24 /* Where the records begin in their page. */
#define SECOND     88
#define COMMIT     1 /* Resource managers. */
#define HEAP       10

static const uint64_t page_lsn = 0x3002000;
static uint8_t ours[2 * PAGE_BYTES];
static uint8_t theirs[2 * PAGE_BYTES];

static void put_record(uint8_t *record, uint32_t bytes, uint8_t manager, uint8_t content)
{
    uint32_t crc;

    memcpy(record, &bytes, sizeof bytes);
    memcpy(&record[8], &page_lsn, sizeof page_lsn);
    record[17] = manager;
    memset(&record[24], content, bytes - 24);
    crc = crc32c(crc32c(0, &record[24], bytes - 24), record, 20);
    memcpy(&record[20], &crc, sizeof crc);
}

static void begin_equal(void)
{
    memset(ours, 0, sizeof ours);
    memcpy(&ours[8], &page_lsn, sizeof page_lsn);
    put_record(&ours[FIRST], 61, HEAP, 'a');
    put_record(&ours[SECOND], 34, COMMIT, 'b');
    memcpy(theirs, ours, sizeof theirs);
}

static struct wal_comparison compare(uint32_t size_bytes)
{
    struct wal_comparison found = {.shape.segment_bytes = 1 << 24, .shape.page_bytes = PAGE_BYTES};

    wal_compare(&found, page_lsn, ours, theirs, size_bytes);
    return found;
}

static bool has_diverged(void)
{
    const struct wal_comparison found = compare(PAGE_BYTES);

    return wal_has_diverged(&found);
}

TEST(test_only_a_whole_commit_ends_the_search)
{
    begin_equal();
    assert_false(has_diverged());
    assert_true(compare(SECOND + 34).shares_commit);
    assert_false(compare(SECOND + 33).shares_commit);
    assert_true(compare(SECOND + 33).shares_record);
}

TEST(test_another_record_of_any_length_is_another_history)
{
    begin_equal();
    put_record(&ours[SECOND], 34, COMMIT, 'c');
    assert_true(has_diverged());
    put_record(&ours[SECOND], PAGE_BYTES, HEAP, 'c');
    assert_true(has_diverged());
}

TEST(test_damage_and_an_earlier_end_are_no_other_history)
{
    uint8_t *const sides[] = {ours, theirs};

    for (uint32_t i = 0; i < 2 * 128; i++) {
        begin_equal();
        sides[i % 2][i / 2] ^= 0xff;
        assert_false(has_diverged());
        begin_equal();
        memset(&sides[i % 2][i / 2], 0, PAGE_BYTES);
        assert_false(has_diverged());
    }
}

TEST(test_a_recycled_page_has_no_records)
{
    begin_equal();
    put_record(&theirs[FIRST], 61, HEAP, 'c');
    theirs[11]--;
    assert_false(has_diverged());
}
