/*
 * cli/cmd/admit_sites_sys.h - takes a reject of `admit` to the other sites: to the source of this
 * standby cluster, and to the standby clusters that follow this one.
 *
 * An API accepts changes only from its own machine, and the sites need to reach each other only at
 * the port of PostgreSQL. So the command logs in there as the superuser, which both sites have in
 * common, and has that server run its own site's `admit`, with all of its checks. This is done only
 * between sites that `invite-cluster` has given one authority, and only to a verified server.
 */
#ifndef PGBATON_CLI_CMD_ADMIT_SITES_SYS_H
#define PGBATON_CLI_CMD_ADMIT_SITES_SYS_H

#include "cli/ctl.h"
#include "cli/kit/node_sys.h"

#define ADMIT_SITES_MAX 32

struct admit_site {
    const char *name;  /* For people. */
    const char *hosts; /* With commas; NULL: they are not known. */
    const char *ports;
    const char *why_not; /* Why it cannot be told; NULL: it may be. */
};

/* It begins with these three, and zeros. */
struct admit_sites {
    struct ctl *ctl;
    const struct this_node *node; /* With the cluster's configuration applied. */
    const struct node *cluster;   /* The answer to GET /cluster. */
    size_t count;
    struct admit_site sites[ADMIT_SITES_MAX];
};

/* True if another site has started this process. REFUSED from the second function if its settings
 * are those of another cluster on the same machine. */
bool admit_is_relayed(void);
MUST_CHECK enum status admit_check_relayed(const struct this_node *node, struct err *err);

/* Finds the sites in the configuration, and among the standbys of the leader. If foreign standbys
 * can be neither seen nor ruled out, they count as one site that cannot be told. */
void admit_find_sites(struct admit_sites *sites);

/* Runs `admit WORDS` at each site, and prints the outcomes. `words` are quoted for a shell. Returns
 * an exit status, which is CTL_OK only if each site has the rules. */
int admit_tell_sites(const struct admit_sites *sites, const char *words);

#endif
