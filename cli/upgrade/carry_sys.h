/*
 * cli/upgrade/carry_sys.h - the files of a node come along to the new version.
 *
 * pg_upgrade takes over only the database. Configuration, keys, scripts and logs are copied, on
 * each node from its own old directories. The copies name the new directories, and have no
 * parameter that the new version lacks. All functions run as the owner of the data directory.
 */
#ifndef PGBATON_CLI_UPGRADE_CARRY_SYS_H
#define PGBATON_CLI_UPGRADE_CARRY_SYS_H

#include "base/status.h"
#include "cli/kit/carry_sys.h"
#include "cli/upgrade/upgrade.h"

/*
 * Makes the copies in the new directories, and asks the new version whether it can start with them.
 * With `tells` it prints the parameters that are left out.
 */
MUST_CHECK enum status carry_files(const struct upgrade *upgrade, bool tells, struct err *err);

/*
 * For a restore, whose new data directory will take the place of the old one. It gets copies of the
 * files of the node, in place of those that it has.
 */
MUST_CHECK enum status carry_own_files(const struct upgrade *upgrade, struct err *err);

#endif
