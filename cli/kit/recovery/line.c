#include "cli/kit/recovery/line.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pgctl/format/wal.h"

#define LEFT      BACKUPS_RESTORED
#define LEFT_AT   " at "
#define LEFT_SIZE 80
#define KEPT      "# pgbaton keeps timeline "
#define KEPT_ON   " on "

struct left {
    uint32_t timeline;
    uint64_t wall_ms;
};

/* Reads the next comment and moves `text` behind it. False after the last one. */
static bool next_left(const char **text, struct left *left)
{
    for (const char *at = strstr(*text, LEFT); at != NULL; at = strstr(at + 1, LEFT)) {
        char *end;

        left->timeline = (uint32_t)strtoul(at + strlen(LEFT), &end, 10);
        if (left->timeline != 0 && text_starts_with(end, LEFT_AT)) {
            left->wall_ms = strtoull(end + strlen(LEFT_AT), &end, 10);
            *text = end;
            return true;
        }
    }
    return false;
}

uint32_t line_at(const char *history, uint32_t present, uint64_t wall_ms)
{
    uint32_t line = present;

    /* Each restore begins a higher timeline, so the lowest one was left first. */
    for (struct left left; next_left(&history, &left);) {
        line = left.wall_ms >= wall_ms && left.timeline < line ? left.timeline : line;
    }
    return line;
}

static void add_once(struct text *history, struct left left)
{
    char comment[LEFT_SIZE];

    (void)snprintf(
        comment, sizeof comment, LEFT "%" PRIu32 LEFT_AT "%" PRIu64 "\n", left.timeline,
        left.wall_ms);
    text_add(history, strstr(history->data, comment) == NULL ? comment : "");
}

void line_add_left(
    struct text *history, const char *left_history, uint32_t left_timeline, uint64_t wall_ms)
{
    for (struct left left; next_left(&left_history, &left);) {
        add_once(history, left);
    }
    add_once(history, (struct left){.timeline = left_timeline, .wall_ms = wall_ms});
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

static bool is_on_line(const struct line *line, const struct backups_item *backup)
{
    return backup->system_id == line->system_id && backup->major == line->major &&
           backups_lead_to(backup, line->timeline, line->history);
}

const struct backups_item *line_choose_backup(
    const struct line *line, const struct backups *backups, uint64_t wall_ms)
{
    const struct backups_item *chosen = NULL;

    for (uint32_t i = 0; i < backups->count; i++) {
        const struct backups_item *backup = &backups->items[i];

        if (is_on_line(line, backup) &&
            (chosen == NULL || backups_first_wall_ms(backup) <= wall_ms)) {
            chosen = backup;
        }
    }
    return chosen;
}
