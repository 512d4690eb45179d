/*
 * Reading is done by the tables (read.c); here is what no table can say: fall-backs
 * from one setting to another, and what must hold between settings.
 */
#include "conf/conf.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/address.h"
#include "base/assert.h"
#include "base/layout.h"
#include "base/log_format.h"
#include "base/name.h"
#include "base/text.h"
#include "conf/compat.h"
#include "conf/env.h"
#include "conf/hba.h"
#include "conf/options.h"
#include "conf/pgparams.h"
#include "conf/read.h"
#include "conf/role.h"
#include "conf/secrets.h"
#include "conf/tls.h"

#define RAFT_PASSWORD_LEAST 16 /* Characters. */

/* Patroni's marker in pg_stat_replication for "no synchronous standby". */
#define RESERVED_NAME "__patroni_strict_sync_replica_placeholder__"

static const char unknown[] = "is ignored, because there is no such setting; PostgreSQL parameters "
                              "belong in postgresql.parameters";

static bool is_dcs_section(const char *path)
{
    static const char *const names[] = {"etcd",      "etcd3",      "consul", "zookeeper",
                                        "exhibitor", "kubernetes", "citus"};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (text_equal(path, names[i])) {
            return true;
        }
    }
    return false;
}

static bool is_custom_method(const char *path, const char *method)
{
    return text_starts_with(path, "bootstrap.") && text_equal(path + strlen("bootstrap."), method);
}

static const char *why_local(const void *owner, const struct node *node, const char *path)
{
    const struct conf *conf = owner;
    const char *misplaced = NULL;

    if (text_equal(path, "postgresql") || is_custom_method(path, conf->bootstrap.method)) {
        return NULL;
    }
    if (text_equal(path, "citus")) {
        return "is ignored, because Citus is not supported";
    }
    if (is_dcs_section(path)) {
        return tree_get(conf->root, "raft") != NULL
                   ? "is ignored, because pgbaton uses no external store; remove this section"
                   : "is ignored, because pgbaton uses no external store; replace it with a raft: "
                     "section that has self_addr, partner_addrs, data_dir and password";
    }
    misplaced = conf_why_misplaced(node);
    if (misplaced != NULL) {
        return misplaced;
    }
    return strchr(path, '.') != NULL ? "is ignored, because there is no such setting" : unknown;
}

/* A map with the words of the list as its keys, in which a word is quick to find. */
static const struct node *map_of_words(struct tree *tree, const struct node *list)
{
    struct node *map = tree_map(tree);

    for (const struct node *at = list == NULL ? NULL : list->first; at != NULL; at = at->next) {
        if (tree_child(map, at->text) == NULL) {
            tree_put(tree, map, at->text, tree_map(tree));
        }
    }
    return map;
}

/* `owner` has the names of the methods that make replicas. */
static const char *why_postgresql(const void *owner, const struct node *node, const char *path)
{
    const char *misplaced = conf_why_misplaced(node);

    /* Maps of methods not in use now are kept by many for a later day. */
    if (tree_child(owner, path) != NULL ||
        (node->kind == NODE_MAP && tree_child(node, "command") != NULL)) {
        return NULL;
    }
    if (misplaced != NULL) {
        return misplaced;
    }
    return strchr(path, '.') != NULL ? "is ignored, because there is no such setting" : unknown;
}

static void check_required_text(
    const char *value, const char *path, const char *example, const char *file,
    struct problems *problems)
{
    if (value == NULL || value[0] == '\0') {
        problem_missing(problems, file, "%s: missing; specify a value such as %s", path, example);
    }
}

/* Many commands print a name as it is. */
static bool has_control(const char *name)
{
    for (const char *at = name; *at != '\0'; at++) {
        if ((unsigned char)*at < ' ' || *at == '\x7f') {
            return true;
        }
    }
    return false;
}

/* `forbidden` and `odd` are signs. The latter show that a variable was not filled in. */
static void check_name(
    const struct conf *conf, const char *path, const char *value, const char *forbidden,
    const char *odd, struct problems *problems)
{
    static const char format[] = "\"%s\" is not a valid name; use letters, digits and - _ .";
    const struct node *node = tree_get(conf->root, path);

    if (value == NULL) {
        return;
    }
    if (strlen(value) >= CONF_NAME_MAX) {
        problem_error(problems, node, "too long; the limit is %d bytes", CONF_NAME_MAX - 1);
    } else if (text_equal(value, RESERVED_NAME)) {
        problem_error(problems, node, "\"%s\" is a reserved name; choose another one", value);
    } else if (strpbrk(value, forbidden) != NULL) {
        problem_error(problems, node, format, value);
    } else if (strpbrk(value, odd) != NULL || has_control(value)) {
        problem_mistake(problems, node, format, value);
    }
}

bool conf_is_on_one_machine(const struct conf *conf)
{
    const struct conf_addresses *partners = &conf->raft.partner_addrs;
    bool is_so = partners->count > 0 && value_is_loopback(conf->raft.self_addr.host);

    for (uint32_t i = 0; i < partners->count; i++) {
        is_so = is_so && value_is_loopback(partners->items[i].host);
    }
    return is_so;
}

static void check_reachable(
    const struct conf *conf, const char *path, const struct conf_address *address,
    enum conf_check check, struct problems *problems)
{
    const struct node *node = tree_get(conf->root, path);

    if (strlen(address->host) > CONF_REACHABLE_HOST_MAX) {
        problem_error(
            problems, node, "the host name is longer than %d bytes; specify the IP address instead",
            CONF_REACHABLE_HOST_MAX);
    }
    if (value_is_wildcard(address->host)) {
        problem_error(
            problems, node,
            "\"%s\" is not an address that can be connected to; specify the address at which the "
            "other nodes reach this node",
            address->host);
    } else if (value_is_loopback(address->host) && !conf_is_on_one_machine(conf)) {
        static const char format[] = "\"%s\" is not reachable from other nodes; specify the "
                                     "address at which they reach this node";

        if (check == CONF_CHECK_STRICT) {
            problem_error(problems, node, format, address->host);
        } else if (check == CONF_CHECK_START && conf->raft.partner_addrs.count > 0) {
            /* It may have run with that for a long time: it shall not stay down for it. */
            problem_warning(problems, node, format, address->host);
        }
    }
}

