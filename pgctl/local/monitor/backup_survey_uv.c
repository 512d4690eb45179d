#include "pgctl/local/monitor/backup_survey_uv.h"

#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest/info_yaml.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/time.h"
#include "base/when.h"
#include "conf/backup.h"
#include "pgctl/format/history.h"
#include "pgctl/format/wal.h"

#define COMMIT_SEGMENTS 64 /* A window ends at its backup if so many segments have no commit. */
#define NOTICE_MS       15000
#define TWIN_MS         10000 /* By then the facts show that PostgreSQL has archived a segment. */
#define SHORT_PERCENT   5

/* A commit stays where it is. A history may be replaced, and a failure is tried again. */
static void drop_answers(struct survey *survey, bool drops_all)
{
    const uint32_t count = survey->answer_count;

    survey->answer_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct survey_answer answer = survey->answers[i];

        if (drops_all || answer.question.lsn == 0 || answer.text[0] == '\0') {
            free(answer.text);
        } else {
            survey->answers[survey->answer_count++] = answer;
        }
    }
}

void survey_reset(struct survey *survey)
{
    drop_answers(survey, true);
    free(survey->archive);
    memset(survey, 0, sizeof *survey);
}

void survey_begin(struct survey *survey, const struct local *local, struct backups *found)
{
    drop_answers(survey, survey->answer_count == SURVEY_ANSWERS_MAX);
    free(survey->archive);
    survey->archive = calloc(1, sizeof *survey->archive);
    ASSERT(survey->archive != NULL);
    survey->step = SURVEY_PROGRAM;
    survey->has_failed = false;
    survey->listing_bytes = 0;
    survey->unarchived = local->facts.unarchived;
    survey->found = found;
    found->segment_bytes = local->control.segment_bytes;
}

/* archive-get ends with 1 for a segment that is not there. */
static void add_commit_search(
    const struct survey *survey, const struct local *local, struct text *out)
{
    text_add(out, "d=$(mktemp -d) || exit; trap 'rm -r \"$d\"' EXIT; trap 'exit 1' TERM; ");
    text_addf(out, "search() { for s in%s; do ", survey->segments);
    backup_add_command(out, &local->dynamic.backup, local->files.data_dir);
    text_add(
        out, BACKUP_QUIET
        " --repo=1 --no-archive-async archive-get $s \"$d/$s\" || { test $? = 1 && break; exit 1; "
        "};"
        " TZ=UTC nice \"$1\" --rmgr=Transaction \"$d/$s\" 2>/dev/null | grep 'desc: COMMIT' |"
        " tail -n 1 | grep -o '[0-9-]\\{10\\} [0-9:]\\{8\\}' && exit; rm \"$d/$s\"; done;"
        " echo none; }; search");
}

void survey_add_command(const struct survey *survey, const struct local *local, struct text *out)
{
    const struct conf_backup *conf = &local->dynamic.backup;

    switch (survey->step) {
    case SURVEY_PROGRAM:
        backups_add_program(out, conf);
        break;
    case SURVEY_DETAIL:
        backup_add_command(out, conf, NULL);
        backup_add_option(out, "set", survey->asked_label);
        text_add(out, BACKUP_INFO);
        break;
    case SURVEY_LISTING:
        text_add(out, "exec nice ");
        backups_add_listing(out, conf, survey->found);
        break;
    case SURVEY_HISTORY:
        backups_add_history(out, conf, survey->found, survey->question.timeline);
        break;
    case SURVEY_COMMIT:
        add_commit_search(survey, local, out);
        break;
    }
}

void survey_read_listing(struct survey *survey, const char *bytes, size_t count)
{
    survey->listing_bytes += count;
    backups_archive_read(survey->archive, survey->found, bytes, count);
}

/* NULL if this becomes the next question. "" if it has to wait for its turn. */
static const char *ask(struct survey *survey, struct pg_position question)
{
    for (uint32_t i = 0; i < survey->answer_count; i++) {
        const struct survey_answer *answer = &survey->answers[i];

        if (answer->question.timeline == question.timeline &&
            answer->question.lsn == question.lsn) {
            return answer->text;
        }
    }
    if (survey->question.timeline != 0 || survey->answer_count == SURVEY_ANSWERS_MAX) {
        return "";
    }
    survey->question = question;
    return NULL;
}

static const char *read_history(void *owner, uint32_t timeline)
{
    struct survey *survey = owner;
    const char *text = backups_archive_has_history(survey->archive, timeline)
                           ? ask(survey, (struct pg_position){.timeline = timeline})
                           : NULL;

    return text == NULL ? "" : text;
}

