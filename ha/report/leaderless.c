#include "ha/report/leaderless.h"

#include "ha/ha_impl.h"

bool leaderless_has_majority(const struct ha *ha)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];

        count += member->voter && ha_is_connected(ha, member->id) &&
                 ha_find_stranger(ha, member->id) == NULL;
    }
    return 2 * count > ha_count_voters(ha);
}

static bool has_hanging_disk(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);
    struct finding one;

    for (size_t at = 0; status != NULL && findings_next(&status->findings, &at, &one);) {
        if (one.code == FINDING_RAFT_DISK_HANGS) {
            return true;
        }
    }
    return false;
}

bool leaderless_waits_for_disks(const struct ha *ha)
{
    if (ha->raft.leader_id != 0 || !leaderless_has_majority(ha) || era_find_awaited(ha) != 0) {
        return false;
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (ha->raft.members[i].voter && has_hanging_disk(ha, ha->raft.members[i].id)) {
            return true;
        }
    }
    return era_is_electing(ha);
}

bool leaderless_has_member_down(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;
        const struct ha_stranger *stranger = ha_find_stranger(ha, node);

        if (!ha_is_connected(ha, node) && (stranger == NULL || !stranger->empty)) {
            return true;
        }
    }
    return false;
}
