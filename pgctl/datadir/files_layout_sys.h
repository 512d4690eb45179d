/*
 * pgctl/datadir/files_layout_sys.h - where PostgreSQL's configuration files are.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_LAYOUT_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_LAYOUT_SYS_H

#include "pgctl/datadir/files_sys.h"

/*
 * Sets `config_dir` and `base_name` if the configuration files of an existing server are outside of
 * its data directory. The status is INVALID if we cannot manage them there.
 */
MUST_CHECK enum status files_find_config(struct files *files, struct err *err);

#endif
