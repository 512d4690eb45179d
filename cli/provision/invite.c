#include "cli/provision/invite.h"

#include <string.h>

#include "cli/member.h"
#include "cli/provision/backup_access.h"
#include "cli/provision/same_version.h"
#include "cli/provision/settle_node.h"
#include "conf/tree_yaml.h"
#include "conf/value.h"

enum status invite_check(struct ctl *ctl, const struct plan_node *node, struct err *err)
{
    struct node *root = NULL;
    const enum status status = settle_read_own(ctl, &root, err);

    return status == STATUS_OK ? plan_other(&ctl->tree, root, node, err) : status;
}

enum status invite_find_address(struct plan_node *node, struct err *err)
{
    char found[PLAN_ADDRESS_SIZE];
    struct conf_address parsed;

    /* "10.0.0" is a slip of the finger, and the system would take it for 10.0.0.0. */
    if (strchr(node->host, ':') != NULL || node->host[strspn(node->host, "0123456789./")] == '\0') {
        const enum status status =
            place_read_address(node->host, node->address, sizeof node->address, err);

        node->host[0] = '\0';
        return status;
    }
    if (!value_address(node->host, 1, &parsed) ||
        !place_find_address(node->host, found, sizeof found)) {
        return ERR(
            err, INVALID,
            "could not resolve host \"%s\"; add it to DNS or to /etc/hosts on all nodes, or "
            "specify its address",
            node->host);
    }
    if (place_read_address(found, node->address, sizeof node->address, err) != STATUS_OK) {
        return ERR(
            err, INVALID,
            "\"%s\" resolves to %s here, which other machines cannot reach; correct /etc/hosts, or "
            "specify the address",
            node->host, found);
    }
    return STATUS_OK;
}

enum status invite_read_node(const char *text, struct plan_node *node, struct err *err)
{
    enum status status = plan_read_node(text, node, err);

    if (status == STATUS_OK) {
        status = plan_check_name(node->name, err);
    }
    return status == STATUS_OK ? invite_find_address(node, err) : status;
}

enum status invite_write_other(
    struct ctl *ctl, const struct node *own, const struct plan_node *node, const char **text,
    struct err *err)
{
    static char bytes[HANDOUT_BYTES_MAX];
    struct node *root = tree_copy(&ctl->tree, own);
    struct text out;

    text_init(&out, bytes, sizeof bytes);
    text_add(&out, SETTLE_HEAD);
    if (root != NULL &&
        (plan_other(&ctl->tree, root, node, err) != STATUS_OK ||
         tree_yaml_print(root, &out, err) != STATUS_OK ||
         (node->joins && !node->witness && backup_access_tell(ctl, &out, err) != STATUS_OK))) {
        return err->status;
    }
    same_version_tell(root, &out);
    *text = root == NULL ? NULL : strdup(bytes);
    return *text == NULL ? ERR(err, FULL, "out of memory") : STATUS_OK;
}

/* The cluster may know it by a name, or by an address that it had before (raft.moved_addrs). */
bool invite_find_own_address(const struct node *root, char *address, size_t size)
{
    static const char *const paths[] = {
        "raft.bind_addr", "raft.self_addr", "restapi.connect_address"};
    char found[PLAN_ADDRESS_SIZE];
    struct conf_address own;
    struct err err;

    address[0] = '\0';
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        const char *text = node_text(tree_get(root, paths[i]));

        if (text == NULL || !value_address(text, 1, &own) || value_is_wildcard(own.host) ||
            !place_find_address(own.host, found, sizeof found)) {
            continue;
        }
        if (place_is_here(found) && place_read_address(found, address, size, &err) == STATUS_OK) {
            return true;
        }
        if (value_is_loopback(found) && !value_is_loopback(own.host)) {
            place_own_address(address, size); /* Only this machine knows its name in that way. */
        }
    }
    return address[0] != '\0';
}

/* A machine that has its settings does not come again. It only starts its daemon. */
static const char *excuse_member(void *owner, const char *name)
{
    struct ctl *ctl = owner;
    const struct tree before = ctl->tree;
    struct node *cluster = NULL;
    struct err silent;
    const bool is_member = ctl_get(ctl, "/cluster", &cluster, NULL, &silent) == STATUS_OK &&
                           member_find(cluster, name) != NULL;

    ctl->tree = before;
    return is_member ? "is already a member" : NULL;
}

/* The new nodes need more ports of this one than that of the meeting. */
static void wish_for(
    const struct node *root, const struct plan_node nodes[], uint32_t count,
    struct firewall_wish *wish)
{
    wish->remark = FIREWALL_FOR_CLIENTS;
    for (uint32_t i = 0; i < count; i++) {
        const struct firewall_ports ports =
            nodes[i].witness ? firewall_ports_for_witness(root) : firewall_ports_of_node(root);

        (void)firewall_wish_add(wish, nodes[i].address, &ports);
        if (nodes[i].joins) {
            wish->remark = "Every other node that has a firewall must also allow connections from "
                           "the new node.\n";
        }
    }
}

int invite(
    struct ctl *ctl, struct meeting *meeting, const struct plan_node nodes[], uint32_t count,
    bool is_again)
{
    struct firewall_wish wish = {.count = 0};
    const struct meeting_call call = {
        .command = "join",
        .secret = "all passwords of the cluster",
        .arrived = "received its settings",
        .excuse = is_again ? excuse_member : NULL,
        .owner = ctl,
        .wish = &wish,
    };
    struct node *root = NULL;
    struct err err;
    enum status status = settle_read_own(ctl, &root, &err);

    for (uint32_t i = 0; status == STATUS_OK && i < count; i++) {
        const char **text = &meeting->guests[meeting->count].text;

        meeting_add(meeting, nodes[i].name, nodes[i].address, NULL);
        status = invite_write_other(ctl, root, &nodes[i], text, &err);
    }
    if (status == STATUS_OK &&
        !invite_find_own_address(root, meeting->address, sizeof meeting->address)) {
        return ctl_error(
            "%s has no address of this machine that other machines can reach; correct "
            "raft.self_addr in that file",
            settle_path(ctl));
    }
    wish_for(root, nodes, count, &wish);
    if (status == STATUS_OK && meeting_open(meeting, &call, &err) == STATUS_OK) {
        return CTL_OK;
    }
    /* `member replace` has removed the old member by now, so it cannot run again. */
    return err.status == STATUS_TIMEOUT && count == 1
               ? ctl_error(
                     "%s did not join before the code expired. To get a new code, run: "
                     "sudo " CTL_NAME " member add %s=%s",
                     nodes[0].name, nodes[0].name, nodes[0].address)
               : ctl_fail(&err);
}
