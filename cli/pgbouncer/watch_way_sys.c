/*
 * The watcher's look at PgBouncer. While all is well it is one query through PgBouncer, in the pool
 * of auth_query. Only if that fails or waits do the console and a login at the server tell why.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/path.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/pgbouncer/auth_login_sys.h"
#include "cli/pgbouncer/pooling.h"
#include "cli/pgbouncer/watch_sys.h"

/* Of SHOW SERVERS, from 1.23 on. */
enum {
    COLUMN_STATE = 4,
    COLUMN_ADDRESS,
    COLUMN_PORT,
    COLUMN_LAST_PACKET = 10, /* request_time, as 2026-01-31 12:00:00 UTC. */
};

/* --- Sessions --- */

static void hang_up(struct sql_pq **session)
{
    sql_pq_destroy(*session);
    *session = NULL;
}

void watch_hang_up(struct watcher *watcher)
{
    hang_up(&watcher->through);
    hang_up(&watcher->console);
}

/* The session may still be logging in. It has the result until the next call, or is ended. */
static enum sql_failure ask(struct sql_pq **session, const char *query, struct err *err)
{
    enum sql_failure failure;

    if (sql_pq_state(*session) == SQL_PQ_DONE) {
        sql_pq_release(*session);
    }
    failure = server_await(*session, SQL_PQ_IDLE, WATCH_ANSWER_MS, err);
    if (failure == SQL_FAILURE_NONE) {
        sql_pq_send(*session, query);
        failure = server_await(*session, SQL_PQ_DONE, WATCH_ANSWER_MS, err);
    }
    if (failure == SQL_FAILURE_NONE && sql_pq_result(*session)->failure != SQL_FAILURE_NONE) {
        failure = sql_pq_result(*session)->failure;
        (void)ERR(err, REFUSED, "%s", sql_pq_result(*session)->text);
    }
    if (failure != SQL_FAILURE_NONE) {
        hang_up(session);
    }
    return failure;
}

/* It does not ask transaction_read_only, which a DBA may have turned on at the primary. */
static enum sql_failure ask_role(struct sql_pq **session, enum watch_way *way, struct err *err)
{
    const enum sql_failure failure = ask(session, "SELECT WHERE pg_is_in_recovery()", err);

    if (failure == SQL_FAILURE_NONE) {
        *way = sql_pq_result(*session)->row_count == 0 ? WATCH_WAY_WRITES : WATCH_WAY_READS;
    }
    return failure;
}

static enum sql_failure ask_console(struct watcher *watcher, const char *command)
{
    const struct conf_pgbouncer *conf = &watcher->node->file.conf.pgbouncer;
    struct err err;

    if (watcher->console != NULL && sql_pq_state(watcher->console) == SQL_PQ_DONE) {
        sql_pq_release(watcher->console);
        if (sql_pq_step(watcher->console) == SQL_PQ_FAILED) {
            hang_up(&watcher->console); /* It was one of an earlier PgBouncer. */
        }
    }
    if (watcher->console == NULL) {
        struct sql_setting settings[SQL_SETTINGS_MAX];
        char port[12];

        (void)snprintf(port, sizeof port, "%d", (int)conf->port);
        watcher->console = sql_pq_create(
            settings, login_pgbouncer(conf, node_text(conf->hosts->first), port, settings));
    }
    return ask(&watcher->console, command, &err);
}

/* For a command that answers with a name and a value in each row. "" if it has no such row. */
static enum sql_failure show(
    struct watcher *watcher, const char *command, const char *name, const char **value)
{
    const enum sql_failure failure = ask_console(watcher, command);
    const struct sql_result *result =
        failure == SQL_FAILURE_NONE ? sql_pq_result(watcher->console) : NULL;

    *value = "";
    for (uint32_t row = 0; result != NULL && result->column_count > 1 && row < result->row_count;
         row++) {
        const char *key = sql_cell(result, row, 0);

        if (key != NULL && text_equal(key, name) && sql_cell(result, row, 1) != NULL) {
            *value = sql_cell(result, row, 1);
        }
    }
    return failure;
}

/* --- The process --- */

pid_t watch_find_process(const struct watcher *watcher)
{
    const struct conf_pgbouncer *conf = &watcher->node->file.conf.pgbouncer;
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct ucred peer = {.pid = 0};
    socklen_t size = sizeof peer;
    char words[4096];
    char path[64];
    size_t length = 0;
    struct err err;

    if (fd == -1) {
        return 0;
    }
    path_print(
        address.sun_path, sizeof address.sun_path, "%s/.s.PGSQL.%d", node_text(conf->hosts->first),
        (int)conf->port);
    if (connect(fd, (const struct sockaddr *)&address, sizeof address) != 0 ||
        getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) {
        peer.pid = 0;
    }
    (void)close(fd);
    path_print(path, sizeof path, "/proc/%d/cmdline", (int)peer.pid);
    return peer.pid > 0 && file_read(path, words, sizeof words, &length, &err) == STATUS_OK &&
                   memmem(words, length, POOLING_INI, sizeof POOLING_INI) != NULL
               ? peer.pid
               : 0;
}

bool watch_ask_port(struct watcher *watcher, bool *is_open)
{
    const char *addresses;
    const bool tells = show(watcher, "SHOW CONFIG", "listen_addr", &addresses) == SQL_FAILURE_NONE;

    *is_open = addresses[0] != '\0';
    return tells;
}

/* --- Its server --- */

