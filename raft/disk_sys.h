/*
 * raft/disk_sys.h - what the store needs from the operating system besides its database.
 */
#ifndef PGBATON_RAFT_DISK_SYS_H
#define PGBATON_RAFT_DISK_SYS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"

/* Makes sure that child processes do not inherit the file. Their copy would outlive this process
 * and hold its locks. */
MUST_CHECK enum status disk_close_on_exec(int fd, struct err *err);

/* Reserves disk blocks for the first `bytes` of the file, so that they cannot be missing later.
 * If that fails, the file keeps its size. Nobody may write to it meanwhile. */
MUST_CHECK enum status disk_reserve(int fd, uint64_t bytes, struct err *err);

MUST_CHECK enum status disk_size(int fd, uint64_t *bytes, struct err *err);

/* True if the volume of the file has no block left for us. */
bool disk_is_full(int fd);

/* Syncs a directory and its parent, because the name of a new directory is stored in its parent. */
MUST_CHECK enum status disk_sync_dirs(const char *dir, struct err *err);

/*
 * Makes this process the only owner of `dir`, until it closes the descriptor in `*fd` or ends. The
 * status is REFUSED if the directory already has an owner.
 */
MUST_CHECK enum status disk_lock(const char *dir, int *fd, struct err *err);
void disk_unlock(int fd); /* -1 is allowed. */

/* disk_lock() that tries for a second. A child of the last daemon shares its lock until that child
 * runs its own program, which may be after the next daemon has started. */
MUST_CHECK enum status disk_await_lock(const char *dir, int *fd, struct err *err);

/*
 * Runs `work` in a child process and waits for it. Call it only while this process has one thread.
 * Whatever the child changes in memory is lost.
 *
 * CORRUPT: the work itself ended the child. This can be a SIGBUS, a SIGSEGV, an assert of a library
 * that met damaged pages, or an endless loop that used 20 s of CPU time.
 * TIMEOUT: the work took more than 60 s.
 * IO: something else ended the child, for example the kernel because memory was short.
 * TIMEOUT and IO say nothing about the data.
 */
MUST_CHECK enum status disk_try_apart(void (*work)(void *), void *argument, struct err *err);

/* Reads a file to its end, only to see whether that is possible. The status is IO if it is not. */
MUST_CHECK enum status disk_read_through(const char *dir, const char *name, struct err *err);

/* Renames `from` to `to` inside of `dir`, and syncs `dir`. A missing file is no error. */
MUST_CHECK enum status disk_set_aside(
    const char *dir, const char *from, const char *to, struct err *err);

#endif
