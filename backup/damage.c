/*
 * A time is restored on the line of timelines that served at that time. So each line that a restore
 * has left has gaps of its own.
 */
#include "backup/damage.h"

#include <string.h>

#include "backup/line.h"
#include "base/number.h"
#include "pgctl/format/history.h"
#include "pgctl/format/wal.h"

/* The search along one line. */
struct search {
    const struct backups_source *source;
    const struct backups_primary *primary;
    struct backups_left line;
    const char *history;
    bool may_have_expired; /* Expiry explains each gap so far. */
    struct backups_damage *damage;
};

/* Backups that lead to the same end. */
struct stretch {
    const struct backups_item *last;
    struct backups_reach reach;
};

static bool is_on_its_way(const struct search *search, struct pg_position file)
{
    const struct pg_position oldest = search->primary->unarchived;

    if (file.timeline == oldest.timeline) {
        return file.lsn >= oldest.lsn;
    }
    return oldest.timeline != 0 && file.timeline > oldest.timeline;
}

static void note_gap(const struct search *search, const struct backups_reach *reach)
{
    const struct wal_shape shape = {.segment_bytes = search->source->archive->segment_bytes};
    char name[WAL_SEGMENT_NAME_SIZE];

    wal_segment_print(reach->end.timeline, reach->end.lsn, shape, name);
    if (reach->lacks_history) {
        name[BACKUPS_TIMELINE_DIGITS] = '\0';
    }
    backups_note_add(&search->damage->note, name);
}

/* While the last sound backup outlives the retention, the ones behind it expire. They take with
 * them what explained a gap there, so that gap must not come back as new damage. After a restore,
 * the full backup of `next` may lie on another line. */
static bool is_beyond_retention(
    const struct search *search, const struct stretch *stretch, const struct backups_item *next)
{
    const struct backups_item *full = next;

    while (full > stretch->last && !full->is_full) {
        full--;
    }
    return search->primary->edge != NULL && full > stretch->last && full <= search->primary->edge;
}

/* `next` is the first backup behind the gap. */
static void judge_gap(
    struct search *search, const struct stretch *stretch, const struct backups_item *next)
{
    /* Backups without annotations do not say why they were made. */
    const bool may_be_expected =
        next->follows_gap || (next->cluster == 0 && stretch->last->cluster == 0);

    search->may_have_expired &= backups_gap_is_expiry(search->source->backups, &stretch->reach);
    if (is_on_its_way(search, stretch->reach.end)) {
        search->damage->awaits_wal = true;
    } else if (
        !search->may_have_expired && !may_be_expected &&
        !is_beyond_retention(search, stretch, next)) {
        note_gap(search, &stretch->reach);
    }
}

static void judge_end(const struct search *search, const struct stretch *stretch)
{
    const struct backups_reach *reach = &stretch->reach;
    const bool is_present = search->line.timeline == search->source->present;
    struct backups_damage *damage = search->damage;

    if (reach->has_gap && !is_on_its_way(search, reach->end)) {
        damage->has_ended = is_present;
        if (is_present || search->line.end_lsn != 0) {
            note_gap(search, reach);
        }
        return;
    }
    damage->awaits_wal |= reach->has_gap;
    if (is_present) {
        damage->growing_lsn = reach->end.lsn;
        damage->grown_wall_ms =
            u64_max(backups_first_wall_ms(stretch->last), reach->arrived_wall_ms / 1000 * 1000);
    }
}

/* Expiry takes the oldest WAL first. So if WAL is left between two backups, no later gap is its
 * work. */
static bool are_neighbours(
    const struct backups_archive *archive, const struct backups_item *one,
    const struct backups_item *next)
{
    const uint32_t bytes = archive->segment_bytes;

    return backups_segment_lsn(next->start_segment, bytes) <=
           backups_segment_lsn(one->stop_segment, bytes) + bytes;
}

