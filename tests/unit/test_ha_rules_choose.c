/* Which node gets the next grant, and why another one does not. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "ha/rules/choose.h"

#define A 11
#define B 22
#define C 33

static struct choose_input input;

/* Three nodes that all could: A was primary, at epoch 5, lsn 1000. */
static void set_up(void)
{
    const uint64_t nodes[] = {A, B, C};

    input = (struct choose_input){
        .moment = CHOOSE_REVOKED,
        .count = 3,
        .last_marker = 5,
        .last_lsn = 1000,
        .maximum_lag_bytes = 100,
    };
    for (size_t i = 0; i < ARRAY_SIZE(nodes); i++) {
        input.candidates[i] = (struct choose_candidate){
            .node = nodes[i],
            .member = true,
            .heard = true,
            .has_data = true,
            .runs = true,
            .streaming = true,
            .pledged = true,
            .old_primary = nodes[i] == A,
            .marker_epoch = 5,
            .position = {.timeline = 3, .lsn = 1000},
            .shared_lsn = UINT64_MAX,
            .priority = 1,
        };
    }
}

AROUND_EACH_TEST(set_up, NULL);

static struct choose_candidate *candidate(uint64_t node)
{
    for (uint32_t i = 0; i < input.count; i++) {
        if (input.candidates[i].node == node) {
            return &input.candidates[i];
        }
    }
    fail_msg("no such candidate");
    return NULL;
}

TEST(test_among_equals_the_old_primary_comes_last)
{
    assert_int_equal(choose_primary(&input), B);
    candidate(A)->priority = 100;
    assert_int_equal(choose_primary(&input), B);
}

TEST(test_more_wal_goes_before_priority)
{
    candidate(B)->priority = 100;
    candidate(C)->position.lsn = 1001;
    assert_int_equal(choose_primary(&input), C);
    candidate(A)->position.lsn = 1002;
    assert_int_equal(choose_primary(&input), A);
}

TEST(test_a_node_that_failed_lately_comes_after_those_that_did_not)
{
    candidate(B)->failed = true;
    candidate(B)->position.lsn = 1001;
    assert_int_equal(choose_primary(&input), C);
    candidate(C)->position.lsn = 1;
    assert_int_equal(choose_primary(&input), A);
    candidate(A)->pledged = false;
    assert_int_equal(choose_primary(&input), B); /* And there is nobody else. */
}

TEST(test_priority_decides_between_equal_standbys)
{
    candidate(C)->priority = 2;
    assert_int_equal(choose_primary(&input), C);
    candidate(B)->priority = 3;
    assert_int_equal(choose_primary(&input), B);
}

/* Rule 9: the longer branch of an isolated promotion does not win by its length. */
TEST(test_a_newer_marker_goes_before_more_wal_and_a_higher_timeline)
{
    candidate(C)->marker_epoch = 4;
    candidate(C)->position = (struct pg_position){.timeline = 9, .lsn = 999999};
    input.maximum_lag_bytes = UINT64_MAX;
    assert_int_equal(choose_primary(&input), B);
    assert_int_equal(candidate(C)->why_not, CHOOSE_ELIGIBLE);
}

TEST(test_of_equal_standbys_one_that_need_not_replay_much_goes_first)
{
    candidate(B)->priority = 100;
    candidate(B)->replays_long = true;
    assert_int_equal(choose_primary(&input), C);
    candidate(B)->position.lsn++;
    assert_int_equal(choose_primary(&input), B);
}

TEST(test_a_node_that_lacks_too_much_is_left_out)
{
    candidate(A)->pledged = false;
    candidate(B)->position.lsn = 900;
    candidate(C)->position.lsn = 899;
    assert_int_equal(choose_primary(&input), B);
    assert_int_equal(candidate(C)->why_not, CHOOSE_TOO_FAR_BEHIND);
    candidate(B)->position.lsn = 899;
    assert_int_equal(choose_primary(&input), 0);
    assert_int_equal(candidate(B)->why_not, CHOOSE_TOO_FAR_BEHIND);
}

