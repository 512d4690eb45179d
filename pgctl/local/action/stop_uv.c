/*
 * The stop, and the work before it: a checkpoint and the user's script. That work is an action of
 * its own, or it is left out.
 *
 * A fast stop ends when the archiver is done and the last WAL sender has sent the shutdown
 * checkpoint. A WAL sender that hangs may never do this. So we read the control file again and
 * again. When it says that the server is shut down, nothing more is written, and we end the
 * processes that make no progress any more. A WAL sender that hangs with full buffers even keeps
 * the shutdown checkpoint from beginning, so we end it earlier. We wait for every process that
 * still sends, because its standby must get all WAL. For other readers see wal_readers_uv.c.
 */
#include "pgctl/local/action/stop_uv.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/act.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_trial_sys.h"
#include "pgctl/local/action/catch_up_uv.h"
#include "pgctl/local/action/prewarm_uv.h"
#include "pgctl/local/action/remote_uv.h"
#include "pgctl/local/archive/runner_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/drift/inheritance_uv.h"
#include "pgctl/local/monitor/health/held_uv.h"
#include "pgctl/local/monitor/health/libraries_uv.h"
#include "pgctl/local/monitor/replication/checkpoint_uv.h"
#include "pgctl/local/scan/measure_uv.h"
#include "pgctl/local/service/check_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/hosts_uv.h"
#include "pgctl/local/service/sessions_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/version.h"

LOCAL_STATE(stop);

#define LOOK_EVERY_MS 200

/* The answer normally takes some milliseconds. */
#define STATUS_PATIENCE_MS 1000

#define STUCK_MS 1000 /* A stop that has not moved for this long will not. */
/* One file may take the archive that long. The next primary archives the rest, if it can. */
#define STUCK_ARCHIVER_MS 5000
/* Another site cannot fetch the rest of the WAL from the daemon, as a member can. */
#define STUCK_DEMOTION_MS 10000

#define DIRTY_MS 500 /* What clients change in this time, the stop writes in a moment. */

#define FROZEN_MS 3000 /* A debugger may let it go on by then. */

#define GUARD_PATIENCE_MS 50 /* It has real-time priority. */

/* --- 4. The end of WAL. --- */

static void report(struct local *local)
{
    const struct pg_facts *facts = &local->facts;

    local_finish(
        local, PG_RESULT_OK, facts->wal_end.lsn != 0 ? facts->wal_end : facts->control_end, "%s",
        facts->wal_end.lsn != 0 ? "" : "the end of WAL could not be found");
}

static void measure_end(struct local *local)
{
    if (local->facts.data != PG_DATA_VALID) {
        local_ok(local);
        return;
    }
    local->awaits.measured = report;
    measure_start(local);
}

/* --- 3. Waiting, and pressing on. --- */

static bool is_shut_down(const struct local *local)
{
    return local->stop->state == CONTROL_STATE_SHUT_DOWN ||
           local->stop->state == CONTROL_STATE_SHUT_DOWN_IN_RECOVERY;
}

static void hash_title(void *context, pid_t pid, const char *title)
{
    uint32_t *hash = context;

    (void)pid;
    for (const char *byte = title; *byte != '\0'; byte++) {
        *hash = *hash * 31 + (unsigned char)*byte;
    }
}

/* "... walsender repl 10.0.0.2(4711) streaming 0/3000060"; false if it does not stream. */
static bool parse_sender(const char *title, uint64_t *lsn)
{
    static const char word[] = ") streaming ";
    const char *at = strstr(title, word);

    return at != NULL && pg_lsn_parse(at + strlen(word), lsn);
}

/* Whoever tries to connect under that name has not come as far as to stream. */
static void hash_sender(void *context, pid_t pid, const char *title)
{
    uint64_t lsn = 0;

    if (parse_sender(title, &lsn)) {
        hash_title(context, pid, title);
    }
}

static void hash_work(void *context, pid_t pid, const char *title)
{
    uint32_t *hash = context;

    (void)title;
    *hash = *hash * 31 + proc_hash_work(pid);
}

/*
 * Processes that may hold up the end say in their titles how far they are; what they have sent
 * last the kernel still has.
 */
