/*
 * cli/support/user_data.h - leaves users' statements and rows out of PostgreSQL's log. Pure.
 *
 * A line of that log is known by its label, such as "ERROR:  ", so the lines of other programs may
 * be mixed in. What is not known to be harmless becomes stars. So does a translated label's text.
 */
#ifndef PGBATON_CLI_SUPPORT_USER_DATA_H
#define PGBATON_CLI_SUPPORT_USER_DATA_H

#include "base/text.h"

/* Adds `log` to `out`. If `is_journal`, its lines begin with the words of journalctl. */
void user_data_leave_out(const char *log, bool is_journal, struct text *out);

#endif
