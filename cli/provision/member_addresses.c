#include "cli/provision/member_addresses.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/path.h"
#include "cli/kit/cluster.h"
#include "cli/member.h"
#include "cli/provision/invite.h"
#include "cli/provision/member_hba.h"
#include "cli/provision/proxies.h"
#include "cli/provision/settle_node.h"
#include "conf/hba.h"
#include "conf/load_sys.h"

static void read_host(const char *host, struct plan_node *node)
{
    struct err unknown;

    text_copy_cut(node->host, sizeof node->host, host);
    if (host[0] != '\0' && invite_find_address(node, &unknown) != STATUS_OK) {
        node->address[0] = '\0';
        text_copy_cut(node->host, sizeof node->host, host);
    }
}

void member_addresses_read_member(const struct node *member, struct plan_node *node)
{
    char host[CONF_HOST_MAX];

    *node = (struct plan_node){.witness = member_is_witness(member)};
    text_copy_cut(node->name, sizeof node->name, member_field(member, "name"));
    text_copy_cut(node->site, sizeof node->site, member_field(member, "site"));
    if (nodes_bare_host(member_field(member, "api_url"), host, sizeof host)) {
        read_host(host, node);
    }
}

/* --- pg_hba --- */

static void print_new_lines(const struct node *before, const struct node *changed)
{
    for (const struct node *list = changed->first; list != NULL; list = list->next) {
        for (const struct node *line = list->first; line != NULL; line = line->next) {
            const struct node *old = tree_child(before, list->key)->first;

            while (old != NULL && !tree_equal(old, line)) {
                old = old->next;
            }
            if (old == NULL) {
                (void)printf("    %s\n", line->text);
            }
        }
    }
}

struct shared {
    const struct access_change *change;
    const struct node *before; /* The section postgresql of the cluster's configuration. */
    struct node *changed;
};

static enum status change_shared(
    struct ctl *ctl, const struct node *config, struct node *patch, void *context, struct err *err)
{
    struct shared *shared = context;

    shared->before = tree_child(config, "postgresql");
    shared->changed = access_change(&ctl->tree, shared->before, shared->change);
    tree_put(&ctl->tree, patch, "postgresql", shared->changed);
    return tree_full(&ctl->tree) ? ERR(err, FULL, "out of memory") : STATUS_OK;
}

/* No settings have the lines, so each node keeps a pg_hba.conf of its own. */
static void look_at_file(const struct node *own, const struct plan_node *node)
{
    const char *user = node_text(tree_get(own, "authentication.replication.username"));
    const char *dir =
        node_text(tree_get(own, tree_get(own, "config_dir") != NULL ? "config_dir" : "data_dir"));
    char address[HBA_ADDRESS_SIZE];
    char path[PLACE_PATH_SIZE];
    char *text = NULL;
    struct err unreadable; /* Then the new node tells whether it is refused. */

    path_print(path, sizeof path, "%s/pg_hba.conf", dir == NULL ? "" : dir);
    if (user != NULL &&
        file_read_alloc(path, CONF_FILE_BYTES, &text, NULL, &unreadable) == STATUS_OK &&
        hba_ask_file(text, user, node->address) == HBA_REFUSED) {
        (void)printf(
            "%s does not allow connections from %s. On each node, " HBA_EXAMPLE ", and reload.\n",
            path, node->name, user, hba_address(node->address, address));
    }
    free(text);
}

static struct access_change begin_change(
    const struct ctl *ctl, const struct plan_node *node, const struct plan_node *model)
{
    const struct node *own = ctl->settings.postgresql;
    const char *superuser = node_text(tree_get(own, "authentication.superuser.username"));

    return (struct access_change){
        .node = node,
        .model = model,
        .superuser = superuser == NULL ? "postgres" : superuser,
        .rewind_user = node_text(tree_get(own, "authentication.rewind.username")),
    };
}

enum status member_addresses_let_in(
    struct ctl *ctl, struct plan_node *node, const struct plan_node *old, struct err *err)
{
    const struct node *own = ctl->settings.postgresql;
    const char *connect = node_text(tree_get(own, "connect_address"));
    struct plan_node model = {.witness = false};
    struct access_change change = begin_change(ctl, node, &model);
    struct shared shared = {.change = &change};
    struct conf_address address;

    if (node->witness) {
        return STATUS_OK;
    }
    change.old = old;
    if (connect != NULL && value_address(connect, 1, &address)) {
        read_host(address.host, &model);
    }
    if (cluster_edit(ctl, change_shared, &shared, err) != STATUS_OK) {
        err_add_context(
            err,
            "could not add pg_hba lines for %s to the configuration of the cluster through the "
            "REST API",
            node->name);
        return err->status;
    }
    if (shared.changed != NULL) {
        (void)printf("The cluster's pg_hba now has these lines for %s:\n", node->name);
        print_new_lines(shared.before, shared.changed);
    }
    node->access = access_change(&ctl->tree, own, &change);
    if (node->access != NULL) {
        (void)printf(
            "%s has its own pg_hba. On every other node, add these lines to that file, and "
            "reload:\n",
            settle_path(ctl));
        print_new_lines(own, node->access);
    } else if (tree_child(own, "pg_hba") == NULL && tree_child(shared.before, "pg_hba") == NULL) {
        look_at_file(own, node);
    }
    return STATUS_OK;
}

