#include "pgfiles/wal_record.h"

#include <string.h>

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
