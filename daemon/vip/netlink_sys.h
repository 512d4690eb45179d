/*
 * daemon/vip/netlink_sys.h - requests to the packet filter of the kernel.
 */
#ifndef PGBATON_DAEMON_VIP_NETLINK_SYS_H
#define PGBATON_DAEMON_VIP_NETLINK_SYS_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"

#define NETLINK_REQUEST_BYTES 4096

/* One or more messages. Begin with zeroes. The caller knows that they fit. */
struct netlink_request {
    _Alignas(uint32_t) uint8_t bytes[NETLINK_REQUEST_BYTES];
    uint32_t size;
    uint32_t last; /* Where the last message begins. */
};

/* Begins a message. `resource` is what its subsystem makes of it, such as the number of a queue. */
void netlink_begin(
    struct netlink_request *request, uint16_t type, uint16_t flags, uint8_t family,
    uint16_t resource);

/* These add an attribute to the last message. The numbers go in the order of the network. */
void netlink_add(struct netlink_request *request, uint16_t type, const void *data, size_t size);
void netlink_add_text(struct netlink_request *request, uint16_t type, const char *text);
void netlink_add_u16(struct netlink_request *request, uint16_t type, uint16_t value);
void netlink_add_u32(struct netlink_request *request, uint16_t type, uint32_t value);
void netlink_add_u64(struct netlink_request *request, uint16_t type, uint64_t value);

/* The attributes between these two calls are parts of one. Give the result to the second call. */
uint32_t netlink_begin_nest(struct netlink_request *request, uint16_t type);
void netlink_end_nest(struct netlink_request *request, uint32_t nest);

/* A socket for such requests; -1 with errno if there is none. */
int netlink_open(void);

/* Returns 0, or the first error. The kernel has done the work by then, and may have loaded a module
 * for it. Whatever else waits in the socket is thrown away. */
MUST_CHECK int netlink_ask(int fd, const struct netlink_request *request);

/* The data of an attribute in a message of `size` bytes that the kernel has sent; NULL if it has
 * none of this type. */
const uint8_t *netlink_find(const uint8_t *message, size_t size, uint16_t type, size_t *data_size);

#endif