/* The daemon gives each database the same server, in the form "NAME = host=HOST port=PORT". */
static enum status read_server(struct watcher *watcher, struct err *err)
{
    const char *path = watcher->node->file.conf.pgbouncer.databases_file;
    struct watch_server *server = &watcher->server;
    char *text = NULL;
    size_t length;
    enum status status = file_read_alloc(path, CONF_FILE_BYTES, &text, &length, err);
    const char *at = status == STATUS_OK ? strstr(text, " = host=") : NULL;

    if (status == STATUS_OK &&
        (at == NULL || sscanf(at, " = host=%255s port=%7s", server->host, server->port) != 2)) {
        status = ERR(err, CORRUPT, "%s is not in the format that the daemon writes", path);
    }
    free(text);
    return status;
}

static const char *cell(const struct sql_result *result, uint32_t row, uint32_t column)
{
    const char *text = column < result->column_count ? sql_cell(result, row, column) : NULL;

    return text == NULL ? "" : text;
}

/* An open connection alone proves nothing, because it outlasts a cut by up to 15 minutes. */
bool watch_sees_traffic(struct watcher *watcher)
{
    const struct sql_result *servers;
    const char *newest = "";
    struct hosts_found found;
    bool has_grown;

    if (ask_console(watcher, "SHOW SERVERS") != SQL_FAILURE_NONE) {
        return false;
    }
    servers = sql_pq_result(watcher->console);
    hosts_wait(watcher->server.host, WATCH_KNOCK_MS, &found);
    for (uint32_t row = 0; row < servers->row_count; row++) {
        bool is_there = false;

        for (uint32_t i = 0; i < found.count; i++) {
            is_there =
                is_there || text_equal(cell(servers, row, COLUMN_ADDRESS), found.addresses[i]);
        }
        if (is_there && text_equal(cell(servers, row, COLUMN_PORT), watcher->server.port) &&
            !text_equal(cell(servers, row, COLUMN_STATE), "new") &&
            strcmp(cell(servers, row, COLUMN_LAST_PACKET), newest) > 0) {
            newest = cell(servers, row, COLUMN_LAST_PACKET);
        }
    }
    has_grown = watcher->last_packet[0] != '\0' && strcmp(newest, watcher->last_packet) > 0;
    text_copy_cut(watcher->last_packet, sizeof watcher->last_packet, newest);
    return has_grown;
}

enum watch_way watch_look_at_server(
    const struct watcher *watcher, const struct watch_server *server, struct err *err)
{
    const struct this_node *node = watcher->node;
    enum watch_way way = WATCH_WAY_REFUSED;
    const char *address = NULL;
    struct hosts_found found;
    struct sql_pq *session;
    enum sql_failure failure;
    int error = 0;

    hosts_wait(server->host, WATCH_KNOCK_MS, &found);
    for (uint32_t i = 0; i < found.count && address == NULL; i++) {
        error = place_knock(
            found.addresses[i], (uint16_t)strtoul(server->port, NULL, 10), WATCH_KNOCK_MS);
        address = error == 0 ? found.addresses[i] : NULL;
    }
    if (address == NULL) {
        (void)ERR(err, IO, "%s", error == 0 ? "could not resolve its host name" : strerror(error));
        return error == ETIMEDOUT ? WATCH_WAY_SILENT : WATCH_WAY_UNREACHED;
    }
    session = pooler_dial_server(
        &node->file.conf.pgbouncer, &node->postgresql.replication, server->host, address,
        server->port, err);
    if (session == NULL) {
        return WATCH_WAY_UNKNOWN;
    }
    failure = ask_role(&session, &way, err);
    hang_up(&session);
    return failure == SQL_FAILURE_TOO_MANY || failure == SQL_FAILURE_STARTING ||
                   failure == SQL_FAILURE_TIMEOUT || failure == SQL_FAILURE_FULL
               ? WATCH_WAY_CROWDED
               : way;
}

/* --- The whole way --- */

/* `failure` is that of the query through PgBouncer, and `trouble` has its words. */
static enum watch_way explain(struct watcher *watcher, enum sql_failure failure, bool is_closed)
{
    const char *paused;
    const enum sql_failure of_console = show(watcher, "SHOW STATE", "paused", &paused);
    /* PgBouncer has no code for its own limits. */
    const bool waits =
        failure == SQL_FAILURE_TIMEOUT || strstr(watcher->trouble.text, "max_client_conn") != NULL;
    enum watch_way way;
    struct err err;

    if (of_console == SQL_FAILURE_TIMEOUT) {
        return WATCH_WAY_HANGS;
    }
    if (of_console != SQL_FAILURE_NONE) {
        return is_closed ? watch_look_at_server(watcher, &watcher->server, &watcher->trouble)
                         : WATCH_WAY_UNKNOWN;
    }
    if (text_equal(paused, "yes")) {
        return WATCH_WAY_PAUSED;
    }
    way = watch_look_at_server(watcher, &watcher->server, &err);
    if (way != WATCH_WAY_WRITES && way != WATCH_WAY_READS) {
        watcher->trouble = err;
        return way;
    }
    return waits ? way : WATCH_WAY_REFUSED;
}

enum watch_way watch_look_at_way(struct watcher *watcher, bool is_closed)
{
    enum watch_way way = WATCH_WAY_UNKNOWN;
    enum sql_failure failure;

    if (read_server(watcher, &watcher->trouble) != STATUS_OK) {
        return WATCH_WAY_UNKNOWN;
    }
    if (watcher->through == NULL) {
        watcher->through =
            pooler_dial_through(&watcher->node->file.conf.pgbouncer, &watcher->trouble);
    }
    if (watcher->through == NULL) {
        return WATCH_WAY_UNKNOWN;
    }
    failure = ask_role(&watcher->through, &way, &watcher->trouble);
    return failure == SQL_FAILURE_NONE ? way : explain(watcher, failure, is_closed);
}
