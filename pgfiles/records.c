#include "pgfiles/records.h"

#include <string.h>

#include "base/number.h"
#include "pgfiles/wal_page.h"

#define PAGE_BYTES_MIN 64
#define YEAR_2000_US   UINT64_C(946684800000000)

#define BLOCK_ID_MAX    32
#define BLOCK_HAS_IMAGE 0x10
#define BLOCK_SAME_FILE 0x80
#define IMAGE_HAS_HOLE  0x01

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

static void enter_page(struct records *records, struct records_page *page)
{
    const struct wal_page_header header = wal_page_read_header(page->bytes);

    if (header.lsn != page->lsn) {
        /* The pages behind a switch of the segment have no address. */
        page->at = page->shape.page_bytes;
        return;
    }
    page->at = wal_record_begin(page->lsn, page->shape) - page->lsn;
    if (header.rest_bytes != records->total_bytes - records->read_bytes) {
        /* The search begins within a record, or a crash has cut the last one off. */
        records->read_bytes = records->total_bytes;
        page->at += header.rest_bytes;
    }
}

bool records_next(struct records *records, struct records_page *page)
{
    uint64_t count;
    uint64_t kept;

    if (page->at == 0) {
        enter_page(records, page);
    }
    page->at = (page->at + WAL_RECORD_ALIGN - 1) / WAL_RECORD_ALIGN * WAL_RECORD_ALIGN;
    if (page->at >= page->shape.page_bytes) {
        return false;
    }
    if (records->read_bytes == records->total_bytes) {
        if (wal_record_read_bytes(&page->bytes[page->at]) < WAL_RECORD_BYTES_MIN) {
            return false;
        }
        records->lsn = page->lsn + page->at;
        records->total_bytes = wal_record_read_bytes(&page->bytes[page->at]);
        records->read_bytes = 0;
    }
    count = u64_min(records->total_bytes - records->read_bytes, page->shape.page_bytes - page->at);
    kept = u64_min(records->read_bytes, RECORDS_KEPT_BYTES);
    memcpy(
        records->bytes + kept, &page->bytes[page->at], u64_min(count, RECORDS_KEPT_BYTES - kept));
    records->read_bytes += (uint32_t)count;
    page->at += count;
    return records->read_bytes == records->total_bytes;
}

uint32_t records_kind(const struct records *records)
{
    return wal_record_read_header(records->bytes).kind;
}

uint32_t records_xid(const struct records *records)
{
    return wal_record_read_header(records->bytes).xid;
}

uint8_t records_info(const struct records *records)
{
    return records->bytes[WAL_RECORD_KIND_OFFSET];
}

/* The header of an image has its length, the place of its hole, and its flags. A compressed one
 * also has the length of the hole. */
static uint32_t image_header_bytes(uint8_t flags, uint32_t major)
{
    const uint32_t compressed = major <= 14 ? 0x02 : 0x1c;

    return (flags & IMAGE_HAS_HOLE) != 0 && (flags & compressed) != 0 ? 7 : 5;
}

/* The header of a block has its ID, its flags, the length of its data, the header of an image, its
 * file, and its number. */
bool records_read_blocks(
    const struct records *records, uint32_t major, struct records_file *file, uint32_t *end)
{
    const uint8_t *bytes = records->bytes;
    uint32_t at = WAL_RECORD_BYTES_MIN;
    bool has_file = false;

    for (uint32_t i = 0;
         i <= BLOCK_ID_MAX && at < records->total_bytes && bytes[at] <= BLOCK_ID_MAX; i++) {
        const uint8_t flags = bytes[at + 1];

        at += 4;
        at += (flags & BLOCK_HAS_IMAGE) != 0 ? image_header_bytes(bytes[at + 4], major) : 0;
        if ((flags & BLOCK_SAME_FILE) == 0) {
            has_file = has_file || records_copy(records, at, file, sizeof *file);
            at += (uint32_t)sizeof *file;
        }
        at += 4;
    }
    *end = at;
    return has_file;
}

/* The main data end the record, and the last header has their length. */
uint64_t records_find_data(const struct records *records, uint32_t at)
{
    const uint8_t *bytes = records->bytes;

    at += bytes[at] == HEADER_ORIGIN ? 3 : 0;
    at += bytes[at] == HEADER_TOP_XID ? 5 : 0;
    if (bytes[at] == HEADER_LONG_DATA) {
        return records->total_bytes - read_u32(&bytes[at + 1]);
    }
    return records->total_bytes - bytes[at + 1];
}

bool records_copy(const struct records *records, uint64_t at, void *value, size_t size)
{
    if (at + size > u64_min(records->total_bytes, RECORDS_KEPT_BYTES)) {
        return false;
    }
    memcpy(value, &records->bytes[at], size);
    return true;
}

uint32_t records_word(const struct records *records, uint64_t at)
{
    uint32_t value;

    return records_copy(records, at, &value, sizeof value) ? value : 0;
}

uint64_t records_wall_us(const struct records *records)
{
    const uint32_t kind = records_kind(records);
    uint64_t time_us;

    if (kind != WAL_KIND_COMMIT && kind != WAL_KIND_COMMIT_PREPARED && kind != WAL_KIND_ABORT &&
        kind != WAL_KIND_ABORT_PREPARED) {
        return 0;
    }
    if (!records_copy(
            records, records_find_data(records, WAL_RECORD_BYTES_MIN), &time_us, sizeof time_us)) {
        return 0;
    }
    return time_us + YEAR_2000_US;
}

/* A record that begins in the last 8 or 16 bytes of the segment before has its kind in this one. */
static bool may_continue_tablespace(const uint8_t *segment)
{
    if (wal_page_read_header(segment).rest_bytes == 0) {
        return false;
    }
    for (uint32_t before = WAL_RECORD_ALIGN; before <= WAL_RECORD_KIND_OFFSET;
         before += WAL_RECORD_ALIGN) {
        const uint8_t *info = &segment[WAL_HEADER_BYTES_MAX + WAL_RECORD_KIND_OFFSET - before];

        if (wal_record_read_kind(info) == WAL_KIND_CREATE_TABLESPACE && info[2] == 0 &&
            info[3] == 0 && info[WAL_RECORD_BYTES_MIN - WAL_RECORD_KIND_OFFSET] >= HEADER_TOP_XID) {
            return true;
        }
    }
    return false;
}

static bool is_power_of_two(uint64_t number)
{
    return (number & (number - 1)) == 0;
}

bool records_may_create_tablespace(const uint8_t *segment, size_t size)
{
    struct records records = {.lsn = 0};
    struct wal_shape shape;
    uint64_t lsn;

    if (size < PAGE_BYTES_MIN || size > UINT32_MAX || !is_power_of_two(size)) {
        return true;
    }
    shape = (struct wal_shape){(uint32_t)size, wal_page_read_shape(segment).page_bytes};
    lsn = wal_page_read_header(segment).lsn;
    if (shape.page_bytes < PAGE_BYTES_MIN || size % shape.page_bytes != 0 || lsn % size != 0 ||
        may_continue_tablespace(segment)) {
        return true;
    }
    for (size_t at = 0; at < size; at += shape.page_bytes) {
        struct records_page page = {.shape = shape, .bytes = segment + at, .lsn = lsn + at};

        while (records_next(&records, &page)) {
            if (records_kind(&records) == WAL_KIND_CREATE_TABLESPACE) {
                return true;
            }
        }
    }
    return records.read_bytes > WAL_RECORD_KIND_OFFSET &&
           records_kind(&records) == WAL_KIND_CREATE_TABLESPACE;
}
