/* What the outside sees: the health checks' conditions and the member list. */
#include "tests/lib/ha_lab.h"

#include <string.h>

#include "base/text.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"
#include "tests/lib/found.h"

#define TTL_MS  2000
#define HOUR_MS 3600000u

static struct lab *lab;

static void set_up(void)
{
    lab = lab_new(3);
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, TTL_MS);
}

AROUND_EACH_TEST(set_up, NULL);

static struct ha_health health(uint64_t id)
{
    struct ha_health result;

    ha_health(lab_node(lab, id)->ha, lab->now_ms, &result);
    return result;
}

/* Shows a node other facts than its server has, for one look. */
static void show_facts(uint64_t id, const struct pg_facts *facts)
{
    struct lab_node *node = lab_node(lab, id);

    ha_step(
        node->ha, &(struct ha_event){.kind = HA_EVENT_FACTS, .now_ms = lab->now_ms, .facts = facts},
        &node->update);
}

static const char *why_not_alone(enum pg_data data)
{
    struct pg_facts facts = lab_node(lab, 2)->pg.facts;
    struct ha_era era;

    facts.data = data;
    show_facts(2, &facts);
    return ha_plan_era(lab_node(lab, 2)->ha, false, &era);
}

/* The nodes that have data would give way to it when they come back. */
TEST(test_a_cluster_can_only_go_on_with_a_node_that_has_data)
{
    assert_null(why_not_alone(PG_DATA_VALID));
    assert_non_null(why_not_alone(PG_DATA_EMPTY));
    assert_non_null(why_not_alone(PG_DATA_PARTIAL)); /* A clone was broken off. */
    lab_node(lab, 2)->ha->dynamic.clone_without_primary = true;
    assert_null(why_not_alone(PG_DATA_EMPTY)); /* It can restore a backup. */
    assert_non_null(why_not_alone(PG_DATA_PARTIAL));
}

/* Somebody has started the replica as a primary. It would never become one of ours. */
TEST(test_a_cluster_does_not_go_on_with_foreign_wal)
{
    struct pg_facts facts = lab_node(lab, 2)->pg.facts;
    struct ha_era era;

    facts.record.forked = true;
    show_facts(2, &facts);
    assert_non_null(strstr(ha_plan_era(lab_node(lab, 2)->ha, false, &era), "pgbaton.record"));
}

/* --- Health. --- */

TEST(test_a_serving_primary_holds_the_lease_and_is_primary)
{
    const struct ha_health primary = health(1);

    assert_true(primary.lease);
    assert_true(primary.primary);
    assert_true(primary.running);
    assert_true(primary.cluster_known);
    assert_false(primary.replica);
    assert_false(primary.unlocked);
    assert_string_equal(primary.replication_state, "");
}

TEST(test_a_standby_streams_and_knows_where_the_primary_is)
{
    const struct ha_health standby = health(2);

    assert_false(standby.lease);
    assert_false(standby.primary);
    assert_true(standby.running);
    assert_true(standby.replica);
    assert_true(standby.streaming);
    assert_string_equal(standby.replication_state, "streaming");
    assert_true(standby.leader_lsn != 0);
    assert_true(standby.leader_lsn <= lab_node(lab, 1)->pg.lsn);
}

TEST(test_a_standby_that_lets_nobody_in_gets_no_clients)
{
    struct pg_facts facts = lab_node(lab, 2)->pg.facts;

    facts.mute = true;
    show_facts(2, &facts);
    assert_false(health(2).running);
    assert_false(health(2).replica);
}

TEST(test_exactly_one_node_is_primary_at_any_time)
{
    lab_switchover(lab, 1, 1, 2, 7);
    for (uint32_t step = 0; step < 300; step++) {
        uint32_t count = 0;

        lab_step(lab);
        for (uint64_t id = 1; id <= 3; id++) {
            count += health(id).primary ? 1 : 0;
        }
        assert_in_range(count, 0, 1);
    }
    assert_true(health(2).primary);
}

