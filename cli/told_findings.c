#include "cli/told_findings.h"

#include "base/name.h"
#include "cli/member.h"

#define COPY(field, key) text_copy_short(field, sizeof(field), member_field(item, key))

/* A level that only a newer version knows is a warning. */
static enum finding_level read_level(const char *name)
{
    return text_equal(name, finding_level_name(FINDING_NOTE))    ? FINDING_NOTE
           : text_equal(name, finding_level_name(FINDING_WRONG)) ? FINDING_WRONG
                                                                 : FINDING_WARNING;
}

/* The row of this code. That of a newer version has no traits, and the usual joint. */
static struct finding find_row(const char *name)
{
    const enum finding_code code = finding_code_of(name);
    struct finding row = {.joint = ":"};

    if (code != FINDING_UNKNOWN) {
        finding_make(&row, code);
    }
    return row;
}

bool told_is_outage(const char *code)
{
    return (find_row(code).traits & FINDING_OUTAGE) != 0;
}

static void read_item(const struct node *item, struct finding *finding)
{
    struct finding one = {
        .code = finding_code_of(member_field(item, "code")),
        .level = read_level(member_field(item, "level")),
        .traits = member_flag(item, "accepted") ? FINDING_ACCEPTED : 0,
        .joint = {find_row(member_field(item, "code")).joint[0]},
    };

    one.topic = finding_topic_of(one.code);
    COPY(one.name, "code");
    COPY(one.subject, "subject");
    COPY(one.text, "text");
    COPY(one.remedy, "remedy");
    *finding = one;
}

const struct node *told_next(const struct node *cluster, const char *name, const struct node *item)
{
    item = item == NULL ? member_first(cluster, "findings") : item->next;
    while (item != NULL && !text_equal(member_field(item, "member"), name)) {
        item = item->next;
    }
    return item;
}

void told_read(const struct node *cluster, const struct node *member, struct findings *found)
{
    const char *name = member_field(member, "name");

    *found = (struct findings){.records = ""};
    for (const struct node *item = NULL; (item = told_next(cluster, name, item)) != NULL;) {
        struct finding one;

        read_item(item, &one);
        findings_put(found, &one);
    }
}

bool told_has(const struct node *cluster, const struct node *member, enum finding_code code)
{
    struct findings found;

    told_read(cluster, member, &found);
    return findings_find(&found, code, NULL);
}

void told_add_lines(const struct node *cluster, const struct node *member, struct text *out)
{
    const char *name = member_field(member, "name");
    char sentence[FINDING_SENTENCE_SIZE];
    bool has_problem = false;
    struct finding one;

    for (const struct node *item = NULL; (item = told_next(cluster, name, item)) != NULL;) {
        const bool is_accepted = member_flag(item, "accepted");

        read_item(item, &one);
        has_problem |= one.level != FINDING_NOTE;
        if (one.level != FINDING_NOTE ||
            (is_accepted ? told_is_outage(one.name)
                         : finding_topic_of(finding_code_of(one.name)) == TOPIC_BY_HAND)) {
            text_addf(
                out, " %s: %s [%s%s]\n", name, finding_sentence(&one, sentence, sizeof sentence),
                one.name, is_accepted ? ", accepted" : "");
        }
    }
    if (!has_problem && member_field(member, "problem")[0] != '\0') {
        text_addf(out, " %s: %s\n", name, member_field(member, "problem"));
    }
}

static bool is_unlike(const struct node *item)
{
    const enum finding_code code = finding_code_of(member_field(item, "code"));

    return code == FINDING_POSTGRESQL_UPDATE_PENDING || code == FINDING_PARAMETER_DIFFERS ||
           code == FINDING_MORE_PARAMETERS_DIFFER || finding_topic_of(code) == TOPIC_BY_HAND;
}

void told_add_unlike(const struct node *cluster, struct text *out)
{
    char sentence[FINDING_SENTENCE_SIZE];
    struct finding one;

    for (const struct node *at = member_first(cluster, "findings"); at != NULL; at = at->next) {
        read_item(at, &one);
        /* told_add_lines() has the edits of pg_hba.conf, because they decide who can log in. */
        if (is_unlike(at) && !member_flag(at, "accepted") &&
            finding_topic_of(finding_code_of(one.name)) != TOPIC_BY_HAND) {
            text_addf(
                out, " Note: %s: %s [%s]\n", member_field(at, "member"),
                finding_sentence(&one, sentence, sizeof sentence), one.name);
        }
    }
}

/* `name` is NULL for the notes of all. */
static bool is_wanted(const struct node *item, const char *name)
{
    const bool is_note = read_level(member_field(item, "level")) == FINDING_NOTE;

    return name == NULL ? is_note && !member_flag(item, "accepted") && !is_unlike(item)
                        : !is_note && text_equal(member_field(item, "member"), name);
}

/* Each code once. */
static void add_codes(
    const struct node *cluster, const char *name, const char *before, const char *after,
    struct text *out)
{
    const size_t length = out->length;

    for (const struct node *item = member_first(cluster, "findings"); item != NULL;
         item = item->next) {
        const char *code = member_field(item, "code");
        const struct node *first = member_first(cluster, "findings");

        while (first != item &&
               !(is_wanted(first, name) && text_equal(member_field(first, "code"), code))) {
            first = first->next;
        }
        if (first == item && is_wanted(item, name)) {
            text_addf(out, "%s%s", out->length == length ? before : ", ", code);
        }
    }
    text_add(out, out->length == length ? "" : after);
}

void told_add_codes(const struct node *cluster, struct text *out)
{
    add_codes(cluster, "", " [", "]", out);
}

void told_add_notes(const struct node *cluster, struct text *out)
{
    add_codes(cluster, NULL, " `" CTL_NAME " check` explains these notes: ", "\n", out);
}

bool told_unaccepted(
    const struct node *cluster, const struct node *member, enum finding_code code,
    struct finding *one)
{
    struct findings found;

    told_read(cluster, member, &found);
    return findings_find(&found, code, one) && (one->traits & FINDING_ACCEPTED) == 0;
}

bool told_anywhere(const struct node *cluster, enum finding_code code)
{
    const struct node *at = member_first(cluster, "members");

    while (at != NULL && !told_has(cluster, at, code)) {
        at = at->next;
    }
    return at != NULL;
}

bool told_operation(const struct node *cluster, struct finding *one)
{
    for (const struct node *at = member_first(cluster, "outlook"); at != NULL; at = at->next) {
        read_item(at, one);
        if (one->code == FINDING_OPERATION_UNFINISHED) {
            return true;
        }
    }
    return false;
}

void told_add_operation(const struct node *cluster, const char *before, struct text *out)
{
    char sentence[FINDING_SENTENCE_SIZE];
    struct finding one;

    if (told_operation(cluster, &one)) {
        text_addf(out, "%s%s\n", before, finding_sentence(&one, sentence, sizeof sentence));
    }
}
