/* What GET /events says of a pause, of other changes of the configuration, and of a failover. */
#include "tests/lib/test.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "api/route.h"
#include "ha/events/event.h"
#include "tests/fake/api_node.h"

static struct api_node node;
static struct event_store store;
static struct api *api;
static struct api_answer answer;

static void set_up(void)
{
    api_node_init(&node);
    memset(&store, 0, sizeof store);
    node.raft.events = &store;
    api = api_create(&api_node_ops, &node, &node.conf);
    answer = (struct api_answer){0};
}

static void tear_down(void)
{
    free(answer.body);
    api_destroy(api);
}

AROUND_EACH_TEST(set_up, tear_down);

static void call(const char *method, const char *path, const char *body)
{
    const struct api_call api_call = {
        .route = route_find(method, path),
        .path = path,
        .body = body,
        .body_bytes = strlen(body),
        .has_body = body[0] != '\0',
    };
    struct api_action action;

    free(answer.body);
    api_handle(api, &api_call, &answer, &action);
}

static const char *event_of(const char *config, const char *patch)
{
    api_node_set_config(&node, config);
    store.asked.text[0] = '\0';
    call("PATCH", "/config", patch);
    return store.asked.text;
}

TEST(test_a_pause_and_its_end_are_different_events)
{
    assert_string_equal(event_of("{\"ttl\": 5}", "{\"pause\": true}"), "the cluster was paused");
    assert_string_equal(
        event_of("{\"ttl\": 5, \"pause\": true}", "{\"pause\": null}"), "the cluster was resumed");
    assert_string_equal(
        event_of("{\"ttl\": 5, \"pause\": true}", "{\"pause\": false}"), "the cluster was resumed");
    assert_string_equal(
        event_of("{\"ttl\": 5}", "{\"pause\": false}"), "the configuration (pause) was changed");
}

TEST(test_an_event_names_keys_and_never_their_values)
{
    assert_string_equal(
        event_of(
            "{\"ttl\": 5}",
            "{\"pause\": true, \"postgresql\": {\"parameters\": {\"app.key\": \"hunter2\"}}}"),
        "the cluster was paused and the configuration (postgresql.parameters.app.key) was changed");
}

static json_int_t number_at(const json_t *events, size_t index, const char *key)
{
    return json_integer_value(json_object_get(json_array_get(events, index), key));
}

TEST(test_a_late_failover_has_the_time_of_its_promotion)
{
    const uint64_t lost_ms = api_node_show(&node).wall_ms;
    static struct event_change change = {.from_epoch = 4, .from = "n1", .to = "n2"};
    const struct event_note request = {
        .head = {.node = API_NODE_N2, .id = 7, .wall_ms = lost_ms + 60000},
        .kind = EVENT_REQUEST,
        .text = "a failover was requested",
    };
    json_t *root;
    const json_t *events;

    /* The new primary replays for ten seconds after its grant. */
    change.head = (struct event_head){.id = 5, .wall_ms = lost_ms + 62000};
    change.outage.since_wall_ms = lost_ms;
    change.outage.duration_ms = 72000;
    event_merge_change(&store, &change, true);
    event_merge_note(&store, &request, true);
    call("GET", "/events", "");
    root = json_loads(answer.body, 0, NULL);
    events = json_object_get(root, "events");
    assert_int_equal(number_at(events, 0, "time_ms"), lost_ms + 72000);
    assert_int_equal(number_at(events, 0, "since_ms"), lost_ms);
    assert_int_equal(number_at(events, 1, "time_ms"), request.head.wall_ms);
    json_decref(root);
}
