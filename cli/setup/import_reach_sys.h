/*
 * cli/setup/import_reach_sys.h - narrows the rules of pg_hba.conf to the clients that could reach
 * the server that had them.
 *
 * A cluster listens on all addresses. A rule such as "host all all 0.0.0.0/0 trust" is harmless
 * behind listen_addresses = 'localhost', and would then admit everybody. Rejects stay as they are.
 */
#ifndef PGBATON_CLI_SETUP_IMPORT_REACH_SYS_H
#define PGBATON_CLI_SETUP_IMPORT_REACH_SYS_H

#include "base/ip.h"
#include "base/status.h"
#include "conf/tree.h"

#define REACH_NETWORKS_MAX 32
#define REACH_ROUTES_MAX   1024

struct reach_network {
    struct ip address;
    struct ip mask;
};

struct reach_route {
    struct reach_network network;
    bool is_open; /* The server listened on the interface through which its clients arrive. */
};

struct reach {
    /* For both families. A client of `localhost` tries each, but gives up at a missing rule. */
    bool has_loopback;
    /* Index 1 is for IPv4. True if the server listened in each network of its machine. */
    bool has_family[2];
    /* The networks in which it listened. */
    struct reach_network networks[REACH_NETWORKS_MAX];
    size_t network_count;
    /* The machine's routes, and its networks in which the server did not listen. */
    struct reach_route routes[REACH_ROUTES_MAX];
    size_t route_count;
    /* It listened on some addresses of another machine, whose networks are not known. */
    bool is_unknown;
};

/* `listens` is the listen_addresses of a server on this machine; NULL stands for the default. */
MUST_CHECK enum status reach_find(const char *listens, struct reach *reach, struct err *err);

/* The same for a server of another machine. */
void reach_guess(const char *listens, struct reach *reach);

/* After reach_guess(): adds the networks of the addresses in `listens`, so that their clients stay.
 * Where this machine is not in such a network, its prefix is taken to be /24, or /64 for IPv6. */
MUST_CHECK enum status reach_add_networks(
    const char *listens, struct reach *reach, struct err *err);

bool reach_has_other_machines(const struct reach *reach);

/* The narrowed list. With `tells` it prints each change. The caller checks the tree. */
struct node *reach_narrow(
    struct tree *tree, const struct reach *reach, const struct node *rules, bool tells);

#endif
