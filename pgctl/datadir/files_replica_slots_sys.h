/*
 * pgctl/datadir/files_replica_slots_sys.h - the note of the logical slots that users have created
 * on this replica, and of the names that are blocked for such slots.
 *
 * The note is in raft.data_dir, and names the data directory that has the slots. A clone, a rewind,
 * a restore and a major upgrade each give the directory a new identity. Then each name of the note
 * that has no slot is blocked. So it does not matter what has removed the slots, or whether the
 * daemon has died meanwhile.
 */
#ifndef PGBATON_PGCTL_DATADIR_FILES_REPLICA_SLOTS_SYS_H
#define PGBATON_PGCTL_DATADIR_FILES_REPLICA_SLOTS_SYS_H

#include "pgctl/datadir/files_sys.h"
#include "pgctl/format/slot_names.h"

/*
 * Brings the note up to date, unless the data directory is not valid. `copies` are names that the
 * settings have. If a name still has to be blocked, the note stays, and `missing` becomes that
 * name. Then create a physical slot for it, and call this again. Otherwise `missing` becomes "".
 */
MUST_CHECK enum status files_note_replica_slots(
    const struct files *files, bool is_standby, const struct slot_names *copies,
    char missing[PG_NAME_SIZE], struct err *err);

/*
 * Blocks the names before a start, unless the major version has changed. If a primary is demoted,
 * this marks its logical slots, which would otherwise look like a user's. No server may run.
 */
MUST_CHECK enum status files_block_replica_slots(
    const struct files *files, bool is_demoted, struct err *err);

#endif
