#include "pgctl/datadir/hba_bans_sys.h"

#include <stdlib.h>
#include <string.h>
#include <unistr.h>

#include "base/assert.h"
#include "conf/hba.h"
#include "pgfiles/hba_overlap.h"

#define ADDED_ON  " # added on "
#define BELOW     " # below: "
#define ABOVE     " # above: "
#define LINE_SIZE (HBA_BAN_BYTES + 1)

#define EXCEPTIONS_MAX 16 /* For each ban, so that many bans do not fill the configuration. */

#define LOCAL_MARK  "this node only" /* The user writes it into the comment of a reject. */
#define LIFTED_MARK "# This ban was lifted on the primary: "

/* --- Lists of rules. --- */

struct item {
    const char *text;     /* Without continuations. */
    struct hba_rule rule; /* Without the comment. */
    uint64_t id;
    bool is_marked; /* Each function says what this means. */
};

struct list {
    char *bytes;
    struct item *items; /* Rules, and lines that are set aside. */
    size_t count;
    struct hba_ids ids;
};

static struct list read_list(const char *text, uint32_t major)
{
    struct hba_reader reader = hba_reader_begin(text, major);
    struct list list = {.bytes = malloc(strlen(text) + 1)};
    struct hba_span span;
    size_t size = 0;

    ASSERT(list.bytes != NULL);
    while (hba_file_next_line(&reader, &span)) {
        char *copy = &list.bytes[span.text - text];

        hba_join(span, copy);
        span = hba_without_comment(hba_first_line(copy, major).span);
        if (span.length == 0 && !hba_file_is_set_aside(copy)) {
            continue;
        }
        if (list.count == size) {
            size = 2 * size + 64;
            list.items = reallocarray(list.items, size, sizeof *list.items);
            ASSERT(list.items != NULL);
        }
        list.items[list.count] =
            (struct item){.text = copy, .rule = hba_rule_parse(span), .id = hba_file_rule_id(span)};
        hba_ids_add(&list.ids, list.items[list.count].id, list.count);
        list.count++;
    }
    hba_ids_sort(&list.ids);
    return list;
}

static void free_list(struct list *list)
{
    free(list->ids.items);
    free(list->items);
    free(list->bytes);
}

static bool has(const struct hba_ids *ids, uint64_t id)
{
    return hba_ids_find(ids, id) != HBA_NOWHERE;
}

static bool is_mistake(const struct item *item)
{
    return item->rule.kind == HBA_KIND_INVALID || hba_file_is_set_aside(item->text);
}

static bool admits(const struct item *item)
{
    return item->rule.kind == HBA_KIND_RULE && !hba_rule_rejects(&item->rule);
}

static bool may_admit(const struct item *item, const struct hba_rule *ban)
{
    return item->rule.kind == HBA_KIND_INCLUDE ||
           (admits(item) && hba_rules_overlap(&item->rule, ban) != HBA_APART);
}

static bool is_utf8(struct hba_span span)
{
    return u8_check((const uint8_t *)span.text, span.length) == NULL;
}

/* It leaves out the options, which may have a password. */
static void add_rule(const struct hba_rule *rule, struct hba_span users, struct text *out)
{
    const struct hba_span fields[] = {rule->type_field,   rule->databases,    users,
                                      rule->address.host, rule->address.mask, rule->method};

    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        text_add(out, i == 0 || fields[i].length == 0 ? "" : " ");
        text_add_bytes(out, fields[i].text, fields[i].length);
    }
}

/* --- The comment of a stored ban. --- */

static const char *comment_of(const struct item *ban)
{
    return &ban->rule.line.text[ban->rule.line.length];
}

/* Reads the rule after the next `mark`, and moves `*at` to it. False if there is none. */
static bool take_anchor(const char **at, const char *mark, uint32_t major, struct hba_rule *rule)
{
    const char *found = strstr(*at, mark);

    if (found != NULL) {
        *at = &found[strlen(mark)];
        *rule = hba_rule_of(*at, major);
    }
    return found != NULL;
}

static bool has_local_mark(const struct item *line)
{
    return hba_rule_rejects(&line->rule) && strstr(comment_of(line), LOCAL_MARK) != NULL;
}

