#include "cli/settings/keys.h"

#include <string.h>

#include "base/name.h"
#include "base/text.h"
#include "conf/env.h"
#include "conf/misspelt.h"
#include "conf/pgparams.h"
#include "conf/table.h"
#include "conf/tree_yaml.h"

#define POSTGRESQL "postgresql."
#define PARAMETERS POSTGRESQL "parameters."
#define FIRST_DCS  "bootstrap.dcs."
#define AUTHORITY  "tls.authority_secret"
#define OTHER      "tls.other_authority_secret"

static const struct {
    enum conf_table_id id;
    const char *prefix;
} tables[] = {
    {CONF_TABLE_POSTGRESQL_LOCAL, POSTGRESQL},
    {CONF_TABLE_POSTGRESQL_BOTH,  POSTGRESQL},
    {CONF_TABLE_LOCAL,            ""        },
};

/* The key whose path is the first `length` bytes of `path`, or NULL. */
static const struct conf_key *find(const char *path, size_t length)
{
    const struct conf_key *key = NULL;
    char start[TREE_PATH_MAX];

    if (length >= sizeof start) {
        return NULL;
    }
    memcpy(start, path, length);
    start[length] = '\0';
    for (size_t i = 0; i < ARRAY_SIZE(tables) && key == NULL; i++) {
        if (text_starts_with(start, tables[i].prefix)) {
            key = conf_table_find(conf_table(tables[i].id), start + strlen(tables[i].prefix));
        }
    }
    return key;
}

static bool has_type(const char *path, size_t length, enum conf_type type)
{
    const struct conf_key *key = find(path, length);

    return key != NULL && key->type == type;
}

bool keys_is_secret(const char *path)
{
    return has_type(path, strlen(path), CONF_TYPE_SECRET);
}

static bool is_file_of_secret(const char *path)
{
    return text_ends_with(path, ENV_FILE_KEY) &&
           has_type(path, strlen(path) - strlen(ENV_FILE_KEY), CONF_TYPE_SECRET);
}

bool keys_is_also_clusters(const char *path)
{
    return text_starts_with(path, POSTGRESQL) &&
           conf_table_match(conf_table(CONF_TABLE_POSTGRESQL_BOTH), path + strlen(POSTGRESQL)) ==
               CONF_MATCH_KEY;
}

/* --- Values --- */

static struct node *split_words(struct tree *tree, const char *text)
{
    struct node *list = tree_list(tree);

    for (const char *at = text + strspn(text, ", "); *at != '\0'; at += strspn(at, ", ")) {
        const char *word = tree_text_n(tree, at, strcspn(at, ", "));

        if (list == NULL || word == NULL) {
            return NULL;
        }
        tree_append(list, tree_string(tree, word));
        at += strlen(word);
    }
    return list;
}

/* "[fd00::1]:2222" is an address. */
static bool is_yaml(const char *text)
{
    return text[0] == '{' ||
           (text[0] == '[' && (text_ends_with(text, "]") || strstr(text, "]:") == NULL));
}

enum status keys_parse(
    struct tree *tree, const char *path, const char *text, struct node **value, struct err *err)
{
    const struct conf_key *key = find(path, strlen(path));
    const enum conf_type type = key == NULL ? CONF_TYPE_ANY : key->type;
    const enum node_kind kind = tree_plain_kind(text);

    if (text[0] == '\0' || (kind == NODE_NULL && type != CONF_TYPE_SECRET)) {
        return ERR(err, INVALID, "%s has no value; to remove it, use `settings unset`", path);
    }
    if (key != NULL && conf_type_is_open(type) && is_yaml(text)) {
        return tree_yaml_parse(tree, text, strlen(text), path, value, err);
    }
    if (type == CONF_TYPE_WORDS || type == CONF_TYPE_ADDRESSES) {
        *value = split_words(tree, text);
    } else if (type == CONF_TYPE_TEXT || type == CONF_TYPE_SECRET || type == CONF_TYPE_COMMAND) {
        *value = tree_string(tree, text);
    } else {
        *value = tree_scalar(tree, kind, text);
    }
    return tree_full(tree) ? ERR(err, FULL, "the value of %s is too large", path) : STATUS_OK;
}

void keys_flatten(struct tree *tree, const struct node *patch, struct node *changes)
{
    struct tree_walk walk;

    tree_walk_init(&walk, patch);
    while (tree_walk_next(&walk)) {
        char path[TREE_PATH_MAX];

        if (!walk.leaving && walk.node->kind != NODE_MAP) {
            tree_path(walk.node, path);
            tree_put(tree, changes, path, tree_copy(tree, walk.node));
            walk.skip = walk.node->kind == NODE_LIST;
        }
    }
}

