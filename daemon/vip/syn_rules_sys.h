/*
 * daemon/vip/syn_rules_sys.h - the table of nftables that puts the SYNs for the floating addresses
 * into a queue. syn_queue_sys.h is its only user.
 *
 * A rule that outlived its cause would be an outage. So it ends in three ways without the daemon's
 * help. The table belongs to its socket, and goes with the process. Each port has a time-out in the
 * kernel. And a SYN passes if nobody reads the queue. A firewall that is reloaded leaves such a
 * table alone.
 *
 * Each function returns 0 or the kernel's error, and changes all or nothing.
 */
#ifndef PGBATON_DAEMON_VIP_SYN_RULES_SYS_H
#define PGBATON_DAEMON_VIP_SYN_RULES_SYS_H

#include <stdint.h>

#include "base/attr.h"
#include "base/ip.h"

/* Makes the table, which has no port yet. `fd` is from netlink_open(). The number of the queue also
 * names the table, so that two daemons can share a machine. */
MUST_CHECK int syn_rules_create(
    int fd, uint16_t queue, const struct ip addresses[], uint32_t count);

/* What raw_packet_send() sends to these addresses is not tracked, so NAT leaves its source alone.
 */
MUST_CHECK int syn_rules_bypass_nat(
    int fd, uint16_t queue, const struct ip addresses[], uint32_t count);

/* From now on, and for this long, SYNs for this port go into the queue. */
MUST_CHECK int syn_rules_add_port(int fd, uint16_t queue, uint16_t port, uint64_t most_ms);

/* No more SYNs go into the queue. The chain stays, because its end would empty the queue. */
MUST_CHECK int syn_rules_flush(int fd, uint16_t queue);

#endif
