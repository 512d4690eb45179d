#include "daemon/source_pq.h"

#include <libpq-fe.h>
#include <string.h>

#include "base/name.h"
#include "base/text.h"

/*
 * Each row is a setting and its value. Nothing is taken from postgresql.conf and pg_hba.conf, which
 * stay in use, but the parameters that all nodes share, which count only for the whole cluster.
 */
static const char query[] =
    "SELECT pg_catalog.set_config('search_path', '', false);"
    "SELECT 'port', setting FROM pg_catalog.pg_settings WHERE name = 'port'"
    " UNION ALL SELECT 'scope', setting FROM pg_catalog.pg_settings"
    " WHERE name = 'cluster_name' AND setting ~ '^[A-Za-z0-9_.-]+$'"
    " UNION ALL SELECT 'postgresql.listen', CASE WHEN a.setting IN ('', 'localhost', '127.0.0.1')"
    " THEN '*' ELSE replace(a.setting, ' ', '') END || ':' || p.setting"
    " FROM pg_catalog.pg_settings a, pg_catalog.pg_settings p"
    " WHERE a.name = 'listen_addresses' AND p.name = 'port'"
    " UNION ALL SELECT 'postgresql.data_dir', current_setting('data_directory')"
    " UNION ALL SELECT 'postgresql.config_dir', substring(current_setting('config_file')"
    " FROM '^(.*)/') WHERE current_setting('config_file') NOT LIKE"
    " current_setting('data_directory') || '/%'"
    " UNION ALL SELECT 'postgresql.bin_dir', setting FROM pg_catalog.pg_config()"
    " WHERE name = 'BINDIR'"
    " UNION ALL SELECT 'postgresql.authentication.superuser.username', current_user"
    " UNION ALL SELECT 'bootstrap.dcs.postgresql',"
    " '{parameters: {' || string_agg(name || ': ' || setting, ', ' ORDER BY name) || '}}'"
    " FROM pg_catalog.pg_settings WHERE setting <> boot_val AND name IN ('wal_level',"
    " 'max_connections', 'max_locks_per_transaction', 'max_worker_processes',"
    " 'max_prepared_transactions', 'max_wal_senders', 'max_replication_slots',"
    " 'track_commit_timestamp', 'wal_log_hints')";

static enum status fail(struct source *source, struct err *err)
{
    const char *said = PQerrorMessage(source->conn);
    char message[sizeof err->text];

    text_print(message, sizeof message, "%.*s", (int)text_line_length(said), said);
    return ERR(err, REFUSED, "%s", message);
}

static void add(struct source *source, const char *path, const char *value)
{
    if (source->count < SOURCE_VALUES_MAX) {
        source->values[source->count++] = (struct sample_value){path, value};
    }
}

enum status source_open(struct source *source, const char *dsn, struct err *err)
{
    const char *const keys[] = {"dbname", "fallback_application_name", "connect_timeout", NULL};
    const char *const values[] = {dsn, PRODUCT_NAME, "10", NULL};

    *source = (struct source){.count = 0};
    source->conn = PQconnectdbParams(keys, values, 1);
    if (PQstatus(source->conn) != CONNECTION_OK) {
        return fail(source, err);
    }
    source->result = PQexec(source->conn, query);
    if (PQresultStatus(source->result) != PGRES_TUPLES_OK) {
        return fail(source, err);
    }
    for (int row = 0; row < PQntuples(source->result); row++) {
        const char *path = PQgetvalue(source->result, row, 0);
        const char *value = PQgetvalue(source->result, row, 1);

        if (text_equal(path, "port")) {
            text_copy_cut(source->port, sizeof source->port, value);
        } else if (PQgetisnull(source->result, row, 1) == 0) {
            add(source, path, value);
        }
    }
    if (PQpass(source->conn)[0] != '\0') {
        add(source, "postgresql.authentication.superuser.password", PQpass(source->conn));
    }
    return STATUS_OK;
}

void source_close(struct source *source)
{
    PQclear(source->result);
    PQfinish(source->conn);
}
