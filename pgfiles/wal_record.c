#include "pgfiles/wal_record.h"

#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"

#define XID_OFFSET      4  /* xl_xid */
#define PREVIOUS_OFFSET 8  /* xl_prev */
#define CHECKSUM_OFFSET 20 /* xl_crc */

#define MANAGER_TRANSACTION 1  /* RM_XACT_ID */
#define MANAGER_HEAP        10 /* RM_HEAP_ID */

struct wal_record_header wal_record_read_header(const uint8_t *record)
{
    struct wal_record_header header = {
        .total_bytes = wal_record_read_bytes(record),
        .kind = wal_record_read_kind(&record[WAL_RECORD_KIND_OFFSET]),
    };

    memcpy(&header.xid, &record[XID_OFFSET], sizeof header.xid);
    memcpy(&header.previous_lsn, &record[PREVIOUS_OFFSET], sizeof header.previous_lsn);
    memcpy(&header.checksum, &record[CHECKSUM_OFFSET], sizeof header.checksum);
    return header;
}

uint32_t wal_record_read_bytes(const uint8_t *record)
{
    uint32_t bytes;

    memcpy(&bytes, record, sizeof bytes);
    return bytes;
}

uint32_t wal_record_read_kind(const uint8_t *field)
{
    const uint32_t manager = field[1];
    const bool has_flag = manager == MANAGER_TRANSACTION || manager == MANAGER_HEAP; /* 0x80 */

    return manager << 8 | (field[0] & (has_flag ? 0x70U : 0xf0U));
}

bool wal_record_matches_checksum(const uint8_t *record)
{
    const struct wal_record_header header = wal_record_read_header(record);
    const uint32_t crc =
        crc32c(0, &record[WAL_RECORD_BYTES_MIN], header.total_bytes - WAL_RECORD_BYTES_MIN);

    return crc32c(crc, record, CHECKSUM_OFFSET) == header.checksum;
}

uint64_t wal_record_begin(uint64_t end_lsn, struct wal_shape shape)
{
    return end_lsn + (end_lsn % shape.page_bytes == 0 ? wal_page_header_bytes(end_lsn, shape) : 0);
}

uint64_t wal_record_end(uint64_t lsn, uint32_t total_bytes, struct wal_shape shape)
{
    uint64_t left = total_bytes;
    uint64_t end = lsn;

    ASSERT(shape.page_bytes > WAL_HEADER_BYTES_MAX);
    while (true) {
        const uint64_t room = shape.page_bytes - end % shape.page_bytes;

        if (left <= room) {
            end += left;
            break;
        }
        left -= room;
        end += room;
        end += wal_page_header_bytes(end, shape);
    }
    return (end + WAL_RECORD_ALIGN - 1) / WAL_RECORD_ALIGN * WAL_RECORD_ALIGN;
}

uint64_t wal_record_next(uint64_t lsn, uint32_t total_bytes, struct wal_shape shape)
{
    const uint64_t end = wal_record_end(lsn, total_bytes, shape);

    if (total_bytes > WAL_RECORD_BYTES_MIN) {
        return end;
    }
    return (end + shape.segment_bytes - 1) / shape.segment_bytes * shape.segment_bytes;
}
