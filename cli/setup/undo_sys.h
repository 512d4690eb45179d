/*
 * cli/setup/undo_sys.h - takes back what setup, join or adopt has done on this machine.
 */
#ifndef PGBATON_CLI_UNDO_SYS_H
#define PGBATON_CLI_UNDO_SYS_H

#include "cli/ctl.h"

enum undo_consent {
    UNDO_ASKS,
    UNDO_FORCED,
    UNDO_AGREED, /* The caller has named the backups, and has asked. */
};

/* Says where the backups of the node with the settings `root` stay, if it has any. */
void undo_name_backups(struct ctl *ctl, const struct node *root);

/*
 * Says what it would do, asks if it must, stops the daemon, and moves its settings, its store
 * and its data aside. It deletes nothing, and leaves the data of a PostgreSQL that no daemon of
 * ours has run. Returns an exit status.
 */
int undo_setup(struct ctl *ctl, enum undo_consent consent);

#endif
