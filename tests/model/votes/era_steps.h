/* An operator goes on without a quorum: rules 43 and 44. */
#ifndef PGBATON_TESTS_MODEL_VOTES_ERA_STEPS_H
#define PGBATON_TESTS_MODEL_VOTES_ERA_STEPS_H

#include "tests/model/votes/member_steps.h"

/* The operator is right at this moment: the nodes that run are heard, and the others have been off
 * for a minute. A single voter that has asked would lead, so the candidate would refuse. Each node
 * may start at the next moment, and each link may break or heal. */
static inline bool are_primaries_off(const state &s)
{
    for (int i = 0; i < opt.nodes; i++) {
        if (s.writable[i] != 0) {
            return false;
        }
    }
    for (int e = 0; e < s.era_count; e++) {
        const era &x = s.eras[e];
        const unsigned on = (s.up | (opt.grace_ends ? s.grace : 0)) & with_store(s, e) & ~s.retired;

        if ((on & (s.grace | (is_alone(x) ? x.voters & s.asked : 0))) != 0 ||
            (opt.one_candidate && x.birth != BORN && has(on, x.grantee))) {
            return false;
        }
    }
    return true;
}

static inline void emit_confirmations(const state &s, const step_sink &emit)
{
    const unsigned off = opt.recover ? everybody() & ~s.up & ~s.lost : 0;

    if (s.confirmed || s.era_count > opt.eras || !are_primaries_off(s)) {
        return;
    }
    for (unsigned lost = 0; lost <= off; lost++) {
        if ((lost & ~off) == 0) {
            state next = s;

            next.confirmed = 1;
            next.backers = 0;
            /* The candidate refuses unless all that it hears have been without a leader. */
            next.asked = opt.asks_again ? 0 : s.asked;
            next.lost |= lost;
            emit(next, make_step(STEP_CONFIRM, 0, lost), nullptr);
        }
    }
}

static inline void begin_era(state &s, int i, unsigned members, int id)
{
    const int majority = count(s.eras[s.store[i]].members) / 2 + 1;
    const bool counts = opt.recover ? opt.recover_waits : opt.era_majority;
    era &x = s.eras[s.era_count];

    drop_out(s, i);
    x.id = static_cast<u8>(id);
    x.members = static_cast<u8>(members);
    x.voters = x.counted = bit(i);
    x.grantee = x.primary = x.leader = static_cast<u8>(i);
    x.birth = COUNTS;
    x.needed = static_cast<u8>(counts ? std::min(majority, count(members)) : 1);
    x.shortcut = (opt.sync && !opt.unproven) || has(s.recorded, i);
    s.store[i] = s.era_count++;
    s.writable[i] = s.confirmed = s.owed = s.heirs = s.has_end = s.excused = 0;
}

/* What `recover` has to assume of the nodes that it does not hear. */
static inline bool do_few_return(const state &s, int i, unsigned kept)
{
    return !opt.few_return || !is_majority(~(s.lost | kept), s.eras[s.store[i]].members);
}

/* Statuses may be of any age, so only what the candidate has heard itself counts. Two eras that
 * come from the same one have their ids in either order. */
static inline void emit_beginnings(const state &s, int i, const step_sink &emit)
{
    if (!s.confirmed || s.store[i] == EMPTY || !has(present(s, s.store[i]) & opt.candidates, i) ||
        (opt.refuses && has(s.backers, i))) {
        return;
    }
    const era &old = s.eras[s.store[i]];

    for (unsigned kept = 0; kept <= old.members; kept++) {
        if (opt.recover ? !has(kept, i) || (kept & (s.lost | ~old.members)) != 0 ||
                              !do_few_return(s, i, kept)
                        : kept != old.members) {
            continue;
        }
        for (int id = s.era_count == 1 ? 2 : 1; id <= s.era_count + 1; id += 2) {
            if (id > old.id) {
                state next = s;

                begin_era(next, i, kept, id);
                emit(next, make_step(STEP_BEGIN, i, kept, id), nullptr);
            }
        }
    }
}

/* A ttl passes. Only a primary that its voters can still answer lasts that long. */
static inline void end_leases(state &s)
{
    for (int i = 0; i < opt.nodes; i++) {
        const int e = s.writable[i] - 1;

        if (e >= 0 &&
            (s.store[i] != e || !is_majority(with_store(s, e) & ~s.retired, s.eras[e].voters))) {
            s.writable[i] = 0;
        }
    }
}

static inline void emit_birth(const state &s, int e, const step_sink &emit)
{
    const era &x = s.eras[e];

    if (x.birth == BORN || x.leader == NOBODY ||
        (x.birth == WAITS && has(asking(s, e), x.leader))) {
        return;
    }
    if (count(x.counted) >= x.needed) {
        state next = s;
        era &y = next.eras[e];

        if (opt.era_waits && !x.shortcut) {
            end_leases(next);
        }
        y.birth = BORN;
        y.counted = y.needed = y.shortcut = 0;
        next.asked |= bit(x.leader);
        emit(next, make_step(STEP_WAIT, x.leader), nullptr);
        return;
    }
    for (int i = 0; i < opt.nodes; i++) {
        if (has(with_store(s, EMPTY) & s.up & x.members & ~x.counted, i)) {
            state next = s;

            next.eras[e].counted |= bit(i);
            emit(next, make_step(STEP_COUNT, x.leader, bit(i)), nullptr);
        }
    }
}

/* The news of an era may reach a node at any time and by any way. */
static inline void emit_news(const state &s, int e, int i, const step_sink &emit)
{
    state next = s;

    if (!has(s.up, i) || s.store[i] == EMPTY || s.eras[s.store[i]].id >= s.eras[e].id) {
        return;
    }
    if (!has(s.retired, i)) {
        drop_out(next, i);
        next.retired |= bit(i);
        next.writable[i] = 0;
        emit(next, make_step(STEP_RETIRE, i), nullptr);
    } else if (has(s.eras[e].members, i) && (!opt.delays || !has(s.backers, i) || serves(s, e))) {
        empty_store(next, i);
        emit(next, make_step(STEP_EMPTY, i), nullptr);
    }
}

static inline void emit_steps(const state &s, const step_sink &emit)
{
    for (int e = 0; e < s.era_count; e++) {
        emit_birth(s, e, emit);
        emit_epoch_steps(s, e, emit);
        emit_votes(s, e, emit);
        emit_joins(s, e, emit);
        for (int i = 0; i < opt.nodes; i++) {
            emit_news(s, e, i, emit);
        }
    }
    emit_confirmations(s, emit);
    for (int i = 0; i < opt.nodes; i++) {
        emit_node_steps(s, i, emit);
        emit_beginnings(s, i, emit);
        if (!(s.confirmed ? opt.is_prompt : opt.never_expires) && has(s.backers, i)) {
            state next = s;

            next.backers &= ~bit(i);
            emit(next, make_step(STEP_FORGET, i), nullptr);
        }
    }
}

#endif
