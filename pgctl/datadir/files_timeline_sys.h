/*
 * pgctl/datadir/files_timeline_sys.h - history files of timelines.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_TIMELINE_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_TIMELINE_SYS_H

#include "pgctl/datadir/files_sys.h"

struct files_timelines {
    uint32_t own;    /* Of the WAL that is here. */
    uint32_t served; /* The newest one that served. Its primary has archived its history. */
    uint32_t next;   /* The first one that no other node can have begun. */
};

/* Makes the next promotion begin `next` or a later timeline. The server may run. */
MUST_CHECK enum status files_skip_timelines(
    const struct files *files, const struct files_timelines *timelines, struct err *err);

/*
 * Gives the timeline that the next promotion begins a name that no other one has. Two sites may
 * promote at the same position, and then their timelines have the same number and the same history.
 * The name is a comment in the history of our timeline, which PostgreSQL copies into the next one.
 */
MUST_CHECK enum status files_name_timeline(
    const struct files *files, uint32_t own, uint64_t name, struct err *err);

struct files_history {
    uint32_t timeline; /* Of the WAL that is here. */
    uint32_t copied;   /* The timeline of the copy; 0: it is not known. */
    bool is_restored;
};

/* Before a start: restores the history of which there is a copy, if its file is there but empty. A
 * file that is missing may have been removed with its timeline. */
MUST_CHECK enum status files_refill_history(const struct files *files, struct err *err);

/* Keeps a copy of the history of this timeline, and restores the file if it is removed or emptied.
 * Without it nobody can be cloned from here, and no other server can follow. */
MUST_CHECK enum status files_keep_history(
    const struct files *files, struct files_history *history, struct err *err);

/* The history of a timeline as a new text, which is "" if there is none. The caller frees it. */
MUST_CHECK enum status files_read_history(
    const struct files *files, uint32_t timeline, char **text, struct err *err);

/*
 * Undoes this for the newest timelines, above `own`. Call it before PostgreSQL starts as a standby
 * or follows another server to a timeline. If such a file is the newest one here, PostgreSQL can do
 * neither.
 */
MUST_CHECK enum status files_forget_skipped(
    const struct files *files, uint32_t own, struct err *err);

/*
 * Also forgets the newest timelines above `own` of which there is no WAL here. A standby gets the
 * history of a timeline before its WAL. If the primary is lost in between, no other one goes on
 * with this timeline, and PostgreSQL would ask each of them for it. No server may run.
 */
MUST_CHECK enum status files_forget_unreached(
    const struct files *files, uint32_t own, struct err *err);

/*
 * Lets PostgreSQL archive the history files of the timelines that were skipped. Call it every
 * minute on a primary, which is on timeline `own`. `is_refused` becomes true if the archive did not
 * take one of the files within three minutes. Then it is not asked again.
 */
MUST_CHECK enum status files_archive_skipped(
    const struct files *files, uint32_t own, bool *is_refused, struct err *err);

#endif
