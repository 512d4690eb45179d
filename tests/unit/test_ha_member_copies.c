/*
 * When replicas restart for their copies of logical slots. The cluster around them is that of
 * tests/lib/ha_lab.h, where every start takes the copies.
 */
#include "ha/ha.h"

#include <string.h>

#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define PRIMARY 1

static struct lab *lab;

static void running(uint32_t nodes)
{
    lab = lab_new(nodes);
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 5000);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

static uint64_t starts(uint64_t id)
{
    return lab_node(lab, id)->pg.start_count;
}

static void wish(uint64_t id)
{
    lab_node(lab, id)->pg.facts.slots_wait = true;
}

TEST(test_replicas_restart_one_after_the_other)
{
    uint64_t before[4];
    uint32_t away = 0;

    running(3);
    for (uint64_t id = 1; id <= 3; id++) {
        before[id] = starts(id);
        wish(id);
    }
    for (uint32_t i = 0; i < 2000; i++) {
        const bool is_away[] = {
            lab_node(lab, 2)->pg.upstream == 0, lab_node(lab, 3)->pg.upstream == 0};

        assert_false(is_away[0] && is_away[1]);
        /* A real server still streams when its stop begins, so the wish must stand until its end.
         */
        for (uint64_t id = 2; id <= 3 && i > 10; id++) {
            const struct lab_node *node = lab_node(lab, id);

            assert_true(!node->pg.facts.slots_wait || ha_known_status(node->ha, id)->slots_wait);
        }
        away += is_away[0] || is_away[1];
        lab_step(lab);
    }
    assert_int_not_equal(away, 0);
    assert_int_equal(starts(PRIMARY), before[PRIMARY]);
    assert_int_equal(starts(2), before[2] + 1);
    assert_int_equal(starts(3), before[3] + 1);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
}

static bool is_reported(uint64_t id, enum finding_code code)
{
    return findings_find(&ha_known_status(lab_node(lab, PRIMARY)->ha, id)->findings, code, NULL);
}

TEST(test_a_restart_waits_without_a_limit_until_another_candidate_has_caught_up)
{
    struct lab_pg *other;
    uint64_t before;

    running(3);
    other = &lab_node(lab, 2)->pg;
    other->gets_no_wal = true;
    lab_run(lab, 1000);
    before = starts(3);
    wish(3);
    lab_run_long(lab, 600000);
    assert_int_equal(starts(3), before);
    assert_true(is_reported(3, FINDING_SLOT_RESTART_HELD));

    other->stalled = true;
    other->gets_no_wal = false;
    lab->write_bytes = 1 << 20;
    lab_run(lab, 30000);
    assert_true(pg_is_streaming(&other->facts));
    assert_int_equal(starts(3), before);

    lab->write_bytes = 0;
    other->stalled = false;
    lab_run(lab, 10000);
    assert_int_equal(starts(3), before + 1);
}

static void running_synchronously(uint32_t nodes, enum ha_sync_mode mode)
{
    lab = lab_new(nodes);
    lab->dynamic.sync_mode = mode;
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.maximum_sync_lag_bytes = UINT64_MAX;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 10000);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

/* Otherwise commits would wait or be alone, or no node could prove that it has them all. */
static bool do_all_standbys_stream(void)
{
    const struct pg_sync *sync = &lab_node(lab, PRIMARY)->pg.sync;

    for (uint32_t i = 0; i < sync->count; i++) {
        if (!pg_is_streaming(&lab_node(lab, sync->standbys[i].node)->pg.facts)) {
            return false;
        }
    }
    return sync->count > 0;
}

