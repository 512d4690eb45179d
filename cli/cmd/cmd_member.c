/*
 * The members of Raft: which nodes have a vote, and how a node comes and goes.
 */
#include <stdio.h>
#include <string.h>

#include "base/name.h"
#include "base/url.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/place_sys.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/output/table.h"
#include "cli/pgbouncer/pooling.h"
#include "cli/prompt_sys.h"
#include "cli/provision/invite.h"
#include "cli/provision/member_addresses.h"
#include "cli/provision/member_partners.h"
#include "cli/select.h"
#include "conf/tree_json.h"
#include "conf/tree_yaml.h"

#define ROWS_MAX      32
#define QUESTION_SIZE 256
#define PATH_SIZE     256
#define GLANCE_MS     500 /* For a question whose answer only makes an advice more exact. */

static const char *vote_of(const struct node *member)
{
    if (!member_flag(member, "in_raft")) {
        return "not a member";
    }
    if (member_flag(member, "voter")) {
        return "yes";
    }
    return member_flag(member, "novote") ? "no" : "not yet";
}

/* Without a majority of the voters nothing can be decided. */
static void add_majority(const struct node *members, struct text *out)
{
    unsigned voters = 0;
    unsigned heard = 0;

    for (const struct node *at = members->first; at != NULL; at = at->next) {
        voters += member_flag(at, "voter");
        heard += member_flag(at, "voter") && member_flag(at, "fresh");
    }
    if (voters == 0) {
        text_add(out, " The cluster has no members yet; `" CTL_NAME " list` shows why\n");
        return;
    }
    text_addf(
        out, " %u of %u voters are reachable, and %u %s needed\n", heard, voters, voters / 2 + 1,
        voters == 1 ? "is" : "are");
}

