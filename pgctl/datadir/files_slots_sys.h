/*
 * pgctl/datadir/files_slots_sys.h - the replication slots in the files of a stopped server.
 */
#ifndef PGBATON_PGCTL_FILES_SLOTS_SYS_H
#define PGBATON_PGCTL_FILES_SLOTS_SYS_H

#include "base/name.h"
#include "pgctl/datadir/files_sys.h"
#include "pgctl/slot_care.h"

/* In the directory of a copy: its original has the flag `failover`, and the copy lacks it. */
#define FILES_FAILOVER_NAME PRODUCT_NAME ".failover"

/*
 * Makes the physical slot of this name a logical one, which is not ready. It does nothing if there
 * is no such slot. A state of size 0 removes the slot instead. No server may run.
 */
MUST_CHECK enum status files_copy_slot(
    const struct files *files, const char *slot, const struct slot_state *state, struct err *err);

/*
 * A slot that PostgreSQL has copied from another server stays marked so after a promotion. On a
 * standby PostgreSQL then drops it if the upstream lacks it. This takes that mark from all slots.
 * No server may run.
 */
MUST_CHECK enum status files_own_slots(const struct files *files, struct err *err);

/* Notes whether the slot can be used. It does nothing if there is no such slot. */
MUST_CHECK enum status files_mark_slot(
    const struct files *files, const char *slot, bool is_ready, struct err *err);
bool files_is_slot_unready(const struct files *files, const char *slot);

/* Writes the word of a slot, or removes it for "". The same for FILES_FAILOVER_NAME. It does
 * nothing if there is no such slot. */
MUST_CHECK enum status files_note_slot(
    const struct files *files, const char *slot, const char *word, bool lacks_failover,
    struct err *err);

/*
 * A claim is a copy of the slot's file beside the slot's directory, where PostgreSQL ignores it. It
 * keeps the name while a copy replaces the physical slot.
 *
 * Settling removes all claims, and marks their slots as not ready. If no server runs, it first
 * puts the physical slots back.
 */
MUST_CHECK enum status files_claim_slot(
    const struct files *files, const char *slot, struct err *err);
MUST_CHECK enum status files_release_slot(
    const struct files *files, const char *slot, struct err *err);
MUST_CHECK enum status files_settle_claims(
    const struct files *files, bool is_stopped, struct err *err);

/* Calls `visit` for each slot that the next start of the server will have. The status is INVALID if
 * the file of a slot is damaged. */
typedef void files_slot_visit(
    void *context, const char *name, const struct slot_summary *slot, enum slot_care care);
MUST_CHECK enum status files_each_slot(
    const struct files *files, files_slot_visit *visit, void *context, struct err *err);

#endif
