/*
 * Who needs which ports, and what the commands print about a firewall.
 */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/kit/firewall/firewall.h"
#include "cli/kit/meet/handout_sys.h"
#include "cli/kit/place_sys.h"
#include "cli/member.h"
#include "conf/value.h"

#define RAFT_PORT       2222
#define API_PORT        8008
#define POSTGRESQL_PORT 5432
#define ADVICE_SIZE     32768
#define INDENT          "    "

/* --- Who needs which ports --- */

/* The port of a setting with an address to listen at. */
static uint16_t port_of(const struct node *root, const char *path, uint16_t fallback)
{
    const char *text = node_text(tree_get(root, path));
    struct conf_address address;

    return text != NULL && value_listen(text, fallback, &address) ? address.port : fallback;
}

struct firewall_ports firewall_ports_for_witness(const struct node *root)
{
    struct firewall_ports ports = {.count = 0};

    firewall_add_port(
        &ports, port_of(root, "raft.bind_addr", port_of(root, "raft.self_addr", RAFT_PORT)));
    firewall_add_port(&ports, HANDOUT_PORT);
    firewall_add_port(&ports, port_of(root, "restapi.listen", API_PORT));
    return ports;
}

struct firewall_ports firewall_ports_of_node(const struct node *root)
{
    struct firewall_ports ports = firewall_ports_for_witness(root);

    if (!member_flag(root, "witness")) {
        firewall_add_port(&ports, port_of(root, "postgresql.listen", POSTGRESQL_PORT));
    }
    return ports;
}

/* The address from which this machine calls that one; "" without a route. Nothing is sent. */
static void find_own_address(const char *other, char own[IP_TEXT_SIZE])
{
    struct sockaddr_storage address;
    const socklen_t size = ip_socket_address(other, HANDOUT_PORT, &address);
    const int fd = size == 0 ? -1 : socket(address.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ip ip;

    own[0] = '\0';
    if (fd == -1) {
        return;
    }
    if (connect(fd, (struct sockaddr *)&address, size) == 0 &&
        getsockname(fd, (struct sockaddr *)&address, &(socklen_t){sizeof address}) == 0 &&
        ip_of_socket_address(&address, &ip)) {
        ip_print(&ip, own, IP_TEXT_SIZE);
    }
    (void)close(fd);
}

struct firewall_caller *firewall_wish_add(
    struct firewall_wish *wish, const char *host, const struct firewall_ports *ports)
{
    struct firewall_caller caller = {.ports = *ports};

    if (!place_find_address(host, caller.address, sizeof caller.address) ||
        value_is_loopback(caller.address) || place_is_here(caller.address)) {
        return NULL;
    }
    for (uint32_t i = 0; i < wish->count; i++) {
        if (text_equal(wish->callers[i].address, caller.address)) {
            return &wish->callers[i];
        }
    }
    if (wish->count == FIREWALL_CALLERS_MAX) {
        return NULL; /* No cluster has so many nodes. */
    }
    find_own_address(caller.address, caller.own_address);
    if (caller.own_address[0] != '\0') {
        place_interface_of(caller.own_address, caller.interface, sizeof caller.interface);
    }
    wish->callers[wish->count] = caller;
    return &wish->callers[wish->count++];
}

void firewall_wish_partners(struct firewall_wish *wish, const struct node *root)
{
    const struct firewall_ports ports = firewall_ports_of_node(root);
    const struct node *partners = tree_get(root, "raft.partner_addrs");
    struct conf_address partner;

    for (const struct node *at = partners == NULL ? NULL : partners->first; at != NULL;
         at = at->next) {
        if (node_text(at) != NULL && value_address(node_text(at), RAFT_PORT, &partner)) {
            (void)firewall_wish_add(wish, partner.host, &ports);
        }
    }
}

/* --- What the commands print --- */

static void say(const struct text *advice)
{
    (void)fflush(stdout);
    (void)fputs(advice->data, stderr);
}

void firewall_advise(const struct firewall_wish *wish)
{
    static struct firewall firewall;
    static char bytes[ADVICE_SIZE];
    struct firewall_gap gaps[FIREWALL_CALLERS_MAX];
    uint32_t count = 0;
    struct text advice;

    if (wish->count > 0) {
        firewall_ask(&firewall);
    }
    for (uint32_t i = 0; i < wish->count; i++) {
        count += firewall_find_gap(&firewall, &wish->callers[i], &gaps[count]);
    }
    if (count == 0) {
        return;
    }
    text_init(&advice, bytes, sizeof bytes);
    text_addf(
        &advice,
        "This machine's firewall, %s, may block %s.%s\n"
        "To allow only %s, now and after a reboot, run the following here. Use a second terminal "
        "if this one is waiting:\n"
        "\n" INDENT,
        firewall_name(firewall.kind), count == 1 ? gaps[0].address : "the other nodes",
        firewall.rules[0] == '\0' ? " Its rules could not be read." : "",
        count == 1 ? "that node" : "those nodes");
    firewall_print_commands(firewall.kind, gaps, count, "\n" INDENT, &advice);
    text_addf(
        &advice, "\n\n%s%s", wish->remark == NULL ? "" : wish->remark,
        wish->remark == NULL ? "" : "\n");
    say(&advice);
}

void firewall_advise_node(const struct node *root)
{
    struct firewall_wish wish = {
        .remark = member_flag(root, "witness") ? NULL : FIREWALL_FOR_CLIENTS};

    firewall_wish_partners(&wish, root);
    firewall_advise(&wish);
}

/* firewalld answers with "administratively prohibited", which has an errno for each family. ufw
 * does not answer. */
enum firewall_kind firewall_of_error(int error)
{
    if (error == EHOSTUNREACH || error == EACCES) {
        return FIREWALL_FIREWALLD;
    }
    return error == ETIMEDOUT ? FIREWALL_UFW : FIREWALL_NONE;
}

void firewall_advise_other(
    enum firewall_kind kind, const char *host, uint16_t port, const char *remark)
{
    char bytes[2048];
    char other[IP_TEXT_SIZE];
    char own[IP_TEXT_SIZE] = "";
    const struct firewall_gap gap = {
        .address = own, .ports = {.items = {port}, .count = 1}
    };
    struct text advice;

    if (kind != FIREWALL_NONE && place_find_address(host, other, sizeof other)) {
        find_own_address(other, own);
    }
    if (own[0] == '\0') {
        return;
    }
    text_init(&advice, bytes, sizeof bytes);
    text_addf(
        &advice,
        "If %s is up, its firewall may be blocking port %u; this failure is typical of %s. To "
        "allow this machine, run the following there:\n"
        "\n" INDENT,
        host, (unsigned)port, firewall_name(kind));
    firewall_print_commands(kind, &gap, 1, "\n" INDENT, &advice);
    text_addf(&advice, "\n\n%s", remark);
    say(&advice);
}
