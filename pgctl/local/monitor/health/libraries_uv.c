/*
 * Whether PostgreSQL finds the libraries that each session is to load.
 *
 * If it does not, nobody can log in any more, and in versions 13 and 14 no replica can connect. A
 * reload is enough for that. Our own sessions load no libraries, and would not notice. So after
 * each reload, and once in a while, we log in as clients do. If that fails, a session of our own
 * loads the libraries that ALTER SYSTEM has set. Only if that fails too are they taken back, and
 * never in a pause. If another file of this node names them, the server refuses every log-in
 * (logins_refused_uv.c). Of everything else people are told. So they are if our own role or
 * database has been closed, or if the replicas have a stream and could not get another one. A
 * replica tries that itself, because a dump from another cluster may have changed the passwords of
 * the roles.
 */
#include "pgctl/local/monitor/health/libraries_uv.h"

#include <string.h>

#include "base/act.h"
#include "base/clock_sys.h"
#include "base/ip_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/login_advice.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/health/keep_out_uv.h"
#include "pgctl/local/monitor/health/probe_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/os/proc_sys.h"

LOCAL_STATE(libraries);

#define EVERY_MS  60000
#define LOCKED_MS 5000  /* A restart or a switchover waits for the end of it. */
#define FAULTY_MS 15000 /* People wait for it, but each try is a line in the log. */
#define AGAIN_MS  1000
#define LET_IN_MS 3000
#define SPARED_MS 10000 /* It covers the reloads that belong to a change of primary. */
#define TIMEOUTS  3     /* In a row. A busy machine may cause one. */

#define SEE_LIBRARIES "fix session_preload_libraries or local_preload_libraries"
#define SEE_LOG       "check PostgreSQL's log, and its process limit (TasksMax)"

/* A LOAD for each library that the files make sessions load; NULL: there is none. ALTER SYSTEM
 * writes an empty value as a library with an empty name. PostgreSQL takes local libraries only from
 * $libdir/plugins. */
#define LIST_LOADS                                                                        \
    "SELECT pg_catalog.string_agg(pg_catalog.format('LOAD %L', CASE"                      \
    " WHEN name OPERATOR(pg_catalog.~*) '^local' THEN pg_catalog.regexp_replace(library," \
    " '^([$]libdir/plugins/)?', '$libdir/plugins/') ELSE library END), '; ')"             \
    " FROM pg_catalog.pg_file_settings,"                                                  \
    " pg_catalog.regexp_matches(setting, '\"[^\"]*\"|[^\", ]+', 'g') AS item,"            \
    " pg_catalog.btrim(item[1], '\"') AS library"                                         \
    " WHERE applied AND name OPERATOR(pg_catalog.~*) '^(session|local)_preload_libraries$'"
#define OF_ALTER_SYSTEM " AND sourcefile OPERATOR(pg_catalog.~) '/postgresql[.]auto[.]conf$'"

/* tell(local, code, arguments...) */
#define tell(local, ...) tell_with(local, FINDING_CALL(__VA_ARGS__, NULL))

static void tell_with(struct local *local, enum finding_code code, const char *const args[])
{
    struct finding finding;

    finding_make_with(&finding, code, args);
    local->libraries->refuses_clients = (finding.traits & FINDING_SHUTS_OUT) != 0;
    local->facts.stream_refused = code == FINDING_STREAM_LOGIN_FAILS;
    (void)problem_set_with(local, code, args);
}

static void tell_all_well(struct local *local)
{
    local->libraries->refuses_clients = local->facts.stream_refused = false;
    (void)problem_end(local, TOPIC_LOGIN);
}

/* --- Nobody can log in. --- */

struct take_args {
    char why[PG_TEXT_SIZE];
    bool took_back; /* See files_take_back_auto() and files_take_libraries(). */
};

static enum status work_take(struct job *job, struct err *err)
{
    struct take_args *args = job_args(job, sizeof *args);

    return files_take_libraries(&job->files, &args->took_back, err);
}

