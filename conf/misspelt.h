/*
 * conf/misspelt.h - tells a key of somebody's own from one that was meant to be a setting. Pure.
 *
 * People and programs keep notes in the dynamic configuration, such as `owner: team-db`. A misspelt
 * setting would be taken for such a note, and have no effect.
 */
#ifndef PGBATON_CONF_MISSPELT_H
#define PGBATON_CONF_MISSPELT_H

#include <stdbool.h>

#include "conf/table.h"

/*
 * The key of `table` for which the unknown `path` seems to stand, or NULL. `*length` is the length
 * of that key's path up to the end of the part that was misspelt.
 */
const char *misspelt_key(struct conf_table table, const char *path, int *length);

/* True for the parameters of PostgreSQL that people change most often. */
bool misspelt_is_parameter(const char *name);

#endif
