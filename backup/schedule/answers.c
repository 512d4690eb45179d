/*
 * The daemon's source for plans. It cannot wait for an answer, so it notes the first question, runs
 * a task for it, and works the windows out again, until they raise no further question.
 */
#include <string.h>

#include "backup/plan.h"
#include "backup/schedule/state.h"
#include "backup/windows.h"
#include "pgctl/format/history.h"
#include "pgctl/format/wal.h"

/* A commit stays where it is. A history may be replaced, and a failure is tried again. */
void schedule_renew_answers(struct schedule_answers *answers)
{
    const uint32_t count = answers->commit_count == SURVEY_ANSWERS_MAX ? 0 : answers->commit_count;

    answers->history_count = 0;
    answers->commit_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (!answers->commits[i].has_failed) {
            answers->commits[answers->commit_count++] = answers->commits[i];
        }
    }
}

/* --- Histories --- */

static const char *read_archived(struct schedule *schedule, uint32_t timeline)
{
    struct schedule_answers *answers = &schedule->survey.answers;

    for (uint32_t i = 0; i < answers->history_count; i++) {
        if (answers->histories[i].timeline == timeline) {
            return answers->histories[i].text;
        }
    }
    if (answers->next == SCHEDULE_NOTHING && answers->history_count < SURVEY_ANSWERS_MAX &&
        backups_archive_has_history(&schedule->archive, timeline)) {
        answers->next = SCHEDULE_HISTORY;
        answers->question = (struct pg_position){.timeline = timeline};
    }
    return NULL;
}

/* The primary's own history only serves to refuse that of another server. */
static const char *read_history(void *owner, uint32_t timeline)
{
    const struct schedule_turn *turn = owner;
    const char *own = turn->facts->answer->history;
    const char *archived = read_archived(turn->schedule, timeline);

    if (archived != NULL && timeline == turn->facts->timeline && own[0] != '\0' &&
        !history_is_same(archived, own)) {
        return NULL;
    }
    return archived;
}

void schedule_take_history(struct schedule_answers *answers, const struct schedule_result *result)
{
    answers->histories[answers->history_count++] = (struct schedule_history){
        .timeline = answers->question.timeline,
        .text = result->failure[0] == '\0' ? backups_skip_warnings(result->output) : NULL,
    };
}

/* --- Commits --- */

/* A commit from before the backup would not make its window longer. */
static void list_segments(
    struct schedule_answers *answers, const struct backups_plan *plan, uint32_t segment_bytes)
{
    const struct wal_shape shape = {.segment_bytes = segment_bytes};
    const uint64_t first_lsn = backups_segment_lsn(plan->backup->start_segment, segment_bytes);

    answers->segment_count = 0;
    answers->segment_at = 0;
    for (uint64_t end_lsn = plan->reach.end.lsn;
         end_lsn > first_lsn && answers->segment_count < SURVEY_SEGMENTS_MAX;
         end_lsn -= segment_bytes) {
        wal_segment_print(
            wal_history_timeline(plan->history, end_lsn - 1, plan->timeline), end_lsn - 1, shape,
            answers->segments[answers->segment_count++]);
    }
}

static uint64_t find_commit_us(void *owner, const struct backups_plan *plan)
{
    const struct schedule_turn *turn = owner;
    struct schedule_answers *answers = &turn->schedule->survey.answers;
    const struct pg_position end = plan->reach.end;

    for (uint32_t i = 0; i < answers->commit_count; i++) {
        const struct schedule_commit *commit = &answers->commits[i];

        if (commit->end.timeline == end.timeline && commit->end.lsn == end.lsn) {
            return commit->wall_ms * 1000;
        }
    }
    if (answers->next != SCHEDULE_NOTHING || answers->commit_count == SURVEY_ANSWERS_MAX) {
        return 0;
    }
    list_segments(answers, plan, turn->schedule->archive.segment_bytes);
    if (answers->segment_count > 0) {
        answers->next = SCHEDULE_COMMIT;
        answers->question = end;
    }
    return 0;
}

static void search_next_segment(const struct schedule_turn *turn)
{
    struct schedule_answers *answers = &turn->schedule->survey.answers;

    memcpy(turn->update->segment, answers->segments[answers->segment_at++], BACKUPS_SEGMENT_SIZE);
    schedule_begin(turn, SCHEDULE_COMMIT);
}

bool schedule_take_commit(const struct schedule_turn *turn, const struct schedule_result *result)
{
    struct schedule_answers *answers = &turn->schedule->survey.answers;
    const bool has_failed = result->failure[0] != '\0' || result->exit_code != 0;

    if (!has_failed && result->commit_wall_ms == 0 &&
        answers->segment_at < answers->segment_count) {
        search_next_segment(turn);
        return false;
    }
    answers->commits[answers->commit_count++] = (struct schedule_commit){
        .end = answers->question,
        .wall_ms = result->commit_wall_ms,
        .has_failed = has_failed,
    };
    return true;
}

/* --- The conclusion --- */

static void ask(const struct schedule_turn *turn)
{
    const struct schedule_answers *answers = &turn->schedule->survey.answers;

    if (answers->next == SCHEDULE_COMMIT) {
        search_next_segment(turn);
        return;
    }
    backups_call_history(
        &turn->update->call, turn->facts->conf, &turn->schedule->look.found,
        answers->question.timeline);
    schedule_begin(turn, SCHEDULE_HISTORY);
}

bool schedule_conclude(const struct schedule_turn *turn)
{
    struct schedule_turn owner = *turn;
    struct schedule *schedule = turn->schedule;
    struct schedule_survey *survey = &schedule->survey;
    const struct backups *found = &schedule->look.found;
    const struct backups_primary primary = {
        .history = turn->facts->answer->history,
        .unarchived = survey->unarchived,
        .edge = survey->program.expires ? schedule_plan_expiry(schedule, turn->facts).edge : NULL,
    };
    const struct backups_source source = {
        .backups = found,
        .archive = &schedule->archive,
        .system_id = found->system_id,
        .major = found->major,
        .cluster = turn->facts->cluster,
        .present = turn->facts->timeline,
        .read_history = read_history,
        .find_commit_us = find_commit_us,
        .owner = &owner,
    };
    struct backups_damage damage;
    struct pg_windows windows;
    const char *archived;
    bool lacks_archived;

    survey->answers.next = SCHEDULE_NOTHING;
    archived = read_archived(schedule, source.present);
    if (survey->answers.next != SCHEDULE_NOTHING) { /* Each plan begins with this history. */
        ask(turn);
        return false;
    }
    backups_find_damage(&source, &primary, found->items, &damage);
    lacks_archived = damage.growing_lsn != 0 && primary.unarchived.timeline == source.present &&
                     primary.unarchived.lsn > damage.growing_lsn;
    if (lacks_archived) {
        damage.growing_lsn = 0; /* So the last window ends. */
    }
    windows = backups_find_windows(&source, &damage);
    if (survey->answers.next != SCHEDULE_NOTHING) {
        ask(turn);
        return false;
    }
    survey->damage = damage;
    survey->damage.awaits_wal |= archived == NULL && survey->newest.timeline < source.present;
    survey->windows = windows;
    survey->lacks_archived = lacks_archived;
    survey->foreign_timeline = backups_find_foreign_timeline(&source, &primary, archived);
    return true;
}
