#include "cli/upgrade/dirs_sys.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/path.h"
#include "cli/kit/node_sys.h"
#include "pgctl/format/owned.h"

/* --- Paths --- */

/* With `needs_owner` the owner of `old` must also have the directory above `fresh`. */
static bool is_on_volume_of(const char *fresh, const char *old, bool needs_owner)
{
    char existing[UPGRADE_PATH_SIZE];
    struct stat above;
    struct stat info;

    dirs_find_existing(fresh, existing);
    return stat(old, &info) != 0 || (stat(existing, &above) == 0 && above.st_dev == info.st_dev &&
                                     (!needs_owner || above.st_uid == info.st_uid));
}

/* Where the path names the old version, as in /var/lib/postgresql/15/demo; NULL: nowhere. */
static const char *find_version(const struct upgrade *upgrade, const char *path)
{
    return strstr(path, DIRS_PATH("/%u/", upgrade->from));
}

/* Without a directory of that version in the path, the version is added to its end. */
static void name_new(const struct upgrade *upgrade, const char *old, char fresh[UPGRADE_PATH_SIZE])
{
    const char *at = find_version(upgrade, old);

    if (at == NULL) {
        (void)snprintf(fresh, UPGRADE_PATH_SIZE, "%.1000s-%u", old, upgrade->to);
    } else {
        path_print(
            fresh, UPGRADE_PATH_SIZE, "%.*s/%u%s", (int)(at - old), old, upgrade->to,
            strchr(at + 1, '/'));
    }
}

/* The old one may be a link to another volume, or lie on one that has the name of its version. */
static void name_new_data(struct upgrade *upgrade)
{
    char real[UPGRADE_PATH_SIZE];

    dirs_resolve(upgrade->old_data, real);
    name_new(upgrade, upgrade->old_data, upgrade->new_data);
    if (!is_on_volume_of(upgrade->new_data, real, false)) {
        name_new(upgrade, real, upgrade->new_data);
    }
    if (!is_on_volume_of(upgrade->new_data, real, false)) {
        (void)snprintf(upgrade->new_data, UPGRADE_PATH_SIZE, "%.1000s-%u", real, upgrade->to);
    }
}

/* If the old directory is all that PostgreSQL has of its volume, the new one lies in it. */
static void name_new_wal(
    const struct upgrade *upgrade, const char *old, char fresh[UPGRADE_PATH_SIZE])
{
    const char *earlier = strstr(old, "/" OWNED_WAL_PREFIX);
    const int length = earlier != NULL ? (int)(earlier - old) : (int)strlen(old);

    if (old[0] == '\0' || fresh[0] != '\0') {
        return;
    }
    name_new(upgrade, old, fresh);
    if (earlier != NULL || !is_on_volume_of(fresh, old, true)) {
        path_print(
            fresh, UPGRADE_PATH_SIZE, "%.*s/" OWNED_WAL_PREFIX "%u", length, old, upgrade->to);
    }
}

static void find_wal(const char *data, char wal[UPGRADE_PATH_SIZE])
{
    const char *link = DIRS_PATH("%s/pg_wal", data);
    char target[UPGRADE_PATH_SIZE];
    ssize_t length;

    length = readlink(link, target, sizeof target - 1);
    target[length > 0 ? length : 0] = '\0';
    if (length > 0 && target[0] != '/') {
        dirs_resolve(link, target);
    }
    dirs_copy_path(wal, dirs_lies_in(target, data) ? "" : target);
}

static void find_clone_wal(const struct node *basebackup, char wal[UPGRADE_PATH_SIZE])
{
    const char *path = node_text(tree_child(basebackup, "waldir"));

    for (const struct node *at = basebackup == NULL ? NULL : basebackup->first;
         at != NULL && path == NULL; at = at->next) {
        path = node_text(tree_child(at, "waldir"));
    }
    dirs_copy_path(wal, path == NULL ? "" : path);
}

