/*
 * ha/report/leaderless.h - why the voters have no leader, as far as this node has evidence. Pure.
 *
 * Only sentences for people depend on it.
 */
#ifndef PGBATON_HA_REPORT_LEADERLESS_H
#define PGBATON_HA_REPORT_LEADERLESS_H

#include <stdbool.h>

struct ha;

/* True if a majority of the voters in the log of this node is connected, with their stores. */
bool leaderless_has_majority(const struct ha *ha);

/* True if that majority has no leader, and a vote or a write waits for a disk. */
bool leaderless_waits_for_disks(const struct ha *ha);

/* True if a member neither is connected nor runs with an empty store. */
bool leaderless_has_member_down(const struct ha *ha);

#endif