static void tell_no_clients(struct local *local, const char *why, const char *advice)
{
    /* "could not write init file" has no SQLSTATE of its own, and is never translated. */
    tell(
        local, FINDING_CLIENT_LOGIN_FAILS, why,
        strstr(why, "init file") != NULL ? "its disk may be full" : advice);
}

static void after_take(struct local *local, struct job *job)
{
    struct take_args *args = job_args(job, sizeof *args);

    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
    }
    if (!args->took_back) {
        tell_no_clients(local, args->why, SEE_LIBRARIES);
        return;
    }
    act_log(
        "settings",
        "all logins failed, so the libraries set by ALTER SYSTEM are reverted, and saved in "
        "postgresql.auto.conf.refused: %s",
        args->why);
    (void)problem_set(local, FINDING_LIBRARIES_TAKEN_BACK, args->why);
    local->libraries->took_back = true;
    local_signal_reload(local);
    local_flush(local);
}

/* An answer of the statement itself. Class 53 says that the machine lacks something. */
static bool is_unloadable(const struct sql_result *result)
{
    return (result->failure == SQL_FAILURE_STATEMENT || result->failure == SQL_FAILURE_DAMAGE) &&
           !text_starts_with(result->sqlstate, "53");
}

static void on_loaded(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct take_args *args;
    struct job *job;

    if (!is_unloadable(result) || local->dynamic.pause) {
        tell_no_clients(local, local->libraries->why, SEE_LIBRARIES);
    } else {
        job = job_new(local, work_take, after_take);
        args = job_args(job, sizeof *args);
        text_copy_short(args->why, sizeof args->why, local->libraries->why);
        job_submit(job);
    }
    connect_close(&local->libraries->sql);
}

static void examine(struct local *local, const char *query, sql_callback *next)
{
    struct err err;

    if (query == NULL ||
        sql_query(local->libraries->sql, query, LOCAL_QUERY_MS, next, local, &err) != STATUS_OK) {
        tell_no_clients(local, local->libraries->why, SEE_LIBRARIES);
        connect_close(&local->libraries->sql);
    }
}

static void on_listed(void *owner, const struct sql_result *result)
{
    examine(owner, result->failure == SQL_FAILURE_NONE ? sql_cell(result, 0, 0) : NULL, on_loaded);
}

/* A library that is set for a role or a database does not count. It fails on the next node too, and
 * may spare the clients. */
static void on_all_loaded(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    local->libraries->are_unloadable = is_unloadable(result);
    if (is_unloadable(result)) {
        refusal_note(local, result->failure);
    }
    examine(local, is_unloadable(result) ? LIST_LOADS OF_ALTER_SYSTEM : NULL, on_listed);
}

static void on_all_listed(void *owner, const struct sql_result *result)
{
    examine(
        owner, result->failure == SQL_FAILURE_NONE ? sql_cell(result, 0, 0) : NULL, on_all_loaded);
}

static void on_examiner_connected(void *owner)
{
    examine(owner, LIST_LOADS, on_all_listed);
}

static void on_examiner_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    struct local *local = owner;

    (void)failure;
    log_debug("%s", err->text);
    if (local->libraries->sql != NULL) { /* Otherwise its question has failed, which said so. */
        connect_close(&local->libraries->sql);
        tell_no_clients(local, local->libraries->why, SEE_LOG);
    }
}

/* Many faults refuse a log-in with an error that says nothing certain. A session without libraries
 * shows whether they are the cause. */
static void examine_libraries(struct local *local, const char *why)
{
    static const struct sql_events events = {
        .connected = on_examiner_connected,
        .failed = on_examiner_failed,
        .closed = connect_on_closed};
    const struct connect_limits limits = {.connect_ms = LOCAL_QUERY_MS};
    struct libraries *libraries = local->libraries;
    struct err err;

    text_copy_short(libraries->why, sizeof libraries->why, why);
    if (connect_here(local, limits, &events, &libraries->sql, &err) != STATUS_OK) {
        log_debug("%s", err.text);
        tell_no_clients(local, libraries->why, SEE_LOG);
    }
}

