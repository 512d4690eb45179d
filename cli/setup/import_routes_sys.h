/*
 * cli/setup/import_routes_sys.h - the routes of this machine. They tell through which interface the
 * clients of a network arrive.
 */
#ifndef PGBATON_CLI_SETUP_IMPORT_ROUTES_SYS_H
#define PGBATON_CLI_SETUP_IMPORT_ROUTES_SYS_H

#include <net/if.h>

#include "base/ip.h"
#include "base/status.h"

struct import_route {
    struct ip address;
    struct ip mask; /* For IPv4 its first 96 bits are set. */
    char interface[IF_NAMESIZE];
};

typedef void import_route_visitor(const struct import_route *route, void *context);

/* Reads a line of /proc/net/route or /proc/net/ipv6_route. False for a heading, and for a route
 * that leads to no other machine, or only to link-local or multicast addresses. */
bool import_parse_route(const char *line, bool is_v4, struct import_route *route);

/* Visits each route for which that is true. IO if the table of IPv4 cannot be read. */
MUST_CHECK enum status import_each_route(
    import_route_visitor *visit, void *context, struct err *err);

#endif
