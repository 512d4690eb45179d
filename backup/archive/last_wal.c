/*
 * If the last node stops, its newest commits are only on the cluster's own disks. So its daemon
 * archives them before it ends. PostgreSQL has written its shutdown checkpoint and is gone by then,
 * so a power cut during this wait harms nothing.
 *
 * But nobody can write until the node is back. So a daemon that will be started again at once only
 * notes its debt. If no primary comes after its start, it sends that WAL then. Without a majority
 * it has neither a server nor the settings of the cluster, so the command is stored with the debt.
 */
#include "backup/archive/state.h"
#include "base/number.h"
#include "base/time.h"

#define STOP_MS    400000 /* This is a little less than TimeoutStopSec of the unit. */
#define PAUSED_MS  30000
#define SERVICE_MS 2000
#define ALONE_MS   10000 /* An election takes less. */
#define RETRY_MS   60000
/* `timeout`, and the first process of a container, may deliver one signal twice. */
#define ECHO_MS 100

static void find_next(const struct archive_turn *turn)
{
    archive_begin(
        turn,
        (struct archive_task){
            .lane = ARCHIVE_LANE_LAST_WAL, .kind = ARCHIVE_FIND_WAITING, .with_histories = true});
}

static void push(const struct archive_turn *turn, struct pg_position file, uint64_t left_ms)
{
    archive_begin(
        turn, (struct archive_task){
                  .lane = ARCHIVE_LANE_LAST_WAL,
                  .kind = ARCHIVE_PUSH,
                  .file = file,
                  .push = ARCHIVE_PUSH_WAITING,
                  .is_own_command = archive_has_own_command(turn),
                  .limit_ms = u64_min(archive_call_ms(turn->facts), left_ms),
              });
}

/* --- Before the daemon ends. --- */

/* In a shutdown the service manager may not answer for long, so it is asked first of all. */
void archive_take_stop_signal(const struct archive_turn *turn)
{
    struct archive_last_wal *last_wal = &turn->archive->last_wal;

    if (last_wal->told_ms == 0) {
        last_wal->told_ms = turn->now_ms;
        last_wal->deadline_ms = turn->now_ms + STOP_MS;
        if (archive_is_primary(turn) && (turn->facts->has_auto_backup || turn->facts->hands_over)) {
            archive_begin(
                turn, (struct archive_task){
                          .lane = ARCHIVE_LANE_SERVICE,
                          .kind = ARCHIVE_ASK_RETURN,
                          .limit_ms = SERVICE_MS});
        }
    } else if (time_since(turn->now_ms, last_wal->told_ms) >= ECHO_MS) {
        last_wal->deadline_ms = 0;
        if (turn->archive->running[ARCHIVE_LANE_LAST_WAL].kind == ARCHIVE_PUSH) {
            turn->update->kills_ms[ARCHIVE_LANE_LAST_WAL] = ARCHIVE_AT_ONCE;
        }
    }
}

void archive_end_service(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    (void)task;
    turn->archive->last_wal.returns = result->outcome == ARCHIVE_DONE;
    if (result->outcome == ARCHIVE_FAILED) {
        archive_say(
            turn, ARCHIVE_LOG_INFO, "could not determine whether the daemon will be restarted: %s",
            result->why);
    }
}

/* A demotion has its own way to the archive. */
static bool has_stopped_primary(const struct archive_turn *turn)
{
    const struct archive_facts *facts = turn->facts;

    return turn->archive->last_wal.told_ms != 0 && facts->action.kind == PG_ACTION_STOP &&
           facts->was_primary && !facts->is_standby_cluster && turn->archive->watch.is_in_use &&
           archive_may_hand_over(facts, turn->archive->watch.command);
}

void archive_close_last_wal(const struct archive_turn *turn)
{
    struct archive_last_wal *last_wal = &turn->archive->last_wal;

    archive_end_call(turn, ARCHIVE_LANE_LAST_WAL);
    if (!turn->facts->is_gone || archive_has_successor(turn->archive)) {
        return;
    }
    if (archive_has_stopped_in_pause(turn)) {
        /* Without our pause even a stop in a hurry would have archived these few segments. */
        last_wal->deadline_ms = u64_max(last_wal->deadline_ms, turn->now_ms + PAUSED_MS);
        last_wal->stage = ARCHIVE_LAST_WAL_IS_DUE;
    } else if (has_stopped_primary(turn)) {
        last_wal->stage = ARCHIVE_LAST_WAL_IS_DUE;
    }
}

