#include "api/lag.h"

#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"

static void advance(struct lag *lag, uint64_t step)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        struct lag_member *member = &lag->members[i];
        const uint64_t last = u64_min(step, lag->step + LAG_STEPS);

        for (uint64_t next = lag->step + 1; member->name[0] != '\0' && next <= last; next++) {
            member->peaks[LAG_RECEIVE][next % LAG_STEPS] = 0;
            member->peaks[LAG_REPLAY][next % LAG_STEPS] = 0;
        }
    }
    lag->step = u64_max(lag->step, step);
}

static void forget_removed(struct lag *lag, const struct show *show)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        struct lag_member *member = &lag->members[i];

        if (member->name[0] != '\0' && show_find(show, member->name) == NULL) {
            memset(member, 0, sizeof *member);
        }
    }
}

/* There is a place for each member, because those of removed members are free again. */
static struct lag_member *place_of(struct lag *lag, const char *name)
{
    struct lag_member *vacant = NULL;

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        if (text_equal(lag->members[i].name, name)) {
            return &lag->members[i];
        }
        if (vacant == NULL && lag->members[i].name[0] == '\0') {
            vacant = &lag->members[i];
        }
    }
    ASSERT(vacant != NULL);
    text_copy_cut(vacant->name, sizeof vacant->name, name);
    return vacant;
}

static void raise_peak(uint64_t *peak, const struct show *show, uint64_t lsn)
{
    if (lsn != 0) {
        *peak = u64_max(*peak, show_lag(show, lsn) + 1);
    }
}

/* Without news of a primary its last position is old, and every replica would seem to keep up. */
static bool hears_primary(const struct ha_view *view)
{
    for (uint32_t i = 0; i < view->member_count; i++) {
        if (view->members[i].leader) {
            return view->members[i].fresh;
        }
    }
    return false;
}

void lag_note(struct lag *lag, const struct show *show)
{
    const struct ha_view *view = show->view;

    advance(lag, view->now_ms / LAG_STEP_MS);
    forget_removed(lag, show);
    if (!hears_primary(view)) {
        return;
    }
    for (uint32_t i = 0; i < view->member_count; i++) {
        const struct ha_member_view *member = &view->members[i];
        const struct ha_status *status = &member->status;
        const uint64_t at = lag->step % LAG_STEPS;
        struct lag_member *place;

        if (member->leader || member->member.witness || !member->fresh) {
            continue;
        }
        place = place_of(lag, member->member.name);
        raise_peak(
            &place->peaks[LAG_RECEIVE][at], show,
            u64_max(status->received_lsn, status->replayed_lsn));
        raise_peak(&place->peaks[LAG_REPLAY][at], show, status->replayed_lsn);
    }
}

uint64_t lag_peak(
    const struct lag *lag, const struct lag_member *member, enum lag_kind kind, uint32_t age)
{
    uint64_t peak;

    ASSERT(age < LAG_STEPS);
    peak = member->peaks[kind][(lag->step + LAG_STEPS - age) % LAG_STEPS];
    return peak == 0 ? LAG_UNKNOWN : peak - 1;
}
