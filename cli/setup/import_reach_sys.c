#include "cli/setup/import_reach_sys.h"

#include <errno.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/hosts_sys.h"
#include "base/ip_sys.h"
#include "cli/setup/import_routes_sys.h"
#include "pgfiles/hba_overlap.h"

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

/* This machine takes the place of another one in each network that they share. */
static bool listens_at(
    const struct reach *reach, const struct listened *listened, struct reach_network own)
{
    for (size_t i = 0; i < listened->count; i++) {
        if (reach->is_unknown ? ip_is_in_network(&listened->addresses[i], &own.address, &own.mask)
                              : ip_equal(&own.address, &listened->addresses[i])) {
            return true;
        }
    }
    return reach->has_family[ip_is_v4(&own.address)];
}

static void add_route(struct reach *reach, struct reach_network network, bool is_open)
{
    if (reach->route_count < REACH_ROUTES_MAX) {
        reach->routes[reach->route_count] = (struct reach_route){network, is_open};
    }
    reach->route_count++;
}

/* If the machine has no other network of a family, all its clients could connect before. */
static void note_networks(
    const struct ifaddrs *interfaces, const struct listened *listened, struct reach *reach)
{
    bool has_some[2] = {false, false};
    bool lacks_some[2] = {false, false};
    struct reach_network network;

    for (const struct ifaddrs *at = interfaces; at != NULL; at = at->ifa_next) {
        if (read_network(at, &network) && listens_at(reach, listened, network) &&
            !is_reached(reach, &network.address) && reach->network_count < REACH_NETWORKS_MAX) {
            reach->networks[reach->network_count++] = network;
            has_some[ip_is_v4(&network.address)] = true;
        }
    }
    for (const struct ifaddrs *at = interfaces; at != NULL; at = at->ifa_next) {
        if (read_network(at, &network) && !is_reached(reach, &network.address)) {
            lacks_some[ip_is_v4(&network.address)] = true;
            add_route(reach, network, false);
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(has_some); i++) {
        reach->has_family[i] = reach->has_family[i] || (has_some[i] && !lacks_some[i]);
    }
}

struct routing {
    const struct ifaddrs *interfaces;
    struct reach *reach;
};

static void note_route(const struct import_route *route, void *context)
{
    const struct routing *routing = context;
    const size_t length = strlen(route->interface);
    struct reach_network network;
    bool is_open = false;

    /* The name of an address may have a label, as in "eth0:1". */
    for (const struct ifaddrs *at = routing->interfaces; at != NULL; at = at->ifa_next) {
        is_open |= strcspn(at->ifa_name, ":") == length &&
                   text_starts_with(at->ifa_name, route->interface) && read_network(at, &network) &&
                   ip_is_v4(&network.address) == ip_is_v4(&route->address) &&
                   is_reached(routing->reach, &network.address);
    }
    add_route(routing->reach, (struct reach_network){route->address, route->mask}, is_open);
}

static enum status note_machine(
    const struct listened *listened, struct reach *reach, struct err *err)
{
    struct ifaddrs *interfaces;
    enum status status;

    if (listened->count == 0 && reach->has_family[0] == reach->has_family[1]) {
        return STATUS_OK;
    }
    if (getifaddrs(&interfaces) == -1) {
        return ERR(err, IO, "could not list the addresses of this machine: %s", strerror(errno));
    }
    note_networks(interfaces, listened, reach);
    status = import_each_route(note_route, &(struct routing){interfaces, reach}, err);
    freeifaddrs(interfaces);
    if (reach->route_count > REACH_ROUTES_MAX) {
        reach->route_count = 0; /* A part of the table proves nothing. */
    }
    return status;
}

enum status reach_find(const char *listens, struct reach *reach, struct err *err)
{
    struct listened listened = {.count = 0};
    char item[HOSTS_NAME_SIZE];

    *reach = (struct reach){.network_count = 0};
    for (listens = listens != NULL ? listens : DEFAULT_LISTENS; take_item(&listens, item);) {
        note_item(item, reach, &listened);
    }
    return note_machine(&listened, reach, err);
}

void reach_guess(const char *listens, struct reach *reach)
{
    struct listened unused = {.count = 0};
    char item[HOSTS_NAME_SIZE];
    struct ip ip;

    *reach = (struct reach){.network_count = 0};
    for (listens = listens != NULL ? listens : DEFAULT_LISTENS; take_item(&listens, item);) {
        const bool is_local =
            text_equal_nocase(item, "localhost") || (ip_parse(item, &ip) && ip_is_loopback(&ip));

        if (is_local || text_equal(item, "*") || !hosts_is_name(item)) {
            note_item(item, reach, &unused);
        }
        reach->is_unknown |= !is_local && item[0] != '\0';
    }
}

enum status reach_add_networks(const char *listens, struct reach *reach, struct err *err)
{
    struct listened listened = {.count = 0};
    char item[HOSTS_NAME_SIZE];

    while (listens != NULL && take_item(&listens, item)) {
        note_address(item, reach, &listened);
    }
    if (note_machine(&listened, reach, err) != STATUS_OK) {
        return err->status;
    }
    for (size_t i = 0; i < listened.count && reach->network_count < REACH_NETWORKS_MAX; i++) {
        struct reach_network usual = {.address = listened.addresses[i]};

        memset(usual.mask.bytes, 0xff, ip_is_v4(&usual.address) ? IP_V4_OFFSET + 24 / 8 : 64 / 8);
        if (!is_reached(reach, &usual.address)) {
            reach->networks[reach->network_count++] = usual;
        }
    }
    return STATUS_OK;
}

bool reach_has_other_machines(const struct reach *reach)
{
    return reach->has_family[0] || reach->has_family[1] || reach->network_count > 0;
}

/* --- The rules. --- */

static struct reach_network network_of(const struct hba_rule *rule)
{
    return (struct reach_network){rule->address.network.address, rule->address.network.mask};
}

static bool contains(struct reach_network outer, struct reach_network inner)
{
    for (size_t i = 0; i < sizeof outer.mask.bytes; i++) {
        if ((outer.mask.bytes[i] & ~inner.mask.bytes[i]) != 0) {
            return false;
        }
    }
    return ip_is_v4(&outer.address) == ip_is_v4(&inner.address) &&
           ip_is_in_network(&inner.address, &outer.address, &outer.mask);
}

static bool is_near(const struct reach *reach, struct reach_network network)
{
    for (size_t i = 0; i < reach->network_count; i++) {
        if (contains(reach->networks[i], network)) {
            return true;
        }
    }
    return false;
}

/* Whether all clients of the network come through a router on the side where the server listened.
 * The narrowest route decides. */
static bool is_routed(const struct reach *reach, struct reach_network network)
{
    const struct reach_route *best = NULL;

    for (const struct reach_route *at = reach->routes; at < &reach->routes[reach->route_count];
         at++) {
        if (!at->is_open && contains(network, at->network)) {
            return false;
        }
        if (contains(at->network, network) &&
            (best == NULL || !contains(at->network, best->network) ||
             (!at->is_open && contains(best->network, at->network)))) {
            best = at;
        }
    }
    return best != NULL && best->is_open;
}

static bool network_stays(const struct reach *reach, struct reach_network network)
{
    const bool is_v4 = ip_is_v4(&network.address);

    if (ip_is_loopback(&network.address) && network.mask.bytes[is_v4 ? IP_V4_OFFSET : 15] == 0xff) {
        return reach->has_loopback;
    }
    return reach->has_family[is_v4] || is_near(reach, network) || is_routed(reach, network);
}

static bool needs_no_secret(const struct hba_rule *rule)
{
    return hba_is(rule->method, "trust") || hba_is(rule->method, "ident");
}

/* A suffix, or a name without an address, may stand for any machine. */
static bool name_stays(const struct reach *reach, const struct hba_rule *rule)
{
    struct hosts_found found = {.count = 0};
    struct reach_network host;
    char name[HOSTS_NAME_SIZE];
    struct text text;

    text_init(&text, name, sizeof name);
    hba_add_word(&text, rule->address.host);
    if (name[0] != '.') {
        hosts_wait(name, HOSTS_FIRST_MS, &found);
    }
    memset(&host.mask, 0xff, sizeof host.mask);
    for (uint32_t i = 0; i < found.count; i++) {
        if (ip_parse(found.addresses[i], &host.address) && network_stays(reach, host)) {
            return true;
        }
    }
    return found.count == 0 && !needs_no_secret(rule);
}

static bool stays(const struct reach *reach, const struct hba_rule *rule)
{
    if (!hba_rule_is_for_tcp(rule) || !hba_rule_is_whole(rule) || hba_rule_rejects(rule) ||
        (reach->has_family[0] && reach->has_family[1] && reach->has_loopback) ||
        (reach->is_unknown && !needs_no_secret(rule))) {
        return true;
    }
    switch (rule->address.origin) {
    case HBA_ORIGIN_NETWORK:
        return network_stays(reach, network_of(rule));
    case HBA_ORIGIN_ALL:
    case HBA_ORIGIN_SAMENET: /* Each interface has a link-local network of IPv6. */
        return reach->has_family[0] && reach->has_family[1];
    case HBA_ORIGIN_NAME:
        return hba_is(rule->address.host, "localhost")
                   ? reach->has_loopback
                   : reach_has_other_machines(reach) && name_stays(reach, rule);
    case HBA_ORIGIN_SAMEHOST:
    case HBA_ORIGIN_NONE:
        break;
    }
    return reach_has_other_machines(reach);
}

struct judged {
    struct hba_rule rule;
    bool stays;
};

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
    for (size_t i = 0; i < reach->network_count; i++) {
        if (ip_is_v4(&reach->networks[i].address) == is_v4 &&
            (!is_network || contains(network_of(&narrowing->rule), reach->networks[i]))) {
            add_for_network(narrowing, &reach->networks[i]);
        }
    }
}

