#include "pgctl/guard/deadline.h"

#include "base/assert.h"
#include "base/number.h"
#include "base/time.h"

/* A postmaster that ended in order leaves its log writer behind, with the last lines to write. */
#define SWEEP_GRACE_MS 100

/* Processes can be born while the others are being killed; what cannot die needs no hurry. */
#define KILL_AGAIN_MS      5
#define KILL_AGAIN_SLOW_MS 50

/*
 * A machine that was paused does not know it: its boot clock stood still, and the lease seems to
 * run. But most hypervisors set the wall clock when the machine goes on. If that clock jumps ahead
 * by more than jitter, the lease must be renewed within a part of its length. A daemon whose lease
 * is good does this in a moment, so it does no harm if somebody has only corrected the clock. This
 * protects even if the daemon is dead or wakes later than PostgreSQL. With a hold, PostgreSQL is
 * frozen until then.
 */
#define JUMP_LEAST_MS 100
#define JUMP_PART     10 /* And by at least this part of the lease. */
#define DOUBT_PART    3

/* How long a guard that has killed all it can may be silent before the kernel ends it, too. */
#define GUARD_SILENCE_MS 1000

void deadline_init(struct deadline *deadline, uint64_t now_ms, uint64_t kill_margin_ms)
{
    *deadline = (struct deadline){
        .now_ms = now_ms, .kill_margin_ms = kill_margin_ms, .limit_ms = GUARD_LEASE_MAX_MS};
}

void deadline_set_kill_margin(struct deadline *deadline, uint64_t kill_margin_ms)
{
    deadline->kill_margin_ms = kill_margin_ms;
}

void deadline_set_limit(struct deadline *deadline, uint64_t lease_ms)
{
    deadline->limit_ms = u64_min(lease_ms, GUARD_LEASE_MAX_MS);
}

void deadline_set_freezer(struct deadline *deadline, bool works)
{
    deadline->freeze.possible = works;
}

/* When everything is killed that did not stop by itself. */
static uint64_t kill_ms(const struct deadline *deadline)
{
    return u64_max(
        deadline->armed.fence_ms, time_since(deadline->armed.end_ms, deadline->kill_margin_ms));
}

static bool is_fenced(const struct deadline *deadline)
{
    return deadline->armed_epoch != 0 && deadline->fenced_epoch >= deadline->armed_epoch;
}

static void note_fence(struct deadline *deadline)
{
    deadline->fenced_epoch = deadline->armed_epoch;
    deadline->fenced_ms = deadline->now_ms;
}

static void begin_killing(struct deadline *deadline)
{
    if (deadline->freeze.is_frozen) {
        deadline->freeze.is_frozen = false;
        note_fence(deadline);
    }
    deadline->phase = GUARD_PHASE_KILLING;
    deadline->next_kill_ms = deadline->now_ms;
}

static void pause_killing(struct deadline *deadline)
{
    deadline->next_kill_ms =
        time_add(deadline->now_ms, deadline->all_signalled ? KILL_AGAIN_SLOW_MS : KILL_AGAIN_MS);
}

static void take_deadline(struct deadline *deadline, struct guard_deadline until)
{
    deadline->armed = until;
    deadline->lease_ms = time_since(until.end_ms, deadline->now_ms);
}

static bool may_freeze(const struct deadline *deadline)
{
    return deadline->freeze.possible && deadline->phase == GUARD_PHASE_ARMED &&
           deadline->now_ms < deadline->hold.fence_ms;
}

static void freeze(struct deadline *deadline, bool by_clock, struct deadline_update *update)
{
    deadline->freeze.number++;
    if (!deadline->freeze.is_frozen) {
        deadline->freeze.is_frozen = true;
        deadline->freeze.by_clock = by_clock;
        deadline->freeze.since_ms = deadline->now_ms;
        deadline->needs_thaw = true;
        update->freeze = true;
    }
}

