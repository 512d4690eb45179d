/*
 * Each node looks at the repository, and the primary does what the look shows to be missing: it
 * makes or upgrades the stanza, makes a backup, verifies, or lets backups expire. Then it looks
 * again. A primary's look ends with a survey (backup_survey_uv.h).
 *
 * Only child processes touch the repository. So one that hangs holds up nothing else in this
 * daemon. They run one at a time, but for the verification, which may take hours.
 */
#include "pgctl/local/monitor/backup_uv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest/info_yaml.h"
#include "backup/pgbackrest/verify.h"
#include "backup/retention.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "base/when.h"
#include "conf/backup.h"
#include "conf/backup_speed.h"
#include "conf/size_sys.h"
#include "pgctl/format/history.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/archive_uv.h"
#include "pgctl/local/monitor/backlog_uv.h"
#include "pgctl/local/monitor/backup_survey_uv.h"
#include "pgctl/local/monitor/file_copy_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"

#define ASK_MS        10000
#define LOOK_MS       600000  /* An object store bills each request. */
#define FRESH_MS      5000    /* A task begins only after a look that is at most this old. */
#define RETRY_MS      2000    /* This doubles with each try, ... */
#define RETRY_MAX_MS  3600000 /* ... because a backup may read all data before it fails. */
#define SETTLE_MS     60000 /* A new primary is busy, and the old one's pgBackRest may still write. */
#define HANG_MS       30000
#define COMMAND_MS    120000
#define STANDSTILL_MS 3600000 /* pgBackRest's own limits are half as long. */
#define WEEK_MS       UINT64_C(604800000)
#define LISTING_BYTES 1400000 /* So much, or about 10,000 segments, puts a look off once more. */

/* Exit codes of the shell before pgBackRest, which has none below 25 but 1. */
#define EXIT_NO_DIRECTORY 3
#define EXIT_NO_MARK      4
#define EXIT_READ_ONLY    5
#define EXIT_LOCKED       50 /* Of pgBackRest: somebody has just begun a backup by hand. */

enum task {
    TASK_NONE,
    TASK_LOOK,
    TASK_SURVEY,
    TASK_CREATE,
    TASK_UPGRADE,
    TASK_BACKUP,
    TASK_ANNOTATE,
    TASK_EXPIRE,
    TASK_VERIFY,
};

struct backup {
    enum task task; /* It runs, or its output is being read. */
    bool is_stale;  /* Its result means nothing any more. */
    struct run *run;
    uint64_t begun_ms;
    uint64_t heard_ms; /* When the program began, or last printed something. */
    char *output;
    size_t output_bytes;

    /* The repository. */
    uint32_t place;        /* A hash of the stanza and the directory. */
    uint32_t poor_looks;   /* In a row. They have failed, or shown that something will change. */
    struct backups found;  /* By the last look that has succeeded. */
    uint64_t looked_ms;    /* When the last one ended; 0: a look is wanted. */
    uint64_t seen_wall_ms; /* See struct pg_backups. */
    enum finding_code trouble;       /* Of the last look, ... */
    char look_failure[PG_TEXT_SIZE]; /* ... if this is not "". */
    uint32_t tries;                  /* Tasks since a look last showed that nothing is missing. */
    uint64_t tried_ms;
    enum task failed; /* The last one, if the text below is not "". */
    char task_failure[PG_TEXT_SIZE];
    char gap[WAL_SEGMENT_NAME_SIZE]; /* The gap of the backlog when the last backup began, ... */
    char gap_done[WAL_SEGMENT_NAME_SIZE]; /* ... and one that has succeeded. */

    /* What follows a backup. A failure here waits for the next backup, and holds up none. */
    struct survey survey;
    bool wants_look;              /* Something has changed since the last look began. */
    bool has_new_notes;           /* The repository lacks those of `found`. */
    struct backups_note verified; /* A result that the next look takes. */
    uint64_t surveyed_wall_ms;    /* Of the verification that the last survey has known. */
    struct run *verifier;
    struct backups_verify verify; /* Without a time in its note the result means nothing. */
    bool has_tried_verify;        /* Since the last backup. */
    bool has_verified;            /* One has ended since the expiry became due. */
    bool wants_expiry;
    bool expires_next; /* If the task that runs succeeds. */
    bool has_made_room;
    enum task chore; /* The last one that has failed, and why. */
    char chore_failure[PG_TEXT_SIZE];

    /* The server. */
    uint32_t cluster;
    char tablespaces[2048];   /* Their OIDs. */
    uint64_t covered_wall_ms; /* When the newest backup last had all of them. */
    bool archives;
    bool archive_lags;
    bool archive_discards;
    uint64_t off_wall_ms; /* When archive_mode was last off. Older backups lead nowhere. */
    uint64_t primary_ms;  /* Since when it is writable; 0: it is not. */
    uint64_t asked_ms;
    char *history;     /* NULL: there is no answer yet. */
    uint32_t timeline; /* Of the last question, and of `history`. */
    uint32_t label;    /* A hash of the name of the newest backup that it has seen. */
};
LOCAL_STATE(backup);

/* --- What the server says. --- */

