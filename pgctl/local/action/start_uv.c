/*
 * Starting: as a standby without upstream, or writable under an epoch.
 *
 * Control file known, files written, guard asked, then waiting for connections. A writable
 * start ends with the marker, see promote_uv.c.
 */
#include "pgctl/local/action/start_uv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/path.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_ballast_sys.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_copy_log_sys.h"
#include "pgctl/datadir/files_dir_sys.h"
#include "pgctl/datadir/files_left_sys.h"
#include "pgctl/datadir/files_replica_slots_sys.h"
#include "pgctl/datadir/files_self_signed_sys.h"
#include "pgctl/datadir/files_slots_sys.h"
#include "pgctl/datadir/files_tail_sys.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/format/ended.h"
#include "pgctl/format/settings.h"
#include "pgctl/guard_proto.h"
#include "pgctl/local/action/failed_uv.h"
#include "pgctl/local/action/follow_uv.h"
#include "pgctl/local/action/promote_uv.h"
#include "pgctl/local/action/recover_uv.h"
#include "pgctl/local/archive/runner_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/scan/look_uv.h"
#include "pgctl/local/scan/measure_uv.h"
#include "pgctl/local/service/address_uv.h"
#include "pgctl/local/service/check_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/record_uv.h"
#include "pgctl/local/slots/logical_promote_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/os/listen_sys.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/version.h"

#define STANDBY_FIRST                                                                            \
    ", so it cannot start directly as the primary; the daemon starts it as a standby, which it " \
    "can then promote"

/*
 * A standby that has not reached consistency may need WAL of its upstream for that, which it is
 * given only after this action: so it does not wait longer than this for connections.
 */
#define STANDBY_WAIT_MS 1500
#define STANDSTILL_MS   100 /* It waits for more WAL; or its disk is slow, and nothing is lost. */

#define SEARCH_POLL_MS 250

#define RENEW_POLL_MS 20
#define RENEW_MS      5000

/* --- A guard of an earlier daemon. --- */

void local_dismiss_guard(struct local *local)
{
    address_end(local);
    if (guard_client_is_up(&local->guard) && guard_client_shutdown(&local->guard) == 0) {
        log_warning("could not ask the guard to exit");
    }
}

/* True if an earlier daemon has started this idle guard, so that it would hand the limits and
 * variables of that time to PostgreSQL, or if an upgrade has replaced its program. */
static bool is_outdated(const struct local *local)
{
    char path[32];
    struct stat runs;
    struct stat installed;

    if (local->status.watchdog_state == GUARD_WATCHDOG_IS_ARMED) {
        return false; /* It feeds a watchdog that cannot be stopped, so it must not end. */
    }
    if (!local->guard.process_open) {
        return true;
    }
    (void)snprintf(path, sizeof path, "/proc/%u/exe", (unsigned)local->status.guard_pid);
    return stat(path, &runs) == 0 && stat(local->guard_path, &installed) == 0 &&
           (runs.st_ino != installed.st_ino || runs.st_dev != installed.st_dev);
}

static void await_guard(struct local *local)
{
    if ((watch_is_gone(local) && !is_outdated(local)) ||
        time_since(clock_boot_ms(), local->awaits.renew_ms) >= RENEW_MS) {
        local->awaits.renewed(local); /* It says what is wrong, if there is no guard. */
    } else {
        step_poll(local, RENEW_POLL_MS, await_guard);
    }
}

/* True if the guard is outdated. It runs nothing now, so it is replaced first, and then the action
 * goes on with `next`. */
static bool renew_guard(struct local *local, local_step *next)
{
    if (!watch_is_gone(local) || !is_outdated(local)) {
        return false;
    }
    log_info(
        "replacing the guard, so that it matches the installed version and the current service");
    local->awaits.renewed = next;
    local->awaits.renew_ms = clock_boot_ms();
    local_dismiss_guard(local);
    local->facts.guard_ok = false; /* It is not lost. */
    step_poll(local, RENEW_POLL_MS, await_guard);
    return true;
}