/* The times that count now: a frozen server has no lease. */
static struct guard_deadline binding(const struct deadline *deadline)
{
    return deadline->needs_thaw ? deadline->hold : deadline->armed;
}

static void watch_clocks(
    struct deadline *deadline, uint64_t wall_ms, struct deadline_update *update)
{
    const int64_t ahead_ms = (int64_t)(wall_ms - deadline->now_ms);
    const int64_t jump_ms = ahead_ms - deadline->wall_ahead_ms;
    const int64_t least_ms = (int64_t)u64_max(deadline->lease_ms / JUMP_PART, JUMP_LEAST_MS);
    const uint64_t fence_ms = time_add(deadline->now_ms, deadline->lease_ms / DOUBT_PART);
    const bool is_first = !deadline->watches_clocks;

    if (wall_ms == 0) {
        return;
    }
    deadline->watches_clocks = true;
    deadline->wall_ahead_ms = ahead_ms;
    if (is_first || jump_ms < least_ms || deadline->armed_epoch == 0) {
        return;
    }
    if (fence_ms < deadline->armed.fence_ms) {
        deadline->armed.end_ms -= deadline->armed.fence_ms - fence_ms;
        deadline->armed.fence_ms = fence_ms;
    }
    if (may_freeze(deadline)) {
        freeze(deadline, true, update);
    }
}

/* The armed epoch is over for good. */
static void end_epoch(struct deadline *deadline)
{
    deadline->ended_epoch = u64_max(deadline->ended_epoch, deadline->armed_epoch);
    deadline->armed_epoch = 0;
    deadline->armed = deadline->hold = (struct guard_deadline){0};
}

/* What users have done to its PostgreSQL meanwhile has not ended this epoch. */
static bool is_free_for(const struct deadline *deadline, uint64_t epoch)
{
    return deadline->is_free && epoch == deadline->free_epoch && epoch == deadline->highest_epoch;
}

static void arm(struct deadline *deadline, uint64_t epoch, struct guard_deadline until)
{
    ASSERT(epoch > deadline->highest_epoch || is_free_for(deadline, epoch));
    end_epoch(deadline);
    deadline->is_free = false;
    deadline->phase = GUARD_PHASE_ARMED;
    deadline->armed_epoch = epoch;
    take_deadline(deadline, until);
    deadline->highest_epoch = epoch;
}

static enum guard_refusal refuse_deadline(
    const struct deadline *deadline, struct guard_deadline until)
{
    if (until.fence_ms > until.end_ms ||
        until.end_ms > time_add(deadline->now_ms, deadline->limit_ms)) {
        return GUARD_REFUSAL_DEADLINE_INVALID;
    }
    if (until.fence_ms <= deadline->now_ms) {
        return GUARD_REFUSAL_DEADLINE_PAST;
    }
    return GUARD_REFUSAL_NONE;
}

/* Why `epoch`, which is not the armed one, cannot be renewed. */
static enum guard_refusal refuse_other_epoch(const struct deadline *deadline, uint64_t epoch)
{
    if (epoch != 0 && epoch == deadline->fenced_epoch) {
        return GUARD_REFUSAL_FENCED;
    }
    if (epoch <= deadline->ended_epoch) {
        return GUARD_REFUSAL_EPOCH_ENDED;
    }
    return epoch < deadline->highest_epoch ? GUARD_REFUSAL_EPOCH_LOW : GUARD_REFUSAL_NOT_ARMED;
}

/* Why `epoch` cannot have its one start. */
static enum guard_refusal refuse_new_epoch(const struct deadline *deadline, uint64_t epoch)
{
    if (epoch == 0) {
        return GUARD_REFUSAL_EPOCH_NEEDED;
    }
    if (is_free_for(deadline, epoch)) {
        return GUARD_REFUSAL_NONE;
    }
    if (epoch <= deadline->ended_epoch) {
        return GUARD_REFUSAL_EPOCH_ENDED;
    }
    /* The highest itself is either armed, which is no new one, or it has ended. */
    return epoch < deadline->highest_epoch ? GUARD_REFUSAL_EPOCH_LOW : GUARD_REFUSAL_NONE;
}

