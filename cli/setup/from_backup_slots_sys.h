/*
 * cli/setup/from_backup_slots_sys.h - `setup --from-backup --lost` blocks the names of the old
 * cluster's logical slots.
 *
 * The names are those that the old primary has recorded in the catalog, and those of the setting
 * `slots`. Both functions run as the owner of the data.
 */
#ifndef PGBATON_CLI_SETUP_FROM_BACKUP_SLOTS_SYS_H
#define PGBATON_CLI_SETUP_FROM_BACKUP_SLOTS_SYS_H

#include "cli/ctl.h"
#include "cli/pitr/recovery_sys.h"
#include "pgctl/format/slot_names.h"
#include "pgctl/format/slot_state.h"

struct lost_slots {
    struct slot_names names;
    struct slot_layout layout;
    bool may_have_others; /* The server allows logical slots, and has no record of any. */
};

/* While the recovery's server runs. */
MUST_CHECK enum status lost_slots_ask(
    const struct recovery *recovery, struct lost_slots *slots, struct err *err);

/* After import_take(). It raises max_replication_slots if the members' slots would not fit. */
MUST_CHECK enum status lost_slots_block(
    struct ctl *ctl, const struct recovery *recovery, struct lost_slots *slots, struct err *err);

#endif
