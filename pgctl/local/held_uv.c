/*
 * Sessions that keep everybody else from logging in. Every user can do so, and the cluster would
 * take the server for one that hangs, and replace it by the next victim.
 *
 * Locks on the catalogue: a log-in reads pg_database, pg_authid and other tables. It stands in line
 * behind a session that waits for an exclusive lock on one of them. CREATE RULE and DROP DATABASE
 * ask for this lock first, and for the rights of the user afterwards. They wait if another session
 * of the same user has read the table and keeps its transaction open. So we cancel what waits
 * there, and end the session if this happens again.
 *
 * All locks: a log-in needs some, a commit needs one, and the table of all locks has a fixed size.
 * One session can fill it with advisory locks. Then nobody writes, and no standby tells its state
 * or can be promoted. So we end the sessions that have most of them.
 *
 * The signals come from us, because pg_cancel_backend() reads pg_authid.
 *
 * PostgreSQL looks between two steps of a query whether the session is to end. Some functions take
 * hours for one step, such as the distance of two long paths. So does a long error message that the
 * client does not read. Only SIGKILL ends such a session, and PostgreSQL ends all others with it.
 *
 * While such a session waits for its client, it may keep any of PostgreSQL's inner locks. Then a
 * standby is not promoted, or answers nobody, and no view shows who has the lock. So the kernel
 * tells us which sessions wait for their clients.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/proc_sys.h"

#define BORNE_MS 2000 /* An administrator's VACUUM FULL may wait for somebody, too. */
#define AGAIN_MS 60000
#define DEAF_MS  3000 /* On a busy machine a session may take a while to end. */

/* Together they end well before the cluster gives up a primary that does not answer. */
#define BLIND_MS   12000
#define IN_VAIN_MS 6000

#define LOOK_MS      250
#define PROMOTION_MS 2000 /* A promotion sleeps for so long only if somebody is in its way. */
#define SILENT_MS    5000 /* The same for a standby that answers no status query. */

/*
 * The sessions that wait for a lock on a table of the catalogue (their ids are below 16384) or on a
 * database (1262 is pg_database), while another session waits for the weak lock of a reader there.
 * `OR_HAVE` adds those that have such a lock. A prepared transaction has no pid, and comes last.
 */
#define WAITERS_QUERY(OR_HAVE)                                                        \
    "WITH lock AS MATERIALIZED ("                                                     \
    "SELECT pid, granted, mode, database, coalesce(relation, objid) AS id, locktype," \
    " mode OPERATOR(pg_catalog.=) 'AccessShareLock'"                                  \
    " OR mode OPERATOR(pg_catalog.=) 'RowExclusiveLock' AS is_weak"                   \
    " FROM pg_catalog.pg_lock_status()"                                               \
    " WHERE relation::pg_catalog.int8 OPERATOR(pg_catalog.<) 16384"                   \
    " OR classid::pg_catalog.int8 OPERATOR(pg_catalog.=) 1262)"                       \
    " SELECT DISTINCT strong.pid FROM lock strong JOIN lock weak"                     \
    " ON strong.id OPERATOR(pg_catalog.=) weak.id"                                    \
    " AND strong.database OPERATOR(pg_catalog.=) weak.database"                       \
    " AND strong.locktype OPERATOR(pg_catalog.=) weak.locktype"                       \
    " WHERE weak.is_weak AND NOT weak.granted AND NOT strong.is_weak"                 \
    " AND (NOT strong.granted" OR_HAVE ") ORDER BY strong.pid"

static const char waiters_query[] = WAITERS_QUERY("");

/*
 * The owner of a database may run VACUUM FULL on its catalogue, which can take minutes. It is left
 * alone as long as we can log in, and in other databases. A commit that waits for a standby is left
 * alone, too: PostgreSQL would acknowledge it.
 */
