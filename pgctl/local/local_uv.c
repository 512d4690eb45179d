#include "pgctl/local/local_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "pgctl/datadir/files_layout_sys.h"
#include "pgctl/datadir/files_volume_sys.h"
#include "pgctl/format/trial.h"
#include "pgctl/local/action/bootstrap_uv.h"
#include "pgctl/local/action/clone_uv.h"
#include "pgctl/local/action/demotion_wal_uv.h"
#include "pgctl/local/action/follow_uv.h"
#include "pgctl/local/action/free_uv.h"
#include "pgctl/local/action/initdb_uv.h"
#include "pgctl/local/action/lost_uv.h"
#include "pgctl/local/action/prewarm_uv.h"
#include "pgctl/local/action/promote_uv.h"
#include "pgctl/local/action/rewind_uv.h"
#include "pgctl/local/action/start_uv.h"
#include "pgctl/local/action/stop_uv.h"
#include "pgctl/local/action/tail_uv.h"
#include "pgctl/local/action/wal_compare_uv.h"
#include "pgctl/local/archive/runner_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/guard_uv.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/monitor/backup/backup_uv.h"
#include "pgctl/local/monitor/drift/edits_uv.h"
#include "pgctl/local/monitor/health/probe_uv.h"
#include "pgctl/local/monitors_uv.h"
#include "pgctl/local/scan/look_uv.h"
#include "pgctl/local/scan/measure_uv.h"
#include "pgctl/local/service/callback_uv.h"
#include "pgctl/local/service/check_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/hosts_uv.h"
#include "pgctl/local/service/priority_uv.h"
#include "pgctl/local/service/record_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/local/watch_uv.h"

#define TREE_BYTES ((size_t)512 * 1024)

static void *new_zeroed(size_t bytes)
{
    void *memory = calloc(1, bytes);

    ASSERT(memory != NULL);
    return memory;
}

static struct local *create(void)
{
    struct local *local = new_zeroed(sizeof *local);

    local->tree_memory = new_zeroed(TREE_BYTES);
#define X(name) local->name = new_zeroed(name##_state_bytes);
    LOCAL_STATES(X)
#undef X
    return local;
}

static void destroy(struct local *local)
{
#define X(name) free(local->name);
    LOCAL_STATES(X)
#undef X
    free(local->tree_memory);
    free(local);
}

static void finish_close(struct local *local)
{
    const struct local_events *events = local->events;
    void *owner = local->owner;

    free(local->refused.live);
    logical_free(local);
    free(local->clone);
    free(local->rest_command);
    free(local->conf_files->end_command);
    demotion_wal_free(local);
    backup_free(local);
    destroy(local);
    events->closed(owner);
}

/* --- Pushing. --- */

static void begin_action(struct local *local, const struct pg_action *action);

/* It was asked for in place of something that ran, which is over now. */
static void begin_next(struct local *local)
{
    const struct pg_action next = local->next;

    if (!local->next_waits || !step_is_idle(local)) {
        return;
    }
    local->next_waits = false;
    local->busy = false;
    begin_action(local, &next);
}

static bool push_facts(struct local *local)
{
    /* Padding may differ: then the owner is told once more than it needs to be. */
    /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison,cert-exp42-c,cert-flp37-c) */
    if (local->reports->pushed_once &&
        memcmp(&local->facts, &local->reports->pushed, sizeof local->facts) == 0) {
        return false;
    }
    local->reports->pushed_once = true;
    memcpy(&local->reports->pushed, &local->facts, sizeof local->reports->pushed);
    return true;
}

static void on_flush(uv_timer_t *timer)
{
    struct local *local = timer->data;
    struct pg_action_done dones[LOCAL_DONES_MAX];
    uint32_t count;

    begin_next(local); /* May be done at once. */
    watch_read_origin(local);
    count = clone_is_restoring(local) ? 0 : local->reports->done_count;
    memcpy(dones, local->reports->dones, sizeof dones);
    local->reports->done_count -= count;
    local_hold(local); /* The owner may close us from its callback. */
    if (push_facts(local)) {
        local->events->facts(local->owner, &local->reports->pushed);
    }
    /* After the facts that led to it. */
    for (uint32_t i = 0; i < count && !local->closing; i++) {
        local->events->done(local->owner, &dones[i]);
    }
    local_unhold(local);
}

/* --- Begins of actions. --- */

