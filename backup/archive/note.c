/*
 * The note: the oldest file that the archive may lack, and the newest one that it has lost. The
 * primary tells both to all nodes, and each node stores them, so they outlast any primary. The note
 * lags a little. So the archive may have the first files already, and refuse them.
 */
#include <string.h>

#include "backup/archive/state.h"
#include "base/text.h"
#include "base/time.h"

#define RETRY_MS       5000
#define HISTORY_DIGITS 8 /* Each name of a file of WAL begins with its timeline. */

/* A standby has removed WAL that is this far behind it, unless wal_keep_size is unusually large. */
#define FAIL_BACK_BYTES (UINT64_C(1) << 30)

bool archive_is_note_read(const struct archive_turn *turn)
{
    return turn->archive->keeping.data_dir_id == turn->facts->data_dir_id;
}

bool archive_has_successor(const struct archive *archive)
{
    return archive->keeping.heard.timeline != 0;
}

void archive_set_oldest(const struct archive_turn *turn, struct pg_position oldest)
{
    struct archive_keeping *keeping = &turn->archive->keeping;

    if (!archive_is_note_read(turn)) { /* What the disk has is older, or about other files. */
        keeping->data_dir_id = turn->facts->data_dir_id;
        keeping->written = (struct archive_note){.owes_last_wal = false};
    }
    turn->archive->note.oldest = oldest;
}

/* --- The gap. --- */

const char *archive_gap(const struct archive *archive)
{
    return archive->note.gap;
}

/* A gap in the other site's WAL must hold up no demotion, on whichever node. */
const char *archive_told_gap(const struct archive *archive)
{
    return archive->keeping.is_foreign ? "" : archive->note.gap;
}

void archive_note_gap(const struct archive_turn *turn, const char *name)
{
    char *gap = turn->archive->note.gap;

    if (gap[0] == '\0') {
        archive_look_soon(turn); /* People are told at once. */
    }
    turn->archive->relay.spares = 0;
    if (strcmp(name, gap) > 0) {
        text_copy_cut(gap, sizeof turn->archive->note.gap, name);
    }
}

void archive_note_given_up(const struct archive_turn *turn, struct pg_position segment)
{
    const uint32_t whole =
        turn->archive->note.gap[0] == '\0' ? REPOS_ALL : turn->archive->relay.spares;
    char name[WAL_SEGMENT_NAME_SIZE];

    wal_segment_print(segment.timeline, segment.lsn, turn->facts->shape, name);
    archive_say(
        turn, ARCHIVE_LOG_WARNING,
        "disk space is low, so WAL up to %s is dropped before it is archived", name);
    if (turn->archive->note.gap[0] == '\0') {
        archive_say(
            turn, ARCHIVE_RECORD_WAL,
            "WAL is dropped before it is archived, because disk space is low");
    }
    archive_note_gap(turn, name);
    turn->archive->relay.spares = whole & archive_relay_holders(turn, segment.lsn + 1);
    turn->archive->keeping.is_foreign = false;
    archive_look_soon(turn);
}

/* Nobody but this primary can have left a gap in its own timeline. */
bool archive_has_given_up(const struct archive_turn *turn)
{
    uint32_t timeline = 0;

    return wal_segment_timeline(turn->archive->note.gap, &timeline) &&
           timeline == turn->facts->position.timeline;
}

/* --- What the other nodes and a change of role do to it. --- */

/* Only the primary sees the backup that ends a gap. */
static void take_gap(const struct archive_turn *turn, const char *gap)
{
    struct archive *archive = turn->archive;
    const bool is_name = gap != NULL && strspn(gap, "0123456789ABCDEF") >= HISTORY_DIGITS;

    text_copy_cut(
        archive->keeping.heard_gap, sizeof archive->keeping.heard_gap, is_name ? gap : "");
    memcpy(archive->note.gap, archive->keeping.heard_gap, sizeof archive->note.gap);
}

void archive_take_news(const struct archive_turn *turn, const struct archive_event *event)
{
    struct archive *archive = turn->archive;
    const bool had_successor = archive_has_successor(archive);

    archive->keeping.heard = event->file;
    archive->keeping.is_primary_away = !event->primary_serves;
    if (!archive_has_successor(archive) || turn->facts->is_primary) {
        return;
    }
    archive_set_oldest(turn, event->file);
    take_gap(turn, event->gap);
    archive->note.owes_last_wal = false;
    if (!had_successor) {
        archive_look_soon(turn); /* What was said about the WAL that waits here is outdated. */
    }
}

/* The other site archives its own WAL. But after a fail back the backups of this site need that WAL
 * too, unless the sites share an archive. After a long absence only a new backup helps. */
