/*
 * PgBouncer's part of the cluster's configuration: pgbouncer_nodes, and the lines of pg_hba for the
 * role of auth_query.
 */
#include <stdio.h>
#include <string.h>

#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/kit/place_sys.h"
#include "cli/member.h"
#include "cli/pgbouncer/own_hba_lines.h"
#include "cli/pgbouncer/pooling.h"
#include "conf/hba.h"

#define NODES_KEY "pgbouncer_nodes"
#define LINE_SIZE (HBA_ADDRESS_SIZE + 128)

static void print_line(
    const char *type, const char *who, const struct node *member, char line[LINE_SIZE])
{
    const char *host = member_field(member, "host");
    char address[HBA_ADDRESS_SIZE];
    char from[HBA_ADDRESS_SIZE];

    if (place_find_address(host, address, sizeof address)) {
        host = address;
    }
    text_print(line, LINE_SIZE, "%s %s %s scram-sha-256", type, who, hba_address(host, from));
}

void pooling_print_lines(const struct pooling *job, const char *who)
{
    char line[LINE_SIZE];

    for (const struct node *at = member_first(job->cluster, "members"); at != NULL; at = at->next) {
        if (!member_is_witness(at)) {
            print_line(job->certificate[0] != '\0' ? "hostssl" : "host", who, at, line);
            (void)printf("    %s\n", line);
        }
    }
}

/* Lines that are there stay, because `member add` or the user may have written them. */
static struct node *add_own_lines(const struct pooling *job, const struct node *lines)
{
    struct tree *tree = &job->ctl->tree;
    struct node *list = tree_list(tree);
    const bool uses_tls = job->certificate[0] != '\0' && !pooling_has_line_without_tls(lines);
    char line[LINE_SIZE];

    if (list == NULL) {
        return NULL;
    }
    for (const struct node *at = member_first(job->cluster, "members"); at != NULL; at = at->next) {
        if (!member_is_witness(at)) {
            print_line(uses_tls ? "hostssl" : "host", POOLING_OWN_LOGIN, at, line);
            if (!pooling_has_line_like(lines, line)) {
                tree_append(list, tree_string(tree, line));
            }
        }
    }
    if (!pooling_has_line_for_role(lines)) {
        tree_append(
            list,
            tree_string(tree, uses_tls ? "hostssl " POOLING_OWN_LIMIT : "host " POOLING_OWN_LIMIT));
    }
    for (const struct node *at = lines->first; at != NULL; at = at->next) {
        tree_append(list, tree_copy(tree, at));
    }
    return list;
}

static struct node *remove_own_lines(struct tree *tree, const struct node *lines)
{
    struct node *list = tree_list(tree);

    for (const struct node *at = lines->first; at != NULL && list != NULL; at = at->next) {
        if (!pooling_is_own_line(at)) {
            tree_append(list, tree_copy(tree, at));
        }
    }
    return list;
}

static void change_lines(const struct pooling *job, const struct node *config, struct node *patch)
{
    static const char *const keys[] = {
        "postgresql.pg_hba", "postgresql.pg_hba_primary", "postgresql.pg_hba_replica",
        "postgresql.pg_hba_standby_leader"};
    struct tree *tree = &job->ctl->tree;

    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        const struct node *lines = tree_get(config, keys[i]);
        struct node *list;

        if (lines == NULL || lines->kind != NODE_LIST || lines->count == 0) {
            continue;
        }
        list = job->enables ? add_own_lines(job, lines) : remove_own_lines(tree, lines);
        if (list != NULL && !tree_equal(list, lines)) {
            tree_put_path(tree, patch, keys[i], list);
        }
    }
}

static bool names(const struct node *list, const char *name)
{
    for (const struct node *at = list == NULL ? NULL : list->first; at != NULL; at = at->next) {
        if (node_text(at) != NULL && text_equal(node_text(at), name)) {
            return true;
        }
    }
    return false;
}

bool pooling_is_enabled(const struct node *config, const char *name)
{
    return names(tree_get(config, NODES_KEY), name);
}

/* A node that has left the cluster leaves the list too. */
static enum status edit(
    struct ctl *ctl, const struct node *config, struct node *patch, void *context, struct err *err)
{
    struct pooling *job = context;
    const struct node *old = tree_get(config, NODES_KEY);
    const char *own = job->node.file.conf.name;
    struct node *list = tree_list(&ctl->tree);

    if (list == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    if (old == NULL && !job->enables) {
        return STATUS_OK;
    }
    if (old != NULL && old->kind != NODE_LIST) {
        return ERR(
            err, INVALID, NODES_KEY " is not a list; change it to a list with `edit-config`");
    }
    for (const struct node *at = old == NULL ? NULL : old->first; at != NULL; at = at->next) {
        const char *name = node_text(at);

        if (name != NULL && member_find(job->cluster, name) != NULL &&
            (job->enables || !text_equal(name, own))) {
            tree_append(list, tree_string(&ctl->tree, name));
        }
    }
    if (job->enables && !names(list, own)) {
        tree_append(list, tree_string(&ctl->tree, own));
    }
    if (job->enables || list->count == 0) {
        change_lines(job, config, patch);
    }
    if (old == NULL || !tree_equal(list, old)) {
        tree_put(&ctl->tree, patch, NODES_KEY, list);
    }
    job->is_last = list->count == 0;
    job->has_changed = job->has_changed || patch->count > 0;
    return tree_full(&ctl->tree) ? ERR(err, FULL, "out of memory") : STATUS_OK;
}

int pooling_change_config(void *argument)
{
    struct pooling *job = argument;
    struct err err;

    return cluster_edit(job->ctl, edit, job, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

/* A node that still shows our name has not read the last change, and If-Match makes us ask again.
 */
static enum status remove_key(
    struct ctl *ctl, const struct node *config, struct node *patch, void *context, struct err *err)
{
    const struct pooling *job = context;
    const struct node *list = tree_get(config, NODES_KEY);

    (void)err;
    if (list != NULL && (list->count == 0 || names(list, job->node.file.conf.name))) {
        tree_put(&ctl->tree, patch, NODES_KEY, tree_scalar(&ctl->tree, NODE_NULL, ""));
    }
    return STATUS_OK;
}

int pooling_finish_config(void *argument)
{
    struct pooling *job = argument;
    const struct node *leader = member_find_leader(job->cluster);
    struct await await = await_begin(NULL, POOLING_WAIT_MS, POOLING_POLL_MS);
    /* In a standby cluster the role is that of the other one. */
    bool must_go = leader == NULL || !member_has_role(leader, "standby-leader");
    struct err err;

    if (!job->is_last) {
        return CTL_OK;
    }
    while (must_go) {
        if (pooling_find_role(job, &must_go, &err) != STATUS_OK) {
            return ctl_fail(&err);
        }
        if (must_go && !await_more(&await)) {
            return ctl_error("the primary has not dropped the role " POOLER_ROLE
                             "; `list` shows why. Fix that, and run this command again");
        }
    }
    job->has_changed = true;
    return cluster_edit(job->ctl, remove_key, job, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}
