/*
 * Facts: what the guard says, the status query. A look at the data directory: look_uv.c.
 *
 * The tick is slow in peace, quick while a change is under way. Events of the guard come by
 * themselves; a postmaster that dies is known at once.
 */
#include "pgctl/local/watch_uv.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "base/words.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_left_sys.h"
#include "pgctl/format/ended.h"
#include "pgctl/format/trial.h"
#include "pgctl/guard_proto.h"
#include "pgctl/local/action/failed_uv.h"
#include "pgctl/local/action/make_room_uv.h"
#include "pgctl/local/archive/runner_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/drift/rights_uv.h"
#include "pgctl/local/monitor/health/crash_uv.h"
#include "pgctl/local/monitor/health/disk_full_uv.h"
#include "pgctl/local/monitor/health/held_uv.h"
#include "pgctl/local/monitor/health/keep_out_uv.h"
#include "pgctl/local/monitor/health/libraries_uv.h"
#include "pgctl/local/monitor/health/logins_refused_uv.h"
#include "pgctl/local/monitor/health/probe_uv.h"
#include "pgctl/local/monitor/health/space_uv.h"
#include "pgctl/local/monitor/replication/checkpoint_uv.h"
#include "pgctl/local/monitor/replication/missing_uv.h"
#include "pgctl/local/monitor/replication/mute_standby_uv.h"
#include "pgctl/local/monitor/replication/sync_uv.h"
#include "pgctl/local/monitors_uv.h"
#include "pgctl/local/scan/look_uv.h"
#include "pgctl/local/scan/measure_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/priority_uv.h"
#include "pgctl/local/service/record_uv.h"
#include "pgctl/local/service/sessions_uv.h"
#include "pgctl/os/proc_sys.h"

/* The search for a server, and what was last seen of it. */
struct sighting {
    bool find_running;
    uint64_t adopt_ms;      /* When the guard was last asked to take one over. */
    uint64_t seen_start_id; /* The facts below are about this start. */
    bool adopts_foreign;    /* The server that the guard was asked to take over is a foreign one. */
    int32_t streaming_pid;  /* The receiver that says that it streams; 0: none does. */
    uint64_t streaming_ms;  /* Since when. */
    uint64_t follow_epoch;  /* That of the record, and since when. */
    uint64_t follow_ms;
    bool ask_running; /* postmaster.pid is being read. */
};
LOCAL_STATE(sighting);

#define STATEMENT_TIMEOUT_MS 2000
#define SQL_STALE_MS         3000
#define TEMPLATE_MS          60000
#define EAGER_MS             40
#define EAGER_TICK_MS        4
#define FIRST_WAL_MS         1000
#define STREAMS_MS           5000
#define AWAY_MS              5000 /* Enough for a pledge and a grant without a session. */

#define LOCAL_TICK_CLOSE_MS 30 /* While the primary changes. */
#define LOCAL_TICK_START_MS 20 /* While a server starts. */

/* --- Trouble with the status. --- */

static void note_end_of_trouble(struct local *local)
{
    if (local->watcher->trouble[0] != '\0') {
        local->watcher->trouble[0] = '\0';
        log_info("the state of PostgreSQL is known again");
    }
}

static void set_progress(struct pg_facts *facts, const char *text)
{
    /* The numbers in that sentence change, and a stop that hangs must not seem to move on. */
    const bool still_waits = text_starts_with(text, WORDS_COMMITS_WAIT) &&
                             text_starts_with(facts->progress, WORDS_COMMITS_WAIT);

    if (!text_equal(text, facts->progress)) {
        text_copy_cut(facts->progress, sizeof facts->progress, text);
        facts->progress_ms = still_waits ? facts->progress_ms : clock_boot_ms();
    }
}

/* A primary says why its commits wait, and a standby why it gets no WAL. */
static void note_waits(struct local *local)
{
    char sentence[PG_TEXT_SIZE];
    const char *why;

    sync_find_waits(local);
    why = problem_quote(local, TOPIC_COMMITS, sentence); /* Older versions read it only there. */
    /* A stop runs no other program while the server is up. */
    if (local->run != NULL && local->busy &&
        (local->action.kind == PG_ACTION_PREPARE_STOP || local->action.kind == PG_ACTION_STOP)) {
        why = "it is waiting for its before_stop command: terminate that command if it hangs";
    } else if (archive_is_draining(local)) {
        why = "its planned stop is waiting for the archiver to catch up; clients can still write";
    }
    set_progress(&local->facts, why[0] != '\0' ? why : missing_explain(local));
}

