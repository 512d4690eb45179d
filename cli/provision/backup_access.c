#include "cli/provision/backup_access.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/kit/dirs_sys.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/member.h"
#include "cli/pitr/repository/marks.h"
#include "cli/pitr/repository/push.h"
#include "cli/pitr/repository/repository_sys.h"
#include "cli/pitr/repository/share_sys.h"
#include "cli/provision/settle_node.h"
#include "conf/backup.h"
#include "conf/tree_json.h"
#include "conf/tuning.h"
#include "pgctl/os/programs_sys.h"

#define FILE_NAME "pgbackrest.conf"
#define KEEP      "2"
#define KEEP_DAYS "7"
#define COMMAND   "postgresql.parameters.archive_command"
#define COMMENT   "\n# When this node joined, the cluster had "

enum status backup_access_check_names(const struct conf_backup *backup, struct err *err)
{
    const char *why = backup_why_no_stanza(backup->stanza);

    if (why != NULL) {
        return ERR(err, INVALID, "\"%s\" is not a valid stanza name; %s", backup->stanza, why);
    }
    why = backup->directory == NULL ? NULL : backup_why_no_directory(backup->directory);
    return why == NULL ? STATUS_OK
                       : ERR(err, INVALID, "\"%s\" cannot be the backup directory; %s",
                             backup->directory, why);
}

struct node *backup_access_section(struct tree *tree, const struct conf_backup *backup)
{
    struct node *section = tree_map(tree);

    tree_put(tree, section, "stanza", tree_string(tree, backup->stanza));
    if (backup->directory != NULL) {
        tree_put(tree, section, "directory", tree_string(tree, backup->directory));
    }
    return section;
}

void backup_access_add_defaults(
    struct ctl *ctl, struct node *section, const struct node *stored, bool is_new,
    bool file_has_retention)
{
    struct tree *tree = &ctl->tree;
    /* A count could expire older backups that the user wants to keep. */
    const bool sets_keep = is_new && !file_has_retention;

    if (sets_keep) {
        tree_put(tree, section, "keep", tree_scalar(tree, NODE_INT, KEEP));
    }
    if (sets_keep || tree_get(stored, "keep") != NULL) {
        tree_put(tree, section, "keep_days", tree_scalar(tree, NODE_INT, KEEP_DAYS));
    }
    ctl_put_true(ctl, section, "verify");
    if (is_new) {
        ctl_put_true(ctl, section, "fast");
    }
    for (struct node *at = section == NULL ? NULL : section->first, *next; at != NULL; at = next) {
        next = at->next;
        if (!text_equal(at->key, "stanza") && !text_equal(at->key, "directory") &&
            tree_get(stored, at->key) != NULL) {
            tree_detach(at);
        }
    }
}

const char *backup_access_directory(const char *typed)
{
    return text_equal(typed, FILE_NAME) || text_equal(typed, "/etc/" FILE_NAME) ||
                   text_equal(typed, "/etc/pgbackrest/" FILE_NAME)
               ? NULL
               : typed;
}

/* 0: it is not known. Other checks say so if PostgreSQL is missing. */
static uint32_t find_major(const struct node *root)
{
    const char *dir = node_text(tree_get(root, "postgresql.bin_dir"));
    const char *program = dir == NULL ? "postgres" : DIRS_PATH("%s/postgres", dir);
    const char *const arguments[] = {program, "--version", NULL};
    char version[256];

    return run_program(arguments, version, sizeof version) == 0 ? programs_major(version) : 0;
}

static enum status check_machine(
    const struct repository *repository, const struct node *root, bool *has_stanza, struct err *err)
{
    struct backups found;

    if (repository_check_program(repository, find_major(root), err) != STATUS_OK ||
        repository_check_directory(repository, err) != STATUS_OK ||
        repository_read(repository, &found, err) != STATUS_OK) {
        return err->status;
    }
    *has_stanza = found.has_stanza;
    backups_free(&found);
    return STATUS_OK;
}

enum status backup_access_keep_volume(
    const struct ctl *ctl, const struct conf_backup *backup, struct err *err)
{
    const char *path = ctl->settings.path;
    const bool is_of_unit = path == NULL || text_equal(path, SETTLE_DEFAULT_PATH);

    return is_of_unit && backup->directory != NULL ? place_keep_volumes(err) : STATUS_OK;
}

static enum status equip(
    const struct ctl *ctl, const struct repository *repository, const struct node *root,
    struct err *err)
{
    const char *bin_dir = node_text(tree_get(root, "postgresql.bin_dir"));
    const enum status status =
        marks_leave(repository, member_field(root, "name"), NULL, bin_dir, err);

    return status == STATUS_OK ? backup_access_keep_volume(ctl, &repository->backup, err) : status;
}

enum status backup_access_first(
    struct ctl *ctl, const char *directory, bool is_again, struct node *root, struct err *err)
{
    struct repository repository = {.backup.stanza = member_field(root, "scope")};
    char retention[REPOSITORY_OPTION_SIZE] = "";
    struct node *section;

