/*
 * After `info` a primary asks for pgBackRest's options, for the manifests of two backups, and
 * for the listing of the archive. From these it concludes what is lost, and which times restore.
 */
#include <string.h>

#include "backup/schedule/state.h"
#include "base/number.h"
#include "base/time.h"
#include "pgctl/format/history.h"

#define TWIN_MS 10000 /* By then the facts show that PostgreSQL has archived a segment. */

bool schedule_is_unsure(const struct schedule *schedule)
{
    const struct schedule_survey *survey = &schedule->survey;

    return survey->has_failed || survey->lacks_archived || survey->damage.awaits_wal ||
           survey->may_have_twin || survey->suspected.words[0] != '\0' ||
           survey->manifests.unreadable[0] != '\0' ||
           (survey->windows.are_known && !survey->manifests.has_judged);
}

enum backups_need schedule_find_need(const struct schedule *schedule)
{
    const struct schedule_survey *survey = &schedule->survey;

    if (survey->damage.note.words[0] == '\0' || survey->suspected.words[0] != '\0') {
        return BACKUPS_NEED_NONE;
    }
    return backups_find_need(&schedule->look.found);
}

void schedule_fail_survey(const struct schedule_turn *turn, const char *why)
{
    struct schedule_survey *survey = &turn->schedule->survey;

    if (survey->has_failed) {
        return;
    }
    if (!text_equal(why, survey->failure)) {
        schedule_say(
            turn, SCHEDULE_LOG_WARNING, "pgBackRest's check of the archive failed: %s", why);
    }
    text_copy_short(survey->failure, sizeof survey->failure, why);
    survey->has_failed = true;
}

/* --- The end --- */

static void confirm_damage(const struct schedule_turn *turn, const char *word)
{
    struct schedule_survey *survey = &turn->schedule->survey;
    struct backups_note *noted = &turn->schedule->look.found.damage;
    const uint64_t wall_ms = u64_max(turn->facts->now_wall_ms, noted->wall_ms + 1);

    *noted = survey->damage.note;
    noted->wall_ms = wall_ms;
    turn->schedule->look.has_new_notes = true;
    text_copy_cut(survey->damaged, sizeof survey->damaged, word);
    survey->warns_until_ms = turn->facts->now_ms + turn->facts->notice_ms;
}

/* An expiry by hand between `info` and the listing looks like damage, but only once. */
static void note_damage(const struct schedule_turn *turn)
{
    struct schedule_survey *survey = &turn->schedule->survey;
    const struct backups *found = &turn->schedule->look.found;
    const struct backups_note suspected = survey->suspected;
    const char *words = survey->damage.note.words;
    char word[BACKUPS_LABEL_SIZE];

    survey->suspected.words[0] = '\0';
    survey->has_met_gap = turn->facts->gap[0] != '\0';
    if (schedule_expects_gap(turn->schedule, turn->facts)) {
        return;
    }
    while (backups_note_next(&words, word, sizeof word)) {
        if (backups_note_has(&found->damage, word)) {
            continue;
        }
        if (backups_note_has(&suspected, word) || backups_note_has(&found->verified, word)) {
            confirm_damage(turn, word);
            return;
        }
        backups_note_add(&survey->suspected, word);
    }
}

static void end_survey(const struct schedule_turn *turn)
{
    struct schedule_survey *survey = &turn->schedule->survey;
    struct schedule_look *look = &turn->schedule->look;

    if (!survey->has_failed) {
        survey->failure[0] = '\0';
    }
    note_damage(turn);
    if (survey->suspected.words[0] != '\0') {
        look->poor_count = 0; /* So the second look follows after the shortest pause. */
    }
    /* `backup verify` waits for this time, so that a restore after it finds the result. */
    if (survey->windows.are_known && !look->has_new_notes) {
        survey->verified_wall_ms = look->found.verified.wall_ms;
    }
    schedule_end_look(turn);
}

static void end_without_windows(const struct schedule_turn *turn)
{
    struct schedule_survey *survey = &turn->schedule->survey;

    survey->windows = (struct pg_windows){.are_known = false};
    survey->damage = (struct backups_damage){.has_ended = false};
    survey->lacks_archived = false;
    survey->foreign_timeline = 0;
    survey->manifests.unreadable[0] = '\0';
    end_survey(turn);
}

static void conclude(const struct schedule_turn *turn)
{
    if (schedule_conclude(turn)) {
        end_survey(turn);
    }
}

/* --- The listing --- */

