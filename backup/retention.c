#include "backup/retention.h"

#include "backup/calendar.h"
#include "base/time.h"

#define SHORT_PERCENT 5

enum worth {
    WORTH_NOTHING,
    WORTH_DAMAGED_PAGES,
    WORTH_UNVERIFIED,
    WORTH_SOUND,
};

static enum worth find_worth(
    const struct backups_expiry_facts *facts, const struct backups_item *item,
    const struct backups_item *full)
{
    if (item->is_broken || item->lacks_wal ||
        (item->is_current && !backups_lead_to(item, facts->timeline, facts->history))) {
        return WORTH_NOTHING;
    }
    if (item->has_bad_pages || full->has_bad_pages) {
        return WORTH_DAMAGED_PAGES;
    }
    return facts->conf->verify && full->stop_wall_ms > facts->backups->verified.wall_ms
               ? WORTH_UNVERIFIED
               : WORTH_SOUND;
}

/* The newest one of the best backups. */
static const struct backups_item *find_best(const struct backups_expiry_facts *facts)
{
    const struct backups_item *full = facts->backups->items;
    const struct backups_item *best = NULL;
    enum worth most = WORTH_NOTHING;

    for (uint32_t i = 0; i < facts->backups->count; i++) {
        const struct backups_item *item = &facts->backups->items[i];

        full = item->is_full ? item : full;
        if (find_worth(facts, item, full) >= most) {
            most = find_worth(facts, item, full);
            best = item;
        }
    }
    return best;
}

/* What `keep`, or else pgBackRest's file, says. */
struct rule {
    uint64_t amount; /* Of full backups, or of days; 0: nothing expires. */
    bool is_by_days;
    uint64_t period_ms; /* About how far back that reaches. */
};

static struct rule find_rule(const struct backups_expiry_facts *facts)
{
    struct rule rule = {.amount = (uint64_t)facts->conf->keep};

    if (facts->conf->keep == CONF_UNSET) {
        rule.amount = facts->program->retention;
        rule.is_by_days = facts->program->retains_by_days;
    }
    rule.period_ms =
        rule.amount * (rule.is_by_days ? BACKUPS_DAY_MS : backups_full_step_ms(facts->conf));
    return rule;
}

/* The oldest full backup that the rule keeps. NULL: it would keep more than there are. */
static const struct backups_item *find_edge_of_rule(
    const struct backups_expiry_facts *facts, struct rule rule)
{
    uint64_t counted = 0;

    for (uint32_t i = facts->backups->count; i > 0 && rule.amount != 0; i--) {
        const struct backups_item *item = &facts->backups->items[i - 1];

        if (!item->is_full) {
            continue;
        }
        counted += item->is_repair ? 0 : 1;
        if (rule.is_by_days ? item->stop_wall_ms + rule.period_ms < facts->now_wall_ms
                            : counted == rule.amount) {
            return item;
        }
    }
    return NULL;
}

/* The full backup from which a restore goes keep_days back, or else the oldest one. An older one
 * stands in for a damaged one, but only for one step, or lasting damage would keep all backups. */
static const struct backups_item *find_edge_of_days(const struct backups_expiry_facts *facts)
{
    const uint64_t reach_ms = (uint64_t)facts->conf->keep_days * BACKUPS_DAY_MS;

    for (uint32_t i = facts->backups->count; i > 0; i--) {
        const struct backups_item *item = &facts->backups->items[i - 1];
        const uint64_t age_ms = time_since(facts->now_wall_ms, backups_first_wall_ms(item));
        const bool is_damaged = item->is_broken || item->lacks_wal;

        if (item->is_full &&
            age_ms >= reach_ms + (is_damaged ? backups_full_step_ms(facts->conf) : 0)) {
            return item;
        }
    }
    return facts->backups->items;
}

/* Counts from `first` on, and stops before `end`. */
static uint32_t count_fulls(const struct backups_item *first, const struct backups_item *end)
{
    uint32_t count = 0;

    for (const struct backups_item *item = first; item < end; item++) {
        count += item->is_full ? 1 : 0;
    }
    return count;
}

/* The next full backup behind `item`, or else `end`. */
static const struct backups_item *next_full(
    const struct backups_item *item, const struct backups_item *end)
{
    do {
        item++;
    } while (item < end && !item->is_full);
    return item;
}

/* True if a full backup would go with this edge. That of the best backup always stays. */
static bool frees_room(
    const struct backups *backups, const struct backups_item *edge, const struct backups_item *best)
{
    return count_fulls(backups->items, edge) > (best < edge ? 1U : 0U);
}

/* If room is short, keep_days gives up one full backup at a time, because that may be enough. */
static void keep_for_days(
    const struct backups_expiry_facts *facts, const struct backups_item *best,
    struct backups_expiry *expiry)
{
    const struct backups_item *edge = find_edge_of_days(facts);
    const bool is_short = backups_find_room(facts->backups, facts->program) != BACKUPS_ROOM_ENOUGH;

    while (is_short && edge < expiry->edge && !frees_room(facts->backups, edge, best)) {
        edge = next_full(edge, expiry->edge);
        expiry->yields = frees_room(facts->backups, edge, best);
    }
    if (edge < expiry->edge) {
        expiry->edge = edge;
    }
}

/* pgBackRest keeps only the newest backups, so those between `best` and the edge go one by one. */
static void keep_best(
    const struct backups_expiry_facts *facts, const struct backups_item *best, struct rule rule,
    struct backups_expiry *expiry)
{
    const struct backups_item *between = next_full(best, expiry->edge);

    expiry->kept = best;
    if (backups_find_room(facts->backups, facts->program) == BACKUPS_ROOM_NONE ||
        expiry->edge->stop_wall_ms > best->stop_wall_ms + rule.period_ms) {
        expiry->wal_fulls = expiry->fulls;
    }
    if (between < expiry->edge) {
        expiry->first = between;
        expiry->fulls = 0;
    } else {
        expiry->fulls++;
    }
}

struct backups_expiry backups_plan_expiry(const struct backups_expiry_facts *facts)
{
    const struct backups *backups = facts->backups;
    const struct rule rule = find_rule(facts);
    const struct backups_item *best = find_best(facts);
    struct backups_expiry expiry = {
        .keeps_diffs = best != backups_newest(backups),
        .edge = find_edge_of_rule(facts, rule),
    };

    if (best == NULL || expiry.edge == NULL) {
        return expiry;
    }
    if (facts->conf->keep_days > 0) {
        keep_for_days(facts, best, &expiry);
    }
    expiry.fulls = count_fulls(expiry.edge, backups->items + backups->count);
    if (best < expiry.edge) {
        keep_best(facts, best, rule, &expiry);
    }
    return expiry;
}

bool backups_may_expire(const char *history, uint64_t now_wall_ms)
{
    for (struct backups_left left; backups_next_left(&history, &left);) {
        if (now_wall_ms < left.wall_ms + 7 * BACKUPS_DAY_MS) {
            return false;
        }
    }
    return true;
}

enum backups_room backups_find_room(
    const struct backups *backups, const struct backups_program *program)
{
    const struct backups_item *full = backups_newest_full(backups);

    if (program->total_bytes != 0 && full != NULL &&
        program->free_bytes <= full->stored_bytes + full->stored_bytes / 4) {
        return BACKUPS_ROOM_NONE;
    }
    if (program->free_bytes < program->total_bytes / 100 * SHORT_PERCENT) {
        return BACKUPS_ROOM_SHORT;
    }
    return BACKUPS_ROOM_ENOUGH;
}
