#include "cli/kit/meet/invite.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/http/listen_sys.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/time.h"
#include "cli/check/here_sys.h"
#include "cli/kit/meet/handout_sys.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/repository/welcome.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "conf/load_sys.h"
#include "conf/tree_yaml.h"
#include "conf/value.h"
#include "daemon/certificates.h"
#include "pgctl/os/programs_sys.h"

#define LOOK_SECONDS 0.1
#define TRY_SECONDS  0.5
#define PORT_LOOKS   30

const char *invite_path(const struct ctl *ctl)
{
    return ctl->settings.path == NULL ? INVITE_DEFAULT_PATH : ctl->settings.path;
}

void invite_path_beside(const struct ctl *ctl, const char *name, char path[PLACE_PATH_SIZE])
{
    const char *own = invite_path(ctl);
    const char *slash = strrchr(own, '/');

    (void)snprintf(
        path, PLACE_PATH_SIZE, "%.*s%s", slash == NULL ? 0 : (int)(slash - own + 1), own, name);
}

/* --- On a node of the cluster --- */

void invite_tell(void *owner, const struct handout_item *item, const char *address, const char *why)
{
    (void)owner;
    if (item != NULL) {
        (void)printf("%s has its settings.\n", item->name);
    } else {
        (void)printf("Somebody at %s was refused: %s.\n", address, why);
    }
    (void)fflush(stdout);
}

enum status invite_read_own(struct ctl *ctl, struct node **root, struct err *err)
{
    const char *path = invite_path(ctl);
    char *text = NULL;
    size_t length = 0;
    enum status status = file_read_alloc(path, CONF_FILE_BYTES, &text, &length, err);

    if (status == STATUS_OK) {
        status = tree_yaml_parse(&ctl->tree, text, length, path, root, err);
    }
    free(text);
    return status;
}

enum status invite_check(struct ctl *ctl, const struct plan_node *node, struct err *err)
{
    struct node *root = NULL;
    const enum status status = invite_read_own(ctl, &root, err);

    return status == STATUS_OK ? plan_other(&ctl->tree, root, node, err) : status;
}

enum status invite_find_address(struct plan_node *node, struct err *err)
{
    char found[PLAN_ADDRESS_SIZE];
    struct conf_address parsed;

    /* "10.0.0" is a slip of the finger, and the system would take it for 10.0.0.0. */
    if (strchr(node->host, ':') != NULL || node->host[strspn(node->host, "0123456789./")] == '\0') {
        const enum status status =
            place_read_address(node->host, node->address, sizeof node->address, err);

        node->host[0] = '\0';
        return status;
    }
    if (!value_address(node->host, 1, &parsed) ||
        !place_find_address(node->host, found, sizeof found)) {
        return ERR(
            err, INVALID,
            "this machine does not know the host \"%s\"; add it to the name server or to "
            "/etc/hosts of all nodes, or give its address",
            node->host);
    }
    if (place_read_address(found, node->address, sizeof node->address, err) != STATUS_OK) {
        return ERR(
            err, INVALID,
            "\"%s\" stands for %s here, which other machines cannot reach; correct /etc/hosts, or "
            "give the address",
            node->host, found);
    }
    return STATUS_OK;
}

enum status invite_read_node(const char *text, struct plan_node *node, struct err *err)
{
    enum status status = plan_read_node(text, node, err);

    if (status == STATUS_OK) {
        status = plan_check_name(node->name, err);
    }
    return status == STATUS_OK ? invite_find_address(node, err) : status;
}

const char *invite_password(struct ctl *ctl, const char *path)
{
    char made[HANDOUT_PASSWORD_SIZE];
    struct node *root = NULL;
    const char *known;
    struct err err;

    known = invite_read_own(ctl, &root, &err) == STATUS_OK ? node_text(tree_get(root, path)) : NULL;
    if (known != NULL) {
        return known;
    }
    handout_make_password(made, sizeof made);
    return tree_text(&ctl->tree, made);
}

