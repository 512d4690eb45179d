/*
 * pgctl/datadir/files_inheritance_sys.h - postgresql.auto.conf, for pgctl/format/inheritance.h.
 */
#ifndef PGBATON_PGCTL_FILES_INHERITANCE_SYS_H
#define PGBATON_PGCTL_FILES_INHERITANCE_SYS_H

#include "pgctl/datadir/files_sys.h"

/* `*text` is for free(). It is "" if there is no such file. */
MUST_CHECK enum status files_read_auto_conf(
    const struct files *files, char **text, struct err *err);

/* Does inheritance_apply() to the file, and writes it only if that changes it. The status is
 * REFUSED if ALTER SYSTEM has written it meanwhile. */
MUST_CHECK enum status files_inherit(
    const struct files *files, const char *record, uint32_t skipped, uint32_t *changed,
    struct err *err);

#endif
