#include "conf/read.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/text.h"
#include "conf/conf.h"
#include "conf/value.h"

struct reader {
    struct tree *tree;
    struct problems *problems;
    char *target;
};

static bool parse_number(enum conf_type type, const char *text, int64_t *value)
{
    switch (type) {
    case CONF_TYPE_COUNT:
        return value_count(text, value);
    case CONF_TYPE_SECONDS:
        return value_seconds(text, value);
    case CONF_TYPE_BYTES:
        return value_bytes(text, value);
    case CONF_TYPE_MODE:
        return value_mode(text, value);
    case CONF_TYPE_TEXT:
    case CONF_TYPE_SECRET:
    case CONF_TYPE_COMMAND:
    case CONF_TYPE_BOOL:
    case CONF_TYPE_CHOICE:
    case CONF_TYPE_ADDRESS:
    case CONF_TYPE_LISTEN:
    case CONF_TYPE_ADDRESSES:
    case CONF_TYPE_WORDS:
    case CONF_TYPE_LINES:
    case CONF_TYPE_LIST:
    case CONF_TYPE_MAP:
    case CONF_TYPE_ANY:
    case CONF_TYPE_FIELDS:
        break;
    }
    UNREACHABLE();
}

/* One end of a range such as "1..3600"; true and no change if that end is open. */
static bool range_end(const struct conf_key *key, bool high, int64_t *end)
{
    const char *dots = strstr(key->range, "..");
    char text[32];

    if (dots == NULL) {
        return false;
    }
    if (high) {
        text_copy_cut(text, sizeof text, dots + 2);
    } else {
        const size_t length = (size_t)(dots - key->range);

        ASSERT(length < sizeof text);
        memcpy(text, key->range, length);
        text[length] = '\0';
    }
    return text[0] != '\0' && parse_number(key->type, text, end);
}

static bool in_range(const struct conf_key *key, int64_t value)
{
    int64_t end = 0;

    if (range_end(key, false, &end) && value < end) {
        return false;
    }
    return !range_end(key, true, &end) || value <= end;
}

/* The place of a word among "a|b|c", -1 if it is not there. */
static int choice_place(const char *words, const char *word)
{
    const size_t length = strlen(word);
    int place = 0;

    for (const char *at = words; length > 0; place++) {
        const size_t size = strcspn(at, "|");
        char one[32];

        ASSERT(size < sizeof one);
        memcpy(one, at, size);
        one[size] = '\0';
        if (text_equal_nocase(one, word)) {
            return place;
        }
        if (at[size] == '\0') {
            break;
        }
        at += size + 1;
    }
    return -1;
}

/* "yes" and "true" are other ways to write "on" where that is one of the words. */
static int parse_choice(const struct conf_key *key, const struct node *node, const char *text)
{
    /* Other names that Python has for levels of a log. */
    const char *word = text_equal_nocase(text, "WARN")    ? "WARNING"
                       : text_equal_nocase(text, "FATAL") ? "CRITICAL"
                                                          : text;
    const int place = choice_place(key->range, word);
    bool truth = false;

    if (place >= 0 || node == NULL || !node_bool(node, &truth)) {
        return place;
    }
    return choice_place(key->range, truth ? "on" : "off");
}

static bool is_number_type(enum conf_type type)
{
    return type == CONF_TYPE_COUNT || type == CONF_TYPE_SECONDS || type == CONF_TYPE_BYTES ||
           type == CONF_TYPE_MODE;
}

/* Of an address that has none. */
static uint16_t default_port(const struct conf_key *key)
{
    int64_t port = 0;

    return value_count(key->range, &port) ? (uint16_t)port : 0;
}

static bool has_words(const struct conf_key *key)
{
    return key->type == CONF_TYPE_CHOICE || (key->type == CONF_TYPE_TEXT && key->range[0] != '\0');
}

/* Patroni runs with a 0 here, so files that were written for it may have one. */
static bool is_borne(const struct conf_key *key, const char *text)
{
    return text != NULL && text_equal(text, "0") &&
           (text_equal(key->path, "ttl") || text_equal(key->path, "synchronous_node_count"));
}

static void wrong(const struct reader *reader, const struct conf_key *key, const struct node *node)
{
    const char *text = node_text(node);
    const bool show = text != NULL && key->type != CONF_TYPE_SECRET && strchr(text, '\n') == NULL;
    const char *form = has_words(key) ? "one of " : conf_type_text(key->type);

    if (is_borne(key, text)) {
        problem_warning(
            reader->problems, node, "0 is too low, so %s is used; specify %s", key->fallback,
            key->range);
        return;
    }
    problem_error(
        reader->problems, node, "%s%s%s is not valid; specify %s%s%s", show ? "\"" : "",
        show ? text : node_kind_text(node->kind), show ? "\"" : "", form,
        is_number_type(key->type) && key->range[0] != '\0' ? ", " : "",
        is_number_type(key->type) || has_words(key) ? key->range : "");
}

