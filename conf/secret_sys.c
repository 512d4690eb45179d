#include "conf/secret_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "conf/env.h"
#include "conf/table.h"

#define SECRET_FILE_BYTES ((size_t)64 << 10)

struct reader {
    struct tree *tree;
    struct problems *problems;
};

enum status secret_read_password(const char *path, char **text, struct err *err)
{
    struct stat info;
    size_t length = 0;
    enum status status;

    /* A reload would wait at a pipe, and the lease would run out meanwhile. */
    if (stat(path, &info) == 0 && !S_ISREG(info.st_mode)) {
        return ERR(err, INVALID, "\"%s\" is not a regular file", path);
    }
    status = file_read_alloc(path, SECRET_FILE_BYTES, text, &length, err);
    if (status != STATUS_OK) {
        return status;
    }
    if (strlen(*text) != length) {
        return ERR(
            err, INVALID, "file \"%s\" contains a zero byte, so it may be UTF-16; save it as UTF-8",
            path);
    }
    while (length > 0 && ((*text)[length - 1] == '\n' || (*text)[length - 1] == '\r')) {
        (*text)[--length] = '\0';
    }
    if (strpbrk(*text, "\r\n") != NULL) {
        return ERR(err, INVALID, "file \"%s\" has more than one line", path);
    }
    return text_after_bom(*text)[0] == '\0' ? ERR(err, INVALID, "file \"%s\" is empty", path)
                                            : STATUS_OK;
}

/* An engine of containers mounts its secrets with the mode 444, and there is only one user. */
static bool is_open_to_all(const char *path)
{
    struct stat info;

    return !text_starts_with(path, "/run/secrets/") && stat(path, &info) == 0 &&
           (info.st_mode & S_IROTH) != 0;
}

static bool is_given(const struct node *node)
{
    return node != NULL && (node->text == NULL || node->text[0] != '\0');
}

/* A password may begin or end with one, so it stays. But nobody sees it in an editor. */
static void warn_of_blanks(const struct reader *reader, const struct node *twin, const char *text)
{
    const char last = text[strlen(text) - 1];
    const bool is_at_end = last == ' ' || last == '\t';
    const char blank = is_at_end ? last : text[0];

    if (blank == ' ' || blank == '\t') {
        problem_warning(
            reader->problems, twin,
            "the line in \"%s\" %s with a %s, which is part of the password; remove it unless that "
            "is intended",
            twin->text, is_at_end ? "ends" : "begins", blank == ' ' ? "space" : "tab");
    }
}

/* NULL if the twin gives no password. Before the twins were ours, a file could have them for other
 * programs. So no twin is a fault while the password itself is given. */
static struct node *ask_twin(
    struct reader *reader, const struct node *twin, const struct node *password, bool is_needed)
{
    struct node *found = NULL;
    char *text = NULL;
    struct err err;

    if (is_given(password) && env_origin(password) >= env_origin(twin)) {
        if (env_origin(password) == env_origin(twin)) {
            problem_warning(
                reader->problems, twin, "is ignored, because %s is also set; remove one of them",
                password->key);
        }
        return NULL;
    }
    if (twin->text == NULL) {
        problem_error(
            reader->problems, twin, "%s is not valid; specify the path of a file",
            node_kind_text(twin->kind));
    } else if (secret_read_password(twin->text, &text, &err) != STATUS_OK) {
        (is_needed && !is_given(password) ? problem_error : problem_warning)(
            reader->problems, twin,
            "%s; %sspecify a file that contains only the password, on one line, and that this user "
            "can read",
            err.text, is_given(password) ? "the inline password is used until you " : "");
    } else {
        found = tree_string(reader->tree, text_after_bom(text));
        warn_of_blanks(reader, twin, text_after_bom(text));
        if (is_open_to_all(twin->text)) {
            problem_warning(
                reader->problems, twin,
                "every user of this machine can read the password in \"%s\"; run chmod o-rwx",
                twin->text);
        }
    }
    free(text);
    return found;
}

/* `map` may be NULL. */
static void replace_twin(struct reader *reader, struct node *map, const char *key, bool is_needed)
{
    char name[TREE_PATH_MAX];
    const struct node *twin;
    struct node *password = NULL;

    (void)snprintf(name, sizeof name, "%.200s" ENV_FILE_KEY, key);
    twin = tree_child(map, name);
    if (twin == NULL) {
        return;
    }
    if (is_given(twin)) {
        password = ask_twin(reader, twin, tree_child(map, key), is_needed);
    }
    if (password != NULL) {
        password->file = twin->file;
        password->line = twin->line;
        tree_put(reader->tree, map, key, password);
    }
    (void)tree_remove(map, name);
}

static void replace_at(struct reader *reader, struct node *map, const char *path, bool is_needed)
{
    for (const char *dot = strchr(path, '.'); dot != NULL && map != NULL; dot = strchr(path, '.')) {
        char section[TREE_PATH_MAX];

        (void)snprintf(section, sizeof section, "%.*s", (int)(dot - path), path);
        map = tree_child_mutable(map, section);
        path = dot + 1;
    }
    replace_twin(reader, map, path, is_needed);
}

/* It logs in as restapi says, unless it has a login of its own. */
static bool is_needed_by_ctl(const struct node *root, const char *path)
{
    return text_starts_with(path, "ctl.") ||
           (text_starts_with(path, "restapi.auth") &&
            tree_get(root, "ctl.authentication.username") == NULL &&
            tree_get(root, "ctl.auth") == NULL && tree_get(root, "ctl.auth" ENV_FILE_KEY) == NULL);
}

void secret_read_files(
    struct tree *tree, struct node *root, enum conf_check check, struct problems *problems)
{
    static const enum conf_table_id ids[] = {
        CONF_TABLE_LOCAL, CONF_TABLE_POSTGRESQL_LOCAL, CONF_TABLE_POSTGRESQL_BOTH};
    struct reader reader = {.tree = tree, .problems = problems};
    const struct node *users = tree_get(root, "bootstrap.users");

    for (size_t i = 0; i < ARRAY_SIZE(ids); i++) {
        const struct conf_table table = conf_table(ids[i]);
        struct node *map =
            ids[i] == CONF_TABLE_LOCAL ? root : tree_child_mutable(root, "postgresql");

        for (const struct conf_key *key = table.keys; key < &table.keys[table.count]; key++) {
            if (key->type == CONF_TYPE_SECRET) {
                replace_at(
                    &reader, map, key->path,
                    check != CONF_CHECK_CTL || is_needed_by_ctl(root, key->path));
            }
        }
    }
    for (struct node *user = users == NULL ? NULL : users->first; user != NULL; user = user->next) {
        replace_twin(&reader, user, "password", check != CONF_CHECK_CTL);
    }
}
