#include "cli/provision/settle_node.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/http/listen_sys.h"
#include "base/file_sys.h"
#include "base/path.h"
#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/installed_sys.h"
#include "cli/kit/meet/handout_sys.h"
#include "cli/kit/node_sys.h"
#include "conf/tree_yaml.h"
#include "conf/value.h"
#include "daemon/certificates.h"
#include "pgctl/os/programs_sys.h"

#define PORT_MS 3000
#define POLL_MS 100

#define IN_USE "port %u is already in use on this machine. "

const char *settle_path(const struct ctl *ctl)
{
    return ctl->settings.path == NULL ? SETTLE_DEFAULT_PATH : ctl->settings.path;
}

void settle_path_beside(const struct ctl *ctl, const char *name, char path[PLACE_PATH_SIZE])
{
    const char *own = settle_path(ctl);
    const char *slash = strrchr(own, '/');

    path_print(
        path, PLACE_PATH_SIZE, "%.*s%s", slash == NULL ? 0 : (int)(slash - own + 1), own, name);
}

enum status settle_read_own(struct ctl *ctl, struct node **root, struct err *err)
{
    return settle_read(ctl, settle_path(ctl), root, err);
}

enum status settle_read(struct ctl *ctl, const char *path, struct node **root, struct err *err)
{
    char *text = NULL;
    size_t length = 0;
    enum status status = file_read_alloc(path, CONF_FILE_BYTES, &text, &length, err);

    if (status == STATUS_OK) {
        status = tree_yaml_parse(&ctl->tree, text, length, path, root, err);
    }
    free(text);
    return status;
}

const char *settle_password(struct ctl *ctl, const char *path)
{
    char made[HANDOUT_PASSWORD_SIZE];
    struct node *root = NULL;
    const char *known;
    struct err err;

    known = settle_read_own(ctl, &root, &err) == STATUS_OK ? node_text(tree_get(root, path)) : NULL;
    if (known != NULL) {
        return known;
    }
    handout_make_password(made, sizeof made);
    return tree_text(&ctl->tree, made);
}

enum status settle_check_free(struct ctl *ctl, const struct node *root, struct err *err)
{
    const char *store_dir = node_text(tree_get(root, "raft.data_dir"));
    char journal[PLACE_PATH_SIZE];
    struct node *config = NULL;

    /* An upgrade stops all daemons, so none of them could tell of it. */
    path_print(
        journal, sizeof journal, "%s/upgrade.json", store_dir == NULL ? PLAN_STORE_DIR : store_dir);
    if (file_exists(journal)) {
        return ERR(
            err, REFUSED,
            "an upgrade on this machine did not finish, according to \"%s\"; run `upgrade` "
            "again to continue, or add --back to revert",
            journal);
    }
    if (ctl_configure(ctl, settle_path(ctl), NULL, false, err) != STATUS_OK) {
        return err->status;
    }
    return ctl_get(ctl, "/config", &config, NULL, err) == STATUS_OK
               ? cluster_check_free(config, NULL, err)
               : STATUS_OK;
}

/* Nobody knows the file by the name that it has now. */
static const char *without_place(const char *problem, const char *path)
{
    const char *space =
        text_starts_with(problem, path) ? strchr(&problem[strlen(path)], ' ') : NULL;

    return space == NULL ? problem : space + 1;
}

/* The daemon says what else is wrong with an address, and so does the command check. */
bool settle_is_port_used(const struct conf_address *address)
{
    struct listen_sockets sockets;
    struct err why;

    if (listen_open(address->host, address->port, 1, &sockets, &why) == STATUS_OK) {
        listen_close(&sockets);
        return false;
    }
    return why.status == STATUS_REFUSED;
}

/* systemctl says that a service has stopped while its PostgreSQL still writes a checkpoint. */
static bool stays_in_use(const struct conf_address *address)
{
    struct await await = await_begin(NULL, PORT_MS, POLL_MS);

    while (settle_is_port_used(address)) {
        if (!await_more(&await)) {
            return true;
        }
    }
    return false;
}

static enum status check_own_port(const struct conf_address *address, struct err *err)
{
    if (!stays_in_use(address)) {
        return STATUS_OK;
    }
    return ERR(
        err, REFUSED,
        IN_USE "Is " PRODUCT_NAME " already running? To start over, run: sudo " CTL_NAME
               " setup --undo",
        (unsigned)address->port);
}