/* A line with LOCAL_MARK has no id, so it is never taken for a ban. */
static struct list read_own_file(const char *text, uint32_t major)
{
    struct list list = read_list(text, major);

    list.ids.count = 0;
    for (size_t i = 0; i < list.count; i++) {
        struct item *line = &list.items[i];

        if (has_local_mark(line)) {
            line->id = 0;
        }
        hba_ids_add(&list.ids, line->id, i);
    }
    hba_ids_sort(&list.ids);
    return list;
}

static size_t measure_origin(const struct item *ban)
{
    const char *below = strstr(comment_of(ban), BELOW);

    return below == NULL ? strlen(comment_of(ban)) : (size_t)(below - comment_of(ban));
}

static bool was_added_on(const struct item *ban, const char *node)
{
    return text_starts_with(comment_of(ban), ADDED_ON) &&
           measure_origin(ban) == strlen(ADDED_ON) + strlen(node) &&
           text_starts_with(&comment_of(ban)[strlen(ADDED_ON)], node);
}

/* --- The logins of the members and the daemon. --- */

static bool is_own_role(const struct hba_edit *edit, struct hba_span word)
{
    char line[LINE_SIZE];
    struct text text;

    text_init(&text, line, sizeof line);
    text_add(&text, "\n");
    hba_add_word(&text, word);
    text_add(&text, "\n");
    return strstr(edit->roles, line) != NULL;
}

/* The daemon logs in to each database, so only the address counts. */
static bool reaches(const struct hba_rule *ban, const char *logins)
{
    struct hba_reader reader = hba_reader_begin(logins, ban->line.major);
    struct hba_line line;

    while (hba_next_line(&reader, &line)) {
        struct hba_rule login = hba_rule_parse(line.span);

        login.databases = ban->databases;
        login.users = ban->users;
        if (hba_rules_overlap(ban, &login) != HBA_APART) {
            return true;
        }
    }
    return false;
}

static bool locks_out(const struct hba_edit *edit, const struct hba_rule *ban, struct hba_span word)
{
    static const char here[] = "local all all reject\n"
                               "host all all 127.0.0.1/32 reject\n"
                               "host all all ::1/128 reject\n";

    return is_own_role(edit, word) && (reaches(ban, here) || reaches(ban, edit->logins));
}

/* Adds the roles that may be banned, with commas. False if it has left one out. */
static bool add_safe_roles(
    const struct hba_edit *edit, const struct hba_rule *ban, struct text *out)
{
    struct hba_span rest = ban->users;
    bool has_all = true;

    for (struct hba_span word = hba_take_word(&rest); word.length > 0;
         word = hba_take_word(&rest)) {
        if (locks_out(edit, ban, word)) {
            has_all = false;
        } else {
            text_add(out, out->length == 0 ? "" : ",");
            text_add_bytes(out, word.text, word.length);
        }
    }
    return has_all;
}

/* --- The file of each node. --- */

/* The place of a rule that a ban names, or HBA_NOWHERE. It may have got another type or method. */
static size_t find_anchor(const struct list *rules, const struct hba_rule *anchor)
{
    const uint64_t id = hba_file_rule_id(anchor->line);
    const struct hba_ids akin = hba_ids_akin(&rules->ids, id);
    size_t at = hba_ids_find(&rules->ids, id);

    for (size_t i = 0; !has(&rules->ids, id) && i < akin.count; i++) {
        if (akin.items[i].at < at && admits(&rules->items[akin.items[i].at])) {
            at = akin.items[i].at;
        }
    }
    return at;
}

static bool is_for_users_of(const struct item *item, const struct hba_rule *rules, size_t count)
{
    for (size_t i = 0; admits(item) && i < count; i++) {
        if (hba_words_equal(item->rule.users, rules[i].users)) {
            return true;
        }
    }
    return false;
}

struct place {
    size_t at; /* The number of rules above the ban. */
    /* The nearest exception is missing, and names roles. A rule for all roles is rarely meant as an
     * exception, and often has an address that differs on each node. */
    bool lacks_exception;
};

/* A ban follows the exceptions that remain, and the rules that replace the others. Those come next,
 * are for the same roles, and cannot be taken for the first rule that the ban overrides. */