static uint64_t find_commit(void *owner, struct pg_position end, const char *history)
{
    struct survey *survey = owner;
    const struct wal_shape shape = {.segment_bytes = survey->found->segment_bytes};
    const char *answer = ask(survey, end);
    char word[WHEN_SIZE];
    struct text segments;
    struct when when;
    uint64_t wall_ms = 0;

    if (answer != NULL) {
        text_print(word, sizeof word, "%.*s UTC", (int)strcspn(answer, "\n"), answer);
        return when_parse(word, &when) && when.has_date && when_to_wall_ms(&when, &wall_ms)
                   ? wall_ms
                   : 0;
    }
    text_init(&segments, survey->segments, sizeof survey->segments);
    for (int i = 0; i < COMMIT_SEGMENTS && end.lsn > 0; i++, end.lsn -= shape.segment_bytes) {
        wal_segment_print(
            wal_history_timeline(history, end.lsn - 1, end.timeline), end.lsn - 1, shape, word);
        if (backups_note_has(&survey->found->verified, word)) {
            break;
        }
        text_addf(&segments, " %s", word);
    }
    return 0;
}

static void fail(struct survey *survey, const char *why)
{
    if (why[0] == '\0' || survey->has_failed) {
        return;
    }
    if (!text_equal(why, survey->failure)) {
        log_warning("pgBackRest's check of the archive has failed: %s", why);
    }
    text_copy_short(survey->failure, sizeof survey->failure, why);
    survey->has_failed = true;
}

static void take_detail(struct survey *survey, const char *output)
{
    struct backups one;
    struct err err;

    survey->detail = (struct backups_detail){.bad_file = ""};
    if (backups_parse(output, strlen(output), &one, &err) != STATUS_OK) {
        fail(survey, err.text);
        return;
    }
    survey->detail = one.detail;
    memcpy(survey->detail_label, survey->asked_label, sizeof survey->detail_label);
    backups_free(&one);
}

/* Our history file replaces that of a foreign timeline with our number, and its segments stay. The
 * archive then has our first segment, although PostgreSQL has not archived it. */
static void watch_for_twin(struct survey *survey, uint32_t timeline, const char *history)
{
    const uint64_t lsn = history_begin(history);
    const struct pg_position oldest = survey->unarchived;
    struct backups_run *first = NULL;

    for (uint32_t i = 0; i < survey->archive->run_count; i++) {
        struct backups_run *run = &survey->archive->runs[i];

        first =
            run->timeline == timeline && run->begin_lsn <= lsn && lsn < run->end_lsn ? run : first;
    }
    survey->may_have_twin = first != NULL && oldest.timeline != 0 && oldest.lsn <= lsn;
    time_watch(
        &survey->twin_ms, survey->may_have_twin && oldest.timeline == timeline, clock_boot_ms());
    survey->has_twin =
        survey->twin_ms != 0 && time_since(clock_boot_ms(), survey->twin_ms) >= TWIN_MS;
    if (first != NULL && survey->has_twin) {
        first->end_lsn = first->begin_lsn;
    }
}

/* The windows are worked out again with each answer, until they raise no further question. */
static bool find_windows(struct survey *survey, uint32_t timeline, const char *history)
{
    const struct backups_sources sources = {
        .backups = survey->found,
        .archive = survey->archive,
        .timeline = timeline,
        .history = history,
        .unarchived = survey->unarchived,
        .read_history = read_history,
        .find_commit = find_commit,
        .owner = survey,
    };
    struct backups_windows windows;

    survey->question.timeline = 0;
    backups_find_windows(&sources, &windows);
    if (survey->question.timeline != 0) {
        survey->step = survey->question.lsn == 0 ? SURVEY_HISTORY : SURVEY_COMMIT;
        return true;
    }
    survey->windows = windows;
    return false;
}

static bool take_output(
    struct survey *survey, uint32_t timeline, const char *history, const char *output)
{
    const struct backups_item *newest = backups_newest(survey->found);
    const char *why = backups_archive_why_unusable(survey->archive);

    if (survey->step == SURVEY_PROGRAM) {
        survey->program = backups_read_program(output);
    } else if (survey->step == SURVEY_DETAIL) {
        take_detail(survey, output);
    } else if (survey->step != SURVEY_LISTING) {
        char *text = strdup(output);

        ASSERT(text != NULL);
        survey->answers[survey->answer_count++] = (struct survey_answer){survey->question, text};
    }
    if (newest == NULL || (survey->step == SURVEY_LISTING && why != NULL)) {
        fail(survey, newest == NULL ? "" : why);
        survey->windows = (struct backups_windows){.shown.are_known = false};
        return false;
    }
    if (survey->step == SURVEY_LISTING) {
        watch_for_twin(survey, timeline, history);
    }
    if (survey->step >= SURVEY_LISTING) {
        return find_windows(survey, timeline, history);
    }
    memcpy(survey->asked_label, newest->label, sizeof survey->asked_label);
    /* An old pgBackRest tells no details in JSON. */
    survey->step = survey->step == SURVEY_PROGRAM && survey->program.annotates &&
                           !text_equal(newest->label, survey->detail_label)
                       ? SURVEY_DETAIL
                       : SURVEY_LISTING;
    if (survey->step == SURVEY_LISTING) {
        survey->newest = *newest;
    }
    return true;
}