enum status invite_write_other(
    struct ctl *ctl, const struct node *own, const struct plan_node *node, const char **text,
    struct err *err)
{
    struct node *root = tree_copy(&ctl->tree, own);
    struct text out;
    enum status status;
    char *bytes = malloc(HANDOUT_BYTES_MAX);

    if (root == NULL || bytes == NULL) {
        free(bytes);
        return ERR(err, FULL, "out of memory");
    }
    text_init(&out, bytes, HANDOUT_BYTES_MAX);
    text_add(&out, INVITE_HEAD);
    status = plan_other(&ctl->tree, root, node, err);
    if (status == STATUS_OK) {
        status = tree_yaml_print(root, &out, err);
    }
    if (status == STATUS_OK && node->joins && !node->witness) {
        status = welcome_tell(ctl, &out, err);
    }
    *text = bytes; /* Until the process ends. */
    return status;
}

enum status invite_read_code(struct ctl *ctl, const char *path, const char **code, struct err *err)
{
    char read[HANDOUT_CODE_MAX + 1];
    const enum status status = path == NULL ? STATUS_OK : handout_read_code(path, read, err);

    *code = NULL;
    if (path == NULL || status != STATUS_OK) {
        return status;
    }
    *code = tree_text(&ctl->tree, read);
    return *code == NULL ? ERR(err, FULL, "out of memory") : STATUS_OK;
}

static void say_who_must_come(const struct handout *handout)
{
    (void)printf("Run this on ");
    for (uint32_t i = 0; i < handout->item_count; i++) {
        const char *between = i + 1 == handout->item_count ? " and " : ", ";

        (void)printf("%s%s", i == 0 ? "" : between, handout->items[i].name);
    }
    (void)printf(
        " within %u minutes:\n\n    sudo %s join %s", (unsigned)INVITE_MINUTES, CTL_NAME,
        handout->address);
}

static void say_with_code(const struct handout *handout)
{
    say_who_must_come(handout);
    (void)printf(
        "\n\nIt asks for this code: %s\n"
        "Keep the code secret: it opens all passwords of the cluster. Ctrl-C ends it.\n",
        handout->code);
    (void)fflush(stdout);
}

static void say_without_code(const struct handout *handout)
{
    say_who_must_come(handout);
    (void)printf(" --code-file FILE\n\n");
    (void)fflush(stdout);
}

/* A machine that has its settings does not come again. It only starts its daemon. */
static void look_for_members(struct handout *handout)
{
    struct ctl *ctl = handout->owner;
    const struct tree before = ctl->tree;
    struct node *cluster = NULL;
    struct err err;

    if (ctl_get(ctl, "/cluster", &cluster, NULL, &err) == STATUS_OK) {
        for (uint32_t i = 0; i < handout->item_count; i++) {
            struct handout_item *item = &handout->items[i];

            if (!item->is_taken && member_find(cluster, item->name) != NULL) {
                item->is_taken = true;
                (void)printf("%s is a member already.\n", item->name);
                (void)fflush(stdout);
            }
        }
    }
    ctl->tree = before;
}

static int give(struct handout *handout)
{
    struct err err;
    const enum status status = handout_give(handout, &err);

    if (status == STATUS_TIMEOUT) {
        for (uint32_t i = 0; i < handout->item_count; i++) {
            const struct handout_item *item = &handout->items[i];

            if (!item->is_taken) {
                (void)ctl_error(
                    "%s has not come, and the code has expired. For a new one, run: "
                    "sudo %s member add %s=%s",
                    item->name, CTL_NAME, item->name, item->address);
            }
        }
        return CTL_FAILED;
    }
    return status == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

/* The cluster may know it by a name, or by an address that it had before (raft.moved_addrs). */
bool invite_find_own_address(const struct node *root, char *address, size_t size)
{
    static const char *const paths[] = {
        "raft.bind_addr", "raft.self_addr", "restapi.connect_address"};
    char found[PLAN_ADDRESS_SIZE];
    struct conf_address own;
    struct err err;

    address[0] = '\0';
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        const char *text = node_text(tree_get(root, paths[i]));

        if (text == NULL || !value_address(text, 1, &own) || value_is_wildcard(own.host) ||
            !place_find_address(own.host, found, sizeof found)) {
            continue;
        }
        if (place_is_here(found) && place_read_address(found, address, size, &err) == STATUS_OK) {
            return true;
        }
        if (value_is_loopback(found) && !value_is_loopback(own.host)) {
            place_own_address(address, size); /* Only this machine knows its name in that way. */
        }
    }
    return address[0] != '\0';
}

