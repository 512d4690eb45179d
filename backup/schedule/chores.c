/*
 * What follows a backup: the primary judges it, stores its notes, and only then lets others expire.
 */
#include <string.h>

#include "backup/calendar.h"
#include "backup/schedule/state.h"
#include "base/number.h"
#include "base/time.h"
#include "base/when.h"

#define WEEK_MS (7 * BACKUPS_DAY_MS)

/* --- When backups expire --- */

static enum backups_room find_room(const struct schedule *schedule)
{
    return backups_find_room(&schedule->look.found, &schedule->survey.program);
}

static bool has_room(const struct schedule *schedule)
{
    return find_room(schedule) != BACKUPS_ROOM_NONE;
}

/* By a clock that is wrong, all backups are old. So for a day after a jump no backup expires by its
 * age. Those that expire by their number, or for room, still do. */
static uint64_t trusted_wall_ms(const struct schedule *schedule, const struct schedule_facts *facts)
{
    const uint64_t jumped_ms = schedule->node.jumped_ms;

    if (jumped_ms != 0 && time_since(facts->now_ms, jumped_ms) < BACKUPS_DAY_MS) {
        return 0;
    }
    return facts->now_wall_ms;
}

struct backups_expiry schedule_plan_expiry(
    const struct schedule *schedule, const struct schedule_facts *facts)
{
    return backups_plan_expiry(&(struct backups_expiry_facts){
        .backups = &schedule->look.found,
        .conf = facts->conf,
        .program = &schedule->survey.program,
        .timeline = facts->timeline,
        .history = facts->answer->history,
        .now_wall_ms = trusted_wall_ms(schedule, facts),
    });
}

/* The other cluster may be production, and this one its copy. But a full volume stops both. */
bool schedule_may_expire(const struct schedule *schedule, const struct schedule_facts *facts)
{
    const struct backups_item *foreign =
        backups_newest_foreign(&schedule->look.found, facts->cluster);

    if (!backups_may_expire(facts->answer->history, facts->now_wall_ms)) {
        return false;
    }
    return foreign == NULL || foreign->stop_wall_ms + WEEK_MS < facts->now_wall_ms ||
           !has_room(schedule);
}

/* A restart forgets that an expiry is due, and on a full volume no next backup would bring one. */
static bool must_make_room(const struct schedule *schedule, const struct schedule_facts *facts)
{
    struct backups_expiry expiry;

    if (find_room(schedule) <= schedule->chores.tried_room) {
        return false;
    }
    if (facts->conf->keep_days > 0 && schedule->survey.failure[0] == '\0') {
        return true;
    }
    expiry = schedule_plan_expiry(schedule, facts);
    return !has_room(schedule) && (expiry.kept != NULL || schedule->survey.newest.is_scheduled);
}

/* If a timer of the user serves each slot, no backup of ours brings an expiry. Only keep_days makes
 * it safe to run one all the same. */
static bool has_missed_expiry(const struct schedule *schedule, const struct schedule_facts *facts)
{
    const uint64_t since_ms = u64_max(schedule->chores.expired_ms, schedule->node.primary_ms);

    return facts->conf->keep_days > 0 && schedule->survey.failure[0] == '\0' &&
           time_since(facts->now_ms, since_ms) >= 2 * (uint64_t)facts->conf->every_ms;
}

static bool is_expiry_due(
    const struct schedule *schedule, const struct schedule_facts *facts, bool wants_verify)
{
    if (!schedule->chores.wants_expiry) {
        return !wants_verify &&
               (must_make_room(schedule, facts) || has_missed_expiry(schedule, facts));
    }
    if (wants_verify && !schedule->chores.has_verified) {
        return false;
    }
    /* Without a listing nobody knows whether the only backup that would stay has its WAL. */
    return schedule->survey.failure[0] == '\0' || !has_room(schedule) ||
           schedule_plan_expiry(schedule, facts).fulls != 1;
}

static bool lacks_verification(const struct schedule *schedule)
{
    const struct backups *found = &schedule->look.found;
    const struct backups_item *full = backups_newest_full(found);

    return full != NULL &&
           (full->stop_wall_ms > found->verified.wall_ms || schedule->chores.owes_verify);
}

