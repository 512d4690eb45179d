/*
 * cli/setup/undo_sys.h - takes back what setup, join or adopt has done on this machine.
 */
#ifndef PGBATON_CLI_UNDO_SYS_H
#define PGBATON_CLI_UNDO_SYS_H

#include "cli/ctl.h"

/*
 * Says what it would do, asks unless `force`, stops the daemon, and moves its settings, its store
 * and its data aside. It deletes nothing, and leaves the data of a PostgreSQL that no daemon of
 * ours has run. Returns an exit status.
 */
int undo_setup(struct ctl *ctl, bool force);

#endif
