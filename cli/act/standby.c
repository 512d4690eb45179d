/*
 * Two sites: demote-cluster makes this cluster follow the primary of another one, and
 * promote-cluster ends that. Both change the section `standby_cluster` of the configuration, and
 * wait until the cluster has followed.
 */
#include <stdio.h>
#include <string.h>

#include "base/name.h"
#include "cli/act/standby.h"
#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/samenet_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/told_findings.h"
#include "conf/hba.h"
#include "conf/value.h"

#define POLL_MS      1000
#define WAITING_SIZE 1024
#define HOST_SIZE    256

static const char *role_after(const struct standby_change *change)
{
    return change->demotes ? "standby_leader" : "leader";
}

static void put(struct ctl *ctl, struct node *section, const char *key, const char *value)
{
    if (value != NULL) {
        ctl_put_text(ctl, section, key, value);
    }
}

static int send_change(struct ctl *ctl, const struct standby_change *change)
{
    struct node *body = tree_map(&ctl->tree);
    struct node *section = tree_map(&ctl->tree);
    struct err err;

    put(ctl, section, "host", change->host);
    put(ctl, section, "port", change->port);
    put(ctl, section, "restore_command", change->restore_command);
    put(ctl, section, "primary_slot_name", change->primary_slot_name);
    tree_put(
        &ctl->tree, body, "standby_cluster",
        change->demotes ? section : tree_scalar(&ctl->tree, NODE_NULL, ""));
    return cluster_patch(ctl, body, NULL, NULL, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

static bool is_up(const struct node *member)
{
    const char *state = member_field(member, "state");

    return text_equal(state, "running") || text_equal(state, "streaming") ||
           text_equal(state, "in archive recovery");
}

/* Says what is still missing, until the user has seen enough. */
static int wait_for_role(struct ctl *ctl, const struct standby_change *change)
{
    struct await await = await_begin(ctl, AWAIT_FOR_EVER, POLL_MS);
    char said[WAITING_SIZE] = "";
    char line[WAITING_SIZE];

    for (;;) {
        struct node *cluster = NULL;
        const struct node *leader;
        const char *problem;
        struct err err;

        if (ctl_get(ctl, "/cluster", &cluster, NULL, &err) != STATUS_OK) {
            return ctl_fail(&err);
        }
        leader = member_find_leader(cluster);
        if (leader != NULL && text_equal(member_field(leader, "role"), role_after(change)) &&
            is_up(leader)) {
            (void)printf(
                "Success: %s is the %s\n", member_field(leader, "name"),
                change->demotes ? "standby leader" : "primary");
            return CTL_OK;
        }
        problem = member_field(leader == NULL ? cluster : leader, "problem");
        (void)snprintf(
            line, sizeof line, "Waiting: %s%s%s%s",
            leader == NULL ? "there is no leader" : "the leader is ",
            leader == NULL ? "" : member_field(leader, "name"), problem[0] == '\0' ? "" : "; ",
            problem);
        if (!text_equal(line, said)) {
            (void)printf("%s\n", line);
            (void)fflush(stdout);
            memcpy(said, line, sizeof said);
        }
        if (!await_more(&await)) {
            return ctl_error("the command was interrupted, but the cluster continues to change its "
                             "role; `list` shows the progress");
        }
    }
}

/* Names are compared by their addresses. Each node would take "localhost" for itself. */
static bool is_host_of(const struct node *member, const char *host)
{
    char address[HOST_SIZE];
    char its_address[HOST_SIZE];

    if (text_equal(host, member_field(member, "host"))) {
        return true;
    }
    return place_find_address(host, address, sizeof address) &&
           place_find_address(member_field(member, "host"), its_address, sizeof its_address) &&
           (text_equal(address, its_address) ||
            (value_is_loopback(address) && !value_is_loopback(its_address)));
}

/* A node of this cluster that it is to follow; NULL: none. Nobody could write then, anywhere. */
static const struct node *find_own(const struct node *cluster, const struct standby_change *change)
{
    const struct node *members = tree_child(cluster, "members");
    const char *port = change->port == NULL ? "5432" : change->port;

    for (const char *at = change->host; at != NULL && members != NULL; at = strchr(at, ',')) {
        char host[HOST_SIZE];

        at += *at == ',';
        (void)snprintf(host, sizeof host, "%.*s", (int)strcspn(at, ","), at);
        for (const struct node *member = members->first; member != NULL; member = member->next) {
            if (text_equal(member_field(member, "port"), port) && is_host_of(member, host)) {
                return member;
            }
        }
    }
    return NULL;
}

/* It may be about to become one, and have found no server that it could follow. */
static bool is_to_follow(struct ctl *ctl)
{
    struct node *config = NULL;
    struct err err;

    return ctl_get(ctl, "/config", &config, NULL, &err) == STATUS_OK &&
           tree_child(config, "standby_cluster") != NULL;
}

/* Only the other site knows whether it has the copies, and it may be lost. */
static void warn_of_slots(const struct node *leader, const struct standby_change *change)
{
    if (!member_flag(leader, "has_failover_slots")) {
        return;
    }
    (void)printf(
        "Warning: %s has logical slots. %s\n", member_field(leader, "name"),
        change->demotes
            ? "Their subscribers can continue on the other cluster only if its standby leader has "
              "copies of the slots. That requires slots with `failover`, and "
              "sync_replication_slots and primary_slot_name on that cluster. Check its "
              "pg_replication_slots before you promote it. A slot that is missing there is dropped "
              "here after member_slots_ttl. Until then, running `promote-cluster` here restores "
              "the slot."
            : "Unless the other cluster was demoted or shut down first, their subscribers may be "
              "ahead of this cluster. The slots are then blocked; see \"A logical slot is lost\". "
              "If the other cluster was shut down but later ran again without this cluster, no "
              "slot is blocked, and the subscribers miss commits: copy their tables again.");
}

/* Only a node knows what samenet means. A promotion is urgent, so no failure here stops it. */
static void warn_of_network(struct ctl *ctl, const struct node *cluster)
{
    static struct this_node node; /* It is large. */
    struct node *config = NULL;
    struct finding finding;
    struct err err;

    if (ctl_get(ctl, "/config", &config, NULL, &err) != STATUS_OK) {
        (void)printf("Warning: could not check which clients pg_hba allows: %s\n", err.text);
        return;
    }
    if (this_node_load(ctl->settings.path, &node, &err) == STATUS_OK && !node.file.conf.witness &&
        member_find(cluster, node.file.conf.name) != NULL && node.file.conf.raft.data_dir != NULL &&
        this_node_was_member(node.file.conf.raft.data_dir)) {
        this_node_apply(&node, config);
        if (samenet_has_moved(
                hba_lines(&node.postgresql), node.dynamic.standby_cluster.host, cluster,
                &finding)) {
            (void)printf("Warning: %s: %s.\n", finding.text, finding.remedy);
        }
    } else if (samenet_is_used(tree_get(config, "postgresql.pg_hba"))) {
        (void)printf("In pg_hba, samenet means the networks of this cluster. If your clients are "
                     "in a different network, run `" CTL_NAME " admit NET` on a node.\n");
    }
}

static void tell_of_demotion(const struct standby_change *change)
{
    (void)printf("If the demotion cannot finish, cancel it with `promote-cluster`. While it is "
                 "pending, a node that takes over from the primary does not accept writes.\n");
    if (change->host != NULL && change->primary_slot_name == NULL) {
        (void)printf("No replication slot will retain WAL for this cluster. Once the other cluster "
                     "has a primary and a slot for this one, run: " CTL_NAME
                     " edit-config -s standby_cluster.primary_slot_name=SLOT\n");
    }
}

int standby_run(struct ctl *ctl, const char *name, const struct standby_change *change)
{
    const struct node *own;
    struct node *cluster = NULL;
    const struct node *leader;
    char question[400];
    struct err err;
    int status;

    if (ctl_cluster(ctl, name, &cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    leader = member_find_leader(cluster);
    /* A site that has lost its standby leader, and the primary with the other site, is promoted all
     * the same. One that has never found the other site may be told another host. */
    if (leader == NULL && change->demotes && !is_to_follow(ctl)) {
        return ctl_no_leader(cluster, "to demote");
    }
    if (!change->demotes && leader == NULL && tree_child(cluster, "system_identifier") == NULL) {
        return ctl_error(
            "this cluster cannot be promoted yet, because the initial copy of the other cluster is "
            "not complete; `list` shows why. If that cluster is lost, start from a backup");
    }
    if (leader != NULL && text_equal(member_field(leader, "role"), role_after(change)) &&
        (change->demotes || !is_to_follow(ctl))) {
        return ctl_error(
            "the cluster %s", change->demotes
                                  ? "is already a standby cluster; to follow a different one, run "
                                    "`edit-config -s standby_cluster.host=HOST`"
                                  : "is not a standby cluster");
    }
    own = find_own(cluster, change);
    if (own != NULL) {
        return ctl_error(
            "--host %s: %s is a node of this cluster; specify the nodes of the other cluster",
            change->host, member_field(own, "name"));
    }
    if (member_flag(cluster, "pause")) {
        return ctl_error("the cluster is paused; run `" CTL_NAME " resume` first");
    }
    if (!change->demotes && !change->loses_commits && leader != NULL &&
        told_has(cluster, leader, FINDING_ARCHIVE_LACKS_WAL)) {
        return ctl_error(
            "WAL that %s needs is missing from the archive, so a promotion would lose commits. If "
            "the other cluster still has its data, set standby_cluster.host, or restore a new "
            "backup of that cluster. Otherwise pass --lose-commits",
            member_field(leader, "name"));
    }
    if (change->demotes && member_flag(leader, "has_consumed_slots")) {
        return ctl_error(
            "%s has a logical slot without `failover`. The slot is not copied to the "
            "other cluster, so its consumer would miss changes there. Enable `failover` for the "
            "slot, drop it, or add it to ignore_slots to demote anyway; pg_replication_slots lists "
            "the slots",
            member_field(leader, "name"));
    }
    /* In each planned change of the site, the leader asks for this very command. */
    if (!change->demotes && member_field(leader, "problem")[0] != '\0' &&
        !told_has(cluster, leader, FINDING_NO_WAL_FROM_SITE)) {
        (void)printf(
            "Warning: %s: %s\n", member_field(leader, "name"), member_field(leader, "problem"));
    }
    warn_of_slots(leader, change);
    if (!change->demotes) {
        warn_of_network(ctl, cluster);
    }
    if (change->demotes) {
        tell_of_demotion(change);
    } else if (text_equal(member_field(leader, "state"), "streaming")) {
        (void)printf(
            "Warning: %s is still streaming from the other cluster. Unless you have demoted that "
            "cluster, both will have a primary; run `demote-cluster` there first.\n",
            member_field(leader, "name"));
    }
    (void)snprintf(
        question, sizeof question, "%sAre you sure you want to %s cluster %s?",
        change->host == NULL ? ""
                             : "If the other cluster already has a primary, commits that exist "
                               "only on this cluster are lost.\n",
        change->demotes ? "demote" : "promote", member_field(cluster, "scope"));
    if (!change->force && !prompt_confirm(question)) {
        return CTL_FAILED;
    }
    status = send_change(ctl, change);
    return status != CTL_OK ? status : wait_for_role(ctl, change);
}
