/*
 * WAL that still waits on a former primary. The next primary archives only the segments that it
 * still has. So with the command of auto_backup a former primary takes none for archived before the
 * archive has said so to this very node. That command accepts a file twice, but not from two nodes
 * at once.
 *
 * Any other command may refuse a file that the archive has, and a refusal stops an archiver for
 * good. So a former primary leaves those files to its successor.
 */
#include "backup/archive/state.h"
#include "base/time.h"

#define RETRY_MS   5000
#define UNHEARD_MS 5000 /* A primary that archives has said so by then. */

/* --- It sends them. --- */

static bool may_send(const struct archive_turn *turn)
{
    const struct archive_facts *facts = turn->facts;

    return !turn->archive->is_closing && !facts->is_primary &&
           !archive_runs(facts, PG_ACTION_PROMOTE) && !facts->is_being_made &&
           archive_has_own_command(turn) && !archive_is_busy(turn, ARCHIVE_LANE_LAST_WAL);
}

/* Without a successor, only the segments of its own last timeline are surely left to this node. */
static void find_next(const struct archive_turn *turn)
{
    archive_begin(
        turn,
        (struct archive_task){
            .lane = ARCHIVE_LANE_FORMER,
            .kind = ARCHIVE_FIND_WAITING,
            .timeline = archive_has_successor(turn->archive) ? 0 : turn->facts->control_timeline,
        });
}

/* True if no other node may be sending this segment. */
static bool is_left_to_us(const struct archive_turn *turn, struct pg_position segment)
{
    if (archive_has_successor(turn->archive)) {
        return segment.lsn < turn->archive->note.oldest.lsn;
    }
    return segment.timeline == turn->facts->control_timeline;
}

static void take_segment(const struct archive_turn *turn, struct pg_position segment)
{
    if (!may_send(turn)) {
        return;
    }
    if (segment.timeline == 0 || !is_left_to_us(turn, segment)) {
        turn->archive->former.failed_ms = 0;
        return;
    }
    archive_begin(
        turn, (struct archive_task){
                  .lane = ARCHIVE_LANE_FORMER,
                  .kind = ARCHIVE_PUSH,
                  .file = segment,
                  .push = ARCHIVE_PUSH_ALONE,
                  .is_own_command = true,
                  .limit_ms = archive_call_ms(turn->facts),
              });
}

static void end_push(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    struct archive_former *former = &turn->archive->former;

    if (result->was_killed) {
        return;
    }
    if (result->outcome != ARCHIVE_DONE && former->failed_ms == 0) {
        archive_say(
            turn, ARCHIVE_LOG_WARNING,
            "%s is from this node's time as the primary, and the archive does not accept it: %s",
            task->name, result->why);
    }
    former->failed_ms = turn->now_ms;
    if (result->outcome == ARCHIVE_DONE || result->exit_code == ARCHIVE_EXIT_OTHER_CONTENTS) {
        former->failed_ms = 0;
        archive_begin(
            turn, (struct archive_task){
                      .lane = ARCHIVE_LANE_FORMER, .kind = ARCHIVE_MARK_DONE, .file = task->file});
    }
}

void archive_end_former(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    if (task->kind == ARCHIVE_PUSH) {
        end_push(turn, task, result);
    } else if (result->outcome != ARCHIVE_DONE) {
        archive_say(
            turn, ARCHIVE_LOG_WARNING,
            "could not determine which WAL is waiting to be archived: %s", result->why);
    } else if (task->kind == ARCHIVE_FIND_WAITING) {
        take_segment(turn, result->file);
    } else if (task->kind == ARCHIVE_MARK_DONE && may_send(turn)) {
        find_next(turn);
    }
}

void archive_send_former(const struct archive_turn *turn)
{
    const uint64_t failed_ms = turn->archive->former.failed_ms;

    if (!archive_is_busy(turn, ARCHIVE_LANE_FORMER) && turn->facts->shape.segment_bytes != 0 &&
        may_send(turn) && (failed_ms == 0 || time_has_lasted(failed_ms, RETRY_MS, turn->now_ms))) {
        find_next(turn);
    }
}

/* --- What people are told about them. --- */

/* A standby cluster has no writable primary, and none will come. */
bool archive_lacks_primary(const struct archive_turn *turn)
{
    return !turn->facts->follows ||
           (turn->archive->keeping.is_primary_away && !turn->facts->is_standby_cluster);
}

bool archive_is_unheard(const struct archive_turn *turn)
{
    return time_has_lasted(turn->archive->former.unheard_ms, UNHEARD_MS, turn->now_ms);
}

void archive_tend_former(const struct archive_turn *turn)
{
    struct archive *archive = turn->archive;

    time_watch(
        &archive->former.unheard_ms,
        !archive_lacks_primary(turn) && !archive_has_successor(archive), turn->now_ms);
}

/* The note moves to a later timeline only when a later primary is done with ours. That one has
 * archived each file, or has told of a gap. */
static bool is_passed(const struct archive_turn *turn, const struct archive_archiver *archiver)
{
    return turn->archive->note.oldest.timeline > archiver->newest_waiting.timeline;
}

static void leave_to_successor(const struct archive_turn *turn, struct archive_topic *found)
{
    if (archive_has_own_command(turn)) {
        archive_send_former(turn);
        if (turn->archive->former.failed_ms != 0) {
            archive_add_finding(found, FINDING_OLD_WAL_REFUSED, "");
        }
    } else if (!archive_is_busy(turn, ARCHIVE_LANE_FORMER)) {
        archive_begin(
            turn,
            (struct archive_task){.lane = ARCHIVE_LANE_FORMER, .kind = ARCHIVE_MARK_ALL_DONE});
    }
}

void archive_judge_former(
    const struct archive_turn *turn, const struct archive_archiver *archiver,
    struct archive_topic *found)
{
    if (turn->facts->is_primary || archive_runs(turn->facts, PG_ACTION_PROMOTE)) {
        return; /* The answer is from before the promotion. */
    }
    if (turn->facts->follows && archive_has_successor(turn->archive)) {
        leave_to_successor(turn, found);
    } else if (is_passed(turn, archiver)) {
        return; /* The marks alone say nothing about the archive. */
    } else if (archive_lacks_primary(turn)) {
        archive_add_finding(found, FINDING_OLD_WAL_WAITS, "");
    } else if (archive_is_unheard(turn)) {
        archive_add_finding(found, FINDING_OLD_WAL_UNARCHIVED, "");
    }
}

/* --- It becomes the primary again. --- */

/* The primary in between may have archived these files, and a refusal would stop the archiver. The
 * backlog goes by its note, so nothing is left out. The command of auto_backup takes a segment
 * twice, so these go on waiting, and no checkpoint removes their only copy. */
void archive_prepare_promotion(const struct archive_turn *turn)
{
    /* A daemon that has just started has seen no command yet. */
    const bool takes_twice =
        turn->facts->has_auto_backup && turn->archive->watch.command != ARCHIVE_COMMAND_USERS;

    if (turn->archive->note.oldest.timeline != 0) {
        turn->update->drops = takes_twice ? ARCHIVE_DROPS_HISTORIES : ARCHIVE_DROPS_ALL;
    }
    turn->archive->former.failed_ms = 0;
    /* The archiver is about to send the same file. */
    archive_end_call(turn, ARCHIVE_LANE_FORMER);
    archive_end_call(turn, ARCHIVE_LANE_LAST_WAL);
}
