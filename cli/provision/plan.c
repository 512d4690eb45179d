#include "cli/provision/plan.h"

#include <stdlib.h>
#include <string.h>

#include "base/layout.h"
#include "base/name.h"
#include "base/number.h"
#include "base/text.h"
#include "cli/member.h"
#include "cli/nodes.h"
#include "conf/hba.h"
#include "conf/new_cluster.h"
#include "conf/value.h"

#define API_PORT        "8008"
#define POSTGRESQL_PORT "5432"

#define VOTERS_MAX   9 /* Further members get no vote. */
#define ADDRESS_SIZE (CONF_HOST_MAX + 16)

const char *plan_host(const struct plan_node *node)
{
    return node->host[0] != '\0' ? node->host : node->address;
}

static bool has_plain_letters(const char *name)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";

    return name[0] != '\0' && name[strspn(name, letters)] == '\0';
}

enum status plan_read_node(const char *text, struct plan_node *node, struct err *err)
{
    const char *equals = strchr(text, '=');
    const size_t length = equals == NULL ? 0 : (size_t)(equals - text);
    const char *host = equals == NULL ? "" : equals + 1;
    const size_t host_length = strcspn(host, "@");
    const char *at = host + host_length;

    *node = (struct plan_node){.witness = false};
    if (length == 0 || length >= sizeof node->name || host_length == 0 ||
        host_length >= sizeof node->host) {
        return ERR(
            err, INVALID, "\"%s\" is not a valid node; specify NAME=ADDRESS, such as n1=10.0.0.1",
            text);
    }
    if (*at == '@' &&
        !(has_plain_letters(at + 1) && text_copy(node->site, sizeof node->site, at + 1))) {
        return ERR(
            err, INVALID,
            "\"%s\" has no valid site after the @; use 1 to %d letters from a to z, digits and - _ "
            "., as in n1=10.0.0.1@dc1",
            text, PLAN_SITE_SIZE - 1);
    }
    memcpy(node->name, text, length);
    memcpy(node->host, host, host_length);
    return STATUS_OK;
}

enum status plan_check_name(const char *name, struct err *err)
{
    /* It becomes part of paths, and ".." would lead elsewhere. */
    return has_plain_letters(name) && name[0] != '.' && strlen(name) < CONF_NAME_MAX
               ? STATUS_OK
               : ERR(err, INVALID,
                     "\"%s\" is not a valid name; use letters from a to z, digits and - _ .", name);
}

enum status plan_check_sites(const struct plan *plan, struct err *err)
{
    const struct plan_node *with = NULL;
    const struct plan_node *without = NULL;

    for (uint32_t i = 0; i < plan->node_count; i++) {
        if (plan->nodes[i].site[0] != '\0') {
            with = &plan->nodes[i];
        } else {
            without = &plan->nodes[i];
        }
    }
    return with == NULL || without == NULL
               ? STATUS_OK
               : ERR(err, INVALID,
                     "%s has a site but %s does not; specify a site for every node: %s=%s@SITE",
                     with->name, without->name, without->name, plan_host(without));
}

bool plan_waits_across_sites(const struct plan *plan)
{
    bool some_share = false;
    bool some_differ = false;

    for (uint32_t i = 0; i < plan->node_count; i++) {
        for (uint32_t k = 0; k < i; k++) {
            if (!plan->nodes[i].witness && !plan->nodes[k].witness) {
                const bool is_same = text_equal(plan->nodes[i].site, plan->nodes[k].site);

                some_share = some_share || is_same;
                some_differ = some_differ || !is_same;
            }
        }
    }
    return plan->is_synchronous && some_share && some_differ;
}

static uint32_t count_replicas(const struct plan *plan)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < plan->node_count; i++) {
        count += i != plan->self && !plan->nodes[i].witness;
    }
    return count;
}

uint32_t plan_losses(const struct plan *plan)
{
    return (uint32_t)u64_min((u64_min(plan->node_count, VOTERS_MAX) - 1) / 2, count_replicas(plan));
}

