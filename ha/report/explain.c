/*
 * What people read if no node is primary: one sentence that says why, and what helps. Findings and
 * refusals quote it.
 */
#include "base/assert.h"
#include "base/name.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/ha_impl.h"
#include "ha/report/leaderless.h"

#define REGAIN_MAJORITY                                                                     \
    "start the nodes that are down, or fix the network; if they are permanently lost, see " \
    "`" CTL_NAME " recover --help`"

#define STEP_MS 10000

/* Only a node that still has its store can tell. */
static bool are_stores_lost(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->peer_count; i++) {
        const struct ha_status *status = ha_fresh_status(ha, ha->peers[i].id);

        if (status != NULL && status->stores_lost) {
            return true;
        }
    }
    return false;
}

/* Only the leader knows why, and it tells all others. Without a leader nothing is decided: a
 * primary keeps serving while its rounds are completed, and if there is none, no node becomes it.
 */
const char *explain_no_grant(const struct ha *ha, uint64_t now_ms)
{
    const struct ha_status *leader = ha_fresh_status(ha, ha->raft.leader_id);
    const uint64_t silent_ms = time_since(now_ms, u64_max(ha->rounds.seen_ms, ha->start_ms));

    if (ha->raft.leader) {
        return ha->leader.no_grant_reason;
    }
    if (leader != NULL) {
        return leader->no_grant_reason;
    }
    if (ha->raft.member_count == 0 && ha->admission.refusal[0] != '\0') {
        return ha->admission.refusal;
    }
    if (silent_ms < ha_ttl(ha)) {
        return "";
    }
    if (ha->settings.joins_only && ha->raft.member_count == 0) {
        return "the cluster continued without the data of this node, so this node is out of date: "
               "start the other nodes; if they are permanently lost, run `" CTL_NAME
               " recover --new-cluster --discard-newer-data`";
    }
    if (ha->raft.member_count == 0 && ha->raft.missing_partner[0] != '\0' &&
        ha->settings.waits_for_partners) {
        return "this node has no Raft store, so it is waiting for all of its partners: start them, "
               "or fix the network; if the missing ones are permanently lost or have never run, "
               "run `" CTL_NAME " recover --new-cluster`";
    }
    if (ha->raft.member_count == 0 && ha->facts.record.marker_epoch != 0) {
        return "the Raft store of this node is empty, and there is no majority to readmit it: "
               "start the nodes that are down; if most stores were lost, run \"" CTL_NAME
               " recover\" on the node with the newest data that still has its store; if all were "
               "lost, run `" CTL_NAME " recover --new-cluster`";
    }
    if (are_stores_lost(ha)) {
        return "the Raft stores of too many voters are lost or outdated: run \"" CTL_NAME
               " recover\" on the node with the newest data";
    }
    if (leaderless_has_majority(ha) && (era_is_electing(ha) || ha_some_epoch_served(ha))) {
        return "a majority of the voters is connected, and is electing a leader: if this persists, "
               "check the disks of their raft.data_dir, because each vote waits for a disk write";
    }
    /* After `setup` or `join`. Nothing is lost, so `recover` would only make a second cluster. */
    if (!ha_some_epoch_served(ha) && ha->facts.record.marker_epoch == 0) {
        return "this node is new, and no majority of the voters is connected yet: start the other "
               "nodes or let them join; if they are already running, fix the network";
    }
    if (ha->cluster.epoch == 0 && ha_some_epoch_served(ha)) {
        return "no majority of the voters is connected, so this node cannot list the members "
               "yet: " REGAIN_MAJORITY;
    }
    return "no majority of the voters is connected: " REGAIN_MAJORITY;
}

void explain_change(const struct ha *ha, bool has_leader, struct text *out)
{
    const struct cluster *cluster = &ha->cluster;
    const struct ha_status *grantee = ha_fresh_status(ha, cluster->last.node);
    const uint64_t taken_ms = time_since(ha->now_ms, ha->log.granted_ms);

    if (!has_leader) {
        text_add(
            out, era_is_electing(ha) ? "the voters are electing a leader"
                                     : "this node has not reached a majority of the voters yet");
        return;
    }
    switch (cluster->phase) {
    case CLUSTER_NONE:
        if (cluster->init_node != 0) {
            text_addf(
                out, "\"%s\" is initializing the new cluster", ha_name(ha, cluster->init_node));
        } else {
            text_add(
                out, "the cluster is new, and the nodes are checking whether one of them already "
                     "has a database; if this persists, start all of them");
        }
        return;
    case CLUSTER_REVOKED:
        text_add(out, "the next one is being chosen");
        return;
    case CLUSTER_GRANTED:
        text_addf(out, "\"%s\" is taking over", ha_name(ha, cluster->last.node));
        if (cluster->last.standby && grantee != NULL && grantee->why_failed[0] != '\0') {
            text_addf(
                out, ", but cannot follow the other cluster: %s; fix the cause%s",
                grantee->why_failed,
                grantee->data == PG_DATA_VALID
                    ? ", or run `" CTL_NAME
                      " promote-cluster` here, but only if that cluster has no primary"
                    : "");
        } else if (!cluster->last.standby && cluster->served.epoch != 0 && taken_ms >= STEP_MS) {
            text_addf(
                out,
                ", and has taken %llu s so far: check its log; if it is hung, stop its daemon, or "
                "wait for primary_start_timeout",
                (unsigned long long)(taken_ms / 1000));
        }
        return;
    case CLUSTER_SERVING:
        return;
    }
    UNREACHABLE();
}
