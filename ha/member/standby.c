/*
 * What every other node does with its PostgreSQL: pledge while the grant is revoked, follow
 * the grantee when there is one, rewind or clone where the WAL does not allow that.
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
#include "ha/ha_impl.h"
#include "ha/rules/rejoin.h"

#define REINIT_MS         5000  /* By then commits wait for another standby, if there is one. */
#define STRANDED_MS       3000  /* An action that waits for a node that is primary no more. */
#define TRIAL_MS          30000 /* Of the settings, before a restart. */
#define NO_STREAM_MS      2000  /* A standby that follows streams by then. */
#define LATE_GRANT_MS     1000  /* A grant may come so much later than its timeline. */
#define REWIND_AGAIN_MS   1000  /* After a refused rewind, doubled with each of them ... */
#define REWIND_PATIENT_MS 60000 /* ... up to this. */

/* A change of primary takes seconds. Only if nobody takes over, a backup is what is left. */
#define NO_PRIMARY_MS 10000

/* In a standby cluster a server that gets nothing for so long asks again whether it may follow. */
#define ASK_AGAIN_MS 10000

static const char wal_is_removed[] = "the primary has removed WAL that it needs";
static const char is_damaged[] = "its files are damaged";

static void start_standby(struct ha *ha, const char *why)
{
    ASSERT(ha->facts.run == PG_RUN_STOPPED && ha->facts.data == PG_DATA_VALID);
    if (!damage_may_start(ha)) {
        return;
    }
    ha->started_end = ha->facts.wal_end.lsn != 0 ? ha->facts.wal_end : ha->facts.control_end;
    ha->started_end_is_exact = ha->facts.wal_end.lsn != 0;
    action_start(
        ha,
        (struct pg_action){
            .kind = PG_ACTION_START_STANDBY,
            .epoch = ha->cluster.epoch,
            .observed = damage_note_start(ha),
            .recovers = ha->cluster.last.epoch == 0,
            .renews_id = postgres_is_old_backup(ha),
        },
        why);
}

/* A directory fresh from initdb: its end is known without starting it, and it is to be started
 * as a primary, on its first timeline. */
static bool is_fresh(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    return ha->cluster.last.epoch == 0 && ha->cluster.init_node == ha->self &&
           facts->run == PG_RUN_STOPPED && facts->shut_down_cleanly && facts->was_primary;
}

/* After pg_resetwal, or with wal_level = minimal, PostgreSQL starts only as a primary. */
static bool is_no_standby(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    return facts->run == PG_RUN_STOPPED && facts->is_minimal && facts->was_primary &&
           postgres_is_measured(ha) && !postgres_is_forked(ha);
}

/* A single server comes to pgbaton. A start as a standby would empty its unlogged tables, and there
 * is no replica that a new timeline would protect. */
static bool is_the_only_one(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    if (ha->cluster.last.epoch != 0 || ha->dynamic.standby_cluster ||
        facts->run != PG_RUN_STOPPED || !facts->shut_down_cleanly || !facts->was_primary ||
        facts->wal_end.lsn == 0 || facts->record.marker_epoch != 0 ||
        facts->record.follow_epoch != 0) {
        return false;
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;
        const struct ha_status *status = ha_fresh_status(ha, node);

        if (node != ha->self &&
            (status == NULL || !(status->member.witness || status->data == PG_DATA_EMPTY))) {
            return false;
        }
    }
    return true;
}

/*
 * With synchronous commits the receiver is stopped at once: what the old primary still writes it
 * cannot acknowledge without us. In asynchronous mode we would lose what a primary that still
 * serves commits until its fence. So this waits until the old primary is gone, or its lease is
 * over. Only a grant has to allow for drift too, and the pledge uses this time.
 */
static bool may_cut(const struct ha *ha)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct ha_status *old = ha_known_status(ha, last->node);

    if (last->epoch == 0 || rounds_lease_left(ha) == 0 || sync_standbys_prove(ha) ||
        (last->standby && cluster_older_is_over(&ha->cluster))) {
        return true;
    }
    return old != NULL && old->stopped.epoch == last->epoch;
}

bool standby_may_have_more(const struct ha *ha, uint64_t lsn)
{
    const struct pg_facts *facts = &ha->facts;
    const bool writes = facts->writable_start || (facts->sql_ok && !facts->in_recovery);

    if (ha->action.kind == PG_ACTION_REWIND || ha->action.kind == PG_ACTION_CLONE) {
        return true; /* pg_rewind even copies WAL that its source has not synced. */
    }
    return facts->run != PG_RUN_STOPPED && !writes && !pg_has_told_end(facts) &&
           !(ha->started_end_is_exact && lsn >= ha->started_end.lsn);
}

/* A user has paused replay, and only replay finds the end of what came from an archive. The cut
 * resumes it. */
static bool replay_keeps_end(const struct pg_facts *facts)
{
    return facts->replay_paused && !facts->replay_blocked && !pg_has_told_end(facts);
}

static void pledge_with(struct ha *ha, struct pg_position position)
{
    ASSERT(ha->cluster.phase == CLUSTER_REVOKED && ha->pledged_epoch <= ha->cluster.epoch);
    if (ha->pledged_epoch != ha->cluster.epoch) {
        ha->pledged_epoch = ha->cluster.epoch;
        ha_note(
            ha, HA_NOTE_PLEDGED, ha->cluster.epoch, ha->self, "timeline %u, lsn %llu",
            position.timeline, (unsigned long long)position.lsn);
    }
    ha->pledged_position = position;
}

