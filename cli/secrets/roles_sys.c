#include "cli/secrets/roles_sys.h"

#include <stdio.h>

#include "base/name.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"

#define LOGIN_MS     10000
#define STATEMENT_MS 30000
#define SQL_SIZE     4096

struct visit {
    const struct secret_job *secrets;
    int (*work)(const struct visit *visit);
    struct sql_pq *pq;
    const struct node *cluster;
    const struct node *addresses;
    bool only_tries;
};

/* --- The session --- */

/* NULL if the server takes none of the passwords that the superuser may have. */
static struct sql_pq *log_in(
    const struct secret_job *secrets, const char *host, const char *port, struct err *err)
{
    const struct conf_postgresql *conf = &secrets->node.postgresql;
    struct conf_user user = conf->superuser;
    const char *const passwords[] = {
        user.password, user.next_password, secrets->changes[SECRET_SUPERUSER].fresh,
        secrets->login};
    const struct server_login login = {
        .host = host,
        .port = port,
        .user = &user,
        .database = conf->database,
        .major = server_read_version(conf->data_dir),
        .statement_timeout_ms = STATEMENT_MS,
    };

    for (size_t i = 0; i < ARRAY_SIZE(passwords); i++) {
        struct sql_pq *pq;

        if (i > 0 && passwords[i] == NULL) {
            continue;
        }
        user.password = passwords[i];
        pq = server_connect(&login);
        if (server_await(pq, SQL_PQ_IDLE, LOGIN_MS, err) == SQL_FAILURE_NONE) {
            return pq;
        }
        sql_pq_destroy(pq);
    }
    return NULL;
}

static int work_in_session(void *argument)
{
    struct visit *visit = argument;
    const struct conf_postgresql *conf = &visit->secrets->node.postgresql;
    struct postmaster postmaster;
    struct err err;
    int status;

    if (server_read_pid(conf->data_dir, &postmaster, &err) != STATUS_OK) {
        return ctl_error("PostgreSQL must be running on this node: %s", err.text);
    }
    if (postmaster.socket_dir[0] != '\0') {
        visit->pq = log_in(visit->secrets, postmaster.socket_dir, postmaster.port, &err);
    }
    if (visit->pq == NULL) {
        visit->pq = log_in(visit->secrets, conf->connect_address.host, postmaster.port, &err);
    }
    if (visit->pq == NULL) {
        return ctl_error(
            "could not log in on this node: %s. If \"%s\" now has a different password, specify it "
            "with --password-file FILE",
            err.text, conf->superuser.username);
    }
    status = visit->work(visit);
    sql_pq_destroy(visit->pq);
    return status;
}

/* The owner of the data needs no password where pg_hba says "peer". */
static int as_owner(struct visit *visit)
{
    const struct run run = {
        .work = work_in_session,
        .argument = visit,
        .user = visit->secrets->node.postgresql.data_dir};
    struct err err;
    const int status = run_process(&run, &err);

    return status < 0 ? ctl_fail(&err) : status;
}

/* The result lives until the next call. NULL after a failure, which is printed. */
static const struct sql_result *ask(struct sql_pq *pq, const char *sql)
{
    struct err err;

    if (sql_pq_state(pq) == SQL_PQ_DONE) {
        sql_pq_release(pq);
    }
    sql_pq_send(pq, sql);
    if (server_await(pq, SQL_PQ_DONE, 2 * STATEMENT_MS, &err) != SQL_FAILURE_NONE) {
        (void)ctl_fail(&err);
        return NULL;
    }
    if (sql_pq_result(pq)->failure != SQL_FAILURE_NONE) {
        (void)ctl_error("PostgreSQL reports: %s", sql_pq_result(pq)->text);
        return NULL;
    }
    return sql_pq_result(pq);
}

static bool is_whole(const struct text *sql)
{
    if (text_overflowed(sql)) {
        (void)ctl_error("a name in postgresql.authentication is too long");
    }
    return !text_overflowed(sql);
}

