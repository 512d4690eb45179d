/*
 * What a planned stop of the primary waits for. A fast stop ends only when the archiver has sent
 * the last segment, and nobody can write meanwhile. And of the segments that it leaves, the next
 * primary has only as many as wal_keep_size holds.
 *
 * So the archiver first catches up while clients still write, and a switchover that would make a
 * gap does not begin. Just before the stop archive_command becomes empty, and its running call
 * ends. The next primary archives the rest as its backlog.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "backup/archive/state.h"
#include "base/text.h"
#include "base/time.h"

#define FEW_SEGMENTS   2 /* So many may wait under load although the archiver keeps up. */
#define DRAIN_POLL_MS  200
#define STALLED_MS     10000 /* For this long their number has not fallen. */
#define DEMOTE_MS      15000 /* A demotion waits for this long, while clients can write. */
#define DEMOTE_POLL_MS 100
#define CALL_MS        10000 /* The stop waits no longer for the call that runs. */
#define CALL_POLL_MS   10
#define UNUSED_MS      5000 /* The stop follows a pause sooner, unless it was refused or called off. */
#define SPARE_SEGMENTS 4    /* For the stop, and for the first moments of the next primary. */

static void decide(const struct archive_turn *turn, enum archive_verdict verdict)
{
    turn->archive->stop.phase = ARCHIVE_IDLE;
    turn->update->verdict = verdict;
}

PRINTF(2, 3) static void refuse(const struct archive_turn *turn, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    text_printv(turn->update->refusal, sizeof turn->update->refusal, format, args);
    va_end(args);
    decide(turn, ARCHIVE_REFUSE);
}

static void wait_for(const struct archive_turn *turn, uint64_t span_ms)
{
    turn->archive->stop.asks_ms = turn->update->wake_ms = turn->now_ms + span_ms;
}

static void enter(const struct archive_turn *turn, enum archive_phase phase)
{
    struct archive_stop *stop = &turn->archive->stop;

    stop->phase = phase;
    stop->action_id = turn->facts->action.id;
    stop->begun_ms = turn->now_ms;
    stop->asks_ms = 0;
    stop->has_asked = stop->has_waited = false;
    stop->least = UINT64_MAX;
}

/* True if this phase has lasted for less than `span_ms`, and the action has time left. */
static bool has_time(const struct archive_turn *turn, uint64_t span_ms)
{
    const uint64_t until_ms = turn->facts->action.until_ms;

    return (until_ms == 0 || turn->now_ms < until_ms) &&
           !time_has_lasted(turn->archive->stop.begun_ms, span_ms, turn->now_ms);
}

/* A task of an action that has ended may still run. Its end brings us here again. */
static void begin(const struct archive_turn *turn, struct archive_task task)
{
    if (!archive_is_busy(turn, task.lane)) {
        turn->archive->stop.has_asked = true;
        archive_begin(turn, task);
    }
}

static void ask(const struct archive_turn *turn)
{
    const struct archive_stop *stop = &turn->archive->stop;

    if (!turn->facts->is_primary || !turn->facts->answers) {
        decide(turn, ARCHIVE_GO_ON);
        return;
    }
    begin(
        turn, (struct archive_task){
                  .lane = ARCHIVE_LANE_STOP,
                  .kind = ARCHIVE_ASK,
                  .is_thorough = stop->phase != ARCHIVE_DRAINS || archive_has_given_up(turn),
              });
}

/* --- The drain. --- */

/*
 * WAL that was given up has cut each restore off. People know that all up to its end is lost, and
 * the WAL behind it serves only a backup that begins later. A gap that is only suspected does not
 * count, because the archive may have those files after all.
 */
static bool is_of_no_use(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_archiver *archiver)
{
    return archive_has_given_up(turn) && task->is_thorough && !archiver->backup_runs &&
           strcmp(archiver->newest_backup, turn->archive->note.gap) <= 0;
}

