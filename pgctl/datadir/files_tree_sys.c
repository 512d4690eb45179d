/*
 * Whole trees of files: their size, their copies, and places beside them.
 */
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/path.h"
#include "base/text.h"
#include "pgctl/datadir/files_impl_sys.h"

#define PIECE_BYTES ((size_t)64 << 20)
#define BLOCK_BYTES 512 /* The unit of st_blocks. */

bool files_has_entry(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0;
}

void files_resolve(const char *path, char real[FILES_PATH_SIZE])
{
    char *found = realpath(path, NULL);

    if (found == NULL || !text_copy(real, FILES_PATH_SIZE, found)) {
        text_copy_cut(real, FILES_PATH_SIZE, path);
    }
    free(found);
}

bool files_lies_in(const char *path, const char *dir)
{
    char real_path[FILES_PATH_SIZE];
    char real_dir[FILES_PATH_SIZE];

    files_resolve(path, real_path);
    files_resolve(dir, real_dir);
    return text_starts_with(real_path, real_dir) &&
           strchr("/", real_path[strlen(real_dir)]) != NULL; /* Or it ends there. */
}

enum status files_path_beside(
    char path[FILES_PATH_SIZE], const char *dir, const char *ending, struct err *err)
{
    char real[FILES_PATH_SIZE];

    files_resolve(dir, real);
    return path_print(path, FILES_PATH_SIZE, "%s%s", real, ending)
               ? STATUS_OK
               : ERR(err, INVALID, "path \"%s%s\" is too long", real, ending);
}

bool files_is_users_dir(const struct files *files, const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0 && S_ISDIR(info.st_mode) && info.st_uid == files->user.uid;
}

/* Subvolumes of one mount have different devices, and bind mounts of one device different ids. */
bool files_share_mount(const char *a, const char *b)
{
    struct statx first;
    struct statx second;

    return statx(AT_FDCWD, a, 0, STATX_MNT_ID, &first) == 0 &&
           statx(AT_FDCWD, b, 0, STATX_MNT_ID, &second) == 0 &&
           first.stx_dev_major == second.stx_dev_major &&
           first.stx_dev_minor == second.stx_dev_minor &&
           ((first.stx_mask & STATX_MNT_ID) == 0 || first.stx_mnt_id == second.stx_mnt_id);
}

uint64_t files_free_bytes(const char *dir)
{
    struct statvfs volume;

    return statvfs(dir, &volume) == 0 ? (uint64_t)volume.f_bavail * volume.f_frsize : 0;
}

/* FTS_NOCHDIR: the working directory belongs to the whole process. */
static FTS *open_tree(const char *path)
{
    char root[FILES_PATH_SIZE];
    char *const roots[] = {root, NULL};

    text_copy_cut(root, sizeof root, path);
    return fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
}

uint64_t files_measure_tree(const char *path)
{
    FTS *tree = open_tree(path);
    const FTSENT *entry;
    uint64_t bytes = 0;

    if (tree == NULL) {
        return 0;
    }
    while ((entry = fts_read(tree)) != NULL) {
        if (entry->fts_info == FTS_F || entry->fts_info == FTS_D) {
            bytes += (uint64_t)entry->fts_statp->st_blocks * BLOCK_BYTES;
        }
    }
    (void)fts_close(tree); /* Was only read. */
    return bytes;
}

/* The first call shares the blocks where the file system can. It does not work everywhere. */
static bool copy_content(int from, int to)
{
    ssize_t count;

    do {
        count = copy_file_range(from, NULL, to, NULL, PIECE_BYTES, 0);
        if (count == -1) {
            count = sendfile(to, from, NULL, PIECE_BYTES);
        }
    } while (count > 0);
    return count == 0;
}

/* The group may read a key of root. PostgreSQL refuses one of its own user with that mode. */
static enum status copy_file(const FTSENT *entry, const char *path, struct err *err)
{
    const struct stat *info = entry->fts_statp;
    const struct timespec times[] = {info->st_atim, info->st_mtim};
    const int from = open(entry->fts_accpath, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    const int to = from == -1 ? -1 : open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    struct stat made;
    const bool is_copied =
        to != -1 && copy_content(from, to) && fstat(to, &made) == 0 &&
        fchmod(to, info->st_mode & (made.st_uid == info->st_uid ? 0777 : 0700)) == 0 &&
        futimens(to, times) == 0;
    const enum status status = is_copied ? STATUS_OK : files_sys_err(err, "copy", entry->fts_path);

    if (from != -1) {
        (void)close(from); /* Was only read. */
    }
    if (to != -1) {
        (void)close(to); /* The sync of the file system reports a write that has failed. */
    }
    return status;
}

static enum status copy_link(const FTSENT *entry, const char *path, struct err *err)
{
    char target[PATH_MAX];
    const ssize_t length = readlink(entry->fts_accpath, target, sizeof target - 1);

    target[length > 0 ? length : 0] = '\0';
    return length > 0 && symlink(target, path) == 0 ? STATUS_OK
                                                    : files_sys_err(err, "copy", entry->fts_path);
}

static enum status copy_entry(const FTSENT *entry, const char *path, struct err *err)
{
    switch (entry->fts_info) {
    case FTS_D:
        return mkdir(path, 0700) == 0 && chmod(path, (entry->fts_statp->st_mode & 0777) | 0700) == 0
                   ? STATUS_OK
                   : files_sys_err(err, "create directory", path);
    case FTS_F:
        return copy_file(entry, path, err);
    case FTS_SL:
    case FTS_SLNONE:
        return copy_link(entry, path, err);
    case FTS_DNR:
    case FTS_ERR:
    case FTS_NS:
        errno = entry->fts_errno;
        return files_sys_err(err, "read", entry->fts_path);
    default:
        return STATUS_OK; /* The end of a directory, a socket or a pipe. */
    }
}

enum status files_copy_tree(
    const char *from, const char *to, const atomic_bool *is_cancelled, struct err *err)
{
    FTS *tree = open_tree(from);
    enum status status = tree == NULL ? files_sys_err(err, "read", from) : STATUS_OK;

    while (status == STATUS_OK) {
        char path[PATH_MAX];
        const FTSENT *entry;

        errno = 0;
        entry = fts_read(tree);
        if (entry == NULL) {
            status = errno == 0 ? STATUS_OK : files_sys_err(err, "read", from);
            break;
        }
        if (is_cancelled != NULL && atomic_load(is_cancelled)) {
            status = ERR(err, REFUSED, "the copy of \"%s\" was cancelled", from);
        } else if (!path_print(path, sizeof path, "%s%s", to, &entry->fts_path[strlen(from)])) {
            status = ERR(err, INVALID, "a path in \"%s\" is too long", from);
        } else {
            status = copy_entry(entry, path, err);
        }
    }
    if (tree != NULL) {
        (void)fts_close(tree); /* Was only read. */
    }
    return status;
}

enum status files_sync_dir(const char *dir, struct err *err)
{
    const int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum status status =
        fd != -1 && fsync(fd) == 0 ? STATUS_OK : files_sys_err(err, "sync", dir);

    if (fd != -1) {
        (void)close(fd); /* Was only synced. */
    }
    return status;
}
