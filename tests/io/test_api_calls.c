#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "api/health.h"
#include "api/route.h"
#include "tests/fake/api_node.h"

static struct api_node node;
static struct api *api;
static struct api_answer answer;
static struct api_action action;

static void set_up(void)
{
    api_node_init(&node);
    api = api_create(&api_node_ops, &node, &node.conf);
    answer = (struct api_answer){0};
}

static void tear_down(void)
{
    free(answer.body);
    api_destroy(api);
}

AROUND_EACH_TEST(set_up, tear_down);

/* `body` NULL: none is sent. */
static void call_if(const char *method, const char *path, const char *body, const char *if_match)
{
    const struct api_call api_call = {
        .route = route_find(method, path),
        .path = path,
        .body = body == NULL ? "" : body,
        .body_bytes = body == NULL ? 0 : strlen(body),
        .has_body = body != NULL,
        .if_match = if_match,
    };

    free(answer.body);
    api_handle(api, &api_call, &answer, &action);
}

static void call(const char *method, const char *path, const char *body)
{
    call_if(method, path, body, NULL);
}

static void expect(uint32_t code, const char *body)
{
    assert_int_equal(answer.wait_id, 0);
    assert_int_equal(action.kind, API_ACTION_NONE);
    assert_string_equal(answer.body, body);
    assert_int_equal(answer.code, code);
}

static void expect_code(uint32_t code)
{
    assert_int_equal(answer.wait_id, 0);
    assert_int_equal(action.kind, API_ACTION_NONE);
    assert_int_equal(answer.code, code);
    assert_true(strlen(answer.body) > 0);
}

static void expect_asks(enum command_kind kind)
{
    assert_int_equal(action.kind, API_ACTION_ASK);
    assert_int_equal(action.command.kind, kind);
    assert_true(answer.wait_id != 0);
    assert_true(answer.wait_ms > 20000); /* The cluster answers within 20 s by itself. */
}

/* Reading. */

TEST(test_views_are_json)
{
    static const char *const paths[] = {"/patroni", "/cluster", "/history", "/state", "/config"};

    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        call("GET", paths[i], NULL);
        assert_int_equal(answer.code, 200);
        assert_string_equal(answer.type, "application/json");
        assert_true(answer.body[0] == '{' || answer.body[0] == '[');
        assert_int_equal(action.kind, API_ACTION_NONE);
    }
    call("GET", "/metrics", NULL);
    assert_int_equal(answer.code, 200);
    assert_string_equal(answer.type, "text/plain");
}

TEST(test_the_configuration_is_shown_with_its_version)
{
    call("GET", "/config", NULL);
    expect(200, node.cluster.config);
    assert_string_equal(answer.etag, "\"1\"");
    node.cluster.config_size = 0;
    call("GET", "/config", NULL);
    expect_code(502);
}

TEST(test_failsafe_lists_members_while_the_mode_is_on)
{
    call("GET", "/failsafe", NULL);
    expect_code(502);
    api_node_set_config(&node, "{\"failsafe_mode\": \"on\"}");
    call("GET", "/failsafe", NULL);
    assert_int_equal(answer.code, 200);
    assert_non_null(strstr(answer.body, "\"n3\": \"http://10.0.0.3:8008/patroni\""));
    api_node_set_config(&node, "{\"failsafe_mode\": false}");
    call("GET", "/failsafe", NULL);
    expect_code(502);
}

/* The newest ones are kept; the ones of the fake node are 2 -> 3 and 3 -> 4. */
TEST(test_the_history_is_as_long_as_the_settings_say)
{
    static const struct {
        const char *config;
        const char *begins;
    } cases[] = {
        {"{}",                             "[[2, "},
        {"{\"max_timelines_history\": 0}", "[[2, "},
        {"{\"max_timelines_history\": 2}", "[[2, "},
        {"{\"max_timelines_history\": 1}", "[[3, "},
    };
    struct cluster *cluster = &node.cluster;

    cluster->history[2] = cluster->history[1];
    cluster->history[2].start.timeline = 3;
    cluster->history[2].served_at.timeline = 4;
    cluster->history_count = 3;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        api_node_set_config(&node, cases[i].config);
        call("GET", "/history", NULL);
        assert_int_equal(answer.code, 200);
        assert_memory_equal(answer.body, cases[i].begins, strlen(cases[i].begins));
    }
}

