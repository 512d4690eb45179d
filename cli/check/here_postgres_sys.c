#include "cli/check/here_postgres_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/number.h"
#include "cli/check/here_tables_sys.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/server_sys.h"
#include "findings/collect/databases.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/sql/login.h"

#define SUBJECTS 20 /* Of one code. The last line counts the rest. */

/* The defaults of Linux. */
#define KEEPALIVE_SECONDS 7200
#define TCP_RETRIES       15

static const char *or_default(const char *text, const char *fallback)
{
    return text == NULL ? fallback : text;
}

/* --- Logins. --- */

static enum sql_failure wait_for(struct sql_pq *pq, enum sql_pq_state wanted, struct err *err)
{
    return server_await(pq, wanted, HERE_LOGIN_MS, err);
}

static struct server_login login_at(
    const struct conf *conf, const struct here_server *server, const struct conf_user *user)
{
    return (struct server_login){
        .host = server->host,
        .port = server->port,
        .user = user,
        .database = conf->postgresql.database,
        .major = server->major,
        .is_plain_user = !text_equal(user->username, conf->postgresql.superuser.username),
        .statement_timeout_ms = HERE_LOGIN_MS,
    };
}

void here_try_login(
    const struct conf *conf, const struct here_server *server, struct here_login *login)
{
    const struct conf_postgresql *postgresql = &conf->postgresql;
    const struct conf_user *user =
        login->replicates ? &postgresql->replication : &postgresql->rewind_user;
    struct server_login there = login_at(conf, server, user);
    struct err err = {.text = ""};
    const uint64_t start_ms = clock_boot_ms();

    there.replicates = login->replicates;
    /* Twice the daemon's limit tells a slow server from a silent one. */
    login->failure = server_try_login(&there, 2 * HERE_LOGIN_MS, &err);
    login->took_ms = clock_boot_ms() - start_ms;
    text_copy_cut(login->why, sizeof login->why, err.text);
}

static void tell_rows(struct check *check, const char *member, const struct sql_result *result)
{
    struct finding one;

    for (uint32_t row = 0; result->failure == SQL_FAILURE_NONE && row < result->row_count; row++) {
        if (databases_read(
                sql_cell(result, row, 0), sql_cell(result, row, 1), sql_cell(result, row, 2),
                &one)) {
            check_add(check, "database", member, &one);
        }
    }
    if (result->failure == SQL_FAILURE_NONE && result->row_count == 0) {
        check_ok(
            check, "database", member,
            "no checksum failure, wraparound or changed collation is reported");
    }
}

void here_ask_databases(
    const struct conf *conf, const struct here_server *server, const char *member,
    struct check *check)
{
    const struct server_login login = login_at(conf, server, &conf->postgresql.superuser);
    struct sql_pq *pq;
    char query[DATABASES_QUERY_SIZE];
    struct text text;
    struct err err;

    text_init(&text, query, sizeof query);
    databases_query(server->major, SUBJECTS, &text);
    ASSERT(!text_overflowed(&text));
    if (server_log_in(&login, HERE_LOGIN_MS, &pq, &err) == SQL_FAILURE_NONE) {
        sql_pq_send(pq, query);
        if (wait_for(pq, SQL_PQ_DONE, &err) == SQL_FAILURE_NONE) {
            tell_rows(check, member, sql_pq_result(pq));
        }
    }
    sql_pq_destroy(pq);
}

void here_ask_tables(
    const struct conf *conf, const struct here_server *server, const char *member,
    struct check *check)
{
    const struct server_login login = login_at(conf, server, &conf->postgresql.superuser);

    here_name_largest_tables(&login, member, check);
}

/* --- PgBouncer. --- */

static const char *find_setting(const struct sql_result *result, const char *name)
{
    for (uint32_t row = 0; row < result->row_count; row++) {
        if (text_equal(sql_cell(result, row, 0), name)) {
            return sql_cell(result, row, 1);
        }
    }
    return NULL;
}

static uint64_t find_number(const struct sql_result *result, const char *name)
{
    return strtoull(or_default(find_setting(result, name), "0"), NULL, 10);
}

static uint64_t read_system_number(const char *path, uint64_t fallback)
{
    char text[32];
    struct err err;

    return file_read(path, text, sizeof text, NULL, &err) == STATUS_OK ? strtoull(text, NULL, 10)
                                                                       : fallback;
}

static enum here_freeing find_freeing(
    const struct conf_pgbouncer *conf, const struct sql_result *result)
{
    if (conf->databases_file == NULL) {
        return HERE_FREEING_KERNEL;
    }
    /* This setting came with KILL_CLIENT, in version 1.24. */
    if (find_setting(result, "max_db_client_connections") != NULL) {
        return HERE_FREEING_KILL_CLIENT;
    }
    return conf->kill_on_failover ? HERE_FREEING_KILL : HERE_FREEING_NOT_ASKED;
}

