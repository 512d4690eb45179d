#include "cli/settings_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/hosts_sys.h"
#include "base/path.h"
#include "base/text.h"
#include "cli/kit/node_sys.h"
#include "conf/load_sys.h"
#include "conf/tls.h"

#define API_PORT "8008"

/* What a section says of the login. */
struct login {
    const char *username;
    const char *password;
    const char *joined;
};

static const struct login own_login = {
    "ctl.authentication.username", "ctl.authentication.password", "ctl.auth"};
static const struct login api_login = {
    "restapi.authentication.username", "restapi.authentication.password", "restapi.auth"};

/* The last one that is set counts. What the daemon logs is another matter. */
static bool is_verbose(void)
{
    static const char *const variables[] = {
        "LOGLEVEL", "PATRONI_LOGLEVEL", "PATRONI_LOG_LEVEL", "PGBATON_LOG_LEVEL"};
    const char *level = "";

    for (size_t i = 0; i < ARRAY_SIZE(variables); i++) {
        const char *value = getenv(variables[i]);

        level = value == NULL || value[0] == '\0' ? level : value;
    }
    return text_equal_nocase(level, "DEBUG");
}

static const char *text_of(const struct node *root, const char *path)
{
    const char *value = node_text(tree_get(root, path));

    return value == NULL ? "" : value;
}

/* Takes the login of one section, if it has one; older files have "user:password" in one text. */
static enum status take_login(
    struct tree *tree, const struct node *root, const struct login *login,
    struct settings *settings, struct err *err)
{
    const char *joined = node_text(tree_get(root, login->joined));
    const char *colon = joined == NULL ? NULL : strchr(joined, ':');

    settings->username = text_of(root, login->username);
    settings->password = text_of(root, login->password);
    if (settings->username[0] != '\0' || joined == NULL) {
        return STATUS_OK;
    }
    if (colon == NULL) {
        return ERR(err, INVALID, "%s: expected a user name, a colon and a password", login->joined);
    }
    settings->username = tree_text_n(tree, joined, (size_t)(colon - joined));
    settings->password = colon + 1;
    return settings->username == NULL ? ERR(err, FULL, "out of memory") : STATUS_OK;
}

static enum status take_flag(const struct node *root, const char *key, bool *flag, struct err *err)
{
    const char *text = text_of(root, key);
    const struct node word = {.kind = NODE_STRING, .text = text};

    if (text[0] != '\0' && !node_bool(&word, flag)) {
        return ERR(err, INVALID, "%s: \"%s\" is neither true nor false", key, text);
    }
    return STATUS_OK;
}

static enum status take_texts(
    struct tree *tree, const struct node *root, struct settings *settings, struct err *err)
{
    enum status status;

    settings->scope = text_of(root, "scope");
    settings->cacert =
        text_of(root, tree_get(root, "ctl.cacert") != NULL ? "ctl.cacert" : "restapi.cafile");
    settings->certfile = text_of(root, "ctl.certfile");
    settings->keyfile = text_of(root, "ctl.keyfile");
    settings->keyfile_password = text_of(root, "ctl.keyfile_password");
    status = take_login(tree, root, &own_login, settings, err);
    if (status == STATUS_OK && settings->username[0] == '\0') {
        status = take_login(tree, root, &api_login, settings, err);
    }
    return status != STATUS_OK ? status : take_flag(root, "ctl.insecure", &settings->insecure, err);
}

static bool has_authority(const struct node *root)
{
    return text_of(root, "tls.authority_secret")[0] != '\0' &&
           text_of(root, "restapi.certfile")[0] == '\0';
}

/* The daemon keeps the certificate of the authority in a file. Nodes that -d names may belong to
 * another cluster. */
static enum status take_authority(
    struct tree *tree, const struct node *root, const char *hosts, struct settings *settings,
    struct err *err)
{
    char path[CONF_TLS_PATH_SIZE];
    bool verifies = true;
    const enum status status = take_flag(root, "tls.verify", &verifies, err);

    settings->only_https = verifies && hosts == NULL;
    if (tree_get(root, "ctl.cacert") == NULL) {
        path_print(
            path, sizeof path, "%s/" CONF_TLS_AUTHORITY_FILE, text_of(root, "raft.data_dir"));
        settings->cacert = tree_text(tree, path);
    }
    return status;
}

/* Partners are known by their Raft addresses; their API is taken to have our own's port. */
static void add_partner(
    struct nodes *nodes, const char *partner, const char *scheme, const char *port)
{
    char host[NODES_URL_SIZE];

    if (nodes_host(partner, host, sizeof host)) {
        nodes_add(nodes, host, scheme, port);
    }
}

static void add_partners(
    struct nodes *nodes, const struct node *root, const char *scheme, const char *port)
{
    const struct node *list = tree_get(root, "raft.partner_addrs");
    struct nodes partners = {.count = 0};

