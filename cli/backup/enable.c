/*
 * Each run of `backup enable` checks its own machine, and leaves a mark in the repository. The run
 * that finds the marks of all members sets auto_backup. So nothing changes until all nodes have
 * shown that they can write to the same place.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest/shell.h"
#include "base/name.h"
#include "cli/act/restart.h"
#include "cli/backup/job.h"
#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/kit/operation_sys.h"
#include "cli/member.h"
#include "cli/pitr/repository/marks.h"
#include "cli/pitr/repository/push.h"
#include "cli/pitr/repository/share_sys.h"
#include "cli/provision/backup_access.h"

#define LOOK_MS    200
#define PENDING_MS 60000

static const char *told(const struct backup_job *job, enum column column)
{
    return query_value(job->answer, 0, column);
}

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

static bool is_daemons(const struct backup_job *job, const char *command)
{
    const struct conf_backup *backup = &job->node.dynamic.backup;
    const char *data_dir = job->node.postgresql.data_dir;

    return backup_is_push_command(backup, data_dir, false, command) ||
           backup_is_push_command(backup, data_dir, true, command);
}

/* What the user has set wins over what auto_backup brings, so it has to lead to the same stanza. */
static enum status check_archive(const struct backup_job *job, struct err *err)
{
    const struct conf_backup *backup = &job->repository.backup;
    const char *command = told(job, COLUMN_COMMAND);

    if (backup_is_told(job, COLUMN_STAYS_OFF) || told(job, COLUMN_LIBRARY) != NULL) {
        return ERR(
            err, REFUSED,
            "PostgreSQL has %s on this node, so pgBackRest would receive no WAL; remove that "
            "parameter, and reload",
            backup_is_told(job, COLUMN_STAYS_OFF) ? "archive_mode = off" : "an archive_library");
    }
    if (command == NULL || is_daemons(job, command)) {
        return STATUS_OK;
    }
    if (strstr(command, BACKUP_PROGRAM) == NULL || backup->directory != NULL ||
        !(has_word(command, "--stanza=", backup->stanza) ||
          has_word(command, "--stanza ", backup->stanza))) {
        return ERR(
            err, REFUSED,
            "PostgreSQL on this node has a custom archive_command, which is never overwritten; "
            "remove it, and reload. If it runs pgBackRest, you can keep it: specify its stanza "
            "with --stanza, and omit the directory");
    }
    if (!job->node.file.conf.tags.nofailover && !job->node.file.conf.tags.novote &&
        push_check(&job->repository, command, job->node.postgresql.data_dir, err) != STATUS_OK) {
        return err->status;
    }
    (void)printf("Your archive_command is kept. If you have a timer that takes backups in repo1, "
                 "stop it.\n");
    return STATUS_OK;
}

static bool is_same_place(const struct conf_backup *a, const struct conf_backup *b)
{
    return a->stanza != NULL && text_equal(a->stanza, b->stanza) &&
           (a->directory == NULL || b->directory == NULL ? a->directory == b->directory
                                                         : text_equal(a->directory, b->directory));
}

static enum status judge_stanza(
    struct backup_job *job, const struct backups *found, struct err *err)
{
    const struct conf_backup *backup = &job->repository.backup;
    const uint64_t system_id = (uint64_t)strtoll(told(job, COLUMN_SYSTEM_ID), NULL, 10);
    const bool is_on = is_same_place(&job->node.dynamic.backup, backup);
    enum backups_owner owner = backups_owner(found, backup, system_id);

    job->is_new = owner == BACKUPS_NOBODYS;
    if (!job->is_new && !is_on && cluster_read_number(job->ctl, &job->cluster, err) != STATUS_OK) {
        return err->status;
    }
    if (owner == BACKUPS_FOREIGN && !is_on && backup_is_upgraded_from(job, found)) {
        text_print(job->upgraded_from, sizeof job->upgraded_from, "%" PRIu64, found->system_id);
        owner = BACKUPS_INHERITED;
    }
    /* A standby cluster has the identifier of its source. */
    if (owner == BACKUPS_FOREIGN ||
        (!job->is_new && job->node.dynamic.standby_cluster.active && !is_on)) {
        return ERR(
            err, REFUSED,
            "stanza %s in this repository belongs to another cluster; specify another name with "
            "--stanza",
            backup->stanza);
    }
    if (job->is_new || is_on) {
        return STATUS_OK;
    }
    if (!backup_has_inherited(job, found)) {
        return backup_check_owner(job, err);
    }
    job->awaits_primary = backup_is_told(job, COLUMN_IN_RECOVERY);
    return job->awaits_primary ? STATUS_OK : backup_inherit(job, found, err);
}

