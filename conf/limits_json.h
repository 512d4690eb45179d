/*
 * conf/limits_json.h - names each setting that is larger than limits.h allows.
 */
#ifndef PGBATON_CONF_LIMITS_JSON_H
#define PGBATON_CONF_LIMITS_JSON_H

#include <stdbool.h>

#include "conf/problem.h"
#include "conf/tree.h"

/* Adds a mistake for each of them. `root` has the settings of a node, or those of the cluster. */
void limits_check(const struct node *root, bool is_cluster, struct problems *problems);

#endif