/* Why nothing can begin now, whatever it is. */
static enum guard_refusal refuse_beginning(const struct deadline *deadline)
{
    if (deadline->leaving) {
        return GUARD_REFUSAL_LEAVING;
    }
    return deadline->phase == GUARD_PHASE_IDLE ? GUARD_REFUSAL_NONE : GUARD_REFUSAL_TREE_LEFT;
}

static enum guard_refusal start(struct deadline *deadline, const struct deadline_event *event)
{
    enum guard_refusal refusal = refuse_beginning(deadline);

    if (refusal != GUARD_REFUSAL_NONE) {
        return refusal;
    }
    if (event->start_mode == GUARD_START_STANDBY) {
        if (event->epoch != 0) {
            return GUARD_REFUSAL_EPOCH_UNWANTED;
        }
        deadline->phase = GUARD_PHASE_STANDBY;
    } else {
        refusal = refuse_new_epoch(deadline, event->epoch);
        if (refusal == GUARD_REFUSAL_NONE) {
            refusal = refuse_deadline(deadline, event->deadline);
        }
        if (refusal != GUARD_REFUSAL_NONE) {
            return refusal;
        }
        arm(deadline, event->epoch, event->deadline);
    }
    deadline->adopted = false;
    deadline->all_signalled = false;
    return GUARD_REFUSAL_NONE;
}

static enum guard_refusal adopt(struct deadline *deadline)
{
    const enum guard_refusal refusal = refuse_beginning(deadline);

    if (refusal == GUARD_REFUSAL_NONE) {
        deadline->phase = GUARD_PHASE_STANDBY;
        deadline->adopted = true;
        deadline->all_signalled = false;
    }
    return refusal;
}

/* Why the server of `epoch` cannot get more time. */
static enum guard_refusal refuse_more_time(const struct deadline *deadline, uint64_t epoch)
{
    if (deadline->armed_epoch == 0 || epoch != deadline->armed_epoch) {
        return refuse_other_epoch(deadline, epoch);
    }
    if (is_fenced(deadline)) {
        return GUARD_REFUSAL_FENCED;
    }
    return deadline->phase == GUARD_PHASE_ARMED ? GUARD_REFUSAL_NONE : GUARD_REFUSAL_ENDING;
}

static enum guard_refusal hold(struct deadline *deadline, const struct deadline_event *event)
{
    enum guard_refusal refusal = refuse_more_time(deadline, event->epoch);

    if (refusal != GUARD_REFUSAL_NONE) {
        return refusal;
    }
    if (event->deadline.fence_ms == 0) {
        deadline->hold.fence_ms = 0;
        return GUARD_REFUSAL_NONE;
    }
    refusal =
        deadline->leaving ? GUARD_REFUSAL_LEAVING : refuse_deadline(deadline, event->deadline);
    if (refusal == GUARD_REFUSAL_NONE) {
        deadline->hold = event->deadline;
    }
    return refusal;
}

static enum guard_refusal thaw(
    struct deadline *deadline, const struct deadline_event *event, struct deadline_update *update)
{
    enum guard_refusal refusal;

    if (!deadline->freeze.is_frozen) {
        return GUARD_REFUSAL_NOT_FROZEN;
    }
    if (event->freeze != deadline->freeze.number) {
        return GUARD_REFUSAL_FROZEN_AGAIN; /* Rule 37. */
    }
    refusal = event->epoch < deadline->armed_epoch ? GUARD_REFUSAL_EPOCH_LOW
                                                   : refuse_deadline(deadline, event->deadline);
    if (refusal != GUARD_REFUSAL_NONE) {
        return refusal;
    }
    if (event->epoch == deadline->armed_epoch) {
        take_deadline(deadline, event->deadline);
    } else {
        arm(deadline, event->epoch, event->deadline);
    }
    deadline->freeze.is_frozen = deadline->needs_thaw = false;
    update->thaw = true;
    return GUARD_REFUSAL_NONE;
}

