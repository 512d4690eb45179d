/*
 * ha/findings/collect.h - the collectors that read the state of ha/. Pure.
 *
 * Each adds codes and arguments to `found`, and none makes a sentence or judges.
 */
#ifndef PGBATON_HA_FINDINGS_COLLECT_H
#define PGBATON_HA_FINDINGS_COLLECT_H

#include "findings/finding.h"

struct event_store;
struct ha;
struct ha_clients;
struct ha_member_view;
struct ha_status;
struct ha_view;

/* --- What only this node can know. It travels in its status. --- */

/* own.c: what pgctl/ and the daemon have reported, and the collectors below. A status must not have
 * the details. */
void collect_own(const struct ha *ha, bool with_details, struct findings *found);

/* cause.c, clients.c */
void collect_cause(const struct ha *ha, struct findings *found);
void collect_clients(const struct ha *ha, struct findings *found);

/* clients.c: fills what the members compare, and what their decisions need of the `own` findings.
 * `clients` is zero before. */
void collect_for_peers(const struct ha *ha, const struct findings *own, struct ha_clients *clients);

/* subscribers.c: it also notes in `store` which failovers are in doubt. Only with `has_slots` can a
 * failover come into doubt. */
void collect_subscribers(
    const struct ha *ha, struct event_store *store, bool has_slots, struct findings *found);

/* --- What each node sees in the statuses. --- */

/* member.c: all findings of a member, those of its status and of the collectors below included. */
void collect_member(
    const struct ha *ha, const struct ha_member_view *member, struct findings *found);

/* failover.c: what a failover from this primary, or to this replica, would lose. `found` has the
 * other findings of the member. */
void collect_failover(
    const struct ha *ha, const struct ha_member_view *member, struct findings *found);

/* peers.c: the ports that the other nodes find closed, and what collect_alike() finds. */
void collect_peers(
    const struct ha *ha, const struct ha_member_view *member, struct findings *found);

/* True if this member is known to keep clients out once it is the primary. It reads no list, so
 * neither a full one nor accept_findings changes the choice of a primary. */
bool peers_find_flawed(const struct ha *ha, uint64_t node, const struct ha_status *status);
/* True if its PostgreSQL runs, and no other node can connect to it. */
bool peers_find_closed(const struct ha *ha, uint64_t node, const struct ha_status *status);

/* config_drift.c: how this member differs from the primary, or the primary from the candidates. */
void collect_alike(
    const struct ha *ha, const struct ha_member_view *member, struct findings *found);

enum drift_rank {
    DRIFT_SAME,
    DRIFT_DIFFERS,   /* Among equal candidates it comes last. */
    DRIFT_KEEPS_OUT, /* As the primary it would keep clients out. */
};

/* The worst difference from the last primary. It reads no list of findings either. */
enum drift_rank drift_rank(const struct ha *ha, const struct ha_status *status);

/* cluster.c: why no node is primary, or that another cluster may have one too. */
void collect_cluster(const struct ha *ha, uint64_t now_ms, struct findings *found);

/* setup.c: the notes about the layout of the cluster. */
void collect_setup(const struct ha *ha, const struct ha_view *view, struct findings *found);

#endif
