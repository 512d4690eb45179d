/*
 * Whether clients are served by a server that lives.
 *
 * The session of the status query tells little about it: it goes on when the data directory is gone
 * and when nobody else can log in. But to try it out costs something, and to commit writes. So we
 * look for signs that are free, and log in once in a while. Only after a sign we also commit.
 *
 * One log-in at a time, and it has all the time that it needs: a server that is slow under load is
 * seen to answer in the end, and one that hangs does not collect our sessions. For how long the
 * cluster bears a server that is not fit to serve, ha/member/unfit.c decides.
 *
 * A server whose log-ins wait for a lock is fit. It does what a session has asked of it, and to
 * replace it would end that session's work and everybody else's.
 */
#include "pgctl/local/monitor/health/probe_uv.h"

#include <signal.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_disk_sys.h"
#include "pgctl/datadir/files_places_sys.h"
#include "pgctl/datadir/files_volume_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/health/held_uv.h"
#include "pgctl/local/monitor/health/libraries_uv.h"
#include "pgctl/local/monitor/health/sync_time_uv.h"
#include "pgctl/local/monitor/health/tablespaces_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/record_uv.h"
#include "pgctl/local/service/sessions_uv.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/sql/fitness.h"
#include "pgctl/sql/session.h"

LOCAL_STATE(probe);

#define LOGIN_EVERY_MS 30000  /* Without a sign. */
#define AGAIN_MS       5000   /* With one. */
#define PATIENCE_MS    600000 /* Then the log-in was lost on its way. */
#define CATCH_UP_MS    10000  /* After its disk has stood still. */

#define SILENT_MS FITNESS_SILENT_MS

#define ROOM_SEGMENTS 3 /* A promotion copies one, and the next one is needed soon. */

/* --- The verdict. --- */

static bool is_silent(const struct probe *probe)
{
    return (probe->sql != NULL && time_since(clock_boot_ms(), probe->began_ms) >= SILENT_MS) ||
           probe->last == SQL_FAILURE_TIMEOUT;
}

/* The session that has the lock may itself wait for a disk that hangs. That is no excuse. */
static bool is_blocked(const struct local *local)
{
    const struct probe *probe = local->probe;

    if (probe->last == SQL_FAILURE_FULL && !is_silent(probe)) {
        return problem_stands(local, TOPIC_LOCKS);
    }
    if (!is_silent(probe) || local->facts.waits_for_disk ||
        proc_is_stopped((pid_t)local->status.server_pid)) {
        return false;
    }
    /* PostgreSQL ends a log-in after authentication_timeout. The next one shows whether it lasts.
     */
    if (probe->sql == NULL || time_since(clock_boot_ms(), probe->began_ms) < SILENT_MS) {
        return probe->is_blocked;
    }
    return (local->held->has_blocker && local->facts.sql_ok) || sessions_wait_for_lock(local);
}

/* A primary has its other tables to serve. Only temp_tablespaces concerns all its clients, and a
 * refusal of their log-ins is worse than that. */
static const char *find_lacked(const struct local *local)
{
    const struct probe *probe = local->probe;

    if (local->facts.in_recovery) {
        return probe->lacked[0] != '\0' ? probe->lacked : NULL;
    }
    return probe->refusal.why[0] == '\0' ? tablespaces_failed_temp(local) : NULL;
}

static enum pg_unfit judge(const struct local *local, char why[PG_TEXT_SIZE])
{
    const struct probe *probe = local->probe;
    const struct fitness_signs signs = {
        .shuts_down = probe->shuts_down,
        .lost = probe->lost,
        .lacked = find_lacked(local),
        .disk_error = probe->why_failed,
        .has_status = local->facts.sql_ok,
        .wal_stood_ms = local->facts.wal_stood_ms,
        .commits = probe->writes,
        .is_silent = is_silent(probe),
        .is_damaged = probe->last == SQL_FAILURE_DAMAGE,
        .is_full = probe->last == SQL_FAILURE_FULL,
        .is_blocked = probe->is_blocked,
        .error = probe->why,
        .refusal = probe->refusal.why[0] != '\0' ? probe->refusal.why : NULL,
    };

    return fitness_judge(&signs, why);
}

