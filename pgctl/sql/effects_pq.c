#include "pgctl/sql/effects_pq.h"

#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "conf/pgparams.h"

/* The rows of a sample have these columns. What the four texts and nine numbers are depends on the
 * kind of the row, see the functions that read them. */
enum {
    COLUMN_KIND,
    COLUMN_TEXT,
    COLUMN_NUMBER = COLUMN_TEXT + 4,
};

enum {
    ROW_SERVER,
    ROW_DATABASE,
    ROW_GROUP,
    ROW_JOB,
    ROW_WRITER,
};

_Static_assert(
    SAMPLE_DATABASES_MAX == 24 && SAMPLE_GROUPS_MAX == 128 && SAMPLE_JOBS_MAX == 4,
    "see the LIMITs below");

static const char time_limits[] =
    "SET LOCAL lock_timeout = '100ms'; SET LOCAL statement_timeout = '700ms';";

static const char head_format[] =
    "%s WITH given (span, next_xid, bulk) AS (VALUES ('%llu ms'::pg_catalog.interval,"
    " %llu::pg_catalog.int8, %s)),"
    " counted AS (SELECT oid, datname, %s FROM pg_catalog.pg_database WHERE NOT datistemplate),";

static const char counters[] =
    "pg_catalog.pg_stat_get_db_xact_commit(oid) AS commits,"
    " pg_catalog.pg_stat_get_db_xact_rollback(oid) AS rollbacks,"
    " pg_catalog.pg_stat_get_db_tuples_inserted(oid) OPERATOR(pg_catalog.+)"
    " pg_catalog.pg_stat_get_db_tuples_updated(oid) OPERATOR(pg_catalog.+)"
    " pg_catalog.pg_stat_get_db_tuples_deleted(oid) AS written,"
    " pg_catalog.pg_stat_get_db_tuples_returned(oid) AS read";

static const char no_counters[] = "0 AS commits, 0 AS rollbacks, 0 AS written, 0 AS read";

static const char processes[] =
    "process AS MATERIALIZED (SELECT *, pg_catalog.now() OPERATOR(pg_catalog.-)"
    " greatest(query_start, xact_start) AS age FROM pg_catalog.pg_stat_get_activity(NULL))";

/*
 * A session is working (w), blocked (b), slow (s) or lengthy (l), see struct sample_group. A
 * procedure that commits begins a transaction each time, so its age counts from there. Programs
 * wait for advisory locks on purpose, and so does CREATE INDEX CONCURRENTLY for transactions.
 */
static const char sessions[] =
    "client AS MATERIALIZED (SELECT pid, datid, usesysid, age, wait_event_type, wait_event,"
    " coalesce(client_hostname, pg_catalog.host(client_addr), '[local]') AS address,"
    " (pg_catalog.now() OPERATOR(pg_catalog.-) backend_start) OPERATOR(pg_catalog.<) span AS"
    " fresh,"
    " CASE WHEN state OPERATOR(pg_catalog.<>) 'active' OR age OPERATOR(pg_catalog.<) '1"
    " s'::pg_catalog.interval THEN CASE WHEN (pg_catalog.now() OPERATOR(pg_catalog.-)"
    " greatest(state_change, xact_start)) OPERATOR(pg_catalog.<) span AND query"
    " OPERATOR(pg_catalog.<>) '' THEN 'w' END"
    " WHEN wait_event OPERATOR(pg_catalog.=) ANY"
    " ('{relation,object,tuple,transactionid}'::pg_catalog.text[]) THEN 'b'"
    " WHEN wait_event OPERATOR(pg_catalog.=) ANY"
    " ('{advisory,virtualxid,SyncRep,ClientRead,ClientWrite}'::pg_catalog.text[]) OR (bulk AND"
    " backend_xid IS NOT NULL)"
    " OR pg_catalog.left(query, 40) OPERATOR(pg_catalog.~*)"
    " '^[[:space:]]*(alter|analy[sz]e|checkpoint|cluster|copy|create|refresh|reindex|repack|"
    "vacuum)'"
    " THEN NULL"
    " WHEN age OPERATOR(pg_catalog.<) '25 s'::pg_catalog.interval THEN 's' ELSE 'l' END AS sort"
    " FROM process, given WHERE backend_type OPERATOR(pg_catalog.=) 'client backend' AND state"
    " IS NOT NULL AND application_name OPERATOR(pg_catalog.<>) 'pgbaton'),";