/* A scalar into its field; false if the text is not what it should be. */
static bool store_scalar(
    const struct reader *reader, const struct conf_key *key, const struct node *node,
    const char *text)
{
    void *field = reader->target + key->offset;
    int64_t number = 0;
    int place = -1;

    switch (key->type) {
    case CONF_TYPE_TEXT:
    case CONF_TYPE_SECRET:
    case CONF_TYPE_COMMAND:
        /* A wrong sslmode stays: libpq refuses it, while the default might be weaker. */
        *(const char **)field = text[0] == '\0' ? key->fallback : text;
        return !has_words(key) || text[0] == '\0' || choice_place(key->range, text) >= 0;
    case CONF_TYPE_COUNT:
    case CONF_TYPE_SECONDS:
    case CONF_TYPE_BYTES:
    case CONF_TYPE_MODE:
        if (!parse_number(key->type, text, &number) || !in_range(key, number)) {
            return false;
        }
        *(int64_t *)field = number;
        return true;
    case CONF_TYPE_BOOL:
        return node_bool(&(struct node){.kind = NODE_STRING, .text = text}, field);
    case CONF_TYPE_CHOICE:
        place = parse_choice(key, node, text);
        if (place >= 0) {
            *(int *)field = place;
        }
        return place >= 0;
    case CONF_TYPE_ADDRESS:
        return value_address(text, default_port(key), field);
    case CONF_TYPE_LISTEN:
        return value_listen(text, default_port(key), field);
    case CONF_TYPE_ADDRESSES:
    case CONF_TYPE_WORDS:
    case CONF_TYPE_LINES:
    case CONF_TYPE_LIST:
    case CONF_TYPE_MAP:
    case CONF_TYPE_ANY:
    case CONF_TYPE_FIELDS:
        break;
    }
    UNREACHABLE();
}

/* The list that a text with commas stands for. */
static const struct node *split_words(const struct reader *reader, const struct node *node)
{
    struct node *list = tree_list(reader->tree);

    if (list == NULL) {
        return NULL;
    }
    list->line = node->line;
    list->file = node->file;
    list->key = node->key;
    list->parent = node->parent;
    for (const char *at = node->text; *at != '\0';) {
        const size_t lead = strspn(at, " ,");
        size_t length = strcspn(at + lead, ",");
        const char *word = at + lead;
        struct node *child = NULL;

        at += lead + length;
        while (length > 0 && word[length - 1] == ' ') {
            length--;
        }
        if (length > 0) {
            const char *copy = tree_text_n(reader->tree, word, length);

            child = copy == NULL ? NULL : tree_string(reader->tree, copy);
            tree_append(list, child);
        }
        if (child != NULL) {
            child->line = node->line;
            child->file = node->file;
        }
    }
    return list;
}

/* A line with a colon and a space is a map, unless it is in quotes. */
static bool check_texts(const struct reader *reader, const struct node *list)
{
    bool ok = true;

    for (const struct node *child = list->first; child != NULL; child = child->next) {
        if (node_text(child) == NULL) {
            problem_error(
                reader->problems, child,
                "%s is not valid; specify text, in quotes if it contains a colon",
                node_kind_text(child->kind));
            ok = false;
        }
    }
    return ok;
}

static void store_addresses(
    const struct reader *reader, const struct conf_key *key, const struct node *list)
{
    struct conf_addresses *field = (void *)(reader->target + key->offset);

    for (const struct node *child = list->first; child != NULL; child = child->next) {
        if (field->count == ARRAY_SIZE(field->items)) {
            problem_error(reader->problems, list, CONF_TOO_MANY_PARTNERS, CONF_PARTNERS_MAX);
            return;
        }
        if (child->text == NULL ||
            !value_address(child->text, default_port(key), &field->items[field->count])) {
            problem_error(
                reader->problems, child, "\"%s\" is not valid; specify host:port",
                child->text == NULL ? node_kind_text(child->kind) : child->text);
        } else {
            field->count++;
        }
    }
}

