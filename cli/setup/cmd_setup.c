/*
 * The beginning of a cluster: setup on the first machine, and join on each other one.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "cli/cmd.h"
#include "cli/kit/meet/arrival.h"
#include "cli/kit/meet/handout_sys.h"
#include "cli/kit/meet/invite.h"
#include "cli/kit/meet/proxies.h"
#include "cli/kit/meet/tls.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/repository/welcome.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/prompt_sys.h"
#include "cli/setup/undo_sys.h"
#include "cli/tune/tune.h"
#include "conf/tree_yaml.h"
#include "conf/value.h"
#include "pgctl/os/programs_sys.h"
#include "pgctl/version.h"

#define ANSWER_SIZE 1024
#define MAJOR_FIRST 13
#define MAJOR_LAST  99

struct choice {
    const char *scope;
    const char *mode;
    const char *major;
    const char *data_dir;
    const char *backup;
    const char *vip;
    const char *proxy_vip;
    bool has_tls;
    struct options_list tls_names;
    struct options_list witnesses;
    const char *code_file;
    bool tunes;
    bool is_again; /* The command has run before. It continues, if anything is left to do. */
};

/* --- Which nodes --- */

static enum status add_node(struct plan *plan, const char *text, struct err *err)
{
    struct plan_node *node = &plan->nodes[plan->node_count];
    enum status status;

    if (plan->node_count == PLAN_NODES_MAX) {
        return ERR(err, INVALID, "a cluster has at most %d nodes", PLAN_NODES_MAX);
    }
    status = invite_read_node(text, node, err);
    if (status != STATUS_OK) {
        return status;
    }
    for (uint32_t i = 0; i < plan->node_count; i++) {
        if (text_equal(plan->nodes[i].name, node->name) ||
            text_equal(plan->nodes[i].address, node->address)) {
            return ERR(
                err, INVALID, "%s=%s and %s=%s: each node needs a name and an address of its own",
                plan->nodes[i].name, plan->nodes[i].address, node->name, node->address);
        }
    }
    plan->node_count++;
    return STATUS_OK;
}

static enum status mark_witnesses(
    struct plan *plan, const struct options_list *names, struct err *err)
{
    for (size_t i = 0; i < names->count; i++) {
        bool found = false;

        for (uint32_t j = 0; j < plan->node_count; j++) {
            if (text_equal(plan->nodes[j].name, names->values[i])) {
                plan->nodes[j].witness = true;
                found = true;
            }
        }
        if (!found) {
            return ERR(err, INVALID, "--witness %s: no node has this name", names->values[i]);
        }
    }
    return STATUS_OK;
}

static enum status find_self(struct plan *plan, struct err *err)
{
    char own[PLAN_ADDRESS_SIZE];
    uint32_t database_count = 0;

    for (plan->self = 0; plan->self < plan->node_count; plan->self++) {
        if (place_is_here(plan->nodes[plan->self].address)) {
            break;
        }
    }
    if (plan->self == plan->node_count) {
        place_own_address(own, sizeof own);
        return ERR(
            err, INVALID, "no node has an address of this machine, %s%s",
            own[0] == '\0' ? "and none was found here; check its network with `ip address`"
                           : "such as ",
            own);
    }
    if (plan->nodes[plan->self].witness) {
        return ERR(err, INVALID, "this machine is the witness; begin on one that has a PostgreSQL");
    }
    for (uint32_t i = 0; i < plan->node_count; i++) {
        database_count += !plan->nodes[i].witness;
    }
    if (plan->node_count > 2 && database_count < 2) {
        return ERR(
            err, INVALID, "only %s has a PostgreSQL, so nothing replaces it; name fewer witnesses",
            plan->nodes[plan->self].name);
    }
    if (plan->node_count == 2) {
        return ERR(
            err, INVALID,
            "two nodes cannot replace each other: if one is lost, the other has no majority. Add a "
            "third one. If it is small, make it a witness, which runs no PostgreSQL: --witness n3");
    }
    return STATUS_OK;
}

static enum status check_nodes(const struct choice *choice, struct plan *plan, struct err *err)
{
    enum status status = mark_witnesses(plan, &choice->witnesses, err);

