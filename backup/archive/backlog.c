/*
 * The backlog: WAL that an earlier primary has not archived. PostgreSQL leaves it out for good,
 * because a replica takes all WAL that it receives for archived. So the daemon of the next primary
 * runs archive_command for it (docs/dev/decisions/0041-the-backlog-of-the-archive.md).
 *
 * The command of auto_backup takes a file twice. So PostgreSQL's archiver gets a short backlog:
 * no checkpoint removes those segments, the archive gets them in order, and each stop sends them.
 */
#include <string.h>

#include "backup/archive/state.h"
#include "base/text.h"
#include "base/time.h"

#define EVERY_MS   1000
#define UNUSED_MS  60000  /* The same for a server that archives nothing. */
#define IDLE_MS    10000  /* The same while nothing is written, and nothing waits. */
#define COMMAND_MS 600000 /* One that is killed may leave half a file in the archive. */
#define MISSES_MAX 3      /* Each one costs a segment, see try_archive(). */
#define QUEUE_MAX  16     /* More segments would keep the newest commits out of the archive. */
#define REFUSAL_TO 125    /* Higher exit codes come from the shell, or from a signal. */

/* --- One file after the other. --- */

static void begin_for_file(const struct archive_turn *turn, struct archive_task task)
{
    task.lane = ARCHIVE_LANE_BACKLOG;
    task.file = turn->archive->backlog.file;
    archive_begin(turn, task);
}

/*
 * A copy by pg_basebackup does not say that its last segment is archived. A primary would offer it
 * again, and if the archive refuses it, PostgreSQL archives nothing more. So the first search marks
 * all older segments. But one that waits may be the only copy, and the command of auto_backup
 * refuses none.
 */
static void find_next(const struct archive_turn *turn, bool is_first)
{
    turn->archive->backlog.file = turn->archive->note.oldest;
    begin_for_file(
        turn, (struct archive_task){
                  .kind = ARCHIVE_FIND_BACKLOG,
                  .timeline = turn->facts->position.timeline,
                  .marks_older = is_first,
                  .spares_waiting = is_first && archive_has_own_command(turn),
              });
}

/* Its successor in the order of the archiver need not exist. */
static void pass_file(const struct archive_turn *turn)
{
    struct pg_position next = turn->archive->backlog.file;

    next.lsn += turn->facts->shape.segment_bytes;
    archive_set_oldest(turn, next);
    find_next(turn, false);
}

static void mark_file(const struct archive_turn *turn)
{
    turn->archive->backlog.has_failed = false;
    begin_for_file(turn, (struct archive_task){.kind = ARCHIVE_MARK_DONE});
}

/* The files behind it may still serve a backup that began later. */
static void note_gap(const struct archive_turn *turn, const char *why)
{
    const char *name = turn->archive->backlog.name;

    if (turn->archive->note.gap[0] == '\0') {
        archive_say(turn, ARCHIVE_LOG_WARNING, "the archive may be missing %s: %s", name, why);
    }
    archive_note_gap(turn, name);
}

/* A primary that died inside its command may have left half a file, which is refused too. */
static void check_refused(const struct archive_turn *turn, const char *why)
{
    struct archive_backlog *backlog = &turn->archive->backlog;

    if (archive_is_primary(turn)) {
        text_copy_short(backlog->why, sizeof backlog->why, why);
        begin_for_file(
            turn, (struct archive_task){.kind = ARCHIVE_COMPARE, .limit_ms = COMMAND_MS});
    }
}

static void end_compare(const struct archive_turn *turn, const struct archive_result *result)
{
    struct archive_backlog *backlog = &turn->archive->backlog;

    backlog->misses = result->outcome == ARCHIVE_FAILED ? backlog->misses + 1 : 0;
    switch (result->outcome) {
    case ARCHIVE_DONE:
        if (backlog->file_waits) {
            return; /* The archiver fails for another reason. */
        }
        archive_say(turn, ARCHIVE_LOG_INFO, "the archive already has %s", backlog->name);
        break;
    case ARCHIVE_DIFFERS:
        note_gap(turn, result->why);
        break;
    case ARCHIVE_UNSAFE: /* Only a relay ends so. */
    case ARCHIVE_FAILED:
        /* The archive may have gone down a moment ago. Then the file is offered again later. */
        if (backlog->misses < MISSES_MAX || backlog->file_waits) {
            backlog->refusal = ARCHIVE_NO_REFUSAL;
            return;
        }
        note_gap(turn, "archive_command rejects it, and restore_command cannot fetch it");
        break;
    case ARCHIVE_NEEDLESS:
        archive_say(
            turn, ARCHIVE_LOG_WARNING,
            "the archive rejects %s but accepts other files, so it presumably has this file "
            "already, and the file is skipped; set a restore_command so that the daemon can verify "
            "this: %s",
            backlog->name, backlog->why);
        break;
    }
    mark_file(turn);
}

