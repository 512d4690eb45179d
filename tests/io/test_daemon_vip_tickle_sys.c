#include <netinet/in.h>
#include <unistd.h>

#include "base/ip_sys.h"
#include "daemon/vip/tickle_sys.h"
#include "tests/lib/test.h"

static uint16_t port_of(int fd)
{
    struct sockaddr_storage address;
    socklen_t size = sizeof address;

    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &size), 0);
    return ip_port_of(&address);
}

TEST(test_a_session_that_this_kernel_has_gets_no_segment)
{
    const int door = socket(AF_INET, SOCK_STREAM, 0);
    const int client = socket(AF_INET, SOCK_STREAM, 0);
    struct tickle_doors doors = {.count = 1};
    struct tickle_session session;
    struct sockaddr_storage address;
    socklen_t size = ip_socket_address("127.0.0.1", 0, &address);
    uint64_t stamp = tickle_stamp(1);
    uint32_t sent;
    struct err err;

    assert_int_equal(bind(door, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(door, 1), 0);
    size = ip_socket_address("127.0.0.1", port_of(door), &address);
    assert_int_equal(connect(client, (struct sockaddr *)&address, size), 0);
    assert_true(stamp != 0 && stamp != tickle_stamp(1));

    assert_true(ip_parse("127.0.0.1", &doors.addresses[0]));
    session = (struct tickle_session){
        .server = doors.addresses[0],
        .client = doors.addresses[0],
        .server_port = port_of(door),
        .client_port = port_of(client),
    };
    test_ok(tickle_send(&doors, &session, 1, &sent, &err), &err);
    assert_int_equal(sent, 0);
    (void)close(client);
    (void)close(door);
}

TEST(test_no_segment_comes_from_an_address_that_is_not_held)
{
    const struct tickle_doors doors = {.count = 0};
    struct tickle_session session = {.server_port = 1, .client_port = 1};
    uint32_t sent;
    struct err err;

    assert_true(ip_parse("127.0.0.1", &session.server));
    session.client = session.server;
    test_ok(tickle_send(&doors, &session, 1, &sent, &err), &err);
    assert_int_equal(sent, 0);
}
