/*
 * What only this node is asked for: to restart its PostgreSQL, to rebuild it, to read its
 * settings anew, to leave. Nothing of it is in the log, and only a schedule outlives the daemon.
 */
#include <stdio.h>

#include "base/assert.h"
#include "base/text.h"
#include "base/time.h"
#include "base/words.h"
#include "ha/member/member.h"

/* A time that is over for longer is not made up for: the machine slept, or its clock was set. */
#define SCHEDULE_LATE_MS 15000

/* After this time without a grant a restart is given up. A standby that keeps its pledge is not
 * stopped meanwhile. */
#define NOBODY_MS 10000

/* The words of Patroni. */
#define NOT_SATISFIED "restart conditions are not satisfied: "

/* At other times the cluster starts it by itself. */
static bool is_stopped_in_pause(const struct ha *ha)
{
    return ha->dynamic.pause && pause_stands(ha) && ha->facts.run == PG_RUN_STOPPED &&
           ha->facts.data == PG_DATA_VALID;
}

/* The daemon would start it again after a pause. Somebody may have repaired it, and is in a hurry.
 */
static bool is_failed_standby(const struct ha *ha)
{
    return ha->facts.run == PG_RUN_STOPPED && ha->facts.data == PG_DATA_VALID &&
           ha->cluster.phase == CLUSTER_SERVING && !ha_is_granted(ha) &&
           ha->action.kind == PG_ACTION_NONE &&
           (ha->facts.crashed || ha->actions.failed_kind == PG_ACTION_START_STANDBY);
}

static bool may_restart(const struct ha *ha)
{
    return ha->facts.run == PG_RUN_UP || is_stopped_in_pause(ha) || is_failed_standby(ha);
}

struct refusal {
    enum answer_code meaning;
    const char *text; /* NULL: nothing is refused. */
};

static struct refusal why_no_restart(const struct ha *ha, const struct ha_restart *restart)
{
    const struct pg_facts *facts = &ha->facts;
    const bool is_primary = facts->run == PG_RUN_UP ? !facts->in_recovery : ha_is_granted(ha);
    const char *role = ha_role_name(is_primary ? HA_ROLE_PRIMARY : HA_ROLE_REPLICA);

    if (ha->restart.wanted) {
        return (struct refusal){ANSWER_BUSY, "restart" WORDS_BUSY};
    }
    if (ha->reinit.wanted) {
        return (struct refusal){ANSWER_BUSY, "reinitialize" WORDS_BUSY};
    }
    if (!may_restart(ha)) {
        return (struct refusal){ANSWER_PLAIN, "PostgreSQL is not running"};
    }
    if (restart->role[0] != '\0' && !text_equal(restart->role, role) &&
        !text_equal(restart->role, ha_role_name(member_role_now(ha)))) {
        return (struct refusal){ANSWER_PLAIN, NOT_SATISFIED "server role does not match"};
    }
    if (restart->below_version != 0 && facts->server_version >= restart->below_version) {
        return (struct refusal){ANSWER_NOT_LOWER, NOT_SATISFIED WORDS_NOT_LOWER};
    }
    if (restart->pending_only && !facts->pending_restart) {
        return (struct refusal){ANSWER_NOT_PENDING, NOT_SATISFIED WORDS_NOT_PENDING};
    }
    return (struct refusal){ANSWER_PLAIN, NULL};
}

static void begin_restart(struct ha *ha, const struct ha_restart *restart, uint64_t reply)
{
    ASSERT(!ha->restart.wanted && may_restart(ha));
    if (is_failed_standby(ha)) {
        ha->actions.retry_ms = ha->now_ms;
    }
    ha->restart.wanted = true;
    ha->restart.reply = reply;
    ha->restart.start_id = ha->facts.start_id;
    ha->restart.is_tried = false;
    ha->restart.gone_ms = 0;
    ha->restart.timeout_ms = restart->timeout_ms;
}

static void end_restart(struct ha *ha, uint32_t code, const char *text)
{
    ASSERT(ha->restart.wanted);
    ha->restart.wanted = false;
    asks_reply(ha, ha->restart.reply, code, text);
    ha->restart.reply = 0;
}

void local_restart_failed(struct ha *ha, const char *why)
{
    char text[PG_TEXT_SIZE + 24];

    (void)snprintf(text, sizeof text, "restart failed: %s", why);
    end_restart(ha, 503, text);
}

