/*
 * Follow, rewind or clone: lines of grants as they come about, and nodes whose WAL lies on them,
 * before them and beside them.
 */
#include "tests/lib/test.h"

#include <string.h>

#include "ha/rules/rejoin.h"
#include "ha/rules/rejoin_plan.h"

#define A 11
#define B 22
#define C 33

static struct cluster cluster;

static void set_up(void)
{
    cluster_init(&cluster, 2000);
}

AROUND_EACH_TEST(set_up, NULL);

/* Appends a grant that continued `parent` at `start_lsn`; it served on `timeline`, 0: it did not.
 */
static void grant(
    uint64_t epoch, uint64_t node, uint64_t parent, uint64_t start_lsn, uint32_t timeline)
{
    const struct cluster_grant *before = cluster_grant_of(&cluster, parent);
    const struct pg_position start = {
        .timeline = before != NULL ? before->served_at.timeline : timeline, /* Not the new one. */
        .lsn = start_lsn,
    };

    cluster.last = (struct cluster_grant){
        .epoch = epoch,
        .node = node,
        .data_dir_id = node * 10,
        .parent = parent,
        .start = start,
        .served = timeline != 0,
        .served_at = {.timeline = timeline, .lsn = timeline == 0 ? 0 : start_lsn + 8},
    };
    cluster.history[cluster.history_count++] = cluster.last;
}

static enum rejoin decide(
    uint32_t primary_timeline, uint64_t marker, uint32_t timeline, uint64_t lsn)
{
    return rejoin_decide(
        &cluster, primary_timeline, &(struct pg_record){.marker_epoch = marker},
        (struct pg_position){.timeline = timeline, .lsn = lsn});
}

/* Of a node that was told to follow the grantee of `follow` on `timeline`, and ends there. */
static enum rejoin decide_on_the_way(
    uint32_t primary_timeline, uint64_t marker, uint64_t follow, uint32_t timeline, uint64_t lsn)
{
    const struct pg_record record = {
        .data_dir_id = C * 10,
        .marker_epoch = marker,
        .follow_epoch = follow,
        .follow_timeline = timeline,
        .follow_lsn = lsn + 1,
    };

    return rejoin_decide(
        &cluster, primary_timeline, &record,
        (struct pg_position){.timeline = timeline, .lsn = lsn});
}

/* Of C, which was told to follow epoch 1 on timeline 1, and has WAL of timeline 2 all the same. */
static enum rejoin decide_behind_another(uint32_t primary_timeline, uint64_t lsn)
{
    const struct pg_record record = {
        .data_dir_id = C * 10,
        .marker_epoch = 1,
        .follow_epoch = 1,
        .follow_timeline = 1,
        .follow_lsn = 108,
    };

    return rejoin_decide(
        &cluster, primary_timeline, &record, (struct pg_position){.timeline = 2, .lsn = lsn});
}

TEST(test_who_has_the_newest_marker_follows)
{
    grant(1, A, 0, 100, 1);
    assert_int_equal(decide(1, 1, 1, 100), REJOIN_FOLLOW);
    assert_int_equal(decide(1, 1, 1, 999999), REJOIN_FOLLOW);
}

TEST(test_who_is_before_the_switch_point_follows_who_is_past_it_rewinds)
{
    grant(1, A, 0, 100, 1);
    grant(2, B, 1, 500, 2);
    assert_int_equal(decide(2, 1, 1, 499), REJOIN_FOLLOW);
    assert_int_equal(decide(2, 1, 1, 500), REJOIN_FOLLOW);
    assert_int_equal(decide(2, 1, 1, 501), REJOIN_REWIND);
}

TEST(test_the_earliest_switch_point_after_a_marker_counts)
{
    grant(1, A, 0, 100, 1);
    grant(2, B, 1, 500, 2);
    grant(3, C, 2, 900, 3);
    assert_int_equal(decide(3, 1, 1, 500), REJOIN_FOLLOW);
    assert_int_equal(decide(3, 1, 1, 501), REJOIN_REWIND);
    assert_int_equal(decide(3, 2, 2, 900), REJOIN_FOLLOW);
    assert_int_equal(decide(3, 2, 2, 901), REJOIN_REWIND);
}

