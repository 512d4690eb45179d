/*
 * Which replication slots the server of this node should have.
 */
#include <assert.h>
#include <string.h>

#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/member/member.h"
#include "ha/repositories.h"
#include "ha/wal_loss.h"
#include "pgfiles/position.h"

#define SLOTS_EVERY_MS 5000

static_assert(CLUSTER_MEMBERS_MAX <= PG_STANDBYS_MAX, "room for the names of all members");

/* A node that never becomes primary needs slots only for replicas that stream from it. */
static bool wants_slot(const struct ha *ha, const struct ha_status *status)
{
    return cluster_grantee(&ha->cluster) == ha->self || !ha->settings.nofailover ||
           (status != NULL && text_equal(status->replicatefrom, ha->settings.member.name));
}

/* Where this member streams from. As long as it has not said so, it is the primary. */
static uint64_t find_upstream(const struct ha *ha, const struct ha_status *status)
{
    return status != NULL && status->upstream != 0 ? status->upstream
                                                   : cluster_grantee(&ha->cluster);
}

/* As the cluster has counted it. A node that hears the member knows better. */
static uint64_t absent_ms(const struct ha *ha, const struct cluster_member *member)
{
    const struct ha_status *status = ha_known_status(ha, member->id);
    const uint64_t since_ms = member->absent_wall_ms;

    /* It will never read its slot, however long it waits for `reinit`. */
    if (status != NULL && status->wal_loss.wall_ms != 0 &&
        status->state != HA_STATE_CREATING_REPLICA && wal_loss_divides_from_served(ha, status)) {
        return u64_max(time_since(ha->wall_ms, status->wal_loss.wall_ms), 1);
    }
    if (since_ms == 0 || !ha_is_absent(ha, member->id)) {
        return 0;
    }
    return since_ms < ha->wall_ms ? ha->wall_ms - since_ms : 1; /* A clock was set back. */
}

static void list_slots(const struct ha *ha, struct pg_slots *slots)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];
        const struct ha_status *status = member->id == 0 ? NULL : ha_known_status(ha, member->id);
        struct pg_slot *slot;

        if (member->id != 0 &&
            (member->id == ha->self || member->witness || (status != NULL && status->nostream))) {
            cluster_slot_name(&ha->cluster, member, slots->slotless[slots->slotless_count++]);
            continue;
        }
        if (member->id == 0 || slots->count == PG_SLOTS_MAX || !wants_slot(ha, status)) {
            continue;
        }
        slot = &slots->items[slots->count++];
        cluster_slot_name(&ha->cluster, member, slot->name);
        slot->node = member->id;
        slot->elsewhere = find_upstream(ha, status) != ha->self;
        slot->is_idle = status != NULL && !status->streaming && !status->shut_out &&
                        (status->run == PG_RUN_UP || status->run == PG_RUN_STOPPED) &&
                        ha_fresh_status(ha, member->id) != NULL;
        slot->is_full = status != NULL && status->lacks_space; /* A full disk may end its daemon. */
        slot->absent_ms = absent_ms(ha, member);
        slot->lsn = status == NULL ? 0 : status->position.lsn;
    }
}

/* True if this member streams from this node, or from one that does, as far as their tags say. */
static bool is_below(const struct ha *ha, const struct ha_status *status)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX && status != NULL; i++) {
        const struct cluster_member *above =
            status->replicatefrom[0] == '\0'
                ? NULL
                : cluster_find_name(&ha->cluster, status->replicatefrom);

        if (above != NULL && above->id == ha->self) {
            return true;
        }
        status = above == NULL ? NULL : ha_known_status(ha, above->id);
    }
    return false;
}

/* A replica gets its copies of logical slots from the server that it streams from. */
static bool may_failover_need_copies(const struct ha *ha)
{
    if (!ha->settings.nofailover) {
        return true;
    }
    for (uint32_t i = 0; i < ha->peer_count; i++) {
        const struct ha_peer *peer = &ha->peers[i];

        if (!peer->status.nofailover && peer->id != cluster_grantee(&ha->cluster) &&
            is_below(ha, &peer->status)) {
            return true;
        }
    }
    return false;
}

/* "name lsn,name lsn", as far as the status has room. Only an older primary tells no more than
 * that; see pgctl/slot_places.h. */
