/*
 * What a node does with its PostgreSQL while the cluster is paused. ha/pause.c explains the pause.
 */
#include "base/assert.h"
#include "ha/member/member.h"
#include "ha/request.h"
#include "ha/wal_loss.h"

void pause_done(struct ha *ha, const struct pg_action_done *done)
{
    ASSERT(ha->action.kind == PG_ACTION_FREE || ha->action.kind == PG_ACTION_TAKE_BACK);
    /* A guard that refuses to become free keeps its deadline. Only the primary says so. */
    if (ha->cluster.last.node == ha->self &&
        done->result == (ha->action.kind == PG_ACTION_FREE ? PG_RESULT_REFUSED : PG_RESULT_OK)) {
        ha->pause.guarded_epoch = ha->action.epoch;
        ha->pause.guarded_pause = ha->action.pause;
    }
    if (ha->action.kind == PG_ACTION_FREE) {
        ha->pause.free_refusals =
            done->result == PG_RESULT_REFUSED ? ha->pause.free_refusals + 1 : 0;
    }
}

/* Its guard has a deadline, although people want a pause and nothing is about to happen. */
static bool is_guarded_in_vain(const struct ha *ha)
{
    return ha->dynamic.pause && pause_is_guarded(ha) && ha->facts.run == PG_RUN_UP &&
           ha->action.kind == PG_ACTION_NONE && !request_is_due(ha) && planned_why_stop(ha) == NULL;
}

/* A guard refuses a PAUSE after which it got a deadline. Only an old one refuses the next one too.
 */
void pause_report(const struct ha *ha, struct ha_status *status)
{
    status->wants_new_pause = is_guarded_in_vain(ha) && ha->pause.free_refusals < 2;
    status->guard_refuses_pause = is_guarded_in_vain(ha) && ha->pause.free_refusals >= 2;
}

static void begin(struct ha *ha, struct pg_action action, const char *why)
{
    action.pause = ha->cluster.pause_index;
    action_start(ha, action, why);
}

/* Its own guard refuses it: a start of our own gives it a deadline. */
static bool cannot_be_armed(const struct ha *ha)
{
    return ha->facts.run == PG_RUN_UP &&
           (ha->facts.guard_fenced >= ha->cluster.epoch ||
            (ha->actions.failed_kind == PG_ACTION_TAKE_BACK && ha->actions.failures > 1));
}

static const char *why_take_back(const struct ha *ha)
{
    if (ha->stopped.epoch == ha->cluster.epoch) {
        return "it had exited before the pause"; /* Rule 14: that was said, and stays true. */
    }
    if (!ha->dynamic.pause) {
        return "the pause is ending";
    }
    /* A node that gets no WAL from here any more is no successor for a planned change. */
    if (ha->facts.run == PG_RUN_STOPPED && request_named(ha) != 0 &&
        request_named(ha) != ha->self) {
        return "failover requested";
    }
    return ha->leaving ? NULL : planned_why_stop(ha);
}

/* One that is being shut down, or has lost its files, may never say so. */
static bool is_no_primary(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    return facts->sql_ok ? facts->in_recovery
                         : !facts->writable_start && unfit_is_known(ha, ha->now_ms);
}

/* Somebody has started it while the files were closed, and so it is a standby. Nothing that needs a
 * primary can be done with it, and it would never get a lease. */
static void stop_standby(struct ha *ha, const char *why)
{
    if (ha->dynamic.pause) {
        grantee_stop(ha, why);
    } else {
        action_stop_server(
            ha, PG_STOP_FAST,
            "this node is the primary, but its PostgreSQL was started as a standby during the "
            "pause");
    }
}