static bool has_no_data(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    return (facts->data == PG_DATA_EMPTY || facts->data == PG_DATA_PARTIAL) &&
           facts->run == PG_RUN_STOPPED && action_may_start(ha);
}

/* Its rewind was broken off, and no other node can lead the standby cluster. No synchronous rule is
 * left for which its pledge could count. */
static bool is_last_resort(const struct ha *ha)
{
    return ha->cluster.last.standby && ha->facts.run == PG_RUN_STOPPED &&
           status_has_useless_fork(ha) && action_may_start(ha) &&
           time_since(ha->now_ms, ha->phase_since_ms) >= NO_PRIMARY_MS;
}

/* The standby's half: nothing of an older primary comes in any more, and this is our end. */
static void pledge(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    if (ha->dynamic.standby_cluster && (has_no_data(ha) || is_last_resort(ha))) {
        pledge_with(ha, (struct pg_position){.lsn = 0}); /* It can be made from outside. */
        return;
    }
    if (facts->data != PG_DATA_VALID || facts->record.forked || postgres_has_alien_wal(ha) ||
        !action_may_start(ha)) {
        return;
    }
    if (is_fresh(ha) || is_no_standby(ha) || is_the_only_one(ha)) {
        pledge_with(ha, facts->wal_end.lsn != 0 ? facts->wal_end : facts->control_end);
        return;
    }
    switch (facts->run) {
    case PG_RUN_STOPPED:
        if (postgres_is_measured(ha) && !postgres_is_forked(ha)) {
            start_standby(ha, "to report the end of its WAL");
        }
        return;
    case PG_RUN_UP:
    case PG_RUN_STARTING:
        break;
    case PG_RUN_UNKNOWN:
    case PG_RUN_STOPPING:
    case PG_RUN_DYING:
        return;
    }
    if (facts->run == PG_RUN_UP && facts->sql_ok && !facts->in_recovery) {
        if (unguarded_runs(ha) && unguarded_may_go_on(ha)) {
            pledge_with(ha, postgres_position(ha)); /* The grant will be for it, as it runs. */
        }
        return; /* The old primary: it pledges as a voter, and its lease runs out. */
    }
    if (facts->run == PG_RUN_UP && facts->sql_ok && facts->writable_start) {
        /* In recovery still, but on its way out of it, under a grant that is no more. */
        action_stop_server(ha, PG_STOP_KILL, "its promotion was revoked");
        return;
    }
    /* What was cut stays cut: only this daemon writes an upstream into the files. */
    if ((facts->conninfo_set && ha->cut_epoch != ha->cluster.epoch) || facts->receiver_running ||
        replay_keeps_end(facts)) {
        if (may_cut(ha)) {
            action_start(
                ha, (struct pg_action){.kind = PG_ACTION_CUT, .epoch = ha->cluster.epoch},
                "pledge");
        }
        return;
    }
    if (facts->run == PG_RUN_UP && facts->sql_ok && pg_has_told_end(facts)) {
        pledge_with(ha, postgres_position(ha));
    } else if (
        facts->replay_delayed && !ha->settings.nofailover &&
        time_since(ha->now_ms, ha->phase_since_ms) >= NO_PRIMARY_MS) {
        action_start(
            ha,
            (struct pg_action){.kind = PG_ACTION_CUT, .epoch = ha->cluster.epoch, .hurries = true},
            "nobody can be primary, and recovery_min_apply_delay would keep it so");
    }
}

/* There is nobody to copy, and perhaps nobody has data any more. */
static bool may_restore_backup(const struct ha *ha)
{
    return ha->dynamic.clone_without_primary && !ha->dynamic.standby_cluster &&
           cluster_last_served(&ha->cluster) != NULL && has_no_data(ha) &&
           time_since(ha->now_ms, ha->phase_since_ms) >= NO_PRIMARY_MS;
}

/* It then tells where its WAL ends, like any standby. The archive is an upstream, which brings WAL
 * of the epochs up to the last one that served. */
static void restore_backup(struct ha *ha)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);

    action_start(
        ha,
        (struct pg_action){
            .kind = PG_ACTION_CLONE,
            .epoch = ha->cluster.epoch,
            .upstream =
                {
                           .epoch = served->epoch,
                           .timeline = served->served_at.timeline,
                           .marker_lsn = served->served_at.lsn,
                           },
            .system_identifier = ha->cluster.system_identifier,
    },
        "no data yet and no primary, from a backup");
}

void standby_set_server(struct pg_upstream *upstream, const struct cluster_member *member)
{
    upstream->node = member->id;
    upstream->port = member->pg_port;
    text_copy_cut(upstream->name, sizeof upstream->name, member->name);
    text_copy_cut(upstream->host, sizeof upstream->host, member->pg_host);
}

/* Commits wait for names, and the cluster refuses a name that another member has. So the name that
 * counts is the one in the member table, whatever the settings of this node say. */
static void set_own_names(const struct ha *ha, struct pg_upstream *upstream)
{
    const struct cluster_member *known = cluster_find(&ha->cluster, ha->self);
    const struct cluster_member *self = known != NULL ? known : &ha->settings.member;

    text_copy_cut(upstream->own_name, sizeof upstream->own_name, self->name);
    cluster_slot_name(&ha->cluster, self, upstream->slot);
}

/* Before a standby gets WAL it goes by its control file, which may name an older timeline than the
 * files. */
