#include "pgctl/os/listen_sys.h"

#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/lib/test.h"

static void assert_needed(const char *hosts, const char *host, const char *expected)
{
    char *needed = listen_find_needed(hosts, host);

    assert_string_equal(needed == NULL ? "" : needed, expected);
    free(needed);
}

TEST(test_only_one_address_among_several_can_be_missed)
{
    assert_needed("127.0.0.1,10.0.0.1", "10.0.0.1", "10.0.0.1");
    assert_needed("db1, 10.0.0.9, localhost", "db1", "db1");
    assert_needed("10.0.0.1", "10.0.0.1", ""); /* PostgreSQL itself does not start. */
    assert_needed("10.0.0.9,10.0.0.11", "10.0.0.1", "");
    assert_needed("0.0.0.0,::", "10.0.0.1", "");
    /* The others know it by another name. */
    assert_needed("127.0.0.1, db1,::1", "10.0.0.1", "db1");
    assert_needed("localhost,*", "10.0.0.1", "");
    assert_needed("127.0.0.1,172.17.0.1", "10.0.0.1", ""); /* A proxy brings the others here. */
    assert_needed("localhost,db1", "127.0.0.1", "");
}

TEST(test_an_address_that_this_machine_lacks_is_named)
{
    struct err err;

    test_ok(listen_check("127.0.0.1", &err), &err);
    test_ok(listen_check("localhost", &err), &err);
    assert_int_equal(listen_check("192.0.2.1", &err), STATUS_NOT_FOUND); /* Nothing is sent. */
    assert_non_null(strstr(err.text, "does not have the address 192.0.2.1"));
}

TEST(test_a_port_that_another_program_has_is_named)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof address;
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    struct err err;
    uint16_t port;

    assert_int_equal(bind(fd, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(fd, 1), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &size), 0);
    port = ntohs(address.sin_port);
    assert_int_equal(listen_check_free("192.0.2.1, 127.0.0.1", port, &err), STATUS_REFUSED);
    assert_int_equal(listen_check_free("*", port, &err), STATUS_REFUSED);
    test_ok(listen_check_free("127.0.0.2", port, &err), &err);
    assert_int_equal(close(fd), 0);
    test_ok(listen_check_free("127.0.0.1", port, &err), &err);
}
