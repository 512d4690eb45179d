#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "api/metrics.h"
#include "pgctl/guard_proto.h"
#include "tests/fake/api_node.h"

static struct api_node node;
static char output[METRICS_SIZE];

static const char *print(const struct show *show)
{
    struct text text;

    text_init(&text, output, sizeof output);
    metrics_print(show, &text);
    assert_false(text_overflowed(&text));
    return output;
}

static const char *print_node(void)
{
    const struct show show = api_node_show(&node);

    return print(&show);
}

/* The lines of all samples, in their order. */
struct sample {
    const char *name;
    const char *primary;
    const char *standby;
    const char *empty; /* A node that has nothing yet; NULL: there is no sample. */
};

static const struct sample samples[] = {
    {"patroni_version",                      "040104",         "040104",         "040104"    },
    {"patroni_postgres_running",             "1",              "1",              "0"         },
    {"patroni_postmaster_start_time",        "1785553140.250", "1785553140.250", "0"         },
    {"patroni_master",                       "1",              "0",              "0"         },
    {"patroni_primary",                      "1",              "0",              "0"         },
    {"patroni_xlog_location",                "83886176",       "0",              "0"         },
    {"patroni_standby_leader",               "0",              "0",              "0"         },
    {"patroni_replica",                      "0",              "1",              "0"         },
    {"patroni_sync_standby",                 "0",              "0",              "0"         },
    {"patroni_quorum_standby",               "0",              "0",              "0"         },
    {"patroni_xlog_received_location",       "0",              "83886080",       "0"         },
    {"patroni_xlog_replayed_location",       "0",              "83885824",       "0"         },
    {"patroni_xlog_replayed_timestamp",      "0",              "1785553199.250", "0"         },
    {"patroni_xlog_paused",                  "0",              "0",              "0"         },
    {"patroni_postgres_streaming",           "0",              "1",              NULL        },
    {"patroni_postgres_in_archive_recovery", "0",              "0",              NULL        },
    {"patroni_postgres_server_version",      "150020",         "150020",         "0"         },
    {"patroni_cluster_unlocked",             "0",              "0",              "1"         },
    {"patroni_failsafe_mode_is_active",      "0",              "0",              "0"         },
    {"patroni_failsafe_mode_enabled",        "0",              "0",              "0"         },
    {"patroni_failsafe_member",              "0",              "0",              "0"         },
    {"patroni_postgres_timeline",            "3",              "3",              "0"         },
    {"patroni_dcs_last_seen",                "1785553200",     "1785553200",     "1785553200"},
    {"patroni_pending_restart",              "0",              "0",              "0"         },
    {"patroni_is_paused",                    "0",              "0",              "0"         },
    {"patroni_postgres_state",               "5",              "5",              "12"        },
    {"patroni_failover_priority",            "1",              "1",              "0"         },
    {"pgbaton_version",                      "000900",         "000900",         "000900"    },
    {"pgbaton_epoch",                        "4",              "4",              "0"         },
    {"pgbaton_members",                      "3",              "3",              "0"         },
    {"pgbaton_problem",                      "0",              "0",              "0"         },
    {"pgbaton_verdict",                      "0",              "0",              "0"         },
    {"pgbaton_failover_possible",            "0",              "0",              "0"         },
    {"pgbaton_failover_flawed",              "0",              "0",              "0"         },
    {"pgbaton_failover_bytes_at_risk",       "0",              "0",              "0"         },
    {"pgbaton_failover_slots_at_risk",       "0",              "0",              "0"         },
    {"pgbaton_failover_replay_seconds",      "0",              "0",              "0"         },
    {"pgbaton_replay_seconds",               "0",              "0",              "0"         },
    {"pgbaton_unarchived_bytes",             "0",              "0",              "0"         },
    {"pgbaton_nodes_may_fail",               "0",              "0",              "0"         },
    {"pgbaton_losses_certain",               "0",              "0",              "0"         },
    {"pgbaton_losses_possible",              "0",              "0",              "0"         },
    {"pgbaton_lost_transactions",            "0",              "0",              "0"         },
    {"pgbaton_ttl_seconds",                  "2",              "2",              "2"         },
    {"pgbaton_lease",                        "1",              "0",              "0"         },
    {"pgbaton_lease_left_seconds",           "1.900",          "0",              "0"         },
    {"pgbaton_round_age_seconds",            "0.250",          "0.250",          "0"         },
    {"pgbaton_suspended",                    "0",              "0",              "0"         },
    {"pgbaton_suspensions_resumed",          "0",              "0",              "0"         },
    {"pgbaton_suspensions_killed",           "0",              "0",              "0"         },
    {"pgbaton_last_suspension_seconds",      "0",              "0",              "0"         },
    {"pgbaton_raft_leader",                  "1",              "0",              "0"         },
    {"pgbaton_raft_term",                    "7",              "7",              "0"         },
    {"pgbaton_raft_commit_index",            "120",            "120",            "0"         },
    {"pgbaton_raft_applied_index",           "119",            "119",            "0"         },
    {"pgbaton_raft_last_index",              "121",            "121",            "0"         },
    {"pgbaton_raft_peers_up",                "2",              "2",              "0"         },
    {"pgbaton_store_commit_seconds",         "0.002",          "0.002",          "0"         },
    {"pgbaton_store_commit_max_seconds",     "1.250",          "1.250",          "0"         },
    {"pgbaton_log_lines_lost",               "7",              "7",              "0"         },
    {"pgbaton_guard_rings",                  "2",              "2",              "0"         },
    {"pgbaton_watchdog_failed",              "0",              "0",              "0"         },
    {"pgbaton_cascading",                    "0",              "0",              "0"         },
    {"pgbaton_slots_unready",                "0",              "0",              "0"         },
    {"pgbaton_no_synchronous_replica",       "0",              "0",              "0"         },
    {"pgbaton_commits_wait",                 "0",              "0",              "0"         },
    {"pgbaton_unconfirmed_commits",          "0",              "0",              "0"         },
};

