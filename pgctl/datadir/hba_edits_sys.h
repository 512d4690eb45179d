/*
 * pgctl/datadir/hba_edits_sys.h - keeps what somebody has edited in a generated pg_hba.conf.
 */
#ifndef PGBATON_PGCTL_HBA_EDITS_SYS_H
#define PGBATON_PGCTL_HBA_EDITS_SYS_H

#include "conf/hba_file.h"
#include "pgctl/datadir/files_sys.h"

struct hba_edit {
    /* The caller sets these, and owns the texts. */
    char dir[FILES_PATH_SIZE]; /* For copies. No rewind or clone may replace it. */
    char *logins;              /* See struct hba_members. */
    char *written;        /* What the daemon last wrote for the running server; NULL: not known. */
    bool was_refused;     /* See struct hba_merge. */
    uint32_t refused_sum; /* The same, but only for a file with this hba_file_sum(); 0: none. */

    bool is_set_aside; /* These two tell what the last merge has newly done. */
    bool admits_members;
    char why[200];              /* With is_set_aside: the first such line of `copy`, and why. */
    uint32_t sum;               /* Of the file that the last look has found edited. */
    char copy[FILES_PATH_SIZE]; /* Its name depends on the rules, so no edit replaces another. */
};

/* The `major` of pgfiles/hba_line.h for the data directory. */
uint32_t hba_read_major(const struct files *files);

/*
 * `*merged` gets the text to write in the place of `next`, for free(). It is NULL if the file is
 * missing, has no edit, or is not one that a daemon has generated. If an edit is set aside, a copy
 * goes to `edit->dir`. If only that copy fails, `*merged` is still set.
 */
MUST_CHECK enum status hba_edits_merge(
    const struct files *files, const char *next, struct hba_edit *edit, char **merged,
    struct err *err);

/* Judges a file that this daemon has written, and copies an edited one to `edit->dir`. A missing or
 * empty file counts as unedited. `*state` is also set if the copy fails. */
MUST_CHECK enum status hba_edits_look(
    const struct files *files, struct hba_edit *edit, enum hba_file_state *state, struct err *err);

#endif