enum schedule_task schedule_find_chore(
    const struct schedule *schedule, const struct schedule_facts *facts)
{
    const struct backups *found = &schedule->look.found;
    const struct backups_program *program = &schedule->survey.program;
    const struct backups_item *full = backups_newest_full(found);
    bool wants_verify;

    if (full == NULL || found->is_locked || schedule_owner(schedule, facts) != BACKUPS_OURS) {
        return SCHEDULE_NOTHING;
    }
    if (facts->must_wait || facts->conf->only_archives) {
        return SCHEDULE_NOTHING;
    }
    if (schedule->look.has_new_notes && program->annotates) {
        return SCHEDULE_ANNOTATE;
    }
    if (facts->is_paused || schedule->chores.verifies) {
        return SCHEDULE_NOTHING;
    }
    wants_verify = facts->conf->verify && program->annotates &&
                   !schedule->chores.has_tried_verify && lacks_verification(schedule);
    if (program->expires && is_expiry_due(schedule, facts, wants_verify) &&
        schedule_may_expire(schedule, facts)) {
        return SCHEDULE_EXPIRE;
    }
    return wants_verify ? SCHEDULE_VERIFY : SCHEDULE_NOTHING;
}

/* --- The beginning of a chore --- */

static void begin_expiry(const struct schedule_turn *turn)
{
    const struct backups_expiry expiry = schedule_plan_expiry(turn->schedule, turn->facts);
    struct schedule_chores *chores = &turn->schedule->chores;

    if (expiry.kept != NULL && expiry.first == NULL) {
        schedule_say(
            turn, SCHEDULE_LOG_INFO,
            "the backup %s is kept %s its later WAL, because no newer one is known to be intact",
            expiry.kept->label, expiry.wal_fulls == 0 ? "with" : "without");
    }
    chores->expires_more = expiry.first != NULL;
    chores->cause = expiry.yields ? SCHEDULE_FOR_ROOM : SCHEDULE_BY_RETENTION;
    backups_call_expire(
        &turn->update->call, turn->facts->conf, &turn->schedule->survey.program, &expiry);
}

static void begin_verify(const struct schedule_turn *turn)
{
    struct schedule *schedule = turn->schedule;
    const struct backups *found = &schedule->look.found;

    schedule->chores.verifies = true;
    schedule->chores.is_verify_stale = false;
    schedule->chores.has_tried_verify = true;
    backups_verify_begin(
        &schedule->verify, found, u64_max(turn->facts->now_wall_ms, found->verified.wall_ms + 1));
    backups_call_verify(&turn->update->call, turn->facts->conf);
}

void schedule_begin_chore(const struct schedule_turn *turn, enum schedule_task task)
{
    if (task == SCHEDULE_EXPIRE) {
        begin_expiry(turn);
    } else if (task == SCHEDULE_VERIFY) {
        begin_verify(turn);
    } else {
        backups_call_annotate(&turn->update->call, turn->facts->conf, &turn->schedule->look.found);
    }
    schedule_begin(turn, task);
}

/* --- The end of a chore --- */

static const struct schedule_failure no_failure = {.awaits_backup = false};

static struct schedule_failure *failure_of(struct schedule_chores *chores, enum schedule_task task)
{
    if (task == SCHEDULE_ANNOTATE) {
        return &chores->failed_annotate;
    }
    return task == SCHEDULE_EXPIRE ? &chores->failed_expiry : &chores->failed_verify;
}

static void fail(const struct schedule_turn *turn, enum schedule_task task, const char *why)
{
    struct schedule_failure *failure = failure_of(&turn->schedule->chores, task);

    failure->awaits_backup = true;
    text_copy_short(failure->why, sizeof failure->why, why);
    schedule_say(
        turn, SCHEDULE_LOG_WARNING,
        "pgBackRest's %s failed, and will be retried after the next backup: %s",
        schedule_task_name(task), why);
}

void schedule_end_chore(
    const struct schedule_turn *turn, enum schedule_task task, const struct schedule_result *result)
{
    struct schedule_chores *chores = &turn->schedule->chores;
    const bool has_failed = result->failure[0] != '\0';

    turn->schedule->look.is_current = false;
    if (result->exit_code == BACKUPS_EXIT_LOCKED &&
        strstr(result->failure, "Resource temporarily unavailable") != NULL) {
        chores->cause = SCHEDULE_BY_OTHERS;
        return; /* Somebody has just begun a backup by hand. */
    }
    if (task == SCHEDULE_EXPIRE) {
        chores->wants_expiry = chores->expires_more && !has_failed;
        chores->expired_ms = turn->facts->now_ms;
        chores->tried_room = find_room(turn->schedule);
    }
    if (has_failed) {
        fail(turn, task, result->failure);
    } else {
        *failure_of(chores, task) = no_failure;
    }
}

