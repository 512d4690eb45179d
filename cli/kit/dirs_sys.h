/*
 * cli/kit/dirs_sys.h - compares, makes and walks directories.
 */
#ifndef PGBATON_CLI_KIT_DIRS_SYS_H
#define PGBATON_CLI_KIT_DIRS_SYS_H

#include <limits.h>
#include <stdbool.h>

#include "base/status.h"

#define DIRS_PATH_SIZE 1024

/* A path or an option, as path_print() makes it. It lives until the end of the enclosing block. */
#define DIRS_PATH(...) dirs_print((char[PATH_MAX]){0}, __VA_ARGS__)
PRINTF(2, 3) const char *dirs_print(char path[PATH_MAX], const char *format, ...);

/* The path without links, if it exists; without slashes at its end; and without its last part. */
void dirs_resolve(const char *path, char real[DIRS_PATH_SIZE]);
void dirs_copy_path(char to[DIRS_PATH_SIZE], const char *from);
void dirs_find_parent(const char *path, char parent[DIRS_PATH_SIZE]);

/* The nearest directory above `path` that exists. */
void dirs_find_existing(const char *path, char existing[DIRS_PATH_SIZE]);

/* True if `path` leads to `dir` or below it. False if one of them does not exist. */
bool dirs_lies_in(const char *path, const char *dir);

/* Makes a directory with the mode of `like`, and its parents. */
MUST_CHECK enum status dirs_make(const char *dir, const char *like, struct err *err);

/* Calls `visit` for each entry of a directory. One that is missing has none. */
typedef enum status dirs_visitor(
    const char *path, const char *name, void *context, struct err *err);
MUST_CHECK enum status dirs_each(
    const char *dir, dirs_visitor *visit, void *context, struct err *err);

#endif
