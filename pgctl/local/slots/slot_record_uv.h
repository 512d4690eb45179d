/*
 * The primary records the names of its logical slots in the catalog, so that they reach the
 * archive. `setup --from-backup --lost` blocks them. See SLOT_NAMES_SETTING in
 * pgctl/format/slot_names.h.
 */
#ifndef PGBATON_PGCTL_LOCAL_SLOTS_SLOT_RECORD_UV_H
#define PGBATON_PGCTL_LOCAL_SLOTS_SLOT_RECORD_UV_H

#include "pgctl/local/local_impl_uv.h"
#include "pgctl/sql/slot_plan.h"

/* After each look at the slots. */
void slot_record_take(struct local *local, const struct slot_scene *scene);

/* It sends a query only if the names have changed, or if the server is new in its role. */
void slot_record_watch(struct local *local);
void slot_record_forget(struct local *local);

#endif
