/*
 * cli/kit/unit_sys.h - what systemd gives to a new process of the daemon's service.
 *
 * Each function returns false if systemd does not tell.
 */
#ifndef PGBATON_CLI_KIT_UNIT_SYS_H
#define PGBATON_CLI_KIT_UNIT_SYS_H

#include "base/text.h"

/* Adds the variables as NAME=VALUE, with white space between them. The last one with a name counts.
 * Also false if the unit has an EnvironmentFile, which may set others. */
MUST_CHECK bool unit_add_variables(struct text *out);

/*
 * Adds the id of this start, the unit, its variables and its user. Also false if systemd has not
 * read the unit as it is, or if a start does more than to run the daemon. A release compares the
 * hash of this text with that of the release before it, so no byte of it may change.
 */
MUST_CHECK bool unit_describe(struct text *out);

#endif
