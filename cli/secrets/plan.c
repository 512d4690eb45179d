#include "cli/secrets/plan.h"

#include <stdio.h>

#include "base/name.h"
#include "cli/kit/place_sys.h"
#include "cli/member.h"
#include "cli/secrets/turns.h"

#define SITE_SLOT "cluster_" /* `invite-cluster` gives its slots such names. */

/* --- The passwords --- */

static bool is_same_role(const struct secret_job *secrets, size_t id, size_t other)
{
    return id < SECRET_ROLES && other < SECRET_ROLES &&
           text_equal(secret_role(secrets, id), secret_role(secrets, other));
}

static bool is_wanted(const struct rotation *rotation, size_t id)
{
    const struct secret_job *secrets = &rotation->secrets;

    if (!rotation->has_names) {
        return id >= SECRET_ROLES || !secrets->node.dynamic.standby_cluster.active;
    }
    for (size_t other = 0; other < SECRET_ROLES; other++) {
        if (rotation->is_named[other] && is_same_role(secrets, id, other)) {
            return true;
        }
    }
    return rotation->is_named[id];
}

static enum status check_api_form(const struct secret_job *secrets, struct err *err)
{
    if (secret_value(secrets, "restapi.auth") != NULL ||
        secret_value(secrets, "ctl.auth") != NULL) {
        return ERR(
            err, REFUSED,
            "restapi.auth and ctl.auth cannot hold the two passwords that a rotation needs. "
            "Specify the login as restapi.authentication, or list only the other secrets");
    }
    return STATUS_OK;
}

static enum status choose(struct rotation *rotation, size_t id, struct err *err)
{
    struct secret_job *secrets = &rotation->secrets;
    struct secret_change *change = &secrets->changes[id];
    char password[HANDOUT_PASSWORD_SIZE];

    if (id == SECRET_API && check_api_form(secrets, err) != STATUS_OK) {
        return err->status;
    }
    *change = secret_pending(secrets, id);
    if (change->old == NULL && rotation->is_named[id]) {
        return ERR(err, INVALID, "the settings have no %s to rotate", secret_kinds[id].key);
    }
    if (change->old == NULL) {
        return STATUS_OK;
    }
    if (change->fresh != NULL) {
        (void)printf(
            "The rotation of %s was started earlier, and will be finished now.\n",
            secret_kinds[id].key);
        return STATUS_OK;
    }
    handout_make_password(password, sizeof password);
    change->fresh = tree_text(&secrets->ctl->tree, password);
    return change->fresh == NULL ? ERR(err, FULL, "out of memory") : STATUS_OK;
}

/* A role that the settings name twice has one password. A change that has begun decides. */
static void join_roles(struct secret_job *secrets)
{
    for (size_t id = 0; id < SECRET_ROLES; id++) {
        for (size_t other = 0; other < SECRET_ROLES; other++) {
            if (is_same_role(secrets, id, other) && secrets->changes[id].fresh != NULL &&
                secrets->changes[other].fresh != NULL &&
                secret_pending(secrets, other).fresh == NULL) {
                secrets->changes[other] = secrets->changes[id];
            }
        }
    }
}

static bool changes_daemons(const struct secret_job *secrets)
{
    return secrets->changes[SECRET_API].fresh != NULL ||
           secrets->changes[SECRET_RAFT].fresh != NULL;
}

enum status rotation_accept(struct rotation *rotation, struct err *err)
{
    struct secret_job *secrets = &rotation->secrets;

    for (size_t id = 0; id < SECRET_COUNT; id++) {
        const struct secret_change change = turns_change(rotation, id);
        const char *first = secret_value(secrets, secret_kinds[id].key);
        const char *second = secret_value(secrets, secret_kinds[id].second_key);

        if (change.fresh == NULL ||
            (id < SECRET_ROLES && secrets->node.file.conf.witness && first == NULL)) {
            continue;
        }
        if (id == SECRET_API && check_api_form(secrets, err) != STATUS_OK) {
            return err->status;
        }
        if (!secret_equal(first, change.old) && !secret_equal(second, change.old) &&
            !secret_equal(first, change.fresh)) {
            return ERR(
                err, REFUSED,
                "%s on this node differs from the first node. Make them equal with `" CTL_NAME
                " settings set`, or list only the other secrets on the first node",
                secret_kinds[id].key);
        }
        secrets->changes[id] = change;
    }
    return STATUS_OK;
}

/* --- The nodes --- */

static bool takes_part(const struct rotation *rotation, const char *address)
{
    for (const struct node *at = rotation->addresses->first; at != NULL; at = at->next) {
        if (secret_equal(node_text(at), address)) {
            return true;
        }
    }
    return false;
}

static enum status add_standby(struct rotation *rotation, const char *host, struct err *err)
{
    char address[IP_TEXT_SIZE];

    if (!place_find_address(host, address, sizeof address)) {
        return ERR(err, INVALID, "--standby %s: this is not an address or a known host name", host);
    }
    if (rotation->meeting.count == MEETING_GUESTS_MAX) {
        return ERR(err, FULL, "at most %d other nodes can take part", MEETING_GUESTS_MAX);
    }
    meeting_add(&rotation->meeting, host, address, NULL);
    return STATUS_OK;
}

