/*
 * pgctl/local/scan/look_uv.h - facts from the data directory, and its record.
 */
#ifndef PGBATON_PGCTL_LOCAL_SCAN_LOOK_UV_H
#define PGBATON_PGCTL_LOCAL_SCAN_LOOK_UV_H

#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/local_impl_uv.h"

void watch_look(struct local *local);
/* Kills a server for which files_are_covered() is true. */
void watch_end_covered(struct local *local);
void watch_look_done(struct local *local, const struct files_look *look);
void watch_note_places(
    struct local *local, const struct job *job); /* Logs why they are not kept. */

/* True if the action at hand makes or remakes the data directory: what is in it means nothing yet.
 */
bool watch_makes_directory(const struct local *local);

/*
 * Begins a change of the record. Call this before you submit a job that writes job->record. When
 * the job has ended, step_uv.c calls record_written().
 */
void record_begin(struct job *job);
void record_written(struct local *local, const struct job *job);

/* If the first commit of the epoch that is followed stands before `end`, the record says from now
 * on that this WAL contains the epoch. */
void watch_note_epoch(struct local *local, struct pg_position end);

/* Notes in the record that these files have WAL which no other server has. While an action runs, it
 * does nothing. The caller will find the same again later. */
void watch_mark_forked(struct local *local, const char *why);
/* A step of an action: gives the data directory another id there. If that fails, so does the
 * action. */
void watch_renew_id(struct local *local, job_next *next);
/* Notes there that the cluster went on without this node, if it did. */
void watch_mark_left_behind(struct local *local);

/*
 * True if the data directory has WAL of an epoch of this cluster. Before that, a server that we
 * find is taken over as it is, and we leave standby.signal as its owner left it.
 */
bool watch_is_managed(const struct local *local);

/* Makes standby.signal again if it is missing. Then it lets others start a server in the directory,
 * because such a server is a standby. */
void watch_protect(struct local *local);

/*
 * Call this regularly while the server runs. A primary gets its standby.signal back, in case
 * somebody has removed it. On a standby this makes sure that only the daemon can promote; see
 * files_block_promotion().
 */
void watch_keep_signals(struct local *local);
/* Reads `facts.origin` if the timeline has changed. */
void watch_read_origin(struct local *local);

#endif