static struct pg_position own_end(const struct ha *ha)
{
    struct pg_position end = postgres_position(ha);

    if (ha->started_end.timeline > end.timeline && end.timeline != 0) {
        end.timeline = ha->started_end.timeline;
    }
    return end;
}

/* The primary outside of this cluster. The standby leader calls its epoch by the position that it
 * has itself. */
static void find_remote(const struct ha *ha, struct pg_upstream *upstream)
{
    const struct pg_position at = own_end(ha);

    *upstream = (struct pg_upstream){
        .remote = true,
        .unproven = true,
        .epoch = ha->cluster.last.epoch,
        .timeline = at.timeline,
        .marker_lsn = at.lsn,
        .name = HA_REMOTE_NAME,
    };
}

/* The grantee as its own reports and the log describe it; false if it cannot be followed yet. */
static bool find_upstream(const struct ha *ha, struct pg_upstream *upstream)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct ha_status *status = ha_known_status(ha, last->node);
    const struct cluster_member *member = cluster_find(&ha->cluster, last->node);
    struct pg_position at = last->served_at;

    if (last->standby && last->node == ha->self) {
        find_remote(ha, upstream);
        return true;
    }
    if (status != NULL && status->ready_epoch == last->epoch && status->ready_at.lsn != 0) {
        at = status->ready_at;
    }
    if (member == NULL || at.lsn == 0) {
        return false;
    }
    *upstream = (struct pg_upstream){
        .unproven = last->standby,
        .epoch = last->epoch,
        .timeline = at.timeline,
        .marker_lsn = at.lsn,
    };
    standby_set_server(upstream, member);
    set_own_names(ha, upstream);
    return true;
}

/* The record in it goes along with its files and says what their WAL has, so a copy of it is as
 * good as one of the primary. */
static bool may_be_copied(const struct ha *ha, uint64_t node)
{
    return cascade_is_source(ha, node) && ha_fresh_status(ha, node)->clonefrom;
}

/* One of the replicas that offer themselves, now this and now that; behind a failure the primary.
 */
static void choose_clone_source(const struct ha *ha, struct pg_upstream *upstream)
{
    const struct cluster_member *offered[CLUSTER_MEMBERS_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];

        if (member->id != 0 && may_be_copied(ha, member->id)) {
            offered[count++] = member;
        }
    }
    if (count > 0 && ha->failed_kind != PG_ACTION_CLONE &&
        !(ha->reinit_wanted && ha->reinit_from_leader)) {
        standby_set_server(upstream, offered[(ha->self + ha->action_id) % count]);
    }
}

static bool has_strayed(const struct ha *ha)
{
    return ha->strayed_epoch != 0 && ha->strayed_epoch == ha->cluster.epoch;
}

/* Where the WAL of this node left the line of the primary; 0: as far as we know it is all there. */
static uint64_t find_shared(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const uint64_t marker = postgres_marker(ha);
    uint64_t shared_lsn;

    if (facts->data != PG_DATA_VALID || facts->record.data_dir_id == 0 ||
        ha->cluster.last.epoch == 0 || postgres_was_made_in_vain(ha)) {
        return 0;
    }
    if (has_strayed(ha)) {
        return facts->wal_end.lsn > ha->strayed_lsn ? ha->strayed_lsn : 0;
    }
    shared_lsn = cluster_shared_lsn(
        &ha->cluster, cluster_is_namesake(&ha->cluster, 0, marker, facts->wal_end) ? 0 : marker,
        ha->cluster.last.epoch);
    return facts->wal_end.lsn > shared_lsn ? shared_lsn : 0;
}

static void rebuild(
    struct ha *ha, enum pg_action_kind kind, const struct pg_upstream *upstream, const char *why)
{
    struct pg_action action;
    char reason[CLUSTER_REASON_SIZE];

    ASSERT(kind == PG_ACTION_CLONE || kind == PG_ACTION_REWIND);
    ASSERT(upstream->node != ha->self); /* What is here goes. */
    if (supply_holds_back(ha, kind)) {
        return;
    }
    if (ha->facts.run != PG_RUN_STOPPED) {
        action_stop_server(ha, ha->reinit_wanted ? PG_STOP_IMMEDIATE : PG_STOP_FAST, why);
        return;
    }
    action = (struct pg_action){
        .kind = kind,
        .epoch = ha->cluster.epoch,
        .upstream = *upstream,
        .system_identifier = ha->cluster.system_identifier,
        .basebackup_only = ha->reinit_wanted && ha->reinit_from_leader,
        .is_reinit = ha->reinit_wanted,
        .has_spare_copies = supply_has_spare_copies(ha),
        .shared_lsn = find_shared(ha),
    };
    if (kind == PG_ACTION_CLONE && !upstream->remote) {
        choose_clone_source(ha, &action.upstream);
    } else if (upstream->unproven) {
        find_remote(ha, &action.upstream); /* pg_rewind needs a primary. */
    }
    (void)snprintf(reason, sizeof reason, "%s, from \"%s\"", why, action.upstream.name);
    action_start(ha, action, reason);
}

/* The last that wrote WAL into these files was their own server. */
static bool wrote_last(const struct ha *ha)
{
    const struct pg_record *record = &ha->facts.record;
    const struct cluster_grant *writer = cluster_grant_of(&ha->cluster, record->marker_epoch);

    return record->follow_epoch == 0 &&
           (writer == NULL || writer->data_dir_id == 0 || postgres_was_granted_here(ha, writer));
}

