/*
 * base/file_sys.h - reads whole files with a size limit, and replaces whole files atomically.
 */
#ifndef PGBATON_BASE_FILE_SYS_H
#define PGBATON_BASE_FILE_SYS_H

#include <dirent.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "base/status.h"

/*
 * Reads the file into `data` and ends it with a NUL. `length` may be NULL. The status is NOT_FOUND
 * if there is no such file, and INVALID if the file has more than `size - 1` bytes.
 */
MUST_CHECK enum status file_read(
    const char *path, char *data, size_t size, size_t *length, struct err *err);

/* Does the same with a heap block, which the caller frees. */
MUST_CHECK enum status file_read_alloc(
    const char *path, size_t limit, char **data, size_t *length, struct err *err);

/*
 * Writes "<path><ending>" into `name`. In a directory like /tmp that file may belong to somebody
 * else than this process and `user`, and only its owner can remove it. Then the name is
 * "<path>.1<ending>", and so on. False if the name does not fit.
 */
MUST_CHECK bool file_name_beside(
    const char *path, const char *ending, uid_t user, char *name, size_t size);

/*
 * Writes "<path>.new" (file_name_beside()), syncs it, renames it to `path`, and syncs the
 * directory. After a crash there is either the complete old file or the complete new one.
 */
MUST_CHECK enum status file_replace(
    const char *path, const void *data, size_t size, mode_t mode, struct err *err);

/* Like file_replace(), but it asks `is_wanted` just before the rename. If that says no, the status
 * is REFUSED. */
MUST_CHECK enum status file_replace_if(
    const char *path, const void *data, size_t size, mode_t mode,
    bool (*is_wanted)(const char *path, const void *context), const void *context, struct err *err);

/* Like file_replace(), but does not touch a file that has exactly these bytes already. `changed`
 * may be NULL. */
MUST_CHECK enum status file_replace_if_changed(
    const char *path, const void *data, size_t size, mode_t mode, bool *changed, struct err *err);

/* Replaces `path` by a symbolic link with this text, and syncs the directory. File systems keep a
 * short text beside the name, so it needs no room on a full volume. */
MUST_CHECK enum status file_replace_by_link(const char *path, const char *text, struct err *err);

/* Gives the file another name and syncs both directories. A missing file is no error. */
MUST_CHECK enum status file_rename(const char *from, const char *to, struct err *err);

/* Removes the file and syncs its directory. A missing file is no error. */
MUST_CHECK enum status file_remove(const char *path, struct err *err);

/* Syncs the directory that has this entry. */
MUST_CHECK enum status file_sync_parent(const char *path, struct err *err);

bool file_exists(const char *path);
bool file_is_missing(const char *path);  /* False if that is not known, as without the right. */
bool file_is_writable(const char *path); /* It does not open the file. */

/*
 * The next entry of a directory. NULL with errno 0 after the last one, and with another errno if
 * the directory cannot be read: a disk with an error does not make it an empty one.
 */
const struct dirent *file_next_entry(DIR *dir);

/* For libraries that do not say why they could not read a file. */
MUST_CHECK enum status file_check_readable(const char *path, struct err *err);

/*
 * Removes `path` and everything below it. It removes symbolic links and does not follow them. A
 * missing tree is no error.
 */
MUST_CHECK enum status file_remove_tree(const char *path, struct err *err);

/* Creates the directory and its missing parents, like mkdir -p, each with `mode`. */
MUST_CHECK enum status file_make_dirs(const char *path, mode_t mode, struct err *err);

#endif
