/*
 * backup enable, list and now. Each runs on a node, because only there pgBackRest has its file and
 * its repository.
 *
 * Each run of `enable` checks its own machine, and leaves a mark in the repository. The run that
 * finds the marks of all members sets auto_backup. So nothing changes until all nodes have shown
 * that they can write to the same place.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/name.h"
#include "cli/act/restart.h"
#include "cli/cmd.h"
#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/repository/repository_sys.h"
#include "cli/kit/repository/welcome.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"
#include "conf/backup.h"

#define LOOK_MS    200
#define PENDING_MS 60000

/* The last line of a parameter wins. The server shows no archive_command while its mode is off. */
#define IN_FILES(name)                                                 \
    "(SELECT setting FROM pg_file_settings WHERE lower(name) = '" name \
    "' ORDER BY seqno DESC LIMIT 1)"
#define MODE_IN_FILES    IN_FILES("archive_mode")
#define COMMAND_IN_FILES IN_FILES("archive_command")
#define LIBRARY_IN_FILES IN_FILES("archive_library")

enum column {
    COLUMN_SYSTEM_ID,
    COLUMN_MAJOR,
    COLUMN_IN_RECOVERY,
    COLUMN_ARCHIVES,
    COLUMN_STAYS_OFF,
    COLUMN_COMMAND,
    COLUMN_LIBRARY,
};

static const char question[] =
    "SET search_path = pg_catalog, pg_temp;"
    " SELECT system_identifier, current_setting('server_version_num')::int / 10000,"
    " pg_is_in_recovery(), current_setting('archive_mode') <> 'off',"
    " coalesce(lower(" MODE_IN_FILES ") IN ('off', 'false', 'no', '0'), false),"
    " " COMMAND_IN_FILES ", nullif(" LIBRARY_IN_FILES ", '') FROM pg_control_system()";

struct site {
    struct ctl *ctl;
    struct this_node node;
    struct repository repository; /* Of the configuration, until `enable` has chosen another. */
    struct postmaster postmaster;
    const char *host; /* At which this node's PostgreSQL has let us in. */
    struct backup_login login;
    struct query *answer;
};

static enum status read_site(struct site *site, struct err *err)
{
    struct ctl *ctl = site->ctl;
    struct node *config = NULL;

    if (this_node_load(ctl->settings.path, &site->node, err) != STATUS_OK ||
        ctl_get(ctl, "/config", &config, NULL, err) != STATUS_OK) {
        return err->status;
    }
    this_node_apply(&site->node, config);
    site->repository =
        (struct repository){site->node.dynamic.backup, site->node.postgresql.environment};
    return STATUS_OK;
}

/* --- The PostgreSQL of this node --- */

static enum status ask_at(struct site *site, const char *host, struct err *err)
{
    const struct server_login login = {
        .host = host,
        .port = site->postmaster.port,
        .user = &site->node.postgresql.superuser,
        .database = site->login.database,
        .major = server_read_version(site->node.postgresql.data_dir)};

    site->host = host;
    query_close(site->answer);
    return server_query(&login, question, &site->answer, err);
}

/* Logs in as the daemon does: by the socket, or else by TCP. */
static enum status ask_server(struct site *site, struct err *err)
{
    const struct conf_postgresql *postgresql = &site->node.postgresql;
    const char *socket_dir = site->postmaster.socket_dir;

    site->login = (struct backup_login){
        postgresql->listen.port, postgresql->superuser.username, postgresql->database};
    if (run_become(postgresql->data_dir, err) != STATUS_OK ||
        server_read_pid(postgresql->data_dir, &site->postmaster, err) != STATUS_OK) {
        err_add_context(err, "PostgreSQL must run on this node");
        return err->status;
    }
    return socket_dir[0] == '/' && ask_at(site, socket_dir, err) == STATUS_OK
               ? STATUS_OK
               : ask_at(site, postgresql->connect_address.host, err);
}

static const char *told(const struct site *site, enum column column)
{
    return query_value(site->answer, 0, column);
}

static bool is_told(const struct site *site, enum column column)
{
    return text_equal(told(site, column), "t");
}

/* --- enable --- */