/* The standby runs on, so a refusal is no failure of this node. */
void local_trial_done(struct ha *ha, const struct pg_action_done *done)
{
    if (done->result != PG_RESULT_REFUSED) {
        ha->restart.is_tried = true; /* Even if it has failed: that says nothing against a start. */
    } else if (ha->restart.wanted) {
        ha_note(ha, HA_NOTE_REQUEST, ha->cluster.epoch, ha->self, "no restart: %s", done->text);
        local_restart_failed(ha, done->text);
    }
}

static void end_restart_broken(struct ha *ha)
{
    char text[PG_TEXT_SIZE + 56];

    (void)snprintf(
        text, sizeof text, "restart failed: its data directory cannot be used: %s",
        ha->facts.why_broken);
    end_restart(ha, 503, text);
}

static void schedule(struct ha *ha, const struct ha_local *local)
{
    if (ha->dynamic.pause) {
        asks_reply(ha, local->id, 500, "Can't schedule restart in the paused state");
    } else if (local->restart.at_wall_ms <= ha->wall_ms) {
        asks_reply(ha, local->id, 422, "Cannot schedule restart in the past");
    } else if (ha->facts.run != PG_RUN_UP) {
        asks_reply(ha, local->id, 503, "PostgreSQL is not running");
    } else if (ha->restart.scheduled.at_wall_ms != 0) {
        asks_reply(ha, local->id, 409, "Another restart is already scheduled");
    } else {
        ha->restart.scheduled = local->restart;
        ha->restart.scheduled_start_id = ha->facts.start_id;
        ha->restart.missed_wall_ms = 0;
        ha->restart.is_inherited = false;
        asks_reply(ha, local->id, 202, "Restart scheduled");
    }
}

struct ha_schedule ha_schedule(const struct ha *ha)
{
    return (struct ha_schedule){ha->restart.scheduled, ha->restart.scheduled_start_id};
}

static void unschedule(struct ha *ha, const struct ha_local *local)
{
    if (ha->restart.scheduled.at_wall_ms == 0) {
        asks_reply(ha, local->id, 404, "no restarts are scheduled");
    } else {
        ha->restart.scheduled.at_wall_ms = 0;
        asks_reply(ha, local->id, 200, "scheduled restart deleted");
    }
}

static void ask_restart(struct ha *ha, const struct ha_local *local)
{
    const struct refusal why = why_no_restart(ha, &local->restart);

    if (local->restart.at_wall_ms != 0) {
        schedule(ha, local);
    } else if (why.text != NULL) {
        asks_reply_as(ha, local->id, 503, why.meaning, why.text);
    } else {
        begin_restart(ha, &local->restart, local->id);
    }
}

/* What may take for ever. The rest ends by itself before anybody could call it off. */
static bool is_long(enum pg_action_kind kind)
{
    return kind == PG_ACTION_CLONE || kind == PG_ACTION_REWIND || kind == PG_ACTION_START_STANDBY;
}

/* Then the grant stays, and this node may be the only one that can take over. */
static bool is_paused_without_primary(const struct ha *ha)
{
    const struct ha_status *primary = ha_fresh_status(ha, cluster_grantee(&ha->cluster));

    return pause_stands(ha) && (primary == NULL || primary->run != PG_RUN_UP);
}

/* Only an operator can let a standby leader give up kept commits, or its old files before it has
 * new ones. */
static bool leads_and_waits_for_reinit(const struct ha *ha)
{
    return ha->cluster.last.standby && ha->dynamic.standby_cluster &&
           (ha->facts.why_not_kept[0] != '\0' || supply_keeps_commits(ha));
}

static void ask_reinit(struct ha *ha, const struct ha_local *local)
{
    const uint64_t grantee = cluster_grantee(&ha->cluster);
    char text[CLUSTER_REASON_SIZE];

    if (grantee == ha->self && !leads_and_waits_for_reinit(ha)) {
        asks_reply(ha, local->id, 503, "I am the leader, can not reinitialize");
        return;
    }
    if (grantee == 0 || is_paused_without_primary(ha)) {
        asks_reply(ha, local->id, 503, "Cluster has no leader, can not reinitialize");
        return;
    }
    if (!local->force && (ha->reinit.wanted || is_long(ha->action.kind))) {
        (void)snprintf(
            text, sizeof text, "%s" WORDS_BUSY,
            ha->reinit.wanted ? "reinitialize" : pg_action_name(ha->action.kind));
        asks_reply_as(ha, local->id, 503, ANSWER_BUSY, text);
        return;
    }
    ha->reinit.since_ms = ha->reinit.wanted ? ha->reinit.since_ms : ha->now_ms;
    ha->reinit.wanted = true;
    ha->reinit.forced = local->force;
    ha->reinit.from_leader = local->from_leader;
    asks_reply(ha, local->id, 200, "reinitialize started");
}

