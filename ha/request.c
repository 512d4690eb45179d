/*
 * Requests for a switchover or failover: which ones are refused at once, when a request is due and
 * which node it names, and how a request ends that cannot be carried out. All of this code asks
 * choose.h whether a node may take over.
 */
#include "ha/request.h"

#include <string.h>

#include "base/assert.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/ha_impl.h"

#define PATIENCE_MS 15000 /* For what passes by itself: a standby that lags, say. */

/* An hour that is over for longer is not made up for: nobody expects the switchover any more. */
#define LATE_MS 15000

/* For the change of a leader. With PATIENCE_MS this is the time for which an operator waits. */
#define NO_LEADER_MS 5000

#define MORE "; and more"

/* A failover may lose commits. If it has waited for a majority, the node with these commits may be
 * back, and the operator has given up. Only the leader's clock is asked, as others may differ. */
static bool is_stale(const struct ha *ha)
{
    const struct cluster_request *request = &ha->cluster.request;

    return ha->raft.leader && request->kind == CLUSTER_REQUEST_FAILOVER &&
           request->set_wall_ms != 0 &&
           time_since(ha->wall_ms, request->set_wall_ms) >
               time_since(ha->now_ms, ha->led_since_ms) + NO_LEADER_MS;
}

/* In a pause nothing happens by itself. A standby cluster is not paused. */
static bool falls_into_pause(const struct ha *ha)
{
    return ha->cluster.request.scheduled_wall_ms != 0 && ha->dynamic.pause &&
           !ha->cluster.last.standby;
}

bool request_is_due(const struct ha *ha)
{
    const struct cluster_request *request = &ha->cluster.request;

    return request->kind != CLUSTER_REQUEST_NONE && request->scheduled_wall_ms <= ha->wall_ms &&
           !falls_into_pause(ha) && (request->from == 0 || request->from == ha->cluster.last.node);
}

bool request_is_late(const struct ha *ha)
{
    const uint64_t scheduled_ms = ha->cluster.request.scheduled_wall_ms;

    return scheduled_ms != 0 && time_since(ha->wall_ms, scheduled_ms) > LATE_MS;
}

uint64_t request_named(const struct ha *ha)
{
    const struct cluster_request *request = &ha->cluster.request;
    /* In a standby cluster nothing can be lost. */
    const bool decides = request->kind == CLUSTER_REQUEST_FAILOVER || ha->cluster.last.standby;

    return decides && request_is_due(ha) && !is_stale(ha) ? request->to : 0;
}

bool request_met_primary(const struct ha *ha)
{
    const struct ha_status *primary = ha_known_status(ha, ha->cluster.last.node);
    const uint64_t index = ha->cluster.request.set_index;

    return index != 0 && primary != NULL && primary->writable && primary->applied_index >= index;
}

/* Adds the reason whole, or says that there are more. False if nothing may follow. */
static bool describe(
    const struct ha *ha, uint64_t node, enum choose_why_not why_not, char *why, size_t size)
{
    const struct cluster_member *member = cluster_find(&ha->cluster, node);
    const size_t length = strlen(why);
    char reason[HA_WHY_SIZE];
    struct text text;

    text_init(&text, reason, sizeof reason);
    text_add(&text, length == 0 ? "" : "; ");
    if (member == NULL) {
        text_addf(&text, "the candidate %s", choose_why_not_text(why_not));
    } else {
        text_addf(&text, "\"%s\" %s", member->name, choose_why_not_text(why_not));
    }
    if (length + text.length + sizeof MORE <= size) {
        text_copy_cut(&why[length], size - length, reason);
        return true;
    }
    text_copy_short(&why[length], size - length, length == 0 ? reason : MORE);
    return false;
}

enum choose_why_not request_judge(
    const struct ha *ha, const struct cluster_request *request, char *why, size_t size)
{
    const enum choose_moment moment = candidates_moment(ha);
    enum choose_why_not mildest = CHOOSE_NO_MEMBER;
    struct choose_input input;
    bool has_room = true;

    ASSERT(request->kind != CLUSTER_REQUEST_NONE);
    if (request->to == 0) {
        candidates_find(ha, moment, &input);
    } else {
        candidates_begin(ha, moment, &input);
        candidates_add(ha, &input, request->to);
    }
    input.named = request->kind == CLUSTER_REQUEST_FAILOVER ? request->to : 0;
    why[0] = '\0';
    for (uint32_t i = 0; i < input.count; i++) {
        const struct choose_candidate *candidate = &input.candidates[i];
        const enum choose_why_not why_not = choose_judge(&input, candidate);

        if (why_not == CHOOSE_ELIGIBLE) {
            return why_not;
        }
        if (choose_why_not_lasts(why_not) < choose_why_not_lasts(mildest)) {
            mildest = why_not;
        }
        if (has_room && (request->to != 0 || why_not != CHOOSE_PRIMARY)) {
            has_room = describe(ha, candidate->node, why_not, why, size);
        }
    }
    if (why[0] == '\0') {
        text_copy_cut(why, size, "there is no other member");
    }
    return mildest;
}

