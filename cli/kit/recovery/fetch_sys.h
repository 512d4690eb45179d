/*
 * cli/kit/recovery/fetch_sys.h - lets pgBackRest restore the files of the plan's backup.
 */
#ifndef PGBATON_CLI_KIT_RECOVERY_FETCH_SYS_H
#define PGBATON_CLI_KIT_RECOVERY_FETCH_SYS_H

#include "cli/kit/recovery/recovery_sys.h"

#define FETCH_TABLESPACES_MAX 32

struct fetch_tablespaces {
    uint32_t count;
    struct fetch_tablespace {
        char oid[16];
        char place[DIRS_PATH_SIZE]; /* On this node, or else on the node of the backup. */
    } items[FETCH_TABLESPACES_MAX];
};

/* REFUSED if this node has a newer one. */
MUST_CHECK enum status fetch_find_tablespaces(
    const struct recovery *recovery, struct fetch_tablespaces *tablespaces, struct err *err);

MUST_CHECK enum status fetch_backup(struct recovery *recovery, struct err *err);

#endif
