/*
 * ha/wal_loss.h - a primary that has lost WAL outside the protocol, and the nodes that still have
 * that WAL. Pure. wal_loss.c explains the rule.
 */
#ifndef PGBATON_HA_WAL_LOSS_H
#define PGBATON_HA_WAL_LOSS_H

#include "ha/ha_impl.h"

/* The primary checks each start of its server, and the other nodes record a loss that it reports.
 */
void wal_loss_tick(struct ha *ha);

/* True while this node is a paused primary whose next or newest start has not been checked. */
bool wal_loss_is_unchecked(const struct ha *ha);

/* True if a loss lies between the data of two nodes. `primary` is NULL if its status is unknown. */
bool wal_loss_divides(const struct ha_status *node, const struct ha_status *primary);

/* The same for a node and the last primary that served. */
bool wal_loss_divides_from_served(const struct ha *ha, const struct ha_status *node);

/* True if a loss lies between this node and the primary. Only `reinit` replaces its data then. */
bool wal_loss_holds(const struct ha *ha);

/* True if this node must not receive WAL now: it is held, or its primary is unchecked. */
bool wal_loss_bars_stream(const struct ha *ha);

/* True if an operator has named a node in a failover, and a loss divides it from the primary. */
bool wal_loss_is_overruled(const struct ha *ha);

/* Of the members that have WAL which the primary has lost, the best one for a failover; 0: none. */
uint64_t wal_loss_find_keeper(const struct ha *ha);

#endif
