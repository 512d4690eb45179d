/*
 * What people are told of the backups: the times in `list`, and the findings.
 */
#include <string.h>

#include "backup/calendar.h"
#include "backup/schedule/state.h"
#include "backup/windows.h"
#include "base/name.h"
#include "base/number.h"
#include "base/time.h"
#include "base/when.h"

#define FULL_GRACE_MS                                                          \
    3600000 /* A new primary has this long to begin a full backup that is due. \
             */

static bool has_lost_info(const struct schedule *schedule)
{
    return backups_error_is_lost_info(schedule->look.failure) ||
           backups_error_is_lost_info(schedule->missing.failure) ||
           backups_error_is_lost_info(schedule->survey.failure);
}

/* --- On each node --- */

static void collect_owner(const struct backups_uids *uids, struct findings *found)
{
    if (uids->folder == BACKUPS_UID_UNKNOWN) {
        findings_add(found, FINDING_BACKUP_UID_UNKNOWN, finding_number(uids->own));
    } else {
        findings_add(
            found, FINDING_BACKUP_UID_DIFFERS, finding_number(uids->folder),
            finding_number(uids->own));
    }
}

static void collect_repository(
    const struct schedule *schedule, const struct schedule_facts *facts, struct findings *found)
{
    const struct schedule_look *look = &schedule->look;
    const struct conf_backup *conf = facts->conf;
    char reason[PG_TEXT_SIZE];

    if (schedule_hangs(schedule, facts)) {
        findings_add(found, FINDING_BACKUP_REPOSITORY_HANGS);
    } else if (look->failure[0] != '\0' && look->trouble == FINDING_BACKUP_REPOSITORY_FAILS) {
        backups_public_reason(look->failure, reason, sizeof reason);
        findings_add(found, FINDING_BACKUP_REPOSITORY_FAILS, reason, look->failure);
    } else if (look->failure[0] != '\0') {
        findings_add(
            found, look->trouble, conf->directory != NULL ? conf->directory : "repo1",
            conf->stanza);
    } else if (schedule_has_lost_stanza(schedule, facts)) {
        text_print(
            reason, sizeof reason,
            "it has no stanza %s; mount its volume, or if the volume is new, run `" CTL_NAME
            " backup enable repo%u`",
            conf->stanza, (unsigned)conf->other_repo);
        findings_add(found, FINDING_BACKUP_REPOSITORY_FAILS, reason, "");
    } else if (schedule_owner(schedule, facts) == BACKUPS_FOREIGN) {
        findings_add(found, FINDING_BACKUP_STANZA_FOREIGN, conf->stanza);
    }
    if (look->has_other_owner) {
        collect_owner(&look->uids, found);
    }
    if (look->warning[0] != '\0') {
        backups_public_reason(look->warning, reason, sizeof reason);
        findings_add(found, FINDING_BACKUP_OPTION_IGNORED, reason, look->warning);
    }
    if (facts->answer != NULL && !facts->answer->archives) {
        findings_add(found, FINDING_BACKUP_NEEDS_ARCHIVE_MODE);
    }
}

/* --- On the primary --- */

static void add_failure(enum schedule_task task, const char *failure, struct findings *found)
{
    char reason[PG_TEXT_SIZE];

    backups_public_reason(failure, reason, sizeof reason);
    findings_add(found, FINDING_BACKUP_FAILS, schedule_task_name(task), reason, failure);
}

static void collect_failure(
    const struct schedule *schedule, const struct schedule_facts *facts, struct findings *found)
{
    const struct schedule_chores *chores = &schedule->chores;

    if (schedule->missing.failure[0] != '\0') {
        add_failure(schedule->missing.failed, schedule->missing.failure, found);
    } else if (chores->failed_expiry.why[0] != '\0') {
        add_failure(SCHEDULE_EXPIRE, chores->failed_expiry.why, found);
    } else if (chores->failed_verify.why[0] != '\0') {
        add_failure(SCHEDULE_VERIFY, chores->failed_verify.why, found);
    } else if (chores->failed_annotate.why[0] != '\0') {
        add_failure(SCHEDULE_ANNOTATE, chores->failed_annotate.why, found);
    } else if (schedule->survey.failure[0] != '\0') {
        add_failure(SCHEDULE_LISTING, schedule->survey.failure, found);
    }
    if (has_lost_info(schedule)) {
        findings_add(found, FINDING_BACKUP_STANZA_BROKEN, facts->conf->stanza);
    }
}