static void tell(struct local *local)
{
    struct pg_facts *facts = &local->facts;
    char why[PG_TEXT_SIZE];
    struct probe *probe = local->probe;
    enum pg_unfit unfit;

    probe->is_blocked = is_blocked(local);
    probe->blocked_ms = probe->is_blocked ? clock_boot_ms() : probe->blocked_ms;
    unfit = judge(local, why);
    if (unfit == facts->unfit && text_equal(why, facts->why_unfit)) {
        return;
    }
    if (unfit == PG_FIT) {
        facts->unfit_since_ms = 0;
        if (!local->start.stop_asked) { /* A stop ends our log-in, too. */
            log_info("PostgreSQL is serving again");
        }
    } else {
        /* A refusal or a lack may have been borne for hours. What comes after it gets its own time.
         */
        if (facts->unfit == PG_FIT || facts->unfit == PG_UNFIT_REFUSING ||
            facts->unfit == PG_UNFIT_LACKING) {
            facts->unfit_since_ms = unfit == PG_UNFIT_SILENT && probe->sql != NULL
                                        ? u64_max(probe->began_ms, probe->blocked_ms)
                                        : clock_boot_ms();
        }
        log_warning("PostgreSQL is running, but cannot serve: %s", why);
    }
    facts->unfit = unfit;
    text_copy_cut(facts->why_unfit, sizeof facts->why_unfit, why);
    local_flush(local);
}

/* --- The log-in, and the commit. --- */

static void end(struct local *local, enum sql_failure failure, const char *why)
{
    struct probe *probe = local->probe;

    probe->last = failure;
    text_copy_cut(probe->why, sizeof probe->why, why);
    probe->ended_ms = clock_boot_ms();
    connect_close(&probe->sql);
    if (failure == SQL_FAILURE_FULL) {
        held_make_room(local);
    }
    tell(local);
}

static void on_committed(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure == SQL_FAILURE_NONE) {
        local->facts.probe_committed_ms = clock_boot_ms();
    }
    end(local, result->failure, result->text);
}

static void on_connected(void *owner)
{
    struct local *local = owner;
    struct err err;

    connect_note_success(local);
    if (!local->probe->writes) {
        end(local, SQL_FAILURE_NONE, "");
    } else if (
        sql_query(
            local->probe->sql, SESSION_COMMIT_MESSAGE("'probe'"), 0, on_committed, local, &err) !=
        STATUS_OK) {
        end(local, SQL_FAILURE_OTHER, err.text);
    }
}

static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    struct local *local = owner;

    if (local->probe->sql != NULL) { /* Else its commit has failed, which said so. */
        refusal_note(local, failure);
        /* The next log-in goes the other way, if there is one. */
        if (!connect_other_way(local, local->probe->sql, failure, err->text) &&
            failure == SQL_FAILURE_AUTH) {
            libraries_ask_soon(local); /* That log-in tells people. */
        }
        end(local, failure, err->text);
    }
}

static const struct sql_events probe_events = {
    .connected = on_connected,
    .failed = on_failed,
    .closed = connect_on_closed,
};

static void begin(struct local *local, bool writes)
{
    const struct connect_limits limits = {.connect_ms = PATIENCE_MS};
    struct probe *probe = local->probe;
    struct err err;

    probe->writes = writes;
    probe->began_ms = clock_boot_ms();
    if (connect_here(local, limits, &probe_events, &probe->sql, &err) != STATUS_OK) {
        end(local, SQL_FAILURE_OTHER, err.text);
    }
}

static bool logs_in_by_tcp(const struct probe *probe)
{
    return probe->sql != NULL && !sql_is_by_socket(probe->sql) && sql_backend_pid(probe->sql) == 0;
}

/* What holds up TCP alone, such as LDAP, would hold up the next primary too. A refusal at the
 * socket is not enough for this, because a server whose disk hangs refuses as quickly. */
void probe_note_open_socket(struct local *local)
{
    if (logs_in_by_tcp(local->probe)) {
        connect_close(&local->probe->sql);
        begin(local, local->probe->writes);
    }
}

/* --- Other files in the place of those of a server that runs. --- */

struct end_covered_args {
    uint64_t start_wall_ms; /* Of the server. */
    bool is_spoilt;         /* See files_end_covered(). */
};

static enum status work_end_covered(struct job *job, struct err *err)
{
    struct end_covered_args *args = job_args(job, sizeof *args);