    if (status == STATUS_OK) {
        status = plan_check_sites(plan, err);
    }
    return status == STATUS_OK ? find_self(plan, err) : status;
}

/* --- The rest of the plan --- */

/* The newest version, or the one that is asked for. */
static enum status find_postgresql(
    const struct choice *choice, char *dir, size_t size, uint32_t *major, struct err *err)
{
    const uint32_t wanted = choice->major == NULL ? 0 : (uint32_t)strtoul(choice->major, NULL, 10);

    for (*major = MAJOR_LAST; *major >= MAJOR_FIRST; (*major)--) {
        if ((choice->major == NULL || *major == wanted) &&
            programs_find("postgres", "", "", *major, dir, size)) {
            return STATUS_OK;
        }
    }
    return choice->major == NULL
               ? ERR(err, NOT_FOUND, "this machine has no PostgreSQL; install it first")
               : ERR(err, NOT_FOUND, "this machine has no PostgreSQL %s; install it first",
                     choice->major);
}

static enum status choose_places(
    struct ctl *ctl, const struct choice *choice, struct plan *plan, struct err *err)
{
    char bin_dir[PLACE_PATH_SIZE];
    char data_dir[2 * PLACE_PATH_SIZE];
    char databases_file[2 * PLACE_PATH_SIZE];
    struct place_user user;
    uint32_t major = 0;
    enum status status = place_find_user(&user, err);

    if (status == STATUS_OK) {
        status = find_postgresql(choice, bin_dir, sizeof bin_dir, &major, err);
    }
    if (status != STATUS_OK) {
        return status;
    }
    (void)snprintf(
        data_dir, sizeof data_dir, "%s/%u/%s", user.home, (unsigned)major, choice->scope);
    (void)snprintf(databases_file, sizeof databases_file, "%s/databases.ini", user.home);
    plan->databases_file = tree_text(&ctl->tree, databases_file);
    plan->bin_dir = tree_text(&ctl->tree, bin_dir);
    plan->has_failover_slots = pg_has_synced_slots(major);
    plan->data_dir = choice->data_dir != NULL ? choice->data_dir : tree_text(&ctl->tree, data_dir);
    return STATUS_OK;
}

/* The first and the last address of a network of IPv4 stand for all of it. */
static bool is_of_one_machine(const char *address, uint32_t bits)
{
    const uint32_t hosts = bits >= 31 ? 0 : UINT32_MAX >> bits;
    uint32_t number = 0;

    for (const char *at = address; at != NULL; at = strchr(at + 1, '.')) {
        number = number << 8 | (uint32_t)strtoul(at + (*at == '.'), NULL, 10);
    }
    return strchr(address, ':') != NULL || hosts == 0 ||
           ((number & hosts) != 0 && (number & hosts) != hosts);
}

/* An address that moves belongs to no machine. */
static enum status check_vip(
    const struct choice *choice, const struct plan *plan, const char *option, const char *value,
    struct err *err)
{
    char address[PLAN_ADDRESS_SIZE];
    uint32_t bits = 0;

    if (value == NULL) {
        return STATUS_OK;
    }
    if (!value_network(value, address, sizeof address, &bits)) {
        return ERR(
            err, INVALID,
            "%s %s: give an address and the length of its network, such as 10.0.0.100/24", option,
            value);
    }
    if (!is_of_one_machine(address, bits)) {
        return ERR(
            err, INVALID, "%s %s: this is the address of a whole network; give that of one machine",
            option, value);
    }
    for (uint32_t i = 0; i < plan->node_count; i++) {
        if (text_equal(plan->nodes[i].address, address)) {
            return ERR(
                err, INVALID, "%s %s: %s has this address; give one that no machine has", option,
                value, plan->nodes[i].name);
        }
    }
    if (!choice->is_again && place_is_elsewhere(address)) {
        return ERR(
            err, INVALID, "%s %s: a machine answers at this address; give one that no machine has",
            option, value);
    }
    return STATUS_OK;
}

static bool is_mode(const char *typed)
{
    return text_equal(typed, "quorum") || text_equal(typed, "async");
}

static enum status choose_mode(const struct choice *choice, struct plan *plan, struct err *err)
{
    plan->is_synchronous =
        choice->mode == NULL ? plan->node_count >= 3 : text_equal(choice->mode, "quorum");
    return choice->mode == NULL || is_mode(choice->mode)
               ? STATUS_OK
               : ERR(err, INVALID, "--mode %s: give quorum or async", choice->mode);
}

