/*
 * Calls that only read. Each view is made from memory, by show_json.c and metrics.c.
 */
#include <stdlib.h>
#include <string.h>

#include "api/calls.h"
#include "api/health.h"
#include "api/history_json.h"
#include "api/metrics.h"
#include "api/show_json.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "conf/tree_json.h"

#define TAGS_TREE_BYTES \
    ((sizeof(struct node) + 8) * HA_TAGS_SIZE / 2) /* Every second byte may begin a node. */

struct show calls_look(struct api *api)
{
    const struct conf_dynamic *dynamic = api->ops->dynamic(api->owner);

    api->ops->view(api->owner, &api->view);
    api->ops->health(api->owner, &api->health);
    api->ops->raft(api->owner, &api->raft);
    return (struct show){
        .view = &api->view,
        .health = &api->health,
        .raft = &api->raft,
        .scope = api->conf->scope,
        .name = api->conf->name,
        .failsafe_mode = dynamic->failsafe_mode,
        .max_timelines_history = (uint64_t)dynamic->max_timelines_history,
        .wall_ms = clock_wall_ms(),
    };
}

void api_health(struct api *api, struct ha_health *health)
{
    api->ops->health(api->owner, health);
}

void api_balancer_told(struct api *api, const struct ip *balancer, bool may_come)
{
    if (api->ops->balancer_told != NULL) {
        api->ops->balancer_told(api->owner, balancer, may_come);
    }
}

const struct ha_view *api_view(struct api *api)
{
    api->ops->view(api->owner, &api->view);
    return &api->view;
}

uint64_t api_decided(struct api *api)
{
    api->ops->raft(api->owner, &api->raft);
    return api->raft.commit_index;
}

uint32_t api_check(const struct health_query *query, const struct ha_health *health)
{
    struct node *tags = NULL;
    char memory[TAGS_TREE_BYTES];
    struct tree tree;
    struct err err;

    tree_init(&tree, memory, sizeof memory);
    /* Most callers do not filter by tags. For them the tags are not parsed. */
    if (query->tag_count > 0 &&
        tree_json_parse(&tree, health->tags, strlen(health->tags), &tags, &err) != STATUS_OK) {
        tags = NULL;
    }
    return health_check(query, health, tags);
}

void call_patroni(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);

    answer_body(exchange, API_TYPE_JSON, show_patroni(&show));
}

/* It hears nobody any more, and would say that all others are down. */
static bool was_removed(const struct show *show)
{
    const struct ha_member_view *self = show_self(show);

    return show->raft->retired || (show->raft->left_out && self != NULL && self->voter);
}

void call_cluster(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);

    if (show.raft->retired && show.view->names_newest) {
        answer_sentence(exchange, 503, show.view->problem);
        return;
    }
    if (was_removed(&show)) {
        answer_sentence(
            exchange, 503,
            "this node was removed from the cluster, and its log explains how to rejoin: use "
            "another node");
        return;
    }
    answer_body(exchange, API_TYPE_JSON, show_cluster(&show));
}

void call_history(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);

    answer_body(
        exchange, API_TYPE_JSON,
        history_join(
            exchange->api->earlier_history, show_history(&show), show.max_timelines_history));
}

void call_lost(struct exchange *exchange)
{
    const struct api *api = exchange->api;
    uint32_t count = 0;
    const struct pg_lost_wal *reports = api->ops->lost(api->owner, &count);

    answer_body(
        exchange, API_TYPE_JSON,
        show_lost(reports, count, api->conf->postgresql.data_dir, api->conf->raft.data_dir));
}

void call_state(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);

    answer_body(exchange, API_TYPE_JSON, show_state_text(&show));
}

void call_findings(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);

    answer_body(exchange, API_TYPE_JSON, show_findings(&show));
}

void call_metrics(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);
    char *body = calls_allocate(METRICS_SIZE);
    struct text text;

    text_init(&text, body, METRICS_SIZE);
    metrics_print(&show, &text);
    ASSERT(!text_overflowed(&text));
    answer_body(exchange, API_TYPE_TEXT, body);
}

void call_failsafe(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);

    if (show.failsafe_mode) {
        answer_body(exchange, API_TYPE_JSON, show_failsafe(&show));
    } else {
        answer_sentence(exchange, 502, "failsafe_mode is off, so there are no failsafe members");
    }
}
