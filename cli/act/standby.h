/* cli/act/standby.h - demotes the cluster to a standby cluster, or promotes it. */
#ifndef PGBATON_CLI_ACT_STANDBY_H
#define PGBATON_CLI_ACT_STANDBY_H

#include "cli/ctl.h"

struct standby_change {
    bool demotes;
    bool force;
    bool loses_commits; /* Promote although the archive is known to lack WAL. */
    const char *host;
    const char *port;
    const char *restore_command;
    const char *primary_slot_name;
};

/* Waits until the cluster `name`, or ours if NULL, has its new role. Returns an exit status. */
int standby_run(struct ctl *ctl, const char *name, const struct standby_change *change);

#endif
