#include "pgctl/datadir/hba_merge_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "conf/hba.h"
#include "conf/hba_file.h"
#include "pgctl/format/settings.h"
#include "pgfiles/hba_overlap.h"

#define NOWHERE         SIZE_MAX
#define SAFE_LINE_BYTES 255 /* Each version of PostgreSQL can read a word of this length. */
#define REASON_PREFIX   "# pgbaton cannot use the next line: "

struct line {
    const char *text; /* Without continuations. */
    uint64_t id;      /* 0 for a comment. */
    size_t rank;      /* Its place in the settings; NOWHERE if they lack it. */
    bool is_set_aside;
    bool stays_out; /* The user has removed or changed this rule, or the one that it replaces. */
    bool ends_list; /* It rejects whatever the lines above do not admit. */
};

struct lines {
    char *bytes; /* The items point into it. */
    struct line *items;
    size_t count;
};

struct merging {
    uint32_t major;
    struct lines file;
    struct lines next; /* Only rules, and each of them once. */
    struct lines base; /* Only ids. */
    bool restores;     /* Lines that the user has removed come back. */
    /* The text of the user's first invalid line; NULL if there is none, or the base is unknown. */
    const char *mistake;
};

/* --- Lists of lines. --- */

static size_t find(const struct lines *lines, uint64_t id)
{
    for (size_t i = 0; i < lines->count && id != 0; i++) {
        if (lines->items[i].id == id) {
            return i;
        }
    }
    return NOWHERE;
}

static void insert(struct lines *lines, size_t at, struct line line)
{
    memmove(&lines->items[at + 1], &lines->items[at], (lines->count++ - at) * sizeof line);
    lines->items[at] = line;
}

static void remove_at(struct lines *lines, size_t at)
{
    memmove(&lines->items[at], &lines->items[at + 1], (--lines->count - at) * sizeof *lines->items);
}

static bool is_banner(const char *line)
{
    const char *found = text_starts_with(line, "# ") ? strstr(SETTINGS_HBA_BANNER, line) : NULL;

    return found != NULL && found[strlen(line)] == '\n';
}

/* The list has space for `spare` more items. */
static struct lines read_lines(const char *text, uint32_t major, size_t spare)
{
    struct hba_reader reader = hba_reader_begin(text, major);
    struct lines lines = {.bytes = malloc(strlen(text) + 1)};
    struct hba_span span;

    while (hba_file_next_line(&reader, &span)) {
        spare++;
    }
    lines.items = calloc(spare + 1, sizeof *lines.items);
    ASSERT(lines.bytes != NULL && lines.items != NULL);
    for (reader = hba_reader_begin(text, major); hba_file_next_line(&reader, &span);) {
        char *copy = &lines.bytes[span.text - text];

        hba_join(span, copy);
        if (!is_banner(copy) && (lines.count > 0 || copy[0] != '\0')) {
            lines.items[lines.count++] = (struct line){.text = copy, .id = hba_file_rule_id(span)};
        }
    }
    return lines;
}

/* A reason is obsolete once the user has restored or deleted the line below it. */
static void drop_old_reasons(struct lines *lines)
{
    for (size_t i = lines->count; i-- > 0;) {
        if (text_starts_with(lines->items[i].text, REASON_PREFIX) &&
            (i + 1 == lines->count || !hba_file_is_set_aside(lines->items[i + 1].text))) {
            remove_at(lines, i);
        }
    }
}

/* A repeated rule never matches, so it is left out. */
static struct lines read_settings(const char *text, uint32_t major)
{
    struct lines lines = read_lines(text, major, 0);
    const size_t count = lines.count;

    lines.count = 0;
    for (size_t i = 0; i < count; i++) {
        if (lines.items[i].id != 0 && find(&lines, lines.items[i].id) == NOWHERE) {
            lines.items[i].rank = lines.count;
            lines.items[lines.count++] = lines.items[i];
        }
    }
    return lines;
}