const char *plan_cost_of_losses(const struct plan *plan)
{
    for (uint32_t i = 0; i < plan->node_count; i++) {
        if (!plan->nodes[i].witness &&
            !text_equal(plan->nodes[i].site, plan->nodes[plan->self].site)) {
            return "a slow or distant replica in another site would delay each commit";
        }
    }
    if (plan_losses(plan) == count_replicas(plan)) {
        return "each commit would wait for all replicas, even for the slowest";
    }
    return NULL;
}

/* "10.0.0.1:2222", "[fd00::1]:2222" */
static struct node *address(struct tree *tree, const char *host, const char *port)
{
    const bool is_v6 = strchr(host, ':') != NULL;
    char bytes[ADDRESS_SIZE];

    text_print(bytes, sizeof bytes, "%s%s%s:%s", is_v6 ? "[" : "", host, is_v6 ? "]" : "", port);
    return tree_string(tree, bytes);
}

static void put(struct tree *tree, struct node *root, const char *path, const char *value)
{
    tree_put_path(tree, root, path, tree_string(tree, value));
}

static void put_name_and_site(struct tree *tree, struct node *root, const struct plan_node *node)
{
    put(tree, root, "name", node->name);
    if (node->site[0] != '\0') {
        put(tree, root, "site", node->site);
    } else {
        (void)tree_remove(root, "site");
    }
}

static void put_truth(struct tree *tree, struct node *root, const char *path, const char *word)
{
    tree_put_path(tree, root, path, tree_scalar(tree, NODE_BOOL, word));
}

static void add_host_line(
    struct tree *tree, struct node *list, const struct plan *plan, const char *who,
    const char *from)
{
    char bytes[256];

    text_print(
        bytes, sizeof bytes, "%s %s %s scram-sha-256", plan->demands_tls ? "hostssl" : "host", who,
        from);
    tree_append(list, tree_string(tree, bytes));
}

static const char *superuser(const struct plan *plan)
{
    return plan->superuser != NULL ? plan->superuser : "postgres";
}

/* With `has_clients` the list also lets in the users of this machine under their own names, which
 * pg_upgrade and `sudo -u postgres psql` need, and clients of the same networks with a password.
 * The lines have addresses, because a name there needs a reverse look-up. */
static struct node *hba(struct tree *tree, const struct plan *plan, bool has_clients)
{
    struct node *list = tree_list(tree);
    char from[HBA_ADDRESS_SIZE];
    char text[128];

    /* The method peer lets the daemon in only as postgres. */
    if (!text_equal(superuser(plan), "postgres")) {
        text_print(text, sizeof text, "local all %s scram-sha-256", superuser(plan));
        tree_append(list, tree_string(tree, text));
    }
    if (has_clients) {
        tree_append(list, tree_string(tree, "local all all peer"));
        add_host_line(tree, list, plan, "all all", "samenet");
        add_host_line(tree, list, plan, "replication replicator", "samenet");
    }
    text_print(text, sizeof text, "all %s", superuser(plan));
    for (uint32_t i = 0; i < plan->node_count; i++) {
        if (!plan->nodes[i].witness) {
            add_host_line(tree, list, plan, text, hba_address(plan->nodes[i].address, from));
            add_host_line(tree, list, plan, "replication replicator", from);
        }
    }
    return list;
}

struct node *plan_node_lines(struct tree *tree, const struct plan *plan)
{
    return hba(tree, plan, false);
}

static struct node *partners(struct tree *tree, const struct plan *plan)
{
    struct node *list = tree_list(tree);

    for (uint32_t i = 0; i < plan->node_count && list != NULL; i++) {
        if (i != plan->self) {
            tree_append(list, address(tree, plan_host(&plan->nodes[i]), NODES_RAFT_PORT));
        }
    }
    return list;
}

