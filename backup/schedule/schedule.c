/*
 * Hands each event to its part, and chooses what begins next.
 */
#include "backup/calendar.h"
#include "backup/schedule/state.h"
#include "base/assert.h"
#include "base/number.h"
#include "base/time.h"

#define FRESH_MS 5000 /* Work begins only after a look that is at most this old. */

/* --- A new beginning --- */

static void try_everything_again(struct schedule *schedule)
{
    schedule->look.is_current = false;
    schedule->look.poor_count = 0;
    schedule->missing.tries = 0;
    schedule->survey.manifests.newest_label[0] = '\0';
    schedule->survey.manifests.first_label[0] = '\0';
    schedule_retry_chores(&schedule->chores);
}

static void give_up(const struct schedule_turn *turn)
{
    struct schedule *schedule = turn->schedule;

    turn->update->kills = true;
    schedule->running.is_stale = true;
    schedule->chores.is_verify_stale = true;
    try_everything_again(schedule);
    schedule->survey = (struct schedule_survey){.has_failed = false};
    schedule->look.is_of_primary = false;
    schedule->node.covered_wall_ms = 0;
    schedule->missing.failure[0] = '\0';
    schedule->chores.wants_expiry = false;
}

static void follow_place(const struct schedule_turn *turn)
{
    const uint32_t place = backups_place(turn->facts->conf);
    struct schedule *schedule = turn->schedule;

    if (place != schedule->place) {
        give_up(turn);
        schedule->place = place;
        schedule->look = (struct schedule_look){.is_current = false};
        schedule->chores.yielded_wall_ms = 0;
    }
}

static void follow_role(const struct schedule_turn *turn)
{
    struct schedule_node *node = &turn->schedule->node;

    if (turn->facts->is_primary != (node->primary_ms != 0)) {
        give_up(turn);
        node->primary_ms = turn->facts->is_primary ? turn->facts->now_ms : 0;
    }
}

static void stop(const struct schedule_turn *turn)
{
    struct schedule *schedule = turn->schedule;

    if (schedule->running.task == SCHEDULE_BACKUP && !schedule->running.is_stale) {
        schedule_say(
            turn, SCHEDULE_LOG_INFO, "the backup is aborted, and the next primary repeats it");
    }
    give_up(turn);
    schedule->node.primary_ms = 0;
    schedule->node.answered_timeline = 0;
}

/* --- What begins next --- */

static bool is_idle(const struct schedule *schedule, const struct schedule_facts *facts)
{
    return facts->conf->stanza != NULL && schedule->running.task == SCHEDULE_NOTHING;
}

static bool may_work(const struct schedule *schedule, const struct schedule_facts *facts)
{
    return schedule->node.primary_ms != 0 && facts->answer != NULL &&
           schedule->look.failure[0] == '\0';
}

/* False if it has begun a look, after which the work is chosen anew. */
static bool ensure_fresh_look(const struct schedule_turn *turn)
{
    if (time_since(turn->facts->now_ms, turn->schedule->look.ended_ms) < FRESH_MS) {
        return true;
    }
    schedule_begin_look(turn);
    return false;
}

static void begin_work(const struct schedule_turn *turn)
{
    struct schedule *schedule = turn->schedule;
    const struct schedule_facts *facts = turn->facts;
    enum schedule_task task = schedule_find_chore(schedule, facts);

    if (task != SCHEDULE_NOTHING) {
        if (ensure_fresh_look(turn)) {
            schedule_begin_chore(turn, task);
        }
        return;
    }
    task = schedule_find_missing(schedule, facts);
    if (task != SCHEDULE_NOTHING) {
        if (facts->now_ms >= schedule_missing_from_ms(schedule, facts, task) &&
            ensure_fresh_look(turn)) {
            schedule_begin_missing(turn, task);
        }
        return;
    }
    schedule->missing.tries = 0;
    schedule->missing.failure[0] = '\0';
}

static void tick(const struct schedule_turn *turn)
{
    schedule_watch_clocks(turn);
    follow_role(turn);
    schedule_end_futile_backup(turn);
    if (!is_idle(turn->schedule, turn->facts)) {
        return;
    }
    if (turn->facts->now_ms >= schedule_next_look_ms(turn->schedule, turn->facts)) {
        schedule_begin_look(turn);
    } else if (may_work(turn->schedule, turn->facts)) {
        begin_work(turn);
    }
}