/* Each replica needs 100 s to stream again. */
TEST(test_commits_always_have_a_replica_while_both_restart)
{
    for (uint32_t mode = HA_SYNC_ON; mode <= HA_SYNC_QUORUM; mode++) {
        uint64_t before[4];
        uint64_t back_ms[4] = {0};

        running_synchronously(3, (enum ha_sync_mode)mode);
        for (uint64_t id = 2; id <= 3; id++) {
            before[id] = starts(id);
            wish(id);
        }
        for (uint32_t i = 0; i < 250000 / LAB_STEP_MS; i++) {
            for (uint64_t id = 2; id <= 3; id++) {
                struct lab_pg *pg = &lab_node(lab, id)->pg;

                if (back_ms[id] == 0 && pg->upstream == 0) {
                    back_ms[id] = lab->now_ms + 100000;
                }
                pg->gets_no_wal = lab->now_ms < back_ms[id];
            }
            lab_step(lab);
            assert_true(do_all_standbys_stream());
        }
        assert_int_equal(starts(2), before[2] + 1);
        assert_int_equal(starts(3), before[3] + 1);
    }
}

TEST(test_only_a_switchover_restarts_the_only_synchronous_replica)
{
    uint64_t before;

    running_synchronously(2, HA_SYNC_QUORUM);
    before = starts(2);
    lab_node(lab, 2)->pg.facts.slots_unready = true;
    wish(2);
    lab_run_long(lab, 600000);
    assert_int_equal(starts(2), before);
    assert_true(is_reported(2, FINDING_SLOT_RESTART_HELD));

    lab_switchover(lab, PRIMARY, PRIMARY, 2, 7);
    lab_run(lab, 5000);
    assert_int_equal(starts(2), before + 1);
    lab_node(lab, 2)->pg.facts.slots_unready = false;
    lab_run(lab, 5000);
    assert_int_equal(lab_primary(lab), 2);
}

TEST(test_restarts_that_do_not_help_become_rare)
{
    uint64_t before;

    running(2);
    before = starts(2);
    for (uint32_t i = 0; i < 600; i++) {
        wish(2);
        lab_run(lab, 1000);
    }
    assert_in_range(starts(2) - before, 3, 8);
    lab_node(lab, 2)->pg.facts.slots_wait = false;
    lab_node(lab, 2)->pg.facts.slots_ready = true;
    lab_run(lab, 1000);
    before = starts(2);
    wish(2);
    lab_run(lab, 5000);
    assert_int_equal(starts(2), before + 1);
}

static void tag(uint64_t id, bool nofailover, const char *replicatefrom)
{
    struct lab_node *node = lab_node(lab, id);

    lab_daemon_dies(lab, id);
    node->settings.nofailover = nofailover;
    text_copy_cut(node->settings.replicatefrom, sizeof node->settings.replicatefrom, replicatefrom);
    lab_daemon_starts(lab, id);
    lab_run(lab, 5000);
}

TEST(test_a_nofailover_replica_restarts_only_for_a_candidate_behind_it)
{
    uint64_t before[2];

    running(3);
    tag(2, true, "");
    before[0] = starts(2);
    before[1] = starts(3);
    wish(2);
    wish(3);
    lab_run(lab, 5000);
    assert_int_equal(starts(3), before[1] + 1);
    lab_run(lab, 30000);
    assert_int_equal(starts(2), before[0]);
    tag(3, false, "n2");
    lab_run(lab, 10000);
    assert_int_equal(starts(2), before[0] + 1);
}

TEST(test_a_candidate_does_not_wait_for_a_nofailover_replica_that_is_away)
{
    uint64_t before;

    running(3);
    tag(2, true, "");
    lab_node(lab, 2)->pg.gets_no_wal = true;
    lab_node(lab, 2)->pg.upstream = 0;
    lab_run(lab, 1000);
    before = starts(3);
    wish(3);
    lab_run(lab, 5000);
    assert_int_equal(starts(3), before + 1);
}

TEST(test_no_replica_restarts_in_a_pause)
{
    static const char pause[] = "{\"pause\":true}";
    uint64_t before;

    running(3);
    lab->dynamic.pause = true;
    lab_ask(
        lab, lab->leader,
        &(struct command){
            .kind = COMMAND_CONFIG_SET,
            .id = 100,
            .config = pause,
            .config_size = sizeof pause - 1,
            .config_version = lab_cluster(lab)->config_version,
        });
    lab_run(lab, 1000);
    before = starts(2);
    wish(2);
    lab_run(lab, 30000);
    assert_int_equal(starts(2), before);
}

