/* cli/act/pause.h - begins or ends the operator's pause. */
#ifndef PGBATON_CLI_ACT_PAUSE_H
#define PGBATON_CLI_ACT_PAUSE_H

#include "cli/ctl.h"

/* `scope` names the cluster, or is NULL. Returns an exit status. */
int pause_change(struct ctl *ctl, const char *scope, bool pause, bool wait);

#endif
