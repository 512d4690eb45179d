/*
 * daemon/vip/syn_queue_sys.h - SYNs for the floating addresses wait in a queue of the kernel, and
 * then go on to the node that has the addresses. That node answers the clients, which notice
 * nothing but a slow connect.
 *
 * If a SYN is lost here, in whatever way, its client repeats it a second later. These functions may
 * wait for the kernel, so only a thread calls them. They need CAP_NET_ADMIN and CAP_NET_RAW.
 */
#ifndef PGBATON_DAEMON_VIP_SYN_QUEUE_SYS_H
#define PGBATON_DAEMON_VIP_SYN_QUEUE_SYS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/ip.h"
#include "base/status.h"

#define SYN_QUEUE_ADDRESSES_MAX 4
#define SYN_QUEUE_PACKETS_MAX   4096 /* The kernel drops those that come after them. */

struct syn_addresses {
    uint32_t count;
    struct ip items[SYN_QUEUE_ADDRESSES_MAX];
    uint32_t interfaces[SYN_QUEUE_ADDRESSES_MAX]; /* The index of the interface of each. */
};

/* Begin with zeroes. */
struct syn_queue {
    bool is_open;
    int rules_fd;
    int packets_fd;
    uint16_t number;
    int nat_error; /* Why NAT could change the SYNs that are sent on; 0: it cannot. */
    struct syn_addresses addresses;
};

/* Nothing is held yet. If it fails, nothing is left in the kernel. */
MUST_CHECK enum status syn_queue_open(
    struct syn_queue *queue, const struct syn_addresses *addresses, struct err *err);

/* SYNs for this port wait from now on. After `most_ms` the kernel lets new ones pass. */
MUST_CHECK enum status syn_queue_hold(
    const struct syn_queue *queue, uint16_t port, uint64_t most_ms, struct err *err);

/*
 * Holds no more SYNs, and lets those go on that have waited: to the machine that has the addresses
 * now if they `have_left`, and otherwise on this one. `count` gets the number of their connections.
 * A failure for one of them does not stop the others, and `err` has the last one.
 */
MUST_CHECK enum status syn_queue_release(
    const struct syn_queue *queue, bool have_left, uint32_t *count, struct err *err);

/* Removes the table and the queue, with all that still waits in it. It may be closed already. */
void syn_queue_close(struct syn_queue *queue);

#endif