void dirs_find(
    const struct conf_postgresql *conf, const struct node *basebackup, struct upgrade *upgrade)
{
    struct this_node_config config;

    this_node_find_config(conf, upgrade->old_data, &config);
    text_copy_cut(upgrade->old_config, sizeof upgrade->old_config, config.dir);
    text_copy_cut(upgrade->base_name, sizeof upgrade->base_name, config.base_name);
    find_wal(upgrade->old_data, upgrade->old_wal);
    find_clone_wal(basebackup, upgrade->old_clone_wal);
    if (upgrade->new_data[0] == '\0') {
        name_new_data(upgrade);
    }
    if (upgrade->old_config[0] != '\0' && upgrade->new_config[0] == '\0') {
        name_new(upgrade, upgrade->old_config, upgrade->new_config);
    }
    find_wal(upgrade->new_data, upgrade->new_wal);
    name_new_wal(upgrade, upgrade->old_wal, upgrade->new_wal);
    name_new_wal(upgrade, upgrade->old_clone_wal, upgrade->new_clone_wal);
}

bool dirs_config_is_shared(const struct upgrade *upgrade)
{
    return find_version(upgrade, upgrade->old_config) == NULL ||
           dirs_lies_in(upgrade->old_data, upgrade->old_config);
}

static void add_move(struct moves *moves, const char *old, const char *fresh, bool is_back)
{
    moves_add(moves, (struct move){.from = is_back ? fresh : old, .to = is_back ? old : fresh});
}

void dirs_moves(const struct upgrade *upgrade, bool is_back, struct moves *moves)
{
    moves->count = 0;
    add_move(moves, upgrade->old_data, upgrade->new_data, is_back);
    add_move(moves, upgrade->old_wal, upgrade->new_wal, is_back);
    add_move(moves, upgrade->old_clone_wal, upgrade->new_clone_wal, is_back);
    if (is_back || !dirs_config_is_shared(upgrade)) {
        add_move(moves, upgrade->old_config, upgrade->new_config, is_back);
    } else {
        moves_add(
            moves, (struct move){
                       .from = upgrade->old_config, .to = upgrade->new_config, .is_shared = true});
    }
    /* A directory such as /usr/bin has other programs as well. */
    if (find_version(upgrade, upgrade->old_programs) != NULL) {
        add_move(moves, upgrade->old_programs, upgrade->new_programs, is_back);
    }
}

void dirs_config_file(const struct upgrade *upgrade, bool is_new, char path[UPGRADE_FILE_SIZE])
{
    const char *config = is_new ? upgrade->new_config : upgrade->old_config;
    const char *data = is_new ? upgrade->new_data : upgrade->old_data;

    path_print(
        path, UPGRADE_FILE_SIZE, "%s/%s.conf", config[0] != '\0' ? config : data,
        upgrade->base_name);
}

/* --- Walks --- */

struct tablespace_walk {
    char prefix[16]; /* "PG_15_" */
    dirs_visitor *visit;
    void *context;
};

static enum status visit_if_of_version(
    const char *path, const char *name, void *context, struct err *err)
{
    const struct tablespace_walk *walk = context;

    return text_starts_with(name, walk->prefix) ? walk->visit(path, name, walk->context, err)
                                                : STATUS_OK;
}

static enum status enter_tablespace(
    const char *path, const char *name, void *context, struct err *err)
{
    char real[UPGRADE_PATH_SIZE];

    (void)name;
    dirs_resolve(path, real);
    return dirs_each(real, visit_if_of_version, context, err);
}

/* Visits the folder that this version has in each tablespace of a data directory. */
static enum status each_tablespace(
    const char *data, uint32_t version, dirs_visitor *visit, void *context, struct err *err)
{
    struct tablespace_walk walk = {.visit = visit, .context = context};

    (void)snprintf(walk.prefix, sizeof walk.prefix, "PG_%u_", version);
    return dirs_each(DIRS_PATH("%s/pg_tblspc", data), enter_tablespace, &walk, err);
}

/* --- The new ones --- */

