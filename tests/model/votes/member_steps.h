/* Nodes stop, die and start, and the primary moves their votes: rules 40 and 41. */
#ifndef PGBATON_TESTS_MODEL_VOTES_MEMBER_STEPS_H
#define PGBATON_TESTS_MODEL_VOTES_MEMBER_STEPS_H

#include "tests/model/votes/epoch_steps.h"

static inline u8 staying(const state &s, int e)
{
    return present(s, e) & (~s.leaving | bit(s.eras[e].grantee));
}

static inline unsigned prefer(unsigned set, unsigned first)
{
    return opt.absent_first && (set & first) != 0 ? set & first : set;
}

/* The voters of which the primary wants to take one now. */
static inline unsigned to_take(const state &s, int e)
{
    const era &x = s.eras[e];
    const unsigned others = x.voters & ~bit(x.grantee);
    const bool is_asked = (s.leaving & present(s, e) & others) != 0 &&
                          !(opt.keeps_votes && has(s.leaving, x.grantee));

    if (!opt.two_states) {
        return is_asked && !is_majority(staying(s, e), x.voters)
                   ? prefer(others & ~staying(s, e), ~present(s, e))
                   : 0;
    }
    return (is_asked || is_half_done(x)) && !is_majority(staying(s, e), x.members)
               ? prefer(others, ~present(s, e))
               : 0;
}

/* The members of which it wants to give one its vote now. */
static inline unsigned to_return(const state &s, int e)
{
    const era &x = s.eras[e];
    const unsigned without = x.members & ~x.voters;

    if (!opt.two_states) {
        return without & staying(s, e);
    }
    return is_majority(staying(s, e), x.members) ? prefer(without, staying(s, e)) : 0;
}

static inline bool votes_move(const state &s, int e)
{
    return is_half_done(s.eras[e]) && (to_take(s, e) | to_return(s, e)) != 0;
}

static inline void emit_votes(const state &s, int e, const step_sink &emit)
{
    if (s.changes == 0 || !serves(s, e) || s.eras[e].leader != s.eras[e].grantee) {
        return;
    }
    const unsigned movable = to_take(s, e) | to_return(s, e);

    for (int i = 0; i < opt.nodes; i++) {
        if (has(movable, i)) {
            state next = s;

            spend(next.changes);
            next.eras[e].voters ^= bit(i);
            next.excused = next.excused && is_half_done(next.eras[e]);
            if (is_majority(present(s, e), next.eras[e].voters)) {
                decide(s, next, e, has(s.eras[e].voters, i) ? STEP_TAKE : STEP_RETURN, i, emit);
            } else if (opt.live) {
                emit(next, make_step(STEP_RETURN, i), "the primary gives its own majority away");
            }
        }
    }
}

/* A leader takes in a new store as the serving primary, or while there is none (decision 0013). */
static inline void emit_joins(const state &s, int e, const step_sink &emit)
{
    const era &x = s.eras[e];

    if (s.changes == 0 || x.birth != BORN ||
        !(x.phase == REVOKED || (serves(s, e) && x.leader == x.grantee))) {
        return;
    }
    for (int i = 0; i < opt.nodes; i++) {
        if (has(with_store(s, EMPTY) & s.up & x.members, i)) {
            state next = s;

            spend(next.changes);
            next.store[i] = static_cast<u8>(e);
            next.eras[e].voters &= ~bit(i);
            add_backers(next, bit(i));
            decide(s, next, e, STEP_JOIN, i, emit);
        }
    }
}

static inline void end_daemon(state &s, int i)
{
    if (s.store[i] != EMPTY) {
        const era &x = s.eras[s.store[i]];

        s.grace |= x.voters == bit(i) ? s.asked & bit(i) : 0;
    }
    drop_out(s, i);
    s.up &= ~bit(i);
    s.leaving &= ~bit(i);
    s.heirs &= s.owed ? everybody() : ~bit(i);
    s.backers &= opt.start_counts ? everybody() : ~bit(i);
    s.retired &= opt.retire_lasts ? everybody() : ~bit(i);
}

/* The primary stops cleanly, and the leader records where its WAL ends. */
static inline void shut_down(state &s, int e)
{
    era &x = s.eras[e];

    s.has_all |= opt.streams ? present(s, e) & s.leaving : 0;
    s.heirs &= s.leaving;
    s.has_end = s.has_all;
    s.owed = 1;
    s.recorded = opt.era_drops ? 0 : present(s, e);
    x.phase = REVOKED;
    x.record = 1;
    x.hold = static_cast<u8>(opt.record_holds);
    add_backers(s, present(s, e));
}

