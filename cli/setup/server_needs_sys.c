/*
 * What a database needs of a machine. A replica streams without an extension or a locale, and the
 * lack would show only when it is the primary.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

#include "base/file_sys.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"
#include "cli/setup/server.h"
#include "conf/tree_json.h"
#include "pgctl/os/programs_sys.h"

const struct node *server_first(const struct node *root, const char *path)
{
    const struct node *node = tree_get(root, path);

    return node == NULL ? NULL : node->first;
}

const char *server_print(struct ctl *ctl, const char *format, ...)
{
    char bytes[16384];
    struct text text;
    va_list arguments;
    const char *copy;

    text_init(&text, bytes, sizeof bytes);
    va_start(arguments, format);
    text_addv(&text, format, arguments);
    va_end(arguments);
    copy = tree_text(&ctl->tree, bytes);
    return copy == NULL ? "" : copy;
}

void server_put(struct ctl *ctl, struct node *root, const char *path, const struct node *value)
{
    if (value != NULL) {
        tree_put_path(&ctl->tree, root, path, tree_copy(&ctl->tree, value));
    }
}

void server_put_text(struct ctl *ctl, struct node *root, const char *path, const char *text)
{
    server_put(ctl, root, path, tree_string(&ctl->tree, text));
}

struct question {
    const struct server *server;
    const char *database;
    const char *sql;
};

static int print_answer(void *argument)
{
    /* A statement may have passwords, so no log gets it. */
    static const char options[] =
        "-c search_path= -c role=none -c client_encoding=UTF8 -c client_min_messages=error"
        " -c standard_conforming_strings=on -c statement_timeout=0 -c log_statement=none"
        " -c default_transaction_read_only=off -c password_encryption=scram-sha-256 -c jit=off"
        " -c log_min_duration_statement=-1 -c log_min_error_statement=panic"
        " -c pg_stat_statements.track=none";
    const struct question *ask = argument;
    const struct conf_user *user = &ask->server->user;
    struct postmaster at;
    const struct query_target target = {at.socket_dir,  at.port,       QUERY_ANY,
                                        user->username, ask->database, user->password};
    struct query *query = NULL; /* The process ends with this function. */
    struct err err;

    (void)setenv("PGOPTIONS", options, 1);
    if (server_find_socket(ask->server->dir, &at, &err) != STATUS_OK ||
        query_open(&target, &query, &err) != STATUS_OK) {
        return ctl_error(
            "%s. The server must run, with \"local all postgres peer\" in pg_hba", err.text);
    }
    return query_run(query, ask->sql, &err) != STATUS_OK ? ctl_fail(&err)
                                                         : puts(query_value(query, 0, 0)) < 0;
}

struct node *server_ask(const struct server *server, const char *database, const char *sql)
{
    static char bytes[1 << 20];
    struct question question = {server, database, sql};
    struct text text;
    const struct run run = {
        .work = print_answer, .argument = &question, .user = server->dir, .output = &text};
    struct node *answer = NULL;
    struct err err;
    const char *json;

    text_init(&text, bytes, sizeof bytes);
    json = run_process(&run, &err) == 0 ? strchr(bytes, '{') : NULL; /* Warnings may come first. */
    if (json == NULL ||
        tree_json_parse(&server->ctl->tree, json, strlen(json), &answer, &err) != STATUS_OK) {
        (void)(json == NULL && text.length > 0 ? fputs(bytes, stderr) : ctl_fail(&err));
        return NULL;
    }
    return answer;
}

/* The kind of a tablespace, and of the data directory as ".", is its size in bytes. */
static const char of_server[] =
    "SELECT json_object_agg(name, kind) FROM ("
    " SELECT CASE WHEN place ~ '^/' AND NOT starts_with(place, current_setting('data_directory')"
    "  || '/') THEN place ELSE '.' END, sum(pg_tablespace_size(oid) + 1)::text"
    "  FROM pg_tablespace, pg_tablespace_location(oid) place GROUP BY 1"
    " UNION SELECT unnest(ARRAY[datcollate::text, datctype::text]), 'locale' FROM pg_database"
    " UNION SELECT setting, 'locale' FROM pg_settings WHERE name ~ '^lc_' AND setting <> ''"
    ") n(name, kind)";

static const char of_database[] =
    "WITH libraries(name) AS (SELECT probin FROM pg_proc UNION SELECT btrim(item, ' \"')"
    "  FROM pg_settings, unnest(string_to_array(setting, ',')) item"
    "  WHERE name IN ('shared_preload_libraries', 'session_preload_libraries'))"
    "SELECT coalesce(json_object_agg(name, kind), '{}') FROM ("
    " SELECT format('%s/extension/%s.control', setting, extname), 'extension'"
    "  FROM pg_extension, pg_config WHERE name = 'SHAREDIR' AND extname <> 'plpgsql'"
    " UNION SELECT regexp_replace(regexp_replace(l.name, '^(\\$libdir/|(?!/))', setting || '/'),"
    "  '(\\.so)?$', '.so'), 'library' FROM libraries l, pg_config c"
    "  WHERE c.name = 'PKGLIBDIR' AND l.name <> ''"
    " UNION SELECT collcollate::text, 'locale' FROM pg_collation c JOIN pg_depend"
    "  ON refobjid = c.oid AND refclassid = c.tableoid WHERE collprovider = 'c') n(name, kind)";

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

struct node *server_list_needs(const struct server *server)
{
    const struct node *shared = server_ask(server, "postgres", of_server);
    struct node *all = shared == NULL ? NULL : server_ask_each(server, of_database);

    if (all != NULL) {
        (void)tree_merge(&server->ctl->tree, all, shared);
    }
    return all;
}

static int check_place(const char *dir, unsigned long long bytes, bool makes)
{
    char above[PLACE_PATH_SIZE];
    struct statvfs volume = {0};
    struct place_user user;
    struct err err;

    text_copy_cut(above, sizeof above, dir);
    while (statvfs(above[0] == '\0' ? "/" : above, &volume) != 0 && strrchr(above, '/') != NULL) {
        *strrchr(above, '/') = '\0';
    }
    if (volume.f_bavail * volume.f_frsize < bytes) {
        return ctl_error("\"%s\" lacks room for %llu MB; mount a larger volume", dir, bytes >> 20);
    }
    if (makes && (place_find_user(&user, &err) != STATUS_OK ||
                  place_make_dirs(dir, &user, &err) != STATUS_OK)) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}

bool server_is_path(const struct node *parameter)
{
    return parameter->text != NULL && parameter->text[0] == '/' &&
           !text_ends_with(parameter->key, "_command") && strchr(parameter->key, '.') == NULL;
}

int server_check_needs(const struct node *root, bool makes)
{
    const char *data_dir = member_field(tree_get(root, "postgresql"), "data_dir");
    int status = CTL_OK;

    SERVER_EACH (root, SERVER_NEEDS) {
        const unsigned long long bytes = strtoull(at->text, NULL, 10);
        const bool is_path = at->key[0] == '/';

        if (bytes == 0 && !(is_path ? file_exists(at->key) : programs_know_locale(at->key))) {
            status = ctl_error("the database uses the %s %s; install it here", at->text, at->key);
        } else if (bytes > 0 && server_read_version(data_dir) == 0) {
            status |= check_place(is_path ? at->key : data_dir, bytes, makes && is_path);
        }
    }
    SERVER_EACH (root, "postgresql.parameters") {
        if (server_is_path(at) && strpbrk(at->text, ",:") == NULL && !file_exists(at->text)) {
            status = ctl_error("%s is \"%s\"; give this machine its own there", at->key, at->text);
        }
    }
    return status;
}