static bool has_only_loopback(const char *hosts)
{
    char host[CONF_HOST_MAX];
    bool is_so = hosts[0] != '\0';

    for (const char *at = hosts; *at != '\0' && is_so; at += *at == ',') {
        const size_t length = strcspn(at, ",");

        (void)snprintf(host, sizeof host, "%.*s", (int)length, at);
        is_so = value_is_loopback(host);
        at += length;
    }
    return is_so;
}

/* A replica streams all the same. So nothing shows this mistake until the node is the primary. */
static void check_listen(const struct conf *conf, struct problems *problems)
{
    const struct conf_address *listen = &conf->postgresql.listen;
    const struct conf_address *connect = &conf->postgresql.connect_address;

    if (has_only_loopback(listen->host) && listen->port == connect->port &&
        !value_is_loopback(connect->host)) {
        problem_mistake(
            problems, tree_get(conf->root, "postgresql.listen"),
            "\"%s\" does not accept connections to %s, the connect_address; specify "
            "\"0.0.0.0:%u\", or a different port if a proxy forwards the connections",
            listen->host, connect->host, listen->port);
    }
}

static bool same_address(const struct conf_address *a, const struct conf_address *b)
{
    return a->port == b->port && address_same(a->host, b->host);
}

/* Two listeners that cannot both be bound. */
static bool collide(const struct conf_address *a, const struct conf_address *b)
{
    return a->port != 0 && a->port == b->port &&
           (value_is_wildcard(a->host) || value_is_wildcard(b->host) ||
            text_equal_nocase(a->host, b->host));
}

static void check_listeners(const struct conf *conf, struct problems *problems)
{
    const struct {
        const char *path;
        const struct conf_address *address;
    } listeners[] = {
        {"raft.bind_addr",    &conf->raft.bind_addr   },
        {"restapi.listen",    &conf->restapi.listen   },
        {"postgresql.listen", &conf->postgresql.listen},
    };

    for (size_t i = 0; i < ARRAY_SIZE(listeners); i++) {
        for (size_t j = i + 1; j < ARRAY_SIZE(listeners); j++) {
            if (collide(listeners[i].address, listeners[j].address)) {
                problem_error(
                    problems, tree_get(conf->root, listeners[j].path),
                    "port %u is also used by %s; specify a different port",
                    listeners[j].address->port, listeners[i].path);
            }
        }
    }
}

/* A node that is not the primary removes the address: it would cut itself or another one off. */
static bool is_a_nodes(const struct conf *conf, const char *address)
{
    const char *const own[] = {
        conf->raft.self_addr.host, conf->raft.bind_addr.host, conf->restapi.connect_address.host,
        conf->postgresql.connect_address.host};
    bool found = value_is_loopback(address) || value_is_wildcard(address);

    for (size_t i = 0; i < ARRAY_SIZE(own); i++) {
        found = found || text_equal(own[i], address);
    }
    for (uint32_t i = 0; i < conf->raft.partner_addrs.count; i++) {
        found = found || text_equal(conf->raft.partner_addrs.items[i].host, address);
    }
    return found;
}

/* PostgreSQL cannot listen at an address that comes only when it is the primary. */
static void check_vip(const struct conf *conf, struct problems *problems)
{
    const char *listen = conf->postgresql.listen.host;
    bool is_deaf = false;

    for (const struct node *at = conf->vip == NULL ? NULL : conf->vip->first; at != NULL;
         at = at->next) {
        char address[46];
        uint32_t bits;

        if (!value_network(node_text(at), address, sizeof address, &bits)) {
            problem_error(
                problems, at,
                "is not valid; specify an address with its prefix length, such as 10.0.0.100/24");
        } else if (is_a_nodes(conf, address)) {
            problem_error(problems, at, "is the address of a node; specify an unused address");
        } else if (
            !value_is_wildcard(listen) ||
            (strchr(address, ':') != NULL && text_equal(listen, "0.0.0.0"))) {
            is_deaf = true;
        }
    }
    if (is_deaf && !conf->witness) {
        problem_error(
            problems, tree_get(conf->root, "postgresql.listen"),
            "with vip, PostgreSQL must listen on all addresses; specify \"*:%u\"",
            conf->postgresql.listen.port);
    }
}

/* A clone empties the data directory, and a rewind brings the files of another node into it. */
static bool has_store_inside(const struct conf *conf, const struct conf_postgresql *postgresql)
{
    const char *data = postgresql->data_dir;
    const char *raft = conf->raft.data_dir;

    return data != NULL && raft != NULL && data[0] != '\0' && text_starts_with(raft, data) &&
           (raft[strlen(data)] == '/' || raft[strlen(data)] == '\0');
}

static void check_apart(const struct conf *conf, struct problems *problems)
{
    if (has_store_inside(conf, &conf->postgresql)) {
        problem_error(
            problems, tree_get(conf->root, "raft.data_dir"),
            "is inside postgresql.data_dir, which is emptied when the node is cloned, so this node "
            "is never rewound or cloned automatically; specify a directory outside "
            "postgresql.data_dir, such as /var/lib/" PRODUCT_NAME);
    }
}

static void check_databases(const struct node *databases, struct problems *problems)
{
    if (databases->count > CONF_DATABASES_MAX) {
        problem_error(
            problems, databases, "has more than %d items; use \"*\" for all other databases",
            CONF_DATABASES_MAX);
    }
    for (const struct node *at = databases->first; at != NULL; at = at->next) {
        const char *options = at->kind == NODE_NULL ? "" : node_text(at);

        if (options == NULL || strpbrk(options, "\r\n") != NULL ||
            strpbrk(at->key, "\r\n") != NULL ||
            strlen(at->key) + strlen(options) >= CONF_DATABASE_SIZE) {
            problem_error(
                problems, at,
                "is not valid; specify the PgBouncer options of one database on one line, such as "
                "pool_size=50, with at most %d bytes including the name",
                CONF_DATABASE_SIZE - 1);
        } else if (at->key[strspn(at->key, CONF_DATABASE_LETTERS)] != '\0') {
            problem_mistake(
                problems, at,
                "is skipped, because PgBouncer accepts only letters, digits and _ . - in a name; "
                "cover it with \"*\", or use an alias with the option dbname='NAME'");
        }
    }
}

