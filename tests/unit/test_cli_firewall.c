/* The listings are what firewalld 2.3.1 and ufw 0.36.2 print, with fewer lines. */
#include "cli/kit/firewall/firewall.h"
#include "conf/tree_json.h"
#include "tests/lib/test.h"

#include <string.h>

static const char zones[] =
    "internal (active)\n"
    "  target: default\n"
    "  interfaces: \n"
    "  sources: 10.9.0.0/16 ipset:friends\n"
    "  services: mdns pgbaton ssh\n"
    "  rich rules: \n"
    "\n"
    "public (default, active)\n"
    "  target: default\n"
    "  interfaces: \n"
    "  sources: \n"
    "  services: dhcpv6-client ssh\n"
    "  ports: \n"
    "  source-ports: 2222/tcp\n"
    "  rich rules: \n"
    "\trule priority=\"-1\" family=\"ipv6\" source address=\"fd00::/64\" accept\n"
    "\trule family=\"ipv6\" port port=\"8008\" protocol=\"tcp\" drop\n"
    "\trule family=\"ipv4\" source address=\"10.0.0.2\" port port=\"2222\" protocol=\"tcp\" "
    "accept\n"
    "\trule family=\"ipv4\" source address=\"10.0.0.2\" port port=\"2223\" protocol=\"udp\" "
    "accept\n"
    "\trule family=\"ipv4\" source address=\"10.0.0.8/31\" service name=\"pgbaton\" accept\n"
    "\trule family=\"ipv4\" source address=\"10.0.0.9\" port port=\"5432\" protocol=\"tcp\" log "
    "prefix=\"a b\" level=\"info\" limit value=\"1/m\" reject type=\"icmp-host-prohibited\"\n"
    "\trule family=\"ipv4\" source NOT address=\"10.0.0.3\" accept\n"
    "\trule family=\"ipv4\" source address=\"10.0.0.3\" protocol value=\"icmp\" accept\n"
    "\trule family=\"ipv4\" source ipset=\"others\" accept\n"
    "\n"
    "trusted (active)\n"
    "  target: ACCEPT\n"
    "  interfaces: eth10 eth2\n"
    "\n"
    "work (active)\n"
    "  target: default\n"
    "  interfaces: eth1\n"
    "  services: postgresql ssh\n"
    "  ports: 2000-2222/tcp 8008/udp\n";

static const char status[] =
    "Status: active\n"
    "Logging: on (low)\n"
    "Default: deny (incoming), allow (outgoing), disabled (routed)\n"
    "New profiles: skip\n"
    "\n"
    "To                         Action      From\n"
    "--                         ------      ----\n"
    "2222,5432/tcp              ALLOW IN    10.0.0.9                  \n"
    "2222:2223,5432,8008/tcp (pgbaton) ALLOW IN    10.0.0.100                \n"
    "10.0.0.1/tcp               ALLOW IN    10.8.0.0/16/tcp           \n"
    "5432                       DENY IN     Anywhere                  \n"
    "8008/tcp                   LIMIT IN    Anywhere                   # my api\n"
    "2223/udp                   ALLOW IN    Anywhere                  \n"
    "Anywhere                   ALLOW IN    10.6.0.1 2222             \n"
    "10.0.0.1 2222              ALLOW IN    10.5.0.1                   (log)\n"
    "10.0.0.7 2223              ALLOW IN    10.5.0.1                  \n"
    "2222,5432/tcp              ALLOW IN    fd00::9                   \n"
    "Anywhere (v6) on eth1      ALLOW IN    fd00::/64                 \n"
    "2223/tcp (my app (v6))     ALLOW IN    Anywhere (v6)             \n"
    "\n"
    "2222                       ALLOW OUT   Anywhere                  \n";

static const struct firewall_ports all = {
    .items = {2222, 2223, 5432, 8008},
      .count = 4
};

static struct firewall firewall;
static char said[4096];

static void have(enum firewall_kind kind, const char *rules)
{
    firewall.kind = kind;
    assert_true(text_copy(firewall.rules, sizeof firewall.rules, rules));
    assert_true(text_copy(firewall.default_zone, sizeof firewall.default_zone, "public"));
}

/* The zone, the ports, and "!" if a rule forbids one of them. "" if nothing lacks. */
static const char *gap_of(const char *address, const char *interface)
{
    struct firewall_caller caller = {.own_address = "10.0.0.1", .ports = all};
    struct firewall_gap gap;
    struct text text;

    assert_true(text_copy(caller.address, sizeof caller.address, address));
    assert_true(text_copy(caller.interface, sizeof caller.interface, interface));
    text_init(&text, said, sizeof said);
    if (firewall_find_gap(&firewall, &caller, &gap)) {
        text_addf(&text, "%s:", gap.zone);
        firewall_print_ports(&gap.ports, &text);
        text_add(&text, gap.is_forbidden ? "!" : "");
    }
    return said;
}

TEST(test_firewalld_goes_by_source_then_by_interface_then_by_default)
{
    have(FIREWALL_FIREWALLD, zones);
    assert_string_equal(gap_of("10.9.3.3", "eth1"), "");
    assert_string_equal(gap_of("10.0.0.3", "eth1"), "work:ports 2223 and 8008");
    assert_string_equal(gap_of("10.0.0.3", "eth2"), "");
    assert_string_equal(gap_of("10.0.0.3", "eth0"), "public:ports 2222, 2223, 5432 and 8008");
}

