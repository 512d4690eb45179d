#include "backup/line.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/number.h"
#include "pgctl/format/history.h"
#include "pgctl/format/wal.h"

#define LEFT      BACKUPS_RESTORED
#define LEFT_AT   " at "
#define LEFT_SIZE 128
#define KEPT      "# pgbaton keeps timeline "
#define KEPT_ON   " on "

struct backups_left line_at(const char *history, uint32_t present, uint64_t wall_ms)
{
    struct backups_left line = {.timeline = present, .wall_ms = UINT64_MAX};

    /* Each restore begins a higher timeline, so the lowest one was left first. */
    for (struct backups_left left; backups_next_left(&history, &left);) {
        if (left.wall_ms >= wall_ms && left.timeline < line.timeline) {
            line = left;
        }
    }
    return line;
}

static void add_once(struct text *history, struct backups_left left)
{
    char comment[LEFT_SIZE];
    struct text text;

    text_init(&text, comment, sizeof comment);
    text_addf(&text, LEFT "%" PRIu32 LEFT_AT "%" PRIu64, left.timeline, left.wall_ms);
    if (left.end_lsn != 0) {
        text_addf(&text, " before %" PRIu64, left.end_lsn);
    }
    text_add(&text, "\n");
    text_add(history, strstr(history->data, comment) == NULL ? comment : "");
}

void line_add_left(struct text *history, const char *left_history, struct backups_left last)
{
    for (struct backups_left left; backups_next_left(&left_history, &left);) {
        add_once(history, left);
    }
    add_once(history, last);
}

void line_add_kept(struct text *history, uint32_t timeline, const char *node)
{
    text_addf(history, KEPT "%" PRIu32 KEPT_ON "%s\n", timeline, node);
}

uint32_t line_last_kept(const char *history, char *node, size_t size)
{
    uint32_t timeline = 0;

    for (const char *at = strstr(history, KEPT); at != NULL; at = strstr(at + 1, KEPT)) {
        char *end;

        timeline = (uint32_t)strtoul(at + strlen(KEPT), &end, 10);
        text_copy_cut(node, size, text_starts_with(end, KEPT_ON) ? end + strlen(KEPT_ON) : "?");
        node[strcspn(node, "\n")] = '\0';
    }
    return timeline;
}

uint32_t line_highest(const struct backups *backups, uint32_t present)
{
    uint32_t last = 0;

    return wal_segment_timeline(backups->archive_max, &last) && last > present ? last : present;
}

static bool has_ended_at(
    const struct line_seen *seen, const struct backups_archive *archive, uint64_t lsn)
{
    for (uint32_t i = 0; i < archive->run_count; i++) {
        const struct backups_run *run = &archive->runs[i];

        if (run->timeline == seen->timeline && run->end_lsn + seen->is_node > lsn) {
            return false;
        }
    }
    return seen->lsn <= lsn;
}

/* True for a later timeline of which the archive has no history. A copy would have archived one, so
 * the cluster has begun it while nothing was archived. */
static bool is_unrecorded(
    const struct line_seen *seen, const struct backups_archive *archive, uint32_t timeline)
{
    return !seen->is_node && timeline > seen->timeline &&
           !backups_archive_has_history(archive, timeline);
}

void line_follow(
    struct line_seen *seen, const struct backups_archive *archive, uint32_t timeline,
    const char *history)
{
    const uint32_t namer = history_cluster(history);
    const char *comments = history;
    bool follows = namer != 0 && namer == seen->namer;

    for (struct backups_left left; backups_next_left(&comments, &left);) {
        follows |= left.timeline == seen->timeline || is_unrecorded(seen, archive, left.timeline);
    }
    for (struct pg_position end; history_next_end(&history, &end);) {
        follows |= end.timeline == seen->timeline && (namer != 0 || !seen->is_node) &&
                   has_ended_at(seen, archive, end.lsn);
    }
    if (follows) {
        seen->timeline = timeline;
        seen->namer = namer != 0 ? namer : seen->namer;
        seen->lsn = 0;
    }
}

/* The next higher timeline that has a history or a backup; 0: there is none. */
static uint32_t next_timeline(const struct backups_source *source, uint32_t timeline)
{
    uint64_t next = UINT64_MAX;

    for (uint32_t i = 0; i < source->archive->history_count; i++) {
        if (source->archive->histories[i] > timeline) {
            next = u64_min(next, source->archive->histories[i]);
        }
    }
    for (uint32_t i = 0; i < source->backups->count; i++) {
        const struct backups_item *item = &source->backups->items[i];

        if (item->is_current && item->timeline > timeline) {
            next = u64_min(next, item->timeline);
        }
    }
    return next == UINT64_MAX ? 0 : (uint32_t)next;
}

