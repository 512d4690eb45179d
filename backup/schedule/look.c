/*
 * A look asks whether the repository is there, and which backups it has. Only programs touch it, so
 * one that hangs holds up nothing else in the daemon.
 */
#include <string.h>

#include "backup/schedule/state.h"
#include "base/time.h"

#define LOOK_MS       600000  /* An object store bills each request. */
#define LISTING_BYTES 1400000 /* So much, or about 10,000 segments, puts a look off once more. */
#define REFUSED_MS    5000    /* The pause while a directory refuses each look. */
#define UNMARKED_MS   60000   /* The longest one while another repository lacks its mark. */

enum backups_owner schedule_owner(
    const struct schedule *schedule, const struct schedule_facts *facts)
{
    return backups_owner(&schedule->look.found, facts->conf, facts->system_id);
}

/* Such a look costs little, and only the next one can end the warning. */
static bool is_directory_refused(const struct schedule_look *look, const struct conf_backup *conf)
{
    return conf->directory != NULL && look->failure[0] != '\0' &&
           (look->trouble == FINDING_BACKUP_DIRECTORY_MISSING ||
            look->trouble == FINDING_BACKUP_READ_ONLY ||
            look->trouble == FINDING_BACKUP_NOT_MOUNTED || backups_error_is_denial(look->failure));
}

uint64_t schedule_next_look_ms(const struct schedule *schedule, const struct schedule_facts *facts)
{
    const struct schedule_look *look = &schedule->look;
    const uint64_t factor = 1 + schedule->survey.listing.bytes / LISTING_BYTES;
    uint64_t pause_ms = LOOK_MS;

    if (!look->is_current) {
        return 0;
    }
    if (is_directory_refused(look, facts->conf)) {
        return look->ended_ms + schedule_in_step(facts, REFUSED_MS);
    }
    if (look->poor_count > 0) {
        const bool is_unmarked =
            look->failure[0] != '\0' && look->trouble == FINDING_BACKUP_NOT_MOUNTED;

        pause_ms = schedule_back_off(look->poor_count, is_unmarked ? UNMARKED_MS : LOOK_MS);
    }
    return look->ended_ms + schedule_in_step(facts, factor * pause_ms);
}

/* --- The calls --- */

/* pgBackRest would make a directory that is missing. */
static void find_directory(const struct schedule_turn *turn)
{
    backups_call_init(&turn->update->call, "test -d");
    backups_call_add(&turn->update->call, "%s", turn->facts->conf->directory);
    schedule_begin(turn, SCHEDULE_FIND_DIRECTORY);
}

/* pgBackRest finds out only on the primary that it may not write. Each folder of the stanza must be
 * writable, or not exist yet. */
static void find_rights(const struct schedule_turn *turn)
{
    static const char *const folders[] = {"archive", "backup"};
    const struct conf_backup *conf = turn->facts->conf;
    struct backups_call *call = &turn->update->call;

    backups_call_init(call, "test -w");
    backups_call_add(call, "%s", conf->directory);
    for (size_t i = 0; i < ARRAY_SIZE(folders); i++) {
        backups_call_add_each(call, "-a ( -w");
        backups_call_add(call, "%s/%s/%s", conf->directory, folders[i], conf->stanza);
        backups_call_add_each(call, "-o ! -e");
        backups_call_add(call, "%s/%s/%s", conf->directory, folders[i], conf->stanza);
        backups_call_add(call, ")");
    }
    schedule_begin(turn, SCHEDULE_FIND_RIGHTS);
}

static void ask_info(const struct schedule_turn *turn)
{
    backups_call_info(&turn->update->call, turn->facts->conf);
    schedule_begin(turn, SCHEDULE_INFO);
}

static void find_owner(const struct schedule_turn *turn)
{
    const struct conf_backup *conf = turn->facts->conf;

    backups_call_owners(&turn->update->call, conf->directory, conf->stanza);
    schedule_begin(turn, SCHEDULE_FIND_OWNER);
}

