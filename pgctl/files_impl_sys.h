/*
 * pgctl/files_impl_sys.h - what the files files_*_sys.c share. Only they include it.
 */
#ifndef PGBATON_PGCTL_FILES_IMPL_SYS_H
#define PGBATON_PGCTL_FILES_IMPL_SYS_H

#include "pgctl/files_sys.h"

/* The text of standby.signal in the directory of a primary. */
#define FILES_PRIMARY_TEXT                                                                     \
    "pgbaton keeps this file in the data directory of the primary.\n"                          \
    "PostgreSQL looks for it only when it starts. If it is started here without pgbaton, it\n" \
    "becomes a read-only standby, so that there are never two primaries.\n"                    \
    "Remove this file from a copy of the directory that is to be used without pgbaton.\n"

#define FILES_RESERVE_NAME    PRODUCT_NAME ".reserve"
#define FILES_STORE_NOTE_NAME PRODUCT_NAME ".store"

#define HISTORY_BYTES_MAX 1048576 /* A line has some 50 bytes, and each timeline adds one. */

/* Between these two calls the calling thread accesses files as PostgreSQL's user. */
void files_act_begin(const struct files *files);
void files_act_end(const struct files *files);

/* "<dir>/<name>" */
MUST_CHECK enum status files_path(
    char path[FILES_PATH_SIZE], const char *dir, const char *name, struct err *err);

/* The directory of a file. */
void files_dir_of(const char *path, char dir[FILES_PATH_SIZE]);

/* Calls `visit` for each entry of a directory. A directory that is missing has none. */
typedef enum status files_visitor(
    const char *path, const char *name, const void *context, struct err *err);
MUST_CHECK enum status files_each(
    const char *dir_path, files_visitor *visit, const void *context, struct err *err);

/* Makes `target`, which must not exist, and syncs it. */
MUST_CHECK enum status files_copy(const char *source, const char *target, struct err *err);

/* A new file system has this directory, and only root can remove it. */
bool files_is_lost_and_found(const char *name);

/* What kind of standby.signal is there. */
enum files_signal files_read_signal(const struct files *files);

enum status files_sys_err(struct err *err, const char *what, const char *path);

/* Notes where the volumes of the data directory and of these other places are mounted. It writes
 * only what has changed. */
MUST_CHECK enum status files_keep_volumes(
    const struct files *files, const char *const *places, uint32_t count, struct err *err);
MUST_CHECK enum status files_forget_volumes(const struct files *files, struct err *err);

/* INVALID if a volume that was noted is not mounted any more. If `place` is not NULL, only the
 * volume of this directory counts. The error says what helps. */
MUST_CHECK enum status files_check_volumes(
    const struct files *files, const char *place, struct err *err);

/* Names the mount of the data directory, or of the place where it would be; 0: nobody can tell. */
uint64_t files_find_mount(const struct files *files);

/* True if the WAL had a volume of its own, and pg_wal leads below its mount point now. PostgreSQL
 * makes its next segment there, so the directory need not be empty. */
bool files_wal_is_unmounted(const struct files *files);

/* Notes in the data directory where the volume of the Raft store is mounted, if it has one of its
 * own; see files_check_store_volume(). */
MUST_CHECK enum status files_keep_store_volume(const struct files *files, struct err *err);

/*
 * A file in the data directory holds some room back. Without it, a node whose volume is full could
 * not write its configuration: a standby could not pledge, and a primary could not stop waiting for
 * a standby that is lost. The first function makes the file if there is room. The second one
 * removes it, and returns false if there was none. Call it between files_act_begin() and
 * files_act_end().
 */
MUST_CHECK enum status files_keep_reserve(const struct files *files, struct err *err);
bool files_use_reserve(const struct files *files);

/* True if the volume of this directory is known to have less room, or hardly an inode. */
bool files_lacks_room(const char *dir, uint64_t wanted_bytes);

#endif
