/* The bodies of calls over HTTP, and calls that one node passes on to another. */
#include <stdlib.h>
#include <string.h>

#include "api/passed_json.h"
#include "api/request.h"
#include "base/assert.h"
#include "conf/conf.h"
#include "conf/tree_json.h"
#include "tests/fuzz/fuzz.h"

#define TREE_BYTES ((size_t)4 << 20)

static void read_body(struct tree *tree, const struct node *body)
{
    static struct problems problems;
    struct request_refusal refusal;
    struct request_change change;
    struct ha_restart restart;

    problems_init(&problems);
    if (!request_change_read(body, CLUSTER_REQUEST_SWITCHOVER, &change, &refusal)) {
        ASSERT(refusal.code >= 400 && refusal.text[0] != '\0');
    }
    if (!request_restart_read(body, &restart, &refusal)) {
        ASSERT(refusal.code >= 400 && refusal.text[0] != '\0');
    }
    if (body->kind == NODE_MAP) {
        (void)!conf_dynamic_validate(tree, body, NULL, &problems);
    }
}

static void read_passed(const uint8_t *data, size_t size)
{
    struct passed passed;
    void *memory;

    if (passed_parse((const char *)data, size, &passed, &memory)) {
        ASSERT(passed.code != 0 || (passed.method != NULL && passed.path != NULL));
        free(passed_print(&passed));
    }
    passed_free(memory);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char memory[TREE_BYTES];
    struct node *root;
    struct tree tree;
    struct err err;

    tree_init(&tree, memory, sizeof memory);
    if (tree_json_parse(&tree, (const char *)data, size, &root, &err) == STATUS_OK) {
        read_body(&tree, root);
    }
    read_passed(data, size);
    return 0;
}