/* --- Questions, if the command line says nothing --- */

static enum status read_nodes(
    char *answer, const struct choice *choice, struct plan *plan, struct err *err)
{
    char *rest = answer;
    enum status status = STATUS_OK;

    plan->node_count = 0;
    for (char *word = strtok_r(answer, " ,", &rest); word != NULL && status == STATUS_OK;
         word = strtok_r(NULL, " ,", &rest)) {
        status = add_node(plan, word, err);
    }
    return status == STATUS_OK ? check_nodes(choice, plan, err) : status;
}

static bool ask_nodes(const struct choice *choice, struct plan *plan)
{
    char proposal[PLAN_ADDRESS_SIZE + 4] = "n1=";
    char answer[ANSWER_SIZE];
    struct err err;

    place_own_address(proposal + 3, sizeof proposal - 3);
    (void)printf(
        "Give the nodes as NAME=ADDRESS, with spaces between them. This machine is one of them.\n"
        "If they are in several data centres or zones, give NAME=ADDRESS@SITE.\n");
    while (prompt_text("Nodes", proposal, answer, sizeof answer)) {
        if (read_nodes(answer, choice, plan, &err) == STATUS_OK) {
            return true;
        }
        (void)ctl_fail(&err);
    }
    return false;
}

static bool ask_mode(struct ctl *ctl, struct choice *choice)
{
    char answer[32];

    (void)printf("With quorum a commit waits until a replica has it, and a failover loses none.\n"
                 "With async it does not wait, and a failover may lose the last ones.\n");
    do {
        if (!prompt_text("quorum or async", "quorum", answer, sizeof answer)) {
            return false;
        }
    } while (!is_mode(answer));
    choice->mode = tree_text(&ctl->tree, answer);
    return true;
}

/* Each question comes again until its answer can be used. */
static bool ask(struct ctl *ctl, struct choice *choice, struct plan *plan)
{
    return ask_nodes(choice, plan) &&
           (choice->mode != NULL || plan->node_count < 3 || ask_mode(ctl, choice));
}

/* --- The command --- */

static enum status make_plan(
    struct ctl *ctl, const struct choice *choice, int count, char **words, struct plan *plan,
    struct err *err)
{
    enum status status = STATUS_OK;

    for (int i = 0; i < count && status == STATUS_OK; i++) {
        status = add_node(plan, words[i], err);
    }
    if (status == STATUS_OK) {
        status = check_nodes(choice, plan, err);
    }
    if (status == STATUS_OK) {
        status = plan_check_name(plan->scope, err);
    }
    if (status == STATUS_OK) {
        status = choose_mode(choice, plan, err);
    }
    if (status == STATUS_OK) {
        status = check_vip(choice, plan, "--vip", choice->vip, err);
    }
    if (status == STATUS_OK) {
        status = check_vip(choice, plan, "--proxy-vip", choice->proxy_vip, err);
    }
    if (status == STATUS_OK && (choice->has_tls || choice->tls_names.count > 0)) {
        status = tls_plan_section(ctl, &choice->tls_names, choice->proxy_vip, &plan->tls, err);
    }
    return status == STATUS_OK ? choose_places(ctl, choice, plan, err) : status;
}

/* The settings may have changed since the first run, but not in what the command line asks for. */
static enum status keep_first(
    struct ctl *ctl, const struct choice *choice, const struct node *planned, struct err *err)
{
    const char *const asked[] = {
        "scope",
        "name",
        "site",
        "raft.self_addr",
        "raft.partner_addrs",
        "vip",
        choice->mode != NULL ? "bootstrap.dcs.synchronous_mode" : NULL,
        choice->major != NULL ? "postgresql.bin_dir" : NULL,
        choice->data_dir != NULL ? "postgresql.data_dir" : NULL,
        "pgbouncer.databases_file",
        "bootstrap.dcs.auto_backup.directory",
    };
    struct node *root = NULL;
    const enum status status = invite_read_own(ctl, &root, err);

