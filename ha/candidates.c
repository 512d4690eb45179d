/*
 * What the members report, as candidates for choose.h: the one place where the question is put.
 */
#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"
#include "ha/wal_loss.h"
#include "pgctl/standby_name.h"

/* A primary that stops as planned still sends this much in a moment. So nothing is lost, whatever
 * maximum_lag_on_failover says. */
#define CATCH_UP_BYTES (UINT64_C(16) << 20)

/*
 * The lag's reference: the newest that anybody knows of the WAL of the last epoch that served. What
 * was granted after it and never served is no reason to lose more. The state remembers what the
 * daemons forget when they are restarted (keep_position() in upkeep.c).
 */
static void find_reference(const struct ha *ha, struct choose_input *input)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);

    input->last_lsn = ha->cluster.last.start.lsn;
    if (served != NULL) {
        input->last_lsn =
            u64_max(ha->cluster.flushed_lsn, ha_told_lsn(ha, served->node, served->epoch));
        /* It may have gone on in place under a grant that never served. */
        input->last_marker = cluster_marker_at(
            &ha->cluster, served->epoch, NULL,
            (struct pg_position){.timeline = served->served_at.timeline, .lsn = input->last_lsn});
    }
}

uint64_t candidates_last_lsn(const struct ha *ha)
{
    struct choose_input input = {0};

    find_reference(ha, &input);
    return input.last_lsn;
}

/* Somebody has changed the role for replication. Streams go on only as long as they last. */
static bool are_streams_refused(const struct ha *ha)
{
    bool refused = false;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = ha_fresh_status(ha, ha->raft.members[i].id);

        if (status != NULL && status->streaming) {
            if (!status->stream_refused) {
                return false;
            }
            refused = true;
        }
    }
    return refused;
}

/* While the primary serves, or has stopped and its grant is not revoked, it is the reference. */
static void ask_primary(const struct ha *ha, struct choose_input *input)
{
    const struct ha_status *primary = ha_known_status(ha, ha->cluster.last.node);

    ASSERT(input->moment != CHOOSE_REVOKED);
    if (primary == NULL) {
        return;
    }
    input->last_marker = primary->marker_epoch;
    if (input->moment == CHOOSE_STOPPED) {
        input->last_lsn = primary->stopped.end.lsn;
        input->clean_end = primary->stopped.planned && primary->stopped.end_final;
    } else {
        input->last_lsn = primary->position.lsn;
        input->streams_refused = are_streams_refused(ha);
        input->maximum_lag_bytes = u64_max(input->maximum_lag_bytes, CATCH_UP_BYTES);
    }
}

enum choose_moment candidates_moment(const struct ha *ha)
{
    const struct ha_status *primary = ha_known_status(ha, ha->cluster.last.node);

    if (cluster_grantee(&ha->cluster) == 0) {
        return CHOOSE_REVOKED;
    }
    return primary != NULL && primary->stopped.epoch == ha->cluster.epoch ? CHOOSE_STOPPED
                                                                          : CHOOSE_SERVING;
}

/* The last primary has pledged from the files of a clean shutdown. Only there the unlogged tables
 * still have their rows. */
static bool is_shut_down(const struct ha *ha)
{
    const struct ha_status *old = ha_known_status(ha, ha->cluster.last.node);

    return old != NULL && old->pledged_epoch == ha->cluster.epoch && old->run == PG_RUN_STOPPED;
}

void candidates_begin(const struct ha *ha, enum choose_moment moment, struct choose_input *input)
{
    const struct cluster *cluster = &ha->cluster;

    *input = (struct choose_input){
        .moment = moment,
        .named = request_named(ha),
        .maximum_lag_bytes = ha->dynamic.maximum_lag_bytes,
    };
    if (moment == CHOOSE_REVOKED) {
        find_reference(ha, input);
        /* What a standby leader lacks, it gets from outside. */
        input->covered = ha->dynamic.standby_cluster || sync_covers_all(ha);
        input->prefers_old = cluster->last.standby != ha->dynamic.standby_cluster ||
                             leader_why_stay(ha, 0) != NULL || is_shut_down(ha);
    } else {
        ask_primary(ha, input);
    }
}

static bool is_member(const struct ha *ha, uint64_t node)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (ha->raft.members[i].id == node) {
            return true;
        }
    }
    return false;
}

