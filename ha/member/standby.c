/*
 * What every other node does with its PostgreSQL. While the grant is revoked it pledges (pledge.c).
 * While there is a grantee, it carries out the plan of ha/rules/rejoin_plan.h.
 *
 * In a standby cluster the grantee does the same, and follows a primary outside of the cluster. No
 * grant tells which WAL that one has. So PostgreSQL's own history of timelines decides there who
 * may follow whom: the server that is followed is asked for it.
 */
#include <stdio.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/member/member.h"
#include "ha/rules/rejoin.h"
#include "ha/rules/rejoin_plan.h"
#include "ha/wal_loss.h"

#define REINIT_MS         5000  /* By then commits wait for another standby, if there is one. */
#define STRANDED_MS       3000  /* An action that waits for a node that is primary no more. */
#define TRIAL_MS          30000 /* Of the settings, before a restart. */
#define LATE_GRANT_MS     1000  /* A grant may come so much later than its timeline. */
#define REWIND_AGAIN_MS   1000  /* After a refused rewind, doubled with each of them ... */
#define REWIND_PATIENT_MS 60000 /* ... up to this. */

#define STALLED_COPY_MS 10000 /* A copy of the other site that has not moved for this long. */

#define LESS_WAL "it has less WAL than it had, as after a revert to a snapshot or a disk fault"

void standby_start(struct ha *ha, const struct pg_upstream *primary, const char *why)
{
    const uint32_t timeline = primary != NULL ? primary->timeline : 0;

    ASSERT(ha->facts.run == PG_RUN_STOPPED && ha->facts.data == PG_DATA_VALID);
    if (!damage_may_start(ha)) {
        return;
    }
    ha->standby.started_end =
        ha->facts.wal_end.lsn != 0 ? ha->facts.wal_end : ha->facts.control_end;
    ha->standby.started_end_is_exact = ha->facts.wal_end.lsn != 0;
    action_start(
        ha,
        (struct pg_action){
            .kind = PG_ACTION_START_STANDBY,
            .epoch = ha->cluster.epoch,
            .observed = damage_note_start(ha),
            .recovers = ha->cluster.last.epoch == 0,
            .renews_id = datadir_has(ha, FLAW_OLD_BACKUP),
            .forks = rejoin_find_forks(&ha->cluster, timeline, ha->facts.wal_end.timeline),
        },
        why);
}

bool standby_may_have_more(const struct ha *ha, uint64_t lsn)
{
    const struct pg_facts *facts = &ha->facts;
    const bool writes = facts->writable_start || (facts->sql_ok && !facts->in_recovery);

    if (ha->action.kind == PG_ACTION_REWIND || ha->action.kind == PG_ACTION_CLONE) {
        return true; /* pg_rewind even copies WAL that its source has not synced. */
    }
    return facts->run != PG_RUN_STOPPED && !writes && !pg_has_told_end(facts) &&
           !(ha->standby.started_end_is_exact && lsn >= ha->standby.started_end.lsn);
}

/* Where the WAL of this node left the line of the primary; 0: as far as we know it is all there. */
static uint64_t find_shared(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const uint64_t marker = postgres_marker(ha);
    uint64_t shared_lsn;

    if (facts->data != PG_DATA_VALID || facts->record.data_dir_id == 0 ||
        ha->cluster.last.epoch == 0 || datadir_has(ha, FLAW_UNUSED_INITDB)) {
        return 0;
    }
    if (wal_loss_holds(ha)) {
        return facts->wal_end.lsn > facts->record.wal_loss.lsn ? facts->record.wal_loss.lsn : 0;
    }
    if (datadir_has(ha, FLAW_DIVERGED)) {
        return facts->wal_end.lsn > ha->done.strayed_lsn ? ha->done.strayed_lsn : 0;
    }
    shared_lsn = cluster_shared_lsn(
        &ha->cluster, cluster_is_namesake(&ha->cluster, 0, marker, facts->wal_end) ? 0 : marker,
        ha->cluster.last.epoch);
    return facts->wal_end.lsn > shared_lsn ? shared_lsn : 0;
}

/* The primary's data go back to files that came from outside, after the WAL of this node began. */
static bool was_restored_since(const struct ha *ha)
{
    const struct cluster_grant *grant = &ha->cluster.last;

    while (grant != NULL && grant->parent != 0) {
        grant = cluster_parent_of(&ha->cluster, grant);
    }
    return grant != NULL && !grant->standby && postgres_marker(ha) != 0 &&
           grant->epoch > postgres_marker(ha);
}