#define QUERY                                                                               \
    "SELECT pg_catalog.current_setting('archive_mode') OPERATOR(pg_catalog.<>) 'off',"      \
    " coalesce(pg_catalog.pg_read_file('pg_wal/%08X.history', 0, 1000000, true), ''),"      \
    " coalesce(pg_catalog.max(pg_catalog.left(name, 40))"                                   \
    " FILTER (WHERE name OPERATOR(pg_catalog.~) '[.]backup[.]'), ''),"                      \
    " coalesce(pg_catalog.bool_or(name OPERATOR(pg_catalog.~) '[.]ready$' AND modification" \
    " OPERATOR(pg_catalog.<) (pg_catalog.now() OPERATOR(pg_catalog.-)"                      \
    " '15 minutes'::pg_catalog.interval)), false),"                                         \
    " coalesce(pg_catalog.pg_read_file('" BACKUPS_VERIFIED_FILE "', 0, 2000, true), ''),"   \
    " (SELECT coalesce(pg_catalog.string_agg(oid::pg_catalog.text, ' '), '')"               \
    " FROM pg_catalog.pg_tablespace WHERE spcname OPERATOR(pg_catalog.!~) '^pg_'),"         \
    " pg_catalog.current_setting('archive_command') OPERATOR(pg_catalog.~)"                 \
    " '^ *((/usr)?/bin/true|true|:|exit 0|cd [.]) *(#.*)?$'"                                \
    " FROM pg_catalog.pg_ls_archive_statusdir()"

static bool has_new_tablespace(const struct backup *backup)
{
    const char *known = backup->survey.detail.tablespaces;
    char oid[16];
    char word[20];

    for (const char *oids = backup->tablespaces; backups_note_next(&oids, oid, sizeof oid);) {
        text_print(word, sizeof word, " %s ", oid);
        if (known[0] != '\0' && strstr(known, word) == NULL) {
            return true;
        }
    }
    return false;
}

/* The new tablespace was made after this time. There must be a backup. */
static uint64_t tablespace_wall_ms(const struct backup *backup)
{
    const struct backups_item *newest = backups_newest(&backup->found);

    ASSERT(newest != NULL);
    return backup->covered_wall_ms != 0 ? backup->covered_wall_ms / 1000 * 1000 - 1000
                                        : newest->start_wall_ms;
}

static void take_primary_answer(struct backup *backup, const char *verified, const char *oids)
{
    const uint64_t before_wall_ms = backup->verified.wall_ms;
    char *value = NULL;

    if (strtoul(verified, &value, 16) == backup->place) {
        backups_note_read(&backup->verified, value);
    }
    backup->wants_look |= backup->verified.wall_ms != before_wall_ms;
    if (text_copy(backup->tablespaces, sizeof backup->tablespaces, oids) &&
        (oids[0] == '\0' || backup->survey.detail.tablespaces[0] != '\0') &&
        !has_new_tablespace(backup)) {
        backup->covered_wall_ms = clock_wall_ms();
    }
}

static void on_answer(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct backup *backup = local->backup;
    uint32_t label;

    if (result->failure != SQL_FAILURE_NONE) {
        /* The status query tells what keeps the server from answering. */
        log_debug("it is not known whether a backup can be made: %s", result->text);
        return;
    }
    backup->archives = text_equal(sql_cell(result, 0, 0), "t");
    backup->archive_lags = text_equal(sql_cell(result, 0, 3), "t");
    backup->archive_discards = text_equal(sql_cell(result, 0, 6), "t");
    if (!backup->archives) {
        backup->off_wall_ms = clock_wall_ms();
    }
    backup->wants_look |= backup->history == NULL && backup->primary_ms != 0; /* For a survey. */
    free(backup->history);
    backup->history = strdup(sql_cell(result, 0, 1));
    ASSERT(backup->history != NULL);
    label = crc32c(0, sql_cell(result, 0, 2), strlen(sql_cell(result, 0, 2)));
    if (label != backup->label) {
        backup->label = label;
        backup->wants_look = true; /* Somebody may have made a backup by hand. */
    }
    if (backup->primary_ms != 0) {
        take_primary_answer(backup, sql_cell(result, 0, 4), sql_cell(result, 0, 5));
    }
}

static void forget_answer(struct backup *backup)
{
    free(backup->history);
    backup->history = NULL;
    backup->asked_ms = 0;
}

static void ask_server(struct local *local)
{
    struct backup *backup = local->backup;
    char query[sizeof QUERY + 8];

    if (backup->timeline != local->facts.position.timeline) {
        backup->timeline = local->facts.position.timeline;
        forget_answer(backup);
    }
    if (backup->asked_ms == 0 || time_since(clock_boot_ms(), backup->asked_ms) >= ASK_MS) {
        (void)snprintf(query, sizeof query, QUERY, (unsigned)backup->timeline);
        backup->asked_ms = watch_ask(local, query, on_answer) ? clock_boot_ms() : 0;
    }
}

/* --- What is missing. --- */

static uint64_t at_most(uint64_t value, uint64_t limit)
{
    return value < limit ? value : limit;
}

/* A short schedule shortens all waits. */
static uint64_t in_step(const struct local *local, uint64_t ms)
{
    return at_most(ms, (uint64_t)local->dynamic.backup.every_ms / 4);
}

static uint64_t back_off(uint32_t tries)
{
    return (uint64_t)RETRY_MS << at_most(tries, 20);
}

static enum backups_owner owner_of(const struct local *local)
{
    return backups_owner(
        &local->backup->found, &local->dynamic.backup, local->control.system_identifier);
}

/* The WAL of another cluster has gone to that cluster's archive, so ours may lack it. */
static bool expects_gap(const struct local *local)
{
    const struct backup *backup = local->backup;
    const struct backups_item *newest = backups_newest(&backup->found);
    const char *gap = local->backlog->gap;

    return newest != NULL && (newest->stop_wall_ms < backup->off_wall_ms ||
                              history_changes_cluster(backup->history, newest->timeline) ||
                              (gap[0] != '\0' && !text_equal(gap, backup->gap_done)));
}

