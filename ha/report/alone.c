/*
 * What people read when the other nodes have left in order, and the primary is the only voter.
 */
#include "base/name.h"
#include "ha/ha_impl.h"
#include "ha/leave.h"

static uint64_t find_only_voter(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->raft.member_count && ha_count_voters(ha) == 1; i++) {
        if (ha->raft.members[i].voter) {
            return ha->raft.members[i].id;
        }
    }
    return 0;
}

static bool is_heard(const struct ha *ha, uint64_t node)
{
    return ha_fresh_status(ha, node) != NULL;
}

uint64_t alone_find_awaited(const struct ha *ha)
{
    const uint64_t voter = find_only_voter(ha);

    return voter == ha->self || ha->raft.leader_id != 0 || is_heard(ha, voter) ? 0 : voter;
}

/* A node that left before the last one does not know that it has no vote, so the others tell it.
 * One with an older log than this node may speak of a time that is over. */
static uint64_t find_told(const struct ha *ha)
{
    uint64_t epoch = ha_log_epoch(ha);
    uint64_t awaited = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = ha_fresh_status(ha, ha->raft.members[i].id);

        if (status != NULL && status->awaited_voter != 0 && status->log_epoch >= epoch &&
            !is_heard(ha, status->awaited_voter)) {
            epoch = status->log_epoch;
            awaited = status->awaited_voter;
        }
    }
    return awaited;
}

/* After a start without a leader a node does not know what is decided, not even the names. */
static void add_name(const struct ha *ha, uint64_t node, struct text *out)
{
    const struct cluster_member *member = cluster_find(&ha->cluster, node);

    if (member != NULL) {
        text_addf(out, " \"%s\"", member->name);
        return;
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (ha->raft.members[i].id == node) {
            text_addf(out, " at %s", ha->raft.members[i].address);
        }
    }
}

bool alone_is_awaited(const struct ha *ha)
{
    return ha->raft.leader_id == 0 && find_told(ha) != 0;
}

bool alone_explain_wait(const struct ha *ha, struct text *out)
{
    if (!alone_is_awaited(ha)) {
        return false;
    }
    text_add(out, "the cluster waits for the last primary");
    add_name(ha, find_told(ha), out);
    text_add(
        out, ", which alone has a vote and may have the newest commits: start it; if it is lost "
             "for good, run `" CTL_NAME " recover` on the replica with the newest WAL");
    return true;
}

bool alone_has_only(const struct ha *ha, uint64_t primary)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        if (ha->raft.members[i].id != primary && ha_is_connected(ha, ha->raft.members[i].id)) {
            return false;
        }
    }
    return ha->raft.member_count > 1 && find_only_voter(ha) == primary;
}

void alone_explain_primary(const struct ha *ha, uint64_t primary, struct text *out)
{
    if (alone_has_only(ha, primary)) {
        text_addf(
            out, "%sit is alone, and no other node can take over: start the others",
            out->length == 0 ? "" : "; ");
    }
}
