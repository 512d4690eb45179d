#include "cli/kit/moves.h"

#include <string.h>

#include "base/assert.h"

#define VALUE_SIZE 16384

void moves_add(struct moves *moves, struct move move)
{
    ASSERT(moves->count < MOVES_MAX);
    if (move.from[0] != '\0' && move.to[0] != '\0') {
        moves->items[moves->count++] = move;
    }
}

static bool ends_name(char c)
{
    return strchr(" \t\r\n'\"`=,:;|&<>()/", c) != NULL; /* It also finds the end of the text. */
}

/* `rest` follows the path of a directory. */
static bool names_configuration(const char *rest)
{
    char name[256];
    size_t length = 0;

    rest += strspn(rest, "/");
    while (!ends_name(rest[length]) && length < sizeof name - 1) {
        length++;
    }
    text_copy_cut(name, length + 1, rest);
    return length == 0 || strstr(name, ".conf") != NULL || text_ends_with(name, ".d");
}

static bool begins_with_path(const char *text, const char *path)
{
    return text_starts_with(text, path) && ends_name(text[strlen(path)]);
}

/* `from` is "" if the text begins with no path of the moves. */
static struct move find_longest(const struct moves *moves, const char *text)
{
    struct move found = {.from = ""};

    for (uint32_t i = 0; i < moves->count; i++) {
        const struct move *move = &moves->items[i];

        if (strlen(move->from) > strlen(found.from) && begins_with_path(text, move->from) &&
            (!move->is_shared || names_configuration(text + strlen(move->from)))) {
            found = *move;
        }
        if (strlen(move->to) > strlen(found.from) && begins_with_path(text, move->to)) {
            found = (struct move){.from = move->to, .to = move->to};
        }
    }
    return found;
}

void moves_apply(const struct moves *moves, const char *text, struct text *out)
{
    bool may_begin = true;

    while (*text != '\0') {
        const struct move move = may_begin ? find_longest(moves, text) : (struct move){.from = ""};

        if (move.from[0] != '\0') {
            text_add(out, move.to);
            text += strlen(move.from);
            may_begin = false;
        } else {
            may_begin = ends_name(*text); /* A slash too: "file:///srv/data". */
            text_add_bytes(out, text++, 1);
        }
    }
}

static bool apply_to_scalar(const struct moves *moves, struct tree *tree, struct node *node)
{
    char value[VALUE_SIZE];
    struct text out;

    if (node->kind != NODE_STRING || strchr(node->text, '/') == NULL ||
        (node->key != NULL && text_ends_with(node->key, "password"))) {
        return true;
    }
    text_init(&out, value, sizeof value);
    moves_apply(moves, node->text, &out);
    if (!text_overflowed(&out) && !text_equal(value, node->text)) {
        const char *copy = tree_text(tree, value);

        node->text = copy != NULL ? copy : node->text;
    }
    return !text_overflowed(&out) && !tree_full(tree);
}

bool moves_apply_to_tree(const struct moves *moves, struct tree *tree, struct node *node)
{
    struct node *at = node;

    while (at != NULL) {
        if (!apply_to_scalar(moves, tree, at)) {
            return false;
        }
        if (at->first != NULL) {
            at = at->first;
            continue;
        }
        while (at != node && at->next == NULL) {
            at = at->parent;
        }
        at = at == node ? NULL : at->next;
    }
    return true;
}