static struct place find_place(const struct list *rules, const struct item *ban)
{
    const uint32_t major = ban->rule.line.major;
    struct hba_rule lost[EXCEPTIONS_MAX];
    struct hba_rule overridden;
    struct hba_rule rule;
    struct place place = {.at = 0};
    const char *rest = comment_of(ban);
    const bool overrides = take_anchor(&rest, ABOVE, major, &overridden);
    const size_t end = overrides ? find_anchor(rules, &overridden) : HBA_NOWHERE;
    size_t lost_count = 0;

    rest = comment_of(ban);
    for (size_t i = 0; i < EXCEPTIONS_MAX && take_anchor(&rest, BELOW, major, &rule); i++) {
        const size_t at = find_anchor(rules, &rule);

        if (at == HBA_NOWHERE) {
            lost[lost_count++] = rule;
            place.lacks_exception |=
                i == 0 && rule.kind == HBA_KIND_RULE && !hba_rule_lists_all_users(&rule);
        } else if (at >= place.at && (i == 0 || at < end)) {
            place.at = at + 1;
        }
    }
    for (size_t i = place.at; lost_count > 0 && i < rules->count && i < end; i++) {
        const struct item *item = &rules->items[i];

        if (!may_admit(item, &ban->rule)) {
            continue;
        }
        if (!is_for_users_of(item, lost, lost_count) ||
            (overrides && end == HBA_NOWHERE && is_for_users_of(item, &overridden, 1))) {
            break;
        }
        place = (struct place){.at = i + 1};
    }
    return place;
}

/* The ids of the result are the places, plus 1. */
static struct hba_ids place_bans(
    const struct hba_edit *edit, const struct list *rules, const struct list *bans)
{
    struct hba_ids places = {.count = 0};

    for (size_t i = 0; i < bans->count; i++) {
        char unused[1];
        struct text roles;

        text_init(&roles, unused, sizeof unused);
        if (hba_is_ban(&bans->items[i].rule) &&
            add_safe_roles(edit, &bans->items[i].rule, &roles)) {
            hba_ids_add(&places, find_place(rules, &bans->items[i]).at + 1, i);
        }
    }
    hba_ids_sort(&places);
    return places;
}

void hba_bans_insert(const struct hba_edit *edit, const char *rules, struct text *out)
{
    struct list list = read_list(rules, HBA_MAJOR_UNKNOWN);
    struct list bans = read_list(edit->bans, HBA_MAJOR_UNKNOWN);
    struct hba_ids places = place_bans(edit, &list, &bans);
    const char *rest = rules;

    for (size_t i = 0; i < places.count; i++) {
        const struct hba_rule *ban = &bans.items[places.items[i].at].rule;
        const size_t place = places.items[i].id - 1;

        if (place > 0) {
            const size_t offset = (size_t)(list.items[place - 1].text - list.bytes);
            struct hba_reader reader = hba_reader_begin(&rules[offset], HBA_MAJOR_UNKNOWN);
            struct hba_line line;

            (void)hba_next_line(&reader, &line);
            text_add_bytes(out, rest, (size_t)(reader.rest - rest));
            rest = reader.rest;
        }
        add_rule(ban, ban->users, out);
        text_add(out, HBA_BAN_MARK "\n");
    }
    text_add(out, rest);
    free(places.items);
    free_list(&bans);
    free_list(&list);
}

/* --- A file that is the user's own. --- */

struct update {
    const struct hba_edit *edit;
    const char *file;
    const char *rest; /* Of the file; the output has what precedes it. */
    struct list lines;
    struct list bans; /* A marked ban is to be written in its place. */
    struct list record;
    struct text *out;
};

static struct update begin_update(
    const struct hba_edit *edit, const struct hba_own *own, const char *file, struct text *out)
{
    return (struct update){
        .edit = edit,
        .file = file,
        .rest = file,
        .lines = read_own_file(file, own->major),
        .bans = read_list(edit->bans, own->major),
        .record = read_list(own->record, own->major),
        .out = out,
    };
}

static void end_update(struct update *update)
{
    free_list(&update->lines);
    free_list(&update->bans);
    free_list(&update->record);
}

/* The primary's user may move or delete the line of such a ban, and the setting follows. */
static bool is_left_to_user(const struct update *update, uint64_t id)
{
    return update->edit->may_lift && has(&update->record.ids, id);
}

