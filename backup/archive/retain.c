/*
 * Keeps the WAL that the archive lacks on each node that may have to send it. A primary keeps its
 * own segments until they are archived. But a restartpoint ignores the marks, and a segment that
 * has come by streaming counts as archived even after a promotion. So while the note is far behind,
 * wal_keep_size is raised until it covers the note.
 *
 * This must never cost a node. So it ends well before the disk is full, whatever allow_gap says.
 */
#include "backup/archive/state.h"
#include "base/number.h"
#include "base/time.h"

#define EVERY_MS     1000
#define RETRY_MS     5000
#define FEW_SEGMENTS 3 /* The note is this far behind under load, even if all is well. */
#define MOST_BYTES   (UINT64_C(1) << 50) /* PostgreSQL takes less than twice as much. */

/* The other site archives the WAL of a standby cluster. */
static bool needs_note_covered(const struct archive_turn *turn)
{
    const struct archive_facts *facts = turn->facts;
    const struct archive *archive = turn->archive;

    if (archive->note.oldest.timeline == 0 || !archive_is_note_read(turn) ||
        facts->is_standby_cluster) {
        return false;
    }
    return facts->is_primary ? archive->note.oldest.timeline < facts->position.timeline
                             : !archive_is_unheard(turn);
}

static uint64_t find_lag_bytes(const struct archive_turn *turn)
{
    const uint64_t end_lsn = turn->facts->end_lsn;

    return needs_note_covered(turn) ? end_lsn - u64_min(turn->archive->note.oldest.lsn, end_lsn)
                                    : 0;
}

/* Each change is a reload. So the size doubles while the lag grows, and shrinks only when it is far
 * too large. It is at least twice the lag, because WAL arrives between two looks. */
static uint64_t choose_bytes(const struct archive_turn *turn, uint64_t lag_bytes)
{
    const uint64_t segment_bytes = turn->facts->shape.segment_bytes;
    const uint64_t kept_bytes = turn->archive->retain.bytes;
    const uint64_t needed_bytes = 2 * u64_min(lag_bytes, MOST_BYTES / 2);
    uint64_t bytes = segment_bytes;

    if (lag_bytes < (kept_bytes == 0 ? FEW_SEGMENTS : 1) * segment_bytes) {
        return 0;
    }
    if (needed_bytes <= kept_bytes && kept_bytes < 4 * needed_bytes) {
        return kept_bytes;
    }
    while (bytes < needed_bytes) {
        bytes *= 2;
    }
    return bytes > turn->facts->keep_bytes ? bytes : 0;
}

bool archive_stop_retaining(const struct archive_turn *turn)
{
    static const char *const text =
        "disk space is low, so this node no longer keeps WAL that the archive is missing";
    struct archive_retain *retain = &turn->archive->retain;

    if (retain->bytes != 0 && !retain->is_short) {
        retain->is_short = true;
        archive_say(turn, ARCHIVE_LOG_WARNING, "%s", text);
        archive_say(turn, ARCHIVE_RECORD_WAL, "%s", text);
    }
    return retain->bytes != 0;
}

static void end_keep(const struct archive_turn *turn, uint64_t bytes)
{
    struct archive_retain *retain = &turn->archive->retain;

    if (retain->bytes == 0) {
        archive_say(
            turn, ARCHIVE_LOG_INFO,
            "archiving is behind, so wal_keep_size is raised to keep the unarchived WAL");
        retain->trend = (struct room_trend){.looked_ms = 0};
    } else if (bytes == 0) {
        archive_say(turn, ARCHIVE_LOG_INFO, "wal_keep_size is back at its configured value");
        turn->archive->overflow.owes_checkpoint |= retain->is_short && turn->facts->is_primary;
    }
    retain->bytes = bytes;
}

void archive_end_retain(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    struct archive_retain *retain = &turn->archive->retain;
    const bool is_done = result->outcome == ARCHIVE_DONE;

    if (task->kind == ARCHIVE_KEEP) {
        if (is_done) {
            end_keep(turn, task->bytes);
        } else if (retain->failed_ms == 0) {
            archive_say(turn, ARCHIVE_LOG_WARNING, "could not set wal_keep_size: %s", result->why);
        }
        retain->failed_ms = is_done ? 0 : turn->now_ms;
    } else if (!is_done) { /* That is routine while a server stops. */
        archive_say(turn, ARCHIVE_LOG_DEBUG, "the free disk space is not known: %s", result->why);
    } else {
        room_trend_add(&retain->trend, &result->room, turn->now_ms);
        if (result->room.room_bytes < room_reserve_bytes(&retain->trend, &result->room)) {
            (void)archive_stop_retaining(turn);
        }
    }
}

void archive_tend_retain(const struct archive_turn *turn)
{
    const struct archive_facts *facts = turn->facts;
    struct archive_retain *retain = &turn->archive->retain;
    struct archive_task task = {.lane = ARCHIVE_LANE_RETAIN, .kind = ARCHIVE_KEEP};
    const uint64_t lag_bytes = find_lag_bytes(turn);

    if (archive_is_busy(turn, task.lane) || facts->shape.segment_bytes == 0 ||
        facts->is_being_made || turn->archive->is_closing ||
        (retain->failed_ms != 0 && !time_has_lasted(retain->failed_ms, RETRY_MS, turn->now_ms))) {
        return;
    }
    /* Once the oldest segments are gone, the rest is of no use until the archive has caught up. */
    retain->is_short =
        retain->is_short &&
        (retain->bytes != 0 || lag_bytes >= FEW_SEGMENTS * (uint64_t)facts->shape.segment_bytes);
    task.bytes = retain->is_short ? 0 : choose_bytes(turn, lag_bytes);
    if (task.bytes > retain->bytes || (task.bytes < retain->bytes && !facts->is_in_haste)) {
        archive_begin(turn, task);
    } else if (
        retain->bytes != 0 && facts->answers && !facts->is_in_haste &&
        time_since(turn->now_ms, retain->measured_ms) >= EVERY_MS) {
        retain->measured_ms = turn->now_ms;
        archive_begin(turn, (struct archive_task){.lane = task.lane, .kind = ARCHIVE_MEASURE});
    }
}

bool archive_may_start(const struct archive *archive)
{
    return archive->running[ARCHIVE_LANE_NOTE].kind != ARCHIVE_READ_NOTE;
}