static enum guard_refusal renew(struct deadline *deadline, const struct deadline_event *event)
{
    enum guard_refusal refusal = refuse_more_time(deadline, event->epoch);

    /* Rule 37. The round may be older than the freeze, and that is no mistake of the daemon. */
    if (refusal != GUARD_REFUSAL_NONE || deadline->freeze.is_frozen) {
        return refusal;
    }
    refusal = refuse_deadline(deadline, event->deadline);
    /* An older round, or one with a shorter ttl, does not take back what was promised. */
    if (refusal == GUARD_REFUSAL_NONE && event->deadline.end_ms > deadline->armed.end_ms) {
        take_deadline(deadline, event->deadline);
    }
    return refusal;
}

static enum guard_refusal promoted(struct deadline *deadline, const struct deadline_event *event)
{
    enum guard_refusal refusal;

    switch (deadline->phase) {
    case GUARD_PHASE_IDLE:
        return GUARD_REFUSAL_NOT_RUNNING;
    case GUARD_PHASE_FENCING:
        return GUARD_REFUSAL_FENCED;
    case GUARD_PHASE_SWEEPING:
    case GUARD_PHASE_KILLING:
        return GUARD_REFUSAL_ENDING;
    case GUARD_PHASE_STANDBY:
    case GUARD_PHASE_ARMED:
        break;
    }
    if (deadline->leaving) {
        return GUARD_REFUSAL_LEAVING;
    }
    if (deadline->freeze.is_frozen) {
        return GUARD_REFUSAL_FENCED;
    }
    if (deadline->armed_epoch != 0 && event->epoch == deadline->armed_epoch) {
        return renew(deadline, event); /* Said again, by a daemon that missed the answer. */
    }
    refusal = refuse_new_epoch(deadline, event->epoch);
    if (refusal == GUARD_REFUSAL_NONE) {
        refusal = refuse_deadline(deadline, event->deadline);
    }
    if (refusal == GUARD_REFUSAL_NONE) {
        arm(deadline, event->epoch, event->deadline);
    }
    return refusal;
}

static enum guard_refusal set_free(struct deadline *deadline, const struct deadline_event *event)
{
    if (event->epoch == 0) {
        return GUARD_REFUSAL_EPOCH_NEEDED;
    }
    if (deadline->leaving) {
        return GUARD_REFUSAL_LEAVING;
    }
    if (event->epoch < deadline->highest_epoch) {
        return GUARD_REFUSAL_EPOCH_LOW;
    }
    if (deadline->armed_epoch != 0 && event->epoch != deadline->armed_epoch) {
        return GUARD_REFUSAL_NOT_ARMED;
    }
    if (deadline->freeze.is_frozen) {
        return GUARD_REFUSAL_FENCED; /* Rule 37. */
    }
    if (event->ends_free) {
        deadline->free_epoch = event->epoch;
        deadline->free_pause = event->pause;
        deadline->is_free = false;
        deadline->highest_epoch = event->epoch;
        if (deadline->armed_epoch == 0) {
            deadline->ended_epoch = event->epoch; /* Nothing runs under it. */
        }
        return GUARD_REFUSAL_NONE;
    }
    if (event->epoch == deadline->free_epoch && event->pause == deadline->free_pause) {
        return deadline->is_free ? GUARD_REFUSAL_NONE : GUARD_REFUSAL_FREED;
    }
    if (deadline->armed_epoch == 0 && !event->recorded) {
        return GUARD_REFUSAL_ENDED_BEFORE; /* Its node may have said so. */
    }
    if (event->epoch <= deadline->fenced_epoch || deadline->phase == GUARD_PHASE_FENCING) {
        return GUARD_REFUSAL_FENCED;
    }
    if (deadline->phase == GUARD_PHASE_SWEEPING || deadline->phase == GUARD_PHASE_KILLING) {
        return GUARD_REFUSAL_ENDING;
    }
    if (deadline->phase == GUARD_PHASE_ARMED) {
        deadline->phase = GUARD_PHASE_STANDBY;
    }
    deadline->armed_epoch = 0;
    deadline->armed = deadline->hold = (struct guard_deadline){0};
    deadline->highest_epoch = event->epoch;
    deadline->free_epoch = event->epoch;
    deadline->free_pause = event->pause;
    deadline->is_free = true;
    return GUARD_REFUSAL_NONE;
}