/* A file that PostgreSQL may not open has the same SQLSTATE. */
static bool lacks_rights(const char *sqlstate, const char *why)
{
    return text_equal(sqlstate, SQL_NOT_PERMITTED) && strstr(why, strerror(EACCES)) == NULL;
}

/* A log-in of ours sets parameters that only a superuser may set; see session.c. */
static bool refuses_options(const char *why)
{
    return strstr(why, "  " SQL_NOT_PERMITTED ":") != NULL && strstr(why, strerror(EACCES)) == NULL;
}

static void tell_no_superuser(struct local *local)
{
    char sentence[PG_TEXT_SIZE];

    libraries_tell_no_superuser(local);
    set_progress(&local->facts, problem_quote(local, TOPIC_LOGIN, sentence));
}

static void note_refusal(struct local *local, enum sql_failure failure, const char *why)
{
    struct pg_facts *facts = &local->facts;
    const char *first = local->socket_trouble[0] != '\0' ? local->socket_trouble : why;
    char text[400];

    text_print(
        text, sizeof text, "%s%s%s", why,
        local->socket_trouble[0] != '\0' ? "; the earlier attempt on its socket: " : "",
        local->socket_trouble);
    watch_note_trouble(local, "could not connect to PostgreSQL", text);
    if (local->busy && !local->comes_up) {
        return; /* Only a start waits for nothing else. */
    }
    if (refuses_options(first)) {
        tell_no_superuser(local);
    } else {
        text_print(
            text, sizeof text, "the daemon cannot log in: %s%s", watch_words_of_server(first),
            local->start.locked_out           ? "; see authentication.superuser"
            : failure == SQL_FAILURE_DATABASE ? "; see postgresql.database"
                                              : "");
        set_progress(facts, text);
    }
}

/* The server takes connections, but none of ours. What it is then, its files say. */
static void live_without_session(struct local *local, enum sql_failure failure, const char *why)
{
    note_refusal(local, failure, why);
    measure_start(local);
}

/* --- The connection. --- */

static void on_connected(void *owner)
{
    struct local *local = owner;

    local->watch_up = true;
    local->facts.mute = local->facts.is_crashing = false;
    local->up.is_locked = false;
    local->watch_refused = local->watcher->switches = false;
    connect_note_success(local);
    local->up.was_up = true;
    local->up.memory = (struct facts_pq){0};
    local->facts.in_production = false; /* It will tell. */
    watch_judge_again(local);
    rights_check(local);
    local_tidy_priority(local);
    watch_soon(local);
}

/* Before a server takes connections it says so, and reads no file and no role for anybody. */
static bool is_up_without_us(enum sql_failure failure)
{
    return failure == SQL_FAILURE_TOO_MANY || failure == SQL_FAILURE_FULL ||
           failure == SQL_FAILURE_AUTH || failure == SQL_FAILURE_DATABASE ||
           failure == SQL_FAILURE_DAMAGE;
}

static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    struct local *local = owner;

    local->watch_up = false;
    local->watcher->failed = true;
    refusal_note(local, failure);
    local->watcher->query_running = false;
    local->facts.sql_ok = false;
    /* The postmaster refuses logins from now on, and may need seconds to end. */
    if (sql_saw_crash(local->watch) && local->facts.run == PG_RUN_UP) {
        local->facts.is_crashing = true;
    }
    /* The disk of a primary may hang, and this is the loop that renews its lease. */
    local->facts.in_production = local->facts.writable || files_is_in_production(&local->files);
    /* Log-ins that wait for a lock may have all connections. Other answers have passed the lock. */
    if ((is_up_without_us(failure) || refuses_options(err->text)) &&
        !(local->up.is_locked && failure == SQL_FAILURE_TOO_MANY)) {
        local->up.was_up = true;
        local->up.is_locked = false;
    }
    local->watcher->switches = connect_other_way(local, local->watch, failure, err->text);
    local->watch_refused =
        !local->watcher->switches &&
        (is_up_without_us(failure) || local->start.locked_out || failure == SQL_FAILURE_OTHER);
    if (local->watcher->switches) {
        watch_soon(local);
    } else if (local->watch_refused) {
        live_without_session(local, failure, err->text);
    } else if (failure == SQL_FAILURE_STARTING) {
        mute_watch(local);
    }
    watch_note_failure(local, failure);
    watch_judge_again(local);
}

