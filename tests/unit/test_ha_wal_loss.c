/*
 * A primary loses WAL in a pause. The replicas keep theirs, and only an operator chooses a side.
 */
#include "ha/wal_loss.h"

#include <string.h>

#include "tests/lib/ha_lab.h"

#define TTL_MS        2000
#define LONG_MS       (10 * (uint64_t)TTL_MS)
#define PRIMARY       1
#define CANDIDATE     2
#define OTHER         3
#define SEGMENT_BYTES (UINT64_C(16) << 20)

static struct lab *lab;

static struct lab_pg *postgres(uint64_t id)
{
    return &lab_node(lab, id)->pg;
}

static void set_pause(bool pause)
{
    static uint64_t last_id = 100;
    const char *text = pause ? "{\"pause\":true}" : "{}";

    lab->dynamic.pause = pause;
    lab_ask(
        lab, lab->leader,
        &(struct command){
            .kind = COMMAND_CONFIG_SET,
            .id = ++last_id,
            .config = text,
            .config_size = (uint32_t)strlen(text),
            .config_version = lab_cluster(lab)->config_version,
        });
    lab_run(lab, TTL_MS);
}

/* Each setting allows a clone. */
static void stop_in_a_pause(uint32_t count)
{
    lab = lab_new(count);
    lab->dynamic.clone_diverged = lab->dynamic.clone_without_wal = true;
    lab_until(lab, lab_all_is_well, LONG_MS);
    postgres(PRIMARY)->lsn += 100000;
    lab_run(lab, TTL_MS);
    set_pause(true);
    lab_shut_down_by_hand(lab, PRIMARY);
    lab_run(lab, TTL_MS);
}

static void start_at(uint64_t lsn, bool was_reset)
{
    struct lab_pg *pg = postgres(PRIMARY);
    const uint64_t wall_ms = lab_node(lab, PRIMARY)->ha->wall_ms;

    pg->lsn = lsn;
    lab_starts_by_hand(lab, PRIMARY);
    pg->facts.postmaster_start_wall_ms = wall_ms;
    pg->facts.wal_start = (struct pg_wal_start){
        .wall_ms = wall_ms, .checkpoint_lsn = lsn, .reset_lsn = was_reset ? lsn : 0};
    lab_run(lab, TTL_MS);
}

static void lose_wal(bool by_reset)
{
    stop_in_a_pause(3);
    start_at(postgres(PRIMARY)->lsn + (by_reset ? SEGMENT_BYTES : 0) - 50000, by_reset);
}

static void assert_held(uint64_t id, uint32_t clone_count)
{
    assert_true(wal_loss_holds(lab_node(lab, id)->ha));
    assert_int_equal(postgres(id)->upstream, 0);
    assert_int_equal(postgres(id)->clone_count, clone_count);
    assert_int_equal(postgres(id)->rewind_count, 0);
}

static bool candidate_serves(const struct lab *any)
{
    return lab_primary(any) == CANDIDATE && lab_cluster(any)->phase == CLUSTER_SERVING;
}

TEST(test_replicas_keep_the_wal_until_an_operator_names_one)
{
    static const struct command failover = {
        .kind = COMMAND_REQUEST_SET,
        .request = {.kind = CLUSTER_REQUEST_FAILOVER, .id = 7, .to = CANDIDATE}
    };

    for (int way = 0; way < 4; way++) {
        lose_wal(way % 2 == 0);
        set_pause(way >= 2);
        lab_daemon_dies(lab, OTHER);
        lab_daemon_starts(lab, OTHER);
        lab_run(lab, LONG_MS);
        assert_held(CANDIDATE, 1);
        assert_held(OTHER, 1);
        assert_int_not_equal(wal_loss_find_keeper(lab_node(lab, PRIMARY)->ha), 0);

        lab_ask(lab, OTHER, &failover);
        lab_until(lab, candidate_serves, LONG_MS);
        assert_int_equal(lab_cluster(lab)->last.cover, CLUSTER_COVER_NONE);
        lab_run(lab, LONG_MS);
        assert_int_equal(postgres(OTHER)->upstream, CANDIDATE);
        assert_held(PRIMARY, 0);
        assert_int_equal(wal_loss_find_keeper(lab_node(lab, PRIMARY)->ha), 0);
    }
}

TEST(test_reinit_chooses_the_data_of_the_primary)
{
    lose_wal(true);
    set_pause(false);
    lab_local(lab, CANDIDATE, HA_LOCAL_REINIT, 8);
    lab_local(lab, OTHER, HA_LOCAL_REINIT, 9);
    lab_run(lab, LONG_MS);
    assert_true(lab_all_is_well(lab));
    lab_daemon_dies(lab, PRIMARY); /* The next daemon finds the same reset. */
    lab_daemon_starts(lab, PRIMARY);
    lab_run(lab, TTL_MS);
    lab_switchover(lab, OTHER, PRIMARY, CANDIDATE, 7);
    lab_until(lab, candidate_serves, LONG_MS);
    lab_until(lab, lab_all_is_well, LONG_MS);
}

