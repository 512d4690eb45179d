/*
 * The rules of `pgbackrest expire`. They know nothing of damage, and compare segments by name.
 */
#include <string.h>

#include "tests/years/repository.h"

#define NONE UINT32_MAX

/* The index of the backup of these types that is the `rank`th from the newest one; or NONE. */
static uint32_t find_by_rank(
    const struct fake_repository *repository, const char *types, uint64_t rank)
{
    uint64_t seen = 0;

    for (uint32_t i = repository->backup_count; i > 0; i--) {
        if (strchr(types, repository->backups[i - 1].type) != NULL && ++seen == rank) {
            return i - 1;
        }
    }
    return NONE;
}

/* How many full backups it takes to go back to this time; 0: all of them are too young. */
static uint64_t count_back_to(const struct fake_repository *repository, uint64_t wall_ms)
{
    uint64_t count = 0;

    for (uint32_t i = repository->backup_count; i > 0; i--) {
        const struct backups_item *item = &repository->backups[i - 1].item;

        count += item->is_full;
        if (item->is_full && item->stop_wall_ms < wall_ms) {
            return count;
        }
    }
    return 0;
}

static void remove_before(struct fake_repository *repository, char type, uint32_t edge)
{
    for (uint32_t i = edge; edge != NONE && i > 0; i--) {
        if (repository->backups[i - 1].type == type) {
            fake_remove_backup(repository, i - 1);
        }
    }
}

static enum fake_exit remove_set(struct fake_repository *repository, const char *label)
{
    const struct fake_backup *backup = fake_find_backup(repository, label);
    const uint32_t second = find_by_rank(repository, "F", 2);

    if (backup == NULL) {
        return FAKE_OK;
    }
    if (backup == fake_newest(repository, "F") &&
        (second == NONE || repository->backups[second].database != backup->database)) {
        return FAKE_BAD_SET;
    }
    fake_remove_backup(repository, (uint32_t)(backup - repository->backups));
    return FAKE_OK;
}

/* All WAL from this backup on stays. It is the database's first full one from `edge` on, or else
 * its last one, or NULL. */
static const struct fake_backup *find_anchor(
    const struct fake_repository *repository, uint32_t database, uint32_t edge)
{
    const struct fake_backup *anchor = NULL;

    for (uint32_t i = 0; i < repository->backup_count; i++) {
        if (repository->backups[i].database == database && repository->backups[i].type == 'F') {
            anchor = &repository->backups[i];
            if (i >= edge) {
                break;
            }
        }
    }
    return anchor;
}

static bool is_needed(
    const struct fake_repository *repository, const struct fake_backup *anchor, const char *name)
{
    if (anchor == NULL) {
        return false;
    }
    for (const struct fake_backup *older = repository->backups; older < anchor; older++) {
        if (older->database == anchor->database && strcmp(name, older->item.start_segment) >= 0 &&
            strcmp(name, older->item.stop_segment) <= 0) {
            return true;
        }
    }
    return strcmp(name, anchor->item.start_segment) >= 0;
}

static void expire_archive(struct fake_repository *repository, uint32_t database, uint32_t edge)
{
    const struct fake_backup *anchor = find_anchor(repository, database, edge);

    if (anchor == NULL && database == repository->database) {
        return;
    }
    for (uint32_t i = repository->segment_count; i > 0; i--) {
        const struct fake_segment *segment = &repository->segments[i - 1];

        if (segment->database == database && !is_needed(repository, anchor, segment->name)) {
            fake_remove_segment(repository, i - 1);
        }
    }
    for (uint32_t timeline = 0; timeline < FAKE_TIMELINES_MAX; timeline++) {
        if (anchor == NULL || timeline < anchor->item.timeline) {
            repository->databases[database].histories[timeline] = NULL;
        }
    }
}

enum fake_exit fake_expire(
    struct fake_repository *repository, struct fake_retention retention, uint64_t wall_ms)
{
    uint64_t fulls = retention.full;
    uint32_t edge;

    if (retention.is_by_days) {
        fulls = count_back_to(repository, wall_ms - retention.full * DAY);
    }
    if (retention.set == NULL) {
        remove_before(repository, 'F', find_by_rank(repository, "F", fulls));
        remove_before(repository, 'D', find_by_rank(repository, "FD", retention.diff));
    } else if (remove_set(repository, retention.set) != FAKE_OK) {
        return FAKE_EXPIRY_FAILS;
    }
    edge = find_by_rank(repository, "F", retention.archive != 0 ? retention.archive : fulls);
    for (uint32_t database = 1; database <= repository->database && edge != NONE; database++) {
        expire_archive(repository, database, edge);
    }
    return FAKE_OK;
}
