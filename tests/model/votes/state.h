/*
 * The bounds, the rules and the state of the model of votes, boots and eras.
 *
 * Raft is abstract: an entry is decided in one step, by a leader and a majority of the voters. Any
 * node may miss any step, so all partitions are covered. Within one era a lease ends before the
 * next one begins, which lease.cpp checks.
 *
 * A backer is a node that has heard a leader or a primary, or has been started, since an operator
 * confirmed that the other side is off.
 */
#ifndef PGBATON_TESTS_MODEL_VOTES_STATE_H
#define PGBATON_TESTS_MODEL_VOTES_STATE_H

#include <algorithm>
#include <cstdint>

typedef uint8_t u8;

enum {
    NODES_MAX = 5,
    ERAS_MAX = 3,
    NOBODY = 7,
    EMPTY = ERAS_MAX,
    ANY = 99
};

/* A set of nodes is a mask: a is 1, b is 2, c is 4. A count of 99 has no bound. */
#define VOTES_BOUNDS(X)                                                             \
    X(nodes, 3, "members; a serves")                                                \
    X(voters, 0, "those that vote at first; 0: all")                                \
    X(stops, 0, "daemons that are stopped in order")                                \
    X(downs, 0, "daemons that crash, and machines that lose power")                 \
    X(fragile, 31, "the nodes to which that can happen")                            \
    X(wipes, 0, "Raft stores that are lost")                                        \
    X(wiped, 31, "the nodes to which that can happen")                              \
    X(changes, ANY, "votes that move, and new stores that are taken in")            \
    X(revokes, ANY, "epochs that end")                                              \
    X(handovers, 0, "planned changes of the primary")                               \
    X(writes, 0, "commits")                                                         \
    X(sync, 0, "one standby acknowledges each commit, unless the primary is alone") \
    X(eras, 0, "times that an operator goes on without a quorum")                   \
    X(candidates, 31, "the nodes on which that is done")                            \
    X(recover, 0, "the command is `recover`, and not `failover`")                   \
    X(live, 0, "also check in each state that service can come back without another fault")

#define VOTES_RULES(X)                                                                           \
    X(two_states, 1, "40: all votes are taken, and all are returned")                            \
    X(absent_first, 1, "40: absent nodes lose their votes first, and get them last")             \
    X(learner_votes, 1, "40: a node votes even if its own log calls it a learner")               \
    X(finishes, 1, "40: a primary that is stopped first completes a half-done state")            \
    X(keeps_votes, 1, "41: a primary that is stopped begins to take no votes")                   \
    X(streams, 1, "41: the replicas that wait take the last WAL")                                \
    X(record_proves, 1, "41: the record counts as the report of the primary")                    \
    X(record_ages, 1, "41: it does so only while it is the newest entry about epochs")           \
    X(record_holds, 1, "41: no node is chosen that lacks the recorded WAL")                      \
    X(hold_lasts, 1, "41: that lasts until the next SERVING, not only until the next grant")     \
    X(era_drops, 1, "41: a new era drops the record")                                            \
    X(asks, 1, "42: after a start a voter asks the members, if some of them lack their votes")   \
    X(asks_again, 1, "42: and after it has heard no leader for a while, unless it is alone")     \
    X(no_proposal, 1, "42: until then it proposes nothing")                                      \
    X(no_round, 1, "42: until then it answers no round")                                         \
    X(empty_silent, 1, "42: an emptied store does not answer")                                   \
    X(retired_silent, 1, "42: a retired store does not answer")                                  \
    X(grace_ends, 1, "42: a daemon inherits the answers for only a minute, in the same boot")    \
    X(join_asks, 1, "42: a few voters ask again before they take in a store without a primary")  \
    X(era_majority, 1, "43: the candidate waits for a majority with empty stores")               \
    X(era_asks, 1, "43: a candidate that restarts before that asks as any single voter does")    \
    X(era_waits, 1, "43: and then for one ttl")                                                  \
    X(delays, 1, "43: a backer of the old cluster keeps its store until the new era serves")     \
    X(answer_counts, 1, "42: only a member that hears a leader answers, so it is a backer")      \
    X(start_counts, 1, "43: a start makes a backer, because what the last daemon heard is lost") \
    X(never_expires, 1, "43: a backer remains one, however long the era waits")                  \
    X(refuses, 1, "43: a backer does not begin an era")                                          \
    X(retire_lasts, 1, "43: a retired node remains so after a restart")                          \
    X(recover_waits, 1, "43: `recover` waits for that majority, or for all that it keeps")       \
    X(unproven, 1, "44: the first grant of an era is never proven")                              \
    X(is_prompt, 1, "assumed: the era begins within a second of the confirmation")               \
    X(one_candidate, 1, "assumed: the candidate of an earlier era is off too")                   \
    X(store_lasts, 1, "assumed: no backer but the old primary loses its store")                  \
    X(few_return, 1, "assumed: the dropped nodes that return are no majority")