/* The name of the standby of `primary` by which it gets its WAL: most often its own. */
static const char *nearest_name(
    const struct ha *ha, uint64_t primary, const struct ha_status *status)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct ha_status *above = status->upstream == 0 || status->upstream == primary
                                            ? NULL
                                            : ha_known_status(ha, status->upstream);

        if (above == NULL) {
            break;
        }
        status = above;
    }
    return status->member.name;
}

/* A serving primary knows by itself whether it sends WAL to a standby. What the standby has said
 * may be a second old: its receiver connects anew after each change of its settings, and that may
 * take seconds. A primary that stopped meanwhile would keep its last WAL to itself. */
static bool gets_wal(const struct ha *ha, const struct ha_status *status)
{
    const struct pg_facts *facts = &ha->facts;
    const char *name = nearest_name(ha, ha->self, status);

    if (!status->streaming || !ha_is_mine(ha) || !facts->writable || !facts->sql_ok ||
        facts->replica_count == PG_REPLICAS_MAX) {
        return status->streaming;
    }
    for (uint32_t i = 0; i < facts->replica_count; i++) {
        if (text_equal(facts->replicas[i].state, "streaming") &&
            standby_name_is_of(facts->replicas[i].application_name, name)) {
            return true;
        }
    }
    return false;
}

/*
 * Another node went on alone as well, and these data are from there. The era is newer than all that
 * this cluster knows, and would pass for the newest data. A cluster that was begun anew counts from
 * 1 again, and its first grant names what was there before.
 */
static bool is_of_another_era(const struct cluster *cluster, uint64_t marker_epoch)
{
    uint64_t known = cluster->epoch;

    for (uint32_t i = 0; i < cluster->history_count; i++) {
        known = u64_max(known, cluster->history[i].parent);
    }
    return cluster->last.epoch != 0 && cluster_era(marker_epoch) > cluster_era(known);
}

/* Rule 36: the primary that has stopped cannot have sent it a later timeline than its own. */
static bool has_later_timeline(const struct ha *ha, const struct ha_status *status)
{
    const struct ha_status *old = ha_known_status(ha, ha->cluster.last.node);

    return old != NULL && old->stopped.end_final &&
           status->position.timeline > old->stopped.end.timeline;
}

/* What the last primary had after a backup may be on a node that is not heard now. */
static bool is_unproven(const struct ha *ha, const struct ha_status *status, bool has_everything)
{
    const struct cluster *cluster = &ha->cluster;

    if (wal_loss_divides_from_served(ha, status)) {
        return true;
    }
    return (!ha->dynamic.standby_cluster || cluster->sync_count > 0) &&
           (status->restored || status->was_reset || status->torn || !has_everything);
}

/* An operator who names a standby for a failover gives up the tablespaces that it lacks. */
static bool is_unfit(
    const struct choose_input *input, uint64_t node, const struct ha_status *status)
{
    const bool runs_with_lack =
        status->run == PG_RUN_UP && status->lacked_tablespaces > PG_LACKS_NONE;

    return status->why_unfit[0] != '\0' &&
           !(runs_with_lack && input->moment == CHOOSE_REVOKED && node == input->named);
}

