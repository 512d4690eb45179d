/*
 * cli/settings/keys.h - puts what the user has typed into the tree of a settings file.
 */
#ifndef PGBATON_CLI_SETTINGS_KEYS_H
#define PGBATON_CLI_SETTINGS_KEYS_H

#include "base/status.h"
#include "conf/tree.h"

/* True if the value of this dotted path must not stand in a command line. */
bool keys_is_secret(const char *path);

/* True if the configuration of the cluster can have this key too. The node's value then wins. */
bool keys_is_also_clusters(const char *path);

/* Makes the value of the type that the key has. Only a list or a map is read as YAML. */
MUST_CHECK enum status keys_parse(
    struct tree *tree, const char *path, const char *text, struct node **value, struct err *err);

/* Puts each value below the map `patch` into the map `changes`, under its dotted path. */
void keys_flatten(struct tree *tree, const struct node *patch, struct node *changes);

/*
 * Changes `root` by a map from dotted paths to values, in which a null removes the key. INVALID for
 * a key that would have no effect in the file of a node, with the key or the command that has one.
 */
MUST_CHECK enum status keys_change(
    struct tree *tree, struct node *root, const struct node *changes, struct err *err);

#endif
