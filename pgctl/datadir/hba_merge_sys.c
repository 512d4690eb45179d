#include "pgctl/datadir/hba_merge_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "conf/hba.h"
#include "conf/hba_file.h"
#include "pgctl/datadir/hba_ids_sys.h"
#include "pgctl/format/settings.h"
#include "pgfiles/hba_overlap.h"

#define NOWHERE         HBA_NOWHERE
#define SAFE_LINE_BYTES 255 /* Each version of PostgreSQL can read a word of this length. */
#define REASON_PREFIX   "# pgbaton cannot use the next line: "

struct line {
    const char *text; /* Without continuations. NULL: the line is dropped. */
    const struct hba_rule *rule;
    uint64_t id;     /* 0 for a comment. */
    size_t rank;     /* Its place in the settings; NOWHERE if they lack it. */
    uint32_t user;   /* A checksum of its only role; 0 if it may be for several. */
    uint32_t copies; /* For a rule of the settings: how often the edited file has it. */
    bool may_admit;
    bool is_set_aside;
    bool stays_out; /* The user has removed or changed the rule that this one replaces. */
    bool ends_list; /* It rejects whatever the lines above do not admit. */
};

struct lines {
    char *bytes; /* The items point into these two. */
    struct hba_rule *rules;
    struct line *items;
    size_t count;
    struct hba_ids ids; /* Valid until an item is inserted or removed. */
};

struct merging {
    struct lines file;
    struct lines next; /* Only rules, and each of them once. */
    struct hba_ids base;
    bool is_changed;
    bool restores; /* Lines that the user has removed come back. */
    /* The text of the user's first invalid line; NULL if there is none, or the base is unknown. */
    const char *mistake;
    /* The places of the lines above `listed` that may admit. Only these can stop a reject. */
    size_t *admitting;
    size_t admitting_count;
    size_t listed;
};

/* --- Lists of lines. --- */

static const struct hba_rule no_rule = {.kind = HBA_KIND_BLANK};
static const struct line dropped = {.rule = &no_rule, .rank = NOWHERE};

static void index_lines(struct lines *lines)
{
    lines->ids.count = 0;
    for (size_t i = 0; i < lines->count; i++) {
        hba_ids_add(&lines->ids, lines->items[i].id, i);
    }
    hba_ids_sort(&lines->ids);
}

static void remove_dropped(struct lines *lines)
{
    size_t count = 0;

    for (size_t i = 0; i < lines->count; i++) {
        if (lines->items[i].text != NULL) {
            lines->items[count++] = lines->items[i];
        }
    }
    lines->count = count;
}

static bool is_valid_reject(const struct hba_rule *rule)
{
    return rule->kind != HBA_KIND_INVALID && hba_rule_rejects(rule);
}

static uint32_t sum_only_user(const struct hba_rule *rule)
{
    const struct hba_span users = rule->users;

    return hba_rule_is_whole(rule) && !hba_is_list(users) &&
                   hba_user_name(users) == HBA_NAME_PLAIN &&
                   memchr(users.text, '"', users.length) == NULL &&
                   memchr(users.text, ',', users.length) == NULL
               ? crc32c(0, users.text, users.length)
               : 0;
}

/* `rule` is the place for what the line says. */
static struct line read_line(const char *text, struct hba_span span, struct hba_rule *rule)
{
    struct line line = {.text = text, .rule = &no_rule, .id = hba_file_rule_id(span)};

    if (line.id != 0) {
        *rule = hba_rule_of(text, span.major);
        line.rule = rule;
        line.user = sum_only_user(rule);
        line.may_admit = !is_valid_reject(rule);
    }
    return line;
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
    size_t count = 1;
    struct hba_span span;
    struct hba_rule *rule;

    while (hba_file_next_line(&reader, &span)) {
        count++;
    }
    lines.items = calloc(count + spare, sizeof *lines.items);
    lines.rules = rule = calloc(count, sizeof *lines.rules);
    ASSERT(lines.bytes != NULL && lines.items != NULL && lines.rules != NULL);
    for (reader = hba_reader_begin(text, major); hba_file_next_line(&reader, &span);) {
        char *copy = &lines.bytes[span.text - text];

        hba_join(span, copy);
        if (!is_banner(copy) && (lines.count > 0 || copy[0] != '\0')) {
            lines.items[lines.count] = read_line(copy, span, rule);
            rule += lines.items[lines.count++].id != 0;
        }
    }
    index_lines(&lines);
    return lines;
}

