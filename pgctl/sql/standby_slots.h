/*
 * pgctl/sql/standby_slots.h - the parameter synchronized_standby_slots. Pure.
 *
 * The subscriber of a slot with `failover` gets a commit only when all the physical slots of this
 * parameter have passed it. PostgreSQL also waits for a slot that does not exist. So one list for
 * all nodes stops each subscriber, because no server has a slot for itself.
 */
#ifndef PGBATON_PGCTL_STANDBY_SLOTS_H
#define PGBATON_PGCTL_STANDBY_SLOTS_H

#include "pgctl/sql/slot_plan.h"

#define STANDBY_SLOTS_PARAMETER "synchronized_standby_slots"

/* Adds the slots of the standbys for which commits wait. A standby waits for none. */
void standby_slots_of_sync(
    const struct pg_sync *sync, const struct pg_slots *slots, struct text *out);

/* Adds the user's list without the members that never have a slot here. `own` stands for them
 * until `slots` names them. */
void standby_slots_of_user(
    const char *given, const struct pg_slots *slots, const char *own, struct text *out);

/* True if subscribers cannot get the WAL up to `lsn` because of a slot of `list`, which is `name`.
 */
bool standby_slots_find_awaited(
    const char *list, const struct slot_scene *scene, uint64_t lsn, char name[PG_NAME_SIZE]);

#endif
