/*
 * api/allow_sys.h - the addresses from which calls may change something.
 *
 * The settings name networks, addresses and hosts, and can also allow the members of the cluster.
 * A host allows no caller if it was never found, or if the name server says that it is gone.
 */
#ifndef PGBATON_API_ALLOW_SYS_H
#define PGBATON_API_ALLOW_SYS_H

#include <stdbool.h>
#include <stdint.h>

#include "api/auth.h"
#include "conf/conf.h"
#include "conf/limits.h"
#include "ha/report/view.h"

#define ALLOW_NETS_MAX      (LIMITS_ALLOWED + CLUSTER_MEMBERS_MAX)
#define ALLOW_HOSTS_MAX     (LIMITS_ALLOWED_NAMES + CLUSTER_MEMBERS_MAX)
#define ALLOW_ADDRESSES_MAX 8

struct allow_host {
    char name[CONF_HOST_MAX];
    uint32_t count;
    struct ip addresses[ALLOW_ADDRESSES_MAX];
};

struct allow {
    bool active; /* False: the settings have no list, and every address is allowed. */
    uint32_t net_count;
    struct auth_net nets[ALLOW_NETS_MAX];
    uint32_t host_count;
    struct allow_host hosts[ALLOW_HOSTS_MAX];
};

/* Makes the list anew, without the addresses of its hosts. False if there are too many entries. */
bool allow_set(
    struct allow *allow, const struct conf_restapi *settings, const struct ha_view *view);

/* Fills in the addresses of the hosts, as far as they are known now. It never waits. */
void allow_find_hosts(struct allow *allow);

bool allow_contains(const struct allow *allow, const struct ip *address);

/* Reads "10.0.0.0/24" or "::1". False if the text is neither a network nor an address. */
bool allow_parse(const char *text, struct auth_net *net);

#endif
