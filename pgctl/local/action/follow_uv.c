/*
 * Where a standby takes its WAL from: follow, cut; and writing the files anew.
 */
#include "pgctl/local/action/follow_uv.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/local/action/demotion_wal_uv.h"
#include "pgctl/local/action/remote_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/monitor/backup/restore_uv.h"
#include "pgctl/local/monitor/health/libraries_uv.h"
#include "pgctl/local/monitor/replication/missing_uv.h"
#include "pgctl/local/monitor/replication/mute_standby_uv.h"
#include "pgctl/local/monitor/replication/new_segment_uv.h"
#include "pgctl/local/monitor/replication/pause_uv.h"
#include "pgctl/local/service/check_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/priority_uv.h"
#include "pgctl/local/service/record_uv.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/record.h"

#define CUT_LIMIT_MS    5000
#define CUT_QUIET       2 /* How often in a row nothing must be seen. */
#define CUT_QUIET_BLIND 6 /* The same when SQL cannot say whether the files were read. */
/* A server that has run for long may ignore reloads because of a typing error. Then a new receiver
 * comes after wal_retrieve_retry_interval, which we set to half a second. */
#define CUT_QUIET_LOCKED (700 / LOCAL_POLL_MS)

/* The last CUT. */
struct follow {
    pid_t cut_receiver; /* The one that ran when the last CUT began. */
    uint64_t looked_ms; /* The next look for a receiver has to be newer than this. */
};
LOCAL_STATE(follow);

/* --- Follow. --- */

static void after_follow_files(struct local *local, struct job *job)
{
    (void)job;
    edits_reload(local);
    local->conninfo_in_files = true;
    local->facts.conninfo_set = true;
    local_ok(local);
}

static void write_follow_files(struct local *local, struct job *done)
{
    (void)done;
    mute_forget(local);
    local_follow(local);
    job_submit_action(local_conf_job(local, after_follow_files));
}

struct record_args {
    struct files_timelines timelines;
};

static enum status work_record(struct job *job, struct err *err)
{
    struct record_args *args = job_args(job, sizeof *args);
    const enum status status = files_forget_skipped(&job->files, args->timelines.own, err);

    job->record.has_own_signal = files_has_own_signal(&job->files);
    return status == STATUS_OK ? files_write_record(&job->files, &job->record, err) : status;
}

/* Of whatever epoch: a server that goes on as primary has all the WAL that it ever sent. */
static bool same_server(const struct pg_upstream *a, const struct pg_upstream *b)
{
    return a->remote == b->remote &&
           (a->remote || (a->port == b->port && text_equal(a->host, b->host)));
}

static void follow(struct local *local);

static void ask_upstream(struct local *local)
{
    remote_ask(local, follow);
}

void action_follow(struct local *local)
{
    if (local->status.server_pid == 0) {
        local_fail(local, "PostgreSQL is %s", pg_run_name(local->facts.run));
        return;
    }
    if (check_holds_up(local, action_follow)) {
        return; /* With a parameter that it refuses the upstream would not take effect either. */
    }
    if (local->facts.run == PG_RUN_UP && local->facts.sql_ok && !local->facts.in_recovery) {
        local_fail(local, "PostgreSQL is writable, not a standby");
        return;
    }
    if (local->action.system_identifier != 0 &&
        local->facts.system_identifier != local->action.system_identifier) {
        local_finish(
            local, PG_RESULT_REFUSED, (struct pg_position){0},
            "system identifier %" PRIu64 " belongs to another cluster",
            local->facts.system_identifier);
        return;
    }
    demotion_wal_archive(local, ask_upstream);
}

