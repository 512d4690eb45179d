/*
 * ha/request.h - checks a request for a switchover or failover before the leader proposes it.
 */
#ifndef PGBATON_HA_REQUEST_H
#define PGBATON_HA_REQUEST_H

#include <stddef.h>
#include <stdint.h>

#include "ha/state/cluster.h"

struct ha;

/*
 * Returns 0 if the request can be tried. Otherwise it returns the HTTP code and writes the reason
 * into `text`. `from_name`, `to_name` and `site` may be NULL or empty, and `to_name` goes before
 * `site`. It fills `request`, except for the id. The same rules decide later, when the request is
 * carried out, whether a node may take over (choose.h).
 */
uint32_t ha_check_request(
    const struct ha *ha, enum cluster_request_kind kind, const char *from_name, const char *to_name,
    const char *site, uint64_t scheduled_wall_ms, uint64_t now_wall_ms,
    struct cluster_request *request, char *text, size_t text_size);

/*
 * For a user's request that ha_check_request() has accepted, and with the same results. It refuses
 * a switchover to a node that lacks a backup repository, or, unless `any_order`, that sorts text
 * differently than the primary. If the request leaves the choice to the cluster, and only some
 * candidates are such nodes, it gets the best of the others. A failover is never refused.
 */
uint32_t ha_check_successor(
    const struct ha *ha, struct cluster_request *request, bool any_order, char *text,
    size_t text_size);

#endif
