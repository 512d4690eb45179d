#include "pgctl/sql/facts_pq.h"

#include <stdlib.h>
#include <string.h>

#include "pgctl/format/pending.h"
#include "pgctl/format/wal.h"
#include "pgctl/version.h"

/*
 * Each name is qualified and each operator too, although search_path is empty: none of them can
 * become somebody else's. And there are functions only, no views: any role that may log in can lock
 * the view pg_settings, and whoever wants to read it waits.
 *
 * `server` is materialised: it has volatile functions, and is joined with several rows.
 * Functions that fail on the wrong side of a promotion stand behind a CASE. The timeline of
 * a primary is that of its WAL file: the control file shows the old one until the first
 * checkpoint. That of a standby is the one of the stream, else the newest of its files: a standby
 * has WAL files of a timeline only if it follows it, and the control file may lag behind them.
 *
 * pg_stat_get_wal_receiver() does not show a receiver that still connects; its process is there.
 *
 * Version 17 has changed the capital letters in the names of the waits for WAL.
 *
 * WAL senders that stream come first, since only so many have a place in the facts.
 *
 * It is prepared, because a change of primary asks it every few milliseconds.
 */
#define EXECUTE_STATUS "EXECUTE pgbaton_status"
static const char status_query[] =
    "DEALLOCATE ALL; PREPARE pgbaton_status AS"
    " WITH process AS MATERIALIZED ("
    "SELECT pid, usesysid, application_name, client_addr, backend_type, wait_event,"
    " backend_xid, datid, wait_event_type"
    " FROM pg_catalog.pg_stat_get_activity(NULL)),"
    " server AS MATERIALIZED ("
    "SELECT pg_catalog.pg_is_in_recovery() AS in_recovery,"
    " CASE WHEN NOT pg_catalog.pg_is_in_recovery()"
    " THEN pg_catalog.pg_current_wal_flush_lsn() END AS flush_lsn,"
    " CASE WHEN pg_catalog.pg_is_in_recovery()"
    " THEN pg_catalog.pg_last_wal_receive_lsn() END AS receive_lsn,"
    " CASE WHEN pg_catalog.pg_is_in_recovery()"
    " THEN pg_catalog.pg_last_wal_replay_lsn() END AS replay_lsn,"
    " CASE WHEN pg_catalog.pg_is_in_recovery()"
    " THEN extract(epoch FROM pg_catalog.pg_last_xact_replay_timestamp()) END AS replay_time,"
    " CASE WHEN pg_catalog.pg_is_in_recovery()"
    " THEN pg_catalog.pg_is_wal_replay_paused() ELSE false END AS paused,"
    " (SELECT wait_event FROM process"
    " WHERE backend_type OPERATOR(pg_catalog.=) 'startup') AS startup_waits,"
    " CASE WHEN pg_catalog.pg_is_in_recovery() THEN coalesce("
    "(SELECT received_tli FROM pg_catalog.pg_stat_get_wal_receiver()),"
    " (SELECT greatest(r.min_recovery_end_timeline, c.timeline_id,"
    " (SELECT pg_catalog.max(('x' OPERATOR(pg_catalog.||) pg_catalog.left(name, 8))"
    "::bit(32)::integer) FROM pg_catalog.pg_ls_dir('pg_wal', true, false) AS file (name)"
    " WHERE name OPERATOR(pg_catalog.~) '^[0-9A-F]{24}$'))"
    " FROM pg_catalog.pg_control_recovery() r, pg_catalog.pg_control_checkpoint() c))"
    " END AS timeline,"
    " CASE WHEN NOT pg_catalog.pg_is_in_recovery()"
    " THEN pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()) END AS wal_file,"
    " (SELECT pid FROM process"
    " WHERE backend_type OPERATOR(pg_catalog.=) 'walreceiver') AS receiver_pid,"
    " (SELECT status FROM pg_catalog.pg_stat_get_wal_receiver()) AS receiver_state,"
    " pg_catalog.current_setting('server_version_num') AS version,"
    " extract(epoch FROM pg_catalog.pg_postmaster_start_time()) AS start_time,"
    " extract(epoch FROM pg_catalog.pg_conf_load_time()) AS conf_load_time,"
    " pg_catalog.current_setting('primary_conninfo') OPERATOR(pg_catalog.<>) ''"
    " OR pg_catalog.current_setting('restore_command') OPERATOR(pg_catalog.<>) ''"
    " AS conninfo_in_effect,"
    " pg_catalog.current_setting('restore_command') OPERATOR(pg_catalog.<>) '' AS restores,"
    " CASE WHEN NOT pg_catalog.pg_is_in_recovery()"
    " THEN pg_catalog.pg_current_wal_insert_lsn() END AS insert_lsn,"
    " EXISTS (SELECT FROM process WHERE wait_event OPERATOR(pg_catalog.=) 'relation'"
    " OR wait_event OPERATOR(pg_catalog.=) 'object') AS lock_waits,"
    " (SELECT pg_catalog.min(backend_xid::pg_catalog.text::pg_catalog.int8) FROM process"
    " WHERE wait_event OPERATOR(pg_catalog.=) 'SyncRep') AS waiting_xid,"
    " EXISTS (SELECT FROM process WHERE pg_catalog.lower(wait_event) OPERATOR(pg_catalog.=)"
    " ANY ('{walwrite,walsync,walinitwrite,walinitsync,walinsert}'::pg_catalog.text[]))"
    " AS flush_waits,"
    " (SELECT pg_catalog.count(*) FROM process WHERE backend_type OPERATOR(pg_catalog.=)"
    " ANY ('{client backend,walsender}'::pg_catalog.text[])) AS sessions,"
    " pg_catalog.current_setting('recovery_min_apply_delay') OPERATOR(pg_catalog.<>) '0' AS delays)"
    " SELECT server.*, sender.* FROM server LEFT JOIN ("
    "SELECT p.application_name, pg_catalog.pg_get_userbyid(p.usesysid),"
    " pg_catalog.host(p.client_addr), s.state, s.sync_state, s.sync_priority,"
    " s.flush_lsn, CASE WHEN s.sync_priority OPERATOR(pg_catalog.>) 0 THEN"
    " (SELECT pg_catalog.min(slot_name::pg_catalog.text)"
    " FROM pg_catalog.pg_get_replication_slots() WHERE active_pid OPERATOR(pg_catalog.=) s.pid) END"
    " FROM pg_catalog.pg_stat_get_wal_senders() s"
    " JOIN process p ON p.pid OPERATOR(pg_catalog.=) s.pid"
    " ORDER BY s.state OPERATOR(pg_catalog.<>) 'streaming',"
    /* The facts have room for a few. Subscribers must not take the places of members. */
    " s.sync_priority OPERATOR(pg_catalog.=) 0, p.datid IS NOT NULL, p.application_name, s.pid)"
    " sender ON true; " EXECUTE_STATUS;