static void note_movement(struct local *local)
{
    /* Without titles the kernel tells whether they read WAL or start a command. */
    const bool no_titles = sessions_have_no_titles(local);
    uint32_t progress = children_hash_stop(local);

    children_each(local, "walsender", no_titles ? hash_work : hash_sender, &progress);
    children_each(local, "archiver", no_titles ? hash_work : hash_title, &progress);
    if (progress != local->stop->progress) {
        local->stop->progress = progress;
        local->stop->moved_ms = clock_boot_ms();
    }
}

static bool stands_still(const struct local *local, uint64_t usual_ms)
{
    const bool is_demoted = local->dynamic.standby_cluster.active && local->facts.writable_start;

    return time_since(clock_boot_ms(), local->stop->moved_ms) >=
           (is_demoted ? STUCK_DEMOTION_MS : usual_ms);
}

static void end_if_behind(void *context, pid_t pid, const char *title)
{
    const struct local *local = context;
    uint64_t lsn = 0;

    if (parse_sender(title, &lsn) && lsn < local->facts.position.lsn) {
        log_warning("a WAL sender is hung; terminating it, pid=%ld: %s", (long)pid, title);
        (void)proc_signal(pid, SIGTERM);
    }
}

/*
 * One whose receiver takes nothing in keeps the shutdown checkpoint from being begun. Those that
 * have sent all we know of are to send that checkpoint, and are left alone. A title that is no
 * longer updated has an old position, and tells nothing.
 */
static void end_hung_senders(struct local *local)
{
    if (!is_shut_down(local) && stands_still(local, STUCK_MS) && !sessions_have_no_titles(local)) {
        children_each(local, "walsender", end_if_behind, local);
        local->stop->moved_ms = clock_boot_ms();
    }
}

/* If a promotion ends during a smart shutdown, the postmaster waits for its background writer and
 * never tells it to end. In every other stop the writer has got this signal already. */
static void end_forgotten_writer(const struct local *local)
{
    const pid_t writer = children_find(local, "background writer", NULL);

    (void)proc_signal(writer, SIGTERM); /* Most often it is gone. */
}

/* A query may take no notice of the end, see sessions_uv.c. Such a session keeps the shutdown
 * checkpoint from being begun, and nobody is served meanwhile. */
static bool waits_for_session(struct local *local)
{
    const pid_t first = is_shut_down(local) ? 0 : children_end_sessions(local);

    return sessions_is_deaf(&local->held->told, first);
}

static bool is_stuck(const struct local *local)
{
    const pid_t archiver = children_find(local, "archiver", NULL);
    const bool archives = archiver != 0 && proc_has_children(archiver);

    return is_shut_down(local) && stands_still(local, archives ? STUCK_ARCHIVER_MS : STUCK_MS);
}

/* It takes no signal but SIGKILL. For the stop of a primary the cluster has limits of its own. */
static bool is_frozen_standby(const struct local *local)
{
    return local->facts.in_recovery && proc_is_stopped((pid_t)local->status.server_pid) &&
           time_since(clock_boot_ms(), local->stop->asked_ms) >= FROZEN_MS;
}

/* Whether a fast stop is to be made a harder one now. */
static bool wants_pressing(struct local *local)
{
    struct stop *stop = local->stop;

    /* Before a start is through the control file says what it said before that start. */
    if (local->action.stop != PG_STOP_FAST || !local->up.was_up) {
        return false;
    }
    if (stop->mode == GUARD_STOP_FAST && is_stuck(local)) {
        act_log(
            "stop",
            "PostgreSQL has shut down, but hangs while sending or archiving WAL; terminating it");
        stop->mode = GUARD_STOP_IMMEDIATE;
    } else if (stop->mode == GUARD_STOP_FAST && is_frozen_standby(local)) {
        act_log(
            "stop",
            "the postmaster cannot shut down, because it was suspended with SIGSTOP; killing it");
        stop->mode = GUARD_STOP_KILL;
    } else if (stop->mode == GUARD_STOP_FAST && waits_for_session(local)) {
        act_log(
            "stop",
            "a session does not exit, so the fast shutdown becomes an immediate one: pid=%ld",
            (long)local->held->told.pid);
        stop->mode = GUARD_STOP_IMMEDIATE;
    } else if (
        stop->mode == GUARD_STOP_IMMEDIATE &&
        time_since(clock_boot_ms(), stop->pressed_ms) >= STUCK_MS) {
        act_log("stop", "PostgreSQL does not exit; killing it");
        stop->mode = GUARD_STOP_KILL;
    } else {
        return false;
    }
    stop->pressed_ms = clock_boot_ms();
    return true;
}