static bool is_writable_start(const struct local *local)
{
    return local->action.kind == PG_ACTION_START_PRIMARY;
}

/* --- 4. Waiting. --- */

static bool has_waited_enough(const struct local *local)
{
    const struct pg_facts *facts = &local->facts;
    const uint64_t now_ms = clock_boot_ms();
    const bool stands_still = strstr(facts->progress, "recovering") != NULL &&
                              time_since(now_ms, facts->progress_ms) >= STANDSTILL_MS;

    return stands_still || time_since(now_ms, local->step_ms) >= STANDBY_WAIT_MS;
}

/*
 * PostgreSQL reads standby.signal before the first WAL, and crash recovery can take an hour. So the
 * file is put back as soon as recovery is seen: `pg_ctl restart` would use the command line of this
 * start, which overrides the line that closes the directory.
 */
static void protect_recovery(struct local *local)
{
    if (is_writable_start(local) && !local->recovery_seen &&
        strstr(local->facts.progress, "recovering") != NULL) {
        local->recovery_seen = true;
        watch_protect(local);
    }
}

static void wait_until_up(struct local *local)
{
    const struct pg_facts *facts = &local->facts;

    if (watch_is_gone(local) || facts->run == PG_RUN_DYING) {
        start_failed(local);
        return;
    }
    if (local->status.adopted) {
        local_fail(
            local, "PostgreSQL exited during startup, and was then started externally; the daemon "
                   "took over that server. Do not start it with pg_ctl or another service");
        return;
    }
    if (facts->run == PG_RUN_UP && facts->sql_ok) {
        if (!is_writable_start(local)) {
            local_ok(local);
        } else if (facts->in_recovery) {
            local_fail(
                local, "PostgreSQL was started as the primary, but came up as a read-only standby, "
                       "so the daemon abandons this start: see PostgreSQL's log");
        } else {
            action_write_marker(local);
        }
        return;
    }
    if (!is_writable_start(local) && has_waited_enough(local)) {
        local_finish(
            local, PG_RESULT_OK, (struct pg_position){0}, "is not accepting connections yet: %s",
            facts->progress);
        return;
    }
    protect_recovery(local);
    step_poll(local, LOCAL_POLL_MS, wait_until_up);
}

/* --- 3. The guard starts it. --- */

static void on_started(struct local *local, const struct guard_refused *refused)
{
    if (refused != NULL) {
        local_finish(
            local, PG_RESULT_REFUSED, (struct pg_position){0}, "the guard refused: %s",
            refused->text);
        return;
    }
    local->step_ms = clock_boot_ms();
    local->recovery_seen = false;
    local->comes_up = true;
    wait_until_up(local);
}

/* Parameters that must not depend on the files, such as those a standby compares. */
static bool add_params(struct local *local, struct guard_start *start)
{
    struct pgparams *pgparams = calloc(1, sizeof *pgparams);
    const size_t used = local->tree.used;
    bool fits = true;

    ASSERT(pgparams != NULL);
    local_conf_params(local, NULL, local_role(local), &local->refused, pgparams);
    for (uint32_t i = 0; i < pgparams->count && fits; i++) {
        char pair[512];
        struct text text;

        if (!pgparams->items[i].on_command_line) {
            continue;
        }
        text_init(&text, pair, sizeof pair);
        text_addf(&text, "--%s=", pgparams->items[i].name);
        if (text_equal(pgparams->items[i].name, "listen_addresses")) {
            listen_add_usable(pgparams->items[i].value, &text);
        } else {
            text_add(&text, pgparams->items[i].value);
        }
        fits = !text_overflowed(&text) && guard_start_add_arg(start, pair);
    }
    free(pgparams);
    local->tree.used = used;
    return fits;
}

static bool add_variable(struct guard_start *start, const char *name, const char *value)
{
    char pair[FILES_PATH_SIZE + 16];

    (void)snprintf(pair, sizeof pair, "%s=%s", name, value);
    return guard_start_add_env(start, pair);
}

/*
 * What the client library of a WAL receiver looks for there. The connection string does not name
 * the service: a server that somebody else has started would not find it.
 */
