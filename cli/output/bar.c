#include "cli/output/bar.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/number.h"
#include "base/time.h"

#define CELLS      20
#define WINDOW_MS  30000
#define MEASURE_MS 2000 /* A shorter time says little about the speed. */
#define LEFT_MAX_S (1000.0 * 3600)
#define KILOBYTE   1024u
#define DIGITS     "0123456789"

bool bar_parse(const char *line, uint64_t *done_bytes, uint64_t *total_bytes)
{
    while (*(line += strcspn(line, DIGITS)) != '\0') {
        char *end;
        const uint64_t done = strtoull(line, &end, 10);

        if (end[0] == '/' && isdigit((unsigned char)end[1])) {
            const uint64_t total = strtoull(end + 1, &end, 10);

            if (text_starts_with(end, " kB") && u64_max(done, total) <= UINT64_MAX / KILOBYTE) {
                *done_bytes = done * KILOBYTE;
                *total_bytes = total * KILOBYTE;
                return true;
            }
        }
        line = end;
    }
    return false;
}

void bar_note(struct bar *bar, uint64_t now_ms, uint64_t done_bytes, uint64_t total_bytes)
{
    const struct bar_point now = {.at_ms = now_ms, .done_bytes = done_bytes};

    if (!bar->has_begun || done_bytes < bar->now.done_bytes) {
        bar->older = now;
        bar->newer = now;
    } else if (time_since(now_ms, bar->newer.at_ms) >= WINDOW_MS) {
        bar->older = bar->newer;
        bar->newer = now;
    }
    bar->has_begun = true;
    bar->now = now;
    /* The total is an estimate, and a database may grow while it is copied. */
    bar->total_bytes = u64_max(total_bytes, done_bytes);
}

static void add_sizes(const struct bar *bar, struct text *out)
{
    static const char *const units[] = {"kB", "MB", "GB", "TB"};
    double unit_bytes = KILOBYTE;
    size_t unit = 0;

    while (unit + 1 < ARRAY_SIZE(units) && (double)bar->total_bytes >= unit_bytes * KILOBYTE) {
        unit_bytes *= KILOBYTE;
        unit++;
    }
    text_addf(
        out, "%.1f of %.1f %s", (double)bar->now.done_bytes / unit_bytes,
        (double)bar->total_bytes / unit_bytes, units[unit]);
}

static void add_time_left(const struct bar *bar, struct text *out)
{
    const uint64_t took_ms = time_since(bar->now.at_ms, bar->older.at_ms);
    const uint64_t moved = bar->now.done_bytes - bar->older.done_bytes;
    const uint64_t rest = bar->total_bytes - bar->now.done_bytes;
    double left;
    uint64_t seconds;

    if (rest == 0 || took_ms < MEASURE_MS) {
        return;
    }
    if (moved == 0) {
        text_add(out, took_ms >= WINDOW_MS ? ", stalled" : "");
        return;
    }
    left = (double)rest / (double)moved * (double)took_ms / 1000;
    seconds = u64_max(1, (uint64_t)(left < LEFT_MAX_S ? left : LEFT_MAX_S));
    if (seconds >= 3600) {
        text_addf(out, ", %" PRIu64 " h %" PRIu64 " min left", seconds / 3600, seconds / 60 % 60);
    } else if (seconds >= 60) {
        text_addf(out, ", %" PRIu64 " min %" PRIu64 " s left", seconds / 60, seconds % 60);
    } else {
        text_addf(out, ", %" PRIu64 " s left", seconds);
    }
}

void bar_print(const struct bar *bar, struct text *out)
{
    const uint32_t percent =
        bar->total_bytes == 0
            ? 0
            : (uint32_t)((double)bar->now.done_bytes * 100 / (double)bar->total_bytes);

    text_add(out, "[");
    for (uint32_t cell = 0; cell < CELLS; cell++) {
        text_add(out, cell < percent * CELLS / 100 ? "#" : "-");
    }
    text_addf(out, "] %3" PRIu32 "%%  ", percent);
    add_sizes(bar, out);
    add_time_left(bar, out);
}
