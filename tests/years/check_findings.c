/*
 * Each finding about the archive is true when it is told, and so is its silence.
 */
#include "tests/years/check_archive.h"

#define LOOK_MS  (15 * SECOND) /* A daemon has looked at its archiver within this time. */
#define STALL_MS (3 * MINUTE)

/* The gap that each node has told, for as long as it has to go on telling it. */
static struct told {
    struct pg_position gap;
    uint64_t data_dir_id;
    uint64_t told_ms;
    uint64_t closed_ms; /* A backup behind it has ended then; 0: none has. */
} tolds[NODE_COUNT];

static bool lies_behind(struct pg_position start, struct pg_position gap)
{
    return wal_compare((struct wal_name){.begin = start}, (struct wal_name){.begin = gap}) >= 0;
}

bool check_remember_gap(const struct fake_node *node, struct pg_position gap)
{
    struct told *told = &tolds[node - nodes];

    if (told->data_dir_id == node->data_dir_id && told->gap.timeline == gap.timeline &&
        told->gap.lsn == gap.lsn) {
        return false;
    }
    *told = (struct told){.gap = gap, .data_dir_id = node->data_dir_id, .told_ms = now_ms()};
    return true;
}

void check_end_of_backup(struct pg_position start)
{
    struct told *told = &tolds[site.primary - nodes];

    if (told->closed_ms == 0 && lies_behind(start, told->gap)) {
        told->closed_ms = now_ms();
    }
}

/* --- What is told --- */

static bool has_waited(const struct fake_node *node, uint64_t span_ms)
{
    for (uint32_t i = 0; i < node->wal.count && node->wal.ready_count > 0; i++) {
        const struct wal_file *file = &node->wal.files[i];

        if (file->mark == MARK_READY &&
            u64_max(file->marked_ms, node->archiver.archived_ms) + span_ms <= now_ms()) {
            return true;
        }
    }
    return false;
}

static bool holds_unarchived(const struct fake_node *node)
{
    for (uint32_t i = 0; i < node->wal.count; i++) {
        const struct wal_file *file = &node->wal.files[i];

        if (file->mark == MARK_READY && is_segment(file->name) && !archive_has_got(file->name)) {
            return true;
        }
    }
    return false;
}

static bool has_slot_of_absent_member(const struct fake_node *node)
{
    for (uint32_t i = 0; i < NODE_COUNT; i++) {
        if (node->slot_lsns[i] != NEVER && is_silent_for(&nodes[i], node)) {
            return true;
        }
    }
    return false;
}

static bool is_true(const struct fake_node *node, enum finding_code code)
{
    const bool is_short = disk_free_segments(node) <= disk_total_segments(node) / 2;
    const bool waits = wal_count_waiting_segments(node) > 0;

    switch (code) {
    case FINDING_ARCHIVE_FAILS:
        return node->wal.ready_count > 0 && (node->archiver.has_failed || has_waited(node, MINUTE));
    case FINDING_ARCHIVE_GAP:
    case FINDING_WAL_GIVEN_UP:
        return node->shown.gap.timeline != 0; /* check_gap() has judged that. */
    case FINDING_OLD_WAL_WAITS:
        return waits && node != site.primary;
    case FINDING_OLD_WAL_REFUSED:
        return waits && node->refused_ms != 0;
    case FINDING_OLD_WAL_UNARCHIVED:
        return holds_unarchived(node) && (site.primary == NULL || !world.cluster.archives);
    case FINDING_ARCHIVE_FILLS_DISK:
        return waits && is_short && !may_give_up();
    case FINDING_WAL_OUTRUNS_ARCHIVE:
        return waits && is_short && may_give_up();
    case FINDING_SLOT_KEEPS_WAITING_WAL:
        return waits && is_short &&
               slots_oldest_lsn(node) + bytes_of(site.kept_segments) < node->at.lsn;
    case FINDING_DOWN_MEMBER_KEEPS_WAL:
        return is_short && has_slot_of_absent_member(node);
    case FINDING_DISK_FULL_OF_WAL:
        return disk_free_segments(node) == 0 && !may_give_up();
    default:
        return false;
    }
}

void check_finding(struct fake_node *node, enum finding_code code)
{
    struct finding finding;

    tally("check: a finding is true");
    if (!is_true(node, code)) {
        finding_make(&finding, code, "");
        fail("the finding %s of %s is not true", finding.name, node->name);
    }
}

/* --- What is not told --- */

/* True if the node need not tell its gap any more, although no backup has closed it. */
static bool may_forget(const struct fake_node *node, const struct told *told)
{
    if (!world.cluster.archives || archive_has_got((struct wal_name){.begin = told->gap})) {
        return node->shown.gap.timeline == 0;
    }
    if ((site.primary != NULL && site.primary != node) || node->data_dir_id != told->data_dir_id) {
        return true; /* See check_promotion(). */
    }
    if (node->wal.backup.timeline != 0 && lies_behind(node->wal.backup, told->gap)) {
        tally("excuse: a clone, or a backup that fails at its end, ends the finding of a gap");
        return true;
    }
    if (node->shown.gap.timeline == 0 && node->changed_ms >= told->told_ms &&
        node->lost_ms >= told->told_ms && node->lost_ms < told->told_ms + SECOND) {
        tally("excuse: a daemon is killed before it has stored a gap");
        return true;
    }
    return false;
}

static void check_gap_finding(const struct fake_node *node, bool has_looked)
{
    struct told *told = &tolds[node - nodes];
    const bool stands =
        node->shown.has[FINDING_ARCHIVE_GAP] || node->shown.has[FINDING_WAL_GIVEN_UP];

    if (told->gap.timeline == 0) {
        return;
    }
    if (told->closed_ms != 0) {
        if (stands && site.has_offsite && site.hangs) {
            tally("excuse: a gap is told after its backup, while repo2 hangs");
            told->closed_ms = now_ms();
        }
        if (has_looked && stands && now_ms() > told->closed_ms + 2 * LOOK_MS) {
            fail("%s still tells of a gap that a backup has closed", node->name);
        }
    } else if (may_forget(node, told)) {
        told->gap = (struct pg_position){0};
    } else if (has_looked && now_ms() > told->told_ms + LOOK_MS) {
        tally("check: a gap stays a finding until the next backup");
        if (!stands) {
            fail("%s is silent about its gap", node->name);
        }
    }
}

void check_silence(struct fake_node *node)
{
    const bool has_looked = node == site.primary && now_ms() > node->changed_ms + LOOK_MS;

    check_gap_finding(node, has_looked);
    if (has_looked && world.cluster.archives && !archive_awaits_stanza() &&
        has_waited(node, STALL_MS)) {
        tally("check: an archiver that stands still is a finding");
        if (!node->shown.has[FINDING_ARCHIVE_FAILS]) {
            fail("the archiver of %s stands still, and no finding says so", node->name);
        }
    }
}
