/*
 * pgctl/os/socket_path_sys.h - Unix sockets at paths of any length.
 *
 * The address of a Unix socket has room for 107 bytes. If a path is longer, the socket is reached
 * through its directory, which stays open meanwhile.
 */
#ifndef PGBATON_PGCTL_SOCKET_PATH_SYS_H
#define PGBATON_PGCTL_SOCKET_PATH_SYS_H

#include "base/status.h"

#define SOCKET_PATH_SIZE 108

struct socket_path {
    char text[SOCKET_PATH_SIZE]; /* For bind() or connect(), until it is closed. */
    int dir_fd;                  /* -1: the path is short enough as it is. */
};

MUST_CHECK enum status socket_path_open(
    struct socket_path *socket_path, const char *path, struct err *err);
void socket_path_close(struct socket_path *socket_path);

#endif
