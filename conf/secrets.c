#include "conf/secrets.h"

#include <inttypes.h>
#include <string.h>

#include "base/text.h"
#include "conf/table.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyz"
#define DIGITS  "0123456789"

#define MASKED_SIZE 4096 /* A longer text that has a secret is masked as a whole. */

#define TAG_DIGITS 8
#define MASK_SIZE  (sizeof MASK_STARS "()" + TAG_DIGITS)

#define SECRET_LEAST 4  /* Stars for a shorter one would hit every line, and so show what it is. */
#define WORD_LEAST   8  /* Of a word in a command that may be a key, if it has a digit ... */
#define WORD_LONG    16 /* ... and if it has none. */

/* --- The rule. --- */

static enum mask_kind judge_names(const struct node *node)
{
    enum mask_kind kind = MASK_PUBLIC;

    for (; node != NULL; node = node->parent) {
        /* A slot may be called "orders_token". */
        const bool is_slot = node->parent != NULL && node->parent->key != NULL &&
                             text_ends_with(node->parent->key, "slots");
        const char *key = node->key == NULL || is_slot ? "" : node->key;
        const enum mask_kind own =
            text_equal_nocase(key, "environment") ? MASK_DOUBTFUL : mask_judge_name(key);

        kind = own > kind ? own : kind;
    }
    return kind;
}

static enum mask_kind judge_key(enum conf_table_id id, const char *path)
{
    const struct conf_key *key = conf_table_find(conf_table(id), path);

    if (key != NULL && key->type == CONF_TYPE_SECRET) {
        return MASK_SECRET;
    }
    return (key != NULL && key->type == CONF_TYPE_COMMAND) ||
                   conf_table_match(conf_table(id), path) != CONF_MATCH_KEY
               ? MASK_DOUBTFUL
               : MASK_PUBLIC;
}

static bool skip_prefix(const char **path, const char *prefix)
{
    const bool has_it = text_starts_with(*path, prefix);

    *path += has_it ? strlen(prefix) : 0;
    return has_it;
}

/* Applications keep values of their own in parameters with a dot. */
static bool is_custom(const char *parameter)
{
    return strchr(parameter, '.') != NULL;
}

/* The items of a list share its place. The path of each would take a search of the list. */
static const struct node *place_of(const struct node *node)
{
    for (const struct node *above = node->parent; above != NULL; above = above->parent) {
        node = above->kind == NODE_LIST ? above : node;
    }
    return node;
}

static enum mask_kind judge_place(const struct node *node, enum secrets_source source)
{
    char whole[TREE_PATH_MAX];
    const char *path = whole;
    bool is_dynamic;

    node = place_of(node);
    tree_path(node, whole);
    is_dynamic = source == SECRETS_IN_CONFIG || skip_prefix(&path, "bootstrap.dcs.");
    if (!skip_prefix(&path, "postgresql.")) {
        return judge_key(is_dynamic ? CONF_TABLE_DYNAMIC : CONF_TABLE_LOCAL, path);
    }
    if (text_starts_with(path, "parameters") && node->key != NULL && is_custom(node->key)) {
        return MASK_DOUBTFUL;
    }
    return conf_table_match(conf_table(CONF_TABLE_POSTGRESQL_BOTH), path) == CONF_MATCH_KEY
               ? judge_key(CONF_TABLE_POSTGRESQL_BOTH, path)
               : judge_key(CONF_TABLE_POSTGRESQL_LOCAL, path);
}

static enum mask_kind judge(const struct node *node, enum secrets_source source)
{
    const enum mask_kind by_name = judge_names(node);
    const enum mask_kind by_place =
        source == SECRETS_IN_ANSWER ? MASK_PUBLIC : judge_place(node, source);
    const enum mask_kind kind = by_name > by_place ? by_name : by_place;

    return kind == MASK_DOUBTFUL && node->kind != NODE_STRING ? MASK_PUBLIC : kind;
}

static bool has_secret_part(const char *text)
{
    struct mask_scan scan = mask_begin(text);

    return mask_next(&scan);
}

