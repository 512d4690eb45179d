/*
 * Finds the sessions that keep everybody else from logging in. Every user can do so. sessions_uv.c
 * decides whether they are ended.
 *
 * Locks on the catalogue: a log-in reads pg_database, pg_authid and other tables. It stands in line
 * behind a session that waits for an exclusive lock on one of them. CREATE RULE and DROP DATABASE
 * ask for this lock first, and for the rights of the user afterwards. They wait if another session
 * of the same user has read the table and keeps its transaction open. So we cancel what waits
 * there, and end the session if this happens again. The sessions that it waits for stay.
 *
 * All locks: a log-in needs some, a commit needs one, and the table of all locks has a fixed size.
 * One session can fill it with advisory locks. Then nobody writes, and no standby tells its state
 * or can be promoted. So we end the sessions that have most of them.
 *
 * While a session waits for its client, it may keep any of PostgreSQL's inner locks. Then a standby
 * is not promoted, or answers nobody, and no view shows who has the lock. So the kernel tells us
 * which sessions wait for their clients.
 */
#include "pgctl/local/monitor/health/held_uv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/monitor/health/probe_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/sessions_uv.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/sql/blockers.h"

LOCAL_STATE(held);

#define BORNE_MS 2000 /* An administrator's VACUUM FULL may wait for somebody, too. */
#define AGAIN_MS 60000

/* Nobody can be asked for this long, and then the likely sessions are ended in vain for this long.
 */
#define BLIND_MS   12000
#define IN_VAIN_MS 6000

#define PID_TEXT_SIZE 12

#define LOOK_MS      250
#define PROMOTION_MS 2000 /* A promotion sleeps for so long only if somebody is in its way. */
#define SILENT_MS    5000 /* The same for a standby that answers no status query. */

/*
 * The sessions that wait for a lock on a table of the catalogue (their ids are below 16384) or on a
 * database (1262 is pg_database), while another session waits for the weak lock of a reader there.
 * `OR_HAVE` adds those that have such a lock. A prepared transaction has no pid, and comes last.
 * The second column has a session for which it waits.
 */
#define WAITERS_QUERY(OR_HAVE)                                                        \
    "WITH lock AS MATERIALIZED ("                                                     \
    "SELECT pid, granted, mode, database, coalesce(relation, objid) AS id, locktype," \
    " mode OPERATOR(pg_catalog.=) 'AccessShareLock'"                                  \
    " OR mode OPERATOR(pg_catalog.=) 'RowExclusiveLock' AS is_weak"                   \
    " FROM pg_catalog.pg_lock_status()"                                               \
    " WHERE relation::pg_catalog.int8 OPERATOR(pg_catalog.<) 16384"                   \
    " OR classid::pg_catalog.int8 OPERATOR(pg_catalog.=) 1262)"                       \
    " SELECT DISTINCT strong.pid, (pg_catalog.pg_blocking_pids(strong.pid))[1]"       \
    " FROM lock strong JOIN lock weak"                                                \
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
    return local->held->signalled_ms != 0 &&
           time_since(clock_boot_ms(), local->held->signalled_ms) < AGAIN_MS;
}

static pid_t read_pid(const struct sql_result *result, uint32_t row)
{
    const char *cell = sql_cell(result, row, 0);

    return cell == NULL ? 0 : (pid_t)strtol(cell, NULL, 10);
}

/* --- Clients that read nothing. --- */

/* A server that waits for its disk or for a lock of the primary gains nothing if sessions end. */
static bool stands_still(const struct local *local)
{
    const uint64_t now_ms = clock_boot_ms();

    if (local->facts.run != PG_RUN_UP || !local->facts.in_recovery) {
        return false;
    }
    if (promote_is_under_way(local) && local->run == NULL &&
        time_since(now_ms, local->step_ms) >= PROMOTION_MS) {
        return proc_is_asleep(children_find(local, "startup", NULL));
    }
    return !local->facts.sql_ok && !local->watch_refused && local->query_ms != 0 &&
           time_since(now_ms, local->watcher->answered_ms) >= SILENT_MS &&
           !local->facts.waits_for_disk &&
           (sessions_change_is_under_way(local) || !sessions_wait_for_lock(local));
}

struct find_unread_args {
    pid_t pid;
};

