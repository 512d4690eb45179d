/*
 * What clients meet inside a server that runs: limits on connections, a slot that fills the
 * disk, and the lines of pg_hba.conf. ha/findings/clients.c makes findings of it.
 *
 * An idle server is not asked. The status query tells for free when an answer may have changed.
 */
#include "pgctl/local/monitor/health/clients_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/ip_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/os/proc_sys.h"

#define GAP_MS  3000 /* Between two questions about the uses. */
#define SLOT_MS 15000

struct clients {
    uint64_t asked_ms;
    uint32_t session_count; /* These three are as they were at that time. */
    uint64_t lsn;
    int64_t conf_wall_ms;
    bool is_settled; /* The last answer came, and named the same as the one before. */
    struct pg_use seen[PG_USE_KINDS]; /* The last answer. */
    int64_t access_wall_ms; /* pg_hba.conf was read with the settings of this time; 0: never. */
    uint32_t hba_source;    /* That of the files when it was asked for. */
    bool must_ask_again;
    char certificate[FILES_PATH_SIZE];
};
LOCAL_STATE(clients);

/*
 * Rows for each enum pg_use_kind, in its numbers, the largest first: name, used, limit.
 *
 * Connections are named from nine tenths on.
 */
static const char uses_query[] =
    "SET LOCAL lock_timeout = '100ms';"
    " WITH client AS MATERIALIZED (SELECT usesysid, datid"
    " FROM pg_catalog.pg_stat_get_activity(NULL)"
    " WHERE backend_type OPERATOR(pg_catalog.=) 'client backend'),"
    " role AS (SELECT usesysid, pg_catalog.count(*) AS used FROM client GROUP BY 1)"
    " SELECT 0, (SELECT pg_catalog.pg_get_userbyid(usesysid)::pg_catalog.text FROM role"
    " ORDER BY used DESC, usesysid LIMIT 1), used, room"
    " FROM (SELECT pg_catalog.count(*) AS used,"
    " pg_catalog.current_setting('max_connections')::pg_catalog.int8 OPERATOR(pg_catalog.-)"
    " pg_catalog.current_setting('superuser_reserved_connections')::pg_catalog.int8"
    " OPERATOR(pg_catalog.-) coalesce("
    "pg_catalog.current_setting('reserved_connections', true)::pg_catalog.int8, 0) AS room"
    " FROM client) AS total"
    " WHERE (used OPERATOR(pg_catalog.*) 10) OPERATOR(pg_catalog.>=)"
    " (room OPERATOR(pg_catalog.*) 9)"
    " UNION ALL (SELECT 1, rolname::pg_catalog.text, used, rolconnlimit"
    " FROM role JOIN pg_catalog.pg_authid a ON a.oid OPERATOR(pg_catalog.=) usesysid"
    " WHERE NOT rolsuper AND rolconnlimit OPERATOR(pg_catalog.>) 1"
    " AND used OPERATOR(pg_catalog.>=) rolconnlimit ORDER BY 3 DESC, 2 LIMIT 32)"
    " UNION ALL (SELECT 2, datname::pg_catalog.text, used, datconnlimit"
    " FROM (SELECT datid, pg_catalog.count(*) AS used FROM client GROUP BY 1) AS database"
    " JOIN pg_catalog.pg_database d ON d.oid OPERATOR(pg_catalog.=) datid"
    " WHERE datconnlimit OPERATOR(pg_catalog.>) 1"
    " AND used OPERATOR(pg_catalog.>=) datconnlimit ORDER BY 3 DESC, 2 LIMIT 32)"
    " UNION ALL (SELECT 3, slot_name::pg_catalog.text, greatest(0, pg_catalog.pg_wal_lsn_diff("
    "pg_catalog.pg_current_wal_lsn(), restart_lsn))::pg_catalog.int8, 0"
    " FROM pg_catalog.pg_get_replication_slots() WHERE NOT pg_catalog.pg_is_in_recovery()"
    " AND NOT active AND restart_lsn IS NOT NULL ORDER BY 3 DESC, 2 LIMIT 32)";

/* The files are read only after a reload. What ALTER SYSTEM sets is among the other facts. */
static const char read_only_query[] =
    " UNION ALL SELECT 4, pg_catalog.substring(sourcefile, '[^/]*$'), 1, 0 FROM ("
    "SELECT setting, sourcefile FROM pg_catalog.pg_show_all_file_settings()"
    " WHERE pg_catalog.lower(name) OPERATOR(pg_catalog.=) 'default_transaction_read_only'"
    " ORDER BY seqno DESC LIMIT 1) AS line WHERE setting OPERATOR(pg_catalog.~*) '^(on|t|y|1)'"
    " AND sourcefile OPERATOR(pg_catalog.!~) 'postgresql[.]auto[.]conf$'";

