/*
 * api/calls.h - what the calls of the API share. Only the files calls_*.c include it.
 *
 * Each call is one function that gets an exchange: what was asked, and where the answer goes.
 * The table in calls_json.c says which function answers which route.
 */
#ifndef PGBATON_API_CALLS_H
#define PGBATON_API_CALLS_H

#include "api/api.h"
#include "api/lag.h"
#include "api/mask_tag.h"
#include "api/request.h"
#include "api/show.h"

/* Everybody may ask for it, and a large one takes long to make, so it is kept. */
struct masked_config {
    char *source; /* The configuration that it was made from; NULL: there is none yet. */
    uint64_t version;
    char *text; /* NULL: that configuration has no secrets. */
};

struct api {
    const struct api_ops *ops;
    void *owner;
    const struct conf *conf;
    struct ha_view view;
    struct ha_health health;
    struct api_raft raft;
    char *earlier_history; /* See history_json.h. */
    struct lag lag;
    struct masked_config masked;
    struct mask_key mask_key;
};

struct exchange {
    struct api *api;
    const struct api_call *call;
    struct tree *tree;       /* Holds the body and has room for more. */
    const struct node *body; /* A map; NULL if the caller sent none. */
    struct api_answer *answer;
    struct api_action *action;
};

/* Bodies are small, but every brace of one may become a node. */
#define CALLS_TREE_BYTES ((size_t)24 << 20)

/* Memory for one call; the process ends if there is none. */
void *calls_allocate(size_t size);
char *calls_copy(const char *text);

/* The facts of this moment, as all views are made from them. */
struct show calls_look(struct api *api);

/* Answers that are known at once. */
void answer_sentence(struct exchange *exchange, uint32_t code, const char *text);
void answer_refusal(struct exchange *exchange, const struct request_refusal *refusal);

/* 200; `type` is a constant, `body` is on the heap and becomes the answer's. */
void answer_body(struct exchange *exchange, const char *type, char *body);

/* Adds the version of the configuration as the entity tag. */
void answer_etag(struct exchange *exchange, uint64_t version);

/* A new number for a request that gets its reply later. It is never 0. */
uint64_t calls_new_id(void);

/* Lets the cluster decide `action->command`, which has this `id`. The reply becomes the answer. */
void answer_later(struct exchange *exchange, uint64_t id);

/* Views: calls that only read. */
void call_patroni(struct exchange *exchange);
void call_cluster(struct exchange *exchange);
void call_history(struct exchange *exchange);
void call_recover(struct exchange *exchange);
void call_lost(struct exchange *exchange);
void call_lag(struct exchange *exchange);
void call_state(struct exchange *exchange);
void call_findings(struct exchange *exchange);
void call_metrics(struct exchange *exchange);
void call_failsafe(struct exchange *exchange);

/* The forecast and the events. */
void call_forecast(struct exchange *exchange);
void call_events(struct exchange *exchange);
void call_acknowledge(struct exchange *exchange);

/* Records as an event that the caller has done this. */
void calls_record(struct exchange *exchange, const char *kind, uint64_t id, const char *text);

/* The same for a change of the configuration, once the command with this id is decided. The event
 * has the keys that differ, and no values. `before` may be NULL. */
void calls_record_config(
    struct exchange *exchange, uint64_t id, const struct node *before, const struct node *wanted);

/* The dynamic configuration. */
void call_config_get(struct exchange *exchange);
void call_config_patch(struct exchange *exchange);
void call_config_put(struct exchange *exchange);

/* Actions: what changes the cluster or this node. */
void call_switchover(struct exchange *exchange);
void call_switchover_delete(struct exchange *exchange);
void call_failover(struct exchange *exchange);
void call_member_delete(struct exchange *exchange);
void call_member(struct exchange *exchange);
void call_restart(struct exchange *exchange);
void call_restart_delete(struct exchange *exchange);
void call_reload(struct exchange *exchange);
void call_reinitialize(struct exchange *exchange);

#endif