TEST(test_what_nobody_knows_is_501)
{
    call("POST", "/", "{}");
    expect_code(501);
    call("DELETE", "/failover", NULL);
    expect(501, "this method is not supported for this path; use POST");
    call("POST", "/config", "{}");
    expect(501, "this method is not supported for this path; use GET, PATCH, PUT");
}

TEST(test_tags_of_a_node_are_compared)
{
    struct health_query query;

    node.health.tags = "{\"dc\": \"east\", \"ssd\": true, \"n\": 5}";
    health_query_init(&query, "/health");
    health_query_add(&query, "tag_dc", "east");
    health_query_add(&query, "tag_ssd", "true");
    health_query_add(&query, "tag_n", "5");
    assert_int_equal(api_check(&query, &node.health), 200);
    health_query_add(&query, "tag_dc", "west");
    assert_int_equal(api_check(&query, &node.health), 503);
    node.health.tags = "";
    assert_int_equal(api_check(&query, &node.health), 503);
}

/* For another member. */

TEST(test_a_call_for_a_member_is_sent_to_it)
{
    static const struct {
        const char *method;
        const char *path;
        const char *want;
    } cases[] = {
        {"POST",   "/members/n2/restart",      "\"method\":\"POST\",\"path\":\"/restart\""     },
        {"DELETE", "/members/n2/restart",      "\"method\":\"DELETE\",\"path\":\"/restart\""   },
        {"POST",   "/members/n2/reload",       "\"method\":\"POST\",\"path\":\"/reload\""      },
        {"POST",   "/members/n2/reinitialize", "\"method\":\"POST\",\"path\":\"/reinitialize\""},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        call(cases[i].method, cases[i].path, NULL);
        assert_int_equal(action.kind, API_ACTION_SEND);
        assert_true(answer.wait_id != 0 && answer.wait_ms > 3000);
        assert_true(api_start(api, &action));
        assert_int_equal(node.sent_to, API_NODE_N2);
        assert_non_null(strstr(node.sent, cases[i].want));
    }
}

TEST(test_what_is_for_no_member_is_not_sent)
{
    static const char *const paths[] = {
        "/members",
        "/members/",
        "/members/n2",
        "/members/n9/restart",
        "/members/n2/config",
        "/members/n2/",
        "/members//restart",
        "/members/restart",
        "/members/n2/members",
    };

    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        call("POST", paths[i], "{\"ttl\": 3}");
        expect_code(404);
    }
    call("POST", "/members/n2/restart", "{\"role\": \"king\"}");
    expect_code(400);
}

/* Bodies. */

TEST(test_a_body_is_an_object_or_is_refused)
{
    static const struct {
        const char *body;
        uint32_t want;
    } cases[] = {
        {NULL,                             411},
        {"",                               400},
        {"{",                              400},
        {"[]",                             400},
        {"\"leader\"",                     400},
        {"{}",                             400},
        {"{\"leader\": \"a\"} x",          400},
        {"{\"leader\": 1, \"leader\": 2}", 400},
    };
    static const char *const paths[][2] = {
        {"POST",  "/switchover"},
        {"POST",  "/failover"  },
        {"PATCH", "/config"    },
        {"PUT",   "/config"    }
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        for (size_t j = 0; j < ARRAY_SIZE(paths); j++) {
            call(paths[j][0], paths[j][1], cases[i].body);
            expect_code(cases[i].want);
        }
    }
    call("POST", "/restart", "[1]");
    expect_code(400);
    call("POST", "/restart", "{");
    expect_code(400);
}

/* Changes of primary. */

TEST(test_a_caller_may_allow_another_sort_order)
{
    node.sorts_differently = true;
    call("POST", "/switchover", "{\"leader\": \"n1\"}");
    expect_code(412);
    call("POST", "/switchover", "{\"leader\": \"n1\", \"allow_different_sort_order\": [1]}");
    expect_code(400);
    call("POST", "/switchover", "{\"leader\": \"n1\", \"allow_different_sort_order\": true}");
    expect_asks(COMMAND_REQUEST_SET);
}

