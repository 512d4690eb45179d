/*
 * What the outside asked this node for and the log has to decide: carried to whoever leads,
 * again and again under the same id, until its outcome is in the applied state.
 */
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/name.h"
#include "base/text.h"
#include "base/time.h"
#include "base/words.h"
#include "ha/ha_impl.h"
#include "ha/leader/leader.h"

#define ASK_EVERY_MS    250
#define ASK_PATIENCE_MS 20000

uint64_t asks_id(const struct command *command)
{
    return command->kind == COMMAND_REQUEST_SET ? command->request.id : command->id;
}

void asks_add(struct ha *ha, const struct command *command)
{
    struct ha_ask *ask = NULL;

    ASSERT(asks_id(command) != 0);
    for (uint32_t i = 0; i < HA_ASKS_MAX && ask == NULL; i++) {
        ask = ha->asks[i].id == 0 ? &ha->asks[i] : NULL;
    }
    if (ask == NULL || command->config_size >= CLUSTER_CONFIG_SIZE) {
        asks_reply(ha, asks_id(command), 503, "too many concurrent requests");
        return;
    }
    ask->id = asks_id(command);
    ask->since_ms = ha->now_ms;
    ask->next_send_ms = ha->now_ms;
    ask->was_sent = false;
    ask->is_called_off = false;
    ask->command = *command;
    ask->command.unpaused = command->kind == COMMAND_REQUEST_SET && !pause_is_set(ha);
    if (command->config != NULL) {
        memcpy(ask->config, command->config, command->config_size);
        ask->config[command->config_size] = '\0';
        ask->command.config = ask->config;
    }
}

/* Of the voters without this one; 0: of all. */
static bool hears_majority(const struct ha *ha, uint64_t without)
{
    uint32_t voters = 0;
    uint32_t heard = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];
        const bool counts = member->voter && member->id != without;

        voters += counts;
        heard += counts && ha_fresh_status(ha, member->id) != NULL;
    }
    return heard > voters / 2;
}

/* One that does not stream may go, so that another machine can take its place. */
static bool is_last_standby(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];

        if (member->id != 0 && !member->witness && member->id != node &&
            member->id != ha->cluster.last.node) {
            return false;
        }
    }
    return status != NULL && status->streaming;
}

/* A membership counts at once. If too few of its voters are there, it cannot be decided, and nobody
 * can take it back. */
static const char *why_keep(const struct ha *ha, uint64_t node)
{
    if (node == ha->cluster.last.node) {
        return ha->cluster.phase != CLUSTER_REVOKED
                   ? "the primary cannot be removed: first switch "
                     "over to another node with `" CTL_NAME " switchover`"
                   : "the last primary cannot be removed until another node has taken over: "
                     "`" CTL_NAME " list` shows why none has, and what to do";
    }
    if (sync_is_wanted(ha) && ha->dynamic.sync_strict && is_last_standby(ha, node)) {
        return "it is the only replica, so all commits would block: first add another replica, or "
               "run edit-config -s synchronous_mode_strict=false";
    }
    if (ha->cluster.phase == CLUSTER_REVOKED && ha->leader.no_grant_reason[0] != '\0') {
        return "a member can be removed only while there is a primary: `" CTL_NAME
               " list` shows why there is none";
    }
    return hears_majority(ha, node) ? NULL
                                    : "too few of the other voters are connected: start them, or "
                                      "first remove those that are lost";
}

/* There is no primary that could be at work on the pending request. An operator may have named the
 * wrong node in it, or have asked for a switchover. */
static bool replaces_pending(const struct ha *ha, const struct command *command)
{
    const struct cluster *cluster = &ha->cluster;
    const bool has_no_primary =
        cluster->phase == CLUSTER_REVOKED ||
        (cluster->phase == CLUSTER_SERVING && ha_fresh_status(ha, cluster->last.node) == NULL);

    return command->kind == COMMAND_REQUEST_SET &&
           command->request.kind == CLUSTER_REQUEST_FAILOVER &&
           cluster_request_stands(cluster, ha->wall_ms) &&
           cluster->request.id != command->request.id && has_no_primary && ha_settled(ha);
}