TEST(test_each_condition_of_a_primary_is_needed)
{
    const struct pg_facts good = lab_node(lab, 1)->pg.facts;
    struct pg_facts bad[5];

    for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
        bad[i] = good;
    }
    bad[0].run = PG_RUN_STARTING;
    bad[1].writable_start = false;
    bad[2].start_epoch++;
    bad[3].in_recovery = true;
    bad[4].guard_fenced = good.start_epoch;
    for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
        set_up();
        show_facts(1, &lab_node(lab, 1)->pg.facts);
        assert_true(health(1).primary);
        show_facts(1, &bad[i]);
        assert_false(health(1).primary);
    }
}

TEST(test_a_primary_is_none_once_its_lease_has_ended)
{
    struct lab_node *node = lab_node(lab, 1);
    struct ha_health later;

    ha_health(node->ha, node->pg.deadline_ms - 1, &later);
    assert_true(later.primary);
    ha_health(node->ha, node->pg.deadline_ms, &later);
    assert_false(later.lease);
    assert_false(later.primary);
}

TEST(test_a_primary_that_begins_to_stop_is_none_any_more)
{
    lab_switchover(lab, 1, 1, 2, 7);
    while (lab_node(lab, 1)->pg.action.kind != PG_ACTION_STOP) {
        lab_step(lab);
    }
    assert_false(health(1).primary);
    assert_false(health(1).running);
}

TEST(test_a_node_that_hears_nobody_does_not_know_the_cluster)
{
    lab_node(lab, 3)->cut = true;
    lab_run(lab, 3 * TTL_MS);
    assert_false(health(3).cluster_known);
    assert_true(health(2).cluster_known);
}

TEST(test_without_a_serving_primary_the_cluster_is_unlocked)
{
    lab_power_off(lab, 1);
    lab_run(lab, TTL_MS);
    assert_true(health(2).unlocked);
}

/* --- The view. --- */

TEST(test_members_are_sorted_by_name_and_one_leads)
{
    static struct ha_view view;

    ha_view(lab_node(lab, 2)->ha, lab->now_ms, &view);
    assert_int_equal(view.member_count, 3);
    for (uint32_t i = 0; i < view.member_count; i++) {
        const struct ha_member_view *member = &view.members[i];

        assert_int_equal(member->id, i + 1);
        assert_int_equal(member->self, i + 1 == 2);
        assert_int_equal(member->leader, i + 1 == 1);
        assert_true(member->known);
        assert_true(member->fresh);
        assert_true(member->voter);
        assert_int_equal(member->status.state, HA_STATE_RUNNING);
        assert_int_equal(member->status.role, i + 1 == 1 ? HA_ROLE_PRIMARY : HA_ROLE_REPLICA);
        assert_string_equal(
            member->takeover, i + 1 == 1 ? "is already the leader" : "may take over");
    }
    assert_int_equal(view.primary, 1);
    assert_int_equal(view.raft_leader, 1);
    assert_string_equal(view.no_grant_reason, "");
}

TEST(test_a_member_that_fell_silent_is_known_and_not_fresh)
{
    static struct ha_view view;

    lab_node(lab, 3)->cut = true;
    lab_run(lab, 2 * TTL_MS);
    ha_view(lab_node(lab, 2)->ha, lab->now_ms, &view);
    assert_true(view.members[2].known);
    assert_false(view.members[2].fresh);
    assert_true(view.members[2].heard_ago_ms >= TTL_MS);
}

TEST(test_without_a_primary_the_lag_is_measured_from_the_last_one)
{
    uint64_t last_lsn;

    lab_node(lab, 3)->pg.stalled = true;
    lab->write_bytes = 20000;
    lab_run(lab, 10000);
    last_lsn = health(2).leader_lsn;
    assert_true(last_lsn > lab_node(lab, 3)->pg.lsn + 100000);
    lab_power_off(lab, 1);
    lab_power_off(lab, 2);
    lab_run(lab, 6 * TTL_MS);
    assert_true(health(3).leader_lsn >= last_lsn);
    lab_node(lab, 2)->settings.nofailover = true;
    lab_power_on(lab, 2);
    lab_run(lab, 6 * TTL_MS);
    assert_true(health(2).unlocked);
    /* This daemon never heard the old primary: the replicated state remembers. */
    assert_true(health(2).leader_lsn > lab_node(lab, 3)->pg.lsn + 100000);
}

