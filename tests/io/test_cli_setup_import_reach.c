/* Which rules of pg_hba.conf a server brings into a cluster that listens on all addresses. */
#include "cli/setup/import_reach_sys.h"

#include <string.h>

#include "cli/setup/import_routes_sys.h"
#include "pgfiles/hba_rule.h"
#include "tests/lib/settings.h"

#define RULES                                                                                   \
    "[local all a peer, host all b 0.0.0.0/0 trust, host all c all md5, host all d samenet"     \
    " ident, host all e 10.1.0.0 255.255.0.0 md5, host all f all reject, host all g .web md5, " \
    "'hostssl all h ::/0 cert', host all i 127.0.0.1/32 trust]"

static const char *narrowed_list(const struct reach *reach, const char *list)
{
    static char bytes[2048];
    struct settings *settings = settings_new();
    const struct node *rules =
        reach_narrow(&settings->tree, reach, settings_parse(settings, list), false);
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    for (const struct node *at = rules->first; at != NULL; at = at->next) {
        text_addf(&text, "%s\n", at->text);
    }
    return bytes;
}

static const char *narrowed(const struct reach *reach)
{
    return narrowed_list(reach, RULES);
}

static const char *narrowed_for(const char *listens)
{
    struct reach reach;
    struct err err;

    test_ok(reach_find(listens, &reach, &err), &err);
    return narrowed(&reach);
}

TEST(test_behind_localhost_each_method_is_narrowed_to_loopback)
{
    static const char expected[] =
        "local all a peer\nhost all b 127.0.0.1/32 trust\nhost all c 127.0.0.1/32 md5\n"
        "host all c ::1/128 md5\nhost all d 127.0.0.1/32 ident\nhost all d ::1/128 ident\n"
        "host all f all reject\nhostssl all h ::1/128 cert\nhost all i 127.0.0.1/32 trust\n";
    struct reach reach;

    assert_string_equal(narrowed_for(NULL), expected);
    assert_string_equal(narrowed_for("127.0.0.1, \"::1\""), expected);
    assert_string_equal(narrowed_for(""), "local all a peer\nhost all f all reject\n");
    reach_guess("localhost", &reach);
    assert_string_equal(narrowed(&reach), expected);
}

static struct reach_network network(const char *text)
{
    char line[128];
    struct hba_rule rule;

    text_print(line, sizeof line, "host all all %s md5", text);
    rule = hba_rule_of(line, HBA_MAJOR_UNKNOWN);
    return (struct reach_network){rule.address.network.address, rule.address.network.mask};
}

/* It listened in 10.0.0.0/24, which has the default route, and not in 10.9.0.0/24. */
static const struct reach *one_of_two(void)
{
    static struct reach reach = {.network_count = 1, .route_count = 4};

    reach.networks[0] = network("10.0.0.7/24");
    reach.routes[0] = (struct reach_route){network("10.9.0.7/24"), false};
    reach.routes[1] = (struct reach_route){network("0.0.0.0/0"), true};
    reach.routes[2] = (struct reach_route){network("172.16.0.0/12"), false};
    reach.routes[3] = (struct reach_route){network("172.20.0.0/16"), true};
    return &reach;
}

TEST(test_a_wildcard_keeps_the_rules_of_its_family)
{
    struct reach reach = {
        .has_loopback = true, .has_family = {false, true},
             .network_count = 1
    };

    assert_string_equal(
        narrowed_for("*"),
        "local all a peer\nhost all b 0.0.0.0/0 trust\nhost all c all md5\n"
        "host all d samenet ident\nhost all e 10.1.0.0 255.255.0.0 md5\nhost all f all reject\n"
        "host all g .web md5\nhostssl all h ::/0 cert\nhost all i 127.0.0.1/32 trust\n");
    reach.networks[0] = network("10.0.0.7/24");
    assert_string_equal(
        narrowed(&reach),
        "local all a peer\nhost all b 0.0.0.0/0 trust\nhost all c 0.0.0.0/0 md5\n"
        "host all c ::1/128 md5\nhost all d 127.0.0.1/32 ident\nhost all d 10.0.0.0/24 ident\n"
        "host all d ::1/128 ident\nhost all e 10.1.0.0 255.255.0.0 md5\n"
        "host all f all reject\nhost all g .web md5\nhostssl all h ::1/128 cert\n"
        "host all i 127.0.0.1/32 trust\n");
    assert_null(strstr(narrowed_for("0.0.0.0"), "samenet"));
}

