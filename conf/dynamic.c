/*
 * Cluster-wide settings: the dynamic half of conf.h.
 */
#include <string.h>

#include "base/assert.h"
#include "base/text.h"
#include "conf/backup.h"
#include "conf/conf.h"
#include "conf/hba.h"
#include "conf/misspelt.h"
#include "conf/pgparams.h"
#include "conf/read.h"

static const char unknown[] = "unknown setting; it is kept, but has no effect; PostgreSQL "
                              "parameters belong in postgresql.parameters";

static const char *why_dynamic(const void *owner, const struct node *node, const char *path)
{
    const char *misplaced = conf_why_misplaced(node);

    (void)owner;
    if (text_equal(path, BACKUP_SECTION ".require_mark")) {
        return NULL; /* Up to 0.8.0 `setup` stored it. Each repository now needs its mark. */
    }
    return misplaced != NULL ? misplaced : unknown;
}

static const char *why_postgresql(const void *owner, const struct node *node, const char *path)
{
    (void)owner;
    if (conf_table_match(conf_table(CONF_TABLE_POSTGRESQL_LOCAL), path) != CONF_MATCH_NONE) {
        return "has no effect here, because it is specific to each node; set it in the settings "
               "file of each node";
    }
    if (conf_table_match(conf_table(CONF_TABLE_DYNAMIC), path) != CONF_MATCH_NONE) {
        return "has no effect here; move it up one level, next to the postgresql section";
    }
    if (node->kind == NODE_MAP && tree_child(node, "command") != NULL) {
        return NULL; /* A method that makes replicas. */
    }
    return why_dynamic(owner, node, path);
}

static bool is_slot_name(const char *name)
{
    return name[0] != '\0' && strlen(name) < 64 &&
           name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")] == '\0';
}

/* 0 for nothing, "", false and the like: a physical slot with nothing to say about it. */
static bool is_falsy(const struct node *node)
{
    bool truth = true;

    if (node->kind == NODE_NULL) {
        return true;
    }
    return node->text != NULL && (node->text[0] == '\0' || (node_bool(node, &truth) && !truth));
}

/* -1 if the word is no type; `otherwise` if there is none. */
static int slot_type(const struct node *node, int otherwise, struct problems *problems)
{
    const char *text = node_text(tree_child(node, "type"));

    if (text == NULL) {
        return otherwise;
    }
    if (text_equal(text, "physical")) {
        return CONF_SLOT_PHYSICAL;
    }
    if (text_equal(text, "logical")) {
        return CONF_SLOT_LOGICAL;
    }
    problem_error(
        problems, tree_child(node, "type"), "\"%s\" is not valid; specify physical or logical",
        text);
    return -1;
}

static void fill_slot(struct conf_slot *slot, const struct node *node)
{
    slot->database = node_text(tree_child(node, "database"));
    slot->plugin = node_text(tree_child(node, "plugin"));
    slot->cluster_type = node_text(tree_child(node, "cluster_type"));
}

/* A slot whose `database` is misspelt would be a physical one. Others may keep their own keys here.
 */
static void check_slot_keys(const struct node *slot, struct problems *problems)
{
    static const char *const names[] = {"name", "type", "database", "plugin", "cluster_type"};

    for (const struct node *at = slot->first; at != NULL; at = at->next) {
        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
            if (!text_equal(at->key, names[i]) && text_is_near(at->key, names[i])) {
                problem_warning(problems, at, "has no effect; did you mean \"%s\"?", names[i]);
            }
        }
    }
}

static bool check_slot(
    const struct conf_slot *slot, const struct node *node, struct problems *problems)
{
    const char *cluster = slot->cluster_type;

    if (!is_slot_name(slot->name)) {
        problem_error(
            problems, node,
            "\"%s\" is not a valid slot name; use at most 63 of the characters a to z, 0 to 9 and "
            "_",
            slot->name);
        return false;
    }
    if (slot->type == CONF_SLOT_LOGICAL && (slot->database == NULL || slot->plugin == NULL)) {
        problem_error(problems, node, "a logical slot requires database and plugin; specify both");
        return false;
    }
    if (cluster != NULL && !text_equal(cluster, "primary") && !text_equal(cluster, "standby")) {
        problem_error(
            problems, tree_child(node, "cluster_type"),
            "\"%s\" is not valid; specify primary or standby", cluster);
        return false;
    }
    return slot->type >= 0;
}