static void store_branch(
    const struct reader *reader, const struct conf_key *key, const struct node *node)
{
    const struct node **field = (void *)(reader->target + key->offset);
    const bool splits = key->type == CONF_TYPE_WORDS || key->type == CONF_TYPE_ADDRESSES;
    const struct node *list = splits && node->text != NULL ? split_words(reader, node) : node;
    bool ok = false;

    if (list == NULL) {
        return; /* The tree is full, which is reported once, by whoever owns it. */
    }
    if (key->type == CONF_TYPE_MAP) {
        ok = list->kind == NODE_MAP;
    } else if (key->type == CONF_TYPE_ANY || key->type == CONF_TYPE_FIELDS) {
        ok = list->kind == NODE_MAP || list->kind == NODE_LIST ||
             (key->type == CONF_TYPE_FIELDS && list->text != NULL);
    } else if (key->type == CONF_TYPE_WORDS || key->type == CONF_TYPE_LINES) {
        ok = list->kind == NODE_LIST;
        if (ok && !check_texts(reader, list)) {
            return;
        }
    } else {
        ok = list->kind == NODE_LIST;
    }
    if (!ok) {
        wrong(reader, key, node);
    } else if (key->type == CONF_TYPE_ADDRESSES) {
        store_addresses(reader, key, list);
    } else {
        *field = list;
    }
}

static bool is_scalar_type(enum conf_type type)
{
    return !conf_type_is_open(type);
}

static void store_default(const struct reader *reader, const struct conf_key *key)
{
    if (is_number_type(key->type)) {
        *(int64_t *)(void *)(reader->target + key->offset) = CONF_UNSET;
    }
    if (key->fallback != NULL) {
        const bool stored = store_scalar(reader, key, NULL, key->fallback);

        ASSERT(stored); /* tests/unit/test_conf_table.c goes over all of them. */
    }
}

/* Whether it is given, and with another value than the one that asks for nothing. */
static bool is_wanted(const struct conf_key *key, const struct node *node)
{
    const char *text = node_text(node);
    bool truth = true;

    if (node == NULL || (text != NULL && text[0] == '\0')) {
        return false;
    }
    if (key->fallback == NULL || text == NULL) {
        return true;
    }
    if ((key->type == CONF_TYPE_BOOL || key->type == CONF_TYPE_CHOICE) && node_bool(node, &truth)) {
        return truth; /* Each of these is off by default. */
    }
    return !text_equal_nocase(text, key->fallback);
}

/* The values of these keys are not read: none of them could keep the daemon from running. */
static void explain_ignored(
    const struct reader *reader, const struct conf_key *key, const struct node *node)
{
    if (is_wanted(key, node)) {
        problem_warning(reader->problems, node, "has no effect here. %s", key->sentence);
    }
}

/*
 * Files come from templates, and from scripts that fill them in. Nothing here does that: a node
 * would have the name "${NODE_NAME}". A command may have such words, for its shell.
 */
static void check_filled_in(
    const struct reader *reader, const struct conf_key *key, const struct node *node)
{
    if (!value_is_template(node->text)) {
        return;
    }
    if (key->type == CONF_TYPE_TEXT) {
        problem_mistake(
            reader->problems, node, "\"%s\" is an unexpanded variable; replace it with its value",
            node->text);
    } else if (key->type == CONF_TYPE_SECRET) {
        problem_warning(
            reader->problems, node, "looks like an unexpanded variable; it is used literally");
    }
}

/*
 * YAML's | and > and a secret that was read from a file bring a line break along. It would end the
 * line of a password file, and no path or name is meant to have one. Other secrets work with it.
 */
static void check_one_line(
    const struct reader *reader, const struct conf_key *key, const struct node *node)
{
    const bool is_login =
        key->type == CONF_TYPE_SECRET && text_starts_with(key->path, "authentication.");

    if ((key->type == CONF_TYPE_TEXT || key->type == CONF_TYPE_SECRET) &&
        strpbrk(node->text, "\r\n") != NULL) {
        (is_login || key->type == CONF_TYPE_TEXT ? problem_mistake : problem_warning)(
            reader->problems, node,
            "contains a line break, which is part of the value; write it on one line, or use |- "
            "instead of |");
    }
}

static void read_key(
    const struct reader *reader, const struct conf_key *key, const struct node *root)
{
    const struct node *node = root == NULL ? NULL : tree_get(root, key->path);

    if (key->when == CONF_WHEN_IGNORED) {
        explain_ignored(reader, key, node);
        return;
    }
    if (is_scalar_type(key->type)) {
        store_default(reader, key);
    }
    if (node == NULL) {
        return;
    }
    if (!is_scalar_type(key->type)) {
        store_branch(reader, key, node);
    } else if (node->text == NULL && text_equal(key->path, "site")) {
        /* Up to 0.2.0 a file could have such a section for other programs. */
        problem_warning(
            reader->problems, node, "is ignored, because %s is not a site name",
            node_kind_text(node->kind));
    } else if (node->text == NULL || !store_scalar(reader, key, node, node->text)) {
        wrong(reader, key, node);
        return;
    } else {
        check_filled_in(reader, key, node);
        check_one_line(reader, key, node);
    }
}