    return files_end_covered(&job->files, job->text, args->start_wall_ms, &args->is_spoilt, err);
}

static void after_end_covered(struct local *local, struct job *job)
{
    struct end_covered_args *args = job_args(job, sizeof *args);

    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
    }
    if (args->is_spoilt) {
        log_error("the data directory was replaced while PostgreSQL was running, and PostgreSQL "
                  "overwrote global/pg_control in the new directory, so it must not be started: "
                  "run `pgbatonctl reinit` to replace the data directory");
    }
    local->control_known = false;
    local->up.control_mtime_ns = 0;
    local_announce(local, NEWS_LOOK_WANTED);
}

void watch_end_covered(struct local *local)
{
    const pid_t server = (pid_t)local->status.server_pid;
    char used_dir[PATH_MAX];
    struct job *job;
    struct end_covered_args *args;

    if (!proc_read_link(server, "cwd", used_dir) || !proc_signal(server, SIGKILL)) {
        return;
    }
    log_error(
        "a different data directory was mounted or copied to \"%s\"; killing PostgreSQL, which "
        "would otherwise write to it",
        local->files.data_dir);
    job = job_new(local, work_end_covered, after_end_covered);
    args = job_args(job, sizeof *args);
    job->text = strdup(used_dir);
    ASSERT(job->text != NULL);
    args->start_wall_ms = local->facts.postmaster_start_wall_ms; /* 0 counts as spoilt. */
    job_submit(job);
}

/* --- Signs. --- */

static void note_wait(uint64_t *since_ms, bool waits, bool has_moved, uint64_t now_ms)
{
    if (!waits) {
        *since_ms = 0;
    } else if (*since_ms == 0 || has_moved) {
        *since_ms = now_ms;
    }
}

/* The WAL of an open transaction may stay unflushed for 15 s, because nobody needs it on the disk.
 * That is a reason to try a commit, but it says nothing about the disk. */
void probe_note_status(struct local *local)
{
    struct probe *probe = local->probe;
    const struct facts_pq *memory = &local->up.memory;
    const bool has_moved = probe->flushed_lsn != local->facts.position.lsn;
    const uint64_t now_ms = clock_boot_ms();

    note_wait(&probe->stalled_ms, memory->wal_waits, has_moved, now_ms);
    note_wait(&probe->stuck_ms, memory->wal_waits && memory->flush_waits, has_moved, now_ms);
    probe->flushed_lsn = local->facts.position.lsn;
    local->facts.wal_stood_ms = probe->stuck_ms == 0 ? 0 : time_since(now_ms, probe->stuck_ms);
}

static bool has_sign(const struct local *local)
{
    const struct probe *probe = local->probe;
    const uint64_t now_ms = clock_boot_ms();

    return probe->last != SQL_FAILURE_NONE || time_since(now_ms, local->query_ms) >= SILENT_MS ||
           (probe->stalled_ms != 0 && time_since(now_ms, probe->stalled_ms) >= SILENT_MS) ||
           (local->watcher->held_asked_ms != 0 &&
            time_since(now_ms, local->watcher->held_asked_ms) >= SILENT_MS) ||
           (probe->look_running && time_since(now_ms, probe->look_ms) >= SILENT_MS) ||
           proc_is_stopped((pid_t)local->status.server_pid);
}

struct look_args {
    pid_t pid;
    pid_t receiver_pid;
    struct wal_shape shape;
    bool is_covered; /* See files_are_covered(). */
    bool lacks_room; /* See files_wal_lacks_room(). */
    enum files_server server;
    struct files_missing lacked;
    char lost[PG_NAME_SIZE]; /* See files_find_lost(). */
};

/* Somebody has made room in pg_wal. The receiver would go on confirming commits that are in no
 * file, and a promotion would fail. The next receiver gets the segment anew. */
static void renew_deleted_wal(struct job *job)
{
    struct look_args *args = job_args(job, sizeof *args);

    if (args->receiver_pid != 0 && files_open_wal_is_deleted(&job->files, args->receiver_pid) &&
        proc_find_child(args->pid, "walreceiver", NULL) == args->receiver_pid &&
        proc_signal(args->receiver_pid, SIGTERM)) {
        log_warning("the WAL segment that this replica is receiving was deleted; fetching it "
                    "again. Never delete files in pg_wal");
    }
}

