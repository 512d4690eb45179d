/*
 * pgBackRest calls a file archived only if all repositories have it, and PostgreSQL then offers no
 * later one. So one repository that is away would leave the others without WAL. While the archive
 * stands still, the primary sends the files that wait to each repository separately.
 *
 * No mark changes, and the note does not move. So the WAL still waits for the repository that is
 * away, on all nodes, and that one catches up without a gap. Nothing is stored: the next daemon
 * begins at the note again, and pgBackRest takes a file twice.
 */
#include "backup/archive/state.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/format/history.h"

#define STUCK_MS 10000
#define RETRY_MS 30000
#define LOCK_MS  10000 /* A call waits this long for its lock. */
#define RIPE_MS  5000
#define KILL_MS  600000 /* After a failure. The call that seems to hang may only be slow. */

static struct archive_target *target_of(const struct archive_turn *turn, uint32_t number)
{
    return &turn->archive->relay.targets[number - 1];
}

static enum archive_lane lane_of(uint32_t number)
{
    return (enum archive_lane)(ARCHIVE_LANE_RELAY + number - 1);
}

static bool is_same(struct pg_position one, struct pg_position other)
{
    return one.timeline == other.timeline && one.lsn == other.lsn;
}

static bool is_before(struct pg_position one, struct pg_position other)
{
    return one.timeline != other.timeline ? one.timeline < other.timeline : one.lsn < other.lsn;
}

static bool is_whole(const struct archive_facts *facts, struct pg_position file)
{
    return file.timeline != 0 && (file.timeline < facts->position.timeline || file.lsn == 0 ||
                                  file.lsn + facts->shape.segment_bytes <= facts->position.lsn);
}

struct pg_position archive_next_file(
    const char *history, uint32_t timeline, uint32_t segment_bytes, struct pg_position file)
{
    const uint64_t begin_lsn = history_begin(history);

    if (history_next_file(history, segment_bytes, &file)) {
        return file;
    }
    if (file.timeline < timeline || file.lsn == 0) {
        return (struct pg_position){.timeline = timeline};
    }
    return (struct pg_position){timeline, u64_max(file.lsn, begin_lsn - begin_lsn % segment_bytes)};
}

/* --- What the other parts ask. --- */

uint32_t archive_gap_spares(const struct archive *archive)
{
    return archive->note.gap[0] == '\0' ? 0 : archive->relay.spares;
}

uint32_t archive_relay_failures(const struct archive_turn *turn)
{
    uint32_t set = 0;

    for (uint32_t number = 1; number <= BACKUPS_REPOSITORIES; number++) {
        const struct archive_target *target = target_of(turn, number);

        set |= target->failed_ms != 0 && !target->is_unsafe ? REPOS_BIT(number) : 0;
    }
    return set & turn->facts->repositories;
}

bool archive_may_relay(const struct archive_turn *turn)
{
    uint32_t set = 0;

    for (uint32_t number = 1; number <= BACKUPS_REPOSITORIES; number++) {
        set |= target_of(turn, number)->failed_ms == 0 ? REPOS_BIT(number) : 0;
    }
    return turn->archive->watch.locks && (set & turn->facts->repositories) != 0;
}

uint32_t archive_relay_holders(const struct archive_turn *turn, uint64_t end_lsn)
{
    uint32_t set = 0;

    for (uint32_t number = 1; number <= BACKUPS_REPOSITORIES; number++) {
        set |= target_of(turn, number)->sent_lsn >= end_lsn ? REPOS_BIT(number) : 0;
    }
    return set & turn->facts->repositories;
}

uint64_t archive_relayed_lsn(const struct archive_turn *turn)
{
    uint64_t lsn = 0;

    for (uint32_t number = 1; number <= BACKUPS_REPOSITORIES; number++) {
        lsn = u64_max(lsn, target_of(turn, number)->sent_lsn);
    }
    return lsn;
}

/* --- One file after the other. --- */

/* With archive-async a process without the lock may send a new segment, so that one gets a head
 * start, unless disk space is short. */
static bool is_due(const struct archive_turn *turn, struct pg_position file)
{
    const struct archive *archive = turn->archive;

    return archive_is_primary(turn) && !turn->facts->is_in_haste && archive->watch.locks &&
           time_has_lasted(archive->relay.stuck_ms, STUCK_MS, turn->now_ms) &&
           is_whole(turn->facts, file) &&
           (archive->overflow.is_told ||
            file.lsn + turn->facts->shape.segment_bytes <= archive->relay.ripe_lsn ||
            file.timeline < turn->facts->position.timeline || file.lsn == 0);
}

static void find_next(const struct archive_turn *turn, uint32_t number)
{
    struct archive_target *target = target_of(turn, number);

    if (is_before(target->next, turn->archive->note.oldest)) {
        target->next = turn->archive->note.oldest;
        target->met_lock = false;
    }
    if (is_due(turn, target->next)) {
        archive_begin(
            turn, (struct archive_task){
                      .lane = lane_of(number),
                      .kind = ARCHIVE_FIND_BACKLOG,
                      .file = target->next,
                      .timeline = turn->facts->position.timeline,
                      .with_own = true,
                      .repository = number,
                  });
    }
}

static void pass_file(const struct archive_turn *turn, uint32_t number)
{
    target_of(turn, number)->next.lsn += turn->facts->shape.segment_bytes;
    find_next(turn, number);
}