TEST(test_a_switchover_is_checked_and_then_asked_for)
{
    call("POST", "/switchover", "{\"leader\": \"n1\", \"candidate\": \"n2\", \"site\": \"dc2\"}");
    expect_asks(COMMAND_REQUEST_SET);
    assert_int_equal(node.checked_kind, CLUSTER_REQUEST_SWITCHOVER);
    assert_string_equal(node.checked_site, "dc2");
    assert_string_equal(node.checked_from, "n1");
    assert_string_equal(node.checked_to, "n2");
    assert_int_equal(action.command.request.kind, CLUSTER_REQUEST_SWITCHOVER);
    assert_true(action.command.request.id == answer.wait_id);
    assert_int_equal(action.command.request.from, API_NODE_N1);
    assert_int_equal(action.command.request.to, API_NODE_N2);
    assert_false(answer.keep_body);
    assert_true(api_start(api, &action));
    assert_int_equal(node.ask_count, 1);
    assert_true(node.asked_id == answer.wait_id);
}

TEST(test_a_failover_is_one_and_no_switchover)
{
    call("POST", "/failover", "{\"candidate\": \"n2\"}");
    expect_asks(COMMAND_REQUEST_SET);
    assert_int_equal(node.checked_kind, CLUSTER_REQUEST_FAILOVER);
    assert_string_equal(node.checked_from, "");
    call("POST", "/failover", "{\"candidate\": \"n2\", \"leader\": \"n1\"}");
    expect_asks(COMMAND_REQUEST_SET);
    assert_int_equal(node.checked_kind, CLUSTER_REQUEST_SWITCHOVER);
}

TEST(test_a_switchover_may_be_scheduled)
{
    call(
        "POST", "/switchover",
        "{\"leader\": \"n1\", \"scheduled_at\": \"2026-08-01T03:00:00+00:00\"}");
    expect_asks(COMMAND_REQUEST_SET);
    assert_true(node.checked_wall_ms == UINT64_C(1785553200000));
    assert_true(action.command.request.scheduled_wall_ms == UINT64_C(1785553200000));
    call("POST", "/switchover", "{\"leader\": \"n1\", \"scheduled_at\": \"tonight\"}");
    expect_code(422);
}

TEST(test_what_the_check_refuses_is_not_asked_for)
{
    node.check_code = 412;
    node.check_text = "leader name does not match";
    call("POST", "/switchover", "{\"leader\": \"n2\"}");
    expect(412, "leader name does not match");
}

TEST(test_two_requests_have_two_names)
{
    uint64_t first;

    call("POST", "/switchover", "{\"leader\": \"n1\"}");
    first = answer.wait_id;
    call("POST", "/switchover", "{\"leader\": \"n1\"}");
    assert_true(answer.wait_id != first);
}

TEST(test_only_a_scheduled_switchover_can_be_deleted)
{
    call("DELETE", "/switchover", NULL);
    expect_code(404);
    node.cluster.request =
        (struct cluster_request){.kind = CLUSTER_REQUEST_SWITCHOVER, .id = 77, .from = 1};
    call("DELETE", "/switchover", NULL);
    expect_code(404);
    node.cluster.request.scheduled_wall_ms = UINT64_C(1785553200000);
    call("DELETE", "/switchover", NULL);
    expect_asks(COMMAND_REQUEST_CLEAR);
    assert_int_equal(action.command.outcome.id, 77);
    assert_int_equal(action.command.request.id, 77);
    assert_true(action.command.id == answer.wait_id);
    assert_true(answer.wait_id != 77);
}

TEST(test_a_member_is_removed_by_its_name)
{
    call("DELETE", "/members/n9", NULL);
    expect_code(404);
    call("DELETE", "/members/", NULL);
    expect_code(404);
    call("DELETE", "/members/n3", NULL);
    expect_asks(COMMAND_MEMBER_REMOVE);
    assert_int_equal(action.command.node, API_NODE_N3);
    assert_true(action.command.id == answer.wait_id);
}

TEST(test_a_node_that_was_removed_sends_people_to_another_one)
{
    node.raft.left_out = true;
    call("GET", "/cluster", NULL);
    expect_code(503);
    assert_non_null(strstr(answer.body, "was removed from the cluster"));
    node.view.members[0].voter = false; /* It is about to join. */
    call("GET", "/cluster", NULL);
    assert_int_equal(answer.code, 200);
    node.raft.retired = true; /* The cluster went on without it. */
    call("GET", "/cluster", NULL);
    expect_code(503);
}

