/*
 * backup/archive/room.h - how much room the volume of the WAL has, and how long that lasts. Pure.
 */
#ifndef PGBATON_BACKUP_ARCHIVE_ROOM_H
#define PGBATON_BACKUP_ARCHIVE_ROOM_H

#include "pgctl/pgctl.h"

struct room_slot {
    char name[PG_NAME_SIZE];
    uint64_t lsn; /* It keeps all WAL from here on; UINT64_MAX: there is no such slot. */
};

/* One look at the volume. Begin it, add each slot, set the volume, and then add each segment. */
struct room_look {
    uint32_t segment_bytes;
    uint64_t written_lsn;
    uint64_t cycle_bytes;       /* max_wal_size. The caller sets it. */
    uint64_t kept_lsn;          /* wal_keep_size or recovery keeps all WAL from here on. */
    struct room_slot down_slot; /* The oldest slot of a member that is down. */
    struct room_slot full_slot; /* The same for a member whose disk is full. */
    struct room_slot slot;      /* The oldest of the other slots. */

    uint64_t total_bytes; /* 0: the volume does not tell. */
    uint64_t free_bytes;
    uint64_t room_bytes;  /* Free space, and segments that PostgreSQL keeps for reuse. */
    uint64_t old_bytes;   /* The segments before all that is kept, ... */
    uint64_t spent_bytes; /* ... and those of them that the next checkpoint removes. */

    uint64_t next_lsn; /* The oldest segment that waits for the archiver; 0: none does. */
    /* The segments that wait behind it. The oldest one always stays, because a call may have
     * opened it, and would read other WAL after its reuse. */
    uint64_t waiting_lsn;
    uint64_t waiting_bytes;
};

/* `keep_bytes` before `written_lsn` stay in any case. */
void room_look_begin(
    struct room_look *look, uint32_t segment_bytes, uint64_t written_lsn, uint64_t keep_bytes);
/* `is_down`: the slot has no reader, and the daemon keeps it only for a member that is silent. */
void room_look_add_slot(struct room_look *look, const char *name, uint64_t lsn, bool is_down);
/* The same for a slot that is kept only for a member whose disk is full. */
void room_look_add_full_slot(struct room_look *look, const char *name, uint64_t lsn);
void room_look_set_volume(struct room_look *look, uint64_t total_bytes, uint64_t free_bytes);
/* The oldest segment comes first. */
void room_look_add_segment(struct room_look *look, uint64_t begin_lsn, bool waits);

/* The beginning of the oldest segment that wal_keep_size, recovery or a slot keeps. */
uint64_t room_kept_lsn(const struct room_look *look);

/* What the looks so far have shown. All zero is the state before the first one. */
struct room_trend {
    uint64_t looked_ms;
    uint64_t room_bytes;
    uint64_t waiting_bytes;
    uint64_t next_lsn;
    uint64_t moved_ms;          /* When the archiver last went on to another segment. */
    uint64_t fallen_ms;         /* When a look last saw less room than the one before it. */
    uint64_t fall_per_second;   /* Of the room, also for tables. What is freed does not count. */
    uint64_t growth_per_second; /* Of the WAL that waits. */
};

void room_trend_add(struct room_trend *trend, const struct room_look *look, uint64_t now_ms);

/* False once the writing has ended, although the pace takes some seconds to show that. */
bool room_falls(const struct room_trend *trend);

/* A primary should have this much room even while it writes slowly. */
uint64_t room_least_bytes(const struct room_look *look);

/* The room is short below this: the waiting WAL would take it within a minute. */
uint64_t room_short_bytes(const struct room_trend *trend, const struct room_look *look);

/* WAL that is only kept in case of a failover must leave this much room. */
uint64_t room_reserve_bytes(const struct room_trend *trend, const struct room_look *look);

/* Less room than this would not outlast a checkpoint, if the last one took `checkpoint_ms`. */
uint64_t room_last_bytes(
    const struct room_trend *trend, const struct room_look *look, uint64_t checkpoint_ms);

#endif