static struct lines read_base(const char *text)
{
    struct lines lines = {.count = hba_file_read_ids(text, NULL)};
    uint64_t *ids = calloc(lines.count + 1, sizeof *ids);

    lines.items = calloc(lines.count + 1, sizeof *lines.items);
    ASSERT(ids != NULL && lines.items != NULL);
    (void)hba_file_read_ids(text, ids);
    for (size_t i = 0; i < lines.count; i++) {
        lines.items[i].id = ids[i];
    }
    free(ids);
    return lines;
}

static void free_lines(struct lines *lines)
{
    free(lines->items);
    free(lines->bytes);
}

/* --- What a line is. --- */

static bool is_users(const struct line *line)
{
    return line->id != 0 && line->rank == NOWHERE;
}

static struct hba_rule rule_of(const struct merging *merging, const struct line *line)
{
    return hba_rule_of(line->text, merging->major);
}

static bool is_valid_reject(const struct hba_rule *rule)
{
    return rule->kind != HBA_KIND_INVALID && hba_rule_rejects(rule);
}

static bool may_reject(const struct hba_rule *rule)
{
    return is_valid_reject(rule) || rule->kind == HBA_KIND_INCLUDE;
}

static bool rejects_everybody(const struct hba_rule *rule)
{
    const struct hba_network *network = &rule->address.network;
    const bool is_any_network = rule->address.origin == HBA_ORIGIN_NETWORK &&
                                network->mask.bytes[network->is_v4 ? IP_V4_OFFSET : 0] == 0;

    return is_valid_reject(rule) && hba_rule_lists_all_users(rule) &&
           (hba_is_keyword(rule->databases, "all") || hba_rule_lists_replication(rule)) &&
           (rule->type == HBA_TYPE_LOCAL ||
            (rule->type == HBA_TYPE_HOST &&
             (rule->address.origin == HBA_ORIGIN_ALL || is_any_network)));
}

/* True if the line may have a mistake that only a server can find; see pgfiles/hba_rule.h. */
static bool is_doubtful(const struct hba_rule *rule)
{
    const struct hba_span names[] = {rule->databases, rule->users};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (hba_word_has(names[i], '/')) {
            return true;
        }
    }
    return rule->kind != HBA_KIND_RULE || hba_names_file(rule->line) ||
           rule->address.network.is_unusual || rule->options.length > 0 ||
           rule->line.length > SAFE_LINE_BYTES ||
           !(hba_rule_rejects(rule) || hba_method_is_plain(rule) || hba_is(rule->method, "peer"));
}

static bool may_overlap(const struct hba_rule *a, const struct hba_rule *b)
{
    char unused[1];
    struct text shared;

    text_init(&shared, unused, sizeof unused);
    return !hba_rule_is_whole(a) || !hba_rule_is_whole(b) ||
           hba_rule_narrow(a, b, &shared) != HBA_APART;
}

/* --- The user's lines. --- */

/* Drops what the settings no longer have. Each rule without a rank is then the user's. */
static void rank_lines(struct merging *merging)
{
    struct lines *file = &merging->file;
    bool is_below_settings = true;

    for (size_t i = 0; i < merging->base.count; i++) {
        merging->base.items[i].stays_out = find(file, merging->base.items[i].id) == NOWHERE;
    }
    for (size_t i = file->count; i-- > 0;) {
        struct line *line = &file->items[i];
        const struct hba_rule rule = rule_of(merging, line);
        const bool is_of_base = find(&merging->base, line->id) != NOWHERE;

        is_below_settings = is_below_settings && !is_of_base;
        line->rank = find(&merging->next, line->id);
        line->ends_list = is_below_settings && rejects_everybody(&rule);
        if (is_of_base && line->rank == NOWHERE) {
            remove_at(file, i);
        }
    }
}

typedef bool rule_test(const struct hba_rule *rule);

static bool is_invalid(const struct hba_rule *rule)
{
    return rule->kind == HBA_KIND_INVALID;
}

static bool cannot_reject(const struct hba_rule *rule)
{
    return !may_reject(rule);
}