TEST(test_a_recovery_is_for_the_node_that_is_asked)
{
    call("POST", "/recover", NULL);
    assert_int_equal(action.kind, API_ACTION_ASK);
    assert_int_equal(action.command.kind, COMMAND_RECOVERED);
    assert_true(action.command.node == API_NODE_N1);
    assert_true(action.command.id != 0 && action.command.id == answer.wait_id);
    assert_int_equal(action.command.request.kind, CLUSTER_REQUEST_NONE);
    assert_false(action.command.may_discard);
}

TEST(test_only_its_own_field_discards_newer_data)
{
    call("POST", "/recover", "{\"discard_newer_data\": true}");
    assert_true(action.command.kind == COMMAND_RECOVERED && action.command.may_discard);
    call("POST", "/recover", "no JSON");
    expect_code(400);
    call("POST", "/recover", "[\"new_cluster\"]");
    expect_code(400);
    call("POST", "/recover", "{\"discard_newer_data\": \"perhaps\"}");
    expect_code(400);
    call("POST", "/failover", "{\"candidate\": \"n1\", \"without_quorum\": true}");
    assert_true(action.command.kind == COMMAND_RECOVERED && !action.command.may_discard);
    call(
        "POST", "/failover",
        "{\"candidate\": \"n1\", \"without_quorum\": true, \"discard_newer_data\": true}");
    assert_true(action.command.kind == COMMAND_RECOVERED && action.command.may_discard);
}

/* The configuration. */

TEST(test_a_patch_is_merged_into_what_is_there)
{
    static const char wanted[] =
        "{\"postgresql\": {\"parameters\": {\"work_mem\": \"16MB\"}}, \"loop_wait\": 5}";

    call(
        "PATCH", "/config",
        "{\"ttl\": null, \"loop_wait\": 5, \"postgresql\": {\"parameters\": {\"work_mem\": "
        "\"16MB\"}}}");
    expect_asks(COMMAND_CONFIG_SET);
    assert_string_equal(action.command.config, wanted);
    assert_int_equal(action.command.config_size, strlen(wanted));
    assert_int_equal(action.command.config_version, 1);
    assert_true(action.command.id == answer.wait_id);
    /* Said when the reply is 200. */
    assert_true(answer.keep_body);
    assert_string_equal(answer.body, wanted);
    assert_string_equal(answer.type, "application/json");
    assert_string_equal(answer.etag, "\"2\"");
}

TEST(test_a_patch_that_changes_nothing_is_done)
{
    call("PATCH", "/config", "{\"ttl\": \"2\", \"loop_wait\": null}");
    expect(200, node.cluster.config);
    assert_string_equal(answer.etag, "\"1\"");
}

TEST(test_a_pause_does_not_end_while_a_recovery_waits_at_its_target)
{
    struct ha_member_view *primary = &node.view.members[0];

    (void)strcpy(node.cluster.config, "{\"pause\": true}");
    node.cluster.config_size = (uint32_t)strlen(node.cluster.config);
    primary->status.left_alone = primary->status.replay_paused = true;
    call("PATCH", "/config", "{\"pause\": null}");
    expect_code(409);
    assert_non_null(strstr(answer.body, "pg_wal_replay_resume()"));
    call("PUT", "/config", "{\"ttl\": 5}");
    expect_code(409);
    call("PATCH", "/config", "{\"ttl\": 5}");
    expect_asks(COMMAND_CONFIG_SET);
    primary->status.replay_paused = false;
    call("PATCH", "/config", "{\"pause\": null}");
    expect_asks(COMMAND_CONFIG_SET);
}

/* A daemon that has just started, or that hears nobody. */
TEST(test_a_node_that_may_have_an_old_configuration_changes_nothing)
{
    node.view.raft_leader = 0;
    call("PATCH", "/config", "{\"pause\": null}");
    expect_code(503);
    node.view.config_may_be_old = true;
    call("GET", "/config", NULL);
    expect_code(503);
    node.view.raft_leader = API_NODE_N1;
    call("GET", "/config", NULL);
    expect(200, node.cluster.config);
    call("PATCH", "/config", "{\"pause\": null}");
    expect_code(503);
    call("PUT", "/config", "{\"ttl\": 5}");
    expect_code(503);
}