/*
 * Rule 35: the tables of a primary may have changes of all WAL that it ever had. If some of this
 * WAL is lost, pg_rewind does not find those changes, and the WAL of the next primary does not undo
 * them. The tables of a standby are safe, because its control file says how far they have come.
 */
bool standby_may_be_torn(const struct ha *ha)
{
    return wrote_last(ha) && postgres_has_had_more(ha, 0) && !ha->facts.is_backup &&
           ha->rewound_epoch != ha->cluster.epoch;
}

/* 0: neither the files nor a replay have told it. */
static uint64_t find_own_end(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    if (facts->run == PG_RUN_STOPPED && facts->wal_end.lsn != 0) {
        return facts->wal_end.lsn;
    }
    if (facts->run != PG_RUN_STOPPED && ha->started_end_is_exact && ha->started_end.lsn != 0) {
        return ha->started_end.lsn;
    }
    return ha->replayed_start_id == facts->start_id ? ha->replayed_end_lsn : 0;
}

static bool is_torn(const struct ha *ha)
{
    return standby_may_be_torn(ha) && find_own_end(ha) != 0 &&
           postgres_has_had_more(ha, find_own_end(ha));
}

static bool is_tear_open(const struct ha *ha)
{
    return standby_may_be_torn(ha) && find_own_end(ha) == 0;
}

/* Twice for this primary. */
static bool has_rewind_failed(const struct ha *ha)
{
    return ha->no_rewind_epoch == ha->cluster.epoch && ha->no_rewind_count > 1;
}

/* What refuses a rewind now may be gone later, and a node that waits for a person waits long. */
static bool is_rewind_due(const struct ha *ha)
{
    const uint64_t pause_ms =
        time_pause(REWIND_AGAIN_MS, ha->no_rewind_count + 1, REWIND_PATIENT_MS);

    return !has_rewind_failed(ha) || time_since(ha->now_ms, ha->no_rewind_ms) >= pause_ms;
}

static bool is_across_tear(const struct ha *ha)
{
    return cluster_has_tear_between(
        &ha->cluster, ha->facts.record.marker_epoch, ha->cluster.last.epoch);
}

/* False if it has to be cut off first: PostgreSQL sees no difference between the tables, and would
 * stream on. */
static bool stay_diverged(struct ha *ha)
{
    if (is_across_tear(ha) && ha->facts.conninfo_set && ha->facts.run != PG_RUN_STOPPED) {
        action_start(ha, (struct pg_action){.kind = PG_ACTION_CUT}, "a primary had lost WAL");
        return false;
    }
    ha->diverged_epoch = ha->cluster.epoch;
    return true;
}

/* What only this node has would be lost, and nobody has allowed that. */
static void explain_diverged(struct ha *ha, enum rejoin rejoin)
{
    const char *reason = "use_pg_rewind is off";
    /* A standby leader cannot be asked to rebuild itself. */
    const char *help = ha_is_mine(ha)
                           ? "set remove_data_directory_on_diverged_timelines to copy it anew"
                           : "`pgbatonctl reinit` would rebuild the node";
    char why[PG_TEXT_SIZE];

    if (is_torn(ha)) {
        reason = "it has lost WAL, and its tables may have changes from that";
    } else if (is_across_tear(ha)) {
        reason = "a primary had lost WAL, so check first which node has whole tables";
    } else if (has_rewind_failed(ha)) {
        reason = ha->why_no_rewind;
    } else if (ha->dynamic.use_pg_rewind) {
        ASSERT(rejoin == REJOIN_CLONE);
        reason = "pg_rewind cannot tell where";
    }
    (void)snprintf(why, sizeof why, "its WAL diverged; %s: %.75s", help, reason);
    if (!text_equal(ha->why_failed, why)) {
        text_copy_cut(ha->why_failed, sizeof ha->why_failed, why);
        ha_note(ha, HA_NOTE_ACTION_FAILED, ha->cluster.epoch, ha->self, "%s", why);
    }
}

/* It was on the line, and since then only a recovery has written a checkpoint. */
static bool has_empty_fork(const struct ha *ha, enum rejoin rejoin)
{
    const struct pg_record *record = &ha->facts.record;

    return record->forked && !record->fork_has_data && rejoin == REJOIN_CLONE;
}

/*
 * True if what is off the line of this primary came from an archive, which keeps the branches that
 * were given up. These files were copied, or were on the line and told to follow, when it was the
 * primary already. So nobody else has sent them anything.
 */
static bool was_led_astray(const struct ha *ha)
{
    const struct pg_record *record = &ha->facts.record;

    for (uint32_t i = 0; i < ha->cluster.history_count; i++) {
        if (ha->cluster.history[i].data_dir_id == record->data_dir_id) {
            return false; /* As a primary it may have written WAL of its own. */
        }
    }
    return ha->supply.copied_epoch == ha->cluster.epoch ||
           (ha->facts.restores_wal && record->follow_epoch == ha->cluster.epoch);
}

/* Its tables have changes of WAL that it lacks, as they do after a rewind. */
static bool lacks_wal_of_tables(const struct pg_facts *facts)
{
    return facts->run == PG_RUN_STOPPED && facts->wal_end.lsn != 0 &&
           facts->control_end.lsn > facts->wal_end.lsn + WAL_HEADER_BYTES_MAX;
}

