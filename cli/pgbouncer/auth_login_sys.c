#include "cli/pgbouncer/auth_login_sys.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/path.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"
#include "pgctl/pgbouncer/names.h"

#define ANSWER_MS 10000 /* Longer than a planned change holds a login back. */

/* NULL if the password cannot be read. */
static struct sql_pq *dial(
    const struct conf_pgbouncer *conf, struct sql_setting settings[], size_t count, struct err *err)
{
    char path[PATH_MAX];
    char line[256];
    char password[POOLER_PASSWORD_SIZE];

    path_print(path, sizeof path, "%s/" POOLER_USERS_FILE, conf->directory);
    if (file_read(path, line, sizeof line, NULL, err) != STATUS_OK) {
        return NULL;
    }
    if (!text_starts_with(line, POOLER_USERS_BEGIN)) {
        (void)ERR(err, CORRUPT, "%s is not in the format that the daemon writes", path);
        return NULL;
    }
    text_copy_cut(password, sizeof password, &line[strlen(POOLER_USERS_BEGIN)]);
    count = login_add(settings, count, "dbname", POOLER_DATABASE);
    count = login_add(settings, count, "user", POOLER_ROLE);
    count = login_add(settings, count, "password", password);
    if (sql_pq_has_require_auth()) {
        count = login_add(settings, count, "require_auth", LOGIN_NOT_CLEAR);
    }
    return sql_pq_create(settings, count);
}

struct sql_pq *pooler_dial_through(const struct conf_pgbouncer *conf, struct err *err)
{
    struct sql_setting settings[SQL_SETTINGS_MAX];
    const size_t count = login_add(settings, 0, "host", node_text(conf->hosts->first));
    char port[12];

    (void)snprintf(port, sizeof port, "%d", (int)conf->port);
    return dial(conf, settings, login_add(settings, count, "port", port), err);
}

struct sql_pq *pooler_dial_server(
    const struct conf_pgbouncer *conf, const struct conf_user *tls, const char *host,
    const char *address, const char *port, struct err *err)
{
    struct sql_setting settings[SQL_SETTINGS_MAX];
    size_t count = login_add(settings, 0, "host", host);

    count = login_add(settings, count, "hostaddr", address);
    count = login_add(settings, count, "port", port);
    return dial(conf, settings, login_add_tls(tls, settings, count), err);
}

/* It takes `pq`, which may be NULL after an error. */
static enum status try_lookup(struct sql_pq *pq, struct err *err)
{
    enum status status = STATUS_REFUSED;

    if (pq == NULL) {
        return err->status;
    }
    if (server_await(pq, SQL_PQ_IDLE, ANSWER_MS, err) == SQL_FAILURE_NONE) {
        sql_pq_send(pq, "SELECT FROM " POOLER_ROLE ".lookup('')");
        if (server_await(pq, SQL_PQ_DONE, ANSWER_MS, err) == SQL_FAILURE_NONE) {
            status = sql_pq_result(pq)->failure == SQL_FAILURE_NONE
                         ? STATUS_OK
                         : ERR(err, REFUSED, "%s", sql_pq_result(pq)->text);
        }
    }
    sql_pq_destroy(pq);
    return status;
}

enum status pooler_try_through(const struct conf_pgbouncer *conf, struct err *err)
{
    return try_lookup(pooler_dial_through(conf, err), err);
}

enum status pooler_try_member(
    const struct conf_pgbouncer *conf, const struct conf_user *tls, const struct node *member,
    struct err *err)
{
    return try_lookup(
        pooler_dial_server(
            conf, tls, member_field(member, "host"), NULL, member_field(member, "port"), err),
        err);
}