void local_ask(struct ha *ha, const struct ha_local *local)
{
    switch (local->kind) {
    case HA_LOCAL_NONE:
        return;
    case HA_LOCAL_RESTART:
        ask_restart(ha, local);
        return;
    case HA_LOCAL_UNSCHEDULE:
        unschedule(ha, local);
        return;
    case HA_LOCAL_REINIT:
        ask_reinit(ha, local);
        return;
    case HA_LOCAL_RELOAD:
        ha->reload_wanted = true;
        asks_reply(ha, local->id, 202, "reload scheduled");
        return;
    case HA_LOCAL_LEAVE:
        leave_ask(ha);
        return;
    }
    UNREACHABLE();
}

/* If this node holds the grant, it lets another node try, as it does when a start takes longer than
 * configured. */
static void give_up_restart(struct ha *ha)
{
    end_restart(ha, 503, "postgres is still starting");
    if (ha_is_mine(ha) && ha->cluster.phase == CLUSTER_GRANTED) {
        overdue_give_way(ha, "PostgreSQL did not start within the time limit of the restart");
    }
}

/*
 * What was asked of a replica and has not begun is not done to the primary that it became: nobody
 * asked for that outage, and what it has may be all there is.
 */
static void forget_as_grantee(struct ha *ha)
{
    if (cluster_grantee(&ha->cluster) != ha->self) {
        return;
    }
    if (ha->reinit.wanted && !leads_and_waits_for_reinit(ha) &&
        !(ha->cluster.last.standby && ha->action.kind == PG_ACTION_CLONE)) {
        ha->reinit.wanted = false;
        ha_note(
            ha, HA_NOTE_REQUEST, ha->cluster.epoch, ha->self,
            "reinitialize is cancelled: this node became the primary first");
    }
    /* In a pause people may have started the primary as a standby, and want to put that right. */
    if (ha->restart.wanted && ha->restart.gone_ms == 0 && ha->facts.in_recovery &&
        !pause_stands(ha) && !ha->cluster.last.standby) {
        end_restart(
            ha, 503, "restart failed: this node became the primary before the restart began");
    }
}

static bool waits_in_vain(const struct ha *ha)
{
    return ha->restart.gone_ms == 0 && cluster_grantee(&ha->cluster) == 0 &&
           time_since(ha->now_ms, ha->log.phase_since_ms) >= NOBODY_MS;
}

/* Its WAL has diverged, for example, or it waits to be cloned. */
static bool stays_stopped(const struct ha *ha)
{
    return ha->facts.run == PG_RUN_STOPPED && ha->action.kind == PG_ACTION_NONE &&
           ha->cluster.phase == CLUSTER_SERVING && !ha_is_granted(ha) &&
           ha->why_failed[0] != '\0' && time_since(ha->now_ms, ha->restart.gone_ms) >= NOBODY_MS;
}

static void look_after_restart(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    ASSERT(ha->restart.wanted);
    if (ha->restart.gone_ms == 0 &&
        (facts->run == PG_RUN_STOPPED || facts->start_id != ha->restart.start_id)) {
        ha->restart.gone_ms = ha->now_ms;
    }
    if (facts->start_id != ha->restart.start_id && facts->run == PG_RUN_UP && facts->sql_ok &&
        ha->action.kind == PG_ACTION_NONE) {
        end_restart(ha, 200, "restarted successfully");
        ha->callbacks.start_id = facts->start_id; /* Instead of on_stop and on_start. */
        ha->update->callback = PG_CALLBACK_RESTART;
        ha->update->callback_role = ha_role_name(ha->callbacks.role);
    } else if (
        ha->restart.timeout_ms != 0 && ha->restart.gone_ms != 0 &&
        time_since(ha->now_ms, ha->restart.gone_ms) >= ha->restart.timeout_ms) {
        give_up_restart(ha);
    } else if (
        (facts->run == PG_RUN_STOPPED || facts->in_recovery) && facts->data == PG_DATA_BROKEN) {
        end_restart_broken(ha);
    } else if (waits_in_vain(ha)) {
        end_restart(ha, 503, "restart failed: there is no primary to follow");
    } else if (stays_stopped(ha)) {
        local_restart_failed(ha, ha->why_failed);
    }
}

