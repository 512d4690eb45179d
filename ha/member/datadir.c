/*
 * The one verdict on the data directory of this node: a test for each flaw of ha/rules/flaws.h.
 */
#include "base/number.h"
#include "ha/member/member.h"

static bool has_replicas(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->peer_count; i++) {
        const struct ha_peer *peer = &ha->peers[i];

        if (peer->id != ha->self && peer->status.data == PG_DATA_VALID &&
            peer->status.system_identifier == ha->facts.system_identifier) {
            return true;
        }
    }
    return false;
}

/* Rule 33: the WAL has none of the last commits, and its end says nothing about them. What was done
 * to a single server before it came to pgbaton is its owner's business. */
static bool was_reset(const struct ha *ha)
{
    return ha->facts.run == PG_RUN_STOPPED && ha->facts.was_reset &&
           (cluster_last_served(&ha->cluster) != NULL || has_replicas(ha));
}

/* Somebody has restored a backup, and synchronous rules may name its id: a backup has that of the
 * files from which it was made. It lacks what those have confirmed since (rule 33). */
static bool is_old_backup(const struct ha *ha)
{
    /* In a pause people go back to a backup on purpose. */
    return ha->facts.is_backup && ha->cluster.sync_count > 0 && !ha->dynamic.pause;
}

/* This daemon has made these files for a new cluster, but a node with data came in time. */
static bool is_unused_initdb(const struct ha *ha)
{
    return ha->done.made_system_id != 0 && ha->done.made_system_id == ha->facts.system_identifier &&
           ha->cluster.system_identifier != 0 &&
           ha->cluster.system_identifier != ha->facts.system_identifier;
}

/* While its daemon was away, a standby followed the next primary, and its record does not say so.
 */
static bool is_timeline_of_another(const struct ha *ha, uint32_t timeline)
{
    for (uint32_t i = 0; i < ha->cluster.history_count; i++) {
        const struct cluster_grant *grant = &ha->cluster.history[i];

        if (grant->served && grant->served_at.timeline == timeline &&
            !postgres_was_granted_here(ha, grant)) {
            return true;
        }
    }
    return false;
}

/* In a pause people may recover the primary to a point in time. But the files of a grantee that has
 * not begun are a replica's, and may have the same foreign timeline as ours. */
static bool may_vouch(const struct ha *ha, const struct ha_status *primary)
{
    const struct cluster_grant *last = &ha->cluster.last;

    return primary != NULL && primary->data == PG_DATA_VALID &&
           (last->served || pause_is_set(ha) ||
            u64_max(primary->writable_epoch, primary->marker_epoch) >= last->epoch);
}

/* Rule 36: its WAL is on a timeline that no primary of this cluster has begun. An archive brings
 * one, if a copy of the cluster was promoted and writes there too. */
static bool has_foreign_timeline(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const struct ha_status *primary = ha_known_status(ha, ha->cluster.last.node);
    const uint32_t timeline = pg_facts_timeline(facts);
    /* Only a pledge ends its restore_command. So a grantee may get WAL after it was chosen. */
    const bool is_unpromoted =
        ha->done.followed_epoch != 0 && facts->in_recovery && !facts->writable_start;
    const bool primary_has_it = may_vouch(ha, primary) && primary->position.timeline == timeline &&
                                !(is_unpromoted && ha->cluster.last.node == ha->self);

    /* Only an operator can choose a restored backup anyway. */
    return facts->data == PG_DATA_VALID && !facts->record.restored && !primary_has_it &&
           cluster_disowns_timeline(
               &ha->cluster, &facts->record, timeline, is_unpromoted ? ha->self : 0) &&
           ha_settled(ha);
}

/* Rule 35. While its daemon was away, it got the WAL of a primary that has other tables. */
static bool has_crossed_tear(const struct ha *ha)
{
    const struct pg_record *record = &ha->facts.record;
    const uint64_t known = u64_max(record->marker_epoch, record->follow_epoch);

    return record->follow_epoch != 0 && known < ha->cluster.last.epoch &&
           postgres_marker(ha) > known &&
           cluster_has_tear_between(&ha->cluster, known, postgres_marker(ha));
}

/* True if somebody started a PostgreSQL with these files as a primary, without a promotion. What it
 * wrote has the timeline of the real primary, but other content. Only a rewind or a new copy
 * repairs that. */
static bool is_forked(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const struct pg_record *record = &facts->record;
    const struct cluster_grant *writer = cluster_grant_of(&ha->cluster, record->marker_epoch);
    const bool is_stopped = facts->run == PG_RUN_STOPPED && facts->was_primary;
    const uint32_t timeline = is_stopped ? facts->control_end.timeline : facts->position.timeline;

    if (record->forked) {
        return true;
    }
    if (!is_stopped && !unguarded_runs(ha)) {
        return false;
    }
    /* Where the cluster promotes, the timeline is a new one. */
    if (record->follow_epoch != 0) {
        return timeline <= record->follow_timeline || is_timeline_of_another(ha, timeline);
    }
    return writer != NULL && writer->data_dir_id != 0 && !postgres_was_granted_here(ha, writer) &&
           timeline == writer->served_at.timeline;
}

