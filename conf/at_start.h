/*
 * conf/at_start.h - the parameters that PostgreSQL reads or uses only when it starts. Pure.
 */
#ifndef PGBATON_CONF_AT_START_H
#define PGBATON_CONF_AT_START_H

#include <stdbool.h>

/* NULL if a reload is enough, "" if it never is, or else the words that say when it is not. */
const char *at_start_condition(const char *name);

/* Can a value that PostgreSQL accepts, and with which a server has run, still make a start fail? */
bool at_start_can_fail(const char *name);

/* True for the limits of which a replica can take a lower value only after its primary. */
bool at_start_follows_primary(const char *name);

#endif
