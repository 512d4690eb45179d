/*
 * Connections to PostgreSQL: to the server of this node, and to the one that it follows.
 *
 * The server of this node is reached by its Unix socket, as the system's user that it runs as: no
 * password is needed where pg_hba.conf says "peer", and whoever else made a socket there gets none.
 * Where that is refused - pg_hba.conf of the settings may have no line for it - TCP is the other
 * way, and then only to the very process that the guard holds. Local programs may listen at the
 * port while PostgreSQL is down. If both ways are refused, see let_in_uv.c.
 *
 * If the database of the settings was dropped or takes no session of ours, template1 takes its
 * place.
 */
#include "pgctl/local/service/connect_uv.h"

#include <stdio.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/let_in_uv.h"
#include "pgctl/sql/login.h"

/* Settings of a connection, with the texts that some of them point to. */
struct target {
    struct sql_setting settings[SQL_SETTINGS_MAX];
    size_t count;
    char port[8];
};

static void add(struct target *target, const char *key, const char *value)
{
    target->count = login_add(target->settings, target->count, key, value);
}

static void set_target(
    const struct local *local, const char *host, uint16_t port, const struct conf_user *user,
    const char *database, struct target *target)
{
    target->count = 0;
    (void)snprintf(target->port, sizeof target->port, "%u", (unsigned)port);
    add(target, "host", host);
    add(target, "port", target->port);
    add(target, "user", user->username != NULL ? user->username : local_superuser(local));
    add(target, "dbname", database != NULL ? database : local_database(local));
    add(target, "application_name", "pgbaton");
    add(target, "password", user->password);
}

static void add_tls(const struct conf_user *user, struct target *target)
{
    target->count = login_add_tls(user, target->settings, target->count);
}

static enum status open_target(
    struct local *local, struct sql_settings *settings, const struct target *target,
    const struct sql_events *events, struct sql **sql, struct err *err)
{
    enum status status;

    settings->settings = target->settings;
    settings->setting_count = target->count;
    status = sql_open(sql, local->loop, settings, events, local, err);
    if (status == STATUS_OK) {
        local_hold(local);
    } else {
        *sql = NULL;
    }
    return status;
}

/* Without a name for the user the client library cannot tell whose socket it is. */
static bool has_socket(const struct local *local)
{
    return local->socket.dir[0] != '\0' && local->files.user.name[0] != '\0';
}

enum status connect_here(
    struct local *local, struct connect_limits limits, const struct sql_events *events,
    struct sql **sql, struct err *err)
{
    const struct conf_user *user = &local->pg.superuser;
    const struct session session = {
        .server_major = local->data_version,
        .is_superuser = true,
        .statement_timeout_ms = limits.statement_ms,
        .loads_libraries = limits.loads_libraries,
    };
    struct sql_settings settings = {.session = &session, .connect_timeout_ms = limits.connect_ms};
    char host[CONF_HOST_MAX];
    struct target target;

    if (has_socket(local) && !local->start.by_tcp) {
        set_target(local, local->socket.dir, local_port(local), user, limits.database, &target);
        add(&target, "requirepeer", local->files.user.name);
        settings.user = local->files.change_user ? &local->files.user : NULL;
    } else {
        local_host(local, host, sizeof host);
        set_target(local, host, local_port(local), user, limits.database, &target);
        add_tls(user, &target);
        settings.listener = (pid_t)local->status.server_pid;
    }
    return open_target(local, &settings, &target, events, sql, err);
}

void connect_note_success(struct local *local)
{
    local->start.locked_out = false;
    local->socket_trouble[0] = '\0';
}

/* True if the next connection goes a way that this one did not go. */
static bool switch_way(
    struct local *local, const struct sql *sql, enum sql_failure failure, const char *why)
{
    if (failure == SQL_FAILURE_DATABASE && local->start.template_ms == 0) {
        log_warning(
            "postgresql.database: %s; the daemon uses template1 until this database is back", why);
        local->start.template_ms = clock_boot_ms();
        return true;
    }
    if (!has_socket(local) || (failure != SQL_FAILURE_AUTH && failure != SQL_FAILURE_REFUSED &&
                               failure != SQL_FAILURE_OTHER)) {
        return false;
    }
    if (sql_is_by_socket(sql)) {
        local->start.by_tcp = true;
        text_copy_cut(local->socket_trouble, sizeof local->socket_trouble, why);
        return true;
    }
    if (!local->start.by_tcp) {
        return true; /* Nobody knew yet where the socket is, or another connection found it open. */
    }
    local->start.by_tcp = false;
    return false;
}

bool connect_other_way(
    struct local *local, const struct sql *sql, enum sql_failure failure, const char *why)
{
    local->start.locked_out = local->start.locked_out || failure == SQL_FAILURE_AUTH;
    if (switch_way(local, sql, failure, why)) {
        return true;
    }
    if (local->start.locked_out) {
        local_let_in(local);
    }
    return false;
}

enum status connect_there(
    struct local *local, const struct pg_upstream *upstream, const struct conf_user *user,
    const struct sql_events *events, struct sql **sql, struct err *err)
{
    /* Of the same version, or it could not be followed. */
    const struct session session = {
        .server_major = local->data_version,
        .is_superuser = local_is_superuser(local, user),
    };
    const bool replicates = user == &local->pg.replication;
    struct sql_settings settings = {
        .session = replicates ? NULL : &session, .connect_timeout_ms = LOCAL_QUERY_MS};
    struct target target;

    set_target(local, upstream->host, upstream->port, user, NULL, &target);
    add_tls(user, &target);
    if (sql_pq_has_require_auth()) {
        add(&target, "require_auth", login_require_auth(user));
    }
    if (replicates) {
        add(&target, "replication", "true");
    }
    return open_target(local, &settings, &target, events, sql, err);
}

void connect_close(struct sql **sql)
{
    struct sql *open = *sql;

    *sql = NULL;
    if (open != NULL) {
        sql_close(open);
    }
}

void connect_on_closed(void *owner)
{
    local_unhold(owner);
}