/* The same files on the same timeline went on: whoever streamed from them is on the line. */
TEST(test_a_restart_in_place_leaves_no_line)
{
    grant(1, A, 0, 100, 1);
    grant(2, A, 1, 500, 1);
    assert_int_equal(decide(1, 1, 1, 501), REJOIN_FOLLOW);
    grant(3, B, 2, 900, 2);
    assert_int_equal(decide(2, 1, 1, 900), REJOIN_FOLLOW);
    assert_int_equal(decide(2, 1, 1, 901), REJOIN_REWIND);
}

/* The timelines before and after an epoch that never served are the same, so it had that one too.
 */
TEST(test_a_restart_in_place_that_never_served_leaves_no_line)
{
    grant(1, A, 0, 100, 1);
    grant(2, A, 1, 500, 0);
    grant(3, A, 2, 600, 0);
    cluster.last.start.timeline = 1;
    cluster.history[cluster.history_count - 1] = cluster.last;
    grant(4, A, 3, 900, 2);
    cluster.last.start.timeline = 1;
    assert_int_equal(decide(2, 1, 1, 700), REJOIN_FOLLOW);
    assert_int_equal(decide(2, 1, 1, 900), REJOIN_FOLLOW);
    assert_int_equal(decide(2, 1, 1, 901), REJOIN_REWIND);
    cluster.last.start.timeline = 2; /* It was promoted before, and continues that. */
    assert_int_equal(decide(3, 1, 1, 700), REJOIN_REWIND);
}

TEST(test_a_restart_on_another_directory_or_timeline_is_a_switch)
{
    grant(1, A, 0, 100, 1);
    grant(2, A, 1, 500, 2);
    assert_int_equal(decide(2, 1, 1, 501), REJOIN_REWIND);
    set_up();
    grant(1, A, 0, 100, 1);
    grant(2, A, 1, 500, 1);
    cluster.last.data_dir_id++;
    assert_int_equal(decide(1, 1, 1, 500), REJOIN_FOLLOW);
    assert_int_equal(decide(1, 1, 1, 501), REJOIN_CLONE);
}

/* A was replaced by B and followed it, while C still streamed from A. */
TEST(test_a_standby_whose_upstream_follows_the_next_primary_is_on_the_line)
{
    grant(1, A, 0, 100, 1);
    grant(2, B, 1, 500, 2);
    assert_int_equal(decide_behind_another(2, 504), REJOIN_FOLLOW);
    assert_int_equal(decide_behind_another(3, 504), REJOIN_REWIND);
    /* Or A led a standby cluster, and another site has begun a timeline of that number. */
    cluster.history[0].standby = true;
    assert_int_equal(decide_behind_another(2, 504), REJOIN_CLONE);
    /* Or C has begun that timeline itself. */
    set_up();
    grant(1, A, 0, 100, 1);
    grant(2, C, 1, 500, 0);
    grant(3, B, 1, 500, 2);
    assert_int_equal(decide_behind_another(2, 504), REJOIN_CLONE);
}

/* A led a standby cluster in between, and its files are a copy from outside now (seed 4230045). C
 * was cut off, and has streamed on from that server. */
TEST(test_a_standby_whose_upstream_got_files_from_outside_is_cloned)
{
    grant(1, A, 0, 100, 1);
    grant(2, A, 1, 400, 0);
    cluster.history[1].standby = true;
    grant(3, A, 2, 500, 2);
    assert_int_equal(decide_behind_another(2, 504), REJOIN_FOLLOW);
    cluster.last.data_dir_id = ++cluster.history[2].data_dir_id;
    assert_int_equal(decide_behind_another(2, 504), REJOIN_CLONE);
}

/* Rule 9: B was promoted and died before anybody streamed; C took the same timeline. pg_rewind
 * goes by timelines and would see nothing amiss. */
