/*
 * Replicas that stream from another replica. The cluster around them is that of tests/lib/ha_lab.h.
 */
#include "ha/ha.h"

#include <string.h>

#include "base/text.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"
#include "tests/lib/found.h"
#include "tests/lib/ha_lab.h"

#define PRIMARY 1
#define TTL_MS  2000

static struct lab *lab;

/* As a reload of the settings does it, and each later start of the daemon. */
static void tag(uint64_t id, const char *name)
{
    struct lab_node *node = lab_node(lab, id);

    text_copy_cut(node->settings.replicatefrom, sizeof node->settings.replicatefrom, name);
    text_copy_cut(node->ha->settings.replicatefrom, sizeof node->settings.replicatefrom, name);
}

static uint64_t upstream(uint64_t id)
{
    return lab_node(lab, id)->pg.upstream;
}

static void running(uint32_t nodes)
{
    lab = lab_new(nodes);
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 5000);
    assert_int_equal(lab_primary(lab), PRIMARY);
}

static const char *problem(uint64_t id)
{
    static struct ha_view view;

    ha_view(lab_node(lab, PRIMARY)->ha, lab->now_ms, &view);
    return view.members[id - 1].problem;
}

TEST(test_a_tagged_replica_streams_from_the_other_one)
{
    static struct ha_view view;

    running(4);
    lab->write_bytes = 100;
    tag(3, "n2");
    tag(4, "n3");
    lab_run(lab, 5000);
    assert_int_equal(upstream(2), PRIMARY);
    assert_int_equal(upstream(3), 2);
    assert_int_equal(upstream(4), 3);
    assert_string_equal(problem(4), "");
    ha_view(lab_node(lab, PRIMARY)->ha, lab->now_ms, &view);
    assert_int_equal(view.members[3].status.upstream, 3);
    assert_true(lab_node(lab, 4)->pg.lsn + 1000 > lab_node(lab, PRIMARY)->pg.lsn);
    tag(3, "");
    lab_run(lab, 2000);
    assert_int_equal(upstream(3), PRIMARY);
}

TEST(test_without_the_other_one_it_streams_from_the_primary)
{
    running(3);
    tag(3, "n2");
    lab_run(lab, 5000);
    assert_int_equal(upstream(3), 2);
    lab_power_off(lab, 2);
    lab_run(lab, 6000);
    assert_int_equal(upstream(3), PRIMARY);
    lab_power_on(lab, 2);
    lab_run(lab, 10000);
    assert_int_equal(upstream(3), 2);
}

/* It is connected to the other one, which has removed what it needs. The primary has it. */
TEST(test_a_replica_that_gets_nothing_goes_back_to_the_primary)
{
    running(3);
    tag(3, "n2");
    lab_run(lab, 5000);
    lab_node(lab, 3)->pg.gets_no_wal = true;
    lab_run(lab, 12000);
    assert_int_equal(upstream(3), PRIMARY);
    lab_node(lab, 3)->pg.gets_no_wal = false;
    lab_run(lab, 30000);
    assert_int_equal(upstream(3), PRIMARY);
    lab_run(lab, 40000);
    assert_int_equal(upstream(3), 2);
    assert_int_equal(lab_node(lab, 3)->pg.clone_count, 1); /* Its first copy. */
}

static const char *trouble_of(const struct ha *ha)
{
    struct findings found = {0};

    collect_own(ha, false, &found);
    return found_text(&found);
}

TEST(test_a_replica_without_a_stream_says_that_it_waits_for_the_archive)
{
    struct ha *ha;

    running(3);
    lab_run(lab, 12000);
    ha = lab_node(lab, 3)->ha;
    ha->settings.nostream = ha->facts.restores_wal = true;
    assert_string_equal(trouble_of(ha), "");
    ha->cluster.last.served_at.timeline++;
    assert_non_null(strstr(trouble_of(ha), "the archive has a gap: reinit this replica"));
}

TEST(test_a_tag_that_cannot_be_followed_is_explained)
{
    static const struct {
        const char *tag2;
        const char *tag3;
        const char *why2;
        const char *why3;
    } cases[] = {
        {"",   "x",  "",                                   "specifies \"x\", which is not a member"},
        {"",   "n3", "",                                   "\"n3\", and these tags form a loop"    },
        {"n3", "n2", "\"n3\", and these tags form a loop", "\"n2\", and these tags form a loop"    },
        {"",   "n1", "",                                   ""                                      },
    };

    running(3);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        tag(2, cases[i].tag2);
        tag(3, cases[i].tag3);
        lab_run(lab, 5000);
        assert_int_equal(upstream(2), PRIMARY);
        assert_int_equal(upstream(3), PRIMARY);
        assert_non_null(strstr(problem(2), cases[i].why2));
        assert_non_null(strstr(problem(3), cases[i].why3));
        assert_int_equal(problem(3)[0] == '\0', cases[i].why3[0] == '\0');
    }
}

