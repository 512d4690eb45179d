/*
 * base/time.h - points in time and spans, in milliseconds. It reads no clock.
 *
 * A point in time is CLOCK_BOOTTIME in milliseconds, unless its name says something else: `wall_ms`
 * counts from 1970, UTC.
 */
#ifndef PGBATON_BASE_TIME_H
#define PGBATON_BASE_TIME_H

#include <stdbool.h>
#include <stdint.h>

#define TIME_NEVER UINT64_MAX

/* a + span, but never more than TIME_NEVER. */
static inline uint64_t time_add(uint64_t a_ms, uint64_t span_ms)
{
    return a_ms > TIME_NEVER - span_ms ? TIME_NEVER : a_ms + span_ms;
}

/* a - b, or 0 when b is the later one. */
static inline uint64_t time_since(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms > b_ms ? a_ms - b_ms : 0;
}

/* Keeps in `since_ms` since when a condition holds; 0: it does not. */
static inline void time_watch(uint64_t *since_ms, bool holds, uint64_t now_ms)
{
    if (!holds || *since_ms == 0) {
        *since_ms = holds ? now_ms : 0;
    }
}

/* True if the condition that time_watch() was told has held for `span_ms`. */
static inline bool time_has_lasted(uint64_t since_ms, uint64_t span_ms, uint64_t now_ms)
{
    return since_ms != 0 && time_since(now_ms, since_ms) >= span_ms;
}

/* How long to wait after the `count`-th failure in a row: `first_ms` after the first one, and then
 * twice as long each time, but at most `most_ms`. It is 0 as long as there was none. */
static inline uint64_t time_pause(uint64_t first_ms, uint64_t count, uint64_t most_ms)
{
    uint64_t pause_ms = count == 0 ? 0 : first_ms;

    for (uint64_t i = 1; i < count && pause_ms < most_ms; i++) {
        pause_ms *= 2;
    }
    return pause_ms > most_ms ? most_ms : pause_ms;
}

/*
 * We assume that the clocks of two nodes drift apart by at most 1 %. Suppose that something must
 * end on one node before something else begins on another node. Then the first node shortens its
 * span, and the other node lengthens its wait.
 */
#define TIME_DRIFT_PERCENT 1

/* The longest span that has surely ended here before `span_ms` ends by any other clock. It is
 * rounded down. */
static inline uint64_t time_shorten(uint64_t span_ms)
{
    return span_ms * (100 - TIME_DRIFT_PERCENT) / 100;
}

/* The shortest span that surely covers `span_ms` by any other clock. It is rounded up. */
static inline uint64_t time_lengthen(uint64_t span_ms)
{
    return (span_ms * (100 + TIME_DRIFT_PERCENT) + 99) / 100;
}

#endif
