/*
 * Rule 45: files that have written an epoch go on only if their WAL is what the others have got.
 *
 * A primary that returns to a snapshot writes other WAL at positions that the cluster has used. Its
 * timeline, its record and its high-water mark return with it, so none of them shows that. Two
 * things do: its WAL ends before that of a successor, or another node has other records there.
 * Either makes the files torn (rule 35).
 */
#include "base/number.h"
#include "base/text.h"
#include "ha/member/member.h"
#include "ha/wal_loss.h"

/* A stream can end inside a record, but only where a page ends. No page is smaller than this. */
#define PAGE_BYTES_MIN 1024
/* After a switch of the segment, two different WALs end at the same multiple of this. */
#define SEGMENT_BYTES_MIN (UINT64_C(1) << 20)

static uint32_t own_timeline(const struct ha *ha)
{
    return ha->facts.run == PG_RUN_STOPPED ? ha->facts.wal_end.timeline
                                           : upstream_own_end(ha).timeline;
}

/* The grant under which these files wrote the end of their WAL; NULL: there is none. A base backup
 * and a restore have the record of such files too. */
static const struct cluster_grant *find_writer(const struct ha *ha)
{
    const struct pg_record *record = &ha->facts.record;
    const struct cluster_grant *writer;

    if (record->follow_epoch != 0 || ha->facts.data != PG_DATA_VALID ||
        record->marker_epoch == ha->standby.backup_epoch) {
        return NULL;
    }
    writer = cluster_grant_of(&ha->cluster, record->marker_epoch);
    if (writer == NULL || !writer->served || writer->standby ||
        !postgres_was_granted_here(ha, writer)) {
        return NULL;
    }
    return own_timeline(ha) <= writer->served_at.timeline ? writer : NULL;
}

uint64_t snapshot_sent_lsn(const struct ha *ha)
{
    const struct cluster_grant *writer = find_writer(ha);
    uint64_t lsn = 0;

    for (uint32_t i = 0; writer != NULL && i < ha->cluster.history_count; i++) {
        const struct cluster_grant *grant = &ha->cluster.history[i];
        /* After a crash these files may have told of WAL that was not synced yet. */
        const bool is_synced = grant->served || !cluster_has_same_files(grant, writer);

        if (grant->epoch > writer->epoch && grant->parent == writer->epoch && is_synced &&
            grant->start.timeline == writer->served_at.timeline &&
            grant->start.lsn % PAGE_BYTES_MIN != 0) {
            lsn = u64_max(lsn, grant->start.lsn);
        }
    }
    return lsn;
}

/* How far WAL with this marker and this end has the writer's timeline; 0: it lacks that epoch. */
static uint64_t find_shared_end(
    const struct ha *ha, const struct cluster_grant *writer, uint64_t marker_epoch,
    struct pg_position end)
{
    const struct cluster_grant *grant = cluster_grant_of(&ha->cluster, marker_epoch);
    const uint32_t timeline = writer->served_at.timeline;

    while (grant != NULL && grant->epoch > writer->epoch) {
        if (grant->standby) {
            return 0; /* The other site numbers its timelines itself. */
        }
        end = end.timeline == timeline ? end : grant->start;
        grant = cluster_parent_of(&ha->cluster, grant);
    }
    return grant != NULL && grant->epoch == writer->epoch && end.timeline == timeline ? end.lsn : 0;
}

/* A grantee asks the node that has got most from it. Nobody waits for a node that is away. */
static void choose_replica(
    const struct ha *ha, const struct cluster_grant *writer, struct pg_action *action)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];
        const struct ha_status *status =
            member->id == 0 || member->id == ha->self ? NULL : ha_fresh_status(ha, member->id);
        const uint64_t lsn =
            status == NULL || status->data != PG_DATA_VALID
                ? 0
                : find_shared_end(ha, writer, status->marker_epoch, status->position);

        if (lsn > action->end.lsn) {
            action->end.lsn = lsn;
            upstream_set_server(&action->upstream, member);
        }
    }
}

/* False if no comparison is due. */
static bool plan_comparison(const struct ha *ha, struct pg_action *action)
{
    const struct cluster_grant *writer = find_writer(ha);
    const struct pg_facts *facts = &ha->facts;

    if (writer == NULL || ha->done.compared_epoch == ha->cluster.epoch ||
        ha->cluster.last.standby || datadir_has(ha, FLAW_TORN | FLAW_RESET)) {
        return false;
    }
    *action = (struct pg_action){
        .kind = PG_ACTION_COMPARE,
        .epoch = ha->cluster.epoch,
        .end.timeline = writer->served_at.timeline};
    if (ha->cluster.last.node != ha->self) {
        action->end.lsn =
            find_shared_end(ha, writer, ha->cluster.last.epoch, (struct pg_position){.lsn = 0});
    } else if (!ha->dynamic.pause && !(ha->stopped.planned && ha->stopped.epoch == writer->epoch)) {
        choose_replica(ha, writer, action); /* In a pause people go back on purpose. */
    }
    if (facts->run == PG_RUN_STOPPED && facts->wal_end.lsn != 0) {
        action->end.lsn = u64_min(action->end.lsn, facts->wal_end.lsn);
    }
    return action->end.lsn != 0;
}

bool snapshot_holds_back(struct ha *ha)
{
    struct pg_action action;

    if (!plan_comparison(ha, &action)) {
        return false;
    }
    if (action.upstream.node != 0 || upstream_find(ha, &action.upstream)) {
        action_start(
            ha, action, "it was the primary, and its WAL must match that of the other nodes");
    }
    return true;
}

bool snapshot_take_result(struct ha *ha, const struct pg_action_done *done)
{
    /* A grantee does not ask again, because clients wait for it. */
    if (done->result == PG_RESULT_FAILED && ha->cluster.last.node != ha->self) {
        return false;
    }
    ha->done.compared_epoch = ha->action.epoch;
    if (done->result == PG_RESULT_DIVERGED) {
        text_copy_cut(ha->why_failed, sizeof ha->why_failed, done->text);
    }
    return true;
}

/*
 * This node had reported its server as gone before the next grant, and its WAL ends at the very
 * byte where that grant begins. That is enough for reads, which would otherwise wait for a
 * successor that may never answer. The files are still compared before they follow.
 */
static bool ends_at_handover(const struct ha *ha, const struct cluster_grant *writer)
{
    const struct cluster_grant *next = cluster_grant_of(&ha->cluster, writer->epoch + 1);

    return next != NULL && next->fenced && next->parent == writer->epoch &&
           !cluster_has_same_files(next, writer) && next->start.lsn % SEGMENT_BYTES_MIN != 0 &&
           next->start.lsn == upstream_own_end(ha).lsn;
}

bool snapshot_forbids_reads(const struct ha *ha)
{
    const struct cluster_grant *writer = find_writer(ha);
    struct pg_action action;

    if (wal_loss_holds(ha)) {
        return true;
    }
    if (writer == NULL) {
        return false;
    }
    if (ha->facts.high_water.lsn == PG_OUT_OF_REACH_LSN || datadir_has(ha, FLAW_TORN)) {
        return true;
    }
    return ha->cluster.last.node != ha->self && plan_comparison(ha, &action) &&
           !ends_at_handover(ha, writer);
}
