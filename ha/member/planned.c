/*
 * A planned stop of the primary, for a switchover, a restart, or because its daemon leaves: whether
 * one is wanted, and what is prepared for it while clients still write.
 */
#include <string.h>

#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/member/member.h"
#include "ha/rules/replay.h"
#include "ha/wal_loss.h"

/* What is written in this time the stop may have to write; a wish may be no wish for a moment,
 * while a candidate lags. */
#define PREPARED_FOR_MS 10000

#define LEAVING_MS 5000  /* `docker stop` kills after 10 s. */
#define REQUEST_MS 12000 /* Patroni answers within 20 s, and its clients count on that. */

static bool is_prepared(const struct ha *ha)
{
    return ha->done.prepared_epoch == ha->cluster.epoch &&
           (hold_is_asked(ha) || logins_precede_stop(ha) ||
            time_since(ha->now_ms, ha->done.prepared_ms) < PREPARED_FOR_MS);
}

/* Somebody could take over in a moment. Else all clients would wait for it, or for nothing. */
static bool has_successor(const struct ha *ha)
{
    struct choose_input input;

    candidates_find_asked(ha, CHOOSE_SERVING, &ha->cluster.request, &input);
    return choose_primary(&input) != 0;
}

/* Under load a candidate lags for a moment now and then. The stop was due when the logins began to
 * wait, so only the loss of its successor calls it off. */
static bool is_stop_due(const struct ha *ha)
{
    return logins_delay_stop(ha) && ha->grant.successor_epoch == ha->cluster.epoch &&
           ha->grant.successor != 0 && ha_stays(ha, ha->grant.successor);
}

static bool request_may_begin(const struct ha *ha)
{
    const bool has_begun = ha->action.kind == PG_ACTION_PREPARE_STOP || is_prepared(ha);

    return request_is_due(ha) && (has_begun || !request_is_late(ha)) &&
           (is_stop_due(ha) || has_successor(ha));
}

/* The node to which the leader would hand over. After the stop all that stream have the same WAL.
 * NULL: there is none, or this server goes on. */
static const struct cluster_member *find_successor(const struct ha *ha)
{
    const bool follows_request =
        request_may_begin(ha) &&
        !(ha->leaving && request_is_slower_than_others(ha, CHOOSE_SERVING));
    const struct cluster_request *asked = follows_request ? &ha->cluster.request : NULL;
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

/* Nobody waits for the answer to a scheduled request. */
static bool is_patient(const struct ha *ha, const struct cluster_request *request)
{
    for (uint32_t i = 0; i < ha->peer_count; i++) {
        if (ha->peers[i].status.patient_request == request->id) {
            return true;
        }
    }
    return request->scheduled_wall_ms != 0;
}

/* The end of the time that the caller has given; 0: it has any time. */
static uint64_t find_until_ms(const struct ha *ha)
{
    const struct cluster_request *request = &ha->cluster.request;

    if (ha->leaving) {
        return ha->leaving_ms + LEAVING_MS;
    }
    if (!request_is_due(ha) || is_patient(ha, request)) {
        return 0;
    }
    return ha->now_ms + time_since(REQUEST_MS, time_since(ha->wall_ms, request->set_wall_ms));
}

/* True if the preparation was begun with another time. before_stop is not interrupted for that. */
static bool has_other_time(const struct ha *ha)
{
    const uint64_t until_ms = find_until_ms(ha);

    return ha->facts.preparing[0] != '\0' && ((until_ms == 0) != (ha->action.until_ms == 0) ||
                                              (ha->leaving && until_ms < ha->action.until_ms) ||
                                              ha->leaves_at_once != ha->action.hurries);
}

static uint64_t find_held_rate(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_known_status(ha, node);

    if (status == NULL || !(status->replay_held || status->replay_paused)) {
        return 0;
    }
    return status->replay_rate != 0 ? status->replay_rate : REPLAY_ASSUMED_RATE;
}

static bool can_archive(const struct ha *ha, const struct cluster_member *member)
{
    const struct ha_status *status = ha_known_status(ha, member->id);

    return status != NULL && strstr(status->pending_restart_reason, "archive_mode") == NULL;
}

static void begin(struct ha *ha, const char *why)
{
    const struct cluster_member *next = find_successor(ha);
    const bool is_urgent = request_named(ha) != 0; /* An operator has asked for a failover. */
    struct pg_action action = {
        .kind = PG_ACTION_PREPARE_STOP,
        .epoch = ha->cluster.epoch,
        .restarts = ha->restart.wanted,
        .hurries = ha->leaves_at_once,
        .until_ms = find_until_ms(ha),
        .upstream = {.remote = ha_is_changing_kind(ha), .name = HA_REMOTE_NAME},
    };

    if (next != NULL && !is_urgent) {
        action.successor.node = next->id;
        action.successor.can_archive = can_archive(ha, next);
        action.successor.held_rate = find_held_rate(ha, next->id);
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
        if (logins_hold(ha, HA_PORT_POOLER) && hold_ask(ha) && logins_hold(ha, HA_PORT_SERVER)) {
            grantee_stop(ha, why);
        }
    } else if (!under_way || has_other_time(ha)) {
        begin(ha, why);
    } else if (is_for_nobody(ha)) {
        call_off(ha, "the node that was to take over has left");
    }
}

void planned_call_off(struct ha *ha)
{
    /* A candidate that only lags may be fit again in a moment. */
    if (ha->action.kind == PG_ACTION_PREPARE_STOP && (!request_is_due(ha) || is_for_nobody(ha))) {
        call_off(ha, "the stop is no longer needed, or its candidate is gone");
    }
    if (!request_is_due(ha) && ha->actions.failed_kind == PG_ACTION_PREPARE_STOP) {
        ha->actions.failed_kind = PG_ACTION_NONE; /* That says nothing against the next request. */
    }
}

const char *planned_why_stop(const struct ha *ha)
{
    if (ha_is_changing_kind(ha)) {
        return "the cluster becomes a standby cluster";
    }
    if (wal_loss_is_overruled(ha)) {
        return "failover requested";
    }
    if (request_may_begin(ha)) {
        return "switchover";
    }
    if (ha->restart.wanted && ha->facts.start_id == ha->restart.start_id) {
        return "restart";
    }
    return ha->leaving && !leave_serves_on(ha) ? "the daemon is being stopped" : NULL;
}
