/*
 * base/journal_sys.h - finds out whether systemd's journal reads standard error.
 */
#ifndef PGBATON_BASE_JOURNAL_SYS_H
#define PGBATON_BASE_JOURNAL_SYS_H

#include <stdbool.h>

/* The variable JOURNAL_STREAM names the journal's stream. A process may have inherited the variable
 * and not the stream, so the two are compared. */
bool journal_reads_stderr(void);

#endif
