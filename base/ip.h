/*
 * base/ip.h - an IP address of either family. ip_sys.h reads and prints it.
 */
#ifndef PGBATON_BASE_IP_H
#define PGBATON_BASE_IP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define IP_V4_OFFSET 12

/* An IPv4 address has the form ::ffff:a.b.c.d, as a socket of both families reports it. */
struct ip {
    uint8_t bytes[16];
};

struct ip ip_of_v4(const uint8_t bytes[4]);

bool ip_is_v4(const struct ip *ip);

/* The address as it stands in a packet: 4 bytes or 16. */
size_t ip_plain_size(const struct ip *ip);
const uint8_t *ip_plain_bytes(const struct ip *ip);

bool ip_equal(const struct ip *a, const struct ip *b);

bool ip_is_loopback(const struct ip *ip);

/* An IPv6 address that means nothing without its interface. */
bool ip_is_link_local(const struct ip *ip);

/* Whether other machines can reach exactly one machine at this address. */
bool ip_is_of_one_machine(const struct ip *ip);

/* Whether `other` is in the network of an interface that has the address `own`. */
bool ip_is_in_network(const struct ip *other, const struct ip *own, const struct ip *netmask);

#endif