/* The status query has a session, so it is not the server, and not our password. */
static bool may_be_about_libraries(enum sql_failure failure)
{
    return failure == SQL_FAILURE_DAMAGE || failure == SQL_FAILURE_DATABASE ||
           failure == SQL_FAILURE_OTHER;
}

/* Our session lasts until PostgreSQL stops. Without another one, nobody could be the primary then.
 */
static void tell_lockout(struct local *local, const char *why, const char *advice)
{
    local->libraries->locked_out = true;
    tell(local, FINDING_DAEMON_LOCKED_OUT, watch_words_of_server(why), advice);
}

void libraries_tell_no_superuser(struct local *local)
{
    local->libraries->locked_out = true;
    tell(local, FINDING_NO_SUPERUSER, local_superuser(local));
}

/* A first line in pg_hba.conf may be all that is missing, and was just written. */
static bool waits_for_line(const struct local *local)
{
    return local->start.let_in_ms != 0 &&
           time_since(clock_boot_ms(), local->start.let_in_ms) < LET_IN_MS;
}

static void tell_timeouts(struct local *local)
{
    const pid_t server = (pid_t)local->status.server_pid;
    const bool hangs = proc_is_stopped(server) || proc_waits_for_disk(server);

    tell(local, hangs ? FINDING_POSTMASTER_HANGS : FINDING_CLIENT_LOGIN_SLOW);
}

static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    struct local *local = owner;
    const bool is_locked_out = failure == SQL_FAILURE_AUTH;
    const bool is_database_gone = strstr(err->text, "  3D000:") != NULL;
    bool tries_again = false;
    bool is_own_fault;
    char advice[LOGIN_ADVICE_SIZE];

    if (local->libraries->sql == NULL) {
        return; /* It was let in, and the question has failed. */
    }
    is_own_fault = refusal_is_own_fault(local->libraries->sql, failure, err);
    refusal_note(local, failure);
    local->libraries->timeouts += failure == SQL_FAILURE_TIMEOUT ? 1 : 0;
    if (is_locked_out || failure == SQL_FAILURE_DATABASE ||
        (failure == SQL_FAILURE_TIMEOUT && local->libraries->timeouts >= TIMEOUTS)) {
        tries_again = connect_other_way(local, local->libraries->sql, failure, err->text);
    }
    connect_close(&local->libraries->sql);
    if (failure != SQL_FAILURE_TIMEOUT && !tries_again) {
        local->libraries->timeouts = 0;
    }
    /* Replay keeps a lock until its transaction ends, even if the primary has released it. */
    if (local->libraries->timeouts >= TIMEOUTS && local->facts.in_recovery && local->following) {
        tell_timeouts(local);
        return;
    }
    if (tries_again || !watch_is_up(local) || (is_locked_out && waits_for_line(local)) ||
        (!is_locked_out && !may_be_about_libraries(failure))) {
        local->libraries->conf_wall_ms = 0; /* Nothing is known: it is tried again. */
        return;
    }
    (void)login_advise(&local->pg, &local->pg.superuser, err->text, advice);
    if (is_locked_out || is_database_gone) {
        tell_lockout(local, err->text, is_locked_out ? advice : "see postgresql.database");
        return;
    }
    if (is_own_fault) {
        tell(local, FINDING_DAEMON_LOCKED_OUT, watch_words_of_server(err->text), advice);
        return;
    }
    if (strstr(err->text, KEEP_OUT_LIBRARY) != NULL) {
        if (!local->busy) {
            keep_out_take_over(local);
        }
        if (local->facts.keeps_clients_out) {
            tell(local, FINDING_CLIENTS_KEPT_OUT);
        }
        return;
    }
    if (strstr(err->text, "could not fork") != NULL) {
        tell(local, FINDING_PROCESSES_USED_UP);
        return;
    }
    examine_libraries(local, watch_words_of_server(err->text));
}

/* --- Clients can log in. --- */

