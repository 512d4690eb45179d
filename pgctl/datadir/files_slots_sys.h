/*
 * pgctl/datadir/files_slots_sys.h - the replication slots in the files of a stopped server.
 */
#ifndef PGBATON_PGCTL_FILES_SLOTS_SYS_H
#define PGBATON_PGCTL_FILES_SLOTS_SYS_H

#include "pgctl/datadir/files_sys.h"

/* Calls `visit` for each slot that the next start of the server will have. The status is INVALID if
 * the file of a slot is damaged. */
typedef void files_slot_visit(void *context, const char *name, const struct slot_summary *slot);
MUST_CHECK enum status files_each_slot(
    const struct files *files, files_slot_visit *visit, void *context, struct err *err);

#endif
