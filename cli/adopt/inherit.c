#include "cli/adopt/inherit.h"

#include <string.h>

#include "base/text.h"

#define PATH_SIZE 4096

/* --- Variables --- */

/* A name that ends in * stands for all that begin so. */
static bool is_of_starter(const char *name)
{
    static const char *const names[] = {
        "PATRONI*",
        "PGBATON*",
        "KUBERNETES_*",
        "PYTHON*",
        "VIRTUAL_ENV*",
        "SYSTEMD_*",
        "INVOCATION_ID",
        "JOURNAL_STREAM",
        "NOTIFY_SOCKET",
        "WATCHDOG_*",
        "LISTEN_*",
        "MEMORY_PRESSURE_*",
        "MAINPID",
        "PIDFILE",
        "RUNTIME_DIRECTORY",
        "STATE_DIRECTORY",
        "LOGS_DIRECTORY",
        "CACHE_DIRECTORY",
        "CONFIGURATION_DIRECTORY",
        "CREDENTIALS_DIRECTORY",
        "HOME",
        "USER",
        "LOGNAME",
        "SHELL",
        "PWD",
        "OLDPWD",
        "SHLVL",
        "_",
        "TERM",
        "MAIL",
        "HOSTNAME",
        "LS_COLORS",
        "SSH_*",
        "SUDO_*",
        "XDG_*",
        "DBUS_*",
        "BASH_FUNC_*",
        "SUPERVISOR_*",
        "PGPASSWORD",
    };

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        const size_t length = strcspn(names[i], "*");

        if (strncmp(name, names[i], length) == 0 &&
            (names[i][length] == '*' || name[length] == '\0')) {
            return true;
        }
    }
    return false;
}

/* systemd gives each service this one. */
static bool is_usual_path(const char *assignment)
{
    static const char usual[] = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin";
    const char *rest = text_starts_with(assignment, usual) ? assignment + strlen(usual) : "other";

    return rest[0] == '\0' || text_equal(rest, ":/sbin:/bin") ||
           text_equal(rest, ":/sbin:/bin:/snap/bin") || text_equal(rest, ":/snap/bin");
}

static const char *find(const char *const *variables, const char *name)
{
    for (; *variables != NULL; variables++) {
        if (text_starts_with(*variables, name) && (*variables)[strlen(name)] == '=') {
            return *variables + strlen(name) + 1;
        }
    }
    return NULL;
}

static void inherit_password(struct tree *tree, struct node *root, const char *password)
{
    static const char *const roles[] = {"superuser", "replication", "rewind"};

    for (size_t i = 0; i < ARRAY_SIZE(roles) && password != NULL && password[0] != '\0'; i++) {
        char path[TREE_PATH_MAX];
        struct text text;

        text_init(&text, path, sizeof path);
        text_addf(&text, "postgresql.authentication.%s", roles[i]);
        if (i == 0 || tree_get(root, path) != NULL) {
            text_add(&text, ".password");
            if (tree_get(root, path) == NULL) {
                tree_put_path(tree, root, path, tree_string(tree, password));
            }
        }
    }
}

void inherit_variables(
    struct tree *tree, struct node *root, const char *const *variables, const char *const *own)
{
    const bool is_service = find(variables, "INVOCATION_ID") != NULL;
    struct node *map = tree_map(tree);

    for (const char *const *at = variables; *at != NULL && map != NULL; at++) {
        const char *equals = strchr(*at, '=');
        const char *name =
            equals == NULL || equals == *at ? NULL : tree_text_n(tree, *at, (size_t)(equals - *at));
        const char *ours = name == NULL ? NULL : find(own, name);
        const bool is_shared = ours != NULL && text_equal(ours, equals + 1) &&
                               (!is_service || text_equal(name, "LANG"));

        if (name != NULL && !is_shared && !is_of_starter(name) && !is_usual_path(*at)) {
            tree_put(tree, map, name, tree_string(tree, equals + 1));
        }
    }
    if (map != NULL && map->count > 0) {
        tree_put_path(tree, root, "postgresql.environment", map);
    }
    inherit_password(tree, root, find(variables, "PGPASSWORD"));
}

/* --- Paths --- */

static bool is_one_of(const char *key, const char *const names[], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (text_equal(key, names[i])) {
            return true;
        }
    }
    return false;
}

/* PostgreSQL reads its own parameters and runs their commands in the data directory. */
static bool is_of_patroni(const struct node *node)
{
    char path[TREE_PATH_MAX];

    tree_path(node, path);
    return strstr(path, "parameters") == NULL && strstr(path, "recovery_conf") == NULL &&
           strstr(path, "tags.") == NULL && strstr(path, ".environment.") == NULL;
}

static bool is_relative(const struct node *node)
{
    static const char *const paths[] = {"data_dir", "config_dir", "bin_dir", "pgpass", "dir",
                                        "certfile", "keyfile",    "cafile",  "cacert"};
    static const char *const commands[] = {"command",   "pre_promote", "before_stop",
                                           "on_reload", "on_restart",  "on_role_change",
                                           "on_start",  "on_stop"};
    const char *text = node_text(node);

    if (node->key == NULL || text == NULL || text[0] == '\0' || strchr("/~$\"'", text[0]) != NULL) {
        return false;
    }
    /* A program without a slash in its name is looked for in PATH. */
    return (is_one_of(node->key, paths, ARRAY_SIZE(paths)) ||
            (is_one_of(node->key, commands, ARRAY_SIZE(commands)) &&
             text[strcspn(text, " \t=/")] == '/')) &&
           is_of_patroni(node);
}

void inherit_directory(struct tree *tree, struct node *root, const char *dir)
{
    struct tree_walk walk;

    tree_walk_init(&walk, root);
    while (tree_walk_next(&walk)) {
        char bytes[PATH_SIZE];
        struct text text;
        const char *whole;

        if (!is_relative(walk.node)) {
            continue;
        }
        text_init(&text, bytes, sizeof bytes);
        text_addf(
            &text, "%s/%s", text_equal(dir, "/") ? "" : dir,
            walk.node->text + (text_starts_with(walk.node->text, "./") ? 2 : 0));
        whole = text_overflowed(&text) ? NULL : tree_text(tree, bytes);
        if (whole != NULL) {
            struct node *node = tree_child_mutable(walk.node->parent, walk.node->key);

            node->kind = NODE_STRING;
            node->text = whole;
        }
    }
}
