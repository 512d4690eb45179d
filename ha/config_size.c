#include "ha/config_size.h"

#include "ha/ha_impl.h"

/* What a member has just said is newer than the table, which may not have it yet. */
const char *config_is_too_large_for(const struct ha *ha, const struct command *command)
{
    /* A cluster that has a large one must be able to pause, even if a member has gone back. */
    if (command->config_size < CLUSTER_SMALL_CONFIG_SIZE ||
        ha->cluster.config_size >= CLUSTER_SMALL_CONFIG_SIZE) {
        return NULL;
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t id = ha->raft.members[i].id;
        const struct ha_status *status = ha_fresh_status(ha, id);
        const struct cluster_member *member =
            status != NULL ? &status->member : cluster_find(&ha->cluster, id);

        if (member != NULL && member->level < CLUSTER_LEVEL_LARGE_CONFIG) {
            return member->name;
        }
    }
    return NULL;
}
