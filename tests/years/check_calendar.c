/*
 * In calm times each backup comes that is due, and no other one.
 */
#include "tests/years/world.h"

#define LATE_MS (DOZE_MS + 2 * HOUR) /* A skipped look, a retry and the backup itself. */

static struct fake_repository *const repository = &world.repository;

bool is_calm_for(uint64_t ms)
{
    return now_ms() >= world.truth.troubled_ms + ms;
}

/* A retention by days may leave only a repair, so the time is remembered. */
static uint64_t last_regular_full_wall_ms(void)
{
    static uint64_t wall_ms;

    for (uint32_t i = repository->backup_count; i > 0; i--) {
        const struct backups_item *item = &repository->backups[i - 1].item;

        if (item->is_full && !item->is_repair &&
            item->system_id == world.cluster.server.system_id) {
            wall_ms = u64_max(item->start_wall_ms, item->stop_wall_ms); /* The clock may jump. */
            break;
        }
    }
    return wall_ms;
}

static void check_verification(void)
{
    const struct fake_backup *full = fake_newest(repository, "F");

    if (world.conf.verify && full != NULL && full->ended_ms > world.truth.troubled_ms &&
        full->ended_ms > world.truth.verified_ms && now_ms() > full->ended_ms + LATE_MS) {
        fail("the full backup %s is not verified", full->item.label);
    }
}

/* A repair may wait for a day, and so begin in calm times. If a slot comes while it runs, it serves
 * that slot as any backup does, and the regular full backup takes the next one. */
static bool has_repair_served(uint64_t slot_wall_ms)
{
    const struct fake_backup *full = fake_newest(repository, "F");

    return full != NULL && full->item.is_repair && full->item.start_wall_ms < slot_wall_ms &&
           slot_wall_ms <= full->item.stop_wall_ms;
}

void check_due_backups(void)
{
    const struct fake_backup *newest = fake_newest(repository, "FDI");
    const uint64_t slot_wall_ms = last_slot_wall_ms(now_wall_ms() - LATE_MS);
    const uint64_t full_wall_ms = last_regular_full_wall_ms();

    if (!is_calm_for(LATE_MS)) {
        return;
    }
    tally("check: the due backups have come");
    check_verification();
    if (newest == NULL || newest->item.system_id != world.cluster.server.system_id ||
        newest->item.stop_wall_ms < slot_wall_ms) {
        fail("the backup that was due at %s has not come", date(slot_wall_ms));
    }
    if (is_calm_for(now_wall_ms() - slot_wall_ms + HOUR) && !has_repair_served(slot_wall_ms) &&
        full_wall_ms + (uint64_t)world.conf.full_every_ms < slot_wall_ms + HOUR) {
        fail("the full backup that was due at %s has not come", date(slot_wall_ms));
    }
}

static bool has_other_regular_full(const struct backups_item *item)
{
    for (uint32_t i = 0; i < repository->backup_count; i++) {
        const struct backups_item *other = &repository->backups[i].item;

        if (other->is_full && !other->is_repair && !text_equal(other->label, item->label)) {
            return true;
        }
    }
    return false;
}

void check_new_backup(const struct fake_backup *backup)
{
    static uint64_t last_wall_ms;
    const struct backups_item *item = &backup->item;

    tally(item->is_full ? "daemon: a full backup" : "daemon: a differential backup");
    if (item->is_repair) {
        tally("daemon: a repair");
    }
    for (uint32_t i = 0; item->is_repair && i + 1 < repository->backup_count; i++) {
        const struct backups_item *other = &repository->backups[i].item;

        if (other->is_repair && item->start_wall_ms < other->stop_wall_ms + DAY) {
            fail("two repairs come within a day");
        }
    }
    /* A repair may have waited for room. */
    if (!item->is_repair && is_calm_for(3 * DAY) && now_ms() > world.truth.unexplained_ms + DAY &&
        last_wall_ms >= last_slot_wall_ms(item->start_wall_ms)) {
        if (!item->is_full || has_other_regular_full(item)) {
            fail("the daemon makes a backup that nothing calls for");
        }
        tally("excuse: a retention has left only a repair, so a regular full backup is due");
    }
    last_wall_ms = item->start_wall_ms;
}
