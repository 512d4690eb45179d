/*
 * Ordinary work on a healthy cluster costs neither its primary nor its writes: a daemon that is
 * restarted, a pause that ends, a ttl that changes.
 */
#include <string.h>

#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define TTL_MS      UINT64_C(2000)
#define LONG_TTL_MS UINT64_C(30000)
#define PRIMARY     1

static struct lab *lab;

static void start(enum ha_sync_mode mode, uint64_t ttl_ms)
{
    lab = lab_new(3);
    lab->dynamic.sync_mode = mode;
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.ttl_ms = ttl_ms;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 2 * TTL_MS);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

/* Tells the daemons of what the test has put into lab->dynamic. */
static void publish_settings(void)
{
    static uint64_t last_id = 100;
    const char *text = lab->dynamic.pause ? "{\"pause\":true}" : "{}";

    lab_ask(
        lab, lab->leader,
        &(struct command){
            .kind = COMMAND_CONFIG_SET,
            .id = ++last_id,
            .config = text,
            .config_size = (uint32_t)strlen(text),
            .config_version = lab_cluster(lab)->config_version,
        });
    lab_run(lab, 100);
}

static void restart_daemon(uint64_t away_ms)
{
    lab_daemon_dies(lab, PRIMARY);
    lab_run(lab, away_ms);
    lab_daemon_starts(lab, PRIMARY);
}

static void assert_same_server_serves(uint64_t start_id)
{
    lab_run(lab, 3 * TTL_MS);
    assert_true(lab_all_is_well(lab));
    assert_int_equal(lab_primary(lab), PRIMARY);
    assert_int_equal(lab_node(lab, PRIMARY)->pg.facts.start_id, start_id);
}

static uint64_t server_start_id(void)
{
    return lab_node(lab, PRIMARY)->pg.facts.start_id;
}

/* Wherever between two rounds it ends. The steps of the lab are the way of its first rounds. */
TEST(test_a_daemon_that_is_back_within_half_of_ttl_changes_nothing)
{
    for (uint64_t phase_ms = 0; phase_ms < TTL_MS / 10; phase_ms += 4 * (uint64_t)LAB_STEP_MS) {
        for (enum ha_sync_mode mode = HA_SYNC_OFF; mode <= HA_SYNC_QUORUM; mode++) {
            start(mode, TTL_MS);
            const uint64_t start_id = server_start_id();

            lab_run(lab, phase_ms);
            restart_daemon(TTL_MS / 2 - 6 * (uint64_t)LAB_STEP_MS);
            assert_same_server_serves(start_id);
            assert_int_equal(lab_cluster(lab)->epoch, 1);
        }
    }
}

TEST(test_a_daemon_that_is_back_after_the_revocation_keeps_its_server)
{
    start(HA_SYNC_OFF, TTL_MS);
    const uint64_t start_id = server_start_id();

    restart_daemon(TTL_MS * 65 / 100);
    assert_same_server_serves(start_id);
    assert_int_equal(lab_cluster(lab)->epoch, 2);
}

TEST(test_silence_in_a_pause_is_not_held_against_the_primary)
{
    for (int hears_resume = 0; hears_resume < 2; hears_resume++) {
        start(HA_SYNC_OFF, TTL_MS);
        const uint64_t start_id = server_start_id();

        lab->dynamic.pause = true;
        publish_settings();
        lab_run(lab, TTL_MS);
        lab_daemon_dies(lab, PRIMARY);
        lab_run(lab, 3 * TTL_MS);
        lab->dynamic.pause = false;
        publish_settings();
        lab_daemon_starts(lab, PRIMARY);
        /* The statuses of the pause are the newest ones that the leader has. */
        for (int step = 0; step < 100 && hears_resume == 0 && lab_cluster(lab)->pause_index != 0;
             step++) {
            lab_step(lab);
            for (uint32_t i = 0; i < lab->message_count; i++) {
                lab->messages[i].completed_number = 0;
            }
        }
        assert_same_server_serves(start_id);
        assert_int_equal(lab_cluster(lab)->epoch, 1);
    }
}

static bool waits_for_nobody(const struct lab *any)
{
    return any->nodes[PRIMARY - 1].pg.sync.wanted == 0;
}

static bool visitor_has_joined(const struct lab *any)
{
    return any->visitor_joined;
}

static void shorten_ttl(void)
{
    lab->dynamic.ttl_ms = TTL_MS;
    publish_settings();
    assert_int_equal(lab_cluster(lab)->ttl_other_ms, TTL_MS);
}

TEST(test_commits_wait_for_no_stopped_replica_while_ttl_gets_shorter)
{
    start(HA_SYNC_QUORUM, LONG_TTL_MS);
    shorten_ttl();
    restart_daemon(100);
    lab_run(lab, TTL_MS);
    assert_false(waits_for_nobody(lab));
    lab_node(lab, 2)->pg.hangs = lab_node(lab, 3)->pg.hangs = true;
    lab_shut_down_by_hand(lab, 2);
    lab_shut_down_by_hand(lab, 3);
    lab_until(lab, waits_for_nobody, 5000);
}

/* The second time the round that gave the long lease is no longer among the newest ones. */
TEST(test_a_node_joins_while_ttl_gets_shorter)
{
    for (uint64_t after_ms = 0; after_ms < LONG_TTL_MS; after_ms += LONG_TTL_MS / 2) {
        start(HA_SYNC_OFF, LONG_TTL_MS);
        shorten_ttl();
        lab_run(lab, after_ms);
        lab->visitor = (struct ha_stranger){.id = 9, .empty = true};
        lab_until(lab, visitor_has_joined, 1000);
    }
}

