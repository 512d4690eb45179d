/*
 * What the cluster and this node's server have against PgBouncer, and the size of its pools.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/ip_sys.h"
#include "base/number.h"
#include "base/path.h"
#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"
#include "cli/pgbouncer/pooling.h"
#include "cli/provision/member_addresses.h"
#include "pgctl/pgbouncer/auth_hba.h"
#include "pgctl/pgbouncer/local_ini_sys.h"

enum column {
    COLUMN_MAX_CONNECTIONS,
    COLUMN_RESERVED,
    COLUMN_DATABASES,
    COLUMN_HAS_ROLE,
    COLUMN_HBA_FILE,
    COLUMN_JOINS_LINES,
    COLUMN_CERTIFICATE,
    COLUMN_KEY,
    COLUMN_HAS_SECRET,
    COLUMN_COUNT,
};

#define QUESTION                                                                                 \
    "SELECT current_setting('max_connections'),"                                                 \
    " current_setting('superuser_reserved_connections')::int"                                    \
    " + coalesce(current_setting('reserved_connections', true)::int, 0),"                        \
    " (SELECT count(*) FROM pg_database"                                                         \
    " WHERE datallowconn AND NOT datistemplate AND datname <> '" POOLER_DATABASE "'),"           \
    " to_regrole('" POOLER_ROLE "') IS NOT NULL, current_setting('hba_file'),"                   \
    " current_setting('server_version_num')::int >= 140000,"                                     \
    " CASE WHEN current_setting('ssl')::bool THEN current_setting('ssl_cert_file') ELSE '' END," \
    " current_setting('ssl_key_file'),"                                                          \
    " count(rolpassword) > 0 FROM pg_authid WHERE rolname = "

struct survey {
    const struct pooling *job;
    struct {
        char cells[COLUMN_COUNT][THIS_NODE_PATH_SIZE];
        struct err err; /* "": none. */
    } answer;
};

/* pg_hba may let the superuser in only at the socket, or only by TCP. */
static enum status query_here(
    const struct pooling *job, const char *sql, struct query **query, struct err *err)
{
    const struct conf_postgresql *conf = &job->node.postgresql;
    const struct node *own = member_find(job->cluster, job->node.file.conf.name);
    struct postmaster postmaster;
    const char *const hosts[] = {postmaster.socket_dir, "localhost", member_field(own, "host")};
    struct server_login login = {
        .port = postmaster.port, .user = &conf->superuser, .database = POOLER_DATABASE};

    if (server_read_pid(conf->data_dir, &postmaster, err) != STATUS_OK) {
        return err->status;
    }
    for (size_t i = 0; i < ARRAY_SIZE(hosts); i++) {
        login.host = hosts[i];
        if (hosts[i][0] != '\0' && server_query(&login, sql, query, err) == STATUS_OK) {
            return STATUS_OK;
        }
        query_close(*query);
        *query = NULL;
    }
    return STATUS_REFUSED;
}

static int work_ask(void *argument)
{
    struct survey *survey = argument;
    const char *replicator = survey->job->node.postgresql.replication.username;
    struct query *query = NULL;
    char bytes[2048];
    struct text sql;

    text_init(&sql, bytes, sizeof bytes);
    text_add(&sql, QUESTION);
    sql_add_literal(&sql, replicator == NULL ? "" : replicator);
    if (query_here(survey->job, bytes, &query, &survey->answer.err) == STATUS_OK) {
        survey->answer.err.text[0] = '\0';
        for (uint32_t i = 0; i < COLUMN_COUNT; i++) {
            text_copy_cut(survey->answer.cells[i], THIS_NODE_PATH_SIZE, query_value(query, 0, i));
        }
    }
    query_close(query);
    return 0;
}

static enum status ask(struct survey *survey, struct err *err)
{
    const struct run run = {
        .work = work_ask,
        .argument = survey,
        .user = RUN_POSTGRES,
        .limit_ms = POOLING_WAIT_MS,
        .result = &survey->answer,
        .result_size = sizeof survey->answer,
    };

    if (run_process(&run, err) != 0) {
        return STATUS_IO;
    }
    for (uint32_t i = 0; i < COLUMN_COUNT; i++) {
        survey->answer.cells[i][THIS_NODE_PATH_SIZE - 1] = '\0';
    }
    survey->answer.err.text[sizeof err->text - 1] = '\0';
    if (survey->answer.err.text[0] != '\0') {
        return ERR(
            err, REFUSED,
            "PostgreSQL must be running on this node, and have the database " POOLER_DATABASE
            ": %s",
            survey->answer.err.text);
    }
    return STATUS_OK;
}

static bool is_true(const struct survey *survey, enum column column)
{
    return text_equal(survey->answer.cells[column], "t");
}

enum status pooling_find_role(const struct pooling *job, bool *exists, struct err *err)
{
    struct survey survey = {.job = job};
    const enum status status = ask(&survey, err);

    *exists = is_true(&survey, COLUMN_HAS_ROLE);
    return status;
}

enum status pooling_read_config(struct pooling *job, struct err *err)
{
    struct await await = await_begin(job->ctl, POOLING_WAIT_MS, POOLING_POLL_MS);

    while (ctl_get(job->ctl, "/config", &job->config, NULL, err) != STATUS_OK) {
        await_tell(&await, "Waiting for the cluster: %s", err->text);
        if (!await_more(&await)) {
            return err->status;
        }
    }
    return STATUS_OK;
}