/* Its conditions are looked at when its time has come; then it is made, or is no more. */
static void look_at_schedule(struct ha *ha)
{
    const struct ha_restart *restart = &ha->restart.scheduled;
    const bool replaced =
        ha->facts.run == PG_RUN_UP && ha->facts.start_id != ha->restart.scheduled_start_id;
    const char *why;

    if (restart->at_wall_ms == 0 || (!replaced && ha->wall_ms < restart->at_wall_ms)) {
        return;
    }
    if (replaced) {
        why = "PostgreSQL was already restarted";
    } else if (
        time_since(ha->wall_ms, restart->at_wall_ms) > SCHEDULE_LATE_MS ||
        (ha->restart.is_inherited &&
         time_since(ha->wall_ms, restart->at_wall_ms) >= time_since(ha->now_ms, ha->start_ms))) {
        why = "its time has passed";
        ha->restart.missed_wall_ms = restart->at_wall_ms;
    } else if (
        ha->restart.is_inherited && time_since(ha->now_ms, ha->start_ms) < SCHEDULE_LATE_MS &&
        (ha->facts.run != PG_RUN_UP || ha->cluster.config_version == 0 ||
         ha->raft.leader_id == 0)) {
        return; /* A new daemon knows neither its server nor a pause yet. */
    } else if (ha->dynamic.pause) {
        why = "the cluster is paused";
    } else {
        why = why_no_restart(ha, restart).text;
    }
    if (why == NULL) {
        ha_note(ha, HA_NOTE_REQUEST, ha->cluster.epoch, ha->self, "scheduled restart");
        begin_restart(ha, restart, 0);
    } else {
        ha_note(
            ha, HA_NOTE_REQUEST, ha->cluster.epoch, ha->self,
            "the scheduled restart is cancelled: %s", why);
    }
    ha->restart.scheduled.at_wall_ms = 0;
}

/*
 * In a pause somebody has restored a backup over the primary, for example. Its WAL has left the
 * line of its epoch, and the replicas may have more, which nobody wants any more. The next epoch
 * tells them where its WAL goes on, and it begins with a start.
 */
static void restart_restored(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const struct cluster_grant *last = &ha->cluster.last;

    if (!ha->restart.wanted && !ha->dynamic.pause && !pause_stands(ha) && ha_is_mine(ha) &&
        last->served && facts->run == PG_RUN_UP && facts->writable &&
        facts->start_epoch == last->epoch && facts->position.timeline != 0 &&
        last->served_at.timeline != 0 && facts->position.timeline != last->served_at.timeline) {
        ha_note(
            ha, HA_NOTE_REQUEST, last->epoch, ha->self,
            "a backup was restored on the primary, so it is restarted, and the replicas are "
            "rewound or cloned");
        begin_restart(ha, &(struct ha_restart){.timeout_ms = 0}, 0);
    }
}

/* Called off: a stop takes the place of what is under way. */
static void make_way_for_reinit(struct ha *ha)
{
    if (ha->reinit.forced && is_long(ha->action.kind) &&
        cluster_grantee(&ha->cluster) != ha->self) {
        action_start(
            ha,
            (struct pg_action){
                .kind = PG_ACTION_STOP, .epoch = ha->cluster.epoch, .stop = PG_STOP_KILL},
            "to rebuild this replica immediately");
    }
    ha->reinit.forced = false;
}

/* What starts or changes its role gets new files anyway. */
void local_plan_reload(struct ha *ha)
{
    const uint64_t epoch = ha->cluster.epoch;
    const bool is_in_place = ha_is_granted(ha) && !ha->cluster.last.standby
                                 ? ha->facts.writable_start && ha->facts.start_epoch == epoch
                                 : ha->done.followed_epoch == epoch;
    /* A standby may need a new password to get the WAL that makes it consistent. */
    const bool takes_files = ha->facts.run == PG_RUN_UP ||
                             (ha->facts.run == PG_RUN_STARTING && ha->done.followed_epoch == epoch);

    /* Files without the upstream would end the stream, and those without the synchronous standbys
     * would let commits through. It does not matter whether the daemon can
     * log in: the new files may be what lets it in. */
    if (!ha->reload_wanted || !is_in_place || ha->sync.id == 0 || !takes_files ||
        ha->cluster.phase != CLUSTER_SERVING || ha->action.kind != PG_ACTION_NONE ||
        !action_may_start(ha)) {
        return;
    }
    ASSERT(cluster_grantee(&ha->cluster) != 0);
    ha->reload_wanted = false;
    action_start(
        ha, (struct pg_action){.kind = PG_ACTION_RELOAD, .epoch = ha->cluster.epoch},
        "settings have changed");
}

void local_tick(struct ha *ha)
{
    look_at_schedule(ha);
    forget_as_grantee(ha);
    restart_restored(ha);
    if (ha->restart.wanted) {
        look_after_restart(ha);
    }
    make_way_for_reinit(ha);
}