static void put_bootstrap(struct tree *tree, struct node *root, const struct plan *plan)
{
    struct node *dcs = tree_map(tree);
    struct node *initdb = tree_list(tree);
    struct node *encoding = tree_map(tree);

    tree_put_path(tree, root, "bootstrap.dcs", dcs);
    if (tree_full(tree)) {
        return;
    }
    if (!plan->is_synchronous) {
        put_truth(tree, dcs, "synchronous_mode", "off");
    }
    /* The daemon would add these only over empty data directories. */
    (void)new_cluster_complete(tree, dcs, NULL, plan->tls != NULL);
    if (!plan->is_synchronous || plan->node_count < PLAN_NODES_FOR_FAILOVER) {
        tree_put(tree, dcs, "ttl", tree_scalar(tree, NODE_INT, PLAN_LONG_TTL));
    }
    if (plan->is_synchronous && plan_losses(plan) > 1 && plan_cost_of_losses(plan) == NULL) {
        char count[16];

        text_print(count, sizeof count, "%u", (unsigned)plan_losses(plan));
        tree_put_path(
            tree, root, "bootstrap.dcs.synchronous_node_count", tree_scalar(tree, NODE_INT, count));
    }
    if (plan->ttl != NULL) {
        tree_put_path(tree, root, "bootstrap.dcs.ttl", tree_scalar(tree, NODE_INT, plan->ttl));
    }
    put_truth(tree, root, "bootstrap.dcs.postgresql.copy_log", "true");
    if (plan_waits_across_sites(plan)) {
        put(tree, root, "bootstrap.dcs.synchronous_cross_site", "prefer_remote");
    }
    if (plan->has_failover_slots) {
        put(tree, root, "bootstrap.dcs.postgresql.parameters.wal_level", "logical");
    }
    if (plan->has_failover_slots && plan->is_synchronous) {
        put_truth(tree, root, "bootstrap.dcs.manage_synchronized_standby_slots", "true");
    }
    tree_put(tree, encoding, "encoding", tree_string(tree, "UTF8"));
    tree_append(initdb, encoding);
    tree_append(initdb, tree_string(tree, "data-checksums"));
    tree_put_path(tree, root, "bootstrap.initdb", initdb);
    /* Of the whole cluster: whoever adds a line with edit-config finds these. */
    tree_put_path(tree, root, "bootstrap.dcs.postgresql.pg_hba", hba(tree, plan, true));
}

static void put_postgresql(struct tree *tree, struct node *root, const struct plan *plan)
{
    const char *host = plan_host(&plan->nodes[plan->self]);
    const char *port = plan->port != NULL ? plan->port : POSTGRESQL_PORT;

    tree_put_path(tree, root, "postgresql.listen", address(tree, "*", port));
    tree_put_path(tree, root, "postgresql.connect_address", address(tree, host, port));
    put(tree, root, "postgresql.data_dir", plan->data_dir);
    put(tree, root, "postgresql.bin_dir", plan->bin_dir);
    put(tree, root, "postgresql.authentication.superuser.username", superuser(plan));
    put(tree, root, "postgresql.authentication.superuser.password", plan->superuser_password);
    put(tree, root, "postgresql.authentication.replication.username", "replicator");
    put(tree, root, "postgresql.authentication.replication.password", plan->replication_password);
}

void plan_bind(struct tree *tree, struct node *root)
{
    const char *own = node_text(tree_get(root, "raft.self_addr"));

    if (own != NULL && own[0] != '[' && own[strspn(own, "0123456789.:")] != '\0' &&
        tree_get(root, "raft.bind_addr") == NULL) {
        tree_put_path(
            tree, root, "raft.bind_addr", address(tree, "*", nodes_port(own, NODES_RAFT_PORT)));
    }
}

struct node *plan_first(struct tree *tree, const struct plan *plan)
{
    const struct plan_node *self = &plan->nodes[plan->self];
    struct node *root = tree_map(tree);

