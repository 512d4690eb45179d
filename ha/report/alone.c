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

#define FAILOVER "`" CTL_NAME " failover`"
#define RECOVER  "`" CTL_NAME " recover`"

bool alone_explain_wait(const struct ha *ha, struct text *out)
{
    const uint64_t awaited = era_find_awaited(ha);

    if (awaited != 0) {
        text_add(out, "the cluster waits for the last primary");
        add_name(ha, awaited, out);
        text_addf(
            out,
            ", which alone has a vote and may have the newest commits: start it; if it is lost, %s",
            era_needs_failover(ha) ? "name the replica with the newest WAL in " FAILOVER
                                   : "start the other nodes that are left, or run " RECOVER
                                     " on the replica with the newest WAL");
    } else if (era_needs_failover(ha)) {
        text_add(
            out, "a majority of the members runs, but there is no quorum, because the votes are "
                 "with nodes that are down: start the nodes that are down; if these are lost, name "
                 "the node with the newest WAL in " FAILOVER);
    }
    return awaited != 0 || era_needs_failover(ha);
}

void alone_explain_asking(const struct ha *ha, char *sentence, size_t size)
{
    const char *between = "";
    struct text text;

    text_init(&text, sentence, size);
    if (ha->alone.era_needs != 0) {
        text_add(
            &text, "a `failover` or `recover` without a quorum is under way, and waits for the "
                   "other members to join it; if this takes more than a minute, make sure that the "
                   "last primary is off, and repeat that command");
        return;
    }
    text_addf(
        &text,
        "\"%s\" waits for a majority of the members, because they may have chosen another primary "
        "while it was down. If they are lost for good, run " RECOVER " on it. Otherwise start",
        ha_name(ha, ha->self));
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];

        if (ha_votes_when_whole(ha, member) && !member->answers) {
            text_add(&text, between);
            add_name(ha, member->id, &text);
            between = ",";
        }
    }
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
    const char *before = out->length == 0 ? "" : "; ";

    if (ha->raft.leader_id != primary || find_only_voter(ha) != primary ||
        ha_must_ask_members(ha)) {
        return;
    }
    if (alone_has_only(ha, primary)) {
        text_addf(out, "%sit is alone, and no other node can take over: start the others", before);
    } else if (ha_count_whole(ha) > 1) {
        text_addf(
            out,
            "%sit has the only vote until %u of the %u members run, so no other node takes over if "
            "it is lost: start the others",
            before, ha_count_whole(ha) / 2 + 1, ha_count_whole(ha));
    }
}
