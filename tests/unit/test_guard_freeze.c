/*
 * What the core of the guard does with a hold: freeze, thaw and kill (rule 37).
 */
#include "base/time.h"
#include "pgctl/guard/deadline.h"
#include "tests/lib/test.h"

#define EPOCH     5
#define BUDGET_MS 300 /* From a fence to its end. */

static struct deadline core;
static struct deadline_update update;
static uint64_t wall_ahead_ms;

static enum guard_refusal step(uint64_t now_ms, struct deadline_event event)
{
    event.now_ms = now_ms;
    event.wall_ms = now_ms + wall_ahead_ms;
    deadline_step(&core, &event, &update);
    return update.refusal;
}

static void accept(uint64_t now_ms, struct deadline_event event)
{
    assert_int_equal(step(now_ms, event), GUARD_REFUSAL_NONE);
}

static void tick(uint64_t now_ms)
{
    accept(now_ms, (struct deadline_event){.kind = DEADLINE_EVENT_TICK});
}

static struct deadline_event until(enum deadline_event_kind kind, uint64_t epoch, uint64_t fence_ms)
{
    return (struct deadline_event){
        .kind = kind,
        .epoch = epoch,
        .start_mode = GUARD_START_WRITABLE,
        .deadline = {.fence_ms = fence_ms, .end_ms = fence_ms + BUDGET_MS},
    };
}

static struct deadline_event thaw(uint64_t epoch, uint64_t freeze, uint64_t fence_ms)
{
    struct deadline_event event = until(DEADLINE_EVENT_THAW, epoch, fence_ms);

    event.freeze = freeze;
    return event;
}

/* The fence of the lease is at 2000, and that of the hold at 3500. */
static void begin_with_hold(void)
{
    wall_ahead_ms = 1000000;
    deadline_init(&core, 0, 50);
    deadline_set_freezer(&core, true);
    accept(1, until(DEADLINE_EVENT_START, EPOCH, 2000));
    accept(1500, until(DEADLINE_EVENT_HOLD, EPOCH, 3500));
}

static void begin_frozen(void)
{
    begin_with_hold();
    tick(2000);
    assert_true(update.freeze && core.freeze.is_frozen);
}

static void assert_stopped_as_without_hold(void)
{
    assert_false(core.freeze.is_frozen);
    assert_int_equal(core.phase, GUARD_PHASE_FENCING);
    assert_true(update.signal && update.signal_mode == GUARD_STOP_IMMEDIATE);
    assert_int_equal(update.timer_ms, 2000 + BUDGET_MS);
}

static void assert_killed_while_frozen(void)
{
    assert_true(update.kill);
    assert_false(update.thaw || update.signal || core.freeze.is_frozen);
    assert_int_equal(core.fenced_epoch, EPOCH);
}

TEST(test_a_hold_changes_nothing_while_the_server_runs)
{
    begin_with_hold();
    assert_false(update.feed || update.freeze);
    assert_int_equal(update.timer_ms, 2000 + BUDGET_MS);
}

TEST(test_the_fence_freezes_and_the_rings_go_by_the_hold)
{
    begin_frozen();
    assert_false(update.signal || update.kill || core.freeze.by_clock);
    assert_true(update.feed && update.watchdog);
    assert_int_equal(update.timer_ms, 3500 + BUDGET_MS);
    assert_int_equal(core.fenced_epoch, 0);
    assert_false(deadline_serves(&core, EPOCH));

    accept(3000, until(DEADLINE_EVENT_HOLD, EPOCH, 5000));
    assert_true(update.feed);
    assert_int_equal(update.timer_ms, 5000 + BUDGET_MS);
    tick(4999);
    assert_true(core.freeze.is_frozen);
    tick(5000);
    assert_killed_while_frozen();
}

TEST(test_without_a_usable_hold_the_fence_stops_the_server)
{
    begin_with_hold();
    deadline_set_freezer(&core, false);
    tick(2000);
    assert_stopped_as_without_hold();

    begin_with_hold();
    accept(1600, until(DEADLINE_EVENT_HOLD, EPOCH, 0));
    tick(2000);
    assert_stopped_as_without_hold();

    begin_with_hold();
    accept(1600, until(DEADLINE_EVENT_HOLD, EPOCH, 2000)); /* The last word of a dead daemon. */
    tick(2000);
    assert_stopped_as_without_hold();

    begin_with_hold();
    accept(
        1600, (struct deadline_event){.kind = DEADLINE_EVENT_STOP, .stop_mode = GUARD_STOP_FAST});
    tick(2000);
    assert_stopped_as_without_hold();

    begin_frozen();
    accept(2000, (struct deadline_event){.kind = DEADLINE_EVENT_FREEZER_FAILED});
    assert_stopped_as_without_hold();
}

