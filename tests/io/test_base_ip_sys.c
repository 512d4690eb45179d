#include "base/ip_sys.h"
#include "tests/lib/test.h"

static struct ip parse(const char *text)
{
    struct ip ip;

    assert_true(ip_parse(text, &ip));
    return ip;
}

TEST(test_an_address_comes_back_from_a_socket_address_as_it_was_written)
{
    static const char *const cases[][2] = {
        {"10.0.0.1",        "10.0.0.1"},
        {"::ffff:10.0.0.1", "10.0.0.1"},
        {"FD00:0::1",       "fd00::1" },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct ip parsed = parse(cases[i][0]);
        struct sockaddr_storage address;
        char text[IP_TEXT_SIZE];
        struct ip ip;

        assert_int_not_equal(ip_socket_address(cases[i][0], 5432, &address), 0);
        assert_int_equal(ip_port_of(&address), 5432);
        assert_true(ip_of_socket_address(&address, &ip));
        assert_true(ip_equal(&ip, &parsed));
        ip_print(&ip, text, sizeof text);
        assert_string_equal(text, cases[i][1]);
    }
}

TEST(test_a_name_and_a_local_socket_have_no_address)
{
    struct sockaddr_storage address = {.ss_family = AF_UNIX};
    struct ip ip;

    assert_false(ip_of_socket_address(&address, &ip));
    assert_false(ip_of_socket_address(NULL, &ip));
    assert_int_equal(ip_port_of(&address), 0);
    assert_false(ip_parse("localhost", &ip));
    assert_false(ip_parse("10.0.0.300", &ip));
    assert_int_equal(ip_socket_address("localhost", 1, &address), 0);
}

TEST(test_others_reach_no_loopback_no_group_and_no_wildcard)
{
    static const char *const unreachable[] = {
        "127.0.1.1", "::1", "0.0.0.0", "::", "224.0.0.1", "ff02::1", "fe80::1",
    };
    const struct ip v4 = parse("10.0.0.1");
    const struct ip v6 = parse("fd00::1");

    for (size_t i = 0; i < ARRAY_SIZE(unreachable); i++) {
        const struct ip ip = parse(unreachable[i]);

        assert_false(ip_is_of_one_machine(&ip));
        assert_int_equal(ip_is_loopback(&ip), i < 2);
    }
    assert_true(ip_is_of_one_machine(&v4));
    assert_true(ip_is_of_one_machine(&v6));
}

static bool is_in_network(const char *other, const char *own, const char *netmask)
{
    const struct ip ips[] = {parse(other), parse(own), parse(netmask)};

    return ip_is_in_network(&ips[0], &ips[1], &ips[2]);
}

TEST(test_a_network_has_only_addresses_of_its_family)
{
    assert_true(is_in_network("10.0.0.9", "10.0.0.1", "255.255.255.0"));
    assert_false(is_in_network("10.0.1.9", "10.0.0.1", "255.255.255.0"));
    assert_true(is_in_network("fd00::9", "fd00::1", "ffff:ffff::"));
    assert_false(is_in_network("fd01::9", "fd00::1", "ffff:ffff::"));
    assert_false(is_in_network("10.0.0.9", "::1", "ffff:ffff::"));
    assert_false(is_in_network("fd00::ffff:a00:9", "10.0.0.1", "255.255.255.0"));
}
