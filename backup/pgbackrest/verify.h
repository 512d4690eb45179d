/*
 * backup/pgbackrest/verify.h - reads what `pgbackrest verify` has found. Pure.
 *
 * That command ends with 0 even for a damaged file, and passes a segment that is missing. Its
 * summary names the damaged backups, and only its log names the damaged segments.
 */
#ifndef PGBATON_BACKUP_PGBACKREST_VERIFY_H
#define PGBATON_BACKUP_PGBACKREST_VERIFY_H

#include "backup/catalogue.h"

/* Begin with zeros, and with the present time in the note. */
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
};

void backups_add_verify(struct text *out, const struct conf_backup *conf);

/* Reads the next bytes of the command's standard output. */
void backups_verify_read(
    struct backups_verify *verify, const struct backups *backups, const char *bytes, size_t count);

/* Completes the note, and returns NULL. Otherwise the text says why nothing is proven. */
const char *backups_verify_end(struct backups_verify *verify);

#endif