static bool is_within(const char *path, const char *name)
{
    return text_starts_with(path, name) &&
           (path[strlen(name)] == '\0' || path[strlen(name)] == '.');
}

/*
 * A file may have had each of these keys for another program before it became ours, and only libpq
 * used to judge the words of its options. Such a file must still start. Add each new key here, or
 * tests/io/test_conf_released.c fails.
 */
static bool was_any_value_taken(const struct node *root, const char *path)
{
    /* clang-format off */
    static const char *const names[] = { /* Of keys, or of whole sections. */
        "accept_findings", "bootstrap.limit_logical_messages", "copy_log", "hand_over_archiving",
        "manage_synchronized_standby_slots", "manual_rejects", "on_event", "on_event_delay",
        "on_event_risk_delay", "pgbaton_operation", "pgbouncer", "pgbouncer_nodes",
        "port_probe_interval",
        "raft.wait_for_partners", "retry_timeout", "self_signed_tls", "shared_authority", "site",
        "synchronous_cross_site", "tags.novote", "tls.names", "tls.verify", "tuned_for", "vip",
        "vip_hold_logins", "vip_interface", "vip_switchover", "vip_tickle"};
    /* clang-format on */
    static const char *const endings[] = {
        ".sslmode", ".sslnegotiation", ".gssencmode", ".channel_binding", ".next_password"};
    /* With one of these two keys the section is meant for us, and a default could harm. */
    bool found = (is_within(path, "auto_backup") && tree_get(root, "auto_backup.stanza") == NULL) ||
                 (is_within(path, "tls") && tree_get(root, "tls.authority_secret") == NULL);

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        found = found || is_within(path, names[i]);
    }
    for (size_t i = 0; i < ARRAY_SIZE(endings); i++) {
        found = found || text_ends_with(path, endings[i]);
    }
    return found;
}

/* The problems from items[first] on are about the key at `path` below `root`. */
static void soften(
    const struct node *root, const char *path, struct problems *problems, uint32_t first)
{
    if (problems->count > first && was_any_value_taken(root, path)) {
        problems_tolerate(problems, first);
    }
}

void conf_read_keys(
    struct conf_table table, void *target, struct tree *tree, const struct node *root,
    struct problems *problems)
{
    const struct reader reader = {.tree = tree, .problems = problems, .target = target};

    for (size_t i = 0; i < table.count; i++) {
        const uint32_t first = problems->count;

        read_key(&reader, &table.keys[i], root);
        soften(root, table.keys[i].path, problems, first);
    }
}

static enum conf_match match_any(
    const struct conf_table *tables, size_t table_count, const struct node *node, const char *path)
{
    enum conf_match best = CONF_MATCH_NONE;

    /* A dot inside a key only looks like a path. */
    if (strchr(node->key, '.') != NULL) {
        return CONF_MATCH_NONE;
    }
    for (size_t i = 0; i < table_count && best != CONF_MATCH_KEY; i++) {
        const enum conf_match match = conf_table_match(tables[i], path);

        best = match != CONF_MATCH_NONE ? match : best;
    }
    return best;
}

/* The top of the file, and the sections whose settings people mix up with each other. */
static bool is_shared_section(const struct node *section)
{
    return section == NULL || section->key == NULL || text_equal(section->key, "bootstrap") ||
           text_equal(section->key, "dcs") || text_equal(section->key, "postgresql");
}

const char *conf_why_misplaced(const struct node *node)
{
    static const struct {
        enum conf_table_id id;
        const char *why;
    } homes[] = {
        {CONF_TABLE_LOCAL,
         "has no effect here; move it to the top level of the settings file, without indentation"          },
        {CONF_TABLE_DYNAMIC,          "is ignored here, because it is cluster-wide; set it in bootstrap.dcs "
                             "for a new cluster, or change it with edit-config"},
        {CONF_TABLE_POSTGRESQL_LOCAL, "has no effect here; move it to the postgresql section"              },
        {CONF_TABLE_POSTGRESQL_BOTH,  "has no effect here; move it to the postgresql section"              },
    };
    char path[TREE_PATH_MAX];

    /* A dot inside a key only looks like a path. */
    for (size_t i = 0; i < ARRAY_SIZE(homes) && strchr(node->key, '.') == NULL; i++) {
        if (conf_table_match(conf_table(homes[i].id), node->key) != CONF_MATCH_NONE &&
            (homes[i].id == CONF_TABLE_LOCAL || is_shared_section(node->parent))) {
            return homes[i].why;
        }
    }
    if (is_shared_section(node->parent) && strchr(node->key, '.') == NULL) {
        (void)snprintf(path, sizeof path, "bootstrap.%s", node->key);
        if (conf_table_match(conf_table(CONF_TABLE_LOCAL), path) != CONF_MATCH_NONE) {
            return "has no effect here; move it to the bootstrap section";
        }
    }
    return NULL;
}