TEST(test_an_isolated_promotion_on_the_same_timeline_is_cloned)
{
    grant(1, A, 0, 100, 1);
    grant(2, B, 1, 500, 0);
    grant(3, C, 1, 500, 2);
    assert_int_equal(decide(2, 2, 2, 700), REJOIN_CLONE);
    /* Also if it is shorter than the branch that was kept. */
    assert_int_equal(decide(2, 2, 2, 510), REJOIN_CLONE);
    /* On another timeline pg_rewind can tell. */
    assert_int_equal(decide(3, 2, 2, 700), REJOIN_REWIND);
    /* And who never saw that branch follows. */
    assert_int_equal(decide(2, 1, 1, 500), REJOIN_FOLLOW);
}

/* C was promoted and died before its first commit: its WAL is of epoch 1, its timeline is not. */
/* A went on alone. B had been promoted before that, and A never heard of it: pg_rewind may not see
 * where the two parted. */
TEST(test_a_lost_node_of_an_older_era_is_cloned)
{
    grant(1, A, 0, 100, 1);
    grant(cluster_next_era(1, 0), A, 1, 500, 10);
    assert_int_equal(decide(10, 2, 2, 600), REJOIN_CLONE);
    assert_int_equal(decide(10, 1, 2, 504), REJOIN_CLONE);
    assert_int_equal(decide_behind_another(2, 504), REJOIN_CLONE);
    assert_int_equal(decide(10, 1, 1, 499), REJOIN_FOLLOW); /* It has only what A has. */
}

/* A and C went on alone, both on timeline 10. B got the WAL of C, which ends before that of A. */
TEST(test_data_of_another_node_that_went_on_alone_are_cloned)
{
    const uint64_t of_c[] = {cluster_next_era(1, 5), cluster_next_era(1, 9)};

    grant(1, A, 0, 100, 1);
    grant(cluster_next_era(1, 7), A, 1, 500, 10);
    for (size_t i = 0; i < ARRAY_SIZE(of_c); i++) {
        assert_int_equal(decide(10, of_c[i], 10, 504), REJOIN_CLONE);
        assert_int_equal(decide(10, of_c[i], 11, 504), REJOIN_CLONE);
    }
}

TEST(test_a_promotion_without_its_first_commit_is_off_the_line)
{
    grant(1, A, 0, 100, 1);
    grant(2, C, 1, 500, 0);
    grant(3, B, 1, 500, 2);
    assert_int_equal(decide(2, 1, 2, 500), REJOIN_CLONE);
    assert_int_equal(decide(3, 1, 2, 500), REJOIN_REWIND);
    assert_int_equal(decide(2, 1, 1, 500), REJOIN_FOLLOW);
}

/* C was promoted, to timeline 2, and died before its first commit; then it was granted again, from
 * that timeline. Its grant says where its WAL ended, not where it left the line. */
TEST(test_a_grant_that_continues_a_promotion_without_a_commit_hides_the_switch)
{
    grant(1, A, 0, 100, 1);
    grant(2, C, 1, 500, 0);
    grant(3, C, 1, 600, 3);
    assert_int_equal(decide(3, 1, 1, 550), REJOIN_FOLLOW); /* Had it begun on timeline 1. */
    cluster.last.start.timeline = 2;
    assert_int_equal(decide(3, 1, 1, 550), REJOIN_REWIND);
    assert_int_equal(decide(1, 1, 1, 550), REJOIN_CLONE);
    assert_int_equal(decide(3, 3, 3, 700), REJOIN_FOLLOW);
}

/* The same, and the epoch before wrote its marker and was never decided to serve: on which timeline
 * it did so only those with that marker can tell. */
TEST(test_a_switch_hidden_behind_an_epoch_that_never_served_is_seen)
{
    grant(1, A, 0, 100, 1);
    grant(2, B, 1, 500, 0); /* On timeline 2, with its marker. */
    grant(3, C, 2, 550, 0); /* On timeline 3, without. */
    grant(4, C, 2, 600, 4);
    cluster.last.start.timeline = 3;
    assert_int_equal(decide(4, 2, 2, 560), REJOIN_REWIND);
    assert_int_equal(decide(4, 2, 3, 600), REJOIN_FOLLOW);
    /* Or it is C that is left behind, and B went on from timeline 2 to a timeline 3 of its own. */
    cluster.last.start.timeline = 2;
    assert_int_equal(decide(3, 2, 2, 600), REJOIN_FOLLOW);
    assert_int_equal(decide(3, 2, 3, 560), REJOIN_CLONE);
}