int pooling_look_at_cluster(void *argument)
{
    struct pooling *job = argument;
    const char *name = job->node.file.conf.name;
    struct err err;

    if (ctl_cluster(job->ctl, NULL, &job->cluster, &err) != STATUS_OK ||
        pooling_read_config(job, &err) != STATUS_OK ||
        cluster_check_free(job->config, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    this_node_apply(&job->node, job->config);
    if (!job->enables) {
        return CTL_OK;
    }
    if (member_find(job->cluster, name) == NULL) {
        return ctl_error("%s is not a member of the cluster yet; wait until `list` shows it", name);
    }
    if (member_find_leader(job->cluster) == NULL) {
        return ctl_error(
            "the cluster has no primary; run this command again when `list` shows one");
    }
    if (cluster_check_heard(job->ctl, false, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}

static int choose_sizes(struct pooling *job, const struct survey *survey)
{
    struct pool_demand demand = {
        .max_connections = strtoull(survey->answer.cells[COLUMN_MAX_CONNECTIONS], NULL, 10),
        .reserved = strtoull(survey->answer.cells[COLUMN_RESERVED], NULL, 10),
        .databases = u64_max(1, strtoull(survey->answer.cells[COLUMN_DATABASES], NULL, 10)),
    };
    char *own = NULL;
    struct err err;
    const enum status status = file_read_alloc(POOLER_LOCAL_INI, LOCAL_INI_BYTES, &own, NULL, &err);

    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return ctl_fail(&err);
    }
    demand.has_own_sizes = status == STATUS_OK && pool_sizes_are_in(own);
    free(own);
    for (const struct node *at = member_first(job->cluster, "members"); at != NULL; at = at->next) {
        demand.nodes += !member_is_witness(at);
    }
    demand.nodes = u64_max(1, demand.nodes);
    job->sizes = pool_sizes_choose(&demand);
    if (!job->sizes.fits && !job->force) {
        return ctl_error(
            "max_connections is too low for a pool for each of %llu databases on each of %llu "
            "nodes; raise it, or add --force if only some of these pools will be used",
            (unsigned long long)demand.databases, (unsigned long long)demand.nodes);
    }
    pool_sizes_tell(&demand, POOLER_LOCAL_INI, &job->ctl->text);
    return ctl_print(job->ctl);
}

static void name_lacking_lines(const struct pooling *job)
{
    struct plan_node own;

    member_addresses_read_member(member_find(job->cluster, job->node.file.conf.name), &own);
    member_addresses_name_client_lines(job->ctl, job->cluster, job->config, &own);
}

static void print_reject(void *owner, uint32_t line, const char *what)
{
    (void)printf(
        "PgBouncer rejects all clients that line %u of %s may match, because it does not support "
        "%s.\n",
        line, (const char *)owner, what);
}

static void print_hidden(void *owner, const struct pooler_reject *reject)
{
    if (reject->hidden.number != 0) {
        (void)printf(
            "Warning: PgBouncer therefore rejects clients that line %u of %s allows. Rewrite line "
            "%u with plain names and a numeric network, or move line %u above it if that allows no "
            "unwanted clients.\n",
            reject->hidden.number, (const char *)owner, reject->line.number, reject->hidden.number);
    }
}

/* The primary's file decides later, and is nearly always the same. */
static int work_name_rejects(void *argument)
{
    struct survey *survey = argument;
    const struct conf_postgresql *conf = &survey->job->node.postgresql;
    char *path = survey->answer.cells[COLUMN_HBA_FILE];
    struct pooler_hba source = {
        .joins_lines = is_true(survey, COLUMN_JOINS_LINES),
        .interfaces = "127.0.0.1/8",
        .own_address = "",
        .parse_ip = ip_parse,
        .rejects = print_reject,
        .owner = path,
        .own_roles =
            {conf->superuser.username, conf->replication.username, conf->rewind_user.username},
    };
    char *file = NULL;
    char *bytes;
    size_t length;
    struct text text;
    struct err err;

    if (file_read_alloc(path, POOLER_HBA_SIZE, &file, &length, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    bytes = malloc(POOLER_HBA_SIZE);
    ASSERT(bytes != NULL);
    text_init(&text, bytes, POOLER_HBA_SIZE);
    source.file = file;
    pooler_hba_translate(&source, &text);
    source.interfaces = NULL;
    pooler_hba_find_rejects(&source, print_hidden);
    free(bytes);
    free(file);
    return fflush(stdout) == 0 ? CTL_OK : CTL_FAILED;
}

static void take_path(const struct pooling *job, const char *path, char out[THIS_NODE_PATH_SIZE])
{
    if (path[0] == '/' || path[0] == '\0') {
        text_copy_cut(out, THIS_NODE_PATH_SIZE, path);
    } else {
        path_print(out, THIS_NODE_PATH_SIZE, "%s/%s", job->node.postgresql.data_dir, path);
    }
}

int pooling_look_at_server(void *argument)
{
    struct pooling *job = argument;
    struct survey survey = {.job = job};
    const struct run naming = {
        .work = work_name_rejects,
        .argument = &survey,
        .user = RUN_POSTGRES,
    };
    struct err err;

    if (ask(&survey, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (!is_true(&survey, COLUMN_HAS_SECRET)) {
        return ctl_error("the password of PgBouncer's role is derived from the replication role's "
                         "password, which is not set; set one with ALTER ROLE");
    }
    if (!is_true(&survey, COLUMN_HAS_ROLE) &&
        member_has_role(member_find_leader(job->cluster), "standby-leader")) {
        return ctl_error("a standby cluster cannot create the role " POOLER_ROLE
                         "; first run this command on a node of the cluster that it follows");
    }
    take_path(job, survey.answer.cells[COLUMN_CERTIFICATE], job->certificate);
    take_path(job, survey.answer.cells[COLUMN_KEY], job->key);
    if (run_process(&naming, &err) != 0) {
        return ctl_fail(&err);
    }
    name_lacking_lines(job);
    return choose_sizes(job, &survey);
}
