/*
 * ha/rules/lease.h - lease rounds: the voter's conditions and the holder's count.
 *
 * Pure. The grantee sends rounds directly to every member, and not through the log. So the primary
 * serves while a majority of the voters answers. It does not matter which node leads Raft or what
 * the disks of the log do.
 *
 * A lease is counted from the *send* time of its newest completed round. A voter that has answered
 * one node waits for `ttl` before it answers another node in a newer epoch. Each majority that
 * answers epoch e+1 has a voter in common with each majority that answered e. So two leases never
 * overlap. A span at whose end something must stop is shortened, and a wait is lengthened
 * (base/time.h).
 */
#ifndef PGBATON_HA_LEASE_H
#define PGBATON_HA_LEASE_H

#include <stdbool.h>
#include <stdint.h>

#include "ha/state/cluster.h"
#include "ha/state/message.h"

/* What the voter remembers of its own answers. This is lost with the process. For that reason a
 * voter waits after a start. */
struct lease_voter {
    uint64_t start_ms;           /* When this daemon started or became a member. */
    uint64_t forgotten_until_ms; /* For answers that found no place in the list; 0: none. */
    uint32_t count;
    struct lease_answer {
        uint64_t node;
        uint64_t epoch;    /* The newest epoch in which this node was answered. */
        uint64_t until_ms; /* At this time every lease from these answers has ended. */
    } answers[CLUSTER_MEMBERS_MAX];
};

/* What the log of this node says about a round. rounds.c fills it. */
struct lease_log {
    uint64_t epoch;        /* The highest in the log, even if it is not committed or durable. */
    bool holds_grant;      /* The entry that grants the epoch of the round is on disk. */
    bool holds_serving;    /* SERVING of this epoch is on disk too. */
    bool goes_on;          /* Every older lease that may still run is one of the same node. */
    bool is_at_once;       /* This grant is fenced or proven, so nobody waits for an older lease. */
    uint64_t ttl_max_ms;   /* The longest ttl that the log names. */
    bool position_checked; /* The log was compared with a majority since the start. */
};

enum lease_verdict {
    LEASE_ANSWER,
    LEASE_REFUSE_NOT_CHECKED, /* This log was not yet compared with the others. */
    LEASE_REFUSE_NEWER_EPOCH, /* The log has an entry of a higher epoch. */
    LEASE_REFUSE_NO_GRANT,    /* The log does not have exactly this grant. */
    LEASE_REFUSE_TTL,         /* The ttl is longer than the log names. */
    LEASE_REFUSE_WAIT,        /* An older lease of another node may still run. */
};

void lease_voter_init(struct lease_voter *voter, uint64_t now_ms);

/* Judges a round of `epoch` from `node`. If the verdict is LEASE_ANSWER, the voter remembers the
 * answer as given. */
enum lease_verdict lease_voter_judge(
    struct lease_voter *voter, const struct lease_log *log, uint64_t node, uint64_t epoch,
    uint64_t ttl_ms, uint64_t now_ms);

/* The time at which condition (iii) will be met for `node` in `epoch`; 0 if it is met already.
 * `knows_older`: the log shows that no older lease of another node runs. It does not consider
 * whether the grant is fenced or proven. */
uint64_t lease_voter_wait_until(
    const struct lease_voter *voter, uint64_t node, uint64_t epoch, bool knows_older,
    uint64_t ttl_max_ms);

/* True if condition (iii) or rule 4 keeps the voter from answering `node` in `epoch` now. */
bool lease_must_wait(
    const struct lease_voter *voter, const struct lease_log *log, uint64_t node, uint64_t epoch,
    uint64_t now_ms);

const char *lease_verdict_name(enum lease_verdict verdict);

#define LEASE_ROUNDS_MAX \
    64 /* Rounds that wait for answers. Older ones would hardly extend a lease. */

/* The grantee's side. */
struct lease_holder {
    uint64_t epoch; /* 0: no grant is held. */
    uint64_t grant_term;
    uint64_t grant_index;
    uint64_t start_id;
    uint64_t number;           /* Of the newest round that was sent. */
    uint64_t completed_number; /* Of the newest round that was completed. */
    uint64_t completed_sent_ms;
    bool by_failsafe;    /* No majority completed it: the members of failsafe_mode did. */
    uint64_t expires_ms; /* 0: no lease was ever taken for this grant. */
    uint64_t next_send_ms;
    struct lease_flight {
        uint64_t number;
        uint64_t sent_ms;
        uint64_t ttl_ms;
        uint32_t count;
        uint64_t answered[CLUSTER_MEMBERS_MAX];
    } flights[LEASE_ROUNDS_MAX];
    /* While ttl gets shorter, the round that gave the lease may have left `flights`. */
    struct lease_flight farthest;
};

/* The membership in which a lease is counted. It is the newest one in the log. */
struct lease_members {
    uint32_t voter_count;
    uint64_t voters[CLUSTER_MEMBERS_MAX];
    /* With failsafe_mode: every member that runs PostgreSQL, of the last decided membership and of
     * every later one. If the mode is off, the count is 0. */
    uint32_t failsafe_count;
    uint64_t failsafe[2 * CLUSTER_MEMBERS_MAX];
};

void lease_holder_init(struct lease_holder *holder, uint64_t start_id);

/* Begins with another grant. It forgets the rounds of the old one, and the round numbers
 * continue. */
void lease_holder_grant(struct lease_holder *holder, const struct cluster_grant *grant);
void lease_holder_drop(struct lease_holder *holder);

/* Begins the next round, which is sent at `now_ms`. */
void lease_holder_send(
    struct lease_holder *holder, uint64_t ttl_ms, uint64_t now_ms, struct ha_round *round);

/* True if the answer completed a round that is newer than all completed ones. Then expires_ms
 * may have grown. */
bool lease_holder_answer(
    struct lease_holder *holder, uint64_t node, const struct ha_round *round,
    const struct lease_members *members, uint64_t now_ms);

bool lease_holder_runs(const struct lease_holder *holder, uint64_t now_ms);

/* Rule 25: a majority of `members` has answered a round that reaches as far as the lease does. */
bool lease_holder_stands(const struct lease_holder *holder, const struct lease_members *members);

/* The next round does not wait for its tenth of a long ttl, but only for this long. */
#define LEASE_HURRY_MS 250
void lease_holder_hurry(struct lease_holder *holder);

#endif