static const char *value_of(const struct sample *sample, size_t which)
{
    const char *const values[] = {sample->primary, sample->standby, sample->empty};

    return values[which];
}

TEST(test_all_samples_of_three_nodes_in_their_order)
{
    static void (*const make[])(struct api_node *) = {
        api_node_init, api_node_be_standby, api_node_be_new};

    for (size_t which = 0; which < ARRAY_SIZE(make); which++) {
        const char *at;
        char line[200];

        make[which](&node);
        at = print_node();
        for (size_t i = 0; i < ARRAY_SIZE(samples); i++) {
            const char *value = value_of(&samples[i], which);

            if (value == NULL) {
                assert_null(strstr(output, samples[i].name));
                continue;
            }
            (void)snprintf(
                line, sizeof line, "\n%s{scope=\"demo\",name=\"n1\"} %s\n", samples[i].name, value);
            at = strstr(at, line);
            if (at == NULL) {
                fail_msg("no%s behind the ones before", line);
            }
            at += strlen(line) - 1;
        }
        assert_string_equal(at, "\n"); /* Nothing behind. */
    }
}

TEST(test_each_sample_is_explained)
{
    uint32_t counters = 0;

    api_node_init(&node);
    (void)print_node();
    assert_true(text_starts_with(
        output,
        "# HELP patroni_version The Patroni version that these metrics are compatible with.\n"
        "# TYPE patroni_version gauge\n"
        "patroni_version{scope=\"demo\",name=\"n1\"} 040104\n"
        "# HELP patroni_postgres_running "));
    for (size_t i = 0; i < ARRAY_SIZE(samples); i++) {
        char line[200];

        (void)snprintf(line, sizeof line, "# TYPE %s gauge\n", samples[i].name);
        if (strstr(output, line) == NULL) {
            (void)snprintf(line, sizeof line, "# TYPE %s counter\n", samples[i].name);
            assert_non_null(strstr(output, line));
            counters++;
        }
        (void)snprintf(line, sizeof line, "# HELP %s ", samples[i].name);
        assert_non_null(strstr(output, line));
    }
    assert_int_equal(counters, 10); /* WAL 3, Raft 3, suspensions 2, log lines, commits. */
}

