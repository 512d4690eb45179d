/*
 * The arguments of `settings`, one in each line: KEY=VALUE sets a key, and KEY removes it.
 */
#include <string.h>

#include "base/assert.h"
#include "cli/settings/keys.h"
#include "tests/fuzz/fuzz.h"

static void change(struct tree *tree, struct node *root, char *key)
{
    char *equals = strchr(key, '=');
    struct node *changes = tree_map(tree);
    struct node *value = tree_scalar(tree, NODE_NULL, "");
    struct err err = {0};

    if (equals != NULL) {
        *equals = '\0';
    }
    if (tree_full(tree) ||
        (equals != NULL && keys_parse(tree, key, equals + 1, &value, &err) != STATUS_OK)) {
        return;
    }
    tree_put(tree, changes, key, value);
    if (keys_change(tree, root, changes, &err) != STATUS_OK) {
        ASSERT(err.text[0] != '\0');
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char memory[(size_t)4 << 20];
    char lines[4096];
    char *rest = NULL;
    struct tree tree;
    struct node *root;

    if (size >= sizeof lines) {
        return 0;
    }
    memcpy(lines, data, size);
    lines[size] = '\0';
    tree_init(&tree, memory, sizeof memory);
    root = tree_map(&tree);
    for (char *line = strtok_r(lines, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        change(&tree, root, line);
    }
    return 0;
}