TEST(test_one_network_of_several_replaces_the_rules_for_everybody)
{
    assert_string_equal(
        narrowed(one_of_two()),
        "local all a peer\nhost all b 10.0.0.0/24 trust\nhost all c 10.0.0.0/24 md5\n"
        "host all d 10.0.0.0/24 ident\nhost all e 10.1.0.0 255.255.0.0 md5\n"
        "host all f all reject\nhost all g .web md5\n");
}

TEST(test_a_rule_stays_only_if_all_its_clients_came_by_a_listening_interface)
{
    static const char *const cases[][2] = {
        {"[host a b 10.0.0.0/8 trust]",    "host a b 10.0.0.0/24 trust\n"  },
        {"[host a b 10.0.0.0/8 md5]",      "host a b 10.0.0.0/24 md5\n"    },
        {"[host a b 10.0.0.9/32 trust]",   "host a b 10.0.0.9/32 trust\n"  },
        {"[host a b 10.5.0.0/16 trust]",   "host a b 10.5.0.0/16 trust\n"  },
        {"[host a b 172.20.1.0/24 trust]", "host a b 172.20.1.0/24 trust\n"},
        {"[host a b 10.9.0.9/32 trust]",   ""                              },
        {"[host a b 10.8.0.0/15 md5]",     ""                              },
        {"[host a b 172.17.0.0/16 trust]", ""                              },
        {"[host a b fc00::/7 trust]",      ""                              },
        {"[host a b .example trust]",      ""                              },
        {"[host a b 10.0.0.0/8 reject]",   "host a b 10.0.0.0/8 reject\n"  },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_string_equal(narrowed_list(one_of_two(), cases[i][0]), cases[i][1]);
    }
}

TEST(test_no_login_gets_a_weaker_method)
{
    assert_string_equal(
        narrowed_list(one_of_two(), "[host a b 10.0.0.0/8 md5, host a all 10.5.0.0/16 trust]"),
        "host a b 10.0.0.0/24 md5\nhost a b 10.5.0.0/16 md5\nhost a all 10.5.0.0/16 trust\n");
}

TEST(test_unknown_networks_keep_only_the_rules_that_ask_for_a_secret)
{
    static const char list[] = "[host a b 10.0.0.0/8 trust, host a c all md5, host a d all ident]";
    struct reach reach;

    reach_guess("localhost,10.0.0.1", &reach);
    assert_string_equal(
        narrowed_list(&reach, list),
        "host a c all md5\nhost a d 127.0.0.1/32 ident\nhost a d ::1/128 ident\n");
    reach_guess("*", &reach);
    assert_string_equal(
        narrowed_list(&reach, list),
        "host a b 10.0.0.0/8 trust\nhost a c all md5\nhost a d all ident\n");
}

TEST(test_routes_are_read_as_the_kernel_prints_them)
{
#define ZEROS \
    " 00000000000000000000000000000000 00 00000000000000000000000000000000 00000100 1 0 1 "
    const struct reach_network six = network("fd00:1::/33");
    struct import_route route;

    assert_false(import_parse_route("Iface\tDestination\tGateway \tFlags\n", true, &route));
    assert_true(import_parse_route("wg0\t0A00000A\t0\t1\t0\t0\t0\tFFFFFFFF\t0\n", true, &route));
    assert_string_equal(route.interface, "wg0");
    assert_memory_equal(route.address.bytes, network("10.0.0.10/32").address.bytes, 16);
    assert_true(
        import_parse_route("fd000001000000000000000000000000 21" ZEROS "  eth0\n", false, &route));
    assert_string_equal(route.interface, "eth0");
    assert_memory_equal(route.address.bytes, six.address.bytes, 16);
    assert_memory_equal(route.mask.bytes, six.mask.bytes, 16);
    assert_false(
        import_parse_route("fe800000000000000000000000000000 40" ZEROS "eth0\n", false, &route));
}