bool secrets_in_parameter(const char *name, const char *value)
{
    struct node postgresql = {.kind = NODE_MAP, .key = "postgresql"};
    struct node parameters = {.kind = NODE_MAP, .key = "parameters", .parent = &postgresql};
    struct node root = {.kind = NODE_MAP};
    const struct node node = {
        .kind = tree_plain_kind(value), .key = name, .text = value, .parent = &parameters};

    postgresql.parent = &root;
    return value[0] != '\0' &&
           (judge(&node, SECRETS_IN_CONFIG) != MASK_PUBLIC || has_secret_part(value));
}

/* --- Masks in the cluster's configuration. --- */

/* How a node of the configuration is shown: NULL if as it is. `count` counts the masks. */
static const char *mask_of(
    struct tree *tree, const struct node *node, const struct secrets_tagger *tagger,
    uint32_t *count)
{
    const char *text = node_text(node);
    char mask[MASK_SIZE] = MASK_STARS;
    char masked[MASKED_SIZE];
    struct text out;
    bool is_whole;

    if (text == NULL || text[0] == '\0') {
        return NULL;
    }
    is_whole = judge(node, SECRETS_IN_CONFIG) != MASK_PUBLIC;
    if (!is_whole && !has_secret_part(text)) {
        return NULL;
    }
    if (tagger != NULL) {
        char place[TREE_PATH_MAX];

        tree_path(place_of(node), place);
        text_print(
            mask, sizeof mask, MASK_STARS "(%08" PRIx32 ")",
            tagger->tag(tagger->owner, place, text, *count));
    }
    (*count)++;
    text_init(&out, masked, sizeof masked);
    if (!is_whole) {
        mask_add_as(&out, text, mask);
    }
    text = tree_text(tree, is_whole || text_overflowed(&out) ? mask : masked);
    return text == NULL ? MASK_STARS : text;
}

bool secrets_mask(struct tree *tree, struct node *config, const struct secrets_tagger *tagger)
{
    struct tree_walk walk;
    uint32_t count = 0;

    tree_walk_init(&walk, config);
    while (tree_walk_next(&walk)) {
        for (struct node *child = walk.leaving ? NULL : walk.node->first; child != NULL;
             child = child->next) {
            const char *mask = mask_of(tree, child, tagger, &count);

            if (mask != NULL) {
                child->kind = NODE_STRING;
                child->text = mask;
            }
        }
    }
    return count > 0;
}

/* The stars, with or without a tag. */
static bool is_only_mask(const char *text, size_t length)
{
    const size_t stars = strlen(MASK_STARS);

    return text_starts_with(text, MASK_STARS) &&
           (length == stars ||
            (length == MASK_SIZE - 1 && text[stars] == '(' && text[length - 1] == ')'));
}

const struct node *secrets_find_mask(const struct node *root)
{
    struct tree_walk walk;

    tree_walk_init(&walk, root);
    while (tree_walk_next(&walk)) {
        const char *text = node_text(walk.node);

        if (text != NULL && is_only_mask(text, strlen(text))) {
            return walk.node;
        }
        for (struct mask_scan scan = mask_begin(text == NULL ? "" : text); mask_next(&scan);) {
            if (is_only_mask(scan.secret, scan.length)) {
                return walk.node;
            }
        }
    }
    return NULL;
}

/* A mask that somebody has edited counts too. Stars in a comment of pg_hba do not. */
static bool is_mask(const struct node *node)
{
    const char *text = node_text(node);

    if (text == NULL || strstr(text, MASK_STARS) == NULL) {
        return false;
    }
    if (is_only_mask(text, strlen(text)) || judge(node, SECRETS_IN_CONFIG) != MASK_PUBLIC) {
        return true;
    }
    for (struct mask_scan scan = mask_begin(text); mask_next(&scan);) {
        const char *stars = strstr(scan.secret, MASK_STARS);

        if (stars != NULL && stars < scan.secret + scan.length) {
            return true;
        }
    }
    return false;
}

/* A walk through the stored configuration, and one through the same as it is shown. */
struct twins {
    struct tree_walk stored;
    struct tree_walk shown;
};

/* After the last node it begins again. */
static void step(struct twins *at)
{
    while (!tree_walk_next(&at->stored) || !tree_walk_next(&at->shown)) {
        tree_walk_init(&at->stored, at->stored.root);
        tree_walk_init(&at->shown, at->shown.root);
    }
}

