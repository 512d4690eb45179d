/*
 * Whether WAL is archived. PostgreSQL tries it again for ever, and keeps all WAL until it succeeds:
 * there is no backup any more, and one day the disk is full. So people are told. No failover
 * depends on it, because another primary would most likely have the same command.
 */
#include "backup/archive/state.h"
#include "base/time.h"

#define EVERY_MS 10000

bool archive_has_own_command(const struct archive_turn *turn)
{
    return turn->archive->watch.command == ARCHIVE_COMMAND_OWN && turn->facts->has_auto_backup;
}

/* The command of auto_backup is a default and no parameter of the settings. So only the server can
 * say whether it is in effect. */
void archive_take_answer(const struct archive_turn *turn, const struct archive_archiver *archiver)
{
    struct archive_watch *watch = &turn->archive->watch;

    if (archiver->mode != ARCHIVE_MODE_OFF && archiver->command != ARCHIVE_COMMAND_EMPTY) {
        watch->command = archiver->command;
        watch->locks = archiver->locks;
    }
    watch->is_in_use = archiver->mode == ARCHIVE_MODE_ON && !archiver->has_library &&
                       archiver->command != ARCHIVE_COMMAND_EMPTY;
    if (archiver->archived_count != watch->archived_count) {
        watch->archived_count = archiver->archived_count;
        watch->has_hung = false;
    }
}

/* --- A call that does not end. PostgreSQL's log has no word of it. --- */

bool archive_call_hangs(const struct archive_turn *turn)
{
    const struct archive_watch *watch = &turn->archive->watch;

    return watch->call_id != 0 &&
           time_has_lasted(watch->call_ms, archive_call_ms(turn->facts), turn->now_ms);
}

void archive_watch_call(const struct archive_turn *turn)
{
    struct archive_watch *watch = &turn->archive->watch;

    if (turn->facts->call_id != watch->call_id) {
        watch->call_id = turn->facts->call_id;
        watch->call_ms = turn->now_ms;
    }
    watch->has_hung = watch->has_hung || archive_call_hangs(turn);
}

/* --- Backups are off, and archive_mode is still on. --- */

/* People may be moving the archive, so WAL waits until it takes more room than is left. */
static void release(const struct archive_turn *turn, const struct archive_archiver *archiver)
{
    const struct archive_task task = {
        .lane = ARCHIVE_LANE_WATCH,
        .kind = ARCHIVE_MARK_ALL_DONE,
        .bytes = archiver->waiting_count * turn->facts->shape.segment_bytes,
    };

    if (task.bytes != 0) {
        archive_begin(turn, task);
    }
}

static void end_release(const struct archive_turn *turn, const struct archive_result *result)
{
    const struct pg_position end = turn->facts->position;
    const char *const text =
        "backups are disabled and disk space is low, so unarchived WAL is dropped";

    if (result->outcome == ARCHIVE_DONE) {
        archive_say(turn, ARCHIVE_LOG_WARNING, "%s", text);
        archive_say(turn, ARCHIVE_RECORD_SETTINGS, "%s", text);
        wal_segment_print(end.timeline, end.lsn, turn->facts->shape, turn->archive->watch.released);
    } else if (result->outcome != ARCHIVE_NEEDLESS) {
        archive_say(turn, ARCHIVE_LOG_WARNING, "%s", result->why);
    }
}

/* That WAL becomes a gap only if the archiving goes on. */
static void note_released(const struct archive_turn *turn)
{
    struct archive *archive = turn->archive;

    if (archive->watch.released[0] != '\0') {
        archive_note_gap(turn, archive->watch.released);
        archive->keeping.is_foreign = false;
        archive->watch.released[0] = '\0';
    }
}

/* --- The look. --- */

/* The archiver counts most failures. If the shell does not find a program it ends, and nothing is
 * counted, but WAL waits. */
static void find_failure(
    const struct archive_turn *turn, const struct archive_archiver *archiver,
    struct archive_topic *found)
{
    /* The last failure may be that of a partial segment which has been skipped since. */
    const bool fails =
        archiver->fails && (archiver->failed_waits || archiver->oldest_waiting.timeline != 0);

