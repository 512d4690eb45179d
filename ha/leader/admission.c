/*
 * Which nodes may join. The leader refuses the others, and the node says why.
 *
 * No two members have the same name or the same addresses. A settings file that was copied and not
 * changed everywhere would make a member that nobody sees in the table, or one whose clients and
 * replicas reach another node. And no new member runs a version older than the previous
 * release: as a leader or primary it would break promises that it does not know. A full
 * cluster takes no new member at all.
 */
#include <stdio.h>

#include "base/name.h"
#include "base/revision.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/leader/leader.h"

#define TELL_EVERY_MS  5000
#define AGAIN_AFTER_MS 60000 /* The same line in the log of the refused node. */

/* As HTTP, like all codes of outcomes. */
#define CODE_TAKEN   409
#define CODE_TOO_OLD 426
#define CODE_FULL    507

/* The member that has what the node claims; NULL: none. */
static const struct cluster_member *find_rival(
    const struct ha *ha, uint64_t node, const uint64_t wanted[CLUSTER_CLAIMS],
    enum cluster_claim *which)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];
        uint64_t claims[CLUSTER_CLAIMS];

        cluster_member_claims(member, claims);
        for (uint32_t j = 0; member->id != 0 && member->id != node && j < CLUSTER_CLAIMS; j++) {
            if (wanted[j] != 0 && wanted[j] == claims[j]) {
                *which = (enum cluster_claim)j;
                return member;
            }
        }
    }
    return NULL;
}

static const char *remedy(uint32_t code)
{
    if (code == CODE_FULL) {
        return "remove another member first: " CTL_NAME " member remove NAME";
    }
    return code == CODE_TOO_OLD
               ? "install the version that the other nodes have"
               : "set a unique value in this node's settings and restart its daemon, or, if this "
                 "node replaces that member, remove the old one first: " CTL_NAME
                 " member remove NAME";
}

static void note_refusal(struct ha *ha, uint64_t leader, uint32_t code, const char *text)
{
    (void)snprintf(
        ha->admission.refusal, sizeof ha->admission.refusal,
        "the cluster refuses this node: %s; %s", text, remedy(code));
    if (ha->admission.not_admitted_ms != 0 &&
        time_since(ha->now_ms, ha->admission.not_admitted_ms) < AGAIN_AFTER_MS) {
        return;
    }
    ha->admission.not_admitted_ms = ha->now_ms;
    ha_note(ha, HA_NOTE_NOT_ADMITTED, 0, leader, "%s; %s", text, remedy(code));
}

static void tell(struct ha *ha, uint64_t node, uint32_t code, const char *text)
{
    struct ha_message *message;

    if (node == ha->self) { /* A member that came back with the name of another one still leads. */
        note_refusal(ha, node, code, text);
        return;
    }
    if (ha->admission.refused_node == node &&
        time_since(ha->now_ms, ha->admission.refused_ms) < TELL_EVERY_MS) {
        return;
    }
    if (ha->admission.refused_node != node) { /* Once is enough in the log of the leader. */
        ha_note(ha, HA_NOTE_MEMBER_CHANGE, 0, node, "a node is refused: %s", text);
    }
    ha->admission.refused_node = node;
    ha->admission.refused_ms = ha->now_ms;
    message = ha_message_new(ha, HA_MESSAGE_REFUSED, node);
    message->refusal.code = code;
    text_copy_short(message->refusal.text, sizeof message->refusal.text, text);
}

bool admission_refuses(struct ha *ha, uint64_t node, const uint64_t claims[CLUSTER_CLAIMS])
{
    enum cluster_claim which = CLUSTER_CLAIM_NAME;
    const struct cluster_member *rival = find_rival(ha, node, claims, &which);
    char text[CLUSTER_REASON_SIZE];

    if (rival == NULL && ha->raft.member_count == CLUSTER_MEMBERS_MAX && !ha_in_raft(ha, node)) {
        (void)snprintf(text, sizeof text, "a cluster has at most %d members", CLUSTER_MEMBERS_MAX);
        tell(ha, node, CODE_FULL, text);
        return true;
    }
    if (rival == NULL) {
        return false;
    }
    text_print(
        text, sizeof text, "its %s is already used by member \"%s\"", cluster_claim_name(which),
        rival->name);
    tell(ha, node, CODE_TAKEN, text);
    return true;
}

bool admission_is_too_old(struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);
    const bool is_new = !ha_is_voter(ha, node) && cluster_find(&ha->cluster, node) == NULL;
    const bool is_too_old = is_new && status != NULL && product_is_too_old(status->version);

    if (is_too_old) {
        tell(ha, node, CODE_TOO_OLD, "it runs an older version than this cluster requires");
    }
    return is_too_old;
}

void admission_refused(struct ha *ha, const struct ha_message *message)
{
    note_refusal(ha, message->from, message->refusal.code, message->refusal.text);
}
