/*
 * When WAL is given up to keep the disk of a running server from filling. pgBackRest's
 * archive-push-queue-max has a fixed size, knows nothing of slots, and cannot act in a call that
 * hangs. So the daemon decides, by the room that is left. No task here touches the repository.
 *
 * WAL that can still be of use goes only at the last moment: when the room would not outlast a
 * checkpoint. That holds for the WAL of an archiver that makes progress, and for the WAL that a
 * primary keeps for a member that is down or full. From the time that the room is short, a finding
 * says so, and checkpoints free what they can. They also show how long the last one will take.
 *
 * WAL that is of no such use goes as soon as the room is short.
 */
#include "backup/archive/state.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"

#define EVERY_MS         500
#define FEW_SEGMENTS     2 /* So many wait under load although the archiver keeps up. */
#define WORTHWHILE_PARTS 8 /* A gap must enlarge the room by an eighth. */

/* How little room a look has seen. */
struct shortage {
    bool is_short;
    bool is_near;   /* It is short, or the last moment is near. */
    bool is_urgent; /* It would not outlast a checkpoint, ... */
    bool is_last;   /* ... and that checkpoint frees too little. */
};

bool archive_allows_gap(const struct archive_facts *facts)
{
    return facts->has_auto_backup && facts->allows_gap && !facts->is_paused;
}

static void tell_shortage(const struct archive_turn *turn, enum finding_code code, const char *slot)
{
    turn->archive->overflow.is_told = true;
    archive_add_finding(archive_tell(turn, TOPIC_OVERFLOW), code, slot);
}

static void tell_nothing(const struct archive_turn *turn)
{
    if (turn->archive->overflow.is_told) {
        turn->archive->overflow.is_told = false;
        (void)archive_tell(turn, TOPIC_OVERFLOW);
    }
}

/* --- Checkpoints --- */

static void time_checkpoint(const struct archive_turn *turn)
{
    struct archive_overflow *overflow = &turn->archive->overflow;

    if (turn->facts->checkpoint_runs) {
        if (overflow->checkpoint_began_ms == 0) {
            overflow->checkpoint_began_ms = turn->now_ms;
        }
        overflow->checkpoint_ms = time_since(turn->now_ms, overflow->checkpoint_began_ms);
    } else if (overflow->checkpoint_began_ms != 0) {
        overflow->last_checkpoint_ms = overflow->checkpoint_ms;
        overflow->checkpoint_began_ms = 0;
        overflow->checkpoint_ms = 0;
    }
}

/* A checkpoint should see all that a task frees, and one that runs may have passed the files. */
static void begin_owed_checkpoint(const struct archive_turn *turn)
{
    struct archive_overflow *overflow = &turn->archive->overflow;

    if (overflow->owes_checkpoint && archive_is_primary(turn) && !turn->facts->checkpoint_runs &&
        !archive_is_busy(turn, ARCHIVE_LANE_OVERFLOW)) {
        overflow->owes_checkpoint = false;
        overflow->checkpoint_began_ms = turn->now_ms;
        turn->update->begins_checkpoint = true;
    }
}

/* After each checkpoint PostgreSQL writes whole pages to the WAL again, so the next one waits until
 * a third of the room is gone. */
static void prepare_last_moment(
    struct archive_overflow *overflow, const struct room_look *look, struct shortage shortage)
{
    if (shortage.is_urgent || overflow->most_room_bytes == 0 ||
        look->room_bytes < overflow->most_room_bytes / 3 * 2) {
        overflow->owes_checkpoint = true;
        overflow->most_room_bytes = look->room_bytes;
    }
    overflow->most_room_bytes = u64_max(overflow->most_room_bytes, look->room_bytes);
}

/* --- The verdict --- */

static struct shortage find_shortage(
    const struct archive_overflow *overflow, const struct room_look *look)
{
    const uint64_t last_bytes = room_last_bytes(
        &overflow->trend, look, u64_max(overflow->checkpoint_ms, overflow->last_checkpoint_ms));
    const bool is_short = look->room_bytes < room_short_bytes(&overflow->trend, look);
    /* Less room than one segment cannot fall any further, and the next one ends the server. */
    const bool is_urgent = look->room_bytes < look->segment_bytes ||
                           (room_falls(&overflow->trend) && look->room_bytes < last_bytes);

    return (struct shortage){
        .is_short = is_short,
        .is_near = is_short || look->room_bytes < u64_min(2 * last_bytes, look->total_bytes / 2),
        .is_urgent = is_urgent,
        .is_last = is_urgent && look->spent_bytes < last_bytes,
    };
}

static bool is_worthwhile(const struct room_look *look, uint64_t begin_lsn, uint64_t end_lsn)
{
    return end_lsn > begin_lsn && end_lsn - begin_lsn > look->room_bytes / WORTHWHILE_PARTS;
}

/* The end of the waiting segments that lie wholly before `kept_lsn`. */
static uint64_t find_waiting_end(const struct room_look *look, uint64_t kept_lsn)
{
    return u64_min(
        kept_lsn - kept_lsn % look->segment_bytes, look->waiting_lsn + look->waiting_bytes);
}

