#include "cli/pitr/fit_sys.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "base/number.h"
#include "base/path.h"
#include "base/text.h"
#include "cli/pitr/links_sys.h"

#define MB          UINT64_C(1000000)
#define SPARE_BYTES (400 * MB) /* For the WAL of the recovery, and of the primary meanwhile. */

#define OTHER_WAY "Otherwise, you can still use --into or `setup --from-backup`"

/* --- Renames --- */

/* A bind mount has the same device as its parent. But the kernel refuses a rename across mounts
 * before it looks for the file, so a file that does not exist tells. */
static bool is_mount_point(const char *dir, const char *parent)
{
    const char *inside = LINKS_PATH("%s/pgbaton.no-such-file", dir);

    return !file_exists(inside) &&
           rename(inside, LINKS_PATH("%s/pgbaton.no-such-file", parent)) == -1 && errno == EXDEV;
}

static enum status check_dir(const char *dir, struct err *err)
{
    char parent[DIRS_PATH_SIZE];

    dirs_find_parent(dir, parent);
    if (strlen(dir) + 64 > DIRS_PATH_SIZE) {
        return ERR(err, INVALID, "the path \"%s\" is too long. " OTHER_WAY, dir);
    }
    if (is_mount_point(dir, parent)) {
        return ERR(
            err, INVALID,
            "a restore renames \"%s\", which is a mount point: use a subdirectory of that "
            "volume. " OTHER_WAY,
            dir);
    }
    return access(parent, W_OK) == 0
               ? STATUS_OK
               : ERR(err, INVALID,
                     "a restore needs a directory next to \"%s\": allow the PostgreSQL user to "
                     "write to \"%s\" if it contains nothing else, or use --into",
                     dir, parent);
}

static enum status count_versions(const char *path, const char *name, void *count, struct err *err)
{
    (void)path;
    (void)err;
    *(uint32_t *)count += text_starts_with(name, "PG_") ? 1 : 0;
    return STATUS_OK;
}

static enum status check_link(const struct link *link, void *data, struct err *err)
{
    struct stat info;
    uint32_t versions = 0;

    if (link->target[0] != '/' || lstat(link->target, &info) != 0 || !S_ISDIR(info.st_mode) ||
        dirs_lies_in(link->target, data)) {
        return ERR(
            err, INVALID,
            "the link \"%s\" must point to a directory outside the data directory, with an "
            "absolute path and no further links. " OTHER_WAY,
            link->path);
    }
    if (dirs_each(link->target, count_versions, &versions, err) != STATUS_OK) {
        return err->status;
    }
    return versions > 1 ? ERR(err, INVALID,
                              "a restore renames the tablespace \"%s\", which also has files of "
                              "another PostgreSQL version: remove those first, for example with "
                              "`upgrade --done`. " OTHER_WAY,
                              link->target)
                        : check_dir(link->target, err);
}

enum status fit_check_renames(const char *data, struct err *err)
{
    char dir[DIRS_PATH_SIZE];
    char wal[LINKS_FILE_SIZE];
    struct stat info;

    text_copy_cut(dir, sizeof dir, data);
    path_print(wal, sizeof wal, "%s/pg_wal", data);
    if (lstat(wal, &info) == 0 && S_ISDIR(info.st_mode) && is_mount_point(wal, data)) {
        return ERR(
            err, INVALID,
            "a volume is mounted at \"%s\", and would be moved aside with the current data: mount "
            "it elsewhere, and link to a subdirectory of it. " OTHER_WAY,
            wal);
    }
    return check_dir(data, err) == STATUS_OK ? links_each(data, check_link, dir, err) : err->status;
}

/* --- Room --- */

enum status fit_check_room_at(const char *path, uint64_t bytes, struct err *err)
{
    const uint64_t needed = bytes + bytes / 10 + SPARE_BYTES;
    const uint64_t free_bytes = links_free_bytes(path);

    return free_bytes >= needed
               ? STATUS_OK
               : ERR(err, FULL,
                     "the volume of \"%s\" has %" PRIu64 " MB free, but the restore needs %" PRIu64
                     " MB there. Free up disk space, for example with `" CTL_NAME
                     " restore --done` after an earlier restore, or use --into on another volume",
                     path, free_bytes / MB, needed / MB);
}

struct room {
    const char *data;
    uint64_t bytes; /* What is left for the volume of the data directory. */
};

/* The repository tells only the whole size, so a tablespace counts with its present one. */
static enum status check_room_beside(const struct link *link, void *context, struct err *err)
{
    struct room *room = context;
    uint64_t bytes;

    if (links_share_volume(link->target, room->data)) {
        return STATUS_OK;
    }
    bytes = link->oid == NULL ? 0 : u64_min(links_used_bytes(link->target), room->bytes);
    room->bytes -= bytes;
    return fit_check_room_at(link->target, bytes, err);
}

enum status fit_check_room(const char *data, const char *dir, uint64_t bytes, struct err *err)
{
    struct room room = {.data = data, .bytes = bytes};

    if (links_each(data, check_room_beside, &room, err) != STATUS_OK) {
        return err->status;
    }
    return fit_check_room_at(dir, room.bytes, err);
}

/* --- Beforehand --- */

/* A volume that could take all its files a second time needs no walk through them. */
static enum status check_half_empty(const char *path, struct err *err)
{
    struct statvfs volume;

    if (statvfs(path, &volume) != 0) {
        return ERR(err, IO, "could not measure \"%s\": %s", path, strerror(errno));
    }
    return fit_check_room_at(
        path, (uint64_t)(volume.f_blocks - volume.f_bfree) * volume.f_frsize, err);
}

static enum status check_link_half_empty(const struct link *link, void *none, struct err *err)
{
    (void)none;
    if (link->oid == NULL) {
        return fit_check_room_at(link->target, 0, err);
    }
    return check_half_empty(link->target, err);
}

enum status fit_foresee(const char *data, struct err *err)
{
    uint64_t bytes;

    if (fit_check_renames(data, err) != STATUS_OK) {
        return err->status;
    }
    if (check_half_empty(data, err) == STATUS_OK &&
        links_each(data, check_link_half_empty, NULL, err) == STATUS_OK) {
        return STATUS_OK;
    }
    bytes = links_used_bytes(LINKS_PATH("%s/base", data)) +
            links_used_bytes(LINKS_PATH("%s/pg_tblspc", data));
    return fit_check_room(data, data, bytes, err);
}