/* After a restore the operator has given those commits up. A standby leader takes no `reinit`. */
static bool may_have_lone_commits(const struct ha *ha, const struct pg_upstream *upstream)
{
    return rejoin_has_committed_alone(&ha->cluster, &ha->facts.record) && !ha->reinit.wanted &&
           (ha->facts.data == PG_DATA_VALID || ha->facts.data == PG_DATA_BROKEN) &&
           !upstream->remote && !was_restored_since(ha);
}

static void rebuild(
    struct ha *ha, enum pg_action_kind kind, const struct pg_upstream *upstream, const char *why)
{
    struct pg_action action;
    char reason[PG_TEXT_SIZE];

    ASSERT(kind == PG_ACTION_CLONE || kind == PG_ACTION_REWIND);
    ASSERT(upstream->node != ha->self); /* What is here goes. */
    /* The files get another id, and then prove nothing for the synchronous rules that name them.
     * A grantee stands in for those rules only when it has served (rule 22). */
    if (supply_holds_back(ha, kind) ||
        (ha->cluster.phase == CLUSTER_GRANTED && ha->cluster.sync_count > 0 && !ha_is_granted(ha) &&
         ha->facts.data == PG_DATA_VALID)) {
        return;
    }
    if (ha->facts.run != PG_RUN_STOPPED) {
        action_stop_server(ha, ha->reinit.wanted ? PG_STOP_IMMEDIATE : PG_STOP_FAST, why);
        return;
    }
    /* The end of its WAL decides whether these files may go. */
    if (space_awaits_end(ha) || (may_have_lone_commits(ha, upstream) &&
                                 ha->facts.data == PG_DATA_VALID && !postgres_is_measured(ha))) {
        return;
    }
    if (kind == PG_ACTION_CLONE && !upstream->remote && !upstream_may_choose_clone_source(ha)) {
        return;
    }
    action = (struct pg_action){
        .kind = kind,
        .epoch = ha->cluster.epoch,
        .upstream = *upstream,
        .system_identifier = ha->cluster.system_identifier,
        .basebackup_only = ha->reinit.wanted && ha->reinit.from_leader,
        .is_reinit = ha->reinit.wanted,
        .has_spare_copies = supply_has_spare_copies(ha),
        .keeps_commits = may_have_lone_commits(ha, upstream),
        .shared_lsn = find_shared(ha),
        .shares_more = was_restored_since(ha),
    };
    if (action.keeps_commits && ha->facts.wal_end.lsn == 0) { /* A rewind may still find the end. */
        action.shared_lsn =
            cluster_shared_lsn(&ha->cluster, ha->facts.record.marker_epoch, ha->cluster.last.epoch);
    }
    if (kind == PG_ACTION_CLONE && !upstream->remote) {
        upstream_choose_clone_source(ha, &action.upstream);
    } else if (upstream->unproven) {
        upstream_find_remote(ha, &action.upstream); /* pg_rewind needs a primary. */
    }
    (void)snprintf(reason, sizeof reason, "%s, from \"%s\"", why, action.upstream.name);
    action_start(ha, action, reason);
}

/* Twice for this primary. */
static bool has_rewind_failed(const struct ha *ha)
{
    return ha->done.no_rewind_epoch == ha->cluster.epoch && ha->done.no_rewind_count > 1;
}

/* What refuses a rewind now may be gone later, and a node that waits for a person waits long. */
static bool is_rewind_due(const struct ha *ha)
{
    const uint64_t pause_ms =
        time_pause(REWIND_AGAIN_MS, ha->done.no_rewind_count + 1, REWIND_PATIENT_MS);

    return !has_rewind_failed(ha) || time_since(ha->now_ms, ha->done.no_rewind_ms) >= pause_ms;
}

/* A node that wrote last is not trusted: if its WAL is damaged, what it wrote may go on behind the
 * damage. */
