/*
 * `pgbouncer enable` and `disable`. The command makes the settings and the unit. All that changes
 * later is the daemon's work: the way to the primary, the role, its password, and pg_hba.
 */
#include <stdio.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/await.h"
#include "cli/kit/operation_sys.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/settings_file_sys.h"
#include "cli/member.h"
#include "cli/pgbouncer/auth_login_sys.h"
#include "cli/pgbouncer/pooling.h"
#include "cli/pgbouncer/watch_sys.h"
#include "pgctl/pgbouncer/port_file_sys.h"

#define HOLD_SECONDS "10"
#define WAYS         "Then run this command again, or undo it with `pgbouncer disable`"

/* --- The settings of this node --- */

static bool is(const char *value, const char *text)
{
    return value != NULL && text_equal(value, text);
}

static void add_keys(const struct pooling *job, const struct settings_file *file)
{
    const struct conf_pgbouncer *conf = &job->node.file.conf.pgbouncer;
    struct tree *tree = file->tree;

    if (conf->directory != NULL) {
        return;
    }
    if (conf->hosts == NULL) {
        tree_put_path(tree, file->root, "pgbouncer.hosts", tree_string(tree, LAYOUT_SOCKETS));
        tree_put_path(
            tree, file->root, "pgbouncer.databases_file", tree_string(tree, job->files.databases));
    }
    tree_put_path(tree, file->root, "pgbouncer.directory", tree_string(tree, job->files.directory));
    if (tree_get(file->root, "pgbouncer.hold_after_crash") == NULL) {
        tree_put_path(
            tree, file->root, "pgbouncer.hold_after_crash",
            tree_scalar(tree, NODE_INT, HOLD_SECONDS));
    }
}

/* What `setup --pgbouncer` or the user has set stays. */
static void remove_keys(const struct pooling *job, const struct settings_file *file)
{
    struct node *section = tree_child_mutable(file->root, "pgbouncer");

    if (section == NULL || !is(member_field(section, "directory"), job->files.directory)) {
        return;
    }
    (void)tree_remove(section, "directory");
    if (is(member_field(section, "hold_after_crash"), HOLD_SECONDS)) {
        (void)tree_remove(section, "hold_after_crash");
    }
    if (is(member_field(section, "databases_file"), job->files.databases)) {
        (void)tree_remove(section, "databases_file");
        (void)tree_remove(section, "hosts");
    }
    if (section->count == 0) {
        (void)tree_remove(file->root, "pgbouncer");
    }
}

static enum status plan_settings(
    const struct pooling *job, struct settings_file *file, struct err *err)
{
    const enum status status = settings_file_read(job->node.path, &job->ctl->tree, file, err);

    if (status == STATUS_OK && job->enables) {
        add_keys(job, file);
    } else if (status == STATUS_OK) {
        remove_keys(job, file);
    }
    return status;
}

/* The key of the section pgbouncer that is meant for another PgBouncer; NULL: none. */
static const char *find_foreign_key(const struct pooling *job)
{
    const struct conf_pgbouncer *conf = &job->node.file.conf.pgbouncer;

    if (conf->directory != NULL &&
        (!is(conf->directory, job->files.directory) || conf->hosts == NULL)) {
        return "directory";
    }
    if (conf->hosts != NULL && (conf->hosts->count != 1 || conf->databases_file == NULL ||
                                node_text(conf->hosts->first)[0] != '/')) {
        return "hosts";
    }
    if (!is(conf->username, "pgbouncer")) {
        return "username";
    }
    if (conf->databases == NULL) {
        return NULL;
    }
    /* With another name for a database or a role, pg_hba would judge the wrong login. */
    for (const struct node *at = conf->databases->first; at != NULL; at = at->next) {
        const char *options = node_text(at) == NULL ? "" : node_text(at);

        if (strstr(options, "dbname") != NULL || strstr(options, "user") != NULL) {
            return "databases";
        }
    }
    if (tree_child(conf->databases, "*") == NULL &&
        tree_child(conf->databases, POOLER_DATABASE) == NULL) {
        return "databases";
    }
    return NULL;
}

