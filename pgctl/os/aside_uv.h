/*
 * pgctl/os/aside_uv.h - work that may wait, on a thread of its own.
 *
 * The pool of libuv has four threads, and a disk that hangs can keep them all. This work waits for
 * no other work, and the loop never waits for its thread.
 */
#ifndef PGBATON_PGCTL_OS_ASIDE_UV_H
#define PGBATON_PGCTL_OS_ASIDE_UV_H

#include <uv.h>

typedef void aside_step(void *context);

/* Calls `work` on a new thread, and then `done` on the loop, but never during this call. If the
 * system has no thread or descriptor left, the pool does the work. */
void aside_start(uv_loop_t *loop, aside_step *work, aside_step *done, void *context);

#endif