TEST(test_the_numbers_of_the_state_are_explained)
{
    api_node_init(&node);
    assert_non_null(strstr(
        print_node(), "\n# Values: -1=unknown, 0=initializing new cluster, 1=initdb failed, "));
    assert_non_null(
        strstr(output, ", 6=starting, 7=starting after custom bootstrap, 8=start failed, "));
    assert_non_null(strstr(output, ", 14=crashed, 15=suspended\n"));
}

TEST(test_a_postgresql_that_does_not_answer_is_unknown)
{
    api_node_init(&node);
    node.facts.sql_ok = false;
    assert_non_null(strstr(print_node(), "postgres_state{scope=\"demo\",name=\"n1\"} -1\n"));
    assert_non_null(strstr(output, "patroni_primary{scope=\"demo\",name=\"n1\"} 0\n"));
    node.view.members[0].status.state = HA_STATE_STARTING;
    assert_non_null(strstr(print_node(), "postgres_state{scope=\"demo\",name=\"n1\"} 6\n"));
}

TEST(test_flags_follow_what_they_stand_for)
{
    struct show show;

    api_node_init(&node);
    node.health.paused = true;
    node.facts.pending_restart = true;
    node.facts.watchdog_failed = true;
    node.facts.slots_unready = true;
    node.facts.unconfirmed_commits = 7;
    node.facts.commits_wait = node.view.members[0].waits_for_none = true;
    node.facts.replay_paused = true; /* Means nothing on a primary. */
    node.health.cluster_known = false;
    node.health.failsafe = true;
    node.view.members[0].status.nofailover = true;
    show = api_node_show(&node);
    show.failsafe_mode = true;
    (void)print(&show);
    assert_non_null(strstr(output, "patroni_is_paused{scope=\"demo\",name=\"n1\"} 1\n"));
    assert_non_null(strstr(output, "patroni_pending_restart{scope=\"demo\",name=\"n1\"} 1\n"));
    assert_non_null(strstr(output, "pgbaton_watchdog_failed{scope=\"demo\",name=\"n1\"} 1\n"));
    assert_non_null(strstr(output, "pgbaton_slots_unready{scope=\"demo\",name=\"n1\"} 1\n"));
    assert_non_null(strstr(output, "no_synchronous_replica{scope=\"demo\",name=\"n1\"} 1\n"));
    assert_non_null(strstr(output, "pgbaton_commits_wait{scope=\"demo\",name=\"n1\"} 1\n"));
    assert_non_null(strstr(output, "pgbaton_unconfirmed_commits{scope=\"demo\",name=\"n1\"} 7\n"));
    assert_non_null(strstr(output, "patroni_xlog_paused{scope=\"demo\",name=\"n1\"} 0\n"));
    assert_non_null(strstr(output, "patroni_cluster_unlocked{scope=\"demo\",name=\"n1\"} 1\n"));
    assert_non_null(strstr(output, "patroni_failover_priority{scope=\"demo\",name=\"n1\"} 0\n"));
    assert_non_null(strstr(output, "failsafe_mode_is_active{scope=\"demo\",name=\"n1\"} 1\n"));
    assert_non_null(strstr(output, "failsafe_mode_enabled{scope=\"demo\",name=\"n1\"} 1\n"));
    assert_non_null(strstr(output, "patroni_failsafe_member{scope=\"demo\",name=\"n1\"} 1\n"));
}

TEST(test_labels_are_escaped)
{
    struct show show;

    api_node_init(&node);
    show = api_node_show(&node);
    show.scope = "a\"b\\c\nd";
    assert_non_null(
        strstr(print(&show), "pgbaton_epoch{scope=\"a\\\"b\\\\c\\nd\",name=\"n1\"} 4\n"));
}