static enum status refuse_entry(const char *path, const char *name, void *context, struct err *err)
{
    (void)name;
    return ERR(
        err, INVALID, "\"%s\" already exists; remove it if no server needs it",
        context != NULL ? (const char *)context : path);
}

static enum status refuse_if_inside(
    const char *path, const char *name, void *context, struct err *err)
{
    (void)name;
    return dirs_lies_in(path, context) ? ERR(err, INVALID,
                                             "\"%s\" is inside the old data directory, and would "
                                             "be removed with it: move it out first",
                                             path)
                                       : STATUS_OK;
}

/* An empty directory of ours is as good as none. */
static enum status check_place(const char *dir, const char *what, struct err *err)
{
    char existing[UPGRADE_PATH_SIZE];

    if (dir[0] == '\0') {
        return STATUS_OK;
    }
    dirs_find_existing(dir, existing);
    if (!file_is_writable(file_exists(dir) ? dir : existing)) {
        return ERR(
            err, INVALID,
            "the new %s would be in \"%s\", where the PostgreSQL user cannot write: make it an "
            "empty directory owned by that user",
            what, dir);
    }
    text_copy_cut(existing, sizeof existing, dir);
    return dirs_each(dir, refuse_entry, existing, err);
}

static enum status check_data(const struct upgrade *upgrade, struct err *err)
{
    char existing[UPGRADE_PATH_SIZE];

    dirs_find_existing(upgrade->new_data, existing);
    if (upgrade->new_data[0] != '/' || strchr(upgrade->new_data + 1, '/') == NULL) {
        return ERR(
            err, INVALID,
            "the new data cannot be in \"%s\": --data-dir must be an absolute path that is at "
            "least two levels deep",
            upgrade->new_data);
    }
    if (file_exists(upgrade->new_data)) {
        return ERR(
            err, INVALID,
            "\"%s\" already exists; remove it, or specify another directory with --data-dir",
            upgrade->new_data);
    }
    if (!is_on_volume_of(upgrade->new_data, upgrade->old_data, false) ||
        dirs_lies_in(existing, upgrade->old_data)) {
        return ERR(
            err, INVALID,
            "the new data must be next to \"%s\" on the same volume, and \"%s\" is not: correct "
            "--data-dir. If the old data are at the top of their volume, first move them into a "
            "subdirectory",
            upgrade->old_data, upgrade->new_data);
    }
    return file_is_writable(existing)
               ? STATUS_OK
               : ERR(err, INVALID,
                     "the PostgreSQL user cannot create \"%s\": allow it to write to \"%s\", or "
                     "specify another directory on that volume with --data-dir",
                     upgrade->new_data, existing);
}

enum status dirs_check(const struct upgrade *upgrade, struct err *err)
{
    char old[UPGRADE_PATH_SIZE];
    enum status status = check_data(upgrade, err);

    text_copy_cut(old, sizeof old, upgrade->old_data);
    status = status != STATUS_OK ? status : check_place(upgrade->new_config, "configuration", err);
    status = status != STATUS_OK ? status : check_place(upgrade->new_wal, "WAL", err);
    status = status != STATUS_OK ? status : check_place(upgrade->new_clone_wal, "WAL", err);
    status = status != STATUS_OK ? status : refuse_if_inside(upgrade->store, "", old, err);
    status = status != STATUS_OK ? status : refuse_if_inside(upgrade->old_config, "", old, err);
    status = status != STATUS_OK ? status
                                 : each_tablespace(old, upgrade->from, refuse_if_inside, old, err);
    return status != STATUS_OK ? status
                               : each_tablespace(old, upgrade->to, refuse_entry, NULL, err);
}

static enum status print_path(const char *path, const char *name, void *context, struct err *err)
{
    (void)name;
    (void)err;
    if (file_exists(path)) {
        (void)fprintf(context, ", \"%s\"", path);
    }
    return STATUS_OK;
}

