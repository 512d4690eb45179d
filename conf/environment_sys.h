/*
 * conf/environment_sys.h - gives this process the variables of postgresql.environment.
 */
#ifndef PGBATON_CONF_ENVIRONMENT_SYS_H
#define PGBATON_CONF_ENVIRONMENT_SYS_H

#include "base/status.h"
#include "conf/tree.h"

/* PostgreSQL, its programs and the commands of the user inherit them. `variables` is a map that
 * env_check_variables() has accepted, or NULL. Call it before another thread reads variables. */
MUST_CHECK enum status environment_set(const struct node *variables, struct err *err);

#endif
