/*
 * Standby clusters: one that follows a primary outside of it, how it is promoted, and how it
 * becomes one again. The cluster is that of tests/lib/ha_lab.h.
 */
#include "ha/ha.h"

#include <string.h>

#include "ha/member/member.h"
#include "tests/lib/ha_lab.h"

#define TTL_MS     2000
#define REQUEST_ID 7

static struct lab *lab;

static bool has_leader(const struct lab *some_lab)
{
    return some_lab->leader != 0;
}

static void configure(bool standby)
{
    static uint64_t last_id = REQUEST_ID;
    const char *config = standby ? "{\"standby_cluster\":{\"host\":\"a\"}}" : "{}";

    lab_until(lab, has_leader, TTL_MS);
    lab->dynamic.standby_cluster = standby;
    lab_ask(
        lab, lab->leader,
        &(struct command){
            .kind = COMMAND_CONFIG_SET,
            .id = ++last_id,
            .config = config,
            .config_size = (uint32_t)strlen(config),
            .config_version = lab_cluster(lab)->config_version,
        });
}

static void make_standby_lab(void)
{
    lab = lab_new(3);
    lab->dynamic.standby_cluster = true;
    for (uint32_t i = 0; i < lab->node_count; i++) {
        lab->nodes[i].settings.initial_dynamic = lab->dynamic;
    }
}

static void begin_as_standby(void)
{
    make_standby_lab();
    lab_until(lab, lab_all_follow_outside, 15000);
}

AROUND_EACH_TEST(begin_as_standby, NULL);

static void begin_as_primary(void)
{
    lab = lab_new(3);
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 2 * TTL_MS);
}

static uint32_t count_writable_starts(void)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < lab->node_count; i++) {
        count += lab->nodes[i].pg.facts.writable_start ? 1 : 0;
    }
    return count;
}

TEST(test_a_cluster_is_made_from_the_primary_outside)
{
    const uint64_t leader = lab_standby_leader(lab);
    struct ha_health health;

    assert_int_equal(lab_primary(lab), 0);
    assert_int_equal(count_writable_starts(), 0);
    assert_int_equal(lab_count(lab, COMMAND_INIT), 0);
    assert_true(lab_cluster(lab)->last.standby);
    assert_int_equal(lab_cluster(lab)->system_identifier, lab->outside.pg.facts.system_identifier);
    assert_int_equal(member_role_now(lab_node(lab, leader)->ha), HA_ROLE_STANDBY_LEADER);
    ha_health(lab_node(lab, leader)->ha, lab->now_ms, &health);
    assert_true(health.lease);
    assert_false(health.primary);
}

/* Patroni has left them so. No member is writable, and none is missing. */
TEST(test_standbys_that_stream_from_outside_already_get_a_leader)
{
    static struct lab_pg running[3];

    for (uint32_t i = 0; i < ARRAY_SIZE(running); i++) {
        running[i] = lab->nodes[i].pg;
        running[i].facts.record = (struct pg_record){.data_dir_id = i + 1};
    }
    make_standby_lab();
    for (uint32_t i = 0; i < ARRAY_SIZE(running); i++) {
        lab->nodes[i].pg = running[i];
    }
    lab->outside.pg.lsn = running[0].lsn + running[1].lsn;
    lab_until(lab, lab_all_follow_outside, 15000);
    assert_int_equal(count_writable_starts(), 0);
    for (uint32_t i = 0; i < ARRAY_SIZE(running); i++) {
        assert_int_equal(lab->nodes[i].pg.start_count, running[i].start_count);
        assert_int_equal(lab->nodes[i].pg.clone_count, running[i].clone_count);
    }
}