/* job->text has the name of the cluster, and then the pids with blanks between them. */
static enum status work_find_unread(struct job *job, struct err *err)
{
    struct find_unread_args *args = job_args(job, sizeof *args);
    const struct proc_sessions all = proc_list_sessions(args->pid, job->text);
    const size_t size = ((size_t)all.count + 1) * PID_TEXT_SIZE;
    struct text pids;

    (void)err;
    free(job->text);
    job->text = calloc(1, size);
    ASSERT(job->text != NULL);
    text_init(&pids, job->text, size);
    for (uint32_t i = 0; i < all.count; i++) {
        if (proc_is_unread(all.items[i].pid)) {
            text_addf(&pids, "%ld ", (long)all.items[i].pid);
        }
    }
    free(all.items);
    return STATUS_OK;
}

static void after_find_unread(struct local *local, struct job *job)
{
    const struct obstacle obstacle = {
        .what = "all of PostgreSQL (its client is not reading)",
        .holds_change = sessions_change_is_under_way(local),
        .told = &local->held->unread,
    };
    pid_t *pids = calloc(strlen(job->text) + 1, sizeof *pids);
    char *rest = job->text;
    uint32_t count = 0;

    ASSERT(pids != NULL);
    local->held->unread_ms = clock_boot_ms();
    while ((pids[count] = (pid_t)strtol(rest, &rest, 10)) != 0) {
        count++;
    }
    if (!local->closing && stands_still(local)) {
        (void)sessions_end(local, pids, count, &obstacle);
    }
    free(pids);
}

void held_watch_standby(struct local *local)
{
    struct held *held = local->held;
    struct job *job;
    struct find_unread_args *args;

    if (held->unread_ms == TIME_NEVER || time_since(clock_boot_ms(), held->unread_ms) < LOOK_MS) {
        return;
    }
    if (!stands_still(local)) {
        held->unread = (struct told){.pid = 0};
        return;
    }
    held->unread_ms = TIME_NEVER;
    job = job_new(local, work_find_unread, after_find_unread);
    args = job_args(job, sizeof *args);
    args->pid = (pid_t)local->status.server_pid;
    job->text = strdup(local->conf->scope);
    ASSERT(job->text != NULL);
    job_submit_aside(job);
}

/* --- Locks on the catalogue. --- */

#define CATALOGUE "logins (with a lock on the catalog)"

static void end_waiters(struct local *local, const struct sql_result *result)
{
    const char *ahead = sql_cell(result, 0, 1);
    char what[PG_TEXT_SIZE] = CATALOGUE;
    const struct obstacle obstacle = {
        .what = what,
        .only_cancel = !is_again(local),
        .told = is_again(local) ? &local->held->told : NULL,
    };

    if (ahead != NULL && text_equal(ahead, "0")) {
        text_copy_cut(what, sizeof what, CATALOGUE ", behind a prepared transaction");
    } else if (ahead != NULL && result->row_count == 1) {
        (void)snprintf(what, sizeof what, CATALOGUE ", behind session %s", ahead);
    }
    if (sessions_end_rows(local, result, &obstacle)) {
        local->held->signalled_ms = clock_boot_ms();
    }
}

static void on_waiters(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct held *held = local->held;

    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("%s", result->text); /* Asked again with the next answer. */
        return;
    }
    local->watcher->held_asked_ms = 0;
    held->has_blocker = result->row_count > 0;
    held->by_prepared = held->has_blocker && read_pid(result, result->row_count - 1) == 0 &&
                        sessions_wait_for_lock(local);
    if (held->by_prepared) {
        sessions_tell(local, FINDING_CATALOGUE_LOCKED_BY_PREPARED);
    }
    if (result->row_count == 0 || read_pid(result, 0) == 0 || held->by_prepared) {
        held->since_ms = 0;
    } else if (held->since_ms == 0) {
        held->since_ms = clock_boot_ms();
    } else if (time_since(clock_boot_ms(), held->since_ms) >= BORNE_MS) {
        end_waiters(local, result);
    }
}

void held_forget(struct local *local)
{
    local->held->since_ms = local->watcher->held_asked_ms = 0;
    local->held->by_prepared = local->held->has_blocker = false;
}

static bool login_hangs(const struct local *local)
{
    return local->facts.unfit == PG_UNFIT_SILENT || local->probe->is_blocked;
}

