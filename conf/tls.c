#include "conf/tls.h"

#include <string.h>

#include "base/text.h"

#define DIR_BYTES_MAX  130 /* A role's sslrootcert has a limit (limits.c). */
#define NAME_BYTES_MAX 253

static const char *path_of(struct tree *tree, const char *dir, const char *name)
{
    char path[CONF_TLS_PATH_SIZE];
    struct text text;

    text_init(&text, path, sizeof path);
    text_addf(&text, "%s/%s", dir, name);
    return tree_text(tree, path);
}

bool conf_tls_is_name(const char *name)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
    const char *colon = strchr(name, ':');
    const size_t length = strlen(name);

    if (colon != NULL) { /* An address of IPv6, and not a host with a port. */
        return length <= 45 && strspn(name, "0123456789abcdefABCDEF:.") == length &&
               strchr(colon + 1, ':') != NULL;
    }
    return length > 0 && length <= NAME_BYTES_MAX && strspn(name, letters) == length &&
           name[0] != '.' && strstr(name, "..") == NULL;
}

static void check_names(const struct node *names, struct problems *problems)
{
    if (names != NULL && names->count > CONF_TLS_NAMES_MAX) {
        problem_error(problems, names, "more than %d names; remove some", CONF_TLS_NAMES_MAX);
    }
    for (const struct node *at = names == NULL ? NULL : names->first; at != NULL; at = at->next) {
        if (node_text(at) == NULL || !conf_tls_is_name(at->text)) {
            problem_error(
                problems, at,
                "is not valid; specify a host name or an address, without a port or a wildcard");
        }
    }
}

void conf_tls_read(
    struct conf *conf, struct tree *tree, enum conf_check level, struct problems *problems)
{
    struct conf_tls *tls = &conf->tls;
    const char *dir = conf->raft.data_dir;

    if (tls->authority_secret == NULL) {
        return;
    }
    check_names(tls->names, problems);
    if (dir != NULL && dir[0] == '/' && strlen(dir) <= DIR_BYTES_MAX) {
        tls->authority_file = path_of(tree, dir, CONF_TLS_AUTHORITY_FILE);
        tls->node_file = path_of(tree, dir, CONF_TLS_NODE_FILE);
    } else if (level != CONF_CHECK_CTL) {
        problem_error(
            problems, tree_get(conf->root, "tls.authority_secret"),
            "requires a raft.data_dir of at most %d bytes, to store the certificates; specify one "
            "such as /var/lib/pgbaton",
            DIR_BYTES_MAX);
    }
}

const char *conf_tls_own_parameter(const struct node *postgresql)
{
    static const char *const maps[] = {
        "parameters", "parameters_primary", "parameters_replica", "parameters_standby_leader"};
    static const char *const names[] = {"ssl_cert_file", "ssl_key_file"};

    for (size_t i = 0; i < ARRAY_SIZE(maps); i++) {
        const struct node *parameters = tree_child(postgresql, maps[i]);
        bool is_on = true;

        if (node_bool(tree_child_nocase(parameters, "ssl"), &is_on) && !is_on) {
            return "ssl";
        }
        for (size_t k = 0; k < ARRAY_SIZE(names); k++) {
            if (node_text(tree_child_nocase(parameters, names[k])) != NULL) {
                return names[k];
            }
        }
    }
    return NULL;
}

static void verify(const struct conf_tls *tls, struct conf_user *user)
{
    if (user->sslmode == NULL && user->sslrootcert == NULL) {
        user->sslmode = "verify-full";
        user->sslrootcert = tls->authority_file;
    }
}

void conf_tls_imply(
    const struct conf *conf, bool is_standby, struct tree *tree, struct conf_postgresql *postgresql)
{
    const struct conf_tls *tls = &conf->tls;
    struct node *parameters;

    if (tls->node_file == NULL || conf_tls_own_parameter(postgresql->root) != NULL) {
        return;
    }
    parameters =
        postgresql->parameters == NULL ? tree_map(tree) : tree_copy(tree, postgresql->parameters);
    if (parameters == NULL) {
        return;
    }
    if (tree_child_nocase(parameters, "ssl") == NULL) {
        tree_put(tree, parameters, "ssl", tree_string(tree, "on"));
    }
    tree_put(tree, parameters, "ssl_cert_file", tree_string(tree, tls->node_file));
    tree_put(tree, parameters, "ssl_key_file", tree_string(tree, tls->node_file));
    postgresql->parameters = parameters;
    if (tls->verify && !is_standby) {
        verify(tls, &postgresql->superuser);
        verify(tls, &postgresql->replication);
        verify(tls, &postgresql->rewind_user);
    }
}

bool conf_tls_serves_api(const struct conf *conf)
{
    return conf->restapi.certfile == NULL && conf->tls.node_file != NULL;
}

static bool verifies(const struct conf_user *user)
{
    return user->sslmode != NULL && (text_equal_nocase(user->sslmode, "verify-full") ||
                                     text_equal_nocase(user->sslmode, "verify-ca"));
}

bool conf_tls_is_unverified(const struct conf *conf)
{
    const struct conf_postgresql *pg = &conf->postgresql;

    if (conf->tls.node_file == NULL ||
        (conf->tls.verify && conf_tls_own_parameter(tree_get(conf->root, "postgresql")) == NULL)) {
        return false;
    }
    if (conf->witness) { /* It has no logins, so only HTTP counts. */
        return conf->restapi.certfile == NULL;
    }
    return !verifies(&pg->superuser) || !verifies(&pg->replication) ||
           (pg->rewind_user.username != NULL && !verifies(&pg->rewind_user));
}

/* Programs that follow the address may not know the authority, as long as they need not. */
const char *conf_tls_scheme(const struct conf *conf)
{
    return conf->restapi.certfile != NULL ||
                   (conf_tls_serves_api(conf) && conf->tls.plain_http != CONF_PLAIN_ALL)
               ? "https"
               : "http";
}