static enum status check_postgresql_port(const struct conf_address *address, struct err *err)
{
    char service[LAYOUT_TEXT_SIZE];

    if (!stays_in_use(address)) {
        return STATUS_OK;
    }
    (void)installed_find_service("active", service);
    return ERR(
        err, REFUSED,
        IN_USE "If the PostgreSQL service uses it, and you do not need its data, run: sudo "
               "systemctl disable --now %s",
        (unsigned)address->port, service);
}

/* What an earlier cluster has left would come back in the new one, with passwords of its own. */
static enum status check_left(const struct conf *conf, struct err *err)
{
    const char *data_dir = conf->postgresql.data_dir;

    if (this_node_was_member(conf->raft.data_dir)) {
        return ERR(
            err, REFUSED,
            "this machine was a node before, according to \"%s\". To reset it, run: sudo " CTL_NAME
            " setup --undo",
            conf->raft.data_dir);
    }
    return conf->witness || place_is_empty(data_dir)
               ? STATUS_OK
               : ERR(err, REFUSED,
                     "\"%s\" is not empty, and a new node must start without data. If you do not "
                     "need the files, remove them. Otherwise, use \"setup --data-dir\" to choose "
                     "another directory, such as a subdirectory, or \"setup --from-server\" to "
                     "take over a server with its data",
                     data_dir);
}

/* The daemon puts such an address on the interface that is in its network. */
static enum status check_vip(const struct conf *conf, struct err *err)
{
    for (const struct node *at = conf->vip == NULL ? NULL : conf->vip->first; at != NULL;
         at = at->next) {
        char address[PLAN_ADDRESS_SIZE];
        uint32_t bits = 0;

        if (conf->vip_interface == NULL &&
            value_network(at->text, address, sizeof address, &bits) && !place_is_near(address)) {
            return ERR(
                err, INVALID,
                "the vip %s is not in any network of this machine, so this machine could not be "
                "the primary; specify an unused address in a network that all nodes share",
                at->text);
        }
    }
    return STATUS_OK;
}

static enum status check_machine(const struct conf *conf, bool must_be_empty, struct err *err)
{
    if (check_vip(conf, err) != STATUS_OK ||
        check_own_port(&conf->raft.bind_addr, err) != STATUS_OK ||
        check_own_port(&conf->restapi.listen, err) != STATUS_OK ||
        (!conf->witness && check_postgresql_port(&conf->postgresql.listen, err) != STATUS_OK)) {
        return err->status;
    }
    return must_be_empty ? check_left(conf, err) : STATUS_OK;
}

static enum status find_error(const struct problems *problems, const char *path, struct err *err)
{
    for (uint32_t i = 0; i < problems->count; i++) {
        if (problems->items[i].is_error) {
            return ERR(err, INVALID, "%s", without_place(problems->items[i].text, path));
        }
    }
    return STATUS_OK;
}

static enum status check_file(const char *path, bool is_alone, struct err *err)
{
    struct problems problems;
    struct conf_file file;
    const char *const no_variables[] = {NULL};
    enum status status = STATUS_OK;

    problems_init(&problems);
    if (conf_load(&file, path, no_variables, CONF_CHECK_STRICT, &problems) == STATUS_OK) {
        certificates_check(&file.conf, &problems);
        status = is_alone ? check_machine(&file.conf, true, err) : STATUS_OK;
        conf_unload(&file);
    }
    if (find_error(&problems, path, err) != STATUS_OK) {
        return err->status;
    }
    return status;
}

static enum status check_alone(const char *path, struct err *err)
{
    return check_file(path, true, err);
}

static enum status check_beside(const char *path, struct err *err)
{
    return check_file(path, false, err);
}

static enum status check_programs(const struct node *root, struct err *err)
{
    const char *dir = node_text(tree_get(root, "postgresql.bin_dir"));

    return dir == NULL || programs_are_in(dir, "postgres")
               ? STATUS_OK
               : ERR(err, NOT_FOUND,
                     "this machine has no PostgreSQL in \"%s\"; install the same version as on the "
                     "other nodes",
                     dir);
}