/* An archive that is down refuses too. So it has to take a file of PostgreSQL between two refusals.
 * An archiver goes in order, so the files that are refused right after that are there as well. */
static bool has_it_already(struct archive_backlog *backlog, const struct archive_result *result)
{
    if (result->has_timed_out || result->exit_code > REFUSAL_TO) {
        backlog->refusal = ARCHIVE_NO_REFUSAL;
    } else if (backlog->refusal == ARCHIVE_NO_REFUSAL) {
        backlog->refusal = ARCHIVE_REFUSED;
    }
    return backlog->refusal == ARCHIVE_WORKS;
}

static void end_offer(const struct archive_turn *turn, const struct archive_result *result)
{
    struct archive_backlog *backlog = &turn->archive->backlog;

    if (result->outcome == ARCHIVE_DONE) {
        archive_say(turn, ARCHIVE_LOG_INFO, "archived %s for an earlier primary", backlog->name);
        backlog->refusal = ARCHIVE_NO_REFUSAL;
        backlog->misses = 0;
        mark_file(turn);
    } else if (
        !backlog->needs_ready && (result->exit_code == ARCHIVE_EXIT_WAITED_IN_VAIN ||
                                  result->exit_code == ARCHIVE_EXIT_INVALID_OPTION)) {
        archive_say(
            turn, ARCHIVE_LOG_INFO, "%s is queued again for PostgreSQL's archiver: %s",
            backlog->name, result->why);
        backlog->needs_ready = true;
    } else if (has_it_already(backlog, result)) {
        check_refused(turn, result->why);
    } else if (backlog->refusal == ARCHIVE_NO_REFUSAL && !backlog->has_failed) {
        archive_say(
            turn, ARCHIVE_LOG_WARNING,
            "%s of an earlier primary is not archived, and will be retried: %s", backlog->name,
            result->why);
        backlog->has_failed = true;
    }
}

/* A ".ready" must not outlast the command, because a refusal would stop PostgreSQL's archiver. */
static void offer(const struct archive_turn *turn)
{
    const bool needs_ready = turn->archive->backlog.needs_ready;

    begin_for_file(
        turn, (struct archive_task){
                  .kind = ARCHIVE_PUSH,
                  .push = needs_ready ? ARCHIVE_PUSH_MARKED : ARCHIVE_PUSH_ALONE,
                  .limit_ms = COMMAND_MS,
              });
}

static bool may_queue(const struct archive_turn *turn, const struct archive_result *found)
{
    const struct archive_backlog *backlog = &turn->archive->backlog;

    return backlog->command == ARCHIVE_COMMAND_OWN && !backlog->is_queued &&
           !backlog->cannot_queue && !turn->archive->keeping.is_foreign && found->file.lsn != 0 &&
           found->place != ARCHIVE_IS_REMOVED &&
           (found->begin_lsn - found->file.lsn) / turn->facts->shape.segment_bytes <= QUEUE_MAX;
}

static void finish(const struct archive_turn *turn, uint32_t timeline, struct pg_position oldest)
{
    turn->archive->backlog.done_timeline = timeline;
    archive_set_oldest(turn, oldest);
}