/* Its primary is at it, and has limits of its own for that. */
static bool is_being_carried_out(const struct ha *ha)
{
    const struct ha_status *primary = ha_fresh_status(ha, ha->cluster.last.node);

    return primary != NULL && primary->stopping;
}

static void end_request(struct ha *ha, const char *why)
{
    const struct cluster_request *request = &ha->cluster.request;
    struct command command = {
        .kind = COMMAND_REQUEST_CLEAR,
        .node = request->id,
        .request = *request,
        .outcome = {.id = request->id, .code = 503},
    };
    char line[HA_WHY_SIZE];
    struct text text;

    ASSERT(request->id != 0 && why[0] != '\0');
    text_init(&text, line, sizeof line);
    text_addf(
        &text, "%s failed: %s",
        request->kind == CLUSTER_REQUEST_FAILOVER ? "Failover" : "Switchover", why);
    text_copy_short(command.outcome.text, sizeof command.outcome.text, line);
    (void)leader_propose(ha, &command);
}

static const char *why_not_begun(const struct ha *ha)
{
    const struct ha_status *primary = ha_fresh_status(ha, ha->cluster.last.node);

    return primary != NULL && primary->why_failed[0] != '\0' ? primary->why_failed
                                                             : "it could not begin in time";
}

void request_tick(struct ha *ha)
{
    const struct cluster_request *request = &ha->cluster.request;
    char why[CLUSTER_REASON_SIZE - sizeof "Switchover failed: " + 1];
    enum choose_why_not why_not;

    if (request->kind == CLUSTER_REQUEST_NONE || request->scheduled_wall_ms > ha->wall_ms ||
        ha->cluster.phase == CLUSTER_GRANTED || ha->leader.handover_ms != 0) {
        ha->leader.request_id = 0;
        return;
    }
    if (ha->leader.request_id != request->id || is_being_carried_out(ha)) {
        ha->leader.request_id = request->id;
        ha->leader.request_due_ms = ha->now_ms;
        if (is_being_carried_out(ha)) {
            return;
        }
    }
    if (falls_into_pause(ha)) {
        end_request(ha, "the cluster is paused");
        return;
    }
    if (is_stale(ha)) {
        end_request(ha, "the voters had no majority for a while: look at `list`, and ask again");
        return;
    }
    why_not = request_judge(ha, request, why, sizeof why);
    if (choose_why_not_lasts(why_not) != CHOOSE_BY_RIGHT && !request_is_late(ha) &&
        time_since(ha->now_ms, ha->leader.request_due_ms) < PATIENCE_MS) {
        return;
    }
    end_request(ha, why_not == CHOOSE_ELIGIBLE ? why_not_begun(ha) : why);
}

/* The door. */

static uint32_t refuse(char *text, size_t size, uint32_t code, const char *why)
{
    text_copy_cut(text, size, why);
    return code;
}

/* What the words say by themselves, whatever the cluster is like. */
static uint32_t check_words(
    const struct ha *ha, const struct cluster_request *request, const char *from_name,
    const char *to_name, uint64_t now_wall_ms, char *text, size_t size)
{
    const bool has_to = to_name[0] != '\0';
    const bool scheduled = request->scheduled_wall_ms != 0;

    if (request->kind == CLUSTER_REQUEST_FAILOVER && !has_to) {
        return refuse(text, size, 400, "Failover could be performed only to a specific candidate");
    }
    if (request->kind == CLUSTER_REQUEST_SWITCHOVER && from_name[0] == '\0') {
        return refuse(text, size, 400, "Switchover could be performed only from a specific leader");
    }
    if (request->kind == CLUSTER_REQUEST_FAILOVER && scheduled) {
        return refuse(text, size, 400, "Failover can't be scheduled");
    }
    if (ha->dynamic.pause && scheduled) {
        return refuse(text, size, 400, "Can't schedule switchover in the paused state");
    }
    if (ha->dynamic.pause && !has_to) {
        return refuse(
            text, size, 400,
            "Switchover is possible only to a specific candidate in a paused state");
    }
    if (has_to && text_equal_nocase(from_name, to_name)) {
        return refuse(text, size, 400, "Switchover target and source are the same");
    }
    if (scheduled && request->scheduled_wall_ms <= now_wall_ms) {
        return refuse(text, size, 422, "Cannot schedule switchover in the past");
    }
    return 0;
}

