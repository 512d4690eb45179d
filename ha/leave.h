/*
 * ha/leave.h - daemons that are stopped in order do not take the majority with them (decision
 * "voters that leave").
 *
 * A node whose PostgreSQL has stopped asks for its release, and ends when the serving primary has
 * given it. If the voters that stay are no majority, the primary first makes learners of those that
 * are absent, and then of the node that asks. upkeep.c returns the votes.
 */
#ifndef PGBATON_HA_LEAVE_H
#define PGBATON_HA_LEAVE_H

#include "base/text.h"
#include "ha/state/message.h"

struct ha;

/* This node, when nothing but its release keeps it; see member/leave.c. */
struct ha_leave {
    uint64_t asked_ms; /* Since when it asks; 0: it does not. */
    bool is_released;
};

/* What the primary remembers; see leader/release.c. */
struct ha_release {
    struct ha_released {
        uint64_t node;     /* 0: a free place. */
        uint64_t start_id; /* Of the daemon that may end. */
        uint64_t told_ms;
    } released[CLUSTER_MEMBERS_MAX];
    uint64_t demoted;    /* The node whose vote Raft was last asked to take, ... */
    uint64_t demoted_ms; /* ... and when. */
};

/* member/leave.c */
/* Stops PostgreSQL before the daemon ends. A primary has handed over before, see grantee.c. */
void leave_plan(struct ha *ha);
void leave_take_release(struct ha *ha, const struct ha_message *message);

/* leader/release.c */
/* True if a member waits for its release. */
bool release_is_awaited(const struct ha *ha);
/* For the leader, while the membership is decided. `may_change`: rules 15, 23 and 25 allow a change
 * of it now. */
void release_tick(struct ha *ha, bool may_change);

/* report/alone.c */
/* The only voter, if that is another node and this one does not hear it; 0: there is none. */
uint64_t alone_find_awaited(const struct ha *ha);
/* True if the cluster waits for its only voter, even if only another node knows that. */
bool alone_is_awaited(const struct ha *ha);
/* If the cluster waits for its only voter, adds that and what helps, and returns true. */
bool alone_explain_wait(const struct ha *ha, struct text *out);
/* Whether this primary is the only voter, and no other member runs. */
bool alone_has_only(const struct ha *ha, uint64_t primary);
/* Adds a sentence if it is so. */
void alone_explain_primary(const struct ha *ha, uint64_t primary, struct text *out);

#endif
