/*
 * A plan can begin to succeed only where a backup ends or a line begins. So the walk asks for a
 * plan at each such time, and skips those that the last plan reaches.
 */
#include "backup/windows.h"

#include <string.h>

#include "backup/plan.h"
#include "base/number.h"
#include "base/time.h"

struct walk {
    const struct backups_source *source;
    const struct backups_damage *damage;
    struct pg_windows windows;
    bool ends_in_remnant; /* The last window is a backup whose later WAL has expired. */
};

/* If there are too many, the oldest window and the newest ones stay. */
static void append(struct pg_windows *windows, uint64_t from_wall_ms, uint64_t to_wall_ms)
{
    struct pg_window *items = windows->items;
    struct pg_window *last = windows->count == 0 ? NULL : &items[windows->count - 1];

    if (from_wall_ms > to_wall_ms) {
        return;
    }
    if (last != NULL && from_wall_ms <= time_add(last->to_wall_ms, 1)) {
        last->to_wall_ms = u64_max(last->to_wall_ms, to_wall_ms);
        return;
    }
    if (windows->count == PG_WINDOWS_MAX) {
        memmove(&items[1], &items[2], (PG_WINDOWS_MAX - 2) * sizeof *items);
        windows->count--;
    }
    items[windows->count++] = (struct pg_window){from_wall_ms, to_wall_ms};
}

void backups_cut_windows(struct pg_windows *windows, uint64_t from_wall_ms, uint64_t to_wall_ms)
{
    const struct pg_windows before = *windows;

    windows->count = 0;
    windows->is_open = before.is_open && to_wall_ms != UINT64_MAX;
    for (uint32_t i = 0; i < before.count; i++) {
        const struct pg_window *one = &before.items[i];

        append(windows, one->from_wall_ms, u64_min(one->to_wall_ms, from_wall_ms));
        append(windows, u64_max(one->from_wall_ms, to_wall_ms), one->to_wall_ms);
    }
}

static bool grows(const struct walk *walk, const struct backups_plan *plan)
{
    /* A line that goes beyond the primary's next WAL has been abandoned. */
    if (plan->is_cut && plan->reach.end.lsn > walk->damage->growing_lsn) {
        return false;
    }
    return plan->until_wall_ms == UINT64_MAX && walk->damage->growing_lsn != 0 &&
           plan->reach.end.lsn >= walk->damage->growing_lsn;
}

static bool is_remnant(const struct backups *backups, const struct backups_plan *plan)
{
    const uint32_t bytes = backups->segment_bytes;

    return backups_segment_lsn(plan->backup->stop_segment, bytes) + bytes == plan->reach.end.lsn &&
           backups_gap_is_expiry(backups, &plan->reach);
}

/* Of several remnants in a row, only the last sound one is worth a window. */
static void add_remnant(struct walk *walk, const struct backups_item *backup)
{
    const uint64_t wall_ms = backups_first_wall_ms(backup);
    struct pg_windows *windows = &walk->windows;

    if (windows->count > 0 && backup->has_bad_pages) {
        return;
    }
    if (walk->ends_in_remnant) {
        windows->count--;
    }
    append(windows, wall_ms, wall_ms);
    walk->ends_in_remnant = windows->items[windows->count - 1].from_wall_ms == wall_ms;
}

/* Adds the times from `wall_ms` on that this plan reaches. Returns up to when all are judged. */
static uint64_t add_window(struct walk *walk, const struct backups_plan *plan, uint64_t wall_ms)
{
    uint64_t last_wall_ms;

    if (grows(walk, plan)) {
        append(&walk->windows, wall_ms, u64_max(wall_ms, walk->damage->grown_wall_ms));
        walk->windows.is_open = true;
        return UINT64_MAX;
    }
    if (wall_ms == backups_first_wall_ms(plan->backup) && is_remnant(walk->source->backups, plan)) {
        add_remnant(walk, plan->backup);
        return wall_ms;
    }
    last_wall_ms = backups_plan_last_wall_ms(walk->source, plan);
    append(&walk->windows, wall_ms, last_wall_ms);
    walk->ends_in_remnant = false;
    return u64_max(wall_ms, last_wall_ms);
}

/* When the next backup after this time ends; UINT64_MAX: there is none. */
static uint64_t next_backup_wall_ms(const struct backups *backups, uint64_t wall_ms)
{
    uint64_t next_wall_ms = UINT64_MAX;

    for (uint32_t i = 0; i < backups->count; i++) {
        const struct backups_item *item = &backups->items[i];

        if (item->is_current && !item->is_broken && !item->lacks_wal &&
            backups_first_wall_ms(item) > wall_ms) {
            next_wall_ms = u64_min(next_wall_ms, backups_first_wall_ms(item));
        }
    }
    return next_wall_ms;
}

/* Replay would create a tablespace in the directory that a node uses for it. */
static void cut_new_tablespaces(const struct backups *backups, struct pg_windows *windows)
{
    for (uint32_t i = 0; i < backups->count; i++) {
        const struct backups_item *item = &backups->items[i];

        if (item->tablespace_wall_ms != 0) {
            backups_cut_windows(windows, item->tablespace_wall_ms, backups_first_wall_ms(item));
        }
    }
}

struct pg_windows backups_find_windows(
    const struct backups_source *source, const struct backups_damage *damage)
{
    struct walk walk = {.source = source, .damage = damage, .windows.are_known = true};
    uint64_t wall_ms = next_backup_wall_ms(source->backups, 0);

    while (wall_ms < UINT64_MAX / 1000) {
        const struct backups_target target = {.kind = BACKUPS_TO_TIME, .wall_us = wall_ms * 1000};
        const struct backups_plan plan = backups_plan(source, &target);

        if (plan.verdict == BACKUPS_RESTORES) {
            wall_ms = add_window(&walk, &plan, wall_ms);
        }
        wall_ms =
            u64_min(next_backup_wall_ms(source->backups, wall_ms), time_add(plan.until_wall_ms, 1));
    }
    cut_new_tablespaces(source->backups, &walk.windows);
    return walk.windows;
}
