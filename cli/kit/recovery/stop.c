#include "cli/kit/recovery/stop.h"

#include <string.h>

#include "base/number.h"

#define PAGE_ADDRESS_OFFSET 8  /* xlp_pageaddr */
#define PAGE_REST_OFFSET    16 /* xlp_rem_len */
#define XID_OFFSET          4
#define INFO_OFFSET         16 /* xl_info, and behind it xl_rmid */
#define GLOBAL_TABLESPACE   1664
#define YEAR_2000_US        UINT64_C(946684800000000)

/* The resource manager, and the upper bits of xl_info. */
enum kind {
    KIND_SHUTDOWN = 0x000,
    KIND_END_OF_RECOVERY = 0x090,
    KIND_COMMIT = 0x100,
    KIND_ABORT = 0x120,
    KIND_COMMIT_PREPARED = 0x130,
    KIND_ABORT_PREPARED = 0x140,
    KIND_CREATE_TABLESPACE = 0x500,
    KIND_DELETE = 0xa10,
    KIND_INPLACE = 0xa70,
};

enum header {
    HEADER_TOP_XID = 252,
    HEADER_ORIGIN,
    HEADER_LONG_DATA
};

static uint32_t read_u32(const uint8_t *bytes)
{
    uint32_t value;

    memcpy(&value, bytes, sizeof value);
    return value;
}

/* Copies the beginning of the main data, which end the record. The blocks' headers end at `at`. */
static void read_data(const struct stop_search *search, uint32_t at, void *data, size_t size)
{
    const uint8_t *record = search->record;

    at += record[at] == HEADER_ORIGIN ? 3 : 0;
    at += record[at] == HEADER_TOP_XID ? 5 : 0;
    at = search->total_bytes -
         (record[at] == HEADER_LONG_DATA ? read_u32(&record[at + 1]) : record[at + 1]);
    memcpy(data, &record[u64_min(at, STOP_RECORD_BYTES - size)], size);
}

/* A block's header has 4 bytes before its address, 9 with an image, or 11 with a compressed one. */
static bool changes_row(const struct stop_search *search)
{
    const uint32_t address[] = {GLOBAL_TABLESPACE, 0, search->row.file, search->row.block};
    uint16_t offset = 0;

    for (uint32_t at = WAL_RECORD_BYTES_MIN + 4; at <= WAL_RECORD_BYTES_MIN + 11; at++) {
        if (memcmp(&search->record[at], address, sizeof address) == 0) {
            read_data(search, at + (uint32_t)sizeof address, &offset, sizeof offset);
        }
    }
    return offset == search->row.offset;
}

static void take_record(struct stop_search *search)
{
    const uint32_t manager = search->record[INFO_OFFSET + 1];
    const uint32_t kind = manager << 8 | (search->record[INFO_OFFSET] & (manager ? 0x70U : 0xf0U));
    const bool commits = kind == KIND_COMMIT || kind == KIND_COMMIT_PREPARED;
    const bool seeks_drop = search->row.file != 0;
    uint64_t wall_us = search->last_wall_us;

    if (commits || kind == KIND_ABORT || kind == KIND_ABORT_PREPARED) {
        read_data(search, WAL_RECORD_BYTES_MIN, &wall_us, sizeof wall_us);
        wall_us += YEAR_2000_US;
    }
    if ((search->until_lsn != 0 && search->record_lsn >= search->until_lsn) ||
        (search->until_wall_us != 0 && wall_us > search->until_wall_us)) {
        search->is_over = true;
        return;
    }
    if (seeks_drop ? kind == KIND_INPLACE && changes_row(search)
                   : kind == KIND_CREATE_TABLESPACE && search->before_lsn == 0) {
        search->before_lsn = search->last_lsn;
        search->is_dropping = search->loses_commits = false;
    } else if (commits) {
        search->loses_commits = search->before_lsn != 0;
    } else if (kind == KIND_SHUTDOWN || kind == KIND_END_OF_RECOVERY) {
        search->is_dropping = false;
    } else if (
        (kind == KIND_DELETE || kind == KIND_ABORT) &&
        read_u32(&search->record[XID_OFFSET]) == search->row.xmax) {
        search->is_dropping = kind == KIND_DELETE;
    }
    search->last_lsn = search->record_lsn;
    search->last_wall_us = wall_us;
}

bool stop_avoids_drop(const struct stop_search *search)
{
    return search->before_lsn != 0 && (search->is_dropping || !search->loses_commits);
}

void stop_read_page(struct stop_search *search, const uint8_t *page, uint64_t page_lsn)
{
    const uint32_t rest = read_u32(&page[PAGE_REST_OFFSET]);
    uint64_t at = wal_record_begin(page_lsn, search->shape) - page_lsn;

    if (memcmp(&page[PAGE_ADDRESS_OFFSET], &page_lsn, sizeof page_lsn) != 0) {
        return; /* The pages behind a switch of the segment have no address. */
    }
    if (rest != search->total_bytes - search->read_bytes) {
        /* The search begins within a record, or a crash has cut the last one off. */
        search->read_bytes = search->total_bytes;
        at += rest;
    }
    while ((at = (at + 7) / 8 * 8) < search->shape.page_bytes && !search->is_over) {
        uint64_t count;
        uint64_t kept;

        if (search->read_bytes == search->total_bytes) {
            if (read_u32(&page[at]) < WAL_RECORD_BYTES_MIN) {
                return;
            }
            search->record_lsn = page_lsn + at;
            search->total_bytes = read_u32(&page[at]);
            search->read_bytes = 0;
        }
        count = u64_min(search->total_bytes - search->read_bytes, search->shape.page_bytes - at);
        kept = u64_min(search->read_bytes, STOP_RECORD_BYTES);
        memcpy(search->record + kept, &page[at], u64_min(count, STOP_RECORD_BYTES - kept));
        search->read_bytes += (uint32_t)count;
        at += count;
        if (search->read_bytes == search->total_bytes) {
            take_record(search);
        }
    }
}