static void begin_listing(const struct schedule_turn *turn)
{
    struct schedule *schedule = turn->schedule;
    const struct backups *found = &schedule->look.found;

    schedule->survey.newest = *backups_newest(found);
    schedule->survey.listing =
        (struct backups_listing){.backups = found, .archive = &schedule->archive};
    backups_archive_init(&schedule->archive, found->segment_bytes);
    backups_call_listing(&turn->update->call, turn->facts->conf, found, NULL);
    schedule_begin(turn, SCHEDULE_LISTING);
}

/* NULL: the archive lacks the segment with this position. */
static struct backups_run *find_run(struct backups_archive *archive, struct pg_position at)
{
    for (uint32_t i = 0; i < archive->run_count; i++) {
        struct backups_run *run = &archive->runs[i];

        if (run->timeline == at.timeline && run->begin_lsn <= at.lsn && at.lsn < run->end_lsn) {
            return run;
        }
    }
    return NULL;
}

/* Our history file replaces that of a foreign timeline with our number, and its segments stay. The
 * archive then has our first segment, although PostgreSQL has not archived it. */
static void watch_for_twin(const struct schedule_turn *turn)
{
    const struct schedule_facts *facts = turn->facts;
    struct schedule_survey *survey = &turn->schedule->survey;
    const struct pg_position begin = {facts->timeline, history_begin(facts->answer->history)};
    const struct pg_position oldest = survey->unarchived;
    struct backups_run *first = find_run(&turn->schedule->archive, begin);

    survey->may_have_twin = first != NULL && oldest.timeline != 0 && oldest.lsn <= begin.lsn;
    time_watch(
        &survey->twin_ms, survey->may_have_twin && oldest.timeline == begin.timeline,
        facts->now_ms);
    survey->has_twin = time_has_lasted(survey->twin_ms, TWIN_MS, facts->now_ms);
    if (first != NULL && survey->has_twin) {
        first->end_lsn = first->begin_lsn;
    }
}

static void take_listing(const struct schedule_turn *turn)
{
    const char *why = backups_listing_why_unusable(&turn->schedule->survey.listing);

    if (why != NULL) {
        schedule_fail_survey(turn, why);
        end_without_windows(turn);
        return;
    }
    watch_for_twin(turn);
    conclude(turn);
}

/* --- The program --- */

static void ask_program(const struct schedule_turn *turn)
{
    struct schedule_survey *survey = &turn->schedule->survey;
    const struct backups_item *newest = backups_newest(&turn->schedule->look.found);

    if (backups_inquiry_ask(&survey->inquiry, turn->facts->conf, &turn->update->call)) {
        schedule_begin(turn, SCHEDULE_PROGRAM);
        return;
    }
    survey->program = survey->inquiry.program;
    if (newest == NULL) {
        end_without_windows(turn);
    } else if (schedule_read_manifests(turn)) {
        begin_listing(turn);
    }
}

static void take_program(const struct schedule_turn *turn, const struct schedule_result *result)
{
    struct backups_inquiry *inquiry = &turn->schedule->survey.inquiry;
    const bool has_failed = result->failure[0] != '\0';

    if (has_failed && (inquiry->question == BACKUPS_ASK_VERSION || result->has_timed_out)) {
        schedule_fail_survey(turn, result->failure);
    }
    backups_inquiry_answer(inquiry, has_failed ? NULL : result->output);
    ask_program(turn);
}

void schedule_begin_survey(const struct schedule_turn *turn)
{
    struct schedule_survey *survey = &turn->schedule->survey;

    survey->has_failed = false;
    survey->unarchived = turn->facts->unarchived;
    survey->inquiry = (struct backups_inquiry){.question = BACKUPS_ASK_VERSION};
    schedule_renew_answers(&survey->answers);
    ask_program(turn);
}

void schedule_continue_survey(
    const struct schedule_turn *turn, enum schedule_task task, const struct schedule_result *result)
{
    if (turn->facts->answer == NULL) {
        turn->schedule->look.is_current = false; /* The timeline has changed. */
        return;
    }
    if (task == SCHEDULE_PROGRAM) {
        take_program(turn, result);
        return;
    }
    if (task == SCHEDULE_MANIFEST) {
        if (schedule_take_manifest(turn, result)) {
            begin_listing(turn);
        }
        return;
    }
    if (result->failure[0] != '\0') {
        schedule_fail_survey(turn, result->failure);
    }
    if (task == SCHEDULE_LISTING) {
        take_listing(turn);
    } else if (task == SCHEDULE_HISTORY) {
        schedule_take_history(&turn->schedule->survey.answers, result);
        conclude(turn);
    } else if (schedule_take_commit(turn, result)) {
        conclude(turn);
    }
}
