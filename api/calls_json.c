/*
 * The way of a call: its body is read, the function that the table names answers it, and an
 * action that has to be decided first is handed to the daemon by api_start().
 */
#include "api/calls.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/history_json.h"
#include "api/route.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/clock_sys.h"
#include "base/text.h"
#include "conf/tree_json.h"

/* The cluster gives up after 20 s by itself, and says why. */
#define ASK_WAIT_MS 22000

static void (*const calls[])(struct exchange *exchange) = {
    [ROUTE_PATRONI] = call_patroni,
    [ROUTE_CLUSTER] = call_cluster,
    [ROUTE_HISTORY] = call_history,
    [ROUTE_LOST] = call_lost,
    [ROUTE_FORECAST] = call_forecast,
    [ROUTE_EVENTS] = call_events,
    [ROUTE_ACKNOWLEDGE] = call_acknowledge,
    [ROUTE_LAG] = call_lag,
    [ROUTE_STATE] = call_state,
    [ROUTE_FINDINGS] = call_findings,
    [ROUTE_METRICS] = call_metrics,
    [ROUTE_FAILSAFE] = call_failsafe,
    [ROUTE_CONFIG] = call_config_get,
    [ROUTE_CONFIG_PATCH] = call_config_patch,
    [ROUTE_CONFIG_PUT] = call_config_put,
    [ROUTE_SWITCHOVER] = call_switchover,
    [ROUTE_SWITCHOVER_DELETE] = call_switchover_delete,
    [ROUTE_FAILOVER] = call_failover,
    [ROUTE_RESTART] = call_restart,
    [ROUTE_RESTART_DELETE] = call_restart_delete,
    [ROUTE_RELOAD] = call_reload,
    [ROUTE_REINITIALIZE] = call_reinitialize,
    [ROUTE_MEMBER_DELETE] = call_member_delete,
    [ROUTE_RECOVER] = call_recover,
    [ROUTE_MEMBER_CALL] = call_member,
};

struct api *api_create(const struct api_ops *ops, void *owner, const struct conf *conf)
{
    struct api *api = calloc(1, sizeof *api);

    ASSERT(api != NULL);
    api->ops = ops;
    api->owner = owner;
    api->conf = conf;
    api->earlier_history = history_read_earlier(conf->raft.data_dir);
    mask_key_derive(&api->mask_key, conf);
    return api;
}

void api_set_conf(struct api *api, const struct conf *conf)
{
    api->conf = conf;
}

void api_destroy(struct api *api)
{
    if (api != NULL) {
        free(api->earlier_history);
        free(api->masked.source);
        free(api->masked.text);
    }
    free(api);
}

void *calls_allocate(size_t size)
{
    void *memory = malloc(size);

    ASSERT(memory != NULL);
    return memory;
}

char *calls_copy(const char *text)
{
    const size_t size = strlen(text) + 1;

    return memcpy(calls_allocate(size), text, size);
}

uint64_t calls_new_id(void)
{
    uint64_t id;

    do {
        id = clock_random_u64();
    } while (id == 0);
    return id;
}

/* Answers. */

void api_answer_text(struct api_answer *answer, uint32_t code, const char *text)
{
    answer->code = code;
    answer->type = API_TYPE_TEXT;
    answer->body = calls_copy(text);
}

void answer_sentence(struct exchange *exchange, uint32_t code, const char *text)
{
    api_answer_text(exchange->answer, code, text);
}

void answer_refusal(struct exchange *exchange, const struct request_refusal *refusal)
{
    answer_sentence(exchange, refusal->code, refusal->text);
}

void answer_body(struct exchange *exchange, const char *type, char *body)
{
    exchange->answer->code = 200;
    exchange->answer->type = type;
    exchange->answer->body = body;
}

void answer_etag(struct exchange *exchange, uint64_t version)
{
    struct api_answer *answer = exchange->answer;

    (void)snprintf(answer->etag, sizeof answer->etag, "\"%" PRIu64 "\"", version);
}

