#include "base/name.h"
#include "tests/lib/test.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "api/show_json.h"
#include "base/text.h"
#include "tests/fake/api_node.h"

/* What stands at the end of each answer. */
#define PRODUCT "\"pgbaton\": {\"version\": \"" PRODUCT_VERSION "\"}"

static struct api_node node;

/* Compares, and frees what was shown. */
static void expect(char *shown, const char *want)
{
    assert_string_equal(shown, want);
    free(shown);
}

static void expect_part(char *shown, const char *part)
{
    if (strstr(shown, part) == NULL) {
        fail_msg("no %s in %s", part, shown);
    }
    free(shown);
}

static void expect_no_part(char *shown, const char *part)
{
    assert_null(strstr(shown, part));
    free(shown);
}

static struct show show_of_node(void)
{
    return api_node_show(&node);
}

TEST(test_a_primary_shows_where_it_writes_and_who_reads)
{
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    expect(
        show_patroni(&show),
        "{\"state\": \"running\", \"role\": \"primary\", \"postmaster_start_time\": "
        "\"2026-08-01 02:59:00.250000+00:00\", \"server_version\": 150020, \"xlog\": "
        "{\"location\": 83886176}, \"timeline\": 3, \"replication\": [{\"usename\": "
        "\"replicator\", \"application_name\": \"n2\", \"client_addr\": \"10.0.0.2\", \"state\": "
        "\"streaming\", \"sync_state\": \"async\", \"sync_priority\": 0}], \"dcs_last_seen\": "
        "1785553200, \"database_system_identifier\": \"7415036829190013573\", \"patroni\": "
        "{\"version\": \"4.1.4\", \"scope\": \"demo\", \"name\": \"n1\"}, " PRODUCT "}");
}

TEST(test_a_standby_shows_what_it_has)
{
    struct show show;

    api_node_be_standby(&node);
    show = show_of_node();
    expect(
        show_patroni(&show),
        "{\"state\": \"running\", \"role\": \"replica\", \"postmaster_start_time\": "
        "\"2026-08-01 02:59:00.250000+00:00\", \"server_version\": 150020, \"xlog\": "
        "{\"received_location\": 83886080, \"replayed_location\": 83885824, "
        "\"replayed_timestamp\": \"2026-08-01 02:59:59.250000+00:00\", \"paused\": false}, "
        "\"timeline\": 3, \"replication_state\": \"streaming\", \"dcs_last_seen\": 1785553200, "
        "\"database_system_identifier\": \"7415036829190013573\", \"patroni\": {\"version\": "
        "\"4.1.4\", \"scope\": \"demo\", \"name\": \"n1\"}, " PRODUCT "}");
    node.facts.replayed_wall_ms = 0;
    node.facts.replay_paused = true;
    expect_part(show_patroni(&show), "\"replayed_timestamp\": null, \"paused\": true}");
}

TEST(test_a_primary_that_lives_on_by_failsafe_mode_says_so)
{
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    expect_no_part(show_patroni(&show), "failsafe_mode_is_active");
    node.health.failsafe = true;
    expect_part(show_patroni(&show), "\"failsafe_mode_is_active\": true");
}

TEST(test_a_postgresql_that_does_not_answer_has_an_unknown_state)
{
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    node.facts.sql_ok = false;
    expect_part(show_patroni(&show), "{\"state\": \"unknown\", \"role\": \"primary\", ");
}

TEST(test_a_replica_on_the_same_machine_has_no_address)
{
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    node.facts.replicas[0].client_address[0] = '\0';
    expect_part(show_patroni(&show), "\"client_addr\": null, ");
}

TEST(test_a_node_without_postgresql_shows_the_short_form)
{
    struct show show;

    api_node_be_new(&node);
    show = show_of_node();
    expect(
        show_patroni(&show),
        "{\"state\": \"stopped\", \"role\": \"uninitialized\", \"cluster_unlocked\": true, "
        "\"dcs_last_seen\": 1785553200, \"patroni\": {\"version\": \"4.1.4\", \"scope\": "
        "\"demo\", \"name\": \"n1\"}, " PRODUCT "}");
    node.health.witness = true;
    expect_part(show_patroni(&show), "\"state\": \"running\", \"role\": \"witness\"");
    node.health.witness = false;
    node.facts.run = PG_RUN_STARTING;
    expect_part(show_patroni(&show), "\"state\": \"starting\"");
}

