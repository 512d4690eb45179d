#include "tests/lib/runner.h"

#include <stdio.h>
#include <stdlib.h>

#include "tests/lib/test.h"

struct test_program test_program;
void *test_state;

static struct test_case *first;
static size_t count;
static void *state_of_all;
static bool is_torn_down; /* cmocka reports a failed tear-down of all, but does not count it. */

/* The order of constructors depends on the compiler and the linker, so the list is sorted. */
void test_add(struct test_case *test)
{
    struct test_case **place = &first;

    while (*place != NULL && (*place)->line <= test->line) {
        place = &(*place)->next;
    }
    test->next = *place;
    *place = test;
    count++;
}

static void call(void (*function)(void))
{
    if (function != NULL) {
        function();
    }
}

static int set_up_all([[maybe_unused]] void **state)
{
    call(test_program.all.set_up);
    state_of_all = test_state;
    return 0;
}

static int tear_down_all([[maybe_unused]] void **state)
{
    test_state = state_of_all;
    call(test_program.all.tear_down);
    /* A pointer that stayed here would hide a leak from the sanitizer. */
    test_state = NULL;
    state_of_all = NULL;
    is_torn_down = true;
    return 0;
}

static int set_up_one(void **state)
{
    const struct test_case *test = *state;

    test_state = state_of_all;
    call(test->fixture->set_up);
    return 0;
}

static int tear_down_one(void **state)
{
    const struct test_case *test = *state;

    call(test->fixture->tear_down);
    return 0;
}

static void run_one(void **state)
{
    static bool is_broken;
    const struct test_case *test = *state;

    if (is_broken) {
        skip();
    }
    is_broken = test_program.stops_at_failure;
    test->run(); /* It does not return if it fails. */
    is_broken = false;
}

int test_run_all(void)
{
    /* Static, so that a child of a test that calls exit() has not leaked it. */
    static struct CMUnitTest *tests;
    size_t filled = 0;
    int failures;

    if (count == 0) {
        (void)fputs("This program has no TEST().\n", stderr);
        return EXIT_FAILURE;
    }
    tests = calloc(count, sizeof *tests);
    if (tests == NULL) {
        perror("calloc");
        return EXIT_FAILURE;
    }
    for (struct test_case *test = first; test != NULL; test = test->next) {
        tests[filled++] = (struct CMUnitTest){test->name, run_one, set_up_one, tear_down_one, test};
    }
    cmocka_set_test_filter(getenv("TEST_ONLY"));
    failures = _cmocka_run_group_tests("tests", tests, count, set_up_all, tear_down_all);
    free(tests);
    return failures == 0 && is_torn_down ? EXIT_SUCCESS : EXIT_FAILURE;
}
