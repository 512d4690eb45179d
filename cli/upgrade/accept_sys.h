/*
 * cli/upgrade/accept_sys.h - asks the new version whether it accepts the configuration of a node.
 *
 * No server starts for this, so it needs no database.
 */
#ifndef PGBATON_CLI_UPGRADE_ACCEPT_SYS_H
#define PGBATON_CLI_UPGRADE_ACCEPT_SYS_H

#include "base/status.h"
#include "cli/upgrade/upgrade.h"

/*
 * Reads the files in the new directories. A line with a parameter that the new version lacks
 * becomes a comment, and `tells` prints it. INVALID if the server would not start all the same:
 * because of a value, a file that both versions read, a library or a key that is missing.
 */
MUST_CHECK enum status accept_configuration(
    const struct upgrade *upgrade, bool tells, struct err *err);

/* After that: INVALID if one of these libraries is missing. `names` has commas.
 * `user` says in the message what needs them. */
MUST_CHECK enum status accept_libraries(
    const struct upgrade *upgrade, const char *user, const char *names, struct err *err);

#endif