/* Without an annotation a repair would count as a full backup, and let an older one expire. */
static bool is_repair_due(const struct backup *backup)
{
    return survey_find_need(&backup->survey) == BACKUPS_NEED_FULL &&
           backup->survey.program.annotates && survey_has_room(&backup->survey) &&
           backups_may_repair(&backup->found, clock_wall_ms());
}

static bool is_backup_due(const struct local *local)
{
    const struct backup *backup = local->backup;
    const struct survey *survey = &backup->survey;
    const struct backups_item *newest = backups_newest(&backup->found);
    const uint64_t now_wall_ms = clock_wall_ms();

    /* Nothing is gained by one differential backup after the other on a broken full one. */
    return backups_due_wall_ms(&backup->found, &local->dynamic.backup, now_wall_ms) <=
               now_wall_ms ||
           !backups_lead_to(newest, backup->timeline, backup->history) || expects_gap(local) ||
           has_new_tablespace(backup) || is_repair_due(backup) ||
           survey_find_need(survey) == BACKUPS_NEED_ANY ||
           (survey->program.annotates &&
            backups_belong_to_other(&backup->found, backup->cluster)) ||
           (survey->windows.has_ended && survey->suspected.words[0] == '\0' && !newest->is_broken);
}

static struct backups_expiry plan_expiry(const struct local *local)
{
    const struct backup *backup = local->backup;

    return backups_plan_expiry(&(struct backups_expiry_facts){
        .backups = &backup->found,
        .conf = &local->dynamic.backup,
        .program = &backup->survey.program,
        .timeline = backup->timeline,
        .history = backup->history,
        .now_wall_ms = clock_wall_ms(),
        .is_room_short = !survey_has_room(&backup->survey),
    });
}

/* The other cluster may be production, and this one its copy. But a full volume stops both. */
static bool may_expire(const struct backup *backup)
{
    const struct backups_item *foreign = backups_newest_foreign(&backup->found, backup->cluster);

    return backups_may_expire(backup->history, clock_wall_ms()) &&
           (foreign == NULL || foreign->stop_wall_ms + WEEK_MS < clock_wall_ms() ||
            !survey_has_room(&backup->survey));
}

/* A restart forgets that an expiry is due, and on a full volume no next backup would bring one. */
static bool is_expiry_due(const struct local *local, bool wants_verify)
{
    const struct backup *backup = local->backup;
    const bool has_room = survey_has_room(&backup->survey);

    if (!backup->wants_expiry) {
        return !has_room && !backup->has_made_room && !wants_verify &&
               (plan_expiry(local).kept != NULL || backup->survey.newest.is_scheduled);
    }
    /* Without a listing nobody knows whether the only backup that would stay has its WAL. */
    return (!wants_verify || backup->has_verified) &&
           (backup->survey.failure[0] == '\0' || !has_room || plan_expiry(local).fulls != 1);
}

/* Back up, judge, and only then expire. */
static enum task find_chore(const struct local *local)
{
    const struct backup *backup = local->backup;
    const struct backups_program *program = &backup->survey.program;
    const struct backups_item *full = backups_newest_full(&backup->found);
    bool wants_verify;

    if (full == NULL || backup->found.is_locked || owner_of(local) != BACKUPS_OURS) {
        return TASK_NONE;
    }
    if (backup->has_new_notes && program->annotates) {
        return TASK_ANNOTATE;
    }
    if (local->dynamic.pause || backup->verifier != NULL) {
        return TASK_NONE;
    }
    wants_verify = local->dynamic.backup.verify && program->annotates &&
                   !backup->has_tried_verify && full->stop_wall_ms > backup->found.verified.wall_ms;
    if (program->expires && may_expire(backup) && is_expiry_due(local, wants_verify)) {
        return TASK_EXPIRE;
    }
    return wants_verify ? TASK_VERIFY : TASK_NONE;
}

static enum task find_missing(const struct local *local)
{
    switch (owner_of(local)) {
    case BACKUPS_NOBODYS:
        return TASK_CREATE;
    case BACKUPS_INHERITED:
        return TASK_UPGRADE;
    case BACKUPS_OURS:
        return local->backup->archives && is_backup_due(local) ? TASK_BACKUP : TASK_NONE;
    case BACKUPS_FOREIGN:
        return TASK_NONE;
    }
    UNREACHABLE();
}

/* In a pause people restore by hand, and a backup would let the one expire that they need. */
static bool may_begin(const struct local *local, enum task task)
{
    const struct backup *backup = local->backup;
    const uint64_t now_ms = clock_boot_ms();
    const bool is_settled = backups_newest(&backup->found) == NULL ||
                            time_since(now_ms, backup->primary_ms) >= in_step(local, SETTLE_MS);

    return !local->dynamic.pause && !backup->found.is_locked &&
           (task != TASK_BACKUP || is_settled) &&
           (backup->tries == 0 ||
            time_since(now_ms, backup->tried_ms) >=
                in_step(local, at_most(back_off(backup->tries - 1), RETRY_MAX_MS)));
}

static enum task choose_task(struct local *local)
{
    struct backup *backup = local->backup;
    const uint64_t age_ms = time_since(clock_boot_ms(), backup->looked_ms);
    const uint64_t look_ms = backup->poor_looks == 0 ? LOOK_MS : back_off(backup->poor_looks - 1);
    const uint64_t factor = 1 + backup->survey.listing_bytes / LISTING_BYTES;
    enum task missing;

