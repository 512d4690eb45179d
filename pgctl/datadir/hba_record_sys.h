/*
 * pgctl/datadir/hba_record_sys.h - what the daemon remembers about rejects, in raft.data_dir.
 */
#ifndef PGBATON_PGCTL_DATADIR_HBA_RECORD_SYS_H
#define PGBATON_PGCTL_DATADIR_HBA_RECORD_SYS_H

#include "pgctl/datadir/hba_edits_sys.h"

/* The rejects that the file had when this node became the primary, and that were no bans. They were
 * meant for a replica, so they do not spread. See HBA_ALL_LOCAL for the record of a replica. */
#define HBA_RECORD_LOCAL "pg_hba.local"
#define HBA_RECORD_BANS  "pg_hba.bans" /* See hba_own_sys.h. */

/* `*record` is for free(). It is "" if the file is missing or cannot be read. */
MUST_CHECK enum status hba_record_read(
    const struct hba_edit *edit, const char *name, char **record, struct err *err);

/* An empty record removes the file. */
MUST_CHECK enum status hba_record_write(
    const struct hba_edit *edit, const char *name, const char *record, struct err *err);

/* Removes from HBA_RECORD_LOCAL, which has the text `local`, the rejects that have left this whole
 * `file` or have become bans. */
MUST_CHECK enum status hba_record_narrow(
    const struct hba_edit *edit, const char *local, uint32_t major, const char *file,
    struct err *err);

/* Call it at each write of the settings. No start or promotion depends on it, so it only logs a
 * failure. */
void hba_record_note_role(const struct files *files, const struct hba_edit *edit);

#endif
