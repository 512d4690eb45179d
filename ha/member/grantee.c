/*
 * What the grantee does: become writable under its lease, once per epoch, and stop when it is
 * asked to. Called only while ha_is_mine(): its grant is applied, nothing of a higher epoch is
 * in the log, and every binding entry of the log is applied (rules 1, 14, 19).
 */
#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/member/member.h"

/* The limit of a fast stop. A standby that still fetches WAL then does not get the rest of it. */
#define STOP_PATIENCE_MS 30000

/* Even SIGKILL does not end a process that waits for a disk. */
#define KILL_PATIENCE_MS 3000

/* While somebody installs PostgreSQL's programs anew, they are missing for a moment. */
#define CONTROL_PATIENCE_MS 10000

/* A reload, and a log-in that shows its effect. */
#define SYNC_PATIENCE_MS 10000

/* How far its WAL goes is known when all of it is replayed. */
static bool replays_still(const struct pg_facts *facts)
{
    return facts->in_recovery && !facts->replay_idle &&
           (facts->received_lsn == 0 || facts->received_lsn < facts->replayed_lsn);
}

static bool is_named(const struct ha *ha)
{
    const struct cluster_request *request = &ha->cluster.request;

    return request->kind == CLUSTER_REQUEST_FAILOVER && request->to == ha->self;
}

/* Rule 33. It may have acknowledged commits after the leader chose it, and then lost power. Or
 * its promotion has ended too early, and it lacks more than an asynchronous failover may lose. */
static bool has_lost_commits(const struct ha *ha, uint64_t end_lsn)
{
    const bool is_damaged = ha->facts.high_water.lsn == PG_OUT_OF_REACH_LSN;

    return (ha->cluster.sync_count > 0 || is_damaged) && !is_named(ha) &&
           postgres_has_had_more(ha, end_lsn);
}

/* A primary would write at once. As a standby under no grant it replays, and then tells. */
static bool may_lack_commits(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    return facts->run == PG_RUN_STOPPED && facts->wal_end.lsn == 0 && facts->was_primary &&
           has_lost_commits(ha, 0);
}

static bool is_promoted(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    return facts->run == PG_RUN_UP && !facts->in_recovery &&
           facts->guard_epoch == ha->cluster.epoch &&
           facts->position.timeline > ha->cluster.last.start.timeline;
}

/* Rule 12: a grantee that has less than the position, or another data directory, refuses. */
static const char *why_refused(const struct ha *ha)
{
    const struct cluster_grant *grant = &ha->cluster.last;
    const struct pg_facts *facts = &ha->facts;
    const struct pg_position *end = &facts->position;
    const uint32_t not_ours = FLAW_FORKED | FLAWS_FOREIGN_WAL;
    const uint32_t outdated = FLAW_OLD_BACKUP | (is_named(ha) ? 0 : FLAW_RESET);

    if (facts->data != PG_DATA_VALID) {
        return "there is no usable data directory";
    }
    if (datadir_has(ha, not_ours)) {
        return datadir_explain(ha, not_ours);
    }
    if (grant->data_dir_id != 0 && facts->record.data_dir_id != grant->data_dir_id) {
        return "its data directory was replaced after it was chosen";
    }
    if (datadir_has(ha, outdated)) {
        return datadir_explain(ha, outdated);
    }
    if (postgres_marker(ha) < grant->parent) {
        return "it is missing WAL that the last primary wrote";
    }
    if (facts->run == PG_RUN_STOPPED) {
        end = &facts->wal_end; /* Not known: it is before it has replayed. */
    } else if (facts->run != PG_RUN_UP || !facts->sql_ok || replays_still(facts)) {
        return NULL;
    }
    if (end->lsn == 0) {
        return may_lack_commits(ha)
                   ? "the end of its WAL could not be read, so it may be missing commits"
                   : NULL;
    }
    /* It had that much before its promotion, which drops a record that it has only in part. */
    if (end->lsn < grant->start.lsn && !is_promoted(ha)) {
        return "it has less WAL than when it was chosen";
    }
    return has_lost_commits(ha, end->lsn) ? "it has less WAL than it had before" : NULL;
}

/* Time enough under the lease for the guard to be armed and the start to be worth while. */
bool grantee_has_lease(const struct ha *ha)
{
    return ha->holder.epoch == ha->cluster.epoch && !standstill_is_in_doubt(ha) &&
           lease_holder_runs(&ha->holder, ha->now_ms + rounds_kill_budget(ha) + ha_ttl(ha) / 10);
}

/* How far subscribers may have got with another server. */
static uint64_t find_passed(const struct ha *ha, enum pg_action_kind kind)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);
    const bool was_here =
        served == NULL ? kind == PG_ACTION_START_PRIMARY : postgres_was_granted_here(ha, served);

    return was_here ? 0 : candidates_last_lsn(ha);
}

