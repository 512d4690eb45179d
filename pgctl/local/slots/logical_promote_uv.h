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

#define PROMOTE_SKIPPED_MAX 64

/* True if a logical subscriber may have got WAL that this server lacks. */
bool logical_may_be_passed(const struct local *local);
/* How many segments of WAL a new primary leaves out because of its logical subscribers. If there
 * are too many, no subscriber may go on here. */
uint32_t promote_count_skipped(const struct local *local);

#endif
