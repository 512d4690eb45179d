/*
 * backup/damage.h - what the repository has lost. Pure.
 *
 * A plan sees only what is there. The primary also knows what should be there, because it has the
 * true history, and knows which WAL is still on its way.
 */
#ifndef PGBATON_BACKUP_DAMAGE_H
#define PGBATON_BACKUP_DAMAGE_H

#include "backup/source.h"

/* What the primary knows of `present` in struct backups_source. */
struct backups_primary {
    const char *history;
    struct pg_position unarchived;   /* WAL from here on may still come. Timeline 0: none will. */
    const struct backups_item *edge; /* As in struct backups_expiry. */
};

struct backups_damage {
    /* What is lost, unless expiry or a change of primary explains it. A word is the label of a
     * backup, the name of a segment, or a timeline whose history is missing. */
    struct backups_note note;
    bool has_ended;  /* A gap lies between the last good backup and the present. */
    bool awaits_wal; /* A hole may still be filled. */
    /* The primary's next WAL continues the archive here, and a backup leads there; or 0. */
    uint64_t growing_lsn;
    uint64_t grown_wall_ms; /* When the last file before that has arrived. */
};

/* `items` are those of the source, and get `lacks_wal`. The archive must be listed in full. */
void backups_find_damage(
    const struct backups_source *source, const struct backups_primary *primary,
    struct backups_item *items, struct backups_damage *damage);

/* A timeline that another server has archived, and that the primary has or will need; or 0.
 * `archived` is the archive's history of the primary's timeline, or NULL. */
uint32_t backups_find_foreign_timeline(
    const struct backups_source *source, const struct backups_primary *primary,
    const char *archived);

/* The backup that the noted damage asks for. */
enum backups_need {
    BACKUPS_NEED_NONE,
    BACKUPS_NEED_ANY,
    BACKUPS_NEED_FULL, /* A repair: the newest full backup is hit, or something after it. */
};

enum backups_need backups_find_need(const struct backups *backups);

#endif
