/*
 * cli/kit/carry_sys.h - the node's own files come along to another data directory: configuration,
 * keys, scripts and logs. All functions run as the owner of the data directory.
 *
 * `config` is the directory of postgresql.conf, or "" if that is the data directory.
 */
#ifndef PGBATON_CLI_KIT_CARRY_SYS_H
#define PGBATON_CLI_KIT_CARRY_SYS_H

#include "base/status.h"
#include "cli/kit/moves.h"

/* Links and configuration files among the copies name the paths that `moves` gives. */
struct carry {
    const char *from;
    const char *to; /* It is made if it is missing. */
    struct moves moves;
    /* Only for carry_config(). If others have files in `from` too, this is the new data directory,
     * and only folders of included files come along. Otherwise it is NULL. */
    const char *shared_with;
};

/* These copy from a data directory, and from a directory of the configuration. */
MUST_CHECK enum status carry_data(struct carry *carry, struct err *err);
MUST_CHECK enum status carry_config(struct carry *carry, struct err *err);

/* `to` will take the place of `data`. It gets copies of the node's files, in place of its own. */
MUST_CHECK enum status carry_over(
    const char *data, const char *config, const char *to, struct err *err);

/* Moves the node's files out of a data directory that a clone is going to fill. The daemon brings
 * them back, as after any clone. */
MUST_CHECK enum status carry_to_stash(const char *data, const char *config, struct err *err);

#endif