static bool awaits_fail_back(const struct archive_turn *turn)
{
    const struct archive_facts *facts = turn->facts;

    return facts->has_auto_backup && !facts->reads_other_archive &&
           facts->position.lsn < turn->archive->note.oldest.lsn + FAIL_BACK_BYTES;
}

void archive_age_note(const struct archive_turn *turn)
{
    const struct archive_facts *facts = turn->facts;
    struct archive *archive = turn->archive;
    const bool is_replica = !facts->is_primary && facts->follows;

    if (is_replica) {
        archive->keeping.is_foreign = facts->follows_site;
    } else if (facts->action.kind == PG_ACTION_PROMOTE && facts->action.leaves_site) {
        archive->keeping.is_foreign = true;
    }
    /* No primary will tell these replicas when the gap has ended. */
    if ((is_replica && (facts->follows_site || archive_is_unheard(turn))) ||
        archive->backlog.is_unused) {
        archive->note.gap[0] = '\0';
    }
    if (facts->is_primary) {
        archive->note.owes_last_wal = false;
    }
    if (facts->follows && facts->follows_site && archive->note.oldest.timeline != 0 &&
        !awaits_fail_back(turn)) {
        archive_set_oldest(turn, (struct pg_position){0});
    }
}

/* --- On disk. --- */

/* A gap in the other site's WAL must hold up no demotion, even after a restart. */
static struct archive_note note_to_store(const struct archive *archive)
{
    struct archive_note note = archive->note;

    if (archive->keeping.is_foreign) {
        note.gap[0] = '\0';
    }
    return note;
}

/* An older `oldest` does no harm, so it can wait. A gap or a debt that a restart forgets does. */
static bool is_due(const struct archive_turn *turn, bool is_leisure)
{
    const struct archive_keeping *keeping = &turn->archive->keeping;
    const struct archive_note note = note_to_store(turn->archive);

    if (keeping->failed_ms != 0 && !time_has_lasted(keeping->failed_ms, RETRY_MS, turn->now_ms)) {
        return false;
    }
    return !text_equal(note.gap, keeping->written.gap) ||
           note.owes_last_wal != keeping->written.owes_last_wal ||
           (is_leisure && (note.oldest.timeline != keeping->written.oldest.timeline ||
                           note.oldest.lsn != keeping->written.oldest.lsn));
}

void archive_keep_note(const struct archive_turn *turn, bool is_leisure)
{
    struct archive_task task = {.lane = ARCHIVE_LANE_NOTE, .data_dir_id = turn->facts->data_dir_id};

    if (archive_is_busy(turn, task.lane) || turn->facts->shape.segment_bytes == 0) {
        return;
    }
    if (!archive_is_note_read(turn)) {
        task.kind = turn->archive->is_closing ? ARCHIVE_NOTHING : ARCHIVE_READ_NOTE;
    } else if (is_due(turn, is_leisure)) {
        task.kind = ARCHIVE_WRITE_NOTE;
        task.note = note_to_store(turn->archive);
    }
    if (task.kind != ARCHIVE_NOTHING) {
        archive_begin(turn, task);
    }
}

static void take_stored(const struct archive_turn *turn, struct archive_note stored)
{
    struct archive *archive = turn->archive;

    archive->keeping.data_dir_id = turn->facts->data_dir_id;
    archive->keeping.written = archive->note = stored;
    /* After a clone there is no note, and a switchover may come before the next news. */
    if (archive_has_successor(archive) && !turn->facts->is_primary) {
        archive->note.oldest = archive->keeping.heard;
        memcpy(archive->note.gap, archive->keeping.heard_gap, sizeof archive->note.gap);
    }
}

void archive_end_note(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    struct archive_keeping *keeping = &turn->archive->keeping;
    const bool is_done = result->outcome == ARCHIVE_DONE;

    if (task->kind == ARCHIVE_WRITE_NOTE) {
        keeping->failed_ms = is_done ? 0 : turn->now_ms;
        if (!is_done) {
            archive_say(turn, ARCHIVE_LOG_DEBUG, "%s", result->why);
        } else if (task->data_dir_id == keeping->data_dir_id) {
            keeping->written = task->note;
        }
        return;
    }
    if (!is_done) {
        archive_say(
            turn, ARCHIVE_LOG_WARNING, "could not determine which WAL the archive is missing: %s",
            result->why);
    }
    if (!archive_is_note_read(turn) && task->data_dir_id == turn->facts->data_dir_id) {
        take_stored(turn, is_done ? result->note : (struct archive_note){.owes_last_wal = false});
    }
}