/*
 * Any role may write itself a lower synchronous_commit into pg_db_role_setting. A value may have
 * hundreds of MB. So one that needs much room is not read, and counts as a lower one.
 *
 * A subscription with a lower one tells its publisher of rows that no standby has.
 *
 * This is no part of the status query, because every user can make readers of a table wait.
 */
static const char roles_query[] =
    "SET LOCAL lock_timeout = '100ms';"
    " SELECT FROM pg_catalog.pg_db_role_setting, pg_catalog.unnest("
    "CASE WHEN pg_catalog.pg_column_size(setconfig) OPERATOR(pg_catalog.<) 2000"
    " THEN setconfig ELSE '{synchronous_commit=off}' END) AS setting"
    " WHERE CASE WHEN pg_catalog.octet_length(setting) OPERATOR(pg_catalog.<) 30"
    " THEN setting OPERATOR(pg_catalog.~*) '^synchronous_commit=(local|off|false|no|0)$' END"
    /* No session gets the settings of template0, where sort_order.h keeps its record. */
    " AND setdatabase OPERATOR(pg_catalog.<>) ALL (SELECT oid FROM pg_catalog.pg_database"
    " WHERE datname OPERATOR(pg_catalog.=) 'template0')"
    " UNION ALL SELECT FROM pg_catalog.pg_subscription WHERE subenabled"
    " AND subsynccommit OPERATOR(pg_catalog.~*) '^(local|off|false|no|0)$'"
    " LIMIT 1";

