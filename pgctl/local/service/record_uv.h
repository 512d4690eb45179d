/*
 * pgctl/local/service/record_uv.h - the daemon's own record in the data directory.
 */
#ifndef PGBATON_PGCTL_LOCAL_SERVICE_RECORD_UV_H
#define PGBATON_PGCTL_LOCAL_SERVICE_RECORD_UV_H

#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/local_impl_uv.h"

/* What is known of the record, beside local->record. */
struct records {
    uint64_t loss_written_ms; /* When record_note_wal_loss() last tried to write. */
    bool has_record;
    bool is_left_behind;  /* The record is to say so. */
    uint32_t record_jobs; /* How many jobs write the record. */
    bool places_failed;   /* The places of the tablespaces could not be written down. */
};

/*
 * Begins a change of the record. Call this before you submit a job that writes job->record.
 */
void record_begin(struct job *job);

/* A data directory that somebody else made, or whose record is damaged, gets one. */
void record_adopt_directory(struct local *local, const struct files_look *look);

/* If the first commit of the epoch that is followed stands before `end`, the record says from now
 * on that this WAL contains the epoch. */
void watch_note_epoch(struct local *local, struct pg_position end);
/* Notes in the record that these files have WAL which no other server has. While an action runs, it
 * does nothing. The caller will find the same again later. */
void watch_mark_forked(struct local *local, const char *why);
/* Writes this loss into the record. While an action runs, nothing happens. */
void record_note_wal_loss(struct local *local, const struct pg_wal_loss *loss);
/* Notes there that these files may have wrong rows. No action may run. */
void record_note_doubt(struct local *local, enum pg_doubt doubt, uint32_t oid);
/* Takes that note away. No action may run. */
void record_end_doubt(struct local *local);
/* A step of an action: notes there that only `reinit` may replace these files. */
void record_keep_files(struct local *local, bool is_kept_alone, job_next *next);
/* A step of an action: gives the data directory another id there. If that fails, so does the
 * action. */
void watch_renew_id(struct local *local, job_next *next);
/* Notes there that the cluster went on without this node, if it did. */
void watch_mark_left_behind(struct local *local);

/* Logs why the job could not write down the places of the tablespaces. */
void watch_note_places(struct local *local, const struct job *job);

#endif
