/*
 * The command invite-cluster: lets the nodes of another site in, and tells `setup --standby-of`
 * there what a copy of this cluster must share with it.
 */
#include <ctype.h>
#include <stdio.h>

#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/cluster.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/samenet_sys.h"
#include "cli/member.h"
#include "cli/provision/invite.h"
#include "cli/provision/member_addresses.h"
#include "cli/setup/from_server.h"
#include "conf/hba.h"
#include "conf/secrets.h"
#include "conf/tls.h"
#include "conf/tree_json.h"

struct invitation {
    struct firewall_wish wish;
    struct this_node node;
    struct node *offer;    /* See standby.c. Its "nodes" has the addresses of both sites as keys. */
    struct node *admitted; /* The networks of --admit. */
};

/* A line that asks for a password must not hide the line by which a role logs in without one. */
static bool needs_line(
    const struct node *old, const struct conf_user *user, bool replicates, const char *host)
{
    return user->username != NULL && user->password != NULL &&
           hba_find_method(old, user->username, replicates, host, "trust") == NULL &&
           hba_find_method(old, user->username, replicates, host, "cert") == NULL;
}

/* Returns pg_hba with lines for the invited nodes at its top. The invited site also needs lines for
 * the nodes of this one, which follow it after a change of sites. */
static struct node *make_lines(
    struct ctl *ctl, const struct invitation *job, const struct node *old, bool is_for_invited)
{
    const struct conf_postgresql *own = &job->node.postgresql;
    const struct conf_user *users[] = {&own->replication, &own->superuser, &own->rewind_user};
    const struct conf_tls *tls = &job->node.file.conf.tls;
    const char *own_tls = conf_tls_own_parameter(own->root);
    const bool is_off = own_tls != NULL && text_equal(own_tls, "ssl");
    const char *type = tls->node_file != NULL && tls->verify && !is_off ? "hostssl" : "host";
    struct node *lines = tree_list(&ctl->tree);
    struct node *known = tree_map(&ctl->tree);
    char from[HBA_ADDRESS_SIZE];

    for (const struct node *at = old->first; at != NULL; at = at->next) {
        ctl_put_true(ctl, known, at->text);
    }
    /* The method md5 asks for SCRAM, unless the role has an MD5 password. */
    SERVER_EACH (job->offer, "nodes") {
        for (size_t i = 0; i < ARRAY_SIZE(users); i++) {
            if ((is_for_invited || member_flag(at->parent, at->key)) &&
                needs_line(old, users[i], i == 0, at->key)) {
                const char *line = server_print(
                    ctl, "%s %s %s %s %s", type, i == 0 ? "replication" : "all", users[i]->username,
                    hba_address(at->key, from), member_field(job->offer, "method"));

                tree_append(lines, member_flag(known, line) ? NULL : tree_string(&ctl->tree, line));
                ctl_put_true(ctl, known, line);
            }
        }
    }
    for (const struct node *at = old->first; at != NULL; at = at->next) {
        tree_append(lines, tree_copy(&ctl->tree, at));
    }
    return lines;
}

static enum status let_in(
    struct ctl *ctl, const struct node *config, struct node *patch, void *context, struct err *err)
{
    struct invitation *job = context;
    const struct conf_postgresql *own = &job->node.postgresql;
    const struct node *shared = tree_get(config, "postgresql.pg_hba");
    const struct node *old;
    const struct node *lines;