/*
 * A parameter that is given on the command line is compared with what we would give it now. What
 * the files say of it has no effect, whatever PostgreSQL thinks. The last column names those that
 * ALTER SYSTEM has set in vain. `data_directory` is always given, and files of Debian name another.
 *
 * A setting that was taken out of the files falls back to its built-in value. PostgreSQL calls it
 * pending even if it has this value. Numbers are written with their unit, so that old and new can
 * be compared; 8kB blocks become kB. Only the permissions of a socket are shown in another base.
 */
static const char settings_head[] =
    "WITH wanted (name, value) AS (VALUES (''::pg_catalog.text, ''::pg_catalog.text)";

static const char settings_tail[] =
    "), parameter AS MATERIALIZED (SELECT * FROM pg_catalog.pg_show_all_settings()),"
    " changed AS ("
    "SELECT s.name, pg_catalog.current_setting(s.name) AS old_value, s.unit,"
    " v.value AS new_value FROM parameter s CROSS JOIN LATERAL ("
    "SELECT coalesce((SELECT f.setting FROM pg_catalog.pg_show_all_file_settings() f"
    " WHERE pg_catalog.lower(f.name) OPERATOR(pg_catalog.=) pg_catalog.lower(s.name)"
    " ORDER BY f.seqno DESC LIMIT 1), CASE WHEN s.name OPERATOR(pg_catalog.=)"
    " 'unix_socket_permissions' THEN '0777' ELSE s.boot_val END, '') AS value) v"
    " WHERE s.pending_restart AND s.setting OPERATOR(pg_catalog.<>) v.value"
    " AND pg_catalog.current_setting(s.name) OPERATOR(pg_catalog.<>) v.value"
    " AND s.name OPERATOR(pg_catalog.<>) 'data_directory'"
    " AND s.name OPERATOR(pg_catalog.<>) ALL (SELECT name FROM wanted)"
    " UNION ALL SELECT s.name, pg_catalog.current_setting(s.name), s.unit, w.value"
    " FROM parameter s JOIN wanted w ON w.name OPERATOR(pg_catalog.=) s.name"
    " WHERE s.context OPERATOR(pg_catalog.=) 'postmaster'"
    " AND s.name OPERATOR(pg_catalog.<>) 'hot_standby'"
    " AND pg_catalog.regexp_replace(s.setting, pg_catalog.concat("
    "pg_catalog.repeat(pg_catalog.chr(92), 2), 'x..'), '?', 'g') OPERATOR(pg_catalog.<>)"
    " CASE WHEN s.vartype OPERATOR(pg_catalog.<>) 'bool' THEN w.value"
    " WHEN pg_catalog.lower(w.value) OPERATOR(pg_catalog.~) '^(on|true|yes|1)$' THEN 'on'"
    " ELSE 'off' END)"
    " SELECT extract(epoch FROM pg_catalog.pg_conf_load_time()),"
    " pg_catalog.json_object_agg(name, pg_catalog.json_build_object("
    "'old_value', old_value, 'new_value',"
    " CASE WHEN new_value OPERATOR(pg_catalog.!~) '^[0-9]{1,15}$' OR unit IS NULL"
    " THEN new_value"
    " WHEN unit OPERATOR(pg_catalog.~) '^[0-9]+kB$' THEN pg_catalog.concat("
    "new_value::bigint OPERATOR(pg_catalog.*) pg_catalog.left(unit, -2)::bigint, 'kB')"
    " ELSE pg_catalog.concat(new_value, unit) END) ORDER BY name),"
    " (SELECT pg_catalog.string_agg(DISTINCT w.name, ', ')"
    " FROM pg_catalog.pg_show_all_file_settings() f"
    " JOIN wanted w ON w.name OPERATOR(pg_catalog.=) pg_catalog.lower(f.name)"
    " AND w.value OPERATOR(pg_catalog.<>) f.setting"
    " AND f.setting OPERATOR(pg_catalog.<>) 'minimal'" /* It closes the directory, see settings.h.
                                                        */
    " WHERE f.sourcefile OPERATOR(pg_catalog.~) 'postgresql[.]auto[.]conf$'),"
    " (SELECT pg_catalog.lower(f.setting) OPERATOR(pg_catalog.=)"
    " ANY ('{local,off,false,no,0}'::pg_catalog.text[])"
    " FROM pg_catalog.pg_show_all_file_settings() f"
    " WHERE pg_catalog.lower(f.name) OPERATOR(pg_catalog.=) 'synchronous_commit'"
    " ORDER BY f.seqno DESC LIMIT 1), pg_catalog.current_setting('fsync'),"
    " EXISTS (SELECT FROM pg_catalog.pg_show_all_file_settings() f"
    " WHERE pg_catalog.lower(f.name) OPERATOR(pg_catalog.=) 'default_transaction_read_only'"
    " AND f.setting OPERATOR(pg_catalog.~*) '^(on|t|y|1)'"
    " AND f.sourcefile OPERATOR(pg_catalog.~) 'postgresql[.]auto[.]conf$'),"
    " pg_catalog.current_setting('full_page_writes')::pg_catalog.bool"
    " AND (pg_catalog.current_setting('data_checksums')::pg_catalog.bool"
    " OR pg_catalog.current_setting('wal_log_hints')::pg_catalog.bool"
    " OR EXISTS (SELECT FROM changed WHERE name OPERATOR(pg_catalog.=) 'wal_log_hints')),"
    " (SELECT pg_catalog.concat(pg_catalog.substring(f.sourcefile, '[^/]*$'), ':', f.sourceline)"
    " FROM pg_catalog.pg_show_all_file_settings() f"
    " WHERE pg_catalog.lower(f.name) OPERATOR(pg_catalog.=) 'restore_command'"
    " AND f.setting OPERATOR(pg_catalog.<>) '' AND NOT f.applied"
    " AND f.sourcefile OPERATOR(pg_catalog.<>) pg_catalog.current_setting('config_file')"
    " LIMIT 1),"
    " pg_catalog.encode(pg_catalog.pg_read_binary_file('postmaster.opts', 0, 65536, true),"
    " 'escape') OPERATOR(pg_catalog.~*)"
    " 'synchronous.(standby.names=|commit=(local|off|false|no|0))'"
    " FROM changed";

