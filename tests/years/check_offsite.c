/*
 * Each repository that works gets all WAL and its backups, whatever the other one does.
 */
#include "tests/years/archive_daemon.h"
#include "tests/years/check_archive.h"
#include "tests/years/offsite.h"

#define WAL_MS                                                                        \
    (30 * MINUTE) /* The looks get rare, and a call that hangs is not killed at once. \
                   */
#define SETTLE_MS (3 * MINUTE)
#define LATE_MS   (3 * OFFSITE_DOZE_MS)

/* By the number of a repository. */
static uint64_t broken_ms[3];   /* It has last been out of order then, or the primary was new. */
static uint64_t hindered_ms[3]; /* No backup could be made there then. */
static uint64_t present_ms;     /* repo2 has last been there then. */
static struct pg_position lacked[3]; /* The newest file that was given up before it got there. */

static bool works(uint32_t number)
{
    return fake_takes_wal(offsite_repository(number), &world.cluster.server) &&
           (number == 1 || (!site.hangs && !site.is_slow));
}

/* A file from before the oldest backup may have expired. */
static bool has(uint32_t number, struct pg_position begin)
{
    struct fake_repository *repository = offsite_repository(number);

    if (begin.lsn == 0) {
        return repository->databases[repository->database].histories[begin.timeline] != NULL ||
               (repository->backup_count > 0 &&
                begin.timeline < repository->backups[0].item.timeline);
    }
    return fake_find_segment(repository, repository->database, begin) != NULL ||
           (repository->backup_count > 0 &&
            begin.lsn < segment_lsn(repository->backups[0].item.start_lsn));
}

void check_offsite_disturb(void)
{
    hindered_ms[1] = hindered_ms[2] = now_ms();
}

void check_offsite_watch(void)
{
    const struct fake_node *primary = site.primary;

    for (uint32_t number = 1; number <= 2 && site.has_offsite; number++) {
        const struct fake_repository *repository = offsite_repository(number);

        if (primary == NULL || !primary->has_daemon || !works(number) ||
            (world.is_paused && site.hangs) || planned_is_under_way()) {
            broken_ms[number] = now_ms();
        } else {
            broken_ms[number] = u64_max(broken_ms[number], primary->changed_ms);
        }
        if (primary == NULL || world.is_paused || repository->is_absent || repository->is_filled ||
            (number == 2 && (site.hangs || site.is_slow)) || storm_is_under_way() ||
            writer_pace_ms() != NEVER) {
            hindered_ms[number] = now_ms();
        } else {
            hindered_ms[number] = u64_max(hindered_ms[number], primary->changed_ms);
        }
    }
    if (!world.offsite.is_absent) {
        present_ms = now_ms();
    }
}

/* --- WAL --- */

static void check_files(struct fake_node *primary, uint32_t number)
{
    for (uint32_t i = 0; i < primary->wal.count; i++) {
        const struct wal_file *file = &primary->wal.files[i];

        if (file->marked_ms + WAL_MS < now_ms() && check_is_owed(file->name) &&
            !check_is_excused(file->name)) {
            tally("check: a repository gets its WAL while the other one fails");
            if (!has(number, file->name.begin)) {
                fail("repo%u works, and does not get %s", number, wal_print(file->name));
            }
        }
    }
}

void check_offsite_wal(void)
{
    struct fake_node *primary = site.primary;

    for (uint32_t number = 1; number <= 2 && site.has_offsite && primary != NULL; number++) {
        if (now_ms() > broken_ms[number] + WAL_MS && check_has_debts()) {
            check_files(primary, number);
        }
        if ((archive_daemon_gap_spares(primary) & REPOS_BIT(number)) != 0 &&
            lacked[number].timeline == primary->shown.gap.timeline &&
            lacked[number].lsn == primary->shown.gap.lsn) {
            fail("the gap does not count for repo%u, which lacks that WAL", number);
        }
    }
}

bool check_offsite_give_up(const struct wal_file *file)
{
    const struct pg_position begin = file->name.begin;

    for (uint32_t number = 1; number <= 2; number++) {
        if (!has(number, begin)) {
            lacked[number] = begin;
        }
    }
    if (has(1, begin) || has(2, begin)) {
        tally("check: WAL that is given up is in one repository");
        return false;
    }
    return now_ms() > u64_min(broken_ms[1], broken_ms[2]) + SETTLE_MS;
}

/* --- Backups --- */

/* The archive leads from this backup to the WAL that was whole a while ago. */
static void check_reach(uint32_t number, const struct backups_item *item)
{
    const uint32_t timeline = world.cluster.server.at.timeline;

    for (uint64_t lsn = segment_lsn(item->start_lsn);
         lsn + SEGMENT_BYTES <= world.cluster.server.at.lsn; lsn += SEGMENT_BYTES) {
        const struct wal_name name = {
            .begin = {cluster_timeline_at(timeline, lsn + SEGMENT_BYTES - 1), lsn}
        };
        const struct wal_file *file = wal_find(site.primary, name);

        if (file != NULL && file->marked_ms + WAL_MS >= now_ms()) {
            return;
        }
        if (!has(number, name.begin)) {
            fail("repo%u lacks %s behind its last backup %s", number, wal_print(name), item->label);
        }
    }
}

static void check_retention(void)
{
    const struct fake_repository *offsite = &world.offsite;
    uint64_t count = 0;

    for (uint32_t i = 0; i < offsite->backup_count; i++) {
        count += offsite->backups[i].item.is_full;
    }
    if (count > offsite->file.full + 1) { /* A repair lets nothing expire. */
        fail("repo2 has %u full backups, and its retention keeps fewer", (unsigned)count);
    }
}

static void check_repository(uint32_t number)
{
    const uint64_t every_ms =
        (uint64_t)(number == 1 ? world.conf.every_ms : world.conf.offsite_every_ms);
    const struct fake_backup *newest = fake_newest(offsite_repository(number), "FD");

    if (now_ms() < hindered_ms[number] + LATE_MS) {
        return;
    }
    if (offsite_repository(number)->database == 0) {
        fail("repo%u has no stanza", number);
    }
    if (every_ms == 0) {
        return;
    }
    tally(
        works(3 - number) ? "check: each repository gets its backups"
                          : "check: a repository gets its backups while the other one fails");
    if (newest == NULL || newest->ended_ms + every_ms + LATE_MS < now_ms()) {
        fail("the backup that is due in repo%u has not come", number);
    }
    check_reach(number, &newest->item);
    if (number == 2) {
        check_retention();
    }
}

static bool warns_of(const struct findings *found, const char *name)
{
    struct finding one;

    for (size_t at = 0; findings_next(found, &at, &one);) {
        if (one.code == FINDING_BACKUP_REPOSITORY_FAILS && text_starts_with(one.text, name)) {
            return true;
        }
    }
    return false;
}

void check_offsite_backups(const struct findings *found)
{
    check_repository(1);
    check_repository(2);
    if (now_ms() > u64_max(present_ms, site.primary->changed_ms) + LATE_MS) {
        tally("check: a finding names the repository that is away");
        if (!warns_of(found, "repo2")) {
            fail("repo2 is away, and no finding names it");
        }
    }
    if (now_ms() > hindered_ms[1] + LATE_MS && warns_of(found, "repo1")) {
        fail("a finding blames repo1, which works");
    }
}
