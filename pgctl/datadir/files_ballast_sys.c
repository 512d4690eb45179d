#include "pgctl/datadir/files_ballast_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/number.h"
#include "pgctl/datadir/files_impl_sys.h"

#define ENDING "." PRODUCT_NAME "-reserve"

#define RECOVERY_SEGMENTS 3 /* The end of recovery, a new timeline, and the first commits. */
#define RECOVERIES        3
#define VOLUME_PARTS      100
#define JUST_SECONDS      10
#define PLENTY_TIMES      5
#define TABLE_BYTES       (UINT64_C(1) << 20)
#define OPEN_FLAGS        (O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)

struct ballast {
    char path[FILES_PATH_SIZE];
    char parent[FILES_PATH_SIZE];
    uint64_t full_bytes; /* Its volume is full with less free space. */
};

/* False if there is no place beside `dir` on its volume. */
static bool find_beside(const char *dir, uint64_t full_bytes, struct ballast *ballast)
{
    struct err err;

    ballast->full_bytes = full_bytes;
    return files_path_beside(ballast->path, dir, ENDING, &err) == STATUS_OK &&
           files_path_beside(ballast->parent, dir, "/..", &err) == STATUS_OK &&
           files_share_mount(dir, ballast->parent);
}

static uint32_t find_ballasts(
    const struct files *files, uint64_t segment_bytes, struct ballast ballasts[2])
{
    const uint64_t wal_bytes = u64_max(segment_bytes, TABLE_BYTES);
    char wal[FILES_PATH_SIZE];
    struct err err;
    uint32_t count;

    if (files_path(wal, files->data_dir, "pg_wal", &err) != STATUS_OK ||
        files_share_mount(wal, files->data_dir)) {
        return find_beside(files->data_dir, wal_bytes, &ballasts[0]) ? 1 : 0;
    }
    count = find_beside(files->data_dir, TABLE_BYTES, &ballasts[0]) ? 1 : 0;
    return count + (find_beside(wal, wal_bytes, &ballasts[count]) ? 1 : 0);
}

static uint64_t size_of(const struct ballast *ballast)
{
    struct stat info;

    return lstat(ballast->path, &info) == 0 && S_ISREG(info.st_mode) && info.st_nlink == 1
               ? (uint64_t)info.st_size
               : 0;
}

static enum status keep(const struct ballast *ballast, uint64_t segment_bytes, struct err *err)
{
    enum status status = STATUS_OK;
    struct statvfs volume;
    uint64_t bytes;
    int fd;

    if (statvfs(ballast->parent, &volume) != 0) {
        return files_sys_err(err, "stat", ballast->parent);
    }
    bytes = u64_min(
        (uint64_t)volume.f_blocks / VOLUME_PARTS * volume.f_frsize,
        segment_bytes * RECOVERY_SEGMENTS * RECOVERIES);
    if (bytes < ballast->full_bytes || size_of(ballast) >= bytes ||
        files_lacks_room(
            ballast->parent, bytes * PLENTY_TIMES + segment_bytes * RECOVERY_SEGMENTS)) {
        return STATUS_OK;
    }
    fd = open(ballast->path, OPEN_FLAGS | O_CREAT, 0600);
    if (fd == -1) {
        return files_sys_err(err, "create", ballast->path);
    }
    if (fallocate(fd, 0, 0, (off_t)bytes) != 0) {
        status = files_sys_err(err, "allocate", ballast->path);
    }
    (void)close(fd); /* Nothing was written. */
    return status;
}

enum status files_keep_ballast(const struct files *files, uint64_t segment_bytes, struct err *err)
{
    struct ballast ballasts[2];
    enum status status = STATUS_OK;

    files_act_begin(files);
    for (uint32_t i = find_ballasts(files, segment_bytes, ballasts); i > 0; i--) {
        const enum status kept = keep(&ballasts[i - 1], segment_bytes, err);

        status = kept != STATUS_OK ? kept : status;
    }
    files_act_end(files);
    return status;
}

static void release(const struct ballast *ballast, uint64_t segment_bytes)
{
    const uint64_t bytes = size_of(ballast);
    const uint64_t freed_bytes = u64_min(bytes, segment_bytes * RECOVERY_SEGMENTS);
    int fd;

    if (freed_bytes == 0 || !files_lacks_room(ballast->parent, ballast->full_bytes)) {
        return;
    }
    fd = open(ballast->path, OPEN_FLAGS);
    if (fd == -1 || ftruncate(fd, (off_t)(bytes - freed_bytes)) != 0) {
        log_warning("could not shrink the reserve file \"%s\": %s", ballast->path, strerror(errno));
    } else {
        log_warning(
            "the disk is full, so %llu kB of the reserve file \"%s\" were released for recovery",
            (unsigned long long)(freed_bytes / 1024), ballast->path);
    }
    if (fd != -1) {
        (void)close(fd);
    }
}

void files_release_ballast(const struct files *files, uint64_t segment_bytes)
{
    struct ballast ballasts[2];

    files_act_begin(files);
    for (uint32_t i = find_ballasts(files, segment_bytes, ballasts); i > 0; i--) {
        release(&ballasts[i - 1], segment_bytes);
    }
    files_act_end(files);
}

/* A file that was just made leaves much more space than a release does. */
bool files_has_just_released_ballast(const struct files *files, uint64_t segment_bytes)
{
    struct ballast ballasts[2];
    bool has = false;

    files_act_begin(files);
    for (uint32_t i = find_ballasts(files, segment_bytes, ballasts); i > 0 && !has; i--) {
        const struct ballast *ballast = &ballasts[i - 1];
        struct stat info;

        has = lstat(ballast->path, &info) == 0 &&
              (uint64_t)info.st_mtime + JUST_SECONDS >= clock_wall_ms() / 1000 &&
              files_lacks_room(
                  ballast->parent, ballast->full_bytes + segment_bytes * RECOVERY_SEGMENTS);
    }
    files_act_end(files);
    return has;
}