struct settings {
#define VOTES_FIELD(name, value, text) int name = value;
    VOTES_BOUNDS(VOTES_FIELD)
    VOTES_RULES(VOTES_FIELD)
#undef VOTES_FIELD
};

static settings opt;

enum phase : u8 {
    REVOKED,
    GRANTED,
    STARTED,
    SERVING
};

/* What a new era still waits for. */
enum birth : u8 {
    BORN,
    COUNTS,
    WAITS
};

/* One cluster id: what its log has decided, and what its leader and its grantee have in memory. */
struct era {
    u8 id; /* A higher one is later. */
    u8 members;
    u8 voters;
    u8 phase;
    u8 grantee; /* The newest one, or the candidate that began the era. */
    u8 primary; /* The last node that was writable. */
    u8 leader;
    u8 counted; /* The candidate, and the members that it has heard with empty stores. */
    u8 birth;
    u8 needed;   /* How many nodes the candidate has to count. */
    u8 shortcut; /* The candidate takes its first grant for proven or fenced. */
    u8 record;   /* The record of a shutdown counts as a report. */
    u8 hold;     /* It keeps nodes without that WAL from being chosen. */
};

struct state {
    era eras[ERAS_MAX];
    u8 era_count;
    u8 store[NODES_MAX];    /* The era of each Raft store, or EMPTY. */
    u8 writable[NODES_MAX]; /* 1 + the era under which PostgreSQL is writable, or 0. */

    /* Sets of nodes. */
    u8 up;
    u8 leaving;
    u8 lost; /* For good. */
    u8 retired;
    u8 grace; /* Its daemon ended less than a minute ago, and did not have to ask. */
    u8 asked; /* Their daemons need not ask the members any more. */
    u8 backers;
    u8 learners; /* By their own logs. Kept only without learner_votes. */
    u8 recorded; /* Their logs may end with a record. Kept only without era_drops. */
    u8 has_all;  /* They have every acknowledged commit. */
    u8 has_end;  /* They have the WAL of the last shutdown. */

    /* What only the checks know. */
    u8 confirmed; /* An operator has answered the question, and the command has not acted yet. */
    u8 owed;      /* A primary was shut down, and none has served since. */
    u8 heirs;     /* The replicas that outlasted it, if all voted when it was told to stop. */
    u8 excused;   /* A node has died while votes moved. */

    /* What is left of the bounds. */
    u8 stops, downs, wipes, changes, revokes, handovers, writes;
};

static inline u8 bit(int node)
{
    return static_cast<u8>(1u << node);
}

static inline bool has(unsigned set, int node)
{
    return (set >> node & 1) != 0;
}

static inline int count(unsigned set)
{
    return __builtin_popcount(set);
}

static inline bool is_majority(unsigned set, unsigned of)
{
    return count(set & of) * 2 > count(of);
}

static inline u8 everybody()
{
    return static_cast<u8>((1u << opt.nodes) - 1);
}

static inline void spend(u8 &bound)
{
    bound = bound == ANY ? bound : static_cast<u8>(bound - 1);
}

static inline u8 with_store(const state &s, int store)
{
    u8 set = 0;

    for (int i = 0; i < opt.nodes; i++) {
        set |= s.store[i] == store ? bit(i) : 0;
    }
    return set;
}

/* The nodes that take part in this era now. */
static inline u8 present(const state &s, int e)
{
    return with_store(s, e) & s.up & ~s.retired;
}

/* Those of them that vote if they are asked to. */
static inline u8 willing(const state &s, int e)
{
    return present(s, e) & ~s.learners;
}

static inline bool is_alone(const era &e)
{
    return count(e.voters) == 1;
}

static inline bool is_half_done(const era &e)
{
    return e.voters != e.members && !is_alone(e);
}

/* The voters that still have to ask the members. */
static inline u8 asking(const state &s, int e)
{
    return opt.asks && s.eras[e].voters != s.eras[e].members ? s.eras[e].voters & ~s.asked : 0;
}

static inline bool serves(const state &s, int e)
{
    const era &x = s.eras[e];

    return x.phase == SERVING && s.writable[x.grantee] == e + 1 && has(present(s, e), x.grantee) &&
           is_majority(willing(s, e), x.voters);
}

#endif
