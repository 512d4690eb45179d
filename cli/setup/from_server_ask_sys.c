/*
 * Asks the server of this machine, and reads its files, with the rights of their owner.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/setup/from_server_impl.h"
#include "conf/tree_json.h"
#include "pgctl/sql/session.h"

enum status server_read_text(struct ctl *ctl, const char *path, const char **text, struct err *err)
{
    char *bytes = NULL;
    const enum status status = file_read_alloc(path, SERVER_FILE_BYTES, &bytes, NULL, err);

    *text = "";
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    *text = server_print(ctl, "%s", bytes);
    free(bytes);
    return tree_full(&ctl->tree) ? ERR(err, FULL, "out of memory") : STATUS_OK;
}

int server_capture(const char *dir, int (*print)(void *), void *argument, struct text *output)
{
    char complaints[8192];
    struct text errors;
    const struct run run = {
        .work = print, .argument = argument, .user = dir, .output = output, .errors = &errors};
    struct err err;
    int status;

    text_init(&errors, complaints, sizeof complaints);
    status = run_process(&run, &err);
    if (status > 0 && errors.length > 0) {
        (void)fputs(complaints, stderr);
        return CTL_FAILED;
    }
    if (status != 0) {
        return ctl_fail(&err);
    }
    if (text_overflowed(output)) {
        return ctl_error(
            "the configuration of \"%s\" is larger than %zu bytes; shorten it", dir, output->size);
    }
    return CTL_OK;
}

struct question {
    const struct server *server;
    const char *database;
    const char *sql;
};

static size_t make_login(
    const struct question *question, const struct postmaster *postmaster,
    char options[SESSION_OPTIONS_SIZE], struct sql_setting settings[])
{
    static const char own[] =
        "-c search_path= -c role=none -c client_encoding=UTF8 -c client_min_messages=error"
        " -c standard_conforming_strings=on -c log_statement=none"
        " -c default_transaction_read_only=off -c password_encryption=scram-sha-256 -c jit=off"
        " -c log_min_duration_statement=-1 -c log_min_error_statement=panic"
        " -c pg_stat_statements.track=none";
    const struct sql_setting all[] = {
        {"host",             postmaster->socket_dir         },
        {"port",             postmaster->port               },
        {"dbname",           question->database             },
        {"user",             question->server->user.username},
        {"password",         question->server->user.password},
        {"application_name", CTL_NAME                       },
        {"options",          options                        },
    };
    const struct session session = {
        .server_major = server_read_version(question->server->dir), .is_superuser = true};
    struct text text;

    text_init(&text, options, SESSION_OPTIONS_SIZE);
    text_add(&text, own);
    session_add_limits(&session, &text);
    memcpy(settings, all, sizeof all);
    return ARRAY_SIZE(all);
}

/* This process is the owner's, so libpq reads that user's password file, and not that of root. */
static int advise_login(const struct server *server, const char *port, const struct err *why)
{
    if (server->user.username != NULL) {
        return ctl_error(
            "%s. This command logs in through the Unix socket, so add \"local all %s md5\" at the "
            "top of postgresql.pg_hba, using `" CTL_NAME " edit-config`",
            why->text, server->user.username);
    }
    return ctl_error(
        "%s.\n"
        "This command logs in as postgres through the Unix socket. Add \"local all postgres peer\" "
        "at the top of pg_hba.conf, and reload the server.\n"
        "To log in with a password instead, add \"*:%s:*:postgres:PASSWORD\" to ~postgres/.pgpass. "
        "That file must be owned by postgres and have mode 0600",
        why->text, port);
}

static int print_answer(void *argument)
{
    const struct question *question = argument;
    struct postmaster postmaster;
    struct sql_setting settings[SQL_SETTINGS_MAX];
    char options[SESSION_OPTIONS_SIZE];
    struct query *query = NULL;
    int status = CTL_OK;
    struct err err;

    if (server_find_socket(question->server->dir, &postmaster, &err) != STATUS_OK) {
        return ctl_error("%s. The server must be running", err.text);
    }
    if (query_connect(
            settings, make_login(question, &postmaster, options, settings), &query, &err) !=
        STATUS_OK) {
        status = advise_login(question->server, postmaster.port, &err);
    } else if (query_run(query, question->sql, &err) != STATUS_OK) {
        status = ctl_fail(&err);
    } else if (puts(query_value(query, 0, 0)) < 0) {
        status = CTL_FAILED;
    }
    query_close(query);
    return status;
}

struct node *server_ask(const struct server *server, const char *database, const char *sql)
{
    static char bytes[SERVER_FILE_BYTES];
    struct question question = {server, database, sql};
    struct node *answer = NULL;
    struct text json;
    struct err err;

    text_init(&json, bytes, sizeof bytes);
    if (server_capture(server->dir, print_answer, &question, &json) != CTL_OK) {
        return NULL;
    }
    if (tree_json_parse(&server->ctl->tree, json.data, json.length, &answer, &err) != STATUS_OK) {
        (void)ctl_error("could not read a query result from database %s: %s", database, err.text);
        return NULL;
    }
    return answer;
}

static int run_secret(void *argument)
{
    const struct question *question = argument;
    struct sql_setting settings[SQL_SETTINGS_MAX];
    struct postmaster postmaster;
    char options[SESSION_OPTIONS_SIZE];
    struct sql_pq *pq;
    struct err err;
    enum status status;

    if (server_find_socket(question->server->dir, &postmaster, &err) != STATUS_OK) {
        return ctl_error("%s. The server must be running", err.text);
    }
    pq = sql_pq_create(settings, make_login(question, &postmaster, options, settings));
    status = server_run_secret(pq, question->sql, SERVER_PATIENCE_MS, &err);
    sql_pq_destroy(pq);
    return status == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

int server_tell_secret(const struct server *server, const char *sql)
{
    struct question question = {server, "postgres", sql};
    char bytes[16];
    struct text nothing;

    text_init(&nothing, bytes, sizeof bytes);
    return server_capture(server->dir, run_secret, &question, &nothing);
}

struct node *server_ask_each(const struct server *server, const char *sql)
{
    const struct node *list = server_ask(
        server, "postgres",
        "SELECT json_build_object('databases', array(SELECT datname FROM pg_database"
        " WHERE datallowconn AND datconnlimit <> -2))");
    struct node *all = list == NULL ? NULL : tree_map(&server->ctl->tree);

    SERVER_EACH (list, "databases") {
        const struct node *more = server_ask(server, at->text, sql);

        if (all == NULL || more == NULL) {
            return NULL;
        }
        (void)tree_merge(&server->ctl->tree, all, more);
    }
    return all;
}
