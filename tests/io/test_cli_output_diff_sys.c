#include "cli/output/diff_sys.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/lib/test.h"

#define OUT_SIZE (1 << 20)

struct fixture {
    char out[OUT_SIZE];
};

static int set_up(void **state)
{
    *state = calloc(1, sizeof(struct fixture));
    return *state == NULL;
}

static int tear_down(void **state)
{
    free(*state);
    return 0;
}

static const char *compare(struct fixture *fixture, const char *before, const char *after)
{
    struct text text;
    struct err err;

    text_init(&text, fixture->out, sizeof fixture->out);
    test_ok(diff_unified(before, after, &text, &err), &err);
    assert_false(text_overflowed(&text));
    return fixture->out;
}

static void test_equal_texts_have_no_difference(void **state)
{
    assert_string_equal(compare(*state, "", ""), "");
    assert_string_equal(compare(*state, "a\nb\n", "a\nb\n"), "");
}

static void test_a_changed_line_is_shown_with_three_lines_around(void **state)
{
    assert_string_equal(
        compare(*state, "1\n2\n3\n4\nttl: 30\n6\n7\n8\n9\n", "1\n2\n3\n4\nttl: 20\n6\n7\n8\n9\n"),
        "--- before\n+++ after\n@@ -2,7 +2,7 @@\n 2\n 3\n 4\n-ttl: 30\n+ttl: 20\n 6\n 7\n 8\n");
}

static void test_empty_sides_name_the_line_before(void **state)
{
    assert_string_equal(
        compare(*state, "", "a\nb\n"), "--- before\n+++ after\n@@ -0,0 +1,2 @@\n+a\n+b\n");
    assert_string_equal(compare(*state, "a\n", ""), "--- before\n+++ after\n@@ -1 +0,0 @@\n-a\n");
}

static void test_changes_far_apart_are_hunks_of_their_own(void **state)
{
    assert_string_equal(
        compare(*state, "x\n1\n2\n3\n4\n5\n6\n7\ny\n", "1\n2\n3\n4\n5\n6\n7\ny\nz\n"),
        "--- before\n+++ after\n"
        "@@ -1,4 +1,3 @@\n-x\n 1\n 2\n 3\n"
        "@@ -7,3 +6,4 @@\n 6\n 7\n y\n+z\n");
    /* Six lines between them: the contexts touch, and it is one. */
    assert_string_equal(
        compare(*state, "x\n1\n2\n3\n4\n5\n6\n", "1\n2\n3\n4\n5\n6\nz\n"),
        "--- before\n+++ after\n@@ -1,7 +1,7 @@\n-x\n 1\n 2\n 3\n 4\n 5\n 6\n+z\n");
}

static void test_a_closed_standard_input_does_not_replace_a_text(void **state)
{
    const int input = dup(STDIN_FILENO);

    assert_int_equal(close(STDIN_FILENO), 0);
    assert_string_equal(compare(*state, "a\n", "a\n"), "");
    assert_int_equal(dup2(input, STDIN_FILENO), STDIN_FILENO);
}

/* This one comes last, because it leaves PATH changed. */
static void test_a_missing_diff_is_an_error(void **state)
{
    struct fixture *fixture = *state;
    struct text text;
    struct err err;

    text_init(&text, fixture->out, sizeof fixture->out);
    assert_int_equal(setenv("PATH", "/nonexistent", 1), 0);
    assert_int_equal(diff_unified("a\n", "b\n", &text, &err), STATUS_NOT_FOUND);
    assert_non_null(strstr(err.text, "not installed"));
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_equal_texts_have_no_difference),
        cmocka_unit_test(test_a_changed_line_is_shown_with_three_lines_around),
        cmocka_unit_test(test_empty_sides_name_the_line_before),
        cmocka_unit_test(test_changes_far_apart_are_hunks_of_their_own),
        cmocka_unit_test(test_a_closed_standard_input_does_not_replace_a_text),
        cmocka_unit_test(test_a_missing_diff_is_an_error),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