static void check_pgbouncer(const struct conf *conf, struct problems *problems)
{
    const struct conf_pgbouncer *pgbouncer = &conf->pgbouncer;

    if (pgbouncer->databases_file != NULL && pgbouncer->hosts == NULL) {
        problem_error(
            problems, tree_get(conf->root, "pgbouncer.databases_file"),
            "requires pgbouncer.hosts; specify the directory of PgBouncer's Unix socket, such "
            "as " LAYOUT_SOCKETS);
    }
    if (pgbouncer->hosts != NULL && pgbouncer->hosts->count > CONF_POOLERS_MAX) {
        problem_error(
            problems, pgbouncer->hosts, "has more than %d items; remove some", CONF_POOLERS_MAX);
    }
    if (pgbouncer->databases != NULL) {
        check_databases(pgbouncer->databases, problems);
    }
}

static void check_partners(const struct conf *conf, struct problems *problems)
{
    const struct conf_addresses *partners = &conf->raft.partner_addrs;
    const struct node *node = tree_get(conf->root, "raft.partner_addrs");

    for (uint32_t i = 0; i < partners->count; i++) {
        for (uint32_t j = 0; j < i; j++) {
            if (same_address(&partners->items[i], &partners->items[j])) {
                /* Releases have started with a name that is there with and without its dot. */
                (text_equal_nocase(partners->items[i].host, partners->items[j].host)
                     ? problem_error
                     : problem_mistake)(
                    problems, node, "contains %s:%u twice; list each node once",
                    partners->items[i].host, partners->items[i].port);
            }
        }
    }
}

static void check_moves(const struct conf *conf, struct problems *problems)
{
    const struct node *moves = conf->raft.moved_addrs;

    if (moves != NULL && moves->count > CONF_PARTNERS_MAX) {
        problem_error(problems, moves, "has more than %d nodes", CONF_PARTNERS_MAX);
    }
    for (const struct node *at = tree_first_entry(moves); at != NULL; at = at->next) {
        struct conf_address address;

        if (!value_address(at->key, 0, &address) || node_text(at) == NULL ||
            !value_address(node_text(at), 0, &address)) {
            problem_error(
                problems, at, "is not valid; specify \"old host:port\": \"new host:port\"");
        }
    }
}

static void check_log(const struct conf *conf, struct problems *problems)
{
    struct log_format format;
    struct err err;

    if (conf->log.format != NULL &&
        log_format_parse(&format, conf->log.format, &err) != STATUS_OK) {
        problem_error(problems, tree_get(conf->root, "log.format"), "%s", err.text);
    }
}

/*
 * Somebody who records the first bytes between two nodes can try passwords on them for as long as
 * he likes, without asking a node. Only a long random text is safe from that.
 */
static const char *why_guessable(const char *password)
{
    const size_t length = strlen(password);
    uint32_t distinct = 0;

    for (size_t i = 0; i < length; i++) {
        distinct += memchr(password, password[i], i) == NULL ? 1 : 0;
    }
    if (strncmp(password, "change", strlen("change")) == 0) {
        return "is the publicly known sample password";
    }
    if (length < RAFT_PASSWORD_LEAST) {
        return "is too short";
    }
    return distinct < RAFT_PASSWORD_LEAST / 2 ? "has too few different characters" : NULL;
}

static void check_raft_password(const struct conf *conf, struct problems *problems)
{
    const char *why = conf->raft.password == NULL ? NULL : why_guessable(conf->raft.password);

    if (why != NULL) {
        problem_error(
            problems, tree_get(conf->root, "raft.password"),
            "%s, so an attacker who records one connection between the nodes could guess it; use "
            "the same random string of at least %d characters on every node, for example from "
            "\"openssl rand -hex 16\"; in a running cluster, change it node by node with "
            "raft.old_password",
            why, RAFT_PASSWORD_LEAST);
    }
}

static void check_raft(
    const struct conf *conf, const char *file, enum conf_check check, struct problems *problems)
{
    const struct conf_raft *raft = &conf->raft;

    if (raft->self_addr.host[0] == '\0') {
        /* A value that was refused has been reported; it is not missing. */
        if (tree_get(conf->root, "raft.self_addr") == NULL) {
            problem_missing(
                problems, file, "raft.self_addr: missing; specify a value such as 10.0.0.1:2222");
        }
    } else {
        check_reachable(conf, "raft.self_addr", &raft->self_addr, check, problems);
    }
    check_partners(conf, problems);
    check_moves(conf, problems);
    if (raft->certfile != NULL && (raft->keyfile == NULL || raft->cafile == NULL)) {
        problem_error(
            problems, tree_get(conf->root, "raft.certfile"),
            "also requires raft.keyfile and raft.cafile, so that the nodes can authenticate each "
            "other");
    }
    if (raft->certfile != NULL && raft->password != NULL) {
        problem_warning(
            problems, tree_get(conf->root, "raft.certfile"),
            "has no effect, because the nodes use raft.password; remove either the certificate "
            "settings or the password on all nodes");
    }
    if (raft->password == NULL && raft->certfile == NULL && !raft->insecure) {
        problem_missing(
            problems, file,
            "raft.password: missing; specify the same long random string on every node, or "
            "certfile, keyfile and cafile (for experiments, insecure: true works without them)");
    }
}

static void check_headers(const struct node *headers, struct problems *problems)
{
    for (const struct node *at = tree_first_entry(headers); at != NULL; at = at->next) {
        if (at->kind != NODE_NULL && (at->text == NULL || strpbrk(at->text, "\r\n") != NULL ||
                                      at->key[0] == '\0' || strpbrk(at->key, ": \t\r\n") != NULL)) {
            problem_mistake(
                problems, at,
                "is not sent; a header needs a name without spaces or colons, and a single-line "
                "value");
        }
    }
}

