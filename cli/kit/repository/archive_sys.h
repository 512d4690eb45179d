/*
 * cli/kit/repository/archive_sys.h - reads the archive of a stanza. It needs no data directory.
 */
#ifndef PGBATON_CLI_KIT_REPOSITORY_ARCHIVE_SYS_H
#define PGBATON_CLI_KIT_REPOSITORY_ARCHIVE_SYS_H

#include "backup/archive.h"
#include "cli/kit/repository/repository_sys.h"

/* `backups` comes from repository_read(), and has a stanza. */
MUST_CHECK enum status repository_read_archive(
    const struct repository *repository, const struct backups *backups,
    struct backups_archive *archive, struct err *err);

/* Fails unless backups_archive_has_history(). After a success the caller frees the text. */
MUST_CHECK enum status repository_read_history(
    const struct repository *repository, const struct backups *backups, uint32_t timeline,
    char **history, struct err *err);

#endif