TEST(test_a_hidden_switch_counts_past_restarts_in_place_and_not_past_a_known_one)
{
    grant(1, A, 0, 100, 1);
    grant(2, A, 1, 500, 1); /* In place. */
    grant(3, C, 2, 600, 3);
    cluster.last.start.timeline = 2;
    cluster.history[cluster.history_count - 1] = cluster.last;
    assert_int_equal(decide(3, 1, 1, 550), REJOIN_REWIND);
    set_up();
    grant(1, A, 0, 100, 1);
    grant(2, B, 1, 500, 2);
    grant(3, C, 2, 900, 4);
    cluster.last.start.timeline = 3;
    cluster.history[cluster.history_count - 1] = cluster.last;
    assert_int_equal(decide(4, 1, 1, 500), REJOIN_FOLLOW);
    assert_int_equal(decide(4, 2, 2, 850), REJOIN_REWIND);
}

/* A slow link: it restarts between the new timeline and the first commit on it. */
TEST(test_who_streams_and_has_not_got_the_first_commit_follows)
{
    grant(1, A, 0, 100, 1);
    grant(2, B, 1, 500, 2);
    assert_int_equal(decide_on_the_way(2, 1, 2, 2, 504), REJOIN_FOLLOW);
    grant(3, B, 2, 900, 2); /* Its source went on in place meanwhile. */
    assert_int_equal(decide_on_the_way(2, 1, 2, 2, 504), REJOIN_FOLLOW);
    assert_int_equal(decide_on_the_way(2, 1, 2, 3, 504), REJOIN_REWIND); /* Of no grant at all. */
}

/* C was down for two changes of the primary. Before the WAL of B, it gets all that A wrote. */
TEST(test_who_catches_up_through_an_epoch_in_between_follows)
{
    struct pg_record record = {
        .data_dir_id = C * 10,
        .marker_epoch = 1,
        .follow_epoch = 3,
        .follow_timeline = 3,
        .follow_lsn = 308,
    };
    const struct pg_position end = {.timeline = 2, .lsn = 300};
    const struct pg_position past_the_end = {.timeline = 2, .lsn = 301};

    grant(1, C, 0, 100, 1);
    grant(2, A, 1, 200, 2);
    grant(3, B, 2, 300, 3);
    assert_int_equal(rejoin_decide(&cluster, 3, &record, end), REJOIN_FOLLOW);
    assert_int_equal(rejoin_decide(&cluster, 3, &record, past_the_end), REJOIN_REWIND);
    record.data_dir_id = A * 10; /* It may have written this itself. */
    assert_int_equal(rejoin_decide(&cluster, 3, &record, end), REJOIN_REWIND);
    record.data_dir_id = C * 10;
    cluster.history[1].standby = true; /* The number of that timeline was given by another site. */
    assert_int_not_equal(rejoin_decide(&cluster, 3, &record, end), REJOIN_FOLLOW);
}

/* A was promoted, and its daemon died before the first commit. The next grant went on from there.
 */
TEST(test_who_catches_up_through_a_promotion_that_never_served_follows)
{
    struct pg_record record = {
        .data_dir_id = C * 10, .marker_epoch = 1, .follow_epoch = 3, .follow_timeline = 3};
    const struct pg_position end = {.timeline = 2, .lsn = 300};
    const struct pg_position past_the_end = {.timeline = 2, .lsn = 301};

    grant(1, B, 0, 100, 1);
    grant(2, A, 1, 200, 0);
    grant(3, A, 1, 300, 3);
    assert_int_equal(
        rejoin_decide(&cluster, 3, &record, end), REJOIN_REWIND); /* From timeline 1. */
    cluster.last.start.timeline = cluster.history[2].start.timeline = 2;
    assert_int_equal(rejoin_decide(&cluster, 3, &record, end), REJOIN_FOLLOW);
    assert_int_equal(rejoin_decide(&cluster, 3, &record, past_the_end), REJOIN_REWIND);
    record.follow_epoch = 1; /* Nobody has compared its WAL with the line. */
    assert_int_equal(rejoin_decide(&cluster, 3, &record, end), REJOIN_REWIND);
}