static void dispatch(struct local *local)
{
    switch (local->action.kind) {
    case PG_ACTION_NONE:
    case PG_ACTION_CALL_OFF:
        local_ok(local);
        return;
    case PG_ACTION_INITDB:
        action_initdb(local);
        return;
    case PG_ACTION_START_STANDBY:
        action_start_standby(local);
        return;
    case PG_ACTION_START_PRIMARY:
        action_start_primary(local);
        return;
    case PG_ACTION_PROMOTE:
        action_promote(local);
        return;
    case PG_ACTION_FOLLOW:
        action_follow(local);
        return;
    case PG_ACTION_CUT:
        action_cut(local);
        return;
    case PG_ACTION_PREPARE_STOP:
        action_prepare_stop(local);
        return;
    case PG_ACTION_STOP:
        action_stop(local);
        return;
    case PG_ACTION_REWIND:
        slots_stopped_warn(local);
        action_rewind(local);
        return;
    case PG_ACTION_CLONE:
        slots_stopped_warn(local);
        action_clone(local);
        return;
    case PG_ACTION_FETCH:
        action_fetch(local);
        return;
    case PG_ACTION_COMPARE:
        action_compare(local);
        return;
    case PG_ACTION_RELOAD:
        action_reload(local);
        return;
    case PG_ACTION_BOOTSTRAP_SQL:
        action_bootstrap_sql(local);
        return;
    case PG_ACTION_FREE:
        action_free(local);
        return;
    case PG_ACTION_TAKE_BACK:
        action_take_back(local);
        return;
    }
    UNREACHABLE();
}

/* From here on PostgreSQL is ours. */
static bool ends_free(enum pg_action_kind kind)
{
    return kind == PG_ACTION_START_PRIMARY || kind == PG_ACTION_START_STANDBY ||
           kind == PG_ACTION_PROMOTE || kind == PG_ACTION_FOLLOW || kind == PG_ACTION_CLONE ||
           kind == PG_ACTION_REWIND;
}

static void begin_action(struct local *local, const struct pg_action *action)
{
    ASSERT(!local->busy);
    if (ends_free(action->kind)) {
        local->is_free = false;
        local->facts.free_pause = 0;
    }
    local->busy = true;
    local->generation++;
    local->action = *action;
    local->attempt = 0;
    local->step_ms = clock_boot_ms();
    remote_choose(local);
    log_debug("action=\"%s\" begins", pg_action_name(action->kind));
    /* People who mount a volume late restart the service next, and a stop has a checkpoint. The
     * disk of a server that is not fit may hang, and this is the loop. */
    if ((local->facts.unfit == PG_FIT || local->facts.unfit == PG_UNFIT_REFUSING) &&
        (action->kind == PG_ACTION_PREPARE_STOP ||
         (action->kind == PG_ACTION_STOP && action->stop == PG_STOP_FAST)) &&
        files_are_covered(&local->files, (pid_t)local->status.server_pid)) {
        watch_end_covered(local);
    }
    dispatch(local);
    watch_soon(local);
}

void local_set_slots(struct local *local, const struct pg_slots *slots)
{
    slots_take(local, slots);
    archive_on_news(local, slots);
}

void local_start(struct local *local, const struct pg_action *action)
{
    if (!local->busy) {
        begin_action(local, action);
        return;
    }
    ASSERT(
        action->kind == PG_ACTION_STOP ||
        (local->next_waits ? local->next : local->action).kind == PG_ACTION_PREPARE_STOP);
    if (local->next_waits) {
        step_report(
            local, &local->next, PG_RESULT_CANCELLED, (struct pg_position){0},
            "replaced by the next action");
    } else {
        step_report(
            local, &local->action, PG_RESULT_CANCELLED, (struct pg_position){0},
            "cancelled by the next action");
        /* The next look would see the mark, but the owner may start a server before that. */
        if (local->action.kind == PG_ACTION_REWIND && local->rewind_has_marked) {
            local->facts.data = PG_DATA_PARTIAL;
        }
        clone_cancel(local);
        warm_cancel(local);
        step_cancel(local);
        local->facts.progress[0] = '\0';
    }
    local->next = *action;
    local->next_waits = true;
    local_flush(local); /* It begins when nothing of the cancelled action runs any more. */
}

/* --- Requests that are no actions. --- */

pid_t local_server_pid(const struct local *local)
{
    return (pid_t)local->status.server_pid;
}

void local_renew(struct local *local, uint64_t epoch, uint64_t fence_at_ms, uint64_t deadline_ms)
{
    struct pg_action *action = &local->action;
    const bool becomes_writable =
        local->busy && action->epoch == epoch &&
        (action->kind == PG_ACTION_START_PRIMARY || action->kind == PG_ACTION_PROMOTE ||
         action->kind == PG_ACTION_TAKE_BACK);
    /* Or will be by the time it reads this: that request goes before. */
    const bool is_armed = local->status.armed_epoch == epoch ||
                          (becomes_writable && local->awaits.guard_request != 0);

    /* One that has not armed the guard yet shall arm it with the newest times: it would be
     * refused, or fenced at once, with those it was begun with. */
    if (becomes_writable && deadline_ms > action->deadline_ms) {
        action->fence_at_ms = fence_at_ms;
        action->deadline_ms = deadline_ms;
    }
    if (is_armed) {
        (void)guard_client_renew(
            &local->guard, epoch,
            (struct guard_deadline){.fence_ms = fence_at_ms, .end_ms = deadline_ms});
    }
}