static void follow(struct local *local)
{
    const struct pg_upstream *upstream = &local->action.upstream;
    struct job *job;
    struct record_args *args;

    /*
     * A receiver that runs now brings WAL of the server that we followed before. If that is the
     * same server, the receiver may have connected again already, and it stays.
     */
    if (!local->following || !same_server(&local->upstream, upstream)) {
        local->start.stale_receiver = local->up.memory.receiver_pid;
        missing_forget(local);
    }
    if (local->upstream.node != 0 && local->upstream.node != upstream->node) {
        libraries_note_other_upstream(local);
    }
    if (local->sync.holds) {
        local_raise_priority(local); /* Commits may wait for this standby. */
    }
    local->upstream = *upstream;
    restore_put_off(local);
    new_segment_follow(local);
    job = job_new(local, work_record, write_follow_files);
    args = job_args(job, sizeof *args);
    job->record = local->record;
    record_follow(&job->record, upstream, local->facts.position);
    args->timelines.own = upstream->timeline - 1; /* Its own history may be one that we skipped. */
    if (job->record.data_dir_id == 0) {
        job->record.data_dir_id = clock_random_u64();
    }
    /* On disk before the first byte of the new upstream is. */
    record_begin(job);
    job_submit_action(job);
}

/* --- Cut. --- */

static void look_for_receiver(struct local *local);

/*
 * The startup process may be busy with restore_command and have read its settings before: then
 * it could still ask for a receiver. Without a child it has seen the reload before it asks.
 */
static bool is_quiet(const struct census *census)
{
    const pid_t receiver = census_find(census, "walreceiver", NULL);
    const pid_t startup = census_find(census, "startup", NULL);

    if (receiver != 0) {
        (void)proc_signal(receiver, SIGTERM); /* A reload alone need not end it. */
        return false;
    }
    return startup == 0 || !proc_has_children(startup);
}

static void on_cut_done(struct local *local)
{
    local->facts.receiver_running = false;
    local->facts.receiver_state[0] = '\0';
    local->conninfo_in_files = false;
    local->up.memory.conninfo_in_effect = false;
    local->facts.conninfo_set = false;
    local_finish(local, PG_RESULT_OK, local->facts.position, "%s", "");
}

/* The last positions, now that nothing moves them but replay. */
static void on_positions(struct local *local, const struct sql_result *result)
{
    struct pg_facts *facts = &local->facts;
    uint64_t received = 0;
    uint64_t replayed = 0;

    watch_note_failure(local, result->failure);
    /* What was known before is too old to be the end. */
    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1 ||
        !pg_lsn_parse(sql_cell(result, 0, 0), &received) ||
        !pg_lsn_parse(sql_cell(result, 0, 1), &replayed)) {
        local_fail(local, "could not read the end of WAL from PostgreSQL: %s", result->text);
        return;
    }
    facts->received_lsn = received;
    facts->replayed_lsn = replayed;
    if (received > facts->position.lsn || replayed > facts->position.lsn) {
        facts->position.lsn = received > replayed ? received : replayed;
    }
    on_cut_done(local);
}

static void ask_positions(struct local *local)
{
    step_sql(
        local, local->watch,
        "SELECT coalesce(pg_catalog.pg_last_wal_receive_lsn(), '0/0'),"
        " coalesce(pg_catalog.pg_last_wal_replay_lsn(), '0/0')",
        LOCAL_QUERY_MS, on_positions);
}

/* What came from an archive ends where replay ends, so a user's pause of replay ends, too. */
static void finish_cut(struct local *local)
{
    if (!watch_is_up(local)) {
        on_cut_done(local);
    } else if (local->facts.replay_paused && local->facts.received_lsn == 0) {
        pause_end(local, ask_positions);
    } else {
        ask_positions(local);
    }
}

/* This standby may be the only one that has all commits. They are on its disk, so the next start
 * finds them. A process that waits for its disk would not end any sooner. */
static bool kill_what_hangs(const struct local *local)
{
    const pid_t server = (pid_t)local->status.server_pid;
    const pid_t pid = proc_is_stopped(server) ? server : children_find(local, "walreceiver", NULL);

    /* A receiver that ends, and comes back again and again, has another pid by now. */
    return (pid == server || pid == local->follow->cut_receiver) && !proc_waits_for_disk(pid) &&
           proc_signal(pid, SIGKILL);
}

