#include "cli/kit/samenet_sys.h"

#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/ip_sys.h"
#include "base/name.h"
#include "cli/kit/place_sys.h"
#include "cli/member.h"
#include "conf/value.h"
#include "pgfiles/hba_rule.h"

/* --- Networks --- */

bool samenet_is_every_address(const char *typed)
{
    const size_t length = strcspn(typed, "/");
    char address[IP_TEXT_SIZE];
    struct text text;
    struct ip ip;

    text_init(&text, address, sizeof address);
    text_add_bytes(&text, typed, length);
    return text_equal(&typed[length], "/0") && ip_parse(address, &ip);
}

enum status samenet_read_networks(
    struct tree *tree, const char *const typed[], size_t count, struct node **networks,
    struct err *err)
{
    *networks = tree_list(tree);
    for (size_t i = 0; i < count; i++) {
        char address[IP_TEXT_SIZE];
        uint32_t bits = 0;
        struct ip ip;

        if (samenet_is_every_address(typed[i])) {
            return ERR(
                err, INVALID,
                "\"%s\" matches every address of its IP version, and is refused as a precaution. "
                "Specify the networks of your clients, such as 10.1.0.0/24, or write the rule "
                "with `" CTL_NAME " edit-config`",
                typed[i]);
        }
        if (!value_network(typed[i], address, sizeof address, &bits) || !ip_parse(address, &ip)) {
            return ERR(
                err, INVALID,
                "\"%s\" is not a valid network. Specify an address and a prefix length, such as "
                "10.1.0.0/24, or 10.1.0.5/32 for one machine",
                typed[i]);
        }
        tree_append(*networks, tree_string(tree, typed[i]));
    }
    return tree_full(tree) ? ERR(err, FULL, "out of memory") : STATUS_OK;
}

static bool contains(const struct node *list, const char *text)
{
    for (const struct node *at = list == NULL ? NULL : list->first; at != NULL; at = at->next) {
        if (node_text(at) != NULL && text_equal(at->text, text)) {
            return true;
        }
    }
    return false;
}

static void add_network(struct tree *tree, struct node *list, struct ip ip, const struct ip *mask)
{
    char address[IP_TEXT_SIZE];
    char network[IP_TEXT_SIZE + 8];
    int bits = 0;

    for (size_t i = ip_is_v4(&ip) ? IP_V4_OFFSET : 0; i < sizeof ip.bytes; i++) {
        ip.bytes[i] &= mask->bytes[i];
        bits += __builtin_popcount(mask->bytes[i]);
    }
    ip_print(&ip, address, sizeof address);
    text_print(network, sizeof network, "%s/%d", address, bits);
    if (!contains(list, network)) {
        tree_append(list, tree_string(tree, network));
    }
}

enum status samenet_own_networks(struct tree *tree, struct node **networks, struct err *err)
{
    struct ifaddrs *all = NULL;

    if (getifaddrs(&all) != 0) {
        return ERR(err, IO, "could not read the networks of this machine: %s", strerror(errno));
    }
    *networks = tree_list(tree);
    for (const struct ifaddrs *at = all; at != NULL; at = at->ifa_next) {
        struct ip own;
        struct ip mask;

        if ((at->ifa_flags & IFF_UP) != 0 && ip_of_socket_address(at->ifa_addr, &own) &&
            ip_of_socket_address(at->ifa_netmask, &mask) && !ip_is_loopback(&own) &&
            !ip_is_link_local(&own)) {
            add_network(tree, *networks, own, &mask);
        }
    }
    freeifaddrs(all);
    return tree_full(tree) ? ERR(err, FULL, "out of memory") : STATUS_OK;
}

/* --- Lines --- */

/* An item with several lines counts as unreadable, because a copy would repeat all of them. */
static struct hba_rule read_rule(const struct node *line)
{
    const char *text = node_text(line);

    return hba_rule_of(text == NULL || strchr(text, '\n') != NULL ? "" : text, HBA_MAJOR_UNKNOWN);
}

static bool is_for_neighbours(const struct hba_rule *rule)
{
    return hba_rule_is_whole(rule) && rule->address.origin == HBA_ORIGIN_SAMENET &&
           !hba_is_keyword(rule->databases, "replication");
}

bool samenet_is_used(const struct node *lines)
{
    for (const struct node *at = lines == NULL ? NULL : lines->first; at != NULL; at = at->next) {
        const struct hba_rule rule = read_rule(at);

        if (is_for_neighbours(&rule)) {
            return true;
        }
    }
    return false;
}

/* The caller frees it. */
static char *copy_for(const struct hba_rule *rule, const char *network)
{
    const size_t size = strlen(rule->line.text) + strlen(network) + 1;
    char *line = malloc(size);
    struct text text;

    ASSERT(line != NULL);
    text_init(&text, line, size);
    text_add_bytes(&text, rule->line.text, (size_t)(rule->address.span.text - rule->line.text));
    text_add(&text, network);
    text_add(&text, rule->address.span.text + rule->address.span.length);
    return line;
}

static bool is_same_field(struct hba_span a, struct hba_span b)
{
    return a.length == b.length && strncmp(a.text, b.text, a.length) == 0;
}

static bool differs_only_in_address(const struct hba_rule *a, const struct hba_rule *b)
{
    return hba_rule_is_whole(b) && a->type == b->type &&
           is_same_field(a->databases, b->databases) && is_same_field(a->users, b->users) &&
           text_equal(a->method.text, b->method.text);
}

/* `known` is a map whose keys are lines. False if it has this one already. */
static bool learn(struct tree *tree, struct node *known, const char *line)
{
    if (line == NULL || tree_full(tree) || tree_child(known, line) != NULL) {
        return false;
    }
    tree_put(tree, known, line, tree_map(tree));
    return true;
}

