/*
 * Hands each event to the parts that it concerns. The parts decide.
 */
#include "backup/archive/archive.h"

#include <string.h>

#include "backup/archive/state.h"
#include "base/assert.h"

static archive_end *const ends[ARCHIVE_LANE_RELAY] = {
    [ARCHIVE_LANE_NOTE] = archive_end_note,         [ARCHIVE_LANE_BACKLOG] = archive_end_backlog,
    [ARCHIVE_LANE_PARTIAL] = archive_end_partial,   [ARCHIVE_LANE_FORMER] = archive_end_former,
    [ARCHIVE_LANE_WATCH] = archive_end_watch,       [ARCHIVE_LANE_STOP] = archive_end_stop,
    [ARCHIVE_LANE_PAUSE] = archive_end_pause,       [ARCHIVE_LANE_SERVICE] = archive_end_service,
    [ARCHIVE_LANE_LAST_WAL] = archive_end_last_wal, [ARCHIVE_LANE_OVERFLOW] = archive_end_overflow,
    [ARCHIVE_LANE_FULL] = archive_end_full,         [ARCHIVE_LANE_RETAIN] = archive_end_retain,
};

static void end_task(const struct archive_turn *turn, const struct archive_event *event)
{
    const struct archive_task task = turn->archive->running[event->lane];

    ASSERT(task.kind != ARCHIVE_NOTHING);
    turn->archive->running[event->lane].kind = ARCHIVE_NOTHING;
    if (task.kind == ARCHIVE_ASK && event->result->outcome == ARCHIVE_DONE) {
        archive_take_answer(turn, &event->result->archiver);
    }
    if (event->lane >= ARCHIVE_LANE_RELAY) {
        archive_end_relay(turn, &task, event->result);
    } else {
        ends[event->lane](turn, &task, event->result);
    }
}

static void take_tick(const struct archive_turn *turn)
{
    archive_watch_call(turn);
    archive_tend_stop(turn);
    archive_tend_pause(turn);
    archive_tend_owed_wal(turn);
    archive_tend_full(turn);
}

static void take_status(const struct archive_turn *turn)
{
    if (turn->facts->shape.segment_bytes == 0) {
        return;
    }
    archive_age_note(turn);
    archive_tend_backlog(turn);
    archive_tend_relay(turn);
    archive_tend_overflow(turn);
    archive_tend_watch(turn);
}

static void take_closing(const struct archive_turn *turn)
{
    turn->archive->is_closing = true;
    archive_end_call(turn, ARCHIVE_LANE_BACKLOG);
    archive_end_call(turn, ARCHIVE_LANE_FORMER);
    archive_forget_relay(turn);
    archive_close_stop(turn);
    archive_close_last_wal(turn);
}

static void take_event(const struct archive_turn *turn, const struct archive_event *event)
{
    switch (event->kind) {
    case ARCHIVE_TICK:
        take_tick(turn);
        return;
    case ARCHIVE_STATUS:
        take_status(turn);
        return;
    case ARCHIVE_SERVER_GONE:
        archive_forget_watch(turn);
        archive_forget_pause(turn);
        archive_forget_overflow(turn);
        archive_forget_relay(turn);
        return;
    case ARCHIVE_NEWS:
        archive_take_news(turn, event);
        return;
    case ARCHIVE_REPAIRED:
        archive_look_soon(turn);
        return;
    case ARCHIVE_ENDED:
        end_task(turn, event);
        return;
    case ARCHIVE_PROMOTING:
        archive_prepare_promotion(turn);
        return;
    case ARCHIVE_DRAIN:
    case ARCHIVE_DEMOTING:
    case ARCHIVE_PAUSE:
        archive_begin_stop(turn, event->kind);
        return;
    case ARCHIVE_TOLD_TO_STOP:
        archive_take_stop_signal(turn);
        return;
    case ARCHIVE_CLOSING:
        take_closing(turn);
        return;
    }
    UNREACHABLE();
}

void archive_step(
    struct archive *archive, const struct archive_event *event, uint64_t now_ms,
    struct archive_update *update)
{
    const struct archive_turn turn = {
        .archive = archive, .facts = event->facts, .now_ms = now_ms, .update = update};

    memset(update, 0, offsetof(struct archive_update, tasks)); /* The counts cover the rest. */
    take_event(&turn, event);
    archive_tend_last_wal(&turn);
    archive_tend_retain(&turn);
    archive_keep_note(&turn, event->kind == ARCHIVE_STATUS && !turn.facts->is_in_haste);
    update->note = archive->note;
}
