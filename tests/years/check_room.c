/*
 * WAL is given up only if the user has allowed it, if that frees room, and if the room would not
 * last. But then it goes in time.
 */
#include "tests/years/check_archive.h"
#include "tests/years/offsite.h"

#define RECENT_MS    (10 * SECOND)
#define SETTLE_MS    MINUTE /* A daemon needs this long to learn the pace, and to act. */
#define FEW_SEGMENTS 4      /* So much room is for a burst that nobody can foresee. */
#define USUAL_LAG    3      /* A sound archive is less than so many segments behind. */

static uint64_t fall_ms[64]; /* The last times at which the primary's disk lost a segment. */
static uint32_t fall_count;
static uint64_t warned_ms;    /* The last time at which the primary told that room is short. */
static uint64_t forbidden_ms; /* The last time at which the daemon could not give WAL up. */

void check_note_fall(void)
{
    fall_ms[fall_count++ % ARRAY_SIZE(fall_ms)] = now_ms();
}

static bool is_warned(const struct fake_node *node)
{
    return node->shown.has[FINDING_WAL_OUTRUNS_ARCHIVE] ||
           node->shown.has[FINDING_ARCHIVE_FILLS_DISK] ||
           node->shown.has[FINDING_SLOT_KEEPS_WAITING_WAL] ||
           node->shown.has[FINDING_DOWN_MEMBER_KEEPS_WAL];
}

void check_watch_room(void)
{
    EACH_NODE (node) {
        const bool has_caught_up = node->shown.oldest.lsn + SEGMENT_BYTES > node->at.lsn;
        const uint32_t parts = node == site.primary ? 2 : 3; /* It prepares for a last moment. */

        node->was_short = (node->was_short && !has_caught_up) ||
                          disk_free_segments(node) <= disk_total_segments(node) / parts;
    }
    if (site.primary != NULL && is_warned(site.primary)) {
        warned_ms = now_ms();
    }
    if (!may_give_up()) {
        forbidden_ms = now_ms();
    }
}

/* It allows for a daemon's reaction and two forced checkpoints, at a pace that is higher by half.
 */
static bool outlasts_checkpoint(const struct fake_node *node)
{
    const uint64_t running_ms = node->forced_ms == 0 ? 0 : now_ms() - node->forced_ms;
    const uint64_t span_ms = 4 * SECOND + 2 * u64_max(running_ms, node->last_forced_span_ms);
    uint64_t recent = 1;

    for (uint32_t i = 0; i < ARRAY_SIZE(fall_ms); i++) {
        recent += fall_ms[i] + RECENT_MS >= now_ms();
    }
    return disk_free_segments(node) > FEW_SEGMENTS + 3 * recent * span_ms / (2 * RECENT_MS);
}

static bool makes_progress(const struct fake_node *node)
{
    return !node->archiver.has_failed && !site.hangs &&
           node->archiver.segment_ms + MINUTE >= now_ms();
}

static void check_need(const struct fake_node *node, const char *what)
{
    if (!may_give_up()) {
        fail("%s gives %s up, and nobody has allowed that", node->name, what);
    }
    if (disk_free_segments(node) > disk_total_segments(node) / 3) {
        fail("%s gives %s up while a third of its disk is free", node->name, what);
    }
}

static void check_last_moment(const struct fake_node *node, const char *what)
{
    tally("check: WAL that is of use goes only at the last moment");
    if (outlasts_checkpoint(node)) {
        fail(
            "%s gives %s up, and its room of %u segments would outlast a checkpoint", node->name,
            what, disk_free_segments(node));
    }
}

