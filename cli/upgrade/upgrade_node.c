#include "cli/upgrade/upgrade_node.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "cli/kit/await.h"
#include "cli/kit/carry_sys.h"
#include "cli/kit/cluster.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/swap_sys.h"
#include "cli/member.h"
#include "cli/pitr/repository/repository_sys.h"
#include "cli/prompt_sys.h"
#include "cli/told_findings.h"
#include "cli/upgrade/accept_sys.h"
#include "cli/upgrade/compare_sys.h"
#include "cli/upgrade/consumers_sys.h"
#include "cli/upgrade/debian_sys.h"
#include "cli/upgrade/dirs_sys.h"
#include "cli/upgrade/reuse_sys.h"
#include "cli/upgrade/settings.h"
#include "cli/upgrade/slots_sys.h"
#include "cli/upgrade/survey_sys.h"
#include "conf/backup.h"
#include "conf/history_file.h"
#include "conf/method.h"
#include "conf/tree_json.h"

#define POLL_MS    200
#define NEW_BACKUP "bootstrap.dcs." BACKUP_SECTION

/* --- As the owner --- */

/* One of the two tasks is set. */
typedef enum status task(const struct upgrade_node *node, struct err *err);
struct work {
    const struct upgrade_node *node;
    task *on_node;
    upgrade_task *on_data;
};

static uint8_t answer; /* A task may set it, and it comes back from that process. */

static int work(void *argument)
{
    const struct work *work = argument;
    struct err err;
    const enum status status = work->on_data != NULL ? work->on_data(&work->node->upgrade, &err)
                                                     : work->on_node(work->node, &err);

    if (status != STATUS_OK) {
        (void)ctl_fail(&err);
    }
    return (int)status;
}

/* Prints what fails. The programs complain of a working directory that they may not read, and their
 * libraries may need the variables of the server. */
static enum status run_task(struct work what, const char *owned)
{
    const struct conf *conf = &what.node->self.file.conf;
    const struct run process = {
        .work = work,
        .argument = &what,
        .user = file_exists(owned) ? owned : conf->raft.data_dir,
        .dir = what.on_data != NULL ? "/" : NULL,
        .environment = what.on_data != NULL ? tree_get(conf->root, "postgresql.environment") : NULL,
        .result = &answer,
        .result_size = sizeof answer,
        .outlives_signals = true,
    };
    struct err err;
    const int status = run_process(&process, &err);

    if (status < 0) {
        (void)ctl_fail(&err);
    }
    return status < 0 ? STATUS_IO : (enum status)status;
}

static int exit_status(enum status status)
{
    return status == STATUS_OK ? CTL_OK : CTL_FAILED;
}

int upgrade_node_do(const struct upgrade_node *node, upgrade_task *run)
{
    const struct upgrade *upgrade = &node->upgrade;
    const char *data = file_exists(upgrade->old_data) ? upgrade->old_data : upgrade->new_data;

    return node->witness ? CTL_OK : exit_status(run_task((struct work){node, NULL, run}, data));
}

static int as_owner_of_store(const struct upgrade_node *node, task *run)
{
    return exit_status(run_task((struct work){node, run, NULL}, node->store));
}

/* Whoever owns the directory may replace the file. */
static int as_owner_of_settings(const struct upgrade_node *node, task *run)
{
    char dir[DIRS_PATH_SIZE];

    dirs_find_parent(node->settings, dir);
    return exit_status(
        run_task((struct work){node, run, NULL}, strchr(node->settings, '/') != NULL ? dir : "."));
}

/* --- The settings --- */

enum status upgrade_node_read(struct ctl *ctl, struct upgrade_node *node, struct err *err)
{
    static char old[UPGRADE_PATH_SIZE];

    *node = (struct upgrade_node){.ctl = ctl, .settings = ctl->settings.path};
    if (node->settings == NULL) {
        return ERR(
            err, INVALID,
            "this machine has no node settings; run this command on a node of the cluster");
    }
    (void)snprintf(
        old, sizeof old, "%s%s", node->settings, swap_is_done(node->settings) ? SWAP_END : "");
    if (this_node_load(old, &node->self, err) != STATUS_OK) {
        return err->status;
    }
    node->store = node->self.file.conf.raft.data_dir;
    node->witness = node->self.file.conf.witness;
    if (!node->witness) {
        text_copy_cut(
            node->upgrade.old_data, sizeof node->upgrade.old_data,
            node->self.file.conf.postgresql.data_dir);
    }
    return STATUS_OK;
}