/* `start` ends where the name of the role belongs. */
static const struct sql_result *ask_of_role(const struct visit *visit, size_t id, const char *start)
{
    char bytes[SQL_SIZE];
    struct text sql;

    text_init(&sql, bytes, sizeof bytes);
    text_add(&sql, start);
    sql_add_literal(&sql, secret_role(visit->secrets, id));
    return is_whole(&sql) ? ask(visit->pq, sql.data) : NULL;
}

/* --- Who else has the passwords --- */

enum {
    COLUMN_ADDRESS,
    COLUMN_PROGRAM,
    COLUMN_STREAMS,
    COLUMN_IS_SITE
};

static const char sessions_sql[] =
    "SELECT DISTINCT host(client_addr), application_name, backend_type = 'walsender',"
    " EXISTS (SELECT FROM pg_replication_slots WHERE active_pid = pid AND slot_name ~ '^cluster_')"
    " FROM pg_stat_activity WHERE client_addr IS NOT NULL"
    " AND application_name NOT IN ('" PRODUCT_NAME "', '" CTL_NAME "') AND usename = ";

static bool takes_part(const struct visit *visit, const struct sql_result *sessions, uint32_t row)
{
    const char *program = sql_cell(sessions, row, COLUMN_PROGRAM);

    /* A node of a standby cluster may have the name of one of ours. */
    if (member_find(visit->cluster, program) != NULL &&
        text_equal(sql_cell(sessions, row, COLUMN_IS_SITE), "f")) {
        return true;
    }
    for (const struct node *at = visit->addresses->first; at != NULL; at = at->next) {
        if (secret_equal(node_text(at), sql_cell(sessions, row, COLUMN_ADDRESS))) {
            return !text_starts_with(program, "pg_rec"); /* pg_receivewal and pg_recvlogical */
        }
    }
    return false;
}

static int survey_role(const struct visit *visit, size_t id)
{
    const char *role = secret_role(visit->secrets, id);
    const struct sql_result *result = ask_of_role(
        visit, id, "SELECT 1 FROM pg_authid WHERE rolpassword IS NOT NULL AND rolname = ");
    int status = CTL_OK;

    if (result == NULL) {
        return CTL_FAILED;
    }
    if (result->row_count == 0) {
        return ctl_error(
            "PostgreSQL has no password for \"%s\". If that role is authenticated externally, such "
            "as by LDAP, list only the other secrets. Otherwise run `" CTL_NAME " secrets repair`",
            role);
    }
    result = ask_of_role(visit, id, sessions_sql);
    if (result == NULL) {
        return CTL_FAILED;
    }
    for (uint32_t row = 0; row < result->row_count; row++) {
        const char *address = sql_cell(result, row, COLUMN_ADDRESS);
        const char *program = sql_cell(result, row, COLUMN_PROGRAM);

        if (!secret_equal(sql_cell(result, row, COLUMN_STREAMS), "t")) {
            (void)printf(
                "A client at %s (application_name \"%s\") is logged in as \"%s\", and will need "
                "the new password.\n",
                address, program, role);
            status = ROLES_IN_USE;
        } else if (!takes_part(visit, result, row)) {
            return ctl_error(
                "\"%s\" at %s replicates as \"%s\", and would be locked out. If it is a standby "
                "cluster, specify each of its nodes with --standby ADDRESS. Otherwise create a "
                "separate role for it",
                program, address, role);
        }
    }
    return status;
}

static int survey(const struct visit *visit)
{
    int status = CTL_OK;

    for (size_t id = 0; id < SECRET_ROLES && status != CTL_FAILED; id++) {
        if (visit->secrets->changes[id].fresh != NULL) {
            const int found = survey_role(visit, id);

            status = found == CTL_OK ? status : found;
        }
    }
    return status;
}

int roles_survey(
    const struct secret_job *secrets, const struct node *cluster, const struct node *addresses)
{
    return as_owner(&(struct visit){
        .secrets = secrets, .work = survey, .cluster = cluster, .addresses = addresses});
}

