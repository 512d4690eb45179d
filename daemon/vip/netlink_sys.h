/*
 * daemon/vip/netlink_sys.h - requests to the packet filter of the kernel, built with libmnl.
 */
#ifndef PGBATON_DAEMON_VIP_NETLINK_SYS_H
#define PGBATON_DAEMON_VIP_NETLINK_SYS_H

#include <libmnl/libmnl.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"

#define NETLINK_MESSAGE_BYTES 1024
#define NETLINK_REQUEST_BYTES (5 * NETLINK_MESSAGE_BYTES)

/* One or more messages. Begin with zeroes. The caller knows that they fit. */
struct netlink_request {
    struct nlmsghdr *last;
    _Alignas(struct nlmsghdr) uint8_t bytes[NETLINK_REQUEST_BYTES];
};

/* Begins a message, which mnl_attr_put() and its relatives may extend to NETLINK_MESSAGE_BYTES.
 * Their numbers must be in network byte order. The meaning of `resource` depends on the subsystem:
 * it may be the number of a queue. */
struct nlmsghdr *netlink_begin(
    struct netlink_request *request, uint16_t type, uint16_t flags, uint8_t family,
    uint16_t resource);

/* A socket for such requests; -1 with errno if there is none. */
int netlink_open(void);

/* Whether the kernel has loaded its connection tracking. A request for it would load the modules.
 */
bool netlink_has_tracking(void);

/* Returns 0, or the first error. The kernel has done the work by then, and may have loaded a module
 * for it. Whatever else waits in the socket is thrown away. */
MUST_CHECK int netlink_ask(int fd, const struct netlink_request *request);

#endif
