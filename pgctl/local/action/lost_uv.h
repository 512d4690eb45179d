/*
 * pgctl/local/action/lost_uv.h - transactions that a rewind or a clone loses.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_LOST_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_LOST_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Reads the reports that are there. */
void lost_read(struct local *local);

/* Reads them again on each new timeline, and leaves out those whose transactions are back. */
void lost_watch(struct local *local);

/* Reports and copies what only this node has behind action.shared_lsn. Then the action goes on with
 * `next`, whether this has succeeded or not, unless action.keeps_commits forbids that. */
void lost_keep(struct local *local, local_step *next);

#endif
