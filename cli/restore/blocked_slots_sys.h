/*
 * cli/restore/blocked_slots_sys.h - blocks the names of the logical slots in the data that come in.
 *
 * A restore blocks each name. An undo gives a slot back if the block of the restore is still there,
 * because its consumer has then read nothing from the restored data. Otherwise it blocks the name.
 */
#ifndef PGBATON_CLI_RESTORE_BLOCKED_SLOTS_SYS_H
#define PGBATON_CLI_RESTORE_BLOCKED_SLOTS_SYS_H

#include "cli/restore/restore.h"

/* Both servers must be stopped, so that no slot is missed and no consumer is early. It runs as the
 * owner of the data, prints the names, and may be repeated. */
MUST_CHECK enum status blocked_slots_write(const struct restore *restore, struct err *err);

#endif
