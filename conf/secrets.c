#include "conf/secrets.h"

#include <string.h>

#include "base/text.h"
#include "conf/table.h"

#define LETTERS    "abcdefghijklmnopqrstuvwxyz"
#define DIGITS     "0123456789"

#define SECRET_LEAST 4  /* Stars for a shorter one would hit every line, and so show what it is. */
#define WORD_LEAST   8  /* Of a word in a command that may be a key, if it has a digit ... */
#define WORD_LONG    16 /* ... and if it has none. */

/* --- Trees. --- */

static enum mask_kind judge_names(const struct node *node)
{
    enum mask_kind kind = MASK_PUBLIC;

    for (; node != NULL; node = node->parent) {
        const char *key = node->key == NULL ? "" : node->key;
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

static enum mask_kind judge_place(const struct node *node, enum secrets_source source)
{
    char whole[TREE_PATH_MAX];
    const char *path = whole;
    bool is_dynamic;

    tree_path(node, whole);
    is_dynamic = source == SECRETS_IN_CONFIG || skip_prefix(&path, "bootstrap.dcs.");
    if (!skip_prefix(&path, "postgresql.")) {
        return judge_key(is_dynamic ? CONF_TABLE_DYNAMIC : CONF_TABLE_LOCAL, path);
    }
    /* Applications keep values of their own in parameters with a dot. */
    if (text_starts_with(path, "parameters") && node->key != NULL &&
        strchr(node->key, '.') != NULL) {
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

/* --- Texts. --- */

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
