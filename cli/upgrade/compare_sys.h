/*
 * cli/upgrade/compare_sys.h - tells in what the primary differs from the one before the upgrade.
 *
 * It compares settings, databases, tablespaces, slots, volumes and the entries of the data
 * directory. Both functions run as the owner of the data directory, each while its server runs.
 */
#ifndef PGBATON_CLI_UPGRADE_COMPARE_SYS_H
#define PGBATON_CLI_UPGRADE_COMPARE_SYS_H

#include <stdio.h>

#include "base/status.h"
#include "cli/upgrade/upgrade.h"

/* Writes the facts of the old version into an empty file. */
MUST_CHECK enum status compare_note(const struct upgrade *upgrade, FILE *notes, struct err *err);

/* Prints each difference between that file and the new version. */
MUST_CHECK enum status compare_tell(const struct upgrade *upgrade, FILE *notes, struct err *err);

#endif