/* The lines for clients on other machines: what each says, and its address. */
static const char access_query[] =
    "SELECT DISTINCT pg_catalog.concat_ws(' ', type, database, user_name, address, netmask,"
    " auth_method), address FROM pg_catalog.pg_hba_file_rules()"
    " WHERE error IS NULL AND address OPERATOR(pg_catalog.!~) '^(127[.]|::1$|localhost$)'"
    " AND database::pg_catalog.text OPERATOR(pg_catalog.<>) '{replication}' ORDER BY 1";

static const char certificate_query[] = "SELECT pg_catalog.current_setting('ssl_cert_file')"
                                        " WHERE pg_catalog.current_setting('ssl')::pg_catalog.bool";

static uint64_t read_number(const struct sql_result *result, uint32_t row, uint32_t column)
{
    const char *cell = sql_cell(result, row, column);

    return cell == NULL ? 0 : strtoull(cell, NULL, 10);
}

/* A finding counts when two answers in a row name the same, so that a peak alarms nobody. */
static void take_uses(struct local *local, const struct pg_use found[PG_USE_KINDS])
{
    struct clients *clients = local->clients;

    clients->is_settled = true;
    for (uint32_t kind = 0; kind < PG_USE_KINDS; kind++) {
        const bool is_same =
            clients->seen[kind].used != 0 &&
            (kind == PG_USE_CONNECTIONS || text_equal(clients->seen[kind].name, found[kind].name));

        clients->is_settled = clients->is_settled && (is_same || found[kind].used == 0);
        clients->seen[kind] = found[kind];
        local->facts.clients.uses[kind] = is_same ? found[kind] : (struct pg_use){.used = 0};
    }
    local_flush(local);
}

static bool makes_way(
    const struct local *local, uint64_t kind, const struct pg_use *use, uint64_t next_used)
{
    const enum finding_code code = kind == PG_USE_ROLE       ? FINDING_ROLE_AT_LIMIT
                                   : kind == PG_USE_DATABASE ? FINDING_DATABASE_AT_LIMIT
                                                             : FINDING_SLOT_FORGOTTEN;

    return use->name[0] == '\0' || ((kind != PG_USE_SLOT || next_used >= PG_SLOT_TOLD_BYTES) &&
                                    problem_is_accepted(local, code, use->name));
}

static void on_uses(void *owner, const struct sql_result *result)
{
    struct pg_use found[PG_USE_KINDS] = {{.used = 0}};

    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("it is not known what clients meet: %s", result->text); /* It is asked again. */
        return;
    }
    for (uint32_t row = 0; row < result->row_count; row++) {
        const uint64_t kind = read_number(result, row, 0);
        const char *name = sql_cell(result, row, 1);

        if (kind < PG_USE_KINDS && name != NULL &&
            makes_way(owner, kind, &found[kind], read_number(result, row, 2))) {
            text_copy_cut(found[kind].name, sizeof found[kind].name, name);
            text_flatten(found[kind].name); /* Users choose the names. */
            found[kind].used = read_number(result, row, 2);
            found[kind].limit = read_number(result, row, 3);
        }
    }
    take_uses(owner, found);
}

static void ask_uses(struct local *local)
{
    struct clients *clients = local->clients;
    const struct facts_pq *memory = &local->up.memory;
    const bool reads_files = clients->conf_wall_ms != memory->conf_load_wall_ms ||
                             clients->seen[PG_USE_READ_ONLY].used != 0;
    char query[sizeof uses_query + sizeof read_only_query];
    struct text text;

    text_init(&text, query, sizeof query);
    text_add(&text, uses_query);
    text_add(&text, reads_files ? read_only_query : "");
    clients->asked_ms = clock_boot_ms();
    clients->session_count = memory->session_count;
    clients->lsn = local->facts.position.lsn;
    clients->conf_wall_ms = memory->conf_load_wall_ms;
    clients->is_settled = false;
    (void)watch_ask(local, query, on_uses);
}

