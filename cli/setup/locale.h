/*
 * cli/setup/locale.h - gives a new database the locale of the first machine, whichever node runs
 * initdb.
 */
#ifndef PGBATON_CLI_SETUP_LOCALE_H
#define PGBATON_CLI_SETUP_LOCALE_H

#include "cli/ctl.h"

/* Puts the locale that systemd gives the service into bootstrap.initdb, for all categories, and
 * prints it. Nothing happens if systemd does not tell it. */
void locale_choose(struct ctl *ctl, struct node *root);

/* Fails with a remedy if this machine lacks a locale of bootstrap.initdb. Returns an exit status.
 */
int locale_check(const struct node *root);

#endif
