/*
 * backup/retention.h - which backups may expire. Pure.
 *
 * pgBackRest's retention holds, with two exceptions. A repair does not count as a full backup. And
 * the last sound backup stays, with its later WAL for one more period or until room is short.
 */
#ifndef PGBATON_BACKUP_RETENTION_H
#define PGBATON_BACKUP_RETENTION_H

#include "backup/pgbackrest/program.h"

struct backups_expiry_facts {
    const struct backups *backups;
    const struct conf_backup *conf;
    const struct backups_program *program;
    uint32_t timeline; /* The primary's, and its history. */
    const char *history;
    uint64_t now_wall_ms;
    bool is_room_short;
};

struct backups_expiry {
    uint32_t fulls;     /* This many full backups stay; 0: all of them. */
    uint32_t wal_fulls; /* Only this many keep their later WAL; 0: as pgBackRest's file says. */
    bool keeps_diffs;   /* The last sound backup is not the newest one. */
    const struct backups_item *kept;  /* The last sound backup, if retention would delete it. */
    const struct backups_item *first; /* This one goes alone. Afterwards ask again. */
};

struct backups_expiry backups_plan_expiry(const struct backups_expiry_facts *facts);

void backups_add_expire(
    struct text *out, const struct conf_backup *conf, const struct backups_expiry *expiry);

#endif
