#include "cli/setup/undo_sys.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "base/file_sys.h"
#include "base/path.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/kit/swap_sys.h"
#include "cli/kit/watchdog_sys.h"
#include "cli/member.h"
#include "cli/pgbouncer/pooling.h"
#include "cli/prompt_sys.h"
#include "cli/provision/proxies.h"
#include "cli/provision/settle_node.h"
#include "cli/setup/from_server.h"
#include "cli/setup/passwords_sys.h"
#include "cli/setup/setup.h"
#include "conf/backup.h"

#define PATHS_MAX   8
#define SUFFIX_SIZE 32

struct undo {
    const char *store_dir;
    const char *bin_dir;                    /* NULL: the settings name none. */
    const char *data_dir;                   /* NULL: it stays. */
    char paths[PATHS_MAX][PLACE_PATH_SIZE]; /* What is moved aside, in this order. */
    size_t count;
    bool stops_server;
    bool keeps_data;       /* The user was told that the data which are there stay. */
    size_t first_settings; /* From here on they are files of settings. */
    char suffix[SUFFIX_SIZE];
};

static void add_path(struct undo *undo, const char *path)
{
    char *own = undo->paths[undo->count];

    if (file_exists(path) && text_copy(own, PLACE_PATH_SIZE, path)) {
        for (size_t end = strlen(own); end > 1 && own[end - 1] == '/'; end--) {
            own[end - 1] = '\0';
        }
        undo->count++;
    }
}

/* The settings come last, so that a command that was interrupted finds the rest again. */
static void find_paths(struct ctl *ctl, const struct node *root, struct undo *undo)
{
    static const char *const beside[] = {
        PROXIES_HAPROXY_FILE, PROXIES_PGBOUNCER_FILE, PROXIES_KEEPALIVED_FILE};
    const char *data_dir = node_text(tree_get(root, "postgresql.data_dir"));
    const char *store_dir = node_text(tree_get(root, "raft.data_dir"));
    char path[PLACE_PATH_SIZE];

    undo->count = 0;
    undo->bin_dir = node_text(tree_get(root, "postgresql.bin_dir"));
    undo->store_dir = store_dir == NULL ? "/var/lib/" PRODUCT_NAME : store_dir;
    /* An unfinished initdb or clone has no record yet. A server that runs without the daemon is
     * Patroni's, or the user's. */
    if (!undo->keeps_data && data_dir != NULL && data_dir[0] == '/' && !place_is_empty(data_dir) &&
        (file_exists(server_print(ctl, "%s/" PRODUCT_NAME ".record", data_dir)) ||
         file_exists(server_print(ctl, "%s/partial", undo->store_dir)) ||
         tree_get(root, "bootstrap." SETUP_METHOD) != NULL) &&
        (this_node_runs(undo->store_dir) || !server_may_run(data_dir))) {
        undo->data_dir = data_dir;
        add_path(undo, data_dir);
    }
    undo->keeps_data = undo->data_dir == NULL && data_dir != NULL && !place_is_empty(data_dir);
    if (undo->store_dir[0] == '/' && this_node_was_member(undo->store_dir)) {
        add_path(undo, undo->store_dir);
    }
    for (size_t i = 0; i < ARRAY_SIZE(beside); i++) {
        settle_path_beside(ctl, beside[i], path);
        add_path(undo, path);
    }
    undo->first_settings = undo->count;
    add_path(undo, server_print(ctl, "%s" SWAP_END, settle_path(ctl)));
    add_path(undo, settle_path(ctl));
}

/* A tablespace is often a volume, and a server of another version may share it. So it stays. */
static enum status name_tablespace(const char *path, const char *name, void *undo, struct err *err)
{
    char place[DIRS_PATH_SIZE];

    (void)err;
    dirs_resolve(path, place);
    if (!dirs_lies_in(place, ((const struct undo *)undo)->data_dir)) {
        (void)printf(
            "The tablespace in %s stays in place, and belongs to these data.\n"
            "Before you run setup again, move its files aside, and point the link pg_tblspc/%s at "
            "them.\n",
            place, name);
    }
    return STATUS_OK;
}

