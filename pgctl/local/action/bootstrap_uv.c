/*
 * The first statements in a new cluster: the roles of the settings, then the user's own command.
 *
 * All roles are made in one text, which is one transaction.
 */
#include "pgctl/local/action/bootstrap_uv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/log.h"
#include "base/text.h"
#include "conf/role.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"

#define SQL_BYTES ((size_t)4 * 1024 * 1024)

/* The daemon's own three: they may be among the users of the settings, too. */
#define ROLES_MADE_MAX 3

/* The statements as they grow, and why they cannot be made. */
struct roles {
    const struct local *local;
    const struct sql_result *known;   /* A row for each role that is there, with its name. */
    const char *made[ROLES_MADE_MAX]; /* By the statements so far. */
    uint32_t made_count;
    struct text sql;
    char bad[PG_TEXT_SIZE]; /* "" while all is well. */
};

static bool exists(const struct roles *roles, const char *name)
{
    for (uint32_t i = 0; i < roles->known->row_count; i++) {
        if (text_equal(sql_cell(roles->known, i, 0), name)) {
            return true;
        }
    }
    for (uint32_t i = 0; i < roles->made_count; i++) {
        if (text_equal(roles->made[i], name)) {
            return true;
        }
    }
    return false;
}

/* Makes the role, or alters it if it is there. `options` is part of SQL. */
static void add_role(
    struct roles *roles, const char *name, const char *password, const char *options)
{
    struct text *sql = &roles->sql;

    text_add(sql, exists(roles, name) ? "ALTER ROLE " : "CREATE ROLE ");
    sql_add_identifier(sql, name);
    text_addf(sql, " WITH %s", options);
    if (password != NULL) {
        text_add(sql, " PASSWORD ");
        if (!sql_add_password(
                roles->local->work, sql, name, password, local_wants_md5(roles->local))) {
            text_print(
                roles->bad, sizeof roles->bad, "the password of \"%s\" cannot be used", name);
        }
    }
    text_add(sql, ";\n");
    if (roles->made_count < ROLES_MADE_MAX) {
        roles->made[roles->made_count++] = name;
    }
}

/* Memberships need all roles, and ALTER ROLE does not take them. */
static void add_memberships(struct text *sql, const char *role, const struct role_option *option)
{
    const char *names = option->names;
    char name[ROLE_NAME_SIZE];

    while (option->kind != ROLE_OPTION_PLAIN && role_next_name(&names, name)) {
        const bool joins = option->kind == ROLE_OPTION_IN_ROLE;

        text_add(sql, "GRANT ");
        sql_add_identifier(sql, joins ? name : role);
        text_add(sql, " TO ");
        sql_add_identifier(sql, joins ? role : name);
        text_add(sql, option->kind == ROLE_OPTION_ADMIN ? " WITH ADMIN OPTION;\n" : ";\n");
    }
}

/* The daemon logs in with the password of `authentication`, so `users` does not change it. */
static bool has_own_password(const struct local *local, const char *name)
{
    const struct conf_user *const own[] = {
        &local->pg.superuser, &local->pg.replication, &local->pg.rewind_user};

    for (size_t i = 0; i < ARRAY_SIZE(own); i++) {
        if (own[i]->username != NULL && own[i]->password != NULL &&
            text_equal(own[i]->username, name)) {
            return true;
        }
    }
    return false;
}

/* Its options were checked when the settings were read. */
static void add_user(struct roles *roles, const struct node *user, bool memberships)
{
    const struct node *password = user->kind == NODE_MAP ? tree_child(user, "password") : NULL;
    const struct node *list = user->kind == NODE_MAP ? tree_child(user, "options") : NULL;
    bool says_login = false;
    char options[1024];
    struct text text;

    text_init(&text, options, sizeof options);
    for (const struct node *at = list == NULL ? NULL : list->first; at != NULL; at = at->next) {
        struct role_option option;

        if (node_text(at) == NULL || !role_option_read(at->text, &option)) {
            text_print(
                roles->bad, sizeof roles->bad, "user \"%s\" has an invalid option", user->key);
            return;
        }
        says_login = says_login || text_equal(option.subject, "login");
        if (memberships) {
            add_memberships(&roles->sql, user->key, &option);
        } else if (option.kind == ROLE_OPTION_PLAIN) {
            text_addf(&text, " %s", at->text);
        }
    }
    if (!memberships) {
        if (password != NULL && has_own_password(roles->local, user->key)) {
            log_warning(
                "bootstrap.users.%s.password is ignored; this role uses the password in "
                "postgresql.authentication",
                user->key);
            password = NULL;
        }
        text_add(&text, says_login ? "" : " LOGIN");
        add_role(roles, user->key, password == NULL ? NULL : node_text(password), options);
    }
}

static bool same_user(const struct conf_user *a, const struct conf_user *b)
{
    return a->username != NULL && b->username != NULL && text_equal(a->username, b->username);
}

/* The functions that pg_rewind calls on its source. A superuser needs no grant for them. */
static void add_rewind_grants(struct text *sql, const char *name)
{
    static const char *const functions[] = {
        "pg_ls_dir(text, boolean, boolean)",
        "pg_stat_file(text, boolean)",
        "pg_read_binary_file(text)",
        "pg_read_binary_file(text, bigint, bigint, boolean)",
    };

    for (size_t i = 0; i < ARRAY_SIZE(functions); i++) {
        text_addf(sql, "GRANT EXECUTE ON FUNCTION pg_catalog.%s TO ", functions[i]);
        sql_add_identifier(sql, name);
        text_add(sql, ";\n");
    }
}