/* pg_blocking_pids() holds up the lock manager, so it is asked about a few sessions only. */
static const char locks[] =
    "queue AS (SELECT datid, pg_catalog.count(*) AS waiters, (pg_catalog.array_agg(pid ORDER BY"
    " age DESC))[1] AS pid FROM client WHERE sort OPERATOR(pg_catalog.=) 'b' GROUP BY 1 ORDER BY"
    " 2 DESC LIMIT 4),"
    " head AS (WITH RECURSIVE chain (datid, waiters, pid, depth) AS (SELECT *, 0 FROM queue"
    " UNION ALL SELECT datid, waiters, (pg_catalog.pg_blocking_pids(pid))[1], depth"
    " OPERATOR(pg_catalog.+) 1 FROM chain WHERE depth OPERATOR(pg_catalog.<) 6 AND pid"
    " OPERATOR(pg_catalog.<>) 0)"
    " SELECT DISTINCT ON (datid) * FROM chain WHERE depth OPERATOR(pg_catalog.>) 0 AND pid IS"
    " NOT NULL ORDER BY datid, depth DESC),";

/* The counters of rows include what was rolled back. The status of the newest transaction IDs tells
 * which part that is. */
static const char rows[] =
    "next (xid) AS (SELECT"
    " pg_catalog.pg_snapshot_xmax(pg_catalog.pg_current_snapshot())::pg_catalog.text::pg_catalog."
    "int8),"
    " outcome AS (SELECT pg_catalog.pg_xact_status(n::pg_catalog.text::pg_catalog.xid8) AS"
    " status FROM next, given, pg_catalog.generate_series(greatest(next_xid, xid"
    " OPERATOR(pg_catalog.-) 100), xid OPERATOR(pg_catalog.-) 1) AS n WHERE next_xid"
    " OPERATOR(pg_catalog.<>) 0)"
    " SELECT 0, pg_catalog.current_setting('log_line_prefix'), NULL, NULL, NULL, xid,"
    " (SELECT pg_catalog.count(*) FROM outcome WHERE status OPERATOR(pg_catalog.=) 'committed'),"
    " (SELECT pg_catalog.count(*) FROM outcome WHERE status OPERATOR(pg_catalog.=) 'aborted'),"
    /* Since version 19 each type of process can have a level of its own. */
    " (pg_catalog.regexp_replace(pg_catalog.current_setting('log_min_messages'), '.*backend:', '',"
    " 'i') OPERATOR(pg_catalog.!~*) '^(log|fatal|panic)')::pg_catalog.int4,"
    " (pg_catalog.current_setting('log_destination') OPERATOR(pg_catalog.~*)"
    " 'stderr')::pg_catalog.int4, 0, 0, 0, 0 FROM next"
    " UNION ALL (SELECT 1, datname::pg_catalog.text, p.state,"
    " pg_catalog.pg_get_userbyid(p.usesysid)::pg_catalog.text, NULL, commits, rollbacks,"
    " written, read, waiters, head.pid, (extract(epoch FROM p.xact_start) OPERATOR(pg_catalog.*)"
    " 1000)::pg_catalog.int8, (extract(epoch FROM pg_catalog.now() OPERATOR(pg_catalog.-)"
    " least(p.xact_start, pg_catalog.now())) OPERATOR(pg_catalog.*) 1000)::pg_catalog.int8,"
    " CASE WHEN head.pid OPERATOR(pg_catalog.=) 0 THEN 1"
    " WHEN p.backend_type OPERATOR(pg_catalog.=) 'startup' THEN"
    " CASE WHEN p.wait_event_type OPERATOR(pg_catalog.=) 'Lock' THEN 3 ELSE 2 END"
    " WHEN p.backend_type OPERATOR(pg_catalog.=) 'autovacuum worker' THEN 4"
    " WHEN p.wait_event OPERATOR(pg_catalog.=) 'SyncRep' THEN 5 ELSE 0 END"
    " FROM counted LEFT JOIN head ON head.datid OPERATOR(pg_catalog.=) oid LEFT JOIN process p"
    " ON p.pid OPERATOR(pg_catalog.=) head.pid"
    " LEFT JOIN (SELECT datid, pg_catalog.count(*) AS sessions FROM client GROUP BY 1) AS used"
    " ON used.datid OPERATOR(pg_catalog.=) oid"
    " ORDER BY sessions DESC NULLS LAST, commits DESC, oid LIMIT 24)"
    " UNION ALL (SELECT 2, datname::pg_catalog.text,"
    " pg_catalog.pg_get_userbyid(usesysid)::pg_catalog.text, address,"
    " pg_catalog.mode() WITHIN GROUP (ORDER BY pg_catalog.concat_ws(':', wait_event_type,"
    " wait_event)) FILTER (WHERE sort OPERATOR(pg_catalog.<>) 'w'),"
    " pg_catalog.count(*), pg_catalog.count(*) FILTER (WHERE fresh),"
    " pg_catalog.count(*) FILTER (WHERE sort OPERATOR(pg_catalog.=) 'w'),"
    " pg_catalog.count(*) FILTER (WHERE sort OPERATOR(pg_catalog.=) 'b'),"
    " pg_catalog.count(*) FILTER (WHERE sort OPERATOR(pg_catalog.=) 's'),"
    " pg_catalog.count(*) FILTER (WHERE sort OPERATOR(pg_catalog.=) 'l'), 0, 0, 0"
    " FROM client JOIN counted ON oid OPERATOR(pg_catalog.=) datid GROUP BY 2, usesysid, 4 ORDER"
    " BY 6 DESC LIMIT 128)";