void undo_name_backups(struct ctl *ctl, const struct node *root)
{
    static struct this_node node;
    const struct node *backups;
    const char *place;
    const char *stanza;

    if (root == NULL) {
        return;
    }
    /* An undo must also work with settings that this_node_load() refuses. */
    node.file.root = tree_copy(&ctl->tree, root);
    node.postgresql.data_dir = node_text(tree_get(root, "postgresql.data_dir"));
    backups = tree_get(this_node_stored_config(&node, &ctl->tree), BACKUP_SECTION);
    stanza = node_text(tree_get(backups, "stanza"));
    place = node_text(tree_get(backups, "directory"));
    if (stanza == NULL) {
        return;
    }
    if (place == NULL) {
        place = "pgbackrest.conf";
        (void)printf("The backups stay in the repository configured in %s", place);
    } else {
        (void)printf("The backups stay in %s", place);
    }
    (void)printf(
        ", and this machine no longer adds to them.\n"
        "To create a new cluster from them, run `setup --from-backup %s --stanza %s`.\n",
        place, stanza);
}

static void tell_plan(struct undo *undo)
{
    struct err err;

    (void)printf(
        "This stops " PRODUCT_NAME
        "%s on this machine, and renames the following with the suffix %s:\n"
        "\n",
        undo->data_dir == NULL ? "" : " and PostgreSQL", undo->suffix);
    for (size_t i = 0; i < undo->count; i++) {
        (void)printf("    %s\n", undo->paths[i]);
    }
    (void)printf("\n"
                 "The passwords in the settings file and the daemon's password file are deleted.\n"
                 "If the other nodes keep running, first remove this node from their cluster: "
                 "member remove.\n");
    if (pooling_is_set_up()) {
        (void)printf("PgBouncer disconnects its clients, and returns to its state before "
                     "`pgbouncer enable`.\n");
    }
    if (undo->data_dir == NULL) {
        (void)printf("No PostgreSQL data directory is changed.\n");
    } else if (
        dirs_each(DIRS_PATH("%s/pg_tblspc", undo->data_dir), name_tablespace, undo, &err) !=
        STATUS_OK) {
        (void)printf("Warning: %s. Any tablespaces stay where they are.\n", err.text);
    }
}

/* A directory that is a volume, or a link to one, stays where it is. Its files go. */
static enum status move_file(const char *path, const char *name, void *to, struct err *err)
{
    char target[3 * PLACE_PATH_SIZE];

    path_print(target, sizeof target, "%s/%s", (const char *)to, name);
    return name[0] == '.' || text_equal(name, "lost+found") ? STATUS_OK
                                                            : file_rename(path, target, err);
}

static enum status move_aside(
    const struct undo *undo, const char *path, const char *aside, struct err *err)
{
    char to[PLACE_PATH_SIZE + SUFFIX_SIZE + 1];
    struct stat info;
    enum status status = STATUS_IO;

    if (lstat(path, &info) == 0 && !S_ISLNK(info.st_mode)) {
        status = file_rename(path, aside, err);
    } else if (stat(path, &info) != 0 || !S_ISDIR(info.st_mode)) {
        return file_rename(path, aside, err);
    }
    if (status == STATUS_OK || !S_ISDIR(info.st_mode)) {
        return status;
    }
    path_print(to, sizeof to, "%s/%s", path, undo->suffix);
    status = file_make_dirs(to, 0700, err) == STATUS_OK ? dirs_each(path, move_file, to, err)
                                                        : err->status;
    if (status == STATUS_OK) {
        (void)printf(
            "%s is a mount point or a link, so its files were moved to %s.%s\n", path, to,
            undo->data_dir != NULL && path == undo->paths[0]
                ? " Move them elsewhere before you run setup again."
                : "");
    }
    return status;
}

