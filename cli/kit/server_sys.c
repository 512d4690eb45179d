#include "cli/kit/server_sys.h"

#include <glob.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/time.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/run_sys.h"
#include "conf/login_advice.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/sql/login.h"
#include "pgctl/sql/session.h"
#include "pgfiles/postmaster_pid.h"
#include "pgfiles/version_file.h"

#define OUTPUT_SIZE 16384

uint32_t server_read_version(const char *dir)
{
    char version[32];
    struct err err;

    return file_read(DIRS_PATH("%s/PG_VERSION", dir), version, sizeof version, NULL, &err) ==
                   STATUS_OK
               ? version_file_parse(version).major
               : 0;
}

bool server_list_new_databases(
    const char *dir, uint64_t since_wall_ms, uint64_t until_wall_ms, struct text *oids)
{
    char bytes[2 * DIRS_PATH_SIZE + 64];
    struct text pattern;
    glob_t found;

    text_init(&pattern, bytes, sizeof bytes);
    for (const char *at = dir; *at != '\0'; at++) {
        text_addf(&pattern, "%s%c", strchr("*?[{\\", *at) != NULL ? "\\" : "", *at);
    }
    /* PostgreSQL writes this file only when it makes the directory of a database. */
    text_add(&pattern, "/{base,pg_tblspc/*/*}/*/PG_VERSION");
    if (glob(bytes, GLOB_BRACE, NULL, &found) != 0) {
        return false;
    }
    for (size_t i = 0; i < found.gl_pathc; i++) {
        char *path = found.gl_pathv[i];
        struct stat info;
        const uint64_t wall_ms =
            stat(path, &info) == 0
                ? (uint64_t)(info.st_mtim.tv_sec * 1000 + info.st_mtim.tv_nsec / 1000000)
                : 0;

        if (wall_ms > since_wall_ms && wall_ms <= until_wall_ms) {
            *strrchr(path, '/') = '\0';
            text_addf(oids, " %s", strrchr(path, '/') + 1);
        }
    }
    globfree(&found);
    return true;
}

enum status server_read_pid(const char *dir, struct postmaster *postmaster, struct err *err)
{
    char text[4096];
    const enum status status =
        file_read(DIRS_PATH("%s/postmaster.pid", dir), text, sizeof text, NULL, err);
    const struct postmaster_pid file = postmaster_pid_parse(text);
    struct text out;

    postmaster->pid = file.pid;
    postmaster->has_relative_socket = file.has_relative_socket;
    postmaster->is_ready = file.state == POSTMASTER_READY;
    text_init(&out, postmaster->port, sizeof postmaster->port);
    if (file.port != 0) {
        text_addf(&out, "%u", (unsigned)file.port);
    }
    text_init(&out, postmaster->address, sizeof postmaster->address);
    text_add_bytes(&out, file.address.start, (size_t)file.address.length);
    text_init(&out, postmaster->socket_dir, sizeof postmaster->socket_dir);
    postmaster_pid_add_socket_dir(&file, dir, &out);
    return status;
}

enum status server_find_socket(const char *dir, struct postmaster *postmaster, struct err *err)
{
    const enum status status = server_read_pid(dir, postmaster, err);

    if (status != STATUS_OK || postmaster->socket_dir[0] != '\0') {
        return status;
    }
    return postmaster->address[0] == '\0'
               ? ERR(err, INVALID,
                     "\"%s/postmaster.pid\" does not show where PostgreSQL listens; if it is still "
                     "starting, wait and try again",
                     dir)
               : ERR(err, INVALID,
                     "this command connects through the Unix socket, and PostgreSQL has none: set "
                     "unix_socket_directories, and restart it");
}

/* After a power cut the file names no process, or another one, which pg_ctl would stop. */
bool server_may_run(const char *dir)
{
    struct postmaster postmaster;
    struct stat data;
    struct stat cwd;
    struct err err;

    if (server_read_pid(dir, &postmaster, &err) != STATUS_OK) {
        return file_exists(DIRS_PATH("%s/postmaster.pid", dir));
    }
    return postmaster.pid > 0 && kill(postmaster.pid, 0) == 0 &&
           (!proc_stat_link(postmaster.pid, "cwd", &cwd) || stat(dir, &data) != 0 ||
            (cwd.st_dev == data.st_dev && cwd.st_ino == data.st_ino));
}