    if (backup->looked_ms == 0 || backup->wants_look ||
        age_ms >= in_step(local, factor * at_most(look_ms, LOOK_MS))) {
        return TASK_LOOK;
    }
    if (backup->primary_ms == 0 || backup->history == NULL || backup->look_failure[0] != '\0') {
        return TASK_NONE;
    }
    missing = find_chore(local);
    if (missing != TASK_NONE) {
        return age_ms < FRESH_MS ? missing : TASK_LOOK;
    }
    missing = find_missing(local);
    if (missing == TASK_NONE) {
        backup->tries = 0;
        backup->task_failure[0] = '\0';
    }
    if (missing == TASK_NONE || !may_begin(local, missing)) {
        return TASK_NONE;
    }
    return age_ms < FRESH_MS ? missing : TASK_LOOK;
}

/* --- The end of a task. --- */

static void explain(const struct run_result *result, char why[PG_TEXT_SIZE])
{
    char line[1024];
    const char *error;

    run_explain(result, line, sizeof line);
    error = strstr(line, "ERROR: ");
    text_copy_short(why, PG_TEXT_SIZE, error == NULL ? line : error + strlen("ERROR: "));
}

static enum finding_code find_trouble(const struct run_result *result)
{
    if (result->timed_out) {
        return FINDING_BACKUP_REPOSITORY_HANGS;
    }
    switch (result->exit_code) {
    case EXIT_NO_DIRECTORY:
        return FINDING_BACKUP_DIRECTORY_MISSING;
    case EXIT_NO_MARK:
        return FINDING_BACKUP_NOT_MOUNTED;
    case EXIT_READ_ONLY:
        return FINDING_BACKUP_READ_ONLY;
    case RUN_NOT_STARTED:
        return FINDING_BACKUP_PROGRAM_MISSING;
    default:
        return FINDING_BACKUP_REPOSITORY_FAILS;
    }
}

/* `why` is "" after a success, and then `trouble` means nothing. */
static void end_look(struct local *local, enum finding_code trouble, const char *why)
{
    struct backup *backup = local->backup;
    const bool is_poor = why[0] != '\0' || backup->found.is_locked ||
                         survey_is_unsure(&backup->survey) || owner_of(local) != BACKUPS_OURS ||
                         backups_newest(&backup->found) == NULL;

    if (why[0] == '\0') {
        backup->seen_wall_ms = clock_wall_ms() - time_since(clock_boot_ms(), backup->begun_ms);
    } else if (
        trouble == FINDING_BACKUP_REPOSITORY_FAILS && !text_equal(why, backup->look_failure)) {
        log_warning("pgBackRest's info has failed: %s", why);
    }
    backup->trouble = trouble;
    text_copy_short(backup->look_failure, sizeof backup->look_failure, why);
    backup->poor_looks = is_poor ? backup->poor_looks + 1 : 0;
    backup->looked_ms = clock_boot_ms();
}

struct parse_args {
    size_t bytes;
    struct backups found;
};

static enum status work_parse(struct job *job, struct err *err)
{
    struct parse_args *args = job_args(job, sizeof *args);
    const enum status status =
        backups_parse(job->text == NULL ? "" : job->text, args->bytes, &args->found, err);

    job->memory = args->found.items;
    return status;
}

static void begin(struct local *local, enum task task);

/* A note from before the first backup is about another stanza. */
static void keep_note(
    struct backup *backup, const struct backups_note *own, struct backups_note *stored)
{
    const struct backups_item *oldest = backups_oldest(&backup->found);

    if (oldest != NULL && own->wall_ms > stored->wall_ms && own->wall_ms >= oldest->stop_wall_ms) {
        *stored = *own;
        backup->has_new_notes = backup->chore != TASK_ANNOTATE;
    }
}

static void take_backups(struct backup *backup, const struct backups *found)
{
    struct backups before = backup->found;

    backup->found = *found;
    backup->has_new_notes = false;
    keep_note(backup, &before.verified, &backup->found.verified);
    keep_note(backup, &backup->verified, &backup->found.verified);
    keep_note(backup, &before.damage, &backup->found.damage);
    backups_mark_broken(&backup->found);
    backups_free(&before);
}

static void after_parse(struct local *local, struct job *job)
{
    struct parse_args *args = job_args(job, sizeof *args);
    struct backup *backup = local->backup;

    backup->task = TASK_NONE;
    if (backup->is_stale) {
        return;
    }
    if (job->status == STATUS_OK) {
        take_backups(backup, &args->found);
        job->memory = NULL;
        if (owner_of(local) != BACKUPS_OURS) {
            survey_reset(&backup->survey);
        } else if (
            backup->primary_ms != 0 && backup->history != NULL && !backup->found.is_locked &&
            !local->closing) {
            survey_begin(&backup->survey, local, &backup->found);
            begin(local, TASK_SURVEY);
            return;
        }
    }
    end_look(local, FINDING_BACKUP_REPOSITORY_FAILS, job->status == STATUS_OK ? "" : job->err.text);
}