static bool makes_progress(const struct archive_turn *turn)
{
    return time_since(turn->now_ms, turn->archive->overflow.trend.moved_ms) <
           archive_call_ms(turn->facts);
}

/* While one of several repositories works, only the WAL that it has may go. The rest goes at the
 * last moment, if nothing else helps. Returns the end of what may go now, or 0. */
static uint64_t spare_unsent(
    const struct archive_turn *turn, const struct room_look *look, struct shortage shortage,
    uint64_t end_lsn)
{
    const uint64_t sent_lsn = u64_min(end_lsn, archive_relayed_lsn(turn));

    if (is_worthwhile(look, look->waiting_lsn, sent_lsn)) {
        return sent_lsn;
    }
    return shortage.is_last || !archive_may_relay(turn) ? end_lsn : 0;
}

static void judge_waiting(
    const struct archive_turn *turn, const struct room_look *look, struct shortage shortage,
    uint64_t waiting_end_lsn)
{
    struct archive_overflow *overflow = &turn->archive->overflow;
    const uint64_t end_lsn = spare_unsent(turn, look, shortage, waiting_end_lsn);
    const bool is_of_use = makes_progress(turn) || end_lsn == 0;

    if (!archive_allows_gap(turn->facts)) {
        tell_shortage(turn, FINDING_ARCHIVE_FILLS_DISK, "");
    } else if (shortage.is_last || (shortage.is_short && !is_of_use)) {
        /* What goes now is no work of the archiver, so it must not lower the pace. */
        overflow->trend.waiting_bytes -= end_lsn - look->waiting_lsn;
        archive_begin(
            turn, (struct archive_task){
                      .lane = ARCHIVE_LANE_OVERFLOW, .kind = ARCHIVE_GIVE_UP, .end_lsn = end_lsn});
    } else {
        tell_shortage(turn, FINDING_WAL_OUTRUNS_ARCHIVE, "");
        prepare_last_moment(overflow, look, shortage);
    }
}

/* The oldest slot of a member that cannot stream. */
static const struct room_slot *members_slot(const struct room_look *look)
{
    return look->full_slot.lsn < look->down_slot.lsn ? &look->full_slot : &look->down_slot;
}

/* The member loses its WAL only if that at least doubles the room. */
static bool saves_server(const struct room_look *look, uint64_t end_lsn)
{
    return end_lsn - members_slot(look)->lsn >= u64_max(look->room_bytes, look->segment_bytes);
}

/* A member whose disk is full cannot take its WAL, so that needs no permission. */
static bool may_move_slot(const struct archive_facts *facts, const struct room_look *look)
{
    return archive_allows_gap(facts) ||
           (members_slot(look) == &look->full_slot && !facts->is_paused);
}

/* A replica cannot force a checkpoint, and the member gets its WAL from the primary. So a replica
 * does not wait for the last moment. The slot stays, because the daemon would make it again. */
static void judge_member(
    const struct archive_turn *turn, const struct room_look *look, struct shortage shortage,
    uint64_t end_lsn)
{
    struct archive_overflow *overflow = &turn->archive->overflow;
    const bool is_of_use = turn->facts->is_primary && !overflow->has_moved_slot;
    struct archive_task move = {
        .lane = ARCHIVE_LANE_OVERFLOW, .kind = ARCHIVE_MOVE_SLOT, .end_lsn = end_lsn};

    /* On a full disk any amount is worthwhile, also the little that follows a move of the slot. */
    if (overflow->has_moved_slot && may_move_slot(turn->facts, look) &&
        !saves_server(look, end_lsn)) {
        tell_nothing(turn);
        return;
    }
    tell_shortage(turn, FINDING_DOWN_MEMBER_KEEPS_WAL, members_slot(look)->name);
    if (!may_move_slot(turn->facts, look) || !saves_server(look, end_lsn)) {
        return;
    }
    if (shortage.is_last || (shortage.is_short && !is_of_use)) {
        text_copy_cut(move.slot, sizeof move.slot, members_slot(look)->name);
        archive_begin(turn, move);
    } else if (turn->facts->is_primary) {
        prepare_last_moment(overflow, look, shortage);
    }
}

static void judge(const struct archive_turn *turn, const struct room_look *look)
{
    struct archive_overflow *overflow = &turn->archive->overflow;
    const struct shortage shortage = find_shortage(overflow, look);
    const uint64_t waiting_end_lsn = find_waiting_end(look, room_kept_lsn(look));
    const uint64_t needed_lsn = u64_min(look->kept_lsn, look->slot.lsn);
    const bool is_primary = turn->facts->is_primary;
    const bool is_held_by_slot =
        is_primary && look->slot.lsn < look->kept_lsn &&
        is_worthwhile(look, look->waiting_lsn, find_waiting_end(look, look->kept_lsn));

    if (shortage.is_near && is_primary && archive_stop_retaining(turn)) {
        return; /* Only the next look shows what keeps the rest. */
    }
    if (!shortage.is_near) {
        overflow->most_room_bytes = 0;
        overflow->last_checkpoint_ms = 0;
        tell_nothing(turn);
    } else if (is_primary && is_worthwhile(look, look->waiting_lsn, waiting_end_lsn)) {
        judge_waiting(turn, look, shortage, waiting_end_lsn);
    } else if (
        is_worthwhile(look, members_slot(look)->lsn, needed_lsn) &&
        (!is_held_by_slot || saves_server(look, needed_lsn))) {
        judge_member(turn, look, shortage, needed_lsn);
    } else if (is_held_by_slot) {
        tell_shortage(turn, FINDING_SLOT_KEEPS_WAITING_WAL, look->slot.name);
    } else {
        tell_nothing(turn);
    }
}