/* --- The change --- */

/* The statement has only the hash. MD5 stays where the role and the server both still use it. */
static int alter_role(const struct visit *visit, size_t id)
{
    const char *role = secret_role(visit->secrets, id);
    const struct sql_result *md5 = ask_of_role(
        visit, id,
        "SELECT 1 FROM pg_authid WHERE rolpassword ~ '^md5' AND "
        "current_setting('password_encryption') = 'md5' AND rolname = ");
    char bytes[SQL_SIZE];
    struct text sql;
    struct err err;

    if (md5 == NULL) {
        return CTL_FAILED;
    }
    text_init(&sql, bytes, sizeof bytes);
    text_add(&sql, "ALTER ROLE ");
    sql_add_identifier(&sql, role);
    text_add(&sql, " PASSWORD ");
    if (!sql_pq_add_password(
            visit->pq, &sql, role, visit->secrets->changes[id].fresh, md5->row_count > 0)) {
        return ctl_error("the client library could not hash the password of \"%s\"", role);
    }
    if (!is_whole(&sql)) {
        return CTL_FAILED;
    }
    return server_run_secret(visit->pq, sql.data, 2 * STATEMENT_MS, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

/* The commit waits for no replica (pgctl/sql/session.h), since all of them may be locked out. */
static int alter(const struct visit *visit)
{
    const struct sql_result *recovery = ask(visit->pq, "BEGIN; SELECT 1 WHERE pg_is_in_recovery()");

    if (recovery == NULL) {
        return CTL_FAILED;
    }
    if (recovery->row_count > 0) {
        return ask(visit->pq, "ROLLBACK") == NULL ? CTL_FAILED : ROLES_STANDBY;
    }
    for (size_t id = 0; id < SECRET_ROLES; id++) {
        if (visit->secrets->changes[id].fresh != NULL && alter_role(visit, id) != CTL_OK) {
            return CTL_FAILED;
        }
    }
    return ask(visit->pq, visit->only_tries ? "ROLLBACK" : "COMMIT") == NULL ? CTL_FAILED : CTL_OK;
}

int roles_alter(const struct secret_job *secrets, bool only_tries)
{
    return as_owner(&(struct visit){.secrets = secrets, .work = alter, .only_tries = only_tries});
}

/* --- Logins at other nodes --- */

struct attempt {
    struct server_login login;
    struct {
        enum sql_failure failure;
        struct err err;
    } result;
};

static int try_login(void *argument)
{
    struct attempt *attempt = argument;

    attempt->result.failure = server_try_login(&attempt->login, LOGIN_MS, &attempt->result.err);
    return 0;
}

enum sql_failure roles_try(
    const struct secret_job *secrets, size_t id, const char *password, const struct node *member,
    struct err *err)
{
    struct conf_user user = *secret_user(secrets, id);
    struct attempt attempt = {0};
    /* The owner of the data may have a client certificate in its home directory. */
    const struct run run = {
        .work = try_login,
        .argument = &attempt,
        .user = secrets->node.postgresql.data_dir,
        .result = &attempt.result,
        .result_size = sizeof attempt.result,
    };

    user.username = secret_role(secrets, id);
    user.password = password;
    user.next_password = NULL; /* The question is whether this very one works. */
    attempt.login = (struct server_login){
        .host = member_field(member, "host"),
        .port = member_field(member, "port"),
        .user = &user,
        .database = secrets->node.postgresql.database,
        .is_plain_user = id != SECRET_SUPERUSER,
        .replicates = id == SECRET_REPLICATION,
    };
    if (run_process(&run, err) != 0) {
        return SQL_FAILURE_OTHER;
    }
    attempt.result.err.text[sizeof attempt.result.err.text - 1] = '\0';
    if (attempt.result.failure != SQL_FAILURE_NONE) {
        (void)ERR(
            err, REFUSED, "\"%s\" cannot log in to %s: %s", user.username,
            member_field(member, "name"), attempt.result.err.text);
    }
    return attempt.result.failure;
}