void check_give_up(const struct fake_node *node, const struct wal_file *file)
{
    const uint64_t end_lsn = file->name.begin.lsn + SEGMENT_BYTES;

    check_need(node, "WAL");
    if (end_lsn > slots_oldest_lsn(node) || end_lsn + kept_bytes(node) > node->at.lsn) {
        fail("%s is given up, and stays on the disk all the same", wal_print(file->name));
    }
    if (site.has_offsite && check_offsite_give_up(file)) {
        check_last_moment(node, "WAL that a repository would still take");
    }
    if (makes_progress(node)) {
        check_last_moment(node, "WAL that its archiver would send");
        if (!is_warned(node) && node->shown.gap.timeline == 0) {
            if (now_ms() > u64_max(node->changed_ms, forbidden_ms) + RECENT_MS &&
                fall_ms[(fall_count - 2) % ARRAY_SIZE(fall_ms)] + SECOND < now_ms()) {
                fail("%s gives WAL up, and no finding has come first", node->name);
            }
            tally("excuse: the room is gone at the first look, so no finding comes first");
        }
    }
    check_note_given_up(file->name);
}

void check_slot_move(const struct fake_node *node, const struct fake_node *member)
{
    check_need(node, "a slot");
    if (!is_silent_for(member, node)) {
        fail("%s moves the slot of %s, which is there", node->name, member->name);
    }
}

void check_recycling(const struct fake_node *node, const struct wal_file *file)
{
    if (!check_is_owed(file->name)) {
        return;
    }
    if (node->was_short) {
        tally("check: WAL that the archive lacks is removed only after space was short");
    } else if (!node->has_daemon || now_ms() < node->daemon_ms + 2 * SECOND) {
        tally("excuse: a node removes WAL that the archive lacks while its daemon is away");
    } else if (!node->has_heard || check_is_excused(file->name)) {
        tally("excuse: a node removes WAL of which it has not heard that the archive lacks it");
    } else if (node->looked_lsn < file->name.begin.lsn + bytes_of(USUAL_LAG)) {
        tally("excuse: a burst of WAL overruns wal_keep_size between two looks");
    } else {
        fail(
            "%s removes %s, which the archive lacks, although its disk has space", node->name,
            wal_print(file->name));
    }
}

void check_removal(const struct fake_node *node, const struct wal_file *file)
{
    if (!may_give_up() || file->name.begin.lsn + SEGMENT_BYTES > node->redo_lsn) {
        fail("%s removes %s, which must stay", node->name, wal_print(file->name));
    }
    if (file->mark == MARK_READY) {
        check_note_given_up(file->name);
    }
}

/* The segments that only the archive, or the slot of a member that is down, keeps on this disk. */
static uint32_t count_dispensable(const struct fake_node *node, bool must_wait)
{
    uint64_t end_lsn = u64_min(node->at.lsn - bytes_of(site.kept_segments), site.user_slot_lsn);
    uint32_t count = 0;

    for (uint32_t i = 0; i < NODE_COUNT; i++) {
        if (!is_silent_for(&nodes[i], node)) {
            end_lsn = u64_min(end_lsn, node->slot_lsns[i]);
        }
    }
    for (uint32_t i = 0; i < node->wal.count; i++) {
        const struct wal_name name = node->wal.files[i].name;

        count += is_segment(name) && name.begin.lsn + SEGMENT_BYTES <= end_lsn &&
                 (!must_wait || node->wal.files[i].mark == MARK_READY);
    }
    return count;
}

void check_full_disk(const struct fake_node *node)
{
    if (node != site.primary || world.conf.stanza == NULL) {
        tally("excuse: a disk fills on a replica, or without auto_backup");
    } else if (count_dispensable(node, false) <= FEW_SEGMENTS) {
        tally("excuse: the primary's disk is full of tables, or of WAL that must stay");
    } else if (now_ms() < node->changed_ms + SETTLE_MS) {
        tally("excuse: the disk of a primary fills in its first minute");
    } else if (
        count_dispensable(node, true) <= FEW_SEGMENTS && !misses_member(node) &&
        now_ms() > fall_ms[(fall_count - 1) % ARRAY_SIZE(fall_ms)] + SETTLE_MS) {
        tally("excuse: a primary without room stays idle, so no checkpoint frees any");
    } else if (now_ms() > forbidden_ms + SETTLE_MS) {
        fail("WAL that %s could give up has filled its disk", node->name);
    } else if (may_give_up() || now_ms() < warned_ms + SETTLE_MS) {
        tally("excuse: the primary's disk is full, and a finding has named allow_gap");
    } else {
        fail("WAL has filled the disk of %s, and no finding has come first", node->name);
    }
}