static const struct sql_events watch_events = {
    .connected = on_connected,
    .failed = on_failed,
    .closed = connect_on_closed,
};

static void open_connection(struct local *local)
{
    struct err err;

    text_copy_cut(local->watcher->role, sizeof local->watcher->role, local_superuser(local));
    if (connect_here(
            local,
            (struct connect_limits){
                .connect_ms = LOCAL_QUERY_MS, .statement_ms = STATEMENT_TIMEOUT_MS},
            &watch_events, &local->watch, &err) != STATUS_OK) {
        watch_note_trouble(local, "could not connect to PostgreSQL", err.text);
        local->watch_refused = true;
    }
}

/* --- The status query. --- */

/* A receiver says so before the upstream has refused it. The next one has another pid. */
static void note_stream(struct local *local)
{
    const bool streams = pg_is_streaming(&local->facts);
    const int32_t pid = streams ? local->up.memory.receiver_pid : 0;

    if (pid != local->sighting->streaming_pid) {
        local->sighting->streaming_pid = pid;
        local->sighting->streaming_ms = clock_boot_ms();
    } else if (
        streams && time_since(clock_boot_ms(), local->sighting->streaming_ms) >= STREAMS_MS) {
        local->next_method = 0;
    }
}

static void on_status_row(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct pg_facts *facts = &local->facts;
    struct err err = {0};

    local->watcher->query_running = false;
    if (result->failure == SQL_FAILURE_NONE || result->sqlstate[0] != '\0') {
        local->watcher->answered_ms = clock_boot_ms();
    }
    if (result->failure != SQL_FAILURE_NONE ||
        facts_pq_read(&local->up.memory, result, facts, &err) != STATUS_OK) {
        watch_note_trouble(
            local, "status query failed",
            result->failure != SQL_FAILURE_NONE ? result->text : err.text);
        if (result->failure == SQL_FAILURE_FULL) {
            held_make_room(local);
        }
        watch_note_failure(local, result->failure);
        /* After a VACUUM FULL on the primary, a session may look for the old files of the catalogue
         * for ever. A new one finds them. */
        local->watcher->switches =
            local->watcher->switches ||
            (result->failure == SQL_FAILURE_DAMAGE && facts->in_recovery && !local->busy &&
             time_since(clock_boot_ms(), local->watcher->tried_ms) >= LOCAL_TICK_MS);
        facts->sql_ok = time_since(clock_boot_ms(), local->query_ms) < SQL_STALE_MS;
        if (lacks_rights(result->sqlstate, result->text)) {
            tell_no_superuser(local);
            /* The cure may be another role in the settings. */
            local->watcher->switches = !text_equal(local->watcher->role, local_superuser(local));
        } else if (!facts->sql_ok && facts->in_recovery) { /* For a primary see probe_uv.c. */
            set_progress(
                facts, "its PostgreSQL is not responding; if this persists, check its log");
        }
        local_flush(local);
        return;
    }
    note_end_of_trouble(local);
    local->query_ms = clock_boot_ms();
    facts->sql_ok = true;
    facts->looks += local->closely ? 1 : 0; /* So the owner hears of it, even if nothing is new. */
    facts->in_production = false;
    start_watch(local);
    probe_note_status(local);
    facts->conninfo_set = local->conninfo_in_files || local->up.memory.conninfo_in_effect;
    note_stream(local);
    note_waits(local);
    local->measure->flushed = facts->in_recovery ? (struct pg_position){0} : facts->position;
    /* After a restart of the daemon: the record went to disk just before the marker did. */
    if (!facts->in_recovery && !local->busy && facts->start_epoch != 0 &&
        facts->record.marker_epoch == facts->start_epoch && !facts->writable) {
        facts->writable = true;
        facts->marker_lsn = facts->position.lsn;
        checkpoint_take_over(local);
    }
    /* It was promoted, by us or by somebody else, and PostgreSQL has removed standby.signal. */
    local->unprotected =
        local->unprotected || (!local->is_free && !facts->in_recovery && !facts->writable);
    if (facts->in_recovery && !local->busy && pg_is_streaming(facts) &&
        local->up.memory.receiver_pid != local->start.stale_receiver) {
        watch_note_epoch(
            local,
            (struct pg_position){.timeline = facts->position.timeline, .lsn = facts->received_lsn});
    }
    monitors_run(local, MONITOR_AFTER_STATUS);
    step_poll_now(local);
    local_flush(local);
}