/* The rule may have hidden a later one with a weaker method, which stays for clients behind a
 * router. It must still hide it. */
static void add_cover(const struct narrowing *narrowing, const struct judged *later)
{
    const struct hba_rule *rule = &narrowing->rule;
    const struct hba_address *address = &later->rule.address;
    const bool is_network = address->origin == HBA_ORIGIN_NETWORK;
    struct hba_rule moved = *rule;
    char text[HOSTS_NAME_SIZE];

    if (!later->stays || !hba_rule_is_for_tcp(&later->rule) || !hba_rule_is_whole(&later->rule) ||
        hba_rule_rejects(&later->rule) || hba_words_equal(rule->method, later->rule.method) ||
        (is_network && (ip_is_loopback(&address->network.address) ||
                        is_near(narrowing->reach, network_of(&later->rule))))) {
        return;
    }
    moved.address = *address;
    if (hba_rule_covers(rule, &moved) && hba_rules_overlap(rule, &later->rule) != HBA_APART) {
        text_print(text, sizeof text, "%.*s", (int)address->span.length, address->span.text);
        add_for(narrowing, text);
    }
}

static void add_narrowed(
    const struct narrowing *narrowing, const struct judged *later, size_t later_count)
{
    const size_t count = narrowing->rules->count;

    if (narrowing->tells) {
        (void)printf("    %s\n", narrowing->rule.line.text);
    }
    add_family(narrowing, true);
    add_family(narrowing, false);
    for (size_t i = 0; i < later_count; i++) {
        add_cover(narrowing, &later[i]);
    }
    if (narrowing->tells && narrowing->rules->count == count) {
        (void)printf("        is omitted\n");
    }
}

