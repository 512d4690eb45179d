/*
 * ha/report/obstacles.h - what this node alone can know of the way of its clients. Pure.
 *
 * It travels in the status. verdict.h judges the statuses of all members together.
 */
#ifndef PGBATON_HA_REPORT_OBSTACLES_H
#define PGBATON_HA_REPORT_OBSTACLES_H

#include "ha/state/message.h"

struct ha;

/* The trouble of a status has the same words, because older versions read only that. */
#define OBSTACLES_READ_ONLY                                                        \
    "clients cannot write while this node is the primary: run ALTER SYSTEM RESET " \
    "default_transaction_read_only there, and reload"

/* `clients` is zero before. */
void obstacles_tell(const struct ha *ha, struct ha_clients *clients);

#endif
