/*
 * backup/pgbackrest/manifest.h - reads the manifest of a backup while it comes, to learn how much a
 * restore of one database leaves out. `info` tells only the whole size. Pure.
 */
#ifndef PGBATON_BACKUP_PGBACKREST_MANIFEST_H
#define PGBATON_BACKUP_PGBACKREST_MANIFEST_H

#include "backup/pgbackrest/output.h"

#define BACKUPS_FIRST_USER_OID 16384

/* pgBackRest restores such a database unless it is excluded, and refuses --db-include for it. */
bool backups_is_built_in(const char *name, uint32_t oid);

/* Set the first field, and leave the others zero. */
struct backups_manifest {
    uint32_t wanted[2];   /* The OIDs of the database and of `postgres`. */
    uint64_t other_bytes; /* Of the other databases of users. A line in doubt does not count. */
    struct backups_piece piece;
};

void backups_manifest_read(struct backups_manifest *manifest, const char *bytes, size_t count);

#endif
