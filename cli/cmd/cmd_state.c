/*
 * What the log of the cluster has decided, as a text that people can read and keep with the
 * backups. Into a cluster that was begun anew only the configuration goes back. Epochs, votes,
 * leases and synchronous standbys are true only for the log that they come from: in another one
 * they would promise what nobody has pledged. The new cluster counts its own.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/name.h"
#include "base/when.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/cmd/config.h"
#include "cli/edit.h"
#include "cli/editor_sys.h"
#include "cli/kit/cluster.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/output/rows.h"
#include "cli/prompt_sys.h"
#include "conf/tree_yaml.h"
#include "pgfiles/position.h"

#define QUESTION "Load the file anyway?"

/* The first half of an id is that of the first cluster. It stays when one node goes on alone. */
#define ORIGIN_DIGITS 8

/* --- dump --- */

static void put_copy(
    struct ctl *ctl, struct node *map, const char *key, const struct node *from, const char *path)
{
    const struct node *found = tree_get(from, path);

    if (found != NULL) {
        tree_put(&ctl->tree, map, key, tree_copy(&ctl->tree, found));
    }
}

static const char *print_time(struct ctl *ctl, const struct node *state)
{
    char buffer[WHEN_SIZE];
    struct text text;
    struct when when;

    text_init(&text, buffer, sizeof buffer);
    when_from_wall_ms((uint64_t)member_number(state, "time_ms"), 0, &when);
    when.microsecond = 0;
    when_format(&when, &text);
    return tree_text(&ctl->tree, buffer);
}

static struct node *list_members(struct ctl *ctl, const struct node *cluster)
{
    static const char *const keys[] = {"name", "role", "host", "port", "api_url", "tags"};
    const struct node *members = tree_child(cluster, "members");
    struct node *list = tree_list(&ctl->tree);

    for (const struct node *member = members == NULL ? NULL : members->first;
         member != NULL && list != NULL; member = member->next) {
        struct node *item = tree_map(&ctl->tree);

        for (size_t i = 0; i < ARRAY_SIZE(keys) && item != NULL; i++) {
            put_copy(ctl, item, keys[i], member, keys[i]);
        }
        tree_append(list, item);
    }
    return list;
}

