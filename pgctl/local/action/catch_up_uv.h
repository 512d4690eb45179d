/*
 * pgctl/local/action/catch_up_uv.h - before a planned change, the successor gets and replays the
 * WAL while clients still write.
 *
 * Both are steps of PREPARE_STOP. They go on with `next` whatever has failed, and at once if the
 * successor does not stream from this server.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_CATCH_UP_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_CATCH_UP_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Waits until the successor replays a commit within a moment, or comes no nearer to that. */
void catch_up_replay(struct local *local, local_step *next);

/* The same, and then it fills the WAL segment if the change would have to send much of it. It also
 * waits until the other standbys have this WAL, as long as they get on. */
void catch_up_segment(struct local *local, local_step *next);

#endif
