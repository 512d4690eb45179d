#include "cli/check/here_pgbouncer_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/number.h"
#include "cli/pgbouncer/auth_login_sys.h"
#include "cli/pgbouncer/console_sys.h"
#include "conf/hba.h"
#include "pgctl/pgbouncer/names.h"
#include "pgctl/pgbouncer/port_file_sys.h"

static const char *setting(const struct query *settings, const char *key)
{
    for (uint32_t row = 0; row < query_row_count(settings); row++) {
        if (text_equal(pooler_cell(settings, row, "key"), key)) {
            return pooler_cell(settings, row, "value");
        }
    }
    return "";
}

/* PgBouncer has a pool for each role that has used a database. */
static uint64_t count_places(
    const struct query *databases, const struct query *pools, bool with_reserves)
{
    uint64_t sum = 0;

    for (uint32_t row = 0; row < query_row_count(databases); row++) {
        const char *name = pooler_cell(databases, row, "name");
        const uint64_t most = strtoull(pooler_cell(databases, row, "max_connections"), NULL, 10);
        const uint64_t reserve =
            with_reserves ? strtoull(pooler_cell(databases, row, "reserve_pool_size"), NULL, 10)
                          : 0;
        uint64_t places = 0;

        for (uint32_t i = 0; i < query_row_count(pools) && !text_equal(name, "pgbouncer"); i++) {
            if (text_equal(pooler_cell(pools, i, "database"), name) &&
                !text_equal(pooler_cell(pools, i, "user"), POOLER_ROLE)) {
                places += strtoull(pooler_cell(databases, row, "pool_size"), NULL, 10) + reserve;
            }
        }
        sum += most == 0 ? places : u64_min(places, most);
    }
    return sum;
}

static void look_at_sizes(
    const struct conf_pgbouncer *conf, const char *host, const struct node *config,
    uint32_t member_count, struct check *check)
{
    const struct node *nodes = tree_get(config, "pgbouncer_nodes");
    const char *most = node_text(tree_get(config, "postgresql.parameters.max_connections"));
    struct query *databases = pooler_show(conf, host, "SHOW DATABASES");
    struct query *pools = pooler_show(conf, host, "SHOW POOLS");

    if (most == NULL) {
        most = "100"; /* The daemons give this to PostgreSQL then. */
    }
    if (databases != NULL && pools != NULL) {
        const uint64_t count = u64_max(
            count_places(databases, pools, false) * (nodes != NULL ? nodes->count : member_count),
            count_places(databases, pools, true));

        if (count > strtoull(most, NULL, 10)) {
            check_find(
                check, "PgBouncer", "", FINDING_POOLER_POOLS_TOO_LARGE, host, finding_number(count),
                most);
        }
    }
    query_close(databases);
    query_close(pools);
}

static bool demands_tls(const struct conf *conf, const struct node *config)
{
    const struct node *lines = tree_get(conf->root, "postgresql.pg_hba");

    return hba_demands_tls(lines != NULL ? lines : tree_get(config, "postgresql.pg_hba"));
}

static void try_login(const struct conf_pgbouncer *conf, const char *host, struct check *check)
{
    struct err err;

    if (pooler_try_through(conf, &err) == STATUS_OK) {
        check_ok(
            check, "PgBouncer", "", "at %s: a login through PgBouncer reaches the primary", host);
    } else {
        check_find(check, "PgBouncer", "", FINDING_POOLER_LOGIN_FAILS, host, err.text);
    }
}

/* A login says nothing of a closed PgBouncer, because it succeeds at a replica too. */
static void look_at_way(const struct conf_pgbouncer *conf, const char *host, struct check *check)
{
    char why[PORT_FILE_WHY_SIZE];

    if (port_file_is_closed(why)) {
        check_find(check, "PgBouncer", "", FINDING_POOLER_PORT_CLOSED, host, why);
    } else {
        try_login(conf, host, check);
    }
    if (port_file_has_watcher()) {
        check_ok(check, "PgBouncer", "", "at %s: its watcher is running", host);
    } else {
        check_find(check, "PgBouncer", "", FINDING_POOLER_UNWATCHED, host);
    }
}

static bool mixes_statements(struct query *settings)
{
    const bool resets = text_equal(setting(settings, "server_reset_query_always"), "1") &&
                        text_equal(setting(settings, "server_reset_query"), "DISCARD ALL");

    return !text_equal(setting(settings, "pool_mode"), "session") && !resets &&
           strtoull(setting(settings, "max_prepared_statements"), NULL, 10) == 0;
}

void here_look_at_pools(
    const struct conf *conf, const struct node *config, uint32_t member_count, struct check *check)
{
    const struct conf_pgbouncer *pgbouncer = &conf->pgbouncer;
    const struct node *first = pgbouncer->hosts == NULL ? NULL : pgbouncer->hosts->first;

    for (const struct node *at = first; at != NULL; at = at->next) {
        const char *host = node_text(at);
        struct query *settings = pooler_show(pgbouncer, host, "SHOW CONFIG");

        if (settings == NULL) {
            continue;
        }
        if (mixes_statements(settings)) {
            check_find(check, "PgBouncer", "", FINDING_POOLER_MIXES_STATEMENTS, host);
        }
        if (pgbouncer->directory == NULL && pgbouncer->databases_file != NULL) {
            check_find(check, "PgBouncer", "", FINDING_POOLER_BY_HAND, host);
        }
        if (pgbouncer->directory != NULL && at == first) {
            look_at_way(pgbouncer, host, check);
        } else if (
            pgbouncer->databases_file != NULL && demands_tls(conf, config) &&
            text_equal(setting(settings, "server_tls_sslmode"), "disable")) {
            check_find(check, "PgBouncer", "", FINDING_POOLER_LACKS_TLS, host);
        }
        query_close(settings);
        if (config != NULL) {
            look_at_sizes(pgbouncer, host, config, member_count, check);
        }
    }
}
