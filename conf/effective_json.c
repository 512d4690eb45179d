#include "conf/effective_json.h"

#include <stdlib.h>

#include "base/assert.h"
#include "conf/problem.h"
#include "conf/size_sys.h"
#include "conf/tls.h"
#include "conf/tree_json.h"

/* Most texts need little. Where every brace becomes a node the longest one needs nearly 46 MB. */
#define TREE_BYTES_FIRST ((size_t)96 << 10)
#define TREE_BYTES_MAX   ((size_t)96 << 20)
#define TREE_BYTES_USUAL                                                    \
    32 /* For each byte of a text with short keys. Each try reads it again. \
        */

/* FULL if that much memory is too little. */
static enum status read_into(
    struct conf_effective *effective, size_t memory_bytes, const struct conf *conf,
    const char *json, size_t size, struct problems *problems, struct err *err)
{
    struct problems *known = malloc(sizeof *known);
    struct node *root = NULL;
    enum status status;
    struct tree tree;

    ASSERT(known != NULL);
    free(effective->memory);
    effective->memory = malloc(memory_bytes);
    ASSERT(effective->memory != NULL);
    tree_init(&tree, effective->memory, memory_bytes);
    status = tree_json_parse(&tree, json, size, &root, err);
    if (status != STATUS_OK) {
        root = NULL;
    }
    problems_init(problems);
    conf_dynamic_read(&effective->dynamic, &tree, root, problems);
    problems_init(known); /* The node's own settings were checked when they were loaded. */
    conf_postgresql_read(
        &effective->postgresql, &tree, conf, tuning_apply(&tree, &effective->dynamic, size_own()),
        known);
    conf_tls_imply(
        conf, effective->dynamic.standby_cluster.active && !effective->dynamic.shared_authority,
        &tree, &effective->postgresql);
    effective->parameters = effective->dynamic.postgresql == NULL
                                ? NULL
                                : tree_get(effective->dynamic.postgresql, "parameters");
    free(known);
    return tree_full(&tree)
               ? ERR(err, FULL,
                     "the PostgreSQL settings are too large; shorten the longest lists, such as "
                     "parameters or pg_hba, with edit-config or in the settings file of this node")
               : status;
}

enum status conf_effective_create(
    const struct conf *conf, const char *json, size_t size, struct problems *problems,
    struct conf_effective **effective, struct err *err)
{
    size_t memory_bytes = TREE_BYTES_FIRST;
    enum status status;

    *effective = calloc(1, sizeof **effective);
    ASSERT(*effective != NULL);
    while (memory_bytes / TREE_BYTES_USUAL < size && memory_bytes < TREE_BYTES_MAX) {
        memory_bytes *= 4;
    }
    status = read_into(*effective, memory_bytes, conf, json, size, problems, err);
    while (status == STATUS_FULL && memory_bytes < TREE_BYTES_MAX) {
        memory_bytes *= 4;
        status = read_into(*effective, memory_bytes, conf, json, size, problems, err);
    }
    return status;
}

void conf_effective_destroy(struct conf_effective *effective)
{
    if (effective != NULL) {
        free(effective->memory);
        free(effective);
    }
}