static const char lockers_query[] =
    WAITERS_QUERY(" OR (strong.mode OPERATOR(pg_catalog.=) 'AccessExclusiveLock'"
                  " AND strong.database OPERATOR(pg_catalog.=) ANY (ARRAY("
                  "SELECT '0'::pg_catalog.oid UNION ALL SELECT datid"
                  " FROM pg_catalog.pg_stat_get_activity(pg_catalog.pg_backend_pid())))"
                  " AND NOT EXISTS (SELECT FROM pg_catalog.pg_stat_get_activity(strong.pid)"
                  " WHERE pid OPERATOR(pg_catalog.=) strong.pid"
                  " AND wait_event OPERATOR(pg_catalog.=) 'SyncRep'))");

/* The processes that run code of users: their sessions, but also parallel workers, and autovacuum,
 * which computes the expressions of their indexes. */
#define USERS_PROCESSES                                     \
    "SELECT pid FROM pg_catalog.pg_stat_get_activity(NULL)" \
    " WHERE datid IS NOT NULL AND backend_type OPERATOR(pg_catalog.<>) 'walsender'"

/* Those that have temporary files beside the data. The name of each file has their pid. */
static const char fillers_query[] = USERS_PROCESSES
    " AND pid::pg_catalog.text OPERATOR(pg_catalog.=) ANY (ARRAY("
    "SELECT pg_catalog.substring(name, '^pgsql_tmp([0-9]+)')"
    " FROM pg_catalog.pg_ls_dir('base/pgsql_tmp', true, false) AS file (name))) ORDER BY pid";

/* Those with the most locks: what the others have fills less than half of the table. */
static const char holders_query[] =
    "SELECT pid FROM (SELECT pid, pg_catalog.sum(locks) OVER (ORDER BY locks, pid) AS sum"
    " FROM (SELECT pid, pg_catalog.count(*) AS locks FROM pg_catalog.pg_lock_status()"
    " WHERE NOT fastpath GROUP BY pid) AS held) AS ranked"
    " WHERE sum OPERATOR(pg_catalog.>)"
    " (pg_catalog.current_setting('max_locks_per_transaction')::pg_catalog.numeric"
    " OPERATOR(pg_catalog.*) pg_catalog.current_setting('max_connections')::pg_catalog.numeric"
    " OPERATOR(pg_catalog./) 2) AND pid OPERATOR(pg_catalog.=) ANY (ARRAY(" USERS_PROCESSES
    ")) ORDER BY sum DESC";

/* Did we have to do this a short time ago? */
static bool is_again(const struct local *local)
{
    return local->held.signalled_ms != 0 &&
           time_since(clock_boot_ms(), local->held.signalled_ms) < AGAIN_MS;
}

static pid_t read_pid(const struct sql_result *result, uint32_t row)
{
    const char *cell = sql_cell(result, row, 0);

    return cell == NULL ? 0 : (pid_t)strtol(cell, NULL, 10);
}

static void signal_all(const struct sql_result *result, int signal_number)
{
    for (uint32_t row = 0; row < result->row_count; row++) {
        (void)proc_signal(read_pid(result, row), signal_number); /* It may have ended by itself. */
    }
}

bool held_is_deaf(struct told *told, pid_t first)
{
    /* One that waits for a disk is only slow, and no signal would make it faster. */
    if (first != told->pid || proc_waits_for_disk(first)) {
        *told = (struct told){.pid = first, .since_ms = clock_boot_ms()};
    }
    return first != 0 && time_since(clock_boot_ms(), told->since_ms) >= DEAF_MS;
}

static void kill_if_deaf(struct local *local, struct told *told, pid_t first)
{
    if (held_is_deaf(told, first)) {
        log_error(
            "a session does not end, so it is killed, and PostgreSQL ends with it: pid=%ld",
            (long)first);
        keep_out_begin(local);
        (void)proc_signal(first, SIGKILL);
    }
}

void held_end(struct local *local, const struct sql_result *result, const char *why)
{
    const pid_t first = result->row_count == 0 ? 0 : read_pid(result, 0);

    if (first != 0 && first != local->held.told.pid) {
        log_warning(
            "sessions of users are ended, because %s: %u, pid=%ld", why, result->row_count,
            (long)first);
    }
    signal_all(result, SIGTERM);
    kill_if_deaf(local, &local->held.told, first);
}

