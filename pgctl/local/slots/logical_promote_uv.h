/*
 * pgctl/local/slots/logical_promote_uv.h - logical slots at a start and at a promotion.
 */
#ifndef PGBATON_PGCTL_LOCAL_SLOTS_LOGICAL_PROMOTE_UV_H
#define PGBATON_PGCTL_LOCAL_SLOTS_LOGICAL_PROMOTE_UV_H

#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/slots/logical_uv.h"

/* Before a start: the copies that PostgreSQL shall find. The caller frees them. */
struct slot_copy *logical_take_copies(struct local *local, uint32_t *count);

/* Before a promotion: takes care that no subscriber can use a slot that lacks something. Then the
 * action goes on with `next`, whether this has succeeded or not. */
void logical_settle(struct local *local, local_step *next);

#endif
