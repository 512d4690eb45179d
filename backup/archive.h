/*
 * backup/archive.h - which WAL the archive of a stanza has, and how far that leads
 * from a backup. Pure.
 */
#ifndef PGBATON_BACKUP_ARCHIVE_H
#define PGBATON_BACKUP_ARCHIVE_H

#include "backup/catalogue.h"

#define BACKUPS_RUNS_MAX 2048

/* Segments of one timeline without a hole. */
struct backups_run {
    uint32_t timeline;
    bool is_damaged; /* No recovery reads them, but they prove that the WAL goes on. */
    uint64_t begin_lsn;
    uint64_t end_lsn;
    uint64_t arrived_wall_ms; /* Of the last one. */
};

struct backups_archive {
    uint32_t segment_bytes;
    bool has_ended;
    bool overflow;
    uint32_t run_count;
    struct backups_run runs[BACKUPS_RUNS_MAX];
    uint32_t history_count;
    uint32_t histories[BACKUPS_RUNS_MAX]; /* The timelines that have a history file, in order. */
    struct backups_piece piece;
};

/* These add the commands that list the archive, and that print the history of a timeline. */
void backups_add_listing(
    struct text *out, const struct conf_backup *conf, const struct backups *backups);
void backups_add_history(
    struct text *out, const struct conf_backup *conf, const struct backups *backups,
    uint32_t timeline);

/* Reads the next bytes of the listing into an `archive` that was zeroed before the first ones. A
 * segment counts as damaged if it is empty, or if the last verification has refused it. */
void backups_archive_read(
    struct backups_archive *archive, const struct backups *backups, const char *bytes,
    size_t count);

/* NULL if the whole listing was read. Otherwise the text says why nobody may rely on it. */
const char *backups_archive_why_unusable(const struct backups_archive *archive);

bool backups_archive_has_history(const struct backups_archive *archive, uint32_t timeline);

struct backups_reach {
    bool is_consistent;       /* The archive has the WAL from the backup's start to its stop. */
    bool has_gap;             /* The line has WAL beyond `end`, ... */
    uint64_t resume_lsn;      /* ... from here on. */
    bool lacks_history;       /* The segment at `end` is there, but not its timeline's history. */
    struct pg_position end;   /* The beginning of the first segment that is missing. */
    uint64_t arrived_wall_ms; /* No commit before `end` is later; 0: no segment is there. */
};

/* How far a recovery gets from `item` towards the timeline with this history. The backup must lead
 * there; see backups_lead_to(). */
struct backups_reach backups_reach(
    const struct backups_archive *archive, const struct backups_item *item, uint32_t timeline,
    const char *history);

/* Where the segment with this name begins; 0 if the text is no such name. */
uint64_t backups_segment_lsn(const char *name, uint32_t segment_bytes);

#endif
