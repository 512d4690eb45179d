/*
 * Sites: which node takes over, for which replicas commits wait, and from where a node is cloned.
 */
#include "tests/lib/ha_lab.h"

#include <string.h>

#include "ha/ha_impl.h"
#include "ha/request.h"

#define TTL_MS  UINT64_C(2000)
#define HOUR_MS 3600000u

static struct lab *lab;

static struct ha_settings *settings_of(uint64_t id)
{
    return &lab_node(lab, id)->ha->settings;
}

/* One letter for each node, and "-" for one without a site. n1 becomes the primary. */
static void place(const char *sites)
{
    lab = lab_new((uint32_t)strlen(sites));
    for (uint32_t i = 0; i < lab->node_count; i++) {
        lab->nodes[i].settings.member.site[0] = (char)(sites[i] == '-' ? '\0' : sites[i]);
        settings_of(i + 1)->member.site[0] = lab->nodes[i].settings.member.site[0];
    }
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.maximum_sync_lag_bytes = UINT64_MAX;
}

static void settle(void)
{
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 4 * TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
}

static bool another_serves(const struct lab *any)
{
    return lab_primary(any) > 1;
}

static uint64_t successor(void)
{
    lab_until(lab, another_serves, 10 * TTL_MS);
    return lab_primary(lab);
}

static void assert_names(uint64_t id, const char *wanted)
{
    char names[PG_SYNC_SIZE];
    struct text text;

    text_init(&text, names, sizeof names);
    pg_sync_names(&lab_node(lab, id)->pg.sync, &text);
    assert_string_equal(names, wanted);
}

static void assert_problem_has(uint64_t id, const char *part)
{
    static struct ha_view view;

    ha_view(lab_node(lab, id)->ha, lab->now_ms, &view);
    for (uint32_t i = 0; i < view.member_count; i++) {
        if (view.members[i].id == id && strstr(view.members[i].problem, part) == NULL) {
            fail_msg("not in \"%s\": %s", view.members[i].problem, part);
        }
    }
}

/* --- Failovers. --- */

static void leave(struct lab *any, uint64_t id)
{
    lab_local(any, id, HA_LOCAL_LEAVE, 1);
}

TEST(test_a_replica_in_the_site_of_the_primary_takes_over)
{
    static void (*const ends[])(struct lab *, uint64_t) = {lab_power_off, lab_postgres_dies, leave};
    static const struct {
        const char *sites;
        uint64_t next;
    } cases[] = {
        {"abaa-", 4}, /* The priority counts within the site. */
        {"abbbb", 2},
        {"-b-b-", 2}, /* No site is not a site. */
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases) * ARRAY_SIZE(ends); i++) {
        place(cases[i % ARRAY_SIZE(cases)].sites);
        settings_of(2)->failover_priority = 9;
        settings_of(4)->failover_priority = 5;
        settle();
        ends[i / ARRAY_SIZE(cases)](lab, 1);
        assert_int_equal(successor(), cases[i % ARRAY_SIZE(cases)].next);
    }
}

TEST(test_more_wal_wins_over_the_site)
{
    place("aab");
    settle();
    lab_node(lab, 2)->pg.stalled = true;
    lab->write_bytes = 1;
    lab_run(lab, 100);
    lab_power_off(lab, 1);
    assert_int_equal(successor(), 3);
}

TEST(test_a_local_replica_has_a_moment_for_the_last_wal)
{
    place("aba");
    settle();
    lab_node(lab, 3)->cut = true;
    lab->write_bytes = 1;
    lab_run(lab, 50);
    lab->write_bytes = 0;
    lab_run(lab, 50);
    lab_node(lab, 3)->pg.lsn = lab_node(lab, 1)->pg.lsn;
    lab_postgres_dies(lab, 1);
    lab_run(lab, 80);
    lab_node(lab, 3)->cut = false;
    assert_int_equal(successor(), 3);
}

/* --- Switchovers. --- */

static char answer[1024];

