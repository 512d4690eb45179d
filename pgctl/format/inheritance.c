#include "pgctl/format/inheritance.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "pgfiles/conf_line.h"

#define NAME_SIZE  64
#define SUM_DIGITS 8
#define HEX_DIGITS "0123456789abcdef"
#define PLAIN      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_./,+-"

/* These change what a statement stores or returns. None needs a restart, a library or memory, and
 * none keeps a client from logging in or from writing, so none can spoil a failover. */
static const char *const names[] = {
    "array_nulls",
    "backslash_quote",
    "bytea_output",
    "client_encoding",
    "datestyle",
    "default_text_search_config",
    "default_transaction_isolation",
    "extra_float_digits",
    "gin_fuzzy_search_limit",
    "intervalstyle",
    "lc_monetary",
    "lc_numeric",
    "lc_time",
    "quote_all_identifiers",
    "search_path",
    "standard_conforming_strings",
    "timezone",
    "timezone_abbreviations",
    "transform_null_equals",
    "xmlbinary",
    "xmloption",
};
_Static_assert(ARRAY_SIZE(names) == INHERITANCE_COUNT, "the header has the count");

struct value {
    bool is_set;
    char text[INHERITANCE_VALUE_SIZE];
};

const char *inheritance_name(uint32_t index)
{
    ASSERT(index < INHERITANCE_COUNT);
    return names[index];
}

void inheritance_add_names(uint32_t set, struct text *out)
{
    const char *separator = "";

    for (uint32_t i = 0; i < INHERITANCE_COUNT; i++) {
        if ((set >> i & 1) != 0) {
            text_addf(out, "%s%s", separator, names[i]);
            separator = ", ";
        }
    }
}

static bool is_same(const struct value *one, const struct value *other)
{
    return one->is_set == other->is_set && (!one->is_set || text_equal(one->text, other->text));
}

static uint32_t sum_of(const char *value)
{
    return crc32c(0, value, strlen(value));
}

/* --- The record. --- */

static void encode(const char *value, struct text *out)
{
    for (; *value != '\0'; value++) {
        if (strchr(PLAIN, *value) != NULL) {
            text_add_bytes(out, value, 1);
        } else {
            text_addf(out, "%%%02x", (unsigned)(unsigned char)*value);
        }
    }
}

/* Reads up to the end of the word. False if that is no value, or too long. */
static bool decode(const char *at, char value[INHERITANCE_VALUE_SIZE])
{
    struct text out;

    text_init(&out, value, INHERITANCE_VALUE_SIZE);
    for (; *at != '\0' && *at != ' '; at++) {
        char byte = *at;

        if (byte == '%' && strspn(&at[1], HEX_DIGITS) >= 2) {
            byte = (char)strtoul((const char[]){at[1], at[2], '\0'}, NULL, 16);
            at += 2;
        } else if (strchr(PLAIN, byte) == NULL) {
            return false;
        }
        if (byte == '\0') {
            return false;
        }
        text_add_bytes(&out, &byte, 1);
    }
    return !text_overflowed(&out);
}

static const char *next_word(const char *at)
{
    at += strcspn(at, " ");
    return at + strspn(at, " ");
}

/* What follows `head` in the first word that begins with it; NULL: there is none. */
static const char *find_word(const char *record, const char *head)
{
    for (const char *at = record; *at != '\0'; at = next_word(at)) {
        if (text_starts_with(at, head)) {
            return &at[strlen(head)];
        }
    }
    return NULL;
}

bool inheritance_find(const char *record, uint32_t index, char value[INHERITANCE_VALUE_SIZE])
{
    char head[NAME_SIZE];
    const char *encoded;

    text_print(head, sizeof head, "%s=", inheritance_name(index));
    encoded = find_word(record, head);
    return encoded != NULL && decode(encoded, value);
}

static void print_ended(uint32_t index, const char *value, char word[NAME_SIZE])
{
    text_print(word, NAME_SIZE, "%s!%08" PRIx32, names[index], sum_of(value));
}

static bool has_ended(const char *record, uint32_t index, const char *value)
{
    char word[NAME_SIZE];

    print_ended(index, value, word);
    return find_word(record, word) != NULL;
}

/* --- The file. --- */

static bool is_line_of(const struct conf_line *line, const char *name)
{
    return line->kind == CONF_LINE_VALID && conf_line_has_name(line, name);
}

/* The last line counts. False if its value is too long, and then it is not set. */
static bool read_value(const char *auto_conf, const char *name, struct value *value)
{
    struct conf_reader reader = conf_line_begin(auto_conf);
    struct conf_line line;
    struct text out;
    bool fits = true;

    value->is_set = false;
    while (conf_line_next(&reader, &line)) {
        if (is_line_of(&line, name)) {
            text_init(&out, value->text, sizeof value->text);
            conf_line_get_value(&line, &out);
            value->is_set = fits = !text_overflowed(&out);
        }
    }
    return fits;
}

static void print_mark_name(uint32_t index, char name[NAME_SIZE])
{
    text_print(name, NAME_SIZE, INHERITANCE_MARK "%s", names[index]);
}

static void begin_word(struct text *out)
{
    text_add(out, out->length == 0 ? "" : " ");
}

