#include "ha/rules/choose.h"

#include "base/assert.h"

#define WAL_PAGE_BYTES 8192 /* The end of a record may be told with a page's header. */

uint64_t choose_lag(const struct choose_input *input, const struct choose_candidate *candidate)
{
    uint64_t has_lsn = candidate->position.lsn;

    if (candidate->marker_epoch > input->last_marker) {
        return 0;
    }
    if (candidate->marker_epoch == input->last_marker) {
        return input->last_lsn > has_lsn ? input->last_lsn - has_lsn : 0;
    }
    /* Behind by a whole epoch: it never got the first commit of the last primary. What it has past
     * the place where the lines part counts for nothing. */
    has_lsn = has_lsn < candidate->shared_lsn ? has_lsn : candidate->shared_lsn;
    return input->last_lsn > has_lsn ? input->last_lsn - has_lsn : 1;
}

/* What keeps a node from becoming primary whatever the present one does. */
static enum choose_why_not judge_node(
    const struct choose_input *input, const struct choose_candidate *candidate)
{
    if (!candidate->member) {
        return CHOOSE_NO_MEMBER;
    }
    if (candidate->witness) {
        return CHOOSE_WITNESS;
    }
    if (candidate->old_primary &&
        (input->moment == CHOOSE_SERVING || input->moment == CHOOSE_STOPPED)) {
        return CHOOSE_PRIMARY;
    }
    if (!candidate->heard) {
        return CHOOSE_UNREACHABLE;
    }
    if (!candidate->has_data) {
        return CHOOSE_NO_DATA;
    }
    if (candidate->wrong_system) {
        return CHOOSE_WRONG_SYSTEM;
    }
    if (candidate->strayed) {
        return CHOOSE_OTHER_LINE;
    }
    /* The node that was primary may be it again: the tag keeps it from taking over, not from
     * going on. And an operator's word goes before it. */
    if (candidate->nofailover && !candidate->old_primary && candidate->node != input->named) {
        return candidate->novote ? CHOOSE_NOVOTE : CHOOSE_NOFAILOVER;
    }
    if (candidate->leaving) {
        return CHOOSE_LEAVING;
    }
    if (candidate->watchdog_failed) {
        return CHOOSE_WATCHDOG;
    }
    if (candidate->unfit) {
        return CHOOSE_UNFIT;
    }
    return candidate->rests ? CHOOSE_FAILED : CHOOSE_ELIGIBLE;
}

/* Past the last record of a clean shutdown no standby of it can be. This one was ahead on a line of
 * its own, perhaps since before the first epoch, and lacks what the primary wrote there. */
static bool is_past_the_end(
    const struct choose_input *input, const struct choose_candidate *candidate)
{
    return input->clean_end && candidate->position.lsn > input->last_lsn + WAL_PAGE_BYTES;
}

static bool lacks_awaited_slots(const struct choose_candidate *candidate)
{
    return candidate->lacks_slots && !candidate->slots_late;
}

/* A standby that streams from the primary, or did when that one stopped. */
static enum choose_why_not judge_standby(
    const struct choose_input *input, const struct choose_candidate *candidate)
{
    const uint64_t lag = choose_lag(input, candidate);

    ASSERT(input->moment == CHOOSE_SERVING || input->moment == CHOOSE_STOPPED);
    if (!candidate->runs) {
        return CHOOSE_NOT_RUNNING;
    }
    if (candidate->marker_epoch != input->last_marker || is_past_the_end(input, candidate)) {
        return CHOOSE_OTHER_LINE;
    }
    if (candidate->replay_hangs && candidate->node != input->named) {
        return CHOOSE_REPLAY_HANGS;
    }
    if (input->moment == CHOOSE_STOPPED) {
        if (input->prepared != 0 && candidate->node != input->prepared &&
            lacks_awaited_slots(candidate)) {
            return CHOOSE_NO_SLOTS;
        }
        return lag > 0 ? CHOOSE_INCOMPLETE : CHOOSE_ELIGIBLE;
    }
    if (!candidate->streaming) {
        return CHOOSE_NOT_STREAMING;
    }
    if (lag > input->maximum_lag_bytes) {
        return CHOOSE_TOO_FAR_BEHIND;
    }
    if (candidate->node == input->named) {
        return CHOOSE_ELIGIBLE;
    }
    if (input->streams_refused) {
        return CHOOSE_NO_FOLLOWER;
    }
    return lacks_awaited_slots(candidate) ? CHOOSE_NO_SLOTS : CHOOSE_ELIGIBLE;
}