void dirs_print_new(const struct upgrade *upgrade, FILE *out)
{
    struct err err;

    (void)fprintf(out, "\"%s\"", upgrade->new_data);
    (void)print_path(upgrade->new_config, "", out, &err);
    (void)print_path(upgrade->new_wal, "", out, &err);
    if (each_tablespace(upgrade->old_data, upgrade->to, print_path, out, &err) != STATUS_OK) {
        (void)fprintf(out, ", and perhaps in tablespaces (%s)", err.text);
    }
}

/* --- Removal --- */

static enum status remove_entry(const char *path, const char *name, void *context, struct err *err)
{
    (void)context;
    return text_equal(name, "lost+found") || text_starts_with(name, OWNED_WAL_PREFIX)
               ? STATUS_OK
               : file_remove_tree(path, err);
}

/* A mount point stays, and so does a directory that somebody else has made for us. */
static enum status remove_dir(const char *dir, struct err *err)
{
    const enum status status = dirs_each(dir, remove_entry, NULL, err);

    if (status == STATUS_OK && rmdir(dir) == 0) {
        return file_sync_parent(dir, err);
    }
    return status;
}

enum status dirs_remove_new(const struct upgrade *upgrade, struct err *err)
{
    enum status status = each_tablespace(upgrade->old_data, upgrade->to, remove_entry, NULL, err);

    if (status == STATUS_OK && !dirs_lies_in(upgrade->old_config, upgrade->new_config)) {
        status = remove_dir(upgrade->new_config, err);
    }
    if (status == STATUS_OK && !dirs_lies_in(upgrade->old_wal, upgrade->new_wal)) {
        status = remove_dir(upgrade->new_wal, err);
    }
    status = status != STATUS_OK
                 ? status
                 : file_remove_tree(DIRS_PATH("%s" OWNED_STASH_ENDING, upgrade->new_data), err);
    status = status != STATUS_OK ? status : file_remove_tree(upgrade->new_data, err);
    return status != STATUS_OK ? status : file_remove_tree(UPGRADE_REST(upgrade), err);
}

/* The data directory comes last, because its links say where the rest is. */
enum status dirs_empty_old(const struct upgrade *upgrade, struct err *err)
{
    enum status status = each_tablespace(upgrade->old_data, upgrade->from, remove_entry, NULL, err);

    status = status != STATUS_OK ? status : dirs_each(upgrade->old_wal, remove_entry, NULL, err);
    return status != STATUS_OK ? status : remove_dir(upgrade->old_data, err);
}

enum status dirs_remove_old(const struct upgrade *upgrade, struct err *err)
{
    char old[UPGRADE_PATH_SIZE];
    enum status status;

    dirs_resolve(upgrade->old_data, old);
    status = each_tablespace(upgrade->new_data, upgrade->to, refuse_if_inside, old, err);
    status = status != STATUS_OK ? status : refuse_if_inside(upgrade->new_data, "", old, err);
    if (status == STATUS_OK && dirs_lies_in(upgrade->old_wal, upgrade->new_wal)) {
        status =
            ERR(err, INVALID,
                "the new version also keeps its WAL in \"%s\", so nothing was removed. Keep that "
                "directory, manually remove only the old data directory \"%s\", and run this "
                "command again",
                upgrade->old_wal, upgrade->old_data);
    }
    if (status == STATUS_OK && !dirs_config_is_shared(upgrade) &&
        !dirs_lies_in(upgrade->new_config, upgrade->old_config) &&
        !dirs_lies_in(upgrade->store, upgrade->old_config)) {
        status = remove_dir(upgrade->old_config, err);
    }
    status = status != STATUS_OK ? status : dirs_empty_old(upgrade, err);
    status = status != STATUS_OK ? status : remove_dir(upgrade->old_wal, err);
    status = status != STATUS_OK ? status : remove_dir(old, err);
    status = status != STATUS_OK ? status : file_remove_tree(UPGRADE_REST(upgrade), err);
    /* It may have been a link to that directory. */
    return status != STATUS_OK || file_exists(upgrade->old_data)
               ? status
               : file_remove_tree(upgrade->old_data, err);
}
