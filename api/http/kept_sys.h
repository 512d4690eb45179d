/*
 * api/http/kept_sys.h - the listening sockets that systemd keeps while the daemon is replaced.
 *
 * After the daemon was killed, callers can still connect. They wait, and the next daemon answers
 * them. If they were refused, HAProxy would take the node for down and close all sessions.
 */
#ifndef PGBATON_API_KEPT_SYS_H
#define PGBATON_API_KEPT_SYS_H

#include <stdint.h>
#include <sys/socket.h>

#include "api/http/listen_sys.h"

/* Takes the sockets from systemd. Call it when the process starts, before it starts others: they
 * must not inherit the sockets. */
void kept_take(void);

uint32_t kept_count(void);

/*
 * The socket that is bound to this address. It now belongs to the caller. If there is none, the
 * function returns -1 and drops the others, because they may be in the way of a new one.
 */
int kept_find(const struct sockaddr *address, socklen_t size);

/* Gives copies to systemd, for the next daemon. */
void kept_give(const int fds[], uint32_t count);

/* Those of which systemd has copies. The next daemon cannot listen without them. */
struct listen_sockets kept_all(void);

/* Nobody keeps any socket any more, so that the addresses are free. */
void kept_drop(void);

#endif
