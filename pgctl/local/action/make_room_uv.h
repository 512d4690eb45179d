/*
 * pgctl/local/action/make_room_uv.h - removes the old files of a `reinit` before its copy fills the
 * disk.
 *
 * Nobody knows beforehand how much WAL the source writes during the copy. A copy that meets a full
 * disk has to begin anew, and then the old files go anyway.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_MAKE_ROOM_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_MAKE_ROOM_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Call this with each tick, also while no server runs. */
void make_room_tick(struct local *local);

#endif
