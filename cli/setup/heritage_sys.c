#include "cli/setup/heritage_sys.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/server_sys.h"
#include "conf/load_sys.h"
#include "conf/pgparams.h"
#include "conf/tree_json.h"
#include "pgctl/format/settings.h"

#define DEPTH_MAX 10 /* As in PostgreSQL. */
#define BLANKS    " \t\r"

struct reader {
    struct ctl *ctl;
    struct node *parameters;
    uint32_t depth;
};

/* Takes a line apart. `line` becomes its name, and the result is its value; NULL: it sets nothing.
 */
static const char *split(struct ctl *ctl, char *line)
{
    char *end = line + strcspn(line, BLANKS "='#");
    const char *value = end + strspn(end, BLANKS "=");
    struct text text = ctl->text;

    if (end == line || settings_is_closed(line)) {
        return NULL;
    }
    text_addf(&text, "x = %s", value);
    value = *value == '\'' ? tree_text(&ctl->tree, text.data)
                           : tree_text_n(&ctl->tree, value, strcspn(value, BLANKS "#"));
    *end = '\0';
    text_init(&text, text.data, text.size);
    return value != NULL && settings_get(value, "x", &text) ? tree_text(&ctl->tree, text.data)
                                                            : value;
}

/* NOLINTBEGIN(misc-no-recursion): files include files, down to DEPTH_MAX. */
static enum status read_file(struct reader reader, const char *path, struct err *err);

static enum status include(
    struct reader reader, const char *from, const char *name, struct err *err)
{
    char path[DIRS_PATH_SIZE];
    char file[2 * DIRS_PATH_SIZE];
    struct dirent **entries = NULL;
    enum status status = STATUS_OK;
    int count;

    text_print(
        path, sizeof path, "%.*s%s", name[0] == '/' ? 0 : (int)(strrchr(from, '/') - from + 1),
        from, name);
    if (++reader.depth > DEPTH_MAX || !dirs_lies_in(path, ".")) {
        (void)printf("Warning: the backup lacks \"%s\", so its parameters are left out.\n", name);
        return STATUS_OK;
    }
    count = scandir(path, &entries, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        text_print(file, sizeof file, "%s/%s", path, entries[i]->d_name);
        if (status == STATUS_OK && entries[i]->d_name[0] != '.' && text_ends_with(file, ".conf")) {
            status = read_file(reader, file, err);
        }
        free(entries[i]);
    }
    free(entries);
    return count < 0 ? read_file(reader, path, err) : status;
}

/* A generated file mixes a node's own parameters with those of its daemon. Only those count without
 * which the data may not open. */
static enum status read_file(struct reader reader, const char *path, struct err *err)
{
    struct tree *tree = &reader.ctl->tree;
    char *text = NULL;
    enum status status =
        file_exists(path) ? file_read_alloc(path, CONF_FILE_BYTES, &text, NULL, err) : STATUS_OK;
    const bool is_generated = text != NULL && settings_is_generated(text);

    for (char *rest = text; rest != NULL && status == STATUS_OK;) {
        char *line = strsep(&rest, "\n");
        char *name = line + strspn(line, BLANKS);
        const char *value = split(reader.ctl, name);

        for (char *at = name; *at != '\0'; at++) {
            *at = (char)tolower((unsigned char)*at);
        }
        if (value != NULL && text_starts_with(name, "include") && strchr(name, '.') == NULL) {
            status = include(reader, path, value, err);
        } else if (
            value != NULL && (!is_generated || pgparams_is_shared(name) ||
                              text_equal(name, "shared_preload_libraries"))) {
            tree_put(tree, reader.parameters, name, tree_string(tree, value));
        }
    }
    free(text);
    return status;
}
/* NOLINTEND(misc-no-recursion) */

/* Parameters that count only in the cluster's configuration move to `shared`. */
static enum status rewrite(
    struct ctl *ctl, const char *path, bool is_copy, struct node *shared, struct err *err)
{
    const struct reader reader = {.ctl = ctl, .parameters = tree_map(&ctl->tree)};
    char kept[DIRS_PATH_SIZE];
    struct text text = ctl->text;

    text_print(kept, sizeof kept, "%s.before-setup", path);
    if (reader.parameters == NULL || shared == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    if (read_file(reader, path, err) != STATUS_OK || file_rename(path, kept, err) != STATUS_OK) {
        return err->status;
    }
    heritage_clean_parameters(&ctl->tree, reader.parameters, is_copy);
    for (const struct node *at = reader.parameters->first; at != NULL; at = at->next) {
        if (pgparams_is_shared(at->key)) {
            ctl_put_text(ctl, shared, at->key, at->text);
        } else {
            settings_add(&text, at->key, at->text);
        }
    }
    return file_replace(path, text.data, text.length, 0600, err);
}

/* The lines of pg_hba.conf or pg_ident.conf. */
static enum status read_lines(
    struct tree *tree, const char *key, struct node *postgresql, struct err *err)
{
    struct node *lines = tree_list(tree);
    char path[32];
    char *text = NULL;

