/*
 * Calls that change the cluster or this node. Each is checked as far as this node can tell, and
 * becomes an action whose outcome is told later.
 */
#include "api/calls.h"

#include <string.h>

#include "api/passed_json.h"
#include "api/request.h"
#include "api/route.h"
#include "base/number.h"
#include "base/text.h"
#include "base/words.h"
#include "ha/events/event.h"

/* The stop, and then as long as primary_start_timeout is unless the caller says otherwise. */
#define RESTART_STOP_MS  UINT64_C(60000)
#define RESTART_START_MS UINT64_C(300000)
#define LOCAL_WAIT_MS    3000    /* To hear whether it was begun. */
#define VERDICT_WAIT_MS  30000   /* For PostgreSQL to try new settings on a busy machine. */
#define CHANGE_WAIT_MS   3500000 /* The daemon answers earlier, unless the primary prepares. */
#define PASS_WAIT_MS     2000    /* More, where another node is to tell it. */

/* Changes of the primary, and of the members: the cluster decides them. */

/* The daemon first makes this node the only voter, or refuses that. */
static void begin_era(struct exchange *exchange, enum cluster_request_kind kind, bool may_discard)
{
    struct command *command = &exchange->action->command;

    command->kind = COMMAND_RECOVERED;
    command->id = calls_new_id();
    command->node = calls_look(exchange->api).view->self;
    command->request.kind = kind;
    command->may_discard = may_discard;
    answer_later(exchange, command->id);
}

static void fail_over_without_quorum(struct exchange *exchange, const struct request_change *change)
{
    if (change->kind != CLUSTER_REQUEST_FAILOVER || change->scheduled_wall_ms != 0 ||
        change->candidate == NULL || !text_equal(change->candidate, exchange->api->conf->name)) {
        answer_sentence(
            exchange, 400,
            "\"without_quorum\" is only for a failover to the node that receives the request: send "
            "it to /members/CANDIDATE/failover, without \"leader\" and \"scheduled_at\"");
        return;
    }
    begin_era(exchange, CLUSTER_REQUEST_FAILOVER, change->discard_newer_data);
}

static void change_primary(struct exchange *exchange, enum cluster_request_kind kind)
{
    struct api *api = exchange->api;
    struct command *command = &exchange->action->command;
    struct request_change change;
    struct request_refusal refusal;

    if (!request_change_read(exchange->body, kind, &change, &refusal)) {
        answer_refusal(exchange, &refusal);
        return;
    }
    if (change.without_quorum) {
        fail_over_without_quorum(exchange, &change);
        return;
    }
    refusal.code = api->ops->check_request(
        api->owner, change.kind, change.leader, change.candidate, change.site,
        change.scheduled_wall_ms, &command->request, refusal.text, sizeof refusal.text);
    if (refusal.code == 0) {
        refusal.code = api->ops->check_successor(
            api->owner, &command->request, change.allow_different_sort_order, refusal.text,
            sizeof refusal.text);
    }
    if (refusal.code != 0) {
        answer_refusal(exchange, &refusal);
        return;
    }
    command->kind = COMMAND_REQUEST_SET;
    command->is_patient = change.prewarm;
    command->request.id = calls_new_id();
    calls_record(
        exchange, EVENT_REQUEST, command->request.id,
        change.kind == CLUSTER_REQUEST_FAILOVER ? "a failover was requested"
                                                : "a switchover was requested");
    answer_later(exchange, command->request.id);
    exchange->answer->wait_ms = CHANGE_WAIT_MS;
}

void call_switchover(struct exchange *exchange)
{
    change_primary(exchange, CLUSTER_REQUEST_SWITCHOVER);
}

void call_failover(struct exchange *exchange)
{
    change_primary(exchange, CLUSTER_REQUEST_FAILOVER);
}

/* The primary has not begun with the switchover, or still prepares it. */
static bool may_be_called_off(const struct ha_view *view)
{
    for (uint32_t i = 0; i < view->member_count; i++) {
        const struct ha_member_view *member = &view->members[i];

        if (member->leader && member->fresh && member->status.writable) {
            return view->cluster->request.kind == CLUSTER_REQUEST_SWITCHOVER &&
                   (!member->status.stopping || member->status.preparing[0] != '\0');
        }
    }
    return false;
}

void call_switchover_delete(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);
    const struct cluster_request *request = &show.view->cluster->request;
    struct command *command = &exchange->action->command;

    if (request->kind == CLUSTER_REQUEST_NONE ||
        (request->scheduled_wall_ms == 0 && !may_be_called_off(show.view))) {
        answer_sentence(exchange, 404, "no switchover is scheduled");
        return;
    }
    command->kind = COMMAND_REQUEST_CLEAR;
    command->id = calls_new_id();
    command->request = *request;
    command->outcome = (struct cluster_outcome){.id = request->id, .code = 503};
    text_copy_cut(
        command->outcome.text, sizeof command->outcome.text,
        request->scheduled_wall_ms != 0 ? "scheduled switchover deleted"
                                        : WORDS_CALLED_OFF ": the primary has not changed");
    answer_later(exchange, command->id);
}

/* How long the answer to a restart may take. */
static uint64_t restart_wait_ms(const struct ha_restart *restart)
{
    if (restart->at_wall_ms != 0) {
        return LOCAL_WAIT_MS;
    }
    return RESTART_STOP_MS + (restart->timeout_ms != 0 ? restart->timeout_ms : RESTART_START_MS);
}

