/*
 * cli/upgrade/debian_sys.h - tells of the servers that Debian's tools know in older versions.
 *
 * Debian's /usr/bin/pg_dump takes its version from a server in /etc/postgresql, even from one that
 * never runs. So after an upgrade it refuses the new version. These functions only print.
 */
#ifndef PGBATON_CLI_UPGRADE_DEBIAN_SYS_H
#define PGBATON_CLI_UPGRADE_DEBIAN_SYS_H

#include "cli/upgrade/upgrade.h"
#include "conf/tree.h"

/* Names each of them. It advises no removal, because one of them may be the way back. */
void debian_tell_before(const struct upgrade *upgrade, struct tree *tree);

/* After --done: also names pg_dropcluster, for each server that is seen to be unused. */
void debian_tell_after(const struct upgrade *upgrade, struct tree *tree);

#endif