/* Its source was lost before it had sent that WAL. So these files never become a database. */
static bool was_rewound_in_vain(const struct ha *ha)
{
    return ha->rewound_epoch != 0 && ha->rewound_epoch == ha->facts.record.marker_epoch &&
           lacks_wal_of_tables(&ha->facts);
}

static void mend(struct ha *ha, enum rejoin rejoin, const struct pg_upstream *upstream)
{
    const bool has_only_copies =
        has_empty_fork(ha, rejoin) || was_led_astray(ha) || was_rewound_in_vain(ha);
    /* A rewind was allowed, and would have given up the same WAL. */
    const bool replaces_rewind = ha->facts.no_rewind_epoch == ha->cluster.epoch;
    const bool may_clone =
        ha->dynamic.clone_diverged || replaces_rewind ||
        (ha->dynamic.clone_without_wal && has_only_copies) ||
        (ha->dynamic.clone_after_failed_rewind && (has_rewind_failed(ha) || is_torn(ha)));
    const bool can_rewind = rejoin == REJOIN_REWIND && ha->dynamic.use_pg_rewind &&
                            !replaces_rewind &&
                            (may_clone ? !has_rewind_failed(ha) : is_rewind_due(ha));

    ASSERT(rejoin != REJOIN_FOLLOW);
    if (!can_rewind && !may_clone) {
        if (stay_diverged(ha)) {
            explain_diverged(ha, rejoin);
        }
        return;
    }
    if (supply_holds_back(ha, can_rewind ? PG_ACTION_REWIND : PG_ACTION_CLONE)) {
        (void)stay_diverged(ha);
        return;
    }
    if (!can_rewind && !supply_may_copy(ha)) {
        text_copy_cut(
            ha->why_failed, sizeof ha->why_failed,
            "the WAL of each copy of it diverged: look at create_replica_methods; it is copied "
            "again after a pause");
        return;
    }
    ha_note(
        ha, HA_NOTE_DIVERGED, ha->cluster.epoch, ha->cluster.last.node, "marker %llu, lsn %llu: %s",
        (unsigned long long)ha->facts.record.marker_epoch,
        (unsigned long long)(ha->facts.run == PG_RUN_STOPPED ? ha->facts.wal_end.lsn
                                                             : ha->facts.position.lsn),
        can_rewind ? "rewind" : "clone");
    rebuild(
        ha, can_rewind ? PG_ACTION_REWIND : PG_ACTION_CLONE, upstream,
        can_rewind ? "its WAL diverged" : "its WAL diverged and cannot be rewound");
}

/* What the server has said that it was to follow. A rewind that changed nothing does not help. */
static enum rejoin judge_strayed(const struct ha *ha, enum rejoin rejoin)
{
    if (!has_strayed(ha)) {
        return rejoin;
    }
    return ha->rewound_epoch == ha->cluster.epoch ? REJOIN_CLONE : REJOIN_REWIND;
}

static void follow_stopped(struct ha *ha, const struct pg_upstream *upstream)
{
    const struct pg_facts *facts = &ha->facts;
    /* A backup may come without WAL, and needs what there was until its end at least. */
    const struct pg_position end = facts->wal_end.lsn != 0 ? facts->wal_end : facts->control_end;
    enum rejoin rejoin = REJOIN_FOLLOW;

    /* What pg_rewind has looked at is in order, also where it found nothing to do. */
    if (end.lsn != 0 && facts->record.data_dir_id != 0 && ha->rewound_epoch != ha->cluster.epoch) {
        rejoin = rejoin_decide(&ha->cluster, upstream->timeline, &facts->record, end);
        if (lacks_wal_of_tables(facts) &&
            rejoin_decide(&ha->cluster, upstream->timeline, &facts->record, facts->control_end) !=
                REJOIN_FOLLOW) {
            rejoin = REJOIN_CLONE; /* pg_rewind finds changes only in the WAL. */
        }
    }
    rejoin = judge_strayed(ha, rejoin);
    /* pg_rewind compares the timelines of two control files, not where the WAL ends. */
    if (rejoin == REJOIN_REWIND && facts->control_end.timeline == upstream->timeline) {
        rejoin = REJOIN_CLONE;
    }
    if (is_tear_open(ha) && rejoin == REJOIN_REWIND && !postgres_is_forked(ha)) {
        rejoin = REJOIN_FOLLOW; /* Its replay tells first where its WAL ends. */
    }
    if (postgres_was_reset(ha) || is_torn(ha) ||
        (postgres_is_forked(ha) && !(facts->record.forked && rejoin == REJOIN_REWIND))) {
        rejoin = REJOIN_CLONE;
    }
    if (rejoin != REJOIN_FOLLOW) {
        mend(ha, rejoin, upstream);
    } else if (supply_has_turn(ha)) {
        supply_begin_clone(ha);
        rebuild(ha, PG_ACTION_CLONE, upstream, is_damaged);
    } else if (!supply_wishes(ha)) {
        start_standby(ha, "to follow the primary"); /* If its end is past the line, we shall see. */
    }
}

/* The same epoch and line of WAL, perhaps from another server. */
static struct pg_upstream find_source(const struct ha *ha, const struct pg_upstream *primary)
{
    const struct cluster_member *member = cluster_find(&ha->cluster, cascade_choose(ha));
    struct pg_upstream source = *primary;

    if (member != NULL && member->id != primary->node && !primary->remote) {
        standby_set_server(&source, member);
        source.is_standby = true;
    }
    return source;
}