/* A fork is good for nothing but pg_rewind: nobody shall choose or copy it. But no new cluster is
 * made where there are data. */
static bool is_for_rewind_only(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const bool is_stopped = facts->data == PG_DATA_VALID && facts->run == PG_RUN_STOPPED;

    return ha->cluster.phase != CLUSTER_NONE &&
           ((is_stopped ? is_forked(ha) : facts->record.forked) || has_foreign_timeline(ha) ||
            has_crossed_tear(ha));
}

/* Rule 33: the end that this node tells is before its high-water mark. */
static bool has_lost_wal(const struct ha *ha)
{
    const bool is_pledged =
        ha->cluster.phase == CLUSTER_REVOKED && ha->pledged.epoch == ha->cluster.epoch;
    const bool has_ended = ha->stopped.end_final && ha->stopped.epoch == ha->cluster.last.epoch;
    const uint64_t end_lsn = is_pledged ? ha->pledged.position.lsn : ha->stopped.end.lsn;

    return (is_pledged || has_ended) && (postgres_has_had_more(ha, end_lsn) || is_old_backup(ha));
}

/* The last that wrote WAL into these files was their own server. */
bool datadir_wrote_last(const struct ha *ha)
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
static bool may_be_torn(const struct ha *ha)
{
    return datadir_wrote_last(ha) && postgres_has_had_more(ha, 0) && !ha->facts.is_backup &&
           ha->done.rewound_epoch != ha->cluster.epoch;
}

/* 0: neither the files nor a replay have told it. */
static uint64_t find_own_end(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    if (facts->run == PG_RUN_STOPPED && facts->wal_end.lsn != 0) {
        return facts->wal_end.lsn;
    }
    if (facts->run != PG_RUN_STOPPED && ha->standby.started_end_is_exact &&
        ha->standby.started_end.lsn != 0) {
        return ha->standby.started_end.lsn;
    }
    return ha->standby.replayed_start_id == facts->start_id ? ha->standby.replayed_end_lsn : 0;
}

static bool is_torn(const struct ha *ha)
{
    return may_be_torn(ha) && find_own_end(ha) != 0 && postgres_has_had_more(ha, find_own_end(ha));
}

static bool is_tear_open(const struct ha *ha)
{
    return may_be_torn(ha) && find_own_end(ha) == 0;
}

static bool is_across_tear(const struct ha *ha)
{
    return cluster_has_tear_between(
        &ha->cluster, ha->facts.record.marker_epoch, ha->cluster.last.epoch);
}

static bool has_diverged(const struct ha *ha)
{
    return ha->done.strayed_epoch != 0 && ha->done.strayed_epoch == ha->cluster.epoch;
}

/* It was on the line, and since then only a recovery has written a checkpoint. */
static bool has_empty_fork(const struct ha *ha)
{
    return ha->facts.record.forked && !ha->facts.record.fork_has_data;
}

/*
 * True if what is off the line of this primary came from an archive, which keeps the branches that
 * were given up. These files were copied, or were on the line and told to follow, when it was the
 * primary already. So nobody else has sent them anything.
 */
static bool has_archive_branch(const struct ha *ha)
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

/* After a rewind the WAL of the source is needed to make the tables consistent. */
static bool has_tables_ahead(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;

    return facts->run == PG_RUN_STOPPED && facts->wal_end.lsn != 0 &&
           facts->control_end.lsn > facts->wal_end.lsn + WAL_HEADER_BYTES_MAX;
}

/* Its source was lost before it had sent that WAL. So these files never become a database. */
static bool is_half_rewound(const struct ha *ha)
{
    return ha->done.rewound_epoch != 0 && ha->done.rewound_epoch == ha->facts.record.marker_epoch &&
           has_tables_ahead(ha);
}

uint32_t datadir_judge(const struct ha *ha, uint32_t asked)
{
    uint32_t flaws = 0;

#define X(name, test, text) \
    flaws |= (asked & FLAW_##name) != 0 && test(ha) ? (uint32_t)FLAW_##name : 0;
    FLAW_MAP(X)
#undef X
    return flaws;
}

bool datadir_has(const struct ha *ha, uint32_t asked)
{
    return datadir_judge(ha, asked) != 0;
}

const char *datadir_explain(const struct ha *ha, uint32_t asked)
{
    static const char *const texts[] = {
#define X(name, test, text) (text),
        FLAW_MAP(X)
#undef X
    };
    const uint32_t flaws = datadir_judge(ha, asked);

    for (uint32_t place = 0; place < FLAW_PLACES; place++) {
        if ((flaws >> place & 1) != 0) {
            return texts[place];
        }
    }
    return NULL;
}