/* The daemon of C was away for two switchovers. Its server has gone on with the first of them. */
TEST(test_who_has_got_an_epoch_in_between_through_its_upstream_follows)
{
    struct pg_record record = {
        .data_dir_id = C * 10, .marker_epoch = 1, .follow_epoch = 1, .follow_timeline = 1};
    const struct pg_position end = {.timeline = 2, .lsn = 300};
    const struct pg_position past_the_end = {.timeline = 2, .lsn = 301};

    grant(1, B, 0, 100, 1);
    grant(2, A, 1, 200, 2);
    grant(3, B, 2, 300, 3);
    assert_int_equal(rejoin_decide(&cluster, 3, &record, end), REJOIN_FOLLOW);
    assert_int_equal(rejoin_decide(&cluster, 3, &record, past_the_end), REJOIN_REWIND);
    record.follow_epoch = 0; /* It may be a backup, of any branch. */
    assert_int_equal(rejoin_decide(&cluster, 3, &record, end), REJOIN_REWIND);
    record.follow_epoch = 1;
    record.data_dir_id = A * 10; /* It may have written this itself. */
    assert_int_equal(rejoin_decide(&cluster, 3, &record, end), REJOIN_REWIND);
    record.data_dir_id = C * 10;
    cluster.history[1].parent = 0; /* The line does not come from its marker. */
    assert_int_not_equal(rejoin_decide(&cluster, 3, &record, end), REJOIN_FOLLOW);
}

/* The same, but the server has gone on with both. The daemon has read of the first one alone. */
TEST(test_who_was_told_to_follow_an_epoch_that_it_had_passed_follows)
{
    struct pg_record record = {
        .data_dir_id = C * 10, .marker_epoch = 1, .follow_epoch = 2, .follow_timeline = 2};
    const struct pg_position end = {.timeline = 3, .lsn = 400};

    grant(1, B, 0, 100, 1);
    grant(2, A, 1, 200, 2);
    grant(3, B, 2, 300, 3);
    assert_int_equal(rejoin_decide(&cluster, 3, &record, end), REJOIN_FOLLOW);
    record.follow_epoch = 0; /* It may be a backup, of any branch. */
    assert_int_equal(rejoin_decide(&cluster, 3, &record, end), REJOIN_CLONE);
    record.follow_epoch = 2;
    record.restored = true;
    assert_int_equal(rejoin_decide(&cluster, 3, &record, end), REJOIN_CLONE);
    record.restored = false;
    record.follow_timeline = 1; /* A backup of another branch, whose epoch 2 was not ours. */
    assert_int_equal(rejoin_decide(&cluster, 3, &record, end), REJOIN_CLONE);
    record.follow_timeline = 3; /* A namesake of the primary's timeline. */
    set_up();
    grant(1, B, 0, 100, 1);
    grant(2, A, 1, 200, 3);
    grant(3, B, 1, 200, 3);
    assert_int_equal(rejoin_decide(&cluster, 3, &record, end), REJOIN_CLONE);
}

/* Nodes that were lost may have used the same timelines. */
TEST(test_who_was_lost_does_not_catch_up_through_a_later_era)
{
    const uint64_t first = cluster_next_era(1, 0);
    const struct pg_record record = {
        .data_dir_id = C * 10,
        .marker_epoch = 1,
        .follow_epoch = first + 1,
        .follow_timeline = 3,
        .follow_lsn = 308,
    };

    grant(1, C, 0, 100, 1);
    grant(first, A, 1, 200, 2);
    grant(first + 1, B, first, 300, 3);
    assert_int_not_equal(
        rejoin_decide(&cluster, 3, &record, (struct pg_position){.timeline = 2, .lsn = 300}),
        REJOIN_FOLLOW);
}

TEST(test_who_streamed_from_a_branch_that_was_given_up_does_not_follow)
{
    grant(1, A, 0, 100, 1);
    grant(2, B, 1, 500, 2);
    grant(3, A, 1, 600, 2);
    assert_int_equal(decide_on_the_way(2, 1, 2, 2, 504), REJOIN_CLONE);
    assert_int_equal(decide_on_the_way(3, 1, 2, 2, 504), REJOIN_REWIND);
}

