#include "conf/secrets.h"

#include <string.h>

#include "base/text.h"
#include "conf/table.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyz"
#define DIGITS  "0123456789"

#define MASKED_SIZE 4096 /* A longer text that has a secret is masked as a whole. */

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

static enum mask_kind judge_place(const struct node *node, enum secrets_source source)
{
    char whole[TREE_PATH_MAX];
    const char *path = whole;
    bool is_dynamic;

    /* The items of a list share its place. The path of each would take a search of the list. */
    for (const struct node *above = node->parent; above != NULL; above = above->parent) {
        node = above->kind == NODE_LIST ? above : node;
    }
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

/* How a node of the configuration is shown: NULL if as it is. */
static const char *mask_of(struct tree *tree, const struct node *node)
{
    const char *text = node_text(node);
    char masked[MASKED_SIZE];
    struct text out;

    if (text == NULL || text[0] == '\0') {
        return NULL;
    }
    if (judge(node, SECRETS_IN_CONFIG) != MASK_PUBLIC) {
        return MASK_STARS;
    }
    if (!has_secret_part(text)) {
        return NULL;
    }
    text_init(&out, masked, sizeof masked);
    mask_add(&out, text);
    text = text_overflowed(&out) ? NULL : tree_text(tree, masked);
    return text == NULL ? MASK_STARS : text;
}

bool secrets_mask(struct tree *tree, struct node *config)
{
    struct tree_walk walk;
    bool has_masks = false;

    tree_walk_init(&walk, config);
    while (tree_walk_next(&walk)) {
        for (struct node *child = walk.leaving ? NULL : walk.node->first; child != NULL;
             child = child->next) {
            const char *mask = mask_of(tree, child);

            if (mask != NULL) {
                child->kind = NODE_STRING;
                child->text = mask;
                has_masks = true;
            }
        }
    }
    return has_masks;
}

const struct node *secrets_find_mask(const struct node *root)
{
    struct tree_walk walk;

    tree_walk_init(&walk, root);
    while (tree_walk_next(&walk)) {
        const char *text = node_text(walk.node);

        if (text != NULL && text_equal(text, MASK_STARS)) {
            return walk.node;
        }
        for (struct mask_scan scan = mask_begin(text == NULL ? "" : text); mask_next(&scan);) {
            if (scan.length == strlen(MASK_STARS) && text_starts_with(scan.secret, MASK_STARS)) {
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
    if (text_equal(text, MASK_STARS) || judge(node, SECRETS_IN_CONFIG) != MASK_PUBLIC) {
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

/* A node of the stored configuration, and the same node as it is shown. */
struct twins {
    const struct node *stored;
    const struct node *shown;
};

/* Items that look alike are matched in their order, unless one was added or removed. */
static struct twins find_item(const struct node *item, struct twins list)
{
    struct twins at = {list.stored->first, list.shown->first};
    struct twins found = {NULL, NULL};
    uint32_t rank = 0;
    uint32_t given = 0;
    uint32_t kept = 0;
    bool differ = false;

    for (const struct node *other = item->parent->first; other != NULL; other = other->next) {
        rank = other == item ? given : rank;
        given += tree_equal(other, item);
    }
    for (; at.stored != NULL; at = (struct twins){at.stored->next, at.shown->next}) {
        if (tree_equal(item, at.shown) || tree_equal(item, at.stored)) {
            differ = differ || (kept > 0 && !tree_equal(found.stored, at.stored));
            found = kept++ <= rank ? at : found;
        }
    }
    return differ && kept != given ? (struct twins){NULL, NULL} : found;
}

static const struct node *find_child(const struct node *map, const struct node *like)
{
    return like->key == NULL ? NULL : tree_child(map, like->key);
}

/* NULL if the mask stands for nothing. A stored value may have stars of its own. */
static const struct node *find_stored(const struct node *mask, struct twins at)
{
    const struct node *parts[TREE_DEPTH_MAX + 1];
    size_t depth = 0;

    for (const struct node *part = mask; part->parent != NULL && depth < ARRAY_SIZE(parts);
         part = part->parent) {
        parts[depth++] = part;
    }
    while (depth > 0 && at.stored != NULL) {
        const struct node *part = parts[--depth];

        at = part->key == NULL && at.stored->kind == NODE_LIST
                 ? find_item(part, at)
                 : (struct twins){find_child(at.stored, part), find_child(at.shown, part)};
    }
    return at.stored != NULL && (tree_equal(mask, at.shown) || tree_equal(mask, at.stored))
               ? at.stored
               : NULL;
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

const struct node *secrets_unmask(struct tree *tree, struct node *config, const struct node *stored)
{
    struct node *shown;
    const struct node *given; /* It keeps the masks, by which the items of lists are compared. */
    struct tree_walk reading;
    struct tree_walk writing;

    if (!has_mask(config)) {
        return NULL;
    }
    given = tree_copy(tree, config);
    shown = stored == NULL ? NULL : tree_copy(tree, stored);
    (void)secrets_mask(tree, shown);
    if (tree_full(tree)) {
        return NULL;
    }
    tree_walk_init(&reading, given);
    tree_walk_init(&writing, config);
    while (tree_walk_next(&reading) && tree_walk_next(&writing)) {
        const struct node *mask = reading.leaving ? NULL : reading.node->first;

        for (struct node *child = writing.node->first; mask != NULL;
             mask = mask->next, child = child->next) {
            const struct node *value =
                is_mask(mask) ? find_stored(mask, (struct twins){stored, shown}) : mask;

            if (value == NULL) {
                return child;
            }
            child->kind = value->kind;
            child->text = value->text;
        }
    }
    return NULL;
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