/* LSN 0: nobody knows. */
static struct pg_position end_to_follow_from(const struct ha *ha)
{
    struct pg_position end = own_end(ha);

    if (end.timeline == 0) {
        return ha->started_end; /* It does not tell yet. */
    }
    end.lsn = u64_max(end.lsn, ha->started_end.lsn); /* It tells only what it has replayed. */
    return end;
}

/* WAL that nobody has read yet may lie behind the point where the upstream left our timeline. So
 * may WAL that the upstream has not come to: it tells only of the timelines that it has replayed.
 */
static bool is_end_open(const struct ha *ha, const struct pg_upstream *upstream)
{
    const struct pg_position end = end_to_follow_from(ha);

    if (end.timeline < upstream->timeline && end.lsn > upstream->marker_lsn) {
        return true;
    }
    return !pg_has_told_end(&ha->facts) &&
           !(ha->started_end.lsn != 0 && ha->started_end_is_exact) &&
           end.timeline != upstream->timeline;
}

static enum pg_demotion find_demotion(const struct ha *ha, const struct pg_upstream *upstream)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);

    if (!upstream->remote || served == NULL || served->standby) {
        return PG_DEMOTION_NONE;
    }
    return postgres_was_granted_here(ha, served) ? PG_DEMOTION_OWN : PG_DEMOTION_TAKEN_OVER;
}

static void follow_now(struct ha *ha, const struct pg_upstream *upstream)
{
    struct pg_action action = {
        .kind = PG_ACTION_FOLLOW,
        .epoch = upstream->epoch,
        .end = end_to_follow_from(ha),
        .upstream = *upstream,
        .demotion = find_demotion(ha, upstream),
        .system_identifier = ha->cluster.system_identifier,
    };

    action.forks = rejoin_find_forks(&ha->cluster, upstream->timeline, action.end.timeline);
    action.upstream.end_is_open = !upstream->remote && is_end_open(ha, upstream);
    action_start(
        ha, action,
        upstream->remote       ? "standby cluster"
        : upstream->is_standby ? "its tag replicatefrom"
                               : "new primary");
}

/* On the line wherever its WAL ends: what was cloned or rewound from there. */
static bool is_on_line_anyway(const struct ha *ha, const struct pg_upstream *upstream)
{
    const struct pg_position any_end = {
        .timeline = postgres_position(ha).timeline,
        .lsn = UINT64_MAX,
    };

    return ha->rewound_epoch == ha->cluster.epoch ||
           rejoin_decide(&ha->cluster, upstream->timeline, &ha->facts.record, any_end) ==
               REJOIN_FOLLOW;
}

/* A node that wrote last is not trusted: if its WAL is damaged, what it wrote may go on behind the
 * damage. */
bool standby_has_nothing_of_its_own(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    struct pg_upstream upstream;

    if (ha->cluster.phase != CLUSTER_SERVING || ha_is_granted(ha) ||
        facts->record.data_dir_id == 0 || wrote_last(ha) || postgres_is_forked(ha) ||
        !find_upstream(ha, &upstream)) {
        return false;
    }
    return facts->wal_end.lsn == 0
               ? is_on_line_anyway(ha, &upstream)
               : rejoin_decide(&ha->cluster, upstream.timeline, &facts->record, facts->wal_end) ==
                     REJOIN_FOLLOW;
}

/* A stream that runs is kept: the server may take its new address only when it is restarted. */
static bool has_moved(const struct ha *ha, const struct pg_upstream *upstream)
{
    return !pg_is_streaming(&ha->facts) &&
           (ha->followed.port != upstream->port || !text_equal(ha->followed.host, upstream->host));
}

static bool follows_already(const struct ha *ha, const struct pg_upstream *upstream)
{
    const struct pg_record *record = &ha->facts.record;

    if (upstream->remote && ha->followed_epoch == upstream->epoch) {
        /* Since then it has more WAL, which may be on the next timeline of that primary. A server
         * that lets nobody in may tell none. */
        return ha->facts.conninfo_set &&
               (record->follow_timeline == upstream->timeline || upstream->timeline == 0);
    }
    /* After a start of this daemon once more: the same files, and the stream goes on. */
    return ha->facts.conninfo_set && ha->followed_epoch == upstream->epoch &&
           ha->followed.node == upstream->node && text_equal(ha->followed.slot, upstream->slot) &&
           text_equal(ha->followed.own_name, upstream->own_name) && !has_moved(ha, upstream) &&
           record->follow_epoch == upstream->epoch && record->follow_timeline == upstream->timeline;
}

/* A standby asks each upstream for the newest timeline that it has seen since its start. If no
 * primary went on from there, it asks in vain. */
static bool seeks_lost_timeline(const struct ha *ha, const struct pg_upstream *upstream)
{
    const struct pg_record followed = {.marker_epoch = ha->followed_epoch};
    const struct pg_position begin = {.lsn = 0};

    return ha->followed_epoch != 0 && ha->followed_epoch != upstream->epoch &&
           rejoin_decide(&ha->cluster, upstream->timeline, &followed, begin) != REJOIN_FOLLOW;
}

/* It may also have seen such a timeline in the archive, or before this daemon started. Then only
 * its failure tells. */
static bool may_seek_lost_timeline(const struct ha *ha, const struct pg_upstream *upstream)
{
    return ha->sought_epoch != upstream->epoch && !upstream->unproven &&
           postgres_position(ha).timeline < upstream->timeline && pg_has_told_end(&ha->facts) &&
           time_since(ha->now_ms, ha->followed_ms) >= NO_STREAM_MS &&
           cluster_has_branch_after(&ha->cluster, ha->facts.record.marker_epoch);
}