static enum choose_why_not judge_pledge(
    const struct choose_input *input, const struct choose_candidate *candidate)
{
    if (!candidate->pledged) {
        return CHOOSE_NO_PLEDGE;
    }
    if (candidate->node == input->named) {
        return CHOOSE_ELIGIBLE;
    }
    if (candidate->unproven) {
        return candidate->torn ? CHOOSE_TORN : CHOOSE_UNPROVEN;
    }
    if (!input->covered && choose_lag(input, candidate) > input->maximum_lag_bytes) {
        return CHOOSE_TOO_FAR_BEHIND;
    }
    return candidate->replay_hangs && input->is_forecast ? CHOOSE_REPLAY_HANGS : CHOOSE_ELIGIBLE;
}

enum choose_why_not choose_judge(
    const struct choose_input *input, const struct choose_candidate *candidate)
{
    const enum choose_why_not why_not = judge_node(input, candidate);

    if (why_not != CHOOSE_ELIGIBLE) {
        return why_not;
    }
    switch (input->moment) {
    case CHOOSE_SERVING:
    case CHOOSE_STOPPED:
        return judge_standby(input, candidate);
    case CHOOSE_REVOKED:
        return judge_pledge(input, candidate);
    case CHOOSE_AGAIN:
        ASSERT(candidate->old_primary);
        return CHOOSE_ELIGIBLE;
    }
    UNREACHABLE();
}

/* A node that may have wrong rows comes last. That must not help one that would serve no client. */
static bool comes_last(const struct choose_input *input, const struct choose_candidate *candidate)
{
    bool has_suspect = false;

    if (candidate->old_primary && input->prefers_old) {
        return false;
    }
    for (uint32_t i = 0; i < input->count; i++) {
        has_suspect |= input->candidates[i].is_suspect;
    }
    return candidate->is_suspect || (candidate->flawed && has_suspect);
}

/* True if `a` is to be preferred to `b`. Of equal nodes neither is. */
static bool is_preferred(
    const struct choose_input *input, const struct choose_candidate *a,
    const struct choose_candidate *b)
{
    const bool is_a_last = comes_last(input, a);
    const bool is_b_last = comes_last(input, b);

    if (a->failed != b->failed) {
        return b->failed;
    }
    if (a->marker_epoch != b->marker_epoch) {
        return a->marker_epoch > b->marker_epoch;
    }
    if (a->replay_hangs != b->replay_hangs && a->position.lsn == b->position.lsn) {
        return b->replay_hangs;
    }
    /* In a planned change either node gets all WAL, so its position of this moment matters less. */
    if (is_a_last != is_b_last &&
        (input->moment != CHOOSE_REVOKED || a->position.lsn == b->position.lsn)) {
        return is_b_last;
    }
    /* If two nodes have all that a stopped primary wrote, neither of them has more. */
    if (a->position.lsn != b->position.lsn && input->moment != CHOOSE_STOPPED) {
        return a->position.lsn > b->position.lsn;
    }
    if (a->replays_long != b->replays_long) {
        return b->replays_long;
    }
    /* Most often it lost its lease or failed: equal nodes go before it. */
    if (a->old_primary != b->old_primary) {
        return a->old_primary == input->prefers_old;
    }
    if (lacks_awaited_slots(a) != lacks_awaited_slots(b)) {
        return lacks_awaited_slots(b);
    }
    if (a->flawed != b->flawed) {
        return b->flawed;
    }
    if (a->lacks_slots != b->lacks_slots) {
        return b->lacks_slots;
    }
    if (a->is_unlike != b->is_unlike) {
        return b->is_unlike;
    }
    if (a->replays_long && a->replay_ms != b->replay_ms) {
        return a->replay_ms < b->replay_ms;
    }
    if (a->is_local != b->is_local) {
        return a->is_local;
    }
    return a->priority > b->priority;
}