/* A short name is the beginning of too many. */
#define HINT_LETTERS_LEAST 3

/* A key without the section around it: "username" in restapi, for restapi.authentication.username.
 * The name of the key below restapi; NULL if there is none. */
static const char *find_deeper(struct conf_table table, const char *path, size_t above)
{
    for (size_t i = 0; i < table.count; i++) {
        const char *name = table.keys[i].path;
        const char *dot = strncmp(name, path, above) == 0 ? strchr(&name[above], '.') : NULL;

        if (dot != NULL && text_equal(&dot[1], &path[above])) {
            return &name[above];
        }
    }
    return NULL;
}

const char *conf_hint(
    const struct conf_table *tables, size_t table_count, const struct node *node, const char *path,
    char hint[CONF_HINT_SIZE])
{
    const char *dot = strrchr(path, '.');
    const size_t above = dot == NULL ? 0 : (size_t)(dot - path) + 1;

    hint[0] = '\0';
    if (strchr(node->key, '.') != NULL) { /* As the documentation and our own lines name it. */
        (void)snprintf(hint, CONF_HINT_SIZE, "; use nested sections instead of dots");
        return hint;
    }
    if (strlen(&path[above]) < HINT_LETTERS_LEAST || conf_why_misplaced(node) != NULL) {
        return hint;
    }
    for (size_t i = 0; i < table_count && above > 0; i++) {
        const char *deeper = find_deeper(tables[i], path, above);

        if (deeper != NULL) {
            (void)snprintf(hint, CONF_HINT_SIZE, "; did you mean \"%s\"?", deeper);
            return hint;
        }
    }
    for (size_t i = 0; i < table_count; i++) {
        for (size_t k = 0; k < tables[i].count; k++) {
            const char *name = tables[i].keys[k].path;
            char known[CONF_HINT_SIZE / 2];

            if (strncmp(name, path, above) != 0) {
                continue;
            }
            text_copy_cut(known, sizeof known, &name[above]);
            known[strcspn(known, ".")] = '\0';
            if (strlen(known) >= HINT_LETTERS_LEAST && text_is_near(&path[above], known)) {
                (void)snprintf(hint, CONF_HINT_SIZE, "; did you mean \"%s\"?", known);
                return hint;
            }
        }
    }
    return hint;
}

void conf_read_unknown(
    const struct conf_table *tables, size_t table_count, const struct node *root,
    conf_why_unknown *why, const void *owner, struct problems *problems)
{
    char path[TREE_PATH_MAX];
    char hint[CONF_HINT_SIZE];
    size_t above = 0; /* How much of a path leads to `root`. */
    struct tree_walk walk;

    tree_path(root, path);
    above = strlen(path) + (path[0] != '\0');
    tree_walk_init(&walk, root);
    while (tree_walk_next(&walk)) {
        const struct node *node = walk.node;
        const char *reason = NULL;

        if (walk.leaving || node == root || node->key == NULL) {
            continue;
        }
        tree_path(node, path);
        switch (match_any(tables, table_count, node, path + above)) {
        case CONF_MATCH_KEY:
            walk.skip = true;
            break;
        case CONF_MATCH_SECTION:
            if (node->kind != NODE_MAP && node->kind != NODE_NULL) {
                const uint32_t first = problems->count;

                problem_error(
                    problems, node, "%s is not valid; specify a map", node_kind_text(node->kind));
                soften(root, path + above, problems, first);
                walk.skip = true;
            }
            break;
        case CONF_MATCH_NONE:
            walk.skip = true;
            reason = why(owner, node, path + above);
            if (reason != NULL) {
                problem_warning(
                    problems, node, "%s%s", reason,
                    problems_drop_warnings(problems)
                        ? ""
                        : conf_hint(tables, table_count, node, path + above, hint));
            }
            break;
        }
    }
}
