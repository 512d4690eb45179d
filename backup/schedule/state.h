/*
 * backup/schedule/state.h - the state of the schedule, and what its files call of each other. Pure.
 *
 * None of it is stored. A new daemon learns all that matters from the repository.
 */
#ifndef PGBATON_BACKUP_SCHEDULE_STATE_H
#define PGBATON_BACKUP_SCHEDULE_STATE_H

#include "backup/damage.h"
#include "backup/owner.h"
#include "backup/pgbackrest/listing.h"
#include "backup/pgbackrest/manifest.h"
#include "backup/pgbackrest/verify.h"
#include "backup/schedule/schedule.h"

#define SURVEY_ANSWERS_MAX  64
#define SURVEY_SEGMENTS_MAX 64 /* A window ends at its backup if so many have no commit. */

#define SCHEDULE_TEST_IS_FALSE 1 /* The exit status of test(1). */

/* The task that runs, unless it is the verification. */
struct schedule_running {
    enum schedule_task task;
    bool is_stale;     /* Its result means nothing any more. */
    uint64_t heard_ms; /* When it began, or last printed something. */
};

/* What has been seen of this node's PostgreSQL and clocks. */
struct schedule_node {
    uint64_t primary_ms;        /* Since when it is the primary; 0: it is not. */
    uint32_t answered_timeline; /* 0: there is no answer. */
    uint32_t last_backup;
    bool archiver_fails;
    bool archiver_discards;
    char tablespaces[2048];
    uint64_t covered_wall_ms; /* When the newest backup last had all of them. */
    uint64_t off_wall_ms;     /* When archive_mode was last off. Older backups lead nowhere. */
    uint64_t boot_wall_ms;    /* The difference of both clocks, ... */
    uint64_t jumped_ms;       /* ... and when it last grew by much; 0: never. */
};

struct schedule_look {
    struct backups found;  /* By the last look that has succeeded. */
    bool is_of_primary;    /* This node has been the primary since that one. */
    uint64_t seen_wall_ms; /* When that one began. */
    uint64_t begun_ms;
    uint64_t ended_ms;
    bool is_current;     /* Nothing has changed since the last look began. */
    uint32_t poor_count; /* In a row. They have failed, or shown that something will change. */
    enum finding_code trouble;  /* Of the last look, ... */
    char failure[PG_TEXT_SIZE]; /* ... if this is not "". */
    bool has_other_owner;       /* That may be the cause of the failure. */
    struct backups_uids uids;
    char warning[PG_TEXT_SIZE];   /* What pgBackRest has said of its file. */
    struct backups_note verified; /* A result that the next look takes. */
    enum schedule_mark {
        SCHEDULE_MARK_UNKNOWN,
        SCHEDULE_MARK_MISSING,
        SCHEDULE_MARK_FOUND,
    } mark;               /* As far as the look that runs has got. */
    bool has_seen_stanza; /* In any look. */
    bool has_new_notes;   /* The repository lacks those of `found`. */
};

/* What a survey had to ask for a plan. */
struct schedule_answers {
    uint32_t history_count;
    struct schedule_history {
        uint32_t timeline;
        const char *text; /* NULL: it could not be read. */
    } histories[SURVEY_ANSWERS_MAX];
    uint32_t commit_count;
    struct schedule_commit {
        struct pg_position end;
        uint64_t wall_ms;
        bool has_failed;
    } commits[SURVEY_ANSWERS_MAX];

    enum schedule_task next; /* It answers the first open question. */
    struct pg_position question;
    uint32_t segment_count; /* The search for a commit reads these, the last one first. */
    uint32_t segment_at;
    char segments[SURVEY_SEGMENTS_MAX][BACKUPS_SEGMENT_SIZE];
};

/* Which backups a restore can read. */
struct schedule_manifests {
    /* The results. They stay while the next survey runs. */
    char newest_label[BACKUPS_LABEL_SIZE]; /* Each of these two was read. */
    char first_label[BACKUPS_LABEL_SIZE];
    struct backups_detail detail; /* Of the newest one. */
    bool has_judged;
    uint64_t from_wall_ms;               /* No backup that can be read reaches an earlier time. */
    char unreadable[BACKUPS_LABEL_SIZE]; /* The oldest backup, if it cannot be read, ... */
    char failure[PG_TEXT_SIZE];          /* ... and why. */

    /* The survey that runs. */
    bool reads_newest;
    uint32_t at; /* Otherwise it reads this item. */
    bool reads_copy;
    uint32_t failure_count;
    char why[PG_TEXT_SIZE]; /* Of the last manifest that has failed. */
    struct backups_manifest reader;
};

