#include "conf/options.h"

#include <string.h>

#include "base/assert.h"
#include "base/text.h"

#define OWN_MAX 12

/* Options that the daemon gives itself, or that would defeat what it wants the program for. */
static const char *const own[][OWN_MAX] = {
    [OPTIONS_INITDB] = {"pgdata",   "nosync", "pwfile",      "sync-only",          "version"},
    [OPTIONS_BASEBACKUP] =
        { "pgdata", "format", "wal-method",                                                   "xlog-method",    "gzip",                                                   "version", "dbname", "host",
                        "port", "username", "password"},
    [OPTIONS_REWIND] =
        {                                         "target-pgdata",                                                 "source-pgdata",  "source-server", "write-recovery-conf", "dry-run",
                        "restore-target-wal", "config-file", "no-ensure-shutdown", "version", "help"},
};

struct option {
    const struct node *node; /* It has the value, if it has a key. */
    const char *name;        /* After the dashes. NULL: this is no option. */
    size_t length;           /* Of the name. A value may follow it. */
    size_t dashes;
};

static struct option read_option(const struct node *item)
{
    const struct node *node = item->kind == NODE_MAP ? item->first : item;
    const char *text = node == NULL ? NULL : node->key != NULL ? node->key : node->text;
    struct option option = {.node = node};

    if (text != NULL && (item->kind != NODE_MAP || item->count == 1)) {
        option.dashes = strspn(text, "-");
        option.name = &text[option.dashes];
        option.length = strcspn(option.name, option.dashes > 0 ? "= " : "");
    }
    return option;
}

static bool is_short(const struct option *option)
{
    return option->dashes == 1 || (option->dashes > 0 && option->length == 0);
}

static bool is_own(const struct option *option, enum options_program program)
{
    for (size_t i = 0; i < OWN_MAX && own[program][i] != NULL; i++) {
        if (strlen(own[program][i]) == option->length &&
            strncmp(own[program][i], option->name, option->length) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_dashes(const struct node *options)
{
    for (const struct node *at = options->first; at != NULL; at = at->next) {
        if (read_option(at).dashes > 0) {
            return true;
        }
    }
    return false;
}

/* A flag, or {name: value}. NULL if the tree is full. */
static struct node *make_item(struct tree *tree, const struct option *option)
{
    const char *name = tree_text_n(tree, option->name, option->length);
    const char *rest = &option->name[option->length];
    struct node *item = NULL;

    if (name == NULL) {
        return NULL;
    }
    if (option->node->key == NULL && rest[0] == '\0') {
        return tree_string(tree, name);
    }
    item = tree_map(tree);
    if (item != NULL) {
        tree_put(
            tree, item, name,
            rest[0] != '\0' ? tree_string(tree, &rest[1]) : tree_copy(tree, option->node));
    }
    return item;
}

const struct node *options_without_dashes(struct tree *tree, const struct node *options)
{
    struct node *list = NULL;

    if (options == NULL || !has_dashes(options)) {
        return options;
    }
    list = tree_list(tree);
    for (const struct node *at = options->first; at != NULL && list != NULL; at = at->next) {
        const struct option option = read_option(at);

        if (option.name == NULL) {
            tree_append(list, at->key == NULL ? tree_copy(tree, at) : NULL);
        } else if (!is_short(&option)) {
            tree_append(list, make_item(tree, &option));
        }
    }
    return list;
}

void options_check(
    const struct node *options, enum options_program program, struct problems *problems)
{
    ASSERT(program < ARRAY_SIZE(own));
    for (const struct node *at = options == NULL ? NULL : options->first; at != NULL;
         at = at->next) {
        const struct option option = read_option(at);
        const uint32_t first = problems->count;

        if (option.name == NULL) {
            problem_error(problems, at, "is not an option; specify a flag, or one {option: value}");
        } else if (is_short(&option)) {
            problem_mistake(
                problems, at, "\"%s\" is ignored; use the long name of the option, such as verbose",
                option.name - option.dashes);
        } else if (is_own(&option, program)) {
            problem_error(
                problems, at,
                "the daemon sets the option \"%.*s\" itself; remove it from this list",
                (int)option.length, option.name);
        }
        if (option.dashes > 0) {
            problems_tolerate(problems, first);
        }
    }
}

/* Those of versions 13 to 18. initdb takes the beginning of a name too. */
static const char *const initdb_names[] = {
    "allow-group-access",
    "auth",
    "auth-host",
    "auth-local",
    "builtin-locale",
    "data-checksums",
    "debug",
    "discard-caches",
    "encoding",
    "icu-locale",
    "icu-rules",
    "lc-collate",
    "lc-ctype",
    "lc-messages",
    "lc-monetary",
    "lc-numeric",
    "lc-time",
    "locale",
    "locale-provider",
    "no-clean",
    "noclean",
    "no-data-checksums",
    "no-instructions",
    "no-locale",
    "no-sync",
    "nosync",
    "no-sync-data-files",
    "set",
    "sync-method",
    "text-search-config",
    "username",
    "wal-segsize",
    "waldir"};

/* The option that was meant; NULL if the name is right, or may be one of another vendor. */
static const char *find_meant(const char *name)
{
    const char *meant = NULL;

    for (size_t i = 0; i < ARRAY_SIZE(initdb_names); i++) {
        if (text_starts_with(initdb_names[i], name)) {
            return NULL;
        }
        if (strlen(name) <= strlen(initdb_names[i]) + 1 && text_is_near(name, initdb_names[i])) {
            meant = meant == NULL ? initdb_names[i] : meant;
        }
    }
    return meant;
}

void options_check_initdb(const struct node *options, struct problems *problems)
{
    for (const struct node *at = options == NULL ? NULL : options->first; at != NULL;
         at = at->next) {
        const struct option option = read_option(at);
        char name[64];
        struct text text;

        if (option.name == NULL || is_short(&option)) {
            continue;
        }
        text_init(&text, name, sizeof name);
        text_add_bytes(&text, option.name, strcspn(option.name, "= "));
        if (text_equal(name, "pwprompt") || text_equal(name, "show")) {
            problem_mistake(
                problems, at,
                "with \"%s\", initdb does not create a database unattended; remove it", name);
        } else if (find_meant(name) != NULL) {
            problem_mistake(
                problems, at, "initdb has no option \"%s\"; did you mean \"%s\"?", name,
                find_meant(name));
        }
    }
}
