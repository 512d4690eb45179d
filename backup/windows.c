/*
 * Each restore ends an era. A time is restored on the line of timelines that served at that time,
 * so each era has its own line, and its own gaps.
 */
#include "backup/windows.h"

#include <string.h>

#include "base/number.h"
#include "pgctl/format/history.h"
#include "pgctl/format/wal.h"

struct era {
    uint32_t timeline;
    const char *history;
    struct pg_window time;
    bool may_have_expired; /* Expiry explains each of its gaps so far. */
    uint64_t end_lsn;      /* As in struct backups_left. */
};

/* Backups that lead to the same end. */
struct stretch {
    const struct backups_item *first;
    const struct backups_item *last;
    struct backups_reach reach;
};

/* If there are too many, the oldest window and the newest ones stay. */
static void append(struct pg_windows *windows, uint64_t from_wall_ms, uint64_t to_wall_ms)
{
    struct pg_window *items = windows->items;
    struct pg_window *last = windows->count == 0 ? NULL : &items[windows->count - 1];

    if (from_wall_ms > to_wall_ms) {
        return;
    }
    if (last != NULL && from_wall_ms <= last->to_wall_ms) {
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

static bool is_on_its_way(const struct backups_sources *sources, struct pg_position file)
{
    const struct pg_position oldest = sources->unarchived;

    return oldest.timeline != 0 &&
           (file.timeline == oldest.timeline ? file.lsn >= oldest.lsn
                                             : file.timeline > oldest.timeline);
}

/* Expiry leaves to an old backup exactly the segments from its start to its stop. */
static bool has_expired(const struct backups *backups, const struct stretch *stretch)
{
    const uint32_t bytes = backups->segment_bytes;
    bool follows_one = false;
    bool precedes_one = false;

    for (uint32_t i = 0; i < backups->count; i++) {
        const struct backups_item *item = &backups->items[i];

        follows_one |=
            backups_segment_lsn(item->stop_segment, bytes) + bytes == stretch->reach.end.lsn;
        precedes_one |=
            backups_segment_lsn(item->start_segment, bytes) == stretch->reach.resume_lsn;
    }
    return follows_one && precedes_one;
}

/* `next` is the first backup behind the stretch, or NULL. */
static void end_stretch(
    const struct backups_sources *sources, struct era *era, const struct stretch *stretch,
    const struct backups_item *next, struct backups_windows *windows)
{
    const struct backups_reach *reach = &stretch->reach;
    const struct wal_shape shape = {.segment_bytes = sources->archive->segment_bytes};
    const bool is_present = era->time.to_wall_ms == UINT64_MAX;
    const bool waits = reach->has_gap && is_on_its_way(sources, reach->end);
    const uint64_t first_wall_ms = backups_first_wall_ms(stretch->first);
    const uint64_t from_wall_ms = u64_max(first_wall_ms, era->time.from_wall_ms);
    uint64_t to_wall_ms = backups_first_wall_ms(stretch->last);
    char name[WAL_SEGMENT_NAME_SIZE];

    windows->awaits_wal |= waits;
    era->may_have_expired &= next != NULL && has_expired(sources->backups, stretch);
    if (next == NULL && (!reach->has_gap || waits) && reach->end.lsn >= era->end_lsn) {
        windows->shown.is_open = is_present;
        to_wall_ms =
            u64_max(u64_max(to_wall_ms, from_wall_ms), reach->arrived_wall_ms / 1000 * 1000);
        to_wall_ms = is_present ? to_wall_ms : era->time.to_wall_ms;
    } else if (era->may_have_expired) {
        /* Of the backups without later WAL, only the last sound one is worth a window. */
        if (windows->shown.count > 0 && stretch->first->has_bad_pages) {
            return;
        }
        windows->shown.count = era->time.from_wall_ms == 0 ? 0 : windows->shown.count;
        to_wall_ms = first_wall_ms;
    } else {
        /* A segment may arrive long after its last commit, so its time promises nothing. */
        to_wall_ms = sources->find_commit(sources->owner, reach->end, era->history);
        to_wall_ms = u64_max(to_wall_ms, first_wall_ms);
        windows->has_ended = is_present && next == NULL;
        /* Backups without annotations do not say why they were made. */
        if (!waits && (next == NULL ? is_present || (reach->has_gap && era->end_lsn != 0)
                                    : !next->follows_gap &&
                                          (next->cluster != 0 || stretch->last->cluster != 0))) {
            wal_segment_print(reach->end.timeline, reach->end.lsn, shape, name);
            if (reach->lacks_history) {
                name[BACKUPS_TIMELINE_DIGITS] = '\0';
            }
            backups_note_add(&windows->damage, name);
        }
    }
    append(&windows->shown, from_wall_ms, u64_min(to_wall_ms, era->time.to_wall_ms));
}

static void add_era(
    const struct backups_sources *sources, struct era *era, struct backups_windows *windows)
{
    const uint32_t bytes = sources->archive->segment_bytes;
    struct stretch stretch = {.first = NULL};

    for (uint32_t i = 0; i < sources->backups->count; i++) {
        struct backups_item *item = &sources->backups->items[i];
        struct backups_reach reach;

        if (!item->is_current || item->is_broken ||
            !backups_lead_to(item, era->timeline, era->history)) {
            continue;
        }
        if (backups_segment_lsn(item->stop_segment, bytes) < stretch.reach.end.lsn) {
            stretch.last = item;
            continue;
        }
        reach = backups_reach(sources->archive, item, era->timeline, era->history);
        item->lacks_wal = !reach.is_consistent;
        if (item->lacks_wal && is_on_its_way(sources, reach.end)) {
            windows->awaits_wal = true;
        } else if (item->lacks_wal) {
            backups_note_add(&windows->damage, item->label);
        } else if (stretch.first == NULL || stretch.reach.has_gap) {
            if (stretch.first != NULL) {
                end_stretch(sources, era, &stretch, item, windows);
            }
            stretch = (struct stretch){.first = item, .last = item, .reach = reach};
        }
    }
    if (stretch.first != NULL) {
        end_stretch(sources, era, &stretch, NULL, windows);
    }
}

/* The era that was in effect just after this time. Each restore begins a higher timeline. */
static struct era find_era(const struct backups_sources *sources, uint64_t wall_ms)
{
    struct era era = {
        sources->timeline, sources->history, {0, UINT64_MAX},
          true, 0
    };
    const char *text = sources->history;

    for (struct backups_left left; backups_next_left(&text, &left);) {
        if (left.wall_ms > wall_ms && left.timeline < era.timeline) {
            era.timeline = left.timeline;
            era.time.to_wall_ms = left.wall_ms;
            era.end_lsn = left.end_lsn;
        }
    }
    if (era.timeline != sources->timeline) {
        era.history = sources->read_history(sources->owner, era.timeline);
    }
    return era;
}

static uint32_t find_foreign_timeline(const struct backups_sources *sources)
{
    const struct backups_archive *archive = sources->archive;
    const char *archived = sources->read_history(sources->owner, sources->timeline);

    if (archived[0] != '\0' && sources->history[0] != '\0' &&
        !history_is_same(archived, sources->history)) {
        return sources->timeline;
    }
    for (uint32_t i = 0; i < archive->history_count; i++) {
        if (archive->histories[i] > sources->timeline) {
            return archive->histories[i];
        }
    }
    return 0;
}

void backups_find_windows(const struct backups_sources *sources, struct backups_windows *windows)
{
    const struct backups *backups = sources->backups;
    const struct backups_item *oldest = backups_oldest(backups);

    *windows = (struct backups_windows){
        .shown.are_known = true, .foreign_timeline = find_foreign_timeline(sources)};
    /* The newest damage comes first, because the note has no room for all. */
    for (uint32_t i = backups->count; i > 0; i--) {
        const struct backups_item *item = &backups->items[i - 1];

        if (item->is_current && backups_note_has(&backups->verified, item->label)) {
            backups_note_add(&windows->damage, item->label);
        }
    }
    for (uint64_t wall_ms = 0; oldest != NULL && wall_ms != UINT64_MAX;) {
        struct era era = find_era(sources, u64_max(wall_ms, oldest->stop_wall_ms));

        era.time.from_wall_ms = wall_ms;
        add_era(sources, &era, windows);
        wall_ms = era.time.to_wall_ms;
    }
    for (uint32_t i = 0; i < backups->count; i++) {
        const struct backups_item *item = &backups->items[i];

        if (item->tablespace_wall_ms != 0) {
            backups_cut_windows(
                &windows->shown, item->tablespace_wall_ms, backups_first_wall_ms(item));
        }
    }
}