static void end_survey_step(struct local *local, const char *output, const char *failure)
{
    struct backup *backup = local->backup;
    struct survey *survey = &backup->survey;

    backup->task = TASK_NONE;
    if (backup->history == NULL || local->closing) {
        return;
    }
    if (survey_end_step(survey, local, backup->history, output, failure)) {
        begin(local, TASK_SURVEY);
        return;
    }
    if (expects_gap(local)) {
        survey->suspected.words[0] = '\0';
    } else if (survey_note_damage(survey, local)) {
        backup->has_new_notes = true;
    }
    backup->poor_looks = survey->suspected.words[0] != '\0' ? 0 : backup->poor_looks;
    /* `backup verify` waits for this time, so that a restore after it finds the result. */
    if (survey->windows.shown.are_known && !backup->has_new_notes) {
        backup->surveyed_wall_ms = backup->found.verified.wall_ms;
    }
    end_look(local, FINDING_BACKUP_REPOSITORY_FAILS, "");
}

static const char *task_text(enum task task)
{
    static const char *const texts[] = {
        [TASK_SURVEY] = "check of the archive",
        [TASK_CREATE] = "stanza-create",
        [TASK_UPGRADE] = "stanza-upgrade",
        [TASK_BACKUP] = "backup",
        [TASK_ANNOTATE] = "annotate",
        [TASK_EXPIRE] = "expire",
        [TASK_VERIFY] = "verify",
    };

    return texts[task];
}

/* `why` is "" after a success. */
static void end_chore(struct backup *backup, enum task task, const char *why)
{
    backup->wants_look = true;
    if (strstr(why, "Resource temporarily unavailable") != NULL && strstr(why, "[050]") != NULL) {
        return; /* Somebody has just begun a backup by hand. */
    }
    if (task == TASK_EXPIRE) {
        backup->wants_expiry = backup->expires_next && why[0] == '\0';
        backup->has_made_room = !survey_has_room(&backup->survey);
    }
    if (why[0] != '\0') {
        backup->chore = task;
        text_copy_short(backup->chore_failure, sizeof backup->chore_failure, why);
        log_warning(
            "pgBackRest's %s has failed, and is tried again after the next backup: %s",
            task_text(task), why);
    }
}

static void retry_chores(struct backup *backup)
{
    backup->wants_expiry |= backup->chore == TASK_EXPIRE;
    backup->chore = TASK_NONE;
    backup->has_tried_verify = false;
    backup->has_made_room = false;
}

static void on_verify_output(void *owner, const char *bytes, size_t count)
{
    struct backup *backup = ((struct local *)owner)->backup;

    backups_verify_read(&backup->verify, &backup->found, bytes, count);
}

static void on_verified(void *owner, const struct run_result *result)
{
    struct backup *backup = ((struct local *)owner)->backup;
    const char *unproven = backups_verify_end(&backup->verify);
    char why[PG_TEXT_SIZE] = "";

    backup->verifier = NULL;
    if (backup->verify.note.wall_ms != 0) {
        if (!run_succeeded(result)) {
            explain(result, why);
        } else if (unproven != NULL) {
            text_copy_short(why, sizeof why, unproven);
        } else {
            backup->verified = backup->verify.note;
            log_info(
                "pgBackRest's verify has found %s%s",
                backup->verified.words[0] == '\0' ? "no damage" : "damage in",
                backup->verified.words);
        }
        backup->has_verified = true;
        end_chore(backup, TASK_VERIFY, why);
    }
    local_unhold(owner);
}

static void end_task(struct local *local, const struct run_result *result)
{
    struct backup *backup = local->backup;

    backup->tries++;
    backup->tried_ms = clock_boot_ms();
    backup->looked_ms = 0;
    backup->task_failure[0] = '\0';
    if (result->exit_code == EXIT_LOCKED && backup->tries == 1) {
        return;
    }
    if (!run_succeeded(result)) {
        backup->failed = backup->task;
        explain(result, backup->task_failure);
        log_warning(
            "pgBackRest's %s has failed, and is tried again: %s", task_text(backup->task),
            backup->task_failure);
        return;
    }
    log_info("pgBackRest's %s has succeeded", task_text(backup->task));
    if (backup->task == TASK_BACKUP) {
        memcpy(backup->gap_done, backup->gap, sizeof backup->gap_done);
        retry_chores(backup);
        backup->has_verified &= backup->wants_expiry;
        backup->wants_expiry |= backup->expires_next;
    }
    archive_look_soon(local);
}

static void on_done(void *owner, const struct run_result *result)
{
    struct local *local = owner;
    struct backup *backup = local->backup;
    char why[PG_TEXT_SIZE] = "";

    backup->run = NULL;
    if (!run_succeeded(result)) {
        explain(result, why);
    }
    if (backup->task == TASK_BACKUP) {
        file_copy_end_backup(local, run_succeeded(result) && !backup->is_stale);
    }
    if (backup->is_stale) {
        backup->task = TASK_NONE;
    } else if (backup->task == TASK_SURVEY) {
        end_survey_step(local, backup->output == NULL ? "" : backup->output, why);
    } else if (backup->task > TASK_BACKUP) {
        end_chore(backup, backup->task, why);
        backup->task = TASK_NONE;
    } else if (backup->task != TASK_LOOK) {
        end_task(local, result);
        backup->task = TASK_NONE;
    } else if (!run_succeeded(result)) {
        end_look(local, find_trouble(result), why);
        backup->task = TASK_NONE;
    } else {
        struct job *job = JOB_NEW(
            local, work_parse, after_parse, (struct parse_args){.bytes = backup->output_bytes});

        job->text = backup->output;
        backup->output = NULL;
        job_submit_aside(job);
    }
    free(backup->output);
    backup->output = NULL;
    local_unhold(local);
}