/* People compare the nodes that are left after a power cut, when no PostgreSQL runs. */
TEST(test_a_node_tells_where_its_wal_ends)
{
    static struct ha_view view;
    struct pg_facts facts = lab_node(lab, 2)->pg.facts;

    ha_view(lab_node(lab, 2)->ha, lab->now_ms, &view);
    assert_int_equal(view.wal_epoch, 1);
    assert_int_equal(view.wal_end, facts.position.lsn);
    facts.run = PG_RUN_STOPPED;
    facts.wal_end = facts.position;
    facts.position.lsn = 0;
    show_facts(2, &facts);
    ha_view(lab_node(lab, 2)->ha, lab->now_ms, &view);
    assert_int_equal(view.wal_epoch, 1);
    assert_int_equal(view.wal_end, facts.wal_end.lsn);
}

/* --- Why no node is primary. --- */

/* The sentence for people has the reason of the leader in it. */
static void expect_reason(uint64_t id, const char *reason)
{
    static struct ha_view view;

    ha_view(lab_node(lab, id)->ha, lab->now_ms, &view);
    assert_string_equal(view.no_grant_reason, reason);
    assert_true(text_ends_with(view.problem, reason));
    assert_int_equal(view.problem[0] == '\0', reason[0] == '\0');
}

TEST(test_every_node_tells_why_nobody_is_primary_and_what_helps)
{
    for (uint64_t id = 2; id <= 3; id++) {
        expect_reason(id, "");
        lab_node(lab, id)->settings.nofailover = true;
        lab_daemon_dies(lab, id);
        lab_daemon_starts(lab, id);
    }
    lab_run(lab, 2 * TTL_MS);
    lab_power_off(lab, 1);
    lab_run(lab, 6 * TTL_MS);
    for (uint64_t id = 2; id <= 3; id++) {
        expect_reason(
            id,
            "start \"n1\", the last primary, or run a failover with a candidate: \"n2\" is tagged "
            "nofailover; \"n3\" is tagged nofailover; \"n1\" is not reachable");
    }
    lab_power_off(lab, 2);
    lab_run(lab, 2 * TTL_MS);
    expect_reason(
        3, "no majority of the voters is connected: start the nodes that are down, or fix the "
           "network; if they are permanently lost, see `pgbatonctl recover --help`");
    lab_power_on(lab, 1);
    lab_until(lab, lab_somebody_serves, 20000);
    lab_run(lab, TTL_MS);
    expect_reason(1, "");
    expect_reason(3, "");
}

/* Two clusters that know nothing of each other may both have a primary, and each looks healthy. */
TEST(test_a_listed_node_of_another_cluster_is_told)
{
    static struct ha_view view;

    lab->foreign_partner = "10.0.0.9:2222";
    lab_run(lab, TTL_MS);
    ha_view(lab_node(lab, 1)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.problem, "the node at 10.0.0.9:2222 belongs to another cluster"));
    assert_true(text_ends_with(view.problem, "and start the daemon")); /* It was not cut. */
}

/* All nodes are up, and it would not help to start any. */
TEST(test_a_majority_that_has_lost_its_stores_is_told)
{
    lab_node(lab, 1)->lost_its_store = true;
    lab_power_off(lab, 1);
    lab_power_off(lab, 2);
    lab_run(lab, 2 * TTL_MS);
    expect_reason(
        3, "no majority of the voters is connected: start the nodes that are down, or fix the "
           "network; if they are permanently lost, see `pgbatonctl recover --help`");
    lab_node(lab, 2)->lost_its_store = true;
    lab_run(lab, TTL_MS);
    expect_reason(
        3, "the Raft stores of too many voters are lost or outdated: run \"pgbatonctl recover\" on "
           "the "
           "node with the newest data");
}

