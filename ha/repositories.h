/*
 * ha/repositories.h - which backup repositories the other members have. Pure.
 *
 * Each node has its own pgbackrest.conf, and a primary archives only to the repositories in it.
 */
#ifndef PGBATON_HA_REPOSITORIES_H
#define PGBATON_HA_REPOSITORIES_H

#include "ha/ha.h"

/* Sets `repositories` and `knows_repositories`, by the last status of each member that may be the
 * primary. That of a lost primary still counts. */
void ha_find_repositories(const struct ha *ha, struct pg_slots *slots);

/* The number of a repository that the primary has, and that this member is known to lack; or 0. */
uint32_t ha_find_lacked_repository(const struct ha *ha, uint64_t node);

#endif