/* backups_parse() refuses a text that has reached the limit. */
static void on_output(void *owner, const char *bytes, size_t count)
{
    struct backup *backup = ((struct local *)owner)->backup;

    if (backup->is_stale) {
        return;
    }
    backup->heard_ms = clock_boot_ms();
    if (backup->task == TASK_SURVEY && backup->survey.step == SURVEY_LISTING) {
        survey_read_listing(&backup->survey, bytes, count);
    } else if (count > 0 && backup->output_bytes < BACKUPS_JSON_MAX) {
        char *grown = realloc(backup->output, backup->output_bytes + count + 1);

        ASSERT(grown != NULL);
        memcpy(grown + backup->output_bytes, bytes, count);
        backup->output = grown;
        backup->output_bytes += count;
        grown[backup->output_bytes] = '\0';
    }
}

/* Such as those of damaged pages, or that nothing ever expires. */
static void on_line(void *owner, const char *line)
{
    const struct backup *backup = ((struct local *)owner)->backup;
    const char *warning = strstr(line, "WARN: ");

    if (warning == NULL || backup->task == TASK_LOOK || backup->task == TASK_SURVEY) {
        return;
    }
    if (text_starts_with(warning, "WARN: resumable backup ")) { /* After a planned change, too. */
        log_info("pgBackRest: %s", warning + strlen("WARN: "));
    } else {
        log_warning("pgBackRest: %s", warning + strlen("WARN: "));
    }
}

/* --- The beginning of a task. --- */

/* pgBackRest would make a directory that is missing, and finds out only as the primary that it
 * may not write. */
static void add_look(const struct conf_backup *conf, struct text *out)
{
    if (conf->directory != NULL) {
        text_add(out, "d=");
        backup_add_quoted(out, conf->directory);
        text_addf(out, "; test -d \"$d\" || exit %d; ", EXIT_NO_DIRECTORY);
        text_addf(
            out,
            "for p in \"$d\" \"$d/archive/%s\" \"$d/backup/%s\"; do"
            " test -w \"$p\" || test ! -e \"$p\" || exit %d; done; ",
            conf->stanza, conf->stanza, EXIT_READ_ONLY);
    }
    if (conf->directory != NULL && conf->require_mark) {
        text_addf(
            out, "test -d \"$d/" BACKUP_MARKS "/%s\" || exit %d; ", conf->stanza, EXIT_NO_MARK);
    }
    text_add(out, "exec ");
    backup_add_command(out, conf, NULL);
    text_add(out, BACKUP_INFO);
}

/* Each backup hands the notes on, so that they outlive the one that has them now. */
static void add_annotations(const struct local *local, bool is_repair, struct text *out)
{
    const struct backup *backup = local->backup;

    backups_add_maker(out, backup->cluster, local->conf->name);
    backups_add_note(out, BACKUPS_VERIFIED, &backup->found.verified);
    backups_add_note(out, BACKUPS_DAMAGE, &backup->found.damage);
    if (is_repair || expects_gap(local)) {
        backup_add_option(out, "annotation=" BACKUPS_REASON, is_repair ? "repair" : "gap");
    } else if (backup->expires_next) {
        backup_add_option(out, "annotation=" BACKUPS_REASON, "schedule");
    }
    if (has_new_tablespace(backup) && backups_newest(&backup->found) != NULL) {
        backups_add_note(
            out, BACKUPS_TABLESPACE, &(struct backups_note){.wall_ms = tablespace_wall_ms(backup)});
    }
}

static void add_backup(struct local *local, struct text *out)
{
    struct backup *backup = local->backup;
    const bool is_full = backups_want_full(&backup->found, &local->dynamic.backup, clock_wall_ms());
    const bool is_repair = !is_full && is_repair_due(backup);
    const bool expires = !is_repair && may_expire(backup);

    log_info(
        "pgBackRest begins a %s backup%s", is_full || is_repair ? "full" : "differential",
        is_repair ? ", because the repository is damaged" : "");
    /* If its options could not be read, only pgBackRest knows whether anything may expire. */
    backup->expires_next = expires && backup->survey.program.expires;
    if (!expires || backup->expires_next || plan_expiry(local).keeps_diffs) {
        text_add(out, " --no-expire-auto");
    }
    if (backup->survey.program.annotates) {
        add_annotations(local, is_repair, out);
    }
    backup_speed_add_backup(out, &local->dynamic.backup, size_own().processors);
    backup_add_backup(out, &local->dynamic.backup, is_full || is_repair);
}

static void add_expire(struct local *local, struct text *out)
{
    const struct backups_expiry expiry = plan_expiry(local);

    if (expiry.kept != NULL && expiry.first == NULL) {
        log_info(
            "the backup %s stays %s its later WAL, because no newer one is known to be sound",
            expiry.kept->label, expiry.wal_fulls == 0 ? "with" : "without");
    }
    local->backup->expires_next = expiry.first != NULL;
    text_add(out, "exec nice ");
    backups_add_expire(out, &local->dynamic.backup, &expiry);
}

static void add_task(struct local *local, enum task task, struct text *out)
{
    const struct conf_backup *conf = &local->dynamic.backup;
    const struct backup_login login = {
        .port = local_port(local),
        .user = local_superuser(local),
        .database = local_database(local),
    };

    text_add(out, "exec nice ");
    backup_add_command(out, conf, local->files.data_dir);
    backup_add_login(out, &login);
    text_add(out, BACKUP_QUIET);
    if (task == TASK_BACKUP) {
        file_copy_begin_backup(local);
        add_backup(local, out);
    } else {
        text_addf(out, " %s", task_text(task));
    }
}

