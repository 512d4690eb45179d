/*
 * Logical slots that users have created on a replica (PostgreSQL 16 and later).
 *
 * pgctl/sql/slot_plan.h lets them stay. If the data directory is replaced, their names are blocked
 * on this node; see pgctl/datadir/files_replica_slots_sys.h.
 */
#ifndef PGBATON_PGCTL_LOCAL_SLOTS_REPLICA_SLOTS_UV_H
#define PGBATON_PGCTL_LOCAL_SLOTS_REPLICA_SLOTS_UV_H

#include "pgctl/local/local_impl_uv.h"
#include "pgctl/sql/slot_plan.h"

/* After each look at the slots. It reports the blocked names, and keeps the note up to date. */
void replica_slots_take(struct local *local, const struct slot_scene *scene);
void replica_slots_forget(struct local *local);

/* A step before a clone or a rewind. It notes the slots that are newer than the last look. */
void replica_slots_save(struct local *local, local_step *next);

#endif