/* --- Places --- */

/* The name within a map such as postgresql.parameters, which may have dots itself. NULL if the path
 * leads into no such map. */
static const char *find_entry(const char *path)
{
    for (const char *dot = strchr(path, '.'); dot != NULL; dot = strchr(dot + 1, '.')) {
        if (has_type(path, (size_t)(dot - path), CONF_TYPE_MAP) ||
            has_type(path, (size_t)(dot - path), CONF_TYPE_ANY)) {
            return dot + 1;
        }
    }
    return NULL;
}

/* The map for the last `name` of the path. NULL if one on the way is no map, or is missing and is
 * not to be made. */
static struct node *find_map(
    struct tree *tree, struct node *root, const char *path, bool makes, const char **name)
{
    const char *entry = find_entry(path);
    struct node *map = root;

    *name = path;
    while (*name != entry && strchr(*name, '.') != NULL) {
        const char *part = tree_text_n(tree, *name, strcspn(*name, "."));

        if (part == NULL) {
            return NULL;
        }
        if (makes && tree_get(map, part) == NULL) {
            tree_put(tree, map, part, tree_map(tree));
        }
        map = tree_child_mutable(map, part);
        if (map == NULL || map->kind != NODE_MAP) {
            return NULL;
        }
        *name += strlen(part) + 1;
    }
    return map;
}

/* A section goes with its last key. False if the file does not have the key. */
static bool remove_key(struct tree *tree, struct node *root, const char *path)
{
    const char *name = NULL;
    struct node *map = find_map(tree, root, path, false, &name);

    if (map == NULL || !tree_remove(map, name)) {
        return false;
    }
    while (map != root && map->count == 0) {
        struct node *parent = map->parent;

        tree_detach(map);
        map = parent;
    }
    return true;
}

/* A password and its file exclude each other. */
static void remove_twin(struct tree *tree, struct node *root, const char *path)
{
    char twin[TREE_PATH_MAX];

    if (keys_is_secret(path)) {
        text_print(twin, sizeof twin, "%s" ENV_FILE_KEY, path);
        (void)remove_key(tree, root, twin);
    } else if (is_file_of_secret(path)) {
        text_copy_cut(twin, strlen(path) - strlen(ENV_FILE_KEY) + 1, path);
        (void)remove_key(tree, root, twin);
    }
}

/* --- Keys without an effect --- */

static bool is_of_method(const struct node *root, const char *path)
{
    const struct node *methods = tree_get(root, POSTGRESQL "create_replica_methods");

    for (const struct node *at = methods == NULL ? NULL : methods->first; at != NULL;
         at = at->next) {
        char section[TREE_PATH_MAX];

        if (node_text(at) != NULL) {
            text_print(section, sizeof section, POSTGRESQL "%s.", at->text);
            if (text_starts_with(path, section)) {
                return true;
            }
        }
    }
    return false;
}

static enum status refuse_clusters(const char *option, const char *key, struct err *err)
{
    return ERR(
        err, INVALID,
        "%s is part of the cluster's configuration; change it for all nodes with `" CTL_NAME
        " edit-config %s %s=VALUE`",
        key, option, key);
}

static bool is_section(const char *path)
{
    for (size_t i = 0; i < ARRAY_SIZE(tables); i++) {
        if (text_starts_with(path, tables[i].prefix) &&
            conf_table_match(conf_table(tables[i].id), path + strlen(tables[i].prefix)) ==
                CONF_MATCH_SECTION) {
            return true;
        }
    }
    return false;
}

static enum status refuse_unknown(const char *path, struct err *err)
{
    if (is_section(path)) {
        return ERR(
            err, INVALID, "%s is a section; specify a key in it, such as %s.KEY", path, path);
    }
    if (misspelt_is_parameter(path)) {
        return refuse_clusters("-p", path, err);
    }
    if (!text_starts_with(path, "postgresql") &&
        conf_table_match(conf_table(CONF_TABLE_DYNAMIC), path) != CONF_MATCH_NONE) {
        return refuse_clusters("-s", path, err);
    }
    for (size_t i = 0; i < ARRAY_SIZE(tables); i++) {
        const char *prefix = tables[i].prefix;
        const char *meant = NULL;
        int length = 0;

        if (text_starts_with(path, prefix)) {
            meant = misspelt_key(conf_table(tables[i].id), path + strlen(prefix), &length);
        }
        if (meant != NULL) {
            return ERR(
                err, INVALID, "%s is not a setting; did you mean %s%.*s?", path, prefix, length,
                meant);
        }
    }
    return ERR(err, INVALID, "%s is not a setting; see docs/reference/settings.md", path);
}

