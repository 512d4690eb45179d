#include "ha/events/notices.h"

#include <string.h>

#include "base/bytes.h"
#include "base/number.h"
#include "base/time.h"
#include "ha/findings/outlook.h"
#include "ha/ha_impl.h"
#include "ha/report/view.h"

#define AGAIN_FIRST_MS 5000
#define AGAIN_MOST_MS  300000

#define EFFECTS_LASTED_MS 30000  /* pgctl/effects/ finds no outage that is younger. */
#define EFFECTS_AGAIN_MS  150000 /* By then it has found one again, even of rare clients. */

/* The subject and the text of a finding may have numbers that change all the time. */
static uint32_t sum_codes(const struct findings *findings, const char *member)
{
    const uint32_t member_crc = crc32c(0, member, strlen(member));
    struct finding one;
    uint32_t last = 0;
    uint32_t sum = 0;

    for (size_t at = 0; findings_next(findings, &at, &one);) {
        const uint32_t crc = crc32c(member_crc, one.name, strlen(one.name));

        sum += one.level != FINDING_NOTE && crc != last ? crc : 0;
        last = crc;
    }
    return sum;
}

struct event_verdict notices_sum_up(const struct ha_view *view)
{
    struct event_verdict verdict = {view->verdict.level, sum_codes(&view->findings, "")};

    for (uint32_t i = 0; i < view->member_count; i++) {
        verdict.sum += sum_codes(&view->members[i].findings, view->members[i].member.name);
    }
    return verdict;
}

uint64_t notices_find_age(const struct ha_view *view)
{
    struct finding one;

    for (uint32_t i = 0; i < view->member_count; i++) {
        for (size_t at = 0; findings_next(&view->members[i].findings, &at, &one);) {
            if (one.topic == TOPIC_EFFECTS && one.level == FINDING_WRONG) {
                return EFFECTS_LASTED_MS;
            }
        }
    }
    return 0;
}

bool notices_lack_writes(const struct ha_view *view)
{
    for (uint32_t i = 0; i < view->member_count; i++) {
        if (view->members[i].leader) {
            return view->members[i].status.clients.lacks_writes;
        }
    }
    return true;
}

static void take_risk(void *has_risk, const char *member, const struct finding *one)
{
    (void)member;
    *(bool *)has_risk |= one->level != FINDING_NOTE && (one->code == FINDING_CLUSTER_PAUSED ||
                                                        one->code == FINDING_FAILOVER_IMPOSSIBLE);
}

bool notices_find_risk(const struct ha_view *view)
{
    bool has_risk = false;

    outlook_collect(
        &(struct outlook){view, "", view->cluster->pause_index != 0, take_risk, &has_risk});
    return has_risk;
}

uint32_t notices_find_place(const struct ha *ha)
{
    uint32_t place = 0;

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const uint64_t node = ha->cluster.members[i].id;

        place += node != 0 && node < ha->self && ha_stays(ha, node) ? 1 : 0;
    }
    return place;
}

static void watch_turn(struct notice_turn *turn, bool is_due, uint64_t subject, uint64_t now_ms)
{
    if (!is_due || subject != turn->subject) {
        *turn = (struct notice_turn){.subject = subject};
    }
    time_watch(&turn->due_ms, is_due, now_ms);
}

static bool has_turn(
    const struct notice_turn *turn, uint64_t settle_ms, const struct notice_moment *moment)
{
    const uint64_t wait_ms = settle_ms + (uint64_t)moment->place * NOTICE_TURN_MS;

    return time_has_lasted(turn->due_ms, wait_ms, moment->now_ms) &&
           time_since(moment->now_ms, turn->failed_ms) >=
               time_pause(AGAIN_FIRST_MS, turn->failures, AGAIN_MOST_MS);
}

/* --- Changes of the primary. --- */

/* What there is to tell of this change; NOTHING: people know it. */
static enum event_told find_news(const struct event_store *store, const struct event_change *change)
{
    static const enum event_told by_loss[] = {
        [EVENT_LOSS_POSSIBLE] = EVENT_TOLD_POSSIBLE_LOSS,
        [EVENT_LOSS_NONE] = EVENT_TOLD_NO_LOSS,
        [EVENT_LOSS_CERTAIN] = EVENT_TOLD_LOSS,
    };
    enum event_told told;

    if (change->outage.kept_serving ||
        (change->head.wall_ms < store->tells_since_wall_ms && change->told == EVENT_TOLD_NOTHING)) {
        return EVENT_TOLD_NOTHING;
    }
    told = by_loss[event_loss_of(store, change).state];
    return told > change->told ? told : EVENT_TOLD_NOTHING;
}

/* The oldest one goes first. After a failure the next one does, so none can hold up the others. */
static struct notice look_at_changes(
    struct notice_turn *turn, const struct event_store *store, uint64_t now_ms)
{
    struct notice due[EVENT_CHANGES_MAX];
    uint64_t subject = 0;
    uint32_t count = 0;

