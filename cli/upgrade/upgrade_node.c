#include "cli/upgrade/upgrade_node.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "cli/check/here_sys.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/repository/repository_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/swap_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/upgrade/carry_sys.h"
#include "cli/upgrade/compare_sys.h"
#include "cli/upgrade/dirs_sys.h"
#include "cli/upgrade/reuse_sys.h"
#include "cli/upgrade/server_sys.h"
#include "cli/upgrade/settings.h"
#include "conf/backup.h"
#include "conf/history_file.h"
#include "conf/method.h"
#include "conf/tree_json.h"
#include "conf/tree_yaml.h"
#include "pgctl/sql/session.h"

#define HEAD         "# Changed by `" CTL_NAME " upgrade`.\n"
#define POLL_SECONDS 0.2
#define NEW_BACKUP   "bootstrap.dcs." BACKUP_SECTION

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

int upgrade_node_ask(struct upgrade_node *node)
{
    static char json[HISTORY_FILE_BYTES];
    struct node *config = NULL;
    struct node *history = NULL;
    struct node *cluster = NULL;
    struct text text;
    struct err err;

    text_init(&text, json, sizeof json);
    if (ctl_get(node->ctl, "/config", &config, NULL, &err) != STATUS_OK ||
        ctl_get(node->ctl, "/cluster", &cluster, NULL, &err) != STATUS_OK ||
        ctl_get(node->ctl, "/history", &history, NULL, &err) != STATUS_OK ||
        tree_json_print(history, 0, &text, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    node->config = config;
    node->history = json;
    node->system_id = node_text(tree_child(cluster, "system_identifier"));
    return CTL_OK;
}

/* That of the node, or else that of the cluster. */
static const struct node *find_setting(const struct upgrade_node *node, const char *path)
{
    const struct node *own = tree_get(node->file.root, path);

    return own != NULL || node->config == NULL ? own : tree_get(node->config, path);
}

int upgrade_node_find(
    const char *to, const char *bin_dir, const char *data_dir, struct upgrade_node *node)
{
    const uint32_t version = (uint32_t)strtoul(to, NULL, 10);
    struct conf_file now;
    struct err err;
    bool is_named;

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
    node->upgrade.store = node->file.conf.raft.data_dir;
    dirs_find(
        &node->file.conf.postgresql, find_setting(node, "postgresql.basebackup"), &node->upgrade);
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

/* The settings in `path`, to be changed. */
static int begin_settings(
    const struct upgrade_node *node, const char *path, bool is_back,
    struct upgrade_settings *settings)
{
    *settings = (struct upgrade_settings){.tree = &node->ctl->tree};
    if (!node->witness) {
        settings->upgrade = &node->upgrade;
        dirs_moves(&node->upgrade, is_back, &settings->moves);
    }
    return parse(node, path, &settings->root);
}

static int print(struct upgrade_node *node, const struct node *root, bool fits)
{
    static char settings[CONF_FILE_BYTES];
    struct text text;
    struct err err;

    if (!fits) {
        return ctl_error("the new settings are too large");
    }
    node->text = settings;
    text_init(&text, settings, sizeof settings);
    text_add(&text, HEAD);
    return tree_yaml_print(root, &text, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

static int make_settings(struct upgrade_node *node, const struct node *config, bool reuses)
{
    char command[3 * UPGRADE_PATH_SIZE];
    struct upgrade_settings settings;

    if (begin_settings(node, node->settings, false, &settings) != CTL_OK) {
        return CTL_FAILED;
    }
    reuse_command(node->settings, node->upgrade.old_data, command, sizeof command);
    if (!upgrade_settings_leave(&settings, config, reuses ? command : NULL)) {
        return print(node, settings.root, false);
    }
    /* The new database has another identifier, and may take over only the stanza of this one. */
    if (node->system_id != NULL && tree_get(settings.root, NEW_BACKUP ".stanza") != NULL) {
        tree_put_path(
            settings.tree, settings.root, NEW_BACKUP ".upgraded_from",
            tree_string(settings.tree, node->system_id));
    }
    return print(node, settings.root, !tree_full(settings.tree));
}

/* --- Before anything stops --- */

struct work {
    const struct upgrade_node *node;
    int (*run)(void *argument);
};

static int work_with_variables(void *argument)
{
    const struct work *work = argument;
    struct upgrade upgrade = work->node->upgrade;
    struct err err;

    return upgrade_set_environment(
               tree_get(work->node->file.root, "postgresql.environment"), &err) == STATUS_OK
               ? work->run(&upgrade)
               : ctl_fail(&err);
}

/* `run` gets the `struct upgrade`. */
static int as_owner(const struct upgrade_node *node, int (*run)(void *argument))
{
    struct work work = {.node = node, .run = run};

    return run_as_owner(node->upgrade.old_data, work_with_variables, &work);
}

static int work_remove(void *argument)
{
    const struct upgrade *upgrade = argument;
    struct err err;

    return dirs_remove_new(upgrade, &err) == STATUS_OK && reuse_remove(upgrade, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

int upgrade_node_remove(const struct upgrade_node *node)
{
    return as_owner(node, work_remove);
}

/* It makes the copies, as it will do later. */
static int try_copies(struct upgrade *upgrade, bool is_replica)
{
    struct err err;
    int status = CTL_OK;

    if (dirs_check(upgrade, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (carry_files(upgrade, true, &err) != STATUS_OK ||
        (is_replica && server_check_replica(upgrade, &err) != STATUS_OK)) {
        status = ctl_fail(&err);
    }
    return work_remove(upgrade) == CTL_OK ? status : CTL_FAILED;
}

static int work_check_primary(void *argument)
{
    return try_copies(argument, false);
}

static int work_check_replica(void *argument)
{
    return try_copies(argument, true);
}

/* A variable would win over the new settings, and lead the new cluster to the old directories. */
static int check_variables(void)
{
    static const char *const names[] = {
        "PGBATON_POSTGRESQL_DATA_DIR",   "PGBATON_POSTGRESQL_BIN_DIR",
        "PGBATON_POSTGRESQL_CONFIG_DIR", "PATRONI_POSTGRESQL_DATA_DIR",
        "PATRONI_POSTGRESQL_BIN_DIR",    "PATRONI_POSTGRESQL_CONFIG_DIR",
    };

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (getenv(names[i]) != NULL) {
            return ctl_error(
                "an upgrade cannot change the variable %s: put its value into the settings file, "
                "and unset it",
                names[i]);
        }
    }
    return CTL_OK;
}

static void tell_methods(const struct upgrade_node *node)
{
    const struct node *methods = method_list(&node->file.conf.postgresql);

    methods = methods != NULL ? methods : find_setting(node, "postgresql.create_replica_methods");
    for (const struct node *at = methods == NULL ? NULL : methods->first; at != NULL;
         at = at->next) {
        if (node_text(at) != NULL && !text_equal(node_text(at), "basebackup")) {
            (void)printf(
                "The replica method %s could write into the old directories, so pg_basebackup "
                "takes its place%s\n",
                node_text(at),
                upgrade_settings_clone_by_name(node->file.root) ? "" : " until --done");
        }
    }
}

/* A pgBackRest that does not know the new version takes none of its WAL, which fills the disk. */
static int check_backups(const struct upgrade_node *node)
{
    const struct repository repository = {.environment = node->file.conf.postgresql.environment};
    struct err err;

    return !node->upgrade.has_auto_backup ||
                   repository_check_program(&repository, node->upgrade.to, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

int upgrade_node_check(struct upgrade_node *node, bool is_primary)
{
    if (make_settings(node, node->config, false) != CTL_OK) {
        return CTL_FAILED;
    }
    if (node->witness) {
        return CTL_OK;
    }
    if (dirs_lies_in(node->settings, node->upgrade.old_data)) {
        return ctl_error(
            "\"%s\" lies in the old data directory, and would be removed with it: move it out "
            "first",
            node->settings);
    }
    tell_methods(node);
    node->upgrade.has_auto_backup = tree_get(node->config, BACKUP_SECTION ".stanza") != NULL;
    return check_variables() == CTL_OK && check_backups(node) == CTL_OK
               ? as_owner(node, is_primary ? work_check_primary : work_check_replica)
               : CTL_FAILED;
}

/* --- On the node of the primary --- */

static void say_what_is_left(const struct upgrade *upgrade)
{
    (void)fputs("What pg_upgrade has written is in ", stderr);
    dirs_print_new(upgrade, stderr);
    (void)fputs(". Remove it before you try again.\n", stderr);
}

static int work_prepare(void *argument)
{
    struct err err;

    if (upgrade_prepare(argument, &err) == STATUS_OK) {
        return CTL_OK;
    }
    (void)ctl_fail(&err);
    if (err.status == STATUS_REFUSED) {
        say_what_is_left(argument);
    } else {
        (void)work_remove(argument); /* It says whether it could. */
    }
    return CTL_FAILED;
}

int upgrade_node_prepare(const struct upgrade_node *node)
{
    (void)printf(
        "Asking pg_upgrade whether PostgreSQL %u can take over \"%s\"\n", node->upgrade.to,
        node->upgrade.old_data);
    if (as_owner(node, work_prepare) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf("It can\n");
    return CTL_OK;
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
    struct upgrade_facts facts;
    enum status reuse;
    struct err err;
    struct err why;

    if (upgrade_begin(upgrade, &facts, &err) != STATUS_OK ||
        upgrade_stop(upgrade, &err) != STATUS_OK) {
        (void)ctl_fail(&err);
        (void)work_remove(argument); /* It says whether it could. */
        return CTL_FAILED;
    }
    reuse = reuse_begin(upgrade, &why);
    if (upgrade_run(upgrade, &facts, &err) != STATUS_OK) {
        (void)ctl_fail(&err);
        say_what_is_left(upgrade);
        (void)fprintf(
            stderr,
            "If its logs name an unrecognized parameter, the PostgreSQL %u here is older than the "
            "last update of %u: install its newest minor version.\n",
            upgrade->to, upgrade->from);
        (void)work_undo(argument); /* It says whether it could. */
        return CTL_FAILED;
    }
    reuse = reuse == STATUS_OK ? reuse_keep(upgrade, &why) : reuse;
    /* Only now, because the replicas must not get the keys of this node. */
    if (carry_files(upgrade, false, &err) != STATUS_OK) {
        (void)ctl_fail(&err);
        if (work_undo(argument) == CTL_OK) {
            (void)work_remove(argument);
        }
        return CTL_FAILED;
    }
    if (reuse != STATUS_OK) {
        (void)printf("The replicas have to copy everything: %s\n", why.text);
        return DONE_WITH_LESS;
    }
    return CTL_OK;
}

static int work_note(void *argument)
{
    const struct upgrade_node *node = argument;
    struct err err;

    return compare_note(&node->upgrade, node->notes, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

int upgrade_node_run(struct upgrade_node *node, bool *can_reuse)
{
    int status;

    node->notes = tmpfile();
    status = node->notes == NULL ? ctl_error("could not make a temporary file: %s", strerror(errno))
                                 : run_as_owner(node->upgrade.old_data, work_note, node);
    if (status != CTL_OK) {
        (void)upgrade_node_remove(node); /* It says whether it could. */
        return CTL_FAILED;
    }
    status = as_owner(node, work_run);
    *can_reuse = status == CTL_OK;
    return status == DONE_WITH_LESS ? CTL_OK : status;
}

static int work_compare(void *argument)
{
    const struct upgrade_node *node = argument;
    char script[UPGRADE_FILE_SIZE];
    struct err err;

    (void)printf("It has its files in ");
    dirs_print_new(&node->upgrade, stdout);
    (void)printf("\n");
    (void)snprintf(script, sizeof script, "%s/../update_extensions.sql", node->upgrade.new_data);
    if (file_exists(script)) {
        (void)printf("Extensions keep their versions. This script updates them: %s\n", script);
    }
    if (compare_tell(&node->upgrade, node->notes, &err) != STATUS_OK) {
        err_add_context(&err, "the upgrade is done, but its result cannot be compared");
        return ctl_fail(&err);
    }
    return CTL_OK;
}

int upgrade_node_compare(struct upgrade_node *node)
{
    return run_as_owner(node->upgrade.new_data, work_compare, node);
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

/* A clone is going to fill the new data directory of a replica. */
static int work_stash(void *argument)
{
    const struct upgrade *upgrade = argument;
    struct err err;

    if (carry_files(upgrade, false, &err) == STATUS_OK &&
        carry_to_stash(upgrade->new_data, upgrade->new_config, &err) == STATUS_OK &&
        (upgrade->new_wal[0] == '\0' ||
         dirs_make(upgrade->new_wal, upgrade->old_wal, &err) == STATUS_OK)) {
        return CTL_OK;
    }
    (void)ctl_fail(&err);
    (void)work_remove(argument); /* It says whether it could. */
    return CTL_FAILED;
}

static int work_note_new(void *argument)
{
    const struct upgrade_node *node = argument;
    const char *store = node->file.conf.raft.data_dir;
    struct err err;

    return swap_put_wal(store, node->upgrade.new_wal, &err) == STATUS_OK &&
                   swap_put_history(store, NULL, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

static int work_history(void *argument)
{
    const struct upgrade_node *node = argument;
    struct err err;

    return swap_put_history(node->file.conf.raft.data_dir, node->history, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

static int as_owner_of_store(struct upgrade_node *node, int (*work)(void *argument))
{
    return run_as_owner(node->file.conf.raft.data_dir, work, node);
}

static int keep_history(struct upgrade_node *node)
{
    return node->history == NULL ? CTL_OK : as_owner_of_store(node, work_history);
}

int upgrade_node_leave(struct upgrade_node *node, const struct node *config, bool reuses)
{
    const bool is_replica = !node->witness && config == NULL;

    if (make_settings(node, config, reuses) != CTL_OK ||
        (!node->witness && as_owner(node, work_stop) != CTL_OK) || stop_daemon(node) != CTL_OK ||
        (is_replica && as_owner(node, work_stash) != CTL_OK) ||
        as_owner_of_store(node, work_note_new) != CTL_OK ||
        as_owner_of_settings(node, work_swap) != CTL_OK) {
        return CTL_FAILED;
    }
    return keep_history(node);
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
    struct upgrade_node before;
    struct upgrade *upgrade = &before.upgrade;
    struct conf_file file;
    struct text text;
    struct err err;

    text_init(&text, options, sizeof options);
    session_add_options(&session, &text);
    if (ctl->settings.path == NULL || load(ctl->settings.path, &file) != CTL_OK) {
        return ctl_error("--reuse needs the settings file of this node; name it with -c");
    }
    if (upgrade_node_read(ctl, &before) != CTL_OK) {
        return CTL_FAILED;
    }
    upgrade_find_old(&before.file.conf.postgresql, upgrade);
    text_copy_cut(upgrade->old_data, sizeof upgrade->old_data, old_data);
    text_copy_cut(upgrade->new_data, sizeof upgrade->new_data, file.conf.postgresql.data_dir);
    swap_read_wal(file.conf.raft.data_dir, upgrade->new_wal, sizeof upgrade->new_wal);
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

        return reuse_take(&target, upgrade, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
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

int upgrade_node_unleave(struct upgrade_node *node, bool is_replica)
{
    if (upgrade_node_is_in_use(node)) {
        return ctl_error(
            "a daemon has already used the new data directory \"%s\", so this node cannot repeat "
            "the interrupted step of the upgrade. In this case a further run does not help, so use "
            "--back",
            node->upgrade.new_data);
    }
    if (swap_is_done(node->settings) && as_owner_of_settings(node, work_swap_back) != CTL_OK) {
        return CTL_FAILED;
    }
    return is_replica && !node->witness ? upgrade_node_remove(node) : CTL_OK;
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
    (void)printf("The data of the new version stay in ");
    dirs_print_new(upgrade, stdout);
    (void)printf("\n");
    return !is_spoilt(upgrade) ||
                   (carry_to_stash(upgrade->old_data, upgrade->old_config, &err) == STATUS_OK &&
                    dirs_empty_old(upgrade, &err) == STATUS_OK)
               ? CTL_OK
               : ctl_fail(&err);
}

/* If the old data are gone, an earlier try has done it. */
static int work_note_old(void *argument)
{
    const struct upgrade_node *node = argument;
    struct err err;

    return node->upgrade.from == 0 ||
                   swap_put_wal(node->file.conf.raft.data_dir, node->upgrade.old_wal, &err) ==
                       STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

static int leave_new_version(struct upgrade_node *node)
{
    if (node->witness) {
        return stop_daemon(node);
    }
    return as_owner(node, work_stop) == CTL_OK && stop_daemon(node) == CTL_OK &&
                   as_owner_of_store(node, work_note_old) == CTL_OK
               ? as_owner(node, work_old_data)
               : CTL_FAILED;
}

int upgrade_node_back(struct upgrade_node *node)
{
    return leave_new_version(node) == CTL_OK ? as_owner_of_settings(node, work_swap_back)
                                             : CTL_FAILED;
}

bool upgrade_node_is_in_use(const struct upgrade_node *node)
{
    return !node->witness && is_in_use(&node->upgrade);
}

bool upgrade_node_clones(const struct upgrade_node *node)
{
    struct node *root = NULL;

    return !node->witness && parse(node, node->settings, &root) == CTL_OK &&
           tree_get(root, "postgresql." UPGRADE_SETTINGS_METHOD) == NULL;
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
    struct upgrade_settings settings;
    char old[UPGRADE_PATH_SIZE];

    (void)snprintf(old, sizeof old, "%s" SWAP_END, node->settings);
    if (begin_settings(node, old, true, &settings) != CTL_OK ||
        print(node, settings.root, upgrade_settings_return(&settings, config)) != CTL_OK ||
        leave_new_version(node) != CTL_OK || keep_history(node) != CTL_OK) {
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
    return stop_daemon(node) == CTL_OK && keep_history(node) == CTL_OK
               ? as_owner_of_settings(node, work_empty)
               : CTL_FAILED;
}

static int work_forget_data(void *argument)
{
    const struct upgrade *upgrade = argument;
    struct err err;

    return dirs_remove_old(upgrade, &err) == STATUS_OK && reuse_remove(upgrade, &err) == STATUS_OK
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

static int clean_settings(struct upgrade_node *node)
{
    struct upgrade_settings settings;

    return begin_settings(node, node->settings, false, &settings) == CTL_OK
               ? print(node, settings.root, upgrade_settings_stay(&settings, node->file.root))
               : CTL_FAILED;
}

int upgrade_node_forget(struct upgrade_node *node, bool force)
{
    if (dirs_lies_in(node->settings, node->upgrade.old_config)) {
        node->upgrade.old_config[0] = '\0'; /* It stays, and so do the paths that lead there. */
    }
    if (!node->witness) {
        if (!is_in_use(&node->upgrade)) {
            return ctl_error("the new version does not run on this node yet");
        }
        (void)printf("This removes \"%s\"", node->upgrade.old_data);
        if (node->upgrade.old_config[0] != '\0' && !dirs_config_is_shared(&node->upgrade)) {
            (void)printf(" and \"%s\"", node->upgrade.old_config);
        }
        (void)printf(
            ", with the old WAL and the old files of tablespaces. Then there is no way back\n");
        if (!force && !prompt_confirm("Stay with the new version?")) {
            return CTL_FAILED;
        }
    }
    if (clean_settings(node) != CTL_OK ||
        (!node->witness &&
         run_as_owner(node->upgrade.new_data, work_forget_data, &node->upgrade) != CTL_OK)) {
        return CTL_FAILED;
    }
    if (as_owner_of_settings(node, work_forget_settings) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf(
        "The settings of this node have changed. Now run: sudo systemctl reload " PRODUCT_NAME
        "\n");
    return CTL_OK;
}