/* The control file was read since the stop began. */
static void note_state(struct local *local)
{
    if (local->control_known && local->control.state != local->stop->state) {
        local->stop->state = local->control.state;
        local->stop->moved_ms = clock_boot_ms();
    }
}

static void on_stopping(struct local *local, const struct guard_refused *refused);

static void wait_until_gone(struct local *local)
{
    if (watch_is_gone(local)) {
        measure_end(local);
        return;
    }
    if (time_since(clock_boot_ms(), local->step_ms) >= LOOK_EVERY_MS) {
        local->step_ms = clock_boot_ms();
        if (local->awaits.measured == NULL) { /* A new question would put off a slow answer. */
            local->awaits.measured = note_state;
            measure_start(local);
        }
        note_movement(local);
        end_hung_senders(local);
        readers_end(local);
        end_forgotten_writer(local);
        if (wants_pressing(local)) {
            step_guard(local, guard_client_stop(&local->guard, local->stop->mode), on_stopping);
            return;
        }
    }
    step_poll(local, LOCAL_POLL_MS, wait_until_gone);
}

static void on_stopping(struct local *local, const struct guard_refused *refused)
{
    if (refused != NULL && refused->refusal != GUARD_REFUSAL_NOT_RUNNING &&
        refused->refusal != GUARD_REFUSAL_ENDING) {
        local_finish(
            local, PG_RESULT_REFUSED, (struct pg_position){0}, "the guard refused: %s",
            refused->text);
        return;
    }
    local->step_ms = clock_boot_ms();
    wait_until_gone(local);
}

/* --- 2. The guard stops it. --- */

static enum guard_stop_mode guard_mode(enum pg_stop stop)
{
    switch (stop) {
    case PG_STOP_FAST:
        return GUARD_STOP_FAST;
    case PG_STOP_IMMEDIATE:
        return GUARD_STOP_IMMEDIATE;
    case PG_STOP_KILL:
        return GUARD_STOP_KILL;
    }
    UNREACHABLE();
}

static void kill_child(void *context, pid_t pid)
{
    (void)context;
    (void)proc_signal(pid, SIGKILL); /* It may have ended already. */
}

/* The postmaster may be stopped or dead too. Its sessions then become children of the guard. */
static void kill_without_guard(struct local *local)
{
    if (local->awaits.guard_request != 0) {
        proc_each_newest((pid_t)local->status.guard_pid, UINT32_MAX, kill_child, NULL);
        step_poll(local, GUARD_PATIENCE_MS, kill_without_guard);
    }
}

/* A guard that is stopped is ended by its timer. But after a pause of the whole machine that timer
 * is late, and another node is the primary already. */
static void end_without_guard(struct local *local)
{
    if (local->awaits.guard_request == 0) {
        return;
    }
    if (time_since(clock_boot_ms(), local->stop->asked_ms) < GUARD_PATIENCE_MS) {
        step_poll(local, LOCAL_POLL_MS, end_without_guard);
        return;
    }
    act_log(
        "stop", "pgbaton-guard, the parent process of PostgreSQL, did not finish immediately, so "
                "the daemon also stops PostgreSQL directly");
    (void)proc_signal((pid_t)local->status.server_pid, SIGQUIT);
    step_poll(local, LOCAL_POLL_MS, kill_without_guard);
}

static void ask_guard(struct local *local)
{
    local->start.stop_asked = true;
    local->stop->mode = guard_mode(local->action.stop);
    local->stop->asked_ms = local->stop->moved_ms = clock_boot_ms();
    local->facts.run = PG_RUN_STOPPING;
    local_flush(local);
    if (local->stop->mode == GUARD_STOP_KILL && local->facts.writable_start) {
        step_poll(local, GUARD_PATIENCE_MS, end_without_guard);
    }
    step_guard(local, guard_client_stop(&local->guard, local->stop->mode), on_stopping);
}

static void wait_for_readers(struct local *local)
{
    if (readers_await_answer(local)) {
        step_poll(local, LOCAL_POLL_MS, wait_for_readers);
    } else if (watch_is_gone(local)) {
        measure_end(local);
    } else {
        ask_guard(local);
    }
}

static void begin_stop(struct local *local)
{
    if (local->action.stop == PG_STOP_FAST && readers_ask(local)) {
        step_poll(local, LOCAL_POLL_MS, wait_for_readers);
    } else {
        ask_guard(local);
    }
}

