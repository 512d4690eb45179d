#include "cli/provision/member_partners.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/address.h"
#include "base/name.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/settings_file_sys.h"
#include "cli/member.h"
#include "raft/raft.h"

#define KEY "raft.partner_addrs"

/* GET /state names a member by a hash of its Raft address. */
static bool put_member(
    struct tree *tree, struct node *members, const struct node *state, const char *address)
{
    for (const struct node *at = member_first(state, "members"); at != NULL; at = at->next) {
        const char *name = member_field(at, "name");

        if (member_flag(at, "in_raft") &&
            strtoull(member_field(at, "node"), NULL, 16) == raft_id(address)) {
            tree_put(tree, members, name[0] != '\0' ? name : address, tree_string(tree, address));
            return true;
        }
    }
    return false;
}

const struct node *member_partners_ask(struct ctl *ctl)
{
    struct node *members = tree_map(&ctl->tree);
    struct node *state = NULL;
    const struct node *raft;
    struct err silent;

    if (members == NULL || ctl_get(ctl, "/state", &state, NULL, &silent) != STATUS_OK) {
        return NULL;
    }
    raft = tree_child(state, "raft");
    if (!put_member(&ctl->tree, members, state, member_field(raft, "address"))) {
        return NULL;
    }
    for (const struct node *at = member_first(raft, "peers"); at != NULL; at = at->next) {
        (void)put_member(&ctl->tree, members, state, member_field(at, "address"));
    }
    return members;
}

/* Settings and daemons spell an address in several ways. "" if it is none. */
static void spell(const char *text, char address[CONF_ADDRESS_TEXT_SIZE])
{
    struct conf_address parsed;

    address[0] = '\0';
    if (text != NULL &&
        value_address(text, (uint16_t)strtoul(NODES_RAFT_PORT, NULL, 10), &parsed)) {
        value_print_address(&parsed, address);
    }
}

static bool has(const struct node *list, const char *address)
{
    for (const struct node *at = list == NULL ? NULL : list->first; at != NULL; at = at->next) {
        char other[CONF_ADDRESS_TEXT_SIZE];

        spell(node_text(at), other);
        if (address_same(other, address)) {
            return true;
        }
    }
    return false;
}

struct partners {
    struct tree *tree;
    struct node *list;
    char own[CONF_ADDRESS_TEXT_SIZE];
    char gone[CONF_ADDRESS_TEXT_SIZE];
};

/* True if it was added. */
static bool add(struct partners *partners, const char *text)
{
    char address[CONF_ADDRESS_TEXT_SIZE];

    spell(text, address);
    if (address[0] == '\0' || address_same(address, partners->own) ||
        address_same(address, partners->gone) || has(partners->list, address)) {
        return false;
    }
    tree_append(partners->list, tree_string(partners->tree, address));
    return true;
}

/* The partners of the file stay, because one of them may be yet to join. True if the list differs
 * from that of the file. */
static bool gather(struct partners *partners, const struct conf *conf, const struct node *members)
{
    bool differs = false;

    for (uint32_t i = 0; i < conf->raft.partner_addrs.count; i++) {
        char address[CONF_ADDRESS_TEXT_SIZE];

        value_print_address(&conf->raft.partner_addrs.items[i], address);
        differs = !add(partners, address) || differs;
    }
    for (const struct node *at = members == NULL ? NULL : members->first; at != NULL;
         at = at->next) {
        differs = add(partners, node_text(at)) || differs;
    }
    return differs;
}

/* The address that the settings of the new node have. */
static const char *address_of(
    struct tree *tree, const struct conf *conf, const struct plan_node *node)
{
    struct node *root = tree_copy(tree, conf->root);
    struct err checked_before;

    return root != NULL && plan_other(tree, root, node, &checked_before) == STATUS_OK
               ? node_text(tree_get(root, "raft.self_addr"))
               : NULL;
}

static enum status write_list(struct ctl *ctl, struct node *list, struct err *err)
{
    struct settings_file file;

    if (settings_file_read(ctl->settings.path, &ctl->tree, &file, err) != STATUS_OK) {
        return err->status;
    }
    tree_put_path(&ctl->tree, file.root, KEY, list);
    return tree_full(&ctl->tree) ? ERR(err, FULL, "out of memory")
                                 : settings_file_write(ctl->settings.path, &file, err);
}

static void store(struct ctl *ctl, struct node *list)
{
    struct err err;

    if (write_list(ctl, list, &err) == STATUS_OK) {
        (void)printf("Updated " KEY " in %s.\n", ctl->settings.path);
        return;
    }
    (void)printf("Warning: could not update " KEY ": %s. On this node, set it to [", err.text);
    for (const struct node *at = list->first; at != NULL; at = at->next) {
        (void)printf("\"%s\"%s", node_text(at), at->next != NULL ? ", " : "");
    }
    (void)printf("].\n");
}

void member_partners_update(
    struct ctl *ctl, const struct node *members, const struct plan_node *comes, const char *goes)
{
    static struct this_node node; /* It is large. */
    struct partners partners = {.tree = &ctl->tree, .list = tree_list(&ctl->tree)};
    const struct conf *conf = &node.file.conf;
    char coming[CONF_ADDRESS_TEXT_SIZE];
    struct err no_node;

    if (partners.list == NULL || ctl->settings.path == NULL ||
        this_node_load(ctl->settings.path, &node, &no_node) != STATUS_OK) {
        return;
    }
    value_print_address(&conf->raft.self_addr, partners.own);
    spell(comes == NULL ? NULL : address_of(&ctl->tree, conf, comes), coming);
    spell(goes == NULL ? NULL : node_text(tree_child(members, goes)), partners.gone);
    if (address_same(coming, partners.gone)) {
        partners.gone[0] = '\0';
    }
    /* A new node has got its settings from this file, even if no daemon answers. */
    if (comes != NULL || has(members, partners.own)) {
        const bool differs = gather(&partners, conf, members);

        if (add(&partners, coming) || differs) {
            store(ctl, partners.list);
        }
    }
    conf_unload(&node.file);
}
