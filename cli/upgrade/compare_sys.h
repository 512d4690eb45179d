/*
 * cli/upgrade/compare_sys.h - tells in what the primary differs from the one before the upgrade.
 *
 * It compares settings, databases, tablespaces, slots, volumes and the entries of the data
 * directory. The last two functions run as the owner of the data directory, each while its server
 * runs.
 */
#ifndef PGBATON_CLI_UPGRADE_COMPARE_SYS_H
#define PGBATON_CLI_UPGRADE_COMPARE_SYS_H

#include "base/status.h"
#include "cli/upgrade/upgrade.h"

/* Call this in the parent of the processes that note and tell. */
void compare_init(void);

/* Notes the facts of the old version. */
MUST_CHECK enum status compare_note(const struct upgrade *upgrade, struct err *err);

/* Prints where the new version has its files, and how it differs. */
MUST_CHECK enum status compare_tell(const struct upgrade *upgrade, struct err *err);

#endif
