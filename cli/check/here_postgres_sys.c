#include "cli/check/here_postgres_sys.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/number.h"
#include "base/time.h"
#include "cli/kit/run_sys.h"
#include "conf/load_sys.h"
#include "findings/collect/databases.h"
#include "pgctl/format/settings.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/os/programs_sys.h"
#include "pgctl/sql/login.h"
#include "pgctl/sql/session.h"

#define PATH_SIZE 1024
#define SUBJECTS  20 /* Of one code. The last line counts the rest. */

/* The defaults of Linux. */
#define KEEPALIVE_SECONDS 7200
#define TCP_RETRIES       15

static const char *or_default(const char *text, const char *fallback)
{
    return text == NULL ? fallback : text;
}

/* --- Logins. --- */

/* Until it is connected, or has its result. */
static enum sql_failure wait_at_most(
    struct sql_pq *pq, enum sql_pq_state wanted, uint32_t limit_ms, struct err *err)
{
    const uint64_t deadline_ms = clock_boot_ms() + limit_ms;

    while (sql_pq_step(pq) != wanted && sql_pq_state(pq) != SQL_PQ_FAILED) {
        const uint64_t left_ms = time_since(deadline_ms, clock_boot_ms());
        const enum sql_pq_wait wait = sql_pq_wait(pq);
        struct pollfd pollfd = {.fd = sql_pq_socket(pq)};

        pollfd.events =
            (short)((wait != SQL_PQ_WAIT_WRITE ? POLLIN : 0) | (wait != SQL_PQ_WAIT_READ ? POLLOUT : 0));
        if (left_ms == 0 || poll(&pollfd, 1, (int)left_ms) == 0) {
            (void)ERR(err, TIMEOUT, "no answer within %u ms", limit_ms);
            return SQL_FAILURE_TIMEOUT;
        }
    }
    return sql_pq_state(pq) == SQL_PQ_FAILED ? sql_pq_failure(pq, err) : SQL_FAILURE_NONE;
}

static enum sql_failure wait_for(struct sql_pq *pq, enum sql_pq_state wanted, struct err *err)
{
    return wait_at_most(pq, wanted, HERE_LOGIN_MS, err);
}

/* As the daemon connects to another node. `options` are those of a session, or "". */
static struct sql_pq *open_there(
    const struct conf *conf, const struct here_server *server, const struct conf_user *user,
    const char *options, bool replicates)
{
    struct sql_setting settings[SQL_SETTINGS_MAX];
    size_t count = 0;

    count = login_add(settings, count, "host", server->host);
    count = login_add(settings, count, "port", server->port);
    count = login_add(settings, count, "user", user->username);
    count = login_add(settings, count, "password", user->password);
    count = login_add(settings, count, "dbname", or_default(conf->postgresql.database, "postgres"));
    count = login_add(settings, count, "application_name", CTL_NAME);
    count = login_add(settings, count, "replication", replicates ? "true" : NULL);
    count = login_add(settings, count, "options", options);
    if (sql_pq_has_require_auth()) {
        count = login_add(settings, count, "require_auth", login_require_auth(user));
    }
    count = login_add_tls(user, settings, count);
    return sql_pq_create(settings, count);
}

/* No other user of the server can make such a session run anything. */
static void add_session(
    const struct conf *conf, const struct here_server *server, const struct conf_user *user,
    struct text *options)
{
    const struct session session = {
        .server_major = server->major,
        .is_superuser = text_equal(user->username, conf->postgresql.superuser.username),
        .statement_timeout_ms = HERE_LOGIN_MS,
    };

    session_add_options(&session, options);
}

void here_try_login(
    const struct conf *conf, const struct here_server *server, struct here_login *login)
{
    const struct conf_postgresql *postgresql = &conf->postgresql;
    const struct conf_user *user =
        login->replicates ? &postgresql->replication : &postgresql->rewind_user;
    char options[SESSION_OPTIONS_SIZE];
    struct err err = {.text = ""};
    uint64_t start_ms;
    struct sql_pq *pq;
    struct text text;

    text_init(&text, options, sizeof options);
    if (!login->replicates) {
        add_session(conf, server, user, &text);
    }
    pq = open_there(conf, server, user, options, login->replicates);
    start_ms = clock_boot_ms();
    login->failure =
        wait_at_most(pq, SQL_PQ_IDLE, login->is_patient ? 2 * HERE_LOGIN_MS : HERE_LOGIN_MS, &err);
    login->took_ms = clock_boot_ms() - start_ms;
    text_copy_cut(login->why, sizeof login->why, err.text);
    sql_pq_destroy(pq);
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
    const struct conf_user *user = &conf->postgresql.superuser;
    char options[SESSION_OPTIONS_SIZE];
    char query[DATABASES_QUERY_SIZE];
    struct text text;
    struct sql_pq *pq;
    struct err err;

    text_init(&text, options, sizeof options);
    add_session(conf, server, user, &text);
    pq = open_there(conf, server, user, options, false);
    text_init(&text, query, sizeof query);
    databases_query(server->major, SUBJECTS, &text);
    ASSERT(!text_overflowed(&text));
    if (wait_for(pq, SQL_PQ_IDLE, &err) == SQL_FAILURE_NONE) {
        sql_pq_send(pq, query);
        if (wait_for(pq, SQL_PQ_DONE, &err) == SQL_FAILURE_NONE) {
            tell_rows(check, member, sql_pq_result(pq));
        }
    }
    sql_pq_destroy(pq);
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
    struct err err = {.text = "it does not tell its settings"};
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
    for (const struct node *at = conf->hosts == NULL ? NULL : conf->hosts->first; at != NULL;
         at = at->next) {
        ask_pgbouncer(conf, node_text(at), check);
    }
}