static void check_restapi(
    const struct conf *conf, const char *file, enum conf_check check, struct problems *problems)
{
    const struct conf_restapi *restapi = &conf->restapi;

    if (tree_get(conf->root, "restapi.listen") == NULL) {
        problem_missing(
            problems, file, "restapi.listen: missing; specify a value such as 0.0.0.0:8008");
    }
    if (tree_get(conf->root, "restapi.connect_address") == NULL) {
        problem_missing(
            problems, file,
            "restapi.connect_address: missing; specify a value such as 10.0.0.1:8008");
    }
    check_reachable(conf, "restapi.connect_address", &restapi->connect_address, check, problems);
    check_headers(restapi->http_extra_headers, problems);
    check_headers(restapi->https_extra_headers, problems);
    if (restapi->verify_client != CONF_VERIFY_NONE &&
        (restapi->certfile == NULL || restapi->cafile == NULL)) {
        problem_error(
            problems, tree_get(conf->root, "restapi.verify_client"),
            "requires restapi.certfile, and restapi.cafile to verify client certificates");
    }
    if ((restapi->authentication.username == NULL) != (restapi->authentication.password == NULL)) {
        problem_error(
            problems, tree_get(conf->root, "restapi.authentication"),
            "only one of username and password is set; specify both or neither");
    }
}

static bool is_own_role(const struct conf *conf, const char *name)
{
    const struct conf_postgresql *postgresql = &conf->postgresql;
    const char *const own[] = {
        postgresql->superuser.username == NULL ? "postgres" : postgresql->superuser.username,
        postgresql->replication.username,
        postgresql->rewind_user.username,
    };

    for (size_t i = 0; i < ARRAY_SIZE(own); i++) {
        if (own[i] != NULL && text_equal(own[i], name)) {
            return true;
        }
    }
    return false;
}

/* Those of a database that a command of the user's brings are not known. */
static bool may_have_role(const struct conf *conf, const char *name)
{
    return !text_equal(conf->bootstrap.method, "initdb") || text_starts_with(name, "pg_") ||
           is_own_role(conf, name) || tree_child(conf->bootstrap.users, name) != NULL;
}

/* Whether the daemon could not log in any more, or not do its work. */
static bool locks_out(const struct role_option *option)
{
    return option->denies || text_equal(option->subject, "connection limit") ||
           text_equal(option->subject, "valid until");
}

static void check_role_names(
    const struct conf *conf, const struct node *user, const struct node *node,
    const struct role_option *option, struct problems *problems)
{
    const char *names = option->names;
    char name[ROLE_NAME_SIZE];

    while (names != NULL && option->kind != ROLE_OPTION_PLAIN && role_next_name(&names, name)) {
        if (text_equal(name, user->key)) {
            problem_error(
                problems, node, "a role cannot be a member of itself; remove this option");
        } else if (!may_have_role(conf, name)) {
            problem_error(
                problems, node,
                "a new cluster has no role \"%s\"; add it to bootstrap.users, with the option "
                "nologin if it is a group",
                name);
        }
    }
}

static void check_role_option(
    const struct conf *conf, const struct node *user, const struct node *node,
    struct problems *problems)
{
    struct role_option option;
    struct role_option other;

    if (node_text(node) == NULL || !role_option_read(node->text, &option)) {
        problem_error(
            problems, node,
            "\"%s\" is not an option of CREATE ROLE; specify one such as createdb or valid until "
            "'2030-01-01'",
            node_text(node) == NULL ? node_kind_text(node->kind) : node->text);
        return;
    }
    if (locks_out(&option) && is_own_role(conf, user->key)) {
        problem_error(
            problems, node, "would lock out the daemon, which logs in as \"%s\"; remove it",
            user->key);
    }
    for (const struct node *at = tree_child(user, "options")->first; at != node; at = at->next) {
        if (option.kind == ROLE_OPTION_PLAIN && node_text(at) != NULL &&
            role_option_read(at->text, &other) && text_equal(other.subject, option.subject)) {
            problem_error(
                problems, node, "conflicts with \"%s\"; PostgreSQL accepts only one such option",
                at->text);
        }
    }
    check_role_names(conf, user, node, &option, problems);
}

/* A role without its password would be made all the same. */
static void check_user_keys(const struct node *user, struct problems *problems)
{
    for (const struct node *at = user->first; at != NULL; at = at->next) {
        if (!text_equal(at->key, "password") && !text_equal(at->key, "options")) {
            problem_warning(
                problems, at, "is ignored, because a user can have only password and options");
        }
    }
}

static void check_users(const struct conf *conf, struct problems *problems)
{
    const struct node *users = conf->bootstrap.users;

    for (const struct node *at = tree_first_entry(users); at != NULL; at = at->next) {
        const struct node *options = tree_get(at, "options");

        if (at->kind == NODE_NULL) {
            continue;
        }
        if (at->kind != NODE_MAP || (options != NULL && options->kind != NODE_LIST)) {
            problem_error(
                problems, at,
                "is not a valid user; specify a map with password: text and options: list");
            continue;
        }
        check_user_keys(at, problems);
        for (const struct node *one = options == NULL ? NULL : options->first; one != NULL;
             one = one->next) {
            check_role_option(conf, at, one, problems);
        }
    }
}

static void check_bootstrap(const struct conf *conf, struct problems *problems)
{
    const struct conf_bootstrap *bootstrap = &conf->bootstrap;

    options_check(tree_get(conf->root, "bootstrap.initdb"), OPTIONS_INITDB, problems);
    check_users(conf, problems);
    if (!text_equal(bootstrap->method, "initdb") &&
        node_text(tree_get(bootstrap->custom, "command")) == NULL) {
        problem_error(
            problems, tree_get(conf->root, "bootstrap.method"),
            "is \"%s\", but bootstrap.%s has no command; specify one", bootstrap->method,
            bootstrap->method);
    }
}

static bool is_given(const struct conf *conf, const char *path)
{
    return tree_get(conf->root, path) != NULL;
}

