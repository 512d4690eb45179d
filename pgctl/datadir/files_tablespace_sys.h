/*
 * pgctl/datadir/files_tablespace_sys.h - what the files of one tablespace tell about it.
 *
 * `dir` is the server's own directory in the tablespace, such as "/space/PG_15_202209061". Call
 * this function between files_act_begin() and files_act_end().
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_TABLESPACE_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_TABLESPACE_SYS_H

#include "pgctl/datadir/files_sys.h"

/* False only if it was read whole, and has nothing but temporary files and temporary tables. */
bool files_tablespace_has_tables(const char *dir);

#endif
