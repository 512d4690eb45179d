#include "cli/pitr/stop.h"

#include <string.h>

#define GLOBAL_TABLESPACE 1664

/* A block's header has 4 bytes before its address, 9 with an image, or 11 with a compressed one. */
static bool changes_row(const struct stop_search *search)
{
    const struct records *records = &search->records;
    const uint32_t address[] = {GLOBAL_TABLESPACE, 0, search->row.file, search->row.block};
    uint16_t offset = 0;

    for (uint32_t at = WAL_RECORD_BYTES_MIN + 4; at <= WAL_RECORD_BYTES_MIN + 11; at++) {
        if (memcmp(&records->bytes[at], address, sizeof address) == 0) {
            (void)records_copy(
                records, records_find_data(records, at + (uint32_t)sizeof address), &offset,
                sizeof offset);
        }
    }
    return offset == search->row.offset;
}

static void take_record(struct stop_search *search)
{
    const uint32_t kind = records_kind(&search->records);
    const bool commits = kind == WAL_KIND_COMMIT || kind == WAL_KIND_COMMIT_PREPARED;
    const bool seeks_drop = search->row.file != 0;
    uint64_t wall_us = records_wall_us(&search->records);

    if (wall_us == 0) {
        wall_us = search->last_wall_us;
    }
    if ((search->until_lsn != 0 && search->records.lsn >= search->until_lsn) ||
        (search->until_wall_us != 0 && wall_us > search->until_wall_us)) {
        search->is_over = true;
        return;
    }
    if (seeks_drop ? kind == WAL_KIND_INPLACE && changes_row(search)
                   : kind == WAL_KIND_CREATE_TABLESPACE && search->before_lsn == 0) {
        search->before_lsn = search->last_lsn;
        search->is_dropping = search->loses_commits = false;
    } else if (commits) {
        search->loses_commits = search->before_lsn != 0;
    } else if (kind == WAL_KIND_SHUTDOWN || kind == WAL_KIND_END_OF_RECOVERY) {
        search->is_dropping = false;
    } else if (
        (kind == WAL_KIND_DELETE || kind == WAL_KIND_ABORT) &&
        records_xid(&search->records) == search->row.xmax) {
        search->is_dropping = kind == WAL_KIND_DELETE;
    }
    search->last_lsn = search->records.lsn;
    search->last_wall_us = wall_us;
}

bool stop_avoids_drop(const struct stop_search *search)
{
    return search->before_lsn != 0 && (search->is_dropping || !search->loses_commits);
}

void stop_read_page(struct stop_search *search, const uint8_t *page, uint64_t page_lsn)
{
    struct records_page rest = {.shape = search->shape, .bytes = page, .lsn = page_lsn};

    while (!search->is_over && records_next(&search->records, &rest)) {
        take_record(search);
    }
}