struct node *reach_narrow(
    struct tree *tree, const struct reach *reach, const struct node *rules, bool tells)
{
    struct narrowing narrowing = {tree, reach, tree_list(tree), .tells = tells};
    struct judged *all = calloc(rules == NULL ? 1 : rules->count + 1, sizeof *all);
    size_t count = 0;
    bool has_told = false;

    ASSERT(all != NULL);
    for (const struct node *at = rules == NULL ? NULL : rules->first; at != NULL; at = at->next) {
        all[count].rule = hba_rule_of(at->text, HBA_MAJOR_UNKNOWN);
        all[count].stays = stays(reach, &all[count].rule);
        count++;
    }
    for (size_t i = 0; i < count && narrowing.rules != NULL; i++) {
        narrowing.rule = all[i].rule;
        if (all[i].stays) {
            tree_append(narrowing.rules, tree_string(tree, narrowing.rule.line.text));
            continue;
        }
        if (tells && !has_told) {
            (void)printf("- The cluster listens on all addresses, but the server did not. These "
                         "pg_hba rules are therefore\n"
                         "  restricted to the addresses on which it listened. Other clients, even "
                         "those in containers or behind a router,\n"
                         "  are refused until you allow them with `admit`.\n");
            has_told = true;
        }
        add_narrowed(&narrowing, &all[i + 1], count - i - 1);
    }
    free(all);
    return narrowing.rules;
}