static bool share_place(const struct node *a, const struct node *b)
{
    char places[2][TREE_PATH_MAX];

    tree_path(place_of(a), places[0]);
    tree_path(place_of(b), places[1]);
    return text_equal(places[0], places[1]);
}

static bool has_text(const struct node *node, const char *text)
{
    return node_text(node) != NULL && text_equal(node->text, text);
}

/* NULL if the mask stands for nothing. A stored value may have stars of its own. The search starts
 * where the last one ended, because the masks usually keep their order. */
static const struct node *find_stored(const struct node *mask, struct twins *at)
{
    const struct tree_walk start = at->stored;

    do {
        step(at);
        if ((has_text(at->shown.node, mask->text) || has_text(at->stored.node, mask->text)) &&
            share_place(mask, at->stored.node)) {
            return at->stored.node;
        }
    } while (at->stored.node != start.node || at->stored.leaving != start.leaving);
    return NULL;
}

static bool has_mask(const struct node *config)
{
    struct tree_walk walk;

    tree_walk_init(&walk, config);
    while (tree_walk_next(&walk)) {
        if (is_mask(walk.node)) {
            return true;
        }
    }
    return false;
}

#define MORE_PATHS ", ..."

static void add_path(struct text *paths, const struct node *node)
{
    char path[TREE_PATH_MAX];

    if (text_ends_with(paths->data, MORE_PATHS)) {
        return;
    }
    tree_path(node, path);
    if (paths->length + strlen(path) + sizeof ", " MORE_PATHS > paths->size) {
        text_add(paths, MORE_PATHS);
    } else {
        text_addf(paths, "%s%s", paths->length == 0 ? "" : ", ", path);
    }
}

void secrets_unmask(
    struct tree *tree, struct node *config, const struct node *stored,
    const struct secrets_tagger *tagger, struct text *kept, struct text *stale)
{
    struct node *shown;
    struct tree_walk walk;
    struct twins at;

    if (!has_mask(config)) {
        return;
    }
    stored = stored != NULL ? stored : tree_map(tree);
    shown = stored == NULL ? NULL : tree_copy(tree, stored);
    (void)secrets_mask(tree, shown, tagger);
    if (tree_full(tree)) {
        return;
    }
    tree_walk_init(&at.stored, stored);
    tree_walk_init(&at.shown, shown);
    step(&at);
    tree_walk_init(&walk, config);
    /* A search in vain passes the whole configuration, so there are only as many as can be named.
     */
    while (!text_ends_with(stale->data, MORE_PATHS) && tree_walk_next(&walk)) {
        for (struct node *child = walk.leaving ? NULL : walk.node->first;
             child != NULL && !text_ends_with(stale->data, MORE_PATHS); child = child->next) {
            const struct node *value = is_mask(child) ? find_stored(child, &at) : child;

            if (value == NULL) {
                add_path(stale, child);
            } else if (value != child && !has_text(value, child->text)) {
                add_path(kept, child);
                child->kind = value->kind;
                child->text = value->text;
            }
        }
    }
}

static const char *without_tags(struct tree *tree, const char *text)
{
    char bare[MASKED_SIZE];
    struct text out;

    text_init(&out, bare, sizeof bare);
    for (const char *at = text; *at != '\0';) {
        const bool is_tagged =
            strnlen(at, MASK_SIZE - 1) == MASK_SIZE - 1 && is_only_mask(at, MASK_SIZE - 1);

        text_add_bytes(&out, at, is_tagged ? strlen(MASK_STARS) : 1);
        at += is_tagged ? MASK_SIZE - 1 : 1;
    }
    return text_overflowed(&out) ? text : tree_text(tree, bare);
}

const struct node *secrets_guess_unmasked(
    struct tree *tree, const struct node *config, const struct node *stored)
{
    char unused[2][TREE_PATH_MAX];
    struct tree_walk walk;
    struct node *copy;
    struct text kept;
    struct text stale;