    if (root == NULL) {
        return NULL;
    }
    put(tree, root, "scope", plan->scope);
    put_name_and_site(tree, root, self);
    put(tree, root, "restapi.listen", "*:" API_PORT);
    tree_put_path(tree, root, "restapi.connect_address", address(tree, plan_host(self), API_PORT));
    tree_put_path(tree, root, "raft.self_addr", address(tree, plan_host(self), NODES_RAFT_PORT));
    plan_bind(tree, root);
    tree_put_path(tree, root, "raft.partner_addrs", partners(tree, plan));
    put(tree, root, "raft.data_dir", PLAN_STORE_DIR);
    put(tree, root, "raft.password", plan->raft_password);
    put_bootstrap(tree, root, plan);
    put_postgresql(tree, root, plan);
    if (plan->vip != NULL) {
        struct node *list = tree_list(tree);

        tree_append(list, tree_string(tree, plan->vip));
        tree_put_path(tree, root, "vip", list);
        put_truth(tree, root, "vip_switchover", "true");
        put_truth(tree, root, "vip_hold_logins", "true");
    }
    if (plan->tls != NULL) {
        tree_put(tree, root, "tls", tree_copy(tree, plan->tls));
    }
    if (plan->has_pgbouncers) {
        put(tree, root, "pgbouncer.hosts", LAYOUT_SOCKETS);
        put(tree, root, "pgbouncer.databases_file", plan->databases_file);
        put_truth(tree, root, "pgbouncer.kill_on_failover", "true");
    }
    return tree_full(tree) ? NULL : root;
}

/* Gives the address at `path` another host. It keeps the port, which all nodes share. */
static void move(
    struct tree *tree, struct node *root, const char *path, const char *host, const char *port)
{
    const char *before = node_text(tree_get(root, path));
    const char *colon = before == NULL ? NULL : strrchr(before, ':');

    if (before != NULL) {
        tree_put_path(tree, root, path, address(tree, host, colon == NULL ? port : colon + 1));
    }
}

/* "10.0.0.1,127.0.0.1:5432": a host that is only this machine's becomes the other one's. */
static struct node *other_listen(
    struct tree *tree, const struct conf_address *listen, const char *own,
    const struct plan_node *node)
{
    char bytes[2 * ADDRESS_SIZE];
    struct text text;
    bool is_moved = false;

    text_init(&text, bytes, sizeof bytes);
    for (const char *at = listen->host; *at != '\0'; at += *at == ',') {
        const char *host = tree_text_n(tree, at, strcspn(at, ","));

        if (host == NULL) {
            return NULL;
        }
        at += strlen(host);
        if (!value_is_wildcard(host) && (!value_is_loopback(host) || text_equal(host, own))) {
            if (is_moved) {
                continue; /* A further interface, of which we know nothing there. */
            }
            is_moved = true;
            host = text_equal(host, own) ? plan_host(node) : node->address;
        }
        text_addf(
            &text, strchr(host, ':') == NULL ? "%s%s" : "%s[%s]", text.length == 0 ? "" : ",",
            host);
    }
    text_addf(&text, ":%u", (unsigned)listen->port);
    return is_moved ? tree_string(tree, bytes) : NULL;
}

static void move_both(
    struct tree *tree, struct node *root, const char *listen, const char *connect,
    const struct plan_node *node, const char *port)
{
    const char *listens = node_text(tree_get(root, listen));
    const char *before = node_text(tree_get(root, connect));
    struct conf_address own;
    struct conf_address hosts;

    if (listens != NULL && before != NULL && value_address(before, 1, &own) &&
        value_listen(listens, (uint16_t)strtoul(port, NULL, 10), &hosts)) {
        struct node *moved = other_listen(tree, &hosts, own.host, node);

        if (moved != NULL) {
            tree_put_path(tree, root, listen, moved);
        }
    }
    move(tree, root, connect, plan_host(node), port);
}

static void add_partner(
    struct tree *tree, struct node *list, const char *address, const char *other)
{
    if (address == NULL || text_equal(address, other)) {
        return;
    }
    for (const struct node *at = list->first; at != NULL; at = at->next) {
        if (text_equal(at->text, address)) {
            return;
        }
    }
    tree_append(list, tree_string(tree, address));
}

/* The partners of the other node: we, ours without itself, and all that we reach. Ours may have
 * been replaced since, and only the Raft leader takes a new node in. Ours may also have been
 * removed, so if the members are known, only they count. */
static struct node *other_partners(
    struct tree *tree, const struct node *root, const char *own, const struct plan_node *node)
{
    const char *other = node_text(tree_get(root, "raft.self_addr"));
    const struct node *before = tree_get(root, "raft.partner_addrs");
    const struct node *peers = node->peers;
    struct node *list = tree_list(tree);