static void plan_primary(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const bool runs = facts->run == PG_RUN_UP;
    const char *why = why_take_back(ha);

    if (runs && facts->writable_start && facts->start_epoch == ha->cluster.last.epoch) {
        ha->grant.ready_epoch = ha->cluster.last.epoch;
    }
    if (ha_is_mine(ha) && facts->run == PG_RUN_DYING && why != NULL) {
        action_stop_server(
            ha, PG_STOP_KILL, "the postmaster is gone, but some of its processes are left");
    }
    if (ha_is_mine(ha) && ha->grant.stopping_epoch == ha->cluster.epoch) {
        grantee_press_stop(ha);
    }
    if (!ha_is_mine(ha) || !action_may_start(ha) || !(runs || facts->run == PG_RUN_STOPPED)) {
        return;
    }
    if (runs && ha->stopped.epoch == ha->cluster.epoch) {
        action_stop_server(
            ha, PG_STOP_KILL,
            "it was started manually during the pause, while a change or a restart of the primary "
            "was in progress");
        return;
    }
    /* The data directory has the record of this pause, and a restore may have moved it away. After
     * a power cut the guard would refuse without that record, which would begin a failover. */
    if (why == NULL && !runs && facts->data == PG_DATA_EMPTY) {
        return;
    }
    /* Even when the pause ends: only a server that is known to be the primary gets a lease. */
    if (unguarded_runs(ha) || (why == NULL && facts->free_pause != ha->cluster.pause_index)) {
        begin(
            ha, (struct pg_action){.kind = PG_ACTION_FREE, .epoch = ha->cluster.epoch},
            why == NULL ? "the cluster is paused" : "it was started manually during the pause");
    } else if (why == NULL) {
        return;
    } else if (runs && is_no_primary(ha)) {
        stop_standby(ha, why);
    } else if (cannot_be_armed(ha)) {
        action_stop_server(
            ha, PG_STOP_FAST,
            "a restart is required to enable its automatic fencing again after maintenance mode");
    } else if (!runs) {
        begin(ha, (struct pg_action){.kind = PG_ACTION_TAKE_BACK, .epoch = ha->cluster.epoch}, why);
    } else if (grantee_has_lease(ha)) {
        begin(ha, grantee_action(ha, PG_ACTION_TAKE_BACK), why);
    }
}

/* Another node was named in a failover, or went on alone. Whoever starts PostgreSQL here now must
 * get a standby, and the addresses of the primary must go. */
static bool close_files(struct ha *ha)
{
    const bool is_open = ha->facts.free_pause != 0 && ha->facts.run == PG_RUN_STOPPED;

    if (is_open && (ha_settled(ha) || ha->raft.retired) && action_may_start(ha)) {
        begin(
            ha,
            (struct pg_action){
                .kind = PG_ACTION_TAKE_BACK, .epoch = ha->cluster.epoch, .is_replaced = true},
            "another node is the primary");
    }
    return is_open;
}

/*
 * Who stopped it wants it so, until the pause is to end. That may need another primary, and only a
 * standby that runs can become one. A running standby is told whom to follow, whoever started it.
 */
static bool is_left_alone(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    if (ha->restart.wanted || ha->reinit.wanted || ha->cluster.phase == CLUSTER_REVOKED) {
        return false; /* Without a primary, every node says what it has. */
    }
    if (facts->run == PG_RUN_STOPPED) {
        return ha->dynamic.pause && (!ha->done.was_stopped || facts->data != PG_DATA_VALID);
    }
    return pause_has_primary(ha) && ha->done.followed_epoch == ha->cluster.epoch &&
           ha->done.followed.node == cascade_choose(ha) && facts->conninfo_set &&
           !wal_loss_bars_stream(ha);
}

/* The node that an operator has named gets what the stopped primary has not sent. */
static bool fetch_for_request(struct ha *ha)
{
    return request_is_due(ha) && ha->cluster.request.to == ha->self && ha_settled(ha) &&
           action_may_start(ha) && tail_fetch(ha);
}

/* While the primary is restarted or moved in a pause, no PAUSE stands for a moment. A new cluster
 * has to be made first. */
static bool is_paused(const struct ha *ha)
{
    return pause_is_set(ha) || (ha->dynamic.pause && !ha->cluster.last.standby &&
                                cluster_last_served(&ha->cluster) != NULL);
}

bool pause_keeps_foreign(const struct ha *ha)
{
    return is_paused(ha) && ha->cluster.phase != CLUSTER_REVOKED &&
           ha->cluster.last.node != ha->self;
}

bool pause_plan(struct ha *ha)
{
    if (!is_paused(ha)) {
        return false;
    }
    if (ha->cluster.last.node == ha->self && !ha->raft.retired) {
        if (pause_stands(ha)) {
            plan_primary(ha);
            return true;
        }
        return false;
    }
    return close_files(ha) || fetch_for_request(ha) || is_left_alone(ha);
}
