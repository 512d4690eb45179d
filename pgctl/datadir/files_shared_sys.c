#include "pgctl/datadir/files_shared_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"

#define FILE_BYTES ((size_t)1 << 20)

uint64_t files_shared_sum(const char *text)
{
    return text == NULL ? 0 : hash64(HASH64_SEED, text, strlen(text)) | 1;
}

static int64_t to_ms(struct timespec time)
{
    return (int64_t)time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

/* A copy from another machine may have a time of modification in the future. */
int64_t files_shared_written_wall_ms(const char *path)
{
    struct stat info;

    if (stat(path, &info) != 0) {
        return 0;
    }
    return to_ms(info.st_mtim) < to_ms(info.st_ctim) ? to_ms(info.st_mtim) : to_ms(info.st_ctim);
}

/* The kernel refuses a read lease while the file is open for writing, but NFS does so always. If a
 * writer comes during the lease, the signal must be one that does not end this process. */
static bool has_writer(const char *path)
{
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct statfs volume;
    bool has = false;

    if (fd == -1) {
        return false;
    }
    if (fstatfs(fd, &volume) == 0 && volume.f_type != NFS_SUPER_MAGIC &&
        fcntl(fd, F_SETSIG, SIGURG) == 0) {
        if (fcntl(fd, F_SETLEASE, F_RDLCK) == 0) {
            (void)fcntl(fd, F_SETLEASE, F_UNLCK); /* A new child process may share `fd`. */
        } else {
            has = errno == EAGAIN;
        }
    }
    (void)close(fd);
    return has;
}

bool files_shared_rests(const char *path, uint32_t rest_ms)
{
    return llabs((int64_t)clock_wall_ms() - files_shared_written_wall_ms(path)) >= rest_ms &&
           !has_writer(path);
}

/* A file that cannot be read counts as missing, as it did for the caller. */
static bool is_as_seen(const char *path, const void *seen)
{
    struct err ignored;
    char *text = NULL;
    const bool is_read = file_read_alloc(path, FILE_BYTES, &text, NULL, &ignored) == STATUS_OK;
    const uint64_t sum = files_shared_sum(is_read ? text : NULL);

    free(text);
    return sum == *(const uint64_t *)seen && !has_writer(path);
}

enum status files_shared_replace(
    const char *path, uint64_t seen, const char *text, mode_t mode, struct err *err)
{
    return seen == files_shared_sum(text)
               ? STATUS_OK
               : file_replace_if(path, text, strlen(text), mode, is_as_seen, &seen, err);
}