enum status server_read_control(
    const char *programs, const char *dir, struct controldata *control, struct err *err)
{
    char output[OUTPUT_SIZE];
    const char *const argv[] = {DIRS_PATH("%s/pg_controldata", programs), dir, NULL};

    return run_program(argv, output, sizeof output) == 0
               ? controldata_parse(output, control, err)
               : ERR(err, IO, "%s cannot read \"%s\": %s", argv[0], dir, output);
}

/* pg_ctl has a time limit of its own. */
static enum status run_pg_ctl(
    const char *const argv[], const char *in, const char *dir, struct err *err)
{
    char output[OUTPUT_SIZE];
    struct text text;
    struct err why;

    text_init(&text, output, sizeof output);
    return run_process(&(struct run){.argv = argv, .dir = in, .output = &text}, &why) == 0
               ? STATUS_OK
               : ERR(err, IO, "PostgreSQL in \"%s\" failed to %s: %s", dir, argv[1],
                     text.length > 0 ? output : why.text);
}

/* pg_ctl hands its paths to a shell, so it gets none that could need quotes. */
enum status server_start(const char *programs, const char *dir, const char *log, struct err *err)
{
    const char *pg_ctl = DIRS_PATH("%s/pg_ctl", programs);
    const char *const argv[] = {pg_ctl, "start", "-s", "-t", "86400", "-D", ".", "-l", log, NULL};

    return run_pg_ctl(argv, dir, dir, err);
}

enum status server_stop(
    const char *programs, const char *dir, uint32_t seconds, bool insists, struct err *err)
{
    static const char *const modes[] = {"--mode=fast", "--mode=immediate"};
    const char *pg_ctl = DIRS_PATH("%s/pg_ctl", programs);

    for (size_t i = 0; server_may_run(dir); i++) {
        if (i == (insists ? ARRAY_SIZE(modes) : 1)) {
            return err->status;
        }
        if (run_pg_ctl(
                (const char *const[]){
                    pg_ctl, "stop", modes[i], DIRS_PATH("--timeout=%u", (unsigned)seconds), "-s",
                    "-D", dir, NULL},
                NULL, dir, err) == STATUS_OK) {
            break;
        }
    }
    return STATUS_OK;
}

/* --- The login --- */

#define CHOICE_MS 5000

static bool is_by_socket(const struct server_login *login)
{
    return login->host[0] == '/' || login->host[0] == '@';
}

static size_t make_settings(
    const struct server_login *login, char options[SESSION_OPTIONS_SIZE],
    struct sql_setting settings[])
{
    const struct session session = {
        .server_major = login->major,
        .is_superuser = !login->is_plain_user,
        .statement_timeout_ms = login->statement_timeout_ms,
    };
    size_t count = login_add(settings, 0, "host", login->host);
    struct text text;

    text_init(&text, options, SESSION_OPTIONS_SIZE);
    if (login->shows_settings) {
        text_add(&text, "-c search_path= -c role=none");
    } else if (!login->replicates) {
        session_add_options(&session, &text);
    }
    count = login_add(settings, count, "port", login->port);
    count = login_add(settings, count, "user", login->user->username);
    count = login_add(settings, count, "password", login->user->password);
    count = login_add(
        settings, count, "dbname", login->database != NULL ? login->database : "postgres");
    count = login_add(settings, count, "application_name", CTL_NAME);
    count = login_add(settings, count, "replication", login->replicates ? "true" : NULL);
    count = login_add(
        settings, count, "target_session_attrs", login->wants_primary ? "read-write" : "any");
    count = login_add(settings, count, "options", options);
    if (is_by_socket(login)) {
        return count;
    }
    if (sql_pq_has_require_auth()) {
        count = login_add(settings, count, "require_auth", login_require_auth(login->user));
    }
    return login_add_tls(login->user, settings, count);
}

