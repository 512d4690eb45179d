/*
 * cli/pitr/consumers_sys.h - logical replication into and out of restored data.
 *
 * Restored data have no slots, and their subscriptions are behind the slots of their publishers. A
 * consumer would create a new slot, and a subscription would continue. Both would skip changes. So
 * the names of the slots are blocked, and the subscriptions are disabled.
 */
#ifndef PGBATON_CLI_PITR_CONSUMERS_SYS_H
#define PGBATON_CLI_PITR_CONSUMERS_SYS_H

#include "cli/pitr/recovery_sys.h"
#include "conf/tree.h"
#include "pgctl/format/slot_names.h"

/* Disables the subscriptions of the recovery's server, detaches them from their slots, and prints
 * each. `slots` is the text of an SQL array that selects them by their slots; "": all. */
MUST_CHECK enum status consumers_disable_subscriptions(
    const struct recovery *recovery, const char *database, const char *slots, struct err *err);

/* Reads the copy of the dynamic configuration in a data directory. */
MUST_CHECK enum status consumers_read_config(
    struct tree *tree, const char *data_dir, struct node **config, struct err *err);

/* Adds the logical slots of its setting `slots`. */
void consumers_add_configured(
    struct tree *tree, const struct node *config, struct slot_names *names);

/* Prints the names, if there are any, and how their consumers can continue. */
void consumers_tell_blocked(const struct slot_names *names);

#endif
