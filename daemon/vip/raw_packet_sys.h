/*
 * daemon/vip/raw_packet_sys.h - sends a packet whose source is not an address of this machine.
 */
#ifndef PGBATON_DAEMON_VIP_RAW_PACKET_SYS_H
#define PGBATON_DAEMON_VIP_RAW_PACKET_SYS_H

#include <stddef.h>
#include <stdint.h>

#include "base/ip.h"

/* The packets have this priority, by which a rule can tell them from those of other programs. A
 * mark could change their route. This value names no class of traffic control, and is an ordinary
 * one for the kernel's default queues. */
#define RAW_PACKET_PRIORITY 0xd430

/* The bytes begin with the header of IP. It needs CAP_NET_RAW and CAP_NET_ADMIN. Returns 0, or the
 * error. */
int raw_packet_send(const struct ip *destination, const uint8_t *bytes, size_t size);

#endif
