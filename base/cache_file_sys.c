#include "base/cache_file_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/path.h"

static bool give_to_owner_of_dir(int fd, const char *path)
{
    char dir[PATH_MAX];
    struct stat info;

    path_print(dir, sizeof dir, "%.*s", (int)(strrchr(path, '/') - path + 1), path);
    return stat(dir, &info) == 0 && fchown(fd, info.st_uid, info.st_gid) == 0;
}

static bool write_all(int fd, const char *text)
{
    ssize_t written = 0;

    for (; text[0] != '\0' && written >= 0; text += written > 0 ? written : 0) {
        written = write(fd, text, strlen(text));
    }
    return written >= 0;
}

enum status cache_file_replace(const char *path, const char *text, uint32_t mode, struct err *err)
{
    char hidden[PATH_MAX];
    enum status status = STATUS_OK;
    int fd;

    (void)snprintf(hidden, sizeof hidden, "%s.new", path);
    (void)unlink(hidden); /* If it stays, the next call says so. */
    fd = open(hidden, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd == -1 || (geteuid() == 0 && !give_to_owner_of_dir(fd, path)) ||
        fchmod(fd, (mode_t)mode) != 0 || !write_all(fd, text) || rename(hidden, path) != 0) {
        status = ERR(err, IO, "could not write \"%s\": %s", path, strerror(errno));
        (void)unlink(hidden);
    }
    if (fd != -1) {
        (void)close(fd);
    }
    return status;
}
