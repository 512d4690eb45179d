#include "ha/member/suspension.h"

#include "base/assert.h"
#include "base/number.h"
#include "base/time.h"
#include "ha/member/member.h"

/* Whether the server may be held. If it may not, this is how its suspension ends, and why. */
struct verdict {
    enum ha_suspension_state end; /* NONE: it may be held. */
    const char *why;
};

static struct verdict stopped_because(const char *why)
{
    return (struct verdict){.end = HA_SUSPENSION_STOPPED, .why = why};
}

/* Rule 39: after its own grant there is none, or only the next one, and that names this node. */
static bool has_no_grant_between(const struct ha *ha)
{
    const struct cluster *cluster = &ha->cluster;
    const uint32_t count = cluster->history_count;

    return cluster->last.epoch == ha->facts.start_epoch ||
           (cluster->phase == CLUSTER_GRANTED && cluster->last.node == ha->self && count >= 2 &&
            cluster->history[count - 2].epoch == ha->facts.start_epoch);
}

static bool has_given_way(const struct ha *ha)
{
    const uint64_t epoch = ha->cluster.last.epoch;

    return ha->grant.failed_epoch == epoch || ha->grant.refused_epoch == epoch ||
           ha->unfit.epoch == epoch || unfit_is_known(ha, ha->now_ms);
}

/* The leader would wait for its end; see grant_old_again(). A daemon that was started during the
 * suspension does not know the position. */
static bool is_passed_over(const struct ha *ha)
{
    return ha->cluster.phase == CLUSTER_REVOKED &&
           (ha->cluster.request.kind == CLUSTER_REQUEST_FAILOVER || ha->dynamic.standby_cluster ||
            ha->facts.position.lsn == 0);
}

static struct verdict why_not_held(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);
    const char *overtaken = standstill_why_stop(ha);

    if (overtaken != NULL || !has_no_grant_between(ha) || ha->raft.retired) {
        return (struct verdict){
            .end = HA_SUSPENSION_REPLACED,
            .why =
                overtaken != NULL ? overtaken : "the other nodes have replaced it as the primary",
        };
    }
    if (!outage_may_suspend(ha)) {
        return stopped_because(
            "no majority confirmed it as the primary, and it cannot be kept frozen instead, "
            "because retry_timeout is 0 or a voter has never been reachable");
    }
    if (facts->freeze.is_frozen &&
        time_since(ha->now_ms, facts->freeze.since_ms) >= ha->dynamic.retry_timeout_ms) {
        return (struct verdict){
            .end = HA_SUSPENSION_TIMED_OUT,
            .why = "no majority responded within retry_timeout",
        };
    }
    if (ha->leaving || ha->grant.stopping_epoch == facts->start_epoch) {
        return stopped_because("it is being stopped, and a frozen server can only be killed");
    }
    if (served == NULL || served->epoch != facts->start_epoch || has_given_way(ha) ||
        is_passed_over(ha) || !unguarded_may_go_on(ha)) {
        return stopped_because("it is frozen, and is not allowed to continue as the primary");
    }
    return (struct verdict){.end = HA_SUSPENSION_NONE};
}

/* --- What people are told. --- */

static void note_begin(struct ha *ha)
{
    const struct pg_freeze *freeze = &ha->facts.freeze;
    struct ha_suspension *suspension = &ha->suspension;
    struct ha_suspension_report *report = &suspension->report;

    suspension->frozen_ms = freeze->since_ms;
    suspension->end = HA_SUSPENSION_NONE;
    report->state = HA_SUSPENSION_FROZEN;
    report->epoch = ha->facts.start_epoch;
    report->since_wall_ms = time_since(ha->wall_ms, time_since(ha->now_ms, freeze->since_ms));
    report->lasted_ms = 0;
    report->by_clock = freeze->by_clock;
    ha_note(
        ha, HA_NOTE_SUSPENDED, report->epoch, ha->self,
        "PostgreSQL is frozen, because %s; it resumes if a majority responds within %llu ms "
        "(retry_timeout)",
        freeze->by_clock ? "the wall clock jumped" : "no majority renewed its lease",
        (unsigned long long)ha->dynamic.retry_timeout_ms);
}

/* A new guard counts its freezes from 0. */
static bool was_thawed(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    return facts->run == PG_RUN_UP && facts->freeze.number >= ha->suspension.freeze &&
           facts->guard_fenced < ha->suspension.report.epoch;
}