static void read_slot(struct conf_slots *slots, const struct node *node, struct problems *problems)
{
    struct conf_slot slot = {.name = node->key, .type = CONF_SLOT_PHYSICAL};

    if (node->kind == NODE_MAP) {
        check_slot_keys(node, problems);
        fill_slot(&slot, node);
        slot.type = slot_type(
            node,
            slot.database != NULL && slot.plugin != NULL ? CONF_SLOT_LOGICAL : CONF_SLOT_PHYSICAL,
            problems);
    } else if (!is_falsy(node)) {
        problem_error(problems, node, "%s is not valid; specify a map", node_kind_text(node->kind));
        return;
    }
    if (!check_slot(&slot, node, problems)) {
        return;
    }
    if (slots->count == CONF_SLOTS_MAX) {
        problem_error(
            problems, node, "too many slots at \"%s\"; the limit is %d", slot.name, CONF_SLOTS_MAX);
        return;
    }
    slots->items[slots->count++] = slot;
}

static bool has_children(const struct node *node)
{
    return node != NULL && node->first != NULL;
}

static void read_slots(struct conf_dynamic *dynamic, struct problems *problems)
{
    const struct node *node = dynamic->slots;

    if (!has_children(node)) {
        node = has_children(dynamic->permanent_slots) ? dynamic->permanent_slots
                                                      : dynamic->permanent_replication_slots;
    }
    for (const struct node *at = node == NULL ? NULL : node->first; at != NULL; at = at->next) {
        read_slot(&dynamic->permanent, at, problems);
    }
}

static void read_matchers(struct conf_dynamic *dynamic, struct problems *problems)
{
    struct conf_slots *slots = &dynamic->ignored_slots;
    const struct node *list = dynamic->ignore_slots;

    for (const struct node *at = list == NULL ? NULL : list->first; at != NULL; at = at->next) {
        struct conf_slot slot = {.name = node_text(tree_child(at, "name"))};

        if (at->kind != NODE_MAP) {
            problem_error(
                problems, at,
                "expected a map with the keys name, type, database or plugin, but found %s",
                node_kind_text(at->kind));
            continue;
        }
        check_slot_keys(at, problems);
        fill_slot(&slot, at);
        slot.type = slot_type(at, -1, problems);
        if (slots->count == CONF_SLOTS_MAX) {
            problem_error(problems, at, "more than %d entries; remove some", CONF_SLOTS_MAX);
            return;
        }
        slots->items[slots->count++] = slot;
    }
}

static void read_postgresql(
    const struct conf_dynamic *dynamic, struct tree *tree, struct problems *problems)
{
    const struct conf_table both = conf_table(CONF_TABLE_POSTGRESQL_BOTH);
    const bool is_synchronous = dynamic->synchronous_mode != CONF_SYNC_OFF;
    struct conf_postgresql scratch = {.root = NULL};

    if (dynamic->postgresql == NULL) {
        return;
    }
    conf_read_keys(both, &scratch, tree, dynamic->postgresql, problems);
    conf_read_unknown(&both, 1, dynamic->postgresql, why_postgresql, NULL, problems);
    pgparams_check(scratch.parameters, problems);
    conf_check_parameters(&scratch, is_synchronous, problems);
}

static void fill_in(struct conf_dynamic *dynamic, struct problems *problems)
{
    struct conf_standby_cluster *standby = &dynamic->standby_cluster;

    if (dynamic->ttl_ms > CONF_TTL_MAX_MS) {
        dynamic->ttl_ms = CONF_TTL_MAX_MS;
        problem_warning(
            problems, tree_get(dynamic->root, "ttl"),
            "is treated as 3600, because a lease lasts at most one hour");
    }
    if (tree_get(dynamic->root, "primary_start_timeout") == NULL &&
        dynamic->master_start_timeout_ms != CONF_UNSET) {
        dynamic->primary_start_timeout_ms = dynamic->master_start_timeout_ms;
    }
    if (tree_get(dynamic->root, "primary_stop_timeout") == NULL &&
        dynamic->master_stop_timeout_ms != CONF_UNSET) {
        dynamic->primary_stop_timeout_ms = dynamic->master_stop_timeout_ms;
    }
    if (!dynamic->pause || dynamic->operation.kind == NULL || dynamic->operation.node == NULL ||
        dynamic->operation.back == NULL) {
        dynamic->operation = (struct conf_operation){NULL, NULL, NULL};
    }
    standby->active =
        standby->host != NULL || standby->port != NULL || standby->restore_command != NULL;
}