int invite(struct ctl *ctl, const struct plan_node nodes[], uint32_t count)
{
    return invite_as(ctl, nodes, count, &(struct invite_how){.code = NULL});
}

int invite_as(
    struct ctl *ctl, const struct plan_node nodes[], uint32_t count, const struct invite_how *how)
{
    struct handout_item items[PLAN_NODES_MAX];
    char own[PLAN_ADDRESS_SIZE];
    struct node *root = NULL;
    char code[HANDOUT_CODE_SIZE];
    struct handout handout = {
        .code = how->code != NULL ? how->code : code,
        .port = HANDOUT_PORT,
        .items = items,
        .item_count = count,
        .timeout_ms = INVITE_MS,
        .ready = how->code != NULL ? say_without_code : say_with_code,
        .told = invite_tell,
        .look = how->is_again ? look_for_members : NULL,
        .owner = ctl,
    };
    struct err err;
    enum status status = invite_read_own(ctl, &root, &err);

    for (uint32_t i = 0; status == STATUS_OK && i < count; i++) {
        items[i] = (struct handout_item){.name = nodes[i].name, .address = nodes[i].address};
        status = invite_write_other(ctl, root, &nodes[i], &items[i].text, &err);
    }
    if (status != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (!invite_find_own_address(root, own, sizeof own)) {
        return ctl_error(
            "%s names no address of this machine that other machines can reach; correct "
            "raft.self_addr there",
            invite_path(ctl));
    }
    handout.address = own;
    handout_make_code(code);
    return give(&handout);
}

/* --- On the machine of the new node --- */

struct fetching {
    handout_keep *keep;
    void *owner;
    bool has_answer;
};

static enum status note_answer(void *owner, char *text, struct err *err)
{
    struct fetching *fetching = owner;

    fetching->has_answer = true;
    return fetching->keep(fetching->owner, text, err);
}

enum status invite_fetch_patiently(
    const char *from, const char *code, handout_keep *keep, void *owner, struct err *err)
{
    const uint64_t begun_ms = clock_boot_ms();
    struct fetching fetching = {.keep = keep, .owner = owner};

    for (bool is_first = true;; is_first = false) {
        const enum status status =
            handout_fetch(from, HANDOUT_PORT, code, note_answer, &fetching, err);

        if ((status != STATUS_IO && status != STATUS_TIMEOUT) || fetching.has_answer ||
            time_since(clock_boot_ms(), begun_ms) >= INVITE_MS) {
            return status;
        }
        if (is_first) {
            (void)printf("%s. Trying for %u minutes.\n", err->text, (unsigned)INVITE_MINUTES);
            (void)fflush(stdout);
        }
        if (!prompt_pause(TRY_SECONDS)) {
            return status;
        }
    }
}

/* Nobody knows the file by the name that it has now. */
static const char *without_place(const char *problem, const char *path)
{
    const char *space =
        text_starts_with(problem, path) ? strchr(&problem[strlen(path)], ' ') : NULL;

    return space == NULL ? problem : space + 1;
}

/* The daemon says what else is wrong with an address, and so does the command check. */
bool invite_is_port_used(const struct conf_address *address)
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
static enum status check_port(const struct conf_address *address, const char *help, struct err *err)
{
    for (int looks = 0; invite_is_port_used(address); looks++) {
        if (looks == PORT_LOOKS || !prompt_pause(LOOK_SECONDS)) {
            return ERR(
                err, REFUSED, "port %u of this machine is in use already. %s",
                (unsigned)address->port, help);
        }
    }
    return STATUS_OK;
}

/* What an earlier cluster has left would come back in the new one, with passwords of its own. */
static enum status check_left(const struct conf *conf, struct err *err)
{
    const char *data_dir = conf->postgresql.data_dir;

