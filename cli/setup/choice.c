#include "cli/setup/choice.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/kit/run_sys.h"
#include "cli/prompt_sys.h"
#include "cli/provision/invite.h"
#include "cli/provision/settle_node.h"
#include "cli/provision/tls.h"
#include "cli/setup/existing_cluster.h"
#include "cli/setup/from_server.h"
#include "cli/setup/version_sys.h"
#include "conf/tls.h"
#include "conf/value.h"
#include "pgctl/version.h"

#define ANSWER_SIZE 1024
#define TTL_MAX     3600

#define FIRST_FREE_PORT 1024
#define RAFT_PORT       2222
#define PGBOUNCER_PORT  6432
#define API_PORT        8008

/* --- Which nodes --- */

static enum status add_node(struct plan *plan, const char *text, struct err *err)
{
    struct plan_node *node = &plan->nodes[plan->node_count];

    if (plan->node_count == PLAN_NODES_MAX) {
        return ERR(err, INVALID, "a cluster has at most %d nodes", PLAN_NODES_MAX);
    }
    if (invite_read_node(text, node, err) != STATUS_OK) {
        return err->status;
    }
    for (uint32_t i = 0; i < plan->node_count; i++) {
        if (text_equal(plan->nodes[i].name, node->name) ||
            text_equal(plan->nodes[i].address, node->address)) {
            return ERR(
                err, INVALID, "%s=%s and %s=%s: each node needs a unique name and address",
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
            own[0] == '\0' ? "and no address was found; check the network with `ip address`"
                           : "such as ",
            own);
    }
    if (plan->nodes[plan->self].witness) {
        return ERR(
            err, INVALID,
            "this machine is the witness; run setup on a node that will run PostgreSQL");
    }
    for (uint32_t i = 0; i < plan->node_count; i++) {
        database_count += !plan->nodes[i].witness;
    }
    if (plan->node_count > 2 && database_count < 2) {
        return ERR(
            err, INVALID,
            "only %s would run PostgreSQL, so no node could replace it; specify fewer witnesses",
            plan->nodes[plan->self].name);
    }
    if (plan->node_count == 2) {
        return ERR(
            err, INVALID,
            "two nodes cannot fail over: if one is lost, the other has no majority. Add a third "
            "node. A small machine can be a witness, which does not run PostgreSQL: --witness n3");
    }
    return STATUS_OK;
}

static enum status check_nodes(const struct choice *choice, struct plan *plan, struct err *err)
{
    return mark_witnesses(plan, &choice->witnesses, err) == STATUS_OK &&
                   plan_check_sites(plan, err) == STATUS_OK
               ? find_self(plan, err)
               : err->status;
}

/* --- The rest of the plan --- */

static enum status choose_places(
    struct ctl *ctl, const struct choice *choice, struct plan *plan, struct err *err)
{
    struct place_user user;
    struct version version;