bool survey_end_step(
    struct survey *survey, const struct local *local, const char *history, const char *output,
    const char *failure)
{
    fail(survey, failure);
    if (take_output(
            survey, local->facts.position.timeline, history, failure[0] == '\0' ? output : "")) {
        return true;
    }
    if (!survey->has_failed) {
        survey->failure[0] = '\0';
    }
    return false;
}

/* An expiry by hand between `info` and the listing looks like damage, but only once. */
bool survey_note_damage(struct survey *survey, const struct local *local)
{
    struct backups_note *noted = &survey->found->damage;
    const struct backups_note suspected = survey->suspected;
    const uint64_t wall_ms = u64_max(clock_wall_ms(), noted->wall_ms + 1);
    const char *words = survey->windows.damage.words;
    char word[BACKUPS_LABEL_SIZE];

    survey->suspected.words[0] = '\0';
    while (backups_note_next(&words, word, sizeof word)) {
        if (backups_note_has(noted, word)) {
            continue;
        }
        if (!backups_note_has(&suspected, word) &&
            !backups_note_has(&survey->found->verified, word)) {
            backups_note_add(&survey->suspected, word);
            continue;
        }
        *noted = survey->windows.damage;
        noted->wall_ms = wall_ms;
        memcpy(survey->damaged, word, sizeof word);
        if (local->conf->on_event != NULL) {
            survey->warns_until_ms =
                clock_boot_ms() + (uint64_t)local->conf->on_event_delay_ms + NOTICE_MS;
        }
        return true;
    }
    return false;
}

bool survey_is_unsure(const struct survey *survey)
{
    return survey->has_failed || survey->windows.awaits_wal || survey->may_have_twin ||
           survey->suspected.words[0] != '\0';
}

enum backups_need survey_find_need(const struct survey *survey)
{
    return survey->windows.damage.words[0] == '\0' || survey->suspected.words[0] != '\0'
               ? BACKUPS_NEED_NONE
               : backups_find_need(survey->found);
}

bool survey_has_room(const struct survey *survey)
{
    const struct backups_item *full =
        survey->program.total_bytes == 0 ? NULL : backups_newest_full(survey->found);

    return full == NULL || survey->program.free_bytes > full->stored_bytes + full->stored_bytes / 4;
}

bool survey_is_room_short(const struct survey *survey)
{
    return !survey_has_room(survey) ||
           survey->program.free_bytes < survey->program.total_bytes / 100 * SHORT_PERCENT;
}

void survey_collect(const struct survey *survey, const struct local *local, struct findings *found)
{
    const struct backups_item *newest = &survey->newest;
    const struct backups_windows *windows = &survey->windows;
    const uint32_t foreign =
        survey->has_twin ? local->facts.position.timeline : windows->foreign_timeline;
    const char *words = backups_note_has(&windows->damage, survey->damaged) ? survey->damaged
                                                                            : windows->damage.words;
    char word[WHEN_SIZE];

    if (backups_note_next(&words, word, sizeof word) &&
        (survey_find_need(survey) != BACKUPS_NEED_NONE ||
         clock_boot_ms() < survey->warns_until_ms)) {
        const char *file = strlen(word) == BACKUPS_TIMELINE_DIGITS ? "history file" : "segment";

        findings_add(
            found, FINDING_BACKUP_DAMAGED, strchr(word, '-') != NULL ? "backup" : file, word);
    } else if (windows->has_ended && survey->suspected.words[0] == '\0') {
        findings_add(found, FINDING_BACKUP_WINDOW_ENDED);
    }
    if (newest->has_bad_pages) {
        findings_add(
            found, FINDING_BACKUP_PAGES_DAMAGED,
            survey->detail.bad_file[0] != '\0' ? survey->detail.bad_file : "a file",
            newest->node[0] != '\0' ? newest->node : "the node that made it");
    }
    /* In a pause a restore archives the history of the cluster's next timeline. */
    if (foreign != 0 && !local->dynamic.pause) {
        text_print(word, sizeof word, "%08X%s", (unsigned)foreign, survey->has_twin ? "0*" : "*");
        findings_add(
            found, FINDING_BACKUP_TIMELINE_FOREIGN, finding_number(foreign), word,
            local->dynamic.backup.stanza, survey->found->archive_id);
    }
    if (survey_is_room_short(survey)) {
        findings_add(
            found, FINDING_BACKUP_ROOM_SHORT, finding_bytes(survey->program.free_bytes),
            finding_bytes(survey->program.total_bytes));
    }
}
