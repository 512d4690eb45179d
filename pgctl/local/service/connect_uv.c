/*
 * Connections to PostgreSQL: to the server of this node, and to the one that it follows.
 *
 * The server of this node is reached by its Unix socket, as the system's user that it runs as: no
 * password is needed where pg_hba.conf says "peer", and whoever else made a socket there gets none.
 * Where that is refused - pg_hba.conf of the settings may have no line for it - TCP is the other
 * way, and then only to the very process that the guard holds. Local programs may listen at the
 * port while PostgreSQL is down. If TCP is refused too, or hangs, the socket is tried again. If
 * neither way lets the daemon in, see let_in_uv.c.
 *
 * If the database of the settings was dropped or takes no session of ours, template1 takes its
 * place.
 */
#include "pgctl/local/service/connect_uv.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/login_advice.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/let_in_uv.h"
#include "pgctl/local/service/passwords_uv.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/sql/login.h"

/* How long an action waits until PostgreSQL has read the line that lets the daemon in. */
#define LET_IN_MS      10000
#define LET_IN_POLL_MS 100

#define WARN_AGAIN_MS 60000

#define ACTION_QUERIES 16 /* Places in the queue of the watch that monitors leave free. */

LOCAL_STATE(watcher);

#define OWN_MAX 8

/* The places in which the files of this folder keep their sessions at the server of this node. */
struct own_sessions {
    struct sql *const *places[OWN_MAX];
    uint32_t count;
};
LOCAL_STATE(own_sessions);

/* Settings of a connection, with the texts that some of them point to. */
struct target {
    struct sql_setting settings[SQL_SETTINGS_MAX];
    size_t count;
    char port[8];
    void *owner; /* As in struct connect_limits. */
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
    target->owner = NULL;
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
    void *owner = target->owner != NULL ? target->owner : local;
    enum status status;

    settings->settings = target->settings;
    settings->setting_count = target->count;
    status = sql_open(sql, local->loop, settings, events, owner, err);
    if (status != STATUS_OK) {
        *sql = NULL;
    } else if (owner == local) {
        local_hold(local);
    }
    return status;
}

/* Without a name for the user the client library cannot tell whose socket it is. */
static bool has_socket(const struct local *local)
{
    return local->socket.dir[0] != '\0' && local->files.user.name[0] != '\0';
}

static void note_own(struct own_sessions *own, struct sql *const *place)
{
    for (uint32_t i = 0; i < own->count; i++) {
        if (own->places[i] == place) {
            return;
        }
    }
    ASSERT(own->count < OWN_MAX);
    own->places[own->count++] = place;
}

bool connect_is_own(const struct local *local, pid_t pid)
{
    const struct own_sessions *own = local->own_sessions;

    for (uint32_t i = 0; i < own->count; i++) {
        if (*own->places[i] != NULL && sql_backend_pid(*own->places[i]) == pid) {
            return true;
        }
    }
    return false;
}

/* What an action does in its own session is rare, and auditors want to see it: it makes roles. */
static bool polls(const struct local *local, struct sql *const *place)
{
    return place != &local->work;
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
        .polls = polls(local, sql),
    };
    struct sql_settings settings = {.session = &session, .connect_timeout_ms = limits.connect_ms};
    const bool by_tcp =
        limits.way == CONNECT_AS_USUAL ? local->start.by_tcp : limits.way == CONNECT_BY_TCP;
    char host[CONF_HOST_MAX];
    struct target target;

    settings.next_password = user->next_password;
    if (!limits.is_like_client) {
        note_own(local->own_sessions, sql);
    }
    if (has_socket(local) && !by_tcp) {
        set_target(local, local->socket.dir, local_port(local), user, limits.database, &target);
        add(&target, "requirepeer", local->files.user.name);
        settings.user = local->files.change_user ? &local->files.user : NULL;
    } else {
        local_host(local, host, sizeof host);
        set_target(local, host, local_port(local), user, limits.database, &target);
        add_tls(user, &target);
        settings.listener = (pid_t)local->status.server_pid;
    }
    if (limits.replicates) {
        add(&target, "replication", "database");
    }
    target.owner = limits.owner;
    return open_target(local, &settings, &target, events, sql, err);
}

enum status local_connect(
    struct local *local, const char *database, const struct sql_events *events, void *owner,
    struct sql **sql, struct err *err)
{
    const struct connect_limits limits = {
        .connect_ms = LOCAL_QUERY_MS,
        .statement_ms = LOCAL_QUERY_MS,
        .is_like_client = true,
        .database = database,
        .owner = owner,
    };

    return connect_here(local, limits, events, sql, err);
}

void connect_note_success(struct local *local)
{
    local->start.locked_out = false;
    local->socket_trouble[0] = '\0';
}

