#include "cli/setup/import_reach_sys.h"

#include <errno.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <string.h>

#include "base/hosts_sys.h"
#include "base/ip_sys.h"
#include "pgfiles/hba_rule.h"

#define DEFAULT_LISTENS "localhost"
#define LISTENED_MAX    64
#define LINE_BYTES      65536

/* --- Where the server listened. --- */

struct listened {
    struct ip addresses[LISTENED_MAX];
    size_t count;
};

static void note_address(const char *text, struct reach *reach, struct listened *listened)
{
    const bool is_v4 = strchr(text, ':') == NULL;
    struct ip ip;

    if (text_equal(text, "0.0.0.0") || text_equal(text, "::")) {
        reach->has_family[is_v4] = reach->has_loopback = true;
    } else if (!ip_parse(text, &ip)) {
        return;
    } else if (ip_is_loopback(&ip)) {
        reach->has_loopback = true;
    } else if (listened->count < LISTENED_MAX) {
        listened->addresses[listened->count++] = ip;
    }
}

static void note_item(const char *item, struct reach *reach, struct listened *listened)
{
    struct hosts_found found;

    if (text_equal(item, "*")) {
        reach->has_family[0] = reach->has_family[1] = reach->has_loopback = true;
    } else if (text_equal_nocase(item, "localhost")) {
        reach->has_loopback = true;
    } else if (hosts_is_name(item)) {
        hosts_wait(item, HOSTS_FIRST_MS, &found);
        for (uint32_t i = 0; i < found.count; i++) {
            note_address(found.addresses[i], reach, listened);
        }
    } else {
        note_address(item, reach, listened);
    }
}

/* PostgreSQL takes an item in double quotes too. */
static bool take_item(const char **list, char item[HOSTS_NAME_SIZE])
{
    if (!hosts_take_item(list, item)) {
        return false;
    }
    if (item[0] == '"') {
        memmove(item, &item[1], strlen(item));
        item[strcspn(item, "\"")] = '\0';
    }
    return true;
}

static bool read_network(const struct ifaddrs *interface, struct reach_network *network)
{
    if (!ip_of_socket_address(interface->ifa_addr, &network->address) ||
        !ip_of_socket_address(interface->ifa_netmask, &network->mask)) {
        return false;
    }
    if (ip_is_v4(&network->address)) {
        memset(network->mask.bytes, 0xff, IP_V4_OFFSET);
    }
    return !ip_is_loopback(&network->address) && !ip_is_link_local(&network->address);
}

static bool is_reached(const struct reach *reach, const struct ip *ip)
{
    for (size_t i = 0; i < reach->network_count; i++) {
        if (ip_is_in_network(ip, &reach->networks[i].address, &reach->networks[i].mask)) {
            return true;
        }
    }
    return false;
}

