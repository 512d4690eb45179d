/*
 * A cluster that has lost all Raft stores continues with its last configuration. Each data
 * directory has a copy, which has no version. A running server keeps it up to date, so the copy
 * beside the newest data is the newest one.
 */
#include "base/text.h"
#include "ha/leader/leader.h"

static bool has_newer_data(const struct ha_status *a, const struct ha_status *b)
{
    if (a->marker_epoch != b->marker_epoch) {
        return a->marker_epoch > b->marker_epoch;
    }
    return a->was_primary != b->was_primary ? a->was_primary : a->position.lsn > b->position.lsn;
}

/* Only a voter can lead. A copy in an empty directory is a leftover. */
static const struct ha_status *status_with_files(const struct ha *ha, uint32_t index)
{
    const struct ha_raft_member *member = &ha->raft.members[index];
    const struct ha_status *status = ha_fresh_status(ha, member->id);

    return member->voter && status != NULL && status->data != PG_DATA_EMPTY ? status : NULL;
}

uint64_t kept_config_find_holder(const struct ha *ha)
{
    const struct ha_status *best = NULL;
    uint64_t holder = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = status_with_files(ha, i);
        const uint64_t node = ha->raft.members[i].id;

        if (status != NULL && status->has_kept_config &&
            (best == NULL || has_newer_data(status, best) ||
             (node == ha->self && !has_newer_data(best, status)))) {
            best = status;
            holder = node;
        }
    }
    return holder;
}

static bool has_silent_member(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (ha_fresh_status(ha, ha->raft.members[i].id) == NULL) {
            return true;
        }
    }
    return false;
}

bool kept_config_is_awaited(struct ha *ha)
{
    const uint64_t holder = kept_config_find_holder(ha);
    const struct ha_status *best = holder == 0 ? NULL : ha_fresh_status(ha, holder);
    char reason[HA_WHY_SIZE];

    if (has_silent_member(ha) && !first_epoch_all_have_spoken(ha)) {
        return true;
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = status_with_files(ha, i);
        const char *name = ha_name(ha, ha->raft.members[i].id);

        if (status != NULL && status->has_kept_config && status->data == PG_DATA_UNKNOWN) {
            text_print(
                reason, sizeof reason,
                "check the log of \"%s\", or stop it: it may have the last configuration, and has "
                "not examined its data yet",
                name);
        } else if (
            status != NULL && status->is_kept_config_damaged &&
            (best == NULL || status->marker_epoch > best->marker_epoch)) {
            text_print(
                reason, sizeof reason,
                "repair or delete patroni.dynamic.json on \"%s\", and restart its daemon: that "
                "file has the last configuration, and is damaged",
                name);
        } else {
            continue;
        }
        leader_say_no_grant(ha, reason);
        return true;
    }
    return false;
}
