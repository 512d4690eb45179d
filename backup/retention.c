#include "backup/retention.h"

#include "base/number.h"
#include "conf/backup.h"

#define DAY_MS UINT64_C(86400000)
#define ALL    9999999U /* The largest retention that pgBackRest takes. */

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

struct backups_expiry backups_plan_expiry(const struct backups_expiry_facts *facts)
{
    const struct conf_backup *conf = facts->conf;
    const bool has_keep = conf->keep != CONF_UNSET;
    const bool by_days = !has_keep && facts->program->retains_by_days;
    const uint64_t retention = has_keep ? (uint64_t)conf->keep : facts->program->retention;
    const uint64_t step_ms = u64_max((uint64_t)conf->full_every_ms, (uint64_t)conf->every_ms);
    const uint64_t period_ms = retention * (by_days ? DAY_MS : step_ms);
    const struct backups_item *best = find_best(facts);
    const struct backups_item *edge = NULL; /* The oldest full backup that retention keeps. */
    struct backups_expiry expiry = {.keeps_diffs = best != backups_newest(facts->backups)};
    uint32_t counted = 0;

    for (uint32_t i = facts->backups->count; i > 0 && retention != 0; i--) {
        const struct backups_item *item = &facts->backups->items[i - 1];

        if (item->is_full && edge == NULL) {
            expiry.fulls++;
            counted += item->is_repair ? 0 : 1;
            if (by_days ? item->stop_wall_ms + period_ms < facts->now_wall_ms
                        : counted == retention) {
                edge = item;
            }
        } else if (item->is_full && item > best) {
            expiry.first = item;
        }
    }
    if (edge != NULL && best < edge) {
        expiry.kept = best;
        if (facts->is_room_short || edge->stop_wall_ms > best->stop_wall_ms + period_ms) {
            expiry.wal_fulls = expiry.fulls;
        }
        expiry.fulls++;
    }
    expiry.fulls = edge == NULL || expiry.first != NULL ? 0 : expiry.fulls;
    return expiry;
}

void backups_add_expire(
    struct text *out, const struct conf_backup *conf, const struct backups_expiry *expiry)
{
    backup_add_command(out, conf, NULL);
    text_addf(
        out, BACKUP_QUIET " --repo=1 --repo1-retention-full-type=count --repo1-retention-full=%u",
        expiry->fulls == 0 ? ALL : (unsigned)expiry->fulls);
    if (expiry->keeps_diffs) {
        text_addf(out, " --repo1-retention-diff=%u", ALL);
    }
    if (expiry->wal_fulls != 0) {
        text_addf(
            out, " --repo1-retention-archive-type=full --repo1-retention-archive=%u",
            (unsigned)expiry->wal_fulls);
    }
    if (expiry->first != NULL) {
        backup_add_option(out, "set", expiry->first->label);
    }
    text_add(out, " expire");
}
