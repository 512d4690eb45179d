#include "cli/kit/pgconf_sys.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "cli/kit/dirs_sys.h"
#include "pgctl/format/settings.h"

#define DEPTH_MAX 10 /* As in PostgreSQL. */
#define BLANKS    " \t\r"

/* --- One line --- */

struct setting {
    const char *name;
    const char *value;
};

static bool is_octal(char letter)
{
    return letter >= '0' && letter <= '7';
}

/* `at` follows a backslash. Returns the place after the escape. */
static const char *read_escape(const char *at, char *byte)
{
    static const char letters[] = "bfnrt";
    static const char meanings[] = "\b\f\n\r\t";
    const char *letter = strchr(letters, *at);
    unsigned number = 0;

    if (letter != NULL) {
        *byte = meanings[letter - letters];
        return at + 1;
    }
    if (!is_octal(*at)) {
        *byte = *at;
        return at + 1;
    }
    for (int digits = 0; digits < 3 && is_octal(*at); digits++, at++) {
        number = number * 8 + (unsigned)(*at - '0');
    }
    *byte = (char)number;
    return at;
}

/* `value` follows a quote, and becomes the text up to the closing one. */
static void unquote(char *value)
{
    const char *from = value;
    char *to = value;

    while (*from != '\0') {
        if (from[0] == '\\' && from[1] != '\0') {
            from = read_escape(from + 1, to++);
        } else if (from[0] != '\'') {
            *to++ = *from++;
        } else if (from[1] == '\'') {
            *to++ = '\'';
            from += 2;
        } else {
            break;
        }
    }
    *to = '\0';
}

/* Takes the line apart in its place. False if it sets nothing. The "=" is optional. */
static bool read_line(char *line, struct setting *setting)
{
    char *name = line + strspn(line, BLANKS);
    const size_t length = strcspn(name, BLANKS "='#");
    char *value = name + length + strspn(name + length, BLANKS "=");

    if (length == 0 || *value == '\0' || *value == '#') {
        return false;
    }
    if (*value == '\'') {
        value++;
        unquote(value);
    } else {
        value[strcspn(value, BLANKS "#")] = '\0';
    }
    name[length] = '\0';
    for (char *at = name; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    *setting = (struct setting){.name = name, .value = value};
    return true;
}

/* --- Files --- */

static bool is_include(const char *name)
{
    return text_equal(name, "include") || text_equal(name, "include_if_exists") ||
           text_equal(name, "include_dir");
}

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

static enum status read_file(struct pgconf *conf, const char *path, int depth, struct err *err)
{
    char *text = NULL;
    enum status status = file_read_alloc(path, PGCONF_FILE_BYTES, &text, NULL, err);
    bool takes_all = true;

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    if (settings_is_generated(text)) {
        conf->has_generated = true;
        takes_all = conf->takes_generated == NULL;
    }
    for (char *rest = text; rest != NULL && status == STATUS_OK;) {
        struct setting line;

        if (!read_line(strsep(&rest, "\n"), &line)) {
            continue;
        }
        if (is_include(line.name)) {
            status = include(conf, path, line.value, depth + 1, err);
        } else if (takes_all || conf->takes_generated(line.name)) {
            tree_put(conf->tree, conf->parameters, line.name, tree_string(conf->tree, line.value));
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
        return ERR(err, FULL, "there is no memory for the parameters of \"%s\"", path);
    }
    return STATUS_OK;
}