void archive_tend_last_wal(const struct archive_turn *turn)
{
    struct archive *archive = turn->archive;
    struct archive_last_wal *last_wal = &archive->last_wal;

    /* The next daemon would know nothing of a debt that the disk does not have. */
    if (last_wal->stage == ARCHIVE_LAST_WAL_IS_OWED && archive->keeping.failed_ms != 0) {
        last_wal->returns = false;
        last_wal->stage = ARCHIVE_LAST_WAL_IS_DUE;
    }
    if (last_wal->stage == ARCHIVE_LAST_WAL_IS_DUE &&
        !archive_is_busy(turn, ARCHIVE_LANE_SERVICE) &&
        !archive_is_busy(turn, ARCHIVE_LANE_LAST_WAL)) {
        last_wal->stage = ARCHIVE_LAST_WAL_IS_SENT;
        find_next(turn);
    }
}

static void send_at_stop(const struct archive_turn *turn, struct pg_position file)
{
    struct archive *archive = turn->archive;
    const uint64_t left_ms = time_since(archive->last_wal.deadline_ms, turn->now_ms);
    char name[WAL_SEGMENT_NAME_SIZE];

    wal_file_print(file.timeline, file.lsn, turn->facts->shape, name);
    if (archive->last_wal.returns && archive_is_note_read(turn) &&
        archive->note.oldest.timeline != 0) {
        archive_say(
            turn, ARCHIVE_LOG_INFO,
            "a restart or a reboot is queued, so the WAL from %s on is archived when the daemon "
            "starts again",
            name);
        archive->last_wal.stage = ARCHIVE_LAST_WAL_IS_OWED;
        archive->note.owes_last_wal = true;
        archive->keeping.failed_ms = 0; /* So it is written at once. */
    } else if (left_ms == 0 || archive->watch.has_hung) {
        archive_say(
            turn, ARCHIVE_LOG_WARNING, "%s is left for the next primary to archive: %s", name,
            left_ms == 0 ? "the shutdown cannot wait any longer" : "archive_command is hung");
    } else {
        archive_say(
            turn, ARCHIVE_LOG_INFO,
            "PostgreSQL is shut down, and %s is being archived; another SIGTERM ends this wait",
            name);
        push(turn, file, left_ms);
    }
}

/* --- After the next start. --- */

static bool is_alone(const struct archive_turn *turn)
{
    const struct archive_facts *facts = turn->facts;

    return !turn->archive->is_closing && !facts->is_primary && !facts->follows &&
           !facts->action.is_running && !archive_has_successor(turn->archive);
}

static bool may_pay(const struct archive_turn *turn)
{
    return turn->archive->note.owes_last_wal && is_alone(turn) &&
           !archive_is_busy(turn, ARCHIVE_LANE_FORMER);
}

void archive_tend_owed_wal(const struct archive_turn *turn)
{
    struct archive_last_wal *last_wal = &turn->archive->last_wal;

    if (last_wal->alone_ms != 0 && !is_alone(turn)) {
        archive_end_call(turn, ARCHIVE_LANE_LAST_WAL); /* A primary is about to send that file. */
    }
    time_watch(&last_wal->alone_ms, is_alone(turn), turn->now_ms);
    if (may_pay(turn) && time_has_lasted(last_wal->alone_ms, ALONE_MS, turn->now_ms) &&
        turn->now_ms >= last_wal->retry_ms && !archive_is_busy(turn, ARCHIVE_LANE_LAST_WAL)) {
        find_next(turn);
    }
}

/* --- One file after the other. --- */

static void take_file(const struct archive_turn *turn, struct pg_position file)
{
    struct archive *archive = turn->archive;

    if (file.timeline == 0) {
        archive->note.owes_last_wal = false;
        archive_look_soon(turn);
    } else if (archive->last_wal.stage == ARCHIVE_LAST_WAL_IS_SENT) {
        send_at_stop(turn, file);
    } else if (may_pay(turn)) {
        push(turn, file, UINT64_MAX);
    }
}

void archive_end_last_wal(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    if (result->was_killed && !turn->archive->is_closing) {
        return;
    }
    if (result->outcome != ARCHIVE_DONE) {
        archive_say(
            turn, ARCHIVE_LOG_WARNING, "%s is left for the next primary to archive: %s",
            task->kind == ARCHIVE_PUSH ? task->name : "the last WAL", result->why);
        turn->archive->last_wal.retry_ms = turn->now_ms + RETRY_MS;
    } else if (task->kind == ARCHIVE_FIND_WAITING) {
        take_file(turn, result->file);
    } else if (task->kind == ARCHIVE_PUSH) {
        archive_say(
            turn, ARCHIVE_LOG_INFO, "archived %s, because no other node took over", task->name);
        archive_begin(
            turn,
            (struct archive_task){
                .lane = ARCHIVE_LANE_LAST_WAL, .kind = ARCHIVE_MARK_DONE, .file = task->file});
    } else {
        find_next(turn);
    }
}