/* A line of the user's on the primary stays, and becomes a ban again. */
static bool is_dropped(const struct update *update, const struct item *line)
{
    return has(&update->record.ids, line->id) && !has(&update->bans.ids, line->id) &&
           (hba_file_is_ban(line->text) || !update->edit->may_lift);
}

/* The daemon's own lines are written again, because their place may have changed. */
static bool is_rewritten(const struct update *update, const struct item *line)
{
    return hba_file_is_ban(line->text) && has(&update->bans.ids, line->id) &&
           !update->edit->may_lift;
}

/* Without its exception, a ban would reject the very clients that the primary admits. */
static bool mark_bans(struct update *update, const struct hba_ids *places)
{
    bool has_all = true;

    for (size_t i = 0; i < places->count; i++) {
        struct item *ban = &update->bans.items[places->items[i].at];
        const bool is_lacking =
            !has(&update->lines.ids, ban->id) && !is_left_to_user(update, ban->id);

        ban->is_marked = is_lacking && !find_place(&update->lines, ban).lacks_exception;
        has_all = has_all && ban->is_marked == is_lacking;
    }
    for (size_t i = 0; i < update->lines.count; i++) {
        const struct item *line = &update->lines.items[i];

        if (is_rewritten(update, line)) {
            update->bans.items[hba_ids_find(&update->bans.ids, line->id)].is_marked = true;
        }
    }
    return has_all;
}

/* Copies what precedes the line, and returns where the line ends. */
static const char *reach_line(struct update *update, const struct item *line)
{
    const char *begin = &update->file[line->text - update->lines.bytes];
    struct hba_reader reader = hba_reader_begin(begin, line->rule.line.major);
    struct hba_line unused;

    text_add_bytes(update->out, update->rest, (size_t)(begin - update->rest));
    update->rest = begin;
    (void)hba_next_line(&reader, &unused);
    return reader.rest;
}

static void pass_line(struct update *update, const struct item *line)
{
    const char *end = reach_line(update, line);
    const bool leaves = is_dropped(update, line) || is_rewritten(update, line);

    if (!leaves || !hba_file_is_ban(line->text)) {
        text_add(update->out, leaves ? LIFTED_MARK : "");
        text_add_bytes(update->out, update->rest, (size_t)(end - update->rest));
    }
    update->rest = end;
}

static void add_ban(struct text *out, const struct item *ban)
{
    text_add(out, out->length == 0 || out->data[out->length - 1] == '\n' ? "" : "\n");
    add_rule(&ban->rule, ban->rule.users, out);
    text_add(out, HBA_BAN_MARK "\n");
}

bool hba_bans_apply(
    const struct hba_edit *edit, const struct hba_own *own, const char *file, struct text *out)
{
    struct update update = begin_update(edit, own, file, out);
    struct hba_ids places = place_bans(edit, &update.lines, &update.bans);
    const bool has_all = mark_bans(&update, &places);
    /* A file without rules admits nobody. HBA_ORIGINAL_MARK puts a rule inside a comment. */
    const bool may_change = update.lines.count > 0 && !hba_file_has_original(file);
    size_t next = 0;

    for (size_t place = 0; may_change && place <= update.lines.count; place++) {
        if (place == 0) { /* The comments at the top stay there. */
            (void)reach_line(&update, &update.lines.items[0]);
        } else {
            pass_line(&update, &update.lines.items[place - 1]);
        }
        for (; next < places.count && places.items[next].id - 1 == place; next++) {
            if (update.bans.items[places.items[next].at].is_marked) {
                add_ban(out, &update.bans.items[places.items[next].at]);
            }
        }
    }
    text_add(out, update.rest);
    free(places.items);
    end_update(&update);
    return has_all;
}

static void add_recorded(const struct item *ban, struct text *out)
{
    text_addf(out, "%.*s\n", (int)ban->rule.line.length, ban->rule.line.text);
}