void conf_check_parameters(
    const struct conf_postgresql *postgresql, bool is_synchronous, struct problems *problems)
{
    pgparams_check_names(postgresql->parameters, true, is_synchronous, problems);
    pgparams_check_names(postgresql->parameters_replica, false, is_synchronous, problems);
    pgparams_check_names(postgresql->parameters_standby_leader, false, is_synchronous, problems);
    pgparams_check_names(postgresql->parameters_primary, true, is_synchronous, problems);
    pgparams_check_names(postgresql->recovery_conf, false, is_synchronous, problems);
}

bool conf_begins_synchronous(const struct conf *conf)
{
    const struct node *node = tree_get(conf->root, "bootstrap.dcs.synchronous_mode");
    bool truth = false;

    return node != NULL && node_text(node) != NULL && (!node_bool(node, &truth) || truth);
}

static void check_postgresql_section(
    const struct conf_postgresql *postgresql, bool is_synchronous, struct problems *problems)
{
    conf_check_parameters(postgresql, is_synchronous, problems);
    options_check(postgresql->basebackup, OPTIONS_BASEBACKUP, problems);
    options_check(postgresql->rewind, OPTIONS_REWIND, problems);
    for (const struct node *at = postgresql->create_replica_methods == NULL
                                     ? NULL
                                     : postgresql->create_replica_methods->first;
         at != NULL; at = at->next) {
        if (!text_equal(at->text, "basebackup") &&
            node_text(tree_get(tree_child(postgresql->root, at->text), "command")) == NULL) {
            problem_error(
                problems, at, "\"%s\" has no command; specify one in postgresql.%s", at->text,
                at->text);
        }
    }
}

static void check_postgresql(
    const struct conf *conf, const char *file, enum conf_check check, struct problems *problems)
{
    static const struct {
        const char *path;
        const char *example;
    } required[] = {
        {"postgresql.listen",                              "0.0.0.0:5432"            },
        {"postgresql.connect_address",                     "10.0.0.1:5432"           },
        {"postgresql.data_dir",                            "/var/lib/postgresql/data"},
        {"postgresql.authentication.replication.username", "replicator"              },
    };

    for (size_t i = 0; i < ARRAY_SIZE(required); i++) {
        if (!is_given(conf, required[i].path)) {
            problem_missing(
                problems, file, "%s: missing; specify a value such as %s", required[i].path,
                required[i].example);
        }
    }
    check_reachable(
        conf, "postgresql.connect_address", &conf->postgresql.connect_address, check, problems);
    pgparams_check_local(
        conf->postgresql.parameters, tree_get(conf->root, "bootstrap.dcs.postgresql.parameters"),
        check == CONF_CHECK_STRICT, problems);
    pgparams_check_local(
        conf->postgresql.recovery_conf, NULL, check == CONF_CHECK_STRICT, problems);
    env_check_variables(conf->postgresql.environment, problems);
    hba_check_form(conf->root, check == CONF_CHECK_STRICT, problems);
    hba_check(conf, check == CONF_CHECK_STRICT, problems);
}

static void check_site(const struct conf *conf, struct problems *problems)
{
    if (conf->site != NULL && (strlen(conf->site) >= CONF_NAME_MAX || has_control(conf->site))) {
        problem_error(
            problems, tree_get(conf->root, "site"),
            "must be one line of 1 to %d bytes, such as dc1; this node has no site until that is "
            "fixed",
            CONF_NAME_MAX - 1);
    }
}

/* Before these sections were ours, a file could have them for other programs. So a node starts
 * without what is wrong in them. */
static void check_extras(struct conf *conf, struct problems *problems)
{
    const uint32_t first = problems->count;
    uint32_t errors = problems->error_count;

    check_vip(conf, problems);
    if (problems->error_count > errors) {
        conf->vip = NULL;
        problem_warning(
            problems, tree_get(conf->root, "vip"),
            "is ignored until the problem in the previous message is fixed");
    }
    errors = problems->error_count;
    check_pgbouncer(conf, problems);
    if (problems->error_count > errors) {
        conf->pgbouncer.hosts = NULL;
        problem_warning(
            problems, tree_get(conf->root, "pgbouncer"),
            "is ignored until the problem in the previous message is fixed");
    }
    errors = problems->error_count;
    check_site(conf, problems);
    if (problems->error_count > errors) {
        conf->site = NULL;
    }
    problems_tolerate(problems, first);
}

static void check(
    struct conf *conf, const char *file, enum conf_check level, struct problems *problems)
{
    /* The name of a node becomes part of connection strings, of lists, and of paths. */
    check_name(conf, "scope", conf->scope, "\"'\\\t\n", "\r", problems);
    check_name(conf, "name", conf->name, "/\"'\\ \t\n,", "\r*$`<>", problems);
    if (level == CONF_CHECK_CTL) {
        return;
    }
    check_required_text(conf->scope, "scope", "demo", file, problems);
    check_required_text(conf->name, "name", "n1", file, problems);
    check_restapi(conf, file, level, problems);
    check_log(conf, problems);
    check_raft(conf, file, level, problems);
    check_listeners(conf, problems);
    check_extras(conf, problems);
    if (!conf->witness) {
        check_postgresql(conf, file, level, problems);
    } else if (is_given(conf, "postgresql")) {
        problem_error(
            problems, tree_get(conf->root, "postgresql"),
            "a witness does not run PostgreSQL; remove this section, or remove witness: true");
    }
}

/* A tag that rules a node out, and the priority that says the same with 0. The first one wins. */
static void settle_priority(
    const struct conf *conf, const char *flag_key, bool *is_out, const char *priority_key,
    int64_t *priority, struct problems *problems)
{
    const struct node *flag = tree_get(conf->root, flag_key);

    if (*priority > INT32_MAX || *priority < INT32_MIN) {
        *priority = *priority > 0 ? INT32_MAX : INT32_MIN;
        problem_warning(
            problems, tree_get(conf->root, priority_key), "is treated as %lld",
            (long long)*priority);
    }
    if (flag == NULL) {
        *is_out = *priority <= 0;
        return;
    }
    if (is_given(conf, priority_key) && *is_out != (*priority <= 0)) {
        problem_warning(problems, flag, "contradicts %s and overrides it", priority_key);
        *priority = 1;
    }
    if (*is_out) {
        *priority = 0;
    }
}

