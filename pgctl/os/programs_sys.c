#include "pgctl/os/programs_sys.h"

#include <errno.h>
#include <langinfo.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/layout.h"
#include "base/path.h"
#include "base/text.h"
#include "conf/method.h"
#include "pgctl/version.h"

#define PATH_SIZE 1024

uint32_t programs_major(const char *version)
{
    static const char before[] = "(PostgreSQL) ";
    const char *number = strstr(version, before);

    return number == NULL ? 0 : (uint32_t)strtoul(number + sizeof before - 1, NULL, 10);
}

bool programs_are_in(const char *dir, const char *postgres)
{
    char path[PATH_SIZE];
    struct stat info;

    return path_print(path, sizeof path, "%s/%s", dir, postgres) && stat(path, &info) == 0 &&
           S_ISREG(info.st_mode) && access(path, X_OK) == 0;
}

/* The other programs are beside the server itself, not beside a link to it. */
static void follow_link(const char *postgres, char *dir, size_t size)
{
    char link[PATH_SIZE];
    char *real;
    char *slash;

    path_print(link, sizeof link, "%s/%s", dir, postgres);
    real = realpath(link, NULL);
    slash = real == NULL ? NULL : strrchr(real, '/');
    if (slash != NULL && (size_t)(slash - real) < size) {
        *slash = '\0';
        text_copy_cut(dir, size, real);
    }
    free(real);
}

static bool find_in_path(const char *postgres, const char *path, char *dir, size_t size)
{
    for (const char *at = path; *at != '\0';) {
        const size_t length = strcspn(at, ":");

        /* A relative one would mean another directory for each program that is run. */
        if (at[0] == '/' && length < size) {
            memcpy(dir, at, length);
            dir[length] = '\0';
            if (programs_are_in(dir, postgres)) {
                follow_link(postgres, dir, size);
                return true;
            }
        }
        at += length + (at[length] == ':');
    }
    return false;
}

static bool find_version(
    const char *postgres, const char *root, uint32_t major, char *dir, size_t size)
{
    for (enum layout_id id = 0; id < LAYOUT_COUNT; id++) {
        const struct layout *layout = layout_get(id);
        char programs[LAYOUT_TEXT_SIZE];
        struct text text;

        text_init(&text, dir, size);
        text_addf(&text, "%s%s", root, layout_fill(layout->programs, major, programs));
        if (layout_has_versions(layout) && !text_overflowed(&text) &&
            programs_are_in(dir, postgres)) {
            return true;
        }
    }
    return false;
}

bool programs_find(
    const char *postgres, const char *path, const char *root, uint32_t major, char *dir,
    size_t size)
{
    if (find_in_path(postgres, path, dir, size)) {
        return true;
    }
    if (major != 0) {
        return find_version(postgres, root, major, dir, size);
    }
    for (uint32_t at = PROGRAMS_MAJOR_LAST; at >= PG_MAJOR_MIN; at--) {
        if (find_version(postgres, root, at, dir, size)) {
            return true;
        }
    }
    return false;
}

/* A word that a shell replaces, or that is part of its language. */
static bool is_for_shell(const char *word)
{
    static const char *const words[] = {".",      ":",     "case",   "cd",     "command", "eval",
                                        "exec",   "exit",  "export", "for",    "if",      "read",
                                        "set",    "trap",  "type",   "time",   "then",    "umask",
                                        "ulimit", "unset", "wait",   "source", "until",   "while"};

    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        if (text_equal(word, words[i])) {
            return true;
        }
    }
    return word[0] == '\0' || strpbrk(word, "'\"`$(){}[]=;&|<>*?~!#\\") != NULL;
}

bool programs_miss(const char *command, const char *path, char *program, size_t size)
{
    const char *start = command + strspn(command, " \t\n");
    const size_t length = strcspn(start, " \t\n");
    char dir[PATH_SIZE];

    if (length >= size) {
        return false;
    }
    memcpy(program, start, length);
    program[length] = '\0';
    if (is_for_shell(program)) {
        return false;
    }
    return strchr(program, '/') != NULL ? program[0] == '/' && access(program, X_OK) == -1
                                        : !find_in_path(program, path, dir, sizeof dir);
}

static bool has_word(const struct node *list, const char *word)
{
    for (const struct node *at = list == NULL ? NULL : list->first; at != NULL; at = at->next) {
        if (text_equal(at->text, word)) {
            return true;
        }
    }
    return false;
}

