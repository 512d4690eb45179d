#include "base/text.h"

#include <string.h>

#include "tests/lib/test.h"

TEST(test_builder_joins_what_it_is_given)
{
    char data[32];
    struct text text;

    text_init(&text, data, sizeof data);
    assert_string_equal(data, "");
    text_add(&text, "node ");
    text_addf(&text, "%s=%d", "lag", 7);
    text_add_bytes(&text, ", and more", 5);
    assert_string_equal(data, "node lag=7, and");
    assert_int_equal(text.length, strlen(data));
    assert_false(text_overflowed(&text));
}

/* One room after the other: what fits exactly is whole, one byte less is an overflow. */
TEST(test_builder_keeps_what_fits_and_remembers_the_rest)
{
    static const char want[] = "abcdef";

    for (size_t size = 1; size <= sizeof want + 1; size++) {
        const size_t kept = size - 1 < 6 ? size - 1 : 6;
        char by_add[16];
        char by_format[16];
        struct text added;
        struct text formatted;

        memset(by_add, '#', sizeof by_add);
        memset(by_format, '#', sizeof by_format);
        text_init(&added, by_add, size);
        text_add(&added, want);
        text_init(&formatted, by_format, size);
        text_addf(&formatted, "%s", want);

        assert_int_equal(text_overflowed(&added), size < sizeof want);
        assert_int_equal(text_overflowed(&formatted), size < sizeof want);
        assert_int_equal(added.length, kept);
        assert_int_equal(formatted.length, kept);
        assert_memory_equal(by_add, want, kept);
        assert_string_equal(by_add, by_format);
        assert_int_equal(by_add[size], '#');
        assert_int_equal(by_format[size], '#');
    }
}

TEST(test_nothing_is_added_behind_a_gap)
{
    char data[8];
    struct text text;

    text_init(&text, data, sizeof data);
    text_add(&text, "12345");
    text_add(&text, "6789");
    text_add(&text, "");
    text_add(&text, "x");
    text_addf(&text, "%d", 1);
    assert_string_equal(data, "1234567");
    assert_true(text_overflowed(&text));
}

TEST(test_adding_nothing_to_a_full_builder_is_no_overflow)
{
    char data[4];
    struct text text;

    text_init(&text, data, sizeof data);
    text_add(&text, "123");
    text_add(&text, "");
    text_addf(&text, "%s", "");
    assert_false(text_overflowed(&text));
}

TEST(test_copy_takes_all_or_nothing)
{
    char target[4];

    assert_true(text_copy(target, sizeof target, "abc"));
    assert_string_equal(target, "abc");
    assert_false(text_copy(target, sizeof target, "abcd"));
    assert_string_equal(target, "");
    assert_true(text_copy(target, 1, ""));
    assert_false(text_copy(target, 1, "a"));
}

TEST(test_copy_cut_cuts_at_the_end)
{
    char target[4];

    text_copy_cut(target, sizeof target, "ab");
    assert_string_equal(target, "ab");
    text_copy_cut(target, sizeof target, "abc");
    assert_string_equal(target, "abc");
    text_copy_cut(target, sizeof target, "abcdef");
    assert_string_equal(target, "abc");
    text_copy_cut(target, 1, "abcdef");
    assert_string_equal(target, "");
}

TEST(test_comparisons)
{
    static const struct {
        const char *a;
        const char *b;
        bool equal;
        bool nocase;
        bool starts;
        bool ends;
    } cases[] = {
        {"",        "",        true,  true,  true,  true },
        {"a",       "",        false, false, true,  true },
        {"",        "a",       false, false, false, false},
        {"primary", "primary", true,  true,  true,  true },
        {"Primary", "pRIMARY", false, true,  false, false},
        {"primary", "prim",    false, false, true,  false},
        {"primary", "mary",    false, false, false, true },
        {"prim",    "primary", false, false, false, false},
        {"aab",     "ab",      false, false, false, true },
        {"[",       "{",       false, false, false, false}, /* Differ by the bit that case does. */
        {"\xc4",    "\xe4",    false, false, false, false}, /* Only ASCII has a case here. */
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(text_equal(cases[i].a, cases[i].b), cases[i].equal);
        assert_int_equal(text_equal_nocase(cases[i].a, cases[i].b), cases[i].nocase);
        assert_int_equal(text_starts_with(cases[i].a, cases[i].b), cases[i].starts);
        assert_int_equal(text_ends_with(cases[i].a, cases[i].b), cases[i].ends);
    }
}

TEST(test_names_that_were_mistyped_are_near)
{
    static const struct {
        const char *typed;
        const char *name;
        bool near;
    } cases[] = {
        {"list",       "list",       true },
        {"lsit",       "list",       true },
        {"lis",        "list",       true },
        {"data_dirr",  "data_dir",   true },
        {"self_adr",   "self_addr",  true },
        {"selfAddr",   "self_addr",  true },
        {"datadir",    "data_dir",   true },
        {"data-dir",   "data_dir",   true },
        {"no_failovr", "nofailover", true },
        {"lots",       "list",       false},
        {"scope",      "name",       false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(text_is_near(cases[i].typed, cases[i].name), cases[i].near);
    }
}

static void assert_short(size_t size, const char *source, const char *wanted)
{
    char target[128];

    text_copy_short(target, size, source);
    assert_string_equal(target, wanted);
}

TEST(test_copy_short_leaves_out_whole_clauses)
{
    static const char said[] = "Switchover failed: the archive would lose WAL, because 14 "
                               "segments wait for it: repair archive_command";

    assert_short(sizeof said, said, said);
    assert_short(
        sizeof said - 1, said,
        "Switchover failed: the archive would lose WAL, [...] repair archive_command");
    assert_short(70, said, "Switchover failed: the archive would lose WAL, [...]");
}

TEST(test_copy_short_keeps_both_ends_of_one_long_clause)
{
    assert_short(32, "one two three four five six seven eight nine", "one two [...] eight nine");
    assert_short(14, "/1234567890/abc", "/123[...]/abc");
    assert_short(12, "äöüäöüäöü", "ä[...]ü");
    assert_short(4, "12345", "123");
}

TEST(test_copy_short_never_runs_over_and_always_tells_of_a_gap)
{
    static const char said[] = "a: b, \"x y\"; /a/long/path/without/any/blank/in/it. Ä ö, ü: z ";
    char target[sizeof said + 1];

    for (size_t size = 12; size < sizeof said; size++) {
        memset(target, '#', sizeof target);
        text_copy_short(target, size, said);
        assert_int_equal(target[size], '#');
        assert_non_null(strstr(target, "[...]"));
        assert_true(text_starts_with(target, "a: "));
    }
}

TEST(test_a_line_break_in_a_name_neither_cuts_a_sentence_nor_adds_a_line)
{
    static const char said[] = "FATAL:  database \"a\nb\" does not exist\nLOCATION:  there";
    char target[64];

    text_print(target, sizeof target, "%.*s; make it", (int)text_line_length(said), said);
    assert_string_equal(target, "FATAL:  database \"a b\" does not exist; make it");
    assert_int_equal(text_line_length("one \" quote\nmore"), strlen("one \" quote"));
    assert_int_equal(text_line_length("no end"), strlen("no end"));
}

TEST(test_flatten_also_removes_the_controls_of_two_bytes)
{
    char name[] = "a\xc2\x9b[\xc2\xa7`\xc2";

    text_flatten(name);
    assert_string_equal(name, "a  [\xc2\xa7`\xc2");
}
