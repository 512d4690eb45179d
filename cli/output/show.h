/*
 * cli/output/show.h - prints rows in the form that the user chose.
 */
#ifndef PGBATON_CLI_SHOW_H
#define PGBATON_CLI_SHOW_H

#include "cli/ctl.h"
#include "cli/output/rows.h"
#include "cli/output/watch.h"

/* Sets the form that the user named. False, with an error, if there is none of this name. */
MUST_CHECK bool show_form(const char *name, enum rows_form *form);

/* Sets how often the command repeats itself. False, with an error, if the user typed no seconds. */
MUST_CHECK bool show_watch(struct watch *watch);

/* Prints the members with header and footer. Returns an exit status. */
MUST_CHECK int show_list(
    struct ctl *ctl, const struct node *cluster, enum rows_form form, bool extended);

/* The same for all commands but `list`. It leaves out the lines about finished backups. */
MUST_CHECK int show_members(
    struct ctl *ctl, const struct node *cluster, enum rows_form form, bool extended);

/* Prints a list of rows, in any form but ROWS_TOPOLOGY. Returns an exit status. */
MUST_CHECK int show_rows(
    struct ctl *ctl, struct node *rows, const struct rows_layout *layout, enum rows_form form);

/* Prints the history. Returns an exit status. */
MUST_CHECK int show_history_table(struct ctl *ctl, const struct node *history, enum rows_form form);
/* The same with every grant of GET /state. */
MUST_CHECK int show_grants_table(struct ctl *ctl, const struct node *state, enum rows_form form);

/* Prints a list of maps as JSON or YAML. Returns an exit status. */
MUST_CHECK int show_data(struct ctl *ctl, struct node *rows, enum rows_form form);

#endif
