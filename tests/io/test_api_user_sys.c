#include "tests/lib/test.h"

#include <arpa/inet.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/user_sys.h"

static int listen_somewhere(struct sockaddr_in *address)
{
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    socklen_t size = sizeof *address;

    *address = (struct sockaddr_in){.sin_family = AF_INET};
    assert_true(fd != -1);
    assert_int_equal(listen(fd, 1), 0); /* At any address and a free port. */
    assert_int_equal(getsockname(fd, (struct sockaddr *)address, &size), 0);
    address->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return fd;
}

TEST(test_the_user_of_a_local_program_is_found)
{
    struct sockaddr_in address;
    const int listener = listen_somewhere(&address);
    const int caller = socket(AF_INET, SOCK_STREAM, 0);
    uint32_t uid = 4711;
    int fd;

    assert_int_equal(connect(caller, (struct sockaddr *)&address, sizeof address), 0);
    fd = accept(listener, NULL, NULL);
    assert_true(user_find_peer(fd, &uid));
    assert_int_equal(uid, getuid());
    (void)close(fd);
    (void)close(caller);
    (void)close(listener);
}

/*
 * Behind a router that gives every caller an address of this machine, the other end is elsewhere. A
 * caller can choose its port, and here it is one at which a program of this machine listens.
 */
TEST(test_a_listener_at_the_port_of_the_caller_is_not_the_caller)
{
    struct sockaddr_in address;
    const int listener = listen_somewhere(&address);
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    const int yes = 1;
    uint32_t uid;

    /* A socket under repair is connected at once, and nobody hears of it. */
    assert_int_equal(setsockopt(fd, IPPROTO_TCP, TCP_REPAIR, &yes, sizeof yes), 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
    assert_false(user_find_peer(fd, &uid));
    (void)close(fd);
    (void)close(listener);
}
