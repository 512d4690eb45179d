/*
 * pgctl/datadir/files_tail_sys.h - pieces of WAL.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_TAIL_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_TAIL_SYS_H

#include "pgctl/datadir/files_sys.h"

/*
 * Fills segments that are too short with zeroes. A power cut may leave such a one. A WAL receiver
 * would write into it and confirm commits, and replay could not read them. No server may run. What
 * fails is logged, because the server may never come to that segment.
 */
void files_pad_wal(const struct files *files, struct wal_shape shape);

/*
 * With an archive, a promotion renames the last segment of the timeline before it to
 * "<name>.partial". If that timeline also began in this segment, a WAL sender needs the segment for
 * a standby that is still on an earlier timeline. So it is copied back, and marked as archived.
 * `own` is the timeline of the primary.
 */
MUST_CHECK enum status files_restore_partial(
    const struct files *files, uint32_t own, struct wal_shape shape, struct err *err);

/* Some WAL that lies in one segment. */
struct files_piece {
    struct pg_position at;
    struct wal_shape shape;
    uint32_t size_bytes;
};

/* Reads it into `wal`. It is on the disk afterwards, even if PostgreSQL had not synced it. */
MUST_CHECK enum status files_read_piece(
    const struct files *files, const struct files_piece *piece, uint8_t *wal, struct err *err);

/* Reads it without a sync, on a node that may have gone on to the timeline `newest`. The part of
 * `wal` behind the fork stays as it is. */
MUST_CHECK enum status files_peek_piece(
    const struct files *files, struct files_piece piece, uint32_t newest, uint8_t *wal,
    struct err *err);

/* Writes it and syncs it. A segment that is missing is made. A standby may run meanwhile. */
MUST_CHECK enum status files_write_piece(
    const struct files *files, const struct files_piece *piece, uint8_t *wal, struct err *err);

/*
 * After pg_rewind from a server on `timeline`. It keeps our segment in which the WAL parts, with
 * our own records behind the fork. PostgreSQL replays them if it finds no segment of the next
 * timeline there. So in that case the first of them loses its length, and the segment is not
 * archived. No server may run.
 */
MUST_CHECK enum status files_end_at_forks(
    const struct files *files, struct wal_shape shape, uint32_t timeline, struct err *err);

/* The segments end at `limit`. Finds the end of the last whole record in them; see
 * wal_page_find_end(). It does not look before `start_lsn`, and the status is NOT_FOUND then. */
MUST_CHECK enum status files_find_whole_end(
    const struct files *files, struct pg_position limit, struct wal_shape shape, uint64_t start_lsn,
    uint64_t *end_lsn, struct err *err);

/* True if the record that ends at `end` is the checkpoint of a shutdown. What cannot be read is
 * logged, and counts as no such record. */
bool files_end_in_shutdown(
    const struct files *files, struct pg_position end, struct wal_shape shape);

#endif
