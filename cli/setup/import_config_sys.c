#include "cli/setup/import_config_sys.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/repos.h"
#include "base/file_sys.h"
#include "cli/kit/dirs_sys.h"
#include "cli/pitr/repository/repository_sys.h"
#include "cli/setup/import_hba.h"
#include "cli/setup/import_reach_sys.h"
#include "conf/backup.h"
#include "conf/load_sys.h"
#include "conf/pgparams.h"
#include "conf/tree_json.h"
#include "conf/value.h"
#include "pgctl/format/settings.h"
#include "pgfiles/hba_line.h"

#define MAIN_FILE "./postgresql.conf"
#define AUTO_FILE "./postgresql.auto.conf"
#define BASE_FILE "./postgresql.base.conf"
#define KEPT      ".before-setup"

/* A generated file mixes a node's own parameters with those of its daemon. Only those count without
 * which the data may not open, and the one that tells who could connect. */
static bool is_needed_by_data(const char *name)
{
    return pgparams_is_shared(name) || text_equal(name, "shared_preload_libraries") ||
           text_equal(name, "listen_addresses");
}

static enum status read_parameters(
    const struct imported *imported, const char *path, struct pgconf *conf, struct err *err)
{
    *conf = (struct pgconf){
        .tree = &imported->ctl->tree, .within = ".", .takes_generated = is_needed_by_data};
    if (text_equal(path, MAIN_FILE) && !file_exists(path)) {
        return import_add_defaults(imported->recovery, imported->locale, conf, err);
    }
    if (pgconf_read(conf, path, err) != STATUS_OK) {
        return err->status;
    }
    for (const struct node *at = conf->missing->first; at != NULL; at = at->next) {
        (void)printf(
            "Warning: \"%s\" is not in the backup, so its parameters are omitted.\n", at->text);
    }
    return STATUS_OK;
}

/* The daemon's log_line_prefix would win over the one that a single server had in its file. */
static void share_prefix(struct ctl *ctl, const struct pgconf *conf, struct node *shared)
{
    const char *prefix = node_text(tree_child(conf->parameters, "log_line_prefix"));

    if (prefix != NULL && !conf->has_generated && import_is_utf8(prefix)) {
        ctl_put_text(ctl, shared, "log_line_prefix", prefix);
    }
}

struct listens {
    const char *value; /* NULL: the default. "*" also stands for one that is not known. */
    bool is_final; /* A daemon also gives it on the command line, which wins over ALTER SYSTEM. */
};

/* The value stays if the file does not set it. */
static void note_listens(const struct pgconf *conf, bool is_whole, struct listens *listens)
{
    const char *written = node_text(tree_child(conf->parameters, "listen_addresses"));

    if (listens->is_final) {
        return;
    }
    listens->is_final = conf->has_generated;
    if (written != NULL) {
        listens->value = written;
    } else if (!is_whole || conf->has_generated || conf->missing->count > 0) {
        listens->value = "*";
    }
}

/* Parameters that count only in the cluster's configuration move to `shared`. */
static enum status rewrite(
    const struct imported *imported, const char *path, struct node *shared, struct listens *listens,
    struct err *err)
{
    const bool is_whole = !text_equal(path, MAIN_FILE) || file_exists(path);
    struct ctl *ctl = imported->ctl;
    struct text text = ctl->text;
    struct pgconf conf;

    if (read_parameters(imported, path, &conf, err) != STATUS_OK ||
        file_rename(path, DIRS_PATH("%s" KEPT, path), err) != STATUS_OK) {
        return err->status;
    }
    note_listens(&conf, is_whole, listens);
    if (conf.has_generated) {
        (void)tree_remove(conf.parameters, "listen_addresses");
    }
    import_clean_parameters(ctl, conf.parameters, imported->facts);
    share_prefix(ctl, &conf, shared);
    for (const struct node *at = conf.parameters->first; at != NULL; at = at->next) {
        if (pgparams_is_shared(at->key)) {
            ctl_put_text(ctl, shared, at->key, at->text);
        } else {
            settings_add(&text, at->key, at->text);
        }
    }
    if (text_overflowed(&text)) {
        return ERR(err, FULL, "the parameters in \"%s\" exceed %zu bytes", path, text.size);
    }
    return file_replace(path, text.data, text.length, 0600, err);
}

