/*
 * cli/kit/rewrite.h - changes a YAML text so that it says something else, and keeps its comments.
 */
#ifndef PGBATON_CLI_KIT_REWRITE_H
#define PGBATON_CLI_KIT_REWRITE_H

#include "base/status.h"
#include "base/text.h"
#include "conf/tree.h"

/*
 * Adds to the empty `out` a text that parses as the map `wanted`. The lines of each key whose value
 * stays are those of `text`, and a new key comes at the end of its map. Of a key that changes or
 * goes, the comments stay. If the form of `text` does not allow that, as with an alias of a changed
 * value, all comments come first and all keys are printed anew. `tree` is only scratch memory.
 */
MUST_CHECK enum status rewrite_yaml(
    struct tree *tree, const char *text, const struct node *wanted, struct text *out,
    struct err *err);

#endif
