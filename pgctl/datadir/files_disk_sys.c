/*
 * Disks that are full or fail: a reserve for the daemon's own files, and writes that try a disk.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/number.h"
#include "base/prng.h"
#include "pgctl/datadir/files_disk_sys.h"
#include "pgctl/datadir/files_impl_sys.h"

#define RESERVE_BYTES ((size_t)128 * 1024)
#define ROOMY_BYTES   (UINT64_C(32) << 20) /* With less room the reserve is not made. */
#define ROOMY_INODES  100
#define FEW_INODES    4

/* --- Room for the daemon's own files. --- */

static bool is_roomy(const char *dir)
{
    struct statvfs volume;

    return statvfs(dir, &volume) == 0 && volume.f_bavail >= ROOMY_BYTES / volume.f_frsize &&
           (volume.f_files == 0 || volume.f_favail >= ROOMY_INODES);
}

bool files_lacks_room(const char *dir, uint64_t wanted_bytes)
{
    struct statvfs volume;

    return statvfs(dir, &volume) == 0 && volume.f_blocks != 0 &&
           (volume.f_bavail < wanted_bytes / volume.f_frsize ||
            (volume.f_files != 0 && volume.f_favail < FEW_INODES));
}

bool files_wal_lacks_room(const struct files *files, uint64_t wanted_bytes)
{
    char path[FILES_PATH_SIZE];
    struct err err;

    return files_path(path, files->data_dir, "pg_wal", &err) == STATUS_OK &&
           files_lacks_room(path, wanted_bytes);
}

/* Random bytes, because a file system may need no room for zeros. */
enum status files_keep_reserve(const struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, FILES_RESERVE_NAME, err);

    files_act_begin(files);
    if (status == STATUS_OK && !file_exists(path) && is_roomy(files->data_dir)) {
        uint64_t *words = malloc(RESERVE_BYTES);
        struct prng prng;

        ASSERT(words != NULL);
        prng_init(&prng, files->daemon_id);
        for (size_t i = 0; i < RESERVE_BYTES / sizeof *words; i++) {
            words[i] = prng_next(&prng);
        }
        status = file_replace(path, words, RESERVE_BYTES, files_mode_at(path), err);
        free(words);
    }
    files_act_end(files);
    return status;
}

bool files_use_reserve(const struct files *files)
{
    char path[FILES_PATH_SIZE];
    struct err err;

    if (files_path(path, files->data_dir, FILES_RESERVE_NAME, &err) != STATUS_OK ||
        !file_exists(path) || file_remove(path, &err) != STATUS_OK) {
        return false;
    }
    log_warning(
        "the volume of \"%s\" has no free blocks or inodes, so the daemon is using the space that "
        "it had reserved: free some disk space",
        files->data_dir);
    return true;
}

/* --- Whether a disk fails. --- */

static enum status try_write(const struct files *files, const char *name, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, name, err);

    if (status == STATUS_OK) {
        status = file_replace(path, "\n", 1, files_mode_at(path), err);
    }
    if (status == STATUS_OK) {
        status = file_remove(path, err);
    }
    return status == STATUS_FULL ? STATUS_OK : status;
}

enum status files_try_write(const struct files *files, struct err *err)
{
    enum status status;

    files_act_begin(files);
    status = try_write(files, PRODUCT_NAME ".try", err);
    if (status == STATUS_OK) {
        status = try_write(files, "pg_wal/" PRODUCT_NAME ".try", err);
    }
    files_act_end(files);
    return status;
}

enum status files_try_sync(const struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, "pg_wal/" PRODUCT_NAME ".sync", err);
    int fd;

    if (status != STATUS_OK) {
        return status;
    }
    files_act_begin(files);
    fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, files_mode_at(path));
    if (fd == -1 || unlink(path) == -1 || write(fd, "\n", 1) != 1 || fdatasync(fd) == -1) {
        status = files_sys_err(err, "write", path);
    }
    if (fd != -1) {
        (void)close(fd); /* Its content does not matter. */
    }
    files_act_end(files);
    return status;
}

static enum status try_tablespace(
    const char *path, const char *name, const void *context, struct err *err)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int cause = fd == -1 || fsync(fd) == -1 ? errno : 0;

    (void)context;
    if (fd != -1) {
        (void)close(fd);
    }
    return cause == EIO
               ? ERR(err, CORRUPT, "the disk of the tablespace pg_tblspc/%.20s is failing: %s",
                     name, strerror(cause))
               : STATUS_OK;
}

enum status files_try_tablespaces(const struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = files_path(path, files->data_dir, "pg_tblspc", err);

    files_act_begin(files);
    if (status == STATUS_OK) {
        status = files_each(path, try_tablespace, NULL, err);
    }
    files_act_end(files);
    return status;
}

static bool has_full_tablespace(const struct files *files, uint64_t wanted_bytes)
{
    char links[FILES_PATH_SIZE];
    char path[FILES_PATH_SIZE];
    struct err err;
    DIR *dir =
        files_path(links, files->data_dir, "pg_tblspc", &err) == STATUS_OK ? opendir(links) : NULL;
    const struct dirent *entry;
    bool is_full = false;

    if (dir == NULL) {
        return false;
    }
    while (!is_full && (entry = file_next_entry(dir)) != NULL) {
        is_full = entry->d_name[0] != '.' &&
                  files_path(path, links, entry->d_name, &err) == STATUS_OK &&
                  files_lacks_room(path, wanted_bytes);
    }
    (void)closedir(dir);
    return is_full;
}

const char *files_find_full(const struct files *files, uint64_t segment_bytes)
{
    const uint64_t table_bytes = UINT64_C(1024) * 1024;

    if (files_wal_lacks_room(files, u64_max(segment_bytes, table_bytes))) {
        return "its pg_wal";
    }
    if (files_lacks_room(files->data_dir, table_bytes)) {
        return "its data directory";
    }
    return has_full_tablespace(files, table_bytes) ? "one of its tablespaces" : NULL;
}
