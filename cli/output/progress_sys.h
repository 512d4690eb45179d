/*
 * cli/output/progress_sys.h - one line on the terminal that shows how far long work is.
 *
 * The line is on standard error, and each call draws it anew. If standard error is no terminal,
 * nothing is written, so logs and scripts see no difference.
 */
#ifndef PGBATON_CLI_PROGRESS_SYS_H
#define PGBATON_CLI_PROGRESS_SYS_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/output/bar.h"

/* It begins with all zeros. */
struct progress {
    struct bar bar;
    bool is_drawn;
};

/* True if standard error is a terminal, so that somebody sees the line. */
bool progress_is_seen(void);

/* Shows the field "progress" of a member, or another line of a program. A line with sizes, as
 * pg_basebackup and pg_rewind write it, becomes a bar. Any other line is shown as it is. */
void progress_show_line(struct progress *progress, const char *label, const char *line);

/* Removes the line. Call this before you print anything else, and when the work has ended. */
void progress_clear(struct progress *progress);

#endif