/* C was told to follow, got nothing, and was promoted itself: to a timeline of the same number. */
TEST(test_a_timeline_of_its_own_making_is_not_taken_for_the_one_it_followed)
{
    grant(1, A, 0, 100, 1);
    grant(2, B, 1, 500, 2);
    grant(3, C, 1, 500, 0);
    grant(4, B, 2, 900, 3);
    assert_int_equal(decide_on_the_way(3, 1, 2, 2, 504), REJOIN_REWIND);
    assert_int_equal(decide_on_the_way(2, 1, 2, 2, 504), REJOIN_CLONE);
}

TEST(test_a_followed_epoch_that_the_history_does_not_tell_any_more_proves_nothing)
{
    grant(70, A, 69, 5000, 9);
    grant(71, B, 70, 6000, 10);
    assert_int_equal(decide_on_the_way(10, 50, 60, 9, 5500), REJOIN_CLONE);
}

TEST(test_a_branch_given_up_is_seen_past_later_grants)
{
    grant(1, A, 0, 100, 1);
    grant(2, B, 1, 500, 0);
    grant(3, C, 1, 500, 2);
    grant(4, A, 3, 900, 3);
    grant(5, C, 4, 1200, 4);
    assert_int_equal(decide(4, 2, 2, 700), REJOIN_REWIND);
    assert_int_equal(decide(4, 3, 2, 900), REJOIN_FOLLOW);
    assert_int_equal(decide(4, 3, 2, 901), REJOIN_REWIND);
}

TEST(test_before_the_first_epoch_positions_decide)
{
    grant(1, A, 0, 500, 1);
    assert_int_equal(decide(1, 0, 1, 500), REJOIN_FOLLOW);
    assert_int_equal(decide(1, 0, 1, 501), REJOIN_FOLLOW); /* It streamed from that very server. */
    assert_int_equal(decide(2, 0, 1, 501), REJOIN_CLONE);
    assert_int_equal(decide(2, 0, 1, 500), REJOIN_FOLLOW);
}

/* A cluster made around the data of another one: its first grant continued that one's epoch 3. */
/* The primary outside has no markers, and one of its timelines may have the number of ours. */
TEST(test_wal_of_another_site_is_not_taken_for_that_of_the_first_epoch_after_it)
{
    grant(1, A, 0, 100, 1);
    cluster.history[0].standby = cluster.last.standby = true;
    grant(2, B, 0, 500, 2);
    assert_int_equal(decide(2, 0, 2, 700), REJOIN_CLONE);
    assert_int_equal(decide(2, 0, 2, 400), REJOIN_CLONE);
    assert_int_not_equal(decide(2, 0, 1, 400), REJOIN_FOLLOW);
}

TEST(test_a_walk_along_the_grants_ends_also_where_the_first_continued_a_later_number)
{
    grant(1, A, 3, 100, 1);
    grant(2, B, 1, 200, 2);
    grant(3, C, 2, 300, 3);
    grant(4, A, 3, 400, 4);
    assert_int_equal(decide(4, 0, 1, 90), REJOIN_CLONE);
    assert_int_equal(decide(4, 3, 3, 400), REJOIN_FOLLOW);
    assert_int_equal(cluster_shared_lsn(&cluster, 4, 0), 100);
}

TEST(test_two_lines_are_one_up_to_where_the_first_of_them_left)
{
    grant(1, A, 0, 100, 1);
    grant(2, A, 1, 500, 1);
    grant(3, B, 1, 300, 2); /* A branch: A went on to 500 before. */
    grant(4, C, 2, 700, 3);
    assert_true(cluster_shared_lsn(&cluster, 4, 4) == UINT64_MAX);
    assert_int_equal(cluster_shared_lsn(&cluster, 4, 2), 700);
    assert_int_equal(cluster_shared_lsn(&cluster, 4, 1), 500);
    assert_int_equal(cluster_shared_lsn(&cluster, 4, 3), 300);
    assert_int_equal(cluster_shared_lsn(&cluster, 3, 4), 300);
    assert_int_equal(cluster_shared_lsn(&cluster, 4, 0), 100);
    assert_int_equal(cluster_shared_lsn(&cluster, 4, 99), 100); /* Of no grant of ours. */
}