static void send_query(struct local *local)
{
    struct err err;

    if (sql_query(
            local->watch, facts_pq_query(&local->up.memory), LOCAL_QUERY_MS, on_status_row, local,
            &err) == STATUS_OK) {
        local->watcher->query_running = true;
    }
}

/* While a standby may have no upstream, a receiver that shows up all the same is ended. */
static void enforce_cut(struct local *local)
{
    const bool is_primary = local->facts.sql_ok && !local->facts.in_recovery;
    pid_t receiver;

    /* A primary has none. In a pause it is left to its users, even if they recover it from another
     * server. */
    if (!local->cut || is_primary || local->is_free || local->status.server_pid == 0) {
        return;
    }
    receiver = children_find(local, "walreceiver", NULL);
    if (receiver != 0) {
        log_warning(
            "a WAL receiver is running although there is no upstream, pid=%ld", (long)receiver);
        (void)proc_signal(receiver, SIGTERM);
    }
}

/* If connect_address has another port than `listen`, something else passes the connections on. */
static void note_former_port(struct local *local)
{
    const uint16_t wanted = local->pg.listen.port;
    const uint16_t port = local_port(local);

    local->facts.former_port =
        port != wanted && local->pg.connect_address.port == wanted ? port : 0;
}

static bool may_connect(const struct local *local, enum files_server server)
{
    const bool overdue = time_since(clock_boot_ms(), local->watcher->tried_ms) >= LOCAL_TICK_MS;

    switch (server) {
    case FILES_SERVER_READY:
        return overdue || !local->watch_refused;
    case FILES_SERVER_COMING:
    case FILES_SERVER_ENDING:
        return overdue;
    case FILES_SERVER_ANOTHER:
        return false; /* What it says would be taken for what ours says. */
    }
    UNREACHABLE();
}

/*
 * CREATE DATABASE copies template1, and waits up to 5 s until nobody is in it. So we are there only
 * every other second, and the state of the server is as it was meanwhile.
 */
static bool leaves_template(struct local *local)
{
    const bool sql_ok = local->facts.sql_ok;

    if (local->start.template_ms == 0 || !local->watch_up || local->busy ||
        local->watcher->query_running || local->slots_running || local->closely ||
        local->query_ms < local->watcher->tried_ms) {
        return false;
    }
    watch_hang_up(local);
    local->facts.sql_ok = sql_ok;
    return true;
}

/* After a minute our own database may be back. If template1 refuses us too, somebody has to see to
 * that. */
static void return_from_template(struct local *local)
{
    if (time_since(clock_boot_ms(), local->start.template_ms) >= TEMPLATE_MS) {
        local->start.template_ms = 0;
    }
}

/* The lock may let us log in, and then hold up each query. That would keep it from being mute. */
static bool stays_away(const struct local *local)
{
    return local->up.is_locked && !local->up.was_up && local->cut && !local->facts.writable_start &&
           time_since(clock_boot_ms(), local->watcher->left_ms) < AWAY_MS;
}

static void tend_session(struct local *local)
{
    if (local->facts.run == PG_RUN_UP && !local->busy) {
        enforce_cut(local);
    }
    /* A step of an action may wait for an answer of a session that is up. */
    if (local->watch_refused || (local->watcher->switches && !(local->watch_up && local->busy))) {
        watch_hang_up(local); /* The settings may have been corrected meanwhile. */
    }
    if (leaves_template(local) || stays_away(local)) {
        return;
    }
    if (local->watch == NULL) {
        local->watcher->tried_ms = clock_boot_ms();
        return_from_template(local);
        open_connection(local);
    } else if (local->watch_up && !local->watcher->query_running) {
        send_query(local);
    } else if (!local->watch_up && !local->watcher->query_running && local->watcher->failed) {
        local->watcher->failed = false;
        local->watcher->tried_ms = clock_boot_ms();
        sql_reconnect(local->watch);
    }
}

