#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "pgctl/os/logins_sys.h"
#include "tests/lib/test.h"

#define CHILD_MS 120000

static void test_a_title_tells_whether_the_login_is_under_way(void **state)
{
    (void)state;
    assert_true(logins_title_is_under_way("/usr/lib/postgresql/15/bin/postgres"));
    assert_true(logins_title_is_under_way("postgres: ha: app shop 10.0.0.9(4711) authentication"));
    assert_true(logins_title_is_under_way("postgres: ha: app shop [local] startup"));
    assert_false(logins_title_is_under_way("postgres: ha: app shop 10.0.0.9(4711) idle"));
    assert_false(logins_title_is_under_way("postgres: ha: startup"));
    assert_false(logins_title_is_under_way("")); /* It has ended. */
}

/* This process plays the postmaster. Its child has no title of PostgreSQL yet. Returns how long the
 * wait for that child has taken. */
static uint64_t await_child(bool works, uint64_t idle_ms, uint64_t most_ms)
{
    const uint64_t began_ms = clock_boot_ms();
    const pid_t child = fork();
    uint64_t waited_ms;

    while (child == 0) {
        if (clock_boot_ms() - began_ms > CHILD_MS) {
            _exit(0);
        }
        if (!works) {
            (void)sleep(1);
        }
    }
    assert_true(child > 0);
    logins_await(getpid(), idle_ms, most_ms);
    waited_ms = clock_boot_ms() - began_ms;
    assert_int_equal(waitpid(child, NULL, WNOHANG), 0); /* Its login has not ended. */
    assert_int_equal(kill(child, SIGKILL), 0);
    assert_int_equal(waitpid(child, NULL, 0), child);
    return waited_ms;
}

static void test_the_wait_for_a_login_that_hangs_is_bounded(void **state)
{
    (void)state;
    assert_true(await_child(false, 100, UINT64_MAX) >= 100);
}

static void test_a_login_that_works_gets_the_longer_time(void **state)
{
    (void)state;
    assert_true(await_child(true, 100, 500) >= 500);
}

static void test_without_a_login_the_wait_ends_by_itself(void **state)
{
    const uint64_t began_ms = clock_boot_ms();

    (void)state;
    logins_await(getpid(), CHILD_MS, CHILD_MS);
    assert_true(clock_boot_ms() - began_ms < CHILD_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_title_tells_whether_the_login_is_under_way),
        cmocka_unit_test(test_the_wait_for_a_login_that_hangs_is_bounded),
        cmocka_unit_test(test_a_login_that_works_gets_the_longer_time),
        cmocka_unit_test(test_without_a_login_the_wait_ends_by_itself),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