    for (uint32_t i = 0; i < store->change_count; i++) {
        const struct notice notice = {
            .kind = NOTICE_CHANGE,
            .epoch = store->changes[i].head.id,
            .told = find_news(store, &store->changes[i]),
        };
        uint32_t place = count;

        if (notice.told == EVENT_TOLD_NOTHING) {
            continue;
        }
        for (; place > 0 && due[place - 1].epoch > notice.epoch; place--) {
            due[place] = due[place - 1];
        }
        due[place] = notice;
        count++;
    }
    /* Later changes do not put the oldest one off, however quickly they come. */
    subject = count == 0 ? 0 : due[0].epoch;
    watch_turn(turn, count > 0, subject, now_ms);
    return count == 0 ? (struct notice){.kind = NOTICE_NONE} : due[turn->failures % count];
}

/* --- The verdict. --- */

static bool is_same(struct event_verdict one, struct event_verdict other)
{
    return one.level == other.level && one.sum == other.sum;
}

/* Two nodes may see different things for days. So a node tells only a change of its own verdict,
 * and not even that if another node has told the same level since. */
static void look_at_verdict(
    struct notices *notices, const struct event_store *store, const struct notice_moment *moment)
{
    const struct event_told_verdict *told = &store->told_verdict;
    const uint64_t now_ms = moment->now_ms;
    uint64_t age_ms;

    if (!notices->has_looked || !is_same(notices->own, moment->verdict)) {
        notices->own = moment->verdict;
        notices->has_looked = true;
        notices->rank_before = told->rank;
    }
    if (is_same(notices->own, told->verdict) ||
        (notices->own.level == told->verdict.level && told->rank != notices->rank_before)) {
        notices->settled = notices->own;
        notices->has_settled = true;
    }
    time_watch(
        &notices->differs_ms, !notices->has_settled || !is_same(notices->own, notices->settled),
        now_ms);
    /* Other symptoms of an outage that people know of wait for the whole delay. */
    age_ms = notices->settled.level == VERDICT_WRONG ? 0 : moment->age_ms;
    watch_turn(
        &notices->turns[NOTICE_VERDICT],
        notices->differs_ms != 0 &&
            time_since(now_ms, notices->differs_ms) + age_ms >= moment->delay_ms,
        told->rank, now_ms);
}

/* Returns what `moment` becomes with the time before it. */
static struct notice_moment remember(
    struct notices *notices, const struct event_store *store, struct notice_moment moment)
{
    /* A risk of which people know does not wait again after a restart of this daemon. */
    time_watch(&notices->risk_ms, moment.risk_delay_ms != 0, moment.now_ms);
    moment.verdict.sum +=
        time_has_lasted(notices->risk_ms, moment.risk_delay_ms, moment.now_ms) ||
        (notices->risk_ms != 0 && store->told_verdict.verdict.sum == moment.verdict.sum + 1);
    if (moment.age_ms != 0) {
        notices->outage_ms = moment.now_ms;
    } else if (!moment.lacks_writes || store->told_verdict.verdict.level == VERDICT_OK) {
        notices->outage_ms = 0;
    }
    /* A new primary has to find an outage anew, and refused clients may only try more rarely. */
    if (notices->outage_ms != 0 && moment.verdict.level == VERDICT_OK) {
        moment.delay_ms = u64_max(moment.delay_ms, EFFECTS_AGAIN_MS);
    }
    return moment;
}

struct notice notices_look(
    struct notices *notices, struct event_store *store, const struct notice_moment *moment)
{
    const struct notice_moment whole = remember(notices, store, *moment);
    struct notice change;

    /* The second case is a clock that was set back. */
    if (store->tells_since_wall_ms == 0 || store->tells_since_wall_ms > moment->wall_ms) {
        store->tells_since_wall_ms = moment->wall_ms;
        store->is_unsaved = true;
    }
    change = look_at_changes(&notices->turns[NOTICE_CHANGE], store, moment->now_ms);
    look_at_verdict(notices, store, &whole);
    if (has_turn(&notices->turns[NOTICE_CHANGE], NOTICE_SETTLE_MS, moment)) {
        return change;
    }
    return (struct notice){
        .kind = has_turn(&notices->turns[NOTICE_VERDICT], 0, moment) ? NOTICE_VERDICT : NOTICE_NONE,
        .verdict = notices->own,
        .has_risk = whole.verdict.sum != moment->verdict.sum,
        .lacks_writes = notices->outage_ms != 0,
    };
}

void notices_rest(struct notices *notices, struct event_store *store)
{
    *notices = (struct notices){.has_looked = false};
    store->is_unsaved = true;
    store->tells_since_wall_ms = 0;
}

void notices_done(
    struct notices *notices, struct event_store *store, const struct notice *notice,
    bool has_succeeded, uint64_t now_ms, uint64_t wall_ms)
{
    const struct event_change *known = event_find_change(store, notice->epoch);

    if (!has_succeeded) {
        notices->turns[notice->kind].failures++;
        notices->turns[notice->kind].failed_ms = now_ms;
    } else if (notice->kind == NOTICE_VERDICT) {
        const struct event_told_verdict told = {
            .rank = u64_max(store->told_verdict.rank + 1, wall_ms), .verdict = notice->verdict};

        event_merge_verdict(store, &told, true);
        notices->settled = notice->verdict;
        notices->has_settled = true;
        notices->rank_before = told.rank;
        notices->differs_ms = 0;
    } else if (known != NULL) {
        struct event_change change = *known;

        change.told = notice->told;
        event_merge_change(store, &change, true);
    }
}