/* Without a primary nobody ends a lock that replay has taken. */
static bool may_be_locked(const struct local *local, enum sql_failure failure)
{
    return failure == SQL_FAILURE_TIMEOUT && local->cut && !local->facts.writable_start &&
           children_find(local, "startup", NULL) != 0;
}

/* A line for TCP may ask LDAP, which hangs, while the socket is open by now. A lock on the
 * catalogue holds up both ways, and a refusal at the socket would pass for its end. */
static bool hangs_by_tcp(const struct local *local, const struct sql *sql, enum sql_failure failure)
{
    return failure == SQL_FAILURE_TIMEOUT && !sql_is_by_socket(sql) && !local->up.is_locked &&
           !may_be_locked(local, failure);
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
    if (!has_socket(local) ||
        (failure != SQL_FAILURE_AUTH && failure != SQL_FAILURE_REFUSED &&
         failure != SQL_FAILURE_OTHER && !hangs_by_tcp(local, sql, failure))) {
        return false;
    }
    if (failure == SQL_FAILURE_TIMEOUT) {
        watch_note_trouble(
            local, "PostgreSQL is not responding over TCP; trying its Unix socket", why);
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
        .polls = polls(local, sql),
    };
    const bool replicates = user == &local->pg.replication;
    struct sql_settings settings = {
        .session = replicates ? NULL : &session, .connect_timeout_ms = LOCAL_QUERY_MS};
    struct target target;

    settings.next_password = user->next_password;
    settings.logged_in = passwords_note_login;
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

/* --- The session of the watch. --- */

bool watch_ask(struct local *local, const char *query, sql_callback *answer)
{
    struct err err;

    /* An action fails if its query is refused, and a failed promotion costs the grant. */
    if (sql_queue_room(local->watch) <= ACTION_QUERIES) {
        log_debug("a monitor waits, because too many queries are waiting already");
        return false;
    }
    if (sql_query(local->watch, query, LOCAL_QUERY_MS, answer, local, &err) != STATUS_OK) {
        log_debug("%s", err.text);
        return false;
    }
    return true;
}

void watch_hang_up(struct local *local)
{
    if (local->watch != NULL) {
        tickets_drop(local, local->watch);
        sql_close(local->watch);
        local->watch = NULL;
        local->hang_ups++;
    }
    local->watch_up = false;
    local->watcher->failed = false;
    local->watch_refused = local->watcher->switches = false;
    local->watcher->query_running = false;
    local->slots_running = local->edits_running = false;
    local->facts.sql_ok = false;
}

/* A server that is stopped ends our sessions too. */
static bool is_being_stopped(const struct local *local)
{
    return local->busy && local->action.kind == PG_ACTION_STOP;
}

void watch_warn(const struct local *local, const char *what, const struct sql_result *result)
{
    log_write(is_being_stopped(local) ? LOG_DEBUG : LOG_WARNING, "%s: %s", what, result->text);
}

/* The same words once a minute: what is wrong with an answer is wrong with the next, too. */
void watch_note_trouble(struct local *local, const char *what, const char *why)
{
    char trouble[sizeof local->watcher->trouble];

    (void)snprintf(trouble, sizeof trouble, "%s: %s", what, why);
    if (is_being_stopped(local)) {
        log_debug("%s", trouble);
        return;
    }
    if (text_equal(trouble, local->watcher->trouble) &&
        time_since(clock_boot_ms(), local->watcher->trouble_ms) < WARN_AGAIN_MS) {
        return;
    }
    text_copy_cut(local->watcher->trouble, sizeof local->watcher->trouble, trouble);
    local->watcher->trouble_ms = clock_boot_ms();
    log_warning("%s", trouble);
}

void watch_note_failure(struct local *local, enum sql_failure failure)
{
    if (may_be_locked(local, failure) && !local->up.is_locked) {
        log_warning("PostgreSQL is not responding, perhaps because the old primary had locked the "
                    "catalog; the daemon continues without a session");
        local->up.is_locked = true;
        watch_soon(local);
    }
}

void watch_leave_locked(struct local *local)
{
    if (local->up.was_up && (!local->cut || local->facts.writable_start)) {
        local->up.is_locked = false; /* It has a primary again, or is one. */
    } else if (local->up.was_up && local->up.is_locked) {
        watch_hang_up(local);
        local->up.was_up = false;
        local->query_ms = 0; /* Its WAL may have grown since then. */
        local->watcher->left_ms = clock_boot_ms();
        local_announce(local, NEWS_SERVER_CHANGED);
    }
}

/* --- The action's own connection. --- */

static void on_work_connected(void *owner)
{
    struct local *local = owner;
    local_step *next = local->awaits.work_next;

    local->awaits.work_next = NULL;
    if (next != NULL) {
        next(local);
    }
}

/* A rewind works again as soon as the password is right, so it has only failed. After a refusal
 * people would be told to rebuild the node. But the settings may ask for a clone in that case. */
static bool rewind_awaits_password(const struct local *local, const char *error)
{
    const bool may_clone = local->pg.remove_data_directory_on_rewind_failure ||
                           local->pg.remove_data_directory_on_diverged_timelines;

    return !may_clone && login_has_wrong_password(error) && local->action.kind == PG_ACTION_REWIND;
}

static void on_work_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    struct local *local = owner;
    const bool waits = local->awaits.work_next != NULL;

    local->awaits.work_next = NULL;
    if (waits && local->awaits.work_else != NULL) {
        log_warning("could not connect: %s", err->text);
        local->awaits.work_else(local);
    } else if (
        waits && local->action.kind == PG_ACTION_PREPARE_STOP && !local->action.upstream.remote) {
        local_fail(
            local, "could not follow \"%s\": %s", local->action.upstream.name,
            watch_words_of_server(err->text));
    } else if (waits && rewind_awaits_password(local, err->text)) {
        char advice[LOGIN_ADVICE_SIZE];

        local_fail(
            local, "pg_rewind cannot log in: %s; %s", watch_words_of_server(err->text),
            login_advise(&local->pg, action_rewind_user(local), err->text, advice));
    } else if (
        waits && local->action.kind == PG_ACTION_REWIND &&
        (failure == SQL_FAILURE_AUTH || failure == SQL_FAILURE_DATABASE)) {
        /* The source has answered, and every later try gets the same answer. */
        local_finish(
            local, PG_RESULT_REFUSED, (struct pg_position){0}, "pg_rewind cannot log in: %s",
            watch_words_of_server(err->text));
    } else if (waits) {
        /* There is little room, and the end of the words says what helps: "no encryption". */
        local_fail(local, "could not connect: %s", watch_words_of_server(err->text));
    }
}

