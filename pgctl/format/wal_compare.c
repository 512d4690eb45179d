#include "pgctl/format/wal_compare.h"

#include <string.h>

#include "base/number.h"
#include "pgfiles/position.h"
#include "pgfiles/wal_record.h"

bool wal_page_is_used(const uint8_t *page, uint64_t lsn, uint32_t size_bytes)
{
    return size_bytes > WAL_HEADER_BYTES_MAX && wal_page_read_header(page).lsn == lsn;
}

bool wal_has_no_predecessor(const uint8_t *segment, uint64_t lsn, uint32_t size_bytes)
{
    const uint8_t *record = &segment[WAL_HEADER_BYTES_MAX];
    struct wal_record_header header;

    if (size_bytes < WAL_HEADER_BYTES_MAX + WAL_RECORD_BYTES_MIN ||
        !wal_page_is_used(segment, lsn, size_bytes) ||
        wal_page_read_header(segment).rest_bytes != 0) {
        return false;
    }
    header = wal_record_read_header(record);
    return header.total_bytes >= WAL_RECORD_BYTES_MIN &&
           header.total_bytes <= size_bytes - WAL_HEADER_BYTES_MAX && header.previous_lsn == 0 &&
           wal_record_matches_checksum(record);
}

/* Another record begins behind the same one. It may be too long for a look at its checksum, but
 * damage would not spare the field between these two. */
static bool is_rival(const uint8_t *record, const uint8_t *other)
{
    const struct wal_record_header a = wal_record_read_header(record);
    const struct wal_record_header b = wal_record_read_header(other);

    return a.total_bytes != b.total_bytes && a.previous_lsn == b.previous_lsn &&
           a.checksum != b.checksum;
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
        bytes = at + WAL_RECORD_BYTES_MIN <= size_bytes ? wal_record_read_bytes(&page[at]) : 0;
        if (bytes < WAL_RECORD_BYTES_MIN || at + bytes > size_bytes ||
            !wal_record_matches_checksum(&page[at])) {
            break;
        }
        if (memcmp(&page[at], &other[at], bytes) != 0) {
            return at;
        }
        comparison->shares_record = true;
        comparison->shares_commit |= wal_record_read_header(&page[at]).kind == WAL_KIND_COMMIT;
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