static void list_permanent(const char *places, struct pg_slots *slots)
{
    while (*places != '\0' && slots->count < PG_SLOTS_MAX) {
        struct pg_slot *slot = &slots->items[slots->count];
        const size_t length = strcspn(places, ",");
        char place[PG_NAME_SIZE + PG_LSN_TEXT_SIZE];
        char *lsn;

        if (length < sizeof place) {
            memcpy(place, places, length);
            place[length] = '\0';
            lsn = strchr(place, ' ');
            *slot = (struct pg_slot){.elsewhere = true};
            if (lsn != NULL && pg_lsn_parse(lsn + 1, &slot->lsn)) {
                *lsn = '\0';
                slots->count += text_copy(slot->name, sizeof slot->name, place) ? 1 : 0;
            }
        }
        places += length;
        places += *places == ',' ? 1 : 0;
    }
}

static bool same_slots(const struct pg_slots *a, const struct pg_slots *b)
{
    bool same =
        a->count == b->count && a->unarchived.timeline == b->unarchived.timeline &&
        a->unarchived.lsn == b->unarchived.lsn && text_equal(a->archive_gap, b->archive_gap) &&
        a->primary == b->primary && a->is_primary_away == b->is_primary_away &&
        a->needs_no_copies == b->needs_no_copies && a->failover_slots == b->failover_slots &&
        a->needs_feedback == b->needs_feedback && a->is_change_due == b->is_change_due &&
        a->wants_size == b->wants_size && a->times_disk == b->times_disk &&
        a->slotless_count == b->slotless_count && a->repositories == b->repositories &&
        a->knows_repositories == b->knows_repositories;

    for (uint32_t i = 0; i < a->count && same; i++) {
        same = (a->items[i].absent_ms == 0) == (b->items[i].absent_ms == 0) &&
               a->items[i].elsewhere == b->items[i].elsewhere &&
               a->items[i].is_idle == b->items[i].is_idle &&
               a->items[i].is_full == b->items[i].is_full &&
               text_equal(a->items[i].name, b->items[i].name);
    }
    return same;
}

/* Slots for the other members that run PostgreSQL, wherever one may follow from next. */
void slots_tick(struct ha *ha)
{
    struct pg_slots slots = {.count = 0};
    const struct ha_status *primary;
    const uint64_t grantee = cluster_grantee(&ha->cluster);

    if (grantee == 0 || (grantee == ha->self && ha->grant.ready_epoch != ha->cluster.epoch)) {
        return; /* Between two epochs the slots stay: the same node may go on. */
    }
    /* After a start it may have older settings yet, which do not name every slot that has to stay.
     */
    if (ha->slots_told_ms == 0 && (ha->log.tail_count > 0 || !ha_settled(ha))) {
        return;
    }
    list_slots(ha, &slots);
    primary = grantee == ha->self ? NULL : ha_known_status(ha, grantee);
    slots.primary = grantee == ha->self ? 0 : grantee;
    slots.needs_no_copies = !may_failover_need_copies(ha);
    slots.unarchived = primary != NULL ? primary->unarchived : (struct pg_position){0};
    text_copy_cut(
        slots.archive_gap, sizeof slots.archive_gap, primary != NULL ? primary->archive_gap : "");
    slots.is_primary_away = primary == NULL || !primary->writable;
    slots.failover_slots = primary != NULL ? (uint32_t)primary->failover_slots : 0;
    slots.needs_feedback =
        primary != NULL && primary->failover_slots != 0 && !primary->slots_spare_feedback;
    slots.is_change_due = request_is_due(ha);
    slots.wants_size = space_is_size_wanted(ha);
    ha_find_repositories(ha, &slots);
    slots.times_disk = slow_disks_is_time_wanted(ha);
    if (primary != NULL && !ha->settings.nofailover) {
        list_permanent(primary->permanent_slots, &slots);
    }
    if (!same_slots(&slots, &ha->slots) ||
        time_since(ha->now_ms, ha->slots_told_ms) >= SLOTS_EVERY_MS) {
        ha->slots = slots;
        ha->slots_told_ms = ha->now_ms;
        ha->update->slots_changed = true;
        ha->update->slots = slots;
    }
}