static void collect_unreadable(const struct schedule *schedule, struct findings *found)
{
    const struct schedule_manifests *manifests = &schedule->survey.manifests;
    char reason[PG_TEXT_SIZE];

    if (manifests->unreadable[0] != '\0') {
        backups_public_reason(manifests->failure, reason, sizeof reason);
        findings_add(
            found, FINDING_BACKUP_UNREADABLE, manifests->unreadable, reason, manifests->failure);
    }
}

/* A cluster that a restore has made takes the stanza over on purpose. */
static void collect_other_cluster(
    const struct schedule *schedule, const struct schedule_facts *facts, struct findings *found)
{
    const struct backups_item *foreign =
        backups_newest_foreign(&schedule->look.found, facts->cluster);
    const struct backups_item *own = backups_oldest_own(&schedule->look.found, facts->cluster);

    if (foreign == NULL || facts->answer == NULL ||
        schedule_owner(schedule, facts) != BACKUPS_OURS) {
        return;
    }
    if (own == NULL ? backups_may_expire(facts->answer->history, facts->now_wall_ms)
                    : own < foreign) {
        findings_add(found, FINDING_BACKUP_STANZA_SHARED, foreign->label, facts->conf->stanza);
    }
}

/* In a pause a restore archives the history of the cluster's next timeline. */
static void collect_other_timeline(
    const struct schedule *schedule, const struct schedule_facts *facts, struct findings *found)
{
    const struct schedule_survey *survey = &schedule->survey;
    const uint32_t timeline = survey->has_twin ? facts->timeline : survey->foreign_timeline;
    char files[BACKUPS_SEGMENT_SIZE];

    if (timeline != 0 && !facts->is_paused) {
        text_print(
            files, sizeof files, "%08X%s", (unsigned)timeline, survey->has_twin ? "0*" : "*");
        findings_add(
            found, FINDING_BACKUP_TIMELINE_FOREIGN, finding_number(timeline), files,
            facts->conf->stanza, schedule->look.found.archive_id);
    }
}

static const char *kind_of_file(const char *word)
{
    if (strchr(word, '-') != NULL) {
        return "backup";
    }
    return strlen(word) == BACKUPS_TIMELINE_DIGITS ? "history file" : "segment";
}

static void collect_damage(
    const struct schedule *schedule, const struct schedule_facts *facts, struct findings *found)
{
    const struct schedule_survey *survey = &schedule->survey;
    const char *words = survey->damage.note.words;
    char word[BACKUPS_LABEL_SIZE];

    if (backups_note_has(&survey->damage.note, survey->damaged)) {
        words = survey->damaged;
    }
    if (backups_note_next(&words, word, sizeof word) &&
        (schedule_find_need(schedule) != BACKUPS_NEED_NONE ||
         facts->now_ms < survey->warns_until_ms)) {
        findings_add(found, FINDING_BACKUP_DAMAGED, kind_of_file(word), word);
    } else if (
        (survey->damage.has_ended && survey->suspected.words[0] == '\0') ||
        (survey->lacks_archived && facts->gap[0] == '\0')) {
        findings_add(found, FINDING_BACKUP_WINDOW_ENDED);
    }
    if (survey->newest.has_bad_pages) {
        findings_add(
            found, FINDING_BACKUP_PAGES_DAMAGED,
            survey->manifests.detail.bad_file[0] != '\0' ? survey->manifests.detail.bad_file
                                                         : "a file",
            survey->newest.node[0] != '\0' ? survey->newest.node : "the node that made it");
    }
}

/* The note lasts until the backups reach far enough again. */
static void collect_room(
    const struct schedule *schedule, const struct schedule_facts *facts, struct findings *found)
{
    const struct backups_program *program = &schedule->survey.program;
    const struct backups_item *oldest = backups_oldest(&schedule->look.found);
    const uint64_t days = (uint64_t)facts->conf->keep_days;

    if (backups_find_room(&schedule->look.found, program) != BACKUPS_ROOM_ENOUGH) {
        findings_add(
            found, FINDING_BACKUP_ROOM_SHORT, finding_bytes(program->free_bytes),
            finding_bytes(program->total_bytes));
    }
    if (oldest != NULL && oldest->stop_wall_ms <= schedule->chores.yielded_wall_ms &&
        time_since(facts->now_wall_ms, backups_first_wall_ms(oldest)) < days * BACKUPS_DAY_MS) {
        findings_add(found, FINDING_BACKUP_REACH_SHORT, finding_number(days));
    }
}

static bool misses_full_backup(const struct schedule *schedule, const struct schedule_facts *facts)
{
    return schedule->running.task != SCHEDULE_BACKUP &&
           time_has_lasted(schedule->node.primary_ms, FULL_GRACE_MS, facts->now_ms) &&
           backups_full_is_overdue(&schedule->look.found, facts->conf, facts->now_wall_ms);
}