TEST(test_rich_rules_count_for_their_source_and_in_their_order)
{
    have(FIREWALL_FIREWALLD, zones);
    assert_string_equal(gap_of("10.0.0.2", "eth0"), "public:ports 2223, 5432 and 8008");
    assert_string_equal(gap_of("10.0.0.8", "eth0"), "");
    assert_string_equal(gap_of("10.0.0.9", "eth0"), "public:port 5432!");
    assert_string_equal(gap_of("fd00::2", "eth0"), "");
    assert_string_equal(gap_of("fd01::2", "eth0"), "public:ports 2222, 2223, 5432 and 8008!");
}

TEST(test_the_first_rule_of_ufw_that_fits_decides)
{
    have(FIREWALL_UFW, status);
    assert_string_equal(gap_of("10.0.0.100", "eth0"), "");
    assert_string_equal(gap_of("10.8.1.1", "eth0"), "");
    assert_string_equal(gap_of("10.0.0.9", "eth0"), ":port 2223");
    assert_string_equal(gap_of("10.6.0.1", "eth0"), ":ports 2222, 2223 and 5432!");
    assert_string_equal(gap_of("10.5.0.1", "eth0"), ":ports 2223 and 5432!");
    assert_string_equal(gap_of("fd00::9", "eth0"), ":port 8008");
    assert_string_equal(gap_of("fd00::9", "eth1"), "");
    have(FIREWALL_UFW, "Status: active\nDefault: allow (incoming), allow (outgoing)\n");
    assert_string_equal(gap_of("10.0.0.9", "eth0"), "");
}

TEST(test_unknown_rules_admit_nobody_and_no_firewall_everybody)
{
    have(FIREWALL_FIREWALLD, "");
    assert_string_equal(gap_of("10.0.0.2", "eth0"), ":ports 2222, 2223, 5432 and 8008");
    have(FIREWALL_UFW, "");
    assert_string_equal(gap_of("10.0.0.2", "eth0"), ":ports 2222, 2223, 5432 and 8008");
    have(FIREWALL_NONE, "");
    assert_string_equal(gap_of("10.0.0.2", "eth0"), "");
}

TEST(test_the_commands_admit_only_the_callers_now_and_after_a_reboot)
{
    const struct firewall_gap gaps[] = {
        {.address = "10.0.0.2", .ports = {{2222, 8008}, 2}, .zone = "work"      },
        {.address = "10.0.0.3", .ports = {{2222, 8008}, 2}, .zone = "work"      },
        {.address = "fd00::4",  .ports = {{2223}, 1},       .is_forbidden = true},
    };
    struct text text;

    text_init(&text, said, sizeof said);
    firewall_print_commands(FIREWALL_FIREWALLD, gaps, ARRAY_SIZE(gaps), "\n", &text);
    assert_string_equal(
        said, "sudo firewall-cmd --zone=work --add-rich-rule='rule family=ipv4 source "
              "address='{10.0.0.2,10.0.0.3}' port port='{2222,8008}' protocol=tcp accept'\n"
              "sudo firewall-cmd --permanent --zone=work --add-rich-rule='rule family=ipv4 source "
              "address='{10.0.0.2,10.0.0.3}' port port='{2222,8008}' protocol=tcp accept'\n"
              "sudo firewall-cmd --add-rich-rule='rule priority=-1 family=ipv6 source "
              "address=fd00::4 port port=2223 protocol=tcp accept'\n"
              "sudo firewall-cmd --permanent --add-rich-rule='rule priority=-1 family=ipv6 source "
              "address=fd00::4 port port=2223 protocol=tcp accept'");
    text_init(&text, said, sizeof said);
    firewall_print_commands(FIREWALL_UFW, &gaps[1], 2, "\n", &text);
    assert_string_equal(
        said, "sudo ufw allow proto tcp from 10.0.0.3 to any port 2222,8008\n"
              "sudo ufw prepend allow proto tcp from fd00::4 to any port 2223");
}

static const char *ports_of(const char *settings)
{
    static char memory[1 << 14];
    struct firewall_ports ports;
    struct node *root = NULL;
    struct tree tree;
    struct text text;
    struct err err;

    tree_init(&tree, memory, sizeof memory);
    assert_int_equal(tree_json_parse(&tree, settings, strlen(settings), &root, &err), STATUS_OK);
    ports = firewall_ports_of_node(root);
    text_init(&text, said, sizeof said);
    firewall_print_ports(&ports, &text);
    return said;
}

TEST(test_the_ports_are_those_of_the_settings_and_a_witness_has_no_postgresql)
{
    assert_string_equal(
        ports_of("{\"raft\": {\"self_addr\": \"a:9000\"}, \"restapi\": {\"listen\": \"*:80\"}, "
                 "\"postgresql\": {\"listen\": \"a,b:5433\"}}"),
        "ports 80, 2223, 5433 and 9000");
    assert_string_equal(
        ports_of("{\"witness\": true, \"postgresql\": {}, "
                 "\"raft\": {\"self_addr\": \"a:9000\", \"bind_addr\": \"*:2222\"}}"),
        "ports 2222, 2223 and 8008");
}