void schedule_begin_look(const struct schedule_turn *turn)
{
    turn->schedule->look.is_current = true;
    turn->schedule->look.begun_ms = turn->facts->now_ms;
    turn->schedule->look.mark = SCHEDULE_MARK_UNKNOWN;
    if (turn->facts->conf->directory != NULL) {
        find_directory(turn);
    } else {
        ask_info(turn);
    }
}

/* --- The results --- */

static enum finding_code find_trouble(enum schedule_task task, const struct schedule_result *result)
{
    if (result->has_timed_out) {
        return FINDING_BACKUP_REPOSITORY_HANGS;
    }
    if (task == SCHEDULE_INFO && result->exit_code == BACKUPS_EXIT_NOT_STARTED) {
        return FINDING_BACKUP_PROGRAM_MISSING;
    }
    if (task == SCHEDULE_INFO || result->exit_code != SCHEDULE_TEST_IS_FALSE) {
        return FINDING_BACKUP_REPOSITORY_FAILS;
    }
    if (task == SCHEDULE_FIND_DIRECTORY) {
        return FINDING_BACKUP_DIRECTORY_MISSING;
    }
    return task == SCHEDULE_FIND_RIGHTS ? FINDING_BACKUP_READ_ONLY : FINDING_BACKUP_NOT_MOUNTED;
}

static void fail(
    const struct schedule_turn *turn, enum schedule_task task, const struct schedule_result *result)
{
    struct schedule_look *look = &turn->schedule->look;

    look->trouble = find_trouble(task, result);
    if (look->trouble == FINDING_BACKUP_REPOSITORY_FAILS &&
        !text_equal(result->failure, look->failure)) {
        schedule_say(turn, SCHEDULE_LOG_WARNING, "pgBackRest's info failed: %s", result->failure);
    }
    text_copy_short(look->failure, sizeof look->failure, result->failure);
    look->poor_count++;
    look->ended_ms = turn->facts->now_ms;
    /* A mark in a folder that this user may not enter seems to be missing. */
    if (turn->facts->conf->directory != NULL &&
        (look->trouble == FINDING_BACKUP_READ_ONLY || look->trouble == FINDING_BACKUP_NOT_MOUNTED ||
         backups_error_is_denial(look->failure))) {
        find_owner(turn);
    } else {
        look->has_other_owner = false;
    }
}

void schedule_end_look(const struct schedule_turn *turn)
{
    const struct schedule_facts *facts = turn->facts;
    struct schedule_look *look = &turn->schedule->look;
    const bool discards =
        facts->is_primary && facts->answer != NULL && facts->answer->archiver_discards;
    const bool is_poor = look->found.is_locked || discards || schedule_is_unsure(turn->schedule) ||
                         schedule_owner(turn->schedule, facts) != BACKUPS_OURS ||
                         (backups_newest(&look->found) == NULL && !facts->conf->only_archives);

    look->seen_wall_ms = facts->now_wall_ms - time_since(facts->now_ms, look->begun_ms);
    look->failure[0] = '\0';
    look->has_other_owner = false;
    look->poor_count = is_poor ? look->poor_count + 1 : 0;
    look->ended_ms = facts->now_ms;
}

/* A note from before the first backup is about another stanza. */
static void keep_note(
    struct schedule *schedule, const struct backups_note *own, struct backups_note *stored)
{
    const struct backups_item *oldest = backups_oldest(&schedule->look.found);

    if (oldest != NULL && own->wall_ms > stored->wall_ms && own->wall_ms >= oldest->stop_wall_ms) {
        *stored = *own;
        schedule->look.has_new_notes = true;
    }
}

static bool has_new_full(const struct backups *before, const struct backups *found)
{
    const struct backups_item *known = backups_newest_full(before);
    const struct backups_item *full = backups_newest_full(found);

    return known != NULL && full != NULL && !text_equal(known->label, full->label);
}