/* --- 1. Before: script. --- */

/* Whoever decides on the stop shall know which standbys get WAL now, not a second ago. */
static void wait_for_status(struct local *local)
{
    if (local->query_ms >= local->step_ms || !watch_is_up(local) ||
        time_since(clock_boot_ms(), local->step_ms) >= STATUS_PATIENCE_MS) {
        local_ok(local);
    } else {
        step_poll(local, LOCAL_POLL_MS, wait_for_status);
    }
}

static void go_on(struct local *local)
{
    step_tell_preparing(local, "%s", "");
    if (local->action.kind != PG_ACTION_PREPARE_STOP) {
        begin_stop(local);
    } else if (local->facts.run == PG_RUN_UP) {
        local->step_ms = clock_boot_ms() + 1; /* An answer of this very moment may be older. */
        watch_soon(local);
        step_poll(local, LOCAL_POLL_MS, wait_for_status);
    } else {
        local_fail(local, "PostgreSQL is %s", pg_run_name(local->facts.run));
    }
}

static void after_script(struct local *local, const struct run_result *result)
{
    char why[PG_TEXT_SIZE];

    if (!run_succeeded(result)) {
        run_explain(result, why, sizeof why);
        log_warning("before_stop failed: %s", why);
    }
    archive_on_pause(local, go_on, go_on); /* The script may have needed the archive. */
}

static void fill_again(struct local *local)
{
    catch_up_segment(local, go_on);
}

static void run_script(struct local *local)
{
    struct run_spec spec;

    if (local->pg.before_stop == NULL || local->pg.before_stop[0] == '\0') {
        archive_on_pause(local, go_on, fill_again);
        return;
    }
    step_tell_preparing(local, "%s", "");
    log_info("running before_stop; PostgreSQL will be stopped when it finishes");
    local_script_spec(local, &spec);
    run_spec_shell(&spec, local->pg.before_stop);
    step_run(local, &spec, after_script);
}

static enum status work_close(struct job *job, struct err *err)
{
    return files_close(&job->files, true, err);
}

static void after_close(struct local *local, struct job *job)
{
    if (job->status != STATUS_OK) {
        log_warning(
            "could not prevent PostgreSQL from being started externally on this node: %s",
            job->err.text);
    }
    begin_stop(local);
}

void action_stop(struct local *local)
{
    struct job *job;

    checkpoint_cancel(local);
    *local->stop = (struct stop){.knows_senders = false};
    if (watch_is_gone(local)) {
        measure_end(local);
    } else if (local->facts.foreign && local->facts.data == PG_DATA_VALID) {
        /* A service may start it again whenever it ends. The next start has to be ours. */
        local->start.stays_closed = true;
        job = job_new(local, work_close, after_close);
        job->may_fail = true;
        job_submit_action(job);
    } else if (local->action.stop == PG_STOP_FAST && !local->action.prepared) {
        run_script(local);
    } else {
        begin_stop(local);
    }
}

/* --- 0. Long before: a look at whom it is to follow, checkpoints, its successor, script. --- */

static void refuse_restart(struct local *local, const char *why)
{
    local_finish(
        local, PG_RESULT_REFUSED, (struct pg_position){0}, "PostgreSQL would not start again: %s",
        why);
}

static void make_checkpoint(struct local *local, local_step *next)
{
    checkpoint_cancel(local); /* That of a promotion knows nothing of what was written since. */
    step_tell_preparing(local, "the primary is running checkpoint %" PRIu32, ++local->attempt);
    local->why_not[0] = '\0';
    local->has_checkpointed = false;
    local->awaits.checkpointed = next;
    checkpoint_begin(local);
}

static void catch_up(struct local *local);

/* The stop has to write what has changed since the last checkpoint began. So another one helps as
 * long as this time gets shorter. */
static void repeat_checkpoint(struct local *local)
{
    const uint64_t dirty_ms = time_since(clock_boot_ms(), local->checkpoint->began_ms);

    if (local->facts.run != PG_RUN_UP) {
        go_on(local);
    } else if (
        local->has_checkpointed && dirty_ms > DIRTY_MS && catch_up_time_left(local) > 0 &&
        dirty_ms < local->stop->dirty_ms - local->stop->dirty_ms / 10) {
        local->stop->dirty_ms = dirty_ms;
        make_checkpoint(local, catch_up);
    } else {
        slots_compare(local, run_script);
    }
}