/* libpq would take "10.1.0.1:5432" for a name. An IPv6 address has several colons. */
static void check_hosts(const struct conf_dynamic *dynamic, struct problems *problems)
{
    const struct conf_standby_cluster *standby = &dynamic->standby_cluster;
    const char *at = standby->host;

    if (standby->active && standby->host == NULL && standby->restore_command == NULL) {
        problem_error(
            problems, tree_get(dynamic->root, "standby_cluster.port"),
            "a port alone does not identify the source cluster; specify standby_cluster.host too");
    }
    while (at != NULL && *at != '\0') {
        const size_t length = strcspn(at, ",");
        const char *colon = memchr(at, ':', length);

        if (length > 0 && (at[0] == ' ' || at[length - 1] == ' ')) {
            problem_error(
                problems, tree_get(dynamic->root, "standby_cluster.host"),
                "PostgreSQL cannot resolve the host \"%.*s\"; remove the space", (int)length, at);
            return;
        }
        if (colon != NULL && memchr(colon + 1, ':', length - (size_t)(colon + 1 - at)) == NULL) {
            problem_error(
                problems, tree_get(dynamic->root, "standby_cluster.host"),
                "\"%.*s\" includes a port; specify the port in standby_cluster.port", (int)length,
                at);
            return;
        }
        at += length + (at[length] == ',');
    }
}

static const struct node empty_map = {.kind = NODE_MAP};

void conf_dynamic_read(
    struct conf_dynamic *dynamic, struct tree *tree, const struct node *root,
    struct problems *problems)
{
    const struct conf_table table = conf_table(CONF_TABLE_DYNAMIC);

    if (root == NULL) {
        root = &empty_map;
    }
    *dynamic = (struct conf_dynamic){.root = root};
    if (root->kind != NODE_MAP) {
        problem_error(problems, root, "%s is not valid; specify a map", node_kind_text(root->kind));
        root = &empty_map;
        dynamic->root = root;
    }
    conf_read_keys(table, dynamic, tree, root, problems);
    conf_read_unknown(&table, 1, root, why_dynamic, NULL, problems);
    fill_in(dynamic, problems);
    hba_check_bans(dynamic->manual_rejects, problems);
    if (dynamic->pause && dynamic->standby_cluster.active) {
        problem_error(
            problems, tree_get(root, "pause"),
            "a standby cluster cannot be paused; run resume, or remove standby_cluster");
    }
    if (dynamic->synchronous_mode_strict && tree_get(root, "synchronous_mode") == NULL) {
        problem_warning(
            problems, tree_get(root, "synchronous_mode_strict"),
            "has no effect without synchronous_mode; set synchronous_mode to quorum or on");
    }
    if (dynamic->manage_synchronized_standby_slots && dynamic->synchronous_mode == CONF_SYNC_OFF) {
        problem_warning(
            problems, tree_get(root, "manage_synchronized_standby_slots"),
            "has no effect without synchronous_mode; set synchronous_mode to quorum or on");
    }
    check_hosts(dynamic, problems);
    backup_settle(dynamic, problems);
    read_slots(dynamic, problems);
    read_matchers(dynamic, problems);
    read_postgresql(dynamic, tree, problems);
}

struct change {
    const struct node *before;
    struct problems *problems;
};

static bool is_new(const struct change *change, const char *path)
{
    return change->before == NULL ||
           (tree_get(change->before, path) == NULL && tree_child(change->before, path) == NULL);
}

/* A dot inside a key only looks like a path: {"postgresql.parameters.work_mem": "8MB"}. */
static bool is_written_as_path(struct conf_table table, const char *key)
{
    char first[TREE_PATH_MAX];

    text_copy_cut(first, sizeof first, key);
    first[strcspn(first, ".")] = '\0';
    return !text_equal(first, key) && conf_table_match(table, first) != CONF_MATCH_NONE;
}

/* Every other unknown key is somebody's own. `misplaced` is why it belongs elsewhere, or NULL. */
static void refuse_if_meant(
    struct conf_table table, const struct node *node, const char *path, const char *misplaced,
    struct problems *problems)
{
    const bool has_dot = strchr(node->key, '.') != NULL;
    int length = 0;
    const char *meant = has_dot ? NULL : misspelt_key(table, path, &length);
    char hint[CONF_HINT_SIZE];

