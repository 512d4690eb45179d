#include "cli/backup/restore_test_checks_sys.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "cli/backup/sql_file.h"
#include "cli/kit/await.h"
#include "pgctl/sql/session.h"

#define FILE_BYTES_MAX ((size_t)16 << 20)
#define BOOLEAN_OID    16
#define LOGIN_SECONDS  "300" /* The server has a low priority on a machine that may be busy. */

/* With this the server converts nothing, so a name goes back as it came, in any encoding. */
#define AS_STORED "SET client_encoding = 'SQL_ASCII'; "

enum status checks_load(
    struct checks *checks, const struct options_list *files, const struct options_list *databases,
    struct err *err)
{
    if (databases->count != 0 && databases->count != files->count) {
        return ERR(
            err, INVALID, "--database selects where the checks run, so specify one for each --sql");
    }
    for (size_t i = 0; i < files->count; i++) {
        struct checks_file *file = &checks->files[i];
        size_t length = 0;

        *file = (struct checks_file){.path = files->values[i], .database = "postgres"};
        if (databases->count != 0) {
            file->database = databases->values[i];
        }
        if (file_read_alloc(file->path, FILE_BYTES_MAX, &file->sql, &length, err) != STATUS_OK) {
            err_add_context(err, "--sql");
            return err->status;
        }
        checks->count++;
        if (strlen(file->sql) != length || strspn(file->sql, " \t\r\n") == length) {
            return ERR(
                err, INVALID,
                "--sql: \"%s\" is empty or not a text file; specify an SQL file in UTF-8",
                file->path);
        }
    }
    return STATUS_OK;
}

enum status checks_prepare(struct checks *checks, struct err *err)
{
    for (size_t i = 0; i < checks->count; i++) {
        if (sql_file_prepare(checks->files[i].sql, err) != STATUS_OK) {
            err_add_context(err, "--sql \"%s\"", checks->files[i].path);
            return err->status;
        }
    }
    return STATUS_OK;
}

void checks_free(struct checks *checks)
{
    while (checks->count > 0) {
        free(checks->files[--checks->count].sql);
    }
}

/* The user's SQL keeps the search_path of its database. Always call query_close() afterwards. */
static enum status log_in(
    const struct recovery *recovery, const char *database, bool is_for_user, struct query **query,
    struct err *err)
{
    const struct session session = {.server_major = recovery->plan.major, .is_superuser = true};
    char options[SESSION_OPTIONS_SIZE];
    char port[16];
    const struct sql_setting settings[] = {
        {"host",            "/proc/self/cwd"}, /* The path of a socket must be short. */
        {"port",            port            },
        {"user",            recovery->user  },
        {"dbname",          database        },
        {"options",         options         },
        {"client_encoding", "UTF8"          },
        {"connect_timeout", LOGIN_SECONDS   },
    };
    struct text text;

    text_print(port, sizeof port, "%" PRIu32, recovery->port);
    text_init(&text, options, sizeof options);
    if (is_for_user) {
        session_add_script_options(&session, &text);
    } else {
        session_add_options(&session, &text);
    }
    if (chdir(recovery->dir) != 0) {
        return ERR(
            err, IO, "could not change to directory \"%s\": %s", recovery->dir, strerror(errno));
    }
    return query_connect(settings, ARRAY_SIZE(settings), query, err);
}

/* --- Each database --- */

/* Each table gets its own transaction, because one could not hold the locks of all. */
static enum status read_tables(struct query *list, struct query *reader, struct err *err)
{
    static const char sql[] = AS_STORED
        "SELECT oid::regclass FROM pg_class"
        " WHERE relkind IN ('r', 'm') AND relispopulated AND relpersistence <> 't' ORDER BY oid";
    struct await progress = await_begin(NULL, AWAIT_FOR_EVER, 0);

    if (query_run(list, sql, err) != STATUS_OK || query_run(reader, AS_STORED, err) != STATUS_OK) {
        return err->status;
    }
    for (uint32_t row = 0; row < query_row_count(list); row++) {
        const char *table = query_value(list, row, 0);

        await_tell(&progress, "Read %" PRIu32 " of %" PRIu32 " tables", row, query_row_count(list));
        if (query_run(reader, DIRS_PATH("SELECT FROM ONLY %s LIMIT 1", table), err) != STATUS_OK) {
            err_add_context(err, "the table %s", table);
            return err->status;
        }
    }
    return STATUS_OK;
}

static enum status read_database(const struct recovery *recovery, const char *name, struct err *err)
{
    struct query *list = NULL;
    struct query *reader = NULL;
    enum status status = STATUS_OK;
    char shown[128];

