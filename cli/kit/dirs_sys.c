#include "cli/kit/dirs_sys.h"

#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file_sys.h"
#include "base/path.h"
#include "base/text.h"

const char *dirs_print(char path[PATH_MAX], const char *format, ...)
{
    va_list args;

    va_start(args, format);
    path_printv(path, PATH_MAX, format, args);
    va_end(args);
    return path;
}

void dirs_resolve(const char *path, char real[DIRS_PATH_SIZE])
{
    char *found = realpath(path, NULL);

    if (found == NULL || !text_copy(real, DIRS_PATH_SIZE, found)) {
        text_copy_cut(real, DIRS_PATH_SIZE, path);
    }
    free(found);
}

bool dirs_lies_in(const char *path, const char *dir)
{
    char real_path[DIRS_PATH_SIZE];
    char real_dir[DIRS_PATH_SIZE];

    dirs_resolve(path, real_path);
    dirs_resolve(dir, real_dir);
    return file_exists(path) && file_exists(dir) && text_starts_with(real_path, real_dir) &&
           strchr("/", real_path[strlen(real_dir)]) != NULL; /* Or it ends there. */
}

void dirs_copy_path(char to[DIRS_PATH_SIZE], const char *from)
{
    text_copy_cut(to, DIRS_PATH_SIZE, from);
    while (text_ends_with(to, "/")) {
        to[strlen(to) - 1] = '\0';
    }
}

void dirs_find_parent(const char *path, char parent[DIRS_PATH_SIZE])
{
    const char *slash = strrchr(path, '/');
    const int length = slash == NULL ? 0 : (int)(slash - path);

    (void)snprintf(
        parent, DIRS_PATH_SIZE, "%.*s", length > 0 ? length : 1, length > 0 ? path : "/");
}

void dirs_find_existing(const char *path, char existing[DIRS_PATH_SIZE])
{
    char below[DIRS_PATH_SIZE];

    dirs_find_parent(path, existing);
    while (!file_exists(existing) && !text_equal(existing, "/")) {
        text_copy_cut(below, sizeof below, existing);
        dirs_find_parent(below, existing);
    }
}

static mode_t mode_of(const char *path)
{
    struct stat info;

    return stat(path, &info) == 0 ? (info.st_mode & 0777) | 0700 : 0700;
}

enum status dirs_make(const char *dir, const char *like, struct err *err)
{
    char parent[DIRS_PATH_SIZE];
    char above_like[DIRS_PATH_SIZE];
    enum status status;

    dirs_find_parent(dir, parent);
    dirs_find_parent(like, above_like);
    status = file_make_dirs(parent, mode_of(above_like), err);
    status = status != STATUS_OK ? status : file_make_dirs(dir, 0700, err);
    if (status == STATUS_OK && chmod(dir, mode_of(like)) != 0) {
        return ERR(err, IO, "could not set the mode of \"%s\": %s", dir, strerror(errno));
    }
    return status;
}

enum status dirs_each(const char *dir, dirs_visitor *visit, void *context, struct err *err)
{
    DIR *entries = opendir(dir);
    enum status status = STATUS_OK;

    if (entries == NULL) {
        return errno == ENOENT ? STATUS_OK
                               : ERR(err, IO, "could not read \"%s\": %s", dir, strerror(errno));
    }
    while (status == STATUS_OK) {
        const struct dirent *entry = file_next_entry(entries);
        char path[PATH_MAX];

        if (entry == NULL) {
            status = errno == 0 ? STATUS_OK
                                : ERR(err, IO, "could not read \"%s\": %s", dir, strerror(errno));
            break;
        }
        if (!path_print(path, sizeof path, "%s/%s", dir, entry->d_name)) {
            status =
                ERR(err, INVALID, "a path in \"%s\" is too long: it has %d bytes or more", dir,
                    PATH_MAX);
        } else if (!text_equal(entry->d_name, ".") && !text_equal(entry->d_name, "..")) {
            status = visit(path, entry->d_name, context, err);
        }
    }
    (void)closedir(entries); /* Was only read. */
    return status;
}
