#include "conf/limits_json.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/text.h"
#include "conf/limits.h"
#include "conf/table.h"
#include "conf/tree_json.h"

#define FIRST_CONFIG "bootstrap.dcs."
#define POSTGRESQL   "postgresql."

static size_t length_of(const char *text)
{
    return text == NULL ? 0 : strlen(text);
}

static size_t count_items(const struct node *node)
{
    size_t count = node->text == NULL ? node->count : 1;

    for (const char *at = node->text; at != NULL && *at != '\0'; at++) {
        count += *at == ',' ? 1 : 0;
    }
    return count;
}

/* The two bytes are for what stands between the texts in a file or on a command line. */
static size_t count_all_text(const struct node *root)
{
    size_t bytes = 0;
    struct tree_walk walk;

    tree_walk_init(&walk, root);
    while (tree_walk_next(&walk)) {
        if (!walk.leaving && walk.node != root) {
            bytes += walk.node->key == NULL ? 0 : strlen(walk.node->key) + 2;
            bytes += walk.node->text == NULL ? 0 : strlen(walk.node->text) + 2;
        }
    }
    return bytes;
}

static bool fits_as_json(const struct node *node, size_t max)
{
    char *json = malloc(max + 1);
    struct text text;
    struct err err;
    bool fits;

    ASSERT(json != NULL);
    text_init(&text, json, max + 1);
    fits = tree_json_print(node, 0, &text, &err) != STATUS_FULL;
    free(json);
    return fits;
}

/* The node, or its first child, that is too large; NULL: there is none. */
static const struct node *find_excess(
    const struct node *node, enum limits_measure measure, size_t max)
{
    const struct node *child = node->first;

    switch (measure) {
    case LIMITS_TEXT:
        return length_of(node->text) > max ? node : NULL;
    case LIMITS_ITEMS:
        return count_items(node) > max ? node : NULL;
    case LIMITS_ITEM_TEXT:
    case LIMITS_ITEM_NAME:
        while (child != NULL &&
               length_of(measure == LIMITS_ITEM_TEXT ? child->text : child->key) <= max) {
            child = child->next;
        }
        return child;
    case LIMITS_ALL_TEXT:
        return count_all_text(node) > max ? node : NULL;
    case LIMITS_JSON:
        return fits_as_json(node, max) ? NULL : node;
    }
    UNREACHABLE();
}

static const struct conf_key *find_key(const char *path)
{
    const bool is_below = text_starts_with(path, POSTGRESQL);
    const char *name = is_below ? &path[strlen(POSTGRESQL)] : path;
    const struct conf_key *key = conf_table_find(
        conf_table(is_below ? CONF_TABLE_POSTGRESQL_LOCAL : CONF_TABLE_LOCAL), name);

    return key != NULL
               ? key
               : conf_table_find(
                     conf_table(is_below ? CONF_TABLE_POSTGRESQL_BOTH : CONF_TABLE_DYNAMIC), name);
}

/* 0: the key is not one of a text that the daemon uses. */
static size_t limit_of_type(const char *path)
{
    const struct conf_key *key = find_key(path);

    if (key == NULL || key->when == CONF_WHEN_IGNORED) {
        return 0;
    }
    if (key->type == CONF_TYPE_COMMAND) {
        return LIMITS_COMMAND_BYTES;
    }
    if (key->type == CONF_TYPE_SECRET) {
        return LIMITS_SECRET_BYTES;
    }
    return key->type == CONF_TYPE_TEXT ? LIMITS_TEXT_BYTES : 0;
}

static void check_node(const struct node *node, const char *path, struct problems *problems)
{
    for (enum limits_measure measure = LIMITS_TEXT; measure <= LIMITS_JSON; measure++) {
        const struct limits_row *row = limits_find(path, measure);
        size_t max = row == NULL || row->is_checked_elsewhere ? 0 : row->max;
        const struct node *excess;

        if (row == NULL && measure == LIMITS_TEXT && length_of(node->text) > LIMITS_TEXT_BYTES) {
            max = limit_of_type(path);
        }
        excess = max == 0 ? NULL : find_excess(node, measure, max);
        if (excess != NULL) {
            problem_mistake(
                problems, excess, "is too large; the limit is %zu %s", max,
                limits_unit(measure, max));
        }
    }
}

void limits_check(const struct node *root, bool is_cluster, struct problems *problems)
{
    struct tree_walk walk;

    tree_walk_init(&walk, root);
    while (tree_walk_next(&walk)) {
        char whole[TREE_PATH_MAX];
        const char *path = whole;

        if (walk.leaving || walk.node == root) {
            continue;
        }
        tree_path(walk.node, whole);
        path += !is_cluster && text_starts_with(whole, FIRST_CONFIG) ? strlen(FIRST_CONFIG) : 0;
        /* Other programs keep what they like among the settings of the cluster. */
        if ((is_cluster || path != whole) &&
            conf_table_match(conf_table(CONF_TABLE_DYNAMIC), path) == CONF_MATCH_NONE) {
            walk.skip = true;
            continue;
        }
        walk.skip = walk.node->kind == NODE_LIST;
        check_node(walk.node, path, problems);
    }
}
