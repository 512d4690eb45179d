/* The kinds of steps, and what all of them share. */
#ifndef PGBATON_TESTS_MODEL_VOTES_STEP_H
#define PGBATON_TESTS_MODEL_VOTES_STEP_H

#include <functional>

#include "tests/model/votes/state.h"

/* In the text, @ is the node of the step and # is its set of nodes. The steps that need neither a
 * fault nor a person come first. */
#define VOTES_STEPS(X)                                                           \
    X(SERVE, "@ leads and decides SERVING with #")                               \
    X(START, "@ gets a lease from # and becomes writable")                       \
    X(GRANT, "the leader decides a GRANT to @ with #")                           \
    X(ANSWER, "@ asks the members, and # answer")                                \
    X(COUNT, "the candidate @ hears # with an empty store")                      \
    X(WAIT, "the candidate @ ends its wait")                                     \
    X(RETIRE, "@ hears of a later era and retires")                              \
    X(EMPTY, "@ empties its store")                                              \
    X(JOIN, "the leader takes in the new store of @ with #")                     \
    X(REVOKE, "@ leads and decides REVOKE with #")                               \
    X(ELECT, "@ is elected")                                                     \
    X(TAKE, "the primary takes the vote of @ with #")                            \
    X(RETURN, "the primary returns the vote of @ with #")                        \
    X(STREAM, "@ catches up with the primary")                                   \
    X(FAULTS, "")                                                                \
    X(WRITE, "@ acknowledges a commit that is on #")                             \
    X(HANDOVER, "the primary hands over to @ with #")                            \
    X(LEAVE, "@ is told to stop")                                                \
    X(END, "@ ends in order")                                                    \
    X(CRASH, "the daemon of @ crashes")                                          \
    X(POWER, "the machine of @ is off")                                          \
    X(MINUTE, "the daemon of @ has been gone for a minute")                      \
    X(WIPE, "@ loses its Raft store")                                            \
    X(BOOT, "@ starts")                                                          \
    X(FORGET, "@ last helped the old cluster long ago")                          \
    X(CONFIRM, "an operator confirms that the old primary is off; lost are {#}") \
    X(BEGIN, "@ begins an era with the members #")

enum step_kind {
#define VOTES_KIND(name, text) STEP_##name,
    VOTES_STEPS(VOTES_KIND)
#undef VOTES_KIND
};

typedef std::function<void(const state &, uint32_t, const char *)> step_sink;

/* `variant` tells steps apart that have the same text. */
static inline uint32_t make_step(step_kind kind, int node, unsigned set = 0, int variant = 0)
{
    return static_cast<uint32_t>(kind | node << 8 | variant << 24) | set << 16;
}

/* Who helps matters only once an operator has acted. */
static inline bool is_watched(const state &s)
{
    return s.confirmed || s.era_count > 1;
}

static inline void add_backers(state &s, unsigned set)
{
    s.backers |= is_watched(s) ? set : 0;
}

/* Calls `take` with each smallest set of `from` that has `self` and is a majority both of `of`
 * and of `also_of`. A larger set would only make more backers. */
template <class F>
void for_each_quorum(const state &s, unsigned from, int self, unsigned of, unsigned also_of, F take)
{
    const auto is_enough = [&](unsigned set) {
        return has(set, self) && is_majority(set, of) && is_majority(set, also_of);
    };

    if (!is_enough(from)) {
        return;
    }
    if (!is_watched(s)) {
        take(from);
        return;
    }
    for (unsigned set = from; set != 0; set = (set - 1) & from) {
        bool is_smallest = is_enough(set);

        for (int i = 0; i < opt.nodes && is_smallest; i++) {
            is_smallest = !has(set, i) || !is_enough(set & ~bit(i));
        }
        if (is_smallest) {
            take(set);
        }
    }
}

/* Emits `next` for each majority with which the leader can decide it. A membership counts at once,
 * so the voters are those of `next`. */
static inline void decide(
    const state &s, const state &next, int e, step_kind kind, int node, const step_sink &emit)
{
    const era &x = next.eras[e];
    const bool needs_members =
        kind == STEP_JOIN && opt.join_asks && !serves(s, e) && is_half_done(s.eras[e]);

    if (x.leader == NOBODY || x.birth == COUNTS ||
        (has(asking(s, e), x.leader) && opt.no_proposal)) {
        return;
    }
    for_each_quorum(
        s, present(s, e), x.leader, x.voters, needs_members ? x.members : x.voters,
        [&](unsigned quorum) {
            state decided = next;

            add_backers(decided, quorum);
            decided.asked |= is_majority(quorum, x.members) ? present(s, e) : 0;
            if (!opt.learner_votes) {
                decided.learners = (s.learners & ~present(s, e)) | (present(s, e) & ~x.voters);
            }
            emit(decided, make_step(kind, node, quorum, e), nullptr);
        });
}

/* The daemon is gone, or takes no part any more. */
static inline void drop_out(state &s, int i)
{
    s.asked &= ~bit(i);
    if (s.store[i] == EMPTY) {
        return;
    }
    era &x = s.eras[s.store[i]];

    x.leader = x.leader == i ? u8{NOBODY} : x.leader;
    if (x.grantee == i && x.birth == COUNTS) {
        x.birth = WAITS;
        x.needed = x.counted = 0;
    }
}

#endif
