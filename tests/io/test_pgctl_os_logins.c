#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "pgctl/os/logins_sys.h"
#include "tests/lib/test.h"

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

/* This process plays the postmaster. Its child has no title of PostgreSQL yet. */
static void test_the_wait_for_a_login_that_hangs_is_bounded(void **state)
{
    const uint64_t most_ms = 200;
    const uint64_t began_ms = clock_boot_ms();
    const pid_t child = fork();

    (void)state;
    if (child == 0) {
        (void)sleep(600);
        _exit(0);
    }
    assert_true(child > 0);
    logins_await(getpid(), most_ms);
    assert_true(clock_boot_ms() - began_ms >= most_ms);
    assert_int_equal(kill(child, SIGKILL), 0);
    assert_int_equal(waitpid(child, NULL, 0), child);
    logins_await(getpid(), UINT64_MAX); /* Without a login it ends by itself. */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_title_tells_whether_the_login_is_under_way),
        cmocka_unit_test(test_the_wait_for_a_login_that_hangs_is_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