static enum status list_guests(
    struct rotation *rotation, const struct node *cluster, struct err *err)
{
    struct tree *tree = &rotation->secrets.ctl->tree;
    struct meeting *meeting = &rotation->meeting;

    if (meeting_add_members(meeting, cluster, rotation->secrets.node.file.conf.name, err) !=
        STATUS_OK) {
        return err->status;
    }
    rotation->own_guests = meeting->count;
    for (size_t i = 0; i < rotation->standbys.count; i++) {
        if (add_standby(rotation, rotation->standbys.values[i], err) != STATUS_OK) {
            return err->status;
        }
    }
    rotation->addresses = tree_list(tree);
    if (rotation->addresses == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    tree_append(rotation->addresses, tree_string(tree, meeting->address));
    for (uint32_t i = 0; i < meeting->count; i++) {
        if (takes_part(rotation, meeting->addresses[i])) {
            return ERR(
                err, INVALID,
                "two nodes have the address %s, but this command identifies nodes by their "
                "addresses",
                meeting->addresses[i]);
        }
        tree_append(rotation->addresses, tree_string(tree, meeting->addresses[i]));
    }
    return STATUS_OK;
}

enum status rotation_check_members(
    const struct rotation *rotation, const struct node *cluster, struct err *err)
{
    struct meeting others = {0};

    if (meeting_add_members(&others, cluster, rotation->secrets.node.file.conf.name, err) !=
        STATUS_OK) {
        return err->status;
    }
    for (uint32_t i = 0; i < others.count; i++) {
        const struct handout_item *other = &others.guests[i];

        if (!takes_part(rotation, other->address) &&
            (changes_daemons(&rotation->secrets) ||
             !member_is_witness(member_find(cluster, other->name)))) {
            return ERR(
                err, REFUSED,
                "%s is not included, and would be locked out. Start again on the first node; if "
                "this is a standby cluster, add --standby %s",
                other->name, other->address);
        }
    }
    return STATUS_OK;
}

/* WAL brings the new passwords into a standby cluster, even if that is cut off just now. */
static enum status check_sites(const struct rotation *rotation, struct err *err)
{
    const struct conf_dynamic *dynamic = &rotation->secrets.node.dynamic;

    if (!secret_changes_roles(&rotation->secrets)) {
        if (rotation->standbys.count > 0) {
            return ERR(err, INVALID, "--standby applies only to role passwords; omit it");
        }
        return STATUS_OK;
    }
    if (dynamic->standby_cluster.active) {
        return ERR(
            err, REFUSED,
            "a standby cluster gets its roles from its source cluster. Run this command there, "
            "with --standby ADDRESS for each node of this cluster");
    }
    if (rotation->standbys.count > 0 || dynamic->slots == NULL) {
        return STATUS_OK;
    }
    for (const struct node *at = dynamic->slots->first; at != NULL; at = at->next) {
        if (text_starts_with(at->key, SITE_SLOT)) {
            return ERR(
                err, REFUSED,
                "the standby cluster that uses slot %s has the same roles, and would be locked "
                "out. Specify each of its nodes with --standby ADDRESS. If it no longer exists, "
                "run `" CTL_NAME " edit-config -s slots.%s=null`",
                at->key, at->key);
        }
    }
    return STATUS_OK;
}

/* --- The plan --- */

static void tell(const struct secret_job *secrets)
{
    (void)printf("These passwords will change:");
    for (size_t id = 0; id < SECRET_COUNT; id++) {
        if (secrets->changes[id].fresh != NULL) {
            (void)printf(" %s", secret_kinds[id].name);
        }
    }
    (void)printf(
        ".\n"
        "If you have any of the following, update them afterwards with the new passwords from "
        "\"%s\":\n",
        secrets->daemon.path);
    for (size_t id = 0; id < SECRET_ROLES; id++) {
        if (secrets->changes[id].fresh != NULL) {
            (void)printf(
                "  jobs that log in as \"%s\" with a password\n", secret_role(secrets, id));
        }
    }
    if (secret_changes_roles(secrets)) {
        (void)printf("  a standby cluster that reads only the archive, unless you include it with "
                     "--standby\n");
    }
    if (secrets->changes[SECRET_API].fresh != NULL) {
        (void)printf("  scripts and other machines that log in to the API\n");
    }
    (void)printf("  an Ansible inventory in which the passwords are not empty\n");
}

enum status rotation_plan(struct rotation *rotation, const struct node *cluster, struct err *err)
{
    struct secret_job *secrets = &rotation->secrets;

    for (size_t id = 0; id < SECRET_COUNT; id++) {
        if (is_wanted(rotation, id) && choose(rotation, id, err) != STATUS_OK) {
            return err->status;
        }
    }
    join_roles(secrets);
    if (!secret_changes_roles(secrets) && !changes_daemons(secrets)) {
        return ERR(err, REFUSED, "the settings of this node have no password to rotate");
    }
    if (list_guests(rotation, cluster, err) != STATUS_OK ||
        check_sites(rotation, err) != STATUS_OK) {
        return err->status;
    }
    tell(secrets);
    return STATUS_OK;
}