TEST(test_the_node_that_is_nearest_to_being_chosen_comes_first)
{
    lab_node(lab, 3)->pg.stalled = true;
    lab->write_bytes = 20000;
    lab_run(lab, 10000);
    lab_node(lab, 2)->settings.nofailover = true;
    lab_daemon_dies(lab, 2);
    lab_daemon_starts(lab, 2);
    lab_run(lab, TTL_MS);
    lab_power_off(lab, 1);
    lab_run(lab, 6 * TTL_MS);
    expect_reason(
        2,
        "start \"n1\", the last primary, or run a failover with a candidate: \"n3\" lags more than "
        "maximum_lag_on_failover; \"n2\" is tagged nofailover; \"n1\" is not reachable");
}

TEST(test_while_the_primary_changes_the_sentence_says_how_far_it_is)
{
    static const char *const steps[] = {
        "",
        "no node is primary yet: the next one is being chosen",
        "no node is primary yet: \"n2\" is taking over",
        "",
    };
    static struct ha_view view;
    size_t step = 0;

    lab_node(lab, 3)->settings.nofailover = true;
    lab_daemon_dies(lab, 3);
    lab_daemon_starts(lab, 3);
    lab_run(lab, TTL_MS);
    lab_power_off(lab, 1);
    for (uint32_t i = 0; i < 20000 && step + 1 < ARRAY_SIZE(steps); i++) {
        lab_step(lab);
        ha_view(lab_node(lab, 2)->ha, lab->now_ms, &view);
        if (text_equal(view.problem, steps[step + 1])) {
            step++;
        } else if (view.no_grant_reason[0] == '\0') {
            assert_string_equal(view.problem, steps[step]);
        }
    }
    assert_int_equal(step + 1, ARRAY_SIZE(steps));
}

TEST(test_a_promotion_that_hangs_gets_advice)
{
    static struct ha_view view;

    lab_node(lab, 2)->pg.promote_ms = lab_node(lab, 3)->pg.promote_ms = 100000;
    lab_power_off(lab, 1);
    lab_run(lab, 15000);
    ha_view(lab_node(lab, 2)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.problem, "is taking over, and has taken 1"));
    assert_non_null(strstr(view.problem, "if it is hung, stop its daemon"));
}

static const char *problem_of(const struct ha *ha, const struct ha_member_view *member)
{
    struct findings found = {0};

    collect_member(ha, member, &found);
    return found_text(&found);
}

/* --- Why a member does not run as it should. --- */