/* Limits of days, such as that between two repairs, are noticed with the next look. */
static uint64_t next_work_ms(const struct schedule *schedule, const struct schedule_facts *facts)
{
    const enum schedule_task task = schedule_find_missing(schedule, facts);
    const uint64_t due_wall_ms =
        backups_due_wall_ms(&schedule->look.found, facts->conf, facts->now_wall_ms);
    uint64_t next_ms = TIME_NEVER;

    if (schedule_find_chore(schedule, facts) != SCHEDULE_NOTHING) {
        return facts->now_ms;
    }
    if (task != SCHEDULE_NOTHING) {
        return schedule_missing_from_ms(schedule, facts, task);
    }
    if (due_wall_ms > facts->now_wall_ms) {
        next_ms = u64_min(next_ms, facts->now_ms + (due_wall_ms - facts->now_wall_ms));
    }
    return next_ms;
}

uint64_t schedule_wake_ms(const struct schedule *schedule, const struct schedule_facts *facts)
{
    uint64_t wake_ms;

    if (!is_idle(schedule, facts)) {
        return TIME_NEVER;
    }
    wake_ms = schedule_next_look_ms(schedule, facts);
    if (may_work(schedule, facts)) {
        wake_ms = u64_min(wake_ms, next_work_ms(schedule, facts));
    }
    return u64_max(wake_ms, facts->now_ms);
}

/* --- What a task says --- */

static void take_output(const struct schedule_turn *turn, const struct schedule_event *event)
{
    struct schedule *schedule = turn->schedule;

    if (event->task == SCHEDULE_VERIFY) {
        backups_verify_read(&schedule->verify, &schedule->look.found, event->bytes, event->count);
        return;
    }
    if (schedule->running.is_stale) {
        return;
    }
    schedule->running.heard_ms = turn->facts->now_ms;
    if (event->task == SCHEDULE_LISTING) {
        backups_listing_read(&schedule->survey.listing, event->bytes, event->count);
    } else if (event->task == SCHEDULE_MANIFEST) {
        backups_manifest_read(&schedule->survey.manifests.reader, event->bytes, event->count);
    }
}

static void end_task(
    const struct schedule_turn *turn, enum schedule_task task, const struct schedule_result *result)
{
    struct schedule_running *running = &turn->schedule->running;

    if (task != SCHEDULE_VERIFY) {
        ASSERT(task == running->task);
        running->task = SCHEDULE_NOTHING;
        if (running->is_stale) {
            return;
        }
    }
    switch (task) {
    case SCHEDULE_FIND_DIRECTORY:
    case SCHEDULE_FIND_RIGHTS:
    case SCHEDULE_FIND_MARK:
    case SCHEDULE_MAKE_MARK:
    case SCHEDULE_INFO:
    case SCHEDULE_FIND_OWNER:
        schedule_continue_look(turn, task, result);
        return;
    case SCHEDULE_PROGRAM:
    case SCHEDULE_MANIFEST:
    case SCHEDULE_LISTING:
    case SCHEDULE_HISTORY:
    case SCHEDULE_COMMIT:
        schedule_continue_survey(turn, task, result);
        return;
    case SCHEDULE_CREATE:
    case SCHEDULE_UPGRADE:
    case SCHEDULE_BACKUP:
        schedule_end_missing(turn, task, result);
        return;
    case SCHEDULE_ANNOTATE:
    case SCHEDULE_EXPIRE:
        schedule_end_chore(turn, task, result);
        return;
    case SCHEDULE_VERIFY:
        schedule_end_verify(turn, result);
        return;
    case SCHEDULE_FIND_REPOSITORY:
    case SCHEDULE_NOTHING:
        break;
    }
    UNREACHABLE();
}

void schedule_step(
    struct schedule *schedule, const struct schedule_facts *facts,
    const struct schedule_event *event, struct schedule_update *update)
{
    const struct schedule_turn turn = {schedule, facts, update};

    schedule_clear(update);
    follow_place(&turn);
    switch (event->kind) {
    case SCHEDULE_TICK:
        tick(&turn);
        break;
    case SCHEDULE_ANSWERED:
        schedule_take_answer(&turn);
        break;
    case SCHEDULE_RELOADED:
        try_everything_again(schedule);
        break;
    case SCHEDULE_STOPPED:
        stop(&turn);
        break;
    case SCHEDULE_PRINTED:
        take_output(&turn, event);
        break;
    case SCHEDULE_ENDED:
        end_task(&turn, event->task, event->result);
        break;
    }
}

bool schedule_is_beginning(const struct schedule *schedule)
{
    return backups_newest(&schedule->look.found) == NULL && schedule->look.failure[0] == '\0' &&
           schedule->missing.failure[0] == '\0';
}

const struct backups_item *schedule_items(const struct schedule *schedule)
{
    return schedule->look.found.items;
}