/*
 * Whether the transaction of `holder` is 5 s old, has written, and holds an exclusive lock on a
 * permanent relation. PostgreSQL does not record when a lock was granted. The locks are read only
 * if there is such a transaction, because that holds up the lock manager.
 *
 * This session cannot read pg_class of other databases, so the first file of the relation tells
 * whether it is temporary or unlogged. One that has moved to another file counts as permanent.
 */
#define LOCKS_TABLE                                                                              \
    "CASE WHEN backend_xid IS NOT NULL AND backend_type OPERATOR(pg_catalog.=) 'client backend'" \
    " AND (pg_catalog.now() OPERATOR(pg_catalog.-) xact_start) OPERATOR(pg_catalog.>=)"          \
    " '5 s'::pg_catalog.interval THEN EXISTS (SELECT FROM pg_catalog.pg_lock_status() l WHERE"   \
    " CASE WHEN l.pid OPERATOR(pg_catalog.=) holder.pid AND granted"                             \
    " AND locktype OPERATOR(pg_catalog.=) 'relation' AND mode OPERATOR(pg_catalog.=) ANY"        \
    " ('{ShareRowExclusiveLock,ExclusiveLock,AccessExclusiveLock}'::pg_catalog.text[]) THEN"     \
    " (pg_catalog.pg_stat_file(pg_catalog.format('base/%s/t%s_%s', database,"                    \
    " pg_catalog.split_part(virtualtransaction, '/', 1), relation), true)).size IS NULL AND"     \
    " (pg_catalog.pg_stat_file(pg_catalog.format('base/%s/%s_init', database, relation),"        \
    " true)).size IS NULL END) ELSE false END"

/*
 * Long work is a client's statement that has run for a minute, or a transaction of that age that
 * has written and still sends statements, as a migration does. An index that is built CONCURRENTLY
 * counts at once, because its damage does not depend on its age. Its progress has the
 * command 2 or 4, and its transactions are younger than its statement. A transaction that locks a
 * table, as ALTER TABLE does, counts after 5 s.
 *
 * Autovacuum, replication and pg_basebackup are no client backends. Other backups are known by
 * their names, or by their wait for the archive. A session that waits for an advisory lock has not
 * begun its work, and may be a spare worker that waits for ever.
 */
