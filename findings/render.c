/*
 * The one place that makes sentences of the rows of table.h.
 */
#include "findings/render.h"

#include <string.h>

#include "base/amount.h"
#include "base/assert.h"
#include "base/mask.h"
#include "base/name.h"
#include "base/text.h"
#include "base/words.h"

#define ARGS_MAX 8

/* The words of the rows. */
#define DETAIL_MARK     "\x1f"
#define PRIVATE(detail) DETAIL_MARK detail
#define NOT_IN_EFFECT   "a setting is not in effect: "
#define CTL(command)    "`" CTL_NAME " " command "`"
#define OUTAGE          FINDING_OUTAGE
#define SHUTS_OUT       (FINDING_SHUTS_OUT | FINDING_OUTAGE)
#define RANKS_LAST      FINDING_RANKS_LAST
#define WRONG_ROWS      FINDING_WRONG_ROWS
#define STATE           FINDING_STATE
#define CAUSE           (FINDING_CAUSE | FINDING_STATE)
#define RISK            FINDING_RISK
#define SETTING         FINDING_SETTING

static const struct row {
    const char *name;
    enum finding_topic topic;
    enum finding_level level;
    uint32_t traits;
    const char *sentence;
    const char *remedy;
} rows[] = {
#define ROW(code, topic, level, traits, sentence, remedy) \
    {#code, TOPIC_##topic, FINDING_##level, traits, sentence, remedy},
#include "findings/table.h"
};

static const char *const topics[] = {
#define TOPIC(topic, title) #topic,
#include "findings/table.h"
    "OTHER",
};

/* --- Names. --- */

static const char *copy_lower(char target[FINDING_NAME_SIZE], const char *name)
{
    text_copy_cut(target, FINDING_NAME_SIZE, name);
    for (char *at = target; *at != '\0'; at++) {
        *at = *at >= 'A' && *at <= 'Z' ? (char)(*at - 'A' + 'a') : *at;
    }
    return target;
}

enum finding_code finding_code_of(const char *name)
{
    size_t code = 0;

    while (code < ARRAY_SIZE(rows) &&
           (rows[code].name[0] != (name[0] & ~0x20) || !text_equal_nocase(rows[code].name, name))) {
        code++;
    }
    return (enum finding_code)code;
}

enum finding_topic finding_topic_of(enum finding_code code)
{
    return code == FINDING_UNKNOWN ? TOPIC_OTHER : rows[code].topic;
}

const char *finding_topic_name(enum finding_topic topic, char target[FINDING_NAME_SIZE])
{
    return copy_lower(target, topics[topic]);
}

const char *finding_level_name(enum finding_level level)
{
    return level == FINDING_NOTE ? "note" : level == FINDING_WARNING ? "warning" : "wrong";
}

/* --- One finding. --- */

const char *finding_print_number(char target[FINDING_NUMBER_SIZE], uint64_t value)
{
    struct text out;

    text_init(&out, target, FINDING_NUMBER_SIZE);
    text_addf(&out, "%llu", (unsigned long long)value);
    return target;
}

const char *finding_print_bytes(char target[FINDING_NUMBER_SIZE], uint64_t value)
{
    struct text out;

    text_init(&out, target, FINDING_NUMBER_SIZE);
    amount_add_bytes(&out, value);
    return target;
}

struct filling {
    struct finding *finding;
    const char *const *args; /* Those that have no name yet. */
    uint32_t count;
    const char *names[ARGS_MAX]; /* Each ends with its "}". */
    const char *values[ARGS_MAX];
};

/* A name gets the next argument where it first appears. */
static const char *value_of(struct filling *filling, const char *name)
{
    const size_t length = strcspn(name, "}") + 1;
    uint32_t i = 0;

    while (i < filling->count && strncmp(filling->names[i], name, length) != 0) {
        i++;
    }
    if (i == filling->count) {
        ASSERT(i < ARGS_MAX);
        filling->names[filling->count++] = name;
        filling->values[i] = *filling->args == NULL ? "?" : *filling->args++;
    }
    return filling->values[i];
}

/* Fills in the names of the first `length` bytes of `pattern`. */
static void fill(struct filling *filling, const char *pattern, size_t length, char *to, size_t size)
{
    struct finding *finding = filling->finding;
    const char *end = &pattern[length];
    char whole[4 * FINDING_TEXT_SIZE];
    struct text out;

    text_init(&out, whole, sizeof whole);
    for (const char *open; (open = memchr(pattern, '{', (size_t)(end - pattern))) != NULL;) {
        const bool is_subject = open[1] == '*';
        const char *value = value_of(filling, &open[1 + is_subject]);

        if (is_subject) {
            text_copy_short(finding->subject, sizeof finding->subject, value);
        }
        text_add_bytes(&out, pattern, (size_t)(open - pattern));
        mask_add(&out, value); /* It may quote a setting, and everybody may read findings. */
        pattern = &open[strcspn(open, "}") + 1];
        ASSERT(pattern <= end);
    }
    text_add_bytes(&out, pattern, (size_t)(end - pattern));
    text_copy_short(to, size, whole);
}

void finding_make_with(struct finding *finding, enum finding_code code, const char *const args[])
{
    const struct row *row = &rows[code];
    const size_t length = strcspn(row->sentence, DETAIL_MARK);
    const bool has_joint = row->sentence[length - 1] == ';';
    const char *detail = &row->sentence[length + (row->sentence[length] != '\0')];
    struct filling filling = {.finding = finding, .args = args};

    ASSERT(code < FINDING_UNKNOWN);
    *finding = (struct finding){
        .code = code,
        .topic = row->topic,
        .level = row->level,
        .traits = row->traits,
        .joint = {has_joint ? ';' : ':'},
    };
    (void)copy_lower(finding->name, row->name);
    fill(&filling, row->sentence, length - has_joint, finding->text, sizeof finding->text);
    fill(&filling, detail, strlen(detail), finding->detail, sizeof finding->detail);
    fill(&filling, row->remedy, strlen(row->remedy), finding->remedy, sizeof finding->remedy);
}

const char *finding_sentence(const struct finding *finding, char *target, size_t size)
{
    if (finding->remedy[0] == '\0') {
        text_copy_short(target, size, finding->text);
    } else {
        text_print(target, size, "%s%s %s", finding->text, finding->joint, finding->remedy);
    }
    return target;
}

/* --- Several findings in one text. --- */

#define AND "; and "

/* The first sentence is shortened if it is too long. False if a later one does not fit. */
static bool append(char *target, size_t size, const char *sentence)
{
    const size_t length = strlen(target);

    if (length == 0) {
        text_copy_short(target, size, sentence);
    } else if (length + strlen(AND) + strlen(sentence) < size) {
        text_print(&target[length], size - length, AND "%s", sentence);
    } else {
        return false;
    }
    return true;
}

void findings_print(const struct findings *list, char *target, size_t size)
{
    char sentence[FINDING_SENTENCE_SIZE];
    char rest[48];
    uint32_t more = 0;
    struct finding one;

    ASSERT(size > 2 * sizeof rest);
    target[0] = '\0';
    for (size_t at = 0; findings_next(list, &at, &one);) {
        if (one.level != FINDING_NOTE) {
            more += !append(
                target, size - sizeof rest, finding_sentence(&one, sentence, sizeof sentence));
        }
    }
    if (more > 0) {
        text_print(rest, sizeof rest, "%u more finding%s", more, more == 1 ? "" : "s");
        (void)append(target, size, rest);
    }
}

/* --- The summaries of GET /state. --- */

#define APPEND(field, sentence) (void)append(field, sizeof(field), sentence)

void findings_to_texts(const struct findings *list, struct finding_texts *texts)
{
    char sentence[FINDING_SENTENCE_SIZE];
    struct finding one;

    texts->settings[0] = texts->trouble[0] = '\0';
    for (size_t at = 0; findings_next(list, &at, &one);) {
        /* Waiting commits are reported in `progress`. */
        if (one.level == FINDING_NOTE || one.topic == TOPIC_COMMITS) {
            continue;
        }
        (void)finding_sentence(&one, sentence, sizeof sentence);
        if ((one.traits & FINDING_SETTING) != 0) {
            APPEND(texts->settings, &sentence[strnlen(sentence, strlen(NOT_IN_EFFECT))]);
        } else if ((one.traits & FINDING_RISK) == 0) {
            APPEND(texts->trouble, sentence);
        }
    }
}
