/*
 * pgctl/datadir/files_dir_sys.h - the data directory as a directory.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_DIR_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_DIR_SYS_H

#include "pgctl/datadir/files_sys.h"

/*
 * Syncs the data directory, its tablespaces and pg_wal. It syncs each of their file systems as a
 * whole. PostgreSQL's programs would sync one file after the other, which takes a hundred times as
 * long for a small database. The status is IO even if the kernel failed to write something earlier.
 */
MUST_CHECK enum status files_sync(const struct files *files, struct err *err);

/* True if syncfs() reports failed writes. It does so since Linux 5.8. */
bool files_syncfs_reports(void);

/* Removes files of the source that a clone or rewind brings: its slots, sockets and promote files,
 * and the copy of its settings. */
MUST_CHECK enum status files_clean_copied(const struct files *files, struct err *err);

/*
 * The WAL segments of the timeline on which these files go on: where the first one begins, and
 * where the last one ends. PostgreSQL prepares segments for later, so the last ones may have no WAL
 * yet.
 */
struct files_wal {
    uint32_t timeline;
    uint64_t start_lsn;
    uint64_t end_lsn;
    bool is_whole; /* No segment is missing between the two. */
};

/*
 * Searches pg_wal. The timeline is that of the control file, or the highest one that continues it.
 * Segments of a timeline that was given up may be left for long, and do not count. The status is
 * NOT_FOUND if there are no segments.
 */
MUST_CHECK enum status files_find_wal(
    const struct files *files, const struct controldata *control, struct files_wal *wal,
    struct err *err);

/*
 * Renames segments that have nothing of their own timeline to "<name>.partial". Such a segment is
 * left if a WAL receiver is killed shortly after a change of the primary. PostgreSQL prefers the
 * segment of the newest timeline, so it would read this one, then need older WAL from the primary,
 * and end with "previous recovered WAL file came from timeline ...", at each start. PostgreSQL
 * removes the renamed file with old WAL.
 *
 * A promotion that is cut off may leave a segment whose timeline has no history yet. It is renamed
 * too, if its timeline is above `own`, that of the control file. No server may run. `count` is the
 * number of segments.
 */
MUST_CHECK enum status files_set_aside_wal(
    const struct files *files, struct wal_shape shape, uint32_t own, uint32_t *count,
    struct err *err);

/* Reads the length of the WAL record that begins at `at`. The status is CORRUPT if no record can
 * have this length. */
MUST_CHECK enum status files_read_record_bytes(
    const struct files *files, struct pg_position at, struct wal_shape shape, uint32_t *bytes,
    struct err *err);

#endif