static enum guard_refusal stop(
    struct deadline *deadline, enum guard_stop_mode mode, struct deadline_update *update)
{
    deadline->hold.fence_ms = 0;
    /* Rule 37: to take any other signal, a frozen server would have to run. */
    if (mode == GUARD_STOP_KILL || deadline->freeze.is_frozen) {
        if (deadline->phase != GUARD_PHASE_IDLE && deadline->phase != GUARD_PHASE_KILLING) {
            begin_killing(deadline);
        }
        return GUARD_REFUSAL_NONE;
    }
    switch (deadline->phase) {
    case GUARD_PHASE_IDLE:
        return GUARD_REFUSAL_NOT_RUNNING;
    case GUARD_PHASE_STANDBY:
    case GUARD_PHASE_ARMED:
        update->signal = true;
        update->signal_mode = mode;
        return GUARD_REFUSAL_NONE;
    case GUARD_PHASE_FENCING:
        /* SIGQUIT is on its way already, and a milder signal after it would be a mistake. */
        return mode == GUARD_STOP_IMMEDIATE ? GUARD_REFUSAL_NONE : GUARD_REFUSAL_FENCED;
    case GUARD_PHASE_SWEEPING:
    case GUARD_PHASE_KILLING:
        return GUARD_REFUSAL_ENDING;
    }
    UNREACHABLE();
}

static void server_gone(struct deadline *deadline, bool by_signal)
{
    switch (deadline->phase) {
    case GUARD_PHASE_STANDBY:
    case GUARD_PHASE_ARMED:
        if (by_signal || deadline->freeze.is_frozen) {
            /* Its backends run on, and could acknowledge commits until they notice. */
            begin_killing(deadline);
        } else {
            deadline->phase = GUARD_PHASE_SWEEPING;
            deadline->sweep_ms = time_add(deadline->now_ms, SWEEP_GRACE_MS);
        }
        return;
    case GUARD_PHASE_FENCING:
        begin_killing(deadline);
        return;
    case GUARD_PHASE_IDLE:
    case GUARD_PHASE_SWEEPING:
    case GUARD_PHASE_KILLING:
        return;
    }
    UNREACHABLE();
}

/* A freeze that failed is as if there had been no hold. After a thaw that failed nothing runs. */
static void freezer_failed(struct deadline *deadline)
{
    deadline->hold.fence_ms = 0;
    if (deadline->freeze.is_frozen) {
        deadline->freeze.is_frozen = deadline->needs_thaw = false;
    } else if (deadline->phase == GUARD_PHASE_ARMED) {
        note_fence(deadline);
        deadline->hold = deadline->armed;
        deadline->needs_thaw = true;
        begin_killing(deadline);
    }
}

static void tree_counted(
    struct deadline *deadline, const struct deadline_event *event, struct deadline_update *update)
{
    if (deadline->phase == GUARD_PHASE_IDLE) {
        return;
    }
    if (event->tree_count > 0) {
        /* Only KILLING signals processes, and it does not reach those that are born later. */
        deadline->all_signalled = event->all_signalled && deadline->phase == GUARD_PHASE_KILLING;
        /* The sweep may have taken longer than the pause; the dying need the processor, too. */
        pause_killing(deadline);
        return;
    }
    /* Otherwise the next postmaster would be frozen from its start. */
    update->thaw = deadline->needs_thaw;
    deadline->freeze.is_frozen = deadline->needs_thaw = false;
    end_epoch(deadline);
    deadline->phase = GUARD_PHASE_IDLE;
    deadline->gone_ms = deadline->now_ms;
    deadline->adopted = false;
    deadline->all_signalled = false;
}

