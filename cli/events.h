/*
 * cli/events.h - asks the cluster for its events.
 */
#ifndef PGBATON_CLI_EVENTS_H
#define PGBATON_CLI_EVENTS_H

#include "cli/ctl.h"

/* GET /events of the first node that answers it. Call ctl_cluster() before, so that all members are
 * known. The status is NOT_FOUND if none does. */
MUST_CHECK enum status events_get(struct ctl *ctl, struct node **root, struct err *err);

#endif
