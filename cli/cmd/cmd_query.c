/* Runs SQL on a member of the cluster. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/editor_sys.h"
#include "cli/kit/own_cluster_sys.h"
#include "cli/kit/query_pq.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/output/show.h"
#include "cli/output/value.h"
#include "cli/output/visible.h"
#include "cli/output/watch.h"
#include "cli/prompt_sys.h"
#include "cli/select.h"
#include "cli/zone_sys.h"

#define HOSTS_SIZE  4096
#define SECRET_SIZE 1024

struct request {
    const char *cluster;
    const char *role;
    const char *member;
    const char *command;
    const char *file;
    const char *delimiter;
    const char *sql;
    enum rows_form form;
    struct query_target target;
    char hosts[HOSTS_SIZE];
    char ports[HOSTS_SIZE];
};

/* A row that scripts know, with the time; standard error has the reason in words. */
static int fail(struct ctl *ctl, const struct request *request, const char *row, const char *why)
{
    zone_add_now(&ctl->text);
    text_addf(&ctl->text, "%s%s\n", request->delimiter, row);
    return ctl_print(ctl) == CTL_OK ? ctl_error("%s", why) : CTL_FAILED;
}

static int fail_to_connect(struct ctl *ctl, const struct request *request, const char *why)
{
    char row[512];

    if (request->member != NULL) {
        (void)snprintf(row, sizeof row, "No connection to member %s is available", request->member);
    } else {
        (void)snprintf(row, sizeof row, "No connection to role=%s is available", request->role);
    }
    return fail(ctl, request, row, why);
}

/* The servers of the member, or of all members with the role: libpq takes the first that answers.
 */
static void find_servers(struct request *request, const struct node *cluster)
{
    const struct node *members = tree_child(cluster, "members");
    const struct node *member = members == NULL ? NULL : members->first;
    struct text hosts;
    struct text ports;

    text_init(&hosts, request->hosts, sizeof request->hosts);
    text_init(&ports, request->ports, sizeof request->ports);
    for (; member != NULL; member = member->next) {
        const bool wanted = request->member != NULL
                                ? text_equal(member_field(member, "name"), request->member)
                                : member_serves_as(member, request->role);

        if (wanted && member_field(member, "host")[0] != '\0') {
            const char *comma = hosts.length == 0 ? "" : ",";

            text_addf(&hosts, "%s%s", comma, member_field(member, "host"));
            text_addf(&ports, "%s%s", comma, member_field(member, "port"));
        }
    }
    request->target.hosts = request->hosts;
    request->target.ports = request->ports;
}

/* What the role means for the server itself: the cluster may have changed since it was asked. */
static enum query_role role_of_server(const struct request *request, const struct node *cluster)
{
    if (request->member != NULL || text_equal(request->role, "any")) {
        return QUERY_ANY;
    }
    if (member_has_role(member_find_leader(cluster), "standby-leader")) {
        return QUERY_STANDBY;
    }
    return text_equal(request->role, "leader") || text_equal(request->role, "primary") ||
                   text_equal(request->role, "master")
               ? QUERY_WRITABLE
               : QUERY_STANDBY;
}

/* The user that the caller has named; NULL: none. */
static const char *named_user(const struct request *request)
{
    return request->target.username != NULL ? request->target.username : getenv("PGUSER");
}

/* True if the caller has left the login open. Few clusters have a role for root. */
static bool may_use_settings(const struct request *request, const struct query *failed)
{
    return request->target.password == NULL && getenv("PGSERVICE") == NULL &&
           (query_lacks_password(failed) ||
            (own_cluster_caller_is_root() && named_user(request) == NULL));
}

/* The password of the settings goes only to servers that the daemon of this node names too. */
static bool can_use_superuser(
    struct ctl *ctl, const struct request *request, struct this_node *node)
{
    struct request own = *request;
    struct node *cluster = NULL;
    struct err no_node; /* The first failure is the one to report. */

    if (this_node_load(ctl->settings.path, node, &no_node) != STATUS_OK ||
        own_cluster_ask(ctl, "query", node, &cluster, &no_node) != STATUS_OK) {
        return false;
    }
    find_servers(&own, cluster);
    return text_equal(own.hosts, request->hosts) && text_equal(own.ports, request->ports) &&
           (named_user(request) == NULL ||
            text_equal(named_user(request), node->postgresql.superuser.username));
}