int upgrade_node_ask(struct upgrade_node *node, const char *scope)
{
    static char json[HISTORY_FILE_BYTES];
    struct node *config = NULL;
    struct node *history = NULL;
    struct node *cluster = NULL;
    struct text text;
    struct err err;

    text_init(&text, json, sizeof json);
    if (ctl_cluster(node->ctl, scope, &cluster, &err) != STATUS_OK ||
        ctl_get_config(node->ctl, &config, NULL, &err) != STATUS_OK ||
        ctl_get(node->ctl, "/history", &history, NULL, &err) != STATUS_OK ||
        tree_json_print(history, 0, &text, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    /* That is no reason to stop. At worst `backup enable` later asks for a new stanza. */
    if (cluster_read_number(node->ctl, &node->number, &err) != STATUS_OK) {
        node->number = 0;
    }
    node->config = config;
    node->history = json;
    node->cluster = cluster;
    return CTL_OK;
}

int upgrade_node_check_free(const struct upgrade_node *node, const char *first)
{
    const struct cluster_note own = {.kind = "upgrade", .node = first};
    struct err err;

    if (cluster_check_free(node->config, &own, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    /* A restore has no pause while it fetches the backup. */
    return told_anywhere(node->cluster, FINDING_RESTORE_UNFINISHED)
               ? ctl_error("a restore did not finish; `" CTL_NAME
                           " list` shows how to continue or undo it")
               : CTL_OK;
}

/* That of the node, or else that of the cluster. */
static const struct node *find_setting(const struct upgrade_node *node, const char *path)
{
    const struct node *own = tree_get(node->self.file.root, path);

    return own != NULL || node->config == NULL ? own : tree_get(node->config, path);
}

int upgrade_node_find(
    const char *to, const char *bin_dir, const char *data_dir, struct upgrade_node *node)
{
    const struct conf_postgresql *conf = &node->self.file.conf.postgresql;
    static struct this_node now;
    struct err err;
    bool is_named;

    if (node->witness) {
        return CTL_OK;
    }
    if (this_node_load(node->settings, &now, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    /* The new settings name what the upgrade has made. After a power cut both may be the same. */
    is_named = !text_equal(now.postgresql.data_dir, node->self.file.conf.postgresql.data_dir);
    upgrade_find_old(conf, &node->upgrade);
    node->upgrade.to = (uint32_t)strtoul(to, NULL, 10);
    node->upgrade.store = node->store;
    if ((is_named ? upgrade_find_again(&now.postgresql, &node->upgrade, &err)
                  : upgrade_find(bin_dir, data_dir, &node->upgrade, &err)) != STATUS_OK) {
        return ctl_fail(&err);
    }
    dirs_find(conf, find_setting(node, "postgresql.basebackup"), &node->upgrade);
    node->upgrade.is_ours = is_named || reuse_has_begun(&node->upgrade);
    return CTL_OK;
}

/* The settings in `path`, to be changed. */
static int begin_settings(
    struct upgrade_node *node, const char *path, bool is_back, struct upgrade_settings *settings)
{
    struct err err;

    *settings = (struct upgrade_settings){.tree = &node->ctl->tree};
    if (settings_file_read(path, settings->tree, &node->edited, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    settings->root = node->edited.root;
    if (!node->witness) {
        settings->upgrade = &node->upgrade;
        dirs_moves(&node->upgrade, is_back, &settings->moves);
    }
    return CTL_OK;
}

static int check_size(bool fits)
{
    return fits ? CTL_OK : ctl_error("the new settings are too large");
}

static int make_settings(struct upgrade_node *node, const struct node *config, bool reuses)
{
    const char *system_id = node_text(tree_child(node->cluster, "system_identifier"));
    char command[3 * UPGRADE_PATH_SIZE];
    struct upgrade_settings settings;

    if (begin_settings(node, node->settings, false, &settings) != CTL_OK) {
        return CTL_FAILED;
    }
    reuse_command(node->settings, node->upgrade.old_data, command, sizeof command);
    if (!upgrade_settings_leave(&settings, config, reuses ? command : NULL)) {
        return check_size(false);
    }
    /* The new database has another identifier, and may take over only the stanza of this one. */
    if (system_id != NULL && tree_get(settings.root, NEW_BACKUP ".stanza") != NULL) {
        tree_put_path(
            settings.tree, settings.root, NEW_BACKUP ".upgraded_from",
            tree_string(settings.tree, system_id));
    }
    return check_size(!tree_full(settings.tree));
}

/* --- Before anything stops --- */

/* pg_upgrade takes over only the database. The copies of the other files name the new directories.
 */
static enum status carry_files(const struct upgrade *upgrade, bool tells, struct err *err)
{
    struct carry carry = {.from = upgrade->old_data, .to = upgrade->new_data};
    enum status status;

    dirs_moves(upgrade, false, &carry.moves);
    status = carry_data(&carry, err);
    if (status == STATUS_OK && upgrade->new_config[0] != '\0') {
        carry.from = upgrade->old_config;
        carry.to = upgrade->new_config;
        carry.shared_with = dirs_config_is_shared(upgrade) ? upgrade->new_data : NULL;
        status = carry_config(&carry, err);
    }
    return status != STATUS_OK ? status : accept_configuration(upgrade, tells, err);
}

static enum status work_copy(const struct upgrade *upgrade, struct err *err)
{
    return carry_files(upgrade, true, err);
}

static enum status work_check_replica(const struct upgrade *upgrade, struct err *err)
{
    return survey_check_replica(upgrade, err) == STATUS_OK
               ? carry_to_stash(upgrade->new_data, upgrade->new_config, err)
               : err->status;
}

static enum status work_try_settings(const struct upgrade_node *node, struct err *err)
{
    return settings_file_try(node->settings, &node->edited, err);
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
                "an upgrade cannot change the variable %s: move its value to the settings file, "
                "and unset it",
                names[i]);
        }
    }
    return CTL_OK;
}

static void tell_methods(const struct upgrade_node *node)
{
    const struct node *methods = method_list(&node->self.file.conf.postgresql);

    methods = methods != NULL ? methods : find_setting(node, "postgresql.create_replica_methods");
    for (const struct node *at = methods == NULL ? NULL : methods->first; at != NULL;
         at = at->next) {
        if (node_text(at) != NULL && !text_equal(node_text(at), "basebackup")) {
            (void)printf(
                "The replica method %s could write into the old directories, so pg_basebackup is "
                "used instead%s\n",
                node_text(at),
                upgrade_settings_clone_by_name(node->self.file.root) ? "" : " until --done");
        }
    }
}

/* A pgBackRest that does not know the new version takes none of its WAL, which fills the disk. */
static int check_backups(const struct upgrade_node *node)
{
    const struct repository repository = {
        .environment = node->self.file.conf.postgresql.environment};
    struct err err;

    return !node->upgrade.has_auto_backup ||
                   repository_check_program(&repository, node->upgrade.to, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

int upgrade_node_check(struct upgrade_node *node, bool is_primary)
{
    bool fits;

    if (make_settings(node, node->config, false) != CTL_OK) {
        return CTL_FAILED;
    }
    if (node->witness) {
        return as_owner_of_settings(node, work_try_settings);
    }
    if (dirs_lies_in(node->settings, node->upgrade.old_data)) {
        return ctl_error(
            "\"%s\" is inside the old data directory, and would be removed with it: move it out "
            "first",
            node->settings);
    }
    tell_methods(node);
    debian_tell_before(&node->upgrade, &node->ctl->tree);
    node->upgrade.has_auto_backup = tree_get(node->config, BACKUP_SECTION ".stanza") != NULL;
    if (check_variables() != CTL_OK || check_backups(node) != CTL_OK ||
        upgrade_node_do(node, dirs_check) != CTL_OK) {
        return CTL_FAILED;
    }
    /* This makes the copies as the upgrade will, and the new settings may name some of them. */
    fits = upgrade_node_do(node, work_copy) == CTL_OK &&
           as_owner_of_settings(node, work_try_settings) == CTL_OK &&
           (is_primary || upgrade_node_do(node, work_check_replica) == CTL_OK);
    if (fits && !is_primary && as_owner_of_settings(node, work_try_settings) != CTL_OK) {
        fits = false;
        (void)ctl_error(
            "the daemon of a replica starts with an empty data directory. On each node, move that "
            "file out of \"%s\", and correct the settings",
            node->upgrade.old_data);
    }
    return upgrade_node_do(node, dirs_remove_new) == CTL_OK && fits ? CTL_OK : CTL_FAILED;
}

/* --- On the node of the primary --- */

/* For a task that answers REFUSED if pg_upgrade has failed. */
static int run_with_logs(struct upgrade_node *node, upgrade_task *run)
{
    const enum status status = run_task((struct work){node, NULL, run}, node->upgrade.old_data);

    node->has_logs = status == STATUS_REFUSED;
    if (node->has_logs) {
        (void)fputs("The files that pg_upgrade wrote are in ", stderr);
        dirs_print_new(&node->upgrade, stderr);
        (void)fputs(". Remove these directories before you try again.\n", stderr);
    }
    return exit_status(status);
}

int upgrade_node_prepare(struct upgrade_node *node)
{
    (void)printf(
        "Checking with pg_upgrade whether PostgreSQL %u can upgrade \"%s\"\n", node->upgrade.to,
        node->upgrade.old_data);
    if (run_with_logs(node, upgrade_prepare) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf("The check passed\n");
    return CTL_OK;
}

static enum status work_undo(const struct upgrade *upgrade, struct err *err)
{
    if (upgrade_end_servers(upgrade, err) != STATUS_OK || upgrade_undo(upgrade, err) != STATUS_OK) {
        return err->status;
    }
    (void)printf("\"%s\" is in its original state\n", upgrade->old_data);
    return STATUS_OK;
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
static enum status work_undo_all(const struct upgrade *upgrade, struct err *err)
{
    const enum status status = work_undo(upgrade, err);

    return status == STATUS_OK && upgrade->is_ours && !is_in_use(upgrade)
               ? dirs_remove_new(upgrade, err)
               : status;
}

int upgrade_node_undo(const struct upgrade_node *node, bool removes)
{
    return upgrade_node_do(node, removes ? work_undo_all : work_undo);
}

/* REFUSED only if pg_upgrade has failed, and its logs are needed. The answer is whether the
 * replicas can keep their tables.
 */
static enum status work_run(const struct upgrade *upgrade, struct err *err)
{
    struct upgrade_facts facts;
    enum status reuse;
    struct err why;

    if (compare_note(upgrade, err) != STATUS_OK || upgrade_ask(upgrade, &facts, err) != STATUS_OK ||
        survey_smooth(upgrade, err) != STATUS_OK || upgrade_stop(upgrade, err) != STATUS_OK) {
        return STATUS_IO;
    }
    reuse = reuse_begin(upgrade, &why);
    if (upgrade_run(upgrade, &facts, err) != STATUS_OK) {
        return consumers_were_rejected(upgrade, err) ? STATUS_INVALID : STATUS_REFUSED;
    }
    if (reuse != STATUS_OK || reuse_keep(upgrade, &why) != STATUS_OK) {
        (void)printf("The replicas need a full copy: %s\n", why.text);
    } else {
        answer = 1;
    }
    /* Only now, because the replicas must not get the keys of this node. */
    return carry_files(upgrade, false, err) == STATUS_OK ? STATUS_OK : STATUS_IO;
}

int upgrade_node_run(struct upgrade_node *node, bool *can_reuse)
{
    int status;

    compare_init();
    node->upgrade.slots = tree_child(node->config, "slots");
    status = run_with_logs(node, work_run);
    *can_reuse = answer != 0;
    if (node->has_logs) {
        (void)fprintf(
            stderr,
            "If its logs report an unrecognized parameter, the installed PostgreSQL %u is older "
            "than the last update of %u: install its newest minor version.\n",
            node->upgrade.to, node->upgrade.from);
    }
    return status;
}

/* --- On each node --- */

/*
 * Also for the next start of the machine: after a power cut in the middle the daemon would meet
 * nodes of the other cluster. Where nobody can tell systemd, somebody has to do it.
 */
static int stop_daemon(const struct upgrade_node *node)
{
    const char *store = node->store;
    struct err err;
    struct await await = await_begin(NULL, AWAIT_FOR_EVER, POLL_MS);
    const enum status status = place_stop(PRODUCT_NAME, &err);

    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return ctl_fail(&err);
    }
    if (status == STATUS_NOT_FOUND && this_node_runs(store)) {
        (void)printf("%s. Stop the daemon on this node manually\n", err.text);
        (void)fflush(stdout);
    }
    while (this_node_runs(store)) {
        if (!await_more(&await)) {
            return CTL_FAILED;
        }
    }
    return CTL_OK;
}

int upgrade_node_start(const struct upgrade_node *node)
{
    struct err err;
    enum status status;

    if (this_node_runs(node->store)) {
        return CTL_OK;
    }
    status = place_start(&err);

    if (status == STATUS_NOT_FOUND) {
        (void)printf(
            "%s. Start the daemon on this node manually: %s %s\n", err.text, PRODUCT_NAME,
            node->settings);
        (void)fflush(stdout);
        return CTL_OK;
    }
    return status == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

static enum status work_swap(const struct upgrade_node *node, struct err *err)
{
    return swap(node->settings, &node->edited, node->store, err);
}

/* A clone is going to fill the new data directory of a replica. */
static enum status work_stash(const struct upgrade *upgrade, struct err *err)
{
    if (carry_files(upgrade, false, err) != STATUS_OK ||
        carry_to_stash(upgrade->new_data, upgrade->new_config, err) != STATUS_OK) {
        return err->status;
    }
    return upgrade->new_wal[0] == '\0' ? STATUS_OK
                                       : dirs_make(upgrade->new_wal, upgrade->old_wal, err);
}

static enum status work_note_new(const struct upgrade_node *node, struct err *err)
{
    return swap_put_wal(node->store, node->upgrade.new_wal, err) == STATUS_OK
               ? swap_put_history(node->store, NULL, err)
               : err->status;
}

static enum status work_history(const struct upgrade_node *node, struct err *err)
{
    return swap_add_former(node->store, node->number, err) == STATUS_OK
               ? swap_put_history(node->store, node->history, err)
               : err->status;
}

int upgrade_node_leave(struct upgrade_node *node, const struct node *config, bool reuses)
{
    if (make_settings(node, config, reuses) != CTL_OK ||
        upgrade_node_do(node, upgrade_stop) != CTL_OK || stop_daemon(node) != CTL_OK) {
        return CTL_FAILED;
    }
    if (config == NULL && upgrade_node_do(node, work_stash) != CTL_OK) {
        (void)upgrade_node_do(node, dirs_remove_new); /* It says whether it could. */
        return CTL_FAILED;
    }
    if (as_owner_of_store(node, work_note_new) != CTL_OK ||
        as_owner_of_settings(node, work_swap) != CTL_OK) {
        return CTL_FAILED;
    }
    return as_owner_of_store(node, work_history);
}

int upgrade_node_reuse(struct ctl *ctl, const char *old_data)
{
    static struct upgrade_node before;
    static struct this_node now;
    struct upgrade *upgrade = &before.upgrade;
    struct server_login login = {.user = &now.postgresql.superuser, .wants_primary = true};
    const struct node *leader;
    struct err err;

    if (upgrade_node_read(ctl, &before, &err) != STATUS_OK ||
        this_node_load(ctl->settings.path, &now, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (upgrade_node_ask(&before, NULL) != CTL_OK) {
        return CTL_FAILED;
    }
    leader = member_find_leader(before.cluster);
    if (leader == NULL) {
        return ctl_no_leader(before.cluster, "to follow");
    }
    this_node_apply(&now, before.config);
    login.host = member_field(leader, "host");
    login.port = member_field(leader, "port");
    login.database = now.postgresql.database;
    upgrade_find_old(&before.self.postgresql, upgrade);
    text_copy_cut(upgrade->old_data, sizeof upgrade->old_data, old_data);
    text_copy_cut(upgrade->new_data, sizeof upgrade->new_data, now.postgresql.data_dir);
    swap_read_wal(now.file.conf.raft.data_dir, upgrade->new_wal, sizeof upgrade->new_wal);
    return reuse_take(&login, upgrade, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

/* --- Back, or on for ever --- */

static enum status work_swap_back(const struct upgrade_node *node, struct err *err)
{
    return swap_back(node->settings, node->store, err);
}

int upgrade_node_unleave(struct upgrade_node *node, bool is_replica)
{
    if (upgrade_node_is_in_use(node)) {
        return ctl_error(
            "a daemon has already used the new data directory \"%s\", so this node cannot repeat "
            "the interrupted step of the upgrade. Running the command again will not help; use "
            "--back",
            node->upgrade.new_data);
    }
    if (swap_is_done(node->settings) && as_owner_of_settings(node, work_swap_back) != CTL_OK) {
        return CTL_FAILED;
    }
    return is_replica ? upgrade_node_do(node, dirs_remove_new) : CTL_OK;
}

/* The new version has changed the files that both have. They are of no use to the old one. */
static bool is_spoilt(const struct upgrade *upgrade)
{
    return !upgrade_is_whole(upgrade) && is_in_use(upgrade);
}

/* Data that the new version has used stay where they are, until somebody removes them. */
static enum status work_old_data(const struct upgrade *upgrade, struct err *err)
{
    if (!is_in_use(upgrade)) {
        return work_undo_all(upgrade, err);
    }
    (void)printf("The data of the new version stay in ");
    dirs_print_new(upgrade, stdout);
    (void)printf("\n");
    if (!is_spoilt(upgrade)) {
        return STATUS_OK;
    }
    return carry_to_stash(upgrade->old_data, upgrade->old_config, err) == STATUS_OK
               ? dirs_empty_old(upgrade, err)
               : err->status;
}

/* If the old data are gone, an earlier try has done it. */
static enum status work_note_old(const struct upgrade_node *node, struct err *err)
{
    return node->upgrade.from == 0 ? STATUS_OK
                                   : swap_put_wal(node->store, node->upgrade.old_wal, err);
}

static int leave_new_version(struct upgrade_node *node)
{
    return upgrade_node_do(node, upgrade_stop) == CTL_OK && stop_daemon(node) == CTL_OK &&
                   as_owner_of_store(node, work_note_old) == CTL_OK
               ? upgrade_node_do(node, work_old_data)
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
    struct settings_file file;
    struct err err;

    return !node->witness &&
           settings_file_read(node->settings, &node->ctl->tree, &file, &err) == STATUS_OK &&
           tree_get(file.root, "postgresql." UPGRADE_SETTINGS_METHOD) == NULL;
}

bool upgrade_node_is_whole(const struct upgrade_node *node)
{
    return !node->witness && !is_spoilt(&node->upgrade);
}

static enum status work_empty(const struct upgrade_node *node, struct err *err)
{
    return swap_empty(node->store, err);
}

static enum status work_forget_members(const struct upgrade *upgrade, struct err *err)
{
    return this_node_forget_members(upgrade->old_data, err);
}

static enum status work_forget_settings(const struct upgrade_node *node, struct err *err)
{
    return swap_forget(node->settings, &node->edited, node->store, err);
}

int upgrade_node_return(struct upgrade_node *node, const struct node *config)
{
    struct upgrade_settings settings;

    node->upgrade.slots = tree_child(node->config, "slots");
    if (begin_settings(node, DIRS_PATH("%s" SWAP_END, node->settings), true, &settings) != CTL_OK ||
        check_size(upgrade_settings_return(&settings, config)) != CTL_OK ||
        leave_new_version(node) != CTL_OK ||
        upgrade_node_do(node, upgrade_slots_block_old) != CTL_OK ||
        as_owner_of_store(node, work_history) != CTL_OK ||
        upgrade_node_do(node, work_forget_members) != CTL_OK ||
        as_owner_of_settings(node, work_empty) != CTL_OK) {
        return CTL_FAILED;
    }
    return as_owner_of_settings(node, work_forget_settings);
}

int upgrade_node_return_again(struct upgrade_node *node)
{
    return stop_daemon(node) == CTL_OK && as_owner_of_store(node, work_history) == CTL_OK &&
                   upgrade_node_do(node, work_forget_members) == CTL_OK
               ? as_owner_of_settings(node, work_empty)
               : CTL_FAILED;
}

int upgrade_node_forget(struct upgrade_node *node, bool force)
{
    struct upgrade_settings settings;

    if (dirs_lies_in(node->settings, node->upgrade.old_config)) {
        node->upgrade.old_config[0] = '\0'; /* It stays, and so do the paths that lead there. */
    }
    if (!node->witness) {
        if (!is_in_use(&node->upgrade)) {
            return ctl_error("the new version is not running on this node yet");
        }
        (void)printf("This removes \"%s\"", node->upgrade.old_data);
        if (node->upgrade.old_config[0] != '\0' && !dirs_config_is_shared(&node->upgrade)) {
            (void)printf(" and \"%s\"", node->upgrade.old_config);
        }
        (void)printf(", with the old WAL and the old tablespace files. You cannot go back to the "
                     "old version afterwards\n");
        if (!force && !prompt_confirm("Keep the new version?")) {
            return CTL_FAILED;
        }
    }
    if (begin_settings(node, node->settings, false, &settings) != CTL_OK ||
        check_size(upgrade_settings_stay(&settings, node->self.file.root)) != CTL_OK ||
        as_owner_of_settings(node, work_try_settings) != CTL_OK ||
        upgrade_node_do(node, dirs_remove_old) != CTL_OK ||
        as_owner_of_settings(node, work_forget_settings) != CTL_OK) {
        return CTL_FAILED;
    }
    if (!node->witness) {
        debian_tell_after(&node->upgrade, &node->ctl->tree);
    }
    (void)printf(
        "The settings of this node have changed. Now run: sudo systemctl reload " PRODUCT_NAME
        "\n");
    return CTL_OK;
}
