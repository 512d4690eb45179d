/*
 * ha/rules/replay.h - how fast a standby replays, how long it would need before it could be
 * promoted, and whether its replay hangs. Pure.
 *
 * The rate can be measured only while WAL waits. Otherwise a standby is as fast as its primary
 * writes, and we assume a rate.
 *
 * Replay hangs while a whole record waits, nothing holds it, its position stands, and its process
 * does no work. Such a standby still receives and confirms WAL, so a decision that counts on a
 * standby must look at ha_status.replay_hangs too.
 */
#ifndef PGBATON_HA_RULES_REPLAY_H
#define PGBATON_HA_RULES_REPLAY_H

#include "ha/state/message.h"

/* Bytes in a second, on a slow disk. It also stands for crash recovery, which nobody can measure
 * beforehand. */
#define REPLAY_ASSUMED_RATE UINT64_C(20000000)

/* A standby that needs this long is not ready: equal nodes go first, and people are told. */
#define REPLAY_LONG_MS 3000

/* After this time other nodes are preferred, which costs little if replay continues after all. */
#define REPLAY_HANGS_MS 10000
/* After this time the health checks fail, which disconnects the readers. */
#define REPLAY_STALE_MS 60000

/* Begin with zeros. */
struct replay_pace {
    uint64_t rate;     /* Bytes in a second; 0: not known. */
    uint64_t lsn;      /* Replay came here ... */
    uint64_t moved_ms; /* ... at this time, ... */
    uint64_t end_lsn;  /* ... when its WAL ended here. */
    uint64_t from_lsn; /* The measurement begins here ... */
    uint64_t from_ms;  /* ... and at this time; 0: none has begun. */
    uint64_t held_ms;  /* When replay_is_held() was last true. */

    uint64_t looked_ms; /* The last call of replay_measure() ... */
    uint64_t worked_ms; /* ... and pg_facts.worked_ms at that time. */
    uint64_t whole_lsn; /* The highest pg_facts.whole_lsn of this server. */
    uint64_t hung_ms;   /* For how long it has been seen to hang. */
};

/* True if a pause, a delay or a query keeps replay waiting. A promotion ends all of these. */
bool replay_is_held(const struct pg_facts *facts);

/* Call this whenever the facts may have changed. */
void replay_measure(struct replay_pace *pace, const struct pg_facts *facts, uint64_t now_ms);

/* True if replay has hung for REPLAY_HANGS_MS. */
bool replay_hangs(const struct replay_pace *pace);

/* The WAL that this node has and has not replayed; 0 if it is no standby. */
uint64_t replay_left_bytes(const struct ha_status *status);

/* How long it would need for that. If it stands still, we expect it to stand as long again. */
uint64_t replay_left_ms(const struct ha_status *status);

/* Adds "80 MB, which takes about 44 s". */
void replay_describe(uint64_t left_bytes, uint64_t left_ms, struct text *out);

#endif