void held_watch(struct local *local)
{
    /* The status does not show who waits for a lock before he is logged in. */
    const bool is_silent = login_hangs(local);

    /* A standby refuses such statements at once. */
    if (local->facts.in_recovery || (!local->up.memory.lock_waits && !is_silent)) {
        held_forget(local);
        return;
    }
    if (local->watcher->held_asked_ms == 0) {
        local->watcher->held_asked_ms = clock_boot_ms();
    }
    (void)watch_ask(local, is_silent ? lockers_query : waiters_query, on_waiters);
}

/* Our question reads the catalogue, too. The status query does so only after many changes of it. */
static bool is_blind_for(const struct local *local, uint64_t span_ms)
{
    const uint64_t now_ms = clock_boot_ms();

    return (local->query_ms != 0 && time_since(now_ms, local->query_ms) >= span_ms) ||
           (login_hangs(local) && local->watcher->held_asked_ms != 0 &&
            time_since(now_ms, local->watcher->held_asked_ms) >= span_ms);
}

static bool may_want_lock(const struct proc_session *session)
{
    return session->activity[0] != '\0' && !proc_session_reads(session) &&
           !blocker_is_login(session->activity);
}

static bool is_nobody(const struct proc_session *session)
{
    (void)session;
    return false;
}

/* At first people only hear of it. A client can look idle while it has a lock, and idle ones can
 * take the place of those that were ended. So in the end no ordinary user is spared. */
void held_watch_primary(struct local *local)
{
    struct held *held = local->held;
    const struct obstacle obstacle = {
        .what = CATALOGUE ", as far as the daemon can tell", .told = &held->busy};
    const bool is_due = is_blind_for(local, BLIND_MS);
    session_test *is_suspect = is_nobody;

    if (is_due) {
        held->by_prepared = false; /* It may have ended. */
    } else if (!login_hangs(local) || held->by_prepared) {
        held->busy_ms = 0;
    }
    if (!local->facts.writable || (!is_blind_for(local, SILENT_MS) && held->busy_ms == 0) ||
        !sessions_wait_for_lock(local)) {
        held->busy = (struct told){.pid = 0};
        return;
    }
    if (is_due || held->busy_ms != 0) {
        held->busy_ms = held->busy_ms == 0 ? clock_boot_ms() : held->busy_ms;
        is_suspect = time_since(clock_boot_ms(), held->busy_ms) < IN_VAIN_MS ? may_want_lock : NULL;
    }
    if (!sessions_end_suspects(local, is_suspect, &obstacle) &&
        !problem_stands(local, TOPIC_LOCKS)) {
        sessions_tell(local, FINDING_CATALOGUE_LOCKED);
    }
    sessions_tell_again(local); /* It stays true while the lock lasts. */
}

/* --- All locks. --- */

static void on_holders(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    const struct obstacle obstacle = {
        .what = "logins (with more locks than max_locks_per_transaction allows for)",
        .holds_change = sessions_change_is_under_way(local),
        .told = &local->held->told,
    };

    /* It has to read the catalogue again, as all sessions do after a promotion, and cannot. */
    if (result->failure == SQL_FAILURE_FULL) {
        if (sessions_end_suspects(local, NULL, &obstacle)) {
            log_warning("the lock table is full. If this persists, prepared transactions hold the "
                        "locks: raise max_locks_per_transaction, restart PostgreSQL, and roll back "
                        "those transactions");
        }
    } else if (result->failure != SQL_FAILURE_NONE) {
        watch_warn(
            local,
            "the lock table is full, and the query for the sessions that hold the locks failed",
            result);
    } else if (sessions_end_rows(local, result, &obstacle)) {
        local->held->signalled_ms = clock_boot_ms();
    }
}

void held_make_room(struct local *local)
{
    if (watch_is_up(local)) {
        (void)watch_ask(
            local, holders_query, on_holders); /* The next log-in that fails asks again. */
    }
}

/* --- A volume that is full. --- */

static void on_fillers(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    const struct obstacle obstacle = {
        .what = "new settings (by filling the disk with temporary files)",
        .holds_change = sessions_change_is_under_way(local),
        .told = &local->held->told,
    };

    if (result->failure != SQL_FAILURE_NONE) {
        watch_warn(local, "could not find the sessions that have temporary files", result);
        return;
    }
    (void)sessions_end_rows(local, result, &obstacle);
}

void held_free_disk(struct local *local)
{
    if (watch_is_up(local)) {
        (void)watch_ask(
            local, fillers_query, on_fillers); /* The next write that fails asks again. */
    }
}