/* The other site may have begun a timeline with the number of ours. PostgreSQL would see no
 * difference in what is not replayed yet, so the end has to be known first. */
static bool may_hide_namesake(const struct ha *ha, const struct pg_upstream *upstream)
{
    const struct cluster_grant *writer =
        cluster_grant_of(&ha->cluster, ha->facts.record.marker_epoch);

    return upstream->unproven && writer != NULL && !writer->standby &&
           !pg_has_told_end(&ha->facts) && !(ha->started_end.lsn != 0 && ha->started_end_is_exact);
}

static void follow_running(struct ha *ha, const struct pg_upstream *upstream)
{
    const struct pg_facts *facts = &ha->facts;
    const struct pg_upstream source = find_source(ha, upstream);
    const bool follows = follows_already(ha, &source);
    const bool streams = pg_is_streaming(facts);
    enum rejoin rejoin = REJOIN_FOLLOW;

    if (follows && streams && !facts->record.forked) {
        return;
    }
    if (pg_has_told_end(facts)) {
        ha->replayed_start_id = facts->start_id;
        ha->replayed_end_lsn = postgres_position(ha).lsn;
    }
    if (is_tear_open(ha) || (!follows && may_hide_namesake(ha, upstream))) {
        return;
    }
    /* Also of one that follows and gets nothing: what the upstream before still sent while this was
     * decided may lie past the line. It may even have a receiver, which asks for more for ever. */
    if (!is_on_line_anyway(ha, upstream)) {
        if (!pg_has_told_end(facts)) {
            return; /* Where its own WAL ends is known when it has replayed it. */
        }
        rejoin =
            rejoin_decide(&ha->cluster, upstream->timeline, &facts->record, postgres_position(ha));
    }
    rejoin = judge_strayed(ha, rejoin);
    if (is_torn(ha) || (facts->record.forked && rejoin == REJOIN_FOLLOW)) {
        rejoin = REJOIN_CLONE;
    }
    if (rejoin != REJOIN_FOLLOW) {
        mend(ha, rejoin, upstream);
    } else if (follows ? may_seek_lost_timeline(ha, upstream) : seeks_lost_timeline(ha, upstream)) {
        ha->sought_epoch = upstream->epoch;
        action_stop_server(ha, PG_STOP_FAST, "only a restart ends its search for a lost timeline");
    } else if (!follows) { /* NOLINT(bugprone-branch-clone): the order of the cases matters. */
        follow_now(ha, &source);
    } else if (!facts->receiver_running && supply_has_turn(ha)) {
        supply_begin_clone(ha);
        rebuild(ha, PG_ACTION_CLONE, upstream, wal_is_removed);
    } else if (
        upstream->unproven && (!facts->restores_wal || facts->archive_diverged) &&
        time_since(ha->now_ms, ha->followed_ms) >= ASK_AGAIN_MS) {
        follow_now(ha, &source);
    }
}

/* What was restored from a backup has no more than it had when it was started. */
static bool was_started_on_line(const struct ha *ha, const struct pg_upstream *upstream)
{
    return ha->started_end.lsn != 0 &&
           rejoin_decide(&ha->cluster, upstream->timeline, &ha->facts.record, ha->started_end) ==
               REJOIN_FOLLOW;
}

/* It has no upstream, and its replay does not move. */
static bool waits_for_wal_in_vain(const struct ha *ha)
{
    const uint64_t since_ms = u64_max(ha->facts.progress_ms, ha->phase_since_ms);

    return ha->facts.run == PG_RUN_STARTING && time_since(ha->now_ms, since_ms) >= STRANDED_MS;
}

/* Not consistent yet: a rewound or restored directory may need WAL from the primary for that. */
static void follow_starting(struct ha *ha, const struct pg_upstream *upstream)
{
    const struct pg_upstream source = find_source(ha, upstream);
    const enum rejoin rejoin = is_torn(ha) ? REJOIN_CLONE : judge_strayed(ha, REJOIN_FOLLOW);

    if (is_tear_open(ha) && ha->facts.run == PG_RUN_STARTING) {
        return; /* The WAL of a primary is all that it needs to become consistent. */
    }
    if (rejoin != REJOIN_FOLLOW) {
        mend(ha, rejoin, upstream);
    } else if (follows_already(ha, &source)) {
        if (supply_has_turn(ha)) {
            supply_begin_clone(ha);
            rebuild(ha, PG_ACTION_CLONE, upstream, wal_is_removed);
        }
    } else if (upstream->unproven && end_to_follow_from(ha).lsn == 0) {
        /* The upstream is asked whether it has this end. */
        action_stop_server(
            ha, PG_STOP_FAST,
            "somebody else started it, and only its files tell where its WAL ends");
    } else if (is_on_line_anyway(ha, upstream) || was_started_on_line(ha, upstream)) {
        if (!may_hide_namesake(ha, upstream) || ha->facts.run == PG_RUN_UP ||
            waits_for_wal_in_vain(ha)) {
            follow_now(ha, &source);
        }
    } else if (ha->started_end.lsn != 0) {
        mend(
            ha, REJOIN_CLONE,
            upstream); /* A backup, say, from before a return to a point in time. */
    } else if (waits_for_wal_in_vain(ha)) {
        action_stop_server(
            ha, PG_STOP_FAST, "it waits for WAL, and only its files tell whether it may follow");
    }
}

