/*
 * pgctl/local/action/failed_uv.h - a start that ended early: why, and with which settings the next
 * one is made.
 */
#ifndef PGBATON_PGCTL_LOCAL_ACTION_FAILED_UV_H
#define PGBATON_PGCTL_LOCAL_ACTION_FAILED_UV_H

#include "pgctl/local/local_impl_uv.h"

/* Call this if the server has ended before it was up. It ends the action. */
void start_failed(struct local *local);

/* Call this with each answer of the server. The first one after a start shows that the server has
 * come up. */
void start_watch(struct local *local);

#endif
