/*
 * cli/check/check.h - what `pgbatonctl check` has found: one line for each thing that it looked at.
 * Pure.
 *
 * A line that is not ok ends with what helps: a command or a setting.
 */
#ifndef PGBATON_CLI_CHECK_H
#define PGBATON_CLI_CHECK_H

#include <stdbool.h>

#include "base/text.h"
#include "cli/output/rows.h"
#include "conf/tree.h"

/* The numbers are the exit statuses, as programs for monitoring know them. */
enum check_state {
    CHECK_OK,
    CHECK_WARNING, /* It works, but it will not for ever, or not after a failover. */
    CHECK_WRONG,
};

struct check {
    struct tree *tree;
    struct node *rows; /* A map for each line: State, Check, Member, Text, Help. */
    unsigned counts[CHECK_WRONG + 1];
    bool has_colours;  /* check_print() colours the states. */
    bool in_container; /* The daemons are the first processes of containers, so systemd and apt are
                        * of no help. */
};

void check_init(struct check *check, struct tree *tree);

/* Adds a line. `subject` is one word or two, and `member` is "" for what concerns all. */
PRINTF(5, 6)
void check_add(
    struct check *check, enum check_state state, const char *subject, const char *member,
    const char *format, ...);

/* What helps, for the line that was added last. */
PRINTF(2, 3) void check_help(struct check *check, const char *format, ...);

/* The worst state of all lines. */
enum check_state check_worst(const struct check *check);

/* Adds a line that counts the states, and then the lines for people. With `is_short` those that are
 * ok are left out. */
void check_print(const struct check *check, bool is_short, struct text *out);

/* The columns for the other forms of output. */
void check_layout(struct rows_layout *layout);

#endif
