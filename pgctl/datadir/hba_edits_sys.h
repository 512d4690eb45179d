/*
 * pgctl/datadir/hba_edits_sys.h - keeps a copy of a generated pg_hba.conf that somebody has edited.
 */
#ifndef PGBATON_PGCTL_HBA_EDITS_SYS_H
#define PGBATON_PGCTL_HBA_EDITS_SYS_H

#include "pgctl/datadir/files_sys.h"

struct hba_edit {
    char dir[FILES_PATH_SIZE]; /* The caller sets it. No rewind or clone may replace it. */
    bool is_found;
    char copy[FILES_PATH_SIZE]; /* Its name depends on the rules, so no edit replaces another. */
};

/*
 * Copies an edited file to `edit->dir`. `next` is the text that is about to replace it, and an
 * edit with the same rules does not count. With NULL the caller knows that this daemon has written
 * the file. `is_found` is also set if the copy fails.
 */
MUST_CHECK enum status hba_edits_keep(
    const struct files *files, const char *next, struct hba_edit *edit, struct err *err);

#endif
