/*
 * api/http/listen_sys.h - sockets to accept connections from.
 */
#ifndef PGBATON_API_LISTEN_SYS_H
#define PGBATON_API_LISTEN_SYS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"

#define LISTEN_MAX 8

struct listen_sockets {
    uint32_t count;
    int fds[LISTEN_MAX]; /* Non-blocking, close-on-exec. */
    bool kept;           /* Callers may wait already, since the last daemon ended. */
};

/*
 * `hosts` is one host, or several with commas between them. "*" and "" mean all addresses. One
 * socket then serves IPv6 and IPv4, if the machine can do that. The function looks names up, which
 * may block, so call it only when the process starts. REFUSED if an address is in use.
 */
MUST_CHECK enum status listen_open(
    const char *hosts, uint16_t port, int backlog, struct listen_sockets *sockets, struct err *err);
void listen_close(struct listen_sockets *sockets);

/* `wanted`, or less if this process may not have so many files open. */
uint32_t listen_connection_cap(uint32_t wanted);

/* The port to which a socket is bound, or 0 if the system does not tell it. */
uint16_t listen_port(int fd);

#endif
