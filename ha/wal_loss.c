/*
 * In a pause people may run pg_resetwal on the primary, delete its segments, or put an old copy or
 * a snapshot in its place, and then start it. It continues in the same epoch and on the same
 * timeline, so no grant shows that the replicas have commits which it lacks. Both sides may now
 * have the only copy of some commits, and only an operator can choose between them.
 *
 * The primary records the loss in its data directory, and each clone inherits that. Older files
 * record that they have kept the WAL. Files on different sides of a loss never follow each other,
 * and neither replaces the other automatically (docs/dev/decisions/0043).
 */
#include "ha/wal_loss.h"

#include "base/number.h"
#include "base/time.h"
#include "ha/request.h"

/* The replicas of a server that was shut down have replayed its last checkpoint record too. */
#define CHECKPOINT_BYTES 192

/* Commits may wait for the replicas, so a server that cannot be checked gets them back. */
#define CHECK_PATIENCE_MS 10000

/* --- Which side of a loss some files are on. --- */

static bool has_lost(const struct pg_wal_loss *loss)
{
    return loss->wall_ms != 0 && !loss->is_kept;
}

/* Files with the marker of a later epoch have come by another way, as from a restore. */
static bool predates(const struct pg_wal_loss *own, uint64_t marker, const struct pg_wal_loss *loss)
{
    return has_lost(loss) && own->wall_ms != loss->wall_ms && marker != 0 && marker <= loss->epoch;
}

static bool divides(const struct pg_wal_loss *own, uint64_t marker, const struct ha_status *primary)
{
    if (primary == NULL || primary->data == PG_DATA_UNKNOWN) {
        return own->is_kept && marker <= own->epoch;
    }
    return predates(own, marker, &primary->wal_loss) ||
           (own->wall_ms != 0 && own->wall_ms == primary->wal_loss.wall_ms &&
            own->is_kept != primary->wal_loss.is_kept);
}

/* An older version drops the loss from its record, so its clones would seem to predate it. */
bool wal_loss_divides(const struct ha_status *node, const struct ha_status *primary)
{
    return node != primary && node->member.level >= CLUSTER_LEVEL_SAFE_DEFAULTS &&
           node->data == PG_DATA_VALID && divides(&node->wal_loss, node->marker_epoch, primary);
}

bool wal_loss_divides_from_served(const struct ha *ha, const struct ha_status *node)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);

    return served != NULL && !served->standby && served->node != node->member.id &&
           wal_loss_divides(node, ha_known_status(ha, served->node));
}

/* In a standby cluster the server outside decides whose WAL counts. */
static bool has_other_primary(const struct ha *ha)
{
    const struct cluster_grant *last = &ha->cluster.last;

    return last->node != 0 && last->node != ha->self && !last->standby &&
           ha->facts.data == PG_DATA_VALID;
}

bool wal_loss_holds(const struct ha *ha)
{
    const struct pg_record *record = &ha->facts.record;

    return has_other_primary(ha) &&
           divides(
               &record->wal_loss, record->marker_epoch, ha_known_status(ha, ha->cluster.last.node));
}

/* A receiver asks for its whole current segment again. So it would overwrite the WAL that this node
 * has there before anybody has noticed a loss. */
bool wal_loss_bars_stream(const struct ha *ha)
{
    const struct ha_status *primary =
        has_other_primary(ha) ? ha_fresh_status(ha, ha->cluster.last.node) : NULL;

    return wal_loss_holds(ha) ||
           (primary != NULL && primary->is_wal_unchecked && !primary->leaving);
}

bool wal_loss_is_overruled(const struct ha *ha)
{
    const uint64_t named = request_named(ha);
    const struct ha_status *status = named == 0 ? NULL : ha_fresh_status(ha, named);

    return status != NULL && ha->cluster.phase == CLUSTER_SERVING &&
           wal_loss_divides_from_served(ha, status);
}

static bool is_better_keeper(
    const struct ha *ha, const struct ha_status *one, const struct ha_status *other)
{
    const bool is_heard = ha_fresh_status(ha, one->member.id) != NULL;

    if (one->marker_epoch != other->marker_epoch) {
        return one->marker_epoch > other->marker_epoch;
    }
    if (one->position.lsn != other->position.lsn) {
        return one->position.lsn > other->position.lsn;
    }
    if (is_heard != (ha_fresh_status(ha, other->member.id) != NULL)) {
        return is_heard;
    }
    return other->nofailover && !one->nofailover;
}

uint64_t wal_loss_find_keeper(const struct ha *ha)
{
    const struct ha_status *best = NULL;

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const uint64_t node = ha->cluster.members[i].id;
        const struct ha_status *status = node == 0 ? NULL : ha_known_status(ha, node);

        if (status != NULL && status->wal_loss.is_kept &&
            wal_loss_divides_from_served(ha, status) &&
            (best == NULL || is_better_keeper(ha, status, best))) {
            best = status;
        }
    }
    return best == NULL ? 0 : best->member.id;
}

/* --- The primary checks its starts. --- */

static void raise_had(struct ha *ha, struct pg_position position)
{
    struct ha_wal_check *check = &ha->wal_check;

    if (position.timeline == check->had.timeline && position.lsn > check->heard_lsn) {
        check->heard_lsn = position.lsn;
        check->heard_wall_ms = ha->wall_ms;
    }
}

