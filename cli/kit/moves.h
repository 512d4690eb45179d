/*
 * cli/kit/moves.h - says in a text where directories are after an upgrade. Pure.
 *
 * Settings, commands and links may name the directories of the old version. In the new version
 * they must name its own ones, or it would depend on the way back, and write there.
 */
#ifndef PGBATON_CLI_KIT_MOVES_H
#define PGBATON_CLI_KIT_MOVES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/text.h"
#include "conf/tree.h"

#define MOVES_MAX 12

struct move {
    const char *from; /* Borrowed, like `to`. */
    const char *to;
    bool is_shared; /* Others have files there too, so only configuration files move. */
};

struct moves {
    uint32_t count;
    struct move items[MOVES_MAX];
};

/* It does nothing if one of the paths is "". Neither has a slash at its end. */
void moves_add(struct moves *moves, struct move move);

/* Adds `text` to `out` with the new paths. The longest path that fits counts. A path that is new
 * already stays, even if it lies in an old one. */
void moves_apply(const struct moves *moves, const char *text, struct text *out);

/* The same for each text in and below `node`, but for passwords. NULL is allowed. False if a text
 * becomes too long. */
MUST_CHECK bool moves_apply_to_tree(
    const struct moves *moves, struct tree *tree, struct node *node);

#endif