static bool add_environment(const struct local *local, struct guard_start *start)
{
    const char *service = local_service(local, &local->pg.replication);

    /* With TLS it looks for a certificate there, and may not look into root's. */
    if (local->files.change_user && !add_variable(start, "HOME", local->files.user.home)) {
        return false;
    }
    return (local->pg.krbsrvname == NULL ||
            add_variable(start, "PGKRBSRVNAME", local->pg.krbsrvname)) &&
           (service == NULL || (add_variable(start, "PGSERVICE", service) &&
                                add_variable(start, "PGSERVICEFILE", local->files.passfile_path)));
}

/* These come last, because of two arguments for one parameter the later one counts. */
static bool add_observed(const struct local *local, struct guard_start *start)
{
    static const char *const args[] = {ENDED_LOG_ARGS};
    bool fits = true;

    for (size_t i = 0; i < ARRAY_SIZE(args) && local->action.observed && fits; i++) {
        fits = guard_start_add_arg(start, args[i]);
    }
    return fits;
}

/*
 * A standby with a trigger file or a recovery target promotes itself, past the guard, or stops.
 * ALTER SYSTEM can set them at any time, and `pg_ctl restart` uses this command line again.
 */
static bool add_no_end(const struct local *local, struct guard_start *start)
{
    static const char *const args[] = {
        "--recovery_target=",      "--recovery_target_lsn=", "--recovery_target_name=",
        "--recovery_target_time=", "--recovery_target_xid=", "--recovery_target_timeline=latest"};
    bool fits = !pg_has_promote_trigger_file(local->data_version) ||
                guard_start_add_arg(start, "--promote_trigger_file=");

    for (size_t i = 0; i < ARRAY_SIZE(args) && fits; i++) {
        fits = guard_start_add_arg(start, args[i]);
    }
    return fits;
}

/* `program` is its path. It logs to `inlet`, or where the guard does if that is "". */
static bool fill_start(
    struct local *local, const char *program, const char *inlet, struct guard_start *start)
{
    char log[FILES_PATH_SIZE];
    struct err err;
    char conf[FILES_PATH_SIZE + 96];
    char data[FILES_PATH_SIZE + 24];

    /* Else a line in some file could lead PostgreSQL to a directory that nobody watches. */
    (void)snprintf(data, sizeof data, "--data_directory=%s", local->files.data_dir);
    (void)snprintf(
        conf, sizeof conf, "--config_file=%s/%s.conf", local->files.config_dir,
        local->files.base_name);
    if (local->files.change_user) {
        const struct proc_user *user = &local->files.user;

        guard_start_set_user(start, user->uid, user->gid, user->groups, user->group_count);
    }
    text_copy_cut(log, sizeof log, inlet);
    if (local->action.observed && files_observed_path(&local->files, log, &err) != STATUS_OK) {
        return false;
    }
    if (!guard_start_set(start, program, local->files.data_dir, log) ||
        !guard_start_add_arg(start, program) || !guard_start_add_arg(start, "-D") ||
        !guard_start_add_arg(start, local->files.data_dir) || !guard_start_add_arg(start, conf) ||
        !guard_start_add_arg(start, data) || !add_params(local, start) ||
        !add_no_end(local, start) || !add_observed(local, start)) {
        return false;
    }
    return add_environment(local, start);
}

struct prepare_args {
    pid_t pid;
    struct wal_shape shape;
    uint32_t set_aside; /* See files_set_aside_wal(). */
    struct files_timelines timelines;
    bool protects; /* Make sure that nobody else can write in the directory. */
    struct files_piece piece;
    struct slot_copy *copies;
    uint32_t copy_count;
    bool is_demoted;                /* The other site may lack its slots, see logical_site_uv.c. */
    bool was_primary;               /* It starts as a standby now. */
    struct files_copy_log copy_log; /* Its inlet is "" if the log is not copied. */
};