bool standby_has_nothing_of_its_own(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    struct pg_upstream upstream;

    if (ha->cluster.phase != CLUSTER_SERVING || ha_is_granted(ha) ||
        facts->record.data_dir_id == 0 || datadir_wrote_last(ha) || datadir_has(ha, FLAW_FORKED) ||
        !upstream_find(ha, &upstream)) {
        return false;
    }
    if (facts->wal_end.lsn != 0) {
        return rejoin_decide(&ha->cluster, upstream.timeline, &facts->record, facts->wal_end) ==
               REJOIN_FOLLOW;
    }
    if (ha->done.rewound_epoch == ha->cluster.epoch ||
        rejoin_is_on_line(
            &ha->cluster, upstream.timeline, &facts->record, postgres_position(ha).timeline)) {
        return true;
    }
    /* It has not reached the timeline of the primary, so it matters where its WAL ends. */
    return facts->run == PG_RUN_UP && facts->sql_ok && pg_has_told_end(facts) &&
           rejoin_decide(&ha->cluster, upstream.timeline, &facts->record, upstream_own_end(ha)) ==
               REJOIN_FOLLOW;
}

/* Torn files of which only this is known: they end too early. No comparison has found other WAL. */
static bool has_only_less_wal(const struct ha *ha)
{
    return datadir_has(ha, FLAW_TORN) && ha->facts.high_water.lsn != PG_OUT_OF_REACH_LSN;
}

/* What only this node has would be lost, and nobody has allowed that. */
static void explain_diverged(struct ha *ha)
{
    const char *reason = datadir_explain(ha, FLAW_TORN | FLAW_ACROSS_TEAR);
    /* A standby leader cannot be asked to rebuild itself. */
    const char *help = ha_is_mine(ha)
                           ? "set remove_data_directory_on_diverged_timelines to clone it again"
                           : "`pgbatonctl reinit` would rebuild the node";
    const char *what = "its WAL diverged";
    char why[PG_TEXT_SIZE];

    if (has_only_less_wal(ha)) {
        what = LESS_WAL;
        reason = "its tables may have changes from the lost WAL";
    } else if (reason == NULL && rejoin_is_of_other_era(&ha->cluster, &ha->facts.record)) {
        reason = "it may have commits that a `failover` or `recover` without a quorum discarded, "
                 "so copy its data directory first";
    } else if (reason == NULL) {
        reason = has_rewind_failed(ha)       ? ha->done.why_no_rewind
                 : ha->dynamic.use_pg_rewind ? "pg_rewind could not find where it diverged"
                                             : "use_pg_rewind is off";
    }
    text_print(why, sizeof why, "%s; %s: %s", what, help, reason);
    if (!text_equal(ha->why_failed, why)) {
        text_copy_cut(ha->why_failed, sizeof ha->why_failed, why);
        ha_note(ha, HA_NOTE_ACTION_FAILED, ha->cluster.epoch, ha->self, "%s", why);
    }
}

static void stay_diverged(struct ha *ha, enum rejoin_plan plan)
{
    if (plan != REJOIN_PLAN_STAY) {
        (void)supply_holds_back(
            ha, plan == REJOIN_PLAN_STAY_BEFORE_REWIND ? PG_ACTION_REWIND : PG_ACTION_CLONE);
    }
    /* PostgreSQL sees no difference between the tables, and would stream on. */
    if (datadir_has(ha, FLAW_ACROSS_TEAR) && ha->facts.conninfo_set &&
        ha->facts.run != PG_RUN_STOPPED) {
        action_start(ha, (struct pg_action){.kind = PG_ACTION_CUT}, "a primary had lost WAL");
        return;
    }
    /* Clients that ask no health check would read there. */
    if (ha->facts.run == PG_RUN_UP && snapshot_forbids_reads(ha)) {
        action_stop_server(ha, PG_STOP_FAST, "it may have rows that the cluster never had");
    }
    ha->standby.diverged_epoch = ha->cluster.epoch;
    if (plan == REJOIN_PLAN_STAY) {
        explain_diverged(ha);
    }
}

static void note_diverged(struct ha *ha, const char *remedy)
{
    const struct pg_facts *facts = &ha->facts;

    ha_note(
        ha, HA_NOTE_DIVERGED, ha->cluster.epoch, ha->cluster.last.node,
        "WAL epoch %llu, lsn %llu: %s", (unsigned long long)facts->record.marker_epoch,
        (unsigned long long)(facts->run == PG_RUN_STOPPED ? facts->wal_end.lsn : facts->position.lsn),
        remedy);
}