enum sql_failure server_log_in(
    const struct server_login *login, uint32_t limit_ms, struct sql_pq **pq, struct err *err)
{
    struct conf_user user = *login->user;
    struct server_login next = *login;
    enum sql_failure failure;

    *pq = server_connect(login);
    failure = server_await(*pq, SQL_PQ_IDLE, limit_ms, err);
    if (failure != SQL_FAILURE_AUTH || user.next_password == NULL ||
        !login_has_wrong_password(err->text)) {
        return failure;
    }
    sql_pq_destroy(*pq);
    user.password = user.next_password;
    next.user = &user;
    *pq = server_connect(&next);
    return server_await(*pq, SQL_PQ_IDLE, limit_ms, err);
}

/* The error of query_connect() has no SQLSTATE, so a login of the other kind finds this out. */
static const char *choose_password(const struct server_login *login)
{
    struct conf_user user = *login->user;
    struct server_login first = *login;
    struct err err;

    user.next_password = NULL;
    first.user = &user;
    return login->user->next_password != NULL &&
                   server_try_login(&first, CHOICE_MS, &err) == SQL_FAILURE_AUTH &&
                   login_has_wrong_password(err.text)
               ? login->user->next_password
               : user.password;
}

enum status server_query(
    const struct server_login *login, const char *sql, struct query **query, struct err *err)
{
    struct sql_setting settings[SQL_SETTINGS_MAX];
    char options[SESSION_OPTIONS_SIZE];
    struct conf_user user = *login->user;
    struct server_login chosen = *login;

    user.password = choose_password(login);
    chosen.user = &user;
    if (query_connect(settings, make_settings(&chosen, options, settings), query, err) ==
        STATUS_OK) {
        if (login->major == 0 && !login->replicates && !login->shows_settings &&
            query_run(*query, SESSION_LIFT_LIMITS, err) != STATUS_OK) {
            return err->status;
        }
        return sql == NULL ? STATUS_OK : query_run(*query, sql, err);
    }
    /* PostgreSQL looks for the database only after pg_hba has admitted the login. */
    if (is_by_socket(login) && strstr(err->text, "\" does not exist") == NULL) {
        err_add_context(
            err,
            "this command connects through the Unix socket; put \"local all %s %s\" first in "
            "postgresql.pg_hba, with `" CTL_NAME " edit-config`",
            login->user->username != NULL ? login->user->username : "postgres",
            login->user->password == NULL ? "peer" : "md5");
    }
    return err->status;
}

struct sql_pq *server_connect(const struct server_login *login)
{
    struct sql_setting settings[SQL_SETTINGS_MAX];
    char options[SESSION_OPTIONS_SIZE];

    return sql_pq_create(settings, make_settings(login, options, settings));
}

enum sql_failure server_await(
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
            (void)ERR(err, TIMEOUT, "no response within %u ms", limit_ms);
            return SQL_FAILURE_TIMEOUT;
        }
    }
    return sql_pq_state(pq) == SQL_PQ_FAILED ? sql_pq_failure(pq, err) : SQL_FAILURE_NONE;
}

enum status server_run_secret(
    struct sql_pq *pq, const char *sql, uint32_t limit_ms, struct err *err)
{
    if (sql_pq_state(pq) == SQL_PQ_DONE) {
        sql_pq_release(pq);
    }
    if (sql_pq_state(pq) != SQL_PQ_IDLE &&
        server_await(pq, SQL_PQ_IDLE, limit_ms, err) != SQL_FAILURE_NONE) {
        return err->status;
    }
    sql_pq_send_secret(pq, sql);
    if (server_await(pq, SQL_PQ_DONE, limit_ms, err) != SQL_FAILURE_NONE) {
        return err->status;
    }
    if (sql_pq_result(pq)->failure != SQL_FAILURE_NONE) {
        return ERR(err, REFUSED, "PostgreSQL returned an error: %s", sql_pq_result(pq)->text);
    }
    return STATUS_OK;
}

enum sql_failure server_try_login(
    const struct server_login *login, uint32_t limit_ms, struct err *err)
{
    struct sql_pq *pq;
    const enum sql_failure failure = server_log_in(login, limit_ms, &pq, err);

    sql_pq_destroy(pq);
    return failure;
}