TEST(test_lag_is_counted_from_the_newest_position_known)
{
    candidate(B)->position.lsn = 400;
    assert_int_equal(choose_lag(&input, candidate(B)), 600);
    candidate(B)->position.lsn = 1400;
    assert_int_equal(choose_lag(&input, candidate(B)), 0);
    /* Without the last primary's first commit something is missing, whatever the numbers say. */
    candidate(B)->marker_epoch = 4;
    assert_int_equal(choose_lag(&input, candidate(B)), 1);
    candidate(B)->position.lsn = 400;
    assert_int_equal(choose_lag(&input, candidate(B)), 600);
    candidate(B)->marker_epoch = 6;
    assert_int_equal(choose_lag(&input, candidate(B)), 0);
}

TEST(test_what_lies_past_the_place_where_the_lines_part_counts_for_nothing)
{
    candidate(B)->position.lsn = 1400;
    candidate(B)->shared_lsn = 300;
    candidate(B)->marker_epoch = 4;
    assert_int_equal(choose_lag(&input, candidate(B)), 700);
    candidate(B)->position.lsn = 200;
    assert_int_equal(choose_lag(&input, candidate(B)), 800);
    /* Of the same epoch there is one line only. */
    candidate(B)->marker_epoch = 5;
    assert_int_equal(choose_lag(&input, candidate(B)), 800);
}

TEST(test_what_was_asked_for_wins_whatever_it_lacks)
{
    input.named = C;
    candidate(C)->position.lsn = 1;
    assert_int_equal(choose_primary(&input), C);
    /* Also when it is looked at first. */
    input.named = A;
    candidate(A)->position.lsn = 1;
    assert_int_equal(choose_primary(&input), A);
}

TEST(test_what_was_asked_for_and_cannot_is_passed_over)
{
    input.named = C;
    candidate(C)->has_data = false;
    assert_int_equal(choose_primary(&input), B);
}

/* For a primary that serves, one that has stopped, and a grant that is revoked. */
struct verdicts {
    enum choose_why_not why_not[3];
};

static struct verdicts whenever(enum choose_why_not why_not)
{
    return (struct verdicts){
        {why_not, why_not, why_not}
    };
}

static struct verdicts by_moment(
    enum choose_why_not serving, enum choose_why_not stopped, enum choose_why_not revoked)
{
    return (struct verdicts){
        {serving, stopped, revoked}
    };
}

/* Sets one field of B. */
static void expect(size_t offset, bool value, struct verdicts verdicts)
{
    for (size_t moment = CHOOSE_SERVING; moment <= CHOOSE_REVOKED; moment++) {
        const enum choose_why_not why_not = verdicts.why_not[moment];

        set_up();
        input.moment = (enum choose_moment)moment;
        *(bool *)((char *)candidate(B) + offset) = value;
        assert_int_equal(choose_judge(&input, candidate(B)), why_not);
        assert_int_equal(
            choose_primary(&input),
            why_not == CHOOSE_ELIGIBLE && !candidate(B)->old_primary ? B : C);
        assert_int_equal(candidate(B)->why_not, why_not);
        /* An operator's word helps against the tag, and against nothing else here. */
        input.named = B;
        assert_int_equal(
            choose_judge(&input, candidate(B)),
            why_not == CHOOSE_NOFAILOVER ? CHOOSE_ELIGIBLE : why_not);
    }
}

#define EXPECT(field, value, verdicts) \
    expect(offsetof(struct choose_candidate, field), value, verdicts)

TEST(test_each_reason_leaves_a_node_out)
{
    EXPECT(member, false, whenever(CHOOSE_NO_MEMBER));
    EXPECT(witness, true, whenever(CHOOSE_WITNESS));
    EXPECT(heard, false, whenever(CHOOSE_UNREACHABLE));
    EXPECT(wrong_system, true, whenever(CHOOSE_WRONG_SYSTEM));
    EXPECT(strayed, true, whenever(CHOOSE_OTHER_LINE));
    EXPECT(nofailover, true, whenever(CHOOSE_NOFAILOVER));
    EXPECT(leaving, true, whenever(CHOOSE_LEAVING));
    EXPECT(watchdog_failed, true, whenever(CHOOSE_WATCHDOG));
    EXPECT(has_data, false, whenever(CHOOSE_NO_DATA));
    EXPECT(rests, true, whenever(CHOOSE_FAILED));
    EXPECT(unfit, true, whenever(CHOOSE_UNFIT));
    EXPECT(runs, false, by_moment(CHOOSE_NOT_RUNNING, CHOOSE_NOT_RUNNING, CHOOSE_ELIGIBLE));
    EXPECT(streaming, false, by_moment(CHOOSE_NOT_STREAMING, CHOOSE_ELIGIBLE, CHOOSE_ELIGIBLE));
    EXPECT(pledged, false, by_moment(CHOOSE_ELIGIBLE, CHOOSE_ELIGIBLE, CHOOSE_NO_PLEDGE));
    EXPECT(old_primary, true, by_moment(CHOOSE_PRIMARY, CHOOSE_PRIMARY, CHOOSE_ELIGIBLE));
}

