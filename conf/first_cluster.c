#include "conf/first_cluster.h"

#include <string.h>

#include "base/text.h"
#include "conf/hba.h"
#include "conf/options.h"

#define USERS "postgresql.authentication."

/* What the node says itself wins over what the new cluster gets. */
static const struct node *find_parameter(const struct conf *conf, const char *name)
{
    const struct node *own = tree_child_nocase(conf->postgresql.parameters, name);

    return own != NULL ? own
                       : tree_child_nocase(
                             tree_get(conf->root, "bootstrap.dcs.postgresql.parameters"), name);
}

/* --- Roles. --- */

static void check_role_name(const struct node *node, const char *name, struct problems *problems)
{
    if (node != NULL && name != NULL &&
        (name[0] == '\0' || text_starts_with(name, "pg_") || text_equal(name, "public") ||
         text_equal(name, "none"))) {
        problem_mistake(
            problems, node,
            "PostgreSQL cannot create a role named \"%s\"; the name must not be public or none, or "
            "begin with pg_",
            name);
    }
}

static void check_role_names(const struct conf *conf, struct problems *problems)
{
    static const char *const own[] = {
        USERS "superuser.username", USERS "replication.username", USERS "rewind.username"};
    const struct node *users = conf->bootstrap.users;

    for (size_t i = 0; i < ARRAY_SIZE(own); i++) {
        const struct node *node = tree_get(conf->root, own[i]);

        check_role_name(
            node, node_text(node) != NULL && node->text[0] != '\0' ? node->text : NULL, problems);
    }
    for (const struct node *at = tree_first_entry(users); at != NULL; at = at->next) {
        check_role_name(at, at->key, problems);
    }
}

/* The role gets the password of `first`. */
static void check_one_password(
    const struct conf *conf, const struct conf_user *first, const struct conf_user *second,
    const char *path, struct problems *problems)
{
    if (first->username != NULL && second->username != NULL && first->password != NULL &&
        second->password != NULL && tree_get(conf->root, path) != NULL &&
        text_equal(first->username, second->username) &&
        !text_equal(first->password, second->password)) {
        problem_mistake(
            problems, tree_get(conf->root, path),
            "the role \"%s\" is specified twice, but can have only one password; use the same "
            "password, or a different role",
            first->username);
    }
}

/* --- Logins. --- */

static const struct node *first_lines(const struct conf *conf)
{
    const struct node *lines = hba_lines(&conf->postgresql);

    if (lines == NULL) {
        lines = tree_get(conf->root, "bootstrap.dcs.postgresql.pg_hba");
    }
    return lines != NULL ? lines : conf->bootstrap.pg_hba;
}

/* The line that decides about this user on one of the other nodes, if it has this method. */
static const struct node *find_line(
    const struct conf *conf, const char *user, bool replicates, const char *method)
{
    const struct conf_addresses *partners = &conf->raft.partner_addrs;
    const struct node *line = NULL;

    for (uint32_t i = 0; user != NULL && line == NULL && i < partners->count; i++) {
        line =
            hba_find_method(first_lines(conf), user, replicates, partners->items[i].host, method);
    }
    return line;
}

static void check_encryption(const struct conf *conf, struct problems *problems)
{
    const struct conf_postgresql *postgresql = &conf->postgresql;
    const struct node *node = find_parameter(conf, "password_encryption");
    const char *user = postgresql->replication.username;
    const struct node *line = find_line(conf, user, true, "scram-sha-256");

    if (node_text(node) == NULL || !text_equal_nocase(node->text, "md5")) {
        return;
    }
    if (line == NULL) {
        user = postgresql->rewind_user.username;
        line = find_line(conf, user, false, "scram-sha-256");
    }
    if (line != NULL) {
        problem_mistake(
            problems, node,
            "with md5, the role \"%s\" cannot log in under the rule \"%s\"; specify scram-sha-256 "
            "here, or md5 in that rule",
            user, line->text);
    }
}

static void check_replication_password(const struct conf *conf, struct problems *problems)
{
    static const char *const methods[] = {"scram-sha-256", "md5", "password"};
    const struct conf_user *user = &conf->postgresql.replication;

    for (size_t i = 0; i < ARRAY_SIZE(methods) && user->password == NULL; i++) {
        const struct node *line = find_line(conf, user->username, true, methods[i]);

        if (line != NULL) {
            problem_mistake(
                problems, tree_get(conf->root, USERS "replication"),
                "has no password, so no replica can log in under the rule \"%s\"; specify a "
                "password",
                line->text);
            return;
        }
    }
}

/* Without the parameter `ssl`, a new cluster has its authority or self-signed certificates. */
static bool has_tls_for(const struct conf *conf, const char *mode)
{
    const struct node *self_signed = tree_get(conf->root, "bootstrap.dcs.self_signed_tls");
    bool is_on = false;

    if (node_bool(find_parameter(conf, "ssl"), &is_on)) {
        return is_on;
    }
    return conf->tls.authority_secret != NULL ||
           (text_equal(mode, "require") && (!node_bool(self_signed, &is_on) || is_on));
}

/* Only a warning, because the node may join a cluster that has got TLS since it was made. */
static void check_tls(const struct conf *conf, struct problems *problems)
{
    const struct conf_postgresql *postgresql = &conf->postgresql;
    const char *mode = postgresql->replication.sslmode;

    if (mode != NULL && (text_equal(mode, "require") || text_starts_with(mode, "verify")) &&
        postgresql->custom_conf == NULL && tree_get(conf->root, "postgresql.config_dir") == NULL &&
        tree_get(conf->root, "bootstrap.dcs.postgresql.custom_conf") == NULL &&
        !has_tls_for(conf, mode)) {
        problem_warning(
            problems, tree_get(conf->root, USERS "replication.sslmode"),
            "no replica can log in with \"%s\", because the new cluster is missing the required "
            "TLS setup; set the parameters ssl, ssl_cert_file and ssl_key_file",
            mode);
    }
}

void first_cluster_check(const struct conf *conf, struct problems *problems)
{
    const struct conf_postgresql *postgresql = &conf->postgresql;

    if (conf->witness || !conf->bootstrap.present) {
        return;
    }
    check_role_names(conf, problems);
    check_one_password(
        conf, &postgresql->superuser, &postgresql->replication, USERS "replication.password",
        problems);
    check_one_password(
        conf, &postgresql->superuser, &postgresql->rewind_user, USERS "rewind.password", problems);
    check_one_password(
        conf, &postgresql->replication, &postgresql->rewind_user, USERS "rewind.password",
        problems);
    /* A backup or another cluster brings its own roles and files. */
    if (conf->bootstrap.custom != NULL ||
        tree_get(conf->root, "bootstrap.dcs.standby_cluster") != NULL) {
        return;
    }
    options_check_initdb(tree_get(conf->root, "bootstrap.initdb"), problems);
    if (find_parameter(conf, "hba_file") == NULL) {
        check_encryption(conf, problems);
        check_replication_password(conf, problems);
    }
    if (conf->bootstrap.post_bootstrap == NULL) {
        check_tls(conf, problems);
    }
}