static void lack_copies(uint64_t id)
{
    lab_node(lab, id)->pg.facts.slots_unready = true;
    lab_run(lab, 1000);
}

/* n2 would go first, but the switchover keeps it from that. */
TEST(test_the_candidate_of_a_switchover_restarts_for_the_copies_that_it_waits_for)
{
    uint64_t before[2];

    running(3);
    before[0] = starts(2);
    before[1] = starts(3);
    lack_copies(2);
    lack_copies(3);
    lab_switchover(lab, PRIMARY, PRIMARY, 3, 7);
    lab_run(lab, 500);
    wish(2);
    wish(3);
    lab_run(lab, 5000);
    assert_int_equal(starts(2), before[0]);
    assert_int_equal(starts(3), before[1] + 1);
    lab_node(lab, 3)->pg.facts.slots_unready = false;
    lab_run(lab, 5000);
    assert_int_equal(lab_primary(lab), 3);
}

TEST(test_a_late_slot_ranks_a_replica_lower_and_refuses_no_switchover)
{
    for (uint64_t to = 0; to <= 2; to += 2) {
        running(3);
        lab_node(lab, 2)->pg.facts.slots_late = true;
        lack_copies(2);
        lab_switchover(lab, PRIMARY, PRIMARY, to, 7);
        lab_run(lab, 5000);
        assert_int_equal(lab_primary(lab), to == 0 ? 3 : 2);
    }
}

TEST(test_no_replica_restarts_during_a_switchover_that_can_go_on)
{
    uint64_t before;

    running(3);
    before = starts(2);
    lab_node(lab, PRIMARY)->pg.prepare_ms = 6000;
    lack_copies(2);
    lab_switchover(lab, PRIMARY, PRIMARY, 0, 7);
    wish(2);
    lab_run(lab, 5000);
    assert_int_equal(starts(2), before);
}

static struct ha_view view;

static void assert_told(uint64_t id, const char *words)
{
    ha_view(lab_node(lab, PRIMARY)->ha, lab->now_ms, &view);
    assert_int_equal(view.members[id - 1].id, id);
    assert_non_null(strstr(view.members[id - 1].problem, words));
}

TEST(test_people_read_of_a_missing_copy_and_of_the_restart_for_it)
{
    uint64_t before;

    running(3);
    lab_run(lab, 10000);
    before = starts(2);
    lack_copies(2);
    lack_copies(3);
    assert_told(2, "would lose a logical slot, because its copy is not ready yet");
    assert_non_null(strstr(view.forecast.text, "A logical slot would be lost"));
    wish(2);
    for (uint32_t i = 0; i < 2000 && starts(2) == before; i++) {
        lab_step(lab);
    }
    lab_node(lab, 2)->pg.gets_no_wal = true;
    lab_node(lab, 2)->pg.upstream = 0;
    lab_run(lab, 3000);
    assert_told(2, "the daemon is restarting its PostgreSQL to load copies");
    lab_run(lab, 30000);
    assert_told(2, "is not streaming from the primary");
}

static bool is_promoting(const struct lab *cluster)
{
    return cluster->nodes[1].pg.action.kind == PG_ACTION_PROMOTE ||
           cluster->nodes[2].pg.action.kind == PG_ACTION_PROMOTE;
}

TEST(test_the_next_primary_knows_which_slots_a_dead_one_never_made)
{
    const struct pg_action *action;

    running(3);
    lab_node(lab, PRIMARY)->pg.facts.unmade_slots = (struct pg_unmade_slots){
        .names_crc = 7, .bits = {0, 0, 0, 4}
    };
    lab_run(lab, 50);
    lab_power_off(lab, PRIMARY);
    lab_until(lab, is_promoting, 60000);
    action = &lab_node(lab, 2)->pg.action;
    action = action->kind == PG_ACTION_PROMOTE ? action : &lab_node(lab, 3)->pg.action;
    assert_int_equal(action->unmade_slots.names_crc, 7);
    assert_int_equal(action->unmade_slots.bits[3], 4);
}