    text_print(path, sizeof path, "%s.conf", key);
    if (!file_exists(path)) {
        (void)printf("The backup has no %s.\n", path);
        return file_replace(path, "", 0, 0600, err);
    }
    if (file_read_alloc(path, CONF_FILE_BYTES, &text, NULL, err) != STATUS_OK) {
        return err->status;
    }
    for (char *at = strstr(text, "\\\n"); at != NULL; at = strstr(at, "\\\n")) {
        memmove(at, at + 2, strlen(at + 2) + 1);
    }
    for (char *rest = text; rest != NULL && lines != NULL;) {
        const char *line = strsep(&rest, "\r\n");

        line += strspn(line, BLANKS);
        tree_append(lines, *line == '\0' || *line == '#' ? NULL : tree_string(tree, line));
    }
    free(text);
    tree_put(tree, postgresql, key, lines == NULL || lines->count == 0 ? NULL : lines);
    return STATUS_OK;
}

/* What Patroni or a daemon has stored wins over the files. */
static enum status add_stored(struct tree *tree, struct node *config, struct err *err)
{
    struct node *stored = NULL;
    char *text = NULL;
    size_t length = 0;
    enum status status = file_read_alloc(HERITAGE_FILE, CONF_FILE_BYTES, &text, &length, err);

    status = status != STATUS_OK ? status : tree_json_parse(tree, text, length, &stored, err);
    free(text);
    if (status == STATUS_OK && stored->kind == NODE_MAP) {
        (void)tree_merge(tree, config, stored);
    } else if (status != STATUS_IO) {
        (void)printf("The backup has no usable " HERITAGE_FILE
                     ", so the cluster's settings are those of a new one.\n");
        status = STATUS_OK;
    }
    return status;
}

/* Patroni and the daemon keep copies of their files with the data, even if the files lie in /etc.
 * No copy stays, because a daemon would put it in the place of a missing file. */
static enum status take_copies(struct err *err)
{
    static const char *const files[] = {
        "./postgresql.conf", "./postgresql.base.conf", "./pg_hba.conf", "./pg_ident.conf"};
    enum status status = STATUS_OK;

    for (size_t i = 0; i < ARRAY_SIZE(files) && status == STATUS_OK; i++) {
        const char *copy = DIRS_PATH("%s.backup", files[i]);

        status = file_exists(files[i]) ? file_remove(copy, err) : file_rename(copy, files[i], err);
    }
    return status;
}

enum status heritage_take(struct ctl *ctl, const struct plan *plan, bool is_copy, struct err *err)
{
    struct tree *tree = &ctl->tree;
    struct node *config = tree_map(tree);
    struct node *shared = tree_map(tree);
    struct text text = ctl->text;
    struct controldata control;
    char count[12];

    tree_put_path(tree, config, "postgresql.parameters", shared);
    if (chdir(plan->data_dir) != 0) {
        return ERR(err, IO, "could not enter \"%s\": %s", plan->data_dir, strerror(errno));
    }
    if (server_read_control(plan->bin_dir, plan->data_dir, &control, err) != STATUS_OK ||
        take_copies(err) != STATUS_OK) {
        return err->status;
    }
    if (!file_exists("postgresql.conf")) {
        (void)printf(
            "Warning: the backup has no postgresql.conf, so its parameters are left out.\n");
        text_print(count, sizeof count, "%u", (unsigned)control.max_prepared_transactions);
        ctl_put_text(ctl, shared, "max_prepared_transactions", count);
    }
    if (rewrite(ctl, "./postgresql.conf", is_copy, shared, err) != STATUS_OK ||
        rewrite(ctl, "./postgresql.auto.conf", is_copy, shared, err) != STATUS_OK ||
        file_rename("./postgresql.base.conf", "./postgresql.base.conf.before-setup", err) !=
            STATUS_OK ||
        file_remove("./" PRODUCT_NAME ".store", err) != STATUS_OK ||
        read_lines(tree, "pg_hba", shared->parent, err) != STATUS_OK ||
        read_lines(tree, "pg_ident", shared->parent, err) != STATUS_OK ||
        add_stored(tree, config, err) != STATUS_OK) {
        return err->status;
    }
    heritage_clean(tree, config, is_copy);
    if (tree_full(tree)) {
        return ERR(err, FULL, "the configuration is too large");
    }
    return tree_json_print(config, 2, &text, err) == STATUS_OK
               ? file_replace(HERITAGE_FILE, text.data, text.length, 0600, err)
               : err->status;
}
