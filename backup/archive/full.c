/*
 * The way out for a node whose disk is full of old WAL. PostgreSQL removes that only at a
 * checkpoint, and on a full disk it cannot write one. So it would stay down even after the archive
 * is back. With auto_backup.allow_gap the daemon removes the oldest segments in its place. Without
 * that key it names it.
 */
#include "backup/archive/state.h"
#include "base/text.h"
#include "base/time.h"

#define EVERY_MS 2000

static bool is_full(const struct archive_facts *facts)
{
    return facts->has_auto_backup && facts->is_full && !facts->is_primary;
}

static bool may_measure(const struct archive_turn *turn)
{
    return is_full(turn->facts) && turn->facts->has_settled_files && !turn->archive->is_closing;
}

static void tell(const struct archive_turn *turn, bool stands)
{
    if (stands) {
        archive_add_finding(archive_tell(turn, TOPIC_FULL_WAL), FINDING_DISK_FULL_OF_WAL, "");
    } else if (turn->archive->full.is_told) {
        (void)archive_tell(turn, TOPIC_FULL_WAL);
    }
    turn->archive->full.is_told = stands;
}

/* It removes no more than a start needs, because a rewind or a replica may want the rest. */
static void judge(const struct archive_turn *turn, const struct room_look *look)
{
    const uint64_t bytes = room_least_bytes(look) / look->segment_bytes * look->segment_bytes;
    const bool has_old_wal = look->total_bytes != 0 && look->free_bytes < look->segment_bytes &&
                             look->old_bytes >= bytes;

    tell(turn, has_old_wal && !archive_allows_gap(turn->facts));
    if (has_old_wal && archive_allows_gap(turn->facts)) {
        archive_begin(
            turn, (struct archive_task){
                      .lane = ARCHIVE_LANE_FULL,
                      .kind = ARCHIVE_REMOVE_OLDEST,
                      .bytes = bytes,
                      .end_lsn = room_kept_lsn(look),
                  });
    } else if (has_old_wal) {
        archive_send_former(turn);
    }
}

static void tell_removal(const struct archive_turn *turn, const struct archive_result *result)
{
    char text[ARCHIVE_TEXT_SIZE];

    if (result->count > 0) {
        text_print(
            text, sizeof text, "the disk is full, so the %llu oldest WAL segments are removed",
            (unsigned long long)result->count);
        archive_say(turn, ARCHIVE_LOG_WARNING, "%s", text);
        archive_say(turn, ARCHIVE_RECORD_WAL, "%s", text);
    }
    if (result->file.timeline != 0) {
        archive_note_given_up(turn, result->file);
    }
}

void archive_end_full(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    if (result->outcome == ARCHIVE_FAILED) {
        archive_say(turn, ARCHIVE_LOG_WARNING, "old WAL remains on the full disk: %s", result->why);
    }
    if (task->kind == ARCHIVE_REMOVE_OLDEST) {
        tell_removal(turn, result);
    } else if (result->outcome == ARCHIVE_DONE && may_measure(turn)) {
        judge(turn, &result->room);
    }
}

void archive_tend_full(const struct archive_turn *turn)
{
    struct archive_full *full = &turn->archive->full;

    if (!is_full(turn->facts)) {
        tell(turn, false);
    } else if (
        may_measure(turn) && !archive_is_busy(turn, ARCHIVE_LANE_FULL) &&
        time_since(turn->now_ms, full->measured_ms) >= EVERY_MS) {
        full->measured_ms = turn->now_ms;
        archive_begin(
            turn, (struct archive_task){.lane = ARCHIVE_LANE_FULL, .kind = ARCHIVE_MEASURE_FULL});
    }
}
