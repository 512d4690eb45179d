#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "pgctl/os/logins_sys.h"
#include "tests/lib/test.h"

#define CHILD_MS 120000

TEST(test_a_title_tells_whether_the_login_is_under_way)
{
    assert_true(logins_title_is_under_way("/usr/lib/postgresql/15/bin/postgres"));
    assert_true(logins_title_is_under_way("postgres: ha: app shop 10.0.0.9(4711) authentication"));
    assert_true(logins_title_is_under_way("postgres: ha: app shop [local] startup"));
    assert_false(logins_title_is_under_way("postgres: ha: app shop 10.0.0.9(4711) idle"));
    assert_false(logins_title_is_under_way("postgres: ha: startup"));
    assert_false(logins_title_is_under_way("")); /* It has ended. */
}

static pid_t start_child(bool works)
{
    const uint64_t began_ms = clock_boot_ms();
    const pid_t child = fork();

    while (child == 0) {
        if (clock_boot_ms() - began_ms > CHILD_MS) {
            _exit(0);
        }
        if (!works) {
            (void)sleep(1);
        }
    }
    assert_true(child > 0);
    return child;
}

/* Returns how long the wait has taken. `child` outlives it, and is then ended. */
static uint64_t await(pid_t postmaster, pid_t child, uint64_t idle_ms, uint64_t most_ms)
{
    const uint64_t began_ms = clock_boot_ms();
    uint64_t waited_ms;

    logins_await(postmaster, idle_ms, most_ms);
    waited_ms = clock_boot_ms() - began_ms;
    assert_int_equal(waitpid(child, NULL, WNOHANG), 0);
    assert_int_equal(kill(child, SIGKILL), 0);
    assert_int_equal(waitpid(child, NULL, 0), child);
    return waited_ms;
}

/* In these two tests this process plays the postmaster. Its child has no title of PostgreSQL. */
TEST(test_the_wait_for_a_login_that_hangs_is_bounded)
{
    assert_true(await(getpid(), start_child(false), 100, UINT64_MAX) >= 100);
}

TEST(test_a_login_that_works_gets_the_longer_time)
{
    assert_true(await(getpid(), start_child(true), 100, 500) >= 500);
}

TEST(test_without_a_login_the_wait_ends_by_itself)
{
    const pid_t postmaster = start_child(false);

    assert_true(await(postmaster, postmaster, CHILD_MS, CHILD_MS) < CHILD_MS);
}

TEST(test_a_busy_postmaster_may_still_have_connections_to_accept)
{
    const pid_t postmaster = start_child(true);

    assert_true(await(postmaster, postmaster, 300, UINT64_MAX) >= 300);
}

TEST(test_a_connection_that_is_not_accepted_counts_as_a_login)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct pollfd listener = {.fd = socket(AF_INET, SOCK_STREAM, 0), .events = POLLIN};
    const int client = socket(AF_INET, SOCK_STREAM, 0);
    socklen_t size = sizeof address;

    assert_int_equal(bind(listener.fd, (struct sockaddr *)&address, size), 0);
    assert_int_equal(getsockname(listener.fd, (struct sockaddr *)&address, &size), 0);
    assert_int_equal(listen(listener.fd, 8), 0);
    assert_int_equal(logins_count(getpid(), ntohs(address.sin_port)), 0);

    assert_int_equal(connect(client, (struct sockaddr *)&address, size), 0);
    assert_int_equal(poll(&listener, 1, CHILD_MS), 1);
    assert_int_equal(logins_count(getpid(), ntohs(address.sin_port)), 1);
    (void)close(client);
    (void)close(listener.fd);
}
