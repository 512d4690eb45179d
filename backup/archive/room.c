/*
 * WAL that is given up leaves the disk only with the next checkpoint, so the room must last that
 * long. At any pace, a volume has room while a third of it is free.
 */
#include "backup/archive/room.h"

#include "base/number.h"
#include "base/text.h"
#include "base/time.h"

#define SHORT_SECONDS  60
#define PACE_MS        5000 /* A pace is the average of about this time. */
#define REACTION_MS    3000 /* From one look to the checkpoint that follows the next one. */
#define FALLING_MS     500
#define LEAST_SEGMENTS 4
#define AMPLE_BYTES    (UINT64_C(2) << 30) /* A tenth of a large volume would be far too much. */
#define BURST_PARTS    8  /* This part of the least room is for a burst that no pace shows yet. */
#define LOW_PERCENT    15 /* The finding disk_low stands below both of these. */
#define LOW_BYTES      (UINT64_C(100) << 30)

/* --- One look --- */

void room_look_begin(
    struct room_look *look, uint32_t segment_bytes, uint64_t written_lsn, uint64_t keep_bytes)
{
    *look = (struct room_look){
        .segment_bytes = segment_bytes,
        .written_lsn = written_lsn,
        .kept_lsn = written_lsn - u64_min(keep_bytes, written_lsn),
        .down_slot.lsn = UINT64_MAX,
        .full_slot.lsn = UINT64_MAX,
        .slot.lsn = UINT64_MAX,
    };
}

static void keep_older(struct room_slot *oldest, const char *name, uint64_t lsn)
{
    if (lsn < oldest->lsn) {
        oldest->lsn = lsn;
        text_copy_cut(oldest->name, sizeof oldest->name, name);
    }
}

void room_look_add_slot(struct room_look *look, const char *name, uint64_t lsn, bool is_down)
{
    keep_older(is_down ? &look->down_slot : &look->slot, name, lsn);
}

void room_look_add_full_slot(struct room_look *look, const char *name, uint64_t lsn)
{
    keep_older(&look->full_slot, name, lsn);
}

void room_look_set_volume(struct room_look *look, uint64_t total_bytes, uint64_t free_bytes)
{
    look->total_bytes = total_bytes;
    look->free_bytes = free_bytes;
    look->room_bytes = free_bytes;
}

uint64_t room_kept_lsn(const struct room_look *look)
{
    const uint64_t members_lsn = u64_min(look->down_slot.lsn, look->full_slot.lsn);
    const uint64_t lsn = u64_min(look->kept_lsn, u64_min(look->slot.lsn, members_lsn));

    return lsn - lsn % look->segment_bytes;
}

void room_look_add_segment(struct room_look *look, uint64_t begin_lsn, bool waits)
{
    if (begin_lsn < room_kept_lsn(look)) {
        look->old_bytes += look->segment_bytes;
        look->spent_bytes += waits ? 0 : look->segment_bytes;
    }
    if (!waits) {
        look->room_bytes += begin_lsn > look->written_lsn ? look->segment_bytes : 0;
    } else if (look->next_lsn == 0) {
        look->next_lsn = begin_lsn;
    } else {
        look->waiting_lsn = look->waiting_bytes == 0 ? begin_lsn : look->waiting_lsn;
        look->waiting_bytes += look->segment_bytes;
    }
}

/* --- The trend --- */

/* The new average, after an amount has gone from `before` to `after`. It is never below 0. */
static uint64_t average(uint64_t per_second, uint64_t before, uint64_t after, uint64_t passed_ms)
{
    const uint64_t gained = per_second * (PACE_MS / 1000) + after;

    return (gained - u64_min(gained, before)) * 1000 / (PACE_MS + passed_ms);
}

void room_trend_add(struct room_trend *trend, const struct room_look *look, uint64_t now_ms)
{
    const uint64_t passed_ms = time_since(now_ms, trend->looked_ms);
    const uint64_t fall_bytes = trend->room_bytes - u64_min(look->room_bytes, trend->room_bytes);

    if (trend->looked_ms != 0) {
        trend->fall_per_second = average(trend->fall_per_second, 0, fall_bytes, passed_ms);
        trend->growth_per_second =
            average(trend->growth_per_second, trend->waiting_bytes, look->waiting_bytes, passed_ms);
    }
    if (look->next_lsn == 0 || look->next_lsn != trend->next_lsn) {
        trend->moved_ms = now_ms;
    }
    if (fall_bytes > 0) {
        trend->fallen_ms = now_ms;
    }
    trend->looked_ms = now_ms;
    trend->room_bytes = look->room_bytes;
    trend->waiting_bytes = look->waiting_bytes;
    trend->next_lsn = look->next_lsn;
}

bool room_falls(const struct room_trend *trend)
{
    return trend->fallen_ms != 0 && time_since(trend->looked_ms, trend->fallen_ms) < FALLING_MS;
}

/* --- The limits --- */

static uint64_t few_segments(const struct room_look *look)
{
    return (uint64_t)LEAST_SEGMENTS * look->segment_bytes;
}

uint64_t room_least_bytes(const struct room_look *look)
{
    return u64_max(u64_min(look->total_bytes / 10, AMPLE_BYTES), few_segments(look));
}

uint64_t room_short_bytes(const struct room_trend *trend, const struct room_look *look)
{
    return u64_min(
        u64_max(room_least_bytes(look), trend->growth_per_second * SHORT_SECONDS),
        look->total_bytes / 3);
}

/* A standby cannot force a restartpoint. It frees nothing before the primary's next checkpoint. */
uint64_t room_reserve_bytes(const struct room_trend *trend, const struct room_look *look)
{
    const uint64_t low_bytes = u64_min(look->total_bytes / 100 * LOW_PERCENT, LOW_BYTES);
    const uint64_t cycle_bytes = u64_max(look->cycle_bytes, trend->fall_per_second * SHORT_SECONDS);

    return u64_min(low_bytes + cycle_bytes, look->total_bytes / 3);
}

/* The time counts twice, because a checkpoint that runs already may have to end first. */
uint64_t room_last_bytes(
    const struct room_trend *trend, const struct room_look *look, uint64_t checkpoint_ms)
{
    const uint64_t burst_bytes = u64_max(room_least_bytes(look) / BURST_PARTS, few_segments(look));

    return u64_min(
        burst_bytes + trend->fall_per_second / 1000 * (REACTION_MS + 2 * checkpoint_ms),
        look->total_bytes / 3);
}
