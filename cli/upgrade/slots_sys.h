/*
 * cli/upgrade/slots_sys.h - logical slots and blocked names, in the data of both versions.
 *
 * A consumer gets every change, or an error. So where a slot cannot continue, a physical slot
 * blocks its name. Otherwise the consumer or the daemon would create the slot again, and skip
 * changes. All functions run as the owner of the data directory.
 */
#ifndef PGBATON_CLI_UPGRADE_SLOTS_SYS_H
#define PGBATON_CLI_UPGRADE_SLOTS_SYS_H

#include "base/name.h"
#include "base/status.h"
#include "cli/upgrade/upgrade.h"

/* The daemon finds a blocked name by this file in the directory of the slot. */
#define UPGRADE_SLOTS_UNREADY PRODUCT_NAME ".unready"

/* True if pg_upgrade keeps the logical slots of the old version. */
bool upgrade_slots_are_kept(const struct upgrade *upgrade);

/* True if this data directory has a logical slot. */
bool upgrade_slots_exist(const char *data);

/*
 * Call this after pg_upgrade and pg_resetwal, while the new directory has the configuration of
 * initdb. Each logical slot then begins at the end of the new WAL, and each blocked name is blocked
 * again. `user` is the role that initdb has made. After a failure a server may still run, which
 * upgrade_end_servers() stops.
 */
MUST_CHECK enum status upgrade_slots_carry(
    const struct upgrade *upgrade, const char *user, struct err *err);

/*
 * For the way back after the new version has served: blocks the names of the logical slots of both
 * versions in the old data. The consumers have received changes that are now lost, and would skip
 * the next ones, whose positions they have passed. No server may run. It can be repeated.
 */
MUST_CHECK enum status upgrade_slots_block_old(const struct upgrade *upgrade, struct err *err);

#endif