static bool is_no_reject(const struct hba_rule *rule)
{
    return !is_valid_reject(rule);
}

static bool is_doubtful_and_no_reject(const struct hba_rule *rule)
{
    return is_doubtful(rule) && is_no_reject(rule);
}

/* The text of the user's first line that passes the test, or NULL. */
static const char *find_users(const struct merging *merging, rule_test *test)
{
    for (size_t i = 0; i < merging->file.count; i++) {
        const struct hba_rule rule = rule_of(merging, &merging->file.items[i]);

        if (is_users(&merging->file.items[i]) && test(&rule)) {
            return merging->file.items[i].text;
        }
    }
    return NULL;
}

static bool user_has(const struct merging *merging, rule_test *test)
{
    return find_users(merging, test) != NULL;
}

/* The test for the lines to set aside; NULL: the edit stays whole. A reject is given up only if
 * nothing else can explain why PostgreSQL has not started. */
static rule_test *choose_set_aside(const struct merging *merging, const struct hba_merge *merge)
{
    if (merge->base == NULL || merging->mistake != NULL) {
        return cannot_reject;
    }
    if (merge->was_refused && user_has(merging, is_doubtful_and_no_reject)) {
        return is_no_reject;
    }
    return merge->was_refused && user_has(merging, is_doubtful) ? is_doubtful : NULL;
}

/* False if no line has passed the test. The first matching line decides, so a mistake cannot change
 * the meaning of the lines above it, and they stay. */
static bool set_aside(struct merging *merging, rule_test *test)
{
    bool is_above_mistake = merging->mistake != NULL;
    bool has_passed = false;

    for (size_t i = 0; i < merging->file.count; i++) {
        struct line *line = &merging->file.items[i];
        const struct hba_rule rule = rule_of(merging, line);

        is_above_mistake = is_above_mistake && line->text != merging->mistake;
        if (!is_above_mistake && is_users(line) && test(&rule)) {
            *line = (struct line){.text = line->text, .rank = NOWHERE, .is_set_aside = true};
            has_passed = true;
        }
    }
    return has_passed;
}

/* --- A rule that both have changed. --- */

/* The user's version stays only if it may be stricter than `successor`, which may be NULL. */
static bool gives_way(
    const struct merging *merging, const struct line *own, const struct line *successor)
{
    const struct hba_rule rule = rule_of(merging, own);
    const struct hba_rule other = rule_of(merging, successor != NULL ? successor : own);

    return !is_valid_reject(&rule) &&
           (successor == NULL || hba_is(rule.method, "trust") ||
            (hba_method_is_plain(&rule) && !hba_is(other.method, "trust") &&
             (rule.type == other.type || other.type == HBA_TYPE_HOSTSSL)));
}

/* The new rule of the settings that admits the logins of the rule `id`; NULL: there is none. */
static struct line *find_successor(const struct merging *merging, uint64_t id)
{
    for (size_t i = 0; i < merging->next.count; i++) {
        struct line *line = &merging->next.items[i];

        if (hba_file_ids_are_akin(line->id, id) && find(&merging->base, line->id) == NOWHERE) {
            const struct hba_rule rule = rule_of(merging, line);

            if (!is_valid_reject(&rule)) {
                return line;
            }
        }
    }
    return NULL;
}

/* Neither may undo what the other has closed: a removed rule must not come back as `hostssl`, and
 * a rule that was turned into `trust` must not outlive its original. */
static void resolve_conflict(struct merging *merging, uint64_t id)
{
    struct line *successor = find_successor(merging, id);
    struct lines *file = &merging->file;
    bool is_replaced = false;

    for (size_t i = file->count; i-- > 0;) {
        const struct line *line = &file->items[i];

        if (is_users(line) && hba_file_ids_are_akin(line->id, id) &&
            gives_way(merging, line, successor)) {
            remove_at(file, i);
            is_replaced = true;
        }
    }
    if (successor != NULL) {
        successor->stays_out = !is_replaced && find(file, successor->id) == NOWHERE;
    }
}

