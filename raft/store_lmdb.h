/*
 * raft/store_lmdb.h - keeps term, vote, log and snapshot in LMDB. Every call waits for the disk.
 *
 * So call these functions on the thread of the store (store_uv.h), except for opening and loading
 * at the start. LMDB runs in its default, durable mode: a write that returned OK survives a power
 * cut, and a write that failed leaves nothing behind.
 *
 * The file is mapped into memory, so a read error of the disk is a SIGBUS and not a status. Damage
 * to the pages of LMDB itself, which have no checksum, often has the same effect. For this reason
 * store_lmdb_open() first reads everything in a child process. If the child dies, the file is read
 * without a map, and this shows which of the two causes it was. Later a SIGBUS ends the process.
 * That is right for a failed disk, and the lease and the guard do the rest.
 */
#ifndef PGBATON_RAFT_STORE_LMDB_H
#define PGBATON_RAFT_STORE_LMDB_H

#include "base/status.h"
#include "raft/raft.h"

#define STORE_MAP_BYTES     ((size_t)256 * 1024 * 1024)
#define STORE_RESERVE_BYTES ((size_t)16 * 1024 * 1024)

struct store_lmdb;

struct store_lmdb_settings {
    const char *dir;      /* It must exist. It has one owner at a time. */
    size_t map_bytes;     /* The largest size of the file; 0: STORE_MAP_BYTES. */
    size_t reserve_bytes; /* Reserved on the disk at once; 0: STORE_RESERVE_BYTES. */
};

/*
 * What raft_init() needs to know. All memory is in this one block. It has all entries of the log,
 * and some of them may come before the index of the snapshot.
 */
struct store_image {
    struct raft_loaded loaded;
};

/* One persist and its bytes, which are borrowed. Writes are linked, so that one transaction can
 * have many of them. */
struct store_write {
    struct store_write *next;
    struct raft_persist persist;
    const struct raft_snapshot *snapshot; /* When persist.snapshot_changed. */
    const struct raft_entry *entries;     /* persist.first_index to last_index. */
};

/*
 * Opens the store. If the directory has none, it creates one with a new incarnation. Call this
 * before the process starts its second thread, because it forks.
 *
 * REFUSED: another process uses the store.
 * CORRUPT: the store cannot be used. The caller decides whether to call store_lmdb_reset() and to
 * come back as a new member.
 * INVALID: another version of LMDB or of pgbaton has written the store.
 * FULL, IO, TIMEOUT: the disk or the machine has a problem. This says nothing about the store, and
 * the store stays as it is.
 */
MUST_CHECK enum status store_lmdb_open(
    const struct store_lmdb_settings *settings, struct store_lmdb **store, struct err *err);
void store_lmdb_close(struct store_lmdb *store); /* NULL is allowed. */

/*
 * Reads and checks everything: the checksum of each value, the chain through all entries, and the
 * head at its end. A commit is atomic, so a value that does not fit is damaged. It cannot be the
 * torn end of a write. The status is then CORRUPT, and nothing is cut off. The image belongs to the
 * caller.
 */
MUST_CHECK enum status store_lmdb_load(
    struct store_lmdb *store, struct store_image **image, struct err *err);
void store_image_destroy(struct store_image *image); /* NULL is allowed. */

/*
 * Carries out all linked writes, beginning with `first`, in one transaction. After FULL nothing has
 * changed, and the caller can try again. After any other failure the outcome is unknown, and the
 * process must end.
 */
MUST_CHECK enum status store_lmdb_write(
    struct store_lmdb *store, const struct store_write *first, struct err *err);

/* True if `dir` has a database, even a damaged one. */
bool store_lmdb_exists(const char *dir);

/*
 * Renames the database in `dir` to "data.mdb.damaged", and replaces an older file of this name. The
 * next open creates a new database with another incarnation. The store must not be open.
 */
MUST_CHECK enum status store_lmdb_reset(const char *dir, struct err *err);

#endif