/* Commits that only the primary has besides get another standby first. With synchronous_mode_strict
 * there may be none. A server that does not run is not waited for, and is not started any more. */
static bool may_reinit(const struct ha *ha)
{
    return ha->reinit_wanted &&
           (ha->facts.run != PG_RUN_UP || !sync_counts_on_data(ha) ||
            time_since(ha->now_ms, u64_max(ha->reinit_ms, ha->phase_since_ms)) >= REINIT_MS);
}

/* Why everything that is here has to go; NULL: it stays. */
static const char *why_clone(const struct ha *ha)
{
    if (may_reinit(ha)) {
        return "asked for";
    }
    if (ha->facts.data == PG_DATA_EMPTY || ha->facts.data == PG_DATA_PARTIAL) {
        return "no data yet";
    }
    if (postgres_was_made_in_vain(ha)) {
        return "the cluster began with the data of another node";
    }
    return supply_needs_copy(ha) ? wal_is_removed : NULL;
}

/* It is not stopped if it would not start again. A trial that hangs proves nothing. And one that
 * does not follow yet has no time for it: the commits of a new primary may wait. */
static void restart(struct ha *ha)
{
    const bool under_way = ha->action.kind == PG_ACTION_PREPARE_STOP;

    if (ha->restart_is_tried || ha->followed_epoch != ha->cluster.epoch ||
        (under_way && time_since(ha->now_ms, ha->action_since_ms) >= TRIAL_MS)) {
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
            ha_is_granted(ha) ? "the cluster follows another one"
                              : "another node was granted the next epoch");
        return;
    }
    if (!action_may_start(ha) || ha_log_epoch(ha) != ha->cluster.epoch ||
        !find_upstream(ha, &upstream)) {
        return;
    }
    if (why_clone(ha) != NULL) {
        rebuild(ha, PG_ACTION_CLONE, &upstream, why_clone(ha));
        return;
    }
    if (facts->lost == PG_LOST_FILES && supply_has_turn(ha)) {
        supply_begin_clone(ha);
        rebuild(ha, PG_ACTION_CLONE, &upstream, is_damaged);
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
        ha->ahead_ms = 0; /* No grant is late while it cannot come. */
    }
    if (awaits_grant(ha, is_ahead, &ha->ahead_ms) || tail_fetch(ha)) {
        return;
    }
    if (ha->restart_wanted && facts->run == PG_RUN_UP && facts->start_id == ha->restart_start_id) {
        restart(ha);
        return;
    }
    if (facts->run == PG_RUN_UP && facts->replay_blocked) {
        action_stop_server(ha, PG_STOP_FAST, HA_WHY_BLOCKED);
        return;
    }
    if (facts->run == PG_RUN_UP && copies_begin_restart(ha)) {
        action_stop_server(ha, PG_STOP_FAST, "it starts again with copies of logical slots");
        return;
    }
    switch (facts->run) {
    case PG_RUN_STOPPED:
        if (postgres_is_measured(ha)) {
            follow_stopped(ha, &upstream);
        }
        return;
    case PG_RUN_UP:
        if (facts->sql_ok && facts->in_recovery) {
            follow_running(ha, &upstream);
        } else if (!facts->foreign && ha->started_end.lsn != 0) {
            /* Somebody has changed the daemon's role, and what lets it in again may be in the WAL
             * that this replica lacks. Where its own ends is known from before its start. */
            follow_starting(ha, &upstream);
        }
        return;
    case PG_RUN_STARTING:
        follow_starting(ha, &upstream);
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
        time_since(ha->now_ms, ha->phase_since_ms) > STRANDED_MS) {
        action_stop_server(
            ha, PG_STOP_KILL, "the node from which it copies is gone, or is no longer primary");
    } else if (
        ha->action.kind == PG_ACTION_CLONE && ha->action.upstream.remote &&
        !ha->dynamic.standby_cluster &&
        time_since(ha->now_ms, u64_max(ha->facts.progress_ms, ha->action_since_ms)) >
            NO_PRIMARY_MS) {
        action_stop_server(
            ha, PG_STOP_KILL,
            "the cluster is promoted, and its copy of the other site stands still");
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
           leader->applied_index <= ha->applied_index &&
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
    const bool is_disowned = (has_no_upstream || has_only_archive) && postgres_is_disowned(ha) &&
                             leader != NULL && leader->applied_index <= ha->applied_index;

    if (!awaits_grant(ha, is_disowned, &ha->disowned_ms) && is_disowned) {
        ha->forked_dir_id = facts->record.data_dir_id;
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
        action_stop_server(ha, PG_STOP_FAST, "it runs again, and is to have its usual log");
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
        if (may_restore_backup(ha) && !supply_holds_back(ha, PG_ACTION_CLONE)) {
            restore_backup(ha);
        } else {
            pledge(ha);
        }
        return;
    case CLUSTER_GRANTED:
    case CLUSTER_SERVING:
        if (cluster_grantee(&ha->cluster) != ha->self) {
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

    if (ha->followed_epoch != epoch || facts->run != PG_RUN_UP || !facts->sql_ok ||
        !facts->in_recovery || at.lsn == 0 || at.timeline == 0) {
        return;
    }
    if (ha->ready_epoch == epoch ? ha->ready_at.timeline != at.timeline : grantee_has_lease(ha)) {
        ha->ready_epoch = epoch;
        ha->ready_at = at;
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