    if (archiver->missing_program[0] != '\0') {
        archive_add_finding(found, FINDING_ARCHIVE_PROGRAM_MISSING, archiver->missing_program);
    } else if ((fails || archiver->is_stalled) && !turn->facts->awaits_stanza) {
        archive_add_finding(
            found, FINDING_ARCHIVE_FAILS,
            archive_call_hangs(turn) ? "is hung; check that the archive server responds"
                                     : "is failing; see PostgreSQL's log for the reason");
        found->findings[found->count - 1].repositories = archive_relay_failures(turn);
    }
}

static void find_gap(const struct archive_turn *turn, struct archive_topic *found)
{
    const char *gap = turn->archive->note.gap;
    const uint32_t spares = archive_gap_spares(turn->archive);

    if (turn->facts->follows && !turn->facts->is_primary) {
        return; /* Its primary reports it. */
    }
    if (turn->facts->allows_gap && archive_has_given_up(turn)) {
        archive_add_finding(found, FINDING_WAL_GIVEN_UP, gap);
    } else if (gap[0] != '\0') {
        archive_add_finding(found, FINDING_ARCHIVE_GAP, gap);
    }
    if (spares != 0) {
        found->findings[found->count - 1].repositories = turn->facts->repositories & ~spares;
    }
}

static void judge(const struct archive_turn *turn, const struct archive_archiver *archiver)
{
    struct archive_topic *found = archive_tell(turn, TOPIC_ARCHIVE);

    /* With archive_mode=on a standby archives nothing. */
    if (archiver->mode == ARCHIVE_MODE_ON && archiver->is_standby) {
        if (archiver->waiting_count > 0) {
            archive_judge_former(turn, archiver, found);
        }
    } else if (archiver->mode == ARCHIVE_MODE_OFF) {
        /* Nothing waits. */
    } else if (archiver->is_mode_left && turn->facts->is_primary && turn->facts->are_backups_off) {
        archive_add_finding(found, FINDING_ARCHIVE_MODE_LEFT, "");
        release(turn, archiver);
    } else {
        note_released(turn);
        find_failure(turn, archiver, found);
    }
    turn->archive->watch.says_waits =
        found->count > 0 && found->findings[0].code == FINDING_OLD_WAL_WAITS;
    find_gap(turn, found);
}

void archive_end_watch(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    if (task->kind == ARCHIVE_MARK_ALL_DONE) {
        end_release(turn, result);
    } else if (result->outcome != ARCHIVE_DONE) {
        archive_say(
            turn, ARCHIVE_LOG_DEBUG, "could not determine whether WAL is archived: %s",
            result->why);
    } else if (!turn->facts->is_gone && !turn->archive->is_closing) {
        judge(turn, &result->archiver);
    }
}

void archive_look_soon(const struct archive_turn *turn)
{
    turn->archive->watch.looked_ms = 0;
}

void archive_forget_watch(const struct archive_turn *turn)
{
    archive_look_soon(turn);
    turn->archive->watch.says_waits = false;
    archive_tell(turn, TOPIC_ARCHIVE)->is_unknown = true;
}

/* Which finding is true about waiting WAL depends on the note, so the first look waits for it. */
void archive_tend_watch(const struct archive_turn *turn)
{
    struct archive_watch *watch = &turn->archive->watch;

    archive_tend_former(turn);
    if (watch->says_waits && (turn->facts->is_primary || !archive_lacks_primary(turn))) {
        archive_forget_watch(turn);
    }
    if (archive_is_note_read(turn) && !archive_is_busy(turn, ARCHIVE_LANE_WATCH) &&
        (watch->looked_ms == 0 || time_has_lasted(watch->looked_ms, EVERY_MS, turn->now_ms))) {
        watch->looked_ms = turn->now_ms;
        archive_begin(
            turn, (struct archive_task){
                      .lane = ARCHIVE_LANE_WATCH, .kind = ARCHIVE_ASK, .is_thorough = true});
    }
}
