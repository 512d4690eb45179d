#include "pgctl/format/wal.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"
#include "pgfiles/position.h"
#include "pgfiles/wal_record.h"

#define SEGMENT_NAME_LENGTH 24

#define BACKUP_END_BYTES 34

#define PAGE_MAGIC_OF_15   0xD110 /* XLOG_PAGE_MAGIC, which grows with the versions. */
#define DATA_ID_OFFSET     24
#define DATA_ID_SHORT      255 /* XLR_BLOCK_ID_DATA_SHORT */
#define DATABASE_OFFSET    26  /* db_id, in a record that copies or drops. */
#define COPY_SPACE_OFFSET  30  /* tablespace_id */
#define DROP_SPACES_OFFSET 34  /* tablespace_ids, up to the end of the record. */

#define CHECKPOINT_REDO_OFFSET 26  /* Behind the header of the record and that of its data. */
#define CHECKPOINT_HEAD_BYTES  40  /* Up to the end of that field, aligned. */
#define CHECKPOINT_BYTES_MAX   256 /* It has 114 bytes in version 18, and a page may begin in it. */

static bool parse_hex8(const char *text, uint32_t *value)
{
    char digits[9] = "";

    if (strspn(text, "0123456789ABCDEF") < 8) {
        return false;
    }
    memcpy(digits, text, 8);
    *value = (uint32_t)strtoul(digits, NULL, 16);
    return true;
}

/* "1 <tab> 0/3000060 <tab> no recovery target specified"; other lines are comments. */
static bool parse_switch(const char *line, uint32_t *timeline, uint64_t *lsn)
{
    char text[PG_LSN_TEXT_SIZE];
    char *at = NULL;
    size_t length;

    *timeline = (uint32_t)strtoul(line, &at, 10);
    at += strspn(at, " \t");
    length = strcspn(at, " \t\r\n");
    if (*timeline == 0 || length >= sizeof text) {
        return false;
    }
    memcpy(text, at, length);
    text[length] = '\0';
    return pg_lsn_parse(text, lsn);
}

uint32_t wal_history_timeline(const char *history, uint64_t lsn, uint32_t newest)
{
    for (const char *line = history; line != NULL; line = strchr(line, '\n')) {
        uint32_t timeline = 0;
        uint64_t end_lsn = 0;

        line += *line == '\n';
        if (parse_switch(line, &timeline, &end_lsn) && lsn < end_lsn) {
            return timeline;
        }
    }
    return newest;
}

bool wal_segment_timeline(const char *name, uint32_t *timeline)
{
    const struct wal_shape any = {.segment_bytes = 1};
    uint64_t lsn = 0;

    return wal_segment_parse(name, any, timeline, &lsn) && *timeline != 0;
}

bool wal_segment_parse(const char *name, struct wal_shape shape, uint32_t *timeline, uint64_t *lsn)
{
    uint32_t high = 0;
    uint32_t low = 0;

    ASSERT(shape.segment_bytes > 0);
    if (strnlen(name, SEGMENT_NAME_LENGTH + 1) != SEGMENT_NAME_LENGTH) {
        return false;
    }
    if (!parse_hex8(name, timeline) || !parse_hex8(&name[8], &high) ||
        !parse_hex8(&name[16], &low)) {
        return false;
    }
    *lsn = ((uint64_t)high << 32) + (uint64_t)low * shape.segment_bytes;
    return true;
}

void wal_segment_print(
    uint32_t timeline, uint64_t lsn, struct wal_shape shape, char name[WAL_SEGMENT_NAME_SIZE])
{
    const uint32_t low = (uint32_t)lsn;

    ASSERT(shape.segment_bytes > 0);
    (void)snprintf(
        name, WAL_SEGMENT_NAME_SIZE, "%08" PRIX32 "%08" PRIX32 "%08" PRIX32, timeline,
        (uint32_t)(lsn >> 32), low / shape.segment_bytes);
}

bool wal_file_parse(const char *name, struct wal_shape shape, uint32_t *timeline, uint64_t *lsn)
{
    char segment[WAL_SEGMENT_NAME_SIZE];

    if (parse_hex8(name, timeline) && text_starts_with(&name[8], ".history")) {
        *lsn = 0;
        return true;
    }
    (void)snprintf(segment, sizeof segment, "%.*s", SEGMENT_NAME_LENGTH, name);
    return wal_segment_parse(segment, shape, timeline, lsn);
}

void wal_file_print(
    uint32_t timeline, uint64_t lsn, struct wal_shape shape, char name[WAL_SEGMENT_NAME_SIZE])
{
    if (lsn == 0) {
        (void)snprintf(name, WAL_SEGMENT_NAME_SIZE, "%08" PRIX32 ".history", timeline);
    } else {
        wal_segment_print(timeline, lsn, shape, name);
    }
}

