/*
 * cli/kit/await.h - waits for a condition.
 *
 *     struct await await = await_begin(ctl, LIMIT_MS, POLL_MS);
 *
 *     while (!is_so()) {
 *         await_tell(&await, "Waiting for %s", name);
 *         if (!await_more(&await)) {
 *             return ctl_error(...);
 *         }
 *     }
 */
#ifndef PGBATON_CLI_KIT_AWAIT_H
#define PGBATON_CLI_KIT_AWAIT_H

#include "cli/ctl.h"

#define AWAIT_FOR_EVER UINT64_MAX

struct await {
    struct ctl *ctl;
    struct tree before;
    const char *scope;
    uint64_t limit_ms;
    uint64_t poll_ms;
    uint64_t since_ms;
    uint64_t tell_ms;
    bool is_interrupted; /* A signal has ended the wait, and not the limit. */
};

/* `ctl` may be NULL if the condition asks no daemon. */
struct await await_begin(struct ctl *ctl, uint64_t limit_ms, uint64_t poll_ms);

/* Sleeps, and frees all that ctl->tree has got since await_begin(). False if the time is over or a
 * signal has come. In that case the last answers stay valid. */
MUST_CHECK bool await_more(struct await *await);

/* There was progress, so the limit counts from now. */
void await_extend(struct await *await);

/* True when it is time to show progress: after 10 s, and then every 30 s. */
bool await_is_late(struct await *await);

/* Prints a line at those times. */
PRINTF(2, 3) void await_tell(struct await *await, const char *format, ...);

#endif
