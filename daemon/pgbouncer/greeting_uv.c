/*
 * The lasting session at the primary shows each occasion for a change: a reload, a restart, a
 * promotion, or a setting of a role or database. But that session has parameters of its own. So
 * after each occasion we log in once without any, and compare what we are told with a file.
 *
 * The file has the greeting that the pools may know. It is written after the RECONNECT, so a daemon
 * that was down in between gives that command too.
 */
#include "daemon/pgbouncer/greeting_uv.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/path.h"
#include "base/text.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/pgbouncer/role_login_uv.h"
#include "ha/report/view.h"
#include "pgctl/pgbouncer/names.h"

#define REST_MS       5000 /* After a failure. */
#define OCCASION_SIZE 128
#define GREETING_SIZE 2048

/* The parameters that PostgreSQL reports, and that can change while a pool lives. */
#define REPORTED                                                                               \
    "('{client_encoding,DateStyle,default_transaction_read_only,in_hot_standby,IntervalStyle," \
    "scram_iterations,server_encoding,server_version,standard_conforming_strings,TimeZone}'"   \
    "::text[] || CASE WHEN current_setting('server_version_num')::int >= 180000"               \
    " THEN '{search_path}'::text[] END)"

#define OCCASION "SELECT concat_ws(' ', pg_conf_load_time(), pg_is_in_recovery()), "

/* The second column stands for what ALTER ROLE and ALTER DATABASE have set. */
static const char occasion_query[] =
    OCCASION "coalesce(sum(hashtext(concat_ws(' ', setdatabase, setrole, setting))), 0)"
             " FROM pg_db_role_setting, unnest(setconfig) setting"
             " WHERE split_part(setting, '=', 1) = ANY " REPORTED;
static const char occasion_query_without_roles[] = OCCASION "0";

static const char greeting_query[] =
    "SELECT string_agg(name || ' = ' || current_setting(name, true), chr(10) ORDER BY place)"
    " FROM unnest" REPORTED " WITH ORDINALITY reported (name, place)";

enum step {
    STEP_NONE,
    STEP_ASK,
    STEP_FILE, /* A worker thread has `work`, and the fields after it. */
    STEP_RECONNECT,
};

struct greeting {
    struct daemon *daemon; /* NULL: it has closed. */
    char password[POOLER_PASSWORD_SIZE];
    enum step step;
    struct sql *sql;
    bool may_not_read_roles;
    bool awaits_login;            /* Of the lasting session. Its owner reports a failure of that. */
    char followed[OCCASION_SIZE]; /* The last occasion whose steps are done ... */
    char occasion[OCCASION_SIZE]; /* ... and that of the present ones. */
    char of_roles[OCCASION_SIZE];
    uint32_t failure_count; /* In a row. */
    uint64_t rest_end_ms;

    uv_work_t work;
    char text[GREETING_SIZE];
    char path[PATH_MAX + 64];
    char known[GREETING_SIZE]; /* What the file is to have; "": it was not read yet. */
    enum status status;
    struct err err;
};

static void hang_up(struct greeting *greeting)
{
    if (greeting->sql != NULL) {
        sql_close(greeting->sql);
        greeting->sql = NULL;
    }
}

/* A change of the primary explains one failure. */
static void fail(struct greeting *greeting, const char *why)
{
    if (++greeting->failure_count == 2) {
        log_warning("PgBouncer may report outdated parameter values to new clients: %s", why);
    }
    greeting->rest_end_ms = greeting->failure_count < 2 ? 0 : clock_boot_ms() + REST_MS;
    greeting->step = STEP_NONE;
    hang_up(greeting);
}

/* --- The file --- */

/* Without a file nothing is known to have changed. */
static void work_on_file(uv_work_t *work)
{
    struct greeting *greeting = container_of(work, struct greeting, work);
    struct err why_not;

    if (greeting->known[0] == '\0' &&
        file_read(greeting->path, greeting->known, GREETING_SIZE, NULL, &why_not) != STATUS_OK) {
        memcpy(greeting->known, greeting->text, GREETING_SIZE);
    }
    greeting->status = STATUS_OK;
    if (text_equal(greeting->known, greeting->text)) {
        greeting->status = file_replace_if_changed(
            greeting->path, greeting->text, strlen(greeting->text), 0600, NULL, &greeting->err);
    }
}

static void on_file_done(uv_work_t *work, int status)
{
    struct greeting *greeting = container_of(work, struct greeting, work);

    ASSERT(status == 0); /* It is never cancelled. */
    if (greeting->daemon == NULL) {
        free(greeting);
    } else if (greeting->status != STATUS_OK) {
        fail(greeting, greeting->err.text);
    } else if (!text_equal(greeting->known, greeting->text)) {
        log_info("the parameters that the primary reports to new sessions changed, so PgBouncer "
                 "must reconnect");
        greeting->step = STEP_RECONNECT;
        pgbouncer_reconnect(greeting->daemon->pgbouncer);
    } else {
        greeting->step = STEP_NONE;
        greeting->failure_count = 0;
        text_copy_cut(greeting->followed, sizeof greeting->followed, greeting->occasion);
    }
}