static inline bool may_end(const state &s, int e, int i)
{
    const era &x = s.eras[e];

    if (!serves(s, e)) {
        /* In a half-done state its end is a death while votes move. */
        return !is_half_done(x) || !opt.finishes;
    }
    if (i == x.grantee) {
        return x.leader != NOBODY && !(opt.finishes && votes_move(s, e));
    }
    return !has(x.voters, i) || (is_majority(staying(s, e), x.voters) && to_take(s, e) == 0);
}

static inline void emit_stop(const state &s, int i, const step_sink &emit)
{
    const int e = s.store[i];
    state next = s;

    if (e == EMPTY || !has(present(s, e), i)) {
        return;
    }
    const bool is_primary = serves(s, e) && s.eras[e].grantee == i;

    if (!has(s.leaving, i) && s.stops > 0) {
        spend(next.stops);
        next.leaving |= bit(i);
        if (opt.live && is_primary && s.eras[e].voters == s.eras[e].members) {
            next.heirs = present(s, e) & ~bit(i);
        }
        emit(next, make_step(STEP_LEAVE, i), nullptr);
    } else if (has(s.leaving, i) && may_end(s, e, i)) {
        if (is_primary) {
            shut_down(next, e);
        }
        next.writable[i] = 0;
        end_daemon(next, i);
        emit(next, make_step(STEP_END, i), nullptr);
    }
}

static inline void emit_deaths(const state &s, int i, const step_sink &emit)
{
    state next = s;

    if (s.downs == 0 || !has(s.up & opt.fragile, i)) {
        return;
    }
    spend(next.downs);
    if (opt.live && s.store[i] != EMPTY) {
        const era &x = s.eras[s.store[i]];

        /* A new era cannot ask its members before they have joined it. */
        next.excused |=
            votes_move(s, s.store[i]) || !is_majority(with_store(s, s.store[i]), x.members);
        next.heirs = s.owed ? s.heirs : 0;
    }
    end_daemon(next, i);
    if (next.writable[i] != 0 || has(next.grace, i)) {
        emit(next, make_step(STEP_CRASH, i), nullptr);
    }
    next.writable[i] = 0;
    next.grace &= opt.grace_ends ? ~bit(i) : everybody();
    emit(next, make_step(STEP_POWER, i), nullptr);
}

static inline void start_daemon(state &s, int i)
{
    const int e = s.store[i];

    s.up |= bit(i);
    add_backers(s, opt.start_counts && e != EMPTY ? bit(i) : 0);
    if (e != EMPTY && !has(s.retired, i)) {
        era &x = s.eras[e];

        if (has(s.grace, i) || s.writable[i] == e + 1 || (x.birth != BORN && !opt.era_asks)) {
            s.asked |= bit(i);
        }
        x.leader = x.voters == bit(i) ? static_cast<u8>(i) : x.leader;
    }
    s.grace &= ~bit(i);
}

static inline bool may_lose_store(const state &s, int i)
{
    return s.wipes > 0 && has(static_cast<unsigned>(opt.wiped), i) && s.store[i] != EMPTY &&
           !(opt.store_lasts && has(s.backers, i) && s.eras[s.store[i]].grantee != i);
}

static inline void empty_store(state &s, int i)
{
    drop_out(s, i);
    s.store[i] = EMPTY;
    s.retired &= ~bit(i);
    s.backers &= ~bit(i);
    s.grace &= ~bit(i);
}

static inline void emit_node_steps(const state &s, int i, const step_sink &emit)
{
    state next = s;

    emit_stop(s, i, emit);
    emit_deaths(s, i, emit);
    if (!has(s.up | s.lost, i)) {
        start_daemon(next, i);
        emit(next, make_step(STEP_BOOT, i), nullptr);
    }
    if (!has(s.up, i) && (s.writable[i] != 0 || has(s.grace, i))) {
        next = s;
        next.writable[i] = 0;
        next.grace &= opt.grace_ends ? ~bit(i) : everybody();
        emit(next, make_step(STEP_MINUTE, i), nullptr);
    }
    if (may_lose_store(s, i)) {
        next = s;
        spend(next.wipes);
        empty_store(next, i); /* PostgreSQL goes on until its lease ends. */
        emit(next, make_step(STEP_WIPE, i), nullptr);
    }
}

#endif