TEST(test_what_is_unusual_shows)
{
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    node.health.paused = true;
    node.health.tags = "{\"dc\": \"east\"}";
    node.facts.pending_restart = true;
    text_copy_cut(
        node.facts.pending_restart_reason, sizeof node.facts.pending_restart_reason,
        "{\"max_connections\": {\"old_value\": \"100\", \"new_value\": \"200\"}}");
    node.facts.watchdog_failed = true;
    expect_part(
        show_patroni(&show),
        "\"pause\": true, \"dcs_last_seen\": 1785553200, \"tags\": {\"dc\": \"east\"}, "
        "\"database_system_identifier\": \"7415036829190013573\", \"pending_restart\": true, "
        "\"pending_restart_reason\": {\"max_connections\": {\"old_value\": \"100\", "
        "\"new_value\": \"200\"}}, \"watchdog_failed\": true, \"patroni\"");
    node.health.tags = "not JSON";
    expect_no_part(show_patroni(&show), "tags");
    node.health.tags = "[1]";
    expect_no_part(show_patroni(&show), "tags");
}

TEST(test_texts_that_are_not_utf8_do_not_spoil_the_rest)
{
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    text_copy_cut(
        node.facts.replicas[0].application_name, sizeof node.facts.replicas[0].application_name,
        "m\xfcller");
    expect_part(show_patroni(&show), "\"application_name\": \"m?ller\"");
}

TEST(test_the_cluster_as_others_list_it)
{
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    node.view.member_count = 2;
    expect_part(
        show_cluster(&show),
        "{\"members\": [{\"name\": \"n1\", \"role\": \"leader\", \"state\": \"running\", "
        "\"api_url\": \"http://10.0.0.1:8008/patroni\", \"host\": \"10.0.0.1\", \"port\": 5432, "
        "\"timeline\": 3}, {\"name\": \"n2\", \"role\": \"replica\", \"state\": \"streaming\", "
        "\"api_url\": \"http://10.0.0.2:8008/patroni\", \"host\": \"10.0.0.2\", \"port\": 5432, "
        "\"timeline\": 3, \"receive_lsn\": \"0/5000000\", \"receive_lag\": 96, \"replay_lsn\": "
        "\"0/4FFFF00\", \"replay_lag\": 352, \"lsn\": \"0/5000000\", \"lag\": 96}], \"scope\": "
        "\"demo\", \"system_identifier\": \"7415036829190013573\", ");
}

TEST(test_a_silent_member_is_unknown_unless_it_said_goodbye)
{
    static const char lag_unknown[] =
        "\"receive_lsn\": \"unknown\", \"receive_lag\": \"unknown\", \"replay_lsn\": "
        "\"unknown\", \"replay_lag\": \"unknown\", \"lsn\": \"unknown\", \"lag\": 83886176}";
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    node.view.members[1].fresh = false;
    expect_part(
        show_cluster(&show), "\"name\": \"n2\", \"role\": \"replica\", \"state\": \"unknown\"");
    expect_part(show_cluster(&show), lag_unknown);
    node.view.members[1].status.state = HA_STATE_STOPPED;
    expect_part(
        show_cluster(&show), "\"name\": \"n2\", \"role\": \"replica\", \"state\": \"stopped\"");
    node.view.members[1].known = false;
    expect_part(
        show_cluster(&show), "\"name\": \"n2\", \"role\": \"replica\", \"state\": \"unknown\"");
}

