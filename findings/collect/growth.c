#include "findings/collect/growth.h"

#include "base/attr.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"

#define MINUTE_S UINT64_C(60)
#define HOUR_S   (60 * MINUTE_S)
#define DAY_S    (24 * HOUR_S)
#define FAR_S    (100 * DAY_S)

#define NOISE_BYTES (UINT64_C(1) << 20)

/* A forecast is withdrawn if nothing is used for a tenth of its time, and at least for this long.
 */
#define STILL_S     UINT64_C(30)
#define STILL_PARTS 10

static const uint64_t spans_ms[GROWTH_WINDOWS] = {MINUTE_S * 1000, HOUR_S * 1000};

static uint64_t gain(uint64_t before, uint64_t after)
{
    return after > before ? after - before : 0;
}

/* --- Samples. --- */

static void note_free(
    struct growth_window *window, const struct machine *machine, uint64_t span_ms, uint64_t now_ms)
{
    struct growth_sample now = {.at_ms = now_ms, .disk_count = machine->disk_count};

    for (uint32_t i = 0; i < machine->disk_count; i++) {
        now.free_bytes[i] = machine->disks[i].free_bytes;
    }
    if (window->older.at_ms == 0 || window->older.disk_count != now.disk_count) {
        *window = (struct growth_window){.older = now, .newer = now};
    } else if (time_since(now_ms, window->newer.at_ms) >= span_ms) {
        window->older = window->newer;
        window->newer = now;
    }
}

static void note_sizes(
    struct growth_window *window, const struct machine *machine, const struct sizes *sizes,
    uint64_t span_ms)
{
    struct growth_sized now = {.sizes = *sizes};

    for (uint32_t i = 0; i < machine->disk_count; i++) {
        now.free_bytes[i] = machine->disks[i].free_bytes;
    }
    if (sizes->measured_ms == 0 || window->older_sized.sizes.measured_ms == 0) {
        window->older_sized = window->newer_sized = now;
    } else if (time_since(sizes->measured_ms, window->newer_sized.sizes.measured_ms) >= span_ms) {
        window->older_sized = window->newer_sized;
        window->newer_sized = now;
    }
}

static void note_fall(struct growth_fall *fall, uint64_t free_bytes, uint64_t now_ms)
{
    if (gain(free_bytes, fall->free_bytes) >= NOISE_BYTES) {
        *fall = (struct growth_fall){.at_ms = now_ms, .free_bytes = free_bytes};
    }
    fall->free_bytes = u64_max(fall->free_bytes, free_bytes);
}

/* --- Words. --- */

/* The first kinds of cause are those of enum size_kind. */
enum {
    CAUSE_OUTSIDE = SIZE_KINDS,
    CAUSE_UNKNOWN,
};

static const struct {
    const char *now;
    const char *past;
} causes[CAUSE_UNKNOWN] = {
  /* clang-format off */
    [SIZE_TABLES] = {"tables are growing", "tables have grown"},
    [SIZE_TEMPORARY] = {"temporary files are growing", "temporary files have grown"},
    [SIZE_LOGS] = {"PostgreSQL's log files are growing", "PostgreSQL's log files have grown"},
    [SIZE_WAL] = {"WAL is growing", "WAL has grown"},
    [SIZE_QUEUE] = {"WAL is waiting to be archived", "unarchived WAL has accumulated"},
    [SIZE_SLOT] = {"a replication slot is retaining WAL", "a replication slot has retained WAL"},
    [CAUSE_OUTSIDE] = {"files outside the database, such as logs, are growing",
                       "files outside the database, such as logs, have grown"},
  /* clang-format on */
};

/* UINT64_MAX: the free space does not fall. */
static uint64_t seconds_left(
    const struct growth_window *window, const struct machine *machine, uint32_t disk,
    uint64_t now_ms)
{
    const uint64_t free_bytes = machine->disks[disk].free_bytes;
    const uint64_t fall_bytes = gain(free_bytes, window->older.free_bytes[disk]);
    const double passed_s = (double)time_since(now_ms, window->older.at_ms) / 1000;

    return fall_bytes < NOISE_BYTES
               ? UINT64_MAX
               : (uint64_t)((double)free_bytes / (double)fall_bytes * passed_s);
}

static void add_time(uint64_t seconds, struct text *out)
{
    const uint64_t unit_s = seconds >= 2 * DAY_S    ? DAY_S
                            : seconds >= 2 * HOUR_S ? HOUR_S
                                                    : MINUTE_S;

    if (seconds < 2 * MINUTE_S) {
        text_add(out, "less than 2 minutes");
        return;
    }
    text_addf(
        out, "about %llu %s", (unsigned long long)(seconds / unit_s),
        unit_s == DAY_S    ? "days"
        : unit_s == HOUR_S ? "hours"
                           : "minutes");
}

static size_t explain_wal(const uint64_t grown[SIZE_KINDS])
{
    if (grown[SIZE_QUEUE] >= grown[SIZE_WAL] / 2) {
        return SIZE_QUEUE;
    }
    return grown[SIZE_SLOT] >= grown[SIZE_WAL] / 2 ? SIZE_SLOT : SIZE_WAL;
}