/* People may have tags of their own. One that was mistyped would have no effect, and a node that
 * must not take over would do so. */
static void check_tag_names(const struct node *tags, struct problems *problems)
{
    const struct conf_table table = conf_table(CONF_TABLE_LOCAL);

    for (const struct node *at = tags == NULL ? NULL : tags->first; at != NULL; at = at->next) {
        char path[TREE_PATH_MAX];
        char hint[CONF_HINT_SIZE];

        tree_path(at, path);
        if (at->key != NULL && conf_table_find(table, path) == NULL &&
            conf_hint(&table, 1, at, path, hint)[0] != '\0') {
            problem_warning(problems, at, "is a tag that has no effect%s", hint);
        }
    }
}

static const char *or_else(const char *value, const char *otherwise)
{
    return value != NULL ? value : otherwise;
}

static bool is_false(const struct node *flag)
{
    bool value = true;

    return flag != NULL && node_bool(flag, &value) && !value;
}

/* What is false as if it were not there is not shown, unless a priority says more about it. */
static const struct node *published_tags(struct tree *tree, const struct node *tags)
{
    static const struct {
        const char *flag;
        const char *priority;
    } flags[] = {
        {"clonefrom",     NULL               },
        {"nofailover",    "failover_priority"},
        {"noloadbalance", NULL               },
        {"novote",        NULL               },
        {"nosync",        "sync_priority"    },
        {"nostream",      NULL               },
    };
    struct node *shown = tags == NULL || tags->kind != NODE_MAP ? NULL : tree_copy(tree, tags);

    for (size_t i = 0; shown != NULL && i < ARRAY_SIZE(flags); i++) {
        if (is_false(tree_child(shown, flags[i].flag)) &&
            (flags[i].priority == NULL || tree_child(shown, flags[i].priority) == NULL)) {
            (void)tree_remove(shown, flags[i].flag);
        }
    }
    return shown;
}

/* "user:password" counts where nothing else gives a login. A password may have colons. */
static void split_login(
    const struct conf *conf, const char *key, const char *joined, struct conf_login *login,
    struct tree *tree, struct problems *problems)
{
    const char *colon = joined == NULL ? NULL : strchr(joined, ':');

    if (joined == NULL || login->username != NULL || login->password != NULL) {
        return;
    }
    if (colon == NULL || colon == joined || colon[1] == '\0') {
        problem_error(problems, tree_get(conf->root, key), "must have the form username:password");
        return;
    }
    login->username = tree_text_n(tree, joined, (size_t)(colon - joined));
    login->password = colon + 1;
}

/* One list for all nodes is handy, and has each node's own address. */
static void remove_self(struct conf *conf, struct problems *problems)
{
    struct conf_raft *raft = &conf->raft;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < raft->partner_addrs.count; i++) {
        if (!same_address(&raft->partner_addrs.items[i], &raft->self_addr)) {
            raft->partner_addrs.items[kept++] = raft->partner_addrs.items[i];
        }
    }
    raft->partner_addrs.count = kept;
    if (kept > CONF_PARTNERS_MAX) {
        raft->partner_addrs.count = CONF_PARTNERS_MAX;
        problem_error(
            problems, tree_get(conf->root, "raft.partner_addrs"), CONF_TOO_MANY_PARTNERS,
            CONF_PARTNERS_MAX);
    }
}

static void fill_in(struct conf *conf, struct tree *tree, struct problems *problems)
{
    struct conf_tags *tags = &conf->tags;

    conf->log.format =
        compat_log_format(tree, conf->log.fields, conf->log.type == CONF_LOG_JSON, problems);
    conf->restapi.ciphers = compat_ciphers(tree_get(conf->root, "restapi.ciphers"), problems);
    remove_self(conf, problems);
    if (conf->raft.bind_addr.host[0] == '\0') {
        conf->raft.bind_addr = conf->raft.self_addr;
    }
    split_login(
        conf, "restapi.auth", conf->restapi.auth, &conf->restapi.authentication, tree, problems);
    split_login(conf, "ctl.auth", conf->ctl.auth, &conf->ctl.authentication, tree, problems);
    if (conf->ctl.authentication.username == NULL) {
        conf->ctl.authentication = conf->restapi.authentication;
    }
    conf->ctl.cacert = or_else(conf->ctl.cacert, conf->restapi.cafile);
    conf->bootstrap.initdb = options_without_dashes(tree, conf->bootstrap.initdb);
    conf->bootstrap.present = is_given(conf, "bootstrap");
    conf->bootstrap.custom = tree_child(tree_get(conf->root, "bootstrap"), conf->bootstrap.method);
    if (text_equal(conf->bootstrap.method, "initdb")) {
        conf->bootstrap.custom = NULL;
    }
    conf->bootstrap.post_bootstrap =
        or_else(conf->bootstrap.post_bootstrap, conf->bootstrap.post_init);
    settle_priority(
        conf, "tags.nofailover", &tags->nofailover, "tags.failover_priority",
        &tags->failover_priority, problems);
    settle_priority(
        conf, "tags.nosync", &tags->nosync, "tags.sync_priority", &tags->sync_priority, problems);
    tags->balances_if_delayed = is_false(tree_child(tags->all, "noloadbalance"));
    check_tag_names(tags->all, problems);
    tags->all = published_tags(tree, tags->all);
}

/*
 * Under Patroni a cluster runs even if each node calls its API 127.0.0.1:8008. Here nodes with the
 * same address would be copies of each other. Nodes that share a machine can use the loopback.
 */
