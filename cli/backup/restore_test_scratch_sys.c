#include "cli/backup/restore_test_scratch_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "base/number.h"
#include "cli/kit/await.h"
#include "cli/kit/server_sys.h"
#include "cli/pitr/links_sys.h"
#include "pgctl/os/proc_sys.h"

#define DIR_NAME  PRODUCT_NAME "-backup-test"
#define LOCK_NAME "backup-test.lock"
#define LINK_NAME "backup-test.scratch"
#define ELSEWHERE "specify a directory on another volume with --scratch"
#define MB        UINT64_C(1000000)
#define END_MS    30000
#define POLL_MS   20

/* A node gives up where the finding disk_low begins. */
#define RESERVE_PERCENT   15
#define RESERVE_MAX_BYTES (UINT64_C(100) << 30)
#define RESERVE_MIN_BYTES (256 * MB)

/* Closes `fd` after a failure. */
static enum status lock(int fd, const char *path, struct err *err)
{
    int error;

    if (flock(fd, LOCK_EX | LOCK_NB) == 0) {
        return STATUS_OK;
    }
    error = errno;
    (void)close(fd);
    if (error == EWOULDBLOCK) {
        return ERR(
            err, REFUSED, "another `backup test` has locked \"%s\"; wait for it to finish", path);
    }
    return ERR(err, IO, "could not lock \"%s\": %s", path, strerror(error));
}

enum status scratch_lock(struct scratch *scratch, const char *state_dir, struct err *err)
{
    const char *path = DIRS_PATH("%s/" LOCK_NAME, state_dir);
    const int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

    *scratch = (struct scratch){.state_dir = state_dir, .fd = -1};
    if (fd == -1) {
        return ERR(
            err, IO, "the PostgreSQL user must be able to write \"%s\": %s", path, strerror(errno));
    }
    return lock(fd, path, err);
}

bool scratch_is_noted(const char *state_dir)
{
    struct stat info;

    return lstat(DIRS_PATH("%s/" LINK_NAME, state_dir), &info) == 0;
}

/* Two nodes of one machine may have the same parent, and in /var/tmp anybody can take the name. */
static enum status take(struct scratch *scratch, const char *dir, struct err *err)
{
    struct stat info;

    if (lstat(dir, &info) != 0 || !S_ISDIR(info.st_mode) || info.st_uid != geteuid()) {
        return ERR(
            err, INVALID, "\"%s\" already exists and was not created by a test; move it elsewhere",
            dir);
    }
    scratch->fd = open(dir, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (scratch->fd == -1) {
        return ERR(err, IO, "could not open \"%s\": %s", dir, strerror(errno));
    }
    if (lock(scratch->fd, dir, err) != STATUS_OK) {
        return err->status;
    }
    text_copy_cut(scratch->dir, sizeof scratch->dir, dir);
    return STATUS_OK;
}

/* An immediate shutdown comes first, because it writes nothing and frees the shared memory. */
static enum status end_programs(const char *dir, struct err *err)
{
    const char *data = DIRS_PATH("%s/" SCRATCH_DATA, dir);
    struct await await = await_begin(NULL, END_MS, POLL_MS);
    struct postmaster postmaster;
    struct err none;

    if (server_read_pid(data, &postmaster, &none) == STATUS_OK &&
        proc_is_postmaster(postmaster.pid, data, "postgres") &&
        proc_signal(postmaster.pid, SIGQUIT)) {
        while (proc_is_postmaster(postmaster.pid, data, "postgres") && await_more(&await)) {
            await_tell(&await, "Waiting for the test server to stop");
        }
    }
    if (proc_end_marked(
            dir, DIRS_PATH(SCRATCH_VARIABLE "=%s", dir), SCRATCH_VARIABLE "=", END_MS, err) !=
        STATUS_OK) {
        return err->status;
    }
    if (!file_exists(data)) {
        return STATUS_OK;
    }
    return proc_end_all(data, "postgres", END_MS, err);
}

enum status scratch_close(struct scratch *scratch, struct err *err)
{
    enum status status;

