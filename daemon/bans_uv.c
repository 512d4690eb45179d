#include "daemon/bans_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "conf/tree_json.h"
#include "daemon/daemon_impl_uv.h"
#include "ha/report/view.h"

#define TREE_BYTES ((size_t)64 * CLUSTER_CONFIG_SIZE)

/* What is left for people, who must be able to pause the cluster. */
#define SPARE_BYTES 16384

static bool print_config(const struct cluster *cluster, const char *lines, struct text *out)
{
    void *memory = malloc(TREE_BYTES);
    struct node *root = NULL;
    struct node *list;
    struct tree tree;
    struct err err; /* The stored text is valid, so only the room can be lacking. */
    bool fits;

    ASSERT(memory != NULL);
    tree_init(&tree, memory, TREE_BYTES);
    fits = tree_json_parse(&tree, cluster->config, cluster->config_size, &root, &err) == STATUS_OK;
    list = tree_list(&tree);
    for (const char *at = lines; *at != '\0' && !tree_full(&tree);) {
        const size_t length = strcspn(at, "\n");
        const char *line = tree_text_n(&tree, at, length);

        tree_append(list, line == NULL ? NULL : tree_string(&tree, line));
        at += length + (at[length] != '\0');
    }
    if (fits && !tree_full(&tree)) {
        tree_put(&tree, root, "manual_rejects", list); /* Only an empty list lifts the last ban. */
    }
    fits = fits && !tree_full(&tree) && tree_json_print(root, 0, out, &err) == STATUS_OK;
    free(memory);
    return fits &&
           (out->length + SPARE_BYTES < CLUSTER_CONFIG_SIZE || out->length <= cluster->config_size);
}

enum status bans_store(void *owner, const char *lines)
{
    struct daemon *daemon = owner;
    const struct cluster *cluster = ha_cluster(engine_ha(daemon->engine));
    const uint64_t self = raft_id(daemon->self_address);
    struct command command = {.kind = COMMAND_CONFIG_SET, .id = clock_random_u64() | 1};
    struct text config;
    char *bytes;
    bool fits;

    /* The last look of a primary may end after it has handed over. */
    if (daemon->closing || (cluster->last.node != self && cluster->served.node != self)) {
        return STATUS_REFUSED;
    }
    bytes = malloc(CLUSTER_CONFIG_SIZE);
    ASSERT(bytes != NULL);
    text_init(&config, bytes, CLUSTER_CONFIG_SIZE);
    fits = print_config(cluster, lines, &config);
    if (fits) {
        command.config_version = cluster->config_version;
        command.config = bytes;
        command.config_size = (uint32_t)config.length;
        daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_ASK, .ask = &command});
    }
    free(bytes);
    return fits ? STATUS_OK : STATUS_FULL;
}
