/* Storage that is slow on all machines. The cluster is that of tests/lib/ha_lab.h. */
#include "base/text.h"
#include "ha/ha_impl.h"
#include "tests/lib/ha_lab.h"

#define PRIMARY    1
#define TIMEOUT_MS UINT64_C(30000)
#define SYNC_MS    UINT64_C(3000)

static struct lab *lab;

static struct pg_facts *facts(uint64_t id)
{
    return &lab_node(lab, id)->pg.facts;
}

/* No test commit is quick enough from now on. */
static void begin(uint32_t nodes, uint64_t sync_ms)
{
    lab = lab_new(nodes);
    lab->dynamic.primary_probe_timeout_ms = TIMEOUT_MS;
    lab->dynamic.primary_start_timeout_ms = TIMEOUT_MS;
    lab_until(lab, lab_all_is_well, 10000);
    lab_run(lab, 4000);
    facts(PRIMARY)->unfit = PG_UNFIT_SILENT;
    facts(PRIMARY)->unfit_since_ms = lab->now_ms;
    text_copy_cut(facts(PRIMARY)->why_unfit, PG_TEXT_SIZE, "it is slow");
    for (uint64_t id = 1; id <= nodes; id++) {
        facts(id)->disk_sync_took_ms = sync_ms;
    }
}

static void commit_for(uint64_t span_ms)
{
    for (uint64_t passed_ms = 0; passed_ms < span_ms; passed_ms += 1000) {
        facts(PRIMARY)->probe_committed_ms = lab->now_ms;
        lab_run_long(lab, 1000);
    }
}

static void assert_stays(void)
{
    assert_int_equal(lab_primary(lab), PRIMARY);
    assert_int_equal(lab_cluster(lab)->epoch, 1);
}

static void assert_replaced(void)
{
    assert_true(lab_primary(lab) > PRIMARY);
}

TEST(test_it_stays_while_it_commits_and_no_disk_is_faster)
{
    for (uint32_t nodes = 1; nodes <= 3; nodes += 2) {
        for (uint64_t sync_ms = SYNC_MS; sync_ms <= 4 * SYNC_MS; sync_ms *= 4) {
            begin(nodes, sync_ms);
            commit_for(20 * TIMEOUT_MS);
            assert_stays();
            assert_int_equal(lab_node(lab, PRIMARY)->noted[HA_NOTE_UNFIT], 1);
        }
    }
}

TEST(test_a_faster_or_unknown_disk_replaces_it_in_the_usual_time)
{
    static const struct {
        uint64_t id;
        uint64_t sync_ms;
    } cases[] = {
        {3,       SYNC_MS / 3},
        {3,       0          },
        {PRIMARY, 0          },
        {PRIMARY, 900        },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        begin(3, SYNC_MS);
        facts(cases[i].id)->disk_sync_took_ms = cases[i].sync_ms;
        commit_for(TIMEOUT_MS + 2000);
        assert_replaced();
    }
}

TEST(test_a_faster_node_that_may_not_take_over_does_not_count)
{
    begin(3, SYNC_MS);
    facts(3)->disk_sync_took_ms = 1;
    lab_node(lab, 3)->settings.nofailover = true;
    lab_daemon_dies(lab, 3);
    lab_daemon_starts(lab, 3);
    commit_for(3 * TIMEOUT_MS);
    assert_stays();
}

TEST(test_it_is_replaced_if_its_commits_do_not_complete)
{
    begin(3, SYNC_MS);
    lab_run_long(lab, 20 * SYNC_MS + TIMEOUT_MS + 2000);
    assert_replaced();

    begin(3, SYNC_MS);
    facts(PRIMARY)->wal_stood_ms = 6 * SYNC_MS;
    commit_for(TIMEOUT_MS + 2000);
    assert_replaced();
}

TEST(test_it_is_replaced_if_its_slow_disk_begins_to_hang)
{
    begin(3, SYNC_MS);
    facts(PRIMARY)->disk_sync_began_ms = lab->now_ms;
    commit_for(2 * SYNC_MS + TIMEOUT_MS + 2000);
    assert_replaced();
}

TEST(test_disks_that_all_hang_excuse_nothing)
{
    begin(3, 0);
    for (uint64_t id = 1; id <= 3; id++) {
        facts(id)->disk_sync_began_ms = lab->now_ms;
    }
    lab_run_long(lab, TIMEOUT_MS + 2000);
    assert_replaced();
}

TEST(test_storage_that_recovers_elsewhere_first_leaves_it_the_usual_time)
{
    begin(3, SYNC_MS);
    commit_for(2 * TIMEOUT_MS);
    facts(2)->disk_sync_took_ms = 1;
    commit_for(TIMEOUT_MS - 2000);
    assert_stays();
    commit_for(5000);
    assert_replaced();
}

TEST(test_standbys_time_their_disks_only_while_the_primary_is_slow)
{
    begin(3, 0);
    facts(PRIMARY)->disk_sync_took_ms = 10;
    commit_for(2000);
    assert_false(lab_node(lab, 2)->ha->slots.times_disk);
    facts(PRIMARY)->disk_sync_began_ms = lab->now_ms;
    commit_for(3000);
    assert_true(lab_node(lab, 2)->ha->slots.times_disk);
    facts(PRIMARY)->disk_sync_began_ms = 0;
    commit_for(2000);
    assert_false(lab_node(lab, 2)->ha->slots.times_disk);
}