TEST(test_what_the_history_does_not_tell_any_more_is_cloned)
{
    grant(70, A, 69, 5000, 9);
    grant(71, B, 70, 6000, 10);
    assert_int_equal(decide(10, 40, 5, 100), REJOIN_CLONE);
    assert_int_equal(decide(10, 69, 8, 5000), REJOIN_FOLLOW);
    assert_int_equal(decide(10, 69, 8, 5001), REJOIN_CLONE);
}

/* Every point on a line of many grants: follow up to the switch, never past it. */
TEST(test_a_long_line_holds_everywhere)
{
    const uint64_t nodes[] = {A, B, C};

    for (uint64_t epoch = 1; epoch <= 40; epoch++) {
        grant(epoch, nodes[epoch % 3], epoch - 1, epoch * 100, (uint32_t)epoch);
    }
    for (uint64_t marker = 1; marker < 40; marker++) {
        const uint64_t left_at = (marker + 1) * 100;

        assert_int_equal(decide(40, marker, (uint32_t)marker, left_at), REJOIN_FOLLOW);
        assert_int_equal(decide(40, marker, (uint32_t)marker, left_at + 1), REJOIN_REWIND);
    }
}

/* A was the primary, and B began an era at 500. These files have more of the WAL of A. */
TEST(test_files_that_an_era_has_left_behind_are_never_rewound)
{
    const uint64_t first = cluster_next_era(1, 0);
    const struct pg_position end = {.timeline = 1, .lsn = 600};
    struct pg_record record = {
        .data_dir_id = C * 10, .marker_epoch = 1, .follow_epoch = 1, .follow_timeline = 1};

    grant(1, A, 0, 100, 1);
    assert_false(rejoin_is_of_other_era(&cluster, &record));
    grant(first, B, 1, 500, 10);
    cluster.era_has_kept = true;
    assert_int_equal(rejoin_decide(&cluster, 10, &record, end), REJOIN_CLONE);
    assert_true(rejoin_is_of_other_era(&cluster, &record));

    record.follow_epoch = first; /* Its replay had not come to the end of its WAL then. */
    assert_true(rejoin_is_of_other_era(&cluster, &record));
    record.marker_epoch = first;
    assert_false(rejoin_is_of_other_era(&cluster, &record));
    record = (struct pg_record){.marker_epoch = cluster_next_era(first, 0)};
    assert_true(rejoin_is_of_other_era(&cluster, &record)); /* That era was given up. */
    record.marker_epoch = 1;
    cluster.history[0].standby = true;
    assert_false(rejoin_is_of_other_era(&cluster, &record));
}

TEST(test_no_setting_replaces_what_only_an_older_era_has)
{
    static struct pg_facts facts = {
        .record = {.data_dir_id = A * 10, .marker_epoch = 1},
        .wal_end = {.timeline = 1,         .lsn = 600       },
    };
    struct pg_upstream primary = {.timeline = 10};
    struct rejoin_input input = {
        .cluster = &cluster,
        .primary = &primary,
        .facts = &facts,
        .rewind = {.is_allowed = true,       .is_due = true},
        .clone = { .if_diverged = true, .if_rewind_fails = true, .is_due = true},
    };

    grant(1, A, 0, 100, 1);
    grant(cluster_next_era(1, 0), B, 1, 500, 10);
    assert_int_equal(rejoin_plan(&input), REJOIN_PLAN_STAY);
    input.flaws = FLAW_TORN;
    assert_int_equal(rejoin_plan(&input), REJOIN_PLAN_STAY);
    input.flaws = FLAW_ARCHIVE_BRANCH;
    assert_int_equal(rejoin_plan(&input), REJOIN_PLAN_CLONE);
    input.flaws = 0;
    primary.remote = true;
    assert_int_equal(rejoin_plan(&input), REJOIN_PLAN_CLONE);
    primary.remote = false;
    facts.wal_end.lsn = 500;
    assert_int_equal(rejoin_plan(&input), REJOIN_PLAN_START);
}