TEST(test_a_member_that_does_not_run_as_it_should_has_one_sentence)
{
    static const struct ha_status good = {
        .data = PG_DATA_VALID,
        .run = PG_RUN_UP,
        .state = HA_STATE_RUNNING,
        .in_recovery = true,
        .streaming = true,
    };
    struct {
        struct ha_status status;
        const char *problem;
    } cases[] = {
        {good, ""                                                                                         },
        {good, "is not streaming from the primary; if this persists: check its log"                       },
        {good, "is not streaming from the primary; if this persists: its WAL diverged"                    },
        {good, ""                                                                                         }, /* From the archive. */
        {good, "its replay is paused: run `SELECT pg_wal_replay_resume()` there"                          },
        {good,
         "its watchdog is required, but is not working: fix the watchdog, or set watchdog.mode: "
         "automatic"                                                                                      },
        {good, "its PostgreSQL does not start: no space left"                                             },
        {good, "its PostgreSQL crashed: check its log"                                                    },
        {good, "its PostgreSQL is not running: its WAL diverged"                                          },
        {good, ""                                                                                         }, /* It waits for a primary. */
        {good, ""                                                                                         }, /* It is being cloned. */
        {good, "could not initialize the new cluster: no such locale"                                     },
        {good, "its data directory cannot be used: check its log; if this cannot be fixed, and you "
               "do not need that data, move the data directory away, and the node is cloned"},
        {good, "the daemon cannot log in: no pg_hba.conf entry"                                           },
        {good,
         "its PostgreSQL cannot serve: its disk hangs; fix the cause, or start a node that can "
         "take over"                                                                                      },
        {good, "its replay stands still; and a setting is not in effect: ssl"                             },
        {good, "a setting is not in effect: ssl"                                                          },
        {good, "is not streaming from the primary; if this persists: its WAL diverged"                    },
        {good, "its data directory cannot be used: check its log; it is waiting to be cloned"             },
        {good,
         "has made no progress for 12 s: it copies; if this persists, check its disks and its log"        },
    };
    const struct ha *ha = lab_node(lab, 2)->ha;
    struct ha_member_view late = {.known = true, .fresh = true, .status = good};

    late.status.streaming = false;
    assert_string_equal(problem_of(ha, &late), ""); /* The primary is new. */
    lab_run(lab, 6000);
    cases[1].status.streaming = cases[2].status.streaming = cases[3].status.streaming = false;
    text_copy_cut(cases[2].status.why_failed, PG_TEXT_SIZE, "its WAL diverged");
    cases[3].status.restores_wal = true;
    cases[17].status = cases[2].status;
    cases[17].status.restores_wal = true;
    cases[4].status.replay_paused = true;
    cases[5].status.watchdog_failed = true;
    findings_add(
        &cases[15].status.findings, FINDING_SYNC_NAMES_UNWRITTEN, "its replay stands still");
    findings_add(&cases[15].status.findings, FINDING_INCLUDE_MISSING, "ssl");
    findings_add(&cases[16].status.findings, FINDING_INCLUDE_MISSING, "ssl");
    for (size_t i = 6; i < 15; i++) {
        cases[i].status.run = PG_RUN_STOPPED;
        cases[i].status.in_recovery = cases[i].status.streaming = false;
    }
    cases[6].status.state = HA_STATE_START_FAILED;
    text_copy_cut(cases[6].status.why_failed, PG_TEXT_SIZE, "no space left");
    cases[7].status.state = HA_STATE_CRASHED;
    cases[8].status.state = cases[9].status.state = HA_STATE_STOPPED;
    text_copy_cut(cases[8].status.why_failed, PG_TEXT_SIZE, "its WAL diverged");
    text_copy_cut(cases[9].status.progress, PG_TEXT_SIZE, "it copies");
    cases[19].status = cases[9].status;
    cases[19].status.progressed_ago_ms = 12000;
    cases[18].status.data = PG_DATA_BROKEN;
    cases[18].status.wants_clone = true;
    cases[10].status.state = HA_STATE_CREATING_REPLICA;
    cases[11].status.state = HA_STATE_INITDB_FAILED;
    text_copy_cut(cases[11].status.why_failed, PG_TEXT_SIZE, "no such locale");
    cases[12].status.data = PG_DATA_BROKEN;
    cases[13].status.run = PG_RUN_UP;
    text_copy_cut(
        cases[13].status.progress, PG_TEXT_SIZE, "the daemon cannot log in: no pg_hba.conf entry");
    cases[14].status.run = PG_RUN_UP;
    text_copy_cut(cases[14].status.why_unfit, PG_TEXT_SIZE, "its disk hangs");
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct ha_member_view member = {.known = true, .fresh = true, .status = cases[i].status};

        assert_string_equal(problem_of(ha, &member), cases[i].problem);
        member.fresh = false;
        assert_string_equal(
            problem_of(ha, &member), "its daemon is not reachable: start it, or fix the network");
    }
}

