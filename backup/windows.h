/*
 * backup/windows.h - from when to when a restore works. Pure.
 */
#ifndef PGBATON_BACKUP_WINDOWS_H
#define PGBATON_BACKUP_WINDOWS_H

#include "backup/archive.h"
#include "pgctl/pgctl.h"

#define BACKUPS_TIMELINE_DIGITS 8 /* In `damage` a word of this length names a history file. */

struct backups_sources {
    struct backups *backups; /* Its items get `lacks_wal`. */
    const struct backups_archive *archive;
    uint32_t timeline; /* The primary's, and its history. */
    const char *history;
    struct pg_position unarchived; /* WAL from here on may still come. Timeline 0: none will. */
    /* The archive's history of a timeline; "" if it is not known. */
    const char *(*read_history)(void *owner, uint32_t timeline);
    /* The time of the last commit before `end`, on the line with this history; 0: not known. */
    uint64_t (*find_commit)(void *owner, struct pg_position end, const char *history);
    void *owner;
};

struct backups_windows {
    struct pg_windows shown;
    bool has_ended;            /* A gap lies between the last good backup and the present. */
    bool awaits_wal;           /* A hole may still be filled. */
    uint32_t foreign_timeline; /* Another server has archived it, and we have or will need it. */
    struct backups_note
        damage; /* What is lost, unless expiry or a change of primary explains it. */
};

void backups_find_windows(const struct backups_sources *sources, struct backups_windows *windows);

/* Takes the times between these two out of the windows. UINT64_MAX stands for the future. */
void backups_cut_windows(struct pg_windows *windows, uint64_t from_wall_ms, uint64_t to_wall_ms);

#endif
