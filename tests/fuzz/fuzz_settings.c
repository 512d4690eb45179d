/*
 * Settings as people write them in YAML. Whatever the parser accepts can be printed and parsed
 * again, and the daemon can read it as the settings of a node and as those of the cluster.
 */
#include <string.h>

#include "base/assert.h"
#include "base/text.h"
#include "conf/conf.h"
#include "conf/tree_yaml.h"
#include "tests/fuzz/fuzz.h"

#define TREE_BYTES  ((size_t)4 << 20)
#define PRINT_BYTES ((size_t)1 << 20)

static void read_settings(struct tree *tree, const struct node *root)
{
    static struct conf_dynamic dynamic;
    static struct conf conf;
    static struct problems problems;

    problems_init(&problems);
    conf_read(&conf, tree, root, "settings.yaml", CONF_CHECK_STRICT, &problems);
    conf_check_new(&conf, tree, &problems);
    conf_dynamic_read(&dynamic, tree, root, &problems);
    (void)!conf_dynamic_validate(tree, root, NULL, &problems);
}

/* Prints the tree, and returns the length of the text, or 0 if it does not fit. */
static size_t print(const struct node *root, char *bytes)
{
    struct text text;
    struct err err;

    text_init(&text, bytes, PRINT_BYTES);
    return tree_yaml_print(root, &text, &err) == STATUS_OK ? strlen(bytes) : 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char memory[TREE_BYTES];
    static char first[PRINT_BYTES];
    static char second[PRINT_BYTES];
    struct node *root;
    struct tree tree;
    struct err err;
    size_t length;

    tree_init(&tree, memory, sizeof memory);
    if (tree_yaml_parse(&tree, (const char *)data, size, "settings.yaml", &root, &err) ==
        STATUS_OK) {
        length = print(root, first);
        if (root->kind == NODE_MAP) {
            read_settings(&tree, root);
        }
        tree_init(&tree, memory, sizeof memory);
        if (length > 0) {
            ASSERT(tree_yaml_parse(&tree, first, length, NULL, &root, &err) == STATUS_OK);
            ASSERT(print(root, second) == length);
            ASSERT(memcmp(first, second, length) == 0);
        }
    }
    return 0;
}
