/*
 * pgctl/datadir/files_members_sys.h - reads and writes the list of the members in the data
 * directory.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_MEMBERS_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_MEMBERS_SYS_H

#include "pgctl/datadir/files_sys.h"
#include "pgctl/format/members.h"

/* NOT_FOUND if there is no list. */
MUST_CHECK enum status files_read_members(
    const char *data_dir, struct members *members, struct err *err);

/* The same, or else the list that `remove` has set aside. */
MUST_CHECK enum status files_read_last_members(
    const char *data_dir, struct members *members, struct err *err);

/* `text` is from members_print(). A file that has this text already is not touched. NOT_FOUND if
 * the server `pid` does not run in the directory, which may have been exchanged or unmounted. */
MUST_CHECK enum status files_write_members(
    const struct files *files, pid_t pid, const char *text, struct err *err);

#endif
