/* Elections, epochs and commits within one era, with rules 41 and 42. */
#ifndef PGBATON_TESTS_MODEL_VOTES_EPOCH_STEPS_H
#define PGBATON_TESTS_MODEL_VOTES_EPOCH_STEPS_H

#include "tests/model/votes/step.h"

static inline void emit_elections(const state &s, int e, const step_sink &emit)
{
    const era &x = s.eras[e];

    for (int i = 0; i < opt.nodes && is_majority(willing(s, e), x.voters); i++) {
        if (has(willing(s, e) & x.voters, i) && x.leader != i) {
            state next = s;

            next.eras[e].leader = static_cast<u8>(i);
            emit(next, make_step(STEP_ELECT, i), nullptr);
        }
    }
}

/* An answer counts for a while, so that of a backer may be older than its end or its retirement.
 * Until an operator acts, all nodes ask in one step. */
static inline void emit_answers(const state &s, int e, const step_sink &emit)
{
    const era &x = s.eras[e];
    const unsigned wrong = (opt.empty_silent ? 0 : with_store(s, EMPTY)) |
                           (opt.retired_silent ? 0 : with_store(s, e) & s.retired);
    const unsigned from =
        present(s, e) | (wrong & s.up) | (opt.live ? 0 : with_store(s, e) & s.backers);

    for (int i = 0; i < opt.nodes && x.leader != NOBODY && x.birth != COUNTS; i++) {
        if (!has(asking(s, e) & present(s, e), i)) {
            continue;
        }
        for_each_quorum(s, from, i, x.members, x.members, [&](unsigned quorum) {
            state next = s;

            next.asked |= is_watched(s) ? bit(i) : present(s, e);
            add_backers(next, opt.answer_counts ? quorum & present(s, e) : 0);
            emit(next, make_step(STEP_ANSWER, i, quorum, e), nullptr);
        });
    }
}

/* The rules of synchronous commits are in wal.h. Here a proof needs the last primary or all of its
 * standbys, and is then right. */
static inline bool may_be_chosen(const state &s, int e, int i)
{
    const era &x = s.eras[e];
    const unsigned standbys = x.members & ~bit(x.primary);
    const bool is_known = has(present(s, e), x.primary) || (standbys & ~present(s, e)) == 0;

    if (!has(present(s, e) & x.voters & ~s.leaving, i) || (x.hold && !has(s.has_end, i))) {
        return false;
    }
    return !opt.sync || e > 0 || (is_known && has(s.has_all, i)) ||
           (x.record && opt.record_proves && has(s.has_end, i));
}

static inline void emit_grants(const state &s, int e, const step_sink &emit)
{
    for (int i = 0; i < opt.nodes && s.eras[e].phase == REVOKED; i++) {
        if (may_be_chosen(s, e, i)) {
            state next = s;
            era &x = next.eras[e];

            x.grantee = static_cast<u8>(i);
            x.phase = GRANTED;
            x.record = x.record && !opt.record_ages;
            x.hold = x.hold && opt.hold_lasts;
            next.heirs = 0;
            decide(s, next, e, STEP_GRANT, i, emit);
        }
    }
}

static inline const char *make_writable(state &s, int e, int i)
{
    const bool loses =
        e == 0 && ((s.owed && !has(s.has_end, i)) || (opt.sync && !has(s.has_all, i)));
    era &x = s.eras[e];

    for (int j = 0; j < opt.nodes; j++) {
        /* The voters wait for the older lease, unless a record fences the grant. */
        s.writable[j] = s.writable[j] == e + 1 && !x.record ? 0 : s.writable[j];
    }
    s.writable[i] = static_cast<u8>(e + 1);
    s.has_all = has(s.has_all, i) ? s.has_all : bit(i);
    x.phase = STARTED;
    x.primary = static_cast<u8>(i);
    s.asked |= bit(i);
    return loses ? "a commit is lost without an operator" : nullptr;
}

static inline void emit_start(const state &s, int e, const step_sink &emit)
{
    const era &x = s.eras[e];
    const unsigned answering = present(s, e) & ~(opt.no_round ? asking(s, e) : 0);

    if (x.phase != GRANTED || x.birth != BORN) {
        return;
    }
    for_each_quorum(s, answering, x.grantee, x.voters, x.voters, [&](unsigned quorum) {
        state next = s;
        const char *fault = make_writable(next, e, x.grantee);

        add_backers(next, quorum);
        emit(next, make_step(STEP_START, x.grantee, quorum), fault);
    });
}

static inline void emit_serving(const state &s, int e, const step_sink &emit)
{
    const era &x = s.eras[e];
    state next = s;

    if (x.phase == STARTED && s.writable[x.grantee] == e + 1 && has(present(s, e), x.grantee)) {
        next.eras[e].phase = SERVING;
        next.eras[e].record = next.eras[e].hold = 0;
        next.owed = next.has_end = 0;
        decide(s, next, e, STEP_SERVE, x.leader, emit);
    }
}

/* A check of liveness would learn nothing from the end of an epoch that can go on. */
static inline void emit_revoke(const state &s, int e, const step_sink &emit)
{
    state next = s;

    if (s.eras[e].phase != REVOKED && s.revokes > 0 && !(opt.live && serves(s, e))) {
        spend(next.revokes);
        next.eras[e].phase = REVOKED;
        decide(s, next, e, STEP_REVOKE, s.eras[e].leader, emit);
    }
}

/* A primary that is alone gives its successor a vote first. That one need not ask the members. */
static inline void emit_handovers(const state &s, int e, const step_sink &emit)
{
    const era &x = s.eras[e];

    for (int i = 0; i < opt.nodes && s.handovers > 0 && serves(s, e); i++) {
        if (x.leader == x.grantee && i != x.grantee && has(present(s, e) & ~s.leaving, i) &&
            (has(x.voters, i) || is_alone(x))) {
            state next = s;

            spend(next.handovers);
            next.writable[x.grantee] = next.heirs = 0;
            next.has_all |= bit(i);
            next.asked |= is_alone(x) ? bit(i) : 0;
            next.eras[e].voters |= bit(i);
            next.eras[e].grantee = static_cast<u8>(i);
            next.eras[e].phase = GRANTED;
            decide(s, next, e, STEP_HANDOVER, i, emit);
        }
    }
}

static inline void emit_commits(const state &s, int e, const step_sink &emit)
{
    const era &x = s.eras[e];
    const bool have_pledged = x.phase == REVOKED || x.phase == GRANTED;

    if (opt.writes == 0 || s.writable[x.primary] != e + 1 || (opt.sync && have_pledged)) {
        return;
    }
    for (int i = 0; i < opt.nodes; i++) {
        state next = s;

        if (!has(present(s, e), i)) {
            continue;
        }
        if (!has(s.has_all, i)) {
            next.has_all |= bit(i);
            next.has_end |= s.owed ? bit(i) : 0;
            emit(next, make_step(STEP_STREAM, i), nullptr);
        } else if (s.writes > 0 && (i == x.primary) == (!opt.sync || is_alone(x))) {
            spend(next.writes);
            next.has_all = bit(x.primary) | bit(i);
            emit(next, make_step(STEP_WRITE, x.primary, next.has_all), nullptr);
        }
    }
}

static inline void emit_epoch_steps(const state &s, int e, const step_sink &emit)
{
    emit_serving(s, e, emit);
    emit_start(s, e, emit);
    emit_grants(s, e, emit);
    emit_answers(s, e, emit);
    emit_revoke(s, e, emit);
    emit_elections(s, e, emit);
    emit_handovers(s, e, emit);
    emit_commits(s, e, emit);
}

#endif