static void catch_up(struct local *local)
{
    catch_up_segment(local, repeat_checkpoint);
}

static void warm(struct local *local)
{
    local->facts.may_stop = true;
    warm_begin(local, catch_up);
}

/* Replay comes first, because the cache would take the disk from it. */
static void prepare_successor(struct local *local)
{
    local->stop->dirty_ms = UINT64_MAX;
    catch_up_replay(local, warm);
}

static void compare_slots_again(struct local *local)
{
    slots_compare_again(local, prepare_successor);
}

/* Without a checkpoint the stop only takes longer. */
static void after_checkpoint(struct local *local)
{
    if (local->action.restarts && local->why_not[0] != '\0') {
        refuse_restart(local, local->why_not);
    } else if (local->facts.run == PG_RUN_UP && local->has_checkpointed) {
        remote_await_wal(local, compare_slots_again);
    } else if (local->facts.run == PG_RUN_UP) {
        slots_compare(local, run_script);
    } else {
        go_on(local);
    }
}

static void first_checkpoint(struct local *local)
{
    make_checkpoint(local, after_checkpoint);
}

static void begin_checkpoint(struct local *local)
{
    inheritance_record_now(local, first_checkpoint);
}

/*
 * What somebody has written into the files by hand. PostgreSQL ignores an error there until it
 * starts, and then it does not start. A parameter that only a start can change is called an error,
 * too. If it was taken out of the files, the error has neither a name nor a file, and is in English
 * in every language.
 */
static const char ask_files[] =
    "WITH slot AS (SELECT * FROM pg_catalog.pg_get_replication_slots() WHERE NOT temporary)"
    " SELECT pg_catalog.concat(pg_catalog.regexp_replace(file, '^.*/', ''),"
    " ', line ' OPERATOR(pg_catalog.||) line::pg_catalog.text OPERATOR(pg_catalog.||) ': ',"
    " error) FROM ("
    "SELECT f.sourcefile, f.sourceline, pg_catalog.concat_ws(': ', f.name, f.error)"
    " FROM pg_catalog.pg_show_all_file_settings() f"
    " LEFT JOIN pg_catalog.pg_show_all_settings() s"
    " ON pg_catalog.lower(s.name) OPERATOR(pg_catalog.=) pg_catalog.lower(f.name)"
    " WHERE f.error IS NOT NULL AND coalesce(s.context, '') OPERATOR(pg_catalog.<>) 'postmaster'"
    " AND f.error OPERATOR(pg_catalog.!~) '^parameter .* without restarting the server$'"
    " UNION ALL SELECT pg_catalog.current_setting('hba_file'), h.line_number, h.error"
    " FROM pg_catalog.pg_hba_file_rules() h WHERE h.error IS NOT NULL)"
    " AS found (file, line, error)";

/* More than the next start has room for. */
static void add_limit(
    const struct pgparams *pgparams, const char *name, const char *things, const char *source,
    struct text *sql)
{
    const char *most = pgparams_find(pgparams, name);

    if (most != NULL) {
        text_addf(
            sql,
            " UNION ALL SELECT pg_catalog.format('there are %%s %s, and %s is %%s',"
            " pg_catalog.count(*), most) FROM %s, (SELECT ",
            things, name, source);
        sql_add_literal(sql, most);
        text_add(
            sql, "::pg_catalog.int8) AS limits (most) GROUP BY most"
                 " HAVING pg_catalog.count(*) OPERATOR(pg_catalog.>) most");
    }
}

/* No trial has slots or prepared transactions. PostgreSQL reads them at a start, and ends if the
 * settings leave them out. */
static void add_kept(struct local *local, struct text *sql)
{
    struct pgparams *pgparams = calloc(1, sizeof *pgparams);
    const size_t used = local->tree.used;
    const char *level;

    ASSERT(pgparams != NULL);
    local_conf_params(local, NULL, PGPARAMS_ROLE_PRIMARY, &local->refused, pgparams);
    level = pgparams_find(pgparams, "wal_level");
    text_addf(
        sql,
        " UNION ALL SELECT pg_catalog.format('drop the logical slot \"%%s\", or keep"
        " wal_level: logical', pg_catalog.min(slot_name::pg_catalog.text))"
        " FROM slot WHERE slot_type OPERATOR(pg_catalog.=) 'logical' AND %s"
        " HAVING pg_catalog.count(*) OPERATOR(pg_catalog.>) 0",
        pg_needs_logical_level(local->data_version) &&
                (level == NULL || !text_equal_nocase(level, "logical"))
            ? "true"
            : "false");
    add_limit(pgparams, "max_replication_slots", "replication slots", "slot", sql);
    add_limit(
        pgparams, "max_prepared_transactions", "prepared transactions",
        "pg_catalog.pg_prepared_xact()", sql);
    free(pgparams);
    local->tree.used = used;
}