static void ask_guard(struct local *local, struct job *job)
{
    struct prepare_args *args = job_args(job, sizeof *args);
    struct guard_start *start;
    struct run_spec spec;
    uint32_t request;

    if (args->pid != 0) {
        log_warning("PostgreSQL had been started externally, pid=%ld", (long)args->pid);
    }
    if (args->set_aside != 0) {
        log_info(
            "%" PRIu32
            " WAL segments contain no WAL of their own timeline; they were renamed to .partial",
            args->set_aside);
    }
    if (job->status != STATUS_OK) {
        local_fail(local, "%s", job->err.text);
        return;
    }
    run_spec_init(&spec);
    local_program(local, local->pg.bin_name.postgres, "postgres", &spec);
    if (spec.overflow || spec.args[0][0] != '/') {
        local_fail(local, "the program postgres was not found: set postgresql.bin_dir");
        return;
    }
    start = calloc(1, sizeof *start);
    ASSERT(start != NULL);
    start->mode = is_writable_start(local) ? GUARD_START_WRITABLE : GUARD_START_STANDBY;
    start->epoch = is_writable_start(local) ? local->action.epoch : 0;
    if (is_writable_start(local)) {
        start->deadline = (struct guard_deadline){
            .fence_ms = local->action.fence_at_ms, .end_ms = local->action.deadline_ms};
    }
    if (!fill_start(local, spec.args[0], args->copy_log.inlet, start)) {
        local_fail(local, "the command line of PostgreSQL is too long");
    } else {
        request = guard_client_start(&local->guard, start);
        step_guard(local, request, on_started);
    }
    free(start);
}

/* --- 2. Files. --- */

/* PostgreSQL would wait for the name server, and end if it does not answer. */
static void look_up_listen(const char *conf)
{
    char hosts[CONF_HOST_MAX];
    struct text text;

    text_init(&text, hosts, sizeof hosts);
    if (settings_get(conf, "listen_addresses", &text)) {
        listen_look_up(hosts);
    }
}

/* The copy only informs people, so PostgreSQL starts without it too. */
static void begin_copy_log(const struct files *files, struct files_copy_log *copy)
{
    struct err err;

    if (copy->inlet[0] != '\0' && files_begin_copy_log(files, copy, &err) != STATUS_OK) {
        log_warning("postgresql.copy_log has no effect on this start: %s", err.text);
        copy->inlet[0] = '\0';
    }
}

/* A failure must not cost the cluster this server. replica_slots_uv.c then tries again. */
static void block_replica_slots(const struct files *files, bool was_primary)
{
    struct err err;

    if (files_block_replica_slots(files, was_primary, &err) != STATUS_OK) {
        log_warning("could not prepare the logical slots of this node: %s", err.text);
    }
}

/*
 * Somebody else may have started a server since ours ended, and it would keep the next one from
 * starting. First the directory is closed, so that nobody can start another; then that server is
 * ended. What a server left behind would do the same. After that nobody uses the WAL.
 */
static enum status work_prepare(struct job *job, struct err *err)
{
    struct prepare_args *args = job_args(job, sizeof *args);
    enum status status = job->text == NULL ? STATUS_OK : listen_check(job->text, err);

    if (status == STATUS_OK) {
        look_up_listen(job->settings.conf);
        files_release_ballast(&job->files, args->shape.segment_bytes);
        status = files_shut_dir(&job->files, err);
    }
    if (status == STATUS_OK) {
        status = files_keep_self_signed(&job->files, job->settings.conf, err);
    }
    if (status == STATUS_OK) {
        status = files_write_settings(&job->files, &job->settings, err);
    }
    if (status == STATUS_OK) {
        files_make_socket_dirs(&job->files, job->settings.conf);
        status = files_remove_observed(&job->files, err);
    }
    if (status == STATUS_OK) {
        status = files_refill_history(&job->files, err);
    }
    if (status == STATUS_OK) {
        status = files_forget_skipped(&job->files, args->timelines.own, err);
    }
    if (status != STATUS_OK ||
        (files_running_postmaster(&job->files, &args->pid) && !args->protects)) {
        return status;
    }
    status = files_clean_up(&job->files, err);
    if (status == STATUS_OK) {
        files_pad_wal(&job->files, args->shape);
        block_replica_slots(&job->files, args->was_primary);
    }
    if (status == STATUS_OK) {
        status = files_settle_claims(&job->files, true, err);
    }
    if (status == STATUS_OK && args->is_demoted) {
        status = files_own_slots(&job->files, err);
    }
    for (uint32_t i = 0; i < args->copy_count && status == STATUS_OK; i++) {
        status = files_copy_slot(&job->files, args->copies[i].name, &args->copies[i].state, err);
    }
    if (status == STATUS_OK && args->piece.size_bytes != 0) {
        uint8_t no_length[sizeof(uint32_t)] = {0};

        status = files_write_piece(&job->files, &args->piece, no_length, err);
    }
    if (status == STATUS_OK) {
        status = files_set_aside_wal(
            &job->files, args->shape, args->timelines.own, &args->set_aside, err);
    }
    return status == STATUS_OK ? files_forget_unreached(&job->files, args->timelines.own, err)
                               : status;
}

