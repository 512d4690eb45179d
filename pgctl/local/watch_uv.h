/*
 * pgctl/local/watch_uv.h - facts from the guard and from the status query.
 */
#ifndef PGBATON_PGCTL_LOCAL_WATCH_UV_H
#define PGBATON_PGCTL_LOCAL_WATCH_UV_H

#include "pgctl/local/local_impl_uv.h"

void watch_open(struct local *local);
void watch_close(struct local *local);
/* The callback of local->tick. */
void watch_on_tick(uv_timer_t *timer);
void watch_guard_status(struct local *local, const struct guard_status *status);
/* The same with the last status, because something else has changed. */
void watch_judge_again(struct local *local);
void watch_adoption_answered(struct local *local, const struct guard_refused *refused);

#endif