void held_end_all(struct local *local, struct told *told, const char *why)
{
    const pid_t server = (pid_t)local->status.server_pid;
    const pid_t oldest = proc_end_clients(server, local->conf->scope, local_superuser(local));

    if (oldest != 0 && oldest != told->pid) {
        log_warning("all clients are ended, because %s: pid=%ld", why, (long)oldest);
    }
    kill_if_deaf(local, told, oldest);
}

/* --- Clients that read nothing. --- */

static bool stands_still(const struct local *local)
{
    const uint64_t now_ms = clock_boot_ms();

    if (local->facts.run != PG_RUN_UP || !local->facts.in_recovery) {
        return false;
    }
    if (promote_is_under_way(local) && local->run == NULL &&
        time_since(now_ms, local->step_ms) >= PROMOTION_MS) {
        return proc_is_asleep(proc_find_child((pid_t)local->status.server_pid, "startup", NULL));
    }
    return !local->facts.sql_ok && !local->watch_refused && local->query_ms != 0 &&
           time_since(now_ms, local->query_ms) >= SILENT_MS;
}

static enum status work_end_unread(struct job *job, struct err *err)
{
    (void)err;
    job->pid = proc_end_unread(job->pid, job->text);
    return STATUS_OK;
}

static void after_end_unread(struct local *local, struct job *job)
{
    struct held *held = &local->held;

    held->unread_ms = clock_boot_ms();
    if (job->pid != 0 && job->pid != held->unread.pid) {
        log_warning(
            "sessions whose clients read nothing are ended, because PostgreSQL stands still: "
            "pid=%ld",
            (long)job->pid);
    }
    kill_if_deaf(local, &held->unread, job->pid);
}

void held_watch_standby(struct local *local)
{
    struct held *held = &local->held;
    struct job *job;

    if (held->unread_ms == TIME_NEVER || time_since(clock_boot_ms(), held->unread_ms) < LOOK_MS) {
        return;
    }
    if (!stands_still(local)) {
        held->unread = (struct told){.pid = 0};
        return;
    }
    held->unread_ms = TIME_NEVER;
    job = job_new(local, work_end_unread, after_end_unread);
    job->pid = (pid_t)local->status.server_pid;
    job->text = strdup(local->conf->scope);
    ASSERT(job->text != NULL);
    job_submit_aside(job);
}

/* --- Locks on the catalogue. --- */

static bool own_role_waits(const struct local *local)
{
    return proc_role_waits(
        (pid_t)local->status.server_pid, local->conf->scope, local_superuser(local));
}

static void on_waiters(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct held *held = &local->held;

    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("%s", result->text); /* Asked again with the next answer. */
        return;
    }
    held->asked_ms = 0;
    held->by_prepared = result->row_count > 0 && read_pid(result, result->row_count - 1) == 0 &&
                        own_role_waits(local);
    if (result->row_count == 0 || read_pid(result, 0) == 0) {
        held->since_ms = 0;
    } else if (held->since_ms == 0) {
        held->since_ms = clock_boot_ms();
    } else if (time_since(clock_boot_ms(), held->since_ms) >= BORNE_MS) {
        if (is_again(local)) {
            held_end(local, result, "their locks on the catalogue kept everybody from logging in");
        } else {
            log_warning(
                "a session kept everybody from logging in by a lock on the catalogue, and its "
                "statement is cancelled, pid=%ld",
                (long)read_pid(result, 0));
            signal_all(result, SIGINT);
        }
        held->signalled_ms = clock_boot_ms();
    }
}

void held_forget(struct local *local)
{
    local->held.since_ms = local->held.asked_ms = 0;
    local->held.by_prepared = false;
}

void held_watch(struct local *local)
{
    /* The status does not show who waits for a lock before he is logged in. */
    const bool is_silent = local->facts.unfit == PG_UNFIT_SILENT;
    struct err err;

    /* A standby refuses such statements at once. */
    if (local->facts.in_recovery || (!local->memory.lock_waits && !is_silent)) {
        held_forget(local);
        return;
    }
    if (local->held.asked_ms == 0) {
        local->held.asked_ms = clock_boot_ms();
    }
    if (sql_query(
            local->watch, is_silent ? lockers_query : waiters_query, LOCAL_QUERY_MS, on_waiters,
            local, &err) != STATUS_OK) {
        log_debug("%s", err.text);
    }
}