/* `key` is pg_hba or pg_ident. */
static enum status read_lines(
    const struct imported *imported, const char *key, struct node *postgresql, struct err *err)
{
    const char *file = DIRS_PATH("%s.conf", key);
    struct node *lines;
    char *text = NULL;

    if (!file_exists(file)) {
        (void)printf("The backup has no %s.\n", file);
        return file_replace(file, "", 0, 0600, err);
    }
    if (file_read_alloc(file, PGCONF_FILE_BYTES, &text, NULL, err) != STATUS_OK) {
        return err->status;
    }
    lines = import_read_lines(imported->ctl, file, text, imported->recovery->plan.major);
    free(text);
    if (lines != NULL && lines->count > 0) {
        tree_put(&imported->ctl->tree, postgresql, key, lines);
    }
    return STATUS_OK;
}

/* What Patroni or a daemon has stored wins over the files. */
static enum status add_stored(struct tree *tree, struct node *config, struct err *err)
{
    struct node *stored = NULL;
    char *text = NULL;
    size_t length = 0;
    enum status status = file_read_alloc(IMPORT_FILE, CONF_FILE_BYTES, &text, &length, err);

    if (status == STATUS_OK) {
        status = tree_json_parse(tree, text, length, &stored, err);
    }
    free(text);
    if (status == STATUS_OK && stored->kind == NODE_MAP) {
        (void)tree_merge(tree, config, stored);
    } else if (status != STATUS_IO) {
        (void)printf("The backup has no usable " IMPORT_FILE
                     ", so the cluster uses the settings of a new cluster.\n");
        status = STATUS_OK;
    }
    return status;
}

/* A stored item may have several lines, and each needs its own verdict. */
static struct node *split_items(const struct imported *imported, const struct node *items)
{
    struct tree *tree = &imported->ctl->tree;
    struct node *lines = tree_list(tree);

    for (const struct node *at = items->first; at != NULL && lines != NULL; at = at->next) {
        struct hba_reader reader =
            hba_reader_begin(node_text(at) != NULL ? at->text : "", imported->recovery->plan.major);
        struct hba_line line;

        while (hba_next_line(&reader, &line)) {
            const char *text = tree_text_n(tree, line.span.text, line.span.length);

            tree_append(lines, text == NULL ? NULL : tree_string(tree, text));
        }
    }
    return lines;
}

/* Narrows pg_hba, and the lists for each role, such as pg_hba_replica. */
static enum status narrow(
    const struct imported *imported, const char *listens, struct node *config, struct err *err)
{
    struct tree *tree = &imported->ctl->tree;
    struct node *postgresql = tree_child_mutable(config, "postgresql");
    struct reach reach;

    reach_guess(listens, &reach);
    if (reach_add_networks(listens, &reach, err) != STATUS_OK) {
        return err->status;
    }
    for (const struct node *at = tree_first_entry(postgresql), *next; at != NULL; at = next) {
        next = at->next;
        if (at->kind == NODE_LIST && text_starts_with(at->key, "pg_hba")) {
            tree_put(
                tree, postgresql, at->key,
                reach_narrow(tree, &reach, split_items(imported, at), true));
        }
    }
    return STATUS_OK;
}

/* Patroni and the daemon keep copies of their files with the data, even if the files lie in /etc.
 * No copy stays, because a daemon would put it in the place of a missing file. */
static enum status take_copies(struct err *err)
{
    static const char *const files[] = {MAIN_FILE, BASE_FILE, "./pg_hba.conf", "./pg_ident.conf"};
    enum status status = STATUS_OK;

    for (size_t i = 0; i < ARRAY_SIZE(files) && status == STATUS_OK; i++) {
        const char *copy = DIRS_PATH("%s.backup", files[i]);

        status = file_exists(files[i]) ? file_remove(copy, err) : file_rename(copy, files[i], err);
    }
    return status;
}