enum column {
    COLUMN_IN_RECOVERY,
    COLUMN_FLUSH_LSN,
    COLUMN_RECEIVE_LSN,
    COLUMN_REPLAY_LSN,
    COLUMN_REPLAY_TIME,
    COLUMN_PAUSED,
    COLUMN_STARTUP_WAITS,
    COLUMN_TIMELINE,
    COLUMN_WAL_FILE,
    COLUMN_RECEIVER_PID,
    COLUMN_RECEIVER_STATE,
    COLUMN_VERSION,
    COLUMN_START_TIME,
    COLUMN_CONF_LOAD_TIME,
    COLUMN_CONNINFO,
    COLUMN_RESTORES,
    COLUMN_INSERT_LSN,
    COLUMN_LOCK_WAITS,
    COLUMN_WAITING_XID,
    COLUMN_FLUSH_WAITS,
    COLUMN_SESSIONS,
    COLUMN_APPLY_DELAY,
    COLUMN_REPLICA_NAME,
    COLUMN_REPLICA_USER,
    COLUMN_REPLICA_ADDRESS,
    COLUMN_REPLICA_STATE,
    COLUMN_REPLICA_SYNC_STATE,
    COLUMN_REPLICA_SYNC_PRIORITY,
    COLUMN_REPLICA_FLUSH_LSN,
    COLUMN_REPLICA_SLOT,
    COLUMN_COUNT,
};

