/*
 * pgctl/local/action/inherit_uv.h - a promotion takes over the values of
 * pgctl/format/inheritance.h.
 *
 * Both steps call `next` whatever happens, because no parameter is worth a failed promotion.
 * Without a record, each is one small query.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_INHERIT_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_INHERIT_UV_H

#include "pgctl/local/local_impl_uv.h"

/* The last step before the guard is armed. An open session can write as soon as recovery ends, so
 * the signal for the reload has to precede that for the promotion. */
void inherit_in_recovery(struct local *local, local_step *next);

/* The step before the marker. It acts if the standby has not answered, or if the rest of its WAL
 * had another record. */
void inherit_after_recovery(struct local *local, local_step *next);

#endif