static void give_up_drain(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_archiver *archiver)
{
    /* A raised wal_keep_size says nothing of the successor, which may be short of disk space. */
    const uint64_t keep_bytes =
        turn->archive->retain.bytes != 0 ? turn->facts->keep_bytes : archiver->keep_bytes;
    /* The stop ends one more segment. */
    const bool is_lost =
        archiver->mode == ARCHIVE_MODE_ON &&
        (archiver->waiting_count + 1) * turn->facts->shape.segment_bytes > keep_bytes;

    if (!is_lost || !turn->facts->action.is_switchover) {
        decide(turn, ARCHIVE_GO_ON);
    } else if (is_of_no_use(turn, task, archiver)) {
        archive_say(
            turn, ARCHIVE_LOG_INFO,
            "the switchover continues although %" PRIu64
            " segments are not archived: WAL up to %s was dropped, so no restore could use them",
            archiver->waiting_count, turn->archive->note.gap);
        decide(turn, ARCHIVE_GO_ON);
    } else {
        refuse(
            turn,
            "the archive would lose WAL (%" PRIu64
            " segments): fix archive_command, or run a failover",
            archiver->waiting_count);
    }
}

static void judge_queue(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_archiver *archiver)
{
    struct archive_stop *stop = &turn->archive->stop;
    const uint64_t waiting = archiver->mode == ARCHIVE_MODE_OFF ? 0 : archiver->waiting_count;

    if (waiting < stop->least) {
        stop->least = waiting;
        stop->fallen_ms = turn->now_ms;
    }
    if (archive_backlog_holds_stop(turn) && !archiver->fails && has_time(turn, STALLED_MS)) {
        stop->least = UINT64_MAX; /* The archiver may get more files. */
        wait_for(turn, DRAIN_POLL_MS);
    } else if (waiting <= FEW_SEGMENTS) {
        decide(turn, ARCHIVE_GO_ON);
    } else if (archiver->fails || time_has_lasted(stop->fallen_ms, STALLED_MS, turn->now_ms)) {
        give_up_drain(turn, task, archiver);
    } else {
        if (!stop->has_waited) {
            archive_say(
                turn, ARCHIVE_LOG_INFO,
                "the shutdown waits for the archiver to catch up: %" PRIu64 " segments", waiting);
        }
        stop->has_waited = true;
        wait_for(turn, DRAIN_POLL_MS);
    }
}

/* --- A demotion. The other site has only the archive. --- */

static void await_backlog(const struct archive_turn *turn)
{
    const struct archive *archive = turn->archive;
    const bool is_foreign = archive->keeping.is_foreign; /* The other site has that WAL already. */

    if (!is_foreign && archive->note.gap[0] != '\0') {
        refuse(
            turn,
            "the archive may be missing %s, so the other cluster would lose commits: take a new "
            "backup of this node, and restore it there",
            archive->note.gap);
    } else if (is_foreign || archive->backlog.done_timeline == turn->facts->position.timeline) {
        decide(turn, ARCHIVE_GO_ON);
    } else if (time_has_lasted(archive->stop.begun_ms, DEMOTE_MS, turn->now_ms)) {
        refuse(
            turn, "WAL of an earlier primary is not archived yet, so the other cluster would lose "
                  "commits: check that archive_command works");
    } else {
        wait_for(turn, DEMOTE_POLL_MS);
    }
}

/* --- The pause. --- */

/* If this daemon leaves, its successor may be leaving too, and last_wal.c can only archive a
 * segment that the stop has ended. */
static bool has_next_primary(const struct archive_facts *facts)
{
    if (!facts->action.has_successor) {
        return facts->action.restarts;
    }
    return facts->action.successor_archives &&
           (facts->action.is_switchover || facts->switches_without_command);
}

/* A server has no `oldest` with a library, or if its replicas archive too. */
static bool may_pause(const struct archive_turn *turn)
{
    return has_next_primary(turn->facts) && !turn->facts->action.hurries &&
           turn->archive->note.oldest.timeline != 0;
}

