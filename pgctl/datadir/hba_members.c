#include "pgctl/datadir/hba_members.h"

#include <string.h>

#include "base/bytes.h"
#include "conf/hba_file.h"
#include "pgfiles/hba_overlap.h"

#define LINE_BYTES 8192
#define LOGINS_MAX 128 /* With more, hba_members_select() keeps each line. */

/* Goes through the rules of a file that may decide about one login. */
struct walk {
    struct hba_reader reader;
    const struct hba_rule *login;
    bool is_decided; /* The last rule surely matches, with or without TLS. */
    struct hba_rule rule;
    enum hba_overlap overlap;
    char joined[LINE_BYTES];
    char narrowed[LINE_BYTES]; /* The rule, limited to the login; "" if it is not whole. */
};

static void begin(struct walk *walk, const char *file, const struct hba_rule *login)
{
    walk->reader = hba_reader_begin(file, login->line.major);
    walk->login = login;
    walk->is_decided = false;
}

/* A member most likely is in `samenet`, and the line must not admit the rest of that network. */
static void narrow(struct walk *walk)
{
    struct hba_rule rule = walk->rule;
    const bool is_one_address = walk->login->address.origin == HBA_ORIGIN_NETWORK;
    const bool is_guess = is_one_address && rule.address.origin == HBA_ORIGIN_SAMENET;
    struct text out;

    rule.address = is_guess ? walk->login->address : rule.address;
    text_init(&out, walk->narrowed, sizeof walk->narrowed);
    walk->overlap = hba_rule_narrow(&rule, walk->login, &out);
    walk->is_decided = walk->overlap == HBA_SHARED && rule.type == HBA_TYPE_HOST && !is_guess &&
                       (is_one_address || rule.address.origin == HBA_ORIGIN_ALL);
    if (text_overflowed(&out)) {
        walk->narrowed[0] = '\0';
    }
}

static bool step(struct walk *walk)
{
    struct hba_span line;

    while (!walk->is_decided && hba_file_next_line(&walk->reader, &line)) {
        walk->rule = hba_rule_parse(line);
        walk->overlap = walk->rule.kind == HBA_KIND_BLANK ? HBA_APART : HBA_UNCERTAIN;
        walk->narrowed[0] = '\0';
        line = hba_without_comment(line);
        if (hba_rule_is_whole(&walk->rule) && line.length < sizeof walk->joined) {
            hba_join(line, walk->joined);
            walk->rule = hba_rule_of(walk->joined, line.major);
            narrow(walk);
        }
        if (walk->overlap != HBA_APART) {
            return true;
        }
    }
    return false;
}

struct outcome {
    uint32_t sum; /* Of the rules. The plain methods count as one. */
    bool surely_admits;
};

static struct outcome follow(const char *file, const struct hba_rule *login)
{
    struct outcome outcome = {.surely_admits = true};
    struct walk walk;

    for (begin(&walk, file, login); step(&walk);) {
        const bool is_plain = hba_method_is_plain(&walk.rule);
        struct hba_span part = walk.rule.line;
        uint64_t id;

        part.length = is_plain ? (size_t)(walk.rule.method.text - part.text) : part.length;
        id = hba_file_rule_id(part);
        outcome.sum = crc32c(outcome.sum, &id, sizeof id);
        outcome.surely_admits = outcome.surely_admits && is_plain;
    }
    outcome.surely_admits = outcome.surely_admits && walk.is_decided;
    return outcome;
}

static bool has_line(const char *text, const char *line)
{
    const char *found = strstr(text, line);

    return found != NULL && (found == text || found[-1] == '\n');
}

/* A reject that may be for others too is not repeated, because it would pass their exceptions. */
static void repeat_rules(const char *settings, const struct hba_rule *login, struct text *out)
{
    struct walk walk;

    for (begin(&walk, settings, login); step(&walk);) {
        if (walk.narrowed[0] != '\0' && !has_line(out->data, walk.narrowed) &&
            (walk.overlap == HBA_SHARED || !hba_rule_rejects(&walk.rule))) {
            text_addf(out, "%s" HBA_MEMBER_MARK "\n", walk.narrowed);
        }
    }
}

static bool is_apart(const struct hba_rule *rule, const struct hba_rule *logins, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        char unused[1];
        struct text out;

        text_init(&out, unused, sizeof unused);
        if (hba_rule_is_whole(&logins[i]) && hba_rule_narrow(rule, &logins[i], &out) != HBA_APART) {
            return false;
        }
    }
    return count < LOGINS_MAX;
}

void hba_members_select(const char *logins, const char *file, uint32_t major, struct text *out)
{
    struct hba_reader reader = hba_reader_begin(logins, major);
    struct hba_rule rules[LOGINS_MAX];
    char joined[LINE_BYTES];
    struct hba_span span;
    struct hba_line line;
    size_t count = 0;

    while (count < LOGINS_MAX && hba_next_line(&reader, &line)) {
        rules[count++] = hba_rule_parse(line.span);
    }
    for (reader = hba_reader_begin(file, major); hba_file_next_line(&reader, &span);) {
        struct hba_rule rule = {.kind = HBA_KIND_UNKNOWN};

        if (span.length < sizeof joined) {
            hba_join(hba_without_comment(span), joined);
            rule = hba_rule_of(joined, major);
        }
        if (!hba_rule_is_whole(&rule) || !is_apart(&rule, rules, count)) {
            text_addf(out, "%.*s\n", (int)span.length, span.text);
        }
    }
}

void hba_members_admit(const struct hba_members *members, struct text *out)
{
    struct hba_reader reader = hba_reader_begin(members->logins, members->major);
    struct hba_line line;

    while (hba_next_line(&reader, &line)) {
        const struct hba_rule login = hba_rule_parse(line.span);
        const struct outcome edited = follow(members->edited, &login);

        if (hba_rule_is_whole(&login) && !edited.surely_admits &&
            edited.sum != follow(members->settings, &login).sum) {
            repeat_rules(members->settings, &login, out);
        }
    }
}
