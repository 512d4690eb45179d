/*
 * pgctl/datadir/files_own_sys.h - the files of this node in its data directory.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_OWN_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_OWN_SYS_H

#include "pgctl/datadir/files_sys.h"

/*
 * Takes the files of this node (owned.h) to a place outside of the data directory. It does nothing
 * if they are there already. `settings` is text that names more paths than the configuration of
 * PostgreSQL does. Without `keeps_strays` it takes only what the node is known to use.
 */
MUST_CHECK enum status files_stash_own(
    const struct files *files, const char *settings, bool keeps_strays, struct err *err);

bool files_own_is_away(const struct files *files);

/* Whether a file of this name is away, and will replace the one in the data directory. */
bool files_own_has(const struct files *files, const char *name);

/* Puts copies of the small ones into the data directory: a program may need a setting or a key. */
MUST_CHECK enum status files_lend_own(const struct files *files, struct err *err);

/* Brings them back, in place of what has their names. Call it only when the data directory is not
 * marked as partial, because a clone may empty it until then. */
MUST_CHECK enum status files_return_own(const struct files *files, struct err *err);

#endif
