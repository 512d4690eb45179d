/*
 * ha/rules/rejoin.h - whether the WAL of a node is on the line of the primary, as far as the grants
 * tell. rejoin_plan.h decides what is done then. Pure.
 *
 * The grants describe the line of an epoch, because each grant continued the WAL of its parent
 * epoch from `start` on. Take a node whose WAL has the marker of epoch m and ends at L. It is on
 * the line of epoch e if m is e or an ancestor of e, and if L is not past the point where the next
 * grant of this line left epoch m.
 *
 * Markers decide, not timelines (rule 9). But WAL may be on a later timeline than its marker: a
 * promotion ended before its first commit, or the node has got WAL of later epochs that its record
 * does not name yet. Then the timeline has to show whose WAL it is.
 */
#ifndef PGBATON_HA_REJOIN_H
#define PGBATON_HA_REJOIN_H

#include <stdbool.h>
#include <stdint.h>

#include "ha/state/cluster.h"
#include "pgctl/pgctl.h"

enum rejoin {
    REJOIN_FOLLOW, /* It is on the line and can stream. */
    REJOIN_REWIND, /* It is off the line: use pg_rewind, or clone it if that is not possible. */
    REJOIN_CLONE,  /* It is off the line, but pg_rewind would not see this, or it is too old. */
};

/*
 * `record` and `end` are those of the node. `cluster->last` is the grant to follow, and
 * `primary_timeline` is the timeline on which its grantee writes. SERVING may not be decided yet.
 */
enum rejoin rejoin_decide(
    const struct cluster *cluster, uint32_t primary_timeline, const struct pg_record *record,
    struct pg_position end);

/*
 * True if these files were left behind when the present era began. If they are off the line, they
 * may have the only copy of acknowledged commits, so only `reinit` replaces them.
 */
bool rejoin_is_of_other_era(const struct cluster *cluster, const struct pg_record *record);

/*
 * True if these files committed without a synchronous replica until their grant ended, and have not
 * reached a later epoch. What they have off the line may be the only copy of acknowledged commits.
 */
bool rejoin_has_committed_alone(const struct cluster *cluster, const struct pg_record *record);

/*
 * Where the line of `cluster->last` has left `own_timeline` and the timelines after it. A primary
 * that was replaced may have written more there, and may have archived it. If there are too many
 * such places, the oldest are left out.
 */
struct pg_forks rejoin_find_forks(
    const struct cluster *cluster, uint32_t primary_timeline, uint32_t own_timeline);

#endif
