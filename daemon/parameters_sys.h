/*
 * daemon/parameters_sys.h - asks the installed PostgreSQL whether it knows the parameters of the
 * settings, without a daemon and without a data directory.
 */
#ifndef PGBATON_DAEMON_PARAMETERS_SYS_H
#define PGBATON_DAEMON_PARAMETERS_SYS_H

#include "conf/conf.h"
#include "conf/problem.h"

/* Adds a warning for each name without a dot that it does not know. If this machine has no
 * PostgreSQL that answers, it adds nothing: the settings may be meant for another one. It waits for
 * the program, so the daemon's loop must not call it. */
void parameters_check(const struct conf *conf, struct problems *problems);

#endif