    for (size_t i = 0; i < ARRAY_SIZE(asked) && status == STATUS_OK; i++) {
        const struct node *wanted = asked[i] == NULL ? NULL : tree_get(planned, asked[i]);
        const struct node *found = wanted == NULL ? NULL : tree_get(root, asked[i]);

        if (wanted != NULL && (found == NULL || !tree_equal(wanted, found))) {
            return ERR(
                err, REFUSED,
                "\"%s\" exists already and was not changed: its %s is not what this command asks "
                "for. If this machine is to begin anew, run: sudo " CTL_NAME " setup --undo",
                invite_path(ctl), asked[i]);
        }
    }
    return status == STATUS_OK ? invite_equip(root, err) : status;
}

static enum status write_first(
    struct ctl *ctl, const struct choice *choice, const struct plan *plan, struct err *err)
{
    struct plan full = *plan;
    struct node *root;
    enum status status;

    full.raft_password = invite_password(ctl, "raft.password");
    full.superuser_password = invite_password(ctl, "postgresql.authentication.superuser.password");
    full.replication_password =
        invite_password(ctl, "postgresql.authentication.replication.password");
    root = plan_first(&ctl->tree, &full);
    if (root == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    if (welcome_first(ctl, choice->backup, choice->is_again, root, err) != STATUS_OK) {
        return err->status;
    }
    if (choice->tunes) {
        tune_put_first(&ctl->tree, root);
    }
    if (choice->is_again) {
        return keep_first(ctl, choice, root, err);
    }
    text_add(&ctl->text, INVITE_HEAD);
    status = tree_yaml_print(root, &ctl->text, err);
    if (status == STATUS_OK) {
        status = invite_settle(ctl, root, ctl->text.data, INVITE_ALONE, err);
    }
    text_init(&ctl->text, ctl->text.data, ctl->text.size);
    return status;
}

/* Beside the settings, and not where the programs look for them: there may be others already. */
static enum status write_beside(
    const struct ctl *ctl, const char *name, const char *where, struct text *text, struct err *err)
{
    char beside[PLACE_PATH_SIZE];
    struct place_user user;
    enum status status = place_find_user(&user, err);

    invite_path_beside(ctl, name, beside);
    if (status == STATUS_OK) {
        status = place_file(beside, text->data, &user, NULL, err);
    }
    if (status == STATUS_OK) {
        (void)printf("For %s there is %s.\n", where, beside);
    } else if (status == STATUS_REFUSED) {
        (void)printf("%s.\n", err->text); /* It does not matter to the cluster. */
        status = STATUS_OK;
    }
    text_init(text, text->data, text->size);
    return status;
}

static enum status write_proxies(
    struct ctl *ctl, const struct choice *choice, const struct plan *plan, struct err *err)
{
    static const char clients[] = "the machines of your clients";
    char interface[32];
    enum status status;

    proxies_add_haproxy(plan, &ctl->text);
    status = write_beside(ctl, PROXIES_HAPROXY_FILE, clients, &ctl->text, err);
    if (status == STATUS_OK) {
        proxies_add_pgbouncer(plan, &ctl->text);
        status = write_beside(
            ctl, PROXIES_PGBOUNCER_FILE,
            plan->has_pgbouncers ? "/etc/pgbouncer on each node" : clients, &ctl->text, err);
    }
    if (status == STATUS_OK && choice->proxy_vip != NULL) {
        place_interface_of(plan->nodes[plan->self].address, interface, sizeof interface);
        proxies_add_keepalived(choice->proxy_vip, interface, &ctl->text);
        status = write_beside(ctl, PROXIES_KEEPALIVED_FILE, clients, &ctl->text, err);
    }
    return status;
}

/* Those that joined before the command was interrupted have their settings. */
static uint32_t list_others(
    struct ctl *ctl, bool is_again, const struct plan *plan, struct plan_node others[])
{
    struct node *cluster = NULL;
    uint32_t count = 0;
    struct err err;

    if (!is_again || ctl_get(ctl, "/cluster", &cluster, NULL, &err) != STATUS_OK) {
        cluster = NULL; /* Then all are invited: a node may join twice. */
    }
    for (uint32_t i = 0; i < plan->node_count; i++) {
        const char *name = plan->nodes[i].name;

        if (i != plan->self && (cluster == NULL || member_find(cluster, name) == NULL)) {
            others[count++] = plan->nodes[i];
        }
    }
    return count;
}

static int start_and_invite(
    struct ctl *ctl, const struct plan *plan, const char *code, bool is_again)
{
    const struct invite_how how = {.code = code, .is_again = is_again};
    struct plan_node others[PLAN_NODES_MAX];
    struct err err;
    uint32_t count;