static void add_roles(struct roles *roles)
{
    const struct local *local = roles->local;
    const struct conf_user *superuser = &local->pg.superuser;
    const struct conf_user *replication = &local->pg.replication;
    const struct conf_user *rewind = &local->pg.rewind_user;
    const struct node *users = local->conf->bootstrap.users;

    if (superuser->password != NULL) {
        add_role(roles, local_superuser(local), superuser->password, "LOGIN SUPERUSER");
    }
    if (replication->username != NULL && !same_user(replication, superuser)) {
        add_role(roles, replication->username, replication->password, "LOGIN REPLICATION");
    }
    if (rewind->username != NULL && !same_user(rewind, superuser)) {
        if (!same_user(rewind, replication)) {
            add_role(roles, rewind->username, rewind->password, "LOGIN");
        }
        add_rewind_grants(&roles->sql, rewind->username);
    }
    for (int pass = 0; pass < 2; pass++) {
        for (const struct node *at = users == NULL ? NULL : users->first;
             at != NULL && roles->bad[0] == '\0'; at = at->next) {
            add_user(roles, at, pass == 1);
        }
    }
    if (text_overflowed(&roles->sql)) {
        (void)snprintf(roles->bad, sizeof roles->bad, "there are too many users in the settings");
    }
}

/* --- 1. The roles. --- */

static void connect_as_superuser(struct local *local)
{
    step_connect_here(local, step_next);
}

static void on_roles(struct local *local, const struct sql_result *result)
{
    if (result->failure != SQL_FAILURE_NONE) {
        local_fail(local, "could not create the roles: %s", result->text);
        return;
    }
    step_next(local);
}

static void send_roles(struct local *local, const struct sql_result *known)
{
    struct roles roles = {.local = local, .known = known};
    char *data;

    if (known->failure != SQL_FAILURE_NONE) {
        local_fail(local, "could not read the roles: %s", known->text);
        return;
    }
    data = malloc(SQL_BYTES);
    ASSERT(data != NULL);
    text_init(&roles.sql, data, SQL_BYTES);
    add_roles(&roles);
    if (roles.bad[0] != '\0') {
        local_fail(local, "%s", roles.bad);
    } else {
        step_sql_secret(local, local->work, data, 0, on_roles);
    }
    free(data);
}

static void make_roles(struct local *local)
{
    step_sql(
        local, local->work, "SELECT rolname FROM pg_catalog.pg_authid", LOCAL_QUERY_MS, send_roles);
}

/* --- 2. post_bootstrap. --- */

static void after_command(struct local *local, const struct run_result *result)
{
    char why[PG_TEXT_SIZE - 40];

    if (!run_succeeded(result)) {
        run_explain(result, why, sizeof why);
        log_warning(
            "running post_bootstrap again, on the database as the previous run left it. If that "
            "script cannot run twice, stop all daemons, delete the contents of postgresql.data_dir "
            "and raft.data_dir on all nodes, and start the daemons again");
        local_fail(local, "post_bootstrap failed: %s", why);
        return;
    }
    step_next(local);
}

static void run_command(struct local *local)
{
    const struct conf_bootstrap *bootstrap = &local->conf->bootstrap;
    const char *command =
        bootstrap->post_bootstrap != NULL ? bootstrap->post_bootstrap : bootstrap->post_init;
    const struct session session = {.server_major = local->data_version, .is_superuser = true};
    struct run_spec spec;
    char host[CONF_HOST_MAX];
    char conninfo[4096];
    char options[SESSION_OPTIONS_SIZE];
    struct text text;

    if (command == NULL || command[0] == '\0') {
        step_next(local);
        return;
    }
    /* With a password any client can use the address; without one "peer" lets it in. */
    if (local->socket.dir[0] != '\0' && !local->start.by_tcp &&
        (local->pg.use_unix_socket || local->pg.superuser.password == NULL)) {
        text_copy_cut(host, sizeof host, local->socket.dir);
    } else {
        local_host(local, host, sizeof host);
    }
    text_init(&text, conninfo, sizeof conninfo);
    local_conninfo(
        local, host, local_port(local), &local->pg.superuser, local_database(local), &text);
    local_script_spec(local, &spec);
    text_init(&text, options, sizeof options);
    session_add_script_options(&session, &text);
    run_spec_env(&spec, "PGOPTIONS=%s", options);
    run_spec_shell(&spec, command);
    run_spec_arg(&spec, "%s", conninfo);
    step_run(local, &spec, after_command);
}

/* --- The action. --- */

/* clang-format off */
static local_step *const steps[] = {
    connect_as_superuser,
    make_roles,
    run_command,
    local_ok,
};
/* clang-format on */

void action_bootstrap_sql(struct local *local)
{
    if (!watch_is_up(local) || local->facts.in_recovery) {
        local_fail(local, "PostgreSQL is %s", pg_run_name(local->facts.run));
        return;
    }
    step_begin(local, steps);
}