    if (directory == NULL) {
        return STATUS_OK;
    }
    repository.backup.directory = backup_access_directory(directory);
    if (repository_read_option(&repository, "repo-retention-full", retention, err) != STATUS_OK) {
        return err->status;
    }
    section = backup_access_section(&ctl->tree, &repository.backup);
    backup_access_add_defaults(ctl, section, NULL, true, retention[0] != '\0');
    if (retention[0] != '\0' && !is_again) {
        (void)printf(
            "Backups expire according to repo1-retention-full=%s in " FILE_NAME
            ", so use that setting on each node.\n",
            retention);
    }
    ctl_put_true(ctl, section, "allow_gap");
    if (!is_again) {
        (void)printf("If the backup repository is unreachable until the disk is nearly full, "
                     "pgbaton drops WAL to keep the database running. You cannot restore to that "
                     "period (auto_backup.allow_gap).\n");
    }
    tree_put_path(&ctl->tree, root, "bootstrap.dcs." BACKUP_SECTION, section);
    if (tree_full(&ctl->tree)) {
        return ERR(err, FULL, "out of memory");
    }
    return is_again ? STATUS_OK : equip(ctl, &repository, root, err);
}

enum status backup_access_check_first(
    const char *directory, const struct node *root, struct err *err)
{
    const struct repository repository = {
        .backup.stanza = member_field(root, "scope"),
        .backup.directory = backup_access_directory(directory)};
    bool has_stanza = false;

    if (backup_access_check_names(&repository.backup, err) != STATUS_OK ||
        repository_check_options(&repository, err) != STATUS_OK ||
        check_machine(&repository, root, &has_stanza, err) != STATUS_OK) {
        return err->status;
    }
    if (has_stanza) {
        return ERR(
            err, REFUSED,
            "\"%s\" contains the backups of another cluster named %s; specify another directory, "
            "or another name with --cluster. To restore that cluster, use `setup --from-backup`",
            directory, repository.backup.stanza);
    }
    repository_tell_of_others(&repository);
    return share_check_links(&repository, err);
}

enum status backup_access_tell(struct ctl *ctl, struct text *out, struct err *err)
{
    static const char *const keys[] = {BACKUP_SECTION, TUNING_KEY, "pgbouncer_nodes"};
    struct node *config = NULL;
    struct node *told = tree_map(&ctl->tree);
    enum status status = ctl_get(ctl, "/config", &config, NULL, err);

    for (size_t i = 0; i < ARRAY_SIZE(keys) && status == STATUS_OK && told != NULL; i++) {
        if (tree_get(config, keys[i]) != NULL) {
            tree_put(&ctl->tree, told, keys[i], tree_copy(&ctl->tree, tree_get(config, keys[i])));
        }
    }
    /* pgBackRest takes no secrets on its command line, but other commands may have some. */
    if (status == STATUS_OK && told != NULL &&
        push_is_plain(node_text(tree_get(config, COMMAND)))) {
        tree_put_path(&ctl->tree, told, COMMAND, tree_copy(&ctl->tree, tree_get(config, COMMAND)));
    }
    if (told == NULL || tree_full(&ctl->tree)) {
        return ERR(err, FULL, "out of memory");
    }
    if (told->count == 0) {
        return status;
    }
    text_add(out, COMMENT);
    status = tree_json_print(told, 0, out, err);
    text_add(out, "\n");
    return status;
}

/* A mark of its own may be from an earlier try with a directory that only this machine has. */
static enum status check_shared(
    const struct repository *repository, const char *name, struct err *err)
{
    char *marks = NULL;
    enum status status = marks_read(repository, &marks, err);

    if (status == STATUS_OK && strlen(marks) <= (marks_has(marks, name) ? strlen(name) + 1 : 0)) {
        status = repository->backup.directory != NULL
                     ? ERR(err, REFUSED,
                           "\"%s\" is not the backup directory that the other nodes use; mount the "
                           "same volume there",
                           repository->backup.directory)
                     : ERR(err, REFUSED,
                           "pgBackRest cannot find stanza %s on this machine; copy pgbackrest.conf "
                           "from another node",
                           repository->backup.stanza);
    }
    free(marks);
    return status;
}

enum status backup_access_read(
    struct ctl *ctl, const struct node *root, const char *text, const struct node **config,
    struct err *err)
{
    const char *comment = strstr(text, COMMENT);
    struct node *told = NULL;
    enum status status = STATUS_OK;

    if (comment != NULL) {
        comment += strlen(COMMENT);
        status = tree_json_parse(&ctl->tree, comment, strcspn(comment, "\n"), &told, err);
    }
    *config = told != NULL ? told : tree_get(root, "bootstrap.dcs");
    return status;
}

enum status backup_access_other(
    struct ctl *ctl, const struct node *root, const struct node *config, struct err *err)
{
    static struct conf_dynamic dynamic; /* It is large. */
    const char *name = member_field(root, "name");
    struct repository repository = {.environment = tree_get(root, "postgresql.environment")};
    struct problems problems; /* The check of the settings, or the cluster, reports them. */
    bool has_stanza = false;

    problems_init(&problems);
    conf_dynamic_read(&dynamic, &ctl->tree, config, &problems);
    repository.backup = dynamic.backup;
    if (repository.backup.stanza == NULL) {
        return STATUS_OK;
    }
    if (check_machine(&repository, root, &has_stanza, err) != STATUS_OK ||
        (!has_stanza && check_shared(&repository, name, err) != STATUS_OK)) {
        return err->status;
    }
    return equip(ctl, &repository, root, err);
}

void backup_access_warn_of_archive(const struct node *root, const struct node *config)
{
    const struct repository repository = {.environment = tree_get(root, "postgresql.environment")};
    const char *data_dir = node_text(tree_get(root, "postgresql.data_dir"));
    const char *command = node_text(tree_get(root, COMMAND));
    struct err err;

    if (command == NULL) {
        command = node_text(tree_get(config, COMMAND));
    }
    if (data_dir != NULL && push_check(&repository, command, data_dir, &err) != STATUS_OK) {
        (void)printf("Warning: %s.\n", err.text);
    }
}
