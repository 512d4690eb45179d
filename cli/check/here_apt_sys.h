/*
 * cli/check/here_apt_sys.h - whether `apt autoremove` could take this node's PostgreSQL.
 *
 * Debian protects a version only while /etc/postgresql has a server of it, and a node needs none.
 */
#ifndef PGBATON_CLI_CHECK_HERE_APT_SYS_H
#define PGBATON_CLI_CHECK_HERE_APT_SYS_H

#include "cli/check/check.h"
#include "cli/kit/node_sys.h"

/* Adds a note if these programs are those of a package that only a dependency holds. */
void here_ask_apt(const struct this_node_programs *programs, struct check *check);

#endif