/* Our question reads the catalogue, too. The status query does so only after many changes of it. */
static bool is_blind(const struct local *local)
{
    const uint64_t now_ms = clock_boot_ms();

    return (local->query_ms != 0 && time_since(now_ms, local->query_ms) >= BLIND_MS) ||
           (local->facts.unfit == PG_UNFIT_SILENT && local->held.asked_ms != 0 &&
            time_since(now_ms, local->held.asked_ms) >= BLIND_MS);
}

static void end_busy(struct local *local)
{
    const pid_t oldest =
        proc_end_busy((pid_t)local->status.server_pid, local->conf->scope, local_superuser(local));

    if (oldest != 0 && oldest != local->held.busy.pid) {
        log_warning(
            "all clients that are not idle are ended, because one has locked the catalogue, and "
            "nobody can ask which one: pid=%ld",
            (long)oldest);
    }
    kill_if_deaf(local, &local->held.busy, oldest);
}

/* A client can look idle while it has a lock, and idle ones can take the place of those that were
 * ended. So in the end none is spared: the next primary would not have them either. */
void held_watch_primary(struct local *local)
{
    struct held *held = &local->held;
    const bool blind = is_blind(local);

    if (blind) {
        held->by_prepared = false; /* It may have ended. */
    } else if (local->facts.unfit != PG_UNFIT_SILENT || held->by_prepared) {
        held->busy_ms = 0;
    }
    if (!local->facts.writable || local->dynamic.pause || (!blind && held->busy_ms == 0) ||
        !own_role_waits(local)) {
        held->busy = (struct told){.pid = 0};
        return;
    }
    held->busy_ms = held->busy_ms == 0 ? clock_boot_ms() : held->busy_ms;
    if (time_since(clock_boot_ms(), held->busy_ms) < IN_VAIN_MS) {
        end_busy(local);
    } else {
        held_end_all(local, &held->busy, "the catalogue is still locked");
    }
}

/* --- All locks. --- */

static void on_holders(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    /* It has to read the catalogue again, as all sessions do after a promotion, and cannot. */
    if (result->failure == SQL_FAILURE_FULL) {
        log_warning(
            "users have all locks that there are: all their sessions are ended. If this goes on, "
            "prepared transactions have them: raise max_locks_per_transaction, restart PostgreSQL, "
            "and roll them back");
        kill_if_deaf(
            local, &local->held.told,
            proc_end_clients(
                (pid_t)local->status.server_pid, local->conf->scope, local_superuser(local)));
        return;
    }
    if (result->failure != SQL_FAILURE_NONE) {
        log_warning("it is not known who has all locks: %s", result->text);
        return;
    }
    if (result->row_count > 0) {
        local->held.signalled_ms = clock_boot_ms();
    }
    held_end(local, result, "they had most of the locks that there are");
}

void held_make_room(struct local *local)
{
    struct err err;

    if (watch_is_up(local) &&
        sql_query(local->watch, holders_query, LOCAL_QUERY_MS, on_holders, local, &err) !=
            STATUS_OK) {
        log_debug("%s", err.text); /* The next log-in that fails asks again. */
    }
}

/* --- A volume that is full. --- */

static void on_fillers(void *owner, const struct sql_result *result)
{
    if (result->failure != SQL_FAILURE_NONE) {
        log_warning("it is not known who has temporary files: %s", result->text);
        return;
    }
    held_end(owner, result, "their temporary files leave no room for the settings of PostgreSQL");
}

void held_free_disk(struct local *local)
{
    struct err err;

    if (watch_is_up(local) &&
        sql_query(local->watch, fillers_query, LOCAL_QUERY_MS, on_fillers, local, &err) !=
            STATUS_OK) {
        log_debug("%s", err.text); /* The next write that fails asks again. */
    }
}