static void collect_delays(
    const struct schedule *schedule, const struct schedule_facts *facts,
    const struct pg_backups *shown, struct findings *found)
{
    const struct backups *backups = &schedule->look.found;
    char time[WHEN_SIZE];

    if (facts->answer != NULL && facts->answer->archives && facts->answer->archiver_lags) {
        findings_add(found, FINDING_ARCHIVE_OVERDUE);
    }
    if (shown->last_wall_ms == 0 && shown->looked_wall_ms != 0) {
        findings_add(found, FINDING_NO_BACKUP_YET);
    } else if (backups_are_overdue(backups, facts->conf, facts->now_wall_ms)) {
        when_print(shown->last_wall_ms, 'T', time);
        findings_add(found, FINDING_BACKUP_OVERDUE, time);
    } else if (misses_full_backup(schedule, facts)) {
        when_print(backups_newest_full(backups)->stop_wall_ms, 'T', time);
        findings_add(found, FINDING_BACKUP_FULL_OVERDUE, time);
    }
}

/* --- The whole report --- */

/* The last survey may be older than the last look, because none runs during a backup by hand. */
static struct pg_windows find_windows(const struct schedule *schedule, uint64_t oldest_wall_ms)
{
    const uint64_t tablespace_wall_ms = schedule_tablespace_wall_ms(schedule);
    const struct schedule_manifests *manifests = &schedule->survey.manifests;
    struct pg_windows windows = schedule->survey.windows;

    if (has_lost_info(schedule)) {
        return (struct pg_windows){.are_known = windows.are_known};
    }
    if (!manifests->has_judged || (windows.is_open && windows.count > 0 &&
                                   windows.items[windows.count - 1].to_wall_ms < oldest_wall_ms)) {
        return (struct pg_windows){.are_known = false};
    }
    backups_cut_windows(&windows, 0, u64_max(oldest_wall_ms, manifests->from_wall_ms));
    if (tablespace_wall_ms != 0) {
        backups_cut_windows(&windows, tablespace_wall_ms, UINT64_MAX);
    }
    return windows;
}

static struct pg_backups find_shown(
    const struct schedule *schedule, const struct schedule_facts *facts)
{
    const struct backups *backups = &schedule->look.found;
    const struct backups_item *oldest = backups_oldest(backups);
    struct pg_backups shown = {
        .looked_wall_ms = schedule->look.seen_wall_ms,
        .verified_wall_ms = backups->verified.wall_ms,
        .is_damaged = schedule->survey.damage.note.words[0] != '\0',
        .is_running = schedule->running.task == SCHEDULE_BACKUP || backups->is_locked,
    };

    /* A gap that the daemon knows of is no damage. A backup ends it before the next survey. */
    if ((facts->gap[0] != '\0' || schedule->survey.has_met_gap) &&
        backups->damage.words[0] == '\0' && backups->verified.words[0] == '\0') {
        shown.is_damaged = false;
    }
    if (schedule->node.primary_ms != 0) {
        shown.verified_wall_ms = schedule->survey.verified_wall_ms;
    }
    if (oldest != NULL && schedule_owner(schedule, facts) == BACKUPS_OURS) {
        shown.oldest_wall_ms = backups_first_wall_ms(oldest);
        shown.last_wall_ms = backups_newest(backups)->stop_wall_ms;
        shown.windows = find_windows(schedule, shown.oldest_wall_ms);
    }
    return shown;
}

void schedule_report(
    const struct schedule *schedule, const struct schedule_facts *facts, struct pg_backups *shown,
    struct findings *found)
{
    const bool is_on = facts->conf->stanza != NULL;

    *shown = find_shown(schedule, facts);
    if (is_on) {
        collect_repository(schedule, facts, found);
    }
    if (!facts->is_primary) {
        return;
    }
    if (is_on) {
        collect_failure(schedule, facts, found);
    }
    if (is_on && facts->conf->only_archives) {
        findings_add(
            found, FINDING_BACKUP_OTHER_REPOSITORY, finding_number(facts->conf->other_repo));
    } else if (is_on && !schedule_has_lost_stanza(schedule, facts)) {
        collect_unreadable(schedule, found);
        collect_other_cluster(schedule, facts, found);
        collect_other_timeline(schedule, facts, found);
        collect_damage(schedule, facts, found);
        collect_room(schedule, facts, found);
        collect_delays(schedule, facts, shown, found);
    }
    if (facts->answer != NULL && !is_on && !facts->answer->archives) {
        findings_add(found, FINDING_NO_BACKUP);
    }
    if (facts->answer != NULL && facts->answer->archiver_discards) {
        findings_add(found, FINDING_ARCHIVE_DISCARDS);
    }
}