/* The refusals begin with the words of Patroni, letter for letter, because scripts look for them.
 */
static uint32_t refuse_leader(const struct ha *ha, char *text, size_t size)
{
    const uint64_t leader = cluster_grantee(&ha->cluster);
    struct text answer;

    text_init(&answer, text, size);
    text_add(&answer, "leader name does not match");
    if (leader != 0) {
        text_addf(&answer, ": the leader is \"%s\"", ha_name(ha, leader));
    }
    return 412;
}

static uint32_t refuse_candidate(const struct ha *ha, char *text, size_t size)
{
    const struct cluster *cluster = &ha->cluster;
    const char *why_unknown = cluster->epoch == 0 ? explain_no_grant(ha, ha->now_ms) : "";
    const char *comma = ": the members are ";
    struct text answer;

    text_init(&answer, text, size);
    text_add(&answer, "candidate does not exists");
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        if (cluster->members[i].id != 0) {
            text_addf(&answer, "%s%s", comma, cluster->members[i].name);
            comma = ", ";
        }
    }
    if (why_unknown[0] != '\0') {
        text_addf(&answer, "; %s", why_unknown);
    }
    return 412;
}

static bool hears_replica(const struct ha *ha)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];
        const struct ha_status *status = member->id == 0 ? NULL : ha_fresh_status(ha, member->id);

        if (status != NULL && !status->leaving && !member->witness &&
            member->id != cluster_grantee(&ha->cluster)) {
            return true;
        }
    }
    return false;
}

/* What Patroni looks at first if the request names no candidate; "" if that is in order. */
static const char *what_is_missing(const struct ha *ha)
{
    if (ha->dynamic.sync_mode == HA_SYNC_ON && (!hears_replica(ha) || sync_waits_for_nobody(ha))) {
        return "can not find sync_standby; ";
    }
    return hears_replica(ha) ? "" : "cluster does not have members except leader; ";
}

uint32_t ha_check_request(
    const struct ha *ha, enum cluster_request_kind kind, const char *from_name, const char *to_name,
    uint64_t scheduled_wall_ms, uint64_t now_wall_ms, struct cluster_request *request, char *text,
    size_t text_size)
{
    const struct cluster *cluster = &ha->cluster;
    const char *from = from_name == NULL ? "" : from_name;
    const char *to = to_name == NULL ? "" : to_name;
    const struct cluster_member *old = cluster_find_name(cluster, from);
    const struct cluster_member *new = cluster_find_name(cluster, to);
    char why[CLUSTER_MEMBERS_MAX * CLUSTER_REASON_SIZE];
    enum choose_lasts lasts;
    struct text answer;
    uint32_t code;

    *request = (struct cluster_request){.kind = kind, .scheduled_wall_ms = scheduled_wall_ms};
    code = check_words(ha, request, from, to, now_wall_ms, text, text_size);
    if (code != 0) {
        return code;
    }
    if (from[0] != '\0' && (old == NULL || old->id != cluster_grantee(cluster))) {
        return refuse_leader(ha, text, text_size);
    }
    if (to[0] != '\0' && new == NULL) {
        return refuse_candidate(ha, text, text_size);
    }
    request->from = old == NULL ? 0 : old->id;
    request->to = new == NULL ? 0 : new->id;
    lasts = choose_why_not_lasts(request_judge(ha, request, why, sizeof why));
    ASSERT(lasts == CHOOSE_PASSES || why[0] != '\0');
    if (lasts == CHOOSE_PASSES || (lasts == CHOOSE_FOR_NOW && scheduled_wall_ms != 0)) {
        return 0;
    }
    text_init(&answer, text, text_size);
    text_addf(
        &answer, "%s is not possible: %sno good candidates have been found: %s",
        kind == CLUSTER_REQUEST_FAILOVER ? "failover" : "switchover",
        request->to == 0 ? what_is_missing(ha) : "", why);
    return 412;
}
