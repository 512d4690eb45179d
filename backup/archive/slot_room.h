/*
 * backup/archive/slot_room.h - when a logical slot is dropped to keep a disk from filling. Pure.
 *
 * A drop cannot be undone, and its consumer needs a new snapshot. So a slot goes only at the last
 * moment, and only if that saves the server: the drop must at least double the free space, and
 * nothing else may retain the same WAL. overflow.c does the same for the archive and the members.
 */
#ifndef PGBATON_BACKUP_ARCHIVE_SLOT_ROOM_H
#define PGBATON_BACKUP_ARCHIVE_SLOT_ROOM_H

#include "backup/archive/room.h"

/* The restart_lsn of a slot that is read moves about every 15 s under load. */
#define SLOT_ROOM_MOVING_MS 60000

enum slot_room_hold {
    SLOT_ROOM_STAYS,  /* A physical slot, for example, or one in ignore_slots. */
    SLOT_ROOM_YIELDS, /* Another part of the daemon releases its WAL if nothing else retains it. */
    SLOT_ROOM_MAY_GO, /* A logical slot, a copy, or a slot that retains WAL for a copy. */
};

struct slot_room_slot {
    enum slot_room_hold hold;
    uint64_t restart_lsn;   /* 0: it retains no WAL. */
    uint64_t confirmed_lsn; /* 0: it is physical. */
    uint64_t moved_ms;      /* When restart_lsn last changed, or when the slot was first seen. */
};

struct slot_room_scene {
    /* It has all slots. On a standby `kept_lsn` is at most the last restartpoint. */
    const struct room_look *look;
    const struct slot_room_slot *slots;
    uint32_t count;
    uint64_t now_ms;
    uint64_t checkpoint_ms; /* How long a checkpoint takes; 0: not known. */
    bool is_primary;
    bool is_allowed; /* The cluster is not paused, and max_slot_wal_keep_size is not set. */
    bool allows_gap; /* overflow.c drops the WAL that waits for the archive. */
};

/* What the looks so far have shown. All zero is the state before the first one. */
struct slot_room {
    struct room_trend trend;
    uint64_t most_room_bytes; /* Since the last checkpoint that was asked for; 0: there was none. */
};

struct slot_room_verdict {
    bool is_calm;          /* There is so much space that the next look can wait. */
    bool is_near;          /* The last moment is near. */
    bool wants_checkpoint; /* It frees what it can, and shows how long the last one will take. */
    bool is_due;           /* The slots before `cut_lsn` are dropped now. */
    uint64_t cut_lsn;      /* They go if this continues; 0: none does. */
};

struct slot_room_verdict slot_room_judge(
    struct slot_room *room, const struct slot_room_scene *scene);

/* True if this slot is among those that the verdict drops, now or if this continues. */
bool slot_room_is_chosen(
    const struct slot_room_verdict *verdict, const struct slot_room_slot *slot);

/* True if its consumer is close to the end of the WAL, and the slot releases WAL regularly. Such a
 * slot is never the reason why a disk fills. Call it after slot_room_judge(). */
bool slot_room_keeps_up(
    const struct slot_room *room, const struct slot_room_scene *scene,
    const struct slot_room_slot *slot);

#endif