/* If the machine has no other network of a family, all its clients could connect before. */
static void note_networks(
    const struct ifaddrs *interfaces, const struct listened *listened, struct reach *reach)
{
    bool has_some[2] = {false, false};
    bool lacks_some[2] = {false, false};
    struct reach_network network;

    for (const struct ifaddrs *at = interfaces; at != NULL; at = at->ifa_next) {
        for (size_t i = 0; i < listened->count && read_network(at, &network); i++) {
            if (ip_equal(&network.address, &listened->addresses[i]) &&
                !is_reached(reach, &network.address) && reach->network_count < REACH_NETWORKS_MAX) {
                reach->networks[reach->network_count++] = network;
                has_some[ip_is_v4(&network.address)] = true;
            }
        }
    }
    for (const struct ifaddrs *at = interfaces; at != NULL; at = at->ifa_next) {
        if (read_network(at, &network) && !is_reached(reach, &network.address)) {
            lacks_some[ip_is_v4(&network.address)] = true;
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(has_some); i++) {
        reach->has_family[i] = reach->has_family[i] || (has_some[i] && !lacks_some[i]);
    }
}

enum status reach_find(const char *listens, struct reach *reach, struct err *err)
{
    struct listened listened = {.count = 0};
    char item[HOSTS_NAME_SIZE];
    struct ifaddrs *interfaces;

    *reach = (struct reach){.network_count = 0};
    for (listens = listens != NULL ? listens : DEFAULT_LISTENS; take_item(&listens, item);) {
        note_item(item, reach, &listened);
    }
    if (listened.count == 0) {
        return STATUS_OK;
    }
    if (getifaddrs(&interfaces) == -1) {
        return ERR(err, IO, "could not list the addresses of this machine: %s", strerror(errno));
    }
    note_networks(interfaces, &listened, reach);
    freeifaddrs(interfaces);
    return STATUS_OK;
}

bool reach_is_local(const char *listens, struct reach *reach)
{
    char item[HOSTS_NAME_SIZE];
    struct ip ip;

    *reach = (struct reach){.network_count = 0};
    for (listens = listens != NULL ? listens : DEFAULT_LISTENS; take_item(&listens, item);) {
        if (text_equal_nocase(item, "localhost") || (ip_parse(item, &ip) && ip_is_loopback(&ip))) {
            reach->has_loopback = true;
        } else if (item[0] != '\0') {
            return false;
        }
    }
    return true;
}

static bool has_network(const struct reach *reach, bool is_v4)
{
    for (size_t i = 0; i < reach->network_count; i++) {
        if (ip_is_v4(&reach->networks[i].address) == is_v4) {
            return true;
        }
    }
    return false;
}

bool reach_has_other_machines(const struct reach *reach)
{
    return reach->has_family[0] || reach->has_family[1] || reach->network_count > 0;
}

/* --- The rules. --- */

static bool is_for_all(const struct hba_network *network)
{
    return network->mask.bytes[network->is_v4 ? IP_V4_OFFSET : 0] == 0;
}

/* A network that the user has named stays if its clients may have come through a router. */
static bool network_stays(const struct reach *reach, const struct hba_network *network)
{
    if (ip_is_loopback(&network->address) &&
        network->mask.bytes[network->is_v4 ? IP_V4_OFFSET : 15] == 0xff) {
        return reach->has_loopback;
    }
    return reach->has_family[network->is_v4] ||
           (has_network(reach, network->is_v4) && !is_for_all(network));
}

static bool stays(const struct reach *reach, const struct hba_rule *rule)
{
    const bool *family = reach->has_family;

    if (!hba_rule_is_for_tcp(rule) || !hba_rule_is_whole(rule) || hba_rule_rejects(rule)) {
        return true;
    }
    switch (rule->address.origin) {
    case HBA_ORIGIN_NETWORK:
        return network_stays(reach, &rule->address.network);
    case HBA_ORIGIN_ALL:
        return family[0] && family[1];
    case HBA_ORIGIN_SAMENET:
        return (family[0] || family[1]) && (family[0] || !has_network(reach, false)) &&
               (family[1] || !has_network(reach, true));
    case HBA_ORIGIN_NAME:
        return hba_is(rule->address.host, "localhost") ? reach->has_loopback
                                                       : reach_has_other_machines(reach);
    case HBA_ORIGIN_SAMEHOST:
    case HBA_ORIGIN_NONE:
        break;
    }
    return reach_has_other_machines(reach);
}

struct narrowing {
    struct tree *tree;
    const struct reach *reach;
    struct node *rules;
    struct hba_rule rule;
    bool tells;
};

static void add_for(const struct narrowing *narrowing, const char *address)
{
    static char bytes[LINE_BYTES];
    const struct hba_span old = narrowing->rule.address.span;
    const char *line = narrowing->rule.line.text;
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    text_addf(&text, "%.*s%s%s", (int)(old.text - line), line, address, &old.text[old.length]);
    if (text_overflowed(&text)) {
        return; /* It is told as a rule that is left out. */
    }
    tree_append(narrowing->rules, tree_string(narrowing->tree, bytes));
    if (narrowing->tells) {
        (void)printf("        becomes: %s\n", bytes);
    }
}

static void add_for_network(const struct narrowing *narrowing, const struct reach_network *network)
{
    char address[IP_TEXT_SIZE];
    char text[IP_TEXT_SIZE + 8];
    struct ip first = network->address;
    int bits = ip_is_v4(&first) ? -8 * IP_V4_OFFSET : 0;

    for (size_t i = 0; i < sizeof first.bytes; i++) {
        first.bytes[i] &= network->mask.bytes[i];
        bits += __builtin_popcount(network->mask.bytes[i]);
    }
    ip_print(&first, address, sizeof address);
    text_print(text, sizeof text, "%s/%d", address, bits);
    add_for(narrowing, text);
}

static void add_family(const struct narrowing *narrowing, bool is_v4)
{
    const struct ip loopback =
        is_v4 ? ip_of_v4((const uint8_t[]){127, 0, 0, 1}) : (struct ip){.bytes = {[15] = 1}};
    const struct hba_address *address = &narrowing->rule.address;
    const struct hba_network *own = &address->network;
    const struct reach *reach = narrowing->reach;
    const bool is_network = address->origin == HBA_ORIGIN_NETWORK;

    if (address->origin == HBA_ORIGIN_NAME || (is_network && own->is_v4 != is_v4)) {
        return;
    }
    if (address->origin == HBA_ORIGIN_ALL && reach->has_family[is_v4]) {
        add_for(narrowing, is_v4 ? "0.0.0.0/0" : "::/0");
        return;
    }
    if (reach->has_loopback &&
        (!is_network || ip_is_in_network(&loopback, &own->address, &own->mask))) {
        add_for(narrowing, is_v4 ? "127.0.0.1/32" : "::1/128");
    }
    for (size_t i = 0; i < reach->network_count && (!is_network || is_for_all(own)); i++) {
        if (ip_is_v4(&reach->networks[i].address) == is_v4) {
            add_for_network(narrowing, &reach->networks[i]);
        }
    }
}

static void add_narrowed(const struct narrowing *narrowing)
{
    const size_t count = narrowing->rules->count;

    if (narrowing->tells) {
        (void)printf("    %s\n", narrowing->rule.line.text);
    }
    add_family(narrowing, true);
    add_family(narrowing, false);
    if (narrowing->tells && narrowing->rules->count == count) {
        (void)printf("        is omitted\n");
    }
}

struct node *reach_narrow(
    struct tree *tree, const struct reach *reach, const struct node *rules, bool tells)
{
    struct narrowing narrowing = {tree, reach, tree_list(tree), .tells = tells};
    bool has_told = false;

    for (const struct node *at = rules == NULL ? NULL : rules->first;
         at != NULL && narrowing.rules != NULL; at = at->next) {
        narrowing.rule = hba_rule_of(at->text, HBA_MAJOR_UNKNOWN);
        if (stays(reach, &narrowing.rule)) {
            tree_append(narrowing.rules, tree_string(tree, at->text));
            continue;
        }
        if (tells && !has_told) {
            (void)printf("- The cluster listens on all addresses, but the server did not. These "
                         "pg_hba rules are therefore\n"
                         "  restricted to the addresses on which it listened. Other clients, even "
                         "those behind a router,\n"
                         "  are refused until you add a rule with `edit-config`.\n");
            has_told = true;
        }
        add_narrowed(&narrowing);
    }
    return narrowing.rules;
}