/* It seems to have the most WAL, and lacks all that was written since. */
TEST(test_no_held_replica_takes_over_automatically)
{
    lose_wal(false);
    set_pause(false);
    lab_postgres_dies(lab, PRIMARY);
    lab_run(lab, LONG_MS);
    assert_int_equal(lab_primary(lab), PRIMARY);
    lab_power_off(lab, PRIMARY);
    lab_run(lab, LONG_MS);
    assert_int_equal(lab_primary(lab), 0);
    assert_held(CANDIDATE, 1);
}

/* As after a return to a snapshot. */
TEST(test_a_new_daemon_learns_from_the_replicas_what_it_had)
{
    stop_in_a_pause(3);
    lab_daemon_dies(lab, PRIMARY);
    lab_daemon_starts(lab, PRIMARY);
    lab_run(lab, TTL_MS);
    start_at(postgres(PRIMARY)->lsn - 50000, false);
    assert_held(CANDIDATE, 1);
}

/* The server has run all the time, and the new daemon finds it late. */
TEST(test_wal_that_the_replicas_got_after_the_start_is_no_loss)
{
    struct lab_pg *pg;

    stop_in_a_pause(3);
    pg = postgres(PRIMARY);
    lab_daemon_dies(lab, PRIMARY);
    lab_daemon_starts(lab, PRIMARY);
    lab_run(lab, TTL_MS);
    lab_starts_by_hand(lab, PRIMARY);
    pg->facts.postmaster_start_wall_ms = 1;
    pg->facts.wal_start = (struct pg_wal_start){.wall_ms = 1, .checkpoint_lsn = pg->lsn - 50000};
    lab_run(lab, TTL_MS);
    assert_int_equal(pg->facts.record.wal_loss.wall_ms, 0);
    assert_int_equal(postgres(CANDIDATE)->upstream, PRIMARY);
}

TEST(test_a_replica_that_was_off_is_held_when_it_returns)
{
    stop_in_a_pause(3);
    lab_power_off(lab, OTHER);
    start_at(postgres(PRIMARY)->lsn + SEGMENT_BYTES, true);
    set_pause(false);
    lab_power_on(lab, OTHER);
    lab_run(lab, LONG_MS);
    assert_held(OTHER, 1);
    assert_int_equal(postgres(OTHER)->facts.run, PG_RUN_UP);
}

/* Its newest checkpoint is the last record, which the replicas have replayed. */
TEST(test_replicas_follow_again_after_a_start_without_a_loss)
{
    stop_in_a_pause(3);
    assert_int_equal(postgres(CANDIDATE)->upstream, 0);
    start_at(postgres(PRIMARY)->lsn, false);
    lab_shut_down_by_hand(lab, PRIMARY);
    lab_run(lab, TTL_MS);
    start_at(postgres(PRIMARY)->lsn - 120, false);
    assert_int_equal(postgres(PRIMARY)->facts.record.wal_loss.wall_ms, 0);
    assert_int_equal(postgres(CANDIDATE)->upstream, PRIMARY);
}

TEST(test_replicas_do_not_wait_for_a_check_that_cannot_come)
{
    stop_in_a_pause(3);
    lab_daemon_dies(lab, PRIMARY);
    lab_run(lab, LONG_MS);
    assert_true(postgres(CANDIDATE)->facts.conninfo_set);
    lab_daemon_starts(lab, PRIMARY);
    lab_run(lab, TTL_MS);
    assert_false(postgres(CANDIDATE)->facts.conninfo_set);
    lab_starts_by_hand(lab, PRIMARY);
    postgres(PRIMARY)->facts.postmaster_start_wall_ms = 1;
    lab_run(lab, LONG_MS);
    assert_int_equal(postgres(CANDIDATE)->upstream, PRIMARY);
}

/* initdb, pg_upgrade, or the owner of an adopted server has made that segment. */
TEST(test_a_reset_from_before_the_epoch_is_no_loss)
{
    stop_in_a_pause(3);
    start_at(postgres(PRIMARY)->lsn, false);
    postgres(PRIMARY)->facts.wal_start.reset_lsn = lab_cluster(lab)->served.served_at.lsn - 1;
    lab_daemon_dies(lab, PRIMARY);
    lab_daemon_starts(lab, PRIMARY);
    lab_run(lab, TTL_MS);
    assert_int_equal(postgres(PRIMARY)->facts.record.wal_loss.wall_ms, 0);
}

TEST(test_a_single_node_serves_after_a_reset)
{
    stop_in_a_pause(1);
    start_at(postgres(PRIMARY)->lsn + SEGMENT_BYTES, true);
    set_pause(false);
    assert_true(lab_somebody_serves(lab));
    assert_int_equal(wal_loss_find_keeper(lab_node(lab, PRIMARY)->ha), 0);
}