/* libpq's own login comes first, so that ~/.pgpass and its variables keep their meaning. */
static enum status log_in(
    struct ctl *ctl, const struct request *request, struct query **query, struct err *err)
{
    struct query_target target = request->target;
    struct this_node node = {.path = NULL};
    enum status status = query_open(&target, query, err);

    if (status == STATUS_OK || !may_use_settings(request, *query)) {
        return status;
    }
    if (can_use_superuser(ctl, request, &node)) {
        target.login = &node.postgresql.superuser;
        if (target.database == NULL && getenv("PGDATABASE") == NULL) {
            target.database = node.postgresql.database;
        }
        query_close(*query);
        status = query_open(&target, query, err);
    }
    conf_unload(&node.file);
    return status;
}

static int connect_to(struct ctl *ctl, struct request *request, struct query **query)
{
    struct node *cluster = NULL;
    struct err err;

    if (ctl_cluster(ctl, request->cluster, &cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (request->member != NULL && member_find(cluster, request->member) == NULL) {
        return select_unknown(tree_child(cluster, "members"), request->member);
    }
    if (request->member == NULL && select_check_readers(cluster, request->role) != CTL_OK) {
        return CTL_FAILED;
    }
    find_servers(request, cluster);
    if (request->hosts[0] == '\0') {
        return fail_to_connect(ctl, request, "no PostgreSQL server matches");
    }
    request->target.role = role_of_server(request, cluster);
    return log_in(ctl, request, query, &err) == STATUS_OK ? CTL_OK
                                                          : fail_to_connect(ctl, request, err.text);
}

/* A value that is alone in its row keeps its lines, because scripts fetch definitions that way. */
static void add_field(const struct query *query, uint32_t row, uint32_t column, struct text *out)
{
    const char *value = query_value(query, row, column);

    if (value == NULL || visible_is_plain(value)) {
        value_add(query_column_type(query, column), value, out);
    } else if (query_column_count(query) == 1) {
        visible_add_lines(out, value);
    } else {
        visible_add(out, value);
    }
}

static int print_tsv(struct ctl *ctl, const struct request *request, const struct query *query)
{
    const uint32_t columns = query_column_count(query);
    int status;

    for (uint32_t i = 0; i < columns; i++) {
        text_add(&ctl->text, i == 0 ? "" : request->delimiter);
        visible_add(&ctl->text, query_column_name(query, i));
    }
    text_add(&ctl->text, "\n");
    status = ctl_print(ctl);
    for (uint32_t row = 0; row < query_row_count(query) && status == CTL_OK; row++) {
        for (uint32_t i = 0; i < columns; i++) {
            text_add(&ctl->text, i == 0 ? "" : request->delimiter);
            add_field(query, row, i, &ctl->text);
        }
        text_add(&ctl->text, "\n");
        status = ctl_print(ctl); /* Row by row, so that there is no limit. */
    }
    return status;
}

static int print_data(struct ctl *ctl, const struct request *request, const struct query *query)
{
    struct node *rows = tree_list(&ctl->tree);

    for (uint32_t row = 0; row < query_row_count(query) && !tree_full(&ctl->tree); row++) {
        struct node *item = tree_map(&ctl->tree);

        for (uint32_t i = 0; i < query_column_count(query) && item != NULL; i++) {
            tree_put(
                &ctl->tree, item, query_column_name(query, i),
                value_node(&ctl->tree, query_column_type(query, i), query_value(query, row, i)));
        }
        tree_append(rows, item);
    }
    return show_data(ctl, rows, request->form);
}

/* The text of a value, in the tree. */
static const char *cell(struct ctl *ctl, const struct query *query, uint32_t row, uint32_t column)
{
    const char *text;

    value_add(query_column_type(query, column), query_value(query, row, column), &ctl->text);
    text = tree_text(&ctl->tree, ctl->text.data);
    ctl->text.length = 0;
    ctl->text.data[0] = '\0';
    return text == NULL ? "" : text;
}

static int print_table(struct ctl *ctl, const struct query *query)
{
    const uint32_t columns = query_column_count(query);
    const uint32_t rows = query_row_count(query);
    struct table_column *titles = calloc(columns, sizeof *titles);
    const char **cells = calloc((size_t)rows * columns + 1, sizeof *cells);
    struct table table = {
        .columns = titles, .column_count = columns, .cells = cells, .row_count = rows};
    int status = CTL_FAILED;

    if (titles == NULL || cells == NULL) {
        status = ctl_error("out of memory");
        goto out;
    }
    for (uint32_t i = 0; i < columns; i++) {
        titles[i].title = query_column_name(query, i);
        for (uint32_t row = 0; row < rows; row++) {
            cells[(size_t)row * columns + i] = cell(ctl, query, row, i);
        }
    }
    table_render(&table, &ctl->text);
    status = ctl_print(ctl);

out:
    free(cells);
    free(titles);
    return status;
}

static int print_result(struct ctl *ctl, const struct request *request, const struct query *query)
{
    if (query_column_count(query) == 0) {
        text_addf(&ctl->text, "%s\n", query_tag(query));
        return ctl_print(ctl);
    }
    if (request->form == ROWS_TSV) {
        return print_tsv(ctl, request, query);
    }
    return request->form == ROWS_PRETTY ? print_table(ctl, query) : print_data(ctl, request, query);
}

/* The session stays open for the next time, unless something has failed. */
static int run_once(struct ctl *ctl, struct request *request, struct query **query)
{
    struct err err;
    char row[sizeof err.text + 32];
    int status = *query == NULL ? connect_to(ctl, request, query) : CTL_OK;

    if (status == CTL_OK && query_run(*query, request->sql, &err) != STATUS_OK) {
        const char *sqlstate = query_sqlstate(*query);

        (void)snprintf(
            row, sizeof row, "ERROR, SQLSTATE: %s", sqlstate[0] == '\0' ? err.text : sqlstate);
        status = fail(ctl, request, row, err.text);
    } else if (status == CTL_OK) {
        status = print_result(ctl, request, *query);
    }
    if (status != CTL_OK) {
        query_close(*query);
        *query = NULL;
    }
    return status;
}

static int run(struct ctl *ctl, struct request *request, const struct watch *watch)
{
    const struct tree empty = ctl->tree;
    struct query *query = NULL;
    int status;

    do {
        ctl->tree = empty;
        status = run_once(ctl, request, &query);
    } while (watch->seconds > 0 && prompt_pause(watch->seconds));
    query_close(query);
    return status;
}

static int read_and_run(struct ctl *ctl, struct request *request, const struct watch *watch)
{
    char *text = NULL;
    size_t length;
    struct err err;
    int status;

    if (request->file != NULL && editor_read(request->file, &text, &length, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    request->sql = request->file != NULL ? text : request->command;
    status = run(ctl, request, watch);
    free(text);
    return status;
}

int cmd_query(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "query [OPTION]... [CLUSTER]";
    struct request request = {.delimiter = "\t"};
    struct watch watch = {.plain = false};
    const char *format = "tsv";
    bool ask_password = false;
    char password[SECRET_SIZE];
    const struct options_spec specs[] = {
        OPTION_VALUE("command", 'c', &request.command, "SQL", "run these statements"),
        OPTION_VALUE("file", 'f', &request.file, "FILE", "run the statements in this file"),
        OPTION_VALUE("format", 0, &format, "pretty|tsv|json|yaml", "output format"),
        OPTION_VALUE("delimiter", 0, &request.delimiter, "TEXT", "column separator for tsv"),
        OPTION_VALUE(
            "role", 'r', &request.role, "leader|replica|any",
            "run on a member with this role (default: leader)"),
        OPTION_VALUE("member", 'm', &request.member, "MEMBER", "run on this member"),
        OPTION_VALUE("dbname", 'd', &request.target.database, "NAME", "connect to this database"),
        OPTION_VALUE("username", 'U', &request.target.username, "NAME", "connect as this user"),
        OPTION_FLAG("password", 0, &ask_password, "prompt for the user's password"),
        WATCH_OPTIONS(watch),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (call.count > 1) {
        return ctl_call_refuse(&call, usage, "put the statement after -c, in quotes");
    }
    if (!call.ok || !show_form(format, &request.form) || !show_watch(&watch) ||
        !select_role(request.role)) {
        return ctl_call_usage(&call, usage);
    }
    if ((request.command == NULL) == (request.file == NULL)) {
        return ctl_error("specify either --command or --file");
    }
    if (request.role != NULL && request.member != NULL) {
        return ctl_error("--role and --member cannot be used together");
    }
    if (ask_password) {
        if (!prompt_secret("Password", password, sizeof password)) {
            return CTL_FAILED;
        }
        request.target.password = password;
    }
    request.cluster = call.words[0];
    request.role = request.role == NULL ? "leader" : request.role;
    return read_and_run(ctl, &request, &watch);
}