static void begin(struct local *local, enum task task)
{
    static const struct run_events events = {.line = on_line, .output = on_output, .done = on_done};
    static const struct run_events of_verify = {.output = on_verify_output, .done = on_verified};
    struct backup *backup = local->backup;
    char line[RUN_STRINGS_SIZE]; /* run_start() refuses one that was cut. */
    char host[CONF_HOST_MAX];
    struct run_spec spec;
    struct text text;

    text_init(&text, line, sizeof line);
    if (task == TASK_LOOK) {
        add_look(&local->dynamic.backup, &text);
        backup->wants_look = false;
    } else if (task == TASK_SURVEY) {
        survey_add_command(&backup->survey, local, &text);
    } else if (task == TASK_ANNOTATE) {
        backups_add_annotate(&text, &local->dynamic.backup, &backup->found);
    } else if (task == TASK_EXPIRE) {
        add_expire(local, &text);
    } else if (task == TASK_VERIFY) {
        backups_add_verify(&text, &local->dynamic.backup);
    } else {
        add_task(local, task, &text);
    }
    local_script_spec(local, &spec);
    local_host(local, host, sizeof host);
    run_spec_env(
        &spec, "PGHOST=%s",
        local->socket.dir[0] == '/' && !local->start.by_tcp ? local->socket.dir : host);
    spec.limits_standstill = task >= TASK_BACKUP || task == TASK_SURVEY;
    spec.limit_ms = task >= TASK_BACKUP ? STANDSTILL_MS : COMMAND_MS;
    run_spec_shell(&spec, line);
    if (task == TASK_SURVEY && backup->survey.step == SURVEY_COMMIT) {
        local_program(local, NULL, "pg_waldump", &spec);
    }
    local_hold(local);
    if (task == TASK_VERIFY) {
        backup->verify = (struct backups_verify){
            .note.wall_ms = u64_max(clock_wall_ms(), backup->found.verified.wall_ms + 1)};
        backup->has_tried_verify = true;
        backup->verifier = run_start(local->loop, &spec, &of_verify, local);
        return;
    }
    memcpy(backup->gap, local->backlog->gap, sizeof backup->gap);
    backup->task = task;
    backup->begun_ms = task == TASK_SURVEY ? backup->begun_ms : clock_boot_ms();
    backup->heard_ms = clock_boot_ms();
    backup->is_stale = false;
    backup->output_bytes = 0;
    backup->run = run_start(local->loop, &spec, &events, local);
}

/* --- What people are told. --- */

static void collect_repository(const struct local *local, struct findings *found)
{
    const struct backup *backup = local->backup;
    const struct conf_backup *conf = &local->dynamic.backup;
    const bool is_brief = backup->task == TASK_LOOK || backup->task == TASK_ANNOTATE ||
                          (backup->task == TASK_SURVEY && backup->survey.step != SURVEY_COMMIT);
    char reason[PG_TEXT_SIZE];

    /* A process that waits for a lost server may not even end when it is killed. */
    if (is_brief && time_since(clock_boot_ms(), backup->heard_ms) >= HANG_MS) {
        findings_add(found, FINDING_BACKUP_REPOSITORY_HANGS);
    } else if (
        backup->look_failure[0] != '\0' && backup->trouble == FINDING_BACKUP_REPOSITORY_FAILS) {
        backups_public_reason(backup->look_failure, reason, sizeof reason);
        findings_add(found, FINDING_BACKUP_REPOSITORY_FAILS, reason, backup->look_failure);
    } else if (backup->look_failure[0] != '\0') {
        findings_add(found, backup->trouble, conf->directory, conf->stanza);
    } else if (owner_of(local) == BACKUPS_FOREIGN) {
        findings_add(found, FINDING_BACKUP_STANZA_FOREIGN, conf->stanza);
    }
    if (backup->history != NULL && !backup->archives) {
        findings_add(found, FINDING_BACKUP_NEEDS_ARCHIVE_MODE);
    }
}

static void collect_failure(enum task task, const char *failure, struct findings *found)
{
    char reason[PG_TEXT_SIZE];

    backups_public_reason(failure, reason, sizeof reason);
    findings_add(found, FINDING_BACKUP_FAILS, task_text(task), reason, failure);
}

/* A cluster that a restore has made takes the stanza over on purpose. */
static bool is_shared(const struct backup *backup)
{
    const struct backups_item *foreign = backups_newest_foreign(&backup->found, backup->cluster);
    const struct backups_item *own = backups_oldest_own(&backup->found, backup->cluster);

    return foreign != NULL && backup->history != NULL &&
           (own == NULL ? backups_may_expire(backup->history, clock_wall_ms()) : own < foreign);
}

static void collect_primary(const struct local *local, struct findings *found)
{
    const struct backup *backup = local->backup;
    const uint64_t last_wall_ms = local->facts.backups.last_wall_ms;
    char last[WHEN_SIZE];

    if (backup->task_failure[0] != '\0') {
        collect_failure(backup->failed, backup->task_failure, found);
    } else if (backup->chore != TASK_NONE) {
        collect_failure(backup->chore, backup->chore_failure, found);
    } else if (backup->survey.failure[0] != '\0') {
        collect_failure(TASK_SURVEY, backup->survey.failure, found);
    }
    if (owner_of(local) == BACKUPS_OURS && is_shared(backup)) {
        findings_add(
            found, FINDING_BACKUP_STANZA_SHARED,
            backups_newest_foreign(&backup->found, backup->cluster)->label,
            local->dynamic.backup.stanza);
    }
    survey_collect(&backup->survey, local, found);
    if (backup->history != NULL && backup->archives && backup->archive_lags) {
        findings_add(found, FINDING_ARCHIVE_OVERDUE);
    }
    if (last_wall_ms == 0 && backup->seen_wall_ms != 0) {
        findings_add(found, FINDING_NO_BACKUP_YET);
    } else if (backups_are_overdue(&backup->found, &local->dynamic.backup, clock_wall_ms())) {
        when_print(last_wall_ms, 'T', last);
        findings_add(found, FINDING_BACKUP_OVERDUE, last);
    }
}