static int stop_server(void *argument)
{
    const struct undo *undo = argument;
    const struct conf_postgresql conf = {.bin_dir = undo->bin_dir};
    char programs[THIS_NODE_PATH_SIZE];
    struct err err;

    if (!this_node_find_programs(&conf, server_read_version(undo->data_dir), programs)) {
        return ctl_error("this machine has no pg_ctl for the data in \"%s\"", undo->data_dir);
    }
    if (server_stop(programs, undo->data_dir, SERVER_WAIT_SECONDS, false, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}

static enum status stop(struct undo *undo, struct err *err)
{
    const struct run halt = {
        .work = stop_server, .argument = undo, .user = undo->data_dir, .dir = undo->data_dir};
    const enum status status = place_stop(PRODUCT_NAME, err);

    if (this_node_runs(undo->store_dir)) {
        return status == STATUS_REFUSED ? status
                                        : ERR(err, REFUSED,
                                              "a daemon that systemd did not start is running on "
                                              "this machine; stop it first");
    }
    if (undo->data_dir == NULL || !server_may_run(undo->data_dir)) {
        return STATUS_OK;
    }
    if (undo->stops_server) {
        return run_process(&halt, err) == 0 ? STATUS_OK : err->status;
    }
    return ERR(
        err, REFUSED,
        "PostgreSQL is still running in \"%s\"; stop it with pg_ctl, and run this command again",
        undo->data_dir);
}

int undo_setup(struct ctl *ctl, enum undo_consent consent)
{
    static struct undo undo;
    const time_t now = time(NULL);
    struct node *root = NULL;
    struct place_user user;
    struct tm parts;
    struct err err;
    enum status status;

    if (place_find_user(&user, &err) != STATUS_OK ||
        (file_exists(settle_path(ctl)) && settle_read_own(ctl, &root, &err) != STATUS_OK)) {
        return ctl_fail(&err);
    }
    find_paths(ctl, root, &undo);
    if (undo.count == 0) {
        (void)printf("This machine is not a node, so there is nothing to undo.\n");
        return CTL_OK;
    }
    (void)strftime(
        undo.suffix, sizeof undo.suffix, ".undone-%Y%m%d-%H%M%S", localtime_r(&now, &parts));
    /* The undo of --from-server pauses the cluster, so the daemon leaves this replica running. */
    undo.stops_server =
        tree_get(root, "bootstrap.pgbaton_server") != NULL ||
        text_equal(
            member_field(tree_get(root, "postgresql.authentication.replication"), "username"),
            SERVER_REPLICATOR);
    tell_plan(&undo);
    if (consent != UNDO_AGREED) {
        undo_name_backups(ctl, root);
    }
    if (consent == UNDO_ASKS && !prompt_confirm("Are you sure you want to reset this machine?")) {
        return CTL_FAILED;
    }
    status = stop(&undo, &err);
    find_paths(ctl, root, &undo); /* A daemon that was just starting has made its files by now. */
    if (status == STATUS_OK && tree_get(root, "vip") != NULL) {
        status = place_forbid_vip(&err);
        status = status == STATUS_NOT_FOUND ? STATUS_OK : status; /* There is no systemd. */
    }
    if (status == STATUS_OK && pooling_is_set_up() && pooling_take_back(ctl, root) != CTL_OK) {
        return CTL_FAILED;
    }
    if (status != STATUS_OK || place_forget_volumes(&err) != STATUS_OK ||
        watchdog_take_back(&err) != STATUS_OK ||
        passwords_remove_files(root, undo.store_dir, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    for (size_t i = 0; i < undo.count && status == STATUS_OK; i++) {
        char to[PLACE_PATH_SIZE + SUFFIX_SIZE + 1];

        (void)snprintf(to, sizeof to, "%s%s", undo.paths[i], undo.suffix);
        status = i < undo.first_settings
                     ? move_aside(&undo, undo.paths[i], to, &err)
                     : passwords_move_settings(ctl, undo.paths[i], to, &user, &err);
    }
    if (status != STATUS_OK) {
        return ctl_fail(&err);
    }
    (void)printf("This machine was reset. Remove the files that were moved aside when you no "
                 "longer need them.\n");
    return CTL_OK;
}