static bool has_word(const char *command, const char *before, const char *word)
{
    for (const char *at = strstr(command, before); at != NULL; at = strstr(at + 1, before)) {
        const char *rest = at + strlen(before);

        if (text_starts_with(rest, word) && strchr(" ", rest[strlen(word)]) != NULL) {
            return true;
        }
    }
    return false;
}

static bool is_daemons(const struct site *site, const char *command)
{
    char own[BACKUP_COMMAND_SIZE];

    if (site->node.dynamic.backup.stanza == NULL) {
        return false;
    }
    backup_print_wal_command(
        &site->node.dynamic.backup, site->node.postgresql.data_dir, BACKUP_PUSH, own);
    return text_equal(command, own);
}

/* What the user has set wins over what auto_backup brings, so it has to lead to the same stanza. */
static enum status check_archive(const struct site *site, struct err *err)
{
    const struct conf_backup *backup = &site->repository.backup;
    const char *command = told(site, COLUMN_COMMAND);

    if (is_told(site, COLUMN_STAYS_OFF) || told(site, COLUMN_LIBRARY) != NULL) {
        return ERR(
            err, REFUSED,
            "PostgreSQL has %s here, so pgBackRest would get no WAL; remove that parameter, and "
            "reload",
            is_told(site, COLUMN_STAYS_OFF) ? "archive_mode = off" : "an archive_library");
    }
    if (command == NULL || is_daemons(site, command)) {
        return STATUS_OK;
    }
    if (strstr(command, BACKUP_PROGRAM) == NULL || backup->directory != NULL ||
        !(has_word(command, "--stanza=", backup->stanza) ||
          has_word(command, "--stanza ", backup->stanza))) {
        return ERR(
            err, REFUSED,
            "PostgreSQL has an archive_command of yours here, which is never overwritten; remove "
            "it, and reload. If it runs pgBackRest, you can keep it: give its stanza with "
            "--stanza, and no directory");
    }
    (void)printf("Your archive_command stays. If a timer of yours makes backups, stop it.\n");
    return STATUS_OK;
}

static bool is_same_place(const struct conf_backup *a, const struct conf_backup *b)
{
    return a->stanza != NULL && text_equal(a->stanza, b->stanza) &&
           (a->directory == NULL || b->directory == NULL ? a->directory == b->directory
                                                         : text_equal(a->directory, b->directory));
}

/* `is_new` becomes true if the repository does not have the stanza yet. */
static enum status check_stanza(const struct site *site, bool *is_new, struct err *err)
{
    const struct conf_backup *backup = &site->repository.backup;
    const uint64_t system_id = (uint64_t)strtoll(told(site, COLUMN_SYSTEM_ID), NULL, 10);
    struct backups found;
    enum backups_owner owner;

    if (repository_read(&site->repository, &found, err) != STATUS_OK) {
        return err->status;
    }
    owner = backups_owner(&found, backup, system_id);
    backups_free(&found);
    *is_new = owner == BACKUPS_NOBODYS;
    /* A standby cluster has the identifier of its source. */
    if (owner == BACKUPS_FOREIGN || (!*is_new && site->node.dynamic.standby_cluster.active &&
                                     !is_same_place(&site->node.dynamic.backup, backup))) {
        return ERR(
            err, REFUSED,
            "the stanza %s in this repository is that of another cluster; give another name with "
            "--stanza",
            backup->stanza);
    }
    return STATUS_OK;
}

/* Adds the members with a PostgreSQL whose marks this node does not find. */
static enum status find_unmarked(const struct site *site, struct text *out, struct err *err)
{
    struct node *cluster = NULL;
    const struct node *members;
    char *marks = NULL;

    if (ctl_get(site->ctl, "/cluster", &cluster, NULL, err) != STATUS_OK ||
        repository_read_marks(&site->repository, &marks, err) != STATUS_OK) {
        return err->status;
    }
    members = tree_child(cluster, "members");
    for (const struct node *at = members == NULL ? NULL : members->first; at != NULL;
         at = at->next) {
        const char *name = member_field(at, "name");

        if (!member_is_witness(at) && !welcome_has_mark(marks, name)) {
            text_addf(out, "%s%s", out->length == 0 ? "" : ", ", name);
        }
    }
    free(marks);
    return STATUS_OK;
}