    text_copy_short(shown, sizeof shown, name);
    (void)printf("Reading from the database \"%s\"\n", shown);
    if (log_in(recovery, name, false, &list, err) != STATUS_OK ||
        log_in(recovery, name, false, &reader, err) != STATUS_OK ||
        read_tables(list, reader, err) != STATUS_OK) {
        err_add_context(err, "the database \"%s\"", shown);
        status = err->status;
    }
    query_close(list);
    query_close(reader);
    return status;
}

/* Always call query_close() afterwards. */
static enum status ask_server(
    const struct recovery *recovery, const char *sql, struct query **query, struct err *err)
{
    enum status status = log_in(recovery, "postgres", false, query, err);

    if (status != STATUS_OK) { /* That database may have been dropped. */
        query_close(*query);
        *query = NULL;
        status = log_in(recovery, "template1", false, query, err);
    }
    if (status != STATUS_OK) {
        err_add_context(
            err,
            "this machine needs the cluster's locales, and you must specify --superuser if the "
            "superuser is not %s",
            recovery->user);
        return status;
    }
    return query_run(*query, sql, err);
}

enum status checks_read_last_commit(
    const struct recovery *recovery, uint64_t *wall_ms, struct err *err)
{
    static const char sql[] = AS_STORED
        "SELECT coalesce(floor(date_part('epoch', pg_last_xact_replay_timestamp())), 0)::int8";
    struct query *query = NULL;
    const enum status status = ask_server(recovery, sql, &query, err);

    if (status == STATUS_OK) {
        *wall_ms = strtoull(query_value(query, 0, 0), NULL, 10) * 1000;
    }
    query_close(query);
    return status;
}

enum status checks_read_databases(const struct recovery *recovery, struct err *err)
{
    static const char sql[] = AS_STORED
        "SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2 ORDER BY 1";
    struct query *query = NULL;
    enum status status = ask_server(recovery, sql, &query, err);

    for (uint32_t row = 0; status == STATUS_OK && row < query_row_count(query); row++) {
        status = read_database(recovery, query_value(query, row, 0), err);
    }
    query_close(query);
    return status;
}

/* --- The user's checks --- */

/* How far a file has come. */
struct progress {
    uint32_t passed;    /* Statements. */
    uint64_t row_count; /* Of the statement that runs. */
};

static enum status judge_column(
    const struct query *query, uint32_t column, const struct progress *progress, struct err *err)
{
    const bool is_boolean = query_column_type(query, column) == BOOLEAN_OID;
    const char *name = query_column_name(query, column);
    const char *value;

    if (query_row_count(query) == 0) {
        /* Otherwise a check of the newest row would pass for an empty table. */
        return is_boolean && progress->row_count == 0
                   ? ERR(err, REFUSED, "\"%s\" is not true, because the query returned no rows",
                         name)
                   : STATUS_OK;
    }
    value = query_value(query, 0, column);
    if (value == NULL) {
        return ERR(err, REFUSED, "\"%s\" is NULL in row %" PRIu64, name, progress->row_count);
    }
    if (is_boolean && !text_equal(value, "t")) {
        return ERR(err, REFUSED, "\"%s\" is false in row %" PRIu64, name, progress->row_count);
    }
    return STATUS_OK;
}

/* Judges a row, or the end of a statement. */
static enum status judge(const struct query *query, void *context, struct err *err)
{
    struct progress *progress = context;

    progress->row_count += query_row_count(query);
    for (uint32_t column = 0; column < query_column_count(query); column++) {
        if (judge_column(query, column, progress, err) != STATUS_OK) {
            err_add_context(err, "statement %" PRIu32, progress->passed + 1);
            return err->status;
        }
    }
    if (query_row_count(query) == 0) {
        *progress = (struct progress){.passed = progress->passed + 1};
    }
    return STATUS_OK;
}

static enum status run_file(
    const struct checks_file *file, const struct recovery *recovery, struct err *err)
{
    struct query *query = NULL;
    struct progress progress = {.passed = 0};
    enum status status = log_in(recovery, file->database, true, &query, err);

    if (status == STATUS_OK) {
        status = query_run_each(query, text_after_bom(file->sql), judge, &progress, err);
    } else {
        err_add_context(err, "could not log in to the copy, which contains only what was archived");
    }
    query_close(query);
    if (status == STATUS_OK && progress.passed == 0) {
        return ERR(err, INVALID, "the file has no statement");
    }
    return status;
}

enum status checks_run(
    const struct checks *checks, const struct recovery *recovery, struct err *err)
{
    for (size_t i = 0; i < checks->count; i++) {
        const struct checks_file *file = &checks->files[i];

        (void)printf("Running \"%s\" in the database \"%s\"\n", file->path, file->database);
        if (run_file(file, recovery, err) != STATUS_OK) {
            err_add_context(err, "\"%s\" in the database \"%s\"", file->path, file->database);
            return err->status;
        }
    }
    return STATUS_OK;
}
