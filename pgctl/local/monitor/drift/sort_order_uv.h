/*
 * pgctl/local/monitor/drift/sort_order_uv.h - whether this node sorts text as the indexes expect.
 * The primary also keeps the record, which pgctl/sql/sort_order.h describes.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_DRIFT_SORT_ORDER_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_DRIFT_SORT_ORDER_UV_H

#include "pgctl/local/local_impl_uv.h"

void sort_order_watch(struct local *local);
/* The finding stays until the next server has been compared. */
void sort_order_forget(struct local *local);

#endif
