/*
 * conf/tree_yaml.h - parses YAML text into a tree of settings, and prints a tree as YAML.
 *
 * An alias (`*name`) becomes a copy of the value that stands after its anchor (`&name`). A merge
 * key (`<<`) brings the values of other maps. The parser refuses these things and names the line:
 * tags that programs define, a key that is given twice, a key that is not plain text, and more than
 * one document.
 */
#ifndef PGBATON_CONF_TREE_YAML_H
#define PGBATON_CONF_TREE_YAML_H

#include <stddef.h>

#include "base/status.h"
#include "base/text.h"
#include "conf/problem.h"
#include "conf/tree.h"

/*
 * Parses `length` bytes. Messages name `file`. It may be NULL, and it must live as long as the
 * tree. An empty text gives an empty map. The status is INVALID with "file:line: reason", or FULL
 * if the tree has no room left.
 */
MUST_CHECK enum status tree_yaml_parse(
    struct tree *tree, const char *text, size_t length, const char *file, struct node **root,
    struct err *err);

/* The same, but a text that begins with a word processor's quote is only a mistake. */
MUST_CHECK enum status tree_yaml_parse_settings(
    struct tree *tree, const char *text, size_t length, const char *file, struct node **root,
    struct problems *problems, struct err *err);

/*
 * Adds the tree to `out` in block form. It quotes a text that YAML would read as something else.
 * The status is FULL if it does not fit.
 */
MUST_CHECK enum status tree_yaml_print(const struct node *root, struct text *out, struct err *err);

#endif