/* A backup that names its cluster comes first, because those of a user's timer do not. The last one
 * need not have the latest time, because the clock may have gone back. */
static bool tells_more(const struct backups_item *item, const struct backups_item *other)
{
    if ((item->cluster != 0) != (other->cluster != 0)) {
        return item->cluster != 0;
    }
    return item->stop_wall_ms >= other->stop_wall_ms;
}

/* NULL: this timeline has no backup. */
static const struct backups_item *find_backup_on(const struct backups *backups, uint32_t timeline)
{
    const struct backups_item *found = NULL;

    for (uint32_t i = 0; i < backups->count; i++) {
        const struct backups_item *item = &backups->items[i];

        if (item->is_current && item->timeline == timeline &&
            (found == NULL || tells_more(item, found))) {
            found = item;
        }
    }
    return found;
}

static bool has_grown_since(
    const struct backups_archive *archive, uint32_t timeline, uint64_t wall_ms)
{
    for (uint32_t i = 0; i < archive->run_count; i++) {
        if (archive->runs[i].timeline == timeline && archive->runs[i].arrived_wall_ms > wall_ms) {
            return true;
        }
    }
    return false;
}

/* The cluster may have begun a timeline while nothing was archived, or by a restore by hand. Then
 * only a backup shows that it went on there. `maker` has made the backups before. */
static bool goes_on_with(
    const struct backups_source *source, const struct line_seen *seen, uint32_t maker,
    const struct backups_item *item)
{
    const struct backups_archive *archive = source->archive;
    const uint64_t lsn = backups_segment_lsn(item->start_segment, archive->segment_bytes);
    const bool has_history = backups_archive_has_history(archive, item->timeline);

    if (item->timeline > line_highest(source->backups, 0)) {
        return false; /* Its WAL is gone, as after somebody has moved that of a copy away. */
    }
    backups_source_list(source, seen->timeline, lsn, UINT64_MAX);
    if (maker != 0 && item->cluster != 0 && item->cluster != maker) {
        return false;
    }
    if (!has_history && !seen->is_node && has_ended_at(seen, archive, lsn)) {
        return true;
    }
    return maker != 0 && item->cluster == maker && !(seen->is_node && has_history) &&
           !has_grown_since(archive, seen->timeline, backups_first_wall_ms(item));
}

static void follow_history(
    const struct backups_source *source, struct line_seen *seen, uint32_t timeline)
{
    const char *history = backups_source_history(source, timeline);
    const char *rest = history;

    if (history == NULL) {
        return;
    }
    for (struct pg_position end; history_next_end(&rest, &end);) {
        if (end.timeline == seen->timeline) {
            backups_source_list(source, end.timeline, end.lsn - 1, UINT64_MAX);
        }
    }
    line_follow(seen, source->archive, timeline, history);
}

static struct line_seen find_beginning(const struct backups_source *source, uint32_t highest)
{
    const struct backups_item *oldest = backups_oldest(source->backups);
    const struct pg_position end = source->node_end;

    if (end.timeline != 0 && end.timeline <= highest) {
        return (struct line_seen){.timeline = end.timeline, .lsn = end.lsn, .is_node = true};
    }
    if (oldest != NULL && oldest->timeline != 0) {
        return (struct line_seen){.timeline = oldest->timeline};
    }
    return (struct line_seen){.timeline = 1};
}

uint32_t line_find_last(const struct backups_source *source, uint32_t highest)
{
    struct line_seen seen = find_beginning(source, highest);
    const char *history;
    uint32_t maker = 0;

    if (seen.timeline > highest) {
        return 0;
    }
    if (source->archive == NULL) {
        return seen.timeline;
    }
    history = backups_source_history(source, seen.timeline);
    seen.namer = history == NULL ? 0 : history_cluster(history);
    for (uint32_t at = seen.timeline; at != 0 && at <= highest; at = next_timeline(source, at)) {
        const struct backups_item *item = find_backup_on(source->backups, at);

        if (seen.timeline != at && backups_archive_has_history(source->archive, at)) {
            follow_history(source, &seen, at);
        }
        if (seen.timeline != at && item != NULL && goes_on_with(source, &seen, maker, item)) {
            seen.timeline = at;
            seen.lsn = 0;
        }
        if (seen.timeline == at && item != NULL && item->cluster != 0) {
            maker = item->cluster;
        }
    }
    return seen.timeline;
}