static const char jobs[] =
    "(SELECT 3, datname::pg_catalog.text, pg_catalog.pg_get_userbyid(usesysid)::pg_catalog.text,"
    " NULL, NULL, kind, pid, (extract(epoch FROM lasted) OPERATOR(pg_catalog.*)"
    " 1000)::pg_catalog.int8, pg_catalog.count(*) OVER (),"
    " pg_catalog.count(*) FILTER (WHERE kind OPERATOR(pg_catalog.<) 2) OVER (), 0, 0, 0, 0"
    " FROM (SELECT p.pid, p.datid, usesysid, pg_catalog.now() OPERATOR(pg_catalog.-)"
    " least(query_start, xact_start, pg_catalog.now()) AS lasted,"
    " CASE WHEN param1 OPERATOR(pg_catalog.=) 2 THEN 0 WHEN param1 OPERATOR(pg_catalog.=) 4 THEN 1"
    " WHEN backend_xid IS NOT NULL THEN 2 ELSE 3 END AS kind, locks_table"
    " FROM (SELECT *, " LOCKS_TABLE " AS locks_table FROM process holder OFFSET 0) p"
    " LEFT JOIN pg_catalog.pg_stat_get_progress_info('CREATE INDEX') b"
    " ON b.pid OPERATOR(pg_catalog.=) p.pid"
    " WHERE backend_type OPERATOR(pg_catalog.=) 'client backend'"
    " AND CASE WHEN locks_table THEN true"
    " WHEN state OPERATOR(pg_catalog.=) 'active' THEN backend_xid IS NOT NULL"
    " OR ((param1 IS NOT NULL OR (pg_catalog.now() OPERATOR(pg_catalog.-) query_start)"
    " OPERATOR(pg_catalog.>=) '1 min'::pg_catalog.interval)"
    " AND coalesce(wait_event, '') OPERATOR(pg_catalog.<>) ALL"
    " ('{advisory,BackupWaitWalArchive}'::pg_catalog.text[]))"
    " ELSE backend_xid IS NOT NULL AND (pg_catalog.now() OPERATOR(pg_catalog.-) state_change)"
    " OPERATOR(pg_catalog.<) '30 s'::pg_catalog.interval END"
    " AND NOT pg_catalog.starts_with(application_name, 'pgBackRest')"
    " AND application_name OPERATOR(pg_catalog.<>) ALL"
    " ('{pgbaton,pg_dump,pg_dumpall,barman_backup}'::pg_catalog.text[])) AS job"
    " JOIN pg_catalog.pg_database d ON d.oid OPERATOR(pg_catalog.=) datid"
    " WHERE kind OPERATOR(pg_catalog.<) 2 OR locks_table"
    " OR lasted OPERATOR(pg_catalog.>=) '1 min'::pg_catalog.interval"
    " ORDER BY kind, lasted DESC LIMIT 4)";

/* It has the columns of a job. A session that waits for a standby or a lock writes nothing. */
static const char writer[] =
    "(SELECT 4, datname::pg_catalog.text, pg_catalog.pg_get_userbyid(usesysid)::pg_catalog.text,"
    " NULL, NULL, 2, pid, (extract(epoch FROM pg_catalog.now() OPERATOR(pg_catalog.-) xact_start)"
    " OPERATOR(pg_catalog.*) 1000)::pg_catalog.int8, 0, 0, 0, 0, 0, 0"
    " FROM process JOIN pg_catalog.pg_database d ON d.oid OPERATOR(pg_catalog.=) datid"
    " WHERE backend_type OPERATOR(pg_catalog.=) 'client backend' AND backend_xid IS NOT NULL"
    " AND (pg_catalog.now() OPERATOR(pg_catalog.-) xact_start) OPERATOR(pg_catalog.>)"
    " '1 s'::pg_catalog.interval"
    " AND (state OPERATOR(pg_catalog.=) 'active' OR (pg_catalog.now() OPERATOR(pg_catalog.-)"
    " state_change) OPERATOR(pg_catalog.<) '1 s'::pg_catalog.interval)"
    " AND coalesce(wait_event, '') OPERATOR(pg_catalog.<>) 'SyncRep'"
    " AND coalesce(wait_event_type, '') OPERATOR(pg_catalog.<>) 'Lock'"
    " ORDER BY xact_start LIMIT 1)";

/* The numbers are those of enum change_kind. A row that was altered has a new xmin. No session gets
 * the settings of template0, where the daemon keeps the record of sort_order.h. */
static const char changes_query[] =
    "SET LOCAL lock_timeout = '100ms';"
    " SELECT 0, '', pg_catalog.pg_postmaster_start_time()::pg_catalog.text"
    " UNION ALL SELECT 1, '', '' WHERE NOT pg_catalog.pg_is_in_recovery()"
    " UNION ALL (SELECT 2, datname::pg_catalog.text, xmin::pg_catalog.text FROM"
    " pg_catalog.pg_database WHERE pg_catalog.age(xmin) OPERATOR(pg_catalog.>=) 0 ORDER BY"
    " pg_catalog.age(xmin), oid LIMIT 1)"
    " UNION ALL (SELECT 3, rolname::pg_catalog.text, xmin::pg_catalog.text FROM"
    " pg_catalog.pg_authid WHERE pg_catalog.age(xmin) OPERATOR(pg_catalog.>=) 0 ORDER BY"
    " pg_catalog.age(xmin), oid LIMIT 1)"
    " UNION ALL (SELECT 4, CASE WHEN setrole OPERATOR(pg_catalog.<>) 0 THEN"
    " pg_catalog.pg_get_userbyid(setrole) ELSE coalesce(datname, 'ALL') END::pg_catalog.text,"
    " s.xmin::pg_catalog.text"
    " FROM pg_catalog.pg_db_role_setting s LEFT JOIN pg_catalog.pg_database d ON d.oid"
    " OPERATOR(pg_catalog.=) setdatabase WHERE pg_catalog.age(s.xmin) OPERATOR(pg_catalog.>=) 0"
    " AND (datname OPERATOR(pg_catalog.=) 'template0') IS NOT TRUE"
    " ORDER BY pg_catalog.age(s.xmin), 2 LIMIT 1)"
    " UNION ALL SELECT 5, pg_catalog.split_part(pg_catalog.current_setting('server_version'), '"
    " ', 1), ''";