static enum status check_key(const struct node *root, const char *path, struct err *err)
{
    const struct conf_key *key = find(path, strlen(path));

    if (text_starts_with(path, FIRST_DCS)) {
        return refuse_clusters("-s", path + strlen(FIRST_DCS), err);
    }
    if (text_starts_with(path, "bootstrap.")) {
        return ERR(err, INVALID, "%s is used only when a new cluster is created", path);
    }
    if (text_starts_with(path, PARAMETERS) && pgparams_is_shared(path + strlen(PARAMETERS))) {
        return refuse_clusters("-p", path + strlen(PARAMETERS), err);
    }
    if (text_equal(path, POSTGRESQL "use_slots")) {
        return refuse_clusters("-s", path, err);
    }
    if (key != NULL && key->when == CONF_WHEN_IGNORED) {
        return ERR(err, INVALID, "%s has no effect. %s", path, key->sentence);
    }
    if (key != NULL || find_entry(path) != NULL || is_file_of_secret(path) ||
        is_of_method(root, path)) {
        return STATUS_OK;
    }
    return refuse_unknown(path, err);
}

/* --- The change --- */

/* When the second authority becomes the first, the first becomes the second: other nodes still have
 * its certificates. */
static void keep_authority(struct tree *tree, struct node *root, const struct node *change)
{
    const char *other = text_equal(change->key, AUTHORITY) ? OTHER : OTHER ENV_FILE_KEY;

    if (!text_starts_with(change->key, AUTHORITY) || !tree_equal(tree_get(root, other), change)) {
        return;
    }
    if (tree_get(root, AUTHORITY) != NULL) {
        tree_put_path(tree, root, OTHER, tree_copy(tree, tree_get(root, AUTHORITY)));
        remove_twin(tree, root, OTHER);
    } else if (tree_get(root, AUTHORITY ENV_FILE_KEY) != NULL) {
        tree_put_path(
            tree, root, OTHER ENV_FILE_KEY,
            tree_copy(tree, tree_get(root, AUTHORITY ENV_FILE_KEY)));
        remove_twin(tree, root, OTHER ENV_FILE_KEY);
    }
}

static enum status unset(struct tree *tree, struct node *root, const char *path, struct err *err)
{
    if (keys_is_secret(path)) {
        remove_twin(tree, root, path);
    }
    /* Whatever the file has may go, also a key without an effect. */
    if (remove_key(tree, root, path) || is_section(path) || find(path, strlen(path)) != NULL ||
        find_entry(path) != NULL) {
        return STATUS_OK;
    }
    return check_key(root, path, err);
}

static enum status change_one(
    struct tree *tree, struct node *root, const struct node *change, struct err *err)
{
    const char *path = change->key;
    const char *name = NULL;
    struct node *map;

    if (path[0] == '\0' || text_ends_with(path, ".") || strstr(path, "..") != NULL ||
        strpbrk(path, " \t\r\n") != NULL || strlen(path) >= TREE_PATH_MAX - 1) {
        return ERR(err, INVALID, "\"%s\" is not a valid key; specify one such as log.level", path);
    }
    if (change->kind == NODE_NULL) {
        return unset(tree, root, path, err);
    }
    keep_authority(tree, root, change);
    map = find_map(tree, root, path, true, &name);
    if (map == NULL) {
        return ERR(
            err, INVALID, "%s is inside a value that is not a map; set that value as a whole",
            path);
    }
    tree_put(tree, map, name, tree_copy(tree, change));
    remove_twin(tree, root, path);
    return STATUS_OK;
}

/* The daemon would only warn of a list in `site`, which older files may have for other programs. */
static enum status check_shape(const struct node *change, struct err *err)
{
    const struct conf_key *key = find(change->key, strlen(change->key));

    if (key != NULL && !conf_type_is_open(key->type) && change->kind == NODE_LIST) {
        return ERR(err, INVALID, "%s: a list is not allowed; specify one value", change->key);
    }
    return STATUS_OK;
}

enum status keys_change(
    struct tree *tree, struct node *root, const struct node *changes, struct err *err)
{
    for (const struct node *at = changes->first; at != NULL; at = at->next) {
        if (change_one(tree, root, at, err) != STATUS_OK) {
            return err->status;
        }
    }
    /* Only now, because one change may name the method whose section another one fills. */
    for (const struct node *at = changes->first; at != NULL; at = at->next) {
        if (at->kind != NODE_NULL &&
            (check_key(root, at->key, err) != STATUS_OK || check_shape(at, err) != STATUS_OK)) {
            return err->status;
        }
    }
    return tree_full(tree) ? ERR(err, FULL, "the settings are too large") : STATUS_OK;
}