static enum guard_refusal handle(
    struct deadline *deadline, const struct deadline_event *event, struct deadline_update *update)
{
    switch (event->kind) {
    case DEADLINE_EVENT_TICK:
        return GUARD_REFUSAL_NONE;
    case DEADLINE_EVENT_START:
        return start(deadline, event);
    case DEADLINE_EVENT_ADOPT:
        return adopt(deadline);
    case DEADLINE_EVENT_PROMOTED:
        return promoted(deadline, event);
    case DEADLINE_EVENT_RENEW:
        return renew(deadline, event);
    case DEADLINE_EVENT_HOLD:
        return hold(deadline, event);
    case DEADLINE_EVENT_THAW:
        return thaw(deadline, event, update);
    case DEADLINE_EVENT_FREE:
        return set_free(deadline, event);
    case DEADLINE_EVENT_STOP:
        return stop(deadline, event->stop_mode, update);
    case DEADLINE_EVENT_SHUTDOWN:
        if (deadline->phase != GUARD_PHASE_IDLE) {
            return GUARD_REFUSAL_TREE_LEFT;
        }
        deadline->leaving = true;
        return GUARD_REFUSAL_NONE;
    case DEADLINE_EVENT_LEAVE:
        deadline->leaving = true;
        /* Where it is being stopped or killed already, there is nothing to add. */
        if (deadline->phase == GUARD_PHASE_STANDBY || deadline->phase == GUARD_PHASE_ARMED) {
            return stop(deadline, GUARD_STOP_FAST, update);
        }
        return GUARD_REFUSAL_NONE;
    case DEADLINE_EVENT_SERVER_GONE:
        server_gone(deadline, event->by_signal);
        return GUARD_REFUSAL_NONE;
    case DEADLINE_EVENT_TREE:
        tree_counted(deadline, event, update);
        return GUARD_REFUSAL_NONE;
    case DEADLINE_EVENT_FREEZER_FAILED:
        freezer_failed(deadline);
        return GUARD_REFUSAL_NONE;
    }
    UNREACHABLE();
}

static void fence(struct deadline *deadline, struct deadline_update *update)
{
    if (deadline->freeze.is_frozen) {
        begin_killing(deadline); /* Its hold is over. */
        return;
    }
    if (may_freeze(deadline)) {
        freeze(deadline, false, update);
        return;
    }
    note_fence(deadline);
    if (deadline->phase == GUARD_PHASE_ARMED) {
        deadline->phase = GUARD_PHASE_FENCING;
        /* Not a fast stop: that one waits for standbys, which may be out of reach. */
        update->signal = true;
        update->signal_mode = GUARD_STOP_IMMEDIATE;
    }
}

static void check_deadlines(struct deadline *deadline, struct deadline_update *update)
{
    if (deadline->armed_epoch != 0 && !is_fenced(deadline) &&
        deadline->now_ms >= binding(deadline).fence_ms) {
        fence(deadline, update);
    }
    if (deadline->phase == GUARD_PHASE_SWEEPING &&
        (is_fenced(deadline) || deadline->now_ms >= deadline->sweep_ms)) {
        begin_killing(deadline);
    }
    if (deadline->phase == GUARD_PHASE_FENCING && deadline->now_ms >= kill_ms(deadline)) {
        begin_killing(deadline);
    }
}

