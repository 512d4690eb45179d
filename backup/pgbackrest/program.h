/*
 * backup/pgbackrest/program.h - what this machine's pgBackRest can do, how its file has set it
 * up, and how much room it has. Pure.
 */
#ifndef PGBATON_BACKUP_PGBACKREST_PROGRAM_H
#define PGBATON_BACKUP_PGBACKREST_PROGRAM_H

#include "backup/catalogue.h"

struct backups_program {
    bool annotates; /* From 2.41 on, which also verifies. */
    bool expires;   /* False if expire-auto is off, or if the options could not be read. */
    bool retains_by_days;
    uint64_t retention;   /* repo1-retention-full; 0: it is not set. */
    uint64_t total_bytes; /* Of the volume of auto_backup.directory; 0: not known. */
    uint64_t free_bytes;
};

/* Adds a line for the shell, whose output the second function reads. */
void backups_add_program(struct text *out, const struct conf_backup *conf);
struct backups_program backups_read_program(const char *output);

/* The part of an error of pgBackRest that may leave its node. The rest can quote a secret from its
 * file, or the answer of a server. */
void backups_public_reason(const char *error, char *reason, size_t size);

#endif