static void carry_out(struct ha *ha, enum rejoin_plan plan, const struct pg_upstream *primary)
{
    const char *why = rejoin_plan_why(plan);

    switch (rejoin_plan_step(plan)) {
    case REJOIN_STEP_WAIT:
        if (why[0] != '\0') {
            text_copy_cut(ha->why_failed, sizeof ha->why_failed, why);
        }
        return;
    case REJOIN_STEP_START:
        standby_start(ha, primary, why);
        return;
    case REJOIN_STEP_FOLLOW:
        upstream_follow(ha, primary);
        return;
    case REJOIN_STEP_RESTART:
        ha->standby.sought_epoch =
            plan == REJOIN_PLAN_FORGET_TIMELINE ? primary->epoch : ha->standby.sought_epoch;
        action_stop_server(ha, PG_STOP_FAST, why);
        return;
    case REJOIN_STEP_REWIND:
        note_diverged(ha, "rewind");
        rebuild(ha, PG_ACTION_REWIND, primary, why);
        return;
    case REJOIN_STEP_CLONE:
        note_diverged(ha, "clone");
        rebuild(ha, PG_ACTION_CLONE, primary, has_only_less_wal(ha) ? LESS_WAL : why);
        return;
    case REJOIN_STEP_RECLONE:
        supply_begin_clone(ha);
        rebuild(ha, PG_ACTION_CLONE, primary, supply_why_cloned(ha, why));
        return;
    case REJOIN_STEP_STAY:
        stay_diverged(ha, plan);
        return;
    }
    UNREACHABLE();
}

static void rejoin(struct ha *ha, enum rejoin_server server, const struct pg_upstream *primary)
{
    const struct pg_facts *facts = &ha->facts;
    const uint64_t moved_ms = u64_max(facts->progress_ms, facts->worked_ms);
    struct rejoin_input input = {
        .cluster = &ha->cluster,
        .primary = primary,
        .facts = facts,
        .server = server,
        .end.now = postgres_position(ha),
        .end.at_start = ha->standby.started_end,
        .end.is_exact_at_start = ha->standby.started_end_is_exact,
        .end.is_known = upstream_own_end(ha).lsn != 0,
        .follows.epoch = ha->done.followed_epoch,
        .follows.is_current = upstream_is_followed(ha, primary),
        .follows.for_ms = time_since(ha->now_ms, ha->done.followed_ms),
        .follows.was_restarted = ha->standby.sought_epoch == primary->epoch,
        .follows.idle_ms = time_since(ha->now_ms, u64_max(moved_ms, ha->log.phase_since_ms)),
        .rewind.is_allowed = ha->dynamic.use_pg_rewind,
        .rewind.is_done = ha->done.rewound_epoch == ha->cluster.epoch,
        .rewind.has_failed = has_rewind_failed(ha),
        .rewind.is_due = is_rewind_due(ha),
        .rewind.is_held_back = supply_why_held_back(ha, PG_ACTION_REWIND) != NULL,
        .clone.if_diverged = ha->dynamic.clone_diverged,
        .clone.if_wal_is_missing = ha->dynamic.clone_without_wal,
        .clone.if_rewind_fails = ha->dynamic.clone_after_failed_rewind,
        .clone.is_due = supply_may_copy(ha),
        .clone.is_held_back = supply_why_held_back(ha, PG_ACTION_CLONE) != NULL,
        .clone.is_wished = supply_wishes(ha),
        .clone.has_turn = supply_has_turn(ha),
    };

    if (server == REJOIN_SERVER_RUNNING && rejoin_streams(&input)) {
        return; /* In peace nobody judges the files. */
    }
    /* Whether its tables are torn depends on this. */
    if (server == REJOIN_SERVER_RUNNING && pg_has_told_end(facts)) {
        ha->standby.replayed_start_id = facts->start_id;
        ha->standby.replayed_end_lsn = input.end.now.lsn;
    }
    if (snapshot_holds_back(ha)) {
        return;
    }
    input.flaws = datadir_judge(ha, REJOIN_FLAWS);
    carry_out(ha, rejoin_plan(&input), primary);
}

/* Commits that only the primary has besides get another standby first. With synchronous_mode_strict
 * there may be none. A server that does not run is not waited for, and is not started any more. */
static bool may_reinit(const struct ha *ha)
{
    return ha->reinit.wanted &&
           (ha->facts.run != PG_RUN_UP || !sync_counts_on_data(ha) ||
            time_since(ha->now_ms, u64_max(ha->reinit.since_ms, ha->log.phase_since_ms)) >=
                REINIT_MS);
}