static bool is_command(const struct conf *conf, const struct node *node)
{
    static const char *const names[] = {
        "pre_promote", "before_stop", "post_bootstrap", "post_init"};
    const char *section = node->parent == NULL ? NULL : node->parent->key;

    if (section == NULL || node->key == NULL || node_text(node) == NULL || node->text[0] == '\0') {
        return false;
    }
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (text_equal(node->key, names[i])) {
            return true;
        }
    }
    return text_equal(section, "callbacks") ||
           (text_equal(node->key, "command") &&
            (text_equal(section, conf->bootstrap.method) ||
             has_word(method_list(&conf->postgresql), section)));
}

bool programs_know_locale(const char *name)
{
    const locale_t locale = newlocale(LC_ALL_MASK, name, (locale_t)0);

    if (locale == (locale_t)0) {
        return false;
    }
    freelocale(locale);
    return true;
}

static const char *locale_of_environment(const char *category)
{
    const char *const variables[] = {"LC_ALL", category, "LANG"};

    for (size_t i = 0; i < ARRAY_SIZE(variables); i++) {
        const char *name = getenv(variables[i]);

        if (name != NULL && name[0] != '\0') {
            return name;
        }
    }
    return "C";
}

bool programs_locale_allows_utf8(const char *name, const char *category)
{
    const char *chosen = name != NULL ? name : locale_of_environment(category);
    locale_t locale;
    bool is_utf8;

    if (text_equal(chosen, "C") || text_equal(chosen, "POSIX")) {
        return true;
    }
    locale = newlocale(LC_CTYPE_MASK, chosen, (locale_t)0);
    if (locale == (locale_t)0) {
        return false;
    }
    is_utf8 = text_equal(nl_langinfo_l(CODESET, locale), "UTF-8");
    freelocale(locale);
    return is_utf8;
}

/* An option of initdb, which may stand in a map or in a list of maps. */
static bool is_locale(const struct conf *conf, const struct node *node)
{
    static const char *const names[] = {"locale", "lc-collate", "lc-ctype"};
    const struct node *options = conf->bootstrap.initdb;

    if (options == NULL || node->key == NULL || node_text(node) == NULL ||
        (node->parent != options && node->parent->parent != options)) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (text_equal(node->key, names[i])) {
            return true;
        }
    }
    return false;
}

/* Then initdb has nothing to do any more. */
static bool has_database(const struct conf *conf)
{
    char path[PATH_SIZE];

    path_print(
        path, sizeof path, "%s/PG_VERSION",
        conf->postgresql.data_dir == NULL ? "" : conf->postgresql.data_dir);
    return access(path, F_OK) == 0;
}

static void check_watchdog(const struct conf *conf, struct problems *problems)
{
    const struct conf_watchdog *watchdog = &conf->watchdog;

    if (watchdog->mode == CONF_WATCHDOG_REQUIRED && access(watchdog->device, F_OK) != 0) {
        problem_warning(
            problems, tree_get(conf->root, "watchdog.mode"),
            "this machine has no %s, so this node could never become the primary; run `modprobe "
            "softdog`, or specify automatic",
            watchdog->device);
    }
}

/* A relative path begins in a directory that initdb or a clone may still have to fill. */
static void check_custom_conf(const struct conf *conf, struct problems *problems)
{
    const char *path = conf->postgresql.custom_conf;

    if (path != NULL && path[0] == '/' && access(path, F_OK) != 0 && errno == ENOENT) {
        problem_warning(
            problems, tree_get(conf->root, "postgresql.custom_conf"),
            "this machine has no file %s, so PostgreSQL would not start; create it, or remove this "
            "line",
            path);
    }
}

void programs_check(const struct conf *conf, struct problems *problems)
{
    const char *path = getenv("PATH");
    const bool has_data = has_database(conf);
    char program[PATH_SIZE];
    struct tree_walk walk;

    tree_walk_init(&walk, conf->root);
    while (tree_walk_next(&walk)) {
        if (is_command(conf, walk.node) &&
            programs_miss(walk.node->text, path == NULL ? "" : path, program, sizeof program)) {
            problem_warning(
                problems, walk.node,
                "the program \"%s\" cannot be run on this machine; install it, make it executable, "
                "or correct its name",
                program);
        }
        if (!has_data && is_locale(conf, walk.node) && !programs_know_locale(walk.node->text)) {
            problem_warning(
                problems, walk.node,
                "this machine has no locale \"%s\", so initdb would fail; install it on all nodes "
                "(" LAYOUT_ADD_LOCALE "), or choose one from `locale -a`",
                walk.node->text);
        }
    }
    check_watchdog(conf, problems);
    check_custom_conf(conf, problems);
}

bool programs_have_locale(void)
{
    return programs_know_locale("");
}
