/*
 * The command admit: gives other networks the lines of pg_hba that `samenet` has.
 */
#include <stdio.h>

#include "base/name.h"
#include "cli/cmd.h"
#include "cli/edit.h"
#include "cli/kit/cluster.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/samenet_sys.h"
#include "cli/prompt_sys.h"
#include "conf/hba.h"
#include "conf/limits.h"
#include "conf/tree_json.h"

#define KEY "postgresql.pg_hba"

struct admission {
    struct this_node node; /* Its settings file may have a pg_hba that wins. */
    struct node *networks;
    struct node *config;
    char etag[CLIENT_ETAG_SIZE];
    bool checks;
    bool force;
};

/* The nodes would refuse it too, but only after the user has seen and confirmed all lines. */
static bool fits(struct tree *tree, const struct node *config, const struct node *patch)
{
    static char bytes[LIMITS_CONFIG_BYTES + 1];
    struct node *wanted = tree_copy(tree, config);
    struct text text;
    struct err err;

    text_init(&text, bytes, sizeof bytes);
    /* The patch alone may be too large to copy. */
    if (tree_full(tree) || tree_json_print(patch, 0, &text, &err) != STATUS_OK) {
        return false;
    }
    (void)tree_merge(tree, wanted, patch);
    text_init(&text, bytes, sizeof bytes);
    return !tree_full(tree) && tree_json_print(wanted, 0, &text, &err) == STATUS_OK;
}

static int refuse_size(const struct admission *job)
{
    return ctl_error(
        "each line with samenet needs a copy for each of the %u networks, and then the "
        "configuration would have more than its %u bytes. Give fewer and wider networks, or write "
        "fewer lines with `" CTL_NAME " edit-config`",
        (unsigned)job->networks->count, (unsigned)LIMITS_CONFIG_BYTES);
}

static int admit(struct ctl *ctl, const struct admission *job)
{
    const struct node *old = hba_lines(&job->node.postgresql);
    const bool is_local = tree_get(job->node.file.conf.root, KEY) != NULL ||
                          job->node.postgresql.pg_hba_primary != NULL;
    struct node *added = tree_list(&ctl->tree);
    struct node *patch = tree_map(&ctl->tree);
    struct err err;

    if (!samenet_is_used(old)) {
        return ctl_error(
            KEY " has no line for clients with samenet that could be copied; write your own lines "
                "with `" CTL_NAME " edit-config`");
    }
    tree_put_path(&ctl->tree, patch, KEY, samenet_admit(&ctl->tree, old, job->networks, added));
    if (tree_full(&ctl->tree) ||
        (!is_local && added->count > 0 && !fits(&ctl->tree, job->config, patch))) {
        return refuse_size(job);
    }
    if (added->count == 0) {
        (void)printf("pg_hba has these lines already.\n");
        return CTL_OK;
    }
    (void)printf("Each of these lines goes below the same line with samenet:\n");
    samenet_print(added);
    if (is_local) {
        return ctl_error(
            "pg_hba comes from the settings files, or from pg_hba_primary, so nothing was changed. "
            "Put the lines there for each node, and reload. With Ansible, use pgbaton_pg_hba");
    }
    if (job->checks) {
        return CTL_OK;
    }
    if (!job->force && !prompt_confirm("Add them to pg_hba?")) {
        return CTL_FAILED;
    }
    if (cluster_patch(ctl, patch, job->etag, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    (void)printf("Success: the configuration has them, and the nodes reload it.\n");
    return CTL_OK;
}

int cmd_admit(struct ctl *ctl, int argc, char **argv)
{
    static struct admission job;
    const struct options_spec specs[] = {
        OPTION_FLAG("check", 0, &job.checks, "only show the lines"),
        OPTION_FLAG("force", 0, &job.force, "do not ask"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    struct node *cluster = NULL;
    struct err err;

    if (!call.ok || call.count == 0) {
        return ctl_call_usage(&call, "admit [OPTION]... NET...");
    }
    if (samenet_read_networks(
            &ctl->tree, (const char *const *)call.words, (size_t)call.count, &job.networks, &err) !=
            STATUS_OK ||
        this_node_load(ctl->settings.path, &job.node, &err) != STATUS_OK ||
        ctl_cluster(ctl, NULL, &cluster, &err) != STATUS_OK ||
        ctl_get(ctl, "/config", &job.config, job.etag, &err) != STATUS_OK ||
        cluster_check_free(job.config, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (job.node.file.conf.witness) {
        return ctl_error("this node is a witness; run the command on one with a PostgreSQL");
    }
    edit_tell_edited_hba(cluster, &ctl->text);
    if (ctl_print(ctl) != CTL_OK) {
        return CTL_FAILED;
    }
    this_node_apply(&job.node, job.config);
    return admit(ctl, &job);
}