TEST(test_a_disk_that_is_not_mounted_is_named_by_every_node)
{
    static struct ha_view view;
    struct pg_facts *facts = &lab_node(lab, 2)->pg.facts;

    lab_postgres_dies(lab, 2);
    facts->data = PG_DATA_BROKEN;
    text_copy_cut(
        facts->why_broken, sizeof facts->why_broken,
        "the files of a tablespace are gone from \"/srv/fast\": mount its disk");
    lab_run(lab, 1500);
    ha_view(lab_node(lab, 1)->ha, lab->now_ms, &view);
    assert_string_equal(
        view.members[1].problem,
        "its data directory cannot be used: the files of a tablespace are gone from "
        "\"/srv/fast\": mount its disk; if this cannot be fixed, and you do not need that data, "
        "move the data directory away, and the node is cloned");
    lab_node(lab, 2)->pg.hangs = true;
    facts->lost = PG_LOST_FILES;
    lab_local(lab, 2, HA_LOCAL_REINIT, 7);
    lab_run(lab, 1500);
    ha_view(lab_node(lab, 1)->ha, lab->now_ms, &view);
    assert_int_equal(view.members[1].status.state, HA_STATE_CREATING_REPLICA);
    assert_string_equal(view.members[1].problem, ""); /* It is being repaired. */
}

TEST(test_settings_that_fail_only_after_a_failover_are_told_before)
{
    static struct ha_view view;

    lab_node(lab, 1)->pg.facts.cannot_rewind = lab_node(lab, 2)->pg.facts.cannot_rewind = true;
    text_copy_cut(lab_node(lab, 3)->pg.facts.vain_restore, PG_NAME_SIZE, "own.conf:7");
    lab_run(lab, 1500);
    ha_view(lab_node(lab, 1)->ha, lab->now_ms, &view);
    assert_string_equal(view.members[0].problem, ""); /* It would be cloned. */
    lab_node(lab, 1)->ha->dynamic.clone_diverged = false;
    lab_node(lab, 2)->ha->dynamic.clone_diverged = false;
    lab_run(lab, 1500);
    ha_view(lab_node(lab, 1)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.members[0].problem, "after a failover it cannot be rewound"));
    assert_string_equal(view.members[1].problem, ""); /* It is said once, for the primary. */
    assert_non_null(strstr(view.members[2].problem, "own.conf:7: restore_command has no effect"));
}

TEST(test_settings_that_were_not_reloaded_are_told)
{
    static const char fault[] =
        "/etc/pgbaton/conf.d/10-the-settings-of-this-node.yaml:9: "
        "postgresql.parameters.shared_buffers: \"a quarter of the memory\" is no size; give a "
        "number with a unit, such as 128MB";
    static struct ha_view view;
    struct ha *ha = lab_node(lab, 2)->ha;

    text_copy_cut(ha->settings.fault, sizeof ha->settings.fault, fault);
    lab_run(lab, 1500);
    ha_view(lab_node(lab, 1)->ha, lab->now_ms, &view);
    assert_string_equal(found_codes(&view.members[1].findings), "reload_failed");
    assert_true(text_ends_with(view.members[1].problem, fault));
}

TEST(test_a_line_break_in_a_name_adds_no_line)
{
    struct ha_member_view member = {
        .id = 2, .known = true, .fresh = true, .status = *ha_known_status(lab_node(lab, 1)->ha, 2)};

    findings_add(
        &member.status.findings, FINDING_SYNC_NAMES_UNWRITTEN,
        "a long query of a\nn3: b holds it up");
    assert_string_equal(
        problem_of(lab_node(lab, 1)->ha, &member), "a long query of a n3: b holds it up");
}

TEST(test_a_failure_that_is_over_is_not_told_any_more)
{
    struct ha *ha = lab_node(lab, 2)->ha;

    text_copy_cut(ha->why_failed, sizeof ha->why_failed, "no space left");
    lab_run(lab, 1000);
    assert_string_equal(ha->why_failed, "");
}