TEST(test_a_wrong_value_is_refused_with_the_reason)
{
    call("PATCH", "/config", "{\"ttl\": \"soon\", \"maximum_lag_on_failover\": -5}");
    expect_code(400);
    assert_non_null(strstr(answer.body, "ttl"));
    assert_non_null(strstr(answer.body, "maximum_lag_on_failover"));
    call("PUT", "/config", "{\"ttl\": \"soon\"}");
    expect_code(400);
}

TEST(test_unknown_maps_are_kept_and_misspelt_settings_refused)
{
    call("PATCH", "/config", "{\"loop_wiat\": 5}");
    expect_code(400);
    assert_non_null(strstr(answer.body, "loop_wiat: there is no such setting"));
    call("PATCH", "/config", "{\"of_a_friend\": {\"x\": 1}}");
    expect_asks(COMMAND_CONFIG_SET);
    assert_non_null(strstr(action.command.config, "\"of_a_friend\": {\"x\": 1}"));
}

TEST(test_a_put_replaces_everything)
{
    call("PUT", "/config", "{\"loop_wait\": 7}");
    expect_asks(COMMAND_CONFIG_SET);
    assert_string_equal(action.command.config, "{\"loop_wait\": 7}");
    api_node_set_config(&node, "{\"loop_wait\": 7}");
    call("PUT", "/config", "{\"loop_wait\": 7}");
    expect(200, "{\"loop_wait\": 7}");
}

TEST(test_if_match_protects_from_overwriting)
{
    call_if("PATCH", "/config", "{\"loop_wait\": 7}", "\"0\"");
    expect_code(412);
    call_if("PATCH", "/config", "{\"loop_wait\": 7}", "1");
    expect_code(412);
    call_if("PUT", "/config", "{\"loop_wait\": 7}", "\"2\"");
    expect_code(412);
    call_if("PATCH", "/config", "{\"loop_wait\": 7}", "\"1\"");
    expect_asks(COMMAND_CONFIG_SET);
    call_if("PATCH", "/config", "{\"loop_wait\": 7}", "*");
    expect_asks(COMMAND_CONFIG_SET);
}

TEST(test_without_a_configuration_there_is_nothing_to_patch)
{
    api_node_be_new(&node);
    call("PATCH", "/config", "{\"loop_wait\": 7}");
    expect_code(503);
    call("PUT", "/config", "{\"loop_wait\": 7}");
    expect_asks(COMMAND_CONFIG_SET);
}

TEST(test_a_configuration_that_grows_too_large_is_refused)
{
    const size_t size = CLUSTER_CONFIG_SIZE + 100;
    char *body = malloc(size);

    memcpy(body, "{\"x\": [\"", 8);
    memset(body + 8, 'y', size - 12);
    memcpy(body + size - 4, "\"]}", 4);
    call("PATCH", "/config", body);
    expect_code(400);
    free(body);
}

/* This node. */

TEST(test_a_restart_is_for_this_node)
{
    call("POST", "/restart", NULL);
    assert_int_equal(action.kind, API_ACTION_LOCAL);
    assert_int_equal(action.local.kind, HA_LOCAL_RESTART);
    assert_true(action.local.id != 0 && action.local.id == answer.wait_id);
    assert_true(api_start(api, &action));
    assert_int_equal(node.local_count, 1);
    call("POST", "/restart", "{\"timeout\": 30, \"role\": \"primary\"}");
    assert_int_equal(action.kind, API_ACTION_LOCAL);
    assert_int_equal(action.local.restart.timeout_ms, 30000);
    assert_string_equal(action.local.restart.role, "primary");
    assert_int_equal(answer.wait_ms, 90000); /* And a minute for the stop. */
}

TEST(test_a_restart_that_is_not_understood_is_not_done)
{
    call("POST", "/restart", "{\"when\": \"now\"}");
    expect_code(400);
    call("POST", "/restart", "{\"schedule\": \"2026-08-01T03:00:00\"}");
    expect(400, "Timezone information is mandatory for the scheduled restart");
}

