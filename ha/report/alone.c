/*
 * What people read when the other nodes have left in order, and the primary is the only voter.
 */
#include "base/name.h"
#include "ha/ha_impl.h"
#include "ha/leave.h"
#include "ha/report/leaderless.h"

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

#define RECOVER "`" CTL_NAME " recover`"

/* A node with the tag novote refuses a failover. */
static void add_advice(const struct ha *ha, bool is_failover, struct text *out)
{
    const struct era_newest newest = era_find_newest(ha);
    const char *name;

    if (newest.best == NULL) {
        text_add(out, "start a node that has data, because none of the running nodes has any");
        return;
    }
    name = newest.best->member.name;
    if (is_failover && !newest.best->novote) {
        text_addf(out, "run `" CTL_NAME " failover --candidate %s`", name);
    } else {
        text_addf(out, "run " RECOVER " on \"%s\"", name);
    }
    text_addf(out, ", because \"%s\" has the newest data of the running nodes", name);
    if (newest.untold != NULL) {
        text_addf(
            out,
            "; but \"%s\" has not reported yet where its WAL ends, so wait for that if you can",
            newest.untold->member.name);
        /* A search that has failed is not repeated, and without a quorum no server is started. */
        if (newest.untold->run == PG_RUN_STOPPED) {
            text_add(out, ", unless its log says that it could not find the end of its WAL");
        }
    }
}

/* The node that began it was away for a while. The others may have served meanwhile, and they have
 * stopped at its return. While the command is still under way, the operator's choice stands. */
bool alone_is_unserved_behind(const struct ha *ha)
{
    const struct ha_status *unserved = era_find_unserved(ha);
    const struct ha_status *best = era_find_newest(ha).best;

    return unserved != NULL && best != NULL && best != unserved &&
           (unserved->era_age_ms == 0 || era_find_served_since(ha, unserved) != NULL);
}

/* It sends no status, so nobody knows what it has. And it cannot begin an era itself. */
static void add_emptied_primary(const struct ha *ha, struct text *out)
{
    const uint64_t primary = era_find_emptied_primary(ha);

    if (primary != 0) {
        text_addf(
            out,
            ". The last primary \"%s\" is running without its Raft store, so its data was not "
            "compared. If it still has its data, first read \"The last primary has lost its Raft "
            "store\" in recover.md",
            ha_name(ha, primary));
    }
}

/* Ends where the command is to follow. */
static void add_missing_votes(const struct ha *ha, struct text *out)
{
    text_add(out, "a majority of the members is running, but there is no quorum");
    if (!leaderless_has_member_down(ha)) {
        text_add(out, ", because too many voters have lost their Raft store: ");
        return;
    }
    /* The log of this node may still count votes that were given up since. */
    if (!leaderless_has_majority(ha)) {
        text_add(out, ", because too many voters are down or have lost their Raft store");
    }
    text_add(out, ": start the nodes that are down; if they are lost, ");
}

bool alone_explain_wait(const struct ha *ha, struct text *out)
{
    const uint64_t awaited = era_find_awaited(ha);

    if (alone_is_unserved_behind(ha)) {
        text_addf(
            out,
            "no node is primary, because a `failover` or `recover` without a quorum began on "
            "\"%s\" and did not finish: ",
            era_find_unserved(ha)->member.name);
        add_advice(ha, false, out);
        return true;
    }
    if (awaited != 0) {
        text_add(out, "the cluster is waiting for the last primary");
        add_name(ha, awaited, out);
        text_addf(
            out,
            ", which is the only voter and may have the newest commits: start it; if it is lost, "
            "%s",
            era_needs_failover(ha) ? "" : "start the remaining nodes, or ");
    } else if (!era_needs_failover(ha)) {
        return false;
    } else if (leaderless_waits_for_disks(ha)) {
        text_add(
            out, "a majority of the voters is running, but cannot elect a leader, because their "
                 "disks are too slow, hung or full: fix the disks that hold raft.data_dir; a "
                 "failover would need the same disks");
        return true;
    } else if (leaderless_has_majority(ha) && !leaderless_has_member_down(ha)) {
        text_add(
            out, "all nodes are running, but they have not elected a leader: check their logs, "
                 "the disks that hold raft.data_dir, and the network between them");
        return true;
    } else {
        add_missing_votes(ha, out);
    }
    add_advice(ha, era_needs_failover(ha), out);
    add_emptied_primary(ha, out);
    return true;
}

void alone_explain_newest(const struct ha *ha, struct text *out)
{
    uint32_t heard = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        heard += ha_is_connected(ha, ha->raft.members[i].id);
    }
    /* A majority elects a leader, or gets the advice above when it does not. */
    if (heard > 1 && 2 * heard <= ha->raft.member_count && !era_is_electing(ha) &&
        ha_some_epoch_served(ha)) {
        text_add(out, "; in that case ");
        add_advice(ha, false, out);
    }
}

void alone_explain_asking(const struct ha *ha, char *sentence, size_t size)
{
    const char *between = "";
    struct text text;

    text_init(&text, sentence, size);
    if (ha->alone.era_needs != 0) {
        text_add(
            &text, "a `failover` or `recover` without a quorum is in progress, and is waiting for "
                   "the other members to join; if this takes more than a minute, make sure that "
                   "the last primary is off, and repeat that command");
        return;
    }
    text_addf(
        &text,
        "\"%s\" is waiting for a majority of the members, because they may have chosen another "
        "primary while it was down. If they are permanently lost, run " RECOVER
        " on it. Otherwise start",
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

void alone_collect(const struct ha *ha, uint64_t primary, struct findings *found)
{
    const uint32_t count = ha_count_whole(ha);

    if (ha->raft.leader_id != primary || find_only_voter(ha) != primary ||
        ha_must_ask_members(ha)) {
        return;
    }
    if (alone_has_only(ha, primary)) {
        findings_add(found, FINDING_PRIMARY_ALONE);
    } else if (count > 1) {
        findings_add(
            found, FINDING_ONLY_VOTE, finding_number(count / 2 + 1), finding_number(count));
    }
}
