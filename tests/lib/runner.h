/*
 * tests/lib/runner.h - defines the tests of a program, and runs them with cmocka.
 *
 *     AROUND_EACH_TEST(set_up, tear_down);
 *
 *     TEST(test_a_missing_file_is_not_found)
 *     {
 *         assert_false(file_exists(path));
 *     }
 *
 * Each test registers itself, and the tests run in the order of their lines. A function that sets
 * up or tears down is a `void f(void)` that fails by an assertion. Either one may be NULL.
 */
#ifndef PGBATON_TESTS_LIB_RUNNER_H
#define PGBATON_TESTS_LIB_RUNNER_H

#include <stdbool.h>
#include <stddef.h>

/* Defines a test. The body of the function follows. */
#define TEST(name) TEST_DEFINE(name, &test_program.each)

/* Defines a test that uses these two functions instead of those of AROUND_EACH_TEST(). */
#define TEST_WITH(name, set_up, tear_down)                                 \
    static const struct test_fixture name##_fixture = {set_up, tear_down}; \
    TEST_DEFINE(name, &name##_fixture)

/* Names the functions that run before and after each TEST() of the file, wherever that is. */
#define AROUND_EACH_TEST(set_up, tear_down) TEST_SET(each, (struct test_fixture){set_up, tear_down})

/* Names the functions that run once, before the first test and after the last one. */
#define AROUND_ALL_TESTS(set_up, tear_down) TEST_SET(all, (struct test_fixture){set_up, tear_down})

/* For tests that build on each other: after a test that fails or skips, the rest is skipped. */
#define STOP_AT_FIRST_FAILURE() TEST_SET(stops_at_failure, true)

/*
 * A set-up may store a pointer here for the test and the tear-down. Before each test it is reset to
 * the value that the set-up of AROUND_ALL_TESTS() has left, or to NULL.
 */
extern void *test_state;

/*
 * Runs the tests, and returns the exit status. If the variable TEST_ONLY is set, only the tests
 * whose names match it run; `*` and `?` are wildcards. tests/lib/main.c calls this function. A
 * program that needs its arguments defines its own main(), which then calls it.
 */
int test_run_all(void);

/* --- The rest is only for the macros above. --- */

struct test_fixture {
    void (*set_up)(void);
    void (*tear_down)(void);
};

struct test_case {
    const char *name;
    int line;
    void (*run)(void);
    const struct test_fixture *fixture;
    struct test_case *next;
};

struct test_program {
    struct test_fixture each;
    struct test_fixture all;
    bool stops_at_failure;
};

extern struct test_program test_program;

void test_add(struct test_case *test);

#define TEST_DEFINE(name, fixture)                                                  \
    static void name(void);                                                         \
    __attribute__((constructor)) static void name##_add(void)                       \
    {                                                                               \
        static struct test_case test_case = {#name, __LINE__, name, fixture, NULL}; \
        test_add(&test_case);                                                       \
    }                                                                               \
    static void name(void)

/* The name of the function makes a second use in one file an error. */
#define TEST_SET(field, ...)                                        \
    __attribute__((constructor)) static void test_set_##field(void) \
    {                                                               \
        test_program.field = __VA_ARGS__;                           \
    }                                                               \
    _Static_assert(true, "takes the semicolon")

#endif