/* check_patroni needs `timeline` and `lag` of each replica, and Pigsty casts both to numbers. */
TEST(test_clients_of_patroni_find_numbers_whatever_became_of_a_member)
{
    static const struct {
        uint32_t place;
        bool witness, known, fresh, leaving;
        const char *state;
        int timeline; /* -1: there is no such field. */
        int lag;
    } cases[] = {
        {1, false, true,  true,  false, "streaming", 3,  96      },
        {1, false, true,  false, false, "unknown",   3,  83886176},
        {1, false, true,  false, true,  "stopped",   3,  83886176},
        {1, false, false, false, false, "unknown",   0,  83886176},
        {0, false, false, false, false, "unknown",   3,  -1      },
        {1, true,  true,  true,  false, "running",   -1, -1      },
        {1, true,  true,  true,  true,  "stopped",   -1, -1      },
        {1, true,  false, false, false, "unknown",   -1, -1      },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct ha_member_view *member = &node.view.members[cases[i].place];
        const char *shown_state = NULL;
        int timeline = -1;
        int lag = -1;
        struct show show;
        json_t *root;
        char *text;

        api_node_init(&node);
        show = show_of_node();
        node.cluster.last.served_at.timeline = 3;
        member->member.witness = cases[i].witness;
        member->known = cases[i].known;
        member->fresh = cases[i].fresh;
        member->status.leaving = cases[i].leaving;
        if (!cases[i].known) {
            member->status = (struct ha_status){.number = 0};
        } else if (cases[i].leaving || cases[i].witness) {
            member->status.state = HA_STATE_STOPPED;
        }
        text = show_cluster(&show);
        root = json_loads(text, 0, NULL);
        assert_int_equal(
            json_unpack(
                json_array_get(json_object_get(root, "members"), cases[i].place), "{s:s, s?i, s?i}",
                "state", &shown_state, "timeline", &timeline, "lag", &lag),
            0);
        assert_string_equal(shown_state, cases[i].state);
        assert_int_equal(timeline, cases[i].timeline);
        assert_int_equal(lag, cases[i].lag);
        json_decref(root);
        free(text);
    }
}

TEST(test_the_list_has_no_escape_that_copy_would_spoil)
{
    static const char problem[] = "\"n2\" has C:\\new\n\t\x01";
    struct show show;
    json_t *root;
    char *text;

    api_node_init(&node);
    show = show_of_node();
    text_copy_cut(node.view.problem, sizeof node.view.problem, problem);
    text = show_cluster(&show);
    for (const char *at = strchr(text, '\\'); at != NULL; at = strchr(&at[1], '\\')) {
        assert_int_equal(at[1], 'u');
    }
    root = json_loads(text, 0, NULL);
    assert_true(text_starts_with(json_string_value(json_object_get(root, "problem")), problem));
    json_decref(root);
    free(text);
}

TEST(test_a_scheduled_restart_shows_with_its_conditions)
{
    struct ha_status *status = &node.view.members[0].status;
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    assert_true(node.view.members[0].self);
    expect_no_part(show_patroni(&show), "scheduled_restart");
    expect_no_part(show_cluster(&show), "scheduled_restart");
    status->restart.at_wall_ms = UINT64_C(1785542400000);
    expect_part(
        show_cluster(&show),
        "\"scheduled_restart\": {\"schedule\": \"2026-08-01T00:00:00+00:00\"}");
    status->restart.pending_only = true;
    status->restart.below_version = 160004;
    status->restart.timeout_ms = 90000;
    text_copy_cut(status->restart.role, sizeof status->restart.role, "primary");
    expect_part(
        show_patroni(&show),
        "\"scheduled_restart\": {\"schedule\": \"2026-08-01T00:00:00+00:00\", "
        "\"restart_pending\": true, \"role\": \"primary\", \"postgres_version\": \"16.4\", "
        "\"timeout\": 90}");
}

TEST(test_what_members_are_and_do_shows_in_the_list)
{
    struct ha_member_view *second = &node.view.members[1];
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    second->status.streaming = false;
    second->status.pending_restart = true;
    text_copy_cut(second->status.tags, sizeof second->status.tags, "{\"nofailover\": true}");
    expect_part(
        show_cluster(&show), "\"name\": \"n2\", \"role\": \"replica\", \"state\": \"running\"");
    second->status.restores_wal = true;
    expect_part(show_cluster(&show), "\"state\": \"in archive recovery\"");
    expect_part(show_cluster(&show), "\"pending_restart\": true, \"tags\": {\"nofailover\": true}");
    second->status.state = HA_STATE_CREATING_REPLICA;
    text_copy_cut(second->status.progress, sizeof second->status.progress, "3 of 12 GB");
    expect_part(show_cluster(&show), "\"state\": \"creating replica\"");
    expect_no_part(show_cluster(&show), "progress"); /* Its old server still runs. */
    second->status.run = PG_RUN_STOPPED;
    expect_part(show_cluster(&show), "\"progress\": \"3 of 12 GB\"");
    second->member.witness = true;
    expect_part(show_cluster(&show), "\"role\": \"witness\"");
}

