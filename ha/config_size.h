/*
 * ha/config_size.h - keeps a large configuration from a cluster with members of an older version.
 *
 * Such a member could not read the entry, and its log would end there for ever.
 */
#ifndef PGBATON_HA_CONFIG_SIZE_H
#define PGBATON_HA_CONFIG_SIZE_H

#include "ha/ha.h"

/* The name of a member for which the configuration of this command is too large; NULL: none. */
const char *config_is_too_large_for(const struct ha *ha, const struct command *command);

#endif
