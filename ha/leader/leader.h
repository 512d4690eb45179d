/*
 * ha/leader/leader.h - what the Raft leader proposes. Only ha/ and its tests use it.
 */
#ifndef PGBATON_HA_LEADER_LEADER_H
#define PGBATON_HA_LEADER_LEADER_H

#include "ha/ha_impl.h"

/* leader.c: how the Raft leader changes the primary, and what the three phases of this share. */
void leader_tick(struct ha *ha);
void leader_revoke(struct ha *ha, const char *reason);
/* Rule 41: a revocation which also says that the primary is gone, and where its WAL ends. */
void leader_record_shutdown(struct ha *ha, struct pg_position end);
/* Says for people why no node is granted. "" means that one is, or will be at once. */
void leader_say_no_grant(struct ha *ha, const char *reason);
/* True if the grantee has stopped because somebody asked for it. It waits for the next grant, which
 * may go to itself. */
bool leader_stopped_as_planned(const struct ha *ha);
/* True if another grant may build upon the end of the newest grantee: that one served, or was
 * fenced (rule 11). */
bool leader_may_hand_over(const struct ha *ha);
/* True if the old primary should not be started again where it is, and another node lacks no more
 * than may be lost. Either it could not serve, or its recovery would take longer than allowed: we
 * know beforehand how much WAL it must replay. */
bool leader_hopeless_in_place(const struct ha *ha, const struct ha_stopped *stopped);

/* The three phases: before the first epoch, while the grant is revoked, and while a node has it. */
void first_epoch_tick(struct ha *ha);
/* True if all members have reported on their data directories, or a majority has and the others
 * were given enough time to start. */
bool first_epoch_all_have_spoken(struct ha *ha);
/* The voter whose copy of the last configuration is the newest; 0: no voter has one. */
uint64_t kept_config_find_holder(const struct ha *ha);
/* True while that may still change, or if the newest copy is damaged. */
bool kept_config_is_awaited(struct ha *ha);
/* For the first grant: the member that was primary before this cluster; 0: it is none of those that
 * have pledged. */
uint64_t first_epoch_find_primary(const struct ha *ha);
/* True if a node that was not heard yet may have been the primary. `reason` says what helps. */
bool first_epoch_misses_primary(const struct ha *ha, char *reason, size_t size);
void next_primary_tick(struct ha *ha);
void watch_primary_tick(struct ha *ha);

/* upkeep.c: the members, the first configuration, ttl, and which node should lead Raft. */
void upkeep_tick(struct ha *ha);

/* Rules 15 and 25: true if this node is the serving primary, and the newest membership has given
 * its lease. */
bool upkeep_serves(const struct ha *ha);

/* admission.c */
/* For the leader: true if another member has the name or an address of this node. Then it tells the
 * node. */
MUST_CHECK bool admission_refuses(
    struct ha *ha, uint64_t node, const uint64_t claims[CLUSTER_CLAIMS]);
/* The same if it is new, and is heard with a version older than the previous release. */
MUST_CHECK bool admission_is_too_old(struct ha *ha, uint64_t node);
void admission_refused(struct ha *ha, const struct ha_message *message);

#endif
