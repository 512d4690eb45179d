#include "cli/setup/adopt.h"

#include <string.h>

#include "base/name.h"
#include "base/text.h"
#include "cli/member.h"
#include "cli/nodes.h"

/* "10.0.0.1:2222" for a host such as 10.0.0.1, db1 or [fd00::1]. */
static struct node *raft_address(struct tree *tree, const char *api_address)
{
    char host[NODES_URL_SIZE];
    char bytes[NODES_URL_SIZE + sizeof NODES_RAFT_PORT + 1];
    struct text text;

    if (!nodes_host(api_address, host, sizeof host)) {
        return NULL;
    }
    text_init(&text, bytes, sizeof bytes);
    text_addf(&text, "%s:%s", host, NODES_RAFT_PORT);
    return tree_string(tree, bytes);
}

static struct node *addresses(struct tree *tree, const struct node *cluster)
{
    const struct node *members = tree_child(cluster, "members");
    struct node *list = tree_list(tree);

    for (const struct node *member = members == NULL ? NULL : members->first;
         member != NULL && list != NULL; member = member->next) {
        tree_append(list, raft_address(tree, member_field(member, "api_url")));
    }
    return list;
}

struct node *adopt_shared(
    struct tree *tree, const struct node *cluster, const struct node *config, const char *password)
{
    /* The first three are about Patroni's store. With its `ttl` a lost node would be replaced only
     * after 30 seconds. And it may be paused just now. */
    static const char *const left_out[] = {"loop_wait", "retry_timeout", "ttl", "pause"};
    struct node *dcs = tree_copy(tree, config);
    struct node *shared = tree_map(tree);

    if (shared == NULL || dcs == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < ARRAY_SIZE(left_out); i++) {
        (void)tree_remove(dcs, left_out[i]);
    }
    tree_put_path(tree, shared, "raft.partner_addrs", addresses(tree, cluster));
    tree_put_path(tree, shared, "raft.password", tree_string(tree, password));
    tree_put_path(tree, shared, "bootstrap.dcs", dcs);
    return tree_full(tree) ? NULL : shared;
}

/* All addresses but its own. */
static struct node *partners(struct tree *tree, const struct node *all, const char *own)
{
    struct node *list = tree_list(tree);

    for (const struct node *at = all == NULL ? NULL : all->first; at != NULL && list != NULL;
         at = at->next) {
        if (node_text(at) != NULL && !text_equal(node_text(at), own)) {
            tree_append(list, tree_string(tree, node_text(at)));
        }
    }
    return list;
}

enum status adopt_settings(
    struct tree *tree, struct node *root, const struct node *shared, struct err *err)
{
    static const char *const stores[] = {"etcd",      "etcd3",      "consul", "zookeeper",
                                         "exhibitor", "kubernetes", "citus",  "raft"};
    const char *api_address = node_text(tree_get(root, "restapi.connect_address"));
    const struct node *all = tree_get(shared, "raft.partner_addrs");
    struct node *own = api_address == NULL ? NULL : raft_address(tree, api_address);
    struct node *others;

    if (own == NULL) {
        return ERR(err, INVALID, "restapi.connect_address is missing");
    }
    others = partners(tree, all, own->text);
    if (others != NULL && all != NULL && others->count == all->count) {
        return ERR(
            err, INVALID,
            "restapi.connect_address is %s, but no member of the cluster has this address",
            api_address);
    }
    for (size_t i = 0; i < ARRAY_SIZE(stores); i++) {
        (void)tree_remove(root, stores[i]);
    }
    /* They are in the database already. Patroni 4 does not read them, so they may be wrong. */
    if (tree_get(root, "bootstrap.users") != NULL) {
        (void)tree_remove(tree_child_mutable(root, "bootstrap"), "users");
    }
    tree_put_path(tree, root, "raft.self_addr", own);
    tree_put_path(tree, root, "raft.partner_addrs", others);
    tree_put_path(tree, root, "raft.data_dir", tree_string(tree, "/var/lib/" PRODUCT_NAME));
    tree_put_path(tree, root, "raft.password", tree_copy(tree, tree_get(shared, "raft.password")));
    tree_put_path(tree, root, "bootstrap.dcs", tree_copy(tree, tree_get(shared, "bootstrap.dcs")));
    return tree_full(tree) ? ERR(err, FULL, "the settings are too large") : STATUS_OK;
}
