/*
 * cli/output/diff.h - the unified difference of two texts, line by line. Pure.
 *
 * The difference is the smallest possible one if the part that differs has at most DIFF_LINES_MAX
 * lines on each side. If it has more, the whole part is shown as replaced. That is longer to read,
 * but it is also correct.
 */
#ifndef PGBATON_CLI_DIFF_H
#define PGBATON_CLI_DIFF_H

#include <stdint.h>

#include "base/text.h"

#define DIFF_LINES_MAX 512
#define DIFF_CONTEXT   3

/* Working memory. The caller provides it, because it is too large for the stack. */
struct diff {
    const char *old_lines[DIFF_LINES_MAX];
    const char *new_lines[DIFF_LINES_MAX];
    uint16_t common[DIFF_LINES_MAX + 1][DIFF_LINES_MAX + 1];
};

/*
 * Adds the difference to `out`, with two lines above it that look like file names. If the texts are
 * equal, it adds nothing.
 */
void diff_unified(struct diff *diff, const char *old_text, const char *new_text, struct text *out);

#endif