static enum status work_start(struct job *job, struct err *err)
{
    struct prepare_args *args = job_args(job, sizeof *args);
    const enum status status = work_prepare(job, err);

    if (status == STATUS_OK) {
        begin_copy_log(&job->files, &args->copy_log);
    }
    return status;
}

/* True if the server to follow has begun another timeline at this position. */
static bool is_fork(const struct pg_forks *forks, struct pg_position at)
{
    for (uint32_t i = 0; i < forks->count; i++) {
        if (forks->items[i].timeline == at.timeline && forks->items[i].lsn == at.lsn) {
            return true;
        }
    }
    return false;
}

/*
 * The segments end in the middle of a record, and the node is to follow a later timeline. Its
 * PostgreSQL would ask for the rest of this record, in a segment that the new primary may not have
 * for days. If it gets that segment, it finds other WAL there and crashes. So the record loses its
 * length, and PostgreSQL asks for WAL from there on.
 */
static void plan_cut_record(const struct local *local, struct job *job)
{
    struct prepare_args *args = job_args(job, sizeof *args);
    const struct pg_position end = local->facts.wal_end;

    if (!is_writable_start(local) && end.lsn != 0 && end.lsn == local->measure->cut_off_lsn &&
        (local->record.follow_timeline > end.timeline || is_fork(&local->action.forks, end))) {
        args->piece = (struct files_piece){
            .at = {.timeline = end.timeline, .lsn = wal_record_begin(end.lsn, args->shape)},
            .shape = args->shape,
            .size_bytes = sizeof(uint32_t),
        };
    }
}

static void write_files(struct local *local)
{
    struct job *job;
    struct prepare_args *args;

    if (!local->control_known) {
        local_fail(local, "the control file could not be read");
        return;
    }
    /* It would go on writing on a timeline that is another server's. */
    if (is_writable_start(local) && !measure_was_primary(local)) {
        local_finish(
            local, PG_RESULT_REFUSED, (struct pg_position){0}, "it was a standby" STANDBY_FIRST);
        return;
    }
    local_cut_off(local);
    local->first_sync_id = local->sync.id;
    if (is_writable_start(local)) {
        (void)promote_hold_writes(local);
    }
    job = local_conf_job(local, ask_guard);
    args = job_args(job, sizeof *args);
    job->work = work_start;
    job->may_fail = true;
    /* PostgreSQL starts if it gets any of its addresses. It would stream and seem healthy, and
     * nobody could reach it. */
    job->text = listen_find_needed(local->pg.listen.host, local->pg.connect_address.host);
    args->protects = watch_is_managed(local);
    args->timelines.own =
        (uint32_t)u64_max(local->control.timeline, local->control.min_recovery.timeline);
    args->shape = (struct wal_shape){
        .segment_bytes = local->control.segment_bytes, .page_bytes = local->control.page_bytes};
    args->was_primary = !is_writable_start(local) && controldata_is_primarys(&local->control);
    plan_cut_record(local, job);
    if (local->pg.copy_log && !local->action.observed) {
        files_name_copy_log(
            &local->files, local->conf->raft.data_dir, local->guard_path, &args->copy_log);
    }
    job->settings.keep_signal = false;
    job->settings.signal = is_writable_start(local) ? FILES_SIGNAL_NONE : FILES_SIGNAL_STANDBY;
    if (!is_writable_start(local)) {
        job->memory = args->copies = logical_take_copies(local, &args->copy_count);
        args->is_demoted = local->dynamic.standby_cluster.active && logical_keeps_found(local) &&
                           !local->is_backup && controldata_is_primarys(&local->control);
    }
    job->settings.closed = true; /* Opened again when the server is up, see keep_protected(). */
    job_submit_action(job);
}