void hba_bans_record(
    const struct hba_edit *edit, const struct hba_own *own, const char *file, struct text *out)
{
    struct update update = begin_update(edit, own, file, out);

    for (size_t i = 0; i < update.bans.count; i++) {
        const struct item *ban = &update.bans.items[i];

        if (has(&update.lines.ids, ban->id) || is_left_to_user(&update, ban->id)) {
            add_recorded(ban, out);
        }
    }
    /* The file could not be changed, so the next write tries again. */
    for (size_t i = 0; i < update.lines.count; i++) {
        if (is_dropped(&update, &update.lines.items[i])) {
            add_recorded(&update.lines.items[i], out);
        }
    }
    end_update(&update);
}

/* --- The file of the primary. --- */

void hba_bans_add_local(
    const struct hba_edit *edit, const char *file, uint32_t major, const char *local,
    struct text *out)
{
    struct list lines = read_own_file(file, major);
    struct list bans = read_list(edit->bans, major);
    struct list kept = read_list(text_equal(local, HBA_ALL_LOCAL) ? file : local, major);

    for (size_t i = 0; i < lines.count; i++) {
        const struct item *line = &lines.items[i];

        if (hba_is_ban(&line->rule) && has(&kept.ids, line->id) && !has(&bans.ids, line->id) &&
            !hba_file_is_ban(line->text)) {
            add_recorded(line, out);
        }
    }
    free_list(&kept);
    free_list(&bans);
    free_list(&lines);
}

struct survey {
    const struct hba_edit *edit;
    struct list file; /* A marked line is an exception of the user's on which clients may rely. */
    struct list bans; /* A marked ban is in the output. */
    struct list local;
    struct hba_ids written;
    struct hba_ids recorded; /* At the end of the file. */
    bool is_sound;           /* The file is whole, and has no mistake. */
    size_t *admitting;       /* The places of the lines above the present one that admit. */
    size_t admitting_count;
    struct hba_spread result;
};

static bool is_setting(const struct survey *survey, uint64_t id)
{
    return (survey->edit->is_own || has(&survey->written, id)) && !has(&survey->bans.ids, id);
}

/* A file is written from the top, so it is whole if it has the ids or the last rule. */
static bool is_whole(const struct survey *survey)
{
    const struct hba_id *last = NULL;

    for (size_t i = 0; i < survey->written.count; i++) {
        const struct hba_id *one = &survey->written.items[i];

        if (is_setting(survey, one->id) && (last == NULL || one->at > last->at)) {
            last = one;
        }
    }
    return survey->recorded.count > 0 || (last != NULL && has(&survey->file.ids, last->id));
}

static struct survey begin_survey(const struct hba_edit *edit, const char *file, uint32_t major)
{
    struct survey survey = {.edit = edit, .bans = read_list(edit->bans, major)};

    if (edit->is_own) {
        const struct list record = read_list(edit->written, major);

        survey.file = read_own_file(file, major);
        survey.written = record.ids;
        survey.is_sound = !edit->is_deferred && survey.file.count > 0;
        free(record.items);
        free(record.bytes);
    } else {
        survey.file = read_list(file, major);
        survey.written = hba_ids_read(edit->written);
        survey.recorded = hba_ids_read(file);
        survey.is_sound = is_whole(&survey);
    }
    for (size_t i = 0; i < survey.file.count; i++) {
        survey.is_sound = survey.is_sound && !is_mistake(&survey.file.items[i]);
    }
    return survey;
}

static void end_survey(struct survey *survey)
{
    free_list(&survey->file);
    free_list(&survey->bans);
    free_list(&survey->local);
    free(survey->written.items);
    free(survey->recorded.items);
    free(survey->admitting);
}

static bool is_missing(const struct survey *survey, const struct item *ban)
{
    return has(&survey->written, ban->id) && !has(&survey->file.ids, ban->id);
}

static bool is_lifted(const struct survey *survey, const struct item *ban)
{
    return survey->edit->may_lift && survey->is_sound && is_missing(survey, ban) &&
           (survey->edit->is_own || has(&survey->recorded, ban->id) ||
            was_added_on(ban, survey->edit->node));
}

struct hba_ids hba_bans_find_lifted(const struct hba_edit *edit, const char *file, uint32_t major)
{
    struct hba_ids lifted = {.count = 0};
    struct survey survey;

