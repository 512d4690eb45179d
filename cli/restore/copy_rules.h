/*
 * cli/restore/copy_rules.h - which logins over TCP the copy of `restore --into` accepts. Pure.
 *
 * The copy has the roles and passwords of the past, so it gets the rejects that the cluster has
 * now. A rule above a reject stays an exception from it. Another role logs in with its password
 * only to the databases for which a present rule admits it over TCP.
 */
#ifndef PGBATON_CLI_RESTORE_COPY_RULES_H
#define PGBATON_CLI_RESTORE_COPY_RULES_H

#include "base/text.h"
#include "conf/tree.h"

struct copy_rules_source {
    const char *file; /* The text of this node's pg_hba.conf. */
    uint32_t major;   /* Of this node. */
    /* The primary's rules in the configuration, which the file may lack as yet; or NULL. */
    const struct node *configured;
};

/*
 * Adds lines for a pg_hba.conf. Returns false if they reject more logins than the cluster does,
 * because a line of the source depends on another file, a pattern or the members of a role.
 */
bool copy_rules_add(const struct copy_rules_source *source, struct text *out);

#endif
