/*
 * cli/output/bar.h - the text of a progress bar, with the time that is left. Pure.
 *
 * The speed is that of the last half minute or more, so the estimate follows a line that becomes
 * slower, and does not jump with each report.
 */
#ifndef PGBATON_CLI_BAR_H
#define PGBATON_CLI_BAR_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/text.h"

struct bar_point {
    uint64_t at_ms;
    uint64_t done_bytes;
};

/* A bar begins with all zeros. */
struct bar {
    bool has_begun;
    uint64_t total_bytes;
    struct bar_point older; /* The speed is measured from here ... */
    struct bar_point newer; /* ... and later from here. */
    struct bar_point now;
};

/* Finds "1024/4096 kB" in a line of pg_basebackup or pg_rewind. False if the line has none. */
MUST_CHECK bool bar_parse(const char *line, uint64_t *done_bytes, uint64_t *total_bytes);

/* Notes how far the work is. If it is less far than before, the work has begun again. */
void bar_note(struct bar *bar, uint64_t now_ms, uint64_t done_bytes, uint64_t total_bytes);

/* Adds "[#####---------------]  25%  1.0 of 4.0 GB, 2 min 10 s left". The time is left out while
 * the speed is not known. */
void bar_print(const struct bar *bar, struct text *out);

#endif
