#include "backup/line.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pgctl/format/history.h"
#include "pgctl/format/wal.h"

#define LEFT      BACKUPS_RESTORED
#define LEFT_AT   " at "
#define LEFT_SIZE 128
#define KEPT      "# pgbaton keeps timeline "
#define KEPT_ON   " on "

uint32_t line_at(const char *history, uint32_t present, uint64_t wall_ms)
{
    uint32_t line = present;

    /* Each restore begins a higher timeline, so the lowest one was left first. */
    for (struct backups_left left; backups_next_left(&history, &left);) {
        line = left.wall_ms >= wall_ms && left.timeline < line ? left.timeline : line;
    }
    return line;
}

uint64_t line_end_lsn(const char *history, uint32_t timeline)
{
    uint64_t end_lsn = 0;

    for (struct backups_left left; backups_next_left(&history, &left);) {
        end_lsn = left.timeline == timeline ? left.end_lsn : end_lsn;
    }
    return end_lsn;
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

void line_follow(
    struct line_seen *seen, const struct backups_archive *archive, uint32_t timeline,
    const char *history)
{
    const uint32_t namer = history_cluster(history);
    const char *comments = history;
    bool follows = namer != 0 && namer == seen->namer;

    for (struct backups_left left; backups_next_left(&comments, &left);) {
        follows |= left.timeline == seen->timeline;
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

/* A copy may have used the number of one of our timelines, at other positions. */
static bool is_on_line(const struct line *line, const struct backups_item *backup)
{
    return backup->system_id == line->system_id && backup->major == line->major &&
           backups_lead_to(backup, line->timeline, line->history) &&
           (backup->start_lsn == 0 ||
            wal_history_timeline(line->history, backup->start_lsn, line->timeline) >=
                backup->timeline);
}

static bool is_usable(const struct line *line, const struct backups_item *backup)
{
    return !backup->is_broken && !(line->wants_sound_pages && backup->has_bad_pages) &&
           (line->before_lsn == 0 || backup->stop_lsn <= line->before_lsn) &&
           (line->archive == NULL ||
            backups_reach(line->archive, backup, line->timeline, line->history).is_consistent);
}

const struct backups_item *line_choose_backup(
    const struct line *line, const struct backups *backups, uint64_t wall_ms)
{
    const struct backups_item *own =
        line->cluster == 0 ? NULL : backups_oldest_own(backups, line->cluster);
    const struct backups_item *chosen = NULL;

    for (uint32_t i = 0; i < backups->count; i++) {
        const struct backups_item *backup = &backups->items[i];
        const bool is_foreign =
            own != NULL && own < backup && backup->cluster != 0 && backup->cluster != line->cluster;

        if (line->before_label != NULL && text_equal(backup->label, line->before_label)) {
            break;
        }
        if (!is_foreign && is_on_line(line, backup) && is_usable(line, backup) &&
            (chosen == NULL || backups_first_wall_ms(backup) <= wall_ms)) {
            chosen = backup;
        }
    }
    return chosen;
}