    if (!edit->may_lift || edit->written == NULL || edit->bans[0] == '\0') {
        return lifted;
    }
    survey = begin_survey(edit, file, major);
    for (size_t i = 0; i < survey.bans.count; i++) {
        if (is_lifted(&survey, &survey.bans.items[i])) {
            hba_ids_add(&lifted, survey.bans.items[i].id, i);
        }
    }
    hba_ids_sort(&lifted);
    end_survey(&survey);
    return lifted;
}

/* The other nodes lack this line of the user's, but may admit its clients by their settings. A line
 * for all roles is rarely meant as an exception, so it counts only if that is certain. */
static bool is_relied_on(const struct survey *survey, size_t at)
{
    const struct hba_rule *own = &survey->file.items[at].rule;
    const enum hba_overlap least = hba_rule_lists_all_users(own) ? HBA_SHARED : HBA_UNCERTAIN;

    for (size_t i = at + 1; i < survey->file.count; i++) {
        const struct item *item = &survey->file.items[i];

        if (admits(item) && is_setting(survey, item->id) &&
            hba_rules_overlap(own, &item->rule) >= least) {
            return true;
        }
    }
    return false;
}

static bool follows_manual_exception(const struct survey *survey, const struct hba_rule *ban)
{
    for (size_t i = 0; i < survey->admitting_count; i++) {
        const struct item *item = &survey->file.items[survey->admitting[i]];

        if (item->is_marked && may_admit(item, ban)) {
            return true;
        }
    }
    return false;
}

/* It adds only a rule of the settings that admits some logins of the ban, and then returns true. A
 * repeated rule never matches. */
static bool add_anchor(
    const struct survey *survey, const struct item *item, const char *mark,
    const struct hba_rule *ban, struct text *out)
{
    if (!may_admit(item, ban) || !is_setting(survey, item->id) || !is_utf8(item->rule.line) ||
        &survey->file.items[hba_ids_find(&survey->file.ids, item->id)] != item) {
        return false;
    }
    text_add(out, mark);
    if (item->rule.kind == HBA_KIND_INCLUDE) {
        text_add_bytes(out, item->rule.line.text, item->rule.line.length);
    } else {
        add_rule(&item->rule, item->rule.users, out);
    }
    return true;
}

static void add_anchors(const struct survey *survey, const struct item *line, struct text *out)
{
    const struct item *items = survey->file.items;
    size_t count = 0;

    for (size_t i = survey->admitting_count; count < EXCEPTIONS_MAX && i-- > 0;) {
        count += add_anchor(survey, &items[survey->admitting[i]], BELOW, &line->rule, out);
    }
    for (size_t i = (size_t)(line - items); count > 0 && i < survey->file.count; i++) {
        if (add_anchor(survey, &items[i], ABOVE, &line->rule, out)) {
            break;
        }
    }
    text_add(out, "\n");
}

/* A ban follows its line in the file. A tool's own file makes this node the origin. */
static void renew(
    struct survey *survey, const struct item *line, struct item *ban, struct text *out)
{
    const size_t start = out->length;

    if (ban->is_marked || !survey->is_sound || !survey->edit->may_lift ||
        !survey->edit->has_written_bans) {
        return;
    }
    ban->is_marked = true;
    text_add_bytes(out, ban->text, (size_t)(comment_of(ban) - ban->text));
    if (measure_origin(ban) == 0 ||
        (!survey->edit->is_own && survey->recorded.count == 0 && !hba_file_is_ban(line->text))) {
        text_addf(out, ADDED_ON "%s", survey->edit->node);
    } else {
        text_add_bytes(out, comment_of(ban), measure_origin(ban));
    }
    add_anchors(survey, line, out);
    survey->result.changed += out->length - start != strlen(ban->text) + 1 ||
                              !text_starts_with(&out->data[start], ban->text);
}

static void keep_local(struct survey *survey, const struct item *line, const char *why)
{
    char roles[LINE_SIZE];

    if (survey->result.why_local == NULL) {
        text_print(
            roles, sizeof roles, "%.*s", (int)line->rule.users.length, line->rule.users.text);
        text_copy_short(
            survey->result.local_roles, sizeof survey->result.local_roles,
            is_utf8(line->rule.users) ? roles : "a role");
        survey->result.why_local = why;
    }
}