TEST(test_a_replica_that_streams_for_want_of_an_archive_says_so)
{
    struct ha *ha = NULL;

    running(3);
    ha = lab_node(lab, 3)->ha;
    ha->settings.nostream = true;
    assert_string_equal(ha->facts.receiver_state, "streaming");
    ha->facts.restores_wal = false;
    assert_non_null(strstr(trouble_of(ha), "there is no restore_command"));
    ha->facts.restores_wal = true; /* It has one since a moment ago, and stops to stream soon. */
    assert_string_equal(trouble_of(ha), "");
}

static bool another_serves(const struct lab *any)
{
    return lab_somebody_serves(any) && lab_primary(any) != PRIMARY;
}

/* The tag then means nothing, and those below it follow it as every replica does. */
TEST(test_a_tagged_replica_can_take_over)
{
    running(3);
    lab->write_bytes = 100;
    tag(3, "n2");
    lab_run(lab, 5000);
    lab_switchover(lab, 1, 1, 3, 7);
    lab_until(lab, another_serves, 3 * TTL_MS);
    assert_int_equal(lab_primary(lab), 3);
    lab_run(lab, 5000);
    assert_int_equal(upstream(1), 3);
    assert_int_equal(upstream(2), 3);
    lab_power_off(lab, 3);
    lab_run(lab, 15000);
    assert_true(lab_primary(lab) == 1 || lab_primary(lab) == 2);
    lab_power_on(lab, 3);
    lab_run(lab, 20000);
    assert_int_equal(upstream(3), 2); /* Whether this is the primary or not. */
}

static void begin_pause(void)
{
    static const char text[] = "{\"pause\":true}";

    lab->dynamic.pause = true;
    lab_ask(
        lab, lab->leader,
        &(struct command){
            .kind = COMMAND_CONFIG_SET,
            .id = 7,
            .config = text,
            .config_size = sizeof text - 1,
            .config_version = lab_cluster(lab)->config_version,
        });
}

TEST(test_in_a_pause_it_goes_round_the_other_one_and_restarts_for_no_slot)
{
    uint64_t starts;

    running(3);
    tag(3, "n2");
    begin_pause();
    lab_run(lab, 5000);
    assert_int_not_equal(lab_cluster(lab)->pause_index, 0);
    assert_int_equal(upstream(3), 2);
    starts = lab_node(lab, 3)->pg.start_count;
    lab_power_off(lab, 2);
    lab_node(lab, 3)->pg.facts.slots_wait = true;
    lab_run(lab, 80000);
    assert_int_equal(upstream(3), PRIMARY);
    assert_int_equal(lab_node(lab, 3)->pg.start_count, starts);
}

TEST(test_commits_do_not_wait_for_a_replica_of_a_replica)
{
    lab = lab_new(3);
    lab->dynamic.sync_mode = HA_SYNC_QUORUM;
    lab->dynamic.sync_node_count = 2;
    lab->dynamic.maximum_sync_lag_bytes = UINT64_MAX;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 10000);
    assert_int_equal(cluster_newest_sync(lab_cluster(lab))->count, 2);
    tag(3, "n2");
    lab_run(lab, 10000);
    assert_int_equal(cluster_newest_sync(lab_cluster(lab))->count, 1);
    assert_int_equal(upstream(3), 2);
}

static bool is_synchronous(uint64_t id)
{
    return sync_waits_for(lab_node(lab, PRIMARY)->ha, id);
}

TEST(test_commits_wait_for_a_tagged_replica_that_streams_from_the_primary)
{
    static const char *const names[] = {"n1", "n2", "n3", "nobody"};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        const bool names_replica = text_equal(names[i], "n2");

        lab = lab_new(3);
        lab->dynamic.sync_mode = HA_SYNC_QUORUM;
        lab->dynamic.sync_node_count = 1;
        lab->dynamic.maximum_sync_lag_bytes = UINT64_MAX;
        tag(3, names[i]);
        lab_until(lab, lab_all_is_well, 10000);
        lab_run(lab, 10000);
        assert_int_equal(is_synchronous(3), !names_replica);
        lab_power_off(lab, 2);
        lab_run(lab, 10000);
        assert_true(is_synchronous(3));
        lab_power_on(lab, 2);
        lab_run(lab, 15000);
        assert_true(is_synchronous(2));
        assert_int_equal(is_synchronous(3), !names_replica);
        assert_int_equal(upstream(3), names_replica ? 2 : PRIMARY);
    }
}

TEST(test_a_replica_without_a_stream_takes_the_new_address_of_its_upstream)
{
    struct lab_node *replica;

    running(3);
    replica = lab_node(lab, 2);
    lab_node(lab, PRIMARY)->ha->settings.member.pg_port = 5433;
    lab_run(lab, TTL_MS);
    assert_int_equal(replica->ha->done.followed.port, 5432);
    replica->pg.gets_no_wal = true;
    lab_run(lab, TTL_MS);
    assert_int_equal(replica->ha->done.followed.port, 5433);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
}