void answer_later(struct exchange *exchange, uint64_t id)
{
    exchange->action->kind = API_ACTION_ASK;
    exchange->answer->wait_id = id;
    exchange->answer->wait_ms = ASK_WAIT_MS;
}

/* False: the body is no good, and the caller was told so. */
static bool read_body(struct exchange *exchange)
{
    const struct api_call *call = exchange->call;
    const bool required = call->route->body == ROUTE_BODY_REQUIRED;
    enum status status;
    struct node *root;
    struct err err;

    if (required && !call->has_body) {
        answer_sentence(exchange, 411, "this request requires a body and a Content-Length header");
        return false;
    }
    if (call->body_bytes == 0) {
        if (required) {
            answer_sentence(exchange, 400, "the body must be a non-empty JSON object");
        }
        return !required;
    }
    status = tree_json_parse(exchange->tree, call->body, call->body_bytes, &root, &err);
    if (call->route->body == ROUTE_BODY_LENIENT &&
        (status != STATUS_OK || root->kind != NODE_MAP)) {
        return true;
    }
    if (status != STATUS_OK) {
        answer_sentence(exchange, 400, err.text);
        return false;
    }
    if (root->kind != NODE_MAP || (required && root->count == 0)) {
        answer_sentence(exchange, 400, "the body must be a non-empty JSON object");
        return false;
    }
    exchange->body = root;
    return true;
}

static void run_with_body(struct exchange *exchange)
{
    void *memory = calls_allocate(CALLS_TREE_BYTES);
    struct tree tree;

    tree_init(&tree, memory, CALLS_TREE_BYTES);
    exchange->tree = &tree;
    if (read_body(exchange)) {
        calls[exchange->call->route->kind](exchange);
    }
    exchange->tree = NULL;
    free(memory);
}

static void answer_unknown(struct exchange *exchange)
{
    char sentence[160];
    char methods[64];
    struct text text;

    text_init(&text, methods, sizeof methods);
    route_methods(exchange->call->path, &text);
    (void)snprintf(
        sentence, sizeof sentence, "this method is not supported for this path%s%s",
        methods[0] == '\0' ? "" : "; use ", methods);
    answer_sentence(exchange, 501, sentence);
}

void api_handle(
    struct api *api, const struct api_call *call, struct api_answer *answer,
    struct api_action *action)
{
    const enum route_kind kind = call->route->kind;
    struct exchange exchange = {.api = api, .call = call, .answer = answer, .action = action};

    *answer = (struct api_answer){.type = API_TYPE_TEXT};
    *action = (struct api_action){.kind = API_ACTION_NONE};
    if (kind >= ARRAY_SIZE(calls) || calls[kind] == NULL) {
        answer_unknown(&exchange);
    } else if (call->route->body == ROUTE_BODY_NONE) {
        calls[kind](&exchange);
    } else {
        run_with_body(&exchange);
    }
}

bool api_trusts_user(struct api *api, uint32_t uid)
{
    return api->ops->trusts_user(api->owner, uid);
}

bool api_send(struct api *api, uint64_t node, const char *text)
{
    return api->ops->send(api->owner, node, text);
}

bool api_examine(struct api *api, const struct api_answer *answer, const struct api_action *action)
{
    return api->ops->examine != NULL &&
           api->ops->examine(api->owner, answer->wait_id, action->text, answer->body);
}

bool api_start(struct api *api, const struct api_action *action)
{
    switch (action->kind) {
    case API_ACTION_NONE:
        return true;
    case API_ACTION_ASK:
        return api->ops->ask(api->owner, &action->command);
    case API_ACTION_LOCAL:
        return api->ops->local(api->owner, &action->local);
    case API_ACTION_SEND:
        return api_send(api, action->to, action->text);
    }
    UNREACHABLE();
}