/* The same of the query about settings. */
enum settings_column {
    SETTINGS_COLUMN_LOAD_TIME,
    SETTINGS_COLUMN_REASON,
    SETTINGS_COLUMN_OVERRIDDEN,
    SETTINGS_COLUMN_COMMITS_ALONE,
    SETTINGS_COLUMN_FSYNC,
    SETTINGS_COLUMN_READ_ONLY,
    SETTINGS_COLUMN_CAN_REWIND,
    SETTINGS_COLUMN_VAIN_RESTORE,
    SETTINGS_COLUMN_SYNC_OPTION,
    SETTINGS_COLUMN_COUNT,
};

#define TIME_SECONDS_MAX (INT64_MAX / 1000000)

/* A row that is being read. The first bad cell is noted; what is read after it is 0. */
struct reader {
    const struct sql_result *result;
    uint32_t row;
    bool bad;
    uint32_t bad_column;
};

static const char *cell(const struct reader *reader, uint32_t column)
{
    return sql_cell(reader->result, reader->row, column);
}

static void note_bad(struct reader *reader, uint32_t column)
{
    if (!reader->bad) {
        reader->bad = true;
        reader->bad_column = column;
    }
}

static bool read_bool(struct reader *reader, enum column column)
{
    const char *text = cell(reader, column);

    if (text != NULL && text_equal(text, "t")) {
        return true;
    }
    if (text == NULL || !text_equal(text, "f")) {
        note_bad(reader, column);
    }
    return false;
}

/* Null is 0; so are numbers out of range, and noted as bad. */
static int64_t read_number(struct reader *reader, enum column column, int64_t low, int64_t high)
{
    const char *text = cell(reader, column);
    char *end = NULL;
    long long value;

    if (text == NULL) {
        return 0;
    }
    /* strtoll() stops at its limits by itself, and those are past `low` and `high`. */
    value = strtoll(text, &end, 10);
    if (end == text || *end != '\0' || value < low || value > high) {
        note_bad(reader, column);
        return 0;
    }
    return value;
}

static uint64_t read_lsn(struct reader *reader, enum column column)
{
    const char *text = cell(reader, column);
    uint64_t lsn = 0;

    if (text != NULL && !pg_lsn_parse(text, &lsn)) {
        note_bad(reader, column);
    }
    return lsn;
}

static void read_text(const struct reader *reader, enum column column, char *target, size_t size)
{
    const char *text = cell(reader, column);

    text_copy_cut(target, size, text != NULL ? text : "");
}

/* Seconds since 1970 with a fraction, "1700000000.123456", as ms. Null is 0. */
static int64_t read_time(struct reader *reader, uint32_t column)
{
    const char *text = cell(reader, column);
    char *end = NULL;
    long long time_ms;

    if (text == NULL) {
        return 0;
    }
    time_ms = strtoll(text, &end, 10);
    if (end == text || time_ms <= 0 || time_ms > TIME_SECONDS_MAX) {
        note_bad(reader, column);
        return 0;
    }
    end += *end == '.';
    for (int digit = 0; digit < 3; digit++) {
        const bool is_there = *end >= '0' && *end <= '9';

        time_ms = time_ms * 10 + (is_there ? *end - '0' : 0);
        end += is_there;
    }
    if (end[strspn(end, "0123456789")] != '\0') {
        note_bad(reader, column);
    }
    return time_ms;
}