bool backup_is_beginning(const struct local *local)
{
    const struct backup *backup = local->backup;

    return local->dynamic.backup.stanza != NULL && !local->dynamic.pause &&
           backups_newest(&backup->found) == NULL && backup->look_failure[0] == '\0' &&
           backup->task_failure[0] == '\0' && !backup->archive_lags;
}

static void report(struct local *local)
{
    const struct backup *backup = local->backup;
    const struct backups_item *oldest = backups_oldest(&backup->found);
    const bool has_any = oldest != NULL && owner_of(local) == BACKUPS_OURS;
    struct pg_backups *facts = &local->facts.backups;
    struct findings found = {0};

    facts->looked_wall_ms = backup->seen_wall_ms;
    facts->oldest_wall_ms = has_any ? backups_first_wall_ms(oldest) : 0;
    facts->last_wall_ms = has_any ? backups_newest(&backup->found)->stop_wall_ms : 0;
    facts->verified_wall_ms =
        backup->primary_ms != 0 ? backup->surveyed_wall_ms : backup->found.verified.wall_ms;
    facts->is_damaged = backup->survey.windows.damage.words[0] != '\0';
    facts->windows = backup->survey.windows.shown;
    if (has_any && has_new_tablespace(backup)) {
        backups_cut_windows(&facts->windows, tablespace_wall_ms(backup), UINT64_MAX);
    }
    facts->is_running = backup->task == TASK_BACKUP || backup->found.is_locked;
    if (local->dynamic.backup.stanza != NULL) {
        collect_repository(local, &found);
        if (local->facts.writable) {
            collect_primary(local, &found);
        }
    } else if (local->facts.writable && backup->history != NULL && !backup->archives) {
        findings_add(&found, FINDING_NO_BACKUP);
    }
    if (local->facts.writable && backup->history != NULL && backup->archive_discards) {
        findings_add(&found, FINDING_ARCHIVE_DISCARDS);
    }
    (void)problem_tell(local, TOPIC_BACKUP, &found);
}

/* --- When. --- */

static void begin_anew(struct backup *backup)
{
    backup->looked_ms = 0;
    backup->wants_look = true;
    retry_chores(backup);
    backup->poor_looks = 0;
    backup->tries = 0;
}

static void give_up(struct backup *backup)
{
    backup->is_stale = true;
    if (backup->run != NULL) {
        run_kill(backup->run);
    }
    if (backup->verifier != NULL) {
        backup->verify.note.wall_ms = 0;
        run_kill(backup->verifier);
    }
    backup->task_failure[0] = '\0';
    begin_anew(backup);
    survey_reset(&backup->survey);
    backup->surveyed_wall_ms = 0;
    backup->covered_wall_ms = 0;
    backup->wants_expiry = false;
}

static void follow_place(struct local *local)
{
    const uint32_t place = backups_place(&local->dynamic.backup);
    struct backup *backup = local->backup;

    if (place != backup->place) {
        give_up(backup);
        backups_free(&backup->found);
        backup->found = (struct backups){.has_stanza = false};
        backup->look_failure[0] = '\0';
        backup->seen_wall_ms = 0;
        backup->verified.wall_ms = 0;
        backup->place = place;
    }
}

void backup_watch(struct local *local)
{
    struct backup *backup = local->backup;
    const bool is_on = local->dynamic.backup.stanza != NULL;
    enum task task;

    if (!local->control_known || local->closing) {
        return;
    }
    follow_place(local);
    if (local->facts.writable != (backup->primary_ms != 0)) {
        give_up(backup);
        backup->primary_ms = local->facts.writable ? clock_boot_ms() : 0;
    }
    /* Without backups only archive_mode matters, and that stays while the server runs. */
    if (is_on || (local->facts.writable && backup->history == NULL)) {
        ask_server(local);
    }
    task = is_on && backup->task == TASK_NONE ? choose_task(local) : TASK_NONE;
    if (task != TASK_NONE) {
        begin(local, task);
    }
    report(local);
}

void local_set_cluster(struct local *local, uint32_t cluster)
{
    local->backup->cluster = cluster;
}

void backup_take_settings(struct local *local)
{
    follow_place(local);
    begin_anew(local->backup);
}

void backup_forget(struct local *local)
{
    struct backup *backup = local->backup;

    if (backup->task == TASK_BACKUP && !backup->is_stale) {
        log_info("the backup is broken off, and the next primary makes up for it");
    }
    give_up(backup);
    forget_answer(backup);
    backup->primary_ms = 0;
    local->facts.backups.is_running = false;
    local->facts.backups.windows = backup->survey.windows.shown;
    (void)problem_forget(local, TOPIC_BACKUP);
}

void backup_free(struct local *local)
{
    survey_reset(&local->backup->survey);
    backups_free(&local->backup->found);
    free(local->backup->history);
}
