/*
 * A planned stop of the primary, for a switchover, a restart, or because its daemon leaves: whether
 * one is wanted, and what is prepared for it while clients still write.
 */
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/member/member.h"

/* What is written in this time the stop may have to write; a wish may be no wish for a moment,
 * while a candidate lags. */
#define PREPARED_FOR_MS 10000

static bool is_prepared(const struct ha *ha)
{
    return ha->done.prepared_epoch == ha->cluster.epoch &&
           (hold_is_asked(ha) || time_since(ha->now_ms, ha->done.prepared_ms) < PREPARED_FOR_MS);
}

/* Somebody could take over in a moment. Else all clients would wait for it, or for nothing. */
static bool has_successor(const struct ha *ha)
{
    struct choose_input input;

    candidates_find_asked(ha, CHOOSE_SERVING, &ha->cluster.request, &input);
    return choose_primary(&input) != 0;
}

static bool request_may_begin(const struct ha *ha)
{
    const bool has_begun = ha->action.kind == PG_ACTION_PREPARE_STOP || is_prepared(ha);

    return request_is_due(ha) && (has_begun || !request_is_late(ha)) && has_successor(ha);
}

/* The node to which the leader would hand over. After the stop all that stream have the same WAL.
 * NULL: there is none, or this server goes on. */
static const struct cluster_member *find_successor(const struct ha *ha)
{
    const struct cluster_request *asked = request_may_begin(ha) ? &ha->cluster.request : NULL;
    struct choose_input input;

    if (ha_is_changing_kind(ha) || !(asked != NULL || ha->leaving)) {
        return NULL;
    }
    candidates_find_asked(ha, CHOOSE_SERVING, asked, &input);
    input.named = asked != NULL ? asked->to : 0;
    for (uint32_t i = 0; i < input.count; i++) {
        if (choose_judge(&input, &input.candidates[i]) == CHOOSE_ELIGIBLE) {
            input.candidates[i].position.lsn = input.last_lsn;
        }
    }
    return cluster_find(&ha->cluster, choose_primary(&input));
}

static void begin(struct ha *ha, const char *why)
{
    const struct cluster_member *next = find_successor(ha);
    const bool is_urgent = request_named(ha) != 0; /* An operator has asked for a failover. */
    struct pg_action action = {
        .kind = PG_ACTION_PREPARE_STOP,
        .epoch = ha->cluster.epoch,
        .restarts = ha->restart.wanted,
        .upstream = {.remote = ha_is_changing_kind(ha), .name = HA_REMOTE_NAME},
    };

    if (next != NULL && !is_urgent) {
        action.successor.node = next->id;
        action.successor.can_warm = next->level >= CLUSTER_LEVEL_WARM;
        text_copy_cut(action.successor.name, sizeof action.successor.name, next->name);
    }
    /* If this node cannot log in there, the others cannot either, and the preparation fails. A
     * daemon that leaves goes in any case. */
    if (action.successor.node != 0 && !ha->leaving) {
        upstream_set_server(&action.upstream, next);
    }
    ha->grant.successor = action.successor.node;
    ha->grant.successor_epoch = ha->cluster.epoch;
    action_start(ha, action, why);
}

/* It has as long as it moves on. But the service manager does not wait for a daemon for ever. */
static bool is_overdue(const struct ha *ha)
{
    const uint64_t moved_ms = u64_max(ha->actions.since_ms, ha->facts.progress_ms);

    return time_since(ha->now_ms, ha->leaving ? ha->actions.since_ms : moved_ms) >=
           HA_PREPARE_STOP_MS;
}

static void call_off(struct ha *ha, const char *why)
{
    if (ha->facts.preparing[0] != '\0') {
        action_start(
            ha, (struct pg_action){.kind = PG_ACTION_CALL_OFF, .epoch = ha->cluster.epoch}, why);
    }
}

/* In a shutdown of all nodes, the successor begins to leave a moment after the primary. */
static bool is_for_nobody(const struct ha *ha)
{
    const uint64_t node = ha->action.successor.node;
    const struct ha_status *status = node == 0 ? NULL : ha_fresh_status(ha, node);

    return node != 0 && (status == NULL || status->leaving);
}

void planned_prepare(struct ha *ha, const char *why)
{
    const bool under_way = ha->action.kind == PG_ACTION_PREPARE_STOP;

    if (is_prepared(ha) || (under_way && is_overdue(ha))) {
        if (hold_ask(ha)) {
            grantee_stop(ha, why);
        }
    } else if (!under_way) {
        begin(ha, why);
    } else if (is_for_nobody(ha)) {
        call_off(ha, "the node that was to take over has left");
    }
}

void planned_call_off(struct ha *ha)
{
    /* A candidate that only lags may be fit again in a moment. */
    if (ha->action.kind == PG_ACTION_PREPARE_STOP && (!request_is_due(ha) || is_for_nobody(ha))) {
        call_off(ha, "the stop is not wanted any more, or its candidate is gone");
    }
    if (!request_is_due(ha) && ha->actions.failed_kind == PG_ACTION_PREPARE_STOP) {
        ha->actions.failed_kind = PG_ACTION_NONE; /* That says nothing against the next request. */
    }
}

const char *planned_why_stop(const struct ha *ha)
{
    if (ha_is_changing_kind(ha)) {
        return "the cluster is to follow another one";
    }
    if (request_may_begin(ha)) {
        return "switchover";
    }
    if (ha->restart.wanted && ha->facts.start_id == ha->restart.start_id) {
        return "restart";
    }
    return ha->leaving && !leave_serves_on(ha) ? "the daemon is being stopped" : NULL;
}
