/*
 * backup/retention.h - which backups may expire. Pure.
 *
 * `keep`, or else pgBackRest's retention, holds with three exceptions. A repair does not count as a
 * full backup. `keep_days` keeps more, until room is short. And the last sound backup stays, with
 * its later WAL for one more period or until no further backup fits.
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
};

struct backups_expiry {
    uint32_t fulls;     /* This many full backups stay; 0: all of them. */
    uint32_t wal_fulls; /* Only this many keep their later WAL; 0: as pgBackRest's file says. */
    bool keeps_diffs;   /* The last sound backup is not the newest one. */
    const struct backups_item *kept;  /* The last sound backup, if retention would delete it. */
    const struct backups_item *first; /* This one goes alone. Afterwards ask again. */
    const struct backups_item *edge;  /* Older backups go, but for `kept`; NULL: none does. */
    bool yields; /* A backup goes that keep_days would keep, because room is short. */
};

struct backups_expiry backups_plan_expiry(const struct backups_expiry_facts *facts);

/* False for a week after a restore. It may have gone to the wrong time, and the next try needs the
 * old backups. */
bool backups_may_expire(const char *history, uint64_t now_wall_ms);

enum backups_room {
    BACKUPS_ROOM_ENOUGH, /* Or it is not known. */
    BACKUPS_ROOM_SHORT,  /* Little of the volume is free. */
    BACKUPS_ROOM_NONE,   /* The volume cannot take another full backup. */
};

enum backups_room backups_find_room(
    const struct backups *backups, const struct backups_program *program);

#endif