struct ask_server_args {
    pid_t pid;
    enum files_server server;
    struct files_socket socket;
};

static enum status work_ask_server(struct job *job, struct err *err)
{
    struct ask_server_args *args = job_args(job, sizeof *args);

    (void)err;
    args->server = files_ask_server(&job->files, args->pid, &args->socket);
    return STATUS_OK;
}

static void after_ask_server(struct local *local, struct job *job)
{
    const struct ask_server_args *args = job_args(job, sizeof *args);

    local->sighting->ask_running = false;
    if (local->closing || args->pid != (pid_t)local->status.server_pid ||
        local->facts.freeze.is_frozen || local->watch_up) {
        return;
    }
    local->socket = args->socket;
    note_former_port(local);
    if (may_connect(local, args->server)) {
        tend_session(local);
    }
}

static void tend_server(struct local *local)
{
    monitors_run(local, MONITOR_EACH_TICK);
    if (local->up.is_locked && !local->busy) {
        watch_leave_locked(local);
        mute_watch(local);
        watch_judge_again(local);
    }
    if (local->watch_up) {
        tend_session(local);
    } else if (local->data_version != 0 && !local->sighting->ask_running) {
        /* Sessions set what only some versions know. */
        local->sighting->ask_running = true;
        job_submit_aside(JOB_NEW(
            local, work_ask_server, after_ask_server,
            (struct ask_server_args){.pid = (pid_t)local->status.server_pid}));
    }
}

/* A restarted primary takes no clients until its synchronous replicas say that they stream its WAL.
 * With one look each second, the clients would wait for that second. */
static bool awaits_first_wal(struct local *local)
{
    const struct pg_facts *facts = &local->facts;
    struct sighting *sighting = local->sighting;

    if (sighting->follow_epoch != facts->record.follow_epoch) {
        sighting->follow_epoch = facts->record.follow_epoch;
        sighting->follow_ms = clock_boot_ms();
    }
    return local->watch_up && facts->in_recovery &&
           time_since(clock_boot_ms(), sighting->follow_ms) < FIRST_WAL_MS &&
           (facts->record.marker_epoch < sighting->follow_epoch || !pg_is_streaming(facts));
}

static uint64_t tick_period(struct local *local)
{
    if (local->status.server_pid != 0 && !local->watch_up && !local->watch_refused) {
        /* A server on its way up is asked often, one that is long in recovery less so. */
        return local->busy || local->closely ? LOCAL_TICK_START_MS : LOCAL_TICK_CLOSE_MS;
    }
    if (time_since(clock_boot_ms(), local->eager_ms) < EAGER_MS) {
        return EAGER_TICK_MS;
    }
    return awaits_first_wal(local) || local->closely || local->busy ? LOCAL_TICK_CLOSE_MS
                                                                    : LOCAL_TICK_MS;
}

/* Keeps facts.watchdog_failed. It is called with each status of the guard, and each tick. */
static void judge_watchdog(struct local *local)
{
    const struct guard_status *status = &local->status;
    /* The guard opens it only for a primary, because that arms it. Then it would be too late. */
    const bool has_failed = status->watchdog_mode == GUARD_WATCHDOG_REQUIRED &&
                            (status->watchdog_state == GUARD_WATCHDOG_IS_OFF
                                 ? !file_is_writable(local_watchdog_device(local))
                                 : status->watchdog_state == GUARD_WATCHDOG_IS_FAILED);

    if (has_failed != local->facts.watchdog_failed) {
        local->facts.watchdog_failed = has_failed;
        local_flush(local);
    }
}

void watch_on_tick(uv_timer_t *timer)
{
    struct local *local = timer->data;
    int rc;

    local_keep_passfile(local);
    judge_watchdog(local);
    watch_mark_left_behind(local);
    room_watch(local);
    space_watch(local);
    archive_on_tick(local);
    make_room_tick(local);
    if (local->status.server_pid != 0) {
        if (!local->facts.freeze.is_frozen) { /* It would answer nothing; see freeze_uv.h. */
            tend_server(local);
        }
    } else if (local->facts.guard_ok && !local->adopt_tried) {
        watch_judge_again(local);
    } else if (watch_is_gone(local) && !local->busy) {
        watch_look(local);
    }
    rc = uv_timer_start(&local->tick, watch_on_tick, tick_period(local), 0);
    ASSERT(rc == 0); /* It refuses only a timer that is being closed. */
}

