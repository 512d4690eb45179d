/*
 * pgctl/datadir/hba_own_sys.h - the bans (hba_bans_sys.h) in a pg_hba.conf that is the user's own.
 *
 * The primary's file decides, as on a single server: each of its bans is the cluster's, and a ban
 * that leaves it is lifted. The file of another node changes only if it lacks a ban, or has one
 * that was lifted. A tool that writes the same rejects everywhere therefore meets no change.
 *
 * A record in raft.data_dir lists the bans that the file had at the last write. It tells a lifted
 * ban from a reject that was always local, even if the node was down when the ban was lifted. A
 * configuration without the key manual_rejects lifts nothing, because it may have begun again.
 */
#ifndef PGBATON_PGCTL_DATADIR_HBA_OWN_SYS_H
#define PGBATON_PGCTL_DATADIR_HBA_OWN_SYS_H

#include "pgctl/datadir/hba_edits_sys.h"

/*
 * Brings the file and the record up to date. It leaves a link, a read-only file and a file of
 * another owner alone. No start or promotion depends on it, so a failure only sets `edit->why`.
 * It clears `edit->leads` if the record may be wrong, because a wrong one could lift a ban.
 */
void hba_own_update(const struct files *files, struct hba_edit *edit);

/* Like hba_edits_read(), but it also puts the record into `edit->written`. */
MUST_CHECK enum status hba_own_read(
    const struct files *files, int64_t wall_ms, struct hba_edit *edit, char **text,
    struct err *err);

#endif
