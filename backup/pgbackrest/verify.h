/*
 * backup/pgbackrest/verify.h - reads what `pgbackrest verify` has found. Pure.
 *
 * That command ends with 0 even for a damaged file, and passes a segment that is missing. Its
 * summary names the damaged backups, and only its log names the damaged segments. Before 2.59 it is
 * silent about a backup whose folder is gone.
 */
#ifndef PGBATON_BACKUP_PGBACKREST_VERIFY_H
#define PGBATON_BACKUP_PGBACKREST_VERIFY_H

#include "backup/pgbackrest/output.h"

#define BACKUPS_VERIFY_MAX 8192 /* `info` cannot list more backups. */

struct backups_verify {
    struct backups_note note;
    /* The first and the last of the segments and of the backups for which the note has no room. */
    struct backups_span {
        char first[BACKUPS_LABEL_SIZE];
        char last[BACKUPS_LABEL_SIZE];
    } segments, labels;
    bool has_summary;
    bool counts_bad_wal;
    bool names_bad_wal;
    struct backups_piece piece;
    char last_label[BACKUPS_LABEL_SIZE]; /* Of the backups that were there at the beginning. */
    uint32_t seen_count;
    uint32_t seen[BACKUPS_VERIFY_MAX]; /* A hash of each label in the summary. */
};

/* Call this before the command starts. The note gets this time. */
void backups_verify_begin(
    struct backups_verify *verify, const struct backups *backups, uint64_t wall_ms);

/* Reads the next bytes of the command's standard output. */
void backups_verify_read(
    struct backups_verify *verify, const struct backups *backups, const char *bytes, size_t count);

/* Completes the note, and returns NULL. Otherwise the text says why nothing is proven. `backups`
 * should be read anew, or one that has just expired counts as lost. */
const char *backups_verify_end(struct backups_verify *verify, const struct backups *backups);

#endif
