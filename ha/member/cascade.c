/*
 * Cascading replication: from which server a replica streams if its tag `replicatefrom` names one.
 *
 * It streams from the member with this name while that one follows the primary and has all that may
 * be copied from it, else from the primary. Epochs, pledges and the line of WAL are as for every
 * other standby: only the bytes take another way. So nothing depends on the member in between, and
 * commits wait for a node with this tag only while it has no other replica to stream from.
 *
 * Tags can name each other in a circle. Then every node in it streams from the primary.
 */
#include "base/text.h"
#include "base/time.h"
#include "ha/member/member.h"

/* The member in between may restart or connect again in this time. */
#define PATIENCE_MS 3000

/* A replica that gets no WAL from it goes back to the primary, and stays there for a while. */
#define STARVED_MS 10000
#define AGAIN_MS   60000

/* The member in between streams from a new primary by then. */
#define FOLLOW_MS 5000

/* Between the two the receiver begins with its segment again. */
#define NEAR_BYTES ((uint64_t)16 * 1024 * 1024)

static const struct cluster_member *tagged_by(const struct ha *ha, const char *name)
{
    return name[0] == '\0' ? NULL : cluster_find_name(&ha->cluster, name);
}

/* From tag to tag up to the primary, or to a node without this tag. */
static bool is_in_circle(const struct ha *ha, const struct cluster_member *above)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX && above != NULL; i++) {
        const struct ha_status *status = ha_known_status(ha, above->id);

        if (above->id == ha->self) {
            return true;
        }
        above = status == NULL || above->id == cluster_grantee(&ha->cluster)
                    ? NULL
                    : tagged_by(ha, status->replicatefrom);
    }
    return false;
}

/* Nobody can be asked whether the archive has a gap, or only gets no segment of an idle primary. */
static bool waits_for_archive(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const bool is_behind = facts->run == PG_RUN_UP && facts->restores_wal &&
                           facts->position.timeline < ha->cluster.last.served_at.timeline;

    return ha->settings.nostream && ha->done.followed_epoch == ha->cluster.epoch &&
           time_since(ha->now_ms, ha->done.followed_ms) >= STARVED_MS &&
           (is_behind || (facts->run == PG_RUN_STARTING &&
                          time_since(ha->now_ms, facts->progress_ms) >= STARVED_MS));
}

/* Why a tag of this node has no effect, or keeps WAL from it; nothing if all is well. */
void cascade_collect(const struct ha *ha, struct findings *found)
{
    const char *name = ha->settings.replicatefrom;
    const struct cluster_member *above = tagged_by(ha, name);

    if (ha->cluster.phase != CLUSTER_SERVING || ha_is_granted(ha)) {
        return;
    }
    if (name[0] != '\0' && (above == NULL || above->witness)) {
        findings_add(
            found, FINDING_UPSTREAM_UNKNOWN, name,
            above == NULL ? "which is not a member" : "which is a witness");
    } else if (name[0] != '\0' && is_in_circle(ha, above)) {
        findings_add(found, FINDING_UPSTREAM_UNKNOWN, name, "and these tags form a loop");
    }
    if (ha->settings.nostream && !ha->facts.restores_wal && pg_is_streaming(&ha->facts)) {
        findings_add(found, FINDING_NOSTREAM_IN_VAIN);
    } else if (waits_for_archive(ha)) {
        findings_add(found, FINDING_WAITS_FOR_ARCHIVE);
    }
}

/* It follows the primary of this epoch and has its first commit. */
bool cascade_is_source(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);

    return node != ha->self && status != NULL && !status->leaving &&
           status->data == PG_DATA_VALID && status->run == PG_RUN_UP && status->in_recovery &&
           status->streaming && status->follows_epoch == ha->cluster.epoch &&
           status->marker_epoch == ha->cluster.epoch;
}

static bool is_near(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);

    return status != NULL && ha->facts.position.lsn <= status->position.lsn + NEAR_BYTES;
}

/* True if this replica follows another one. */
static bool cascades(const struct ha *ha)
{
    return ha->done.followed_epoch == ha->cluster.epoch && ha->done.followed.node != 0 &&
           ha->done.followed.node != cluster_grantee(&ha->cluster);
}

bool cascade_is_wanted(const struct ha *ha)
{
    const struct cluster_member *above = tagged_by(ha, ha->settings.replicatefrom);
    const bool is_changing = ha->cluster.phase != CLUSTER_SERVING ||
                             time_since(ha->now_ms, ha->log.phase_since_ms) < FOLLOW_MS;

    if (above == NULL || above->witness || above->id == ha->cluster.last.node ||
        is_in_circle(ha, above)) {
        return false;
    }
    return cascades(ha) || cascade_is_source(ha, above->id) ||
           (is_changing && ha_fresh_status(ha, above->id) != NULL && !sync_waits_for(ha, ha->self));
}

void cascade_tick(struct ha *ha)
{
    struct ha_cascade *cascade = &ha->cascade;
    const bool streams = pg_is_streaming(&ha->facts);

    time_watch(
        &cascade->lost_ms, cascades(ha) && !cascade_is_source(ha, ha->done.followed.node),
        ha->now_ms);
    time_watch(
        &cascade->starved_ms, cascades(ha) && (!streams || ha->facts.wal_missing), ha->now_ms);
    if (ha->facts.wal_missing && cascades(ha)) {
        cascade->left_ms = ha->now_ms;
    }
    if (time_has_lasted(cascade->starved_ms, STARVED_MS, ha->now_ms)) {
        cascade->left_ms = ha->now_ms;
    }
}

uint64_t cascade_choose(const struct ha *ha)
{
    const struct ha_cascade *cascade = &ha->cascade;
    const uint64_t primary = cluster_grantee(&ha->cluster);
    const struct cluster_member *above = tagged_by(ha, ha->settings.replicatefrom);
    const bool was_left =
        cascade->left_ms != 0 && time_since(ha->now_ms, cascade->left_ms) < AGAIN_MS;

    if (above == NULL || above->witness || above->id == primary || was_left ||
        is_in_circle(ha, above) || sync_waits_for(ha, ha->self)) {
        return primary;
    }
    if (cascades(ha) && ha->done.followed.node == above->id) {
        return cascade->lost_ms != 0 && time_since(ha->now_ms, cascade->lost_ms) >= PATIENCE_MS
                   ? primary
                   : above->id;
    }
    return cascade_is_source(ha, above->id) && is_near(ha, above->id) ? above->id : primary;
}
