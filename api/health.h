/*
 * api/health.h - health checks: is this node what a load balancer looks for?
 *
 * Pure. The path is searched for known words in a fixed order, so "/standby-leader", "/primary" and
 * "/my-primary-check" all work. Arguments add conditions. /primary and the paths that mean the same
 * need the lease, and a PostgreSQL that is up and writable under it.
 *
 * A replica is not healthy if the primary writes and the replica has received nothing from it for a
 * while, or if it may have wrong rows. While there is no primary, replicas stay healthy unless they
 * are isolated.
 */
#ifndef PGBATON_API_HEALTH_H
#define PGBATON_API_HEALTH_H

#include <stdbool.h>
#include <stdint.h>

#include "conf/tree.h"
#include "ha/report/view.h"

#define HEALTH_TAGS_MAX 32

enum health_kind {
    HEALTH_NOTHING, /* The path has no known word; the answer is 503. */
    HEALTH_STANDBY_LEADER,
    HEALTH_LEADER,
    HEALTH_PRIMARY,
    HEALTH_REPLICA,
    HEALTH_READ_ONLY,
    HEALTH_RUNNING,
    HEALTH_SYNC,
    HEALTH_QUORUM,
    HEALTH_ASYNC,
    HEALTH_READ_ONLY_SYNC,
    HEALTH_READ_ONLY_QUORUM,
};

struct health_argument {
    const char *name;
    const char *value;
};

struct health_query {
    enum health_kind kind;
    bool has_lag;
    uint64_t lag_bytes;            /* UINT64_MAX: any lag, even if the argument is no number. */
    const char *replication_state; /* NULL: any. Borrowed, as all texts here. */
    bool mode_write;
    bool new_sessions;   /* The caller asks where to send new sessions, and ends no open ones. */
    bool holds_crowd;    /* The caller holds more than HA_FEW_LOGINS back. */
    bool allow_isolated; /* The caller takes data of unknown age. */
    bool too_many_tags;  /* There are more tags than HEALTH_TAGS_MAX; the answer is 503. */
    uint32_t tag_count;
    struct health_argument tags[HEALTH_TAGS_MAX]; /* Names without "tag_". */
};

void health_query_init(struct health_query *query, const char *path);
void health_query_add(struct health_query *query, const char *name, const char *value);

/* Returns 200 or 503. `tags` is the node's map of tags, or NULL if it has none. */
uint32_t health_check(
    const struct health_query *query, const struct ha_health *health, const struct node *tags);

/* /readiness is 200 on the lease holder, and on a standby that streams and is not too far behind.
 */
uint32_t health_readiness(const struct health_query *query, const struct ha_health *health);

#endif
