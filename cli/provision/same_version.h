/*
 * cli/provision/same_version.h - a machine that joins must have the PostgreSQL of the others.
 *
 * Mostly postgresql.bin_dir shows the version. Where it does not, as with /usr/bin, a comment in
 * the settings tells it.
 */
#ifndef PGBATON_CLI_PROVISION_SAME_VERSION_H
#define PGBATON_CLI_PROVISION_SAME_VERSION_H

#include "base/status.h"
#include "base/text.h"
#include "conf/tree.h"

/* Adds that comment to the printed settings `root` of another node, if they need it. */
void same_version_tell(const struct node *root, struct text *out);

/* Fails unless this machine has the programs that the settings name. `text` is how they came. */
MUST_CHECK enum status same_version_check(
    const struct node *root, const char *text, struct err *err);

#endif