/* Learns the lines from `next` on that may be copies of `rule`, and returns the first other one. A
 * copy that stands further down does not count, because a line between them may decide first. */
static const struct node *learn_copies(
    struct tree *tree, struct node *known, const struct hba_rule *rule, const struct node *next)
{
    for (; next != NULL; next = next->next) {
        const struct hba_rule other = read_rule(next);

        if (!differs_only_in_address(rule, &other)) {
            break;
        }
        (void)learn(tree, known, next->text);
    }
    return next;
}

struct node *samenet_admit(
    struct tree *tree, const struct node *lines, const struct node *networks, struct node *added)
{
    const struct node *unread = lines == NULL ? NULL : lines->first;
    struct node *known = tree_map(tree);
    struct node *all = tree_list(tree);

    for (const struct node *at = unread; at != NULL && !tree_full(tree); at = at->next) {
        const struct hba_rule rule = read_rule(at);

        tree_append(all, tree_copy(tree, at));
        if (at == unread) {
            (void)learn(tree, known, node_text(at));
            unread =
                is_for_neighbours(&rule) ? learn_copies(tree, known, &rule, at->next) : at->next;
        }
        for (const struct node *network = networks->first;
             network != NULL && is_for_neighbours(&rule); network = network->next) {
            char *copy = copy_for(&rule, network->text);

            if (learn(tree, known, copy)) {
                tree_append(all, tree_string(tree, copy));
                tree_append(added, tree_string(tree, copy));
            }
            free(copy);
        }
    }
    return all;
}

void samenet_print(const struct node *lines)
{
    for (const struct node *at = lines->first; at != NULL; at = at->next) {
        (void)printf("    %s\n", at->text);
    }
}

/* --- Where the lines come from --- */

struct origin {
    char address[IP_TEXT_SIZE]; /* Of one of its nodes; "" if that is in our networks. */
    struct ip ip;
    bool is_known; /* A node was found, far or near. */
};

/* The last node counts, because the lines for invited sites stand above those of the cluster. */
static void note_node(struct origin *origin, const struct ip *ip)
{
    char address[IP_TEXT_SIZE];

    ip_print(ip, address, sizeof address);
    origin->is_known = true;
    origin->address[0] = '\0';
    if (!place_is_near(address)) {
        origin->ip = *ip;
        text_copy_cut(origin->address, sizeof origin->address, address);
    }
}

static void note_hosts(struct origin *origin, const char *hosts)
{
    for (const char *at = hosts; *at != '\0'; at += strspn(at, ", ")) {
        const size_t length = strcspn(at, ", ");
        char host[IP_TEXT_SIZE];
        struct text text;
        struct ip ip;

        text_init(&text, host, sizeof host);
        text_add_bytes(&text, at, length);
        if (!text_overflowed(&text) && ip_parse(host, &ip)) {
            note_node(origin, &ip);
        }
        at += length;
    }
}

/* A member with a host name cannot be told by its address, so any neighbour may be that member. */
static bool may_be_member(const struct node *cluster, const struct ip *ip)
{
    char address[IP_TEXT_SIZE];

    ip_print(ip, address, sizeof address);
    for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
        const char *host = member_field(at, "host");
        struct ip own;

        if (ip_parse(host, &own) ? ip_equal(&own, ip) : host[0] != '\0' && place_is_near(address)) {
            return true;
        }
    }
    return false;
}

static void note_replicas(
    struct origin *origin, const struct node *lines, const struct node *cluster)
{
    for (const struct node *at = lines->first; at != NULL; at = at->next) {
        const struct hba_rule rule = read_rule(at);
        const struct hba_network *network = &rule.address.network;
        const bool is_one_host = rule.address.origin == HBA_ORIGIN_NETWORK &&
                                 network->mask.bytes[sizeof network->mask - 1] == 0xFF;

        if (is_one_host && hba_is_keyword(rule.databases, "replication") &&
            !ip_is_loopback(&network->address) && !may_be_member(cluster, &network->address)) {
            note_node(origin, &network->address);
        }
    }
}

static bool includes(struct hba_span outer, struct hba_span inner)
{
    return hba_is_keyword(outer, "all") || is_same_field(outer, inner);
}

/* True if another line admits the databases and users of `rule` from this address. */
static bool has_substitute(
    const struct node *lines, const struct hba_rule *rule, const struct ip *ip)
{
    for (const struct node *at = lines->first; at != NULL; at = at->next) {
        const struct hba_rule other = read_rule(at);
        const struct hba_network *network = &other.address.network;
        const bool has_address = other.address.origin == HBA_ORIGIN_ALL ||
                                 (other.address.origin == HBA_ORIGIN_NETWORK &&
                                  ip_is_in_network(ip, &network->address, &network->mask));

        if (has_address && !hba_rule_rejects(&other) &&
            includes(other.databases, rule->databases) && includes(other.users, rule->users)) {
            return true;
        }
    }
    return false;
}

bool samenet_has_moved(
    const struct node *lines, const char *hosts, const struct node *cluster,
    struct finding *finding)
{
    struct origin origin = {.address = ""};

    if (lines == NULL) {
        return false;
    }
    if (hosts != NULL) {
        note_hosts(&origin, hosts);
    }
    if (!origin.is_known) {
        note_replicas(&origin, lines, cluster);
    }
    if (origin.address[0] == '\0') {
        return false;
    }
    for (const struct node *at = lines->first; at != NULL; at = at->next) {
        const struct hba_rule rule = read_rule(at);

        if (is_for_neighbours(&rule) && !hba_rule_rejects(&rule) &&
            !has_substitute(lines, &rule, &origin.ip)) {
            finding_make(finding, FINDING_SAMENET_MOVED, origin.address);
            return true;
        }
    }
    return false;
}