/* The cluster before had an epoch 1 too, on timeline 1. */
TEST(test_a_replica_follows_a_cluster_that_was_begun_anew)
{
    grant(1, A, 1, 1000, 2);
    cluster.history[0].start.timeline = cluster.last.start.timeline = 1;
    assert_int_equal(decide(2, 1, 1, 1000), REJOIN_FOLLOW);
    assert_int_equal(decide(2, 1, 1, 1001), REJOIN_REWIND);
    assert_true(
        cluster_is_namesake(&cluster, 0, 1, (struct pg_position){.timeline = 1, .lsn = 1001}));
    assert_false(
        cluster_is_namesake(&cluster, 0, 1, (struct pg_position){.timeline = 2, .lsn = 1001}));
    cluster.history[0].served = cluster.last.served = false;
    assert_int_equal(decide(2, 1, 1, 1000), REJOIN_FOLLOW);
}

/* C was promoted and died before its marker. The other site has begun a timeline of the same
 * number, and A has followed it there (seed 7435433). */
TEST(test_a_failed_promotion_is_not_taken_for_wal_from_outside)
{
    struct pg_record record = {.data_dir_id = B * 10, .marker_epoch = 1};
    const struct pg_position end = {.timeline = 2, .lsn = 400};

    grant(1, C, 0, 100, 1);
    grant(2, C, 1, 300, 0);
    grant(3, A, 1, 300, 2);
    grant(4, A, 3, 500, 9);
    cluster.history[0].standby = cluster.history[2].standby = true;
    assert_int_equal(rejoin_decide(&cluster, 9, &record, end), REJOIN_FOLLOW);
    record.data_dir_id = C * 10;
    assert_int_equal(rejoin_decide(&cluster, 9, &record, end), REJOIN_REWIND);
}

TEST(test_the_forks_of_a_line_are_told_from_the_timeline_of_a_node_on)
{
    struct pg_forks forks;

    grant(1, A, 0, 100, 1);
    grant(2, B, 1, 200, 2);
    grant(3, B, 2, 300, 2); /* It was started again in place. */
    grant(4, C, 3, 350, 3); /* A branch that was given up. */
    grant(5, A, 3, 400, 4);
    forks = rejoin_find_forks(&cluster, 4, 1);
    assert_int_equal(forks.count, 2);
    assert_true(forks.items[0].timeline == 2 && forks.items[0].lsn == 400);
    assert_true(forks.items[1].timeline == 1 && forks.items[1].lsn == 200);
    assert_int_equal(rejoin_find_forks(&cluster, 4, 2).count, 1);
    assert_int_equal(rejoin_find_forks(&cluster, 4, 4).count, 0);

    cluster.history[0].standby = true;
    assert_int_equal(rejoin_find_forks(&cluster, 4, 1).items[1].lsn, 208);
    for (uint32_t i = 0; i < PG_FORKS_MAX; i++) {
        grant(6 + i, i % 2 == 0 ? B : A, 5 + i, 500 + i, 5 + i);
    }
    forks = rejoin_find_forks(&cluster, cluster.last.served_at.timeline, 1);
    assert_int_equal(forks.count, PG_FORKS_MAX);
    assert_int_equal(forks.items[0].lsn, cluster.last.start.lsn);
}

TEST(test_commits_made_alone_count_only_from_the_epoch_of_the_marker)
{
    struct pg_record record = {.data_dir_id = A * 10};

    grant(1, A, 0, 100, 1);
    grant(2, A, 1, 300, 1);
    grant(3, B, 2, 500, 2);
    cluster.history[1].ended_alone = true;
    /* With the marker of epoch 3, the node has rejoined since those commits. */
    for (record.marker_epoch = 0; record.marker_epoch <= 3; record.marker_epoch++) {
        assert_int_equal(
            rejoin_has_committed_alone(&cluster, &record),
            record.marker_epoch == 1 || record.marker_epoch == 2);
    }
    record = (struct pg_record){.data_dir_id = C * 10, .marker_epoch = 2};
    assert_false(rejoin_has_committed_alone(&cluster, &record));
}
