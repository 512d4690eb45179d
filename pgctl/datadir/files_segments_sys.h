/*
 * pgctl/datadir/files_segments_sys.h - the segments in pg_wal, and the room that they take.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_SEGMENTS_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_SEGMENTS_SYS_H

#include "pgctl/datadir/files_sys.h"

struct files_segment {
    struct pg_position begin;
    bool waits; /* For the archiver. */
};

struct files_segments {
    uint64_t total_bytes; /* Of the volume. */
    uint64_t free_bytes;
    size_t count;
    struct files_segment items[]; /* The oldest comes first. */
};

/* The caller frees `*segments`, even after a failure. */
MUST_CHECK enum status files_list_segments(
    const struct files *files, struct wal_shape shape, struct files_segments **segments,
    struct err *err);

/* Lets the next checkpoint remove a segment that waits. This needs no free space. STATUS_NOT_FOUND
 * if it waits no longer. */
MUST_CHECK enum status files_release_segment(
    const struct files *files, const char *name, struct err *err);

/* The caller must know from the control file that no recovery reads this segment. STATUS_REFUSED if
 * there is a backup_label, because recovery then begins earlier. */
MUST_CHECK enum status files_remove_segment(
    const struct files *files, const char *name, struct err *err);

#endif