    if (list == NULL) {
        return NULL;
    }
    tree_append(list, tree_string(tree, own));
    if (node->members != NULL) {
        before = node->members;
        peers = NULL;
    }
    for (const struct node *at = before == NULL ? NULL : before->first; at != NULL; at = at->next) {
        add_partner(tree, list, node_text(at), other);
    }
    for (const struct node *at = peers == NULL ? NULL : peers->first; at != NULL; at = at->next) {
        if (member_flag(at, "connected")) {
            add_partner(tree, list, node_text(tree_child(at, "address")), other);
        }
    }
    return list;
}

/*
 * After all nodes got other addresses the cluster still knows them by the old ones
 * (raft.moved_addrs). The other node has to find this one, whose new address only the others have.
 * And if it takes the place of a member, it has the old address of that one.
 */
static void keep_moves(struct tree *tree, struct node *root, const char *own)
{
    struct node *raft = tree_child_mutable(root, "raft");
    struct node *moves = tree_child_mutable(raft, "moved_addrs");
    const char *here = node_text(tree_child(raft, "bind_addr"));
    const char *there = node_text(tree_child(raft, "self_addr"));
    const struct node *at = moves == NULL ? NULL : moves->first;
    struct conf_address bind;

    (void)tree_remove(raft, "bind_addr");
    while (at != NULL && !(node_text(at) != NULL && text_equal(node_text(at), there))) {
        at = at->next;
    }
    if (at != NULL) {
        tree_put(tree, raft, "self_addr", tree_string(tree, at->key));
        tree_put(tree, raft, "bind_addr", tree_string(tree, there));
        (void)tree_remove(moves, at->key);
    }
    if (moves != NULL && here != NULL && value_address(here, 0, &bind) &&
        !value_is_wildcard(bind.host)) {
        tree_put(tree, moves, own, tree_string(tree, here));
    }
}

enum status plan_other(
    struct tree *tree, struct node *root, const struct plan_node *node, struct err *err)
{
    const char *own = node_text(tree_get(root, "raft.self_addr"));

    if (own == NULL) {
        return ERR(err, INVALID, "raft.self_addr is missing: these are not the settings of a node");
    }
    put_name_and_site(tree, root, node);
    move_both(tree, root, "restapi.listen", "restapi.connect_address", node, API_PORT);
    move(tree, root, "raft.self_addr", plan_host(node), NODES_RAFT_PORT);
    keep_moves(tree, root, own);
    plan_bind(tree, root);
    tree_put_path(tree, root, "raft.partner_addrs", other_partners(tree, root, own, node));
    /* What belongs to the machine or the place of one node only. */
    (void)tree_remove(root, "tags");
    if (node->tags != NULL) {
        tree_put_path(tree, root, "tags", tree_copy(tree, node->tags));
    }
    if (node->joins) {
        (void)tree_remove(root, "bootstrap");
    }
    if (node->witness) {
        put_truth(tree, root, "witness", "true");
        (void)tree_remove(root, "postgresql");
        (void)tree_remove(root, "bootstrap");
        (void)tree_remove(root, "vip");
        (void)tree_remove(root, "vip_switchover");
        (void)tree_remove(root, "vip_hold_logins");
        (void)tree_remove(root, "pgbouncer");
        (void)tree_remove(root, "watchdog");
    } else if (tree_get(root, "postgresql") == NULL) {
        return ERR(
            err, INVALID,
            "this node is a witness and does not have the PostgreSQL settings; run the command on "
            "a node that runs PostgreSQL");
    } else {
        if (node->access != NULL) {
            (void)tree_merge(tree, tree_child_mutable(root, "postgresql"), node->access);
        }
        if (node->reads_only) {
            put_truth(tree, root, "tags.novote", "true");
        }
        move_both(
            tree, root, "postgresql.listen", "postgresql.connect_address", node, POSTGRESQL_PORT);
    }
    return tree_full(tree) ? ERR(err, FULL,
                                 "the settings file for %s would be too large; shorten long lists, "
                                 "such as pg_hba",
                                 node->name)
                           : STATUS_OK;
}