/* With an archive it never streams, so the reason would stay for ever. */
TEST(test_a_new_leader_forgets_why_it_could_not_follow_the_last_one)
{
    const uint64_t old = lab_standby_leader(lab);

    lab_power_off(lab, old);
    for (uint32_t i = 0; i < lab->node_count; i++) {
        lab->nodes[i].pg.gets_no_wal = true;
    }
    lab_run(lab, 500);
    for (uint32_t i = 0; i < lab->node_count; i++) {
        if (lab->nodes[i].up) {
            strcpy(lab->nodes[i].ha->why_failed, "connection refused");
        }
    }
    lab_run(lab, 5 * TTL_MS);
    assert_int_not_equal(lab_cluster(lab)->last.node, old);
    assert_string_equal(lab_node(lab, lab_cluster(lab)->last.node)->ha->why_failed, "");
}

/* Nothing is there yet that could be promoted. */
TEST_WITH(test_a_site_that_is_lost_during_the_first_copy_is_no_reason_to_promote, NULL, NULL)
{
    static struct ha_view view;

    make_standby_lab();
    lab->outside.cut = true;
    lab_run(lab, 10000);
    ha_view(lab_node(lab, lab->leader)->ha, lab->now_ms, &view);
    assert_string_equal(
        view.problem, "no node is primary yet: \"n1\" is taking over, but cannot follow the other "
                      "cluster: it failed; fix the cause");
}

/* Somebody took it for lost, and no node had data that could be promoted. */
TEST(test_nodes_without_data_follow_outside_again_when_the_section_is_back)
{
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        struct lab_pg *pg = &lab_node(lab, id)->pg;

        lab_power_off(lab, id);
        pg->facts.data = PG_DATA_EMPTY;
        pg->facts.system_identifier = 0;
        pg->facts.record = (struct pg_record){.data_dir_id = 0};
        pg->lsn = 0;
    }
    lab->outside.cut = true;
    lab_run(lab, 1000);
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        lab_power_on(lab, id);
    }
    configure(false);
    lab_run(lab, 5000);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
    lab->outside.cut = false;
    configure(true);
    lab_until(lab, lab_all_follow_outside, 60000);
}

/* Seed 3128. */
TEST(test_a_standby_leader_that_keeps_its_commits_takes_the_reinit_that_it_asks_for)
{
    struct lab_node *leader = lab_node(lab, lab_standby_leader(lab));
    struct pg_record *record = &leader->pg.facts.record;

    lab_local(lab, leader->id, HA_LOCAL_REINIT, REQUEST_ID);
    assert_int_equal(lab_reply(lab, leader->id, REQUEST_ID)->code, 503);
    record->kept_epoch = record->marker_epoch = 1;
    lab_run(lab, 500);
    lab_local(lab, leader->id, HA_LOCAL_REINIT, REQUEST_ID + 1);
    assert_int_equal(lab_reply(lab, leader->id, REQUEST_ID + 1)->code, 200);
}

/* Seed 7002866. */
TEST(test_a_standby_cluster_with_nothing_but_forks_gets_a_leader)
{
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        lab_power_off(lab, id);
        lab_node(lab, id)->pg.facts.record.forked = true;
    }
    lab->outside.cut = true;
    lab_run(lab, 1000);
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        lab_power_on(lab, id);
    }
    configure(false);
    lab_run(lab, 20000);
    assert_int_equal(lab_cluster(lab)->phase, CLUSTER_REVOKED);
    lab->outside.cut = false;
    configure(true);
    lab_until(lab, lab_all_follow_outside, 60000);
}

/* A new standby cluster waits for every voter, so it has to become a member without a leader. */
TEST_WITH(test_a_voter_that_lost_its_store_before_it_spoke_is_let_in, NULL, NULL)
{
    make_standby_lab();
    lab_daemon_dies(lab, 3);
    lab_run(lab, 10000);
    assert_int_equal(lab_standby_leader(lab), 0);
    assert_int_equal(lab_node(lab, lab->leader)->noted[HA_NOTE_MEMBER_CHANGE], 0);
    lab_node(lab, 3)->lost_its_store = true;
    lab_run(lab, 2 * TTL_MS);
    assert_true(lab_node(lab, lab->leader)->noted[HA_NOTE_MEMBER_CHANGE] > 0);
}

