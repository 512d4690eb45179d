/*
 * What a node does with its PostgreSQL while the grant is revoked: it takes no more WAL from an
 * older primary, and tells where its own ends (rule 8).
 */
#include "base/assert.h"
#include "base/time.h"
#include "ha/member/member.h"

/* A change of primary takes seconds. Only if nobody takes over, a backup is what is left. */
#define NO_PRIMARY_MS   10000
#define FIRST_STATUS_MS 3000 /* A node that has just joined has heard all others by then. */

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
           postgres_is_measured(ha) && !datadir_has(ha, FLAW_FORKED);
}

/* A single server comes to pgbaton. A start as a standby would empty its unlogged tables, and there
 * is no replica that a new timeline would protect. With `if_silent`, a member that has not told
 * of its data counts as empty. */
static bool is_the_only_one(const struct ha *ha, bool if_silent)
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
        const bool is_silent = status == NULL || status->data == PG_DATA_UNKNOWN;
        const bool is_empty =
            status != NULL && (status->member.witness || status->data == PG_DATA_EMPTY);

        if (node != ha->self && !is_empty && !(is_silent && if_silent)) {
            return false;
        }
    }
    return true;
}

/*
 * The cluster starts after a shutdown, and a start as a standby would empty the unlogged tables of
 * its last primary. Rule 34 allows that one to go on in place: a clean shutdown is the end of an
 * epoch, so no other node has more of it. Only in a pause people can make such files in the middle
 * of an epoch, and the revocation tells that the primary came further than those.
 */
static bool was_shut_down_last(const struct ha *ha)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct pg_facts *facts = &ha->facts;

    return last->served && last->node == ha->self && ha->grant.ready_epoch != last->epoch &&
           !last->standby && !ha->dynamic.standby_cluster && facts->run == PG_RUN_STOPPED &&
           facts->shut_down_cleanly && facts->was_primary &&
           facts->record.data_dir_id == last->data_dir_id &&
           facts->record.marker_epoch == last->epoch &&
           facts->wal_end.timeline == last->served_at.timeline &&
           facts->wal_end.lsn >= ha->cluster.flushed_lsn &&
           !datadir_has(ha, FLAWS_NO_END | FLAW_FORKED | FLAW_OLD_BACKUP);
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

/* A user has paused replay, and only replay finds the end of what came from an archive. The cut
 * resumes it. */
static bool replay_keeps_end(const struct pg_facts *facts)
{
    return facts->replay_paused && !facts->replay_blocked && !pg_has_told_end(facts);
}

static void pledge_with(struct ha *ha, struct pg_position position)
{
    ASSERT(ha->cluster.phase == CLUSTER_REVOKED && ha->pledged.epoch <= ha->cluster.epoch);
    if (ha->pledged.epoch != ha->cluster.epoch) {
        ha->pledged.epoch = ha->cluster.epoch;
        ha_note(
            ha, HA_NOTE_PLEDGED, ha->cluster.epoch, ha->self, "timeline %u, lsn %llu",
            position.timeline, (unsigned long long)position.lsn);
    }
    ha->pledged.position = position;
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
           datadir_has(ha, FLAW_REWIND_ONLY) && action_may_start(ha) &&
           time_since(ha->now_ms, ha->log.phase_since_ms) >= NO_PRIMARY_MS;
}

/* The standby's half: nothing of an older primary comes in any more, and this is our end. */
static void pledge(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    if (ha->dynamic.standby_cluster && (has_no_data(ha) || is_last_resort(ha))) {
        pledge_with(ha, (struct pg_position){.lsn = 0}); /* It can be made from outside. */
        return;
    }
    if (facts->data != PG_DATA_VALID || facts->record.forked ||
        datadir_has(ha, FLAWS_FOREIGN_WAL) || !action_may_start(ha)) {
        return;
    }
    if (is_fresh(ha) || is_no_standby(ha) || is_the_only_one(ha, false) || was_shut_down_last(ha)) {
        pledge_with(ha, facts->wal_end.lsn != 0 ? facts->wal_end : facts->control_end);
        return;
    }
    if (is_the_only_one(ha, true) &&
        time_since(ha->now_ms, ha->log.phase_since_ms) < FIRST_STATUS_MS) {
        return;
    }
    switch (facts->run) {
    case PG_RUN_STOPPED:
        if (postgres_is_measured(ha) && !datadir_has(ha, FLAW_FORKED)) {
            standby_start(ha, NULL, "to report the end of its WAL");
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
    if ((facts->conninfo_set && ha->done.cut_epoch != ha->cluster.epoch) ||
        facts->receiver_running || replay_keeps_end(facts)) {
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
        time_since(ha->now_ms, ha->log.phase_since_ms) >= NO_PRIMARY_MS) {
        action_start(
            ha,
            (struct pg_action){.kind = PG_ACTION_CUT, .epoch = ha->cluster.epoch, .hurries = true},
            "no node can be primary, and recovery_min_apply_delay would prolong that");
    }
}

/* There is nobody to copy, and perhaps nobody has data any more. */
static bool may_restore_backup(const struct ha *ha)
{
    return ha->dynamic.clone_without_primary && !ha->dynamic.standby_cluster &&
           cluster_last_served(&ha->cluster) != NULL && has_no_data(ha) &&
           time_since(ha->now_ms, ha->log.phase_since_ms) >= NO_PRIMARY_MS;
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
        "no data yet and no primary, so from a backup");
}

/* Otherwise a former primary stays down until it can follow, and the grantee would never see that
 * another node is ready (overdue.c). This is the start that a revocation would ask for. */
bool pledge_stands_by(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const struct ha_status *grantee = ha_fresh_status(ha, ha->cluster.last.node);

    if (ha->cluster.phase != CLUSTER_GRANTED || ha->cluster.last.standby || grantee == NULL ||
        !grantee->replay_hangs || facts->run != PG_RUN_STOPPED || facts->data != PG_DATA_VALID ||
        facts->record.forked || datadir_has(ha, FLAW_FORKED | FLAWS_FOREIGN_WAL) ||
        is_no_standby(ha) || !postgres_is_measured(ha) || !action_may_start(ha)) {
        return false;
    }
    standby_start(ha, NULL, "the node that was chosen as the primary has stopped replaying WAL");
    return true;
}

void pledge_plan(struct ha *ha)
{
    if (may_restore_backup(ha) && !supply_holds_back(ha, PG_ACTION_CLONE)) {
        restore_backup(ha);
    } else {
        pledge(ha);
    }
}