/* Rule 25: nobody knows which voters gave the lease that the guard may still have. */
TEST(test_no_node_joins_beside_a_longer_lease_of_the_daemon_before)
{
    start(HA_SYNC_OFF, LONG_TTL_MS);
    shorten_ttl();
    restart_daemon(100);
    lab->visitor = (struct ha_stranger){.id = 9, .empty = true};
    lab_run(lab, LONG_TTL_MS * 2 / 3);
    assert_false(lab->visitor_joined);
    lab_until(lab, visitor_has_joined, LONG_TTL_MS / 2);
}

/* The primary is cut off and gets nothing, so the others get its status from here.
 * Returns the time from the revocation to the grant. */
static uint64_t time_to_replace(enum ha_suspension_state state)
{
    struct ha_message message = {.kind = HA_MESSAGE_STATUS, .from = PRIMARY};

    start(HA_SYNC_QUORUM, TTL_MS);
    message.status = *ha_known_status(lab_node(lab, PRIMARY)->ha, PRIMARY);
    message.status.suspension.state = state;
    lab_node(lab, PRIMARY)->cut = true;
    for (uint64_t ms = 0; ms < 5 * TTL_MS && lab_count(lab, COMMAND_GRANT) == 1;
         ms += LAB_STEP_MS) {
        message.status.number++;
        status_receive(lab_node(lab, 2)->ha, &message);
        status_receive(lab_node(lab, 3)->ha, &message);
        lab_step(lab);
    }
    assert_int_not_equal(lab_newest(lab, COMMAND_GRANT)->command.node, PRIMARY);
    return lab_newest(lab, COMMAND_GRANT)->at_ms - lab_newest(lab, COMMAND_REVOKE)->at_ms;
}

TEST(test_the_leader_waits_for_a_suspended_primary_that_it_hears)
{
    assert_in_range(time_to_replace(HA_SUSPENSION_NONE), 0, TTL_MS - 1);
    assert_in_range(time_to_replace(HA_SUSPENSION_FROZEN), TTL_MS, 2 * TTL_MS);
}

TEST(test_a_primary_that_goes_on_alone_serves_on_in_the_new_era)
{
    const uint64_t epoch = cluster_next_era(1, 0);

    start(HA_SYNC_QUORUM, TTL_MS);
    const uint64_t start_id = server_start_id();

    lab_ask(
        lab, PRIMARY,
        &(struct command){.kind = COMMAND_RECOVERED, .epoch = epoch, .node = PRIMARY, .id = 77});
    assert_same_server_serves(start_id);
    assert_int_equal(lab_node(lab, PRIMARY)->pg.facts.record.marker_epoch, epoch);
}

static bool has_a_leader(const struct lab *any)
{
    return any->leader != 0;
}

/* Returns the first epoch of the era. */
static uint64_t go_on_alone(uint64_t id)
{
    const uint64_t epoch = cluster_next_era(lab_cluster(lab)->epoch, 0);

    lab_ask(
        lab, PRIMARY,
        &(struct command){.kind = COMMAND_RECOVERED, .epoch = epoch, .node = PRIMARY, .id = id});
    return epoch;
}

/* An era may begin with an upgrade, and then every voter has just been started. */
TEST(test_no_new_daemon_waits_for_the_primary_that_begins_an_era)
{
    start(HA_SYNC_OFF, TTL_MS);
    const uint64_t start_id = server_start_id();

    lab->dynamic.pause = true;
    publish_settings();
    lab_run(lab, TTL_MS);
    const uint64_t epoch = go_on_alone(77);

    lab_run(lab, TTL_MS);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
    for (uint64_t id = 1; id <= lab->node_count; id++) {
        lab_daemon_dies(lab, id);
        lab_daemon_starts(lab, id);
    }
    lab_until(lab, has_a_leader, TTL_MS);
    lab->dynamic.pause = false;
    publish_settings();
    assert_same_server_serves(start_id);
    assert_int_equal(lab_cluster(lab)->epoch, epoch);
}

TEST(test_a_primary_that_was_just_granted_again_serves_on_in_a_new_era)
{
    start(HA_SYNC_OFF, TTL_MS);
    const uint64_t start_id = server_start_id();

    for (uint64_t id = 77; id <= 78; id++) {
        const uint64_t epoch = go_on_alone(id);

        assert_same_server_serves(start_id);
        assert_int_equal(lab_cluster(lab)->epoch, epoch);
    }
}

static bool is_revoked_by_suspicion(bool is_from_pause)
{
    start(HA_SYNC_OFF, TTL_MS);
    struct ha *leader = lab_node(lab, lab->leader)->ha;

    for (uint64_t id = 2; id <= 3; id++) {
        struct ha_message message = {.kind = HA_MESSAGE_STATUS, .from = id};

        message.status = *ha_known_status(leader, id);
        message.status.number += 100; /* The next true ones do not replace it. */
        message.status.suspects_epoch = 1;
        message.status.left_alone = is_from_pause;
        status_receive(leader, &message);
    }
    lab_run(lab, TTL_MS / 4);
    return lab_cluster(lab)->epoch > 1;
}

TEST(test_a_suspicion_from_the_time_of_a_pause_revokes_nothing)
{
    assert_true(is_revoked_by_suspicion(false));
    assert_false(is_revoked_by_suspicion(true));
}

TEST(test_a_server_without_a_guard_is_ended_at_once_if_its_files_have_followed)
{
    start(HA_SYNC_OFF, TTL_MS);
    struct lab_pg *pg = &lab_node(lab, PRIMARY)->pg;
    const uint64_t start_id = server_start_id();

    pg->facts.record.follow_epoch = 1;
    lab_guard_dies(lab, PRIMARY);
    lab_run(lab, TTL_MS / 4);
    assert_true(pg->facts.run == PG_RUN_STOPPED || server_start_id() != start_id);
}