    if (misplaced != NULL) {
        problem_error(problems, node, "%s", misplaced);
    } else if (meant != NULL) {
        problem_error(
            problems, node, "there is no such setting; did you mean \"%.*s\"?", length, meant);
    } else if (is_written_as_path(table, node->key) || misspelt_is_parameter(node->key)) {
        problem_error(
            problems, node,
            "there is no such setting; PostgreSQL parameters belong in postgresql.parameters%s",
            conf_hint(&table, 1, node, path, hint));
    }
}

/* Other programs may keep maps and lists here under any name that is not ours. */
static const char *refuse_new(const void *owner, const struct node *node, const char *path)
{
    const struct change *change = owner;
    const char *misplaced = conf_why_misplaced(node);

    if (text_equal(path, "bootstrap") || text_equal(path, "dcs")) {
        misplaced = "is a section of the settings file; specify its settings without this prefix, "
                    "such as synchronous_mode=quorum";
    }
    if ((node_text(node) != NULL || misplaced != NULL) && is_new(change, path)) {
        refuse_if_meant(conf_table(CONF_TABLE_DYNAMIC), node, path, misplaced, change->problems);
    }
    return NULL;
}

static const char *refuse_new_postgresql(
    const void *owner, const struct node *node, const char *path)
{
    const struct change *change = owner;
    const char *why = why_postgresql(NULL, node, path);

    if (why != NULL && is_new(change, path)) {
        refuse_if_meant(
            conf_table(CONF_TABLE_POSTGRESQL_BOTH), node, path, why == unknown ? NULL : why,
            change->problems);
    }
    return NULL;
}

static void check_new_parameters(
    const struct node *postgresql, const struct node *before, struct problems *problems)
{
    static const char *const sections[] = {
        "parameters", "parameters_primary", "parameters_replica", "parameters_standby_leader",
        "recovery_conf"};

    for (size_t i = 0; i < ARRAY_SIZE(sections); i++) {
        pgparams_check_change(
            tree_child(postgresql, sections[i]),
            before == NULL ? NULL : tree_child(before, sections[i]), i == 0, problems);
    }
}

void conf_dynamic_check_slots(const struct conf_dynamic *dynamic, struct problems *problems)
{
    const struct node *parameters = tree_child(dynamic->postgresql, "parameters");
    const struct node *level =
        parameters == NULL ? NULL : tree_child_nocase(parameters, "wal_level");

    for (uint32_t i = 0; i < dynamic->permanent.count; i++) {
        if (dynamic->permanent.items[i].type == CONF_SLOT_LOGICAL &&
            (node_text(level) == NULL || !text_equal_nocase(node_text(level), "logical"))) {
            problem_mistake(
                problems, level != NULL ? level : dynamic->root,
                "the logical slot \"%s\" requires postgresql.parameters.wal_level: logical",
                dynamic->permanent.items[i].name);
        }
    }
}

static void check_new(const struct node *root, const struct node *before, struct problems *problems)
{
    const struct conf_table table = conf_table(CONF_TABLE_DYNAMIC);
    const struct conf_table both = conf_table(CONF_TABLE_POSTGRESQL_BOTH);
    const struct node *postgresql = tree_get(root, "postgresql");
    struct change change = {.before = before, .problems = problems};

    conf_read_unknown(&table, 1, root, refuse_new, &change, problems);
    if (postgresql != NULL && postgresql->kind == NODE_MAP) {
        change.before = before == NULL ? NULL : tree_get(before, "postgresql");
        conf_read_unknown(&both, 1, postgresql, refuse_new_postgresql, &change, problems);
        check_new_parameters(postgresql, change.before, problems);
    }
}

/* What is wrong already, perhaps since an older version took it, must not hold up a pause. */
static void read_old(struct tree *tree, const struct node *before, struct problems *old)
{
    struct conf_dynamic dynamic;

    problems_init(old);
    if (before != NULL) {
        conf_dynamic_read(&dynamic, tree, before, old);
        conf_dynamic_check_slots(&dynamic, old);
        problems_refuse_mistakes(old, 0);
    }
}

bool conf_dynamic_validate(
    struct tree *tree, const struct node *root, const struct node *before,
    struct problems *problems)
{
    const uint32_t errors = problems->error_count;
    const uint32_t first = problems->count;
    struct conf_dynamic dynamic;
    struct problems old;

    conf_dynamic_read(&dynamic, tree, root, problems);
    conf_dynamic_check_slots(&dynamic, problems);
    problems_refuse_mistakes(problems, first);
    if (problems->error_count > errors) {
        read_old(tree, before, &old);
        problems_forgive(problems, &old);
    }
    check_new(dynamic.root, before, problems);
    return problems->error_count == errors;
}