TEST(test_what_is_wrong_and_what_helps_shows_in_the_list)
{
    struct ha_member_view *second = &node.view.members[1];
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    expect_no_part(show_cluster(&show), "problem");
    expect_no_part(show_cluster(&show), "cannot_take_over");
    expect_no_part(show_cluster(&show), "no_synchronous_replica");
    expect_no_part(show_cluster(&show), "wal_epoch");
    node.view.primary = 0;
    expect_part(show_cluster(&show), "\"wal_epoch\": ");
    api_node_init(&node);
    node.view.members[0].waits_for_none = true;
    expect_part(show_cluster(&show), "\"no_synchronous_replica\": true");
    second->candidate = false;
    second->takeover = "is tagged nofailover";
    text_copy_cut(second->problem, sizeof second->problem, "its replay is paused");
    text_copy_cut(node.view.problem, sizeof node.view.problem, "no node is primary: start \"n1\"");
    expect_part(
        show_cluster(&show), "\"lag\": 96, \"cannot_take_over\": \"is tagged nofailover\", "
                             "\"problem\": \"its replay is paused\"}");
    expect_part(
        show_cluster(&show), ", \"problem\": \"no node is primary: start \\u0022n1\\u0022\"");
    node.view.members[2].fresh = false;
    text_copy_cut(node.view.members[2].problem, HA_PROBLEM_SIZE, "its daemon is not reachable");
    expect_part(
        show_cluster(&show),
        "\"problem\": \"its daemon is not reachable; the connection fails: closed\"");
    node.view.raft_leader = 0;
    expect_part(
        show_cluster(&show), "start \\u0022n1\\u0022; no connection to 10.0.0.4:2222 (closed)\"");
}

TEST(test_a_scheduled_switchover_shows_with_the_cluster)
{
    struct cluster_request *request = &node.cluster.request;
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    *request = (struct cluster_request){
        .kind = CLUSTER_REQUEST_SWITCHOVER, .id = 9, .from = API_NODE_N1, .to = API_NODE_N2};
    expect_no_part(show_cluster(&show), "scheduled_switchover");
    request->scheduled_wall_ms = UINT64_C(1785553200000);
    expect_part(
        show_cluster(&show),
        "\"scheduled_switchover\": {\"at\": \"2026-08-01T03:00:00+00:00\", \"from\": \"n1\", "
        "\"to\": \"n2\"}");
    request->to = 0;
    node.health.paused = true;
    expect_part(
        show_cluster(&show),
        "\"pause\": true, \"scheduled_switchover\": {\"at\": \"2026-08-01T03:00:00+00:00\", "
        "\"from\": \"n1\"}");
}

TEST(test_a_new_ttl_shows_until_it_counts)
{
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    expect_no_part(show_cluster(&show), "ttl_change");
    node.cluster.ttl_ms = 30000;
    node.cluster.ttl_other_ms = 2000;
    node.view.wanted_ttl_ms = 5000;
    expect_part(show_cluster(&show), "\"wanted_ms\": 5000,");
    expect_part(
        show_cluster(&show),
        "\"ttl_change\": {\"from_ms\": 30000, \"to_ms\": 2000, \"within_ms\": 30");
}

TEST(test_a_raised_ttl_shows_as_a_whole_and_between_its_steps)
{
    static const char whole[] =
        "{\"from_ms\": 2000, \"to_ms\": 4000, \"within_ms\": 4040, \"wanted_ms\": 10000, "
        "\"wanted_within_ms\": 22220, \"steps_left\": 3}";
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    node.cluster.config_version = 2;
    node.cluster.ttl_ms = 2000;
    node.view.wanted_ttl_ms = 10000;
    expect_part(show_cluster(&show), whole);
    node.cluster.ttl_other_ms = 4000;
    expect_part(show_cluster(&show), whole);
    node.cluster.ttl_ms = 10000;
    node.cluster.ttl_other_ms = 0;
    expect_no_part(show_cluster(&show), "ttl_change");
}

