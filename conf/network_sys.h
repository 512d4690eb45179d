/*
 * conf/network_sys.h - the entries of restapi.allowlist: addresses, networks and names of hosts.
 */
#ifndef PGBATON_CONF_NETWORK_SYS_H
#define PGBATON_CONF_NETWORK_SYS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/ip.h"
#include "conf/problem.h"
#include "conf/tree.h"

/* An IPv4 network is the IPv6 network that maps it, ::ffff:a.b.c.d. */
struct network {
    struct ip address;
    uint8_t prefix_bits;
};

/* Reads "::1", "10.0.0.0/24" or "10.0.0.0/255.255.255.0". False if the text is none of these. */
MUST_CHECK bool network_parse(const char *text, struct network *network);

/* Adds a mistake for each entry that can match no caller. `list` has texts, or is NULL. */
void network_check_allowlist(const struct node *list, struct problems *problems);

#endif
