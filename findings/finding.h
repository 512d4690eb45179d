/*
 * findings/finding.h - a finding, and lists of them. Pure.
 *
 * A collector gives a code and its arguments. The row of table.h makes the sentence at once, and a
 * list keeps it. So a node can show a finding that only a newer node knows.
 */
#ifndef PGBATON_FINDINGS_FINDING_H
#define PGBATON_FINDINGS_FINDING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum finding_code {
#define ROW(code, ...) FINDING_##code,
#include "findings/table.h"
    FINDING_UNKNOWN, /* Only a newer version has a row for it. */
};

enum finding_topic {
#define TOPIC(topic, title) TOPIC_##topic,
#include "findings/table.h"
    TOPIC_OTHER, /* Of FINDING_UNKNOWN. */
};

/* The numbers of levels and traits are on the wire. table.h says what they mean. */
enum finding_level {
    FINDING_NOTE,
    FINDING_WARNING,
    FINDING_WRONG,
};

enum finding_trait {
    FINDING_OUTAGE = 1 << 0,
    FINDING_SHUTS_OUT = 1 << 1,
    FINDING_RANKS_LAST = 1 << 2,
    FINDING_STATE = 1 << 3,
    FINDING_CAUSE = 1 << 4,
    FINDING_RISK = 1 << 5,
    FINDING_SETTING = 1 << 6,
    FINDING_ACCEPTED = 1 << 7, /* The judge sets these two: accept_findings names it; ... */
    FINDING_URGENT = 1 << 8,   /* ... it is wrong, and harms more than one replica. */
    FINDING_WRONG_ROWS = 1 << 9,
};

#define FINDING_NAME_SIZE     48
#define FINDING_TEXT_SIZE     1024
#define FINDING_REMEDY_SIZE   512
#define FINDING_SENTENCE_SIZE (FINDING_TEXT_SIZE + FINDING_REMEDY_SIZE + 1)

/* All texts are single lines. A part that is too long has "[...]" in it. */
struct finding {
    enum finding_code code;
    enum finding_topic topic;
    enum finding_level level;
    uint32_t traits;
    char name[FINDING_NAME_SIZE]; /* The code as users know it: "fsync_off". */
    char subject[128];            /* Which slot, role or file it is about; or "". */
    char text[FINDING_TEXT_SIZE];
    char joint[2];                    /* What stands between the text and the remedy. */
    char remedy[FINDING_REMEDY_SIZE]; /* "" if the text says it, or nothing helps. */
    char detail[512]; /* It may have users' data, so only GET /findings of its node shows it. */
};

#define FINDING_TOPICS_MAX 64 /* It is fixed, so that a new topic moves no field of a status. */

#define FINDINGS_SIZE  4096
#define FINDINGS_MAX   32
#define FINDINGS_ALIKE 5 /* Of one code, so that a hundred slots leave room for the rest. */

/* The worst finding comes first. If the list is full, the least ones are left out. All zero is an
 * empty list. */
struct findings {
    char records[FINDINGS_SIZE]; /* A C string, in the form that list.c describes. */
    struct {
        uint16_t count;
        uint16_t traits;
    } left_out[FINDING_TOPICS_MAX];
};

_Static_assert(TOPIC_OTHER < FINDING_TOPICS_MAX, "each topic has its count");

/* Turns `code, texts...` of a macro, with a NULL after them, into a code and an array. */
#define FINDING_CALL(code, ...)   \
    (code), (const char *const[]) \
    {                             \
        __VA_ARGS__               \
    }

/* --- render.c --- */

/* finding_make(&finding, code, arguments...). The arguments are texts, one for each name in the
 * row. One that is missing or NULL reads "?", and so do those after it. */
#define finding_make(finding, ...) finding_make_with(finding, FINDING_CALL(__VA_ARGS__, NULL))
void finding_make_with(struct finding *finding, enum finding_code code, const char *const args[]);

/* Arguments such as "17" and "600 MB". They last until the end of the block. */
#define FINDING_NUMBER_SIZE   24
#define finding_number(value) finding_print_number((char[FINDING_NUMBER_SIZE]){""}, value)
#define finding_bytes(value)  finding_print_bytes((char[FINDING_NUMBER_SIZE]){""}, value)
const char *finding_print_number(char target[FINDING_NUMBER_SIZE], uint64_t value);
const char *finding_print_bytes(char target[FINDING_NUMBER_SIZE], uint64_t value);

/* The text and the remedy as one sentence, without the detail. It returns `target`. */
const char *finding_sentence(const struct finding *finding, char *target, size_t size);

/* Joins the sentences of all findings but the notes, and counts those that do not fit. */
void findings_print(const struct findings *list, char *target, size_t size);

/* The code with this name, or FINDING_UNKNOWN. */
enum finding_code finding_code_of(const char *name);
enum finding_topic finding_topic_of(enum finding_code code);
const char *finding_topic_name(enum finding_topic topic, char target[FINDING_NAME_SIZE]);
const char *finding_level_name(enum finding_level level); /* "note", "warning" or "wrong" */

/* --- list.c --- */

/* findings_add(&list, code, arguments...), as finding_make(). */
#define findings_add(list, ...) findings_add_with(list, FINDING_CALL(__VA_ARGS__, NULL))
void findings_add_with(struct findings *list, enum finding_code code, const char *const args[]);

/* A finding that the list has already is not added again. */
void findings_put(struct findings *list, const struct finding *finding);
void findings_merge(struct findings *list, const struct findings *more);
/* Adds only what `more` has left out, for a caller that has put the rest itself. */
void findings_merge_left_out(struct findings *list, const struct findings *more);

/* Puts `found`, whose findings are all of this topic, in the place of what the list has of the
 * topic. NULL is an empty list. True if something has changed. */
bool findings_replace(
    struct findings *list, enum finding_topic topic, const struct findings *found);

/* for (size_t at = 0; findings_next(list, &at, &finding);). It skips damaged records. */
bool findings_next(const struct findings *list, size_t *at, struct finding *finding);

/* The first one with this code. `finding` may be NULL. False if there is none. */
bool findings_find(const struct findings *list, enum finding_code code, struct finding *finding);
/* True if the list has this very finding. */
bool findings_contain(const struct findings *list, const struct finding *finding);

/* These three also count the findings that are left out. */
bool findings_have_topic(const struct findings *list, enum finding_topic topic);
bool findings_have_trait(const struct findings *list, enum finding_trait trait);
uint32_t findings_left_out(const struct findings *list);

#endif