static void replace_loopback(struct conf *conf, struct problems *problems)
{
    const struct conf_raft *raft = &conf->raft;
    struct conf_address *api = &conf->restapi.connect_address;
    const bool is_closed = has_only_loopback(conf->restapi.listen.host);
    bool has_far_partner = false;

    for (uint32_t i = 0; i < raft->partner_addrs.count; i++) {
        has_far_partner = has_far_partner ||
                          !address_same(raft->partner_addrs.items[i].host, raft->self_addr.host);
    }
    if (!value_is_loopback(api->host) || !has_far_partner || raft->self_addr.host[0] == '\0' ||
        value_is_loopback(raft->self_addr.host) || value_is_wildcard(raft->self_addr.host)) {
        return;
    }
    problem_warning(
        problems, tree_get(conf->root, "restapi.connect_address"),
        "\"%s\" is not reachable from other nodes, so \"%s\" from raft.self_addr is used instead; "
        "specify that address here%s",
        api->host, raft->self_addr.host, is_closed ? ", and add it to restapi.listen" : "");
    text_copy_cut(api->host, sizeof api->host, raft->self_addr.host);
}

static void check_first_settings(
    const struct conf *conf, struct tree *tree, struct problems *problems)
{
    const struct node *mask = secrets_find_mask(conf->bootstrap.dcs);

    if (mask != NULL) {
        problem_error(
            problems, mask,
            MASK_STARS " is a masked secret; specify the real value, which `sudo pgbatonctl "
                       "show-config` shows on a node of the original cluster");
    }
    check_bootstrap(conf, problems);
    if (conf->bootstrap.dcs != NULL) {
        struct conf_dynamic dynamic;

        conf_dynamic_read(&dynamic, tree, conf->bootstrap.dcs, problems);
        conf_dynamic_check_slots(&dynamic, problems);
    }
}

void conf_check_new(const struct conf *conf, struct tree *tree, struct problems *problems)
{
    check_raft_password(conf, problems);
    check_listen(conf, problems);
    check_apart(conf, problems);
    if (conf->raft.partner_addrs.count == 0 && conf->raft.self_addr.host[0] != '\0') {
        problem_warning(
            problems, tree_get(conf->root, "raft.self_addr"),
            "raft.partner_addrs is not set, so this node forms a cluster of its own if its disks "
            "are empty; list the other nodes if it belongs to a larger cluster");
    }
    check_first_settings(conf, tree, problems);
}

void conf_read(
    struct conf *conf, struct tree *tree, const struct node *root, const char *file,
    enum conf_check level, struct problems *problems)
{
    const struct conf_table local = conf_table(CONF_TABLE_LOCAL);
    const uint32_t first = problems->count;
    const uint32_t errors = problems->error_count;

    ASSERT(root->kind == NODE_MAP);
    *conf = (struct conf){.root = root};
    conf_read_keys(local, conf, tree, root, problems);
    fill_in(conf, tree, problems);
    replace_loopback(conf, problems);
    conf_tls_read(conf, tree, level, problems);
    conf_read_unknown(&local, 1, root, why_local, conf, problems);
    conf_postgresql_read(&conf->postgresql, tree, conf, NULL, problems);
    check(conf, file, level, problems);
    if (level == CONF_CHECK_STRICT) {
        conf_check_new(conf, tree, problems);
        problems_refuse_mistakes(problems, first);
    } else if (level == CONF_CHECK_START && problems->error_count > errors) {
        /* The caller will not get as far as conf_check_new(), and one run should name everything.
         */
        const uint32_t next = problems->count;

        check_first_settings(conf, tree, problems);
        problems_tolerate(problems, next);
    }
    if (tree_full(tree)) {
        problem_missing(
            problems, file, "the settings are larger than %zu bytes when parsed; shorten them",
            tree->size);
    }
}

/* `listen` of "listen", `authentication` of "authentication.superuser.password", ... */
static bool is_local_only(const char *key)
{
    return conf_table_match(conf_table(CONF_TABLE_POSTGRESQL_LOCAL), key) != CONF_MATCH_NONE;
}

static struct node *section_of(struct tree *tree)
{
    struct node *root = tree_map(tree);
    struct node *section = tree_map(tree);

    /* The map around it makes paths in messages begin with "postgresql". */
    if (root != NULL) {
        tree_put(tree, root, "postgresql", section);
    }
    return tree_full(tree) ? NULL : section;
}

static void put_local(struct tree *tree, struct node *section, const struct node *at)
{
    struct node *there = tree_child_mutable(section, at->key);

    if (at->kind == NODE_NULL) {
        return;
    }
    if (text_equal(at->key, "parameters") && at->kind == NODE_MAP && there != NULL &&
        there->kind == NODE_MAP) {
        (void)tree_merge(tree, there, at);
        return;
    }
    tree_put(tree, section, at->key, tree_copy(tree, at));
}

/* Cluster-wide settings below the node's own; see conf_postgresql_read(). */
static struct node *effective(
    struct tree *tree, const struct node *local, const struct node *dynamic)
{
    struct node *section = section_of(tree);

    if (section == NULL) {
        return NULL;
    }
    for (const struct node *at = tree_first_entry(dynamic); at != NULL; at = at->next) {
        if (!is_local_only(at->key)) {
            tree_put(tree, section, at->key, tree_copy(tree, at));
        }
    }
    for (const struct node *at = tree_first_entry(local); at != NULL; at = at->next) {
        /* Slots are kept for each other's sake: one node cannot decide for itself. */
        if (!text_equal(at->key, "use_slots")) {
            put_local(tree, section, at);
        }
    }
    return section;
}

/* As PostgreSQL writes a path: each slash once, and none at the end. It would take "data/" for
 * another place than "data", and ours beside the directory, "data/.lost", would be in it. */
static const char *plain_path(struct tree *tree, const char *path)
{
    char plain[PATH_MAX];
    size_t length = 0;

    if (path == NULL || strlen(path) >= sizeof plain) {
        return path;
    }
    for (const char *at = path; *at != '\0'; at++) {
        if (*at != '/' || at == path || at[-1] != '/') {
            plain[length++] = *at;
        }
    }
    length -= length > 1 && plain[length - 1] == '/' ? 1 : 0;
    return tree_text_n(tree, plain, length);
}

