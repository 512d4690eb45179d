#include "pgctl/os/socket_path_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/text.h"

_Static_assert(
    sizeof((struct sockaddr_un *)NULL)->sun_path == SOCKET_PATH_SIZE, "what the kernel takes");

enum status socket_path_open(struct socket_path *socket_path, const char *path, struct err *err)
{
    const char *slash = strrchr(path, '/');
    char dir[4096];
    int length;

    socket_path->dir_fd = -1;
    if (text_copy(socket_path->text, sizeof socket_path->text, path)) {
        return STATUS_OK;
    }
    if (slash == NULL || (size_t)(slash - path) >= sizeof dir) {
        return ERR(err, INVALID, "\"%s\" is too long for a socket", path);
    }
    memcpy(dir, path, (size_t)(slash - path));
    dir[slash - path] = '\0';
    socket_path->dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (socket_path->dir_fd == -1) {
        return ERR(err, IO, "could not open directory \"%s\": %s", dir, strerror(errno));
    }
    length = snprintf(
        socket_path->text, sizeof socket_path->text, "/proc/self/fd/%d%s", socket_path->dir_fd,
        slash);
    if (length < 0 || (size_t)length >= sizeof socket_path->text) {
        socket_path_close(socket_path);
        return ERR(err, INVALID, "\"%s\" is too long for a socket", path);
    }
    return STATUS_OK;
}

void socket_path_close(struct socket_path *socket_path)
{
    if (socket_path->dir_fd != -1) {
        (void)close(socket_path->dir_fd);
    }
    socket_path->dir_fd = -1;
}