static void begin_pause(const struct archive_turn *turn)
{
    struct archive_stop *stop = &turn->archive->stop;

    if (!archive_is_busy(turn, ARCHIVE_LANE_PAUSE)) {
        stop->is_paused = true;
        stop->pause_action_id = stop->action_id;
        stop->pause_start_id = turn->facts->start_id;
        stop->used_ms = turn->now_ms;
        begin(
            turn,
            (struct archive_task){.lane = ARCHIVE_LANE_PAUSE, .kind = ARCHIVE_PAUSE_ARCHIVER});
    }
}

static void judge_pause(const struct archive_turn *turn, const struct archive_archiver *archiver)
{
    const uint64_t needed_bytes =
        (archiver->waiting_count + SPARE_SEGMENTS) * turn->facts->shape.segment_bytes;

    if (archiver->backup_runs || archiver->is_command_fixed ||
        !archive_may_hand_over(turn->facts, archiver->command)) {
        decide(turn, ARCHIVE_GO_ON);
    } else if (archiver->keep_bytes <= needed_bytes) {
        archive_say(
            turn, ARCHIVE_LOG_INFO,
            "the shutdown will wait for archiving, because wal_keep_size may be too small to keep "
            "the unarchived WAL");
        decide(turn, ARCHIVE_GO_ON);
    } else {
        enter(turn, ARCHIVE_BEGINS_PAUSE);
        turn->archive->stop.limit_lsn =
            turn->facts->position.lsn + (archiver->keep_bytes - needed_bytes);
        begin_pause(turn);
    }
}

static void await_call(const struct archive_turn *turn)
{
    struct archive_stop *stop = &turn->archive->stop;

    if (turn->archive->watch.call_id != 0 && has_time(turn, CALL_MS)) {
        stop->has_waited = true;
        wait_for(turn, CALL_POLL_MS);
        return;
    }
    turn->archive->backlog.asked_ms = 0; /* The successor is to know what the archive has by now. */
    decide(
        turn, stop->has_waited || !turn->facts->switches_without_command ? ARCHIVE_GO_ON_LATE
                                                                         : ARCHIVE_GO_ON);
}

static void resume(const struct archive_turn *turn)
{
    struct archive_stop *stop = &turn->archive->stop;

    stop->is_paused = false;
    stop->must_resume = archive_is_busy(turn, ARCHIVE_LANE_PAUSE);
    if (!stop->must_resume) {
        archive_begin(
            turn,
            (struct archive_task){.lane = ARCHIVE_LANE_PAUSE, .kind = ARCHIVE_RESUME_ARCHIVER});
    }
}

void archive_tend_pause(const struct archive_turn *turn)
{
    const struct archive_facts *facts = turn->facts;
    struct archive_stop *stop = &turn->archive->stop;

    if (facts->action.is_running) {
        stop->used_ms = turn->now_ms;
    }
    if (stop->is_paused && !archive_runs(facts, PG_ACTION_STOP) &&
        (facts->action.id != stop->pause_action_id || facts->position.lsn > stop->limit_lsn ||
         time_has_lasted(stop->used_ms, UNUSED_MS, turn->now_ms))) {
        archive_say(
            turn, ARCHIVE_LOG_INFO, "the archiver resumes, because the shutdown did not happen");
        resume(turn);
    }
}

void archive_forget_pause(const struct archive_turn *turn)
{
    turn->archive->stop.is_paused = false;
}

bool archive_has_stopped_in_pause(const struct archive_turn *turn)
{
    const uint64_t start_id = turn->archive->stop.pause_start_id;

    return start_id != 0 && start_id == turn->facts->start_id &&
           turn->facts->action.kind == PG_ACTION_STOP;
}

/* Somebody may start PostgreSQL without the daemon. */
void archive_close_stop(const struct archive_turn *turn)
{
    turn->archive->stop.phase = ARCHIVE_IDLE;
    if (turn->archive->stop.is_paused || archive_has_stopped_in_pause(turn)) {
        resume(turn);
    }
}

/* --- From phase to phase. --- */

static enum archive_phase find_phase(const struct archive_turn *turn)
{
    struct archive_stop *stop = &turn->archive->stop;

    if (!turn->facts->action.is_running || turn->facts->action.id != stop->action_id) {
        stop->phase = ARCHIVE_IDLE;
    }
    return stop->phase;
}

