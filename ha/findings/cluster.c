/*
 * Why no node is primary.
 */
#include "base/text.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"

#define HELLO_MS 2000 /* The first status of a daemon that has just started. */

void collect_cluster(const struct ha *ha, uint64_t now_ms, struct findings *found)
{
    const struct cluster *cluster = &ha->cluster;
    const char *why = explain_no_grant(ha, now_ms);
    const bool has_leader = ha->raft.leader || ha_fresh_status(ha, ha->raft.leader_id) != NULL;
    char words[FINDING_TEXT_SIZE];
    struct text text;

    text_init(&text, words, sizeof words);
    if (cluster->pause_index != 0 && cluster->phase == CLUSTER_SERVING &&
        ha_silent_ms(ha, cluster->last.node) > cluster_ttl_max(cluster) + HELLO_MS) {
        findings_add(
            found, FINDING_PAUSED_PRIMARY_SILENT,
            ha->dynamic.pause ? "the cluster is paused, and its"
                              : "the pause cannot end, because the",
            ha_name(ha, cluster->last.node));
    } else if (ha->raft.shared_setting != NULL) {
        findings_add(found, FINDING_SETTING_SHARED, ha->raft.shared_setting);
    } else if (alone_explain_wait(ha, &text)) {
        findings_add(found, FINDING_NO_QUORUM, words);
    } else if (why[0] != '\0' && !has_leader) {
        if (ha->raft.member_count == 0 && ha->raft.missing_partner[0] != '\0') {
            text_addf(&text, "%s is not responding, and ", ha->raft.missing_partner);
        }
        text_add(&text, why); /* Perhaps the others have a primary. */
        alone_explain_newest(ha, &text);
        findings_add(found, FINDING_NO_QUORUM, words);
    } else if (why[0] != '\0') {
        findings_add(found, FINDING_NO_PRIMARY, why);
    } else if (cluster->phase != CLUSTER_SERVING) {
        explain_change(ha, has_leader, &text);
        findings_add(found, FINDING_NO_PRIMARY_YET, words);
    }
    if (ha->raft.foreign_partner[0] != '\0') {
        findings_add(found, FINDING_TWO_CLUSTERS, ha->raft.foreign_partner);
    }
}