/* Leader: NULL if the command may be proposed, else why not. */
static const char *why_not(const struct ha *ha, const struct command *command)
{
    const struct cluster *cluster = &ha->cluster;

    if (ha_must_ask_members(ha) && command->kind != COMMAND_RECOVERED) {
        return "nothing was changed: too few members are reachable; `" CTL_NAME
               " list` shows what to do";
    }
    switch (command->kind) {
    case COMMAND_REQUEST_SET:
        if (cluster_request_stands(cluster, ha->wall_ms) &&
            cluster->request.id != command->request.id && !replaces_pending(ha, command)) {
            return "another switchover or failover is pending";
        }
        if (command->request.kind == CLUSTER_REQUEST_SWITCHOVER &&
            cluster_grantee(cluster) != command->request.from) {
            return "leader name does not match";
        }
        /* Rule 27: whoever asked has not looked whether the primary runs on in the pause. */
        if (command->request.kind == CLUSTER_REQUEST_FAILOVER && command->unpaused &&
            pause_is_set(ha) && cluster->request.id != command->request.id) {
            return "the cluster was paused in the meantime: check that the primary is running, and "
                   "retry";
        }
        return NULL;
    case COMMAND_MEMBER_REMOVE:
        return why_keep(ha, command->node);
    case COMMAND_REQUEST_CLEAR:
    case COMMAND_CONFIG_SET:
    case COMMAND_RECOVERED:
        return NULL;
    case COMMAND_NONE:
        return "the leader runs an older version, which does not support this request";
    case COMMAND_MEMBER_SET:
    case COMMAND_INIT:
    case COMMAND_REVOKE:
    case COMMAND_GRANT:
    case COMMAND_SERVING:
    case COMMAND_HANDOVER:
    case COMMAND_TTL_BESIDE:
    case COMMAND_TTL_ALONE:
    case COMMAND_POSITION:
    case COMMAND_SYNC_BESIDE:
    case COMMAND_SYNC_ALONE:
    case COMMAND_PAUSE:
    case COMMAND_RESUME:
    case COMMAND_OVER:
    case COMMAND_KINDS:
        break;
    }
    return "this is an internal command, which only the Raft leader may issue";
}

static void propose(struct ha *ha, const struct command *command)
{
    if (ha->update->proposal_count < HA_PROPOSALS_MAX) {
        ha->proposals[ha->update->proposal_count] = *command;
        ha->proposals[ha->update->proposal_count].wall_ms = ha->wall_ms;
        ha->update->proposal_count++;
    }
}

/* A leader loses no entry, so a second one would only give slow disks more to write. */
static bool is_in_log(const struct ha *ha, const struct command *command)
{
    for (uint32_t i = 0; i < ha->log.tail_count; i++) {
        if (ha->log.tail[i].kind == command->kind && ha->log.tail[i].ask_id == asks_id(command)) {
            return true;
        }
    }
    return false;
}

/* True if it was proposed or is void by now; false with a reason if it must not be. */
static bool lead(struct ha *ha, const struct command *command, const char **reason)
{
    ASSERT(ha->raft.leader);
    if (cluster_outcome(&ha->cluster, asks_id(command)) != NULL) {
        return true; /* It is done. The node that asks again has not applied that yet. */
    }
    *reason = why_not(ha, command);
    if (*reason != NULL) {
        return false;
    }
    if (command->kind == COMMAND_MEMBER_REMOVE) {
        /* Out of Raft's membership first; the member table follows (upkeep.c). Rule 23: no older
         * lease may run beside it. */
        if (upkeep_serves(ha) && cluster_older_is_over(&ha->cluster) &&
            ha->raft.membership_settled) {
            ha->update->remove_member = command->node;
        }
        return true;
    }
    if (is_in_log(ha, command)) {
        return true;
    }
    if (replaces_pending(ha, command)) {
        const struct cluster_request *pending = &ha->cluster.request;
        const struct command clear = {
            .kind = COMMAND_REQUEST_CLEAR,
            .request = *pending,
            .outcome = {.id = pending->id, .code = 409, .text = "replaced by another request"},
        };

        propose(ha, &clear);
    }
    propose(ha, command);
    return true;
}

void asks_forwarded(struct ha *ha, const struct ha_message *message)
{
    const char *reason;

    if (!ha->raft.leader || lead(ha, &message->command, &reason)) {
        return; /* This node does not lead. The node that asks will find the leader. */
    }
    {
        struct ha_message *refused = ha_message_new(ha, HA_MESSAGE_REFUSED, message->from);

        refused->forward_id = message->forward_id;
        refused->refusal = (struct cluster_outcome){.id = message->forward_id, .code = 412};
        text_copy_short(refused->refusal.text, sizeof refused->refusal.text, reason);
    }
}

static void end(struct ha *ha, struct ha_ask *ask, uint32_t code, const char *text)
{
    ASSERT(ask->id != 0);
    asks_reply_as(ha, ask->id, code, ask->is_called_off ? ANSWER_CALLED_OFF : ANSWER_PLAIN, text);
    ask->id = 0;
}

/* Only an operator's command has an id. The leader ends a failed request without one. */
void asks_cleared(struct ha *ha, const struct command *clear)
{
    for (uint32_t i = 0; i < HA_ASKS_MAX && clear->id != 0; i++) {
        ha->asks[i].is_called_off |= ha->asks[i].id == clear->outcome.id;
    }
}

