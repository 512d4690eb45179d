#include "cli/upgrade/upgrade_node.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "cli/check/here_sys.h"
#include "cli/edit.h"
#include "cli/member.h"
#include "cli/place_sys.h"
#include "cli/prompt_sys.h"
#include "cli/run_sys.h"
#include "cli/upgrade/reuse_sys.h"
#include "cli/upgrade/swap_sys.h"
#include "conf/method.h"
#include "conf/tree_yaml.h"
#include "pgctl/sql/session.h"

#define METHOD       "reuse" /* Our method among create_replica_methods. */
#define HEAD         "# Changed by `" CTL_NAME " upgrade`.\n"
#define POLL_SECONDS 0.2

/* What a process of its own may return beside the exit statuses. */
#define DONE_WITH_LESS 3

/* --- The settings --- */

static int load(const char *path, struct conf_file *file)
{
    struct problems problems;

    problems_init(&problems);
    return conf_load(file, path, here_environment(), CONF_CHECK_CTL, &problems) == STATUS_OK
               ? CTL_OK
               : ctl_error("\"%s\" cannot be read; `" CTL_NAME " check` says why", path);
}

int upgrade_node_read(struct ctl *ctl, struct upgrade_node *node)
{
    char old[UPGRADE_PATH_SIZE];

    *node = (struct upgrade_node){.ctl = ctl, .settings = ctl->settings.path};
    if (node->settings == NULL) {
        return ctl_error("run this on a node of the cluster: this machine has no settings of one");
    }
    (void)snprintf(
        old, sizeof old, "%s%s", node->settings, swap_is_done(node->settings) ? SWAP_END : "");
    if (load(old, &node->file) != CTL_OK) {
        return CTL_FAILED;
    }
    node->witness = node->file.conf.witness;
    if (!node->witness) {
        text_copy_cut(
            node->upgrade.old_data, sizeof node->upgrade.old_data,
            node->file.conf.postgresql.data_dir);
    }
    return CTL_OK;
}

int upgrade_node_find(
    struct ctl *ctl, const char *to, const char *bin_dir, const char *data_dir,
    struct upgrade_node *node)
{
    const uint32_t version = (uint32_t)strtoul(to, NULL, 10);
    struct conf_file now;
    struct err err;
    bool is_named;

    if (upgrade_node_read(ctl, node) != CTL_OK) {
        return CTL_FAILED;
    }
    if (node->witness) {
        return CTL_OK;
    }
    if (load(node->settings, &now) != CTL_OK) {
        return CTL_FAILED;
    }
    /* The new settings name what the upgrade has made. After a power cut both may be the same. */
    is_named = !text_equal(now.conf.postgresql.data_dir, node->file.conf.postgresql.data_dir);
    if ((is_named
             ? upgrade_find_again(
                   &node->file.conf.postgresql, &now.conf.postgresql, version, &node->upgrade, &err)
             : upgrade_find(
                   &node->file.conf.postgresql, version, bin_dir, data_dir, &node->upgrade,
                   &err)) != STATUS_OK) {
        return ctl_fail(&err);
    }
    node->upgrade.is_ours = is_named || reuse_has_begun(&node->upgrade);
    return CTL_OK;
}

