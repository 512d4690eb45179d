/*
 * backup/pgbackrest/manifest.h - reads the manifest of a backup while it comes, for what `info`
 * does not tell: which databases have files, and how much a restore of one database leaves out.
 * Pure.
 */
#ifndef PGBATON_BACKUP_PGBACKREST_MANIFEST_H
#define PGBATON_BACKUP_PGBACKREST_MANIFEST_H

#include "backup/pgbackrest/output.h"

#define BACKUPS_FIRST_USER_OID 16384

/* pgBackRest restores such a database unless it is excluded, and refuses --db-include for it. */
bool backups_is_built_in(const char *name, uint32_t oid);

/* A database that was dropped during the backup is in the list of `info`, but may lack its
 * PG_VERSION. pgBackRest then refuses both --db-include and --db-exclude for it. */
struct backups_database {
    uint32_t oid;
    bool has_files;
};

/* Set the first three fields as far as you need their results, and leave the others zero. */
struct backups_manifest {
    uint32_t wanted[2]; /* The OIDs of the database and of `postgres`. */
    struct backups_database *databases;
    size_t database_count;
    uint64_t other_bytes; /* Of the other databases of users. A line in doubt does not count. */
    struct backups_piece piece;
};

void backups_manifest_read(struct backups_manifest *manifest, const char *bytes, size_t count);

#endif