static void take_file(
    const struct archive_turn *turn, uint32_t timeline, const struct archive_result *found)
{
    struct archive_backlog *backlog = &turn->archive->backlog;

    if (found->file.timeline == 0) {
        finish(turn, timeline, backlog->own_oldest);
        return;
    }
    backlog->file = found->file;
    backlog->file_waits = found->place == ARCHIVE_IS_WAITING;
    wal_file_print(found->file.timeline, found->file.lsn, turn->facts->shape, backlog->name);
    if (may_queue(turn, found)) {
        begin_for_file(turn, (struct archive_task){.kind = ARCHIVE_QUEUE, .timeline = timeline});
    } else if (backlog->file_waits) {
        /* A file that the archive has with other contents would stop the archiver for good. */
        if (text_equal(backlog->name, backlog->failed) && backlog->command == ARCHIVE_COMMAND_OWN) {
            check_refused(turn, "PostgreSQL's archiver is failing");
        }
    } else if (backlog->is_queued && backlog->file.lsn != 0) {
        archive_say(turn, ARCHIVE_LOG_INFO, "archived %s for an earlier primary", backlog->name);
        pass_file(turn);
    } else if (found->place == ARCHIVE_IS_REMOVED) {
        /* The replicas remove WAL whether it is archived or not. */
        note_gap(turn, "this node has already removed that file");
        pass_file(turn);
    } else if (backlog->command != ARCHIVE_COMMAND_EMPTY) { /* Otherwise the archiving is paused. */
        offer(turn);
    }
}

/* --- What PostgreSQL's archiver has done. --- */

/* False if the archiver is first to get something to do. */
static bool try_archive(struct archive_backlog *backlog, const struct archive_archiver *archiver)
{
    const uint64_t count = archiver->fails ? 0 : archiver->archived_count;

    if (backlog->refusal == ARCHIVE_NO_REFUSAL) {
        return true;
    }
    if (backlog->refusal == ARCHIVE_TRYING && count != 0 && count != backlog->archived_count) {
        backlog->refusal = ARCHIVE_WORKS;
        return true;
    }
    backlog->refusal = ARCHIVE_TRYING;
    backlog->archived_count = count;
    return archiver->oldest_waiting.timeline != 0;
}

/* Each promotion offers the last segment of the old timeline as a partial one. If two nodes begin
 * in the same segment, the archive refuses the second, and PostgreSQL would offer nothing else. */
static void skip_partial(const struct archive_turn *turn, const struct archive_archiver *archiver)
{
    struct archive_task task = {.lane = ARCHIVE_LANE_PARTIAL, .kind = ARCHIVE_MARK_DONE};

    if (archiver->failed_waits && text_ends_with(archiver->failed, ".partial") &&
        !archive_is_busy(turn, task.lane)) {
        text_copy_cut(task.name, sizeof task.name, archiver->failed);
        archive_begin(turn, task);
    }
}

void archive_end_partial(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    if (result->outcome == ARCHIVE_DONE) {
        archive_say(
            turn, ARCHIVE_LOG_INFO,
            "%s is not archived, because archive_command fails, and recovery does not need this "
            "file",
            task->name);
    } else {
        archive_say(turn, ARCHIVE_LOG_WARNING, "%s", result->why);
    }
}

static void take_archiver(const struct archive_turn *turn, const struct archive_archiver *archiver)
{
    struct archive_backlog *backlog = &turn->archive->backlog;
    struct archive_note *note = &turn->archive->note;
    const uint32_t own = turn->facts->position.timeline;

    /* An empty command only pauses the archiving, so the note stays. */
    backlog->is_unused = archiver->mode != ARCHIVE_MODE_ON || archiver->has_library;
    if (backlog->is_unused) {
        finish(turn, own, (struct pg_position){0});
        return;
    }
    backlog->needs_ready = backlog->needs_ready && backlog->command_hash == archiver->command_hash;
    backlog->command = archiver->command;
    backlog->command_hash = archiver->command_hash;
    text_copy_cut(
        backlog->failed, sizeof backlog->failed, archiver->failed_just_now ? archiver->failed : "");
    if (archiver->oldest_waiting.timeline != 0) {
        backlog->own_oldest = archiver->oldest_waiting;
    }
    if (strcmp(archiver->newest_backup, note->gap) > 0) {
        note->gap[0] = '\0';
    }
    skip_partial(turn, archiver);
    if (note->oldest.timeline == 0 || backlog->done_timeline == own) {
        finish(turn, own, backlog->own_oldest);
    } else if (try_archive(backlog, archiver)) {
        find_next(turn, true);
    } else {
        archive_begin(
            turn, (struct archive_task){.lane = ARCHIVE_LANE_BACKLOG, .kind = ARCHIVE_SWITCH_WAL});
    }
}

