/*
 * cli/provision/member_partners.h - keeps raft.partner_addrs in the settings file of this node up
 * to date. A node that has lost both its Raft store and its data directory has only that list, and
 * without partners it would form a second cluster.
 */
#ifndef PGBATON_CLI_PROVISION_MEMBER_PARTNERS_H
#define PGBATON_CLI_PROVISION_MEMBER_PARTNERS_H

#include "cli/ctl.h"
#include "cli/provision/plan.h"

/* The Raft addresses of the members, as a map from their names. NULL if no member answers. */
const struct node *member_partners_ask(struct ctl *ctl);

/*
 * Adds `members`, which is from before the change, and the node `comes`. Takes the member of the
 * name `goes` out. Each may be NULL. Nothing happens if this machine is no node of that cluster. It
 * prints what it has done, or what is left for the user to do.
 */
void member_partners_update(
    struct ctl *ctl, const struct node *members, const struct plan_node *comes, const char *goes);

#endif