TEST(test_history_lists_changes_of_timeline)
{
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    expect(
        show_history(&show),
        "[[2, 67108864, \"switchover\", \"2026-08-01T02:00:00+00:00\", \"n1\"]]");
    node.cluster.history[1].served = false;
    expect(show_history(&show), "[]");
}

TEST(test_the_failsafe_members_are_those_with_postgresql)
{
    struct show show;

    api_node_init(&node);
    show = show_of_node();
    node.view.members[2].member.witness = true;
    expect(
        show_failsafe(&show),
        "{\"n1\": \"http://10.0.0.1:8008/patroni\", \"n2\": \"http://10.0.0.2:8008/patroni\"}");
}

TEST(test_the_state_tells_the_rings_and_the_protocol)
{
    struct show show;
    json_t *root;
    char *text;

    api_node_init(&node);
    show = show_of_node();
    node.cluster.request = (struct cluster_request){
        .kind = CLUSTER_REQUEST_FAILOVER,
        .id = 9,
        .to = API_NODE_N2,
        .scheduled_wall_ms = UINT64_C(1785553200000),
    };
    text_copy_cut(
        node.view.members[0].status.permanent_slots, PG_PERMANENT_SIZE,
        "barman 0/5000000,archive 1/60,backup 1/");
    node.view.members[0].status.permanent_slot_count = 20;
    text = show_state_text(&show);
    root = json_loads(text, 0, NULL);
    assert_non_null(root);
    free(text);
    text = json_dumps(
        json_object_get(json_array_get(json_object_get(root, "members"), 0), "slots"), 0);
    assert_string_equal(text, "{\"barman\": \"0/5000000\", \"archive\": \"1/60\"}");
    free(text);
    assert_int_equal(
        json_integer_value(
            json_object_get(json_array_get(json_object_get(root, "members"), 0), "more_slots")),
        18);
    text = json_dumps(json_object_get(json_object_get(root, "guard"), "rings"), 0);
    assert_string_equal(text, "[\"timer\", \"watchdog\"]");
    free(text);
    text = json_dumps(json_object_get(root, "epoch"), 0);
    assert_string_equal(
        text, "{\"number\": 4, \"phase\": \"serving\", \"grantee\": \"n1\", \"revoke_reason\": "
              "\"\", \"no_grant_reason\": \"\", \"in_log\": 4, \"last_lsn\": \"0/0\"}");
    free(text);
    text = json_dumps(json_object_get(root, "request"), 0);
    assert_string_equal(
        text, "{\"kind\": \"failover\", \"id\": \"0000000000000009\", \"from\": \"\", \"to\": "
              "\"n2\", \"at\": \"2026-08-01T03:00:00+00:00\"}");
    free(text);
    /* The size is that of the machine on which the test runs. */
    assert_int_equal(json_object_del(json_object_get(root, "machine"), "memory_bytes"), 0);
    assert_int_equal(json_object_del(json_object_get(root, "machine"), "processors"), 0);
    text = json_dumps(json_object_get(root, "machine"), 0);
    assert_string_equal(
        text, "{\"clock_kept\": true, \"libc\": \"glibc 2.36\", \"watchdog\": \"ready\", "
              "\"disks\": [{\"setting\": "
              "\"postgresql.data_dir\", \"free_bytes\": 4000, \"size_bytes\": 10000}], "
              "\"certificates\": [{\"setting\": \"restapi.certfile\", \"ends_ms\": "
              "1785553200000}]}");
    free(text);
    text = json_dumps(json_object_get(json_object_get(root, "raft"), "peers"), 0);
    assert_string_equal(
        text, "[{\"address\": \"10.0.0.2:2222\", \"connected\": true, \"why\": \"\"}, "
              "{\"address\": \"10.0.0.4:2222\", \"connected\": false, \"why\": \"closed\"}]");
    free(text);
    assert_int_equal(json_array_size(json_object_get(root, "members")), 3);
    assert_int_equal(json_array_size(json_object_get(root, "grants")), 2);
    json_decref(root);
}

TEST(test_the_state_of_a_new_node_is_whole)
{
    struct show show;
    json_t *root;
    char *text;

    api_node_be_new(&node);
    show = show_of_node();
    text = show_state_text(&show);
    root = json_loads(text, 0, NULL);
    assert_non_null(root);
    assert_true(json_is_null(json_object_get(root, "request")));
    free(text);
    json_decref(root);
}