struct pg_action grantee_action(const struct ha *ha, enum pg_action_kind kind)
{
    ASSERT(grantee_has_lease(ha) && !ha->cluster.last.standby);
    return (struct pg_action){
        .kind = kind,
        .epoch = ha->cluster.epoch,
        .deadline_ms = ha->holder.expires_ms,
        .fence_at_ms = ha->holder.expires_ms - rounds_kill_budget(ha),
        .timeline = cluster_free_timeline(&ha->cluster),
        .served_timeline = ha->cluster.served.served_at.timeline,
        .cluster = ha->raft.cluster,
        .marker_epoch = postgres_marker(ha),
        .passed_lsn = find_passed(ha, kind),
        .leaves_site = ha->cluster.served.standby,
    };
}

/* Its control file or pg_controldata cannot be read: the disk, the programs or a limit is at fault,
 * and nothing would start either. Somebody else shall try. */
static bool cannot_measure(const struct ha *ha)
{
    const uint64_t since_ms = u64_max(ha->log.granted_ms, ha->facts.stopped_since_ms);

    return ha->facts.control_end.lsn == 0 &&
           time_since(ha->now_ms, since_ms) >= CONTROL_PATIENCE_MS;
}

/*
 * Rule 14 for a node that lost power before it had SERVING on its own disk. If it was decided, one
 * of each majority that answers a round has it; an entry that was cut off is told of no longer.
 */
static bool has_served(const struct ha *ha)
{
    return ha->rounds.served_epoch == ha->cluster.epoch &&
           time_since(ha->now_ms, ha->rounds.served_ms) < cluster_ttl_max(&ha->cluster);
}

/*
 * Rule 34: replicas may have WAL of this epoch that a power cut has cost these files. After a start
 * in place they stream even before the marker. So only the daemon that pledged, or told of the
 * stop, knows that nothing was written since.
 */
static bool may_have_written(const struct ha *ha)
{
    const bool was_there = ha->pledged.epoch == ha->cluster.epoch || ha->has_told_stop;

    return ha->facts.record.marker_epoch == ha->cluster.epoch ||
           (ha->cluster.served.epoch != 0 && !was_there);
}

/* If its disk is full, or PostgreSQL ignores the reload, somebody else shall try. */
static void await_sync(struct ha *ha)
{
    const uint64_t epoch = ha->cluster.epoch;

    if (ha->grant.sync_awaited_epoch != epoch) {
        ha->grant.sync_awaited_epoch = epoch;
        ha->grant.sync_awaited_ms = ha->now_ms;
    }
    if (ha->facts.sync_failed) {
        postgres_give_up_grant(ha, epoch, ha->facts.progress);
    } else if (time_since(ha->now_ms, ha->grant.sync_awaited_ms) >= SYNC_PATIENCE_MS) {
        postgres_give_up_grant(ha, epoch, "synchronous_standby_names did not take effect there");
    }
}

static void prepare(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const uint64_t epoch = ha->cluster.epoch;
    const char *refusal;

    ASSERT(ha->cluster.phase == CLUSTER_GRANTED && ha->cluster.last.node == ha->self);
    if (ha->grant.ready_epoch == epoch || ha->grant.failed_epoch == epoch ||
        ha->grant.refused_epoch == epoch) {
        return;
    }
    if (overdue_gives_up(ha) || !action_may_start(ha)) {
        return;
    }
    if (facts->run == PG_RUN_STOPPED && facts->data == PG_DATA_VALID && !postgres_is_measured(ha)) {
        if (cannot_measure(ha)) {
            postgres_give_up_grant(ha, epoch, "its control file could not be read");
        }
        return;
    }
    if (may_lack_commits(ha) && time_since(ha->now_ms, ha->log.granted_ms) < CONTROL_PATIENCE_MS) {
        return; /* A slow disk may still tell. */
    }
    refusal = why_refused(ha);
    if (refusal != NULL) {
        postgres_refuse_grant(ha, epoch, refusal);
        return;
    }
    if ((facts->run == PG_RUN_STOPPED || facts->in_recovery) && !is_named(ha) &&
        snapshot_holds_back(ha)) {
        return;
    }
    if (ha->grant.ready_at.lsn != 0 && facts->writable_start && facts->start_epoch == epoch &&
        postgres_needs_bootstrap(ha)) {
        action_start(
            ha, (struct pg_action){.kind = PG_ACTION_BOOTSTRAP_SQL, .epoch = epoch}, "new cluster");
        return;
    }
    if (facts->run == PG_RUN_STOPPED && !facts->was_primary) {
        action_start(
            ha, (struct pg_action){.kind = PG_ACTION_START_STANDBY, .epoch = epoch},
            "to replay its own WAL before the promotion");
        return;
    }
    if (facts->run == PG_RUN_UP && facts->replay_blocked) { /* It could not be promoted. */
        action_stop_server(ha, PG_STOP_FAST, HA_WHY_BLOCKED);
        return;
    }
    if (!grantee_has_lease(ha) || has_served(ha)) {
        return;
    }
    if (facts->run == PG_RUN_STOPPED && may_have_written(ha)) {
        postgres_refuse_grant(
            ha, epoch, "its promotion was interrupted, so a primary is chosen again");
        ha->grant.tries_again = true;
        return;
    }
    /* Its first commits have to follow the rule that was decided with the grant. */
    if (ha->sync.id == 0) {
        return;
    }
    if (facts->in_recovery && cluster_newest_sync(&ha->cluster) != NULL && !sync_is_in_effect(ha)) {
        await_sync(ha);
        return;
    }
    if (facts->run == PG_RUN_STOPPED) {
        overdue_note_start(ha);
        action_start(ha, grantee_action(ha, PG_ACTION_START_PRIMARY), ha->cluster.last.reason);
    } else if (
        facts->run == PG_RUN_UP && facts->sql_ok &&
        (!replays_still(facts) || (facts->position.lsn >= ha->cluster.last.start.lsn &&
                                   !has_lost_commits(ha, facts->position.lsn)))) {
        /* Also of a server that is writable under the epoch before: it gets the new marker, and
         * the guard the new epoch. */
        action_start(ha, grantee_action(ha, PG_ACTION_PROMOTE), ha->cluster.last.reason);
    }
}