    nodes_add_list(&partners, text_of(root, "raft.partner_addrs"), scheme, port);
    for (uint32_t i = 0; i < partners.count; i++) {
        add_partner(nodes, partners.urls[i], scheme, port);
    }
    if (partners.count == 0 && list != NULL && list->kind == NODE_LIST) {
        for (const struct node *item = list->first; item != NULL; item = item->next) {
            add_partner(nodes, node_text(item) == NULL ? "" : node_text(item), scheme, port);
        }
    }
}

/* As conf_tls_scheme() has it. */
static const char *scheme_of(const struct node *root)
{
    const char *plain = text_of(root, "tls.plain_http");
    const bool needs_tls =
        has_authority(root) && plain[0] != '\0' && !text_equal_nocase(plain, "all");

    return needs_tls || text_of(root, "restapi.certfile")[0] != '\0' ? "https" : "http";
}

/* Asked in this order: what the command line says, ctl.hosts, our own node, its partners. If none
 * of them names a node, it is the one on this machine. */
static void take_nodes(
    const struct node *root, const char *hosts, struct settings *settings, struct nodes *nodes)
{
    const char *own = text_of(root, "restapi.connect_address");
    const char *scheme = scheme_of(root);
    const char *port = nodes_port(own, API_PORT);
    const struct node *list = tree_get(root, "ctl.hosts");

    if (hosts != NULL) {
        nodes_add_list(nodes, hosts, scheme, port);
        text_copy_cut(settings->own_url, NODES_URL_SIZE, nodes->count > 0 ? nodes->urls[0] : "");
        return;
    }
    if (node_text(list) != NULL) {
        nodes_add_list(nodes, node_text(list), scheme, port);
    } else if (list != NULL && list->kind == NODE_LIST) {
        for (const struct node *item = list->first; item != NULL; item = item->next) {
            nodes_add_list(nodes, node_text(item) == NULL ? "" : node_text(item), scheme, port);
        }
    }
    settings->own_name = text_of(root, "name");
    if (!nodes_base(own, scheme, port, settings->own_url)) {
        text_copy_cut(settings->own_url, NODES_URL_SIZE, nodes->count == 1 ? nodes->urls[0] : "");
    }
    nodes_add_list(nodes, own, scheme, port);
    add_partners(nodes, root, scheme, port);
    settings->no_nodes = nodes->count == 0;
    if (settings->no_nodes) {
        nodes_add(nodes, "127.0.0.1", scheme, port);
    }
}

/* The first of the places where a file is looked for, as a text of the tree; NULL if none. */
static const char *find_default(struct tree *tree)
{
    static const char *const places[] = {
        "/.config/patroni/patronictl.yaml",
        "/.config/pgbaton/pgbatonctl.yaml",
    };
    const char *home = getenv("HOME");

    for (size_t i = 0; home != NULL && i < ARRAY_SIZE(places); i++) {
        char path[1024];
        struct text text;

        text_init(&text, path, sizeof path);
        text_addf(&text, "%s%s", home, places[i]);
        if (!text_overflowed(&text) && file_exists(path)) {
            return tree_text(tree, path);
        }
    }
    return file_exists("/etc/pgbaton/pgbaton.yaml") ? "/etc/pgbaton/pgbaton.yaml" : NULL;
}

enum status settings_read(
    struct tree *tree, const char *path, const char *hosts, struct settings *settings,
    struct nodes *nodes, struct err *err)
{
    struct node *root = NULL;
    enum status status;

    *settings = (struct settings){.scope = "", .own_name = ""};
    nodes->count = 0;
    settings->path = path != NULL ? path : find_default(tree);
    status = conf_gather(tree, settings->path, this_node_environment(), &root, err);
    return status == STATUS_OK ? settings_take(tree, root, hosts, settings, nodes, err) : status;
}

enum status settings_take(
    struct tree *tree, const struct node *root, const char *hosts, struct settings *settings,
    struct nodes *nodes, struct err *err)
{
    enum status status;

    *settings = (struct settings){
        .path = settings->path, .scope = "", .own_name = "", .verbose = is_verbose()};
    nodes->count = 0;
    settings->postgresql = tree_get(root, "postgresql");
    if (text_of(root, "raft.data_dir")[0] != '\0') {
        hosts_open(text_of(root, "raft.data_dir"), false); /* What the daemon has looked up. */
    }
    status = take_texts(tree, root, settings, err);
    if (status == STATUS_OK && has_authority(root)) {
        status = take_authority(tree, root, hosts, settings, err);
    }
    if (status == STATUS_OK) {
        take_nodes(root, hosts, settings, nodes);
    }
    return status;
}

struct client_settings settings_of_client(const struct settings *settings)
{
    return (struct client_settings){
        .username = settings->username,
        .password = settings->password,
        .cacert = settings->cacert,
        .certfile = settings->certfile,
        .keyfile = settings->keyfile,
        .keyfile_password = settings->keyfile_password,
        .insecure = settings->insecure,
        .only_https = settings->only_https,
        .verbose = settings->verbose,
    };
}