static void begin_work(struct greeting *greeting)
{
    int rc;

    greeting->step = STEP_FILE;
    rc = uv_queue_work(&greeting->daemon->loop, &greeting->work, work_on_file, on_file_done);
    ASSERT(rc == 0); /* It refuses only a missing work function. */
}

/* --- The questions --- */

static bool has_cells(const struct sql_result *result, uint32_t count)
{
    bool has = result->row_count == 1 && result->column_count == count;

    for (uint32_t i = 0; has && i < count; i++) {
        has = sql_cell(result, 0, i) != NULL;
    }
    return has;
}

static const char *find_failure(const struct sql_result *result, uint32_t cell_count)
{
    if (result->failure != SQL_FAILURE_NONE) {
        return result->text;
    }
    return has_cells(result, cell_count) ? NULL : "unexpected response from PostgreSQL";
}

static void on_greeting(void *owner, const struct sql_result *result)
{
    struct greeting *greeting = owner;
    const char *failure = find_failure(result, 1);
    struct text text;

    if (failure != NULL) {
        fail(greeting, failure);
        return;
    }
    text_init(&text, greeting->text, sizeof greeting->text);
    text_addf(&text, "roles and databases = %s\n%s\n", greeting->of_roles, sql_cell(result, 0, 0));
    if (text_overflowed(&text)) {
        fail(greeting, "the values are too long");
        return;
    }
    hang_up(greeting);
    begin_work(greeting);
}

static void on_connected(void *owner)
{
    (void)owner; /* The query waits in the queue. */
}

static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    (void)failure;
    fail(owner, err->text);
}

static void ask_for_greeting(struct greeting *greeting, const struct cluster_member *primary)
{
    static const struct sql_events events = {.connected = on_connected, .failed = on_failed};
    const struct role_login login = {.primary = primary, .password = greeting->password};
    struct err err;

    greeting->step = STEP_ASK;
    if (!role_login_begin(greeting->daemon, &login, &events, greeting, &greeting->sql, &err) ||
        sql_query(greeting->sql, greeting_query, ROLE_LOGIN_MS, on_greeting, greeting, &err) !=
            STATUS_OK) {
        fail(greeting, err.text);
    }
}

static void on_occasion(void *owner, const struct sql_result *result)
{
    struct greeting *greeting = owner;
    const char *failure = find_failure(result, 2);
    struct ha_pooler wanted;

    ha_pooler(engine_ha(greeting->daemon->engine), &wanted);
    if (greeting->step != STEP_NONE || wanted.primary == NULL ||
        (failure != NULL && greeting->awaits_login)) {
        return;
    }
    if (failure != NULL && text_equal(result->sqlstate, "42501") && !greeting->may_not_read_roles) {
        log_warning("ALTER ROLE ... SET does not reach new PgBouncer clients: %s", failure);
        greeting->may_not_read_roles = true;
    } else if (failure != NULL) {
        fail(greeting, failure);
    } else {
        text_copy_cut(greeting->of_roles, sizeof greeting->of_roles, sql_cell(result, 0, 1));
        text_print(
            greeting->occasion, sizeof greeting->occasion, "%s %s", sql_cell(result, 0, 0),
            greeting->of_roles);
        if (text_equal(greeting->occasion, greeting->followed)) {
            greeting->failure_count = 0;
        } else {
            ask_for_greeting(greeting, wanted.primary);
        }
    }
}

/* --- For the daemon --- */

struct greeting *greeting_open(struct daemon *daemon)
{
    struct greeting *greeting = calloc(1, sizeof *greeting);

    ASSERT(greeting != NULL);
    greeting->daemon = daemon;
    return greeting;
}

void greeting_keep(struct greeting *greeting, struct sql *at_primary, const char *password)
{
    const struct daemon *daemon = greeting->daemon;
    const char *query =
        greeting->may_not_read_roles ? occasion_query_without_roles : occasion_query;
    struct err err;

    if (clock_boot_ms() < greeting->rest_end_ms) {
        return;
    }
    if (greeting->step == STEP_RECONNECT && !pgbouncer_must_reconnect(daemon->pgbouncer)) {
        memcpy(greeting->known, greeting->text, GREETING_SIZE);
        begin_work(greeting);
    } else if (greeting->step == STEP_NONE) {
        greeting->awaits_login = sql_backend_pid(at_primary) == 0;
        text_copy_cut(greeting->password, sizeof greeting->password, password);
        path_print(
            greeting->path, sizeof greeting->path, "%s/" POOLER_GREETING_FILE,
            daemon->conf.conf.pgbouncer.directory);
        if (sql_query(at_primary, query, ROLE_LOGIN_MS, on_occasion, greeting, &err) != STATUS_OK) {
            fail(greeting, err.text);
        }
    }
}

void greeting_close(struct greeting *greeting)
{
    hang_up(greeting);
    greeting->daemon = NULL;
    if (greeting->step != STEP_FILE) {
        free(greeting);
    }
}