TEST(test_rings_have_the_guards_numbers)
{
    static const struct {
        uint32_t ring;
        const char *name;
    } cases[] = {
        {GUARD_RING_TIMER,    "timer"   },
        {GUARD_RING_REAPER,   "reaper"  },
        {GUARD_RING_CGROUP,   "cgroup"  },
        {GUARD_RING_WATCHDOG, "watchdog"},
    };
    const char *names[SHOW_RINGS_MAX];

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(show_rings(cases[i].ring, names), 1);
        assert_string_equal(names[0], cases[i].name);
    }
    assert_int_equal(show_rings(0, names), 0);
    assert_int_equal(show_rings(UINT32_MAX, names), SHOW_RINGS_MAX);
}

TEST(test_each_other_member_is_heard_or_not)
{
    api_node_init(&node);
    node.view.members[2].fresh = false;
    text_copy_cut(node.view.members[2].member.name, CLUSTER_NAME_SIZE, "n\"3");
    text_copy_cut(node.view.members[0].problem, HA_PROBLEM_SIZE, "its disk is full");
    assert_non_null(strstr(
        print_node(), "# TYPE pgbaton_member_heard gauge\n"
                      "pgbaton_member_heard{scope=\"demo\",name=\"n1\",member=\"n2\"} 1\n"
                      "pgbaton_member_heard{scope=\"demo\",name=\"n1\",member=\"n\\\"3\"} 0\n#"));
    assert_non_null(strstr(output, "pgbaton_problem{scope=\"demo\",name=\"n1\"} 1\n"));
}

TEST(test_suspensions_are_counted)
{
    api_node_init(&node);
    node.view.members[0].status.suspension = (struct ha_suspension_report){
        .state = HA_SUSPENSION_FROZEN, .lasted_ms = 3500, .resumed_count = 4, .killed_count = 2};
    assert_non_null(strstr(print_node(), "_suspended{scope=\"demo\",name=\"n1\"} 1\n"));
    assert_non_null(strstr(output, "_resumed{scope=\"demo\",name=\"n1\"} 4\n"));
    assert_non_null(strstr(output, "_killed{scope=\"demo\",name=\"n1\"} 2\n"));
    assert_non_null(strstr(output, "_suspension_seconds{scope=\"demo\",name=\"n1\"} 3.500\n"));
}

TEST(test_the_forecast_is_shown)
{
    api_node_init(&node);
    node.view.forecast.state = FORECAST_RISK;
    node.view.forecast.bytes_at_risk = 700;
    node.view.forecast.slots_at_risk = true;
    node.view.forecast.unarchived_bytes = 900;
    node.view.forecast.nodes_may_fail = 2;
    node.view.forecast.replay_ms = 44500;
    assert_non_null(strstr(print_node(), "failover_possible{scope=\"demo\",name=\"n1\"} 1\n"));
    assert_non_null(strstr(output, "bytes_at_risk{scope=\"demo\",name=\"n1\"} 700\n"));
    assert_non_null(strstr(output, "slots_at_risk{scope=\"demo\",name=\"n1\"} 1\n"));
    assert_non_null(strstr(output, "unarchived_bytes{scope=\"demo\",name=\"n1\"} 900\n"));
    assert_non_null(strstr(output, "nodes_may_fail{scope=\"demo\",name=\"n1\"} 2\n"));
    assert_non_null(strstr(output, "failover_replay_seconds{scope=\"demo\",name=\"n1\"} 44.500\n"));
    node.view.forecast.state = FORECAST_NONE;
    assert_non_null(strstr(print_node(), "failover_possible{scope=\"demo\",name=\"n1\"} 0\n"));
}

TEST(test_each_logical_slot_has_its_samples)
{
    static struct slot_figures slots = {
        .count = 2, .items = {{"orders", true, 100, 300}, {"nightly", false, 0, 56}}
    };

    api_node_init(&node);
    assert_null(strstr(print_node(), "pgbaton_slot_lag_bytes"));
    node.raft.slots = &slots;
    assert_non_null(strstr(
        print_node(), "pgbaton_slot_lag_bytes{scope=\"demo\",name=\"n1\",slot=\"orders\"} 100\n"));
    assert_non_null(
        strstr(output, "slot_retained_bytes{scope=\"demo\",name=\"n1\",slot=\"nightly\"} 56\n"));
    assert_non_null(strstr(output, "slot_active{scope=\"demo\",name=\"n1\",slot=\"orders\"} 1\n"));
}