void local_limit_lease(struct local *local, uint64_t lease_ms)
{
    if (local->lease_ms != lease_ms) {
        local->lease_ms = lease_ms;
        local_guard_configure(local);
    }
}

void local_configure(
    struct local *local, const struct conf *conf, const struct conf_effective *effective)
{
    struct err err;

    if (local_take_settings(local, conf, effective, &err) != STATUS_OK) {
        log_error("%s", err.text);
    }
    check_start(local);
    edits_forget_mended(local);
    backup_take_settings(local);
    slots_stopped_judge(local);
    local_guard_configure(local);
}

uint32_t local_user(const struct local *local)
{
    return local->files.user.uid;
}

void local_watch_closely(struct local *local, bool closely)
{
    if (local->closely != closely) {
        local->closely = closely;
        watch_soon(local);
    }
}

void local_mark_forked(struct local *local)
{
    watch_mark_forked(
        local, "an old copy of the primary was started, or a copy that writes to the same archive "
               "was promoted");
}

void local_note_wal_loss(struct local *local, const struct pg_wal_loss *loss)
{
    record_note_wal_loss(local, loss);
}

/* --- Life. --- */

static void on_timer_closed(uv_handle_t *handle)
{
    local_unhold(handle->data);
}

static void init_timer(struct local *local, uv_timer_t *timer)
{
    const int rc = uv_timer_init(local->loop, timer);

    ASSERT(rc == 0);
    timer->data = local;
    local_hold(local);
}

enum status local_open(
    struct local **local_out, uv_loop_t *loop, const struct conf *conf,
    const struct conf_effective *effective, const char *guard_path,
    const struct local_events *events, void *owner, struct err *err)
{
    static const struct local_roof roof = {
        .flush = on_flush,
        .tick = watch_on_tick,
        .finish_close = finish_close,
        .hear = monitors_hear,
    };
    struct local *local = create();
    enum status status;

    local->loop = loop;
    local->events = events;
    local->owner = owner;
    local->roof = &roof;
    local->generation = 1;
    local->opened_wall_ms = clock_wall_ms();
    local->files.daemon_id = clock_random_u64();
    text_copy_cut(local->guard_path, sizeof local->guard_path, guard_path);
    tree_init(&local->tree, local->tree_memory, TREE_BYTES);
    status = local_take_settings(local, conf, effective, err);
    if (status == STATUS_OK) {
        status = files_find_owner(&local->files, err);
    }
    if (status == STATUS_OK && !file_name_beside(
                                   local->files.passfile_path, "." TRIAL_DIR, local->files.user.uid,
                                   local->files.trial_dir, sizeof local->files.trial_dir)) {
        status = ERR(err, INVALID, "a path is too long");
    }
    if (status == STATUS_OK && text_equal(local->files.config_dir, local->files.data_dir)) {
        status = files_find_config(&local->files, err);
    }
    if (status == STATUS_OK) {
        status = local_guard_open(local, err);
    }
    if (status != STATUS_OK) {
        destroy(local);
        return status;
    }
    init_timer(local, &local->flush);
    init_timer(local, &local->tick);
    init_timer(local, &local->poll);
    init_timer(local, &local->priority->timer);
    watch_open(local);
    lost_read(local);
    local->check->is_due = true; /* Most likely local_configure() follows, and asks for it. */
    *local_out = local;
    return STATUS_OK;
}

void local_close(struct local *local)
{
    ASSERT(!local->closing);
    local_hold(local);
    local->closing = true;
    clone_cancel(local);
    warm_cancel(local);
    step_cancel(local);
    callbacks_close(local);
    archive_on_closing(local);
    if (local->measure->run != NULL) {
        run_kill(local->measure->run);
    }
    if (local->checks != NULL && local->checks->run != NULL) {
        run_kill(local->checks->run);
    }
    local_restore_priority(local);
    watch_close(local);
    local_guard_close(local);
    uv_close((uv_handle_t *)&local->flush, on_timer_closed);
    uv_close((uv_handle_t *)&local->tick, on_timer_closed);
    uv_close((uv_handle_t *)&local->poll, on_timer_closed);
    uv_close((uv_handle_t *)&local->priority->timer, on_timer_closed);
    local_unhold(local);
}
