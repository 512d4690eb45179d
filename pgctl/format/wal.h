/*
 * pgctl/format/wal.h - understands names of WAL segments, the ends of records, and the messages of
 * `pg_waldump`. Pure.
 *
 * With these functions the daemon finds the end of valid WAL in the files of a server that is down.
 * pg_waldump says where the last readable record begins. The first four bytes of the record are its
 * length, which says where it ends.
 */
#ifndef PGBATON_PGCTL_WAL_H
#define PGBATON_PGCTL_WAL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "pgfiles/wal_record.h"

/* Turns a name like "000000010000000000000003" into the timeline and the first LSN. False if it
 * is not such a name. */
MUST_CHECK bool wal_segment_parse(
    const char *name, struct wal_shape shape, uint32_t *timeline, uint64_t *lsn);

/* The timeline alone. For this you need not know the size of a segment. It is never 0. */
MUST_CHECK bool wal_segment_timeline(const char *name, uint32_t *timeline);

/*
 * The timeline to which the WAL at `lsn` belongs, by the history file of the timeline `newest`.
 * Each line of it names an older timeline and the LSN at which that one was left.
 */
uint32_t wal_history_timeline(const char *history, uint64_t lsn, uint32_t newest);

#define WAL_SEGMENT_NAME_SIZE 25

/* Writes the name of the segment that contains `lsn`. */
void wal_segment_print(
    uint32_t timeline, uint64_t lsn, struct wal_shape shape, char name[WAL_SEGMENT_NAME_SIZE]);

/* The same two for any file that replay needs. The LSN 0 stands for the history of the timeline.
 * Behind the name there may be a suffix. */
MUST_CHECK bool wal_file_parse(
    const char *name, struct wal_shape shape, uint32_t *timeline, uint64_t *lsn);
void wal_file_print(
    uint32_t timeline, uint64_t lsn, struct wal_shape shape, char name[WAL_SEGMENT_NAME_SIZE]);

/* How `pg_waldump` ended, after it was told to read to the end of the WAL. */
enum wal_stop {
    WAL_STOP_UNKNOWN,
    WAL_STOP_AT_END,     /* `lsn` is the first position without a record. */
    WAL_STOP_AFTER,      /* `lsn` is where the last valid record begins. */
    WAL_STOP_NO_SEGMENT, /* The segment at `lsn` is missing, perhaps in the middle of a record. */
};

enum wal_stop wal_stop_parse(const char *messages, struct wal_shape shape, uint64_t *lsn);

/*
 * The segments of some valid WAL end at `limit_lsn`, perhaps in the middle of a record. This finds
 * the end of the last whole record. Give it the pages from the last one backwards: it returns false
 * for those in which no record begins or ends.
 */
MUST_CHECK bool wal_page_find_end(
    const uint8_t *page, uint64_t page_lsn, struct wal_shape shape, uint64_t limit_lsn,
    uint64_t *end_lsn);

#define WAL_COPIES_MAX 32
#define WAL_HEAD_BYTES 64

/* The directory of a database in one tablespace. A database of 0 is one that is not known. */
struct wal_copy {
    uint32_t database;
    uint32_t tablespace;
};

/* The first bytes of a record, which may lie on two pages. */
struct wal_head {
    uint8_t bytes[WAL_HEAD_BYTES];
    uint32_t size;
    uint32_t filled;
    uint64_t next_lsn; /* Where the other bytes begin. */
};

/* A search for records that make replay copy the directory of a database. Set the first four
 * fields, and leave the others zero. */
struct wal_search {
    struct wal_shape shape;
    uint64_t from_lsn;   /* Records that begin before it do not count. */
    uint64_t to_lsn;     /* Nor do those that begin behind this; 0: no end is known. */
    bool finds_end;      /* The end of a backup that began at from_lsn becomes to_lsn. */
    uint64_t kind_lsn;   /* Where the last record tells its kind; perhaps on the next page. */
    uint64_t copy_lsn;   /* A position in the first record that copies; 0: none was found. */
    uint32_t oldest_oid; /* The lowest OID of a copied database; 0: it is not known. */
    uint32_t copy_count; /* Of all records that copy. */
    uint32_t drop_count; /* Of those whose directory a later record removes. */
    uint32_t open_count;
    struct wal_copy open[WAL_COPIES_MAX]; /* The others, as far as there is room. */
    struct wal_head head;
};

/* True if the WAL also removes each directory that it copies. This holds only for a search that got
 * each page once, and none of a branch that was given up. */
static inline bool wal_search_drops_each_copy(const struct wal_search *search)
{
    return search->copy_count != 0 && search->drop_count == search->copy_count;
}

static inline bool wal_search_has_file_copy(const struct wal_search *search)
{
    return search->copy_lsn != 0 && (search->to_lsn == 0 || search->copy_lsn < search->to_lsn);
}

/* Give it the pages in their order. False if this one has no WAL of `page_lsn`: then the rest of
 * its segment has none either. */
MUST_CHECK bool wal_search_page(struct wal_search *search, const uint8_t *page, uint64_t page_lsn);

/* True if the record that ends at `end_lsn` is the checkpoint of a shutdown. `pages` has the page
 * before the one in which it ends, and then that one. */
bool wal_ends_in_shutdown(const uint8_t *pages, struct wal_shape shape, uint64_t end_lsn);

#endif