/* Total: the node id decides in the end, so that every leader chooses the same from the same facts.
 */
static bool is_better(
    const struct choose_input *input, const struct choose_candidate *a,
    const struct choose_candidate *b)
{
    ASSERT(a->node != b->node); /* Else two leaders might choose differently. */
    return is_preferred(input, a, b) || (!is_preferred(input, b, a) && a->node < b->node);
}

bool choose_prefers(
    const struct choose_input *input, const struct choose_candidate *candidate, uint64_t node)
{
    for (uint32_t i = 0; i < input->count; i++) {
        if (input->candidates[i].node == node) {
            return is_preferred(input, candidate, &input->candidates[i]);
        }
    }
    return false;
}

uint64_t choose_primary(struct choose_input *input)
{
    const struct choose_candidate *best = NULL;

    ASSERT(input->count <= CLUSTER_MEMBERS_MAX);
    for (uint32_t i = 0; i < input->count; i++) {
        struct choose_candidate *candidate = &input->candidates[i];

        candidate->why_not = choose_judge(input, candidate);
        if (candidate->why_not != CHOOSE_ELIGIBLE) {
            continue;
        }
        if (best == NULL || candidate->node == input->named ||
            (best->node != input->named && is_better(input, candidate, best))) {
            best = candidate;
        }
    }
    ASSERT(best == NULL || (best->why_not == CHOOSE_ELIGIBLE && best->node != 0));
    return best == NULL ? 0 : best->node;
}

static bool has_more_wal(const struct choose_candidate *a, const struct choose_candidate *b)
{
    return a->marker_epoch != b->marker_epoch ? a->marker_epoch > b->marker_epoch
                                              : a->position.lsn > b->position.lsn;
}

const struct choose_candidate *choose_ahead_of(const struct choose_input *input, uint64_t node)
{
    const struct choose_candidate *most = NULL;

    for (uint32_t i = 0; i < input->count; i++) {
        most = input->candidates[i].node == node ? &input->candidates[i] : most;
    }
    ASSERT(most != NULL);
    for (uint32_t i = 0; i < input->count; i++) {
        const struct choose_candidate *candidate = &input->candidates[i];

        if (candidate->heard && candidate->has_data && !candidate->wrong_system &&
            !candidate->strayed && !candidate->torn && has_more_wal(candidate, most)) {
            most = candidate;
        }
    }
    return most->node == node ? NULL : most;
}

const char *choose_why_not_text(enum choose_why_not why_not)
{
    static const char *const texts[] = {
#define X(code, lasts, text, help) [CHOOSE_##code] = text,
        CHOOSE_WHY_NOT_MAP(X)
#undef X
    };

    ASSERT(why_not < CHOOSE_WHY_NOTS);
    return texts[why_not];
}

const char *choose_why_not_help(enum choose_why_not why_not)
{
    static const char *const help_texts[] = {
#define X(code, lasts, text, help) [CHOOSE_##code] = help,
        CHOOSE_WHY_NOT_MAP(X)
#undef X
    };

    ASSERT(why_not < CHOOSE_WHY_NOTS);
    return help_texts[why_not];
}

enum choose_lasts choose_why_not_lasts(enum choose_why_not why_not)
{
    static const enum choose_lasts lasts[] = {
#define X(code, lasts, text, help) [CHOOSE_##code] = CHOOSE_##lasts,
        CHOOSE_WHY_NOT_MAP(X)
#undef X
    };

    ASSERT(why_not < CHOOSE_WHY_NOTS);
    return lasts[why_not];
}
