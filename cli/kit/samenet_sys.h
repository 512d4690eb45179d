/*
 * cli/kit/samenet_sys.h - lines of pg_hba with `samenet`, in a cluster that has moved.
 *
 * The word means the networks of the server's machine. So the copy of a cluster in another network
 * refuses the clients of the original. Only the user can say whether they are to get in.
 */
#ifndef PGBATON_CLI_KIT_SAMENET_SYS_H
#define PGBATON_CLI_KIT_SAMENET_SYS_H

#include "base/status.h"
#include "conf/tree.h"
#include "findings/finding.h"

/* Makes a list of the networks that a user has typed. INVALID unless each is like "10.1.0.0/24". */
MUST_CHECK enum status samenet_read_networks(
    struct tree *tree, const char *const typed[], size_t count, struct node **networks,
    struct err *err);

/* True for a network with the prefix length 0, which that function refuses. */
bool samenet_is_every_address(const char *typed);

/* Makes a list of the networks that samenet means on this machine, without its loopback. */
MUST_CHECK enum status samenet_own_networks(
    struct tree *tree, struct node **networks, struct err *err);

/* True if a line for clients has samenet. `lines` may be NULL. */
bool samenet_is_used(const struct node *lines);

/*
 * Returns `lines` with copies of each such line for these networks. A copy stands right after its
 * line, so a `reject` keeps its effect. `added` gets the copies that were not there yet, and may be
 * NULL. The caller checks whether the tree is full.
 */
struct node *samenet_admit(
    struct tree *tree, const struct node *lines, const struct node *networks, struct node *added);

/* Prints lines, indented. */
void samenet_print(const struct node *lines);

/*
 * For a node whose `lines` come from another cluster. True, with the finding, if that cluster is in
 * none of this machine's networks, and only samenet has admitted some of its neighbours.
 *
 * The addresses in `hosts`, a list with commas, tell where that cluster is. If it is NULL or has
 * only names, the lines for replication tell, except for those of the members of `cluster`, which
 * may be NULL too. No name server is asked, because it may be lost with that cluster.
 */
bool samenet_has_moved(
    const struct node *lines, const char *hosts, const struct node *cluster,
    struct finding *finding);

#endif