/* Our session ends with the server, and nobody is the primary before there is another one. */
static void add_login(struct local *local, struct text *sql)
{
    text_add(
        sql, " UNION ALL SELECT pg_catalog.format('the daemon needs a superuser \"%s\" with LOGIN;"
             " see authentication.superuser', name) FROM (SELECT ");
    sql_add_literal(sql, local_superuser(local));
    text_add(
        sql, "::pg_catalog.text) AS own (name) WHERE NOT EXISTS ("
             "SELECT FROM pg_catalog.pg_authid WHERE rolname OPERATOR(pg_catalog.=) name"
             " AND rolsuper AND rolcanlogin)"
             " UNION ALL SELECT pg_catalog.format('the daemon needs a database \"%s\" with"
             " ALLOW_CONNECTIONS; see postgresql.database', name) FROM (SELECT ");
    sql_add_literal(sql, local_database(local));
    text_add(
        sql, "::pg_catalog.text) AS own (name) WHERE NOT EXISTS ("
             "SELECT FROM pg_catalog.pg_database WHERE datallowconn"
             " AND (datname OPERATOR(pg_catalog.=) name"
             " OR datname OPERATOR(pg_catalog.=) 'template1'))");
}

static void on_login(struct local *local, const struct sql_result *result)
{
    if (result->failure == SQL_FAILURE_NONE && result->row_count == 1) {
        local_fail(local, "%s", sql_cell(result, 0, 0));
    } else {
        begin_checkpoint(local);
    }
}

/* It cannot read pg_hba.conf, and needs it to start. */
static bool is_about_files(const struct sql_result *result)
{
    return result->failure == SQL_FAILURE_DAMAGE || text_equal(result->sqlstate, SQL_NOT_PERMITTED);
}

static void after_trial(struct local *local)
{
    if (local->why_not[0] != '\0') {
        refuse_restart(local, local->why_not);
    } else if (local->facts.in_recovery) {
        local_ok(local); /* Nobody waits for its stop. */
    } else {
        begin_checkpoint(local);
    }
}

struct log_dir_args {
    char why[PG_TEXT_SIZE];
};

static enum status work_log_dir(struct job *job, struct err *err)
{
    struct log_dir_args *args = job_args(job, sizeof *args);

    (void)err;
    files_try_log_dir(&job->files, job->text, args->why, sizeof args->why);
    return STATUS_OK;
}

static void after_log_dir(struct local *local, struct job *job)
{
    struct log_dir_args *args = job_args(job, sizeof *args);

    if (args->why[0] != '\0') {
        refuse_restart(local, args->why);
    } else {
        check_restart(local, after_trial);
    }
}

/* A trial writes no log, so it does not see that the directory is missing. */
static const char ask_log_dir[] =
    "WITH next AS (SELECT s.name, coalesce((SELECT f.setting"
    " FROM pg_catalog.pg_show_all_file_settings() f"
    " WHERE pg_catalog.lower(f.name) OPERATOR(pg_catalog.=) s.name"
    " ORDER BY f.seqno DESC LIMIT 1), s.boot_val) AS value"
    " FROM pg_catalog.pg_show_all_settings() s WHERE s.name OPERATOR(pg_catalog.=)"
    " ANY ('{logging_collector,log_directory}'::pg_catalog.text[]))"
    " SELECT d.value FROM next d, next c WHERE d.name OPERATOR(pg_catalog.=) 'log_directory'"
    " AND c.name OPERATOR(pg_catalog.=) 'logging_collector' AND c.value::pg_catalog.bool";

static void on_log_dir(struct local *local, const struct sql_result *result)
{
    struct job *job;

    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1) {
        check_restart(local, after_trial);
        return;
    }
    job = job_new(local, work_log_dir, after_log_dir);
    job->text = strdup(sql_cell(result, 0, 0));
    ASSERT(job->text != NULL);
    job_submit_action(job);
}