TEST(test_a_hold_is_for_one_epoch_and_within_the_limit)
{
    begin_with_hold();
    deadline_set_limit(&core, 3000);
    assert_int_equal(
        step(1500, until(DEADLINE_EVENT_HOLD, EPOCH, 9000)), GUARD_REFUSAL_DEADLINE_INVALID);
    assert_int_equal(
        step(1500, until(DEADLINE_EVENT_HOLD, EPOCH + 1, 3000)), GUARD_REFUSAL_NOT_ARMED);
    accept(1500, until(DEADLINE_EVENT_PROMOTED, EPOCH + 1, 2000));
    tick(2000);
    assert_stopped_as_without_hold();
}

TEST(test_a_thaw_sets_the_rings_for_its_lease)
{
    for (uint64_t epoch = EPOCH; epoch <= EPOCH + 1; epoch++) {
        begin_frozen();
        accept(2500, thaw(epoch, 1, 3000));
        assert_true(update.thaw && update.feed);
        assert_int_equal(update.timer_ms, 3000 + BUDGET_MS);
        assert_int_equal(core.armed_epoch, epoch);
        assert_true(deadline_serves(&core, EPOCH));
        assert_int_equal(step(2500, thaw(epoch, 1, 3000)), GUARD_REFUSAL_NOT_FROZEN);
    }
}

TEST(test_nothing_but_a_thaw_under_a_lease_lets_it_run)
{
    const struct deadline_event others[] = {
        until(DEADLINE_EVENT_RENEW, EPOCH, 4000),
        until(DEADLINE_EVENT_PROMOTED, EPOCH, 4000),
        until(DEADLINE_EVENT_PROMOTED, EPOCH + 1, 4000),
        {.kind = DEADLINE_EVENT_FREE, .epoch = EPOCH, .pause = 7},
        thaw(EPOCH, 0, 4000),
        thaw(EPOCH - 1, 1, 4000),
        thaw(EPOCH, 1, 2100),
    };

    begin_frozen();
    for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
        (void)step(2100, others[i]);
        assert_true(core.freeze.is_frozen);
        assert_false(update.thaw || update.feed);
        assert_int_equal(core.armed_epoch, EPOCH);
        assert_int_equal(update.timer_ms, 3500 + BUDGET_MS);
    }
    assert_int_equal(step(3500, thaw(EPOCH, 1, 5000)), GUARD_REFUSAL_NOT_FROZEN);
    assert_killed_while_frozen();
}

TEST(test_every_other_end_is_a_kill_and_only_an_empty_cgroup_is_thawed)
{
    const struct deadline_event ends[] = {
        {.kind = DEADLINE_EVENT_STOP,   .stop_mode = GUARD_STOP_SMART},
        {.kind = DEADLINE_EVENT_STOP,                             .stop_mode = GUARD_STOP_FAST},
        {.kind = DEADLINE_EVENT_STOP,.stop_mode = GUARD_STOP_IMMEDIATE},
        {.kind = DEADLINE_EVENT_STOP,   .stop_mode = GUARD_STOP_KILL},
        {.kind = DEADLINE_EVENT_LEAVE                            },
        {.kind = DEADLINE_EVENT_SERVER_GONE},
        until(DEADLINE_EVENT_HOLD, EPOCH, 0),
    };

    for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
        begin_frozen();
        accept(2600, ends[i]);
        assert_killed_while_frozen();
        assert_int_equal(update.timer_ms, 3500 + BUDGET_MS); /* Not the end of the old lease. */
        accept(2601, (struct deadline_event){.kind = DEADLINE_EVENT_TREE, .tree_count = 1});
        assert_false(update.thaw);
        accept(2602, (struct deadline_event){.kind = DEADLINE_EVENT_TREE});
        assert_true(update.thaw);
        assert_int_equal(update.timer_ms, TIME_NEVER);
    }
}

TEST(test_a_server_that_cannot_be_thawed_is_killed)
{
    begin_frozen();
    accept(2500, thaw(EPOCH, 1, 4000));
    accept(2500, (struct deadline_event){.kind = DEADLINE_EVENT_FREEZER_FAILED});
    assert_killed_while_frozen();
}

TEST(test_each_jump_of_the_clock_is_a_freeze_of_its_own)
{
    begin_with_hold();
    wall_ahead_ms += 5000;
    accept(1600, until(DEADLINE_EVENT_RENEW, EPOCH, 3400)); /* It waited in the socket. */
    assert_true(update.freeze && core.freeze.by_clock);
    assert_int_equal(core.freeze.number, 1);

    wall_ahead_ms += 5000;
    assert_int_equal(step(1700, thaw(EPOCH, 1, 3400)), GUARD_REFUSAL_FROZEN_AGAIN);
    assert_true(core.freeze.is_frozen);
    assert_int_equal(core.freeze.since_ms, 1600);
    accept(1800, thaw(EPOCH, 2, 3400));
    assert_true(update.thaw);
}