/* The LSN that begins at `text`, whatever follows it. */
static bool lsn_at(const char *text, uint64_t *lsn)
{
    char copy[PG_LSN_TEXT_SIZE];
    const size_t length = strspn(text, "0123456789ABCDEFabcdef/");

    if (length == 0 || length >= sizeof copy) {
        return false;
    }
    memcpy(copy, text, length);
    copy[length] = '\0';
    return pg_lsn_parse(copy, lsn);
}

/* A segment that is missing: WAL ends where the one before it does. */
static bool missing_segment(const char *messages, struct wal_shape shape, uint64_t *lsn)
{
    static const char label[] = "could not find file \"";
    const char *name = strstr(messages, label);
    char copy[SEGMENT_NAME_LENGTH + 1];
    uint32_t timeline;

    if (name == NULL) {
        return false;
    }
    name += sizeof label - 1;
    if (strnlen(name, SEGMENT_NAME_LENGTH) < SEGMENT_NAME_LENGTH) {
        return false;
    }
    memcpy(copy, name, SEGMENT_NAME_LENGTH);
    copy[SEGMENT_NAME_LENGTH] = '\0';
    return wal_segment_parse(copy, shape, &timeline, lsn);
}

enum wal_stop wal_stop_parse(const char *messages, struct wal_shape shape, uint64_t *lsn)
{
    static const char no_record[] = "invalid record length at ";
    static const char last_record[] = "error in WAL record at ";
    const char *found = strstr(messages, no_record);

    /* The usual end: zeroes where the next record would be. */
    if (found != NULL && lsn_at(&found[sizeof no_record - 1], lsn)) {
        return WAL_STOP_AT_END;
    }
    /* Left-overs of a recycled segment, a torn record: the record before is the last one. */
    found = strstr(messages, last_record);
    if (found != NULL && lsn_at(&found[sizeof last_record - 1], lsn)) {
        return WAL_STOP_AFTER;
    }
    return missing_segment(messages, shape, lsn) ? WAL_STOP_NO_SEGMENT : WAL_STOP_UNKNOWN;
}

bool wal_page_find_end(
    const uint8_t *page, uint64_t page_lsn, struct wal_shape shape, uint64_t limit_lsn,
    uint64_t *end_lsn)
{
    const uint64_t first_lsn = page_lsn + wal_page_header_bytes(page_lsn, shape);
    const uint64_t next_page_lsn = page_lsn + shape.page_bytes;
    const struct wal_page_header header = wal_page_read_header(page);
    uint32_t bytes = header.rest_bytes;
    uint64_t lsn;

    if (header.lsn != page_lsn || bytes > next_page_lsn - first_lsn) {
        return false; /* The pages behind a switch of the segment have no address. */
    }
    lsn = wal_record_end(first_lsn, bytes, shape);
    while (lsn < next_page_lsn) {
        bytes = wal_record_read_bytes(&page[lsn - page_lsn]);
        if (wal_record_next(lsn, bytes, shape) > limit_lsn) {
            break;
        }
        lsn = wal_record_next(lsn, bytes, shape);
    }
    *end_lsn = lsn == first_lsn ? page_lsn : lsn;
    return true;
}

static void look_at_kind(struct wal_search *search, const uint8_t *page, uint64_t page_lsn)
{
    const uint64_t at = search->kind_lsn - page_lsn;

    if (search->kind_lsn > page_lsn && at < search->shape.page_bytes &&
        wal_record_read_kind(&page[at]) == WAL_KIND_COPY_DATABASE &&
        (search->copy_lsn == 0 || search->kind_lsn < search->copy_lsn)) {
        search->copy_lsn = search->kind_lsn;
    }
}

/* 0 if the record has another layout. */
static uint32_t oid_at(const struct wal_head *head, uint32_t offset)
{
    uint32_t oid = 0;

    if (offset + sizeof oid <= head->size && head->bytes[DATA_ID_OFFSET] == DATA_ID_SHORT) {
        memcpy(&oid, &head->bytes[offset], sizeof oid);
    }
    return oid;
}

static void note_copy(struct wal_search *search)
{
    const struct wal_copy copy = {
        .database = oid_at(&search->head, DATABASE_OFFSET),
        .tablespace = oid_at(&search->head, COPY_SPACE_OFFSET)};

    if (search->copy_count == 0 || copy.database < search->oldest_oid) {
        search->oldest_oid = copy.database;
    }
    search->copy_count++;
    if (copy.database != 0 && search->open_count < WAL_COPIES_MAX) {
        search->open[search->open_count++] = copy;
    }
}

/* A move drops a directory too: that in the old tablespace. */
static bool drops(const struct wal_head *head, struct wal_copy copy)
{
    for (uint32_t offset = DROP_SPACES_OFFSET; offset < head->size; offset += sizeof(uint32_t)) {
        if (oid_at(head, offset) == copy.tablespace) {
            return oid_at(head, DATABASE_OFFSET) == copy.database;
        }
    }
    return false;
}