static void on_files(struct local *local, const struct sql_result *result)
{
    if (result->failure == SQL_FAILURE_NONE && result->row_count == 1) {
        refuse_restart(local, sql_cell(result, 0, 0));
    } else if (is_about_files(result)) {
        refuse_restart(local, result->text);
    } else if (result->failure == SQL_FAILURE_NONE) {
        step_sql(local, local->watch, ask_log_dir, LOCAL_QUERY_MS, on_log_dir);
    } else {
        check_restart(local, after_trial);
    }
}

/* Whatever the reason is: nobody is the primary before the daemon has logged in again. */
static const char *find_lockout(const struct local *local, char why[PG_TEXT_SIZE])
{
    const struct pg_facts *facts = &local->facts;

    if (facts->sql_ok) {
        return local->libraries->locked_out ? problem_quote(local, TOPIC_LOGIN, why) : NULL;
    }
    return facts->progress[0] != '\0' && (local->start.locked_out || local->start.template_ms != 0)
               ? facts->progress
               : NULL;
}

static void look_at_files(struct local *local)
{
    const bool restarts = local->action.restarts;
    /* The next primary has the same roles. With a session, the query below tells more. */
    const bool lacks_rights =
        local->libraries->locked_out && !local->facts.sql_ok && local->watch_up;
    char why[PG_TEXT_SIZE];
    const char *lockout = lacks_rights ? problem_quote(local, TOPIC_LOGIN, why)
                          : restarts   ? find_lockout(local, why)
                                       : NULL;
    char data[8192];
    struct text sql;

    if (lockout != NULL) {
        local_finish(local, PG_RESULT_REFUSED, (struct pg_position){0}, "%s", lockout);
    } else if (local->facts.sql_ok && local->watch != NULL) {
        text_init(&sql, data, sizeof data);
        if (restarts) {
            text_add(&sql, ask_files);
            add_kept(local, &sql);
        } else { /* Another server is the next primary, and has the same roles and databases. */
            text_add(&sql, "SELECT NULL::pg_catalog.text WHERE false");
        }
        add_login(local, &sql);
        text_add(&sql, " LIMIT 1");
        ASSERT(!text_overflowed(&sql));
        step_sql(local, local->watch, data, LOCAL_QUERY_MS, restarts ? on_files : on_login);
    } else {
        begin_checkpoint(local);
    }
}

/* Its roles and slots follow the primary, and a start may be what repairs them. */
static void look_at_standby(struct local *local)
{
    char sql[sizeof ask_files + sizeof " LIMIT 1"];

    if (local->facts.sql_ok && local->watch_up) {
        sql_print(sql, sizeof sql, "%s LIMIT 1", ask_files);
        step_sql(local, local->watch, sql, LOCAL_QUERY_MS, on_files);
    } else {
        check_restart(local, after_trial);
    }
}

static void drain_archive(struct local *local)
{
    archive_on_drain(local, look_at_files);
}

static void try_upstream(struct local *local)
{
    if (local->action.upstream.remote && !remote_has_server(local) && local->facts.writable) {
        archive_on_demoting(local, look_at_files);
    } else {
        remote_try(local, local->facts.in_recovery ? look_at_standby : drain_archive);
    }
}

static void on_programs(struct local *local, const struct run_result *result)
{
    char why[PG_TEXT_SIZE];

    if (run_succeeded(result) || result->timed_out) {
        try_upstream(local);
        return;
    }
    run_explain(result, why, sizeof why);
    log_warning("could not run pg_controldata: %s", why);
    local_fail(local, "pg_controldata fails on the primary: fix it, or stop the daemon there");
}

/* Without pg_controldata nobody would learn where the WAL ends, and so nobody would take over. */
static void try_programs(struct local *local)
{
    struct run_spec spec;

    if (local->action.upstream.node == 0) {
        try_upstream(local);
        return;
    }
    measure_control_spec(local, &spec);
    step_run(local, &spec, on_programs);
}

void action_prepare_stop(struct local *local)
{
    if (local->action.hurries) {
        log_info(
            "the daemon received a second stop request, so it skips the remaining preparation");
        run_script(local);
        return;
    }
    if (!local->facts.in_recovery) {
        step_tell_preparing(local, "%s", "the primary is checking whether it can stop");
    }
    if (local->action.restarts) {
        check_again(local);
    }
    if (!local->action.restarts || !check_holds_up(local, try_programs)) {
        try_programs(local);
    }
}