void conf_postgresql_read(
    struct conf_postgresql *postgresql, struct tree *tree, const struct conf *conf,
    const struct node *dynamic_postgresql, struct problems *problems)
{
    const struct conf_table tables[] = {
        conf_table(CONF_TABLE_POSTGRESQL_LOCAL), conf_table(CONF_TABLE_POSTGRESQL_BOTH)};
    const struct node *local = tree_get(conf->root, "postgresql");
    const struct node *section = NULL;

    *postgresql = (struct conf_postgresql){.root = NULL};
    if (local != NULL && local->kind != NODE_MAP) {
        problem_error(
            problems, local, "%s is not valid; specify a map", node_kind_text(local->kind));
        local = NULL;
    }
    section = effective(tree, local, dynamic_postgresql);
    postgresql->root = section;
    for (size_t i = 0; i < ARRAY_SIZE(tables); i++) {
        conf_read_keys(tables[i], postgresql, tree, section, problems);
    }
    postgresql->data_dir = plain_path(tree, postgresql->data_dir);
    postgresql->config_dir =
        or_else(plain_path(tree, postgresql->config_dir), postgresql->data_dir);
    postgresql->superuser.username = or_else(postgresql->superuser.username, "postgres");
    if (postgresql->rewind_user.username == NULL) {
        postgresql->rewind_user = postgresql->superuser;
    }
    if (postgresql->create_replica_methods == NULL) {
        postgresql->create_replica_methods = postgresql->create_replica_method;
    }
    if (has_store_inside(conf, postgresql)) {
        postgresql->use_pg_rewind = false;
        postgresql->remove_data_directory_on_rewind_failure = false;
        postgresql->remove_data_directory_on_diverged_timelines = false;
        postgresql->remove_data_directory_on_missing_wal = false;
    }
    if (section != NULL) {
        conf_read_unknown(
            tables, ARRAY_SIZE(tables), section, why_postgresql,
            map_of_words(tree, postgresql->create_replica_methods), problems);
        check_postgresql_section(postgresql, conf_begins_synchronous(conf), problems);
    }
    postgresql->basebackup = options_without_dashes(tree, postgresql->basebackup);
    postgresql->rewind = options_without_dashes(tree, postgresql->rewind);
}

/* A key below an open one, as tags.nosync below tags, is part of that one's value. */
static bool is_covered(struct conf_table table, const struct conf_key *key)
{
    const char *dot = strchr(key->path, '.');
    char above[TREE_PATH_MAX];

    if (dot == NULL) {
        return false;
    }
    text_copy_cut(above, sizeof above, key->path);
    above[dot - key->path] = '\0';
    return conf_table_find(table, above) != NULL;
}

static bool is_same(
    const struct conf_key *key, const struct node *old_root, const struct node *new_root)
{
    const struct node *a = old_root == NULL ? NULL : tree_get(old_root, key->path);
    const struct node *b = new_root == NULL ? NULL : tree_get(new_root, key->path);

    if (key->fallback != NULL && (a == NULL) != (b == NULL)) {
        const char *text = node_text(a != NULL ? a : b);

        return text != NULL && text_equal_nocase(text, key->fallback);
    }
    return tree_equal(a, b);
}

struct diff {
    struct conf_change *changes;
    size_t size;
    size_t count;
};

static void diff_table(
    struct diff *diff, enum conf_table_id id, const char *prefix, const struct node *old_root,
    const struct node *new_root)
{
    const struct conf_table table = conf_table(id);

    for (size_t i = 0; i < table.count && diff->count < diff->size; i++) {
        const struct conf_key *key = &table.keys[i];
        struct conf_change *change = &diff->changes[diff->count];
        struct text path;

        if ((key->when != CONF_WHEN_RELOAD && key->when != CONF_WHEN_RESTART) ||
            is_covered(table, key) || is_same(key, old_root, new_root)) {
            continue;
        }
        text_init(&path, change->path, sizeof change->path);
        text_addf(&path, "%s%s", prefix, key->path);
        change->needs_restart = key->when == CONF_WHEN_RESTART;
        diff->count++;
    }
}

size_t conf_diff(
    const struct conf *old, const struct conf *now, struct conf_change *changes, size_t size)
{
    const struct node *old_section = tree_get(old->root, "postgresql");
    const struct node *new_section = tree_get(now->root, "postgresql");
    struct diff diff = {.changes = changes, .size = size};

    diff_table(&diff, CONF_TABLE_LOCAL, "", old->root, now->root);
    diff_table(&diff, CONF_TABLE_POSTGRESQL_LOCAL, "postgresql.", old_section, new_section);
    diff_table(&diff, CONF_TABLE_POSTGRESQL_BOTH, "postgresql.", old_section, new_section);
    return diff.count;
}

static void keep_node(
    struct tree *tree, struct node *root, const struct node *running, const char *path)
{
    const struct node *node = tree_get(running, path);

    if (!tree_equal(tree_get(root, path), node)) {
        tree_put_path(tree, root, path, node == NULL ? NULL : tree_copy(tree, node));
    }
}

static void keep_table(
    struct tree *tree, struct node *root, const struct node *running, enum conf_table_id id,
    const char *prefix)
{
    const struct conf_table table = conf_table(id);

    for (size_t i = 0; i < table.count; i++) {
        char path[TREE_PATH_MAX];

        if (table.keys[i].when == CONF_WHEN_RESTART) {
            (void)snprintf(path, sizeof path, "%s%s", prefix, table.keys[i].path);
            keep_node(tree, root, running, path);
        }
    }
}

void conf_keep_running(
    struct conf *now, struct tree *tree, const struct conf *running, const char *file,
    struct problems *problems)
{
    struct node *root = tree_copy(tree, now->root);

    if (root != NULL) {
        if (now->witness != running->witness) {
            /* A witness has no such section, and every other node needs all of it. */
            keep_node(tree, root, running->root, "postgresql");
        }
        keep_table(tree, root, running->root, CONF_TABLE_LOCAL, "");
        keep_table(tree, root, running->root, CONF_TABLE_POSTGRESQL_LOCAL, "postgresql.");
        keep_table(tree, root, running->root, CONF_TABLE_POSTGRESQL_BOTH, "postgresql.");
    }
    conf_read(now, tree, root != NULL ? root : now->root, file, CONF_CHECK_START, problems);
}
