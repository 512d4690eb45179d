#include "pgctl/format/wal_compare.h"

#include <string.h>

#include "base/bytes.h"
#include "base/number.h"
#include "pgfiles/position.h"
#include "pgfiles/wal_page.h"

#define RECORD_PREVIOUS_OFFSET 8    /* xl_prev */
#define RECORD_KIND_OFFSET     16   /* xl_info */
#define RECORD_MANAGER_OFFSET  17   /* xl_rmid */
#define RECORD_CRC_OFFSET      20   /* xl_crc */
#define MANAGER_TRANSACTION    1    /* RM_XACT_ID */
#define KIND_MASK              0x70 /* XLOG_XACT_OPMASK */
#define KIND_COMMIT            0    /* XLOG_XACT_COMMIT */

/* WAL has the byte order of its machine. */
static uint32_t read_word(const uint8_t *bytes)
{
    uint32_t word;

    memcpy(&word, bytes, sizeof word);
    return word;
}

bool wal_page_is_used(const uint8_t *page, uint64_t lsn, uint32_t size_bytes)
{
    return size_bytes > WAL_HEADER_BYTES_MAX && wal_page_read_header(page).lsn == lsn;
}

static bool matches_checksum(const uint8_t *record, uint32_t bytes)
{
    const uint32_t crc = crc32c(0, &record[WAL_RECORD_BYTES_MIN], bytes - WAL_RECORD_BYTES_MIN);

    return crc32c(crc, record, RECORD_CRC_OFFSET) == read_word(&record[RECORD_CRC_OFFSET]);
}

bool wal_has_no_predecessor(const uint8_t *segment, uint64_t lsn, uint32_t size_bytes)
{
    static const uint8_t none[sizeof(uint64_t)] = {0};
    const uint8_t *record = &segment[WAL_HEADER_BYTES_MAX];
    uint32_t bytes;

    if (size_bytes < WAL_HEADER_BYTES_MAX + WAL_RECORD_BYTES_MIN ||
        !wal_page_is_used(segment, lsn, size_bytes) ||
        wal_page_read_header(segment).rest_bytes != 0) {
        return false;
    }
    bytes = read_word(record);
    return bytes >= WAL_RECORD_BYTES_MIN && bytes <= size_bytes - WAL_HEADER_BYTES_MAX &&
           memcmp(&record[RECORD_PREVIOUS_OFFSET], none, sizeof none) == 0 &&
           matches_checksum(record, bytes);
}

/* Another record begins behind the same one. It may be too long for a look at its checksum, but
 * damage would not spare the field between these two. */
static bool is_rival(const uint8_t *record, const uint8_t *other)
{
    return read_word(record) != read_word(other) &&
           memcmp(
               &record[RECORD_PREVIOUS_OFFSET], &other[RECORD_PREVIOUS_OFFSET], sizeof(uint64_t)) ==
               0 &&
           read_word(&record[RECORD_CRC_OFFSET]) != read_word(&other[RECORD_CRC_OFFSET]);
}

/* Where `page` has its first record that `other` lacks; 0: it has none. */
static uint64_t find_own_record(
    struct wal_comparison *comparison, uint64_t page_lsn, const uint8_t *page, const uint8_t *other,
    uint32_t size_bytes)
{
    uint64_t at = wal_record_begin(page_lsn, comparison->shape) - page_lsn;
    uint32_t bytes; /* At first those of a record that began on an earlier page. */

    if (!wal_page_is_used(page, page_lsn, size_bytes)) {
        return 0;
    }
    for (bytes = wal_page_read_header(page).rest_bytes; bytes < size_bytes;) {
        at = wal_record_end(page_lsn + at, bytes, comparison->shape) - page_lsn;
        bytes = at + WAL_RECORD_BYTES_MIN <= size_bytes ? read_word(&page[at]) : 0;
        if (bytes < WAL_RECORD_BYTES_MIN || at + bytes > size_bytes ||
            !matches_checksum(&page[at], bytes)) {
            break;
        }
        if (memcmp(&page[at], &other[at], bytes) != 0) {
            return at;
        }
        comparison->shares_record = true;
        comparison->shares_commit |= page[at + RECORD_MANAGER_OFFSET] == MANAGER_TRANSACTION &&
                                     (page[at + RECORD_KIND_OFFSET] & KIND_MASK) == KIND_COMMIT;
    }
    return 0;
}

void wal_compare(
    struct wal_comparison *comparison, uint64_t lsn, const uint8_t *ours, const uint8_t *theirs,
    uint32_t size_bytes)
{
    for (uint32_t at = 0; at < size_bytes; at += comparison->shape.page_bytes) {
        const uint32_t bytes = (uint32_t)u64_min(size_bytes - at, comparison->shape.page_bytes);
        const uint64_t own = find_own_record(comparison, lsn + at, &theirs[at], &ours[at], bytes);

        comparison->theirs_has_own |= own != 0;
        if (find_own_record(comparison, lsn + at, &ours[at], &theirs[at], bytes) != 0 ||
            (own != 0 && is_rival(&theirs[at + own], &ours[at + own]))) {
            comparison->ours_has_own = true;
        }
    }
}