static void on_role(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    const char *why = result->failure == SQL_FAILURE_NONE ? sql_cell(result, 0, 0) : NULL;

    if (why != NULL) {
        tell(local, FINDING_REPLICAS_LOCKED_OUT, why);
    } else {
        tell_all_well(local);
    }
    connect_close(&local->libraries->sql);
}

/* A stream lasts until its end. So nobody notices before the next change of primary. False if it
 * cannot be asked. */
static bool ask_role(struct local *local)
{
    const struct conf_user *user = &local->pg.replication;
    char data[1024];
    struct text query;
    struct err err;

    text_init(&query, data, sizeof data);
    text_add(
        &query, "SELECT CASE WHEN r.rolname IS NULL THEN pg_catalog.format('no role \"%s\"', name)"
                " WHEN NOT rolcanlogin THEN pg_catalog.format('\"%s\" has no LOGIN', name)"
                " WHEN NOT rolreplication AND NOT rolsuper"
                " THEN pg_catalog.format('\"%s\" has no REPLICATION', name)"
                " WHEN rolvaliduntil OPERATOR(pg_catalog.<) pg_catalog.now()");
    text_add(&query, user->password == NULL ? " AND false" : "");
    text_add(
        &query, " THEN pg_catalog.format('the password of \"%s\" has expired, see VALID UNTIL',"
                " name) END FROM (SELECT ");
    sql_add_literal(&query, user->username != NULL ? user->username : local_superuser(local));
    text_add(
        &query, "::pg_catalog.text) AS own (name) LEFT JOIN pg_catalog.pg_authid r"
                " ON rolname OPERATOR(pg_catalog.=) name");
    ASSERT(!text_overflowed(&query));
    return sql_query(local->libraries->sql, data, LOCAL_QUERY_MS, on_role, local, &err) ==
           STATUS_OK;
}

/* --- A replica logs in at the primary. --- */

static void try_upstream(struct local *local, const struct conf_user *user);

static void on_let_in(void *owner)
{
    struct local *local = owner;
    const struct conf_user *rewinds = action_rewind_user(local);
    const bool is_last = local->libraries->user == rewinds || !local->pg.use_pg_rewind;

    connect_close(&local->libraries->sql);
    if (is_last) {
        tell_all_well(local);
    } else {
        try_upstream(local, rewinds);
    }
}

static void on_kept_out(void *owner, enum sql_failure failure, const struct err *err)
{
    struct local *local = owner;
    const bool replicates = local->libraries->user == &local->pg.replication;
    char advice[LOGIN_ADVICE_SIZE];

    (void)login_advise(&local->pg, local->libraries->user, err->text, advice);
    connect_close(&local->libraries->sql);
    if (failure == SQL_FAILURE_AUTH && replicates) {
        tell(local, FINDING_STREAM_LOGIN_FAILS, watch_words_of_server(err->text), advice);
    } else if (failure == SQL_FAILURE_AUTH) {
        tell(local, FINDING_REWIND_LOGIN_FAILS, watch_words_of_server(err->text), advice);
    }
}

static void try_upstream(struct local *local, const struct conf_user *user)
{
    static const struct sql_events events = {
        .connected = on_let_in, .failed = on_kept_out, .closed = connect_on_closed};
    struct err err;

    local->libraries->user = user;
    if (connect_there(local, &local->upstream, user, &events, &local->libraries->sql, &err) !=
        STATUS_OK) {
        log_debug("%s", err.text);
    }
}

/* --- The log-in here. --- */

static bool streams_here(const struct local *local)
{
    return local->facts.in_recovery && local->following && !local->upstream.remote &&
           pg_is_streaming(&local->facts);
}

/* A change of primary brings several connections at once, and a firewall may ban this node for two
 * more. Its new stream has just shown that it can log in. */
static bool spares_upstream(const struct local *local)
{
    const uint64_t changed_ms = local->libraries->upstream_changed_ms;

    return changed_ms != 0 && time_since(clock_boot_ms(), changed_ms) < SPARED_MS;
}

