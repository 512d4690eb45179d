/*
 * conf/tree.h - the tree of settings into which YAML and JSON are parsed. Pure.
 *
 * All nodes and texts are in the memory that the caller gave to tree_init(). Nothing is freed one
 * by one. If the tree is full, its functions return NULL from then on, and tree_full() is true. It
 * is enough to check this once, after a series of calls.
 *
 * A scalar keeps its text as it was written, and a kind that says what the text looks like. The
 * words are those of YAML 1.1: on, off, yes, no. Scalars are compared as texts, so 20 and "20" are
 * the same setting. Nodes know their file and line, so that messages can name them.
 *
 * Each map has an index, so finding, putting or removing a key takes time of the order of the
 * logarithm of its size. That is why only the functions here may link nodes or change a key.
 */
#ifndef PGBATON_CONF_TREE_H
#define PGBATON_CONF_TREE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"

/* How deep maps and lists may be nested. Parsers refuse a deeper text. */
#define TREE_DEPTH_MAX 24

/* The longest dotted path that tree_path() writes, NUL included. */
#define TREE_PATH_MAX 256

enum node_kind {
    NODE_NULL,
    NODE_BOOL,   /* The text is one of the words of node_bool(). */
    NODE_INT,    /* The text is a decimal number, with at most 18 digits and no leading zero. */
    NODE_REAL,   /* The text is a decimal number with a point. */
    NODE_STRING, /* The text can be anything. */
    NODE_MAP,
    NODE_LIST,
};

struct node {
    enum node_kind kind;
    uint32_t line;    /* The first line is 1. 0: the node does not come from a text. */
    const char *file; /* For messages. NULL: the node does not come from a file. */
    const char *key;  /* The name of this node, if its parent is a map; else NULL. */
    const char *text; /* The text of a scalar, "" for NODE_NULL, NULL for maps and lists. */
    struct node *parent;
    struct node *next;  /* The sibling that follows. */
    struct node *first; /* Children of a map or list, in the order of the text. */
    struct node *last;
    uint32_t count; /* Children. */
    struct node *previous;
    struct node *index;    /* The child of a map at which the search for a key begins ... */
    struct node *twigs[2]; /* ... and the siblings at which it goes on. */
};

struct tree {
    char *memory; /* Borrowed. */
    size_t size;  /* bytes */
    size_t used;  /* bytes */
    bool full;
};

/* `memory` must stay as long as any node of the tree is used. */
void tree_init(struct tree *tree, void *memory, size_t size);

bool tree_full(const struct tree *tree);

/* These make new nodes without a parent. They copy the texts. NULL if the tree is full. */
struct node *tree_map(struct tree *tree);
struct node *tree_list(struct tree *tree);
struct node *tree_scalar(struct tree *tree, enum node_kind kind, const char *text);
struct node *tree_string(struct tree *tree, const char *text);

/* These copy a text, or its first `length` bytes. NULL if the tree is full. */
const char *tree_text(struct tree *tree, const char *text);
const char *tree_text_n(struct tree *tree, const char *text, size_t length);

/* Says what a word without quotes means in YAML 1.1: null, a truth value, a number, or text. */
enum node_kind tree_plain_kind(const char *text);

/* Adds `child` at the end of a list. It ignores a child that is NULL (see tree_full()). */
void tree_append(struct node *list, struct node *child);

/*
 * Puts `child` into a map under `key`. It replaces the old value of the key, or it comes at the
 * end. If `child` is NULL, the key is deleted. `key` is copied.
 */
void tree_put(struct tree *tree, struct node *map, const char *key, struct node *child);

/* Removes `key`; false if there is no such key. */
bool tree_remove(struct node *map, const char *key);

/* Takes a child out of its map. */
void tree_detach(struct node *child);

/* Sorts the children of a map by their keys. */
void tree_sort_map(struct node *map);

/*
 * The node at a path such as "postgresql.parameters.work_mem". NULL if there is none, or if its
 * value is null. Each part of the path is a key of a map. For a key that contains a dot, use
 * tree_child().
 */
const struct node *tree_get(const struct node *root, const char *path);

/* The child of a map with exactly this key, even if its value is null. NULL if there is no such
 * child or `map` is not a map. */
const struct node *tree_child(const struct node *map, const char *key);

/* The same, but upper and lower case do not matter, as in the names of PostgreSQL's parameters. */
const struct node *tree_child_nocase(const struct node *map, const char *key);

/* The same for a caller that changes the child. */
struct node *tree_child_mutable(struct node *map, const char *key);

/* The first child of a map. NULL if `map` is NULL or of another kind, so a loop that starts here
 * sees only nodes that have a key. */
const struct node *tree_first_entry(const struct node *map);

/* Puts a value at a dotted path and makes the maps that are missing on the way. */
void tree_put_path(struct tree *tree, struct node *root, const char *path, struct node *child);

/* Writes the dotted path of a node into `path`. A place in a list is written as "[2]". */
void tree_path(const struct node *node, char path[TREE_PATH_MAX]);

/* Makes a deep copy. It shares only the file names with the original. */
struct node *tree_copy(struct tree *tree, const struct node *node);

/* True if both have the same keys and texts. The order counts in lists, but not in maps. */
bool tree_equal(const struct node *a, const struct node *b);

/*
 * Merges `patch` into `target`; both are maps. A null deletes the key. If both values are maps,
 * they are merged in the same way. Every other value replaces the old one, unless the texts are the
 * same. True if anything changed.
 */
bool tree_merge(struct tree *tree, struct node *target, const struct node *patch);

/* True if the scalar is one of the words on, true, yes, 1, off, false, no, 0, in upper or lower
 * case. Then `value` is set. */
MUST_CHECK bool node_bool(const struct node *node, bool *value);

/* The text of a scalar. NULL if `node` is NULL, a null, a map or a list. */
const char *node_text(const struct node *node);

/* "a map", "a list", "text" and so on, for messages. */
const char *node_kind_text(enum node_kind kind);

/*
 * Visits a node and everything below it, without recursion. It visits each scalar once. It visits
 * each map and list twice: when it enters and when it leaves them. Do not change the tree
 * meanwhile.
 *
 *     struct tree_walk walk;
 *     tree_walk_init(&walk, root);
 *     while (tree_walk_next(&walk)) { ... walk.node, walk.leaving ... }
 */
struct tree_walk {
    const struct node *root;
    const struct node *node;
    bool leaving;
    bool skip; /* Set it after a map or list was entered, to leave out everything below it. */
};

void tree_walk_init(struct tree_walk *walk, const struct node *root);
MUST_CHECK bool tree_walk_next(struct tree_walk *walk);

#endif