struct schedule_survey {
    /* The results. They stay while the next survey runs. */
    struct backups_program program;
    struct backups_item newest;
    struct schedule_manifests manifests;
    struct pg_windows windows;
    struct backups_damage damage;
    uint64_t verified_wall_ms; /* Of the verification that the windows know. */
    bool lacks_archived; /* PostgreSQL calls a segment archived that lies behind the archive's end.
                          */
    uint32_t foreign_timeline;
    bool may_have_twin; /* A foreign timeline with our number, ... */
    uint64_t twin_ms;   /* ... as it has seemed since then. */
    bool has_twin;
    char failure[PG_TEXT_SIZE];
    bool has_met_gap;                 /* The daemon knew of a gap when it found `damage`. */
    struct backups_note suspected;    /* New damage that only one survey has seen. */
    char damaged[BACKUPS_LABEL_SIZE]; /* The last new damage that two have seen, ... */
    uint64_t warns_until_ms;          /* ... which on_event has heard of by then. */

    /* The one that runs. */
    bool has_failed;
    struct pg_position unarchived; /* From before the listing. */
    struct backups_inquiry inquiry;
    struct backups_listing listing;
    struct schedule_answers answers;
};

/* The stanza and the backups. */
struct schedule_missing {
    uint32_t tries; /* Since a look last showed that nothing is missing. */
    uint64_t tried_ms;
    enum schedule_task failed; /* The last task, if the text below is not "". */
    char failure[PG_TEXT_SIZE];
    bool expires;                        /* An expiry follows the backup that runs. */
    uint64_t begun_lsn;                  /* That backup needs no WAL from before this. */
    char gap[BACKUPS_SEGMENT_SIZE];      /* `gap` of the facts when the last backup began, ... */
    char gap_done[BACKUPS_SEGMENT_SIZE]; /* ... and the last one that has succeeded. */
    bool repeats;      /* The backup that runs replaces one that met a file copy, ... */
    bool has_repeated; /* ... and so did the last one that has succeeded. */
};

/* How the last try of a chore has ended. */
struct schedule_failure {
    char why[PG_TEXT_SIZE]; /* "": it has not failed. */
    bool awaits_backup;     /* The next backup brings another try, whoever makes it. */
};

struct schedule_chores {
    struct schedule_failure failed_annotate;
    struct schedule_failure failed_expiry;
    struct schedule_failure failed_verify;

    bool verifies;
    bool is_verify_stale;
    bool has_tried_verify; /* Since the last backup. */
    bool owes_verify;      /* A new full backup only seems verified, because the clock went back. */
    bool has_verified;     /* A verification has ended since the expiry became due. */

    bool wants_expiry;
    bool expires_more; /* Another expiry follows the one that runs. */
    enum backups_room
        tried_room;      /* One has run with so little, and no backup came or went since. */
    uint64_t expired_ms; /* When the last one ended. */
    enum schedule_cause {
        SCHEDULE_BY_OTHERS,
        SCHEDULE_BY_RETENTION,
        SCHEDULE_FOR_ROOM,
    } cause;                  /* Of the backups that the next look misses. */
    uint64_t yielded_wall_ms; /* When keep_days last gave a backup up. */
};

struct schedule {
    uint32_t place; /* See backups_place(). */
    struct schedule_running running;
    struct schedule_node node;
    struct schedule_look look;
    struct schedule_survey survey;
    struct schedule_missing missing;
    struct schedule_chores chores;
    /* These two are large, and most of their memory is never touched. */
    struct backups_verify verify;
    struct backups_archive archive;
};

/* One call of schedule_step(). */
struct schedule_turn {
    struct schedule *schedule;
    const struct schedule_facts *facts;
    struct schedule_update *update;
};

/* --- task.c --- */

void schedule_clear(struct schedule_update *update);
/* Asks the caller to run the call that the update has. */
void schedule_begin(const struct schedule_turn *turn, enum schedule_task task);
const char *schedule_task_name(enum schedule_task task);
bool schedule_hangs(const struct schedule *schedule, const struct schedule_facts *facts);
PRINTF(3, 4)
void schedule_say(
    const struct schedule_turn *turn, enum schedule_level level, const char *format, ...);
/* A short schedule shortens all waits. */
uint64_t schedule_in_step(const struct schedule_facts *facts, uint64_t wait_ms);
/* The pause after this many failures, of which there is at least one. */
uint64_t schedule_back_off(uint32_t count, uint64_t most_ms);

/* --- node.c --- */

void schedule_take_answer(const struct schedule_turn *turn);
void schedule_watch_clocks(const struct schedule_turn *turn);
/* After this time a tablespace was made that the newest backup lacks; 0: there is none. */
uint64_t schedule_tablespace_wall_ms(const struct schedule *schedule);