/* Makes the directory, or the one that it will be in. */
static enum status make_dir(
    const struct node *root, const char *path, bool is_parent, const struct place_user *user,
    struct err *err)
{
    const char *text = node_text(tree_get(root, path));
    char dir[PLACE_PATH_SIZE];
    char *slash;

    if (text == NULL || !text_copy(dir, sizeof dir, text)) {
        return STATUS_OK; /* The check of the file says what is wrong. */
    }
    if (place_take_if_empty(dir, user, err) != STATUS_OK) {
        return err->status;
    }
    if (is_parent && place_can_write(dir, user)) {
        return STATUS_OK; /* Many have made it themselves, in a directory of root. */
    }
    slash = strrchr(dir, '/');
    if (is_parent && slash != NULL && slash != dir) {
        *slash = '\0';
    }
    return place_make_dirs(dir, user, err);
}

enum status settle_check(struct ctl *ctl, struct node *root, bool must_be_empty, struct err *err)
{
    static struct conf conf;
    static struct problems problems; /* settle_write() tells them, when the directories exist. */

    problems_init(&problems);
    conf_read(
        &conf, &ctl->tree, tree_copy(&ctl->tree, root), settle_path(ctl), CONF_CHECK_START,
        &problems);
    return conf.postgresql.data_dir == NULL
               ? ERR(err, INVALID, "--data-dir: specify an absolute path")
               : check_machine(&conf, must_be_empty, err);
}

enum status settle_check_settings(struct ctl *ctl, const struct node *root, struct err *err)
{
    static struct problems problems;
    static struct conf_file file;
    struct text variable = ctl->text;
    const char *const environment[] = {variable.data, NULL};

    text_add(&variable, "PGBATON_CONFIGURATION=");
    if (tree_yaml_print(root, &variable, err) != STATUS_OK) {
        return err->status;
    }
    problems_init(&problems);
    if (conf_load(&file, NULL, environment, CONF_CHECK_STRICT, &problems) == STATUS_OK) {
        conf_unload(&file);
    }
    return find_error(&problems, "", err);
}

enum status settle_make_dirs(const struct ctl *ctl, const struct node *root, struct err *err)
{
    const char *path = settle_path(ctl);
    char dir[PLACE_PATH_SIZE];
    struct place_user user;

    if (place_find_user(&user, err) != STATUS_OK || check_programs(root, err) != STATUS_OK ||
        make_dir(root, "postgresql.data_dir", true, &user, err) != STATUS_OK ||
        make_dir(root, "raft.data_dir", false, &user, err) != STATUS_OK ||
        (text_equal(path, SETTLE_DEFAULT_PATH) &&
         place_take_if_empty("/etc/" PRODUCT_NAME, &user, err) != STATUS_OK)) {
        return err->status;
    }
    dirs_find_parent(path, dir);
    return strchr(path, '/') == NULL || strlen(dir) <= 1 ? STATUS_OK
                                                         : place_make_dirs(dir, &user, err);
}

enum status settle_write(
    struct ctl *ctl, const struct node *root, const char *text, enum settle_place place,
    struct err *err)
{
    const char *path = settle_path(ctl);
    const bool is_alone =
        place == SETTLE_ALONE && !file_exists(path); /* Else a daemon may have the ports. */
    struct text printed = ctl->text;
    struct place_user user;

    text_add(&printed, text == NULL ? SETTLE_HEAD : "");
    if ((text == NULL && tree_yaml_print(root, &printed, err) != STATUS_OK) ||
        settle_make_dirs(ctl, root, err) != STATUS_OK || place_find_user(&user, err) != STATUS_OK ||
        place_file(
            path, text != NULL ? text : printed.data, &user, is_alone ? check_alone : check_beside,
            err) != STATUS_OK) {
        return err->status;
    }
    return settle_equip(root, err);
}

enum status settle_equip(const struct node *root, struct err *err)
{
    return tree_get(root, "vip") != NULL ? place_allow_vip(err) : STATUS_OK;
}

int settle_start(const struct ctl *ctl)
{
    struct err err;
    const enum status status = place_start(&err);

    if (status == STATUS_NOT_FOUND) {
        (void)printf(
            "%s. Start the daemon manually: %s %s\n", err.text, PRODUCT_NAME, settle_path(ctl));
        return CTL_OK;
    }
    return status == STATUS_OK ? CTL_OK : ctl_fail(&err);
}