static uint32_t ask(const char *to, const char *site, uint64_t at_ms)
{
    struct command command = {.kind = COMMAND_REQUEST_SET};
    const uint32_t code = ha_check_request(
        lab_node(lab, 2)->ha, CLUSTER_REQUEST_SWITCHOVER, "n1", to, site, at_ms, lab->now_ms,
        &command.request, answer, sizeof answer);

    if (code == 0) {
        command.request.id = 7;
        lab_ask(lab, 2, &command);
    }
    return code;
}

TEST(test_a_switchover_goes_to_the_best_member_of_the_site)
{
    place("aabbc");
    settings_of(4)->failover_priority = 2;
    settings_of(5)->failover_priority = 3;
    settle();
    assert_int_equal(ask(NULL, "b", 0), 0);
    assert_int_equal(successor(), 4);
    lab_run(lab, 500);
    assert_string_equal(lab_reply(lab, 2, 7)->text, "Successfully switched over to \"n4\"");
}

TEST(test_the_member_is_chosen_when_the_time_has_come)
{
    place("aabbc");
    settle();
    assert_int_equal(ask(NULL, "b", lab->now_ms + 5 * TTL_MS), 0);
    lab_power_off(lab, 3);
    assert_int_equal(successor(), 4);
}

TEST(test_a_candidate_goes_before_a_site)
{
    place("aab");
    settle();
    assert_int_equal(ask("n2", "b", 0), 0);
    assert_int_equal(successor(), 2);
}

TEST(test_a_site_without_a_fit_member_is_refused)
{
    place("ab-");
    settings_of(2)->nofailover = true;
    settle();
    assert_int_equal(ask(NULL, "c", 0), 412);
    assert_string_equal(
        answer,
        "switchover is not possible: no member is in the site \"c\": n1 is in a, n2 is in b");
    assert_int_equal(ask(NULL, "a", 0), 412);
    assert_non_null(strstr(answer, "there is no other member in that site"));
    assert_int_equal(ask(NULL, "b", lab->now_ms + HOUR_MS), 412);
    assert_non_null(strstr(answer, "\"n2\" is tagged nofailover"));
}

static bool old_primary_stops(const struct lab *any)
{
    return any->nodes[0].pg.action.kind == PG_ACTION_STOP;
}

TEST(test_the_primary_goes_on_if_the_site_fails_during_the_switchover)
{
    place("aab");
    lab_node(lab, 1)->pg.stop_ms = 500;
    settle();
    assert_int_equal(ask(NULL, "b", 0), 0);
    lab_until(lab, old_primary_stops, 5 * TTL_MS);
    lab_power_off(lab, 3);
    lab_run(lab, 6 * TTL_MS);
    assert_int_equal(lab_primary(lab), 1);
    assert_int_equal(lab_reply(lab, 2, 7)->code, 503);
}

TEST(test_the_leader_of_a_standby_cluster_moves_to_the_site)
{
    place("aab");
    settle();
    lab->dynamic.standby_cluster = true;
    lab->outside = *lab_node(lab, 1);
    lab_ask(
        lab, lab->leader,
        &(struct command){
            .kind = COMMAND_CONFIG_SET,
            .id = 100,
            .config = "{}",
            .config_size = 2,
            .config_version = lab_cluster(lab)->config_version,
        });
    lab_until(lab, lab_all_follow_outside, 10 * TTL_MS);
    assert_int_equal(lab_standby_leader(lab), 1);
    assert_int_equal(ask(NULL, "b", 0), 0);
    lab_run(lab, 5 * TTL_MS);
    assert_int_equal(lab_standby_leader(lab), 3);
}

/* --- synchronous_cross_site. --- */