void archive_tend_stop(const struct archive_turn *turn)
{
    const struct archive_stop *stop = &turn->archive->stop;
    const enum archive_phase phase = find_phase(turn);

    if (phase == ARCHIVE_IDLE || stop->has_asked) {
        return;
    }
    if (turn->now_ms < stop->asks_ms) {
        turn->update->wake_ms = stop->asks_ms;
    } else if (phase == ARCHIVE_AWAITS_BACKLOG) {
        await_backlog(turn);
    } else if (phase == ARCHIVE_BEGINS_PAUSE) {
        begin_pause(turn);
    } else if (phase == ARCHIVE_AWAITS_CALL) {
        await_call(turn);
    } else {
        ask(turn);
    }
}

void archive_begin_stop(const struct archive_turn *turn, enum archive_event_kind kind)
{
    if (kind == ARCHIVE_PAUSE && !may_pause(turn)) {
        decide(turn, ARCHIVE_GO_ON);
        return;
    }
    enter(
        turn, kind == ARCHIVE_DRAIN   ? ARCHIVE_DRAINS
              : kind == ARCHIVE_PAUSE ? ARCHIVE_ASKS_FOR_PAUSE
                                      : ARCHIVE_AWAITS_BACKLOG);
    archive_tend_stop(turn);
}

void archive_end_stop(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    struct archive_stop *stop = &turn->archive->stop;
    const enum archive_phase phase = find_phase(turn);

    if (!stop->has_asked || (phase != ARCHIVE_DRAINS && phase != ARCHIVE_ASKS_FOR_PAUSE)) {
        archive_tend_stop(turn);
        return;
    }
    stop->has_asked = false;
    if (result->outcome != ARCHIVE_DONE) {
        archive_say(
            turn, ARCHIVE_LOG_WARNING, "%s: %s",
            phase == ARCHIVE_DRAINS ? "could not determine whether all WAL is archived"
                                    : "the shutdown will wait for archiving",
            result->why);
        decide(turn, ARCHIVE_GO_ON);
    } else if (phase == ARCHIVE_DRAINS) {
        judge_queue(turn, task, &result->archiver);
    } else {
        judge_pause(turn, &result->archiver);
    }
}

static void take_pause(const struct archive_turn *turn, const struct archive_result *result)
{
    if (result->outcome != ARCHIVE_DONE) {
        archive_say(
            turn, ARCHIVE_LOG_WARNING, "the shutdown will wait for archiving: %s", result->why);
        decide(turn, ARCHIVE_GO_ON);
        return;
    }
    archive_say(
        turn, ARCHIVE_LOG_INFO,
        "the archiver pauses for the shutdown, and the next primary archives the rest");
    enter(turn, ARCHIVE_AWAITS_CALL);
    wait_for(turn, CALL_POLL_MS);
}

void archive_end_pause(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    struct archive_stop *stop = &turn->archive->stop;

    if (task->kind == ARCHIVE_RESUME_ARCHIVER && result->outcome != ARCHIVE_DONE) {
        archive_say(
            turn, ARCHIVE_LOG_ERROR,
            "archive_command was cleared for a shutdown, and is still empty: %s", result->why);
        stop->is_paused = turn->facts->is_primary; /* The next tick tries again. */
    }
    if (stop->must_resume) {
        resume(turn);
    }
    if (find_phase(turn) != ARCHIVE_BEGINS_PAUSE) {
        return;
    }
    if (stop->has_asked) {
        take_pause(turn, result);
    } else {
        begin_pause(turn);
    }
}

enum archive_wait archive_waits(const struct archive *archive, uint64_t action_id)
{
    const struct archive_stop *stop = &archive->stop;

    if (stop->phase == ARCHIVE_IDLE || stop->action_id != action_id || !stop->has_waited) {
        return ARCHIVE_WAITS_NOT;
    }
    return stop->phase == ARCHIVE_DRAINS ? ARCHIVE_WAITS_FOR_QUEUE : ARCHIVE_WAITS_FOR_CALL;
}
