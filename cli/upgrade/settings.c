#include "cli/upgrade/settings.h"

#include <string.h>

#include "cli/edit.h"
#include "cli/kit/cluster.h"

#define METHOD  UPGRADE_SETTINGS_METHOD
#define METHODS "create_replica_methods"

static void put_text(const struct upgrade_settings *settings, const char *path, const char *text)
{
    tree_put_path(settings->tree, settings->root, path, tree_string(settings->tree, text));
}

/* A new cluster begins, with the configuration of the old one. */
static bool put_bootstrap(const struct upgrade_settings *settings, const struct node *config)
{
    struct node *copy = config == NULL ? NULL : tree_copy(settings->tree, config);

    if (copy == NULL) {
        (void)tree_remove(settings->root, "bootstrap");
        return !tree_full(settings->tree);
    }
    (void)tree_remove(copy, "pause");
    (void)tree_remove(copy, CLUSTER_NOTE_KEY);
    edit_sort(copy);
    tree_put_path(settings->tree, settings->root, "bootstrap.dcs", copy);
    return moves_apply_to_tree(&settings->moves, settings->tree, copy);
}

/* The daemon finds these only beside a database, and a replica begins without one. */
static void put_config(const struct upgrade_settings *settings, const char *dir)
{
    if (dir[0] != '\0') {
        put_text(settings, "postgresql.config_dir", dir);
    }
    if (!text_equal(settings->upgrade->base_name, "postgresql")) {
        put_text(settings, "postgresql.config_base_name", settings->upgrade->base_name);
    }
}

/* A method of the user's may name the old directories where we cannot see it, as pgBackRest does in
 * its own file. It would then fill the way back. So it rests until that is given up. */
static void put_methods(const struct upgrade_settings *settings, const char *reuse)
{
    struct tree *tree = settings->tree;
    struct node *methods = tree_list(tree);

    if (methods == NULL) {
        return;
    }
    if (reuse != NULL) {
        tree_append(methods, tree_string(tree, METHOD));
        put_text(settings, "postgresql." METHOD ".command", reuse);
        tree_put_path(
            tree, settings->root, "postgresql." METHOD ".no_params",
            tree_scalar(tree, NODE_BOOL, "true"));
    }
    tree_append(methods, tree_string(tree, "basebackup"));
    tree_put_path(tree, settings->root, "postgresql." METHODS, methods);
}

/* The daemon's own files, such as its certificate, stay where they are for now: a replica has the
 * new ones only after its clone. */
bool upgrade_settings_leave(
    const struct upgrade_settings *settings, const struct node *config, const char *reuse)
{
    const struct upgrade *upgrade = settings->upgrade;

    if (!put_bootstrap(settings, config) ||
        !moves_apply_to_tree(
            &settings->moves, settings->tree, tree_child_mutable(settings->root, "postgresql")) ||
        !moves_apply_to_tree(
            &settings->moves, settings->tree, tree_child_mutable(settings->root, "bootstrap"))) {
        return false;
    }
    if (upgrade != NULL) {
        put_text(settings, "postgresql.data_dir", upgrade->new_data);
        put_text(settings, "postgresql.bin_dir", upgrade->new_programs);
        put_config(settings, upgrade->new_config);
        put_methods(settings, reuse);
    }
    return !tree_full(settings->tree);
}

bool upgrade_settings_return(const struct upgrade_settings *settings, const struct node *config)
{
    if (settings->upgrade != NULL) {
        put_config(settings, settings->upgrade->old_config);
    }
    return put_bootstrap(settings, config) && !tree_full(settings->tree);
}

bool upgrade_settings_clone_by_name(const struct node *root)
{
    const struct node *postgresql = tree_child(root, "postgresql");

    for (const struct node *at = postgresql == NULL ? NULL : postgresql->first; at != NULL;
         at = at->next) {
        const char *command = node_text(tree_child(at, "command"));

        if (command != NULL && strstr(command, "pg_clonecluster_patroni") != NULL) {
            return true;
        }
    }
    return false;
}

/* A list that somebody has written since stays. */
static bool has_our_methods(const struct node *postgresql)
{
    const struct node *methods = tree_child(postgresql, METHODS);
    const char *first = methods == NULL ? NULL : node_text(methods->first);

    return first != NULL &&
           (text_equal(first, METHOD) || (methods->count == 1 && text_equal(first, "basebackup")));
}

bool upgrade_settings_stay(const struct upgrade_settings *settings, const struct node *before)
{
    struct node *postgresql = tree_child_mutable(settings->root, "postgresql");
    const struct node *methods = tree_get(before, "postgresql." METHODS);

    if (has_our_methods(postgresql)) {
        (void)tree_remove(postgresql, METHOD);
        if (upgrade_settings_clone_by_name(before)) {
            put_methods(settings, NULL);
        } else {
            tree_put(
                settings->tree, postgresql, METHODS,
                methods == NULL ? NULL : tree_copy(settings->tree, methods));
        }
    }
    return moves_apply_to_tree(&settings->moves, settings->tree, settings->root) &&
           !tree_full(settings->tree);
}
