/*
 * pgfiles/wal_record.h - reads the header of a WAL record, and finds where a record ends.
 *
 * The layout is that of XLogRecord. WAL has the byte order of its machine.
 */
#ifndef PGBATON_PGFILES_WAL_RECORD_H
#define PGBATON_PGFILES_WAL_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "pgfiles/wal_page.h"

#define WAL_RECORD_BYTES_MIN   24         /* A record with only a header. */
#define WAL_RECORD_BYTES_MAX   1073741824 /* PostgreSQL does not make longer records. */
#define WAL_RECORD_ALIGN       8
#define WAL_RECORD_KIND_OFFSET 16 /* xl_info, and behind it xl_rmid and two bytes of 0 */

/* The resource manager, and the bits of xl_info that name the operation. */
enum wal_kind {
    WAL_KIND_SHUTDOWN = 0x000,
    WAL_KIND_BACKUP_END = 0x050,
    WAL_KIND_END_OF_RECOVERY = 0x090,
    WAL_KIND_COMMIT = 0x100,
    WAL_KIND_PREPARE = 0x110,
    WAL_KIND_ABORT = 0x120,
    WAL_KIND_COMMIT_PREPARED = 0x130,
    WAL_KIND_ABORT_PREPARED = 0x140,
    WAL_KIND_ASSIGNMENT = 0x150,
    WAL_KIND_CREATE_FILE = 0x210,
    WAL_KIND_COPY_DATABASE = 0x400,
    WAL_KIND_DROP_DATABASE_UNTIL_14 = 0x410,
    WAL_KIND_DROP_DATABASE = 0x420,
    WAL_KIND_CREATE_TABLESPACE = 0x500,
    WAL_KIND_LOCK = 0x800,
    WAL_KIND_DELETE = 0xa10,
    WAL_KIND_UPDATE = 0xa20,
    WAL_KIND_HOT_UPDATE = 0xa40,
    WAL_KIND_INPLACE = 0xa70,
    WAL_KIND_OTHER = 0x10000, /* No header has it. */
};

struct wal_record_header {
    uint32_t total_bytes;
    uint32_t xid;
    uint64_t previous_lsn;
    uint32_t kind; /* Perhaps one that enum wal_kind does not name. */
    uint32_t checksum;
};

/* `record` has at least WAL_RECORD_BYTES_MIN. */
struct wal_record_header wal_record_read_header(const uint8_t *record);

/* These read one field, for a header that continues on the next page. The length is always on the
 * first one. `field` points to the byte at WAL_RECORD_KIND_OFFSET. */
uint32_t wal_record_read_bytes(const uint8_t *record);
uint32_t wal_record_read_kind(const uint8_t *field);

/* `record` is whole, and has no header of a page in it. */
bool wal_record_matches_checksum(const uint8_t *record);

/*
 * The LSN after a record that begins at `lsn` and is `total_bytes` long. A record may cross pages,
 * each page begins with a header, and the end is padded to 8 bytes.
 */
uint64_t wal_record_end(uint64_t lsn, uint32_t total_bytes, struct wal_shape shape);

/*
 * Where the next record begins. A record without content is special: it leaves the rest of its
 * segment unused.
 */
uint64_t wal_record_next(uint64_t lsn, uint32_t total_bytes, struct wal_shape shape);

/* Where the record begins that follows one that ends at `end_lsn`: behind the header of a page. */
uint64_t wal_record_begin(uint64_t end_lsn, struct wal_shape shape);

#endif