/* As the primary has them, if its settings are like ours. */
static const struct node *find_lines(const struct node *own, const struct node *shared)
{
    static const char *const keys[] = {"pg_hba_primary", "pg_hba"};

    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        if (member_first(own, keys[i]) != NULL) {
            return tree_child(own, keys[i]);
        }
        if (member_first(shared, keys[i]) != NULL) {
            return tree_child(shared, keys[i]);
        }
    }
    return NULL;
}

void member_addresses_name_client_lines(
    struct ctl *ctl, const struct node *cluster, const struct node *config,
    const struct plan_node *node)
{
    const struct node *lines = find_lines(
        node->access != NULL ? node->access : ctl->settings.postgresql,
        tree_child(config, "postgresql"));

    for (const struct node *at = member_first(config, "pgbouncer_nodes"); at != NULL;
         at = at->next) {
        const struct node *member = node_text(at) == NULL ? NULL : member_find(cluster, at->text);
        struct plan_node model;
        const struct access_change change = begin_change(ctl, node, &model);
        const struct node *lacking;

        if (member == NULL || text_equal(at->text, node->name)) {
            continue;
        }
        member_addresses_read_member(member, &model);
        lacking = access_find_client_lines(&ctl->tree, lines, &change);
        if (lacking == NULL || lacking->count == 0) {
            continue;
        }
        (void)printf(
            "Warning: pg_hba has lines for %s but not for %s, so PostgreSQL may refuse connections "
            "from PgBouncer on %s. Add these lines next to the existing ones:\n",
            model.name, node->name, node->name);
        for (const struct node *line = lacking->first; line != NULL; line = line->next) {
            (void)printf("    %s\n", line->text);
        }
        return;
    }
}

/* --- HAProxy --- */

/* Only the machine of `setup` got the file, and it may be the lost one. False if the members do not
 * have the ports of the sample, so that nobody has used this file. */
static bool make_proxy_file(const struct node *cluster, bool takes_plain_checks, struct text *out)
{
    struct plan plan = {.node_count = 0};

    for (const struct node *at = member_first(cluster, "members");
         at != NULL && plan.node_count < PLAN_NODES_MAX; at = at->next) {
        const char *url = member_field(at, "api_url");

        if (member_is_witness(at) || url[0] == '\0') {
            continue;
        }
        if (!(text_starts_with(url, "http:") || takes_plain_checks) ||
            !text_ends_with(url, ":8008/patroni") ||
            !text_equal(member_field(at, "port"), "5432")) {
            return false;
        }
        member_addresses_read_member(at, &plan.nodes[plan.node_count++]);
    }
    proxies_add_haproxy(&plan, out);
    return plan.node_count > 0;
}

static enum status write_proxy_file(const char *path, const char *text, struct err *err)
{
    struct place_user user;

    if (place_find_user(&user, err) != STATUS_OK ||
        place_replace(path, text, &user, err) != STATUS_OK) {
        return err->status;
    }
    (void)printf(
        "%s lists the current members. Copy it to the HAProxy machines, and reload HAProxy.\n",
        path);
    if (proxies_haproxy_is_local(text)) {
        (void)printf("This configuration binds to localhost. If your HAProxy serves other "
                     "machines, first copy its\n"
                     "`bind` lines into this file.\n");
    }
    return STATUS_OK;
}

enum status member_addresses_change_proxy(
    struct ctl *ctl, const struct node *cluster, const struct plan_node *node, bool is_gone,
    struct err *err)
{
    static char made[PROXIES_BYTES];
    char path[PLACE_PATH_SIZE];
    char *found = NULL;
    struct text text;
    enum status status = STATUS_OK;

    settle_path_beside(ctl, PROXIES_HAPROXY_FILE, path);
    text_init(&text, made, sizeof made);
    if (file_exists(path)) {
        status = file_read_alloc(path, CONF_FILE_BYTES, &found, NULL, err);
    } else if (
        is_gone || node->witness || !make_proxy_file(cluster, ctl->settings.only_https, &text)) {
        return STATUS_OK;
    }
    if (status == STATUS_OK) {
        proxies_change_haproxy(
            found != NULL ? found : made, node, is_gone || node->witness, &ctl->text);
        if (found == NULL || !text_equal(found, ctl->text.data)) {
            status = write_proxy_file(path, ctl->text.data, err);
        }
        text_init(&ctl->text, ctl->text.data, ctl->text.size);
    }
    free(found);
    return status;
}