TEST(test_its_leader_is_promoted_when_the_section_goes)
{
    const uint64_t leader = lab_standby_leader(lab);

    configure(false);
    lab_until(lab, lab_somebody_serves, 1000);
    assert_int_equal(lab_primary(lab), leader);
    assert_true(lab_cluster(lab)->last.fenced);
    lab_until(lab, lab_all_is_well, 5000);
    for (uint32_t i = 0; i < lab->node_count; i++) {
        assert_int_equal(lab->nodes[i].pg.rewind_count, 0);
    }
}

static bool replica_is_told_to_follow(const struct lab *any)
{
    return any->nodes[lab_standby_leader(any) == 1 ? 1 : 0].pg.action.kind == PG_ACTION_FOLLOW;
}

/* The server outside is asked whether it has this end. Of a server that somebody else started and
 * that lets nobody in yet, only the files tell it. */
TEST(test_a_replica_follows_only_with_a_known_end)
{
    struct lab_node *node = lab_node(lab, lab_standby_leader(lab) == 1 ? 2 : 1);

    node->pg.upstream = 0;
    node->pg.facts.start_id = ++node->pg.start_count;
    node->pg.facts.run = PG_RUN_STARTING;
    node->pg.facts.sql_ok = node->pg.facts.conninfo_set = false;
    lab_until(lab, replica_is_told_to_follow, 10000);
    assert_int_not_equal(node->pg.action.end.lsn, 0);
    lab_until(lab, lab_all_follow_outside, 10000);
}

/* Nothing there could still write, so nobody waits for the end of its lease. */
TEST(test_another_node_leads_soon_after_the_leader_is_lost)
{
    const uint64_t leader = lab_standby_leader(lab);

    lab_power_off(lab, leader);
    lab_run(lab, 100);
    lab_until(lab, lab_all_follow_outside, TTL_MS);
    assert_int_not_equal(lab_standby_leader(lab), leader);
    assert_int_equal(lab_primary(lab), 0);
    lab_power_on(lab, leader);
    lab_until(lab, lab_all_follow_outside, 10000);
}

TEST(test_it_is_promoted_while_its_leader_and_the_primary_outside_are_lost)
{
    const uint64_t leader = lab_standby_leader(lab);

    lab->outside.cut = true;
    lab_power_off(lab, leader);
    lab_run(lab, 100);
    configure(false);
    lab_until(lab, lab_somebody_serves, 2 * TTL_MS);
    assert_int_not_equal(lab_primary(lab), leader);
    lab_power_on(lab, leader);
    lab_until(lab, lab_all_is_well, 10000);
}

static bool is_granted(const struct lab *some_lab)
{
    return lab_cluster(some_lab)->phase == CLUSTER_GRANTED;
}

static bool is_revoked(const struct lab *some_lab)
{
    return lab_cluster(some_lab)->phase == CLUSTER_REVOKED;
}

/* Rule 31: it has not shown that the lease of the primary before it is over. */
TEST_WITH(test_a_standby_leader_that_never_served_fences_nothing, NULL, NULL)
{
    lab = lab_new(5);
    lab_until(lab, lab_all_is_well, 10000);
    lab_node(lab, lab_primary(lab))->cut = true;
    lab_until(lab, is_revoked, 3 * TTL_MS);
    configure(true);
    lab_until(lab, is_granted, 3 * TTL_MS);
    assert_true(lab_cluster(lab)->last.standby);
    lab_power_off(lab, lab_cluster(lab)->last.node);
    lab_until(lab, is_revoked, 10 * TTL_MS);
    assert_false(lab_cluster(lab)->last.served);
    lab_until(lab, is_granted, 10 * TTL_MS);
    assert_false(lab_cluster(lab)->last.fenced);
}

