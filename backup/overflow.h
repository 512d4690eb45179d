/*
 * backup/overflow.h - whether WAL that waits for the archive must make room. Pure.
 *
 * pgBackRest's archive-push-queue-max has a fixed size, knows nothing of slots, and cannot act in a
 * call that hangs. So the daemon decides, by the room that is left.
 */
#ifndef PGBATON_BACKUP_OVERFLOW_H
#define PGBATON_BACKUP_OVERFLOW_H

#include <stdbool.h>
#include <stdint.h>

/* One look at the volume of a primary's WAL. */
struct overflow_facts {
    uint64_t now_ms;
    bool allows_gap;
    uint32_t segment_bytes;
    uint64_t total_bytes; /* 0: the volume does not tell. */
    uint64_t room_bytes;  /* Free space, and segments that PostgreSQL keeps for reuse. */
    /* The segments that wait behind the oldest one. That one always stays, because a call may have
     * opened it, and would read other WAL after its reuse. */
    uint64_t waiting_lsn;
    uint64_t waiting_bytes;
    uint64_t kept_lsn; /* wal_keep_size keeps all WAL from here on. */
    uint64_t slot_lsn; /* The same for the slots; UINT64_MAX: there is none. */
};

/* How quickly the waiting WAL grows. All zero is the state before the first look. */
struct overflow_pace {
    uint64_t looked_ms;
    uint64_t waiting_bytes;
    uint64_t bytes_per_second;
};

struct overflow_verdict {
    enum overflow_kind {
        OVERFLOW_NONE,         /* There is room, or waiting WAL is not what takes it. */
        OVERFLOW_HELD_BY_SLOT, /* A gap would free nothing. */
        OVERFLOW_NOT_ALLOWED,
        OVERFLOW_GIVE_UP, /* The segments from waiting_lsn up to end_lsn. */
    } kind;
    uint64_t end_lsn;
};

/* Call this for each look, because it also keeps `pace`. */
struct overflow_verdict overflow_judge(
    struct overflow_pace *pace, const struct overflow_facts *facts);

/* A primary needs this much room even while it writes slowly. */
uint64_t overflow_least_room(uint64_t total_bytes, uint32_t segment_bytes);

#endif
