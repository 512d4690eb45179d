/*
 * Requests for a switchover or failover: when a request is due and which node it names, and how a
 * request ends that cannot be carried out. All of this code asks choose.h whether a node may take
 * over.
 */
#include <string.h>

#include "base/assert.h"
#include "base/number.h"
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

/* A scheduled switchover outlasts restarts of the primary, and ends when it is late. */
static bool is_switchover_for_now(const struct cluster_request *request)
{
    return request->kind == CLUSTER_REQUEST_SWITCHOVER && request->scheduled_wall_ms == 0 &&
           request->granted_epoch == 0;
}

/* The primary was started anew, after a power cut say. Its caller has gone, maybe hours ago. */
static bool is_of_older_epoch(const struct cluster *cluster)
{
    return is_switchover_for_now(&cluster->request) && cluster->request.set_index != 0 &&
           cluster->request.set_index < cluster->last.grant_index;
}

/* Nobody expects the switchover when that node is back. */
static bool has_lost_candidate(const struct ha *ha, enum choose_why_not why_not)
{
    const struct cluster_request *request = &ha->cluster.request;

    return is_switchover_for_now(request) && request->to != 0 &&
           ha->cluster.phase == CLUSTER_SERVING &&
           (why_not == CHOOSE_LEAVING ||
            u64_min(ha_silent_ms(ha, request->to), time_since(ha->now_ms, ha->led_since_ms)) >=
                ha_ttl(ha));
}

bool request_is_due(const struct ha *ha)
{
    const struct cluster_request *request = &ha->cluster.request;

    return request->kind != CLUSTER_REQUEST_NONE && request->scheduled_wall_ms <= ha->wall_ms &&
           !falls_into_pause(ha) && !is_of_older_epoch(&ha->cluster) &&
           (request->from == 0 || request->from == ha->cluster.last.node);
}

bool request_is_late(const struct ha *ha)
{
    const uint64_t scheduled_ms = ha->cluster.request.scheduled_wall_ms;

    return scheduled_ms != 0 && time_since(ha->wall_ms, scheduled_ms) > LATE_MS;
}

bool request_allows(const struct ha *ha, const struct cluster_request *request, uint64_t node)
{
    return request == NULL ||
           ((request->to == 0 || request->to == node) &&
            (request->site[0] == '\0' || text_equal(request->site, ha_site(ha, node))));
}

bool request_is_slower_than_others(const struct ha *ha, enum choose_moment moment)
{
    const struct cluster_request *request = &ha->cluster.request;
    struct choose_input input;
    bool allows_slow = false;
    bool other_is_ready = false;

    if (request->kind != CLUSTER_REQUEST_SWITCHOVER) {
        return false;
    }
    candidates_find(ha, moment, &input);
    for (uint32_t i = 0; i < input.count; i++) {
        const struct choose_candidate *candidate = &input.candidates[i];
        const enum choose_why_not why_not = choose_judge(&input, candidate);

        if (why_not != CHOOSE_ELIGIBLE && why_not != CHOOSE_INCOMPLETE) {
            continue;
        }
        if (!request_allows(ha, request, candidate->node)) {
            other_is_ready = other_is_ready || !candidate->replays_long;
        } else if (candidate->replays_long) {
            allows_slow = true;
        } else {
            return false;
        }
    }
    return allows_slow && other_is_ready;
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
    candidates_find_asked(ha, moment, request, &input);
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
        text_copy_cut(
            why, size,
            request->site[0] == '\0' ? "there is no other member"
                                     : "there is no other member in that site");
    }
    return mildest;
}

bool request_is_being_carried_out(const struct ha *ha)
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

    return primary != NULL && primary->why_failed[0] != '\0'
               ? primary->why_failed
               : "it could not begin in time, and the primary has not changed: check `list`, and "
                 "retry";
}

/* A slot whose consumer confirms nothing may never get its copy, so this says how to continue. */
static void describe_slots(const struct ha *ha, char *why, size_t size)
{
    static const char help[] =
        "usable copy of a logical slot yet; see `list`, and run its consumer or drop it";
    const uint64_t to = ha->cluster.request.to;

    if (to == 0) {
        text_print(why, size, "no replica has a %s", help);
    } else {
        text_print(why, size, "\"%s\" has no %s", ha_name(ha, to), help);
    }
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
    if (ha->leader.request_id != request->id || request_is_being_carried_out(ha)) {
        ha->leader.request_id = request->id;
        ha->leader.request_due_ms = ha->now_ms;
        if (request_is_being_carried_out(ha)) {
            return;
        }
    }
    if (falls_into_pause(ha)) {
        end_request(ha, "the cluster is paused");
        return;
    }
    if (is_stale(ha)) {
        end_request(ha, "the voters had no majority for a while: check `list`, and retry");
        return;
    }
    if (is_of_older_epoch(&ha->cluster)) {
        end_request(ha, "the primary was interrupted in the meantime: check `list`, and retry");
        return;
    }
    why_not = request_judge(ha, request, why, sizeof why);
    if (choose_why_not_lasts(why_not) != CHOOSE_BY_RIGHT && !request_is_late(ha) &&
        !has_lost_candidate(ha, why_not) &&
        time_since(ha->now_ms, ha->leader.request_due_ms) < PATIENCE_MS) {
        return;
    }
    if (why_not == CHOOSE_NO_SLOTS) {
        describe_slots(ha, why, sizeof why);
    }
    end_request(ha, why_not == CHOOSE_ELIGIBLE ? why_not_begun(ha) : why);
}

bool request_holds_back(const struct ha *ha, const struct ha_status *status)
{
    const struct cluster_request *request = &ha->cluster.request;

    return request_is_due(ha) && !request_allows(ha, request, status->member.id) &&
           status->applied_index >= request->set_index;
}