static bool has_new_backup(const struct backups *before, const struct backups *found)
{
    const struct backups_item *known = backups_newest(before);
    const struct backups_item *newest = backups_newest(found);

    return known != NULL && newest != NULL && strcmp(known->label, newest->label) < 0;
}

static void take_backups(const struct schedule_turn *turn, const struct backups *found)
{
    struct schedule *schedule = turn->schedule;
    struct schedule_look *look = &schedule->look;
    const struct backups_note verified = look->found.verified;
    const struct backups_note damage = look->found.damage;
    const bool is_new_full = has_new_full(&look->found, found);

    schedule_note_expiry(turn, found);
    if (has_new_backup(&look->found, found)) {
        schedule_retry_failed_chores(&schedule->chores, is_new_full);
    }
    if (is_new_full) {
        schedule->chores.has_tried_verify = false; /* A user or a timer may have made it. */
        schedule->chores.owes_verify =
            backups_first_wall_ms(backups_newest_full(found)) <= verified.wall_ms;
        /* A verification that began in its last second may not have seen it. */
        schedule->chores.owes_verify |=
            look->verified.wall_ms / 1000 == backups_newest_full(found)->stop_wall_ms / 1000;
    }
    look->found = *found;
    look->found.is_locked &= !turn->facts->must_wait; /* That work is in another repository. */
    look->has_seen_stanza |= found->has_stanza;
    backups_set_segment_bytes(&look->found, turn->facts->segment_bytes);
    look->is_of_primary = schedule->node.primary_ms != 0;
    look->has_new_notes = false;
    keep_note(schedule, &verified, &look->found.verified);
    keep_note(schedule, &look->verified, &look->found.verified);
    keep_note(schedule, &damage, &look->found.damage);
    backups_mark_broken(&look->found);
    schedule_forget_done_chores(schedule, look->has_new_notes);
    look->has_new_notes &= !schedule->chores.failed_annotate.awaits_backup;
}

static void take_info(const struct schedule_turn *turn, const struct schedule_result *result)
{
    struct schedule *schedule = turn->schedule;
    struct schedule_look *look = &schedule->look;

    if (!backups_find_warning(
            result->output, result->errors, look->warning, sizeof look->warning)) {
        look->warning[0] = '\0';
    }
    take_backups(turn, result->backups);
    if (schedule_owner(schedule, turn->facts) != BACKUPS_OURS) {
        schedule->survey = (struct schedule_survey){.has_failed = false};
    } else if (
        look->is_of_primary && turn->facts->answer != NULL && !look->found.is_locked &&
        !turn->facts->conf->only_archives) {
        schedule_begin_survey(turn);
        return;
    }
    schedule_end_look(turn);
}

static void judge_info(const struct schedule_turn *turn, const struct schedule_result *result)
{
    static const struct schedule_result unmarked = {
        .failure = "it has no mark", .exit_code = SCHEDULE_TEST_IS_FALSE};
    const enum schedule_verdict verdict = schedule_judge_mark(turn, result->backups);

    if (verdict == SCHEDULE_ACCEPTS) {
        take_info(turn, result);
    } else if (verdict == SCHEDULE_REFUSES) {
        fail(turn, SCHEDULE_FIND_MARK, &unmarked);
    }
}

void schedule_continue_look(
    const struct schedule_turn *turn, enum schedule_task task, const struct schedule_result *result)
{
    struct schedule_look *look = &turn->schedule->look;

    if (task == SCHEDULE_FIND_OWNER) {
        look->has_other_owner = backups_find_other_owner(result->output, &look->uids);
    } else if (
        (task == SCHEDULE_FIND_MARK || task == SCHEDULE_MAKE_MARK) &&
        schedule_take_mark(turn, task, result)) {
        ask_info(turn);
    } else if (result->failure[0] != '\0') {
        fail(turn, task, result);
    } else if (task == SCHEDULE_INFO) {
        judge_info(turn, result);
    } else if (task == SCHEDULE_FIND_DIRECTORY) {
        find_rights(turn);
    } else {
        schedule_find_mark(turn);
    }
}
