#include "cli/adopt/adopt.h"

#include <string.h>

#include "base/name.h"
#include "base/text.h"
#include "cli/member.h"
#include "cli/nodes.h"
#include "cli/provision/plan.h"

/* What Patroni does without these keys. The defaults here would give up some safety. */
static const struct {
    const char *path;
    const char *value;
} patroni_defaults[] = {
    {"ttl",                      "30"  },
    {"strict_reads",             "true"}, /* Its next primary waits until the leader lock has expired. */
    {"postgresql.use_pg_rewind",
     "false"                           }, /* A rewind discards the commits that only that node has. */
};

/* "10.0.0.1:2222" for a host such as 10.0.0.1, db1 or [fd00::1]. */
static struct node *raft_address(struct tree *tree, const char *api_address, const char *port)
{
    char host[NODES_URL_SIZE];
    char bytes[2 * NODES_URL_SIZE];

    if (!nodes_host(api_address, host, sizeof host)) {
        return NULL;
    }
    text_print(bytes, sizeof bytes, "%s:%s", host, port);
    return tree_string(tree, bytes);
}

static bool share_host(const struct node *one, const struct node *other)
{
    char hosts[2][NODES_URL_SIZE];

    return nodes_host(member_field(one, "api_url"), hosts[0], sizeof hosts[0]) &&
           nodes_host(member_field(other, "api_url"), hosts[1], sizeof hosts[1]) &&
           text_equal(hosts[0], hosts[1]);
}

static enum status check_member(const struct node *member, struct err *err)
{
    const char *name = member_field(member, "name");

    if (tree_get(member, "group") != NULL) {
        return ERR(
            err, REFUSED, "this is a Citus cluster, which " PRODUCT_NAME " does not support");
    }
    for (const struct node *other = member->next; other != NULL; other = other->next) {
        if (share_host(member, other)) {
            return ERR(
                err, REFUSED,
                "%s and %s are on the same host, but this command requires one machine per node; "
                "manually add a raft section with a unique port to each settings file",
                name, member_field(other, "name"));
        }
    }
    return STATUS_OK;
}

enum status adopt_check_cluster(const struct node *cluster, struct err *err)
{
    enum status status = STATUS_OK;

    if (member_first(cluster, "members") != NULL &&
        tree_child(cluster, "members")->count > PLAN_NODES_MAX) {
        return ERR(
            err, REFUSED, "a cluster has at most %d members; remove some from Patroni first",
            PLAN_NODES_MAX);
    }
    for (const struct node *at = member_first(cluster, "members");
         at != NULL && status == STATUS_OK; at = at->next) {
        status = check_member(at, err);
    }
    return status;
}

enum status adopt_check_schedules(const struct node *cluster, struct err *err)
{
    for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
        if (tree_get(at, "scheduled_restart") != NULL) {
            return ERR(
                err, REFUSED,
                "the restart scheduled for %s would be lost; wait for it, or run: patronictl flush "
                "CLUSTER restart",
                member_field(at, "name"));
        }
    }
    return tree_get(cluster, "scheduled_switchover") == NULL
               ? STATUS_OK
               : ERR(err, REFUSED,
                     "the scheduled switchover would be lost; wait for it, or run: patronictl "
                     "flush CLUSTER switchover");
}

static struct node *addresses(struct tree *tree, const struct adopt_source *source)
{
    struct node *list = tree_list(tree);

    for (const struct node *member = member_first(source->cluster, "members");
         member != NULL && list != NULL; member = member->next) {
        tree_append(list, raft_address(tree, member_field(member, "api_url"), source->raft_port));
    }
    if (source->witness != NULL && list != NULL) {
        char bytes[2 * NODES_URL_SIZE];

        text_print(
            bytes, sizeof bytes, strchr(source->witness, ':') == NULL ? "%s:%s" : "[%s]:%s",
            source->witness, source->raft_port);
        tree_append(list, tree_string(tree, bytes));
    }
    return list;
}

static struct node *without_pause(struct tree *tree, const struct node *config)
{
    struct node *copy = tree_copy(tree, config);

    (void)tree_remove(copy, "pause");
    return copy;
}

struct node *adopt_shared(struct tree *tree, const struct adopt_source *source)
{
    struct node *dcs = without_pause(tree, source->config);
    struct node *shared = tree_map(tree);

    if (shared == NULL || dcs == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < ARRAY_SIZE(patroni_defaults); i++) {
        const char *value = patroni_defaults[i].value;

        if (tree_get(dcs, patroni_defaults[i].path) == NULL) {
            tree_put_path(
                tree, dcs, patroni_defaults[i].path,
                tree_scalar(tree, tree_plain_kind(value), value));
        }
    }
    tree_put_path(tree, shared, "raft.partner_addrs", addresses(tree, source));
    tree_put_path(tree, shared, "raft.password", tree_string(tree, source->password));
    tree_put_path(tree, shared, "bootstrap.dcs", dcs);
    return tree_full(tree) ? NULL : shared;
}

bool adopt_is_unchanged(
    struct tree *tree, const struct node *cluster, const struct node *config,
    const struct node *cluster_now, const struct node *config_now)
{
    const struct node *before = without_pause(tree, config);
    const struct node *now = without_pause(tree, config_now);
    bool is_same =
        before != NULL && now != NULL && tree_equal(before, now) &&
        member_first(cluster_now, "members") != NULL &&
        tree_child(cluster, "members")->count == tree_child(cluster_now, "members")->count;

    for (const struct node *at = member_first(cluster, "members"); at != NULL && is_same;
         at = at->next) {
        const struct node *same = member_find(cluster_now, member_field(at, "name"));

        is_same = same != NULL && member_is_leader(same) == member_is_leader(at);
    }
    return is_same;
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
                                         "exhibitor", "kubernetes", "raft"};
    const char *api_address = node_text(tree_get(root, "restapi.connect_address"));
    const struct node *all = tree_get(shared, "raft.partner_addrs");
    const char *any = all == NULL ? NULL : node_text(all->first);
    const char *port = nodes_port(any == NULL ? "" : any, NODES_RAFT_PORT);
    struct node *own = api_address == NULL ? NULL : raft_address(tree, api_address, port);
    struct node *others;

    if (tree_get(root, "citus") != NULL) {
        return ERR(err, INVALID, "this is a Citus node, which " PRODUCT_NAME " does not support");
    }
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
    plan_bind(tree, root);
    tree_put_path(tree, root, "raft.partner_addrs", others);
    tree_put_path(tree, root, "raft.data_dir", tree_string(tree, ADOPT_STORE_DIR));
    tree_put_path(tree, root, "raft.password", tree_copy(tree, tree_get(shared, "raft.password")));
    tree_put_path(tree, root, "bootstrap.dcs", tree_copy(tree, tree_get(shared, "bootstrap.dcs")));
    return tree_full(tree) ? ERR(err, FULL,
                                 "the settings are too large; shorten long lists in Patroni's "
                                 "settings, such as pg_hba")
                           : STATUS_OK;
}