/* `status` is NULL for a node that was not heard lately. */
static void add(
    const struct ha *ha, struct choose_input *input, uint64_t node, const struct ha_status *status)
{
    const struct cluster *cluster = &ha->cluster;
    const struct cluster_grant *served = cluster_last_served(cluster);
    struct choose_candidate *candidate = &input->candidates[input->count++];
    bool is_known;

    ASSERT(node != 0 && input->count <= CLUSTER_MEMBERS_MAX);
    *candidate = (struct choose_candidate){
        .node = node,
        .member = is_member(ha, node),
        .witness = ha_is_witness(ha, node) || (status != NULL && status->member.witness),
        .old_primary = node == cluster->last.node,
        .heard = status != NULL,
    };
    if (status == NULL) {
        return;
    }
    /* Behind a rewind it takes a moment until the node has read whose data it has. One without data
     * can lead a standby cluster. */
    is_known = cluster->system_identifier == 0 || status->system_identifier != 0 ||
               status->data != PG_DATA_VALID;
    candidate->pledged = is_known && status->pledged_epoch == cluster->epoch;
    candidate->has_data =
        status->data == PG_DATA_VALID || (ha->dynamic.standby_cluster && candidate->pledged);
    candidate->runs = is_known && status->run == PG_RUN_UP && status->in_recovery;
    candidate->streaming = gets_wal(ha, status);
    candidate->nofailover = status->nofailover;
    candidate->novote = status->novote;
    candidate->watchdog_failed = status->watchdog_failed;
    candidate->unfit = is_unfit(input, node, status) && !candidate->old_primary;
    candidate->failed = status->failed_epoch != 0 || status->refused_epoch != 0 ||
                        (status->unfit_epoch != 0 && status->unfit_epoch == cluster->last.epoch) ||
                        (candidate->old_primary && cluster->last.standby && request_is_due(ha));
    candidate->rests = status->rest_ms != 0;
    candidate->leaving = status->leaving;
    candidate->wrong_system = candidate->has_data && status->system_identifier != 0 &&
                              cluster->system_identifier != 0 &&
                              status->system_identifier != cluster->system_identifier;
    candidate->strayed = is_of_another_era(cluster, status->marker_epoch) ||
                         (input->moment == CHOOSE_STOPPED && has_later_timeline(ha, status));
    candidate->strayed |=
        input->moment != CHOOSE_REVOKED && wal_loss_divides_from_served(ha, status);
    candidate->unproven =
        input->moment == CHOOSE_REVOKED && is_unproven(ha, status, sync_has_everything(ha, node));
    candidate->torn = status->torn;
    candidate->marker_epoch = status->marker_epoch;
    candidate->position =
        input->moment == CHOOSE_REVOKED ? status->pledged_position : status->position;
    candidate->shared_lsn = cluster_shared_lsn(cluster, input->last_marker, status->marker_epoch);
    /* Rule 41: a shutdown loses nothing, in any mode. */
    candidate->unproven |= input->moment == CHOOSE_REVOKED && cluster_was_shut_down(cluster) &&
                           !ha->dynamic.standby_cluster && choose_lag(input, candidate) > 0;
    candidate->replay_ms = replay_left_ms(status);
    candidate->replays_long =
        status->in_recovery && (status->replay_stands || candidate->replay_ms >= REPLAY_LONG_MS);
    candidate->replay_hangs = status->replay_hangs;
    candidate->lacks_slots = status->slots_unready;
    candidate->slots_late = status->slots_late;
    candidate->flawed = peers_find_flawed(ha, node, status);
    candidate->is_suspect = status->clients.wrong_rows >= HA_ROWS_SUSPECT;
    candidate->is_unlike =
        drift_rank(ha, status) == DRIFT_DIFFERS || status->clients.wrong_rows == HA_ROWS_ACCEPTED;
    candidate->is_local =
        served != NULL && sites_are_same(ha_site(ha, served->node), status->member.site);
    candidate->priority = status->failover_priority;
}

void candidates_add(const struct ha *ha, struct choose_input *input, uint64_t node)
{
    add(ha, input, node, ha_fresh_status(ha, node));
}

enum choose_why_not candidates_judge_again(const struct ha *ha, const struct ha_status *status)
{
    struct choose_input input = {.moment = CHOOSE_AGAIN};

    add(ha, &input, ha->cluster.last.node, status);
    return choose_judge(&input, &input.candidates[0]);
}

void candidates_find(const struct ha *ha, enum choose_moment moment, struct choose_input *input)
{
    candidates_find_asked(ha, moment, NULL, input);
}

void candidates_find_asked(
    const struct ha *ha, enum choose_moment moment, const struct cluster_request *request,
    struct choose_input *input)
{
    const struct ha_status *primary = ha_known_status(ha, ha->cluster.last.node);

    candidates_begin(ha, moment, input);
    if (moment == CHOOSE_STOPPED && primary != NULL && request != NULL &&
        request->kind == CLUSTER_REQUEST_SWITCHOVER) {
        input->prepared = primary->successor;
    }
    if (request != NULL && request->to != 0) {
        candidates_add(ha, input, request->to); /* It may be no member any more. */
        return;
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (request_allows(ha, request, ha->raft.members[i].id)) {
            candidates_add(ha, input, ha->raft.members[i].id);
        }
    }
}

/* The statuses of two nodes are up to a second apart, and under load that looks like a lag. The
 * primary reads its own position and those of its standbys in the same moment. */
