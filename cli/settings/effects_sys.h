/*
 * cli/settings/effects_sys.h - what new settings would do to this node.
 */
#ifndef PGBATON_CLI_SETTINGS_EFFECTS_SYS_H
#define PGBATON_CLI_SETTINGS_EFFECTS_SYS_H

#include "cli/kit/daemon_sys.h"
#include "conf/conf.h"

struct effects {
    bool needs_consent; /* Sessions may end, or other nodes may refuse this one. */
    bool needs_right;   /* The service must get the right for `vip`, and start anew. */
};

/* Prints what each change needs, and its danger. It refuses what this machine, or a node that runs,
 * cannot take. */
MUST_CHECK enum status effects_foresee(
    const struct own_daemon *daemon, const struct conf *old, const struct conf *wanted,
    struct effects *effects, struct err *err);

/* The first address of `vip` that this machine does not have; NULL if it has all. */
const char *effects_missing_address(const struct conf *conf);

#endif