static void resolve_conflicts(struct merging *merging)
{
    for (size_t i = 0; i < merging->base.count; i++) {
        const struct line *old = &merging->base.items[i];

        if (old->stays_out && find(&merging->next, old->id) == NOWHERE) {
            resolve_conflict(merging, old->id);
        }
    }
}

/* --- The changes of the settings. `at` is the place after the previous rule of the settings. ---
 */

/* It stops at an earlier rule of the settings that is an exception from the reject. */
static size_t place_reject(const struct merging *merging, const struct line *new, size_t at)
{
    const struct hba_rule reject = rule_of(merging, new);
    size_t place = at;

    for (size_t i = at; i-- > 0;) {
        const struct line *line = &merging->file.items[i];
        const struct hba_rule rule = rule_of(merging, line);

        if (line->id != 0 && !is_valid_reject(&rule) && may_overlap(&rule, &reject)) {
            if (line->rank < new->rank) {
                break;
            }
            place = i;
        }
    }
    return place;
}

static size_t place_other(const struct merging *merging, size_t at)
{
    const struct lines *file = &merging->file;
    size_t place = at;

    for (size_t i = at; i < file->count && !file->items[i].ends_list; i++) {
        const struct hba_rule rule = rule_of(merging, &file->items[i]);

        if (file->items[i].rank != NOWHERE) {
            break;
        }
        place = is_users(&file->items[i]) && may_reject(&rule) ? i + 1 : place;
    }
    return place;
}

/* Puts a new or moved rule in its place, and returns the `at` for the next one. */
static size_t place(struct merging *merging, const struct line *new, bool is_moved, size_t at)
{
    struct lines *file = &merging->file;
    const struct hba_rule rule = rule_of(merging, new);
    size_t found = find(file, new->id);

    if (is_valid_reject(&rule) && !is_moved && found < at) {
        return at; /* The user has it further up, where it may reject more. */
    }
    for (; found != NOWHERE; found = find(file, new->id)) {
        remove_at(file, found);
        at -= found < at;
    }
    if (is_valid_reject(&rule)) {
        insert(file, place_reject(merging, new, at), *new);
    } else {
        at = place_other(merging, at);
        insert(file, at, *new);
    }
    return at + 1;
}

/* Puts back a removed rule, which the mistake may have replaced. It must not pass the user's lines
 * above the mistake, even if it is a reject. */
static size_t restore(struct merging *merging, const struct line *removed, size_t at)
{
    struct lines *file = &merging->file;
    const struct hba_rule rule = rule_of(merging, removed);
    size_t mistake = 0;

    while (mistake < file->count && file->items[mistake].text != merging->mistake) {
        mistake++;
    }
    while (at < mistake && file->items[at].rank == NOWHERE) {
        at++;
    }
    at = is_valid_reject(&rule) ? at : place_other(merging, at);
    insert(file, at, *removed);
    return at + 1;
}

/* Of two rules that have changed places, the one that is now lower counts as moved. So no rule
 * rises above a reject of the user. */
static void apply_settings(struct merging *merging)
{
    size_t base_at = 0;
    size_t at = 0;

    for (size_t i = 0; i < merging->next.count; i++) {
        const struct line *line = &merging->next.items[i];
        const size_t in_base = find(&merging->base, line->id);
        const size_t in_file = find(&merging->file, line->id);
        const bool is_moved = in_base < base_at;

        if (in_base != NOWHERE && !is_moved) {
            base_at = in_base;
        }
        if (line->stays_out && !merging->restores) {
            continue;
        }
        if (merging->mistake != NULL && in_base != NOWHERE && in_file == NOWHERE) {
            at = restore(merging, line, at);
        } else if (in_base == NOWHERE || (in_file == NOWHERE ? merging->restores : is_moved)) {
            at = place(merging, line, is_moved, at);
        } else if (in_file != NOWHERE) {
            at = in_file + 1;
        }
    }
}

/* --- The result. --- */

