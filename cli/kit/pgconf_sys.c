#include "cli/kit/pgconf_sys.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/text.h"
#include "cli/kit/dirs_sys.h"
#include "pgctl/format/settings.h"
#include "pgfiles/conf_line.h"

#define DEPTH_MAX 10 /* As in PostgreSQL. */

static bool is_directory(const char *path)
{
    return file_exists(DIRS_PATH("%s/", path));
}

static int is_conf(const struct dirent *entry)
{
    return entry->d_name[0] != '.' && text_ends_with(entry->d_name, ".conf");
}

/* NOLINTBEGIN(misc-no-recursion): files include files, down to DEPTH_MAX. */
static enum status read_file(struct pgconf *conf, const char *path, int depth, struct err *err);

static enum status read_directory(struct pgconf *conf, const char *dir, int depth, struct err *err)
{
    struct dirent **entries = NULL;
    const int count = scandir(dir, &entries, is_conf, alphasort);
    enum status status = STATUS_OK;

    if (count < 0) {
        return ERR(err, IO, "could not list \"%s\": %s", dir, strerror(errno));
    }
    for (int i = 0; i < count; i++) {
        const char *path = DIRS_PATH("%s/%s", dir, entries[i]->d_name);

        if (status == STATUS_OK && !is_directory(path)) {
            status = read_file(conf, path, depth, err);
        }
        free(entries[i]);
    }
    free(entries);
    return status;
}

/* A relative name begins in the directory of the file that has it. */
static enum status include(
    struct pgconf *conf, const char *from, const char *name, int depth, struct err *err)
{
    const int dir_length = name[0] == '/' ? 0 : (int)(strrchr(from, '/') - from + 1);
    const char *path = DIRS_PATH("%.*s%s", dir_length, from, name);

    if (depth > DEPTH_MAX || !file_exists(path) ||
        (conf->within != NULL && !dirs_lies_in(path, conf->within))) {
        tree_append(conf->missing, tree_string(conf->tree, name));
        return STATUS_OK;
    }
    if (is_directory(path)) {
        return read_directory(conf, path, depth, err);
    }
    return read_file(conf, path, depth, err);
}

/* A server may run on with an invalid line, so such a line counts with what it seems to mean. */
static enum status take_line(
    struct pgconf *conf, const char *path, const struct conf_line *line, bool takes_all, int depth,
    struct err *err)
{
    char *bytes = malloc(line->name.length + 1 + line->value.length + 1);
    enum status status = STATUS_OK;
    struct text name;
    struct text value;

    ASSERT(bytes != NULL);
    text_init(&name, bytes, line->name.length + 1);
    text_init(&value, &bytes[name.size], line->value.length + 1);
    conf_line_get_name(line, &name);
    conf_line_get_value(line, &value);
    if (line->include != CONF_INCLUDE_NONE) {
        status = include(conf, path, value.data, depth + 1, err);
    } else if (takes_all || conf->takes_generated(name.data)) {
        tree_put(conf->tree, conf->parameters, name.data, tree_string(conf->tree, value.data));
    }
    free(bytes);
    return status;
}

static enum status read_file(struct pgconf *conf, const char *path, int depth, struct err *err)
{
    char *text = NULL;
    enum status status = file_read_alloc(path, PGCONF_FILE_BYTES, &text, NULL, err);
    bool takes_all = true;
    struct conf_reader reader;
    struct conf_line line;

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    if (settings_is_generated(text)) {
        conf->has_generated = true;
        takes_all = conf->takes_generated == NULL;
    }
    reader = conf_line_begin(text);
    while (status == STATUS_OK && conf_line_next(&reader, &line)) {
        if (line.has_value) {
            status = take_line(conf, path, &line, takes_all, depth, err);
        }
    }
    free(text);
    return status;
}
/* NOLINTEND(misc-no-recursion) */

enum status pgconf_read(struct pgconf *conf, const char *path, struct err *err)
{
    if (conf->parameters == NULL) {
        conf->parameters = tree_map(conf->tree);
        conf->missing = tree_list(conf->tree);
    }
    if (!tree_full(conf->tree) && read_file(conf, path, 0, err) != STATUS_OK) {
        return err->status;
    }
    if (tree_full(conf->tree)) {
        return ERR(err, FULL, "out of memory while reading the parameters of \"%s\"", path);
    }
    return STATUS_OK;
}