static int parse(const struct upgrade_node *node, const char *path, struct node **root)
{
    char *data = NULL;
    size_t length = 0;
    struct err err;
    enum status status = file_read_alloc(path, CONF_FILE_BYTES, &data, &length, &err);

    if (status == STATUS_OK) {
        status = tree_yaml_parse(&node->ctl->tree, data, length, path, root, &err);
    }
    free(data);
    return status == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

static int print(struct upgrade_node *node, const struct node *root)
{
    struct text text;
    struct err err;

    node->text = malloc(CONF_FILE_BYTES);
    if (node->text == NULL || tree_full(&node->ctl->tree)) {
        return ctl_error("out of memory");
    }
    text_init(&text, node->text, CONF_FILE_BYTES);
    text_add(&text, HEAD);
    return tree_yaml_print(root, &text, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

/* The replica first tries to keep its tables, and else is made as before. */
static void put_method(const struct upgrade_node *node, struct node *root)
{
    struct tree *tree = &node->ctl->tree;
    const struct node *before = method_list(&node->file.conf.postgresql);
    struct node *methods = tree_list(tree);
    char command[3 * UPGRADE_PATH_SIZE];

    if (methods == NULL) {
        return; /* print() says it. */
    }
    reuse_command(node->settings, node->upgrade.old_data, command, sizeof command);
    tree_append(methods, tree_string(tree, METHOD));
    if (before == NULL) {
        tree_append(methods, tree_string(tree, "basebackup"));
    }
    for (const struct node *at = before == NULL ? NULL : before->first; at != NULL; at = at->next) {
        tree_append(methods, tree_copy(tree, at));
    }
    tree_put_path(tree, root, "postgresql.create_replica_methods", methods);
    tree_put_path(tree, root, "postgresql." METHOD ".command", tree_string(tree, command));
    tree_put_path(
        tree, root, "postgresql." METHOD ".no_params", tree_scalar(tree, NODE_BOOL, "true"));
}

/* A new cluster begins, with the configuration of the old one. Only one node has it, so that no
 * other one begins an empty cluster. */
static void put_bootstrap(
    const struct upgrade_node *node, struct node *root, const struct node *config)
{
    struct tree *tree = &node->ctl->tree;
    struct node *copy = config == NULL ? NULL : tree_copy(tree, config);

    if (copy == NULL) {
        (void)tree_remove(root, "bootstrap");
        return;
    }
    (void)tree_remove(copy, "pause");
    edit_sort(copy);
    tree_put_path(tree, root, "bootstrap.dcs", copy);
}

static int make_settings(struct upgrade_node *node, const struct node *config, bool reuses)
{
    struct tree *tree = &node->ctl->tree;
    struct node *root = NULL;

    if (parse(node, node->settings, &root) != CTL_OK) {
        return CTL_FAILED;
    }
    put_bootstrap(node, root, config);
    if (!node->witness) {
        tree_put_path(tree, root, "postgresql.data_dir", tree_string(tree, node->upgrade.new_data));
        tree_put_path(
            tree, root, "postgresql.bin_dir", tree_string(tree, node->upgrade.new_programs));
    }
    if (reuses) {
        put_method(node, root);
    }
    return print(node, root);
}

int upgrade_node_is_free(const struct upgrade_node *node)
{
    return node->witness || !file_exists(node->upgrade.new_data)
               ? CTL_OK
               : ctl_error(
                     "\"%s\" exists already; remove it, or name another directory: --data-dir",
                     node->upgrade.new_data);
}

/* --- On the node of the primary --- */

static int work_check(void *argument)
{
    const struct upgrade *upgrade = argument;
    struct err err;

    if (upgrade_prepare(upgrade, &err) == STATUS_OK) {
        return CTL_OK;
    }
    (void)ctl_fail(&err);
    if (err.status == STATUS_REFUSED) {
        (void)fprintf(
            stderr, "What pg_upgrade has written is in \"%s\". Remove it before you try again.\n",
            upgrade->new_data);
    }
    return CTL_FAILED;
}

/* None of these functions changes what it is given. */
static int as_owner(const struct upgrade_node *node, int (*work)(void *argument))
{
    struct upgrade upgrade = node->upgrade;

    return run_as_owner(upgrade.old_data, work, &upgrade);
}

int upgrade_node_check(const struct upgrade_node *node)
{
    (void)printf(
        "Asking pg_upgrade whether PostgreSQL %u can take over \"%s\"\n", node->upgrade.to,
        node->upgrade.old_data);
    if (as_owner(node, work_check) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf("It can\n");
    return CTL_OK;
}

static int work_remove(void *argument)
{
    const struct upgrade *upgrade = argument;
    struct err err;

    return upgrade_remove(upgrade, &err) == STATUS_OK && reuse_remove(upgrade, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

int upgrade_node_remove(const struct upgrade_node *node)
{
    return as_owner(node, work_remove);
}

static int work_end_servers(void *argument)
{
    struct err err;

    return upgrade_end_servers(argument, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

int upgrade_node_end_servers(const struct upgrade_node *node)
{
    return node->witness ? CTL_OK : as_owner(node, work_end_servers);
}

static int work_undo(void *argument)
{
    const struct upgrade *upgrade = argument;
    struct err err;

    if (upgrade_end_servers(upgrade, &err) != STATUS_OK ||
        upgrade_undo(upgrade, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    (void)printf("\"%s\" is as it was\n", upgrade->old_data);
    return CTL_OK;
}

bool upgrade_node_has_run(const struct upgrade_node *node)
{
    return !node->witness && upgrade_has_run(&node->upgrade);
}

static bool is_in_use(const struct upgrade *upgrade)
{
    return upgrade_is_in_use(upgrade) && !reuse_is_fresh(upgrade);
}

/* What an earlier upgrade has left may have rows that no other directory has. */
static int work_undo_all(void *argument)
{
    const struct upgrade *upgrade = argument;
    const int status = work_undo(argument);

    return status == CTL_OK && upgrade->is_ours && !is_in_use(upgrade) ? work_remove(argument)
                                                                       : status;
}

int upgrade_node_undo(const struct upgrade_node *node)
{
    return as_owner(node, work_undo_all);
}

static int work_run(void *argument)
{
    const struct upgrade *upgrade = argument;
    enum status reuse;
    struct err err;
    struct err why;

    if (upgrade_smooth(upgrade, &err) != STATUS_OK || upgrade_stop(upgrade, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    reuse = reuse_begin(upgrade, &why);
    if (upgrade_run(upgrade, &err) != STATUS_OK) {
        (void)ctl_fail(&err);
        (void)fprintf(
            stderr,
            "What pg_upgrade has written is in \"%s\". Remove it before you try again. If its logs "
            "name an unrecognized parameter, the PostgreSQL %u here is older than the last update "
            "of %u: install its newest minor version.\n",
            upgrade->new_data, upgrade->to, upgrade->from);
        (void)work_undo(argument); /* It says whether it could. */
        return CTL_FAILED;
    }
    reuse = reuse == STATUS_OK ? reuse_keep(upgrade, &why) : reuse;
    if (reuse != STATUS_OK) {
        (void)printf("The replicas have to copy everything: %s\n", why.text);
        return DONE_WITH_LESS;
    }
    return CTL_OK;
}

int upgrade_node_run(const struct upgrade_node *node, bool *can_reuse)
{
    const int status = as_owner(node, work_run);

    *can_reuse = status == CTL_OK;
    return status == DONE_WITH_LESS ? CTL_OK : status;
}

/* --- On each node --- */

/* Whoever owns the directory may replace the file. */
static int as_owner_of_settings(struct upgrade_node *node, int (*work)(void *argument))
{
    char dir[UPGRADE_PATH_SIZE] = ".";
    const char *slash = strrchr(node->settings, '/');

    if (slash != NULL) {
        (void)snprintf(dir, sizeof dir, "%.*s", (int)(slash - node->settings + 1), node->settings);
    }
    return run_as_owner(dir, work, node);
}

static int work_stop(void *argument)
{
    struct err err;

    return upgrade_stop(argument, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

/*
 * Also for the next start of the machine: after a power cut in the middle the daemon would meet
 * nodes of the other cluster. Where nobody can tell systemd, somebody has to do it.
 */
static int stop_daemon(const struct upgrade_node *node)
{
    const char *store = node->file.conf.raft.data_dir;
    struct err err;
    const enum status status = place_stop(PRODUCT_NAME, &err);

    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return ctl_fail(&err);
    }
    if (status == STATUS_NOT_FOUND && here_runs(store)) {
        (void)printf("%s. Stop the daemon of this node yourself\n", err.text);
        (void)fflush(stdout);
    }
    while (here_runs(store)) {
        if (!prompt_pause(POLL_SECONDS)) {
            return CTL_FAILED;
        }
    }
    return CTL_OK;
}

int upgrade_node_start(const struct upgrade_node *node)
{
    struct err err;
    enum status status;

    if (here_runs(node->file.conf.raft.data_dir)) {
        return CTL_OK;
    }
    status = place_start(&err);

    if (status == STATUS_NOT_FOUND) {
        (void)printf(
            "%s. Start the daemon of this node yourself: %s %s\n", err.text, PRODUCT_NAME,
            node->settings);
        (void)fflush(stdout);
        return CTL_OK;
    }
    return status == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

static int work_swap(void *argument)
{
    const struct upgrade_node *node = argument;
    struct err err;

    return swap(node->settings, node->text, node->file.conf.raft.data_dir, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

int upgrade_node_leave(struct upgrade_node *node, const struct node *config, bool reuses)
{
    if (make_settings(node, config, reuses) != CTL_OK ||
        (!node->witness && as_owner(node, work_stop) != CTL_OK) || stop_daemon(node) != CTL_OK) {
        return CTL_FAILED;
    }
    return as_owner_of_settings(node, work_swap);
}

bool upgrade_node_has_left(const char *settings)
{
    return settings != NULL && swap_is_done(settings);
}

int upgrade_node_reuse(struct ctl *ctl, const struct node *leader, const char *old_data)
{
    /* Without a version it sets what all versions have: nobody else's code runs. */
    const struct session session = {.is_superuser = true};
    char options[SESSION_OPTIONS_SIZE];
    struct conf_file file;
    struct text text;
    struct err err;

    text_init(&text, options, sizeof options);
    session_add_options(&session, &text);
    if (ctl->settings.path == NULL || load(ctl->settings.path, &file) != CTL_OK) {
        return ctl_error("this needs the settings of the node");
    }
    {
        const struct conf_postgresql *postgresql = &file.conf.postgresql;
        const struct query_target target = {
            .hosts = member_field(leader, "host"),
            .ports = member_field(leader, "port"),
            .role = QUERY_WRITABLE,
            .username = postgresql->superuser.username,
            .password = postgresql->superuser.password,
            .database = postgresql->database == NULL ? "postgres" : postgresql->database,
            .options = options,
        };

        return reuse_take(&target, old_data, postgresql->data_dir, &err) == STATUS_OK
                   ? CTL_OK
                   : ctl_fail(&err);
    }
}

/* --- Back, or on for ever --- */

static int work_swap_back(void *argument)
{
    const struct upgrade_node *node = argument;
    struct err err;

    return swap_back(node->settings, node->file.conf.raft.data_dir, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

/* The new version has changed the files that both have. They are of no use to the old one. */
static bool is_spoilt(const struct upgrade *upgrade)
{
    return !upgrade_is_whole(upgrade) && is_in_use(upgrade);
}

/* Data that the new version has used stay where they are, until somebody removes them. */
static int work_old_data(void *argument)
{
    const struct upgrade *upgrade = argument;
    struct err err;

    if (!is_in_use(upgrade)) {
        return work_undo_all(argument);
    }
    (void)printf("The data of the new version stay in \"%s\"\n", upgrade->new_data);
    return !is_spoilt(upgrade) || file_remove_tree(upgrade->old_data, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

int upgrade_node_back(struct upgrade_node *node)
{
    if ((!node->witness && as_owner(node, work_stop) != CTL_OK) || stop_daemon(node) != CTL_OK ||
        (!node->witness && as_owner(node, work_old_data) != CTL_OK)) {
        return CTL_FAILED;
    }
    return as_owner_of_settings(node, work_swap_back);
}

bool upgrade_node_is_in_use(const struct upgrade_node *node)
{
    return !node->witness && is_in_use(&node->upgrade);
}

bool upgrade_node_is_whole(const struct upgrade_node *node)
{
    return !node->witness && !is_spoilt(&node->upgrade);
}

static int work_return(void *argument)
{
    const struct upgrade_node *node = argument;
    const char *store = node->file.conf.raft.data_dir;
    struct err err;

    return swap_empty(store, &err) == STATUS_OK &&
                   swap_forget(node->settings, node->text, store, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

int upgrade_node_return(struct upgrade_node *node, const struct node *config)
{
    struct node *root = NULL;
    char old[UPGRADE_PATH_SIZE];

    (void)snprintf(old, sizeof old, "%s" SWAP_END, node->settings);
    if (parse(node, old, &root) != CTL_OK) {
        return CTL_FAILED;
    }
    put_bootstrap(node, root, config);
    if (print(node, root) != CTL_OK || (!node->witness && as_owner(node, work_stop) != CTL_OK) ||
        stop_daemon(node) != CTL_OK ||
        (!node->witness && as_owner(node, work_old_data) != CTL_OK)) {
        return CTL_FAILED;
    }
    return as_owner_of_settings(node, work_return);
}

static int work_empty(void *argument)
{
    const struct upgrade_node *node = argument;
    struct err err;

    return swap_empty(node->file.conf.raft.data_dir, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

int upgrade_node_return_again(struct upgrade_node *node)
{
    return stop_daemon(node) == CTL_OK ? as_owner_of_settings(node, work_empty) : CTL_FAILED;
}

static int work_forget_data(void *argument)
{
    const struct upgrade *upgrade = argument;
    struct err err;

    return file_remove_tree(upgrade->old_data, &err) == STATUS_OK &&
                   reuse_remove(upgrade, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

static int work_forget_settings(void *argument)
{
    const struct upgrade_node *node = argument;
    struct err err;

    return swap_forget(node->settings, node->text, node->file.conf.raft.data_dir, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

/* Without our method, which has nothing to reuse any more. */
static int clean_settings(struct upgrade_node *node)
{
    const struct node *before = method_list(&node->file.conf.postgresql);
    struct tree *tree = &node->ctl->tree;
    struct node *root = NULL;
    struct node *postgresql;

    if (parse(node, node->settings, &root) != CTL_OK) {
        return CTL_FAILED;
    }
    postgresql = tree_child_mutable(root, "postgresql");
    if (postgresql != NULL && tree_remove(postgresql, METHOD)) {
        tree_put(
            tree, postgresql, "create_replica_methods",
            before == NULL ? NULL : tree_copy(tree, before));
    }
    return print(node, root);
}

int upgrade_node_forget(struct upgrade_node *node, bool force)
{
    if (!node->witness) {
        if (!is_in_use(&node->upgrade)) {
            return ctl_error("the new version does not run on this node yet");
        }
        (void)printf("This removes \"%s\". Then there is no way back\n", node->upgrade.old_data);
        if (!force && !prompt_confirm("Stay with the new version?")) {
            return CTL_FAILED;
        }
    }
    if (clean_settings(node) != CTL_OK ||
        (!node->witness &&
         run_as_owner(node->upgrade.new_data, work_forget_data, &node->upgrade) != CTL_OK)) {
        return CTL_FAILED;
    }
    return as_owner_of_settings(node, work_forget_settings);
}