static enum status work_look(struct job *job, struct err *err)
{
    struct look_args *args = job_args(job, sizeof *args);
    struct files_socket socket;
    enum status status;

    args->is_covered = files_are_covered(&job->files, args->pid);
    if (args->is_covered) {
        return STATUS_OK;
    }
    renew_deleted_wal(job);
    args->lacks_room =
        files_wal_lacks_room(&job->files, (uint64_t)args->shape.segment_bytes * ROOM_SEGMENTS);
    args->server = files_ask_server(&job->files, args->pid, &socket);
    files_find_lost(&job->files, args->pid, args->lost);
    status = files_find_missing_tablespace(&job->files, 0, &args->lacked, err);
    /* Somebody may have made a tablespace. */
    return status == STATUS_OK ? files_keep_places(&job->files, err) : status;
}

static void note_room(struct local *local, bool lacks_room)
{
    if (lacks_room != local->facts.wal_lacks_room) {
        if (lacks_room) {
            log_warning("the volume of pg_wal is almost full");
        }
        local->facts.wal_lacks_room = lacks_room;
        local_flush(local);
    }
}

static void after_look(struct local *local, struct job *job)
{
    struct look_args *args = job_args(job, sizeof *args);
    struct probe *probe = local->probe;

    probe->look_running = false;
    if (args->is_covered && args->pid == (pid_t)local->status.server_pid) {
        watch_end_covered(local);
        return;
    }
    watch_note_places(local, job);
    note_room(local, args->lacks_room);
    if (local->facts.run == PG_RUN_UP && args->pid == (pid_t)local->status.server_pid) {
        probe->shuts_down = args->server == FILES_SERVER_ENDING;
        text_copy_cut(probe->lost, sizeof probe->lost, args->lost);
        text_copy_short(probe->lacked, sizeof probe->lacked, args->lacked.folder);
        local->facts.lacked_tablespaces = args->lacked.tablespaces | PG_LACKS_NONE;
        tablespaces_note_missing(local, &args->lacked);
        tell(local);
    }
}

static void look(struct local *local)
{
    local->probe->look_running = true;
    local->probe->look_ms = clock_boot_ms();
    job_submit(JOB_NEW(
        local, work_look, after_look,
        (struct look_args){
            .pid = (pid_t)local->status.server_pid,
            .receiver_pid = local->dynamic.pause ? 0 : local->up.memory.receiver_pid,
            .shape.segment_bytes = local->control.segment_bytes,
        }));
}

struct sync_args {
    pid_t pid;
    char lost[PG_NAME_SIZE]; /* See files_find_lost(). */
};

static enum status work_sync(struct job *job, struct err *err)
{
    struct sync_args *args = job_args(job, sizeof *args);

    files_find_unreadable(&job->files, args->lost);
    return files_try_tablespaces(&job->files, err);
}

static void after_sync(struct local *local, struct job *job)
{
    struct sync_args *args = job_args(job, sizeof *args);
    struct probe *probe = local->probe;
    const bool is_same = local->facts.writable && args->pid == (pid_t)local->status.server_pid;

    probe->sync_running = false;
    if (!text_equal(local->facts.unreadable, args->lost)) {
        text_copy_cut(local->facts.unreadable, sizeof local->facts.unreadable, args->lost);
        local_flush(local);
    }
    text_copy_cut(
        probe->why_failed, sizeof probe->why_failed,
        is_same && job->status == STATUS_CORRUPT ? job->err.text : "");
}

/* Neither a log-in nor a commit of ours touches them. */
static void try_tablespaces(struct local *local)
{
    local->probe->sync_running = true;
    local->probe->sync_ms = clock_boot_ms();
    job_submit_aside(JOB_NEW(
        local, work_sync, after_sync, (struct sync_args){.pid = (pid_t)local->status.server_pid}));
}

/* A disk that comes back has work waiting, and our commit comes after it. The time in which the
 * server may be silent must not end before that. */
