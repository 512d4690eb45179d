/*
 * pgctl/local/monitor/backup_survey_uv.h - what a primary asks the repository after `info`, and
 * what it concludes. backup_uv.c runs the commands, one after the other.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_BACKUP_SURVEY_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_BACKUP_SURVEY_UV_H

#include "backup/pgbackrest/program.h"
#include "backup/windows.h"
#include "pgctl/local/local_impl_uv.h"

#define SURVEY_ANSWERS_MAX 64

enum survey_step {
    SURVEY_PROGRAM,
    SURVEY_DETAIL,
    SURVEY_LISTING,
    SURVEY_HISTORY,
    SURVEY_COMMIT,
};

struct survey {
    /* The results. They stay while the next survey runs. */
    struct backups_program program;
    struct backups_item newest;
    char detail_label[BACKUPS_LABEL_SIZE];
    struct backups_detail detail;
    struct backups_windows windows;
    bool may_have_twin; /* A foreign timeline with our number, ... */
    uint64_t twin_ms;   /* ... as it has seemed since then. */
    bool has_twin;
    uint64_t listing_bytes;
    char failure[PG_TEXT_SIZE];
    struct backups_note suspected;    /* New damage that only one survey has seen. */
    char damaged[BACKUPS_LABEL_SIZE]; /* The last new damage that two have seen, ... */
    uint64_t warns_until_ms;          /* ... which on_event has heard of by then. */

    enum survey_step step;
    char asked_label[BACKUPS_LABEL_SIZE];
    bool has_failed;
    struct backups *found;
    struct backups_archive *archive; /* On the heap. */
    struct pg_position unarchived;
    uint32_t answer_count;
    struct survey_answer {
        struct pg_position question; /* With the LSN 0 for a history, otherwise for a commit. */
        char *text;
    } answers[SURVEY_ANSWERS_MAX];
    struct pg_position question; /* The first one without an answer; timeline 0: none. */
    char segments[2048];         /* Those before it, the last one first. */
};

void survey_begin(struct survey *survey, const struct local *local, struct backups *found);

/* Adds the command of the present step. That of SURVEY_COMMIT wants pg_waldump as its argument. */
void survey_add_command(const struct survey *survey, const struct local *local, struct text *out);

/* Takes the output of SURVEY_LISTING as it comes. */
void survey_read_listing(struct survey *survey, const char *bytes, size_t count);

/* Ends a step, with "" as `failure` after a success. True if another step follows. `history` is
 * that of the primary's timeline. */
MUST_CHECK bool survey_end_step(
    struct survey *survey, const struct local *local, const char *history, const char *output,
    const char *failure);

/* True if it has put new damage into the note of `found`. */
MUST_CHECK bool survey_note_damage(struct survey *survey, const struct local *local);

/* True if another survey should follow soon. */
bool survey_is_unsure(const struct survey *survey);
enum backups_need survey_find_need(const struct survey *survey);
/* False if the volume cannot take another full backup. */
bool survey_has_room(const struct survey *survey);
bool survey_is_room_short(const struct survey *survey);

void survey_collect(const struct survey *survey, const struct local *local, struct findings *found);

/* Frees its memory, and forgets all results. */
void survey_reset(struct survey *survey);

#endif