static uint64_t next_wake(const struct deadline *deadline)
{
    const bool fence_ahead = deadline->armed_epoch != 0 && !is_fenced(deadline);
    uint64_t wake_ms = fence_ahead ? binding(deadline).fence_ms : TIME_NEVER;

    if (fence_ahead && deadline->watches_clocks) {
        /* Renewals come more often. Only without a daemon the guard has to look by itself. */
        wake_ms = u64_min(
            wake_ms, time_add(deadline->now_ms, u64_max(deadline->lease_ms / JUMP_PART, 1)));
    }
    switch (deadline->phase) {
    case GUARD_PHASE_IDLE:
    case GUARD_PHASE_STANDBY:
    case GUARD_PHASE_ARMED:
        return wake_ms;
    case GUARD_PHASE_FENCING:
        return kill_ms(deadline);
    case GUARD_PHASE_SWEEPING:
        wake_ms = u64_min(wake_ms, deadline->sweep_ms);
        /* No signal tells that the last process of a stranger's tree is gone. */
        return deadline->adopted ? u64_min(wake_ms, deadline->now_ms + KILL_AGAIN_MS) : wake_ms;
    case GUARD_PHASE_KILLING:
        return u64_min(wake_ms, deadline->next_kill_ms);
    }
    UNREACHABLE();
}

/*
 * The guard's own death takes the postmaster along. It is due at the end, unless every process
 * has its SIGKILL: one that hangs in the kernel is then better watched than left alone.
 */
static uint64_t timer_ms(const struct deadline *deadline)
{
    if (deadline->armed_epoch == 0) {
        return TIME_NEVER;
    }
    if (deadline->all_signalled) {
        return u64_max(binding(deadline).end_ms, time_add(deadline->now_ms, GUARD_SILENCE_MS));
    }
    return binding(deadline).end_ms;
}

/* A hold must not put off the reset of a machine on which PostgreSQL still runs. */
static bool gives_time(const struct deadline *deadline, const struct deadline_event *event)
{
    if (deadline->freeze.is_frozen) {
        return event->kind == DEADLINE_EVENT_HOLD;
    }
    return event->kind == DEADLINE_EVENT_RENEW || event->kind == DEADLINE_EVENT_PROMOTED ||
           event->kind == DEADLINE_EVENT_THAW ||
           (event->kind == DEADLINE_EVENT_START && event->start_mode == GUARD_START_WRITABLE);
}

void deadline_step(
    struct deadline *deadline, const struct deadline_event *event, struct deadline_update *update)
{
    ASSERT(event->now_ms >= deadline->now_ms);
    deadline->now_ms = event->now_ms;
    *update = (struct deadline_update){0};

    watch_clocks(deadline, event->wall_ms, update);
    check_deadlines(deadline, update);
    update->refusal = handle(deadline, event, update);
    check_deadlines(deadline, update);
    if (deadline->phase == GUARD_PHASE_KILLING && deadline->now_ms >= deadline->next_kill_ms) {
        update->kill = true;
        pause_killing(deadline);
    }

    update->timer_ms = timer_ms(deadline);
    update->watchdog = deadline->armed_epoch != 0;
    update->feed =
        update->freeze || (update->refusal == GUARD_REFUSAL_NONE && gives_time(deadline, event));
    update->exit = deadline->leaving && deadline->phase == GUARD_PHASE_IDLE;
    update->wake_ms = next_wake(deadline);
    ASSERT(update->wake_ms > deadline->now_ms);
}

bool deadline_serves(const struct deadline *deadline, uint64_t epoch)
{
    return epoch != 0 && !deadline->freeze.is_frozen &&
           ((deadline->phase == GUARD_PHASE_ARMED && deadline->armed_epoch >= epoch) ||
            (deadline->is_free && deadline->free_epoch >= epoch));
}

enum guard_refusal deadline_check(
    const struct deadline *deadline, const struct deadline_event *event)
{
    struct deadline copy = *deadline;
    struct deadline_update update;

    deadline_step(&copy, event, &update);
    return update.refusal;
}