bool candidates_foresee_end(const struct ha *ha, uint64_t node, struct pg_position *end)
{
    const struct cluster_member *member = cluster_find(&ha->cluster, node);
    const struct ha_status *primary = ha_known_status(ha, ha->cluster.last.node);
    const struct ha_status *status = ha_fresh_status(ha, node);

    if (status == NULL || node == ha->cluster.last.node || status->run != PG_RUN_UP ||
        !status->in_recovery || status->shut_out || status->position.lsn == 0) {
        return false;
    }
    *end = status->position;
    if (member != NULL && primary != NULL && status->streaming) {
        end->lsn = u64_max(end->lsn, primary->confirmed[member - ha->cluster.members]);
    }
    return true;
}

void candidates_foresee(const struct ha *ha, struct choose_input *input)
{
    candidates_begin(ha, CHOOSE_REVOKED, input);
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;
        const struct ha_status *status =
            node == ha->cluster.last.node ? NULL : ha_fresh_status(ha, node);
        struct choose_candidate *candidate = &input->candidates[i];

        add(ha, input, node, status);
        if (status != NULL) {
            candidate->pledged = candidates_foresee_end(ha, node, &candidate->position);
            candidate->unproven = is_unproven(ha, status, sync_would_have_everything(ha, node));
        }
    }
}

bool candidates_may_complete(
    const struct choose_input *input, const struct choose_candidate *candidate)
{
    const enum choose_why_not why_not = choose_judge(input, candidate);

    ASSERT(input->moment == CHOOSE_STOPPED);
    return why_not == CHOOSE_ELIGIBLE || why_not == CHOOSE_INCOMPLETE;
}

/* What a standby has received may end in a part of a record, which the primary drops when it
 * recovers. So only whole records count: those that were replayed, or found in the files. */
bool candidates_outrun(const struct ha *ha, uint64_t primary, struct pg_position end)
{
    const struct ha_status *own = ha_known_status(ha, primary);
    const struct cluster_grant *writer;

    ASSERT(own != NULL);
    writer = cluster_grant_of(&ha->cluster, own->marker_epoch);
    if (writer == NULL || writer->node != primary) {
        return false; /* It has followed another node since. */
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = ha_known_status(ha, ha->raft.members[i].id);

        /* A node that has missed a start in place tells an older marker for the same WAL. */
        if (status != NULL && status != own && status->data == PG_DATA_VALID &&
            status->system_identifier == own->system_identifier && !wal_loss_divides(status, own) &&
            (status->marker_epoch == own->marker_epoch ||
             cluster_marker_at(&ha->cluster, status->marker_epoch, NULL, status->position) ==
                 own->marker_epoch) &&
            status->position.timeline == end.timeline &&
            (status->in_recovery ? status->replayed_lsn : status->position.lsn) >
                end.lsn + WAL_HEADER_BYTES_MAX) {
            return true;
        }
    }
    return false;
}

/* A standby need not stream any more: a server that hangs may send nothing. And no subscriber gets
 * anything here either. A standby whose replay hangs is worth a try only if this server serves
 * nobody. */
bool candidates_have_replacement(const struct ha *ha)
{
    const bool is_lost = ha_is_mine(ha) &&
                         (ha->facts.unfit == PG_UNFIT_SILENT || ha->facts.unfit == PG_UNFIT_BROKEN);
    struct choose_input input;

    candidates_find(ha, CHOOSE_SERVING, &input);
    for (uint32_t i = 0; i < input.count; i++) {
        const enum choose_why_not why_not = choose_judge(&input, &input.candidates[i]);
        /* It has not even got the marker of a new primary. */
        const bool is_before_marker = why_not == CHOOSE_OTHER_LINE &&
                                      input.candidates[i].marker_epoch == ha->cluster.last.parent;

        if ((why_not == CHOOSE_ELIGIBLE || why_not == CHOOSE_NOT_STREAMING ||
             why_not == CHOOSE_NO_FOLLOWER || why_not == CHOOSE_NO_SLOTS || is_before_marker ||
             (why_not == CHOOSE_REPLAY_HANGS && is_lost)) &&
            choose_lag(&input, &input.candidates[i]) <= ha->dynamic.maximum_lag_bytes) {
            return true;
        }
    }
    return false;
}