static const char files_query[] =
    "UNION ALL SELECT 7, '', pg_catalog.hashtext(pg_catalog.string_agg(pg_catalog.concat_ws('"
    " ', type, database, user_name, address, netmask, auth_method, options),"
    " ','))::pg_catalog.text FROM pg_catalog.pg_hba_file_rules()"
    " UNION ALL (SELECT DISTINCT ON (2) 6, pg_catalog.lower(name),"
    " pg_catalog.hashtext(setting)::pg_catalog.text FROM pg_catalog.pg_show_all_file_settings()"
    " WHERE name IS NOT NULL ORDER BY 2, seqno DESC)";

void effects_pq_sample_query(
    const struct effects_pq *memory, struct effects_pq_options options, struct text *text)
{
    text_addf(
        text, head_format, time_limits, (unsigned long long)options.span_ms,
        (unsigned long long)memory->next_xid, options.writes_bulk ? "true" : "false",
        options.with_counters ? counters : no_counters);
    text_addf(
        text, " %s, %s %s %s UNION ALL %s UNION ALL %s", processes, sessions, locks, rows, jobs,
        writer);
}

void effects_pq_work_query(struct text *text)
{
    text_addf(text, "%s WITH %s %s", time_limits, processes, jobs);
}

static const char *read_text(const struct sql_result *result, uint32_t row, uint32_t index)
{
    const char *cell = sql_cell(result, row, COLUMN_TEXT + index);

    return cell != NULL ? cell : "";
}

static uint64_t read_number(const struct sql_result *result, uint32_t row, uint32_t column)
{
    const char *cell = sql_cell(result, row, column);

    return cell != NULL ? strtoull(cell, NULL, 10) : 0;
}

static void read_server(
    struct effects_pq *memory, const struct sql_result *result, uint32_t row, struct sample *sample)
{
    if (!text_copy(memory->prefix, sizeof memory->prefix, read_text(result, row, 0))) {
        memory->prefix[0] = '\0';
    }
    memory->next_xid = read_number(result, row, COLUMN_NUMBER);
    sample->committed = (uint32_t)read_number(result, row, COLUMN_NUMBER + 1);
    sample->aborted = (uint32_t)read_number(result, row, COLUMN_NUMBER + 2);
    memory->logs_errors = read_number(result, row, COLUMN_NUMBER + 3) != 0;
    memory->logs_to_stderr = read_number(result, row, COLUMN_NUMBER + 4) != 0;
}

static void read_database(
    const struct sql_result *result, uint32_t row, struct sample_database *database)
{
    const uint64_t kind = read_number(result, row, COLUMN_NUMBER + 8);

    text_copy_cut(database->name, sizeof database->name, read_text(result, row, 0));
    database->commits = read_number(result, row, COLUMN_NUMBER);
    database->rollbacks = read_number(result, row, COLUMN_NUMBER + 1);
    database->written = read_number(result, row, COLUMN_NUMBER + 2);
    database->read = read_number(result, row, COLUMN_NUMBER + 3);
    database->blocker = (struct sample_blocker){
        .waiters = (uint32_t)read_number(result, row, COLUMN_NUMBER + 4),
        .pid = (int32_t)read_number(result, row, COLUMN_NUMBER + 5),
        .began = (int64_t)read_number(result, row, COLUMN_NUMBER + 6),
        .is_idle = text_starts_with(read_text(result, row, 1), "idle"),
        .age_ms = read_number(result, row, COLUMN_NUMBER + 7),
        .kind =
            kind < SAMPLE_BLOCKER_KINDS ? (enum sample_blocker_kind)kind : SAMPLE_BLOCKER_SESSION,
    };
    text_copy_cut(database->blocker.role, sizeof database->blocker.role, read_text(result, row, 2));
}

