#include "cli/pitr/links_sys.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/path.h"
#include "cli/kit/run_sys.h"

const char *links_print(char *path, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    path_printv(path, LINKS_FILE_SIZE, format, args);
    va_end(args);
    return path;
}

struct walk {
    links_visitor *visit;
    void *context;
};

static enum status visit_link(const char *path, const char *oid, void *context, struct err *err)
{
    const struct walk *walk = context;
    struct link link = {.oid = oid};
    ssize_t length = readlink(path, link.target, sizeof link.target - 1);

    if (length == -1) {
        return errno == EINVAL || errno == ENOENT
                   ? STATUS_OK
                   : ERR(err, IO, "could not read the link \"%s\": %s", path, strerror(errno));
    }
    if (oid != NULL && oid[strspn(oid, "0123456789")] != '\0') {
        /* A crash has left it while a link was replaced, or this walk has just used the name. */
        return STATUS_OK;
    }
    while (length > 1 && link.target[length - 1] == '/') {
        link.target[--length] = '\0';
    }
    text_copy_cut(link.path, sizeof link.path, path);
    return walk->visit(&link, walk->context, err);
}

enum status links_each(const char *dir, links_visitor *visit, void *context, struct err *err)
{
    struct walk walk = {.visit = visit, .context = context};

    return visit_link(LINKS_PATH("%s/pg_wal", dir), NULL, &walk, err) == STATUS_OK
               ? dirs_each(LINKS_PATH("%s/pg_tblspc", dir), visit_link, &walk, err)
               : err->status;
}

static enum status remove_target(const struct link *link, void *end, struct err *err)
{
    return text_ends_with(link->target, *(const char **)end) ? file_remove_tree(link->target, err)
                                                             : STATUS_OK;
}

static enum status remove_entry(const char *path, const char *name, void *none, struct err *err)
{
    (void)name;
    (void)none;
    return file_remove_tree(path, err);
}

/* Without its version nobody takes the rest for a database. */
enum status links_empty(const char *dir, const char *end, struct err *err)
{
    const char *version = LINKS_PATH("%s/PG_VERSION", dir);
    enum status status = file_exists(version) ? file_remove(version, err) : STATUS_OK;

    status = status != STATUS_OK ? status : links_each(dir, remove_target, &end, err);
    return status != STATUS_OK ? status : dirs_each(dir, remove_entry, NULL, err);
}

static void find_existing(const char *path, char existing[DIRS_PATH_SIZE])
{
    if (file_exists(path)) {
        text_copy_cut(existing, DIRS_PATH_SIZE, path);
    } else {
        dirs_find_parent(path, existing);
    }
}

uint64_t links_free_bytes(const char *path)
{
    char existing[DIRS_PATH_SIZE];
    struct statvfs volume;

    find_existing(path, existing);
    return statvfs(existing, &volume) == 0 ? (uint64_t)volume.f_bavail * volume.f_frsize
                                           : UINT64_MAX;
}

bool links_share_volume(const char *one, const char *other)
{
    char existing[2][DIRS_PATH_SIZE];
    struct stat info[2];

    find_existing(one, existing[0]);
    find_existing(other, existing[1]);
    return stat(existing[0], &info[0]) == 0 && stat(existing[1], &info[1]) == 0 &&
           info[0].st_dev == info[1].st_dev;
}

uint64_t links_used_bytes(const char *dir)
{
    const char *const words[] = {"du", "-skL", "--", dir, NULL};
    char sum[LINKS_FILE_SIZE];
    char complaints[256];
    struct text output;
    struct text errors;
    const struct run run = {
        .argv = words, .limit_ms = RUN_SHORT_MS, .output = &output, .errors = &errors};
    struct err err;

    text_init(&output, sum, sizeof sum);
    text_init(&errors, complaints, sizeof complaints);
    (void)run_process(&run, &err); /* du fails if a file vanishes, and still has the sum. */
    return strtoull(sum, NULL, 10) * 1024;
}