static int list_votes(struct ctl *ctl)
{
    static const struct table_column columns[] = {
        {"Member",     TABLE_LEFT},
        {"Vote",       TABLE_LEFT},
        {"PostgreSQL", TABLE_LEFT},
        {"Heard",      TABLE_LEFT},
    };
    const char *cells[ROWS_MAX * ARRAY_SIZE(columns)];
    struct table table = {.columns = columns, .column_count = ARRAY_SIZE(columns), .cells = cells};
    const struct node *members;
    struct node *state = NULL;
    struct err err;

    if (ctl_get(ctl, "/state", &state, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    members = tree_child(state, "members");
    if (members == NULL) {
        return ctl_error("the node did not report its members");
    }
    for (const struct node *at = members->first; at != NULL && table.row_count < ROWS_MAX;
         at = at->next) {
        const char **row = &cells[table.row_count++ * ARRAY_SIZE(columns)];

        row[0] = member_field(at, "name");
        row[1] = vote_of(at);
        row[2] = member_flag(at, "witness") ? "no" : "yes";
        row[3] = member_flag(at, "fresh") ? "yes" : "no";
    }
    table_render(&table, &ctl->text);
    add_majority(members, &ctl->text);
    /* A node that was removed has no such answer, and its table is worth showing all the same. */
    if (ctl_get(ctl, "/cluster", &state, NULL, &err) == STATUS_OK &&
        member_field(state, "problem")[0] != '\0') {
        text_addf(&ctl->text, " %s\n", member_field(state, "problem"));
    }
    return ctl_print(ctl);
}

static bool is_confirmed(const struct node *member)
{
    char question[QUESTION_SIZE];

    (void)snprintf(
        question, sizeof question, "Are you sure you want to remove member %.63s from the cluster?",
        member_field(member, "name"));
    return prompt_confirm(question);
}

static int remove_member(struct ctl *ctl, const struct node *member)
{
    char path[PATH_SIZE];
    const struct ctl_request request = {
        .method = "DELETE", .path = path, .timeout_ms = CTL_ACTION_MS};
    const char *name = member_field(member, "name");
    struct client_answer answer;
    struct text text;
    struct err err;
    int status = CTL_FAILED;

    text_init(&text, path, sizeof path);
    text_add(&text, "/members/");
    url_add_escaped(&text, name); /* Otherwise "n1#old" would remove n1. */
    if (text_overflowed(&text)) {
        return ctl_error("the name \"%s\" is too long for a member", name);
    }
    if (ctl_send(ctl, &request, &answer, &err) != STATUS_OK) {
        status = ctl_fail(&err);
    } else if (answer.code == 200) {
        (void)printf(
            "Success: member %s was removed. Before it joins again, delete the contents of its "
            "raft.data_dir\n",
            name);
        status = CTL_OK;
    } else {
        (void)printf("Failed: %ld, %s\n", answer.code, ctl_answer_text(&answer));
    }
    client_answer_deinit(&answer);
    return status;
}

/* As any node knows it. NULL if none answers, which is normal before the cluster is made. */
static const struct node *find_members(struct ctl *ctl)
{
    struct node *cluster = NULL;
    struct err err;

    return ctl_get(ctl, "/cluster", &cluster, NULL, &err) == STATUS_OK ? cluster : NULL;
}

static bool is_made(const struct node *cluster)
{
    return member_first(cluster, "members") != NULL;
}

/* The cluster would refuse a node with the address of another member, when it is too late. */
static enum status check_address(
    const struct node *cluster, const struct plan_node *node, struct err *err)
{
    for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
        struct plan_node other;

        member_addresses_read_member(at, &other);
        if (text_equal(other.address, node->address) && !text_equal(other.name, node->name)) {
            return ERR(
                err, REFUSED,
                "%s has the address %s. If its machine is lost, use: member replace %s", other.name,
                other.address, other.name);
        }
    }
    return STATUS_OK;
}

/* If no node answers, the settings of this one have to do. `members` is from before the change, so
 * it may have the machine that is replaced. */
static void find_partners(struct ctl *ctl, const struct node *members, struct plan_node *node)
{
    struct node *others = members == NULL ? NULL : tree_list(&ctl->tree);
    struct node *state = NULL;
    struct err err;

    if (others == NULL) {
        node->peers = ctl_get(ctl, "/state", &state, NULL, &err) == STATUS_OK
                          ? tree_get(state, "raft.peers")
                          : NULL;
        return;
    }
    for (const struct node *at = members->first; at != NULL; at = at->next) {
        if (!text_equal(at->key, node->name)) {
            tree_append(others, tree_string(&ctl->tree, node_text(at)));
        }
    }
    node->members = others;
}

/* invite() fails if the configuration cannot be read. */
static void tell_of_pgbouncer(
    struct ctl *ctl, const struct node *cluster, const struct plan_node *node)
{
    struct node *config = NULL;
    struct err err;

    if (node->witness || ctl_get(ctl, "/config", &config, NULL, &err) != STATUS_OK ||
        member_first(config, "pgbouncer_nodes") == NULL) {
        return;
    }
    (void)printf(
        "The cluster uses PgBouncer. When %s has joined, run `" CTL_NAME
        " pgbouncer enable` there.\n",
        node->name);
    member_addresses_name_client_lines(ctl, cluster, config, node);
}

/* The clone of the new node needs its lines in pg_hba, so they come first. */
static int admit(
    struct ctl *ctl, const struct node *cluster, const struct node *members, struct plan_node *node,
    const struct plan_node *old, struct meeting *meeting)
{
    struct err err;

    find_partners(ctl, members, node);
    if (is_made(cluster) &&
        (member_addresses_let_in(ctl, node, old, &err) != STATUS_OK ||
         member_addresses_change_proxy(ctl, cluster, node, false, &err) != STATUS_OK)) {
        (void)printf("Warning: %s. Do that manually.\n", err.text);
    }
    if (is_made(cluster)) {
        tell_of_pgbouncer(ctl, cluster, node);
    }
    if (invite(ctl, meeting, node, 1, false) != CTL_OK) {
        return CTL_FAILED;
    }
    member_partners_update(ctl, members, node, old == NULL ? NULL : old->name);
    return CTL_OK;
}

static int add_member(
    struct ctl *ctl, const char *text, const struct node *tags, bool is_witness, bool reads_only,
    struct meeting *meeting)
{
    const struct node *cluster = find_members(ctl);
    struct plan_node node;
    struct err err;

    if (invite_read_node(text, &node, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (is_witness && reads_only) {
        return ctl_error(
            "a witness cannot serve reads; specify either --witness or --read-replica");
    }
    node.witness = is_witness;
    node.reads_only = reads_only;
    node.tags = tags;
    node.joins = is_made(cluster);
    if (cluster != NULL && member_find(cluster, node.name) != NULL) {
        return ctl_error(
            "%s is already a member. If its machine is lost, use: member replace %s", node.name,
            node.name);
    }
    if (tree_child(cluster, "members") != NULL &&
        tree_child(cluster, "members")->count >= PLAN_NODES_MAX) {
        return ctl_error(
            "a cluster can have at most %d members; remove one first: member remove NAME",
            PLAN_NODES_MAX);
    }
    if (check_address(cluster, &node, &err) != STATUS_OK ||
        invite_check(ctl, &node, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return admit(ctl, cluster, member_partners_ask(ctl), &node, NULL, meeting);
}

/* "n2", or "n2=10.0.0.9" if the new machine has another address. */
static enum status read_replacement(
    const char *text, const struct plan_node *old, struct plan_node *node, struct err *err)
{
    enum status status = STATUS_OK;

    if (strchr(text, '=') != NULL) {
        status = plan_read_node(text, node, err);
        if (node->site[0] == '\0') {
            text_copy_cut(node->site, sizeof node->site, old->site);
        }
    } else if (plan_host(old)[0] == '\0') {
        status =
            ERR(err, INVALID, "the address of %s is not known; specify %s=ADDRESS", text, text);
    } else {
        *node = *old;
        text_copy_cut(node->host, sizeof node->host, plan_host(old));
    }
    return status == STATUS_OK ? invite_find_address(node, err) : status;
}

/* A daemon knows the tags of a member only if it has heard that member since its own start. */
static const struct node *find_tags(struct ctl *ctl, const struct node *cluster, const char *name)
{
    for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
        struct node *view = NULL;
        struct err silent;

        if (!text_equal(member_field(at, "state"), "unknown") &&
            ctl_get_from(ctl, at, "/state", &view, &silent) == STATUS_OK &&
            member_flag(member_find(view, name), "known") &&
            ctl_get_from(ctl, at, "/cluster", &view, &silent) == STATUS_OK) {
            return tree_child(member_find(view, name), "tags");
        }
    }
    (void)printf(
        "Warning: the tags of %s are no longer known, so the new node gets none, and may become\n"
        "the primary. To set tags, press Ctrl-C, and add: --tags 'nofailover: true'\n",
        name);
    return NULL;
}

static int replace_member(
    struct ctl *ctl, const char *text, const struct node *tags, bool force, struct meeting *meeting)
{
    struct plan_node old;
    char name[CONF_NAME_MAX];
    const struct node *cluster = find_members(ctl);
    const struct node *member;
    const struct node *members;
    struct plan_node node;
    struct err err;

    text_copy_cut(name, sizeof name, text);
    name[strcspn(name, "=")] = '\0';
    member = cluster == NULL ? NULL : member_find(cluster, name);
    if (member == NULL) {
        return ctl_error("there is no member named %s; to add a new one, use: member add", name);
    }
    if (!text_equal(member_field(member, "state"), "unknown") &&
        !text_equal(member_field(member, "state"), "stopped")) {
        return ctl_error(
            "%s is still running. Stop its daemon before you replace its machine. To rebuild only "
            "its data, use: reinit",
            name);
    }
    member_addresses_read_member(member, &old);
    if (read_replacement(text, &old, &node, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    node.witness = old.witness;
    node.tags = tags != NULL ? tags : tree_child(member, "tags");
    if (node.tags == NULL && !node.witness) {
        node.tags = find_tags(ctl, cluster, name);
    }
    node.joins = true;
    if (check_address(cluster, &node, &err) != STATUS_OK ||
        invite_check(ctl, &node, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    members = member_partners_ask(ctl);
    /* With the same address the new machine takes the place and the vote of the old one. */
    if (!text_equal(plan_host(&old), plan_host(&node)) &&
        ((!force && !is_confirmed(member)) || remove_member(ctl, member) != CTL_OK)) {
        return CTL_FAILED;
    }
    return admit(ctl, cluster, members, &node, &old, meeting);
}

/* Asks only the first node, which is the leader if there is one, and gives it little time. */
static enum status glance_at_config(struct ctl *ctl, struct node **config, struct err *err)
{
    char url[NODES_URL_SIZE + sizeof "/config"];
    const struct client_request request = {.method = "GET", .url = url, .timeout_ms = GLANCE_MS};
    struct client_answer answer = {0};
    enum status status;

    text_print(url, sizeof url, "%s/config", ctl->nodes.urls[0]);
    status = client_call(ctl->client, &request, &answer, err);
    if (status == STATUS_OK) {
        status = answer.code == 200
                     ? tree_json_parse(&ctl->tree, answer.body, answer.length, config, err)
                     : ERR(err, REFUSED, "%s: %ld %s", url, answer.code, ctl_answer_text(&answer));
    }
    client_answer_deinit(&answer);
    return status;
}

static void tell_of_left_pgbouncer(struct ctl *ctl, const char *name)
{
    struct node *config = NULL;
    struct err err;

    if (glance_at_config(ctl, &config, &err) != STATUS_OK) {
        (void)printf(
            "Note: could not check whether %s runs PgBouncer: %s. If it does, remove that host "
            "from the clients' connection strings, and run `" CTL_NAME
            " pgbouncer disable` there.\n",
            name, err.text);
    } else if (pooling_is_enabled(config, name)) {
        (void)printf(
            "Warning: PgBouncer on %s will not follow the next primary. Remove that host from the "
            "clients' connection strings, and run `" CTL_NAME " pgbouncer disable` there.\n",
            name);
    }
}

static int dismiss(struct ctl *ctl, const struct node *cluster, const struct node *member)
{
    const struct node *members = member_partners_ask(ctl);
    const int status = remove_member(ctl, member);
    struct plan_node node = {.witness = false};
    struct err err;

    text_copy_cut(node.name, sizeof node.name, member_field(member, "name"));
    if (status == CTL_OK &&
        member_addresses_change_proxy(ctl, cluster, &node, true, &err) != STATUS_OK) {
        (void)printf("Warning: %s. Do that manually.\n", err.text);
    }
    if (status == CTL_OK) {
        member_partners_update(ctl, members, NULL, node.name);
        tell_of_left_pgbouncer(ctl, node.name);
    }
    return status;
}

int cmd_member(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "member [OPTION]... list | add NAME=ADDRESS[@SITE] | replace "
                                "NAME[=ADDRESS[@SITE]] | remove MEMBER";
    bool force = false;
    bool is_witness = false;
    bool reads_only = false;
    const char *typed = NULL;
    struct node *tags = NULL;
    struct meeting meeting = {.count = 0};
    const struct options_spec specs[] = {
        OPTION_FLAG("force", 0, &force, "do not ask for confirmation"),
        OPTION_FLAG("witness", 0, &is_witness, "the new node votes, but does not run PostgreSQL"),
        OPTION_FLAG(
            "read-replica", 0, &reads_only,
            "the new node serves reads, but never votes or becomes the primary"),
        OPTION_VALUE(
            "tags", 0, &typed, "YAML", "the tags of the new node, such as 'nofailover: true'"),
        MEETING_OPTION(&meeting),
    };
    struct node *cluster = NULL;
    const struct node *member;
    struct err err;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (call.ok && meeting_read_code(&meeting, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (typed != NULL &&
        (tree_yaml_parse(&ctl->tree, typed, strlen(typed), NULL, &tags, &err) != STATUS_OK ||
         tags == NULL || tags->kind != NODE_MAP)) {
        return ctl_error(
            "--tags %s: specify a map, such as '{nofailover: true, nosync: true}'", typed);
    }
    if (call.count == 1 && text_equal(call.words[0], "list")) {
        return list_votes(ctl);
    }
    if (call.count == 2 && text_equal(call.words[0], "add")) {
        return add_member(ctl, call.words[1], tags, is_witness, reads_only, &meeting);
    }
    if (call.count == 2 && text_equal(call.words[0], "replace")) {
        return replace_member(ctl, call.words[1], tags, force, &meeting);
    }
    if (call.count != 2 || !text_equal(call.words[0], "remove")) {
        return ctl_call_refuse_subcommand(&call, usage, "list, add, replace, remove");
    }
    if (ctl_cluster(ctl, NULL, &cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    member = member_find(cluster, call.words[1]);
    if (member == NULL) {
        return select_unknown(tree_child(cluster, "members"), call.words[1]);
    }
    return force || is_confirmed(member) ? dismiss(ctl, cluster, member) : CTL_FAILED;
}