static void read_group(const struct sql_result *result, uint32_t row, struct sample_group *group)
{
    text_copy_cut(group->database, sizeof group->database, read_text(result, row, 0));
    text_copy_cut(group->role, sizeof group->role, read_text(result, row, 1));
    text_copy_cut(group->address, sizeof group->address, read_text(result, row, 2));
    text_copy_cut(group->wait, sizeof group->wait, read_text(result, row, 3));
    group->sessions = (uint32_t)read_number(result, row, COLUMN_NUMBER);
    group->fresh = (uint32_t)read_number(result, row, COLUMN_NUMBER + 1);
    group->working = (uint32_t)read_number(result, row, COLUMN_NUMBER + 2);
    group->blocked = (uint32_t)read_number(result, row, COLUMN_NUMBER + 3);
    group->slow = (uint32_t)read_number(result, row, COLUMN_NUMBER + 4);
    group->lengthy = (uint32_t)read_number(result, row, COLUMN_NUMBER + 5);
}

/* False if it has no valid kind. */
static bool read_job(const struct sql_result *result, uint32_t row, struct sample_job *job)
{
    const uint64_t kind = read_number(result, row, COLUMN_NUMBER);

    if (kind >= SAMPLE_JOB_KINDS) {
        return false;
    }
    job->kind = (enum sample_job_kind)kind;
    text_copy_cut(job->database, sizeof job->database, read_text(result, row, 0));
    text_copy_cut(job->role, sizeof job->role, read_text(result, row, 1));
    job->pid = (int32_t)read_number(result, row, COLUMN_NUMBER + 1);
    job->age_ms = read_number(result, row, COLUMN_NUMBER + 2);
    return true;
}

void effects_pq_read_work(const struct sql_result *result, struct sample_work *work)
{
    work->count = work->index_count = work->job_count = 0;
    for (uint32_t row = 0; row < result->row_count && work->job_count < SAMPLE_JOBS_MAX; row++) {
        if (read_number(result, row, COLUMN_KIND) != ROW_JOB ||
            !read_job(result, row, &work->jobs[work->job_count])) {
            continue;
        }
        work->count = (uint32_t)read_number(result, row, COLUMN_NUMBER + 3);
        work->index_count = (uint32_t)read_number(result, row, COLUMN_NUMBER + 4);
        work->job_count++;
    }
}

void effects_pq_read_sample(
    struct effects_pq *memory, const struct sql_result *result, struct sample *sample)
{
    effects_pq_read_work(result, &sample->work);
    sample->database_count = sample->group_count = 0;
    sample->writer.pid = 0;
    for (uint32_t row = 0; row < result->row_count; row++) {
        const uint64_t kind = read_number(result, row, COLUMN_KIND);

        if (kind == ROW_SERVER) {
            read_server(memory, result, row, sample);
        } else if (kind == ROW_DATABASE && sample->database_count < SAMPLE_DATABASES_MAX) {
            read_database(result, row, &sample->databases[sample->database_count++]);
        } else if (kind == ROW_GROUP && sample->group_count < SAMPLE_GROUPS_MAX) {
            read_group(result, row, &sample->groups[sample->group_count++]);
        } else if (kind == ROW_WRITER) {
            (void)read_job(result, row, &sample->writer);
        }
    }
}

void effects_pq_changes_query(bool with_files, struct text *text)
{
    text_addf(text, "%s %s", changes_query, with_files ? files_query : "");
}

uint32_t effects_pq_read_changes(
    const struct sql_result *result, struct change_item items[CHANGES_ITEMS_MAX])
{
    uint32_t count = 0;

    /* Each other kind keeps its place, even if it has no row now. */
    for (uint32_t row = 0; row < result->row_count && count < CHANGES_ITEMS_MAX - CHANGE_KINDS;
         row++) {
        const uint64_t kind = read_number(result, row, COLUMN_KIND);
        const char *name = read_text(result, row, 0);
        const char *stamp = read_text(result, row, 1);

        if (kind < CHANGE_KINDS && !(kind == CHANGE_PARAMETER && pgparams_is_daemons(name))) {
            items[count] = (struct change_item){
                .kind = (enum change_kind)kind, .stamp = crc32c(0, stamp, strlen(stamp))};
            text_copy_cut(items[count].name, sizeof items[count].name, name);
            text_flatten(items[count++].name); /* Users choose the names. */
        }
    }
    return count;
}
