/*
 * pgctl/datadir/files_conf_sys.h - the configuration files of a server that is left to its users.
 */
#ifndef PGBATON_PGCTL_FILES_CONF_SYS_H
#define PGBATON_PGCTL_FILES_CONF_SYS_H

#include <stdbool.h>

#include "base/status.h"
#include "pgctl/datadir/files_sys.h"

/* As files_clean_auto(), but it removes only what could make a second writer. */
MUST_CHECK enum status files_clean_auto_in_pause(
    const struct files *files, bool *cleaned, struct err *err);

#endif
