#include "cli/setup/passwords_sys.h"

#include <stdio.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/path.h"
#include "base/words.h"
#include "cli/provision/settle_node.h"
#include "conf/tls.h"
#include "conf/tree_yaml.h"

static bool is_marked(const char *path)
{
    char line[sizeof WORDS_PASSFILE] = "";
    FILE *file = fopen(path, "re");
    const bool has_line = file != NULL && fgets(line, sizeof line, file) != NULL;

    if (file != NULL) {
        (void)fclose(file);
    }
    return has_line && text_equal(line, WORDS_PASSFILE);
}

/* Older versions wrote no mark, but the default places are the daemon's unless the settings name
 * one of them. */
static enum status remove_file(const char *path, const char *named, struct err *err)
{
    return file_exists(path) && (is_marked(path) || named == NULL || !text_equal(path, named))
               ? file_remove(path, err)
               : STATUS_OK;
}

enum status passwords_remove_files(const struct node *root, const char *store_dir, struct err *err)
{
    const char *named = node_text(tree_get(root, "postgresql.pgpass"));
    const char *data_dir = node_text(tree_get(root, "postgresql.data_dir"));
    char path[2 * PLACE_PATH_SIZE];
    enum status status = named == NULL ? STATUS_OK : remove_file(named, named, err);

    if (status == STATUS_OK && data_dir != NULL && data_dir[0] == '/') {
        int length = (int)strlen(data_dir);

        while (length > 1 && data_dir[length - 1] == '/') {
            length--;
        }
        path_print(path, sizeof path, "%.*s.pgpass", length, data_dir);
        status = remove_file(path, named, err);
    }
    if (status == STATUS_OK && store_dir != NULL && store_dir[0] == '/') {
        path_print(path, sizeof path, "%s/pgpass", store_dir);
        status = remove_file(path, named, err);
        path_print(path, sizeof path, "%s/" CONF_TLS_NODE_FILE, store_dir);
        status = status == STATUS_OK ? remove_file(path, NULL, err) : status;
    }
    return status;
}

/* Such as sslpassword and PGPASSWORD. restapi.auth is "name:password". */
static const struct node *find_password(const struct node *root)
{
    const size_t length = strlen("password");
    struct tree_walk walk;

    tree_walk_init(&walk, root);
    while (tree_walk_next(&walk)) {
        const char *key = node_text(walk.node) == NULL ? NULL : walk.node->key;

        if (key != NULL && (text_equal(key, "auth") || text_ends_with(key, "authority_secret") ||
                            (strlen(key) >= length &&
                             text_equal_nocase(&key[strlen(key) - length], "password")))) {
            return walk.node;
        }
    }
    return NULL;
}

enum status passwords_move_settings(
    struct ctl *ctl, const char *path, const char *to, const struct place_user *user,
    struct err *err)
{
    struct node *root = NULL;
    struct text text = ctl->text;

    if (settle_read(ctl, path, &root, err) != STATUS_OK ||
        passwords_remove_files(root, NULL, err) != STATUS_OK) {
        return err->status;
    }
    for (const struct node *at = find_password(root); at != NULL; at = find_password(root)) {
        (void)tree_remove(at->parent, at->key);
    }
    text_add(&text, "# The settings of a node that was undone, without their passwords.\n");
    if (tree_yaml_print(root, &text, err) != STATUS_OK ||
        place_file(to, text.data, user, NULL, err) != STATUS_OK) {
        return err->status;
    }
    return file_remove(path, err);
}