/* Its only event: the struct local may have another connection by now. */
static const struct sql_events work_events = {
    .connected = on_work_connected,
    .failed = on_work_failed,
    .closed = connect_on_closed,
};

static void await_connection(
    struct local *local, enum status status, local_step *next, const char *why)
{
    if (status != STATUS_OK) {
        local_fail(local, "%s", why);
        return;
    }
    local->awaits.work_next = next;
    local->awaits.work_else = NULL;
}

void step_connect_there(struct local *local, const struct conf_user *user, local_step *next)
{
    struct err err;

    ASSERT(local->work == NULL);
    await_connection(
        local,
        connect_there(local, &local->action.upstream, user, &work_events, &local->work, &err), next,
        err.text);
}

void step_try_there(
    struct local *local, const struct conf_user *user, local_step *next, local_step *otherwise)
{
    struct err err;

    step_disconnect(local);
    if (connect_there(local, &local->action.upstream, user, &work_events, &local->work, &err) !=
        STATUS_OK) {
        log_warning("%s", err.text);
        otherwise(local);
        return;
    }
    local->awaits.work_next = next;
    local->awaits.work_else = otherwise;
}

/* --- The same, to the server of this node. --- */

static void on_here_connected(void *owner)
{
    connect_note_success(owner);
    on_work_connected(owner);
}

static void connect_again(struct local *local);

/*
 * The server may refuse a new session while it keeps that of the status query, which is older than
 * its access lines. Then the daemon lets itself in, and tries again until PostgreSQL has read them.
 */
static void on_here_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    struct local *local = owner;
    bool has_other;

    if (local->awaits.work_next != NULL) {
        has_other = connect_other_way(local, local->work, failure, err->text);
        if (has_other || (local->start.let_in_ms != 0 &&
                          time_since(clock_boot_ms(), local->awaits.work_ms) < LET_IN_MS)) {
            step_poll(local, has_other ? 0 : LET_IN_POLL_MS, connect_again);
            return;
        }
    }
    on_work_failed(local, failure, err);
}

static const struct sql_events here_events = {
    .connected = on_here_connected,
    .failed = on_here_failed,
    .closed = connect_on_closed,
};

static void connect_again(struct local *local)
{
    const struct connect_limits limits = {.connect_ms = LOCAL_QUERY_MS};
    struct err err;

    step_disconnect(local);
    if (connect_here(local, limits, &here_events, &local->work, &err) == STATUS_OK) {
        return;
    }
    if (local->awaits.work_else != NULL) {
        on_work_failed(local, SQL_FAILURE_OTHER, &err);
    } else {
        local_fail(local, "%s", err.text);
    }
}

void step_try_here(struct local *local, local_step *next, local_step *otherwise)
{
    local->awaits.work_ms = clock_boot_ms();
    local->awaits.work_next = next;
    local->awaits.work_else = otherwise;
    connect_again(local);
}

void step_connect_here(struct local *local, local_step *next)
{
    ASSERT(local->work == NULL);
    step_try_here(local, next, NULL);
}