static const char *find_obstacle(const struct survey *survey, const struct item *line)
{
    const struct hba_rule *rule = &line->rule;

    if (!hba_is_ban(rule) || !is_utf8(rule->line)) {
        return "it has a file, a pattern or an option, is too long, or is not valid UTF-8";
    }
    if (follows_manual_exception(survey, rule)) {
        return "the other nodes lack a manual exception above it, and would reject those clients";
    }
    if (has(&survey->local.ids, line->id)) {
        return "the node had it as a replica, and the primary did not; to keep it so, end the line "
               "with \"# " LOCAL_MARK "\"";
    }
    return NULL;
}

static void add_new(struct survey *survey, const struct item *line, struct text *out)
{
    const char *obstacle = find_obstacle(survey, line);
    char bytes[2][LINE_SIZE];
    struct text roles;
    struct text ban;
    uint64_t id;

    if (obstacle != NULL) {
        keep_local(survey, line, obstacle);
        return;
    }
    if (!survey->edit->knows_groups && hba_word_has(line->rule.users, '+')) {
        survey->result.needs_groups = true;
        return;
    }
    text_init(&roles, bytes[0], LINE_SIZE);
    text_init(&ban, bytes[1], LINE_SIZE);
    if (!add_safe_roles(survey->edit, &line->rule, &roles)) {
        keep_local(survey, line, "it could lock out the members or the daemon");
        if (survey->edit->is_own) {
            return; /* A part of the line would be added to files that have the whole line. */
        }
    }
    add_rule(&line->rule, (struct hba_span){roles.data, roles.length, line->rule.line.major}, &ban);
    id = hba_file_rule_id(hba_first_line(ban.data, line->rule.line.major).span);
    if (roles.length > 0 && !has(&survey->bans.ids, id) && !has(&survey->written, id)) {
        text_addf(out, "%s" ADDED_ON "%s", ban.data, survey->edit->node);
        add_anchors(survey, line, out);
        survey->result.changed++;
    }
}

/* An older file may have rules that the settings have dropped, or a ban that is to come back. */
static bool is_users(const struct survey *survey, const struct item *line)
{
    return !has(&survey->written, line->id) &&
           (!has(&survey->recorded, line->id) || hba_file_is_ban(line->text));
}

static void visit(struct survey *survey, size_t at, struct text *out)
{
    struct item *line = &survey->file.items[at];
    const size_t stored = hba_ids_find(&survey->bans.ids, line->id);

    if (admits(line) || (line->rule.kind == HBA_KIND_INCLUDE && is_setting(survey, line->id))) {
        line->is_marked = !is_setting(survey, line->id) && is_relied_on(survey, at);
        survey->admitting[survey->admitting_count++] = at;
    } else if (stored != HBA_NOWHERE) {
        renew(survey, line, &survey->bans.items[stored], out);
    } else if (
        hba_rule_rejects(&line->rule) && !hba_rule_lists_all_users(&line->rule) &&
        !has_local_mark(line) && is_users(survey, line) &&
        hba_ids_find(&survey->file.ids, line->id) == at) {
        add_new(survey, line, out);
    }
}

struct hba_spread hba_bans_spread(
    const struct hba_edit *edit, const char *file, uint32_t major, const char *local,
    struct text *out)
{
    struct survey survey = begin_survey(edit, file, major);

    survey.local = read_list(text_equal(local, HBA_ALL_LOCAL) ? file : local, major);
    survey.result.is_sound = survey.is_sound;
    survey.admitting = calloc(survey.file.count + 1, sizeof *survey.admitting);
    ASSERT(survey.admitting != NULL);
    /* A mistake may be meant as an exception from the rejects below it. */
    for (size_t i = 0; i < survey.file.count && !is_mistake(&survey.file.items[i]); i++) {
        visit(&survey, i, out);
    }
    for (size_t i = 0; i < survey.bans.count; i++) {
        const struct item *ban = &survey.bans.items[i];

        if (is_lifted(&survey, ban)) {
            survey.result.lifted++;
        } else if (!ban->is_marked) {
            survey.result.lacks_ban |= is_missing(&survey, ban) && survey.is_sound;
            text_addf(out, "%s\n", ban->text);
        }
    }
    end_survey(&survey);
    return survey.result;
}