static bool differs_from_settings(const struct merging *merging)
{
    size_t expected = 0;

    for (size_t i = 0; i < merging->file.count; i++) {
        const struct line *line = &merging->file.items[i];

        if (line->is_set_aside || hba_file_is_set_aside(line->text) ||
            (line->id != 0 && line->rank > expected)) {
            return true;
        }
        expected += line->rank == expected;
    }
    return expected < merging->next.count;
}

/* It quotes no option, which may be a password. */
static void add_fault(const struct hba_rule *rule, const char *line, struct text *out)
{
    const size_t length = out->length;

    if (hba_word_has(rule->culprit, '=')) {
        text_add(out, "an option is unknown, misplaced, or not valid for this method");
        return;
    }
    hba_find_fault(line, out);
    if (out->length == length) {
        text_add(out, "\"");
        hba_add_word(out, rule->culprit);
        text_add(out, "\" is not valid in this place");
    }
}

static void add_reason(
    const struct merging *merging, const struct hba_merge *merge, const struct line *line,
    struct text *out)
{
    const struct hba_rule rule = rule_of(merging, line);

    if (is_invalid(&rule)) {
        add_fault(&rule, line->text, out);
    } else if (merging->mistake != NULL) {
        text_add(out, "it could admit logins that the invalid line above was meant to refuse");
    } else if (merge->base == NULL) {
        text_add(out, "it may be a rule that the settings no longer have");
    } else {
        text_add(
            out, "PostgreSQL could not load the file, perhaps because of that line; see its log");
    }
}

/* A line has the same offset in `bytes` as in the edited text. */
static void add_first_reason(
    const struct merging *merging, const struct hba_merge *merge, struct text *why)
{
    for (size_t i = 0; i < merging->file.count; i++) {
        const struct line *line = &merging->file.items[i];
        size_t number = 1;

        if (line->is_set_aside) {
            for (size_t k = 0; k < (size_t)(line->text - merging->file.bytes); k++) {
                number += merge->edited[k] == '\n';
            }
            text_addf(why, "line %zu: ", number);
            add_reason(merging, merge, line, why);
            return;
        }
    }
}

/* A blank keeps a last backslash from continuing the line. */
static void add_lines(
    const struct merging *merging, const struct hba_merge *merge, struct text *out)
{
    for (size_t i = 0; i < merging->file.count; i++) {
        const struct line *line = &merging->file.items[i];

        if (line->is_set_aside) {
            text_add(out, REASON_PREFIX);
            add_reason(merging, merge, line, out);
            text_add(out, ".\n");
        }
        text_addf(
            out, "%s%s%s\n", line->is_set_aside ? HBA_SET_ASIDE_MARK : "", line->text,
            hba_first_line(line->text, HBA_MAJOR_UNKNOWN).is_open ? " " : "");
    }
}

enum hba_merged hba_merge(const struct hba_merge *merge, struct text *out, struct text *why)
{
    struct merging merging = {
        .major = merge->major,
        .next = read_settings(merge->next, merge->major),
        .base = read_base(merge->base != NULL ? merge->base : merge->next),
    };
    enum hba_merged result = HBA_MERGED_KEPT;
    rule_test *test;

    merging.file = read_lines(merge->edited, merge->major, merging.next.count);
    drop_old_reasons(&merging.file);
    rank_lines(&merging);
    merging.mistake = merge->base != NULL ? find_users(&merging, is_invalid) : NULL;
    test = choose_set_aside(&merging, merge);
    merging.restores = test != NULL && test != is_doubtful;
    if (test != NULL && set_aside(&merging, test)) {
        result = HBA_MERGED_SET_ASIDE;
        add_first_reason(&merging, merge, why);
    }
    resolve_conflicts(&merging);
    apply_settings(&merging);
    if (differs_from_settings(&merging)) {
        add_lines(&merging, merge, out);
    } else {
        result = HBA_MERGED_NO_EDIT;
    }
    free_lines(&merging.file);
    free_lines(&merging.next);
    free_lines(&merging.base);
    return result;
}