TEST(test_a_switchover_moves_the_standby_leader)
{
    const uint64_t leader = lab_standby_leader(lab);
    const uint64_t to = leader % 3 + 1;

    lab_switchover(lab, lab->leader, leader, to, REQUEST_ID);
    lab_run(lab, 1500);
    lab_until(lab, lab_all_follow_outside, 3000);
    assert_int_equal(lab_standby_leader(lab), to);
    assert_int_equal(cluster_outcome(lab_cluster(lab), REQUEST_ID)->code, 200);
}

TEST(test_what_is_left_of_a_killed_standby_leader_is_ended)
{
    struct lab_pg *pg = &lab_node(lab, lab_standby_leader(lab))->pg;

    pg->facts.run = PG_RUN_DYING;
    pg->facts.sql_ok = false;
    lab_run(lab, 1000);
    lab_until(lab, lab_all_follow_outside, 10000);
}

TEST(test_a_daemon_that_leaves_lets_another_node_lead)
{
    const uint64_t leader = lab_standby_leader(lab);

    lab_local(lab, leader, HA_LOCAL_LEAVE, REQUEST_ID);
    lab_run(lab, 1500);
    assert_true(lab_node(lab, leader)->left);
    lab_daemon_dies(lab, leader);
    lab_until(lab, lab_all_follow_outside, 3000);
    assert_int_not_equal(lab_standby_leader(lab), leader);
}

TEST_WITH(test_the_primary_stops_in_order_and_follows, begin_as_primary, NULL)
{
    const uint64_t primary = lab_primary(lab);

    lab->outside.pg.lsn = lab_node(lab, primary)->pg.lsn + 1000000;
    configure(true);
    lab_until(lab, lab_all_follow_outside, 5000);
    assert_int_equal(lab_standby_leader(lab), primary);
    assert_int_equal(lab_newest(lab, COMMAND_HANDOVER)->command.node, primary);
    assert_int_equal(lab_count(lab, COMMAND_REVOKE), 1); /* Of the first epoch. */
}

/* No other node could bring its last WAL into an archive. */
TEST_WITH(test_a_primary_that_dies_in_a_demotion_ends_it_itself, begin_as_primary, NULL)
{
    const uint64_t primary = lab_primary(lab);

    lab->outside.cut = true;
    configure(true);
    lab_run(lab, TTL_MS);
    lab->outside.cut = false;
    lab->outside.pg.lsn = lab_node(lab, primary)->pg.lsn + 1000000;
    lab_postgres_dies(lab, primary);
    lab_until(lab, lab_all_follow_outside, 15000);
    assert_int_equal(lab_standby_leader(lab), primary);
    assert_int_equal(lab_node(lab, primary)->pg.demotion, PG_DEMOTION_OWN);
}

/* Returns the primary, whose machine is off. */
static uint64_t lose_primary_in_a_demotion(void)
{
    const uint64_t primary = lab_primary(lab);

    lab->outside.cut = true;
    configure(true);
    lab_run(lab, TTL_MS);
    lab_power_off(lab, primary);
    lab->outside.cut = false;
    lab->outside.pg.lsn = lab_node(lab, primary)->pg.lsn + 1000000;
    return primary;
}

TEST_WITH(test_so_does_one_that_is_back_before_the_next_grant, begin_as_primary, NULL)
{
    const uint64_t primary = lose_primary_in_a_demotion();

    lab_until(lab, is_revoked, 10 * TTL_MS);
    lab_power_on(lab, primary);
    lab_until(lab, lab_all_follow_outside, 15000);
    assert_int_equal(lab_standby_leader(lab), primary);
}

TEST_WITH(
    test_the_successor_of_one_that_is_lost_knows_that_it_was_not_the_primary, begin_as_primary,
    NULL)
{
    (void)lose_primary_in_a_demotion();
    lab_until(lab, lab_all_follow_outside, 15000);
    assert_int_equal(lab_node(lab, lab_standby_leader(lab))->pg.demotion, PG_DEMOTION_TAKEN_OVER);
}