/* --- look.c --- */

uint64_t schedule_next_look_ms(const struct schedule *schedule, const struct schedule_facts *facts);
void schedule_begin_look(const struct schedule_turn *turn);
void schedule_continue_look(
    const struct schedule_turn *turn, enum schedule_task task,
    const struct schedule_result *result);
void schedule_end_look(const struct schedule_turn *turn);
enum backups_owner schedule_owner(
    const struct schedule *schedule, const struct schedule_facts *facts);

/* --- mark.c --- */

enum schedule_verdict {
    SCHEDULE_ACCEPTS,
    SCHEDULE_REFUSES,
    SCHEDULE_ASKS, /* It has begun a task, after which the look reads the backups again. */
};

void schedule_find_mark(const struct schedule_turn *turn);
/* Takes the end of either task about the mark. False if the look has failed. */
MUST_CHECK bool schedule_take_mark(
    const struct schedule_turn *turn, enum schedule_task task,
    const struct schedule_result *result);
/* Whether the repository that has `found` may be used. */
enum schedule_verdict schedule_judge_mark(
    const struct schedule_turn *turn, const struct backups *found);

/* --- survey.c --- */

void schedule_begin_survey(const struct schedule_turn *turn);
void schedule_continue_survey(
    const struct schedule_turn *turn, enum schedule_task task,
    const struct schedule_result *result);
/* Only the first failure of a survey counts. */
void schedule_fail_survey(const struct schedule_turn *turn, const char *why);
/* True if another survey should follow soon. */
bool schedule_is_unsure(const struct schedule *schedule);
enum backups_need schedule_find_need(const struct schedule *schedule);

/* --- manifests.c. There must be a backup. Both return false if they have begun a task. --- */

MUST_CHECK bool schedule_read_manifests(const struct schedule_turn *turn);
MUST_CHECK bool schedule_take_manifest(
    const struct schedule_turn *turn, const struct schedule_result *result);

/* --- answers.c --- */

/* Keeps only what holds for another survey too. */
void schedule_renew_answers(struct schedule_answers *answers);
/* Works out the damage and the windows. False if it has begun a task that must answer first. */
MUST_CHECK bool schedule_conclude(const struct schedule_turn *turn);
void schedule_take_history(struct schedule_answers *answers, const struct schedule_result *result);
/* False if it has begun the search in the next segment. */
MUST_CHECK bool schedule_take_commit(
    const struct schedule_turn *turn, const struct schedule_result *result);

/* --- missing.c. These need an answer in the facts, and so do those of chores.c. --- */

/* True if the stanza is missing where it should exist, so that only a user may create it. */
bool schedule_has_lost_stanza(const struct schedule *schedule, const struct schedule_facts *facts);
enum schedule_task schedule_find_missing(
    const struct schedule *schedule, const struct schedule_facts *facts);
/* When that task may begin; TIME_NEVER if a fact must change first. */
uint64_t schedule_missing_from_ms(
    const struct schedule *schedule, const struct schedule_facts *facts, enum schedule_task task);
/* Ends a backup whose WAL was given up. It could only fail, and the next one would wait for that.
 */
void schedule_end_futile_backup(const struct schedule_turn *turn);
void schedule_begin_missing(const struct schedule_turn *turn, enum schedule_task task);
void schedule_end_missing(
    const struct schedule_turn *turn, enum schedule_task task,
    const struct schedule_result *result);
bool schedule_expects_gap(const struct schedule *schedule, const struct schedule_facts *facts);

/* --- chores.c --- */

enum schedule_task schedule_find_chore(
    const struct schedule *schedule, const struct schedule_facts *facts);
void schedule_begin_chore(const struct schedule_turn *turn, enum schedule_task task);
void schedule_end_chore(
    const struct schedule_turn *turn, enum schedule_task task,
    const struct schedule_result *result);
void schedule_end_verify(const struct schedule_turn *turn, const struct schedule_result *result);
void schedule_retry_chores(struct schedule_chores *chores);
/* A look has found a new backup. Each failure stays until its chore has succeeded. */
void schedule_retry_failed_chores(struct schedule_chores *chores, bool is_full);
/* Forgets the failure of a chore that the last look shows to be done. */
void schedule_forget_done_chores(struct schedule *schedule, bool lacks_notes);
bool schedule_may_expire(const struct schedule *schedule, const struct schedule_facts *facts);
struct backups_expiry schedule_plan_expiry(
    const struct schedule *schedule, const struct schedule_facts *facts);
/* Tells of the backups that the last look has, and `found` lacks. */
void schedule_note_expiry(const struct schedule_turn *turn, const struct backups *found);

#endif