/* A switchover or restart begins with a stop; from then on only a newer epoch lets anyone serve. */
void grantee_stop(struct ha *ha, const char *why)
{
    ASSERT(ha->cluster.phase == CLUSTER_SERVING && ha->grant.stopping_epoch != ha->cluster.epoch);
    ha->grant.stopping_epoch = ha->cluster.epoch;
    ha->grant.stopping_ms = ha->now_ms;
    ha->stopped.end_final = false;
    action_start(
        ha,
        (struct pg_action){
            .kind = PG_ACTION_STOP,
            .epoch = ha->cluster.epoch,
            .stop = PG_STOP_FAST,
            .prepared = ha->facts.unfit != PG_UNFIT_SHUTTING,
        },
        why);
}

uint64_t grantee_stop_patience(const struct ha *ha)
{
    const uint64_t wanted_ms = ha->dynamic.primary_stop_timeout_ms;

    return wanted_ms != 0 ? wanted_ms : STOP_PATIENCE_MS;
}

/* Nobody can write any more. That it takes long is borne under the lease, but not for ever: ended
 * by the fence it would be a failure, with a revocation and its waits. */
void grantee_press_stop(struct ha *ha)
{
    if (ha->action.kind == PG_ACTION_STOP && ha->action.stop == PG_STOP_FAST &&
        ha->update->action == NULL &&
        time_since(ha->now_ms, ha->grant.stopping_ms) >= grantee_stop_patience(ha)) {
        action_start(
            ha,
            (struct pg_action){
                .kind = PG_ACTION_STOP, .epoch = ha->cluster.epoch, .stop = PG_STOP_IMMEDIATE},
            "the fast shutdown is taking too long");
    }
}

static void serve(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const uint64_t epoch = ha->cluster.epoch;
    const char *why = planned_why_stop(ha);
    enum unfit_remedy remedy;

    ASSERT(ha->cluster.phase == CLUSTER_SERVING && ha->cluster.last.node == ha->self);
    if (facts->writable_start && facts->start_epoch == epoch && facts->run == PG_RUN_UP) {
        ha->grant.ready_epoch = epoch; /* Also after a restart of this daemon. */
    }
    if (ha->grant.stopping_epoch == epoch) {
        grantee_press_stop(ha);
        return;
    }
    if (why == NULL) {
        hold_withdraw(ha);
    }
    if (facts->run != PG_RUN_UP || !action_may_start(ha)) {
        return;
    }
    if (facts->writable_start && facts->start_epoch != epoch) {
        /* Started under a grant that was given up: not ours to serve with. */
        action_stop_server(
            ha, PG_STOP_KILL, "it was started for an earlier promotion, which was cancelled");
        return;
    }
    remedy = unfit_choose_remedy(ha);
    if (remedy == UNFIT_KILL) {
        action_stop_server(ha, PG_STOP_KILL, facts->why_unfit);
    } else if (remedy == UNFIT_STOP) {
        grantee_stop(ha, facts->why_unfit);
    } else if (why != NULL) {
        planned_prepare(ha, why);
    } else {
        planned_call_off(ha);
    }
}

/* While we waited for its end, the lease would be renewed and nobody could take over. */
static bool cannot_be_killed(const struct ha *ha)
{
    return ha->action.kind == PG_ACTION_STOP && ha->action.stop == PG_STOP_KILL &&
           time_since(ha->now_ms, ha->actions.since_ms) >= KILL_PATIENCE_MS &&
           ha->facts.run != PG_RUN_STOPPED && ha->grant.failed_epoch != ha->cluster.epoch;
}

void grantee_plan(struct ha *ha)
{
    ASSERT(ha_is_mine(ha) && !ha->settings.witness);
    if (ha->cluster.last.standby) {
        standby_lead(ha);
        return;
    }
    if (cannot_be_killed(ha)) {
        postgres_give_up_grant(
            ha, ha->cluster.epoch, "its processes do not exit when they are killed");
    }
    if (ha->facts.run == PG_RUN_DYING) {
        action_stop_server(
            ha, PG_STOP_KILL, "the postmaster is gone, but some of its processes are left");
    } else if (ha->cluster.phase == CLUSTER_GRANTED) {
        prepare(ha);
    } else {
        serve(ha);
    }
}
