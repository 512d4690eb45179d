/*
 * pgctl/guard/clients_sys.h - the lock of the guard, its Unix socket, and the clients that are
 * connected to it.
 *
 * Nothing here waits. A client that does not read is dropped, and it may come back. The guard
 * accepts only clients that run as root or as the user of the guard, according to the kernel. If a
 * client goes away, nothing changes, because the deadline still applies.
 */
#ifndef PGBATON_PGCTL_GUARD_CLIENTS_SYS_H
#define PGBATON_PGCTL_GUARD_CLIENTS_SYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/status.h"
#include "pgctl/guard_proto.h"

/* There may be a daemon, the daemon that replaces it, and somebody who only looks. */
#define CLIENTS_MAX 4

struct client {
    int fd;          /* -1 if the place is free. */
    uint64_t serial; /* It names the connection and not the place in the array. */
    size_t filled;
    uint8_t bytes[GUARD_BYTES_MAX];
};

struct clients {
    int lock_fd;
    int listen_fd;
    uint64_t next_serial;
    struct client items[CLIENTS_MAX];
    char path[GUARD_PATH_MAX];
};

/*
 * Takes the lock "<path>.lock" and then makes the socket. If another guard has the lock, the status
 * is REFUSED, and the text contains its process number.
 */
MUST_CHECK enum status clients_open(struct clients *clients, const char *path, struct err *err);
void clients_close(struct clients *clients);

/* True if no client is connected. */
bool clients_are_gone(const struct clients *clients);

/* Makes the socket again if somebody has removed it, and has left the lock. Otherwise no daemon
 * would reach this guard, and no other guard could start. This may wait for a disk. */
void clients_keep_socket(struct clients *clients);

/* Call this when listen_fd is readable. */
void clients_accept(struct clients *clients);

/*
 * Call this when the descriptor of the client is readable. It reads once. False if the client is
 * gone or was dropped.
 */
bool client_read(struct client *client);

/* Takes the next complete message from the bytes that were read. A client that sends invalid
 * messages is dropped. */
bool client_next(struct client *client, struct guard_message *message);

/* Sends bytes to one client. */
void client_send(struct client *client, const uint8_t *bytes, size_t size);

/* The client with this connection, or NULL if it is gone. */
struct client *clients_find(struct clients *clients, uint64_t serial);

#endif