/* --- What the guard says. --- */

struct find_server_args {
    pid_t pid;
    bool protects;    /* Make sure that nobody else can write in the directory. */
    bool unprotected; /* files_protect() has failed; see `err`. */
};

static enum status work_find_server(struct job *job, struct err *err)
{
    struct find_server_args *args = job_args(job, sizeof *args);
    pid_t pid = 0;

    job->text = realpath(job->files.data_dir, NULL);
    if (job->text == NULL) {
        return STATUS_OK; /* There is no directory, so there is no server. */
    }
    /*
     * This comes first. A server that reads the directory after it is a standby, and one that has
     * read it before is found below. If the disk is full, what keeps others from starting
     * PostgreSQL is still there.
     */
    if (args->protects) {
        args->unprotected = files_protect(&job->files, err) != STATUS_OK;
    }
    if (files_running_postmaster(&job->files, &pid)) {
        args->pid = pid;
        return STATUS_OK;
    }
    return files_clean_up(&job->files, err);
}

static void after_find_server(struct local *local, struct job *job)
{
    struct find_server_args *args = job_args(job, sizeof *args);
    struct guard_adopt adopt = {.pid = (uint32_t)args->pid};

    local->sighting->find_running = false;
    if (local->closing) {
        return;
    }
    if (args->unprotected) {
        log_error("%s", job->err.text);
    }
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
        local->facts.run = PG_RUN_DYING;
        local_flush(local);
        return; /* Looked for again at the next status. */
    }
    if (adopt.pid != 0 && local->status.tree_count == 0) {
        log_info(
            "PostgreSQL is already running, pid=%lu: taking it over", (unsigned long)adopt.pid);
        text_copy_cut(adopt.data_dir, sizeof adopt.data_dir, job->text);
        local->sighting->adopt_ms = clock_boot_ms();
        local->sighting->adopts_foreign = watch_is_managed(local);
        local->adopt_request = guard_client_adopt(&local->guard, &adopt);
        return; /* Without a connection, all begins anew with the next. */
    }
    local->adopt_tried = true;
    local->unprotected = false;
    watch_judge_again(local);
}

void watch_adoption_answered(struct local *local, const struct guard_refused *refused)
{
    local->adopt_request = 0;
    if (refused != NULL) { /* It has ended meanwhile, or cannot be held: looked for again. */
        watch_note_trouble(local, "the guard could not take over PostgreSQL", refused->text);
    }
}

static bool may_find_server(const struct local *local)
{
    return !local->sighting->find_running && local->adopt_request == 0 &&
           time_since(clock_boot_ms(), local->sighting->adopt_ms) >= LOCAL_TICK_MS;
}

static void find_server(struct local *local)
{
    local->sighting->find_running = true;
    job_submit(JOB_NEW(
        local, work_find_server, after_find_server,
        (struct find_server_args){.protects = local->unprotected}));
}

static enum pg_run judge_run(const struct local *local)
{
    const struct guard_status *status = &local->status;

    if (status->server_pid == 0) {
        if (status->tree_count != 0) {
            return PG_RUN_DYING;
        }
        return local->adopt_tried ? PG_RUN_STOPPED : PG_RUN_UNKNOWN;
    }
    if (local->start.stop_asked || status->phase == GUARD_PHASE_FENCING ||
        status->phase == GUARD_PHASE_KILLING) {
        return PG_RUN_STOPPING;
    }
    return local->up.was_up || local->facts.mute ? PG_RUN_UP : PG_RUN_STARTING;
}