static int dump(struct ctl *ctl)
{
    struct node *root = tree_map(&ctl->tree);
    struct node *cluster = NULL;
    struct node *state = NULL;
    struct node *history = NULL;
    struct node *config = NULL;
    const struct node *leader;
    struct err err;

    if (ctl_cluster(ctl, NULL, &cluster, &err) != STATUS_OK ||
        ctl_get(ctl, "/state", &state, NULL, &err) != STATUS_OK ||
        ctl_get(ctl, "/history", &history, NULL, &err) != STATUS_OK ||
        ctl_get_config(ctl, &config, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    (void)tree_remove(config, CLUSTER_NOTE_KEY);
    edit_sort(config);
    leader = member_find(state, member_field(member_find_leader(cluster), "name"));
    put_copy(ctl, root, "scope", cluster, "scope");
    tree_put(&ctl->tree, root, "time", tree_string(&ctl->tree, print_time(ctl, state)));
    put_copy(ctl, root, "cluster_id", state, "raft.cluster_id");
    put_copy(ctl, root, "system_identifier", cluster, "system_identifier");
    put_copy(ctl, root, "epoch", state, "epoch.number");
    put_copy(ctl, root, "primary", leader, "name");
    put_copy(ctl, root, "position", leader, "position");
    tree_put(&ctl->tree, root, "members", list_members(ctl, cluster));
    tree_put(&ctl->tree, root, "history", rows_history(&ctl->tree, history));
    tree_put(&ctl->tree, root, "config", config);
    if (tree_full(&ctl->tree)) {
        return ctl_error("out of memory");
    }
    text_add(
        &ctl->text,
        "# Cluster state, written by `" CTL_NAME " state dump`. Keep it with your backups.\n"
        "# `" CTL_NAME
        " state load` applies `config` to a rebuilt cluster. The rest is for reference.\n");
    return tree_yaml_print(root, &ctl->text, &err) == STATUS_OK ? ctl_print(ctl) : ctl_fail(&err);
}

/* --- load --- */

static int read_dump(struct ctl *ctl, const char *path, struct node **root)
{
    char *data = NULL;
    size_t length = 0;
    struct err err;
    enum status status = editor_read(path, &data, &length, &err);

    if (status == STATUS_OK) {
        status = tree_yaml_parse(&ctl->tree, data, length, path, root, &err);
    }
    free(data);
    if (status != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (tree_get(*root, "cluster_id") == NULL || tree_get(*root, "config") == NULL ||
        tree_get(*root, "config")->kind != NODE_MAP) {
        return ctl_error(
            "%s is not a file from `" CTL_NAME
            " state dump`: it must contain `cluster_id` and `config`",
            path);
    }
    return CTL_OK;
}

/* Whether it is the right cluster, and a new one. */
static int refuse(const struct node *file, const struct node *cluster, const struct node *state)
{
    const char *scope = member_field(cluster, "scope");
    const char *id = node_text(tree_get(state, "raft.cluster_id"));

    if (!text_equal(member_field(file, "scope"), scope)) {
        return ctl_error(
            "the file is from cluster \"%s\", but this cluster is \"%s\"",
            member_field(file, "scope"), scope);
    }
    if (member_find_leader(cluster) == NULL) {
        return ctl_no_leader(cluster, "to accept the configuration");
    }
    if (id == NULL) {
        return ctl_error("the node did not report its cluster ID");
    }
    if (strncmp(member_field(file, "cluster_id"), id, ORIGIN_DIGITS) == 0) {
        return ctl_error("`state load` is for a cluster that was rebuilt. This is still the "
                         "cluster that the file came from, and its state is intact. To change its "
                         "configuration, use edit-config");
    }
    if (member_number(state, "config_version") > 1) {
        return ctl_error("this cluster is in use: its configuration has changed since it was "
                         "created. Compare it with the file, and use edit-config");
    }
    return CTL_OK;
}

static uint64_t read_lsn(const struct node *position)
{
    uint64_t lsn;

    return pg_lsn_parse(member_field(position, "lsn"), &lsn) ? lsn : 0;
}

/* The data may be other ones on purpose, so people decide. */
static bool are_data_right(
    const struct node *file, const struct node *cluster, const struct node *state)
{
    const char *name = member_field(member_find_leader(cluster), "name");
    const struct node *was = tree_get(file, "position");
    const struct node *is = tree_get(member_find(state, name), "position");

    if (!text_equal(
            member_field(file, "system_identifier"), member_field(cluster, "system_identifier"))) {
        (void)printf(
            "The PostgreSQL data is not what the file describes: it comes from a different initdb. "
            "This is expected after a major upgrade, or if you loaded the data from a dump.\n");
        return false;
    }
    if (read_lsn(is) < read_lsn(was)) {
        (void)printf(
            "The PostgreSQL data is older than the state file: its WAL ends at %s, but the primary "
            "\"%s\" had reached %s. Unless you restored a backup on purpose, another node may have "
            "newer data.\n",
            member_field(is, "lsn"), member_field(file, "primary"), member_field(was, "lsn"));
        return false;
    }
    return true;
}

static void tell_missing(const struct node *file, const struct node *cluster)
{
    const struct node *members = tree_child(file, "members");

    for (const struct node *member = members == NULL ? NULL : members->first; member != NULL;
         member = member->next) {
        if (member_find(cluster, member_field(member, "name")) == NULL) {
            (void)printf(
                "\"%s\" at %s was a member, and has not joined this cluster yet. To add it, run: "
                "sudo " CTL_NAME " member add %s=%s\n",
                member_field(member, "name"), member_field(member, "host"),
                member_field(member, "name"), member_field(member, "host"));
        }
    }
}

/* The cluster of the file may run on, and two clusters that archive into one stanza spoil it. */
static int keep_own_archive(struct ctl *ctl, struct node *wanted)
{
    static const char *const keys[] = {
        "auto_backup.stanza",
        "auto_backup.directory",
        "auto_backup.upgraded_from",
        "postgresql.parameters.archive_command",
        "postgresql.recovery_conf.restore_command",
    };
    const char *theirs = node_text(tree_get(wanted, keys[0]));
    const char *ours;
    struct node *config = NULL;
    struct err err;

    if (ctl_get_config(ctl, &config, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    ours = node_text(tree_get(config, keys[0]));
    if (ours == NULL && theirs != NULL) {
        (void)printf(
            "Warning: this cluster will archive to the stanza %s. If the cluster that the file "
            "came from is still running, first set a different stanza for auto_backup in the "
            "file.\n",
            theirs);
    }
    if (ours == NULL || (theirs != NULL && text_equal(ours, theirs) &&
                         text_equal(
                             member_field(tree_child(config, "auto_backup"), "directory"),
                             member_field(tree_child(wanted, "auto_backup"), "directory")))) {
        return CTL_OK;
    }
    (void)printf("This cluster keeps its own repository and its stanza %s.\n", ours);
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        const struct node *own = tree_get(config, keys[i]);

        if (own != NULL || tree_get(wanted, keys[i]) != NULL) {
            tree_put_path(
                &ctl->tree, wanted, keys[i],
                own != NULL ? tree_copy(&ctl->tree, own) : tree_scalar(&ctl->tree, NODE_NULL, ""));
        }
    }
    return CTL_OK;
}

static int load(struct ctl *ctl, const char *path, bool force)
{
    struct node *file = NULL;
    struct node *cluster = NULL;
    struct node *state = NULL;
    struct node *config;
    struct err err;
    int status = read_dump(ctl, path, &file);

    if (status != CTL_OK) {
        return status;
    }
    if (ctl_cluster(ctl, NULL, &cluster, &err) != STATUS_OK ||
        ctl_get(ctl, "/state", &state, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    status = refuse(file, cluster, state);
    if (status != CTL_OK) {
        return status;
    }
    if (!are_data_right(file, cluster, state) && !force && !prompt_confirm(QUESTION)) {
        return CTL_FAILED;
    }
    config = tree_child_mutable(file, "config");
    (void)tree_remove(config, "pause");
    status = keep_own_archive(ctl, config);
    status = status != CTL_OK ? status : config_replace(ctl, cluster, config, force);
    if (status == CTL_OK) {
        tell_missing(file, cluster);
    }
    return status;
}

int cmd_state(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "state dump | state load [OPTION]... FILE";
    bool force = false;
    const struct options_spec specs[] = {
        OPTION_FLAG("force", 0, &force, "do not ask for confirmation"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (call.count == 1 && text_equal(call.words[0], "dump")) {
        return dump(ctl);
    }
    if (call.count == 2 && text_equal(call.words[0], "load")) {
        return load(ctl, call.words[1], force);
    }
    return ctl_call_refuse_subcommand(&call, usage, "dump, load");
}