/* Why everything that is here has to go; NULL: it stays. */
static const char *why_clone(const struct ha *ha)
{
    if (may_reinit(ha)) {
        return "requested";
    }
    if (ha->facts.data == PG_DATA_EMPTY || ha->facts.data == PG_DATA_PARTIAL) {
        return "no data yet";
    }
    if (datadir_has(ha, FLAW_UNUSED_INITDB)) {
        return datadir_explain(ha, FLAW_UNUSED_INITDB);
    }
    return supply_needs_copy(ha)
               ? supply_why_cloned(ha, rejoin_plan_why(REJOIN_PLAN_RECLONE_NO_WAL))
               : NULL;
}

/* It is not stopped if it would not start again. A trial that hangs proves nothing. And one that
 * does not follow yet has no time for it: the commits of a new primary may wait. */
static void restart(struct ha *ha)
{
    const bool under_way = ha->action.kind == PG_ACTION_PREPARE_STOP;

    if (ha->restart.is_tried || ha->done.followed_epoch != ha->cluster.epoch ||
        (under_way && time_since(ha->now_ms, ha->actions.since_ms) >= TRIAL_MS)) {
        action_stop_server(ha, PG_STOP_FAST, "restart");
    } else if (!under_way) {
        action_start(
            ha,
            (struct pg_action){
                .kind = PG_ACTION_PREPARE_STOP, .epoch = ha->cluster.epoch, .restarts = true},
            "restart");
    }
}

/*
 * After a standstill the daemon knows only old grants, and what it hears first is old too. So if it
 * knows no grant for its timeline, and that timeline may have the name of this cluster, the grant
 * gets some time to arrive. `since_ms` keeps when the wait began.
 */
static bool awaits_grant(const struct ha *ha, bool lacks_grant, uint64_t *since_ms)
{
    const struct pg_origin *origin = &ha->facts.origin;
    const bool is_strangers =
        origin->timeline == pg_facts_timeline(&ha->facts) && origin->cluster != ha->raft.cluster;

    time_watch(since_ms, lacks_grant, ha->now_ms);
    return lacks_grant && !is_strangers && time_since(ha->now_ms, *since_ms) < LATE_GRANT_MS;
}

/* The leader's status, if it is fresh and tells of no epoch that we lack; else NULL. */
static const struct ha_status *leader_of_our_epoch(const struct ha *ha)
{
    const struct ha_status *leader = ha_fresh_status(ha, ha->raft.leader_id);

    return leader != NULL && leader->log_epoch == ha->cluster.epoch ? leader : NULL;
}

/* Files that have kept what the primary has lost run as a standby, so that an operator can read
 * them, and name them in a failover. */
static void stay_apart(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    if (facts->run != PG_RUN_STOPPED && facts->conninfo_set) {
        action_start(
            ha, (struct pg_action){.kind = PG_ACTION_CUT},
            wal_loss_holds(ha)
                ? "a primary has lost WAL"
                : "the primary was stopped during a pause, and its WAL is checked first");
    } else if (
        facts->run == PG_RUN_STOPPED && postgres_is_measured(ha) && wal_loss_holds(ha) &&
        !datadir_has(ha, FLAW_RESET)) {
        standby_start(ha, NULL, "without following the primary");
    }
}