/* --- The tasks --- */

/* With archive_mode = always or a library the note has no `oldest`, so only a look tells. */
static bool may_pile_up(const struct archive_turn *turn)
{
    const struct archive_facts *facts = turn->facts;
    const uint64_t few_bytes = (uint64_t)FEW_SEGMENTS * facts->shape.segment_bytes;

    if (facts->has_full_member) {
        return facts->shape.segment_bytes != 0;
    }
    return facts->has_auto_backup && facts->shape.segment_bytes != 0 &&
           (facts->misses_member ||
            (facts->is_primary &&
             facts->position.lsn > turn->archive->note.oldest.lsn + few_bytes));
}

static bool may_measure(const struct archive_turn *turn)
{
    return may_pile_up(turn) && turn->facts->answers && !turn->archive->is_closing;
}

static void measure(const struct archive_turn *turn)
{
    turn->archive->overflow.measured_ms = turn->now_ms;
    archive_begin(
        turn, (struct archive_task){.lane = ARCHIVE_LANE_OVERFLOW, .kind = ARCHIVE_MEASURE});
}

static void take_look(const struct archive_turn *turn, const struct room_look *look)
{
    struct archive_overflow *overflow = &turn->archive->overflow;

    overflow->failure_count = 0;
    room_trend_add(&overflow->trend, look, turn->now_ms);
    overflow->has_moved_slot = overflow->has_moved_slot && members_slot(look)->lsn != UINT64_MAX;
    judge(turn, look);
}

static void end_move(
    const struct archive_turn *turn, const char *slot, const struct archive_result *result)
{
    static const char *const why = "disk space is low";

    if (result->outcome == ARCHIVE_FAILED) {
        archive_say(
            turn, ARCHIVE_LOG_WARNING, "could not advance the replication slot \"%s\": %s", slot,
            result->why);
    }
    if (result->outcome != ARCHIVE_DONE) {
        return;
    }
    archive_say(
        turn, ARCHIVE_LOG_WARNING,
        "%s, so the slot \"%s\" releases the WAL that it retained for a member that is down or out "
        "of disk space, and that member may need reinit",
        why, slot);
    if (!turn->archive->overflow.has_moved_slot) {
        archive_say(
            turn, ARCHIVE_RECORD_WAL, "the WAL retained by the slot \"%s\" is dropped, because %s",
            slot, why);
    }
    turn->archive->overflow.has_moved_slot = true;
    turn->archive->overflow.owes_checkpoint = turn->facts->is_primary;
    /* Another slot or the archiver may keep the same WAL, and there is no time to lose. */
    if (may_measure(turn)) {
        measure(turn);
    }
}

void archive_end_overflow(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    time_checkpoint(turn);
    if (task->kind == ARCHIVE_MOVE_SLOT) {
        end_move(turn, task->slot, result);
    } else if (task->kind == ARCHIVE_GIVE_UP) {
        if (result->outcome == ARCHIVE_FAILED) {
            archive_say(
                turn, ARCHIVE_LOG_WARNING, "unarchived WAL may fill the disk: %s", result->why);
        }
        if (result->file.timeline != 0) {
            archive_note_given_up(turn, result->file);
            turn->archive->overflow.owes_checkpoint = true;
        }
    } else if (result->outcome == ARCHIVE_FAILED) {
        /* A single failure is routine while a server stops. */
        archive_say(
            turn,
            ++turn->archive->overflow.failure_count == 2 ? ARCHIVE_LOG_WARNING : ARCHIVE_LOG_DEBUG,
            "could not determine whether WAL is filling the disk: %s", result->why);
    } else if (may_measure(turn)) {
        take_look(turn, &result->room);
    }
    begin_owed_checkpoint(turn);
}

void archive_tend_overflow(const struct archive_turn *turn)
{
    struct archive_overflow *overflow = &turn->archive->overflow;

    time_checkpoint(turn);
    begin_owed_checkpoint(turn);
    if (archive_is_busy(turn, ARCHIVE_LANE_OVERFLOW)) {
        return;
    }
    if (!may_pile_up(turn)) {
        tell_nothing(turn);
        *overflow = (struct archive_overflow){.owes_checkpoint = overflow->owes_checkpoint};
    } else if (may_measure(turn) && time_since(turn->now_ms, overflow->measured_ms) >= EVERY_MS) {
        measure(turn);
    }
}

void archive_forget_overflow(const struct archive_turn *turn)
{
    tell_nothing(turn);
    turn->archive->overflow = (struct archive_overflow){.measured_ms = 0};
}
