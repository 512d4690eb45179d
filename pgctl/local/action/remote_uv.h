/*
 * pgctl/local/action/remote_uv.h - the primary of another cluster, and whether its WAL goes on from
 * ours.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_REMOTE_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_REMOTE_UV_H

#include "pgctl/local/local_impl_uv.h"

/* The action continues with `next` if the WAL of its upstream goes on from that of this node, or if
 * nobody has to ask. Otherwise the action ends. */
void remote_ask(struct local *local, local_step *next);
/* Goes on if the action has no upstream, or if that lets this node log in for replication and is of
 * this cluster. Otherwise the action has failed. */
void remote_try(struct local *local, local_step *next);
/* Goes on when the standby that remote_try() has asked has got more WAL, or if it cannot be asked.
 * If it gets none for some seconds, the action has failed. */
void remote_await_wal(struct local *local, local_step *next);

#endif