static int look_at_settings(void *argument)
{
    const struct pooling *job = argument;
    const char *key = find_foreign_key(job);
    struct settings_file file;
    struct err err;

    if (job->enables && job->node.file.conf.witness) {
        return ctl_error(
            "a witness does not run PgBouncer; run this command on the nodes that run PostgreSQL");
    }
    if (job->enables && key != NULL) {
        return ctl_error(
            "%s: pgbouncer.%s is only for a PgBouncer that you manage yourself; remove that key",
            job->node.path, key);
    }
    if (plan_settings(job, &file, &err) != STATUS_OK ||
        settings_file_try(job->node.path, &file, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}

static int write_settings(void *argument)
{
    struct pooling *job = argument;
    const char *path = job->node.path;
    struct settings_file file;
    struct this_node changed;
    struct place_user user;
    struct err err;

    if (job->enables && (place_find_user(&user, &err) != STATUS_OK ||
                         place_make_dirs(job->files.directory, &user, &err) != STATUS_OK)) {
        return ctl_fail(&err);
    }
    if (is(job->node.file.conf.pgbouncer.directory, job->files.directory) == job->enables) {
        return CTL_OK;
    }
    /* Rules of an earlier time would pass for a sign that the daemon has these settings. */
    if ((job->enables && file_remove(job->files.hba, &err) != STATUS_OK) ||
        plan_settings(job, &file, &err) != STATUS_OK ||
        settings_file_write(path, &file, &err) != STATUS_OK ||
        this_node_load(path, &changed, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    conf_unload(&job->node.file);
    job->node = changed;
    this_node_apply(&job->node, job->config);
    job->has_new_settings = true;
    job->has_changed = true;
    return CTL_OK;
}

/* Only a daemon that has the new settings writes the rules, and `disable` removes them later. */
static int restart_daemon(void *argument)
{
    struct pooling *job = argument;
    const char *const arguments[] = {
        "/proc/self/exe", "-c", job->node.path, "restart-daemon", NULL};
    const bool is_done = job->enables
                             ? file_exists(job->files.hba) && file_exists(job->files.members)
                             : !file_exists(job->files.directory) && !job->has_new_settings;
    char output[1024];
    struct err err;

    if (!is_done && this_node_runs(job->node.file.conf.raft.data_dir) &&
        run_program(arguments, output, sizeof output) != 0) {
        return ctl_error("the daemon did not accept its new settings: %s", output);
    }
    return job->is_local || pooling_read_config(job, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

/* --- The cluster, for `disable` --- */

/* A node that is removed, or whose daemon is down, must get rid of its PgBouncer all the same. */
static int look_for_cluster(void *argument)
{
    struct pooling *job = argument;
    const struct conf *conf = &job->node.file.conf;
    struct err err;

    if (job->is_local) {
        return CTL_OK;
    }
    if (!this_node_runs(conf->raft.data_dir)) {
        (void)printf(
            "No daemon is running here, so the cluster's configuration was not changed. If %s is "
            "still a member, run this command again when its daemon is running.\n",
            conf->name);
        job->is_local = true;
    } else if (
        ctl_cluster(job->ctl, NULL, &job->cluster, &err) == STATUS_OK &&
        member_first(job->cluster, "members") != NULL &&
        member_find(job->cluster, conf->name) == NULL) {
        (void)printf(
            "%s is not a member of the cluster, so the cluster's configuration was not changed.\n",
            conf->name);
        job->is_local = true;
    }
    return job->is_local ? CTL_OK : pooling_look_at_cluster(job);
}

static int leave_config(void *argument)
{
    struct pooling *job = argument;

    return job->is_local ? CTL_OK : pooling_change_config(job);
}

/* --- The logins --- */

static enum status try_member(const struct pooling *job, const struct node *member, struct err *err)
{
    return pooler_try_member(
        &job->node.file.conf.pgbouncer, &job->node.postgresql.replication, member, err);
}

static int await_rules(void *argument)
{
    const struct pooling *job = argument;
    struct await await = await_begin(NULL, POOLING_WAIT_MS, POOLING_POLL_MS);
    struct err err;

    while (!file_exists(job->files.hba) || !file_exists(job->files.members) ||
           !file_exists(job->node.file.conf.pgbouncer.databases_file)) {
        await_tell(&await, "Waiting until the daemon has the primary's pg_hba.");
        if (await_more(&await)) {
            continue;
        }
        if (try_member(job, member_find_leader(job->cluster), &err) == STATUS_OK) {
            return ctl_error("the daemon has not written PgBouncer's files; see `list`. " WAYS);
        }
        (void)printf("pg_hba on each node must allow these logins:\n");
        pooling_print_lines(job, POOLER_DATABASE " " POOLER_ROLE);
        return ctl_error(
            "the primary does not allow " POOLER_ROLE " to log in: %s. " WAYS, err.text);
    }
    return CTL_OK;
}

/* A replica may be down or far behind, so its refusal is only told. */
static void try_replicas(const struct pooling *job)
{
    struct err err;

    for (const struct node *at = member_first(job->cluster, "members"); at != NULL; at = at->next) {
        if (!member_is_witness(at) && try_member(job, at, &err) != STATUS_OK) {
            (void)printf(
                "Warning: this PgBouncer could not log in if %s were the primary now: %s\n",
                member_field(at, "name"), err.text);
        }
    }
}

static int log_in(void *argument)
{
    const struct pooling *job = argument;
    const struct conf *conf = &job->node.file.conf;
    struct await await = await_begin(NULL, POOLING_WAIT_MS, POOLING_POLL_MS);
    char why[PORT_FILE_WHY_SIZE];
    struct err err;

    while (pooler_try_through(&conf->pgbouncer, &err) != STATUS_OK) {
        await_tell(&await, "Waiting for a login through PgBouncer: %s", err.text);
        if (!await_more(&await)) {
            return ctl_error(
                "a login through PgBouncer failed: %s. See `journalctl -u pgbouncer`. " WAYS,
                err.text);
        }
    }
    while (port_file_is_closed(why)) {
        await_tell(&await, "Waiting until the watcher opens the port.");
        if (!await_more(&await)) {
            return ctl_error(
                "PgBouncer's port is still closed, because %s. See `journalctl "
                "-u " POOLER_WATCH_UNIT "`",
                why);
        }
    }
    try_replicas(job);
    (void)printf("PostgreSQL sees PgBouncer's clients as connecting from the nodes. If pg_hba does "
                 "not allow that yet, add:\n");
    pooling_print_lines(job, "DATABASE ROLE");
    (void)printf(
        "PgBouncer is running on %s, and a login through it reached the primary. Open port %d to "
        "clients.\n",
        conf->name, (int)conf->pgbouncer.port);
    return CTL_OK;
}

/* --- The command --- */

static const struct operation_step enabling[] = {
    {"look",     look_at_settings,        NULL, OPERATION_CHECK, 0},
    {"machine",  pooling_look_at_machine, NULL, OPERATION_CHECK, 0},
    {"cluster",  pooling_look_at_cluster, NULL, OPERATION_CHECK, 0},
    {"server",   pooling_look_at_server,  NULL, OPERATION_CHECK, 0},
    {"config",   pooling_change_config,   NULL, OPERATION_ASK,   0},
    {"settings", write_settings,          NULL, OPERATION_ASK,   0},
    {"daemon",   restart_daemon,          NULL, OPERATION_ASK,   0},
    {"rules",    await_rules,             NULL, OPERATION_ASK,   0},
    {"port",     pooling_make_port_file,  NULL, OPERATION_ASK,   0},
    {"ini",      pooling_write_ini,       NULL, OPERATION_ASK,   0},
    {"start",    pooling_start,           NULL, OPERATION_ASK,   0},
    {"watcher",  pooling_start_watcher,   NULL, OPERATION_ASK,   0},
    {"login",    log_in,                  NULL, OPERATION_ASK,   0},
    {NULL,       NULL,                    NULL, OPERATION_ASK,   0},
};

static const struct operation_step disabling[] = {
    {"look",     look_at_settings,         NULL, OPERATION_CHECK, 0},
    {"machine",  pooling_look_at_machine,  NULL, OPERATION_CHECK, 0},
    {"cluster",  look_for_cluster,         NULL, OPERATION_CHECK, 0},
    {"stop",     pooling_stop,             NULL, OPERATION_ASK,   0},
    {"watcher",  pooling_stop_watcher,     NULL, OPERATION_ASK,   0},
    {"settings", write_settings,           NULL, OPERATION_ASK,   0},
    {"daemon",   restart_daemon,           NULL, OPERATION_ASK,   0},
    {"files",    pooling_remove_files,     NULL, OPERATION_ASK,   0},
    {"port",     pooling_remove_port_file, NULL, OPERATION_ASK,   0},
    {"config",   leave_config,             NULL, OPERATION_ASK,   0},
    {"role",     pooling_finish_config,    NULL, OPERATION_ASK,   0},
    {NULL,       NULL,                     NULL, OPERATION_ASK,   0},
};

static const struct operation_step *steps(const void *argument)
{
    const struct pooling *job = argument;

    return job->enables ? enabling : disabling;
}

static const struct operation_kind kind = {.name = "pgbouncer", .steps = steps};

static int run(struct pooling *job, bool only_checks)
{
    struct operation operation;
    struct err err;
    int status;

    if (this_node_load(job->ctl->settings.path, &job->node, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    pooling_find_places(job);
    operation_init(&operation, &kind, job->ctl, NULL, job);
    status = only_checks ? operation_check(&operation) : operation_begin(&operation);
    conf_unload(&job->node.file);
    if (status != CTL_OK) {
        return status;
    }
    if (only_checks) {
        (void)printf("The checks passed.\n");
    }
    if (!job->has_changed) {
        (void)printf("Nothing was changed.\n");
    } else if (!job->enables) {
        (void)printf("PgBouncer on this node is back to its state before `pgbouncer enable`.\n");
    }
    return CTL_OK;
}

int pooling_take_back(struct ctl *ctl, const struct node *settings)
{
    static int (*const steps_here[])(void *) = {
        pooling_stop, pooling_stop_watcher, pooling_remove_port_file, pooling_remove_files};
    struct pooling job = {.ctl = ctl};
    int status = CTL_OK;

    job.node.file.conf.pgbouncer.directory = node_text(tree_get(settings, "pgbouncer.directory"));
    pooling_find_places(&job);
    for (size_t i = 0; i < ARRAY_SIZE(steps_here) && status == CTL_OK; i++) {
        status = steps_here[i](&job);
    }
    return status;
}

int cmd_pgbouncer(struct ctl *ctl, int argc, char **argv)
{
    struct pooling job = {.ctl = ctl};
    bool only_checks = false;
    const struct options_spec specs[] = {
        OPTION_FLAG("check", 0, &only_checks, "only check whether it can be done"),
        OPTION_FLAG(
            "force", 0, &job.force,
            "enable: continue even if pgbouncer.ini is in use or max_connections is too low"),
        OPTION_FLAG("local", 0, &job.is_local, NULL), /* For the removal of the package. */
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    const char *word = call.ok && call.count == 1 ? call.words[0] : "";

    job.enables = text_equal(word, "enable");
    if (text_equal(word, "watch")) { /* Only its unit runs this. */
        return watch_run(ctl->settings.path);
    }
    if ((job.enables && !job.is_local) || text_equal(word, "disable")) {
        return run(&job, only_checks);
    }
    return ctl_call_refuse_subcommand(
        &call, "pgbouncer enable | disable [OPTION]...", "enable, disable");
}