    if (place_find_user(&user, err) != STATUS_OK ||
        version_choose(choice, &version, err) != STATUS_OK) {
        return err->status;
    }
    plan->databases_file = server_print(ctl, "%s/databases.ini", user.home);
    plan->bin_dir = tree_text(&ctl->tree, version.programs);
    plan->major = version.major;
    plan->has_failover_slots = pg_has_synced_slots(version.major);
    plan->data_dir =
        choice->data_dir != NULL
            ? choice->data_dir
            : server_print(ctl, "%s/%u/%s", user.home, (unsigned)version.major, choice->scope);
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
            err, INVALID, "%s %s: specify an address with a prefix length, such as 10.0.0.100/24",
            option, value);
    }
    if (!is_of_one_machine(address, bits)) {
        return ERR(
            err, INVALID, "%s %s: this is a network address; specify a host address", option,
            value);
    }
    for (uint32_t i = 0; i < plan->node_count; i++) {
        if (text_equal(plan->nodes[i].address, address)) {
            return ERR(
                err, INVALID,
                "%s %s: %s has this address; stop it if it is a node of an earlier cluster, or "
                "specify an unused address",
                option, value, plan->nodes[i].name);
        }
    }
    if (choice->earlier == NULL && place_is_elsewhere(address)) {
        return ERR(
            err, INVALID, "%s %s: a machine responds at this address; specify an unused address",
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
    int64_t ttl = 0;

    if (choice->ttl != NULL && (tree_plain_kind(choice->ttl) != NODE_INT ||
                                !value_count(choice->ttl, &ttl) || ttl < 1 || ttl > TTL_MAX)) {
        return ERR(
            err, INVALID, "--ttl %s: specify a whole number of seconds from 1 to %d", choice->ttl,
            TTL_MAX);
    }
    plan->ttl = choice->ttl;
    plan->is_synchronous = choice->mode == NULL || text_equal(choice->mode, "quorum");
    return choice->mode == NULL || is_mode(choice->mode)
               ? STATUS_OK
               : ERR(err, INVALID, "--mode %s: specify quorum or async", choice->mode);
}

const char *choice_owner_of_port(const struct plan *plan, uint16_t port)
{
    if (port < FIRST_FREE_PORT) {
        return "the root user";
    }
    if (port == RAFT_PORT || port == API_PORT) {
        return "the daemon";
    }
    if (port == PGBOUNCER_PORT && plan->has_pgbouncers) {
        return "PgBouncer";
    }
    return NULL;
}

/* With --from-server the plan has a port already. */
static enum status choose_port(const char *typed, struct plan *plan, struct err *err)
{
    int64_t port = 0;
    const char *owner;

    if (typed == NULL) {
        return STATUS_OK;
    }
    if (typed[0] == '0' || typed[strspn(typed, "0123456789")] != '\0' ||
        !value_count(typed, &port) || port > UINT16_MAX) {
        return ERR(
            err, INVALID, "--port %s: specify a number from %d to %d", typed, FIRST_FREE_PORT,
            UINT16_MAX);
    }
    owner = choice_owner_of_port(plan, (uint16_t)port);
    if (owner != NULL) {
        return ERR(
            err, INVALID, "--port %s: this port is reserved for %s; specify another port", typed,
            owner);
    }
    if (plan->port != NULL && !text_equal(plan->port, typed)) {
        return ERR(
            err, INVALID, "--port %s: the server keeps its port %s; omit --port", typed,
            plan->port);
    }
    plan->port = typed;
    return STATUS_OK;
}

/* With -C first, the program only prints a value, even for root. */
static bool lacks_ssl(struct ctl *ctl, const char *bin_dir)
{
    const char *const arguments[] = {
        "env",         "LC_ALL=C", server_print(ctl, "%s/postgres", bin_dir),
        "-C",          "ssl",      "--ssl=on",
        "-D/dev/null", NULL};
    char said[ANSWER_SIZE] = "";

    return run_program(arguments, said, sizeof said) != 0 &&
           strstr(said, CONF_TLS_NOT_BUILT) != NULL;
}

static enum status keep_tls(
    struct ctl *ctl, const struct choice *choice, struct plan *plan, struct err *err)
{
    plan->tls = tree_get(choice->earlier, "tls");
    if (plan->demands_tls && plan->tls == NULL) {
        return ERR(
            err, REFUSED,
            "\"%s\" already exists and has no tls section. To enable TLS on a running cluster, "
            "run: sudo " CTL_NAME " tls enable",
            settle_path(ctl));
    }
    if (plan->demands_tls && tree_child(plan->tls, "plain_http") == NULL) {
        return ERR(
            err, REFUSED,
            "\"%s\" already exists, and its cluster also accepts clients without TLS. Omit --tls, "
            "and see \"Require TLS\" in docs/tls.md",
            settle_path(ctl));
    }
    return STATUS_OK;
}

/* Each new cluster gets an authority, by which its nodes verify each other. Only with --tls do
 * clients have to use TLS. */
static enum status choose_tls(
    struct ctl *ctl, const struct choice *choice, struct plan *plan, struct err *err)
{
    const char *proxy_vip = choice->proxy_vip;
    struct options_list names = choice->tls_names;
    struct node *made = NULL;

    plan->demands_tls = choice->has_tls;
    if (choice->earlier != NULL) {
        return keep_tls(ctl, choice, plan, err);
    }
    if (lacks_ssl(ctl, plan->bin_dir)) {
        if (plan->demands_tls) {
            return ERR(
                err, REFUSED,
                "PostgreSQL in %s was built without SSL; install a build with SSL, or omit --tls",
                plan->bin_dir);
        }
        (void)fprintf(
            stderr,
            "Warning: PostgreSQL in %s was built without SSL, so replication and client "
            "connections are not encrypted.\n",
            plan->bin_dir);
        return STATUS_OK;
    }
    if (proxy_vip != NULL && names.count < ARRAY_SIZE(names.values)) {
        names.values[names.count++] = tree_text_n(&ctl->tree, proxy_vip, strcspn(proxy_vip, "/"));
    }
    if (tls_make_section(&ctl->tree, &names, "--tls-name", &made, err) != STATUS_OK) {
        return err->status;
    }
    if (plan->demands_tls) {
        ctl_put_text(ctl, made, "plain_http", "health");
    }
    plan->tls = made;
    return STATUS_OK;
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
    (void)printf("Enter the nodes as NAME=ADDRESS, separated by spaces. Include this machine.\n"
                 "If they are in several data centres or zones, enter NAME=ADDRESS@SITE.\n");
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

    (void)printf(
        "With quorum, a commit waits until a replica has it, so a failover loses no commits.\n"
        "With async, a commit does not wait, so a failover may lose the latest commits.\n");
    do {
        if (!prompt_text("quorum or async", "quorum", answer, sizeof answer)) {
            return false;
        }
    } while (!is_mode(answer));
    choice->mode = tree_text(&ctl->tree, answer);
    return true;
}

bool choice_ask(struct ctl *ctl, struct choice *choice, struct plan *plan)
{
    return ask_nodes(choice, plan) &&
           (choice->mode != NULL || plan->node_count < PLAN_NODES_FOR_FAILOVER ||
            ask_mode(ctl, choice));
}

/* --- The whole plan --- */

enum status choice_plan(
    struct ctl *ctl, const struct choice *choice, struct plan *plan, struct err *err)
{
    plan->scope = choice->scope;
    plan->vip = choice->vip;
    plan->raft_password = settle_password(ctl, "raft.password");
    plan->superuser = choice->superuser != NULL ? choice->superuser : "postgres";
    if (plan->superuser_password == NULL ||
        plan->replication_password == NULL) { /* A journal has those of its data. */
        plan->superuser_password =
            settle_password(ctl, "postgresql.authentication.superuser.password");
        plan->replication_password =
            settle_password(ctl, "postgresql.authentication.replication.password");
    }
    for (char **word = choice->nodes; *word != NULL; word++) {
        if (*word != choice->data_dir && add_node(plan, *word, err) != STATUS_OK) {
            return err->status;
        }
    }
    if (check_nodes(choice, plan, err) != STATUS_OK ||
        plan_check_name(plan->scope, err) != STATUS_OK ||
        plan_check_name(plan->superuser, err) != STATUS_OK ||
        choose_mode(choice, plan, err) != STATUS_OK ||
        choose_port(choice->port, plan, err) != STATUS_OK ||
        (choice->earlier == NULL && existing_cluster_refuse(ctl, plan, err) != STATUS_OK) ||
        check_vip(choice, plan, "--vip", choice->vip, err) != STATUS_OK ||
        check_vip(choice, plan, "--proxy-vip", choice->proxy_vip, err) != STATUS_OK ||
        choose_places(ctl, choice, plan, err) != STATUS_OK) {
        return err->status;
    }
    return choose_tls(ctl, choice, plan, err);
}