/* --- What PostgreSQL says of its parameters. --- */

static void add_parameters(const struct node *parameters, struct text *out)
{
    const struct node *at = parameters == NULL ? NULL : parameters->first;

    for (; at != NULL; at = at->next) {
        /* The daemon writes wal_keep_size in the place of its old name. */
        if (node_text(at) != NULL && !text_equal_nocase(at->key, "wal_keep_segments")) {
            settings_add(out, at->key, node_text(at));
        }
    }
}

/* It reads them all before it prints one. */
static void ask_postgres(const char *postgres, const char *dir, struct here *here)
{
    const char *const arguments[] = {postgres,           "-C", "port", "-D", dir, "-c",
                                     "log_line_prefix=", NULL};
    char output[8192];

    if (run_program(arguments, output, sizeof output) > 0) {
        here->complaint_count = trial_read(output, here->complaints);
    }
}

/* Before there is a database, PostgreSQL reads them in a directory that has nothing else. */
static void try_parameters(
    const char *postgres, const struct conf_postgresql *postgresql, struct here *here)
{
    char above[] = "/tmp/pgbaton.check.XXXXXX";
    char dir[sizeof above + 32];
    char path[sizeof dir + 32];
    static char settings[CONF_FILE_BYTES];
    struct text text;
    struct err err;

    text_init(&text, settings, sizeof settings);
    add_parameters(postgresql->parameters, &text);
    add_parameters(postgresql->parameters_primary, &text);
    if (text.length == 0 || text_overflowed(&text) || mkdtemp(above) == NULL) {
        return;
    }
    (void)snprintf(dir, sizeof dir, "%s/%s", above, TRIAL_DIR);
    (void)snprintf(path, sizeof path, "%s/postgresql.auto.conf", dir);
    if (mkdir(dir, 0700) == 0 && file_replace(path, "", 0, 0600, &err) == STATUS_OK) {
        (void)snprintf(path, sizeof path, "%s/postgresql.conf", dir);
        if (file_replace(path, settings, text.length, 0600, &err) == STATUS_OK) {
            ask_postgres(postgres, dir, here);
        }
    }
    (void)!file_remove_tree(above, &err);
}

void here_look_at_programs(const struct conf_postgresql *postgresql, struct here *here)
{
    const struct conf_bin_name *names = &postgresql->bin_name;
    const char *const programs[] = {
        or_default(names->postgres, "postgres"),
        or_default(names->initdb, "initdb"),
        or_default(names->pg_controldata, "pg_controldata"),
        or_default(names->pg_basebackup, "pg_basebackup"),
        or_default(names->pg_rewind, "pg_rewind"),
        "pg_waldump",
    };
    char postgres[PATH_SIZE + 64];

    here->bin_dir = postgresql->bin_dir;
    if (here->bin_dir == NULL &&
        programs_find(
            programs[0], or_default(getenv("PATH"), ""), "", here->data_major, here->found_bin_dir,
            sizeof here->found_bin_dir)) {
        here->bin_dir = here->found_bin_dir;
    }
    for (size_t i = 0; i < ARRAY_SIZE(programs) && here->missing[0] == '\0'; i++) {
        /* A whole path may be that of another directory. */
        if (here->bin_dir == NULL ||
            (programs[i][0] != '/' && !programs_are_in(here->bin_dir, programs[i]))) {
            text_copy_cut(here->missing, sizeof here->missing, programs[i]);
        }
    }
    if (here->missing[0] == '\0') {
        (void)snprintf(
            postgres, sizeof postgres, "%s%s%s", programs[0][0] == '/' ? "" : here->bin_dir,
            programs[0][0] == '/' ? "" : "/", programs[0]);
        (void)run_program(
            (const char *const[]){postgres, "--version", NULL}, here->version,
            sizeof here->version);
        here->version[strcspn(here->version, "\n")] = '\0';
        here->program_major = programs_major(here->version);
        if (here->data_major == 0) {
            try_parameters(postgres, postgresql, here);
        }
    }
}