static void look_at_failover(
    const struct conf_pgbouncer *conf, const struct sql_result *result, const char *host,
    struct check *check)
{
    struct here_keepalives found = {
        .is_on = find_number(result, "tcp_keepalive") != 0,
        .idle_seconds = find_number(result, "tcp_keepidle"),
        .user_timeout_ms = find_number(result, "tcp_user_timeout"),
        .retries = read_system_number("/proc/sys/net/ipv4/tcp_retries2", TCP_RETRIES),
    };

    if (found.idle_seconds == 0) {
        found.idle_seconds =
            read_system_number("/proc/sys/net/ipv4/tcp_keepalive_time", KEEPALIVE_SECONDS);
    }
    check_pool_failover(
        check, host, find_freeing(conf, result), find_number(result, "server_login_retry"), &found);
}

/* The newest time in a row of SHOW CLIENTS, whose columns depend on the version. */
static uint64_t find_request_s(const struct sql_result *result, uint32_t row, bool *waits)
{
    uint64_t request_s = 0;

    for (uint32_t column = 3; column < result->column_count; column++) {
        const char *cell = or_default(sql_cell(result, row, column), "");
        struct tm moment = {0};

        *waits = *waits || (column <= 4 && text_starts_with(cell, "waiting"));
        /* The last columns have a name that the client chooses. */
        if (column <= 10 && strptime(cell, "%Y-%m-%d %H:%M:%S", &moment) != NULL) {
            request_s = u64_max(request_s, (uint64_t)timegm(&moment));
        }
    }
    return request_s;
}

/* PgBouncer's own maxwait is 0 for a client that still logs in. Our request is the newest one. */
static uint64_t find_longest_wait_s(const struct sql_result *result)
{
    uint64_t now_s = 0;
    uint64_t oldest_s = UINT64_MAX;

    for (uint32_t row = 0; row < result->row_count; row++) {
        bool waits = false;
        const uint64_t request_s = find_request_s(result, row, &waits);

        now_s = u64_max(now_s, request_s);
        oldest_s = waits && request_s != 0 ? u64_min(oldest_s, request_s) : oldest_s;
    }
    return oldest_s < now_s ? now_s - oldest_s : 0;
}

static void ask_pgbouncer(const struct conf_pgbouncer *conf, const char *host, struct check *check)
{
    struct sql_setting settings[SQL_SETTINGS_MAX];
    const char *pool_mode = NULL;
    struct err err = {.text = "it does not report its settings"};
    struct sql_pq *pq;
    char port[12];
    size_t count;
    struct proc_user user;
    const bool becomes = proc_find_socket_owner(host, (unsigned)conf->port, &user);

    (void)snprintf(port, sizeof port, "%d", (int)conf->port);
    if (becomes) {
        proc_become(&user);
    }
    count = login_pgbouncer(conf, host, port, settings);
    if (sql_pq_has_require_auth()) {
        count = login_add(settings, count, "require_auth", LOGIN_NOT_CLEAR);
    }
    pq = sql_pq_create(settings, count);
    if (wait_for(pq, SQL_PQ_IDLE, &err) == SQL_FAILURE_NONE) {
        sql_pq_send(pq, "SHOW CONFIG");
        if (wait_for(pq, SQL_PQ_DONE, &err) == SQL_FAILURE_NONE) {
            pool_mode = find_setting(sql_pq_result(pq), "pool_mode");
        }
    }
    if (becomes) {
        proc_be_root();
    }
    check_pgbouncer(check, host, pool_mode, err.text);
    if (pool_mode != NULL) {
        look_at_failover(conf, sql_pq_result(pq), host, check);
        sql_pq_release(pq);
        sql_pq_send(pq, "SHOW CLIENTS");
        if (wait_for(pq, SQL_PQ_DONE, &err) == SQL_FAILURE_NONE) {
            check_pool_wait(check, host, find_longest_wait_s(sql_pq_result(pq)));
        }
    }
    sql_pq_destroy(pq);
}

void here_ask_pgbouncers(const struct conf_pgbouncer *conf, struct check *check)
{
    /* The daemon reports that `pgbouncer enable` has not run here, which says more. */
    if (conf->directory != NULL && file_is_missing(conf->directory)) {
        return;
    }
    for (const struct node *at = conf->hosts == NULL ? NULL : conf->hosts->first; at != NULL;
         at = at->next) {
        ask_pgbouncer(conf, node_text(at), check);
    }
}

/* --- What PostgreSQL says of its parameters. --- */

void here_look_at_programs(const struct conf_postgresql *postgresql, struct here *here)
{
    struct this_node_programs programs;

    this_node_look_at_programs(postgresql, here->data_major, &programs);
    text_copy_cut(here->found_bin_dir, sizeof here->found_bin_dir, programs.dir);
    text_copy_cut(here->missing, sizeof here->missing, programs.missing);
    text_copy_cut(here->version, sizeof here->version, programs.version);
    here->bin_dir = programs.dir[0] == '\0' ? NULL : here->found_bin_dir;
    here->program_major = programs.major;
    if (here->missing[0] == '\0' && here->data_major == 0) {
        here->complaint_count =
            this_node_try_parameters(programs.postgres, postgresql, here->complaints);
    }
}