/* Another node takes over only after primary_probe_timeout. */
TEST(test_why_a_primary_cannot_serve_is_told_at_once)
{
    static const char why[] = "\"base\" is gone from its data directory";
    static struct ha_view view;
    struct pg_facts *facts = &lab_node(lab, 1)->pg.facts;

    facts->unfit = PG_UNFIT_BROKEN;
    facts->unfit_since_ms = lab->now_ms;
    text_copy_cut(facts->why_unfit, sizeof facts->why_unfit, why);
    lab_run(lab, 1000);
    ha_view(lab_node(lab, 2)->ha, lab->now_ms, &view);
    assert_string_equal(view.members[0].problem, why);
}

TEST(test_members_that_a_switchover_may_go_to_are_marked)
{
    static struct ha_view view;

    lab_node(lab, 2)->pg.stalled = true; /* It may catch up in time. */
    lab->write_bytes = 20000;
    lab_run(lab, 10000);
    ha_view(lab_node(lab, 1)->ha, lab->now_ms, &view);
    assert_false(view.members[0].candidate);
    assert_true(view.members[1].candidate);
    assert_true(view.members[2].candidate);
    lab_node(lab, 3)->cut = true;
    lab_run(lab, 2 * TTL_MS);
    ha_view(lab_node(lab, 1)->ha, lab->now_ms, &view);
    assert_false(view.members[2].candidate);
    assert_string_equal(view.members[2].takeover, "is not reachable");
}

/* --- Names that programs read. --- */

TEST(test_only_a_standby_with_an_archive_recovers_from_it)
{
    assert_string_equal(ha_replication_state(true, false), "streaming");
    assert_string_equal(ha_replication_state(true, true), "streaming");
    assert_string_equal(ha_replication_state(false, true), "in archive recovery");
    assert_string_equal(ha_replication_state(false, false), "");
}

TEST(test_states_and_roles_have_their_known_names)
{
    static const struct {
        enum ha_member_state state;
        const char *name;
    } states[] = {
        {HA_STATE_INITDB,                    "initializing new cluster"       },
        {HA_STATE_INITDB_FAILED,             "initdb failed"                  },
        {HA_STATE_CUSTOM_BOOTSTRAP,          "running custom bootstrap script"},
        {HA_STATE_CUSTOM_BOOTSTRAP_FAILED,   "custom bootstrap failed"        },
        {HA_STATE_CREATING_REPLICA,          "creating replica"               },
        {HA_STATE_RUNNING,                   "running"                        },
        {HA_STATE_STARTING,                  "starting"                       },
        {HA_STATE_CUSTOM_BOOTSTRAP_STARTING, "starting after custom bootstrap"},
        {HA_STATE_START_FAILED,              "start failed"                   },
        {HA_STATE_RESTARTING,                "restarting"                     },
        {HA_STATE_RESTART_FAILED,            "restart failed"                 },
        {HA_STATE_STOPPING,                  "stopping"                       },
        {HA_STATE_STOPPED,                   "stopped"                        },
        {HA_STATE_STOP_FAILED,               "stop failed"                    },
        {HA_STATE_CRASHED,                   "crashed"                        },
    };
    static const char *const roles[] = {
        [HA_ROLE_UNINITIALIZED] = "uninitialized",
        [HA_ROLE_REPLICA] = "replica",
        [HA_ROLE_PROMOTED] = "promoted",
        [HA_ROLE_PRIMARY] = "primary",
        [HA_ROLE_DEMOTED] = "demoted",
        [HA_ROLE_WITNESS] = "witness",
        [HA_ROLE_STANDBY_LEADER] = "standby_leader",
    };

    for (size_t i = 0; i < ARRAY_SIZE(states); i++) {
        assert_string_equal(ha_state_name(states[i].state), states[i].name);
    }
    for (size_t i = 0; i < ARRAY_SIZE(roles); i++) {
        assert_string_equal(ha_role_name((enum ha_member_role)i), roles[i]);
    }
}

TEST(test_a_setting_that_two_new_nodes_share_is_told)
{
    static struct ha_view view;

    lab->shared_setting = "name";
    lab_run(lab, TTL_MS);
    ha_view(lab_node(lab, 1)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.problem, "two nodes have the same name: change that setting"));
}