static void note_drop(struct wal_search *search)
{
    for (uint32_t i = search->open_count; i > 0; i--) {
        if (drops(&search->head, search->open[i - 1])) {
            search->open[i - 1] = search->open[--search->open_count];
            search->drop_count++;
        }
    }
}

/* Takes what this page has of the head, and looks at it when it is whole. */
static void fill_head(struct wal_search *search, const uint8_t *page, uint64_t page_lsn)
{
    struct wal_head *head = &search->head;
    const uint64_t at = head->next_lsn - page_lsn;
    uint16_t magic;
    uint32_t count;
    uint32_t kind;

    if (head->filled == head->size || head->next_lsn < page_lsn || at >= search->shape.page_bytes) {
        return;
    }
    count = (uint32_t)u64_min(head->size - head->filled, search->shape.page_bytes - at);
    memcpy(&head->bytes[head->filled], &page[at], count);
    head->filled += count;
    if (head->filled < head->size) {
        head->next_lsn = wal_record_begin(page_lsn + search->shape.page_bytes, search->shape);
        return;
    }
    magic = wal_page_read_header(page).magic;
    kind = wal_record_read_header(head->bytes).kind;
    if (kind == WAL_KIND_COPY_DATABASE) {
        note_copy(search);
    } else if (
        kind ==
        (magic < PAGE_MAGIC_OF_15 ? WAL_KIND_DROP_DATABASE_UNTIL_14 : WAL_KIND_DROP_DATABASE)) {
        note_drop(search);
    }
}

/* That record has only the position at which its backup began. */
static bool ends_backup(const uint8_t *record, uint64_t start_lsn)
{
    return wal_record_read_header(record).kind == WAL_KIND_BACKUP_END &&
           memcmp(&record[BACKUP_END_BYTES - sizeof start_lsn], &start_lsn, sizeof start_lsn) == 0;
}

bool wal_search_page(struct wal_search *search, const uint8_t *page, uint64_t page_lsn)
{
    const struct wal_shape shape = search->shape;
    uint64_t lsn = wal_record_begin(page_lsn, shape);
    const struct wal_page_header header = wal_page_read_header(page);
    uint32_t bytes = header.rest_bytes;

    if (header.lsn != page_lsn) {
        return false;
    }
    look_at_kind(search, page, page_lsn);
    fill_head(search, page, page_lsn);
    while (bytes < shape.page_bytes &&
           (lsn = wal_record_end(lsn, bytes, shape)) < page_lsn + shape.page_bytes) {
        bytes = wal_record_read_bytes(&page[lsn - page_lsn]);
        if (bytes < WAL_RECORD_BYTES_MIN) {
            break;
        }
        if (search->finds_end && bytes == BACKUP_END_BYTES &&
            lsn + bytes <= page_lsn + shape.page_bytes &&
            ends_backup(&page[lsn - page_lsn], search->from_lsn)) {
            search->to_lsn = lsn;
        }
        if (lsn >= search->from_lsn) {
            search->kind_lsn =
                wal_record_begin(wal_record_end(lsn, WAL_RECORD_KIND_OFFSET, shape), shape);
            look_at_kind(search, page, page_lsn);
        }
        if (lsn >= search->from_lsn && (search->to_lsn == 0 || lsn < search->to_lsn)) {
            search->head = (struct wal_head){
                .size = (uint32_t)u64_min(bytes, WAL_HEAD_BYTES), .next_lsn = lsn};
            fill_head(search, page, page_lsn);
        }
    }
    return true;
}

/* Only the checkpoint of a shutdown names its own place as the one where replay begins. */
bool wal_ends_in_shutdown(const uint8_t *pages, struct wal_shape shape, uint64_t end_lsn)
{
    const uint64_t first_lsn = ((end_lsn - 1) / shape.page_bytes - 1) * shape.page_bytes;

    ASSERT(end_lsn > shape.page_bytes);
    for (uint64_t lsn = end_lsn - CHECKPOINT_BYTES_MAX; lsn < end_lsn; lsn += WAL_RECORD_ALIGN) {
        uint8_t head[CHECKPOINT_HEAD_BYTES];
        uint32_t bytes;
        uint64_t redo_lsn;

        bytes = wal_record_read_bytes(&pages[lsn - first_lsn]);
        if (bytes < sizeof head || bytes > CHECKPOINT_BYTES_MAX ||
            wal_record_end(lsn, bytes, shape) != end_lsn) {
            continue;
        }
        for (uint32_t at = 0; at < sizeof head; at += WAL_RECORD_ALIGN) {
            const uint64_t word_lsn = wal_record_begin(wal_record_end(lsn, at, shape), shape);

            memcpy(&head[at], &pages[word_lsn - first_lsn], WAL_RECORD_ALIGN);
        }
        memcpy(&redo_lsn, &head[CHECKPOINT_REDO_OFFSET], sizeof redo_lsn);
        if (wal_record_read_header(head).kind == WAL_KIND_SHUTDOWN && redo_lsn == lsn) {
            return true;
        }
    }
    return false;
}