static enum status check_stanza(struct backup_job *job, struct err *err)
{
    struct backups found;
    enum status status = repository_read(&job->repository, &found, err);

    if (status == STATUS_OK) {
        status = judge_stanza(job, &found, err);
        backups_free(&found);
    }
    return status;
}

/* Adds the members with a PostgreSQL whose marks this node does not find. */
static enum status find_unmarked(const struct backup_job *job, struct text *out, struct err *err)
{
    struct node *cluster = NULL;
    char *marks = NULL;

    if (ctl_get(job->ctl, "/cluster", &cluster, NULL, err) != STATUS_OK ||
        marks_read(&job->repository, &marks, err) != STATUS_OK) {
        return err->status;
    }
    for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
        const char *name = member_field(at, "name");

        if (!member_is_witness(at) && !marks_has(marks, name)) {
            text_addf(out, "%s%s", out->length == 0 ? "" : ", ", name);
        }
    }
    free(marks);
    return STATUS_OK;
}

static int set_keys(const struct backup_job *job)
{
    struct ctl *ctl = job->ctl;
    struct node *body = tree_map(&ctl->tree);
    const struct conf_backup *backup = &job->repository.backup;
    struct node *section = backup_access_section(&ctl->tree, backup);
    char retention[REPOSITORY_OPTION_SIZE];
    struct err err;

    if (repository_read_option(&job->repository, "repo-retention-full", retention, &err) !=
        STATUS_OK) {
        return ctl_fail(&err);
    }
    backup_access_add_defaults(
        ctl, section, tree_get(job->config, BACKUP_SECTION), job->is_new, retention[0] != '\0');
    tree_put(&ctl->tree, body, BACKUP_SECTION, section);
    if (backup->directory == NULL) {
        tree_put_path(
            &ctl->tree, body, BACKUP_SECTION ".directory", tree_scalar(&ctl->tree, NODE_NULL, ""));
    }
    if (job->upgraded_from[0] != '\0') {
        tree_put_path(
            &ctl->tree, body, BACKUP_SECTION ".upgraded_from",
            tree_string(&ctl->tree, job->upgraded_from));
    }
    if (cluster_patch(ctl, body, NULL, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    (void)printf("Success: backups are enabled, in stanza %s.\n", backup->stanza);
    if (backup->keep == CONF_UNSET && tree_get(section, "keep") == NULL) {
        (void)printf(
            "Backups expire according to pgbackrest.conf, unless you set auto_backup.keep.\n");
    } else if (retention[0] != '\0') {
        (void)printf(
            "Warning: auto_backup.keep overrides repo1-retention-full=%s in pgbackrest.conf. To "
            "use the retention from that file, run `" CTL_NAME
            " edit-config -s auto_backup.keep=null`.\n",
            retention);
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

        if (ctl_get(ctl, "/cluster", &cluster, NULL, &err) != STATUS_OK) {
            return; /* `restart` says why no node answers. */
        }
        waits = false;
        for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
            waits = waits || !(member_is_witness(at) || member_flag(at, "pending_restart"));
        }
    }
}

/* --- The steps --- */

static int check_cluster(void *argument)
{
    const struct backup_job *job = argument;
    struct err err;

    if (backup_access_check_names(&job->repository.backup, &err) != STATUS_OK ||
        cluster_check_free(job->config, NULL, &err) != STATUS_OK ||
        cluster_check_heard(job->ctl, false, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}

/* Only root can add to the unit, and backup_ask_server() gives root up for good. */
static int leave_mark(void *argument)
{
    struct backup_job *job = argument;
    const struct repository *repository = &job->repository;
    const struct conf_postgresql *postgresql = &job->node.postgresql;
    struct err err;

    if (repository_check_options(repository, &err) != STATUS_OK ||
        swap_read_formers(job->node.file.conf.raft.data_dir, &job->formers, &err) != STATUS_OK ||
        backup_access_keep_volume(job->ctl, &repository->backup, &err) != STATUS_OK ||
        backup_ask_server(job, &err) != STATUS_OK || check_archive(job, &err) != STATUS_OK ||
        repository_check_program(
            repository, (uint32_t)strtoul(told(job, COLUMN_MAJOR), NULL, 10), &err) != STATUS_OK ||
        repository_check_directory(repository, &err) != STATUS_OK ||
        check_stanza(job, &err) != STATUS_OK ||
        (job->is_new && share_check_links(repository, &err) != STATUS_OK) ||
        marks_leave(repository, job->node.file.conf.name, postgresql->data_dir, NULL, &err) !=
            STATUS_OK) {
        return ctl_fail(&err);
    }
    repository_tell_of_others(repository);
    return CTL_OK;
}

static int turn_on(void *argument)
{
    struct backup_job *job = argument;
    const char *name = job->node.file.conf.name;
    char unmarked[16 * (CONF_NAME_MAX + 2)];
    struct text text;
    struct err err;

    if (is_same_place(&job->node.dynamic.backup, &job->repository.backup)) {
        (void)printf("Backups are already enabled, and %s can write to the repository.\n", name);
        return CTL_OK;
    }
    text_init(&text, unmarked, sizeof unmarked);
    if (find_unmarked(job, &text, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (text.length > 0) {
        (void)printf(
            "%s can write to the repository. Nothing has changed yet: run the same command on %s.\n"
            "If you already did, the nodes do not share the same repository.\n",
            name, unmarked);
        return CTL_OK;
    }
    if (job->awaits_primary) {
        (void)printf(
            "%s can write to the repository. Nothing has changed yet: run the same command on the "
            "primary, which takes over the backups from before the major upgrade.\n",
            name);
        return CTL_OK;
    }
    job->has_changed = true;
    return set_keys(job);
}

static int restart(void *argument)
{
    const struct backup_job *job = argument;
    const bool archives = backup_is_told(job, COLUMN_ARCHIVES);
    struct restart pending = {.pending = true, .force = true};

    if (!job->has_changed && !is_same_place(&job->node.dynamic.backup, &job->repository.backup)) {
        return CTL_OK;
    }
    if (!job->restarts) {
        if (!archives) {
            (void)printf("Archiving and the first backup start after PostgreSQL restarts. To "
                         "restart it, run:\n"
                         "\n"
                         "    sudo " CTL_NAME " restart --pending\n");
        }
        return CTL_OK;
    }
    if (job->has_changed && !archives) {
        await_pending(job->ctl);
    }
    return restart_run(job->ctl, (struct select_arguments){NULL, 0}, &pending);
}

/* The marks and the configuration tell a second run what is done, so there is no journal. */
static const struct operation_step *steps_of(const void *job)
{
    static const struct operation_step steps[] = {
        {"check",   check_cluster, NULL, OPERATION_CHECK, 0},
        {"mark",    leave_mark,    NULL, OPERATION_ASK,   0},
        {"turn-on", turn_on,       NULL, OPERATION_ASK,   0},
        {"restart", restart,       NULL, OPERATION_ASK,   0},
        {NULL,      NULL,          NULL, OPERATION_ASK,   0},
    };

    (void)job;
    return steps;
}

int backup_enable(struct backup_job *job, const char *directory, const char *stanza)
{
    static const struct operation_kind kind = {.name = "backup", .steps = steps_of};
    struct conf_backup *backup = &job->repository.backup;
    struct operation operation;

    backup->directory = directory != NULL ? backup_access_directory(directory) : backup->directory;
    backup->stanza = stanza != NULL           ? stanza
                     : backup->stanza != NULL ? backup->stanza
                                              : job->ctl->settings.scope;
    operation_init(&operation, &kind, job->ctl, NULL, job);
    return operation_begin(&operation);
}