    (void)printf(
        "%s has its settings%s, in %s.\n", plan->nodes[plan->self].name, is_again ? " already" : "",
        invite_path(ctl));
    if (!is_again && plan_waits_across_sites(plan)) {
        (void)printf("Commits will wait for a replica in another site, so that the loss of a site "
                     "loses none\n(synchronous_cross_site: prefer_remote).\n");
    }
    if (invite_start(ctl) != CTL_OK) {
        return CTL_FAILED;
    }
    if (is_again && ctl_configure(ctl, invite_path(ctl), NULL, false, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    count = list_others(ctl, is_again, plan, others);
    return count == 0 ? CTL_OK : invite_as(ctl, others, count, &how);
}

int cmd_setup(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "setup [OPTION]... [NAME=ADDRESS[@SITE]]...";
    struct choice choice = {.scope = "ha"};
    struct plan plan = {.node_count = 0};
    bool undoes = false;
    bool force = false;
    const struct options_spec specs[] = {
        OPTION_VALUE("cluster", 0, &choice.scope, "NAME", "the name of the cluster; default ha"),
        OPTION_VALUE(
            "mode", 0, &choice.mode, "quorum|async",
            "whether a commit waits for a replica; default quorum. async sets ttl "
            "to " PLAN_ASYNC_TTL),
        OPTION_VALUE(
            "vip", 0, &choice.vip, "ADDRESS/BITS", "an address that the primary always has"),
        OPTION_VALUE(
            "proxy-vip", 0, &choice.proxy_vip, "ADDRESS/BITS",
            "an address for the machines with HAProxy; writes keepalived.conf"),
        OPTION_FLAG(
            "tls", 0, &choice.has_tls,
            "the cluster gets its own certificate authority, and clients must use TLS"),
        OPTION_LIST(
            "tls-name", 0, &choice.tls_names, "HOST",
            "the same as --tls, and the certificates also have this name or address"),
        OPTION_FLAG(
            "pgbouncer", 0, &plan.has_pgbouncers,
            "each node has a PgBouncer, whose clients wait during a planned change"),
        OPTION_FLAG(
            "tune", 0, &choice.tunes, "fit PostgreSQL to the smallest node, and use the watchdogs"),
        OPTION_LIST(
            "witness", 0, &choice.witnesses, "NAME", "this node votes and runs no PostgreSQL"),
        OPTION_VALUE(
            "postgresql", 0, &choice.major, "VERSION",
            "a version such as 17; default the newest one here"),
        OPTION_VALUE(
            "backup", 0, &choice.backup, "DIR",
            "pgBackRest makes backups into this directory, which all nodes share"),
        OPTION_VALUE("data-dir", 0, &choice.data_dir, "DIR", "where PostgreSQL keeps its data"),
        OPTION_VALUE(
            "code-file", 0, &choice.code_file, "FILE",
            "the code for join is in this file, and is not shown"),
        OPTION_FLAG(
            "undo", 0, &undoes,
            "stop this node and move its files aside, so that it can begin anew"),
        OPTION_FLAG("force", 0, &force, "with --undo: do not ask whether this is meant"),
    };
    const char *code = NULL;
    struct err err;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (call.ok && undoes && call.count == 0) {
        return undo_setup(ctl, force);
    }
    if (!call.ok || undoes || force || (call.count == 0 && !prompt_is_terminal())) {
        return ctl_call_usage(&call, usage);
    }
    plan.scope = choice.scope;
    plan.vip = choice.vip;
    if (call.count == 0 && !ask(ctl, &choice, &plan)) {
        return CTL_FAILED;
    }
    choice.is_again = file_exists(invite_path(ctl));
    if (invite_read_code(ctl, choice.code_file, &code, &err) != STATUS_OK ||
        make_plan(ctl, &choice, call.count, call.words, &plan, &err) != STATUS_OK ||
        write_first(ctl, &choice, &plan, &err) != STATUS_OK ||
        write_proxies(ctl, &choice, &plan, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (start_and_invite(ctl, &plan, code, choice.is_again) != CTL_OK) {
        return CTL_FAILED;
    }
    return choice.tunes ? tune_after_setup(ctl, &plan) : CTL_OK;
}

/* --- The other machines --- */

struct joining {
    struct ctl *ctl;
    struct node *root;         /* The settings that have come. */
    const struct node *config; /* What they tell of the configuration of the cluster. */
};

static enum status keep(void *owner, char *text, struct err *err)
{
    struct joining *joining = owner;
    struct ctl *ctl = joining->ctl;
    enum status status = tree_yaml_parse(&ctl->tree, text, strlen(text), NULL, &joining->root, err);

    if (status == STATUS_OK) {
        status = welcome_read(ctl, joining->root, text, &joining->config, err);
    }
    if (status == STATUS_OK) {
        status = welcome_other(ctl, joining->root, joining->config, err);
    }
    return status == STATUS_OK ? invite_settle(ctl, joining->root, text, INVITE_ALONE, err)
                               : status;
}

/* The first nodes of a cluster have little to copy, and wait for each other. Scripts go on. */
static bool shows_clone(const struct node *root)
{
    return tree_get(root, "postgresql") != NULL && tree_get(root, "bootstrap") == NULL &&
           prompt_is_terminal();
}

static bool is_same_machine(const char *host, const char *other)
{
    char address[PLAN_ADDRESS_SIZE];
    char other_address[PLAN_ADDRESS_SIZE];

    return text_equal(host, other) ||
           (place_find_address(host, address, sizeof address) &&
            place_find_address(other, other_address, sizeof other_address) &&
            text_equal(address, other_address));
}

/* Settings from that machine name it as a partner. */
static enum status keep_own(struct ctl *ctl, const char *from, struct err *err)
{
    struct node *root = NULL;
    const enum status status = invite_read_own(ctl, &root, err);
    const struct node *partners = status == STATUS_OK ? tree_get(root, "raft.partner_addrs") : NULL;

    for (const struct node *at = partners == NULL ? NULL : partners->first; at != NULL;
         at = at->next) {
        struct conf_address partner;

        if (node_text(at) != NULL && value_address(node_text(at), 1, &partner) &&
            is_same_machine(from, partner.host)) {
            return invite_equip(root, err);
        }
    }
    return status != STATUS_OK
               ? status
               : ERR(err, REFUSED,
                     "\"%s\" exists already and was not changed: %s is not among its "
                     "raft.partner_addrs. If this machine is to begin anew, run: sudo " CTL_NAME
                     " setup --undo",
                     invite_path(ctl), from);
}

int cmd_join(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "join [OPTION]... ADDRESS";
    struct joining joining = {.ctl = ctl};
    const char *code_file = NULL;
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "code-file", 0, &code_file, "FILE",
            "take the code from this file, and wait for the other machine"),
    };
    struct place_user user;
    char typed[HANDOUT_CODE_MAX + 1];
    const char *code = NULL;
    struct err err;
    enum status status;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    const bool is_again = code_file != NULL && file_exists(invite_path(ctl));

    if (!call.ok || call.count != 1) {
        return ctl_call_usage(&call, usage);
    }
    if (place_find_user(&user, &err) != STATUS_OK ||
        invite_read_code(ctl, code_file, &code, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (is_again) {
        status = keep_own(ctl, call.words[0], &err);
    } else if (code != NULL) {
        status = invite_fetch_patiently(call.words[0], code, keep, &joining, &err);
    } else if (prompt_secret("Code", typed, sizeof typed)) {
        status = handout_fetch(call.words[0], HANDOUT_PORT, typed, keep, &joining, &err);
    } else {
        return CTL_FAILED;
    }
    if (status != STATUS_OK) {
        return ctl_fail(&err);
    }
    (void)printf(
        "This machine has its settings%s, in %s.\n", is_again ? " already" : "", invite_path(ctl));
    if (invite_start(ctl) != CTL_OK || tune_after_join(ctl, joining.config) != CTL_OK) {
        return CTL_FAILED;
    }
    return !is_again && shows_clone(joining.root) ? arrival_watch(ctl) : CTL_OK;
}
