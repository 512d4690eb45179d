/*
 * pgfiles/records.h - puts the records of WAL together from its pages.
 *
 * The layouts are those of PostgreSQL's xlogrecord.h. No checksum is checked, so a caller must
 * expect any bytes in a record.
 */
#ifndef PGBATON_PGFILES_RECORDS_H
#define PGBATON_PGFILES_RECORDS_H

#include <stddef.h>

#include "base/attr.h"
#include "pgfiles/wal_record.h"

#define RECORDS_KEPT_BYTES 65536 /* Of a longer record only the beginning is kept. */

/* The file of a relation, as WAL has it. */
struct records_file {
    uint32_t tablespace;
    uint32_t database;
    uint32_t number;
};

struct records_page {
    struct wal_shape shape;
    const uint8_t *bytes;
    uint64_t lsn;
    uint64_t at; /* How far it has been read. It begins as 0. */
};

/* The record that is being read. It begins as all zero. */
struct records {
    uint64_t lsn;
    uint32_t total_bytes;
    uint32_t read_bytes;
    uint8_t bytes[RECORDS_KEPT_BYTES];
};

/* True if one more record is whole, and false at the page's end. Give it the pages in order. */
MUST_CHECK bool records_next(struct records *records, struct records_page *page);

/* These read the record that is whole. */
uint32_t records_kind(const struct records *records);
uint32_t records_xid(const struct records *records);
uint8_t records_info(const struct records *records);

/* The file of the first block, and where the headers of the blocks end. False if there is none. */
MUST_CHECK bool records_read_blocks(
    const struct records *records, uint32_t major, struct records_file *file, uint32_t *end);

/* Where the main data begin, if the headers of the blocks end at `at`. */
uint64_t records_find_data(const struct records *records, uint32_t at);

/* False if these bytes lie behind the record, or behind the part that is kept. */
bool records_copy(const struct records *records, uint64_t at, void *value, size_t size);

/* Four bytes as a number; 0 if they cannot be copied. */
uint32_t records_word(const struct records *records, uint64_t at);

/* The time of a commit or a rollback; 0 for any other record. */
uint64_t records_wall_us(const struct records *records);

/* For one segment alone. False if the kind of no CREATE TABLESPACE stands in it. In doubt, as for a
 * file that is no segment, the result is true. */
bool records_may_create_tablespace(const uint8_t *segment, size_t size);

#endif