    if (scratch->dir[0] == '\0') {
        return STATUS_OK;
    }
    /* The room is needed even if a program hangs in the repository. */
    status = end_programs(scratch->dir, err);
    if (file_remove_tree(scratch->dir, err) != STATUS_OK) {
        status = err->status;
    }
    (void)close(scratch->fd);
    scratch->dir[0] = '\0';
    if (status != STATUS_OK) {
        return status;
    }
    return file_remove(DIRS_PATH("%s/" LINK_NAME, scratch->state_dir), err);
}

static enum status remove_dir(struct scratch *scratch, const char *dir, struct err *err)
{
    if (!file_exists(dir)) {
        return STATUS_OK;
    }
    if (take(scratch, dir, err) != STATUS_OK || scratch_close(scratch, err) != STATUS_OK) {
        return err->status;
    }
    (void)printf("Removed \"%s\", which was left by an earlier test\n", dir);
    return STATUS_OK;
}

enum status scratch_remove_left(struct scratch *scratch, struct err *err)
{
    const char *link = DIRS_PATH("%s/" LINK_NAME, scratch->state_dir);
    char dir[DIRS_PATH_SIZE] = "";

    if (!scratch_is_noted(scratch->state_dir)) {
        return STATUS_OK;
    }
    if (readlink(link, dir, sizeof dir - 1) == -1 || !text_ends_with(dir, "/" DIR_NAME)) {
        return ERR(err, INVALID, "\"%s\" is not a link to a test directory; remove it", link);
    }
    if (remove_dir(scratch, dir, err) != STATUS_OK) {
        return err->status;
    }
    return file_remove(link, err);
}

enum status scratch_open(struct scratch *scratch, const char *parent, bool is_node, struct err *err)
{
    const char *dir = DIRS_PATH("%s/" DIR_NAME, parent);
    struct statvfs volume;

    if (access(parent, W_OK | X_OK) != 0 || statvfs(parent, &volume) != 0) {
        return ERR(
            err, INVALID,
            "the PostgreSQL user cannot write to \"%s\": %s. Grant write access, or " ELSEWHERE,
            parent, strerror(errno));
    }
    scratch->reserve_bytes = RESERVE_MIN_BYTES;
    if (is_node) {
        const uint64_t part = (uint64_t)volume.f_blocks * volume.f_frsize / 100 * RESERVE_PERCENT;

        scratch->reserve_bytes = u64_max(u64_min(part, RESERVE_MAX_BYTES), RESERVE_MIN_BYTES);
    }
    if (remove_dir(scratch, dir, err) != STATUS_OK) {
        return err->status;
    }
    if (mkdir(dir, 0700) != 0) {
        return ERR(err, IO, "could not create \"%s\": %s; " ELSEWHERE, dir, strerror(errno));
    }
    if (take(scratch, dir, err) != STATUS_OK) {
        return err->status;
    }
    return file_replace_by_link(DIRS_PATH("%s/" LINK_NAME, scratch->state_dir), dir, err);
}

enum status scratch_check_room(const struct scratch *scratch, uint64_t bytes, struct err *err)
{
    const uint64_t free_bytes = links_free_bytes(scratch->dir);

    if (free_bytes >= bytes + scratch->reserve_bytes) {
        return STATUS_OK;
    }
    if (bytes == 0) {
        return ERR(
            err, FULL,
            "the volume of \"%s\" had only %" PRIu64 " MB left, and %" PRIu64
            " MB must stay free. Free up disk space, or " ELSEWHERE,
            scratch->dir, free_bytes / MB, scratch->reserve_bytes / MB);
    }
    return ERR(
        err, FULL,
        "the volume of \"%s\" has %" PRIu64 " MB free. The test needs %" PRIu64 " MB, and %" PRIu64
        " MB must stay free. Free up disk space, or " ELSEWHERE,
        scratch->dir, free_bytes / MB, bytes / MB, scratch->reserve_bytes / MB);
}