static void note_end(struct ha *ha)
{
    struct ha_suspension *suspension = &ha->suspension;
    struct ha_suspension_report *report = &suspension->report;
    char sentence[HA_SUSPENSION_TEXT_SIZE];

    report->lasted_ms = time_since(ha->now_ms, suspension->frozen_ms);
    if (suspension->end == HA_SUSPENSION_NONE && was_thawed(ha)) {
        report->state = HA_SUSPENSION_RESUMED;
        report->resumed_count++;
        /* A clock that is set again and again must not put off the changes of the standbys. */
        if (!report->by_clock || report->lasted_ms >= ha_ttl(ha) / 2) {
            suspension->thawed_ms = ha->now_ms;
        }
    } else {
        report->state =
            suspension->end != HA_SUSPENSION_NONE ? suspension->end : HA_SUSPENSION_STOPPED;
        report->killed_count++;
    }
    ha_suspension_describe(report, sentence, sizeof sentence);
    ha_note(ha, HA_NOTE_SUSPENSION_OVER, report->epoch, ha->self, "%s", sentence);
}

static void watch_freeze(struct ha *ha)
{
    const struct pg_freeze *freeze = &ha->facts.freeze;
    struct ha_suspension *suspension = &ha->suspension;

    suspension->report.possible = freeze->possible;
    if (suspension->report.state == HA_SUSPENSION_FROZEN &&
        (!freeze->is_frozen || freeze->since_ms != suspension->frozen_ms)) {
        note_end(ha);
    }
    if (!freeze->is_frozen) {
        return;
    }
    if (suspension->report.state != HA_SUSPENSION_FROZEN || freeze->number != suspension->freeze) {
        suspension->freeze = freeze->number;
        suspension->stale_round = ha->holder.number;
        ha->holder.next_send_ms = ha->now_ms;
    }
    if (suspension->report.state != HA_SUSPENSION_FROZEN) {
        note_begin(ha);
    }
}

/* --- What the guard is told. --- */

static void give_order(struct ha *ha, enum pg_order_kind kind, uint64_t epoch, uint64_t until_ms)
{
    ha->update->order = (struct pg_order){
        .kind = kind,
        .epoch = epoch,
        .freeze = ha->suspension.freeze,
        .fence_at_ms = time_since(until_ms, rounds_kill_budget(ha)),
        .deadline_ms = until_ms,
    };
}

/* Rule 37. Under the next grant a thaw is the start of that epoch, so rule 19 holds for it too. */
static bool may_thaw(const struct ha *ha)
{
    const struct ha_suspension *suspension = &ha->suspension;
    const uint64_t round = ha->holder.completed_number;

    return ha->facts.freeze.is_frozen && round > suspension->stale_round &&
           round != suspension->thaw_round && grantee_has_lease(ha) &&
           (ha->holder.epoch == ha->facts.start_epoch || ha_is_mine(ha));
}

/*
 * A hold that leaves with a round ends when the lease of that round does. So if the daemon dies
 * while its rounds complete, no hold is left at the fence. While its grant is revoked it sends no
 * rounds.
 */
static bool is_hold_due(const struct ha *ha)
{
    return ha->holder.number != ha->suspension.judged_round ||
           time_since(ha->now_ms, ha->suspension.judged_ms) >= ha_ttl(ha) / 8;
}

/* A daemon that applies its log anew may judge by an old state. It only lets the hold run out. */
static void end_hold(struct ha *ha, struct verdict verdict)
{
    struct ha_suspension *suspension = &ha->suspension;

    if (!ha->facts.freeze.is_frozen) {
        if (suspension->is_held) {
            suspension->is_held = false;
            give_order(ha, PG_ORDER_RELEASE, ha->facts.start_epoch, 0);
        }
    } else if (ha_settled(ha) || suspension->is_held || standstill_why_stop(ha) != NULL) {
        suspension->end = verdict.end;
        action_stop_server(ha, PG_STOP_KILL, verdict.why);
    }
}

static bool can_be_frozen(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    return facts->freeze.possible && facts->run == PG_RUN_UP && facts->writable_start &&
           facts->guard_epoch == facts->start_epoch && facts->guard_fenced < facts->start_epoch &&
           !(ha->action.kind == PG_ACTION_STOP && ha->action.stop == PG_STOP_KILL);
}

void suspension_tick(struct ha *ha)
{
    struct ha_suspension *suspension = &ha->suspension;
    const bool is_due = is_hold_due(ha);
    struct verdict verdict;

    if (!ha->facts_known) {
        return;
    }
    watch_freeze(ha);
    if (!can_be_frozen(ha)) {
        suspension->is_held = false;
        return;
    }
    if (is_due) {
        suspension->judged_ms = ha->now_ms;
        suspension->judged_round = ha->holder.number;
    } else if (!ha->facts.freeze.is_frozen) {
        return;
    }
    verdict = why_not_held(ha);
    if (verdict.end != HA_SUSPENSION_NONE) {
        end_hold(ha, verdict);
    } else if (may_thaw(ha)) {
        suspension->thaw_round = ha->holder.completed_number;
        give_order(ha, PG_ORDER_THAW, ha->holder.epoch, ha->holder.expires_ms);
    } else if (is_due) {
        suspension->is_held = true;
        give_order(ha, PG_ORDER_HOLD, ha->facts.start_epoch, ha->now_ms + time_shorten(ha_ttl(ha)));
    }
}