static uint32_t read_timeline(struct reader *reader)
{
    const char *file = cell(reader, COLUMN_WAL_FILE);
    uint32_t timeline = 0;

    if (file == NULL) {
        return (uint32_t)read_number(reader, COLUMN_TIMELINE, 1, INT32_MAX);
    }
    if (!wal_segment_timeline(file, &timeline)) {
        note_bad(reader, COLUMN_WAL_FILE);
    }
    return timeline;
}

/* A startup process that waits for more WAL has replayed all that is here. */
static bool startup_waits(const struct reader *reader, const char *event)
{
    const char *waits = cell(reader, COLUMN_STARTUP_WAITS);

    return waits != NULL && text_equal(waits, event);
}

static bool startup_waits_for_query(const struct reader *reader)
{
    /* Version 19 has renamed BufferPin to BufferCleanup. */
    static const char *const events[] = {
        "relation",
        "virtualxid",
        "BufferPin",
        "BufferCleanup",
        "RecoveryConflictSnapshot",
        "RecoveryConflictTablespace"};
    bool waits = false;

    for (size_t i = 0; i < ARRAY_SIZE(events); i++) {
        waits = waits || startup_waits(reader, events[i]);
    }
    return waits;
}

static void read_positions(struct reader *reader, struct pg_facts *facts)
{
    const uint64_t flushed = read_lsn(reader, COLUMN_FLUSH_LSN);

    facts->in_recovery = read_bool(reader, COLUMN_IN_RECOVERY);
    facts->received_lsn = read_lsn(reader, COLUMN_RECEIVE_LSN);
    facts->replayed_lsn = read_lsn(reader, COLUMN_REPLAY_LSN);
    facts->replayed_wall_ms = read_time(reader, COLUMN_REPLAY_TIME);
    facts->replay_paused = read_bool(reader, COLUMN_PAUSED);
    facts->replay_idle =
        facts->in_recovery && (startup_waits(reader, "RecoveryRetrieveRetryInterval") ||
                               startup_waits(reader, "RecoveryWalStream"));
    facts->replay_delayed = facts->in_recovery && startup_waits(reader, "RecoveryApplyDelay");
    facts->replay_conflicts = facts->in_recovery && startup_waits_for_query(reader);
    facts->position.timeline = read_timeline(reader);
    /* What is received can be behind what is replayed: streaming starts at a whole segment. */
    facts->position.lsn = !facts->in_recovery                         ? flushed
                          : facts->received_lsn > facts->replayed_lsn ? facts->received_lsn
                                                                      : facts->replayed_lsn;
}

/* The next record would begin behind the header of a page: that alone is nothing to be flushed. */
static bool read_wal_waits(struct reader *reader)
{
    const uint64_t flushed = read_lsn(reader, COLUMN_FLUSH_LSN);
    const uint64_t inserted = read_lsn(reader, COLUMN_INSERT_LSN);

    return inserted > flushed + WAL_HEADER_BYTES_MAX;
}

/*
 * What was flushed or received may end in a part of a record, but only at the end of a page.
 * PostgreSQL's own WAL receiver relies on this (XLogSendPhysical() in walsender.c). A page has a
 * multiple of 1 kB.
 */
static uint64_t find_whole(const struct pg_facts *facts)
{
    return facts->position.lsn % 1024 != 0 ? facts->position.lsn : facts->replayed_lsn;
}