    this_node_apply(&job->node, config);
    old = hba_lines(own);
    if (old == NULL) {
        return ERR(
            err, REFUSED, "first move all pg_hba rules to postgresql.pg_hba, using edit-config");
    }
    if (job->admitted->count > 0 && !samenet_is_used(old)) {
        return ERR(
            err, REFUSED,
            "pg_hba has no client rule with samenet for --admit to copy; omit that option");
    }
    SERVER_EACH (job->offer, "nodes") {
        if (own->replication.password == NULL &&
            hba_ask(old, own->replication.username, at->key) == HBA_REFUSED) {
            return ERR(
                err, REFUSED,
                "the nodes replicate without a password, and this command adds only password "
                "rules, so first add your own pg_hba rules for %s",
                at->key);
        }
    }
    lines = make_lines(ctl, job, old, false);
    if (shared != NULL && tree_equal(old, shared) &&
        tree_get(job->node.file.conf.root, "postgresql.pg_hba") == NULL) {
        server_put(ctl, patch, "postgresql.pg_hba", lines);
    } else if (lines != NULL && lines->count > old->count) {
        const struct node *line = lines->first;

        for (uint32_t i = old->count; i < lines->count; i++, line = line->next) {
            (void)printf("%s\n", line->text);
        }
        return ERR(
            err, REFUSED,
            "pg_hba comes from the settings files or from pg_hba_primary. On each node, add the "
            "lines above at the top of pg_hba. Then reload, and run this command again");
    }
    if (secrets_find_mask(config) != NULL) {
        return ERR(err, REFUSED, "the secrets in the configuration are masked; " CTL_UNMASK);
    }
    server_put(ctl, job->offer, SERVER_OFFERED "postgresql", tree_get(config, "postgresql"));
    server_put(
        ctl, job->offer, SERVER_OFFERED "postgresql.pg_hba", make_lines(ctl, job, old, true));
    if (job->node.file.conf.tls.node_file != NULL) {
        ctl_put_true(ctl, patch, "shared_authority");
        server_put(ctl, job->offer, SERVER_OFFERED "shared_authority", patch->last);
    }
    return cluster_check_free(config, NULL, err);
}

static bool invites_other_network(const struct invitation *job)
{
    SERVER_EACH (job->offer, "nodes") {
        if (member_flag(at->parent, at->key) && !place_is_near(at->key)) {
            return true;
        }
    }
    return false;
}

/* The invited site gets our lines with samenet, and there that word means its own networks. */
static enum status admit_clients(struct ctl *ctl, const struct invitation *job, struct err *err)
{
    static const char key[] = SERVER_OFFERED "postgresql.pg_hba";
    struct tree *tree = &ctl->tree;
    struct node *added = tree_list(tree);
    struct node *lacking = tree_list(tree);
    struct node *lines = samenet_admit(tree, tree_get(job->offer, key), job->admitted, added);
    struct node *own = NULL;

    tree_put_path(tree, job->offer, key, lines);
    if (samenet_own_networks(tree, &own, err) != STATUS_OK) {
        return err->status;
    }
    (void)samenet_admit(tree, lines, own, lacking);
    if (tree_full(tree)) {
        return ERR(err, FULL, "out of memory");
    }
    if (added->count > 0) {
        (void)printf("These lines are also added to pg_hba at the other site:\n");
        samenet_print(added);
    }
    if (lacking->count > 0 && invites_other_network(job)) {
        (void)printf("Warning: the other site is in another network, and samenet in its pg_hba "
                     "means that network.\n"
                     "Its pg_hba will be missing these lines for clients at this site:\n");
        samenet_print(lacking);
        (void)printf("To add them, press Ctrl-C, and run this command again with:");
        for (const struct node *at = own->first; at != NULL; at = at->next) {
            (void)printf(" --admit %s", at->text);
        }
        (void)printf("\n");
    }
    return STATUS_OK;
}

static bool make_offer(struct ctl *ctl, struct invitation *job, const struct node *cluster)
{
    static const char *const shared[] = {
        "postgresql.authentication", "postgresql.parameters", "tls"};
    const struct server server = {
        .ctl = ctl, .user = job->node.postgresql.superuser, .dir = job->node.postgresql.data_dir};
    const struct node *needs = server_list_needs(&server);
    const char *hosts = "";
    struct plan_node node;

    job->offer = needs == NULL
                     ? NULL
                     : server_ask(
                           &server, "postgres",
                           "SELECT json_build_object('major', "
                           "current_setting('server_version_num')::int / 10000,"
                           " 'method', CASE WHEN bool_or(rolpassword ~ '^md5') THEN 'md5' ELSE "
                           "'scram-sha-256' END,"
                           " 'port', current_setting('port'), 'nodes', '{}'::json) FROM pg_authid");
    if (job->offer == NULL) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_SIZE(shared); i++) {
        server_put(
            ctl, job->offer, server_print(ctl, "settings.%s", shared[i]),
            tree_get(job->node.file.conf.root, shared[i]));
    }
    SERVER_EACH (cluster, "members") {
        member_addresses_read_member(at, &node);
        if (!member_is_witness(at) && node.address[0] != '\0') {
            hosts = server_print(ctl, "%s%s%s", hosts, *hosts == '\0' ? "" : ",", plan_host(&node));
            ctl_put_text(ctl, tree_child_mutable(job->offer, "nodes"), node.address, "false");
        }
    }
    server_put(ctl, job->offer, "needs", needs);
    server_put_text(ctl, job->offer, SERVER_OFFERED "standby_cluster.host", hosts);
    server_put(
        ctl, job->offer, SERVER_OFFERED "standby_cluster.port", tree_get(job->offer, "port"));
    return true;
}