TEST(test_the_setting_says_for_which_sites_commits_wait)
{
    static const struct {
        const char *sites;
        enum sites_mode cross_site;
        enum ha_sync_mode mode;
        uint32_t count;
        const char *names;
    } cases[] = {
        {"a-bab", SITES_ANY,           HA_SYNC_ON,     1, "\"n2\""                  },
        {"a-bab", SITES_LOCAL_ONLY,    HA_SYNC_ON,     2, "\"n4\""                  },
        {"a-bbb", SITES_LOCAL_ONLY,    HA_SYNC_ON,     1, ""                        },
        {"a-abb", SITES_REMOTE_ONLY,   HA_SYNC_ON,     1, "\"n4\""                  },
        {"a-abb", SITES_REMOTE_ONLY,   HA_SYNC_QUORUM, 1, "ANY 1 (\"n4\",\"n5\")"   },
        {"-aabb", SITES_REMOTE_ONLY,   HA_SYNC_ON,     1, "\"n2\""                  },
        {"abbba", SITES_PREFER_LOCAL,  HA_SYNC_ON,     2, "2 (\"n2\",\"n5\")"       },
        {"abbaa", SITES_PREFER_LOCAL,  HA_SYNC_QUORUM, 1, "ANY 1 (\"n4\",\"n5\")"   },
        {"aaa-b", SITES_PREFER_REMOTE, HA_SYNC_ON,     1, "\"n5\""                  },
        {"aaaab", SITES_PREFER_REMOTE, HA_SYNC_QUORUM, 2, "ANY 2 (\"n2\",\"n5\")"   },
        {"aabbc", SITES_BALANCED,      HA_SYNC_ON,     2, "2 (\"n3\",\"n5\")"       },
        {"abbca", SITES_BALANCED,      HA_SYNC_ON,     3, "3 (\"n2\",\"n4\",\"n5\")"},
        {"a-aab", SITES_BALANCED,      HA_SYNC_ON,     3, "3 (\"n3\",\"n4\",\"n5\")"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        place(cases[i].sites);
        lab->dynamic.cross_site = cases[i].cross_site;
        lab->dynamic.sync_mode = cases[i].mode;
        lab->dynamic.sync_node_count = cases[i].count;
        settle();
        assert_names(1, cases[i].names);
    }
}

TEST(test_without_an_allowed_replica_commits_go_on_or_wait_and_people_read_why)
{
    for (int strict = 0; strict <= 1; strict++) {
        place("aab");
        lab->dynamic.cross_site = SITES_REMOTE_ONLY;
        lab->dynamic.sync_mode = HA_SYNC_ON;
        lab->dynamic.sync_strict = strict == 1;
        settle();
        lab_power_off(lab, 3);
        lab_run(lab, 3 * TTL_MS);
        assert_names(1, strict == 1 ? "\"n3\"" : "");
        assert_problem_has(1, "synchronous_cross_site");
    }
}

TEST(test_the_first_commits_after_the_loss_of_a_site_do_not_wait_for_it)
{
    place("aabbb");
    lab->dynamic.cross_site = SITES_PREFER_REMOTE;
    lab->dynamic.sync_mode = HA_SYNC_ON;
    lab->dynamic.ttl_ms = 1000;
    settle();
    lab_power_off(lab, 1);
    lab_node(lab, 2)->deaf = true;
    assert_int_equal(successor(), 3);
    assert_int_equal(lab_newest(lab, COMMAND_GRANT)->command.sync.standbys[0].node, 4);
}

/* --- Clones. --- */

static bool fifth_clones(const struct lab *any)
{
    return any->nodes[4].pg.action.kind == PG_ACTION_CLONE;
}

TEST(test_a_node_is_cloned_within_its_site)
{
    static const struct {
        const char *sites;
        uint64_t source;
    } cases[] = {
        {"aabbb", 3},
        {"bbaab", 2},
        {"baaab", 1},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        for (uint64_t id = 1; id <= 2; id++) { /* Of several sources each has its turn. */
            place(cases[i].sites);
            settings_of(2)->clonefrom = settings_of(3)->clonefrom = true;
            settle();
            lab_node(lab, 5)->ha->actions.last_id += id;
            lab_local(lab, 5, HA_LOCAL_REINIT, id);
            lab_until(lab, fifth_clones, 5 * TTL_MS);
            assert_int_equal(lab_node(lab, 5)->pg.action.upstream.node, cases[i].source);
        }
    }
}
