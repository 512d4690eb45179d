/*
 * api/show.h - the facts from which the views of a node are made, and what the views share.
 *
 * Pure.
 */
#ifndef PGBATON_API_SHOW_H
#define PGBATON_API_SHOW_H

#include "api/api.h"

/*
 * The version of Patroni whose answers these are. Monitoring looks at it: from 3.0.4 on it expects
 * replicas to be "streaming", and before that "running".
 */
#define SHOW_PATRONI_VERSION "4.1.4"

struct show {
    const struct ha_view *view;
    const struct ha_health *health;
    const struct api_raft *raft;
    const char *scope;
    const char *name;
    bool failsafe_mode;             /* Of the cluster-wide settings. */
    uint64_t max_timelines_history; /* The same; 0: all. */
    uint64_t wall_ms;
};

/* This node among the members, or NULL while the cluster does not know it. */
const struct ha_member_view *show_self(const struct show *show);

/* The member with this name, or NULL. */
const struct ha_member_view *show_find(const struct show *show, const char *name);

/* A member's name, "" if there is no such member. */
const char *show_name(const struct show *show, uint64_t node);

/* True if PostgreSQL answers the status query, so that its facts are new. */
bool show_is_live(const struct show *show);

/* The state of this node, even if the cluster does not know the node yet. */
enum ha_member_state show_state(const struct show *show);

/* True if PostgreSQL runs but does not answer the status query: its state is "unknown". */
bool show_is_silent(const struct show *show);

/* "primary", "replica" and so on, as PostgreSQL says. If it does not answer: the last known role.
 */
const char *show_role(const struct show *show);

/* When the rest of the cluster was last heard of, in seconds since 1970. */
uint64_t show_last_seen_s(const struct show *show);

/* How many bytes `lsn` is behind the newest known position of the primary; 0 if it is ahead. */
uint64_t show_lag(const struct show *show, uint64_t lsn);

#define SHOW_RINGS_MAX 4

/* Fills in the names of the guard's rings and returns their number. `rings` has the bits of
 * pgctl/guard_proto.h. */
uint32_t show_rings(uint32_t rings, const char *names[SHOW_RINGS_MAX]);

/* What the leader knows of the backups, or else the member that knows the newest one. */
const struct pg_backups *show_backups(const struct show *show);

/* The member on which `backup test` has passed last; NULL if it has on none. */
const struct ha_member_view *show_last_tester(const struct show *show);

#endif
