/*
 * cli/edit.h - changes the configuration of the cluster before it is sent. Pure.
 *
 * The memory is that of the tree. Check tree_full() before you use a result.
 */
#ifndef PGBATON_CLI_EDIT_H
#define PGBATON_CLI_EDIT_H

#include "base/attr.h"
#include "base/status.h"
#include "base/text.h"
#include "conf/tree.h"

/* Sorts the keys of every map, so that the text does not depend on the order in which somebody
 * wrote them. */
void edit_sort(struct node *root);

/* Removes keys without a value. They mean the same as no key at all. */
void edit_drop_nulls(struct node *root);

/*
 * Puts `value` at a dotted path. Below "postgresql.parameters" the rest of the path is one key,
 * because names of parameters may contain dots. A null deletes the key, and also the maps that are
 * then empty. False if a part of the path is empty, or if the path leads through a value that is
 * not a map.
 */
MUST_CHECK bool edit_set(
    struct tree *tree, struct node *root, const char *path, struct node *value);

/* Returns a patch. If you merge it into the map `before`, you get the map `after`. */
struct node *edit_difference(
    struct tree *tree, const struct node *before, const struct node *after);

/* True if `difference` can be merged into `newest` without undoing anything that was changed
 * between `before` and `newest`. All of them are maps. */
bool edit_is_compatible(
    struct tree *tree, const struct node *before, struct node *newest,
    const struct node *difference);

/*
 * Adds a line for each cluster-wide setting of PostgreSQL in `patch` that has no effect on the node
 * whose settings file has the section `own`, because the file has another value.
 */
void edit_tell_overruled(const struct node *patch, const struct node *own, struct text *out);

/* True if this member of GET /cluster says that ALTER SYSTEM has set the parameter. */
bool edit_is_altered(const struct node *member, const char *name);

/* Adds a line for each parameter of `patch` that ALTER SYSTEM overrides on a member. */
void edit_tell_altered(const struct node *patch, const struct node *cluster, struct text *out);

/* Adds a warning for each member whose pg_hba.conf is edited, and how to take or discard the edit.
 */
void edit_tell_edited_hba(const struct node *cluster, struct text *out);

/* Adds a line for each warning that is new in `wanted`, such as of a value that is too low. */
void edit_tell_warnings(
    struct tree *tree, const struct node *before, const struct node *wanted, struct text *out);

#endif
