/*
 * backup/pgbackrest/info_yaml.h - reads what `pgbackrest info --output=json` says of one stanza in
 * one repository; see backups_call_info().
 */
#ifndef PGBATON_BACKUP_PGBACKREST_INFO_YAML_H
#define PGBATON_BACKUP_PGBACKREST_INFO_YAML_H

#include <stddef.h>

#include "backup/catalogue.h"
#include "base/status.h"

#define BACKUPS_JSON_MAX ((size_t)4 << 20) /* About 5,000 backups. */

/*
 * `output` has `size` bytes and a NUL.
 * Fails with pgBackRest's words if it could not read the repository, for which it does not fail
 * itself. INVALID if the text has another form. After a success call backups_free().
 */
MUST_CHECK enum status backups_parse(
    const char *output, size_t size, struct backups *backups, struct err *err);

void backups_free(struct backups *backups);

#endif