/* A call that hangs at one repository keeps its file from the others. */
static void send_file(const struct archive_turn *turn, uint32_t number)
{
    const struct archive_task *offer = &turn->archive->running[ARCHIVE_LANE_BACKLOG];
    const struct archive_target *target = target_of(turn, number);
    const bool may_kill =
        target->met_lock &&
        (target->failed_ms == 0 || time_has_lasted(target->failed_ms, KILL_MS, turn->now_ms));

    if (may_kill && offer->kind == ARCHIVE_PUSH && is_same(offer->file, target->next)) {
        archive_end_call(turn, ARCHIVE_LANE_BACKLOG);
    }
    archive_begin(
        turn, (struct archive_task){
                  .lane = lane_of(number),
                  .kind = ARCHIVE_RELAY,
                  .file = target->next,
                  .repository = number,
                  .ends_call = may_kill && archive_call_hangs(turn) && !turn->facts->is_paused
                                   ? turn->archive->watch.call_id
                                   : 0,
                  .limit_ms = LOCK_MS + archive_call_ms(turn->facts),
              });
}

/* A file of this timeline that no longer waits was archived or dropped, and may be reused. */
static void take_file(
    const struct archive_turn *turn, uint32_t number, const struct archive_result *found)
{
    const bool is_own = found->file.timeline == turn->facts->position.timeline;

    target_of(turn, number)->next = found->file;
    if (!is_due(turn, found->file)) {
        return;
    }
    if (found->place == ARCHIVE_IS_REMOVED || (is_own && found->place != ARCHIVE_IS_WAITING)) {
        pass_file(turn, number);
    } else {
        send_file(turn, number);
    }
}

static void end_call(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    const unsigned number = task->repository;
    struct archive_target *target = target_of(turn, number);

    target->met_lock = result->outcome == ARCHIVE_NEEDLESS;
    if (result->outcome == ARCHIVE_DONE) {
        if (!target->is_told) {
            archive_say(
                turn, ARCHIVE_LOG_INFO,
                "archiving has stalled, but repo%u still works, so the daemon sends WAL to it "
                "separately, from %s on",
                number, task->name);
        }
        if (task->file.lsn != 0) {
            target->sent_lsn = task->file.lsn + turn->facts->shape.segment_bytes;
        }
        target->is_told = true;
        target->failed_ms = 0;
        pass_file(turn, number);
    } else if (result->outcome == ARCHIVE_FAILED) {
        if (target->failed_ms == 0) {
            archive_say(
                turn, ARCHIVE_LOG_WARNING, "repo%u does not accept %s: %s", number, task->name,
                result->why);
            archive_look_soon(turn);
        }
        target->failed_ms = turn->now_ms;
    } else if (result->outcome == ARCHIVE_UNSAFE) {
        if (!target->is_unsafe) {
            archive_say(
                turn, ARCHIVE_LOG_INFO,
                "archiving has stalled, but the daemon does not send WAL to repo%u separately, "
                "because with archive-async that could damage a segment in an encrypted directory",
                number);
        }
        target->failed_ms = turn->now_ms;
    }
    target->is_unsafe = result->outcome == ARCHIVE_UNSAFE;
}

void archive_end_relay(
    const struct archive_turn *turn, const struct archive_task *task,
    const struct archive_result *result)
{
    if (!is_same(task->file, target_of(turn, task->repository)->next)) {
        return; /* The task is from an earlier time as the primary. */
    }
    if (task->kind == ARCHIVE_RELAY) {
        end_call(turn, task, result);
    } else if (result->outcome == ARCHIVE_DONE) {
        take_file(turn, task->repository, result);
    } else {
        archive_say(turn, ARCHIVE_LOG_DEBUG, "%s", result->why);
    }
}

/* --- When. --- */

void archive_forget_relay(const struct archive_turn *turn)
{
    for (uint32_t number = 1; number <= BACKUPS_REPOSITORIES; number++) {
        if (turn->archive->running[lane_of(number)].kind == ARCHIVE_RELAY) {
            turn->update->kills_ms[lane_of(number)] = ARCHIVE_AT_ONCE;
        }
    }
    turn->archive->relay = (struct archive_relay){.timeline = 0};
}

static void watch_note(const struct archive_turn *turn)
{
    struct archive_relay *relay = &turn->archive->relay;
    const struct pg_position oldest = turn->archive->note.oldest;

    if (!is_same(oldest, relay->stuck)) {
        relay->stuck = oldest;
        relay->stuck_ms = 0;
        for (uint32_t number = 1; number <= BACKUPS_REPOSITORIES; number++) {
            target_of(turn, number)->failed_ms = 0; /* Each has taken a file. */
        }
    }
    time_watch(&relay->stuck_ms, is_whole(turn->facts, oldest), turn->now_ms);
    if (time_since(turn->now_ms, relay->seen_ms) >= RIPE_MS) {
        relay->ripe_lsn = relay->seen_lsn;
        relay->seen_lsn = turn->facts->position.lsn;
        relay->seen_ms = turn->now_ms;
    }
}

void archive_tend_relay(const struct archive_turn *turn)
{
    const struct archive_facts *facts = turn->facts;
    struct archive_relay *relay = &turn->archive->relay;

    if (!facts->is_primary || !facts->has_auto_backup || facts->repositories == 0 ||
        relay->timeline != facts->position.timeline) {
        archive_forget_relay(turn);
        relay->timeline = facts->position.timeline;
        return;
    }
    watch_note(turn);
    for (uint32_t number = 1; number <= BACKUPS_REPOSITORIES; number++) {
        struct archive_target *target = target_of(turn, number);

        if (archive_is_busy(turn, lane_of(number))) {
            continue;
        }
        if (relay->stuck_ms == 0) { /* All repositories have caught up. */
            target->is_told = false;
        }
        if ((facts->repositories & REPOS_BIT(number)) != 0 &&
            (target->failed_ms == 0 ||
             time_has_lasted(target->failed_ms, RETRY_MS, turn->now_ms))) {
            find_next(turn, number);
        }
    }
}