    if (here_was_member(conf->raft.data_dir)) {
        return ERR(
            err, REFUSED,
            "this machine has been a node before, as \"%s\" shows. If it is to begin anew, run: "
            "sudo " CTL_NAME " setup --undo",
            conf->raft.data_dir);
    }
    return conf->witness || place_is_empty(data_dir)
               ? STATUS_OK
               : ERR(err, REFUSED,
                     "\"%s\" has files already, and a new node begins without data. If nobody "
                     "needs them, remove them. \"setup --data-dir\" chooses another place, such as "
                     "a subdirectory, "
                     "and " PRODUCT_NAME " --generate-config takes over a PostgreSQL with its data",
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
                "the vip %s is in no network of this machine, so it could not be the primary; give "
                "a free address of a network that all nodes are in",
                at->text);
        }
    }
    return STATUS_OK;
}

static enum status check_machine(const struct conf *conf, struct err *err)
{
    static const char own[] =
        "Does " PRODUCT_NAME " run here? To begin anew, run: sudo " CTL_NAME " setup --undo";
    enum status status = check_vip(conf, err);

    if (status == STATUS_OK) {
        status = check_port(&conf->raft.bind_addr, own, err);
    }
    if (status == STATUS_OK) {
        status = check_port(&conf->restapi.listen, own, err);
    }
    if (status == STATUS_OK && !conf->witness) {
        status = check_port(
            &conf->postgresql.listen,
            "If it is PostgreSQL's own service, and nobody needs its data, run: sudo systemctl "
            "disable --now postgresql",
            err);
    }
    return status == STATUS_OK ? check_left(conf, err) : status;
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
        status = is_alone ? check_machine(&file.conf, err) : STATUS_OK;
        conf_unload(&file);
    }
    for (uint32_t i = 0; i < problems.count; i++) {
        if (problems.items[i].is_error) {
            return ERR(err, INVALID, "%s", without_place(problems.items[i].text, path));
        }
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

enum status invite_settle(
    struct ctl *ctl, const struct node *root, const char *text, enum invite_place place,
    struct err *err)
{
    const char *path = invite_path(ctl);
    const bool is_again = file_exists(path); /* Then a daemon may have the ports. */
    char dir[PLACE_PATH_SIZE];
    struct place_user user;
    enum status status = place_find_user(&user, err);

    if (status == STATUS_OK) {
        status = check_programs(root, err);
    }
    if (status == STATUS_OK) {
        status = make_dir(root, "postgresql.data_dir", true, &user, err);
    }
    if (status == STATUS_OK) {
        status = make_dir(root, "raft.data_dir", false, &user, err);
    }
    if (status == STATUS_OK && text_equal(path, INVITE_DEFAULT_PATH)) {
        status = place_take_if_empty("/etc/" PRODUCT_NAME, &user, err);
    }
    text_copy_cut(dir, sizeof dir, path);
    if (status == STATUS_OK && strrchr(dir, '/') != NULL && strrchr(dir, '/') != dir) {
        *strrchr(dir, '/') = '\0';
        status = place_make_dirs(dir, &user, err);
    }
    if (status == STATUS_OK) {
        status = place_file(
            path, text, &user, place == INVITE_ALONE && !is_again ? check_alone : check_beside,
            err);
    }
    return status == STATUS_OK ? invite_equip(root, err) : status;
}

enum status invite_equip(const struct node *root, struct err *err)
{
    return tree_get(root, "vip") != NULL ? place_allow_vip(err) : STATUS_OK;
}

int invite_start(const struct ctl *ctl)
{
    struct err err;
    const enum status status = place_start(&err);

    if (status == STATUS_NOT_FOUND) {
        (void)printf(
            "%s. Start the daemon yourself: %s %s\n", err.text, PRODUCT_NAME, invite_path(ctl));
        return CTL_OK;
    }
    return status == STATUS_OK ? CTL_OK : ctl_fail(&err);
}