static void expect_at(uint64_t marker_epoch, uint64_t lsn, struct verdicts verdicts)
{
    for (size_t moment = CHOOSE_SERVING; moment <= CHOOSE_REVOKED; moment++) {
        set_up();
        input.moment = (enum choose_moment)moment;
        input.clean_end = moment == CHOOSE_STOPPED;
        candidate(B)->marker_epoch = marker_epoch;
        candidate(B)->position.lsn = lsn;
        assert_int_equal(choose_judge(&input, candidate(B)), verdicts.why_not[moment]);
    }
}

TEST(test_what_a_successor_must_have_depends_on_what_the_primary_does)
{
    expect_at(5, 1000, whenever(CHOOSE_ELIGIBLE));
    expect_at(5, 999, by_moment(CHOOSE_ELIGIBLE, CHOOSE_INCOMPLETE, CHOOSE_ELIGIBLE));
    expect_at(5, 899, by_moment(CHOOSE_TOO_FAR_BEHIND, CHOOSE_INCOMPLETE, CHOOSE_TOO_FAR_BEHIND));
    expect_at(4, 1000, by_moment(CHOOSE_OTHER_LINE, CHOOSE_OTHER_LINE, CHOOSE_ELIGIBLE));
    /* A clean shutdown tells that nobody can have more; a page's header may be told with the end.
     */
    expect_at(5, 9192, whenever(CHOOSE_ELIGIBLE));
    expect_at(5, 9193, by_moment(CHOOSE_ELIGIBLE, CHOOSE_OTHER_LINE, CHOOSE_ELIGIBLE));
}

TEST(test_every_reason_has_a_text_of_its_own)
{
    for (uint32_t i = 0; i < CHOOSE_WHY_NOTS; i++) {
        assert_true(choose_why_not_text((enum choose_why_not)i)[0] != '\0');
        for (uint32_t j = 0; j < i; j++) {
            assert_string_not_equal(
                choose_why_not_text((enum choose_why_not)i),
                choose_why_not_text((enum choose_why_not)j));
        }
    }
}

TEST(test_an_old_primary_tagged_nofailover_may_go_on)
{
    for (uint32_t i = 0; i < input.count; i++) {
        input.candidates[i].nofailover = true;
    }
    assert_int_equal(choose_primary(&input), A);
}

TEST(test_nobody_is_chosen_of_nobody)
{
    input.count = 0;
    assert_int_equal(choose_primary(&input), 0);
}

TEST(test_the_order_of_the_candidates_does_not_matter)
{
    candidate(C)->priority = 2;
    for (uint32_t i = 0; i < input.count; i++) {
        const struct choose_candidate first = input.candidates[0];

        assert_int_equal(choose_primary(&input), C);
        input.candidates[0] = input.candidates[1];
        input.candidates[1] = input.candidates[2];
        input.candidates[2] = first;
    }
}

/* The page that an operator reads while no node is primary. */
TEST_WITH(test_every_reason_is_in_the_documentation, NULL, NULL)
{
    static char page[200000];
    FILE *file = fopen("docs/troubleshooting.md", "r");

    assert_non_null(file);
    assert_in_range(fread(page, 1, sizeof page - 1, file), 1, sizeof page - 2);
    assert_int_equal(fclose(file), 0);
    for (uint32_t why_not = CHOOSE_ELIGIBLE + 1; why_not < CHOOSE_WHY_NOTS; why_not++) {
        char row[256];

        (void)snprintf(
            row, sizeof row, "\n| %s |", choose_why_not_text((enum choose_why_not)why_not));
        if (why_not != CHOOSE_PRIMARY && strstr(page, row) == NULL) {
            fail_msg("docs/troubleshooting.md does not have the row \"%s\"", row + 1);
        }
    }
}