static void give_up_cut(struct local *local, const char *why)
{
    local_fail(
        local, "%s",
        kill_what_hangs(local) ? "its postmaster or WAL receiver is hung, and is killed" : why);
}

static void look_for_receiver(struct local *local)
{
    const uint32_t wanted = watch_is_up(local)    ? CUT_QUIET
                            : local->up.is_locked ? CUT_QUIET_LOCKED
                                                  : CUT_QUIET_BLIND;
    const struct census *census;

    if (local->status.server_pid == 0) {
        on_cut_done(local);
        return;
    }
    /* Only a look that has begun after the one before can show that nothing has come since. */
    census = children_census(local, local->follow->looked_ms);
    if (census != NULL) {
        local->follow->looked_ms = clock_boot_ms();
        local->attempt = is_quiet(census) ? local->attempt + 1 : 0;
    }
    if (local->attempt >= wanted) {
        finish_cut(local);
    } else if (time_since(clock_boot_ms(), local->step_ms) > CUT_LIMIT_MS) {
        give_up_cut(
            local, "a WAL receiver or restore_command does not exit: check the disk of that node");
    } else {
        step_poll(local, LOCAL_POLL_MS, look_for_receiver);
    }
}

static void ask_settings(struct local *local);

static void on_settings(struct local *local, const struct sql_result *result)
{
    const bool in_effect = result->failure == SQL_FAILURE_NONE && result->row_count == 1 &&
                           text_equal(sql_cell(result, 0, 0), "t");

    (void)is_quiet(children_census(local, 0)); /* Ends the receiver meanwhile. */
    watch_note_failure(local, result->failure);
    watch_leave_locked(local);
    if (in_effect || !watch_is_up(local)) {
        local->attempt = 0;
        local->follow->looked_ms = clock_boot_ms();
        look_for_receiver(local);
    } else if (time_since(clock_boot_ms(), local->step_ms) > CUT_LIMIT_MS) {
        give_up_cut(
            local, result->failure != SQL_FAILURE_NONE
                       ? result->text
                       : "primary_conninfo is still set; is it specified on the command line?");
    } else {
        step_poll(local, LOCAL_POLL_MS / 2, ask_settings);
    }
}

/* The postmaster passes the reload on to its sessions before the startup process, or just so. */
static void ask_settings(struct local *local)
{
    step_sql(
        local, local->watch,
        "SELECT pg_catalog.current_setting('primary_conninfo') OPERATOR(pg_catalog.=) ''"
        " AND pg_catalog.current_setting('restore_command') OPERATOR(pg_catalog.=) ''",
        LOCAL_QUERY_MS, on_settings);
}

static void after_cut_files(struct local *local, struct job *job)
{
    (void)job;
    local->step_ms = clock_boot_ms();
    local->follow->cut_receiver = children_find(local, "walreceiver", NULL);
    edits_reload(local);
    local->follow->looked_ms = clock_boot_ms();
    if (watch_is_up(local)) {
        ask_settings(local);
    } else {
        look_for_receiver(local);
    }
}

void action_cut(struct local *local)
{
    mute_forget(local);
    local_cut_off(local);
    local->awaits.hurry = local->action.hurries;
    if (local->facts.data != PG_DATA_VALID) {
        local_ok(local); /* There is nothing that could stream. */
        return;
    }
    local_raise_priority(local);
    job_submit_action(local_conf_job(local, after_cut_files));
}

/* --- Reload. --- */

static void after_reload_files(struct local *local, struct job *job)
{
    (void)job;
    local_signal_reload(local);
    local_ok(local);
}

void action_reload(struct local *local)
{
    if (local->facts.data != PG_DATA_VALID) {
        local_ok(local); /* Written when there is a data directory. */
        return;
    }
    if (check_holds_up(local, action_reload)) {
        return;
    }
    job_submit_action(local_conf_job(local, after_reload_files));
}
