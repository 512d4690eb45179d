/*
 * pgctl/format/wal_compare.h - whether two nodes have the same WAL at the same positions. Pure.
 *
 * Only records count that lie within one page and match their checksum. So neither damage, nor half
 * a record, nor what lies behind the end of the WAL is taken for another history.
 */
#ifndef PGBATON_PGCTL_FORMAT_WAL_COMPARE_H
#define PGBATON_PGCTL_FORMAT_WAL_COMPARE_H

#include "pgctl/format/wal.h"

/* What the pieces have shown so far. Set `shape`, and leave the rest zero. */
struct wal_comparison {
    struct wal_shape shape;
    bool ours_has_own; /* A record that the other side does not have there. */
    bool theirs_has_own;
    bool shares_record;
    bool shares_commit; /* A commit has the time in microseconds, so no other history has it. */
};

/* Adds `size_bytes` of both from `lsn` on, where a page begins. */
void wal_compare(
    struct wal_comparison *comparison, uint64_t lsn, const uint8_t *ours, const uint8_t *theirs,
    uint32_t size_bytes);

static inline bool wal_has_diverged(const struct wal_comparison *comparison)
{
    return comparison->ours_has_own && comparison->theirs_has_own;
}

/* False for a page of a recycled segment, and for one behind a switch of the segment. */
bool wal_page_is_used(const uint8_t *page, uint64_t lsn, uint32_t size_bytes);

/* True if the segment at `lsn` begins with a record that names no record before it. Only initdb and
 * pg_resetwal write such a record. `segment` has its first `size_bytes`. */
bool wal_has_no_predecessor(const uint8_t *segment, uint64_t lsn, uint32_t size_bytes);

#endif
