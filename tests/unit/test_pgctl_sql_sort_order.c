/* The record of the sort order, and what the nodes conclude from it while libraries change. */
#include "pgctl/sql/sort_order.h"

#include "tests/lib/test.h"

enum {
    OLD = 11,
    NEW = 13,
    THIRD = 15,
    LOOSE = 100 /* An order plus this one is the loose order of the same library. */
};

/* A node with this order, while the catalog has this version. */
static struct sort_probe node(uint32_t order, uint32_t version, bool is_current)
{
    return (struct sort_probe){SORT_DEFAULT_COLLATION, version, is_current, true, order, 0};
}

static enum sort_verdict judge(const struct sort_entry *entry, struct sort_probe probe)
{
    return sort_judge(entry, &probe);
}

static struct sort_entry renew(const struct sort_entry *entry, struct sort_probe probe)
{
    return sort_renew(entry, &probe);
}

static void assert_same(const struct sort_entry *one, const struct sort_entry *other)
{
    assert_memory_equal(one, other, offsetof(struct sort_entry, has_ties) + sizeof one->has_ties);
}

TEST(test_nothing_is_concluded_without_a_record_or_an_order)
{
    const struct sort_entry entry = renew(NULL, node(OLD, 1, true));

    assert_int_equal(judge(NULL, node(NEW, 1, false)), SORT_UNKNOWN);
    assert_int_equal(judge(&entry, node(0, 1, false)), SORT_UNKNOWN);
}

TEST(test_another_version_with_the_same_order_changes_nothing)
{
    const struct sort_entry entry = renew(NULL, node(OLD, 1, true));
    const struct sort_entry next = renew(&entry, node(OLD, 1, false));

    assert_int_equal(judge(&entry, node(OLD, 1, false)), SORT_SAME);
    assert_same(&entry, &next);
}

TEST(test_the_nodes_are_upgraded_in_turn)
{
    struct sort_entry entry = renew(NULL, node(OLD, 1, true));

    assert_int_equal(judge(&entry, node(OLD, 1, true)), SORT_SAME);
    assert_int_equal(judge(&entry, node(NEW, 1, false)), SORT_DIFFERS);

    entry = renew(&entry, node(NEW, 1, false)); /* The switchover. */
    assert_int_equal(judge(&entry, node(OLD, 1, true)), SORT_DIFFERS);
    assert_int_equal(judge(&entry, node(NEW, 1, false)), SORT_OUTDATED);

    for (int i = 0; i < 2; i++) { /* REFRESH, before and after the primary has noticed it. */
        assert_int_equal(judge(&entry, node(OLD, 2, false)), SORT_DIFFERS);
        assert_int_equal(judge(&entry, node(NEW, 2, true)), SORT_SAME);
        entry = renew(&entry, node(NEW, 2, true));
    }
    assert_int_equal(entry.written, 0);
}

TEST(test_the_way_back_does_not_repair_the_indexes)
{
    struct sort_entry entry = renew(NULL, node(OLD, 1, true));

    entry = renew(&entry, node(NEW, 1, false));
    for (int i = 0; i < 2; i++) {
        entry = renew(&entry, node(OLD, 1, true));
        assert_int_equal(judge(&entry, node(OLD, 1, true)), SORT_MIXED);
        assert_int_equal(judge(&entry, node(NEW, 1, false)), SORT_DIFFERS);
    }
}

TEST(test_a_refresh_counts_only_for_the_order_of_the_primary_that_ran_it)
{
    struct sort_entry entry = renew(NULL, node(OLD, 1, true));

    entry = renew(&entry, node(NEW, 1, false));
    entry = renew(&entry, node(THIRD, 2, false));
    assert_int_equal(entry.built, NEW);
    assert_int_equal(judge(&entry, node(THIRD, 2, false)), SORT_OUTDATED);
}

TEST(test_a_refresh_by_a_primary_that_keeps_no_record_is_believed)
{
    const struct sort_entry entry = renew(NULL, node(OLD, 1, true));

    assert_int_equal(judge(&entry, node(NEW, 2, true)), SORT_SAME);
}

TEST(test_a_collation_without_an_index_follows_the_primary)
{
    struct sort_entry entry = renew(NULL, node(OLD, 1, true));
    struct sort_probe unused = node(NEW, 1, false);

    unused.is_used = false;
    entry = renew(&entry, unused);
    assert_int_equal(judge(&entry, node(NEW, 1, false)), SORT_SAME);
}

TEST(test_the_two_orders_of_a_nondeterministic_collation_count_as_one)
{
    static const struct {
        uint32_t built;
        uint32_t written;
        enum sort_verdict verdict;
        const char *renewed;
    } cases[] = {
        {OLD,         0,           SORT_SAME,     "n100:1:11:0"  },
        {OLD + LOOSE, 0,           SORT_SAME,     "n100:1:11:0"  },
        {OLD + LOOSE, OLD,         SORT_SAME,     "n100:1:11:0"  },
        {OLD,         OLD + LOOSE, SORT_SAME,     "n100:1:11:0"  },
        {NEW,         0,           SORT_DIFFERS,  "n100:1:13:11" },
        {NEW + LOOSE, 0,           SORT_DIFFERS,  "n100:1:113:11"},
        {NEW + LOOSE, OLD + LOOSE, SORT_OUTDATED, "n100:1:113:11"},
        {OLD + LOOSE, NEW,         SORT_DIFFERS,  "n100:1:11:11" },
        {OLD + LOOSE, OLD + LOOSE, SORT_MIXED,    "n100:1:11:11" },
    };
    struct sort_probe probe = node(OLD, 1, true);

    probe.loose_order = OLD + LOOSE;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct sort_entry entry = {100, 1, cases[i].built, cases[i].written, false};
        const struct sort_entry next = renew(&entry, probe);
        char record[64];
        struct text text;

        assert_int_equal(judge(&entry, probe), cases[i].verdict);
        text_init(&text, record, sizeof record);
        sort_record_add(&next, &text);
        assert_string_equal(record, cases[i].renewed);
    }
}

TEST(test_a_record_is_read_as_it_was_written)
{
    static const struct sort_entry longest = {UINT32_MAX, UINT32_MAX, UINT32_MAX, UINT32_MAX, true};
    static const struct sort_entry first = {100, 0, OLD, 0, false};
    char record[SORT_RECORD_SIZE];
    struct sort_entry read;
    struct text text;

    text_init(&text, record, sizeof record);
    sort_record_add(&first, &text);
    assert_string_equal(record, "100:0:11:0");
    for (int i = 1; i < SORT_COLLATIONS_MAX; i++) {
        sort_record_add(&longest, &text);
    }
    assert_false(text_overflowed(&text));
    assert_true(sort_record_find(record, UINT32_MAX, &read));
    assert_same(&read, &longest);
    assert_false(sort_record_find(record, 10, &read));
}

TEST(test_words_that_cannot_be_read_are_skipped)
{
    static const char *const records[] = {
        "", " ", "100", "100:1:11", "100:1:11:", "100:1:0:0", "100:-1:11:0", "100:4294967296:11:0"};
    struct sort_entry read;

    for (size_t i = 0; i < ARRAY_SIZE(records); i++) {
        assert_false(sort_record_find(records[i], 100, &read));
    }
    assert_true(sort_record_find(" x 100:  100:1:11:0", 100, &read));
}
