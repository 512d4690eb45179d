/*
 * pgctl/format/slot_state.h - the file in which PostgreSQL keeps a replication slot. Pure.
 *
 * A standby gets a copy of this file of its primary. PostgreSQL does not start if it finds a
 * damaged one. So a copy is used only if everything in it is right.
 */
#ifndef PGBATON_PGCTL_SLOT_STATE_H
#define PGBATON_PGCTL_SLOT_STATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SLOT_STATE_SIZE    512
#define SLOT_SNAPSHOT_SIZE 4096

/* SQL for the path of the snapshot at `restart_lsn`. The name has both halves of the position
 * without leading zeros. The text form of a position has such zeros in some versions. */
#define SLOT_SNAPSHOT_PATH_SQL                                                                    \
    "(SELECT pg_catalog.concat('pg_logical/snapshots/',"                                          \
    " pg_catalog.upper(pg_catalog.to_hex(pg_catalog.div(at, 4294967296)::pg_catalog.int8)), '-'," \
    " pg_catalog.upper(pg_catalog.to_hex(pg_catalog.mod(at, 4294967296)::pg_catalog.int8)),"      \
    " '.snap') FROM pg_catalog.pg_wal_lsn_diff(restart_lsn, '0/0') AS at)"

struct slot_state {
    uint32_t size; /* 0: there is none. */
    uint8_t bytes[SLOT_STATE_SIZE];
    uint64_t restart_lsn; /* The slot needs all WAL from here on. */
    /* What PostgreSQL noted there of the transactions that ran. Without it decoding begins later,
     * when they have ended, and leaves out what was committed until then. */
    uint32_t snapshot_size; /* 0: the primary begins without it too. */
    uint8_t snapshot[SLOT_SNAPSHOT_SIZE];
};

/* Reads the file from hexadecimal digits. False if it is not the whole file of a logical slot that
 * has this name. A slot that PostgreSQL had copied before a promotion still says so, and nobody
 * could move or drop its copy. So that is taken out. */
bool slot_state_read(const char *hex, const char *name, struct slot_state *state);

/* Adds the file with the snapshot; NULL: there is none. False if it is too long. */
bool slot_state_add_snapshot(const char *hex, struct slot_state *state);

struct slot_summary {
    bool is_logical;
    bool is_persistent; /* Otherwise the next start of the server removes it. */
    bool has_failover;
    uint64_t restart_lsn; /* 0: it keeps no WAL, or PostgreSQL has invalidated it. */
};

/* Reads the file of any slot. False if the bytes are no such file. */
bool slot_state_summarize(const uint8_t *bytes, size_t size, struct slot_summary *summary);

/* Turns a file that slot_state_summarize() accepts into that of a physical slot of this name, for
 * the same version of PostgreSQL. That slot keeps no WAL. */
void slot_state_make_physical(uint8_t *bytes, size_t size, const char *name);

/* True if transaction `a` is `b` or a later one. Their numbers begin anew after four billion. */
bool slot_xid_reaches(uint32_t a, uint32_t b);

#endif
