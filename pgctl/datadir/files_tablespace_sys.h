/*
 * pgctl/datadir/files_tablespace_sys.h - what the files of one tablespace tell about it.
 *
 * `dir` is the server's own directory in the tablespace, such as "/space/PG_15_202209061". Call
 * these functions between files_act_begin() and files_act_end().
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_TABLESPACE_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_TABLESPACE_SYS_H

#include "pgctl/datadir/files_sys.h"

/* False only if it was read whole, and has nothing but temporary files and temporary tables. */
bool files_tablespace_has_tables(const char *dir);

/*
 * True if somebody has moved or copied the directory to this place since the server's clean
 * shutdown. So it is neither what replay has written below a bare mount point, nor an old copy that
 * a volume has covered. `is_known` says that it has the inode which it had before.
 */
bool files_tablespace_was_moved(const struct files *files, const char *dir, bool is_known);

#endif