/* "/members/n2/restart" is "/restart" on n2. */
void call_member(struct exchange *exchange)
{
    const struct api_call *call = exchange->call;
    const struct show show = calls_look(exchange->api);
    const char *slash = strrchr(call->path, '/');
    const struct route *route = route_find(call->route->method, slash);
    const struct cluster_member *member = NULL;
    struct request_refusal refusal;
    struct ha_restart restart = {0};
    char name[CLUSTER_NAME_SIZE];
    struct passed passed = {
        .id = calls_new_id(), .method = route->method, .path = slash, .text = call->body};

    if ((size_t)(slash - call->path) > strlen("/members/")) {
        text_copy_cut(name, sizeof name, route_rest(call->path));
        name[u64_min(sizeof name - 1, (size_t)(slash - route_rest(call->path)))] = '\0';
        member = cluster_find_name(show.view->cluster, name);
    }
    if (!route_is_for_one_node(route) || member == NULL) {
        answer_sentence(
            exchange, 404,
            "the cluster has no member of this name, or this request cannot be sent to a member");
        return;
    }
    if (route->kind == ROUTE_RESTART && !request_restart_read(exchange->body, &restart, &refusal)) {
        answer_refusal(exchange, &refusal);
        return;
    }
    exchange->answer->body = passed_print(&passed);
    if (exchange->answer->body == NULL) {
        answer_sentence(exchange, 400, "the body is not valid UTF-8");
        return;
    }
    exchange->action->kind = API_ACTION_SEND;
    exchange->action->to = member->id;
    exchange->action->text = exchange->answer->body;
    exchange->answer->wait_id = passed.id;
    exchange->answer->wait_ms =
        PASS_WAIT_MS + (route->kind == ROUTE_RESTART ? restart_wait_ms(&restart) : LOCAL_WAIT_MS);
}

void call_member_delete(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);
    const struct ha_member_view *member = show_find(&show, route_rest(exchange->call->path));
    struct command *command = &exchange->action->command;

    if (member == NULL && strchr(route_rest(exchange->call->path), '/') != NULL) {
        call_member(exchange);
        return;
    }
    if (member == NULL) {
        answer_sentence(exchange, 404, "the cluster has no member of this name");
        return;
    }
    command->kind = COMMAND_MEMBER_REMOVE;
    command->id = calls_new_id();
    command->node = member->id;
    answer_later(exchange, command->id);
}

void call_recover(struct exchange *exchange)
{
    struct request_refusal refusal;
    struct request_recover recover;

    if (!request_recover_read(exchange->body, &recover, &refusal)) {
        answer_refusal(exchange, &refusal);
        return;
    }
    exchange->action->command.is_new_cluster = recover.new_cluster;
    begin_era(exchange, CLUSTER_REQUEST_NONE, recover.discard_newer_data);
}

/* What this node does to its own PostgreSQL. */

static void act_here(struct exchange *exchange, enum ha_local_kind kind, uint64_t wait_ms)
{
    const uint64_t id = calls_new_id();

    exchange->action->kind = API_ACTION_LOCAL;
    exchange->action->local.kind = kind;
    exchange->action->local.id = id;
    exchange->answer->wait_id = id;
    exchange->answer->wait_ms = wait_ms;
}

void call_restart(struct exchange *exchange)
{
    struct ha_restart *restart = &exchange->action->local.restart;
    struct request_refusal refusal;

    if (!request_restart_read(exchange->body, restart, &refusal)) {
        answer_refusal(exchange, &refusal);
        return;
    }
    act_here(exchange, HA_LOCAL_RESTART, restart_wait_ms(restart));
}

void call_restart_delete(struct exchange *exchange)
{
    act_here(exchange, HA_LOCAL_UNSCHEDULE, LOCAL_WAIT_MS);
}

void call_reinitialize(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);
    struct request_refusal refusal;

    if (!request_reinit_read(exchange->body, &exchange->action->local, &refusal)) {
        answer_refusal(exchange, &refusal);
        return;
    }
    if (show.view->primary == 0) {
        answer_sentence(exchange, 503, "Cluster has no leader, can not reinitialize");
        return;
    }
    if (show.view->primary == show.view->self && !show.view->cluster->last.standby) {
        answer_sentence(exchange, 503, "I am the leader, can not reinitialize");
        return;
    }
    act_here(exchange, HA_LOCAL_REINIT, LOCAL_WAIT_MS);
}

/* The code is 202, as Patroni's is, and the text says if the settings were refused. The answer that
 * is made here goes out only if PostgreSQL's verdict does not come in time. */
void call_reload(struct exchange *exchange)
{
    struct request_refusal refusal;
    bool waits = false;

    if (!request_reload_read(exchange->body, &waits, &refusal)) {
        answer_refusal(exchange, &refusal);
        return;
    }
    answer_sentence(exchange, 202, "reload scheduled");
    exchange->answer->meaning = waits ? ANSWER_UNKNOWN : ANSWER_PLAIN;
    exchange->answer->may_improve = true;
    exchange->answer->wait_id = calls_new_id();
    exchange->answer->wait_ms = waits ? VERDICT_WAIT_MS : LOCAL_WAIT_MS;
    exchange->action->kind = API_ACTION_LOCAL;
    exchange->action->local.kind = HA_LOCAL_RELOAD;
}
