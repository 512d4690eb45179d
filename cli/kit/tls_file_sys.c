#include "cli/kit/tls_file_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "cli/check/here_sys.h"

enum status tls_file_check(const char *path, struct err *err)
{
    struct stat info;

    if (lstat(path, &info) != 0 || !S_ISREG(info.st_mode)) {
        return ERR(
            err, INVALID,
            "\"%s\" is no regular file to which this command could add the section tls; name one "
            "with -c, or set the keys yourself, as docs/security.md shows",
            path);
    }
    return (info.st_mode & S_IROTH) == 0
               ? STATUS_OK
               : ERR(err, REFUSED,
                     "every user of this machine can read \"%s\", which would get the key of the "
                     "authority; use chmod o-rwx, and run this command again",
                     path);
}

enum status tls_file_load(const char *path, struct conf_file *file, struct err *err)
{
    static struct problems problems;
    uint32_t first = 0;

    problems_init(&problems);
    if (conf_load(file, path, here_environment(), CONF_CHECK_START, &problems) == STATUS_OK) {
        return STATUS_OK;
    }
    while (first + 1 < problems.count && !problems.items[first].is_error) {
        first++;
    }
    return ERR(err, INVALID, "%s", problems.items[first].text);
}

static enum status check_new_file(const char *path, struct err *err)
{
    struct conf_file file;

    if (tls_file_load(path, &file, err) != STATUS_OK) {
        err_add_context(
            err, "the settings cannot take the section tls at their end, and stay as they are");
        return STATUS_INVALID;
    }
    conf_unload(&file);
    return STATUS_OK;
}

enum status tls_file_read(const char *path, struct tls_file *file, struct err *err)
{
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    char opened[32];
    struct stat info;
    enum status status;

    *file = (struct tls_file){.text = NULL};
    if (fd == -1 || fstat(fd, &info) != 0) {
        status = ERR(err, IO, "could not read \"%s\": %s", path, strerror(errno));
    } else {
        file->owner.uid = info.st_uid;
        file->owner.gid = info.st_gid;
        file->mode = info.st_mode & 0777;
        (void)snprintf(opened, sizeof opened, "/proc/self/fd/%d", fd);
        status = file_read_alloc(opened, CONF_FILE_BYTES, &file->text, NULL, err);
    }
    if (fd != -1) {
        (void)close(fd);
    }
    return status;
}

/* Only if the name still stands for a file of that owner, and for no other file. */
static enum status set_mode(const char *path, const struct tls_file *file, struct err *err)
{
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    struct stat info;
    const bool is_set = fd != -1 && fstat(fd, &info) == 0 && info.st_nlink == 1 &&
                        info.st_uid == file->owner.uid && fchmod(fd, (mode_t)file->mode) == 0;

    if (fd != -1) {
        (void)close(fd);
    }
    return is_set ? STATUS_OK
                  : ERR(err, IO, "could not set the mode of \"%s\"; run this again", path);
}

enum status tls_file_replace(
    const char *path, const struct tls_file *before, const char *text, struct err *err)
{
    char tried[PLACE_PATH_SIZE];
    enum status status;

    (void)snprintf(tried, sizeof tried, "%s.tls", path);
    status = file_remove(tried, err);
    if (status == STATUS_OK) {
        status = place_file(tried, text, &before->owner, check_new_file, err);
    }
    if (status == STATUS_OK) {
        status = set_mode(tried, before, err);
    }
    return status == STATUS_OK ? file_rename(tried, path, err) : status;
}
