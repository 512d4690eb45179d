#include "cli/cmd/admit_names_sys.h"

#include <string.h>

#include "base/assert.h"
#include "base/ip_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/output/visible.h"

#define PATIENCE_MS 5000
#define QUERY_SIZE  512

enum status admit_check_name(const char *option, const char *typed, struct err *err)
{
    const char *name = typed == NULL ? "" : typed;
    const size_t length = strcspn(name, "/");
    char address[IP_TEXT_SIZE];
    struct text text;
    struct ip ip;

    text_init(&text, address, sizeof address);
    text_add_bytes(&text, name, length);
    if (ip_parse(address, &ip) || (name[length] == '/' && strchr(address, '.') != NULL &&
                                   name[strspn(name, "0123456789./")] == '\0')) {
        return ERR(
            err, INVALID,
            "%s %s: this looks like a network, not a name. Specify a network without %s", option,
            name, option);
    }
    return STATUS_OK;
}

static enum status ask_own_server(
    const struct conf_postgresql *conf, const char *sql, struct sql_pq **pq, struct err *err)
{
    struct postmaster at;
    struct server_login login = {
        .host = at.socket_dir,
        .port = at.port,
        .user = &conf->superuser,
        .database = conf->database,
    };

    if (conf->data_dir == NULL) {
        return ERR(err, NOT_FOUND, "postgresql.data_dir is not set");
    }
    if (server_find_socket(conf->data_dir, &at, err) != STATUS_OK) {
        return err->status;
    }
    login.major = server_read_version(conf->data_dir);
    if (server_log_in(&login, PATIENCE_MS, pq, err) != SQL_FAILURE_NONE) {
        return STATUS_REFUSED;
    }
    sql_pq_send(*pq, sql);
    if (server_await(*pq, SQL_PQ_DONE, PATIENCE_MS, err) != SQL_FAILURE_NONE) {
        return STATUS_REFUSED;
    }
    return sql_pq_result(*pq)->failure == SQL_FAILURE_NONE
               ? STATUS_OK
               : ERR(err, REFUSED, "%s", sql_pq_result(*pq)->text);
}

/* `similar` has the names that are equal but for their case. */
static void tell_if_missing(
    const char *kind, const char *name, const struct sql_result *similar, struct text *out)
{
    for (uint32_t row = 0; row < similar->row_count; row++) {
        if (text_equal(sql_cell(similar, row, 0), name)) {
            return;
        }
    }
    text_addf(
        out, "Warning: %s \"%s\" does not exist, so the rule has no effect until it is created.",
        kind, name);
    if (similar->row_count > 0) {
        text_add(out, " Did you mean \"");
        visible_add(out, sql_cell(similar, 0, 0));
        text_add(out, "\"?");
    }
    text_add(out, "\n");
}

static void look_up(
    const struct this_node *node, const char *kind, const char *all_names, const char *name,
    struct text *out)
{
    struct sql_pq *pq = NULL;
    char sql[QUERY_SIZE];
    struct text text;
    struct err err = {.text = ""};

    text_init(&text, sql, sizeof sql);
    text_addf(
        &text,
        "SELECT n FROM (%s) AS names (n) WHERE pg_catalog.lower(n::pg_catalog.text COLLATE \"C\")"
        " OPERATOR(pg_catalog.=) pg_catalog.lower(",
        all_names);
    sql_add_literal(&text, name);
    text_add(&text, " COLLATE \"C\")");
    ASSERT(!text_overflowed(&text));
    if (ask_own_server(&node->postgresql, sql, &pq, &err) == STATUS_OK) {
        tell_if_missing(kind, name, sql_pq_result(pq), out);
    } else {
        text_flatten(err.text);
        text_addf(out, "Note: could not check whether %s \"%s\" exists: ", kind, name);
        visible_add(out, err.text);
        text_add(out, "\n");
    }
    sql_pq_destroy(pq);
}

void admit_tell_unknown_names(
    const struct this_node *node, const char *role, const char *database, struct text *out)
{
    if (role != NULL && !text_equal(role, "all")) {
        look_up(node, "role", "SELECT rolname FROM pg_catalog.pg_roles", role, out);
    }
    if (database != NULL && !text_equal(database, "all") && !text_equal(database, "replication")) {
        look_up(node, "database", "SELECT datname FROM pg_catalog.pg_database", database, out);
    }
}
