#include "ha/repositories.h"

#include "ha/ha_impl.h"

static bool has_told_repositories(const struct ha_status *status)
{
    return status != NULL &&
           (status->backups.looked_wall_ms != 0 || status->backups.repositories[0].flags != 0);
}

/* A repository in which a member sees no backup may be new, or out of its reach. */
static void add_repositories(const struct ha_status *status, struct pg_slots *slots)
{
    if (!has_told_repositories(status)) {
        slots->knows_repositories = false;
        return;
    }
    for (uint32_t i = 1; i < PG_REPOSITORIES; i++) {
        const struct pg_repository *one = &status->backups.repositories[i];

        if (one->last_wall_ms != 0) {
            slots->repositories |= UINT32_C(1) << (i + 1);
        } else if (one->flags != 0) {
            slots->knows_repositories = false;
        }
    }
}

void ha_find_repositories(const struct ha *ha, struct pg_slots *slots)
{
    slots->repositories = 0;
    slots->knows_repositories = true;
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];

        if (member->id != 0 && member->id != ha->self && !member->witness) {
            const struct ha_status *status = ha_known_status(ha, member->id);

            if (status == NULL || !status->nofailover) {
                add_repositories(status, slots);
            }
        }
    }
}

uint32_t ha_find_lacked_repository(const struct ha *ha, uint64_t node)
{
    const struct ha_status *primary = ha_known_status(ha, ha->cluster.last.node);
    const struct ha_status *status = ha_known_status(ha, node);

    if (primary == NULL || !has_told_repositories(status)) {
        return 0;
    }
    for (uint32_t i = 1; i < PG_REPOSITORIES; i++) {
        if (primary->backups.repositories[i].flags != 0 &&
            status->backups.repositories[i].flags == 0) {
            return i + 1;
        }
    }
    return 0;
}