static void forget_server(struct local *local)
{
    struct pg_facts *facts = &local->facts;

    watch_hang_up(local);
    checkpoint_cancel(local);
    monitors_forget(local);
    mute_forget_replay(local);
    local->up = (struct local_up){.was_up = false};
    local->watcher->trouble[0] = '\0';
    facts->mute = facts->is_crashing = false;
    facts->in_recovery = facts->writable = facts->receiver_running = false;
    facts->in_production = false;
    facts->pending_restart = facts->replay_paused = facts->replay_blocked = false;
    facts->replay_idle = false;
    facts->former_port = 0;
    facts->pending_restart_reason[0] = facts->receiver_state[0] = '\0';
    facts->position = (struct pg_position){0};
    facts->received_lsn = facts->replayed_lsn = facts->whole_lsn = facts->marker_lsn = 0;
    facts->replica_count = 0;
    facts->progress[0] = '\0';
    (void)problem_forget(local, TOPIC_COMMITS);
    /* What the control file says of a server that runs is what it was before the start. */
    facts->shut_down_cleanly = facts->was_primary = facts->is_minimal = facts->was_reset = false;
    facts->control_end = facts->wal_end = (struct pg_position){0};
    facts->redo_bytes = 0;
}

static void note_new_start(struct local *local)
{
    local->start = (struct local_start){.stop_asked = false};
    local->measure->flushed = (struct pg_position){0};
    local->sighting->seen_start_id = local->status.start_id;
    forget_server(local);
    local->facts.start_id = local->status.start_id;
    local->facts.crashed = local->facts.stopped_by_hand = false;
    /* Its log may not be there yet. */
    local->facts.observed = local->busy && local->action.kind == PG_ACTION_START_STANDBY
                                ? local->action.observed
                                : files_is_observed(&local->files);
    local->facts.files_at_fault = false;
    local->facts.why_ended[0] = '\0';
    local->facts.writable_start = false;
    local->facts.start_epoch = 0;
    local->facts.foreign = local->status.adopted && local->sighting->adopts_foreign;
    local->sighting->adopts_foreign = false;
    local->unprotected = local->busy && local->action.kind == PG_ACTION_START_PRIMARY;
}

struct read_observed_args {
    bool base_has_changed; /* See files_base_has_changed(). */
};

static enum status work_read_observed(struct job *job, struct err *err)
{
    struct read_observed_args *args = job_args(job, sizeof *args);

    args->base_has_changed = files_base_has_changed(&job->files);
    return files_read_observed(&job->files, &job->text, err);
}

static void after_read_observed(struct local *local, struct job *job)
{
    struct read_observed_args *args = job_args(job, sizeof *args);
    struct pg_facts *facts = &local->facts;
    char why[PG_TEXT_SIZE];

    if (job->status != STATUS_OK) {
        log_warning("could not determine why PostgreSQL exited: %s", job->err.text);
        return;
    }
    facts->files_at_fault = ended_parse(job->text, facts->why_ended);
    /* The shell says "command not found" or "command not executable". */
    if ((text_starts_with(facts->why_ended, ENDED_BY_RESTORE) &&
         strstr(facts->why_ended, "command not ") != NULL) ||
        text_starts_with(facts->why_ended, ENDED_BY_PLACEHOLDER)) {
        local->restore_ends = true;
    }
    trial_explain_listen(job->text, local->pg.listen.port, why);
    /* Lines that people add to postgresql.conf are moved there, and they would look in vain. */
    if (why[0] == '\0' && args->base_has_changed && !facts->files_at_fault &&
        facts->why_ended[0] != '\0') {
        text_print(
            why, sizeof why, "%s; %s.base.conf has changed since its last start", facts->why_ended,
            job->files.base_name);
    }
    if (why[0] != '\0') {
        text_copy_cut(facts->why_ended, sizeof facts->why_ended, why);
    }
    log_warning(
        "PostgreSQL exited: %s",
        facts->why_ended[0] != '\0' ? facts->why_ended : "its log shows no reason");
    local_flush(local);
}

/* A postmaster that gives up has another exit status than 0, or aborts. */
static bool was_ended_from_outside(const struct guard_status *status)
{
    const int how = status->exit_status;

    return status->exit_known && status->exit_start_id == status->start_id &&
           (WIFEXITED(how) ? WEXITSTATUS(how) == 0 : WTERMSIG(how) == SIGKILL);
}

static int find_end_signal(const struct guard_status *status)
{
    const bool is_known = status->exit_known && status->exit_start_id == status->start_id;

    return is_known && WIFSIGNALED(status->exit_status) ? WTERMSIG(status->exit_status) : 0;
}