void schedule_end_verify(const struct schedule_turn *turn, const struct schedule_result *result)
{
    struct schedule *schedule = turn->schedule;
    const struct backups_note *note = &schedule->verify.note;
    const char *why = result->failure;

    schedule->chores.verifies = false;
    if (schedule->chores.is_verify_stale) {
        return;
    }
    schedule->chores.has_verified = true;
    schedule->look.is_current = false;
    if (why[0] == '\0') {
        why = backups_verify_end(&schedule->verify, &schedule->look.found);
    }
    if (why != NULL) {
        fail(turn, SCHEDULE_VERIFY, why);
        return;
    }
    schedule->look.verified = *note;
    schedule->chores.failed_verify = no_failure;
    schedule->chores.owes_verify &= !schedule->chores.has_tried_verify;
    schedule_say(
        turn, SCHEDULE_LOG_INFO, "pgBackRest's verify found %s%s",
        note->words[0] == '\0' ? "no damage" : "damage in", note->words);
}

void schedule_retry_chores(struct schedule_chores *chores)
{
    chores->wants_expiry |= chores->failed_expiry.why[0] != '\0';
    chores->failed_annotate = no_failure;
    chores->failed_expiry = no_failure;
    chores->failed_verify = no_failure;
    chores->has_tried_verify = false;
    chores->tried_room = BACKUPS_ROOM_ENOUGH;
}

/* People make a full backup by hand before they take a risk, and it must not push an older one out.
 * So after such a one the expiry waits for the daemon's own next backup. */
void schedule_retry_failed_chores(struct schedule_chores *chores, bool is_full)
{
    chores->wants_expiry |= chores->failed_expiry.awaits_backup && !is_full;
    chores->has_tried_verify &= !chores->failed_verify.awaits_backup;
    chores->failed_annotate.awaits_backup = false;
    chores->failed_expiry.awaits_backup = false;
    chores->failed_verify.awaits_backup = false;
}

void schedule_forget_done_chores(struct schedule *schedule, bool lacks_notes)
{
    if (!lacks_notes) {
        schedule->chores.failed_annotate = no_failure;
    }
    if (!lacks_verification(schedule)) {
        schedule->chores.failed_verify = no_failure;
    }
}

/* --- What has expired --- */

/* Counts the backups that `after` lacks, and finds the first one. Both lists are sorted. */
static uint32_t count_gone(
    const struct backups *before, const struct backups *after, const char **first)
{
    uint32_t count = 0;
    uint32_t at = 0;

    for (uint32_t i = 0; i < before->count; i++) {
        const char *label = before->items[i].label;

        while (at < after->count && strcmp(after->items[at].label, label) < 0) {
            at++;
        }
        if (at < after->count && text_equal(after->items[at].label, label)) {
            continue;
        }
        if (count == 0) {
            *first = label;
        }
        count++;
    }
    return count;
}

static void tell_expiry(
    const struct schedule_turn *turn, const struct backups *found, const char *first,
    uint32_t count)
{
    static const char *const causes[] = {
        [SCHEDULE_BY_OTHERS] = "been removed from the repository, but not by this daemon",
        [SCHEDULE_BY_RETENTION] = "expired",
        [SCHEDULE_FOR_ROOM] =
            "expired before auto_backup.keep_days, because the volume is nearly full",
    };
    const struct backups_item *oldest = backups_oldest(found);
    char more[48] = "has";
    char rest[2 * WHEN_SIZE] = "no backup of this cluster is left";
    char time[WHEN_SIZE];

    if (count > 1) {
        text_print(more, sizeof more, "and %u more have", (unsigned)(count - 1));
    }
    if (oldest != NULL) {
        when_print(backups_first_wall_ms(oldest), 'T', time);
        text_print(rest, sizeof rest, "the oldest one is now from %s", time);
    }
    schedule_say(
        turn, SCHEDULE_RECORD_EXPIRY, "backup %s %s %s; %s", first, more,
        causes[turn->schedule->chores.cause], rest);
}

/* A new primary is silent about what the one before it has told already. */
void schedule_note_expiry(const struct schedule_turn *turn, const struct backups *found)
{
    const struct schedule_look *look = &turn->schedule->look;
    struct schedule_chores *chores = &turn->schedule->chores;
    const char *first = "";
    const uint32_t count = count_gone(&look->found, found, &first);

    if (count > 0 || found->count != look->found.count) {
        chores->tried_room = BACKUPS_ROOM_ENOUGH;
    }
    if (count > 0 && found->has_stanza &&
        (look->is_of_primary || chores->cause != SCHEDULE_BY_OTHERS)) {
        tell_expiry(turn, found, first, count);
        if (chores->cause == SCHEDULE_FOR_ROOM) {
            chores->yielded_wall_ms = turn->facts->now_wall_ms;
        }
    }
    chores->cause = SCHEDULE_BY_OTHERS;
}