static bool is_on_disk(const struct machine *machine, uint32_t disk, size_t kind)
{
    return disk == (kind < SIZE_WAL ? machine->data_disk : machine->wal_disk);
}

static size_t find_cause(
    const struct growth_sized *before, const struct machine *machine, uint32_t disk,
    const struct sizes *sizes)
{
    const uint64_t fall_bytes = gain(machine->disks[disk].free_bytes, before->free_bytes[disk]);
    uint64_t grown[SIZE_KINDS];
    size_t most = SIZE_TABLES;

    if (sizes->measured_ms == before->sizes.measured_ms) {
        return CAUSE_UNKNOWN;
    }
    for (size_t kind = 0; kind < SIZE_KINDS; kind++) {
        grown[kind] = is_on_disk(machine, disk, kind)
                          ? gain(before->sizes.bytes[kind], sizes->bytes[kind])
                          : 0;
        most = kind <= SIZE_WAL && grown[kind] > grown[most] ? kind : most;
    }
    /* The sizes are older than the free space, so they may explain only a part of its fall. */
    if (grown[most] < u64_max(fall_bytes / 4, NOISE_BYTES)) {
        return fall_bytes < NOISE_BYTES ? CAUSE_UNKNOWN : CAUSE_OUTSIDE;
    }
    return most == SIZE_WAL ? explain_wal(grown) : most;
}

/* A disk may fill up before its sizes were read twice. Then only its largest part is known. */
static void add_past_cause(
    const struct growth *growth, const struct machine *machine, uint32_t disk,
    const struct sizes *sizes, const char *joint, struct text *out)
{
    static const char *const parts[] = {
        [SIZE_TABLES] = "tables",
        [SIZE_TEMPORARY] = "temporary files",
        [SIZE_LOGS] = "PostgreSQL's log files",
        [SIZE_WAL] = "WAL",
    };
    const uint64_t size_bytes = machine->disks[disk].size_bytes;
    const size_t cause =
        find_cause(&growth->windows[GROWTH_WINDOWS - 1].older_sized, machine, disk, sizes);

    if (cause != CAUSE_UNKNOWN) {
        text_addf(out, ", %s %s", joint, causes[cause].past);
        return;
    }
    for (size_t kind = 0; kind < ARRAY_SIZE(parts); kind++) {
        /* Tables that exceed the disk are in tablespaces elsewhere. */
        if (is_on_disk(machine, disk, kind) && sizes->bytes[kind] > size_bytes / 2 &&
            sizes->bytes[kind] <= size_bytes) {
            text_addf(out, ", and most of the disk holds %s", parts[kind]);
            return;
        }
    }
}

static void describe(
    const struct growth *growth, struct machine *machine, uint32_t disk, const struct sizes *sizes,
    uint64_t now_ms)
{
    const uint64_t still_s = time_since(now_ms, growth->falls[disk].at_ms) / 1000;
    const struct growth_window *fastest = NULL;
    uint64_t least_s = FAR_S;
    size_t cause;
    struct text out;

    text_init(&out, machine->disks[disk].outlook, sizeof machine->disks[disk].outlook);
    if (machine_judge_disk(&machine->disks[disk]) == MACHINE_ROOM_ENOUGH) {
        return;
    }
    if (machine->disks[disk].free_bytes < NOISE_BYTES) {
        text_add(&out, "less than 1 MB is free");
        add_past_cause(growth, machine, disk, sizes, "because", &out);
        return;
    }
    for (size_t i = 0; i < GROWTH_WINDOWS; i++) {
        const uint64_t left_s = seconds_left(&growth->windows[i], machine, disk, now_ms);

        fastest = left_s < least_s ? &growth->windows[i] : fastest;
        least_s = u64_min(left_s, least_s);
    }
    if (fastest == NULL) {
        return;
    }
    if (still_s >= u64_max(STILL_S, least_s / STILL_PARTS)) {
        text_add(&out, "it has stopped filling for now");
        add_past_cause(growth, machine, disk, sizes, "but", &out);
        return;
    }
    text_add(&out, "at the current rate it will be full in ");
    add_time(least_s, &out);
    cause = find_cause(&fastest->older_sized, machine, disk, sizes);
    if (cause != CAUSE_UNKNOWN) {
        text_addf(&out, ", because %s", causes[cause].now);
    }
}

void growth_describe(
    struct growth *growth, struct machine *machine, const struct sizes *sizes, uint64_t now_ms)
{
    const struct sizes unknown = {.measured_ms = 0};

    sizes = sizes != NULL ? sizes : &unknown;
    for (size_t i = 0; i < GROWTH_WINDOWS; i++) {
        note_free(&growth->windows[i], machine, spans_ms[i], now_ms);
        note_sizes(&growth->windows[i], machine, sizes, spans_ms[i]);
    }
    for (uint32_t disk = 0; disk < machine->disk_count; disk++) {
        note_fall(&growth->falls[disk], machine->disks[disk].free_bytes, now_ms);
        describe(growth, machine, disk, sizes, now_ms);
    }
}