static void read_server(struct reader *reader, struct facts_pq *memory, struct pg_facts *facts)
{
    memory->receiver_pid = (int32_t)read_number(reader, COLUMN_RECEIVER_PID, 0, INT32_MAX);
    memory->conninfo_in_effect = read_bool(reader, COLUMN_CONNINFO);
    facts->restores_wal = read_bool(reader, COLUMN_RESTORES);
    facts->has_apply_delay = read_bool(reader, COLUMN_APPLY_DELAY);
    memory->conf_load_wall_ms = read_time(reader, COLUMN_CONF_LOAD_TIME);

    memory->wal_waits = read_wal_waits(reader);
    memory->flush_waits = read_bool(reader, COLUMN_FLUSH_WAITS);
    memory->replay_waits_for_all = startup_waits(reader, "ProcSignalBarrier");
    memory->lock_waits = read_bool(reader, COLUMN_LOCK_WAITS);
    memory->session_count = (uint32_t)read_number(reader, COLUMN_SESSIONS, 0, UINT32_MAX);
    memory->waiting_xid = (uint32_t)read_number(reader, COLUMN_WAITING_XID, 0, UINT32_MAX);
    read_positions(reader, facts);
    facts->whole_lsn = find_whole(facts);
    facts->receiver_running = memory->receiver_pid != 0;
    read_text(reader, COLUMN_RECEIVER_STATE, facts->receiver_state, sizeof facts->receiver_state);
    facts->server_version =
        (uint32_t)read_number(reader, COLUMN_VERSION, PG_SERVER_VERSION_MIN, INT32_MAX);
    facts->postmaster_start_wall_ms = (uint64_t)read_time(reader, COLUMN_START_TIME);
    facts->sql_ok = true;
}

static void read_replica(struct reader *reader, struct pg_replica *replica)
{
    read_text(
        reader, COLUMN_REPLICA_NAME, replica->application_name, sizeof replica->application_name);
    read_text(reader, COLUMN_REPLICA_USER, replica->user_name, sizeof replica->user_name);
    read_text(
        reader, COLUMN_REPLICA_ADDRESS, replica->client_address, sizeof replica->client_address);
    read_text(reader, COLUMN_REPLICA_STATE, replica->state, sizeof replica->state);
    read_text(reader, COLUMN_REPLICA_SYNC_STATE, replica->sync_state, sizeof replica->sync_state);
    replica->sync_priority = (int)read_number(reader, COLUMN_REPLICA_SYNC_PRIORITY, 0, INT32_MAX);
    replica->flushed_lsn = read_lsn(reader, COLUMN_REPLICA_FLUSH_LSN);
    read_text(reader, COLUMN_REPLICA_SLOT, replica->slot, sizeof replica->slot);
}

static void read_replicas(struct reader *reader, struct pg_facts *facts)
{
    facts->replica_count = 0;
    for (reader->row = 0;
         reader->row < reader->result->row_count && facts->replica_count < PG_REPLICAS_MAX;
         reader->row++) {
        /* The name is never null for a WAL sender; the row is the server's alone. */
        if (cell(reader, COLUMN_REPLICA_NAME) != NULL) {
            read_replica(reader, &facts->replicas[facts->replica_count++]);
        }
    }
}

void facts_pq_add_wanted(struct text *wanted, const char *name, const char *value)
{
    char clean[PG_NAME_SIZE];

    /* PostgreSQL keeps only ASCII of it: "?" for each other byte, and from version 16 on "\xNN". */
    if (text_equal(name, "cluster_name")) {
        text_copy_cut(clean, sizeof clean, value);
        for (char *at = clean; *at != '\0'; at++) {
            if (*at < ' ' || *at > '~') {
                *at = '?';
            }
        }
        value = clean;
    }
    text_add(wanted, ", (");
    sql_add_literal(wanted, name);
    text_add(wanted, ", ");
    sql_add_literal(wanted, value);
    text_add(wanted, ")");
}

const char *facts_pq_query(struct facts_pq *memory)
{
    const char *query = memory->is_prepared ? EXECUTE_STATUS : status_query;

    memory->is_prepared = false; /* Until the answer is read. */
    return query;
}

