/*
 * daemon/vip/syn.h - the first packet of a TCP connection, as it comes from the network. Pure.
 */
#ifndef PGBATON_DAEMON_VIP_SYN_H
#define PGBATON_DAEMON_VIP_SYN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/ip.h"

/* Places in the headers. In those of IP the destination follows the source. */
#define SYN_V4_SOURCE       12
#define SYN_V6_SOURCE       8
#define SYN_TCP_SERVER_PORT 2
#define SYN_TCP_FLAGS       13

#define SYN_V4_HEADER_BYTES 20 /* Without options. */
#define SYN_V6_HEADER_BYTES 40

#define SYN_FLAG_SYN 0x02
#define SYN_FLAG_ACK 0x10

/* Room for the longest headers of IPv4 and TCP. */
#define SYN_BYTES_MAX 120

struct syn {
    struct ip client;
    struct ip server;
    uint16_t client_port;
    uint16_t server_port;
    uint32_t size;
    uint8_t bytes[SYN_BYTES_MAX];
};

/* The bytes are the beginning of any packet. Returns the size of its header of IP, or 0 unless they
 * have a header of TCP right behind that. */
size_t syn_read_ip(const uint8_t *bytes, size_t size, struct ip *source, struct ip *destination);

/* False unless the bytes are one whole SYN that fits, with TCP right behind the header of IP. */
MUST_CHECK bool syn_read(const uint8_t *bytes, size_t size, struct syn *syn);

/* Whether both want to open the same connection. A client repeats its SYN while it waits. */
bool syn_is_same(const struct syn *a, const struct syn *b);

#endif
