/*
 * pgctl/datadir/files_old_sys.h - the old files of a data directory, until a clone is whole.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_OLD_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_OLD_SYS_H

#include "pgctl/datadir/files_sys.h"

/* So much room on the volume of a directory. */
struct files_room {
    char dir[FILES_PATH_SIZE];
    uint64_t bytes;
};

/*
 * The status is FULL if a volume lacks room for a second copy of its part of the database. Then
 * `room` becomes what it needs. Otherwise it becomes what the data directory has.
 */
MUST_CHECK enum status files_check_room(
    const struct files *files, struct files_plan *plan, struct files_room *room, struct err *err);
bool files_has_room(const struct files_room *room);

/*
 * Marks the data directory as partial, and moves all that files_wipe() would remove out of its way.
 * With `needs_empty` nothing may stay in the folders. If that cannot be, as at a mount point, the
 * status is REFUSED and nothing was changed. After another failure, call files_put_back_old().
 */
MUST_CHECK enum status files_keep_old(
    const struct files *files, struct files_plan *plan, bool needs_empty, struct err *err);

/* Says whether the kept files come back as a partial directory, in which no server starts. Nothing
 * happens if none are kept. */
MUST_CHECK enum status files_set_old_partial(
    const struct files *files, bool is_partial, struct err *err);

/* True if some of the old files are kept inside of their folder. */
bool files_old_is_inside(const struct files *files);

/* Tells whether old files are kept on a volume that is nearly full. The caller keeps
 * `most_free_bytes` from one call to the next, and begins each clone with 0. */
MUST_CHECK enum status files_old_is_in_the_way(
    const struct files *files, uint64_t *most_free_bytes, bool *is_in_the_way, struct err *err);

/* Fills the empty folders with a copy of the old files. Another thread may set `is_cancelled`. */
MUST_CHECK enum status files_lend_old(
    const struct files *files, const atomic_bool *is_cancelled, struct err *err);

/*
 * Finishes what a clone or a crash has left: it removes the half copy, and puts the old files back.
 * It does nothing if none are kept. Unless the caller knows that the clone `has_failed`, a whole
 * database in the data directory stays. No clone may run.
 */
MUST_CHECK enum status files_put_back_old(
    const struct files *files, bool has_failed, struct err *err);

/* Removes the old files, if some are kept. */
MUST_CHECK enum status files_drop_old(const struct files *files, struct err *err);

#endif