/* Somebody has mistyped its name. */
TEST_WITH(test_the_primary_stays_while_the_other_site_does_not_answer, begin_as_primary, NULL)
{
    const uint64_t primary = lab_primary(lab);
    static struct ha_view view;

    lab->outside.cut = true;
    configure(true);
    lab_run(lab, 20 * TTL_MS);
    assert_int_equal(lab_primary(lab), primary);
    ha_view(lab_node(lab, primary)->ha, lab->now_ms, &view);
    assert_non_null(strstr(view.members[primary - 1].problem, "remains the primary"));
    lab->outside.cut = false;
    lab->outside.pg.lsn = lab_node(lab, primary)->pg.lsn + 1000000;
    lab_until(lab, lab_all_follow_outside, 15000);
}

/* Both were promoted, and took the same number for their timelines. The leader cannot be asked to
 * rebuild itself. */
TEST_WITH(test_a_leader_that_cannot_be_rewound_names_the_setting_that_helps, begin_as_primary, NULL)
{
    const uint64_t primary = lab_primary(lab);
    struct lab_node *node = lab_node(lab, primary);

    lab->dynamic.clone_diverged = false;
    lab->outside.pg.lsn = node->pg.lsn + 1000000;
    node->pg.has_strayed = node->pg.refuses_rewind = true;
    configure(true);
    lab_run(lab, 10000);
    assert_non_null(strstr(node->ha->why_failed, "remove_data_directory_on_diverged_timelines"));
    lab->dynamic.clone_diverged = node->ha->dynamic.clone_diverged = true;
    lab_until(lab, lab_all_follow_outside, 60000);
}

/* Site B was promoted without the last commits of this one. */
TEST_WITH(test_what_the_primary_outside_does_not_have_is_rewound, begin_as_primary, NULL)
{
    lab->outside.pg.lsn = lab_node(lab, 1)->pg.lsn + 1000000;
    lab->outside.pg.timeline = 2;
    lab->outside.pg.history = 1U << 2;
    for (uint32_t i = 0; i < lab->node_count; i++) {
        lab->nodes[i].pg.has_strayed = true;
    }
    configure(true);
    lab_until(lab, lab_all_follow_outside, 10000);
    for (uint32_t i = 0; i < lab->node_count; i++) {
        assert_int_equal(lab->nodes[i].pg.rewind_count, 1);
    }
}

/* Its control file names the timeline of its last checkpoint. The primary outside has begun another
 * one since. */
TEST(test_a_server_that_gets_no_wal_after_its_start_is_not_taken_for_diverged)
{
    const uint64_t leader = lab_standby_leader(lab);
    struct lab_pg *pg = &lab_node(lab, leader)->pg;

    lab->outside.pg.timeline = 2;
    lab->outside.pg.history |= 1U << 2;
    lab->outside.pg.lsn += 1000;
    lab_run(lab, TTL_MS);
    lab_until(lab, lab_all_follow_outside, 10000);
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        lab_power_off(lab, id);
    }
    pg->control_timeline = 1;
    pg->needs_wal = pg->gets_no_wal = true; /* It says nothing before it follows. */
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        lab_power_on(lab, id);
    }
    lab_run(lab, 15000);
    assert_int_equal(lab_standby_leader(lab), leader); /* The log names the old timeline still. */
    pg->gets_no_wal = false;
    lab_until(lab, lab_all_follow_outside, 10000);
    assert_int_equal(pg->rewind_count + pg->clone_count, 1); /* The first copy. */
}

/* PostgreSQL compares only the numbers of timelines, and two sites may have the same. */
TEST(test_a_server_that_is_not_consistent_yet_asks_whom_it_is_to_follow)
{
    const uint64_t other = lab_standby_leader(lab) % 3 + 1;
    struct lab_pg *pg = &lab_node(lab, other)->pg;

    lab_power_off(lab, other);
    pg->needs_wal = pg->has_strayed = true;
    pg->clone_count = 0;
    lab_power_on(lab, other);
    lab_run(lab, 100);
    lab_until(lab, lab_all_follow_outside, 10000);
    assert_int_equal(pg->clone_count, 1); /* The numbers are the same: pg_rewind would see none. */
}