static int set_keys(const struct site *site, bool is_new)
{
    struct ctl *ctl = site->ctl;
    struct node *body = tree_map(&ctl->tree);
    const struct conf_backup *backup = &site->repository.backup;
    /* The file of pgBackRest may keep more of the backups that are there already. */
    const bool sets_keep = backup->keep == CONF_UNSET && is_new && backup->directory != NULL;
    struct err err;

    tree_put(&ctl->tree, body, BACKUP_SECTION, welcome_section(&ctl->tree, backup, sets_keep));
    if (cluster_patch(ctl, body, NULL, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    (void)printf("Success: backups are on, in the stanza %s.\n", backup->stanza);
    if (backup->keep == CONF_UNSET && !sets_keep) {
        (void)printf("They expire as pgbackrest.conf says, unless you set auto_backup.keep.\n");
    }
    return CTL_OK;
}

/* `restart --pending` would leave out a member that has not found out yet. */
static void await_pending(struct ctl *ctl)
{
    struct await await = await_begin(ctl, PENDING_MS, LOOK_MS);
    bool waits = true;

    while (waits && await_more(&await)) {
        struct node *cluster = NULL;
        struct err err;
        const struct node *members = ctl_get(ctl, "/cluster", &cluster, NULL, &err) == STATUS_OK
                                         ? tree_child(cluster, "members")
                                         : NULL;

        waits = false; /* `restart` says why no node answers. */
        for (const struct node *at = members == NULL ? NULL : members->first; at != NULL;
             at = at->next) {
            waits = waits || !(member_is_witness(at) || member_flag(at, "pending_restart"));
        }
    }
}

static int restart(const struct site *site, bool is_asked, bool has_changed)
{
    struct restart pending = {.pending = true, .force = true};

    if (!is_asked) {
        if (!is_told(site, COLUMN_ARCHIVES)) {
            (void)printf("The archive and the first backup begin when PostgreSQL has restarted. "
                         "For that, run:\n\n    sudo " CTL_NAME " restart --pending\n");
        }
        return CTL_OK;
    }
    if (has_changed && !is_told(site, COLUMN_ARCHIVES)) {
        await_pending(site->ctl);
    }
    return restart_run(site->ctl, (struct select_arguments){NULL, 0}, &pending);
}

static int enable(struct site *site, const char *directory, const char *stanza, bool restarts)
{
    struct conf_backup *backup = &site->repository.backup;
    const char *name = site->node.file.conf.name;
    char unmarked[16 * (CONF_NAME_MAX + 2)];
    struct text text;
    bool is_new = false;
    struct err err;

    backup->directory = directory != NULL ? directory : backup->directory;
    backup->stanza = stanza != NULL           ? stanza
                     : backup->stanza != NULL ? backup->stanza
                                              : site->ctl->settings.scope;
    text_init(&text, unmarked, sizeof unmarked);
    /* Only root can add to the unit, and ask_server() gives root up for good. */
    if (welcome_check_names(backup, &err) != STATUS_OK ||
        cluster_check_versions(
            site->ctl, "0.4.0", false, "would archive nothing as the primary", &err) != STATUS_OK ||
        welcome_keep_volume(site->ctl, backup, &err) != STATUS_OK ||
        ask_server(site, &err) != STATUS_OK || check_archive(site, &err) != STATUS_OK ||
        repository_check_program(
            &site->repository, (uint32_t)strtoul(told(site, COLUMN_MAJOR), NULL, 10), &err) !=
            STATUS_OK ||
        repository_check_directory(&site->repository, &err) != STATUS_OK ||
        check_stanza(site, &is_new, &err) != STATUS_OK ||
        repository_mark(&site->repository, name, &err) != STATUS_OK ||
        find_unmarked(site, &text, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (is_same_place(&site->node.dynamic.backup, backup)) {
        (void)printf("Backups are on already, and %s can write to their repository.\n", name);
        return restart(site, restarts, false);
    }
    if (text.length > 0) {
        (void)printf(
            "%s can write to the repository. Nothing has changed yet: run the same command on %s.\n"
            "If you have done that already, the nodes do not have the same repository.\n",
            name, unmarked);
        return CTL_OK;
    }
    return set_keys(site, is_new) == CTL_OK ? restart(site, restarts, true) : CTL_FAILED;
}

/* --- list and now --- */

static int list(const struct site *site)
{
    char line[BACKUP_COMMAND_SIZE];
    struct text text;
    struct err err;

    if (repository_check_program(&site->repository, 0, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    text_init(&text, line, sizeof line);
    backup_add_command(&text, &site->repository.backup, NULL);
    text_add(&text, " info");
    return repository_run_shown(&site->repository, line, NULL) ? CTL_OK : CTL_FAILED;
}

/* Nothing expires by this one, because people make it when they are about to take a risk. */
static int back_up(struct site *site, bool is_full)
{
    const struct conf_backup *backup = &site->repository.backup;
    char line[2 * BACKUP_COMMAND_SIZE];
    struct text text;
    struct err err;

    if (ask_server(site, &err) != STATUS_OK ||
        repository_check_program(&site->repository, 0, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (is_told(site, COLUMN_IN_RECOVERY)) {
        struct node *cluster = NULL;

        if (ctl_cluster(site->ctl, NULL, &cluster, &err) != STATUS_OK) {
            return ctl_fail(&err);
        }
        if (!member_has_role(member_find_leader(cluster), "primary")) {
            return ctl_error("only a primary makes backups, and this cluster has none now");
        }
        return ctl_error(
            "%s is not the primary; run this on the node of \"%s\"", site->node.file.conf.name,
            member_field(member_find_leader(cluster), "name"));
    }
    text_init(&text, line, sizeof line);
    text_add(&text, "PGHOST=");
    backup_add_quoted(&text, site->host);
    text_add(&text, " nice ");
    backup_add_command(&text, backup, site->node.postgresql.data_dir);
    backup_add_login(&text, &site->login);
    text_add(&text, BACKUP_QUIET " --no-expire-auto");
    backup_add_backup(&text, backup, is_full);
    if (!repository_run_shown(&site->repository, line, site->node.postgresql.superuser.password)) {
        return ctl_error("pgBackRest has made no backup");
    }
    (void)printf("Success: the backup is in the stanza %s\n", backup->stanza);
    return CTL_OK;
}

int cmd_backup(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "backup [OPTION]... enable [DIR] | list | now";
    static struct site site; /* It is large. */
    const char *stanza = NULL;
    bool restarts = false;
    bool is_full = false;
    const struct options_spec specs[] = {
        OPTION_VALUE("stanza", 0, &stanza, "NAME", "enable: its name; default that of the cluster"),
        OPTION_FLAG(
            "restart", 0, &restarts, "enable: then restart PostgreSQL where a restart is pending"),
        OPTION_FLAG("full", 0, &is_full, "now: a full backup, and not a differential one"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    const char *verb = call.count == 0 ? "" : call.words[0];
    const bool enables = text_equal(verb, "enable") && call.count <= 2 && !is_full;
    const bool is_plain = call.count == 1 && stanza == NULL && !restarts;
    const bool lists = is_plain && text_equal(verb, "list") && !is_full;
    struct err err;
    int status;

    if (!enables && !lists && !(is_plain && text_equal(verb, "now"))) {
        return ctl_call_usage(&call, usage);
    }
    site.ctl = ctl;
    if (read_site(&site, &err) != STATUS_OK) {
        status = ctl_fail(&err);
    } else if (site.node.file.conf.witness && enables) {
        (void)printf("This node is a witness, and needs nothing for backups.\n");
        status = CTL_OK;
    } else if (site.node.file.conf.witness) {
        status = ctl_error("this node is a witness; run this on one that has a PostgreSQL");
    } else if (enables) {
        status = enable(&site, call.words[1], stanza, restarts);
    } else if (site.node.dynamic.backup.stanza == NULL) {
        status = ctl_error("backups are off; `" CTL_NAME " backup enable DIR` turns them on");
    } else {
        status = lists ? list(&site) : back_up(&site, is_full);
    }
    query_close(site.answer);
    conf_unload(&site.node.file);
    return status;
}