    if (!has_mask(config)) {
        return config;
    }
    copy = tree_copy(tree, config);
    if (tree_full(tree)) {
        return NULL;
    }
    tree_walk_init(&walk, copy);
    while (!tree_full(tree) && tree_walk_next(&walk)) {
        for (struct node *child = walk.leaving ? NULL : walk.node->first; child != NULL;
             child = child->next) {
            child->text = is_mask(child) ? without_tags(tree, child->text) : child->text;
        }
    }
    text_init(&kept, unused[0], sizeof unused[0]);
    text_init(&stale, unused[1], sizeof unused[1]);
    if (!tree_full(tree)) {
        secrets_unmask(tree, copy, stored, NULL, &kept, &stale);
    }
    return tree_full(tree) ? NULL : copy;
}

/* --- A text that leaves the machine. --- */

void secrets_init(struct secrets *secrets, struct tree *tree)
{
    *secrets = (struct secrets){.tree = tree, .values = tree_list(tree), .shown = tree_list(tree)};
}

void secrets_add(struct secrets *secrets, const char *value)
{
    if (value != NULL && strlen(value) >= SECRET_LEAST && !tree_full(secrets->tree)) {
        tree_append(secrets->values, tree_string(secrets->tree, value));
    }
}

/* Paths and options stay readable in the logs. */
static void add_odd_words(struct secrets *secrets, const char *text)
{
    static const char separators[] = " \t\n\"'=;";

    while (*text != '\0') {
        const size_t length = strcspn(text, separators);

        if (strchr("/-%", text[0]) == NULL &&
            length >= (strcspn(text, DIGITS ":") < length ? WORD_LEAST : WORD_LONG)) {
            secrets_add(secrets, tree_text_n(secrets->tree, text, length));
        }
        text += length;
        text += strspn(text, separators);
    }
}

static void add_shown(struct secrets *secrets, const char *text)
{
    if (text != NULL && !tree_full(secrets->tree)) {
        tree_append(secrets->shown, tree_string(secrets->tree, text));
    }
}

static void hide_one(struct secrets *secrets, struct node *node, enum secrets_source source)
{
    const enum mask_kind kind = judge(node, source);
    const char *colon = strchr(node->text, ':');

    if (kind == MASK_PUBLIC) {
        add_shown(secrets, node->text);
        return;
    }
    if (kind == MASK_SECRET) {
        secrets_add(secrets, node->text);
        secrets_add(secrets, colon == NULL ? NULL : colon + 1); /* "name:password" */
    } else {
        add_odd_words(secrets, node->text);
    }
    node->kind = NODE_STRING;
    node->text = MASK_STARS;
}

void secrets_hide(struct secrets *secrets, struct node *root, enum secrets_source source)
{
    struct tree_walk walk;

    tree_walk_init(&walk, root);
    while (tree_walk_next(&walk)) {
        for (struct node *child = walk.leaving ? NULL : walk.node->first; child != NULL;
             child = child->next) {
            add_shown(secrets, child->key);
            if (child->text != NULL && child->text[0] != '\0') {
                hide_one(secrets, child, source);
            }
        }
    }
}

/* Stars in the place of each "postgres" would tell everybody that this is the password. */
static bool is_common_word(const struct secrets *secrets, const char *value)
{
    if (value[strspn(value, LETTERS)] != '\0') {
        return false;
    }
    for (const struct node *shown = secrets->shown->first; shown != NULL; shown = shown->next) {
        if (text_starts_with(shown->text, value)) {
            return true;
        }
    }
    return false;
}

static void mark(bool *marks, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        marks[i] = true;
    }
}

void secrets_scrub(const struct secrets *secrets, const char *text, bool *marks, struct text *out)
{
    for (struct mask_scan scan = mask_begin(text); mask_next(&scan);) {
        mark(&marks[scan.secret - text], scan.length);
    }
    for (const struct node *value = secrets->values->first; value != NULL; value = value->next) {
        const char *at = is_common_word(secrets, value->text) ? NULL : strstr(text, value->text);

        for (; at != NULL; at = strstr(at + 1, value->text)) {
            mark(&marks[at - text], strlen(value->text));
        }
    }
    for (size_t i = 0; text[i] != '\0'; i++) {
        if (!marks[i]) {
            text_add_bytes(out, &text[i], 1);
        } else if (i == 0 || !marks[i - 1]) {
            text_add(out, MASK_STARS);
        }
    }
}
