#include "backup/archive/slot_room.h"

#include "base/number.h"
#include "base/time.h"

#define CALM_BYTES (UINT64_C(16) << 30) /* No burst takes this much between two looks. */
#define CALM_TIMES 4

static uint64_t last_bytes(const struct slot_room *room, const struct slot_room_scene *scene)
{
    return room_last_bytes(&room->trend, scene->look, scene->checkpoint_ms);
}

/* A standby cannot force a restartpoint, so its space must last for a whole cycle of the primary.
 */
static uint64_t limit_bytes(const struct slot_room *room, const struct slot_room_scene *scene)
{
    return last_bytes(room, scene) + (scene->is_primary ? 0 : scene->look->cycle_bytes);
}

static uint64_t segment_of(const struct room_look *look, uint64_t lsn)
{
    return lsn - lsn % look->segment_bytes;
}

bool slot_room_keeps_up(
    const struct slot_room *room, const struct slot_room_scene *scene,
    const struct slot_room_slot *slot)
{
    return slot->confirmed_lsn != 0 &&
           slot->confirmed_lsn + last_bytes(room, scene) > scene->look->written_lsn &&
           time_since(scene->now_ms, slot->moved_ms) < SLOT_ROOM_MOVING_MS;
}

/* The WAL from here on stays, whichever slots are dropped. */
static uint64_t find_floor(const struct slot_room *room, const struct slot_room_scene *scene)
{
    const struct room_look *look = scene->look;
    uint64_t lsn = look->kept_lsn;

    if (look->next_lsn != 0 && !scene->allows_gap) {
        lsn = u64_min(lsn, look->next_lsn);
    }
    for (uint32_t i = 0; i < scene->count; i++) {
        const struct slot_room_slot *slot = &scene->slots[i];

        if (slot->restart_lsn != 0 &&
            (slot->hold == SLOT_ROOM_STAYS || slot_room_keeps_up(room, scene, slot))) {
            lsn = u64_min(lsn, slot->restart_lsn);
        }
    }
    return segment_of(look, lsn);
}

/* The first segment that a slot retains which may go; UINT64_MAX: there is no such slot. */
static uint64_t find_oldest(const struct slot_room_scene *scene)
{
    uint64_t lsn = UINT64_MAX;

    for (uint32_t i = 0; i < scene->count; i++) {
        const struct slot_room_slot *slot = &scene->slots[i];

        if (slot->hold == SLOT_ROOM_MAY_GO && slot->restart_lsn != 0) {
            lsn = u64_min(lsn, segment_of(scene->look, slot->restart_lsn));
        }
    }
    return lsn;
}

/* Slots go from the oldest on, and as few as free `needed_bytes`. So those at about the same
 * position go together, or not at all. */
static uint64_t find_cut(
    const struct slot_room *room, const struct slot_room_scene *scene, uint64_t needed_bytes)
{
    const uint64_t oldest_lsn = find_oldest(scene);
    const uint64_t floor_lsn = find_floor(room, scene);

    if (oldest_lsn >= floor_lsn || floor_lsn - oldest_lsn < needed_bytes) {
        return 0;
    }
    return segment_of(scene->look, oldest_lsn + needed_bytes + scene->look->segment_bytes - 1);
}

/* After each checkpoint PostgreSQL writes whole pages to the WAL again, so the next one waits until
 * a third of the space is gone. */
static bool is_checkpoint_due(struct slot_room *room, const struct room_look *look)
{
    const bool is_due =
        room->most_room_bytes == 0 || look->room_bytes < room->most_room_bytes / 3 * 2;

    room->most_room_bytes = u64_max(is_due ? 1 : room->most_room_bytes, look->room_bytes);
    return is_due;
}

struct slot_room_verdict slot_room_judge(
    struct slot_room *room, const struct slot_room_scene *scene)
{
    const struct room_look *look = scene->look;
    /* The next checkpoint frees the spent segments in any case. */
    const uint64_t room_bytes = look->room_bytes + look->spent_bytes;
    struct slot_room_verdict verdict = {.is_calm = true};
    uint64_t limit;
    bool falls;

    if (look->total_bytes == 0) {
        return verdict;
    }
    room_trend_add(&room->trend, look, scene->now_ms);
    limit = limit_bytes(room, scene);
    /* Less space than one segment cannot fall any further, and the next one ends the server. */
    falls = room_falls(&room->trend) || look->room_bytes < look->segment_bytes;
    verdict.is_calm = look->room_bytes > CALM_TIMES * limit &&
                      look->room_bytes > u64_min(look->total_bytes / 2, CALM_BYTES);
    verdict.is_near = look->room_bytes < u64_max(2 * limit, room_least_bytes(look));
    if (!verdict.is_near || !scene->is_allowed) {
        room->most_room_bytes = 0;
        return verdict;
    }
    /* On a disk that tables have filled, a few segments would double the space, and save nothing.
     */
    verdict.cut_lsn = find_cut(room, scene, u64_max(room_bytes, last_bytes(room, scene)));
    verdict.is_due = verdict.cut_lsn != 0 && falls && room_bytes < limit;
    verdict.wants_checkpoint = scene->is_primary && falls && !verdict.is_due &&
                               ((look->room_bytes < limit && room_bytes >= limit) ||
                                ((verdict.cut_lsn != 0 || look->spent_bytes > look->room_bytes) &&
                                 is_checkpoint_due(room, look)));
    return verdict;
}

bool slot_room_is_chosen(const struct slot_room_verdict *verdict, const struct slot_room_slot *slot)
{
    return slot->hold == SLOT_ROOM_MAY_GO && slot->restart_lsn != 0 &&
           slot->restart_lsn < verdict->cut_lsn;
}