void asks_refused(struct ha *ha, const struct ha_message *message)
{
    if (message->forward_id == 0) { /* Not a command of ours, but this node. */
        admission_refused(ha, message);
        return;
    }
    for (uint32_t i = 0; i < HA_ASKS_MAX; i++) {
        if (ha->asks[i].id != 0 && ha->asks[i].id == message->forward_id) {
            end(ha, &ha->asks[i], message->refusal.code, message->refusal.text);
        }
    }
}

/* Answers if the applied state holds the outcome. */
static bool is_decided(struct ha *ha, struct ha_ask *ask)
{
    const struct cluster *cluster = &ha->cluster;
    const struct command *command = &ask->command;
    const struct cluster_outcome *outcome = cluster_outcome(cluster, ask->id);

    if (outcome != NULL) {
        end(ha, ask, outcome->code, outcome->text);
        return true;
    }
    if (command->kind == COMMAND_REQUEST_SET && cluster->request.id == ask->id &&
        command->request.scheduled_wall_ms > ha->wall_ms) {
        end(ha, ask, 202,
            command->request.kind == CLUSTER_REQUEST_FAILOVER ? "Failover scheduled"
                                                              : "Switchover scheduled");
        return true;
    }
    if (command->kind == COMMAND_REQUEST_CLEAR && cluster->request.id != command->request.id) {
        end(ha, ask, 200, "scheduled switchover deleted");
        return true;
    }
    if (command->kind == COMMAND_MEMBER_REMOVE && cluster_find(cluster, command->node) == NULL &&
        !ha_in_raft(ha, command->node)) {
        end(ha, ask, 200, "member removed");
        return true;
    }
    return false;
}

static void send(struct ha *ha, struct ha_ask *ask)
{
    const char *reason;

    ASSERT(ask->id != 0 && ask->id == asks_id(&ask->command));
    ask->next_send_ms = ha->now_ms + ASK_EVERY_MS;
    if (ask->command.kind == COMMAND_REQUEST_SET && ha->cluster.request.id == ask->id) {
        return; /* Decided, and under way. */
    }
    ask->was_sent = ask->was_sent || ha->raft.leader_id != 0;
    if (ha->raft.leader) {
        if (!lead(ha, &ask->command, &reason)) {
            end(ha, ask, 412, reason);
        }
    } else if (ha->raft.leader_id != 0 && ha->raft.leader_id != ha->self) {
        struct ha_message *message = ha_message_new(ha, HA_MESSAGE_FORWARD, ha->raft.leader_id);

        message->forward_id = ask->id;
        message->command = ask->command;
    }
}

#define IF_LOST "; if they are permanently lost, see `" CTL_NAME " recover --help`"

/* The node that left first still counts votes that were given up since. */
static bool may_be_decided(const struct ha *ha)
{
    return hears_majority(ha, 0) && era_find_awaited(ha) == 0 && !era_needs_failover(ha);
}

static const char *why_unknown(const struct ha *ha, const struct ha_ask *ask)
{
    if (may_be_decided(ha) || (era_needs_failover(ha) && ask->was_sent)) {
        return WORDS_UNKNOWN
            ": the change may still take effect, so check whether it did before you repeat it";
    }
    if (era_needs_failover(ha)) {
        return "nothing was changed: the running members cannot elect a leader; `" CTL_NAME
               " list` shows what to do";
    }
    return ask->was_sent ? WORDS_UNKNOWN
               ", the change may still take effect: no majority of the voters is connected; start "
               "the nodes that are down, or fix the network" IF_LOST
                         : "nothing was changed: no majority of the voters is connected; start the "
                           "nodes that are down, or fix the network" IF_LOST;
}

/* A failover may lose commits, and the node that brings the majority back may have them. */
static bool is_given_up(const struct ha *ha, const struct ha_ask *ask)
{
    const bool is_failover = ask->command.kind == COMMAND_REQUEST_SET &&
                             ask->command.request.kind == CLUSTER_REQUEST_FAILOVER;

    return time_since(ha->now_ms, ask->since_ms) > ASK_PATIENCE_MS ||
           (is_failover && ha->cluster.request.id != ask->id && ha->raft.leader_id == 0 &&
            !may_be_decided(ha));
}

void asks_tick(struct ha *ha)
{
    for (uint32_t i = 0; i < HA_ASKS_MAX; i++) {
        struct ha_ask *ask = &ha->asks[i];

        if (ask->id == 0 || is_decided(ha, ask)) {
            continue;
        }
        if (ha->cluster.request.id == ask->id && request_is_being_carried_out(ha)) {
            ask->since_ms = ha->now_ms;
        }
        if (is_given_up(ha, ask)) {
            asks_reply_as(
                ha, ask->id, 503,
                ask->was_sent || may_be_decided(ha) ? ANSWER_UNKNOWN : ANSWER_PLAIN,
                why_unknown(ha, ask));
            ask->id = 0;
        } else if (ha->now_ms >= ask->next_send_ms) {
            send(ha, ask);
        }
    }
}
