#include "pgctl/format/history.h"

#include "tests/lib/test.h"

#define TWO        "1\t0/3000060\tno recovery target specified\n"
#define NAME(name) HISTORY_NAME "000000000000000" name "\n"
#define THREE      TWO "\n2\t0/5000000\tno recovery target specified\n"

TEST(test_a_server_continues_what_it_has_in_its_history)
{
    static const struct {
        const char *theirs;
        uint32_t their_timeline;
        const char *ours;
        uint32_t timeline;
        uint64_t lsn;
        bool continues;
        uint64_t fork_lsn;
    } cases[] = {
        {"",                      1, "",                  1, 0x9000000, true,  0x9000000},
        {TWO,                     2, "",                  1, 0x3000060, true,  0x3000060},
        {TWO,                     2, "",                  1, 0x3000061, false, 0x3000060},
        {THREE,                   3, TWO,                 2, 0x4000000, true,  0x4000000},
        {THREE,                   3, TWO,                 2, 0x5000001, false, 0x5000000},
        {THREE,                   3, "",                  1, 0x3000060, true,  0x3000060},
 /* It was promoted, and the other one was not. */
        {"",                      1, TWO,                 2, 0x3000070, false, 0x3000060},
        {TWO,                     2, THREE,               3, 0x5000070, false, 0x5000000},
 /* Both were promoted, and took the same number. */
        {"1\t0/2000000\tx\n",     2, TWO,                 2, 0x3000070, false, 0x2000000},
        {TWO,                     2, "1\t0/2000000\tx\n", 2, 0x3000070, false, 0x2000000},
 /* At the same position. */
        {NAME("1") TWO,           2, NAME("2") TWO,       2, 0x3000070, false, 0x3000060},
        {NAME("1") TWO,           2, TWO,                 2, 0x3000070, false, 0x3000060},
 /* The last promotion that was tried counts. */
        {NAME("1") NAME("2") TWO, 2, NAME("2") TWO,       2, 0x3000070, true,  0x3000070},
        {NAME("1") TWO NAME("3"), 2, NAME("1") TWO,       2, 0x3000070, true,  0x3000070},
        {NAME("1") TWO,           2, NAME("3"),           1, 0x3000000, true,  0x3000000},
 /* A timeline that was skipped has a history, too. */
        {"# a comment\n" TWO,     5, "",                  1, 0x3000000, true,  0x3000000},
 /* Ours is lost. */
        {THREE,                   3, "",                  2, 0x4000000, true,  0x4000000},
        {THREE,                   3, "",                  2, 0x6000000, false, 0x5000000},
        {TWO,                     2, "",                  4, 0x4000000, false, 0        },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct pg_position end = {.timeline = cases[i].timeline, .lsn = cases[i].lsn};
        uint64_t fork_lsn = 1;

        print_message("case %zu\n", i);
        assert_int_equal(
            history_continues(
                cases[i].theirs, cases[i].their_timeline, cases[i].ours, end, &fork_lsn),
            cases[i].continues);
        assert_int_equal(fork_lsn, cases[i].fork_lsn);
    }
}

TEST(test_what_is_no_history_continues_nothing)
{
    static const char *const texts[] = {"x", "1", "1\t", "0\t0/1\n", "\n\n", "1\t0/ZZ\n", "2 2 2"};
    const struct pg_position end = {.timeline = 1, .lsn = 100};
    uint64_t fork_lsn;

    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        assert_false(history_continues(texts[i], 7, "", end, &fork_lsn));
    }
}

TEST(test_twins_have_one_number_one_beginning_and_two_names)
{
    assert_true(history_has_twins(NAME("1") THREE, 3, NAME("2") TWO, 2));
    assert_true(history_has_twins(TWO, 2, NAME("2") THREE, 3));
    assert_true(history_has_twins(NAME("1") THREE, 3, NAME("2") THREE, 4));
    assert_true(history_has_twins(TWO NAME("1") "2\t0/5000000\n3\t0/6000000\n", 4, THREE, 3));
    assert_false(history_has_twins(NAME("1") THREE, 3, NAME("1") TWO NAME("2"), 2));
    assert_false(history_has_twins(NAME("1") TWO, 3, NAME("2") TWO, 2));
    assert_false(history_has_twins(NAME("1") THREE, 3, NAME("2") "1\t0/2000000\tx\n", 2));
    assert_false(history_has_twins(NAME("1") THREE, 3, "", 2));
}

TEST(test_the_line_behind_an_empty_one_is_read_once)
{
    struct pg_position end;

    assert_false(history_ends_briefly(THREE, 16 << 20, &end));
    assert_true(history_ends_briefly(TWO "\n2\t0/3000100\tx\n", 16 << 20, &end));
}

TEST(test_an_archive_needs_the_whole_segments_and_the_histories_of_the_line)
{
    /* Timeline 3 was a side branch, and timeline 4 ended in its first segment. */
    static const char history[] = "1\t0/3000100\tx\n2\t0/5000000\tx\n4\t0/5000200\tx\n";
    static const struct {
        struct pg_position from, next;
    } cases[] = {
        {{1, 0},         {1, 0x1000000}},
        {{1, 0x2000000}, {1, 0x2000000}},
        {{1, 0x3000000}, {2, 0}        },
        {{1, 0x9000000}, {2, 0}        },
        {{2, 0x1000000}, {2, 0x3000000}},
        {{2, 0x4000000}, {2, 0x4000000}},
        {{2, 0x5000000}, {4, 0}        },
        {{3, 0x4000000}, {4, 0}        },
        {{4, 0x1000000}, {0, 0}        },
        {{5, 0},         {0, 0}        },
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct pg_position file = cases[i].from;
        const bool is_found = history_next_file(history, 16 << 20, &file);

        assert_int_equal(is_found ? file.timeline : 0, cases[i].next.timeline);
        assert_int_equal(is_found ? file.lsn : 0, cases[i].next.lsn);
    }
}

TEST(test_a_timeline_begins_where_the_last_line_says)
{
    assert_int_equal(history_begin(THREE "4\t1/6000028\tx\n" NAME("1")), 0x106000028);
    assert_int_equal(history_begin("# nothing\n"), 0);
}

TEST(test_the_last_name_tells_the_cluster)
{
    assert_int_equal(history_name(0xab, UINT64_MAX), 0xabffffffff);
    assert_int_equal(history_cluster(HISTORY_NAME "000000abffffffff\n" TWO), 0xab);
    assert_int_equal(history_cluster(HISTORY_NAME "000000abffffffff\n" THREE), 0);
    assert_int_equal(history_cluster(TWO HISTORY_NAME "000000abffffffff\n"), 0); /* Of the next. */
    assert_int_equal(history_cluster(""), 0);
}

TEST(test_a_fail_back_shows_in_the_timelines_after_a_backup)
{
    static const char history[] = "# pgbaton begins timeline 000000bb00000001\n"
                                  "1\t0/3000060\tto site B\n"
                                  "# pgbaton begins timeline 000000aa00000002\n"
                                  "10\t0/5000060\tback to site A\n"
                                  "19\t0/6000060\ta restore\n"
                                  "# pgbaton begins timeline 000000aa00000003\n"
                                  "20\t0/7000060\ta failover\n";

    assert_true(history_changes_cluster(history, 1));
    assert_false(history_changes_cluster(history, 10)); /* Site B made it, in a shared stanza. */
    assert_false(history_changes_cluster(history, 19));
    assert_false(history_changes_cluster(history, 21));
    assert_false(history_changes_cluster(THREE, 1));
}