static void grant_time_to_catch_up(struct local *local)
{
    const uint64_t timeout_ms = (uint64_t)local->dynamic.primary_probe_timeout_ms;
    const uint64_t used_ms = timeout_ms - u64_min(timeout_ms, CATCH_UP_MS);
    const uint64_t now_ms = clock_boot_ms();

    if (time_since(now_ms, local->facts.unfit_since_ms) > used_ms) {
        local->facts.unfit_since_ms = now_ms - used_ms;
    }
}

static void note_disk(struct local *local, bool waits)
{
    struct pg_facts *facts = &local->facts;

    if (waits != facts->waits_for_disk) {
        if (!waits && facts->unfit == PG_UNFIT_SILENT) {
            grant_time_to_catch_up(local);
        }
        facts->waits_for_disk = waits;
        local_flush(local);
    }
}

static bool has_not_come_back(const struct local *local)
{
    const struct pg_facts *facts = &local->facts;

    return local->probe->sql != NULL || facts->unfit == PG_UNFIT_SILENT ||
           facts->wal_stood_ms > 0 || !facts->sql_ok;
}

struct disk_args {
    pid_t server;
    pid_t pid; /* See proc_disk_stands_still(). */
    uint64_t switches;
    bool waits;
};

static enum status work_disk(struct job *job, struct err *err)
{
    struct disk_args *args = job_args(job, sizeof *args);

    (void)err;
    args->waits = proc_disk_stands_still(args->server, &args->pid, &args->switches);
    return STATUS_OK;
}

static void after_disk(struct local *local, struct job *job)
{
    const struct disk_args *args = job_args(job, sizeof *args);
    struct probe *probe = local->probe;

    probe->disk_running = false;
    if (local->facts.run == PG_RUN_UP && args->server == (pid_t)local->status.server_pid) {
        probe->disk_pid = args->pid;
        probe->disk_switches = args->switches;
        note_disk(local, args->waits && has_not_come_back(local));
    }
}

/* This looks at all processes, so it does so only while something has not come back. */
static void watch_disk(struct local *local)
{
    struct probe *probe = local->probe;

    if (!has_not_come_back(local)) {
        note_disk(local, false);
        return;
    }
    if (probe->sql != NULL) {
        children_want_sessions(local); /* is_blocked() asks next. */
    }
    if (!probe->disk_running) {
        probe->disk_running = true;
        job_submit_aside(JOB_NEW(
            local, work_disk, after_disk,
            (struct disk_args){
                .server = (pid_t)local->status.server_pid,
                .pid = probe->disk_pid,
                .switches = probe->disk_switches,
            }));
    }
}

void probe_tick(struct local *local)
{
    struct probe *probe = local->probe;
    const uint64_t now_ms = clock_boot_ms();
    const bool changes = local->busy && local->action.kind != PG_ACTION_PREPARE_STOP;

    if (local->facts.run != PG_RUN_UP || changes) {
        return;
    }
    watch_disk(local);
    sync_time_tick(local);
    refusal_tick(local);
    if (!probe->look_running && time_since(now_ms, probe->look_ms) >= LOCAL_TICK_MS) {
        look(local);
    }
    if (local->facts.writable && !probe->sync_running &&
        time_since(now_ms, probe->sync_ms) >= AGAIN_MS) {
        try_tablespaces(local);
    }
    if (local->facts.writable && probe->sql == NULL) {
        const bool is_suspect = has_sign(local);

        if (time_since(now_ms, probe->ended_ms) >= (is_suspect ? AGAIN_MS : LOGIN_EVERY_MS)) {
            begin(local, is_suspect);
        }
    } else if (logs_in_by_tcp(probe) && is_silent(probe)) {
        libraries_ask_soon(local); /* That log-in gives up in time, and then tries the socket. */
    }
    tell(local);
}

void probe_forget(struct local *local)
{
    struct probe *probe = local->probe;

    connect_close(&probe->sql);
    refusal_forget(local);
    *probe = (struct probe){
        .refusal = probe->refusal,
        .look_running = probe->look_running,
        .look_ms = probe->look_ms,
        .sync_running = probe->sync_running,
        .disk_running = probe->disk_running,
        .ended_ms = clock_boot_ms(),
    };
    local->facts.unfit = PG_FIT;
    local->facts.unfit_since_ms = 0;
    local->facts.why_unfit[0] = '\0';
    local->facts.wal_stood_ms = local->facts.disk_sync_took_ms = 0;
    local->facts.waits_for_disk = false;
}
