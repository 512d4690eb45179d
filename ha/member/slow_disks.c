/*
 * Storage that is slow on all machines is no reason to replace the primary, or to kill it.
 *
 * A primary whose test commit takes too long times small syncs on its disk. If they are slow, the
 * standbys time theirs too. The primary is excused while its commits still complete and no standby
 * is clearly quicker. Whatever is not known excuses nothing.
 */
#include "base/number.h"
#include "base/time.h"
#include "ha/member/member.h"

#define SLOW_MS 1000
#define QUICKER 2 /* A disk that is so many times as quick is worth a failover. */

/* A new WAL segment costs four syncs, during which nothing is flushed. A test login and its commit
 * may each have to wait for some of those. */
#define FLUSH_SYNCS  6
#define COMMIT_SYNCS 20
#define COMMIT_MS    240000 /* However slow the disks are. */

uint64_t slow_disks_own_ms(const struct ha *ha)
{
    const uint64_t began_ms = ha->facts.disk_sync_began_ms;

    return u64_max(
        ha->facts.disk_sync_took_ms, began_ms == 0 ? 0 : time_since(ha->now_ms, began_ms));
}

bool slow_disks_is_time_wanted(const struct ha *ha)
{
    const struct ha_status *primary = ha_fresh_status(ha, cluster_grantee(&ha->cluster));

    return !ha_is_granted(ha) && primary != NULL && primary->disk_sync_ms >= SLOW_MS;
}

/* Only a sync that has ended sets the limits, so a disk that hangs does not extend them. */
static bool commits_complete(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    const uint64_t waited_ms =
        time_since(ha->now_ms, u64_max(facts->unfit_since_ms, facts->probe_committed_ms));

    return facts->wal_stood_ms < FLUSH_SYNCS * facts->disk_sync_took_ms &&
           waited_ms < u64_min(COMMIT_SYNCS * facts->disk_sync_took_ms, COMMIT_MS);
}

static bool may_have_quicker_standby(const struct ha *ha)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const uint64_t id = ha->cluster.members[i].id;
        const struct ha_status *status = id == 0 || id == ha->self ? NULL : ha_fresh_status(ha, id);

        if (status != NULL && status->run == PG_RUN_UP && !status->nofailover &&
            QUICKER * status->disk_sync_ms < slow_disks_own_ms(ha)) {
            return true;
        }
    }
    return false;
}

bool slow_disks_excuse(const struct ha *ha)
{
    return ha_is_mine(ha) && ha->facts.unfit == PG_UNFIT_SILENT &&
           ha->facts.disk_sync_took_ms >= SLOW_MS && commits_complete(ha) &&
           !(may_have_quicker_standby(ha) && candidates_have_replacement(ha));
}