/* --- 1. What is known. --- */

/* After a crash the search reads all WAL since the checkpoint. It has a time limit of its own. */
static void show_search(struct local *local)
{
    if (local->awaits.measured != NULL && local->measure->run != NULL) {
        local->facts.worked_ms = clock_boot_ms();
        local_flush(local);
    }
    if (local->awaits.measured != NULL) {
        step_poll(local, SEARCH_POLL_MS, show_search);
    }
}

static void begin_start(struct local *local)
{
    if (local->facts.data != PG_DATA_VALID) {
        local_fail(
            local, "the data directory is %s: nothing to start", pg_data_name(local->facts.data));
        return;
    }
    if (!watch_is_gone(local)) {
        local_fail(local, "PostgreSQL is %s, cannot start it", pg_run_name(local->facts.run));
        return;
    }
    if (local->action.recovers && local->wants_recovery) {
        recover_begin(local, NULL, begin_start);
        return;
    }
    if (check_holds_up(local, begin_start)) {
        return; /* With a parameter that it refuses it would not start. */
    }
    if (local->control_known && is_writable_start(local) && measure_was_primary(local) &&
        local->facts.wal_end.timeline > local->control.timeline) {
        /* No search reads the timeline before, and crash recovery would end at a damage there. */
        local_fail(local, "it has had no checkpoint since its promotion" STANDBY_FIRST);
    } else if (local->control_known) {
        step_poll(local, SEARCH_POLL_MS, show_search);
        measure_confirm(local, write_files);
    } else {
        local->awaits.measured = write_files;
        measure_start(local);
    }
}

static void begin_standby(struct local *local)
{
    check_again(local);
    /* Nobody waits for a standby as for a primary, and nothing of the old guard is needed here. */
    if (!renew_guard(local, begin_start)) {
        begin_start(local);
    }
}

static void after_renewal(struct local *local, struct job *job)
{
    (void)job;
    local->is_own_backup = true;
    begin_standby(local);
}

void action_start_standby(struct local *local)
{
    if (local->facts.run == PG_RUN_UP && local->facts.sql_ok && local->facts.in_recovery) {
        action_cut(local); /* Somebody else has just started it, with the upstream that it had. */
        return;
    }
    if (!archive_on_starting(local)) {
        step_poll(local, LOCAL_POLL_MS, action_start_standby);
        return;
    }
    if (local->action.renews_id) {
        watch_renew_id(local, after_renewal);
    } else {
        begin_standby(local);
    }
}

/* --- A server that was taken over and is writable already: only the guard must be armed. --- */

static void on_armed(struct local *local, const struct guard_refused *refused)
{
    if (refused != NULL) {
        local_finish(
            local, PG_RESULT_REFUSED, (struct pg_position){0}, "the guard refused: %s",
            refused->text);
        return;
    }
    action_write_marker(local);
}

void action_start_primary(struct local *local)
{
    const struct guard_deadline deadline = {
        .fence_ms = local->action.fence_at_ms, .end_ms = local->action.deadline_ms};

    if (local->facts.run == PG_RUN_UP && local->facts.sql_ok && !local->facts.in_recovery) {
        step_guard(
            local, guard_client_promoted(&local->guard, local->action.epoch, deadline), on_armed);
        return;
    }
    if (!archive_on_starting(local)) {
        step_poll(local, LOCAL_POLL_MS, action_start_primary);
        return;
    }
    begin_start(local);
}