bool facts_pq_wants_settings(const struct facts_pq *memory)
{
    return memory->settings_wall_ms != memory->conf_load_wall_ms;
}

void facts_pq_settings_query(const char *wanted, struct text *text)
{
    text_add(text, settings_head);
    text_add(text, wanted);
    text_add(text, settings_tail);
    ASSERT(!text_overflowed(text));
}

/* "" stands for null. */
static const char *setting(const struct sql_result *result, enum settings_column column)
{
    const char *text = sql_cell(result, 0, column);

    return text == NULL ? "" : text;
}

enum status facts_pq_read_settings(
    struct facts_pq *memory, const struct sql_result *result, struct pg_facts *facts,
    struct err *err)
{
    struct reader reader = {.result = result};
    const char *reason;
    int64_t load_ms;

    ASSERT(result->failure == SQL_FAILURE_NONE);
    if (result->column_count != SETTINGS_COLUMN_COUNT || result->row_count != 1) {
        return ERR(
            err, INVALID, "the query about settings returned %u rows of %u columns",
            result->row_count, result->column_count);
    }
    load_ms = read_time(&reader, SETTINGS_COLUMN_LOAD_TIME);
    if (reader.bad || load_ms == 0) {
        return ERR(err, INVALID, "the time of the last reload is not valid");
    }
    memory->settings_wall_ms = load_ms;
    facts->has_sync_option = text_equal(setting(result, SETTINGS_COLUMN_SYNC_OPTION), "t");
    memory->file_commits_alone =
        facts->has_sync_option || text_equal(setting(result, SETTINGS_COLUMN_COMMITS_ALONE), "t");
    facts->files_commit_alone = memory->file_commits_alone;
    facts->commits_alone = memory->role_commits_alone || memory->file_commits_alone;
    facts->fsync_off = text_equal(setting(result, SETTINGS_COLUMN_FSYNC), "off");
    facts->set_read_only = text_equal(setting(result, SETTINGS_COLUMN_READ_ONLY), "t");
    facts->cannot_rewind = text_equal(setting(result, SETTINGS_COLUMN_CAN_REWIND), "f");
    text_copy_cut(
        facts->overridden, sizeof facts->overridden, setting(result, SETTINGS_COLUMN_OVERRIDDEN));
    text_copy_cut(
        facts->vain_restore, sizeof facts->vain_restore,
        setting(result, SETTINGS_COLUMN_VAIN_RESTORE));
    reason = sql_cell(result, 0, SETTINGS_COLUMN_REASON);
    facts->pending_restart = reason != NULL;
    pending_copy(
        facts->pending_restart_reason, sizeof facts->pending_restart_reason,
        reason != NULL ? reason : "");
    return STATUS_OK;
}

enum status facts_pq_read(
    struct facts_pq *memory, const struct sql_result *result, struct pg_facts *facts,
    struct err *err)
{
    struct reader reader = {.result = result};
    struct facts_pq new_memory = *memory;
    struct pg_facts new_facts = *facts;

    ASSERT(result->failure == SQL_FAILURE_NONE);
    if (result->column_count != COLUMN_COUNT || result->row_count < 1) {
        return ERR(
            err, INVALID, "the status query returned %u rows of %u columns", result->row_count,
            result->column_count);
    }
    read_server(&reader, &new_memory, &new_facts);
    read_replicas(&reader, &new_facts);
    if (reader.bad) {
        return ERR(err, INVALID, "column %u of the status query is not valid", reader.bad_column);
    }
    *memory = new_memory;
    memory->is_prepared = true;
    *facts = new_facts;
    return STATUS_OK;
}

const char *facts_pq_roles_query(void)
{
    return roles_query;
}

void facts_pq_read_roles(
    struct facts_pq *memory, const struct sql_result *result, struct pg_facts *facts)
{
    memory->role_commits_alone = result->row_count > 0;
    facts->commits_alone = memory->role_commits_alone || memory->file_commits_alone;
}