/* While a replica is down, the other site fails over and goes on without the last WAL of it. */
static struct lab_pg *start_a_replica_with_lost_wal(bool hides_end)
{
    const uint64_t other = lab_standby_leader(lab) % 3 + 1;
    struct lab_pg *pg = &lab_node(lab, other)->pg;

    pg->unreplayed_bytes = 100;
    pg->hides_end = hides_end;
    pg->has_strayed = true;
    lab_power_off(lab, other);
    lab->outside.pg.timeline = 2;
    lab->outside.pg.history |= 1U << 2;
    lab->outside.pg.lsn += 1000;
    lab_run(lab, TTL_MS);
    lab_power_on(lab, other);
    return pg;
}

TEST(test_wal_that_is_not_replayed_yet_is_compared_too)
{
    const struct lab_pg *pg = start_a_replica_with_lost_wal(false);

    lab_run(lab, TTL_MS);
    assert_false(pg->has_strayed); /* It was rebuilt. */
}

TEST(test_a_replica_that_followed_before_it_knew_its_end_asks_again)
{
    struct lab_pg *pg = start_a_replica_with_lost_wal(true);

    lab_run(lab, 8000);
    assert_true(pg->facts.conninfo_set);
    assert_int_equal(pg->facts.record.marker_epoch, 0); /* It is no candidate with the best WAL. */
    pg->unreplayed_bytes = 0;
    pg->hides_end = false;
    lab_until(lab, lab_all_follow_outside, 20000);
    assert_int_equal(pg->rewind_count, 1);
}

/* Both sites have written on a timeline of this number (seed 5073708). */
TEST_WITH(test_a_replica_does_not_follow_a_namesake_before_it_knows_its_end, begin_as_primary, NULL)
{
    const uint64_t other = lab_primary(lab) % 3 + 1;
    struct lab_pg *pg = &lab_node(lab, other)->pg;

    pg->unreplayed_bytes = 100;
    pg->hides_end = pg->has_strayed = true;
    lab_power_off(lab, other);
    lab->outside.pg.lsn = pg->lsn + 1000000;
    configure(true);
    lab_until(lab, lab_all_follow_outside, 5000);
    lab_power_on(lab, other);
    lab_run(lab, 8000);
    assert_true(pg->facts.in_recovery && !pg->facts.conninfo_set);
    pg->unreplayed_bytes = 0;
    pg->hides_end = false;
    lab_until(lab, lab_all_follow_outside, 20000);
    assert_false(pg->has_strayed);
}

/* The other site has gone back to a point in time. */
TEST(test_a_leader_with_an_archive_is_rewound_if_that_goes_on_elsewhere)
{
    struct lab_pg *pg = &lab_node(lab, lab_standby_leader(lab))->pg;

    pg->gets_no_wal = pg->has_strayed = pg->facts.restores_wal = true;
    lab_run(lab, 15000);
    assert_int_equal(pg->rewind_count, 0);
    pg->facts.archive_diverged = true;
    lab_run(lab, 2000);
    assert_int_equal(pg->rewind_count, 1);
}

/* Seed 7367101. */
TEST_WITH(
    test_a_server_that_starts_slowly_does_not_follow_a_namesake_either, begin_as_primary, NULL)
{
    const uint64_t other = lab_primary(lab) % 3 + 1;
    struct lab_pg *pg = &lab_node(lab, other)->pg;

    pg->unreplayed_bytes = 100;
    pg->hides_end = pg->needs_wal = true;
    lab_power_off(lab, other);
    lab->outside.pg.lsn = pg->lsn + 1000000;
    configure(true);
    lab_until(lab, lab_all_follow_outside, 5000);
    lab_power_on(lab, other);
    for (uint64_t ms = 0; ms < 8000; ms += LAB_STEP_MS) {
        pg->facts.progress_ms = lab->now_ms;
        lab_step(lab);
    }
    assert_true(pg->facts.run == PG_RUN_STARTING && !pg->facts.conninfo_set);
    lab_run(lab, 8000); /* Its replay has come to the end. */
    assert_true(pg->facts.conninfo_set);
}