static void on_access(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    const struct conf_postgresql *pg = &local->pg;
    struct pg_clients *facts = &local->facts.clients;

    if (local_is_writing_files(local) ||
        local->clients->hba_source != local->conf_files->hba_source) {
        local->clients->must_ask_again = true; /* The answer may be of the old or the new file. */
        return;
    }
    facts->access_source = local->clients->hba_source;
    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("the lines of pg_hba.conf are not known: %s", result->text);
    }
    /* Lines that depend on the role differ on purpose, and change with a promotion. */
    facts->knows_access = result->failure == SQL_FAILURE_NONE && pg->pg_hba_primary == NULL &&
                          pg->pg_hba_replica == NULL && pg->pg_hba_standby_leader == NULL;
    facts->access_count = 0;
    for (uint32_t row = 0; facts->knows_access && row < result->row_count; row++) {
        const char *line = sql_cell(result, row, 0);
        const char *host = sql_cell(result, row, 1);
        const uint32_t crc = crc32c(0, line, strlen(line));
        struct pg_access *last = &facts->access[PG_ACCESS_MAX - 1];

        if (facts->access_count < PG_ACCESS_MAX) {
            facts->access[facts->access_count++] =
                (struct pg_access){.crc = crc, .host_crc = crc32c(0, host, strlen(host))};
        } else {
            *last = (struct pg_access){.crc = last->crc ^ crc};
        }
    }
    local_flush(local);
}

static void on_certificate(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct clients *clients = local->clients;

    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("the certificate of the server is not known: %s", result->text);
    } else {
        text_copy_cut(
            clients->certificate, sizeof clients->certificate,
            result->row_count == 1 ? sql_cell(result, 0, 0) : "");
    }
    local->facts.clients.reload_wall_ms = clients->access_wall_ms;
    local_flush(local);
}

const char *local_server_certificate(const struct local *local)
{
    return local->clients->certificate;
}

static bool may_have_changed(const struct local *local)
{
    const struct clients *clients = local->clients;
    const struct facts_pq *memory = &local->up.memory;

    return !clients->is_settled || clients->session_count != memory->session_count ||
           clients->lsn != local->facts.position.lsn ||
           clients->conf_wall_ms != memory->conf_load_wall_ms ||
           /* To drop a slot writes no WAL, and that session may be gone at once. Nor does the
              server show that a limit was accepted. */
           ((clients->seen[PG_USE_SLOT].used >= PG_SLOT_TOLD_BYTES ||
             clients->seen[PG_USE_ROLE].used != 0 || clients->seen[PG_USE_DATABASE].used != 0) &&
            time_since(clock_boot_ms(), clients->asked_ms) >= SLOT_MS);
}

/* PostgreSQL starts if it gets one of its addresses. Seeing that socket proves that this daemon
 * would see the others. Containers often lack ::1, and no client of another machine needs it. */
static void find_unbound(struct local *local)
{
    struct pg_clients *facts = &local->facts.clients;
    const char *at = local->pg.listen.host;
    char unbound[sizeof facts->unbound] = "";
    bool sees_some = false;

    for (at = strchr(at, ',') == NULL ? "" : at; *at != '\0'; at += strspn(at, ", ")) {
        struct sockaddr_storage address;
        char host[sizeof unbound];

        text_print(host, sizeof host, "%.*s", (int)strcspn(at, ", "), at);
        at += strcspn(at, ", ");
        if (ip_socket_address(host, local_port(local), &address) == 0) {
            continue;
        }
        if (proc_listens((pid_t)local->status.server_pid, (const struct sockaddr *)&address)) {
            sees_some = true;
        } else if (!text_starts_with(host, "::")) {
            text_copy_cut(unbound, sizeof unbound, host);
        }
    }
    text_copy_cut(facts->unbound, sizeof facts->unbound, sees_some ? unbound : "");
}

void clients_watch(struct local *local)
{
    struct clients *clients = local->clients;
    const int64_t conf_wall_ms = local->up.memory.conf_load_wall_ms;
    const bool is_due = clients->access_wall_ms != conf_wall_ms || clients->must_ask_again ||
                        clients->hba_source != local->conf_files->hba_source;

    if (is_due && watch_ask(local, access_query, on_access) &&
        watch_ask(local, certificate_query, on_certificate)) {
        clients->access_wall_ms = conf_wall_ms;
        clients->hba_source = local->conf_files->hba_source;
        clients->must_ask_again = false;
        find_unbound(local);
    }
    if (time_since(clock_boot_ms(), clients->asked_ms) >= GAP_MS && may_have_changed(local)) {
        ask_uses(local);
    }
}

/* The lines of pg_hba.conf stay known: the replicas are compared with a primary that has ended. */
void clients_forget(struct local *local)
{
    *local->clients = (struct clients){.asked_ms = 0};
    memset(local->facts.clients.uses, 0, sizeof local->facts.clients.uses);
}
