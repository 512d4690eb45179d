/*
 * pgctl/datadir/files_places_sys.h - the parts of a data directory that are elsewhere.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_PLACES_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_PLACES_SYS_H

#include "pgctl/datadir/files_sys.h"

/*
 * Marks the data directory as partial and empties it, and also the places elsewhere where it has
 * its WAL and its tablespaces. If the plan names no place for the WAL, it gets the one that the
 * directory had. The status is INVALID if files are in the way that may belong to another server,
 * if one of its volumes is not mounted, or if the data directory or the daemon's store lies in what
 * would be emptied. Then nothing was changed.
 */
MUST_CHECK enum status files_wipe(
    const struct files *files, struct files_plan *plan, struct err *err);

/* Call this before a database is given up. The status is INVALID if files_wipe() would refuse, or
 * would stop half way at a mount point. */
MUST_CHECK enum status files_check_wipe(
    const struct files *files, struct files_plan *plan, struct err *err);

/* Moves a complete new directory, and its parts elsewhere, to where they belong. It does nothing if
 * there is none. */
MUST_CHECK enum status files_settle(const struct files *files, struct err *err);

/*
 * Remembers the places elsewhere of a complete data directory, outside of it: files_wipe() finds
 * them there if the directory is gone. It writes only what has changed, and nothing while the
 * directory or a tablespace is gone. It also removes an empty lost+found that PostgreSQL cannot
 * read. The status is IO if such a directory has to stay.
 */
MUST_CHECK enum status files_keep_places(const struct files *files, struct err *err);

/*
 * Finds the folder of a tablespace that had this server's files when its place was remembered, and
 * has none now; "" if there is none. PostgreSQL would start all the same, and make the missing
 * files anew as far as WAL has them.
 */
MUST_CHECK enum status files_find_unmounted(
    const struct files *files, char folder[FILES_PATH_SIZE], struct err *err);

/* The bit of a tablespace in a set of them, which is never the lowest. Several may share it. */
uint64_t files_tablespace_bit(const char *oid);

struct files_missing {
    uint64_t tablespaces;         /* Their bits. */
    char folder[FILES_PATH_SIZE]; /* Of one of them; "" if none is missing. */
    uint32_t count;               /* No more than these are listed. */
    uint32_t oids[FILES_TABLESPACES_MAX];
};

/* Finds the tablespaces that have no files, even if these were never seen here. Those in the set
 * `excused` do not count. */
MUST_CHECK enum status files_find_missing_tablespace(
    const struct files *files, uint64_t excused, struct files_missing *missing, struct err *err);

/* Where the link of this tablespace leads; "" if it has none. */
void files_find_tablespace_folder(
    const struct files *files, uint32_t oid, char folder[FILES_PATH_SIZE]);

/* The status is OK if the daemon has seen the files of this tablespace, and never a table among
 * them. The error is a clause that can follow "because". */
MUST_CHECK enum status files_check_never_used(
    const struct files *files, uint32_t oid, struct err *err);

/*
 * Makes the empty directory of this server in the folder of a tablespace again. The caller has seen
 * in the catalogues that no table lies there. The status is REFUSED if the files tell another
 * story: tables were seen there, or its volume is not mounted. Nothing is done if the directory
 * exists, or if the tablespace was dropped. The error is a clause that can follow "because".
 */
MUST_CHECK enum status files_remake_tablespace(
    const struct files *files, uint32_t oid, struct err *err);

#endif