/* What fails here is tried again after the next answer. The watch says why a server gives none. */
static void go_on(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    struct archive_backlog *backlog = &turn->archive->backlog;
    const bool is_done = result->outcome == ARCHIVE_DONE;

    if (task->kind == ARCHIVE_MARK_DONE) {
        pass_file(turn);
    } else if (task->kind == ARCHIVE_QUEUE) {
        backlog->is_queued = is_done;
        backlog->cannot_queue = !is_done;
    } else if (task->kind == ARCHIVE_SWITCH_WAL) {
        find_next(turn, true);
    } else if (task->kind == ARCHIVE_FIND_BACKLOG && is_done) {
        take_file(turn, task->timeline, result);
    } else if (task->kind == ARCHIVE_ASK && is_done) {
        take_archiver(turn, &result->archiver);
    }
}

void archive_end_backlog(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    if (task->kind == ARCHIVE_PUSH) {
        end_offer(turn, result);
        return;
    }
    if (task->kind == ARCHIVE_COMPARE) {
        end_compare(turn, result);
        return;
    }
    if (result->outcome != ARCHIVE_DONE) {
        archive_say(
            turn, task->kind == ARCHIVE_MARK_DONE ? ARCHIVE_LOG_WARNING : ARCHIVE_LOG_DEBUG, "%s",
            result->why);
    }
    if (archive_is_primary(turn) && !turn->archive->backlog.is_outdated) {
        go_on(turn, task, result);
    }
}

/* --- When. --- */

static uint64_t pace_ms(const struct archive_turn *turn)
{
    const struct archive_backlog *backlog = &turn->archive->backlog;
    const struct archive_note *note = &turn->archive->note;
    const uint64_t lsn = turn->facts->position.lsn;
    const bool is_idle = lsn == backlog->asked_lsn && note->gap[0] == '\0' &&
                         backlog->failed[0] == '\0' && backlog->done_timeline != 0 &&
                         lsn - note->oldest.lsn < turn->facts->shape.segment_bytes;

    return backlog->is_unused ? UNUSED_MS : is_idle ? IDLE_MS : EVERY_MS;
}

static void ask_archiver(const struct archive_turn *turn)
{
    struct archive_backlog *backlog = &turn->archive->backlog;
    const struct pg_position flushed = turn->facts->position;

    /* If no file waits, the archive has all that was whole before this question. */
    backlog->own_oldest = flushed;
    backlog->own_oldest.lsn -= flushed.lsn % turn->facts->shape.segment_bytes;
    backlog->asked_ms = turn->now_ms;
    backlog->asked_lsn = flushed.lsn;
    backlog->is_outdated = false;
    archive_begin(turn, (struct archive_task){.lane = ARCHIVE_LANE_BACKLOG, .kind = ARCHIVE_ASK});
}

void archive_tend_backlog(const struct archive_turn *turn)
{
    struct archive_backlog *backlog = &turn->archive->backlog;

    if (!turn->facts->is_primary) {
        backlog->done_timeline = 0;
        backlog->refusal = ARCHIVE_NO_REFUSAL;
        backlog->misses = 0;
        backlog->is_unused = backlog->is_queued = backlog->cannot_queue = false;
        backlog->is_outdated = true;
    } else if (
        archive_is_note_read(turn) && !archive_is_busy(turn, ARCHIVE_LANE_BACKLOG) &&
        !turn->facts->is_in_haste &&
        (backlog->asked_ms == 0 ||
         time_has_lasted(backlog->asked_ms, pace_ms(turn), turn->now_ms))) {
        ask_archiver(turn);
    }
}

bool archive_backlog_holds_stop(const struct archive_turn *turn)
{
    const struct archive *archive = turn->archive;
    const uint32_t oldest = archive->note.oldest.timeline;

    return (turn->facts->has_auto_backup || turn->facts->hands_over) && oldest != 0 &&
           oldest < turn->facts->position.timeline && !archive->backlog.is_queued &&
           !archive->keeping.is_foreign;
}