/* Each node of that site may come to stream from here, and only the first one comes to the meeting.
 */
static void wish_for(struct invitation *job, const struct plan_node *node, bool is_first)
{
    struct firewall_ports ports = {.count = 0};

    firewall_add_port(&ports, job->node.file.conf.postgresql.listen.port);
    if (is_first) {
        firewall_add_port(&ports, HANDOUT_PORT);
    }
    (void)firewall_wish_add(&job->wish, node->address, &ports);
    job->wish.remark = "At both sites, each firewall must allow all nodes of the other site to "
                       "connect to PostgreSQL.\n";
}

int cmd_invite_cluster(struct ctl *ctl, int argc, char **argv)
{
    static struct invitation job;
    struct meeting meeting = {0};
    struct options_list admit = {.count = 0};
    const struct options_spec specs[] = {
        OPTION_LIST(
            "admit", 0, &admit, "NET",
            "also allow clients from this network in the other site's pg_hba"),
        MEETING_OPTION(&meeting),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    struct meeting_call how = {
        .command = "--standby-of",
        .secret = "the PostgreSQL passwords and the CA key",
        .arrived = "accepted the invitation",
        .wish = &job.wish};
    struct node *patch = tree_map(&ctl->tree);
    struct node *cluster = NULL;
    struct plan_node node;
    char slot[64];
    struct err err;

    if (!ctl_call_has(&call, 2, argc)) {
        return ctl_call_usage(&call, "invite-cluster [OPTION]... CLUSTER NAME=ADDRESS...");
    }
    if (plan_check_name(call.words[0], &err) != STATUS_OK ||
        samenet_read_networks(&ctl->tree, admit.values, admit.count, &job.admitted, &err) !=
            STATUS_OK ||
        meeting_read_code(&meeting, &err) != STATUS_OK ||
        this_node_load(ctl->settings.path, &job.node, &err) != STATUS_OK ||
        ctl_cluster(ctl, NULL, &cluster, &err) != STATUS_OK ||
        cluster_check_heard(ctl, true, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (job.node.file.conf.witness || text_equal(call.words[0], job.node.file.conf.scope) ||
        !invite_find_own_address(job.node.file.conf.root, meeting.address, IP_TEXT_SIZE)) {
        return ctl_error("specify a different name for the new cluster, and run this on a node "
                         "that runs PostgreSQL");
    }
    if (!make_offer(ctl, &job, cluster)) {
        return CTL_FAILED;
    }
    for (int i = call.count - 1; i > 0; i--) {
        if (invite_read_node(call.words[i], &node, &err) != STATUS_OK) {
            return ctl_fail(&err);
        }
        ctl_put_true(ctl, tree_child_mutable(job.offer, "nodes"), node.address);
        wish_for(&job, &node, i == 1);
        how.command = server_print(ctl, "%s %s", call.words[i], how.command);
    }
    how.command = server_print(ctl, "setup --cluster %s %s", call.words[0], how.command);
    text_copy_cut(slot, sizeof slot, server_print(ctl, "cluster_%s", call.words[0]));
    for (char *at = slot; *at != '\0'; at++) {
        *at = (char)(isalnum((unsigned char)*at) ? tolower((unsigned char)*at) : '_');
    }
    server_put_text(ctl, job.offer, "address", meeting.address);
    server_put_text(ctl, job.offer, "cluster", call.words[0]);
    server_put_text(ctl, job.offer, SERVER_OFFERED "standby_cluster.primary_slot_name", slot);
    server_put_text(ctl, patch, server_print(ctl, "slots.%s.type", slot), "physical");
    meeting_add(&meeting, node.name, node.address, ctl->text.data);
    /* The slot comes last, because one that nobody uses fills the disk. */
    if (cluster_edit(ctl, let_in, &job, &err) != STATUS_OK ||
        admit_clients(ctl, &job, &err) != STATUS_OK ||
        tree_json_print(job.offer, 0, &ctl->text, &err) != STATUS_OK ||
        meeting_open(&meeting, &how, &err) != STATUS_OK ||
        cluster_patch(ctl, patch, NULL, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    (void)printf(
        "pg_hba allows connections from the other site, and slot %s retains WAL for it.\n", slot);
    return CTL_OK;
}
