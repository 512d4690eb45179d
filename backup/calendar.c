#include "backup/calendar.h"

#include "base/number.h"
#include "base/time.h"

#define CLOCKS_MS      UINT64_C(600000) /* The clocks of two nodes may differ by this much. */
#define GRACE_PER_STEP 4

static uint64_t slot_after(const struct conf_backup *conf, uint64_t wall_ms)
{
    const uint64_t step_ms = (uint64_t)conf->every_ms;
    const uint64_t phase_ms = (uint64_t)conf->at_ms % step_ms;

    return (wall_ms + step_ms - phase_ms) / step_ms * step_ms + phase_ms;
}

static uint64_t any_due_wall_ms(
    const struct backups *backups, const struct conf_backup *conf, uint64_t now_wall_ms)
{
    const struct backups_item *newest = backups_newest(backups);

    if (newest == NULL) {
        return 0;
    }
    if (newest->stop_wall_ms > now_wall_ms + CLOCKS_MS) {
        return now_wall_ms; /* A wrong clock must not put off all backups until its time comes. */
    }
    return slot_after(conf, newest->stop_wall_ms);
}

/* From when on a scheduled backup is a full one. Half a step earlier counts too, or the full backup
 * would come a day later each week. */
static uint64_t full_from_wall_ms(const struct backups *backups, const struct conf_backup *conf)
{
    for (uint32_t i = backups->count; i > 0; i--) {
        const struct backups_item *item = &backups->items[i - 1];

        if (item->is_current && item->is_full && !item->is_repair) {
            return time_since(
                item->start_wall_ms + (uint64_t)conf->full_every_ms, (uint64_t)conf->every_ms / 2);
        }
    }
    return 0;
}

/* A slot that the schedule itself has served stays served. So a shorter full_every starts no full
 * backup in the middle of the day. */
static uint64_t full_due_wall_ms(const struct backups *backups, const struct conf_backup *conf)
{
    const uint64_t before_wall_ms = time_since(full_from_wall_ms(backups, conf), 1);

    for (uint32_t i = backups->count; i > 0; i--) {
        const struct backups_item *item = &backups->items[i - 1];

        if (item->is_current && (item->is_full || item->is_scheduled)) {
            return slot_after(conf, u64_max(before_wall_ms, item->stop_wall_ms));
        }
    }
    return 0;
}

uint64_t backups_due_wall_ms(
    const struct backups *backups, const struct conf_backup *conf, uint64_t now_wall_ms)
{
    return u64_min(any_due_wall_ms(backups, conf, now_wall_ms), full_due_wall_ms(backups, conf));
}

bool backups_want_full(
    const struct backups *backups, const struct conf_backup *conf, uint64_t now_wall_ms)
{
    return backups_due_wall_ms(backups, conf, now_wall_ms) <= now_wall_ms &&
           full_from_wall_ms(backups, conf) <= now_wall_ms;
}

static bool is_overdue(
    const struct backups *backups, const struct conf_backup *conf, uint64_t late_ms)
{
    const struct backups_item *full = backups_newest_full(backups);
    const uint64_t grace_ms = u64_min((uint64_t)conf->every_ms / GRACE_PER_STEP, BACKUPS_DAY_MS);

    return full != NULL &&
           late_ms > grace_ms + 2 * time_since(full->stop_wall_ms, full->start_wall_ms);
}

bool backups_are_overdue(
    const struct backups *backups, const struct conf_backup *conf, uint64_t now_wall_ms)
{
    return is_overdue(
        backups, conf, time_since(now_wall_ms, any_due_wall_ms(backups, conf, now_wall_ms)));
}

bool backups_full_is_overdue(
    const struct backups *backups, const struct conf_backup *conf, uint64_t now_wall_ms)
{
    return is_overdue(backups, conf, time_since(now_wall_ms, full_due_wall_ms(backups, conf)));
}

uint64_t backups_full_step_ms(const struct conf_backup *conf)
{
    return u64_max((uint64_t)conf->full_every_ms, (uint64_t)conf->every_ms);
}

bool backups_may_repair(const struct backups *backups, uint64_t now_wall_ms)
{
    for (uint32_t i = 0; i < backups->count; i++) {
        if (backups->items[i].is_repair &&
            now_wall_ms < backups->items[i].stop_wall_ms + BACKUPS_DAY_MS) {
            return false;
        }
    }
    return true;
}