/* A daemon that has just started has seen no WAL, and a snapshot takes the high-water mark back.
 * But the replicas still have what it wrote. */
static void note_what_others_have(struct ha *ha)
{
    const struct ha_wal_check *check = &ha->wal_check;
    const struct pg_high_water *mark = &ha->facts.high_water;
    const struct ha_status *own = ha_known_status(ha, ha->self);

    if (mark->marker_epoch == check->epoch && mark->lsn != PG_OUT_OF_REACH_LSN) {
        raise_had(ha, (struct pg_position){.timeline = mark->timeline, .lsn = mark->lsn});
    }
    for (uint32_t i = 0; i < ha->peer_count; i++) {
        const struct ha_status *status = &ha->peers[i].status;

        if (status != own && status->data == PG_DATA_VALID && status->in_recovery &&
            status->marker_epoch == check->epoch && !wal_loss_divides(status, own)) {
            raise_had(
                ha, (struct pg_position){
                        .timeline = status->position.timeline, .lsn = status->replayed_lsn});
        }
    }
}

/* A primary starts at a checkpoint at the end of its WAL. Its position tells nothing, because it
 * may have written past the replicas already. Returns where its other WAL begins; 0: it has none.
 */
static uint64_t find_loss(const struct ha *ha)
{
    const struct pg_wal_start *start = &ha->facts.wal_start;
    const struct pg_wal_loss *known = &ha->facts.record.wal_loss;
    const struct ha_wal_check *check = &ha->wal_check;
    struct pg_position had = check->had;

    /* The daemon notices a start by hand late, and a replica may have streamed from it by then. */
    if (check->heard_wall_ms < start->wall_ms) {
        had.lsn = u64_max(had.lsn, check->heard_lsn);
    }
    if (start->reset_lsn > ha->cluster.served.served_at.lsn &&
        !(has_lost(known) && known->lsn >= start->reset_lsn)) {
        return start->reset_lsn;
    }
    return had.timeline == ha->facts.position.timeline &&
                   start->checkpoint_lsn + CHECKPOINT_BYTES < had.lsn
               ? start->checkpoint_lsn
               : 0;
}

static void check_start(struct ha *ha)
{
    struct ha_wal_check *check = &ha->wal_check;
    const struct pg_wal_start *start = &ha->facts.wal_start;
    const uint64_t lsn = start->wall_ms == check->start_wall_ms ? 0 : find_loss(ha);

    if (lsn != 0) {
        check->found =
            (struct pg_wal_loss){.wall_ms = start->wall_ms, .epoch = check->epoch, .lsn = lsn};
    }
    check->start_wall_ms = start->wall_ms;
    check->had = ha->facts.position;
    check->heard_lsn = check->heard_wall_ms = 0;
    check->down_ms = 0;
}

static void watch_own_server(struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    struct ha_wal_check *check = &ha->wal_check;
    const struct cluster_grant *served = &ha->cluster.served;

    if (check->epoch != ha->cluster.last.epoch) {
        *check = (struct ha_wal_check){.epoch = ha->cluster.last.epoch, .found = check->found};
    }
    if (facts->run == PG_RUN_STOPPED && pause_stands(ha)) {
        check->down_ms = ha->now_ms;
        if (check->had.timeline == 0) {
            check->had.timeline = served->served_at.timeline;
        }
        note_what_others_have(ha);
    } else if (facts->run == PG_RUN_STARTING && check->down_ms != 0) {
        check->down_ms = ha->now_ms;
    } else if (
        facts->run == PG_RUN_UP && facts->sql_ok && !facts->in_recovery &&
        facts->wal_start.wall_ms == facts->postmaster_start_wall_ms &&
        facts->system_identifier == ha->cluster.system_identifier) {
        check_start(ha);
    }
    if (check->found.wall_ms == facts->record.wal_loss.wall_ms) {
        check->found = (struct pg_wal_loss){.wall_ms = 0};
    }
    ha->update->wal_loss = check->found;
}

/* A restore or an upgrade rebuilds the replicas itself. */
bool wal_loss_is_unchecked(const struct ha *ha)
{
    const struct ha_wal_check *check = &ha->wal_check;

    return check->epoch == ha->cluster.epoch && ha->dynamic.operation.kind[0] == '\0' &&
           (check->found.wall_ms != 0 ||
            (check->down_ms != 0 && time_since(ha->now_ms, check->down_ms) < CHECK_PATIENCE_MS));
}

void wal_loss_tick(struct ha *ha)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct pg_record *record = &ha->facts.record;
    const struct ha_status *primary;

    if (!ha_settled(ha)) {
        return;
    }
    if (last->node == ha->self && ha->cluster.served.node == ha->self &&
        !ha->cluster.served.standby && !last->standby) {
        watch_own_server(ha);
        return;
    }
    ha->wal_check = (struct ha_wal_check){.epoch = 0};
    primary = has_other_primary(ha) ? ha_known_status(ha, last->node) : NULL;
    if (primary != NULL && predates(&record->wal_loss, record->marker_epoch, &primary->wal_loss)) {
        ha->update->wal_loss = primary->wal_loss;
        ha->update->wal_loss.is_kept = true;
    }
}