static void follow(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    /* Also one that was found running and was never armed: no deadline would end it. */
    const bool writable = (facts->run == PG_RUN_UP && facts->sql_ok && !facts->in_recovery) ||
                          (facts->writable_start && facts->run != PG_RUN_STOPPED);
    struct pg_upstream upstream;
    bool is_ahead;

    ASSERT(cluster_grantee(&ha->cluster) != 0);
    ASSERT(cluster_grantee(&ha->cluster) != ha->self || ha->cluster.last.standby);
    if (writable) {
        action_stop_server(
            ha, PG_STOP_KILL,
            ha_is_granted(ha) ? "the cluster follows another cluster"
                              : "another node was chosen as the primary");
        return;
    }
    if (!action_may_start(ha) || ha_log_epoch(ha) != ha->cluster.epoch ||
        !upstream_find(ha, &upstream)) {
        return;
    }
    if (why_clone(ha) != NULL) {
        rebuild(ha, PG_ACTION_CLONE, &upstream, why_clone(ha));
        return;
    }
    if (facts->lost == PG_LOST_FILES && supply_has_turn(ha)) {
        carry_out(ha, REJOIN_PLAN_RECLONE_DAMAGED, &upstream);
        return;
    }
    /* Replay would write below the mount point of a volume that is gone. Without a restartpoint it
     * does all of this again when the volume is back. */
    if (facts->run == PG_RUN_UP &&
        (facts->unfit == PG_UNFIT_BROKEN || facts->lost == PG_LOST_DISK)) {
        action_stop_server(ha, PG_STOP_IMMEDIATE, "some of its files are gone");
        return;
    }
    if (facts->data != PG_DATA_VALID) {
        return;
    }
    is_ahead = !upstream.unproven && pg_facts_timeline(facts) > upstream.timeline;
    if (leader_of_our_epoch(ha) == NULL) {
        ha->standby.ahead_ms = 0; /* No grant is late while it cannot come. */
    }
    if (awaits_grant(ha, is_ahead, &ha->standby.ahead_ms) || tail_fetch(ha)) {
        return;
    }
    if (ha->restart.wanted && facts->run == PG_RUN_UP && facts->start_id == ha->restart.start_id) {
        restart(ha);
        return;
    }
    if (facts->run == PG_RUN_UP && facts->replay_blocked) {
        action_stop_server(ha, PG_STOP_FAST, HA_WHY_BLOCKED);
        return;
    }
    if (facts->run == PG_RUN_UP && unfit_restart_cures(ha)) {
        action_stop_server(ha, PG_STOP_FAST, facts->why_unfit);
        return;
    }
    if (facts->run == PG_RUN_UP && update_begin_restart(ha)) {
        action_stop_server(
            ha, PG_STOP_FAST, "it needs a restart to load its WAL receiver after a minor update");
        return;
    }
    if (facts->run == PG_RUN_UP && copies_begin_restart(ha)) {
        action_stop_server(
            ha, PG_STOP_FAST, "it needs a restart to load its copies of logical slots");
        return;
    }
    if (wal_loss_bars_stream(ha)) {
        stay_apart(ha);
        return;
    }
    switch (facts->run) {
    case PG_RUN_STOPPED:
        if (postgres_is_measured(ha)) {
            rejoin(ha, REJOIN_SERVER_STOPPED, &upstream);
        }
        return;
    case PG_RUN_UP:
        if (facts->sql_ok && facts->in_recovery) {
            rejoin(ha, REJOIN_SERVER_RUNNING, &upstream);
        } else if (!facts->foreign && ha->standby.started_end.lsn != 0) {
            /* Somebody has changed the daemon's role, and what lets it in again may be in the WAL
             * that this replica lacks. Where its own ends is known from before its start. */
            rejoin(ha, REJOIN_SERVER_SILENT, &upstream);
        }
        return;
    case PG_RUN_STARTING:
        rejoin(ha, REJOIN_SERVER_STARTING, &upstream);
        return;
    case PG_RUN_UNKNOWN:
    case PG_RUN_STOPPING:
    case PG_RUN_DYING:
        return;
    }
    UNREACHABLE();
}

static bool is_replica_there(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_known_status(ha, node);

    return status != NULL && status->clonefrom && status->run == PG_RUN_UP && status->in_recovery &&
           !ha_is_absent(ha, node);
}

/* A clone or rewind from a node that is gone or primary no more may hang on a dead connection. */
static void drop_stranded(struct ha *ha)
{
    const uint64_t source = ha->action.upstream.node;
    const bool copies =
        source != 0 && (ha->action.kind == PG_ACTION_CLONE || ha->action.kind == PG_ACTION_REWIND);

    if (copies && cluster_grantee(&ha->cluster) != source && !is_replica_there(ha, source) &&
        time_since(ha->now_ms, ha->log.phase_since_ms) > STRANDED_MS) {
        action_stop_server(
            ha, PG_STOP_KILL, "its clone source is gone, or is no longer the primary");
    } else if (
        ha->action.kind == PG_ACTION_CLONE && ha->action.upstream.remote &&
        !ha->dynamic.standby_cluster &&
        time_since(ha->now_ms, u64_max(ha->facts.progress_ms, ha->actions.since_ms)) >
            STALLED_COPY_MS) {
        action_stop_server(
            ha, PG_STOP_KILL,
            "its clone from the other cluster made no progress, and is aborted because this "
            "cluster was promoted");
    }
}

/*
 * This is true again after an initdb that was cut off, because the node that was named had an empty
 * directory. But another node may have been named while this one was away. So this node first has
 * to apply everything that the leader has.
 */
