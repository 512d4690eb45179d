/*
 * cli/kit/watchdog_sys.h - lets the guard use the watchdog of this machine, also after a boot.
 *
 * Nothing here opens the device, because this would arm it. Only udev changes its owner. A
 * container neither claims the watchdog of its host nor loads a driver there.
 */
#ifndef PGBATON_CLI_KIT_WATCHDOG_SYS_H
#define PGBATON_CLI_KIT_WATCHDOG_SYS_H

#include "base/status.h"
#include "conf/tree.h"

/*
 * Gives /dev/watchdog to PostgreSQL's user, and loads the kernel's softdog if there is no such
 * device. `settings` are those of this node. It prints what it did, or why the node goes without a
 * watchdog, which is no failure: the guard fences without one.
 */
MUST_CHECK enum status watchdog_give(const struct node *settings, struct err *err);

/* Removes the files that watchdog_give() has written. That takes effect with the next boot. */
MUST_CHECK enum status watchdog_take_back(struct err *err);

#endif
