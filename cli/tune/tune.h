/*
 * cli/tune/tune.h - what `setup --tune` and `join` take from the command `tune`.
 */
#ifndef PGBATON_CLI_TUNE_TUNE_H
#define PGBATON_CLI_TUNE_TUNE_H

#include "cli/ctl.h"
#include "cli/kit/meet/plan.h"

/* Lets the cluster of these settings begin with parameters for the size of this machine. */
void tune_put_first(struct tree *tree, struct node *settings);

/*
 * Gives this machine's watchdog to the guard, waits until the daemons of the plan tell their sizes,
 * and tunes the cluster for the smallest. Returns an exit status. If a daemon does not come, it
 * says what to run later, and that is no failure.
 */
int tune_after_setup(struct ctl *ctl, const struct plan *plan);

/* Gives this machine's watchdog to the guard if the configuration of the cluster is a tuned one. It
 * may be NULL. Returns an exit status. */
int tune_after_join(struct ctl *ctl, const struct node *config);

#endif
