/*
 * pgctl/local/action/promote_uv.h - a standby becomes the primary.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_PROMOTE_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_PROMOTE_UV_H

#include "pgctl/local/local_impl_uv.h"

void action_promote(struct local *local);
/* Has a primary archive the timelines that it skipped. It is called with each answer to the status
 * query. */
void promote_archive_skipped(struct local *local);

/*
 * Call it before the server becomes writable. If WAL is to be left out, the next configuration
 * files make clients read only until that is done: a subscriber would take their commits for ones
 * that it has already. Returns whether this is so.
 */
bool promote_hold_writes(struct local *local);

/* Ends START_PRIMARY and PROMOTE: it writes the record and the marker, and reports the position. */
void action_write_marker(struct local *local);

#endif