static bool second_epoch_is_granted(const struct lab *any)
{
    return lab_cluster(any)->last.epoch == 2;
}

/* No grant tells the timeline of a primary that was lost before it served (seed 8530678). */
TEST_WITH(test_nor_does_a_primary_that_never_served, begin_as_primary, NULL)
{
    struct lab_pg *pg = &lab_node(lab, 2)->pg;

    lab_switchover(lab, 1, 1, 2, REQUEST_ID);
    lab_until(lab, second_epoch_is_granted, TTL_MS);
    for (uint32_t i = 0; i < 100 && pg->facts.record.marker_epoch != 2; i++) {
        lab_step(lab);
    }
    pg->unreplayed_bytes = 1;
    pg->hides_end = pg->has_strayed = true;
    lab_power_off(lab, 2);
    lab->outside.pg.lsn = pg->lsn + 1000000;
    lab->outside.pg.timeline = pg->timeline;
    lab->outside.pg.history = pg->history;
    configure(true);
    lab_until(lab, lab_all_follow_outside, 15000);
    assert_true(
        pg->facts.record.marker_epoch == 2 && !cluster_grant_of(lab_cluster(lab), 2)->served);
    lab_power_on(lab, 2);
    lab_run(lab, 8000);
    assert_true(pg->facts.in_recovery && !pg->facts.conninfo_set);
}

/* The standby leader has last told of an older timeline, and has gone on since (seed 8757471). */
TEST_WITH(test_nor_does_a_replica_on_a_later_timeline_than_its_leader, begin_as_primary, NULL)
{
    struct lab_pg *pg = &lab_node(lab, 3)->pg;

    lab_switchover(lab, 1, 1, 2, REQUEST_ID);
    lab_until(lab, second_epoch_is_granted, TTL_MS);
    lab_until(lab, lab_all_is_well, 5000);
    pg->unreplayed_bytes = 100;
    pg->hides_end = pg->has_strayed = true;
    lab_power_off(lab, 3);
    lab->outside.pg.lsn = pg->lsn + 1000000;
    lab_node(lab, 1)->pg.has_strayed = lab_node(lab, 2)->pg.has_strayed = true;
    configure(true);
    lab_until(lab, lab_all_follow_outside, 15000);
    assert_true(lab_node(lab, lab_standby_leader(lab))->pg.timeline < pg->timeline);
    lab_power_on(lab, 3);
    lab_run(lab, 8000);
    assert_true(pg->facts.in_recovery && !pg->facts.conninfo_set);
    assert_true(pg->has_strayed); /* It waits for its replay. */
}

/* The standby leader has not replayed up to the next timeline, so it cannot tell where that begins
 * (seed 8402766). */
TEST(test_wal_that_the_standby_leader_cannot_compare_has_no_epoch)
{
    const uint64_t leader = lab_standby_leader(lab);
    const uint64_t other = leader % 3 + 1;
    struct lab_pg *pg = &lab_node(lab, other)->pg;

    lab_power_off(lab, other);
    lab->outside.pg.timeline = 2;
    lab->outside.pg.history |= 1U << 2;
    lab_run(lab, TTL_MS);
    pg->facts.wal_end.lsn = pg->lsn = lab->outside.pg.lsn + 100000000;
    lab_power_on(lab, other);
    lab_run(lab, TTL_MS);
    assert_true(pg->facts.conninfo_set);
    assert_int_equal(pg->facts.record.marker_epoch, 0);
}