static bool may_initialise(const struct ha *ha)
{
    const struct ha_status *leader = ha_fresh_status(ha, ha->raft.leader_id);

    return ha->cluster.init_node == ha->self && !postgres_initdb_failed(ha) && leader != NULL &&
           leader->applied_index <= ha->log.applied_index &&
           (ha->facts.data == PG_DATA_EMPTY || ha->facts.data == PG_DATA_PARTIAL);
}

static bool end_remains(struct ha *ha)
{
    if (ha->facts.run != PG_RUN_DYING || !action_may_start(ha)) {
        return false;
    }
    action_stop_server(
        ha, PG_STOP_KILL, "the postmaster is gone, but some of its processes are left");
    return true;
}

/* Rule 36. The next grant may take the same number for its timeline, so the record has to remember
 * it. But a stream may bring the timeline of a grant before the log does. */
static void remember_if_disowned(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const struct ha_status *leader = leader_of_our_epoch(ha);
    const bool has_no_upstream = ha->cluster.phase == CLUSTER_REVOKED &&
                                 (facts->run == PG_RUN_STOPPED || !facts->conninfo_set);
    const bool has_only_archive = facts->restores_wal && !pg_is_streaming(facts);
    const bool is_disowned = (has_no_upstream || has_only_archive) &&
                             datadir_has(ha, FLAW_FOREIGN_TIMELINE) && leader != NULL &&
                             leader->applied_index <= ha->log.applied_index;

    if (!awaits_grant(ha, is_disowned, &ha->standby.disowned_ms) && is_disowned) {
        ha->standby.forked_dir_id = facts->record.data_dir_id;
    }
}

/* Another machine may have its name and its slot by now. Commits would take our word for its. */
static void end_stream_of_removed(struct ha *ha)
{
    if (ha->facts.conninfo_set && ha->facts.run != PG_RUN_STOPPED && action_may_start(ha)) {
        action_start(ha, (struct pg_action){.kind = PG_ACTION_CUT}, "this node was removed");
    }
}

void standby_plan(struct ha *ha)
{
    ASSERT(!ha_is_mine(ha) && !ha->settings.witness);
    if (ha->was_removed) {
        end_stream_of_removed(ha);
        return;
    }
    if (!ha_settled(ha)) {
        return; /* Rule 19: after a restart the log is applied anew, and old entries mean nothing.
                 */
    }
    remember_if_disowned(ha);
    drop_stranded(ha);
    if (damage_ends_observation(ha) && action_may_start(ha)) {
        damage_note_unobserved(ha);
        action_stop_server(
            ha, PG_STOP_FAST,
            "a restart restores its logging settings, which were changed to diagnose its crashes");
        return;
    }
    if (end_remains(ha)) {
        return;
    }
    switch (ha->cluster.phase) {
    case CLUSTER_NONE:
        if (may_initialise(ha) && action_may_start(ha)) {
            action_start(ha, (struct pg_action){.kind = PG_ACTION_INITDB}, "new cluster");
        }
        return;
    case CLUSTER_REVOKED:
        pledge_plan(ha);
        return;
    case CLUSTER_GRANTED:
    case CLUSTER_SERVING:
        if (cluster_grantee(&ha->cluster) != ha->self && !pledge_stands_by(ha)) {
            follow(ha);
        }
        return;
    }
    UNREACHABLE();
}

/* The others may follow it, and nothing older runs any more. When the primary outside has begun
 * another timeline, they are told. */
static void report_lead(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const struct pg_position at = postgres_position(ha);
    const uint64_t epoch = ha->cluster.epoch;

    if (ha->done.followed_epoch != epoch || facts->run != PG_RUN_UP || !facts->sql_ok ||
        !facts->in_recovery || at.lsn == 0 || at.timeline == 0) {
        return;
    }
    if (ha->grant.ready_epoch == epoch ? ha->grant.ready_at.timeline != at.timeline
                                       : grantee_has_lease(ha)) {
        ha->grant.ready_epoch = epoch;
        ha->grant.ready_at = at;
    }
}

void standby_lead(struct ha *ha)
{
    ASSERT(ha_is_mine(ha) && ha->cluster.last.standby && !ha->settings.witness);
    if (!ha->leaving && !end_remains(ha)) {
        report_lead(ha);
        follow(ha);
    }
}
