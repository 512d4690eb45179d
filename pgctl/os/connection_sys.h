/*
 * pgctl/os/connection_sys.h - ends TCP connections of another process, in the kernel.
 *
 * This needs CAP_NET_ADMIN, which a daemon with a floating address has.
 */
#ifndef PGBATON_PGCTL_OS_CONNECTION_SYS_H
#define PGBATON_PGCTL_OS_CONNECTION_SYS_H

#include "base/ip.h"
#include "base/status.h"

struct connection {
    struct ip here;
    struct ip there;
    uint16_t here_port;
    uint16_t there_port;
};

/* After OK the next read of its owner fails. REFUSED if the kernel still has bytes for that owner,
 * which would get them first. The connection stays then. */
MUST_CHECK enum status connection_abort(const struct connection *connection, struct err *err);

#endif
