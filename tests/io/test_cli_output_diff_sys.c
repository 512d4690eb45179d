#include "cli/output/diff_sys.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/lib/test.h"

#define OUT_SIZE (1 << 20)

struct fixture {
    char out[OUT_SIZE];
};

static void set_up(void)
{
    test_state = calloc(1, sizeof(struct fixture));
    assert_non_null(test_state);
}

static void tear_down(void)
{
    free(test_state);
}

AROUND_ALL_TESTS(set_up, tear_down);

static const char *compare(struct fixture *fixture, const char *before, const char *after)
{
    struct text text;
    struct err err;

    text_init(&text, fixture->out, sizeof fixture->out);
    test_ok(diff_unified(before, after, &text, &err), &err);
    assert_false(text_overflowed(&text));
    return fixture->out;
}

TEST(test_equal_texts_have_no_difference)
{
    assert_string_equal(compare(test_state, "", ""), "");
    assert_string_equal(compare(test_state, "a\nb\n", "a\nb\n"), "");
}

TEST(test_a_changed_line_is_shown_with_three_lines_around)
{
    assert_string_equal(
        compare(
            test_state, "1\n2\n3\n4\nttl: 30\n6\n7\n8\n9\n", "1\n2\n3\n4\nttl: 20\n6\n7\n8\n9\n"),
        "--- before\n+++ after\n@@ -2,7 +2,7 @@\n 2\n 3\n 4\n-ttl: 30\n+ttl: 20\n 6\n 7\n 8\n");
}

TEST(test_empty_sides_name_the_line_before)
{
    assert_string_equal(
        compare(test_state, "", "a\nb\n"), "--- before\n+++ after\n@@ -0,0 +1,2 @@\n+a\n+b\n");
    assert_string_equal(
        compare(test_state, "a\n", ""), "--- before\n+++ after\n@@ -1 +0,0 @@\n-a\n");
}

TEST(test_changes_far_apart_are_hunks_of_their_own)
{
    assert_string_equal(
        compare(test_state, "x\n1\n2\n3\n4\n5\n6\n7\ny\n", "1\n2\n3\n4\n5\n6\n7\ny\nz\n"),
        "--- before\n+++ after\n"
        "@@ -1,4 +1,3 @@\n-x\n 1\n 2\n 3\n"
        "@@ -7,3 +6,4 @@\n 6\n 7\n y\n+z\n");
    /* Six lines between them: the contexts touch, and it is one. */
    assert_string_equal(
        compare(test_state, "x\n1\n2\n3\n4\n5\n6\n", "1\n2\n3\n4\n5\n6\nz\n"),
        "--- before\n+++ after\n@@ -1,7 +1,7 @@\n-x\n 1\n 2\n 3\n 4\n 5\n 6\n+z\n");
}

TEST(test_a_closed_standard_input_does_not_replace_a_text)
{
    const int input = dup(STDIN_FILENO);

    assert_int_equal(close(STDIN_FILENO), 0);
    assert_string_equal(compare(test_state, "a\n", "a\n"), "");
    assert_int_equal(dup2(input, STDIN_FILENO), STDIN_FILENO);
}

/* This one comes last, because it leaves PATH changed. */
TEST(test_a_missing_diff_is_an_error)
{
    struct fixture *fixture = test_state;
    struct text text;
    struct err err;

    text_init(&text, fixture->out, sizeof fixture->out);
    assert_int_equal(setenv("PATH", "/nonexistent", 1), 0);
    assert_int_equal(diff_unified("a\n", "b\n", &text, &err), STATUS_NOT_FOUND);
    assert_non_null(strstr(err.text, "not installed"));
}
