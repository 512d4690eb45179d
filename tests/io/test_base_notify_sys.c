#include "base/notify_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "tests/lib/test.h"

static void set(const char *variable, const char *value)
{
    assert_int_equal(value == NULL ? unsetenv(variable) : setenv(variable, value, 1), 0);
}

/* A socket of the abstract name space, as systemd may have it. */
static int open_socket(const char *name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    memcpy(&address.sun_path[1], name, strlen(name));
    assert_int_equal(
        bind(
            fd, (const struct sockaddr *)&address,
            (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + strlen(name))),
        0);
    return fd;
}

TEST(test_a_state_goes_to_the_socket_of_systemd)
{
    char name[64];
    char variable[65];
    char got[64] = "";
    int fd;

    (void)snprintf(name, sizeof name, "pgbaton-test-%d", (int)getpid());
    (void)snprintf(variable, sizeof variable, "@%s", name);
    set("NOTIFY_SOCKET", variable);
    fd = open_socket(name);
    notify_state("WATCHDOG=1");
    assert_int_equal(recv(fd, got, sizeof got - 1, MSG_DONTWAIT), strlen("WATCHDOG=1"));
    assert_string_equal(got, "WATCHDOG=1");
    (void)close(fd);
}

TEST(test_the_watchdog_hears_of_us_twice_as_often_as_it_asks)
{
    char self[32];

    (void)snprintf(self, sizeof self, "%d", (int)getpid());
    set("WATCHDOG_PID", NULL);
    set("WATCHDOG_USEC", NULL);
    assert_int_equal(notify_watchdog_ms(), 0);
    set("WATCHDOG_USEC", "20000000");
    assert_int_equal(notify_watchdog_ms(), 10000);
    set("WATCHDOG_PID", self);
    assert_int_equal(notify_watchdog_ms(), 10000);
    set("WATCHDOG_PID", "1"); /* It was meant for another process. */
    assert_int_equal(notify_watchdog_ms(), 0);
}

TEST(test_only_a_watchdog_that_runs_is_extended)
{
    char name[64];
    char variable[65];
    char got[64] = "";
    int fd;

    (void)snprintf(name, sizeof name, "pgbaton-test-%d", (int)getpid());
    (void)snprintf(variable, sizeof variable, "@%s", name);
    set("NOTIFY_SOCKET", variable);
    set("WATCHDOG_PID", NULL);
    set("WATCHDOG_USEC", NULL);
    fd = open_socket(name);
    notify_extend_watchdog(30000);
    assert_int_equal(recv(fd, got, sizeof got - 1, MSG_DONTWAIT), -1);
    set("WATCHDOG_USEC", "20000000");
    notify_extend_watchdog(30000);
    assert_true(recv(fd, got, sizeof got - 1, MSG_DONTWAIT) > 0);
    assert_string_equal(got, "WATCHDOG_USEC=50000000\nWATCHDOG=1");
    (void)close(fd);
}