static bool listens_at(const struct local *local, const char *host)
{
    struct sockaddr_storage address;

    return ip_socket_address(host, local_port(local), &address) != 0 &&
           proc_listens((pid_t)local->status.server_pid, (const struct sockaddr *)&address);
}

/* With "*" PostgreSQL starts if it gets its port for one family of addresses. Seeing its socket for
 * IPv6 proves that this daemon would see the other one too. */
static bool lacks_ipv4(const struct local *local)
{
    return text_equal(local->pg.listen.host, "*") &&
           strchr(local->pg.connect_address.host, ':') == NULL && !listens_at(local, "127.0.0.1") &&
           listens_at(local, "::1");
}

static void on_connected(void *owner)
{
    struct local *local = owner;
    struct libraries *libraries = local->libraries;
    const bool failed_here = libraries->locked_out || libraries->refuses_clients;

    libraries->locked_out = libraries->are_unloadable = false;
    libraries->timeouts = 0;
    connect_note_success(local);
    if (sql_is_by_socket(libraries->sql)) {
        probe_note_open_socket(local);
    }
    if (sql_is_by_socket(libraries->sql) && lacks_ipv4(local)) {
        connect_close(&libraries->sql);
        tell_no_clients(
            local, "its PostgreSQL could bind its port only for IPv6",
            "stop the program that uses this port, and restart PostgreSQL");
    } else if (streams_here(local) && !spares_upstream(local)) {
        connect_close(&local->libraries->sql);
        try_upstream(local, &local->pg.replication);
    } else if (!local->facts.writable || local->facts.replica_count == 0 || !ask_role(local)) {
        connect_close(&local->libraries->sql);
        /* Without a stream the replica tells why it has none. Its log-in was not tried now. */
        libraries->refuses_clients = local->facts.stream_refused = false;
        if (problem_forget(local, TOPIC_LOGIN) && failed_here) {
            log_warning("logins succeed again");
        }
    }
    if (libraries->took_back) {
        libraries->took_back = false;
        libraries->told_wall_ms = libraries->conf_wall_ms;
    } else if (libraries->told_wall_ms != 0 && libraries->told_wall_ms != libraries->conf_wall_ms) {
        /* Somebody has changed settings since then. */
        libraries->told_wall_ms = 0;
        (void)problem_forget(local, TOPIC_ALTER_SYSTEM);
        local_flush(local);
    }
}

static const struct sql_events events = {
    .connected = on_connected,
    .failed = on_failed,
    .closed = connect_on_closed,
};

void libraries_watch(struct local *local)
{
    const struct connect_limits limits = {.connect_ms = LOCAL_QUERY_MS, .loads_libraries = true};
    struct libraries *libraries = local->libraries;
    const uint64_t passed_ms = time_since(clock_boot_ms(), libraries->asked_ms);
    const uint64_t every_ms = libraries->locked_out || local->facts.stream_refused ? LOCKED_MS
                              : problem_stands(local, TOPIC_LOGIN)                 ? FAULTY_MS
                                                                                   : EVERY_MS;
    struct err err;

    if (libraries->sql != NULL || passed_ms < AGAIN_MS ||
        (libraries->conf_wall_ms == local->up.memory.conf_load_wall_ms && passed_ms < every_ms)) {
        return;
    }
    libraries->asked_ms = clock_boot_ms();
    libraries->conf_wall_ms = local->up.memory.conf_load_wall_ms;
    if (connect_here(local, limits, &events, &libraries->sql, &err) != STATUS_OK) {
        log_debug("%s", err.text);
    }
}

void libraries_forget(struct local *local)
{
    connect_close(&local->libraries->sql);
    *local->libraries = (struct libraries){.sql = NULL};
    (void)problem_forget(local, TOPIC_LOGIN);
    local->facts.stream_refused = false;
}

void libraries_note_other_upstream(struct local *local)
{
    local->libraries->upstream_changed_ms = clock_boot_ms();
}

void libraries_ask_soon(struct local *local)
{
    local->libraries->asked_ms = 0;
}