/* A primary with these settings would keep its WAL for a repository that no node has. */
static void drop_offsite(const struct imported *imported, struct node *config)
{
    struct node *section = tree_child_mutable(config, BACKUP_SECTION);
    const struct conf_backup backup = {.stanza = imported->recovery->backup.stanza};

    if (tree_get(section, "offsite_every") == NULL) {
        return;
    }
    for (uint32_t number = 2; number <= BACKUPS_REPOSITORIES; number++) {
        const struct repository further = {
            repos_conf(&backup, number), tree_get(config, "postgresql.environment")};
        struct err absent;

        if (repository_check_named(&further, &absent) != STATUS_REFUSED) {
            return;
        }
    }
    for (struct node *at = section->first, *next; at != NULL; at = next) {
        next = at->next;
        if (text_starts_with(at->key, "offsite_")) {
            (void)printf(
                "- The setting %s is omitted, because pgbackrest.conf on this machine defines no "
                "second repository.\n",
                at->key);
            tree_detach(at);
        }
    }
}

static enum status store(struct ctl *ctl, const struct node *config, struct err *err)
{
    struct text text = ctl->text;

    if (tree_full(&ctl->tree)) {
        return ERR(err, FULL, "the configuration is too large");
    }
    if (tree_json_print(config, 2, &text, err) != STATUS_OK) {
        return err->status;
    }
    return file_replace(IMPORT_FILE, text.data, text.length, 0600, err);
}

enum status import_take(const struct imported *imported, struct err *err)
{
    const char *dir = imported->recovery->dir;
    struct tree *tree = &imported->ctl->tree;
    struct node *config = tree_map(tree);
    struct node *shared = tree_map(tree);
    struct listens listens = {.value = NULL};

    tree_put_path(tree, config, "postgresql.parameters", shared);
    if (tree_full(tree)) {
        return ERR(err, FULL, "out of memory");
    }
    if (chdir(dir) != 0) {
        return ERR(err, IO, "could not change to directory \"%s\": %s", dir, strerror(errno));
    }
    if (take_copies(err) != STATUS_OK ||
        rewrite(imported, MAIN_FILE, shared, &listens, err) != STATUS_OK ||
        rewrite(imported, AUTO_FILE, shared, &listens, err) != STATUS_OK ||
        file_rename(BASE_FILE, BASE_FILE KEPT, err) != STATUS_OK ||
        file_remove("./" PRODUCT_NAME ".store", err) != STATUS_OK ||
        read_lines(imported, "pg_hba", shared->parent, err) != STATUS_OK ||
        read_lines(imported, "pg_ident", shared->parent, err) != STATUS_OK ||
        add_stored(tree, config, err) != STATUS_OK ||
        narrow(imported, listens.value, config, err) != STATUS_OK) {
        return err->status;
    }
    if (tree_get(config, "postgresql.pg_hba") == NULL) {
        (void)printf("Warning: the backup has no client authentication rules. As in a new cluster, "
                     "every role can log in\n"
                     "with its password from the networks of the nodes. Change postgresql.pg_hba "
                     "with `edit-config`.\n");
    }
    import_clean(imported->ctl, config, imported->facts);
    drop_offsite(imported, config);
    return store(imported->ctl, config, err);
}

enum status import_read_port(struct tree *tree, uint16_t *port, struct err *err)
{
    struct pgconf conf = {.tree = tree, .within = "."};
    const char *value;
    int64_t number = 0;

    *port = 0;
    /* A daemon also gives its port on the command line, where it wins over ALTER SYSTEM. */
    if (pgconf_read(&conf, MAIN_FILE KEPT, err) != STATUS_OK ||
        (!conf.has_generated && pgconf_read(&conf, AUTO_FILE KEPT, err) != STATUS_OK)) {
        return err->status;
    }
    value = node_text(tree_child(conf.parameters, "port"));
    if (value == NULL && file_exists(MAIN_FILE KEPT) && conf.missing->count == 0) {
        *port = IMPORT_USUAL_PORT;
    } else if (value != NULL && value_count(value, &number) && number > 0 && number <= UINT16_MAX) {
        *port = (uint16_t)number;
    }
    return STATUS_OK;
}