static void search_line(struct search *search, struct backups_item *items)
{
    const struct backups_archive *archive = search->source->archive;
    const uint32_t timeline = search->line.timeline;
    const bool has_history = backups_archive_has_history(archive, timeline);
    struct stretch stretch = {.last = NULL};

    for (uint32_t i = 0; i < search->source->backups->count; i++) {
        struct backups_item *item = &items[i];
        struct backups_reach reach;

        if (!item->is_current || item->is_broken ||
            !backups_lead_to(item, timeline, search->history)) {
            continue;
        }
        if (stretch.last != NULL &&
            backups_segment_lsn(item->stop_segment, archive->segment_bytes) <
                stretch.reach.end.lsn) {
            search->may_have_expired &= are_neighbours(archive, stretch.last, item);
            stretch.last = item;
            continue;
        }
        reach = backups_reach(archive, item, timeline, search->history, has_history);
        item->lacks_wal = !reach.is_consistent;
        if (item->lacks_wal && is_on_its_way(search, reach.end)) {
            search->damage->awaits_wal = true;
        } else if (item->lacks_wal) {
            backups_note_add(&search->damage->note, item->label);
        } else if (stretch.last == NULL || stretch.reach.has_gap) {
            if (stretch.last != NULL) {
                judge_gap(search, &stretch, item);
            }
            stretch = (struct stretch){.last = item, .reach = reach};
        }
    }
    if (stretch.last != NULL) {
        judge_end(search, &stretch);
    }
}

/* The newest damage comes first, because the note has no room for all. */
static void note_refused_backups(const struct backups *backups, struct backups_note *note)
{
    for (uint32_t i = backups->count; i > 0; i--) {
        const struct backups_item *item = &backups->items[i - 1];

        if (item->is_current && backups_note_has(&backups->verified, item->label)) {
            backups_note_add(note, item->label);
        }
    }
}

void backups_find_damage(
    const struct backups_source *source, const struct backups_primary *primary,
    struct backups_item *items, struct backups_damage *damage)
{
    const struct backups_item *oldest = backups_oldest(source->backups);

    *damage = (struct backups_damage){.has_ended = false};
    if (oldest == NULL) {
        return;
    }
    note_refused_backups(source->backups, &damage->note);
    for (uint64_t wall_ms = oldest->stop_wall_ms; wall_ms != UINT64_MAX;) {
        struct search search = {
            .source = source,
            .primary = primary,
            .line = line_at(primary->history, source->present, wall_ms + 1),
            .history = primary->history,
            .may_have_expired = true,
            .damage = damage,
        };

        if (search.line.timeline != source->present) {
            const char *archived = backups_source_history(source, search.line.timeline);

            search.history = archived == NULL ? "" : archived;
        }
        search_line(&search, items);
        wall_ms = search.line.wall_ms;
    }
}

uint32_t backups_find_foreign_timeline(
    const struct backups_source *source, const struct backups_primary *primary,
    const char *archived)
{
    const struct backups_archive *archive = source->archive;

    if (archived != NULL && primary->history[0] != '\0' &&
        !history_is_same(archived, primary->history)) {
        return source->present;
    }
    for (uint32_t i = 0; i < archive->history_count; i++) {
        if (archive->histories[i] > source->present) {
            return archive->histories[i];
        }
    }
    return 0;
}

enum backups_need backups_find_need(const struct backups *backups)
{
    const struct backups_item *full = backups_newest_full(backups);
    const struct backups_item *newest = backups_newest(backups);
    char word[BACKUPS_LABEL_SIZE];

    if (newest == NULL || full == NULL || full->is_broken || full->lacks_wal) {
        return BACKUPS_NEED_FULL;
    }
    for (const char *words = backups->damage.words; backups_note_next(&words, word, sizeof word);) {
        if (backups_first_wall_ms(full) <= backups->damage.wall_ms &&
            strcmp(word, strchr(word, '-') != NULL ? full->label : full->start_segment) >= 0) {
            return BACKUPS_NEED_FULL;
        }
    }
    return backups_first_wall_ms(newest) <= backups->damage.wall_ms ? BACKUPS_NEED_ANY
                                                                    : BACKUPS_NEED_NONE;
}