void inheritance_renew(const char *auto_conf, const char *record, uint32_t missed, struct text *out)
{
    struct value before;
    struct value now;
    char word[NAME_SIZE];
    uint32_t ended = 0;

    for (uint32_t i = 0; i < INHERITANCE_COUNT; i++) {
        if (read_value(auto_conf, names[i], &now) && now.is_set) {
            begin_word(out);
            text_addf(out, "%s=", names[i]);
            encode(now.text, out);
        }
    }
    for (uint32_t i = 0; i < INHERITANCE_COUNT; i++) {
        before.is_set = (missed >> i & 1) == 0 && inheritance_find(record, i, before.text);
        if (before.is_set && read_value(auto_conf, names[i], &now) && !is_same(&before, &now) &&
            !has_ended(record, i, before.text)) {
            print_ended(i, before.text, word);
            begin_word(out);
            text_add(out, word);
            ended++;
        }
    }
    for (const char *at = record; *at != '\0' && ended < INHERITANCE_ENDED_MAX;
         at = next_word(at)) {
        const size_t length = strspn(at, PLAIN "!");

        if (length < NAME_SIZE && length == strcspn(at, " ") && memchr(at, '!', length) != NULL) {
            begin_word(out);
            text_add_bytes(out, at, length);
            ended++;
        }
    }
}

/* One parameter in one file. */
struct plan {
    struct value now;
    struct value own; /* What the node has as a replica. */
    struct value next;
    bool has_mark;
    bool is_inherited; /* `next` is not its own, so it gets a mark. */
};

/* A mark is CHECKSUM or CHECKSUM=VALUE. It counts only while the inherited line is unchanged. */
static void find_own(const char *auto_conf, uint32_t index, struct plan *plan)
{
    char name[NAME_SIZE];
    struct value mark;

    print_mark_name(index, name);
    plan->has_mark = !read_value(auto_conf, name, &mark) || mark.is_set;
    plan->own = plan->now;
    if (mark.is_set && plan->now.is_set && strspn(mark.text, HEX_DIGITS) == SUM_DIGITS &&
        strtoul(mark.text, NULL, 16) == sum_of(plan->now.text)) {
        plan->own.is_set = mark.text[SUM_DIGITS] == '=';
        text_copy_cut(
            plan->own.text, sizeof plan->own.text,
            plan->own.is_set ? &mark.text[SUM_DIGITS + 1] : "");
    }
}

/* False if the lines of this parameter stay as they are. */
static bool make_plan(const char *auto_conf, const char *record, uint32_t index, struct plan *plan)
{
    if (!read_value(auto_conf, names[index], &plan->now)) {
        return false;
    }
    find_own(auto_conf, index, plan);
    plan->next.is_set = inheritance_find(record, index, plan->next.text);
    if (plan->own.is_set && !is_same(&plan->own, &plan->next) &&
        has_ended(record, index, plan->own.text)) {
        plan->own.is_set = false;
    }
    if (!plan->next.is_set) {
        plan->next = plan->own;
    }
    plan->is_inherited = !is_same(&plan->own, &plan->next);
    return !is_same(&plan->now, &plan->next) || (plan->has_mark && !plan->is_inherited);
}

static void add_lines(uint32_t index, const struct plan *plan, struct text *out)
{
    char mark[SUM_DIGITS + 1 + INHERITANCE_VALUE_SIZE];
    char name[NAME_SIZE];
    struct text text;

    if (!plan->next.is_set) {
        return;
    }
    text_add(out, out->length == 0 || text_ends_with(out->data, "\n") ? "" : "\n");
    conf_line_add_setting(out, names[index], plan->next.text);
    if (plan->is_inherited) {
        text_init(&text, mark, sizeof mark);
        text_addf(&text, "%08" PRIx32, sum_of(plan->next.text));
        if (plan->own.is_set) {
            text_addf(&text, "=%s", plan->own.text);
        }
        print_mark_name(index, name);
        conf_line_add_setting(out, name, mark);
    }
}

static bool is_line_in(const struct conf_line *line, uint32_t set)
{
    char name[NAME_SIZE];

    for (uint32_t i = 0; i < INHERITANCE_COUNT; i++) {
        print_mark_name(i, name);
        if ((set >> i & 1) != 0 && (is_line_of(line, names[i]) || is_line_of(line, name))) {
            return true;
        }
    }
    return false;
}

uint32_t inheritance_apply(
    const char *auto_conf, const char *record, uint32_t skipped, struct text *out)
{
    struct conf_reader reader = conf_line_begin(auto_conf);
    struct conf_line line;
    struct plan plan;
    uint32_t rewritten = 0;
    uint32_t changed = 0;

    for (uint32_t i = 0; i < INHERITANCE_COUNT; i++) {
        if ((skipped >> i & 1) == 0 && make_plan(auto_conf, record, i, &plan)) {
            rewritten |= UINT32_C(1) << i;
            changed |= is_same(&plan.now, &plan.next) ? 0 : UINT32_C(1) << i;
        }
    }
    while (conf_line_next(&reader, &line)) {
        if (!is_line_in(&line, rewritten)) {
            text_add_bytes(out, line.span.text, line.span.length);
        }
    }
    for (uint32_t i = 0; i < INHERITANCE_COUNT; i++) {
        if ((rewritten >> i & 1) != 0 && make_plan(auto_conf, record, i, &plan)) {
            add_lines(i, &plan, out);
        }
    }
    return changed;
}