/* A reason is obsolete once the user has restored or deleted the line below it. */
static void drop_old_reasons(struct lines *lines)
{
    const char *below = "";

    for (size_t i = lines->count; i-- > 0;) {
        if (text_starts_with(lines->items[i].text, REASON_PREFIX) &&
            !hba_file_is_set_aside(below)) {
            lines->items[i] = dropped;
        } else {
            below = lines->items[i].text;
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
        if (hba_ids_find(&lines.ids, lines.items[i].id) == i) {
            lines.items[i].rank = lines.count;
            lines.items[lines.count++] = lines.items[i];
        }
    }
    index_lines(&lines);
    return lines;
}

static void free_lines(struct lines *lines)
{
    free(lines->ids.items);
    free(lines->items);
    free(lines->rules);
    free(lines->bytes);
}

/* --- What a line is. --- */

static bool is_users(const struct line *line)
{
    return line->id != 0 && line->rank == NOWHERE;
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

static bool may_overlap(const struct line *a, const struct line *b)
{
    char unused[1];
    struct text shared;

    if (a->user != 0 && b->user != 0 && a->user != b->user) {
        return false;
    }
    text_init(&shared, unused, sizeof unused);
    return !hba_rule_is_whole(a->rule) || !hba_rule_is_whole(b->rule) ||
           hba_rule_narrow(a->rule, b->rule, &shared) != HBA_APART;
}

/* --- The user's lines. --- */

/* Drops what the settings no longer have. Each rule without a rank is then the user's. */
static void rank_lines(struct merging *merging)
{
    struct lines *file = &merging->file;
    bool is_below_settings = true;

    for (size_t i = file->count; i-- > 0;) {
        struct line *line = &file->items[i];
        const bool is_of_base = hba_ids_find(&merging->base, line->id) != NOWHERE;

        is_below_settings = is_below_settings && !is_of_base;
        line->rank = hba_ids_find(&merging->next.ids, line->id);
        line->ends_list = is_below_settings && line->id != 0 && rejects_everybody(line->rule);
        if (line->rank != NOWHERE) {
            merging->next.items[line->rank].copies++;
        } else if (is_of_base) {
            *line = dropped;
            merging->is_changed = true;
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
        const struct line *line = &merging->file.items[i];

        if (is_users(line) && test(line->rule)) {
            return line->text;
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

        is_above_mistake = is_above_mistake && line->text != merging->mistake;
        if (!is_above_mistake && is_users(line) && test(line->rule)) {
            *line = (struct line){
                .text = line->text, .rule = line->rule, .rank = NOWHERE, .is_set_aside = true};
            has_passed = true;
        }
    }
    return has_passed;
}

/* --- A rule that both have changed. --- */

/* The user's version stays only if it may be stricter than `successor`, which may be NULL. */
static bool gives_way(const struct hba_rule *own, const struct line *successor)
{
    return !is_valid_reject(own) &&
           (successor == NULL || hba_is(own->method, "trust") ||
            (hba_method_is_plain(own) && !hba_is(successor->rule->method, "trust") &&
             (own->type == successor->rule->type || successor->rule->type == HBA_TYPE_HOSTSSL)));
}

/* Whether the rule `id` differs from this one only in that it rejects. Then the user has lifted a
 * ban by changing its method, which is no conflict. */
static bool replaces_reject(const struct hba_rule *own, uint64_t id)
{
    char line[HBA_BAN_BYTES];

    text_print(
        line, sizeof line, "%.*sreject", (int)(own->method.text - own->line.text), own->line.text);
    return hba_rule_is_whole(own) &&
           hba_file_rule_id(hba_first_line(line, own->line.major).span) == id;
}

/* The new rule of the settings that admits the logins of the rule `id`; NULL: there is none. */
static struct line *find_successor(const struct merging *merging, uint64_t id)
{
    const struct hba_ids akin = hba_ids_akin(&merging->next.ids, id);
    struct line *first = NULL;

    for (size_t i = 0; i < akin.count; i++) {
        struct line *line = &merging->next.items[akin.items[i].at];

        if (line->may_admit && hba_ids_find(&merging->base, line->id) == NOWHERE &&
            (first == NULL || line < first)) {
            first = line;
        }
    }
    return first;
}

/* Neither may undo what the other has closed: a removed rule must not come back as `hostssl`, and
 * a rule that was turned into `trust` must not outlive its original. */
static void resolve_conflict(struct merging *merging, uint64_t id)
{
    const struct hba_ids akin = hba_ids_akin(&merging->file.ids, id);
    struct line *successor = find_successor(merging, id);
    bool is_replaced = false;

    for (size_t i = 0; i < akin.count; i++) {
        struct line *line = &merging->file.items[akin.items[i].at];

        if (is_users(line) && gives_way(line->rule, successor) &&
            !replaces_reject(line->rule, id)) {
            *line = dropped;
            is_replaced = merging->is_changed = true;
        }
    }
    if (successor != NULL) {
        successor->stays_out = !is_replaced && successor->copies == 0;
    }
}

static void resolve_conflicts(struct merging *merging)
{
    for (size_t i = 0; i < merging->base.count; i++) {
        const uint64_t id = merging->base.items[i].id;

        if (hba_ids_find(&merging->file.ids, id) == NOWHERE &&
            hba_ids_find(&merging->next.ids, id) == NOWHERE) {
            resolve_conflict(merging, id);
        }
    }
}

/* --- The changes of the settings. `at` is the place after the previous rule of the settings. ---
 */

static void unlist_from(struct merging *merging, size_t at)
{
    while (merging->admitting_count > 0 && merging->admitting[merging->admitting_count - 1] >= at) {
        merging->admitting_count--;
    }
    merging->listed = at < merging->listed ? at : merging->listed;
}

static void insert(struct merging *merging, size_t at, const struct line *line)
{
    struct lines *file = &merging->file;

    unlist_from(merging, at);
    memmove(&file->items[at + 1], &file->items[at], (file->count++ - at) * sizeof *line);
    file->items[at] = *line;
}

static void remove_at(struct merging *merging, size_t at)
{
    struct lines *file = &merging->file;

    unlist_from(merging, at);
    memmove(&file->items[at], &file->items[at + 1], (--file->count - at) * sizeof *file->items);
}

/* The first of that many `copies` of a rule. It is usually at `at`, so the search begins there. */
static size_t find_near(const struct lines *file, uint64_t id, uint32_t copies, size_t at)
{
    size_t first = NOWHERE;

    for (size_t step = 0, found = 0; found < copies; step++) {
        ASSERT(at + step < file->count || step < at);
        if (at + step < file->count && file->items[at + step].id == id) {
            first = first == NOWHERE ? at + step : first;
            found++;
        }
        if (step < at && file->items[at - step - 1].id == id) {
            first = at - step - 1;
            found++;
        }
    }
    return first;
}

/* It stops at an earlier rule of the settings that is an exception from the reject. */
static size_t place_reject(struct merging *merging, const struct line *new, size_t at)
{
    const struct line *items = merging->file.items;
    size_t place = at;
    size_t top = 0;

    for (unlist_from(merging, at); merging->listed < at; merging->listed++) {
        if (items[merging->listed].may_admit) {
            merging->admitting[merging->admitting_count++] = merging->listed;
        }
    }
    for (; top < merging->admitting_count; top++) {
        const struct line *line = &items[merging->admitting[top]];

        if (line->rank >= new->rank && may_overlap(line, new)) {
            break;
        }
    }
    for (size_t i = merging->admitting_count; i-- > top;) {
        const struct line *line = &items[merging->admitting[i]];

        if (may_overlap(line, new)) {
            if (line->rank < new->rank) {
                break;
            }
            place = merging->admitting[i];
        }
    }
    return place;
}

static size_t place_other(const struct merging *merging, size_t at)
{
    const struct lines *file = &merging->file;
    size_t place = at;

    for (size_t i = at; i < file->count && !file->items[i].ends_list; i++) {
        if (file->items[i].rank != NOWHERE) {
            break;
        }
        place = is_users(&file->items[i]) && may_reject(file->items[i].rule) ? i + 1 : place;
    }
    return place;
}

/* Puts a new or moved rule in its place, and returns the `at` for the next one. */
static size_t place(struct merging *merging, const struct line *new, bool is_moved, size_t at)
{
    if (!new->may_admit && !is_moved && find_near(&merging->file, new->id, new->copies, at) < at) {
        return at; /* The user has it further up, where it may reject more. */
    }
    merging->is_changed = true;
    for (uint32_t i = 0; i < new->copies; i++) {
        const size_t found = find_near(&merging->file, new->id, 1, at);

        remove_at(merging, found);
        at -= found < at;
    }
    if (new->may_admit) {
        at = place_other(merging, at);
        insert(merging, at, new);
    } else {
        insert(merging, place_reject(merging, new, at), new);
    }
    return at + 1;
}

/* Puts back a removed rule, which the mistake may have replaced. It must not pass the user's lines
 * above the mistake, even if it is a reject. */
static size_t restore(struct merging *merging, const struct line *removed, size_t at)
{
    const struct lines *file = &merging->file;
    size_t mistake = 0;

    while (mistake < file->count && file->items[mistake].text != merging->mistake) {
        mistake++;
    }
    while (at < mistake && file->items[at].rank == NOWHERE) {
        at++;
    }
    at = removed->may_admit ? place_other(merging, at) : at;
    insert(merging, at, removed);
    merging->is_changed = true;
    return at + 1;
}

/* Between the two places, the lowest rank of a line that admits some logins of the ban. That is
 * NOWHERE for the user's lines. False if there is no such line. */
static bool find_between(
    const struct lines *file, const struct line *ban, size_t a, size_t b, size_t *rank)
{
    bool is_found = false;

    *rank = NOWHERE;
    for (size_t i = a < b ? a : b; i < (a < b ? b : a); i++) {
        if (file->items[i].may_admit && may_overlap(&file->items[i], ban)) {
            *rank = file->items[i].rank < *rank ? file->items[i].rank : *rank;
            is_found = true;
        }
    }
    return is_found;
}

/* A ban moves to its place in the settings if that changes nothing. It stays below the user's own
 * exceptions, and on the primary wherever the user has put it. */
static size_t place_ban(
    struct merging *merging, const struct hba_merge *merge, const struct line *ban, bool is_moved,
    size_t at)
{
    const size_t found = find_near(&merging->file, ban->id, ban->copies, at);
    size_t rank;

    if (found == NOWHERE) {
        return hba_ids_find(&merge->lifted, ban->id) != NOWHERE ? at
                                                                : place(merging, ban, true, at);
    }
    merging->file.items[found].text = ban->text;
    if (found == at) {
        return at + 1;
    }
    if (!find_between(&merging->file, ban, found, at, &rank)) {
        remove_at(merging, found);
        at -= found < at;
        insert(merging, at, ban);
        return at + 1;
    }
    if (rank == NOWHERE || (!is_moved && (found < at || merge->may_lift))) {
        return at;
    }
    return place(merging, ban, true, at);
}

/* Of two rules that have changed places, the one that is now lower counts as moved. So no rule
 * rises above a reject of the user. */
static void apply_settings(struct merging *merging, const struct hba_merge *merge)
{
    size_t base_at = 0;
    size_t at = 0;

    merging->admitting = calloc(merging->file.count + merging->next.count + 1, sizeof(size_t));
    ASSERT(merging->admitting != NULL);
    for (size_t i = 0; i < merging->next.count; i++) {
        const struct line *line = &merging->next.items[i];
        const size_t in_base = hba_ids_find(&merging->base, line->id);
        const bool is_moved = in_base < base_at;
        size_t in_file;

        if (hba_file_is_ban(line->text)) {
            at = place_ban(merging, merge, line, is_moved, at);
            continue;
        }
        in_file = find_near(&merging->file, line->id, line->copies, at);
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
    free(merging->admitting);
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
    if (is_invalid(line->rule)) {
        add_fault(line->rule, line->text, out);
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

enum hba_merged hba_merge(
    const struct hba_merge *merge, struct text *out, struct text *why, bool *is_changed)
{
    struct merging merging = {
        .next = read_settings(merge->next, merge->major),
        .base = hba_ids_read(merge->base != NULL ? merge->base : merge->next),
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
    remove_dropped(&merging.file);
    apply_settings(&merging, merge);
    *is_changed = merging.is_changed || result == HBA_MERGED_SET_ASIDE;
    if (differs_from_settings(&merging)) {
        add_lines(&merging, merge, out);
    } else {
        result = HBA_MERGED_NO_EDIT;
    }
    free_lines(&merging.file);
    free_lines(&merging.next);
    free(merging.base.items);
    return result;
}