static void note_stopped(struct local *local, bool was_running)
{
    const struct guard_status *status = &local->status;
    const bool fenced =
        status->fenced_epoch != 0 && status->fenced_epoch == local->facts.start_epoch;

    forget_server(local);
    local->facts.crashed = was_running && !fenced && !keep_out_has_killed(local);
    local->facts.ended_from_outside = was_ended_from_outside(status);
    local->facts.end_signal = find_end_signal(status);
    local->facts.stopped_since_ms = status->gone_ms != 0 ? status->gone_ms : clock_boot_ms();
    local_cut_off(local); /* A standby starts without upstream. */
    if (local->facts.crashed) {
        log_warning("PostgreSQL exited, although this daemon did not stop it");
    }
    if (local->facts.crashed && local->facts.observed) {
        /* Before the WAL is measured: nothing is decided until then. */
        job_submit(job_new(local, work_read_observed, after_read_observed));
    }
    if (!local->busy) { /* Else the action will measure, if it is a stop. */
        watch_look(local);
    } else if (local->action.kind == PG_ACTION_PREPARE_STOP && local->run != NULL) {
        run_kill(local->run); /* There is nothing left to stop. */
    }
}

/* A postmaster that somebody has asked to stop ends from outside, and without a signal. */
static bool has_crashed(const struct local *local)
{
    const struct guard_status *status = &local->status;

    return !local->start.stop_asked && !local->facts.stopped_by_hand &&
           !keep_out_has_killed(local) && status->exit_known &&
           status->exit_start_id == status->start_id &&
           (status->fenced_epoch == 0 || status->fenced_epoch != local->facts.start_epoch) &&
           (!was_ended_from_outside(status) || find_end_signal(status) != 0);
}

void watch_guard_status(struct local *local, const struct guard_status *status)
{
    struct pg_facts *facts = &local->facts;
    const enum pg_run before = facts->run;
    /* Even if this is another guard now, which knows of no start: the old guard took the server
     * along. */
    const bool was_running =
        !local->start.stop_asked && (before == PG_RUN_STARTING || before == PG_RUN_UP ||
                                     before == PG_RUN_DYING || before == PG_RUN_STOPPING);

    if (status != &local->status) {
        /* Somebody has removed the file and may have started another server at once. */
        local->unprotected =
            local->unprotected || (!local->is_free && facts->writable && status->server_pid == 0 &&
                                   local->status.server_pid != 0 && watch_is_managed(local) &&
                                   !files_is_protected(&local->files));
        local->status = *status;
    }
    if (local->unprotected && status->server_pid == 0 && status->tree_count == 0 &&
        status->start_id == local->sighting->seen_start_id) {
        local->adopt_tried = false; /* Somebody may have started a primary in this moment. */
    }
    if (!local->adopt_tried && status->tree_count == 0) {
        if (may_find_server(local)) {
            find_server(local);
        }
        return;
    }
    local->adopt_tried = true;
    if (status->start_id != local->sighting->seen_start_id) {
        note_new_start(local);
    }
    if (status->armed_epoch != 0) {
        facts->bypassed_lsn = facts->start_epoch == status->armed_epoch ? facts->bypassed_lsn : 0;
        facts->start_epoch = status->armed_epoch;
        facts->writable_start = true;
    }
    /* Before the daemon ends what is left of it, which would hide who has begun the stop. */
    if (was_running && was_ended_from_outside(status) && WIFEXITED(status->exit_status) &&
        status->fenced_epoch != facts->start_epoch) {
        facts->stopped_by_hand = true;
    }
    facts->guard_epoch = status->armed_epoch;
    facts->guard_fenced = status->fenced_epoch;
    facts->guard_rings = status->rings;
    judge_watchdog(local);
    facts->run = judge_run(local);
    if ((before == PG_RUN_UP || before == PG_RUN_STOPPING) && local->up.was_up &&
        status->server_pid == 0 && has_crashed(local)) {
        crash_explain(local, find_end_signal(status));
    }
    if (facts->run == PG_RUN_STOPPED && before != PG_RUN_STOPPED) {
        note_stopped(local, was_running);
    }
    if (facts->run != before) {
        watch_soon(local);
        step_poll_now(local);
    }
    local_flush(local);
}

void watch_judge_again(struct local *local)
{
    watch_guard_status(local, &local->status);
}

void watch_open(struct local *local)
{
    watch_look(local);
    watch_soon(local);
}

void watch_close(struct local *local)
{
    watch_hang_up(local);
    checkpoint_cancel(local);
    monitors_forget(local);
}