TEST(test_a_restart_may_be_for_later)
{
    call("POST", "/restart", "{\"schedule\": \"2026-08-01T00:00:00Z\"}");
    assert_int_equal(action.local.kind, HA_LOCAL_RESTART);
    assert_int_equal(action.local.restart.at_wall_ms, UINT64_C(1785542400000));
    assert_int_equal(answer.wait_ms, 3000); /* That it is taken is known at once. */
    call("DELETE", "/restart", NULL);
    assert_int_equal(action.kind, API_ACTION_LOCAL);
    assert_int_equal(action.local.kind, HA_LOCAL_UNSCHEDULE);
    assert_true(action.local.id != 0 && action.local.id == answer.wait_id);
}

TEST(test_a_reload_is_promised_at_once)
{
    call("POST", "/reload", NULL);
    assert_int_equal(answer.code, 202);
    assert_string_equal(answer.body, "reload scheduled");
    assert_true(answer.may_improve);
    assert_int_equal(action.kind, API_ACTION_LOCAL);
    assert_int_equal(action.local.kind, HA_LOCAL_RELOAD);
    assert_int_equal(answer.meaning, ANSWER_PLAIN);
    assert_int_equal(answer.wait_ms, 3000);

    call("POST", "/reload", "no JSON");
    assert_int_equal(answer.code, 202);
    assert_int_equal(answer.wait_ms, 3000);

    call("POST", "/reload", "{\"wait_for_postgresql\": true}");
    assert_int_equal(answer.code, 202);
    assert_int_equal(answer.meaning, ANSWER_UNKNOWN);
    assert_int_equal(answer.wait_ms, 30000);

    call("POST", "/reload", "{\"wait_for_postgresql\": \"long\"}");
    assert_int_equal(answer.code, 400);
    assert_int_equal(action.kind, API_ACTION_NONE);
}

TEST(test_the_primary_is_not_reinitialized)
{
    call("POST", "/reinitialize", NULL);
    expect(503, "I am the leader, can not reinitialize");
    node.view.primary = 0;
    call("POST", "/reinitialize", NULL);
    expect_code(503);
}

TEST(test_a_standby_is_reinitialized)
{
    api_node_be_standby(&node);
    call("POST", "/reinitialize", "{\"force\": true, \"from_leader\": true}");
    assert_int_equal(action.kind, API_ACTION_LOCAL);
    assert_int_equal(action.local.kind, HA_LOCAL_REINIT);
    assert_true(action.local.force);
    assert_true(action.local.from_leader);
    call("POST", "/reinitialize", "{\"force\": \"perhaps\"}");
    expect_code(400);
}

TEST(test_a_failover_without_a_quorum_begins_an_era_on_the_candidate)
{
    call("POST", "/failover", "{\"candidate\": \"n1\", \"without_quorum\": true}");
    expect_asks(COMMAND_RECOVERED);
    assert_true(action.command.node == API_NODE_N1);
    assert_int_equal(action.command.request.kind, CLUSTER_REQUEST_FAILOVER);
    call("POST", "/failover", "{\"candidate\": \"n2\", \"without_quorum\": false}");
    expect_asks(COMMAND_REQUEST_SET);
}

TEST(test_no_other_change_goes_on_without_a_quorum)
{
    static const struct {
        const char *path;
        const char *body;
    } cases[] = {
        {"/failover",   "{\"without_quorum\": true, \"candidate\": \"n2\"}"                    },
        {"/failover",   "{\"without_quorum\": true}"                                           },
        {"/failover",   "{\"without_quorum\": true, \"candidate\": \"n1\", \"leader\": \"n2\"}"},
        {"/failover",   "{\"without_quorum\": true, \"candidate\": \"n1\", "
                      "\"scheduled_at\": \"2099-01-01T00:00:00+00:00\"}"  },
        {"/failover",   "{\"without_quorum\": \"perhaps\", \"candidate\": \"n1\"}"             },
        {"/switchover", "{\"without_quorum\": true, \"candidate\": \"n1\"}"                    },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        call("POST", cases[i].path, cases[i].body);
        expect_code(400);
        assert_non_null(strstr(answer.body, "without_quorum"));
    }
}

TEST(test_the_cluster_says_when_a_failover_has_to_do_without_a_quorum)
{
    call("GET", "/cluster", NULL);
    assert_null(strstr(answer.body, "without_quorum"));
    node.view.needs_failover = true;
    call("GET", "/cluster", NULL);
    assert_non_null(strstr(answer.body, "\"without_quorum\": true"));
}
