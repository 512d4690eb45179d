/*
 * cli/setup/heritage_sys.h - makes the configuration files that came with the data fit for a new
 * cluster.
 */
#ifndef PGBATON_CLI_SETUP_HERITAGE_SYS_H
#define PGBATON_CLI_SETUP_HERITAGE_SYS_H

#include "cli/setup/heritage.h"

/*
 * Rewrites postgresql.conf, which then includes nothing, postgresql.auto.conf and HERITAGE_FILE in
 * the plan's data directory. Each may be missing. Call this once, in a process of the data's owner,
 * which it moves into that directory.
 */
MUST_CHECK enum status heritage_take(
    struct ctl *ctl, const struct plan *plan, bool is_copy, struct err *err);

#endif
